//! The clerks' manual quotes the pages.

use std::path::Path;

/// Checks that the labels that the manual quotes in «…» exist in the pages, and that its pictures exist.
#[test]
fn the_manual_uses_the_labels_of_the_pages() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let part = |name: &str| std::fs::read_to_string(root.join(name)).expect("the manual");
    let guides = [
        "docs/clerk/README.md",
        "docs/clerk/documents.md",
        "docs/clerk/offline.md",
        "docs/clerk/reception.md",
        "docs/clerk/requests.md",
        "docs/head/README.md",
        "docs/administrator/ru/README.md",
    ];
    let manual: String = guides.into_iter().map(part).collect();
    // Pages take the titles of requests from the shipped modules.
    let sources = [("node", "rs"), ("libs/application", "rs"), ("libs/text", "rs"), ("ops/modules", "toml")]
        .into_iter()
        .flat_map(|(folder, extension)| {
            let entries =
                walkdir::WalkDir::new(root.join(folder)).into_iter().map(|entry| entry.expect("a source"));
            entries.filter(move |entry| entry.path().extension().is_some_and(|kind| kind == extension))
        });
    let pages: String =
        sources.map(|entry| std::fs::read_to_string(entry.path()).expect("a source")).collect();
    let words = manual.split('«').skip(1).filter_map(|rest| rest.split('»').next());
    let unknown: Vec<&str> = words.filter(|words| !pages.contains(words)).collect();
    assert!(unknown.is_empty(), "no page says {unknown:?}");
    for picture in manual.split("src=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
        assert!(root.join("docs/clerk").join(picture).is_file(), "{picture}");
    }
}
