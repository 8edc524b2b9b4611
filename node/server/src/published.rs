//! A test helper that keeps generated lists in the pages under `docs/` up to date.

use std::path::Path;

/// Asserts that `page` contains exactly `list` between the begin and end markers called `name`. With
/// `UPDATE_GOLDENFILES=1`, writes the list there instead.
pub fn check(page: &str, name: &str, list: &str) {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(page);
    let text = std::fs::read_to_string(&page).expect("read");
    let (begin, end) = (format!("<!-- begin {name} -->\n"), format!("<!-- end {name} -->\n"));
    let (head, rest) = text.split_once(&begin).expect("the page has the list's begin");
    let (body, tail) = rest.split_once(&end).expect("the page has the list's end");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&page, format!("{head}{begin}{list}{end}{tail}")).expect("written");
    } else {
        assert_eq!(body, list, "run with UPDATE_GOLDENFILES=1");
    }
}

#[test]
fn the_list_of_metrics_is_complete() {
    check("operator/metrics.md", "families", &okno_infra::metrics::catalogue::markdown());
}
