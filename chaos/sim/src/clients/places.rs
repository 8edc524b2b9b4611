//! Fixtures for the hall and channel clients, in addition to [`super::fixtures`]: two halls with short
//! timeouts, two channels, and the outbound requests that a service makes to them.

use super::fixtures::{CATEGORY, OFFSET_MINUTES};
use okno_domain::{
    catalogue::{self, GroupSpec, Process, RequestSpec, SendOrder, Text, Wait},
    channel::{self, BreakerSettings, Order, Rate, Retry, Settings},
    directory::{
        self, BookingSettings, ExternalSystem, Office, Person, PriorityCategory, QueueSettings, Role, Window,
    },
    entity::{EntityRef, Kind, Principal},
    registry::AnyCommand,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The halls. In the first, windows call visitors on demand. In the second, visitors are assigned to free
/// windows automatically.
pub const HALLS: [&str; 2] = ["hall", "hall-by-load"];
/// The windows of each hall. The last one serves only the ticket prefix of the first service.
pub const WINDOWS: [&str; 3] = ["1", "2", "3"];
pub const FAIRNESS_MINUTES: u16 = 1;
pub const PUT_OFF_MINUTES_MAX: u16 = 2;
/// A priority category with half the weight of [`CATEGORY`].
pub const LESSER_CATEGORY: &str = "large-families";
/// The external queue system that both halls allow, and its connector. `STRANGER` is a connector that no hall
/// allows.
pub const OUTSIDE: (&str, &str) = ("elq", "elq-1");
pub const STRANGER: &str = "elq-9";
pub const HEAD: &str = "head";
/// The officers who send outbound requests.
pub const REQUESTERS: [&str; 2] = ["asker-1", "asker-2"];
/// The service of the cases that those officers open.
pub const REQUESTING_SERVICE: &str = "asked";
/// The codes of the service's outbound requests, each with the number of messages it sends.
pub const OUTBOUND_REQUESTS: [(&str, usize); 4] = [("one", 1), ("both", 2), ("either", 2), ("in-turn", 2)];
pub const CHANNELS: [&str; 2] = ["registry", "archive"];
/// The time allowed to acknowledge a delivery. `WORK_MS` is the time allowed to process it. Both are as short
/// as possible, because runs are short.
pub const ACK_MS: u32 = 1_000;
pub const WORK_MS: u32 = 1_500;
/// The connectors, each with its channel.
pub const CONNECTORS: [(&str, &str); 3] =
    [("registry-1", "registry"), ("registry-2", "registry"), ("archive-1", "archive")];

pub fn kiosk(hall: &str) -> Principal {
    Principal { kind: "kiosk".into(), id: format!("kiosk-{hall}") }
}

pub fn workstation(hall: &str, window: &str) -> Principal {
    Principal { kind: "workstation".into(), id: format!("ws-{hall}-{window}") }
}

pub fn queue(hall: &str) -> EntityRef {
    EntityRef { kind: Kind::Queue, id: hall.to_owned() }
}

pub fn channel(code: &str) -> EntityRef {
    EntityRef { kind: Kind::Channel, id: code.to_owned() }
}

/// Returns the connectors that may act for each external queue system.
pub fn outside() -> BTreeMap<String, BTreeSet<String>> {
    BTreeMap::from([(OUTSIDE.0.to_owned(), BTreeSet::from([OUTSIDE.1.to_owned()]))])
}

/// Returns the ticket prefixes that each window of a hall serves. An empty list means all.
pub fn windows() -> BTreeMap<String, Vec<char>> {
    WINDOWS.iter().map(|window| ((*window).to_owned(), prefixes(window))).collect()
}

fn prefixes(window: &str) -> Vec<char> {
    if window == "3" { vec!['А'] } else { Vec::new() }
}

/// Returns the directory commands that create the halls and their staff.
pub fn entries() -> Vec<directory::Command> {
    let mut all = Vec::new();
    for hall in HALLS {
        all.push(directory::Command::PutOffice(Office {
            code: hall.into(),
            name: format!("МФЦ {hall}"),
            utc_offset_minutes: OFFSET_MINUTES,
            kiosks: vec![kiosk(hall).id],
            ..Office::default()
        }));
        for window in WINDOWS {
            all.push(directory::Command::PutWindow(Window {
                office: hall.into(),
                number: window.into(),
                ticket_groups: prefixes(window).into_iter().map(String::from).collect(),
                workstation: workstation(hall, window).id,
                scanner: None,
            }));
        }
        all.push(directory::Command::PutQueueSettings(Box::new(settings(hall))));
    }
    let people = [(HEAD, Role::Head)].into_iter().chain(REQUESTERS.map(|id| (id, Role::Officer)));
    all.extend(people.map(|(id, role)| {
        directory::Command::PutPerson(Person {
            id: id.into(),
            name: "Вымыслова".into(),
            role,
            offices: HALLS.map(str::to_owned).into(),
            position: Default::default(),
        })
    }));
    all
}

/// Returns a hall's queue settings, with timeouts short enough to expire within a run.
fn settings(hall: &str) -> QueueSettings {
    let by_load = hall == HALLS[1];
    let category = |code: &str, weight| PriorityCategory { code: code.to_owned(), weight };
    QueueSettings {
        office: hall.to_owned(),
        categories: vec![category(CATEGORY, 100), category(LESSER_CATEGORY, 50)],
        fairness_minutes: FAIRNESS_MINUTES,
        calls_before_no_show: 2,
        put_off_minutes_max: PUT_OFF_MINUTES_MAX,
        unattended_grace_seconds: 3,
        break_minutes_max: 1,
        booking: BookingSettings {
            step_minutes: 1,
            early_minutes: 5,
            late_minutes: 1,
            late_joins_queue: by_load,
            weight: 50,
            ..BookingSettings::default()
        },
        auto_call: by_load,
        kiosk_pause_seconds: u16::from(by_load),
        outside: vec![ExternalSystem {
            system: OUTSIDE.0.to_owned(),
            connectors: vec![OUTSIDE.1.to_owned()],
        }],
        ..QueueSettings::default()
    }
}

fn text(ru: &str, en: &str) -> Text {
    Text { ru: ru.into(), en: en.into() }
}

fn channel_settings(code: &str) -> Settings {
    let first = code == CHANNELS[0];
    let own = CONNECTORS.iter().filter(|(_, of)| *of == code).map(|(id, _)| (*id).to_owned());
    Settings {
        title: text("Образцовый реестр", "Sample register"),
        connectors: own.collect(),
        order: if first { Order::Free } else { Order::Key },
        parallel: 6,
        depth: 64,
        ack_ms: ACK_MS,
        work_ms: WORK_MS,
        rate: (!first).then_some(Rate { messages: 40, per_ms: 1_000, burst: 4 }),
        retry: Retry { attempts: 3, base_ms: 50, max_ms: 400 },
        breaker: Some(BreakerSettings { failures: 4, open_ms: 200, open_max_ms: 800, probes: 1 }),
        ..Settings::default()
    }
}

fn process() -> Process {
    let requests = |channels: &[&str]| {
        channels
            .iter()
            .map(|code| RequestSpec { channel: (*code).to_owned(), kind: "extract".to_owned() })
            .collect()
    };
    let ask = |(code, count): (&str, usize), wait, order, blocking| GroupSpec {
        code: code.to_owned(),
        title: text("Выписка", "Extract"),
        requests: requests(&CHANNELS[..count]),
        wait,
        order,
        blocking,
        mandatory: false,
        expires_ms: None,
    };
    Process {
        module: CHANNELS[0].to_owned(),
        service: REQUESTING_SERVICE.to_owned(),
        asks: vec![
            ask(OUTBOUND_REQUESTS[0], Wait::All, SendOrder::Parallel, true),
            ask(OUTBOUND_REQUESTS[1], Wait::All, SendOrder::Parallel, false),
            ask(OUTBOUND_REQUESTS[2], Wait::Any, SendOrder::Parallel, false),
            ask(OUTBOUND_REQUESTS[3], Wait::All, SendOrder::Sequential, false),
        ],
        claimed: Vec::new(),
    }
}

/// Returns the commands that set up the channels. The catalogue and the directory must be loaded first.
pub fn commands() -> Vec<(EntityRef, AnyCommand)> {
    let mut all: Vec<_> = CHANNELS
        .iter()
        .map(|code| {
            let settings = Box::new(channel_settings(code));
            (channel(code), AnyCommand::Channel(channel::Command::Configure { settings }))
        })
        .collect();
    let catalogue = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
    let processes = catalogue::Command::LoadProcesses(vec![Arc::new(process())]);
    all.push((catalogue, AnyCommand::Catalogue(processes)));
    all
}
