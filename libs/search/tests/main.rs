//! Tests the search on the shipped catalogue and on made-up official names.

mod everyday;
mod ranking;
