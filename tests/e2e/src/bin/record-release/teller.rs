//! Makes the changes of the story, and keeps what was answered: asked again under the same request id, it must be the same.

use okno_e2e::{
    cluster::Cluster,
    eventually,
    released::{Answered, Callers, Question},
};
use prost_reflect::DescriptorPool;
use serde_json::Value;
use std::{cell::RefCell, time::Duration};
use tonic::Code;

const SOON: Duration = Duration::from_secs(30);

pub struct Teller<'a> {
    callers: Callers<'a>,
    told: RefCell<Vec<Answered>>,
}

impl<'a> Teller<'a> {
    pub fn new(cluster: &'a Cluster, contracts: DescriptorPool) -> Self {
        Self { callers: Callers::new(cluster, contracts), told: RefCell::default() }
    }

    pub fn cluster(&self) -> &'a Cluster {
        self.callers.cluster()
    }

    /// Everything that was changed so far, with its answers.
    pub fn told(self) -> Vec<Answered> {
        self.told.into_inner()
    }

    /// Makes a change; it must succeed.
    pub async fn tell(&self, who: &str, method: &str, request: Value) -> Value {
        let answered = eventually(method, SOON, async || {
            match self.callers.change(who, method, request.clone()).await {
                // Nothing happened: a clock that was just set is not the cluster's time yet.
                Err(status) if status.code() == Code::Unavailable => Err(status),
                Err(status) => panic!("{who} {method} {request}: {status}"),
                Ok(answered) => Ok(answered),
            }
        })
        .await;
        let answer = answered.answers[0].clone();
        self.told.borrow_mut().push(answered);
        answer
    }

    /// The last change is not asked for again.
    pub fn forget_last(&self) {
        self.told.borrow_mut().pop();
    }

    /// Asks; it must be answered.
    pub async fn ask(&self, question: &Question) -> Answered {
        let answers = self.callers.ask(question).await;
        let answers = answers.unwrap_or_else(|status| panic!("{question:?}: {status}"));
        Answered { question: question.clone(), answers }
    }

    /// The answer of a method that gives one.
    pub async fn read(&self, who: &str, method: &str, request: Value) -> Value {
        self.ask(&Question::new(who, method, request)).await.answers.remove(0)
    }
}
