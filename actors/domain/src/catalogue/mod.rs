//! The catalogue: services with their terms and document lists, the authorities that provide them, and the
//! production calendars used to compute deadlines (R-C2). It is the single entity `catalogue/region`, loaded
//! from files and validated as a whole. It is versioned, and a case records the version that its deadline was
//! computed with.
//!
//! - [`model`]: the records. [`process`]: what modules add to services. [`calendar`]: working-day arithmetic.
//! - [`editions`]: which edition of a service is in force. [`publish`]: how a load becomes new editions.
//! - [`check`]: validation of a load. [`files`] and [`export`]: the TOML source files. [`entity`]: commands,
//!   events and state.

pub mod calendar;
pub mod check;
mod check_details;
pub mod details;
pub mod editions;
pub mod entity;
pub mod export;
pub mod files;
pub mod model;
pub mod process;
pub mod publish;
mod service_file;

use crate::{entity::RefusalClass, refusal::Reason};

pub use calendar::{
    CALENDAR_NOTICE_DAYS, CatalogueError, DayType, Deadline, DeadlineBasis, Pause, ServiceDeadlines,
};
pub use check::Problem;
pub use check_details::form_problem;
pub use details::{Fee, FeeExemption, FeePayee, Ground, PartyRole, Route, ServiceDetails};
pub use editions::{Edition, Expected, region_day};
pub use entity::{Catalogue, Command, Event, Load, Part, Reply, Root};
pub use files::SourceFile;
pub use model::{
    Authority, Calendar, CalendarKey, DayKind, DocumentForm, DocumentKind, DocumentNeed, Holiday, InSet,
    MovedDay, ReceiverKind, Service, ServiceTerms, Source, Storage, SuspensionReason, Term, Text,
};
pub use process::{GroupSpec, Process, RequestSpec, SEQUENTIAL_MAX, SendOrder, Wait};
pub use publish::{Publication, ServiceProblem};

/// The id of the single catalogue entity.
pub const ENTITY_ID: &str = "region";

/// No production calendar is loaded for a year that a deadline needs. A missing year is never guessed.
pub const CALENDAR_YEAR_MISSING: Reason = Reason {
    code: "CALENDAR_YEAR_MISSING",
    class: RefusalClass::FailedPrecondition,
    text_ru: "Не загружен производственный календарь: срок не может быть вычислен",
    text_en: "No production calendar is loaded for a year the deadline needs",
};
/// The date is outside the range that can be computed.
pub const DATE_OUT_OF_RANGE: Reason = Reason {
    code: "DATE_OUT_OF_RANGE",
    class: RefusalClass::FailedPrecondition,
    text_ru: "Дата выходит за допустимые пределы",
    text_en: "The date is out of range",
};
/// A load has errors and was refused as a whole. The details give each file, line and key with what was
/// expected.
pub const CATALOGUE_INVALID: Reason = Reason {
    code: "CATALOGUE_INVALID",
    class: RefusalClass::InvalidArgument,
    text_ru: "Каталог не загружен: в нём есть ошибки",
    text_en: "The catalogue has errors and was not loaded; details give each location and expected value",
};
/// A load contained no records.
pub const CATALOGUE_EMPTY_LOAD: Reason = Reason {
    code: "CATALOGUE_EMPTY_LOAD",
    class: RefusalClass::InvalidArgument,
    text_ru: "В загрузке нет ни одной услуги, органа или календаря",
    text_en: "The import contains no service, authority or calendar",
};
/// Somebody published another edition of the service after the caller had read it.
pub const SERVICE_CHANGED: Reason = Reason {
    code: "SERVICE_CHANGED",
    class: RefusalClass::FailedPrecondition,
    text_ru: "Пока вы работали, опубликована другая редакция этой услуги",
    text_en: "Another edition of the service was published in the meantime",
};
/// A new service has the code of an existing one.
pub const SERVICE_EXISTS: Reason = Reason {
    code: "SERVICE_EXISTS",
    class: RefusalClass::FailedPrecondition,
    text_ru: "Услуга с таким кодом уже есть: выберите другой код",
    text_en: "A service with this code already exists",
};

/// All reasons defined in this module, for `docs/client-developer/reasons.md`.
pub const REASONS: &[Reason] = &[
    CALENDAR_YEAR_MISSING,
    DATE_OUT_OF_RANGE,
    CATALOGUE_INVALID,
    CATALOGUE_EMPTY_LOAD,
    SERVICE_CHANGED,
    SERVICE_EXISTS,
];
