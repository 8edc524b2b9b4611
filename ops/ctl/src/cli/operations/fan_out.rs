//! Sends one request to every endpoint, for commands that combine the responses of individual nodes.

use crate::cli::Session;
use futures::future::join_all;
use okno_client::{Call, CallError, CallOptions};

/// One endpoint's response or error.
pub struct EndpointReply<R> {
    pub index: usize,
    pub endpoint: String,
    pub answer: Result<R, CallError>,
}

/// Sends the request concurrently to every endpoint, or only to that of `--node`, without retries.
pub async fn call_all<C: Call>(session: &Session, request: C) -> Vec<EndpointReply<C::Response>> {
    let endpoints: Vec<String> = session.client.endpoints().map(str::to_owned).collect();
    let wanted: Vec<usize> = match session.endpoint() {
        Some(endpoint) => vec![endpoint],
        None => (0..endpoints.len()).collect(),
    };
    let answers = join_all(wanted.iter().map(|index| {
        let options = CallOptions { endpoint: Some(*index), once: true, ..CallOptions::default() };
        session.client.call_with(request.clone(), options)
    }))
    .await;
    wanted
        .into_iter()
        .zip(answers)
        .map(|(index, answer)| EndpointReply {
            index,
            endpoint: endpoints[index].clone(),
            answer: answer.map(|answer| answer.response),
        })
        .collect()
}
