//! Deduplicates leadership transfers by request id, in this node's memory only.
//!
//! Leadership is not replicated state, so a transfer is not a commit and the usual request deduplication does
//! not cover it. Instead, the node that performed a transfer remembers it, and a retry there gets the
//! original result.
//!
//! A retry on another node that names a target finds that the target already leads. A retry that names no
//! target and reaches the new leader moves leadership once more, which is harmless.

use crate::{backend::WriteRequest, failure::Failure};
use okno_domain::entity::Principal;
use parking_lot::Mutex;
use std::collections::VecDeque;
use uuid::Uuid;

/// The number of transfers that are remembered. People request them one at a time and retry within minutes.
const HISTORY_MAX: usize = 64;

struct CompletedTransfer {
    principal: Principal,
    request_id: Uuid,
    hash: [u8; 32],
    leader: u64,
}

/// The recent transfers that this node performed. It holds at most [`HISTORY_MAX`], oldest first, and each request
/// at most once.
#[derive(Default)]
pub struct LeaderTransfers(Mutex<VecDeque<CompletedTransfer>>);

impl LeaderTransfers {
    /// Returns the node that became leader if this node has already performed the request. Refuses a request
    /// id that is reused with different content.
    pub fn lookup(&self, request: &WriteRequest) -> Result<Option<u64>, Failure> {
        let done = self.0.lock();
        let same = |one: &&CompletedTransfer| {
            one.request_id == request.request_id && one.principal == request.principal
        };
        match done.iter().find(same) {
            None => Ok(None),
            Some(one) if one.hash == request.hash => Ok(Some(one.leader)),
            Some(_) => Err(Failure::Refused(okno_runtime::call::reused())),
        }
    }

    pub fn record(&self, request: WriteRequest, leader: u64) {
        let WriteRequest { principal, request_id, hash, .. } = request;
        let mut done = self.0.lock();
        done.push_back(CompletedTransfer { principal, request_id, hash, leader });
        if done.len() > HISTORY_MAX {
            done.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(n: u128, hash: u8) -> WriteRequest {
        let principal = Principal { kind: "admin".into(), id: "anna".into() };
        WriteRequest::for_test(principal, Uuid::from_u128(n), [hash; 32])
    }

    #[test]
    fn a_request_is_carried_out_once_and_an_id_is_not_used_for_another() {
        let transfers = LeaderTransfers::default();
        assert!(matches!(transfers.lookup(&request(1, 1)), Ok(None)));
        transfers.record(request(1, 1), 2);
        assert!(matches!(transfers.lookup(&request(1, 1)), Ok(Some(2))));
        let Err(Failure::Refused(refusal)) = transfers.lookup(&request(1, 9)) else { panic!("another body") };
        assert_eq!(refusal.reason, "REQUEST_ID_REUSED");
        for n in 0..HISTORY_MAX as u128 {
            transfers.record(request(10 + n, 1), 3);
        }
        assert!(matches!(transfers.lookup(&request(1, 1)), Ok(None)), "the oldest is forgotten");
        assert_eq!(transfers.0.lock().len(), HISTORY_MAX);
    }
}
