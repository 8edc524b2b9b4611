//! Converts the schema of a single value or of a choice.

use super::{
    json::Json,
    labels::{clip, snake},
    node::{Node, Resolver},
    notes::{Failure, Place, Words, words},
};
use okno_application::{Choice, FILL_SOURCES, Field, FieldType, Form, MAX_CHOICES, MAX_LABEL_CHARS, example};
use serde_json::Number;
use std::collections::BTreeSet;

/// The `maxLength` above which a text gets several lines.
const LINE_MAX: u64 = 500;
/// A sample of a cadastral number that may name a whole block.
const CADASTRAL_BLOCK: &str = "00:00:0000000";
/// The pattern of a КПП, which schemas usually declare as any text.
const KPP: &str = "[0-9]{4}[0-9A-Z]{2}[0-9]{3}";
const KPP_EXAMPLE: &str = "000001001";
/// The last words of the names of long texts.
const LONG: [&str; 5] = ["comment", "comments", "description", "note", "notes"];

/// Returns the choices of `enum`, `const`, or alternatives that are constants.
pub(super) fn choices<'a>(
    resolver: &mut Resolver<'a>,
    node: &Node<'a>,
    place: &Place,
) -> Result<Vec<Choice>, Failure> {
    let mut found = listed(node);
    let alternatives = node.alternatives();
    if alternatives.len() > 1 {
        let mut constants = Vec::new();
        for layer in alternatives {
            let alternative = resolver.node(vec![layer], place)?;
            let mut own = listed(&alternative);
            match own.as_mut_slice() {
                [] => {
                    constants.clear();
                    break;
                }
                [only] => only.label = clip(alternative.text("title").unwrap_or_default(), MAX_LABEL_CHARS),
                _ => {}
            }
            constants.append(&mut own);
        }
        if !constants.is_empty() {
            found = constants;
        }
    }
    let mut seen = BTreeSet::new();
    found.retain(|choice| seen.insert(choice.value.clone()));
    if found.len() > MAX_CHOICES {
        let words = words!(
            "Вариантов больше {MAX_CHOICES}, поэтому значение вводится текстом.",
            "There are more than {MAX_CHOICES} choices, so the value is typed as text."
        );
        resolver.note(place, words);
        found.clear();
    } else if found.is_empty() && node.get("enum").is_some() {
        let words = words!(
            "Список вариантов пуст, поэтому значение вводится текстом.",
            "The list of choices is empty, so the value is typed as text."
        );
        resolver.note(place, words);
    }
    Ok(found)
}

/// Returns the choices of all layers together.
pub(super) fn choices_of_layers(node: &Node<'_>) -> Vec<Choice> {
    let each =
        node.layers.iter().flat_map(|layer| listed(&Node { layers: vec![layer.clone()], ..Node::default() }));
    let mut seen = BTreeSet::new();
    each.filter(|choice| seen.insert(choice.value.clone())).collect()
}

fn listed(node: &Node<'_>) -> Vec<Choice> {
    let titles = ["enumNames", "x-enumNames", "enum_titles"].iter().find_map(|key| node.get(key));
    let values = node.get("const").map(std::slice::from_ref).or(node.get("enum").map(Json::items));
    let choices = values.unwrap_or_default().iter().enumerate().filter_map(|(index, value)| {
        let title = titles.and_then(|titles| titles.items().get(index)?.text()).unwrap_or_default();
        let value = value.scalar().filter(|value| !value.trim().is_empty())?;
        let value = if value.contains(char::is_control) { clip(&value, MAX_LABEL_CHARS) } else { value };
        Some(Choice { value, label: clip(title, MAX_LABEL_CHARS) })
    });
    choices.collect()
}

/// Completes a field that already has its name, label and hint.
pub(super) fn field<'a>(
    resolver: &mut Resolver<'a>,
    node: &Node<'a>,
    mut field: Field,
    place: &Place,
) -> Result<Field, Failure> {
    field.choices = choices(resolver, node, place)?;
    let types = node.types();
    let is_mixed = (types.len() > 1 && !types.iter().all(|kind| matches!(*kind, "number" | "integer")))
        || node.alternatives().len() > 1;
    let is_flag = |choice: &Choice| choice.label.is_empty() && choice.value.parse::<bool>().is_ok();
    field.kind = match node.kind() {
        Some("boolean") if field.choices.len() != 1 && field.choices.iter().all(is_flag) => {
            field.choices.clear();
            FieldType::Boolean
        }
        _ if !field.choices.is_empty() => FieldType::Choice,
        Some("string") if !is_mixed => text_kind(node, &field),
        Some("integer") if types.len() == 1 => FieldType::Integer,
        Some("number" | "integer") if !is_mixed => number_kind(node, &field),
        _ => {
            let words = words!(
                "У значения нет одного известного типа, поэтому оно вводится текстом.",
                "The value has no single known type, so it is typed as text."
            );
            resolver.note(place, words);
            FieldType::Text
        }
    };
    for choice in field.choices.iter_mut().filter(|choice| is_flag(choice)) {
        choice.label = if choice.value == "true" { "Да" } else { "Нет" }.to_owned();
    }
    match field.kind {
        FieldType::Text | FieldType::LongText => {
            (field.min, field.max) =
                (count(node, "minLength").filter(|min| min.as_u64() > Some(1)), count(node, "maxLength"));
            field.pattern = node.text("pattern").map(whole_pattern).unwrap_or_default();
            if let Some(format) =
                node.text("format").filter(|format| *format != "textarea").map(|format| clip(format, 40))
            {
                let words =
                    words!("Формат «{format}» не проверяется.", "The format \"{format}\" is not checked.");
                resolver.note(place, words);
            }
        }
        FieldType::Integer | FieldType::Number | FieldType::Money => {
            field.min = bound(resolver, node, field.kind, ("minimum", "exclusiveMinimum", 1), place);
            field.max = bound(resolver, node, field.kind, ("maximum", "exclusiveMaximum", -1), place);
        }
        _ => {}
    }
    let sample = node.get("examples").and_then(|all| all.items().first()).or(node.get("example"));
    field.example = sample.and_then(Json::scalar).unwrap_or_default();
    field.default = node.get("default").and_then(Json::scalar).unwrap_or_default();
    let is_kpp = snake(&field.name).rsplit('_').next() == Some("kpp") || field.label.to_lowercase() == "кпп";
    if is_kpp && field.kind == FieldType::Text && field.pattern.is_empty() {
        (field.pattern, field.example) = (KPP.to_owned(), KPP_EXAMPLE.to_owned());
    }
    let mut field = repair(resolver, field, place);
    if !field.pattern.is_empty() && field.example.is_empty() {
        // A clerk is then shown a sample instead of the expression.
        let is_cadastral = field.label.to_lowercase().contains("кадастров");
        let wish =
            Field { example: if is_cadastral { CADASTRAL_BLOCK } else { "" }.to_owned(), ..field.clone() };
        let made_up = example(&Form { fields: vec![wish] });
        field.example =
            made_up.get(&field.name).and_then(|value| value.as_str()).unwrap_or_default().to_owned();
    }
    Ok(field)
}

/// Returns the applicant's data that a top field of this name asks for, or an empty text.
pub(super) fn fill(field: &Field) -> String {
    let name = snake(&field.name);
    let source = match name.strip_prefix("applicant_").unwrap_or(&name) {
        "surname" => "applicant.last_name".to_owned(),
        "patronymic" => "applicant.middle_name".to_owned(),
        "fio" | "full_name" => "applicant.name".to_owned(),
        "mobile" => "applicant.phone".to_owned(),
        // These usually belong to the subject of the application.
        "name" | "address" if !name.starts_with("applicant_") => String::new(),
        "organization_address" | "registration_address" => "applicant.address".to_owned(),
        other => format!("applicant.{other}"),
    };
    let is_known = FILL_SOURCES.iter().any(|(known, ..)| *known == source);
    let own = "заявител рождени паспорт документ выда адрес почт организаци юридическ подразделен";
    if is_known
        && !okno_tables::names_other_subject(&field.label, own)
        && !matches!(field.kind, FieldType::Group | FieldType::List)
    {
        source
    } else {
        String::new()
    }
}

fn text_kind(node: &Node<'_>, field: &Field) -> FieldType {
    let name = snake(&field.name);
    let last = name.trim_end_matches("_number").rsplit('_').next().unwrap_or_default();
    let label = field.label.to_lowercase();
    let is = |word: &str| last == word || node.definitions.contains(&word);
    let is_cadastral = label.starts_with("кадастровый номер") || is("cadastre") || is("cadastral");
    // The number of a block has three parts, and a provisional number has a form of its own.
    let is_partial =
        ["квартал", "условн"].iter().any(|word| label.contains(word) || field.hint.contains(word));
    let is_date = name.split('_').any(|word| word == "date")
        && label.starts_with("дата")
        && !label.contains(" и ")
        && !label.contains(',');
    match node.text("format") {
        Some("date") => FieldType::Date,
        Some("email" | "idn-email") => FieldType::Email,
        Some("phone" | "tel") => FieldType::Phone,
        Some("textarea") => FieldType::LongText,
        Some(_) => FieldType::Text,
        None if is_cadastral && !is_partial => FieldType::CadastralNumber,
        None if is_date => FieldType::Date,
        None if is("phone") || is("mobile") || is("telephone") || label == "телефон" => {
            FieldType::Phone
        }
        None if is("email") => FieldType::Email,
        None if is("snils") || label == "снилс" => FieldType::Snils,
        None if is("inn") || label == "инн" => FieldType::Inn,
        None if is("ogrn") || is("ogrnip") || label == "огрн" => FieldType::Ogrn,
        None if node.get("pattern").is_some() => FieldType::Text,
        None if LONG.iter().any(|word| is(word)) => FieldType::LongText,
        None if count(node, "maxLength").and_then(|max| max.as_u64()) > Some(LINE_MAX) => FieldType::LongText,
        None => FieldType::Text,
    }
}

fn number_kind(node: &Node<'_>, field: &Field) -> FieldType {
    let label = field.label.to_lowercase();
    let mut words = label.split(|letter: char| !letter.is_alphabetic());
    let in_roubles = words.any(|word| matches!(word, "руб" | "рублей" | "рублях"))
        && !label.contains("тыс")
        && !label.contains("млн");
    let may_be_negative =
        node.get("minimum").and_then(Json::number).and_then(Number::as_f64).is_some_and(|min| min < 0.0);
    if in_roubles && !may_be_negative { FieldType::Money } else { FieldType::Number }
}

/// Returns a positive bound of a length or a count.
pub(super) fn count(node: &Node<'_>, key: &str) -> Option<Number> {
    node.get(key)?.number().filter(|number| number.as_u64().is_some_and(|count| count > 0)).cloned()
}

/// Reads one bound of a number. `step` leads from an exclusive bound of an integer to the inclusive one.
fn bound(
    resolver: &mut Resolver<'_>,
    node: &Node<'_>,
    kind: FieldType,
    keys: (&str, &str, i64),
    place: &Place,
) -> Option<Number> {
    let (inclusive, exclusive, step) = keys;
    let inclusive = node.get(inclusive).and_then(Json::number);
    let excluded = match node.get(exclusive) {
        Some(Json::Number(number)) => number,
        Some(Json::Bool(true)) => inclusive?,
        _ => return inclusive.cloned(),
    };
    if let Some(whole) = excluded.as_i64().filter(|_| kind == FieldType::Integer) {
        return Some(whole.saturating_add(step).into());
    }
    let words = words!(
        "Строгая граница {excluded} стала нестрогой: само это значение тоже принимается.",
        "The exclusive bound {excluded} became inclusive."
    );
    resolver.note(place, words);
    Some(excluded.clone())
}

/// JSON Schema searches for a pattern anywhere in the text, whereas Okno matches the whole text.
fn whole_pattern(pattern: &str) -> String {
    let (mut depth, mut escaped, mut has_branches) = (0, false, false);
    for letter in pattern.chars() {
        match letter {
            _ if escaped => {}
            '(' | '[' => depth += 1,
            ')' | ']' => depth -= 1,
            '|' if depth <= 0 => has_branches = true,
            _ => {}
        }
        escaped = !escaped && letter == '\\';
    }
    let is_anchored = pattern.starts_with('^') && pattern.ends_with('$') && !pattern.ends_with("\\$");
    if is_anchored && !has_branches { pattern.to_owned() } else { format!("(?s:.*)(?:{pattern})(?s:.*)") }
}

/// Keeps the constraints and values that Okno accepts, and notes each of the others.
pub(super) fn repair(resolver: &mut Resolver<'_>, wanted: Field, place: &Place) -> Field {
    let check = |field: &Field| Form { fields: vec![field.clone()] }.check().into_iter().next();
    if check(&wanted).is_none() {
        return wanted;
    }
    let Field { min, max, pattern, example, default, .. } = wanted.clone();
    let mut field = Field {
        min: None,
        max: None,
        pattern: String::new(),
        example: String::new(),
        default: String::new(),
        ..wanted
    };
    if check(&field).is_some() {
        // The check of the whole form reports this.
        return field;
    }
    let mut attempt = |what: Words, change: &dyn Fn(&mut Field)| {
        let mut changed = field.clone();
        change(&mut changed);
        match check(&changed) {
            None => field = changed,
            Some(problem) => {
                let words = Words {
                    ru: format!("{} {}", what.ru, problem.ru),
                    en: format!("{} {}", what.en, problem.en),
                };
                resolver.note(place, words);
            }
        }
    };
    attempt(words!("Границы не перенесены.", "The bounds were not taken."), &|field| {
        (field.min, field.max) = (min.clone(), max.clone());
    });
    attempt(words!("Шаблон не перенесён.", "The pattern was not taken."), &|field| {
        field.pattern.clone_from(&pattern)
    });
    attempt(words!("Образец не перенесён.", "The example was not taken."), &|field| {
        field.example.clone_from(&example)
    });
    attempt(
        words!("Начальное значение не перенесено.", "The default was not taken."),
        &|field| {
            field.default.clone_from(&default);
        },
    );
    field
}
