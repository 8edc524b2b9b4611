//! Finds out whether a leader that does not answer has been replaced.
//!
//! A frozen node keeps its connections open, so a call to it would wait out the attempt's timeout, although the cluster has a
//! new leader within a quarter of a second. A call that is slow therefore asks the other nodes who leads.

use crate::{
    Client,
    erased::Exchange,
    retry::{Attempt, Endpoints},
};
use okno_proto::{calls::Hints, v1::RequestMeta};
use prost::{DecodeError, bytes::Bytes};
use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};
use tonic::{Code, Status};

/// A call is this old at its first question. The followers wait as long before they suspect their leader.
const ASK_AFTER: Duration = Duration::from_millis(200);
/// The pause before each question: short for as long as an election can take, and long afterwards.
const SHORT_PAUSE: Duration = Duration::from_millis(40);
const SHORT_PAUSES: usize = 25;
const LONG_PAUSE: Duration = Duration::from_millis(500);
const QUESTION_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Questions {
    /// One slow call asks for all of them.
    turn: Mutex<()>,
    /// Nodes up to 0.4.0 deny the health check to some kinds of caller, and record each denial.
    is_denied: AtomicBool,
}

/// The standard health check. Only its response's metadata matters, which names the leader.
struct HealthCheck;

const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";

impl Exchange for HealthCheck {
    fn request_meta(&mut self) -> Option<&mut RequestMeta> {
        None
    }

    fn encoded_len(&self) -> usize {
        0
    }

    fn encode(&self) -> Vec<u8> {
        Vec::new()
    }

    fn accept(&mut self, _: Bytes) -> Result<Hints, DecodeError> {
        Ok(Hints::default())
    }
}

impl Questions {
    /// Resolves once the node at `silent`, which led when this began, is replaced and still silent. Otherwise it never does.
    pub async fn replaced(&self, client: &Client, health: &Endpoints, silent: usize) {
        if let Some(former) = health.leader().filter(|leader| health.of_node(*leader) == Some(silent))
            && self.has_successor(client, health, (former, silent)).await
            // A leader that has only handed over still answers, and the call may be the one that made it do so.
            && timeout(SHORT_PAUSE, check(client, silent)).await.is_err()
        {
            return;
        }
        std::future::pending().await
    }

    /// Asks the nodes other than `silent` until one names another leader than `former`. Returns false if it may not ask.
    async fn has_successor(
        &self,
        client: &Client,
        health: &Endpoints,
        (former, silent): (u64, usize),
    ) -> bool {
        sleep(ASK_AFTER - SHORT_PAUSE).await;
        let _turn = self.turn.lock().await;
        let others = (0..client.endpoints().len()).filter(|endpoint| *endpoint != silent);
        for (asked, endpoint) in others.cycle().enumerate() {
            if health.leader() != Some(former) || self.is_denied.load(Relaxed) {
                break;
            }
            sleep(if asked < SHORT_PAUSES { SHORT_PAUSE } else { LONG_PAUSE }).await;
            let answer = check(client, endpoint).await;
            self.is_denied
                .store(answer.is_err_and(|status| status.code() == Code::PermissionDenied), Relaxed);
        }
        health.leader() != Some(former)
    }
}

async fn check(client: &Client, endpoint: usize) -> Result<(), Status> {
    let (timeout, patience, whole) = (QUESTION_TIMEOUT, QUESTION_TIMEOUT, QUESTION_TIMEOUT);
    let attempt = Attempt { endpoint, number: 1, timeout, patience, whole };
    client.in_own_name().attempt(attempt, HEALTH_CHECK, &mut HealthCheck).await
}
