//! Warns before a term reaches a year without a production calendar. The leader raises the alarm.

use okno_api::backend::Backend;
use okno_cluster::{ClusterHandle, api::Proposer};
use okno_domain::{catalogue::CALENDAR_NOTICE_DAYS, time::local_date};
use okno_infra::alarms::{Alarms, Duty, kinds::CALENDAR_MISSING};
use std::{sync::Arc, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Updates the alarm until the node stops.
pub async fn run(backend: Arc<Backend>, cluster: Arc<ClusterHandle>, alarms: Arc<Alarms>) {
    while backend.stop.run_until_cancelled(tokio::time::sleep(POLL_INTERVAL)).await.is_some() {
        alarms.progress(Duty::quick("calendar checks"));
        let missing = cluster.role().leading_term().and_then(|_| {
            let (world, today) = (backend.query.world(), local_date(backend.query.applied().1, 0));
            let regions = world.directory.offices().map(|office| office.region.as_str()).collect();
            world.catalogue.expect_calendars_ahead(today, &regions).err()
        });
        let text = |missing| {
            format!("there is {missing}, which a term needs now or within {CALENDAR_NOTICE_DAYS} days")
        };
        alarms.set(CALENDAR_MISSING, missing.map(text));
    }
}
