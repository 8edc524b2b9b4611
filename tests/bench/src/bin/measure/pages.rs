//! Measures the cost of web pages: for the cluster, with a thousand officers' pages open, and for an officer
//! on a slow link.
//!
//! - The officers work in [`OFFICES`] offices, where visitors arrive as fast as a thousand officers serve
//!   them. Each change redraws the queue strip on every page of its office. The same commits are timed with
//!   and without pages.
//! - Pages are WebSockets with an officer's session, spread over all nodes, without workstations.
//! - The slow link is emulated by the browser, which throttles traffic to the legal minimum.

use crate::stats::{millis, percentile, ratio, resident_mib, summary};
use fantoccini::wd::WebDriverCompatibleCommand;
use futures::StreamExt;
use okno_client::v1 as proto;
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    cluster::Cluster,
    desk::Desk,
    people,
};
use serde_json::{Value, json};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const OFFICES: usize = 40;
/// Five changes a visit, ten visits an hour, a thousand officers.
const CHANGES_A_SECOND: u64 = 14;
/// Number of timed commits. Each adds a document, a typical command that an officer waits for.
const COMMITS: usize = 3_000;
/// The link's speed in kbit/s and its round-trip time in milliseconds (R-R9).
const LINK: (u64, u64) = (256, 100);

pub async fn pages(count: usize) -> Value {
    let cluster = Cluster::start(3).await;
    let officers = set_up(&cluster).await;
    let before = memory(&cluster);
    let without = commits(&cluster).await;
    let (open, stop) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
    let mut pages = Vec::new();
    for number in 0..count {
        let node = cluster.entry(cluster.ids()[number % 3]);
        let session = officers[number % officers.len()].clone();
        pages.push(tokio::spawn(page(node.pages.clone(), session, open.clone(), stop.clone())));
        // Officers do not come in the same second.
        tokio::time::sleep(Duration::from_millis(4)).await;
    }
    let began = Instant::now();
    while open.load(Ordering::Relaxed) < count && began.elapsed() < Duration::from_secs(60) {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let opened = open.load(Ordering::Relaxed);
    let after = memory(&cluster);
    let visitors = tokio::spawn(visitors(cluster.desk("kiosk", "hall-tikhaya"), stop.clone()));
    let with = commits(&cluster).await;
    stop.store(true, Ordering::Relaxed);
    let changes = visitors.await.expect("visitors come");
    let drawn: usize = futures::future::join_all(pages).await.into_iter().filter_map(Result::ok).sum();
    json!({
        "measurement": "pages",
        "pages": opened,
        "kib_a_page": (after.saturating_sub(before)) * 1_024 / u64::try_from(opened.max(1)).unwrap_or(1),
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
        "changes": changes,
        "parts_sent": drawn,
    })
}

/// Returns the resident memory of all nodes together, in MiB.
fn memory(cluster: &Cluster) -> u64 {
    cluster.ids().into_iter().map(|node| resident_mib(cluster, node)).sum()
}

fn office(number: usize) -> String {
    format!("pages-{number:02}")
}

/// Creates offices with one officer each and returns the officers' sessions.
async fn set_up(cluster: &Cluster) -> Vec<String> {
    let admin = cluster.admin();
    let server = cluster.desk("web", "pages");
    let mut sessions = Vec::new();
    for number in 0..OFFICES {
        let (code, id) = (office(number), format!("officer-of-{number:02}"));
        let office = proto::Office {
            code: code.clone(),
            name: format!("МФЦ № {number}"),
            utc_offset_minutes: 420,
            kiosks: vec!["hall-tikhaya".into()],
            ..Default::default()
        };
        let person = proto::OfficePerson {
            person_id: id.clone(),
            name: "Примеров Пример".into(),
            role: "officer".into(),
            offices: vec![code],
            position: None,
        };
        admin.call(proto::PutOfficeRequest { meta: None, office: Some(office) }).await.expect("an office");
        admin.call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.expect("a person");
        accounts::open(cluster, &id).await;
        let request = proto::SignInRequest {
            id,
            password: accounts::PASSWORD.into(),
            secret: accounts::secret(),
            ..Default::default()
        };
        sessions.push(server.call(request).await.expect("signed in").session);
    }
    sessions
}

/// Holds one officer's page open and returns how often it was redrawn.
async fn page(home: String, session: String, open: Arc<AtomicUsize>, stop: Arc<AtomicBool>) -> usize {
    let host = home.trim_start_matches("http://").to_owned();
    let port = host.rsplit(':').next().expect("a port").to_owned();
    let mut request = format!("ws://{host}/live").into_client_request().expect("an address");
    let headers = request.headers_mut();
    headers.insert("origin", home.parse().expect("plain"));
    headers.insert("cookie", format!("okno-session={session}").parse().expect("plain"));
    let stream = tokio::net::TcpStream::connect(format!("127.0.0.1:{port}")).await.expect("a node");
    let (mut socket, _) = tokio_tungstenite::client_async(request, stream).await.expect("a page");
    let mut drawn = 0;
    while !stop.load(Ordering::Relaxed) {
        // Reading answers the server's pings.
        let next = tokio::time::timeout(Duration::from_secs(1), socket.next()).await;
        let Ok(Some(Ok(message))) = next else { continue };
        if message.to_text().is_ok_and(|text| text.contains("parts")) {
            if drawn == 0 {
                open.fetch_add(1, Ordering::Relaxed);
            }
            drawn += 1;
        }
    }
    drawn
}

async fn visitors(kiosk: Desk, stop: Arc<AtomicBool>) -> u64 {
    let mut pace = tokio::time::interval(Duration::from_millis(1_000 / CHANGES_A_SECOND));
    let mut came = 0;
    while !stop.load(Ordering::Relaxed) {
        pace.tick().await;
        let number = usize::try_from(came).unwrap_or(0) % OFFICES;
        kiosk.take_ticket(&office(number), "").await.expect("a ticket");
        came += 1;
    }
    came
}

async fn commits(cluster: &Cluster) -> Vec<Duration> {
    let officer = cluster.officer();
    let mut times = Vec::new();
    let mut case = String::new();
    for number in 0..COMMITS {
        // A case holds a bounded number of documents.
        if number % 100 == 0 {
            case = officer.open(u32::try_from(number).unwrap_or(0)).await.expect("a case");
        }
        let began = Instant::now();
        officer.add(&case, "0000 123456").await.expect("a document");
        times.push(began.elapsed());
    }
    times
}

/// A WebDriver command that makes Chromium throttle its traffic.
#[derive(Debug)]
struct Throttle;

impl WebDriverCompatibleCommand for Throttle {
    fn endpoint(&self, base: &url::Url, session: Option<&str>) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/chromium/network_conditions", session.unwrap_or_default()))
    }

    fn method_and_body(&self, _: &url::Url) -> (http::Method, Option<String>) {
        let (kilobits, latency) = LINK;
        let bytes = kilobits * 1_000 / 8;
        let conditions = json!({ "offline": false, "latency": latency, "download_throughput": bytes, "upload_throughput": bytes });
        (http::Method::POST, Some(json!({ "network_conditions": conditions }).to_string()))
    }
}

/// Returns the body bytes received for the current page. Responses that pass through the service worker count
/// at their decompressed size.
async fn received(browser: &Browser) -> u64 {
    let script = "return performance.getEntries().reduce((sum, one) => sum + (one.encodedBodySize || 0), 0)";
    browser
        .client
        .execute(script, Vec::new())
        .await
        .ok()
        .and_then(|sum| sum.as_f64())
        .map_or(0, |sum| sum as u64)
}

/// Measures an officer's pages over a slow link.
pub async fn link() -> Value {
    let cluster = Cluster::start(3).await;
    accounts::open(&cluster, people::OFFICER).await;
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    let home = cluster.entry(1).pages.clone();
    let browser = Browser::open().await;
    browser.sign_in(&home, people::OFFICER).await;
    browser.enrol(&cluster, &home, "workstation", "ws-tikhaya-1").await;
    browser.client.issue_cmd(Throttle).await.expect("Chromium's own command");
    browser.see("#strip .window", "1").await;
    let began = Instant::now();
    browser.go(&format!("{home}/desk")).await;
    browser.see("#strip .window", "1").await;
    let (first, first_ms) = (received(&browser).await, began.elapsed());
    browser.client.execute("performance.clearResourceTimings()", Vec::new()).await.expect("cleared");
    let mut later = Vec::new();
    for path in ["/cases", "/handing-out", "/desk"] {
        let before = received(&browser).await;
        browser.click(&format!("header nav a[href='{path}']")).await;
        browser
            .until("the page", "return location.pathname.startsWith(arguments[0])", vec![json!(path)])
            .await;
        later.push((path, received(&browser).await - before));
    }
    let mut calls = Vec::new();
    for _ in 0..5 {
        let ticket = kiosk.take_ticket(people::QUIET_OFFICE, "").await.expect("a ticket");
        if calls.is_empty() {
            browser.keys(key::F8).await;
        }
        browser.see("#strip [data-key=F2]", "").await;
        let began = Instant::now();
        browser.keys(key::F2).await;
        browser.see("#strip .ticket", &ticket.number).await;
        calls.push(began.elapsed());
        let desk = cluster.officer();
        desk.begin(&ticket, "1").await.expect("begun");
        desk.finish(&ticket, "1").await.expect("served");
    }
    json!({
        "measurement": "link",
        "kilobits_a_second": LINK.0,
        "round_trip_ms": LINK.1,
        "first_page_bytes": first,
        "first_page_ms": millis(first_ms),
        "later_pages_bytes": later.into_iter().collect::<std::collections::BTreeMap<_, _>>(),
        "call_to_visitor_on_screen": summary(&calls),
    })
}
