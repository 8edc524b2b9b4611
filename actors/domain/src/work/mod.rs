//! The work of an office: queues, transfers, complaints and cases.

pub mod case;
pub mod complaint;
pub mod queue;
pub mod transfer;
