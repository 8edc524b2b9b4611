//! A fact: one thing that happened and that figures count. It names offices, services and officers, never an applicant.

use jiff::civil::Date;
use okno_domain::time::plus_days;

/// Names and numbers are stored: new kinds go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FactKind {
    /// A case was taken in.
    Accepted,
    /// Its result, or the notice of refusal, is ready for issue. `value`: ms since acceptance. `good`: by its deadline. `second`: the
    /// share of its term that it took, in per cent, rounded up. `outcome`: `result` or `refusal`.
    Done,
    /// `value`: ms that the result lay. `good`: it had not been marked as unclaimed. `outcome`: `result` or `refusal`.
    Issued,
    /// The authority refused.
    Refused,
    /// By the applicant, after acceptance.
    Withdrawn,
    /// The office did not take an application that came electronically.
    Declined,
    /// Counts on the day after the deadline.
    Overdue,
    /// A result lies beyond its storage term.
    StorageOver,
    Unclaimed,
    /// An interagency request left. `authority`: whom it asks.
    Requested,
    /// It ended. `value`: ms since it left. `good`: with an answer. `outcome`: `answered`, `rejected`, `expired` and others.
    Answered,
    /// A ticket ended; counts on the day and in the hour of its taking. `value`: ms waited, if called. `second`: ms in service.
    /// `good`: called within the norm. `outcome`: `served`, `did-not-come`, `unserved`, `left`. `detail`: its purpose.
    Visit,
    Consultation,
    /// Counts on the day of registration. `detail`: its ground.
    Complaint,
    /// Counts on the day of the decision. `good`: within its term. `outcome`: `upheld`, `partly-upheld`, `rejected` and others.
    ComplaintEnded,
    /// One criterion of a visitor's marks. `value`: 1 to 5. `good`: 4 or 5. `detail`: the criterion. It has no subject, officer or hour.
    Mark,
}

impl FactKind {
    pub const ALL: [Self; 16] = [
        Self::Accepted,
        Self::Done,
        Self::Issued,
        Self::Refused,
        Self::Withdrawn,
        Self::Declined,
        Self::Overdue,
        Self::StorageOver,
        Self::Unclaimed,
        Self::Requested,
        Self::Answered,
        Self::Visit,
        Self::Consultation,
        Self::Complaint,
        Self::ComplaintEnded,
        Self::Mark,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Done => "done",
            Self::Issued => "issued",
            Self::Refused => "refused",
            Self::Withdrawn => "withdrawn",
            Self::Declined => "declined",
            Self::Overdue => "overdue",
            Self::StorageOver => "storage-over",
            Self::Unclaimed => "unclaimed",
            Self::Requested => "requested",
            Self::Answered => "answered",
            Self::Visit => "visit",
            Self::Consultation => "consultation",
            Self::Complaint => "complaint",
            Self::ComplaintEnded => "complaint-ended",
            Self::Mark => "mark",
        }
    }
}

/// Texts that a fact does not have are empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fact {
    /// The office's local day on which it counts.
    pub day: Date,
    /// Of the journal's entry that told it.
    pub index: u64,
    pub kind: FactKind,
    /// When the journal learned of it.
    pub at_ms: i64,
    /// The office's local hour.
    pub hour: u8,
    pub office: String,
    pub service: String,
    /// Id in the directory.
    pub officer: String,
    /// Only of requests and their answers, as it was written. Other facts have that of their service, which the catalogue knows.
    pub authority: String,
    pub window: String,
    pub detail: String,
    pub outcome: String,
    /// Id of the case or complaint; the number of a ticket.
    pub subject: String,
    /// Not below 0. These three: see [`FactKind`].
    pub value: Option<i64>,
    pub second: Option<i64>,
    pub good: bool,
    /// The journal learned of it after its day was over.
    pub late: bool,
    /// It takes back the last fact of its kind, day and subject. Readers of the store see neither.
    pub retracts: bool,
}

impl Fact {
    /// With nothing but what every fact has.
    pub fn new(kind: FactKind, day: Date, office: &str) -> Self {
        Self {
            day,
            index: 0,
            kind,
            at_ms: 0,
            hour: 0,
            office: office.to_owned(),
            service: String::new(),
            officer: String::new(),
            authority: String::new(),
            window: String::new(),
            detail: String::new(),
            outcome: String::new(),
            subject: String::new(),
            value: None,
            second: None,
            good: false,
            late: false,
            retracts: false,
        }
    }
}

/// Local days, both included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    pub from: Date,
    pub to: Date,
}

impl Period {
    /// Three years: this one against the two before.
    pub const DAYS_MAX: i64 = 1_096;

    pub const fn day(day: Date) -> Self {
        Self { from: day, to: day }
    }

    /// So many days, the last of which is `to`.
    pub fn ending(to: Date, days: u16) -> Self {
        Self { from: plus_days(to, 1 - i32::from(days)), to }
    }

    pub fn days(self) -> i64 {
        self.from.duration_until(self.to).as_hours() / 24 + 1
    }

    pub fn holds(self, day: Date) -> bool {
        (self.from..=self.to).contains(&day)
    }
}
