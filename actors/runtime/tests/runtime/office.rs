//! Tests an office server against the real runtime: its replica, its offline journal and reconnection.

use crate::{
    node::Node,
    world::{World, admin, anna, applied, document, eventually, open_command},
};
use okno_domain::{
    case::{self, Case, Step},
    catalogue::{self, Load, Service},
    directory::{self, DayHours, QueueSettings},
    entity::{EntityRef, Kind, Principal},
    exchange::{BodyRef, Content},
    ids,
    office_sync::{self, HallOwner, OfficeSync, Pass, PassStatus},
    queue::{self, Purpose, Queue},
    registry::{AnyCommand, AnyReply},
    time::{DAY_MS, HOUR_MS},
};
use okno_runtime::{
    Call, CallResult,
    office::{
        Asked, FAILING_MS, Now, Office, Owners, Repeats, Route, SILENT_MS, Source, SyncRequest, SyncResponse,
    },
};
use okno_storage::{
    codec::frame,
    commit::{EntityKey, SystemOp},
    engine::{Batch, Cf, Engine, Sync},
    keys,
    memory::MemoryEngine,
};
use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};
use uuid::Uuid;

const OFFICE: &str = "tikhaya";

fn of(kind: Kind) -> EntityRef {
    EntityRef { kind, id: OFFICE.into() }
}

/// A cluster and an office server. The test passes the messages of the link between them by hand.
struct Scene {
    world: World,
    disk: MemoryEngine,
    office: Office,
    pass: Pass,
    monotonic_ms: u64,
    /// How far the clock of the office's host is ahead.
    clock_error_ms: i64,
    boot: u128,
    owners: Owners,
}

impl Scene {
    /// Creates a scene whose office server has joined and has a complete replica.
    async fn new() -> Self {
        let mut settings = crate::world::settings(1);
        settings.generation = Arc::new(|| 1);
        let world = World::with(settings);
        world.seed().await;
        Self::joining(world).await
    }

    async fn joining(world: World) -> Self {
        let invite = office_sync::Command::Invite { code: [1; 32], reserve: 1_000 };
        world.done(&admin(), &of(Kind::Outpost), AnyCommand::Outpost(invite)).await;
        let pass = Pass { generation: 1, machine: [2; 32], starts: 1, start: Uuid::from_u128(1) };
        let disk = MemoryEngine::new();
        let true_ms = world.log.clock_ms.load(Ordering::SeqCst);
        let now = Now { wall_ms: true_ms, monotonic_ms: 0, uptime_ms: true_ms, boot: 1 };
        let office = Office::open(Arc::new(disk.clone()), OFFICE, pass.clone(), now).expect("empty");
        let mut scene = Self {
            world,
            disk,
            office,
            pass: pass.clone(),
            monotonic_ms: 0,
            clock_error_ms: 0,
            boot: 1,
            owners: Owners::default(),
        };
        let claim = SyncRequest::Claim { code: [1; 32], pass, secret: Content(vec![3; 32]) };
        let response = scene.answer(&claim.encode(8).expect("small")).await;
        assert_eq!((response.standing.verdict, response.standing.generation), (PassStatus::InCharge, 1));
        scene
            .sync_until(|office, now| office.status(now).is_ok_and(|it| it.ready && it.numbers >= 2_000))
            .await;
        scene
    }

    fn now(&self) -> Now {
        let true_ms = self.world.log.clock_ms.load(Ordering::SeqCst);
        let wall_ms = true_ms + self.clock_error_ms;
        Now { wall_ms, monotonic_ms: self.monotonic_ms, uptime_ms: true_ms, boot: self.boot }
    }

    async fn answer(&self, request: &[u8]) -> SyncResponse {
        let envelope = Asked::decode(request).expect("own");
        if let Some(command) = envelope.command() {
            let machine = Principal { kind: "office".into(), id: OFFICE.into() };
            let call = self.world.call_as(&machine, &of(Kind::Outpost), AnyCommand::Outpost(command));
            self.world.runtime.gateway.call(call).await;
        }
        let query = &self.world.runtime.query;
        let source = Source {
            snapshot: &query.snapshot().expect("readable"),
            directory: &query.world().directory,
            owners: &self.owners,
            office: OFFICE,
            origin: 1,
            now_ms: self.now().uptime_ms,
        };
        let bytes = source.respond(&envelope.ask).expect("readable").encode().expect("small");
        assert!(bytes.len() < 400 * 1024, "a frame and one commit at most, but {} bytes", bytes.len());
        SyncResponse::decode(&bytes).expect("own")
    }

    async fn sync_until(&mut self, enough: impl Fn(&Office, Now) -> bool) {
        let until = Instant::now() + Duration::from_secs(60);
        loop {
            let now = self.now();
            let request = self.office.next_request(now).expect("readable");
            let response = self.answer(&request).await;
            self.office.on_response(response, now).expect("writable");
            if enough(&self.office, now) {
                return;
            }
            assert!(Instant::now() < until, "{:?}", self.office.status(now));
        }
    }

    async fn reconnect(&mut self) {
        self.sync_until(|office, now| office.route(now) == Route::Cluster).await;
    }

    async fn replicate_all(&mut self) {
        let index = self.world.runtime.query.applied().0;
        self.sync_until(|office, _| office.has_replicated(index)).await;
    }

    fn cut(&mut self) {
        self.monotonic_ms += SILENT_MS;
        self.office.tick(self.now()).expect("writable");
        assert_eq!(self.office.route(self.now()), Route::Local);
    }

    /// Restarts the office server after a simulated power failure, which loses writes that were not synced to
    /// disk.
    fn restart(&mut self) {
        (self.disk, self.boot) = (self.disk.crash(0), self.boot + 1);
        self.pass = Pass { starts: self.pass.starts + 1, ..self.pass.clone() };
        self.office =
            Office::open(Arc::new(self.disk.clone()), OFFICE, self.pass.clone(), self.now()).expect("whole");
    }

    fn call_offline(&mut self, call: &Call) -> AnyReply {
        match self.office.call(call.clone(), self.now()).expect("writable") {
            CallResult::Done { reply, .. } => reply,
            other => panic!("{:?}: {other:?}", call.command),
        }
    }

    fn give(&mut self, target: &EntityRef, command: AnyCommand) -> AnyReply {
        let call = self.world.call_as(&anna(), target, command);
        self.call_offline(&call)
    }

    /// Serves a visitor offline: takes and calls a ticket, then opens a case, adds a document and accepts it.
    fn receive(&mut self) -> EntityRef {
        let take = queue::Command::TakeTicket {
            purpose: Purpose::Apply,
            service: "paper".into(),
            category: String::new(),
        };
        let AnyReply::Queue(given) = self.give(&of(Kind::Queue), AnyCommand::Queue(take)) else {
            panic!("a queue's")
        };
        let (ticket, window) = (given.ticket().expect("given").ticket.clone(), || "1".to_owned());
        for command in [
            queue::Command::CallNext { window: window() },
            queue::Command::Begin { ticket: ticket.clone(), window: window() },
        ] {
            self.give(&of(Kind::Queue), AnyCommand::Queue(command));
        }
        let request = self.world.request();
        let case = EntityRef { kind: Kind::Case, id: ids::case_id(&anna(), request) };
        let open = self.world.call_with(
            &anna(),
            &case,
            AnyCommand::Case(open_command(Some(ticket.clone()))),
            request,
        );
        self.call_offline(&open);
        self.give(&case, document("паспорт"));
        self.give(&case, AnyCommand::Case(case::Command::Advance { step: Step::Accept }));
        let finish =
            queue::Command::Finish { ticket, window: window(), outcome: queue::VisitOutcome::Served };
        self.give(&of(Kind::Queue), AnyCommand::Queue(finish));
        case
    }

    fn in_office(&self, case: &EntityRef) -> Case {
        applied(&self.office.reader(), &case.id)
    }

    fn in_cluster(&self, case: &EntityRef) -> Case {
        applied(&self.world.log.reader, &case.id)
    }

    fn office_sync(&self) -> OfficeSync {
        applied(&self.world.log.reader, OFFICE)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_acceptances_sync_as_printed_on_the_receipt() {
    let mut scene = Scene::new().await;
    scene.cut();
    let accepted_ms = scene.now().wall_ms;
    let mut cases: Vec<_> = (0..20).map(|_| scene.receive()).collect();
    scene.restart();
    cases.push(scene.receive());
    let on_paper: Vec<_> = cases.iter().map(|case| scene.in_office(case)).collect();
    let mut numbers: Vec<_> =
        on_paper.iter().map(|case| case.head().public_number().expect("accepted")).collect();
    numbers.dedup();
    assert_eq!(numbers.len(), cases.len());
    assert_eq!(scene.office.status(scene.now()).expect("readable").actions, 7 * 21);

    scene.world.log.pass_ms(2 * HOUR_MS);
    scene.reconnect().await;
    for (case, on_paper) in cases.iter().zip(on_paper) {
        let told = scene.in_cluster(case);
        assert_eq!((told.head().number, &told.head().due), (on_paper.head().number, &on_paper.head().due));
        assert!(told.documents().eq(on_paper.documents()) && told.steps().eq(on_paper.steps()));
        let history = scene.world.runtime.query.history(case, 0, 99).expect("readable");
        assert_eq!((history[0].time_ms, &history[0].origin.principal), (accepted_ms, &anna()));
    }
    let office_sync = scene.office_sync();
    assert_eq!((office_sync.head().keeping, office_sync.tasks().count()), (HallOwner::Cluster, 0));
    scene.replicate_all().await;
    assert!(cases.iter().all(|case| scene.in_office(case) == scene.in_cluster(case)));
    let [call_offline, there] =
        [&scene.office.reader(), &scene.world.log.reader].map(|reader| applied::<Queue>(reader, OFFICE));
    assert_eq!(there.tickets().count(), 21);
    assert!(call_offline.tickets().eq(there.tickets()));
    scene.world.stop().await;
}

/// The cluster executes a request but its response is lost. The request must take effect once in three
/// situations: the replica lacks the result, the replica has it, and the request record has expired.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_in_flight_at_link_loss_is_applied_once() {
    for (replicated, days) in [(false, 0), (true, 0), (false, 9)] {
        let mut scene = Scene::new().await;
        let case = scene.world.open(None).await;
        scene.replicate_all().await;
        let crossing = scene.world.call_as(&anna(), &case, document("первый"));
        let CallResult::Done { reply, .. } = scene.world.runtime.gateway.call(crossing.clone()).await else {
            panic!("done")
        };
        if replicated {
            scene.replicate_all().await;
        }
        scene.cut();
        assert_eq!(scene.call_offline(&crossing), reply);
        scene.world.log.pass_ms(days * DAY_MS);
        let later = scene.world.call_as(&anna(), &case, document("второй"));
        let reply = scene.call_offline(&later);
        if days > 0 {
            scene
                .world
                .system(&admin(), SystemOp::PurgeRequests { before_ms: scene.now().wall_ms - 8 * DAY_MS })
                .await;
        }
        scene.reconnect().await;
        let notes =
            || scene.in_cluster(&case).documents().map(|document| document.note.clone()).collect::<Vec<_>>();
        assert_eq!(notes(), ["первый", "второй"], "copied: {replicated}, days: {days}");
        let again = scene.world.runtime.gateway.call(later).await;
        assert!(matches!(&again, CallResult::Done { reply: same, .. } if *same == reply), "{again:?}");
        assert_eq!(notes().len(), 2, "what was told is remembered under its own id");
        scene.world.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn after_ten_days_offline_the_server_refuses_actions_but_still_syncs() {
    let mut scene = Scene::new().await;
    scene.cut();
    let case = scene.receive();
    scene.world.log.pass_ms(office_sync::OFFLINE_MAX_MS + 1);
    assert_eq!(scene.office.route(scene.now()), Route::OfflineTooLong);
    let call = scene.world.call_as(&anna(), &case, document("поздно"));
    assert!(matches!(scene.office.call(call, scene.now()), Ok(CallResult::NotApplied { .. })));
    scene.reconnect().await;
    assert_eq!(scene.in_cluster(&case).documents().count(), 1);
    scene.world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cases_that_a_clock_dated_wrongly_after_a_power_cut_are_each_listed() {
    let mut scene = Scene::new().await;
    scene.cut();
    scene.receive();
    scene.clock_error_ms = HOUR_MS;
    scene.restart();
    let misdated = [scene.receive(), scene.receive()];
    scene.reconnect().await;
    let office_sync = scene.office_sync();
    let tasks = office_sync.tasks().map(|task| &task.finding);
    let of_clock = tasks.filter(|task| task.warning.why == office_sync::ConflictKind::ClockWrong);
    let listed: Vec<_> = of_clock.map(|task| task.entry.target()).collect();
    assert_eq!(listed, misdated);
    scene.world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retired_server_syncs_only_when_admitted() {
    let mut scene = Scene::new().await;
    scene.cut();
    let case = scene.receive();
    let number = scene.in_office(&case).head().number;
    scene.world.done(&admin(), &of(Kind::Outpost), AnyCommand::Outpost(office_sync::Command::GiveUp)).await;
    scene.sync_until(|office, now| office.route(now) == Route::Fenced).await;
    scene.restart();
    assert_eq!(scene.office.route(scene.now()), Route::Fenced, "also without its line");
    assert!(scene.in_cluster(&case).head().opened.is_none());

    let admit = office_sync::Command::Admit { generation: 1 };
    scene.world.done(&admin(), &of(Kind::Outpost), AnyCommand::Outpost(admit)).await;
    scene.sync_until(|office, now| office.status(now).is_ok_and(|it| it.unsynced == 0)).await;
    eventually("the case is accepted", || scene.in_cluster(&case).head().public_number()).await;
    assert_eq!(scene.in_cluster(&case).head().number, number);
    assert_eq!(
        (scene.office.route(scene.now()), scene.office_sync().head().keeping),
        (Route::Fenced, HallOwner::Cluster)
    );
    scene.world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tickets_and_bookings_of_a_retired_server_stay_valid() {
    let mut scene = Scene::new().await;
    let hours =
        (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 1_200 }).collect();
    let settings = QueueSettings { office: OFFICE.into(), hours, ..QueueSettings::default() };
    let put = AnyCommand::Directory(directory::Command::PutQueueSettings(Box::new(settings)));
    scene
        .world
        .done(&admin(), &EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() }, put)
        .await;
    scene.replicate_all().await;
    scene.cut();
    scene.receive();
    let (purpose, service, category) = (Purpose::Apply, String::from("paper"), String::new());
    let take = queue::Command::TakeTicket { purpose, service: service.clone(), category: category.clone() };
    let slot_ms = scene.now().wall_ms + DAY_MS;
    let book = queue::Command::Book { purpose, service, category, slot_ms, reference: String::new() };
    scene.give(&of(Kind::Queue), AnyCommand::Queue(book));
    let on_paper: Vec<_> = applied::<Queue>(&scene.office.reader(), OFFICE).bookings().cloned().collect();

    let node = Principal { kind: "node".into(), id: "1".into() };
    let lapse = office_sync::Command::Lapse { generation: 1, reunions: 0, since_ms: scene.now().wall_ms };
    for (by, command) in [
        (node, lapse),
        (admin(), office_sync::Command::GiveUp),
        (admin(), office_sync::Command::Admit { generation: 1 }),
    ] {
        scene.world.done(&by, &of(Kind::Outpost), AnyCommand::Outpost(command)).await;
    }
    eventually("the hall is back", || {
        (scene.office_sync().head().keeping == HallOwner::Cluster).then_some(())
    })
    .await;
    let AnyReply::Queue(given) = scene.world.done(&anna(), &of(Kind::Queue), AnyCommand::Queue(take)).await
    else {
        panic!("a queue's")
    };
    assert!(given.ticket().expect("given").ticket.number.ends_with("501"), "{given:?}");

    scene.sync_until(|office, now| office.status(now).is_ok_and(|it| it.unsynced == 0)).await;
    eventually("all is settled", || (scene.office_sync().head().unsettled == 0).then_some(())).await;
    let queue: Queue = applied(&scene.world.log.reader, OFFICE);
    assert_eq!((on_paper.len(), queue.tickets().count()), (1, 1));
    assert!(queue.bookings().eq(&on_paper));
    let timers = scene.world.log.reader.view().timers(None, i64::MAX, 99).expect("readable");
    assert!(
        timers.iter().any(|timer| timer.name == "due" && timer.due_ms == on_paper[0].lapses_ms),
        "{timers:?}"
    );
    scene.world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_number_reissued_by_an_old_disk_image_is_rejected() {
    let mut scene = Scene::new().await;
    scene.cut();
    let image = scene.disk.crash(0);
    let first = scene.receive();
    scene.reconnect().await;
    scene.world.log.pass_ms(HOUR_MS);
    scene.disk = image;
    scene.restart();
    let second = scene.receive();
    let number = scene.in_cluster(&first).head().public_number();
    assert_eq!(scene.in_office(&second).head().public_number(), number);

    for command in [office_sync::Command::GiveUp, office_sync::Command::Admit { generation: 1 }] {
        scene.world.done(&admin(), &of(Kind::Outpost), AnyCommand::Outpost(command)).await;
    }
    scene.sync_until(|office, now| office.status(now).is_ok_and(|it| it.unsynced == 0)).await;
    let other = eventually("it has a number", || scene.in_cluster(&second).head().public_number()).await;
    assert_ne!(Some(other), number);
    let why =
        eventually("a task", || scene.office_sync().tasks().next().map(|task| task.finding.warning.why))
            .await;
    assert_eq!(why, office_sync::ConflictKind::NameTwice);
    scene.world.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_receives_nothing_stops_renewing_its_lease_and_is_reported() {
    let mut scene = Scene::new().await;
    scene.replicate_all().await;
    let next = |scene: &mut Scene| {
        let now = scene.now();
        scene.office.next_request(now).expect("readable")
    };
    let decoded = |request: &[u8]| Asked::decode(request).expect("own").ask;
    assert!(decoded(&next(&mut scene)).renews_lease());

    // The cluster has a change for the office, but every response is lost.
    open_in_cluster(&scene).await;
    scene.cut();
    let mut repeats = Repeats::default();
    for now_ms in (0..=FAILING_MS).step_by(1_000) {
        assert_eq!(repeats.failing(now_ms), [] as [String; 0]);
        let request = next(&mut scene);
        assert!(!decoded(&request).renews_lease());
        repeats.record(OFFICE, Some(&decoded(&request)), Ok(&scene.answer(&request).await), now_ms);
    }
    let reason = "tikhaya for 15 s (its requests arrive, but it receives no responses)";
    assert_eq!(repeats.failing(FAILING_MS), [reason]);
    scene.restart();
    assert!(!decoded(&next(&mut scene)).renews_lease(), "a restart proves nothing either");

    scene.reconnect().await;
    let request = next(&mut scene);
    assert!(decoded(&request).renews_lease());
    repeats.record(OFFICE, Some(&decoded(&request)), Ok(&scene.answer(&request).await), FAILING_MS + 1_000);
    assert_eq!(repeats.failing(FAILING_MS + 1_000), [] as [String; 0]);
    scene.world.stop().await;
}

async fn open_in_cluster(scene: &Scene) -> EntityRef {
    let request = scene.world.request();
    let case = EntityRef { kind: Kind::Case, id: ids::case_id(&anna(), request) };
    let open = scene.world.call_with(&anna(), &case, AnyCommand::Case(open_command(None)), request);
    let opened = scene.world.runtime.gateway.call(open).await;
    assert!(matches!(opened, CallResult::Done { .. }), "{opened:?}");
    case
}

#[tokio::test(flavor = "multi_thread")]
async fn an_oversized_case_of_a_release_is_left_out_and_reported() {
    let (engine, mut settings) = (MemoryEngine::new(), crate::world::settings(1));
    settings.generation = Arc::new(|| 1);
    let world = World::on(Node::start_with(okno_storage::level::known(), engine.clone()), settings);
    world.seed().await;
    let mut scene = Scene::joining(world).await;
    let (large, usual) = (open_in_cluster(&scene).await, open_in_cluster(&scene).await);
    scene.world.done(&anna(), &large, document(&"🀄".repeat(4_000))).await;
    scene.replicate_all().await;
    let has =
        |scene: &Scene, case: &EntityRef| scene.office.query().case(&case.id).expect("readable").is_some();
    assert!(has(&scene, &large));

    // No command can write such a case any more, so its document is copied in the store, to 17 MB.
    let key = EntityKey::parse(&format!("case/{}", large.id)).expect("a good key");
    let part = scene.world.log.reader.view().part(&key, b"document:0001").expect("readable").expect("stored");
    let mut batch = Batch::default();
    for number in 100..1_200 {
        let name = format!("document:{number:04}");
        batch.put(Cf::Entity, keys::part(&key, name.as_bytes()), frame(part.tag, &part.body));
    }
    engine.write(batch, Sync::Yes).expect("writable");
    scene.world.done(&anna(), &large, document("ещё один")).await;
    scene.replicate_all().await;
    assert_eq!((has(&scene, &large), has(&scene, &usual)), (false, true));
    let left_out = |scene: &Scene| {
        scene.owners.left_out(&scene.world.runtime.query.snapshot().expect("readable")).expect("readable")
    };
    assert!(matches!(left_out(&scene).as_slice(), [case] if case.ends_with(" in tikhaya")));

    // A server with an empty disk becomes ready too.
    scene.disk = MemoryEngine::new();
    scene.office =
        Office::open(Arc::new(scene.disk.clone()), OFFICE, scene.pass.clone(), scene.now()).expect("empty");
    scene.sync_until(|office, _| office.is_ready()).await;
    assert_eq!((has(&scene, &large), has(&scene, &usual)), (false, true));

    let withdraw =
        case::Command::Advance { step: Step::Withdraw { reason: "слишком велико".into() } };
    scene.world.done(&anna(), &large, AnyCommand::Case(withdraw)).await;
    assert_eq!(left_out(&scene), [] as [String; 0]);
    scene.world.stop().await;
}

/// Publishes services whose forms are all different and have 10 KB each.
async fn publish_forms(world: &World, numbers: std::ops::Range<u32>) {
    let like = world.runtime.query.world().catalogue.services().next().expect("seeded").clone();
    let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.into() };
    for batch in numbers.collect::<Vec<_>>().chunks(10) {
        let mut load = Load::default();
        for number in batch {
            let field = |n| format!(r#"{{"name":"f{n}","label":"{number} {}"}}"#, "x".repeat(1_000));
            let fields: Vec<_> = (0..10).map(field).collect();
            let json = Content(format!(r#"{{"fields":[{}]}}"#, fields.join(",")).into_bytes());
            let mut service = Service { code: format!("many.{number}"), ..like.clone() };
            service.details.form = Some(BodyRef::of(&target, 0, &json));
            load.forms.insert(json.sha256(), json);
            load.services.push(Arc::new(service));
        }
        world.done(&admin(), &target, AnyCommand::Catalogue(catalogue::Command::Load(load))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_forms_of_a_thousand_services_reach_the_office_in_small_frames() {
    let mut settings = crate::world::settings(1);
    settings.generation = Arc::new(|| 1);
    let world = World::with(settings);
    world.seed().await;
    let directory = world.runtime.query.world().directory.clone();
    // The first half arrives with the initial fetch, and the second from the journal.
    publish_forms(&world, 0..500).await;
    assert!(
        Arc::ptr_eq(&directory, &world.runtime.query.world().directory),
        "only the catalogue is reloaded"
    );
    let mut scene = Scene::joining(world).await;
    publish_forms(&scene.world, 500..1_000).await;
    scene.replicate_all().await;

    let query = scene.office.query();
    let (replica, snapshot) = (query.world(), query.snapshot().expect("readable"));
    let forms = replica.catalogue.services().filter_map(|service| service.details.form.as_ref());
    assert_eq!(forms.filter(|form| snapshot.body(form).expect("intact").is_some()).count(), 1_000);
}

#[test]
fn a_malformed_request_is_refused() {
    let pass = Pass { generation: 1, machine: [2; 32], starts: 1, start: Uuid::nil() };
    let good = SyncRequest::Attach { pass: pass.clone(), written: Some(3) }.encode(8).expect("small");
    assert!(Asked::decode(&good).is_ok());
    assert!((0..good.len() / 2).all(|length| Asked::decode(&good[..length]).is_err()));
    assert!(SyncResponse::decode(&good).is_err());
    let huge = SyncRequest::Claim { code: [0; 32], pass, secret: Content(vec![0; 1 << 20]) };
    assert_eq!(huge.encode(8), None);
}
