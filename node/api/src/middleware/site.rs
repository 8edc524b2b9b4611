//! Keeps the old site from answering clients once a standby takes over (ADR 0027).

use super::{MiddlewareState, code_of, until};
use crate::{
    access::{Listener, Rule},
    failure::{Failure, Language},
};
use http::{HeaderMap, HeaderValue, Response};
use okno_cluster::NodePhase;
use std::time::Duration;
use tonic::body::Body;

/// The cluster ids by which clients tell a new site from an old one.
#[derive(Debug, Clone, Default)]
pub struct SiteIds {
    pub own: Option<HeaderValue>,
    /// The cluster that this one has replaced, if it was promoted.
    pub replaces: Option<HeaderValue>,
}

impl SiteIds {
    /// Refuses a client that has met this cluster's successor. This matters only if the fence was overridden.
    pub(super) fn check(&self, request: &HeaderMap) -> Result<(), Failure> {
        match request.get(okno_proto::metadata::REPLACES) {
            Some(replaced) if Some(replaced) == self.own.as_ref() => {
                Err(closed("the client has worked with a standby that replaces this site"))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the failure on which every client turns to another node.
pub(super) fn closed(reason: &str) -> Failure {
    Failure::not_applied("NODE_CLOSED", Duration::from_secs(1), reason)
}

impl MiddlewareState {
    /// Withholds the response of a call during which the node has closed, because the standby may lack its commit. A
    /// stream ends when the node closes.
    pub(super) fn unless_closed(
        &self,
        rule: &Rule,
        response: Response<Body>,
        language: Language,
    ) -> Response<Body> {
        let is_closed = |phase: &NodePhase| matches!(phase, NodePhase::Closed { .. });
        if rule.always || self.listener != Listener::Clients || code_of(&response) != 0 {
            return response;
        }
        if !rule.stream {
            let withheld =
                is_closed(&self.phase.borrow()).then(|| Failure::Unknown { reason: "NODE_CLOSED".into() });
            return withheld.map_or(response, |failure| failure.status(language).into_http());
        }
        let mut phases = self.phase.clone();
        let over = async move {
            // An office server has no phases, and a node that stops ends its streams by other means.
            let never = phases.wait_for(is_closed).await.is_err();
            if never {
                std::future::pending::<()>().await;
            }
            closed("the node has closed for a standby")
        };
        response.map(|inner| until(inner, over, language))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_replaced_cluster_refuses_a_client_of_its_successor() {
        let site = |own| SiteIds { own: Some(HeaderValue::from_static(own)), replaces: None };
        let mut request = HeaderMap::new();
        assert!(site("old").check(&request).is_ok() && SiteIds::default().check(&request).is_ok());
        request.insert(okno_proto::metadata::REPLACES, HeaderValue::from_static("old"));
        assert_eq!(site("old").check(&request).unwrap_err().reason(), "NODE_CLOSED");
        assert!(site("new").check(&request).is_ok() && SiteIds::default().check(&request).is_ok());
    }
}
