//! Tests the real worker process: recognising files, rendering pages and refusing bad files.

mod blanks;
mod detection;
mod likeness;
mod pdfs;
mod pictures;
mod samples;

use base64::Engine;
use image::ImageFormat::{Jpeg, Png};
use okno_scans::{Content, Error, Kind, Limits, Others, Page, Recognised, Refusal, Size, Worker};
use std::{
    io::{self, Read},
    sync::mpsc,
    time::Duration,
};

fn limited(limits: Limits) -> Worker {
    Worker::of(env!("CARGO_BIN_EXE_okno-scan-worker"), limits)
}

fn worker() -> Worker {
    limited(Limits::default())
}

fn refusal<T: std::fmt::Debug>(result: Result<T, Error>) -> Refusal {
    match result {
        Err(Error::Refused(refusal)) => refusal,
        other => panic!("no refusal: {other:?}"),
    }
}

fn taken(name: &str, bytes: &[u8]) -> (Kind, u32) {
    let result = worker().recognise(name, Others::Taken, bytes);
    let Recognised { kind, pages } = result.unwrap_or_else(|error| panic!("{name}: {error:?}"));
    (kind, pages)
}

fn refused(name: &str, bytes: &[u8]) -> Refusal {
    refusal(worker().recognise(name, Others::Taken, bytes))
}

/// Renders a page. Returns its black quarters, numbered clockwise from the top left, and whether it is in
/// portrait orientation.
fn render(file: &[u8], number: u32, turn: u8) -> (Vec<usize>, bool) {
    let jpeg = worker().draw(file, number, turn, Size::Small).expect("drawn");
    let picture = image::load_from_memory(&jpeg).expect("a JPEG").to_luma8();
    let (width, height) = picture.dimensions();
    assert_eq!(width.max(height), 240);
    let black = |(x, y): (u32, u32)| picture.get_pixel(width * x / 4, height * y / 4).0[0] < 100;
    let quarters = [(1, 1), (3, 1), (3, 3), (1, 3)];
    ((0..4).filter(|quarter| black(quarters[*quarter])).collect(), height > width)
}

#[test]
fn only_a_page_without_content_is_empty() {
    let mut white = io::Cursor::new(Vec::new());
    image::GrayImage::from_pixel(620, 877, image::Luma([240])).write_to(&mut white, Jpeg).expect("encoded");
    let is_empty = |file: &[u8], page| worker().is_empty(file, page).expect("judged");
    assert!(is_empty(white.get_ref(), 1));
    assert!(!is_empty(&samples::picture(Jpeg), 1) && !is_empty(&samples::pdf(2), 2));
}

#[test]
fn scans_are_known_by_content_and_drawn_turned() {
    let files = [
        (samples::picture(Jpeg), Kind::Jpeg, 1),
        (samples::picture(Png), Kind::Png, 1),
        (samples::tiff(3, 1), Kind::Tiff, 3),
        (samples::pdf(4), Kind::Pdf, 4),
        (samples::locked_pdf(""), Kind::Pdf, 1),
    ];
    for (file, kind, pages) in files {
        assert_eq!(taken("скан 25.12.2026", &file), (kind, pages));
        assert_eq!(render(&file, pages, 0), (vec![0], true), "{kind:?}");
        assert_eq!(render(&file, 1, 1), (vec![1], false), "{kind:?}");
        for number in [0, pages + 1] {
            assert_eq!(
                refusal(worker().draw(&file[..], number, 0, Size::Small)),
                Refusal::NoSuchPage { pages }
            );
        }
    }
    let full = worker().draw(&samples::pdf(1)[..], 1, 0, Size::Full).expect("drawn");
    assert_eq!(image::load_from_memory(&full).expect("a JPEG").height(), 1_754);
}

#[test]
fn a_photo_follows_its_camera_orientation() {
    let black = [0, 1, 2, 3, 0, 1, 2, 3];
    for (orientation, quarter) in (1..=8).zip(black) {
        assert_eq!(
            render(&samples::photo(orientation), 1, 0),
            (vec![quarter], orientation < 5),
            "{orientation}"
        );
    }
    assert_eq!(render(&samples::photo(6), 1, 3), (vec![0], true));
}

#[test]
fn tiff_is_read_as_scanners_write_it() {
    let plain =
        ["-c g4", "-c g4 -r 37", "-c g4 -f lsb2msb", "-c g4 -t", "-c g3:1d", "-c g3:2d", "-c g3:1d:fill"];
    let more = ["-c g3:2d:fill -f lsb2msb -r 64", "-c packbits", "-c lzw -B"];
    let colour = ["-c jpeg -r 64", "-c jpeg:r -r 560", "-c lzw:2", "-c zip -t"];
    let all = plain.iter().chain(&more).map(|how| (1, how)).chain(colour.iter().map(|how| (24, how)));
    for (bits, how) in all {
        let file = samples::recoded(&samples::tiff(2, bits), how);
        assert_eq!(taken(&format!("{how}.TIF"), &file), (Kind::Tiff, 2));
        assert_eq!(render(&file, 2, 0), (vec![0], true), "{how}");
    }
}

#[test]
fn strips_and_tiles_leave_no_seams() {
    let drawn = |bits, how| {
        let file = samples::recoded(&samples::ruled_tiff(bits), how);
        let jpeg = worker().draw(&file[..], 2, 0, Size::Small).expect("drawn");
        image::load_from_memory(&jpeg).expect("a JPEG").into_rgb8().into_raw()
    };
    let fax = ["-c g4 -r 3", "-c g4 -r 8 -f lsb2msb", "-c g4 -t", "-c g3:1d -r 1", "-c g3:2d:fill -r 7"];
    let colour = ["-c jpeg -r 16", "-c jpeg:r -r 8", "-c jpeg -t"];
    for (bits, all, within) in [(1, &fax[..], 0), (24, &colour[..], 30)] {
        let plain = drawn(bits, "-c none");
        for how in all {
            let furthest = drawn(bits, how).iter().zip(&plain).map(|(one, other)| one.abs_diff(*other)).max();
            assert!(furthest <= Some(within), "{how}: {furthest:?}");
        }
    }
}

#[test]
fn pages_of_several_files_become_one_pdf() {
    let files = [samples::recoded(&samples::tiff(2, 1), "-c g4"), samples::picture(Jpeg), samples::pdf(3)];
    let pages =
        [(2, 3, 1), (0, 2, 2), (1, 1, 3), (2, 1, 0)].map(|(file, number, turn)| Page { file, number, turn });
    let compose = |worker: Worker| {
        let mut pdf = Vec::new();
        worker.compose(files.iter().map(|file| Ok(&file[..])), &pages, &mut pdf).map(|()| pdf)
    };
    let pdf = compose(worker()).expect("composed");
    assert_eq!(taken("one.pdf", &pdf), (Kind::Pdf, 4));
    for (number, page) in (1..).zip(pages) {
        assert_eq!(render(&pdf, number, 0), (vec![page.turn.into()], page.turn % 2 == 0), "page {number}");
    }
    assert!(pdf.windows(files[1].len()).any(|window| window == files[1]), "the JPEG is there as it came");
    assert!(pdf == compose(worker()).expect("composed"), "the same pages are the same file");
    assert_eq!(refusal(compose(limited(Limits { output: 1_000, ..Limits::default() }))), Refusal::TooLarge);
}

#[test]
fn signatures_xml_and_other_files_are_told_apart() {
    let der = samples::signature("-outform DER");
    let bare = base64::engine::general_purpose::STANDARD.encode(&der).into_bytes();
    for form in [&der, &samples::signature("-outform PEM"), &bare] {
        assert_eq!(taken("scan.pdf.sig", form), (Kind::Signature, 0));
        assert_eq!(refused("a.p7s", &form[..form.len() / 2]), Refusal::Damaged { is: Content::Signature });
    }
    for attached in ["-outform DER -nodetach", "-outform DER -nodetach -stream"] {
        assert_eq!(taken("a.sig", &samples::signature(attached)), (Kind::Other, 0));
    }
    assert_eq!(taken("a.xml", "\u{feff}<?xml version=\"1.0\"?><Выписка/>".as_bytes()), (Kind::Xml, 0));
    let docx = samples::zip(b"<document/>", 2);
    assert_eq!(taken("a.docx", &docx), (Kind::Other, 0));
    let strictly = worker().recognise("a.docx", Others::Refused, &docx[..]);
    assert_eq!(refusal(strictly), Refusal::Unknown { is: Content::Zip });
}

#[test]
fn bad_files_get_a_clear_answer_each() {
    assert_eq!(refused("a.pdf", b""), Refusal::Empty);
    let misnamed = refused("паспорт.PDF", b"<!DOCTYPE html><title>404</title>");
    assert_eq!(misnamed, Refusal::Misnamed { named: Content::Pdf, is: Content::WebPage });
    assert!(misnamed.russian().contains("на самом деле — веб-страница"));
    assert_eq!(
        refused("a.jpg", b"MZ\x90\0"),
        Refusal::Misnamed { named: Content::Jpeg, is: Content::Program }
    );
    assert_eq!(refused("a.pdf", &samples::locked_pdf("secret")), Refusal::Encrypted);
    assert_eq!(refused("a.tif", &samples::tiff(10_000, 1)), Refusal::TooManyPages { most: 1_000 });
    assert_eq!(refused("a.pdf", &samples::pdf(1_001)), Refusal::TooManyPages { most: 1_000 });
    let whole = [
        (samples::picture(Jpeg), Content::Jpeg),
        (samples::picture(Png), Content::Png),
        (samples::pdf(2), Content::Pdf),
        (samples::recoded(&samples::tiff(2, 1), "-c g4"), Content::Tiff),
        (samples::zip(b"text", 1), Content::Zip),
    ];
    for (file, is) in whole {
        assert_eq!(refused("cut", &file[..file.len() * 3 / 4]), Refusal::Damaged { is });
    }
    let mut holed = samples::picture(Jpeg);
    holed.drain(holed.len() / 2..holed.len() * 3 / 4);
    assert_eq!(refused("a.jpg", &holed), Refusal::Damaged { is: Content::Jpeg });
}

#[test]
fn decompression_bombs_are_refused() {
    let bomb = samples::zip(&vec![0; 8 << 20], 1_000);
    assert_eq!(refused("a.docx", &bomb), Refusal::Inflates);
    assert_eq!(refused("a.zip", &samples::zip(&bomb, 1)), Refusal::Inflates);
    assert_eq!(refused("a.pdf", &samples::long_pdf(b" ", 80)), Refusal::Inflates);
    assert_eq!(refused("a.png", &samples::huge_png(50_000)), Refusal::Inflates);
    let nested = br#"<!DOCTYPE a [<!ENTITY b "bb"><!ENTITY c "&b;&b;">]><a>&c;</a>"#;
    assert_eq!(refused("a.xml", nested), Refusal::Inflates);
}

#[test]
fn memory_and_time_are_bounded() {
    let small = limited(Limits { memory: 32 << 20, ..Limits::default() });
    let large = io::repeat(b'a').take(200 << 20);
    assert_eq!(refusal(small.recognise("a", Others::Taken, large)), Refusal::TooMuchMemory);
    assert!(small.recognise("a", Others::Taken, &samples::pdf(1)[..]).is_ok(), "the next file is served");

    let endless = samples::long_pdf(b"0 0 m 400 9 l 9 560 l f\n", 60);
    let by_clock = Limits { time: Duration::from_millis(500), ..Limits::default() };
    let by_processor = Limits { cpu: Duration::from_secs(1), time: Duration::from_secs(3_600), ..by_clock };
    assert!(matches!(limited(by_clock).draw(&endless[..], 1, 0, Size::Full), Err(Error::Busy)));
    assert_eq!(refusal(limited(by_processor).draw(&endless[..], 1, 0, Size::Full)), Refusal::TooSlow);
}

#[test]
fn an_omitted_page_leaves_no_hidden_data_in_the_output() {
    let file = samples::pdf_with_shared_pictures();
    for number in 1..=3 {
        let mut pdf = Vec::new();
        worker()
            .compose([Ok(&file[..])].into_iter(), &[Page { file: 0, number, turn: 0 }], &mut pdf)
            .expect("composed");
        assert_eq!(render(&pdf, 1, 0), (vec![0], true), "page {number}");
        let holds = |page: &u32| String::from_utf8_lossy(&pdf).contains(&format!("picture of page {page}"));
        assert_eq!((1..=3).filter(holds).collect::<Vec<_>>(), [number]);
    }
}

/// A reader that signals its first read, then blocks until it is told to fail.
struct Stalled(mpsc::Sender<()>, mpsc::Receiver<()>);

impl Read for Stalled {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        self.0.send(()).expect("somebody waits");
        self.1.recv().expect("told");
        Err(io::Error::other("the disk failed"))
    }
}

#[test]
fn slots_are_bounded_and_a_source_failure_is_not_blamed_on_the_file() {
    let one = limited(Limits { at_once: 1, wait: Duration::from_millis(10), ..Limits::default() });
    let ((began, running), (fail, told)) = (mpsc::channel(), mpsc::channel());
    let first = one.clone();
    let first = std::thread::spawn(move || first.recognise("a", Others::Taken, Stalled(began, told)));
    running.recv().expect("running");
    assert!(matches!(one.recognise("a", Others::Taken, &b"text"[..]), Err(Error::Busy)));
    fail.send(()).expect("listening");
    assert!(matches!(first.join().expect("ended"), Err(Error::Io(_))));
    assert!(one.recognise("a", Others::Taken, &b"text"[..]).is_ok());
}
