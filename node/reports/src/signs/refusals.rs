//! A service whose refusals rise: their share among the latest decisions, against that of the weeks before.

use super::{Cited, Days, Kind, LATELY, Sign, Words, chance::Share};
use crate::Fact;

/// Hundreds of services are looked at all day long: one in a thousand would be a sign every week.
const CHANCE: f64 = 1e-5;
const REFUSED_LEAST: u64 = 5;
/// The share is at least so many times the usual.
const TIMES: f64 = 2.0;

/// Of one service: when, in working days, and the case if it was refused.
#[derive(Debug, Default)]
pub struct Decisions(Vec<(f64, Option<Cited>)>);

impl Decisions {
    /// A refusal counts when its notice is ready, as a result does: so both are late by the same time.
    pub fn add(&mut self, at: f64, done: &Fact) {
        let refused =
            (done.outcome == "refusal").then(|| Cited { day: done.day, case: done.subject.clone() });
        self.0.push((at, refused));
    }

    pub fn sign(&self, days: &Days, code: &str, service: &Words) -> Option<Sign> {
        let now = days.now();
        LATELY.into_iter().find_map(|(span, when_ru, when_en)| {
            let (mut lately, mut before) = (Share::default(), Share::default());
            for (at, refused) in &self.0 {
                if now - at <= span { &mut lately } else { &mut before }.count(refused.is_some());
            }
            let large = lately.some >= REFUSED_LEAST && lately.part() >= TIMES * before.part();
            if !large || lately.chance_after(before) >= CHANCE {
                return None;
            }
            let title = Words::new(format!("Отказов стало больше: {}", service.ru), format!("Refusals rise: {}", service.en));
            let (Share { some, all }, share, then) = (lately, lately.percent(), before.percent());
            let grounds = Words::new(
                format!(
                    "{when_ru} отказом закончились {some} из {all} ({share}\u{a0}%), а в прошлые недели — {} из {} ({then}\u{a0}%). \
                     Случайностью такую разницу не объяснить.",
                    before.some, before.all
                ),
                format!(
                    "{when_en} {some} of {all} ended in a refusal ({share}%); in the weeks before, {} of {} ({then}%). Chance does not \
                     explain that.",
                    before.some, before.all
                ),
            );
            let cases = self.0.iter().filter(|(at, _)| now - at <= span).filter_map(|(_, refused)| refused.clone());
            Some(Sign::new(Kind::Refusals, code, title, grounds).citing(cases))
        })
    }
}
