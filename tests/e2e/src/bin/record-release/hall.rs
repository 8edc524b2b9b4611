//! The hall of the quiet office: a day that is over, and one in its middle with tickets, bookings and windows in every state.

use crate::{
    cases::{self, OFFICER},
    recorder::Recorder,
};
use okno_e2e::{PATIENCE, eventually, people, people::QUIET_OFFICE as OFFICE, station::Station};
use serde_json::{Value, json};

pub const YESTERDAY: &str = "2026-11-23";
pub const TODAY: &str = "2026-11-24";
pub const TOMORROW: &str = "2026-11-25";
const ADMIN: &str = "admin/dev";
const KIOSK: &str = "kiosk/hall-tikhaya";
const PORTAL: &str = "portal/region";
/// Another queue system, and the connector that speaks for it.
const OUTSIDE: (&str, &str) = ("elq", "connector/elq-1");

/// Sets up enough windows for every state, a second officer and the queue's settings.
pub async fn set_up(recorder: &Recorder<'_>) {
    for number in ["4", "5", "6"] {
        let window = json!({"window": {"office": OFFICE, "number": number}});
        recorder.mutate(ADMIN, "DirectoryService/PutWindow", window).await;
    }
    let head = json!({"person": {"person_id": "officer-16", "name": "Примеров Глава Вымыслович", "role": "head",
        "offices": [OFFICE]}});
    recorder.mutate(ADMIN, "DirectoryService/PutPerson", head).await;
    let hours: Vec<Value> =
        (1..=5).map(|day| json!({"weekday": day, "opens_minute": 540, "closes_minute": 1_080})).collect();
    let settings = json!({"settings": {
        "office": OFFICE,
        "groups": [{"letter": "Ж", "name": "Недвижимость", "services": [people::SERVICE]}],
        "categories": [{"code": "veteran", "weight": 100}],
        "calls_before_no_show": 1,
        "hours": hours,
        "closed_days": ["2026-12-31"],
        "booking": {"enabled": true, "step_minutes": 15},
        "outside": [{"system": OUTSIDE.0, "connectors": [OUTSIDE.1.split_once('/').map(|(_, id)| id)]}],
    }});
    recorder.mutate(ADMIN, "DirectoryService/PutQueueSettings", settings).await;
}

async fn take(recorder: &Recorder<'_>, who: &str, more: Value) -> Value {
    let mut request = json!({"office": OFFICE, "purpose": "VISIT_PURPOSE_APPLY", "service": people::SERVICE});
    request.as_object_mut().expect("an object").extend(more.as_object().cloned().unwrap_or_default());
    let answer = recorder.mutate(who, "QueueService/TakeTicket", request).await;
    reference(&answer)
}

fn reference(answer: &Value) -> Value {
    json!({"day": answer["ticket"]["day"], "number": answer["ticket"]["number"]})
}

/// Calls a `QueueService` method for a ticket at a window.
async fn at(recorder: &Recorder<'_>, window: &str, ticket: &Value, method: &str, more: Value) -> Value {
    let mut request = json!({"office": OFFICE, "ticket": ticket, "window": window});
    request.as_object_mut().expect("an object").extend(more.as_object().cloned().unwrap_or_default());
    recorder.mutate(OFFICER, &format!("QueueService/{method}"), request).await
}

/// Calls this visitor to a window, out of turn.
async fn call(recorder: &Recorder<'_>, window: &str, ticket: &Value) {
    at(recorder, window, ticket, "CallNumber", Value::Null).await;
}

async fn serve(recorder: &Recorder<'_>, window: &str, ticket: &Value) {
    call(recorder, window, ticket).await;
    at(recorder, window, ticket, "BeginService", Value::Null).await;
    at(recorder, window, ticket, "FinishService", json!({"outcome": "VISIT_OUTCOME_SERVED"})).await;
}

async fn book(recorder: &Recorder<'_>, slot: &str) -> Value {
    let request = json!({"office": OFFICE, "purpose": "VISIT_PURPOSE_APPLY", "service": people::SERVICE,
        "slot": slot, "reference": "портал 17"});
    recorder.mutate(PORTAL, "QueueService/BookSlot", request).await["booking"]["booking"].clone()
}

/// Plays a day with visits of every outcome, leaving some open at closing time, and makes bookings for the
/// next days.
pub async fn yesterday(recorder: &Recorder<'_>) {
    let served = take(recorder, KIOSK, Value::Null).await;
    serve(recorder, "1", &served).await;
    let absent = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "1", &absent).await;
    at(recorder, "1", &absent, "FinishService", json!({"outcome": "VISIT_OUTCOME_NO_SHOW"})).await;
    let left = take(recorder, OFFICER, Value::Null).await;
    let leave = json!({"office": OFFICE, "ticket": left});
    recorder.mutate(OFFICER, "QueueService/LeaveQueue", leave).await;
    let unfinished = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "2", &unfinished).await;
    at(recorder, "2", &unfinished, "BeginService", Value::Null).await;
    take(recorder, OFFICER, Value::Null).await;

    // Today: one who lapses, one who comes, one who cancels, one who is still expected. And one tomorrow.
    book(recorder, "2026-11-24T02:30:00Z").await;
    book(recorder, "2026-11-24T04:00:00Z").await;
    let cancelled = book(recorder, "2026-11-24T07:00:00Z").await;
    let cancel = json!({"office": OFFICE, "booking": cancelled});
    recorder.mutate(PORTAL, "QueueService/CancelBooking", cancel).await;
    book(recorder, "2026-11-24T09:15:00Z").await;
    book(recorder, "2026-11-25T03:00:00Z").await;
}

/// Waits until the day's end has closed what was left.
pub async fn yesterday_is_over(recorder: &Recorder<'_>) {
    eventually("yesterday is counted", PATIENCE, async || {
        let period = json!({"office": OFFICE, "from": YESTERDAY, "to": YESTERDAY});
        let counted = recorder.read(OFFICER, "QueueService/GetQueueStatistics", period).await;
        let tally = &counted["all"];
        if tally["visits"] == 5 && tally["unserved"] == 2 { Ok(()) } else { Err(tally.to_string()) }
    })
    .await;
}

pub async fn today(recorder: &Recorder<'_>) {
    let station = Station::attach(recorder.cluster(), 1, "ws-tikhaya-3").await;
    let open = |window: &str| json!({"office": OFFICE, "window": window});
    for window in ["1", "2", "3", "5"] {
        recorder.mutate(OFFICER, "QueueService/OpenWindow", open(window)).await;
    }
    for _ in 0..2 {
        let served = take(recorder, OFFICER, Value::Null).await;
        serve(recorder, "1", &served).await;
    }
    let absent = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "1", &absent).await;
    at(recorder, "1", &absent, "FinishService", json!({"outcome": "VISIT_OUTCOME_NO_SHOW"})).await;
    let left = take(recorder, OFFICER, Value::Null).await;
    recorder.mutate(OFFICER, "QueueService/LeaveQueue", json!({"office": OFFICE, "ticket": left})).await;

    // One is served at the first window, with a case; one is called to the second; one was put off, one sent on.
    let put_off = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "1", &put_off).await;
    at(recorder, "1", &put_off, "PutOffTicket", json!({"minutes": 30})).await;
    let sent_on = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "1", &sent_on).await;
    at(recorder, "1", &sent_on, "BeginService", Value::Null).await;
    at(recorder, "1", &sent_on, "RedirectTicket", json!({"to_window": "5"})).await;
    let served = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "1", &served).await;
    at(recorder, "1", &served, "BeginService", Value::Null).await;
    let case = cases::open(recorder, OFFICER, 40, json!({"ticket": served})).await;
    cases::advance(recorder, &case, &["accept"]).await;
    let called = take(recorder, OFFICER, Value::Null).await;
    call(recorder, "2", &called).await;
    at(recorder, "2", &called, "CallAgain", Value::Null).await;

    // These wait: one with priority, one for a window, one who was called and sent back, one from a booking, one of another
    // queue system.
    take(recorder, KIOSK, Value::Null).await;
    take(recorder, OFFICER, json!({"category": "veteran"})).await;
    let bound = take(recorder, OFFICER, Value::Null).await;
    at(recorder, "2", &bound, "BindTicket", Value::Null).await;
    let back = take(recorder, OFFICER, json!({"purpose": "VISIT_PURPOSE_ASK_STATUS", "service": ""})).await;
    call(recorder, "5", &back).await;
    at(recorder, "5", &back, "ReturnTicket", Value::Null).await;
    let bookings = json!({"office": OFFICE, "day": TODAY});
    let bookings = recorder.read(OFFICER, "QueueService/ListBookings", bookings).await;
    let slot = "2026-11-24T04:00:00Z";
    let mut all = bookings["bookings"].as_array().expect("a list").iter();
    let expected = all.find(|booking| booking["slot"] == slot).expect("one has booked this slot");
    let check_in = json!({"office": OFFICE, "booking": expected["booking"]});
    recorder.mutate(KIOSK, "QueueService/CheckIn", check_in).await;
    let event = json!({"office": OFFICE, "event": {"system": OUTSIDE.0, "id": "e-1", "ticket": "Т-1",
        "at": "2026-11-24T03:50:00Z", "kind": "OUTSIDE_KIND_REGISTERED", "purpose": "VISIT_PURPOSE_APPLY",
        "service": people::SERVICE}});
    recorder.mutate(OUTSIDE.1, "QueueService/TellOutsideEvent", event).await;

    // A case that comes without an officer is given one.
    cases::open(recorder, PORTAL, 42, Value::Null).await;
    let take_over = json!({"case_id": case});
    recorder.mutate("operator/officer-16", "CaseService/TakeOverCase", take_over).await;

    // A window on a break, one that is closed, one whose workstation is lost.
    recorder.mutate(OFFICER, "QueueService/OpenWindow", open("4")).await;
    let pause = json!({"office": OFFICE, "window": "4", "minutes": 60});
    recorder.mutate(OFFICER, "QueueService/StartBreak", pause).await;
    recorder.mutate(OFFICER, "QueueService/OpenWindow", open("6")).await;
    recorder.mutate(OFFICER, "QueueService/CloseWindow", open("6")).await;
    drop(station);
    eventually("the workstation is lost", PATIENCE, async || {
        let read = recorder.read(OFFICER, "QueueService/ListDesks", open("3")).await;
        if read["desks"][0]["unattended"] == true { Ok(()) } else { Err(read.to_string()) }
    })
    .await;
}

/// Plays the queue operations that are available at feature level 1.
pub async fn plain(recorder: &Recorder<'_>) {
    for window in ["1", "2", "3"] {
        take(recorder, OFFICER, Value::Null).await;
        let next = json!({"office": OFFICE, "window": window});
        let called = reference(&recorder.mutate(OFFICER, "QueueService/CallNext", next).await);
        if window != "3" {
            at(recorder, window, &called, "BeginService", Value::Null).await;
        }
        if window == "1" {
            at(recorder, window, &called, "FinishService", Value::Null).await;
        }
    }
    let waits = take(recorder, KIOSK, Value::Null).await;
    cases::open(recorder, OFFICER, 40, json!({"ticket": waits})).await;
}
