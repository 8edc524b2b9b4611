//! Makes the scenario's mutating calls and records their responses. A replay with the same request id must
//! get the same response.

use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    eventually,
    released::{Callers, RecordedCall, RecordedExchange},
};
use prost_reflect::DescriptorPool;
use serde_json::Value;
use std::cell::RefCell;
use tonic::Code;

pub struct Recorder<'a> {
    callers: Callers<'a>,
    recorded: RefCell<Vec<RecordedExchange>>,
}

impl<'a> Recorder<'a> {
    pub fn new(cluster: &'a Cluster, contracts: DescriptorPool) -> Self {
        Self { callers: Callers::new(cluster, contracts), recorded: RefCell::default() }
    }

    pub fn cluster(&self) -> &'a Cluster {
        self.callers.cluster()
    }

    /// Returns all recorded mutating calls with their responses.
    pub fn recorded(self) -> Vec<RecordedExchange> {
        self.recorded.into_inner()
    }

    /// Makes a change; it must succeed.
    pub async fn mutate(&self, who: &str, method: &str, request: Value) -> Value {
        let answered = eventually(method, PATIENCE, async || {
            match self.callers.change(who, method, request.clone()).await {
                // The call was not applied: cluster time has not yet caught up with a clock that was just
                // set.
                Err(status) if status.code() == Code::Unavailable => Err(status),
                Err(status) => panic!("{who} {method} {request}: {status}"),
                Ok(answered) => Ok(answered),
            }
        })
        .await;
        let answer = answered.answers[0].clone();
        self.recorded.borrow_mut().push(answered);
        answer
    }

    /// Removes the last call from the recording, so that it is not replayed.
    pub fn forget_last(&self) {
        self.recorded.borrow_mut().pop();
    }

    /// Makes a query, which must succeed.
    pub async fn query(&self, question: &RecordedCall) -> RecordedExchange {
        let answers = self.callers.call(question).await;
        let answers = answers.unwrap_or_else(|status| panic!("{question:?}: {status}"));
        RecordedExchange { question: question.clone(), answers }
    }

    /// Makes a unary query and returns its response.
    pub async fn read(&self, who: &str, method: &str, request: Value) -> Value {
        self.query(&RecordedCall::new(who, method, request)).await.answers.remove(0)
    }
}
