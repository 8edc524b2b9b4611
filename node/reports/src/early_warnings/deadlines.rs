//! Detects deadlines that will be missed at the current pace. It warns if more of an authority's cases are
//! due by some day than can be completed by then, even if the most urgent are completed first.

use super::{CitedCase, EarlyWarning, WarningKind, WarningText, WorkingTime, decimal, statistics};

/// The number of past working days from which the pace is estimated. Results arrive by courier in batches, so
/// one day is not enough.
pub const LOOKBACK: f64 = 3.0;
/// The number of working days to look ahead.
pub const LOOKAHEAD: f64 = 6.0;
/// A warning requires the probability of meeting all deadlines to be below this.
const SIGNIFICANCE: f64 = 0.01;
/// The minimum number of predicted misses for a warning. Fewer are visible in the list of deadlines and do
/// not indicate a problem of pace.
const MISSED_MIN: u64 = 5;
/// The minimum time, in working days, assumed to remain until a deadline, because a day's results often
/// arrive at its end.
const LEFT_MIN: f64 = 1.0;

/// An office's workload for one authority.
#[derive(Debug, Default)]
pub struct Workload {
    /// The number of cases completed in the last [`LOOKBACK`] working days.
    pub done: u64,
    /// The open cases with their deadlines, none of which has passed.
    pub due: Vec<CitedCase>,
}

impl Workload {
    pub fn warning(&self, days: &WorkingTime, code: &str, authority: &WarningText) -> Option<EarlyWarning> {
        let pace = self.done as f64 / LOOKBACK;
        let mut ends: Vec<_> = self.due.iter().map(|case| case.day).collect();
        ends.sort_unstable();
        let short = ends.iter().enumerate().filter(|(index, day)| ends.get(index + 1) != Some(day));
        let short = short.filter_map(|(index, day)| {
            let (due, left) = (index as u64 + 1, (days.end_of(*day) - days.now()).max(LEFT_MIN));
            let missed = due.saturating_sub((pace * left).round() as u64);
            (missed >= MISSED_MIN && statistics::rate_p_value(due, left, self.done, LOOKBACK) < SIGNIFICANCE)
                .then_some((missed, *day, due))
        });
        let (missed, last, due) = short.max()?;
        let (day, done, reached) = (last.strftime("%d.%m"), self.done, due - missed);
        let title = WarningText::new(
            format!(
                "При нынешнем темпе к {day} не успеть {}: {}",
                okno_text::counted(missed, ["дело", "дела", "дел"]),
                authority.ru
            ),
            format!("At the present pace {missed} cases will be late by {day}: {}", authority.en),
        );
        let evidence = WarningText::new(
            format!(
                "Дел со сроком по {day} включительно: {due}. За три последних рабочих дня подготовлено к выдаче {done}, то есть {} в день; \
                 в таком темпе к сроку будет готово {reached}.",
                decimal(pace)
            ),
            format!(
                "{due} cases are due by {day}. In the last three working days {done} were made ready, {pace:.1} a day; at this pace \
                 {reached} will be ready by then."
            ),
        );
        Some(
            EarlyWarning::new(WarningKind::Deadlines, code, title, evidence)
                .citing(self.due.iter().filter(|case| case.day <= last).cloned()),
        )
    }
}
