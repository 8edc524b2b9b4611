//! Tests what is handed out, and where, while an office's server has no link.

use okno_client::v1::{self as proto, advance_case_request::Step, case_filter::By};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually,
    office::{self, OfficeServer, Setup},
    pages::Tab,
    people::{self, BUSY_OFFICE as FAR, QUIET_OFFICE as HOME},
};

const REGISTER: &str = "tikhaya:1";

/// Runs `oknoctl` as the sending office's officer. Returns what it printed.
fn oknoctl(cluster: &Cluster, line: &str) -> Result<String, String> {
    let output =
        bare(&sibling("oknoctl")).arg("--config").arg(&cluster.file.context).args(line.split(' ')).output();
    let output = output.expect("oknoctl can be started");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if output.status.success() { Ok(text) } else { Err(text) }
}

/// Returns the reason for which a hand-out is refused.
async fn issue(desk: &Desk, case: &str) -> Option<String> {
    let step =
        Step::Issue(proto::IssueStep { received_by: "Посетителев".into(), ..Default::default() });
    desk.step(case, step).await.err().map(|error| error.reason().to_owned())
}

/// Cuts the link, and waits until both sides know it.
async fn go_offline(cluster: &Cluster, server: &OfficeServer) {
    server.link.cut();
    server.wait("alone").await;
    eventually("the cluster knows that the office is offline", PATIENCE, async || {
        office::machines(&cluster.admin(), HOME).await.alone_since.ok_or("not yet")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_result_is_issued_only_where_its_paper_is() {
    let (cluster, _) = office::cluster(1).await;
    let account = office::officer(&cluster).await;
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    let (home, far) = (server.sign_in(&account).await.unwrap(), cluster.desk("operator", &people::writer(0)));
    let id = home.open(1).await.unwrap();
    for step in [
        Step::Accept(Default::default()),
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
    ] {
        home.step(&id, step).await.unwrap();
    }

    // The released calls still hide the case from the other office, which must ask for it expressly.
    let by_name = proto::case_filter::TextFilter { office: FAR.into(), text: "посетит".into() };
    let filter = Some(proto::CaseFilter { by: Some(By::Name(by_name)) });
    let own = proto::ListCasesRequest { filter: filter.clone(), ..Default::default() };
    let everywhere = proto::SearchRegionRequest { filter, ..Default::default() };
    assert_eq!(far.case(&id).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    assert_eq!(far.call(own.clone()).await.unwrap().cases, []);
    let number = far.call(everywhere.clone()).await.unwrap().cases.remove(0).number;
    oknoctl(&cluster, &format!("region collect {number} --office {FAR}")).unwrap();
    assert!(
        oknoctl(&cluster, &format!("transfer ready --office {HOME} --for-offices"))
            .unwrap()
            .contains(&number)
    );

    // The offline server has not heard of the register and could still issue the paper, so it must stay.
    go_offline(&cluster, &server).await;
    oknoctl(&cluster, &format!("transfer open --office {HOME} --to-office {FAR}")).unwrap();
    oknoctl(&cluster, &format!("transfer add {REGISTER} {number}")).unwrap();
    oknoctl(&cluster, &format!("transfer print {REGISTER}")).unwrap();
    let refused =
        oknoctl(&cluster, &format!("transfer hand-over {REGISTER} --given-by Липова --taken-by Курьеров"));
    assert!(refused.as_ref().is_err_and(|text| text.contains("SENDER_OFFLINE")), "{refused:?}");
    server.link.restore();
    server.settled().await;
    let (transfer_id, given_by, taken_by) = (REGISTER.to_owned(), "Липова".into(), "Курьеров".into());
    home.call(proto::HandOverTransferRequest {
        meta: None,
        transfer_id: transfer_id.clone(),
        given_by,
        taken_by,
        check_tasks: false,
    })
    .await
    .unwrap();
    assert_eq!(issue(&home, &id).await.as_deref(), Some("PAPER_TRAVELLING"));
    assert_eq!(issue(&far, &id).await.as_deref(), Some("OFFICE_FOREIGN"));
    far.call(proto::CheckOffCaseRequest { transfer_id, case: number.clone(), ..Default::default() })
        .await
        .unwrap();
    assert_eq!(far.call(own).await.unwrap().cases.len(), 1);
    assert_eq!(far.call(everywhere).await.unwrap().cases.len(), 1);
    assert!(
        oknoctl(&cluster, &format!("region show {number}"))
            .unwrap()
            .contains("in rechnaya, collected in rechnaya")
    );
    assert_eq!(issue(&home, &id).await.as_deref(), Some("PAPER_ELSEWHERE"));

    server.link.cut();
    server.wait("alone").await;
    assert_eq!(issue(&home, &id).await.as_deref(), Some("LINE_NEEDED"));
    assert_eq!(issue(&far, &id).await, None);

    let auditor = cluster.desk("auditor", "revizor");
    let day = |days| okno_e2e::calendars::day(days).to_string();
    let query = proto::ReportQuery {
        report: "cases".into(),
        from: day(-7),
        to: day(7),
        group: vec!["office".into()],
        filters: Vec::new(),
    };
    let report = auditor.call(proto::GetReportRequest { read: None, query: Some(query) }).await.unwrap();
    let credited = |measure: &str| {
        let column =
            report.report.as_ref().unwrap().columns.iter().position(|column| column.code == measure).unwrap();
        let rows = report.rows.iter().filter(|row| row.cells[column].value == Some(1.0));
        rows.map(|row| row.keys[0].key.as_str()).collect::<Vec<_>>()
    };
    assert_eq!((credited("accepted"), credited("issued")), (vec![HOME], vec![FAR]));
    let inquiry =
        proto::ListAuditRecordsRequest { case: id, principal: people::writer(0), ..Default::default() };
    eventually("the search is in the audit trail", PATIENCE, async || {
        let records = auditor.call(inquiry.clone()).await.unwrap().records;
        records.iter().any(|record| record.method.ends_with("/SearchRegion")).then_some(()).ok_or(records)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_offline_clerk_confirms_that_an_earlier_file_is_the_refusal() {
    let (cluster, _) = office::cluster(1).await;
    let account = office::officer(&cluster).await;
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    let (officer, clerk) = (server.sign_in(&account).await.unwrap(), Tab::in_office(&server));
    clerk.go("/sign-in").await;
    clerk.fill("name", &account.id);
    clerk.fill("password", &account.password);
    clerk.enter("password").await;
    let id = officer.open(1).await.unwrap();
    for step in [Step::Accept(Default::default()), Step::SendToAuthority(Default::default())] {
        officer.step(&id, step).await.unwrap();
    }
    server.settled().await;
    go_offline(&cluster, &server).await;

    let form = format!("/cases/{id}/steps/receive-refusal");
    clerk.go(&form).await;
    clerk.see_not("input[type=checkbox][required]");
    let result = proto::AddDocumentRequest { kind: "result".into(), ..desk::document(&id, "№ 1") };
    officer.call(result).await.unwrap();
    clerk.go(&form).await;
    clerk.see("input[type=checkbox][required]:not([checked])", "");
    clerk.press("это сам отказ").await;
    clerk.fill("note", "Нет права");
    clerk.confirm().await;
    assert_eq!(officer.case(&id).await.unwrap().state(), proto::CaseState::Refused);
}
