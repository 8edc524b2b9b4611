//! What an authority's own staff do with a case (R-C4). They reach it only while its set is with their authority.

use crate::case::ledger;
use crate::{
    access::{self, stamp},
    case::{
        Case, Lifecycle, Reply, Stamp, State, Step, StepKind, StepRecord,
        automation::ResultFile,
        decide::done,
        handover::{HandoverEvent, event},
        set::{Medium, Set},
    },
    catalogue::{Dated, Service},
    directory::{Person, Role},
    entity::{Context, Decision, Refusal},
    refusal::{SET_UNKNOWN, refuse},
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuthorityAction {
    /// Confirms that the set has arrived.
    Receive,
    Return {
        reason: String,
    },
    Result {
        reference: String,
    },
    Refusal {
        reason: String,
        reference: String,
    },
    /// Ends a suspension.
    Resume,
    /// Enters a result, or a refusal if there is a `reason`, together with the decision's file.
    WithFile {
        reason: Option<String>,
        reference: String,
        file: ResultFile,
    },
    /// Suspends the case on one of the service's grounds, and says what the applicant must do.
    Suspend {
        ground: String,
        needed: String,
    },
    /// Confirms that the authority has issued its decision itself.
    Issue {
        received_by: String,
    },
}

/// An authority's confirmation that a set has arrived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetReceipt {
    /// The number of the step that sent the set, or 0 if the case has no such step.
    pub sent_by_step: u32,
    pub stamp: Stamp,
}

impl Case {
    /// Returns true if the set is with the person's authority and department, or they have yet to issue their decision. The former
    /// needs only the case's root.
    pub fn is_with(&self, person: &Person, catalogue: Dated<'_>) -> bool {
        self.service(catalogue).is_some_and(|service| {
            person.receives(service)
                && (self.is_at_authority() || self.is_on(ledger::List::ToIssue, &service.authority))
        })
    }

    /// Returns the set as the authority has it: the files that a channel delivered, or else the paper with its scans.
    pub fn sent_set(&self, service: &Service) -> Set {
        let mut set = self.set(service, if self.is_set_taken() { Medium::Channel } else { Medium::Paper });
        set.documents.retain(|one| {
            !one.files.is_empty() || !self.must_follow(ledger::custody::Item::Document(one.number))
        });
        set
    }

    /// Returns the latest step that sent the set to the authority.
    pub fn sending_step(&self) -> Option<&StepRecord> {
        self.history().rfind(|record| record.step.kind() == StepKind::SendToAuthority)
    }

    /// Returns the authority's confirmation of the latest sending.
    pub fn set_receipt(&self) -> Option<&SetReceipt> {
        let receipt = self.handover.as_ref()?.receipt.as_ref()?;
        (receipt.sent_by_step == self.sending_step().map_or(0, |record| record.number)).then_some(receipt)
    }

    /// Refuses everybody but the staff of the authority that has the set. They cannot tell another authority's case
    /// from one that does not exist.
    pub(crate) fn expect_authority_staff(&self, context: &Context<'_>) -> Result<(), Refusal> {
        match context.directory.person(&context.origin.principal.id) {
            Some(person) if self.is_with(person, context.dated()) => Ok(()),
            Some(person) if person.role == Role::Authority => Err(refuse(SET_UNKNOWN)),
            Some(_) | None => Err(access::denied(context)),
        }
    }

    pub(crate) fn decide_for_authority(
        &self,
        action: &AuthorityAction,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut decision = done(Vec::new(), Reply::None);
        if self.set_receipt().is_none() {
            // Any decision about the set shows that it has arrived.
            let sent_by_step = self.sending_step().map_or(0, |record| record.number);
            let receipt = SetReceipt { sent_by_step, stamp: stamp(&self.root.office, context) };
            decision.events.push(event(HandoverEvent::Received(receipt)));
        }
        let step = match action.clone() {
            AuthorityAction::Receive => return Ok(decision),
            AuthorityAction::Suspend { ground, needed } => {
                self.then_step(&mut decision, &Step::Suspend { reason: ground, term: None }, context)?;
                return self
                    .then_note(&mut decision, (ledger::Topic::Needed, &needed), context)
                    .map(|()| decision);
            }
            AuthorityAction::Issue { received_by } => self.issue_by_authority(&received_by)?,
            AuthorityAction::Resume => Step::Resume { note: String::new() },
            AuthorityAction::Return { reason } => Step::ReturnForCorrection { reason },
            AuthorityAction::Result { reference } => Step::ReceiveResult { reference, note: String::new() },
            AuthorityAction::Refusal { reason, reference } => Step::ReceiveRefusal { reason, reference },
            AuthorityAction::WithFile { reason, reference, file } => {
                self.attach_result(&mut decision, &[file], context)?;
                match reason {
                    Some(reason) => Step::ReceiveRefusal { reason, reference },
                    None => Step::ReceiveResult { reference, note: String::new() },
                }
            }
        };
        self.then_step(&mut decision, &step, context)?;
        Ok(decision)
    }

    /// Returns true if the authority has the set, even if the case is suspended.
    pub fn is_at_authority(&self) -> bool {
        match &self.root.life {
            Lifecycle::Suspended(suspension) => suspension.from == State::AtAuthority,
            life => life.state() == State::AtAuthority,
        }
    }
}
