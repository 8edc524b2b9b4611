//! Simulates weeks of an office's cases on the production calendar.
//!
//! About 40 cases a day are opened for three services, with more on Mondays. Every second case needs an
//! interagency request, which is answered in hours or days. Results arrive by courier twice a day, a few of
//! them late. One case in twenty is refused, and one visitor in thirty leaves a draft behind to fetch a
//! document. The office's head checks the early warnings every two hours.

use super::{
    centre::{Centre, HOURS, OFFICERS, OFFSET_MINUTES},
    random::Distributions,
};
use jiff::civil::{Date, Weekday};
use okno_domain::{
    case::Step,
    time::{HOUR_MS, local_hour_ms, plus_days},
};
use okno_reports::early_warnings::{EarlyWarning, statistics::Rng};
use std::collections::BTreeMap;

/// For each service: its code, cases per day, time limit in working days, and share of refusals.
const SERVICES: [(&str, f64, f64, f64); 3] = [
    ("rosreestr.rights", 22.0, 7.0, 0.04),
    ("sfr.unified-benefit", 14.0, 10.0, 0.08),
    ("mvd.residence", 4.0, 8.0, 0.02),
];
/// The length of a working day in hours.
const DAY: f64 = (HOURS.1 - HOURS.0) as f64;
/// The couriers' arrival times, in hours from opening.
const COURIERS: [f64; 2] = [2.0, 6.5];
const CHECK_TIMES: [f64; 5] = [0.5, 2.5, 4.5, 6.5, 8.5];

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Incident {
    None,
    /// Nine in ten of the results due from `rosreestr` do not arrive.
    ResultsStall,
    /// The authority `fns` stops answering.
    AnswersStop,
    /// Six in ten cases of `rosreestr.rights` are refused.
    Refusals,
    /// The second officer accepts none of the cases that she opens.
    Drafts,
}

enum SimEvent {
    Come(usize),
    Accept(String, usize),
    Answer(String),
    Result(String),
    Check,
}

pub struct Weeks {
    pub centre: Centre,
    pub today: Date,
    rng: Rng,
    /// The working hours simulated before today.
    hours: f64,
    /// The scheduled events, keyed by working second and then by the order of scheduling.
    planned: BTreeMap<(u64, u64), SimEvent>,
    plans: u64,
}

impl Weeks {
    /// Creates an office and simulates nine quiet weeks starting on `from`.
    pub fn after_quiet_ones(seed: u64, from: Date) -> Self {
        let mut weeks = Self {
            centre: Centre::new(),
            today: from,
            rng: Rng(seed),
            hours: 0.0,
            planned: BTreeMap::new(),
            plans: 0,
        };
        while weeks.today < plus_days(from, 63) {
            weeks.work(Incident::None, &[]);
        }
        weeks
    }

    /// Simulates the next working day and returns the warnings seen on it.
    pub fn day(&mut self, incident: Incident) -> Vec<EarlyWarning> {
        self.work(incident, &CHECK_TIMES)
    }

    fn plan(&mut self, hours: f64, event: SimEvent) {
        self.plans += 1;
        self.planned.insert(((hours * 3_600.0) as u64, self.plans), event);
    }

    fn by_courier(&mut self, hours: f64, case: String) {
        let day = (hours / DAY).floor() * DAY;
        let rounds = [day + COURIERS[0], day + COURIERS[1], day + DAY + COURIERS[0]];
        self.plan(rounds.into_iter().find(|round| *round > hours).unwrap(), SimEvent::Result(case));
    }

    fn work(&mut self, incident: Incident, check_times: &[f64]) -> Vec<EarlyWarning> {
        self.today =
            (1..).map(|days| plus_days(self.today, days)).find(|day| self.centre.works(*day)).unwrap();
        let busy =
            self.rng.log_normal(if self.today.weekday() == Weekday::Monday { 1.25 } else { 0.95 }, 0.15);
        // An authority has fast and slow days, so its answers are not independent.
        let slow = self.rng.log_normal(1.0, 0.2);
        for (service, (_, a_day, ..)) in SERVICES.into_iter().enumerate() {
            let mut hour = self.rng.exponential(DAY / a_day / busy);
            while hour < DAY {
                self.plan(self.hours + hour, SimEvent::Come(service));
                hour += self.rng.exponential(DAY / a_day / busy);
            }
        }
        check_times.iter().for_each(|hour| self.plan(self.hours + hour, SimEvent::Check));
        let mut seen = Vec::new();
        let end = ((self.hours + DAY) * 3_600.0) as u64;
        while let Some(next) = self.planned.first_entry().filter(|next| next.key().0 < end) {
            let ((second, _), event) = next.remove_entry();
            let now = second as f64 / 3_600.0;
            self.centre.env.now_ms = local_hour_ms(self.today, HOURS.0, OFFSET_MINUTES)
                + ((now - self.hours) * HOUR_MS as f64) as i64;
            match event {
                SimEvent::Check => seen.extend(self.centre.warnings()),
                SimEvent::Come(service) => self.come(now, service, incident),
                SimEvent::Accept(case, officer) => self.accept(now, case, officer, slow),
                SimEvent::Answer(case) if incident == Incident::AnswersStop => {
                    self.plan(now + DAY, SimEvent::Answer(case))
                }
                SimEvent::Answer(case) => {
                    self.centre.step(
                        &case,
                        0,
                        Step::InteragencyAnswered { request: 1, answer: "есть".into() },
                    );
                    self.send(now, case);
                }
                SimEvent::Result(case) => self.result(now, case, incident),
            }
        }
        self.hours += DAY;
        seen
    }

    fn service(&self, case: &str) -> (&'static str, f64, f64, f64) {
        SERVICES.into_iter().find(|(code, ..)| *code == self.centre.cases[case].head().service).unwrap()
    }

    fn come(&mut self, now: f64, service: usize, incident: Incident) {
        let officer = self.rng.between(0.0, OFFICERS.len() as f64) as usize;
        let case = self.centre.open(officer, SERVICES[service].0);
        let hours = if self.rng.happens(1.0 / 30.0) {
            self.rng.log_normal(DAY, 0.8)
        } else {
            self.rng.log_normal(0.15, 0.5)
        };
        if incident != Incident::Drafts || officer != 1 {
            self.plan(now + hours, SimEvent::Accept(case, officer));
        }
    }

    fn accept(&mut self, now: f64, case: String, officer: usize, slow: f64) {
        self.centre.step(&case, officer, Step::Accept);
        if self.rng.happens(0.5) {
            return self.send(now, case);
        }
        self.centre.step(
            &case,
            officer,
            Step::RequestInteragency { authority: "fns".into(), subject: "сведения".into() },
        );
        let hours = self.rng.log_normal(2.5 * slow, 0.8);
        self.plan(now + hours, SimEvent::Answer(case));
    }

    fn send(&mut self, now: f64, case: String) {
        self.centre.step(&case, 0, Step::SendToAuthority { register_number: "Р-1".into() });
        let term = self.service(&case).2 * DAY;
        let share =
            if self.rng.happens(0.02) { self.rng.between(1.2, 1.8) } else { self.rng.between(0.6, 1.05) };
        self.by_courier(now + term * share, case);
    }

    fn result(&mut self, now: f64, case: String, incident: Incident) {
        let (service, _, _, refused) = self.service(&case);
        let hit = |kind| incident == kind && service == SERVICES[0].0;
        if hit(Incident::ResultsStall) && self.rng.happens(0.9) {
            return self.by_courier(now + 10.0 * DAY, case);
        }
        let step = if self.rng.happens(if hit(Incident::Refusals) { 0.6 } else { refused }) {
            Step::ReceiveRefusal { reason: "нет оснований".into(), reference: "1".into() }
        } else {
            Step::ReceiveResult { reference: "1".into(), note: String::new() }
        };
        self.centre.step(&case, 0, step);
        self.centre.step(&case, 0, Step::MakeReady { note: String::new() });
    }
}
