//! The region's name, emblem, colours and contacts, and the checks that keep them readable and harmless.

use okno_settings::Colour;
use sha2::{Digest, Sha256};
use std::{
    fs::File,
    io::Read,
    path::{Path, PathBuf},
};

/// The maximum size of an emblem. With it, the first visit to a public page stays within 50 KB.
const EMBLEM_BYTES_MAX: usize = 20 * 1024;
/// The maximum width and height of a PNG emblem, because a small file can unpack into a huge picture.
const EMBLEM_PIXELS_MAX: u32 = 1_024;
/// The maximum number of nodes in an SVG emblem, which also bounds the parser's recursion.
const SVG_NODES_MAX: u32 = 600;
/// The SVG elements that run code, embed documents, lead elsewhere or change attributes later.
const SVG_REFUSED: [&str; 8] =
    ["script", "foreignobject", "iframe", "embed", "object", "a", "set", "animate"];

/// What a region sets about its pages. An empty value selects the default, or is not displayed.
#[derive(Debug, Clone, Default)]
pub struct Brand {
    pub name: String,
    pub name_en: String,
    pub tagline: String,
    pub emblem: Option<PathBuf>,
    pub colour: Option<Colour>,
    pub accent: Option<Colour>,
    pub phone: String,
    pub email: String,
    pub address: String,
}

impl Brand {
    /// Returns the style rule that replaces the default colours.
    pub(crate) fn style(&self) -> String {
        let main = self.colour.map(|colour| {
            let (dark, tint) = (colour.mixed(0, 25), colour.mixed(255, 92));
            format!("--blue:{colour};--blue-dark:{dark};--tint:{tint};")
        });
        let accent = self.accent.map(|accent| format!("--accent:{accent};"));
        format!(":root{{{}{}}}", main.unwrap_or_default(), accent.unwrap_or_default())
    }
}

/// An emblem that has passed the checks.
#[derive(Debug, Clone)]
pub struct Emblem {
    /// The file name under `/assets/`, which contains a digest of the content.
    pub(crate) name: String,
    pub(crate) content_type: &'static str,
    pub(crate) bytes: Vec<u8>,
}

impl Emblem {
    /// Reads a PNG or SVG file. The error says what is wrong and what to do.
    pub fn read(path: &Path) -> Result<Self, String> {
        // Opening a pipe or a device could block.
        if !path.metadata().map_err(|error| error.to_string())?.is_file() {
            return Err("expected a PNG or SVG file".to_owned());
        }
        let mut bytes = Vec::new();
        let read =
            File::open(path).and_then(|file| file.take(EMBLEM_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
        read.map_err(|error| error.to_string())?;
        Self::of(bytes)
    }

    fn of(bytes: Vec<u8>) -> Result<Self, String> {
        if bytes.len() > EMBLEM_BYTES_MAX {
            return Err(format!(
                "expected at most {} KiB, because every visitor loads it: save it as a PNG about 112 pixels high",
                EMBLEM_BYTES_MAX / 1024
            ));
        }
        let (extension, content_type) = if bytes.starts_with(b"\x89PNG\r\n\x1a\n") {
            check_png(&bytes)?;
            ("png", "image/png")
        } else {
            check_svg(&bytes)?;
            ("svg", "image/svg+xml")
        };
        let digest = hex::encode(&Sha256::digest(&bytes)[..4]);
        Ok(Self { name: format!("emblem-{digest}.{extension}"), content_type, bytes })
    }
}

fn check_png(bytes: &[u8]) -> Result<(), String> {
    let number = |at: usize| Some(u32::from_be_bytes(bytes.get(at..at + 4)?.try_into().ok()?));
    let whole = bytes.get(12..16) == Some(b"IHDR".as_slice()) && bytes.windows(4).any(|four| four == b"IEND");
    let Some((width, height)) = number(16).zip(number(20)).filter(|_| whole) else {
        return Err("the PNG file is damaged or incomplete".to_owned());
    };
    if ![width, height].iter().all(|side| (1..=EMBLEM_PIXELS_MAX).contains(side)) {
        return Err(format!("expected at most {EMBLEM_PIXELS_MAX} pixels a side, found {width}×{height}"));
    }
    Ok(())
}

fn check_svg(bytes: &[u8]) -> Result<(), String> {
    const EXPECTED: &str = "expected a PNG file, or an SVG file in UTF-8";
    let text = std::str::from_utf8(bytes).map_err(|_| EXPECTED)?;
    if text.contains("<!ENTITY") {
        return Err("the SVG file declares entities: save it as plain SVG, or as a PNG".to_owned());
    }
    let options =
        roxmltree::ParsingOptions { allow_dtd: true, nodes_limit: SVG_NODES_MAX, ..Default::default() };
    let document = roxmltree::Document::parse_with_options(text, options)
        .map_err(|error| format!("{EXPECTED}: {error}"))?;
    if !document.root_element().has_tag_name(("http://www.w3.org/2000/svg", "svg")) {
        return Err(format!("{EXPECTED}: its root is not <svg xmlns=\"http://www.w3.org/2000/svg\">"));
    }
    let refuse = |what: String| Err(format!("the SVG file has {what}: remove that, or save it as a PNG"));
    for node in document.descendants() {
        let name = node.tag_name().name().to_ascii_lowercase();
        if SVG_REFUSED.contains(&name.as_str()) {
            return refuse(format!("a script or other active content (<{name}>)"));
        }
        if node.is_pi() || (node.is_text() && node.text().is_some_and(loads_a_file)) {
            return refuse("a reference to another file".to_owned());
        }
        for attribute in node.attributes() {
            let (key, value) = (attribute.name().to_ascii_lowercase(), attribute.value().trim());
            if key.starts_with("on") {
                return refuse(format!("a script ({key})"));
            }
            let embedded = value.starts_with('#') || value.starts_with("data:image/png");
            if (key == "href" && !embedded) || loads_a_file(value) {
                return refuse(format!("a reference to another file ({key})"));
            }
        }
    }
    Ok(())
}

/// Returns true if a piece of CSS refers to anything outside its own document.
fn loads_a_file(style: &str) -> bool {
    let style = style.to_ascii_lowercase();
    let is_outside = |rest: &str| !rest.trim_start_matches([' ', '"', '\'']).starts_with('#');
    style.contains("@import") || style.split("url(").skip(1).any(is_outside)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn svg(inner: &str) -> Vec<u8> {
        format!("<svg xmlns='http://www.w3.org/2000/svg'>{inner}</svg>").into_bytes()
    }

    fn png(side: u32) -> Vec<u8> {
        let side = side.to_be_bytes();
        [b"\x89PNG\r\n\x1a\n\0\0\0\x0dIHDR".as_slice(), side.as_slice(), side.as_slice(), b"IEND".as_slice()]
            .concat()
    }

    #[test]
    fn an_emblem_is_a_small_picture_and_nothing_else() {
        let plain = svg("<path id='a' fill='url(#b)' d='M0 0h9v9z'/><use href='#a'/>");
        assert_eq!(Emblem::of(plain).unwrap().content_type, "image/svg+xml");
        assert_eq!(Emblem::of(png(112)).unwrap().content_type, "image/png");
        for (bytes, reason) in [
            (vec![b' '; EMBLEM_BYTES_MAX + 1], "at most 20 KiB"),
            (png(30_000), "30000×30000"),
            (png(112)[..20].to_vec(), "damaged"),
            (b"\xff\xd8\xff\xe0".to_vec(), "expected a PNG"),
            (Vec::new(), "expected a PNG"),
            (b"<html/>".to_vec(), "its root"),
            (svg(&"<g>".repeat(5_000)), "expected a PNG"),
            (svg("<script>alert(1)</script>"), "<script>"),
            (svg("<g onLoad='alert(1)'/>"), "a script (onload)"),
            (svg("<image href='https://other.example/a.png'/>"), "another file"),
            (svg("<style>g { fill: URL( 'a.svg') }</style>"), "another file"),
        ] {
            let refusal = Emblem::of(bytes).unwrap_err();
            assert!(refusal.contains(reason), "{refusal} lacks {reason}");
        }
    }
}
