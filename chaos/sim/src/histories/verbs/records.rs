//! Imports, register entries, complaints and bookings.

use super::privacy::toggled;
use crate::{
    clients::fixtures::{OFFSET_MINUTES, SUSPENSION},
    histories::{
        checks::Invariant,
        cluster::IN_MEMORY,
        region::{HOME, OFFICES, REGISTER, ROUTES, Resident, WINDOWS, admin, node, principal},
        world::World,
    },
};
use okno_domain::{
    case::{self, Case, Lifecycle, Outcome, State, import::OldCase},
    catalogue::Route,
    complaint::{self, Complaint, LinkedCase, Lodged},
    entry::{self, Entry, entry_id},
    erasure::{Ground, Order},
    file::Media,
    grant::RECEIPT_PORTAL,
    queue::{
        self, BookingState, GuestBooking, GuestCommand, Purpose, Queue, Recipient, bookings::OldBooking,
    },
    time::{DAY_MS, HOUR_MS, local_date, plus_days},
};
use okno_runtime::query::old_numbers::ImportTarget;

super::verbs! {
    offline {}
    online {
        import Import 8, import_twin Import 5, export_row Import 2, import_again Import 2, take_back Import 2, change_entry Registers 4,
        complain Complaints 5, book Bookings 3, change_booking Bookings 3,
    }
}

fn row(w: &World, person: Resident, service: &str, state: State) -> OldCase {
    OldCase {
        old_number: format!("old-{}", w.cluster.commands),
        office: HOME.into(),
        service: service.into(),
        applicant: person.applicant(),
        accepted_on: plus_days(w.today(), -14),
        state,
        since: Some(w.today()),
        deadline: None,
        until: None,
        reason: SUSPENSION.into(),
        outcome: Outcome::Result,
        suspended_in_office: false,
        officer: String::new(),
        note: String::new(),
        on_portal: false,
        others: Vec::new(),
        decide_by: None,
    }
}

/// Imports a row, and returns the id of the case if that is new.
fn import_row(w: &mut World, row: &OldCase) -> Option<String> {
    let target = w.cluster.snapshot().import_target(&w.cluster.world().directory, row).expect(IN_MEMORY)?;
    let ImportTarget::New(new) = target else { return None };
    w.send::<Case>(&admin(), &new.id, case::Command::Import(Box::new(row.clone())))?;
    Some(new.id)
}

fn import(w: &mut World) -> Option<()> {
    w.tracked().id.is_empty().then_some(())?;
    let (state, route, person) = (w.one_of(State::ALL)?, w.one_of(ROUTES)?, w.one_of(Resident::APPLICANTS)?);
    let deadline = w.one_of([None, Some(-4), Some(14)])?.map(|days| plus_days(w.today(), days));
    let outcome = w.one_of([Outcome::Result, Outcome::Refusal])?;
    let other = w.maybe(|_| Resident::APPLICANTS.into_iter().find(|other| *other != person));
    let (others, on_portal) = (Vec::from_iter(other.map(Resident::applicant)), w.varies());
    let officer = w.maybe(|w| w.head_of(HOME).id);
    let row = OldCase {
        deadline,
        outcome,
        others,
        on_portal,
        suspended_in_office: w.varies(),
        officer,
        note: w.text(),
        ..row(w, person, route.name(), state)
    };
    let (id, is_old, today) = (import_row(w, &row)?, !w.has_rules(), w.today());
    let tracked = w.tracked();
    (tracked.id, tracked.is_old, tracked.row, tracked.people) = (id, is_old, Some(row), [person].into());
    tracked.people.extend(other);
    (tracked.imported_on, tracked.is_untouched) = (Some(today), true);
    Some(())
}

/// Describes a native case as another system would.
fn exported(w: &World, case: &Case) -> Option<OldCase> {
    let (root, first) = (case.head(), case.applicants().next()?);
    let due = root.due.as_ref().filter(|_| case.imported().is_none())?;
    let mut row = OldCase {
        office: root.office.clone(),
        accepted_on: due.accepted_on,
        deadline: Some(due.deadlines.ready.date),
        decide_by: w.has_ledgers().then_some(due.deadlines.execution.date),
        ..row(w, Resident::of(first), &root.service, case.state())
    };
    match &root.life {
        Lifecycle::Suspended(pause) => {
            (row.since, row.until, row.suspended_in_office) =
                (Some(pause.since), pause.until, pause.from != State::AtAuthority)
        }
        Lifecycle::ReadyForIssue { since_ms, outcome, keep_until } => {
            (row.since, row.until, row.outcome) =
                (Some(local_date(*since_ms, OFFSET_MINUTES)), *keep_until, *outcome)
        }
        _ => {}
    }
    Some(row)
}

fn import_twin(w: &mut World) -> Option<()> {
    // A row does not say where the paper is, what the case waits for, or under which edition it was accepted.
    let (case, world) = (
        w.case().filter(|_| w.tracked().twin.is_none() && !w.cluster.is_cut && w.lag == 0)?,
        w.cluster.world(),
    );
    // Below feature level 11, a row has one date, from which days of two kinds cannot be told apart.
    let is_plain = (w.has_ledgers() || !crate::histories::services::is_ruled(&case))
        && case.ledger().moves.is_empty()
        && case.location().is_none()
        && case.placement().is_none()
        && case.predecessors().is_empty()
        && case.requests().len() == 0
        && case.service(world.at(w.cluster.now_ms)) == world.catalogue.service(&case.head().service);
    let row = exported(w, &case).filter(|_| is_plain)?;
    w.tracked().twin = Some(import_row(w, &row)?);
    w.twinned.insert(Resident::of(&row.applicant));
    // The twin is another case, so the native one has not met an import.
    None
}

fn export_row(w: &mut World) -> Option<()> {
    let case = w.case()?;
    w.tracked().row =
        Some(OldCase { old_number: case.head().public_number()?.to_string(), ..exported(w, &case)? });
    Some(())
}

/// Takes an import back, which only a case that nobody has worked on allows. Its row can then be imported again.
fn take_back(w: &mut World) -> Option<()> {
    let row = w.tracked().row.clone().filter(|_| w.lag == 0)?;
    let (case, before) = (w.case().filter(|case| case.imported().is_some())?, w.before_erasure());
    w.send::<Case>(&admin(), case.id(), case::Command::Erase(Order::take_back(w.today()).into()))?;
    (w.tracked().is_erased, w.tracked().row) = (true, None);
    w.check_erasure(&before, Ground::Request);
    let target = w.cluster.snapshot().import_target(&w.cluster.world().directory, &row).expect(IN_MEMORY)?;
    w.expect(
        matches!(target, ImportTarget::New(_)),
        Invariant::Erased,
        "a row that was taken back cannot be imported",
        &target,
    );
    Some(())
}

/// Imports the row of an erased or blocked case again, with another office or deadline.
fn import_again(w: &mut World) -> Option<()> {
    let is_blocked = w.case().is_some_and(|case| case.is_blocked() && case.imported().is_some());
    let mut row = w.tracked().row.clone().filter(|_| w.tracked().is_erased || is_blocked)?;
    let (invariant, clause) = if is_blocked {
        row.deadline = Some(plus_days(w.today(), 30));
        (Invariant::Blocked, "an import copies a blocked case")
    } else {
        row.office = w.one_of(OFFICES)?.into();
        (Invariant::Erased, "an import revives an erased case")
    };
    let target = w.cluster.snapshot().import_target(&w.cluster.world().directory, &row).expect(IN_MEMORY)?;
    w.expect(!matches!(target, ImportTarget::New(_)), invariant, clause, &row.old_number);
    Some(())
}

fn change_entry(w: &mut World) -> Option<()> {
    let (id, reason) = (entry_id(REGISTER, w.case()?.id()), "ошибка".to_owned());
    let values = [("name".to_owned(), w.party()?.name().display())].into();
    let command = match (w.cluster.read::<Entry>(&id), w.pick(4)) {
        (_, 0) => {
            return w.send::<Entry>(
                &admin(),
                &entry_id(REGISTER, &w.cluster.request_id().to_string()),
                entry::Command::Add { office: HOME.into(), values },
            );
        }
        (None, _) => return None,
        (Some(entry), 1) => {
            return w.send::<Entry>(&admin(), &id, entry::Command::Hold(toggled(&entry.head().restrictions)));
        }
        (_, 2) => entry::Command::Correct { values, reason, revision: 0 },
        _ => entry::Command::Strike { reason },
    };
    w.send::<Entry>(&admin(), &id, command)?;
    w.tracked().is_entry_edited = true;
    Some(())
}

fn complain(w: &mut World) -> Option<()> {
    use complaint::Command;
    let (case, by, reason) = (w.case()?, w.head_of(HOME), "ошибка".to_owned());
    let id = w.tracked().complaint.clone();
    let Some(complaint) = w.cluster.read::<Complaint>(&id) else {
        let case = Some(LinkedCase { id: case.id().into(), number: case.head().public_number() });
        let lodged = Lodged {
            office: HOME.into(),
            complainant: w.party()?.name().display(),
            contact: "до востребования".into(),
            ground: complaint::Ground::ServiceLate,
            against: String::new(),
            text: "долго".into(),
            case,
            respondent: None,
        };
        let id = w.cluster.request_id().to_string();
        w.send::<Complaint>(&by, &id, Command::Record { lodged: Box::new(lodged), on: None })?;
        w.tracked().complaint = id;
        return Some(());
    };
    let (root, recorded) = (complaint.head(), complaint.head().recorded.as_ref()?);
    let command = match w.pick(7) {
        0 => Command::End {
            outcome: complaint::Outcome::Rejected,
            answer: "в срок".into(),
            reference: "1".into(),
            on: None,
            remedy_by: None,
        },
        1 => Command::Revoke { reason },
        2 => Command::Attach(vec![w.file(Media::Pdf)]),
        3 => Command::RemoveFile { file: root.attachments.first()?.id, reason },
        4 => Command::RecordSent { means: "почта".into(), on: None },
        5 => Command::Correct {
            lodged: Box::new(Lodged {
                text: "очень долго".into(), ..Lodged::clone(&recorded.lodged)
            }),
            on: recorded.on,
            seen: 0,
            reason,
        },
        _ => return w.send::<Complaint>(&admin(), &id, Command::Hold(toggled(&root.restrictions))),
    };
    w.send::<Complaint>(&by, &id, command)
}

/// Returns one of two slots, so that visitors compete for them.
fn slot(w: &mut World) -> i64 {
    (w.cluster.now_ms / HOUR_MS + 1) * HOUR_MS + if w.pick(2) == 0 { 0 } else { DAY_MS }
}

fn guest(w: &mut World, command: GuestCommand) -> Option<()> {
    w.send::<Queue>(&principal("portal", RECEIPT_PORTAL), HOME, queue::Command::Guest(command))
}

fn book(w: &mut World) -> Option<()> {
    let person = if w.pick(3) == 2 { Resident::NAMESAKE } else { w.party()? };
    w.visitors.insert(person);
    let (purpose, category, slot_ms) = (Purpose::Apply, String::new(), slot(w));
    let (service, reference) =
        (w.one_of(Route::ALL)?.name().to_owned(), format!("{} {}", person.name().display(), person.phone()));
    match w.pick(4) {
        // An imported booking keeps its time, whatever the office's capacity.
        0 => {
            return w.send::<Queue>(
                &admin(),
                HOME,
                queue::Command::ImportBooking(Box::new(OldBooking {
                    purpose,
                    service,
                    category,
                    slot_ms,
                    code: String::new(),
                    reference,
                })),
            );
        }
        1 => guest(
            w,
            GuestCommand::Book(Box::new(GuestBooking {
                purpose,
                service,
                slot_ms,
                case_number: String::new(),
                address: w.cluster.commands.to_string(),
                code: String::new(),
                to: Recipient::default(),
            })),
        ),
        _ => w.send::<Queue>(
            &w.head_of(HOME),
            HOME,
            queue::Command::Book { purpose, service, category, slot_ms, reference },
        ),
    }?;
    let queue: Queue = w.cluster.read(HOME)?;
    let booked =
        queue.bookings().filter(|one| one.slot_ms == slot_ms && one.state == BookingState::Booked).count();
    let by_windows = w.cluster.world().directory.queue_settings(HOME).booking.capacity.by_windows;
    w.expect(
        !by_windows || booked <= WINDOWS.len(),
        Invariant::Slots,
        "a slot has more visitors than windows",
        &booked,
    );
    Some(())
}

fn change_booking(w: &mut World) -> Option<()> {
    let queue: Queue = w.cluster.read(HOME)?;
    let own = w.one_of(queue.bookings().filter(|one| one.state == BookingState::Booked))?;
    let (booking, by, slot_ms) = (own.booking.clone(), w.head_of(HOME), slot(w));
    match (w.pick(4), own.guest) {
        (0, Some(own)) => guest(w, GuestCommand::Move { id: own.id, slot_ms, to: Recipient::default() }),
        (1, Some(own)) => guest(w, GuestCommand::Cancel { id: own.id }),
        (0, None) => w.send::<Queue>(&node(), HOME, queue::Command::ReviewBookings),
        (1, None) => w.send::<Queue>(&by, HOME, queue::Command::CancelBooking { booking }),
        (2, None) => w.send::<Queue>(&admin(), HOME, queue::Command::TakeBackBooking(booking)),
        _ => w.send::<Queue>(&by, HOME, queue::Command::CheckIn { booking }),
    }
}
