//! The entries, commands, events and replies of the directory.

use super::{Absence, Absences, OfficeDetails, Position, queue_settings::QueueSettings, scanner::Scanner};
use crate::{
    command::{completes, rows},
    entity::PartName,
    grant::{Grant, Grantee},
    level,
    method::Method,
    retention::{self, RetentionRule},
    secret::{ClusterKey, KeyBytes},
    since::Since,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of offices in a region. The largest regions have a few hundred.
pub const OFFICES_MAX: usize = 2_000;
/// The maximum number of windows per office.
pub const WINDOWS_PER_OFFICE_MAX: usize = 200;
/// The maximum number of people in a region. It keeps the directory, which every node holds in memory, below
/// about 20 MB.
pub const PEOPLE_MAX: usize = 50_000;
/// The maximum number of offices that one person may work in.
pub const OFFICES_PER_PERSON_MAX: usize = 64;
/// The maximum length of each per-office list, such as kiosks or priority categories.
pub const PER_OFFICE_MAX: usize = 64;

/// A public service centre (МФЦ).
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Office {
    /// The office's id in keys: 1 to 32 characters of `[A-Za-z0-9._-]`.
    pub code: String,
    pub name: String,
    pub address: String,
    /// The code of the region whose holidays apply in addition to the national ones. May be empty.
    pub region: String,
    /// The IANA time zone name, or empty if only the offset is known. In entries written by older releases,
    /// it may contradict the offset.
    pub time_zone: String,
    /// The UTC offset. All calculations use this rather than `time_zone`.
    pub utc_offset_minutes: i32,
    /// The ids of the kiosks that issue this office's tickets.
    pub kiosks: Vec<String>,
    /// The categories of citizens who are called first (R-Q12). They vary by region, so they are configured.
    pub priority_categories: Vec<String>,
    /// The ids of the hall boards that are bound to this office.
    #[serde(with = "Since::<9>")]
    pub boards: Vec<String>,
    #[serde(with = "Since::<9>")]
    pub details: Box<OfficeDetails>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Window {
    pub office: String,
    /// The window's number as announced and displayed, e.g. "5" or "12А".
    pub number: String,
    /// The prefixes of the ticket groups that the window serves. If empty, it serves all.
    pub ticket_groups: Vec<String>,
    /// The id of the window's workstation. Empty if it has none.
    pub workstation: String,
    #[serde(with = "Since::<9>")]
    pub scanner: Option<Scanner>,
}

/// A day on which an office has special hours that override its weekly hours and the production calendar.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecialDay {
    pub day: Date,
    /// The opening time, in minutes from local midnight.
    pub opens_minute: u16,
    pub closes_minute: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecialDays {
    pub office: String,
    /// The office's special days. An empty list removes them all.
    pub days: Vec<SpecialDay>,
}

pub use okno_text::Role;

/// A staff member who uses the system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    /// The id in the person's operator certificate.
    pub id: String,
    pub name: String,
    pub role: Role,
    /// The codes of the offices that the person works in.
    pub offices: Vec<String>,
    #[serde(with = "Since::<9>")]
    pub position: Position,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    PutOffice(Office),
    PutWindow(Window),
    PutPerson(Person),
    /// Removes an office. Refused while windows or people refer to it.
    RemoveOffice {
        code: String,
    },
    RemoveWindow {
        office: String,
        number: String,
    },
    RemovePerson {
        id: String,
    },
    /// Sets an office's queue settings.
    PutQueueSettings(Box<QueueSettings>),
    /// A node reports that it has upgraded all cases to this feature level.
    CasesUpToDate {
        level: u32,
    },
    /// A conditional change, which is refused if the entry has changed since the caller read it.
    Resting {
        seen: Seen,
        change: Box<Self>,
    },
    /// Sets an office's queue settings and special days. [`Command::PutQueueSettings`] leaves the special
    /// days unchanged.
    PutTimetable {
        settings: Box<QueueSettings>,
        days: Vec<SpecialDay>,
    },
    /// A node proposes the cluster's key. The command changes nothing if there is one already.
    CreateKey(KeyBytes),
    PutGrant(Box<Grant>),
    /// Replaces a certificate's grant with an empty one.
    RevokeGrant {
        kind: Grantee,
        id: String,
    },
    /// Switches between the strict defaults and those of earlier releases.
    SetMode {
        strict: bool,
    },
    /// Sets or removes a retention term. A short one must be `confirmed`.
    PutRetention {
        rule: RetentionRule,
        confirmed: bool,
    },
    PutPrivacySettings(Box<retention::Settings>),
    /// Adds an absence, or replaces the one with the same first day.
    PutAbsence {
        person: String,
        absence: Absence,
    },
    RemoveAbsence {
        person: String,
        first_day: Date,
    },
    /// Closes an office for good, or names another successor for a closed one.
    CloseOffice {
        code: String,
        successor: String,
    },
}

/// The state in which the caller of a conditional change saw the entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Seen {
    /// The entry's parts as seen. Empty if it did not exist.
    As(Vec<Part>),
    /// The entry is already known to have changed since the caller read it.
    Outdated,
}

impl Command {
    /// Returns the names of the parts that the command stores or removes.
    pub fn parts(&self) -> Vec<PartName> {
        vec![match self {
            Self::PutOffice(office) => office_part(&office.code),
            Self::CloseOffice { code, .. } | Self::RemoveOffice { code } => office_part(code),
            Self::PutWindow(window) => window_part(&window.office, &window.number),
            Self::RemoveWindow { office, number } => window_part(office, number),
            Self::PutPerson(person) => person_part(&person.id),
            Self::RemovePerson { id } => person_part(id),
            Self::PutQueueSettings(settings) => settings_part(&settings.office),
            Self::PutTimetable { settings, .. } => {
                return vec![settings_part(&settings.office), special_part(&settings.office)];
            }
            Self::PutAbsence { person, .. } | Self::RemoveAbsence { person, .. } => absences_part(person),
            Self::Resting { change, .. } => return change.parts(),
            Self::PutGrant(grant) => grant_part(grant.kind, &grant.id),
            Self::RevokeGrant { kind, id } => grant_part(*kind, id),
            Self::PutRetention { rule, .. } => rule.part_name(),
            Self::PutPrivacySettings(_) => super::retention::SETTINGS_PART.to_owned(),
            Self::CasesUpToDate { .. } | Self::CreateKey(_) | Self::SetMode { .. } => return Vec::new(),
        }]
    }
}

pub(super) fn office_part(code: &str) -> PartName {
    format!("office:{code}")
}

pub(super) fn window_part(office: &str, number: &str) -> PartName {
    format!("window:{office}:{number}")
}

pub(super) fn settings_part(office: &str) -> PartName {
    format!("queue-settings:{office}")
}

pub(super) fn person_part(id: &str) -> PartName {
    format!("person:{id}")
}

pub(super) fn absences_part(id: &str) -> PartName {
    format!("absences:{id}")
}

pub(super) fn grant_part(kind: Grantee, id: &str) -> PartName {
    format!("grant:{}:{id}", kind.name())
}

pub(super) fn special_part(code: &str) -> PartName {
    format!("special-days:{code}")
}

// These records are small and must be correctable at any time, so they count as completion. While new work is
// blocked, the last visitors and accepted cases still need an open window and an officer, and a leaver must
// be locked out at once.
rows! { Command {
    // Needed to correct an office's kiosks or UTC offset.
    Self::PutOffice(_) => completes(&[Method::PutOffice]),
    // Needed to move a group away from a failed window, or to replace a workstation.
    Self::PutWindow(_) => completes(&[Method::PutWindow]),
    // Needed when an officer replaces one who is ill.
    Self::PutPerson(_) => completes(&[Method::PutPerson]),
    // A removal ends work and takes no more space.
    Self::RemoveOffice { .. } => completes(&[Method::RemoveOffice]),
    Self::CloseOffice { .. } => completes(&[Method::RemoveOffice]).since(level::PARTIES),
    Self::RemoveWindow { .. } => completes(&[Method::RemoveWindow]),
    Self::RemovePerson { .. } => completes(&[Method::RemovePerson]),
    // Needed to reduce load by closing earlier or stopping bookings.
    Self::PutQueueSettings(_) => completes(&[Method::PutQueueSettings]),
    Self::CasesUpToDate { .. } => completes(&[]).since(level::NUMBERS),
    Self::CreateKey(_) => completes(&[]).since(level::ACCESS),
    // This arrives through the methods of the command that it wraps.
    Self::Resting { .. } => completes(&[]).by(&["operator", "admin"]).since(level::CALENDARS),
    Self::PutTimetable { .. } => completes(&[Method::PutQueueSettings]).since(level::CALENDARS),
    // A stolen certificate must be stopped at once.
    Self::PutGrant(_) => completes(&[Method::PutGrant]).since(level::ACCESS),
    Self::RevokeGrant { .. } => completes(&[Method::RevokeGrant]).since(level::ACCESS),
    Self::SetMode { .. } => completes(&[Method::SetAccessMode]).since(level::ACCESS),
    // A term frees space.
    Self::PutRetention { .. } => completes(&[Method::PutRetentionTerm]).since(level::LIFE_CYCLE),
    Self::PutPrivacySettings(_) => completes(&[Method::PutPrivacySettings]).since(level::LIFE_CYCLE),
    Self::PutAbsence { .. } => completes(&[Method::PutAbsence]).since(level::SERVICES),
    Self::RemoveAbsence { .. } => completes(&[Method::RemoveAbsence]).since(level::SERVICES),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    OfficePut(Arc<Office>),
    WindowPut(Arc<Window>),
    PersonPut(Arc<Person>),
    OfficeRemoved {
        code: String,
    },
    WindowRemoved {
        office: String,
        number: String,
    },
    PersonRemoved {
        id: String,
    },
    QueueSettingsPut(Arc<QueueSettings>),
    /// An office was allocated a block of case numbers. Blocks are numbered from 0.
    NumbersGiven {
        office: String,
        block: u64,
    },
    /// All cases have been upgraded to this feature level.
    CasesUpToDate {
        level: u32,
    },
    /// An office's special days were replaced with this list.
    SpecialDaysPut(Arc<SpecialDays>),
    KeyCreated(ClusterKey),
    GrantPut(Arc<Grant>),
    /// An administrator switched the access mode.
    ModeSet {
        strict: bool,
    },
    /// A new cluster stored its strict mode, together with the directory's first change.
    StartedStrict,
    RetentionPut(Arc<RetentionRule>),
    PrivacySettingsPut(Arc<retention::Settings>),
    /// The retention terms apply in this generation of the cluster.
    TermsConfirmed {
        generation: u64,
    },
    /// A person's absences were replaced with this list.
    AbsencesPut(Arc<Absences>),
}

impl Event {
    /// Returns true if the event increases the directory's version. Internal bookkeeping events, which no
    /// reader waits for, do not.
    pub const fn bumps_version(&self) -> bool {
        !matches!(
            self,
            Self::NumbersGiven { .. }
                | Self::CasesUpToDate { .. }
                | Self::KeyCreated(_)
                | Self::StartedStrict
        )
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    /// The directory's version after the command. It is unchanged if the command changed nothing.
    Version(u64),
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The number of changes made to the directory.
    pub version: u64,
    /// The number of case number blocks allocated so far.
    #[serde(with = "Since::<4>")]
    pub blocks: u64,
    /// The feature level up to which all cases have been upgraded, or 0 if no upgrade has finished yet.
    #[serde(with = "Since::<4>")]
    pub cases_level: u32,
    /// True if the strict defaults apply. See [`super::Directory::is_strict`].
    #[serde(with = "Since::<9>")]
    pub strict: bool,
    #[serde(with = "Since::<9>")]
    pub key: Option<ClusterKey>,
}

/// A directory entry, stored as a part named `office:<code>`, `window:<office>:<number>`, `person:<id>`,
/// `queue-settings:<office>`, `special-days:<office>`, `absences:<id>` or `grant:<kind>:<id>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Office(Arc<Office>),
    Window(Arc<Window>),
    Person(Arc<Person>),
    QueueSettings(Arc<QueueSettings>),
    SpecialDays(Arc<SpecialDays>),
    Grant(Arc<Grant>),
    Retention(Arc<RetentionRule>),
    PrivacySettings(Arc<retention::Settings>),
    TermsConfirmed { generation: u64 },
    Absences(Arc<Absences>),
}
