//! `okno.v1.DirectoryService`.

use super::{
    backend::{Backend, WriteRequest, wrong_reply},
    bookings::Among,
};
use crate::{
    convert::{directory as wire, queue_settings as settings, required},
    failure::Failure,
    front::CallContext,
};
use jiff::Timestamp;
use okno_domain::{
    account::{self, Holder, account_id},
    directory::{Command, Directory, ENTITY_ID, Reply, Seen},
    entity::{Entity, EntityRef, Kind, PartName, Refusal, RefusalClass},
    level,
    refusal::{DIRECTORY_ENTRY_UNKNOWN, ENTRY_CHANGED, refuse},
    registry::{AnyCommand, AnyReply},
    time::local_date,
    validators::expect_code,
};
use okno_proto::v1::{self, directory_service_server::DirectoryService};
use std::sync::Arc;
use tonic::{Request, Response, Status};

pub struct Directories(pub Arc<Backend>);

const PAGE: (u32, u32) = (100, 500);

impl Backend {
    async fn directory_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        command: Command,
    ) -> Result<(Option<v1::WriteMeta>, u64), Failure> {
        let target = EntityRef { kind: Kind::Directory, id: ENTITY_ID.to_owned() };
        let command = self.as_directory_has(context, command).await?;
        let (parts, version) = (command.parts(), request.seen_version);
        let command =
            if version == 0 { command } else { self.resting(context, command, &parts, version).await? };
        match self.command(context, request, target, AnyCommand::Directory(command)).await {
            Ok((AnyReply::Directory(Reply::Version(version)), meta)) => Ok((meta, version)),
            Ok(_) => Err(wrong_reply()),
            Err(Failure::Refused(refusal)) if refusal.reason == ENTRY_CHANGED.code => {
                Err(Failure::Refused(self.with_who(&parts, version, refusal)))
            }
            Err(failure) => Err(failure),
        }
    }

    /// The command with places and zones as the directory has them.
    async fn as_directory_has(&self, context: &CallContext, command: Command) -> Result<Command, Failure> {
        let settle = |command| self.query.world().directory.settled(command, self.query.applied().1);
        match settle(command.clone()) {
            Ok(command) => Ok(command),
            // A refusal is a read: this node may lag.
            Err(_) => {
                self.read_point(context, None).await?;
                settle(command).map_err(Failure::Refused)
            }
        }
    }

    /// A change that counts only if its entry is as it was at a version that somebody read.
    async fn resting(
        &self,
        context: &CallContext,
        change: Command,
        parts: &[PartName],
        version: u64,
    ) -> Result<Command, Failure> {
        self.read_point(context, None).await?;
        let entry = self.long_read(|| self.query.snapshot()?.directory_entry(parts, version))?;
        if level::allows(self.ground.level(), level::CALENDARS) {
            return Ok(Command::Resting { seen: entry.seen, change: Box::new(change) });
        }
        // A save that is repeated finds its own change.
        let directory = self.query.world().directory.clone();
        let again = self.seeing("", &directory, |context| directory.decide(&change, context));
        if again.is_ok_and(|decision| decision.events.is_empty()) {
            return Ok(change);
        }
        // Older programs know no such command. What somebody changes within this moment is lost there.
        self.expect_seen(&entry.seen, parts, version).map(|()| change)
    }

    fn expect_seen(&self, seen: &Seen, parts: &[PartName], version: u64) -> Result<(), Failure> {
        if *seen != Seen::Outdated {
            return Ok(());
        }
        let now = self.query.world().directory.version();
        let refusal = refuse(ENTRY_CHANGED).with("version", now.to_string());
        Err(Failure::Refused(self.with_who(parts, version, refusal)))
    }

    /// The refusal with who changed the entry, and when, if the journal tells.
    fn with_who(&self, parts: &[PartName], version: u64, refusal: Refusal) -> Refusal {
        let entry = self.long_read(|| self.query.snapshot()?.directory_entry(parts, version));
        let Some((principal, time_ms)) = entry.ok().and_then(|entry| entry.changed) else { return refusal };
        let at = Timestamp::from_millisecond(time_ms).map(|at| at.to_string()).unwrap_or_default();
        refusal.with("by", format!("{}/{}", principal.kind, principal.id)).with("at", at)
    }

    /// Ends the account of somebody who leaves, before the directory forgets them: whoever gets the same id later must not get the old
    /// password with it. Closing twice does no harm.
    async fn close_account(&self, context: &CallContext, of: &WriteRequest, id: &str) -> Result<(), Failure> {
        if !level::allows(self.ground.level(), level::NUMBERS) || expect_code("person_id", id, 64).is_err() {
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
        self.command(context, request, target, AnyCommand::Account(account::Command::Close)).await.map(drop)
    }

    async fn directory_at(
        &self,
        context: &CallContext,
        read: Option<&v1::ReadOptions>,
    ) -> Result<(Option<v1::ReadMeta>, Arc<Directory>), Failure> {
        self.read_point(context, read).await?;
        let meta = self.read_meta();
        Ok((meta, self.query.world().directory.clone()))
    }
}

/// The entry is not there, and at which version it was not: whoever adds it can say so.
fn unknown(directory: &Directory, what: &str) -> Failure {
    Failure::Refused(Refusal {
        class: RefusalClass::NotFound,
        reason: DIRECTORY_ENTRY_UNKNOWN.code.into(),
        text_ru: format!("Нет в справочнике: {what}"),
        text_en: format!("not in the directory: {what}"),
        details: [("version".to_owned(), directory.version().to_string())].into(),
    })
}

/// A mutating method: its command from the message, its response from the new version.
macro_rules! put {
    ($self:ident, $request:ident, $Request:ident => $Response:ident, $command:expr) => {{
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::$Request| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let command: fn(v1::$Request) -> Result<Command, Failure> = $command;
            let (meta, version) = backend.directory_command(&context, request, command(message)?).await?;
            Ok(v1::$Response { meta, version })
        };
        $self.0.handle($request, handler).await
    }};
}

/// The same where visits that were booked may be hindered by it: the response says how many are. `$office`: whose.
macro_rules! put_felt {
    ($self:ident, $request:ident, $Request:ident => $Response:ident, $office:expr, $command:expr) => {{
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::$Request| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let office: fn(&Backend, &v1::$Request) -> String = $office;
            let office = office(&backend, &message);
            let command: fn(v1::$Request) -> Result<Command, Failure> = $command;
            let (meta, version) = backend.directory_command(&context, request, command(message)?).await?;
            let hindered_bookings =
                backend.hindered_after(&context, meta.as_ref(), Among::Office(&office)).await;
            Ok(v1::$Response { meta, version, hindered_bookings })
        };
        $self.0.handle($request, handler).await
    }};
}

#[tonic::async_trait]
impl DirectoryService for Directories {
    async fn put_office(
        &self,
        request: Request<v1::PutOfficeRequest>,
    ) -> Result<Response<v1::PutOfficeResponse>, Status> {
        // Another region has other holidays, another zone other hours.
        let office =
            |_: &Backend, message: &v1::PutOfficeRequest| message.office.clone().unwrap_or_default().code;
        put_felt!(self, request, PutOfficeRequest => PutOfficeResponse, office, |message| {
            Ok(Command::PutOffice(wire::office_from(message.office)?))
        })
    }

    async fn remove_office(
        &self,
        request: Request<v1::RemoveOfficeRequest>,
    ) -> Result<Response<v1::RemoveOfficeResponse>, Status> {
        let office =
            |backend: &Backend, message: &v1::RemoveOfficeRequest| backend.office_typed(&message.code);
        put_felt!(self, request, RemoveOfficeRequest => RemoveOfficeResponse, office, |message| {
            Ok(Command::RemoveOffice { code: message.code })
        })
    }

    async fn put_window(
        &self,
        request: Request<v1::PutWindowRequest>,
    ) -> Result<Response<v1::PutWindowResponse>, Status> {
        let office = |backend: &Backend, message: &v1::PutWindowRequest| {
            backend.office_typed(message.window.as_ref().map_or("", |window| &window.office))
        };
        put_felt!(self, request, PutWindowRequest => PutWindowResponse, office, |message| {
            Ok(Command::PutWindow(wire::window_from(message.window)?))
        })
    }

    async fn remove_window(
        &self,
        request: Request<v1::RemoveWindowRequest>,
    ) -> Result<Response<v1::RemoveWindowResponse>, Status> {
        let office =
            |backend: &Backend, message: &v1::RemoveWindowRequest| backend.office_typed(&message.office);
        put_felt!(self, request, RemoveWindowRequest => RemoveWindowResponse, office, |message| {
            Ok(Command::RemoveWindow { office: message.office, number: message.number })
        })
    }

    async fn put_person(
        &self,
        request: Request<v1::PutPersonRequest>,
    ) -> Result<Response<v1::PutPersonResponse>, Status> {
        put!(self, request, PutPersonRequest => PutPersonResponse, |message| {
            Ok(Command::PutPerson(wire::person_from(message.person)?))
        })
    }

    async fn remove_person(
        &self,
        request: Request<v1::RemovePersonRequest>,
    ) -> Result<Response<v1::RemovePersonResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::RemovePersonRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.person_id = backend.person_typed(&message.person_id);
            let command = Command::RemovePerson { id: message.person_id.clone() };
            // Before the account ends. Somebody who is gone was perhaps removed by this very request.
            if request.seen_version != 0 {
                let (parts, version) = (command.parts(), request.seen_version);
                backend.read_point(&context, None).await?;
                if backend.query.world().directory.person(&message.person_id).is_some() {
                    let read = || backend.query.snapshot()?.directory_entry(&parts, version);
                    backend.expect_seen(&backend.long_read(read)?.seen, &parts, version)?;
                }
            }
            backend.close_account(&context, &request, &message.person_id).await?;
            let (meta, version) = backend.directory_command(&context, request, command).await?;
            Ok(v1::RemovePersonResponse { meta, version })
        };
        self.0.handle(request, handler).await
    }

    async fn put_queue_settings(
        &self,
        request: Request<v1::PutQueueSettingsRequest>,
    ) -> Result<Response<v1::PutQueueSettingsResponse>, Status> {
        let office = |backend: &Backend, message: &v1::PutQueueSettingsRequest| {
            backend.office_typed(message.settings.as_ref().map_or("", |settings| &settings.office))
        };
        put_felt!(self, request, PutQueueSettingsRequest => PutQueueSettingsResponse, office, |message| {
            settings::command(message.settings)
        })
    }

    async fn get_queue_settings(
        &self,
        request: Request<v1::GetQueueSettingsRequest>,
    ) -> Result<Response<v1::GetQueueSettingsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::GetQueueSettingsRequest| async move {
            required("office", &message.office)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let office = directory
                .office_typed(&message.office)
                .ok_or_else(|| unknown(&directory, &message.office))?;
            let (own, special) =
                (directory.queue_settings(&office.code), directory.special_days(&office.code));
            let catalogue = backend.query.world().catalogue.clone();
            let days = settings::days_from(&message.days)?;
            let tried = backend.tried(&office.code, message.settings, "")?;
            let timetable = tried.timetable(&office.code, &catalogue, backend.ground.level());
            let today = local_date(backend.query.applied().1, office.utc_offset_minutes);
            Ok(v1::GetQueueSettingsResponse {
                meta,
                settings: Some(settings::shown(&office.code, own, special)),
                version: directory.version(),
                open_days: settings::open_days(&timetable, today),
                days: settings::opening_of(&timetable, days),
            })
        };
        self.0.handle(request, handler).await
    }

    async fn get_office(
        &self,
        request: Request<v1::GetOfficeRequest>,
    ) -> Result<Response<v1::GetOfficeResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::GetOfficeRequest| async move {
            required("code", &message.code)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let office =
                directory.office_typed(&message.code).ok_or_else(|| unknown(&directory, &message.code))?;
            Ok(v1::GetOfficeResponse {
                meta,
                office: Some(wire::office(office)),
                windows: directory.windows(&office.code).map(wire::window).collect(),
                version: directory.version(),
            })
        };
        self.0.handle(request, handler).await
    }

    async fn list_offices(
        &self,
        request: Request<v1::ListOfficesRequest>,
    ) -> Result<Response<v1::ListOfficesResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListOfficesRequest| async move {
            let page = backend.page(&context, message.page_size, PAGE, b"", &message.page_token)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let (found, next_page_token) =
                backend.page_by_text(&context, &page, b"", directory.offices(), |office| &office.code);
            Ok(v1::ListOfficesResponse {
                meta,
                offices: found.into_iter().map(wire::office).collect(),
                next_page_token,
                version: directory.version(),
            })
        };
        self.0.handle(request, handler).await
    }

    async fn list_windows(
        &self,
        request: Request<v1::ListWindowsRequest>,
    ) -> Result<Response<v1::ListWindowsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListWindowsRequest| async move {
            required("office", &message.office)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let office = directory
                .office_typed(&message.office)
                .ok_or_else(|| unknown(&directory, &message.office))?;
            let windows = directory.windows(&office.code).map(wire::window).collect();
            Ok(v1::ListWindowsResponse { meta, windows, version: directory.version() })
        };
        self.0.handle(request, handler).await
    }

    async fn get_person(
        &self,
        request: Request<v1::GetPersonRequest>,
    ) -> Result<Response<v1::GetPersonResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::GetPersonRequest| async move {
            required("person_id", &message.person_id)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let person = directory
                .person_typed(&message.person_id)
                .ok_or_else(|| unknown(&directory, &message.person_id))?;
            let version = directory.version();
            Ok(v1::GetPersonResponse { meta, person: Some(wire::person(person)), version })
        };
        self.0.handle(request, handler).await
    }

    async fn list_people(
        &self,
        request: Request<v1::ListPeopleRequest>,
    ) -> Result<Response<v1::ListPeopleResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListPeopleRequest| async move {
            let filter = message.office.as_bytes();
            let page = backend.page(&context, message.page_size, PAGE, filter, &message.page_token)?;
            let (meta, directory) = backend.directory_at(&context, message.read.as_ref()).await?;
            let office = match message.office.as_str() {
                "" => None,
                typed => Some(directory.office_typed(typed).ok_or_else(|| unknown(&directory, typed))?),
            };
            let people = directory
                .people()
                .filter(|person| office.is_none_or(|office| person.offices.contains(&office.code)));
            let (found, next_page_token) =
                backend.page_by_text(&context, &page, filter, people, |person| &person.id);
            Ok(v1::ListPeopleResponse {
                meta,
                people: found.into_iter().map(wire::person).collect(),
                next_page_token,
                version: directory.version(),
            })
        };
        self.0.handle(request, handler).await
    }
}
