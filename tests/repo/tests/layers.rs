//! Checks the imports within the domain and the API.

use crate::root;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

const LAYERS: [&str; 8] =
    ["base", "values", "contract", "region", "protection", "support", "work", "overall"];

/// Expands the path or `use` tree at the start of `rest`.
fn expand(rest: &mut &str, mut path: Vec<String>, found: &mut Vec<Vec<String>>) {
    loop {
        *rest = rest.trim_start();
        if rest.starts_with('{') {
            while !rest.starts_with('}') {
                *rest = &rest[1..];
                expand(rest, path.clone(), found);
                *rest = &rest[rest.find([',', '}']).expect("a closed group")..];
            }
            *rest = &rest[1..];
            return;
        }
        let (name, after) = rest.split_at(
            rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(rest.len()),
        );
        match name {
            "crate" => path.clear(),
            "super" => drop(path.pop()),
            "" | "self" => {}
            name => path.push(name.to_owned()),
        }
        *rest = after.strip_prefix("::").unwrap_or(after);
        if !after.starts_with("::") {
            return found.push(path);
        }
    }
}

/// Returns each module of a crate with each path that it names in that crate, outside comments and tests.
fn imports(folder: &str) -> Vec<(Vec<String>, Vec<String>)> {
    let (folder, mut all) = (root().join(folder), Vec::new());
    let files = walkdir::WalkDir::new(&folder).into_iter().map(|entry| entry.expect("a source").into_path());
    for file in files.filter(|file| file.extension().is_some_and(|kind| kind == "rs")) {
        let name = file.strip_prefix(&folder).expect("a source").with_extension("");
        let module: Vec<_> =
            name.iter().filter(|step| *step != "mod").map(|step| step.display().to_string()).collect();
        let (text, mut found) = (fs::read_to_string(&file).expect("a source"), Vec::new());
        let lines = text.lines().take_while(|line| !line.ends_with("mod tests {"));
        let code = lines.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n");
        let mut rest = code.as_str();
        while let Some(at) = ["crate::", "super::"].iter().filter_map(|start| rest.find(start)).min() {
            rest = &rest[at..];
            expand(&mut rest, module.clone(), &mut found);
        }
        all.extend(found.into_iter().filter(|path| !path.is_empty()).map(|path| (module.clone(), path)));
    }
    all
}

#[test]
fn a_layer_of_the_domain_imports_only_earlier_ones() {
    let source = root().join("actors/domain/src");
    let rank = |name: &str| {
        let holds = |layer: &str| {
            ["", "rs"].iter().any(|kind| source.join(layer).join(name).with_extension(kind).exists())
        };
        LAYERS
            .iter()
            .position(|layer| *layer == name || holds(layer))
            .unwrap_or_else(|| panic!("{name} is in no layer"))
    };
    let upward = imports("actors/domain/src").into_iter().filter(|(from, to)| rank(&to[0]) > rank(&from[0]));
    let upward: BTreeSet<_> = upward.map(|(from, to)| format!("{} → {}", from.join("/"), to[0])).collect();
    let allowed = [
        // A decision's context holds these two entities. Hiding them would need generics everywhere.
        "contract/entity → catalogue",
        "contract/entity → directory",
        // A message carries an office's journal entry, whose stored form has the commands and events of four entities.
        "contract/replay/entry → account",
        "contract/replay/entry → case",
        "contract/replay/entry → draft",
        "contract/replay/entry → queue",
        "contract/replay/entry → registry",
    ];
    assert_eq!(Vec::from_iter(upward), allowed);
}

#[test]
fn the_features_of_the_api_form_no_cycle() {
    let mut needs = BTreeMap::<String, BTreeSet<String>>::new();
    for (from, to) in imports("node/api/src") {
        if let ([here, from, ..], [there, to, ..]) = (&from[..], &to[..])
            && here == "features"
            && there == here
            && from != to
        {
            needs.entry(from.clone()).or_default().insert(to.clone());
        }
    }
    assert!(needs["history"].contains("cases"));
    while let Some((free, _)) = needs.iter().find(|(_, own)| own.iter().all(|one| !needs.contains_key(one))) {
        needs.remove(&free.clone());
    }
    assert!(needs.is_empty(), "these features are in a cycle or import one: {needs:?}");
}
