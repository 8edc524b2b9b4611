//! Handlers of `okno.v1.AppointmentService`, with which anybody books a visit and follows a ticket on the public
//! pages. The queue enforces the bounds on abuse within an office; the limits here span all offices, and are in
//! this node's memory only.

mod reads;

use crate::{
    attempts::{AttemptLimiter, address_key},
    backend::{Backend, unexpected_reply},
    call::{Call, NodeWrite, WriteCall},
    failure::{Failure, Result},
    features::{
        applicants::{ReceiptLimiters, as_portal, verify_receipt, visit_purpose},
        queue::convert::moment_from,
    },
    lookup::office_unknown,
    rpc::Routes,
    wire::required,
};
use okno_domain::{
    entity::{EntityRef, Kind},
    notice,
    queue::{
        Booking, Command, GuestBooking, GuestCommand, Hindrance, Purpose, Queue, Recipient, Reply, Subset,
    },
    refusal::{BOOKING_QUOTA, BOOKING_UNKNOWN, PHONE_CODE_WRONG, refuse},
};
use okno_proto::v1;
use serde::Deserialize;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The calls that one address may make to a node: reads in a minute, and changes in an hour.
const READS_PER_MINUTE: u32 = 300;
const CHANGES_PER_HOUR: u32 = 120;
/// The codes that one telephone number may be sent through a node in an hour, for all offices together.
const CODES_PER_HOUR: u32 = 10;
/// The maximum size in bytes of anything that a visitor types, and of a link.
const INPUT_BYTES_MAX: usize = 200;

struct Shared {
    receipts: ReceiptLimiters,
    reads: AttemptLimiter,
    changes: AttemptLimiter,
    codes: AttemptLimiter,
    /// The beginning of the address of a booking's page, or empty if the region has no public address.
    page: String,
}

/// Registers the handlers of `okno.v1.AppointmentService`.
pub fn routes(routes: &mut Routes, receipts: ReceiptLimiters, public_address: &str) {
    let shared = Shared {
        receipts,
        reads: AttemptLimiter::per(READS_PER_MINUTE, Duration::from_secs(60)),
        changes: AttemptLimiter::new(CHANGES_PER_HOUR),
        codes: AttemptLimiter::new(CODES_PER_HOUR),
        page: if public_address.is_empty() {
            String::new()
        } else {
            format!("{public_address}/public/booking/")
        },
    };
    routes
        .online()
        .with(Arc::new(shared))
        .unary(reads::list_offices)
        .unary(reads::list_times)
        .unary(reads::get_appointment)
        .unary(reads::get_place)
        .write(send_code)
        .write(book)
        .write(move_to)
        .write(cancel);
}

/// Counts a call against a limit, or refuses it.
fn admit(limiter: &AttemptLimiter, key: &str) -> Result<()> {
    let now = Instant::now();
    limiter.check(key, now).map_err(|_| Failure::Refused(refuse(BOOKING_QUOTA).with("limit", "requests")))?;
    limiter.record_failure(key, now);
    Ok(())
}

fn short(field: &str, text: &str) -> Result<()> {
    if text.len() > INPUT_BYTES_MAX {
        return Err(Failure::field(field, "слишком длинно", "expected at most 200 bytes"));
    }
    Ok(())
}

fn booking_unknown() -> Failure {
    Failure::Refused(refuse(BOOKING_UNKNOWN))
}

/// What a visit is for, and where.
struct Subject {
    office: String,
    purpose: Purpose,
    service: String,
    case_number: String,
}

/// The recipient in the body of a text message.
#[derive(Deserialize)]
struct Addressed {
    to: String,
}

impl Backend {
    /// Returns the office and the guest's id that a booking's link names.
    fn open_link(&self, link: &str) -> Result<(String, u64)> {
        short("link", link)?;
        let world = self.query.world();
        let opened = world.directory.key().and_then(|key| key.open_booking_link(link));
        opened.map(|(office, id)| (office.to_owned(), id)).ok_or_else(booking_unknown)
    }

    fn guest_booking(&self, office: &str, id: u64) -> Result<(Booking, Option<Hindrance>)> {
        let found = self.blocking_read(|| {
            self.read_queue(office, Subset::Slots, |queue, context| {
                queue.guest_booking(id).map(|booking| (booking.clone(), queue.hindrance(booking, context)))
            })
        });
        found?.ok_or_else(booking_unknown)
    }

    /// Returns the number to which a booking's messages go, or an empty string. Only their bodies have it.
    fn phone_of(&self, office: &str, booking: &Booking) -> Result<String> {
        let name = &booking.booking;
        let body = self.blocking_read(|| {
            self.read_queue(office, Subset::Texts(name.day), |queue, _| queue.text_of(name).cloned())
        })?;
        let bytes = body.map(|body| self.body_bytes(&body)).transpose()?.flatten();
        let order = bytes.and_then(|bytes| serde_json::from_slice::<Addressed>(&bytes).ok());
        Ok(order.map(|order| order.to).unwrap_or_default())
    }

    fn office_to_book(&self, typed: &str) -> Result<String> {
        short("office", required("office", typed)?)?;
        let world = self.query.world();
        // An old link to a closed office leads to its successor.
        let office =
            world.directory.office_typed(typed).and_then(|office| world.directory.serving(&office.code));
        let office = office.map(|office| office.code.clone());
        office.ok_or_else(|| office_unknown(&world.directory, typed))
    }
}

impl WriteCall {
    pub(crate) async fn guest_command(
        &self,
        office: &str,
        command: GuestCommand,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        let target = EntityRef { kind: Kind::Queue, id: office.to_owned() };
        self.with_request(as_portal(self.request.clone()))
            .command_to::<Queue>(target, Command::Guest(command))
            .await
    }
}

async fn subject_of(call: &Call, shared: &Shared, subject: v1::AppointmentSubject) -> Result<Subject> {
    if !subject.link.is_empty() {
        let (office, id) = call.open_link(&subject.link)?;
        let (booking, _) = call.guest_booking(&office, id)?;
        return Ok(Subject {
            office,
            purpose: booking.purpose,
            service: booking.service,
            case_number: String::new(),
        });
    }
    if subject.receipt.is_some() {
        let (case, number) = verify_receipt(call, &shared.receipts, subject.receipt.as_ref()).await?;
        return Ok(Subject {
            office: case.applicant_office(&call.query.world().directory).to_owned(),
            purpose: visit_purpose(&case),
            service: case.head().service.clone(),
            case_number: number.to_string(),
        });
    }
    short("subject.service", required("subject.service", &subject.service)?)?;
    let office = call.office_to_book(&subject.office)?;
    Ok(Subject { office, purpose: Purpose::Apply, service: subject.service, case_number: String::new() })
}

async fn send_code(
    call: NodeWrite,
    shared: Arc<Shared>,
    message: v1::SendAppointmentCodeRequest,
) -> Result<v1::SendAppointmentCodeResponse> {
    short("phone", &message.phone)?;
    let address = address_key(&call.context);
    admit(&shared.changes, &address)?;
    if let Some(number) = notice::mobile(&message.phone) {
        admit(&shared.codes, &number)?;
    }
    call.read_barrier(None).await?;
    let office = call.office_to_book(&message.office)?;
    let command = GuestCommand::SendCode { phone: message.phone, address };
    let (_, meta) = call.guest_command(&office, command).await?;
    Ok(v1::SendAppointmentCodeResponse { meta })
}

async fn book(
    call: NodeWrite,
    shared: Arc<Shared>,
    message: v1::BookAppointmentRequest,
) -> Result<v1::BookAppointmentResponse> {
    short("phone", &message.phone).and(short("code", &message.code))?;
    let (subject, slot_ms) = (message.subject.unwrap_or_default(), moment_from("slot", message.slot)?);
    if !subject.link.is_empty() {
        return Err(Failure::field(
            "subject.link",
            "только для переноса",
            "expected none: use MoveAppointment",
        ));
    }
    let address = address_key(&call.context);
    admit(&shared.changes, &address)?;
    call.read_barrier(None).await?;
    call.ensure_key().await;
    let Subject { office, purpose, service, case_number } = subject_of(&call, &shared, subject).await?;
    let to = Recipient { phone: message.phone, page: shared.page.clone() };
    let booking = GuestBooking { purpose, service, slot_ms, case_number, address, code: message.code, to };
    match call.guest_command(&office, GuestCommand::Book(Box::new(booking))).await? {
        (Reply::Booking(booking), meta) => {
            let world = call.query.world();
            let (key, guest) = world.directory.key().zip(booking.guest).ok_or_else(unexpected_reply)?;
            Ok(v1::BookAppointmentResponse { meta, link: key.booking_link(&office, guest.id) })
        }
        (Reply::CodeWrong { guesses_left }, _) => {
            Err(Failure::Refused(refuse(PHONE_CODE_WRONG).with("guesses_left", guesses_left.to_string())))
        }
        _ => Err(unexpected_reply()),
    }
}

async fn move_to(
    call: NodeWrite,
    shared: Arc<Shared>,
    message: v1::MoveAppointmentRequest,
) -> Result<v1::MoveAppointmentResponse> {
    let slot_ms = moment_from("slot", message.slot)?;
    admit(&shared.changes, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let (office, id) = call.open_link(&message.link)?;
    let (booking, _) = call.guest_booking(&office, id)?;
    let to = Recipient { phone: call.phone_of(&office, &booking)?, page: shared.page.clone() };
    let (_, meta) = call.guest_command(&office, GuestCommand::Move { id, slot_ms, to }).await?;
    Ok(v1::MoveAppointmentResponse { meta })
}

async fn cancel(
    call: NodeWrite,
    shared: Arc<Shared>,
    message: v1::CancelAppointmentRequest,
) -> Result<v1::CancelAppointmentResponse> {
    // Cancelling counts as a read, so that an address that has used up its changes can still free its slots.
    admit(&shared.reads, &address_key(&call.context))?;
    call.read_barrier(None).await?;
    let (office, id) = call.open_link(&message.link)?;
    let (_, meta) = call.guest_command(&office, GuestCommand::Cancel { id }).await?;
    Ok(v1::CancelAppointmentResponse { meta })
}
