//! Facts: the countable occurrences from which reports are computed, such as an accepted case or a finished
//! visit. A fact identifies offices, services and officers, but never an applicant.

use jiff::civil::Date;
use okno_domain::time::plus_days;

/// The kind of a [`Fact`]. Each variant documents what the fact's generic fields mean for it.
///
/// The names and positions of the variants are stored on disk, so add new kinds at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FactKind {
    /// A case was accepted.
    Accepted,
    /// A case's result or notice of refusal became ready for issue.
    ///
    /// - `value`: the milliseconds since acceptance.
    /// - `second`: the percentage of the time limit used, rounded up.
    /// - `good`: the deadline was met.
    /// - `outcome`: `result` or `refusal`.
    Done,
    /// A result or notice of refusal was handed out.
    ///
    /// - `value`: the milliseconds for which it waited for collection.
    /// - `good`: it had not been marked as unclaimed.
    /// - `outcome`: `result` or `refusal`.
    Issued,
    /// The authority refused the service.
    Refused,
    /// The applicant withdrew the case after acceptance.
    Withdrawn,
    /// The office refused to accept an electronic application.
    Declined,
    /// A case missed its deadline. It is counted on the day after the deadline.
    Overdue,
    /// A result was not collected within its storage period.
    StorageOver,
    Unclaimed,
    /// An interagency request was sent. `authority` is its recipient.
    Requested,
    /// An interagency request ended.
    ///
    /// - `value`: the milliseconds since it was sent.
    /// - `good`: it ended with an answer.
    /// - `outcome`: `answered`, `rejected`, `expired` and others.
    Answered,
    /// A visitor's ticket ended. It is counted on the day and in the hour that the ticket was issued.
    ///
    /// - `value`: the wait in milliseconds, if the visitor was called.
    /// - `second`: the service time in milliseconds.
    /// - `good`: the visitor was called within the target waiting time.
    /// - `outcome`: `served`, `did-not-come`, `unserved` or `left`.
    /// - `detail`: the purpose of the visit.
    Visit,
    /// A consultation was given. `value` is its length in milliseconds, and `detail` its topic.
    Consultation,
    /// A complaint was registered. It is counted on the day of registration, and `detail` is its ground.
    Complaint,
    /// A complaint was decided. It is counted on the day of the decision.
    ///
    /// - `good`: the deadline was met.
    /// - `outcome`: `upheld`, `partly-upheld`, `rejected` and others.
    ComplaintEnded,
    /// A visitor rated one criterion. The fact has no subject, officer or hour.
    ///
    /// - `value`: the rating, 1 to 5.
    /// - `good`: the rating is 4 or 5.
    /// - `detail`: the criterion.
    Rating,
    /// The term of a single procedure was missed. It is counted on the day after the term.
    ProcedureMissed,
}

impl FactKind {
    pub const ALL: [Self; 17] = [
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
        Self::Rating,
        Self::ProcedureMissed,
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
            Self::Rating => "mark",
            Self::ProcedureMissed => "procedure-missed",
        }
    }
}

/// One countable occurrence, extracted from the journal. String fields that do not apply to it are empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fact {
    /// The office's local day on which the fact is counted.
    pub day: Date,
    /// The index of the journal entry that produced the fact.
    pub index: u64,
    pub kind: FactKind,
    /// When the event happened or, for a late fact, when it reached the journal.
    pub at_ms: i64,
    /// The office's local hour.
    pub hour: u8,
    pub office: String,
    pub service: String,
    /// The officer's id in the directory.
    pub officer: String,
    /// The authority as written in an interagency request; set only for requests and their answers. Other
    /// facts use the authority of their service, from the catalogue.
    pub authority: String,
    pub window: String,
    pub detail: String,
    pub outcome: String,
    /// The id of the case or complaint, or the number of the ticket.
    pub subject: String,
    /// The fact's main measurement, never negative. [`FactKind`] defines the meaning of `value`, `second` and
    /// `good`.
    pub value: Option<i64>,
    pub second: Option<i64>,
    pub good: bool,
    /// True if the fact reached the journal after its day had ended.
    pub late: bool,
    /// True if this fact retracts the last one with the same kind, day and subject. Readers of the store see
    /// neither of the two.
    pub retracts: bool,
}

impl Fact {
    /// Creates a fact with only the required fields set.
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

/// An inclusive range of local days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    pub from: Date,
    pub to: Date,
}

impl Period {
    /// The maximum length of a report's period: three years, enough to compare a year with the two before it.
    pub const DAYS_MAX: i64 = 1_096;

    pub const fn day(day: Date) -> Self {
        Self { from: day, to: day }
    }

    /// Returns the period of `days` days that ends on `to`.
    pub fn ending(to: Date, days: u16) -> Self {
        Self { from: plus_days(to, 1 - i32::from(days)), to }
    }

    pub fn days(self) -> i64 {
        self.from.duration_until(self.to).as_hours() / 24 + 1
    }

    pub fn contains(self, day: Date) -> bool {
        (self.from..=self.to).contains(&day)
    }
}
