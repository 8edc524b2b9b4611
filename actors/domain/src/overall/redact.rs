//! What stays of journal events and remembered replies once personal data must go.
//!
//! The journal of an erased record keeps only the events and fields that are listed here: those from which reports
//! and feeds derive their facts. The journal of a shared entity keeps its events but loses their free text, whoever
//! it is about, because only the entity's state is ever shown.
//!
//! Invariants: a redacted event gives the same facts as the original, and redacting it again changes nothing.

use crate::{
    case::redact::case_event,
    channel::{
        self,
        redact::{channel_event, inbound, outgoing},
    },
    entity::Kind,
    entry, feed, file,
    office_sync::{self, Decided, OfflineAction, Precondition},
    queue::{
        self,
        redact::{queue_event, queue_reply},
    },
    rating,
    registry::{AnyEvent, AnyReply},
    transfer,
};
use std::sync::Arc;

/// Returns true if the events of this kind can hold text about people whose records are other entities, or the
/// key to a file about them.
pub const fn is_shared(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Queue | Kind::Channel | Kind::Transfer | Kind::Feed | Kind::Mark | Kind::Outpost | Kind::File
    )
}

/// Returns what stays of an event of an erased record or of a shared entity, or `None` if nothing does.
pub fn event(event: &AnyEvent) -> Option<AnyEvent> {
    match event {
        AnyEvent::Case(event) => case_event(event).map(AnyEvent::Case),
        AnyEvent::Complaint(event) => event.redacted().map(AnyEvent::Complaint),
        AnyEvent::Entry(entry::Event::Numbered { .. } | entry::Event::Erased(_)) => Some(event.clone()),
        AnyEvent::Entry(_) => None,
        AnyEvent::Queue(event) => Some(AnyEvent::Queue(queue_event(event))),
        AnyEvent::Channel(event) => Some(AnyEvent::Channel(channel_event(event))),
        AnyEvent::Transfer(event) => Some(AnyEvent::Transfer(transfer_event(event))),
        AnyEvent::Feed(event) => Some(AnyEvent::Feed(feed_event(event))),
        AnyEvent::Mark(event) => Some(AnyEvent::Mark(rating_event(event))),
        // Only the file's state needs the key of its object, and the state forgets it when the file is removed.
        AnyEvent::File(file::Event::Moved { .. }) => None,
        // A task holds an office's whole journal entry.
        AnyEvent::Outpost(office_sync::Event::TaskOpened(_)) => None,
        AnyEvent::Outpost(office_sync::Event::TaskClosed { number, .. }) => {
            Some(AnyEvent::Outpost(office_sync::Event::TaskClosed { number: *number, note: String::new() }))
        }
        _ => Some(event.clone()),
    }
}

/// Returns a remembered reply without its free text. It keeps its variant, so that a retry still gets an answer.
pub fn reply(reply: &AnyReply) -> AnyReply {
    let mut reply = reply.clone();
    match &mut reply {
        AnyReply::Case(reply) => reply.redact(),
        AnyReply::Queue(reply) => queue_reply(reply),
        AnyReply::Channel(channel::Reply::Exchanged(exchanged)) => {
            for message in &mut exchanged.handed {
                // A connector that retries still delivers these messages, and their receiver deduplicates by key.
                let key = message.key.clone();
                *message = outgoing(message);
                Arc::make_mut(message).key = key;
            }
        }
        AnyReply::Channel(channel::Reply::Letter(letter)) => *letter = inbound(letter),
        _ => {}
    }
    reply
}

/// Returns what stays of an entry that an office has synced, and keeps only to send again after a restore.
/// `is_erased` says whether its case is erased. Drafts lose their texts, since nothing says whom they are about.
pub fn synced_entry(entry: &office_sync::Entry, is_erased: bool) -> office_sync::Entry {
    let mut entry = entry.clone();
    match &mut entry.deed {
        OfflineAction::Case(done) if is_erased => {
            *done = Decided { command: None, events: Vec::new(), reply: None };
            (entry.request, entry.footing) = (None, Precondition::default());
            (entry.sends, entry.timers) = Default::default();
        }
        OfflineAction::Queue(done) => {
            if let Some(
                queue::Command::SetNote { note: text, .. }
                | queue::Command::Consult { note: text, .. }
                | queue::Command::Book { reference: text, .. },
            ) = &mut done.command
            {
                text.clear();
            }
            done.events = done.events.iter().map(queue_event).collect();
            done.reply.iter_mut().for_each(queue_reply);
        }
        OfflineAction::Draft(done) => done.command = None,
        OfflineAction::Case(_) | OfflineAction::Account(_) => {}
    }
    entry
}

// The functions for records name every field, so that a new field does not compile until somebody decides on it.

fn transfer_event(event: &transfer::Event) -> transfer::Event {
    let mut event = event.clone();
    match &mut event {
        transfer::Event::LinePut(line) => {
            let line = Arc::make_mut(line);
            (line.reason, line.declined) = Default::default();
        }
        transfer::Event::ScanAttached(file) => file.name.clear(),
        _ => {}
    }
    event
}

fn feed_event(event: &feed::Event) -> feed::Event {
    let mut event = event.clone();
    if let feed::Event::Ended { given_up: Some(reason), .. } = &mut event {
        reason.clear();
    }
    event
}

fn rating_event(event: &rating::Event) -> rating::Event {
    let mut event = event.clone();
    match &mut event {
        rating::Event::Given(given) | rating::Event::Voided(given) => given.phone.clear(),
        rating::Event::Passed(passed) => {
            for parcel in &mut passed.parcels {
                if parcel.sort == rating::ParcelKind::Survey {
                    parcel.body = None;
                }
                if let rating::ParcelStatus::Failed(reason) = &mut parcel.fate {
                    reason.clear();
                }
            }
        }
        rating::Event::Forgotten | rating::Event::PhoneErased => {}
    }
    event
}
