//! The fixture region that simulated clients work in: a small catalogue, offices with windows, and officers.
//! It is provided both as commands, which build the initial state of every run, and as the setting that the
//! checkers use. Halls and channels are in [`super::places`].

use okno_checks::history::{Office as OfficeSetting, Route, Service as ServiceSetting, Setting};
use okno_domain::{
    catalogue::{self, Catalogue, Load, SourceFile, files},
    directory::{self, Directory, Office, Person, QueueSettings, Role, Window},
    entity::{Context, Entity, EntityRef, EventMeta, Kind, Origin, Principal},
    people::{Applicant, Person as Citizen, PersonName},
    registry::AnyCommand,
    time::local_date,
};
use std::collections::{BTreeMap, BTreeSet};

/// The wall time at the start of a run: 10:00 office time on Monday 2 March 2026.
pub const START_MS: i64 = 1_772_420_400_000;
/// The UTC offset of all offices, so that every instant has a single local date.
pub const OFFSET_MINUTES: i32 = 420;
pub const OFFICES: [&str; 2] = ["gornaya", "tikhaya"];
/// The office whose officers compete for the same visitors with every window operation ([`super::desks`]).
pub const DESKS: &str = "desks";
/// The number of officers in the [`DESKS`] office.
pub const DESKS_CLIENTS: usize = SINGLE_OFFICE_CLIENT as usize;
pub const CALLS_BEFORE_NO_SHOW: u8 = 2;
/// The windows of every office. The last one serves only the ticket prefix of the first service.
pub const WINDOWS: [&str; 3] = ["1", "2", "3"];
/// The services that accept new cases.
pub const SERVICES: [&str; 2] = ["paper", "visit"];
/// A service that accepts no new cases.
pub const CLOSED_SERVICE: &str = "closed";
/// Copies of the second service on other routes, each with the domain's and the checkers' name of its route.
pub const ROUTED_SERVICES: [(&str, catalogue::Route, Route); 4] = [
    ("issued-there", catalogue::Route::IssuedByAuthority, Route::IssuedByAuthority),
    ("decided-here", catalogue::Route::Centre, Route::Centre),
    ("on-the-spot", catalogue::Route::OnTheSpot, Route::OnTheSpot),
    ("result-only", catalogue::Route::ResultOnly, Route::ResultOnly),
];
pub const SUSPENSION: &str = "more-papers";
pub const CATEGORY: &str = "veterans";
/// The maximum number of clients in a run, and the number of officers in the directory.
pub const CLIENTS_MAX: usize = 12;
/// The index of the client that works in only one office and is refused in the other.
pub const SINGLE_OFFICE_CLIENT: u32 = 3;

/// Returns the principal that sets up the region.
pub fn administrator() -> Principal {
    Principal { kind: "admin".into(), id: "root".into() }
}

/// Returns the principal that a client calls as.
pub fn officer(client: usize) -> Principal {
    Principal { kind: "operator".into(), id: format!("officer-{client}") }
}

fn offices_of(client: usize) -> Vec<&'static str> {
    if u32::try_from(client) == Ok(SINGLE_OFFICE_CLIENT) {
        OFFICES[..1].to_vec()
    } else {
        OFFICES.into_iter().chain([DESKS]).collect()
    }
}

/// Returns the commands that set up the region, in order. All of them succeed on an empty cluster.
pub fn commands() -> Vec<(EntityRef, AnyCommand)> {
    let catalogue = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
    let directory = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() };
    let mut all = vec![(catalogue, AnyCommand::Catalogue(catalogue::Command::Load(load())))];
    all.extend(entries().into_iter().map(|entry| (directory.clone(), AnyCommand::Directory(entry))));
    all.extend(super::places::commands());
    all
}

/// Returns the initial catalogue of every run.
pub fn load() -> Load {
    let file = SourceFile::new("catalogue.toml", include_str!("catalogue.toml"));
    let mut load = files::read(&[file], &Catalogue::empty(catalogue::ENTITY_ID))
        .expect("the fixture is a good catalogue");
    let model = load.services.iter().find(|service| service.code == SERVICES[1]).cloned();
    let model = model.expect("the fixture has the service");
    for (code, route, _) in ROUTED_SERVICES {
        let mut service = catalogue::Service { code: code.to_owned(), ..(*model).clone() };
        service.details.route = route;
        load.services.push(service.into());
    }
    load
}

/// Returns a command that any cluster accepts, and that always changes its state.
pub fn rename_office(number: u64) -> (EntityRef, AnyCommand) {
    let office = Office { code: "spare".into(), name: format!("МФЦ {number}"), ..Office::default() };
    let office = Office { utc_offset_minutes: OFFSET_MINUTES, ..office };
    let directory = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() };
    (directory, AnyCommand::Directory(directory::Command::PutOffice(office)))
}

fn entries() -> Vec<directory::Command> {
    let mut all = Vec::new();
    for office in OFFICES.into_iter().chain([DESKS]) {
        all.push(directory::Command::PutOffice(Office {
            code: office.into(),
            name: format!("МФЦ {office}"),
            utc_offset_minutes: OFFSET_MINUTES,
            priority_categories: vec![CATEGORY.into()],
            ..Office::default()
        }));
        for window in WINDOWS {
            all.push(directory::Command::PutWindow(Window {
                office: office.into(),
                number: window.into(),
                ticket_groups: prefixes_of(window).into_iter().map(String::from).collect(),
                workstation: format!("ws-{office}-{window}"),
                scanner: None,
            }));
        }
    }
    all.push(directory::Command::PutQueueSettings(Box::new(QueueSettings {
        office: DESKS.to_owned(),
        calls_before_no_show: CALLS_BEFORE_NO_SHOW,
        ..QueueSettings::default()
    })));
    all.extend(super::places::entries());
    all.extend(super::deliveries::entries());
    for client in 0..CLIENTS_MAX {
        all.push(directory::Command::PutPerson(Person {
            id: officer(client).id,
            name: format!("Вымыслов {client}"),
            role: Role::Officer,
            offices: offices_of(client).into_iter().map(str::to_owned).collect(),
            position: Default::default(),
        }));
    }
    all
}

fn prefixes_of(window: &str) -> Vec<char> {
    if window == "3" { vec!['А'] } else { Vec::new() }
}

/// Returns the catalogue and the directory as they are after [`commands`].
pub fn world() -> (Catalogue, Directory) {
    let catalogue = Catalogue::of(&load()).expect("the fixture is a good catalogue");
    let mut directory = Directory::empty(directory::ENTITY_ID);
    let origin = Origin { principal: administrator(), workstation: String::new() };
    let meta = EventMeta { time_ms: START_MS, origin: origin.clone() };
    let this = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() };
    for command in entries() {
        let snapshot = directory.clone();
        let context = Context {
            this: &this,
            now_ms: START_MS,
            origin: &origin,
            request_id: uuid::Uuid::nil(),
            catalogue: &catalogue,
            directory: &snapshot,
            level: okno_storage::level::FEATURE_LEVEL,
            fence: okno_domain::entity::Fence::default(),
        };
        let decision = snapshot.decide(&command, &context).expect("the fixture is a good directory");
        decision.events.iter().for_each(|event| directory.evolve(event, &meta));
    }
    (catalogue, directory)
}

/// Describes the region for the checkers. `clocks` lists, in time order, pairs of a virtual time (µs) and a
/// wall time (Unix ms) that the fastest node clock may have shown between then and the end of the run.
/// `fastest` lists that clock's actual readings at those times.
pub fn setting(clocks: &[(u64, i64)], fastest: &[(u64, i64)]) -> Setting {
    let service = |active, letter, suspensions: &[&str]| ServiceSetting {
        active,
        letter,
        route: Route::Authority,
        // In this catalogue, the services that allow suspension also store their results.
        storage: !suspensions.is_empty(),
        suspensions: suspensions.iter().map(|code| (*code).to_owned()).collect(),
    };
    let office = OfficeSetting {
        windows: WINDOWS.iter().map(|window| ((*window).to_owned(), prefixes_of(window))).collect(),
        categories: BTreeSet::from([CATEGORY.to_owned()]),
        fairness_ms: okno_checks::history::fairness_default_ms(),
        calls_before_no_show: 1,
    };
    let desks = OfficeSetting { calls_before_no_show: CALLS_BEFORE_NO_SHOW, ..office.clone() };
    Setting {
        services: [
            (SERVICES[0].to_owned(), service(true, 'А', &[SUSPENSION])),
            (SERVICES[1].to_owned(), service(true, 'Б', &[])),
            (CLOSED_SERVICE.to_owned(), service(false, 'Б', &[])),
        ]
        .into_iter()
        .chain(
            ROUTED_SERVICES.map(|(code, _, route)| {
                (code.to_owned(), ServiceSetting { route, ..service(true, 'Б', &[]) })
            }),
        )
        .collect(),
        offices: OFFICES
            .iter()
            .map(|code| ((*code).to_owned(), office.clone()))
            .chain([(DESKS.to_owned(), desks)])
            .collect(),
        clocks: fastest.to_vec(),
        days: clocks
            .iter()
            .map(|(since, wall_ms)| (*since, super::translate::day(local_date(*wall_ms, OFFSET_MINUTES))))
            .collect(),
        officers: BTreeMap::from([(SINGLE_OFFICE_CLIENT, BTreeSet::from([OFFICES[0].to_owned()]))]),
        links_may_wait: false,
        recovered: false,
    }
}

/// Returns the applicant used for all cases. The applicant's identity does not affect the simulation.
pub fn applicant() -> Applicant {
    Applicant::Person(Citizen {
        name: PersonName {
            last_name: "Вымыслова".into(),
            first_name: "Анна".into(),
            middle_name: String::new(),
        },
        snils: "112-233-445 95".into(),
        ..Citizen::default()
    })
}
