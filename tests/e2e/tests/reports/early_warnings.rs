//! Tests early warnings (R-P4) on three real nodes: they appear and clear with their cause, and are visible
//! to heads.

use okno_client::v1::{self as proto, TroubleKind, advance_case_request::Step};
use okno_e2e::{accounts, cluster::Cluster, desk::Desk, people};

async fn warnings(desk: &Desk, office: &str) -> Vec<proto::TroubleSign> {
    let request = proto::ListSignsRequest { read: None, office: office.into(), fresh: true };
    desk.call(request).await.unwrap().signs
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn early_warnings_are_raised_and_cleared_with_their_cause() {
    let mut cluster = Cluster::prepare(3);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    accounts::open(&cluster, people::HEAD).await;
    let (officer, head) = (
        cluster.officer(),
        accounts::sign_in(
            &cluster.desk("web", "pages"),
            proto::AccountKind::Operator,
            people::HEAD,
            accounts::PASSWORD,
        )
        .await
        .unwrap(),
    );
    let (kiosk, office) = (cluster.desk("kiosk", "hall-tikhaya"), people::QUIET_OFFICE);

    // One visitor at the window, one behind her, one draft: a day like any other.
    for _ in 0..2 {
        kiosk.take_ticket(office, people::SERVICE).await.unwrap();
    }
    let called = officer.call_next(office, "1").await.unwrap();
    let mut drafts = vec![officer.open(0).await.unwrap()];
    assert_eq!(warnings(&head, "").await, []);

    for visitor in 1..8 {
        kiosk.take_ticket(office, people::SERVICE).await.unwrap();
        drafts.push(officer.open(visitor).await.unwrap());
    }
    let found = warnings(&head, office).await;
    let [queue, open] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!((queue.kind(), open.kind()), (TroubleKind::Queue, TroubleKind::Drafts));
    assert!(queue.title.starts_with("The queue will pass the norm of 15 min"), "{queue:?}");
    assert!(queue.grounds.contains("8 wait") && queue.grounds.contains("windows at work: 1"), "{queue:?}");
    assert!(open.subject == people::OFFICER && open.title.ends_with("8 open drafts"), "{open:?}");
    let mut cited: Vec<String> = open.cases.iter().map(|case| case.case_id.clone()).collect();
    cited.sort();
    drafts.sort();
    assert_eq!(cited, drafts);

    // The regional administrator sees the warnings with their office, and none for the other office. Officers
    // see none.
    assert_eq!(
        warnings(&cluster.admin(), "").await.iter().map(|sign| sign.office.as_str()).collect::<Vec<_>>(),
        [office; 2]
    );
    assert_eq!(warnings(&cluster.admin(), people::BUSY_OFFICE).await, []);
    let refused = async |desk: &Desk, office: &str| {
        let request = proto::ListSignsRequest { office: office.into(), ..Default::default() };
        desk.call(request).await.unwrap_err().problem().reason.clone()
    };
    assert_eq!(refused(&officer, office).await, "ACCESS_DENIED");
    assert_eq!(refused(&head, "nowhere").await, "OFFICE_UNKNOWN");
    let (person_id, name, role) = (people::HEAD.into(), "Соснин Пётр Примерович".into(), "head".into());
    let moved = proto::OfficePerson {
        person_id,
        name,
        role,
        offices: vec![people::BUSY_OFFICE.into()],
        position: None,
    };
    cluster.admin().call(proto::PutPersonRequest { meta: None, person: Some(moved) }).await.unwrap();
    assert_eq!(refused(&head, office).await, "OFFICE_FOREIGN");
    assert_eq!(warnings(&head, "").await, []);

    let mut ticket = called;
    for case in &drafts {
        officer.begin(&ticket, "1").await.unwrap();
        officer.add(case, "1").await.unwrap();
        officer.step(case, Step::Accept(proto::AcceptStep {})).await.unwrap();
        officer.finish(&ticket, "1").await.unwrap();
        ticket = officer.call_next(office, "1").await.unwrap();
    }
    assert_eq!(warnings(&cluster.admin(), "").await, []);
}
