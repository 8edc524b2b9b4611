//! Runs the templates that read XML. Their printed output is ignored: they build the answer by calling
//! `summary`, `section`, `row` and similar functions, so text from the other party can never become
//! structure.

use crate::{
    Error, Incoming,
    error::one_line,
    template::{Templates, failure},
};
use crate::{draft::model::Item, tree::Element};
use minijinja::Value;
use okno_client::state::{Answer, Outcome, Row, Section, verdict};
use serde::de::DeserializeOwned;
use std::sync::{Arc, Mutex, PoisonError};

/// Limit on the total number of sections, rows, charges, payments and fields in one answer.
pub(crate) const ITEMS_MAX: usize = 10_000;
/// Maximum length of a summary, title or label, in characters.
pub(crate) const LINE_MAX: usize = 300;
/// Maximum length of a value, in characters.
pub(crate) const VALUE_MAX: usize = 4_000;

#[derive(Default)]
struct AnswerBuilder {
    answer: Answer,
    fields: serde_json::Map<String, serde_json::Value>,
    items: usize,
    ignored: std::collections::BTreeSet<String>,
}

type CallResult = Result<(), minijinja::Error>;

/// Runs a template that must recognise its XML.
pub(crate) fn read(
    templates: &Templates,
    name: &str,
    context: Vec<(&'static str, Value)>,
    xml: (Arc<Element>, Option<&Item>),
) -> Result<Incoming, Error> {
    let incoming = run(templates, name, context, xml)?;
    if incoming.answer.summary.is_empty() {
        return Err(Error::Unreadable(format!("шаблон {name} не нашёл в сообщении ничего знакомого")));
    }
    Ok(incoming)
}

/// Runs a template. The summary is empty if the template did not recognise its XML.
pub(crate) fn run(
    templates: &Templates,
    name: &str,
    mut context: Vec<(&'static str, Value)>,
    (xml, schema): (Arc<Element>, Option<&Item>),
) -> Result<Incoming, Error> {
    let builder = Arc::new(Mutex::new(AnswerBuilder::default()));
    type Call = fn(&mut AnswerBuilder, &Value, &Value) -> CallResult;
    let calls: [(&str, Call); 14] = [
        ("ignore", |builder, names, _| {
            builder.ignored.extend(names.to_string().split_whitespace().map(str::to_owned));
            Ok(())
        }),
        ("summary", |builder, text, _| builder.conclude(Outcome::Data, text)),
        ("no_data", |builder, text, _| builder.conclude(Outcome::NoData, text)),
        ("refused", |builder, text, _| builder.conclude(Outcome::Refused, text)),
        ("in_progress", |builder, text, _| {
            builder.answer.details.insert(verdict::INTERIM.to_owned(), String::new());
            builder.conclude(Outcome::Data, text)
        }),
        ("doubt", |builder, why, _| {
            if why.is_true() {
                add_verdict(&mut builder.answer, verdict::DOUBT.to_owned(), text(why, VALUE_MAX));
            }
            Ok(())
        }),
        ("subject", |builder, field, value| {
            add_verdict(&mut builder.answer, format!("{}{field}", verdict::SUBJECT), text(value, LINE_MAX));
            Ok(())
        }),
        ("section", AnswerBuilder::section),
        ("row", AnswerBuilder::row),
        ("field", AnswerBuilder::field),
        ("detail", AnswerBuilder::detail),
        ("charge", |builder, charge, _| typed(charge).map(|charge| builder.answer.charges.push(charge))),
        ("payment", |builder, payment, _| {
            typed(payment).map(|payment| builder.answer.payments.push(payment))
        }),
        ("more", |builder, more, _| {
            builder.answer.more = more.is_true();
            Ok(())
        }),
    ];
    for (name, call) in calls {
        let builder = Arc::clone(&builder);
        let function = move |first: Value, second: Option<Value>| {
            let mut builder = builder.lock().unwrap_or_else(PoisonError::into_inner);
            builder.items += 1;
            if builder.items > ITEMS_MAX {
                return Err(failure(format!("в ответе больше {ITEMS_MAX} строк")));
            }
            call(&mut builder, &first, &second.unwrap_or_default()).map(|()| "")
        };
        context.push((name, Value::from_function(function)));
    }
    let own = Arc::clone(&builder);
    let words = move |code: String, known: Value| {
        let found = text(&known.get_attr(&code).unwrap_or_default(), VALUE_MAX);
        if code.is_empty() || !found.is_empty() {
            return found;
        }
        let raw = format!("незнакомый код {}", one_line(&code, LINE_MAX));
        add_verdict(
            &mut own.lock().unwrap_or_else(PoisonError::into_inner).answer,
            verdict::DOUBT.to_owned(),
            format!("В ответе {raw}"),
        );
        raw
    };
    context.push(("words", Value::from_function(words)));
    context.push(("xml", Value::from_dyn_object(Arc::clone(&xml))));
    templates.run(name, Value::from_pairs(context)).map_err(Error::Unreadable)?;
    let AnswerBuilder { mut answer, fields, ignored, .. } =
        std::mem::take(&mut *builder.lock().unwrap_or_else(PoisonError::into_inner));
    answer.sections.retain(|section| !section.rows.is_empty());
    crate::remainder::append(&mut answer, &xml, schema, &ignored);
    Ok(Incoming { fields: fields.into(), answer })
}

/// Sets one of the [`verdict`] keys. Different values are joined, so an answer about two subjects matches neither.
pub fn add_verdict(answer: &mut Answer, key: String, value: String) {
    let known = answer.details.entry(key).or_insert_with(|| value.clone());
    if *known != value {
        *known = one_line(&format!("{known}; {value}"), VALUE_MAX);
    }
}

impl AnswerBuilder {
    fn conclude(&mut self, outcome: Outcome, summary: &Value) -> CallResult {
        self.answer.outcome = outcome;
        self.answer.summary = text(summary, LINE_MAX);
        Ok(())
    }

    fn section(&mut self, title: &Value, _: &Value) -> CallResult {
        self.answer.sections.push(Section { title: text(title, LINE_MAX), rows: Vec::new() });
        Ok(())
    }

    /// Appends a labelled row to the answer's last section, unless its value is empty.
    fn row(&mut self, label: &Value, value: &Value) -> CallResult {
        let section =
            self.answer.sections.last_mut().ok_or_else(|| failure("row() стоит раньше section()"))?;
        let value = text(value, VALUE_MAX);
        if !value.is_empty() {
            section.rows.push(Row { label: text(label, LINE_MAX), value });
        }
        Ok(())
    }

    /// Offers a value for a detail of the case, unless the value is empty.
    fn detail(&mut self, name: &Value, value: &Value) -> CallResult {
        let value = text(value, VALUE_MAX);
        if !value.is_empty() {
            self.answer.details.insert(text(name, LINE_MAX), value);
        }
        Ok(())
    }

    fn field(&mut self, name: &Value, value: &Value) -> CallResult {
        self.fields.insert(text(name, LINE_MAX), text(value, VALUE_MAX).into());
        Ok(())
    }
}

fn text(value: &Value, chars: usize) -> String {
    if value.is_none() || value.is_undefined() { String::new() } else { one_line(&value.to_string(), chars) }
}

fn typed<T: DeserializeOwned>(value: &Value) -> Result<T, minijinja::Error> {
    serde_json::to_value(value).and_then(serde_json::from_value).map_err(|error| failure(error.to_string()))
}
