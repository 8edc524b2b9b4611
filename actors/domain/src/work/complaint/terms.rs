//! Who decides a complaint, and its terms: for the decision, for forwarding and for sending the answer.

use super::{Complaint, Outcome, Recorded, Respondent, today};
use crate::{
    catalogue::{Catalogue, Deadline, Term},
    directory::Directory,
    entity::Context,
    level,
    time::plus_days,
};
use jiff::civil::Date;

/// The answer is sent by the day after the decision (210-ФЗ 11.2, part 8), or the next working day after that.
const ANSWER_TERM: Term = Term::working(1);

/// The body that must decide a complaint which the centre may only forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipient {
    /// The centre's founder (210-ФЗ 11.2, part 1).
    Founder,
    Authority,
}

impl Recipient {
    /// Returns the term for forwarding, counted from registration (decree 840 of 16.08.2012).
    pub const fn term(self) -> Term {
        match self {
            Self::Founder => Term::working(3),
            Self::Authority => Term::working(1),
        }
    }
}

/// One of a complaint's deadlines and whether it was missed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeadlineStatus {
    /// The deadline. `None` if there is none, or if the production calendar is not loaded for a year that the term
    /// spans.
    pub deadline: Option<Deadline>,
    /// True if the action is still outstanding after its last day, or was taken after that day.
    pub overdue: bool,
}

impl DeadlineStatus {
    fn on(day: Date, deadline: Option<Deadline>) -> Self {
        Self { overdue: deadline.as_ref().is_some_and(|deadline| deadline.date < day), deadline }
    }
}

fn region<'a>(office: &str, directory: &'a Directory) -> &'a str {
    directory.office(office).map_or("", |office| &office.region)
}

/// Returns the last day for sending the answer to a decision made `on` that day, if an answer is due.
pub(super) fn answer_due(outcome: &Outcome, on: Date, office: &str, context: &Context<'_>) -> Option<Date> {
    let due = context.catalogue.deadline(&ANSWER_TERM, on, region(office, context.directory));
    (*outcome != Outcome::Unanswered && level::allows(context.level, level::SERVICES))
        .then(|| due.map_or(plus_days(on, 1), |deadline| deadline.date))
}

impl Complaint {
    /// Returns the body to which the complaint must be forwarded, or `None` if the centre decides it.
    pub fn recipient(&self, directory: &Directory) -> Option<Recipient> {
        match self.root.recorded.as_ref()?.lodged.respondent {
            Some(Respondent::Authority) => Some(Recipient::Authority),
            Some(Respondent::Head | Respondent::Centre) => Some(Recipient::Founder),
            Some(Respondent::Employee) | None => {
                self.is_against_head(directory).then_some(Recipient::Founder)
            }
        }
    }

    /// Returns the status of the term for the decision.
    pub fn deadline_status(
        &self,
        catalogue: &Catalogue,
        directory: &Directory,
        now_ms: i64,
    ) -> DeadlineStatus {
        if let Some(ended) = &self.root.ended {
            return DeadlineStatus::on(ended.on, ended.deadline.clone());
        }
        let term = self.root.recorded.as_ref().map(|recorded| recorded.lodged.ground.term());
        self.status_of(term, catalogue, directory, now_ms)
    }

    /// Returns the status of the term for forwarding, which has no deadline if the centre decides.
    pub fn forwarding_status(
        &self,
        catalogue: &Catalogue,
        directory: &Directory,
        now_ms: i64,
    ) -> DeadlineStatus {
        self.status_of(self.recipient(directory).map(Recipient::term), catalogue, directory, now_ms)
    }

    /// Returns the status of the term for sending the answer, which has no deadline before the decision.
    pub fn answer_status(&self, directory: &Directory, now_ms: i64) -> DeadlineStatus {
        let due = self.root.ended.as_ref().and_then(|ended| ended.answer_due);
        let today = today(self.office().unwrap_or_default(), directory, now_ms);
        let day = self.root.sent.as_ref().map_or(today, |sent| sent.on);
        DeadlineStatus::on(day, due.map(|date| Deadline { date, provisional: None }))
    }

    /// Returns true until the complaint has ended and any answer that is due has been sent.
    pub fn is_pending(&self) -> bool {
        self.root.ended.as_ref().is_none_or(|ended| ended.answer_due.is_some() && self.root.sent.is_none())
    }

    /// Returns the status of a term that runs from the registration to the end of the complaint.
    fn status_of(
        &self,
        term: Option<Term>,
        catalogue: &Catalogue,
        directory: &Directory,
        now_ms: i64,
    ) -> DeadlineStatus {
        let (Some(term), Some(Recorded { lodged, on, .. })) = (term, &self.root.recorded) else {
            return DeadlineStatus::default();
        };
        let day = self.root.ended.as_ref().map_or(today(&lodged.office, directory, now_ms), |ended| ended.on);
        DeadlineStatus::on(day, catalogue.deadline(&term, *on, region(&lodged.office, directory)).ok())
    }
}
