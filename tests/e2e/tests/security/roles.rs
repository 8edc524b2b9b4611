//! Tests the call centre, an authority's staff and the directory's details through the API and `oknoctl` (R-S1).

use super::table::fixture::{certificate, png};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually, office,
    people::{self, BUSY_OFFICE, QUIET_OFFICE},
    queue,
};
use std::time::Duration;

const PHONE: &str = "+79990000000";

/// Runs `oknoctl` as `identity`, checks its exit code, and returns all that it printed.
async fn ctl(cluster: &Cluster, identity: &str, arguments: &str, code: i32) -> String {
    let pair = certificate(cluster, identity);
    let mut command = tokio::process::Command::from(bare(&sibling("oknoctl")));
    command
        .arg("--config")
        .arg(&cluster.file.context)
        .arg("--cert")
        .arg(&pair.certificate)
        .arg("--key")
        .arg(&pair.key);
    let output = command.args(arguments.split(' ')).output().await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{arguments}: {text}");
    text
}

/// Adds a scanned document to a case, and returns the id of its file.
async fn add_scan(officer: &Desk, case: &str, shade: u8) -> String {
    let document = officer.call(desk::document(case, "1")).await.unwrap().document_number;
    let id = officer.client.upload_file(QUIET_OFFICE, "лист.png", &png(shade)).await.unwrap().id;
    let files = vec![proto::NamedFile { id: id.clone(), name: "лист.png".into() }];
    officer.call(proto::AddScanRequest { meta: None, case_id: case.into(), document, files }).await.unwrap();
    id
}

/// Returns the reason for which a file is refused.
async fn file_refusal(desk: &Desk, file: &str, case: &str) -> Option<String> {
    let request = proto::GetFileRequest { id: file.into(), case_id: case.into(), ..Default::default() };
    desk.call(request).await.err().map(|error| error.reason().to_owned())
}

/// Checks that another office reads a case's file only while it reads the case.
async fn assert_files_follow_the_paper(cluster: &Cluster) {
    let (home, far) = (cluster.officer(), cluster.desk("operator", &people::writer(0)));
    let id = home.call(desk::open(QUIET_OFFICE, 3)).await.unwrap().case_id;
    let file = add_scan(&home, &id, 3).await;
    home.step(&id, Step::Accept(proto::AcceptStep {})).await.unwrap();
    office::receipt(&home, &id, Duration::ZERO).await.unwrap();
    let transfer = async |line: &str| ctl(cluster, "operator/lipova", &format!("transfer {line}"), 0).await;
    transfer(&format!("open --office {QUIET_OFFICE} --to-office {BUSY_OFFICE}")).await;
    transfer(&format!("add tikhaya:1 {id}")).await;
    transfer("print tikhaya:1").await;
    assert_eq!(file_refusal(&far, &file, "").await.as_deref(), Some("FILE_UNKNOWN"));
    transfer("hand-over tikhaya:1 --given-by Липова --taken-by Курьеров").await;
    eventually("the receiving office reads the file", Duration::from_secs(30), async || {
        file_refusal(&far, &file, "").await.map_or(Ok(()), Err)
    })
    .await;
    transfer(&format!("remove tikhaya:1 {id}")).await;
    eventually("the file is closed again", Duration::from_secs(30), async || {
        file_refusal(&far, &file, "").await.filter(|reason| reason == "FILE_UNKNOWN").ok_or("it is open")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn regional_roles_reach_their_work_and_nothing_else() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    for arguments in [
        "office put tikhaya --phone +70000000001 --coordinates 55.1,86.1",
        "person put inspector --name Примеров --role authority --authority rosreestr --post инспектор",
        "person put stranger --name Примеров --role authority --authority mvd",
        "person put calls --name Примерова --role call-operator",
    ] {
        ctl(&cluster, "admin/dev", &format!("directory {arguments}"), 0).await;
    }

    // A released client sends neither details nor a position.
    let (admin, officer) = (cluster.admin(), cluster.officer());
    let office = people::offices().into_iter().find(|office| office.code == QUIET_OFFICE);
    admin.call(proto::PutOfficeRequest { meta: None, office }).await.unwrap();
    let renamed = proto::OfficePerson {
        person_id: "inspector".into(),
        name: "Образцов".into(),
        role: "authority".into(),
        ..Default::default()
    };
    admin.call(proto::PutPersonRequest { meta: None, person: Some(renamed) }).await.unwrap();
    assert!(ctl(&cluster, "admin/dev", "directory office show tikhaya", 0).await.contains("55.1, 86.1"));
    assert!(ctl(&cluster, "admin/dev", "directory person show inspector", 0).await.contains("инспектор"));

    let (mut cases, mut scans) = (Vec::new(), Vec::new());
    for n in 1..=2 {
        let contact = Some(proto::Contact { phone: PHONE.into(), ..Default::default() });
        let kind = Some(proto::applicant::Kind::Person(proto::Person { contact, ..people::person(n) }));
        let applicants = vec![proto::Applicant { kind, ..Default::default() }];
        let open = proto::OpenCaseRequest { applicants, ..desk::open(QUIET_OFFICE, n) };
        let id = officer.call(open).await.unwrap().case_id;
        scans.push(add_scan(&officer, &id, u8::try_from(n).unwrap()).await);
        officer.step(&id, Step::Accept(proto::AcceptStep {})).await.unwrap();
        officer.step(&id, Step::SendToAuthority(Default::default())).await.unwrap();
        cases.push(office::receipt(&officer, &id, Duration::ZERO).await.unwrap().case);
    }
    let (id, number) = (&cases[0].case_id, &cases[0].number);
    let print =
        proto::PrintCaseFormRequest { case_id: id.clone(), form: "receipt".into(), ..Default::default() };
    assert!(officer.call(print).await.unwrap().sheet.contains("по телефону +70000000001"));
    let receipt = Some(proto::Receipt { number: number.clone(), code: cases[0].receipt_code.clone() });
    let progress = proto::GetProgressRequest { receipt, ..Default::default() };
    assert_eq!(cluster.desk("web", "pages").call(progress).await.unwrap().office_phone, "+70000000001");

    let (inspector, mut page_token) =
        (cluster.desk_with(&certificate(&cluster, "operator/inspector")), String::new());
    for case in &cases {
        let page = inspector
            .call(proto::ListAuthoritySetsRequest { page_size: 1, page_token, ..Default::default() })
            .await
            .unwrap();
        assert_eq!(page.sets[0].case.as_ref().unwrap().case_id, case.case_id);
        page_token = page.next_page_token;
    }
    assert!(!ctl(&cluster, "operator/stranger", "authority list", 0).await.contains(number));
    for action in ["show", "result"] {
        assert!(
            ctl(&cluster, "operator/stranger", &format!("authority {action} {id}"), 1)
                .await
                .contains("SET_UNKNOWN")
        );
    }
    assert!(
        ctl(&cluster, "operator/inspector", &format!("authority show {number}"), 0).await.contains(&scans[0])
    );
    let out = cluster.scratch().join("scan.png");
    let get = format!("file get {} --case {number} --out {}", scans[0], out.display());
    ctl(&cluster, "operator/inspector", &get, 0).await;
    assert_eq!(std::fs::read(out).unwrap(), png(1));
    let stranger = cluster.desk_with(&certificate(&cluster, "operator/stranger"));
    assert_eq!(file_refusal(&stranger, &scans[0], id).await.as_deref(), Some("FILE_UNKNOWN"));
    assert_eq!(file_refusal(&inspector, &scans[1], id).await.as_deref(), Some("FILE_UNKNOWN"));
    ctl(&cluster, "operator/inspector", &format!("authority receive {number}"), 0).await;
    ctl(&cluster, "operator/inspector", &format!("authority result {number} --reference 7"), 0).await;
    assert_eq!(officer.case(id).await.unwrap().state(), proto::CaseState::ResultReceived);
    assert_eq!(file_refusal(&inspector, &scans[0], id).await.as_deref(), Some("FILE_UNKNOWN"));
    assert_files_follow_the_paper(&cluster).await;
    let left = ctl(&cluster, "operator/inspector", "authority list", 0).await;
    assert!(!left.contains(number) && left.contains(&cases[1].number), "{left}");

    for query in [number.clone(), people::snils(1), PHONE.to_owned()] {
        let found = ctl(&cluster, "operator/calls", &format!("enquiry {}", query.replace(' ', "")), 0).await;
        assert!(found.contains(number) && found.contains("+70000000001"), "{found}");
    }
    assert!(!ctl(&cluster, "operator/calls", "enquiry 0000", 0).await.contains(number));
    for who in ["operator/calls", "operator/inspector"] {
        assert!(ctl(&cluster, who, &format!("case show {id}"), 1).await.contains("ACCESS_DENIED"));
    }
    let inquiry =
        proto::ListAuditRecordsRequest { case: id.clone(), principal: "calls".into(), ..Default::default() };
    let auditor = cluster.desk("auditor", "revizor");
    eventually("the enquiry is in the audit trail", Duration::from_secs(30), async || {
        let records = auditor.call(inquiry.clone()).await.unwrap().records;
        records.iter().any(|one| one.method.ends_with("/FindCaseStatus")).then_some(()).ok_or(records)
    })
    .await;

    let day = &cases[0].deadline.as_ref().unwrap().date;
    ctl(
        &cluster,
        "operator/sosnin",
        &format!("directory absence put Lipova --from {day} --to {day} --substitute sosnin"),
        0,
    )
    .await;
    assert!(ctl(&cluster, "operator/lipova", "directory absence show tikhaya", 0).await.contains(day));
    ctl(&cluster, "admin/dev", &format!("directory absence remove lipova --from {day}"), 0).await;
    assert!(!ctl(&cluster, "admin/dev", "directory absence show tikhaya", 0).await.contains(day));
}
