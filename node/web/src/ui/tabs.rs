//! Tabs within one page. The script shows one tab at a time. Without it, and on paper, they follow each other.

use maud::{Html, html};

pub struct Tab {
    pub id: &'static str,
    pub title: &'static str,
    /// A tab without content is left out.
    pub content: Html,
}

pub fn tabs(label: &str, tabs: &[Tab]) -> Html {
    let tabs = || tabs.iter().filter(|tab| !crate::ui::is_blank(&tab.content));
    html! {
        nav.tabs.unprinted data-tabs aria-label=(label) {
            @for tab in tabs() { a href=(format!("#tab-{}", tab.id)) { (tab.title) } }
        }
        @for tab in tabs() { div.tab id=(format!("tab-{}", tab.id)) { (tab.content) } }
    }
}
