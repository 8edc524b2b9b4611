//! XML canonicalisation for signing (the SMEV transform, and exclusive canonical XML for `SignedInfo`), and
//! helpers for reading a tree.

use roxmltree::Node;
use std::fmt::Write;

/// The reference implementation writes long texts in chunks of this many UTF-16 units, and handles short ones
/// differently.
const PIECE: usize = 512;
const LONG_TEXT: usize = 12;
const XML_NAMESPACE: &str = "http://www.w3.org/XML/1998/namespace";
/// Deeper documents are refused: both walks recurse.
const DEPTH_MAX: usize = 128;

/// Applies `urn://smev-gov-ru/xmldsig/transform` to an element. Like the reference implementation, it fails
/// on elements without a namespace and on `xml:` attributes.
pub fn transform(element: Node<'_, '_>) -> Result<String, String> {
    let mut walk =
        Transform { out: String::with_capacity(element.range().len()), scope: Vec::new(), last: 0 };
    walk.element(element, 0)?;
    Ok(walk.out)
}

struct Transform<'a> {
    out: String,
    scope: Vec<(&'a str, u32)>,
    last: u32,
}

impl<'a> Transform<'a> {
    fn number(&mut self, namespace: &'a str) -> u32 {
        if let Some((_, number)) = self.scope.iter().find(|(known, _)| *known == namespace) {
            return *number;
        }
        self.last += 1;
        self.scope.push((namespace, self.last));
        self.last
    }

    fn element(&mut self, element: Node<'a, '_>, depth: usize) -> Result<(), String> {
        let name = element.tag_name().name();
        if depth > DEPTH_MAX {
            return Err(format!("{name} stands deeper than {DEPTH_MAX}"));
        }
        let namespace = element.tag_name().namespace().filter(|namespace| !namespace.is_empty());
        let outer = self.scope.len();
        let own = self.number(namespace.ok_or_else(|| format!("{name} has no namespace"))?);
        let mut attributes: Vec<_> = element.attributes().collect();
        attributes.sort_by_key(|a| (a.namespace().is_none(), a.namespace(), a.name()));
        let mut written = String::new();
        for attribute in attributes {
            written.push(' ');
            match attribute.namespace() {
                Some(XML_NAMESPACE) => return Err(format!("xml:{} cannot be signed", attribute.name())),
                Some(namespace) => _ = write!(written, "ns{}:", self.number(namespace)),
                None => {}
            }
            _ = write!(written, "{}=\"{}\"", attribute.name(), value(attribute.value(), false));
        }
        _ = write!(self.out, "<ns{own}:{name}");
        for (namespace, number) in &self.scope[outer..] {
            _ = write!(self.out, " xmlns:ns{number}=\"{}\"", value(namespace, false));
        }
        self.out.push_str(&written);
        self.out.push('>');
        // Canonicalisation runs first and removes comments, so the texts around a comment are joined.
        let mut text = String::new();
        for child in element.children() {
            if child.is_text() {
                text.push_str(child.text().unwrap_or_default());
            } else if child.is_element() {
                self.text(&std::mem::take(&mut text));
                self.element(child, depth + 1)?;
            }
        }
        self.text(&text);
        _ = write!(self.out, "</ns{own}:{name}>");
        self.scope.truncate(outer);
        Ok(())
    }

    fn text(&mut self, text: &str) {
        if text.bytes().all(|byte| byte <= b' ') {
            return;
        }
        if !text.as_bytes().iter().any(|byte| matches!(byte, b'<' | b'>' | b'&' | b'\r' | 0x7f | 0xc2)) {
            return self.out.push_str(text);
        }
        let long = text.encode_utf16().nth(LONG_TEXT - 1).is_some();
        let (mut unit, mut before, mut escaped) = (0, ' ', false);
        for letter in text.chars() {
            let after_escape = std::mem::replace(&mut escaped, true);
            match letter {
                '<' => self.out.push_str("&lt;"),
                '&' => self.out.push_str("&amp;"),
                '>' if unit % PIECE == 0 || before == ']' || (long && after_escape) => {
                    self.out.push_str("&gt;")
                }
                '\r' | '\u{7f}'..='\u{9f}' => _ = write!(self.out, "&#x{:x};", u32::from(letter)),
                _ => {
                    self.out.push(letter);
                    escaped = false;
                }
            }
            unit += letter.len_utf16();
            before = letter;
        }
    }
}

/// Escapes an attribute value. Canonical XML uses capital hexadecimal digits; the transform does not.
fn value(text: &str, capitals: bool) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '"' => out.push_str("&quot;"),
            '\t' | '\n' | '\r' if capitals => _ = write!(out, "&#x{:X};", u32::from(letter)),
            '\t' | '\n' | '\r' => _ = write!(out, "&#x{:x};", u32::from(letter)),
            _ => out.push(letter),
        }
    }
    out
}

/// Exclusive canonical XML 1.0 without comments and without a list of inclusive prefixes.
pub fn canonical(element: Node<'_, '_>) -> Result<String, String> {
    let mut out = String::new();
    exclusive(element, &[("", "")], 0, &mut out)?;
    Ok(out)
}

fn exclusive<'a>(
    element: Node<'a, '_>,
    outer: &[(&'a str, &'a str)],
    depth: usize,
    out: &mut String,
) -> Result<(), String> {
    if depth > DEPTH_MAX {
        return Err(format!("deeper than {DEPTH_MAX}"));
    }
    // The parsed tree has no prefixes, so take them from the source text.
    let source = element.document().input_text();
    let tag = &source[element.range().start + 1..];
    let name = tag.split([' ', '\t', '\r', '\n', '/', '>']).next().unwrap_or_default();
    let prefix = |name: &'a str| name.split_once(':').map_or("", |(prefix, _)| prefix);
    let mut attributes: Vec<_> = element.attributes().collect();
    attributes.sort_by_key(|a| (a.namespace(), a.name()));
    let mut used = vec![(prefix(name), element.tag_name().namespace().unwrap_or_default())];
    used.extend(attributes.iter().filter_map(|a| Some((prefix(&source[a.range_qname()]), a.namespace()?))));
    used.sort_unstable();
    used.dedup();
    let mut scope = outer.to_vec();
    _ = write!(out, "<{name}");
    for pair in used {
        if pair.0 != "xml" && outer.iter().rfind(|known| known.0 == pair.0) != Some(&pair) {
            let colon = if pair.0.is_empty() { "" } else { ":" };
            _ = write!(out, " xmlns{colon}{}=\"{}\"", pair.0, value(pair.1, true));
            scope.push(pair);
        }
    }
    for attribute in attributes {
        _ = write!(out, " {}=\"{}\"", &source[attribute.range_qname()], value(attribute.value(), true));
    }
    out.push('>');
    for child in element.children() {
        if child.is_element() {
            exclusive(child, &scope, depth + 1, out)?;
        } else if child.is_text() {
            let text = child.text().unwrap_or_default();
            let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
            out.push_str(&text.replace('\r', "&#xD;"));
        } else if let Some(instruction) = child.pi() {
            let data = instruction.value.map(|data| format!(" {data}")).unwrap_or_default();
            _ = write!(out, "<?{}{data}?>", instruction.target);
        }
    }
    _ = write!(out, "</{name}>");
    Ok(())
}

/// Escapes text for an XML or HTML element or attribute.
pub fn escape(text: &str) -> String {
    value(text, false).replace('>', "&gt;")
}

/// The first child of this local name.
pub fn child<'a, 'i>(parent: Node<'a, 'i>, name: &str) -> Option<Node<'a, 'i>> {
    parent.children().find(|node| node.tag_name().name() == name)
}

/// Iterates over all descendants with this local name.
pub fn all<'a, 'i>(top: Node<'a, 'i>, name: &'static str) -> impl Iterator<Item = Node<'a, 'i>> {
    top.descendants().filter(move |node| node.tag_name().name() == name)
}

/// The trimmed text of the first child of this name; empty if there is none.
pub fn text<'a>(parent: Node<'a, '_>, name: &str) -> &'a str {
    child(parent, name).and_then(|node| node.text()).unwrap_or_default().trim()
}

/// Like [`text`], but searches at any depth.
pub fn deep_text<'a>(top: Node<'a, '_>, name: &'static str) -> &'a str {
    all(top, name).next().and_then(|node| node.text()).unwrap_or_default().trim()
}

/// Returns the current time as `xs:dateTime` in Moscow time, as government systems write it.
pub fn now() -> String {
    let moscow = jiff::tz::Offset::constant(3).to_datetime(jiff::Timestamp::now());
    format!("{moscow:.3}+03:00")
}
