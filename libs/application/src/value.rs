//! Normalises and checks the answer to a field that has a single value.

use crate::{
    Choice, Field, FieldType, MAX_LONG_TEXT_CHARS, MAX_TEXT_CHARS, pattern,
    problem::{Fault, excerpt, fault},
    typed, validators,
};
use regex_lite::Regex;
use serde_json::Value;
use std::collections::BTreeMap;

/// Returns a text, a number or a boolean as text.
pub(crate) fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(flag) => Some(flag.to_string()),
        // Unlike JSON, Rust writes a float without an exponent.
        Value::Number(number) if number.is_f64() => number.as_f64().map(|number| number.to_string()),
        Value::Number(number) => Some(number.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

pub(crate) fn is_blank(text: &str) -> bool {
    text.chars().all(|letter| letter.is_whitespace() || typed::is_invisible(letter))
}

pub(crate) fn boolean(text: &str) -> Option<bool> {
    match typed::line(text).to_lowercase().as_str() {
        "true" | "да" | "yes" | "on" | "1" => Some(true),
        "false" | "нет" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

/// Returns the greatest length of an answer of this type.
pub(crate) fn length_limit(kind: FieldType) -> usize {
    match kind {
        FieldType::LongText | FieldType::Coordinates => MAX_LONG_TEXT_CHARS,
        _ => MAX_TEXT_CHARS,
    }
}

/// The years beyond which a date counts as mistyped.
const YEARS: std::ops::Range<i16> = 1_700..2_300;

/// Reads values, and compiles each pattern once.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    patterns: BTreeMap<String, Option<Regex>>,
}

impl Reader {
    /// Returns the stored form of a text that is not blank. For a multiple choice, it reads one option.
    pub fn read(&mut self, field: &Field, text: &str) -> Result<Value, Fault> {
        let limit = length_limit(field.kind);
        if text.chars().nth(limit).is_some() {
            return Err(too_long(limit));
        }
        if text.contains(|letter: char| letter.is_control() && !letter.is_whitespace()) {
            return Err(fault!(
                "В тексте есть непечатаемые символы. Наберите его заново.",
                "The text has control characters. Type it again."
            ));
        }
        let value = match field.kind {
            FieldType::Boolean => return boolean(text).map(Value::Bool).ok_or_else(|| expected(field, text)),
            FieldType::Text => Some(self.text(field, typed::line(text))?),
            FieldType::LongText => {
                let text = text.replace("\r\n", "\n");
                let lines: Vec<String> = text.split(['\n', '\r']).map(typed::line).collect();
                Some(self.text(field, lines.join("\n").trim().to_owned())?)
            }
            FieldType::Integer => {
                // `1.000` may be a thousand.
                let is_unclear = text.trim().rsplit_once(['.', ',']).is_some_and(|(_, last)| last.len() == 3);
                bounded(field, typed::decimal(text).filter(|number| !number.contains('.') && !is_unclear))?
            }
            FieldType::Number => bounded(field, typed::decimal(text))?,
            FieldType::Money => bounded(field, typed::money(text))?,
            FieldType::Date if field.is_birth_date() => {
                typed::BirthDate::parse(text).map(|born| born.to_string())
            }
            FieldType::Date => {
                typed::date(text).filter(|date| YEARS.contains(&date.year())).map(|date| date.to_string())
            }
            FieldType::Choice | FieldType::MultipleChoice => choice(field, text).map(|one| one.value.clone()),
            FieldType::CadastralNumber => typed::cadastral_number(text),
            FieldType::Coordinates => typed::coordinates(text),
            FieldType::Phone => typed::Phone::parse(text).map(|phone| phone.written()),
            FieldType::Email => Some(typed::email(text)).filter(|email| validators::email(email).is_ok()),
            FieldType::Snils => typed::snils(text),
            FieldType::Inn => typed::inn_of_person(text).or_else(|| typed::inn_of_entity(text)),
            FieldType::Ogrn => typed::ogrn(text).or_else(|| typed::ogrnip(text)),
            FieldType::Address | FieldType::Group | FieldType::List => None,
        };
        value.map(Value::String).ok_or_else(|| expected(field, text))
    }

    fn text(&mut self, field: &Field, text: String) -> Result<String, Fault> {
        let (min, max) = field.counts(length_limit(field.kind));
        let length = text.chars().count();
        if length > max {
            return Err(too_long(max));
        }
        if length < min {
            return Err(fault!(
                "Слишком коротко: знаков должно быть не меньше {min}.",
                "This is too short: it needs at least {min} characters."
            ));
        }
        if field.pattern.is_empty() {
            return Ok(text);
        }
        let regex =
            self.patterns.entry(field.pattern.clone()).or_insert_with(|| pattern::compile(&field.pattern));
        let Some(regex) = regex else { return Err(expected(field, &text)) };
        if regex.is_match(&text) {
            return Ok(text);
        }
        // Codes are often typed with other separators, in the other alphabet or in lower case.
        let upper = typed::normalise(&text).to_uppercase();
        let latin = upper.chars().map(|letter| typed::latin_look_alike(letter).unwrap_or(letter)).collect();
        let spellings = [typed::normalise(&text), typed::digits(&text), typed::folded(&upper), latin, upper];
        let fits = |one: &String| (min.max(1)..=max).contains(&one.chars().count()) && regex.is_match(one);
        spellings.into_iter().find(fits).ok_or_else(|| expected(field, &text))
    }
}

fn too_long(max: usize) -> Fault {
    fault!(
        "Слишком длинно: знаков должно быть не больше {max}.",
        "This is too long: it may have at most {max} characters."
    )
}

fn bounded(field: &Field, number: Option<String>) -> Result<Option<String>, Fault> {
    let Some(value) = number.as_ref().and_then(|number| number.parse::<f64>().ok()) else { return Ok(None) };
    match field.bounds() {
        (Some(min), _) if value < min => {
            let ru = min.to_string().replace('.', ",");
            Err(fault!("Значение должно быть не меньше {ru}.", "The value must be at least {min}."))
        }
        (_, Some(max)) if value > max => {
            let ru = max.to_string().replace('.', ",");
            Err(fault!("Значение должно быть не больше {ru}.", "The value must be at most {max}."))
        }
        _ => Ok(number),
    }
}

/// Finds a choice by its value, or else the only one whose value or label differs just in case and spaces.
fn choice<'a>(field: &'a Field, text: &str) -> Option<&'a Choice> {
    field.choices.iter().find(|choice| choice.value == text).or_else(|| {
        let key = |text: &str| typed::line(text).to_lowercase().replace('ё', "е");
        let wanted = key(text);
        let mut alike =
            field.choices.iter().filter(|one| key(&one.value) == wanted || key(&one.label) == wanted);
        alike.next().filter(|_| alike.next().is_none())
    })
}

/// Says what the field takes instead of this text.
fn expected(field: &Field, text: &str) -> Fault {
    match field.kind {
        FieldType::Text | FieldType::LongText if field.example.is_empty() => {
            let pattern = &field.pattern;
            fault!(
                "Значение не подходит под шаблон {pattern}.",
                "The value does not match the pattern {pattern}."
            )
        }
        FieldType::Text | FieldType::LongText => {
            let example = &field.example;
            fault!("Введите значение по образцу: {example}.", "Enter a value like this one: {example}.")
        }
        FieldType::Integer => {
            fault!("Введите целое число, например 12.", "Enter a whole number, such as 12.")
        }
        FieldType::Number => fault!(
            "Введите число без единиц измерения, например 54,3.",
            "Enter a number without units, such as 54.3."
        ),
        FieldType::Money => fault!(
            "Введите сумму в рублях, например 1200 или 1200,50: после запятой не больше двух цифр.",
            "Enter a sum in roubles, such as 1200 or 1200.50, with at most two decimals."
        ),
        FieldType::Date => fault!(
            "Введите существующую дату с полным годом, например 03.02.1990.",
            "Enter an existing date with the full year, such as 03.02.1990."
        ),
        FieldType::Boolean => fault!("Ответьте «да» или «нет».", "Answer yes or no."),
        FieldType::Choice | FieldType::MultipleChoice => {
            let text = excerpt(text);
            fault!(
                "Варианта «{text}» нет в списке. Выберите один из предложенных.",
                "\"{text}\" is not in the list. Choose one of the options."
            )
        }
        FieldType::CadastralNumber => fault!(
            "Введите кадастровый номер из четырёх частей через двоеточие, например 16:50:011234:567.",
            "Enter a cadastral number of four parts with colons, such as 16:50:011234:567."
        ),
        FieldType::Coordinates => fault!(
            "Введите широту и долготу в градусах, например 55.7963, 49.1088. Точки разделяйте знаком «;».",
            "Enter the latitude and longitude in degrees, such as 55.7963, 49.1088. Separate points with \";\"."
        ),
        FieldType::Phone => fault!(
            "Введите один номер телефона с кодом, например +7 900 000-00-00.",
            "Enter one telephone number with its area code, such as +7 900 000-00-00."
        ),
        FieldType::Email => fault!(
            "Введите один адрес электронной почты, например anna@example.ru.",
            "Enter one e-mail address, such as anna@example.ru."
        ),
        FieldType::Snils => fault!(
            "В СНИЛС ошибка. Сверьте все 11 цифр с документом.",
            "The SNILS has an error. Compare all 11 digits with the document."
        ),
        FieldType::Inn => fault!(
            "В ИНН ошибка. Сверьте с документом: у человека 12 цифр, у организации 10.",
            "The INN has an error. Compare it with the document: a person has 12 digits, an organisation 10."
        ),
        FieldType::Ogrn => fault!(
            "В номере ошибка. Сверьте с документом: в ОГРН 13 цифр, в ОГРНИП 15.",
            "The number has an error. Compare it with the document: an OGRN has 13 digits, an OGRNIP 15."
        ),
        FieldType::Address | FieldType::Group | FieldType::List => wrong_shape(field.kind),
    }
}

/// Says which JSON value the field takes.
pub(crate) fn wrong_shape(kind: FieldType) -> Fault {
    match kind {
        FieldType::Address | FieldType::Group => fault!(
            "Здесь нужна группа полей (объект JSON).",
            "This must be a group of fields (a JSON object)."
        ),
        FieldType::List => fault!(
            "Здесь нужен список записей (массив объектов JSON).",
            "This must be a list of rows (a JSON array of objects)."
        ),
        FieldType::MultipleChoice => fault!(
            "Здесь нужен список вариантов (массив строк JSON).",
            "This must be a list of options (a JSON array of strings)."
        ),
        _ => fault!(
            "Здесь нужно одно значение, а не список или группа.",
            "This must be one value, not a list or a group."
        ),
    }
}
