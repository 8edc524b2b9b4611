//! A region's template for a printed form, with all its versions. The entity is `form/<code>`, or
//! `form/<code>:<service>` for a service-specific template. The template text is opaque here: the node that
//! received the call has already validated it.
//!
//! A service's official blank is the entity `form/blank:<service>`. Its text lists the places of the values,
//! and each version also refers to the PDF.
//!
//! Invariants: versions are numbered from 1 without gaps, and are never changed or removed. Each text is
//! stored as a body under its version's number. The latest version is in force. A blank's files are held
//! forever, because a case prints on the version that was in force at its acceptance.

use crate::{
    access,
    command::{begins, completes, rows},
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Principal,
        Refusal, decision_of, unexpected,
    },
    exchange::{BODY_BYTES_MAX, BodyRef, Content, LINE_MAX},
    file::{self, FileRef, Media},
    level,
    message::Message,
    method::Method,
    refusal::{BODY_TOO_LARGE, FIELD_INVALID, FORM_CHANGED, FORM_LIMIT, refuse},
    since::Since,
    validators::expect_line,
};
use serde::{Deserialize, Serialize};

/// The maximum number of versions of a template: one a week for twenty years. The last is reserved for a
/// reset, so that one is always possible.
pub const VERSIONS_MAX: u32 = 1_000;

/// The code under which official blanks are stored. No template has this code.
pub const BLANK: &str = "blank";
/// The name that stands for an office among the readers of a blank's file. No office has this code.
pub const BLANK_READERS: &str = "*";

/// Returns the entity of a form's template. `service` is empty for the template shared by all services.
pub fn form_ref(form: &str, service: &str) -> EntityRef {
    let id = if service.is_empty() { form.to_owned() } else { format!("{form}:{service}") };
    EntityRef { kind: Kind::Form, id }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Form {
    versions: Vec<Version>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Root {
    pub versions: u32,
}

/// One version of a template. It is used both as an event and as a part, e.g. `version:0001`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub number: u32,
    /// The template text in UTF-8. `None` resets the form to the default that applies without this template.
    pub text: Option<BodyRef>,
    pub note: String,
    pub at_ms: i64,
    pub by: Principal,
    /// The PDF, if this is a version of an official blank that has a text.
    #[serde(with = "Since::<9>")]
    pub file: Option<FileRef>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Put {
        text: Content,
        note: String,
        /// The latest version that the author saw, or `None` to skip the check for concurrent changes.
        seen: Option<u32>,
    },
    Reset,
    PutBlank {
        places: Content,
        file: Box<FileRef>,
        note: String,
        /// See [`Self::Put`].
        seen: Option<u32>,
    },
    RemoveBlank,
}

rows! { Command {
    Self::Put { .. } => begins(&[Method::PutForm]).since(level::DOCUMENTS),
    // A bad template can be reset even when the disk is full.
    Self::Reset => completes(&[Method::ResetForm]).since(level::DOCUMENTS),
    Self::PutBlank { .. } => begins(&[Method::PutBlank]).since(level::SERVICES),
    Self::RemoveBlank => completes(&[Method::RemoveBlank]).since(level::SERVICES),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Changed(Version),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    /// The number of the latest version.
    Version(u32),
}

impl Form {
    /// Returns all versions, oldest first.
    pub fn versions(&self) -> &[Version] {
        &self.versions
    }

    /// Returns the version that was in force at a time.
    pub fn version_at(&self, at_ms: i64) -> Option<&Version> {
        self.versions.iter().rfind(|version| version.at_ms <= at_ms)
    }

    fn last(&self) -> u32 {
        self.versions.last().map_or(0, |version| version.number)
    }
}

fn part_name(number: u32) -> PartName {
    format!("version:{number:04}")
}

impl Entity for Form {
    const KIND: Kind = Kind::Form;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Version;

    fn empty(_id: &str) -> Self {
        Self { versions: Vec::new() }
    }

    fn exists(&self) -> bool {
        !self.versions.is_empty()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let (last, number) = (self.last(), self.last() + 1);
        let (text, note, seen) = match command {
            Command::PutBlank { file, .. } if file.media != Media::Pdf => {
                return Err(refuse(FIELD_INVALID).with("file", "a PDF"));
            }
            Command::Put { text, .. } | Command::PutBlank { places: text, .. }
                if text.0.len() > BODY_BYTES_MAX =>
            {
                return Err(
                    refuse(BODY_TOO_LARGE).with("template", format!("at most {BODY_BYTES_MAX} bytes"))
                );
            }
            Command::Put { text, note, seen } | Command::PutBlank { places: text, note, seen, .. } => {
                (Some(BodyRef::of(context.this, number.into(), text)), note.trim(), *seen)
            }
            Command::Reset | Command::RemoveBlank => (None, "", None),
        };
        let file = match command {
            Command::PutBlank { file, .. } => Some(FileRef::clone(file)),
            _ => None,
        };
        expect_line("note", note, LINE_MAX)?;
        let decision = |events, version| decision_of(events, Reply::Version(version));
        let in_force = self.versions.last().and_then(|version| version.text.as_ref());
        let same_file = self.versions.last().and_then(|version| version.file.as_ref()) == file.as_ref();
        if same_file && in_force.map(|text| text.sha256) == text.as_ref().map(|text| text.sha256) {
            return Ok(decision(Vec::new(), last));
        }
        if seen.is_some_and(|seen| seen != last) {
            return Err(refuse(FORM_CHANGED).with("version", last.to_string()));
        }
        if text.is_some() && number >= VERSIONS_MAX {
            return Err(refuse(FORM_LIMIT).with("versions", format!("at most {VERSIONS_MAX}")));
        }
        let by = context.origin.principal.clone();
        let sends = file.iter().map(|file| file::held(file.id, BLANK_READERS)).collect();
        let version = Version { number, text, note: note.to_owned(), at_ms: context.now_ms, by, file };
        Ok(Decision { sends, ..decision(vec![Event::Changed(version)], number) })
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        _context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if matches!((source.kind, message), (Kind::File, Message::FileNoted)) {
            return Ok(decision_of(Vec::new(), Reply::None));
        }
        Err(unexpected(source, message))
    }

    fn evolve(&mut self, Event::Changed(version): &Event, _meta: &EventMeta) {
        self.versions.push(version.clone());
    }

    fn touched(Event::Changed(version): &Event) -> Vec<PartName> {
        vec![part_name(version.number)]
    }

    fn level(Event::Changed(version): &Event) -> u32 {
        if version.file.is_some() { level::SERVICES } else { level::DOCUMENTS }
    }

    fn root(&self) -> Root {
        Root { versions: self.last() }
    }

    fn part(&self, name: &str) -> Option<Version> {
        let number: usize = name.strip_prefix("version:")?.parse().ok()?;
        self.versions.get(number.checked_sub(1)?).cloned()
    }

    fn load(_id: &str, _root: Root, parts: Vec<(PartName, Version)>) -> Self {
        let mut versions: Vec<_> = parts.into_iter().map(|(_, version)| version).collect();
        versions.sort_by_key(|version| version.number);
        Self { versions }
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &[Event]) -> Vec<BodyWrite<'a>> {
        match (input, events) {
            (
                Input::Command(Command::Put { text, .. } | Command::PutBlank { places: text, .. }),
                [Event::Changed(version)],
            ) => {
                vec![BodyWrite { number: version.number.into(), body: Some(&text.0) }]
            }
            _ => Vec::new(),
        }
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Put { .. } | Command::Reset => access::administrator(context),
            Command::PutBlank { .. } | Command::RemoveBlank => access::service_editor(context),
        }
    }
}
