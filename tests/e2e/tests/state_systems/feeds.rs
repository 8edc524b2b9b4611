//! Statuses to the portal and facts to the monitoring (R-I9, R-I12), through connector and emulator, over a pause and a change of leader.

use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    channel,
    cluster::Cluster,
    desk::{self, Desk},
    eventually, http,
    people::{self, QUIET_OFFICE, SERVICE, SERVICE_SUSPENSIONS},
    rig::{self, ANSWERED_WITHIN, CHANNEL, Rig},
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const WINDOW: &str = "1";
/// The types of one visitor's facts, in the order in which they happen.
const VISIT: [&str; 13] = ["4", "2", "3", "34", "5", "9", "8", "25", "11", "18", "17", "22", "23"];

pub async fn switch_on(cluster: &Cluster, module: &str) {
    let text = std::fs::read_to_string(rig::modules().join(module).join("module.toml")).unwrap();
    cluster.admin().call(channel::install(&text.replace("on = false", "on = true"))).await.unwrap();
}

/// Plays a visit in which an application is submitted, and returns the case id.
async fn visit(officer: &Desk, visitor: u32) -> String {
    officer.take_ticket(QUIET_OFFICE, SERVICE).await.unwrap();
    let ticket = officer.call_next(QUIET_OFFICE, WINDOW).await.unwrap();
    officer.begin(&ticket, WINDOW).await.unwrap();
    let (office, reference) = (QUIET_OFFICE.to_owned(), Some(desk::reference(&ticket)));
    let consultation = v1::RecordConsultationRequest {
        office,
        ticket: reference.clone(),
        service: SERVICE.into(),
        ..Default::default()
    };
    officer.call(consultation).await.unwrap();
    let open = v1::OpenCaseRequest { ticket: reference, ..desk::open(QUIET_OFFICE, visitor) };
    let case = officer.call(open).await.unwrap().case_id;
    for kind in ["application", "passport", "title"] {
        officer
            .call(v1::AddDocumentRequest { kind: kind.into(), ..desk::document(&case, "д-1") })
            .await
            .unwrap();
    }
    officer.step(&case, Step::Accept(v1::AcceptStep {})).await.unwrap();
    officer.finish(&ticket, WINDOW).await.unwrap();
    case
}

async fn to_the_end(officer: &Desk, case: &str) {
    let steps = [
        Step::Suspend(v1::SuspendStep { reason: SERVICE_SUSPENSIONS[0].into(), ..Default::default() }),
        Step::Resume(Default::default()),
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
        Step::Issue(v1::IssueStep { received_by: "заявитель".into(), ..Default::default() }),
    ];
    for step in steps {
        officer.step(case, step).await.unwrap();
    }
}

/// Returns the XML of the messages with this root element that the emulator accepted, oldest first, after the
/// SMEV transform.
async fn accepted_xml(rig: &Rig, root: &str) -> Vec<String> {
    let received = rig.received().await;
    let good = received.iter().filter(|one| one["root"] == root && one["fault"] == "");
    good.map(|one| one["xml"].as_str().unwrap().to_owned()).collect()
}

fn between<'a>(xml: &'a str, before: &str, after: char) -> &'a str {
    xml.split_once(before).and_then(|(_, rest)| rest.split(after).next()).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_are_published_once_and_in_order_across_a_pause_and_leader_change() {
    let (mut cluster, mut rig) = Rig::start(3).await;
    rig.kill_connector();
    let targets = format!("epgu.targets.'{SERVICE}' = '10000000001'");
    rig.set("kinds", "settings", targets.parse::<toml::Table>().unwrap());
    rig.start_connector();
    let (officer, admin) = (cluster.officer(), cluster.admin());
    // The feeds are off by default, so nothing about this visitor is ever sent.
    visit(&officer, 1).await;
    switch_on(&cluster, "mdm").await;
    switch_on(&cluster, "epgu").await;

    // A paused channel holds nobody up.
    let pause =
        v1::PauseChannelRequest { meta: None, channel: CHANNEL.into(), reason: "работы".into() };
    admin.call(pause).await.unwrap();
    let mut cases = vec![visit(&officer, 2).await, visit(&officer, 3).await];
    to_the_end(&officer, &cases[0]).await;
    assert_eq!(rig.received().await.len(), 0);
    admin.call(v1::ResumeChannelRequest { meta: None, channel: CHANNEL.into() }).await.unwrap();

    // The leader dies with messages under way, and with steps that it has had no time to read.
    rig.counted("requests", 4).await;
    let leader = cluster.leader().await;
    cases.push(visit(&officer, 4).await);
    cluster.kill(leader);
    cluster.leader().await;
    to_the_end(&officer, &cases[1]).await;

    // The monitoring refuses one fact: it waits for a person.
    let refusal = json!({ "do": "answer", "with": "access-denied", "matching": "type=\"22\"" });
    rig.order(refusal).await;
    to_the_end(&officer, &cases[2]).await;
    let dead = eventually("a dead letter", ANSWERED_WITHIN, async || {
        let list = v1::ListDeadLettersRequest { channel: CHANNEL.into(), ..Default::default() };
        admin.call(list).await.map_err(|error| error.to_string())?.letters.pop().ok_or("none".to_owned())
    })
    .await;
    assert!(dead.message_id.starts_with("facts-") && dead.subject.starts_with("service-ended"), "{dead:?}");
    admin
        .call(v1::RedriveDeadLettersRequest { channel: CHANNEL.into(), oldest: 1, ..Default::default() })
        .await
        .unwrap();

    let health = cluster.entry(cluster.leader().await).health;
    eventually("all facts and statuses delivered", ANSWERED_WITHIN, async || {
        let metrics = http::get(health, "/metrics").await.unwrap();
        let figures: Vec<_> = metrics.lines().filter(|line| line.starts_with("okno_feed_")).collect();
        let all = ["delivered_total{feed=\"facts\"} 39", "delivered_total{feed=\"statuses\"} 21"];
        let is_exported =
            |metric: &&str| figures.iter().any(|line| line.trim_end_matches(".0").ends_with(metric));
        if all.iter().all(is_exported) { Ok(()) } else { Err(figures.join(" ")) }
    })
    .await;

    // Every fact came once, the refused one twice; each after the one that it names.
    let mut facts = accepted_xml(&rig, "FactRequest").await;
    assert_eq!(facts.len(), 3 * VISIT.len() + 1);
    let mut seen = BTreeSet::new();
    facts.retain(|xml| seen.insert(between(xml, " id=\"", '"').to_owned()));
    let (mut first_of, mut visits) = (BTreeMap::<&str, &str>::new(), BTreeMap::<&str, Vec<&str>>::new());
    for xml in &facts {
        let id = between(xml, " id=\"", '"');
        let link = xml
            .split(['<', '>'])
            .find(|text| text.len() == id.len() && text.matches('-').count() == 4 && *text != id);
        let first = link.map_or(id, |link| *first_of.get(link).expect("the linked fact came before"));
        first_of.insert(id, first);
        visits.entry(first).or_default().push(between(xml, " type=\"", '"'));
    }
    assert_eq!(visits.into_values().collect::<Vec<_>>(), [VISIT; 3]);

    let statuses = accepted_xml(&rig, "ElkOrderRequest").await;
    for (visitor, case) in (2..).zip(&cases) {
        let number = officer.case(case).await.unwrap().number;
        let own: Vec<_> = statuses.iter().filter(|xml| between(xml, "orderNumber>", '<') == number).collect();
        let codes: Vec<_> = own.iter().map(|xml| between(xml, ":status>", '<')).collect();
        assert_eq!(codes, ["6", "14", "6", "2", "7", "7", "3"], "{own:?}");
        assert!(
            own[0].contains("serviceTargetCode>10000000001<") && own[0].contains(&people::snils(visitor)),
            "{}",
            own[0]
        );
        assert!(own[1..].iter().all(|xml| xml.contains("UpdateOrdersRequest") && !xml.contains("snils")));
    }
    assert_eq!(statuses.len(), 21);
}
