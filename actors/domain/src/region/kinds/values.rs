//! Converts an officer's typed input into a data request, and a request back into text.

use super::{DataKind, Field, FieldType, PAGE, VALUE_MAX, fill::OFFICER_SNILS, payers, text};
use crate::{
    catalogue::Text,
    entity::Refusal,
    exchange::{Content, LINE_MAX, RequestBody},
    people::BirthDate,
    refusal::{FIELD_INVALID, refuse},
    typed, validators,
};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The number of field values included in a request's subject.
const SUBJECT_VALUES: usize = 3;

/// A data request: validated field values by name, as a connector receives them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Request(pub(crate) Map<String, Value>);

/// The validation errors of a request's fields, in field order, as (name, label, message).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FieldErrors(pub Vec<(String, Text, Text)>);

impl FieldErrors {
    pub(crate) fn add(&mut self, field: &Field, error: Text) {
        self.0.push((field.name.clone(), field.label.clone(), error));
    }

    /// Returns a refusal whose message describes the first error and whose details list all.
    pub fn refusal(&self) -> Refusal {
        let mut refusal = self.0.iter().fold(refuse(FIELD_INVALID), |refusal, (name, _, error)| {
            refusal.with(name.clone(), error.en.clone())
        });
        if let Some((_, label, error)) = self.0.first() {
            refusal.text_ru = format!("{}: {}", label.ru, error.ru);
            refusal.text_en = format!("{}: expected {}", label.en, error.en);
        }
        refusal
    }
}

/// A permitted length of an identifier, and the validator for that length.
type Form = (u8, fn(&str) -> validators::Check);

/// Validates the length and check digits of an identifier that has two forms, such as an ИНН, and returns its
/// digits. `only` is the single length to accept, or 0 for both. `name` is used in error messages.
fn checked(typed: &str, name: &str, only: u8, checks: [Form; 2]) -> Result<Value, Text> {
    let digits = typed::digits(typed);
    let allowed: Vec<_> = checks.into_iter().filter(|(length, _)| only == 0 || *length == only).collect();
    let numeric = digits.bytes().all(|byte| byte.is_ascii_digit());
    match allowed.iter().find(|(length, _)| numeric && usize::from(*length) == digits.len()) {
        Some((_, check)) if check(&digits).is_ok() => Ok(digits.into()),
        Some(_) => Err(check_digit_error(name)),
        None => {
            let mut lengths: Vec<_> = allowed.iter().map(|(length, _)| length.to_string()).collect();
            lengths.dedup();
            Err(text(
                format!("в {name} должно быть {} цифр", lengths.join(" или ")),
                format!("{name} of {} digits", lengths.join(" or ")),
            ))
        }
    }
}

fn check_digit_error(name: &str) -> Text {
    text(
        format!("в {name} опечатка: не сходится контрольное число"),
        format!("{name} whose check digits agree"),
    )
}

/// Returns the error for a date without its day or month, or `None` for any other text.
pub(crate) fn incomplete_date(typed: &str) -> Option<Text> {
    let born = BirthDate::parse(typed).filter(|born| born.complete().is_none())?;
    Some(text(
        format!(
            "в дате {born} нет дня или месяца, а ведомство принимает только полную дату; не придумывайте их, а уточните в ведомстве"
        ),
        format!("a complete date: the authority does not take {born}, so ask it what to send"),
    ))
}

pub(crate) fn no_document() -> Text {
    text(
        "выберите документ дела, у которого есть файлы",
        "the number of a document of the case that has files",
    )
}

impl FieldType {
    /// Validates a non-empty typed text and returns the value to send.
    pub(crate) fn read(&self, typed: &str) -> Result<Value, Text> {
        let long = |max: usize| {
            text(
                format!("не больше {max} знаков, в одну строку"),
                format!("a line of at most {max} characters"),
            )
        };
        if typed.chars().count() > VALUE_MAX {
            return Err(long(VALUE_MAX));
        }
        match self {
            Self::Text { max } => {
                let (line, max) = (typed::line(typed), usize::from(*max));
                validators::expect_line("", &line, max).map(|()| line.into()).map_err(|_| long(max))
            }
            Self::Day { not_before }
                if not_before == super::PARTIAL
                    && let Some(born) = BirthDate::parse(typed).filter(|born| born.complete().is_none()) =>
            {
                Ok(born.written().into())
            }
            Self::Day { .. } => typed::date(typed)
                .filter(|day| (1900..=2100).contains(&day.year()))
                .map(|day| day.to_string().into())
                .ok_or_else(|| {
                    incomplete_date(typed).unwrap_or_else(|| {
                        text("нужна дата, например 25.12.2026", "a day, such as 25.12.2026")
                    })
                }),
            Self::Uin => {
                let uin = typed::separated(typed).replace([' ', '-'], "").to_uppercase();
                match (validators::uin(&uin), uin.chars().count()) {
                    (Ok(()), _) => Ok(uin.into()),
                    (_, 20 | 25) if uin.bytes().all(|byte| byte.is_ascii_digit()) => {
                        Err(check_digit_error("УИН"))
                    }
                    (_, count) => Err(text(
                        format!("в УИН 20 знаков или 25 цифр, а здесь {count}"),
                        "УИН of 20 letters and digits, or of 25 digits",
                    )),
                }
            }
            Self::Inn { length } => checked(
                typed,
                "ИНН",
                *length,
                [(10, validators::inn_of_entity), (12, validators::inn_of_person)],
            ),
            Self::Ogrn { length } => {
                checked(typed, "ОГРН", *length, [(13, validators::ogrn), (15, validators::ogrnip)])
            }
            Self::Snils => checked(typed, "СНИЛС", 11, [(11, validators::snils), (11, validators::snils)]),
            Self::Digits { length } => Some(typed::digits(typed))
                .filter(|digits| {
                    digits.len() == usize::from(*length) && digits.bytes().all(|byte| byte.is_ascii_digit())
                })
                .map(Into::into)
                .ok_or_else(|| text(format!("должно быть цифр: {length}"), format!("{length} digits"))),
            Self::Phone => typed::Phone::parse(typed)
                .filter(|phone| phone.national().is_some() && phone.extension().is_none())
                .and_then(|phone| phone.international())
                .map(Into::into)
                .ok_or_else(|| {
                    text(
                        "нужен российский номер, например +7 900 000-00-00",
                        "a Russian number, such as +7 900 000-00-00",
                    )
                }),
            Self::Email => Some(typed::email(typed))
                .filter(|email| validators::email(email).is_ok())
                .map(Into::into)
                .ok_or_else(|| text("нужен адрес электронной почты", "an e-mail address")),
            Self::Choice(choices) => {
                let typed = typed.trim().to_lowercase();
                let is = |text: &String| text.to_lowercase() == typed;
                let chosen = choices.iter().find(|one| is(&one.value));
                let chosen = chosen.or_else(|| choices.iter().find(|one| is(&one.when) || is(&one.label.ru)));
                chosen.map(|one| one.value.clone().into()).ok_or_else(|| {
                    let values: Vec<_> = choices.iter().map(|one| one.value.as_str()).collect();
                    text("выберите из списка", format!("one of {}", values.join(", ")))
                })
            }
            Self::Payers => payers::read(typed).map(Into::into),
            Self::Document => typed.trim().parse::<u32>().map(Into::into).map_err(|_| no_document()),
        }
    }

    /// Formats a value as people type it, so that [`Self::read`] can parse it back. A choice is formatted as
    /// its value, not its label.
    pub(crate) fn written(&self, value: &Value) -> String {
        match (self, value) {
            (Self::Document, Value::Array(files)) => {
                files.iter().filter_map(|file| file.get("name")?.as_str()).collect::<Vec<_>>().join(", ")
            }
            (_, Value::Array(ids)) => {
                ids.iter().filter_map(Value::as_str).map(payers::shown).collect::<Vec<_>>().join(", ")
            }
            (Self::Day { .. }, Value::String(day)) => day.rsplit('-').collect::<Vec<_>>().join("."),
            (_, Value::String(text)) => text.clone(),
            (_, other) => other.to_string(),
        }
    }
}

impl Field {
    /// Returns true if the field must hold the sending officer's own СНИЛС.
    pub(crate) fn is_officers(&self) -> bool {
        self.fixed && self.fill == OFFICER_SNILS
    }
}

impl DataKind {
    /// Returns true if two requests are equal apart from the sender's СНИЛС.
    pub fn is_same_request(&self, one: &Request, other: &Request) -> bool {
        let mut names = one.0.keys().chain(other.0.keys());
        names.all(|name| {
            one.0.get(name) == other.0.get(name) || self.field(name).is_some_and(Field::is_officers)
        })
    }

    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    /// Returns the request's fields that have a value, each with the value as display text.
    pub fn display_values<'a>(
        &'a self,
        request: &'a Request,
        english: bool,
    ) -> impl Iterator<Item = (&'a Field, String)> {
        self.fields.iter().filter_map(move |field| {
            let written = field.holds.written(request.0.get(&field.name)?);
            let FieldType::Choice(choices) = &field.holds else { return Some((field, written)) };
            let label =
                choices.iter().find(|one| one.value == written).map(|one| one.label.of(english).to_owned());
            Some((field, label.unwrap_or(written)))
        })
    }

    /// Returns a request's field values as they would be typed again.
    pub fn written(&self, request: &Request) -> BTreeMap<String, String> {
        let written = |field: &Field| request.0.get(&field.name).map(|value| field.holds.written(value));
        self.fields.iter().map(|field| (field.name.clone(), written(field).unwrap_or_default())).collect()
    }

    /// Returns the body that a case sends and stores. The subject is in Russian, like everything in a case's
    /// history.
    pub fn body(&self, request: &Request) -> RequestBody {
        let own = self.display_values(request, false).filter(|(field, _)| !field.fixed);
        let values: Vec<_> = own.take(SUBJECT_VALUES).map(|(_, value)| value).collect();
        let mut subject = self.title.ru.clone();
        if request.page() > 1 {
            subject = format!("{subject}, страница {}", request.page());
        }
        if !values.is_empty() {
            subject = format!("{subject}: {}", values.join("; "));
        }
        RequestBody {
            subject: subject.chars().take(LINE_MAX).collect(),
            key: String::new(),
            body: Content(Value::Object(request.0.clone()).to_string().into_bytes()),
        }
    }
}

impl Request {
    /// Parses the body of an earlier request. Returns `None` if it is not a JSON object.
    pub fn of(body: &[u8]) -> Option<Self> {
        serde_json::from_slice(body).ok().map(Self)
    }

    /// Returns the requested page of the answer, from 1.
    pub fn page(&self) -> u64 {
        self.0.get(PAGE).and_then(Value::as_u64).unwrap_or(1)
    }

    #[must_use]
    pub fn next_page(mut self) -> Self {
        self.0.insert(PAGE.to_owned(), self.page().saturating_add(1).into());
        self
    }
}
