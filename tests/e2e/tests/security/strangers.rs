//! Tests that idle connections, wrong passwords, wrong receipt codes and greedy watchers keep nobody else out.

use okno_client::v1 as proto;
use okno_e2e::{
    accounts::{self, PASSWORD},
    cluster::Cluster,
    desk, http, office, people, queue,
    receipts::accepted,
    strangers::{Visitor, pages_of},
};
use rustls_pki_types::{CertificateDer, pem::PemObject};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::timeout,
};

/// Shorter than every time limit of the listeners, so an answer within it did not wait for one.
const PROMPTLY: Duration = Duration::from_secs(8);
/// Longer than the time limits for headers and for a body that does not arrive.
const LIMITS_PASSED: Duration = Duration::from_secs(40);

/// Reads until the server closes or resets the connection. Panics if that takes longer than `within`.
async fn expect_closed(mut stream: TcpStream, within: Duration, what: &str) {
    let read = timeout(within, stream.read_to_end(&mut Vec::new())).await.map(drop);
    assert!(read.is_ok(), "{what} is still open");
}

async fn half_sent(visitor: &Visitor, text: &str) -> TcpStream {
    let mut stream = visitor.connect().await;
    stream.write_all(text.as_bytes()).await.unwrap();
    stream
}

async fn a_flood_evicts_only_its_own_connections(pages: SocketAddr) {
    let mut clerk = Visitor::new(pages, 2);
    let mut kept = clerk.connect().await;
    let mut flood = Visitor::new(pages, 3).idle(150).await;
    let more = Visitor::new(pages, 4).idle(150).await;
    assert_eq!(timeout(PROMPTLY, clerk.get("/sign-in")).await.unwrap().status, 200);
    let neighbour = timeout(PROMPTLY, Visitor::new(pages, 4).get("/sign-in")).await.unwrap().status;
    assert_eq!(neighbour, 200, "a clerk may share the flood's address");
    expect_closed(flood.swap_remove(0), PROMPTLY, "the oldest idle connection").await;
    kept.write_all(b"GET /sign-in HTTP/1.0\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    kept.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.0 200"), "{answer}");
    drop(more);
}

async fn a_caller_gets_half_of_the_watches(cluster: &Cluster) {
    let (greedy, mut watches) = (cluster.officer(), Vec::new());
    for _ in 0..4 {
        watches.push(greedy.client.watch_notices(None).await.expect("within its share"));
    }
    let refused = greedy.client.watch_notices(None).await.map(drop).unwrap_err();
    assert_eq!(refused.reason(), "WATCHES_FULL");
    cluster.admin().client.watch_notices(None).await.map(drop).expect("another caller has room");
}

async fn idle_connections_delay_no_handshake(cluster: &mut Cluster, pages: SocketAddr) {
    let server = cluster.entry(1).server.clone();
    cluster.terminate(1).await;
    cluster.set("web", "certificate", server.certificate.to_str().unwrap());
    cluster.set("web", "key", server.key.to_str().unwrap());
    cluster.set("web", "addresses", Vec::<String>::new());
    cluster.start_node(1);
    cluster.wait_ready().await;
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(desk::tls(&cluster.file, &server).ca).unwrap()).unwrap();
    let config = rustls::ClientConfig::builder_with_provider(okno_pki::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let _idle = Visitor::new(pages, 3).idle(150).await;
    let page = async {
        let stream = Visitor::new(pages, 2).connect().await;
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        let mut stream = connector.connect(pages.ip().into(), stream).await.unwrap();
        stream.write_all(b"GET /sign-in HTTP/1.0\r\n\r\n").await.unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).await.unwrap();
        status
    };
    assert_eq!(&timeout(PROMPTLY, page).await.unwrap(), b"HTTP/1.0 200");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_and_slow_connections_keep_nobody_out() {
    let mut cluster = Cluster::prepare(1);
    let pages = pages_of(&cluster, 1);
    let public = SocketAddr::from(([127, 0, 0, 2], pages.port()));
    cluster.set("web", "public_listen", public.to_string());
    cluster.set("web", "connections_max", 128);
    cluster.set("clients", "watches_max", 8);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;

    let mut applicant = Visitor::new(public, 5);
    for (path, status) in
        [("/status", 200), ("/mark", 200), ("/sign-in", 404), ("/desk", 404), ("/live", 404)]
    {
        assert_eq!(applicant.get(path).await.status, status, "{path}");
    }
    let form = format!(
        "POST /status HTTP/1.1\r\nhost: {public}\r\norigin: http://{public}\r\n\
         content-type: application/x-www-form-urlencoded\r\ncontent-length: 100\r\n\r\nnumber="
    );
    let health = cluster.entry(1).health;
    let slow = [
        ("a silent connection", applicant.connect().await),
        ("half of the headers", half_sent(&applicant, "GET /status HTTP/1.1\r\nhost:").await),
        ("half of a body", half_sent(&applicant, &form).await),
        ("an HTTP/2 preface", half_sent(&applicant, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await),
        ("half of a health check", half_sent(&Visitor::new(health, 5), "GET /livez").await),
    ];
    a_flood_evicts_only_its_own_connections(pages).await;
    let _idle = Visitor::new(health, 3).idle(150).await;
    timeout(PROMPTLY, http::get(health, "/livez")).await.unwrap().unwrap();
    a_caller_gets_half_of_the_watches(&cluster).await;
    for (what, stream) in slow {
        expect_closed(stream, LIMITS_PASSED, what).await;
    }
    idle_connections_delay_no_handshake(&mut cluster, pages).await;
}

async fn a_guesser_locks_out_only_unknown_browsers(cluster: &Cluster) {
    let [first, second] = [1, 2].map(|node| pages_of(cluster, node));
    let (wrong, locked) = (Err("SIGN_IN_WRONG".to_owned()), Err("SIGN_IN_LOCKED".to_owned()));
    accounts::open(cluster, people::OFFICER).await;
    let mut desk = Visitor::new(first, 2);
    assert_eq!(desk.sign_in(people::OFFICER, PASSWORD).await, Ok(()));
    for name in ["nobody", people::OFFICER] {
        for _ in 0..4 {
            assert_eq!(Visitor::new(first, 2).sign_in(name, "не тот пароль").await, wrong, "{name}");
        }
        assert_eq!(Visitor::new(second, 3).sign_in(name, PASSWORD).await, locked, "{name} at another node");
    }
    assert_eq!(desk.sign_in(people::OFFICER, PASSWORD).await, Ok(()));
    let unlock = proto::UnlockAccountRequest { id: people::OFFICER.into(), ..Default::default() };
    cluster.admin().call(unlock).await.unwrap();
    assert_eq!(Visitor::new(second, 3).sign_in(people::OFFICER, PASSWORD).await, Ok(()));
    let listed = cluster.admin().call(proto::ListAccountsRequest::default()).await.unwrap();
    assert_eq!(listed.accounts.iter().map(|account| &account.id[..]).collect::<Vec<_>>(), [people::OFFICER]);
}

async fn wrong_codes_do_not_lock_out_the_right_one(cluster: &Cluster) {
    let case = accepted(&cluster.officer(), 1, "").await;
    let wrong = if case.receipt_code == "000000" { "000001" } else { "000000" };
    let show = async |host, code: &str| {
        let fields = [("number", &case.number[..]), ("code", code)];
        Visitor::new(pages_of(cluster, 1), host).post("/status", &fields).await
    };
    for _ in 0..5 {
        assert_eq!(show(2, wrong).await.reason(), "RECEIPT_UNKNOWN");
    }
    // One in ten of these numbers has the right check digit, which fills the address's free attempts.
    let own: u64 = case.number.parse().unwrap();
    for number in own + 10..own + 310 {
        let number = number.to_string();
        let fields = [("number", &number[..]), ("code", wrong)];
        let page = Visitor::new(pages_of(cluster, 1), 2).post("/status", &fields).await;
        assert_eq!(page.reason(), "RECEIPT_UNKNOWN");
    }
    for host in [3, 2] {
        assert_eq!(show(host, &case.receipt_code).await.status, 200, "from 127.0.0.{host}");
    }
}

async fn passwords_and_second_factors_are_hard_to_take_over(cluster: &Cluster) {
    let account = office::account_with_factor(cluster, people::HEAD).await;
    let server = cluster.desk("web", "pages");
    let own = accounts::behalf(&server, &account.session);
    let old = account.factor.unwrap();
    let mut new = old.clone();
    new.secret = [7; 20];
    let request = proto::SetSecondFactorRequest {
        password: PASSWORD.into(),
        secret: new.secret.to_vec().into(),
        code: new.code().await,
        recovery_codes: (0..10).map(|_| okno_client::new_code(10)).collect(),
        ..Default::default()
    };
    let replace = async |old_code: &str| {
        let request = proto::SetSecondFactorRequest { old_code: old_code.into(), ..request.clone() };
        own.call(request).await.map(drop).map_err(|error| error.reason().to_owned())
    };
    assert_eq!(replace("").await, Err("SECOND_FACTOR_NEEDED".into()));
    assert_eq!(replace("AAAAA-AAAAA").await, Err("FIELD_INVALID".into()));
    assert_eq!(replace(&old.recovery_codes[0]).await, Ok(()));

    let change = async |old: &str, new: &str| {
        let request =
            proto::SetPasswordRequest { meta: None, old_password: old.into(), new_password: new.into() };
        own.call(request).await.map(drop).map_err(|error| error.reason().to_owned())
    };
    assert_eq!(change(PASSWORD, "1234567890").await, Err("FIELD_INVALID".into()));
    assert_eq!(change(PASSWORD, "синии\u{306} трамвай уехал").await, Ok(()));
    assert_eq!(change("синий трамвай уехал", PASSWORD).await, Err("FIELD_INVALID".into()), "a former one");
    assert_eq!(change("синий трамвай уехал", "жёлтый автобус приехал").await, Ok(()));
    assert!(own.call(proto::GetSessionRequest {}).await.unwrap().password_expires_at.is_some());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guessers_keep_neither_staff_nor_applicants_out() {
    let mut cluster = Cluster::prepare(3);
    cluster.set("web", "password_history", 3);
    cluster.set("web", "password_age_max", "90d");
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    a_guesser_locks_out_only_unknown_browsers(&cluster).await;
    wrong_codes_do_not_lock_out_the_right_one(&cluster).await;
    passwords_and_second_factors_are_hard_to_take_over(&cluster).await;
}

#[tokio::test]
async fn a_setting_lets_a_client_of_the_first_release_replace_a_second_factor() {
    let mut cluster = Cluster::prepare(1);
    cluster.set("web", "replace_factor_by_password", true);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let account = office::account_with_factor(&cluster, people::HEAD).await;
    let own = accounts::behalf(&cluster.desk("web", "pages"), &account.session);
    let mut new = account.factor.unwrap();
    new.secret = [7; 20];
    let request = proto::SetSecondFactorRequest {
        password: PASSWORD.into(),
        secret: new.secret.to_vec().into(),
        code: new.code().await,
        recovery_codes: (0..10).map(|_| okno_client::new_code(10)).collect(),
        ..Default::default()
    };
    let wrong = proto::SetSecondFactorRequest { old_code: "AAAAA-AAAAA".into(), ..request.clone() };
    assert_eq!(own.call(wrong).await.unwrap_err().reason(), "FIELD_INVALID");
    own.call(request).await.unwrap();
}
