//! The heads of tables.

use super::Language;
use maud::{Html, html};

/// A column, with its Russian and English heading.
pub enum Column {
    Text(&'static str, &'static str),
    Number(&'static str, &'static str),
    /// A column of buttons, whose heading only a screen reader announces.
    Actions,
}

pub fn columns(l: Language, columns: &[Column]) -> Html {
    html! { thead { tr { @for column in columns {
        @match column {
            Column::Text(russian, english) => th { (l.t(russian, english)) },
            Column::Number(russian, english) => th.number { (l.t(russian, english)) },
            Column::Actions => th { span.unseen { (l.t("Действия", "Actions")) } },
        }
    } } } }
}
