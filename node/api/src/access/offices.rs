//! Keeps people, devices and office servers to their own offices, outside of cases (for those, see `scope`).

use crate::{
    call::Call,
    failure::{Failure, Result},
    lookup::office_unknown,
    middleware::CallContext,
};
use okno_domain::{
    account::Holder,
    case::{self, Case},
    complaint::{self, Complaint},
    directory::{Directory, Role},
    entity::{EntityRef, Kind, RefusalClass},
    entry::{self, Entry},
    refusal::{ACCESS_DENIED, OFFICE_FOREIGN, refuse},
    registry::AnyCommand,
    transfer,
};
use okno_runtime::query::Snapshot;
use okno_storage::error::StorageError;

fn holder_of(context: &CallContext) -> Option<Holder> {
    Holder::parse(context.caller().kind.name())
}

/// Returns true if the caller may read what an office shows to its visitors: its address, windows, hours, free
/// slots and board. Only devices are limited in this.
pub(crate) fn sees_office(context: &CallContext, directory: &Directory, office: &str) -> bool {
    let id = &context.caller().id;
    let own = match holder_of(context) {
        None | Some(Holder::Operator) => return true,
        Some(Holder::Board) => directory.halls_of_board(id).is_none_or(|halls| halls.contains(&office)),
        Some(device @ (Holder::Workstation | Holder::Kiosk)) => {
            directory.offices_of(device, id).contains(&office)
        }
    };
    own && context.reaches(office)
}

/// Returns true if the caller may read an office's tickets, desks and bookings.
fn sees_queue(context: &CallContext, directory: &Directory, office: &str) -> bool {
    let Some(holder) = holder_of(context) else { return true };
    let id = &context.caller().id;
    let own = directory.offices_of(holder, id);
    let allowed = match holder {
        Holder::Operator => directory.person(id).is_some_and(|person| match person.role {
            Role::Administrator | Role::Auditor | Role::Director => true,
            Role::Officer | Role::Head => own.contains(&office),
            Role::Editor | Role::Security | Role::Courier | Role::CallOperator | Role::Authority => false,
        }),
        // Earlier releases bound no board to an office.
        Holder::Board if own.is_empty() => !directory.is_strict(),
        Holder::Board | Holder::Workstation | Holder::Kiosk => own.contains(&office),
    };
    allowed && context.reaches(office)
}

/// Returns the office that a command acts in, or `None` if its entity belongs to no office or does not exist.
/// If it may act in several, `own` is preferred.
fn office_of(
    view: &Snapshot,
    own: &str,
    target: &EntityRef,
    command: &AnyCommand,
) -> Result<Option<String>, StorageError> {
    let id = target.id.as_str();
    Ok(match (command, target.kind) {
        (AnyCommand::Case(command), _) if let Some(opening) = command.opening() => {
            Some(opening.office.clone())
        }
        (AnyCommand::Complaint(complaint::Command::Record { lodged, .. }), _) => Some(lodged.office.clone()),
        (AnyCommand::Entry(entry::Command::Add { office, .. }), _) => Some(office.clone()),
        (AnyCommand::Case(case::Command::ChooseIssuer { office }), _) if office == own => {
            Some(office.clone())
        }
        (AnyCommand::Case(command), _) if command.step().is_some_and(|step| step.kind().hands_out()) => {
            view.entity::<Case>(id)?.map(|case| case.value.holding_office().to_owned())
        }
        (_, Kind::Case) => view.entity::<Case>(id)?.map(|case| {
            case.value
                .other_holder()
                .filter(|holder| *holder == own)
                .unwrap_or(&case.value.head().office)
                .to_owned()
        }),
        (AnyCommand::Transfer(command @ transfer::Command::CheckOff { .. }), _) => {
            view.entity::<transfer::Transfer>(id)?.map(|found| found.value.acting_office(command).to_owned())
        }
        (_, Kind::Entry) => view.entity::<Entry>(id)?.map(|entry| entry.value.head().content.office.clone()),
        (_, Kind::Complaint) => view
            .entity::<Complaint>(id)?
            .and_then(|found| Some(found.value.head().recorded.as_ref()?.lodged.office.clone())),
        (_, Kind::Queue | Kind::Outpost) => Some(id.to_owned()),
        (_, Kind::Draft) => id.split_once(':').map(|(office, _)| office.to_owned()),
        (_, Kind::Transfer) => transfer::parse_id(id).map(|(office, _)| office.to_owned()),
        _ => None,
    })
}

impl Call {
    /// Checks that the caller may read this office's queue. Officers, heads and devices read that of their own
    /// offices, and administrators and auditors any. Call it after the read barrier, so that a recent
    /// assignment counts.
    pub(crate) fn check_office(&self, office: &str) -> Result<()> {
        self.check_granted_office(office)?;
        if !sees_queue(&self.context, &self.query.world().directory, office) {
            return Err(self.foreign(office, "Очередь другого офиса", "the queue is another office's"));
        }
        self.context.audit.access_granted();
        Ok(())
    }

    /// Refuses a device that asks about another office. See [`sees_office`].
    pub(crate) fn check_device(&self, office: &str) -> Result<()> {
        if sees_office(&self.context, &self.query.world().directory, office) {
            return Ok(());
        }
        let russian = "Устройство не закреплено за этим офисом: обратитесь к администратору";
        Err(self.foreign(office, russian, "the device is not assigned to this office"))
    }

    fn foreign(&self, office: &str, russian: &str, english: &str) -> Failure {
        let world = self.query.world();
        if world.directory.office(office).is_none() {
            return office_unknown(&world.directory, office);
        }
        self.record_denial(OFFICE_FOREIGN.code);
        Failure::refused(RefusalClass::PermissionDenied, OFFICE_FOREIGN.code, russian, english)
    }

    /// Refuses a person whose role is not one of `roles`. Other kinds of caller pass.
    pub(crate) fn expect_role(&self, roles: &[Role]) -> Result<()> {
        let world = self.query.world();
        let role = world.directory.person(&self.caller().id).map(|person| person.role);
        if holder_of(&self.context) != Some(Holder::Operator)
            || role.is_some_and(|role| roles.contains(&role))
        {
            return Ok(());
        }
        self.record_denial(ACCESS_DENIED.code);
        Err(Failure::Refused(refuse(ACCESS_DENIED)))
    }

    /// Refuses a command that came through an office server and acts in another office. The leader checks only
    /// that the caller works there too.
    pub(crate) async fn expect_reach(&self, target: &EntityRef, command: &AnyCommand) -> Result<()> {
        let (Some(own), Some(holder)) = (self.context.through_office(), holder_of(&self.context)) else {
            return Ok(());
        };
        if self.query.world().directory.offices_of(holder, &self.caller().id) == [own] {
            return Ok(());
        }
        self.read_barrier(None).await?;
        match self.blocking_read(|| office_of(&self.query.snapshot()?, own, target, command))? {
            Some(office) if office != own => {
                let russian = "Через сервер офиса доступен только этот офис. Откройте страницы центра";
                Err(self.foreign(&office, russian, "an office server reaches only its own office"))
            }
            _ => Ok(()),
        }
    }
}
