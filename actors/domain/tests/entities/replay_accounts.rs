//! Tests the replay of sessions and drafts after an office was offline.

use crate::entities::{
    replay_cases::ADMIN,
    world::{Partition, World},
};
use okno_domain::{
    account::{Account, Command, SignIn},
    directory,
    draft::{self, Draft, draft_id},
    exchange::Content,
    office_sync::ConflictKind,
    time::{HOUR_MS, MINUTE_MS},
};

const ANNA: &str = "operator:anna";
const KIOSK: &str = "kiosk:kiosk-1";

fn give(world: &mut World, id: &str, command: &Command) {
    let caller = match command {
        Command::Put { .. } | Command::Close => ADMIN,
        Command::SignIn(_) => ("web", "office.tikhaya"),
        Command::SignOut { .. } => ("operator", "anna"),
        _ => ("node", "1"),
    };
    world.by(caller, |world| world.give::<Account>(id, command)).unwrap();
}

fn put() -> Command {
    Command::Put { record: Content(b"record".to_vec()) }
}

fn sign_in(session: &str, code_period: Option<u64>) -> Command {
    let (session, address) = (session.into(), "192.0.2.1".into());
    Command::SignIn(Box::new(SignIn {
        texted: false,
        record: 1,
        session,
        address,
        idle_ms: HOUR_MS,
        code_period,
        recovery: None,
        browser: String::new(),
    }))
}

fn with_account(id: &str) -> Partition {
    let mut world = World::with_server();
    give(&mut world, id, &put());
    Partition::of(world)
}

fn open_sessions(world: &World, id: &str) -> Vec<String> {
    let sessions = world.accounts[id].state.sessions().filter(|session| session.is_open(world.now_ms));
    sessions.map(|session| session.id.clone()).collect()
}

#[test]
fn an_offline_session_survives_use_of_its_code_in_the_cluster() {
    let mut apart = with_account(ANNA);
    give(&mut apart.cluster, ANNA, &sign_in("unheard", Some(7)));
    for command in [Command::Fail { record: 1 }, sign_in("a", Some(7)), sign_in("b", Some(8))] {
        give(&mut apart.office, ANNA, &command);
    }
    for _ in 0..3 {
        apart.wait(50 * MINUTE_MS);
        for session in ["a", "b"] {
            give(&mut apart.office, ANNA, &Command::Use { session: session.into() });
        }
    }
    give(&mut apart.office, ANNA, &Command::SignOut { session: "b".into() });
    assert_eq!(apart.conflicts(), []);
    assert_eq!(open_sessions(&apart.cluster, ANNA), ["a"]);
    assert_eq!(apart.cluster.accounts[ANNA].state.head().code_period, 8);
}

#[test]
fn a_browser_that_signed_in_offline_is_known_in_the_cluster() {
    let mut world = World::with_server();
    world.level = okno_domain::level::ACCESS;
    give(&mut world, ANNA, &put());
    let mut apart = Partition::of(world);
    let Command::SignIn(mut from_desk) = sign_in("a", None) else { unreachable!() };
    from_desk.browser = "desk".into();
    give(&mut apart.office, ANNA, &Command::SignIn(from_desk));
    give(&mut apart.office, ANNA, &Command::FailInBrowser { record: 1, browser: "desk".into() });
    assert_eq!(apart.conflicts(), []);
    let account = &apart.cluster.accounts[ANNA].state;
    assert_eq!((account.lock_of("desk").map(|lock| lock.failures), account.head().failures), (Some(1), 0));
}

#[test]
fn a_device_has_the_session_that_its_browser_holds() {
    let mut apart = with_account(KIOSK);
    let request = apart.lose(|world| give(world, KIOSK, &sign_in("unheard", None)));
    apart.repeat(request, |world| give(world, KIOSK, &sign_in("held", None)));
    assert_eq!(apart.conflicts(), []);
    assert_eq!(open_sessions(&apart.cluster, KIOSK), ["held"]);
}

#[test]
fn a_person_locked_out_meanwhile_gets_no_session_and_one_task() {
    type Bar = fn(&mut World);
    let bars: [(&str, Bar); 3] = [
        ("closed", |world| give(world, ANNA, &Command::Close)),
        ("new-password", |world| give(world, ANNA, &put())),
        ("not-of-the-office", |world| {
            world
                .by(ADMIN, |world| world.directory(&directory::Command::RemovePerson { id: "anna".into() }))
                .unwrap();
        }),
    ];
    for (name, bar) in bars {
        let mut apart = with_account(ANNA);
        bar(&mut apart.cluster);
        for command in [Command::Fail { record: 1 }, sign_in("a", None), Command::Use { session: "a".into() }]
        {
            give(&mut apart.office, ANNA, &command);
        }
        let tasks = apart.reunite();
        assert_eq!(
            (tasks.len(), tasks[0].why, &tasks[0].there["account"][..]),
            (1, ConflictKind::PersonBarred, name)
        );
        assert_eq!(open_sessions(&apart.cluster, ANNA), [""; 0]);
    }
}

#[test]
fn an_office_sets_no_password_and_opens_no_session_for_another() {
    let mut apart = with_account(ANNA);
    give(&mut apart.office, ANNA, &sign_in("a", None));
    give(&mut apart.office, ANNA, &put());
    let (before, journal) = (apart.cluster.accounts[ANNA].state.clone(), apart.journal());
    for (office, entry) in ["dalnyaya", "tikhaya"].into_iter().zip(&journal) {
        assert!(apart.cluster.replay(office, entry, false).is_some_and(|doubt| !doubt.stands));
    }
    assert_eq!(apart.cluster.accounts[ANNA].state, before);
}

#[test]
fn of_two_texts_of_a_draft_the_later_one_stays() {
    let id = draft_id("tikhaya", "приём");
    let write = |world: &mut World, text: &str| {
        let revision = world.held::<Draft>(&id).state.head().revision;
        world.give::<Draft>(&id, &draft::Command::Put { text: Content(text.into()), revision }).unwrap();
    };
    for office_last in [false, true] {
        let mut apart = Partition::of(World::with_server());
        write(&mut apart.office, "office");
        apart.wait(MINUTE_MS);
        write(&mut apart.cluster, "cluster");
        apart.wait(MINUTE_MS);
        if office_last {
            write(&mut apart.office, "office again");
        }
        assert_eq!(apart.conflicts(), []);
        let text = apart.cluster.drafts[&id].state.head().text.clone().unwrap();
        assert_eq!(
            apart.cluster.body(&text).unwrap(),
            if office_last { "office again" } else { "cluster" }.as_bytes()
        );
        assert_eq!(apart.cluster.bodies.len(), 1);
        write(&mut apart.office, "foreign");
        let entry = apart.journal().remove(0);
        assert_eq!(apart.cluster.replay("dalnyaya", &entry, false).map(|doubt| doubt.stands), Some(false));
    }
}

#[test]
fn a_change_of_a_draft_that_the_network_held_back_does_not_beat_later_offline_ones() {
    let id = draft_id("tikhaya", "приём");
    let put = |text: &str| draft::Command::Put { text: Content(text.into()), revision: 0 };
    for late in [put("held back"), draft::Command::Remove] {
        for (asked_after_ms, expected) in [(0, true), (2 * MINUTE_MS, false)] {
            let mut world = World::with_server();
            world.level = okno_domain::level::DRAFT_DELAYS;
            world.give::<Draft>(&id, &put("first")).unwrap();
            let mut apart = Partition::of(world);
            let asked_ms = apart.cluster.now_ms + asked_after_ms;
            apart.wait(MINUTE_MS);
            apart.office.give::<Draft>(&id, &put("offline")).unwrap();
            apart.wait(2 * MINUTE_MS);
            apart.cluster.requested_ms = Some(asked_ms);
            apart.cluster.give::<Draft>(&id, &late).unwrap();
            assert_eq!(apart.conflicts(), []);
            let text = apart.cluster.drafts[&id].state.head().text.clone();
            let is_kept = text.is_some_and(|text| apart.cluster.body(&text).unwrap() == "offline".as_bytes());
            assert_eq!(is_kept, expected, "{late:?}, asked for {asked_after_ms} ms after the cut");
        }
    }
}
