//! A small tree of an XML document. It drops namespace prefixes, because scanners misplace and omit them.

use quick_xml::{
    Reader,
    escape::resolve_predefined_entity,
    events::{BytesStart, Event},
};

/// The deepest nesting that is read. Real documents have about ten levels.
const DEPTH_MAX: usize = 32;

#[derive(Debug, Default)]
pub struct Element {
    pub name: String,
    /// The attributes `name` and `ref`, by which setting profiles refer to each other.
    pub label: Option<String>,
    pub reference: Option<String>,
    text: String,
    children: Vec<Element>,
}

impl Element {
    /// Returns the document's root, or `None` if the document is incomplete or its root has another name.
    pub fn parse(bytes: &[u8], root: &str) -> Option<Self> {
        let text = String::from_utf8_lossy(bytes);
        let mut reader = Reader::from_str(text.trim_start_matches('\u{feff}'));
        reader.config_mut().expand_empty_elements = true;
        let mut open: Vec<Self> = Vec::new();
        loop {
            match (reader.read_event().ok()?, open.last_mut()) {
                (Event::Start(tag), _) => open.push(Self::of(&tag)),
                (Event::Text(text), Some(last)) => last.text.push_str(&text),
                (Event::GeneralRef(name), Some(last)) => {
                    last.text.push_str(resolve_predefined_entity(&name).unwrap_or_default());
                }
                (Event::End(_), _) => {
                    let closed = open.pop()?;
                    let Some(parent) = open.last_mut() else {
                        return (closed.name == root).then_some(closed);
                    };
                    parent.children.push(closed);
                }
                (Event::Eof, _) => return None,
                _ => {}
            }
            if open.len() > DEPTH_MAX {
                return None;
            }
        }
    }

    fn of(tag: &BytesStart<'_>) -> Self {
        let attribute = |name: &str| Some(tag.try_get_attribute(name).ok()??.value.to_string());
        Self {
            name: tag.name().0.rsplit(':').next().unwrap_or_default().to_owned(),
            label: attribute("name"),
            reference: attribute("ref"),
            ..Self::default()
        }
    }

    pub fn text(&self) -> &str {
        self.text.trim()
    }

    /// Returns the descendants with this name, in document order.
    pub fn all(&self, name: &str) -> Vec<&Self> {
        let mut found = Vec::new();
        for child in &self.children {
            if child.name == name {
                found.push(child);
            }
            found.extend(child.all(name));
        }
        found
    }

    pub fn first(&self, name: &str) -> Option<&Self> {
        self.all(name).into_iter().next()
    }

    /// Returns the text of the first descendant with this name, or an empty text.
    pub fn text_of(&self, name: &str) -> &str {
        self.first(name).map_or("", Self::text)
    }

    pub fn number(&self, name: &str) -> Option<u32> {
        self.text_of(name).parse().ok()
    }

    /// Returns true if a descendant with this name has this text.
    pub fn lists(&self, name: &str, text: &str) -> bool {
        self.all(name).iter().any(|one| one.text().eq_ignore_ascii_case(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_and_shallow_document_is_read() {
        let root =
            Element::parse("\u{feff}<x:a><b> R&amp;D </b><y:b/></x:a>".as_bytes(), "a").expect("whole");
        assert_eq!((root.text_of("b"), root.all("b").len()), ("R&D", 2));
        let deep = format!("{}{}", "<a>".repeat(50_000), "</a>".repeat(50_000));
        for wrong in ["", "<a><b>", "<html></html>", "<a></b>", "</a>", &deep] {
            assert!(Element::parse(wrong.as_bytes(), "a").is_none());
        }
    }
}
