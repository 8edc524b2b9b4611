//! An authority's system and a queue system do their whole jobs, and get nothing beyond their grants.

use super::{portal::python, third_party::context};
use okno_client::{BoardWatch, CaseWatch, v1};
use okno_drills::harness::station::HelperProcess;
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    desk::{self, Desk},
    people::{self, QUIET_OFFICE as OFFICE, SERVICE},
    queue,
};
use v1::{advance_case_request::Step, case_filter::By, watch_cases_response::Change};

const SYSTEM: (&str, &str) = ("connector", "smev");
const PORTAL: (&str, &str) = ("portal", "region");

/// Stores a grant. One with a `service` includes all cases of that service.
pub(crate) async fn grant(cluster: &Cluster, (kind, id): (&str, &str), service: Option<&str>, actions: &str) {
    let grant = v1::Grant {
        kind: kind.into(),
        id: id.into(),
        actions: actions.split(' ').map(str::to_owned).collect(),
        all_cases: service.is_some(),
        services: service.map(str::to_owned).into_iter().collect(),
        ..Default::default()
    };
    cluster.admin().call(v1::PutGrantRequest { meta: None, grant: Some(grant) }).await.unwrap();
}

pub(super) async fn attach(by: &Desk, case: &str, text: &str) -> String {
    let file = by.client.upload_file(OFFICE, "скан.xml", format!("<{text}/>").as_bytes()).await.unwrap();
    let (document, files) =
        (by.add(case, text).await.unwrap(), vec![v1::NamedFile { id: file.id.clone(), name: file.name }]);
    by.call(v1::AddScanRequest { meta: None, case_id: case.into(), document, files }).await.unwrap();
    file.id
}

async fn listed(by: &Desk, filter: Option<By>) -> Vec<v1::CaseSummary> {
    let mut request = v1::ListCasesRequest {
        page_size: 1,
        filter: Some(v1::CaseFilter { by: filter }),
        ..Default::default()
    };
    let mut all = Vec::new();
    loop {
        let page = by.call(request.clone()).await.unwrap();
        all.extend(page.cases);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return all;
        }
    }
}

/// Returns the positions of the cases and files that a caller gets, and checks that all ways to them agree.
async fn reached(by: &Desk, resume_token: &str, cases: &[v1::Case], files: &[String]) -> [Vec<usize>; 2] {
    let (mut read, mut shown, mut downloaded) = (Vec::new(), Vec::new(), Vec::new());
    for (n, case) in cases.iter().enumerate() {
        let is_read = by.case(&case.case_id).await.is_ok();
        assert_eq!(
            listed(by, Some(By::Number(case.number.clone()))).await.len(),
            usize::from(is_read),
            "case {n}"
        );
        read.extend(is_read.then_some(n));
        let scans = by
            .call(v1::ListScansRequest { read: None, case_id: case.case_id.clone() })
            .await
            .unwrap_or_default()
            .scans;
        shown.extend(
            scans
                .iter()
                .flat_map(|scan| &scan.files)
                .filter_map(|file| files.iter().position(|id| *id == file.id)),
        );
    }
    for (n, file) in files.iter().enumerate() {
        downloaded.extend(by.client.download_file(file).await.map(|_| n));
    }
    assert_eq!(shown, downloaded);
    let ids = Vec::from_iter(read.iter().map(|n| cases[*n].case_id.clone()));
    assert_eq!(Vec::from_iter(listed(by, None).await.into_iter().map(|case| case.case_id)), ids);
    let mut watch = CaseWatch::new(
        by.client.clone(),
        v1::WatchCasesRequest { resume_token: resume_token.into(), ..Default::default() },
    );
    for id in ids {
        let opened = async {
            loop {
                if let Some(Change::Changed(one)) = watch.next().await.unwrap().change
                    && one.event.unwrap().kind == "opened"
                {
                    return one.case_id;
                }
            }
        };
        assert_eq!(tokio::time::timeout(PATIENCE, opened).await.unwrap(), id);
    }
    [read, downloaded]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_caller_lists_follows_and_downloads_what_it_may_read() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let [portal, system] = [PORTAL, SYSTEM].map(|(kind, id)| cluster.desk(kind, id));
    let token = admin
        .call(channel::install(&channel::module(&Default::default())))
        .await
        .unwrap()
        .meta
        .unwrap()
        .resume_token;
    let order = v1::SubmitApplicationRequest {
        key: "order-17".into(),
        application: Some(desk::open(OFFICE, 1)),
        ..Default::default()
    };
    let own = portal.call(order).await.unwrap().case_id;
    let other = officer
        .call(v1::OpenCaseRequest { service: "mvd.passport".into(), ..desk::open(OFFICE, 2) })
        .await
        .unwrap()
        .case_id;
    let asking = officer.open(3).await.unwrap();
    let (mut files, mut cases) = (vec![attach(&portal, &own, "own").await], Vec::new());
    for (id, text) in [(&own, "added"), (&other, "other"), (&asking, "asking")] {
        files.push(attach(&officer, id, text).await);
        officer.step(id, Step::Accept(Default::default())).await.unwrap();
        let numbered =
            async || Some(officer.case(id).await.unwrap()).filter(|case| !case.number.is_empty()).ok_or(());
        cases.push(okno_e2e::eventually("a number", PATIENCE, numbered).await);
    }
    officer.call(channel::outbound_request(&asking, "side", b"request")).await.unwrap();
    let gets = async |by: &Desk| reached(by, &token, &cases, &files).await;

    assert_eq!(gets(&channel::connector(&cluster, "egrn-1")).await, [vec![2], vec![]]);
    assert_eq!(gets(&portal).await, [[0], [0]]);
    assert_eq!(gets(&system).await, [[0; 0]; 2]);
    grant(&cluster, SYSTEM, Some(SERVICE), "read-cases read-results add-documents").await;
    assert_eq!(gets(&system).await, [vec![0, 2], vec![]], "a grant of an earlier release gives no scan");
    for (identity, by) in [(SYSTEM, &system), (PORTAL, &portal)] {
        grant(&cluster, identity, Some(SERVICE), "read-cases read-scans").await;
        assert_eq!(gets(by).await, [vec![0, 2], vec![0, 1, 3]]);
        let key = if identity == PORTAL { "order-17" } else { "" };
        assert_eq!([by.case(&own).await.unwrap().key, listed(by, None).await.remove(0).key], [key; 2]);
    }
    for (case, found) in cases.iter().zip([own.as_str(), ""]) {
        let request = v1::FindCaseByNumberRequest { channel: String::new(), number: case.number.clone() };
        assert_eq!(system.call(request).await.unwrap().case_id, found);
    }

    let record = Some(v1::PrivacyRecord { record: format!("case/{own}"), ..Default::default() });
    let records = vec![v1::PersonRecord { record, party: 1, ..Default::default() }];
    let block = v1::RegisterPrivacyRequestRequest {
        kind: "block".into(),
        reference: "1".into(),
        records,
        ..Default::default()
    };
    admin.call(block).await.unwrap();
    okno_e2e::eventually("a block", PATIENCE, async || portal.case(&own).await.err().ok_or(())).await;
    for by in [&portal, &system] {
        assert_eq!(by.client.download_file(&files[0]).await.unwrap_err().reason(), "FILE_UNKNOWN");
        assert_eq!(listed(by, None).await[0], v1::CaseSummary { case_id: own.clone(), ..Default::default() });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_examples_of_an_authority_and_a_queue_system_finish_their_jobs() {
    let [mut authority, mut hall] = ["tutorial/authority.py", "tutorial/queue_system.py"].map(python);
    let cluster = Cluster::start(1).await;
    queue::configure(&cluster, |settings| {
        settings.outside =
            vec![v1::OutsideSystem { system: "hall".into(), connectors: vec![SYSTEM.1.into()] }];
    })
    .await;
    let (officer, system, context) =
        (cluster.officer(), cluster.desk(SYSTEM.0, SYSTEM.1), context(&cluster, SYSTEM, 1));
    grant(&cluster, SYSTEM, Some(SERVICE), "read-cases read-scans add-documents enter-result").await;
    authority.arg(&context);
    // The program lists the first case, and hears of the second.
    let authority = std::cell::LazyCell::new(|| HelperProcess::start(authority));
    for visitor in [1, 2] {
        let id = officer.open(visitor).await.unwrap();
        attach(&officer, &id, "scan").await;
        for step in [Step::Accept(Default::default()), Step::SendToAuthority(Default::default())] {
            officer.step(&id, step).await.unwrap();
        }
        let decided = format!("decided {} ", officer.case(&id).await.unwrap().number);
        assert_eq!(authority.wait_line(&decided, PATIENCE).await, "7");
        let case = officer.case(&id).await.unwrap();
        assert_eq!((case.state(), &*case.documents[1].kind), (v1::CaseState::ResultReceived, "result"));
    }
    drop(authority);

    grant(&cluster, SYSTEM, None, "report-queues book").await;
    hall.arg(&context).args([OFFICE, "hall", SERVICE]);
    let hall = HelperProcess::start(hall);
    let day = hall.wait_line("reported ", PATIENCE).await;
    let request =
        v1::GetQueueStatisticsRequest { read: None, office: OFFICE.into(), from: day.clone(), to: day };
    let all = officer.call(request).await.unwrap().all.unwrap();
    assert_eq!(
        (all.served, all.in_norm, all.wait_average_ms, all.service_average_ms),
        (1, 0, Some(2_400_000), Some(600_000))
    );
    let booked = hall.wait_line("booked ", PATIENCE).await;
    let booking =
        booked.split_once(' ').map(|(day, code)| v1::BookingRef { day: day.into(), code: code.into() });
    let check_in = v1::CheckInRequest { meta: None, office: OFFICE.into(), booking: booking.clone() };
    assert_eq!(system.call(check_in.clone()).await.unwrap_err().reason(), "BOOKING_EARLY");
    assert_eq!(cluster.desk(PORTAL.0, PORTAL.1).call(check_in).await.unwrap_err().reason(), "ACCESS_DENIED");
    officer.call(v1::CancelBookingRequest { meta: None, office: OFFICE.into(), booking }).await.unwrap();
    hall.wait_line("changed BOOKING_STATE_CANCELLED", PATIENCE).await;
    let slots = v1::ListSlotsRequest {
        office: OFFICE.into(),
        service: "no-such".into(),
        day: people::today().to_string(),
        read: None,
    };
    assert_eq!(system.call(slots).await.unwrap_err().reason(), "SERVICE_UNKNOWN");

    let event = v1::OutsideEvent {
        system: "hall".into(),
        id: "1".into(),
        ticket: "B-12".into(),
        window: "2".into(),
        at: Some(desk::now().into()),
        kind: v1::OutsideKind::Called.into(),
        ..Default::default()
    };
    system
        .call(v1::TellOutsideEventRequest { meta: None, office: OFFICE.into(), event: Some(event) })
        .await
        .unwrap();
    let mut board = BoardWatch::new(
        officer.client.clone(),
        v1::WatchBoardRequest { office: OFFICE.into(), ..Default::default() },
    );
    let entry = board.next().await.unwrap().entries.remove(0);
    assert_eq!((&*entry.outside_number, &*entry.spoken), ("B-12", "талон B двенадцать, окно два"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_booking_system_keeps_to_its_services_and_hears_that_a_conflict_cleared_in_its_absence() {
    let cluster = Cluster::start(1).await;
    queue::configure(&cluster, |_| {}).await;
    let (officer, system) = (cluster.officer(), cluster.desk(SYSTEM.0, SYSTEM.1));
    grant(&cluster, SYSTEM, Some(SERVICE), "book").await;
    let mut slots = Vec::new();
    for days in 1..14 {
        let day = okno_domain::time::plus_days(people::today(), days).to_string();
        let request =
            v1::ListSlotsRequest { office: OFFICE.into(), service: SERVICE.into(), day, read: None };
        slots.extend(system.call(request).await.unwrap().slots);
    }
    let purpose = v1::VisitPurpose::Apply.into();
    let mut book = |service: &str| v1::BookSlotRequest {
        office: OFFICE.into(),
        service: service.into(),
        purpose,
        slot: slots.pop(),
        ..Default::default()
    };
    officer.call(book("rosreestr.extract")).await.unwrap();
    let own = system.call(book(SERVICE)).await.unwrap().booking.unwrap();
    let listed =
        system.call(v1::ListBookingsRequest { office: OFFICE.into(), ..Default::default() }).await.unwrap();
    assert_eq!(listed.bookings, std::slice::from_ref(&own));

    let mut resume_token = String::new();
    for closed_days in [vec![own.booking.clone().unwrap().day], vec![]] {
        queue::configure(&cluster, |settings| settings.closed_days.clone_from(&closed_days)).await;
        let request = v1::WatchQueueRequest { office: OFFICE.into(), follow: true, resume_token };
        let mut watch = okno_client::QueueWatch::new(system.client.clone(), request);
        let next = async {
            loop {
                let next = watch.next().await.unwrap();
                assert_eq!(next.ticket, None);
                if let Some(booking) = next.booking {
                    break (booking, next.resume_token);
                }
            }
        };
        let (told, token) = tokio::time::timeout(PATIENCE, next).await.expect("news of the booking");
        assert_eq!((&told.booking, told.hindrance == 0), (&own.booking, closed_days.is_empty()));
        resume_token = token;
        let ticket = v1::TakeTicketRequest {
            office: OFFICE.into(),
            service: "rosreestr.extract".into(),
            purpose,
            ..Default::default()
        };
        officer.call(ticket).await.unwrap();
    }
}
