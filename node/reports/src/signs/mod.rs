//! Signs of coming trouble (R-P4; docs/administrator/early-warnings.md). Pure: a [`Hall`] is judged as it stands, a [`Watch`] is told the facts of the
//! last weeks and the cases that are open.
//!
//! A sign that is often wrong is soon not read. So each needs both: a change that chance does not explain, and one that is large
//! enough to act on.

mod answers;
pub mod chance;
mod days;
mod deadlines;
mod drafts;
mod queue;
mod refusals;

pub use days::Days;
pub use queue::{Hall, Visitor, Window};

use crate::{Fact, FactKind, Period, dimension::authority_meant};
use jiff::civil::Date;
use okno_domain::{
    case::{Case, State},
    catalogue::Catalogue,
    directory::Directory,
    time::{local_date, plus_days},
};
use std::collections::BTreeMap;

/// Cases that a sign names; it says how many there are.
pub const CASES_MAX: usize = 20;

/// The most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Queue,
    Deadlines,
    Authority,
    Refusals,
    Drafts,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Words {
    pub ru: String,
    pub en: String,
}

impl Words {
    fn new(ru: String, en: String) -> Self {
        Self { ru, en }
    }
}

/// A case on which a sign rests, with the day that matters of it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cited {
    pub day: Date,
    pub case: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sign {
    pub kind: Kind,
    /// Empty: of all offices that were watched.
    pub office: String,
    /// Code of the authority or service, or the officer's id.
    pub subject: String,
    pub title: Words,
    /// The figures, and what they were compared with.
    pub grounds: Words,
    /// The earliest [`CASES_MAX`].
    pub cases: Vec<Cited>,
    pub cases_total: usize,
}

impl Sign {
    fn new(kind: Kind, subject: &str, title: Words, grounds: Words) -> Self {
        let subject = subject.to_owned();
        Self { kind, office: String::new(), subject, title, grounds, cases: Vec::new(), cases_total: 0 }
    }

    fn citing(self, cases: impl Iterator<Item = Cited>) -> Self {
        let mut cases: Vec<Cited> = cases.collect();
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

/// `3 дела`.
fn counted(count: u64, forms: [&str; 3]) -> String {
    let form = match (count % 10, count % 100) {
        (_, 11..=14) => 2,
        (1, _) => 0,
        (2..=4, _) => 1,
        _ => 2,
    };
    format!("{count} {}", forms[form])
}

/// With one digit after the comma.
fn decimal(number: f64) -> String {
    format!("{number:.1}").replace('.', ",")
}

/// The working days that are compared with those before: today, so that a sudden change is seen at once, and the week, so that a
/// small office sees one at all.
const LATELY: [(f64, &str, &str); 2] = [
    (1.0, "За последний рабочий день", "In the last working day"),
    (5.0, "За пять рабочих дней", "In five working days"),
];

/// Gathers what signs other than the queue's rest on.
pub struct Watch<'a> {
    days: Days,
    catalogue: &'a Catalogue,
    directory: &'a Directory,
    /// By office and authority.
    work: BTreeMap<(String, String), deadlines::Work>,
    /// By authority.
    requests: BTreeMap<String, answers::Requests>,
    /// An authority as officers type it → as reports know it.
    meant: BTreeMap<String, String>,
    /// By service.
    decisions: BTreeMap<String, refusals::Decisions>,
    /// By office.
    drafts: BTreeMap<String, drafts::Drafts>,
}

impl<'a> Watch<'a> {
    /// The facts that it wants.
    pub const KINDS: [FactKind; 4] =
        [FactKind::Accepted, FactKind::Done, FactKind::Requested, FactKind::Answered];

    pub fn new(days: Days, catalogue: &'a Catalogue, directory: &'a Directory) -> Self {
        let (work, requests, meant, decisions, drafts) = Default::default();
        Self { days, catalogue, directory, work, requests, meant, decisions, drafts }
    }

    /// The days whose facts it wants.
    pub fn period(&self) -> Period {
        Period { from: plus_days(self.days.today, -days::BEHIND), to: self.days.today }
    }

    /// The deadlines of the open cases that it wants, beside all drafts.
    pub fn due(&self) -> Period {
        let days = (0..=days::AHEAD).map(|days| plus_days(self.days.today, days));
        let to = days.take_while(|day| self.days.end_of(*day) - self.days.now() <= deadlines::AHEAD).last();
        Period { from: self.days.today, to: to.unwrap_or(self.days.today) }
    }

    fn work(&mut self, office: &str, service: &str) -> &mut deadlines::Work {
        let authority = self.catalogue.service(service).map_or("", |service| &service.authority);
        self.work.entry((office.to_owned(), authority.to_owned())).or_default()
    }

    fn requests(&mut self, typed: &str) -> &mut answers::Requests {
        let meant = self
            .meant
            .entry(typed.to_owned())
            .or_insert_with(|| authority_meant(self.catalogue, typed).to_owned());
        self.requests.entry(meant.clone()).or_default()
    }

    /// Facts come oldest day first.
    pub fn fact(&mut self, fact: &Fact) {
        let at = self.days.at(fact.at_ms);
        let lately = self.days.now() - at <= deadlines::BEHIND;
        match fact.kind {
            FactKind::Accepted if lately => {
                self.drafts.entry(fact.office.clone()).or_default().works(&fact.officer)
            }
            FactKind::Done => {
                if lately {
                    self.work(&fact.office, &fact.service).done += 1;
                }
                self.decisions.entry(fact.service.clone()).or_default().add(at, fact);
            }
            FactKind::Requested => self.requests(&fact.authority).sent(fact),
            FactKind::Answered => self.requests(&fact.authority).ended(fact),
            _ => {}
        }
    }

    /// A case as it stands now.
    pub fn case(&mut self, case: &Case) {
        let root = case.head();
        if let (State::Draft, Some(opened)) = (case.state(), &root.opened) {
            if let Some(own) = case.officer().filter(|own| !own.officer.is_empty()) {
                let cited = Cited {
                    day: local_date(opened.at_ms, self.days.offset_minutes),
                    case: case.id().to_owned(),
                };
                self.drafts.entry(root.office.clone()).or_default().add(&own.officer, cited);
            }
        } else if let Some(deadline) = root.deadline().filter(|_| case.state().term_runs())
            && self.due().holds(deadline.date)
        {
            let cited = Cited { day: deadline.date, case: case.id().to_owned() };
            self.work(&root.office, &root.service).due.push(cited);
        }
    }

    fn authority(&self, code: &str) -> Words {
        match self.catalogue.authority(code) {
            Some(known) => Words::new(known.short.ru.clone(), known.short.en.clone()),
            None => Words::new(code.to_owned(), code.to_owned()),
        }
    }

    fn service(&self, code: &str) -> Words {
        match self.catalogue.service(code) {
            Some(known) => Words::new(known.name.ru.clone(), known.name.en.clone()),
            None => Words::new(code.to_owned(), code.to_owned()),
        }
    }

    /// In the order of their kinds. Those of authorities and services rest on all that was told, and name no office.
    pub fn signs(&self) -> Vec<Sign> {
        let days = &self.days;
        let work = self.work.iter();
        let deadlines = work.filter_map(|((office, code), work)| {
            Some(work.sign(days, code, &self.authority(code))?.at(office))
        });
        let slow =
            self.requests.iter().filter_map(|(code, sent)| sent.sign(days, code, &self.authority(code)));
        let refused =
            self.decisions.iter().filter_map(|(code, made)| made.sign(days, code, &self.service(code)));
        let drafts = self.drafts.iter().flat_map(|(office, drafts)| {
            drafts.signs(self.directory).into_iter().map(|sign| sign.at(office))
        });
        deadlines.chain(slow).chain(refused).chain(drafts).collect()
    }
}
