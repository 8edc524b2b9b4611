//! Tests that portals, connectors and a limited `admin` certificate get only what their grants allow (R-S1).

use okno_client::{CallError, CaseWatch, Class, v1 as proto};
use okno_e2e::{
    PATIENCE,
    channel::{self, CHANNEL, Policy},
    cluster::Cluster,
    desk::Desk,
    eventually,
    members::oknoctl,
    people::{self, QUIET_OFFICE as OFFICE},
    plan::Plan,
    queue,
};
use proto::{advance_case_request::Step, watch_cases_response::Change};

fn refused<T: std::fmt::Debug>(result: Result<T, CallError>) -> String {
    let error = result.expect_err("it is refused");
    assert_eq!(error.class(), Class::Refused, "{error}");
    error.reason().to_owned()
}

fn grant(kind: &str, id: &str, actions: &[&str]) -> proto::Grant {
    let actions = actions.iter().map(|action| (*action).to_owned()).collect();
    proto::Grant { kind: kind.into(), id: id.into(), actions, ..Default::default() }
}

async fn put(by: &Desk, grant: proto::Grant) -> Result<proto::PutGrantResponse, CallError> {
    by.call(proto::PutGrantRequest { meta: None, grant: Some(grant) }).await
}

fn refusal() -> Step {
    Step::ReceiveRefusal(proto::ReceiveRefusalStep {
        reason: "нет оснований".into(), ..Default::default()
    })
}

async fn next_case(watch: &mut CaseWatch) -> Result<String, CallError> {
    loop {
        if let Some(Change::Changed(changed)) = watch.next().await?.change {
            return Ok(changed.case_id);
        }
    }
}

#[tokio::test]
async fn a_connector_reaches_only_the_cases_that_asked_its_channel() {
    let cluster = Cluster::start(1).await;
    let (admin, officer) = (cluster.admin(), cluster.officer());
    admin.call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let listed = admin.call(proto::ListGrantsRequest::default()).await.unwrap();
    assert_eq!(listed.mode(), proto::AccessMode::Strict);
    assert!(listed.unlisted.iter().any(|caller| caller.id == "egrn-2"), "{listed:?}");
    let (own, stranger) = (channel::connector(&cluster, "egrn-1"), channel::connector(&cluster, "sms"));
    let mut watch = CaseWatch::new(own.client.clone(), proto::WatchCasesRequest::default());
    watch.next().await.unwrap();

    let foreign = channel::accepted_case(&officer, 1).await.unwrap();
    officer.step(&foreign, Step::SendToAuthority(Default::default())).await.unwrap();
    let (asking, _) = channel::case_with_request(&officer, 2, "side").await.unwrap();
    assert_eq!(next_case(&mut watch).await.unwrap(), asking, "the earlier, foreign case is skipped");
    assert!(!own.case(&asking).await.unwrap().applicants.is_empty());

    let mail = |case: &str| proto::ChooseNoticesRequest {
        case_id: case.into(),
        email: "other@example.test".into(),
        ..Default::default()
    };
    for (connector, case) in [(&own, &foreign), (&stranger, &foreign), (&stranger, &asking)] {
        assert_eq!(refused(connector.case(case).await), "CASE_UNKNOWN");
        let history = proto::GetCaseHistoryRequest { case_id: case.clone(), ..Default::default() };
        assert_eq!(refused(connector.call(history).await), "CASE_UNKNOWN");
        assert_eq!(refused(connector.step(case, refusal()).await), "CASE_UNKNOWN");
        assert_eq!(refused(connector.call(mail(case)).await), "CASE_UNKNOWN");
    }
    assert_eq!(refused(own.call(mail(&asking)).await), "ACCESS_DENIED");
    own.add(&asking, "выписка").await.unwrap();
    let number = eventually("the case's number", PATIENCE, async || {
        Some(officer.case(&foreign).await.unwrap().number)
            .filter(|number| !number.is_empty())
            .ok_or("none yet")
    })
    .await;
    let find = proto::FindCaseByNumberRequest { channel: CHANNEL.into(), number };
    assert_eq!(own.call(find.clone()).await.unwrap().case_id, "");

    // An authority that gets its cases on paper may enter results for its service, but no refusals.
    let actions = ["read-cases", "serve-channels", "Enter_Result"];
    let services = vec![people::SERVICE.to_uppercase()];
    put(&admin, proto::Grant { all_cases: true, services, ..grant("connector", "egrn-1", &actions) })
        .await
        .unwrap();
    assert_eq!(own.call(find).await.unwrap().case_id, foreign);
    assert_eq!(refused(own.step(&foreign, refusal()).await), "ACCESS_DENIED");
    own.step(&foreign, Step::ReceiveResult(Default::default())).await.unwrap();

    let revoke = proto::RevokeGrantRequest { meta: None, kind: "connector".into(), id: "egrn-1".into() };
    admin.call(revoke).await.unwrap();
    assert_eq!(refused(own.call(channel::pull(1, 0)).await), "ACCESS_DENIED");
    let later = officer.open(3).await.unwrap();
    let ended = tokio::time::timeout(PATIENCE, async {
        loop {
            match next_case(&mut watch).await {
                Ok(case) => assert_ne!(case, later),
                Err(error) => return error,
            }
        }
    });
    assert_eq!(ended.await.expect("the open stream ends").reason(), "ACCESS_DENIED");
}

#[tokio::test]
async fn a_portal_keeps_to_its_own_cases_and_every_caller_to_its_quotas() {
    let mut cluster = Cluster::prepare_as(&Plan::of(1).setting("files", "office_day_bytes_max", "1 MiB"));
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let foreign = channel::accepted_case(&officer, 1).await.unwrap();
    let withdraw = || Step::Withdraw(proto::WithdrawStep { reason: "передумал".into() });
    assert_eq!(refused(portal.case(&foreign).await), "CASE_UNKNOWN");
    assert_eq!(refused(portal.add(&foreign, "1").await), "CASE_UNKNOWN");
    assert_eq!(refused(portal.step(&foreign, withdraw()).await), "CASE_UNKNOWN");

    let own = portal.open(2).await.unwrap();
    for number in 0..100 {
        portal.add(&own, &number.to_string()).await.unwrap();
    }
    assert_eq!(refused(portal.add(&own, "лишний").await), "QUOTA_EXCEEDED");
    officer.add(&own, "у окна").await.unwrap();
    portal.step(&own, withdraw()).await.unwrap();

    let day = okno_e2e::calendars::day(2).to_string();
    let open = proto::OpenDay { day: day.clone(), opens_minute: 480, closes_minute: 720 };
    queue::configure(&cluster, |settings| {
        settings.special_days = Some(proto::SpecialDays { days: vec![open] })
    })
    .await;
    let list =
        proto::ListSlotsRequest { read: None, office: OFFICE.into(), service: people::SERVICE.into(), day };
    let slots = portal.call(list).await.unwrap().slots;
    assert_eq!(slots.len(), 16);
    let book = |slot: usize, reference: &str| proto::BookSlotRequest {
        office: OFFICE.into(),
        purpose: proto::VisitPurpose::Apply.into(),
        service: people::SERVICE.into(),
        slot: Some(slots[slot]),
        reference: reference.into(),
        ..Default::default()
    };
    for slot in 0..8 {
        if slot >= 5 {
            assert_eq!(refused(portal.call(book(slot, "один")).await), "QUOTA_EXCEEDED");
        }
        portal.call(book(slot, if slot < 5 { "один" } else { "другой" })).await.unwrap();
    }
    assert_eq!(refused(portal.call(book(8, "третий")).await), "QUOTA_EXCEEDED");
    officer.call(book(8, "у окна")).await.unwrap();
    let bookings = proto::ListBookingsRequest { office: OFFICE.into(), ..Default::default() };
    let seen = cluster.desk("connector", "smev").call(bookings).await.unwrap().bookings;
    assert!(seen.len() == 9 && seen.iter().all(|booking| booking.reference.is_empty()), "{seen:?}");

    let begin = |id: &str| proto::UploadPieceRequest {
        upload: Some(proto::Upload {
            id: id.into(),
            office: String::new(),
            size: 600_000,
            name: "a.txt".into(),
        }),
        offset: 0,
        data: b"a".to_vec().into(),
    };
    portal.call(begin("first")).await.unwrap();
    assert_eq!(refused(portal.call(begin("second")).await), "FILES_DAY_FULL");

    let draft = |number: u32| proto::PutDraftRequest {
        office: OFFICE.into(),
        name: format!("черновик {number}"),
        text: vec![b'a'; 64 * 1024].into(),
        ..Default::default()
    };
    for number in 0..128 {
        officer.call(draft(number)).await.unwrap();
    }
    assert_eq!(refused(officer.call(draft(128)).await), "QUOTA_EXCEEDED");
    officer.call(draft(0)).await.expect("an existing draft can still be saved");
    officer
        .call(proto::RemoveDraftRequest { meta: None, office: OFFICE.into(), name: draft(1).name })
        .await
        .unwrap();
    officer.call(draft(128)).await.unwrap();
}

#[tokio::test]
async fn an_admin_who_runs_the_cluster_gets_no_personal_data() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.admin();
    let case = channel::accepted_case(&cluster.officer(), 1).await.unwrap();
    let night = cluster.desk_with(&channel::issue(&cluster, "admin", "night"));
    night.case(&case).await.expect("without a grant, it has the released rights");
    assert_eq!(refused(put(&night, grant("admin", "night", &["run-cluster"])).await), "GRANT_OWN");
    let output = oknoctl(&cluster, &["grant", "put", "admin/night", "--action", "run-cluster"]).await;
    assert_eq!(output.code, 0, "{output:?}");

    night.status().await.unwrap();
    night.call(proto::ListAlarmsRequest {}).await.unwrap();
    night.call(proto::ListOfficeMachinesRequest::default()).await.unwrap();
    let entity = Some(proto::EntityRef { kind: "case".into(), id: case.clone() });
    let auditor = proto::OfficePerson {
        person_id: "new".into(),
        name: "Вымыслов".into(),
        role: "auditor".into(),
        offices: Vec::new(),
        position: None,
    };
    let password = proto::PutAccountRequest {
        meta: None,
        kind: proto::AccountKind::Operator.into(),
        id: people::OFFICER.into(),
        password: "придуманный пароль 7".into(),
    };
    let legacy = proto::SetAccessModeRequest { meta: None, mode: proto::AccessMode::Legacy.into() };
    let reasons = [
        refused(night.case(&case).await),
        refused(night.call(proto::ShowEntityRequest { read: None, entity }).await),
        refused(night.call(proto::ListJournalLinesRequest::default()).await),
        refused(night.call(proto::GetChannelBodyRequest::default()).await),
        refused(night.client.support_data(0).await),
        refused(night.call(proto::PutPersonRequest { meta: None, person: Some(auditor) }).await),
        refused(night.call(password).await),
        refused(night.call(channel::install(&channel::module(&Policy::default()))).await),
        refused(
            put(&night, proto::Grant { all_cases: true, ..grant("portal", "region", &["read-cases"]) }).await,
        ),
        refused(night.call(legacy).await),
    ];
    assert_eq!(reasons, ["ACCESS_DENIED"; 10]);
    let output = oknoctl(&cluster, &["grant", "revoke", "portal/region", "--yes"]).await;
    assert_eq!(output.code, 0, "{output:?}");
    let grants = admin.call(proto::ListGrantsRequest::default()).await.unwrap().grants.clone();
    assert!(grants.iter().any(|one| one.id == "region" && one.actions.is_empty()), "{grants:?}");
}

#[tokio::test]
async fn only_a_caller_who_may_enter_the_result_adds_its_document() {
    let cluster = Cluster::start(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let (portal, officer) = (cluster.desk("portal", "region"), cluster.officer());
    let case = portal.open(1).await.unwrap();
    let result = proto::AddDocumentRequest { kind: " result".into(), ..okno_e2e::desk::document(&case, "1") };
    assert_eq!(refused(portal.call(result.clone()).await), "ACCESS_DENIED");
    let entry = Some(proto::AddDocumentRequest { case_id: String::new(), ..result.clone() });
    let whole = proto::SubmitApplicationRequest {
        application: Some(okno_e2e::desk::open(OFFICE, 2)),
        documents: vec![proto::SubmittedDocument { entry, files: Vec::new() }],
        key: "2".into(),
        ..Default::default()
    };
    assert_eq!(refused(portal.call(whole).await), "ACCESS_DENIED");

    officer.step(&case, proto::advance_case_request::Step::Accept(Default::default())).await.unwrap();
    let authority = cluster.desk_with(&channel::issue(&cluster, "connector", "bureau"));
    for (action, is_allowed) in [("suspend", false), ("enter-result", true)] {
        let actions = vec!["add-documents".into(), action.into()];
        let grant = proto::Grant {
            kind: "connector".into(),
            id: "bureau".into(),
            all_cases: true,
            actions,
            ..Default::default()
        };
        cluster.admin().call(proto::PutGrantRequest { meta: None, grant: Some(grant) }).await.unwrap();
        assert_eq!(authority.call(result.clone()).await.is_ok(), is_allowed, "{action}");
    }
    assert_eq!(officer.case(&case).await.unwrap().documents.len(), 1);
}
