//! Detects a rise in a service's refusals, by comparing their share among recent decisions with their share
//! in the preceding weeks.

use super::{Cited, Days, Kind, LATELY, Sign, Words, statistics::Share};
use crate::Fact;

/// The significance level. Hundreds of services are checked all day, so a level of one in a thousand would
/// cause a false warning every week.
const CHANCE: f64 = 1e-5;
const REFUSED_LEAST: u64 = 5;
/// The minimum ratio of the recent share of refusals to the usual share.
const TIMES: f64 = 2.0;

/// The decisions on one service: the time of each in working days, with the case if it was refused.
#[derive(Debug, Default)]
pub struct Decisions(Vec<(f64, Option<Cited>)>);

impl Decisions {
    /// Records a decision. Like a result, a refusal counts when it is ready for issue, so that both have the
    /// same delay.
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
