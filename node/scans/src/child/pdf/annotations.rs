//! Prepares a page's annotations and form fields for another document, where they must look the same.

use super::{DEPTH_MAX, Source};
use lopdf::{Dictionary, Object};

/// The attributes that a widget inherits from the fields above it and from the form.
const INHERITED: [&str; 12] = ["FT", "Ff", "T", "TU", "V", "DV", "DA", "Q", "MaxLen", "Opt", "I", "TI"];
/// The attributes that decide where and how an annotation is drawn.
const DRAWN: [&str; 5] = ["Rect", "F", "AP", "AS", "OC"];

pub fn is_widget(annotation: &Dictionary) -> bool {
    annotation.get(b"Subtype").and_then(Object::as_name).is_ok_and(|name| name == b"Widget")
}

/// Returns a copy that does not depend on the rest of its document. A widget becomes a field of its own. A signature
/// would be invalid in any other file, so only its visible stamp remains, if it has one.
pub fn detached(source: &Source, annotation: &Dictionary) -> Option<Dictionary> {
    let mut copy = annotation.clone();
    if !is_widget(annotation) {
        return Some(copy);
    }
    let parents = std::iter::successors(Some(annotation), |field| source.dictionary(field, "Parent"));
    let fields: Vec<&Dictionary> = parents.take(DEPTH_MAX).chain(source.section("AcroForm")).collect();
    for key in INHERITED {
        if let Some(value) = fields.iter().find_map(|field| field.get(key.as_bytes()).ok()) {
            copy.set(key, value.clone());
        }
    }
    // Actions refer to other fields, and their scripts could change the values.
    for key in ["Parent", "A", "AA"] {
        copy.remove(key.as_bytes());
    }
    if source.get(&copy, "FT").and_then(|kind| kind.as_name().ok()) != Some(b"Sig") {
        return Some(copy);
    }
    copy.as_hashmap_mut().retain(|key, _| DRAWN.iter().any(|drawn| drawn.as_bytes() == key));
    copy.set("Type", "Annot");
    copy.set("Subtype", "Stamp");
    // Viewers draw their own picture for a stamp that has none.
    source.dictionary(&copy, "AP").is_some_and(|looks| looks.has(b"N")).then_some(copy)
}
