//! Validates the answers to a form.

use crate::{
    Field, FieldType, Form, MAX_ANSWERS_BYTES, MAX_CHOICES, MAX_ROWS, Problem, address,
    json::answers_too_large,
    problem::{Fault, Problems, excerpt, fault, join},
    value::{Reader, is_blank, scalar, wrong_shape},
};
use serde_json::Value;

pub type Answers = serde_json::Map<String, Value>;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Validated {
    /// The normalized answers, without hidden fields and empty groups. An invalid value stays as it was typed.
    pub answers: Answers,
    /// The answers are valid if this is empty. Paths use the row numbers of the input.
    pub problems: Vec<Problem>,
}

/// Normalizes what people typed and checks it against the form.
pub fn validate(form: &Form, answers: &Answers) -> Validated {
    let mut validator = Validator::default();
    let answers = validator.members(&form.fields, answers, "");
    let mut problems = validator.problems.0;
    if serde_json::to_vec(&answers).is_ok_and(|json| json.len() > MAX_ANSWERS_BYTES) {
        problems.insert(0, answers_too_large().of_whole());
    }
    Validated { answers, problems }
}

/// Returns true if the field's condition holds among the answers to its siblings.
pub fn is_shown(field: &Field, siblings: &Answers) -> bool {
    let Some(condition) = &field.when else { return true };
    let listed = |value: &Value| scalar(value).is_some_and(|text| condition.equals.contains(&text));
    match siblings.get(&condition.field) {
        None => false,
        Some(Value::Array(values)) => values.iter().any(listed),
        Some(value) => listed(value),
    }
}

/// Collects the answers to the fields that are shown. A field that depends on a hidden one is hidden too.
pub(crate) fn collect_shown(fields: &[Field], mut answer: impl FnMut(&Field) -> Option<Value>) -> Answers {
    let mut answers = Answers::new();
    for field in fields {
        if is_shown(field, &answers)
            && let Some(value) = answer(field)
        {
            answers.insert(field.name.clone(), value);
        }
    }
    answers
}

/// Returns true if the value holds nothing but blanks and answers of "no".
pub(crate) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Bool(true) | Value::Number(_) => false,
        Value::String(text) => is_blank(text),
        Value::Array(values) => values.iter().all(is_empty),
        Value::Object(members) => members.values().all(is_empty),
    }
}

fn says_no(value: &Value) -> bool {
    match value {
        Value::Array(values) => values.iter().any(says_no),
        Value::Object(members) => members.values().any(says_no),
        other => *other == false,
    }
}

#[derive(Default)]
pub(crate) struct Validator {
    reader: Reader,
    problems: Problems,
    /// The number of answers that are wrong, as opposed to missing.
    wrong: usize,
}

impl Validator {
    /// Returns the normalized value if it is a complete and valid answer to the field.
    pub fn fitting(&mut self, field: &Field, value: &Value) -> Option<Value> {
        self.problems.0.clear();
        self.field(field, value, "").filter(|_| self.problems.0.is_empty())
    }

    fn refuse(&mut self, path: &str, field: &Field, fault: Fault) {
        self.wrong += 1;
        self.problems.add(path, field, fault);
    }

    fn members(&mut self, fields: &[Field], given: &Answers, path: &str) -> Answers {
        let answers = collect_shown(fields, |field| {
            self.field(field, given.get(&field.name).unwrap_or(&Value::Null), &join(path, &field.name))
        });
        for name in given.keys().filter(|name| fields.iter().all(|field| field.name != **name)) {
            let name = excerpt(name);
            let fault = fault!(
                "В форме нет такого поля. Возможно, ответы относятся к другой услуге или редакции.",
                "The form has no such field. The answers may belong to another service or edition."
            );
            self.wrong += 1;
            self.problems.push(Problem { code: "unknown-field", ..fault.at(&join(path, &name), &name) });
        }
        answers
    }

    fn field(&mut self, field: &Field, value: &Value, path: &str) -> Option<Value> {
        let is_absent = value.is_null() || value.as_str().is_some_and(is_blank);
        match (field.kind, value) {
            (FieldType::Group | FieldType::Address, _) if is_absent => {
                self.group(field, &Answers::new(), path, field.required)
            }
            (FieldType::Group | FieldType::Address, Value::Object(given)) => {
                self.group(field, given, path, field.required)
            }
            (FieldType::Address, Value::String(line)) => {
                self.group(field, &address::of_line(line), path, field.required)
            }
            (FieldType::List, _) if is_absent => self.list(field, &[], path),
            (FieldType::List, Value::Array(rows)) => self.list(field, rows, path),
            (FieldType::MultipleChoice, Value::Array(options)) => self.options(field, options, path),
            (FieldType::MultipleChoice, _) => self.options(field, std::slice::from_ref(value), path),
            _ if is_absent => {
                self.missing(field, path);
                None
            }
            _ => self.single(field, value, path),
        }
    }

    fn missing(&mut self, field: &Field, path: &str) {
        if !field.required {
            return;
        }
        let fault = match field.kind {
            FieldType::Choice => fault!("Выберите вариант.", "Choose an option."),
            FieldType::MultipleChoice => {
                fault!("Выберите хотя бы один вариант.", "Choose at least one option.")
            }
            FieldType::List => fault!("Заполните хотя бы одну запись.", "Fill in at least one row."),
            FieldType::Group => fault!("Заполните хотя бы одно поле.", "Fill in at least one field."),
            _ => fault!("Заполните это поле.", "Fill in this field."),
        };
        self.problems.push(Problem { code: "missing", ..fault.at(path, &field.label) });
    }

    fn single(&mut self, field: &Field, value: &Value, path: &str) -> Option<Value> {
        let Some(text) = scalar(value) else {
            self.refuse(path, field, wrong_shape(field.kind));
            return None;
        };
        match self.reader.read(field, &text) {
            Ok(value) => Some(value),
            Err(fault) => {
                self.refuse(path, field, fault);
                (!field.kind.has_members()).then_some(Value::String(text))
            }
        }
    }

    /// Validates a group, an address or a row. An optional one that is left empty has no problems.
    fn group(&mut self, field: &Field, given: &Answers, path: &str, required: bool) -> Option<Value> {
        let (reported, wrong) = (self.problems.0.len(), self.wrong);
        let answers = self.members(&field.members(), given, path);
        // A "no" that somebody chose is an answer, unless the rest of the group is missing.
        let is_chosen = |member: &Field| {
            answers.get(&member.name).is_some_and(says_no)
                && crate::value::boolean(&member.default) != Some(false)
        };
        let is_answered = self.problems.0.len() == reported && field.members().iter().any(is_chosen);
        if !required && self.wrong == wrong && answers.values().all(is_empty) && !is_answered {
            self.problems.0.truncate(reported);
            return None;
        }
        if required && answers.is_empty() && self.problems.0.len() == reported {
            self.missing(field, path);
        }
        (!answers.is_empty()).then_some(Value::Object(answers))
    }

    fn list(&mut self, field: &Field, given: &[Value], path: &str) -> Option<Value> {
        let (min, max) = field.counts(MAX_ROWS);
        let mut rows = Vec::new();
        for (index, row) in
            given.iter().enumerate().filter(|(_, row)| !is_empty(row) || (row.is_object() && says_no(row)))
        {
            let path = join(path, index);
            match row {
                _ if rows.len() > MAX_ROWS => break,
                Value::Object(row) => rows.extend(self.group(field, row, &path, false)),
                _ => self.refuse(&path, field, wrong_shape(FieldType::List)),
            }
        }
        if rows.len() > max {
            let fault = fault!("Записей должно быть не больше {max}.", "There may be at most {max} rows.");
            self.refuse(path, field, fault);
        } else if rows.is_empty() {
            self.missing(field, path);
        } else if rows.len() < min {
            let fault = fault!("Записей должно быть не меньше {min}.", "There must be at least {min} rows.");
            self.problems.add(path, field, fault);
        }
        (!rows.is_empty()).then_some(Value::Array(rows))
    }

    /// Validates a multiple choice, and puts its options in the form's order.
    fn options(&mut self, field: &Field, given: &[Value], path: &str) -> Option<Value> {
        let (min, max) = field.counts(MAX_CHOICES);
        let too_many = fault!("Выберите вариантов не больше {max}.", "Choose at most {max} options.");
        if given.len() > MAX_CHOICES {
            self.refuse(path, field, too_many);
            return None;
        }
        let given = given.iter().filter(|option| !option.is_null() && !option.as_str().is_some_and(is_blank));
        let mut options: Vec<Value> = given.filter_map(|option| self.single(field, option, path)).collect();
        options.sort_by_cached_key(|option| field.choices.iter().position(|choice| *option == choice.value));
        options.dedup();
        if options.len() > max {
            self.refuse(path, field, too_many);
        } else if options.is_empty() {
            self.missing(field, path);
        } else if options.len() < min {
            let fault = fault!("Выберите вариантов не меньше {min}.", "Choose at least {min} options.");
            self.problems.add(path, field, fault);
        }
        (!options.is_empty()).then_some(Value::Array(options))
    }
}
