//! Tests which access a restore withdraws again, and that it never grants any.

use super::{access, plain};
use okno_domain::{
    account::{self, Account, AuthMethod, Session},
    catalogue::Catalogue,
    channel::{self, Settings},
    directory::{self, Directory, Office, Part, Person, Role, Window},
    entity::{Entity, EntityRef, Kind},
    exchange::{BodyRef, Content},
    grant::{Grant, Grantee, Quotas},
    office_sync::{self, OfficeSync, Server, Stage},
    registry::{AnyCommand, Registered},
    signatory::{self, Signatory},
};
use okno_tables::write::Csv;
use std::sync::Arc;

const ID: &str = "operator:anna";

fn account(record: Option<u64>, sessions: &[&str], change: impl FnOnce(&mut account::Root)) -> Account {
    let this = EntityRef { kind: Kind::Account, id: ID.into() };
    let record = record.map(|number| BodyRef::of(&this, number, &Content(vec![1])));
    let mut root = account::Root { opened_ms: 1, record, ..account::Root::default() };
    change(&mut root);
    let session = |id: &&str| {
        let (id, address, way) = ((*id).to_owned(), String::new(), AuthMethod::Password);
        let session = Session { id, opened_ms: 1, used_ms: 1, idle_ms: 0, until_ms: 0, address, way };
        (String::new(), account::Part::Session(Arc::new(session)))
    };
    Account::load(ID, root, sessions.iter().map(session).collect())
}

#[test]
fn an_account_keeps_only_the_credentials_and_sessions_that_lasted() {
    use account::Command::{Close, SetEsiaLink, SignOut};
    let commands = |then: &Account, later: Account| -> Vec<AnyCommand> {
        access::of_account(ID, then, &later, 5).into_iter().map(sent).collect()
    };
    let person = account(Some(1), &["a", "b"], |root| root.esia = 7);
    assert_eq!(commands(&person, account(Some(1), &["a", "b", "c"], |root| root.esia = 7)), []);
    let ended = [SignOut { session: "a".into() }, SetEsiaLink { oid: 0 }].map(AnyCommand::Account);
    assert_eq!(commands(&person, account(Some(1), &["b"], |root| root.esia = 8)), ended);
    for later in [
        account(None, &[], |root| root.closed = true),
        account(Some(2), &["a"], |_| {}),
        account(Some(1), &["a", "b"], |root| root.recovery_used = 1),
        // A device has spent its one-time code.
        account(None, &["c"], |_| {}),
    ] {
        assert_eq!(commands(&person, later), [AnyCommand::Account(Close)]);
    }
    let device = account(None, &["a"], |_| {});
    assert_eq!(commands(&device, account(Some(2), &["a"], |_| {})), [], "a new code alone ends nothing");
    assert_eq!(commands(&device, account(None, &["b"], |_| {})), ended[..1]);
    let closed = account(None, &[], |root| root.closed = true);
    assert_eq!(commands(&closed, person.clone()), [], "a later opening is not repeated");
}

fn region(strict: bool, parts: Vec<Part>) -> Directory {
    let root = directory::Root { version: 1, strict, ..directory::Root::default() };
    Directory::load(directory::ENTITY_ID, root, parts.into_iter().map(|part| (String::new(), part)).collect())
}

fn commands(then: &Directory, later: &Directory) -> Vec<directory::Command> {
    let all = access::of_directory(then, later, &Catalogue::default()).into_iter();
    all.map(|one| Directory::command_of(&sent(one)).expect("a command of the directory").clone()).collect()
}

fn strings<T: FromIterator<String>>(items: &[&str]) -> T {
    items.iter().map(|item| (*item).to_owned()).collect()
}

fn person(role: Role, offices: &[&str]) -> Person {
    Person {
        id: "anna".into(),
        name: "Примерова".into(),
        role,
        offices: strings(offices),
        position: Default::default(),
    }
}

#[test]
fn a_person_keeps_the_rights_of_both_moments() {
    use directory::Command::{PutPerson, RemovePerson};
    let of = |person: Option<Person>| {
        region(true, person.map(|one| Part::Person(Arc::new(one))).into_iter().collect())
    };
    let removed = || Some(RemovePerson { id: "anna".into() });
    for (then, later, expected) in [
        (person(Role::Officer, &["a"]), None, removed()),
        (person(Role::Officer, &["a"]), Some(person(Role::Head, &["a", "b"])), None),
        (person(Role::Officer, &["a"]), Some(person(Role::Administrator, &["a"])), removed()),
        (
            person(Role::Head, &["a", "b"]),
            Some(person(Role::Officer, &["b", "c"])),
            Some(PutPerson(person(Role::Officer, &["b"]))),
        ),
        (
            person(Role::Administrator, &[]),
            Some(person(Role::Editor, &[])),
            Some(PutPerson(person(Role::Editor, &[]))),
        ),
    ] {
        assert_eq!(commands(&of(Some(then)), &of(later)), Vec::from_iter(expected));
    }
    assert_eq!(commands(&of(None), &of(Some(person(Role::Administrator, &[])))), []);
}

#[test]
fn a_device_that_was_taken_off_the_directory_stays_off() {
    let office = |kiosks: &[&str]| Office { code: "a".into(), kiosks: strings(kiosks), ..Office::default() };
    let window = |workstation: &str| Window {
        office: "a".into(),
        number: "1".into(),
        workstation: workstation.into(),
        ..Window::default()
    };
    let of =
        |office, window| region(true, vec![Part::Office(Arc::new(office)), Part::Window(Arc::new(window))]);
    let then = of(office(&["stolen", "kept"]), window("stolen"));
    assert_eq!(commands(&then, &then), []);
    assert_eq!(
        commands(&then, &of(office(&["kept", "new"]), window("new"))),
        [directory::Command::PutOffice(office(&["kept"])), directory::Command::PutWindow(window(""))]
    );
}

#[test]
fn a_grant_is_narrowed_and_never_widened() {
    let standard = || Grant::standard(Grantee::Portal, "portal");
    let revoked = || Grant::empty(Grantee::Portal, "portal");
    let limited = |offices: &[&str]| Grant { offices: strings(offices), ..standard() };
    let quotas = |percent, documents| Grant {
        quotas: Quotas {
            bookings_percent: percent,
            bookings_per_reference: None,
            documents_per_case: documents,
        },
        ..standard()
    };
    let of = |strict, grant: Option<Grant>| {
        let offices =
            ["a", "b"].map(|code| Part::Office(Arc::new(Office { code: code.into(), ..Office::default() })));
        region(strict, offices.into_iter().chain(grant.map(|grant| Part::Grant(Arc::new(grant)))).collect())
    };
    let put = |grant| directory::Command::PutGrant(Box::new(grant));
    let everything = Grant { all_cases: true, ..standard() };
    for (then, later, expected) in [
        (None, revoked(), Some(revoked())),
        (Some(revoked()), everything.clone(), None),
        (None, everything.clone(), None),
        (Some(everything.clone()), standard(), Some(standard())),
        (Some(limited(&["a"])), standard(), None),
        (Some(limited(&["a"])), limited(&["b"]), Some(revoked())),
        (None, limited(&["a", "opened-later"]), Some(limited(&["a"]))),
        (None, limited(&["opened-later"]), Some(revoked())),
        (None, quotas(Some(10), Some(101)), Some(quotas(Some(10), None))),
    ] {
        assert_eq!(
            commands(&of(true, then), &of(true, Some(later.clone()))),
            Vec::from_iter(expected.map(put)),
            "{later:?}"
        );
    }
    // The strict mode must not take from a portal what it had at both moments.
    assert_eq!(
        commands(&of(false, None), &of(true, Some(everything.clone()))),
        [put(everything), directory::Command::SetMode { strict: true }]
    );
    assert_eq!(commands(&of(true, None), &of(false, None)), []);
}

#[test]
fn connectors_signatories_and_office_servers_stay_withdrawn() {
    let settings = |connectors: &[&str]| Settings { connectors: strings(connectors), ..Settings::default() };
    let channel =
        |later: &[&str]| access::of_channel("smev", &settings(&["a", "b"]), &settings(later)).map(sent);
    let configure =
        |kept| AnyCommand::Channel(channel::Command::Configure { settings: Box::new(settings(kept)) });
    assert_eq!(channel(&["c", "b", "a"]), None);
    assert_eq!(channel(&["b", "c"]), Some(configure(&["b"])));
    assert_eq!(channel(&["c"]), Some(configure(&["withdrawn"])));

    let signatory =
        |snils: &str| Signatory::load("anna", signatory::Root { snils: Some(snils.into()) }, Vec::new());
    let unlinked = |then, later| access::of_signatory("anna", &signatory(then), &signatory(later)).is_some();
    assert_eq!(
        [unlinked("1", "1"), unlinked("", "1"), unlinked("1", "2"), unlinked("1", "")],
        [false, false, true, true]
    );

    let office = |stage| {
        let server = Server {
            generation: 1,
            stage,
            since_ms: 1,
            proof: [0; 32],
            starts: 0,
            start: uuid::Uuid::nil(),
            secret: None,
            knows: 0,
            told: 0,
            told_before: 0,
            told_ms: 0,
            anew: false,
        };
        let parts = vec![(String::new(), office_sync::Part::Machine(Arc::new(server)))];
        OfficeSync::load("a", office_sync::Root { generation: 1, ..office_sync::Root::default() }, parts)
    };
    for (then, later, given_up) in [
        (Stage::InCharge, Stage::InCharge, false),
        (Stage::InCharge, Stage::GivenUp, true),
        (Stage::Invited, Stage::InCharge, true),
        (Stage::GivenUp, Stage::Admitted, false),
    ] {
        assert_eq!(
            access::of_office_server(&office(then), &office(later)).is_some(),
            given_up,
            "{then:?} {later:?}"
        );
    }
}

#[test]
fn an_outside_id_is_neither_a_formula_nor_an_escape_sequence() {
    assert_eq!(Csv::Plain.row([plain("=1+1\u{1b}[2J\n")]), "'=1+1 [2J \r\n");
    assert_eq!(plain("10000000027"), "10000000027");
}

/// Returns the command that a node sends, and checks that the JSON is what released programs write and read.
fn sent(withdrawal: access::Withdrawal) -> AnyCommand {
    let written = serde_json::to_value(&withdrawal.command).unwrap();
    let command = AnyCommand::from(withdrawal.command);
    assert_eq!(written, serde_json::to_value(&command).unwrap());
    command
}

#[test]
fn the_withdrawals_of_two_histories_become_one_that_grants_nothing() {
    use directory::Command::{PutGrant, PutPerson, RemovePerson};
    let joined = |then: &Directory, ends: [Directory; 2]| {
        let [one, other] =
            ends.map(|later| access::of_directory(then, &later, &Catalogue::default()).remove(0));
        let both =
            [(&one, &other), (&other, &one)].map(|(one, other)| sent(access::join(one, other).unwrap()));
        assert_eq!(both[0], both[1], "the order of the histories does not matter");
        Directory::command_of(&both[0]).unwrap().clone()
    };
    let of =
        |person: Option<Person>| region(true, Vec::from_iter(person.map(|one| Part::Person(Arc::new(one)))));
    let then = of(Some(person(Role::Head, &["a", "b", "c"])));
    let narrowed = || of(Some(person(Role::Head, &["a", "b"])));
    assert_eq!(joined(&then, [of(None), narrowed()]), RemovePerson { id: "anna".into() });
    let demoted = of(Some(person(Role::Officer, &["b", "c"])));
    assert_eq!(joined(&then, [demoted, narrowed()]), PutPerson(person(Role::Officer, &["b"])));

    let grant =
        |offices: &[&str]| Grant { offices: strings(offices), ..Grant::standard(Grantee::Portal, "region") };
    let of = |offices: &[&str]| region(true, vec![Part::Grant(Arc::new(grant(offices)))]);
    let then = of(&["a", "b", "c"]);
    assert_eq!(joined(&then, [of(&["a", "b"]), of(&["b", "c"])]), PutGrant(Box::new(grant(&["b"]))));
    assert_eq!(
        joined(&then, [of(&["a"]), of(&["c"])]),
        PutGrant(Box::new(Grant::empty(Grantee::Portal, "region")))
    );
}
