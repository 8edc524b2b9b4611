//! Tests the office sync entity in isolation: generations, the cursor, case numbers and tasks. Its messages
//! are inspected rather than delivered.

use crate::entities::world::{World, origin};
use okno_domain::{
    case,
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Fence, Kind, Origin},
    exchange::Content,
    level,
    message::Message,
    office_sync::{
        Command, ConflictKind, Decided, Entry, HallOwner, OfficeSync, OfflineAction, Pass, PassStatus,
        Precondition, Stage, SyncBatch, UNSETTLED_MAX,
    },
    time::{DAY_MS, HOUR_MS, MINUTE_MS},
};
use std::sync::Arc;
use uuid::Uuid;

struct Bench {
    world: World,
    outpost: OfficeSync,
    /// The messages that the latest decision sent.
    sent: Vec<Message>,
}

fn pass(generation: u64, starts: u64, start: u128) -> Pass {
    Pass { generation, machine: [generation as u8; 32], starts, start: Uuid::from_u128(start) }
}

fn claim(code: u8, generation: u64) -> Command {
    Command::Claim { code: [code; 32], pass: pass(generation, 1, 1), secret: Content(vec![9; 32]) }
}

impl Bench {
    /// Creates a fixture in which server generation 1 is in charge.
    fn new() -> Self {
        let mut bench =
            Self { world: World::with_office(), outpost: OfficeSync::empty("tikhaya"), sent: Vec::new() };
        bench.give("admin", &Command::Invite { code: [1; 32], reserve: 1_000 }).unwrap();
        bench.give("office", &claim(1, 1)).unwrap();
        bench
    }

    fn decide(
        &mut self,
        origin: Origin,
        with: impl FnOnce(&OfficeSync, &Context<'_>) -> Result<Decision<OfficeSync>, okno_domain::entity::Refusal>,
    ) -> Result<(), String> {
        let context = Context {
            this: &EntityRef { kind: Kind::Outpost, id: "tikhaya".into() },
            now_ms: self.world.now_ms,
            origin: &origin,
            request_id: Uuid::nil(),
            catalogue: &self.world.catalogue,
            directory: &self.world.directory.state,
            level: level::OFFICES,
            fence: Fence { generation: 1, term: 1 },
        };
        let decision = with(&self.outpost, &context).map_err(|refusal| refusal.reason)?;
        assert!(decision.timers.is_empty() || !decision.events.is_empty());
        let meta = EventMeta { time_ms: self.world.now_ms, origin };
        decision.events.iter().for_each(|event| self.outpost.evolve(event, &meta));
        self.sent = decision.sends.into_iter().map(|send| send.message).collect();
        Ok(())
    }

    fn give(&mut self, kind: &str, command: &Command) -> Result<(), String> {
        let id = if kind == "operator" { "anna" } else { "tikhaya" };
        self.decide(origin(kind, id, ""), |outpost, context| {
            outpost.authorise(command, context)?;
            outpost.decide(command, context)
        })
    }

    fn receive(&mut self, message: &Message) {
        let source = EntityRef { kind: Kind::Queue, id: "tikhaya".into() };
        self.decide(origin("node", "1", ""), |outpost, context| outpost.receive(&source, message, context))
            .unwrap();
    }

    fn batch(&self, sequences: std::ops::RangeInclusive<u64>) -> SyncBatch {
        let entry = |sequence| Entry {
            sequence,
            at_ms: self.world.now_ms,
            entity: "a".into(),
            origin: origin("operator", "anna", ""),
            request: None,
            footing: Precondition::default(),
            deed: OfflineAction::Case(Decided {
                command: None,
                events: vec![case::Event::TimersSet],
                reply: None,
            }),
            sends: Vec::new(),
            timers: Vec::new(),
        };
        let entries = sequences.map(entry).map(Arc::new).collect();
        SyncBatch {
            pass: pass(1, 1, 1),
            entries,
            oldest: false,
            numbers_below: (0, 0),
            last: false,
            doubted: None,
        }
    }

    /// Syncs a batch. Returns the sequences of the entries that were forwarded.
    fn sync(&mut self, batch: SyncBatch) -> Result<Vec<u64>, String> {
        self.give("office", &Command::Tell(Box::new(batch)))?;
        Ok(self
            .sent
            .iter()
            .filter_map(|sent| if let Message::Synced(entry) = sent { Some(entry.sequence) } else { None })
            .collect())
    }

    fn conflicts(&self) -> Vec<ConflictKind> {
        self.outpost.tasks().map(|task| task.finding.warning.why).collect()
    }
}

#[test]
fn an_entry_is_forwarded_once_and_the_hall_resumes_after_the_last() {
    let mut bench = Bench::new();
    assert_eq!(bench.sync(bench.batch(1..=2)), Ok(vec![1, 2]));
    assert_eq!(bench.sent[0], Message::Offline(true));
    assert_eq!(bench.sync(bench.batch(4..=4)), Err("OFFICE_TELLING_WAITS".into()));
    assert_eq!(bench.sync(SyncBatch { last: true, ..bench.batch(1..=3) }), Ok(vec![3]));
    for left in (0..3).rev() {
        assert_eq!(bench.outpost.head().keeping, HallOwner::Settling);
        bench.receive(&Message::Replayed(None));
        assert_eq!(bench.sent.contains(&Message::Offline(false)), left == 0);
    }
    bench.receive(&Message::OfflineNoted(false));
    assert_eq!((bench.outpost.head().keeping, bench.outpost.head().alone_ms), (HallOwner::Cluster, 0));
    assert_eq!(bench.sync(bench.batch(1..=3)), Ok(vec![]), "one that was long on its way");
    bench.give("node", &Command::Lapse { generation: 1, reunions: 0, since_ms: 5 }).unwrap();
    assert_eq!(bench.outpost.head().keeping, HallOwner::Cluster, "of the silence before");
    bench.give("node", &Command::Lapse { generation: 1, reunions: 1, since_ms: 5 }).unwrap();
    assert_eq!((bench.outpost.head().alone_ms, &bench.sent[..]), (5, &[Message::Offline(true)][..]));
}

#[test]
fn warnings_share_a_task_per_case_but_each_unapplied_entry_gets_its_own() {
    let mut bench = Bench::new();
    let entry = Arc::clone(&bench.batch(1..=1).entries[0]);
    for (why, stands) in [
        (ConflictKind::PersonBarred, true),
        (ConflictKind::CaseMoved, false),
        (ConflictKind::ServiceEnded, true),
    ]
    .repeat(2)
    {
        let finding = okno_domain::office_sync::Conflict {
            entry: Arc::clone(&entry),
            warning: okno_domain::office_sync::Warning::new(why, stands),
        };
        bench.receive(&Message::Replayed(Some(Arc::new(finding))));
    }
    assert_eq!(
        bench.conflicts(),
        [
            ConflictKind::PersonBarred,
            ConflictKind::CaseMoved,
            ConflictKind::ServiceEnded,
            ConflictKind::CaseMoved
        ]
    );
}

#[test]
fn unresponsive_entities_block_the_journal_for_a_minute() {
    let mut bench = Bench::new();
    for first in (1..=u64::from(UNSETTLED_MAX)).step_by(256) {
        bench.sync(bench.batch(first..=first + 255)).unwrap();
    }
    let next = bench.batch(769..=769);
    for (passed_ms, told) in [(MINUTE_MS - 1, Err("OFFICE_TELLING_WAITS".into())), (1, Ok(vec![769]))] {
        bench.world.now_ms += passed_ms;
        bench.decide(origin("node", "1", ""), |outpost, context| outpost.fire("patience", context)).unwrap();
        assert_eq!(bench.sync(next.clone()), told);
    }
}

#[test]
fn unexpected_or_refused_entries_become_tasks_for_a_person() {
    let mut bench = Bench::new();
    bench.sync(SyncBatch { oldest: true, ..bench.batch(5..=5) }).unwrap();
    bench.world.now_ms += HOUR_MS;
    let ahead = bench.batch(6..=7);
    bench.world.now_ms -= HOUR_MS;
    bench.sync(ahead).unwrap();
    let told = bench.sent[0].clone();
    assert!(matches!(&told, Message::Synced(entry) if entry.at_ms == bench.world.now_ms));
    bench.receive(&Message::Refused { reason: "EXAMPLE".into(), of: Box::new(told) });
    assert_eq!(
        bench.conflicts(),
        [ConflictKind::EntriesMissing, ConflictKind::ClockWrong, ConflictKind::Refused]
    );
    let close = |note: &str| Command::CloseTask { number: 2, note: note.into() };
    assert_eq!(bench.give("operator", &close(" ")), Err("FIELD_INVALID".into()));
    assert_eq!(bench.give("operator", &close("часы исправлены")), Ok(()));
    assert_eq!(bench.give("operator", &close("ещё раз")), Err("OFFICE_TASK_UNKNOWN".into()));
    assert_eq!((bench.conflicts().len(), bench.outpost.head().tasks_open), (2, 2));
}

#[test]
fn an_office_has_one_active_server() {
    let mut bench = Bench::new();
    assert_eq!(bench.give("office", &claim(1, 1)), Ok(()), "its answer was lost");
    assert_eq!(bench.give("office", &claim(1, 7)), Err("OFFICE_INVITATION_WRONG".into()));
    let attach = |pass, written| Command::Attach { pass, written, knows: level::OFFICES };
    assert_eq!(bench.outpost.check_pass(&pass(1, 2, 20)), PassStatus::Unattached);
    bench.give("office", &attach(pass(1, 2, 20), None)).unwrap();
    for copy in [pass(1, 1, 1), pass(1, 2, 21), Pass { machine: [7; 32], ..pass(1, 9, 9) }] {
        assert_eq!(bench.give("office", &attach(copy, None)), Err("OFFICE_MACHINE_FENCED".into()));
    }
    bench.sync(SyncBatch { pass: pass(1, 2, 20), ..bench.batch(1..=2) }).unwrap();
    bench.give("office", &attach(pass(1, 2, 20), Some(0))).unwrap();
    assert_eq!(bench.outpost.check_pass(&pass(1, 2, 20)), PassStatus::InCharge, "an ask that comes late");
    bench.give("office", &attach(pass(1, 3, 30), None)).unwrap();
    bench.give("office", &attach(pass(1, 3, 30), Some(1))).unwrap();
    assert_eq!(
        bench.outpost.server(1).map(|machine| machine.stage),
        Some(Stage::GivenUp),
        "an old image of its disk"
    );
    assert_eq!(bench.sent, [Message::HallLost]);

    assert_eq!(
        bench.give("operator", &Command::Invite { code: [2; 32], reserve: 0 }),
        Err("ACCESS_DENIED".into())
    );
    bench.give("admin", &Command::Invite { code: [2; 32], reserve: 0 }).unwrap();
    bench.world.now_ms += DAY_MS;
    assert_eq!(bench.give("office", &claim(2, 2)), Err("OFFICE_INVITATION_WRONG".into()));
    assert_eq!(bench.give("admin", &Command::Admit { generation: 2 }), Err("OFFICE_MACHINE_UNKNOWN".into()));
}

#[test]
fn an_admission_expires_after_a_week_without_affecting_the_active_server() {
    let mut bench = Bench::new();
    bench.give("admin", &Command::Invite { code: [2; 32], reserve: 0 }).unwrap();
    bench.give("office", &claim(2, 2)).unwrap();
    bench.give("admin", &Command::Admit { generation: 1 }).unwrap();
    for (after_ms, verdict) in [(7 * DAY_MS - 1, PassStatus::Admitted), (1, PassStatus::Fenced)] {
        bench.world.now_ms += after_ms;
        bench.decide(origin("node", "1", ""), |outpost, context| outpost.fire("admission", context)).unwrap();
        assert_eq!(bench.outpost.check_pass(&pass(1, 1, 1)), verdict);
        assert_eq!(bench.outpost.check_pass(&pass(2, 1, 1)), PassStatus::InCharge);
    }
}

#[test]
fn each_copy_of_an_admitted_disk_syncs_from_its_own_position() {
    let mut bench = Bench::new();
    bench.give("admin", &Command::GiveUp).unwrap();
    bench.give("admin", &Command::Admit { generation: 1 }).unwrap();
    let one = SyncBatch { pass: pass(1, 2, 20), ..bench.batch(1..=2) };
    bench.world.now_ms += MINUTE_MS;
    let other = SyncBatch { pass: pass(1, 2, 21), ..bench.batch(1..=3) };
    assert_eq!(bench.sync(one.clone()), Ok(vec![1, 2]));
    assert_eq!(bench.sync(one), Ok(vec![]));
    assert_eq!(bench.sync(other), Ok(vec![1, 2, 3]));
}

#[test]
fn numbers_are_topped_up_and_go_with_their_generation() {
    let mut bench = Bench::new();
    for from in [0, 5_000] {
        assert_eq!(bench.sent, [Message::BlockWanted]);
        bench.receive(&Message::BlockGiven { series: 1, from, to: from + 1_000 });
    }
    assert_eq!(bench.sent, []);
    let used = |numbers_below| SyncBatch { numbers_below, entries: Vec::new(), ..bench.batch(1..=1) };
    let (nearly, wholly) = (used((1, 999)), used((1, 1_000)));
    bench.sync(nearly).unwrap();
    assert_eq!(bench.sent, []);
    bench.sync(wholly).unwrap();
    assert_eq!((bench.outpost.head().blocks.len(), &bench.sent[..]), (1, &[Message::BlockWanted][..]));
    bench.give("admin", &Command::GiveUp).unwrap();
    bench.receive(&Message::BlockGiven { series: 1, from: 6_000, to: 7_000 });
    assert_eq!(bench.outpost.head().blocks, []);
}
