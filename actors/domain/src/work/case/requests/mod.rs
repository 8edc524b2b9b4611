//! Requests for data, and their answers.

pub mod charges;
pub mod correspondence;
pub mod exchanges;
pub mod fill;
pub(super) mod internal;
pub mod kinds;
pub(super) mod outbound;
pub mod required;
