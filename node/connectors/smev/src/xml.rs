//! XML from outside, within bounds: UTF-8, no DTD and so no entities, not deep, not many nodes.

use base64::{Engine as _, prelude::BASE64_STANDARD};
pub use okno_text::xml::{ATTRIBUTES_MAX, DEPTH_MAX};
use roxmltree::{Document, Node, ParsingOptions};

/// Limit on the nodes of one document.
pub const NODES_MAX: u32 = 1_000_000;

/// A validation error in a message, described in Russian for users.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(pub String);

pub(crate) fn invalid<T>(why: impl Into<String>) -> Result<T, Invalid> {
    Err(Invalid(why.into()))
}

/// Parses untrusted XML within the limits above. The caller must limit its size.
pub fn parse(bytes: &[u8]) -> Result<Document<'_>, Invalid> {
    let text = std::str::from_utf8(bytes).or_else(|_| invalid("текст не в кодировке UTF-8"))?;
    okno_text::xml::check_limits(text).map_err(|excess| Invalid(excess.texts().0))?;
    let options = ParsingOptions { allow_dtd: false, nodes_limit: NODES_MAX, ..ParsingOptions::default() };
    Document::parse_with_options(text, options).or_else(|error| invalid(format!("это не XML: {error}")))
}

/// Iterates over the child elements with this local name.
pub fn children<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> impl Iterator<Item = Node<'a, 'i>> + Send {
    node.children().filter(move |child| child.is_element() && child.tag_name().name() == name)
}

/// Returns the first child element with this local name.
pub fn child<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> Option<Node<'a, 'i>> {
    children(node, name).next()
}

/// Returns the only child with this local name. Duplicates are an error, because one could be verified and
/// the other read.
pub fn only<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> Result<Node<'a, 'i>, Invalid> {
    let mut found = children(node, name);
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        _ => invalid(format!("ожидается ровно один элемент {name}")),
    }
}

/// Returns an element's own text, joined and trimmed. Comments are unsigned, so they must not truncate it.
pub fn text(node: Node<'_, '_>) -> String {
    let pieces = node.children().filter(Node::is_text).filter_map(|piece| piece.text());
    pieces.collect::<String>().trim().to_owned()
}

/// The text of the first child with this name; empty if there is none.
pub fn text_of(node: Node<'_, '_>, name: &'static str) -> String {
    child(node, name).map(text).unwrap_or_default()
}

/// An element's text as base64, which may be broken into lines.
pub fn binary(node: Node<'_, '_>) -> Result<Vec<u8>, Invalid> {
    let mut letters = text(node).into_bytes();
    letters.retain(|letter| !letter.is_ascii_whitespace());
    BASE64_STANDARD.decode(letters).or_else(|_| invalid(format!("{}: это не base64", node.tag_name().name())))
}

/// Escapes text for an element or a double-quoted attribute. Characters that XML forbids become spaces.
pub fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\r' => out.push_str("&#xd;"),
            '\t' | '\n' => out.push(letter),
            '\0'..'\u{20}' | '\u{fffe}' | '\u{ffff}' => out.push(' '),
            _ => out.push(letter),
        }
    }
    out
}

/// Collapses untrusted text to one line of at most `most` characters.
pub fn one_line(text: &str, most: usize) -> String {
    let words = text
        .split(|letter: char| letter.is_control() || letter.is_whitespace())
        .filter(|word| !word.is_empty());
    words.flat_map(|word| std::iter::once(' ').chain(word.chars())).skip(1).take(most).collect()
}
