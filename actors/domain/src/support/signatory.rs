//! Links an officer to their signing certificates. A certificate is the officer's own if it contains the
//! СНИЛС that an administrator entered for them. Each person has one entity, `signatory/<person>`.
//!
//! Every qualified certificate contains its holder's СНИЛС, so a new certificate needs no new entry. Names
//! are never compared.

use crate::{
    access,
    command::{completes, rows},
    entity::{Context, Decision, Entity, EventMeta, Kind, PartName, Refusal, decision_of},
    level,
    method::Method,
    typed,
    validators::{self, invalid_field},
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Signatory {
    id: Box<str>,
    root: Root,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The person's СНИЛС as eleven digits. It is empty if removed, and `None` if never entered.
    pub snils: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets the СНИЛС, which may contain separators. An empty string removes it.
    Put { snils: String },
}

rows! { Command {
    Self::Put { .. } => completes(&[Method::PutSignatory]).since(level::STATE),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Put { snils: String },
}

/// A signatory has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

impl Signatory {
    /// Returns the СНИЛС as eleven digits, or an empty string if there is none.
    pub fn snils(&self) -> &str {
        self.root.snils.as_deref().unwrap_or_default()
    }
}

impl Entity for Signatory {
    const KIND: Kind = Kind::Signatory;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default() }
    }

    fn exists(&self) -> bool {
        self.root.snils.is_some()
    }

    fn decide(
        &self,
        Command::Put { snils }: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let snils = typed::digits(snils.trim());
        if !snils.is_empty() {
            if context.directory.person(&self.id).is_none() {
                return Err(invalid_field(
                    "person_id",
                    "Такого сотрудника нет в справочнике",
                    "a person of the directory",
                ));
            }
            let russian = "В СНИЛС 11 цифр, и последние две должны сойтись с остальными: проверьте номер";
            validators::snils(&snils).map_err(|expected| invalid_field("snils", russian, expected))?;
        }
        let snils: String = snils.chars().filter(char::is_ascii_digit).collect();
        Ok(decision_of((snils != self.snils()).then_some(Event::Put { snils }).into_iter().collect(), ()))
    }

    fn evolve(&mut self, Event::Put { snils }: &Event, _meta: &EventMeta) {
        self.root.snils = Some(snils.clone());
    }

    fn level(_event: &Event) -> u32 {
        level::STATE
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { id: id.into(), root }
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        access::administrator(context)
    }
}
