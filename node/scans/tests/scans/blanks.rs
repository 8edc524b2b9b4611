//! Fills a blank that LibreOffice made, and reads the result back with poppler.

use crate::{refusal, samples, worker};
use lopdf::{Document, Object, Stream, dictionary};
use okno_scans::{
    Content, Refusal, Size,
    blank::{Area, Entry, Overlay, Style},
};
use std::{
    io::Write,
    process::{Command, Stdio},
};

const BLANK: &[u8] = include_bytes!("../data/blank.pdf");

fn area([left, top, width, height]: [f64; 4], style: Style) -> Area {
    Area { page: 1, left, top, width, height, style, font_size: 10.0 }
}

fn entry(label: &str, value: &str, areas: &[Area]) -> Entry {
    Entry { label: label.into(), value: value.into(), areas: areas.to_vec() }
}

/// Fills a blank, and saves the result for manual inspection.
fn fill(name: &str, blank: &[u8], entries: Vec<Entry>) -> Vec<u8> {
    let overlay =
        Overlay {
            entries, subject: "к заявлению № 1".into(), signers: vec!["Образцова А. В.".into()]
        };
    let pdf = worker().fill_blank(blank, overlay).expect("filled").pdf;
    std::fs::write(format!("{}/{name}.pdf", env!("CARGO_TARGET_TMPDIR")), &pdf)
        .expect("a folder to write in");
    pdf
}

/// Returns the words that `pdftotext` finds, within a rectangle of the first page if one is given.
fn text(pdf: &[u8], within: Option<[f64; 4]>) -> String {
    let mut command = Command::new("pdftotext");
    if let Some(millimetres) = within {
        command.args(["-l", "1", "-r", "254"]);
        for (flag, value) in ["-x", "-y", "-W", "-H"].into_iter().zip(millimetres) {
            command.arg(flag).arg(format!("{:.0}", value * 10.0));
        }
    }
    let mut child = command
        .args(["-raw", "-", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("pdftotext");
    child.stdin.take().expect("a pipe").write_all(pdf).expect("written");
    let output = child.wait_with_output().expect("an answer");
    String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn picture(pdf: &[u8]) -> image::GrayImage {
    image::load_from_memory(&worker().draw(pdf, 1, 0, Size::Small).expect("drawn"))
        .expect("a JPEG")
        .to_luma8()
}

/// Returns the sample blank after a change to its document and its page.
fn changed(change: impl FnOnce(&mut Document, lopdf::ObjectId)) -> Vec<u8> {
    let mut document = Document::load_mem(BLANK).expect("a PDF");
    let page = document.get_pages()[&1];
    change(&mut document, page);
    let mut bytes = Vec::new();
    document.save_to(&mut bytes).expect("saved");
    bytes
}

#[test]
fn values_land_in_their_places_and_fields_are_flattened() {
    let inspected = worker().inspect_blank(BLANK).expect("a blank");
    assert_eq!(inspected.pages.iter().map(|page| page.height.round()).collect::<Vec<_>>(), [297.0]);
    let field = |name: &str| inspected.fields.iter().find(|(own, _)| own == name).expect(name).1;
    let (surname, by_post) = (field("surname"), field("by_post"));
    assert_eq!([surname.left, surname.top, surname.width].map(f64::floor), [70.0, 43.0, 98.0]);
    assert_eq!((surname.style, by_post.style), (Style::Text, Style::Tick));

    let (date, address) = ([70.0, 58.0, 48.0, 7.0], [70.0, 88.0, 100.0, 12.0]);
    let street = "420000, Республика Примерская, г. Примерск, ул. Вымышленная, д. 5, корп. 2, кв. 7";
    let entries = |ticked| {
        vec![
            entry("Фамилия", "Әхмәтова-Ёлкина (Ltd) \\ 中", &[surname]),
            entry("Дата", "01.02.1990", &[area(date, Style::Boxes(8))]),
            entry("Почтой", ticked, &[by_post]),
            entry("Адрес", street, &[area(address, Style::Text)]),
        ]
    };
    let pdf = fill("blank-filled", BLANK, entries("да"));
    assert_eq!(text(&pdf, Some([70.0, 43.0, 100.0, 7.0])), "Әхмәтова-Ёлкина (Ltd) \\ [U+4E2D]");
    assert_eq!(text(&pdf, Some(date)).replace(' ', ""), "01021990");
    assert_eq!(text(&pdf, Some([76.0, 58.0, 6.0, 7.0])), "1");
    assert_eq!(text(&pdf, Some(address)), street);
    let all = text(&pdf, None);
    assert!(all.contains("вымышленный бланк") && all.contains("KEPT-0001"), "{all}");
    assert!(!all.contains("SAMPLE") && !all.contains("Лист продолжения"), "{all}");
    assert!(worker().inspect_blank(&pdf[..]).expect("a PDF").fields.is_empty());
    assert_eq!(pdf, fill("blank-filled", BLANK, entries("да")), "the same input gives the same bytes");

    let centre_of_tick = |pdf: &[u8]| {
        let jpeg = worker().draw(pdf, 1, 0, Size::Full).expect("drawn");
        let picture = image::load_from_memory(&jpeg).expect("a JPEG").to_luma8();
        let pixel = |millimetres: f64| (millimetres / 297.0 * 1_754.0) as u32;
        picture
            .get_pixel(pixel(by_post.left + by_post.width / 2.0), pixel(by_post.top + by_post.height / 2.0))
            .0[0]
    };
    assert!(centre_of_tick(&pdf) < 100 && centre_of_tick(&fill("blank-unticked", BLANK, entries(""))) > 200);
}

#[test]
fn overflowing_values_are_continued_in_full() {
    let long: Vec<String> = (0..1_200).map(|number| format!("слово{number}")).collect();
    let (long, boxes) = (long.join(" "), |top| area([70.0, top, 48.0, 7.0], Style::Boxes(6)));
    let entries = vec![
        entry("Адрес", &long, &[area([70.0, 88.0, 100.0, 12.0], Style::Text)]),
        entry("Сумма", "1200,50", &[boxes(58.0)]),
        entry("Имя", "Вымысловна", &[boxes(120.0), boxes(130.0)]),
        entry("Без места", "отдельный ответ", &[]),
        entry("Без ответа", "", &[]),
    ];
    let pdf = fill("blank-continued", BLANK, entries);
    assert_eq!(text(&pdf, Some([70.0, 88.0, 100.0, 12.0])), "см. лист продолжения, п. 1");
    assert_eq!(text(&pdf, Some([70.0, 130.0, 48.0, 7.0])).replace(' ', ""), "ОВНА");
    let all = text(&pdf, None);
    assert_eq!(all.split(' ').filter(|word| word.starts_with("слово")).collect::<Vec<_>>().join(" "), long);
    for words in [
        "Лист продолжения № 2 к заявлению № 1",
        "2. Сумма 1200,50",
        "3. Без места отдельный ответ",
        "Образцова А. В.",
    ] {
        assert!(all.contains(words), "{words}");
    }
    assert!(!all.contains("Без ответа"));
}

#[test]
fn rotation_crop_and_leftover_graphics_state_do_not_move_values() {
    // The crop box removes 10 mm on the left and 20 mm at the bottom, which leaves 200 by 277 mm.
    let expected = [(0, [60.0, 43.0]), (90, [227.0, 60.0]), (180, [40.0, 227.0]), (-90, [43.0, 40.0])];
    for (degrees, corner) in expected {
        let blank = changed(|document, page| {
            let mess =
                Stream::new(dictionary! {}, b"0.3 0 0 0.3 50 50 cm 1 g 3 Tr 0 0 1 1 re W n q q".to_vec());
            let mut contents = document.get_page_contents(page);
            contents.push(document.add_object(mess));
            let page = document.get_dictionary_mut(page).expect("a page");
            page.set("Contents", contents.into_iter().map(Object::Reference).collect::<Vec<_>>());
            page.set("CropBox", [28.35, 56.69, 595.3, 841.89].map(Object::Real).to_vec());
            page.set("Rotate", degrees);
        });
        let inspected = worker().inspect_blank(&blank[..]).expect("a blank");
        assert_eq!(inspected.pages[0].width.round(), if degrees % 180 == 0 { 200.0 } else { 277.0 });
        let surname = inspected.fields.iter().find(|(name, _)| name == "surname").expect("a field").1;
        assert_eq!([surname.left, surname.top].map(f64::floor), corner, "{degrees}");

        // Without values, the page looks as poppler draws the original.
        let (before, after) = (picture(&blank), picture(&fill("blank-empty", &blank, Vec::new())));
        assert_eq!(before.dimensions(), after.dimensions());
        let differing =
            before.iter().zip(after.iter()).filter(|(one, other)| one.abs_diff(**other) > 100).count();
        assert!(differing < 20, "{degrees}: {differing}");

        let place = [100.0, 150.0, 40.0, 6.0];
        let pdf = fill(
            &format!("blank-turned{degrees}"),
            &blank,
            vec![entry("", "Примеров", &[area(place, Style::Text)])],
        );
        assert_eq!(text(&pdf, Some(place)), "Примеров", "{degrees}");
        assert!(picture(&pdf) != after, "the value is visible");
    }
}

#[test]
fn unusable_files_are_refused_with_their_cause() {
    let xfa = changed(|document, _| {
        let form = dictionary! { "XFA" => Object::string_literal("<xdp/>") };
        document.catalog_mut().expect("a catalog").set("AcroForm", form);
        document.catalog_mut().expect("a catalog").set("NeedsRendering", true);
    });
    for (file, why) in [
        (xfa, Refusal::Xfa),
        (samples::locked_pdf("secret"), Refusal::Encrypted),
        (samples::pdf(21), Refusal::TooManyPages { most: 20 }),
        (samples::picture(image::ImageFormat::Png), Refusal::NotPdf { is: Content::Png }),
    ] {
        assert_eq!(refusal(worker().inspect_blank(&file[..])), why);
    }
}

#[test]
fn a_blank_that_any_viewer_opens_is_taken_with_its_frames_and_units() {
    let input = |name: &str| {
        std::fs::read(format!("{}/../../tests/e2e/data/imports/{name}", env!("CARGO_MANIFEST_DIR")))
            .expect(name)
    };
    assert_eq!(
        worker()
            .inspect_blank(&input("g4-owner-password.pdf")[..])
            .expect("no password is needed")
            .pages
            .len(),
        1
    );
    assert!(
        !worker()
            .inspect_blank(&input("g5-hybrid-xfa.pdf")[..])
            .expect("it has pages of its own")
            .fields
            .is_empty()
    );
    let framed = input("g6-field-borders.pdf");
    let mut bare = Document::load_mem(&framed).expect("a PDF");
    bare.get_dictionary_mut(bare.get_pages()[&1]).expect("a page").remove(b"Annots");
    let mut without = Vec::new();
    bare.save_to(&mut without).expect("saved");
    assert!(
        picture(&fill("framed", &framed, Vec::new())) != picture(&fill("unframed", &without, Vec::new()))
    );
    let doubled =
        changed(|document, page| document.get_dictionary_mut(page).expect("a page").set("UserUnit", 2));
    assert_eq!(worker().inspect_blank(&doubled[..]).expect("a blank").pages[0].width.round(), 420.0);
}
