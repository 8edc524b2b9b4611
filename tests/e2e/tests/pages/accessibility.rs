//! The accessibility check of a tab finds planted violations.

use super::centre;
use okno_e2e::pages::{Page, Tab};

#[tokio::test]
async fn a_missing_label_and_low_contrast_are_reported() {
    let cluster = centre(1).await;
    let tab = Tab::open(&cluster, 1);
    // The public site has its own style sheet. White text on a button passes only if the styles are loaded.
    for path in ["/sign-in", "/public"] {
        let page = tab.go(path).await;
        let planted = "<input><p><font color=silver>Бледный</font></p><button><font color=white>Ясный</font></button></main>";
        let html = page.source().replace("</main>", planted);
        let found = tab.violations(&Page::parse(page.url, 200, page.headers, html.into())).await;
        let rules = Vec::from_iter(found.iter().filter_map(|one| one.split(' ').next()));
        assert_eq!(rules, ["color-contrast", "label"], "{path}: {found:?}");
        assert!(found[0].contains("Бледный"), "{path}: {found:?}");
    }
}
