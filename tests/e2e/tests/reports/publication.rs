//! Tests the public pages and data as an anonymous internet user gets them from a node (R-I15).

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    eventually, http, people, queue,
    receipts::{accepted, issued, rating},
};
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpSocket,
};

struct HttpResponse {
    status: u16,
    head: String,
    body: String,
}

impl HttpResponse {
    fn header(&self, name: &str) -> &str {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("{}\n{}", self.head, self.body))
    }
}

/// The last octet of the loopback address that the nodes trust as their proxy.
const PROXY: u8 = 9;

/// Sends a GET from the loopback address that ends in `reader`. `more` holds complete extra header lines.
async fn get(pages: SocketAddr, reader: u8, path: &str, more: &str) -> HttpResponse {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, reader], 0).into()).unwrap();
    let mut stream = socket.connect(pages).await.unwrap();
    let request = format!("GET {path} HTTP/1.0\r\nhost: {pages}\r\n{more}\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    HttpResponse { status: head[9..12].parse().unwrap(), head: head.to_owned(), body: body.to_owned() }
}

/// Returns the number of `GetPublication` calls that node 1 has served.
async fn publication_calls(cluster: &Cluster) -> f64 {
    let figures = http::get(cluster.entry(1).health, "/metrics").await.unwrap();
    let counts = figures.lines().filter(|line| line.contains("_total{") && line.contains("GetPublication"));
    counts.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn anybody_reads_services_waits_and_numbers_and_the_cluster_hardly_notices() {
    let mut cluster = Cluster::prepare(3);
    cluster.set("web", "proxies", vec![format!("127.0.0.{PROXY}")]);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let (open, done) = tokio::join!(accepted(&officer, 1, "8 900 000-00-01"), issued(&officer, 2));
    let third = accepted(&officer, 3, "").await;
    for case in [&open, &done, &third] {
        cluster.desk("kiosk", "hall-tikhaya").call(rating(case, [4; 5], "")).await.unwrap();
    }
    let hours = (1..=7).map(|weekday| proto::DayHours { weekday, opens_minute: 540, closes_minute: 1_110 });
    let settings = proto::QueueSettings {
        office: people::BUSY_OFFICE.into(),
        hours: hours.collect(),
        ..Default::default()
    };
    cluster
        .admin()
        .call(proto::PutQueueSettingsRequest { meta: None, settings: Some(settings) })
        .await
        .unwrap();
    for _ in 0..3 {
        officer.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.unwrap();
    }
    officer.call_next(people::QUIET_OFFICE, "1").await.unwrap();
    let applied = cluster.status(cluster.leader().await).await.unwrap().applied_index;
    for node in cluster.ids() {
        cluster.wait_applied(node, applied).await;
    }
    let address = |node| {
        let port = cluster.entry(node).pages.rsplit(':').next().unwrap().parse().unwrap();
        SocketAddr::from(([127, 0, 0, 1], port))
    };
    let pages = address(1);

    let offices = get(pages, 2, "/public/data/offices.json", "").await.json();
    let [busy, quiet] = [0, 1].map(|at| &offices["offices"][at]);
    assert_eq!((&quiet["waiting"], &quiet["open_days"]), (&json!(2), &Value::Null), "{quiet}");
    assert!(quiet["recent_wait_minutes"].is_u64() && busy["recent_wait_minutes"].is_null(), "{offices}");
    assert_eq!((&busy["open_days"][0]["opens"], &busy["waiting"]), (&json!("09:00"), &json!(0)), "{busy}");

    let services = get(pages, 2, "/public/data/services.json", "").await;
    let all = services.json();
    let shown =
        all["services"].as_array().unwrap().iter().find(|one| one["code"] == people::SERVICE).unwrap();
    let request = proto::GetServiceRequest { read: None, code: people::SERVICE.into(), ..Default::default() };
    let service = officer.call(request).await.unwrap().service.unwrap();
    assert_eq!(shown["execution"], json!({ "days": service.execution.unwrap().days, "kind": "working" }));
    assert_eq!(shown["documents"].as_array().unwrap().len(), service.documents.len());
    assert_eq!(services.header("access-control-allow-origin"), "*");

    let month = okno_e2e::calendars::day(0).strftime("%Y-%m");
    let numbers = format!("/public/data/figures.json?month={month}");
    let figures = eventually("the numbers", PATIENCE, async || {
        let got = get(pages, 2, &numbers, "").await;
        if got.status == 503 { Err(got.body) } else { Ok(got.json()) }
    })
    .await;
    assert_eq!(
        (&figures["region"]["accepted"], &figures["region"]["issued"]),
        (&json!(3.0), &json!(1.0)),
        "{figures}"
    );
    assert_eq!(figures["region"].get("mark_average"), Some(&Value::Null), "not while the month runs");
    let accepted = [0, 1].map(|at| figures["offices"][at]["figures"]["accepted"].as_f64());
    assert_eq!(accepted, [Some(0.0), Some(3.0)], "{figures}");

    // Every response is publicly cacheable, the same for everybody, and free of personal and case data.
    let (one, page) =
        (format!("/public/services/{}", people::SERVICE), format!("/public/figures?month={month}"));
    let files = ["/public/data/offices.json", "/public/data/services.json", &numbers];
    for path in ["/public", "/public?lang=en", "/public/services", &one, &page].into_iter().chain(files) {
        let got = get(pages, 3, path, "cookie: okno-language=en; okno-session=operator.lipova.00\r\n").await;
        assert_eq!((got.status, got.header("set-cookie")), (200, ""), "{path}");
        assert!(got.header("cache-control").starts_with("public, max-age="), "{}", got.head);
        assert_eq!(got.body.contains("<html lang=\"en\""), path.ends_with("lang=en"), "{path}");
        for secret in ["Посетителев", "Липова", people::OFFICER, "9000000001", &open.number, &done.case_id]
        {
            assert!(!got.body.contains(secret), "{path} has {secret}");
        }
    }
    let known = format!("if-none-match: \"other\", {}\r\n", services.header("etag"));
    for node in [1, 2] {
        let again = get(address(node), 3, "/public/data/services.json", &known).await;
        assert_eq!((again.status, again.body.as_str()), (304, ""), "node {node}");
    }
    for path in [
        "/public/figures?month=2016-01",
        "/public/figures?month=soon",
        "/public/services/none",
        "/public/data/cases.json",
    ] {
        assert_eq!(get(pages, 3, path, "").await.status, 404, "{path}");
    }

    // One client floods the server, varying the URL each time.
    let (before, begun) = (publication_calls(&cluster).await, std::time::Instant::now());
    assert!(before >= 3.0, "the figure counts");
    let mut refusals = Vec::new();
    for round in 0..20 {
        let paths: Vec<_> = (0..25).map(|n| format!("/public/data/offices.json?fresh={round}-{n}")).collect();
        let all = futures::future::join_all(paths.iter().map(|path| get(pages, 4, path, ""))).await;
        refusals.extend(all.into_iter().filter(|got| got.status != 200));
    }
    let seconds = begun.elapsed().as_secs_f64();
    assert!(
        (500 - refusals.len()) as f64 <= 61.0 + 2.0 * seconds,
        "{} refused in {seconds} s",
        refusals.len()
    );
    assert!(refusals.iter().all(|got| got.status == 429 && got.header("retry-after") == "1"));
    assert_eq!(get(pages, 5, "/public", "").await.status, 200, "others read on");
    // Behind the proxy, the client is still recognised whatever it prepends to `x-forwarded-for`. Only the
    // proxy's header is trusted.
    for (peer, chain) in [(PROXY, "127.0.0.4"), (PROXY, "127.0.0.4:5000, 127.0.0.9"), (4, "127.0.0.9")] {
        let heads: Vec<_> = (0..50).map(|n| format!("x-forwarded-for: 192.0.2.{n}, {chain}\r\n")).collect();
        let all = futures::future::join_all(heads.iter().map(|head| get(pages, peer, "/public", head))).await;
        assert!(all.iter().any(|got| got.status == 429), "{peer}: {chain}");
    }
    for n in 0..100 {
        let head = format!("x-forwarded-for: 127.0.0.4\r\nx-forwarded-for: 192.0.2.{n}\r\n");
        assert_eq!(get(pages, PROXY, "/public", &head).await.status, 200, "its other visitors read on");
    }
    assert_eq!(get(pages, 4, "/sign-in", "").await.status, 200, "only what is published is limited");
    assert!(publication_calls(&cluster).await - before <= 1.0 + begun.elapsed().as_secs_f64() / 30.0);
}
