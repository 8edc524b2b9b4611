//! Detects deadlines that will be missed at the current pace. It warns if more of an authority's cases are
//! due by some day than can be completed by then, even if the most urgent are completed first.

use super::{Cited, Days, Kind, Sign, Words, counted, decimal, statistics};

/// The number of past working days from which the pace is estimated. Results arrive by courier in batches, so
/// one day is not enough.
pub const BEHIND: f64 = 3.0;
/// The number of working days to look ahead.
pub const AHEAD: f64 = 6.0;
/// A warning requires the probability of meeting all deadlines to be below this.
const CHANCE: f64 = 0.01;
/// The minimum number of predicted misses for a warning. Fewer are visible in the list of deadlines and do
/// not indicate a problem of pace.
const MISSED_LEAST: u64 = 5;
/// The minimum time, in working days, assumed to remain until a deadline, because a day's results often
/// arrive at its end.
const LEFT_LEAST: f64 = 1.0;

/// An office's workload for one authority.
#[derive(Debug, Default)]
pub struct Work {
    /// The number of cases completed in the last [`BEHIND`] working days.
    pub done: u64,
    /// The open cases with their deadlines, none of which has passed.
    pub due: Vec<Cited>,
}

impl Work {
    pub fn sign(&self, days: &Days, code: &str, authority: &Words) -> Option<Sign> {
        let pace = self.done as f64 / BEHIND;
        let mut ends: Vec<_> = self.due.iter().map(|case| case.day).collect();
        ends.sort_unstable();
        let short = ends.iter().enumerate().filter(|(place, day)| ends.get(place + 1) != Some(day));
        let short = short.filter_map(|(place, day)| {
            let (due, left) = (place as u64 + 1, (days.end_of(*day) - days.now()).max(LEFT_LEAST));
            let missed = due.saturating_sub((pace * left).round() as u64);
            (missed >= MISSED_LEAST && statistics::of_pace(due, left, self.done, BEHIND) < CHANCE)
                .then_some((missed, *day, due))
        });
        let (missed, last, due) = short.max()?;
        let (day, done, reached) = (last.strftime("%d.%m"), self.done, due - missed);
        let title = Words::new(
            format!(
                "При нынешнем темпе к {day} не успеть {}: {}",
                counted(missed, ["дело", "дела", "дел"]),
                authority.ru
            ),
            format!("At the present pace {missed} cases will be late by {day}: {}", authority.en),
        );
        let grounds = Words::new(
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
            Sign::new(Kind::Deadlines, code, title, grounds)
                .citing(self.due.iter().filter(|case| case.day <= last).cloned()),
        )
    }
}
