//! Tests picture formats, and the ways in which they state size, orientation, colour and pages.

use crate::{
    likeness::{
        A4, TOLERANCE, assert_shows, assert_size, composed, difference, grey, input, millimetres, source,
        tool, viewed,
    },
    refusal, refused, render, samples, taken, worker,
};
use image::{GrayImage, ImageFormat, LumaA};
use okno_scans::{Content, Error, Kind, Limits, Others, Refusal, Size, Worker};
use std::{io::Cursor, os::unix::fs::PermissionsExt};
use tiff::{
    encoder::{TiffEncoder, colortype},
    tags::Tag,
};

/// Converts a picture to the format that a suffix with options names, such as `.webp[lossless]`.
fn saved_as(picture: &[u8], format: &str) -> Vec<u8> {
    tool(&format!("vips copy IN OUT{format}"), picture)
}

fn bmp(picture: &[u8]) -> Vec<u8> {
    tool("ppmtobmp -bpp=24 IN", &saved_as(picture, ".ppm"))
}

/// Returns a BMP of black ink whose opacity, in the lowest byte of a pixel, draws the page.
fn masked_bmp(page: &GrayImage) -> Vec<u8> {
    let header = [0, 0, 70, 56, page.width(), page.height(), 32 << 16 | 1, 3, 0, 0, 0, 0, 0];
    let rows = page.chunks(page.width() as usize).rev();
    let pixels = rows.flatten().map(|sample| u32::from(255 - sample));
    let words = header.into_iter().chain([24, 16, 8, 0].map(|shift| 255 << shift)).chain(pixels);
    b"BM".iter().copied().chain(words.flat_map(u32::to_le_bytes)).collect()
}

#[test]
fn each_format_is_shown_as_its_source_and_refused_when_cut_short() {
    let (source, page) = (source(), grey(&source()));
    let mut transparent = Cursor::new(Vec::new());
    let ink = |x, y| LumaA([0, u16::from(255 - page.get_pixel(x, y).0[0]) * 257]);
    let ink = image::ImageBuffer::from_fn(page.width(), page.height(), ink);
    ink.write_to(&mut transparent, ImageFormat::Png).expect("encoded");
    let mut cmyk = Cursor::new(Vec::new());
    let inks: Vec<u8> = page.iter().flat_map(|sample| [255 - sample; 4]).collect();
    let mut encoder = TiffEncoder::new(&mut cmyk).expect("an encoder");
    encoder.write_image::<colortype::CMYK8>(page.width(), page.height(), &inks).expect("encoded");
    let planes =
        samples::recoded(&samples::recoded(&saved_as(&source, ".tif"), "-p separate -c none"), "-t -c lzw");
    for (name, kind, file) in [
        ("webp", Kind::Webp, saved_as(&source, ".webp")),
        ("transparent webp", Kind::Webp, saved_as(transparent.get_ref(), ".webp[lossless,effort=0]")),
        ("gif", Kind::Gif, saved_as(&source, ".gif[effort=1]")),
        ("bmp", Kind::Bmp, bmp(&source)),
        ("transparent bmp with masks", Kind::Bmp, masked_bmp(&page)),
        ("transparent 16-bit png", Kind::Png, transparent.get_ref().clone()),
        ("progressive jpeg", Kind::Jpeg, saved_as(&source, ".jpg[interlace]")),
        ("arithmetic jpeg", Kind::Jpeg, tool("pnmtojpeg -arithmetic IN", &saved_as(&source, ".ppm"))),
        ("cmyk jpeg", Kind::Jpeg, saved_as(cmyk.get_ref(), ".jpg")),
        ("cmyk tiff", Kind::Tiff, cmyk.into_inner()),
        ("tiled tiff in planes", Kind::Tiff, planes),
    ] {
        assert_eq!(taken("скан.pdf", &file), (kind, 1), "{name}");
        assert_shows(name, &file, &page);
        let cut = refused(name, &file[..file.len() * 2 / 3]);
        assert!(matches!(cut, Refusal::Damaged { .. }), "{name}: {cut:?}");
    }
}

#[test]
fn every_way_of_stating_the_resolution_gives_the_true_size() {
    // The page has 620 by 877 pixels, at 5 to the millimetre.
    let stated = |format: &str| tool(&format!("vips copy IN OUT{format} --xres 5 --yres 5"), &source());
    let with_jfif = |jpeg: &[u8], unit: u8, (across, down): (u8, u8)| {
        [b"\xff\xd8\xff\xe0\0\x10JFIF\0\x01\x01".as_slice(), &[unit, 0, across, 0, down, 0, 0], &jpeg[2..]]
            .concat()
    };
    let (bare, mut bitmap) = (saved_as(&source(), ".jpg[strip]"), bmp(&source()));
    bitmap[38..46].copy_from_slice(&[5_000_u32.to_le_bytes(); 2].concat());
    for (name, file, size) in [
        ("JFIF in centimetres", with_jfif(&bare, 2, (50, 50)), (124.0, 175.4)),
        ("EXIF after a default JFIF", with_jfif(&stated(".jpg"), 1, (72, 72)), (124.0, 175.4)),
        ("a ratio only", with_jfif(&bare, 0, (2, 1)), (105.0, 297.0)),
        ("a screen's resolution", with_jfif(&bare, 1, (96, 96)), A4),
        ("a scanner's lowest resolution", with_jfif(&bare, 1, (50, 50)), (315.0, 445.5)),
        ("TIFF in centimetres", stated(".tif[resunit=cm]"), (124.0, 175.4)),
        ("BigTIFF", stated(".tif[bigtiff,resunit=inch]"), (124.0, 175.4)),
        ("WebP", stated(".webp"), (124.0, 175.4)),
        ("BMP", bitmap, (124.0, 175.4)),
    ] {
        assert_size(name, millimetres(&composed(&[(&file, 1)]), 1), size);
    }
}

#[test]
fn every_format_follows_its_orientation() {
    for format in [".tif", ".png", ".webp"] {
        for (orientation, expected) in [(6, (vec![1], false)), (4, (vec![3], true))] {
            let file = saved_as(&samples::photo(orientation), format);
            assert_eq!(render(&file, 1, 0), expected, "{format} {orientation}");
        }
    }
}

#[test]
fn a_jpeg_with_a_wrong_height_or_no_end_marker_is_shown() {
    let (jpeg, page) = (input("b-sheet-1.jpg"), grey(&source()));
    let with_height = |jpeg: &[u8], height: u16| {
        let at = jpeg.windows(4).position(|start| start == b"\xff\xc0\0\x11").expect("a frame") + 5;
        [&jpeg[..at], &height.to_be_bytes(), &jpeg[at + 2..]].concat()
    };
    assert_shows("65535 and DNL", &with_height(&input("a4-height-at-the-end.jpg"), u16::MAX), &page);
    assert_shows("no end marker", &jpeg[..jpeg.len() - 2], &page);
    let trailing = assert_shows("trailing data", &[&jpeg, b"a video".as_slice()].concat(), &page);
    assert!(!String::from_utf8_lossy(&trailing).contains("a video"));
    assert_eq!(taken("a short sheet", &with_height(&jpeg, 1_000)), (Kind::Jpeg, 1));
    let closed = [&jpeg[..jpeg.len() * 2 / 3], b"\xff\xd9"].concat();
    for (name, file) in [("no height", with_height(&jpeg, 0)), ("cut and closed", closed)] {
        assert_eq!(refused(name, &file), Refusal::Damaged { is: Content::Jpeg }, "{name}");
    }
}

/// Returns a page whose brightness tells its number.
fn shade(number: u32) -> GrayImage {
    GrayImage::from_pixel(140, 200, image::Luma([(number * 80) as u8]))
}

#[test]
fn every_page_of_a_file_is_kept_in_order_and_thumbnails_are_no_pages() {
    let mut tiff = Cursor::new(Vec::new());
    let mut encoder = TiffEncoder::new(&mut tiff).expect("an encoder");
    let mut thumbnail = encoder.new_image::<colortype::Gray8>(70, 100).expect("an image");
    thumbnail.encoder().write_tag(Tag::NewSubfileType, 1_u32).expect("a tag");
    thumbnail.write_data(&[0; 7_000]).expect("encoded");
    for number in 1..=3 {
        encoder.write_image::<colortype::Gray8>(140, 200, &shade(number)).expect("encoded");
    }
    let tiff = tiff.into_inner();
    let frames = |format: &str| tool(&format!("vips tiffload IN {format} --page 1 --n 3"), &tiff);
    for file in [&tiff, &frames(".gif"), &frames(".webp"), &frames(".avif[effort=0]")] {
        let (kind, pages) = taken("pages", file);
        assert_eq!(pages, 3, "{kind:?}");
        let order = [3, 1, 2, 1];
        let mut pdf = Vec::new();
        let pages = order.map(|number| okno_scans::Page { file: 0, number, turn: 0 });
        worker().compose([Ok(&file[..])].into_iter(), &pages, &mut pdf).expect("composed");
        for (place, number) in (1..).zip(order) {
            assert!(difference(&viewed(&pdf, place), &shade(number)) <= TOLERANCE, "{kind:?} {place}");
        }
    }
    // An earlier release recorded four pages, and cases refer to them by those numbers.
    let drawn = |worker: Worker, number| worker.draw(&tiff[..], number, 0, Size::Small);
    assert_eq!(refusal(drawn(worker().for_counts(vec![3]), 4)), Refusal::NoSuchPage { pages: 3 });
    let last = grey(&drawn(worker().for_counts(vec![4]), 4).expect("drawn"));
    assert!(difference(&last, &shade(3)) <= TOLERANCE);
}

#[test]
fn huge_pictures_are_refused_by_their_headers() {
    let mut bitmap = bmp(&samples::picture(ImageFormat::Png));
    bitmap[18..26].copy_from_slice(&[50_000_u32.to_le_bytes(); 2].concat());
    let mut jpeg = input("a4-height-at-the-end.jpg");
    let width = jpeg.windows(4).position(|start| start == b"\xff\xc0\0\x11").expect("a frame") + 7;
    let lines = jpeg.len() - 4;
    (jpeg[width], jpeg[lines]) = (0xf0, 0xf0);
    for file in [bitmap, jpeg] {
        assert_eq!(refused("huge", &file), Refusal::Inflates);
    }
}

/// Returns a worker that finds only the programs in `folder`.
fn worker_with(folder: &tempfile::TempDir) -> Worker {
    let script = folder.path().join("worker");
    let text = format!(
        "#!/bin/sh\nPATH='{}' exec '{}' \"$@\"\n",
        folder.path().display(),
        env!("CARGO_BIN_EXE_okno-scan-worker")
    );
    // Another process writes the script. A handle that a concurrent test's child inherited would make it unrunnable.
    std::fs::write(folder.path().join("text"), text).expect("written");
    let copied = std::process::Command::new("cp").arg(folder.path().join("text")).arg(&script).status();
    assert!(copied.expect("cp").success());
    std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).expect("executable");
    Worker::of(script, Limits::default())
}

#[test]
fn a_decoder_that_fails_on_its_sample_is_blamed_instead_of_the_file() {
    assert_eq!(crate::worker().undecodable_formats().expect("checked"), [""; 0]);
    let folder = tempfile::tempdir().expect("a folder");
    for (name, program) in [("vips", "false"), ("vipsheader", "vipsheader"), ("bmptopnm", "bmptopnm")] {
        std::os::unix::fs::symlink(format!("/usr/bin/{program}"), folder.path().join(name)).expect("a link");
    }
    let broken = worker_with(&folder);
    let formats = broken.undecodable_formats().expect("checked");
    assert_eq!(formats, ["JPEG", "PNG", "TIFF", "HEIC", "AVIF", "WebP", "GIF", "16-bit PNG/TIFF"]);
    let refused = refusal(broken.recognise("", Others::Taken, &source()[..]));
    assert_eq!(refused, okno_scans::Refusal::UnfitDecoder { format: "PNG".into() });
}

#[test]
fn a_missing_program_is_named() {
    let folder = tempfile::tempdir().expect("a folder");
    let bare = worker_with(&folder);
    let recognised = |file: &[u8]| bare.recognise("", Others::Taken, file).map(drop);
    let results: [(_, Result<(), Error>); 4] = [
        ("vips (пакет libvips-tools)", recognised(&source())),
        ("bmptopnm (пакет netpbm)", recognised(&bmp(&source()))),
        ("qpdf (пакет qpdf)", recognised(&samples::locked_pdf(""))),
        ("pdftoppm (пакет poppler-utils)", bare.draw(&samples::pdf(1)[..], 1, 0, Size::Small).map(drop)),
    ];
    for (name, result) in results {
        let refusal = refusal(result);
        assert!(refusal.code() == "missing_program" && refusal.russian().contains(name), "{refusal:?}");
    }
}
