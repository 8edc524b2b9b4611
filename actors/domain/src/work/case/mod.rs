//! A case (дело): one application for one service, from taking the documents to handing out the result (R-C1,
//! R-C2, R-C3, R-C6, R-C10). Each case is an entity `case/<uuid>`.
//!
//! Each folder is a topic. All of them extend one struct, so they are no layers. Start with `model`.
//! Every decision ends in `effects::gate`.
//!
//! Invariants:
//!
//! - A step is taken only if [`routes::leads_to`] allows it. The exception is an acceptance or hand-out made
//!   offline, because the visitor already holds the receipt.
//! - Every step is recorded with who took it, where and when.
//! - Document, request and step numbers only grow. `requests_open` counts the unanswered requests.
//! - `due` is set from acceptance on. The deadline is indexed only while the term runs.
//! - Index rows by name, telephone and officer belong to parts, and exist from the `Listed` event on.
//! - Adding a document changes no index row, so it writes only the root and the document.

mod documents;
mod effects;
mod intake;
pub mod ledger;
mod model;
mod offline;
mod paper;
mod parties;
mod privacy;
mod progress;
mod requests;
mod staff;
mod term;
pub mod todo;

use self::{
    documents::sharing,
    intake::{check, decide, edition, fee},
    model::{listing, size},
    paper::delivery,
    privacy::erase,
    progress::{grounds, sequences},
    requests::{internal, outbound},
    staff::{callers, officer},
    term::{deadlines, timers},
};
pub use self::{
    documents::{amend, basis, printable, prints, scans, signatures},
    effects::notices,
    intake::{complex, import, inbox, submit},
    model::{life, routes, types},
    paper::{authority, handover, location, release, set},
    privacy::copies,
    progress::automation,
    requests::{charges, correspondence, exchanges, fill, kinds, required},
    staff::work,
    term::{extend, procedures},
};
pub(crate) use self::{parties::roles, privacy::redact};
use crate::{
    catalogue::Deadline,
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Row,
        Serves,
    },
    erasure::{self, Tombstone},
    level,
    message::Message,
    number::CaseNumber,
    people::Applicant,
    privacy::Restrictions,
    replay::{Precondition, Replay, SyncedEntry},
    rows::{self, ApplicantKey},
};
#[cfg(feature = "test-faults")]
pub use decide::faults;
use std::sync::Arc;

pub use callers::Reach;
pub use edition::{AnswerNotes, Edition, FormAnswers, Refilled, StoredAnswers};
pub use exchanges::{
    CaseInbound, Exchange, ExchangeState, ExchangeUpdate, GroupState, INBOUND_MAX, RequestBody, RequestGroup,
};
pub use fee::{CaseFee, FeeRecord, FeeStatus};
pub use grounds::Grounds;
pub use internal::{Addressee, InternalRequest};
pub use life::{Lifecycle, Outcome, State, Step, StepKind, Suspension};
pub use officer::is_done;
pub use size::{OUTSIDE_BYTES_MAX, STAFF_BYTES_MAX};
pub use types::{
    APPLICANT_KEYS_MAX, APPLICANTS_MAX, Advanced, Assignment, Command, Corrected, Correction, DOCUMENTS_MAX,
    Details, Document, DocumentForm, DocumentHandling, DueDates, Event, INTERAGENCY_MAX, InteragencyRequest,
    LinkAnswer, Marker, Markers, Opened, Opening, Part, Replaced, Reply, Root, STEPS_MAX, Stamp, StepRecord,
    Stepped, TicketLink,
};

/// Parts sorted by number. They are few and almost consecutively numbered from 1, so a vector is smaller than
/// a map.
type Numbered<T> = Vec<(u32, Arc<T>)>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Case {
    id: Box<str>,
    root: Box<Root>,
    applicants: Vec<Arc<Applicant>>,
    documents: Numbered<Document>,
    document_bytes: size::DocumentBytes,
    requests: Numbered<InteragencyRequest>,
    /// The steps in force.
    steps: Numbered<StepRecord>,
    revoked: Numbered<StepRecord>,
    officer: Option<Arc<Assignment>>,
    /// The inbox review and handover state, if there is any yet.
    handover: Option<Arc<handover::Handover>>,
    /// True once the case has its name, telephone and officer index rows; see `listing`.
    listed: bool,
    /// The request groups, exchanges and inbound messages, if there are any yet.
    traffic: Option<Box<exchanges::Traffic>>,
    prints: Numbered<prints::Print>,
    /// The notice state. `None` until the applicant has chosen where to be notified.
    told: Option<Box<notices::NoticeState>>,
    scans: Numbered<scans::Scan>,
    signed: Numbered<signatures::Signed>,
    /// The applicant index keys that do not fit into the root.
    further_keys: Vec<ApplicantKey>,
    work: work::Work,
    links: Option<Arc<complex::Links>>,
    restrictions: Option<Arc<Restrictions>>,
    erased: Option<Arc<Tombstone>>,
    imported: Option<Arc<import::Imported>>,
    /// The steps from before the import, which are derived from `imported`.
    prior: Box<[StepRecord]>,
    parties: Numbered<crate::privacy::Party>,
    recorded: Option<Arc<copies::Recorded>>,
    ledger: Option<Arc<ledger::Ledger>>,
}

impl Case {
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the six-digit code printed on the receipt next to the case number. The applicant's page accepts
    /// it as proof of holding the receipt.
    pub fn receipt_code(&self) -> String {
        let unkeyed = || crate::ids::unkeyed_receipt_code(&self.id);
        self.root.receipt_code.map_or_else(unkeyed, |code| format!("{code:06}"))
    }

    /// Returns the root: the case's state without its parts.
    pub fn head(&self) -> &Root {
        &self.root
    }

    pub fn state(&self) -> State {
        self.root.life.state()
    }

    pub fn applicants(&self) -> impl ExactSizeIterator<Item = &Applicant> {
        self.applicants.iter().map(Arc::as_ref)
    }

    /// Returns the documents, ordered by number.
    pub fn documents(&self) -> impl ExactSizeIterator<Item = &Document> {
        self.documents.iter().map(|(_, document)| document.as_ref())
    }

    /// Returns the interagency requests, ordered by number.
    pub fn requests(&self) -> impl ExactSizeIterator<Item = &InteragencyRequest> {
        self.requests.iter().map(|(_, request)| request.as_ref())
    }

    /// Returns the request groups sent to channels, ordered by number.
    pub fn request_groups(&self) -> impl Iterator<Item = &RequestGroup> {
        self.traffic.iter().flat_map(|traffic| &traffic.groups).map(|(_, asking)| asking.as_ref())
    }

    /// Returns the exchanges of the interagency requests that channels answer, ordered by request number.
    pub fn exchanges(&self) -> impl Iterator<Item = &Exchange> {
        self.traffic.iter().flat_map(|traffic| &traffic.exchanges).map(|(_, exchange)| exchange.as_ref())
    }

    /// Returns the inbound messages, ordered by number.
    pub fn inbound_messages(&self) -> impl Iterator<Item = &CaseInbound> {
        self.traffic.iter().flat_map(|traffic| &traffic.inbound).map(|(_, letter)| letter.as_ref())
    }

    /// Returns the steps in force, in the order in which they were taken.
    pub fn steps(&self) -> impl ExactSizeIterator<Item = &StepRecord> {
        self.steps.iter().map(|(_, step)| step.as_ref())
    }

    /// Returns the assigned officer, if known.
    pub fn officer(&self) -> Option<&Assignment> {
        self.officer.as_deref()
    }

    /// Decides a command regardless of the size limit.
    fn decide_command(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Erase(order) => self.erase(order, context),
            _ if self.erased.is_some() => Err(erasure::erased()),
            Command::Hold(change) => self.change_hold(change, context),
            Command::Import(old) => self.import(old, context),
            Command::ChooseNotices(to) => self.choose(to, context),
            Command::Open(opening) => self.decide_open(opening, context),
            Command::Submit(submission) => self.submit(submission, true, context),
            Command::AddDocument { kind, form, sheets, reference, note, handling } => {
                self.decide_add_document(kind, (*form, *handling), *sheets, reference, note, context)
            }
            Command::RemoveDocument { document } => self.decide_remove_document(*document),
            Command::Advance { step } => Ok(self.with_upgrade(self.decide_step(step, context)?, context)),
            Command::Ledger(command) => self.decide_ledger(command, context),
            Command::TakeOver => self.take_over(context),
            Command::Collect { phone, files } => self.collect(phone, files, context),
            Command::Automate(command) => self.automate(command, context),
            Command::Complex(command) => self.decide_complex(command, context),
            Command::Work(command) => self.decide_work(command, context),
            Command::ChooseIssuer { office } => self.choose_issuer(office, context),
            Command::Correspond { step, way } => self.correspond(step, way, context),
            Command::Ask { code, bodies } => self.plain_request(code, bodies, context),
            Command::AskKinds(asked) => self.request_kinds(asked, context),
            Command::SendSet(dispatch) => self.send_set(dispatch, context),
            Command::Authority(action) => self.decide_for_authority(action, context),
            Command::Review(verdict) => self.decide_review(verdict, context),
            Command::GiveUpAsk { asking } => self.decide_give_up(*asking, context),
            Command::BringUpToDate => {
                let events = self
                    .missing_work_rows(context.level)
                    .into_iter()
                    .chain(self.missing_search_rows(context.level))
                    .chain(self.relist(context).filter(|_| self.lacks_list(context.dated(), context.level)))
                    .chain(self.requeue(context.level))
                    .collect();
                Ok(self.with_upgrade(decide::done(events, Reply::None), context))
            }
            Command::CorrectApplicants { applicants, reason, refilled, ids, .. } => self
                .correct(applicants, ids, reason, context)
                .and_then(|decision| self.with_refilled(decision, refilled.as_deref(), context)),
            Command::Recount => self.recount(context),
            Command::Amend(request) => self.amend(request, context),
            Command::RecordPrint { sheet, once } => self.record_print(sheet, *once, context),
            Command::AttachSigned { print, scan } => self.attach_signed(*print, scan),
            Command::Scan(change) => self.change_scan(change, context),
            Command::SignStatement(signing) => self.sign_statement(signing, context),
            Command::AskSigned(asked) => self.request_signed(asked, context),
            Command::NoteCheck(found) => self.record_check(found),
            Command::PutAnswers(answers) => self.put_answers(answers, self.service(context.dated()), context),
            Command::RecordFee(record) => self.record_fee(record, context),
            Command::Backfill(found) => self.backfill(found, context),
        }
    }
}

impl Root {
    /// Returns the case number once the case is accepted. Before that, no receipt shows it.
    pub fn public_number(&self) -> Option<CaseNumber> {
        self.number.filter(|_| self.due.is_some())
    }

    /// Returns the last day of the term, flagged if the calendar is provisional. Returns `None` before
    /// acceptance and during a suspension.
    pub fn deadline(&self) -> Option<&Deadline> {
        let suspended = matches!(self.life, Lifecycle::Suspended(_));
        self.due.as_ref().filter(|_| !suspended).map(|due| &due.deadlines.ready)
    }
}

fn put<T>(numbered: &mut Numbered<T>, number: u32, value: Arc<T>) {
    match numbered.binary_search_by_key(&number, |(number, _)| *number) {
        Ok(at) => numbered[at].1 = value,
        Err(at) => {
            // Grow by one element at a time: most cases stay small, and thousands of them are in memory.
            if numbered.len() == numbered.capacity() && numbered.len() < 8 {
                numbered.reserve_exact(1);
            }
            numbered.insert(at, (number, value));
        }
    }
}

fn get<T>(numbered: &Numbered<T>, number: u32) -> Option<&Arc<T>> {
    numbered.binary_search_by_key(&number, |(number, _)| *number).ok().map(|at| &numbered[at].1)
}

fn part_name(kind: &str, number: u32) -> PartName {
    format!("{kind}:{number:04}")
}

impl Entity for Case {
    const KIND: Kind = Kind::Case;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self {
            id: id.into(),
            root: Box::default(),
            applicants: Vec::new(),
            documents: Vec::new(),
            document_bytes: size::DocumentBytes::default(),
            requests: Vec::new(),
            steps: Vec::new(),
            revoked: Vec::new(),
            officer: None,
            handover: None,
            listed: false,
            traffic: None,
            prints: Vec::new(),
            told: None,
            scans: Vec::new(),
            signed: Vec::new(),
            further_keys: Vec::new(),
            work: work::Work::default(),
            links: None,
            restrictions: None,
            erased: None,
            imported: None,
            prior: Box::default(),
            parties: Vec::new(),
            recorded: None,
            ledger: None,
        }
    }

    fn exists(&self) -> bool {
        self.root.opened.is_some() || self.erased.is_some()
    }

    fn tombstone(&self) -> Option<&Tombstone> {
        self.erased.as_deref()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        // A block does not keep a case's papers, money and notices from following the end of another case.
        if context.origin.principal.kind != "node" || !command.is_follow_up() {
            self.expect_unblocked_for(command)?;
        }
        let decision = self.settle(Some(command), self.decide_command(command, context)?, context)?;
        self.expect_judged(&decision, context)?;
        self.check_size(&decision.events, context)?;
        Ok(decision)
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if let Some(tombstone) = &self.erased {
            return self.receive_erased(tombstone, source, message);
        }
        let decision = match (source.kind, message) {
            // A register entry and a file only acknowledge the case's messages.
            (Kind::Entry | Kind::File, _) => decide::done(Vec::new(), Reply::None),
            (_, Message::Privacy(message)) => self.take_restriction(source, *message, context)?,
            (Kind::Channel, _) => match self.take_notice_message(source, message, context) {
                Some(decision) => decision,
                None => self.take_channel(source, message, context)?,
            },
            (Kind::Transfer, _) => self.take_order(source, message, context)?,
            (Kind::Case, _) => self.take_complex(source, message, context)?,
            _ => self.take_message(source, message, context.now_ms)?,
        };
        self.settle(None, decision, context)
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.erased.is_some() {
            Ok(self.fire_erased(timer, context))
        } else {
            self.settle(None, self.take_timer(timer, context)?, context)
        }
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        self.apply_event(event, meta);
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::DocumentAdded(document) => vec![part_name("document", document.number)],
            Event::Opened(opened) => {
                (1..).zip(&opened.opening.applicants).map(|(n, _)| part_name("applicant", n)).collect()
            }
            Event::DocumentRemoved { number } => vec![part_name("document", *number)],
            Event::Stepped(stepped) => {
                let mut parts = vec![part_name("step", stepped.record.number)];
                parts.extend(stepped.request.as_ref().map(|request| part_name("request", request.number)));
                // The officer part has the index rows that depend on the state and the due dates.
                parts.push(part_name("officer", 1));
                parts
            }
            Event::Printed(print) => vec![part_name("print", print.number)],
            Event::Scanned { scan, .. } => vec![part_name("scan", scan.document)],
            Event::Signed(signed) | Event::SignatureChecked(signed) => {
                vec![part_name("signed", signed.number)]
            }
            Event::ScanRemoved { document } => vec![part_name("scan", *document)],
            Event::Handover(_) if event.located().is_some() => location::touched(),
            Event::Handover(_) => vec![part_name("handover", 1)],
            // Answers give an older draft an edition, and with it the rows of work lists.
            Event::OfficerSet(_) | Event::AnswersPut(_) => vec![part_name("officer", 1)],
            Event::Marked { .. }
            | Event::TicketAnswered { .. }
            | Event::NumberGiven(_)
            | Event::FeeRecorded(_)
            | Event::TimersSet => Vec::new(),
            Event::Restricted(_) => vec![part_name("restrictions", 1)],
            Event::KeysListed(_) => roles::key_parts(),
            Event::Complex(_) => vec![part_name("complex", 1)],
            Event::Imported(imported) => imported.touched(),
            Event::Work(event) => event.touched(),
            Event::Erased { parts, .. } => erase::touched(parts),
            Event::Released { parts } => parts.clone(),
            Event::ApplicantsReplaced(replaced) => {
                let most = replaced.before.len().max(replaced.after.len());
                (1..).take(most).map(|number| part_name("applicant", number)).collect()
            }
            Event::Asked(update) | Event::Exchanged(update) => update.touched(),
            Event::NoticesChosen(choice) => vec![part_name("choice", choice.slot())],
            Event::Identified(parties) => parties.iter().map(|party| part_name("party", party.id)).collect(),
            Event::Copied(_) => vec![part_name("copies", 1)],
            Event::Ledger(entry) if let ledger::Entry::Indexed { applicants } = **entry => {
                [listing::parts(applicants), vec![part_name("ledger", 1)]].concat()
            }
            Event::Ledger(entry) if let ledger::Entry::SignedDiscarded { print, .. } = **entry => {
                vec![part_name("print", print), part_name("ledger", 1)]
            }
            Event::Ledger(_) => vec![part_name("ledger", 1)],
            Event::Noticed(noticed) => noticed.touched(),
            Event::Amended(amended) => amended.touched(),
            Event::LetterTaken(letter) => vec![part_name("letter", letter.number)],
            Event::Listed { applicants, .. } => listing::parts(*applicants),
            Event::ApplicantsCorrected(corrected) => {
                let documents = corrected.documents.iter().map(|one| part_name("document", one.number));
                corrected
                    .applicants
                    .iter()
                    .map(|one| part_name("applicant", one.number))
                    .chain(documents)
                    .collect()
            }
            Event::BodiesForgotten { exchanges, letters: inbound_messages } => {
                let exchanges = exchanges.iter().map(|exchange| part_name("exchange", exchange.number));
                exchanges
                    .chain(inbound_messages.iter().map(|letter| part_name("letter", letter.number)))
                    .collect()
            }
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::NumberGiven(_) | Event::Listed { .. } | Event::ApplicantsCorrected(_) => level::NUMBERS,
            Event::Handover(event) if matches!(**event, handover::HandoverEvent::Received(_)) => {
                level::SERVICES
            }
            Event::Handover(_) if event.located().is_some() => level::SERVICES,
            Event::Handover(_) => level::DOCUMENTS,
            Event::Printed(print) => crate::file_ref::level_of(&print.signed),
            Event::NoticesChosen(_) | Event::Noticed(_) => level::DOCUMENTS,
            Event::TimersSet => level::CALENDARS,
            Event::Ledger(entry)
                if matches!(
                    **entry,
                    ledger::Entry::Claims(_) | ledger::Entry::Judged(_) | ledger::Entry::AnswersOutdated(_)
                ) =>
            {
                level::CLAIMS
            }
            Event::Ledger(entry)
                if matches!(
                    **entry,
                    ledger::Entry::Decided(_)
                        | ledger::Entry::Waived { .. }
                        | ledger::Entry::RequestsOutdated(_)
                ) =>
            {
                level::DELIVERIES
            }
            Event::Ledger(entry)
                if matches!(
                    **entry,
                    ledger::Entry::Outdated(_)
                        | ledger::Entry::TaskClosed { .. }
                        | ledger::Entry::ScanDiscarded { .. }
                        | ledger::Entry::Queued(_)
                        | ledger::Entry::SignedDiscarded { .. }
                        | ledger::Entry::AddressLost(_)
                        | ledger::Entry::ReturnShown(_)
                        | ledger::Entry::ChangedLate(_)
                ) =>
            {
                level::TASKS
            }
            Event::Ledger(_) => level::LEDGERS,
            Event::Work(work::Event::Commented(comment)) if comment.cause.is_some() => level::RULES,
            Event::Identified(_) | Event::Copied(_) => level::PARTIES,
            Event::Signed(_) | Event::SignatureChecked(_) => level::STATE,
            Event::Scanned { scan, .. } if scan.has_checks() => {
                crate::file_ref::level_of(&scan.files).max(level::STATE)
            }
            Event::Scanned { scan, .. } => crate::file_ref::level_of(&scan.files),
            Event::ScanRemoved { .. } => level::DOCUMENTS,
            Event::Stepped(stepped) => stepped.record.step.level(),
            Event::AnswersPut(_)
            | Event::FeeRecorded(_)
            | Event::ApplicantsReplaced(_)
            | Event::Work(_)
            | Event::Imported(_)
            | Event::Amended(_)
            | Event::Complex(_)
            | Event::KeysListed(_) => level::SERVICES,
            Event::Erased { .. } | Event::Released { .. } | Event::Restricted(_) => level::LIFE_CYCLE,
            _ => level::BASE,
        }
    }

    fn root(&self) -> Root {
        (*self.root).clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        let (kind, number) = name.split_once(':')?;
        let number: u32 = number.parse().ok()?;
        match kind {
            "document" => get(&self.documents, number).cloned().map(Part::Document),
            "applicant" => {
                let index = usize::try_from(number.checked_sub(1)?).ok()?;
                self.applicants.get(index).cloned().map(Part::Applicant)
            }
            "handover" if number == 1 => self.handover.clone().map(Part::Handover),
            "restrictions" if number == 1 => self.restrictions.clone().map(Part::Restrictions),
            "ledger" if number == 1 => self.ledger.clone().map(Part::Ledger),
            "keys" => self.key_part(number),
            "party" => get(&self.parties, number).cloned().map(Part::Party),
            "copies" if number == 1 => self.recorded.clone().map(Part::Copies),
            "complex" if number == 1 => self.links.clone().map(Part::Complex),
            "imported" if number == 1 => self.imported.clone().map(Part::Imported),
            "comment" | "indexed" => self.work.part(kind, number).map(Part::Work),
            "erased" if number == 1 => self.erased.clone().map(Part::Erased),
            "choice" | "notice" => self.notice_part(kind, number),
            "request" => get(&self.requests, number).cloned().map(Part::Request),
            "print" => get(&self.prints, number).cloned().map(Part::Print),
            "scan" => get(&self.scans, number).cloned().map(Part::Scan),
            "signed" => get(&self.signed, number).cloned().map(Part::Signed),
            "step" => get(&self.steps, number).or(get(&self.revoked, number)).cloned().map(Part::Step),
            "officer" if number == 1 && self.listed => Some(Part::Listed(self.officer.clone())),
            "officer" if number == 1 => self.officer.clone().map(Part::Officer),
            kind => self.traffic.as_ref().and_then(|traffic| traffic.part(kind, number)),
        }
    }

    fn load(id: &str, root: Root, mut parts: Vec<(PartName, Part)>) -> Self {
        let mut case = Self { root: Box::new(root), ..Self::empty(id) };
        // Part names sort by number, so the result does not depend on the order of the input.
        parts.sort_by(|(one, _), (other, _)| one.cmp(other));
        for (_, part) in parts {
            match part {
                Part::Document(document) => case.put_document(document),
                Part::Applicant(applicant) => case.applicants.push(applicant),
                Part::Restrictions(restrictions) => case.restrictions = Some(restrictions),
                Part::Complex(links) => case.links = Some(links),
                Part::Keys(keys) => case.further_keys.extend(keys),
                Part::Imported(imported) => {
                    (case.prior, case.imported) = (imported.steps().into(), Some(imported))
                }
                Part::Party(party) => put(&mut case.parties, party.id, party),
                Part::Copies(recorded) => case.recorded = Some(recorded),
                Part::Ledger(ledger) => case.ledger = Some(ledger),
                Part::Work(part) => case.work.load(part),
                Part::Erased(tombstone) => case.erased = Some(tombstone),
                Part::Handover(handover) => case.handover = Some(handover),
                Part::Choice(choice) => case.put_choice(&choice),
                Part::Notice(notice) => case.put_notice(&notice),
                Part::Request(request) => put(&mut case.requests, request.number, request),
                Part::Print(print) => case.put_print(&print),
                Part::Scan(scan) => case.put_scan(&scan),
                Part::Signed(signed) => case.put_signed(&signed),
                Part::Step(step) => case.put_step(step),
                Part::Officer(assignment) => case.officer = Some(assignment),
                Part::Listed(officer) => (case.officer, case.listed) = (officer, true),
                Part::Asking(asking) => case.traffic.get_or_insert_default().put_group(&asking),
                Part::Exchange(exchange) => case.traffic.get_or_insert_default().put_exchange(&exchange),
                Part::Letter(letter) => case.traffic.get_or_insert_default().put_inbound(&letter),
            }
        }
        case
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        if let (Some(erasure::PART), Some(tombstone)) = (part, &self.erased) {
            return tombstone.rows(Kind::Case);
        }
        if let Some(part) = part {
            let mut found = self.part_rows(part);
            found.extend(self.work_rows(part));
            if self.listed && part.starts_with("officer:") {
                found.extend(self.location_rows());
            }
            return found;
        }
        let Some(opened) = &self.root.opened else { return Vec::new() };
        let root = &self.root;
        let mut found = Vec::with_capacity(root.applicant_keys.len() + 4);
        found.extend(root.applicant_keys.iter().map(|key| rows::case_by_applicant(key, opened.at_ms)));
        found.push(rows::case_by_office(&root.office, opened.at_ms));
        found.push(rows::case_by_state(self.state(), &root.office, opened.at_ms));
        if let (true, Some(due)) = (self.state().term_runs(), &root.due) {
            found.push(rows::case_by_deadline(due.deadlines.ready.date, &root.office));
        }
        found.extend(root.public_number().map(rows::case_by_number));
        found
    }

    /// The case stores each outbound body under its request's number until the retention period ends (R-I2).
    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        let mut body_writes = Vec::new();
        for event in events {
            match (event, input) {
                (Event::Asked(update), Input::Command(command)) => {
                    let numbers = update.exchanges.iter().map(|exchange| exchange.body.number);
                    let bodies = command.bodies().iter().map(|body| Some(body.body.0.as_slice()));
                    body_writes.extend(numbers.zip(bodies).map(|(number, body)| BodyWrite { number, body }));
                }
                (Event::AnswersPut(stored), Input::Command(command)) => {
                    body_writes.extend(
                        command.answers().into_iter().flat_map(|new| self.answers_writes(stored, new)),
                    );
                }
                (Event::Erased { .. } | Event::Released { .. }, _) => {
                    body_writes.extend(self.erased_bodies(event))
                }
                (Event::Noticed(noticed), _) => body_writes.extend(noticed.body_writes()),
                (Event::BodiesForgotten { exchanges, .. }, _) => {
                    let numbers = exchanges.iter().map(|exchange| exchange.body.number);
                    body_writes.extend(numbers.map(|number| BodyWrite { number, body: None }));
                }
                _ => {}
            }
        }
        body_writes
    }

    fn precondition(&self, command: Option<&Command>) -> Precondition {
        self.precondition_of(command)
    }

    fn replay(&self, told: &SyncedEntry<'_>, context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        match &self.erased {
            Some(tombstone) => self.replay_erased(tombstone, told, context),
            None => self.replay_entry(told, context),
        }
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        self.authorise_command(command, context)
    }

    fn admit(&self, command: &Command, context: &Context<'_>, serves: Serves<'_>) -> Result<(), Refusal> {
        self.admit_command(command, context, serves)
    }
}
