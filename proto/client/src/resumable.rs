//! A server stream that survives the loss of a node. When it breaks or goes silent, it is reopened at another
//! endpoint after the last response seen. The request holds that position.

use crate::{
    client::{Client, read_error},
    error::{CallError, Class},
};
use std::time::{Duration, Instant};
use tonic::{Status, Streaming};

/// Nodes send a heartbeat at least every 10 s, so twice that without a message means that the node or the
/// link is down.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(20);
/// Delay between attempts to open the stream.
const REOPEN_PAUSE: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct ResumableStream<Q, R> {
    client: Client,
    path: &'static str,
    pub request: Q,
    /// Updates the request so that a reopened stream resumes after the given response.
    advance: fn(&mut Q, &R),
    stream: Option<(usize, Streaming<R>)>,
}

impl<Q, R> ResumableStream<Q, R>
where
    Q: prost::Message + Clone + 'static,
    R: prost::Message + Default + 'static,
{
    pub fn new(client: Client, path: &'static str, request: Q, advance: fn(&mut Q, &R)) -> Self {
        Self { client, path, request, advance, stream: None }
    }

    /// Returns the next response. Fails if the cluster refuses the stream, or if no node resumes it within
    /// the call deadline plus `SILENCE_MAX`.
    pub async fn next(&mut self) -> Result<R, CallError> {
        let give_up = Instant::now() + self.client.settings().deadline + SILENCE_MAX;
        loop {
            let (index, stream) = match &mut self.stream {
                Some((index, stream)) => (*index, stream),
                None => match self.client.server_stream(None, self.path, self.request.clone()).await {
                    Ok(opened) => {
                        let (index, stream) = self.stream.insert(opened);
                        (*index, stream)
                    }
                    Err((_, status)) => {
                        give_up_if(&status, give_up)?;
                        tokio::time::sleep(REOPEN_PAUSE).await;
                        continue;
                    }
                },
            };
            let status = match tokio::time::timeout(SILENCE_MAX, stream.message()).await {
                Ok(Ok(Some(response))) => {
                    (self.advance)(&mut self.request, &response);
                    return Ok(response);
                }
                Ok(Ok(None)) => Status::unavailable("the node closed the stream"),
                Ok(Err(status)) => status,
                Err(_) => Status::unavailable("the node has fallen silent"),
            };
            self.stream = None;
            self.client.fail_over(index, &status);
            give_up_if(&status, give_up)?;
            tokio::time::sleep(REOPEN_PAUSE).await;
        }
    }
}

fn give_up_if(status: &Status, give_up: Instant) -> Result<(), CallError> {
    let error = read_error(status);
    if error.class() == Class::Refused || Instant::now() >= give_up { Err(error) } else { Ok(()) }
}
