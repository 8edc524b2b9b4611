//! The commands that set up a region's services, offices and staff, and report on them.

pub(super) mod absences;
pub(super) mod catalogue;
pub(super) mod catalogue_import;
pub(super) mod catalogue_load;
pub(super) mod catalogue_prefixes;
pub(super) mod directory;
pub(super) mod early_warnings;
mod mapping;
pub(super) mod migration;
pub(super) mod offices;
pub(super) mod register_import;
pub(super) mod registers;
pub(super) mod reports;
