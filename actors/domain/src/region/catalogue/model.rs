//! The catalogue's records: authorities, services with their terms and document lists, and production
//! calendars.
//!
//! Every statement of law has a [`Source`]: the act, the clause, when it was checked, and whether it could be
//! verified. Unverified data is used like any other, but is flagged wherever it is displayed.

use super::details::ServiceDetails;
use crate::since::Since;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::fmt;

pub use crate::people::ReceiverKind;

/// A human-readable text in Russian, the default language, and optionally in English.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Text {
    pub ru: String,
    pub en: String,
}

impl Text {
    /// Returns the English text if `english` is set and there is one, and otherwise the Russian one.
    pub fn of(&self, english: bool) -> &str {
        if english && !self.en.is_empty() { &self.en } else { &self.ru }
    }
}

/// How the days of a term are counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum DayKind {
    /// Only working days of the production calendar count.
    Working,
    /// Every day counts, but a last day that is a day off moves to the next working day (Civil Code 193).
    Calendar,
}

impl DayKind {
    pub fn name(self) -> &'static str {
        match self {
            DayKind::Working => "working",
            DayKind::Calendar => "calendar",
        }
    }
}

/// A term in days. A term of zero days ends on the day of the triggering event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Term {
    pub days: u16,
    pub kind: DayKind,
}

impl Term {
    pub const fn working(days: u16) -> Self {
        Self { days, kind: DayKind::Working }
    }

    pub const fn calendar(days: u16) -> Self {
        Self { days, kind: DayKind::Calendar }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} days", self.days, self.kind.name())
    }
}

/// How long a service takes: execution by the authority, then delivery to the office.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceTerms {
    pub execution: Term,
    pub delivery: Term,
}

/// The legal source of a statement, and whether it was verified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    /// The kind, number, date and title of the legal act. It may be empty if `verified` is false.
    pub act: String,
    /// The article, part and clause. If unknown, it is empty and `verified` is false.
    pub clause: String,
    /// The date on which the record was last checked.
    pub checked: Date,
    /// A description of what the record was checked against.
    pub against: String,
    /// False if the statement could not be confirmed. It is then displayed with a flag.
    pub verified: bool,
}

/// A government body that provides services.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authority {
    pub code: String,
    pub name: Text,
    /// The short name used in speech and print, e.g. "МВД России".
    pub short: Text,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub agreement: Option<Box<super::agreement::Agreement>>,
    /// The id in the federal registry of services, or empty.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub registry_id: String,
}

/// Specifies whether a document must be present when the case is accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum DocumentNeed {
    /// The applicant must always supply the document.
    Required,
    /// The applicant must supply the document if the officer decides that the case needs it.
    WhenApplies,
    /// The applicant may supply the document. Otherwise it is requested from its authority (R-C5).
    Interagency,
}

impl DocumentNeed {
    pub fn name(self) -> &'static str {
        match self {
            DocumentNeed::Required => "required",
            DocumentNeed::WhenApplies => "when_applies",
            DocumentNeed::Interagency => "interagency",
        }
    }
}

/// The form in which a document must be submitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum DocumentForm {
    Original,
    Copy,
    /// The applicant shows the original, and the office retains a copy.
    OriginalAndCopy,
    Any,
}

impl DocumentForm {
    pub fn name(self) -> &'static str {
        match self {
            DocumentForm::Original => "original",
            DocumentForm::Copy => "copy",
            DocumentForm::OriginalAndCopy => "original_and_copy",
            DocumentForm::Any => "any",
        }
    }
}

/// Specifies whether the set sent to the authority must include a document (R-C4).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum InSet {
    /// The document is required if the applicant must supply it. Otherwise it is included if the case has it.
    #[default]
    AsNeeded,
    /// The document is required, whoever supplies it.
    Required,
    /// The document is required, and must have a scan even if the set is sent on paper.
    WithScan,
    /// The document is only shown in the office and is never sent.
    Never,
}

impl InSet {
    /// Returns the name used in catalogue files. It is empty for the default, which files omit.
    pub fn name(self) -> &'static str {
        match self {
            InSet::AsNeeded => "",
            InSet::Required => "required",
            InSet::WithScan => "with_scan",
            InSet::Never => "never",
        }
    }
}

/// One entry of a service's document list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentKind {
    /// The document's code, unique within the service, e.g. `passport`.
    pub code: String,
    pub name: Text,
    pub need: DocumentNeed,
    pub form: DocumentForm,
    #[serde(with = "Since::<6>")]
    pub set: InSet,
}

/// A reason for which a case of the service may be suspended, with its time limit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuspensionReason {
    /// The reason's code, unique within the service.
    pub code: String,
    pub name: Text,
    /// The maximum total duration of a case's suspensions for this reason. `None` if the act sets no limit,
    /// so a suspension lasts until its cause is removed.
    pub longest: Option<Term>,
    pub source: Source,
}

/// The term for which an uncollected result is stored in the office. There is no general rule: it is set per
/// service, and is often unknown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Storage {
    pub term: Term,
    pub source: Source,
}

/// A public service, as provided through an office.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    pub code: String,
    pub name: Text,
    /// The code of an [`Authority`] in the same catalogue.
    pub authority: String,
    /// The ticket prefix of the service's group: one upper-case Russian letter.
    pub group: String,
    /// If false, existing cases are completed but no new ones are accepted.
    pub active: bool,
    /// The term for execution by the authority, as the legal act defines it.
    pub execution: Term,
    /// The term for delivery between the office and the authority, counted after execution. It is zero, and
    /// `delivery_source` is unverified, until the region's agreement with the authority is entered.
    pub delivery: Term,
    /// The legal source of the execution term.
    pub source: Source,
    /// The legal source of the delivery term.
    pub delivery_source: Source,
    pub receivers: Vec<ReceiverKind>,
    /// True if a legal representative or a holder of a power of attorney may apply.
    pub representative: bool,
    pub documents: Vec<DocumentKind>,
    pub documents_source: Source,
    pub suspensions: Vec<SuspensionReason>,
    pub storage: Option<Storage>,
    #[serde(with = "Since::<9>")]
    pub details: ServiceDetails,
}

impl Service {
    /// Returns true if an import has activated the service under a placeholder, which visitors must not see.
    pub fn is_unnamed(&self) -> bool {
        use okno_application::naming::{IMPORTED_UNNAMED, is_file_name, lacks_russian};
        self.documents_source.against == IMPORTED_UNNAMED
            && (lacks_russian(&self.name.ru) || is_file_name(&self.name.ru))
    }

    pub const fn terms(&self) -> ServiceTerms {
        ServiceTerms { execution: self.execution, delivery: self.delivery }
    }

    /// Returns true if the sources of the deadline are verified. If not, the deadline must be displayed with
    /// a flag. A zero-day delivery term needs no verification.
    pub fn term_verified(&self) -> bool {
        self.source.verified && (self.delivery.days == 0 || self.delivery_source.verified)
    }

    pub fn is_offered_in(&self, office: &str) -> bool {
        self.details.offices.is_empty() || self.details.offices.iter().any(|own| own == office)
    }

    pub fn document(&self, code: &str) -> Option<&DocumentKind> {
        self.documents.iter().find(|document| document.code == code)
    }

    pub fn suspension(&self, code: &str) -> Option<&SuspensionReason> {
        self.suspensions.iter().find(|reason| reason.code == code)
    }

    pub fn receives(&self, kind: ReceiverKind) -> bool {
        self.receivers.contains(&kind)
    }

    /// Returns true if a rule waives the proof of identity, as for a lost passport.
    pub fn may_waive_identity(&self) -> bool {
        self.details
            .rules
            .iter()
            .flat_map(|rule| &rule.waive)
            .any(|code| code == okno_application::documents::PASSPORT)
    }

    /// Returns the documents that may be requested from their authorities instead of from the applicant
    /// (R-C5).
    pub fn interagency_documents(&self) -> impl Iterator<Item = &DocumentKind> {
        self.documents.iter().filter(|document| document.need == DocumentNeed::Interagency)
    }
}

/// A public holiday, which is a day off regardless of the weekday.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holiday {
    pub date: Date,
    pub name: String,
}

/// A transferred day off: `to` becomes a day off, and `from` becomes a working day unless it is a holiday.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MovedDay {
    pub from: Date,
    pub to: Date,
}

/// The production calendar of one year: either the national one (`region` is empty) or a region's additions
/// to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Calendar {
    pub year: i16,
    /// The code of the federal subject, or empty for the whole country.
    pub region: String,
    pub holidays: Vec<Holiday>,
    pub moved: Vec<MovedDay>,
    /// The working days that are one hour shorter (Labour Code 95). They count as working days.
    pub short: Vec<Date>,
    pub source: Source,
    /// The reason the calendar is not final yet, if it is not. Every deadline based on it carries this text.
    pub provisional: Option<String>,
}

impl Calendar {
    pub fn key(&self) -> CalendarKey {
        CalendarKey { region: self.region.clone(), year: self.year }
    }
}

/// Identifies a calendar. National calendars sort before regional ones.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CalendarKey {
    pub region: String,
    pub year: i16,
}

impl fmt::Display for CalendarKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.region.is_empty() {
            write!(f, "{}", self.year)
        } else {
            write!(f, "{}:{}", self.year, self.region)
        }
    }
}
