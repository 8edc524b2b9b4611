//! Whatever a fresh view offers succeeds, apart from reviewed refusals.

use crate::walk::Walk;
use okno_e2e::pages::Page;

fn is_reviewed(offer: &str, refusal: &str) -> bool {
    let lines = include_str!("refusals.txt").lines().filter(|line| !line.starts_with('#'));
    lines
        .filter_map(|line| line.split_once(" | "))
        .any(|(route, words)| offer.contains(route.trim()) && refusal.contains(words))
}

impl Walk {
    pub fn judge_refusal(&mut self, route: &str, page: &Page) {
        let reason = page.attribute("#trouble", "data-reason").unwrap_or_default();
        let field = page
            .attribute("#trouble [data-field]", "data-field")
            .map(|name| format!("[{name}] "))
            .unwrap_or_default();
        let text = ["#trouble", "[role=alert]", ".wrong", "main"]
            .map(|css| page.text(css))
            .into_iter()
            .find(|text| !text.is_empty());
        self.refused(route, format!("{reason} {field}{}", text.unwrap_or_default()).trim());
    }

    pub fn refused(&mut self, offer: &str, refusal: &str) {
        if !is_reviewed(offer, refusal) {
            let general: String = self
                .without_ids(refusal)
                .chars()
                .filter(|letter| !letter.is_ascii_digit())
                .take(200)
                .collect();
            self.fail(format!("an offer is refused: {offer}: {general}"));
        }
    }
}
