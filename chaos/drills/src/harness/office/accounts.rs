//! Accounts of the people and devices that work through an office server. They are created in the cluster,
//! before the link is cut.

use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::{PATIENCE, eventually, people, queue};
use okno_client::{CallError, OnBehalf, v1 as proto};
use proto::AccountKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;
use totp_rs::{Algorithm, Builder};

/// The password of every person's account.
pub const PASSWORD: &str = "совсем не секрет";
const FIRST_PASSWORD: &str = "первый пароль";
const PERIOD_SECONDS: u64 = 30;

#[derive(Debug, Clone)]
pub struct Account {
    pub kind: AccountKind,
    pub id: String,
    /// The account's password. For a device, it is the one-time enrolment code, already used.
    pub password: String,
    pub factor: Option<Factor>,
    /// The session opened when the account was created. It is a device's only session.
    pub session: String,
}

/// A TOTP authenticator. Clones share the record of used codes.
#[derive(Debug, Clone)]
pub struct Factor {
    pub secret: [u8; 20],
    pub recovery_codes: Vec<String>,
    last_period: Arc<AtomicU64>,
}

impl Factor {
    /// Returns an unused code for the cluster's current time. A third code within 30 seconds must wait for
    /// the next period.
    pub async fn code(&self) -> String {
        let period = eventually("the authenticator's next code", PATIENCE, async || {
            let since = desk::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
            let now = since.as_secs() / PERIOD_SECONDS;
            let next = now.max(self.last_period.load(Ordering::Relaxed) + 1);
            // A code is accepted one period early.
            if next <= now + 1 { Ok(next) } else { Err("all are used") }
        })
        .await;
        self.last_period.store(period, Ordering::Relaxed);
        let codes = Builder::new()
            .with_algorithm(Algorithm::SHA1)
            .with_digits(6)
            .with_step_duration(PERIOD_SECONDS)
            .with_secret(self.secret.to_vec())
            .build();
        codes.expect("a secret of 20 bytes").generate(period * PERIOD_SECONDS).to_string()
    }
}

impl Account {
    /// Returns a client that calls through a web server on behalf of this account. A person gets a new
    /// session, and a device uses its existing one.
    pub async fn sign_in(&self, server: &Desk) -> Result<Desk, CallError> {
        if self.kind == AccountKind::Operator {
            return Ok(behalf(server, &self.open_session(server).await?));
        }
        Ok(behalf(server, &self.session))
    }

    async fn open_session(&self, server: &Desk) -> Result<String, CallError> {
        let request = proto::SignInRequest {
            meta: None,
            kind: self.kind.into(),
            id: self.id.clone(),
            password: self.password.clone(),
            code: match &self.factor {
                Some(factor) => factor.code().await,
                None => String::new(),
            },
            secret: hex::encode(rand::random::<[u8; 32]>()),
            browser: String::new(),
        };
        Ok(server.call(request).await?.session)
    }
}

fn behalf(server: &Desk, session: &str) -> Desk {
    let of = OnBehalf { session: session.to_owned(), address: "192.0.2.7".to_owned(), ..OnBehalf::default() };
    Desk { client: server.client.on_behalf(of) }
}

/// Creates an account. A person's initial password is changed to [`PASSWORD`], and a device is enrolled.
pub async fn account(cluster: &Cluster, kind: AccountKind, id: &str) -> Account {
    queue::wait_level(cluster).await;
    let person = kind == AccountKind::Operator;
    let password = if person { FIRST_PASSWORD.to_owned() } else { okno_client::new_code(8) };
    let put = proto::PutAccountRequest {
        meta: None,
        kind: kind.into(),
        id: id.to_owned(),
        password: password.clone(),
    };
    cluster.admin().call(put).await.expect("an account is opened");
    let mut account = Account { kind, id: id.to_owned(), password, factor: None, session: String::new() };
    let server = cluster.desk("web", "pages");
    account.session = account.open_session(&server).await.expect("signed in");
    if person {
        let old_password = std::mem::replace(&mut account.password, PASSWORD.to_owned());
        let change =
            proto::SetPasswordRequest { meta: None, old_password, new_password: PASSWORD.to_owned() };
        behalf(&server, &account.session).call(change).await.expect("another password");
    }
    account
}

/// Creates a person's account with a second factor.
pub async fn account_with_factor(cluster: &Cluster, id: &str) -> Account {
    let account = account(cluster, AccountKind::Operator, id).await;
    let recovery_codes = (0..10).map(|_| okno_client::new_code(10)).collect();
    let factor = Factor { secret: rand::random(), recovery_codes, last_period: Arc::default() };
    let request = proto::SetSecondFactorRequest {
        phone: String::new(),
        meta: None,
        password: account.password.clone(),
        secret: factor.secret.to_vec().into(),
        code: factor.code().await,
        recovery_codes: factor.recovery_codes.clone(),
        old_code: String::new(),
    };
    behalf(&cluster.desk("web", "pages"), &account.session).call(request).await.expect("a second factor");
    Account { factor: Some(factor), ..account }
}

/// Creates the account of the quiet office's officer.
pub async fn officer(cluster: &Cluster) -> Account {
    account(cluster, AccountKind::Operator, people::OFFICER).await
}

/// Creates the account of the quiet office's kiosk.
pub async fn kiosk(cluster: &Cluster) -> Account {
    account(cluster, AccountKind::Kiosk, "hall-tikhaya").await
}

/// Creates the account of the quiet office's display board.
pub async fn board(cluster: &Cluster) -> Account {
    account(cluster, AccountKind::Board, "board-tikhaya").await
}
