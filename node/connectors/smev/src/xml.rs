//! XML from outside, within bounds: UTF-8, no DTD and so no entities, not deep, not many nodes.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use roxmltree::{Document, Node, ParsingOptions};

/// Elements within elements. The deepest known answer, an extract from EGRUL, has about twenty.
pub const DEPTH_MAX: usize = 100;
/// Nodes of one document.
pub const NODES_MAX: u32 = 1_000_000;
/// Attributes and declarations of one element, and namespaces in scope: the parser compares each with each.
pub const ATTRIBUTES_MAX: usize = 256;

/// What is wrong with something that came, for people, in Russian.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Wrong(pub String);

pub(crate) fn wrong<T>(why: impl Into<String>) -> Result<T, Wrong> {
    Err(Wrong(why.into()))
}

/// The caller bounds the size.
pub fn parse(bytes: &[u8]) -> Result<Document<'_>, Wrong> {
    let text = std::str::from_utf8(bytes).or_else(|_| wrong("текст не в кодировке UTF-8"))?;
    measure(text)?;
    let options = ParsingOptions { allow_dtd: false, nodes_limit: NODES_MAX, ..ParsingOptions::default() };
    Document::parse_with_options(text, options).or_else(|error| wrong(format!("это не XML: {error}")))
}

/// Judges depth and attributes before a tree is built. What is not well-formed is left to the parser.
fn measure(mut rest: &str) -> Result<(), Wrong> {
    // Of each open element: the declarations in scope.
    let mut open: Vec<usize> = Vec::new();
    while let Some((_, tag)) = rest.split_once('<') {
        let skipped = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>"), ("/", ">")];
        if let Some((inner, end)) =
            skipped.into_iter().find_map(|(start, end)| Some((tag.strip_prefix(start)?, end)))
        {
            if end == ">" {
                open.pop();
            }
            rest = inner.split_once(end).map_or("", |(_, after)| after);
            continue;
        }
        if tag.starts_with('!') {
            return wrong("DTD и сущности не принимаются");
        }
        let (mut attributes, mut declared) = (0, open.last().copied().unwrap_or(0));
        rest = tag;
        while let Some(at) = rest.find(['>', '"', '\'']) {
            let (before, sign, after) = (&rest[..at], char::from(rest.as_bytes()[at]), &rest[at + 1..]);
            rest = after;
            if sign == '>' {
                if !before.ends_with('/') {
                    open.push(declared);
                }
                break;
            }
            attributes += 1;
            declared += usize::from(before.contains("xmlns:"));
            rest = after.split_once(sign).map_or("", |(_, after)| after);
        }
        if open.len() > DEPTH_MAX || attributes.max(declared) > ATTRIBUTES_MAX {
            return wrong(format!("вложенность больше {DEPTH_MAX} или больше {ATTRIBUTES_MAX} атрибутов"));
        }
    }
    Ok(())
}

/// The elements within one that have this local name.
pub fn children<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> impl Iterator<Item = Node<'a, 'i>> + Send {
    node.children().filter(move |child| child.is_element() && child.tag_name().name() == name)
}

/// The first of them.
pub fn child<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> Option<Node<'a, 'i>> {
    children(node, name).next()
}

/// The only one of them: with two, one reader would check what another does not read.
pub fn only<'a, 'i>(node: Node<'a, 'i>, name: &'static str) -> Result<Node<'a, 'i>, Wrong> {
    let mut found = children(node, name);
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        _ => wrong(format!("ожидается ровно один элемент {name}")),
    }
}

/// All of an element's own text, trimmed. Comments are not signed, so they must not cut it short.
pub fn text(node: Node<'_, '_>) -> String {
    let pieces = node.children().filter(Node::is_text).filter_map(|piece| piece.text());
    pieces.collect::<String>().trim().to_owned()
}

/// The text of the first child with this name; empty if there is none.
pub fn text_of(node: Node<'_, '_>, name: &'static str) -> String {
    child(node, name).map(text).unwrap_or_default()
}

/// An element's text as base64, which may be broken into lines.
pub fn binary(node: Node<'_, '_>) -> Result<Vec<u8>, Wrong> {
    let mut letters = text(node).into_bytes();
    letters.retain(|letter| !letter.is_ascii_whitespace());
    BASE64_STANDARD.decode(letters).or_else(|_| wrong(format!("{}: это не base64", node.tag_name().name())))
}

/// A text as it may stand in an element or between double quotes. What XML cannot carry becomes a space.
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

/// At most so many characters of a text that others wrote, on one line.
pub fn line(text: &str, most: usize) -> String {
    let words = text
        .split(|letter: char| letter.is_control() || letter.is_whitespace())
        .filter(|word| !word.is_empty());
    words.flat_map(|word| std::iter::once(' ').chain(word.chars())).skip(1).take(most).collect()
}
