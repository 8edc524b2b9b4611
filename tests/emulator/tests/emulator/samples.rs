//! Tests the emulator's transform and signature verification against the output of other programs.

use crate::support::{sample, with_engine};
use okno_emulator::{dsig, xml};
use roxmltree::Document;

#[test]
fn the_transform_gives_the_bytes_of_the_reference() {
    let cases: Vec<serde_json::Value> = serde_json::from_str(&sample("transform-cases.json")).unwrap();
    assert_eq!(cases.len(), 26);
    for case in cases {
        let document = Document::parse(case["input"].as_str().unwrap()).unwrap();
        let made = xml::transform(document.root_element()).ok();
        assert_eq!(made.as_deref(), case["expected"].as_str(), "{}", case["name"]);
    }
}

#[test]
fn canonical_xml_declares_what_is_used_where_it_is_first_used() {
    let source = r#"<r xmlns="urn:d" xmlns:a="urn:a" xmlns:z="urn:z"><a:s y='"' z:x="1"><t/><a:u>&gt;<!-- c --></a:u></a:s></r>"#;
    let document = Document::parse(source).unwrap();
    assert_eq!(
        xml::canonical(document.root_element().first_element_child().unwrap()).unwrap(),
        r#"<a:s xmlns:a="urn:a" xmlns:z="urn:z" y="&quot;" z:x="1"><t xmlns="urn:d"></t><a:u>&gt;</a:u></a:s>"#
    );
}

#[test]
fn recorded_signatures_pass_and_a_changed_body_does_not() {
    with_engine(|| {
        let good = [
            "send-request",
            "get-response",
            "ack",
            "send-response-rejected",
            "answer-send-request",
            "answer-get-response",
        ];
        let changed =
            ["answer-get-response.OK-prefixes-and-indent-changed", "answer-get-response.BAD-body-changed"];
        for name in good.into_iter().chain(changed) {
            let source = sample(&format!("signed/{name}.xml"));
            let document = Document::parse(&source).unwrap();
            let holder = xml::all(document.root_element(), "Signature").next().unwrap().parent();
            let target = holder.unwrap().prev_sibling_element().unwrap();
            let bytes = sample(&format!("signed/{}.signed-bytes", name.split('.').next().unwrap()));
            let bad = name.contains("BAD");
            assert_eq!(xml::transform(target).unwrap() != bytes, bad, "{name}");
            assert_eq!(
                dsig::verify(holder, target, None).err().map(|flaw| flaw.name),
                bad.then_some("SignatureIsInvalid"),
                "{name}"
            );
        }
    });
}
