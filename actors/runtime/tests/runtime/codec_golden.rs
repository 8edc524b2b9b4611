//! Golden record tests. They check that every version ever written still decodes, and that this binary's
//! output has not changed by accident. There is one file per record type and version, with one hex-encoded
//! body per line. Version 1 has a second file, `level3`, for the enum variants added at the first release's
//! level. Later entity kinds start with the file of the level that introduced them.
//!
//! `UPDATE_GOLDENFILES=1` writes missing files and never changes existing ones. A record that is extended
//! gets a new file for that level.

use crate::{
    bench::{Bench, origin},
    channel_samples::{self, Sample, Samples},
    node::START_MS,
    world::{document, fixture, open_command, request_at},
};
use okno_domain::{
    account::{self, Account, SignIn},
    case::{self, Case, Step},
    catalogue::{self, Catalogue, files},
    directory::{self, Directory},
    draft::{self, Draft},
    entity::{Entity, Kind, Refusal},
    exchange::Content,
    ids,
    level::BASE,
    message::Message,
    people,
    queue::{self, Purpose, Queue},
    registry::{AnyCommand, Registered},
    with_kind,
};
use okno_runtime::{
    cell::CellOutput,
    checkpoints::CheckpointNote,
    codec::{self, RecordKind},
    erasure::Progress,
    sys::{PowerNote, PowerState, SysEvent, SysRoot, TrailHead, TrailLoss},
};
use okno_storage::{
    commit::{Body, Commit, CommitId, EntityKey, Record, RecordTag, TimerKey},
    level::FEATURE_LEVEL,
};
use serde::{Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, fs, path::PathBuf, sync::Arc};

/// The feature level of the last release. It gains no more files.
const RELEASED_LEVEL: u32 = 11;

fn name(what: RecordKind) -> String {
    let (what, kind) = match what {
        RecordKind::Root(kind) => ("root", Some(kind)),
        RecordKind::Part(kind) => ("part", Some(kind)),
        RecordKind::Event(kind) => ("event", Some(kind)),
        RecordKind::Reply(kind) => ("reply", Some(kind)),
        RecordKind::Message => ("message", None),
        RecordKind::Refusal => ("refusal", None),
        RecordKind::Timers => ("timers", None),
        RecordKind::SystemRoot => ("system-root", None),
        RecordKind::SystemEvent => ("system-event", None),
        RecordKind::SystemReply => ("system-reply", None),
        RecordKind::PowerNote => ("power-note", None),
        RecordKind::Body => ("body", None),
        RecordKind::TrailHead => ("trail-head", None),
        RecordKind::Checkpoint => ("checkpoint", None),
        RecordKind::Redaction => ("redaction", None),
    };
    kind.map_or(what.to_owned(), |kind| format!("{}-{what}", kind.name()))
}

fn all() -> Vec<RecordKind> {
    let of_kinds = Kind::ALL.iter().flat_map(|kind| {
        [RecordKind::Root(*kind), RecordKind::Part(*kind), RecordKind::Event(*kind), RecordKind::Reply(*kind)]
    });
    let common = [
        RecordKind::Message,
        RecordKind::Refusal,
        RecordKind::Timers,
        RecordKind::SystemRoot,
        RecordKind::SystemEvent,
        RecordKind::SystemReply,
        RecordKind::PowerNote,
        RecordKind::Body,
        RecordKind::TrailHead,
        RecordKind::Checkpoint,
        RecordKind::Redaction,
    ];
    of_kinds.chain(common).collect()
}

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

/// Identifies one of the golden files of a record type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum GoldenFile {
    /// The first version.
    First,
    /// The variants that were added to the first version at the first release's level.
    Base,
    /// The version of a later feature level.
    Level(u32),
}

impl GoldenFile {
    /// Returns the feature level at which these records are written.
    fn level(self) -> u32 {
        match self {
            Self::First | Self::Base => BASE,
            Self::Level(level) => level,
        }
    }

    fn path(self, what: RecordKind) -> PathBuf {
        let name = name(what);
        folder().join(match self {
            Self::First => format!("{name}.v1.hex"),
            Self::Base => format!("{name}.v1.level{BASE}.hex"),
            Self::Level(level) => format!("{name}.v{level}.hex"),
        })
    }
}

/// The record types that have an [`GoldenFile::Base`] file. The domain's own golden file pins each queue record; here
/// the queue has only the records written when a ticket is taken.
const EXTENDED: [RecordKind; 9] = [
    RecordKind::Message,
    RecordKind::Event(Kind::Case),
    RecordKind::Part(Kind::Case),
    RecordKind::Reply(Kind::Case),
    RecordKind::Event(Kind::Catalogue),
    RecordKind::Part(Kind::Catalogue),
    RecordKind::Event(Kind::Queue),
    RecordKind::Part(Kind::Queue),
    RecordKind::Reply(Kind::Queue),
];

/// Decodes a record by its type and re-encodes it at `level`.
fn reencode(what: RecordKind, level: u32, record: &Record) -> Record {
    fn round_trip<T: Serialize + DeserializeOwned>(what: RecordKind, level: u32, record: &Record) -> Record {
        let value: T = codec::decode(what, record).unwrap_or_else(|error| panic!("{what:?}: {error}"));
        codec::encode_at(what, level, &value).expect("small")
    }
    match what {
        RecordKind::Root(kind) => {
            with_kind!(kind, E => round_trip::<<E as Entity>::Root>(what, level, record))
        }
        RecordKind::Part(kind) => {
            with_kind!(kind, E => round_trip::<<E as Entity>::Part>(what, level, record))
        }
        RecordKind::Event(kind) => {
            with_kind!(kind, E => round_trip::<<E as Entity>::Event>(what, level, record))
        }
        RecordKind::Reply(kind) => {
            with_kind!(kind, E => round_trip::<<E as Entity>::Reply>(what, level, record))
        }
        RecordKind::Message => round_trip::<Message>(what, level, record),
        RecordKind::Refusal => round_trip::<Refusal>(what, level, record),
        RecordKind::SystemRoot => round_trip::<SysRoot>(what, level, record),
        RecordKind::SystemEvent => round_trip::<SysEvent>(what, level, record),
        RecordKind::SystemReply => round_trip::<()>(what, level, record),
        RecordKind::PowerNote => round_trip::<PowerNote>(what, level, record),
        RecordKind::TrailHead => round_trip::<TrailHead>(what, level, record),
        RecordKind::Checkpoint => round_trip::<CheckpointNote>(what, level, record),
        RecordKind::Redaction => round_trip::<(Progress, [u8; 32])>(what, level, record),
        RecordKind::Body => {
            let bytes = codec::decode_payload(record).expect("proven");
            Record { tag: what.tag(), body: codec::encode_payload(&bytes) }
        }
        RecordKind::Timers => {
            let entity = EntityKey::parse("case/golden").expect("a good key");
            let timers = codec::decode_timers(&entity, record).expect("readable");
            codec::encode_timers(&timers).expect("small")
        }
    }
}

/// The records that this binary writes for a fixed history, by record type.
#[derive(Default)]
struct Written(BTreeMap<String, (RecordKind, Vec<Record>)>);

impl Written {
    fn add(&mut self, record: Record) {
        let what = all().into_iter().find(|what| what.number() == record.tag.kind).expect("a known type");
        let (_, records) = self.0.entry(name(what)).or_insert_with(|| (what, Vec::new()));
        if !records.contains(&record) {
            records.push(record);
        }
    }

    fn commit<E: Registered>(&mut self, bench: &mut Bench<E>, output: CellOutput) {
        let CellOutput::Proposed { data, reply, .. } = output else { panic!("{output:?}") };
        let commit = Commit::decode(&data).expect("readable");
        let rows = commit.rows.iter().filter_map(|row| row.value.as_ref().and_then(Option::as_ref));
        let parts = commit.parts.iter().filter_map(|part| part.value.as_ref());
        let values = commit.root.iter().chain(parts).chain(rows);
        for value in values {
            let body = match &value.body {
                Body::Inline(body) => body.clone(),
                Body::OfEvent { event, start, len } => {
                    let start = *start as usize;
                    commit.events[usize::from(*event)].body.slice(start..start + *len as usize)
                }
            };
            self.add(Record { tag: value.tag, body });
        }
        for record in commit.events.iter().chain(&reply).cloned() {
            self.add(record);
        }
        for sent in commit.sent {
            self.add(sent.record);
        }
        bench.apply(&data);
    }
}

fn take_ticket(written: &mut Written, level: u32) {
    let mut bench = Bench::<Queue>::at_level("tikhaya", level);
    let take = queue::Command::TakeTicket {
        purpose: Purpose::Apply,
        service: "paper".into(),
        category: String::new(),
    };
    let output = bench.run(origin("operator", "anna"), AnyCommand::Queue(take));
    written.commit(&mut bench, output);
    if level > BASE {
        let ticket = bench.cell.state().tickets().next().expect("just taken").ticket.clone();
        let note = queue::Command::SetNote { ticket, note: "с коляской".into() };
        let output = bench.run(origin("operator", "anna"), AnyCommand::Queue(note));
        written.commit(&mut bench, output);
    }
}

/// Returns the feature level that introduced a record type's entity kind.
fn since(what: RecordKind) -> u32 {
    match what {
        RecordKind::Root(kind)
        | RecordKind::Part(kind)
        | RecordKind::Event(kind)
        | RecordKind::Reply(kind) => match kind {
            Kind::Account | Kind::Draft => 4,
            Kind::Case | Kind::Queue | Kind::Catalogue | Kind::Directory | Kind::Channel => BASE,
            Kind::Mark | Kind::Feed | Kind::Reporting | Kind::Signatory => 7,
            Kind::Outpost => 8,
            Kind::Canary => okno_domain::level::DRILLS,
            Kind::PrivacyRequest => okno_domain::level::LIFE_CYCLE,
            _ => 6,
        },
        RecordKind::TrailHead => okno_domain::level::ACCESS,
        RecordKind::Checkpoint | RecordKind::Redaction => okno_domain::level::LIFE_CYCLE,
        _ => BASE,
    }
}

/// Collects the records of the full lifecycle of an account and a draft.
fn sign_in(written: &mut Written, level: u32) {
    let (admin, anna) = (origin("admin", "root"), origin("operator", "anna"));
    let (node, web) = (origin("node", "1"), origin("web", "n1"));
    let record = |text: &str| Content(text.as_bytes().to_vec());
    let (one, other) = (String::from("0a"), String::from("0b"));
    let enter = |session: &String, recovery: Option<u8>| {
        account::Command::SignIn(Box::new(SignIn {
            texted: false,
            record: 1 + u64::from(recovery.is_some()),
            session: session.clone(),
            address: "192.0.2.1".into(),
            idle_ms: 3_600_000,
            code_period: None,
            recovery,
            browser: String::new(),
        }))
    };
    let mut bench = Bench::<Account>::at_level("operator:anna", level);
    for (by, command) in [
        (&admin, account::Command::Put { record: record("first") }),
        (&node, account::Command::Fail { record: 1 }),
        (&web, enter(&one, None)),
        (&node, account::Command::Use { session: one.clone() }),
        (
            &anna,
            account::Command::Change {
                old: 1,
                record: record("second"),
                second_factor: true,
                code_period: Some(59_080_680),
                session: one.clone(),
            },
        ),
        (&web, enter(&other, Some(3))),
        (&anna, account::Command::SignOut { session: other }),
        (&admin, account::Command::Close),
    ] {
        let output = bench.run(by.clone(), AnyCommand::Account(command));
        written.commit(&mut bench, output);
    }
    if level >= 7 {
        let (session, address) = (one, "192.0.2.1".into());
        let by_esia = account::EsiaSignIn { oid: 7, session, address, idle_ms: 1, with_second_factor: true };
        for (by, command) in [
            (&admin, account::Command::Put { record: record("third") }),
            (&anna, account::Command::LinkEsia { record: 3, oid: 7 }),
            (&web, account::Command::SignInByEsia(Box::new(by_esia))),
            (&admin, account::Command::SetEsiaLink { oid: 8 }),
        ] {
            let output = bench.run(by.clone(), AnyCommand::Account(command));
            written.commit(&mut bench, output);
        }
    }
    let mut bench = Bench::<Draft>::at_level(&draft::draft_id("tikhaya", "дело"), level);
    for command in [draft::Command::Put { text: record("текст"), revision: 0 }, draft::Command::Remove] {
        let output = bench.run(anna.clone(), AnyCommand::Draft(command));
        written.commit(&mut bench, output);
    }
}

/// Encodes an entity's timers as set by one commit.
fn timers(timers: &[(&str, i64)], (term, counter): (u64, u64)) -> Record {
    let entity = EntityKey::parse("case/golden").expect("a good key");
    let key = |(name, due_ms): &(&str, i64)| TimerKey {
        due_ms: *due_ms,
        entity: entity.clone(),
        name: (*name).into(),
        generation: CommitId { term, counter },
    };
    codec::encode_timers(&timers.iter().map(key).collect::<Vec<_>>()).expect("small")
}

/// Returns the records that a fixed history writes at a feature level.
fn written(level: u32) -> Written {
    let mut written = Written::default();
    // A queue's end-of-day timer.
    written.add(timers(&[("sweep", 1_772_481_600_000)], (1, 1_024)));
    let (admin, anna) = (origin("admin", "root"), origin("operator", "anna"));

    let mut bench = Bench::<Catalogue>::at_level(catalogue::ENTITY_ID, level);
    let load = files::read(&[fixture()], &Catalogue::empty("region")).expect("the fixture is right");
    let output = bench.run(admin.clone(), AnyCommand::Catalogue(catalogue::Command::Load(load)));
    written.commit(&mut bench, output);

    let mut bench = Bench::<Directory>::at_level(directory::ENTITY_ID, level);
    let office = directory::Office {
        code: "tikhaya".into(),
        name: "МФЦ «Тихая улица»".into(),
        utc_offset_minutes: 420,
        kiosks: vec!["kiosk-1".into()],
        ..directory::Office::default()
    };
    let window = directory::Window {
        office: "tikhaya".into(),
        number: "1".into(),
        ticket_groups: vec!["А".into()],
        workstation: "ws-1".into(),
        scanner: None,
    };
    let person = directory::Person {
        id: "anna".into(),
        name: "Вымыслова Анна".into(),
        role: directory::Role::Officer,
        offices: vec!["tikhaya".into()],
        position: Default::default(),
    };
    for command in [
        directory::Command::PutOffice(office),
        directory::Command::PutWindow(window),
        directory::Command::PutPerson(person),
        directory::Command::RemovePerson { id: "anna".into() },
        directory::Command::RemoveWindow { office: "tikhaya".into(), number: "1".into() },
        directory::Command::RemoveOffice { code: "tikhaya".into() },
    ] {
        let output = bench.run(admin.clone(), AnyCommand::Directory(command));
        written.commit(&mut bench, output);
    }

    let request = request_at(START_MS, 1);
    let mut bench = Bench::<Case>::at_level(&ids::case_id(&anna.principal, request), level);
    let open = open_at(level);
    let output = bench.run_as(anna.clone(), open, request);
    written.commit(&mut bench, output);
    let steps = [
        document("пример"),
        document("лишний"),
        AnyCommand::Case(case::Command::RemoveDocument { document: 2 }),
        AnyCommand::Case(case::Command::Advance { step: Step::Accept }),
        AnyCommand::Case(case::Command::Advance {
            step: Step::RequestInteragency { authority: "bureau".into(), subject: "пошлина".into() },
        }),
    ];
    for command in steps {
        let output = bench.run(anna.clone(), command);
        written.commit(&mut bench, output);
    }

    let ticket = crate::probe::ticket();
    for message in [
        Message::CaseOpened { ticket: ticket.clone() },
        Message::TicketLinked { ticket: ticket.clone() },
        Message::Refused { reason: "TICKET_UNKNOWN".into(), of: Box::new(Message::CaseOpened { ticket }) },
    ] {
        written.add(codec::encode(RecordKind::Message, &message).expect("small"));
    }
    written.add(codec::encode(RecordKind::Refusal, &crate::probe::refusal("EXAMPLE")).expect("small"));
    written.add(codec::encode(RecordKind::SystemRoot, &SysRoot { events: 3 }).expect("small"));
    for event in [
        SysEvent::Quarantined { entity: "case/a".into(), reason: "panic".into() },
        SysEvent::Released { entity: "case/a".into() },
        SysEvent::MessageBuried {
            source: "case/a".into(),
            target: "queue/b".into(),
            reason: "failed".into(),
        },
        SysEvent::LevelRaised { level: 2 },
    ] {
        written.add(codec::encode(RecordKind::SystemEvent, &event).expect("small"));
    }
    written.add(codec::encode(RecordKind::SystemReply, &()).expect("small"));
    let note = PowerNote {
        short: [(1, PowerState::OnBattery), (3, PowerState::Failing)].into(),
        russian: "Сеть пропала".into(),
        english: "mains lost".into(),
    };
    written.add(codec::encode(RecordKind::PowerNote, &note).expect("small"));
    written.add(timers(&[("deadline-near", START_MS), ("deadline-passed", -5)], (4, 1_030)));
    written
}

/// Collects the channel samples under their record types.
impl Samples for Written {
    fn add<T: Serialize>(&mut self, sample: Sample, value: &T) {
        let what = match sample {
            Sample::Root => RecordKind::Root(Kind::Channel),
            Sample::Part => RecordKind::Part(Kind::Channel),
            Sample::Event => RecordKind::Event(Kind::Channel),
            Sample::Reply => RecordKind::Reply(Kind::Channel),
            Sample::Message => RecordKind::Message,
            Sample::CaseEvent => RecordKind::Event(Kind::Case),
            Sample::CasePart => RecordKind::Part(Kind::Case),
            Sample::CaseReply => RecordKind::Reply(Kind::Case),
            Sample::CatalogueEvent => RecordKind::Event(Kind::Catalogue),
            Sample::CataloguePart => RecordKind::Part(Kind::Catalogue),
        };
        Written::add(self, codec::encode(what, value).expect("small"));
    }
}

/// Builds an `Open` command that uses every field available at `level`.
fn open_at(level: u32) -> AnyCommand {
    let mut open = open_command(Some(crate::probe::ticket()));
    if let case::Command::Open(opening) = &mut open
        && let Some(people::Applicant::Person(person)) = opening.applicants.first().map(Arc::as_ref)
        && level > BASE
    {
        let birth_place = "с. Вымышленное".into();
        let person = people::Person { birth_place, ..person.clone() };
        Arc::make_mut(opening).applicants = vec![Arc::new(people::Applicant::Person(person))];
    }
    AnyCommand::Case(open)
}

#[test]
fn every_record_encoding_is_unchanged() {
    let mut first = written(BASE);
    channel_samples::own(&mut first);
    first.add(Record { tag: RecordKind::Body.tag(), body: codec::encode_payload("привет".as_bytes()) });
    for what in all().into_iter().filter(|what| since(*what) == BASE) {
        // Tickets in formats older than the first release are still read but no longer written.
        let of_queue = [RecordKind::Root, RecordKind::Part, RecordKind::Event, RecordKind::Reply]
            .map(|what| what(Kind::Queue));
        if !of_queue.contains(&what) {
            compare(what, GoldenFile::First, &first);
        }
        round_trip(what, GoldenFile::First);
    }
    let mut base = Written::default();
    channel_samples::others(&mut base);
    take_ticket(&mut base, BASE);
    for what in EXTENDED {
        compare(what, GoldenFile::Base, &base);
        round_trip(what, GoldenFile::Base);
    }
    let mut files = all().into_iter().filter(|what| since(*what) == BASE).count() + EXTENDED.len();
    for level in BASE + 1..=FEATURE_LEVEL {
        let [before, written] = [level - 1, level].map(|level| {
            let mut written = written(level);
            take_ticket(&mut written, level);
            if level > BASE {
                sign_in(&mut written, level);
            }
            if level >= okno_domain::level::DOCUMENTS {
                crate::form_samples::records().into_iter().for_each(|record| written.add(record));
                crate::notice_samples::add(&mut written);
                crate::scan_samples::records().into_iter().for_each(|record| written.add(record));
                crate::transfer_samples::records().into_iter().for_each(|record| written.add(record));
                crate::register_samples::all(level).into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::STATE {
                crate::signature_samples::records().into_iter().for_each(|record| written.add(record));
                crate::async_reply_samples::records().into_iter().for_each(|record| written.add(record));
                crate::rating_samples::all(level).into_iter().for_each(|record| written.add(record));
                crate::feed_samples::all(level).into_iter().for_each(|record| written.add(record));
                crate::reporting_samples::records().into_iter().for_each(|record| written.add(record));
                crate::kinds_samples::add(&mut written);
            }
            if level >= okno_domain::level::OFFICES {
                crate::office_samples::records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::SERVICES {
                crate::form_samples::blank_records().into_iter().for_each(|record| written.add(record));
                crate::catalogue_samples::records().into_iter().for_each(|record| written.add(record));
                crate::application_samples::records().into_iter().for_each(|record| written.add(record));
                crate::import_samples::records().into_iter().for_each(|record| written.add(record));
                crate::work_samples::records().into_iter().for_each(|record| written.add(record));
                crate::correction_samples::records().into_iter().for_each(|record| written.add(record));
                crate::transfer_samples::office_records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::DELIVERY_REPORTS {
                crate::notice_samples::report_records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::ACCESS {
                crate::access_samples::records().into_iter().for_each(|record| written.add(record));
                crate::booking_samples::records().into_iter().for_each(|record| written.add(record));
                crate::staff_samples::records().into_iter().for_each(|record| written.add(record));
                let (segment, hash) = ("2-1000-1-0123456789ab".into(), "ab".repeat(32));
                let lost = Some(TrailLoss { sequence: 5, found_ms: START_MS });
                let head = TrailHead { node: 2, generation: 1, segment, sequence: 7, hash, lost };
                written.add(codec::encode(RecordKind::TrailHead, &head).expect("small"));
                crate::scan_samples::cold_records().into_iter().for_each(|record| written.add(record));
                crate::scan_samples::picture_records().into_iter().for_each(|record| written.add(record));
                crate::privacy_samples::records().into_iter().for_each(|record| written.add(record));
                crate::complex_samples::records().into_iter().for_each(|record| written.add(record));
                crate::canary_samples::records().into_iter().for_each(|record| written.add(record));
                crate::grant_samples::records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::RECOVERY {
                crate::async_reply_samples::restored_records()
                    .into_iter()
                    .for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::LIFE_CYCLE {
                let (text, certificates) = ("{}\n".to_owned(), vec![vec![3, 4]]);
                let note = CheckpointNote {
                    number: 2,
                    last: 70,
                    text,
                    signature: vec![1, 2],
                    certificates,
                    gost: Some(vec![5]),
                };
                written.add(codec::encode(RecordKind::Checkpoint, &note).expect("small"));
                let note = (Progress { records: 9, row: 4, shared: 7 }, [6_u8; 32]);
                written.add(codec::encode(RecordKind::Redaction, &note).expect("small"));
            }
            if level >= okno_domain::level::PARTIES {
                crate::party_samples::records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::LEDGERS {
                crate::ledger_samples::records().into_iter().for_each(|record| written.add(record));
            }
            if level >= okno_domain::level::CLAIMS {
                crate::claim_samples::records().into_iter().for_each(|record| written.add(record));
            }
            // Some samples are encoded at the level that introduced them, so re-encode them.
            for (what, records) in written.0.values_mut() {
                records.iter_mut().for_each(|record| *record = reencode(*what, level, record));
            }
            written
        });
        // Timers and payloads have one format for all levels and entity kinds.
        let own =
            written.0.iter().filter(|(_, (what, _))| !matches!(what, RecordKind::Timers | RecordKind::Body));
        for (name, (what, records)) in own {
            let bodies = |records: &[Record]| records.iter().map(|one| one.body.clone()).collect::<Vec<_>>();
            if before.0.get(name).is_none_or(|(_, earlier)| bodies(earlier) != bodies(records)) {
                compare(*what, GoldenFile::Level(level), &written);
                round_trip(*what, GoldenFile::Level(level));
                files += 1;
            }
        }
    }
    let there = fs::read_dir(folder()).expect("readable").count();
    assert_eq!(there, files, "a file that nothing reads");
}

/// Asserts that the records written today match the golden file.
fn compare(what: RecordKind, of: GoldenFile, written: &Written) {
    let (_, records) = written.0.get(&name(what)).unwrap_or_else(|| panic!("no sample of {what:?}"));
    let fresh: String = records.iter().map(|record| hex::encode(&record.body) + "\n").collect();
    let path = of.path(what);
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() && !path.exists() && of.level() > RELEASED_LEVEL {
        fs::write(&path, &fresh).expect("the golden folder is writable");
    }
    let golden = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert_eq!(golden, fresh, "{}: the bytes changed; that takes a new level", path.display());
}

/// Asserts that each record in the golden file decodes and re-encodes to the same bytes.
fn round_trip(what: RecordKind, of: GoldenFile) {
    let path = of.path(what);
    let golden = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let version = if of.level() == BASE { codec::FIRST_VERSION } else { of.level() as u16 };
    for line in golden.lines() {
        let tag = RecordTag { kind: what.number(), version };
        let record = Record { tag, body: hex::decode(line).expect("hexadecimal").into() };
        assert_eq!(reencode(what, of.level(), &record), record, "{}", path.display());
        let event = codec::decode(RecordKind::Event(Kind::Case), &record);
        assert_eq!(
            codec::adds_document(&record),
            matches!(event, Ok(case::Event::DocumentAdded(_))),
            "{}",
            path.display()
        );
    }
}

#[test]
fn numbers_are_never_reused() {
    let mut numbers: Vec<u16> = all().into_iter().map(RecordKind::number).collect();
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers.len(), all().len());
    assert!(numbers.iter().all(|number| *number >= 0x100));
}

#[test]
fn an_undecodable_record_is_an_error() {
    let good = codec::encode(RecordKind::Message, &Message::CaseOpened { ticket: crate::probe::ticket() })
        .expect("small");
    let mut newer = good.clone();
    newer.tag.version = 2;
    assert!(matches!(
        codec::decode::<Message>(RecordKind::Message, &newer),
        Err(codec::CodecError::Newer { version: 2, .. })
    ));
    assert!(matches!(
        codec::decode::<Message>(RecordKind::Refusal, &good),
        Err(codec::CodecError::WrongType { .. })
    ));
    for len in 0..good.body.len() {
        let cut = Record { tag: good.tag, body: good.body.slice(..len) };
        assert!(matches!(
            codec::decode::<Message>(RecordKind::Message, &cut),
            Err(codec::CodecError::Malformed { .. })
        ));
    }
    let mut longer = good.body.to_vec();
    longer.push(0);
    let longer = Record { tag: good.tag, body: longer.into() };
    assert!(matches!(
        codec::decode::<Message>(RecordKind::Message, &longer),
        Err(codec::CodecError::Malformed { .. })
    ));
    assert!(codec::encode(RecordKind::Message, &vec![0_u8; 300_000]).is_none(), "larger than any commit");
}
