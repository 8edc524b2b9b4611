//! On-screen keyboards, since a kiosk has no physical one. The script types each key's character into the
//! form's field.

use crate::prelude::*;

pub fn letters(l: Language) -> Html {
    let rows = match l {
        Language::Russian => ["йцукенгшщзхъ", "фывапролджэ", "ячсмитьбю"],
        Language::English => ["qwertyuiop", "asdfghjkl", "zxcvbnm"],
    };
    html! {
        div.keys.letters {
            @for (place, row) in rows.iter().enumerate() {
                div {
                    @for letter in row.chars() { button type="button" data-type=(letter) { (letter) } }
                    @if place == 2 { (erase(l)) }
                }
            }
            div { button.space type="button" data-type=" " { (l.t("пробел", "space")) } }
        }
    }
}

/// Renders a numeric keypad whose last key submits the form.
pub fn digits(l: Language) -> Html {
    html! {
        div.keys.digits {
            @for digit in 1..=9 { button type="button" data-type=(digit) { (digit) } }
            (erase(l))
            button type="button" data-type="0" { "0" }
            button.done { (l.t("Готово", "Done")) }
        }
    }
}

fn erase(l: Language) -> Html {
    html! { button type="button" data-type="" aria-label=(l.t("Стереть", "Erase")) { "⌫" } }
}
