//! Preconditions of offline decisions about a case. A precondition holds a digest of the state that the
//! decision was based on. It also identifies the numbered item that the command refers to, so that replay can
//! find it even if the cluster numbered it differently.
//!
//! The digest excludes timestamps, so a request executed on both sides leaves the same digest. It also
//! excludes what the cluster changes by itself without a step: markers, notices, inbound messages, the
//! officer, the case number, the ticket link and the progress of exchanges. Replay reconciles those
//! (`replay`).

use crate::case::ledger;
use crate::privacy::Party;
use crate::{
    case::{Case, Command, ExchangeState, Step, scans::Signature, signatures::Subject},
    level,
    mutants::{self, Fault},
    replay::{Precondition, digest, digest_from},
};
use std::collections::BTreeSet;

/// The kinds of item that commands refer to by number.
#[derive(Clone, Copy)]
enum ItemKind {
    Document,
    Print,
    Request,
    Asking,
    Step,
}

/// A numbered item, with the creation time and content digest that identify it in both the office and the
/// cluster.
struct Item {
    number: u32,
    made_ms: i64,
    content: [u8; 8],
}

/// Returns the kind and number of the item that a command refers to, if any.
fn named(command: &mut Command) -> Option<(ItemKind, &mut u32)> {
    match command {
        Command::RemoveDocument { document } => Some((ItemKind::Document, document)),
        Command::Scan(change) => Some((ItemKind::Document, &mut change.document)),
        Command::AttachSigned { print, .. } => Some((ItemKind::Print, print)),
        Command::GiveUpAsk { asking } => Some((ItemKind::Asking, asking)),
        Command::Advance { step: Step::InteragencyAnswered { request, .. } }
        | Command::Correspond { step: Step::InteragencyAnswered { request, .. }, .. } => {
            Some((ItemKind::Request, request))
        }
        Command::SignStatement(signing) => match &mut signing.subject {
            Subject::Decision(step) => Some((ItemKind::Step, step)),
            Subject::Request(request) => Some((ItemKind::Request, request)),
            Subject::Scan(_) | Subject::Document(_) => None,
        },
        _ => None,
    }
}

impl Case {
    pub(crate) fn precondition_of(&self, command: Option<&Command>) -> Precondition {
        let mut precondition = Precondition { digest: self.content(), ..Precondition::default() };
        precondition.named = command.and_then(|command| self.basis_of(command)).unwrap_or_default();
        let mut command = command.cloned();
        if let Some((kind, number)) = command.as_mut().and_then(named) {
            let all = self.items(kind);
            if let Some(own) = all.iter().find(|one| one.number == *number) {
                let twins = all.iter().filter(|one| one.content == own.content && one.number < own.number);
                (precondition.named_ms, precondition.named) = (own.made_ms, own.content);
                precondition.twins_before = u32::try_from(twins.count()).unwrap_or(u32::MAX);
            }
        }
        precondition
    }

    /// Rewrites an offline command to use the cluster's number for the item it refers to. Returns `None` if
    /// the case has no such item.
    pub(crate) fn renumbered(&self, command: &Command, precondition: &Precondition) -> Option<Command> {
        let mut command = command.clone();
        if let Some((kind, number)) = named(&mut command) {
            let mut alike = self.items(kind);
            // A correction of the applicants may have changed a document's reference, and so its content.
            let is_recited = matches!(kind, ItemKind::Document)
                && alike.iter().all(|one| one.content != precondition.named)
                && alike.iter().any(|one| (one.number, one.made_ms) == (*number, precondition.named_ms));
            if is_recited {
                return Some(command);
            }
            alike.retain(|one| one.content == precondition.named);
            let mut then = alike.iter().filter(|one| one.made_ms == precondition.named_ms);
            // Identify the item by its creation time if that is unique. It may not be: a request executed on
            // both sides has a different time in the cluster, and two items may share a millisecond. Then use
            // the item's position among those with identical content.
            *number = match (then.next(), then.next()) {
                (Some(only), None) => only.number,
                _ => alike.get(precondition.twins_before as usize)?.number,
            };
        }
        Some(command)
    }

    fn items(&self, kind: ItemKind) -> Vec<Item> {
        let items = |number, made_ms, content| Item { number, made_ms, content };
        match kind {
            ItemKind::Document => Vec::from_iter(self.documents().map(|one| {
                let content = (&one.kind, one.form, one.sheets, &one.reference, &one.note, &one.added_by);
                items(one.number, one.added_ms, digest(&content))
            })),
            ItemKind::Print => Vec::from_iter(
                self.prints().map(|one| items(one.number, one.stamp.at_ms, digest(&one.sheet.file.id))),
            ),
            ItemKind::Request => Vec::from_iter(
                self.requests()
                    .map(|one| items(one.number, one.sent_ms, digest(&(&one.authority, &one.subject)))),
            ),
            ItemKind::Asking => Vec::from_iter(
                self.request_groups().map(|one| items(one.number, one.asked_ms, digest(&one.code))),
            ),
            ItemKind::Step => Vec::from_iter(
                self.all_steps()
                    .map(|one| items(one.number, one.stamp.at_ms, digest(&(&one.step, &one.stamp.by)))),
            ),
        }
    }

    /// Returns the present members who joined by a correction. An office and the cluster may give one id to different people.
    fn newcomers(&self) -> Vec<(u32, String)> {
        let all = self.members().into_iter().filter(|one| !one.is_former() && one.id > Party::ORIGINAL_IDS);
        all.map(|one| (one.id, one.name())).collect()
    }

    /// Binds a digest to the newcomers. Without any, it stays the digest that released office servers calculate.
    fn with_newcomers(&self, own: [u8; 8]) -> [u8; 8] {
        let newcomers = self.newcomers();
        if newcomers.is_empty() { own } else { digest(&(&own[..], BTreeSet::from_iter(newcomers))) }
    }

    fn content(&self) -> [u8; 16] {
        let root = &self.root;
        let contents = |kind| Vec::from_iter(self.items(kind).iter().map(|one| (one.number, one.content)));
        let signature = |one: &Signature| (one.file.id, one.signs, one.check.clone());
        let scans = Vec::from_iter(self.scans.iter().map(|(_, scan)| {
            let signatures = Vec::from_iter(scan.signatures.iter().map(signature));
            let files = (&scan.files, &scan.pages, &scan.composed);
            (
                scan.document,
                scan.revision,
                scan.after_step,
                files,
                signatures,
                scan.certified.as_ref().map(signature),
            )
        }));
        let exchanges = Vec::from_iter(self.exchanges().map(|one| match one.state {
            ExchangeState::Planned => 0,
            ExchangeState::Sent { .. } => 1,
            ExchangeState::Closed { .. } => 2,
        }));
        let requests = (
            Vec::from_iter(self.requests().map(|one| (one.answered_ms.is_some(), &one.answer, &one.ways))),
            Vec::from_iter(self.request_groups().map(|one| one.state.name())),
            exchanges,
        );
        let handover = self.handover.as_deref().map(|handover| {
            (&handover.placement, &handover.sending, handover.review.as_ref().map(|review| &review.verdict))
        });
        let content = (
            (&root.office, &root.service, self.state(), root.documents_last),
            root.due.as_ref().map(|due| (due.accepted_on, &due.deadlines)),
            &self.applicants,
            [ItemKind::Document, ItemKind::Print, ItemKind::Request, ItemKind::Asking, ItemKind::Step]
                .map(contents),
            scans,
            requests,
            Vec::from_iter(self.prints().map(|print| &print.signed)),
            Vec::from_iter(self.signed.iter().map(|(_, signed)| &signed.signing)),
            handover,
        );
        // A case without the data of feature level 9 keeps the digest that released office servers calculate.
        let (needed, released) = digest_from(level::OFFICES, &content);
        if needed == level::OFFICES && root.answers.is_none() && root.fee.is_none() {
            return released;
        }
        // An office records every payment as unchecked, so the same request may differ in that.
        let fee = root.fee.as_ref().map(|fee| (&fee.exemption, &fee.reference, fee.paid_kopecks));
        digest(&(&content, self.answers().map(|answers| &answers.body), fee))
    }

    /// Returns a digest of what a command hands out or overwrites, and of the people whom it concerns.
    fn basis_of(&self, command: &Command) -> Option<[u8; 8]> {
        Some(match command {
            Command::Ledger(own) if let ledger::Command::Pay(change) = &**own => {
                let replaced = self
                    .payments()
                    .into_iter()
                    .find(|own| own.reference == change.replaces)
                    .map(|own| own.share);
                let parties =
                    change.exemption.iter().filter(|code| !code.is_empty()).flat_map(|_| self.parties());
                digest(&(replaced, Vec::from_iter(parties.map(|party| party.name()))))
            }
            _ if command.step().is_some_and(|step| step.kind().hands_out()) => {
                let steps = self
                    .history()
                    .map(|record| &record.step)
                    .filter(|step| step.result_details().is_some() || step.kind().hands_out());
                let mut parties = Vec::from_iter(self.parties().iter().map(|party| (party.id, party.name())));
                parties.sort();
                digest(&(Vec::from_iter(steps), parties))
            }
            Command::RecordFee(new) => {
                let fee =
                    self.root.fee.as_ref().map(|fee| (&fee.exemption, &fee.reference, fee.paid_kopecks));
                let payer = self.parties().into_iter().next().filter(|_| !new.exemption.is_empty());
                digest(&(fee, payer.map(|payer| (payer.id, payer.name()))))
            }
            Command::ChooseNotices(to) if to.all().next().is_some() => {
                let present = self.members().into_iter().filter(|member| !member.is_former());
                let own = self.with_newcomers(digest(&BTreeSet::from_iter(present.map(|member| member.id))));
                // A choice is a new consent only if the office knew of the withdrawal: it may have passed on within a batch.
                // Ignored: the only refusal is that the party has left, which changes the digest too.
                match self.owners_of_new(to).ok().and_then(|owners| self.objection_ms(&owners)) {
                    Some(withdrawn_ms) => digest(&(&own[..], withdrawn_ms)),
                    None => own,
                }
            }
            Command::PutAnswers(_) => digest(&self.answers().map(|answers| answers.body.sha256)),
            Command::CorrectApplicants { ids, .. } if ids.is_empty() => digest(&self.applicants),
            Command::CorrectApplicants { .. } => self.with_newcomers(digest(&self.applicants)),
            _ => return None,
        })
    }

    /// Returns true if the cluster has changed what an offline command hands out or overwrites. A released office server does not
    /// say what it saw, so any revoked decision and any checked payment count for it.
    pub(crate) fn has_other_basis(&self, command: &Command, precondition: &Precondition) -> bool {
        let Some(own) = self.basis_of(command).filter(|_| !mutants::is_active(Fault::TrustStaleActs)) else {
            return false;
        };
        match command {
            _ if precondition.named != [0; 8] => precondition.named != own,
            _ if precondition.digest == self.content() => false,
            Command::RecordFee(_) => self.root.fee.as_ref().is_some_and(|fee| fee.checked),
            Command::Advance { .. } => {
                self.revoked_steps().any(|record| record.step.result_details().is_some())
            }
            _ => false,
        }
    }
}
