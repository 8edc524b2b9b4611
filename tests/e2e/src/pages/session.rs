//! One browser's connection to a node: its cookies, its requests and the WebSocket of its queue strip.

use super::Page;
use crate::{PATIENCE, cluster::Cluster};
use futures::StreamExt;
use std::{cell::RefCell, collections::BTreeMap, io::Read, net::SocketAddr, time::Instant};
use tokio::sync::watch;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const BODY_BYTES_MAX: usize = 64 << 20;
const REDIRECTS_MAX: usize = 8;

#[derive(Debug, Clone, Default)]
pub struct Request {
    /// The path with its query.
    pub target: String,
    /// The media type and the content of a POST.
    pub body: Option<(String, Vec<u8>)>,
    /// Further headers.
    pub headers: Vec<(&'static str, String)>,
    /// Whether a redirect is returned instead of followed.
    pub stops: bool,
}

impl Request {
    pub fn get(target: &str) -> Self {
        Self { target: target.to_owned(), ..Self::default() }
    }

    pub fn post(target: &str, fields: &[(&str, &str)]) -> Self {
        let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        Self { body: Some(("application/x-www-form-urlencoded".into(), body.into())), ..Self::get(target) }
    }

    pub fn method(&self) -> &'static str {
        if self.body.is_some() { "POST" } else { "GET" }
    }
}

pub struct Session {
    client: okno_http::Client,
    address: SocketAddr,
    origin: url::Url,
    pub cookies: RefCell<BTreeMap<String, String>>,
}

impl Session {
    pub fn new(cluster: &Cluster, node: u64) -> Self {
        let entry = cluster.entry(node);
        let origin: url::Url = entry.pages.parse().expect("the node serves pages");
        let address = SocketAddr::new(entry.health.ip(), origin.port().expect("the pages have a port"));
        Self::at(address, origin)
    }

    pub(super) fn at(address: SocketAddr, origin: url::Url) -> Self {
        Self { client: okno_http::Client::plain(address), address, origin, cookies: RefCell::default() }
    }

    fn headers(&self) -> [(&'static str, String); 3] {
        let cookies =
            Vec::from_iter(self.cookies.borrow().iter().map(|(name, value)| format!("{name}={value}")));
        [
            ("host", self.origin.authority().to_owned()),
            ("origin", self.origin.origin().ascii_serialization()),
            ("cookie", cookies.join("; ")),
        ]
    }

    /// Sends a request, and follows the redirects that stay on this node.
    pub async fn send(&self, mut request: Request) -> Page {
        let (mut url, mut trail) = (self.origin.join(&request.target).expect("a path"), Vec::new());
        let began = Instant::now();
        while trail.len() < REDIRECTS_MAX {
            trail.push((request.method(), url.path().to_owned()));
            let target = &url[url::Position::BeforePath..url::Position::AfterQuery];
            let mut head =
                http::Request::builder().method(request.method()).uri(target).header("accept", "text/html");
            let (kind, body) = request.body.take().unzip();
            let own = request.headers.iter().cloned().chain(kind.map(|kind| ("content-type", kind)));
            for (name, value) in own.chain(self.headers()) {
                head = head.header(name, value);
            }
            let sent = head.body(body.unwrap_or_default().into()).expect("valid headers");
            let response = self.client.fetch(sent, PATIENCE, BODY_BYTES_MAX).await;
            let (head, wire) = response.unwrap_or_else(|error| panic!("{url}: {error}")).into_parts();
            for line in head.headers.get_all("set-cookie").iter().filter_map(|line| line.to_str().ok()) {
                let (name, value) =
                    line.split(';').next().and_then(|pair| pair.split_once('=')).expect("a cookie");
                match line.contains("Max-Age=0") {
                    true => self.cookies.borrow_mut().remove(name),
                    false => self.cookies.borrow_mut().insert(name.into(), value.into()),
                };
            }
            let next = head.headers.get("location").and_then(|next| url.join(next.to_str().ok()?).ok());
            if let Some(next) = next.filter(|next| next.origin() == url.origin() && !request.stops) {
                url = next;
                continue;
            }
            let mut body = Vec::new();
            match head.headers.get("content-encoding").is_some_and(|coding| coding == "gzip") {
                true => drop(flate2::read::GzDecoder::new(&wire[..]).read_to_end(&mut body).expect("gzip")),
                false => body.extend(&wire),
            }
            return Page {
                trail,
                wire_bytes: wire.len(),
                elapsed: began.elapsed(),
                ..Page::parse(url, head.status.as_u16(), head.headers, body)
            };
        }
        panic!("too many redirects: {trail:?}");
    }

    /// Follows the queue strip, which only the WebSocket brings. The workstation stays attached until the receiver is dropped.
    pub async fn follow_strip(&self) -> watch::Receiver<String> {
        let mut request =
            format!("ws://{}/live", self.origin.authority()).into_client_request().expect("a URL");
        for (name, value) in self.headers() {
            request.headers_mut().insert(name, value.parse().expect("a valid header"));
        }
        let stream = tokio::net::TcpStream::connect(self.address).await.expect("the node listens");
        let (mut socket, _) = tokio_tungstenite::client_async(request, stream).await.expect("a WebSocket");
        let (sender, receiver) = watch::channel(String::new());
        tokio::spawn(async move {
            // Reading also answers the pings.
            while let Some(Ok(message)) =
                tokio::select! { next = socket.next() => next, () = sender.closed() => None }
            {
                let update: serde_json::Value =
                    serde_json::from_slice(&message.into_data()).unwrap_or_default();
                if let Some(strip) = update["parts"]["strip"].as_str() {
                    sender.send_replace(strip.to_owned());
                }
            }
        });
        receiver
    }

    /// Waits until the strip has an element, and returns the strip as a page.
    pub async fn strip(&self, strip: &mut watch::Receiver<String>, css: &str) -> Page {
        loop {
            let html = format!("<!DOCTYPE html><div id=strip>{}</div>", *strip.borrow_and_update());
            let page = Page::parse(self.origin.clone(), 200, http::HeaderMap::new(), html.into());
            if page.has(css, "") {
                return page;
            }
            let changed = tokio::time::timeout(PATIENCE, strip.changed()).await;
            assert!(matches!(changed, Ok(Ok(()))), "expected {css} in the strip: {page:?}");
        }
    }
}
