//! Batches: one reception that opens a case for each of several objects. The cases share the parties, the other answers, the
//! documents and their scans, one receipt and one hand-out.

use crate::prelude::*;
use okno_application::{Answers, FieldType, Form, limits::BATCH_MAX, rules::answer_at, typed};
use serde_json::Value;

/// The draft's field with the further objects, between semicolons.
pub const OBJECTS: &str = "objects";

/// Returns the path of the cadastral number, if nothing else in the form must be said about each object.
fn path(form: &Form) -> Option<String> {
    let path = form.object_path()?;
    let describes_object = |(own, field): &(String, &okno_application::Field)| match path.split_once('.') {
        Some((group, _)) => *own != path && field.required && own.starts_with(&format!("{group}.")),
        None => matches!(field.kind, FieldType::Address | FieldType::Number | FieldType::Money),
    };
    (!form.single_fields().iter().any(describes_object)).then_some(path)
}

/// Removes the cadastral number from answers, with the group that it is in.
pub fn forget_object(form: &Form, answers: &mut Answers) {
    if let Some(path) = form.object_path() {
        answers.remove(path.split('.').next().unwrap_or_default());
    }
}

/// Returns the answers with another object in place of their own.
fn about(path: &str, answers: &Answers, object: &str) -> Answers {
    let nested = path.rsplit('.').fold(Value::from(object), |inner, step| Value::from_iter([(step, inner)]));
    answers.clone().into_iter().chain(nested.as_object().cloned().unwrap_or_default()).collect()
}

fn lines(draft: &Fields) -> impl Iterator<Item = &str> {
    draft.get(OBJECTS).split(';').map(str::trim).filter(|line| !line.is_empty())
}

/// Moves the first listed object into the answers if these have none, so that a whole list can be pasted.
pub fn fill_first(form: &Form, changes: &mut Fields) {
    let answers: Answers = serde_json::from_str(changes.get("answers")).unwrap_or_default();
    let Some(path) = path(form).filter(|path| answer_at(&answers, path).is_none_or(|own| own == "")) else {
        return;
    };
    let listed = Vec::from_iter(lines(changes).map(str::to_owned));
    // A list with an error stays whole, so that the message counts its lines as they are on the page.
    if let (Some((first, rest)), true) =
        (listed.split_first(), all(Language::Russian, changes, form, &answers).is_ok())
    {
        changes.set(
            "answers",
            Value::Object(about(&path, &answers, &object(first).unwrap_or_default())).to_string(),
        );
        changes.set(OBJECTS, rest.join(";"));
    }
}

fn object(line: &str) -> Option<String> {
    let numbered = line
        .split_once(char::is_whitespace)
        .filter(|(row, rest)| row.parse::<u16>().is_ok() && rest.contains(':'));
    [line, okno_import::without_marker(line)]
        .into_iter()
        .chain(numbered.map(|(_, rest)| rest))
        .find_map(typed::cadastral_number)
}

/// Returns the parts of a cadastral number without leading zeros.
fn numbers(object: &str) -> impl Iterator<Item = &str> {
    object.split(':').map(|part| part.trim_start_matches('0'))
}

/// Returns the answers of each case, the given ones first, or says which line of the list is wrong.
pub fn all(l: Language, draft: &Fields, form: &Form, answers: &Answers) -> Result<Vec<Answers>, String> {
    let mut all = vec![answers.clone()];
    let Some(path) = path(form) else { return Ok(all) };
    let mut seen = Vec::from_iter(answer_at(answers, &path).and_then(Value::as_str).and_then(object));
    for (number, line) in (1..).zip(lines(draft)) {
        let wrong = |what: &str| {
            format!(
                "{} {number}, «{}»: {what}",
                l.t("Строка", "Line"),
                line.chars().take(40).collect::<String>()
            )
        };
        let object = object(line)
            .ok_or_else(|| wrong(l.t("это не кадастровый номер", "this is no cadastral number")))?;
        if seen.iter().any(|other| numbers(other).eq(numbers(&object))) {
            return Err(wrong(l.t("этот объект уже указан", "this object is listed already")));
        }
        if seen.len() == BATCH_MAX {
            return Err(format!(
                "{} {BATCH_MAX}",
                l.t("За один приём объектов не больше", "The most objects in one reception are")
            ));
        }
        let own = about(&path, answers, &object);
        if answer_at(&okno_application::validate(form, &own).answers, &path).is_none() {
            return Err(wrong(l.t(
                "с такими ответами объект в заявлении не указывают",
                "with these answers the application names no object",
            )));
        }
        all.push(own);
        seen.push(object);
    }
    Ok(all)
}

/// Returns the number of cases that the draft opens.
pub fn count(draft: &Fields, service: &v1::Service) -> u64 {
    if draft.get("answers_of") == service.code { lines(draft).count() as u64 + 1 } else { 1 }
}

/// Returns the cadastral number that answers are about, or an empty text.
pub fn object_of<'a>(form: &Form, answers: &'a Answers) -> &'a str {
    form.object_path().and_then(|path| answer_at(answers, &path)?.as_str()).unwrap_or_default()
}

pub fn input(l: Language, draft: &Fields, form: &Form) -> Html {
    html! { @if path(form).is_some() {
        div.field {
            label for=(OBJECTS) { (l.t("Ещё объекты: кадастровые номера, по одному в строке", "Further objects: cadastral numbers, one per line")) }
            textarea id=(OBJECTS) name=(OBJECTS) autocomplete="off" rows="3" spellcheck="false" aria-describedby="objects-hint" { (Vec::from_iter(lines(draft)).join("\n")) }
            small #objects-hint { (l.t("На каждый объект заводится своё дело. Документы, расписка и выдача общие.", "Each object gets a case. They share the documents, the receipt and the hand-out.")) }
        }
    } }
}

/// Returns the other cases of a case's batch.
pub fn others(case: &v1::Case) -> &[v1::CaseSummary] {
    case.ledger.as_ref().map_or(&[], |ledger| &ledger.batch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_object_gets_its_own_answers_and_a_wrong_line_is_named() {
        let members = json!([{"name": "number", "label": "Н", "type": "cadastral_number"}, {"name": "area", "label": "П", "type": "number"}]);
        let form = json!({"fields": [{"name": "object", "label": "О", "type": "group", "fields": members}, {"name": "why", "label": "З"}]});
        let form = Form::parse(&form.to_string()).unwrap();
        let first = json!({"object": {"number": "16:50:011234:1", "area": "5"}, "why": "суд"});
        let read = |list: &str| {
            all(Language::English, &Fields::from_iter([(OBJECTS, list)]), &form, first.as_object().unwrap())
        };

        let second = json!({"object": {"number": "16:50:011234:2"}, "why": "суд"});
        assert_eq!(json!(read(" 1. 16:50:011234:2;;").unwrap()), json!([first, second]));
        assert_eq!(read("16:50:011234:2;дом").unwrap_err(), "Line 2, «дом»: this is no cadastral number");
        assert_eq!(json!(read("1\t16:50:011234:2").unwrap()), json!([first, second]));
        for line in include_str!("../../../../../tests/inputs/t1-batch.txt").lines() {
            assert!(read(line).unwrap_err().starts_with("Line 1"));
        }
        assert!(read("16:50:0011234:01").unwrap_err().ends_with("listed already"));
        assert!(
            read(&Vec::from_iter((2..102).map(|n| format!("16:50:011234:{n}"))).join(";"))
                .unwrap_err()
                .ends_with("100")
        );
    }
}
