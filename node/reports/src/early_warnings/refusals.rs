//! Detects a rise in a service's refusals, by comparing their share among recent decisions with their share
//! in the preceding weeks.

use super::{
    CitedCase, EarlyWarning, RECENT_WINDOWS, WarningKind, WarningText, WorkingTime, statistics::Share,
};
use crate::Fact;

/// The significance level. Hundreds of services are checked all day, so a level of one in a thousand would
/// cause a false warning every week.
const SIGNIFICANCE: f64 = 1e-5;
const REFUSED_MIN: u64 = 5;
/// The minimum ratio of the recent share of refusals to the usual share.
const RATIO_MIN: f64 = 2.0;

/// The decisions on one service: the time of each in working days, with the case if it was refused.
#[derive(Debug, Default)]
pub struct Decisions(Vec<(f64, Option<CitedCase>)>);

impl Decisions {
    /// Records a decision. Like a result, a refusal counts when it is ready for issue, so that both have the
    /// same delay.
    pub fn add(&mut self, at: f64, done: &Fact) {
        let refused =
            (done.outcome == "refusal").then(|| CitedCase { day: done.day, case: done.subject.clone() });
        self.0.push((at, refused));
    }

    pub fn warning(&self, days: &WorkingTime, code: &str, service: &WarningText) -> Option<EarlyWarning> {
        let now = days.now();
        RECENT_WINDOWS.into_iter().find_map(|(span, when_ru, when_en)| {
            let (mut recent, mut before) = (Share::default(), Share::default());
            for (at, refused) in &self.0 {
                if now - at <= span { &mut recent } else { &mut before }.count(refused.is_some());
            }
            let large = recent.some >= REFUSED_MIN && recent.fraction() >= RATIO_MIN * before.fraction();
            if !large || recent.p_value_against(before) >= SIGNIFICANCE {
                return None;
            }
            let title = WarningText::new(format!("Отказов стало больше: {}", service.ru), format!("Refusals rise: {}", service.en));
            let (Share { some, all }, share, then) = (recent, recent.percent(), before.percent());
            let evidence = WarningText::new(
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
            Some(EarlyWarning::new(WarningKind::Refusals, code, title, evidence).citing(cases))
        })
    }
}
