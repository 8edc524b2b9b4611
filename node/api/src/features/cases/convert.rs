//! Converts case commands from protobuf, and cases and their summaries to protobuf.

use super::{fee, people};
use crate::{
    failure::{Failure, Language},
    features::correspondence::convert::addressee_from,
    wire::{
        Converted, WireEnum, actor, date_text, from_wire, required, term_from, ticket, ticket_from,
        timestamp, to_wire, wire_enum,
    },
};
use okno_domain::case::ledger::custody::Holder;
use okno_domain::{
    case::{
        Case, Command, Details, DocumentForm, DocumentHandling, Lifecycle, LinkAnswer, Opening, Outcome,
        Stamp, Step, StepKind, import::Imported, inbox::ReviewResult,
    },
    catalogue::{Dated, Deadline},
    typed,
};
use okno_proto::v1;

wire_enum! { DocumentHandling = v1::DocumentHandling { OriginalAndCopy, Shown }, Unspecified = Taken }

/// Converts everything in the request except its answers, which need the service's form.
pub fn open_from(request: v1::OpenCaseRequest) -> Converted<Opening> {
    required("office", &request.office)?;
    required("service", &request.service)?;
    let applicants = people::applicants_from(request.applicants)?;
    let ticket = request.ticket.map(|ticket| ticket_from("ticket", ticket)).transpose()?;
    let details = Details { note: request.note, ..Details::default() };
    let (office, service) = (typed::code(&request.office), typed::code(&request.service));
    Ok(Opening { applicants, ticket, details, ..Opening::new(&office, &service, []) })
}

pub fn form_from(form: i32, handling: i32) -> Converted<(DocumentForm, DocumentHandling)> {
    let form = DocumentForm::from_number(form).ok_or_else(|| {
        Failure::field(
            "form",
            "ожидается DOCUMENT_FORM_ORIGINAL или DOCUMENT_FORM_COPY",
            "expected DOCUMENT_FORM_ORIGINAL or DOCUMENT_FORM_COPY",
        )
    })?;
    Ok((form, from_wire("handling", handling)?))
}

pub fn add_document_from(request: v1::AddDocumentRequest) -> Converted<Command> {
    let (form, handling) = form_from(request.form, request.handling)?;
    Ok(Command::AddDocument {
        kind: typed::line(&request.kind),
        form,
        sheets: request.sheets,
        reference: request.reference,
        note: request.note,
        handling,
    })
}

pub fn step_from(step: Option<v1::advance_case_request::Step>) -> Converted<Step> {
    use v1::advance_case_request::Step as Wire;
    let step =
        step.ok_or_else(|| Failure::field("step", "ожидается один из шагов", "expected one of the steps"))?;
    Ok(match step {
        Wire::Accept(_) => Step::Accept,
        Wire::RequestInteragency(step) => request_from(step)?,
        Wire::InteragencyAnswered(step) => {
            Step::InteragencyAnswered { request: step.number, answer: step.answer }
        }
        Wire::SendToAuthority(step) => Step::SendToAuthority { register_number: step.register_number },
        Wire::Suspend(step) => Step::Suspend {
            reason: typed::code(&step.reason),
            term: step.term.as_ref().map(|term| term_from("suspend.term", term)).transpose()?,
        },
        Wire::Resume(step) => Step::Resume { note: step.note },
        Wire::ReceiveResult(step) => Step::ReceiveResult { reference: step.reference, note: step.note },
        Wire::ReceiveRefusal(v1::ReceiveRefusalStep { reason, reference, grounds }) => {
            match codes_from(&grounds) {
                grounds if grounds.is_empty() => Step::ReceiveRefusal { reason, reference },
                grounds => Step::RefuseOnGrounds { grounds, reason, reference },
            }
        }
        Wire::MakeReady(step) => Step::MakeReady { note: step.note },
        Wire::Issue(v1::IssueStep { party_id: party @ 1.., received_by, paper_copy }) => {
            Step::HandOut { party, received_by, paper_copy }
        }
        Wire::Issue(step) => Step::Issue { received_by: step.received_by, paper_copy: step.paper_copy },
        Wire::Withdraw(step) => Step::Withdraw { reason: step.reason },
        Wire::MarkUnclaimed(_) => Step::MarkUnclaimed,
        Wire::Archive(_) => Step::Archive,
        Wire::ReturnForCorrection(step) => {
            Step::ReturnForCorrection { reason: step.reason.trim().to_owned() }
        }
        Wire::CompleteOnTheSpot(step) => Step::CompleteOnTheSpot {
            reference: typed::line(&step.reference),
            received_by: typed::line(&step.received_by),
        },
        Wire::RegisterResult(step) => {
            Step::RegisterResult { reference: typed::line(&step.reference), note: step.note }
        }
        Wire::RefuseAcceptance(step) => {
            Step::RefuseAcceptance { grounds: codes_from(&step.grounds), reason: step.reason }
        }
    })
}

/// Normalizes typed codes, and drops blank ones.
fn codes_from(codes: &[String]) -> Vec<String> {
    codes.iter().map(|code| typed::code(code)).filter(|code| !code.is_empty()).collect()
}

fn request_from(step: v1::RequestInteragencyStep) -> Converted<Step> {
    let v1::RequestInteragencyStep { authority, subject, addressee, term } = step;
    let path = "request_interagency.term";
    match (addressee, term) {
        (None, None) => Ok(Step::RequestInteragency { authority, subject }),
        (Some(addressee), Some(term)) => Ok(Step::RequestInternal {
            addressee: addressee_from("request_interagency.addressee", &addressee)?,
            subject,
            term: term_from(path, &term)?,
        }),
        (Some(_), None) => {
            Err(Failure::field(path, "укажите срок внутреннего запроса", "required for an internal request"))
        }
        (None, Some(_)) => Err(Failure::field(
            path,
            "срок задаётся только внутреннему запросу",
            "expected only with the addressee of an internal request",
        )),
    }
}

pub fn deadline(deadline: &Deadline) -> v1::Deadline {
    v1::Deadline {
        date: deadline.date.to_string(),
        provisional: deadline.provisional.clone().unwrap_or_default(),
        near: false,
        passed: false,
    }
}

pub fn stamp_actor(stamp: &Stamp) -> Option<v1::Actor> {
    actor(&stamp.by, &stamp.workstation, &stamp.window)
}

/// Converts a whole case. The service name, the fee and the grounds are taken from its edition of the service.
pub fn case(case: &Case, catalogue: Dated<'_>, language: Language) -> v1::Case {
    let root = case.head();
    let service = case.service(catalogue);
    let facts = derived(case);
    let (revocable_step, revocable_title, revoke_obstacle) = super::convert::revocable(case, language);
    v1::Case {
        case_id: case.id().to_owned(),
        office: root.office.clone(),
        service: root.service.clone(),
        service_name: service
            .map(|service| service.name.of(language == Language::English).to_owned())
            .unwrap_or_default(),
        catalogue_version: root.due.as_ref().map_or(0, |due| due.catalogue_version),
        state: to_wire(&case.state()),
        applicants: case.applicants().map(people::applicant).collect(),
        location: super::convert::location(case),
        documents: case.documents().map(|one| document(case, one)).collect(),
        interagency_requests: case
            .requests()
            .map(crate::features::correspondence::convert::request)
            .collect(),
        steps: case.steps().map(|step| step_record(case, step)).collect(),
        revoked_steps: case.revoked_steps().map(|step| step_record(case, step)).collect(),
        revocable_step,
        revocable_title,
        revoke_obstacle,
        result_note: facts.result_note,
        deadline: case_deadline(case),
        ticket: root.ticket.as_ref().map(|link| ticket(&link.ticket)),
        ticket_link: match root.ticket.as_ref().map(|link| &link.answer) {
            None => String::new(),
            Some(LinkAnswer::Pending) => "pending".to_owned(),
            Some(LinkAnswer::Linked) => "linked".to_owned(),
            Some(LinkAnswer::Refused(reason)) => reason.clone(),
        },
        opened_at: root.opened.as_ref().and_then(|stamp| timestamp(stamp.at_ms)),
        opened_by: root.opened.as_ref().and_then(stamp_actor),
        changed_at: timestamp(root.changed_ms),
        waiting: case.is_waiting(),
        term_unverified: root.due.as_ref().is_some_and(|due| !due.verified),
        authority_deadline: root.due.as_ref().map(|due| deadline(&due.deadlines.execution)),
        suspension: facts.suspension,
        reason: facts.reason,
        reference: facts.reference,
        outcome: facts.outcome.into(),
        keep_until: facts.keep_until,
        received_by: facts.received_by,
        suspension_over: root.marks.suspension_over_ms.is_some(),
        storage_over: root.marks.storage_over_ms.is_some(),
        note: root.details.note.clone(),
        review: super::convert::review(case),
        warnings: root.warnings.clone(),
        number: number(case),
        receipt_code: case.head().public_number().map(|_| case.receipt_code()).unwrap_or_default(),
        route: case.edition().map_or(0, |_| to_wire(&case.route_ahead(catalogue))),
        edition: case.edition().map_or(0, |edition| edition.number),
        has_answers: case.answers().is_some(),
        fee: case.fee(catalogue).map(|own| fee::fee(own, case.paid_kopecks())),
        obligations: super::obligations::with_papers(case, catalogue),
        ledger: Some(super::obligations::ledger(case, catalogue)),
        key: String::new(),
        set_at_authority: case.set_holder() == Holder::Authority,
        batch: root.details.batch.clone(),
        object: case.object().to_owned(),
        grounds: case
            .grounds(catalogue)
            .into_iter()
            .map(|ground| v1::Ground {
                code: ground.code.clone(),
                name: Some(v1::Text { ru: ground.name.ru.clone(), en: ground.name.en.clone() }),
            })
            .collect(),
        acceptance_refused: case.acceptance_refused(),
        missing_documents: case.missing_documents().to_vec(),
        returned: case
            .returned()
            .map(|(reason, at_ms)| v1::CaseReturn { reason: reason.to_owned(), time: timestamp(at_ms) }),
        transfer_due: date_text(case.transfer_due()),
        officer: case.officer_id().to_owned(),
        blocked: case.restrictions().is_blocked(),
        old_number: case.old_number().to_owned(),
        opened_on: date_text(case.imported().map(|imported| imported.due.accepted_on)),
        documents_unknown: case.imported().is_some(),
        awaits_paper: case.awaits_paper(),
        consent_withdrawn: case.restrictions().last_withdrawal_ms().is_some(),
        annulled: case.is_annulled(),
        parties: Vec::new(),
        next_steps: Vec::from_iter(
            case.steps_on(case.route_ahead(catalogue)).into_iter().map(|step| step.name().to_owned()),
        ),
    }
}

/// Returns the date by which the result is due in the office, with the `near` and `passed` flags that timers
/// have set.
pub fn case_deadline(case: &Case) -> Option<v1::Deadline> {
    let root = case.head();
    let due = root.due.as_ref()?;
    Some(v1::Deadline {
        near: root.marks.deadline_near_ms.is_some(),
        passed: root.marks.deadline_passed_ms.is_some(),
        ..deadline(&due.deadlines.ready)
    })
}

pub fn summary(case: &Case) -> v1::CaseSummary {
    let root = case.head();
    v1::CaseSummary {
        obligations: None,
        returned: case.returned().is_some(),
        refused: case.complex_status() == okno_domain::case::complex::Status::Refused,
        key: String::new(),
        matched_party: String::new(),
        set_at_authority: case.set_holder() == Holder::Authority,
        batch: root.details.batch.clone(),
        object: case.object().to_owned(),
        location: super::convert::location(case),
        annulled: case.is_annulled(),
        case_id: case.id().to_owned(),
        office: root.office.clone(),
        service: root.service.clone(),
        state: to_wire(&case.state()),
        applicant: case.applicants().next().map(|applicant| applicant.display_name()).unwrap_or_default(),
        documents: u32::try_from(case.documents().len()).unwrap_or(u32::MAX),
        old_number: case.old_number().to_owned(),
        opened_on: date_text(case.imported().map(|imported| imported.due.accepted_on)),
        officer: case.officer_id().to_owned(),
        transfer_due: date_text(case.running_transfer_due()),
        deadline: case_deadline(case),
        opened_at: root.opened.as_ref().and_then(|stamp| timestamp(stamp.at_ms)),
        number: number(case),
    }
}

fn step_record(case: &Case, step: &okno_domain::case::StepRecord) -> v1::StepRecord {
    let owner = match step.step {
        Step::HandOut { party, .. } => case.members().into_iter().find(|one| one.id == party),
        _ => None,
    };
    v1::StepRecord {
        number: step.number,
        step: step.step.name().to_owned(),
        from: to_wire(&step.from),
        to: to_wire(&step.to),
        time: timestamp(step.stamp.at_ms),
        actor: stamp_actor(&step.stamp),
        note: owner.map(|one| format!("{}. Получатель: ", one.name())).unwrap_or_default()
            + &step_note(&step.step),
        warnings: step.warnings.clone(),
    }
}

pub fn number(case: &Case) -> String {
    case.head().public_number().map(|number| number.to_string()).unwrap_or_default()
}

wire_enum! { DocumentForm = v1::DocumentForm { Original, Copy } }

fn document(case: &Case, document: &okno_domain::case::Document) -> v1::Document {
    v1::Document {
        number: document.number,
        superseded: case.is_superseded(document),
        unnamed: case.is_unnamed(document),
        kind: document.effective_kind().to_owned(),
        form: to_wire(&document.form),
        sheets: document.sheets,
        reference: document.reference.clone(),
        note: document.note.clone(),
        added_at: timestamp(document.added_ms),
        added_by: actor(&document.added_by, "", ""),
        handling: to_wire(&document.handling),
    }
}

/// The response fields that are derived from a case's step history and its current state.
struct DerivedFields {
    suspension: Option<v1::Suspension>,
    reason: String,
    reference: String,
    outcome: v1::CaseOutcome,
    keep_until: String,
    result_note: String,
    received_by: String,
}

/// Derives the [`DerivedFields`] of a case. Results and reasons are read from the steps that recorded them, so they
/// remain available after the case is issued or archived.
fn derived(case: &Case) -> DerivedFields {
    let mut derived = DerivedFields {
        suspension: None,
        reason: case.imported().map(|imported| imported.refusal_reason().to_owned()).unwrap_or_default(),
        reference: String::new(),
        outcome: super::convert::imported_outcome(case),
        keep_until: String::new(),
        result_note: String::new(),
        received_by: String::new(),
    };
    for record in case.steps() {
        match &record.step {
            Step::ReceiveResult { reference, note } | Step::RegisterResult { reference, note } => {
                derived.result_note.clone_from(note);
                derived.reference.clone_from(reference);
                derived.outcome = v1::CaseOutcome::Result;
            }
            Step::ReceiveRefusal { reason, reference } => {
                derived.reason.clone_from(reason);
                derived.reference.clone_from(reference);
                derived.outcome = v1::CaseOutcome::Refusal;
            }
            Step::Withdraw { reason } | Step::RefuseApplication { reason } => {
                derived.reason.clone_from(reason)
            }
            Step::Annul { reason } => derived.reason.clone_from(reason),
            Step::Issue { received_by, .. } => derived.received_by.clone_from(received_by),
            Step::Accept
            | Step::AcceptFor(_)
            | Step::Recount { .. }
            | Step::Revoke { .. }
            | Step::Extend(_)
            | Step::HandOut { .. }
            | Step::RequestInteragency { .. }
            | Step::InteragencyAnswered { .. }
            | Step::SendToAuthority { .. }
            | Step::Suspend { .. }
            | Step::Resume { .. }
            | Step::MakeReady { .. }
            | Step::MarkUnclaimed
            | Step::ReturnForCorrection { .. }
            | Step::Archive => {}
            // These steps are recorded as others.
            Step::CompleteOnTheSpot { .. }
            | Step::RefuseAcceptance { .. }
            | Step::RefuseOnGrounds { .. }
            | Step::RequestInternal { .. } => {}
        }
    }
    match &case.head().life {
        Lifecycle::Suspended(suspension) => {
            derived.suspension = Some(v1::Suspension {
                from: to_wire(&suspension.from),
                reason: suspension.reason.clone(),
                since: suspension.since.to_string(),
                until: date_text(suspension.until),
            });
        }
        Lifecycle::ReadyForIssue { keep_until, .. } => derived.keep_until = date_text(*keep_until),
        Lifecycle::Unopened
        | Lifecycle::Draft
        | Lifecycle::Accepted
        | Lifecycle::Interagency
        | Lifecycle::AtAuthority { .. }
        | Lifecycle::ResultReceived { .. }
        | Lifecycle::Refused { .. }
        | Lifecycle::Issued { .. }
        | Lifecycle::Withdrawn { .. }
        | Lifecycle::Unclaimed { .. }
        | Lifecycle::Archived { .. } => {}
    }
    derived
}

/// Returns the text that was recorded with a step, as one line.
pub fn step_note(step: &Step) -> String {
    let join = |one: &str, other: &str| match (one.is_empty(), other.is_empty()) {
        (_, true) => one.to_owned(),
        (true, false) => other.to_owned(),
        (false, false) => format!("{one}; {other}"),
    };
    match step {
        Step::Accept | Step::AcceptFor(_) | Step::MarkUnclaimed | Step::Archive => String::new(),
        Step::Recount { before, after, .. } if before == after => String::new(),
        Step::Recount { before, after, .. } => format!("{} → {}", date_text(*before), date_text(*after)),
        Step::RequestInteragency { authority, subject } => join(authority, subject),
        Step::InteragencyAnswered { request, answer } => join(&format!("№ {request}"), answer),
        Step::SendToAuthority { register_number } => register_number.clone(),
        Step::Suspend { reason, .. }
        | Step::Revoke { reason, .. }
        | Step::Withdraw { reason }
        | Step::RefuseApplication { reason }
        | Step::ReturnForCorrection { reason }
        | Step::RefuseAcceptance { reason, .. } => reason.clone(),
        Step::Resume { note } | Step::MakeReady { note } => note.clone(),
        Step::ReceiveResult { reference, note } | Step::RegisterResult { reference, note } => {
            join(reference, note)
        }
        Step::ReceiveRefusal { reason, reference } | Step::RefuseOnGrounds { reason, reference, .. } => {
            join(reason, reference)
        }
        Step::CompleteOnTheSpot { reference, received_by } => join(reference, received_by),
        Step::RequestInternal { subject, .. } => subject.clone(),
        Step::Extend(extension) => extension.ground.clone(),
        Step::HandOut { received_by, .. } | Step::Issue { received_by, .. } => received_by.clone(),
        Step::Annul { reason } => reason.clone(),
    }
}

/// Returns the number and the title of the step that can be revoked, and otherwise the obstacle.
pub(crate) fn revocable(case: &Case, language: Language) -> (u32, String, String) {
    match case.revocable() {
        Ok(record) => (record.number, title(record.step.kind(), language).to_owned(), String::new()),
        Err(refusal) => (0, String::new(), pick(language, refusal.text_ru, refusal.text_en)),
    }
}

pub(crate) fn pick<T>(language: Language, russian: T, english: T) -> T {
    if language == Language::English { english } else { russian }
}

pub(crate) fn title(kind: StepKind, language: Language) -> &'static str {
    let (russian, english) = match kind {
        StepKind::RequestInteragency => ("Направлен запрос", "Request sent"),
        StepKind::InteragencyAnswered => ("Получен ответ на запрос", "Request answered"),
        StepKind::SendToAuthority => ("Передано в ведомство", "Sent to the authority"),
        StepKind::Suspend => ("Приостановлено", "Suspended"),
        StepKind::Resume => ("Возобновлено", "Resumed"),
        StepKind::ReceiveResult => ("Получен результат", "Result received"),
        StepKind::ReceiveRefusal => ("Отказано в услуге", "Service refused"),
        StepKind::MakeReady => ("Готово к выдаче", "Ready to hand out"),
        StepKind::Issue => ("Выдано", "Handed out"),
        StepKind::Withdraw => ("Дело прекращено", "Case ended"),
        StepKind::MarkUnclaimed => ("Не востребовано", "Unclaimed"),
        StepKind::Archive => ("Сдано в архив", "Archived"),
        StepKind::ReturnForCorrection => ("Возвращено на исправление", "Returned for correction"),
        StepKind::HandOut => ("Выдан экземпляр участника", "A party's copy handed out"),
        StepKind::Annul => ("Аннулировано", "Annulled"),
        StepKind::Extend => ("Срок продлён", "Term extended"),
        // No other step can be revoked.
        other => (other.name(), other.name()),
    };
    pick(language, russian, english)
}

pub fn review(case: &Case) -> Option<v1::ApplicationReview> {
    let review = case.review()?;
    let (refused, text, until) = match &review.verdict {
        ReviewResult::PapersAsked { what, until } => (false, what, until.to_string()),
        ReviewResult::Refused { reason } => (true, reason, String::new()),
    };
    Some(v1::ApplicationReview {
        refused,
        text: text.clone(),
        until,
        papers_came: case.documents_arrived(),
        time: timestamp(review.stamp.at_ms),
        actor: stamp_actor(&review.stamp),
    })
}

/// Returns the document that the authority had sent before the case was imported.
pub(crate) fn imported_outcome(case: &Case) -> v1::CaseOutcome {
    match case.imported().and_then(Imported::outcome) {
        Some(Outcome::Result) => v1::CaseOutcome::Result,
        Some(Outcome::Refusal) => v1::CaseOutcome::Refusal,
        None => v1::CaseOutcome::Unspecified,
    }
}

pub fn location(case: &Case) -> Option<v1::CaseLocation> {
    case.location().map(|location| v1::CaseLocation {
        holding_office: location.holder.clone(),
        issuing_office: location.issuer.clone(),
        in_transit_to: case.in_transit_to().unwrap_or_default().to_owned(),
        transfer_id: case.office_placement().map(|placement| placement.transfer.clone()).unwrap_or_default(),
    })
}

pub(super) fn parties(case: &Case) -> Vec<v1::CaseParty> {
    let party = |one: &okno_domain::privacy::Party| v1::CaseParty {
        party_id: one.id,
        name: one.name(),
        received_by: case.hand_out_to(one.id).map(|record| step_note(&record.step)).unwrap_or_default(),
    };
    case.parties().iter().map(party).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::state_from;
    use okno_domain::case::State;

    #[test]
    fn a_step_without_the_new_fields_stays_a_step_of_the_first_release() {
        use v1::advance_case_request::Step as Wire;
        let refusal = |grounds: &[&str]| {
            let grounds = grounds.iter().map(|code| (*code).to_owned()).collect();
            step_from(Some(Wire::ReceiveRefusal(v1::ReceiveRefusalStep { grounds, ..Default::default() })))
        };
        assert!(matches!(refusal(&[" "]), Ok(Step::ReceiveRefusal { .. })));
        assert!(
            matches!(refusal(&[" no-right "]), Ok(Step::RefuseOnGrounds { grounds, .. }) if grounds == ["no-right"])
        );
        let head = Some(v1::Addressee { kind: v1::AddresseeKind::Head.into(), name: String::new() });
        let term = Some(v1::Term { days: 2, kind: v1::DayKind::Working.into() });
        let request = |addressee, term| {
            request_from(v1::RequestInteragencyStep { addressee, term, ..Default::default() })
        };
        assert!(matches!(request(None, None), Ok(Step::RequestInteragency { .. })));
        assert!(matches!(request(head.clone(), term), Ok(Step::RequestInternal { .. })));
        assert!(request(head, None).is_err() && request(None, term).is_err());
    }

    #[test]
    fn every_state_converts_both_ways() {
        for one in State::ALL {
            assert_eq!(state_from("state", to_wire(&one)), Ok(Some(one)));
        }
        assert_eq!(state_from("state", 0), Ok(None));
        assert!(state_from("state", 99).is_err());
    }
}
