//! Handlers of `okno.v1.DirectoryService`, which manages offices, windows, staff and queue settings.

mod absences;
pub(crate) mod convert;

use crate::{
    access::offices::sees_office,
    backend::{Backend, WriteRequest, unexpected_reply},
    call::{Call, NodeWrite, ReadCall, WriteCall},
    failure::{Failure, Result},
    features::queue::{self, bookings::BookingScope},
    node_backend::NodeBackend,
    rpc::Routes,
    wire::required,
};
use jiff::Timestamp;
use okno_domain::{
    account::{self, Holder, account_id},
    directory::{Command, Directory, ENTITY_ID, OfficeDetails, Position, Reply, Role, Seen},
    entity::{Entity, EntityRef, Kind, PartName, RefusalClass},
    level,
    refusal::{DIRECTORY_ENTRY_UNKNOWN, ENTRY_CHANGED, OFFICE_IN_USE, Refusal, refuse},
    registry::{AnyCommand, AnyReply},
    time::local_date,
    validators::expect_code,
};
use okno_proto::v1;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

const PAGE: (u32, u32) = (100, 500);
/// The longest wait for a new cluster's feature level.
const FOUNDING_WAIT_MAX: Duration = Duration::from_secs(3);

impl Backend {
    fn expect_unchanged(&self, seen: &Seen, parts: &[PartName], version: u64) -> Result<()> {
        if *seen != Seen::Outdated {
            return Ok(());
        }
        let now = self.query.world().directory.version();
        let refusal = refuse(ENTRY_CHANGED).with("version", now.to_string());
        Err(Failure::Refused(self.with_author(parts, version, refusal)))
    }

    /// Adds to a refusal who changed the entry and when, if the journal has that information.
    fn with_author(&self, parts: &[PartName], version: u64, refusal: Refusal) -> Refusal {
        let entry = self.blocking_read(|| self.query.snapshot()?.directory_entry(parts, version));
        let Some((principal, time_ms)) = entry.ok().and_then(|entry| entry.changed) else { return refusal };
        let at = Timestamp::from_millisecond(time_ms).map(|at| at.to_string()).unwrap_or_default();
        refusal.with("by", format!("{}/{}", principal.kind, principal.id)).with("at", at)
    }
}

impl Call {
    /// Lets a new cluster reach its feature level, which takes about a second, before the directory's first change.
    /// A first change at a lower level would leave the cluster in the legacy access mode.
    async fn wait_for_founding_level(&self) {
        let now = Instant::now();
        let until = now + FOUNDING_WAIT_MAX.min(self.context.deadline.saturating_duration_since(now) / 2);
        let is_early =
            || self.query.world().directory.version() == 0 && self.platform.level() < level::ACCESS;
        while is_early() && okno_storage::level::known() >= level::ACCESS && Instant::now() < until {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Normalizes a command's office, window and person codes and its time zone against the directory.
    async fn normalize_command(&self, command: Command) -> Result<Command> {
        let settle = |command| self.query.world().directory.normalised(command, self.query.applied().1);
        match settle(command.clone()) {
            Ok(command) => Ok(command),
            // This node may lag, so it refuses only after a read barrier.
            Err(_) => {
                self.read_barrier(None).await?;
                settle(command).map_err(Failure::Refused)
            }
        }
    }

    /// Returns `change` as a command that takes effect only if its directory entry (`parts`) is unchanged
    /// since the directory `version` that the caller read.
    async fn conditional(&self, change: Command, parts: &[PartName], version: u64) -> Result<Command> {
        self.read_barrier(None).await?;
        let entry = self.blocking_read(|| self.query.snapshot()?.directory_entry(parts, version))?;
        if level::allows(self.platform.level(), level::CALENDARS) {
            return Ok(Command::Resting { seen: entry.seen, change: Box::new(change) });
        }
        // A retry finds its own change already made, which is not a conflict.
        let directory = self.query.world().directory.clone();
        let again = self.with_queue_context("", &directory, |context| directory.decide(&change, context));
        if again.is_ok_and(|decision| decision.events.is_empty()) {
            return Ok(change);
        }
        // Older binaries have no conditional command, so the check is made here. A change made between this
        // check and the commit is overwritten.
        self.expect_unchanged(&entry.seen, parts, version).map(|()| change)
    }

    /// Closes a person's account before they are removed from the directory, so that someone who later gets
    /// the same id does not inherit the password. Closing is idempotent.
    async fn close_account(&self, of: &WriteRequest, id: &str) -> Result<()> {
        if !level::allows(self.platform.level(), level::NUMBERS) || expect_code("person_id", id, 64).is_err()
        {
            return Ok(());
        }
        let request = WriteRequest {
            principal: of.principal.clone(),
            request_id: self.query.request_id(),
            attempt: 1,
            workstation: of.workstation.clone(),
            seen_version: 0,
            hash: of.hash,
        };
        let target = EntityRef { kind: Kind::Account, id: account_id(Holder::Operator, id) };
        self.with_request(request)
            .command(target, AnyCommand::Account(account::Command::Close))
            .await
            .map(drop)
    }

    fn directory_with_meta(&self) -> (Option<v1::ReadMeta>, Arc<Directory>) {
        (self.read_meta(), self.query.world().directory.clone())
    }
}

impl WriteCall {
    pub(crate) async fn directory_command(&self, command: Command) -> Result<(Option<v1::WriteMeta>, u64)> {
        let target = EntityRef { kind: Kind::Directory, id: ENTITY_ID.to_owned() };
        self.wait_for_founding_level().await;
        // A conditional command hides the level of the one that it wraps.
        if self.request.seen_version != 0 {
            self.require_level(command.row().level).await?;
        }
        let command = self.normalize_command(command).await?;
        let (parts, version) = (command.parts(), self.request.seen_version);
        let command = if version == 0 { command } else { self.conditional(command, &parts, version).await? };
        match self.command(target, AnyCommand::Directory(command)).await {
            Ok((AnyReply::Directory(Reply::Version(version)), meta)) => Ok((meta, version)),
            Ok(_) => Err(unexpected_reply()),
            Err(Failure::Refused(refusal)) if refusal.reason == ENTRY_CHANGED.code => {
                Err(Failure::Refused(self.with_author(&parts, version, refusal)))
            }
            Err(failure) => Err(failure),
        }
    }
}

/// Returns the not-found refusal for an entry. It includes the directory version, on which a client can base
/// a conditional insert.
fn unknown(directory: &Directory, what: &str) -> Failure {
    Failure::Refused(Refusal {
        class: RefusalClass::NotFound,
        reason: DIRECTORY_ENTRY_UNKNOWN.code.into(),
        text_ru: format!("Нет в справочнике: {what}"),
        text_en: format!("not in the directory: {what}"),
        details: [("version".to_owned(), directory.version().to_string())].into(),
    })
}

/// Registers the handlers of `okno.v1.DirectoryService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .unary(get_queue_settings)
        .unary(get_office)
        .unary(list_offices)
        .unary(list_windows)
        .unary(get_person)
        .unary(absences::list)
        .unary(list_people);
    routes
        .online()
        .write(put_office)
        .write(remove_office)
        .write(put_window)
        .write(remove_window)
        .write(put_person)
        .write(remove_person)
        .write(absences::put)
        .write(absences::remove)
        .write(put_queue_settings);
}

async fn put_office(call: NodeWrite, message: v1::PutOfficeRequest) -> Result<v1::PutOfficeResponse> {
    // A change of region or time zone changes the holidays or opening hours, which may affect bookings.
    let office = message.office.clone().unwrap_or_default().code;
    let keeps_boards = message.office.as_ref().is_some_and(|office| office.boards.is_none());
    let keeps_details = message.office.as_ref().is_some_and(|office| office.details.is_none());
    let contract = message.office.as_ref().and_then(|office| office.details.as_ref()?.contract.clone());
    let mut put = convert::office_from(message.office)?;
    if !put.boards.is_empty() {
        call.require_level(level::ACCESS).await?;
    }
    if *put.details != OfficeDetails::default() {
        call.require_level(level::SERVICES).await?;
    }
    // Released clients may know neither the boards, nor the details, nor the contract, and must not erase them.
    call.read_barrier(None).await?;
    let world = call.query.world();
    let old = world.directory.office(&office).cloned().unwrap_or_default();
    put.details.contract = contract
        .map_or(Ok(old.details.contract.clone()), |new| convert::contract_from(new, &world.catalogue))?;
    if put.details.contract.is_some() {
        call.require_level(level::RULES).await?;
    }
    if keeps_boards {
        put.boards = old.boards;
    }
    if keeps_details {
        put.details = old.details;
    }
    let command = Command::PutOffice(put);
    let (meta, version) = call.directory_command(command).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::Office(&office)).await;
    Ok(v1::PutOfficeResponse { meta, version, hindered_bookings })
}

async fn remove_office(
    call: NodeWrite,
    message: v1::RemoveOfficeRequest,
) -> Result<v1::RemoveOfficeResponse> {
    let office = call.resolve_office(&message.code);
    let command = if message.successor.trim().is_empty() {
        call.read_barrier(None).await?;
        call.expect_administrator()?;
        expect_nothing_owned(&call.node, &office)?;
        Command::RemoveOffice { code: message.code }
    } else {
        Command::CloseOffice { code: message.code, successor: message.successor }
    };
    let (meta, version) = call.directory_command(command).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::Office(&office)).await;
    Ok(v1::RemoveOfficeResponse { meta, version, hindered_bookings })
}

async fn put_window(call: NodeWrite, message: v1::PutWindowRequest) -> Result<v1::PutWindowResponse> {
    let office = call.resolve_office(message.window.as_ref().map_or("", |window| &window.office));
    let keeps_scanner = message.window.as_ref().is_some_and(|window| window.scanner.is_none());
    let mut put = convert::window_from(message.window)?;
    if keeps_scanner {
        // Released clients do not know the scanner, and must not erase it.
        call.read_barrier(None).await?;
        let (world, office) = (call.query.world(), call.resolve_office(&put.office));
        put.scanner = world.directory.window_typed(&office, &put.number).and_then(|old| old.scanner.clone());
    } else if put.scanner.is_some() {
        call.require_level(level::INTAKE).await?;
    }
    let command = Command::PutWindow(put);
    let (meta, version) = call.directory_command(command).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::Office(&office)).await;
    Ok(v1::PutWindowResponse { meta, version, hindered_bookings })
}

async fn remove_window(
    call: NodeWrite,
    message: v1::RemoveWindowRequest,
) -> Result<v1::RemoveWindowResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::RemoveWindow { office: message.office, number: message.number };
    let (meta, version) = call.directory_command(command).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::Office(&office)).await;
    Ok(v1::RemoveWindowResponse { meta, version, hindered_bookings })
}

async fn put_person(call: NodeWrite, message: v1::PutPersonRequest) -> Result<v1::PutPersonResponse> {
    let keeps_position = message.person.as_ref().is_some_and(|person| person.position.is_none());
    let mut person = convert::person_from(message.person)?;
    if keeps_position {
        // Released clients do not know the position, and must not erase it.
        call.read_barrier(None).await?;
        let old = call
            .query
            .world()
            .directory
            .person(&person.id)
            .map(|old| old.position.clone())
            .unwrap_or_default();
        person.position = if person.role == Role::Authority {
            old
        } else {
            Position { post: old.post, ..Position::default() }
        };
    } else if person.position != Position::default() {
        call.require_level(level::SERVICES).await?;
    }
    // A leader that runs an older release could not decode a newer role.
    call.require_level(person.role.level()).await?;
    let command = Command::PutPerson(person);
    let (meta, version) = call.directory_command(command).await?;
    Ok(v1::PutPersonResponse { meta, version })
}

async fn remove_person(
    call: NodeWrite,
    mut message: v1::RemovePersonRequest,
) -> Result<v1::RemovePersonResponse> {
    message.person_id = call.resolve_person(&message.person_id);
    let command = Command::RemovePerson { id: message.person_id.clone() };
    // The version is checked before the account is closed. A missing person is not checked, because an
    // earlier attempt of this request may have removed them.
    if call.request.seen_version != 0 {
        let (parts, version) = (command.parts(), call.request.seen_version);
        call.read_barrier(None).await?;
        if call.query.world().directory.person(&message.person_id).is_some() {
            let read = || call.query.snapshot()?.directory_entry(&parts, version);
            call.expect_unchanged(&call.blocking_read(read)?.seen, &parts, version)?;
        }
    }
    call.close_account(&call.request, &message.person_id).await?;
    let (meta, version) = call.directory_command(command).await?;
    Ok(v1::RemovePersonResponse { meta, version })
}

async fn put_queue_settings(
    call: NodeWrite,
    message: v1::PutQueueSettingsRequest,
) -> Result<v1::PutQueueSettingsResponse> {
    let office = call.resolve_office(message.settings.as_ref().map_or("", |settings| &settings.office));
    let mut settings = message.settings;
    if let Some(settings) = &mut settings {
        call.read_barrier(None).await?;
        let directory = call.query.world().directory.clone();
        queue::settings::retain_unknown(settings, directory.queue_settings(&office));
    }
    let command = queue::settings::command(settings)?;
    let (meta, version) = call.directory_command(command).await?;
    let hindered_bookings = call.hindered_after(meta.as_ref(), BookingScope::Office(&office)).await;
    Ok(v1::PutQueueSettingsResponse { meta, version, hindered_bookings })
}

async fn get_queue_settings(
    call: ReadCall,
    message: v1::GetQueueSettingsRequest,
) -> Result<v1::GetQueueSettingsResponse> {
    required("office", &message.office)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let office =
        directory.office_typed(&message.office).ok_or_else(|| unknown(&directory, &message.office))?;
    call.check_device(&office.code)?;
    let (own, special) = (directory.queue_settings(&office.code), directory.special_days(&office.code));
    let catalogue = call.query.world().catalogue.clone();
    let days = queue::settings::days_from(&message.days)?;
    let tried = call.preview_directory(&office.code, message.settings, "")?;
    let timetable = tried.timetable(&office.code, &catalogue, call.platform.level());
    let today = local_date(call.query.applied().1, office.utc_offset_minutes);
    Ok(v1::GetQueueSettingsResponse {
        meta,
        settings: Some(queue::settings::to_proto(&office.code, own, special)),
        version: directory.version(),
        open_days: queue::settings::open_days(&timetable, today),
        days: queue::settings::opening_of(&timetable, days),
    })
}

async fn get_office(call: ReadCall, message: v1::GetOfficeRequest) -> Result<v1::GetOfficeResponse> {
    required("code", &message.code)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let office = directory.office_typed(&message.code).ok_or_else(|| unknown(&directory, &message.code))?;
    call.check_device(&office.code)?;
    Ok(v1::GetOfficeResponse {
        meta,
        office: Some(convert::office(office)),
        windows: directory
            .windows(&office.code)
            .map(|one| convert::window(one, call.caller().kind))
            .collect(),
        version: directory.version(),
    })
}

async fn list_offices(call: ReadCall, message: v1::ListOfficesRequest) -> Result<v1::ListOfficesResponse> {
    let page = call.page(message.page_size, PAGE, b"", &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let offices = directory.offices().filter(|office| sees_office(&call.context, &directory, &office.code));
    let (found, next_page_token) = call.page_by_text(&page, b"", offices, |office| &office.code);
    Ok(v1::ListOfficesResponse {
        meta,
        offices: found.into_iter().map(convert::office).collect(),
        next_page_token,
        version: directory.version(),
    })
}

async fn list_windows(call: ReadCall, message: v1::ListWindowsRequest) -> Result<v1::ListWindowsResponse> {
    if !message.workstations.is_empty() {
        let call = call.read_barrier(message.read.as_ref()).await?;
        let (meta, directory) = call.directory_with_meta();
        call.expect_admin_or_auditor()?;
        let named = std::collections::BTreeSet::from_iter(&message.workstations)
            .into_iter()
            .filter_map(|name| directory.window_of(name));
        let own = named.filter(|one| sees_office(&call.context, &directory, &one.office));
        return Ok(v1::ListWindowsResponse {
            meta,
            windows: own.map(|one| convert::window(one, call.caller().kind)).collect(),
            version: directory.version(),
        });
    }
    required("office", &message.office)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let office =
        directory.office_typed(&message.office).ok_or_else(|| unknown(&directory, &message.office))?;
    call.check_device(&office.code)?;
    let windows =
        directory.windows(&office.code).map(|one| convert::window(one, call.caller().kind)).collect();
    Ok(v1::ListWindowsResponse { meta, windows, version: directory.version() })
}

async fn get_person(call: ReadCall, message: v1::GetPersonRequest) -> Result<v1::GetPersonResponse> {
    required("person_id", &message.person_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let person =
        directory.person_typed(&message.person_id).ok_or_else(|| unknown(&directory, &message.person_id))?;
    let version = directory.version();
    Ok(v1::GetPersonResponse { meta, person: Some(convert::person(person)), version })
}

async fn list_people(call: ReadCall, message: v1::ListPeopleRequest) -> Result<v1::ListPeopleResponse> {
    let filter = message.office.as_bytes();
    let page = call.page(message.page_size, PAGE, filter, &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let office = match message.office.as_str() {
        "" => None,
        typed => Some(directory.office_typed(typed).ok_or_else(|| unknown(&directory, typed))?),
    };
    let people =
        directory.people().filter(|person| office.is_none_or(|office| person.offices.contains(&office.code)));
    let (found, next_page_token) = call.page_by_text(&page, filter, people, |person| &person.id);
    Ok(v1::ListPeopleResponse {
        meta,
        people: found.into_iter().map(convert::person).collect(),
        next_page_token,
        version: directory.version(),
    })
}

/// Refuses to remove an office that owns anything, because nobody could reach that afterwards.
pub(crate) fn expect_nothing_owned(backend: &NodeBackend, office: &str) -> Result<()> {
    use okno_domain::entity::Kind;
    let owned = backend.blocking_read(|| backend.query.snapshot()?.owned_by(office))?;
    let (russian, english) = match owned.first() {
        None => return Ok(()),
        Some(Kind::Draft) => ("неоконченные приёмы", "unfinished receptions"),
        Some(Kind::Transfer) => ("реестры передачи", "transfer registers"),
        Some(Kind::Complaint) => ("жалобы", "complaints"),
        Some(_) => ("дела", "cases"),
    };
    Err(Failure::Refused(Refusal {
        text_ru: format!("У офиса есть {russian}. Укажите офис-преемник, который их примет"),
        text_en: format!("The office has {english}: name the successor that takes them over"),
        ..refuse(OFFICE_IN_USE).with("successor", "required")
    }))
}
