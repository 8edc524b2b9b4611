//! Bounds the list of services on the pages of registers and guides. A search reaches the others.

use crate::{prelude::*, screens::names};

const SERVICES_MAX: usize = 40;

/// The services that a page lists.
pub struct Listed {
    pub codes: Vec<String>,
    /// The number of services that match the search.
    found: usize,
    words: String,
}

impl Listed {
    /// Finds services by `words`. If there are too many, those that `is_used` accepts are preferred.
    pub async fn find(visit: &Visit, words: String, is_used: impl Fn(&String) -> bool) -> PageResult<Self> {
        let list = names::service_list(visit).await?;
        let codes = list.find(&words).iter().map(|service| service.code.clone()).collect();
        Ok(Self::bounded(codes, words, is_used))
    }

    fn bounded(mut codes: Vec<String>, words: String, is_used: impl Fn(&String) -> bool) -> Self {
        let found = codes.len();
        if found > SERVICES_MAX {
            codes.sort_by_key(|code| !is_used(code));
            codes.truncate(SERVICES_MAX);
        }
        Self { codes, found, words }
    }

    /// Renders the search form, unless the page lists every service. `advice` follows the count.
    pub fn search(&self, l: Language, action: &str, advice: &str) -> Html {
        let hint = format!(
            "{} {} / {}. {advice}",
            l.t("Показано услуг:", "Services shown:"),
            self.codes.len(),
            self.found
        );
        html! {
            @if self.found > SERVICES_MAX || !self.words.is_empty() {
                form.inline method="get" action=(action) {
                    (field(Field { name: "find", label: l.t("Какие услуги показать", "Services to show"), value: &self.words, hint: &hint, ..Field::default() }))
                    button.second { (l.t("Найти", "Find")) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_is_cut_and_begins_with_the_services_in_use() {
        let codes = (0..1_000).map(|n| n.to_string()).collect();
        let listed = Listed::bounded(codes, String::new(), |code| code == "999");
        assert_eq!((listed.codes.len(), listed.codes[0].as_str()), (SERVICES_MAX, "999"));
        assert!(listed.search(Language::Russian, "/admin/guides", "").into_string().contains("40 / 1000"));
    }
}
