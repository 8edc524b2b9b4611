//! Fields, buttons and notes. Every field has a label that is its own, so that a keyboard and a screen reader find it.

use super::Language;
use crate::forms;
use maud::{Markup, html};

/// A line of text. `name` is the field's name in the form and, unless there is another, its id in the page.
#[derive(Debug, Clone, Copy, Default)]
pub struct Field<'a> {
    pub name: &'a str,
    /// For a page whose forms have fields of the same name; empty: the name.
    pub id: &'a str,
    pub label: &'a str,
    pub value: &'a str,
    /// How it should look, below the field; empty: none.
    pub hint: &'a str,
    /// `text`, `password`, `tel`, `search`; empty: `text`. Never `number` or `date`: they refuse what people paste.
    pub kind: &'a str,
    /// What the browser may fill in; empty: nothing, because the next visitor is somebody else.
    pub autocomplete: &'a str,
    pub required: bool,
    /// Begins the page.
    pub focus: bool,
    /// Holds digits: telephones show their keys for them.
    pub digits: bool,
    /// What is wrong with the value; empty: nothing.
    pub wrong: &'a str,
    /// Filled in by the page, not typed.
    pub filled: bool,
    /// Asks this path while somebody types, and shows the answer in the element that the selector names.
    pub find: Option<(&'a str, &'a str)>,
}

pub fn field(field: Field<'_>) -> Markup {
    let id = if field.id.is_empty() { field.name } else { field.id };
    let hint = format!("{id}-hint");
    let kind = if field.kind.is_empty() { "text" } else { field.kind };
    let fill = if field.autocomplete.is_empty() { "off" } else { field.autocomplete };
    html! {
        div.field {
            label for=(id) { (field.label) }
            input id=(id) name=(field.name) type=(kind) value=(field.value) autocomplete=(fill)
                required[field.required] autofocus[field.focus] inputmode=[field.digits.then_some("numeric")]
                aria-describedby=[(!field.hint.is_empty()).then_some(&hint)] spellcheck="false"
                aria-invalid=[(!field.wrong.is_empty()).then_some("true")] class=[field.filled.then_some("filled")]
                data-find=[field.find.map(|(path, _)| path)] data-into=[field.find.map(|(_, place)| place)];
            @if !field.wrong.is_empty() { small.wrong { (field.wrong) } }
            @if !field.hint.is_empty() { small id=(hint) { (field.hint) } }
        }
    }
}

/// One of several: value and words.
pub fn choice<'a>(
    name: &str,
    label: &str,
    value: &str,
    choices: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Markup {
    html! {
        div.field {
            label for=(name) { (label) }
            select id=(name) name=(name) {
                @for (one, words) in choices { option value=(one) selected[one == value] { (words) } }
            }
        }
    }
}

/// A form with one button that does one thing: sent again, it does it no second time.
pub fn act(action: &str, words: &str, key: &str, class: &str, fields: Markup) -> Markup {
    html! {
        form.act method="post" action=(action) {
            (request())
            (fields)
            button class=(class) data-key=[(!key.is_empty()).then_some(key)] { (words) @if !key.is_empty() { " " kbd { (key) } } }
        }
    }
}

/// The id of what a form does; see [`forms::meta`].
pub fn request() -> Markup {
    html! { input type="hidden" name="request" value=(forms::fresh()); }
}

/// What the secret of a session grows from, with the password: a form that is sent again opens the same session.
pub fn seed() -> Markup {
    html! { input type="hidden" name="seed" value=(hex::encode(forms::random::<32>())); }
}

/// What stands where a list is empty.
pub fn nothing(words: &str) -> Markup {
    html! { p.nothing { (words) } }
}

/// In place of a part of a page that an office cannot show while it works alone.
pub fn waits_for_line(l: Language, id: &str, title: &str) -> Markup {
    html! {
        section.panel.unprinted id=(id) {
            h2 { (title) }
            p.waits { (l.t("Будет доступно, когда появится связь.", "Available when the line is back.")) }
        }
    }
}

/// Something good or bad that was just done.
pub fn note(l: Language, good: bool, words: &str) -> Markup {
    let said = if good { l.t("Готово: ", "Done: ") } else { l.t("Внимание: ", "Attention: ") };
    html! { p.note.good[good] role="status" { span.unseen { (said) } (words) } }
}
