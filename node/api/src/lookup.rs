//! Resolves typed office codes, window numbers and person ids to their spelling in the directory. An unknown
//! value is left unchanged. It is refused later, by the entity that decides the command or by a list that
//! finds nothing for it. The refusals for what is not found are here too.

use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    wire::required,
};
use okno_domain::{
    directory::Directory,
    entity::{EntityRef, Kind, Refusal, RefusalClass},
    queue::{Command, Destination, ExternalEventKind, Queue, Subset},
    refusal::{OFFICE_FOREIGN, OFFICE_UNKNOWN, refuse},
    typed::{self, with_known},
    validators::expect_code,
};
use okno_runtime::{CaseFilter, Read};

impl Backend {
    /// Returns the directory's spelling of a typed office code, or the input if it is unknown.
    pub fn resolve_office(&self, office: &str) -> String {
        let world = self.query.world();
        world.directory.office_typed(office).map_or(office, |known| &known.code).to_owned()
    }

    /// Returns the directory's spelling of a typed person id, or the input if it is unknown.
    pub fn resolve_person(&self, id: &str) -> String {
        let world = self.query.world();
        world.directory.person_typed(id).map_or(id, |known| &known.id).to_owned()
    }

    /// Resolves the office or officer that a case filter names.
    pub fn resolve_filter(&self, mut filter: CaseFilter) -> CaseFilter {
        if let CaseFilter::Officer(officer) = &mut filter {
            *officer = self.resolve_person(officer);
        }
        let office = match &mut filter {
            CaseFilter::Office(office)
            | CaseFilter::State { office: Some(office), .. }
            | CaseFilter::Deadline { office: Some(office), .. }
            | CaseFilter::Held { office, .. }
            | CaseFilter::Name { office, .. }
            | CaseFilter::Phone { office, .. } => office,
            _ => return filter,
        };
        *office = self.resolve_office(office);
        filter
    }
}

impl Call {
    /// Refuses an office that is not in the directory. Call it only after a query found nothing, because a
    /// removed office may still have cases and tickets.
    pub async fn expect_office(&self, office: &str) -> Result<()> {
        if self.query.world().directory.office(office).is_none() {
            // This node may lag, so it refuses only after a read barrier.
            self.read_barrier(None).await?;
        }
        let directory = self.query.world().directory.clone();
        if directory.office(office).is_some() { Ok(()) } else { Err(office_unknown(&directory, office)) }
    }

    /// Reads the subset of an office's queue that `share` selects, such as its windows or bookings. Returns
    /// `None` if the office has no queue yet. Refuses if the office is unknown or is not in this office
    /// server's replica.
    pub async fn queue_of(&self, office: &str, share: Subset) -> Result<Option<Read<Queue>>> {
        let queue = self.blocking_read(|| self.query.queue(office, share))?;
        if queue.is_none() {
            self.expect_office(office).await?;
            self.platform.expect_replicated(office)?;
        }
        Ok(queue)
    }
}

pub fn office_unknown(directory: &Directory, office: &str) -> Failure {
    let offices = directory.offices().map(|office| office.code.as_str());
    let unknown = Refusal { class: RefusalClass::NotFound, ..refuse(OFFICE_UNKNOWN) };
    Failure::Refused(with_known(unknown, "office", office, offices))
}

/// Returns the directory's spelling of a typed window number, or the input if it is unknown.
pub fn resolve_window(directory: &Directory, office: &str, window: &str) -> String {
    directory.window_typed(office, window).map_or(window, |known| &known.number).to_owned()
}

/// Resolves the window numbers in a queue command.
pub fn resolve_windows(directory: &Directory, office: &str, mut command: Command) -> Command {
    let resolve = |window: &mut String| *window = resolve_window(directory, office, window);
    if let Command::Redirect { to: Destination::Window(window), .. } = &mut command {
        resolve(window);
    }
    if let Command::Outside(event) = &mut command {
        if let ExternalEventKind::Redirected { to: Destination::Window(window), .. } = &mut event.happened {
            resolve(window);
        }
        if let Some(window) = event.happened.window_mut() {
            resolve(window);
        }
    }
    match &mut command {
        Command::CallNext { window }
        | Command::Begin { window, .. }
        | Command::Finish { window, .. }
        | Command::CallNumber { window, .. }
        | Command::CallAgain { window, .. }
        | Command::PutOff { window, .. }
        | Command::Redirect { window, .. }
        | Command::Bind { window, .. }
        | Command::ReturnToQueue { window, .. }
        | Command::OpenWindow { window }
        | Command::CloseWindow { window }
        | Command::Vacate { window, .. }
        | Command::StartBreak { window, .. }
        | Command::Consult { window, .. } => resolve(window),
        _ => {}
    }
    command
}

impl Call {
    /// Resolves an office code and checks that the caller may read that office's records. A refusal is
    /// recorded as a denial.
    pub(crate) fn own_office(&self, office: &str) -> Result<String> {
        let office = self.resolve_office(required("office", office)?);
        expect_code("office", &office, 32).map_err(Failure::Refused)?;
        if self.check_granted_office(&office)? {
            self.context.audit.access_granted();
            return Ok(office);
        }
        self.scope()?
            .check(&office)
            .map_err(|_| Failure::Refused(refuse(OFFICE_FOREIGN).with("office", office.as_str())))
            .inspect_err(|failure| self.record_denial(failure.reason()))?;
        self.context.audit.access_granted();
        Ok(office)
    }
}

/// Parses a case id into an entity reference with the canonical form of the UUID. A malformed id gets a clear
/// field error.
pub fn case_ref(id: &str) -> Result<EntityRef> {
    required("case_id", id)?;
    // An id pasted from a document may contain typographic hyphens.
    let uuid = uuid::Uuid::try_parse(id).or_else(|_| uuid::Uuid::try_parse(&typed::code(id)));
    let uuid = uuid.ok().map(|uuid| uuid.to_string());
    match uuid {
        Some(id) => Ok(EntityRef { kind: Kind::Case, id }),
        None => Err(Failure::field("case_id", "ожидается UUID дела", "expected the case's UUID")),
    }
}

pub fn case_unknown() -> Failure {
    Failure::not_found("Нет такого дела", "there is no such case", "CASE_UNKNOWN")
}

/// Returns the refusal for a message body that has been deleted after its retention period, or was never
/// stored here.
pub fn body_expired() -> Failure {
    Failure::refused(
        RefusalClass::NotFound,
        "BODY_FORGOTTEN",
        "Срок хранения сообщения истёк",
        "the message is kept no longer: its year is over",
    )
}
