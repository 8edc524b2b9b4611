//! What is added to a recorded complaint or corrected in it: attachments, corrections and the sending of the answer.

use super::{Complaint, Ended, Event, LINE_MAX, Lodged, Recipient, Recorded, check_lodged, today};
use crate::{
    entity::{Context, Decision, PartName, Principal, Refusal, decision_of},
    file::{self, FileId, FileRef},
    refusal::{COMPLAINT_ANSWER_SENT, COMPLAINT_CLOSED, COMPLAINT_FOR_FOUNDER, COMPLAINT_OPEN, refuse},
    validators::{expect_text, invalid_field},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of files attached to a complaint.
pub const ATTACHMENTS_MAX: usize = 20;
/// The maximum number of corrections of a complaint. Each keeps the text that it replaced.
pub const CORRECTIONS_MAX: u32 = 20;

/// The record that the answer went to the complainant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    pub on: Date,
    /// How the answer was sent, in the officer's words.
    pub means: String,
    pub by: Principal,
}

/// A correction, stored as a part such as `correction:0001`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Correction {
    pub number: u32,
    pub before: Superseded,
    pub reason: String,
    pub at_ms: i64,
    pub by: Principal,
}

/// What a correction replaced or removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Superseded {
    Record(Box<Recorded>),
    Decision(Box<Ended>),
    Attachment(Box<FileRef>),
}

pub(super) fn part_name(number: u32) -> PartName {
    format!("correction:{number:04}")
}

impl Complaint {
    /// Returns the corrections, oldest first.
    pub fn corrections(&self) -> impl Iterator<Item = &Correction> {
        self.corrections.iter().map(Arc::as_ref)
    }

    fn corrected(
        &self,
        before: Superseded,
        recorded: Option<Recorded>,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_text("reason", "Причина", reason, LINE_MAX)?;
        let number = self.corrections.last().map_or(1, |last| last.number + 1);
        if number > CORRECTIONS_MAX {
            let russian = format!("Жалобу можно исправить не больше {CORRECTIONS_MAX} раз");
            return Err(invalid_field("reason", &russian, &format!("at most {CORRECTIONS_MAX} corrections")));
        }
        let by = context.origin.principal.clone();
        let correction =
            Arc::new(Correction { number, before, reason: reason.to_owned(), at_ms: context.now_ms, by });
        Ok(decision_of(vec![Event::Corrected { correction, recorded: recorded.map(Box::new) }], ()))
    }

    pub(super) fn correct(
        &self,
        (lodged, on): (&Lodged, Date),
        seen: u32,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let old = self.recorded()?;
        if seen as usize != self.corrections.len() {
            let russian = "Жалобу уже исправил кто-то другой. Откройте её заново";
            return Err(invalid_field(
                "seen_corrections",
                russian,
                "somebody else has corrected the complaint",
            ));
        }
        let lodged = Lodged { office: old.lodged.office.clone(), ..lodged.clone() };
        check_lodged(&lodged)?;
        // The year is a part of the number, and a later day would lengthen the term.
        if on.year() != old.on.year() || on > today(&lodged.office, context.directory, old.at_ms) {
            let russian = "День регистрации — в том же году и не позже дня, когда жалобу записали";
            return Err(invalid_field(
                "registered_on",
                russian,
                "a day of the same year, up to that of recording",
            ));
        }
        let new = Recorded { lodged, on, ..old.clone() };
        if new == *old {
            return Err(invalid_field(
                "reason",
                "В жалобе ничего не изменено",
                "a correction that changes something",
            ));
        }
        // After the decision, only the addressee of the answer can be corrected.
        let (complainant, contact) = (old.lodged.complainant.clone(), old.lodged.contact.clone());
        let rest = Lodged { complainant, contact, ..new.lodged.clone() };
        if self.root.ended.is_some() && (rest != old.lodged || on != old.on) {
            return Err(refuse(COMPLAINT_CLOSED));
        }
        // Management must not take a complaint away from the founder. Only its recorder can have misread it.
        let mut after = self.clone();
        after.root.recorded = Some(new.clone());
        let is_founders = |one: &Self| one.recipient(context.directory) == Some(Recipient::Founder);
        if is_founders(self) && !is_founders(&after) && old.by != context.origin.principal {
            return Err(refuse(COMPLAINT_FOR_FOUNDER));
        }
        self.corrected(Superseded::Record(Box::new(old.clone())), Some(new), reason, context)
    }

    /// Returns the decision, provided that its answer has not been sent.
    fn unsent(&self) -> Result<&Ended, Refusal> {
        let ended = self.root.ended.as_ref().ok_or_else(|| refuse(COMPLAINT_OPEN))?;
        if self.root.sent.is_some() { Err(refuse(COMPLAINT_ANSWER_SENT)) } else { Ok(ended) }
    }

    pub(super) fn revoke(&self, reason: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.corrected(Superseded::Decision(Box::new(self.unsent()?.clone())), None, reason, context)
    }

    pub(super) fn record_sent(
        &self,
        means: &str,
        on: Option<Date>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let (ended, today) = (self.unsent()?, today(self.office()?, context.directory, context.now_ms));
        expect_text("means", "Как отправлен", means, LINE_MAX)?;
        let on = on.unwrap_or(today);
        if on < ended.on || on > today {
            let russian = "День отправки — не раньше решения и не позже сегодняшнего";
            return Err(invalid_field("sent_on", russian, "a day from that of the decision to today"));
        }
        let sent = Sent { on, means: means.to_owned(), by: context.origin.principal.clone() };
        Ok(decision_of(vec![Event::AnswerSent(Box::new(sent))], ()))
    }

    pub(super) fn attach(&self, files: &[FileRef]) -> Result<Decision<Self>, Refusal> {
        let office = self.office()?;
        self.root.restrictions.expect_unblocked()?;
        let mut new: Vec<FileRef> = Vec::new();
        for file in files {
            if self.root.attachments.iter().chain(&new).all(|known| known.id != file.id) {
                new.push(file.clone());
            }
        }
        if files.is_empty() || self.root.attachments.len() + new.len() > ATTACHMENTS_MAX {
            let russian = format!("К жалобе можно приложить от 1 до {ATTACHMENTS_MAX} файлов");
            return Err(invalid_field("files", &russian, &format!("1 to {ATTACHMENTS_MAX} files in all")));
        }
        let sends = new.iter().map(|file| file::held(file.id, office)).collect();
        let events = new.into_iter().map(|file| Event::Attached(Box::new(file))).collect();
        Ok(Decision { sends, ..decision_of(events, ()) })
    }

    pub(super) fn remove_file(
        &self,
        id: FileId,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let found = self.root.attachments.iter().find(|file| file.id == id);
        let found =
            found.ok_or_else(|| invalid_field("file", "Такого файла у жалобы нет", "an attached file"))?;
        self.corrected(Superseded::Attachment(Box::new(found.clone())), None, reason, context)
    }

    /// Returns the files that the complaint holds, once for each hold. A removed attachment stays held, so that a
    /// correction cannot destroy evidence.
    pub(super) fn held_files(&self) -> impl Iterator<Item = FileId> {
        let removed = self.corrections().filter_map(|correction| match &correction.before {
            Superseded::Attachment(file) => Some(file.id),
            Superseded::Record(_) | Superseded::Decision(_) => None,
        });
        self.root.attachments.iter().map(|file| file.id).chain(removed)
    }

    pub(super) fn apply_correction(&mut self, correction: &Arc<Correction>, recorded: Option<&Recorded>) {
        match &correction.before {
            Superseded::Record(before) => {
                if recorded.is_none_or(|after| after.lodged.complainant != before.lodged.complainant) {
                    self.root.keys.clear();
                }
                self.root.recorded = recorded.cloned();
            }
            Superseded::Decision(_) => self.root.ended = None,
            Superseded::Attachment(file) => self.root.attachments.retain(|own| own.id != file.id),
        }
        self.corrections.push(Arc::clone(correction));
    }
}
