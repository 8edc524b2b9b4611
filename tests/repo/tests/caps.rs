//! The list of fixed caps names constants that exist.

use crate::root;
use std::fs::read_to_string;

#[test]
fn each_listed_cap_is_a_constant_of_its_file() {
    let page = read_to_string(root().join("docs/contributor/caps.md")).unwrap();
    let parts = Vec::from_iter(page.split('`'));
    let is_constant = |name: &str| name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
    let caps = Vec::from_iter(parts.windows(3).filter(|three| is_constant(three[0]) && three[1] == " in "));
    assert!(caps.len() > 100, "only {} caps were found", caps.len());
    for cap in caps {
        let source = read_to_string(root().join(cap[2])).unwrap_or_default();
        assert!(source.contains(&format!("const {}:", cap[0])), "{}", cap.concat());
    }
}
