//! Test fixtures for cases that have a receipt, and for the quality ratings that visitors give them.

use crate::{PATIENCE, desk, desk::Desk, eventually, people};
use okno_client::v1::{self as proto, advance_case_request::Step};

/// An accepted case of the quiet office, with its number and code. `phone` is its applicant's.
pub async fn accepted(officer: &Desk, visitor: u32, phone: &str) -> proto::Case {
    let contact = Some(proto::Contact { phone: phone.into(), ..Default::default() });
    let kind = Some(proto::applicant::Kind::Person(proto::Person { contact, ..people::person(visitor) }));
    let request = proto::OpenCaseRequest {
        applicants: vec![proto::Applicant { kind, ..Default::default() }],
        ..desk::open(people::QUIET_OFFICE, visitor)
    };
    let id = officer.call(request).await.expect("a case").case_id;
    officer.step(&id, Step::Accept(Default::default())).await.expect("accepted");
    eventually("the number of the case", PATIENCE, async || match officer.case(&id).await {
        Ok(case) if !case.number.is_empty() => Ok(case),
        other => Err(other),
    })
    .await
}

pub async fn make_ready(officer: &Desk, case: &proto::Case) {
    let sent = Step::SendToAuthority(Default::default());
    for step in [sent, Step::ReceiveResult(Default::default()), Step::MakeReady(Default::default())] {
        officer.step(&case.case_id, step).await.expect("a step");
    }
}

/// A case whose result was handed over.
pub async fn issued(officer: &Desk, visitor: u32) -> proto::Case {
    let case = accepted(officer, visitor, "").await;
    make_ready(officer, &case).await;
    let issue = proto::IssueStep { received_by: "заявитель".into(), paper_copy: false, party_id: 0 };
    officer.step(&case.case_id, Step::Issue(issue)).await.expect("issued");
    case
}

pub fn receipt(case: &proto::Case) -> Option<proto::Receipt> {
    Some(proto::Receipt { number: case.number.clone(), code: case.receipt_code.clone() })
}

pub fn rating(case: &proto::Case, marks: [u32; 5], phone: &str) -> proto::GiveMarkRequest {
    let [time, queue, staff, comfort, information] = marks;
    let marks = Some(proto::QualityMarks { time, queue, staff, comfort, information });
    proto::GiveMarkRequest { meta: None, receipt: receipt(case), marks, phone: phone.into() }
}

/// Builds a request that loads the shipped rating rules, with all commented-out examples enabled, for the
/// quiet office and the test service.
pub fn rating_rules() -> proto::LoadMarkRulesRequest {
    let lines = include_str!("../../../ops/marks/rules.toml").lines();
    let lines =
        lines.map(|line| line.strip_prefix('#').filter(|rest| !rest.starts_with(' ')).unwrap_or(line));
    let text = lines.collect::<Vec<_>>().join("\n");
    let text = text.replace("\"c1\"", people::QUIET_OFFICE).replace("sfr.snils", people::SERVICE);
    proto::LoadMarkRulesRequest { meta: None, text, dry_run: false }
}

/// Builds a request for the rating summary from yesterday to tomorrow in UTC, which includes any office's
/// current day.
pub fn rating_summary(office: &str) -> proto::GetMarkSummaryRequest {
    let today = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC).date();
    let [from, to] = [today.yesterday(), today.tomorrow()].map(|day| day.expect("a day").to_string());
    proto::GetMarkSummaryRequest { read: None, office: office.into(), from, to }
}
