//! Watches cases or an office's queue across nodes. When the stream breaks or goes silent, it resumes at
//! another endpoint after the last change seen.

use crate::{client::Client, error::CallError, resumable::ResumableStream};
use okno_proto::v1::{WatchCasesRequest, WatchCasesResponse, WatchQueueRequest, WatchQueueResponse};

/// A stream of case changes that survives the loss of a node. Delivery is at least once: a change seen just
/// before a break may be repeated, and can be recognised by its journal index.
#[derive(Debug)]
pub struct CaseWatch(ResumableStream<WatchCasesRequest, WatchCasesResponse>);

impl CaseWatch {
    pub fn new(client: Client, request: WatchCasesRequest) -> Self {
        let path = "/okno.v1.CaseService/WatchCases";
        Self(ResumableStream::new(client, path, request, |request, response: &WatchCasesResponse| {
            request.resume_token.clone_from(&response.resume_token);
        }))
    }

    /// Returns a token that resumes the watch after the last change returned.
    pub fn resume_token(&self) -> &str {
        &self.0.request.resume_token
    }

    /// Returns the next change or heartbeat. Fails if the cluster refuses the watch, or if no node resumes it
    /// within the call deadline.
    pub async fn next(&mut self) -> Result<WatchCasesResponse, CallError> {
        self.0.next().await
    }
}

/// A stream of an office's ticket and booking events that survives the loss of a node. It starts now, or
/// after a resume token.
#[derive(Debug)]
pub struct QueueWatch(ResumableStream<WatchQueueRequest, WatchQueueResponse>);

impl QueueWatch {
    pub fn new(client: Client, request: WatchQueueRequest) -> Self {
        let (path, request) =
            ("/okno.v1.QueueService/WatchQueue", WatchQueueRequest { follow: true, ..request });
        Self(ResumableStream::new(client, path, request, |request, response: &WatchQueueResponse| {
            request.resume_token.clone_from(&response.resume_token);
        }))
    }

    /// Returns a token that resumes the watch after the last event returned.
    pub fn resume_token(&self) -> &str {
        &self.0.request.resume_token
    }

    /// Returns the next event or heartbeat. Fails as [`CaseWatch::next`] does.
    pub async fn next(&mut self) -> Result<WatchQueueResponse, CallError> {
        self.0.next().await
    }
}
