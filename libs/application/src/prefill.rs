//! Builds the initial answers from the applicant's data, an earlier case and the form's defaults, and
//! updates them when that data is corrected.

use crate::{
    Answers, Field, FieldType, Form, address,
    answers::{Validator, collect_shown, is_empty},
    party,
};
use okno_text::{Language, capitalised};
use serde_json::Value;
use std::sync::LazyLock;

/// The values that [`Field::fill`] may have, each with its Russian and its English title.
pub static FILL_SOURCES: LazyLock<Vec<(String, String, String)>> = LazyLock::new(|| {
    let own = party::fields().filter(|field| !field.source.is_empty()).map(|field| {
        let [russian, english] = [Language::Russian, Language::English].map(|language| field.title(language));
        (
            format!("applicant.{}", field.source),
            capitalised(&russian) + " заявителя",
            format!("Applicant: {english}"),
        )
    });
    let name = ["applicant.name", "ФИО или наименование заявителя", "Applicant: full name"];
    let today = ["today", "Сегодняшняя дата", "Today's date"];
    [name.map(String::from).into()].into_iter().chain(own).chain([today.map(String::from).into()]).collect()
});

/// Returns the initial answers: for each field, what `source` returns for its `fill`, else the answer in an
/// `earlier` case that still fits the field, else its default.
///
/// For an address, `source` is first asked for each member, as in `applicant.address.street`, and then for the
/// whole line. Defaults alone never fill in an optional group, because its required members would then apply.
pub fn prefill(form: &Form, source: &dyn Fn(&str) -> Option<String>, earlier: &Answers) -> Answers {
    Filler { source, validator: Validator::default(), found: 0 }.members(&form.fields, Some(earlier))
}

/// Returns the answers after a correction of their source. An answer that equals what `before` gave becomes what `now`
/// gives, or is removed. Other answers were typed by hand, and stay.
pub fn refill(
    form: &Form,
    mut answers: Answers,
    before: &dyn Fn(&str) -> Option<String>,
    now: &dyn Fn(&str) -> Option<String>,
) -> Answers {
    let mut before = Filler { source: before, validator: Validator::default(), found: 0 };
    let mut now = Filler { source: now, validator: Validator::default(), found: 0 };
    refill_members(&form.fields, &mut answers, &mut before, &mut now);
    answers
}

fn refill_members(fields: &[Field], answers: &mut Answers, before: &mut Filler<'_>, now: &mut Filler<'_>) {
    for field in fields {
        let Some(answer) = answers.get_mut(&field.name) else { continue };
        if matches!(field.kind, FieldType::Group | FieldType::List) {
            // The applicant's data belongs in the first row only.
            let members = if field.kind == FieldType::List { answer.get_mut(0) } else { Some(answer) };
            if let Some(Value::Object(members)) = members {
                refill_members(&field.fields, members, before, now);
            }
            continue;
        }
        let (Some(old), new) = (before.sourced(field), now.sourced(field)) else { continue };
        let mut normal =
            |value: &Value| before.validator.fitting(field, value).unwrap_or_else(|| value.clone());
        if new.as_ref() == Some(&old) || normal(answer) != normal(&old) {
            continue;
        }
        match new {
            Some(new) => *answer = new,
            None => drop(answers.remove(&field.name)),
        }
    }
}

struct Filler<'a> {
    source: &'a dyn Fn(&str) -> Option<String>,
    validator: Validator,
    /// The number of values that came from the source or the earlier case.
    found: usize,
}

impl Filler<'_> {
    fn members(&mut self, fields: &[Field], earlier: Option<&Answers>) -> Answers {
        collect_shown(fields, |field| self.field(field, earlier.and_then(|earlier| earlier.get(&field.name))))
    }

    fn field(&mut self, field: &Field, earlier: Option<&Value>) -> Option<Value> {
        match field.kind {
            FieldType::Group => self.group(field, earlier, field.required),
            FieldType::List => {
                let earlier = earlier.and_then(Value::as_array).into_iter().flatten();
                let earlier = earlier.take(field.counts(crate::MAX_ROWS).1).enumerate();
                // The applicant's data belongs in the first row only.
                let mut rows: Vec<Value> =
                    earlier
                        .filter_map(|(index, row)| match index {
                            0 => self.group(field, Some(row), false),
                            _ => Filler { source: &|_| None, validator: Validator::default(), found: 0 }
                                .group(field, Some(row), false),
                        })
                        .collect();
                if rows.is_empty() {
                    rows.extend(self.group(field, None, field.required));
                }
                (!rows.is_empty()).then_some(Value::Array(rows))
            }
            _ => {
                let known = self.sourced(field).or_else(|| self.validator.fitting(field, earlier?));
                self.found += usize::from(known.is_some());
                known.or_else(|| self.validator.fitting(field, &Value::from(field.default.as_str())))
            }
        }
    }

    fn group(&mut self, field: &Field, earlier: Option<&Value>, required: bool) -> Option<Value> {
        let found = self.found;
        let answers = self.members(&field.fields, earlier.and_then(Value::as_object));
        (!answers.is_empty() && (required || self.found > found)).then_some(Value::Object(answers))
    }

    fn sourced(&mut self, field: &Field) -> Option<Value> {
        if field.fill.is_empty() {
            return None;
        }
        if field.kind != FieldType::Address {
            let stored = (self.source)(&field.fill)?;
            // A text gets «мужской», and a choice gets whichever of «мужской» and `male` it has.
            let own = party::fields().find(|own| field.fill.strip_prefix("applicant.") == Some(own.source));
            let texts = [own.map_or(stored.as_str(), |own| own.word(&stored)), &stored];
            return texts.into_iter().find_map(|text| self.validator.fitting(field, &Value::from(text)));
        }
        let parts = address::members().iter().filter_map(|member| {
            let text = Value::String((self.source)(&format!("{}.{}", field.fill, member.name))?);
            (!is_empty(&text)).then(|| (member.name.clone(), text))
        });
        let mut parts: Answers = parts.collect();
        if parts.is_empty() {
            parts = address::split(&(self.source)(&field.fill)?);
        }
        // An incomplete address still saves typing.
        (!parts.is_empty()).then_some(Value::Object(parts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_takes_the_sex_and_the_issuers_code_from_the_applicant() {
        let form = Form::parse(
            r#"{"fields": [
            {"name": "word", "label": "Пол", "fill": "applicant.sex"},
            {"name": "code", "label": "Код", "fill": "applicant.document.issuer_code"},
            {"name": "sex", "label": "Пол", "type": "choice", "fill": "applicant.sex",
             "choices": [{"value": "male", "label": "М"}, {"value": "female", "label": "Ж"}]}]}"#,
        )
        .unwrap();
        assert_eq!(form.check(), []);
        let source = |fill: &str| Some(if fill == "applicant.sex" { "female" } else { "770-001" }.to_owned());
        let expected = serde_json::json!({"word": "женский", "code": "770-001", "sex": "female"});
        assert_eq!(Value::Object(prefill(&form, &source, &Answers::new())), expected);
    }
}
