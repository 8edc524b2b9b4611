//! Validates the events and messages that an office server decided offline. The server is trusted with the
//! history of its own cases, so these checks only enforce the case's invariants and limits, and prevent
//! access to other cases and offices.

use crate::{
    case::{
        APPLICANTS_MAX, Case, DOCUMENTS_MAX, Document, Event, Exchange, ExchangeUpdate, INTERAGENCY_MAX,
        InteragencyRequest, STEPS_MAX, State, StepRecord,
        check::LINE_MAX,
        get,
        handover::HandoverEvent,
        prints::{self, PRINTS_MAX},
        roles::further_keys,
        routes::leads_to,
        scans::{FILES_MAX, PAGES_MAX, SIGNATURES_MAX},
        signatures,
    },
    entity::{Context, Entity, EventMeta, Kind, Refusal, Send},
    entry::entry_id,
    exchange,
    message::Message,
    register::RegisterMessage,
    replay::{expect, is_timestamp, rows_fit},
};

impl Case {
    /// Refuses events that cannot follow from the case's current state. With `forced`, a step need not be
    /// allowed by [`leads_to`].
    pub(crate) fn expect_valid_events(
        &self,
        events: &[Event],
        office: &str,
        forced: bool,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let mut case = self.clone();
        let corrects = events.iter().any(|event| matches!(event, Event::ApplicantsCorrected(_)));
        for event in events {
            let is_fixed =
                !(case.takes_answers() || case.is_correctable() || (corrects && case.answers().is_some()));
            expect(!(is_fixed && matches!(event, Event::AnswersPut(_))), "events")?;
            let opens = matches!(event, Event::Opened(_));
            expect(opens != case.exists() && case.may_follow(event, office, forced, context), "events")?;
            case.evolve(event, &meta);
        }
        expect(rows_fit(&case, events), "applicants")
    }

    fn may_follow(&self, event: &Event, office: &str, forced: bool, context: &Context<'_>) -> bool {
        let root = &self.root;
        let up_to =
            |number: u32, last: usize, max: usize| (1..=max.min(last + 1)).contains(&(number as usize));
        match event {
            Event::Opened(opened) => {
                opened.opening.office == office
                    && opened.opening.answers.is_none()
                    && opened.receipt_code.is_none_or(|code| code < crate::secret::RECEIPT_CODES)
                    && (1..=APPLICANTS_MAX).contains(&opened.opening.applicants.len())
                    && is_timestamp(opened.stamp.at_ms)
            }
            Event::Listed { applicants, .. } => *applicants as usize == self.applicants.len(),
            Event::DocumentAdded(document) => {
                document.number == root.documents_last + 1 && document.number <= DOCUMENTS_MAX
            }
            // The document's scan is removed in the same commit.
            Event::DocumentRemoved { number } => get(&self.documents, *number).is_some(),
            Event::ScanRemoved { document } => get(&self.documents, *document).is_none(),
            Event::Stepped(stepped) => {
                let record = &stepped.record;
                let accepted = root.due.is_some() || !matches!(record.to, State::Withdrawn | State::Archived);
                let route = stepped.edition.map_or(self.route(), |edition| edition.route);
                self.is_next(record, 1)
                    && !matches!(
                        record.step.kind(),
                        crate::case::StepKind::Revoke
                            | crate::case::StepKind::Extend
                            | crate::case::StepKind::Annul
                    )
                    && (stepped.edition.is_none() || root.due.is_none())
                    && (record.from, record.to) == (self.state(), stepped.life.state())
                    && (forced || leads_to(route, record.from, record.step.kind()).contains(&record.to))
                    && stepped.due.is_some() == accepted
                    && stepped.due.as_ref().is_none_or(|due| {
                        is_timestamp(due.accepted_ms) && due.deadlines.ready.date.year() > 0
                    })
                    && stepped.request.as_ref().is_none_or(|request| self.is_request(request, 1))
            }
            Event::Asked(update) | Event::Exchanged(update) => self.may_exchange(update, context),
            Event::ApplicantsCorrected(corrected) => {
                let is_recited = |new: &Document| {
                    let old = get(&self.documents, new.number);
                    new.reference.chars().count() <= LINE_MAX
                        && old.is_some_and(|old| (&old.kind, &old.note) == (&new.kind, &new.note))
                };
                corrected
                    .applicants
                    .iter()
                    .all(|one| (1..=self.applicants.len()).contains(&(one.number as usize)))
                    && corrected.documents.iter().all(|document| is_recited(document))
            }
            Event::Scanned { scan, .. } => {
                get(&self.documents, scan.document).is_some()
                    && scan.revision < u32::MAX / 2
                    && scan.files.len() <= FILES_MAX
                    && scan.pages.len() <= PAGES_MAX
                    && scan.signatures.len() <= SIGNATURES_MAX
            }
            // Only a transfer register's order can put a case on that register.
            Event::Handover(event) => match &**event {
                HandoverEvent::Placed(new) => {
                    self.placement().is_some_and(|own| own.transfer == new.transfer)
                }
                HandoverEvent::SetSent(_) => true,
                HandoverEvent::Located(_) => false,
                HandoverEvent::Received(_) => false,
                HandoverEvent::Reviewed(review) => is_timestamp(review.stamp.at_ms),
            },
            Event::Printed(print) => {
                up_to(print.number, self.prints.len(), PRINTS_MAX) && print.signed.len() <= prints::SIGNED_MAX
            }
            Event::Signed(signed) => up_to(signed.number, self.signed.len(), signatures::SIGNED_MAX),
            Event::OfficerSet(_) => true,
            Event::AnswersPut(stored) => {
                (&stored.body.holder, stored.body.number) == (context.this, self.next_answers())
                    && stored.body.bytes as usize <= exchange::BODY_BYTES_MAX
            }
            Event::FeeRecorded(record) => !record.checked || self.has_checked(record),
            Event::ApplicantsReplaced(replaced) => {
                (self.state() == State::Draft || self.is_correctable())
                    && replaced.before == self.applicants
                    && (1..=APPLICANTS_MAX).contains(&replaced.after.len())
            }
            Event::KeysListed(keys) => *keys == further_keys(&self.applicants),
            // Only the cluster produces these events, or they are replayed by their own rules.
            Event::Marked { .. }
            | Event::TicketAnswered { .. }
            | Event::LetterTaken(_)
            | Event::BodiesForgotten { .. }
            | Event::NumberGiven(_)
            | Event::TimersSet
            | Event::Identified(_)
            | Event::Copied(_)
            | Event::Ledger(_)
            | Event::Amended(_)
            | Event::NoticesChosen(_)
            | Event::Work(_)
            | Event::Noticed(_)
            | Event::Erased { .. }
            | Event::Restricted(_)
            | Event::Complex(_)
            | Event::Imported(_)
            | Event::Released { .. }
            | Event::SignatureChecked(_) => false,
        }
    }

    /// Returns true if `record` is valid as the `nth` step after the case's latest one.
    fn is_next(&self, record: &StepRecord, nth: u32) -> bool {
        record.number == self.root.steps_last + nth
            && record.number <= STEPS_MAX
            && is_timestamp(record.stamp.at_ms)
    }

    /// Returns true if the request is one of the case's existing requests or one of the next `new`.
    fn is_request(&self, request: &InteragencyRequest, new: usize) -> bool {
        let last = (self.root.requests_last as usize + new).min(INTERAGENCY_MAX as usize);
        (1..=last).contains(&(request.number as usize))
    }

    fn may_exchange(&self, update: &ExchangeUpdate, context: &Context<'_>) -> bool {
        // Bodies and files that an exchange refers to can be read through the case, so an office must not add
        // references.
        let own = |exchange: &Exchange| {
            let received = (&exchange.answer, &exchange.others[..], &exchange.files[..]);
            let known = self.exchange_of(exchange.number);
            (1..=INTERAGENCY_MAX).contains(&exchange.number)
                && exchange.id == exchange::child_id(&self.id, exchange.number)
                && (&exchange.body.holder, exchange.body.number) == (context.this, u64::from(exchange.number))
                && match known {
                    Some(known) => received == (&known.answer, &known.others[..], &known.files[..]),
                    None => received.0.is_none() && received.1.is_empty() && received.2.is_empty(),
                }
        };
        (1..).zip(&update.records).all(|(nth, record)| self.is_next(record, nth))
            && update.requests.iter().all(|request| self.is_request(request, update.requests.len()))
            && update.exchanges.iter().all(|exchange| own(exchange))
            && update.asking.as_ref().is_none_or(|asking| (1..=INTERAGENCY_MAX).contains(&asking.number))
            && update.life.as_ref().is_none_or(|life| {
                [self.state(), life.state()]
                    .iter()
                    .all(|state| matches!(state, State::Accepted | State::Interagency))
            })
    }

    /// Refuses a message sent on behalf of another case or office.
    pub(crate) fn expect_own(&self, send: &Send, office: &str, context: &Context<'_>) -> Result<(), Refusal> {
        let target = &send.target;
        let within = |id: &str| id.strip_prefix(&*self.id).is_some_and(|rest| rest.starts_with('.'));
        let own = match (&send.message, target.kind) {
            (Message::FileHeld { office: reader }, Kind::File) => reader == office,
            (Message::FileReleased, Kind::File) => {
                self.scans().flat_map(|scan| scan.referenced()).any(|file| file.id.entity() == *target)
            }
            (Message::ChannelRequest(request), Kind::Channel) => {
                request.case == *self.id && within(&request.id) && request.body.holder == *context.this
            }
            (Message::RequestWithdrawn { id }, Kind::Channel) => within(id),
            (Message::Register(RegisterMessage::Enter(entry)), Kind::Entry) => {
                (entry.office.as_str(), entry.case.as_str()) == (office, &*self.id)
                    && target.id.ends_with(&entry_id("", &self.id))
            }
            (Message::Register(RegisterMessage::Correct(_)), Kind::Entry) => {
                target.id.ends_with(&entry_id("", &self.id))
            }
            (Message::TransferReport(_), Kind::Transfer) => {
                self.placement().is_some_and(|placement| placement.transfer == target.id)
            }
            _ => false,
        };
        expect(own, "sends")
    }
}
