//! A register's definition: its columns, who may read it, and which services' results feed it.
//!
//! A definition may change at any time, and existing entries retain their values. Each value records which
//! kind of personal data it holds, so a change of columns cannot make public what was not expressly
//! published.

use crate::{
    catalogue::Catalogue,
    entity::Refusal,
    message::register::Value,
    refusal::{ENTRY_CHANGED, REGISTER_LIMIT, SERVICE_UNKNOWN, refuse},
    typed::with_known,
    validators::{allow_line, expect_code, expect_text, invalid_field},
};
use okno_application::typed::{decimal, short_date};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use crate::message::register::Source;
pub use okno_application::limits::COLUMNS_MAX;
pub use okno_application::limits::VALUE_MAX;

/// The maximum number of registers in a region. Every node holds their definitions in memory.
pub const REGISTERS_MAX: usize = 200;
/// The maximum number of services that feed one register.
pub const SERVICES_MAX: usize = 100;
/// The maximum number of registers that one service feeds. Each adds a few commits to every result.
pub const FED_MAX: usize = 8;
/// The maximum length of a register's or column's code, in characters.
pub const CODE_MAX: usize = 32;
/// The maximum length of a register's or column's name, in characters. The limit for values follows.
pub const NAME_MAX: usize = 200;

/// The entry of [`Definition::services`] that stands for every service, also for later ones. It needs feature level 10.
pub const ALL_SERVICES: &str = "*";

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Definition {
    pub code: String,
    pub name: String,
    /// If true, anybody may read the register without signing in.
    pub public: bool,
    /// If true, the register accepts no new entries.
    pub closed: bool,
    pub columns: Vec<Column>,
    /// The services whose results each create an entry, or [`ALL_SERVICES`].
    pub services: Vec<String>,
    /// The definition's revision, from 1. In a command, it is the expected current revision, or 0 to skip
    /// that check.
    pub revision: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Column {
    pub code: String,
    pub name: String,
    pub kind: ValueKind,
    /// The case data with which a result fills the column.
    pub source: Source,
    /// If true, the column must be filled in when an entry is edited by hand.
    pub required: bool,
    /// If true, the column is public even though it holds personal data.
    pub publish_personal: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum ValueKind {
    #[default]
    Text,
    /// A date, stored as `2026-12-25`.
    Date,
    /// A number, stored as `-1234.5`.
    Number,
}

impl Definition {
    /// Validates the definition and returns it as the catalogue will store it. The revision is incremented
    /// unless nothing changed.
    pub(crate) fn checked(&self, catalogue: &Catalogue) -> Result<Self, Refusal> {
        code("code", &self.code)?;
        expect_text("name", "Название", &self.name, NAME_MAX)?;
        self.check_columns()?;
        self.check_services(catalogue)?;
        let present = catalogue.register(&self.code);
        let revision = present.map_or(0, |present| present.revision);
        if self.revision != 0 && self.revision != revision {
            return Err(refuse(ENTRY_CHANGED).with("revision", revision.to_string()));
        }
        if present.is_none() && catalogue.registers().count() >= REGISTERS_MAX {
            return Err(refuse(REGISTER_LIMIT).with("registers", format!("at most {REGISTERS_MAX}")));
        }
        let same = Self { revision, ..self.clone() };
        Ok(if present == Some(&same) { same } else { Self { revision: revision + 1, ..same } })
    }

    pub fn is_fed_by(&self, service: &str) -> bool {
        self.services.iter().any(|own| own == service || own == ALL_SERVICES)
    }

    fn check_columns(&self) -> Result<(), Refusal> {
        if self.columns.is_empty() || self.columns.len() > COLUMNS_MAX {
            let russian = format!("В реестре от 1 до {COLUMNS_MAX} граф");
            return Err(invalid_field("columns", &russian, &format!("1 to {COLUMNS_MAX}")));
        }
        let mut codes = BTreeSet::new();
        for (index, column) in self.columns.iter().enumerate() {
            let (field, name) = (|name: &str| format!("columns[{index}].{name}"), &column.name);
            code(&field("code"), &column.code)?;
            expect_text(&field("name"), "Название графы", name, NAME_MAX)?;
            if !codes.insert(&column.code) {
                return Err(invalid_field(
                    &field("code"),
                    "У двух граф один код",
                    "another code than the others have",
                ));
            }
            let fits = match column.source {
                Source::Hand => true,
                Source::ResultDate => column.kind == ValueKind::Date,
                _ => column.kind == ValueKind::Text,
            };
            if !fits {
                let russian =
                    format!("Графа «{name}»: день результата — это дата, остальное из дела — текст");
                return Err(invalid_field(
                    &field("kind"),
                    &russian,
                    "date for a result's date, text for other sources",
                ));
            }
            if self.public && column.source.is_personal() && !column.publish_personal {
                let russian = format!(
                    "Графа «{name}» берёт из дела персональные данные, а реестр открыт всем. Разрешите их публикацию в этой \
                     графе или уберите её"
                );
                let english =
                    "set, since the register is public and the column takes personal data from cases";
                return Err(invalid_field(&field("publish_personal"), &russian, english));
            }
        }
        Ok(())
    }

    fn check_services(&self, catalogue: &Catalogue) -> Result<(), Refusal> {
        if self.services.len() > SERVICES_MAX {
            return Err(refuse(REGISTER_LIMIT).with("services", format!("at most {SERVICES_MAX}")));
        }
        if !self.services.is_empty() && self.columns.iter().all(|column| column.source == Source::Hand) {
            let russian = "Реестр пополняется из дел, но ни одна графа ничего из дела не берёт";
            return Err(invalid_field(
                "columns",
                russian,
                "one with a source, since results feed the register",
            ));
        }
        let every =
            catalogue.services().map(|service| &service.code).filter(|_| self.is_fed_by(ALL_SERVICES));
        for service in self.services.iter().chain(every) {
            if service != ALL_SERVICES && catalogue.service(service).is_none() {
                let known = catalogue.services().map(|service| service.code.as_str());
                return Err(with_known(refuse(SERVICE_UNKNOWN), "service", service, known));
            }
            if !self.closed
                && catalogue.fed_by(service).filter(|other| other.code != self.code).count() >= FED_MAX
            {
                return Err(
                    refuse(REGISTER_LIMIT).with(service, format!("feeds at most {FED_MAX} registers"))
                );
            }
        }
        Ok(())
    }

    pub fn column(&self, code: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.code == code)
    }

    /// Returns true if anybody may see this value. Permission to publish one kind of personal data does not
    /// cover another kind that the column held before.
    pub fn publishes(&self, value: &Value) -> bool {
        self.public
            && self.column(&value.column).is_some_and(|column| {
                value.personal.is_none_or(|source| column.publish_personal && column.source == source)
            })
    }

    /// Returns an entry's values after applying typed input, which is keyed by column code. Columns not
    /// mentioned are unchanged, and an empty text removes a value.
    pub(crate) fn typed(
        &self,
        before: &[Value],
        typed: &BTreeMap<String, String>,
    ) -> Result<Vec<Value>, Refusal> {
        if let Some(unknown) = typed.keys().find(|code| self.column(code).is_none()) {
            let known = self.columns.iter().map(|column| column.code.as_str());
            let refusal =
                invalid_field("values", "В реестре нет такой графы", "codes of the register's columns");
            return Err(with_known(refusal, "column", unknown, known));
        }
        let mut values = Vec::new();
        for column in &self.columns {
            let old = before.iter().find(|value| value.column == column.code);
            let field = format!("values.{}", column.code);
            let text = match (typed.get(&column.code), old) {
                (Some(text), Some(old)) if *text == old.text => text.clone(),
                (Some(text), _) => column.normalise(&field, text)?,
                (None, old) => old.map(|old| old.text.clone()).unwrap_or_default(),
            };
            if column.required {
                expect_text(&field, &column.name, &text, VALUE_MAX)?;
            }
            if !text.is_empty() {
                // A corrected name is still personal data.
                let personal = old.and_then(|old| old.personal).or(column.source.personal());
                values.push(Value { column: column.code.clone(), text, personal });
            }
        }
        if values.is_empty() {
            return Err(invalid_field("values", "Заполните хотя бы одну графу", "at least one"));
        }
        Ok(values)
    }
}

impl Column {
    /// Normalises a typed value to its stored form.
    fn normalise(&self, field: &str, text: &str) -> Result<String, Refusal> {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        allow_line(field, &self.name, &text, VALUE_MAX)?;
        let name = &self.name;
        match self.kind {
            _ if text.is_empty() => Ok(text),
            ValueKind::Text => Ok(text),
            ValueKind::Date => short_date(&text).map(|date| date.to_string()).ok_or_else(|| {
                invalid_field(
                    field,
                    &format!("«{name}»: нужна дата, например 21.11.2026"),
                    "a date such as 21.11.2026",
                )
            }),
            ValueKind::Number => number(&text).or_else(|| decimal(&text)).ok_or_else(|| {
                invalid_field(
                    field,
                    &format!("«{name}»: нужно число, например 1 234,5"),
                    "a number such as 1234.5",
                )
            }),
        }
    }
}

/// Normalises a typed number, e.g. `−1 234,5` to `-1234.5`.
fn number(text: &str) -> Option<String> {
    // A space may only separate thousands.
    if text.contains(' ') {
        decimal(text)?;
    }
    let text = text.replace(' ', "").replace(',', ".").replace(['−', '–'], "-");
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let good = text.strip_prefix('-').unwrap_or(&text).splitn(2, '.').all(digits);
    good.then_some(text)
}

/// Validates a code. It must start with a letter or digit, because codes appear in URLs, where dots alone
/// have a special meaning.
fn code(field: &str, text: &str) -> Result<(), Refusal> {
    if expect_code(field, text, CODE_MAX).is_ok()
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
    {
        return Ok(());
    }
    let russian =
        format!("Код пишется латинскими буквами и цифрами, можно с дефисом, не более {CODE_MAX} знаков");
    Err(invalid_field(
        field,
        &russian,
        &format!("1 to {CODE_MAX} of A-Z a-z 0-9 . _ -, a letter or digit first"),
    ))
}
