//! Tests an offline office: scans and printed forms, errors for data that it lacks, boards and windows, and
//! the security log.

use okno_client::{Board, BoardWatch, CallError, QueueWatch, v1 as proto};
use okno_e2e::{
    PATIENCE,
    channel::{self, Policy},
    cluster::Cluster,
    desk::Desk,
    eventually,
    office::{self, OfficeServer, Setup},
    people::{self, BUSY_OFFICE, QUIET_OFFICE as OFFICE},
};
use proto::{
    attach_request::Message as Up,
    case_filter::{By, OfficeFilter, TextFilter},
};
use std::{fmt::Debug, io::Cursor, path::Path, time::Duration};
use tokio_stream::wrappers::ReceiverStream;

/// Returns a PNG of about this size, made of incompressible noise.
fn scan(seed: u64, bytes: u32) -> Vec<u8> {
    let (mut state, mut png) = (seed, Cursor::new(Vec::new()));
    let noise = |_, _| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        image::Luma([state.to_be_bytes()[0]])
    };
    image::GrayImage::from_fn(200, bytes / 200, noise).write_to(&mut png, image::ImageFormat::Png).unwrap();
    png.into_inner()
}

fn reason<T: Debug>(outcome: Result<T, CallError>) -> String {
    outcome.expect_err("it is refused").reason().to_owned()
}

async fn receipt(desk: &Desk, case: &str) -> proto::PrintCaseFormResponse {
    let request = proto::PrintCaseFormRequest {
        case_id: case.into(),
        form: "receipt".into(),
        once: true,
        ..Default::default()
    };
    let printed = desk.call(request).await.unwrap();
    assert_eq!(printed.not_kept, "");
    printed
}

fn file_of(printed: &proto::PrintCaseFormResponse) -> String {
    printed.print.clone().unwrap().file.unwrap().id
}

async fn add_scan(desk: &Desk, case: &str, document: u32, file: &proto::FileRef) -> Result<u32, CallError> {
    let files = vec![proto::NamedFile { id: file.id.clone(), name: "страница.png".into() }];
    Ok(desk.call(proto::AddScanRequest { meta: None, case_id: case.into(), document, files }).await?.revision)
}

/// Returns true if any file below the folder contains these bytes.
fn is_stored_in(folder: &Path, bytes: &[u8]) -> bool {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).any(|path| {
        if path.is_dir() {
            return is_stored_in(&path, bytes);
        }
        memchr::memmem::find(&std::fs::read(path).unwrap_or_default(), bytes).is_some()
    })
}

/// Returns the total size of the encrypted partial uploads on the only node.
fn unfinished(cluster: &Cluster) -> u64 {
    let found = std::fs::read_dir(cluster.entry(1).data.join("blobs").join("partial"));
    found.into_iter().flatten().filter_map(|entry| Some(entry.ok()?.metadata().ok()?.len())).sum()
}

async fn recorded(cluster: &Cluster, texts: &[&str]) {
    eventually(&format!("a line with {texts:?} in the security log"), PATIENCE, async || {
        let log = std::fs::read_to_string(cluster.entry(1).data.join("security.log")).unwrap();
        log.lines().any(|line| texts.iter().all(|text| line.contains(text))).then_some(()).ok_or("none")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_documents_sync_byte_for_byte_over_a_link_that_fails_again() {
    let (cluster, _time) = office::cluster(1).await;
    let (account, centre) = (office::officer(&cluster).await, cluster.officer());
    let mut server = OfficeServer::start(&cluster, Setup::default()).await;
    let officer = server.sign_in(&account).await.unwrap();

    // While online, print a receipt and upload a scan that no case refers to yet.
    let early = office::apply(&officer, OFFICE, 1).await.unwrap();
    let early_receipt = receipt(&officer, &early.case_id).await;
    let early_scan = officer.client.upload_file(OFFICE, "1.png", &scan(1, 4_000)).await.unwrap();
    server.settled().await;
    server.link.cut();
    server.wait("alone").await;

    // The office does not have these files' bytes. The visitor still gets the receipt, and the scan can still
    // be attached.
    let again = receipt(&officer, &early.case_id).await;
    assert_eq!(
        again.sheet, early_receipt.sheet,
        "the office prints what the cluster does, links and codes too"
    );
    assert_eq!(reason(officer.client.download_file(&early_scan.id).await), "LINE_NEEDED");
    let late = office::apply(&officer, OFFICE, 2).await.unwrap();
    add_scan(&officer, &late.case_id, 1, &early_scan).await.unwrap();

    let large = scan(2, 600_000);
    let large_scan = officer.client.upload_file(OFFICE, "2.png", &large).await.unwrap();
    add_scan(&officer, &late.case_id, 2, &large_scan).await.unwrap();
    let unnamed_scan = officer.client.upload_file(OFFICE, "3.png", &scan(3, 70_000)).await.unwrap();
    let late_receipt = receipt(&officer, &late.case_id).await;
    assert_eq!(receipt(&officer, &late.case_id).await.print, late_receipt.print, "printed once");
    let status_page = format!("{}/status", cluster.entry(1).pages);
    let status_page = status_page.split_once("://").unwrap().1;
    let names_it = |sheet: &str| sheet.replace("&#x2f;", "/").contains(status_page);
    assert!(names_it(&early_receipt.sheet) && names_it(&late_receipt.sheet), "{}", late_receipt.sheet);

    // Nothing of it can be read on the disk, and a loss of power loses no file.
    let sheet = proto::GetSheetRequest { file: file_of(&late_receipt), read: None };
    assert_eq!(officer.call(sheet.clone()).await.unwrap().sheet, late_receipt.sheet);
    server.until("four files wait", |status| status.files == 4).await;
    server.reopen().await;
    assert_eq!(server.wait("alone").await.files, 4);
    for bytes in [&large[1_000..1_032], &late_receipt.sheet.as_bytes()[..32], b"CaseService/GetCase"] {
        assert!(!is_stored_in(&server.data, bytes));
    }
    // These calls produce security log entries. As on a node, the last 200 ms before a power loss may be
    // missing.
    officer.case(&late.case_id).await.unwrap();
    let picture = proto::GetPictureRequest { file: large_scan.id.clone(), page: 1, ..Default::default() };
    assert!(officer.call(picture).await.unwrap().jpeg.starts_with(&[0xff, 0xd8]));
    let foreign = proto::GetDraftRequest { office: BUSY_OFFICE.into(), name: "1".into(), read: None };
    assert_eq!(reason(officer.call(foreign).await), "OFFICE_FOREIGN");

    // The case reaches the cluster long before its scan, which is reported as in transit. The office still
    // serves the scan.
    server.link.narrow(256, Duration::from_millis(20));
    server.link.restore();
    server.wait("linked").await;
    assert_eq!(centre.case(&late.case_id).await.unwrap().number, late.number);
    eventually("the scan is awaited", PATIENCE, async || {
        let found =
            centre.call(proto::GetFileRequest { id: large_scan.id.clone(), ..Default::default() }).await;
        let why = reason(found);
        (why == "FILE_ON_ITS_WAY").then_some(()).ok_or(why)
    })
    .await;
    assert_eq!(officer.client.download_file(&large_scan.id).await.unwrap().1, large);
    // A file that a command needs is uploaded before older ones.
    eventually("the third scan is added", PATIENCE, async || {
        add_scan(&officer, &late.case_id, 3, &unnamed_scan).await
    })
    .await;

    // The link breaks in the middle of the large file; the upload resumes without resending data.
    eventually("half of the scan", PATIENCE, async || {
        let bytes = unfinished(&cluster);
        (bytes > 300_000).then_some(()).ok_or(bytes)
    })
    .await;
    server.link.cut();
    assert!(server.wait("alone").await.files > 0);
    let (crossed, before) = (unfinished(&cluster), server.link.bytes());
    server.link.narrow(10_000, Duration::ZERO);
    server.link.restore();
    server.settled().await;
    let sent = server.link.bytes() - before;
    assert!(sent < large.len() as u64 - crossed / 2, "{sent} bytes after {crossed} had crossed");

    let (file, bytes) = centre.client.download_file(&large_scan.id).await.unwrap();
    assert!(bytes == large && (file.media_type.as_str(), file.pages) == ("image/png", 1));
    assert_eq!(centre.call(sheet).await.unwrap().sheet, late_receipt.sheet);
    assert_eq!(receipt(&centre, &early.case_id).await.sheet, again.sheet);
    let scans = proto::ListScansRequest { case_id: late.case_id.clone(), ..Default::default() };
    assert_eq!(centre.call(scans).await.unwrap().scans.len(), 3);
    for id in [&early_scan.id, &large_scan.id, &unnamed_scan.id, &file_of(&late_receipt)] {
        let kept = eventually("the file is held", PATIENCE, async || {
            let file =
                centre.call(proto::GetFileRequest { id: id.clone(), ..Default::default() }).await.unwrap();
            file.goes_at.map_or(Ok(file), Err)
        });
        assert_eq!(kept.await.holders, [1]);
        eventually("the office's copy is gone", PATIENCE, async || {
            let copy = server.data.join("blobs").join(&id[..2]).join(id);
            if copy.exists() { Err(copy) } else { Ok(()) }
        })
        .await;
    }

    let (there, who) = (format!("in office/{OFFICE} at"), format!("operator/{}", account.id));
    recorded(&cluster, &[&there, &who, "personal_read", "GetCase", &late.case_id]).await;
    recorded(&cluster, &[&there, &who, "personal_read", "GetPicture", &large_scan.id]).await;
    recorded(&cluster, &[&there, &who, "denied", "GetDraft", "OFFICE_FOREIGN"]).await;
}

/// Applies frames until the board shows exactly these tickets. Returns true if any frame was a full refresh.
async fn shows(watch: &mut BoardWatch, board: &mut Board, tickets: &[&proto::Ticket]) -> bool {
    let mut anew = false;
    let frames = async {
        loop {
            let frame = watch.next().await.unwrap();
            anew |= frame.anew;
            board.take(&frame);
            let displayed = board.entries().into_iter().map(|entry| &entry.ticket.as_ref().unwrap().number);
            if displayed.eq(tickets.iter().map(|ticket| &ticket.number)) {
                return;
            }
        }
    };
    tokio::time::timeout(PATIENCE, frames).await.expect("the board shows the tickets");
    anew
}

async fn window_is(desk: &Desk, so: impl Fn(&proto::Desk) -> bool) {
    eventually("window 2 is so", PATIENCE, async || {
        let all =
            desk.call(proto::ListDesksRequest { office: OFFICE.into(), ..Default::default() }).await.unwrap();
        if all.desks.iter().any(|one| one.window == "2" && so(one)) { Ok(()) } else { Err(all.desks) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offline_server_never_reports_not_found_and_boards_and_tokens_survive_switching() {
    let (cluster, _time) = office::cluster(1).await;
    let (account, screen) = (office::officer(&cluster).await, office::board(&cluster).await);
    let centre = cluster.officer();
    let closed = office::apply(&centre, OFFICE, 1).await.unwrap();
    let withdraw = proto::WithdrawStep { reason: "передумал".into() };
    centre.step(&closed.case_id, proto::advance_case_request::Step::Withdraw(withdraw)).await.unwrap();
    let open = office::apply(&centre, OFFICE, 2).await.unwrap();
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    let (officer, screen) = (server.sign_in(&account).await.unwrap(), server.sign_in(&screen).await.unwrap());

    let request = proto::WatchBoardRequest { office: OFFICE.into(), ..Default::default() };
    let (mut watch, mut board) = (BoardWatch::new(screen.client.clone(), request), Board::default());
    for _ in 0..3 {
        officer.take_ticket(OFFICE, people::SERVICE).await.unwrap();
    }
    let first = officer.call_next(OFFICE, "1").await.unwrap();
    shows(&mut watch, &mut board, &[&first]).await;
    let follow = |resume_token| {
        let request = proto::WatchQueueRequest { office: OFFICE.into(), resume_token, follow: true };
        QueueWatch::new(officer.client.clone(), request)
    };
    let of_the_cluster = centre.case_local(&open.case_id).await.unwrap().0.resume_token;
    server.link.cut();
    server.wait("alone").await;

    officer.begin(&first, "1").await.unwrap();
    officer.finish(&first, "1").await.unwrap();
    let mut events = follow(String::new());
    let of_the_office = events.next().await.unwrap().resume_token;
    let second = officer.call_next(OFFICE, "1").await.unwrap();
    assert!(shows(&mut watch, &mut board, &[&second]).await, "the office begins with the whole picture");
    let mut resumed = follow(of_the_office.clone());
    while resumed.next().await.unwrap().ticket.is_none_or(|ticket| ticket.number != second.number) {}
    assert_eq!(reason(follow(of_the_cluster).next().await), "PAGE_TOKEN_STALE");

    let list = async |by| {
        let request = proto::ListCasesRequest {
            filter: Some(proto::CaseFilter { by: Some(by) }),
            ..Default::default()
        };
        let cases = officer.call(request).await?.cases;
        Ok::<Vec<_>, CallError>(cases.into_iter().map(|case| case.case_id).collect())
    };
    let in_state =
        |state: proto::CaseState| By::Office(OfficeFilter { office: OFFICE.into(), state: state.into() });
    let found = std::slice::from_ref(&open.case_id);
    assert_eq!(list(By::Number(open.number.clone())).await.unwrap(), found);
    assert_eq!(list(By::Applicant(people::snils(2))).await.unwrap(), found);
    assert_eq!(list(in_state(open.case.state())).await.unwrap(), found);
    assert_eq!(
        list(in_state(proto::CaseState::Suspended)).await.unwrap(),
        [""; 0],
        "open cases are all here"
    );
    assert_eq!(list(By::Applicant(people::snils(9))).await.unwrap(), [""; 0], "a reception goes on");
    let history = proto::GetCaseHistoryRequest { case_id: open.case_id.clone(), ..Default::default() };
    let foreign_hall = proto::ListTicketsRequest { office: BUSY_OFFICE.into(), ..Default::default() };
    let refusals = [
        reason(officer.case(&closed.case_id).await),
        reason(officer.add(&closed.case_id, "ещё бумага").await),
        reason(list(By::Number(closed.number.clone())).await),
        reason(list(By::Name(TextFilter { office: OFFICE.into(), text: "Небывалов".into() })).await),
        reason(list(in_state(proto::CaseState::Withdrawn)).await),
        reason(officer.call(history).await),
        reason(officer.call(proto::ListRegistersRequest::default()).await),
        reason(officer.status().await),
    ];
    assert_eq!(refusals, ["LINE_NEEDED"; 8]);
    assert_eq!(reason(screen.call(foreign_hall).await), "OFFICE_FOREIGN");

    // Checking a password takes 19 MiB, so checks run one at a time.
    let before = server.peak_memory();
    futures::future::try_join_all((0..6).map(|_| server.sign_in(&account))).await.unwrap();
    assert!(server.peak_memory() - before < 57 << 20, "{} bytes after {before}", server.peak_memory());

    // The office server grants workstation leases, and the queue sees a workstation attach and leave.
    let (up, sent) = tokio::sync::mpsc::channel(2);
    let send = async |message| up.send(proto::AttachRequest { message: Some(message) }).await.unwrap();
    officer
        .call(proto::OpenWindowRequest { meta: None, office: OFFICE.into(), window: "2".into() })
        .await
        .unwrap();
    send(Up::Hello(proto::AttachHello { workstation: "ws-tikhaya-2".into(), ..Default::default() })).await;
    let mut down = officer.client.attach(None, ReceiverStream::new(sent)).await.unwrap();
    let leased = down.message().await.unwrap().unwrap().message;
    assert!(matches!(leased, Some(proto::attach_response::Message::Lease(_))), "{leased:?}");
    window_is(&officer, |window| window.attached).await;
    send(Up::Detach(Default::default())).await;
    window_is(&officer, |window| window.unattended).await;

    server.link.restore();
    server.settled().await;
    officer.begin(&second, "1").await.unwrap();
    officer.finish(&second, "1").await.unwrap();
    let third = officer.call_next(OFFICE, "1").await.unwrap();
    assert!(shows(&mut watch, &mut board, &[&third]).await, "so does the cluster");
    assert_eq!(reason(follow(of_the_office).next().await), "PAGE_TOKEN_STALE");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offline_request_waits_and_is_sent_once_unchanged() {
    let (cluster, _time) = office::cluster(1).await;
    let (account, admin) = (office::officer(&cluster).await, cluster.admin());
    admin.call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    let officer = server.sign_in(&account).await.unwrap();
    server.link.cut();
    server.wait("alone").await;

    let case = office::apply(&officer, OFFICE, 1).await.unwrap().case_id;
    let body = channel::body_of(&case);
    officer.call(channel::outbound_request(&case, "extract", &body)).await.unwrap();
    let made = channel::exchanges(&officer, &case).await.unwrap().exchanges;
    assert_eq!(made.len(), 1);
    let proposals = proto::ProposeRequestsRequest { case_id: case.clone(), read: None };
    officer.call(proposals).await.unwrap();
    server.link.restore();
    server.settled().await;

    let connector = channel::connector(&cluster, "egrn-1");
    let pull = || proto::PullMessagesRequest {
        channel: channel::CHANNEL.into(),
        instance: "test".into(),
        messages: 8,
        ..Default::default()
    };
    let taken = eventually("the request is in the channel", PATIENCE, async || {
        let taken = connector.call(pull()).await.unwrap().deliveries;
        if taken.is_empty() { Err("none") } else { Ok(taken) }
    })
    .await;
    let seen: Vec<_> = taken.iter().map(|one| (&one.message_id, &one.body[..])).collect();
    assert_eq!(seen, [(&made[0].message_id, &body[..])]);
    assert!(connector.call(pull()).await.unwrap().deliveries.is_empty());
}
