//! Expected waits, for tickets, boards and the public pages (R-Q3).

use crate::{backend::Backend, call::ReadCall, failure::Result, wire::required};
use jiff::civil::Date;
use okno_domain::{
    entity::{Context, Entity},
    queue::{Queue, Subset},
    time::{local_date, plus_days},
};
use okno_infra::identity;
use okno_proto::v1;
use okno_storage::error::StorageError;
use std::sync::Arc;

/// The number of days ahead in which the public pages look for free times, if the office's horizon is longer.
const DAYS_AHEAD_MAX: u16 = 62;

impl Backend {
    pub(super) fn office_day(&self, office: &str) -> Date {
        let offset =
            self.query.world().directory.office(office).map_or(0, |office| office.utc_offset_minutes);
        local_date(self.wall_ms(), offset)
    }

    /// Loads a subset of an office's queue and runs `read` on it at the present time. It blocks.
    pub(crate) fn read_queue<T>(
        &self,
        office: &str,
        subset: Subset,
        read: impl FnOnce(&Queue, &Context<'_>) -> T,
    ) -> Result<T, StorageError> {
        let queue =
            self.query.queue(office, subset)?.map_or_else(|| Queue::empty(office), |found| found.value);
        let directory = self.query.world().directory.clone();
        // Replicated time stands still for up to a minute while nothing is written.
        let now_ms = self.wall_ms();
        Ok(self
            .with_queue_context(office, &directory, |context| read(&queue, &Context { now_ms, ..*context })))
    }

    /// Like [`Self::read_queue`], with all that a forecast needs.
    pub(crate) fn read_hall<T>(
        &self,
        office: &str,
        read: impl FnOnce(&Queue, &Context<'_>) -> T,
    ) -> Result<T, StorageError> {
        self.read_queue(office, Subset::Forecast(self.office_day(office)), read)
    }

    /// Returns the days for which the public pages offer an office's times.
    pub(crate) fn bookable_days(&self, office: &str) -> Vec<Date> {
        let world = self.query.world();
        let (booking, today) = (&world.directory.queue_settings(office).booking, self.office_day(office));
        let days = (0..=booking.horizon_days.min(DAYS_AHEAD_MAX)).filter(|_| booking.enabled);
        days.map(|days| plus_days(today, i32::from(days))).collect()
    }

    /// Returns the first slot that `first_of` finds on any bookable day. It blocks, and loads one day at a time.
    pub(crate) fn nearest_slot(
        &self,
        office: &str,
        first_of: impl Fn(&Queue, Date, &Context<'_>) -> Option<i64>,
    ) -> Result<Option<i64>, StorageError> {
        for day in self.bookable_days(office) {
            let first = self.read_queue(office, Subset::Bookings(Some(day)), |queue, context| {
                if queue.takes_guests(context) { first_of(queue, day, context) } else { None }
            })?;
            if first.is_some() {
                return Ok(first);
            }
        }
        Ok(None)
    }
}

pub(crate) async fn get_waits(
    call: ReadCall,
    public_address: Arc<str>,
    message: v1::GetWaitsRequest,
) -> Result<v1::GetWaitsResponse> {
    let office = call.resolve_office(required("office", &message.office)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    if call.caller().kind == identity::Kind::Board {
        call.check_device(&office)?;
    } else {
        call.check_office(&office)?;
    }
    call.expect_office(&office).await?;
    call.platform.expect_replicated(&office)?;
    let meta = call.read_meta();
    // The public pages do not know the tickets that an offline office issues.
    let has_page = !public_address.is_empty() && call.platform.office().is_none();
    let answer = |queue: &Queue, hall: &Context<'_>| {
        let forecast = queue.forecast(hall);
        let waiting = forecast.waiting.iter().map(|(ticket, minutes)| v1::TicketWait {
            number: ticket.ticket.number.clone(),
            expected_minutes: *minutes,
            ahead: 0,
            outside_number: if call.earlier.outside_events_at_arrival { "" } else { ticket.outside_number() }
                .to_owned(),
        });
        let own = queue.tickets().find(|ticket| has_page && ticket.ticket.number == message.number);
        let link = own.zip(hall.directory.key()).map(|(ticket, key)| key.place_link(&office, &ticket.ticket));
        v1::GetWaitsResponse {
            meta,
            waiting: waiting.collect(),
            newcomer_minutes: forecast.newcomer_minutes,
            place_url: link.map(|link| format!("{public_address}/public/place/{link}")).unwrap_or_default(),
        }
    };
    call.blocking_read(|| call.read_hall(&office, answer))
}
