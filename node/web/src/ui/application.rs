//! Renders an application form as inputs or as read-only answers, and reads the posted inputs.
//!
//! A control's name and id are `a.<path>`. The buttons that add and remove rows submit the page, so the handler
//! calls [`read`] and renders the form again.

use super::{Language, english};
use maud::{Html, html};
use okno_application::{Answers, Field, FieldType, Form, MAX_ROWS, Problem};
use serde_json::Value;
use std::collections::BTreeMap;

const PREFIX: &str = "a.";
const ADD_ROW: &str = "add_row";
const REMOVE_ROW: &str = "remove_row";

/// A label or a choice with more characters than this gets the full width of the form.
const SHORT_TEXT: usize = 44;

/// Renders the inputs of a form, below a summary of the problems. The caller provides the `form` element.
pub fn inputs(l: Language, form: &Form, answers: &Answers, problems: &[Problem]) -> Html {
    let inputs = Inputs { l, problems };
    html! {
        div.application {
            // Enter presses a form's first button. A disabled one keeps it from adding or removing a row.
            button disabled hidden {}
            @if !problems.is_empty() {
                div.problems role="alert" tabindex="-1" autofocus {
                    p { strong { (l.t("Проверьте отмеченные поля", "Check the marked fields")) } }
                    ul {
                        @for problem in problems {
                            li {
                                @if !problem.path.is_empty() {
                                    a href={ "#" (PREFIX) (problem.path) } data-focus={ (PREFIX) (problem.path) } {
                                        (if problem.label.is_empty() { &problem.path } else { &problem.label })
                                    }
                                    ": "
                                }
                                (message(l, problem))
                            }
                        }
                    }
                }
            }
            (inputs.fields(&english::choices(l, form).fields, answers, ""))
        }
    }
}

/// Reads unvalidated answers from a posted form, and applies the button that adds or removes a row. The second
/// value is true if such a button was pressed: the caller then renders the form again without validating it.
pub fn read<'a>(form: &Form, posted: impl IntoIterator<Item = (&'a str, &'a str)>) -> (Answers, bool) {
    let posted: BTreeMap<&str, &str> = posted.into_iter().collect();
    let values = posted.iter().filter_map(|(name, text)| Some((name.strip_prefix(PREFIX)?, *text)));
    let mut answers = okno_application::from_flat(form, values);
    if let Some(rows) = posted.get(ADD_ROW).and_then(|path| rows_at(&mut answers, path)) {
        rows.push(Value::Object(Answers::new()));
    }
    if let Some((list, number)) = posted.get(REMOVE_ROW).and_then(|path| path.rsplit_once('.'))
        && let (Some(rows), Ok(number)) = (rows_at(&mut answers, list), number.parse::<usize>())
        && number < rows.len()
    {
        rows.remove(number);
    }
    (answers, posted.contains_key(ADD_ROW) || posted.contains_key(REMOVE_ROW))
}

/// Returns true if a posted name belongs to the controls that [`inputs`] renders.
pub fn is_control(name: &str) -> bool {
    name.starts_with(PREFIX) || name == ADD_ROW || name == REMOVE_ROW
}

/// Renders the filled-in answers for reading.
pub fn view(l: Language, form: &Form, answers: &Answers) -> Html {
    let lines = okno_application::lines(&english::choices(l, form), answers, l == Language::English);
    html! {
        @if lines.is_empty() { p.nothing { (l.t("Заявление не заполнено.", "The application is not filled in.")) } }
        @else {
            table.answers {
                tbody {
                    @for line in &lines {
                        tr data-depth=[(line.depth > 0).then(|| line.depth.min(4))] {
                            @match &line.value {
                                Some(value) => { th scope="row" { (line.label) } td { (value) } }
                                None => { td colspan="2" { strong { (line.label) } } }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Returns a problem's message in the page's language.
pub fn message(l: Language, problem: &Problem) -> &str {
    if l == Language::English && !problem.en.is_empty() { &problem.en } else { &problem.ru }
}

/// Returns the rows of the list at `path`.
fn rows_at<'a>(answers: &'a mut Answers, path: &str) -> Option<&'a mut Vec<Value>> {
    let mut names = path.split('.');
    let first = answers.get_mut(names.next()?)?;
    let list = names.try_fold(first, |value, name| match value {
        Value::Array(rows) => rows.get_mut(name.parse::<usize>().ok()?),
        other => other.get_mut(name),
    })?;
    list.as_array_mut()
}

fn is_filled(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.trim().is_empty(),
        Value::Array(items) => items.iter().any(is_filled),
        Value::Object(members) => members.values().any(is_filled),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::Null | Value::Array(_) | Value::Object(_) => String::new(),
    }
}

/// Rewrites a stored date as people write it. Any other text stays as it was typed.
fn written_date(text: String) -> String {
    match text.parse::<jiff::civil::Date>() {
        Ok(date) if date.to_string() == text => date.strftime("%d.%m.%Y").to_string(),
        _ => text,
    }
}

fn is_long(text: &str) -> bool {
    text.chars().count() > SHORT_TEXT
}

/// Shortens a label for a button.
fn shortened(label: &str) -> String {
    label.chars().take(SHORT_TEXT).chain(is_long(label).then_some('…')).collect()
}

struct Inputs<'a> {
    l: Language,
    problems: &'a [Problem],
}

impl Inputs<'_> {
    /// Renders sibling fields. `parent` is empty or ends with a dot.
    fn fields(&self, fields: &[Field], answers: &Answers, parent: &str) -> Html {
        html! {
            div.fields {
                @for field in fields {
                    @let path = format!("{parent}{}", field.name);
                    @let value = answers.get(&field.name).unwrap_or(&Value::Null);
                    @let when = field.when.as_ref();
                    div.field.spans[self.is_wide(field)] data-when=[when.map(|when| format!("{PREFIX}{parent}{}", when.field))]
                        data-equals=[when.map(|when| Value::from(when.equals.clone()).to_string())] {
                        (self.field(field, value, &path))
                        (self.condition(field, fields))
                    }
                }
            }
        }
    }

    fn is_wide(&self, field: &Field) -> bool {
        use FieldType::{Address, Coordinates, Group, List, LongText, MultipleChoice};
        matches!(field.kind, Address | Coordinates | Group | List | LongText | MultipleChoice)
            || is_long(self.label(field))
            || field.choices.iter().any(|choice| is_long(choice.text()))
    }

    /// Explains when a field applies. Without the script, conditional fields are always visible.
    fn condition(&self, field: &Field, siblings: &[Field]) -> Html {
        let Some(when) = &field.when else { return html! {} };
        let Some(source) = siblings.iter().find(|one| one.name == when.field) else { return html! {} };
        let choices = self.choices(source, &when.equals);
        let chosen = choices.iter().filter(|(value, _)| when.equals.iter().any(|one| one == value));
        let labels: Vec<&str> = chosen.map(|(_, label)| *label).collect();
        html! {
            noscript { small { (self.l.t("Только если «", "Only if “")) (self.label(source)) (self.l.t("»: ", "”: ")) (labels.join(" / ")) } }
        }
    }

    fn label<'a>(&self, field: &'a Field) -> &'a str {
        field.label_in(self.l == Language::English)
    }

    fn caption(&self, field: &Field) -> Html {
        html! { (self.label(field)) @if field.required { span.must aria-hidden="true" { " *" } } }
    }

    fn is_wrong(&self, path: &str) -> bool {
        self.problems.iter().any(|problem| problem.path == path)
    }

    /// Renders a field's errors and hint, and returns their id if there are any.
    fn notes(&self, field: &Field, path: &str) -> (Option<String>, Html) {
        let l = self.l;
        let hint = match field.kind {
            _ if !field.hint.is_empty() => english::text(l, &field.hint).to_owned(),
            FieldType::Date => l.t("ДД.ММ.ГГГГ", "DD.MM.YYYY").to_owned(),
            FieldType::Money => l.t("В рублях", "In roubles").to_owned(),
            FieldType::Coordinates => l
                .t(
                    "Широта и долгота, точки через «;»: 55.7963, 49.1088",
                    "Latitude and longitude, with “;” between points: 55.7963, 49.1088",
                )
                .to_owned(),
            _ if !field.example.is_empty() && field.choices.is_empty() => {
                format!("{} {}", l.t("Например:", "For example:"), english::text(l, &field.example))
            }
            _ => String::new(),
        };
        let id = (!hint.is_empty() || self.is_wrong(path)).then(|| format!("{PREFIX}{path}-notes"));
        let notes = html! {
            @if let Some(id) = &id {
                div id=(id) {
                    @for problem in self.problems.iter().filter(|problem| problem.path == path) { small.wrong { (message(l, problem)) } }
                    @if !hint.is_empty() { small { (hint) } }
                }
            }
        };
        (id, notes)
    }

    /// Returns the values and labels to choose from. They include a given value that the form does not offer,
    /// so that it is not dropped silently.
    fn choices<'a>(&self, field: &'a Field, given: &'a [String]) -> Vec<(&'a str, &'a str)> {
        let mut choices: Vec<(&str, &str)> = match field.kind {
            FieldType::Boolean => vec![("true", self.l.t("Да", "Yes")), ("false", self.l.t("Нет", "No"))],
            _ => field.choices.iter().map(|choice| (choice.value.as_str(), choice.text())).collect(),
        };
        for value in given {
            if !value.is_empty() && choices.iter().all(|(one, _)| one != value) {
                choices.push((value, value));
            }
        }
        choices
    }

    fn field(&self, field: &Field, value: &Value, path: &str) -> Html {
        match field.kind {
            FieldType::Group | FieldType::Address | FieldType::List => self.group(field, value, path),
            FieldType::MultipleChoice => self.boxes(field, value, path),
            // A drop-down list would cut long choices off.
            FieldType::Choice if field.choices.iter().any(|one| one.text().chars().count() > 100) => {
                self.boxes(field, value, path)
            }
            _ => self.control(field, text_of(value), path),
        }
    }

    fn control(&self, field: &Field, text: String, path: &str) -> Html {
        let name = format!("{PREFIX}{path}");
        let (described, notes) = self.notes(field, path);
        // The `required` attribute would block the row buttons, and it ignores optional groups.
        let required = field.required.then_some("true");
        let invalid = self.is_wrong(path).then_some("true");
        let mode = match field.kind {
            FieldType::Number | FieldType::Money => Some("decimal"),
            FieldType::Integer | FieldType::Snils | FieldType::Inn | FieldType::Ogrn => Some("numeric"),
            FieldType::Phone => Some("tel"),
            FieldType::Email => Some("email"),
            _ => None,
        };
        html! {
            label for=(name) { (self.caption(field)) }
            @match field.kind {
                FieldType::Choice | FieldType::Boolean => {
                    select id=(name) name=(name) aria-required=[required] aria-invalid=[invalid] aria-describedby=[described] {
                        option value="" { "—" }
                        @for (value, label) in self.choices(field, std::slice::from_ref(&text)) {
                            // A region's own choice has no English, but its value is often an English word.
                            @let is_word = !label.is_ascii() && value.starts_with(|letter: char| letter.is_ascii_lowercase());
                            option value=(value) selected[value == text] { @if is_word && self.l == Language::English { (value) ": " } (label) }
                        }
                    }
                }
                FieldType::LongText => {
                    textarea id=(name) name=(name) autocomplete="off" rows="3" aria-required=[required] aria-invalid=[invalid] aria-describedby=[described] { (text) }
                }
                _ => {
                    input id=(name) name=(name) value=(if field.kind == FieldType::Date { written_date(text) } else { text })
                        autocomplete="off" spellcheck="false" inputmode=[mode]
                        aria-required=[required] aria-invalid=[invalid] aria-describedby=[described];
                }
            }
            (notes)
        }
    }

    /// Renders a multiple choice as check boxes, or a single choice as radio buttons.
    fn boxes(&self, field: &Field, value: &Value, path: &str) -> Html {
        let name = format!("{PREFIX}{path}");
        let (described, notes) = self.notes(field, path);
        let given: Vec<String> = match value {
            Value::Array(items) => items.iter().map(text_of).collect(),
            other => vec![text_of(other)],
        };
        let several = field.kind == FieldType::MultipleChoice;
        let mut choices = self.choices(field, &given);
        if !several && !field.required {
            choices.insert(0, ("", self.l.t("Не выбрано", "None")));
        }
        let name_of = |number: usize| if several { format!("{name}.{number}") } else { name.clone() };
        html! {
            fieldset id=(name) aria-describedby=[described] {
                legend { (self.caption(field)) }
                // Unticked boxes post nothing, and a row that posts nothing would disappear.
                input type="hidden" name=(name_of(0)) value="";
                @for (number, (value, label)) in choices.into_iter().enumerate() {
                    label.option {
                        input type=(if several { "checkbox" } else { "radio" }) name=(name_of(number)) value=(value)
                            checked[given.iter().any(|one| one == value)];
                        span { (label) }
                    }
                }
                (notes)
            }
        }
    }

    /// Renders a group, an address or a list. An optional one stays folded until it has content or a problem.
    fn group(&self, field: &Field, value: &Value, path: &str) -> Html {
        let (described, notes) = self.notes(field, path);
        let content = match field.kind {
            FieldType::List => self.rows(field, value.as_array().map_or(&[], Vec::as_slice), path),
            _ => self.members(field, value, path),
        };
        let inside = format!("{path}.");
        let open = is_filled(value)
            || value.as_array().is_some_and(|rows| rows.len() > 1)
            || self.problems.iter().any(|problem| problem.path == path || problem.path.starts_with(&inside));
        html! {
            @if field.required {
                fieldset.group id={ (PREFIX) (path) } aria-describedby=[described] {
                    legend { (self.caption(field)) } (notes) (content)
                }
            } @else {
                details.group id={ (PREFIX) (path) } open[open] {
                    summary { (self.label(field)) }
                    (notes) (content)
                }
            }
        }
    }

    fn members(&self, field: &Field, value: &Value, path: &str) -> Html {
        self.fields(&field.members(), value.as_object().unwrap_or(&Answers::new()), &format!("{path}."))
    }

    fn rows(&self, field: &Field, rows: &[Value], path: &str) -> Html {
        let l = self.l;
        let count = rows.len().max(1);
        let most = field.max.as_ref().and_then(serde_json::Number::as_u64).unwrap_or(u64::MAX);
        html! {
            @for number in 0..count {
                @let row = format!("{path}.{number}");
                fieldset.item id={ (PREFIX) (row) } {
                    legend { span.unseen { (self.label(field)) " " } (l.t("№ ", "No. ")) (number + 1) }
                    @for problem in self.problems.iter().filter(|problem| problem.path == row) { small.wrong { (message(l, problem)) } }
                    (self.members(field, rows.get(number).unwrap_or(&Value::Null), &row))
                    @if count > 1 {
                        button.plain name=(REMOVE_ROW) value=(row) formnovalidate data-focus={ (PREFIX) (path) "." (number.saturating_sub(1)) } {
                            (l.t("Убрать № ", "Remove No. ")) (number + 1) ": " (shortened(self.label(field)))
                        }
                    }
                }
            }
            @if count < MAX_ROWS && (count as u64) < most {
                button.small name=(ADD_ROW) value=(path) formnovalidate data-focus={ (PREFIX) (path) "." (count) } {
                    (l.t("Добавить ещё", "Add another")) ": " (shortened(self.label(field)))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn form() -> Form {
        let form = json!({"fields": [
            {"name": "kind", "label": "<b>Вид</b>", "type": "choice", "required": true,
                "choices": [{"value": "flat", "label": "Квартира"}, {"value": "plot", "label": "Участок"}]},
            {"name": "since", "label": "Дата", "type": "date", "when": {"field": "kind", "equals": ["plot"]}},
            {"name": "objects", "label": "Объекты", "type": "list", "fields": [
                {"name": "title", "label": "Название", "type": "text", "required": true},
                {"name": "rooms", "label": "Комнаты", "type": "list", "fields": [
                    {"name": "area", "label": "Площадь", "type": "number"}]}]}]});
        Form::parse(&form.to_string()).expect("a valid form")
    }

    const POSTED: [(&str, &str); 5] = [
        ("a.kind", "flat"),
        ("a.objects.0.title", "первый"),
        ("a.objects.0.rooms.0.area", ""),
        ("a.objects.1.title", "второй"),
        ("a.objects.1.rooms.0.area", "12"),
    ];

    #[test]
    fn an_english_page_translates_a_choice_or_else_shows_its_value() {
        let page = |l| inputs(l, &form(), &Answers::new(), &[]).into_string();
        assert!(page(Language::English).contains(">Flat<"));
        assert!(page(Language::English).contains(">plot: Участок<"));
        assert!(page(Language::Russian).contains(">Квартира<"));
    }

    #[test]
    fn buttons_add_and_remove_rows_and_keep_the_rest() {
        let form = form();
        let press = |button| read(&form, POSTED.into_iter().chain([button]));
        let (answers, pressed) = press((ADD_ROW, "objects.0.rooms"));
        assert!(pressed);
        assert_eq!(answers["objects"][0]["rooms"].as_array().map(Vec::len), Some(2));
        let (answers, _) = press((REMOVE_ROW, "objects.0"));
        assert_eq!(answers["objects"], json!([{"title": "второй", "rooms": [{"area": "12"}]}]));
        let (unchanged, pressed) = read(&form, POSTED);
        assert!(!pressed);
        assert_eq!(press((REMOVE_ROW, "objects.7")).0, unchanged);
        assert_eq!(press((ADD_ROW, "nothing.0")).0, unchanged);
    }

    #[test]
    fn problems_link_to_their_fields_and_labels_stay_text() {
        let form = form();
        let (answers, _) = read(&form, [("a.kind", "house"), ("a.since", "2026-03-01")]);
        let problems = okno_application::validate(&form, &answers).problems;
        let page = inputs(Language::Russian, &form, &answers, &problems).into_string();
        for part in [
            r##"href="#a.kind""##,
            r#"<option value="house" selected>"#,
            r#"value="01.03.2026""#,
            r#"data-when="a.kind""#,
            ">Добавить ещё: Комнаты<",
            r#"name="a.objects.0.rooms.0.area""#,
        ] {
            assert!(page.contains(part), "{part} is missing from {page}");
        }
        assert!(!page.contains("<b>"));
    }
}
