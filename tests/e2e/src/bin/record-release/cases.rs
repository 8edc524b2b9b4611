//! Cases of made-up people: some that have grown old, and some in every state.

use crate::recorder::Recorder;
use okno_e2e::{PATIENCE, eventually, people};
use serde_json::{Value, json};

pub const OFFICER: &str = "operator/lipova";
/// Without these a case of [`people::SERVICE`] is not accepted.
const DOCUMENTS: [&str; 3] = ["application", "passport", "title"];

/// The sequence of steps for each of today's cases.
const HISTORIES: [&[&str]; 18] = [
    &[],
    &["accept"],
    &["accept", "ask"],
    &["accept", "ask", "answered"],
    &["accept", "send"],
    &["accept", "send", "suspend"],
    &["accept", "send", "suspend", "resume"],
    &["accept", "ask", "suspend"],
    &["accept", "send", "result"],
    &["accept", "send", "refusal"],
    &["accept", "send", "result", "ready"],
    &["accept", "send", "refusal", "ready"],
    &["accept", "send", "result", "ready", "issue"],
    &["withdraw"],
    &["accept", "withdraw"],
    &["accept", "send", "result", "ready", "unclaimed"],
    &["accept", "send", "result", "ready", "unclaimed", "issue"],
    &["accept", "send", "result", "ready", "issue", "archive"],
];

fn step(name: &str) -> Value {
    match name {
        "accept" => json!({"accept": {}}),
        "ask" => {
            json!({"request_interagency": {"authority": "fns", "subject": "Сведения об уплате пошлины"}})
        }
        "answered" => json!({"interagency_answered": {"number": 1, "answer": "Уплачено"}}),
        "send" => json!({"send_to_authority": {"register_number": "Р-17"}}),
        "suspend" => {
            json!({"suspend": {"reason": "registrar", "term": {"days": 5, "kind": "DAY_KIND_CALENDAR"}}})
        }
        "resume" => json!({"resume": {"note": "Причина устранена"}}),
        "result" => json!({"receive_result": {"reference": "99-0-1/2026", "note": "Бумажный"}}),
        "refusal" => {
            json!({"receive_refusal": {"reason": "Нет согласия супруга", "reference": "99-0-2/2026"}})
        }
        "ready" => json!({"make_ready": {"note": "Полка 3"}}),
        "issue" => json!({"issue": {"received_by": "Пример Пётр Петрович", "paper_copy": true}}),
        "withdraw" => json!({"withdraw": {"reason": "Передумал"}}),
        "unclaimed" => json!({"mark_unclaimed": {}}),
        "archive" => json!({"archive": {}}),
        other => panic!("no step is called {other}"),
    }
}

/// Returns fictitious applicant number `n`, cycling through the kinds of applicants. All check digits are
/// valid.
fn applicant(n: u32) -> Value {
    let name = json!({"last_name": "Пример", "first_name": "Пётр", "middle_name": "Петрович"});
    let contact = json!({"phone": "+70000000000", "address": "Вымышленск, ул. Тихая, 1"});
    let identity = json!({"kind": "passport", "series": "0000", "number": format!("{n:06}"),
        "issued_on": "2010-03-01", "issued_by": "Вымышленным отделом"});
    let abroad = json!({"kind": "foreign_passport", "number": format!("X{n:06}")});
    let person = json!({"person": {"name": name, "birth_date": "1980-02-29", "snils": people::snils(n),
        "inn": "990000000115", "identity": identity, "contact": contact}});
    match n % 6 {
        1 => json!({"foreign_person": {"name": name, "birth_date": "1990-01-31", "citizenship": "BLR",
            "identity": abroad, "contact": contact}}),
        2 => json!({"sole_trader": {"name": name, "inn": "990000000115", "ogrnip": "399990000000002",
            "contact": contact}}),
        3 => json!({"legal_entity": {"name": "ООО «Вымысел»", "inn": "9900000017", "kpp": "990001001",
            "ogrn": "1999900000000", "head": name, "head_position": "директор", "contact": contact}}),
        4 => json!({"foreign_entity_representative": {"name": name, "identity": identity,
            "organisation": "Made-up Ltd", "country": "BLR", "registration_number": "000001",
            "authority": {"number": "1", "issued_on": "2026-01-12", "valid_until": "2027-01-11",
                "certified_by": "Вымышленный нотариус"}, "contact": contact}}),
        5 => json!({"authorised_representative": {"name": name, "snils": people::snils(n),
            "identity": identity, "authority": {"number": "2", "issued_on": "2026-01-12",
                "certified_by": "Вымышленный нотариус"}, "contact": contact, "principal": person}}),
        _ => person,
    }
}

/// A draft with its documents; `more` is added to the request.
pub async fn open(recorder: &Recorder<'_>, who: &str, n: u32, more: Value) -> String {
    let mut request = json!({"office": people::QUIET_OFFICE, "service": people::SERVICE,
        "applicants": [applicant(n)], "note": format!("Дело {n}")});
    request.as_object_mut().expect("an object").extend(more.as_object().cloned().unwrap_or_default());
    let opened = recorder.mutate(who, "CaseService/OpenCase", request).await;
    let case = opened["case_id"].as_str().expect("an id").to_owned();
    for kind in DOCUMENTS {
        let document = json!({"case_id": case, "kind": kind, "form": "DOCUMENT_FORM_ORIGINAL", "sheets": 2,
            "reference": "0000 000001 от 2010-03-01", "note": "Без исправлений"});
        recorder.mutate(who, "CaseService/AddDocument", document).await;
    }
    case
}

pub async fn advance(recorder: &Recorder<'_>, case: &str, steps: &[&str]) {
    for name in steps {
        let mut request = step(name);
        request["case_id"] = case.into();
        recorder.mutate(OFFICER, "CaseService/AdvanceCase", request).await;
    }
}

/// Creates the first day's cases: one never decided, one never resumed and one abandoned as a draft.
pub async fn long_ago(recorder: &Recorder<'_>) -> [String; 3] {
    let late = open(recorder, OFFICER, 100, Value::Null).await;
    advance(recorder, &late, &["accept", "send"]).await;
    let suspended = open(recorder, OFFICER, 101, Value::Null).await;
    advance(recorder, &suspended, &["accept", "send", "suspend"]).await;
    let draft = open(recorder, OFFICER, 102, Value::Null).await;
    let number = json!({"case_id": draft, "document_number": 3});
    recorder.mutate(OFFICER, "CaseService/RemoveDocument", number).await;
    [late, suspended, draft]
}

/// Waits until timers have flagged the old cases' deadline and suspension as over.
pub async fn have_aged(recorder: &Recorder<'_>, [late, suspended, _]: &[String; 3]) {
    eventually("the cases are marked", PATIENCE, async || {
        let mut cases = Vec::new();
        for case in [late, suspended] {
            let read = recorder.read(OFFICER, "CaseService/GetCase", json!({"case_id": case})).await;
            cases.push(read["case"].clone());
        }
        let flags = (&cases[0]["deadline"]["passed"], &cases[1]["suspension_over"]);
        if flags == (&json!(true), &json!(true)) { Ok(()) } else { Err(format!("{flags:?}")) }
    })
    .await;
}

pub async fn in_every_state(recorder: &Recorder<'_>) {
    for (n, steps) in (1..).zip(HISTORIES) {
        let case = open(recorder, OFFICER, n, Value::Null).await;
        advance(recorder, &case, steps).await;
    }
}
