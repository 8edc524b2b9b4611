//! Parses and validates the data kinds in a module file. All problems are reported at once.

use super::{
    Choice, DataKind, EXTRAS, FIELDS_MAX, Field, FieldType, KINDS_MAX, KindsModule, MODULES_MAX, PAGE,
    Proposal, Scope, VALUE_MAX, fill,
};
use crate::{
    catalogue::{
        Catalogue, Problem, ReceiverKind, Text,
        check::{LIST_MAX, TEXT_MAX},
        files::TextV1,
    },
    validators::{self, is_code},
};
use serde::{Deserialize, de::IgnoredAny};
use std::fmt::Display;

/// The default maximum length of a text field, in characters.
const TEXT_DEFAULT_MAX: u16 = 200;
/// The maximum time to wait for an answer: a year.
const EXPIRES_MAX_MS: i64 = 366 * 86_400_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ModuleV1 {
    code: String,
    title: TextV1,
    channel: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct KindV1 {
    code: String,
    title: TextV1,
    #[serde(default)]
    services: Vec<String>,
    #[serde(default)]
    receivers: Vec<ReceiverV1>,
    desk: Option<bool>,
    #[serde(default)]
    blocking: bool,
    #[serde(default)]
    paged: bool,
    expires_ms: Option<i64>,
    #[serde(default)]
    one_of: Vec<String>,
    #[serde(default)]
    field: Vec<FieldV1>,
    #[serde(default)]
    propose: Vec<ProposalV1>,
    #[serde(rename = "connector")]
    _connector: Option<IgnoredAny>,
}

#[derive(Deserialize, Clone, Copy)]
#[serde(rename_all = "snake_case")]
enum ReceiverV1 {
    Person,
    NonCitizen,
    SoleTrader,
    LegalEntity,
    ForeignLegalEntity,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ProposalV1 {
    #[serde(default)]
    services: Vec<String>,
    #[serde(default)]
    receivers: Vec<ReceiverV1>,
    #[serde(default)]
    documents: Vec<String>,
    reason: TextV1,
    #[serde(default)]
    roles: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FieldV1 {
    name: String,
    label: TextV1,
    hint: Option<TextV1>,
    #[serde(rename = "type")]
    holds: FieldTypeV1,
    #[serde(default)]
    required: bool,
    #[serde(default)]
    fill: String,
    #[serde(default)]
    default: String,
    #[serde(default)]
    fixed: bool,
    max: Option<u16>,
    #[serde(default)]
    length: u8,
    #[serde(default)]
    not_before: String,
    #[serde(default)]
    choices: Vec<ChoiceV1>,
}

#[derive(Deserialize, Clone, Copy)]
#[serde(rename_all = "snake_case")]
enum FieldTypeV1 {
    Text,
    Day,
    #[serde(rename = "birth_date")]
    BirthDate,
    Uin,
    Inn,
    Ogrn,
    Snils,
    Digits,
    Phone,
    Email,
    Choice,
    Payers,
    Document,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChoiceV1 {
    value: String,
    label: TextV1,
    #[serde(default)]
    when: String,
}

/// Builds a module from its parsed tables. `channel` is the file's own channel, used if the module names
/// none.
pub(crate) fn module(head: ModuleV1, kinds: Vec<KindV1>, channel: &str) -> KindsModule {
    KindsModule {
        code: head.code,
        title: head.title.into(),
        channel: head.channel.unwrap_or_else(|| channel.to_owned()),
        kinds: kinds.into_iter().map(Into::into).collect(),
    }
}

fn scope(services: Vec<String>, receivers: &[ReceiverV1]) -> Scope {
    let receivers = receivers.iter().map(|receiver| match receiver {
        ReceiverV1::Person => ReceiverKind::Person,
        ReceiverV1::NonCitizen => ReceiverKind::NonCitizen,
        ReceiverV1::SoleTrader => ReceiverKind::SoleTrader,
        ReceiverV1::LegalEntity => ReceiverKind::LegalEntity,
        ReceiverV1::ForeignLegalEntity => ReceiverKind::ForeignLegalEntity,
    });
    Scope { services, receivers: receivers.collect() }
}

impl From<KindV1> for DataKind {
    fn from(kind: KindV1) -> Self {
        let proposals = kind.propose.into_iter().map(|one| Proposal {
            scope: scope(one.services, &one.receivers),
            documents: one.documents,
            roles: one.roles,
            reason: one.reason.into(),
        });
        Self {
            code: kind.code,
            title: kind.title.into(),
            scope: scope(kind.services, &kind.receivers),
            desk: kind.desk.unwrap_or(true),
            blocking: kind.blocking,
            paged: kind.paged,
            expires_ms: kind.expires_ms,
            fields: kind.field.into_iter().map(Into::into).collect(),
            one_of: kind.one_of,
            proposals: proposals.collect(),
        }
    }
}

impl From<FieldV1> for Field {
    fn from(field: FieldV1) -> Self {
        let (length, choices) = (field.length, field.choices.into_iter());
        let holds = match field.holds {
            FieldTypeV1::Text => FieldType::Text { max: field.max.unwrap_or(TEXT_DEFAULT_MAX) },
            FieldTypeV1::BirthDate => FieldType::Day { not_before: super::PARTIAL.to_owned() },
            FieldTypeV1::Day => FieldType::Day { not_before: field.not_before },
            FieldTypeV1::Uin => FieldType::Uin,
            FieldTypeV1::Inn => FieldType::Inn { length },
            FieldTypeV1::Ogrn => FieldType::Ogrn { length },
            FieldTypeV1::Snils => FieldType::Snils,
            FieldTypeV1::Digits => FieldType::Digits { length },
            FieldTypeV1::Phone => FieldType::Phone,
            FieldTypeV1::Email => FieldType::Email,
            FieldTypeV1::Choice => FieldType::Choice(
                choices
                    .map(|one| Choice { value: one.value, label: one.label.into(), when: one.when })
                    .collect(),
            ),
            FieldTypeV1::Payers => FieldType::Payers,
            FieldTypeV1::Document => FieldType::Document,
        };
        Self {
            name: field.name,
            label: field.label.into(),
            hint: field.hint.map(Into::into).unwrap_or_default(),
            holds,
            required: field.required,
            fill: field.fill,
            default: field.default,
            fixed: field.fixed,
        }
    }
}

#[derive(Default)]
struct Checker(Vec<Problem>);

impl Checker {
    fn must(&mut self, holds: bool, key: impl Display, expected: impl Display, found: impl Display) {
        if !holds {
            let found = found.to_string().chars().take(80).collect();
            let (key, expected) = (key.to_string(), expected.to_string());
            self.0.push(Problem { file: String::new(), line: None, key, expected, found });
        }
    }

    fn code(&mut self, key: impl Display, code: &str) {
        self.must(is_code(code), key, "a code of 1 to 64 of a-z, 0-9, '.', '-', '_'", code);
    }

    fn codes(&mut self, key: &str, codes: &[String]) {
        self.at_most(key, codes.len(), LIST_MAX);
        codes.iter().for_each(|code| self.code(key, code));
    }

    fn at_most(&mut self, key: impl Display, count: usize, max: usize) {
        self.must(count <= max, key, format!("at most {max}"), count);
    }

    fn text(&mut self, key: impl Display, text: &Text) {
        for (language, text) in [("ru", &text.ru), ("en", &text.en)] {
            let good = !text.trim().is_empty() && validators::expect_line("", text, TEXT_MAX).is_ok();
            self.must(
                good,
                format!("{key}.{language}"),
                format!("a line of 1 to {TEXT_MAX} characters"),
                text,
            );
        }
    }

    fn kind(&mut self, at: &str, kind: &DataKind) {
        self.code(format!("{at}.code"), &kind.code);
        self.text(format!("{at}.title"), &kind.title);
        self.codes(&format!("{at}.services"), &kind.scope.services);
        if let Some(span) = kind.expires_ms {
            let good = (1_000..=EXPIRES_MAX_MS).contains(&span);
            self.must(good, format!("{at}.expires_ms"), "a second to a year", span);
        }
        self.at_most(format!("{at}.field"), kind.fields.len(), FIELDS_MAX);
        for (n, field) in kind.fields.iter().enumerate().take(FIELDS_MAX) {
            let first = kind.fields[..n].iter().all(|other| other.name != field.name);
            self.must(first, format!("{at}.field[{n}].name"), "each name once", &field.name);
            self.field(&format!("{at}.field[{n}]"), kind, field);
        }
        self.at_most(format!("{at}.one_of"), kind.one_of.len(), FIELDS_MAX);
        for name in &kind.one_of {
            let good = kind.field(name).is_some_and(|field| !field.required);
            self.must(good, format!("{at}.one_of"), "names of its fields that are not required", name);
        }
        self.at_most(format!("{at}.propose"), kind.proposals.len(), LIST_MAX);
        for (n, proposal) in kind.proposals.iter().enumerate() {
            self.codes(&format!("{at}.propose[{n}].services"), &proposal.scope.services);
            self.codes(&format!("{at}.propose[{n}].documents"), &proposal.documents);
            self.text(format!("{at}.propose[{n}].reason"), &proposal.reason);
        }
    }

    fn field(&mut self, at: &str, kind: &DataKind, field: &Field) {
        let named = validators::code(&field.name, 64) && ![PAGE, EXTRAS].contains(&field.name.as_str());
        self.must(
            named,
            format!("{at}.name"),
            "1 to 64 of A-Z, a-z, 0-9, '.', '-', '_', not `page` or `smev`",
            &field.name,
        );
        self.text(format!("{at}.label"), &field.label);
        if field.hint != Text::default() {
            self.text(format!("{at}.hint"), &field.hint);
        }
        let known = field.fill.is_empty() || fill::is_known(&field.fill);
        self.must(known, format!("{at}.fill"), "one that docs/administrator/requests.md lists", &field.fill);
        let given = !field.fixed || !field.fill.is_empty() || !field.default.is_empty();
        self.must(given, format!("{at}.fixed"), "a `fill` or a `default` beside it", "neither");
        if let (false, Err(fault)) = (field.default.is_empty(), field.holds.read(&field.default)) {
            self.must(false, format!("{at}.default"), fault.en, &field.default);
        }
        let length = format!("{at}.length");
        match &field.holds {
            FieldType::Text { max } => {
                let good = (1..=VALUE_MAX).contains(&usize::from(*max));
                self.must(good, format!("{at}.max"), format!("1 to {VALUE_MAX}"), max);
            }
            FieldType::Day { not_before } => {
                let day =
                    kind.field(not_before).is_some_and(|other| matches!(other.holds, FieldType::Day { .. }));
                self.must(
                    not_before.is_empty() || not_before == super::PARTIAL || day,
                    format!("{at}.not_before"),
                    "a field of type day",
                    not_before,
                );
            }
            FieldType::Inn { length: n } => self.must([0, 10, 12].contains(n), length, "10 or 12", n),
            FieldType::Ogrn { length: n } => self.must([0, 13, 15].contains(n), length, "13 or 15", n),
            FieldType::Digits { length: n } => self.must(*n > 0, length, "1 to 255", n),
            FieldType::Choice(choices) => {
                let good = (1..=LIST_MAX).contains(&choices.len());
                self.must(good, format!("{at}.choices"), format!("1 to {LIST_MAX}"), choices.len());
                for (n, choice) in choices.iter().enumerate() {
                    let good =
                        !choice.value.is_empty() && validators::expect_line("", &choice.value, 200).is_ok();
                    self.must(good, format!("{at}.choices[{n}].value"), "1 to 200 characters", &choice.value);
                    self.text(format!("{at}.choices[{n}].label"), &choice.label);
                }
            }
            FieldType::Uin
            | FieldType::Snils
            | FieldType::Phone
            | FieldType::Email
            | FieldType::Payers
            | FieldType::Document => {}
        }
    }
}

impl KindsModule {
    /// Returns the module's problems, both by itself and in combination with the catalogue's other modules.
    /// It may name services that the region lacks, because a module is written for all regions.
    pub fn problems(&self, catalogue: &Catalogue) -> Vec<Problem> {
        let mut found = Checker::default();
        found.code("module.code", &self.code);
        found.text("module.title", &self.title);
        found.code("module.channel", &self.channel);
        let others = catalogue.kinds_modules().filter(|other| other.code != self.code).count();
        found.at_most("module", others + 1, MODULES_MAX);
        found.at_most("kind", self.kinds.len(), KINDS_MAX);
        for (n, kind) in self.kinds.iter().enumerate().take(KINDS_MAX) {
            let at = format!("kind[{n}]");
            let first = self.kinds[..n].iter().all(|other| other.code != kind.code);
            found.must(first, format!("{at}.code"), "each code once", &kind.code);
            if let Some((owner, _)) = catalogue.data_kind(&kind.code) {
                let owner_text = format!("{} of the module {}", kind.code, owner.code);
                found.must(
                    owner.code == self.code,
                    format!("{at}.code"),
                    "a code that no other module has",
                    owner_text,
                );
            }
            found.kind(&at, kind);
        }
        found.0
    }
}
