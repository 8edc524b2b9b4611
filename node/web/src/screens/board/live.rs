//! A board's WebSocket connection, which pushes the calls, the waiting tickets, the time and the announcements to speak.
//!
//! A board must never look live when its data is stale. The connection is accepted only once the first frame
//! has arrived, and is closed as soon as the cluster fails a liveness check. The page then reports the outage
//! and tries the other nodes.

use super::{BoardConfig, office};
use crate::{live::Stop, office::LinkWatch, prelude::*, visit::Device};
use axum::{
    Extension,
    extract::ws::{Message, WebSocket, WebSocketUpgrade},
};
use futures::{SinkExt, StreamExt, stream};
use okno_client::{
    Board, BoardWatch, CallError,
    v1::{BoardEntry, BoardState},
};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, interval, sleep, timeout};

/// How often the browser is pinged and the displayed clock is updated.
const PING_INTERVAL: Duration = Duration::from_secs(4);
/// The connection is closed if the browser has answered no ping for this long.
const PONG_TIMEOUT: Duration = Duration::from_secs(14);
/// The interval of the cluster liveness check, followed by its timeout, which is longer than a leader
/// election. The check is needed because a node cut off from the others would keep showing stale calls.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const PROBE_TIMEOUT: Duration = Duration::from_secs(6);
/// How long a new call blinks, in milliseconds.
const BLINK_MS: i64 = 30_000;
/// The number of waiting tickets that fit in one row.
const WAITING_MAX: usize = 8;

pub async fn serve(
    device: Device,
    Query(config): Query<BoardConfig>,
    Extension(stop): Extension<Stop>,
    upgrade: WebSocketUpgrade,
) -> PageResult<Response> {
    let mut watch = Watch::new(&device, &config);
    let (office, first) = tokio::join!(office(&device, &config.office), watch.next());
    let offset = office?.utc_offset_minutes;
    let mut board = Board::default();
    board.take(&first.map_err(|error| PageError::of(device.l, &error))?);
    Ok(crate::live::with_small_buffers(upgrade)
        .on_upgrade(move |socket| follow(device, config, offset, board, watch, socket, stop)))
}

/// A stream of board frames, which restarts when an office server switches between the cluster and its own
/// replica.
struct Watch {
    frames: BoardWatch,
    link: LinkWatch,
    device: Device,
    config: BoardConfig,
}

impl Watch {
    fn new(device: &Device, config: &BoardConfig) -> Self {
        let settings = &device.visit.app.settings;
        let request = v1::WatchBoardRequest { office: config.office.clone(), ..Default::default() };
        let open = if settings.office.is_some() { BoardWatch::afresh } else { BoardWatch::new };
        let frames = open(device.client.clone(), request);
        Self { frames, link: LinkWatch::of(settings), device: device.clone(), config: config.clone() }
    }

    async fn next(&mut self) -> Result<v1::WatchBoardResponse, CallError> {
        loop {
            tokio::select! {
                frame = self.frames.next() => return frame,
                () = self.link.switched() => *self = Self::new(&self.device, &self.config),
            }
        }
    }
}

async fn follow(
    device: Device,
    config: BoardConfig,
    offset: i32,
    mut board: Board,
    watch: Watch,
    socket: WebSocket,
    mut stop: Stop,
) {
    let (mut down, mut up) = socket.split();
    let frames = stream::unfold(watch, async |mut watch| Some((watch.next().await, watch)));
    let probes = stream::unfold(Duration::ZERO, async |pause| {
        sleep(pause).await;
        let waits = timeout(PROBE_TIMEOUT, probe(&device, &config.office)).await.ok().flatten();
        waits.map(|waits| (waits, PROBE_INTERVAL))
    });
    let mut waits = v1::GetWaitsResponse::default();
    tokio::pin!(frames, probes);
    let mut ping = interval(PING_INTERVAL);
    let mut last_pong = Instant::now();
    let mut last_sent = Value::Null;
    loop {
        tokio::select! {
            () = stop.stopped() => {
                let _ = down.send(Message::Close(None)).await;
                return;
            }
            message = up.next() => match message {
                Some(Ok(Message::Pong(_))) => last_pong = Instant::now(),
                Some(Ok(Message::Close(_)) | Err(_)) | None => return,
                Some(Ok(_)) => {}
            },
            _ = ping.tick() => {
                if last_pong.elapsed() > PONG_TIMEOUT || down.send(Message::Ping(Vec::new().into())).await.is_err() {
                    return;
                }
            }
            asked = probes.next() => match asked {
                Some(fresh) => waits = fresh,
                None => return,
            },
            frame = frames.next() => match frame {
                Some(Ok(frame)) => board.take(&frame),
                _ => return,
            },
        }
        let entries: Vec<&BoardEntry> =
            board.entries().into_iter().filter(|entry| config.shows(&entry.window)).collect();
        let update = json!({
            "parts": {
                "clock": time::now(offset).strftime("%H:%M").to_string(),
                "calls": rows(device.l, &entries, time::now_ms()).into_string(),
                "waiting": waiting(device.l, &waits, &board.entries()).into_string(),
            },
            "event": { "calls": announcements(&entries) },
        });
        // Send a message every few seconds even without changes, because the script treats silence as a dead
        // connection.
        let text = if update == last_sent { "{}".to_owned() } else { update.to_string() };
        if down.send(Message::Text(text.into())).await.is_err() {
            return;
        }
        last_sent = update;
    }
}

/// Checks that the cluster answers, and returns the expected waits. A node of the previous release gives none.
async fn probe(device: &Device, code: &str) -> Option<v1::GetWaitsResponse> {
    match device.call(v1::GetWaitsRequest { office: code.to_owned(), ..Default::default() }).await {
        Ok(waits) => Some(waits),
        Err(_) => office(device, code).await.ok().map(|_| v1::GetWaitsResponse::default()),
    }
}

/// Renders the next waiting tickets with their expected waits. `called` may be newer than `waits`.
fn waiting(l: Language, waits: &v1::GetWaitsResponse, called: &[&BoardEntry]) -> Html {
    let is_called = |number: &str| {
        called.iter().any(|entry| entry.ticket.as_ref().is_some_and(|one| one.number == number))
    };
    let tickets: Vec<&v1::TicketWait> = waits.waiting.iter().filter(|one| !is_called(&one.number)).collect();
    let minutes = |minutes: u32| match minutes {
        0 | 1 => l.t("скоро", "soon").to_owned(),
        _ => format!("≈ {minutes} {}", l.t("мин", "min")),
    };
    html! {
        p {
            span { @if tickets.is_empty() { (l.t("Очереди нет", "There is no queue")) } @else { (l.t("В очереди: ", "Waiting: ")) (tickets.len()) } }
            @if let Some(newcomer) = waits.newcomer_minutes.filter(|minutes| *minutes > 1) { " " span.expected { (l.t("Ожидание с новым талоном: ", "The wait with a new ticket: ")) (minutes(newcomer)) } }
        }
        @if !tickets.is_empty() {
            ol { @for ticket in tickets.iter().take(WAITING_MAX) {
                li { strong { (if ticket.outside_number.is_empty() { &ticket.number } else { &ticket.outside_number }) } @if let Some(own) = ticket.expected_minutes { " " small { (minutes(own)) } } }
            } }
        }
    }
}

/// Renders the board's rows: called tickets first, newest on top, followed by the tickets being served.
fn rows(l: Language, entries: &[&BoardEntry], now_ms: i64) -> Html {
    if entries.is_empty() {
        return html! { p.idle { (l.t("Когда вас вызовут, здесь появятся номер талона и окно", "When you are called, your number and window will appear here")) } };
    }
    let called = |entry: &BoardEntry| entry.state() == BoardState::Called;
    let fresh = |entry: &BoardEntry| {
        called(entry) && time::millis(entry.at.as_ref()).is_some_and(|at| now_ms - at < BLINK_MS)
    };
    let (first, then): (Vec<&BoardEntry>, Vec<&BoardEntry>) =
        entries.iter().rev().partition(|entry| called(entry));
    let columns = match entries.len() {
        0..=5 => 1,
        6..=12 => 2,
        13..=21 => 3,
        _ => 4,
    };
    html! {
        ol.calls data-columns=(columns) {
            @for entry in first.into_iter().chain(then) {
                li.called[called(entry)].fresh[fresh(entry)] {
                    span.ticket { (entry.ticket.as_ref().filter(|_| entry.outside_number.is_empty()).map_or(&entry.outside_number, |ticket| &ticket.number)) }
                    span.window { small { (l.t("окно", "window")) } " " (entry.window) }
                }
            }
        }
    }
}

/// Returns the announcements for all called tickets, in call order. The script skips those that it has
/// already spoken.
fn announcements(entries: &[&BoardEntry]) -> Vec<Value> {
    entries
        .iter()
        .filter(|entry| entry.state() == BoardState::Called && !entry.spoken.is_empty())
        .map(|entry| json!({ "name": call_key(entry), "words": entry.spoken }))
        .collect()
}

/// Returns a key that identifies a call. The sequence number cannot be used, because an office server and the
/// cluster number the same call differently.
fn call_key(entry: &BoardEntry) -> String {
    let ticket = entry.ticket.clone().unwrap_or_default();
    format!("{}:{}:{}:{}", ticket.day, ticket.number, entry.window, entry.calls)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(sequence: u64, number: &str, state: BoardState, seconds: i64) -> BoardEntry {
        let ticket = v1::TicketRef { day: "2026-12-22".into(), number: number.into() };
        BoardEntry {
            sequence,
            ticket: Some(ticket),
            window: sequence.to_string(),
            state: state.into(),
            at: Some(prost_types::Timestamp { seconds, nanos: 0 }),
            spoken: if state == BoardState::Called { format!("талон {number}") } else { String::new() },
            ..Default::default()
        }
    }

    #[test]
    fn called_tickets_come_first_and_are_announced_in_call_order() {
        let entries = [
            entry(1, "А001", BoardState::Called, 10),
            entry(2, "А002", BoardState::Called, 60),
            entry(3, "А003", BoardState::Serving, 61),
        ];
        let entries: Vec<&BoardEntry> = entries.iter().collect();
        let html = rows(Language::Russian, &entries, 65_000).into_string();
        let places = ["А002", "А001", "А003"].map(|number| html.find(number).expect("a row"));
        assert!(places.is_sorted(), "{html}");
        assert_eq!(html.matches("fresh").count(), 1);
        let words: Vec<Value> = announcements(&entries).iter().map(|call| call["words"].clone()).collect();
        assert_eq!(words, ["талон А001", "талон А002"]);
    }

    #[test]
    fn an_empty_hall_announces_no_wait() {
        let line = |minutes| {
            let waits = v1::GetWaitsResponse { newcomer_minutes: Some(minutes), ..Default::default() };
            waiting(Language::Russian, &waits, &[]).into_string()
        };
        assert_eq!(line(0), "<p><span>Очереди нет</span></p>");
        assert!(line(7).contains("Ожидание с новым талоном: ≈ 7 мин"));
    }

    #[test]
    fn a_call_key_ignores_the_sequence_number() {
        let call = entry(1, "А001", BoardState::Called, 10);
        assert_eq!(call_key(&call), call_key(&BoardEntry { sequence: 40, ..call.clone() }));
        assert_ne!(call_key(&call), call_key(&BoardEntry { calls: call.calls + 1, ..call.clone() }));
    }
}
