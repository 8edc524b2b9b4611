//! The page of one field of an application form.

use super::{
    Shown,
    form::{group_choice, kind_choice},
    frame, problems,
    properties::Label,
    save_button,
    sheet::one_line,
    tree,
    work::{self, Work},
};
use crate::{prelude::*, screens::names, ui::parts};
use okno_application::{Choice, Condition, FILL_SOURCES, Field, FieldType, Form, MAX_DEPTH};
use serde_json::Number;

pub fn routes() -> Pages {
    Pages::new().route("/services/{code}/form/{path}", EDITORS, get_post(show, save))
}

pub fn gone(l: Language) -> PageError {
    PageError::new(
        l,
        l.t(
            "Это поле или его группу уже удалили или перенесли",
            "This field or its group has been removed or moved",
        ),
    )
}

/// Applies a change that returns a field's path, and refuses it if the form gets too deep.
pub fn within_depth(
    l: Language,
    form: &mut Form,
    change: impl FnOnce(&mut Form) -> Option<String>,
) -> PageResult<String> {
    let path = change(form).ok_or_else(|| gone(l))?;
    if tree::flatten(form).iter().any(|node| node.path.split('.').count() > MAX_DEPTH) {
        let text = l.t("Слишком много групп одна в другой", "Too many groups lie within each other");
        return Err(PageError::new(l, "").with_field("group", text));
    }
    Ok(path)
}

/// Returns the values on which another field's condition can depend, with their texts.
fn values_of(l: Language, field: &Field) -> Vec<(&str, &str)> {
    match field.kind {
        FieldType::Boolean => vec![("true", l.t("да", "yes")), ("false", l.t("нет", "no"))],
        _ => field.choices.iter().map(|one| (one.value.as_str(), one.text())).collect(),
    }
}

/// Describes a field's condition, e.g. `«Объект»: Дом или Участок`. It is empty if there is none.
pub fn condition_text(l: Language, field: &Field, siblings: &[Field]) -> String {
    let Some(when) = &field.when else { return String::new() };
    let other = siblings.iter().find(|one| one.name == when.field);
    let known = other.map(|other| values_of(l, other)).unwrap_or_default();
    let texts = when.equals.iter().map(|value| {
        known.iter().find(|(own, _)| *own == value.as_str()).map_or(value.as_str(), |(_, text)| *text)
    });
    format!(
        "«{}»: {}",
        other.map_or(&when.field, |other| &other.label),
        texts.collect::<Vec<_>>().join(l.t(" или ", " or "))
    )
}

/// Returns the label of the applicant's data that prefills a field.
pub fn fill_text(l: Language, fill: &str) -> &str {
    FILL_SOURCES.iter().find(|(own, ..)| *own == fill).map_or(fill, |(_, ru, en)| l.t(ru, en))
}

/// Returns the labels of a field's bounds, or `None` if its kind has none.
const fn bound_labels(kind: FieldType) -> Option<[Label; 2]> {
    match kind {
        FieldType::Text | FieldType::LongText => {
            Some([("Знаков не меньше", "Fewest characters"), ("Знаков не больше", "Most characters")])
        }
        FieldType::Integer | FieldType::Number | FieldType::Money => {
            Some([("Не меньше", "At least"), ("Не больше", "At most")])
        }
        FieldType::MultipleChoice => {
            Some([("Отметить не меньше", "Fewest choices"), ("Отметить не больше", "Most choices")])
        }
        FieldType::List => Some([("Повторов не меньше", "Fewest rows"), ("Повторов не больше", "Most rows")]),
        _ => None,
    }
}

const fn has_pattern(kind: FieldType) -> bool {
    matches!(kind, FieldType::Text | FieldType::LongText)
}

async fn show(
    editor: SignedIn,
    Path((code, path)): Path<(String, String)>,
    Query(shown): Query<Shown>,
) -> PageResult<Html> {
    let l = editor.l;
    let work = Work::load(&editor, &code).await?;
    let field = tree::get(work.form(), &path).ok_or_else(|| gone(l))?;
    let (group, page) = (tree::split(&path).0, format!("/form/{path}"));
    let mut problems = problems::of_form(l, work.sheet());
    problems.retain(|problem| !shown.check.is_empty() && problem.page == page);
    let url = work.url(&page);
    let content = html! {
        (shown.note(l))
        (problems::list(l, &work, &problems))
        form #field.panel method="post" action=(url) data-draft=(format!("{url}?autosave=1")) data-steps {
            input type="hidden" name="shown_type" value=(field.kind.name());
            (text_area(parts::Field { name: "label", label: l.t("Подпись", "Label"), value: &field.label, required: true, focus: true, ..Default::default() }, 2))
            div.row { (kind_choice(l, field.kind)) (group_choice(l, &work, group, |group| tree::fits_into(&path, group))) }
            (flag("required", l.t("Обязательное", "Required"), field.required))
            (details(l, field))
            (condition(l, field, tree::members(work.form(), group).unwrap_or_default()))
            details {
                summary { (l.t("Редкие настройки", "Rare settings")) }
                (line("label_en", l.t("Подпись по-английски", "Label in English"), &field.label_en))
                @if !field.kind.has_members() { (line("example", l.t("Образец заполнения", "Sample value"), &field.example)) }
                @if has_pattern(field.kind) { (line("pattern", l.t("Регулярное выражение для проверки", "Regular expression to match"), &field.pattern)) }
                p { small { (l.t("Имя в шаблонах и бланках: ", "Name in templates and blanks: ")) (path) } }
            }
            (save_button(l))
        }
        details {
            summary { (l.t("Удалить", "Remove")) }
            @if !field.fields.is_empty() { p { (l.t("Вместе с группой удалятся все её поля.", "The group's fields are removed with it.")) } }
            form method="post" action=(url) { button.danger name="remove" value="1" { (l.t("Да, удалить", "Yes, remove")) } }
        }
    };
    Ok(frame(&editor, &work, &page, l.t("Поле заявления", "Field of the application"), content))
}

fn line(name: &str, label: &str, value: &str) -> Html {
    parts::field(parts::Field { name, label, value, ..Default::default() })
}

/// Renders the inputs that depend on the field's kind.
fn details(l: Language, field: &Field) -> Html {
    let texts: Vec<&str> = field.choices.iter().map(Choice::text).collect();
    let bound = |bound: &Option<Number>| bound.as_ref().map(Number::to_string).unwrap_or_default();
    // A source that only a file can name stays selected.
    let unlisted = FILL_SOURCES.iter().all(|(own, ..)| *own != field.fill) && !field.fill.is_empty();
    let fills = FILL_SOURCES
        .iter()
        .map(|(own, ru, en)| (own.as_str(), l.t(ru, en)))
        .chain(unlisted.then_some((field.fill.as_str(), field.fill.as_str())));
    let values = values_of(l, field);
    let default = l.t("Значение по умолчанию", "Default value");
    html! {
        @if tree::has_choices(field.kind) {
            // An autosave must compare the lines with the choices that the page started with.
            input type="hidden" name="shown_choices" value=(serde_json::to_string(&field.choices).unwrap_or_default());
            (text_area(parts::Field { name: "choices", label: l.t("Варианты, по одному в строке", "Choices, one per line"), value: &texts.join("\n"), ..Default::default() }, 6))
        }
        (line("hint", l.t("Подсказка под полем", "Hint below the field"), &field.hint))
        @if let Some([min, max]) = bound_labels(field.kind) {
            div.row { (line("min", l.t(min.0, min.1), &bound(&field.min))) (line("max", l.t(max.0, max.1), &bound(&field.max))) }
        }
        @if !tree::is_container(field.kind) {
            div.row {
                (choice("fill", l.t("Заполнять из сведений о заявителе", "Prefill from the applicant"), &field.fill, std::iter::once(("", l.t("не заполнять", "do not prefill"))).chain(fills)))
                @if field.kind == FieldType::Boolean || tree::has_choices(field.kind) {
                    (choice("default", default, &field.default, std::iter::once(("", l.t("не задано", "none"))).chain(values)))
                } @else if !field.kind.has_members() { (line("default", default, &field.default)) }
            }
        }
    }
}

/// Renders a box for each value of the earlier siblings. A box posts `<sibling>=<value>`.
fn condition(l: Language, field: &Field, siblings: &[Field]) -> Html {
    let mut boxes: Vec<(String, String)> = Vec::new();
    for other in siblings.iter().take_while(|other| other.name != field.name) {
        let label = names::clipped(&other.label, 60);
        boxes.extend(
            values_of(l, other)
                .into_iter()
                .map(|(value, text)| (format!("{}={value}", other.name), format!("«{label}»: {text}"))),
        );
    }
    let ticked: Vec<String> = field
        .when
        .iter()
        .flat_map(|when| when.equals.iter().map(move |value| format!("{}={value}", when.field)))
        .collect();
    // A condition on a field that was removed or moved stays visible, so that it can be cleared.
    for one in &ticked {
        if boxes.iter().all(|(own, _)| own != one) {
            boxes.push((one.clone(), one.clone()));
        }
    }
    html! {
        details open[!ticked.is_empty()] {
            summary { (l.t("Показывать только при условии", "Show only on a condition")) }
            fieldset {
                legend { (l.t("Показывать, если выбрано одно из отмеченного", "Show if one of the ticked values is chosen")) }
                @for (value, text) in &boxes {
                    label.one { input type="checkbox" name="when" value=(value) checked[ticked.contains(value)]; (text) }
                }
                small { (l.t(
                    "Здесь перечислены поля с выбором и поля «да или нет», которые стоят выше в той же группе.",
                    "These are the choices and the yes-or-no fields that stand earlier in the same group.",
                )) }
            }
        }
    }
}

/// Applies a posted page to a field. Returns the inputs that could not be applied, with the reasons.
fn apply(field: &mut Field, posted: &Posted) -> Vec<(&'static str, Label)> {
    let mut wrong = Vec::new();
    let text = |name: &str, used: bool| if used { one_line(posted.get(name)) } else { String::new() };
    let kind = tree::kind_named(posted.get("type")).unwrap_or(field.kind);
    if field.fields.is_empty() || tree::is_container(kind) {
        field.kind = kind;
    } else {
        wrong.push((
            "type",
            ("Сначала перенесите или удалите поля этой группы", "Move or remove the group's fields first"),
        ));
    }
    let kind = field.kind;
    field.label = text("label", true);
    field.label_en = text("label_en", true);
    field.hint = text("hint", true);
    field.required = posted.is_set("required");
    field.fill = text("fill", !tree::is_container(kind));
    field.default = text("default", !kind.has_members());
    field.example = text("example", !kind.has_members());
    field.pattern = text("pattern", has_pattern(kind));
    let before: Vec<Choice> = serde_json::from_str(posted.get("shown_choices")).unwrap_or_default();
    field.choices =
        if tree::has_choices(kind) { tree::read_choices(posted.get("choices"), &before) } else { Vec::new() };
    for (name, bound) in [("min", &mut field.min), ("max", &mut field.max)] {
        let typed = text(name, bound_labels(kind).is_some())
            .replace(char::is_whitespace, "")
            .replace(',', ".")
            .replace('−', "-");
        match typed.parse::<Number>() {
            Ok(number) => *bound = Some(number),
            Err(_) if typed.is_empty() => *bound = None,
            Err(_) => wrong
                .push((name, ("Нужно число, например 10 или 0,5", "A number is needed, such as 10 or 0.5"))),
        }
    }
    let ticked: Vec<(&str, &str)> = posted.all("when").filter_map(|one| one.split_once('=')).collect();
    if ticked.iter().all(|(other, _)| *other == ticked[0].0) {
        let equals = ticked.iter().map(|(_, value)| (*value).to_owned()).collect();
        field.when = ticked.first().map(|(other, _)| Condition { field: (*other).to_owned(), equals });
    } else {
        wrong.push((
            "when",
            (
                "В условии отметьте значения только одного поля",
                "Tick the values of only one field in the condition",
            ),
        ));
    }
    wrong
}

async fn save(
    editor: SignedIn,
    Path((code, path)): Path<(String, String)>,
    Query(shown): Query<Shown>,
    axum::Form(posted): axum::Form<Posted>,
) -> PageResult {
    let l = editor.l;
    let tree_page = format!("/services/{code}/form");
    if posted.is_set("remove") {
        work::change(&editor, &code, |draft| {
            if let Some((siblings, place)) = tree::locate(&mut draft.sheet.form, &path) {
                siblings.remove(place);
            }
            Ok(())
        })
        .await?;
        return Ok(shown.saved(&tree_page));
    }
    let (path, wrong) = work::change(&editor, &code, |draft| {
        let form = &mut draft.sheet.form;
        let (siblings, place) = tree::locate(form, &path).ok_or_else(|| gone(l))?;
        let wrong = apply(&mut siblings[place], &posted);
        // A move changes the page's address, so it waits until the page is left.
        if !shown.autosave.is_empty() || !wrong.is_empty() {
            return Ok((path.clone(), wrong));
        }
        Ok((within_depth(l, form, |form| tree::move_into(form, &path, posted.get("group")))?, wrong))
    })
    .await?;
    if !shown.autosave.is_empty() {
        return Ok(shown.saved(&tree_page));
    }
    if !wrong.is_empty() {
        let error = PageError::new(
            l,
            l.t("Проверьте отмеченное. Остальное сохранено.", "Check what is marked. The rest is saved."),
        );
        return Err(wrong
            .into_iter()
            .fold(error, |error, (input, (ru, en))| error.with_field(input, l.t(ru, en))));
    }
    // Another kind of field has other settings, so its page opens again.
    if posted.get("type") != posted.get("shown_type") {
        return Ok(Redirect::to(&format!("{tree_page}/{path}?saved=1")).into_response());
    }
    Ok(shown.saved(&tree_page))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn posted(pairs: &[(&str, &str)]) -> Posted {
        Posted(pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect())
    }

    #[test]
    fn a_field_keeps_its_name_and_whatever_is_readable() {
        let mut field = Field { name: "area".into(), pattern: "^1$".into(), ..Field::default() };
        let page = [
            ("label", "Общая площадь"),
            ("type", "number"),
            ("min", "0,5"),
            ("max", "много"),
            ("when", "kind=a=b"),
        ];
        let wrong = apply(&mut field, &posted(&page));
        assert_eq!(wrong.iter().map(|(input, _)| *input).collect::<Vec<_>>(), ["max"]);
        assert_eq!(
            (field.name.as_str(), field.label.as_str(), field.pattern.as_str()),
            ("area", "Общая площадь", "")
        );
        assert_eq!(field.min, Number::from_f64(0.5));
        assert_eq!(field.when, Some(Condition { field: "kind".into(), equals: vec!["a=b".into()] }));
    }

    #[test]
    fn a_group_does_not_lose_its_fields() {
        let mut group = Field { kind: FieldType::Group, fields: vec![Field::default()], ..Field::default() };
        assert_eq!(
            apply(&mut group, &posted(&[("type", "text"), ("when", "a=1"), ("when", "b=1")])).len(),
            2
        );
        assert_eq!((group.kind, group.fields.len(), group.when), (FieldType::Group, 1, None));
    }
}
