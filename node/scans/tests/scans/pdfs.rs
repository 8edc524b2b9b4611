//! Tests that a PDF's page looks in a composed document as a viewer shows the original.

use crate::{
    likeness::{TOLERANCE, assert_shows, composed, difference, grey, input, source, text, tool, viewed},
    refused, samples, taken,
};
use lopdf::{Dictionary, Document, Object, ObjectId, Stream, dictionary};
use okno_scans::{Content, Kind, Refusal};

fn numbers(values: [i64; 4]) -> Vec<Object> {
    values.map(Object::Integer).into()
}

/// Returns a one-page PDF after `change` has returned more entries for its page and for its catalogue.
fn changed(change: impl FnOnce(&mut Document) -> (Dictionary, Dictionary)) -> Vec<u8> {
    let mut document = samples::document(1, samples::quarter());
    let (page, catalog) = change(&mut document);
    let id = document.get_pages()[&1];
    document.get_dictionary_mut(id).expect("a page").extend(&page);
    document.catalog_mut().expect("a catalog").extend(&catalog);
    samples::saved(document)
}

/// Returns a black stamp at `left`, with more entries.
fn stamp(document: &mut Document, left: i64, more: Dictionary) -> Object {
    let looks = Stream::new(dictionary! { "BBox" => numbers([0, 0, 1, 1]) }, b"0 0 1 1 re f".to_vec());
    let mut stamp = dictionary! {
        "Subtype" => "Stamp",
        "Rect" => numbers([left, 20, left + 60, 80]),
        "AP" => dictionary! { "N" => document.add_object(looks) },
    };
    more.into_iter().for_each(|(key, value)| stamp.set(key, value));
    document.add_object(stamp).into()
}

fn layer(document: &mut Document) -> ObjectId {
    document.add_object(dictionary! { "Type" => "OCG", "Name" => Object::string_literal("layer") })
}

/// Returns a form whose only field leaves its value to the viewer to draw.
fn form(value: &str) -> Vec<u8> {
    changed(|document| {
        let field = document.new_object_id();
        let widget =
            dictionary! { "Subtype" => "Widget", "Rect" => numbers([20, 20, 380, 120]), "Parent" => field };
        let kids = vec![Object::from(document.add_object(widget))];
        let (name, value) = (Object::string_literal("name"), Object::string_literal(value));
        let own = dictionary! { "FT" => "Tx", "T" => name, "V" => value, "Kids" => kids.clone() };
        document.objects.insert(field, own.into());
        let font = document
            .add_object(dictionary! { "Type" => "Font", "Subtype" => "Type1", "BaseFont" => "Courier" });
        let form = dictionary! {
            "Fields" => vec![field.into()],
            "NeedAppearances" => true,
            "DA" => Object::string_literal("/F 60 Tf 0 g"),
            "DR" => dictionary! { "Font" => dictionary! { "F" => font } },
        };
        (dictionary! { "Annots" => kids }, dictionary! { "AcroForm" => form })
    })
}

#[test]
fn hidden_and_visible_content_stays_so_among_other_files() {
    let layers = changed(|document| {
        let [on, off] = [(); 2].map(|()| layer(document));
        let inverse = dictionary! { "Type" => "OCMD", "OCGs" => vec![on.into()], "P" => "AllOff" };
        let inverse = document.add_object(inverse);
        let stamps = [(20, on), (120, off), (220, inverse)]
            .map(|(left, id)| stamp(document, left, dictionary! { "OC" => id }));
        let state = dictionary! { "BaseState" => "OFF", "ON" => vec![on.into()] };
        let properties = dictionary! { "OCGs" => vec![on.into(), off.into()], "D" => state };
        (dictionary! { "Annots" => stamps.to_vec() }, dictionary! { "OCProperties" => properties })
    });
    let flags = changed(|document| {
        let stamps = [(20, 2), (120, 4), (220, 32)]
            .map(|(left, flags)| stamp(document, left, dictionary! { "F" => flags }));
        (dictionary! { "Annots" => stamps.to_vec() }, dictionary! {})
    });
    let cropped = changed(|_| {
        (
            dictionary! { "CropBox" => numbers([100, 100, 400, 500]), "Rotate" => -90, "UserUnit" => 2 },
            dictionary! {},
        )
    });
    let files = [layers, flags, cropped, form("FIRST"), form("other one"), input("a1-hidden-layer.pdf")];
    let pdf = composed(&files.iter().map(|file| (&file[..], 1)).collect::<Vec<_>>());
    let plain = viewed(&samples::pdf(1), 1);
    for (number, file) in (1..).zip(&files) {
        let original = viewed(file, 1);
        assert!(difference(&original, &plain) > TOLERANCE, "page {number} shows something of its own");
        assert_eq!(difference(&viewed(&pdf, number), &original), 0, "page {number}");
    }
    assert!(String::from_utf8_lossy(&pdf).contains("/UserUnit 2"));
    assert!(text("qpdf --check IN", &pdf).contains("No syntax or stream encoding errors"));
}

#[test]
fn irregular_and_restricted_files_are_shown() {
    let (pdf, page) = (input("c2-xml-attached.pdf"), grey(&source()));
    let replaced = |old: &[u8], new: &[u8]| {
        let at = pdf.windows(old.len()).rposition(|part| part == old).expect("found");
        [&pdf[..at], new, &pdf[at + old.len()..]].concat()
    };
    let warnings = b"<html><b>Notice</b><br>\n".repeat(200);
    for (name, file) in [
        ("wrong offsets", replaced(b"<< /Count 1", b"% an editor's note\n<< /Count 1")),
        ("a wrong length", replaced(b"/Length 24689", b"/Length 24000")),
        ("no length", replaced(b"/Length 24689", b"             ")),
        ("no page type", replaced(b"/Type /Page ", b"            ")),
        ("no end marker", replaced(b"%%EOF", b"")),
        ("a web page around it", [&warnings, &pdf, &warnings, b"</html>".as_slice()].concat()),
        (
            "AES-256",
            tool("qpdf --encrypt  owner 256 --modify=none -- --object-streams=generate IN OUT", &pdf),
        ),
    ] {
        assert_shows(name, &file, &page);
    }
    assert_eq!(refused("a.pdf", &tool("qpdf --encrypt user owner 256 -- IN OUT", &pdf)), Refusal::Encrypted);
}

#[test]
fn a_file_whose_pages_cannot_all_be_shown_is_refused() {
    let signed = input("c1-signed.pdf");
    let mut lacking = samples::document(3, samples::quarter());
    let second = lacking.get_pages()[&2];
    lacking.objects.remove(&second);
    for (name, file) in [
        ("a cut update", signed[..signed.len() - 600].to_vec()),
        ("a missing page", samples::saved(lacking)),
        ("no area", changed(|_| (dictionary! { "MediaBox" => numbers([0, 0, 595, 0]) }, dictionary! {}))),
    ] {
        assert_eq!(refused(name, &file), Refusal::Damaged { is: Content::Pdf }, "{name}");
    }
    let dynamic = changed(|_| (dictionary! {}, dictionary! { "NeedsRendering" => true }));
    assert_eq!(refused("a.pdf", &dynamic), Refusal::Xfa);
    let mut portfolio = Document::load_mem(&input("c2-xml-attached.pdf")).expect("a PDF");
    portfolio.catalog_mut().expect("a catalog").set("Collection", dictionary! {});
    assert_eq!(refused("a.pdf", &samples::saved(portfolio)), Refusal::Portfolio);
    assert_eq!(taken("a.pdf", &signed), (Kind::Pdf, 1));
}

#[test]
fn a_picture_that_is_cut_inside_a_whole_file_is_refused() {
    let pdf = |filter: &str, data: &[u8]| {
        let mut image = dictionary! {
            "Subtype" => "Image",
            "Width" => samples::WIDTH,
            "Height" => samples::HEIGHT,
            "ColorSpace" => "DeviceRGB",
            "BitsPerComponent" => 8,
        };
        if !filter.is_empty() {
            image.set("Filter", filter);
        }
        changed(|document| {
            let images = dictionary! { "I" => document.add_object(Stream::new(image, data.to_vec())) };
            (dictionary! { "Resources" => dictionary! { "XObject" => images } }, dictionary! {})
        })
    };
    let jpeg = samples::picture(image::ImageFormat::Jpeg);
    let raw = image::load_from_memory(&jpeg).expect("a JPEG").to_rgb8().into_raw();
    let mut packed = Stream::new(dictionary! {}, raw.clone());
    packed.compress().expect("compressed");
    for (filter, data) in [("DCTDecode", &jpeg), ("FlateDecode", &packed.content), ("", &raw)] {
        assert_eq!(taken("a.pdf", &pdf(filter, data)), (Kind::Pdf, 1), "{filter}");
        for length in [data.len() / 2, data.len() / 50] {
            let cut = pdf(filter, &data[..length]);
            assert_eq!(refused("a.pdf", &cut), Refusal::Damaged { is: Content::Pdf }, "{filter}, {length}");
        }
    }
    assert_eq!(taken("a.pdf", &pdf("DCTDecode", &jpeg[..jpeg.len() - 2])), (Kind::Pdf, 1), "no end marker");
}

#[test]
fn an_update_after_a_signature_is_judged_by_what_the_pages_show() {
    use okno_scans::LaterChange::{None, Pages, Stamps};
    let signed = input("s0-two-signatures.pdf");
    let looks = || dictionary! { "N" => (4, 0) };
    let widget = |kind: &str, rectangle| {
        Object::Array(vec![dictionary! { "Subtype" => "Widget", "FT" => kind, "Rect" => numbers(rectangle), "AP" => looks() }.into()])
    };
    let note = dictionary! { "Subtype" => "FreeText", "Rect" => numbers([0, 0, 90, 90]), "AP" => looks() };
    for (id, key, value, expected) in [
        (1, "Lang", Object::string_literal("ru"), None),
        (3, "MediaBox", Object::Array([0.0, 0.0, 595.004, 842.0].map(Object::Real).into()), None),
        (3, "Annots", widget("Sig", [0, 0, 0, 0]), None),
        (3, "Annots", widget("Sig", [0, 0, 90, 90]), Stamps),
        (3, "Annots", widget("Tx", [0, 0, 90, 90]), Pages),
        (3, "Annots", Object::Array(vec![note.into()]), Pages),
        (3, "Resources", dictionary! {}.into(), Pages),
        (2, "CropBox", numbers([0, 0, 90, 90]).into(), Pages),
        (2, "Kids", Object::Array(vec![Object::Reference((3, 0)); 2]), Pages),
    ] {
        let mut update =
            lopdf::IncrementalDocument::create_from(signed.clone(), Document::load_mem(&signed).unwrap());
        update.opt_clone_object_to_new_document((id, 0)).unwrap();
        update.new_document.get_dictionary_mut((id, 0)).unwrap().set(key, value.clone());
        let mut bytes = Vec::new();
        update.save_to(&mut bytes).unwrap();
        // The first 30 bytes are no document.
        let found = crate::worker().later_changes(&bytes[..], vec![signed.len(), 30]).unwrap();
        assert_eq!(found, [expected, Pages], "{key} {value:?}");
    }
}
