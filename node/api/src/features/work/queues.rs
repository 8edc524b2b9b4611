//! The handler of `CountWork`.

use crate::{
    call::ReadCall,
    failure::Result,
    wire::{to_wire, wire_enum},
};
use jiff::civil::Date;
use okno_domain::{case::todo::Queue, level};
use okno_proto::v1::{self, WorkQueue};
use okno_runtime::query::registers::ComplaintFilter;

/// The number at which counting stops, so that a count costs the same however long its queue is.
const COUNT_MAX: usize = 100;

wire_enum! { Queue = WorkQueue { Inbox, Accept, Correct, Send, Decide, Prepare, Call, EndStorage, Dispute, Return } }

pub async fn count_work(call: ReadCall, message: v1::CountWorkRequest) -> Result<v1::CountWorkResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.readable_office(&message.office).await?;
    call.platform.expect_replicated(&office)?;
    let mut response = v1::CountWorkResponse { meta: call.read_meta(), ..Default::default() };
    if call.query.world().directory.cases_level() < level::TASKS {
        return Ok(response);
    }
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    let (caller, world) = (call.caller(), call.query.world());
    call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        for queue in Queue::ALL {
            let cases = count(snapshot.queued(queue, &office, COUNT_MAX)?.len());
            response.queues.push(v1::WorkQueueCount { queue: to_wire(&queue), cases });
        }
        let pending = ComplaintFilter {
            office: Some(&office),
            from: Date::MIN,
            to: Date::MAX,
            open_only: false,
            pending_only: true,
        };
        let complaints = snapshot.complaints(pending, None, COUNT_MAX)?.items;
        // Nobody learns of a complaint against themselves.
        let visible = complaints.iter().filter(|(_, one)| !one.is_against(&caller.id, &world.directory));
        response.complaints = count(visible.count());
        Ok(())
    })?;
    Ok(response)
}
