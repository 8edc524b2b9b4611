//! A sample of each record stored for an imported case, for the golden files.

use crate::{application_samples::encoded, node::START_MS};
use okno_domain::{
    case::{DueDates, Event, Lifecycle, Markers, Part, import::Imported},
    catalogue::{Deadline, ServiceDeadlines},
    time::local_date,
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

pub fn records() -> Vec<Record> {
    let last = Deadline { date: local_date(START_MS, 0), provisional: None };
    let imported = Arc::new(Imported {
        old_number: "МФЦ-12/26".into(),
        life: Lifecycle::AtAuthority { since_ms: START_MS },
        due: DueDates {
            accepted_ms: START_MS,
            accepted_on: last.date,
            catalogue_version: 1,
            deadlines: ServiceDeadlines { execution: last.clone(), ready: last },
            verified: true,
            transfer: None,
        },
        marks: Markers { deadline_near_ms: Some(START_MS), ..Markers::default() },
        on_portal: true,
    });
    vec![
        encoded(RecordKind::Event, &Event::Imported(imported.clone())),
        encoded(RecordKind::Part, &Part::Imported(imported)),
    ]
}
