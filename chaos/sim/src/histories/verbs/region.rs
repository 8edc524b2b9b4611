//! Changes of the region and of the cluster: editions, the directory, time, the link and the feature level.

use crate::histories::{
    cluster::IN_MEMORY,
    region::{self, HOME, OFFICES, RELEASED, WINDOWS, admin, node, staff, working},
    world::World,
};
use okno_domain::{
    case::{self, Case},
    catalogue::{
        self, Catalogue, Load, Service,
        agreement::{Agreement, Contract},
    },
    directory::{self, Absence, Command, Directory, Office, Role, SpecialDay},
    entity::{EntityRef, Kind},
    time::{DAY_MS, plus_days},
};
use okno_storage::level::FEATURE_LEVEL;

super::verbs! {
    offline {}
    online {
        publish Catalogue 2, recount Catalogue 2, change_directory Directory 3, close_office Directory 1, count_windows Bookings 2,
        cut Offline 6, sync Offline 2, wait Time 4, delay Time 3, raise Upgrade 1, backfill Upgrade 5,
        agree Agreements 2, restart_reports Reports 4, miss_term Progress 3,
    }
}

fn change(w: &mut World, command: Command) -> Option<()> {
    w.send::<Directory>(&admin(), directory::ENTITY_ID, command)
}

/// Publishes an edition with another term, which may close the service.
fn publish(w: &mut World) -> Option<()> {
    let (mut load, world) = (Load::default(), w.cluster.world());
    let current = world.catalogue.service(&w.case()?.head().service)?;
    let mut service =
        Service { execution: working(w.one_of([3, 7, 12])?), active: w.pick(4) < 3, ..current.clone() };
    service.details.edition = 0;
    service.details.offices = w.maybe(|_| vec![HOME.into()]);
    service.details.in_force_from = w.maybe(|w| Some(plus_days(w.today(), w.one_of([0, 2])?)));
    load.add_service(service, &current.details.form.as_ref().map(|_| region::form()).unwrap_or_default());
    w.send::<Catalogue>(&admin(), catalogue::ENTITY_ID, catalogue::Command::Load(load))
}

/// Makes an agreement with the authority, which may have ended or end soon.
fn agree(w: &mut World) -> Option<()> {
    let bars_requests = w.varies();
    put_agreement(w, bars_requests)
}

pub(super) fn put_agreement(w: &mut World, bars_requests: bool) -> Option<()> {
    let (case, world, today) = (w.case().filter(|_| w.has_rules())?, w.cluster.world(), w.today());
    let until = w.one_of([None, None, Some(3), Some(-1)])?.map(|days| plus_days(today, days));
    let services = w.maybe(|_| vec![case.head().service.clone()]);
    let agreement = Agreement {
        contract: Contract { number: "1".into(), from: Some(plus_days(today, -30)), until, services },
        kinds: Vec::from_iter(bars_requests.then(|| "other".into())),
        transfer: Some(working(1)),
        formats: w.maybe(|_| vec!["xml".into()]),
        file_megabytes: w.maybe(|_| Some(1)),
        signed_files: w.varies(),
        file_names: w.maybe(|_| "{number}-{n}".into()),
    };
    let mut authority = world.catalogue.authority(region::AUTHORITY)?.clone();
    authority.agreement = Some(Box::new(agreement));
    let load = Load { authorities: vec![authority.into()], ..Load::default() };
    w.send::<Catalogue>(&admin(), catalogue::ENTITY_ID, catalogue::Command::Load(load))?;
    w.agreed_until = until;
    recount_all(w);
    Some(())
}

fn restart_reports(w: &mut World) -> Option<()> {
    w.case().map(|_| w.reports.restart(&w.cluster.snapshot()))
}

fn recount(w: &mut World) -> Option<()> {
    w.send::<Case>(&node(), w.case()?.id(), case::Command::Recount)
}

fn change_directory(w: &mut World) -> Option<()> {
    let (world, today) = (w.cluster.world(), w.today());
    let office = world.directory.office(w.case()?.holding_office())?;
    let (officer, settings) =
        (staff(Role::Officer, &office.code), world.directory.queue_settings(&office.code));
    let command = match w.pick(6) {
        0 => Command::PutOffice(Office { address: w.cluster.commands.to_string(), ..office.clone() }),
        1 => Command::PutWindow(region::window(&office.code, WINDOWS[1])),
        2 => Command::PutPerson(officer),
        3 => Command::PutAbsence {
            person: officer.id,
            absence: Absence { first_day: today, last_day: today, substitute: String::new() },
        },
        4 => Command::RemoveAbsence { person: officer.id, first_day: today },
        _ => Command::PutTimetable {
            settings: Box::new(settings.clone()),
            days: vec![SpecialDay { day: plus_days(today, 1), opens_minute: 0, closes_minute: 600 }],
        },
    };
    change(w, command)
}

/// Makes the slots follow the windows.
fn count_windows(w: &mut World) -> Option<()> {
    let mut settings = w.cluster.world().directory.queue_settings(HOME).clone();
    (!std::mem::replace(&mut settings.booking.capacity.by_windows, true)).then_some(())?;
    change(w, Command::PutQueueSettings(Box::new(settings)))
}

fn close_office(w: &mut World) -> Option<()> {
    let code = *w.one_of(&OFFICES[1..]).filter(|_| w.has_rules())?;
    for role in [Role::Head, Role::Officer] {
        change(w, Command::RemovePerson { id: staff(role, code).id })?;
    }
    for number in WINDOWS {
        change(w, Command::RemoveWindow { office: code.into(), number: number.into() })?;
    }
    if w.cases.iter().all(|tracked| tracked.id.is_empty()) {
        return change(w, Command::RemoveOffice { code: code.into() });
    }
    let world = w.cluster.world();
    let open =
        world.directory.offices().filter(|office| office.code != code && office.details.successor.is_empty());
    let successor = w.one_of(open)?.code.clone();
    change(w, Command::CloseOffice { code: code.into(), successor })?;
    recount_all(w);
    Some(())
}

/// Recounts the open cases, as the leader's task does.
fn recount_all(w: &mut World) {
    for id in w.cases.each_mut().map(|tracked| {
        tracked.twin = None;
        tracked.id.clone()
    }) {
        w.send::<Case>(&node(), &id, case::Command::Recount);
    }
}

fn cut(w: &mut World) -> Option<()> {
    w.case().filter(|_| !w.cluster.is_cut)?;
    w.cluster.cut()
}

fn sync(w: &mut World) -> Option<()> {
    w.sync()
}

fn wait(w: &mut World) -> Option<()> {
    w.case().filter(|_| w.lag == 0)?;
    for _ in 0..w.one_of([1, 2, 7])? {
        w.cluster.pass(2 * DAY_MS);
        w.settle();
    }
    Some(())
}

/// Lets days pass while a case has yet to be passed on or answered, until it has its reminders.
fn miss_term(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| w.has_rules() && case.comments().len() < 2)?;
    let is_asked = case.state() == case::State::Interagency && case.exchanges().next().is_none();
    (is_asked || case.running_transfer_due().is_some()).then(|| wait(w))?
}

/// Holds back the messages of the next action until another one has been taken.
fn delay(w: &mut World) -> Option<()> {
    w.case().filter(|_| w.lag == 0)?;
    w.lag = 3;
    Some(())
}

fn raise(w: &mut World) -> Option<()> {
    let current = w.cluster.level();
    let level = w.one_of(RELEASED.into_iter().chain([FEATURE_LEVEL]).filter(|level| *level > current))?;
    region::raise(&mut w.cluster, level);
    Some(())
}

/// Takes one step of the leader's migration, so that other actions interrupt it.
fn backfill(w: &mut World) -> Option<()> {
    let (level, world, snapshot) = (w.cluster.level(), w.cluster.world(), w.cluster.snapshot());
    (world.directory.cases_level() < level).then_some(())?;
    let mut cases = w.cases.iter().map(|tracked| EntityRef { kind: Kind::Case, id: tracked.id.clone() });
    match cases.find_map(|case| Some((snapshot.upgrade_of(&case, level, &world).expect(IN_MEMORY)?, case.id)))
    {
        Some((command, id)) => w.send::<Case>(&node(), &id, command),
        None => w.send::<Directory>(&node(), directory::ENTITY_ID, Command::CasesUpToDate { level }),
    }
}
