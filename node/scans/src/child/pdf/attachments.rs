//! Finds the files that are attached to a PDF as a whole.

use super::{DEPTH_MAX, Source};
use lopdf::{Dictionary, Object};
use std::collections::HashSet;

/// Returns the specification of each attached or associated file once.
pub fn of(source: &Source) -> Vec<&Dictionary> {
    let root = source.section("Names").and_then(|names| source.dictionary(names, "EmbeddedFiles"));
    let (mut listed, mut level, mut seen) = (Vec::new(), Vec::from_iter(root), HashSet::new());
    for _ in 0..DEPTH_MAX {
        listed.extend(level.iter().flat_map(|node| source.array(node, "Names").iter().skip(1).step_by(2)));
        let kids = level.iter().flat_map(|node| source.array(node, "Kids"));
        let kids = kids.filter(|kid| kid.as_reference().ok().is_none_or(|id| seen.insert(id)));
        level = kids.filter_map(|kid| source.resolve(kid)).collect();
    }
    listed.extend(source.document.catalog().into_iter().flat_map(|catalog| source.array(catalog, "AF")));
    let content = |file| {
        source.dictionary(file, "EF")?.iter().find_map(|(_, stream): (_, &Object)| stream.as_reference().ok())
    };
    let files = listed.into_iter().filter_map(|file| source.resolve(file));
    files.filter(|file| content(file).is_some_and(|id| seen.insert(id))).collect()
}
