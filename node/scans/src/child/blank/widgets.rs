//! Reads the fields of a fillable PDF, and finds the drawings that replace a page's annotations.

use super::geometry::{Geometry, Matrix, array, rectangle};
use crate::{
    blank::{Area, Entry, Style},
    child::{pdf::STREAM_BYTES_MAX, sniff},
};
use lopdf::{Dictionary, Document, Object, ObjectId};

/// The limit on the depth of the field tree.
const DEPTH_MAX: usize = 32;
/// The limit on the annotations that are read from one page.
const ANNOTATIONS_MAX: usize = 2_000;
/// The maximum length of a field's name, in characters.
const NAME_MAX: usize = 60;
// The flags of annotations and of fields (ISO 32000-1, tables 165, 226 and 228).
const HIDDEN: i64 = 1 << 1;
const PRINTED: i64 = 1 << 2;
const PUSH_BUTTON: i64 = 1 << 16;
const COMB: i64 = 1 << 24;

struct Annotation<'a> {
    document: &'a Document,
    own: &'a Dictionary,
}

impl<'a> Annotation<'a> {
    /// Returns an attribute of the annotation or of the nearest field above it.
    fn get(&self, key: &str) -> Option<&'a Object> {
        let document = self.document;
        let above =
            |node: &&'a Dictionary| node.get_deref(b"Parent", document).and_then(Object::as_dict).ok();
        let mut nodes = std::iter::successors(Some(self.own), above).take(DEPTH_MAX);
        nodes.find_map(|node| node.get_deref(key.as_bytes(), document).ok())
    }

    fn number(&self, key: &str) -> i64 {
        self.get(key).and_then(|value| value.as_i64().ok()).unwrap_or(0)
    }

    fn name(&self, key: &str) -> &'a [u8] {
        self.get(key).and_then(|value| value.as_name().ok()).unwrap_or_default()
    }

    fn text(&self, key: &str) -> Option<String> {
        lopdf::decode_text_string(self.get(key)?).ok().filter(|text| !text.trim().is_empty())
    }

    /// Returns the name and the area of a field that holds a value, on page `number`.
    fn field(&self, number: u32, geometry: &Geometry) -> Option<(String, Area)> {
        let (flags, length) = (self.number("Ff"), self.number("MaxLen"));
        let style = match self.name("FT") {
            b"Btn" if flags & PUSH_BUTTON == 0 => Style::Tick,
            b"Tx" if flags & COMB != 0 && (1..=100).contains(&length) => Style::Boxes(length as u32),
            b"Tx" | b"Ch" => Style::Text,
            _ => return None,
        };
        let [left, top, width, height] = geometry.displayed(rectangle(self.document, self.own, "Rect")?)?;
        let name = self.text("TU").or_else(|| self.text("T")).unwrap_or_default();
        let name = name.chars().filter(|letter| !letter.is_control()).take(NAME_MAX).collect();
        Some((name, Area { page: number, left, top, width, height, style, font_size: 10.0 }))
    }

    /// Returns the stream that draws the annotation in `state`, or its only one.
    fn appearance(&self, state: &[u8]) -> Option<ObjectId> {
        let normal = self.get("AP")?.as_dict().ok()?.get(b"N").ok()?;
        match self.document.dereference(normal).ok()? {
            (id, Object::Stream(_)) => id,
            (_, states) => states.as_dict().ok()?.get(state).ok()?.as_reference().ok(),
        }
    }
}

fn annotations<'a>(document: &'a Document, page: &'a Dictionary) -> impl Iterator<Item = Annotation<'a>> {
    let all = page.get_deref(b"Annots", document).and_then(Object::as_array).into_iter().flatten();
    all.take(ANNOTATIONS_MAX)
        .filter_map(move |one| {
            Some(Annotation { document, own: document.dereference(one).ok()?.1.as_dict().ok()? })
        })
        .filter(|one| one.number("F") & HIDDEN == 0)
}

/// Returns the names and areas of the fields on page `number`.
pub fn fields(
    document: &Document,
    page: &Dictionary,
    number: u32,
    geometry: &Geometry,
) -> Vec<(String, Area)> {
    annotations(document, page).filter_map(|one| one.field(number, geometry)).collect()
}

/// Returns the values that the blank's own text fields hold but leave to the viewer to draw, unless they are
/// under one of `areas`.
pub fn undrawn_values(
    document: &Document,
    page: &Dictionary,
    number: u32,
    geometry: &Geometry,
    areas: &[&Area],
) -> Vec<Entry> {
    let entry = |one: Annotation<'_>| {
        let ((label, area), value) = (one.field(number, geometry)?, one.text("V")?);
        let stream = one.appearance(b"").and_then(|id| document.get_object(id).ok()?.as_stream().ok());
        let content = stream.and_then(|stream| stream.get_plain_content_with_limit(STREAM_BYTES_MAX).ok());
        let drawn = content
            .is_some_and(|content| sniff::contains(&content, b"Tj") || sniff::contains(&content, b"TJ"));
        let covered = is_covered([area.left, area.top, area.width, area.height], areas);
        (!drawn && !covered).then(|| Entry { label, value, areas: vec![area] })
    };
    annotations(document, page).filter(|one| one.number("F") & PRINTED != 0).filter_map(entry).collect()
}

/// Returns true if the centre of a displayed rectangle is inside one of `areas`.
fn is_covered([left, top, width, height]: [f64; 4], areas: &[&Area]) -> bool {
    areas.iter().any(|area| {
        (area.left..area.left + area.width).contains(&(left + width / 2.0))
            && (area.top..area.top + area.height).contains(&(top + height / 2.0))
    })
}

/// Returns the drawing of each printable annotation, with the matrix that puts it on the page and its
/// layer. A field under one of `areas` is drawn empty or not at all, so that a sample value does not show through.
pub fn appearances(
    document: &Document,
    page: &Dictionary,
    geometry: &Geometry,
    areas: &[&Area],
) -> Vec<(ObjectId, Matrix, Option<Object>)> {
    let drawing = |one: Annotation<'_>| {
        let place = rectangle(document, one.own, "Rect")?;
        let covered = one.name("Subtype") == b"Widget" && is_covered(geometry.displayed(place)?, areas);
        if covered && one.name("FT") != b"Btn" && one.text("V").is_some() {
            return None;
        }
        let id = one.appearance(if covered { b"Off" } else { one.name("AS") })?;
        let form = &document.get_object(id).ok()?.as_stream().ok()?.dict;
        let matrix = array(document, form, "Matrix").map_or(Matrix::IDENTITY, Matrix);
        let matrix = Matrix::between(matrix.apply(rectangle(document, form, "BBox")?), place)?;
        Some((id, matrix, one.own.get(b"OC").ok().cloned()))
    };
    annotations(document, page).filter(|one| one.number("F") & PRINTED != 0).filter_map(drawing).collect()
}

/// Returns the operators that draw the borders of the fields which leave their appearance to the viewer (ISO 32000-1, 12.5.6.19).
pub fn frames(document: &Document, page: &Dictionary) -> String {
    let frame = |one: Annotation<'_>| {
        let look = one.get("MK")?.as_dict().ok().filter(|_| one.get("AP").is_none())?;
        let colour = array::<1>(document, look, "BC").map(|[grey]| format!("{grey} G"));
        let colour =
            colour.or_else(|| array(document, look, "BC").map(|[r, g, b]| format!("{r} {g} {b} RG")));
        let colour = colour
            .or_else(|| array(document, look, "BC").map(|[c, m, y, k]| format!("{c} {m} {y} {k} K")))?;
        let style = |key: &str| one.get("BS")?.as_dict().ok()?.get_deref(key.as_bytes(), document).ok();
        let width = style("W").and_then(|width| width.as_float().ok()).map_or(1.0, f64::from);
        let [left, bottom, right, top] = rectangle(document, one.own, "Rect").filter(|_| width > 0.0)?;
        let (x, y) = (left + width / 2.0, bottom + width / 2.0);
        let path = match style("S").and_then(|name| name.as_name().ok()) {
            Some(b"U") => format!("{left} {y} m {right} {y} l"),
            _ => format!("{x} {y} {} {} re", right - left - width, top - bottom - width),
        };
        Some(format!("q {colour} {width} w {path} S Q\n"))
    };
    annotations(document, page).filter(|one| one.number("F") & PRINTED != 0).filter_map(frame).collect()
}
