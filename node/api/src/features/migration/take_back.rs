//! Takes back what an import stored, unless somebody has worked on it.

use super::{admit, check_entry, convert, directory_ref, outcome, row_missing};
use crate::{
    backend::{Backend, WriteRequest},
    call::{Call, NodeWrite},
    failure::{Failure, Result},
    features::{
        cases::convert::number,
        directory::{
            convert::{office_from, person_from},
            expect_nothing_owned,
        },
    },
    preview::preview,
};
use okno_domain::{
    account::{Account, Holder, account_id},
    case::{self, Case},
    catalogue::region_day,
    directory::{self, Directory, Event},
    entity::{Entity, EntityRef, EventMeta, Kind, Origin, Refusal},
    erasure::Order,
    level,
    number::number_words,
    queue::{self, BookingRef, BookingState, Queue, Subset},
    refusal::{IMPORT_CONFLICT, IMPORT_IN_USE, refuse},
    registry::{AnyCommand, AnyEvent},
    time::local_date,
};
use okno_proto::{
    fields::Fields as _,
    v1::{self, ImportEffect, take_back_import_request::Row},
};
use okno_runtime::{CaseFilter, query::old_numbers::ImportTarget};

/// The number of a case's commits in which a person's work is looked for. A case that nobody works on has far fewer.
const HISTORY_MAX: usize = 256;
/// The workstation that the journal names for an office or a person that was taken back.
const UNDO_WORKSTATION: &str = "import-undone";

/// The command that takes a row back, and the number or code of what it removes.
type Planned = Option<(EntityRef, AnyCommand, String)>;

fn in_use() -> Failure {
    Failure::Refused(refuse(IMPORT_IN_USE))
}

fn conflict() -> Failure {
    Failure::Refused(refuse(IMPORT_CONFLICT))
}

pub(super) async fn take_back(
    call: NodeWrite,
    message: v1::TakeBackImportRequest,
) -> Result<v1::TakeBackImportResponse> {
    call.read_barrier(None).await?;
    admit(&call).await?;
    call.require_level(level::PARTIES).await?;
    let (mut meta, seen_version) =
        (call.write_meta(call.platform.applied_index()), call.query.world().directory.version());
    let row = message.row.ok_or_else(row_missing)?;
    let kind = match row {
        Row::Office(_) | Row::Person(_) => Kind::Directory,
        Row::OpenCase(_) => Kind::Case,
        Row::Booking(_) => Kind::Queue,
    };
    // A retry finds nothing to take back, and can no longer name its number.
    if let Some((_, meta)) = call.first_reply(kind)? {
        return Ok(v1::TakeBackImportResponse { meta, outcome: Some(outcome(ImportEffect::TakenBack)) });
    }
    let planned = match row {
        Row::Office(row) => {
            let removal = directory::Command::RemoveOffice { code: row.code.clone() };
            of_entry(&call, removal, office_from(Some(row)).map(directory::Command::PutOffice)).await?
        }
        Row::Person(row) => {
            let removal = directory::Command::RemovePerson { id: row.person_id.clone() };
            of_entry(&call, removal, person_from(Some(row)).map(directory::Command::PutPerson)).await?
        }
        Row::OpenCase(row) => of_case(&call, row, message.replace)?,
        Row::Booking(row) => of_booking(&call, &row, message.replace).await?,
    };
    let Some((target, command, number)) = planned else {
        return Ok(v1::TakeBackImportResponse { meta, outcome: Some(outcome(ImportEffect::Unchanged)) });
    };
    match command {
        _ if message.dry_run => {}
        AnyCommand::Directory(command) => {
            meta = call
                .with_request(WriteRequest {
                    seen_version,
                    workstation: UNDO_WORKSTATION.to_owned(),
                    ..call.request.clone()
                })
                .directory_command(command)
                .await?
                .0;
        }
        command => meta = call.command(target, command).await?.1,
    }
    Ok(v1::TakeBackImportResponse {
        meta,
        outcome: Some(v1::ImportOutcome { number, ..outcome(ImportEffect::TakenBack) }),
    })
}

/// Plans the return of an office or a person to the state before an import. `removal` names the entry, and `row` is its import.
async fn of_entry(
    call: &NodeWrite,
    removal: directory::Command,
    row: Result<directory::Command>,
) -> Result<Planned> {
    let changes = call.blocking_read(|| call.query.snapshot()?.last_changes(&removal.parts()))?;
    let is_import = |origin: &Origin| origin.workstation == okno_client::IMPORT_WORKSTATION;
    let command = match &changes[..] {
        [(_, last), (_, before)] if !is_import(last) && is_import(before) && is_edit(&changes[0]) => {
            return Err(in_use());
        }
        [] => return Ok(None),
        [(_, last), ..] if !is_import(last) => return Ok(None),
        [_, (Event::OfficePut(office), _)] => directory::Command::PutOffice(office.as_ref().clone()),
        [_, (Event::PersonPut(person), _)] => directory::Command::PutPerson(person.as_ref().clone()),
        _ => removal,
    };
    if !row.and_then(|row| check_entry(call, row)).is_ok_and(|one| one.effect() == ImportEffect::Unchanged) {
        return Err(conflict());
    }
    match &command {
        directory::Command::RemoveOffice { code } => {
            expect_nothing_owned(&call.node, code)
                .map_err(|failure| if matches!(failure, Failure::Refused(_)) { in_use() } else { failure })?;
            let queue = call.queue_of(code, Subset::Bookings(None)).await?;
            if queue.is_some_and(|read| read.value.bookings().any(|one| one.state == BookingState::Booked)) {
                return Err(in_use());
            }
        }
        directory::Command::RemovePerson { id } => {
            let cases = call
                .blocking_read(|| call.query.list_cases(&CaseFilter::Officer(id.clone()), None, 1))?
                .cases;
            let id = account_id(Holder::Operator, id);
            let account = call.blocking_read(|| call.query.snapshot()?.entity::<Account>(&id))?;
            if !cases.is_empty() || account.is_some_and(|read| read.value.head().record.is_some()) {
                return Err(in_use());
            }
        }
        _ => {}
    }
    preview::<Directory>(call, (&directory_ref(), &call.query.world().directory), &command)?;
    Ok(Some((directory_ref(), AnyCommand::Directory(command), String::new())))
}

/// Returns true for a change of an entry that neither removes it nor takes an import back.
fn is_edit((event, origin): &(Event, Origin)) -> bool {
    matches!(event, Event::OfficePut(_) | Event::PersonPut(_)) && origin.workstation != UNDO_WORKSTATION
}

/// Returns true if two rows are about one application. A release may have read one of the three values in another way.
fn are_alike(one: &v1::CaseRow, other: &v1::CaseRow) -> bool {
    let name = |row: &v1::CaseRow| {
        ["name", "name.last_name", "name.first_name"]
            .map(|path| Some(row.applicant.as_ref()?.field(path)?.to_lowercase()))
    };
    let agreed =
        [one.service == other.service, one.accepted_on == other.accepted_on, name(one) == name(other)];
    agreed.into_iter().filter(|agrees| *agrees).count() >= 2
}

fn of_case(call: &Call, row: v1::CaseRow, replace: bool) -> Result<Planned> {
    let (world, snapshot) = (call.query.world(), call.blocking_read(|| call.query.snapshot())?);
    let mut found = call.blocking_read(|| snapshot.cases_by_old_number(&row.old_number))?;
    let words = number_words(&row.old_number);
    found.retain(|case| {
        case.head().office == row.office && number_words(case.old_number()) == words && !case.is_annulled()
    });
    let mut found = found.pop();
    let exported = |case: &Case| {
        let offset =
            world.directory.office(&case.head().office).map_or(0, |office| office.utc_offset_minutes);
        convert::exported(case, call.dated(&world), offset).row.unwrap_or_default()
    };
    if !replace && found.as_ref().is_some_and(|case| !are_alike(&exported(case), &row)) {
        return Err(conflict());
    }
    if replace {
        let old = convert::old_case_from(row)?;
        if let Some(ImportTarget::Twin(twin)) =
            call.blocking_read(|| snapshot.import_target(&world.directory, &old))?
        {
            found = Some(*twin).filter(|twin| twin.imported().is_some());
        }
        let Some(case) = &found else { return Ok(None) };
        let (this, mut new) =
            (EntityRef { kind: Kind::Case, id: case.id().to_owned() }, Case::empty(case.id()));
        // A day that the row leaves out depends on when it is imported.
        let stated = |case: &Case| {
            let mut row = exported(case);
            row.decide_by.retain(|_| old.decide_by.is_some() && call.platform.level() >= level::LEDGERS);
            if old.since.is_none() {
                row.state_since.clear();
                row.until.retain(|_| old.until.is_some());
            }
            row
        };
        let decision = preview(call, (&this, &new), &case::Command::Import(Box::new(old.clone())))?;
        let meta = EventMeta {
            time_ms: call.wall_ms(),
            origin: Origin {
                principal: okno_domain::entity::Principal { kind: "admin".to_owned(), id: String::new() },
                workstation: String::new(),
            },
        };
        decision.events.iter().for_each(|event| new.evolve(event, &meta));
        if stated(&new) == stated(case) {
            return Ok(None);
        }
        // The case must stay if its replacement would be refused.
        expect_no_request_about(call, &old)?;
    }
    let Some(case) = found else { return Ok(None) };
    let this = EntityRef { kind: Kind::Case, id: case.id().to_owned() };
    // A correction or an assignment shows only in the history.
    let history = call.blocking_read(|| snapshot.history(&this, 0, HISTORY_MAX))?;
    let is_work = |event: &AnyEvent| !matches!(event, AnyEvent::Case(case::Event::NumberGiven { .. }));
    if history
        .iter()
        .skip(1)
        .any(|commit| commit.origin.principal.kind == "operator" && commit.events.iter().any(is_work))
    {
        return Err(in_use());
    }
    expect_no_request(call, |named| named.id() == case.id())?;
    let data = okno_runtime::personal::Personal {
        snapshot: &snapshot,
        world: &world,
        level: call.platform.level(),
        in_time: &|| true,
    };
    if call.blocking_read(|| data.complaints_about(&case))?.is_none_or(|found| !found.is_empty()) {
        return Err(in_use());
    }
    let command = case::Command::Erase(Order::take_back(region_day(&world.directory, call.wall_ms())).into());
    preview(call, (&this, &case), &command)?;
    Ok(Some((this, AnyCommand::Case(command), number(&case))))
}

/// Refuses a row while an open request names an imported case with its number or its applicant's name.
pub(super) fn expect_no_request_about(backend: &Backend, old: &case::import::OldCase) -> Result<()> {
    expect_no_request(backend, |named| {
        let is_same_row = named.head().office == old.office
            && number_words(named.old_number()) == number_words(&old.old_number);
        named.imported().is_some() && (is_same_row || named.has_applicant_of(old))
    })
}

/// Refuses while a person's open request names a case for which `concerns` holds. A new import gets another id, which the request
/// would not reach.
fn expect_no_request(backend: &Backend, concerns: impl Fn(&Case) -> bool) -> Result<()> {
    let found = backend.blocking_read(|| {
        let (snapshot, mut after) = (backend.query.snapshot()?, None);
        loop {
            let page = snapshot.privacy_requests(true, after.as_ref(), usize::MAX)?;
            for (_, request) in &page.items {
                for subject in request.subjects().iter().filter(|subject| subject.record.kind == Kind::Case) {
                    if snapshot.entity::<Case>(&subject.record.id)?.is_some_and(|read| concerns(&read.value))
                    {
                        return Ok(Some(request.number()));
                    }
                }
            }
            after = page.next;
            if after.is_none() {
                return Ok(None);
            }
        }
    })?;
    let Some(number) = found else { return Ok(()) };
    Err(Failure::Refused(Refusal {
        text_ru: format!(
            "Перенос нельзя отменить или повторить, пока по делу открыто обращение о персональных данных № {number}"
        ),
        text_en: format!(
            "The import cannot be taken back or repeated while the privacy request {number} about this case is open"
        ),
        ..refuse(IMPORT_IN_USE)
    }))
}

async fn of_booking(call: &Call, row: &v1::BookingRow, replace: bool) -> Result<Planned> {
    let (old, this) =
        (convert::old_booking_from(row)?, EntityRef { kind: Kind::Queue, id: row.office.clone() });
    let offset = call.query.world().directory.office(&row.office).map_or(0, |one| one.utc_offset_minutes);
    let name = BookingRef { day: local_date(old.slot_ms, offset), code: old.code.clone() };
    let Some(read) = call.queue_of(&row.office, Subset::Bookings(Some(name.day))).await? else {
        return Ok(None);
    };
    let is_same = |one: &queue::Booking| {
        (one.slot_ms, one.purpose, &one.service, &one.reference)
            == (old.slot_ms, old.purpose, &old.service, &old.reference)
    };
    let found = read
        .value
        .bookings()
        .find(|one| if old.code.is_empty() { is_same(one) } else { one.booking == name });
    // An old code that a kiosk cannot take is the first word of the visitor's name.
    let has_old_code = old
        .reference
        .split(' ')
        .next()
        .is_some_and(|word| word.contains(|letter: char| letter.is_ascii_digit()));
    let namesakes = Vec::from_iter(read.value.bookings().filter(|one| one.reference == old.reference));
    let found = match namesakes[..] {
        [only] if found.is_none() && replace && has_old_code && old.code.is_empty() => Some(only),
        _ => found,
    };
    let is_alike = |one: &queue::Booking| {
        one.slot_ms == old.slot_ms || (one.reference == old.reference && !old.reference.is_empty())
    };
    if !replace && found.is_some_and(|one| !is_alike(one)) {
        return Err(conflict());
    }
    let Some(found) = found.filter(|one| !(replace && is_same(one) && one.category == old.category)) else {
        return Ok(None);
    };
    if replace {
        preview(
            call,
            (&this, &Queue::empty(&row.office)),
            &queue::Command::ImportBooking(Box::new(old.clone())),
        )?;
    }
    let command = queue::Command::TakeBackBooking(found.booking.clone());
    preview(call, (&this, &read.value), &command)?;
    Ok(Some((this, AnyCommand::Queue(command), found.booking.code.clone())))
}
