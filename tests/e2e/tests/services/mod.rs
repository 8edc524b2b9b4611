//! The daily work of a centre: cases, the queue, calendars, the directory and workstations.

mod applications;
mod calendars;
mod claims;
mod combinations;
mod editions;
mod endings;
mod entrances;
mod first_office;
mod following;
mod main_job;
mod midnight;
pub mod migration;
mod parties;
mod queue;
mod receptions;
mod search;
mod shares;
mod take_back;
mod work;
mod workstations;
