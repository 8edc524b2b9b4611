//! Tests notices to applicants with the shipped rules and channels: what is sent, when, and with what outcome
//! (R-C18).

use crate::entities::{
    laws::person,
    locations::{FAR, HOME, add_offices, collect_in, deliver},
    privacy,
    services::{publish, register_result},
    world::{World, local, moment, origin},
};
use okno_domain::{
    case::{
        Addressee, Case, Command, Opening, Step, inbox,
        notices::{Addresses, DeliveryReport, NOTICES_MAX, Notice, NoticeStatus},
    },
    catalogue::{self, SourceFile},
    channel::{self, MessageState, Mode, Outgoing, Take, Verdict, VerdictKind},
    entity::Refusal,
    exchange::Content,
    level, module_file,
    notice::{Rules, mobile},
    privacy::request::RequestKind,
};
use serde_json::Value;
use std::sync::Arc;

const RULES: &str = include_str!("../../../../ops/notices/rules.toml");
const CHANNELS: [&str; 2] = [
    include_str!("../../../../ops/notices/mail-channel.toml"),
    include_str!("../../../../ops/notices/sms-channel.toml"),
];
const EMAIL: &str = "anna@example.test";
const PHONE: &str = "8 900 000-00-01";

/// A test fixture with a draft case, at 10:00 on Monday 2 March 2026.
struct Scene {
    world: World,
    case: String,
}

impl Scene {
    fn new() -> Self {
        let mut world = World::with_office();
        world.level = level::DOCUMENTS;
        let (case, opened) = world.open(&Opening::new("tikhaya", "paper", [person()]).into());
        opened.expect("a good case");
        let mut scene = Self { world, case };
        for file in CHANNELS {
            let module = module_file::read(&SourceFile::new("file", file)).expect("as shipped");
            scene.steer(&module.code, &channel::Command::Configure { settings: Box::new(module.settings) });
        }
        scene.rules(RULES);
        scene
    }

    fn steer(&mut self, code: &str, command: &channel::Command) {
        self.world.origin = origin("admin", "root", "");
        self.world.channel(code, command).expect("an administrator may");
    }

    fn rules(&mut self, text: &str) {
        let rules = Arc::new(Rules::read(text).expect("good rules"));
        // The shipped rules have occasions of a later level than most of these tests run at.
        let own = std::mem::replace(&mut self.world.level, level::SERVICES);
        self.world.load(catalogue::Command::LoadNotices(rules)).expect("loaded");
        self.world.level = own;
    }

    fn by(&mut self, (kind, id): (&str, &str), command: &Command) -> Result<(), Refusal> {
        self.world.origin = origin(kind, id, "");
        self.world.case(&self.case, command)?;
        self.world.advance_to(self.world.now_ms);
        Ok(())
    }

    fn give(&mut self, command: &Command) -> Result<(), Refusal> {
        self.by(("operator", "anna"), command)
    }

    fn choose(&mut self, email: &str, phone: &str) {
        self.give(&choice(email, phone)).expect("a good choice");
    }

    fn step(&mut self, step: Step) {
        self.give(&Command::Advance { step }).expect("no notice hinders a step");
    }

    fn make_ready(&mut self) {
        self.step(Step::SendToAuthority { register_number: String::new() });
        self.step(Step::ReceiveResult { reference: String::new(), note: String::new() });
        self.step(Step::MakeReady { note: String::new() });
    }

    fn issue(&mut self) {
        self.step(Step::Issue { received_by: "заявитель".into(), paper_copy: false });
    }

    fn at(&mut self, time: &str) {
        self.world.advance_to(moment(time));
    }

    fn exchange(&mut self, code: &str, verdicts: Vec<Verdict>, messages: u16) -> Vec<Arc<Outgoing>> {
        self.world.origin = origin("connector", &format!("{code}-1"), "one");
        let command = channel::Command::Exchange { verdicts, take: Take { messages, bytes: 65_536 } };
        let Ok(channel::Reply::Exchanged(exchanged)) = self.world.channel(code, &command) else {
            panic!("refused")
        };
        self.world.advance_to(self.world.now_ms);
        exchanged.handed
    }

    fn settle(&mut self, code: &str, message: &Outgoing, said: VerdictKind) {
        let MessageState::Out { token, .. } = message.state else { panic!("it is out") };
        self.exchange(code, vec![Verdict { id: message.id.clone(), token, said }], 0);
    }

    /// Acts as a connector that takes the next message and gives this verdict. Returns the message's id and
    /// order.
    fn work(&mut self, code: &str, said: VerdictKind) -> Option<(String, Value)> {
        let message = self.exchange(code, Vec::new(), 1).pop()?;
        let order = serde_json::from_slice(self.world.body(&message.body).expect("kept")).expect("JSON");
        self.settle(code, &message, said);
        Some((message.id.clone(), order))
    }

    fn notices(&self) -> Vec<Notice> {
        self.world.cases[&self.case].state.notices().cloned().collect()
    }

    fn statuses(&self) -> Vec<String> {
        let told = |notice: Notice| {
            let more = match &notice.fate {
                NoticeStatus::Waiting { until_ms } => local(*until_ms),
                NoticeStatus::Failed(outcome) => format!("{} {}", outcome.name(), outcome.reason()),
                NoticeStatus::Dropped(why) => why.name().to_owned(),
                _ => String::new(),
            };
            let all = format!(
                "{} {} {} {more} {}",
                notice.occasion.name(),
                notice.way.name(),
                notice.fate.name(),
                notice.trouble
            );
            all.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        self.notices().into_iter().map(told).collect()
    }
}

fn choice(email: &str, phone: &str) -> Command {
    Command::ChooseNotices(Box::new(Addresses {
        email: email.into(),
        phone: phone.into(),
        call: String::new(),
        party: 0,
    }))
}

fn sent() -> VerdictKind {
    VerdictKind::Complete { summary: "250".into(), body: Some(Content(b"{}".to_vec())) }
}

fn down() -> VerdictKind {
    VerdictKind::Fail {
        reason: "HTTP 503".into(),
        retry_after_ms: None,
        body: Some(Content(b"busy".to_vec())),
    }
}

#[test]
fn notices_need_opt_in_and_text_messages_contain_no_name() {
    let mut scene = Scene::new();
    scene.step(Step::Accept);
    assert!(scene.statuses().is_empty() && scene.world.requested.is_empty());

    scene.by(("portal", "gosuslugi"), &choice(EMAIL, PHONE)).expect("a portal speaks for the applicant");
    assert_eq!(scene.statuses(), ["accepted mail sending", "accepted sms sending"]);
    let (_, mail) = scene.work("mail", sent()).expect("a letter");
    let (id, sms) = scene.work("sms", sent()).expect("a text message");
    let number = scene.world.cases[&scene.case].state.head().number.expect("a number").to_string();
    assert_eq!((&mail["to"], &mail["facts"]["name"]), (&EMAIL.into(), &person().display_name().into()));
    assert_eq!(
        (id, &sms["to"], &sms["facts"]["number"]),
        (format!("{}.n2", scene.case), &"+79000000001".into(), &number.into())
    );
    let facts: Vec<_> = sms["facts"].as_object().expect("facts").keys().collect();
    assert_eq!(facts.len(), 5, "{facts:?}");
    assert!(facts.iter().all(|fact| !["name", "service", "reason", "refusal"].contains(&fact.as_str())));

    // Steps without an occasion and a repeated choice send no duplicates. A refusal is sent only by e-mail.
    scene.step(Step::SendToAuthority { register_number: String::new() });
    scene.choose(EMAIL, PHONE);
    scene.step(Step::ReceiveRefusal { reason: "нет права".into(), reference: String::new() });
    assert_eq!(scene.work("mail", sent()).expect("a letter").1["facts"]["reason"], "нет права");
    scene.choose("", "");
    scene.step(Step::MakeReady { note: String::new() });
    assert_eq!(scene.statuses(), ["accepted mail sent", "accepted sms sent", "refused mail sent"]);
}

#[test]
fn a_notice_waits_for_the_offices_morning_and_is_dropped_if_it_became_untrue() {
    let mut scene = Scene::new();
    scene.choose("", PHONE);
    scene.at("2026-03-02T21:00");
    scene.step(Step::Accept);
    scene.step(Step::Suspend { reason: "more-papers".into(), term: None });
    scene.at("2026-03-03T08:30");
    scene.step(Step::Resume { note: String::new() });
    scene.make_ready();
    scene.at("2026-03-03T08:59");
    let dropped =
        ["accepted", "suspended", "resumed"].map(|occasion| format!("{occasion} sms dropped outdated"));
    assert_eq!(
        scene.statuses(),
        [&dropped[0], &dropped[1], &dropped[2], "ready sms waiting 2026-03-03T09:00"]
    );
    assert!(scene.world.requested.is_empty());
    scene.at("2026-03-03T09:00");
    let (_, order) = scene.work("sms", sent()).expect("in the morning");
    assert_eq!((&order["occasion"], &order["facts"]["until"]), (&"ready".into(), &"02.04.2026".into()));

    // Nobody collects the result, so one reminder is sent five days before the last day.
    scene.at("2026-03-28T09:59");
    assert_eq!(scene.statuses().len(), 4);
    scene.at("2026-03-28T10:00");
    scene.work("sms", sent()).expect("a reminder");
    scene.at("2026-04-05T10:00");
    scene.choose(EMAIL, PHONE);
    assert_eq!(
        scene.statuses()[3..],
        ["ready sms sent", "storage-ending sms sent"],
        "its day is over: nothing for the new address"
    );
}

#[test]
fn a_failing_gateway_is_tried_by_day_only_and_the_case_says_why() {
    let mut scene = Scene::new();
    scene.choose("", PHONE);
    scene.step(Step::Accept);
    let first = scene.work("sms", down()).expect("an attempt");
    assert_eq!(scene.statuses(), ["accepted sms sending HTTP 503"]);
    scene.at("2026-03-03T03:00");
    assert_eq!(scene.work("sms", sent()), None, "a gateway that is back at night wakes nobody");
    assert_eq!(scene.statuses(), ["accepted sms waiting 2026-03-03T09:00 HTTP 503"]);
    scene.at("2026-03-03T09:00");
    assert_eq!(scene.work("sms", down()), Some(first), "the same message");
    scene.at("2026-03-05T10:00");
    assert_eq!(scene.statuses(), ["accepted sms failed expired HTTP 503"]);

    // Choosing the address again retries the notice, but a permanent rejection is not retried.
    scene.choose("", PHONE);
    scene.work("sms", VerdictKind::Reject { reason: "bad_number".into(), body: None }).expect("an attempt");
    scene.step(Step::SendToAuthority { register_number: String::new() });
    assert_eq!(scene.statuses()[1..], ["accepted sms failed rejected bad_number"]);
}

#[test]
fn an_obsolete_notice_is_withdrawn_from_the_channel() {
    let mut scene = Scene::new();
    scene.choose(EMAIL, PHONE);
    scene.step(Step::Accept);
    let out = scene.exchange("mail", Vec::new(), 1).pop().expect("a letter");
    scene.choose("", "+7 900 000-00-02");
    scene.settle("mail", &out, sent());
    scene.make_ready();
    scene.issue();
    scene.at("2026-05-01T12:00");
    let fates = [
        "accepted mail sent",
        "accepted sms dropped choice-changed",
        "accepted sms dropped outdated",
        "ready sms dropped outdated",
    ];
    assert_eq!(scene.statuses(), fates, "the letter had left; no reminder follows the handing out");
    assert_eq!(scene.work("sms", sent()), None);

    // Orders and answers are retained as bodies for a year after the case ends.
    scene.at("2027-03-02T23:59");
    assert_eq!(scene.world.bodies.len(), 5);
    scene.at("2027-03-03T00:00");
    assert!(scene.world.bodies.is_empty() && scene.notices().iter().all(|notice| notice.forgotten));
}

#[test]
fn a_channel_that_is_missing_full_or_closed_refuses_no_step() {
    let mut scene = Scene::new();
    scene.rules(&RULES.replace("channel = \"mail\"", "channel = \"post\""));
    let mut small = module_file::read(&SourceFile::new("file", CHANNELS[1])).expect("as shipped").settings;
    small.depth = 1;
    scene.steer("sms", &channel::Command::Configure { settings: Box::new(small) });
    scene.choose("", PHONE);
    scene.step(Step::Accept);

    scene.case = scene.world.open(&Opening::new("tikhaya", "paper", [person()]).into()).0;
    scene.choose(EMAIL, PHONE);
    scene.world.case(&scene.case, &Command::Advance { step: Step::Accept }).expect("accepted");
    assert_eq!(scene.world.requested.len(), 1, "a step itself sends nothing to a channel");
    scene.at("2026-03-02T10:01");
    scene.steer("sms", &channel::Command::Steer { mode: Mode::Draining, reason: "другой оператор".into() });
    scene.make_ready();
    let fates = [
        "accepted mail failed refused CHANNEL_UNKNOWN",
        "accepted sms failed refused CHANNEL_FULL",
        "ready mail failed refused CHANNEL_UNKNOWN",
        "ready sms failed refused CHANNEL_DRAINING",
    ];
    assert_eq!(scene.statuses(), fates);
}

#[test]
fn enabling_notices_skips_old_events_and_notices_per_case_are_bounded() {
    let mut scene = Scene::new();
    scene.rules("format = 1");
    scene.choose("", PHONE);
    scene.step(Step::Accept);
    scene.at("2026-03-06T10:00");
    scene.rules(RULES);
    scene.step(Step::SendToAuthority { register_number: String::new() });
    assert!(scene.statuses().is_empty());
    for n in 0..100 {
        scene.choose("", &format!("90000001{n:02}"));
    }
    assert_eq!(scene.notices().last().map(|notice| notice.number), Some(NOTICES_MAX));
}

#[test]
fn a_portal_applicant_is_notified_of_inbox_decisions() {
    let mut scene = Scene::new();
    scene.rules(&format!("{RULES}\n[on.withdrawn]\nsubject = 'Отозвано'\nmail = 'Вы отозвали заявление'"));
    let portal = ("portal", "gosuslugi");
    scene.world.origin = origin(portal.0, portal.1, "");
    scene.case = scene.world.open(&Opening::new("tikhaya", "paper", [person()]).into()).0;
    scene.by(portal, &choice(EMAIL, "")).expect("kept");
    let ask = |what: &str| {
        Command::Review(inbox::ReviewResult::PapersAsked {
            what: what.into(),
            until: "2026-03-10".parse().expect("a day"),
        })
    };
    scene.give(&ask("паспорт")).expect("asked");
    let facts = &scene.work("mail", sent()).expect("a letter").1["facts"];
    assert_eq!([&facts["reason"], &facts["until"], &facts["number"]], ["паспорт", "10.03.2026", ""]);

    // Documents are requested again in the evening, and arrive before the morning.
    scene.at("2026-03-02T21:30");
    scene.give(&ask("справка")).expect("asked");
    scene.at("2026-03-02T22:00");
    let (form, text) = (okno_domain::case::DocumentForm::Copy, String::new);
    let paper = Command::AddDocument {
        kind: "other".into(),
        form,
        sheets: 1,
        reference: text(),
        note: text(),
        handling: Default::default(),
    };
    scene.by(portal, &paper).expect("added");
    scene
        .give(&Command::Review(inbox::ReviewResult::Refused { reason: "не тот регион".into() }))
        .expect("refused");
    scene.step(Step::Archive);
    scene.at("2026-03-03T09:00");
    assert_eq!(scene.work("mail", sent()).expect("a letter").1["facts"]["reason"], "не тот регион");
    assert_eq!(
        scene.statuses(),
        ["papers-wanted mail sent", "papers-wanted mail dropped outdated", "declined mail sent"]
    );
}

#[test]
fn a_new_address_gets_the_latest_notice_that_has_a_template() {
    let mut scene = Scene::new();
    scene.rules(&RULES.replace("sms = \"МФЦ: дело {{ number }} возобновлено", "#"));
    scene.step(Step::Accept);
    scene.step(Step::Suspend { reason: "more-papers".into(), term: None });
    scene.step(Step::Resume { note: String::new() });
    scene.choose(EMAIL, PHONE);
    assert_eq!(scene.statuses(), ["resumed mail sending", "accepted sms sending"]);
}

#[test]
fn notice_preferences_are_authorized_and_validated() {
    let mut scene = Scene::new();
    let wrong = scene
        .give(&choice("anna@example.test\r\nBcc: x@example.test", "8 3842 00-00-00"))
        .expect_err("neither");
    assert_eq!(wrong.details.keys().collect::<Vec<_>>(), ["email", "phone"]);
    for who in [("kiosk", "kiosk-1"), ("admin", "root"), ("operator", "nobody")] {
        assert!(scene.by(who, &choice(EMAIL, "")).is_err(), "{who:?}");
    }
    scene.world.level = level::CALENDARS;
    assert_eq!(scene.give(&choice(EMAIL, "")).expect_err("too early").reason, "FEATURE_LEVEL_LOW");

    for typed in ["+7 (900) 000-00-01", "8-900-000-00-01", "79000000001", "тел.: 900 000 00 01"] {
        assert_eq!(mobile(typed).as_deref(), Some("+79000000001"), "{typed}");
    }
    assert_eq!(mobile("+375 29 000-00-00").as_deref(), Some("+375290000000"));
    for typed in [
        "8 3842 00-00-00",
        "8 900 000-00-0",
        "+8 900 000-00-01",
        "89000000001 доб. 2",
        "89000000001, 89000000002",
        "нет",
    ] {
        assert_eq!(mobile(typed), None, "{typed}");
    }
}

#[test]
fn all_errors_in_notice_rules_are_reported_at_once() {
    let wrong = "format = 1\ntry_days = 30\n[sms]\nchannel = 'СМС'\nquiet = '09:00-09:00'\n[on.redy]\nsms = 'x'\n[on.ready]\nmail = 'x'\nsms = ' '";
    let keys: Vec<_> = Rules::read(wrong).expect_err("wrong").details.into_keys().collect();
    assert_eq!(keys, ["on.ready", "on.ready.sms", "on.redy", "sms.channel", "sms.quiet", "try_days"]);
    let unknown = Rules::read("format = 1\n\n[sms]\nchanel = 'sms'").expect_err("a slip");
    assert!(unknown.details["line 4"].contains("chanel"), "{unknown:?}");

    // Quiet hours need not span midnight.
    let rules = Rules::read("format = 1\n[sms]\nchannel = 'sms'\nquiet = '0.00 – 7.30'").expect("good");
    let quiet = rules.routes.values().next().and_then(|route| route.quiet).expect("quiet hours");
    let over = |time: &str| local(quiet.over_ms(moment(time), crate::entities::world::OFFSET_MINUTES));
    assert_eq!(
        [over("2026-03-02T23:59"), over("2026-03-03T00:00"), over("2026-03-03T07:30")],
        ["2026-03-02T23:59", "2026-03-03T07:30", "2026-03-03T07:30"]
    );
}

#[test]
fn a_registered_result_and_a_refusal_at_the_window_are_told() {
    let turned_away =
        Step::RefuseAcceptance { grounds: Vec::new(), reason: "нет паспорта".into() };
    for (step, told) in [(register_result(), "ready mail sending"), (turned_away, "declined mail sending")] {
        let mut scene = Scene::new();
        scene.world.level = level::SERVICES;
        publish(&mut scene.world, "", |service| service.details.route = catalogue::Route::ResultOnly);
        scene.choose(EMAIL, "");
        scene.step(step);
        assert_eq!(scene.statuses(), [told]);
    }
}

#[test]
fn an_internal_request_to_the_applicant_sends_one_notice() {
    let mut scene = Scene::new();
    scene.world.level = level::SERVICES;
    scene.choose(EMAIL, "");
    scene.step(Step::Accept);
    assert_eq!(scene.work("mail", sent()).expect("a notice").1["occasion"], "accepted");
    let term = catalogue::Term::working(2);
    scene.step(Step::RequestInternal {
        addressee: Addressee::Applicant, subject: "справка".into(), term
    });
    let (_, order) = scene.work("mail", sent()).expect("a notice");
    let facts = [&order["occasion"], &order["facts"]["reason"], &order["facts"]["until"]];
    assert_eq!(facts, ["papers-wanted", "справка", "04.03.2026"]);
    scene.step(Step::InteragencyAnswered { request: 1, answer: "принесена".into() });
    assert_eq!(scene.work("mail", sent()), None);
}

#[test]
fn a_block_puts_notices_off_and_a_withdrawn_consent_ends_them() {
    let mut scene = Scene::new();
    scene.world.level = level::LIFE_CYCLE;
    scene.choose(EMAIL, "");
    scene.step(Step::Accept);
    privacy::register(&mut scene.world, "dispute", RequestKind::Block, privacy::case_ref(&scene.case));
    scene.at("2026-03-02T11:00");
    assert_eq!(scene.work("mail", sent()), None);
    privacy::close(&mut scene.world, "dispute");
    scene.at("2026-03-02T12:00");
    scene.work("mail", sent()).expect("it is still true");
    let case = privacy::case_ref(&scene.case);
    privacy::register(&mut scene.world, "withdrawal", RequestKind::ConsentWithdrawal, case);
    scene.make_ready();
    assert_eq!(scene.statuses(), ["accepted mail dropped restricted", "accepted mail sent"]);
    let silenced = |scene: &mut Scene| {
        let case = &scene.world.held::<Case>(&scene.case).state;
        case.silenced(case.choice().unwrap()).contains(EMAIL)
    };
    assert!(silenced(&mut scene));
    scene.at("2026-03-02T13:00");
    scene.choose(EMAIL, "");
    assert!(!silenced(&mut scene));
    scene.work("mail", sent()).expect("the applicant has asked again");
}

#[test]
fn a_revoked_step_recalls_its_notice_or_corrects_it() {
    use crate::entities::corrections::{extend_until, revoke};
    let mut scene = Scene::new();
    scene.world.level = level::SERVICES;
    scene.step(Step::Accept);
    scene.choose("", PHONE);
    let deliver = |scene: &mut Scene| scene.work("sms", sent()).map(|(_, order)| order["occasion"].clone());
    assert_eq!(deliver(&mut scene).unwrap(), "accepted");
    scene.give(&extend_until("2026-04-01")).unwrap();
    assert_eq!(deliver(&mut scene).unwrap(), "extended");
    scene.make_ready();
    scene.give(&revoke(0)).unwrap();
    assert_eq!(deliver(&mut scene), None, "the applicant was not told yet");

    let ready = || Step::MakeReady { note: String::new() };
    scene.step(ready());
    assert_eq!(deliver(&mut scene).unwrap(), "ready");
    scene.give(&revoke(0)).unwrap();
    assert_eq!(deliver(&mut scene).unwrap(), "corrected");
    scene.step(ready());
    assert_eq!(deliver(&mut scene).unwrap(), "ready");
    scene.issue();
    assert_eq!(deliver(&mut scene), None);
}

#[test]
fn the_applicant_is_invited_again_when_the_result_reaches_another_office() {
    let mut scene = Scene::new();
    add_offices(&mut scene.world);
    scene.step(Step::Accept);
    scene.make_ready();
    scene.choose(EMAIL, "");
    let invitations = |scene: &Scene| {
        let office = |notice: &Notice| {
            let order = scene.world.body(notice.order.as_ref().expect("sent")).expect("kept");
            serde_json::from_slice::<Value>(order).expect("JSON")["facts"]["office"].clone()
        };
        scene.notices().iter().map(office).collect::<Vec<_>>()
    };
    scene.give(&collect_in(FAR)).expect("a known office");
    assert_eq!(invitations(&scene), ["МФЦ tikhaya"], "nobody is sent after paper that has not arrived");
    assert_eq!(scene.statuses(), ["ready mail dropped outdated"]);
    deliver(&mut scene.world, (HOME, FAR), "tikhaya:1", &scene.case);
    scene.world.advance_to(scene.world.now_ms);
    assert_eq!(invitations(&scene), ["МФЦ tikhaya", "МФЦ dalnyaya"]);
}

/// Returns a scene at `level` whose SMS was accepted at 10:00 by a gateway that has delivery reports.
fn awaiting_report(level: u32) -> Scene {
    let mut scene = Scene::new();
    scene.choose("", PHONE);
    scene.step(Step::Accept);
    scene.world.level = level;
    let body = Some(Content(br#"{"reference":"17"}"#.to_vec()));
    let accepted = VerdictKind::Complete { summary: "delivery-pending: HTTP 200".into(), body };
    scene.work("sms", accepted).expect("a text message");
    scene
}

fn reported(summary: &str) -> VerdictKind {
    VerdictKind::Complete { summary: summary.into(), body: None }
}

#[test]
fn a_case_asks_for_the_delivery_report_until_it_is_final() {
    let mut scene = awaiting_report(level::DELIVERY_REPORTS);
    assert!(scene.work("sms", sent()).is_none(), "the first query waits a little");
    scene.at("2026-03-02T10:01");
    let (id, body) = scene.work("sms", reported("delivery-pending")).expect("a query");
    assert_eq!((id, &body["reference"]), (format!("{}.d1-1", scene.case), &"17".into()));
    // A connector of an earlier release rejects the query, which says nothing about the notice.
    scene.at("2026-03-02T10:03");
    let unknown = VerdictKind::Reject { reason: "this connector sends sms".into(), body: None };
    scene.work("sms", unknown).expect("a query");
    assert_eq!(scene.notices()[0].report, DeliveryReport::Pending { passed: 2 });
    scene.at("2026-03-02T10:11");
    scene.work("sms", reported("delivery-confirmed")).expect("a query");
    assert_eq!(scene.statuses(), ["accepted sms sent"]);
    assert_eq!(scene.notices()[0].report, DeliveryReport::Delivered);
    scene.at("2026-03-02T11:01");
    assert!(scene.work("sms", sent()).is_none(), "nothing is asked after the final report");
}

#[test]
fn an_undelivered_notice_fails_and_can_be_sent_again() {
    let mut scene = awaiting_report(level::DELIVERY_REPORTS);
    scene.at("2026-03-02T10:01");
    scene.work("sms", reported("delivery-failed: Номер недоступен")).expect("a query");
    assert_eq!(scene.notices()[0].report, DeliveryReport::Undelivered);
    scene.choose("", PHONE);
    assert_eq!(scene.statuses(), ["accepted sms failed rejected Номер недоступен", "accepted sms sending"]);
}

#[test]
fn a_report_that_never_comes_is_given_up_and_lower_levels_ask_for_none() {
    for (level, expected) in
        [(level::DELIVERY_REPORTS, DeliveryReport::Unknown), (level::OFFICES, DeliveryReport::Untracked)]
    {
        let mut scene = awaiting_report(level);
        scene.at("2026-03-03T12:01");
        assert_eq!(scene.statuses(), ["accepted sms sent"]);
        assert_eq!(scene.notices()[0].report, expected);
        assert!(scene.work("sms", sent()).is_none(), "unanswered queries have expired");
    }
}

#[test]
fn a_revoked_hand_out_brings_back_an_invitation_that_was_never_sent() {
    use okno_domain::directory::{self, Role};
    let mut scene = Scene::new();
    scene.world.level = level::PARTIES;
    let head =
        directory::Person { role: Role::Head, ..scene.world.directory.state.person("anna").unwrap().clone() };
    scene.world.by(("admin", "root"), |world| world.directory(&directory::Command::PutPerson(head))).unwrap();
    scene.step(Step::Accept);
    scene.make_ready();
    scene.choose(EMAIL, "");
    scene.step(Step::Issue { received_by: "заявитель".into(), paper_copy: false });
    scene.at("2026-03-02T11:00");
    scene.give(&crate::entities::corrections::revoke(0)).unwrap();
    scene.at("2026-03-02T12:00");
    while scene.work("mail", sent()).is_some() {}
    let statuses = scene.statuses();
    assert_eq!(statuses[0], "ready mail dropped outdated");
    assert!(statuses.contains(&"ready mail sent".to_owned()), "{statuses:?}");
}

#[test]
fn a_new_address_learns_of_an_imported_suspension() {
    use super::imports::{ID, import, old};
    let mut scene = Scene::new();
    (scene.world.level, scene.case) = (level::LEDGERS, ID.into());
    import(&mut scene.world, old(okno_domain::case::State::Suspended)).unwrap();
    scene.choose(EMAIL, "");
    let (_, order) = scene.work("mail", sent()).expect("a notice");
    assert!(format!("{order:?}").contains("приостановл"), "{order:?}");
}

#[test]
fn an_invitation_goes_to_a_corrected_telephone_unless_the_chosen_one_was_somebody_elses() {
    use crate::entities::tasks::renamed;
    for (chosen, expected) in [(PHONE, "8 900 000-00-02"), ("8 900 000-00-09", "8 900 000-00-09")] {
        let mut scene = Scene::new();
        scene.world.level = level::TASKS;
        scene.give(&renamed("Пётр", PHONE)).unwrap();
        scene.choose("", chosen);
        scene.step(Step::Accept);
        scene.give(&renamed("Пётр", "8 900 000-00-02")).unwrap();
        scene.make_ready();
        let invitations = scene.notices().into_iter().filter(|notice| notice.occasion.name() == "ready");
        assert_eq!(Vec::from_iter(invitations.map(|notice| notice.to)), [mobile(expected).unwrap()]);
    }
}

#[test]
fn a_clerk_calls_the_applicant_whom_no_invitation_has_reached() {
    use okno_domain::case::{
        ledger,
        todo::{Closable, Queue},
    };
    let mut scene = Scene::new();
    scene.world.level = level::TASKS;
    scene.step(Step::Accept);
    scene.make_ready();
    scene.choose("", PHONE);
    let queues = |scene: &Scene| scene.world.cases[&scene.case].state.queues();
    assert_eq!(queues(&scene), []);
    scene.work("sms", VerdictKind::Reject { reason: "bad_number".into(), body: None }).unwrap();
    assert_eq!(queues(&scene), [Queue::Call]);
    scene
        .give(&ledger::Command::CloseTask { task: Closable::Call, note: "Придёт".into(), seen: None }.into())
        .unwrap();
    assert_eq!(queues(&scene), []);
}

#[test]
fn a_clerk_calls_the_applicant_whose_corrected_telephone_takes_no_text_messages() {
    use crate::entities::tasks::renamed;
    use okno_domain::case::todo::Queue;
    for (email, expected) in [("", &[Queue::Call][..]), (EMAIL, &[])] {
        let mut scene = Scene::new();
        scene.world.level = level::TASKS;
        scene.give(&renamed("Пётр", PHONE)).unwrap();
        scene.choose(email, PHONE);
        scene.step(Step::Accept);
        scene.give(&renamed("Пётр", "8 384 200-00-02")).unwrap();
        scene.make_ready();
        assert_eq!(scene.world.cases[&scene.case].state.queues(), expected);
    }
}

#[test]
fn a_correction_below_level_twelve_stores_no_other_address() {
    use crate::entities::tasks::renamed;
    let mut scene = Scene::new();
    scene.world.level = level::TASKS - 1;
    scene.give(&renamed("Пётр", PHONE)).unwrap();
    scene.choose("", PHONE);
    scene.give(&renamed("Пётр", "8 900 000-00-02")).unwrap();
    assert_eq!(scene.world.cases[&scene.case].state.choice().unwrap().to.phone, mobile(PHONE).unwrap());
}
