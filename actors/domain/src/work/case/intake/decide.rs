//! Decides the opening of a case, changes to its documents, and messages from its office's queue. Steps are
//! decided in `steps`.

use crate::{
    access::stamp,
    case::{
        Assignment, Case, DOCUMENTS_MAX, Document, DocumentForm, DocumentHandling, Edition, Event,
        LinkAnswer, Opened, Opening, Reply, State, check, get, listing::listed, roles,
    },
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send},
    level, limits,
    message::Message,
    queue::TicketRef,
    refusal::{
        CASE_CLOSED, CASE_EXISTS, CASE_LIMIT, CASE_UNKNOWN, DOCUMENT_TAKEN_IN, DOCUMENT_UNKNOWN,
        FIELD_INVALID, MESSAGE_UNEXPECTED, SERVICE_UNKNOWN, refuse,
    },
    typed::with_known,
    validators::expect_len,
};
use std::sync::Arc;

/// The maximum length of a ticket number, in characters.
const TICKET_NUMBER_MAX: usize = 8;

/// Refuses if the case has not been opened.
pub(crate) fn known(case: &Case) -> Result<(), Refusal> {
    if case.root.opened.is_some() { Ok(()) } else { Err(refuse(CASE_UNKNOWN).with("case", case.id.as_ref())) }
}

pub(crate) fn done(events: Vec<Event>, reply: Reply) -> Decision<Case> {
    Decision { events, reply, sends: Vec::new(), timers: Vec::new() }
}

impl Case {
    pub(crate) fn decide_open(
        &self,
        opening: &Arc<Opening>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let Opening { office, service, applicants, ticket, details, answers } = opening.as_ref();
        if self.root.opened.is_some() {
            return Err(refuse(CASE_EXISTS).with("case", self.id.as_ref()));
        }
        crate::access::known_office(office, context)?;
        context.catalogue.service(service).ok_or_else(|| {
            let services = context.catalogue.services().map(|service| service.code.as_str());
            with_known(refuse(SERVICE_UNKNOWN), "service", service, services)
        })?;
        let today = check::today(office, context);
        let known = context.catalogue.offered(service, (context.directory, office), today)?;
        expect_len("note", &details.note, check::LINE_MAX)?;
        expect_len("batch", &details.batch, limits::CODE_MAX)?;
        if let Some(ticket) = ticket
            && (ticket.number.is_empty() || ticket.number.chars().count() > TICKET_NUMBER_MAX)
        {
            return Err(refuse(FIELD_INVALID).with("ticket.number", "a letter and three digits"));
        }
        if ticket.as_ref().is_some_and(|ticket| ticket.day > today)
            && context.origin.principal.kind == "operator"
        {
            return Err(refuse(FIELD_INVALID).with("ticket.day", "not in the future"));
        }
        let mut warnings = check::applicants(applicants, known, today, context)?;
        warnings.extend(roles::minor_warnings(applicants, today, context));
        let stored =
            answers.as_ref().map(|answers| self.stored_answers(answers, known, context)).transpose()?;
        warnings.extend(self.answers_warning(known).filter(|_| stored.is_none()));
        let opened = Opened {
            opening: match answers {
                None => Arc::clone(opening),
                Some(_) => Arc::new(Opening { answers: None, ..Opening::clone(opening) }),
            },
            edition: Edition::recorded(known, context),
            receipt_code: context.directory.key().map(|key| key.receipt_code(&self.id)),
            stamp: stamp(office, context),
            warnings: warnings.clone(),
        };
        let reply = Reply::Opened { state: State::Draft, warnings };
        let mut decision = done(vec![Event::Opened(Box::new(opened))], reply);
        if let Some(ticket) = ticket {
            decision.sends.push(Send {
                target: EntityRef { kind: Kind::Queue, id: office.clone() },
                message: Message::CaseOpened { ticket: ticket.clone() },
            });
        }
        self.want_officer(office, &mut decision, context);
        if level::allows(context.level, level::NUMBERS) {
            let by = &context.origin.principal;
            let own = (by.kind == "operator").then(|| Arc::new(Assignment::own(&by.id, context.now_ms)));
            decision.events.push(listed(applicants.len(), own));
            let target = EntityRef { kind: Kind::Queue, id: office.clone() };
            decision.sends.push(Send { target, message: Message::NumberWanted });
        }
        decision.events.extend(stored.map(|stored| Event::AnswersPut(Box::new(stored))));
        decision.events.extend(self.list_keys(applicants, context));
        Ok(decision)
    }

    pub(crate) fn decide_add_document(
        &self,
        kind: &str,
        (form, handling): (DocumentForm, DocumentHandling),
        sheets: u32,
        reference: &str,
        note: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let state = self.state();
        if !state.takes_documents() {
            return Err(refuse(CASE_CLOSED).with("state", state.name()));
        }
        expect_document(kind, (form, handling), sheets, reference, note)?;
        let number = self.root.documents_last + 1;
        if number > DOCUMENTS_MAX {
            return Err(refuse(CASE_LIMIT).with("documents", format!("at most {DOCUMENTS_MAX}")));
        }
        let (kind, warnings) = check::document_kind(kind, self.service(context.dated()));
        let document = Document {
            number,
            kind,
            form,
            sheets,
            reference: reference.to_owned(),
            note: note.to_owned(),
            added_ms: context.now_ms,
            added_by: context.origin.principal.clone(),
            handling,
        };
        fault_in_decide(&document);
        let reply = if warnings.is_empty() || !level::allows(context.level, level::CALENDARS) {
            Reply::DocumentAdded { document: number }
        } else {
            Reply::DocumentDoubted { document: number, warnings }
        };
        Ok(done(vec![Event::DocumentAdded(Arc::new(document))], reply))
    }

    pub(crate) fn decide_remove_document(&self, number: u32) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        if get(&self.documents, number).is_none() {
            return Err(refuse(DOCUMENT_UNKNOWN).with("document", number.to_string()));
        }
        if self.state() != State::Draft {
            return Err(refuse(DOCUMENT_TAKEN_IN).with("state", self.state().name()));
        }
        let mut decision = done(vec![Event::DocumentRemoved { number }], Reply::DocumentRemoved);
        decision.events.extend(get(&self.scans, number).map(|_| Event::ScanRemoved { document: number }));
        decision.sends = self.release_scan(number);
        Ok(decision)
    }

    /// Decides a message from the office's queue: the result of linking the ticket, an assigned officer or a
    /// case number.
    pub(crate) fn take_message(
        &self,
        source: &EntityRef,
        message: &Message,
        now_ms: i64,
    ) -> Result<Decision<Self>, Refusal> {
        let unexpected =
            || refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string());
        if source.kind != Kind::Queue || source.id != self.root.office {
            return Err(unexpected());
        }
        let linked = |ticket: &TicketRef, answer: LinkAnswer| match &self.root.ticket {
            Some(link) if link.ticket == *ticket => {
                Ok(done(vec![Event::TicketAnswered { answer }], Reply::None))
            }
            _ => Err(unexpected()),
        };
        match message {
            Message::TicketLinked { ticket } => linked(ticket, LinkAnswer::Linked),
            Message::OfficerGiven { officer } => Ok(self.officer_given(officer, now_ms)),
            Message::OfficerNoted => Ok(done(Vec::new(), Reply::None)),
            // If the case asked for a number twice, it retains the first.
            Message::NumberGiven { number } => {
                let new = self.root.number.is_none().then_some(Event::NumberGiven(*number));
                Ok(done(new.into_iter().collect(), Reply::None))
            }
            Message::Refused { reason, of } => match of.as_ref() {
                Message::CaseOpened { ticket } => linked(ticket, LinkAnswer::Refused(reason.clone())),
                // The queue refused a message about the officer or the case number. Leave the case unchanged:
                // any officer of the office may take it over, and a case without a number asks again on its
                // next step.
                Message::OfficerWanted
                | Message::OfficerTook { .. }
                | Message::CaseDone
                | Message::NumberWanted => Ok(done(Vec::new(), Reply::None)),
                _ => Err(unexpected()),
            },
            _ => Err(unexpected()),
        }
    }
}

/// Validates the fields of a document row.
pub(crate) fn expect_document(
    kind: &str,
    (form, handling): (DocumentForm, DocumentHandling),
    sheets: u32,
    reference: &str,
    note: &str,
) -> Result<(), Refusal> {
    check::required("kind", kind, limits::CODE_MAX)?;
    expect_len("reference", reference, check::LINE_MAX)?;
    expect_len("note", note, check::TEXT_MAX)?;
    if sheets > check::SHEETS_MAX {
        return Err(refuse(FIELD_INVALID).with("sheets", format!("at most {}", check::SHEETS_MAX)));
    }
    if (form, handling) == (DocumentForm::Copy, DocumentHandling::OriginalAndCopy) {
        return Err(refuse(FIELD_INVALID).with("form", "original, if a copy is taken with it"));
    }
    Ok(())
}

/// Document notes that cause a deliberate panic in builds with the feature `test-faults`. Cluster tests use
/// them to verify that a panic is confined to its entity. Other builds ignore them.
#[cfg(feature = "test-faults")]
pub mod faults {
    pub const PANIC_IN_DECIDE: &str = "test-faults: panic in decide";
    pub const PANIC_IN_EVOLVE: &str = "test-faults: panic in evolve";
}

#[cfg(feature = "test-faults")]
fn fault_in_decide(document: &Document) {
    assert!(document.note != faults::PANIC_IN_DECIDE, "asked to panic in decide");
}

#[cfg(feature = "test-faults")]
pub(crate) fn fault_in_evolve(document: &Document) {
    assert!(document.note != faults::PANIC_IN_EVOLVE, "asked to panic in evolve");
}

#[cfg(not(feature = "test-faults"))]
const fn fault_in_decide(_document: &Document) {}

#[cfg(not(feature = "test-faults"))]
pub(crate) const fn fault_in_evolve(_document: &Document) {}
