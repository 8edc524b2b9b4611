//! The queries whose responses are recorded before a release's node is stopped for good.

use crate::{
    cases::OFFICER,
    hall::{TODAY, TOMORROW, YESTERDAY},
    recorder::Recorder,
};
use okno_e2e::{
    channel::CHANNEL,
    people::{self, BUSY_OFFICE, QUIET_OFFICE as OFFICE},
    released::{RecordedCall, RecordedExchange},
};
use serde_json::{Value, json};

const ADMIN: &str = "admin/dev";

/// Runs all queries. `young` omits those that need a feature level above 1.
pub async fn all(recorder: &Recorder<'_>, young: bool) -> Vec<RecordedExchange> {
    let mut answers = Vec::new();
    let mut questions = base_queries(young);
    if !young {
        questions.extend(channel(recorder).await);
    }
    questions.extend(cases(recorder, young).await);
    for question in questions {
        answers.push(recorder.query(&question).await);
    }
    answers
}

/// Returns the queries for the catalogue, the directory, the system journal and the queue.
fn base_queries(young: bool) -> Vec<RecordedCall> {
    let admin = |method: &str, request: Value| RecordedCall::new(ADMIN, method, request);
    let queue =
        |method: &str, request: Value| RecordedCall::new(OFFICER, &format!("QueueService/{method}"), request);
    let mut all = vec![
        admin("CatalogueService/ListServices", json!({"page_size": 200})),
        admin("CatalogueService/GetService", json!({"code": people::SERVICE})),
        admin("CatalogueService/GetCalendar", json!({"year": 2026})),
        admin("DirectoryService/ListOffices", json!({})),
        admin("DirectoryService/GetOffice", json!({"code": OFFICE})),
        admin("DirectoryService/ListWindows", json!({"office": BUSY_OFFICE})),
        admin("DirectoryService/ListPeople", json!({})),
        admin("DirectoryService/GetPerson", json!({"person_id": "lipova"})),
        admin("ClusterService/ListSystemEvents", json!({})),
        queue("ListTickets", json!({"office": OFFICE, "page_size": 500})),
    ];
    if young {
        return all;
    }
    all.push(admin("DirectoryService/GetQueueSettings", json!({"office": OFFICE})));
    all.push(queue("ListDesks", json!({"office": OFFICE})));
    all.push(queue("ListBookings", json!({"office": OFFICE})));
    all.push(queue("ListSlots", json!({"office": OFFICE, "service": people::SERVICE, "day": TOMORROW})));
    for (from, to) in [(YESTERDAY, YESTERDAY), (TODAY, TODAY), (YESTERDAY, TODAY)] {
        all.push(queue("GetQueueStatistics", json!({"office": OFFICE, "from": from, "to": to})));
    }
    all.push(queue("WatchQueue", json!({"office": OFFICE})));
    let mut board = queue("WatchBoard", json!({"office": OFFICE}));
    board.at_most = Some(1);
    all.push(board);
    all
}

async fn channel(recorder: &Recorder<'_>) -> Vec<RecordedCall> {
    let query =
        |method: &str, request: Value| RecordedCall::new(ADMIN, &format!("ChannelService/{method}"), request);
    let (dead, parked) = (
        query("ListDeadLetters", json!({"channel": CHANNEL})),
        query("ListParkedLetters", json!({"channel": CHANNEL})),
    );
    let mut all = vec![query("ListChannels", json!({})), query("ShowChannel", json!({"channel": CHANNEL}))];
    for letter in list(&recorder.query(&dead).await.answers[0], "letters") {
        for body in list(letter, "received") {
            let attempt = json!({"message_id": letter["message_id"], "body": body["number"]});
            all.push(query("GetChannelBody", json!({"channel": CHANNEL, "attempt": attempt})));
        }
    }
    for letter in list(&recorder.query(&parked).await.answers[0], "letters") {
        all.push(query("GetChannelBody", json!({"channel": CHANNEL, "letter": letter["number"]})));
    }
    all.extend([dead, parked]);
    all
}

/// The lists of cases, and each with its history and every body it has sent or received.
async fn cases(recorder: &Recorder<'_>, young: bool) -> Vec<RecordedCall> {
    let query = |method: &str, request: Value| RecordedCall::new(OFFICER, method, request);
    let by_office = json!({"filter": {"office": {"office": OFFICE}}, "page_size": 200});
    let by_state =
        json!({"filter": {"office": {"office": OFFICE, "state": "CASE_STATE_SUSPENDED"}}, "page_size": 200});
    let by_deadline = json!({"filter": {"deadline": {"office": OFFICE}}, "page_size": 200});
    let by_applicant = json!({"filter": {"applicant": people::snils(6)}, "page_size": 200});
    let mut all: Vec<RecordedCall> = [by_office, by_state, by_deadline, by_applicant]
        .map(|request| query("CaseService/ListCases", request))
        .into();
    for case in list(&recorder.query(&all[0]).await.answers[0], "cases") {
        let case = json!({"case_id": case["case_id"]});
        all.push(query("CaseService/GetCase", case.clone()));
        all.push(query("CaseService/GetCaseHistory", case.clone()));
        if young {
            continue;
        }
        let exchanges = query("ExchangeService/ListExchanges", case.clone());
        let answer = recorder.query(&exchanges).await.answers.remove(0);
        all.push(exchanges);
        let mut bodies: Vec<&Value> = Vec::new();
        for exchange in list(&answer, "exchanges") {
            bodies.extend([&exchange["sent"], &exchange["received"]]);
            bodies.extend(list(exchange, "others"));
        }
        bodies.extend(list(&answer, "letters").iter().map(|letter| &letter["body"]));
        for body in bodies.into_iter().filter(|body| !body.is_null()) {
            let request = json!({"case_id": case["case_id"], "body": body});
            all.push(query("ExchangeService/GetMessageBody", request));
        }
    }
    all
}

fn list<'a>(answer: &'a Value, name: &str) -> &'a [Value] {
    answer[name].as_array().map(Vec::as_slice).unwrap_or_default()
}
