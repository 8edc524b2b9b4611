//! Compares the pages that a signature covers with those that the file shows after its later updates (ISO 32000-1, 7.5.6).

use super::{Fault, Source, annotations};
use crate::LaterChange;
use lopdf::{Dictionary, Object};
use std::collections::HashSet;

/// The attributes of a page that decide what it shows, apart from its annotations.
const SHOWN: [&str; 7] = ["MediaBox", "CropBox", "Rotate", "UserUnit", "Group", "Contents", "Resources"];

/// Returns the largest change that was made to the pages after the first `length` bytes of `bytes`, which `latest` was opened from.
pub fn later_change(bytes: &[u8], length: usize, latest: &Source, most: u32) -> Result<LaterChange, Fault> {
    let earlier = match bytes.get(..length).map(|signed| Source::open(signed, most)) {
        Some(Ok(earlier)) => earlier,
        None | Some(Err(Fault::Refused(_))) => return Ok(LaterChange::Pages),
        Some(Err(fault)) => return Err(fault),
    };
    let ([old_pages, old_stamps], [pages, stamps]) = (shown(&earlier), shown(latest));
    Ok(if !are_equal((&earlier, &old_pages), (latest, &pages)) {
        LaterChange::Pages
    } else if !are_equal((&earlier, &old_stamps), (latest, &stamps)) {
        LaterChange::Stamps
    } else {
        LaterChange::None
    })
}

/// Returns all that the pages draw without the stamps of signatures, and then the visible ones among those stamps.
fn shown(source: &Source) -> [Object; 2] {
    let value = |owner: Option<&Dictionary>, key| {
        owner.and_then(|owner| source.get(owner, key)).cloned().unwrap_or(Object::Null)
    };
    let (mut content, mut stamps) = (vec![value(source.document.catalog().ok(), "OCProperties")], Vec::new());
    for page in &source.pages {
        let (mut own, mut own_stamps) = (Vec::from(SHOWN.map(|key| value(Some(page), key))), Vec::new());
        for annotation in source.array(page, "Annots").iter().filter_map(|listed| source.resolve(listed)) {
            let Some(copy) = annotations::detached(source, annotation) else { continue };
            if annotations::is_widget(&copy) {
                // Viewers may draw a field from its value, in the form's fonts.
                own.extend(["NeedAppearances", "DR"].map(|key| value(source.section("AcroForm"), key)));
                own.push(copy.into());
            } else if !annotations::is_widget(annotation) {
                own.push(copy.into());
            } else if source.has_area(&copy, "Rect") {
                own_stamps.push(copy.into());
            }
        }
        content.push(Object::Array(own));
        stamps.push(Object::Array(own_stamps));
    }
    [content, stamps].map(Object::Array)
}

/// Returns true if two numbers differ only by rounding, as a page's size does after Okular has signed it.
fn is_rounded(real: f64, other: &Object) -> bool {
    other.as_float_f64().is_ok_and(|other| (real - other).abs() <= real.abs() * 1e-4)
}

/// Compares objects of two documents by value, with all that they refer to except pages.
fn are_equal((earlier, old): (&Source, &Object), (latest, new): (&Source, &Object)) -> bool {
    let (mut waiting, mut seen) = (vec![(old, new)], HashSet::new());
    while let Some((old, new)) = waiting.pop() {
        let [(old_id, old), (new_id, new)] = [(earlier, old), (latest, new)]
            .map(|(source, object)| source.document.dereference(object).unwrap_or((None, &Object::Null)));
        let are_pages = old_id
            .zip(new_id)
            .is_some_and(|(old, new)| earlier.tree.contains(&old) && latest.tree.contains(&new));
        if are_pages || !seen.insert((std::ptr::from_ref(old), std::ptr::from_ref(new))) {
            continue;
        }
        let (old, new) = match (old, new) {
            (Object::Dictionary(old), Object::Dictionary(new)) => (old, new),
            (Object::Stream(old), Object::Stream(new)) if old.content == new.content => {
                (&old.dict, &new.dict)
            }
            (Object::Array(old), Object::Array(new)) if old.len() == new.len() => {
                waiting.extend(old.iter().zip(new));
                continue;
            }
            // A program that rewrites an object may choose another notation.
            (Object::String(old, _), Object::String(new, _)) if old == new => continue,
            (Object::Real(real), other) | (other, Object::Real(real)) if is_rounded(*real, other) => continue,
            _ if old == new => continue,
            _ => return false,
        };
        let keys = old.iter().chain(new.iter().filter(|(key, _)| !old.has(key)));
        waiting.extend(
            keys.map(|(key, _)| {
                (old.get(key).unwrap_or(&Object::Null), new.get(key).unwrap_or(&Object::Null))
            }),
        );
    }
    true
}
