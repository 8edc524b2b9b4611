//! The catalogue: services with their terms and document lists, the authorities that provide them, and the
//! production calendars used to compute deadlines (R-C2). It is the single entity `catalogue/region`, loaded
//! from files and validated as a whole. It is versioned, and a case records the version that its deadline was
//! computed with.
//!
//! - [`model`]: the records. [`process`]: what modules add to services. [`calendar`]: working-day arithmetic.
//! - [`editions`]: which edition of a service is in force. [`publish`]: how a load becomes new editions.
//! - [`check`]: validation of a load. [`files`]: the TOML source files. [`entity`]: commands,
//!   events and state.

pub mod agreement;
pub mod calendar;
pub(crate) mod calendar_review;
pub mod check;
mod check_details;
pub mod details;
pub mod editions;
pub mod entity;
pub mod files;
pub mod model;
pub mod process;
pub mod publish;
pub mod rating;
pub mod register;
mod rules;
mod service_file;

pub use calendar::{
    CALENDAR_NOTICE_DAYS, CatalogueError, DayType, Deadline, DeadlineBasis, Pause, ServiceDeadlines,
};
pub use calendar_review::CalendarReview;
pub use check::Problem;
pub use check_details::form_problem;
pub use details::{Fee, FeeExemption, FeePayee, Ground, PartyRole, Route, ServiceDetails};
pub use editions::{Dated, Edition, Expected, region_day};
pub use entity::{Catalogue, Command, Event, Load, Part, Records, Reply, Root};
pub use files::SourceFile;
pub use model::{
    Authority, Calendar, CalendarKey, DayKind, DocumentForm, DocumentKind, DocumentNeed, Holiday, InSet,
    MovedDay, ReceiverKind, Service, ServiceTerms, Source, Storage, SuspensionReason, Term, Text,
};
pub use process::{GroupSpec, Process, RequestSpec, SEQUENTIAL_MAX, SendOrder, Wait};
pub use publish::{Publication, ServiceProblem};

/// The id of the single catalogue entity.
pub const ENTITY_ID: &str = "region";
