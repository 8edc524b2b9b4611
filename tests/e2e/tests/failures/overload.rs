//! A runaway caller is contained and named, and the others go on. The drill `overload` has the flood of a portal.

use futures::{StreamExt, future::join_all, stream};
use okno_client::v1 as proto;
use okno_e2e::{cluster::Cluster, desk, eventually, people};
use proto::{file_service_client::FileServiceClient, queue_service_client::QueueServiceClient};
use std::{process::Command, time::Duration};

const OFFICE: &str = people::QUIET_OFFICE;
const RUNBOOKS: [&str; 2] = [
    include_str!("../../../../docs/runbooks/tickets-exhausted.md"),
    include_str!("../../../../docs/runbooks/ru/tickets-exhausted.md"),
];

async fn metric(cluster: &Cluster, name: &str) -> f64 {
    let text = cluster.admin().call(proto::GetMetricsRequest {}).await.expect("metrics").text;
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).expect(name)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_looping_kiosk_and_a_greedy_reader_stop_nobody_and_are_named() {
    let cluster = Cluster::start(1).await;
    let (kiosk, clerk) = (cluster.desk("kiosk", "hall-tikhaya"), cluster.officer());

    let taken: Vec<_> =
        stream::iter(0..520).map(|_| kiosk.take_ticket(OFFICE, "")).buffer_unordered(80).collect().await;
    let refusals =
        Vec::from_iter(taken.iter().filter_map(|one| one.as_ref().err()).map(|error| error.reason()));
    assert_eq!(refusals, ["DEVICE_TICKETS_LIMIT"; 20]);
    assert!(
        clerk.take_ticket(OFFICE, "").await.expect("the staff still get numbers").number.ends_with("501")
    );
    let mut top = Command::new(okno_e2e::cluster::sibling("oknoctl"));
    let top = top
        .arg("--config")
        .arg(&cluster.file.context)
        .args(["top", "--once", "--every", "200ms"])
        .output()
        .unwrap();
    let top = String::from_utf8_lossy(&top.stdout);
    let busiest = top.lines().find(|line| line.starts_with("caller "));
    assert!(busiest.is_some_and(|line| line.starts_with("caller kiosk/hall-tikhaya ")), "{top}");

    let list = ["--as", "operator", "queue", "list", "--office", OFFICE, "--state", "waiting"];
    let listed = okno_e2e::members::oknoctl(&cluster, &list).await.done();
    for runbook in RUNBOOKS {
        let key =
            runbook.split_once("select(.").and_then(|(_, rest)| rest.split_once(' ')).expect("a filter").0;
        assert_eq!(listed["tickets"][0][key], "kiosk/hall-tikhaya", "the runbook selects no ticket");
    }

    // A stock client keeps 100 lists of all those tickets in flight.
    let channel = desk::channel(&cluster.file, cluster.identity("auditor", "revizor"), cluster.entry(1));
    let readers = join_all((0..100).map(async |_| {
        loop {
            let request =
                proto::ListTicketsRequest { office: OFFICE.into(), page_size: 500, ..Default::default() };
            if let Err(status) = QueueServiceClient::new(channel.clone()).list_tickets(request).await {
                assert_eq!(status.code(), tonic::Code::ResourceExhausted, "{status}");
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    }));
    let beside = async {
        eventually("the reader is held back", Duration::from_secs(60), async || {
            let (limit, waiting) =
                (metric(&cluster, "okno_door_limit ").await, metric(&cluster, "okno_door_waiting ").await);
            if limit < 50.0 && waiting > 0.0 { Ok(()) } else { Err((limit, waiting)) }
        })
        .await;
        for visitor in 0..5 {
            let opened = clerk.answer(desk::open(OFFICE, visitor)).await.expect("the clerk works on");
            println!("the clerk's call took {} attempts", opened.attempts);
        }
    };
    tokio::select! {
        _ = readers => unreachable!("they loop"),
        () = beside => {}
    }

    let reason = eventually("the alarm", Duration::from_secs(60), async || {
        let alarms = cluster.admin().call(proto::ListAlarmsRequest {}).await.expect("alarms").alarms;
        alarms
            .into_iter()
            .find(|alarm| alarm.kind == "TICKETS_EXHAUSTED")
            .map(|alarm| alarm.reason)
            .ok_or("none")
    })
    .await;
    assert!(reason.contains("office tikhaya") && reason.contains("kiosk/hall-tikhaya"), "{reason}");
}

#[tokio::test]
async fn a_caller_whose_downloads_stall_leaves_half_of_the_places_to_others() {
    let cluster = Cluster::start(1).await;
    let clerk = cluster.officer().client;
    let large =
        clerk.upload_file(OFFICE, "large.txt", &b"made up\n".repeat(1_000_000)).await.expect("stored");
    let channel =
        desk::channel(&cluster.file, cluster.identity("operator", people::OFFICER), cluster.entry(1));
    let (mut files, mut stalled) = (FileServiceClient::new(channel), Vec::new());
    let request = proto::GetFileContentRequest { id: large.id, ..Default::default() };
    for _ in 0..200 {
        stalled.extend(files.get_file_content(request.clone()).await.ok());
    }
    assert_eq!(stalled.len(), 128);

    let portal = cluster.desk("portal", "region").client;
    let small = portal.upload_file("", "small.txt", b"made up").await.expect("stored");
    assert_eq!(portal.download_file(&small.id).await.expect("served").1, b"made up");
}
