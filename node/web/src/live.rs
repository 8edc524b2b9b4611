//! A page's WebSocket connection. It pushes changes of the queue strip, of the menu's counts and of the cluster's notices, and
//! renews the workstation's lease (R-R1, R-R4).
//!
//! The server sends pings, which the browser's network stack answers even for a tab that has been hidden for
//! an hour with its timers suspended. Each pong is forwarded as a heartbeat of the workstation. If the
//! browser or the computer dies, the heartbeats stop and the lease expires like that of any other
//! workstation.
//!
//! A workstation has one lease. A second tab takes it over, and the first tab does not reclaim it until
//! someone works there again: the script reconnects when its window gains focus.

use crate::{
    hall::{QueueSnapshot, Subscription},
    office::LinkWatch,
    screens::{desk, office::banner::LinkBanner, work::Counts},
    ui::labels::notices,
    visit::{AuthRejection, SignedIn},
};
use axum::{
    Extension,
    extract::ws::{Message, WebSocket, WebSocketUpgrade},
    response::Response,
};
use futures::{
    FutureExt, SinkExt, StreamExt,
    future::{Fuse, FusedFuture},
    stream::SplitSink,
};
use okno_client::reason;
use okno_client::{
    read_error,
    v1::{
        self, attach_request::Message as Up, attach_response::Message as Down, watch_notices_response::Update,
    },
};
use std::{collections::BTreeMap, time::Duration};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// How often the browser is pinged: a third of the shortest lease that the settings recommend.
const PING_INTERVAL: Duration = Duration::from_secs(4);
/// The connection is closed if the browser has answered no ping for this long.
const PONG_TIMEOUT: Duration = Duration::from_secs(14);
/// Debounce delay: changes within this interval are rendered once.
const RENDER_DEBOUNCE: Duration = Duration::from_millis(150);
/// The delay before a stream to the cluster is reopened.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The delay before reopening a stream that an offline office server cannot serve. The stream is reopened
/// immediately when the link returns.
const OFFLINE_RETRY_DELAY: Duration = Duration::from_secs(10);

/// The shutdown signal, which becomes true when the server stops.
#[derive(Clone)]
pub struct Stop(pub watch::Receiver<bool>);

impl Stop {
    pub async fn stopped(&mut self) {
        // A dropped sender also means that the server has stopped.
        let _ = self.0.wait_for(|stopping| *stopping).await;
    }
}

pub async fn serve(
    signed: Result<SignedIn, AuthRejection>,
    Extension(stop): Extension<Stop>,
    upgrade: WebSocketUpgrade,
) -> Response {
    with_small_buffers(upgrade).on_upgrade(move |mut socket| async move {
        let signed = match signed {
            Ok(signed) => signed,
            // Make the page prompt for the password instead of reconnecting forever.
            Err(AuthRejection::Redirect(_)) => {
                let _ = socket.send(Message::Text("{\"over\":true}".into())).await;
                return;
            }
            Err(AuthRejection::Error(_) | AuthRejection::Retry(_)) => return,
        };
        let (down, up) = socket.split();
        Page { signed, down, sent_parts: BTreeMap::new(), was_offline: false }.run(up, stop).await;
    })
}

/// Limits a WebSocket's buffers and messages to 4 KiB. Browsers send only a few bytes, and a thousand pages
/// may be connected.
pub fn with_small_buffers(upgrade: WebSocketUpgrade) -> WebSocketUpgrade {
    const BYTES: usize = 4 * 1024;
    upgrade.read_buffer_size(BYTES).write_buffer_size(BYTES).max_message_size(BYTES).max_frame_size(BYTES)
}

/// A stream of the cluster's notices, with the time at which to reopen it if it is closed.
struct Notices {
    stream: Option<Streaming<v1::WatchNoticesResponse>>,
    /// The time of the next attempt to open the stream.
    retry_at: Instant,
    /// True if the stream ended because the user's role or offices changed.
    rights_changed: bool,
}

impl Notices {
    fn new() -> Self {
        Self { stream: None, retry_at: Instant::now(), rights_changed: false }
    }

    /// Waits for the next message. Returns `None` if the stream was lost or it is time to open it.
    async fn next(&mut self) -> Option<v1::WatchNoticesResponse> {
        let Some(stream) = &mut self.stream else {
            sleep_until(self.retry_at).await;
            return None;
        };
        match stream.message().await {
            Ok(Some(message)) => Some(message),
            ended => {
                self.rights_changed =
                    ended.is_err_and(|status| read_error(&status).reason() == reason::RIGHTS_CHANGED);
                self.stream = None;
                self.retry_at = Instant::now() + RETRY_DELAY;
                None
            }
        }
    }

    fn opened(&mut self, stream: Result<Streaming<v1::WatchNoticesResponse>, okno_client::CallError>) {
        let offline = stream.as_ref().is_err_and(|error| error.reason() == reason::LINE_NEEDED);
        self.stream = stream.ok();
        self.retry_at = Instant::now() + if offline { OFFLINE_RETRY_DELAY } else { RETRY_DELAY };
    }
}

/// The workstation's lease, renewed through this page's connection.
struct Lease {
    up: mpsc::Sender<v1::AttachRequest>,
    down: Streaming<v1::AttachResponse>,
    sequence: u64,
}

impl Lease {
    async fn attach(signed: &SignedIn) -> Option<Self> {
        let station = signed.workstation.as_ref()?;
        let office = station.offices.first().cloned().unwrap_or_default();
        let hello =
            v1::AttachHello { workstation: station.id.clone(), office, window: station.window.clone() };
        let (up, sent) = mpsc::channel(4);
        up.send(v1::AttachRequest { message: Some(Up::Hello(hello)) }).await.ok()?;
        let down = signed.client.attach(None, ReceiverStream::new(sent)).await.ok()?;
        Some(Self { up, down, sequence: 0 })
    }

    /// Sends one heartbeat. It is called for each pong from the browser.
    fn beat(&mut self) {
        self.sequence += 1;
        let beat =
            v1::AttachRequest { message: Some(Up::Heartbeat(v1::Heartbeat { sequence: self.sequence })) };
        // If the channel is full, the heartbeats already queued in it suffice.
        let _ = self.up.try_send(beat);
    }
}

/// The state of the workstation's lease after an event on its stream.
enum LeaseState {
    Renewed,
    /// The node or the connection to it failed, so the page must attach again.
    Lost,
    /// Another page of this workstation has taken the lease over.
    TakenOver,
}

async fn next_lease_state(lease: &mut Option<Lease>, retry_at: Instant) -> LeaseState {
    let Some(lease) = lease else {
        sleep_until(retry_at).await;
        return LeaseState::Lost;
    };
    match lease.down.message().await {
        Ok(Some(v1::AttachResponse { message: Some(Down::Lease(_) | Down::Notice(_)) })) => {
            LeaseState::Renewed
        }
        Err(status) if read_error(&status).reason() == reason::LEASE_LOST => LeaseState::TakenOver,
        _ => LeaseState::Lost,
    }
}

struct Page {
    signed: SignedIn,
    down: SplitSink<WebSocket, Message>,
    /// The HTML last sent for each part of the page, by element id. Only changed parts are sent again.
    sent_parts: BTreeMap<&'static str, String>,
    /// True once the page has announced that the office is offline, so that it also announces the
    /// reconnection.
    was_offline: bool,
}

/// Waits until the office's queue snapshot or server status changes. Never returns for a page without an
/// office.
async fn changed(subscription: &mut Option<Subscription>) {
    if let Some(subscription) = subscription {
        tokio::select! {
            Ok(()) = subscription.snapshot.changed() => return,
            Ok(()) = subscription.servers.changed() => return,
            else => {}
        }
    }
    std::future::pending().await
}

impl Page {
    async fn run(mut self, mut up: futures::stream::SplitStream<WebSocket>, mut stop: Stop) {
        let app = self.signed.visit.app.clone();
        let mut link = LinkWatch::of(&app.settings);
        let officer = self.signed.is_among(crate::roles::CLERKS);
        let office = self.signed.office().ok().filter(|_| officer).cloned();
        let enter = |office: &v1::Office| {
            app.halls.subscribe(&office.code, self.signed.client.clone(), &app.settings)
        };
        let mut subscription = office.as_ref().map(enter);
        let mut notices = Notices::new();
        let mut active: Vec<v1::Notice> = Vec::new();
        let mut lease = None;
        let mut attach_at = self.signed.workstation.is_some().then(Instant::now);
        let mut ping = tokio::time::interval(PING_INTERVAL);
        let mut last_pong = Instant::now();
        // Render immediately, and then on every change.
        let mut draw = Some(Instant::now());
        // The counts are read when a page is shown. They are no duty of the loop, which must go on renewing the lease.
        let count = |signed: &SignedIn| {
            let signed = signed.clone();
            async move { Counts::load(&signed).await }.boxed().fuse()
        };
        let mut counting = if office.is_some() { count(&self.signed) } else { Fuse::terminated() };
        loop {
            tokio::select! {
                () = stop.stopped() => {
                    let _ = self.down.send(Message::Close(None)).await;
                    return;
                }
                message = up.next() => match message {
                    Some(Ok(Message::Pong(_))) => {
                        last_pong = Instant::now();
                        if let Some(lease) = &mut lease { Lease::beat(lease) }
                    }
                    Some(Ok(Message::Close(_)) | Err(_)) | None => return,
                    // The page reports an action. It may not produce a queue event (opening a window does
                    // not), so re-read the queue.
                    Some(Ok(Message::Text(_))) => {
                        if let Some(subscription) = &subscription { subscription.refresh() }
                        if office.is_some() { counting = count(&self.signed) }
                        if !self.send_text("{}").await { return }
                    }
                    Some(Ok(_)) => {}
                },
                counted = &mut counting, if !counting.is_terminated() => {
                    // Ignored: the menu shows no counts rather than old ones, and the pages themselves report the failure.
                    let parts = counted.unwrap_or_default().in_menu(&self.signed);
                    if !self.send_parts(parts).await { return }
                }
                _ = ping.tick() => {
                    // The script cannot see pings, so also send a text message by which it can detect a dead
                    // connection.
                    let sent = self.down.send(Message::Ping(Vec::new().into())).await.is_ok() && self.send_text("{}").await;
                    if !sent || last_pong.elapsed() > PONG_TIMEOUT {
                        return;
                    }
                }
                () = changed(&mut subscription) => draw = Some(Instant::now()),
                switched = link.changed() => {
                    if switched {
                        (notices, lease, attach_at) = (Notices::new(), None, attach_at.map(|_| Instant::now()));
                        active.clear();
                        // Render first, because reopening the streams may take a while.
                        if !self.draw(None, &active).await { return }
                    }
                    draw = draw.or(Some(Instant::now() + RENDER_DEBOUNCE));
                }
                told = notices.next() => {
                    match told.map(|told| told.update) {
                        // A notice may have ended. Reopen the stream to get those that are still active.
                        Some(Some(Update::Notice(notice))) if notice.severity() == v1::Severity::Info => {
                            if active.is_empty() { continue }
                            notices = Notices::new();
                        }
                        Some(Some(Update::Notice(notice))) => active.push(notice),
                        Some(_) => continue,
                        // The hall is shared with other pages and would outlive the right to see it. The page
                        // connects again under the new rights.
                        None if notices.rights_changed => return,
                        None => {
                            // A new stream starts with the currently active notices.
                            active.clear();
                            let opened = self.signed.client.watch_notices(None).await;
                            if opened.as_ref().is_err_and(|error| error.reason() == reason::SESSION_OVER) {
                                self.send_text("{\"over\":true}").await;
                                return;
                            }
                            notices.opened(opened);
                        }
                    }
                    draw = draw.or(Some(Instant::now() + RENDER_DEBOUNCE));
                }
                state = next_lease_state(&mut lease, attach_at.unwrap_or_else(Instant::now)), if attach_at.is_some() => match state {
                    // An officer's return to the window produces no queue event, but the queue learns of it
                    // within moments. Re-read it during the first heartbeats.
                    LeaseState::Renewed if lease.as_ref().is_some_and(|lease| lease.sequence < 2) => {
                        if let Some(subscription) = &subscription { subscription.refresh() }
                    }
                    LeaseState::Renewed => {}
                    LeaseState::TakenOver => {
                        (lease, attach_at) = (None, None);
                        if !self.send_text("{\"elsewhere\":true}").await { return }
                    }
                    LeaseState::Lost => {
                        lease = Lease::attach(&self.signed).await;
                        attach_at = Some(Instant::now() + RETRY_DELAY);
                    }
                },
                () = sleep_until(draw.unwrap_or_else(Instant::now)), if draw.is_some() => {
                    draw = None;
                    let picture = subscription.as_mut().and_then(|subscription| subscription.snapshot.borrow_and_update().clone());
                    let strip = office.as_ref().zip(picture.as_deref());
                    if !self.draw(strip, &active).await { return }
                }
            }
        }
    }

    /// Sends the changed parts of the page. Returns false if the browser has disconnected.
    async fn draw(&mut self, queue: Option<(&v1::Office, &QueueSnapshot)>, active: &[v1::Notice]) -> bool {
        let (l, link) = (self.signed.l, LinkBanner::of(&self.signed));
        self.was_offline |= !link.announcement.is_empty();
        let back = l.t("Связь с центром восстановлена", "The line is back");
        let announcement =
            if self.was_offline && link.announcement.is_empty() { back } else { link.announcement };
        let mut fresh = vec![
            ("notices", notices(l, active).into_string()),
            ("task-count", link.count().into_string()),
            ("line", link.markup.into_string()),
            ("line-said", maud::html! { (announcement) }.into_string()),
        ];
        if let Some((office, snapshot)) = queue {
            fresh.push(("strip", desk::strip(&self.signed, office, snapshot).into_string()));
        }
        self.send_parts(fresh).await
    }

    /// Sends those of the parts that have changed. Returns false if the browser has disconnected.
    async fn send_parts(&mut self, mut fresh: Vec<(&'static str, String)>) -> bool {
        fresh.retain(|(place, html)| self.sent_parts.get(place) != Some(html));
        if fresh.is_empty() {
            return true;
        }
        let parts: BTreeMap<&str, &str> = fresh.iter().map(|(place, html)| (*place, html.as_str())).collect();
        let text = serde_json::json!({ "parts": parts }).to_string();
        self.sent_parts.extend(fresh);
        self.send_text(&text).await
    }

    async fn send_text(&mut self, text: &str) -> bool {
        self.down.send(Message::Text(text.into())).await.is_ok()
    }
}
