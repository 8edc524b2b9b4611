//! A parsed response.

use super::Form;
use scraper::{ElementRef, Html, Node, Selector};
use std::{rc::Rc, time::Duration};

/// The elements that do not start a new line.
const INLINE: [&str; 13] =
    ["a", "abbr", "b", "code", "em", "i", "kbd", "mark", "small", "span", "strong", "time", "u"];

#[derive(Clone)]
pub struct Page {
    pub url: url::Url,
    pub status: u16,
    pub headers: http::HeaderMap,
    pub body: Vec<u8>,
    pub wire_bytes: usize,
    /// How long the response took to arrive, without the time for parsing it.
    pub elapsed: Duration,
    /// The method and path of the request and of each redirect.
    pub trail: Vec<(&'static str, String)>,
    pub forms: Vec<Form>,
    /// The page, and then the printed forms that it embeds. A download has neither.
    pub(super) documents: Rc<Vec<Html>>,
}

pub(super) fn selector(css: &str) -> Selector {
    Selector::parse(css).unwrap_or_else(|error| panic!("{css}: {error}"))
}

pub(super) fn ancestry(element: ElementRef<'_>) -> impl Iterator<Item = ElementRef<'_>> {
    std::iter::once(element).chain(element.ancestors().filter_map(ElementRef::wrap))
}

fn is_hidden(element: ElementRef<'_>) -> bool {
    let is_conditional = element.attr("data-when").is_some();
    (element.attr("hidden").is_some() && !is_conditional)
        || ["head", "script", "style", "template"].contains(&element.value().name())
}

pub(super) fn is_shown(element: &ElementRef<'_>) -> bool {
    !ancestry(*element).any(is_hidden)
}

/// Returns an element's text without its hidden parts. Each run of ASCII white space becomes one space.
pub fn text_of(element: ElementRef<'_>) -> String {
    fn gather(element: ElementRef<'_>, text: &mut String) {
        let gap = if INLINE.contains(&element.value().name()) { "" } else { " " };
        text.push_str(gap);
        for child in element.children() {
            match (child.value(), ElementRef::wrap(child)) {
                (Node::Text(own), _) => text.push_str(own),
                (_, Some(child)) if !is_hidden(child) => gather(child, text),
                _ => {}
            }
        }
        text.push_str(gap);
    }
    let mut text = String::new();
    gather(element, &mut text);
    Vec::from_iter(text.split_ascii_whitespace()).join(" ")
}

impl Page {
    pub fn parse(url: url::Url, status: u16, headers: http::HeaderMap, body: Vec<u8>) -> Self {
        let (mut documents, mut forms) = (Vec::new(), Vec::new());
        if headers.get("content-type").is_none_or(|kind| kind.as_bytes().starts_with(b"text/html")) {
            // The parser assumes that scripts run, and would take the content of `noscript` for text.
            let page = Html::parse_document(&String::from_utf8_lossy(&body).replace("noscript>", "span>"));
            let embedded = selector("[data-sheet]");
            documents.extend(
                page.select(&embedded).filter_map(|frame| frame.attr("data-sheet")).map(Html::parse_document),
            );
            forms = Form::all_of(&page, &url);
            documents.insert(0, page);
        }
        Self {
            url,
            status,
            headers,
            wire_bytes: body.len(),
            elapsed: Duration::ZERO,
            body,
            trail: Vec::new(),
            forms,
            documents: documents.into(),
        }
    }

    pub fn source(&self) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(&self.body)
    }

    /// Returns the elements that match a selector and are not hidden. Closed tabs and `details` count as open.
    pub fn all(&self, css: &str) -> Vec<ElementRef<'_>> {
        let selector = selector(css);
        self.documents.iter().flat_map(|document| document.select(&selector)).filter(is_shown).collect()
    }

    /// Tells whether some matching element contains this text (empty: any).
    pub fn has(&self, css: &str, text: &str) -> bool {
        self.all(css).into_iter().any(|element| text_of(element).contains(text))
    }

    /// Returns the text of the first matching element, or an empty string.
    pub fn text(&self, css: &str) -> String {
        self.all(css).first().copied().map(text_of).unwrap_or_default()
    }

    pub fn attribute(&self, css: &str, name: &str) -> Option<String> {
        self.all(css).first()?.attr(name).map(str::to_owned)
    }

    /// Returns the text of the embedded printed forms.
    pub fn printed_text(&self) -> String {
        Vec::from_iter(self.documents.iter().skip(1).map(|sheet| text_of(sheet.root_element()))).join(" ")
    }

    /// Describes what nobody may see on a healthy cluster: a server error, or an error in a framework's words.
    pub fn defect(&self) -> Option<String> {
        let is_explained = self.has("#trouble, [role=alert], main h1", "");
        if self.status >= 500 || self.has(".unloaded", "") {
            return Some(format!("a server error: {self:?}"));
        }
        (self.status >= 400 && !is_explained).then(|| format!("a framework's text: {self:?}"))
    }
}

impl std::fmt::Debug for Page {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let shown = ["main", "body"].map(|css| self.text(css)).into_iter().find(|text| !text.is_empty());
        let text = shown.unwrap_or_else(|| self.source().chars().take(200).collect());
        write!(f, "{} {}: {text}", self.status, self.url.path())
    }
}
