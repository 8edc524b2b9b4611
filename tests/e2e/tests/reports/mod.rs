//! Tests reports, quality ratings, the call centre and publication on three real nodes.

mod contents;
mod day;
mod early_warnings;
mod publication;
mod ratings;
mod spreadsheets;
mod telephone;
