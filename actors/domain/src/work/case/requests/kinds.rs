//! Desk requests: an officer picks data kinds (`crate::kinds`) to form an ad hoc request group, which then
//! proceeds like any other.
//!
//! They are possible as long as the case takes documents. For example, a fee is looked up before acceptance,
//! and a result is sent to another centre after it arrives. They block only a case that is accepted and not
//! yet with the authority.

use crate::{
    case::{Case, ExchangeState, Reply, RequestBody, State, Step, decide::known},
    catalogue::{Dated, GroupSpec, RequestSpec, Route, SendOrder, Text, Wait, process::REQUESTS_MAX},
    entity::{Context, Decision, Refusal},
    exchange::sha256,
    kinds::{DataKind, KindsModule},
    refusal::{ASK_OPEN, ASK_UNKNOWN, CASE_STEP_IMPOSSIBLE, FIELD_INVALID, refuse},
    typed,
};
use serde::{Deserialize, Serialize};

/// The code of all request groups made at the desk. No process can use it.
pub const DESK_GROUP: &str = "@desk";
/// The code of a group made at the desk whose only answer is the service's result.
pub const RESULT_GROUP: &str = "@result";

/// The data requests that an officer sends together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindsRequest {
    /// The codes of the requested data kinds.
    pub kinds: Vec<String>,
    /// One body per data kind, as built by `DataKind::body`.
    pub bodies: Vec<RequestBody>,
    pub order: SendOrder,
}

impl Case {
    /// Returns true if officers request this kind, and the agreement with the case's authority permits it.
    pub(crate) fn may_request(&self, kind: &DataKind, catalogue: Dated<'_>) -> bool {
        let agreement = self.service(catalogue).and_then(|service| catalogue.agreement(service));
        // Ignored: a refusal is the answer no. `requestable` reports it.
        kind.desk && agreement.is_none_or(|one| one.expect_kind(&kind.code).is_ok())
    }

    /// Returns the data kind with this code, if an officer may request it for this case.
    pub fn requestable<'a>(
        &self,
        code: &str,
        dated: Dated<'a>,
    ) -> Result<(&'a KindsModule, &'a DataKind), Refusal> {
        let catalogue = dated.catalogue;
        let suits = |(_, kind): &(&KindsModule, &DataKind)| {
            self.may_request(kind, dated)
                && self.applicants().any(|one| kind.scope.holds(&self.root.service, one.receiver_kind()))
        };
        if let Some(agreement) = self.service(dated).and_then(|service| catalogue.agreement(service)) {
            catalogue.data_kind(code).map_or(Ok(()), |_| agreement.expect_kind(code))?;
        }
        catalogue.data_kind(code).filter(suits).ok_or_else(|| {
            let known: Vec<_> =
                catalogue.data_kinds().filter(suits).map(|(_, kind)| kind.code.as_str()).collect();
            let code: String = code.chars().take(64).collect();
            typed::with_known(refuse(ASK_UNKNOWN), "ask", &code, known)
        })
    }

    pub(crate) fn request_kinds(
        &self,
        request: &KindsRequest,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let state = self.state();
        if !state.takes_documents() {
            return Err(refuse(CASE_STEP_IMPOSSIBLE).with("state", state.name()).with("step", "ask"));
        }
        if !(1..=REQUESTS_MAX).contains(&request.kinds.len()) {
            return Err(refuse(FIELD_INVALID).with("requests", format!("1 to {REQUESTS_MAX} of them")));
        }
        let service = self.known_service(context.dated())?;
        let kinds = request.kinds.iter().map(|code| self.requestable(code, context.dated()));
        let kinds = kinds.collect::<Result<Vec<_>, _>>()?;
        // Refuse duplicates, so that two tabs or two officers cannot, say, register one account twice.
        for (code, body) in request.kinds.iter().zip(&request.bodies) {
            let hash = sha256(&body.body.0);
            let mut open = self.exchanges().filter(|one| !matches!(one.state, ExchangeState::Closed { .. }));
            let waited =
                |number| self.requests().any(|one| one.number == number && one.answered_ms.is_none());
            if open.any(|one| one.kind == *code && one.body.sha256 == hash && waited(one.number)) {
                return Err(refuse(ASK_OPEN).with("ask", code.clone()));
            }
        }
        let requests = kinds
            .iter()
            .map(|(module, kind)| RequestSpec { channel: module.channel.clone(), kind: kind.code.clone() });
        let is_for_result = self.has_result_kinds()
            && (matches!(state, State::Accepted | State::AtAuthority) || self.has_lost_its_result(context))
            && matches!(&request.kinds[..], [code] if service.details.result_kinds().any(|own| own == code));
        let ask = GroupSpec {
            code: if is_for_result { RESULT_GROUP } else { DESK_GROUP }.to_owned(),
            title: Text::default(),
            requests: requests.collect(),
            wait: Wait::All,
            order: request.order,
            blocking: match is_for_result {
                true => self.route() == Route::Automatic && state != State::ReadyForIssue,
                false => {
                    matches!(state, State::Accepted | State::Interagency)
                        && kinds.iter().any(|(_, kind)| kind.blocking)
                }
            },
            mandatory: false,
            expires_ms: None,
        };
        let spans: Vec<_> = kinds.iter().map(|(_, kind)| kind.expires_ms).collect();
        let mut decision = self.create_group(&ask, &request.bodies, &spans, context)?;
        // The request is the application itself, in the authority's format.
        if is_for_result && (self.route(), state) == (Route::Authority, State::Accepted) {
            self.then_step(
                &mut decision,
                &Step::SendToAuthority { register_number: kinds[0].0.channel.clone() },
                context,
            )?;
            if let Reply::Asked { state, .. } = &mut decision.reply {
                *state = State::AtAuthority;
            }
        }
        Ok(decision)
    }
}
