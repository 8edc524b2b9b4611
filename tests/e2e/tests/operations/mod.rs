//! Tools for operators: metrics, logs, traces, configuration checks and the demo.

mod check_files;
mod deploy;
mod dev;
mod doctor;
mod live;
mod observability;
mod standby;
mod traces;
