//! Takes the barcode scan of a case that comes back from the authority without having left on a register, because it
//! was imported or sent from its own page. The scan takes the same steps as a register would order.

use super::{ReturnForm, ScanOutcome, undo::Scan};
use crate::{
    prelude::*,
    screens::{cases, region},
};
use okno_client::v1::{CaseState, advance_case_request::Step};

/// The numbers from which [`forms::meta`] derives the request ids of the two steps.
const DECISION_CALL: u32 = 1;
const READY_CALL: u32 = 2;
const NAMING_CALL: u32 = 3;

pub async fn check_off(signed: &SignedIn, id: &str, back: &ReturnForm) -> PageResult<ScanOutcome> {
    let (l, ready) = (signed.l, !back.ready.is_empty());
    let before = cases::case(signed, id).await?;
    let after = take_steps(signed, before.clone(), back).await;
    let has_moved = after.as_ref().is_ok_and(|after| after.state != before.state);
    let undo = (has_moved && signed.has_editions())
        .then(|| Scan::unlisted(id, before.state() != CaseState::AtAuthority, ready));
    let done = after.map(|case| {
        format!(
            "{}: {}. {}",
            labels::number(&case.number),
            labels::case(l, case.state()).to_lowercase(),
            l.t("Дело передавалось без реестра", "The case left on no register"),
        )
    });
    Ok(ScanOutcome { ready, undo, ..ScanOutcome::of(l, &back.case, done)? })
}

/// Enters the decision unless the case has it, and makes it ready if the form asks for that. Returns the case afterwards.
async fn take_steps(signed: &SignedIn, mut case: v1::Case, back: &ReturnForm) -> PageResult<v1::Case> {
    let (l, reason, reference) = (signed.l, back.refusal.trim().to_owned(), back.reference.trim().to_owned());
    let papers = case.obligations.iter().flat_map(|owed| &owed.papers);
    let papers = Vec::from_iter(
        papers.filter(|one| one.holder() == v1::PaperHolder::Authority).map(|one| one.document),
    );
    let is_own_step =
        case.steps.last().and_then(|step| step.actor.as_ref()).is_some_and(|by| by.id == signed.me.id);
    match case.state() {
        // The papers of a returned or withdrawn case come back without a decision.
        CaseState::Accepted | CaseState::Withdrawn if !papers.is_empty() => {
            let request = v1::MovePapersRequest {
                meta: forms::meta(&back.request, DECISION_CALL),
                case_id: case.case_id.clone(),
                papers,
                to: v1::PaperHolder::Centre.into(),
                ..Default::default()
            };
            signed.call(request).await?;
        }
        CaseState::AtAuthority => {
            let is_refusal = !reason.is_empty();
            let step = if reason.is_empty() {
                Step::ReceiveResult(v1::ReceiveResultStep { reference, note: String::new() })
            } else {
                Step::ReceiveRefusal(v1::ReceiveRefusalStep { reason, reference, grounds: Vec::new() })
            };
            case = advance(signed, &case.case_id, forms::meta(&back.request, DECISION_CALL), step).await?;
            if is_refusal {
                cases::results::withhold_all(signed, &case, forms::meta(&back.request, NAMING_CALL)).await?;
            }
        }
        CaseState::ResultReceived if reason.is_empty() => {}
        // The clerk repeats a scan that was cut between the refusal and the withholding.
        CaseState::Refused if !reason.is_empty() && is_own_step => {
            cases::results::withhold_all(signed, &case, forms::meta(&back.request, NAMING_CALL)).await?;
        }
        CaseState::Refused => {}
        state => {
            let text = format!(
                "{} «{}». {}",
                l.t("дело сейчас в состоянии", "the case's state is"),
                labels::case(l, state),
                l.t("Откройте его и проверьте", "Open it and check"),
            );
            return Err(PageError::new(l, text));
        }
    }
    let may_be_ready = case.next_steps.iter().any(|step| step == "make-ready")
        && !region::blocks(signed, &case, "make-ready");
    if may_be_ready && !back.ready.is_empty() {
        let step = Step::MakeReady(v1::MakeReadyStep::default());
        case = advance(signed, &case.case_id, forms::meta(&back.request, READY_CALL), step).await?;
    }
    Ok(case)
}

async fn advance(
    signed: &SignedIn,
    id: &str,
    meta: Option<v1::RequestMeta>,
    step: Step,
) -> PageResult<v1::Case> {
    signed.call(v1::AdvanceCaseRequest { meta, case_id: id.to_owned(), step: Some(step) }).await?;
    cases::case(signed, id).await
}
