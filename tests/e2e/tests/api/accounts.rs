//! Sessions of people and devices on three real nodes (R-S1, R-S2): what a web server may do, and for whom.

use okno_client::{Effect, PATHS, v1 as proto};
use okno_e2e::{
    accounts::{self, PASSWORD},
    cluster::Cluster,
    desk::{self, Desk},
    people,
};
use proto::AccountKind::{Kiosk, Operator};
use std::time::Duration;
use tonic::{Code, Request, client::Grpc};
use tonic_prost::ProstCodec;

/// The methods that a web server may call without a user's session.
const OWN: &[&str] = &[
    "/okno.v1.AccountService/SignIn",
    "/okno.v1.ApplicantService/GetProgress",
    "/okno.v1.ApplicantService/ListVisitSlots",
    "/okno.v1.EsiaService/BeginEsia",
    "/okno.v1.EsiaService/SignInByEsia",
    "/okno.v1.ApplicantService/BookVisit",
    "/okno.v1.ApplicantService/CancelVisit",
    "/okno.v1.ApplicantService/SendResultCode",
    "/okno.v1.ApplicantService/DownloadResult",
    "/okno.v1.AppointmentService/ListAppointmentOffices",
    "/okno.v1.AppointmentService/ListAppointmentTimes",
    "/okno.v1.AppointmentService/SendAppointmentCode",
    "/okno.v1.AppointmentService/BookAppointment",
    "/okno.v1.AppointmentService/GetAppointment",
    "/okno.v1.AppointmentService/MoveAppointment",
    "/okno.v1.AppointmentService/CancelAppointment",
    "/okno.v1.AppointmentService/GetPlace",
    "/okno.v1.MarkService/CheckMark",
    "/okno.v1.MarkService/GiveMark",
    "/okno.v1.PublicationService/GetPublication",
    "/okno.v1.RegisterService/ListRegisters",
    "/okno.v1.RegisterService/ListPublicEntries",
];

async fn only_signing_in_and_what_applicants_ask(cluster: &Cluster) {
    let pair = cluster.identity("web", "pages");
    let mut grpc = Grpc::new(desk::channel(&cluster.file, pair, cluster.entry(1)));
    for (path, _) in PATHS {
        grpc.ready().await.expect("connected");
        let path_and_query = http::uri::PathAndQuery::from_static(path);
        // An empty message: it is refused for what it lacks, or because the server may not call this.
        let answer = grpc.unary(Request::new(()), path_and_query, ProstCodec::<(), ()>::default()).await;
        let Err(status) = answer else {
            assert_eq!(
                *path, "/okno.v1.RegisterService/ListRegisters",
                "nothing else works with an empty message"
            );
            continue;
        };
        let denied = status.code() == Code::PermissionDenied && desk_reason(&status) == "METHOD_NOT_ALLOWED";
        assert_eq!(!denied, OWN.contains(path), "{path}: {status:?}");
    }
}

fn desk_reason(status: &tonic::Status) -> String {
    okno_client::read_error(status).reason().to_owned()
}

async fn list(desk: &Desk) -> Result<usize, String> {
    let filter = proto::case_filter::OfficeFilter { office: people::QUIET_OFFICE.into(), state: 0 };
    let by = Some(proto::case_filter::By::Office(filter));
    let request = proto::ListCasesRequest { filter: Some(proto::CaseFilter { by }), ..Default::default() };
    desk.call(request).await.map(|found| found.cases.len()).map_err(|error| error.reason().to_owned())
}

/// Checks that a session is valid on every node at once, has its person's rights and ends on sign-out.
async fn a_session_is_its_person(cluster: &Cluster, officer: &str) {
    let server = cluster.desk_at(1, "web", "pages");
    let own = accounts::sign_in(&server, Operator, officer, PASSWORD).await.expect("signed in");
    let me = own.call(proto::GetSessionRequest {}).await.expect("known");
    assert_eq!((me.id.as_str(), me.role.as_str(), me.password_due), (officer, "officer", false));
    let case = own.open(7).await.expect("an officer opens cases");
    let found = own.case(&case).await.expect("and reads them");
    let by = found.opened_by.expect("somebody");
    assert_eq!((by.kind.as_str(), by.id.as_str()), ("operator", officer));
    let denied = own.call(proto::TransferLeaderRequest::default()).await.expect_err("an officer is no admin");
    assert_eq!(denied.reason(), "METHOD_NOT_ALLOWED");

    // Opened at node 1, used at the others without a pause, ended at node 2.
    let secret = accounts::secret();
    let request = proto::SignInRequest {
        id: officer.into(),
        password: PASSWORD.into(),
        secret: secret.clone(),
        ..Default::default()
    };
    let session = server.call(request).await.expect("signed in").session;
    let at = |node| accounts::behalf(&cluster.desk_at(node, "web", "pages"), &session);
    for node in [2, 3] {
        assert!(list(&at(node)).await.expect("the session counts") > 0);
    }
    at(2).call(proto::SignOutRequest::default()).await.expect("signed out");
    for node in [2, 1, 3] {
        assert_eq!(list(&at(node)).await, Err("SESSION_OVER".to_owned()), "node {node}");
    }
    assert!(list(&own).await.is_ok(), "the other session goes on");

    // Closing the account ends its sessions at every node, and the streams they have open.
    let mut watch = own.client.watch_notices(None).await.expect("notices");
    let close = proto::CloseAccountRequest { id: officer.into(), ..Default::default() };
    cluster.admin().call(close).await.expect("closed");
    assert_eq!(list(&own).await, Err("SESSION_OVER".to_owned()));
    let ended = tokio::time::timeout(Duration::from_secs(10), async {
        loop {
            match watch.message().await {
                Ok(Some(_)) => {}
                Ok(None) => return String::new(),
                Err(status) => return desk_reason(&status),
            }
        }
    });
    assert_eq!(ended.await.expect("the stream ends"), "SESSION_OVER");
    let again = accounts::sign_in(&server, Operator, officer, PASSWORD).await.expect_err("closed");
    assert_eq!(again.reason(), "SIGN_IN_WRONG");
}

async fn guessing_is_slowed(cluster: &Cluster, officer: &str) {
    let server = cluster.desk("web", "pages");
    let attempt = async |password: &str| {
        let answer = accounts::sign_in(&server, Operator, officer, password).await;
        answer.map(drop).map_err(|error| error.reason().to_owned())
    };
    for _ in 0..4 {
        assert_eq!(attempt("не тот пароль").await, Err("SIGN_IN_WRONG".to_owned()));
    }
    assert_eq!(
        attempt(PASSWORD).await,
        Err("SIGN_IN_LOCKED".to_owned()),
        "the right one has to wait as well"
    );
    // An administrator gives a new one; nothing but changing it is allowed with it.
    accounts::put(cluster, Operator, officer, "новый первый пароль").await;
    let own = accounts::sign_in(&server, Operator, officer, "новый первый пароль").await.expect("signed in");
    assert_eq!(list(&own).await, Err("ACCOUNT_UNFINISHED".to_owned()));
    let unknown = accounts::sign_in(&server, Operator, "nobody", PASSWORD).await.expect_err("unknown");
    assert_eq!(unknown.reason(), "SIGN_IN_WRONG", "a guesser does not learn which names there are");
}

async fn a_device_uses_its_code_once(cluster: &Cluster) {
    let kiosk = "hall-tikhaya";
    accounts::put(cluster, Kiosk, kiosk, "ABCD2345").await;
    let server = cluster.desk("web", "pages");
    let own = accounts::sign_in(&server, Kiosk, kiosk, "ABCD2345").await.expect("enrolled");
    let ticket = own.take_ticket(people::QUIET_OFFICE, "").await.expect("a kiosk gives out tickets");
    assert_eq!(ticket.taken_by, format!("kiosk/{kiosk}"));
    assert_eq!(list(&own).await, Err("METHOD_NOT_ALLOWED".to_owned()));
    let again = accounts::sign_in(&server, Kiosk, kiosk, "ABCD2345").await.expect_err("spent");
    assert_eq!(again.reason(), "SIGN_IN_WRONG");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_web_server_has_only_its_users_permissions() {
    let cluster = Cluster::start(3).await;
    assert!(PATHS.iter().any(|(_, effect)| *effect == Effect::Mutates));
    only_signing_in_and_what_applicants_ask(&cluster).await;
    let (one, other) = (people::OFFICER.to_owned(), people::writer(0));
    accounts::open(&cluster, &one).await;
    accounts::open(&cluster, &other).await;
    a_session_is_its_person(&cluster, &one).await;
    guessing_is_slowed(&cluster, &other).await;
    a_device_uses_its_code_once(&cluster).await;
    // A certificate works beside an account, unless that account is closed.
    assert_eq!(list(&cluster.officer()).await, Err("ACCOUNT_CLOSED".to_owned()));
    accounts::put(&cluster, Operator, &one, "вход открыт заново").await;
    assert!(list(&cluster.officer()).await.is_ok());
}
