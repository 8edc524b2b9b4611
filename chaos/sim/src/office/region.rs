//! The fixtures of a run with an office: the office, a neighbouring office without a server, their staff, and
//! a service that changes. The administrator sets them up during the run.

use crate::clients::fixtures::{self, OFFSET_MINUTES};
use okno_domain::{
    account::{self, Holder, account_id},
    catalogue::{self, Load, Service},
    directory::{self, BookingSettings, Office, Person, QueueSettings, Role, Window},
    entity::{EntityRef, Kind, Principal},
    exchange::Content,
    grant::{Grant, Grantee},
    registry::AnyCommand,
};
use std::sync::Arc;

pub const OFFICE: &str = "dalnyaya";
pub const NEIGHBOUR: &str = "blizhnyaya";
/// The number of clerks in the office. Each has their own window.
pub const CLERKS: usize = 3;
/// A service that never changes, and one that is discontinued, reinstated and given different terms.
pub const SERVICES: [&str; 2] = [fixtures::SERVICES[0], "changing"];

pub fn principal(kind: &str, id: &str) -> Principal {
    Principal { kind: kind.into(), id: id.into() }
}

/// Returns the principal of a clerk. The clerk with number [`CLERKS`] works in the neighbouring office.
pub fn clerk(number: usize) -> Principal {
    principal("operator", &format!("clerk-{number}"))
}

pub fn window(clerk: usize) -> String {
    (clerk + 1).to_string()
}

pub fn kiosk() -> Principal {
    principal("kiosk", "kiosk-dalnyaya")
}

pub fn entity(kind: Kind, id: &str) -> EntityRef {
    EntityRef { kind, id: id.to_owned() }
}

pub fn account(clerk: usize) -> EntityRef {
    entity(Kind::Account, &account_id(Holder::Operator, &self::clerk(clerk).id))
}

/// Returns the command that loads the changing service.
pub fn service(active: bool, days: u16) -> (EntityRef, AnyCommand) {
    let like = fixtures::load().services.into_iter().find(|service| service.code == SERVICES[0]);
    let services = like.into_iter().map(|like| {
        let mut service = Service { code: SERVICES[1].into(), active, ..Service::clone(&like) };
        service.execution.days = days;
        Arc::new(service)
    });
    let load = Load { services: services.collect(), ..Load::default() };
    (entity(Kind::Catalogue, catalogue::ENTITY_ID), AnyCommand::Catalogue(catalogue::Command::Load(load)))
}

/// Returns the setup commands in order. Each may safely be submitted twice.
pub fn commands() -> Vec<(EntityRef, AnyCommand)> {
    use directory::Command::{PutGrant, PutOffice, PutPerson, PutQueueSettings, PutWindow};
    let office = |code: &str, kiosks| {
        let (code, name) = (code.into(), format!("МФЦ {code}"));
        PutOffice(Office { code, name, utc_offset_minutes: OFFSET_MINUTES, kiosks, ..Office::default() })
    };
    let mut entries = vec![office(OFFICE, vec![kiosk().id]), office(NEIGHBOUR, Vec::new())];
    entries.extend((0..CLERKS).map(|clerk| {
        let (number, workstation) = (window(clerk), format!("ws-{OFFICE}-{clerk}"));
        PutWindow(Window {
            office: OFFICE.into(),
            number,
            ticket_groups: Vec::new(),
            workstation,
            scanner: None,
        })
    }));
    entries.extend((0..=CLERKS).map(|number| {
        let offices = vec![if number < CLERKS { OFFICE } else { NEIGHBOUR }.to_owned()];
        PutPerson(Person {
            id: clerk(number).id,
            name: "Вымыслова".into(),
            role: Role::Officer,
            offices,
            position: Default::default(),
        })
    }));
    entries.push(PutQueueSettings(Box::new(QueueSettings {
        office: OFFICE.into(),
        booking: BookingSettings { step_minutes: 1, ..BookingSettings::default() },
        kiosk_pause_seconds: 0,
        ..QueueSettings::default()
    })));
    // The portal and the authority act on cases that clerks opened, so that they race with the offline office.
    let all_cases = |(kind, id)| PutGrant(Box::new(Grant { all_cases: true, ..Grant::standard(kind, id) }));
    entries.extend([(Grantee::Portal, "portal"), (Grantee::Connector, "bureau")].map(all_cases));
    let directory = |entry| (entity(Kind::Directory, directory::ENTITY_ID), AnyCommand::Directory(entry));
    let password = || AnyCommand::Account(account::Command::Put { record: Content(b"made up".to_vec()) });
    entries.into_iter().map(directory).chain([service(true, 2), (account(0), password())]).collect()
}
