//! Compares drawn and composed pages with the picture that every file in `data/inputs` shows.

use crate::{refused, taken, worker};
use image::GrayImage;
use okno_scans::{Extras, Kind, Page, Refusal, Size};
use std::{path::Path, process::Command};

/// The number of cells across and down whose brightness is compared. A cell is about as large as a letter.
const GRID: (u32, u32) = (62, 88);
/// The cells for a thumbnail, in which letters are not legible.
const COARSE_GRID: (u32, u32) = (12, 16);
/// The limit on the difference of a cell, out of 255. It allows for compression, scaling and black-and-white scans.
pub const TOLERANCE: u32 = 70;
pub const A4: (f32, f32) = (210.0, 297.0);

pub fn input(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/inputs").join(name)).expect(name)
}

pub fn source() -> Vec<u8> {
    input("as-it-should-look.png")
}

pub fn grey(picture: &[u8]) -> GrayImage {
    image::load_from_memory(picture).expect("a picture").into_luma8()
}

fn cells(picture: &GrayImage, grid: (u32, u32)) -> Vec<u32> {
    let (width, height) = picture.dimensions();
    let mut sums = vec![(0, 0); (grid.0 * grid.1) as usize];
    for (y, row) in (0..).zip(picture.as_raw().chunks(width as usize)) {
        for (x, sample) in (0..).zip(row) {
            let cell = &mut sums[((2 * y + 1) * grid.1 / (2 * height) * grid.0
                + (2 * x + 1) * grid.0 / (2 * width)) as usize];
            *cell = (cell.0 + u32::from(*sample), cell.1 + 1);
        }
    }
    sums.into_iter().map(|(sum, count)| sum / count).collect()
}

/// Returns the largest difference of a cell, or the maximum if the pictures have different proportions.
pub fn difference(one: &GrayImage, other: &GrayImage) -> u32 {
    difference_in(GRID, one, other)
}

fn difference_in(grid: (u32, u32), one: &GrayImage, other: &GrayImage) -> u32 {
    let ratio = |picture: &GrayImage| picture.width() as f32 / picture.height() as f32;
    if (ratio(one) / ratio(other) - 1.0).abs() > 0.03 {
        return 255;
    }
    cells(one, grid)
        .into_iter()
        .zip(cells(other, grid))
        .map(|(one, other)| one.abs_diff(other))
        .max()
        .expect("cells")
}

/// Runs a command in which `IN` stands for a file with these bytes, and `OUT` with any suffix for its result. Returns that result, or
/// else the standard output.
pub fn tool(command: &str, bytes: &[u8]) -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("IN"), bytes).expect("written");
    let mut words = command.split(' ');
    let ran = Command::new(words.next().expect("a program"))
        .args(words)
        .current_dir(&folder)
        .output()
        .expect(command);
    assert!(matches!(ran.status.code(), Some(0 | 2)), "{command}: {}", String::from_utf8_lossy(&ran.stderr));
    let mut files = std::fs::read_dir(&folder).expect("a folder").map(|file| file.expect("a file").path());
    files.find(|file| !file.ends_with("IN")).map_or(ran.stdout, |file| std::fs::read(file).expect("read"))
}

pub fn text(command: &str, bytes: &[u8]) -> String {
    String::from_utf8_lossy(&tool(command, bytes)).into_owned()
}

/// Renders a page of a PDF as a viewer does, without the worker.
pub fn viewed(pdf: &[u8], number: u32) -> GrayImage {
    grey(&tool(&format!("pdftoppm -png -gray -cropbox -scale-to 877 -f {number} -l {number} IN"), pdf))
}

/// Returns the width and height of a page as it is displayed, in millimetres.
pub fn millimetres(pdf: &[u8], number: u32) -> (f32, f32) {
    let document = lopdf::Document::load_mem(pdf).expect("a PDF");
    let page = document.get_dictionary(document.get_pages()[&number]).expect("a page");
    let corners = page.get(b"MediaBox").and_then(lopdf::Object::as_array).expect("a box");
    let [width, height] = [2, 3].map(|at| corners[at].as_float().expect("a number") * 25.4 / 72.0);
    let degrees = page.get(b"Rotate").and_then(lopdf::Object::as_i64).expect("a rotation");
    if degrees % 180 == 0 { (width, height) } else { (height, width) }
}

/// Composes the given page of each file.
pub fn composed(files: &[(&[u8], u32)]) -> Vec<u8> {
    let pages = files.iter().enumerate().map(|(file, (_, number))| Page { file, number: *number, turn: 0 });
    let mut pdf = Vec::new();
    worker()
        .compose(files.iter().map(|file| Ok(file.0)), &pages.collect::<Vec<_>>(), &mut pdf)
        .expect("composed");
    pdf
}

/// Asserts that a file has one page, which looks as `expected` both drawn and composed after another page. Returns the
/// composed document.
pub fn assert_shows(name: &str, file: &[u8], expected: &GrayImage) -> Vec<u8> {
    assert_eq!(taken(name, file).1, 1, "{name}");
    let drawn = grey(&worker().draw(file, 1, 0, Size::Full).expect(name));
    let pdf = composed(&[(&input("b-sheet-1.jpg"), 1), (file, 1)]);
    let small = grey(&worker().draw(file, 1, 0, Size::Small).expect(name));
    assert!(difference_in(COARSE_GRID, &small, expected) <= TOLERANCE, "the thumbnail of {name}");
    let differences = [drawn, viewed(&pdf, 2)].map(|page| difference(&page, expected));
    assert!(differences.iter().all(|difference| *difference <= TOLERANCE), "{name}: {differences:?}");
    pdf
}

pub fn assert_size(name: &str, (width, height): (f32, f32), expected: (f32, f32)) {
    let is_near = (width - expected.0).abs() < 1.0 && (height - expected.1).abs() < 1.0;
    assert!(is_near, "{name}: {width} by {height} mm");
}

#[test]
fn every_reported_file_is_drawn_and_composed_as_its_source() {
    let source = grey(&source());
    for (name, size) in [
        ("a1-hidden-layer.pdf", A4),
        ("a2-strip-length-zero.tif", A4),
        ("a3-bits-reversed.tif", A4),
        ("a4-height-at-the-end.jpg", A4),
        ("a5-two-exif-blocks.jpg", A4),
        ("a7-with-thumbnail.tif", A4),
        ("a8-125x176mm-200dpi.png", (125.0, 176.0)),
        ("b-sheet-1.jpg", A4),
        ("b-sheet-2.heic", A4),
        ("c2-xml-attached.pdf", A4),
        ("d1-zeros-between-segments.jpg", A4),
        ("d2-palette.tif", A4),
        ("d3-packbits-bits-reversed.tif", A4),
        ("d4-web-page-behind.pdf", A4),
        ("d5-warning-before.pdf", A4),
        ("d8-png-named.jpg", A4),
    ] {
        assert_size(name, millimetres(&assert_shows(name, &input(name), &source), 2), size);
    }
    // The fax's page was drawn separately, so its details are compared with its own pixels, stretched.
    let fax = input("a6-fax-204x96.tif");
    let own = grey(&tool("vips resize IN .png 0.36 --vscale 0.765", &fax));
    assert!(difference_in(COARSE_GRID, &own, &source) <= TOLERANCE);
    assert_size("the fax", millimetres(&assert_shows("the fax", &fax, &own), 2), (215.2, 296.9));
    assert_eq!(taken("d6-html-in-a-field.xml", &input("d6-html-in-a-field.xml")), (Kind::Xml, 0));
    assert_eq!(taken("d7-zip64.zip", &input("d7-zip64.zip")), (Kind::Other, 0));
}

#[test]
fn the_comparison_notices_the_reported_faults() {
    let source = grey(&source());
    let mut layered = lopdf::Document::load_mem(&input("a1-hidden-layer.pdf")).expect("a PDF");
    layered.catalog_mut().expect("a catalog").remove(b"OCProperties");
    let mut reversed = source.clone();
    reversed.chunks_mut(source.width() as usize).flat_map(|row| row.chunks_mut(8)).for_each(<[u8]>::reverse);
    let white = GrayImage::from_pixel(620, 877, image::Luma([255]));
    for (index, wrong) in [viewed(&crate::samples::saved(layered), 1), reversed, white].iter().enumerate() {
        assert!(difference(wrong, &source) > TOLERANCE, "{index}: {}", difference(wrong, &source));
    }
}

#[test]
fn every_reported_file_is_refused_when_it_is_cut_short() {
    for entry in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/inputs")).expect("a folder")
    {
        let name = entry.expect("a file").file_name().into_string().expect("a name");
        let file = input(&name);
        if !name.ends_with(".xml") {
            let refusal = refused(&name, &file[..file.len() * 2 / 3]);
            assert!(matches!(refusal, Refusal::Damaged { .. }), "{name}: {refusal:?}");
        }
    }
}

#[test]
fn a_composed_document_keeps_the_stamp_of_a_signature_without_its_value() {
    let signed = input("c1-signed.pdf");
    assert!(text("pdfsig -nocert IN", &signed).contains("Signature #1"));
    assert_eq!(worker().extras(&signed[..]).expect("read"), Extras { is_signed: true, attachments: 0 });
    let pdf = assert_shows("c1-signed.pdf", &signed, &viewed(&signed, 1));
    assert!(text("pdfsig -nocert IN", &pdf).contains("does not contain any signatures"));
    assert!(!String::from_utf8_lossy(&pdf).contains("ByteRange"));
    assert_eq!(worker().extras(&pdf[..]).expect("read"), Extras::default());
}

#[test]
fn a_composed_document_keeps_attachments() {
    let file = input("c2-xml-attached.pdf");
    assert_eq!(worker().extras(&file[..]).expect("read"), Extras { is_signed: false, attachments: 1 });
    let pdf = composed(&[(&file, 1), (&file, 1)]);
    assert_eq!(text("pdfdetach -list IN", &pdf).matches("vypiska.xml").count(), 2);
    assert_eq!(tool("pdfdetach -save 2 -o OUT IN", &pdf), tool("pdfdetach -save 1 -o OUT IN", &file));
}
