//! Form fields, buttons and messages. Every field has its own label, so that keyboard and screen reader users
//! can find it.

use super::Language;
use crate::forms;
use maud::{Html, html};

/// A single-line text input. `name` is its name in the form and, unless `id` is set, also its element id.
#[derive(Debug, Clone, Copy, Default)]
pub struct Field<'a> {
    pub name: &'a str,
    /// The element id, needed if several forms on a page share a field name. If empty, `name` is used.
    pub id: &'a str,
    pub label: &'a str,
    pub value: &'a str,
    /// A hint about the expected format, displayed below the field unless it is empty.
    pub hint: &'a str,
    /// The input type: `text` (the default if empty), `password`, `tel` or `search`. Never use `number` or
    /// `date`, which reject pasted text.
    pub kind: &'a str,
    /// The `autocomplete` attribute. If empty, it is `off`, because the next visitor is a different person.
    pub autocomplete: &'a str,
    pub required: bool,
    /// True if the field receives the initial focus.
    pub focus: bool,
    /// True if the field holds digits, so that phones show a numeric keypad.
    pub digits: bool,
    /// The validation error to display, or empty.
    pub error: &'a str,
    /// True if the value was prefilled rather than typed.
    pub filled: bool,
    /// A live lookup: the path to fetch while the user types, and the CSS selector of the element that shows
    /// the response.
    pub find: Option<(&'a str, &'a str)>,
    /// True if the lookup's text is personal data, which is posted so that it stays out of URLs.
    pub personal: bool,
    /// The id of a `datalist` with suggestions, or empty.
    pub list: &'a str,
}

/// Returns an example of the format that a person's field expects. Its name is the same on every page.
fn example(name: &str) -> Option<&'static str> {
    match name.strip_prefix("rep_").unwrap_or(name) {
        "document" => Some("0000 000000"),
        "birth_date" | "issued_on" | "poa_issued_on" | "poa_valid_until" => Some("31.12.2000"),
        "issuer_code" => Some("000-000"),
        "snils" => Some("000-000-000 00"),
        "phone" => Some("+7 900 000-00-00"),
        _ => None,
    }
}

pub fn field(field: Field<'_>) -> Html {
    let id = if field.id.is_empty() { field.name } else { field.id };
    let hint = format!("{id}-hint");
    let kind = if field.kind.is_empty() { "text" } else { field.kind };
    let fill = if field.autocomplete.is_empty() { "off" } else { field.autocomplete };
    html! {
        div.field {
            label for=(id) { (field.label) }
            input id=(id) name=(field.name) type=(kind) value=(field.value) autocomplete=(fill) placeholder=[example(field.name)]
                required[field.required] autofocus[field.focus] inputmode=[field.digits.then_some("numeric")]
                aria-describedby=[(!field.hint.is_empty()).then_some(&hint)] spellcheck="false"
                aria-invalid=[(!field.error.is_empty()).then_some("true")] class=[field.filled.then_some("filled")]
                data-find=[field.find.map(|(path, _)| path)] data-into=[field.find.map(|(_, place)| place)]
                data-personal[field.personal] list=[(!field.list.is_empty()).then_some(field.list)];
            @if !field.error.is_empty() { small.wrong { (field.error) } }
            @if !field.hint.is_empty() { small id=(hint) { (field.hint) } }
        }
    }
}

/// Renders a single checkbox. Read it with `Posted::is_set`.
pub fn flag(name: &str, label: &str, checked: bool) -> Html {
    html! { div.field { label.one { input id=(name) type="checkbox" name=(name) value="1" checked[checked]; (label) } } }
}

/// Renders a text input of several rows.
pub fn text_area(field: Field<'_>, rows: usize) -> Html {
    let hint = (!field.hint.is_empty()).then(|| format!("{}-hint", field.name));
    html! {
        div.field {
            label for=(field.name) { (field.label) }
            textarea id=(field.name) name=(field.name) autocomplete="off" rows=(rows) required[field.required] autofocus[field.focus]
                aria-describedby=[hint.as_deref()] aria-invalid=[(!field.error.is_empty()).then_some("true")] { (field.value) }
            @if !field.error.is_empty() { small.wrong { (field.error) } }
            @if let Some(hint) = &hint { small id=(hint) { (field.hint) } }
        }
    }
}

/// Renders a group of checkboxes from pairs of value and label. Read it with `Posted::texts`.
///
/// A ticked value that is no longer offered stays, so that saving does not drop it unnoticed.
pub fn checkboxes(group: Field<'_>, offered: &[(String, String)], ticked: &[String]) -> Html {
    let gone = ticked.iter().filter(|value| offered.iter().all(|(own, _)| own != *value));
    let all = offered.iter().map(|(value, label)| (value, label)).chain(gone.map(|value| (value, value)));
    html! {
        fieldset {
            legend { (group.label) }
            small { (group.hint) }
            div.boxes { @for (value, label) in all {
                label { input type="checkbox" name=(group.name) value=(value) checked[ticked.contains(value)]; (label) }
            } }
        }
    }
}

/// Renders a drop-down list from pairs of value and label, with `value` selected.
pub fn choice<'a>(
    name: &str,
    label: &str,
    value: &str,
    choices: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Html {
    html! {
        div.field {
            label for=(name) { (label) }
            select id=(name) name=(name) {
                @for (one, words) in choices { option value=(one) selected[one == value] { (words) } }
            }
        }
    }
}

/// Renders a form with a single button. It carries a request id, so resubmitting it does not repeat the
/// action.
pub fn action_form(action: &str, text: &str, key: &str, class: &str, fields: Html) -> Html {
    html! {
        form.act method="post" action=(action) {
            (request())
            (fields)
            button class=(class) data-key=[(!key.is_empty()).then_some(key)] { (text) @if !key.is_empty() { " " kbd { (key) } } }
        }
    }
}

/// Renders the hidden field with a form's request id. See [`forms::meta`].
pub fn request() -> Html {
    html! { input type="hidden" name="request" value=(forms::new_id()); }
}

/// Renders a hidden random seed. The session's secret is derived from it and the password, so a resubmitted
/// form opens the same session.
pub fn seed() -> Html {
    html! { input type="hidden" name="seed" value=(hex::encode(forms::random::<32>())); }
}

/// Renders the message displayed in place of an empty list.
pub fn empty_message(text: &str) -> Html {
    html! { p.nothing { (text) } }
}

/// Renders the placeholder for a page section that an office cannot display while it is offline.
pub fn offline_section(l: Language, id: &str, title: &str) -> Html {
    html! {
        section.panel.unprinted id=(id) {
            h2 { (title) }
            p.waits { (l.t("Будет доступно, когда появится связь.", "Available when the connection is back.")) }
        }
    }
}

/// Renders a status message: a success if `good` is set, and a warning otherwise.
pub fn note(l: Language, good: bool, text: &str) -> Html {
    let prefix =
        if good { l.t("Готово: ", "Done: ") } else { l.t("Внимание: ", "Attention: ") };
    html! { p.note.good[good] role="status" { span.unseen { (prefix) } (text) } }
}
