//! Integration tests of `okno-storage`. They form one binary, because each binary is linked separately.

mod apply;
mod common;
mod erasure;
mod files;
mod golden;
mod identity;
mod log;
mod members;
mod priority;
mod recover;
mod releases;
mod rocks;
mod scrub;
mod snapshot;
