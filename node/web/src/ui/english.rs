//! The English for those texts of an application form that have only Russian: choices, hints and examples.
//!
//! A stored form refuses unknown keys, so a release's node could not read one that had these texts. Each line of
//! `assets/forms-en.txt` therefore gives a text of the shipped forms and its English. Any other text stays Russian.

use super::Language;
use okno_application::{Field, Form};
use std::{borrow::Cow, collections::HashMap, sync::LazyLock};

static ENGLISH: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
    include_str!("../../assets/forms-en.txt").lines().filter_map(|line| line.split_once(" = ")).collect()
});

/// Returns a form's text in the reader's language.
pub fn text(l: Language, russian: &str) -> &str {
    l.t(russian, ENGLISH.get(russian).copied().unwrap_or(russian))
}

/// Returns the form with its choices in the reader's language.
pub fn choices(l: Language, form: &Form) -> Cow<'_, Form> {
    fn translate(fields: &mut [Field]) {
        for field in fields {
            for choice in &mut field.choices {
                choice.label = text(Language::English, choice.text()).to_owned();
            }
            translate(&mut field.fields);
        }
    }
    let mut form = Cow::Borrowed(form);
    if l == Language::English {
        translate(&mut form.to_mut().fields);
    }
    form
}

#[cfg(test)]
mod tests {
    use super::ENGLISH;

    #[test]
    fn every_choice_and_hint_of_a_shipped_service_has_its_english() {
        let services = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ops/catalogue/services");
        let mut count = 0;
        for file in std::fs::read_dir(services).unwrap() {
            for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines() {
                let rest =
                    line.strip_prefix("hint = \"").or_else(|| Some(line.split_once(", label = \"")?.1));
                let Some((russian, _)) = rest.and_then(|rest| rest.split_once('"')) else { continue };
                assert!(ENGLISH.contains_key(russian), "assets/forms-en.txt lacks «{russian}»");
                count += 1;
            }
        }
        assert!(count > 100, "only {count} texts were found");
    }
}
