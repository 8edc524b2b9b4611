//! Tests files on real nodes: upload and download, access control, limits and the repair of replicas.

use okno_client::{CallError, CallOptions, v1 as proto};
use okno_e2e::{
    PATIENCE,
    channel::{self, Policy},
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    members::oknoctl,
    people::{self, BUSY_OFFICE, QUIET_OFFICE as OFFICE},
    plan::{Launch, Plan},
    queue,
};
use std::{fmt::Debug, io::Cursor, path::PathBuf, time::Duration};

const PLAIN_TEXT: &str = "a line of a made-up paper";

async fn cluster(plan: Plan) -> Cluster {
    let mut cluster = Cluster::prepare_as(&plan);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    cluster
}

fn text_file(number: u32, size: usize) -> Vec<u8> {
    let page: String = (0..2_000).map(|line| format!("{PLAIN_TEXT} {number}.{line}\n")).collect();
    let mut bytes = page.as_bytes().repeat(size / page.len() + 1);
    bytes.truncate(size);
    bytes
}

pub fn png() -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    image::GrayImage::from_fn(200, 280, |x, y| image::Luma([(x ^ y) as u8]))
        .write_to(&mut bytes, image::ImageFormat::Png)
        .unwrap();
    bytes.into_inner()
}

fn upload(id: &str, bytes: &[u8]) -> proto::Upload {
    proto::Upload { id: id.into(), office: OFFICE.into(), size: bytes.len() as u64, name: "paper.txt".into() }
}

async fn piece(desk: &Desk, upload: &proto::Upload, offset: usize, data: &[u8]) -> Result<usize, CallError> {
    let request = proto::UploadPieceRequest {
        upload: Some(upload.clone()),
        offset: offset as u64,
        data: data.to_vec().into(),
    };
    Ok(desk.call(request).await?.received as usize)
}

fn finish(upload: &proto::Upload) -> proto::FinishUploadRequest {
    proto::FinishUploadRequest { upload: Some(upload.clone()), ..Default::default() }
}

fn reason<T: Debug>(outcome: Result<T, CallError>) -> String {
    outcome.expect_err("it is refused").reason().to_owned()
}

fn get(id: &str) -> proto::GetFileRequest {
    proto::GetFileRequest { id: id.into(), ..Default::default() }
}

fn replica_path(cluster: &Cluster, node: u64, id: &str) -> PathBuf {
    cluster.entry(node).data.join("blobs").join(&id[..2]).join(id)
}

fn key_of(cluster: &Cluster, node: u64) -> PathBuf {
    cluster.entry(node).peer.key.with_file_name("files.key")
}

async fn wait_stored_on(cluster: &Cluster, nodes: &[u64], id: &str) {
    eventually("every node has the file", PATIENCE, async || {
        nodes.iter().find(|node| !replica_path(cluster, **node, id).exists()).map_or(Ok(()), Err)
    })
    .await;
}

async fn wait_status(
    cluster: &Cluster,
    node: u64,
    what: &str,
    wanted: impl Fn(&proto::GetFilesStatusResponse) -> bool,
) {
    let admin = cluster.desk_at(node, "admin", "dev");
    eventually(what, PATIENCE, async || {
        let status = admin.once(proto::GetFilesStatusRequest {}).await.map_err(|error| error.to_string())?;
        if wanted(&status) { Ok(()) } else { Err(format!("{status:?}")) }
    })
    .await;
}

async fn alarm(cluster: &Cluster, kind: &str, expected: bool) {
    eventually(kind, PATIENCE, async || {
        let alarms = cluster.admin().call(proto::ListAlarmsRequest::default()).await.unwrap().alarms;
        if alarms.iter().any(|alarm| alarm.kind == kind) == expected { Ok(()) } else { Err(alarms) }
    })
    .await;
}

async fn restart(cluster: &mut Cluster, node: u64) {
    cluster.kill(node);
    cluster.start_node(node);
    cluster.wait_ready().await;
}

/// Flips one bit of a file in place and returns its new contents.
fn flip(path: &std::path::Path) -> Vec<u8> {
    use std::os::unix::fs::FileExt;
    let mut bytes = std::fs::read(path).unwrap();
    let at = bytes.len() * 3 / 4;
    bytes[at] ^= 1;
    std::fs::OpenOptions::new()
        .write(true)
        .open(path)
        .unwrap()
        .write_all_at(&bytes[at..=at], at as u64)
        .unwrap();
    bytes
}

#[tokio::test]
async fn an_upload_stopped_at_99_percent_resumes_and_nothing_is_stored_unencrypted() {
    let mut cluster = cluster(Plan::of(3)).await;
    let node = cluster.follower().await;
    let (officer, bytes) = (cluster.desk_at(node, "operator", people::OFFICER), text_file(1, 1_000_000));
    let first = upload("first", &bytes);
    for (number, data) in bytes[..990_000].chunks(110_000).enumerate() {
        assert_eq!(piece(&officer, &first, number * 110_000, data).await.unwrap(), (number + 1) * 110_000);
    }
    // A piece that comes twice, and one behind a gap.
    assert_eq!(piece(&officer, &first, 0, &bytes[..500]).await.unwrap(), 990_000);
    assert_eq!(piece(&officer, &first, 995_000, &bytes[995_000..]).await.unwrap(), 990_000);
    let early = officer.call(finish(&first)).await.unwrap_err();
    assert_eq!((early.reason(), &*early.problem().details["received"]), ("UPLOAD_INCOMPLETE", "990000"));
    let other = cluster.ids().into_iter().find(|id| *id != node).unwrap();
    assert_eq!(piece(&cluster.desk_at(other, "operator", people::OFFICER), &first, 0, &[]).await.unwrap(), 0);
    assert_eq!(piece(&cluster.desk_at(node, "portal", "region"), &first, 0, &[]).await.unwrap(), 0);
    let left = text_file(2, 300_000);
    piece(&officer, &upload("left", &left), 0, &left[..200_000]).await.unwrap();

    restart(&mut cluster, node).await;
    let mut progress = Vec::new();
    let sent = officer.client.upload_from(first.clone(), "", Cursor::new(&bytes), |at| progress.push(at));
    let file = sent.await.unwrap();
    assert_eq!(progress[0], 990_000, "{progress:?}");
    assert_eq!((file.size, &*file.name), (1_000_000, "paper.txt"));
    // Finishing is idempotent, for clients that missed the response.
    assert_eq!(officer.call(finish(&first)).await.unwrap().file.as_ref(), Some(&file));
    let known = officer.call(get(&file.id)).await.unwrap();
    assert!(known.holders.len() >= 2 && known.goes_at.is_some(), "{known:?}");
    assert!(known.holders.iter().all(|holder| replica_path(&cluster, *holder, &file.id).exists()));
    for node in cluster.ids() {
        let reader = cluster.desk_at(node, "operator", people::OFFICER).client;
        assert!(reader.download_file(&file.id).await.unwrap().1 == bytes, "node {node}");
        let range = proto::GetFileContentRequest {
            id: file.id.clone(),
            offset: 65_000,
            length: 1_000,
            ..Default::default()
        };
        let (mut content, mut part) = (reader.file_content(range).await.unwrap(), Vec::new());
        while let Some(piece) = content.next().await.unwrap() {
            part.extend_from_slice(&piece.data);
        }
        assert_eq!(part, bytes[65_000..66_000]);
    }

    // Two uploads of one file at once, at two nodes, are one file.
    let (scan, there) = (png(), cluster.desk_at(other, "operator", people::OFFICER));
    let (one, two) = tokio::join!(
        officer.client.upload_file(OFFICE, "C:\\Сканы\\один.png", &scan),
        there.client.upload_file(OFFICE, "два.PNG", &scan)
    );
    let (one, two) = (one.unwrap(), two.unwrap());
    assert_eq!((&one.id, &*one.name, &*one.media_type, one.pages), (&two.id, "один.png", "image/png", 1));
    wait_stored_on(&cluster, &cluster.ids(), &one.id).await;

    // The same from the command line.
    let (from, to) = (cluster.scratch().join("scan.png"), cluster.scratch().join("again.png"));
    std::fs::write(&from, &scan).unwrap();
    let put = oknoctl(&cluster, &["file", "put", from.to_str().unwrap(), "--office", OFFICE]).await.done();
    assert_eq!(put["id"], one.id);
    oknoctl(&cluster, &["file", "get", &one.id, "--out", to.to_str().unwrap()]).await.done();
    assert_eq!(std::fs::read(to).unwrap(), scan);
    assert_eq!(oknoctl(&cluster, &["file", "status"]).await.answers.len(), 3);

    let mut sealed = 0;
    for node in cluster.ids() {
        let all = walkdir::WalkDir::new(&cluster.entry(node).data).into_iter().flatten();
        for entry in all.filter(|entry| entry.file_type().is_file() && entry.file_name() != "reserve") {
            let found = std::fs::read(entry.path()).unwrap_or_default();
            assert!(!String::from_utf8_lossy(&found).contains(PLAIN_TEXT), "{entry:?}");
            assert_ne!(entry.file_name(), "files.key");
            sealed += usize::from(found.starts_with(b"OKNOBLB1"));
        }
    }
    assert_eq!(sealed, 3 * 2 + 1, "two files on each node, and the upload that was left");

    // The node receiving an upload is lost midway.
    let (bytes, anywhere) = (text_file(3, 3_000_000), cluster.officer());
    let mut lost = false;
    let sent = anywhere.client.upload_from(upload("on", &bytes), "", Cursor::new(&bytes), |at| {
        let has_it = |node: &u64| {
            let partial =
                std::fs::read_dir(cluster.entry(*node).data.join("blobs/partial")).into_iter().flatten();
            partial.flatten().any(|file| file.metadata().is_ok_and(|facts| facts.len() > 1_000_000))
        };
        if at > 1_000_000 && !std::mem::replace(&mut lost, true) {
            let node = cluster.ids().into_iter().find(has_it).unwrap();
            cluster.kill(node);
        }
    });
    let file = sent.await.unwrap();
    assert!(lost && anywhere.client.download_file(&file.id).await.unwrap().1 == bytes);
}

#[tokio::test]
async fn limits_and_wrong_files_are_refused_and_an_id_gives_no_access() {
    let plan = Plan::of(1).setting("files", "file_bytes_max", "1MiB").setting(
        "files",
        "office_day_bytes_max",
        "2MiB",
    );
    let mut cluster = cluster(plan).await;
    let officer = cluster.officer();
    let client = &officer.client;
    let misnamed = client.upload_file(OFFICE, "паспорт.pdf", b"<html>404</html>").await.unwrap_err();
    assert_eq!((misnamed.reason(), &*misnamed.problem().details["why"]), ("FILE_REFUSED", "misnamed"));
    assert_eq!(reason(client.upload_file(OFFICE, "пусто.pdf", &[]).await), "FILE_REFUSED");
    assert_eq!(reason(client.upload_file(BUSY_OFFICE, "a.png", &png()).await), "OFFICE_FOREIGN");
    let small = text_file(1, 100);
    let wrong = client.upload_from(upload("w", &small), &"0".repeat(64), Cursor::new(&small), |_| {}).await;
    assert_eq!(reason(wrong), "FILE_HASH_WRONG");
    assert_eq!(reason(piece(&officer, &upload("w", &small), 50, &small).await), "FIELD_INVALID");
    let blobs = walkdir::WalkDir::new(cluster.entry(1).data.join("blobs")).min_depth(2);
    assert_eq!(blobs.into_iter().count(), 0, "nothing stays of what was refused");

    // Limits are reported before any data is sent.
    let large = proto::Upload { size: (1 << 20) + 1, ..upload("large", &[]) };
    assert_eq!(reason(piece(&officer, &large, 0, &[]).await), "FILE_TOO_LARGE");
    let own = client.upload_file(OFFICE, "1.txt", &text_file(1, 1_000_000)).await.unwrap();
    let second = client.upload_file(OFFICE, "2.txt", &text_file(2, 1_000_000)).await.unwrap();
    let third = proto::Upload { size: 1_000_000, ..upload("third", &[]) };
    let full = piece(&officer, &third, 0, &[]).await.unwrap_err();
    assert_eq!((full.reason(), &*full.problem().details["brought"]), ("FILES_DAY_FULL", "2000000"));

    let (foreign, portal) = (cluster.desk("operator", &people::writer(0)), cluster.desk("portal", "region"));
    let theirs = foreign.client.upload_file(BUSY_OFFICE, "3.txt", &text_file(3, 1_000_000)).await.unwrap();
    let sent = portal.client.upload_file("", "4.txt", &text_file(4, 1_000)).await.unwrap();
    portal.client.download_file(&sent.id).await.unwrap();
    assert_eq!(reason(client.download_file(&sent.id).await), "FILE_UNKNOWN");
    for stranger in [&foreign, &portal, &cluster.desk("connector", "smev")] {
        let nothing = stranger.call(get(&"f".repeat(64))).await.unwrap_err().to_string();
        assert_eq!(stranger.call(get(&own.id)).await.unwrap_err().to_string(), nothing);
        assert_eq!(reason(stranger.client.download_file(&own.id).await), "FILE_UNKNOWN");
    }
    // Finishing an empty upload under the file's id does not grant access either.
    let claim =
        proto::Upload { id: own.id.clone(), office: BUSY_OFFICE.into(), size: own.size, name: String::new() };
    let claim = proto::FinishUploadRequest { sha256: own.id.clone(), ..finish(&claim) };
    assert_eq!(reason(foreign.call(claim).await), "UPLOAD_INCOMPLETE");
    cluster.desk("auditor", "revizor").client.download_file(&own.id).await.unwrap();

    // A connector may read a file named in its current delivery, if the file belongs to the case's office.
    cluster.admin().call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let case = channel::accepted_case(&officer, 1).await.unwrap();
    let body = format!("<files>{} {}</files>", own.id, theirs.id);
    officer.call(channel::outbound_request(&case, "extract", body.as_bytes())).await.unwrap();
    let connector = channel::connector(&cluster, channel::CONNECTORS[0]);
    let delivery = channel::pulled(&connector).await;
    let carried = |id: &str| proto::GetFileRequest {
        carried: Some(proto::CarriedMessage {
            channel: channel::CHANNEL.into(),
            message_id: delivery.message_id.clone(),
            token: delivery.token.clone(),
        }),
        ..get(id)
    };
    assert_eq!(connector.call(carried(&own.id)).await.unwrap().file.unwrap().size, own.size);
    assert_eq!(reason(connector.call(carried(&second.id)).await), "FILE_UNKNOWN");
    assert_eq!(reason(connector.call(carried(&theirs.id)).await), "FILE_UNKNOWN");
    let another = channel::connector(&cluster, channel::CONNECTORS[1]);
    assert_eq!(reason(another.call(carried(&own.id)).await), "FILE_UNKNOWN");

    // Without its key a node serves everything else, and takes the key up when it is back.
    let (key, away) = (key_of(&cluster, 1), cluster.scratch().join("away"));
    std::fs::rename(&key, &away).unwrap();
    restart(&mut cluster, 1).await;
    alarm(&cluster, "FILES_CLOSED", true).await;
    officer.call(desk::open(OFFICE, 2)).await.unwrap();
    let probe = proto::UploadPieceRequest { upload: Some(upload("k", &small)), ..Default::default() };
    assert_eq!(reason(officer.once(probe.clone()).await), "FILES_UNAVAILABLE");
    std::fs::rename(&away, &key).unwrap();
    alarm(&cluster, "FILES_CLOSED", false).await;
    assert!(client.download_file(&own.id).await.unwrap().1 == text_file(1, 1_000_000));

    // A disk that is nearly full takes no new upload; what was begun is finished, and everything is read.
    let begun = upload("begun", &small);
    piece(&officer, &begun, 0, &small[..50]).await.unwrap();
    for level in ["warn", "stop_new"] {
        // Use the highest possible threshold, which every disk has reached.
        let all = [("percent".to_owned(), toml::Value::from(100.0)), ("bytes".to_owned(), "1000TiB".into())];
        cluster.set("disk", level, toml::Table::from_iter(all));
    }
    restart(&mut cluster, 1).await;
    alarm(&cluster, "DISK_FULL", true).await;
    assert_eq!(reason(officer.once(probe).await), "DISK_FULL");
    let file = client.upload_from(begun, "", Cursor::new(&small), |_| {}).await.unwrap();
    assert_eq!(client.download_file(&file.id).await.unwrap().1, small);
}

#[tokio::test]
async fn replicas_are_repaired_orphans_deleted_and_under_replicating_removals_refused() {
    let plan = Plan::of(3).setting("files", "scrub_interval", "2s").setting("files", "orphans_kept", "40s");
    let mut cluster = cluster(plan.setting("files", "unfinished_kept", "10s")).await;
    let officer = cluster.officer();
    let leader = cluster.leader().await;
    let others: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    let (away, third) = (others[0], others[1]);
    let here = cluster.desk_at(leader, "operator", people::OFFICER);

    // Without a quorum there is no commit: the file stays an orphan.
    let small = text_file(9, 1_000);
    piece(&here, &upload("orphan", &small), 0, &small).await.unwrap();
    piece(&here, &upload("left", &small), 0, &small[..10]).await.unwrap();
    cluster.kill(away);
    cluster.kill(third);
    let once = CallOptions { once: true, ..CallOptions::default() };
    eventually("too few take the file", PATIENCE, async || {
        let reason = reason(here.client.call_with(finish(&upload("orphan", &small)), once).await);
        if reason == "FILE_NO_QUORUM" { Ok(()) } else { Err(reason) }
    })
    .await;
    let folder = cluster.entry(leader).data.join("blobs");
    let stored =
        || walkdir::WalkDir::new(&folder).min_depth(2).into_iter().flatten().map(|entry| entry.into_path());
    let unwanted: Vec<PathBuf> = stored().collect();
    assert!(unwanted.iter().any(|path| !path.starts_with(folder.join("partial"))), "{unwanted:?}");

    // A member that was away fetches what it missed.
    cluster.start_node(third);
    cluster.wait_ready().await;
    let bytes = text_file(1, 700_000);
    let id = officer.client.upload_file(OFFICE, "1.txt", &bytes).await.unwrap().id;
    assert!(!replica_path(&cluster, away, &id).exists());
    cluster.start_node(away);
    cluster.wait_ready().await;
    wait_stored_on(&cluster, &[away], &id).await;

    // Corrupt one replica and remove another. The scrubber must find both without a read.
    let corrupted = flip(&replica_path(&cluster, away, &id));
    std::fs::remove_file(replica_path(&cluster, third, &id)).unwrap();
    wait_status(&cluster, away, "the rot is found", |status| status.damaged >= 1 && status.lacking == 0)
        .await;
    assert!(std::fs::read(replica_path(&cluster, away, &id)).unwrap() != corrupted);
    wait_stored_on(&cluster, &[third], &id).await;
    // A read that precedes the scrubber still returns the correct bytes.
    flip(&replica_path(&cluster, third, &id));
    assert!(
        cluster.desk_at(third, "operator", people::OFFICER).client.download_file(&id).await.unwrap().1
            == bytes
    );

    // Rendering a page of a corrupt replica also succeeds.
    let scan = officer.client.upload_file(OFFICE, "scan.png", &png()).await.unwrap().id;
    wait_stored_on(&cluster, &[third], &scan).await;
    flip(&replica_path(&cluster, third, &scan));
    let page = proto::GetPictureRequest { file: scan, page: 1, ..Default::default() };
    assert!(!cluster.desk_at(third, "operator", people::OFFICER).call(page).await.unwrap().jpeg.is_empty());

    // When all replicas are lost, the nodes raise an alarm and keep serving. Uploading the same bytes repairs
    // the file.
    let gone = text_file(2, 5_000);
    let gone_id = officer.client.upload_file(OFFICE, "2.txt", &gone).await.unwrap().id;
    wait_stored_on(&cluster, &cluster.ids(), &gone_id).await;
    cluster.kill_all();
    for node in cluster.ids() {
        std::fs::remove_file(replica_path(&cluster, node, &gone_id)).unwrap();
    }
    cluster.start_all();
    cluster.wait_ready().await;
    wait_status(&cluster, leader, "the file is lost", |status| status.lost_ids == [gone_id.clone()]).await;
    alarm(&cluster, "FILES_LOST", true).await;
    assert_eq!(reason(officer.client.download_file(&gone_id).await), "FILE_OUT_OF_REACH");
    officer.client.upload_file(OFFICE, "2.txt", &gone).await.unwrap();
    alarm(&cluster, "FILES_LOST", false).await;

    // A member that cannot store files does not count towards their quorum.
    std::fs::remove_file(key_of(&cluster, third)).unwrap();
    restart(&mut cluster, third).await;
    assert_eq!(cluster.remove_member(away).await.refused(), "FILES_BEHIND");

    // A new member votes only when it has everything: at first it has no key.
    cluster.make_joiner(4);
    std::fs::write(key_of(&cluster, 4), "no key").unwrap();
    cluster.start_node(4);
    oknoctl(&cluster, &["member", "add", "4", "--address", &cluster.entry(4).peers.to_string()]).await.done();
    let written = officer.call(desk::open(OFFICE, 1)).await.unwrap().meta.unwrap().applied_index;
    cluster.wait_applied(4, written).await;
    assert_eq!(oknoctl(&cluster, &["member", "promote", "4"]).await.refused(), "LEARNER_BEHIND");
    let members = okno_e2e::members::members(&cluster.status(cluster.leader().await).await.unwrap());
    assert!(members.contains(&(4, true)), "{members:?}");
    std::fs::remove_file(key_of(&cluster, 4)).unwrap();
    cluster.wait_voter(4, PATIENCE).await;
    assert!(replica_path(&cluster, 4, &id).exists() && replica_path(&cluster, 4, &gone_id).exists());

    eventually("what nothing names is gone", PATIENCE, async || {
        unwanted.iter().find(|path| path.exists()).map_or(Ok(()), Err)
    })
    .await;
    assert!(replica_path(&cluster, leader, &id).exists());
    cluster.assert_running();
}

/// Plans one node with a clock of its own.
fn with_clock(folder: &std::path::Path) -> (okno_drills::clock::Clock, Plan) {
    let clock = okno_drills::clock::Library::build(folder).clock(1);
    let launch = clock
        .environment()
        .into_iter()
        .fold(Launch::default(), |launch, (name, value)| launch.env(&name, value));
    (clock, Plan::of(1).launch(1, launch))
}

#[tokio::test]
async fn an_unreferenced_file_is_deleted_after_two_weeks_and_a_case_file_stays() {
    const DAY_MS: i64 = 24 * 3_600 * 1_000;
    let folder = tempfile::tempdir().unwrap();
    let (clock, plan) = with_clock(folder.path());
    let cluster = cluster(plan.setting("files", "orphans_kept", "10s")).await;
    let officer = cluster.officer();
    let unnamed = officer.client.upload_file(OFFICE, "1.txt", &text_file(1, 1_000)).await.unwrap().id;
    let held = officer.client.upload_file(OFFICE, "2.png", &png()).await.unwrap().id;
    let case_id = officer.open(1).await.unwrap();
    let document = officer.add(&case_id, "д-1").await.unwrap();
    let files = vec![proto::NamedFile { id: held.clone(), name: "2.png".into() }];
    officer.call(proto::AddScanRequest { case_id, document, files, ..Default::default() }).await.unwrap();
    eventually("the case holds its file", PATIENCE, async || {
        officer.call(get(&held)).await.unwrap().goes_at.map_or(Ok(()), Err)
    })
    .await;
    let gone = async |id: &str| {
        let path = replica_path(&cluster, 1, id);
        eventually("the copy is removed", PATIENCE, async || if path.exists() { Err(&path) } else { Ok(()) })
            .await;
    };

    let pass = async |days: u32| {
        clock.set(i64::from(days) * DAY_MS);
        let now = Some((std::time::SystemTime::now() + days * Duration::from_secs(86_400)).into());
        cluster.admin().call(proto::AcceptClockRequest { now }).await.expect("the step is confirmed");
    };

    pass(13).await;
    // This orphan sorts last, so once it is removed, the others have been scanned.
    let orphan = "f".repeat(64);
    std::fs::create_dir_all(replica_path(&cluster, 1, &orphan).parent().unwrap()).unwrap();
    std::fs::write(replica_path(&cluster, 1, &orphan), "no commit names it").unwrap();
    gone(&orphan).await;
    assert!(replica_path(&cluster, 1, &unnamed).exists());

    pass(15).await;
    gone(&unnamed).await;
    assert_eq!(reason(officer.call(get(&unnamed)).await), "FILE_UNKNOWN");
    assert_eq!(officer.client.download_file(&held).await.unwrap().1, png());
}

/// Returns a process's anonymous resident memory, which excludes pages mapped from its executable.
fn anonymous_kib(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
async fn a_file_of_100_mb_takes_at_most_8_mb_of_a_nodes_memory() {
    let cluster = cluster(Plan::of(3)).await;
    let officer = cluster.officer();
    let there_and_back = async |bytes: &[u8]| {
        let id = officer.client.upload_file(OFFICE, "plan.txt", bytes).await.unwrap().id;
        wait_stored_on(&cluster, &cluster.ids(), &id).await;
        assert!(officer.client.download_file(&id).await.unwrap().1 == bytes);
    };
    // Warm up first, because connections and threads use memory regardless of file size.
    there_and_back(&text_file(1, 1_000)).await;
    let pids: Vec<u32> = cluster.ids().into_iter().map(|node| cluster.pid(node).unwrap()).collect();
    let before: Vec<u64> = pids.iter().copied().map(anonymous_kib).collect();
    let mut most = before.clone();
    let bytes = text_file(2, 100_000_000);
    let watch = async {
        loop {
            for (most, pid) in most.iter_mut().zip(&pids) {
                *most = anonymous_kib(*pid).max(*most);
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        () = there_and_back(&bytes) => {}
        () = watch => {}
    }
    let grown: Vec<u64> = most.iter().zip(&before).map(|(most, before)| most - before).collect();
    println!("a file of 100 MB took {grown:?} KiB of the nodes' memory");
    assert!(grown.iter().all(|kib| kib * 1024 <= 8_000_000), "{grown:?} KiB");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_start_trusts_the_watermark_until_a_folder_is_gone() {
    let mut cluster = cluster(Plan::of(1)).await;
    let (officer, mut ids) = (cluster.officer(), Vec::new());
    for number in 0..260 {
        ids.push(
            officer
                .client
                .upload_file(OFFICE, "a.txt", format!("paper {number}").as_bytes())
                .await
                .unwrap()
                .id,
        );
    }
    restart(&mut cluster, 1).await;
    let watermark = cluster.entry(1).data.join("blobs/complete");
    eventually("the watermark", PATIENCE, async || {
        std::fs::read(&watermark).ok().filter(|bytes| !bytes.is_empty()).ok_or("none")
    })
    .await;

    // The sample has only the first file of each folder. Only the full comparison finds that the second is gone.
    ids.sort();
    let pair = ids.windows(2).find(|pair| pair[0][..2] == pair[1][..2]).unwrap();
    for (id, lost) in [(&pair[1], 1), (&pair[0], 2)] {
        std::fs::remove_file(replica_path(&cluster, 1, id)).unwrap();
        restart(&mut cluster, 1).await;
        wait_status(&cluster, 1, "the comparison", |status| {
            assert!(!status.compared || status.lacking == lost, "{status:?}");
            status.compared
        })
        .await;
    }

    // One read that misses its file starts a comparison, which finds the other one.
    let others = Vec::from_iter(ids.iter().filter(|id| !pair.contains(id)).take(2));
    others.iter().for_each(|id| std::fs::remove_file(replica_path(&cluster, 1, id)).unwrap());
    cluster.officer().client.download_file(others[0]).await.unwrap_err();
    wait_status(&cluster, 1, "the next comparison", |status| status.compared && status.lacking == 4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erasure_takes_a_scan_that_only_the_persons_draft_names() {
    let cluster = cluster(Plan::of(1)).await;
    let officer = cluster.officer();
    let (record, id) = (
        officer.open(1).await.unwrap(),
        officer.client.upload_file(OFFICE, "a.png", &png()).await.unwrap().id,
    );
    for (name, text) in [
        ("parked", format!("snils={}&scans=pages", people::snils(1))),
        ("pages", format!(r#"{{"id":"{id}"}}"#)),
    ] {
        officer
            .call(proto::PutDraftRequest {
                office: OFFICE.into(),
                name: name.into(),
                text: text.into(),
                ..Default::default()
            })
            .await
            .unwrap();
    }
    officer.call(get(&id)).await.unwrap();
    cluster
        .admin()
        .call(proto::EraseRecordRequest {
            record,
            reason: "Обращение № 7".into(),
            confirm_open: true,
            ..Default::default()
        })
        .await
        .unwrap();
    assert_eq!(reason(officer.call(get(&id)).await), "FILE_UNKNOWN");
    okno_e2e::members::oknoctl(&cluster, &["privacy", "purge"]).await.done();
    assert!(!replica_path(&cluster, 1, &id).exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_leaves_only_after_the_others_have_compared_every_file() {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    // A node with fewer files compares them all at every start.
    let (officer, mut ids) = (cluster.officer(), Vec::new());
    for number in 0..260 {
        ids.push(
            officer
                .client
                .upload_file(OFFICE, "paper.txt", format!("paper {number}").as_bytes())
                .await
                .unwrap()
                .id,
        );
    }
    restart(&mut cluster, 1).await;
    let watermark = cluster.entry(1).data.join("blobs/complete");
    eventually("a watermark", PATIENCE, async || watermark.exists().then_some(()).ok_or("there is none"))
        .await;
    // The sample has only the first file of each folder.
    let unseen = ids.iter().find(|id| ids.iter().any(|other| other[..2] == id[..2] && other < *id)).unwrap();
    std::fs::remove_file(replica_path(&cluster, 1, unseen)).unwrap();
    restart(&mut cluster, 1).await;
    let leaving = if cluster.leader().await == 2 { 3 } else { 2 };
    eventually("the removal", PATIENCE, async || cluster.remove_member(leaving).await.result()).await;
    assert!(replica_path(&cluster, 1, unseen).exists());
}

#[tokio::test]
async fn a_preview_shows_the_first_page_and_accepts_nothing() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, whole) = (cluster.officer(), include_bytes!("../../samples/pages.tif"));
    // The tag StripByteCounts of the last page points to its two values, and the first becomes a billion.
    let mut damaged = whole.to_vec();
    let tag = damaged.windows(8).rposition(|tag| tag == [0x17, 1, 4, 0, 2, 0, 0, 0]).unwrap();
    damaged[usize::from(u16::from_le_bytes([whole[tag + 8], whole[tag + 9]])) + 3] = 0x40;
    for (id, bytes, outcome) in [("whole", &whole[..], Ok(3)), ("damaged", &damaged, Err("FILE_REFUSED"))] {
        let upload = proto::Upload { name: "scan.tif".into(), ..upload(id, bytes) };
        piece(&officer, &upload, 0, bytes).await.unwrap();
        let shown =
            officer.call(proto::FinishUploadRequest { preview: true, ..finish(&upload) }).await.unwrap();
        assert_eq!((image::load_from_memory(&shown.first_page).unwrap().height(), shown.file), (240, None));
        let finished = officer.call(finish(&upload)).await.map(|done| done.file.unwrap().pages);
        assert_eq!(finished.as_ref().copied().map_err(CallError::reason), outcome);
    }
}

async fn erased_scan(cluster: &Cluster) -> String {
    queue::wait_level(cluster).await;
    let (case, scan) = (
        cluster.officer().open(1).await.unwrap(),
        cluster.officer().client.upload_file(OFFICE, "scan.png", &png()).await.unwrap(),
    );
    cluster.officer().add(&case, "a paper").await.unwrap();
    let files = vec![proto::NamedFile { id: scan.id.clone(), name: scan.name }];
    cluster
        .officer()
        .call(proto::AddScanRequest { meta: None, case_id: case.clone(), document: 1, files })
        .await
        .unwrap();
    okno_e2e::erased::erase(cluster, &case).await;
    scan.id
}

#[tokio::test]
async fn a_purge_after_a_restart_removes_an_erased_scan() {
    let mut cluster = Cluster::start(1).await;
    let scan = erased_scan(&cluster).await;
    // A start within a second of the upload would pass for the upload's own pin.
    tokio::time::sleep(Duration::from_secs(1)).await;
    restart(&mut cluster, 1).await;
    // An interrupted snapshot leaves tables that may hold the erased case.
    let incoming = cluster.entry(1).data.join("incoming");
    std::fs::create_dir_all(&incoming).unwrap();
    std::fs::write(incoming.join("000007.sst"), "erased").unwrap();
    oknoctl(&cluster, &["privacy", "purge"]).await.done();
    assert!(!replica_path(&cluster, 1, &scan).exists() && !incoming.join("000007.sst").exists());
}

#[tokio::test]
async fn a_purge_after_the_clock_has_advanced_removes_an_erased_scan() {
    let folder = tempfile::tempdir().unwrap();
    let (clock, plan) = with_clock(folder.path());
    let cluster = cluster(plan).await;
    let scan = erased_scan(&cluster).await;
    clock.advance(30_000);
    oknoctl(&cluster, &["privacy", "purge"]).await.done();
    assert!(!replica_path(&cluster, 1, &scan).exists());
}
