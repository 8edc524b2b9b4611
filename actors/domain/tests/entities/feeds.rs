//! Tests feeds with the shipped modules: what they report about halls and cases, in which order, and how they
//! handle channel failures (R-I9, R-I12).

mod revoked;

use crate::entities::{
    laws::person,
    services::{on_the_spot, publish, register_result},
    world::{World, origin},
};
use okno_domain::{
    case::{self, Case, Opening, RequestBody, Step},
    catalogue::{GroupSpec, Process, RequestSpec, Route, SendOrder, SourceFile, Text, Wait},
    channel::{self, MessageState, Mode, Take, Verdict, VerdictKind},
    entity::{Entity, Kind},
    exchange::Content,
    feed::{
        self, Batch, BatchBuilder, Feed, HELD_MAX, Item, Journal, OUT_MAX, PAUSE_MS, Part, Root, Source,
        Visit,
    },
    level, module_file,
    people::{Applicant, IdentityDocument},
    queue::{self, Destination, Purpose, TicketRef, VisitOutcome},
    registry::AnyEvent,
    time::{DAY_MS, MINUTE_MS},
};
use serde_json::Value;
use std::{convert::Infallible, sync::Arc};

const CHANNEL: &str = include_str!("../../../../ops/modules/smev.toml");
const FACTS: &str = include_str!("../../../../ops/modules/mdm/module.toml");
const STATUSES: &str = include_str!("../../../../ops/modules/epgu/module.toml");
const OFFICE: &str = "tikhaya";

struct Scene {
    world: World,
}

struct Seen<'a>(&'a World, Feed);

impl Journal for Seen<'_> {
    type Error = Infallible;

    fn history(&self, case: &str, through: u64) -> Result<Vec<(u64, Vec<AnyEvent>)>, Infallible> {
        let entries = (1..=through).zip(self.0.journal.iter().flatten());
        let own = entries.filter(|(_, (_, entity, _))| entity.kind == Kind::Case && entity.id == case);
        Ok(own.map(|(index, (_, _, events))| (index, events.clone())).collect())
    }

    fn case(&self, id: &str) -> Result<Option<Case>, Infallible> {
        Ok(self.0.cases.get(id).map(|stored| stored.state.clone()))
    }

    fn visit(&self, name: &str) -> Result<Option<Visit>, Infallible> {
        Ok(self.1.part(&feed::visit_part(name)).map(|part| match part {
            Part::Visit(visit) => visit,
            Part::Held(_) => panic!("a visit"),
        }))
    }

    fn held_facts(&self) -> Result<Vec<Arc<feed::Held>>, Infallible> {
        let parts = (1..=self.1.head().last).filter_map(|number| self.1.part(&format!("held:{number}")));
        Ok(Vec::from_iter(parts.map(|part| match part {
            Part::Held(held) => held,
            Part::Visit(_) => panic!("a message"),
        })))
    }
}

impl Scene {
    fn new() -> Self {
        let mut world = World::with_office();
        (world.level, world.journal) = (level::STATE, Some(Vec::new()));
        let mut scene = Self { world };
        scene.channel(CHANNEL);
        scene
    }

    fn channel(&mut self, file: &str) {
        let module = module_file::read(&SourceFile::new("file", file)).unwrap();
        self.steer(&channel::Command::Configure { settings: Box::new(module.settings) });
    }

    fn steer(&mut self, command: &channel::Command) {
        self.world.origin = origin("admin", "root", "");
        self.world.channel("smev", command).unwrap();
    }

    fn install(&mut self, file: &str, on: bool) {
        let file = SourceFile::new("file", file.replace("on = false", &format!("on = {on}")));
        let (source, settings) = module_file::read_all(&file).unwrap().feeds.remove(0);
        let from = self.world.journal.iter().flatten().count() as u64;
        self.world.origin = origin("admin", "root", "");
        self.world.give::<Feed>(source.name(), &feed::Command::Configure { settings, from }).unwrap();
    }

    fn root(&mut self, source: Source) -> Root {
        self.world.held::<Feed>(source.name()).state.root()
    }

    fn batch(&mut self, source: Source) -> Batch {
        let (root, facts) = (self.root(source), self.world.held::<Feed>("facts").state.clone());
        let seen = Seen(&self.world, facts);
        let mut gathering =
            BatchBuilder::new(source, &root, &seen, &self.world.directory.state, &self.world.catalogue);
        for (index, (time_ms, entity, events)) in
            (1..).zip(self.world.journal.iter().flatten()).skip(root.cursor as usize)
        {
            if !gathering.is_full() {
                gathering.add(index, *time_ms, entity, events).unwrap();
            }
        }
        gathering.finish()
    }

    fn give(&mut self, source: Source, batch: Batch) -> bool {
        self.world.origin = origin("node", "1", "");
        let reply = self.world.give::<Feed>(source.name(), &feed::Command::Take(Box::new(batch)));
        reply.unwrap() == feed::Reply::Taken(true)
    }

    fn follow(&mut self, source: Source) -> bool {
        let batch = self.batch(source);
        self.give(source, batch)
    }

    /// Acts as a connector that gives this verdict on every available message, newest first. Returns their
    /// bodies.
    fn work(&mut self, said: &VerdictKind) -> Vec<Value> {
        let mut bodies = Vec::new();
        loop {
            self.world.origin = origin("connector", "smev-1", "one");
            let take = channel::Command::Exchange {
                verdicts: Vec::new(),
                take: Take { messages: 32, bytes: 65_536 },
            };
            let Ok(channel::Reply::Exchanged(exchanged)) = self.world.channel("smev", &take) else {
                panic!("refused")
            };
            let verdicts = exchanged.handed.iter().rev().map(|message| {
                let MessageState::Out { token, .. } = message.state else { panic!("it is out") };
                bodies.push(serde_json::from_slice(self.world.body(&message.body).unwrap()).unwrap());
                Verdict { id: message.id.clone(), token, said: said.clone() }
            });
            let verdicts: Vec<_> = verdicts.collect();
            if verdicts.is_empty() {
                return bodies;
            }
            let take = Take { messages: 0, bytes: 0 };
            self.world.channel("smev", &channel::Command::Exchange { verdicts, take }).unwrap();
        }
    }

    fn reported(&mut self, source: Source) -> Vec<Value> {
        self.follow(source);
        self.work(&done())
    }

    fn officer(&mut self) -> &mut World {
        self.world.advance_to(self.world.now_ms + MINUTE_MS);
        self.world.origin = origin("operator", "anna", "ws-1");
        &mut self.world
    }

    fn hall(&mut self, command: queue::Command) -> queue::Reply {
        self.officer().queue(OFFICE, &command).unwrap()
    }

    fn ticket(&mut self) -> TicketRef {
        let take = queue::Command::TakeTicket {
            purpose: Purpose::Apply,
            service: "paper".into(),
            category: String::new(),
        };
        self.hall(take).ticket().unwrap().ticket.clone()
    }

    fn call(&mut self, ticket: &TicketRef) {
        self.hall(queue::Command::CallNumber { ticket: ticket.clone(), window: "1".into() });
    }

    fn receive(&mut self, ticket: &TicketRef) {
        self.call(ticket);
        self.hall(queue::Command::Begin { ticket: ticket.clone(), window: "1".into() });
    }

    fn finish(&mut self, ticket: &TicketRef, outcome: VisitOutcome) {
        self.hall(queue::Command::Finish { ticket: ticket.clone(), window: "1".into(), outcome });
    }

    fn open(&mut self, applicant: Applicant, ticket: Option<&TicketRef>) -> String {
        let opening = Opening { ticket: ticket.cloned(), ..Opening::new(OFFICE, "paper", [applicant]) };
        let (case, opened) = self.officer().open(&opening.into());
        opened.unwrap();
        case
    }

    fn steps(&mut self, case: &str, steps: impl IntoIterator<Item = Step>) {
        for step in steps {
            self.officer().case(case, &case::Command::Advance { step }).expect("no feed hinders a step");
        }
    }
}

fn done() -> VerdictKind {
    VerdictKind::Complete { summary: "принято".into(), body: Some(Content(b"{}".to_vec())) }
}

fn to_the_end() -> [Step; 4] {
    [
        Step::SendToAuthority { register_number: "1".into() },
        Step::ReceiveResult { reference: String::new(), note: String::new() },
        Step::MakeReady { note: String::new() },
        Step::Issue { received_by: "заявитель".into(), paper_copy: false },
    ]
}

/// Formats each fact as its type, its key details, and the type of the previous fact, which must have come
/// earlier.
fn story(facts: &[Value]) -> Vec<String> {
    let line = |(place, fact): (usize, &Value)| {
        let how = ["came", "how", "way", "outcome", "cause", "late"]
            .iter()
            .filter_map(|name| fact["details"][name].as_str());
        let before = fact["previous"].as_str().map(|id| {
            facts[..place].iter().find(|other| other["id"] == id).expect("it came before")["type"]
                .as_str()
                .unwrap()
        });
        let words = fact["type"]
            .as_str()
            .into_iter()
            .chain(how)
            .chain(before.into_iter().flat_map(|before| ["<", before]));
        words.collect::<Vec<_>>().join(" ")
    };
    facts.iter().enumerate().map(line).collect()
}

#[test]
fn visit_and_case_facts_are_published_in_order_and_linked() {
    let mut scene = Scene::new();
    scene.install(FACTS, true);
    let ticket = scene.ticket();
    scene.receive(&ticket);
    let (window, service) = ("1".to_owned(), "paper".to_owned());
    scene.hall(queue::Command::Consult {
        about: Default::default(),
        window,
        ticket: Some(ticket.clone()),
        service,
        note: "Образцов".into(),
    });
    // The remaining facts go in another batch, as after a change of leader.
    assert!(scene.follow(Source::Facts));
    let case = scene.open(person(), Some(&ticket));
    scene.steps(&case, [Step::Accept]);
    scene.finish(&ticket, VisitOutcome::Served);
    let reason = scene.world.catalogue.service("paper").unwrap().suspensions[0].code.clone();
    scene.steps(&case, [Step::Suspend { reason, term: None }, Step::Resume { note: String::new() }]);
    scene.steps(&case, to_the_end());
    let facts = scene.reported(Source::Facts);
    assert_eq!(
        story(&facts),
        [
            "ticket-taken",
            "ticket-issued < ticket-taken",
            "called < ticket-issued",
            "attendance true < called",
            "reception-started < attendance",
            "consultation < reception-started",
            "reception-ended accepted < consultation",
            "application < reception-ended",
            "service-started < application",
            "on-hold < service-started",
            "request-sent courier < on-hold",
            "service-ended result ready-for-issue false < request-sent",
            "result-received result < service-ended",
        ]
    );
    assert_eq!(
        [&facts[0]["at"], &facts[2]["at"]],
        ["2026-03-02T10:01:00.000+07:00", "2026-03-02T10:02:00.000+07:00"]
    );
    // Each fact links to one of a certain type: the application to the reception's end, and so on.
    let linked = |fact: &Value| {
        let (what, id) = fact["links"].as_object().unwrap().iter().next()?;
        facts.iter().position(|other| other["id"] == *id && other["type"] == what.as_str())
    };
    let parents: Vec<_> = facts[1..].iter().map(linked).collect();
    assert_eq!(parents, [0, 1, 2, 3, 3, 4, 6, 7, 8, 8, 8, 11].map(Some));
    assert_eq!(
        [&facts[5]["details"]["started"], &facts[5]["at"], &facts[12]["details"]["form"]],
        ["2026-03-02T10:03:00.000+07:00", "2026-03-02T10:04:00.000+07:00", "paper"]
    );
    let all = Value::from(facts).to_string();
    assert!(!all.contains("Образцов") && !all.contains(&case) && !all.contains("anna"), "{all}");

    // Nothing is retained after the facts are delivered.
    scene.world.advance_to(scene.world.now_ms + 2 * MINUTE_MS);
    assert_eq!(scene.world.bodies.keys().collect::<Vec<_>>(), Vec::<&_>::new());
    for entry in [
        "",
        "/ticket-issued",
        "/called",
        "/attendance",
        "/reception-started",
        "/consultation",
        "/reception-ended",
    ] {
        let name = feed::visit_part(&format!("{OFFICE}/{}/{}{entry}", ticket.day, ticket.number));
        assert_eq!(scene.world.held::<Feed>("facts").state.part(&name), None, "{name}");
    }
    let root = scene.root(Source::Facts);
    assert_eq!((root.held, root.delivered, root.oldest_ms), (0, 13, None));
}

#[test]
fn the_feed_omits_refused_actions_and_earlier_events() {
    let mut scene = Scene::new();
    let (early, old) = (scene.ticket(), scene.open(person(), None));
    scene.steps(&old, [Step::Accept]);
    scene.install(FACTS, false);
    assert!(!scene.follow(Source::Facts));
    scene.install(FACTS, true);

    scene.call(&early);
    scene.finish(&early, VisitOutcome::NoShow);
    assert_eq!(story(&scene.reported(Source::Facts)), ["called", "attendance false < called"]);

    // The visitor is redirected, served again, and still at the window when the day ends.
    let ticket = scene.ticket();
    scene.receive(&ticket);
    scene.hall(queue::Command::Redirect {
        ticket: ticket.clone(),
        window: "1".into(),
        to: Destination::Service("paper".into()),
    });
    scene.receive(&ticket);
    scene.world.advance_to(scene.world.now_ms + DAY_MS);
    let told = story(&scene.reported(Source::Facts));
    assert_eq!(
        told[5..],
        [
            "reception-ended redirected < reception-started",
            "called < reception-ended",
            "attendance true < called",
            "reception-started < attendance"
        ]
    );

    // A withdrawn draft never started, and a case without a ticket has no visit.
    let (draft, withdraw) =
        (scene.open(person(), None), || Step::Withdraw { reason: "передумал".into() });
    scene.steps(&draft, [withdraw()]);
    scene.world.advance_to(scene.world.now_ms + 100 * DAY_MS);
    scene.steps(&old, [withdraw()]);
    assert_eq!(story(&scene.reported(Source::Facts)), ["service-ended withdrawn true"]);
}

#[test]
fn sent_requests_are_facts_but_address_lookups_are_not() {
    let mut scene = Scene::new();
    let requests = ["gar.address", "fns.egrul", "fns.egrip"]
        .map(|kind| RequestSpec { channel: "smev".into(), kind: kind.into() });
    let ask = GroupSpec {
        code: "all".into(),
        title: Text { ru: "Все".into(), en: "All".into() },
        requests: requests.into(),
        wait: Wait::All,
        order: SendOrder::Sequential,
        blocking: true,
        mandatory: false,
        expires_ms: None,
    };
    let process = Process {
        module: "smev".into(),
        service: "paper".into(),
        asks: vec![ask.clone()],
        claimed: Vec::new(),
    };
    scene.world.processes(&[Arc::new(process)]).unwrap();
    let case = scene.open(person(), None);
    scene.steps(&case, [Step::Accept]);
    scene.install(FACTS, true);
    let body = RequestBody { subject: "Запрос".into(), key: "k".into(), body: Content(b"{}".to_vec()) };
    scene
        .officer()
        .case(&case, &case::Command::Ask { code: "all".into(), bodies: vec![body.clone(); 3] })
        .unwrap();
    assert_eq!(scene.batch(Source::Facts).items, []);
    assert_eq!(scene.work(&done()).len(), 3);
    let facts = scene.reported(Source::Facts);
    assert_eq!(story(&facts), ["request-sent electronic", "request-sent electronic < request-sent"]);
    assert_eq!([&facts[0]["details"]["kind"], &facts[1]["details"]["kind"]], ["fns.egrul", "fns.egrip"]);

    // An accepted set is reported once. A rejected one is sent again by courier.
    let requests = vec![RequestSpec { channel: "smev".into(), kind: case::handover::SET_KIND.into() }];
    let asks = vec![GroupSpec { code: "set".into(), requests, blocking: false, ..ask }];
    let process = Process { module: "smev".into(), service: "paper".into(), asks, claimed: Vec::new() };
    scene.world.processes(&[Arc::new(process)]).unwrap();
    let refused = VerdictKind::Reject { reason: "не та форма".into(), body: None };
    for (said, expected) in [(done(), &["electronic"][..]), (refused, &["electronic", "courier"][..])] {
        let case = scene.open(person(), None);
        scene.steps(&case, [Step::Accept]);
        let service = scene.world.catalogue.service("paper").unwrap();
        let documents = scene.world.cases[&case].state.set(service, case::set::Medium::Channel).documents;
        let (code, reason) = ("set".into(), "донесут".into());
        let dispatch = case::handover::Dispatch { code, reason, documents, bodies: vec![body.clone()] };
        scene.officer().case(&case, &case::Command::SendSet(Box::new(dispatch))).unwrap();
        assert_eq!(scene.work(&said).len(), 1);
        if said != done() {
            scene.steps(&case, [Step::SendToAuthority { register_number: "1".into() }]);
        }
        assert_eq!(scene.world.cases[&case].state.state(), case::State::AtAuthority);
        let facts = scene.reported(Source::Facts);
        let ways: Vec<_> = facts.iter().filter_map(|fact| fact["details"]["way"].as_str()).collect();
        assert_eq!(ways, expected);
    }
}

#[test]
fn the_portal_gets_each_state_once_and_the_applicant_only_in_the_first() {
    let mut scene = Scene::new();
    let old = scene.open(person(), None);
    scene.steps(&old, [Step::Accept]);
    scene.install(STATUSES, true);
    let Applicant::Person(mut unknown) = person() else { panic!("a person") };
    unknown.snils.clear();
    unknown.identity =
        Some(IdentityDocument { kind: "other".into(), number: "1".into(), ..Default::default() });
    let (new, unknown) = (scene.open(person(), None), scene.open(Applicant::Person(unknown), None));
    scene.steps(&unknown, [Step::Accept]);
    scene.steps(&new, [Step::Accept]);
    // While the feed is disabled, nothing is sent and nothing is lost.
    scene.install(STATUSES, false);
    scene.steps(&new, to_the_end().into_iter().chain([Step::Archive]));
    assert_eq!(scene.reported(Source::Statuses), Vec::<Value>::new());
    scene.install(STATUSES, true);
    let told = scene.reported(Source::Statuses);
    let states: Vec<_> = told
        .iter()
        .map(|one| (one["state"].as_str().unwrap(), one["first"] == true, one["applicant"].is_object()))
        .collect();
    let later =
        ["at-authority", "result-received", "ready-for-issue", "issued"].map(|state| (state, false, false));
    assert_eq!((states[0], &states[1..]), (("accepted", true, true), &later[..]));
    assert_eq!(told[0]["applicant"]["snils"], "11223344595");
    assert_eq!(told[4]["number"], scene.world.cases[&new].state.head().number.unwrap().to_string());

    scene.steps(&old, to_the_end().into_iter().take(1));
    let [first] = &scene.reported(Source::Statuses)[..] else { panic!("one status") };
    assert_eq!(
        (&first["first"], &first["accepted_at"]),
        (&true.into(), &"2026-03-02T10:02:00.000+07:00".into())
    );
}

#[test]
fn a_channel_that_is_full_draining_or_slow_loses_nothing_and_keeps_the_order() {
    let mut scene = Scene::new();
    scene.channel(
        &CHANNEL
            .replace("depth = 100000", "depth = 2")
            .replace("expires_ms = 2592000000", "expires_ms = 60000")
            .replace("parallel = 256", "parallel = 2")
            .replace("\"key\"", "\"free\""),
    );
    scene.install(FACTS, true);
    for _ in 0..5 {
        let ticket = scene.ticket();
        scene.receive(&ticket);
        scene.finish(&ticket, VisitOutcome::Served);
    }
    // A batch is accepted only once, even if it is submitted again.
    let batch = scene.batch(Source::Facts);
    assert!(scene.give(Source::Facts, batch.clone()) && !scene.give(Source::Facts, batch));
    scene.steer(&channel::Command::Steer { mode: Mode::Draining, reason: "замена".into() });
    scene.world.advance_to(scene.world.now_ms + 20 * MINUTE_MS);
    let attempts = scene.world.log.iter().filter(|line| line.contains("fires feed/facts rest")).count();
    assert!((10..60).contains(&attempts), "{attempts} attempts in 20 minutes");
    assert_eq!((scene.work(&done()).len(), scene.root(Source::Facts).held), (0, 30));
    scene.steer(&channel::Command::Steer { mode: Mode::Open, reason: String::new() });
    let mut facts = Vec::new();
    for _ in 0..30 * 24 {
        scene.world.advance_to(scene.world.now_ms + PAUSE_MS);
        facts.extend(scene.work(&done()));
    }
    assert_eq!(story(&facts).iter().filter(|line| line.contains('<')).count(), 25);
    assert_eq!((facts.len(), scene.root(Source::Facts).delivered), (30, 30));

    // Messages that the external system rejects are counted and block nothing.
    scene.ticket();
    scene.follow(Source::Facts);
    assert_eq!(scene.work(&VerdictKind::Reject { reason: "нет".into(), body: None }).len(), 2);
    assert_eq!((scene.root(Source::Facts).given_up, scene.root(Source::Facts).held), (2, 0));
}

#[test]
fn a_feed_is_bounded_and_accepts_only_nodes_and_administrators() {
    let mut scene = Scene::new();
    scene.install(FACTS, true);
    scene.steer(&channel::Command::Steer { mode: Mode::Paused, reason: "работы".into() });
    let batch = |after: u64, count: usize| {
        let item = |n| Item {
            key: format!("{after}/{n}"),
            case: String::new(),
            subject: String::new(),
            at_ms: 0,
            body: Content(vec![1]),
        };
        Batch { after, through: after + 1, items: (0..count).map(item).collect(), ..Batch::default() }
    };
    let from = scene.root(Source::Facts).cursor;
    let taken = (from..from + 20)
        .take_while(|after| scene.give(Source::Facts, batch(*after, feed::BATCH_MAX)))
        .count();
    assert_eq!(
        (taken * feed::BATCH_MAX, scene.world.channels["smev"].state.messages().count()),
        (HELD_MAX, OUT_MAX)
    );
    let take = |count| feed::Command::Take(Box::new(batch(from, count)));
    assert_eq!(
        scene.world.give::<Feed>("facts", &take(feed::BATCH_MAX + 1)).unwrap_err().reason,
        "CALL_TOO_LARGE"
    );
    let configure = feed::Command::Configure { settings: scene.root(Source::Facts).settings.unwrap(), from };
    for command in [take(1), configure] {
        assert_eq!(
            scene.officer().give::<Feed>("facts", &command).unwrap_err().class,
            okno_domain::entity::RefusalClass::PermissionDenied
        );
    }
    let problems = module_file::read_all(&SourceFile::new(
        "file",
        FACTS.replacen("kind = \"mdm.fact\"", "kind = \"other\"", 1),
    ));
    assert_eq!(problems.unwrap_err()[0].key, "feed.kind");
}

#[test]
fn every_route_is_told_from_start_to_end_and_the_portal_gets_no_second_application() {
    let [_, result, ready, issue] = to_the_end();
    let ask = Step::RequestInternal {
        addressee: case::Addressee::Head,
        subject: "Проверьте".into(),
        term: okno_domain::catalogue::Term::working(1),
    };
    let answer = Step::InteragencyAnswered { request: 1, answer: "Верно".into() };
    for (route, steps, statuses) in [
        (Route::OnTheSpot, vec![on_the_spot()], 4),
        (Route::ResultOnly, vec![register_result(), issue.clone()], 0),
        (Route::Centre, vec![Step::Accept, ask, answer, result, ready, issue], 6),
    ] {
        let mut scene = Scene::new();
        scene.world.level = level::SERVICES;
        publish(&mut scene.world, "", |service| service.details.route = route);
        scene.install(FACTS, true);
        scene.install(STATUSES, true);
        let case = scene.open(person(), None);
        scene.steps(&case, steps);
        let expected = [
            "application",
            "service-started < application",
            "service-ended result ready-for-issue false < service-started",
            "result-received result < service-ended",
        ];
        assert_eq!(story(&scene.reported(Source::Facts)), expected, "{route:?}");
        assert_eq!(scene.reported(Source::Statuses).len(), statuses, "{route:?}");
    }
}

#[test]
fn a_result_that_the_authority_issues_has_its_own_cause_and_no_invented_form() {
    let [send, result, _, issue] = to_the_end();
    let mut scene = Scene::new();
    scene.world.level = level::SERVICES;
    publish(&mut scene.world, "", |service| service.details.route = Route::IssuedByAuthority);
    scene.install(FACTS, true);
    let case = scene.open(person(), None);
    scene.steps(&case, [Step::Accept, send, result, issue]);
    let facts = scene.reported(Source::Facts);
    assert_eq!(
        story(&facts)[3..],
        [
            "service-ended result issued-by-authority false < request-sent",
            "result-received result < service-ended"
        ]
    );
    assert_eq!(facts[4]["details"]["form"], Value::Null);
}

#[test]
fn a_case_that_became_ready_under_an_earlier_release_still_ends_before_it_is_issued() {
    let [send, result, ready, issue] = to_the_end();
    let mut scene = Scene::new();
    scene.install(FACTS, true);
    let case = scene.open(person(), None);
    scene.steps(&case, [Step::Accept, send, result, ready]);
    // An earlier release moved the cursor past these steps, and left nothing in the feed.
    let Batch { after, through, .. } = scene.batch(Source::Facts);
    assert!(scene.give(Source::Facts, Batch { after, through, ..Batch::default() }));
    scene.steps(&case, [issue]);
    let [ended, handed] = &scene.reported(Source::Facts)[..] else { panic!("two facts") };
    assert_eq!([&ended["type"], &handed["type"]], ["service-ended", "result-received"]);
    assert_eq!(handed["links"]["service-ended"], ended["id"]);
    assert!(ended["at"].as_str() < handed["at"].as_str());
    scene.steps(&case, [Step::Archive]);
    assert_eq!(scene.reported(Source::Facts), Vec::<Value>::new());
}

#[test]
fn an_import_is_not_told_and_later_work_continues_the_portals_application() {
    use crate::entities::imports::{ID, import, old};
    let [_, result, ..] = to_the_end();
    for on_portal in [true, false] {
        let mut scene = Scene::new();
        scene.world.level = level::SERVICES;
        scene.install(FACTS, true);
        scene.install(STATUSES, true);
        import(&mut scene.world, case::import::OldCase { on_portal, ..old(case::State::AtAuthority) })
            .unwrap();
        assert!(scene.reported(Source::Facts).is_empty() && scene.reported(Source::Statuses).is_empty());
        scene.steps(ID, vec![result.clone()]);
        let status = scene.reported(Source::Statuses).remove(0);
        assert_eq!(status["first"], !on_portal);
        assert_eq!(status["number"] == "МФЦ-12/26", on_portal);
    }
}
