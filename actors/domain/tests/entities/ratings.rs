//! Tests quality ratings (R-I11): who may give one, how it is forwarded to the monitoring system, and the
//! region's mapping of answers.

use crate::entities::world::{World, origin};
use okno_domain::{
    catalogue::{self, SourceFile},
    channel::{self, MessageState, Take, Verdict, VerdictKind},
    entity::Entity,
    exchange::Content,
    level, module_file,
    rating::{Command, ForwardStatus, Mark, RatedCase, RatingRow, Rules},
    time::{DAY_MS, MINUTE_MS},
};
use serde_json::{Value, json};
use std::sync::Arc;

const SHIPPED: &str = include_str!("../../../../ops/marks/rules.toml");
const CHANNEL: &str = "format = 1\n[channel]\ncode = 'smev'\ntitle = { ru = 'СМЭВ', en = 'SMEV' }\n\
    connectors = ['smev-1']\norder = 'key'\ndepth = 1";

/// Returns the shipped rules file with its commented-out examples enabled.
fn rules() -> String {
    let lines = SHIPPED
        .lines()
        .map(|line| line.strip_prefix('#').filter(|rest| !rest.starts_with(' ')).unwrap_or(line));
    lines.collect::<Vec<_>>().join("\n").replace("\"c1\"", "tikhaya").replace("\"sfr.snils\"", "paper")
}

fn world(rules: &str) -> World {
    let mut world = World::with_office();
    world.level = level::STATE;
    load(&mut world, rules);
    world
}

fn load(world: &mut World, rules: &str) {
    world.load(catalogue::Command::LoadMarks(Arc::new(Rules::read(rules).unwrap()))).unwrap();
}

fn about(world: &World) -> RatedCase {
    RatedCase {
        office: "tikhaya".into(),
        service: "paper".into(),
        officer: "anna".into(),
        accepted_ms: world.now_ms - 9 * DAY_MS,
        issued_ms: Some(world.now_ms - DAY_MS),
    }
}

fn give(about: RatedCase, marks: [u8; 5], phone: &str) -> Command {
    Command::Give { about: Box::new(about), marks, phone: phone.into() }
}

/// Gives a rating as this caller. Returns the reason code if it is refused, or else an empty string.
fn by(world: &mut World, (kind, id): (&str, &str), case: &str, command: &Command) -> String {
    world.origin = origin(kind, id, "");
    let reason = world.give::<Mark>(case, command).err().map(|refusal| refusal.reason);
    world.advance_to(world.now_ms);
    reason.unwrap_or_default()
}

fn install(world: &mut World) {
    let module = module_file::read(&SourceFile::new("file", CHANNEL)).unwrap();
    world.origin = origin("admin", "root", "");
    world.channel("smev", &channel::Command::Configure { settings: Box::new(module.settings) }).unwrap();
}

/// Acts as a connector that takes and completes the next message. Returns its kind and body.
fn work(world: &mut World) -> Option<(String, Value)> {
    world.origin = origin("connector", "smev-1", "one");
    let take = channel::Command::Exchange { verdicts: Vec::new(), take: Take { messages: 1, bytes: 65_536 } };
    let channel::Reply::Exchanged(mut taken) = world.channel("smev", &take).unwrap() else { panic!("taken") };
    let message = taken.handed.pop()?;
    let body = serde_json::from_slice(world.body(&message.body).unwrap()).unwrap();
    let MessageState::Out { token, .. } = message.state else { panic!("it is out") };
    let said =
        VerdictKind::Complete { summary: "принято".into(), body: Some(Content(b"{}".to_vec())) };
    let verdicts = vec![Verdict { id: message.id.clone(), token, said }];
    world
        .channel("smev", &channel::Command::Exchange { verdicts, take: Take { messages: 0, bytes: 0 } })
        .unwrap();
    Some((message.kind.clone(), body))
}

fn listed(world: &mut World, case: &str) -> ([u8; 5], ForwardStatus) {
    let rows = world.held::<Mark>(case).state.rows(None);
    let listed = RatingRow::read("tikhaya", &rows[0].key).unwrap();
    assert_eq!(listed.service, "paper");
    (listed.marks, listed.status)
}

const PAGE: (&str, &str) = ("web", "1");

#[test]
fn a_rating_is_given_once_and_never_by_an_officer() {
    let mut world = world(SHIPPED);
    let about = about(&world);
    let good = give(about.clone(), [5, 4, 3, 2, 1], "8 900 000-00-01");
    for who in [("operator", "anna"), ("workstation", "w1"), ("admin", "root"), ("connector", "smev-1")] {
        assert_eq!(by(&mut world, who, "a", &good), "ACCESS_DENIED");
    }
    assert_eq!(by(&mut world, ("kiosk", "elsewhere"), "a", &good), "MARK_OFFICE_FOREIGN");
    let early = RatedCase { issued_ms: None, ..about.clone() };
    assert_eq!(by(&mut world, PAGE, "a", &give(early, [5; 5], "")), "MARK_EARLY");
    for (marks, phone) in [([5, 5, 0, 5, 5], ""), ([6; 5], ""), ([5; 5], "8 384 200-00-00")] {
        assert_eq!(by(&mut world, PAGE, "a", &give(about.clone(), marks, phone)), "FIELD_INVALID");
    }
    assert_eq!(by(&mut world, PAGE, "a", &good), "");
    assert_eq!(by(&mut world, PAGE, "a", &give(about, [5; 5], "")), "MARK_GIVEN");
    assert_eq!(listed(&mut world, "a"), ([5, 4, 3, 2, 1], ForwardStatus::LocalOnly));
    let kept = world.held::<Mark>("a").state.head().given.clone().unwrap();
    assert_eq!(kept.phone, "", "no survey, no number");
}

#[test]
fn a_missing_office_or_missing_or_full_channel_loses_no_rating() {
    let mut world = world(&rules().replace("tikhaya =", "other ="));
    let command = give(about(&world), [5, 4, 3, 2, 1], "8 900 000-00-01");
    assert_eq!(by(&mut world, PAGE, "a", &command), "");
    world.advance_to(world.now_ms + MINUTE_MS);
    load(&mut world, &rules());
    world.advance_to(world.now_ms + 40 * DAY_MS);
    assert_eq!(listed(&mut world, "a").1, ForwardStatus::Waiting);

    // The channel has room for only one of the two parcels.
    install(&mut world);
    world.advance_to(world.now_ms + DAY_MS);
    let (kind, rates) = work(&mut world).unwrap();
    assert_eq!((kind.as_str(), work(&mut world)), ("mkgu.rates", None));
    let pairs = [("9", "45"), ("10", "49"), ("11", "53"), ("12", "57"), ("13", "61")];
    assert_eq!(
        rates["rates"],
        json!(pairs.map(|(id, value)| json!({ "indicator_id": id, "value_id": value })))
    );
    assert_eq!((&rates["received_date"], &rates["okato"]), (&json!("2026-03-01"), &json!("32401000000")));
    assert_eq!(rates["received_at"], "2026-03-01T03:00:00Z");
    assert_eq!(rates["service_name"], world.catalogue.service("paper").unwrap().name.ru.as_str());
    assert!(!rates.to_string().contains("9000000001"));
    world.advance_to(world.now_ms + DAY_MS);
    let (kind, survey) = work(&mut world).unwrap();
    assert_eq!((kind.as_str(), &survey["mobile"]), ("mkgu.events", &json!("79000000001")));
    assert_eq!(listed(&mut world, "a").1, ForwardStatus::Passed);

    assert_eq!(world.bodies.len(), 4);
    world.advance_to(world.now_ms + 367 * DAY_MS);
    assert_eq!((world.bodies.len(), work(&mut world)), (0, None));
    assert_eq!(world.held::<Mark>("a").state.head().given.as_ref().unwrap().phone, "");
}

#[test]
fn a_regions_answers_are_mapped_and_nothing_is_made_up() {
    let mut world = world(&rules());
    install(&mut world);
    let about = Box::new(about(&world));
    let bring = |answers: &[(&str, &str)]| Command::Bring {
        about: about.clone(),
        answers: answers.iter().map(|(code, answer)| ((*code).into(), (*answer).into())).collect(),
        phone: String::new(),
    };
    let own = ("connector", "region-marks");
    assert_eq!(by(&mut world, ("connector", "smev-1"), "a", &bring(&[("speed", "средне")])), "ACCESS_DENIED");
    for answers in [&[][..], &[("speed", "так себе")], &[("colour", "да")]] {
        assert_eq!(by(&mut world, own, "a", &bring(answers)), "FIELD_INVALID");
    }
    assert_eq!(by(&mut world, own, "a", &bring(&[("speed", "средне"), ("politeness", "да")])), "");
    assert_eq!(listed(&mut world, "a").0, [3, 3, 5, 0, 0]);
    assert_eq!(work(&mut world).unwrap().1["rates"].as_array().unwrap().len(), 3);
}

#[test]
fn errors_in_rating_rules_are_reported() {
    for (good, bad, key) in [
        ("32401000000", "324", "offices.tikhaya.okato"),
        ("[41, 42,", "[41, 41,", "indicators.time.values"),
        ("comfort = {", "cosiness = {", "indicators.comfort"),
        ("[\"staff\"]", "[\"time\"]", "regional.questions.speed.criteria"),
        ("\"да\" = 5", "\"да\" = 10", "regional.questions.politeness.answers"),
        ("only_issued", "only_isued", "line 4"),
    ] {
        let refusal = Rules::read(&rules().replace(good, bad)).unwrap_err();
        assert!(refusal.details.contains_key(key), "{key}: {refusal:?}");
    }
}

#[test]
fn only_russian_numbers_that_cost_nothing_extra_are_called() {
    use okno_domain::notice::callable;
    assert_eq!(callable("8 (384) 200-00-00").as_deref(), Some("+73842000000"));
    assert_eq!(callable("900 000 00 01").as_deref(), Some("+79000000001"));
    for number in ["8 809 000-00-00", "+49 30 0000000", "+7 701 000 00 00", "20-00-00", "112"] {
        assert_eq!(callable(number), None, "{number}");
    }
}
