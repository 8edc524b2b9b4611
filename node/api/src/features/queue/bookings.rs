//! Read-only views of booked visits: free slots, the list of bookings, and hindrances (reasons why a visit
//! cannot take place). They use the queue's own rules, but change no booking.

use super::{convert, settings};
use crate::{
    access::grants::outside_rights,
    backend::Backend,
    call::{Call, ReadCall},
    failure::{Failure, Result},
    lookup,
    middleware::CallContext,
    platform::link_needed_for,
    wire::{self, required},
};
use futures::future::join_all;
use jiff::civil::Date;
use okno_domain::{
    directory::{Command, Directory},
    entity::{Context, Entity, EntityRef, EventMeta, Fence, Kind, Origin, Principal},
    grant::{Action, Grant},
    queue::{self, Booking, Purpose, Queue, Subset},
    registry::AnyCommand,
    time::local_date,
};
use okno_infra::identity;
use okno_proto::v1;
use prost::Message;
use std::{sync::Arc, time::Duration};

const PAGE: (u32, u32) = (100, 500);
const REVIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// The set of bookings to count.
#[derive(Debug, Clone, Copy)]
pub enum BookingScope<'a> {
    Office(&'a str),
    /// An office's bookings for its current day.
    Today(&'a str),
    AllOffices,
}

impl Backend {
    fn node_origin(&self) -> Origin {
        let principal = Principal { kind: "node".into(), id: self.node_id.to_string() };
        Origin { principal, workstation: String::new() }
    }

    /// Runs `read` with a domain context for an office's queue, at the applied time and with the given
    /// directory.
    pub(crate) fn with_queue_context<T>(
        &self,
        office: &str,
        directory: &Directory,
        read: impl FnOnce(&Context<'_>) -> T,
    ) -> T {
        read(&Context {
            this: &EntityRef { kind: Kind::Queue, id: office.to_owned() },
            now_ms: self.query.applied().1,
            origin: &self.node_origin(),
            request_id: uuid::Uuid::nil(),
            catalogue: &self.query.world().catalogue,
            directory,
            level: self.platform.level(),
            fence: Fence::default(),
        })
    }

    /// Returns the slots that can be booked now.
    pub(crate) fn free_slots(&self, queue: &Queue, visit: (Purpose, &str), day: Date) -> Vec<i64> {
        let directory = self.query.world().directory.clone();
        self.with_queue_context(queue.office(), &directory, |context| {
            queue.free_slots_for(visit, day, usize::MAX, context)
        })
    }

    /// Refuses booking at an offline office server if the office counts its windows. The cluster goes on booking
    /// meanwhile, and only one side can know which windows are still free.
    pub(crate) fn expect_booking_here(&self, office: &str) -> Result<()> {
        let by_windows = self.query.world().directory.queue_settings(office).booking.capacity.by_windows;
        if by_windows && self.platform.office().is_some() {
            return Err(link_needed_for(
                "Без связи с центром записать нельзя. Посетитель может записаться на сайте или через колл-центр",
                "booking needs the line; the visitor can book on the site or through the call centre",
            ));
        }
        Ok(())
    }

    /// Returns the directory as it would be with different queue settings or without one window, for a
    /// preview. Nothing is committed.
    pub(crate) fn preview_directory(
        &self,
        office: &str,
        settings: Option<v1::QueueSettings>,
        without_window: &str,
    ) -> Result<Arc<Directory>> {
        let present = self.query.world().directory.clone();
        let settings = settings.map(|settings| {
            settings::command(Some(v1::QueueSettings { office: office.to_owned(), ..settings }))
        });
        let mut commands: Vec<Command> = settings.transpose()?.into_iter().collect();
        if !without_window.is_empty() {
            let number = lookup::resolve_window(&present, office, without_window);
            commands.push(Command::RemoveWindow { office: office.to_owned(), number });
        }
        if commands.is_empty() {
            return Ok(present);
        }
        let mut directory = Directory::clone(&present);
        for command in &commands {
            let decision =
                self.with_queue_context(office, &present, |context| directory.decide(command, context));
            let meta = EventMeta { time_ms: self.query.applied().1, origin: self.node_origin() };
            let events = decision.map_err(Failure::Refused)?.events;
            events.iter().for_each(|event| directory.evolve(event, &meta));
        }
        Ok(Arc::new(directory))
    }
}

impl Call {
    /// Returns the number of bookings in `scope` that cannot take place after the committed `change`. Returns
    /// `None` if they cannot be counted, for example because this node has not applied the change in time.
    ///
    /// It also has the queues warn the visitors who get text messages.
    pub(crate) async fn hindered_after(
        &self,
        change: Option<&v1::WriteMeta>,
        scope: BookingScope<'_>,
    ) -> Option<u32> {
        self.wait_applied(change?.applied_index).await.ok()?;
        let directory = self.query.world().directory.clone();
        let today = |office: &str| {
            let offset_minutes = directory.office(office).map_or(0, |office| office.utc_offset_minutes);
            local_date(self.query.applied().1, offset_minutes)
        };
        let offices: Vec<(&str, Option<Date>)> = match scope {
            BookingScope::Office(office) => vec![(office, None)],
            BookingScope::Today(office) => vec![(office, Some(today(office)))],
            BookingScope::AllOffices => {
                directory.offices().map(|office| (office.code.as_str(), None)).collect()
            }
        };
        let (mut hindered, mut reviews) = (0, Vec::new());
        for (office, day) in offices {
            let queue = self.blocking_read(|| self.query.queue(office, Subset::Bookings(day))).ok()?;
            let Some(queue) = queue else { continue };
            let found =
                self.with_queue_context(office, &directory, |context| queue.value.hindered(day, context));
            hindered += found.len();
            if found.iter().any(|(booking, _)| booking.guest.is_some_and(|guest| guest.phone.is_some())) {
                reviews.push(EntityRef { kind: Kind::Queue, id: office.to_owned() });
            }
        }
        // If a review is lost, the queue's next round of text messages finds the same bookings.
        if self.platform.office().is_none() {
            let review = |target| {
                self.internal_command(
                    target,
                    AnyCommand::Queue(queue::Command::ReviewBookings),
                    "",
                    REVIEW_TIMEOUT,
                )
            };
            join_all(reviews.into_iter().map(review)).await;
        }
        u32::try_from(hindered).ok()
    }
}

pub(super) async fn list_bookings(
    call: ReadCall,
    mut message: v1::ListBookingsRequest,
) -> Result<v1::ListBookingsResponse> {
    message.office = call.resolve_office(&message.office);
    let office = message.office.as_str();
    required("office", office)?;
    let day = wire::date_opt("day", &message.day)?;
    let mut filter = format!("{office}\0{}", message.day).into_bytes();
    if message.hindered {
        let query = v1::ListBookingsRequest {
            read: None,
            page_size: 0,
            page_token: String::new(),
            ..message.clone()
        };
        filter.extend(query.encode_to_vec());
    }
    let page = call.page(message.page_size, PAGE, &filter, &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_office(office)?;
    call.record_read(&format!("bookings of {office}"))?;
    let meta = call.read_meta();
    let directory = call.preview_directory(office, message.settings.clone(), &message.without_window)?;
    let queue = call.queue_of(office, Subset::Bookings(day)).await?;
    let queue = queue.map_or_else(|| Queue::empty(office), |read| read.value);
    let (bookings, next_page_token) = call.with_queue_context(office, &directory, |queue_context| {
        let visible = |booking: &&Booking| {
            day.is_none_or(|day| booking.booking.day == day)
                && may_see(&call.context, &directory, booking)
                && (!message.hindered || queue.hindrance(booking, queue_context).is_some())
        };
        let named = queue.bookings().filter(visible).map(|booking| (booking.booking.part_name(), booking));
        let (found, next) = call.page_by_text(&page, &filter, named, |(name, _)| name);
        let found = found.into_iter().map(|(_, booking)| {
            let mut shown = convert::booking(office, booking, queue.hindrance(booking, queue_context));
            let reached = |grant: &Grant| grant.all_cases && grant.covers(office, &booking.service);
            if !is_own(&call.context, booking)
                && !outside_rights(call.caller(), &directory).is_none_or(reached)
            {
                shown.reference.clear();
            }
            shown
        });
        (found.collect(), next)
    });
    Ok(v1::ListBookingsResponse { meta, bookings, next_page_token })
}

/// Returns whether the caller may see other people's visits for a service. A portal sees none, and a connector that
/// only books sees those for the services of its grant.
pub(crate) fn sees_visits(context: &CallContext, directory: &Directory, service: &str) -> bool {
    let covers = |grant: &Grant| {
        [Action::ReadQueues, Action::ReportQueues].into_iter().any(|action| grant.allows(action))
            || grant.services.is_empty()
            || grant.services.contains(service)
    };
    context.caller().kind != identity::Kind::Portal
        && outside_rights(context.caller(), directory).is_none_or(covers)
}

pub(crate) fn may_see(context: &CallContext, directory: &Directory, booking: &Booking) -> bool {
    is_own(context, booking) || sees_visits(context, directory, &booking.service)
}

/// Returns whether the caller made the booking. A booking's reference is free text from its maker, and may
/// contain personal data.
pub(crate) fn is_own(context: &CallContext, booking: &Booking) -> bool {
    let caller = context.caller();
    booking.booked_by.kind == caller.kind.name() && booking.booked_by.id == caller.id.to_string()
}
