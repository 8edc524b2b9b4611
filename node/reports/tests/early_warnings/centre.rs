//! An in-memory office for tests. The real entities decide its commands, and their events become facts just
//! as they do from a node's journal.

use jiff::civil::Date;
use okno_domain::{
    case::{self, Case, Opening, State, Step},
    catalogue::{Catalogue, SourceFile, files},
    directory::{self, Directory},
    entity::{Context, Entity, EntityRef, EventMeta, Fence, Origin, Principal},
    level,
    people::{Applicant, IdentityDocument, Person, PersonName},
    queue::{self, Queue},
    registry::{AnyEvent, Registered},
    time::{local_date, local_hour_ms},
};
use okno_reports::{
    Error, Fact,
    early_warnings::{Detector, EarlyWarning, Hall, WorkingTime},
    extract::{Entry, Extractor, JournalHistory},
};
use std::{collections::BTreeMap, path::Path};
use uuid::Uuid;

pub const OFFICE: &str = "tikhaya";
pub const OFFSET_MINUTES: i32 = 420;
pub const OFFICERS: [&str; 6] = ["lipova", "klenova", "dubov", "ivina", "grabov", "elkina"];
/// The hours between which tickets are issued.
pub const HOURS: (i8, i8) = (9, 18);

/// The context in which commands are decided, and the facts extracted from their events.
pub struct Environment {
    pub now_ms: i64,
    pub catalogue: Catalogue,
    pub directory: Directory,
    commits: u64,
    extractor: Extractor,
    /// Reads the same events as an erasure would leave them.
    of_redacted: Extractor,
    pub facts: Vec<Fact>,
}

/// A journal history that must never be read. The extractor sees every case from its start, and there are too
/// few cases for any to be evicted.
struct NoHistory;

impl JournalHistory for NoHistory {
    fn replay(&self, entity: &EntityRef, before: u64, _: &mut dyn FnMut(Entry<'_>)) -> Result<(), Error> {
        assert!(before <= 1, "the past of {entity} is asked for");
        Ok(())
    }
}

impl Environment {
    /// Decides a command, applies its events to the entity, and extracts their facts.
    fn commit<E: Registered>(
        &mut self,
        entity: &mut E,
        id: &str,
        by: &str,
        command: &E::Command,
    ) -> E::Reply {
        self.commits += 1;
        let origin = Origin {
            principal: Principal { kind: "operator".into(), id: by.into() },
            workstation: String::new(),
        };
        let this = EntityRef { kind: E::KIND, id: id.into() };
        let context = Context {
            this: &this,
            now_ms: self.now_ms,
            origin: &origin,
            request_id: Uuid::from_u128(self.commits.into()),
            catalogue: &self.catalogue,
            directory: &self.directory,
            level: level::SERVICES,
            fence: Fence::default(),
        };
        let decision =
            entity.decide(command, &context).unwrap_or_else(|refusal| panic!("{command:?}: {refusal:?}"));
        let meta = EventMeta { time_ms: self.now_ms, origin };
        decision.events.iter().for_each(|event| entity.evolve(event, &meta));
        let events: Vec<AnyEvent> = decision.events.into_iter().map(E::event_into).collect();
        let entry =
            Entry { index: self.commits, time_ms: self.now_ms, delay_ms: 0, entity: &this, events: &events };
        let known = self.facts.len();
        self.extractor.process(entry, &NoHistory, &mut self.facts).unwrap();
        let kept: Vec<_> = events.iter().filter_map(okno_domain::redact::event).collect();
        let mut facts = Vec::new();
        self.of_redacted.process(Entry { events: &kept, ..entry }, &NoHistory, &mut facts).unwrap();
        assert_eq!(facts, self.facts[known..], "redacted events give other facts");
        decision.reply
    }
}

pub struct Centre {
    pub env: Environment,
    pub queue: Queue,
    /// The open cases. A case is removed when it is ready for issue or withdrawn.
    pub cases: BTreeMap<String, Case>,
    /// If true, no case is removed.
    pub retain_cases: bool,
}

fn shipped() -> Catalogue {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ops/catalogue");
    let paths = ["services", "calendars"]
        .into_iter()
        .flat_map(|folder| std::fs::read_dir(root.join(folder)).unwrap());
    let read =
        |path: &Path| SourceFile::new(path.display().to_string(), std::fs::read_to_string(path).unwrap());
    let sources: Vec<SourceFile> = paths.map(|entry| read(&entry.unwrap().path())).collect();
    Catalogue::of(&files::read(&sources, &Catalogue::empty("region")).unwrap()).unwrap()
}

impl Centre {
    /// Creates an office with the built-in catalogue and one window per officer.
    pub fn new() -> Self {
        let directory = Directory::empty(directory::ENTITY_ID);
        let mut env = Environment {
            now_ms: 0,
            catalogue: shipped(),
            directory,
            commits: 0,
            extractor: Extractor::new(&NoHistory, 0).unwrap(),
            of_redacted: Extractor::new(&NoHistory, 0).unwrap(),
            facts: Vec::new(),
        };
        let office = directory::Office {
            code: OFFICE.into(),
            name: "Тихая".into(),
            utc_offset_minutes: OFFSET_MINUTES,
            ..Default::default()
        };
        let mut commands = vec![directory::Command::PutOffice(office)];
        for (number, id) in (1..).zip(OFFICERS) {
            let window = directory::Window {
                office: OFFICE.into(),
                number: format!("{number}"),
                ..Default::default()
            };
            let (name, role) = (format!("Специалист {number}"), directory::Role::Officer);
            let person = directory::Person {
                id: id.into(),
                name,
                role,
                offices: vec![OFFICE.into()],
                position: Default::default(),
            };
            commands.extend([directory::Command::PutWindow(window), directory::Command::PutPerson(person)]);
        }
        for command in commands {
            let mut directory = env.directory.clone();
            env.commit(&mut directory, directory::ENTITY_ID, "admin", &command);
            env.directory = directory;
        }
        Self { env, queue: Queue::empty(OFFICE), cases: BTreeMap::new(), retain_cases: false }
    }

    pub fn works(&self, day: Date) -> bool {
        self.env.catalogue.is_working_day(day, "").unwrap()
    }

    /// Runs a queue command at the given officer's window.
    pub fn in_hall(
        &mut self,
        officer: usize,
        command: impl FnOnce(String) -> queue::Command,
    ) -> queue::Reply {
        self.env.commit(&mut self.queue, OFFICE, OFFICERS[officer], &command(format!("{}", officer + 1)))
    }

    pub fn open(&mut self, officer: usize, service: &str) -> String {
        let id = Uuid::from_u128(self.env.commits.into()).to_string();
        let name = PersonName {
            last_name: "Образцов".into(),
            first_name: "Пётр".into(),
            middle_name: String::new(),
        };
        let identity = IdentityDocument {
            kind: "passport".into(),
            series: "0000".into(),
            number: "123456".into(),
            ..Default::default()
        };
        let person =
            Person { name, snils: "112-233-445 95".into(), identity: Some(identity), ..Person::default() };
        self.cases.insert(id.clone(), Case::empty(&id));
        self.give(&id, officer, &Opening::new(OFFICE, service, [Applicant::Person(person)]).into());
        let (kind, form) = ("application".into(), case::DocumentForm::Original);
        self.give(
            &id,
            officer,
            &case::Command::AddDocument {
                kind,
                form,
                sheets: 1,
                reference: String::new(),
                note: String::new(),
                handling: Default::default(),
            },
        );
        id
    }

    pub fn step(&mut self, id: &str, officer: usize, step: Step) {
        self.give(id, officer, &case::Command::Advance { step });
    }

    fn give(&mut self, id: &str, officer: usize, command: &case::Command) {
        let case = self.cases.get_mut(id).unwrap();
        self.env.commit(case, id, OFFICERS[officer], command);
        if !self.retain_cases && matches!(case.state(), State::ReadyForIssue | State::Withdrawn) {
            self.cases.remove(id);
        }
    }

    pub fn hall(&self) -> Hall {
        let now_ms = self.env.now_ms;
        let closes_ms = local_hour_ms(local_date(now_ms, OFFSET_MINUTES), HOURS.1, OFFSET_MINUTES);
        Hall::of(&self.queue, &self.env.directory, now_ms, closes_ms)
    }

    /// Returns all early warnings except the queue warning.
    pub fn warnings(&self) -> Vec<EarlyWarning> {
        let days = WorkingTime::new(self.env.now_ms, OFFSET_MINUTES, |day| self.works(day));
        let mut detector = Detector::new(days, &self.env.catalogue, &self.env.directory);
        let period = detector.period();
        let first = self.env.facts.partition_point(|fact| fact.day < period.from);
        self.env.facts[first..].iter().for_each(|fact| detector.fact(fact));
        self.cases.values().for_each(|case| detector.case(case));
        detector.warnings()
    }
}
