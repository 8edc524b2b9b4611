//! The manual quotes the pages, and the pages link to it.

use super::{centre_with, officer};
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_links_to_its_section_of_an_installed_manual() {
    let folder = tempfile::tempdir().unwrap();
    let site = folder.path().join("manual");
    let cluster = centre_with(1, |cluster| cluster.set("web", "manual", site.to_str().unwrap())).await;
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/complaints").await;
    clerk.see_not("#help");

    std::fs::create_dir_all(site.join("ru/clerk")).unwrap();
    for file in ["index.html", "ru/clerk/complaints.html", "../secret.html"] {
        std::fs::write(site.join(file), format!("<h1>{file}</h1>")).unwrap();
    }
    let link = clerk.go("/complaints").await.attribute("#help", "href").unwrap();
    assert!(clerk.go(&link).await.has("h1", "ru/clerk/complaints.html"));
    for path in ["/manual/ru/clerk/gone.html", "/manual/ru", "/manual/..%2Fsecret.html"] {
        let page = clerk.go(path).await;
        assert!(page.status == 404 && page.has("main", "нет такой страницы"), "{path}: {page:?}");
    }
}
