//! The reads of `okno.v1.AppointmentService`. Every field is listed explicitly, because anybody may call them.

use super::{Shared, Subject, admit, short, subject_of};
use crate::{
    attempts::address_key,
    backend::Backend,
    call::NodeCall,
    failure::{Failure, Result},
    features::queue::convert,
    wire::{date_opt, required, timestamp},
};
use okno_domain::{
    directory::Office,
    entity::Context,
    level,
    queue::{Purpose, Queue, Subset, TicketState, guests::confirms_phones},
    refusal::{SERVICE_UNKNOWN, TICKET_UNKNOWN, refuse},
};
use okno_proto::v1;
use std::sync::Arc;

/// The maximum number of offices in a response, which bounds its cost and the size of the page.
const OFFICES_MAX: usize = 40;

fn office(office: &Office) -> v1::AppointmentOffice {
    v1::AppointmentOffice {
        code: office.code.clone(),
        name: office.name.clone(),
        address: office.address.clone(),
        phone: office.details.phone.clone(),
        utc_offset_minutes: office.utc_offset_minutes,
        nearest_slot: None,
    }
}

impl Backend {
    fn appointment_office(&self, code: &str) -> Option<v1::AppointmentOffice> {
        self.query.world().directory.office(code).map(office)
    }

    /// Returns the name under which the site lists a service: its short name, if it has one.
    fn appointment_service(&self, code: &str) -> Option<v1::Text> {
        let world = self.query.world();
        let service =
            world.catalogue.service_on(code, self.catalogue_day()).or(world.catalogue.service(code))?;
        let name =
            Some(&service.details.short_name).filter(|name| !name.ru.is_empty()).unwrap_or(&service.name);
        Some(v1::Text { ru: name.of(false).to_owned(), en: name.of(true).to_owned() })
    }

    /// Returns true if the cluster's feature level lets visitors book on the public pages.
    pub(crate) fn books_guests(&self) -> bool {
        level::allows(self.platform.level(), level::VISITORS)
    }
}

pub(super) async fn list_offices(
    call: NodeCall,
    shared: Arc<Shared>,
    message: v1::ListAppointmentOfficesRequest,
) -> Result<v1::ListAppointmentOfficesResponse> {
    short("service", required("service", &message.service)?).and(short("find", &message.find))?;
    admit(&shared.reads, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let (meta, world, service) = (call.read_meta(), call.query.world(), message.service.as_str());
    let service_name =
        call.appointment_service(service).ok_or_else(|| Failure::Refused(refuse(SERVICE_UNKNOWN)))?;
    let plain = |text: &str| text.to_lowercase().replace('ё', "е");
    let (words, today) = (plain(&message.find), call.catalogue_day());
    let mut matching = world.directory.open_offices().filter(|one| {
        let text = plain(&format!("{} {}", one.name, one.address));
        words.split_whitespace().all(|word| text.contains(word))
            && world.catalogue.offered(service, (&world.directory, &one.code), today).is_ok()
    });
    let mut offices = Vec::new();
    for one in matching.by_ref().take(OFFICES_MAX) {
        let nearest = call.blocking_read(|| {
            call.nearest_slot(&one.code, |queue, day, context| {
                queue.free_slots_for((Purpose::Apply, service), day, 1, context).first().copied()
            })
        })?;
        let nearest_slot = nearest.filter(|_| call.books_guests()).and_then(timestamp);
        offices.push(v1::AppointmentOffice { nearest_slot, ..office(one) });
    }
    offices.sort_by_key(|one| one.nearest_slot.map_or(i64::MAX, |slot| slot.seconds));
    let truncated = matching.next().is_some();
    Ok(v1::ListAppointmentOfficesResponse { meta, service_name: Some(service_name), offices, truncated })
}

pub(super) async fn list_times(
    call: NodeCall,
    shared: Arc<Shared>,
    message: v1::ListAppointmentTimesRequest,
) -> Result<v1::ListAppointmentTimesResponse> {
    let wanted = date_opt("day", &message.day)?;
    admit(&shared.reads, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let meta = call.read_meta();
    let Subject { office, purpose, service, case_number } =
        subject_of(&call, &shared, message.subject.unwrap_or_default()).await?;
    let service_name =
        call.appointment_service(&service).ok_or_else(|| Failure::Refused(refuse(SERVICE_UNKNOWN)))?;
    let (level_low, bookable) = (!call.books_guests(), call.bookable_days(&office));
    let answer = |queue: &Queue, hall: &Context<'_>| {
        let open = if level_low { !case_number.is_empty() } else { queue.takes_guests(hall) };
        let free = |day, most| queue.free_slots_for((purpose, service.as_str()), day, most, hall);
        let offered = |day| {
            purpose != Purpose::Apply
                || hall.catalogue.offered(&service, (hall.directory, &office), day).is_ok()
        };
        let days: Vec<_> =
            bookable.into_iter().filter(|day| open && offered(*day) && !free(*day, 1).is_empty()).collect();
        let day = wanted.filter(|day| days.contains(day)).or(days.first().copied());
        v1::ListAppointmentTimesResponse {
            meta,
            office: call.appointment_office(&office),
            service_name: Some(service_name),
            days: days.iter().map(ToString::to_string).collect(),
            day: day.map(|day| day.to_string()).unwrap_or_default(),
            slots: day.into_iter().flat_map(|day| free(day, usize::MAX)).filter_map(timestamp).collect(),
            confirms_phone: !level_low && confirms_phones(hall),
            level_low,
        }
    };
    call.blocking_read(|| call.read_queue(&office, Subset::Slots, answer))
}

pub(super) async fn get_appointment(
    call: NodeCall,
    shared: Arc<Shared>,
    message: v1::GetAppointmentRequest,
) -> Result<v1::GetAppointmentResponse> {
    admit(&shared.reads, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (office, id) = call.open_link(&message.link)?;
    let (booking, hindrance) = call.guest_booking(&office, id)?;
    let settings = world.directory.queue_settings(&office);
    Ok(v1::GetAppointmentResponse {
        meta,
        booking: Some(v1::Booking {
            reference: String::new(),
            ..convert::booking(&office, &booking, hindrance)
        }),
        office: call.appointment_office(&office),
        service_name: call.appointment_service(&booking.service),
        minutes: u32::from(settings.step_minutes(&booking.service)),
        early_minutes: u32::from(settings.booking.early_minutes),
        moves: booking.guest.map_or(0, |guest| u32::from(guest.moves)),
        texted: booking.guest.is_some_and(|guest| guest.phone.is_some()),
    })
}

pub(super) async fn get_place(
    call: NodeCall,
    shared: Arc<Shared>,
    message: v1::GetPlaceRequest,
) -> Result<v1::GetPlaceResponse> {
    short("link", &message.link)?;
    admit(&shared.reads, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let unknown = || Failure::Refused(refuse(TICKET_UNKNOWN));
    let opened = world.directory.key().and_then(|key| key.open_place_link(&message.link));
    let (office, name) = opened.ok_or_else(unknown)?;
    let answer = |queue: &Queue, hall: &Context<'_>| {
        let ticket = queue.ticket(&name)?;
        let mut wait = v1::TicketWait { number: name.number.clone(), ..Default::default() };
        let mut place =
            v1::GetPlaceResponse { meta, office: call.appointment_office(office), ..Default::default() };
        if !queue.is_offline() {
            place.state = convert::state(&ticket.state).into();
            place.window = ticket.state.window().unwrap_or_default().to_owned();
            if ticket.state == TicketState::Waiting {
                let own = queue.forecast(hall).waiting.into_iter().find(|(one, _)| one.ticket == name);
                wait.expected_minutes = own.and_then(|(_, minutes)| minutes);
                wait.ahead = queue.ahead_of(ticket, hall);
                if ticket.booking.is_some() && ticket.wait_from_ms > hall.now_ms {
                    place.booked_for = timestamp(ticket.wait_from_ms);
                }
            }
        }
        Some(v1::GetPlaceResponse { wait: Some(wait), ..place })
    };
    call.blocking_read(|| call.read_hall(office, answer))?.ok_or_else(unknown)
}
