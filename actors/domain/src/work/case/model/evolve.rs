//! Applies events to the state of a case.

use crate::{
    case::ledger::Entry,
    case::{
        Case, Event, ExchangeUpdate, Lifecycle, LinkAnswer, Opened, Opening, Root, Stepped, TicketLink,
        decide, put, roles,
    },
    entity::EventMeta,
};
use std::sync::Arc;

impl Case {
    pub(crate) fn apply_event(&mut self, event: &Event, meta: &EventMeta) {
        match event {
            Event::DocumentAdded(document) => {
                decide::fault_in_evolve(document);
                self.root.documents_last = document.number;
                self.put_document(Arc::clone(document));
            }
            Event::Opened(opened) => self.open(opened, meta),
            Event::DocumentRemoved { number } => self.remove_document(*number),
            Event::Stepped(stepped) => self.step(stepped),
            Event::Marked { mark } => *self.root.marks.get_mut(*mark) = Some(meta.time_ms),
            Event::TicketAnswered { answer } => {
                if let Some(link) = &mut self.root.ticket {
                    link.answer = answer.clone();
                }
            }
            Event::OfficerSet(assignment) => self.officer = Some(Arc::clone(assignment)),
            Event::Asked(update) | Event::Exchanged(update) => self.apply_exchange(update),
            Event::LetterTaken(letter) => self.traffic.get_or_insert_default().put_inbound(letter),
            Event::BodiesForgotten { exchanges, letters: inbound_messages } => {
                let traffic = self.traffic.get_or_insert_default();
                exchanges.iter().for_each(|exchange| traffic.put_exchange(exchange));
                inbound_messages.iter().for_each(|letter| traffic.put_inbound(letter));
            }
            Event::NumberGiven(number) => self.root.number = Some(*number),
            Event::Listed { officer, .. } => {
                self.listed = true;
                self.officer.clone_from(officer);
            }
            Event::ApplicantsCorrected(corrected) => self.apply_correction(corrected),
            Event::Handover(event) => self.apply_handover(event),
            Event::TimersSet => {}
            Event::Ledger(entry) => {
                self.apply_entry(entry);
                if let Entry::Listed(_) | Entry::Indexed { .. } | Entry::Queued(_) = **entry {
                    return;
                }
            }
            Event::Complex(event) => self.links = Some(Arc::clone(&event.links)),
            Event::Amended(amended) => self.apply_amendment(amended),
            Event::Printed(print) => self.put_print(print),
            Event::NoticesChosen(choice) => self.put_choice(choice),
            Event::Noticed(noticed) => noticed.notices.iter().for_each(|notice| self.put_notice(notice)),
            Event::Scanned { scan, .. } => self.put_scan(scan),
            Event::Signed(signed) | Event::SignatureChecked(signed) => self.put_signed(signed),
            Event::ScanRemoved { document } => self.scans.retain(|(own, _)| own != document),
            Event::AnswersPut(stored) => self.apply_answers(stored),
            Event::FeeRecorded(record) => self.root.fee = Some(record.clone()),
            Event::ApplicantsReplaced(replaced) => self.apply_replacement(replaced),
            Event::Restricted(change) => self.apply_restriction(change),
            Event::Imported(imported) => self.apply_import(imported),
            Event::KeysListed(keys) => return self.further_keys.clone_from(keys),
            // These leave the time of the last change, from which a draft's retention term runs.
            Event::Work(event) => return self.work.apply(event, meta.time_ms),
            Event::Identified(parties) => {
                return parties.iter().for_each(|one| put(&mut self.parties, one.id, Arc::clone(one)));
            }
            Event::Copied(recorded) => {
                self.recorded = Some(Arc::clone(recorded));
                return;
            }
            Event::Erased { tombstone, .. } => self.apply_erasure(tombstone),
            Event::Released { parts } => self.apply_release(parts),
        }
        // An action synced from an office has its original, earlier time.
        self.root.changed_ms = self.root.changed_ms.max(meta.time_ms);
    }

    fn open(&mut self, opened: &Opened, meta: &EventMeta) {
        let Opening { office, service, applicants, ticket, details, answers: _ } = opened.opening.as_ref();
        self.applicants.clone_from(applicants);
        *self.root = Root {
            office: office.clone(),
            service: service.clone(),
            life: Lifecycle::Draft,
            opened: Some(opened.stamp.clone()),
            changed_ms: meta.time_ms,
            applicant_keys: roles::root_keys(applicants),
            ticket: ticket.clone().map(|ticket| TicketLink { ticket, answer: LinkAnswer::Pending }),
            details: details.clone(),
            warnings: opened.warnings.clone(),
            edition: opened.edition,
            receipt_code: opened.receipt_code,
            ..Root::default()
        };
    }

    fn step(&mut self, stepped: &Stepped) {
        self.root.steps_last = stepped.record.number;
        self.put_step(Arc::clone(&stepped.record));
        self.root.life = stepped.life.clone();
        self.root.due.clone_from(&stepped.due);
        self.root.edition = stepped.edition.or(self.root.edition);
        if let Some(request) = &stepped.request {
            self.root.requests_last = self.root.requests_last.max(request.number);
            put(&mut self.requests, request.number, Arc::clone(request));
            self.count_open();
        }
        for mark in &stepped.cleared {
            *self.root.marks.get_mut(*mark) = None;
        }
    }

    fn apply_exchange(&mut self, update: &ExchangeUpdate) {
        // An update that only withdraws internal requests leaves the case without traffic.
        update.asking.iter().for_each(|asking| self.traffic.get_or_insert_default().put_group(asking));
        update.exchanges.iter().for_each(|one| self.traffic.get_or_insert_default().put_exchange(one));
        for request in &update.requests {
            self.root.requests_last = self.root.requests_last.max(request.number);
            put(&mut self.requests, request.number, Arc::clone(request));
        }
        for record in &update.records {
            self.root.steps_last = record.number;
            put(&mut self.steps, record.number, Arc::clone(record));
        }
        if let Some(life) = &update.life {
            self.root.life = life.clone();
        }
        self.count_open();
    }

    pub(crate) fn count_open(&mut self) {
        let open = self.requests.iter().filter(|(_, request)| request.answered_ms.is_none()).count();
        self.root.requests_open = u32::try_from(open).unwrap_or(u32::MAX);
    }
}
