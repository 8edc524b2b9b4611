//! The canary records of live drills (R-O2). A drill writes numbered records during a fault and then checks that every
//! acknowledged one exists. The cluster has one entity, `canary/drill`.
//!
//! Invariants:
//! - The state has a fixed maximum size. It holds only the latest run, as spans of consecutive numbers.
//! - At most one run is active, so that two drills never remove two nodes at once.

use crate::{
    access,
    command::{begins, rows},
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, decision_of},
    level,
    method::Method,
    refusal::{DRILL_RUNNING, refuse},
    validators::invalid_field,
};
use serde::{Deserialize, Serialize};

pub const ENTITY_ID: &str = "drill";
/// The highest record number. Every record is also a journal row, so this limits what one run adds to the journal.
pub const NUMBER_MAX: u32 = 20_000;
/// The maximum number of spans. Only a failed or lost write starts a new one.
const SPANS_MAX: usize = 256;
const RUN_BYTES_MAX: usize = 64;
/// How long a run stays active after its latest record. A drill that was killed blocks others for this time.
const ACTIVE_MS: i64 = 60_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Canary {
    root: Root,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The id of the latest run, or an empty string.
    pub run: String,
    /// The first and the last number of each span, in ascending order. Spans neither overlap nor touch.
    pub spans: Vec<(u32, u32)>,
    /// The number of writes whose record already existed.
    pub repeated: u32,
    pub active_until_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub run: String,
    pub number: u32,
    /// True if the record ends its run.
    pub last: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Write(Record),
}

rows! { Command {
    Self::Write(_) => begins(&[Method::WriteCanary]).since(level::DRILLS),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Written(Record),
}

/// The canary has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

impl Canary {
    pub fn entity() -> EntityRef {
        EntityRef { kind: Kind::Canary, id: ENTITY_ID.to_owned() }
    }
}

impl Root {
    fn add(&mut self, number: u32) {
        if self.spans.iter().any(|(first, last)| (*first..=*last).contains(&number)) {
            self.repeated = self.repeated.saturating_add(1);
            return;
        }
        let at = self.spans.partition_point(|(first, _)| *first < number);
        self.spans.insert(at, (number, number));
        self.spans.dedup_by(|next, previous| {
            let touches = previous.1.saturating_add(1) == next.0;
            if touches {
                previous.1 = next.1;
            }
            touches
        });
    }
}

impl Entity for Canary {
    const KIND: Kind = Kind::Canary;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(_id: &str) -> Self {
        Self { root: Root::default() }
    }

    fn exists(&self) -> bool {
        !self.root.run.is_empty()
    }

    fn decide(
        &self,
        Command::Write(record): &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let plain = record.run.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        if !plain || !(1..=RUN_BYTES_MAX).contains(&record.run.len()) {
            let russian = "Код учения: от 1 до 64 латинских букв, цифр и дефисов";
            return Err(invalid_field("run", russian, "1 to 64 Latin letters, digits and hyphens"));
        }
        if !(1..=NUMBER_MAX).contains(&record.number) {
            return Err(invalid_field("number", "Номер записи: от 1 до 20 000", "from 1 to 20000"));
        }
        if record.run == self.root.run {
            let mut after = self.root.clone();
            after.add(record.number);
            if after.spans.len() > SPANS_MAX {
                let russian = "В номерах записей слишком много пропусков";
                return Err(invalid_field("number", russian, "a run with fewer than 256 gaps"));
            }
        } else if context.now_ms < self.root.active_until_ms {
            return Err(refuse(DRILL_RUNNING).with("run", self.root.run.clone()));
        }
        Ok(decision_of(vec![Event::Written(record.clone())], ()))
    }

    fn evolve(&mut self, Event::Written(record): &Event, meta: &EventMeta) {
        if record.run != self.root.run {
            self.root = Root { run: record.run.clone(), ..Root::default() };
        }
        self.root.add(record.number);
        self.root.active_until_ms = meta.time_ms.saturating_add(if record.last { 0 } else { ACTIVE_MS });
    }

    fn level(_event: &Event) -> u32 {
        level::DRILLS
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn load(_id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { root }
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        access::administrator(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        catalogue::Catalogue,
        directory::Directory,
        entity::{Fence, Origin, Principal},
    };

    fn write(canary: &mut Canary, now_ms: i64, run: &str, number: u32, last: bool) -> Result<(), String> {
        let principal = Principal { kind: "admin".into(), id: "root".into() };
        let origin = Origin { principal, workstation: String::new() };
        let context = Context {
            this: &Canary::entity(),
            now_ms,
            origin: &origin,
            request_id: uuid::Uuid::nil(),
            catalogue: &Catalogue::empty(crate::catalogue::ENTITY_ID),
            directory: &Directory::empty(crate::directory::ENTITY_ID),
            level: level::DRILLS,
            fence: Fence::default(),
        };
        let command = Command::Write(Record { run: run.into(), number, last });
        let decision = canary.decide(&command, &context).map_err(|refusal| refusal.reason)?;
        let meta = EventMeta { time_ms: now_ms, origin: origin.clone() };
        decision.events.iter().for_each(|event| canary.evolve(event, &meta));
        Ok(())
    }

    #[test]
    fn gaps_and_repeats_are_visible() {
        let mut canary = Canary::empty(ENTITY_ID);
        for number in [1, 2, 5, 7, 2, 4] {
            write(&mut canary, 1, "a", number, false).unwrap();
        }
        assert_eq!((canary.root.spans.as_slice(), canary.root.repeated), (&[(1, 2), (4, 5), (7, 7)][..], 1));
        write(&mut canary, 1, "a", 3, false).unwrap();
        assert_eq!(canary.root.spans, [(1, 5), (7, 7)]);
    }

    #[test]
    fn a_new_run_waits_for_the_end_of_the_previous_one_and_replaces_it() {
        let mut canary = Canary::empty(ENTITY_ID);
        write(&mut canary, 1, "a", 5, false).unwrap();
        assert_eq!(write(&mut canary, ACTIVE_MS, "b", 1, false), Err("DRILL_RUNNING".into()));
        write(&mut canary, ACTIVE_MS + 1, "b", 1, false).unwrap();
        write(&mut canary, ACTIVE_MS + 2, "b", 2, true).unwrap();
        write(&mut canary, ACTIVE_MS + 2, "c", 9, false).unwrap();
        assert_eq!((canary.root.run.as_str(), canary.root.spans.as_slice()), ("c", &[(9, 9)][..]));
    }

    #[test]
    fn the_state_is_bounded() {
        let mut canary = Canary::empty(ENTITY_ID);
        let long = "a".repeat(RUN_BYTES_MAX + 1);
        for (run, number) in [("", 1), ("a b", 1), (long.as_str(), 1), ("a", 0), ("a", NUMBER_MAX + 1)] {
            assert_eq!(write(&mut canary, 1, run, number, false), Err("FIELD_INVALID".into()));
        }
        let accepted = (1..=300).filter(|at| write(&mut canary, 1, "a", at * 2, false).is_ok()).count();
        assert_eq!((accepted, canary.root.spans.len()), (SPANS_MAX, SPANS_MAX));
    }
}
