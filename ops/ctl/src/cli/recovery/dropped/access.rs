//! Finds the access that was withdrawn after a restored moment, and builds the commands that withdraw it again.
//!
//! Invariant: no command grants anything. The restored cluster gets only the rights that existed both at that moment and
//! at the end, because a later grant may be the reason for the restore.

use okno_domain::{
    account::Account,
    catalogue::Catalogue,
    channel::Settings,
    directory::{Directory, Office, Person, Role, Window},
    grant::{Grant, Grantee, Quotas},
    office_sync::{OfficeSync, Stage},
    signatory::Signatory,
    withdrawal,
};
use std::collections::BTreeSet;

/// The connector id that a channel lists when it has lost all its connectors, because its list cannot be empty.
const NO_CONNECTOR: &str = "withdrawn";

/// One withdrawal, with what the operator is told about it.
#[derive(Debug, Clone, PartialEq)]
pub struct Withdrawal {
    pub command: withdrawal::Command,
    /// The account, person or device that loses access.
    pub holder: String,
    pub effect: &'static str,
}

/// Returns the one withdrawal that takes all that two withdrawals from the same entity take, or `None` if they concern
/// different rights.
pub fn join(one: &Withdrawal, other: &Withdrawal) -> Option<Withdrawal> {
    use withdrawal::{Account, Channel, Command, Directory};
    if one.holder != other.holder {
        return None;
    }
    let command = match (&one.command, &other.command) {
        (own, theirs) if own == theirs => return Some(one.clone()),
        (Command::Account(Account::Close) | Command::Directory(Directory::RemovePerson { .. }), _) => {
            return Some(one.clone());
        }
        (_, Command::Account(Account::Close) | Command::Directory(Directory::RemovePerson { .. })) => {
            return Some(other.clone());
        }
        (Command::Directory(own), Command::Directory(theirs)) => Command::Directory(match (own, theirs) {
            (Directory::PutPerson(own), Directory::PutPerson(theirs)) => match common_person(own, theirs) {
                Some(common) => Directory::PutPerson(common),
                None => Directory::RemovePerson { id: own.id.clone() },
            },
            (Directory::PutOffice(own), Directory::PutOffice(theirs)) => {
                Directory::PutOffice(common_office(own, theirs))
            }
            (Directory::PutGrant(own), Directory::PutGrant(theirs)) => {
                Directory::PutGrant(Box::new(shared_rights(own, theirs, |_| true, |_| true)))
            }
            _ => return None,
        }),
        (
            Command::Channel(Channel::Configure { settings: own }),
            Command::Channel(Channel::Configure { settings: theirs }),
        ) => Command::Channel(Channel::Configure { settings: Box::new(common_channel(own, theirs)) }),
        _ => return None,
    };
    Some(Withdrawal { command, ..one.clone() })
}

pub fn of_account(id: &str, then: &Account, later: &Account, moment_ms: i64) -> Vec<Withdrawal> {
    let withdrawal = |command, effect| Withdrawal {
        command: withdrawal::Command::Account(command),
        holder: id.to_owned(),
        effect,
    };
    let (old, new) = (then.head(), later.head());
    if !then.is_open() {
        return Vec::new();
    }
    if !later.is_open() {
        return vec![withdrawal(withdrawal::Account::Close, "the account is closed")];
    }
    if old.record.is_some() && (new.record != old.record || new.recovery_used != old.recovery_used) {
        let effect =
            "the account is closed, because its password or code was replaced or used up: open it again";
        return vec![withdrawal(withdrawal::Account::Close, effect)];
    }
    let ended = then
        .sessions()
        .filter(|own| own.is_open(moment_ms) && later.sessions().all(|other| other.id != own.id));
    let ended = ended.map(|own| {
        withdrawal(withdrawal::Account::SignOut { session: own.id.clone() }, "a session is ended")
    });
    let unlinked = (old.esia != 0 && new.esia != old.esia)
        .then(|| withdrawal(withdrawal::Account::SetEsiaLink { oid: 0 }, "the link to ESIA is removed"));
    ended.chain(unlinked).collect()
}

pub fn of_directory(then: &Directory, later: &Directory, catalogue: &Catalogue) -> Vec<Withdrawal> {
    use withdrawal::Directory as Command;
    let mut all = Vec::new();
    let mut push = |command, holder: String, effect| {
        all.push(Withdrawal { command: withdrawal::Command::Directory(command), holder, effect });
    };
    for person in then.people() {
        let holder = format!("operator:{}", person.id);
        match later.person(&person.id).and_then(|new| common_person(person, new)) {
            None => push(Command::RemovePerson { id: person.id.clone() }, holder, "the person is removed"),
            Some(common) if common != *person => {
                push(Command::PutPerson(common), holder, "the role or the offices are narrowed")
            }
            Some(_) => {}
        }
    }
    for office in then.offices() {
        let new = later.office(&office.code).cloned().unwrap_or_default();
        let kept = common_office(office, &new);
        if kept != *office {
            push(Command::PutOffice(kept), format!("office:{}", office.code), "kiosks or boards are removed");
        }
        for window in then.windows(&office.code).filter(|window| !window.workstation.is_empty()) {
            if later
                .window_of(&window.workstation)
                .is_none_or(|new| (&new.office, &new.number) != (&window.office, &window.number))
            {
                let free = Window { workstation: String::new(), ..window.clone() };
                push(
                    Command::PutWindow(free),
                    format!("workstation:{}", window.workstation),
                    "it is taken off its window",
                );
            }
        }
    }
    for grant in later.grants() {
        if let Some(common) = common_grant(then, grant, catalogue) {
            push(
                Command::PutGrant(Box::new(common)),
                format!("{}:{}", grant.kind.name(), grant.id),
                "the grant is narrowed",
            );
        }
    }
    if later.is_strict() && !then.is_strict() {
        push(Command::SetMode { strict: true }, "all".to_owned(), "the strict mode is set");
    }
    all
}

fn common_office(old: &Office, new: &Office) -> Office {
    Office { kiosks: both(&old.kiosks, &new.kiosks), boards: both(&old.boards, &new.boards), ..old.clone() }
}

fn common_channel(old: &Settings, new: &Settings) -> Settings {
    let mut connectors = both(&old.connectors, &new.connectors);
    if connectors.is_empty() {
        connectors.push(NO_CONNECTOR.to_owned());
    }
    Settings { connectors, ..old.clone() }
}

fn both(old: &[String], new: &[String]) -> Vec<String> {
    old.iter().filter(|item| new.contains(item)).cloned().collect()
}

/// Returns the person with the rights of both entries, or `None` if their roles share none or the person has left an
/// authority or a department.
fn common_person(old: &Person, new: &Person) -> Option<Person> {
    let (was, is) = (&old.position, &new.position);
    if was.authority != is.authority || (was.department != is.department && !is.department.is_empty()) {
        return None;
    }
    let role = match (old.role, new.role) {
        (old, new) if old == new => old,
        (Role::Head, Role::Officer) | (Role::Officer, Role::Head) => Role::Officer,
        (Role::Administrator, Role::Editor) | (Role::Editor, Role::Administrator) => Role::Editor,
        _ => return None,
    };
    Some(Person { role, offices: both(&old.offices, &new.offices), ..old.clone() })
}

/// Returns the grant with the rights that a certificate had both then and later, or `None` if it has lost none.
fn common_grant(then: &Directory, new: &Grant, catalogue: &Catalogue) -> Option<Grant> {
    let stored = then.grant(new.kind, &new.id);
    // Outside the strict mode, a portal or connector without a grant has no limits.
    let unlimited = stored.is_none() && !then.is_strict() && new.kind != Grantee::Admin;
    let old = match stored {
        Some(stored) => stored.clone(),
        None if unlimited => {
            Grant { all_cases: true, quotas: new.quotas, ..Grant::standard(new.kind, &new.id) }
        }
        None => Grant::standard(new.kind, &new.id),
    };
    let common = shared_rights(
        &old,
        new,
        |code| then.office(code).is_some(),
        |code| catalogue.service(code).is_some(),
    );
    (unlimited || common != old).then_some(common)
}

/// Returns the rights of both grants. Only offices and services that exist in the restored data may be named.
fn shared_rights(
    old: &Grant,
    new: &Grant,
    is_office: impl Fn(&str) -> bool,
    is_service: impl Fn(&str) -> bool,
) -> Grant {
    let offices = common_codes(&old.offices, &new.offices, is_office);
    let services = common_codes(&old.services, &new.services, is_service);
    let lower = |limit: fn(&Quotas) -> u32| {
        if limit(&new.quotas) < limit(&old.quotas) { new.quotas } else { old.quotas }
    };
    match offices.zip(services) {
        Some((offices, services)) => Grant {
            actions: &old.actions & &new.actions,
            all_cases: old.all_cases && new.all_cases,
            quotas: Quotas {
                bookings_percent: lower(Quotas::bookings_percent).bookings_percent,
                bookings_per_reference: lower(Quotas::bookings_per_reference).bookings_per_reference,
                documents_per_case: lower(Quotas::documents_per_case).documents_per_case,
            },
            offices,
            services,
            ..old.clone()
        },
        None => Grant { note: old.note.clone(), ..Grant::empty(new.kind, &new.id) },
    }
}

/// Intersects two limits, of which an empty one allows all codes. Returns `None` if they share no code that `exists`.
fn common_codes(
    old: &BTreeSet<String>,
    new: &BTreeSet<String>,
    exists: impl Fn(&str) -> bool,
) -> Option<BTreeSet<String>> {
    if new.is_empty() {
        return Some(old.clone());
    }
    let shared = new.iter().filter(|code| if old.is_empty() { exists(code) } else { old.contains(*code) });
    Some(shared.cloned().collect::<BTreeSet<_>>()).filter(|shared| !shared.is_empty())
}

pub fn of_channel(code: &str, then: &Settings, later: &Settings) -> Option<Withdrawal> {
    if both(&then.connectors, &later.connectors) == then.connectors {
        return None;
    }
    let settings = Box::new(common_channel(then, later));
    Some(Withdrawal {
        command: withdrawal::Command::Channel(withdrawal::Channel::Configure { settings }),
        holder: format!("channel:{code}"),
        effect: "connectors are removed: install the channel's current file again",
    })
}

pub fn of_signatory(person: &str, then: &Signatory, later: &Signatory) -> Option<Withdrawal> {
    (!then.snils().is_empty() && then.snils() != later.snils()).then(|| Withdrawal {
        command: withdrawal::Command::Signatory(withdrawal::Signatory::Put { snils: String::new() }),
        holder: format!("operator:{person}"),
        effect: "the link to signing certificates is removed",
    })
}

pub fn of_office_server(then: &OfficeSync, later: &OfficeSync) -> Option<Withdrawal> {
    let server = then.servers().find(|server| matches!(server.stage, Stage::Invited | Stage::InCharge))?;
    // An invitation that was claimed later must not work a second time.
    (later.server(server.generation)?.stage != server.stage).then(|| Withdrawal {
        command: withdrawal::Command::Outpost(withdrawal::Outpost::GiveUp),
        holder: format!("office:{}", then.office()),
        effect: "the office's server is given up: invite one again",
    })
}
