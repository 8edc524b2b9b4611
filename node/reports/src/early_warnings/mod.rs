//! Early warnings of operational problems (R-P4; docs/administrator/early-warnings.md).
//!
//! The module is pure. A [`Hall`] forecasts a queue from its current state. A [`Detector`] is given the facts of
//! recent weeks and the open cases, and detects all other warnings.
//!
//! People soon ignore a warning that is often wrong. So every warning requires a change that is both
//! statistically significant and large enough to act on.

mod answers;
mod days;
mod deadlines;
mod drafts;
mod queue;
mod refusals;
pub mod statistics;

pub use days::WorkingTime;
pub use queue::{Hall, Visitor, Window};

use crate::{Fact, FactKind, Period, dimension::resolve_authority};
use jiff::civil::Date;
use okno_domain::{
    case::{Case, State},
    catalogue::Catalogue,
    directory::Directory,
    time::{local_date, plus_days},
};
use std::collections::BTreeMap;

/// The maximum number of cases that a warning lists. It also reports their total.
pub const CASES_MAX: usize = 20;

/// The kinds of early warning, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum WarningKind {
    Queue,
    Deadlines,
    Authority,
    Refusals,
    Drafts,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WarningText {
    pub ru: String,
    pub en: String,
}

impl WarningText {
    fn new(ru: String, en: String) -> Self {
        Self { ru, en }
    }
}

/// A case cited as evidence for a warning. Depending on the warning, `day` is the case's deadline, or the day
/// on which its request was sent, its refusal became ready or its draft was opened.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct CitedCase {
    pub day: Date,
    pub case: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EarlyWarning {
    pub kind: WarningKind,
    /// The office concerned; empty if the warning is based on all the observed offices.
    pub office: String,
    /// Code of the authority or service, or the officer's id.
    pub subject: String,
    pub title: WarningText,
    /// The evidence: the measured values and the baseline they were compared with.
    pub evidence: WarningText,
    /// The cited cases with the earliest dates, at most [`CASES_MAX`].
    pub cases: Vec<CitedCase>,
    pub cases_total: usize,
}

impl EarlyWarning {
    fn new(kind: WarningKind, subject: &str, title: WarningText, evidence: WarningText) -> Self {
        let subject = subject.to_owned();
        Self { kind, office: String::new(), subject, title, evidence, cases: Vec::new(), cases_total: 0 }
    }

    fn citing(self, cases: impl Iterator<Item = CitedCase>) -> Self {
        let mut cases: Vec<CitedCase> = cases.collect();
        cases.sort();
        let cases_total = cases.len();
        cases.truncate(CASES_MAX);
        Self { cases, cases_total, ..self }
    }

    #[must_use]
    pub fn at(self, office: &str) -> Self {
        Self { office: office.to_owned(), ..self }
    }
}

/// Formats a number with one decimal place and a decimal comma.
fn decimal(number: f64) -> String {
    format!("{number:.1}").replace('.', ",")
}

/// The recent time spans that are compared with the preceding weeks: the length in working days, and the
/// Russian and English labels. One day detects a sudden change quickly, and five days give a small office
/// enough data to detect one at all.
const RECENT_WINDOWS: [(f64, &str, &str); 2] = [
    (1.0, "За последний рабочий день", "In the last working day"),
    (5.0, "За пять рабочих дней", "In five working days"),
];

/// Collects facts and open cases, and detects every kind of warning except the queue warning.
pub struct Detector<'a> {
    days: WorkingTime,
    catalogue: &'a Catalogue,
    directory: &'a Directory,
    /// The workload, by office and authority.
    work: BTreeMap<(String, String), deadlines::Workload>,
    /// The interagency requests, by authority.
    requests: BTreeMap<String, answers::Requests>,
    /// A cache that maps an authority's name, as officers typed it, to its code in reports.
    resolved: BTreeMap<String, String>,
    /// The authorities' decisions, by service.
    decisions: BTreeMap<String, refusals::Decisions>,
    /// The open drafts, by office.
    drafts: BTreeMap<String, drafts::Drafts>,
}

impl<'a> Detector<'a> {
    /// The kinds of facts that must be passed to [`Self::fact`].
    pub const KINDS: [FactKind; 4] =
        [FactKind::Accepted, FactKind::Done, FactKind::Requested, FactKind::Answered];

    pub fn new(days: WorkingTime, catalogue: &'a Catalogue, directory: &'a Directory) -> Self {
        let (work, requests, resolved, decisions, drafts) = Default::default();
        Self { days, catalogue, directory, work, requests, resolved, decisions, drafts }
    }

    /// Returns the period whose facts must be passed to [`Self::fact`].
    pub fn period(&self) -> Period {
        Period { from: plus_days(self.days.today, -days::LOOKBACK_DAYS), to: self.days.today }
    }

    /// Returns the range of deadlines for which open cases must be passed to [`Self::case`], in addition to
    /// all drafts.
    pub fn due(&self) -> Period {
        let days = (0..=days::LOOKAHEAD_DAYS).map(|days| plus_days(self.days.today, days));
        let to =
            days.take_while(|day| self.days.end_of(*day) - self.days.now() <= deadlines::LOOKAHEAD).last();
        Period { from: self.days.today, to: to.unwrap_or(self.days.today) }
    }

    fn work(&mut self, office: &str, service: &str) -> &mut deadlines::Workload {
        let authority = self.catalogue.service(service).map_or("", |service| &service.authority);
        self.work.entry((office.to_owned(), authority.to_owned())).or_default()
    }

    fn requests(&mut self, typed: &str) -> &mut answers::Requests {
        let resolved = self
            .resolved
            .entry(typed.to_owned())
            .or_insert_with(|| resolve_authority(self.catalogue, typed).to_owned());
        self.requests.entry(resolved.clone()).or_default()
    }

    /// Records a fact. Facts must be passed in order of their days, oldest first.
    pub fn fact(&mut self, fact: &Fact) {
        let at = self.days.at(fact.at_ms);
        let is_recent = self.days.now() - at <= deadlines::LOOKBACK;
        match fact.kind {
            FactKind::Accepted if is_recent => {
                self.drafts.entry(fact.office.clone()).or_default().add_officer(&fact.officer)
            }
            FactKind::Done => {
                if is_recent {
                    self.work(&fact.office, &fact.service).done += 1;
                }
                self.decisions.entry(fact.service.clone()).or_default().add(at, fact);
            }
            FactKind::Requested => self.requests(&fact.authority).sent(fact),
            FactKind::Answered => self.requests(&fact.authority).ended(fact),
            _ => {}
        }
    }

    /// Records the current state of an open case.
    pub fn case(&mut self, case: &Case) {
        let root = case.head();
        if let (State::Draft, Some(opened)) = (case.state(), &root.opened) {
            if let Some(own) = case.officer().filter(|own| !own.officer.is_empty()) {
                let cited = CitedCase {
                    day: local_date(opened.at_ms, self.days.offset_minutes),
                    case: case.id().to_owned(),
                };
                self.drafts.entry(root.office.clone()).or_default().add(&own.officer, cited);
            }
        } else if let Some(deadline) = root.deadline().filter(|_| case.state().term_runs())
            && self.due().contains(deadline.date)
        {
            let cited = CitedCase { day: deadline.date, case: case.id().to_owned() };
            self.work(&root.office, &root.service).due.push(cited);
        }
    }

    fn authority(&self, code: &str) -> WarningText {
        match self.catalogue.authority(code) {
            Some(known) => WarningText::new(known.short.ru.clone(), known.short.en.clone()),
            None => WarningText::new(code.to_owned(), code.to_owned()),
        }
    }

    fn service(&self, code: &str) -> WarningText {
        match self.catalogue.service(code) {
            Some(known) => WarningText::new(known.name.ru.clone(), known.name.en.clone()),
            None => WarningText::new(code.to_owned(), code.to_owned()),
        }
    }

    /// Returns the detected warnings, ordered by kind. Warnings about authorities and services are based on
    /// all recorded facts and name no office.
    pub fn warnings(&self) -> Vec<EarlyWarning> {
        let days = &self.days;
        let work = self.work.iter();
        let deadlines = work.filter_map(|((office, code), work)| {
            Some(work.warning(days, code, &self.authority(code))?.at(office))
        });
        let slow =
            self.requests.iter().filter_map(|(code, sent)| sent.warning(days, code, &self.authority(code)));
        let refused =
            self.decisions.iter().filter_map(|(code, made)| made.warning(days, code, &self.service(code)));
        let drafts = self.drafts.iter().flat_map(|(office, drafts)| {
            drafts.warnings(self.directory).into_iter().map(|warning| warning.at(office))
        });
        deadlines.chain(slow).chain(refused).chain(drafts).collect()
    }
}
