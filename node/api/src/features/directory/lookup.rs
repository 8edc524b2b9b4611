//! Offices, windows and people that somebody has typed, under the names that the directory has for them. What it does not know stays
//! as it is, and is refused by whoever decides, or by a list that has nothing of it.

use crate::wire::required;
use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use okno_domain::{
    directory::Directory,
    entity::{Refusal, RefusalClass},
    queue::{Command, Destination, OutsideHappened, Queue, Share},
    refusal::{OFFICE_UNKNOWN, refuse},
    typed::with_known,
};
use okno_domain::{refusal::OFFICE_FOREIGN, validators::expect_code};
use okno_runtime::{CaseFilter, Read};

impl Backend {
    /// The code of an office.
    pub fn office_typed(&self, office: &str) -> String {
        let world = self.query.world();
        world.directory.office_typed(office).map_or(office, |known| &known.code).to_owned()
    }

    /// The id of a person.
    pub fn person_typed(&self, id: &str) -> String {
        let world = self.query.world();
        world.directory.person_typed(id).map_or(id, |known| &known.id).to_owned()
    }

    /// Refuses an office that does not exist. Asked when nothing was found of one: what has left the directory may still have cases and
    /// tickets.
    pub async fn expect_office(&self, context: &CallContext, office: &str) -> Result<(), Failure> {
        if self.query.world().directory.office(office).is_none() {
            // A refusal is a read: this node may lag.
            self.read_point(context, None).await?;
        }
        let directory = self.query.world().directory.clone();
        if directory.office(office).is_some() { Ok(()) } else { Err(office_unknown(&directory, office)) }
    }

    /// What there is of an office's queue.
    pub async fn queue_of(
        &self,
        context: &CallContext,
        office: &str,
        share: Share,
    ) -> Result<Option<Read<Queue>>, Failure> {
        let queue = self.long_read(|| self.query.queue(office, share))?;
        if queue.is_none() {
            self.expect_office(context, office).await?;
            self.platform.holds(office)?;
        }
        Ok(queue)
    }

    /// A list of cases with the office or the person it is of.
    pub fn filter_typed(&self, mut filter: CaseFilter) -> CaseFilter {
        if let CaseFilter::Officer(officer) = &mut filter {
            *officer = self.person_typed(officer);
        }
        let office = match &mut filter {
            CaseFilter::Office(office)
            | CaseFilter::State { office: Some(office), .. }
            | CaseFilter::Deadline { office: Some(office), .. }
            | CaseFilter::Name { office, .. }
            | CaseFilter::Phone { office, .. } => office,
            _ => return filter,
        };
        *office = self.office_typed(office);
        filter
    }
}

pub fn office_unknown(directory: &Directory, office: &str) -> Failure {
    let offices = directory.offices().map(|office| office.code.as_str());
    let unknown = Refusal { class: RefusalClass::NotFound, ..refuse(OFFICE_UNKNOWN) };
    Failure::Refused(with_known(unknown, "office", office, offices))
}

/// The number of a window.
pub fn window_typed(directory: &Directory, office: &str, window: &str) -> String {
    directory.window_typed(office, window).map_or(window, |known| &known.number).to_owned()
}

/// A queue's command with the windows it names.
pub fn with_window_typed(directory: &Directory, office: &str, mut command: Command) -> Command {
    let settle = |window: &mut String| *window = window_typed(directory, office, window);
    if let Command::Redirect { to: Destination::Window(window), .. } = &mut command {
        settle(window);
    }
    if let Command::Outside(event) = &mut command {
        if let OutsideHappened::Redirected { to: Destination::Window(window), .. } = &mut event.happened {
            settle(window);
        }
        if let Some(window) = event.happened.window_mut() {
            settle(window);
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
        | Command::StartBreak { window, .. }
        | Command::Consult { window, .. } => settle(window),
        _ => {}
    }
    command
}

impl Backend {
    /// The code of an office whose papers the caller may read.
    pub(crate) fn own_office(&self, context: &CallContext, office: &str) -> Result<String, Failure> {
        let office = self.office_typed(required("office", office)?);
        expect_code("office", &office, 32).map_err(Failure::Refused)?;
        self.scope(context)?
            .check(&office)
            .map_err(|_| Failure::Refused(refuse(OFFICE_FOREIGN).with("office", office.as_str())))
            .inspect_err(|failure| self.record_denial(context, failure.reason()))?;
        context.audit.access_granted();
        Ok(office)
    }
}
