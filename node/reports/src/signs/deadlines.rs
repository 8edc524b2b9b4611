//! Deadlines that will be missed at the present pace: more of an authority's cases are due by some day than get done until then,
//! even if the most urgent are done first.

use super::{Cited, Days, Kind, Sign, Words, chance, counted, decimal};

/// Working days that tell the pace. Results come by courier, so one day alone says little.
pub const BEHIND: f64 = 3.0;
/// Working days that it looks ahead.
pub const AHEAD: f64 = 6.0;
/// All would be in time with a smaller chance than this.
const CHANCE: f64 = 0.01;
/// Fewer are seen in the list of deadlines, and are no matter of pace.
const MISSED_LEAST: u64 = 5;
/// Working days: what is due today has this long at least, because a day's results often come at its end.
const LEFT_LEAST: f64 = 1.0;

/// An office's cases of one authority.
#[derive(Debug, Default)]
pub struct Work {
    /// In the last [`BEHIND`] working days.
    pub done: u64,
    /// Open, with their deadlines, none of which has passed.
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
            (missed >= MISSED_LEAST && chance::of_pace(due, left, self.done, BEHIND) < CHANCE)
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
