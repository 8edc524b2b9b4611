//! Tools for operators: metrics, logs, traces, configuration checks and the demo.

mod check_files;
mod dev;
mod observability;
mod traces;
