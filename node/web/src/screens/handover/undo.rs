//! Takes back the last barcode scan. A confirmation would slow every scan down, so the scan's message has a button
//! that revokes the steps which the scan took.

use super::{ScanOutcome, overview, register};
use crate::{prelude::*, screens::cases};
use okno_client::v1::{CaseState, TransferLineState};
use std::time::Duration;

pub fn routes() -> Pages {
    Pages::new().route("/transfers/undo", CLERKS, post(undo))
}

/// The reason that the case's history gives for the revocation.
const REASON: &str = "Ошибочная отметка при сканировании";

/// How often, and at what interval, the register is read until it has heard of the revocation.
const REOPEN_TRIES: u32 = 20;
const REOPEN_PAUSE: Duration = Duration::from_millis(100);

/// A scan that can be taken back.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Scan {
    request: String,
    case_id: String,
    /// Empty if the case left on no register.
    transfer_id: String,
    /// True if the scan only recorded the paper's arrival. That stands, and only the readiness is revoked.
    arrival: bool,
    /// True if the scan was made on the overview rather than on the register's page.
    overview: bool,
    /// The state of the scanner's checkbox.
    ready: bool,
}

impl Scan {
    /// Describes the scan that resulted in `answer`, if it changed what the applicant sees.
    pub fn of(
        signed: &SignedIn,
        answer: &v1::CheckOffCaseResponse,
        overview: bool,
        ready: bool,
    ) -> Option<Self> {
        let (transfer, line) = answer.transfer.as_ref().zip(answer.line.as_ref())?;
        let case = line.case.as_ref().filter(|_| signed.has_editions())?;
        let arrival = match line.state() {
            TransferLineState::ResultBack | TransferLineState::RefusalBack => false,
            TransferLineState::Delivered if ready && case.state() == CaseState::ReadyForIssue => true,
            _ => return None,
        };
        let (case_id, transfer_id) = (case.case_id.clone(), transfer.transfer_id.clone());
        Some(Self { request: String::new(), case_id, transfer_id, arrival, overview, ready })
    }

    /// Describes the scan of a case that no register has awaited, if it changed what the applicant sees.
    pub fn unlisted(signed: &SignedIn, case: &v1::Case, decided: bool, ready: bool) -> Option<Self> {
        let is_made_ready = ready && case.state() == CaseState::ReadyForIssue;
        let scan = Self {
            case_id: case.case_id.clone(),
            arrival: !decided,
            overview: true,
            ready,
            ..Self::default()
        };
        (signed.has_editions() && (decided || is_made_ready)).then_some(scan)
    }

    pub fn button(&self, l: Language) -> Html {
        let label = match self.arrival {
            true => l.t("Отменить готовность к выдаче", "Undo the readiness"),
            false => l.t("Отменить отметку", "Undo the check-off"),
        };
        let fields = html! {
            input type="hidden" name="case_id" value=(self.case_id);
            input type="hidden" name="transfer_id" value=(self.transfer_id);
            @for (name, value) in [("arrival", self.arrival), ("overview", self.overview), ("ready", self.ready)] {
                input type="hidden" name=(name) value=(value);
            }
        };
        action_form("/transfers/undo", label, "", "small", fields)
    }
}

/// Returns the numbers of the steps that a scan by `person` took and that are still in force, last first. Returns
/// `None` if the case has moved on since. A scan of a `listed` case, which is on a register, takes its steps at once.
fn scanned_steps(case: &v1::Case, person: &str, arrival: bool, listed: bool) -> Option<Vec<u32>> {
    let mut moves = case.steps.iter().rev().filter(|step| step.from != step.to).peekable();
    let mut steps = Vec::from_iter(moves.next_if(|step| step.step == "make-ready"));
    if arrival && steps.is_empty() {
        return matches!(case.state(), CaseState::ResultReceived | CaseState::Refused).then(Vec::new);
    }
    if !arrival {
        if case.state() == CaseState::AtAuthority {
            return Some(Vec::new());
        }
        steps.push(moves.next_if(|step| matches!(step.step.as_str(), "receive-result" | "receive-refusal"))?);
    }
    let is_scanned = |step: &&v1::StepRecord| {
        (!listed || step.time == steps[0].time) && step.actor.as_ref().is_some_and(|actor| actor.id == person)
    };
    steps.iter().all(is_scanned).then(|| steps.iter().map(|step| step.number).collect())
}

/// Returns true if the case is ready, and somebody else, such as the authority's employee, entered its decision.
fn is_ready_on_decision_of_another(case: &v1::Case, person: &str) -> bool {
    let decision =
        case.steps.iter().rfind(|step| matches!(step.step.as_str(), "receive-result" | "receive-refusal"));
    case.state() == CaseState::ReadyForIssue
        && decision.and_then(|step| step.actor.as_ref()).is_some_and(|actor| actor.id != person)
}

/// Waits until the register expects the case again, so that the page shows it and the case can be scanned at once.
async fn await_reopening(signed: &SignedIn, scan: &Scan) -> PageResult<()> {
    let is_back = |line: &v1::TransferLine| {
        matches!(line.state(), TransferLineState::ResultBack | TransferLineState::RefusalBack)
            && line.case.as_ref().is_some_and(|case| case.case_id == scan.case_id)
    };
    for _ in 0..REOPEN_TRIES {
        let request = v1::GetTransferRequest { transfer_id: scan.transfer_id.clone(), read: None };
        if !signed.call(request).await?.transfer.unwrap_or_default().lines.iter().any(is_back) {
            break;
        }
        tokio::time::sleep(REOPEN_PAUSE).await;
    }
    Ok(())
}

async fn revoke(signed: &SignedIn, scan: &Scan, case: &v1::Case) -> PageResult<String> {
    let l = signed.l;
    let (me, listed) = (signed.me.id.as_str(), !scan.transfer_id.is_empty());
    let arrival = scan.arrival || is_ready_on_decision_of_another(case, me);
    let steps = scanned_steps(case, me, arrival, listed).ok_or_else(|| {
        PageError::new(
            l,
            l.t(
                "в деле есть другие шаги. Откройте его и посмотрите историю",
                "the case has other steps: open it and read its history",
            ),
        )
    })?;
    for step_number in steps {
        // A resubmitted form finds fewer steps, so the request id derives from the step.
        let (meta, case_id) = (forms::meta(&scan.request, step_number), scan.case_id.clone());
        signed.call(v1::RevokeStepRequest { meta, case_id, step_number, reason: REASON.to_owned() }).await?;
    }
    let text = if arrival {
        l.t("готовность отменена, документы остаются в офисе", "no longer ready; the papers stay here")
    } else {
        if listed {
            await_reopening(signed, scan).await?;
        }
        l.t("отметка отменена, дело снова у ведомства", "undone; the case is with the authority again")
    };
    Ok(format!("{}: {text}", labels::number(&case.number)))
}

async fn undo(signed: SignedIn, Form(scan): Form<Scan>) -> PageResult<Html> {
    let case = cases::case(&signed, &scan.case_id).await?;
    let done = revoke(&signed, &scan, &case).await;
    let outcome = ScanOutcome { ready: scan.ready, ..ScanOutcome::of(signed.l, &case.number, done)? };
    match scan.overview {
        true => overview::render(&signed, &outcome).await,
        false => register::render(&signed, &scan.transfer_id, &outcome).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use CaseState::{AtAuthority, Issued, ReadyForIssue, ResultReceived};

    /// Builds a case from its steps: the name, the resulting state, the author and the second.
    fn case(taken: &[(&str, CaseState, &str, i64)]) -> v1::Case {
        let mut case = v1::Case::default();
        for (number, (step, to, by, seconds)) in (1..).zip(taken) {
            let from = std::mem::replace(&mut case.state, (*to).into());
            case.steps.push(v1::StepRecord {
                number,
                step: (*step).to_owned(),
                from,
                to: case.state,
                time: Some(prost_types::Timestamp { seconds: *seconds, nanos: 0 }),
                actor: Some(v1::Actor { id: (*by).to_owned(), ..Default::default() }),
                ..Default::default()
            });
        }
        case
    }

    #[test]
    fn only_the_steps_of_the_scan_are_undone() {
        let sent = ("send-to-authority", AtAuthority, "anna", 1);
        let result = ("receive-result", ResultReceived, "anna", 2);
        let ready = ("make-ready", ReadyForIssue, "anna", 2);
        let undone = |taken: &[_], arrival| scanned_steps(&case(taken), "anna", arrival, true);
        assert_eq!(undone(&[sent, result, ready], false), Some(vec![3, 2]));
        assert_eq!(undone(&[sent, result], false), Some(vec![2]));
        assert_eq!(undone(&[sent], false), Some(vec![]), "the form was resubmitted");
        assert_eq!(undone(&[sent, result, ready], true), Some(vec![3]));
        assert_eq!(undone(&[sent, result], true), Some(vec![]), "the form was resubmitted");
        assert_eq!(undone(&[sent, result, ("make-ready", ReadyForIssue, "anna", 3)], false), None);
        assert_eq!(undone(&[sent, ("receive-result", ResultReceived, "vera", 2)], false), None);
        let slower = case(&[result, ("make-ready", ReadyForIssue, "anna", 3)]);
        assert_eq!(scanned_steps(&slower, "anna", false, false), Some(vec![2, 1]));
        assert!(is_ready_on_decision_of_another(&slower, "vera"));
        assert!(!is_ready_on_decision_of_another(&slower, "anna"));
        for arrival in [false, true] {
            assert_eq!(undone(&[sent, result, ready, ("issue", Issued, "anna", 3)], arrival), None);
        }
    }
}
