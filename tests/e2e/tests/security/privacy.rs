//! Retention terms, legal holds and people's requests, through `oknoctl` and the contract (R-S7).

use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually, people, queue,
};
use std::{
    fs,
    io::{BufRead, BufReader},
    process::Stdio,
};

/// More cases than the leader erases in one batch.
const OLD_CASES: u32 = 70;

/// Runs `oknoctl privacy` without a terminal. Returns its output with its warnings, or its error output on failure.
fn privacy(cluster: &Cluster, args: &str) -> Result<String, String> {
    let mut command = bare(&sibling("oknoctl"));
    command
        .arg("--config")
        .arg(&cluster.file.context)
        .arg("privacy")
        .args(args.split(' '))
        .stdin(Stdio::null());
    let (output, text) = (command.output().unwrap(), |bytes| String::from_utf8(bytes).unwrap());
    if output.status.success() {
        Ok(text(output.stdout) + &text(output.stderr))
    } else {
        Err(text(output.stderr))
    }
}

#[track_caller]
fn assert_has(text: &str, wanted: &[&str], unwanted: &[&str]) {
    for word in wanted {
        assert!(text.contains(word), "no {word:?} in {text}");
    }
    for word in unwanted {
        assert!(!text.contains(word), "{word:?} in {text}");
    }
}

async fn accept(officer: &Desk, case: &str) {
    officer.step(case, Step::Accept(proto::AcceptStep {})).await.unwrap();
}

async fn number(officer: &Desk, case: &str) -> String {
    eventually("the case's number", PATIENCE, async || {
        Some(officer.case(case).await.unwrap().number).filter(|number| !number.is_empty()).ok_or("none")
    })
    .await
}

async fn ended(officer: &Desk, visitor: u32) -> String {
    let case = officer.open(visitor).await.unwrap();
    accept(officer, &case).await;
    officer.step(&case, Step::Withdraw(proto::WithdrawStep { reason: "Передумал".into() })).await.unwrap();
    case
}

async fn wait_erased(admin: &Desk, count: u32) {
    eventually("the term is applied", PATIENCE, async || {
        let request = proto::ListErasuresRequest { page_size: 1_000, ..Default::default() };
        let erased = admin.call(request).await.map_err(|error| error.to_string())?.records.len();
        if erased == count as usize { Ok(()) } else { Err(format!("{erased} are erased")) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_confirmed_term_erases_what_has_ended_and_is_not_held_whoever_leads() {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let old = futures::future::join_all((0..OLD_CASES).map(|visitor| ended(&officer, visitor))).await;
    let (held, open) = (ended(&officer, 100).await, officer.open(101).await.unwrap());
    accept(&officer, &open).await;
    let (old_number, held_number) = (number(&officer, &old[0]).await, number(&officer, &held).await);
    assert_has(&privacy(&cluster, "show").unwrap(), &["every record is kept"], &[]);

    privacy(&cluster, "settings --name ГАУ-Пример --address Тихая,1").unwrap();
    privacy(&cluster, "term case 5y").unwrap();
    let print =
        proto::PrintCaseFormRequest { case_id: open.clone(), form: "consent".into(), ..Default::default() };
    assert_has(&officer.call(print).await.unwrap().sheet, &["ГАУ-Пример", "затем 5 лет"], &[]);

    privacy(&cluster, &format!("hold {held_number} --reason Суд")).unwrap();
    assert_has(&privacy(&cluster, "holds").unwrap(), &[&held_number, "on hold: Суд"], &[]);
    assert_has(&privacy(&cluster, "term case 5").unwrap_err(), &["term"], &[]);
    assert_has(&privacy(&cluster, "term case 1d").unwrap_err(), &["UNUSUALLY SHORT", "--yes"], &[]);
    let preview = privacy(&cluster, "term case 0d --dry-run").unwrap();
    assert_has(&preview, &[&format!("{OLD_CASES} records would be erased at once"), "1 are on hold"], &[]);
    let term = Some(proto::RetentionTerm { kind: "case".into(), term: "0d".into(), ..Default::default() });
    let unconfirmed = proto::PutRetentionTermRequest { meta: None, term, confirmed: false };
    assert_eq!(admin.call(unconfirmed.clone()).await.unwrap_err().reason(), "RETENTION_UNCONFIRMED");
    assert_eq!(officer.call(unconfirmed).await.unwrap_err().reason(), "ACCESS_DENIED");
    officer.case(&old[0]).await.expect("nothing was erased so far");

    let leader = cluster.leader().await;
    privacy(&cluster, "term case 0d --yes").unwrap();
    cluster.kill(leader);
    wait_erased(&admin, OLD_CASES).await;
    cluster.start_node(leader);
    cluster.wait_ready().await;
    assert_eq!(officer.case(&old[0]).await.unwrap_err().reason(), "RECORD_ERASED");
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.case(&old[0]).await.unwrap_err().reason(), "CASE_UNKNOWN");
    let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Number(old_number.clone())) });
    let found = officer.call(proto::ListCasesRequest { filter, ..Default::default() }).await.unwrap();
    assert_eq!((found.cases.len(), &found.erased_id), (0, &old[0]));

    assert_has(
        &privacy(&cluster, &format!("erase {held} --reason Проверка --yes")).unwrap_err(),
        &["legal hold"],
        &[],
    );
    assert_has(
        &privacy(&cluster, &format!("erase {open} --reason Проверка")).unwrap_err(),
        &["STILL OPEN"],
        &[],
    );
    let erase = |record: &str| proto::EraseRecordRequest {
        record: record.into(),
        reason: "Проверка".into(),
        ..Default::default()
    };
    assert_eq!(admin.call(erase(&held)).await.unwrap_err().reason(), "RECORD_HELD");
    assert_eq!(admin.call(erase(&open)).await.unwrap_err().reason(), "ERASURE_UNCONFIRMED");
    officer.case(&held).await.expect("it is on hold");
    privacy(&cluster, &format!("release {held} --reason Решено")).unwrap();
    wait_erased(&admin, OLD_CASES + 1).await;
    officer.case(&open).await.expect("it has not ended");

    let acts = cluster.scratch().join("acts");
    assert_has(&privacy(&cluster, &format!("act --out {}", acts.display())).unwrap(), &[], &["warning"]);
    for file in ["act-1.html", "log-extract-1.html"] {
        let sheet = fs::read_to_string(acts.join(file)).unwrap();
        assert_has(
            &sheet,
            &["ГАУ-Пример", &old_number, &held_number, "Истёк срок хранения"],
            &["Посетителев"],
        );
    }
    assert_has(&privacy(&cluster, "purge").unwrap(), &["node 1 is", "node 2 is", "node 3 is"], &[]);
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_person_learns_blocks_and_erases_their_own_data_and_nobody_elses() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, admin, portal) = (cluster.officer(), cluster.admin(), cluster.desk("portal", "region"));
    let column = proto::RegisterColumn {
        code: "holder".into(),
        name: "Кому".into(),
        source: proto::ColumnSource::ApplicantName.into(),
        ..Default::default()
    };
    let register = proto::Register {
        code: "permits".into(),
        name: "Разрешения".into(),
        columns: vec![column],
        services: vec![people::SERVICE.into()],
        ..Default::default()
    };
    admin.call(proto::PutRegisterRequest { meta: None, register: Some(register) }).await.unwrap();

    // The person has a case of their own and a shared one. A namesake has the same name and other numbers.
    let own = portal.open(1).await.unwrap();
    let mut other = people::person(2);
    other.name = Some(proto::PersonName {
        last_name: "Соседова".into(),
        first_name: "Зоя".into(),
        ..Default::default()
    });
    let mut joint = desk::open(people::QUIET_OFFICE, 1);
    joint.applicants.insert(
        0,
        proto::Applicant { kind: Some(proto::applicant::Kind::Person(other)), ..Default::default() },
    );
    joint.note = "Позвонить Соседовой".into();
    let (joint, namesake) = (officer.call(joint).await.unwrap().case_id, officer.open(3).await.unwrap());
    let complaint = proto::RecordComplaintRequest {
        office: people::QUIET_OFFICE.into(),
        complainant: "Посетителев П. В.".into(),
        ground: proto::ComplaintGround::Other.into(),
        text: "Долго ждал".into(),
        case: own.clone(),
        ..Default::default()
    };
    let neighbours =
        proto::RecordComplaintRequest { complainant: "Соседова Зоя".into(), ..complaint.clone() };
    let about_both = proto::RecordComplaintRequest {
        text: "Ждал, и Зоя тоже".into(),
        case: joint.clone(),
        ..complaint.clone()
    };
    let complaint_id = officer.call(complaint).await.unwrap().complaint_id;
    let neighbours = officer.call(neighbours).await.unwrap().complaint_id;
    officer.call(about_both).await.unwrap();
    accept(&officer, &own).await;
    let person = people::snils(1).replace(' ', "");

    privacy(&cluster, &format!("request add block --person {person} --reference вх-1")).unwrap();
    eventually("the block", PATIENCE, async || {
        officer.case(&own).await.unwrap().blocked.then_some(()).ok_or("none")
    })
    .await;
    assert_eq!(officer.add(&own, "д-1").await.unwrap_err().reason(), "RECORD_BLOCKED");
    assert_eq!(portal.case(&own).await.unwrap_err().reason(), "RECORD_BLOCKED");
    officer.add(&namesake, "д-1").await.expect("a namesake is not blocked");
    let newest =
        async || admin.call(proto::ListPrivacyRequestsRequest::default()).await.unwrap().requests.remove(0);
    let block = newest().await;
    assert!(block.deadline.is_some_and(|deadline| deadline.date > block.received_on));
    privacy(&cluster, &format!("request close {} --answer исх-1", block.number)).unwrap();
    eventually("the block's end", PATIENCE, async || {
        officer.step(&own, Step::SendToAuthority(Default::default())).await
    })
    .await;
    officer.step(&own, Step::ReceiveResult(Default::default())).await.unwrap();
    let entries = proto::ListRegisterEntriesRequest { register: "permits".into(), ..Default::default() };
    eventually("the entry", PATIENCE, async || {
        officer.call(entries.clone()).await.unwrap().entries.pop().ok_or("none")
    })
    .await;

    // Only the neighbour's own export shows that she has withdrawn her consent.
    let neighbour = people::snils(2).replace(' ', "");
    privacy(&cluster, &format!("request add consent-withdrawal --person {neighbour} --reference вх-2 --yes"))
        .unwrap();
    let export = format!("request export {}", newest().await.number);
    eventually("the withdrawal", PATIENCE, async || {
        officer.case(&joint).await.unwrap().consent_withdrawn.then_some(()).ok_or("none")
    })
    .await;
    assert_has(
        &privacy(&cluster, &export).unwrap(),
        &["Согласие отозвано", "name or address is blank"],
        &["Посетителев"],
    );

    privacy(&cluster, &format!("request add erasure --person {person} --reference вх-3,Посетителев"))
        .unwrap();
    let request = newest().await;
    assert_eq!(request.reference, "вх-3,…");
    assert_eq!(request.records, 5, "two cases, two complaints and an entry");
    let (snils, others) = (people::snils(1), [people::snils(2), people::snils(3)]);
    for form in ["", " --json"] {
        let export = privacy(&cluster, &format!("request export {}{form}", request.number)).unwrap();
        let unwanted =
            ["Соседов", "Зоя", &others[0], &others[1], "Липов", people::OFFICER, "Согласие отозвано"];
        assert_has(
            &export,
            &[
                "Посетителев",
                &snils,
                "Паспорт гражданина РФ",
                "Вымышленным отделом",
                "Долго ждал",
                "Разрешения",
            ],
            &unwanted,
        );
    }
    let export = proto::GetPersonExportRequest { read: None, request: request.id.clone() };
    assert_eq!(officer.call(export).await.unwrap_err().reason(), "ACCESS_DENIED");

    let refusal = privacy(&cluster, &format!("request erase {}", request.number)).unwrap_err();
    assert_has(&refusal, &["ALSO BELONGS TO OTHER PEOPLE"], &[]);
    let refusal = privacy(&cluster, &format!("erase {joint} --reason Проверка")).unwrap_err();
    assert_has(&refusal, &["BELONGS TO SEVERAL PEOPLE", "stays, because"], &[]);
    let number = number(&officer, &own).await;
    let erased = privacy(&cluster, &format!("erase {number} --reason Просьба-Посетителева --yes")).unwrap();
    assert_has(&erased, &[&complaint_id, "entry/permits/1", "stays, because"], &["Посетителев"]);
    let neighbours = proto::GetComplaintRequest { read: None, complaint_id: neighbours };
    officer.call(neighbours).await.expect("another person's complaint about the case stays");
    privacy(&cluster, &format!("erase {number} --reason Повтор")).expect("erasing twice is harmless");
    assert!(officer.call(proto::GetComplaintRequest { read: None, complaint_id }).await.is_err());
    assert_eq!(officer.call(entries).await.unwrap().entries, []);
    for kept in [&joint, &namesake] {
        officer.case(kept).await.expect("it was not named");
    }
    let act = proto::ListErasuresRequest { record: number.clone(), sheets: true, ..Default::default() };
    assert_has(&admin.call(act).await.unwrap().act, &[&number, "Жалоба №", "Запись № 1"], &["Посетителев"]);

    let auditor = cluster.desk("auditor", "revizor");
    eventually("the audit trail", PATIENCE, async || {
        let request =
            proto::ListAuditRecordsRequest { case: own.clone(), page_size: 500, ..Default::default() };
        let records = auditor.call(request).await.unwrap().records;
        let is_recorded = |method: &&str| records.iter().any(|record| record.method.ends_with(*method));
        let methods = ["FindPersonRecords", "RegisterPrivacyRequest", "GetPersonExport", "EraseRecord"];
        if methods.iter().all(is_recorded) { Ok(()) } else { Err(records) }
    })
    .await;
}

#[tokio::test]
async fn a_connectors_stream_tells_only_that_a_case_is_blocked() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, connector) = (cluster.officer(), cluster.desk("connector", "smev"));
    let opened = connector.call(desk::open(people::QUIET_OFFICE, 1)).await.unwrap();
    let (case, resume_token) = (opened.case_id, opened.meta.unwrap().resume_token);
    officer.add(&case, "паспорт Посетителева").await.unwrap();
    let person = people::snils(1).replace(' ', "");
    privacy(&cluster, &format!("request add block --person {person} --reference вх-1")).unwrap();
    eventually("the block", PATIENCE, async || {
        officer.case(&case).await.unwrap().blocked.then_some(()).ok_or("none")
    })
    .await;
    let last = connector.open(2).await.unwrap();
    let kinds = async |desk: &Desk| {
        let request = proto::WatchCasesRequest { resume_token: resume_token.clone(), ..Default::default() };
        let (mut watch, mut kinds) = (okno_client::CaseWatch::new(desk.client.clone(), request), Vec::new());
        loop {
            if let Some(proto::watch_cases_response::Change::Changed(one)) =
                watch.next().await.unwrap().change
            {
                if one.case_id == last {
                    return kinds;
                }
                kinds.push(one.event.unwrap().kind);
            }
        }
    };
    for mode in [proto::AccessMode::Legacy, proto::AccessMode::Strict] {
        cluster.admin().call(proto::SetAccessModeRequest { meta: None, mode: mode.into() }).await.unwrap();
        assert_eq!(kinds(&connector).await, ["blocked"], "{mode:?}");
    }
    assert!(kinds(&officer).await.len() > 1, "staff still follow it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purge_names_an_absent_member_before_it_waits() {
    let mut cluster = Cluster::start(3).await;
    let absent = cluster.leader().await % 3 + 1;
    cluster.kill(absent);
    eventually("the member is missed", PATIENCE, async || {
        let members = cluster.admin().call(proto::ListMembersRequest::default()).await.unwrap().members;
        if members.iter().any(|member| member.node_id == absent && !member.connected) {
            Ok(())
        } else {
            Err(members)
        }
    })
    .await;
    let mut purge = bare(&sibling("oknoctl"));
    purge.arg("--config").arg(&cluster.file.context).args(["privacy", "purge"]).stderr(Stdio::piped());
    let mut purge = purge.spawn().unwrap();
    let first = BufReader::new(purge.stderr.take().unwrap()).lines().next().unwrap().unwrap();
    purge.kill().unwrap();
    purge.wait().unwrap();
    assert!(first.contains(&format!("node {absent} is not connected")), "{first}");
}
