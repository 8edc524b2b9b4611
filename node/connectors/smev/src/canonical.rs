//! XML canonicalisation, which produces the bytes that are digested and signed. Both algorithms recurse;
//! [`crate::xml::parse`] has bounded the depth.

use crate::xml::{Invalid, invalid};
use roxmltree::{NS_XML_URI, Node};
use std::fmt::Write;

/// The length, in UTF-16 units, from which the reference implementation's writer (Woodstox) escapes text
/// differently. It writes in chunks of `PIECE` units.
const LONG_TEXT: usize = 12;
const PIECE: usize = 512;

/// Applies `urn://smev-gov-ru/xmldsig/transform` to an element. Exclusive canonicalisation beforehand would
/// not change the result.
pub fn transform(element: Node<'_, '_>) -> Result<String, Invalid> {
    let mut walk =
        Transform { out: String::with_capacity(element.range().len() + 256), scope: Vec::new(), last: 0 };
    walk.element(element)?;
    Ok(walk.out)
}

struct Transform<'a> {
    out: String,
    /// The namespaces in scope, each with the number in its generated prefix.
    scope: Vec<(&'a str, u32)>,
    last: u32,
}

// Writing to a `String` cannot fail, so the results of `write!` are ignored.
impl<'a> Transform<'a> {
    fn number(&mut self, namespace: &'a str) -> u32 {
        if let Some((_, number)) = self.scope.iter().find(|(known, _)| *known == namespace) {
            return *number;
        }
        self.last += 1;
        self.scope.push((namespace, self.last));
        self.last
    }

    fn element(&mut self, element: Node<'a, '_>) -> Result<(), Invalid> {
        let (outer, name) = (self.scope.len(), element.tag_name().name());
        let Some(namespace) = element.tag_name().namespace().filter(|namespace| !namespace.is_empty()) else {
            return invalid(format!("элемент {name} без пространства имён нельзя подписать"));
        };
        let own = self.number(namespace);
        let mut attributes: Vec<_> = element.attributes().collect();
        // Java compares strings by their UTF-16 units.
        let order = |a: &str, b: &str| a.encode_utf16().cmp(b.encode_utf16());
        attributes.sort_by(|a, b| {
            let (one, other) = (a.namespace(), b.namespace());
            let qualified_first = one.is_none().cmp(&other.is_none());
            let by_namespace = order(one.unwrap_or_default(), other.unwrap_or_default());
            qualified_first.then(by_namespace).then_with(|| order(a.name(), b.name()))
        });
        let mut written = String::new();
        for attribute in attributes {
            written.push(' ');
            match attribute.namespace() {
                Some(NS_XML_URI) => return invalid("атрибуты xml: нельзя подписать"),
                Some(namespace) => {
                    let _ = write!(written, "ns{}:", self.number(namespace));
                }
                None => {}
            }
            written.push_str(attribute.name());
            value(&mut written, attribute.value(), ["&#x9;", "&#xa;", "&#xd;"]);
        }
        let _ = write!(self.out, "<ns{own}:{name}");
        for (namespace, number) in &self.scope[outer..] {
            let _ = write!(self.out, " xmlns:ns{number}");
            value(&mut self.out, namespace, ["&#x9;", "&#xa;", "&#xd;"]);
        }
        let _ = write!(self.out, "{written}>");
        let mut text = String::new();
        for child in element.children() {
            if child.is_text() {
                text.push_str(child.text().unwrap_or_default());
            } else if child.is_element() {
                self.text(&std::mem::take(&mut text));
                self.element(child)?;
            }
        }
        self.text(&text);
        let _ = write!(self.out, "</ns{own}:{name}>");
        self.scope.truncate(outer);
        Ok(())
    }

    fn text(&mut self, text: &str) {
        if text.bytes().all(|byte| byte <= b' ') {
            return;
        }
        let long = text.encode_utf16().nth(LONG_TEXT - 1).is_some();
        let (mut units, mut before, mut escaped) = (0_usize, '\0', false);
        for letter in text.chars() {
            let first = units.is_multiple_of(PIECE);
            let mut escapes = true;
            match letter {
                '<' => self.out.push_str("&lt;"),
                '&' => self.out.push_str("&amp;"),
                '>' if first || before == ']' || (long && escaped) => self.out.push_str("&gt;"),
                '\r' | '\u{7f}'..='\u{9f}' => {
                    let _ = write!(self.out, "&#x{:x};", u32::from(letter));
                }
                _ => {
                    self.out.push(letter);
                    escapes = false;
                }
            }
            (units, before, escaped) = (units + letter.len_utf16(), letter, escapes);
        }
    }
}

/// Appends an attribute value as `="…"`, using the given references for tab, line feed and carriage return.
fn value(out: &mut String, value: &str, [tab, feed, back]: [&str; 3]) {
    out.push_str("=\"");
    for letter in value.chars() {
        match letter {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '"' => out.push_str("&quot;"),
            '\t' => out.push_str(tab),
            '\n' => out.push_str(feed),
            '\r' => out.push_str(back),
            _ => out.push(letter),
        }
    }
    out.push('"');
}

/// Applies Exclusive XML Canonicalization 1.0, without comments. `inclusive` is the `PrefixList`.
pub fn exclusive(element: Node<'_, '_>, inclusive: &str) -> String {
    let inclusive: Vec<&str> =
        inclusive.split_whitespace().map(|prefix| if prefix == "#default" { "" } else { prefix }).collect();
    let mut out = String::new();
    exclusive_element(element, &inclusive, &mut vec![("", "")], &mut out);
    out
}

/// Writes one element canonically. `rendered` holds the prefixes already declared by its ancestors in the
/// output, innermost last.
fn exclusive_element<'a>(
    element: Node<'a, '_>,
    inclusive: &[&'a str],
    rendered: &mut Vec<(&'a str, &'a str)>,
    out: &mut String,
) {
    // The parsed tree has no prefixes, so take them from the source text.
    let source: &'a str = element.document().input_text();
    let written_at =
        |at: usize| source[at..].split([' ', '\t', '\r', '\n', '/', '>', '=']).next().unwrap_or_default();
    let prefix = |name: &'a str| name.split_once(':').map_or("", |(prefix, _)| prefix);
    let name = written_at(element.range().start + 1);
    let mut attributes: Vec<_> =
        element.attributes().map(|one| (one, written_at(one.range().start))).collect();
    attributes.sort_by_key(|(one, _)| (one.namespace().unwrap_or_default(), one.name()));
    let of_attributes = attributes.iter().map(|(_, name)| prefix(name)).filter(|prefix| !prefix.is_empty());
    let mut used: Vec<&'a str> =
        of_attributes.chain([prefix(name)]).chain(inclusive.iter().copied()).collect();
    used.sort_unstable();
    used.dedup();
    let (outer, references) = (rendered.len(), ["&#x9;", "&#xA;", "&#xD;"]);
    let _ = write!(out, "<{name}");
    for prefix in used.into_iter().filter(|prefix| *prefix != "xml") {
        let found = element.lookup_namespace_uri((!prefix.is_empty()).then_some(prefix));
        let Some(namespace) = found.or(prefix.is_empty().then_some("")) else { continue };
        if rendered
            .iter()
            .rev()
            .find(|(known, _)| *known == prefix)
            .is_none_or(|(_, known)| *known != namespace)
        {
            let _ = write!(out, " xmlns{}{prefix}", if prefix.is_empty() { "" } else { ":" });
            value(out, namespace, references);
            rendered.push((prefix, namespace));
        }
    }
    for (attribute, name) in attributes {
        let _ = write!(out, " {name}");
        value(out, attribute.value(), references);
    }
    out.push('>');
    for child in element.children() {
        if child.is_element() {
            exclusive_element(child, inclusive, rendered, out);
        } else if let Some(instruction) = child.pi() {
            let data = instruction.value.map(|data| format!(" {data}")).unwrap_or_default();
            let _ = write!(out, "<?{}{data}?>", instruction.target);
        } else if child.is_text() {
            let text = child.text().unwrap_or_default().replace('&', "&amp;").replace('<', "&lt;");
            out.push_str(&text.replace('>', "&gt;").replace('\r', "&#xD;"));
        }
    }
    let _ = write!(out, "</{name}>");
    rendered.truncate(outer);
}
