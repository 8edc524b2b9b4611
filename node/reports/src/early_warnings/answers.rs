//! Detects an authority that is answering more slowly than usual.
//!
//! Response times alone would miss the worst case, an authority that has stopped answering. So this takes the
//! requests whose usual response time ran out recently, and counts how many of them were still unanswered at
//! that point.

use super::{
    CitedCase, EarlyWarning, RECENT_WINDOWS, WarningKind, WarningText, WorkingTime, decimal,
    statistics::Share,
};
use crate::Fact;
use jiff::civil::Date;
use std::collections::BTreeMap;

/// The percentile of past response times that defines the usual response time.
const USUAL_PERCENT: usize = 90;
/// The minimum age, in working days, of the requests that define the usual time. For newer requests only the
/// fast answers are known, which would bias it.
const BASELINE_AGE_MIN: f64 = 10.0;
/// The minimum number of answers needed to estimate the usual time.
const ANSWERS_MIN: usize = 20;
/// The lower bound of the usual time in working days, about an hour. It does not matter whether an automated
/// system answers in a second or a minute.
const USUAL_MIN: f64 = 0.11;
/// The significance level. It is strict because answers arrive in batches and are less independent than the
/// test assumes.
const SIGNIFICANCE: f64 = 1e-5;
const LATE_MIN: u64 = 5;
/// The minimum share of late requests for a warning. The share must also be at least `RATIO_MIN` times the usual
/// one.
const SHARE_MIN: f64 = 0.5;
const RATIO_MIN: f64 = 3.0;

#[derive(Debug)]
struct Request {
    day: Date,
    sent_ms: i64,
    ended_ms: Option<i64>,
}

/// The requests sent to one authority, by case id.
#[derive(Debug, Default)]
pub struct Requests(BTreeMap<String, Vec<Request>>);

impl Requests {
    pub fn sent(&mut self, fact: &Fact) {
        let request = Request { day: fact.day, sent_ms: fact.at_ms, ended_ms: None };
        self.0.entry(fact.subject.clone()).or_default().push(request);
    }

    /// Records that a request ended. Ignores a request that was sent before the observed period.
    pub fn ended(&mut self, fact: &Fact) {
        let sent_ms = fact.at_ms - fact.value.unwrap_or(0);
        let open = self.0.get_mut(&fact.subject).into_iter().flatten().filter(|one| one.ended_ms.is_none());
        if let Some(request) = open.min_by_key(|one| (one.sent_ms - sent_ms).abs()) {
            request.ended_ms = Some(fact.at_ms);
        }
    }

    pub fn warning(&self, days: &WorkingTime, code: &str, authority: &WarningText) -> Option<EarlyWarning> {
        // Yields every request with its sending time and its duration, both in working days.
        let all = || {
            let all = self.0.iter().flat_map(|(case, requests)| requests.iter().map(move |one| (case, one)));
            all.map(|(case, one)| {
                let sent = days.at(one.sent_ms);
                (case, one, sent, one.ended_ms.map(|ended_ms| days.at(ended_ms) - sent))
            })
        };
        let now = days.now();
        let mut known: Vec<f64> =
            all().filter_map(|(.., sent, took)| took.filter(|_| now - sent > BASELINE_AGE_MIN)).collect();
        if known.len() < ANSWERS_MIN {
            return None;
        }
        known.sort_by(f64::total_cmp);
        let usual = known[(known.len() * USUAL_PERCENT).div_ceil(100) - 1].max(USUAL_MIN);
        RECENT_WINDOWS.into_iter().find_map(|(span, when_ru, when_en)| {
            let (mut recent, mut before, mut cases) = (Share::default(), Share::default(), Vec::new());
            for (case, request, sent, took) in all().filter(|(.., sent, _)| sent + usual < now) {
                let late = took.is_none_or(|took| took > usual);
                if now - (sent + usual) > span {
                    before.count(late);
                    continue;
                }
                recent.count(late);
                if late {
                    cases.push(CitedCase { day: request.day, case: case.clone() });
                }
            }
            let large = recent.some >= LATE_MIN && recent.fraction() >= SHARE_MIN.max(RATIO_MIN * before.fraction());
            if !large || recent.p_value_against(before) >= SIGNIFICANCE {
                return None;
            }
            let (ru, en) = match WorkingTime::hours(usual) {
                hours if usual < 1.0 => (format!("{} раб. ч", decimal(hours)), format!("{hours:.1} working hours")),
                _ => (format!("{} раб. дн.", decimal(usual)), format!("{usual:.1} working days")),
            };
            let title = WarningText::new(
                format!("Ответы приходят медленнее обычного: {}", authority.ru),
                format!("Answers come more slowly than usual: {}", authority.en),
            );
            let (Share { some, all }, now, then) = (recent, recent.percent(), before.percent());
            let evidence = WarningText::new(
                format!(
                    "Обычно ответ приходит не позже чем через {ru} после запроса. {when_ru} в это время не уложились {some} из {all} \
                     ({now}\u{a0}%), а в прошлые недели — {} из {} ({then}\u{a0}%).",
                    before.some, before.all
                ),
                format!(
                    "An answer usually comes within {en}. {when_en} {some} of {all} did not ({now}%); in the weeks before, {} of {} ({then}%).",
                    before.some, before.all
                ),
            );
            Some(EarlyWarning::new(WarningKind::Authority, code, title, evidence).citing(cases.into_iter()))
        })
    }
}
