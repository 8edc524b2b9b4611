//! An additional test office with windows, an officer per window, and kiosks, all with accounts.

use super::{Account, account};
use crate::harness::cluster::Cluster;
use crate::harness::desk::Desk;
use crate::harness::people;
use okno_client::{Client, Settings, v1 as proto};
use proto::AccountKind;
use std::time::Duration;

/// The call deadline, long enough to outlast a restart of the office server.
const CALL_WITHIN: Duration = Duration::from_secs(120);

#[derive(Debug, Clone)]
pub struct Hall {
    pub office: String,
    pub kiosks: Vec<Account>,
    /// The officers of windows 1, 2 and so on.
    pub officers: Vec<Account>,
}

/// A window whose officer has signed in, and a kiosk for its visitors.
#[derive(Debug, Clone)]
pub struct Window {
    pub office: String,
    pub number: String,
    pub kiosk: Desk,
    pub officer: Desk,
}

impl Hall {
    /// Creates an office with two kiosks, in the same time zone as the other offices.
    pub async fn create(cluster: &Cluster, code: &str, windows: usize) -> Self {
        let mut hall = Self { office: code.to_owned(), kiosks: Vec::new(), officers: Vec::new() };
        let kiosks: Vec<String> = (1..=2).map(|n| format!("hall-{code}-{n}")).collect();
        let office = proto::Office {
            code: code.to_owned(),
            name: format!("МФЦ «{code}»"),
            kiosks: kiosks.clone(),
            ..people::offices().remove(0)
        };
        let admin = cluster.admin();
        admin.call(proto::PutOfficeRequest { meta: None, office: Some(office) }).await.expect("an office");
        for id in kiosks {
            hall.kiosks.push(account(cluster, AccountKind::Kiosk, &id).await);
        }
        for number in 1..=windows {
            let window = proto::Window {
                office: code.to_owned(),
                number: number.to_string(),
                ticket_groups: Vec::new(),
                workstation: hall.workstation(number),
                scanner: None,
            };
            admin.call(proto::PutWindowRequest { meta: None, window: Some(window) }).await.expect("a window");
            let id = Self::officer(code, number);
            let person = proto::OfficePerson {
                person_id: id.clone(),
                name: format!("Примеров Номер {number}"),
                role: "officer".to_owned(),
                offices: vec![code.to_owned()],
                position: None,
            };
            admin.call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.expect("a person");
            hall.officers.push(account(cluster, AccountKind::Operator, &id).await);
        }
        hall
    }

    /// Returns the id of the officer at a window.
    pub(super) fn officer(office: &str, window: usize) -> String {
        format!("{office}-{window}")
    }

    /// Returns the name of the workstation at a window. It has no account yet.
    pub fn workstation(&self, window: usize) -> String {
        format!("ws-{}-{window}", self.office)
    }

    /// Signs everybody in through the web server of an office server or of the cluster, and returns the
    /// windows.
    pub async fn windows(&self, server: &Desk) -> Vec<Window> {
        let settings = Settings { deadline: CALL_WITHIN, ..server.client.settings().clone() };
        let server = Desk { client: Client::new(settings).expect("they served another client") };
        let mut windows = Vec::new();
        for (n, officer) in self.officers.iter().enumerate() {
            windows.push(Window {
                office: self.office.clone(),
                number: (n + 1).to_string(),
                kiosk: self.kiosks[n % self.kiosks.len()].sign_in(&server).await.expect("it has its session"),
                officer: officer.sign_in(&server).await.expect("an officer signs in"),
            });
        }
        windows
    }
}
