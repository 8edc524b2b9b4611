//! Handles a reception's final button, which stores the case with its documents and takes the first step of
//! its route, or refuses to accept it. `opening` explains why an interrupted attempt can be repeated.

use super::{
    draft::{ISSUING_OFFICE, Reception, StepForm},
    exchange::{self, Exchange},
    fee::Payment,
    opening::{self, Contents},
    parking, parties,
    scans::Scans,
    visits,
    warnings::Warnings,
};
use crate::{
    prelude::*,
    screens::{complex, notices, scans::case},
};
use okno_application::limits::{LINE_MAX, TEXT_MAX};
use okno_client::v1::{
    CaseState, Route,
    advance_case_request::Step,
    review_application_request::{Refuse, Verdict},
};

/// The number from which [`forms::meta`] derives the request id of the first case's step.
const ACCEPTANCE_CALL: u32 = 1_000;

/// Returns the step that the pressed button asks for, with its validated input.
fn step(
    reception: &Reception,
    service: &v1::Service,
    sent: &StepForm,
    exchange: &Exchange,
) -> PageResult<Step> {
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
            // For several parties, the case names everybody who is present.
            let is_alone = parties::count(&reception.fields) == 1;
            let received_by = if is_alone { parties::present(&reception.fields) } else { String::new() };
            let reference = exchange.reference(l, &sent.fields)?.unwrap_or(reference);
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

fn receipt(case: &str, print: bool) -> Response {
    Redirect::to(&format!("/cases/{case}/receipt{}", if print { "?print=true" } else { "" })).into_response()
}

/// Fails unless the draft and the service are those that the officer saw on the page.
pub fn expect_seen(reception: &Reception, service: &v1::Service, sent: &StepForm) -> PageResult<()> {
    reception.check_base(&sent.base)?;
    if sent.fields.get("revision") != reception.revision() {
        return Err(reception.changed());
    }
    if sent.fields.get("edition").parse::<u32>().is_ok_and(|seen| seen != service.edition) {
        return Err(PageError::new(reception.l, reception.l.t(
"Вышла новая редакция услуги. Обновите страницу и проверьте всё ещё раз: введённое сохранено.",
"A new edition of the service came out. Reload the page and check it again: your input is saved.",
)));
    }
    Ok(())
}

pub async fn accept(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    match reception.finished_case(&sent.base) {
        Some("") => return Ok(parking::done()),
        Some(case) => return Ok(receipt(case, false)),
        None => reception.check_base(&sent.base)?,
    }
    let mut contents = Contents::of(&reception).await?;
    let exchange = Exchange::of(&reception, &contents).await?;
    let step = step(&reception, &contents.chosen.service, &sent, &exchange)?;
    let is_refusal = matches!(step, Step::RefuseAcceptance(_));
    match &contents.payment {
        _ if is_refusal => contents.answers.truncate(1),
        _ if contents.answers.is_empty() => return Ok(reception.redirect("application")),
        Some(payment) if !payment.errors.is_empty() => return Ok(reception.redirect("fee")),
        _ => {}
    }
    expect_seen(&reception, &contents.chosen.service, &sent)?;
    complex::expect_room(&reception.signed, contents.answers.len(), &sent.fields).await?;
    // The choice may be newer than its autosave, and an interrupted acceptance must show it again.
    if sent.fields.has(ISSUING_OFFICE) {
        reception.record([(ISSUING_OFFICE, sent.fields.get(ISSUING_OFFICE).to_owned())]).await?;
    }
    let (scans, print) = (Scans::of(&reception).await?, reception.fields.has("printed"));
    let stored = match opening::store(&mut reception, &contents).await {
        Ok(stored) => stored,
        Err(error) => return opening::refused(&mut reception, error).await,
    };
    let first = stored[0].case_id.clone();
    if !is_refusal && stored[0].state() == CaseState::Draft {
        // The submission may have found that less is paid than the page has shown.
        let unpaid = |payment: Option<&Payment>| payment.map_or(0, Payment::unpaid);
        let counted = Payment::of(reception.paying(), &contents.chosen.service, &reception.fields);
        if unpaid(counted.as_ref()) > unpaid(contents.payment.as_ref()) {
            return Ok(reception.redirect("check"));
        }
        // It may also have found a new warning.
        if !reception.signed.visit.app.settings.accept_unacknowledged
            && !Warnings::of(&reception, &contents).await?.is_acknowledged(&sent.fields)
        {
            return Ok(reception.redirect("check"));
        }
        if let Exchange::Awaited { kind, .. } = &exchange {
            return exchange::send(&mut reception, &contents, kind, &sent.request).await;
        }
    }

    for (n, case) in stored.iter().enumerate().filter(|(_, case)| case.state() == CaseState::Draft) {
        // On refusal the visitor takes the documents home, so no scans are attached. Acceptance freezes the case's contents, so a
        // refused scan stops it.
        if !is_refusal
            && let Some(lost) =
                scans.attach(&reception, &case.case_id, &case.document_numbers, &contents.rows).await?
        {
            // A batch stays open, because its other cases are not accepted yet.
            if stored.len() == 1 {
                reception.finish(&first).await?;
            }
            return Ok(Redirect::to(&format!("{}?lost=1", case::path(&case.case_id, lost))).into_response());
        }
        if !is_refusal && let Err(error) = choose(&reception, &sent, &case.case_id, n).await {
            return opening::refused(&mut reception, error).await;
        }
    }
    let drafts = Vec::from_iter(
        stored.iter().filter(|case| case.state() == CaseState::Draft).map(|case| case.case_id.clone()),
    );
    // Below the level of ledgers, a node may not know how to take the step for a whole batch.
    for (n, together) in drafts.chunks(if reception.has_ledgers() { usize::MAX } else { 1 }).enumerate().rev()
    {
        if let Err(error) = take_step(&reception, &sent, together, n as u32, step.clone()).await {
            return opening::refused(&mut reception, error).await;
        }
    }
    reception.finish(&first).await?;

    Ok(receipt(&first, print))
}

/// Stores the choices of the final form in case `n` of the reception. Only the first case of a batch sends notices.
async fn choose(reception: &Reception, sent: &StepForm, id: &str, n: usize) -> PageResult<()> {
    let (signed, request) = (&reception.signed, if n == 0 { sent.request.clone() } else { forms::new_id() });
    complex::chosen(signed, &request, id, &sent.fields).await?;
    if n == 0 {
        notices::chosen(signed, &request, id, &sent.fields).await?;
    }
    crate::screens::region::chosen(
        signed,
        &request,
        &visits::case(signed, id).await?,
        sent.fields.get(ISSUING_OFFICE),
    )
    .await
}

async fn take_step(
    reception: &Reception,
    sent: &StepForm,
    cases: &[String],
    n: u32,
    step: Step,
) -> PageResult<()> {
    let (signed, id, case_id) = (&reception.signed, &cases[0], cases[0].clone());
    let meta = forms::meta(&sent.request, ACCEPTANCE_CALL + n);
    let taken = match step {
        Step::RefuseAcceptance(refusal) if !reception.has_services_level() => {
            let verdict = Some(Verdict::Refuse(Refuse { reason: refusal.reason }));
            signed.call(v1::ReviewApplicationRequest { meta, case_id, verdict }).await.map(drop)
        }
        step => {
            let advance = Some(v1::AdvanceCaseRequest { meta: None, case_id, step: Some(step) });
            crate::screens::cases::take_step(
                signed,
                v1::TakeStepRequest {
                    meta,
                    advance,
                    with_case_ids: cases[1..].to_vec(),
                    ..Default::default()
                },
            )
            .await
        }
    };
    match taken {
        Err(error) if error.is(reason::CASE_STEP_IMPOSSIBLE) || error.is(reason::APPLICATION_NOT_WAITING) => {
            // A concurrent attempt may have taken the step already.
            let still_draft = visits::case(signed, id).await?.state() == CaseState::Draft;
            if still_draft { Err(error) } else { Ok(()) }
        }
        taken => taken,
    }
}
