//! Tests what old browsers lack or do differently: buttons' values, conditional fields, downloads from another
//! node, a board's voice, and the worker's patience. `make firefox` runs these tests in old versions of Firefox.

use super::{
    centre_with, home, officer,
    reception::fill_application,
    scans::{choose, sample},
};
use okno_e2e::{
    PATIENCE,
    browser::{Browser, is_firefox, key, use_whole_browser},
    cluster::Cluster,
    eventually, http, people,
    strangers::pages_of,
};
use serde_json::json;
use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    sync::Notify,
};

const CONTROLLED: &str = "return !!navigator.serviceWorker.controller";

/// Returns a WAV file with two seconds of silence, which is longer than any default word.
fn two_seconds() -> Vec<u8> {
    let header: [u32; 11] = [
        u32::from_le_bytes(*b"RIFF"),
        36 + 16_000,
        u32::from_le_bytes(*b"WAVE"),
        u32::from_le_bytes(*b"fmt "),
        16,
        // PCM with one channel and 8,000 samples a second, each of one byte.
        0x0001_0001,
        8_000,
        8_000,
        0x0008_0001,
        u32::from_le_bytes(*b"data"),
        16_000,
    ];
    header.into_iter().flat_map(u32::to_le_bytes).chain([128; 16_000]).collect()
}

async fn a_board_speaks_or_warns(cluster: &Cluster, board: &Browser, voice: &Path) {
    let home = home(cluster, 2);
    board.enrol(cluster, &home, "board", "board-tikhaya").await;
    board.go(&format!("{home}/board?office={}", people::QUIET_OFFICE)).await;
    board.see("#mute", "Звук не работает").await;
    board.is_accessible().await;
    let decode = "return fetch('/board/voice/сорок').then((answer) => answer.arrayBuffer())
        .then((bytes) => new AudioContext().decodeAudioData(bytes)).then((word) => word.duration > 0.2)";
    board.until("a default recording that decodes", decode, Vec::new()).await;
    // Firefox plays nothing on a host without a sound card, so its warning rightly stays.
    if is_firefox() {
        return;
    }
    let listen = "window.seconds = []; AudioBufferSourceNode.prototype.start = function () {
        window.seconds.push(Math.round(this.buffer.duration)); setTimeout(() => this.onended?.()); }";
    board.client.execute(listen, Vec::new()).await.unwrap();
    board.click("#sound").await;
    board.see_not("#mute").await;

    let officer = cluster.officer();
    officer.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.unwrap();
    officer.call_next(people::QUIET_OFFICE, "2").await.unwrap();
    let heard = "return window.seconds.map((length) => length === 2).join() === arguments[0]";
    board
        .until("five words, with the region's «окно»", heard, vec![json!("false,false,false,true,false")])
        .await;

    std::fs::write(voice.join("три.wav"), "not sound").unwrap();
    let call = "dispatchEvent(new CustomEvent('okno', { detail: { calls: [{ name: 'next', words: 'окно три' }] } }))";
    board.client.execute(call, Vec::new()).await.unwrap();
    board.see("#mute", "Звук не работает").await;
}

async fn the_form_follows_the_kind_and_the_button(clerk: &Browser, home: &str) {
    clerk.go(&format!("{home}/reception")).await;
    clerk.click("main [name=q]").await;
    clerk.keys("регистрация прав").await;
    clerk.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
    clerk.fill("document", "0000 000001").await;
    clerk.see_not("[name=organisation]").await;
    clerk.click("[name=kind] [value=legal_entity]").await;
    clerk.see("[name=organisation]", "").await;
    clerk.see_not("[name=birth_date]").await;
    clerk.click("[name=kind] [value=person]").await;
    clerk.fill("last_name", "Образцова").await;
    clerk.keys(key::ENTER).await;
    clerk.until("the next field", "return document.activeElement.name === 'first_name'", Vec::new()).await;
    clerk.keys("Анна").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#application", "").await;
    clerk.press("Назад").await;
    clerk.see("#applicant", "").await;
    clerk.click("#applicant [data-next]").await;
    fill_application(clerk).await;
    clerk.see_not("#documents .missing").await;
    clerk.click("#documents [type=checkbox]").await;
    clerk.see("#documents .missing", "Обязателен").await;
    clerk.click("#documents [type=checkbox]").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forms_downloads_and_the_board_work_in_every_supported_browser() {
    use_whole_browser();
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("окно.wav"), two_seconds()).unwrap();
    let mut cluster =
        centre_with(3, |cluster| cluster.set("web", "board_voice", folder.path().to_str().unwrap())).await;
    let clerk = officer(&cluster, 1, 1).await;
    the_form_follows_the_kind_and_the_button(&clerk, &home(&cluster, 1)).await;
    clerk.see_not("#outdated").await;

    let (name, scan) = ("паспорт (стр. 1).jpg", std::fs::read(sample("page.jpg")).unwrap());
    std::fs::write(folder.path().join(name), &scan).unwrap();
    choose(&clerk, "#documents td.scan input[type=file]", &[folder.path().join(name)]).await;
    clerk.see("#documents .glance", "1 страница").await;
    clerk.click("#documents .glance").await;
    clerk.see("#scan-files [download]", name).await;
    clerk.until("the service worker", CONTROLLED, Vec::new()).await;
    assert_eq!(http::get_response(pages_of(&cluster, 1), "/alive").await.unwrap().status(), 204);
    cluster.kill(1);
    clerk.click("#scan-files [download]").await;
    clerk.has_saved(name, &scan).await;
    cluster.start_node(1);
    cluster.wait_ready().await;

    a_board_speaks_or_warns(&cluster, &clerk, folder.path()).await;
}

/// A stand-in for a node, with a request that is slow at the first node.
#[derive(Default)]
struct StandIn {
    requests: AtomicUsize,
    probes: AtomicUsize,
    /// Lets the first node finish its slow request.
    finish: Notify,
    hangs: AtomicBool,
}

impl StandIn {
    async fn serve(self: Arc<Self>, stream: TcpStream, place: usize, addresses: Vec<String>) -> Option<()> {
        let mut lines = BufReader::new(stream).lines();
        let request = lines.next_line().await.ok()??;
        while !lines.next_line().await.ok()??.is_empty() {}
        if self.hangs.load(SeqCst) {
            std::future::pending::<()>().await;
        }
        let worker = include_str!("../../../../node/web/assets/worker.js");
        let (kind, body) = match request.split(' ').take(2).collect::<Vec<_>>()[..] {
            ["GET", "/worker.js"] => {
                ("text/javascript", worker.replace("[/* addresses */]", &json!(addresses).to_string()))
            }
            ["GET", "/alive"] => {
                self.probes.fetch_add(1, SeqCst);
                // The other nodes answer later, so that a busy host cannot make the first one look lost.
                tokio::time::sleep(Duration::from_secs(if place == 0 { 0 } else { 2 })).await;
                ("text/plain", String::new())
            }
            ["GET", "/slow"] => {
                self.requests.fetch_add(1, SeqCst);
                if place == 0 {
                    self.finish.notified().await;
                }
                ("text/plain", place.to_string())
            }
            _ => ("text/html", "<!DOCTYPE html>".to_owned()),
        };
        let response = format!(
            "HTTP/1.1 200 OK\r\ncontent-type: {kind}\r\ncontent-length: {}\r\ncache-control: no-store\r\n\
             access-control-allow-origin: {}\r\naccess-control-allow-credentials: true\r\n\
             access-control-allow-headers: okno-quiet\r\nconnection: close\r\n\r\n{body}",
            body.len(),
            addresses[0]
        );
        lines.into_inner().write_all(response.as_bytes()).await.ok()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_request_goes_to_another_node_only_if_its_own_is_lost() {
    let (mut sockets, mut addresses) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        addresses.push(format!("http://{}", socket.local_addr().unwrap()));
        sockets.push(socket);
    }
    let nodes: [Arc<StandIn>; 3] = Default::default();
    for (place, socket) in sockets.into_iter().enumerate() {
        let (node, addresses) = (nodes[place].clone(), addresses.clone());
        tokio::spawn(async move {
            while let Ok((stream, _)) = socket.accept().await {
                tokio::spawn(node.clone().serve(stream, place, addresses.clone()));
            }
        });
    }
    let requests = || nodes.each_ref().map(|node| node.requests.load(SeqCst));
    let browser = Browser::open().await;
    browser.go(&addresses[0]).await;
    browser.client.execute("navigator.serviceWorker.register('/worker.js')", Vec::new()).await.unwrap();
    browser.until("the service worker", CONTROLLED, Vec::new()).await;

    let ask = "window.served = ''; fetch('/slow').then((answer) => answer.text()).then((place) => { window.served = place; })";
    browser.client.execute(ask, Vec::new()).await.unwrap();
    eventually("three probes of the slow node", PATIENCE, async || {
        let probes = nodes[0].probes.load(SeqCst);
        if probes >= 3 { Ok(()) } else { Err(probes) }
    })
    .await;
    nodes[0].finish.notify_one();
    browser.until("the slow node's response", "return window.served === '0'", Vec::new()).await;
    assert_eq!(requests(), [1, 0, 0]);

    nodes[0].hangs.store(true, SeqCst);
    browser.client.execute(ask, Vec::new()).await.unwrap();
    browser.until("another node's response", "return ['1', '2'].includes(window.served)", Vec::new()).await;
}
