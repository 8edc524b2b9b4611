//! The forms printed for a case. Each is stored as a file, so that it can be reprinted byte for byte,
//! together with scans of the signed paper.
//!
//! Invariants: a print is never changed or removed, except that scans may be added, and discarded until the set leaves. It holds each of its
//! files once. Printing is allowed in every state, because the hand-out receipt is printed after the case
//! ends.

use crate::{
    access::stamp,
    case::{
        Case, Event, Reply, Stamp, State, check, decide::done, get, ledger::Entry, put, scans::FILES_MAX,
    },
    entity::{Context, Decision, Refusal},
    file::{self, FileId, FileRef, Media},
    limits::CODE_MAX,
    refusal::{CASE_LIMIT, FIELD_INVALID, PRINT_UNKNOWN, SCAN_FIXED, refuse},
    validators::{expect_code, expect_text},
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of prints per case.
pub const PRINTS_MAX: usize = 200;
/// The maximum number of signed scans per print.
pub const SIGNED_MAX: usize = 20;

/// A form that a node has rendered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sheet {
    /// The form's code.
    pub form: String,
    /// The version of the template used, or 0 for the shipped one.
    pub version: u32,
    /// True if a service-specific template was used.
    pub of_service: bool,
    /// The SHA-256 of what the sheet states, without the act of printing. A sheet is reused only while that stays the same.
    /// Releases up to 0.4.0 hashed mainly the applicants.
    pub applicants: [u8; 32],
    pub file: FileRef,
    /// Files whose pages the form displays without embedding them, as a paper copy or a filled blank does. They are retained as
    /// long as the print.
    pub shows: Vec<FileId>,
    /// The sum that an application for a refund asks for. Recording the print debits it.
    #[serde(
        default,
        with = "crate::since::Since::<11>",
        skip_serializing_if = "crate::since::Since::<11>::is_absent"
    )]
    pub kopecks: u64,
    /// True if `applicants` can be compared with the digest of today's sheet. Releases made it in other ways.
    #[serde(
        default,
        with = "crate::since::Since::<12>",
        skip_serializing_if = "crate::since::Since::<12>::is_absent"
    )]
    pub is_comparable: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Print {
    /// The print's number within the case, from 1.
    pub number: u32,
    pub sheet: Sheet,
    pub stamp: Stamp,
    /// The scans of the signed paper.
    pub signed: Vec<FileRef>,
}

impl Case {
    /// Returns the case's prints, oldest first.
    pub fn prints(&self) -> impl DoubleEndedIterator<Item = &Print> {
        self.prints.iter().map(|(_, print)| print.as_ref())
    }

    /// Records a print, or returns the existing one with the same bytes. With `once`, an existing print of
    /// the same form that states the same is also reused.
    pub(crate) fn record_print(
        &self,
        sheet: &Sheet,
        once: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_code("form", &sheet.form, CODE_MAX)?;
        if sheet.file.media != Media::Html || sheet.shows.len() > FILES_MAX {
            return Err(refuse(FIELD_INVALID).with("file", "a printed form"));
        }
        let same = |known: &Sheet| {
            known.file.id == sheet.file.id
                || (once && known.form == sheet.form && known.applicants == sheet.applicants)
        };
        if let Some((_, known)) =
            self.prints.iter().rfind(|(_, print)| same(&print.sheet)).filter(|_| sheet.kopecks == 0)
        {
            return Ok(done(Vec::new(), Reply::Printed(Arc::clone(known))));
        }
        if sheet.kopecks > 0 {
            // An unknown service would count as free, and all that was paid as refundable.
            self.known_service(context.dated())?;
            if sheet.kopecks > self.balance(context.dated()).refundable {
                return Err(crate::case::ledger::money::changed());
            }
        }
        if self.prints.len() >= PRINTS_MAX {
            return Err(refuse(CASE_LIMIT).with("prints", format!("at most {PRINTS_MAX}")));
        }
        let print = Print {
            number: self.prints.last().map_or(1, |(number, _)| number + 1),
            sheet: sheet.clone(),
            stamp: stamp(self.acting_office(context), context),
            signed: Vec::new(),
        };
        let mut decision = self.printed(print, &sheet.file);
        decision.sends.extend(sheet.shows.iter().map(|id| file::held(*id, &self.root.office)));
        Ok(decision)
    }

    pub(crate) fn attach_signed(&self, number: u32, scan: &FileRef) -> Result<Decision<Self>, Refusal> {
        let print = get(&self.prints, number);
        let print = print.ok_or_else(|| refuse(PRINT_UNKNOWN).with("print", number.to_string()))?;
        if !scan.media.has_pages() {
            return Err(refuse(FIELD_INVALID).with("file", "a scan: a PDF or a picture"));
        }
        if print.signed.iter().any(|known| known.id == scan.id) {
            return Ok(done(Vec::new(), Reply::Printed(Arc::clone(print))));
        }
        if print.signed.len() >= SIGNED_MAX {
            return Err(refuse(CASE_LIMIT).with("signed", format!("at most {SIGNED_MAX} beside a print")));
        }
        let mut print = Print::clone(print);
        print.signed.push(scan.clone());
        Ok(self.printed(print, scan))
    }

    /// Returns true until the set leaves with a print's scans, or the case ends.
    pub fn can_discard_signed(&self, print: &Print) -> bool {
        let is_later = self.sending_step().is_some_and(|sent| print.stamp.at_ms > sent.stamp.at_ms);
        self.state() == State::Draft || self.is_correctable() || is_later && self.is_at_authority()
    }

    /// Removes all scans of a print, because one is wrong and might go to the authority with the set.
    pub(crate) fn discard_signed(&self, number: u32, reason: &str) -> Result<Decision<Self>, Refusal> {
        expect_text("discard_reason", "Причина", reason, check::LINE_MAX)?;
        let print = get(&self.prints, number);
        let print = print.ok_or_else(|| refuse(PRINT_UNKNOWN).with("print", number.to_string()))?;
        let reply = Reply::Printed(Arc::new(Print { signed: Vec::new(), ..Print::clone(print) }));
        if print.signed.is_empty() {
            return Ok(done(Vec::new(), reply));
        }
        if !self.can_discard_signed(print) {
            return Err(refuse(SCAN_FIXED).with("state", self.state().name()));
        }
        let entry = Entry::SignedDiscarded { print: number, reason: reason.to_owned() };
        let mut decision = done(vec![entry.into()], reply);
        decision.sends.extend(print.signed.iter().map(|scan| file::released(scan.id)));
        Ok(decision)
    }

    pub(crate) fn clear_signed(&mut self, number: u32) {
        if let Some(print) = get(&self.prints, number) {
            let cleared = Print { signed: Vec::new(), ..Print::clone(print) };
            self.put_print(&Arc::new(cleared));
        }
    }

    fn printed(&self, print: Print, new: &FileRef) -> Decision<Self> {
        let print = Arc::new(print);
        let mut decision = done(vec![Event::Printed(Arc::clone(&print))], Reply::Printed(print));
        decision.sends.push(file::held(new.id, &self.root.office));
        decision
    }

    pub(crate) fn put_print(&mut self, print: &Arc<Print>) {
        put(&mut self.prints, print.number, Arc::clone(print));
    }
}
