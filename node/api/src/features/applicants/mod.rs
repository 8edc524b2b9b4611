//! Handlers of `okno.v1.ApplicantService`, with which applicants track a case and book visits from home. An
//! applicant authenticates with the case number and the code printed beside it on the receipt.

mod guessing;
mod results;

use self::guessing::ReceiptGuard;
use crate::{
    attempts::address_key,
    backend::{Backend, WriteRequest},
    call::{Call, NodeCall, NodeRead},
    failure::{Failure, Result},
    features::{cases, queue},
    lookup::case_unknown,
    rpc::Routes,
    sessions::now_ms,
    wire::{date, timestamp, to_wire},
};
use okno_domain::{
    case::{Case, State},
    entity::{Entity, Principal, RefusalClass},
    number::CaseNumber,
    queue::{BookingState, Command, Purpose, Queue, Subset},
    time::local_date,
    typed,
};
use okno_proto::v1;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The limits on failed receipt checks, which the applicants' and the ratings' calls share.
pub type ReceiptLimiters = Arc<ReceiptGuard>;

pub fn receipt_limiters() -> ReceiptLimiters {
    Arc::default()
}

/// Records a denial and returns the refusal for a caller who has made too many failed attempts.
pub(crate) fn attempts_exhausted(call: &Call, wait: Duration) -> Failure {
    let minutes = wait.as_secs() / 60 + 1;
    call.record_denial("TRIES_EXHAUSTED");
    Failure::refused(
        RefusalClass::PermissionDenied,
        "TRIES_EXHAUSTED",
        &format!("Слишком много неверных попыток. Попробуйте через {minutes} мин."),
        &format!("too many wrong tries: wait {minutes} min"),
    )
}

pub(crate) fn receipt_unknown() -> Failure {
    Failure::refused(
        RefusalClass::NotFound,
        "RECEIPT_UNKNOWN",
        "Такого дела нет, или код не подходит: проверьте оба числа по расписке",
        "there is no such case, or the code is wrong: compare both with the receipt",
    )
}

/// Verifies a receipt's number and code, and returns its case. The attempt may first have to wait for its turn;
/// see [`guessing`].
pub(crate) async fn verify_receipt(
    call: &Call,
    guard: &ReceiptGuard,
    receipt: Option<&v1::Receipt>,
) -> Result<(Case, CaseNumber)> {
    let receipt = receipt.cloned().unwrap_or_default();
    let unknown = || {
        call.record_denial("RECEIPT_UNKNOWN");
        receipt_unknown()
    };
    // A malformed number names no case, so it is no guess.
    let number = receipt.number.parse::<CaseNumber>().map_err(|_| unknown())?;
    let (displayed, address) = (number.to_string(), address_key(&call.context));
    let admitted = guard.admit(&displayed, &address, Instant::now());
    let wait = admitted.map_err(|wait| attempts_exhausted(call, wait))?;
    if !wait.is_zero() {
        tokio::time::sleep(wait).await;
    }
    let code = typed::digits(&receipt.code);
    let case = call.case_by_number(number)?.filter(|case| case.receipt_code() == code).ok_or_else(unknown)?;
    guard.succeeded(&displayed, &address);
    call.context.audit.access_granted();
    Ok((case, number))
}

/// Returns the offices in which the applicant may have booked a visit.
fn visited_offices(backend: &Backend, case: &Case) -> std::collections::BTreeSet<String> {
    let world = backend.query.world();
    let further = [case.issuing_office(), case.applicant_office(&world.directory)];
    case.working_offices().chain(further).map(str::to_owned).collect()
}

/// Attributes a request to the principal `portal/receipt`, because the applicants' pages are part of the
/// region's own portal.
pub(crate) fn as_portal(request: WriteRequest) -> WriteRequest {
    WriteRequest {
        principal: Principal { kind: "portal".to_owned(), id: okno_domain::grant::RECEIPT_PORTAL.to_owned() },
        ..request
    }
}

/// Returns what an applicant who books a visit for this case comes for.
pub(crate) fn visit_purpose(case: &Case) -> Purpose {
    match case.applicant_state() {
        State::ReadyForIssue => Purpose::CollectResult,
        _ => Purpose::Other,
    }
}

impl Backend {
    /// Returns the visits booked for a case. Its applicant may have been directed to another office since.
    fn visits(&self, case: &Case, number: CaseNumber) -> Result<Vec<v1::Booking>> {
        let found: Result<Vec<_>, _> =
            visited_offices(self, case).iter().map(|office| self.visits_in(office, number)).collect();
        Ok(found?.concat())
    }

    fn visits_in(&self, office: &str, number: CaseNumber) -> Result<Vec<v1::Booking>> {
        let queue = self.blocking_read(|| self.query.queue(office, Subset::Slots))?;
        let reference = number.to_string();
        Ok(queue.map_or_else(Vec::new, |queue| {
            let queue = queue.value;
            let own = queue
                .bookings()
                .filter(|booking| booking.reference == reference && booking.state == BookingState::Booked);
            self.with_queue_context(office, &self.query.world().directory, |context| {
                own.map(|booking| {
                    let link = context.directory.key().zip(booking.guest);
                    v1::Booking {
                        link: link.map(|(key, guest)| key.booking_link(office, guest.id)).unwrap_or_default(),
                        ..queue::convert::booking(office, booking, queue.hindrance(booking, context))
                    }
                })
                .collect()
            })
        }))
    }
}

/// Registers the handlers of `okno.v1.ApplicantService`.
pub fn routes(routes: &mut Routes, limiters: ReceiptLimiters) {
    routes
        .online()
        .with(limiters)
        .unary(get_progress)
        .unary(list_visit_slots)
        .unary(book_visit)
        .unary(cancel_visit)
        .write(results::send_code)
        .write(results::download);
}

/// Lists the states that a case has entered. A result that waits in another office is not yet ready for its applicant.
fn history(case: &Case) -> Vec<v1::ProgressEntry> {
    let elsewhere = case.applicant_state() != case.state();
    case.steps()
        .filter(|step| step.from != step.to && !(elsewhere && step.to == State::ReadyForIssue))
        .map(|step| v1::ProgressEntry { state: to_wire(&step.to), at: timestamp(step.stamp.at_ms) })
        .collect()
}

async fn get_progress(
    call: NodeRead,
    limiters: ReceiptLimiters,
    message: v1::GetProgressRequest,
) -> Result<v1::GetProgressResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let (case, number) = verify_receipt(&call, &limiters, message.receipt.as_ref()).await?;
    call.record_read(case.id())?;
    let world = call.query.world();
    let case = if case.balance(call.dated(&world)).refundable > 0 { call.as_judged(case)? } else { case };
    let displayed = cases::convert::case(&case, call.dated(&world), call.context.language);
    let office = world.directory.office(case.applicant_office(&world.directory)).cloned().unwrap_or_default();
    let issuer = world.directory.office(case.issuing_office());
    let issuer = issuer.filter(|issuer| case.is_open() && issuer.code != office.code);
    let office_days = if world.directory.queue_settings(&office.code).hours.is_empty() {
        Vec::new()
    } else {
        let timetable = world.directory.timetable(&office.code, &world.catalogue, call.platform.level());
        queue::settings::open_days(&timetable, local_date(now_ms(), office.utc_offset_minutes))
    };
    Ok(v1::GetProgressResponse {
        term_unverified: displayed.term_unverified,
        downloadable: results::files(&case, call.dated(&world)).is_ok(),
        history: history(&case),
        office_days,
        meta,
        number: number.to_string(),
        service_name: displayed.service_name,
        state: to_wire(&case.applicant_state()),
        collect_in: issuer.map(|issuer| format!("{}, {}", issuer.name, issuer.address)).unwrap_or_default(),
        deadline: displayed.deadline,
        suspended_until: displayed.suspension.map(|suspension| suspension.until).unwrap_or_default(),
        outcome: displayed.outcome,
        keep_until: displayed.keep_until,
        route: displayed.route,
        returned: displayed.returned.is_some(),
        acceptance_refused: displayed.acceptance_refused,
        annulled: displayed.annulled,
        obligations: displayed.obligations.map(cases::tasks::for_applicant),
        accepted_at: case.head().due.as_ref().and_then(|due| timestamp(due.accepted_ms)),
        changed_at: displayed.changed_at,
        visits: call.visits(&case, number)?,
        office: office.code,
        office_name: office.name,
        office_address: office.address,
        office_phone: office.details.phone,
        utc_offset_minutes: office.utc_offset_minutes,
    })
}

async fn list_visit_slots(
    call: NodeRead,
    limiters: ReceiptLimiters,
    message: v1::ListVisitSlotsRequest,
) -> Result<v1::ListVisitSlotsResponse> {
    let day = date("day", &message.day)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let (case, _) = verify_receipt(&call, &limiters, message.receipt.as_ref()).await?;
    let office = &case.applicant_office(&call.query.world().directory).to_owned();
    let queue = call.blocking_read(|| call.query.queue(office, Subset::Slots))?;
    let queue = queue.map_or_else(|| Queue::empty(office), |read| read.value);
    let slots = call.free_slots(&queue, (visit_purpose(&case), &case.head().service), day);
    Ok(v1::ListVisitSlotsResponse { meta, slots: slots.into_iter().filter_map(timestamp).collect() })
}

async fn book_visit(
    call: NodeCall,
    limiters: ReceiptLimiters,
    mut message: v1::BookVisitRequest,
) -> Result<v1::BookVisitResponse> {
    let meta = message.meta.take();
    let request = as_portal(WriteRequest::of(&call.context, meta, &message)?);
    call.read_barrier(None).await?;
    let (case, number) = verify_receipt(&call, &limiters, message.receipt.as_ref()).await?;
    let office = &case.applicant_office(&call.query.world().directory).to_owned();
    // A retry skips this check, because it would find the booking made by its first attempt.
    if request.attempt == 1 && !call.visits(&case, number)?.is_empty() {
        return Err(Failure::refused(
            RefusalClass::FailedPrecondition,
            "VISIT_BOOKED",
            "По этому делу вы уже записаны: сначала отмените ту запись",
            "a visit is booked for this case: cancel it first",
        ));
    }
    let command = Command::Book {
        purpose: visit_purpose(&case),
        slot_ms: queue::convert::moment_from("slot", message.slot)?,
        service: case.head().service.clone(),
        category: String::new(),
        reference: number.to_string(),
    };
    let (booking, meta) = call.with_request(request).booking_command(office, command).await?;
    Ok(v1::BookVisitResponse { meta, booking })
}

async fn cancel_visit(
    call: NodeCall,
    limiters: ReceiptLimiters,
    mut message: v1::CancelVisitRequest,
) -> Result<v1::CancelVisitResponse> {
    let meta = message.meta.take();
    let request = as_portal(WriteRequest::of(&call.context, meta, &message)?);
    call.read_barrier(None).await?;
    let (case, number) = verify_receipt(&call, &limiters, message.receipt.as_ref()).await?;
    let booking = queue::convert::booking_from(message.booking)?;
    let (offices, mut booked_in) = (visited_offices(&call, &case), None);
    for office in &offices {
        let queue = call.blocking_read(|| call.query.queue(office, Subset::Slots))?;
        let own = queue.as_ref().and_then(|queue| queue.value.booking(&booking));
        booked_in = booked_in.or(own.filter(|own| own.reference == number.to_string()).map(|_| office));
    }
    let office = booked_in.ok_or_else(case_unknown)?;
    let command = Command::CancelBooking { booking };
    let (booking, meta) = call.with_request(request).booking_command(office, command).await?;
    Ok(v1::CancelVisitResponse { meta, booking })
}
