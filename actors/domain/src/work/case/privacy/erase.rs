//! Erases a case (ADR 0024), and decides what still arrives for an erased one.
//!
//! The first commit removes the applicants and every index row. The parts that hold files or bodies are released in
//! batches: the first in the same commit, and the others by a timer, which a new leader continues.

use crate::{
    case::{
        Case, Event, Marker, Reply, Root,
        decide::{done, known},
        exchanges::Traffic,
        notices, outbound, part_name, roles,
    },
    channel::by_holder,
    entity::{BodyWrite, Context, Decision, Entity, EntityRef, Kind, PartName, Refusal, Send, TimerChange},
    erasure::{self, Category, Notice, Order, Summary, Tombstone},
    exchange::BodyRef,
    file::FileId,
    message::{Message, MessageRole},
    mutants::{self, Fault},
    refusal::{CASE_UNKNOWN, refuse},
    replay::{OfflineAction, Replay, SyncedEntry, invalid_entry},
};
use std::{collections::BTreeSet, sync::Arc};

/// The number of parts, files and bodies at which a batch ends. One part adds at most about 140 more.
const BATCH: usize = 256;

/// A part with the files and bodies that must go with it.
struct Holder<'a> {
    part: PartName,
    files: Vec<FileId>,
    bodies: Vec<&'a BodyRef>,
}

impl Case {
    /// Returns true until the case has ended for the applicant.
    pub fn is_open(&self) -> bool {
        self.root.opened.is_some() && !self.state().is_over()
    }

    pub(crate) fn erase(&self, order: &Order, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.erased.is_some() {
            return Ok(done(Vec::new(), Reply::None));
        }
        if order.takes_back() {
            self.expect_untouched(context)?;
        }
        order.expect_free(self.restrictions(), self.age(), context)?;
        let tombstone = order.tombstone(known(self).map(|()| self.summary()), self.is_open(), context)?;
        let mut decision = done(vec![Event::Erased { tombstone, parts: self.plain_parts() }], Reply::None);
        let timers = Marker::ALL.map(Marker::timer).into_iter().chain([
            outbound::BODIES_TIMER,
            notices::TIMER,
            crate::case::complex::TIMER,
            crate::case::procedures::TIMER,
        ]);
        decision.timers.extend(timers.map(|name| TimerChange::Clear { name: name.to_owned() }));
        if self.root.opened.is_some() {
            let ticket = self.root.ticket.as_ref().map(|link| link.ticket.clone());
            // A repeated erasure must destroy no more than the first one did.
            let ground = order.earlier.as_ref().map_or(order.ground, |earlier| earlier.ground);
            let notice = Notice { case: self.id.to_string(), ground, ticket };
            // An entry is a record with its own term, hold and tombstone.
            let holders = self.copies().holders.into_iter().filter(|holder| holder.kind != Kind::Entry);
            decision.sends.extend(holders.map(|holder| notice.to(holder.kind, &holder.id)));
        }
        self.release_batch(&mut decision, context);
        Ok(decision)
    }

    fn summary(&self) -> Summary {
        let fields: Vec<_> = self.applicants().flat_map(|applicant| applicant.fields()).collect();
        let has = |words: &[&str]| {
            fields.iter().any(|(name, text)| !text.is_empty() && words.iter().any(|word| name.contains(word)))
        };
        let categories = [
            (Category::Name, !self.applicants.is_empty()),
            (Category::IdentityDocument, has(&["identity"])),
            (Category::Identifiers, has(&["snils", "inn", "ogrn"])),
            (Category::Contacts, has(&["contact"]) || self.choice().is_some()),
            (Category::Statement, self.root.answers.is_some()),
            (Category::Documents, !self.documents.is_empty()),
            (Category::Files, !(self.scans.is_empty() && self.prints.is_empty() && self.signed.is_empty())),
            (Category::Correspondence, !self.requests.is_empty() || self.inbound_messages().next().is_some()),
        ];
        Summary {
            number: self.root.public_number().map(|number| number.to_string()).unwrap_or_default(),
            office: self.root.office.clone(),
            service: self.root.service.clone(),
            categories: categories
                .into_iter()
                .filter_map(|(category, held)| held.then_some(category))
                .collect(),
        }
    }

    /// Returns the names of the parts that hold no file or body.
    fn plain_parts(&self) -> Vec<PartName> {
        let mut parts: Vec<_> = (1..).zip(&self.applicants).map(|(n, _)| part_name("applicant", n)).collect();
        parts.extend(self.documents().map(|document| part_name("document", document.number)));
        parts.extend(self.requests().map(|request| part_name("request", request.number)));
        parts.extend(self.all_steps().map(|step| part_name("step", step.number)));
        parts.extend(self.request_groups().map(|group| part_name("asking", group.number)));
        parts.extend(self.work.part_names());
        parts.extend(self.parties.iter().map(|(id, _)| part_name("party", *id)));
        parts.extend(self.stored_choices().map(|choice| part_name("choice", choice.slot())));
        let single = ["officer", "handover", "copies", "ledger", "complex", "restrictions", "imported"]
            .map(|kind| part_name(kind, 1));
        parts.extend(single.into_iter().chain(roles::key_parts()).filter(|name| self.part(name).is_some()));
        parts
    }

    /// Returns the files that the case holds, scans first.
    pub(crate) fn held_files(&self) -> impl Iterator<Item = FileId> {
        self.holders().flat_map(|holder| holder.files)
    }

    /// Returns the parts that hold files or bodies. A file appears once for each of its holds.
    fn holders(&self) -> impl Iterator<Item = Holder<'_>> {
        let of_files =
            |kind, number, files| Holder { part: part_name(kind, number), files, bodies: Vec::new() };
        let scans = self.scans.iter().map(move |(number, scan)| {
            let held: BTreeSet<_> = scan.referenced().map(|file| file.id).collect();
            of_files("scan", *number, held.into_iter().collect())
        });
        let prints = self.prints().map(move |print| {
            let own = [&print.sheet.file].into_iter().chain(&print.signed).map(|file| file.id);
            of_files("print", print.number, own.chain(print.sheet.shows.iter().copied()).collect())
        });
        let signed = self.signed.iter().map(move |(number, signed)| {
            of_files("signed", *number, vec![signed.signing.content.id, signed.signing.signature.id])
        });
        let exchanges = self.exchanges().map(|exchange| Holder {
            part: part_name("exchange", exchange.number),
            files: if exchange.forgotten { Vec::new() } else { exchange.files.clone() },
            bodies: [&exchange.body].into_iter().chain(&exchange.answer).chain(&exchange.others).collect(),
        });
        let inbound = self.inbound_messages().map(|inbound| Holder {
            part: part_name("letter", inbound.number),
            files: if inbound.forgotten { Vec::new() } else { inbound.letter.files.clone() },
            bodies: vec![&inbound.letter.body],
        });
        let notices = self.notices().map(|notice| Holder {
            part: part_name("notice", notice.number),
            files: Vec::new(),
            bodies: notice.order.iter().chain(&notice.answer).chain(&notice.others).collect(),
        });
        scans.chain(prints).chain(signed).chain(exchanges).chain(inbound).chain(notices)
    }

    /// Adds the removal of the next holders to a decision, and sets the timer if more remain.
    fn release_batch(&self, decision: &mut Decision<Self>, context: &Context<'_>) {
        let (mut holders, mut parts, mut bodies, mut weight) = (self.holders(), Vec::new(), Vec::new(), 0);
        while weight < BATCH
            && let Some(holder) = holders.next()
        {
            weight += 1 + holder.files.len() + holder.bodies.len();
            let files =
                holder.files.iter().map(|id| Send { target: id.entity(), message: Message::FileErased });
            decision.sends.extend(files);
            bodies.extend(holder.bodies);
            parts.push(holder.part);
        }
        decision.sends.extend(forget(bodies));
        if !parts.is_empty() {
            decision.events.push(Event::Released { parts });
        }
        if holders.next().is_some() {
            decision
                .timers
                .push(TimerChange::Set { name: erasure::TIMER.to_owned(), due_ms: context.now_ms });
        }
    }

    pub(crate) fn fire_erased(&self, timer: &str, context: &Context<'_>) -> Decision<Self> {
        let mut decision = done(Vec::new(), Reply::None);
        if timer == erasure::TIMER {
            self.release_batch(&mut decision, context);
        }
        decision
    }

    /// Decides a message for an erased case. It stores nothing, and has the message's bodies deleted.
    pub(crate) fn receive_erased(
        &self,
        tombstone: &Tombstone,
        source: &EntityRef,
        message: &Message,
    ) -> Result<Decision<Self>, Refusal> {
        let mut decision = done(Vec::new(), Reply::None);
        match message {
            Message::ChannelAnswer(answer) => {
                decision.sends.extend(forget(answer.body.iter().chain(&answer.others)))
            }
            // A refused message would be parked in its channel, where a person could read it.
            Message::ChannelLetter(letter) => {
                let message = Message::LetterTaken { number: letter.number };
                decision.sends.push(Send { target: source.clone(), message });
                decision.sends.extend(forget([&letter.body]));
                decision.sends.push(self.late_notice(tombstone).to(source.kind, &source.id));
            }
            _ if message.role() == MessageRole::Answer => {}
            _ => return Err(refuse(CASE_UNKNOWN).with("case", self.id.as_ref())),
        }
        Ok(decision)
    }

    /// Discards an offline action on an erased case, together with any task that the office's sync opened for it.
    pub(crate) fn replay_erased(
        &self,
        tombstone: &Tombstone,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        if mutants::is_active(Fault::ReviveErased) {
            return Self::empty(&self.id).replay_entry(synced, context);
        }
        let OfflineAction::Case(action) = &synced.entry.deed else { return Err(invalid_entry("deed")) };
        let mut replay = Replay::<Self>::nothing(action.reply.as_ref());
        replay.decision.reply.redact();
        replay.decision.sends.push(self.late_notice(tombstone).to(Kind::Outpost, synced.office));
        Ok(replay)
    }

    fn late_notice(&self, tombstone: &Tombstone) -> Notice {
        Notice { case: self.id.to_string(), ground: tombstone.ground, ticket: None }
    }

    /// Folds [`Event::Erased`]. Only the holders stay, until [`Event::Released`] names them.
    pub(crate) fn apply_erasure(&mut self, tombstone: &Arc<Tombstone>) {
        let empty = Self::empty(&self.id);
        let mut before = std::mem::replace(self, empty);
        // Offices follow a case by its root's office.
        *self.root = Root { office: tombstone.record.office.clone(), ..Root::default() };
        self.erased = Some(Arc::clone(tombstone));
        before.notices().for_each(|notice| self.put_notice(&Arc::new(notice.clone())));
        self.traffic =
            before.traffic.take().map(|traffic| Box::new(Traffic { groups: Vec::new(), ..*traffic }));
        (self.scans, self.prints, self.signed) = (before.scans, before.prints, before.signed);
        self.apply_release(&[]);
    }

    /// Folds [`Event::Released`].
    pub(crate) fn apply_release(&mut self, parts: &[PartName]) {
        let parts: BTreeSet<_> = parts.iter().collect();
        let stays = |kind: &str, number: u32| !parts.contains(&part_name(kind, number));
        self.scans.retain(|(number, _)| stays("scan", *number));
        self.prints.retain(|(number, _)| stays("print", *number));
        self.signed.retain(|(number, _)| stays("signed", *number));
        if let Some(traffic) = &mut self.traffic {
            traffic.exchanges.retain(|(number, _)| stays("exchange", *number));
            traffic.inbound.retain(|(number, _)| stays("letter", *number));
        }
        self.traffic.take_if(|traffic| **traffic == Traffic::default());
        let notices: Vec<_> =
            self.notices().filter(|notice| stays("notice", notice.number)).cloned().collect();
        self.told = None;
        notices.into_iter().for_each(|notice| self.put_notice(&Arc::new(notice)));
    }

    /// Returns the deletions of the case's own bodies that an event of its erasure makes.
    pub(crate) fn erased_bodies<'a>(&self, event: &Event) -> Vec<BodyWrite<'a>> {
        let bodies: Vec<_> = match event {
            Event::Released { parts } => self
                .holders()
                .filter(|holder| parts.contains(&holder.part))
                .flat_map(|holder| holder.bodies)
                .collect(),
            _ => self.root.answers.iter().map(|answers| &answers.body).collect(),
        };
        let own = bodies.into_iter().filter(|body| body.holder.kind == Kind::Case);
        own.map(|body| BodyWrite { number: body.number, body: None }).collect()
    }
}

/// Returns the messages that delete those of the bodies which channels store.
fn forget<'a>(bodies: impl IntoIterator<Item = &'a BodyRef>) -> impl Iterator<Item = Send> {
    let holders = by_holder(bodies.into_iter().filter(|body| body.holder.kind == Kind::Channel));
    holders.into_iter().map(|(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } })
}

/// Returns the parts that [`Event::Erased`] touches.
pub(crate) fn touched(parts: &[PartName]) -> Vec<PartName> {
    parts.iter().cloned().chain([erasure::PART.to_owned()]).collect()
}

impl Reply {
    /// Removes the free text from a reply that is remembered for retries.
    pub(crate) fn redact(&mut self) {
        match self {
            Self::Printed(print) => {
                let print = Arc::make_mut(print);
                (print.sheet.applicants, print.signed) = Default::default();
                print.sheet.file.name.clear();
            }
            Self::FeeRecorded(fee) | Self::Judged { fee: Some(fee), .. } => {
                (fee.exemption, fee.reference) = Default::default()
            }
            Self::DocumentDoubted { warnings, .. } => warnings.clear(),
            _ => {}
        }
    }
}
