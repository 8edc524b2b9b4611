//! A sample of each record that feature level 9 adds for the cluster key, roles and accounts, for the golden files.

use crate::catalogue_samples::encoded;
use okno_domain::{
    account::{self, KeyedLock, Lock},
    directory::{self, Office, Person, QueueSettings, Role},
    entity::Kind,
    secret::ClusterKey,
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

fn directory() -> Vec<Record> {
    let key = ClusterKey::new([7; 32].into(), 5);
    let person = Person {
        id: "oleg".into(),
        name: "Примеров".into(),
        role: Role::Security,
        offices: Vec::new(),
        position: Default::default(),
    };
    let events = [
        directory::Event::KeyCreated(key.clone()),
        directory::Event::PersonPut(Arc::new(person)),
        directory::Event::OfficePut(Arc::new(Office { boards: vec!["hall".into()], ..Office::default() })),
        directory::Event::QueueSettingsPut(Arc::new(QueueSettings {
            rating_needs_code: true,
            ..Default::default()
        })),
        directory::Event::WindowPut(Arc::new(directory::Window {
            scanner: directory::Scanner::typed("https://192.0.2.7", &"ab".repeat(32), 200, true),
            ..Default::default()
        })),
    ];
    let root = directory::Root { strict: true, key: Some(key), ..Default::default() };
    [encoded(RecordKind::Event(Kind::Directory), events), encoded(RecordKind::Root(Kind::Directory), [root])]
        .concat()
}

pub fn records() -> Vec<Record> {
    let lock = || Lock { failures: 5, until_ms: 6 };
    let events = [
        account::Event::BrowserRemembered { browser: "one".into(), common: lock() },
        account::Event::KeyFailed { key: "one".into(), lock: lock(), evicted: Some("two".into()) },
        account::Event::Unlocked,
        account::Event::LastUseRetained { used_ms: 7 },
        account::Event::PasswordChosen,
    ];
    let locks = vec![KeyedLock { key: "one".into(), lock: lock() }];
    let root = account::Root { locks, used_ms: 7, password_set_ms: 8, ..Default::default() };
    [
        directory(),
        encoded(RecordKind::Event(Kind::Account), events),
        encoded(RecordKind::Root(Kind::Account), [root]),
    ]
    .concat()
}
