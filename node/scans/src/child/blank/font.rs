//! Measures text in the host's DejaVu Sans, and embeds the glyphs that were used.

use super::{compressed, numbers};
use crate::host::FONT_PATHS;
use lopdf::{Dictionary, Document, Object, ObjectId, dictionary};
use std::{collections::BTreeMap, io};
use subsetter::GlyphRemapper;
use ttf_parser::{Face, GlyphId};

/// The font's name in a page's resources.
pub const NAME: &str = "Values";
/// The horizontal scale of the text. DejaVu Sans is wider than the fonts for which blanks are designed.
pub const NARROWING: f64 = 0.88;
/// PDF requires a prefix of six capitals in the name of a subset.
const BASE_NAME: &str = "OKNOAA+DejaVuSans";

pub fn read() -> io::Result<Vec<u8>> {
    let found = FONT_PATHS.iter().find_map(|path| std::fs::read(path).ok());
    found.ok_or_else(|| io::Error::other("the font DejaVu Sans (package fonts-dejavu-core) is not installed"))
}

pub struct Font<'a> {
    file: &'a [u8],
    face: Face<'a>,
    glyphs: GlyphRemapper,
    /// The character of each used glyph, by its id in the subset.
    used: BTreeMap<u16, char>,
}

impl<'a> Font<'a> {
    pub fn parse(file: &'a [u8]) -> io::Result<Self> {
        let face = Face::parse(file, 0).map_err(|error| io::Error::other(format!("the font: {error}")))?;
        Ok(Self { file, face, glyphs: GlyphRemapper::new(), used: BTreeMap::new() })
    }

    /// Returns the text with single spaces between words. A character that the font lacks is replaced by its
    /// code, so that it does not vanish.
    pub fn printable(&self, text: &str) -> Vec<char> {
        let lines = text.trim().lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        let mut letters = Vec::new();
        for letter in lines.collect::<Vec<_>>().join("\n").chars() {
            if letter == '\n' || self.face.glyph_index(letter).is_some() {
                letters.push(letter);
            } else {
                letters.extend(format!("[U+{:04X}]", u32::from(letter)).chars());
            }
        }
        letters
    }

    fn in_ems(&self, units: impl Into<f64>) -> f64 {
        units.into() / f64::from(self.face.units_per_em())
    }

    fn advance(&self, glyph: GlyphId) -> f64 {
        self.in_ems(self.face.glyph_hor_advance(glyph).unwrap_or(0))
    }

    /// Returns the width of a character at a font size of one point.
    pub fn width(&self, letter: char) -> f64 {
        self.advance(self.face.glyph_index(letter).unwrap_or_default()) * NARROWING
    }

    /// Returns the text as a PDF string of glyph ids, and adds its glyphs to the subset.
    pub fn encode(&mut self, text: &[char]) -> String {
        let mut encoded = String::from("<");
        for letter in text {
            let id = self.glyphs.remap(self.face.glyph_index(*letter).unwrap_or_default().0);
            self.used.entry(id).or_insert(*letter);
            encoded.push_str(&format!("{id:04X}"));
        }
        encoded + ">"
    }

    /// Returns the CMap that lets readers search and copy the text.
    fn to_unicode(&self) -> String {
        let mut map = String::from(
            "/CIDInit /ProcSet findresource begin\n12 dict begin\nbegincmap\n\
             /CIDSystemInfo << /Registry (Adobe) /Ordering (UCS) /Supplement 0 >> def\n\
             /CMapName /Adobe-Identity-UCS def\n/CMapType 2 def\n\
             1 begincodespacerange\n<0000> <FFFF>\nendcodespacerange\n",
        );
        for (id, letter) in &self.used {
            let units: Vec<String> =
                letter.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("{unit:04X}")).collect();
            map.push_str(&format!("1 beginbfchar\n<{id:04X}> <{}>\nendbfchar\n", units.concat()));
        }
        map + "endcmap\nCMapName currentdict /CMap defineresource pop\nend\nend\n"
    }

    /// Adds the subset to a document, and returns the font's object.
    pub fn embed(self, document: &mut Document) -> io::Result<ObjectId> {
        let subset = subsetter::subset(self.file, 0, &self.glyphs)
            .map_err(|error| io::Error::other(format!("the font: {error}")))?;
        let file = document.add_object(compressed(dictionary! { "Length1" => subset.len() as i64 }, subset));
        let scaled = |units: i16| (self.in_ems(units) * 1_000.0).round();
        let bounds = self.face.global_bounding_box();
        let descriptor = document.add_object(dictionary! {
            "Type" => "FontDescriptor",
            "FontName" => BASE_NAME,
            "Flags" => 4,
            "FontBBox" => numbers([bounds.x_min, bounds.y_min, bounds.x_max, bounds.y_max].map(scaled)),
            "ItalicAngle" => 0,
            "Ascent" => scaled(self.face.ascender()) as i64,
            "Descent" => scaled(self.face.descender()) as i64,
            "CapHeight" => 729,
            "StemV" => 80,
            "FontFile2" => file,
        });
        let width = |glyph| Object::Real(self.advance(GlyphId(glyph)) * 1_000.0);
        let widths: Vec<Object> = self.glyphs.remapped_gids().map(width).collect();
        let glyphs = document.add_object(dictionary! {
            "Type" => "Font",
            "Subtype" => "CIDFontType2",
            "BaseFont" => BASE_NAME,
            "CIDSystemInfo" => dictionary! {
                "Registry" => Object::string_literal("Adobe"),
                "Ordering" => Object::string_literal("Identity"),
                "Supplement" => 0,
            },
            "FontDescriptor" => descriptor,
            "CIDToGIDMap" => "Identity",
            "W" => vec![Object::Integer(0), Object::Array(widths)],
        });
        let to_unicode = document.add_object(compressed(Dictionary::new(), self.to_unicode().into_bytes()));
        Ok(document.add_object(dictionary! {
            "Type" => "Font",
            "Subtype" => "Type0",
            "BaseFont" => BASE_NAME,
            "Encoding" => "Identity-H",
            "DescendantFonts" => vec![Object::Reference(glyphs)],
            "ToUnicode" => to_unicode,
        }))
    }
}
