//! Builds the initial answers from the applicant's data, an earlier case and the form's defaults, and
//! updates them when that data is corrected.

use crate::{
    Answers, Field, FieldType, Form, address,
    answers::{Validator, collect_shown, is_empty},
};
use serde_json::Value;

/// The values that [`Field::fill`] may have, each with its Russian and its English title.
pub const FILL_SOURCES: &[(&str, &str, &str)] = &[
    ("applicant.name", "ФИО или наименование заявителя", "Applicant's full name"),
    ("applicant.last_name", "Фамилия заявителя", "Applicant's last name"),
    ("applicant.first_name", "Имя заявителя", "Applicant's first name"),
    ("applicant.middle_name", "Отчество заявителя", "Applicant's middle name"),
    ("applicant.birth_date", "Дата рождения заявителя", "Applicant's date of birth"),
    ("applicant.birth_place", "Место рождения заявителя", "Applicant's place of birth"),
    ("applicant.citizenship", "Гражданство заявителя", "Applicant's citizenship"),
    ("applicant.snils", "СНИЛС заявителя", "Applicant's SNILS"),
    ("applicant.inn", "ИНН заявителя", "Applicant's INN"),
    ("applicant.kpp", "КПП заявителя", "Applicant's KPP"),
    ("applicant.ogrn", "ОГРН или ОГРНИП заявителя", "Applicant's OGRN or OGRNIP"),
    ("applicant.phone", "Телефон заявителя", "Applicant's telephone"),
    ("applicant.email", "Электронная почта заявителя", "Applicant's e-mail"),
    ("applicant.address", "Адрес заявителя", "Applicant's address"),
    ("applicant.document.kind", "Вид документа заявителя", "Kind of the applicant's document"),
    ("applicant.document.series", "Серия документа заявителя", "Series of the applicant's document"),
    ("applicant.document.number", "Номер документа заявителя", "Number of the applicant's document"),
    (
        "applicant.document.issued_on",
        "Дата выдачи документа заявителя",
        "Issue date of the applicant's document",
    ),
    ("applicant.document.issued_by", "Кем выдан документ заявителя", "Issuer of the applicant's document"),
    ("today", "Сегодняшняя дата", "Today's date"),
];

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
            return self.validator.fitting(field, &Value::String((self.source)(&field.fill)?));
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
