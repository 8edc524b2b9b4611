//! Handles a reception's final button, which stores the case with its documents and takes the first step of
//! its route, or refuses to accept it. `opening` explains why an interrupted attempt can be repeated.

use super::{
    draft::{ISSUING_OFFICE, Reception, StepForm},
    opening::{self, Contents},
    parties,
    scans::{self, Scans},
    visits,
};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::{complex, notices, scans::case},
};
use axum::{
    Form,
    response::{IntoResponse, Redirect, Response},
};
use okno_application::limits::{LINE_MAX, TEXT_MAX};
use okno_client::v1::{
    self, CaseState, Route,
    advance_case_request::Step,
    review_application_request::{Refuse, Verdict},
};

/// The number from which [`forms::meta`] derives the acceptance's request id. It is above the number of any
/// call that adds a document.
const ACCEPTANCE_CALL: u32 = 1_000;

/// Returns the step that the pressed button asks for, with its validated input.
fn step(reception: &Reception, service: &v1::Service, sent: &StepForm) -> PageResult<Step> {
    let l = reception.l;
    let invalid = |field, message| Err(PageError::new(l, "").with_field(field, message));
    let too_long = l.t("Слишком длинно", "Too long");
    if sent.fields.get("verdict") == "refuse" {
        let reason = sent.fields.get("ground").to_owned();
        let codes = service.acceptance_grounds.iter().map(|ground| ground.code.clone());
        let grounds: Vec<String> = codes.filter(|code| sent.fields.has(&format!("ground.{code}"))).collect();
        return if grounds.is_empty() && !service.acceptance_grounds.is_empty() {
            invalid("ground", l.t("Отметьте основание в списке выше", "Tick a ground in the list above"))
        } else if grounds.is_empty() && reason.is_empty() {
            invalid("ground", l.t("Напишите причину", "Say why"))
        } else if reason.chars().count() > TEXT_MAX {
            invalid("ground", too_long)
        } else {
            Ok(Step::RefuseAcceptance(v1::RefuseAcceptanceStep { grounds, reason }))
        };
    }
    let reference = okno_application::typed::normalise(sent.fields.get("reference"));
    match service.route() {
        _ if reference.chars().count() > LINE_MAX => invalid("reference", too_long),
        Route::OnTheSpot => {
            let received_by = parties::present(&reception.fields);
            Ok(Step::CompleteOnTheSpot(v1::CompleteOnTheSpotStep { reference, received_by }))
        }
        Route::ResultOnly if reference.is_empty() => invalid(
            "reference",
            l.t("Впишите номер заявления на портале", "Type the application's number on the portal"),
        ),
        Route::ResultOnly => {
            Ok(Step::RegisterResult(v1::RegisterResultStep { reference, note: String::new() }))
        }
        _ => Ok(Step::Accept(v1::AcceptStep {})),
    }
}

fn receipt(case: &str) -> Response {
    Redirect::to(&format!("/cases/{case}/receipt")).into_response()
}

pub async fn accept(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    if let Some(case) = reception.finished_case(&sent.base) {
        return Ok(receipt(case));
    }
    reception.check_base(&sent.base)?;
    let mut contents = Contents::of(&reception).await?;
    let step = step(&reception, &contents.service, &sent)?;
    if !matches!(step, Step::RefuseAcceptance(_)) {
        let unfinished = match &contents.payment {
            _ if contents.answers.is_none() => Some("application"),
            Some(payment) if !payment.errors.is_empty() => Some("fee"),
            _ => None,
        };
        if let Some(page) = unfinished {
            return Ok(reception.redirect(page));
        }
    }
    if !reception.is_sealed() {
        // Accept only the data that the officer saw on the page.
        if sent.fields.get("revision") != reception.revision() {
            return Err(reception.changed());
        }
        if sent.fields.get("edition").parse::<u32>().is_ok_and(|seen| seen != contents.service.edition) {
            return Err(PageError::new(reception.l, reception.l.t(
                "Вышла новая редакция услуги. Обновите страницу и проверьте всё ещё раз: введённое сохранено.",
                "A new edition of the service came out. Reload the page and check it again: your input is saved.",
            )));
        }
        // The choice may be newer than its autosave, and an interrupted acceptance must show it again.
        if sent.fields.has(ISSUING_OFFICE) {
            reception.fields.set(ISSUING_OFFICE, sent.fields.get(ISSUING_OFFICE));
        }
        opening::seal(&mut reception, &sent.request, contents.service.edition, false).await?;
        // Another attempt may have sealed the draft first.
        contents = Contents::of(&reception).await?;
    }
    let case = match opening::store(&mut reception, &contents).await {
        Ok(case) => case,
        Err(error) => return opening::refused(&mut reception, error).await,
    };
    let scans = Scans::of(&reception).await?;
    let lost = match fill(&reception, &sent, &case, contents, step, &scans).await {
        Err(error) if NEED_CHANGES.contains(&error.reason.as_str()) => {
            return opening::refused(&mut reception, error).await;
        }
        filled => filled?,
    };
    let removal = scans::removal(&reception);
    reception.finish(&case.case_id).await?;
    if scans != Scans::default() {
        // If this fails, the scans draft expires like any other draft.
        let _ = reception.signed.call(removal).await;
    }
    Ok(match lost {
        Some(document) => {
            Redirect::to(&format!("{}?lost=1", case::path(&case.case_id, document))).into_response()
        }
        None => receipt(&case.case_id),
    })
}

/// The refusals of the last step that repeating it cannot overcome, because the draft must change first.
const NEED_CHANGES: [&str; 2] = ["EDITION_CHANGED", "ANSWERS_INVALID"];

/// Adds the documents that the case still lacks and their scans, then takes the step. If a scan is refused, it
/// returns that document's number and does not take the step, because acceptance freezes the case's contents.
async fn fill(
    reception: &Reception,
    sent: &StepForm,
    case: &v1::Case,
    contents: Contents,
    step: Step,
    scans: &Scans,
) -> PageResult<Option<u32>> {
    if case.state() != CaseState::Draft {
        return Ok(None);
    }
    let (signed, case_id) = (&reception.signed, case.case_id.clone());
    let mut numbers: Vec<u32> = opening::added(reception, case).iter().map(|one| one.number).collect();
    for (n, document) in (1..).zip(contents.documents).skip(numbers.len()) {
        let meta = forms::meta(reception.fields.get("sent"), n);
        let request = v1::AddDocumentRequest { meta, case_id: case_id.clone(), ..document };
        numbers.push(signed.call(request).await?.document_number);
    }
    // On refusal the visitor takes the documents home, so no scans are attached.
    if !matches!(step, Step::RefuseAcceptance(_)) {
        if let Some(lost) = scans.attach(reception, &case_id, &numbers, &contents.rows).await? {
            return Ok(Some(lost));
        }
        complex::chosen(signed, &sent.request, &case_id, &sent.fields).await?;
        notices::chosen(signed, &sent.request, &case_id, &sent.fields).await?;
        crate::screens::region::chosen(signed, &sent.request, case, sent.fields.get(ISSUING_OFFICE)).await?;
    }
    // Use this submission's request id rather than the one stored in the draft, so that a retry is decided
    // afresh after a refusal such as a missing calendar.
    let meta = forms::meta(&sent.request, ACCEPTANCE_CALL);
    let taken = match step {
        Step::RefuseAcceptance(refusal) if !reception.has_services_level() => {
            let verdict = Some(Verdict::Refuse(Refuse { reason: refusal.reason }));
            signed.call(v1::ReviewApplicationRequest { meta, case_id, verdict }).await.map(drop)
        }
        step => signed.call(v1::AdvanceCaseRequest { meta, case_id, step: Some(step) }).await.map(drop),
    };
    match taken {
        Err(error) if error.is("CASE_STEP_IMPOSSIBLE") || error.is("APPLICATION_NOT_WAITING") => {
            // A concurrent attempt may have taken the step already.
            let still_draft = visits::case(signed, &case.case_id).await?.state() == CaseState::Draft;
            if still_draft { Err(error) } else { Ok(None) }
        }
        taken => taken.map(|()| None),
    }
}
