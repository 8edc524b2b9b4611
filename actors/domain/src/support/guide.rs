//! Reference material about a service for officers, portals and call centres (R-C15): its technological
//! scheme, checklists and standard answers. Each service has an entity `guide/<service>`, and `guide/-`
//! applies to all services.
//!
//! A guide is plain text that can be written in any editor. A line such as `# Вопрос: Сколько ждать?` begins
//! an article.
//!
//! Invariant: the text is stored as written, and [`articles`] can parse it.

use crate::{
    access,
    command::{begins, rows},
    entity::{Context, Decision, Entity, EventMeta, Kind, PartName, Refusal, Row, decision_of},
    level,
    method::Method,
    refusal::{ENTRY_CHANGED, SERVICE_UNKNOWN, refuse},
    rows as keys,
    typed::{name_key, with_known},
    validators::invalid_field,
};
use serde::{Deserialize, Serialize};

/// The id of the guide that applies to all services.
pub const GENERAL: &str = "-";
/// The maximum size of a guide in UTF-8 bytes, about fifteen pages.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;
pub const ARTICLES_MAX: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArticleKind {
    Scheme,
    Checklist,
    Answer,
    /// An answer that the public site and the kiosks show too.
    ForApplicants,
}

/// The keywords accepted before the colon of a heading, with the article kind that each begins.
const HEADINGS: [(&str, ArticleKind); 11] = [
    ("Схема", ArticleKind::Scheme),
    ("Технологическая схема", ArticleKind::Scheme),
    ("Scheme", ArticleKind::Scheme),
    ("Проверить", ArticleKind::Checklist),
    ("Чек-лист", ArticleKind::Checklist),
    ("Checklist", ArticleKind::Checklist),
    ("Вопрос", ArticleKind::Answer),
    ("Ответ", ArticleKind::Answer),
    ("Question", ArticleKind::Answer),
    ("Заявителю", ArticleKind::ForApplicants),
    ("Applicant", ArticleKind::ForApplicants),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Article<'a> {
    pub kind: ArticleKind,
    /// The article's title. For an answer, this is the question.
    pub title: &'a str,
    /// The article's paragraphs or, for a checklist, its items without their bullets.
    pub lines: Vec<&'a str>,
}

/// Parses a guide into articles. A refusal gives the number of the invalid line.
pub fn articles(text: &str) -> Result<Vec<Article<'_>>, Refusal> {
    let fault = |line: usize, russian: &str, english: &str| {
        invalid_field("text", &format!("Строка {line}: {russian}"), &format!("line {line}: {english}"))
    };
    let heading_wanted = |line| {
        let russian = "нужен заголовок: «# Схема: …», «# Проверить: …» или «# Вопрос: …»";
        fault(line, russian, "a heading: «# Схема: …», «# Проверить: …» or «# Вопрос: …»")
    };
    let mut found: Vec<(usize, Article<'_>)> = Vec::new();
    for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim)) {
        if line.contains(|letter: char| letter.is_control() && letter != '\t') {
            return Err(fault(number, "в ней управляющие знаки, это не текст", "no control characters"));
        }
        if line.starts_with('#') {
            let heading = line.trim_start_matches('#').trim();
            let (word, title) = heading.split_once(':').unwrap_or((heading, ""));
            let known = HEADINGS.iter().find(|(known, _)| name_key(known) == name_key(word));
            let kind = known.ok_or_else(|| heading_wanted(number))?.1;
            let title = if title.trim().is_empty() { word.trim() } else { title.trim() };
            if found.len() == ARTICLES_MAX {
                let russian = format!("разделов больше {ARTICLES_MAX}");
                return Err(fault(number, &russian, &format!("at most {ARTICLES_MAX} articles")));
            }
            found.push((number, Article { kind, title, lines: Vec::new() }));
        } else if !line.is_empty() {
            let (_, article) = found.last_mut().ok_or_else(|| heading_wanted(number))?;
            let item = || line.trim_start_matches(['-', '–', '—', '*', '•', '·']).trim_start();
            let line = if article.kind == ArticleKind::Checklist { item() } else { line };
            article.lines.extend(Some(line).filter(|line| !line.is_empty()));
        }
    }
    match found.iter().find(|(_, article)| article.lines.is_empty()) {
        Some((number, _)) => Err(fault(*number, "под заголовком нет текста", "a text below the heading")),
        None => Ok(found.into_iter().map(|(_, article)| article).collect()),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Guide {
    id: Box<str>,
    root: Root,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The guide's text. Empty if the guide was removed.
    pub text: String,
    /// The number of changes made to the guide.
    pub revision: u64,
    pub changed_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the text; an empty text removes the guide. `revision` is the expected current revision, or
    /// `None` to skip that check.
    Put { text: String, revision: Option<u64> },
}

rows! { Command {
    Self::Put { .. } => begins(&[Method::PutGuide]).since(level::DOCUMENTS),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Put { text: String },
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Reply {
    pub revision: u64,
    pub articles: u32,
}

/// A guide has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

impl Guide {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns the code of the guide's service, or an empty string for the general guide.
    pub fn service(&self) -> &str {
        if &*self.id == GENERAL { "" } else { &self.id }
    }
}

impl Entity for Guide {
    const KIND: Kind = Kind::Guide;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default() }
    }

    fn exists(&self) -> bool {
        self.root.revision != 0
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let Command::Put { text, revision } = command;
        let service = self.service();
        if !service.is_empty() && context.catalogue.service(service).is_none() {
            let known = context.catalogue.services().map(|service| service.code.as_str());
            return Err(with_known(refuse(SERVICE_UNKNOWN), "service", service, known));
        }
        if text.len() > TEXT_BYTES_MAX {
            let russian = "Текст слишком длинный: помещается около 35 000 букв";
            return Err(invalid_field("text", russian, &format!("at most {TEXT_BYTES_MAX} bytes in UTF-8")));
        }
        let articles = articles(text)?;
        if articles.iter().any(|article| article.kind == ArticleKind::ForApplicants) {
            context.require_level(level::RULES)?;
        }
        let articles = u32::try_from(articles.len()).unwrap_or(u32::MAX);
        let text = if articles == 0 { String::new() } else { text.replace("\r\n", "\n") };
        if text == self.root.text {
            return Ok(decision_of(Vec::new(), Reply { revision: self.root.revision, articles }));
        }
        if revision.is_some_and(|revision| revision != self.root.revision) {
            return Err(refuse(ENTRY_CHANGED).with("revision", self.root.revision.to_string()));
        }
        Ok(decision_of(vec![Event::Put { text }], Reply { revision: self.root.revision + 1, articles }))
    }

    fn evolve(&mut self, Event::Put { text }: &Event, meta: &EventMeta) {
        self.root = Root { text: text.clone(), revision: self.root.revision + 1, changed_ms: meta.time_ms };
    }

    fn level(_event: &Event) -> u32 {
        level::DOCUMENTS
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { id: id.into(), root }
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        (part.is_none() && !self.root.text.is_empty()).then(|| keys::guide(&self.id)).into_iter().collect()
    }

    fn no_reply() -> Reply {
        Reply::default()
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        access::administrator(context)
    }
}
