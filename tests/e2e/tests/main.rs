//! End-to-end tests against clusters of real processes. Each module is an area: `make e2e AREA=office` runs one.

#![allow(clippy::unwrap_used, reason = "a panic in a test helper fails the test that calls it")]

mod api;
mod browser;
mod channels;
mod documents;
mod failures;
mod life;
mod membership;
mod office;
mod operations;
mod pages;
mod releases;
mod reports;
mod security;
mod services;
mod state_systems;
mod support;
