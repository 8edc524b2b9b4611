//! Tests that the data of every recorded release opens intact, gives the same responses and supports further
//! work (`tests/e2e/data/released/`).
//!
//! The data is opened at the time when it was recorded, in the middle of a working day, and again weeks
//! later.

use flate2::read::GzDecoder;
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, binary},
    desk, eventually,
    files::TestFile,
    people,
    people::QUIET_OFFICE as OFFICE,
    plan::Plan,
    released::{self, Callers, Record, RecordedCall, RecordedExchange},
};
use proto::{CaseState, TicketState, advance_case_request::Step};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
    time::Duration,
};
use tonic::Code;

const RUN_MAX: Duration = Duration::from_secs(300);
/// The feature level of 636c2b4.
const RELEASED_LEVEL: u32 = 3;
/// How long the reply to a mutating call is remembered, in seconds.
const REMEMBERED_S: u64 = 7 * 24 * 3_600;
/// Maximum number of differences reported for one release.
const REPORTED_MAX: usize = 20;

#[tokio::test]
async fn data_from_393d636_is_intact_and_usable() {
    data_is_intact_and_usable("393d636", 11).await;
}

/// The digest of a sheet from below level 12 may be a release's, so a different one proves no change.
#[tokio::test]
async fn a_receipt_from_before_the_raise_is_never_called_outdated() {
    let release = Release::open("393d636");
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    let (officer, case_id) = (cluster.officer(), case_that_is(&cluster, CaseState::Accepted).await);
    let print = proto::PrintCaseFormRequest {
        case_id: case_id.clone(),
        form: "receipt".into(),
        ..Default::default()
    };
    eventually("the receipt is stored", PATIENCE, async || {
        let made = officer.call(print.clone()).await.map_err(|error| error.to_string())?;
        made.print.ok_or(made.not_kept)
    })
    .await;
    officer.add(&case_id, "дополнение").await.expect("a document");
    let prints = officer.call(proto::ListPrintsRequest { case_id, read: None }).await.expect("listed").prints;
    assert!(!prints.is_empty() && prints.iter().all(|print| !print.outdated), "{prints:?}");
}

#[tokio::test]
async fn data_from_4d322a4_is_intact_and_usable() {
    data_is_intact_and_usable("4d322a4", 10).await;
}

#[tokio::test]
async fn data_from_98415a4_is_intact_and_usable() {
    data_is_intact_and_usable("98415a4", 9).await;
}

#[tokio::test]
async fn data_from_8841e53_is_intact_and_usable() {
    data_is_intact_and_usable("8841e53", 8).await;
}

async fn data_is_intact_and_usable(name: &str, level: u32) {
    let release = Release::open(name);
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    assert_eq!(cluster.status(1).await.expect("it serves").level, level, "the release's feature level");
    release.assert_answers(&cluster, name).await;
    cases_go_on(&cluster).await;
    the_queue_goes_on(&cluster).await;
    the_channel_goes_on(&cluster, &release.answers).await;
    let file = TestFile::new(1, 100_000);
    file.upload(&cluster.officer()).await.expect("the release's level has files");
    cluster.assert_files(&[file]).await;
    super::deadlines::survive_the_migrations(&cluster).await;
    assert!(cluster.terminate(1).await.success());
    cluster.assert_verified(1);
    weeks_later(&mut cluster).await;
    super::erasure::every_case_can_be_erased(&mut cluster).await;
}

#[tokio::test]
async fn the_privacy_search_warns_of_its_gap_until_the_level_is_raised() {
    let release = Release::open("393d636");
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    let warns = async || {
        let found = okno_e2e::members::oknoctl(&cluster, &["privacy", "find", "Образцова"]).await;
        assert_eq!(found.code, 0, "{}", found.error);
        let caveat = found.answer["caveat"].as_str().unwrap_or_default();
        assert!(found.error.ends_with(caveat), "{}", found.error);
        !found.error.is_empty()
    };
    assert!(warns().await);
    cluster.admin().call(proto::RaiseLevelRequest::default()).await.expect("the only member knows the level");
    assert!(!warns().await);
    let unknown = okno_e2e::members::oknoctl(&cluster, &["privacy", "find", "0000 987654"]).await;
    let caveat = unknown.answer["caveat"].as_str().unwrap_or_default();
    assert!(
        !caveat.is_empty() && unknown.error.ends_with(caveat),
        "a number that finds nothing proves nothing: {}",
        unknown.error
    );
}

#[tokio::test]
async fn a_portal_of_8841e53_keeps_its_rights_under_an_alarm_until_it_is_narrowed() {
    let release = Release::open("8841e53");
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    let (admin, portal) = (cluster.admin(), cluster.desk("portal", "region"));
    let foreign = channel::accepted_case(&cluster.officer(), 77).await.expect("a case from a window");
    let own = portal.open(78).await.expect("its own case");
    portal.case(&foreign).await.expect("at the release's level");
    let alarm_is = async |active: bool| {
        eventually("the alarm follows the mode", PATIENCE, async || {
            let alarms = admin.call(proto::ListAlarmsRequest {}).await.expect("alarms").alarms;
            if alarms.iter().any(|alarm| alarm.kind == "ACCESS_LEGACY") == active {
                Ok(())
            } else {
                Err(alarms)
            }
        })
        .await;
    };

    admin.call(proto::RaiseLevelRequest::default()).await.expect("the only member knows the level");
    alarm_is(true).await;
    portal.add(&foreign, "с портала").await.expect("it has its released rights");
    let listed = admin.call(proto::ListGrantsRequest::default()).await.expect("the grants");
    assert_eq!(listed.mode(), proto::AccessMode::Legacy);
    assert!(
        listed.unlisted.iter().any(|caller| caller.kind == "portal" && caller.id == "region"),
        "{listed:?}"
    );

    let switch = |mode: proto::AccessMode| proto::SetAccessModeRequest { meta: None, mode: mode.into() };
    admin.call(switch(proto::AccessMode::Strict)).await.expect("strict");
    alarm_is(false).await;
    assert_eq!(portal.case(&foreign).await.expect_err("not its case").reason(), "CASE_UNKNOWN");
    portal.add(&own, "с портала").await.expect("its own case");

    admin.call(switch(proto::AccessMode::Legacy)).await.expect("legacy");
    portal.case(&foreign).await.expect("one switch brings the old rights back");
    let actions = vec!["read-cases".to_owned()];
    let grant = proto::Grant { kind: "portal".into(), id: "region".into(), actions, ..Default::default() };
    admin.call(proto::PutGrantRequest { meta: None, grant: Some(grant) }).await.expect("a grant");
    assert_eq!(
        portal.case(&foreign).await.expect_err("a grant applies in both modes").reason(),
        "CASE_UNKNOWN"
    );
    alarm_is(true).await;
}

#[tokio::test]
async fn data_from_636c2b4_is_intact_and_usable() {
    let release = Release::open("636c2b4");
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    release.assert_answers(&cluster, "636c2b4").await;
    cases_go_on(&cluster).await;
    the_queue_goes_on(&cluster).await;
    the_channel_goes_on(&cluster, &release.answers).await;
    a_receipt_prints_before_the_level_is_raised(&cluster).await;
    crate::support::submission::converges(&cluster.officer(), OFFICE, Vec::new()).await;
    let paper = TestFile::new(1, 100_000);
    let early = paper.upload(&cluster.officer()).await.expect_err("the release could not read its commit");
    assert_eq!(early.reason(), "FEATURE_LEVEL_LOW", "{early}");
    older_cases_get_numbers(&cluster).await;
    paper.upload(&cluster.officer()).await.expect("the level is raised");
    cluster.assert_files(&[paper]).await;
    super::deadlines::survive_the_migrations(&cluster).await;
    assert!(cluster.terminate(1).await.success());
    cluster.assert_verified(1);
    weeks_later(&mut cluster).await;
    super::erasure::every_case_can_be_erased(&mut cluster).await;
}

/// A cluster that was stopped within its first second stayed below its release's feature level. The level is
/// raised before it takes work.
#[tokio::test]
async fn data_from_the_first_second_of_636c2b4_is_upgraded_and_usable() {
    let release = Release::open("636c2b4-young");
    if !release.at_its_time().await {
        return;
    }
    let mut cluster = release.unpacked();
    cluster.start_all();
    cluster.wait_ready().await;
    let level = cluster.status(1).await.expect("it serves").level;
    assert!(level >= RELEASED_LEVEL, "{level}");
    release.assert_answers(&cluster, "636c2b4").await;
    let officer = cluster.officer();
    let ticket = officer.take_ticket(OFFICE, people::SERVICE).await.expect("a ticket");
    // This command needs the release's feature level.
    assert_eq!(call_number(&officer, &ticket, "1").await.number, ticket.number);
    assert!(cluster.terminate(1).await.success());
    cluster.assert_verified(1);
}

/// A folder of `tests/e2e/data/released/`.
struct Release {
    folder: PathBuf,
    record: Record,
    answers: Vec<RecordedExchange>,
}

impl Release {
    fn open(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released").join(name);
        let text = |file: &str| fs::read_to_string(folder.join(file)).expect("a committed file");
        let record = serde_json::from_str(&text("record.json")).expect("a record");
        let answers = text("answers.jsonl");
        let answers = answers.lines().map(|line| serde_json::from_str(line).expect("an answer")).collect();
        Self { record, answers, folder }
    }

    /// Returns true if this process's clock is set to the recording's time. Otherwise it reruns the current
    /// test in such a process, asserts that it passed and returns false.
    async fn at_its_time(&self) -> bool {
        if released::has_own_clock() {
            return true;
        }
        // The test harness names the thread after the test.
        let test = std::thread::current().name().expect("a test's thread has a name").to_owned();
        let again = ["--exact", &test, "--nocapture"];
        let output = released::at(self.record.moment, &again, RUN_MAX).await;
        let output = output.unwrap_or_else(|output| panic!("{output}"));
        assert!(output.contains("ok. 1 passed"), "{test} did not run: {output}");
        false
    }

    /// Prepares a one-node cluster on a copy of the data, and checks that today's `okno verify` reports what
    /// the release's did.
    fn unpacked(&self) -> Cluster {
        let cluster = Cluster::prepare_as(&Plan::of(1));
        let data = &cluster.entry(1).data;
        fs::remove_dir_all(data).expect("what was prepared goes");
        let packed = File::open(self.folder.join("data.tar.gz")).expect("a committed file");
        let into = data.parent().expect("a node has a folder");
        tar::Archive::new(GzDecoder::new(packed)).unpack(into).expect("unpacked");
        let verified = released::verified(&binary(), data);
        assert_eq!(released::difference(&self.record.verified, &verified), None);
        let id = self.record.verified["cluster"].as_str().expect("an id");
        cluster.set_of(1, "cluster", "id", id);
        cluster
    }

    /// Returns true if a recorded mutation is over a week old, so that its replay is refused.
    fn has_forgotten(&self, question: &RecordedCall) -> bool {
        let id = question.request["meta"]["request_id"].as_str();
        let made = id.and_then(|id| id.parse::<uuid::Uuid>().ok()?.get_timestamp());
        made.is_some_and(|made| {
            made.to_unix().0 + REMEMBERED_S < self.record.moment.as_second().unsigned_abs()
        })
    }

    /// Replays all recorded calls and compares the responses. Mutations use their original request ids, so
    /// they change nothing.
    async fn assert_answers(&self, cluster: &Cluster, contracts: &str) {
        let callers = Callers::new(cluster, released::contracts(contracts));
        let mut differences = Vec::new();
        for RecordedExchange { question, answers } in &self.answers {
            let now = callers.call(question).await;
            let difference = match now {
                Err(status) if self.has_forgotten(question) => {
                    assert_eq!(status.code(), Code::FailedPrecondition, "{question:?}: {status}");
                    None
                }
                Err(status) => Some(format!(": {status}")),
                Ok(now) => released::difference(&answers.clone().into(), &now.into()),
            };
            differences.extend(difference.map(|text| format!("{question:?}{text}")));
        }
        let reported = &differences[..differences.len().min(REPORTED_MAX)];
        let (count, all) = (differences.len(), self.answers.len());
        assert!(differences.is_empty(), "{count} of {all} answers differ:\n{}", reported.join("\n"));
    }
}

/// A case of the office in this state.
async fn case_that_is(cluster: &Cluster, state: CaseState) -> String {
    let by = proto::case_filter::OfficeFilter { office: OFFICE.into(), state: state.into() };
    let request = proto::ListCasesRequest {
        filter: Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(by)) }),
        ..proto::ListCasesRequest::default()
    };
    let listed = cluster.officer().call(request).await.expect("listed");
    listed.cases.first().expect("the release left one in every state").case_id.clone()
}

async fn cases_go_on(cluster: &Cluster) {
    let officer = cluster.officer();
    let case = case_that_is(cluster, CaseState::AtAuthority).await;
    let before = officer.case(&case).await.expect("it is there");
    officer.add(&case, "дополнение").await.expect("a document");
    for step in [
        Step::ReceiveResult(proto::ReceiveResultStep {
            reference: "99-0-3/2026".into(),
            note: String::new(),
        }),
        Step::MakeReady(proto::MakeReadyStep::default()),
        Step::Issue(proto::IssueStep {
            received_by: "Пример Пётр Петрович".into(),
            paper_copy: false,
            party_id: 0,
        }),
    ] {
        officer.step(&case, step).await.expect("a step");
    }
    let after = officer.case(&case).await.expect("it is there");
    assert_eq!(after.state(), CaseState::Issued);
    assert_eq!(after.documents[..before.documents.len()], before.documents);
    assert_eq!(after.steps[..before.steps.len()], before.steps);
    assert_eq!(
        (after.documents.len(), after.steps.len()),
        (before.documents.len() + 1, before.steps.len() + 3)
    );
}

async fn call_number(officer: &desk::Desk, ticket: &proto::Ticket, window: &str) -> proto::Ticket {
    let call = proto::CallNumberRequest {
        office: OFFICE.into(),
        window: window.into(),
        ticket: Some(desk::reference(ticket)),
        ..proto::CallNumberRequest::default()
    };
    officer.call(call).await.expect("called").ticket.expect("a ticket")
}

async fn the_queue_goes_on(cluster: &Cluster) {
    let officer = cluster.officer();
    let tickets = officer.tickets(OFFICE).await.expect("listed");
    let one = |state: TicketState, window: &str| {
        let mut found = tickets.iter().filter(|ticket| ticket.state() == state && ticket.window == window);
        found.next().expect("the release left one").clone()
    };
    let finished = officer.finish(&one(TicketState::InService, "1"), "1").await.expect("finished");
    assert_eq!(finished.state(), TicketState::Finished);
    let called = one(TicketState::Called, "2");
    officer.begin(&called, "2").await.expect("the visitor came");
    // Who was sent to a window is called there; another window calls others.
    let sent = tickets.iter().find(|ticket| ticket.bound_window == "5").expect("the release sent one there");
    let called = call_number(&officer, sent, "5").await;
    assert_eq!((called.state(), &called.window[..]), (TicketState::Called, "5"));
    let next = officer.call_next(OFFICE, "1").await.expect("somebody waits");
    assert!(next.bound_window.is_empty(), "{next:?}");
    officer.begin(&next, "1").await.expect("the visitor came");
    officer.finish(&next, "1").await.expect("finished");

    let ticket = officer.take_ticket(OFFICE, people::SERVICE).await.expect("a ticket");
    assert!(tickets.iter().all(|before| before.number != ticket.number), "{} is used twice", ticket.number);
    let day = (released::now().to_zoned_datetime(jiff::tz::TimeZone::UTC).date() + jiff::ToSpan::days(1))
        .to_string();
    let slots = proto::ListSlotsRequest {
        office: OFFICE.into(),
        service: people::SERVICE.into(),
        day: day.clone(),
        ..proto::ListSlotsRequest::default()
    };
    let slot = officer.call(slots).await.expect("slots").slots.pop().expect("a free one");
    let book = proto::BookSlotRequest {
        office: OFFICE.into(),
        purpose: proto::VisitPurpose::Apply.into(),
        service: people::SERVICE.into(),
        slot: Some(slot),
        ..proto::BookSlotRequest::default()
    };
    let booked = officer.call(book).await.expect("booked").booking;
    let bookings = proto::ListBookingsRequest { office: OFFICE.into(), day, ..Default::default() };
    let bookings = officer.call(bookings).await.expect("listed").bookings;
    assert_eq!(bookings.len(), 2, "the release's own and this one");
    assert!(bookings.contains(&booked.expect("a booking")));
}

/// Checks that a connector can finish the delivery that the release dispatched, and then the waiting
/// messages.
async fn the_channel_goes_on(cluster: &Cluster, answers: &[RecordedExchange]) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    let before = channel::stats(&admin).await.expect("figures");
    assert_eq!((before.live, before.out, before.dead), (3, 1, 1), "{before:?}");
    let handed = answers.iter().rfind(|answered| answered.question.method == "Connectors/PullMessages");
    let handed = &handed.expect("the release handed messages out").answers[0]["deliveries"][0];
    let text = |name: &str| handed[name].as_str().expect("text").to_owned();
    let held = proto::Delivery { message_id: text("message_id"), token: text("token"), ..Default::default() };
    let connector = channel::connector(cluster, "egrn-1");
    let settle = async |delivery: &proto::Delivery, instance: &str| {
        let mut settle = channel::settle(vec![channel::complete(delivery, b"answer")]);
        settle.instance = instance.into();
        let settled = connector.call(settle).await.expect("settled");
        assert_eq!(settled.results[0].reason, "", "{delivery:?}");
    };
    settle(&held, "one").await;
    let redrive = proto::RedriveDeadLettersRequest {
        channel: channel::CHANNEL.into(),
        oldest: 1,
        ..proto::RedriveDeadLettersRequest::default()
    };
    assert_eq!(admin.call(redrive).await.expect("redriven").moved, 1);
    for _ in 0..3 {
        let delivery = channel::pulled(&connector).await;
        connector.call(channel::acknowledge(&delivery)).await.expect("acknowledged");
        settle(&delivery, "raw").await;
    }
    let after = channel::stats(&admin).await.expect("figures");
    assert_eq!((after.live, after.dead, after.ended_total), (0, 0, before.ended_total + 4));
    let case = text("case");
    let case = case.strip_prefix("case/").unwrap_or(&case);
    eventually("the case goes on", PATIENCE, async || {
        let state = officer.case(case).await.map_err(|error| error.to_string())?.state();
        if state == CaseState::Accepted { Ok(()) } else { Err(format!("{state:?}")) }
    })
    .await;
    let exchanges = channel::exchanges(&officer, case).await.expect("exchanges").exchanges;
    let received = exchanges[0].received.clone();
    let body = proto::GetMessageBodyRequest { case_id: case.into(), body: received, read: None };
    assert_eq!(&officer.call(body).await.expect("a body").body[..], b"answer");
}

/// Checks that a receipt prints although the feature level is too low to store it.
async fn a_receipt_prints_before_the_level_is_raised(cluster: &Cluster) {
    let officer = cluster.officer();
    let case_id = channel::accepted_case(&officer, 77).await.expect("accepted");
    let request = proto::PrintCaseFormRequest { case_id, form: "receipt".into(), ..Default::default() };
    let made = officer.call(request).await.expect("a receipt");
    assert_eq!((made.print, made.not_kept.as_str()), (None, "FEATURE_LEVEL_LOW"));
    assert!(made.sheet.contains("Расписка о приёме документов"), "{}", made.sheet);
    let ticket =
        proto::RenderTicketRequest { office: OFFICE.into(), number: "Н007".into(), ..Default::default() };
    assert!(officer.call(ticket).await.expect("a ticket").sheet.contains("Н007"));
}

/// Checks that cases opened before case numbers existed get one when the feature level is raised.
async fn older_cases_get_numbers(cluster: &Cluster) {
    cluster.admin().call(proto::RaiseLevelRequest::default()).await.expect("the only member knows the level");
    let officer = cluster.officer();
    let by = proto::case_filter::OfficeFilter { office: OFFICE.into(), ..Default::default() };
    let request = proto::ListCasesRequest {
        filter: Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(by)) }),
        page_size: 200,
        ..proto::ListCasesRequest::default()
    };
    eventually("every accepted case has its number", PATIENCE, async || {
        let cases = officer.call(request.clone()).await.map_err(|error| error.to_string())?.cases;
        let accepted: Vec<_> = cases.iter().filter(|case| case.deadline.is_some()).collect();
        let numbers: BTreeSet<_> = accepted.iter().map(|case| &case.number).collect();
        let done = accepted.len() > 5
            && numbers.len() == accepted.len()
            && accepted.iter().all(|case| case.number.len() == 11);
        if done { Ok(()) } else { Err(format!("{numbers:?} of {}", accepted.len())) }
    })
    .await;
}

/// Checks that, weeks later, the interrupted day ends by itself and a new one begins.
async fn weeks_later(cluster: &mut Cluster) {
    released::set_clock("2027-01-20T04:00:00Z".parse().expect("a moment"));
    cluster.start_all();
    cluster.wait_ready().await;
    let officer = cluster.officer();
    eventually("the day is over", PATIENCE, async || {
        let tickets = officer.tickets(OFFICE).await.map_err(|error| error.to_string())?;
        if tickets.is_empty() { Ok(()) } else { Err(format!("{} tickets", tickets.len())) }
    })
    .await;
    let ticket = officer.take_ticket(OFFICE, people::SERVICE).await.expect("a new day");
    assert_eq!((&ticket.day[..], &ticket.number[..]), ("2027-01-20", "Ж001"));
    let case = officer.open(1).await.expect("a case");
    officer.call(desk::document(&case, "д-1")).await.expect("a document");
    assert!(cluster.terminate(1).await.success());
    cluster.assert_verified(1);
}
