//! Opens a reception's case, or brings the one that it opened earlier up to date. The case is opened by the
//! final button, or before that if the fee or a request needs it. Its id is then in the draft (`opened`).
//!
//! This takes several cluster calls, any of which may be interrupted, so the draft is sealed (made read-only)
//! first. After that every attempt makes the same calls with the same request ids, so two tabs, a resubmitted
//! form or another node all produce a single case. A colleague who takes over has different ids, and therefore
//! searches for the case that was already opened.

use super::{
    application, documents,
    draft::{Fields, Reception},
    fee, parties, people,
    scans::Scans,
    service, visits,
};
use crate::{
    error::{PageError, PageResult},
    forms,
    ui::Language,
};
use axum::response::Response;
use http::StatusCode;
use okno_application::Answers;
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use serde_json::Value;

/// The numbers from which [`forms::meta`] derives request ids. They are above the number of any call that adds
/// a document.
const APPLICANTS_CALL: u32 = 990;
const ANSWERS_CALL: u32 = 991;
const FEE_CALL: u32 = 992;
const WITHDRAWAL_CALL: u32 = 993;

/// What a draft holds, as the cluster takes it.
pub struct Contents {
    pub service: v1::Service,
    pub applicants: Vec<v1::Applicant>,
    /// The answers, or `None` if the application is not complete. Only an acceptance needs them.
    pub answers: Option<Answers>,
    pub documents: Vec<v1::AddDocumentRequest>,
    /// The field prefixes of the checklist rows that `documents` came from, in the same order.
    pub rows: Vec<String>,
    pub payment: Option<fee::Payment>,
}

impl Contents {
    pub async fn of(reception: &Reception) -> PageResult<Self> {
        let (l, fields) = (reception.l, &reception.fields);
        let (service, form) = service::chosen_with_form(reception).await?;
        let incomplete = || {
            PageError::new(
                l,
                l.t(
                    "Заполнено не всё: вернитесь к заявителю и документам",
                    "Something is missing: go back to the applicant and the documents",
                ),
            )
        };
        let applicants = parties::read(l, &service, fields, reception.today()).map_err(|_| incomplete())?;
        let rows = documents::rows(&service, fields, &Scans::of(reception).await?);
        let documents = documents::taken(l, &rows).map_err(|_| incomplete())?;
        Ok(Self {
            applicants,
            answers: application::valid(fields, &service, &form),
            documents,
            rows: rows.into_iter().filter(|row| row.taken).map(|row| row.field).collect(),
            payment: fee::Payment::of(l, &service, fields),
            service,
        })
    }
}

/// Seals the draft for the given edition of its service. `for_fee` is true if the case will stay a draft.
pub async fn seal(reception: &mut Reception, request: &str, edition: u32, for_fee: bool) -> PageResult<()> {
    let mut marks = Fields::default();
    marks.set("sent_edition", edition.to_string());
    marks.set("sent_for_fee", if for_fee { "1" } else { "" });
    marks.set("documents_before", "");
    if reception.fields.has("opened") {
        // Somebody may have worked on the case's own page since it was opened.
        let case = visits::case(&reception.signed, reception.fields.get("opened")).await?;
        if case.state() == CaseState::Withdrawn {
            marks.set("opened", "");
        } else {
            marks.set("documents_before", case.documents.len().to_string());
        }
    }
    reception.seal(request, marks).await
}

/// Returns the documents that attempts on the sealed draft have added to its case.
pub fn added<'a>(reception: &Reception, case: &'a v1::Case) -> &'a [v1::Document] {
    let before = reception.fields.get("documents_before").parse::<usize>().unwrap_or(0);
    case.documents.get(before..).unwrap_or_default()
}

/// Stores a sealed draft's applicants, answers and fee in its case. The caller passes a refusal to [`refused`].
pub async fn store(reception: &mut Reception, contents: &Contents) -> PageResult<v1::Case> {
    let earlier = reception.fields.has("opened");
    if !earlier {
        let id = open(reception, contents).await?;
        reception.fields.set("opened", id);
    }
    let (signed, sent) = (&reception.signed, reception.fields.get("sent"));
    let case = visits::case(signed, reception.fields.get("opened")).await?;
    if case.state() != CaseState::Draft {
        return Ok(case);
    }
    let case_id = || case.case_id.clone();
    if earlier && !case.applicants.iter().map(people::write).eq(contents.applicants.iter().map(people::write))
    {
        let (meta, applicants) = (forms::meta(sent, APPLICANTS_CALL), contents.applicants.clone());
        signed
            .call(v1::CorrectApplicantsRequest {
                meta,
                case_id: case_id(),
                applicants,
                reason: String::new(),
                complete: true,
                party_ids: Vec::new(),
            })
            .await?;
    }
    if let Some(answers) = contents.answers.as_ref().filter(|_| earlier && contents.service.has_form) {
        let request = v1::PutAnswersRequest {
            meta: forms::meta(sent, ANSWERS_CALL),
            case_id: case_id(),
            answers_json: Value::Object(answers.clone()).to_string(),
            edition: contents.service.edition,
        };
        signed.call(request).await?;
    }
    // An empty record is sent only to undo this reception's own earlier one.
    let wanted = |payment: &&fee::Payment| !payment.is_empty() || reception.fields.has("fee_recorded");
    if let Some(payment) = contents.payment.as_ref().filter(wanted) {
        let request = v1::RecordFeeRequest {
            meta: forms::meta(sent, FEE_CALL),
            case_id: case_id(),
            exemption: payment.exemption.clone(),
            reference: payment.reference.clone(),
            paid_kopecks: payment.paid,
            checked: !payment.reference.is_empty() && !signed.visit.is_offline(),
        };
        signed.call(request).await?;
        reception.fields.set("fee_recorded", "1");
    }
    Ok(case)
}

/// Returns the id of the case, opening it unless an earlier attempt already did.
async fn open(reception: &mut Reception, contents: &Contents) -> PageResult<String> {
    let sent = reception.fields.get("sent").to_owned();
    if reception.fields.get("by") != reception.signed.me.id {
        if let Some(begun) = begun(reception, contents).await? {
            return Ok(begun);
        }
        // The colleague sealed the draft but opened no case, so the caller takes it over.
        reception.seal(&sent, Fields::default()).await?;
    }
    let answers = contents.answers.clone().filter(|_| contents.service.has_form);
    let request = v1::OpenCaseRequest {
        meta: forms::meta(&sent, 0),
        office: reception.office.code.clone(),
        service: contents.service.code.clone(),
        applicants: contents.applicants.clone(),
        ticket: reception.ticket(),
        note: String::new(),
        edition: if answers.is_some() { contents.service.edition } else { 0 },
        answers_json: answers.map(|answers| Value::Object(answers).to_string()).unwrap_or_default(),
    };
    Ok(reception.signed.call(request).await?.case_id)
}

/// Finds the case that a colleague has already opened from this draft.
async fn begun(reception: &Reception, contents: &Contents) -> PageResult<Option<String>> {
    let fields = contents.applicants.first().map(people::write).unwrap_or_default();
    let Some(number) = visits::number(&fields) else { return Ok(None) };
    let cases = visits::cases_of(&reception.signed, number).await?;
    let same = |case: &&v1::CaseSummary| {
        case.service == contents.service.code && case.case_id != reception.fields.get("withdrawn")
    };
    for one in cases.iter().rev().filter(same) {
        let case = visits::case(&reception.signed, &one.case_id).await?;
        let by = case.opened_by.as_ref().map(|actor| actor.id.as_str());
        if case.ticket == reception.ticket() && by == Some(reception.fields.get("by")) {
            return Ok(Some(case.case_id));
        }
    }
    Ok(None)
}

/// Withdraws the case that the reception opened for its fee, if there is one, and forgets it.
pub async fn withdraw(reception: &mut Reception, request: &str) -> PageResult<()> {
    if !reception.fields.has("opened") || reception.is_sealed() {
        return Ok(());
    }
    let case_id = reception.fields.get("opened").to_owned();
    if visits::case(&reception.signed, &case_id).await?.state() == CaseState::Draft {
        let step = Some(Step::Withdraw(v1::WithdrawStep { reason: "Приём прерван".to_owned() }));
        let meta = forms::meta(request, WITHDRAWAL_CALL);
        reception.signed.call(v1::AdvanceCaseRequest { meta, case_id: case_id.clone(), step }).await?;
    }
    let mut changes = Fields::default();
    changes.set("opened", "");
    changes.set("withdrawn", case_id);
    reception.unseal(changes).await
}

/// Handles a failed call for a sealed draft. After a refusal it takes back the added documents, unseals the
/// draft and shows the errors at the fields that caused them.
pub async fn refused(reception: &mut Reception, error: PageError) -> PageResult<Response> {
    if error.status != StatusCode::UNPROCESSABLE_ENTITY {
        return Err(error);
    }
    if reception.fields.has("opened") {
        let case = visits::case(&reception.signed, reception.fields.get("opened")).await?;
        for document in added(reception, &case) {
            let (case_id, document_number) = (case.case_id.clone(), document.number);
            reception.signed.call(v1::RemoveDocumentRequest { meta: None, case_id, document_number }).await?;
        }
    }
    let (mut invalid, party) = applicant_errors(reception.l, &reception.fields, &error);
    let step = match party {
        Some(_) => "applicant",
        None if error.is("EDITION_CHANGED") => "application",
        None => {
            reception.unseal(invalid).await?;
            return Err(error);
        }
    };
    invalid.set("step", step);
    reception.unseal(invalid).await?;
    Ok(party.map_or_else(|| reception.redirect(step), |n| reception.redirect_to_party(n)))
}

/// Converts a refusal's details to errors at the parties' fields, and returns the first party that has one.
fn applicant_errors(l: Language, draft: &Fields, error: &PageError) -> (Fields, Option<usize>) {
    let (mut invalid, mut first) = (Fields::default(), None);
    if !["APPLICANT_INVALID", "FIELD_INVALID", "FIELD_TOO_LONG"].contains(&error.reason.as_str()) {
        return (invalid, first);
    }
    let long = error.is("FIELD_TOO_LONG").then(|| l.t("Слишком длинно", "Too long"));
    for (path, detail) in &error.details {
        let number = path.strip_prefix("applicants[").and_then(|rest| rest.split_once(']'));
        let Some(n) = number.and_then(|(number, _)| number.parse::<usize>().ok()) else { continue };
        let prefix = parties::prefix(n);
        let field = people::field_of(path, people::is_represented(&draft.within(&prefix)));
        invalid.set(
            format!("{prefix}wrong.{field}"),
            long.unwrap_or_else(|| people::refused(l, &field, detail)),
        );
        first = first.or(Some(n));
    }
    (invalid, first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_field_is_marked_at_its_own_party() {
        let l = Language::Russian;
        let mut error = PageError { reason: "APPLICANT_INVALID".to_owned(), ..PageError::new(l, "") };
        error.details.insert("applicants[1].identity.issued_on".to_owned(), String::new());
        let (invalid, party) = applicant_errors(l, &Fields::default(), &error);
        assert_eq!((invalid.has("p1.wrong.issued_on"), party), (true, Some(1)));
    }
}
