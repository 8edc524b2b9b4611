//! Checks and imports bookings.

use super::{admit, as_caller, convert, outcome, preview, row_missing};
use crate::{
    backend::unexpected_reply,
    call::{Call, NodeWrite},
    failure::Result,
};
use okno_domain::{
    entity::{Entity, EntityRef, Kind},
    queue::{Command, Queue, Reply, Subset},
    time::local_date,
};
use okno_proto::v1::{self, ImportEffect};

fn queue_ref(row: &v1::BookingRow) -> EntityRef {
    EntityRef { kind: Kind::Queue, id: row.office.clone() }
}

pub(super) async fn check(call: &Call, row: &v1::BookingRow) -> Result<v1::ImportOutcome> {
    let (old, this) = (convert::old_booking_from(row)?, queue_ref(row));
    let offset = call.query.world().directory.office(&row.office).map_or(0, |one| one.utc_offset_minutes);
    let subset = Subset::Bookings(Some(local_date(old.slot_ms, offset)));
    let queue = call.queue_of(&row.office, subset).await?;
    let queue = queue.map_or_else(|| Queue::empty(&row.office), |read| read.value);
    let decision = preview(call, (&this, &queue), &Command::ImportBooking(Box::new(old)))?;
    let Reply::Booking(booking) = decision.reply else { return Err(unexpected_reply()) };
    if queue.booking(&booking.booking).is_some() {
        return Ok(v1::ImportOutcome {
            number: booking.booking.code.clone(),
            ..outcome(ImportEffect::Unchanged)
        });
    }
    let hindrance = as_caller(call, &this, |domain| Ok(queue.hindrance(&booking, domain)))?;
    let remark = hindrance.map(|_| {
        call.context.language.t(
            "В это время офис закрыт, или услугу не обслуживает ни одно окно",
            "The office is closed at that time, or no window serves the service",
        )
    });
    Ok(v1::ImportOutcome {
        remarks: remark.into_iter().map(str::to_owned).collect(),
        ..outcome(ImportEffect::Created)
    })
}

pub(super) async fn import(
    call: NodeWrite,
    message: v1::ImportBookingRequest,
) -> Result<v1::ImportBookingResponse> {
    call.read_barrier(None).await?;
    admit(&call).await?;
    let row = message.row.ok_or_else(row_missing)?;
    let mut outcome = check(&call, &row).await?;
    let mut meta = call.write_meta(call.platform.applied_index());
    if outcome.effect() == ImportEffect::Created {
        let command = Command::ImportBooking(Box::new(convert::old_booking_from(&row)?));
        match call.command_to::<Queue>(queue_ref(&row), command).await? {
            (Reply::Booking(booking), written) => {
                (outcome.number, meta) = (booking.booking.code.clone(), written)
            }
            _ => return Err(unexpected_reply()),
        }
    }
    Ok(v1::ImportBookingResponse { meta, outcome: Some(outcome) })
}
