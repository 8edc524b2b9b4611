//! Tests that the content decides a file's type, and the checks of XML documents and archives.

use crate::{likeness::input, refused, samples, taken};
use okno_scans::{Content, Kind, Refusal, sniff};
use proptest::{
    collection::vec,
    prelude::{Strategy, any},
    prop_assert, prop_assert_eq, prop_oneof, proptest,
    sample::select,
    test_runner::{Config, RngSeed},
};

/// The starts of formats, and the pieces of markup at which detection branches.
const PIECES: &[&[u8]] = &[
    b"\xff\xd8\xff",
    b"II*\0",
    b"BM",
    b"RIFF",
    b"WEBP",
    b"\0\0\0\x18ftyp",
    b"heic",
    b"PK\x03\x04",
    b"%PDF-",
    b" obj",
    b"\xff\xfe",
    b"\xfe\xff",
    b"\xef\xbb\xbf",
    b"\0",
    b"<",
    b">",
    b"<?xml",
    b"?>",
    b"<!--",
    b"-->",
    b"<!DOCTYPE ",
    b"<html",
    b"-----BEGIN CMS-----\n",
    b"MIAGCSqGSIb3DQEHAqCA",
    b"\x30\x80\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02",
];

fn bytes() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![3 => select(PIECES).prop_map(<[u8]>::to_vec), 1 => vec(any::<u8>(), 0..12)];
    vec(piece, 0..12).prop_map(|pieces| pieces.concat())
}

/// Returns the text in UTF-8 and in each form of UTF-16, with and without a byte order mark.
fn encodings(text: &str) -> Vec<Vec<u8>> {
    let forms = |text: String| {
        let wide = |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect();
        [wide(u16::to_le_bytes), wide(u16::to_be_bytes), text.into_bytes()]
    };
    [text.to_owned(), format!("\u{feff}{text}")].into_iter().flat_map(forms).collect()
}

proptest! {
    #![proptest_config(Config { cases: 2_000, rng_seed: RngSeed::Fixed(36), failure_persistence: None, ..Config::default() })]

    #[test]
    fn any_bytes_have_a_type_and_a_pdf_has_its_header(bytes in bytes()) {
        prop_assert!(sniff(&bytes) != Content::Pdf || bytes.windows(5).any(|five| five == b"%PDF-"));
    }

    #[test]
    fn what_follows_a_header_does_not_change_the_type(rest in bytes()) {
        let headers: [(&[u8], _); 4] = [
            (b"\xff\xd8\xff", Content::Jpeg),
            (b"MM\0*", Content::Tiff),
            (b"PK\x03\x04", Content::Zip),
            (b"%PDF-1.7\n", Content::Pdf),
        ];
        for (header, is) in headers {
            prop_assert_eq!(sniff(&[header, &rest].concat()), is);
        }
    }

    #[test]
    fn xml_is_xml_whatever_it_quotes(quoted in bytes()) {
        let text = format!("<?xml version=\"1.0\"?><Ответ><![CDATA[{}]]></Ответ>", String::from_utf8_lossy(&quoted));
        for file in encodings(&text) {
            prop_assert_eq!(sniff(&file), Content::Xml);
        }
    }
}

#[test]
fn valid_xml_is_taken_and_entity_bombs_are_not_in_any_encoding() {
    let valid = [
        "<Ответ><html><body>решение</body></html></Ответ>".to_owned(),
        "<Ответ>%PDF-1.4 и <![CDATA[<!ENTITY a SYSTEM 'b'>]]></Ответ>".to_owned(),
        format!("<!-- <html> <!ENTITY % a 'b'> {} --><Ответ/>", "примечание ".repeat(500)),
        "<!DOCTYPE a [<!ENTITY nbsp '&#160;'><!ENTITY орган \"Ведомство\">]><a>&nbsp;&орган;</a>".to_owned(),
    ];
    for file in valid.iter().flat_map(|text| encodings(text)) {
        assert_eq!(taken("a.xml", &file), (Kind::Xml, 0));
    }
    assert_eq!(taken("a.xml", b"<?xml version='1.0' encoding='windows-1251'?><\xc0/>"), (Kind::Xml, 0));
    let harmful = [
        "<!DOCTYPE a [<!-- ' --><!ENTITY b 'b'><!ENTITY c '&#38;b;'>]><a>&c;</a>".to_owned(),
        "<!DOCTYPE a SYSTEM '<a' [<!ENTITY b SYSTEM 'other.xml'>]><a>&b;</a>".to_owned(),
        "<!DOCTYPE a [<!ENTITY % b 'c'>]><a/>".to_owned(),
        format!("<!DOCTYPE a [<!ENTITY b '{}'>]><a>{}</a>", "b".repeat(5_000), "&b;".repeat(5_000)),
    ];
    for file in harmful.iter().flat_map(|text| encodings(text)) {
        assert_eq!(refused("a.xml", &file), Refusal::Inflates);
    }
}

#[test]
fn archives_and_office_documents_are_taken_under_any_name() {
    let zip = samples::zip(b"<document/>", 2);
    for (name, file) in [
        ("old or protected.docx", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".to_vec()),
        ("archive.pdf", zip.clone()),
        ("trailing.zip", [&zip, b"PK\x05\x06 is the mark of an end record".as_slice()].concat()),
        ("with a broken file.zip", samples::zip(&zip[..40], 1)),
        ("nested.zip", samples::zip(&input("d7-zip64.zip"), 1)),
        ("stored.rar", [b"Rar!\x1a\x07\0".as_slice(), &samples::pdf(1)].concat()),
        ("note.txt", b"A PDF starts with %PDF-1.7".to_vec()),
    ] {
        assert_eq!(taken(name, &file), (Kind::Other, 0), "{name}");
    }
}
