//! Tabs within one page. The script shows one tab at a time. Without it, and on paper, they follow each other.

use maud::{Markup, html};

pub struct Tab {
    pub id: &'static str,
    pub title: &'static str,
    /// A tab without content is left out.
    pub content: Markup,
}

pub fn tabs(label: &str, tabs: &[Tab]) -> Markup {
    let tabs = || tabs.iter().filter(|tab| !tab.content.0.is_empty());
    html! {
        nav.tabs.unprinted data-tabs aria-label=(label) {
            @for tab in tabs() { a href=(format!("#tab-{}", tab.id)) { (tab.title) } }
        }
        @for tab in tabs() { div.tab id=(format!("tab-{}", tab.id)) { (tab.content) } }
    }
}
