//! Finds the errors in a form itself.

use crate::{
    Condition, FILL_SOURCES, Field, FieldType, Form, MAX_CHOICES, MAX_DEPTH, MAX_FIELDS, MAX_FORM_BYTES,
    MAX_LABEL_CHARS, MAX_NAME_CHARS, MAX_PATTERN_CHARS, MAX_ROWS, Problem, example,
    json::form_too_large,
    pattern,
    problem::{Fault, Problems, excerpt, fault, join},
    value::{Reader, is_blank, length_limit, scalar},
};
use std::collections::BTreeSet;

/// The maximum number of values in a form, counted with every list at its minimum number of rows.
const MAX_VALUES: usize = 2_000;

impl Form {
    /// Returns every error in the form itself, including exceeded limits.
    pub fn check(&self) -> Vec<Problem> {
        if let Some(problem) = self.exceeded_limit() {
            return vec![problem];
        }
        let mut checker = Checker::default();
        checker.fields(&self.fields, "");
        checker.problems.0
    }

    fn exceeded_limit(&self) -> Option<Problem> {
        let (mut count, mut values) = (0, 0_usize);
        let mut open = vec![(&self.fields, String::new(), 1, 1_usize)];
        while let Some((fields, path, depth, copies)) = open.pop() {
            count += fields.len();
            values = values.saturating_add(copies.saturating_mul(fields.len()));
            if count > MAX_FIELDS {
                let fault = fault!(
                    "В форме больше {MAX_FIELDS} полей.",
                    "The form has more than {MAX_FIELDS} fields."
                );
                return Some(fault.of_whole());
            }
            for field in fields.iter().filter(|field| !field.fields.is_empty()) {
                let path = join(&path, excerpt(&field.name));
                if depth == MAX_DEPTH {
                    let fault = fault!(
                        "Группы вложены слишком глубоко: уровней должно быть не больше {MAX_DEPTH}.",
                        "The groups are nested too deeply: there may be at most {MAX_DEPTH} levels."
                    );
                    return Some(fault.at(&path, &excerpt(&field.label)));
                }
                open.push((
                    &field.fields,
                    path,
                    depth + 1,
                    copies.saturating_mul(field.counts(MAX_ROWS).0.max(1)),
                ));
            }
        }
        if values > MAX_VALUES {
            let fault = fault!(
                "Форма требует больше {MAX_VALUES} значений. Уменьшите наименьшее число записей в группах.",
                "The form demands more than {MAX_VALUES} values. Lower the smallest number of rows of its lists."
            );
            return Some(fault.of_whole());
        }
        (self.to_json().len() > MAX_FORM_BYTES).then(|| form_too_large().of_whole())
    }
}

#[derive(Default)]
struct Checker {
    reader: Reader,
    problems: Problems,
}

impl Checker {
    fn fields(&mut self, fields: &[Field], path: &str) {
        for (index, field) in fields.iter().enumerate() {
            let (path, earlier) = (join(path, excerpt(&field.name)), &fields[..index]);
            let constraints = [choices(field), bounds(field), regex(field)];
            let values = if constraints.iter().all(Result::is_ok) { self.values(field) } else { Ok(()) };
            let condition = field.when.as_ref().map_or(Ok(()), |when| self.condition(when, earlier));
            let others = [name(field, earlier), texts(field), members(field), fill(field), condition, values];
            for fault in others.into_iter().chain(constraints).filter_map(Result::err) {
                self.problems.add(&path, field, fault);
            }
            self.fields(&field.fields, &path);
        }
    }

    /// Checks the default and the example, and that the field can be answered at all.
    fn values(&mut self, field: &Field) -> Result<(), Fault> {
        let given =
            [("Образец", "example", &field.example), ("Начальное значение", "default", &field.default)];
        for (what_ru, what_en, text) in given.into_iter().filter(|(_, _, text)| !text.is_empty()) {
            if field.kind.has_members() {
                return Err(fault!(
                    "{what_ru} задаётся только для отдельного поля, а не для группы или адреса.",
                    "Only a single field may have a {what_en} value; a group or an address may not."
                ));
            }
            if let Err(Fault { ru, en }) = self.reader.read(field, text) {
                return Err(fault!(
                    "{what_ru} не подходит полю. {ru}",
                    "The {what_en} does not fit the field. {en}"
                ));
            }
        }
        let is_constrained = !field.pattern.is_empty() || field.min.is_some() || field.max.is_some();
        if is_constrained && !field.kind.has_members() && example::sample(field, &mut self.reader).is_none() {
            return Err(fault!(
                "Не удалось подобрать подходящее значение. Проверьте шаблон и границы или укажите образец.",
                "No valid value was found. Check the pattern and the bounds, or give an example."
            ));
        }
        Ok(())
    }

    fn condition(&mut self, when: &Condition, earlier: &[Field]) -> Result<(), Fault> {
        let name = excerpt(&when.field);
        let Some(other) = earlier.iter().find(|other| other.name == when.field && !other.kind.has_members())
        else {
            return Err(fault!(
                "Условие показа ссылается на «{name}». Это должно быть отдельное поле выше в той же группе.",
                "The condition refers to \"{name}\". That must be a single field earlier in the same group."
            ));
        };
        if when.equals.is_empty() {
            return Err(fault!("В условии показа не указано значение.", "The condition has no value."));
        }
        for text in &when.equals {
            let stored = self.reader.read(other, text).ok().as_ref().and_then(scalar);
            let (value, label) = (excerpt(text), excerpt(&other.label));
            match stored {
                Some(stored) if stored == *text && !stored.is_empty() => {}
                Some(stored) if !stored.is_empty() => {
                    return Err(fault!(
                        "В условии показа напишите «{stored}» вместо «{value}».",
                        "Write \"{stored}\" instead of \"{value}\" in the condition."
                    ));
                }
                _ => {
                    return Err(fault!(
                        "Условие показа не выполнится: у поля «{label}» не бывает значения «{value}».",
                        "The condition never holds: the field \"{label}\" cannot have the value \"{value}\"."
                    ));
                }
            }
        }
        Ok(())
    }
}

fn name(field: &Field, earlier: &[Field]) -> Result<(), Fault> {
    let name = &field.name;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if !is_plain || !(1..=MAX_NAME_CHARS).contains(&name.len()) {
        return Err(fault!(
            "Имя поля должно состоять из латинских букв, цифр и знака «_», от 1 до {MAX_NAME_CHARS} знаков.",
            "The field's name must have 1 to {MAX_NAME_CHARS} Latin letters, digits and underscores."
        ));
    }
    if earlier.iter().any(|other| other.name == *name) {
        return Err(fault!(
            "Имя «{name}» уже есть у другого поля этой группы.",
            "Another field of this group already has the name \"{name}\"."
        ));
    }
    Ok(())
}

fn texts(field: &Field) -> Result<(), Fault> {
    if is_blank(&field.label) {
        return Err(fault!("Укажите подпись поля.", "Give the field a label."));
    }
    let choices = field.choices.iter().flat_map(|choice| [&choice.value, &choice.label]);
    for text in [&field.label, &field.label_en, &field.hint].into_iter().chain(choices) {
        if text.chars().nth(MAX_LABEL_CHARS).is_some() {
            return Err(fault!(
                "Подпись, подсказка или вариант длиннее {MAX_LABEL_CHARS} знаков.",
                "A label, a hint or a choice is longer than {MAX_LABEL_CHARS} characters."
            ));
        }
        if text.contains(|letter: char| letter.is_control() && !letter.is_whitespace()) {
            return Err(fault!(
                "В подписи, подсказке или варианте есть непечатаемые символы.",
                "A label, a hint or a choice has control characters."
            ));
        }
    }
    Ok(())
}

fn members(field: &Field) -> Result<(), Fault> {
    match (matches!(field.kind, FieldType::Group | FieldType::List), field.fields.is_empty()) {
        (true, true) => {
            Err(fault!("Добавьте в группу хотя бы одно поле.", "Add at least one field to the group."))
        }
        (false, false) => {
            Err(fault!("Вложенные поля бывают только у группы.", "Only a group or a list has fields."))
        }
        _ => Ok(()),
    }
}

fn fill(field: &Field) -> Result<(), Fault> {
    if field.fill.is_empty() {
        return Ok(());
    }
    if matches!(field.kind, FieldType::Group | FieldType::List) {
        return Err(fault!(
            "Данные заявителя подставляются в отдельные поля, а не в группу.",
            "The applicant's data fills single fields, not a group."
        ));
    }
    if FILL_SOURCES.iter().all(|(source, ..)| *source != field.fill) {
        let source = excerpt(&field.fill);
        let known = FILL_SOURCES.iter().map(|(source, ..)| source.as_str()).collect::<Vec<_>>().join(", ");
        return Err(fault!(
            "Неизвестный источник данных «{source}». Есть источники: {known}.",
            "The source \"{source}\" is unknown. The sources are {known}."
        ));
    }
    Ok(())
}

fn choices(field: &Field) -> Result<(), Fault> {
    match (matches!(field.kind, FieldType::Choice | FieldType::MultipleChoice), field.choices.len()) {
        (true, 0) => return Err(fault!("Укажите варианты для выбора.", "List the choices.")),
        (false, 1..) => {
            return Err(fault!(
                "Варианты бывают только у поля с выбором.",
                "Only a choice field has choices."
            ));
        }
        (_, count) if count > MAX_CHOICES => {
            return Err(fault!(
                "Вариантов больше {MAX_CHOICES}.",
                "There are more than {MAX_CHOICES} choices."
            ));
        }
        _ => {}
    }
    let mut seen = BTreeSet::new();
    for choice in &field.choices {
        if is_blank(&choice.value) {
            return Err(fault!("У одного из вариантов нет значения.", "One of the choices has no value."));
        }
        if !seen.insert(&choice.value) {
            let value = excerpt(&choice.value);
            return Err(fault!(
                "Вариант «{value}» указан дважды.",
                "The choice \"{value}\" is listed twice."
            ));
        }
    }
    Ok(())
}

fn bounds(field: &Field) -> Result<(), Fault> {
    let (min, max) = match field.bounds() {
        (None, None) => return Ok(()),
        (Some(min), Some(max)) if min > max => {
            return Err(fault!("Нижняя граница больше верхней.", "The lower bound exceeds the upper one."));
        }
        bounds => bounds,
    };
    let limit = match field.kind {
        FieldType::Integer | FieldType::Number | FieldType::Money => return Ok(()),
        FieldType::Text | FieldType::LongText => length_limit(field.kind),
        FieldType::MultipleChoice => field.choices.len(),
        FieldType::List => MAX_ROWS,
        _ => {
            return Err(fault!(
                "Границы бывают только у чисел, сумм, текстов, повторяющихся групп и выбора нескольких вариантов.",
                "Only numbers, sums, texts, lists and multiple choices have bounds."
            ));
        }
    };
    let fits = min.is_none_or(|min| min.fract() == 0.0 && (0.0..=limit as f64).contains(&min))
        && max.is_none_or(|max| max.fract() == 0.0 && max >= 1.0);
    if fits {
        return Ok(());
    }
    Err(fault!(
        "Границы должны быть целыми: нижняя от 0 до {limit}, верхняя не меньше 1.",
        "The bounds must be whole numbers: the lower one from 0 to {limit}, the upper one at least 1."
    ))
}

fn regex(field: &Field) -> Result<(), Fault> {
    if field.pattern.is_empty() {
        Ok(())
    } else if !matches!(field.kind, FieldType::Text | FieldType::LongText) {
        Err(fault!("Шаблон бывает только у текста.", "Only a text has a pattern."))
    } else if pattern::compile(&field.pattern).is_none() {
        Err(fault!(
            "В шаблоне ошибка, или он слишком велик (предел {MAX_PATTERN_CHARS} знаков). Пример шаблона: [0-9]{{6}}.",
            "The pattern is invalid or too large (the limit is {MAX_PATTERN_CHARS} characters). An example is [0-9]{{6}}."
        ))
    } else {
        Ok(())
    }
}
