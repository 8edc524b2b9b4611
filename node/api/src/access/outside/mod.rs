//! Everything that a portal or connector reads of a case: its view, its row in a list, its scans and its events.
//!
//! Each of them is built from the fields that this module names. A field or an event that staff gain is therefore private until
//! somebody lists it here. `tests/e2e/tests/security/markers/` checks which typed texts arrive.

mod case;
mod events;
mod scans;

pub(crate) use self::{case::progress, events::describe_for_anybody};

use super::grants::{is_outside, outside_rights};
use crate::{backend::Backend, features::cases::convert::step_note};
use okno_domain::{
    case::{InteragencyRequest, Step},
    grant::Action,
};
use okno_infra::identity::{Caller, Kind};

/// Builds a message from the named fields of another one, and from the values after the semicolon. Other fields stay empty.
macro_rules! public {
    ($message:ident of $source:ident { $($field:ident),* $(; $($own:ident: $value:expr),*)? $(,)? }) => {{
        #[allow(clippy::needless_update, reason = "a field that the message gains must stay empty")]
        let built = okno_proto::v1::$message {
            $($field: $source.$field,)*
            $($($own: $value,)*)?
            ..Default::default()
        };
        built
    }};
}
use public;

/// A portal or connector as the reader of a case.
pub(crate) struct Outsider<'a> {
    backend: &'a Backend,
    caller: &'a Caller,
}

impl Backend {
    pub(crate) fn outsider<'a>(&'a self, caller: &'a Caller) -> Option<Outsider<'a>> {
        is_outside(caller).then_some(Outsider { backend: self, caller })
    }
}

impl Outsider<'_> {
    /// Returns true if the reader is a connector of this channel, and so sees its messages anyway.
    fn serves(&self, channel: &str) -> bool {
        self.caller.kind == Kind::Connector && self.backend.query.channel_names(channel, &self.caller.id)
    }

    /// Returns true if the reader is a connector that may enter an authority's result.
    fn is_authority(&self) -> bool {
        let world = self.backend.query.world();
        self.caller.kind == Kind::Connector
            && outside_rights(self.caller, &world.directory)
                .is_none_or(|grant| grant.allows(Action::EnterResult))
    }

    /// Returns true if the reader gets the texts of a request, which may be about other people than the applicant. `channel` is the
    /// one that has carried it.
    fn reads_request(&self, request: &InteragencyRequest, channel: Option<&str>) -> bool {
        match channel {
            _ if request.internal.is_some() => !request.is_for_staff(),
            Some(channel) => self.serves(channel),
            // An authority's system answers the requests that officers record by hand.
            None => self.caller.kind == Kind::Connector,
        }
    }
}

/// Returns the text of a step if it is meant for the applicant or the authority. `reads_request` says whether the reader gets the
/// request that the step sends or answers.
fn public_note(step: &Step, reads_request: bool) -> String {
    let is_public = match step {
        Step::RequestInteragency { .. } | Step::RequestInternal { .. } | Step::InteragencyAnswered { .. } => {
            reads_request
        }
        Step::Recount { .. }
        | Step::SendToAuthority { .. }
        | Step::Suspend { .. }
        | Step::Resume { .. }
        | Step::Extend(_)
        | Step::ReturnForCorrection { .. }
        | Step::ReceiveResult { .. }
        | Step::RegisterResult { .. }
        | Step::ReceiveRefusal { .. }
        | Step::RefuseOnGrounds { .. }
        | Step::RefuseApplication { .. }
        | Step::RefuseAcceptance { .. }
        | Step::MakeReady { .. }
        | Step::CompleteOnTheSpot { .. }
        | Step::HandOut { .. }
        | Step::Issue { .. }
        | Step::Withdraw { .. } => true,
        // Why staff revoked a step or annulled a case is their own affair.
        _ => false,
    };
    if is_public { step_note(step) } else { String::new() }
}
