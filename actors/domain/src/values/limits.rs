//! The limits that several kinds of entity check.

pub use okno_application::limits::APPLICANTS_MAX;
pub(crate) use okno_application::limits::CODE_MAX;

/// The maximum number of documents per case, including removed ones. It bounds memory and is far above the
/// largest real set.
pub const DOCUMENTS_MAX: u32 = 500;

/// The maximum length of an external queue system's name.
pub(crate) const SYSTEM_MAX: usize = 32;
