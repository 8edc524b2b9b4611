//! A portal does its whole job: with the Python package and its tutorial, and with streams that tell the truth.

use super::third_party::{context, tools};
use okno_client::{CaseWatch, v1};
use okno_drills::clock;
use okno_drills::harness::station::HelperProcess;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};
use std::{path::Path, process::Command, time::Duration};
use tonic::{Request, client::Grpc, transport::Channel};
use tonic_prost::ProstCodec;
use v1::{CaseState, advance_case_request::Step, watch_cases_response::Change};

const PORTAL: (&str, &str) = ("portal", "region");
const CONTRACT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto");

/// Returns a command that runs a program of the package, which is installed with the tutorial's commands.
pub fn python(program: &str) -> Command {
    let tools = tools("package");
    let output = Command::new("sh")
        .arg(format!("{CONTRACT}/../tests/clients/install.sh"))
        .arg(&tools)
        .env_remove(clock::PRELOADED)
        .output()
        .expect("a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut command = bare(&tools.join("venv/bin/python"));
    command.arg(Path::new(CONTRACT).join("python").join(program)).env("PYTHONDONTWRITEBYTECODE", "1");
    command
}

/// Installs the Node example's libraries, and returns their folder.
fn node_modules() -> std::path::PathBuf {
    let tools = tools("node");
    let script = r#"exec 9>lock; flock 9; cmp -s "$CONTRACT/node/package.json" installed || {
        cp "$CONTRACT/node/package.json" . && npm install --silent --ignore-scripts --no-audit && cp package.json installed
    }"#;
    let output = Command::new("sh")
        .args(["-euc", script])
        .current_dir(&tools)
        .env("CONTRACT", CONTRACT)
        .env_remove(clock::PRELOADED)
        .output()
        .expect("a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    tools.join("node_modules")
}

/// Returns a command that runs the Node example up to its arguments about the application.
fn node(cluster: &Cluster) -> Command {
    let pair = cluster.identity(PORTAL.0, PORTAL.1);
    for (name, file) in [
        ("ca", &cluster.file.authorities["clients"].certificate),
        ("cert", &pair.certificate),
        ("key", &pair.key),
    ] {
        std::fs::copy(file, cluster.scratch().join(format!("{name}.pem"))).expect("a copy");
    }
    let mut command = Command::new("node");
    command
        .arg(format!("{CONTRACT}/node/portal.js"))
        .arg(cluster.scratch())
        .arg(cluster.entry(1).clients.to_string());
    command.env("NODE_PATH", node_modules());
    command
}

fn check(cluster: &Cluster, name: &str, first: u64, arguments: &[&str]) -> HelperProcess {
    let mut command = python("tests/checks.py");
    command.arg(name).arg(context(cluster, PORTAL, first)).args(arguments);
    HelperProcess::start(command)
}

async fn grant(cluster: &Cluster, more: &[&str]) {
    let actions = ["read-cases", "open-cases", "add-documents", "book"]
        .iter()
        .chain(more)
        .map(|one| (*one).to_owned())
        .collect();
    let grant = v1::Grant { kind: PORTAL.0.into(), id: PORTAL.1.into(), actions, ..Default::default() };
    cluster.admin().call(v1::PutGrantRequest { meta: None, grant: Some(grant) }).await.expect("a grant");
}

/// Runs a script of `tests/clients` on a new cluster.
async fn run_script(script: &str, nodes: usize, program: &Path) {
    let mut command = python(&format!("../../tests/clients/{script}"));
    let cluster = Cluster::start(nodes).await;
    queue::wait_level(&cluster).await;
    command.arg(cluster.scratch().join("cluster")).arg(program).env("GRPC_VERBOSITY", "NONE");
    assert!(command.status().expect("Python starts").success());
}

#[tokio::test]
async fn both_clients_pass_the_suite() {
    run_script("suite.py", 3, Path::new(env!("CARGO_BIN_EXE_workstation"))).await;
}

#[tokio::test]
async fn the_node_example_reads_reasons_and_checks_downloads() {
    run_script("node_example.py", 1, &node_modules()).await;
}

#[tokio::test]
async fn the_tutorials_commands_work_as_written() {
    run_script("manual.py", 1, &sibling("oknoctl")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_tutorials_portal_gets_its_result_and_nothing_beyond_its_grant() {
    let [mut tutorial, mut restarted] = ["tutorial/portal.py"; 2].map(python);
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, portal) = (cluster.officer(), cluster.desk(PORTAL.0, PORTAL.1));
    grant(&cluster, &["read-results", "report-payments"]).await;
    let scan = cluster.scratch().join("scan.xml");
    std::fs::write(&scan, format!("<a>{}</a>", "паспорт ".repeat(20_000))).unwrap();
    for program in [&mut tutorial, &mut restarted] {
        program.arg(context(&cluster, PORTAL, 1)).args([OFFICE, "выписку из егрн", "order-17"]).arg(&scan);
    }
    let tutorial = HelperProcess::start(tutorial);
    let id = tutorial.wait_line("submitted ", PATIENCE).await;
    // The Node example repeats the order, and so follows the same case.
    let mut twin = node(&cluster);
    twin.args([OFFICE, "выписку из егрн", "order-17"]).arg(&scan);
    let twin = HelperProcess::start(twin);
    assert_eq!(twin.wait_line("submitted ", PATIENCE).await, id);
    let case = officer.case(&id).await.unwrap();
    assert_eq!((&*case.service, case.documents.len()), ("rosreestr.extract", 1));

    for step in [
        Step::Accept(Default::default()),
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
    ] {
        officer.step(&id, step).await.unwrap();
    }
    let attach = async |kind: &str, content: &[u8]| {
        let file = officer.client.upload_file(OFFICE, "выписка.xml", content).await.unwrap();
        let document = officer
            .call(v1::AddDocumentRequest { kind: kind.into(), ..desk::document(&id, "") })
            .await
            .unwrap()
            .document_number;
        let files = vec![v1::NamedFile { id: file.id.clone(), name: file.name }];
        officer.call(v1::AddScanRequest { meta: None, case_id: id.clone(), document, files }).await.unwrap();
        file.id
    };
    let (result, other) = (attach("result", b"<result/>").await, attach("other", b"<other/>").await);
    let refused = async |file: &str| portal.client.download_file(file).await.unwrap_err().reason().to_owned();
    assert_eq!(refused(&result).await, "FILE_UNKNOWN", "it is not ready yet");
    officer.step(&id, Step::MakeReady(Default::default())).await.unwrap();
    for program in [&tutorial, &twin, &HelperProcess::start(restarted)] {
        assert_eq!(program.wait_line("result ", PATIENCE).await, "выписка.xml 9");
    }
    assert_eq!(refused(&other).await, "FILE_UNKNOWN");
    let bookings = v1::ListBookingsRequest { office: OFFICE.into(), ..Default::default() };
    assert_eq!(officer.call(bookings).await.unwrap().bookings.len(), 1);

    // A payment is reported as unchecked, and never replaces a checked one.
    let paid = portal.open(2).await.unwrap();
    let report = |checked| v1::RecordFeeRequest {
        case_id: paid.clone(),
        reference: "17".into(),
        paid_kopecks: 400_000,
        checked,
        ..Default::default()
    };
    assert_eq!(portal.call(report(true)).await.unwrap_err().reason(), "ACCESS_DENIED");
    assert_eq!(portal.call(report(false)).await.unwrap().fee.unwrap().status(), v1::FeeStatus::Unchecked);
    officer.call(report(true)).await.unwrap();
    assert_eq!(portal.call(report(false)).await.unwrap_err().reason(), "ACCESS_DENIED");

    grant(&cluster, &[]).await;
    assert_eq!(refused(&result).await, "FILE_UNKNOWN");
    println!("forms {}", check(&cluster, "schemas", 1, &[]).wait_line("forms ", PATIENCE).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_package_and_a_stock_channel_survive_paused_and_killed_nodes() {
    python("tutorial/portal.py");
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let count: u32 = std::env::var("OKNO_APPLICATIONS").map_or(120, |count| count.parse().expect("a number"));
    let first = cluster.leader().await;
    let load = check(&cluster, "load", first, &[OFFICE, people::SERVICE, &count.to_string()]);
    load.wait_line(&format!("submitted {}", count / 4), PATIENCE).await;
    cluster.pause(first);
    load.wait_line(&format!("submitted {}", count / 2), PATIENCE).await;
    cluster.resume(first);
    let next = cluster.ids().into_iter().find(|node| *node != first).unwrap();
    cluster.kill(next);
    println!("all once{}", load.wait_line("all once", PATIENCE).await);
    check(&cluster, "stock", next, &[&format!("{CONTRACT}/service-config.json")])
        .wait_line("answered", PATIENCE)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn imported_forms_agree_with_an_independent_validator() {
    python("tutorial/portal.py");
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let folder = cluster.scratch().join("forms");
    std::fs::create_dir(&folder).unwrap();
    let sample = |name: &str| {
        std::fs::read_to_string(format!("{}/data/imports/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
    };
    let bounds = r#"{"type": "object", "title": "Границы", "required": ["big", "size"], "properties": {"big": {"type": "boolean"},
        "size": {"type": "integer", "exclusiveMinimum": 0, "maximum": 9}, "word": {"type": "string", "minLength": 3, "maxLength": 10}},
        "if": {"properties": {"big": {"const": true}}},
        "then": {"properties": {"depth": {"type": "integer", "minimum": 5}}, "required": ["depth"]},
        "else": {"properties": {"depth": {"type": "integer", "maximum": 2}}}}"#;
    let schools = sample("f2/dependent-list.json").replacen('{', r#"{"required": ["d"], "#, 1);
    for (name, text) in
        [("payment", sample("f1/two-branches.json")), ("schools", schools), ("bounds", bounds.to_owned())]
    {
        std::fs::write(folder.join(format!("{name}.json")), text).unwrap();
    }
    crate::services::migration::oknoctl(&cluster, "catalogue import forms --authority fns", 0);

    println!(
        "agreed{}",
        check(&cluster, "imported", 1, &[folder.to_str().unwrap()]).wait_line("agreed", PATIENCE).await
    );
}

/// Returns the kinds and states of the events from a token up to the opening of the case `last`.
async fn events(by: &Desk, resume_token: &str, last: &str) -> Vec<(String, CaseState)> {
    let request = v1::WatchCasesRequest { resume_token: resume_token.into(), ..Default::default() };
    let (mut watch, mut all) = (CaseWatch::new(by.client.clone(), request), Vec::new());
    loop {
        match watch.next().await.unwrap().change {
            Some(Change::Changed(one)) if one.case_id == last => return all,
            Some(Change::Changed(one)) => all.push((one.event.clone().unwrap().kind, one.state())),
            _ => {}
        }
    }
}

#[tokio::test]
async fn a_portal_follows_and_lists_only_its_own_cases_with_their_states_and_erasures() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, portal, admin) = (cluster.officer(), cluster.desk(PORTAL.0, PORTAL.1), cluster.admin());
    let opened = portal.call(desk::open(OFFICE, 1)).await.unwrap();
    let (own, token) = (opened.case_id, opened.meta.unwrap().resume_token);
    let foreign = officer.open(2).await.unwrap();
    for case in [&foreign, &own] {
        officer.add(case, "паспорт").await.unwrap();
        officer.step(case, Step::Accept(Default::default())).await.unwrap();
    }
    let last = portal.open(3).await.unwrap();
    let listed = async || {
        Vec::from_iter(
            portal
                .call(v1::ListCasesRequest::default())
                .await
                .unwrap()
                .cases
                .into_iter()
                .map(|case| case.case_id),
        )
    };
    for mode in [v1::AccessMode::Legacy, v1::AccessMode::Strict] {
        admin.call(v1::SetAccessModeRequest { meta: None, mode: mode.into() }).await.unwrap();
        let mut seen = events(&portal, &token, &last).await;
        seen.retain(|(kind, _)| ["opened", "document_added", "stepped"].contains(&kind.as_str()));
        assert_eq!(
            seen,
            [("document_added".to_owned(), CaseState::Draft), ("stepped".to_owned(), CaseState::Accepted)],
            "{mode:?}"
        );
        assert_eq!(listed().await, [&*own, &*last], "{mode:?}");
    }

    let token = portal.call(v1::ListCasesRequest::default()).await.unwrap().meta.unwrap().resume_token;
    for case in [&foreign, &own] {
        let erase = v1::EraseRecordRequest {
            record: format!("case/{case}"),
            reason: "Проверка".into(),
            confirm_open: true,
            ..Default::default()
        };
        admin.call(erase).await.unwrap();
    }
    let after = portal.open(4).await.unwrap();
    assert_eq!(events(&admin, &token, &after).await.iter().filter(|(kind, _)| kind == "erased").count(), 2);
    let seen = events(&portal, &token, &after).await;
    assert_eq!(seen.iter().filter(|(kind, _)| kind == "erased").count(), 1, "{seen:?}");
    assert_eq!(listed().await, [last, after]);
}

/// Opens a stream without the library's retries. Its messages are not decoded.
async fn stream(
    channel: &Channel,
    method: &str,
    request: impl prost::Message + 'static,
) -> Result<tonic::Streaming<()>, tonic::Status> {
    let mut grpc = Grpc::new(channel.clone());
    grpc.ready().await.expect("a connection");
    let path = format!("/okno.v1.{method}").parse().unwrap();
    Ok(grpc.server_streaming(Request::new(request), path, ProstCodec::default()).await?.into_inner())
}

async fn watch(channel: &Channel) -> Result<tonic::Streaming<()>, tonic::Status> {
    stream(channel, "CaseService/WatchCases", v1::WatchCasesRequest::default()).await
}

/// The nodes' processor time is compared, which other tests disturb less than they do the clock.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_cases_cost_a_portal_little_and_watching_portals_cost_writes_little() {
    let cluster = Cluster::start(1).await;
    let (officer, portal, admin) = (cluster.officer(), cluster.desk(PORTAL.0, PORTAL.1), cluster.admin());
    let token = portal.call(desk::open(OFFICE, 1)).await.unwrap().meta.unwrap().resume_token;
    let write = async || {
        let before = cluster.processor_time();
        let case = officer.open(2).await.unwrap();
        for _ in 0..450 {
            officer
                .call(v1::AddDocumentRequest {
                    note: "паспорт ".repeat(64), ..desk::document(&case, "")
                })
                .await
                .unwrap();
        }
        cluster.processor_time().saturating_sub(before)
    };
    let (mut alone, mut watched) = (Duration::ZERO, Duration::ZERO);
    let channel = desk::channel(&cluster.file, cluster.identity(PORTAL.0, PORTAL.1), cluster.entry(1));
    for _ in 0..4 {
        alone += write().await;
        let _watches = futures::future::try_join_all((0..100).map(|_| watch(&channel))).await.unwrap();
        watched += write().await;
    }
    let last = portal.open(3).await.unwrap();
    let catch_up = async |by: &Desk| {
        let before = cluster.processor_time();
        for _ in 0..5 {
            events(by, &token, &last).await;
        }
        cluster.processor_time().saturating_sub(before)
    };
    let (of_portal, of_admin) = (catch_up(&portal).await, catch_up(&admin).await);
    println!(
        "writes: {alone:?} alone, {watched:?} watched; catching up: {of_portal:?}, an administrator {of_admin:?}"
    );
    assert!(watched < alone * 3 / 2 && of_portal < of_admin * 2 && of_admin < alone);
}

/// Returns true if `grpc.health.v1` says SERVING. Both of its messages have the shape of the ones used here.
async fn is_serving(channel: &Channel) -> bool {
    let mut grpc = Grpc::new(channel.clone());
    grpc.ready().await.expect("a connection");
    let path = "/grpc.health.v1.Health/Check".parse().unwrap();
    grpc.unary(Request::new(()), path, ProstCodec::<(), u32>::default())
        .await
        .expect("an answer")
        .into_inner()
        == 1
}

#[tokio::test]
async fn watches_leave_room_for_calls_and_end_on_a_node_without_a_leader() {
    let mut cluster = Cluster::start(3).await;
    queue::configure(&cluster, |_| {}).await;
    let left = cluster.follower().await;
    let channel = desk::channel(&cluster.file, cluster.identity(PORTAL.0, PORTAL.1), cluster.entry(left));
    let mut watches = Vec::new();
    let full = loop {
        match watch(&channel).await {
            Ok(stream) => watches.push(stream),
            Err(status) => break status,
        }
    };
    assert_eq!((watches.len(), full.code()), (240, tonic::Code::ResourceExhausted), "{full}");
    eventually("health", PATIENCE, async || is_serving(&channel).await.then_some(()).ok_or("not serving"))
        .await;

    let staff =
        desk::channel(&cluster.file, cluster.identity("operator", people::OFFICER), cluster.entry(left));
    let queue = v1::WatchQueueRequest { office: OFFICE.into(), follow: true, ..Default::default() };
    let board = v1::WatchBoardRequest { office: OFFICE.into(), ..Default::default() };
    watches.truncate(1);
    watches.push(stream(&staff, "QueueService/WatchQueue", queue).await.unwrap());
    watches.push(stream(&staff, "QueueService/WatchBoard", board).await.unwrap());

    cluster.ids().into_iter().filter(|node| *node != left).for_each(|node| cluster.kill(node));
    let since = std::time::Instant::now();
    for watch in &mut watches {
        let end = loop {
            if let Err(status) = watch.message().await {
                break status;
            }
            assert!(since.elapsed().as_secs() < 90, "the stream goes on reporting that nothing has changed");
        };
        println!("the stream ended after {:?}", since.elapsed());
        assert!(String::from_utf8_lossy(end.details()).contains("NO_LEADER"), "{end}");
    }
    assert!(!is_serving(&channel).await);
}

#[tokio::test]
async fn a_python_client_of_4d322a4_still_works() {
    let mut program = python("../../tests/frozen/python/frozen_client.py");
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let output = program.arg(context(&cluster, PORTAL, 1)).args([OFFICE, people::SERVICE]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        Vec::from_iter(String::from_utf8_lossy(&output.stdout).lines()),
        [
            "unknown case: Refused CASE_UNKNOWN",
            "cases: 2",
            "watched: opened CASE_STATE_DRAFT",
            "pages: 2",
            "file: note.xml 140013",
            "worth a retry: True"
        ]
    );
}
