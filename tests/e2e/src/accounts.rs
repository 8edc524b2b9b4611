//! Accounts for tests: people who can sign in, and calls on their behalf as a web server makes them.

use crate::{cluster::Cluster, desk::Desk, eventually};
use okno_client::{CallError, OnBehalf, v1 as proto};
use std::time::Duration;

/// The password of every account created by [`open`].
pub const PASSWORD: &str = "совсем не секрет";

/// A session's secret, as a web server makes it.
pub fn secret() -> String {
    [uuid::Uuid::new_v4(), uuid::Uuid::new_v4()].map(|half| half.simple().to_string()).concat()
}

pub async fn put(cluster: &Cluster, kind: proto::AccountKind, id: &str, password: &str) {
    let request = proto::PutAccountRequest {
        kind: kind.into(),
        id: id.to_owned(),
        password: password.to_owned(),
        ..Default::default()
    };
    // A new cluster raises its feature level in its first second.
    eventually("an account", Duration::from_secs(10), async || cluster.admin().call(request.clone()).await)
        .await;
}

/// Signs in through a web server's client and returns a client that uses the new session.
pub async fn sign_in(
    server: &Desk,
    kind: proto::AccountKind,
    id: &str,
    password: &str,
) -> Result<Desk, CallError> {
    let request = proto::SignInRequest {
        kind: kind.into(),
        id: id.to_owned(),
        password: password.to_owned(),
        secret: secret(),
        ..Default::default()
    };
    let session = server.call(request).await?.session;
    Ok(behalf(server, &session))
}

/// The same server, calling with a session.
pub fn behalf(server: &Desk, session: &str) -> Desk {
    let of = OnBehalf { session: session.to_owned(), address: "192.0.2.7".to_owned(), ..OnBehalf::default() };
    Desk { client: server.client.on_behalf(of) }
}

/// Creates a person's account and changes its initial password to [`PASSWORD`].
pub async fn open(cluster: &Cluster, id: &str) {
    put(cluster, proto::AccountKind::Operator, id, "первый пароль").await;
    let server = cluster.desk("web", "pages");
    let own = sign_in(&server, proto::AccountKind::Operator, id, "первый пароль").await.expect("signed in");
    let change = proto::SetPasswordRequest {
        old_password: "первый пароль".to_owned(),
        new_password: PASSWORD.to_owned(),
        ..Default::default()
    };
    own.call(change).await.expect("another password");
}

/// Adds a person to the quiet office and creates their account.
pub async fn hire(cluster: &Cluster, id: &str, name: &str, role: &str) {
    let person = proto::OfficePerson {
        person_id: id.to_owned(),
        name: name.to_owned(),
        role: role.to_owned(),
        offices: vec![crate::people::QUIET_OFFICE.to_owned()],
        position: None,
    };
    let request = proto::PutPersonRequest { meta: None, person: Some(person) };
    cluster.admin().call(request).await.expect("a person is taken");
    open(cluster, id).await;
}
