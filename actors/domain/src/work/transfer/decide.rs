//! Decides a transfer register's commands and the reports of its cases.

use super::{
    AuthorityResponse, Command, ENTRIES_MAX, Event, HandoverRecord, Keeping, LINE_MAX, LINES_MAX, Line,
    LineStatus, Order, OrderKind, Print, Purpose, Reply, Report, SCANS_MAX, State, Transfer, parse_id,
};
use crate::{
    access::{known_office, stamp},
    entity::{Context, Decision, Entity, EntityRef, Kind, Refusal, Send, decision_of, unexpected},
    erasure::{Ground, Notice},
    file::{self, FileRef},
    level,
    message::Message,
    mutants::{self, Fault},
    privacy::PrivacyMessage,
    refusal::{
        self, AUTHORITY_UNKNOWN, CASE_CHECKED_OFF, CASE_NOT_ON_TRANSFER, CASE_ON_TRANSFER, FIELD_INVALID,
        MESSAGE_UNEXPECTED, PAPER_RECEIVED, TRANSFER_BUSY, TRANSFER_EMPTY, TRANSFER_EXISTS, TRANSFER_LIMIT,
        TRANSFER_NOT_PRINTED, TRANSFER_STATE, TRANSFER_UNKNOWN, refuse,
    },
    typed::with_known,
    validators::{expect_code, expect_line},
};
use std::sync::Arc;

type Decided = Result<(Vec<Event>, Vec<Send>), Refusal>;

fn required(field: &str, text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(refuse(FIELD_INVALID).with(field, "not empty"));
    }
    expect_line(field, text, LINE_MAX)
}

fn order(case: &str, what: OrderKind, context: &Context<'_>) -> Send {
    Send {
        target: EntityRef { kind: Kind::Case, id: case.to_owned() },
        message: Message::TransferOrder(Box::new(Order { by: context.origin.clone(), what })),
    }
}

/// Sends an order to a line's case, and marks the line as awaiting the answer.
fn send_order(line: Line, what: OrderKind, context: &Context<'_>) -> Decided {
    let send = order(&line.case, what, context);
    Ok((vec![Event::LinePut(Arc::new(Line { awaited: true, declined: None, ..line }))], vec![send]))
}

impl Transfer {
    pub(super) fn take_command(
        &self,
        command: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let (events, sends) = match command {
            Command::Open { authority, purpose } => self.open(authority, *purpose, context),
            _ if !self.exists() => Err(refuse(TRANSFER_UNKNOWN).with("transfer", self.id())),
            Command::Add { case, reason } => self.add(case, reason, context),
            Command::Remove { case } => self.remove(case, context),
            Command::KeepPrint { revision, file, rows } => {
                self.store_print(Print { revision: *revision, file: file.clone(), rows: *rows }, context)
            }
            Command::HandOver { given_by, taken_by } => self.hand_over(given_by, taken_by, context),
            Command::AttachScan { file } => self.attach(file),
            Command::CheckOff { case, back } => self.check_off(case, back, context),
            Command::Cancel => self.cancel(context),
        }?;
        Ok(Decision {
            events,
            reply: Reply::Done { transfer: self.id().to_owned() },
            sends,
            timers: Vec::new(),
        })
    }

    fn expect(&self, states: &[State]) -> Result<(), Refusal> {
        if states.contains(&self.state()) {
            return Ok(());
        }
        Err(refuse(TRANSFER_STATE).with("state", self.state().name()))
    }

    /// Checks that the register can be printed and handed over: it is open, has cases, and has no unanswered
    /// orders.
    pub fn expect_complete(&self) -> Result<(), Refusal> {
        self.expect(&[State::Open])?;
        if !self.is_settled() {
            return Err(refuse(TRANSFER_BUSY));
        }
        if self.lines().is_empty() { Err(refuse(TRANSFER_EMPTY)) } else { Ok(()) }
    }

    /// Returns the line of a case that is on the register and has no order in flight.
    fn line_at_rest(&self, case: &str) -> Result<&Line, Refusal> {
        match self.line(case) {
            Some(line) if line.awaited => Err(refuse(TRANSFER_BUSY)),
            Some(line) if line.stands != LineStatus::Off => Ok(line),
            _ => Err(refuse(CASE_NOT_ON_TRANSFER).with("transfer", self.root.number.clone())),
        }
    }

    fn open(&self, authority: &str, purpose: Purpose, context: &Context<'_>) -> Decided {
        let (office, n) = parse_id(&self.id).ok_or_else(|| refuse(TRANSFER_UNKNOWN))?;
        if self.exists() {
            return Err(refuse(TRANSFER_EXISTS).with("transfer", self.id()));
        }
        if purpose == Purpose::Office {
            context.require_level(level::SERVICES)?;
            if known_office(authority, context)?.code == office {
                return Err(refuse(FIELD_INVALID).with("to_office", "another office than the sender"));
            }
        } else if context.catalogue.authority(authority).is_none() {
            let known = context.catalogue.authorities().map(|authority| authority.code.as_str());
            return Err(with_known(refuse(AUTHORITY_UNKNOWN), "authority", authority, known));
        }
        // A restored cluster resumes counting from its backup. The generation suffix avoids reusing the
        // numbers of sheets signed since then.
        let number = match context.fence.generation {
            0 | 1 => n.to_string(),
            generation => format!("{n}/{generation}"),
        };
        let stamp = stamp(office, context);
        Ok((vec![Event::Opened { number, authority: authority.to_owned(), purpose, stamp }], Vec::new()))
    }

    fn add(&self, case: &str, reason: &str, context: &Context<'_>) -> Decided {
        self.expect(&[State::Open])?;
        expect_code("case", case, 64)?;
        expect_line("reason", reason, LINE_MAX)?;
        match self.line(case) {
            Some(line) if line.awaited => return Err(refuse(TRANSFER_BUSY)),
            Some(line) if line.stands != LineStatus::Off => {
                return Err(refuse(CASE_ON_TRANSFER).with("transfer", self.root.number.clone()));
            }
            None if self.lines.len() >= ENTRIES_MAX => {
                return Err(refuse(TRANSFER_LIMIT).with("tries", format!("at most {ENTRIES_MAX} cases")));
            }
            _ => {}
        }
        if self.lines.values().filter(|line| line.awaited || line.stands != LineStatus::Off).count()
            >= LINES_MAX
        {
            return Err(refuse(TRANSFER_LIMIT).with("cases", format!("at most {LINES_MAX}")));
        }
        let reason = reason.trim().to_owned();
        let line = Line {
            case: case.to_owned(),
            place: self.root.places_last.saturating_add(1),
            stands: LineStatus::Off,
            awaited: true,
            reason: reason.clone(),
            declined: None,
            since_ms: context.now_ms,
        };
        let (number, authority) = (self.root.number.clone(), self.root.authority.clone());
        send_order(line, OrderKind::List { number, authority, purpose: self.root.purpose, reason }, context)
    }

    fn remove(&self, case: &str, context: &Context<'_>) -> Decided {
        let is_out = self.line(case).is_some_and(|line| line.stands == LineStatus::Out);
        if !(is_out && self.destination().is_some()) {
            self.expect(&[State::Open])?;
        }
        send_order(self.line_at_rest(case)?.clone(), OrderKind::Unlist, context)
    }

    /// Lets the receiving office, if there is one, read a file that the register holds.
    fn share(&self, file: &FileRef) -> Vec<Send> {
        self.destination().into_iter().flat_map(|office| file::shared(file.id, office)).collect()
    }

    fn holds(&self, file: &FileRef) -> bool {
        let print = self.root.print.iter().map(|print| &print.file);
        print.chain(&self.root.scans).any(|own| own.id == file.id)
    }

    fn store_print(&self, new: Print, context: &Context<'_>) -> Decided {
        let Print { revision, ref file, rows } = new;
        // Never replace the printed sheet after the handover, because it is signed. Until then a new print
        // replaces it, since a document may have arrived or a name been corrected.
        if self
            .print()
            .is_some_and(|print| self.root.handed.is_some() || (print.file.id, print.rows) == (file.id, rows))
        {
            return Ok((Vec::new(), Vec::new()));
        }
        self.expect_complete()?;
        if revision != self.root.revision {
            return Err(refuse(TRANSFER_BUSY));
        }
        let mut sends = Vec::new();
        if !self.holds(file) {
            sends.push(file::held(file.id, self.office()));
            // The outdated sheet was never signed. It goes at once, because no later erasure could find it.
            if level::allows(context.level, level::LIFE_CYCLE) {
                sends.extend(self.sheet_erasures());
            } else {
                sends.extend(self.root.print.iter().map(|old| file::released(old.file.id)));
            }
        }
        Ok((vec![Event::Printed(new)], sends))
    }

    fn hand_over(&self, given_by: &str, taken_by: &str, context: &Context<'_>) -> Decided {
        self.expect_complete()?;
        required("given_by", given_by)?;
        required("taken_by", taken_by)?;
        let print = self.print().ok_or_else(|| refuse(TRANSFER_NOT_PRINTED))?;
        let handed = HandoverRecord {
            given_by: given_by.to_owned(),
            taken_by: taken_by.to_owned(),
            stamp: stamp(self.office(), context),
        };
        let sends = self.lines().into_iter().map(|line| order(&line.case, OrderKind::HandOver, context));
        Ok((vec![Event::HandedOver(handed)], sends.chain(self.share(&print.file)).collect()))
    }

    fn attach(&self, file: &FileRef) -> Decided {
        self.expect(&[State::HandedOver, State::Closed])?;
        if self.holds(file) {
            return Ok((Vec::new(), Vec::new()));
        }
        if self.root.scans.len() >= SCANS_MAX {
            return Err(refuse(TRANSFER_LIMIT).with("scans", format!("at most {SCANS_MAX}")));
        }
        let sends = [vec![file::held(file.id, self.office())], self.share(file)].concat();
        Ok((vec![Event::ScanAttached(file.clone())], sends))
    }

    fn check_off(&self, case: &str, back: &AuthorityResponse, context: &Context<'_>) -> Decided {
        self.expect(&[State::HandedOver, State::Closed])?;
        expect_line("reference", &back.reference, LINE_MAX)?;
        if let Some(reason) = &back.refusal {
            required("refusal", reason)?;
            if self.destination().is_some() {
                return Err(refuse(FIELD_INVALID).with("outcome", "none on a register between offices"));
            }
        }
        let line = self.line_at_rest(case)?;
        match line.stands {
            LineStatus::Out => send_order(line.clone(), OrderKind::CheckOff(back.clone()), context),
            LineStatus::Listed => Err(refuse(TRANSFER_BUSY)),
            LineStatus::Delivered => Err(refuse(PAPER_RECEIVED)),
            LineStatus::ResultBack | LineStatus::RefusalBack | LineStatus::PapersBack => {
                Err(refuse(CASE_CHECKED_OFF).with("stands", line.stands.name()))
            }
            LineStatus::Off | LineStatus::Returned | LineStatus::Astray => {
                Err(refuse(CASE_NOT_ON_TRANSFER).with("stands", line.stands.name()))
            }
        }
    }

    fn cancel(&self, context: &Context<'_>) -> Decided {
        self.expect(&[State::Open])?;
        let held = self.lines.values().filter(|line| line.awaited || line.stands != LineStatus::Off);
        let sends = held.map(|line| order(&line.case, OrderKind::Unlist, context)).collect();
        Ok((vec![Event::Cancelled(stamp(self.office(), context))], sends))
    }

    pub(super) fn take_message(
        &self,
        source: &EntityRef,
        message: &Message,
        now_ms: i64,
    ) -> Result<Decision<Self>, Refusal> {
        if let Message::Erased(notice) = message {
            return Ok(self.erase_case(notice));
        }
        if let Message::Privacy(PrivacyMessage::Keep(is_kept)) = message {
            let mut keeping = self.root.keeping.clone();
            if *is_kept {
                keeping.cases.insert(source.id.clone());
            } else {
                keeping.cases.remove(&source.id);
            }
            return Ok(self.keep(keeping));
        }
        let line = self.line(&source.id);
        let event = match (source.kind, message, line) {
            (Kind::File, Message::FileNoted | Message::Refused { .. }, _) => None,
            (Kind::Case, Message::TransferReport(report), Some(line)) => {
                Some(self.apply_report(line, report, now_ms))
            }
            // The case does not exist or could not commit its decision, so its status is unchanged.
            (Kind::Case, Message::Refused { reason, .. }, Some(line)) => {
                let known = refusal::all().find(|known| known.code == reason);
                let declined = known.map_or_else(
                    || refuse(MESSAGE_UNEXPECTED).with("reason", reason.clone()),
                    |known| refuse(*known),
                );
                let report = Report { answers: true, stands: line.stands, declined: Some(declined) };
                Some(self.apply_report(line, &report, now_ms))
            }
            _ => {
                return Err(unexpected(source, message));
            }
        };
        let events = event.into_iter().collect();
        Ok(Decision { events, reply: Reply::None, sends: Vec::new(), timers: Vec::new() })
    }

    /// Removes an erased case's line. The sheets name every applicant, so they go too. If only the case's term is
    /// over, signed sheets stay as evidence for the other cases until the last of them is erased.
    fn erase_case(&self, notice: &Notice) -> Decision<Self> {
        let Some(line) = self.line(&notice.case) else { return decision_of(Vec::new(), Reply::None) };
        let others = self.lines().iter().any(|other| other.case != line.case);
        let sheets = match self.root.handed {
            Some(_) => line.stands != LineStatus::Off && (notice.ground == Ground::Request || !others),
            None => line.stands != LineStatus::Off || self.print().is_none(),
        };
        let mut keeping = self.root.keeping.clone();
        keeping.cases.remove(&notice.case);
        let is_kept = self.is_kept(&keeping);
        keeping.is_erasure_due = if sheets { is_kept } else { keeping.is_erasure_due };
        let (mut decision, sheets) = (self.keep(keeping), sheets && !is_kept);
        decision.sends.extend(self.sheet_erasures().filter(|_| sheets));
        decision.events.push(Event::LineErased { case: notice.case.clone(), sheets });
        decision
    }

    fn sheet_erasures(&self) -> impl Iterator<Item = Send> {
        let files = self.root.print.iter().map(|print| &print.file).chain(&self.root.scans);
        files.map(|file| Send { target: file.id.entity(), message: Message::FileErased })
    }

    /// Returns true if the signed sheets are evidence for a case that must not be erased.
    fn is_kept(&self, keeping: &Keeping) -> bool {
        self.root.handed.is_some()
            && self.lines().iter().any(|line| keeping.cases.contains(&line.case))
            && !mutants::is_active(Fault::IgnoreHolds)
    }

    /// Stores what keeps the sheets, and erases them if that is due and nothing keeps them any more.
    fn keep(&self, mut keeping: Keeping) -> Decision<Self> {
        let sheets = keeping.is_erasure_due && !self.is_kept(&keeping);
        keeping.is_erasure_due &= !sheets;
        let event = (keeping != self.root.keeping).then_some(Event::KeepingChanged { keeping, sheets });
        Decision {
            sends: self.sheet_erasures().filter(|_| sheets).collect(),
            ..decision_of(Vec::from_iter(event), Reply::None)
        }
    }

    fn apply_report(&self, line: &Line, report: &Report, now_ms: i64) -> Event {
        // After the handover, a case on the signed sheet cannot leave the register. If it reports that it was
        // not handed over, mark it as astray.
        let signed = self.root.handed.is_some() && line.stands != LineStatus::Off;
        let status = match report.stands {
            LineStatus::Off | LineStatus::Listed if signed => LineStatus::Astray,
            status => status,
        };
        Event::LinePut(Arc::new(Line {
            stands: status,
            awaited: line.awaited && !report.answers,
            declined: report.declined.clone(),
            // A case that declined the register does not record it, so its erasure would not reach this text.
            reason: if status == LineStatus::Off && report.answers {
                String::new()
            } else {
                line.reason.clone()
            },
            since_ms: if status == line.stands { line.since_ms } else { now_ms },
            ..line.clone()
        }))
    }
}
