//! A case's sums, deadline and holder agree on every page, printout and API view. Facts are found as a reader finds them: by the
//! words before them.

use super::money::disputed;
use crate::{centre::Centre, coverage::Coverage, script, walk::Walk};
use okno_client::v1;
use okno_e2e::{people, receipts};

enum Fact {
    Deadline,
    Unpaid,
    Paid,
    Refundable,
    Holder,
    Issuer,
    Applied,
}

/// The emulator's unpaid charge.
const CHARGE_KOPECKS: u64 = 200_000;

const LABELS: [(&str, Fact); 12] = [
    ("Готово до", Fact::Deadline),
    ("будет готов до", Fact::Deadline),
    ("ожидался до", Fact::Deadline),
    ("Срок", Fact::Deadline),
    ("К оплате", Fact::Unpaid),
    ("осталось заплатить", Fact::Unpaid),
    ("уплачено", Fact::Paid),
    ("о возврате", Fact::Refundable),
    ("Прошу вернуть", Fact::Applied),
    ("Где документы", Fact::Holder),
    ("Офис выдачи", Fact::Issuer),
    ("Где получить результат", Fact::Issuer),
];

/// Returns the first date, sum or office's name that directly follows a label.
pub fn value_after(text: &str, label: &str) -> Option<String> {
    text.split(label).skip(1).find_map(|rest| {
        let rest = rest.trim_start_matches([' ', ':']);
        let office = people::offices().into_iter().find(|office| rest.starts_with(&office.name));
        let number: String = rest
            .chars()
            .take_while(|one| one.is_ascii_digit() || ",. \u{a0}\u{202f}".contains(*one))
            .filter(|one| !one.is_whitespace())
            .collect();
        let end = number
            .find(',')
            .filter(|at| !number[..*at].contains('.'))
            .map_or("dd.mm.yyyy".len(), |at| at + 3);
        office
            .map(|office| office.code)
            .or(number.get(..end).filter(|value| value.contains([',', '.'])).map(str::to_owned))
    })
}

/// With `is_charge`, the text is the payment document for an authority's charge, which is no part of the case's fee.
pub fn disagreeing(coverage: &mut Coverage, text: &str, case: &v1::Case, is_charge: bool) -> Vec<String> {
    let (owed, mut broken) = (case.obligations.clone().unwrap_or_default(), Vec::new());
    let sum = |kopecks: u64| format!("{},{:02}", kopecks / 100, kopecks % 100);
    for (label, fact) in LABELS {
        let compared = coverage.comparisons.entry(label).or_default();
        let Some(shown) = value_after(text, label) else { continue };
        let stored = match fact {
            Fact::Deadline => {
                Vec::from_iter(case.deadline.clone().unwrap_or_default().date.rsplit('-')).join(".")
            }
            Fact::Unpaid if is_charge => sum(CHARGE_KOPECKS),
            // A batch's printouts add up its cases.
            Fact::Unpaid | Fact::Paid if !case.batch.is_empty() => continue,
            Fact::Unpaid => sum(owed.unpaid_kopecks),
            Fact::Paid => sum(case.fee.as_ref().map_or(0, |fee| fee.paid_kopecks) - disputed(case)),
            Fact::Refundable => sum(owed.refundable_kopecks),
            // An application leaves nothing to refund. A later one asks only for what has been paid since.
            Fact::Applied => match &case.ledger {
                Some(ledger) if ledger.refunds.len() > 1 => continue,
                Some(ledger) if ledger.applied_kopecks > 0 => sum(ledger.applied_kopecks),
                _ => sum(owed.refundable_kopecks),
            },
            Fact::Holder => case.location.as_ref().map_or(&case.office, |at| &at.holding_office).clone(),
            Fact::Issuer => case.location.as_ref().map_or(&case.office, |at| &at.issuing_office).clone(),
        };
        *compared += 1;
        if shown != stored {
            broken.push(format!("«{label}» differs from the case"));
        }
    }
    broken
}

pub async fn disagreeing_views(
    centre: &mut Centre,
    case: &v1::Case,
    rows: &[v1::CaseSummary],
) -> Vec<String> {
    let facts = |state: i32, deadline: &Option<v1::Deadline>, owed: &Option<v1::Obligations>| {
        let owed = owed.clone().unwrap_or_default();
        (state, deadline.clone().unwrap_or_default().date, owed.unpaid_kopecks, owed.refundable_kopecks)
    };
    let (own, mut views) = (facts(case.state, &case.deadline, &case.obligations), Vec::new());
    if let Some(row) = rows.iter().find(|row| row.case_id == case.case_id) {
        views.push((
            "ListCases",
            (row.state, &row.deadline, &row.location) == (case.state, &case.deadline, &case.location),
        ));
    }
    if !case.number.is_empty()
        && let Ok(progress) = centre
            .desk("web/pages")
            .call(v1::GetProgressRequest { read: None, receipt: receipts::receipt(case) })
            .await
    {
        let mut shown = facts(progress.state, &progress.deadline, &progress.obligations);
        // A result that has yet to reach the issuing office is not ready for its applicant.
        let is_away = case
            .location
            .as_ref()
            .is_some_and(|at| at.holding_office != at.issuing_office || !at.transfer_id.is_empty());
        if is_away
            && case.state() == v1::CaseState::ReadyForIssue
            && matches!(progress.state(), v1::CaseState::ResultReceived | v1::CaseState::Refused)
        {
            shown.0 = own.0;
        }
        views.push(("GetProgress", shown == own));
    }
    views.iter().for_each(|(view, _)| *centre.coverage.comparisons.entry(view).or_default() += 1);
    views
        .into_iter()
        .filter(|(_, agrees)| !agrees)
        .map(|(view, _)| format!("{view} differs from GetCase"))
        .collect()
}

impl Walk {
    /// Opens the views of the current case that each reader has, so that the checks of pages compare them.
    pub async fn compare_views(&mut self, centre: &mut Centre) -> Option<()> {
        self.focus().filter(|case| !case.number.is_empty())?;
        for mut step in script::journey("views") {
            step.argument = step.argument.replace("#1", &format!("#{}", self.focus + 1));
            Box::pin(self.act(centre, &step)).await;
        }
        self.read_notices(centre).await;
        Some(())
    }
}
