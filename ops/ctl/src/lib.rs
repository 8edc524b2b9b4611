//! `oknoctl`, the command line for operators and administrators (R-O1), and its benchmark.

pub mod bench;
pub mod cli;
pub mod deploy;
pub mod sample;
