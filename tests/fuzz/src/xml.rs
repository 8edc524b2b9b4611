//! Properties of the check that precedes the parsing of XML.

use okno_text::xml::{ATTRIBUTES_MAX, DEPTH_MAX, check_limits};

pub fn check(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let _ = check_limits(&text);
    // The wrapper lets a short input reach the limit of depth. The input is too short to reach that of attributes.
    let text = String::from_iter(text.chars().take(ATTRIBUTES_MAX * 2));
    let text = ["<w>".repeat(DEPTH_MAX - 1), text, "</w>".repeat(DEPTH_MAX - 1)].concat();
    let Ok(document) = roxmltree::Document::parse(&text) else { return };
    let opened =
        document.descendants().filter(|node| node.is_element() && !text[node.range()].ends_with("/>"));
    let depth = opened.skip(DEPTH_MAX - 2).map(|node| node.ancestors().count() - 1).max();
    assert_eq!(check_limits(&text).is_ok(), depth <= Some(DEPTH_MAX), "the parser finds the same depth");
}
