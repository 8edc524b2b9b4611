//! Preconditions of offline decisions about a case. A precondition holds a digest of the state that the
//! decision was based on. It also identifies the numbered item that the command refers to, so that replay can
//! find it even if the cluster numbered it differently.
//!
//! The digest excludes timestamps, so a request executed on both sides leaves the same digest. It also
//! excludes what the cluster changes by itself without a step: markers, notices, inbound messages, the
//! officer, the case number, the ticket link and the progress of exchanges. Replay reconciles those
//! (`retell`).

use super::{Case, Command, ExchangeState, Step, scans::Signature, signatures::Subject};
use crate::office_sync::{Footing, replay::digest};

/// The kinds of item that commands refer to by number.
#[derive(Clone, Copy)]
enum Thing {
    Document,
    Print,
    Request,
    Asking,
    Step,
}

/// A numbered item, with the creation time and content digest that identify it in both the office and the
/// cluster.
struct Known {
    number: u32,
    made_ms: i64,
    content: [u8; 8],
}

/// Returns the kind and number of the item that a command refers to, if any.
fn named(command: &mut Command) -> Option<(Thing, &mut u32)> {
    match command {
        Command::RemoveDocument { document } => Some((Thing::Document, document)),
        Command::Scan(change) => Some((Thing::Document, &mut change.document)),
        Command::AttachSigned { print, .. } => Some((Thing::Print, print)),
        Command::GiveUpAsk { asking } => Some((Thing::Asking, asking)),
        Command::Advance { step: Step::InteragencyAnswered { request, .. } }
        | Command::Correspond { step: Step::InteragencyAnswered { request, .. }, .. } => {
            Some((Thing::Request, request))
        }
        Command::SignStatement(signing) => match &mut signing.subject {
            Subject::Decision(step) => Some((Thing::Step, step)),
            Subject::Request(request) => Some((Thing::Request, request)),
            Subject::Scan(_) | Subject::Document(_) => None,
        },
        _ => None,
    }
}

impl Case {
    pub(super) fn rests_on(&self, command: Option<&Command>) -> Footing {
        let mut footing = Footing { digest: self.content(), ..Footing::default() };
        let mut command = command.cloned();
        if let Some((thing, number)) = command.as_mut().and_then(named) {
            let all = self.known(thing);
            if let Some(own) = all.iter().find(|one| one.number == *number) {
                let twins = all.iter().filter(|one| one.content == own.content && one.number < own.number);
                (footing.named_ms, footing.named) = (own.made_ms, own.content);
                footing.twins_before = u32::try_from(twins.count()).unwrap_or(u32::MAX);
            }
        }
        footing
    }

    /// Rewrites an offline command to use the cluster's number for the item it refers to. Returns `None` if
    /// the case has no such item.
    pub(super) fn renumbered(&self, command: &Command, footing: &Footing) -> Option<Command> {
        let mut command = command.clone();
        if let Some((thing, number)) = named(&mut command) {
            let mut alike = self.known(thing);
            alike.retain(|one| one.content == footing.named);
            let mut then = alike.iter().filter(|one| one.made_ms == footing.named_ms);
            // A request in flight when the link failed has a different time here, and two items may share a
            // millisecond. Fall back to the position among identical items.
            *number = match (then.next(), then.next()) {
                (Some(only), None) => only.number,
                _ => alike.get(footing.twins_before as usize)?.number,
            };
        }
        Some(command)
    }

    fn known(&self, thing: Thing) -> Vec<Known> {
        let known = |number, made_ms, content| Known { number, made_ms, content };
        match thing {
            Thing::Document => Vec::from_iter(self.documents().map(|one| {
                let content = (&one.kind, one.form, one.sheets, &one.reference, &one.note, &one.added_by);
                known(one.number, one.added_ms, digest(&content))
            })),
            Thing::Print => Vec::from_iter(
                self.prints().map(|one| known(one.number, one.stamp.at_ms, digest(&one.sheet.file.id))),
            ),
            Thing::Request => Vec::from_iter(
                self.requests()
                    .map(|one| known(one.number, one.sent_ms, digest(&(&one.authority, &one.subject)))),
            ),
            Thing::Asking => {
                Vec::from_iter(self.askings().map(|one| known(one.number, one.asked_ms, digest(&one.code))))
            }
            Thing::Step => Vec::from_iter(
                self.steps()
                    .map(|one| known(one.number, one.stamp.at_ms, digest(&(&one.step, &one.stamp.by)))),
            ),
        }
    }

    fn content(&self) -> [u8; 16] {
        let root = &self.root;
        let contents = |thing| Vec::from_iter(self.known(thing).iter().map(|one| (one.number, one.content)));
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
            Vec::from_iter(self.askings().map(|one| one.state.name())),
            exchanges,
        );
        let handover = self.handover.as_deref().map(|handover| {
            (&handover.placement, &handover.sending, handover.review.as_ref().map(|review| &review.verdict))
        });
        digest(&(
            (&root.office, &root.service, self.state(), root.documents_last),
            root.due.as_ref().map(|due| (due.accepted_on, &due.deadlines)),
            &self.applicants,
            [Thing::Document, Thing::Print, Thing::Request, Thing::Asking, Thing::Step].map(contents),
            scans,
            requests,
            Vec::from_iter(self.prints().map(|print| &print.signed)),
            Vec::from_iter(self.signed.iter().map(|(_, signed)| &signed.signing)),
            handover,
        ))
    }
}
