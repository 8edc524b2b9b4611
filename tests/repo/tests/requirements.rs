//! Checks `docs/contributor/requirements.md`: every requirement cites its clause, every file and test that it
//! names exists, everything built has a test, and every id cited in code or docs is on the page.

use crate::root;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

const PAGE: &str = "docs/contributor/requirements.md";

/// Files in which requirements are cited.
const CITING: &[&str] = &["rs", "proto", "md", "toml", "sh", "py", "yml", "json"];

/// One row of the page.
struct Requirement {
    text: String,
    source: String,
    /// The implementing files, prefixed with "in part" if incomplete, "not built yet" or "outside the product".
    does: String,
    /// Files, each with the tests in it that show the requirement; a dash where nothing is built.
    test: String,
}

fn requirements() -> BTreeMap<String, Requirement> {
    let page = fs::read_to_string(root().join(PAGE)).expect(PAGE);
    let mut found = BTreeMap::new();
    for line in page.lines().filter(|line| line.starts_with("| R-")) {
        let cells: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
        let &[id, text, source, does, against, test] = cells.as_slice() else {
            panic!("a row has six cells: {line}");
        };
        let known = ["–", "emulator", "official schema", "real message", "live system"];
        assert!(against.split(", ").all(|one| known.contains(&one)), "{id} was verified against {against:?}");
        let [text, source, does, test] = [text, source, does, test].map(str::to_owned);
        let before = found.insert(id.to_owned(), Requirement { text, source, does, test });
        assert!(before.is_none(), "{id} stands on the page twice");
    }
    assert!(found.len() > 50, "only {} requirements were read", found.len());
    found
}

/// Iterates over the code spans of a table cell.
fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

fn is_path(name: &str) -> bool {
    name.contains('/') || name == "LICENSE"
}

#[test]
fn every_requirement_has_its_clause() {
    for (id, requirement) in requirements() {
        assert!(!requirement.text.is_empty(), "{id} says nothing");
        let known = ["844 ", "order 21 ", "Kemerovo ", "factsheet", "the product's aim"];
        let source = &requirement.source;
        assert!(known.iter().any(|name| source.starts_with(name)), "{id} comes from {source:?}");
    }
}

#[test]
fn every_file_and_test_named_by_a_requirement_exists() {
    for (id, requirement) in requirements() {
        for path in quoted(&requirement.does).filter(|name| is_path(name)) {
            assert!(root().join(path).exists(), "{id} names {path}, which is not there");
        }
        let mut file: Option<(&str, String)> = None;
        for name in quoted(&requirement.test) {
            if is_path(name) {
                let path = root().join(name);
                assert!(path.exists(), "{id} names {name}, which is not there");
                file = path.extension().is_some_and(|extension| extension == "rs").then(|| {
                    let text = fs::read_to_string(&path).expect("a source");
                    (name, text)
                });
                continue;
            }
            let (path, text) =
                file.as_ref().unwrap_or_else(|| panic!("{id}: {name} stands behind no source"));
            assert!(text.contains(&format!("fn {name}(")), "{id}: {path} has no {name}");
        }
    }
}

#[test]
fn implemented_requirements_have_tests_and_others_are_marked() {
    for (id, requirement) in requirements() {
        if ["not built yet", "outside the product"].iter().any(|status| requirement.does.starts_with(status))
        {
            assert_eq!(requirement.test, "–", "{id} is not built, and has a test");
            continue;
        }
        assert!(quoted(&requirement.does).any(is_path), "{id} does not say what does it");
        assert!(quoted(&requirement.test).any(is_path), "{id} is claimed, and has no test");
    }
}

#[test]
fn the_stated_counts_are_those_of_the_rows() {
    let all = requirements();
    let [part, none, outside] = ["in part", "not built yet", "outside the product"]
        .map(|status| all.values().filter(|one| one.does.starts_with(status)).count());
    let built = all.len() - part - none - outside;
    let counts = format!(
        "{built} are built, {part} are built in part, {none} are not built and {outside} are outside the product"
    );
    for page in [PAGE, "README.md"] {
        assert!(
            fs::read_to_string(root().join(page)).expect(page).contains(&counts),
            "{page} does not say: {counts}"
        );
    }
}

/// Returns the requirement ids in a text: `R-`, a capital letter and digits.
fn cited(text: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (at, _) in text.match_indices("R-") {
        if text[..at].ends_with(|before: char| before.is_ascii_alphanumeric() || before == '-') {
            continue;
        }
        let mut rest = text[at + 2..].chars();
        let Some(area) = rest.next().filter(char::is_ascii_uppercase) else { continue };
        let number: String = rest.take_while(char::is_ascii_digit).collect();
        if !number.is_empty() {
            found.insert(format!("R-{area}{number}"));
        }
    }
    found
}

#[test]
fn every_cited_requirement_is_on_the_page() {
    let known = requirements();
    let mut citing = 0;
    let walk = walkdir::WalkDir::new(root()).into_iter().filter_entry(|entry| {
        entry.depth() != 1 || !matches!(entry.file_name().to_str(), Some("target" | ".git" | "dev"))
    });
    for entry in walk {
        let path = entry.expect("the tree can be read").into_path();
        let cites =
            path.extension().and_then(|extension| extension.to_str()).is_some_and(|e| CITING.contains(&e));
        if !cites || !path.is_file() {
            continue;
        }
        let ids =
            cited(&fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display())));
        citing += usize::from(!ids.is_empty());
        for id in ids {
            assert!(known.contains_key(&id), "{} cites {id}, which {PAGE} does not have", path.display());
        }
    }
    assert!(citing > 20, "only {citing} files cite requirements");
}
