//! Runs the templates that read XML. Their printed output is ignored: they build the answer by calling
//! `summary`, `section`, `row` and similar functions, so text from the other party can never become
//! structure.

use crate::{
    Error, Incoming,
    error::cut,
    template::{Templates, failure},
};
use minijinja::Value;
use okno_client::state::{Answer, Outcome, Row, Section};
use serde::de::DeserializeOwned;
use std::sync::{Arc, Mutex, PoisonError};

/// Limit on the total number of sections, rows, charges, payments and fields in one answer.
const ITEMS_MAX: usize = 10_000;
/// Maximum length of a summary, title or label, in characters.
const LINE_MAX: usize = 300;
/// Maximum length of a value, in characters.
const VALUE_MAX: usize = 4_000;

#[derive(Default)]
struct Made {
    answer: Answer,
    fields: serde_json::Map<String, serde_json::Value>,
    items: usize,
}

type Done = Result<(), minijinja::Error>;

pub(crate) fn read(
    templates: &Templates,
    name: &str,
    mut context: Vec<(&'static str, Value)>,
) -> Result<Incoming, Error> {
    let made = Arc::new(Mutex::new(Made::default()));
    type Call = fn(&mut Made, &Value, &Value) -> Done;
    let calls: [(&str, Call); 9] = [
        ("summary", |made, text, _| made.conclude(Outcome::Data, text)),
        ("no_data", |made, text, _| made.conclude(Outcome::NoData, text)),
        ("refused", |made, text, _| made.conclude(Outcome::Refused, text)),
        ("section", Made::section),
        ("row", Made::row),
        ("field", Made::field),
        ("charge", |made, charge, _| typed(charge).map(|charge| made.answer.charges.push(charge))),
        ("payment", |made, payment, _| typed(payment).map(|payment| made.answer.payments.push(payment))),
        ("more", |made, more, _| {
            made.answer.more = more.is_true();
            Ok(())
        }),
    ];
    for (name, call) in calls {
        let made = Arc::clone(&made);
        let function = move |first: Value, second: Option<Value>| {
            let mut made = made.lock().unwrap_or_else(PoisonError::into_inner);
            made.items += 1;
            if made.items > ITEMS_MAX {
                return Err(failure(format!("в ответе больше {ITEMS_MAX} строк")));
            }
            call(&mut made, &first, &second.unwrap_or_default()).map(|()| "")
        };
        context.push((name, Value::from_function(function)));
    }
    templates.run(name, Value::from_pairs(context)).map_err(Error::Unreadable)?;
    let Made { mut answer, fields, .. } =
        std::mem::take(&mut *made.lock().unwrap_or_else(PoisonError::into_inner));
    if answer.summary.is_empty() {
        return Err(Error::Unreadable(format!("шаблон {name} не нашёл в сообщении ничего знакомого")));
    }
    answer.sections.retain(|section| !section.rows.is_empty());
    Ok(Incoming { fields: fields.into(), answer })
}

impl Made {
    fn conclude(&mut self, outcome: Outcome, summary: &Value) -> Done {
        self.answer.outcome = outcome;
        self.answer.summary = text(summary, LINE_MAX);
        Ok(())
    }

    fn section(&mut self, title: &Value, _: &Value) -> Done {
        self.answer.sections.push(Section { title: text(title, LINE_MAX), rows: Vec::new() });
        Ok(())
    }

    /// A row without a value is left out.
    fn row(&mut self, label: &Value, value: &Value) -> Done {
        let section =
            self.answer.sections.last_mut().ok_or_else(|| failure("row() стоит раньше section()"))?;
        let value = text(value, VALUE_MAX);
        if !value.is_empty() {
            section.rows.push(Row { label: text(label, LINE_MAX), value });
        }
        Ok(())
    }

    fn field(&mut self, name: &Value, value: &Value) -> Done {
        self.fields.insert(text(name, LINE_MAX), text(value, VALUE_MAX).into());
        Ok(())
    }
}

fn text(value: &Value, chars: usize) -> String {
    if value.is_none() || value.is_undefined() { String::new() } else { cut(&value.to_string(), chars) }
}

fn typed<T: DeserializeOwned>(value: &Value) -> Result<T, minijinja::Error> {
    serde_json::to_value(value).and_then(serde_json::from_value).map_err(|error| failure(error.to_string()))
}
