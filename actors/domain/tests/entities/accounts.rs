//! Tests accounts and drafts under various histories of passwords, codes and texts. The test world checks the
//! common entity invariants at every commit.

use crate::entities::world::{World, moment, origin};
use okno_domain::{
    account::{
        Account, BROWSERS_MAX, Command, EsiaSignIn, Holder, Reply, SESSIONS_MAX, SignIn, account_id, decoy_of,
    },
    directory,
    draft::{self, Draft, RETENTION_DAYS, draft_id},
    entity::{EntityRef, Kind, Refusal},
    exchange::Content,
    level,
};
use proptest::prelude::*;

const ANNA: &str = "operator:anna";
const KIOSK: &str = "kiosk:kiosk-1";
const HOUR_MS: i64 = 3_600_000;

fn record(text: &str) -> Content {
    Content(text.as_bytes().to_vec())
}

/// Returns a sign-in with the correct password for this credential record.
fn sign_in(record: u64, session: &str) -> SignIn {
    SignIn {
        texted: false,
        record,
        session: session.into(),
        address: "192.0.2.1".into(),
        idle_ms: HOUR_MS,
        code_period: None,
        recovery: None,
        browser: String::new(),
    }
}

/// Issues a command as the kind of caller that normally issues it.
fn give(world: &mut World, id: &str, command: &Command) -> Result<Reply, Refusal> {
    let (kind, name) = id.split_once(':').expect("an account's id");
    world.origin = match command {
        Command::Put { .. } | Command::Close | Command::SetEsiaLink { .. } | Command::Unlock => {
            origin("admin", "root", "")
        }
        Command::LinkEsia { .. } => origin(kind, name, ""),
        Command::SignIn(_) | Command::SignInByEsia(_) => origin("web", "n1", ""),
        Command::Fail { .. }
        | Command::FailInBrowser { .. }
        | Command::FailUnknown { .. }
        | Command::Use { .. } => origin("node", "1", ""),
        Command::SignOut { .. } | Command::Change { .. } => origin(kind, name, ""),
    };
    world.give::<Account>(id, command)
}

fn enter(world: &mut World, id: &str, sign_in: SignIn) -> Result<(), String> {
    match give(world, id, &Command::SignIn(Box::new(sign_in))) {
        Ok(reply) => {
            assert_eq!(reply, Reply::SignedIn);
            Ok(())
        }
        Err(refusal) => Err(refusal.reason),
    }
}

fn wrong<T>() -> Result<T, String> {
    Err("SIGN_IN_WRONG".into())
}

fn sessions(world: &World, id: &str) -> Vec<String> {
    world.accounts[id].state.sessions().map(|session| session.id.clone()).collect()
}

/// Returns a world in which this account has its first credential record, number 1.
fn with_account(id: &str) -> World {
    let mut world = World::with_office();
    world.level = 4;
    give(&mut world, id, &Command::Put { record: record("first") }).expect("a good record");
    world
}

fn bodies(world: &World, kind: Kind, id: &str) -> Vec<(u64, Vec<u8>)> {
    let holder = EntityRef { kind, id: id.into() };
    let own = world.bodies.iter().filter(|((of, _), _)| *of == holder);
    own.map(|((_, number), body)| (*number, body.clone())).collect()
}

#[test]
fn an_esia_link_allows_sign_in_and_unlinking_ends_its_sessions() {
    let by_esia = |world: &mut World, oid, session: &str, with_second_factor| {
        let (session, address) = (session.into(), "192.0.2.1".into());
        let sign_in = EsiaSignIn { oid, session, address, idle_ms: HOUR_MS, with_second_factor };
        give(world, ANNA, &Command::SignInByEsia(Box::new(sign_in)))
            .map(drop)
            .map_err(|refusal| refusal.reason)
    };
    let mut world = with_account(ANNA);
    let link = Command::LinkEsia { record: 1, oid: 7 };
    assert_eq!(give(&mut world, ANNA, &link).expect_err("too early").reason, "FEATURE_LEVEL_LOW");
    world.level = 7;
    assert_eq!(by_esia(&mut world, 0, "a", false), wrong());
    world.origin = origin("operator", "anna", "");
    let own_word = world.give::<Account>(ANNA, &Command::SetEsiaLink { oid: 7 });
    assert_eq!(own_word.expect_err("proved nothing").reason, "ACCESS_DENIED");
    give(&mut world, ANNA, &link).expect("linked");
    assert_eq!(by_esia(&mut world, 8, "a", false), wrong());
    enter(&mut world, ANNA, sign_in(1, "password")).expect("beside the password");

    // A password lockout does not block the holder's ESIA sign-in, and that sign-in does not lift it.
    for _ in 0..4 {
        give(&mut world, ANNA, &Command::Fail { record: 1 }).expect("counted");
    }
    assert_eq!(by_esia(&mut world, 7, "esia", false), Ok(()));
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "b")), Err("SIGN_IN_LOCKED".into()));

    give(&mut world, ANNA, &Command::SetEsiaLink { oid: 8 }).expect("another link");
    assert_eq!(sessions(&world, ANNA), ["password"]);
    let (record_2, session) = (record("second"), String::new());
    let factor =
        Command::Change { old: 1, record: record_2, second_factor: true, code_period: None, session };
    give(&mut world, ANNA, &factor).expect("a second factor");
    assert_eq!(by_esia(&mut world, 8, "c", false), Err("ESIA_NOT_ENOUGH".into()));
    assert_eq!(by_esia(&mut world, 8, "c", true), Ok(()));
    let (third, session) = (record("third"), String::new());
    let password = Command::Change { old: 2, record: third, second_factor: true, code_period: None, session };
    give(&mut world, ANNA, &password).expect("another password");
    assert_eq!(by_esia(&mut world, 8, "d", true), wrong(), "whoever knew the old one may have made the link");
    give(&mut world, ANNA, &Command::SetEsiaLink { oid: 8 }).expect("linked again");
    give(&mut world, ANNA, &Command::Put { record: record("anew") }).expect("a first password");
    assert_eq!(by_esia(&mut world, 8, "d", true), wrong());
}

#[test]
fn a_session_lasts_while_it_is_used_and_until_midnight() {
    let mut world = with_account(ANNA);
    assert_eq!(enter(&mut world, ANNA, sign_in(2, "a")), wrong(), "another record");
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()));
    let open = |world: &World| world.accounts[ANNA].state.session("a", world.now_ms).is_some();
    world.now_ms += HOUR_MS - 1;
    assert!(open(&world));
    give(&mut world, ANNA, &Command::Use { session: "a".into() }).expect("it is open");
    world.now_ms += HOUR_MS - 1;
    assert!(open(&world), "it was used");
    world.now_ms += 1;
    assert!(!open(&world));
    let over = give(&mut world, ANNA, &Command::Use { session: "a".into() }).unwrap_err();
    assert_eq!(over.reason, "SESSION_OVER");

    world.now_ms = moment("2026-03-02T23:59");
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()));
    assert!(open(&world));
    world.now_ms = moment("2026-03-03T00:00");
    assert!(!open(&world), "the office's day is over");
    give(&mut world, ANNA, &Command::SignOut { session: "a".into() }).expect("whether it is open or not");
    assert_eq!(sessions(&world, ANNA), Vec::<String>::new());
    let events = world.accounts[ANNA].events;
    give(&mut world, ANNA, &Command::SignOut { session: "a".into() }).expect("gone already");
    assert_eq!(world.accounts[ANNA].events, events, "nothing happened");
}

#[test]
fn failed_sign_ins_increase_the_delay() {
    let mut world = with_account(ANNA);
    let fail = Command::Fail { record: 1 };
    let mut waits = Vec::new();
    for _ in 0..16 {
        give(&mut world, ANNA, &fail).expect("nodes may");
        let until_ms = world.accounts[ANNA].state.head().locked_until_ms;
        waits.push((until_ms - world.now_ms) / 1_000);
        if until_ms > world.now_ms {
            // Guesses during a lockout neither extend it nor succeed.
            let before = world.accounts[ANNA].state.clone();
            give(&mut world, ANNA, &fail).expect("nodes may");
            assert_eq!(world.accounts[ANNA].state, before);
            assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Err("SIGN_IN_LOCKED".into()));
            world.now_ms = until_ms;
        }
    }
    assert_eq!(waits, [0, 0, 0, 5, 10, 20, 40, 80, 160, 320, 640, 1_280, 2_560, 3_600, 3_600, 3_600]);
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()), "the right one, in time");
    assert_eq!(world.accounts[ANNA].state.head().failures, 0);

    // A wrong guess against a password that has since been replaced does not count.
    give(&mut world, ANNA, &Command::Put { record: record("second") }).expect("a good record");
    give(&mut world, ANNA, &fail).expect("nodes may");
    assert_eq!(world.accounts[ANNA].state.head().failures, 0);
}

fn at_access_level() -> World {
    let mut world = with_account(ANNA);
    world.level = level::ACCESS;
    world
}

fn enter_from(world: &mut World, browser: &str, session: &str) -> Result<(), String> {
    enter(world, ANNA, SignIn { browser: browser.into(), ..sign_in(1, session) })
}

fn fail_four_times(world: &mut World, command: &Command) {
    for _ in 0..4 {
        give(world, ANNA, command).expect("nodes may");
    }
}

#[test]
fn a_guesser_does_not_lock_out_a_known_browser() {
    let locked = Err("SIGN_IN_LOCKED".to_owned());
    let mut world = at_access_level();
    assert_eq!(enter_from(&mut world, "desk", "a"), Ok(()));
    fail_four_times(&mut world, &Command::Fail { record: 1 });
    assert_eq!(enter_from(&mut world, "desk", "b"), Ok(()));
    assert_eq!(enter_from(&mut world, "other", "c"), locked, "the holder's sign-in lifts no lock");

    // A known browser has a lock of its own, so it allows no more guesses than any other.
    fail_four_times(&mut world, &Command::FailInBrowser { record: 1, browser: "desk".into() });
    assert_eq!(enter_from(&mut world, "desk", "c"), locked);

    world.origin = origin("operator", "anna", "");
    assert_eq!(world.give::<Account>(ANNA, &Command::Unlock).unwrap_err().reason, "ACCESS_DENIED");
    give(&mut world, ANNA, &Command::Unlock).expect("an administrator may");
    assert_eq!(sessions(&world, ANNA), ["a", "b"]);
    assert_eq!(enter_from(&mut world, "desk", "c"), Ok(()));
    assert_eq!(enter_from(&mut world, "other", "d"), Ok(()));

    for n in 0..BROWSERS_MAX {
        assert_eq!(enter_from(&mut world, &format!("b{n}"), &format!("s{n}")), Ok(()));
    }
    let account = &world.accounts[ANNA].state;
    assert_eq!((account.head().locks.len(), account.lock_of("desk")), (BROWSERS_MAX, None));
}

#[test]
fn wrong_passwords_are_forgotten_and_waiting_gains_nothing() {
    let guesses_in_a_week = |pause_ms: i64| {
        let mut world = at_access_level();
        let (end_ms, mut guesses) = (world.now_ms + 7 * 24 * HOUR_MS, 0);
        while world.now_ms < end_ms {
            give(&mut world, ANNA, &Command::Fail { record: 1 }).expect("nodes may");
            guesses += 1;
            let pause_ms = if guesses % 14 == 0 { pause_ms } else { 0 };
            world.now_ms = world.accounts[ANNA].state.head().locked_until_ms + pause_ms;
        }
        (world, guesses)
    };
    for pause_ms in [0, HOUR_MS, 5 * HOUR_MS, 14 * HOUR_MS] {
        let (_, guesses) = guesses_in_a_week(pause_ms);
        assert!(guesses <= 7 * 24 + 14, "{guesses} guesses with pauses of {pause_ms} ms");
    }
    let (mut world, _) = guesses_in_a_week(0);
    world.now_ms += 14 * HOUR_MS;
    give(&mut world, ANNA, &Command::Fail { record: 1 }).expect("nodes may");
    assert_eq!(world.accounts[ANNA].state.head().failures, 1);
}

#[test]
fn an_unknown_name_is_locked_like_a_known_one() {
    let mut world = at_access_level();
    let (decoy, key) = decoy_of("operator:nobody");
    for _ in 0..20 {
        give(&mut world, ANNA, &Command::Fail { record: 1 }).expect("nodes may");
        give(&mut world, &decoy, &Command::FailUnknown { key: key.clone() }).expect("nodes may");
        assert_eq!(
            world.accounts[&decoy].state.lock_of(&key),
            Some(world.accounts[ANNA].state.common_lock())
        );
        world.now_ms += 20_000;
    }
    for n in 0..200 {
        give(&mut world, &decoy, &Command::FailUnknown { key: n.to_string() }).expect("nodes may");
    }
    let state = &world.accounts[&decoy].state;
    assert!(state.head().locks.len() <= 64 && state.lock_of(&key).is_some());
    assert!(!state.is_open() && state.holder().is_none());
}

#[test]
fn the_last_use_outlives_the_sessions() {
    let mut world = at_access_level();
    assert_eq!(world.accounts[ANNA].state.last_used_ms(), None);
    let endings = [Command::SignOut { session: "a".into() }, Command::Put { record: record("second") }];
    for ending in endings {
        assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()));
        let used_ms = world.now_ms;
        world.now_ms += 1_000;
        give(&mut world, ANNA, &ending).expect("the session ends");
        assert_eq!(sessions(&world, ANNA), Vec::<String>::new());
        assert_eq!(world.accounts[ANNA].state.last_used_ms(), Some(used_ms));
    }
}

#[test]
fn nobody_resets_their_own_second_factor() {
    let mut world = at_access_level();
    let person = directory::Person {
        id: "olga".into(),
        name: "Осинина Ольга".into(),
        role: directory::Role::Administrator,
        offices: Vec::new(),
        position: Default::default(),
    };
    world.origin = origin("admin", "root", "");
    world.directory(&directory::Command::PutPerson(person)).expect("a good person");
    let (olga, put) = ("operator:olga", Command::Put { record: record("first") });
    give(&mut world, olga, &put).expect("a good record");
    let (record, session) = (record("second"), String::new());
    let factor = Command::Change { old: 1, record, second_factor: true, code_period: Some(1), session };
    give(&mut world, olga, &factor).expect("a second factor");
    assert_eq!(world.give::<Account>(olga, &put).unwrap_err().reason, "OWN_RIGHTS");
    world.give::<Account>(ANNA, &put).expect("she resets the accounts of others");
    give(&mut world, olga, &put).expect("a second person resets hers");
}

#[test]
fn codes_count_once() {
    let mut world = with_account(ANNA);
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()));
    let change = |old: u64, second_factor: bool, code_period: Option<u64>| Command::Change {
        old,
        record: record("with a second factor"),
        second_factor,
        code_period,
        session: "a".into(),
    };
    assert_eq!(give(&mut world, ANNA, &change(7, true, Some(100))).unwrap_err().reason, "SIGN_IN_WRONG");
    give(&mut world, ANNA, &change(1, true, Some(100))).expect("proved");
    assert_eq!(sessions(&world, ANNA), ["a"], "the own session stays");
    let code = |period: u64, session| SignIn { code_period: Some(period), ..sign_in(2, session) };
    let recovery = |place: u8, session| SignIn { recovery: Some(place), ..sign_in(2, session) };
    assert_eq!(enter(&mut world, ANNA, sign_in(2, "b")), wrong(), "the password alone is not enough");
    assert_eq!(enter(&mut world, ANNA, code(100, "b")), wrong(), "used when it was set up");
    assert_eq!(enter(&mut world, ANNA, code(101, "b")), Ok(()));
    assert_eq!(
        enter(&mut world, ANNA, code(101, "b")),
        Ok(()),
        "the answer was lost, and the call made again"
    );
    assert_eq!(enter(&mut world, ANNA, code(101, "c")), wrong());
    assert_eq!(enter(&mut world, ANNA, code(99, "c")), wrong());
    assert_eq!(enter(&mut world, ANNA, recovery(9, "c")), Ok(()));
    assert_eq!(enter(&mut world, ANNA, recovery(9, "d")), wrong());
    assert_eq!(enter(&mut world, ANNA, recovery(0, "d")), Ok(()));
    assert_eq!(enter(&mut world, ANNA, recovery(200, "e")), wrong(), "there is no such code");

    // A new password retains the second factor. Its record omits the used recovery codes.
    give(&mut world, ANNA, &change(2, true, None)).expect("proved");
    assert_eq!(enter(&mut world, ANNA, SignIn { record: 3, ..code(101, "b") }), wrong());
    assert_eq!(enter(&mut world, ANNA, SignIn { record: 3, ..recovery(9, "c") }), Ok(()));
    // An administrator's reset removes the second factor and all sessions. Used codes stay used.
    give(&mut world, ANNA, &Command::Put { record: record("reset") }).expect("a good record");
    assert_eq!(sessions(&world, ANNA), Vec::<String>::new());
    assert_eq!(enter(&mut world, ANNA, SignIn { record: 4, ..code(101, "b") }), wrong());
    assert_eq!(enter(&mut world, ANNA, sign_in(4, "d")), Ok(()));
    assert!(world.accounts[ANNA].state.head().first);
}

#[test]
fn the_least_used_session_is_evicted() {
    let mut world = with_account(ANNA);
    for n in 0..SESSIONS_MAX {
        world.now_ms += 1_000;
        assert_eq!(enter(&mut world, ANNA, sign_in(1, &format!("s{n}"))), Ok(()));
    }
    world.now_ms += 1_000;
    give(&mut world, ANNA, &Command::Use { session: "s0".into() }).expect("it is open");
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "new")), Ok(()));
    let open = sessions(&world, ANNA);
    assert_eq!(open.len(), SESSIONS_MAX);
    assert!(open.contains(&"s0".into()) && !open.contains(&"s1".into()), "{open:?}");
    // All expired sessions are removed first.
    world.now_ms += 2 * HOUR_MS;
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "later")), Ok(()));
    assert_eq!(sessions(&world, ANNA), ["later"]);
}

#[test]
fn a_device_signs_in_once_with_its_code_and_stays() {
    let mut world = with_account(KIOSK);
    world.now_ms += 24 * HOUR_MS;
    assert_eq!(enter(&mut world, KIOSK, sign_in(1, "a")), wrong(), "the code was good for a day");
    give(&mut world, KIOSK, &Command::Put { record: record("second") }).expect("a good record");
    assert_eq!(enter(&mut world, KIOSK, sign_in(2, "a")), Ok(()));
    assert_eq!(bodies(&world, Kind::Account, KIOSK), [], "the code is spent");
    assert_eq!(enter(&mut world, KIOSK, sign_in(2, "b")), wrong());
    world.now_ms += 400 * 24 * HOUR_MS;
    assert!(
        world.accounts[KIOSK].state.session("a", world.now_ms).is_some(),
        "nobody signs a kiosk in each day"
    );
    // The old session continues until the new code is entered on the new device.
    give(&mut world, KIOSK, &Command::Put { record: record("third") }).expect("a good record");
    assert_eq!(sessions(&world, KIOSK), ["a"]);
    assert_eq!(enter(&mut world, KIOSK, sign_in(3, "b")), Ok(()));
    assert_eq!(sessions(&world, KIOSK), ["b"]);
}

#[test]
fn a_closed_account_is_as_if_there_were_none() {
    let mut world = with_account(ANNA);
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), Ok(()));
    give(&mut world, ANNA, &Command::Close).expect("an administrator may");
    let state = &world.accounts[ANNA].state;
    assert!(!state.is_open() && state.sessions().count() == 0);
    assert_eq!(bodies(&world, Kind::Account, ANNA), []);
    // A closed account gets the same answer as one that never existed.
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), wrong());
    assert_eq!(enter(&mut world, "operator:boris", sign_in(1, "a")), wrong());
    assert_eq!(give(&mut world, ANNA, &Command::Fail { record: 1 }).unwrap_err().reason, "ACCOUNT_UNKNOWN");
    give(&mut world, ANNA, &Command::Close).expect("closed already");
    give(&mut world, ANNA, &Command::Put { record: record("again") }).expect("she is back");
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), wrong(), "the old password");
    assert_eq!(enter(&mut world, ANNA, sign_in(2, "a")), Ok(()));
}

#[test]
fn a_person_removed_from_the_directory_is_locked_out() {
    let mut world = with_account(ANNA);
    world.origin = origin("admin", "root", "");
    world.directory(&directory::Command::RemovePerson { id: "anna".into() }).expect("nothing names her");
    assert_eq!(enter(&mut world, ANNA, sign_in(1, "a")), wrong());
    let put = give(&mut world, ANNA, &Command::Put { record: record("x") }).unwrap_err();
    assert_eq!(put.reason, "PERSON_UNKNOWN");
}

#[test]
fn only_its_holder_changes_an_account() {
    let mut world = with_account(ANNA);
    let change = Command::Change {
        old: 1,
        record: record("x"),
        second_factor: false,
        code_period: None,
        session: String::new(),
    };
    for (kind, id, command) in [
        ("operator", "boris", &change),
        ("operator", "boris", &Command::SignOut { session: "a".into() }),
        ("kiosk", "anna", &Command::SignOut { session: "a".into() }),
        ("operator", "anna", &Command::Put { record: record("x") }),
        ("operator", "anna", &Command::Close),
        ("operator", "anna", &Command::SignIn(Box::new(sign_in(1, "a")))),
        ("web", "n1", &Command::Fail { record: 1 }),
    ] {
        world.origin = origin(kind, id, "");
        let refused = world.give::<Account>(ANNA, command).unwrap_err();
        assert_eq!(refused.reason, "ACCESS_DENIED", "{kind}/{id} {command:?}");
    }
    let long = Command::Put { record: Content(vec![0; 5_000]) };
    assert_eq!(give(&mut world, ANNA, &long).unwrap_err().reason, "FIELD_TOO_LONG");
    world.level = 3;
    assert_eq!(give(&mut world, ANNA, &Command::Close).unwrap_err().reason, "FEATURE_LEVEL_LOW");
    for holder in Holder::ALL {
        assert_eq!(Holder::parse(holder.name()), Some(holder));
        assert!(account_id(holder, "x").starts_with(holder.name()));
    }
}

fn account_commands() -> impl Strategy<Value = Command> {
    let session = || (0_u8..12).prop_map(|n| format!("s{n}"));
    let number = || 0_u64..6;
    let sign = (number(), session(), proptest::option::of(0_u64..9), proptest::option::of(any::<u8>()));
    prop_oneof![
        2 => Just(Command::Put { record: record("x") }),
        1 => Just(Command::Close),
        8 => sign.prop_map(|(number, session, code_period, recovery)| {
            Command::SignIn(Box::new(SignIn { code_period, recovery, ..sign_in(number, &session) }))
        }),
        2 => number().prop_map(|record| Command::Fail { record }),
        2 => session().prop_map(|session| Command::SignOut { session }),
        2 => session().prop_map(|session| Command::Use { session }),
        2 => (number(), any::<bool>(), session()).prop_map(|(old, second_factor, session)| Command::Change {
            old,
            record: record("y"),
            second_factor,
            code_period: None,
            session,
        }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn account_invariants_always_hold(
        device: bool,
        history in proptest::collection::vec((account_commands(), 0_i64..HOUR_MS), 1..60),
    ) {
        let id = if device { KIOSK } else { ANNA };
        let mut world = with_account(id);
        for (command, pause_ms) in history {
            world.now_ms += pause_ms;
            let before = world.accounts[id].state.clone();
            // A device has no password to change.
            if device && matches!(command, Command::Change { .. }) {
                continue;
            }
            if give(&mut world, id, &command).is_err() {
                prop_assert_eq!(&world.accounts[id].state, &before, "refused and yet changed");
            }
            let state = &world.accounts[id].state;
            let kept = bodies(&world, Kind::Account, id);
            let record = state.head().record.as_ref();
            prop_assert_eq!(kept.iter().map(|(number, _)| *number).next(), record.map(|record| record.number));
            prop_assert!(kept.len() <= 1, "more than one record lies there");
            let most = if device { 1 } else { SESSIONS_MAX };
            prop_assert!(state.sessions().count() <= most);
            prop_assert!(state.is_open() || (kept.is_empty() && state.sessions().count() == 0));
            prop_assert!(state.head().code_period >= before.head().code_period, "a code is good again");
        }
    }

    #[test]
    fn draft_invariants_always_hold(history in proptest::collection::vec((any::<bool>(), 0_u64..4, 0_i64..20), 1..40)) {
        let mut world = World::with_office();
        world.level = 4;
        let id = draft_id("tikhaya", "дело");
        for (puts, based_on, days) in history {
            let before = world.drafts.get(&id).map_or(0, |draft| draft.state.head().revision);
            let command = match puts {
                true => draft::Command::Put { text: record("текст"), revision: based_on },
                false => draft::Command::Remove,
            };
            match world.give::<Draft>(&id, &command) {
                Ok(draft::Reply::Revision(revision)) => prop_assert_eq!(revision, before + 1),
                Ok(draft::Reply::None) => prop_assert!(!puts),
                Err(refusal) => {
                    prop_assert_eq!(refusal.reason, "DRAFT_CHANGED");
                    prop_assert!(based_on != 0 && based_on != before);
                }
            }
            let later = world.now_ms + days * 24 * HOUR_MS;
            world.advance_to(later);
            let text = world.drafts[&id].state.head().text.clone();
            prop_assert_eq!(bodies(&world, Kind::Draft, &id).len(), usize::from(text.is_some()));
            prop_assert_eq!(world.timers().len(), usize::from(text.is_some()), "a timer as long as there is a text");
        }
    }
}

#[test]
fn only_those_who_edit_services_have_drafts_without_an_office() {
    let mut world = World::with_office();
    let clerk = std::mem::replace(&mut world.origin, origin("admin", "root", ""));
    let person = directory::Person {
        id: "olga".into(),
        name: "Осинина Ольга".into(),
        role: directory::Role::Editor,
        offices: Vec::new(),
        position: Default::default(),
    };
    world.level = level::SERVICES;
    world.directory(&directory::Command::PutPerson(person)).expect("a good person");
    world.origin = origin("operator", "olga", "");
    let id = draft_id("", "service");
    let put = |bytes: usize| draft::Command::Put { text: Content(vec![b'a'; bytes]), revision: 0 };
    let refusal =
        |world: &mut World, id: &str, bytes| world.give::<Draft>(id, &put(bytes)).unwrap_err().reason;
    assert_eq!(refusal(&mut world, &id, draft::SERVICE_BYTES_MAX + 1), "BODY_TOO_LARGE");
    assert_eq!(refusal(&mut world, &draft_id("tikhaya", "service"), 1), "ACCESS_DENIED");
    assert_eq!(world.give::<Draft>(&id, &put(draft::SERVICE_BYTES_MAX)), Ok(draft::Reply::Revision(1)));
    world.level = level::OFFICES;
    assert_eq!(refusal(&mut world, &id, 1), "FEATURE_LEVEL_LOW");
    (world.level, world.origin) = (level::SERVICES, clerk);
    assert_eq!(refusal(&mut world, &id, 1), "ACCESS_DENIED");
}

#[test]
fn a_draft_rejects_stale_writes_and_expires_when_unused() {
    let mut world = World::with_office();
    world.level = 4;
    let id = draft_id("tikhaya", "заявление Образцова");
    assert!(!id.contains("Образц"), "{id}");
    let put = |text: &str, revision: u64| draft::Command::Put { text: record(text), revision };
    assert_eq!(world.give::<Draft>(&id, &put("one", 0)), Ok(draft::Reply::Revision(1)));
    assert_eq!(world.give::<Draft>(&id, &put("two", 1)), Ok(draft::Reply::Revision(2)));
    let changed = world.give::<Draft>(&id, &put("three", 1)).unwrap_err();
    assert_eq!((changed.reason.as_str(), changed.details["revision"].as_str()), ("DRAFT_CHANGED", "2"));
    assert_eq!(bodies(&world, Kind::Draft, &id), [(2, b"two".to_vec())], "only the last text lies there");
    assert_eq!(world.drafts[&id].state.head().changed_by, "anna");

    // A draft is retained for thirty days from its last change.
    let day_ms = 24 * HOUR_MS;
    world.advance_to(world.now_ms + 20 * day_ms);
    assert_eq!(world.give::<Draft>(&id, &put("four", 2)), Ok(draft::Reply::Revision(3)));
    world.advance_to(world.now_ms + RETENTION_DAYS * day_ms - 1);
    assert_eq!(bodies(&world, Kind::Draft, &id).len(), 1);
    world.advance_to(world.now_ms + 1);
    assert_eq!(bodies(&world, Kind::Draft, &id), []);
    assert_eq!(world.give::<Draft>(&id, &draft::Command::Remove), Ok(draft::Reply::None), "gone already");
    assert_eq!(world.give::<Draft>(&id, &put("five", 0)), Ok(draft::Reply::Revision(5)), "numbers go on");

    let large = draft::Command::Put { text: Content(vec![b'a'; 2_000_000]), revision: 0 };
    assert_eq!(world.give::<Draft>(&id, &large).unwrap_err().reason, "BODY_TOO_LARGE");
    let foreign = world.give::<Draft>(&draft_id("shumnaya", "x"), &put("x", 0)).unwrap_err();
    assert_eq!(foreign.reason, "OFFICE_FOREIGN");
    world.origin = origin("admin", "root", "");
    assert_eq!(world.give::<Draft>(&id, &draft::Command::Remove).unwrap_err().reason, "ACCESS_DENIED");
}
