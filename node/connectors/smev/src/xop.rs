//! Restores the XML that SMEV signed from an XOP package (W3C, "XML-binary Optimized Packaging", section 3.2).
//! SMEV sends every `base64Binary` as a MIME part, and its digests cover the base64 that each part replaced.

use crate::xml::{self, Invalid, invalid};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use okno_mtom::Parts;
use roxmltree::Node;
use std::collections::BTreeSet;

const XOP: &str = "http://www.w3.org/2004/08/xop/include";
/// The most characters of a reference that an error quotes.
const HREF_MAX: usize = 100;

/// Splits an HTTP body into its parts, and restores the envelope if the body is an XOP package.
pub fn unpack(content_type: &str, body: &Bytes) -> Result<Parts, Invalid> {
    let mut parts = Parts::of(content_type, body).map_err(|error| Invalid(error.to_string()))?;
    if okno_mtom::is_multipart(content_type) {
        resolve(&mut parts)?;
    }
    Ok(parts)
}

/// Replaces each `xop:Include` of the envelope with the unbroken base64 of its part. The contents of attachments
/// stay references, because no XML signature covers them and they may be large. Every reference must name a part
/// of its own, which also bounds the size of the result.
fn resolve(parts: &mut Parts) -> Result<(), Invalid> {
    if memchr::memmem::find(&parts.envelope, XOP.as_bytes()).is_none() {
        return Ok(());
    }
    let source = parts.envelope.clone();
    let document = xml::parse(&source)?;
    let (mut resolved, mut copied, mut used) = (Vec::with_capacity(source.len()), 0, BTreeSet::new());
    for include in document.descendants().filter(|node| node.has_tag_name((XOP, "Include"))) {
        let href = include.attribute("href").unwrap_or_default();
        let (Some(place), Some(bytes)) = (parts.position(href), parts.part(href)) else {
            return invalid(format!("MTOM: в сообщении нет части {}", xml::one_line(href, HREF_MAX)));
        };
        if !used.insert(place) {
            return invalid(format!("MTOM: на часть {} ссылаются дважды", xml::one_line(href, HREF_MAX)));
        }
        let range = include.range();
        if range.start < copied || !is_only_child(include) {
            return invalid("MTOM: ссылка на часть должна быть единственным содержимым элемента");
        }
        if !is_attachment_content(include) {
            // Indentation around the reference is not part of the value.
            resolved.extend_from_slice(source[copied..range.start].trim_ascii_end());
            resolved.extend_from_slice(BASE64_STANDARD.encode(bytes).as_bytes());
            copied = source.len() - source[range.end..].trim_ascii_start().len();
        }
    }
    resolved.extend_from_slice(&source[copied..]);
    parts.envelope = Bytes::from(resolved);
    Ok(())
}

fn is_only_child(include: Node<'_, '_>) -> bool {
    let is_blank =
        |node: Node<'_, '_>| node.is_text() && node.text().is_some_and(|text| text.trim().is_empty());
    include
        .parent_element()
        .is_some_and(|parent| parent.children().all(|node| node == include || is_blank(node)))
}

/// Returns true for a reference at `Envelope/Body/*/*/AttachmentContentList/AttachmentContent/Content`.
fn is_attachment_content(include: Node<'_, '_>) -> bool {
    let path: Vec<&str> =
        include.ancestors().filter(Node::is_element).map(|node| node.tag_name().name()).collect();
    matches!(path[..], [_, "Content", "AttachmentContent", "AttachmentContentList", _, _, "Body", "Envelope"])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Resolves a message whose `@name@` marks become references. Its parts are `a` and `b`.
    fn resolved(message: &str) -> Result<String, Invalid> {
        let reference = |text: String, name: &str| {
            text.replace(&format!("@{name}@"), &format!("<x:Include xmlns:x='{XOP}' href='cid:{name}'/>"))
        };
        let message = ["a", "%61", "b", "c"].into_iter().fold(message.to_owned(), reference);
        let body = format!(
            "--m\r\n\r\n<Envelope><Body><R><M>{message}</M></R></Body></Envelope>\r\n\
             --m\r\nContent-ID: <a>\r\n\r\none\r\n--m\r\nContent-ID: <b>\r\n\r\ntwo\r\n--m--"
        );
        unpack("multipart/related; boundary=m", &Bytes::from(body))
            .map(|parts| String::from_utf8(parts.envelope.to_vec()).unwrap())
    }

    #[test]
    fn parts_become_base64_except_the_contents_of_attachments() {
        let list = "<AttachmentContentList><AttachmentContent><Content>@b@</Content></AttachmentContent>\
                    </AttachmentContentList>";
        let beside = resolved(&format!("<S>\r\n  @a@\n</S>{list}")).unwrap();
        assert!(beside.contains("<S>b25l</S>") && beside.contains("href='cid:b'"), "{beside}");
        let signed = resolved(&format!("<S>{list}</S>")).unwrap();
        assert!(signed.contains("<Content>dHdv</Content>"), "{signed}");
    }

    #[test]
    fn a_reference_needs_a_part_and_an_element_of_its_own() {
        for (message, why) in [
            ("<S>@c@</S>", "нет части cid:c"),
            ("<S>@a@</S><T>@%61@</T>", "дважды"),
            ("<S>AAAA@a@</S>", "единственным"),
            ("<S>@a@@b@</S>", "единственным"),
        ] {
            let error = resolved(message).unwrap_err().0;
            assert!(error.contains(why), "{message}: {error}");
        }
    }
}
