//! The entities that the work of an office relies on.

pub mod account;
pub mod canary;
pub mod channel;
pub mod draft;
pub mod entry;
pub mod file;
pub mod form;
pub mod guide;
pub mod register;
pub mod reporting;
pub mod signatory;
