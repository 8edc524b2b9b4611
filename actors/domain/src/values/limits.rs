//! The limits that several kinds of entity check.

/// The maximum number of documents per case, including removed ones. It bounds memory and is far above the
/// largest real set.
pub const DOCUMENTS_MAX: u32 = 500;

/// The maximum number of applicants per case, enough for a family's joint application.
pub const APPLICANTS_MAX: usize = 8;

/// The maximum length of a system's name. The limits for event ids and external ticket names follow.
pub(crate) const SYSTEM_MAX: usize = 32;

/// The maximum length of codes, in characters.
pub(crate) const CODE_MAX: usize = 64;
