//! An entry of a register (R-C12), stored as the entity `entry/<register>:<digest>`. See [`crate::register`].
//!
//! Invariants:
//!
//! - Only an erasure removes an entry. Once it is struck out it cannot change, unless its case struck it out by
//!   revoking the result and then gets a result again.
//! - The journal holds every revision, with the reason for it.
//! - An entry appears in lists once its register has assigned it a number.
//! - Its id reveals nothing about a case id, which is the secret behind a receipt's code.

use crate::{
    access,
    command::{begins, completes, rows},
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, Row, decision_of,
        unexpected,
    },
    erasure::{self, Category, Summary, Tombstone},
    exchange::sha256,
    level,
    message::{Message, register::number_wanted},
    method::Method,
    privacy::{self, Age, HoldChange, RecordClass, Restriction, Restrictions},
    refusal::{
        ENTRY_CHANGED, OFFICE_UNKNOWN, REGISTER_CLOSED, REGISTER_ENTRY_STRUCK, REGISTER_ENTRY_UNKNOWN,
        REGISTER_LIMIT, REGISTER_UNKNOWN, refuse,
    },
    register::{Definition, RegisterMessage, Source, words},
    rows as keys,
    since::Since,
    typed::with_known,
    validators::expect_text,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub use crate::message::register::{NewEntry, Value};

/// The maximum number of revisions of an entry. An entry at the limit can still be struck out.
pub const REVISIONS_MAX: u64 = 100;
/// The maximum length of a reason, in characters.
pub const REASON_MAX: usize = 1_000;
/// A part has at most 9 rows, so an entry's search words are spread across parts. Only its first 144 distinct
/// words are indexed.
const WORDS_PER_PART: usize = 9;
const WORD_PARTS: usize = 16;
/// The reasons of the changes that an entry's case makes. The officer's own words stay in the case, because they may
/// name a person.
const RESULT_REVOKED: &str = "Результат по делу отменён как внесённый по ошибке";
const RESULT_CORRECTED: &str = "Результат по делу исправлен";
pub const RESULT_RESTORED: &str = "Результат по делу внесён заново";

/// Returns the id of the entry that a case or a request creates in a register.
pub fn entry_id(register: &str, made_by: &str) -> String {
    let digest = sha256(format!("okno/entry/1 {made_by}").as_bytes());
    let digest: String = digest[..16].iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{register}:{digest}")
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub content: NewEntry,
    /// The entry's number within the register, from 1. It is 0 until assigned.
    pub number: u64,
    /// The revision. It starts at 1 and increases with every correction and when the entry is struck out.
    pub revision: u64,
    pub made_ms: i64,
    pub changed_ms: i64,
    /// The reason the entry was struck out, or `None` if it is active.
    pub struck: Option<String>,
    #[serde(with = "Since::<9>")]
    pub restrictions: Restrictions,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds an entry. `values` maps column codes to the text as typed.
    Add {
        office: String,
        values: BTreeMap<String, String>,
    },
    /// Corrects the given columns and leaves the others. `revision` is the expected current revision, or 0 to
    /// skip that check.
    Correct {
        values: BTreeMap<String, String>,
        reason: String,
        revision: u64,
    },
    Strike {
        reason: String,
    },
    Erase(Box<erasure::Order>),
    Hold(HoldChange),
}

rows! { Command {
    Self::Add { .. } => begins(&[Method::AddRegisterEntry]).since(level::DOCUMENTS),
    Self::Correct { .. } => begins(&[Method::CorrectRegisterEntry]).since(level::DOCUMENTS),
    // An entry published by mistake must be removable even when the disk is full.
    Self::Strike { .. } => completes(&[Method::StrikeRegisterEntry]).since(level::DOCUMENTS),
    Self::Erase(_) => erasure::SPEC,
    Self::Hold(_) => HoldChange::SPEC,
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Made(NewEntry),
    Numbered {
        number: u64,
    },
    Corrected {
        values: Vec<Value>,
        reason: String,
    },
    Struck {
        reason: String,
    },
    Erased(Arc<Tombstone>),
    Restricted(Restriction),
    /// The case has a result again, so its entry is active with these values.
    Restored(Vec<Value>),
}

/// The parts `words:0` to `words:15`. They hold no data and exist only to own search index rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Words,
    /// The tombstone, which is the only part of an erased entry.
    Erased(Arc<Tombstone>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    id: Box<str>,
    root: Root,
    /// The search words, derived from the root.
    words: Vec<String>,
    erased: Option<Arc<Tombstone>>,
}

impl Entry {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns the code of the entry's register.
    pub fn register(&self) -> &str {
        self.id.split_once(':').map_or("", |(register, _)| register)
    }

    /// Returns what decides the entry's retention term, or `None` if there is no entry.
    pub fn age(&self) -> Option<Age<'_>> {
        let age = Age { class: RecordClass::Entry, scope: self.register(), since_ms: self.root.changed_ms };
        (self.root.revision != 0).then_some(age)
    }

    /// Returns the entry's search words in key order. There are none until it has a number.
    pub fn words(&self) -> &[String] {
        &self.words
    }

    fn index_words(&mut self) {
        let mut found = BTreeSet::new();
        let values = self.root.content.values.iter().filter(|_| self.root.number != 0);
        for word in values.flat_map(|value| words::of(&value.text)) {
            if found.len() < WORDS_PER_PART * WORD_PARTS {
                found.insert(word);
            }
        }
        self.words = found.into_iter().collect();
    }

    fn words_of(&self, part: &str) -> Option<&[String]> {
        self.words.chunks(WORDS_PER_PART).nth(part.strip_prefix("words:")?.parse().ok()?)
    }

    fn definition<'a>(&self, context: &Context<'a>) -> Result<&'a Definition, Refusal> {
        context.catalogue.register(self.register()).ok_or_else(|| {
            let known = context.catalogue.registers().map(|register| register.code.as_str());
            with_known(refuse(REGISTER_UNKNOWN), "register", self.register(), known)
        })
    }

    fn made(&self, content: NewEntry) -> Decision<Self> {
        let sends = vec![number_wanted(self.register().to_owned())];
        Decision { sends, ..decision_of(vec![Event::Made(content)], ()) }
    }

    fn erase(&self, order: &erasure::Order, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.erased.is_some() {
            return Ok(decision_of(Vec::new(), ()));
        }
        order.expect_free(&self.root.restrictions, self.age(), context)?;
        let Root { content, number, .. } = &self.root;
        let categories = content.values.iter().map(|value| match value.personal {
            Some(Source::ApplicantName) => Category::Name,
            Some(Source::ApplicantInn | Source::ApplicantSnils) => Category::Identifiers,
            Some(Source::ApplicantAddress) => Category::Contacts,
            _ => Category::Statement,
        });
        let summary = self.exists().then(|| Summary {
            number: if *number == 0 { String::new() } else { number.to_string() },
            office: content.office.clone(),
            service: self.register().to_owned(),
            categories: categories.collect::<BTreeSet<_>>().into_iter().collect(),
        });
        let tombstone =
            order.tombstone(summary.ok_or_else(|| refuse(REGISTER_ENTRY_UNKNOWN)), false, context)?;
        Ok(decision_of(vec![Event::Erased(tombstone)], ()))
    }

    /// Returns the event by which an existing entry follows its case's result, if it does.
    fn follow(&self, message: &RegisterMessage) -> Option<Event> {
        match (message, self.root.struck.as_deref()) {
            _ if self.root.revision == 0 => None,
            (RegisterMessage::Enter(new), Some(RESULT_REVOKED)) => Some(Event::Restored(new.values.clone())),
            (RegisterMessage::Revoke, None) => Some(Event::Struck { reason: RESULT_REVOKED.to_owned() }),
            (RegisterMessage::Correct(changed), None) => {
                let mut values = self.root.content.values.clone();
                for new in changed {
                    match values.iter_mut().find(|old| old.column == new.column) {
                        Some(old) => old.clone_from(new),
                        None => values.push(new.clone()),
                    }
                }
                values.retain(|value| !value.text.is_empty());
                Some(Event::Corrected { values, reason: RESULT_CORRECTED.to_owned() })
            }
            _ => None,
        }
    }

    fn expect_active(&self, reason: &str) -> Result<(), Refusal> {
        if self.root.struck.is_some() {
            return Err(refuse(REGISTER_ENTRY_STRUCK).with("number", self.root.number.to_string()));
        }
        expect_text("reason", "Основание", reason, REASON_MAX)
    }
}

impl Entity for Entry {
    const KIND: Kind = Kind::Entry;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default(), words: Vec::new(), erased: None }
    }

    fn exists(&self) -> bool {
        self.root.revision != 0 || self.erased.is_some()
    }

    fn tombstone(&self) -> Option<&Tombstone> {
        self.erased.as_deref()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        // An erasure must not depend on the register still being defined.
        let definition = self.definition(context);
        match command {
            Command::Erase(order) => self.erase(order, context),
            _ if self.erased.is_some() => Err(erasure::erased()),
            Command::Hold(_) if !self.exists() => Err(refuse(REGISTER_ENTRY_UNKNOWN)),
            Command::Hold(change) => {
                Ok(decision_of(vec![Event::Restricted(self.root.restrictions.decide(change, context)?)], ()))
            }
            // The id is derived from the request, so this is a retry.
            Command::Add { .. } if self.exists() => Ok(decision_of(Vec::new(), ())),
            Command::Add { .. } if definition.clone()?.closed => {
                Err(refuse(REGISTER_CLOSED).with("register", self.register()))
            }
            Command::Add { office, values } => {
                let values = definition?.typed(&[], values)?;
                Ok(self.made(NewEntry { office: office.clone(), case: String::new(), values }))
            }
            Command::Correct { values, reason, revision } => {
                let definition = definition?;
                self.expect_active(reason)?;
                if *revision != 0 && *revision != self.root.revision {
                    return Err(refuse(ENTRY_CHANGED).with("revision", self.root.revision.to_string()));
                }
                if self.root.revision >= REVISIONS_MAX {
                    return Err(refuse(REGISTER_LIMIT).with("revisions", format!("at most {REVISIONS_MAX}")));
                }
                let values = definition.typed(&self.root.content.values, values)?;
                let changed = values != self.root.content.values;
                let event = changed.then(|| Event::Corrected { values, reason: reason.clone() });
                Ok(decision_of(event.into_iter().collect(), ()))
            }
            Command::Strike { reason } => {
                definition?;
                self.expect_active(reason)?;
                Ok(decision_of(vec![Event::Struck { reason: reason.clone() }], ()))
            }
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match message {
            Message::Privacy(message) if self.root.revision != 0 => {
                self.root.restrictions.receive((source, *message), context.now_ms, Event::Restricted)
            }
            Message::Register(RegisterMessage::Enter(content)) if !self.exists() => {
                let mut decision = self.made(content.as_ref().clone());
                decision.sends.push(RegisterMessage::Entered.to(source.clone()));
                Ok(decision)
            }
            Message::Register(RegisterMessage::PlaceGiven { number })
                if self.root.revision != 0 && self.root.number == 0 =>
            {
                Ok(decision_of(vec![Event::Numbered { number: *number }], ()))
            }
            Message::Register(change) => {
                let event = self.follow(change).ok_or_else(|| unexpected(source, message))?;
                let sends = vec![RegisterMessage::Entered.to(source.clone())];
                Ok(Decision { sends, ..decision_of(vec![event], ()) })
            }
            _ => Err(unexpected(source, message)),
        }
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        let root = &mut self.root;
        match event {
            Event::Made(content) => (root.content, root.made_ms) = (content.clone(), meta.time_ms),
            Event::Restricted(change) => return root.restrictions.apply(change),
            Event::Numbered { number } => root.number = *number,
            Event::Corrected { values, .. } => root.content.values.clone_from(values),
            Event::Struck { reason } => root.struck = Some(reason.clone()),
            Event::Restored(values) => (root.content.values, root.struck) = (values.clone(), None),
            Event::Erased(tombstone) => {
                *self = Self { erased: Some(Arc::clone(tombstone)), ..Self::empty(&self.id) };
                return;
            }
        }
        if !matches!(event, Event::Numbered { .. }) {
            root.revision += 1;
            root.changed_ms = meta.time_ms;
        }
        self.index_words();
    }

    fn touched(event: &Event) -> Vec<PartName> {
        let words = (0..WORD_PARTS).map(|part| format!("words:{part}"));
        match event {
            Event::Numbered { .. } | Event::Corrected { .. } | Event::Restored(_) => words.collect(),
            Event::Erased(_) => words.chain([erasure::PART.to_owned()]).collect(),
            Event::Made(_) | Event::Struck { .. } | Event::Restricted(_) => Vec::new(),
        }
    }

    fn level(event: &Event) -> u32 {
        if matches!(event, Event::Erased(_) | Event::Restricted(_) | Event::Restored(_)) {
            level::LIFE_CYCLE
        } else {
            level::DOCUMENTS
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        match name {
            erasure::PART => self.erased.clone().map(Part::Erased),
            _ => self.words_of(name).map(|_| Part::Words),
        }
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let erased = parts.into_iter().find_map(|(_, part)| match part {
            Part::Erased(tombstone) => Some(tombstone),
            Part::Words => None,
        });
        let mut entry = Self { root, erased, ..Self::empty(id) };
        entry.index_words();
        entry
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let (register, number) = (self.register(), self.root.number);
        match part {
            None => {
                let numbered = (number != 0).then(|| keys::entry_by_number(register, number));
                numbered.into_iter().chain(self.root.restrictions.row()).collect()
            }
            Some(erasure::PART) => {
                self.erased.iter().flat_map(|tombstone| tombstone.rows(Kind::Entry)).collect()
            }
            Some(part) => {
                let words = self.words_of(part).unwrap_or_default();
                words.iter().map(|word| keys::entry_by_word(register, word, number)).collect()
            }
        }
    }

    fn no_reply() {}

    /// Officers may change their own office's entries. An administrator's certificate, used to import lists,
    /// may change any entry.
    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        let office = match command {
            Command::Add { office, .. } => office,
            Command::Erase(order) => return order.authorise(context),
            Command::Hold(_) => return privacy::expect_responsible(context),
            _ if self.root.revision != 0 => &self.root.content.office,
            _ => return Err(refuse(REGISTER_ENTRY_UNKNOWN)),
        };
        match context.origin.principal.kind.as_str() {
            "admin" if office.is_empty() || self.exists() || context.directory.office(office).is_some() => {
                Ok(())
            }
            "admin" => Err(refuse(OFFICE_UNKNOWN).with("office", office)),
            _ => access::officer_of(context, office),
        }
    }
}
