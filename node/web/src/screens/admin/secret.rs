//! The page that displays a password or code once, to be printed or read aloud.

use crate::prelude::*;

pub struct Secret<'a> {
    pub title: &'a str,
    /// The label and value pairs displayed above the code.
    pub facts: Vec<(&'a str, &'a str)>,
    pub label: &'a str,
    pub code: &'a str,
    /// Instructions for using the code.
    pub instructions: Html,
    /// The URL of the Done button.
    pub back: &'a str,
}

impl Secret<'_> {
    pub fn page(&self, admin: &SignedIn) -> Html {
        let l = admin.l;
        let groups = self.code.as_bytes().chunks(4).map(String::from_utf8_lossy);
        let content = html! {
            h1 { (self.title) }
            div.panel.secret {
                dl {
                    @for (words, value) in &self.facts { dt { (words) } dd { (value) } }
                    dt { (self.label) }
                    // The gaps between groups are only styling, so they are not copied with the code.
                    dd #secret.code { @for group in groups { span { (group) } } }
                }
                (self.instructions)
            }
            p { (l.t("Показывается один раз: распечатайте или запишите.", "It is shown once: print it or write it down.")) }
            p.unprinted {
                button type="button" data-print-now { (l.t("Распечатать", "Print")) } " "
                a.button.second href=(self.back) { (l.t("Готово", "Done")) }
            }
        };
        admin.page(self.title, content)
    }
}
