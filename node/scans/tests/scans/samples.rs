//! Files made for the tests. A page is white with a black quarter at its top left, so that a picture shows how it was turned.

use flate2::{
    Compression,
    write::{DeflateEncoder, ZlibEncoder},
};
use image::{GrayImage, ImageFormat, Luma};
use lopdf::{Document, EncryptionState, EncryptionVersion, Object, Permissions, Stream, dictionary};
use std::{
    io::{Cursor, Write},
    process::Command,
};

pub const WIDTH: u32 = 400;
pub const HEIGHT: u32 = 560;

fn page() -> GrayImage {
    GrayImage::from_fn(WIDTH, HEIGHT, |x, y| Luma([if x < WIDTH / 2 && y < HEIGHT / 2 { 0 } else { 255 }]))
}

pub fn picture(format: ImageFormat) -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    image::DynamicImage::from(page()).to_rgb8().write_to(&mut bytes, format).expect("encoded");
    bytes.into_inner()
}

/// A JPEG whose EXIF says how the camera was held.
pub fn photo(orientation: u8) -> Vec<u8> {
    let exif = [b"Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0".as_slice(), &[orientation], &[0; 7]]
        .concat();
    let jpeg = picture(ImageFormat::Jpeg);
    [&jpeg[..2], &[0xff, 0xe1, 0, exif.len() as u8 + 2], &exif, &jpeg[2..]].concat()
}

/// A PNG of a few kilobytes whose header promises `side` by `side` pixels.
pub fn huge_png(side: u32) -> Vec<u8> {
    let mut png = picture(ImageFormat::Png);
    png[16..24].copy_from_slice(&[side.to_be_bytes(), side.to_be_bytes()].concat());
    let mut sum = flate2::Crc::new();
    sum.update(&png[12..29]);
    png[29..33].copy_from_slice(&sum.sum().to_be_bytes());
    png
}

/// Pages that share one uncompressed strip: black and white with `bits` 1, colour with 24.
pub fn tiff(pages: u32, bits: u32) -> Vec<u8> {
    tiff_of(&page(), pages, bits)
}

/// Two pages of thin lines.
pub fn ruled_tiff(bits: u32) -> Vec<u8> {
    tiff_of(
        &GrayImage::from_fn(WIDTH, HEIGHT, |x, y| Luma([if (y + x / 80) % 11 == 0 { 0 } else { 255 }])),
        2,
        bits,
    )
}

fn tiff_of(page: &GrayImage, pages: u32, bits: u32) -> Vec<u8> {
    let strip: Vec<u8> = match bits {
        1 => page.chunks(8).map(|eight| !eight[0]).collect(),
        _ => page.iter().flat_map(|sample| [*sample; 3]).collect(),
    };
    let (sample, meaning, samples) = if bits == 1 { (1, 0, 1) } else { (8, 2, 3) };
    let length = strip.len() as u32;
    let mut bytes = [b"II*\0".as_slice(), &(8 + length).to_le_bytes(), &strip].concat();
    let tags: [(u16, u32); 9] = [
        (256, WIDTH),
        (257, HEIGHT),
        (258, sample),
        (259, 1),
        (262, meaning),
        (273, 8),
        (277, samples),
        (278, HEIGHT),
        (279, length),
    ];
    for page in 1..=pages {
        bytes.extend((tags.len() as u16).to_le_bytes());
        for (tag, value) in tags {
            let kind = if matches!(tag, 273 | 279) { 4 } else { 3 };
            bytes.extend(
                [tag.to_le_bytes().as_slice(), &[kind, 0, 1, 0, 0, 0], &value.to_le_bytes()].concat(),
            );
        }
        let next = if page == pages { 0 } else { bytes.len() as u32 + 4 };
        bytes.extend(next.to_le_bytes());
    }
    bytes
}

/// Re-encodes a TIFF with `tiffcp` from libtiff, which most scanners use.
pub fn recoded(tiff: &[u8], arguments: &str) -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder");
    let (from, to) = (folder.path().join("from.tif"), folder.path().join("to.tif"));
    std::fs::write(&from, tiff).expect("written");
    let status = Command::new("tiffcp").args(arguments.split(' ')).args([&from, &to]).status();
    assert!(status.expect("tiffcp, of the package libtiff-tools").success(), "{arguments}");
    std::fs::read(to).expect("read")
}

pub fn document(pages: u32, content: Stream) -> Document {
    let mut document = Document::with_version("1.5");
    let (tree, content) = (document.new_object_id(), document.add_object(content));
    let page = dictionary! { "Type" => "Page", "Parent" => tree, "Contents" => content };
    let kids: Vec<Object> = (0..pages).map(|_| document.add_object(page.clone()).into()).collect();
    let size = vec![0.into(), 0.into(), WIDTH.into(), HEIGHT.into()];
    let branch = dictionary! { "Type" => "Pages", "Count" => pages, "Kids" => kids, "MediaBox" => size };
    document.objects.insert(tree, branch.into());
    let root = document.add_object(dictionary! { "Type" => "Catalog", "Pages" => tree });
    document.trailer.set("Root", root);
    document.trailer.set("ID", vec![Object::string_literal("sample"); 2]);
    document
}

pub fn quarter() -> Stream {
    Stream::new(dictionary! {}, b"0 280 200 280 re f".to_vec())
}

pub fn saved(mut document: Document) -> Vec<u8> {
    let mut bytes = Vec::new();
    document.save_to(&mut bytes).expect("saved");
    bytes
}

pub fn pdf(pages: u32) -> Vec<u8> {
    saved(document(pages, quarter()))
}

/// Returns three pages that share one resource list. The first draws its picture directly, the others through
/// a form XObject with and without that list.
pub fn pdf_with_shared_pictures() -> Vec<u8> {
    let mut document = document(3, quarter());
    let (resources, mut list) = (document.new_object_id(), dictionary! {});
    for (number, page) in document.get_pages() {
        let picture = dictionary! {
            "Subtype" => "Image", "Width" => 1, "Height" => 1, "ColorSpace" => "DeviceGray", "BitsPerComponent" => 8,
        };
        let picture = Stream::new(picture, format!("\0picture of page {number}").into_bytes());
        list.set(format!("I {number}"), document.add_object(picture));
        let mut content = format!("200 0 0 280 0 280 cm/I#20{number} Do");
        if number > 1 {
            let mut form = dictionary! { "Subtype" => "Form", "BBox" => vec![0.into(), 0.into(), WIDTH.into(), HEIGHT.into()] };
            if number == 2 {
                form.set("Resources", resources);
            }
            list.set(format!("F{number}"), document.add_object(Stream::new(form, content.into_bytes())));
            content = format!("/F{number} Do");
        }
        let content = document.add_object(Stream::new(dictionary! {}, content.into_bytes()));
        let page = document.get_dictionary_mut(page).expect("a page");
        page.set("Contents", content);
        page.set("Resources", resources);
    }
    document.objects.insert(resources, dictionary! { "XObject" => list }.into());
    saved(document)
}

pub fn locked_pdf(user_password: &str) -> Vec<u8> {
    let mut document = document(1, quarter());
    let version = EncryptionVersion::V2 {
        document: &document,
        owner_password: "owner",
        user_password,
        key_length: 128,
        permissions: Permissions::PRINTABLE,
    };
    let state = EncryptionState::try_from(version).expect("a key");
    document.encrypt(&state).expect("encrypted");
    saved(document)
}

fn repeated<W: Write>(mut packer: W, megabyte: &[u8], times: usize) -> W {
    (0..times).for_each(|_| packer.write_all(megabyte).expect("packed"));
    packer
}

/// One page whose content is `line` over and over, for so many megabytes.
pub fn long_pdf(line: &[u8], megabytes: usize) -> Vec<u8> {
    let packer = ZlibEncoder::new(Vec::new(), Compression::fast());
    let content = repeated(packer, &line.repeat((1 << 20) / line.len()), megabytes).finish().expect("packed");
    saved(document(1, Stream::new(dictionary! { "Filter" => "FlateDecode" }, content)))
}

/// An archive whose directory names one packed content `entries` times, and says that it is one byte long.
pub fn zip(content: &[u8], entries: u16) -> Vec<u8> {
    let data =
        repeated(DeflateEncoder::new(Vec::new(), Compression::fast()), content, 1).finish().expect("packed");
    let size = (data.len() as u32).to_le_bytes();
    let fields = [b"\x14\0\0\0\x08\0".as_slice(), &[0; 8], &size, b"\x01\0\0\0\x01\0\0\0"].concat();
    let local = [b"PK\x03\x04".as_slice(), &fields, b"a", &data].concat();
    let directory = [b"PK\x01\x02\x14\0".as_slice(), &fields, &[0; 14], b"a"].concat().repeat(entries.into());
    let count = entries.to_le_bytes();
    let (length, at) = ((directory.len() as u32).to_le_bytes(), (local.len() as u32).to_le_bytes());
    [local.as_slice(), &directory, b"PK\x05\x06\0\0\0\0", &count, &count, &length, &at, b"\0\0"].concat()
}

/// A signature as `openssl cms -sign` makes it with `arguments`.
pub fn signature(arguments: &str) -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("paper"), "paper").expect("written");
    let openssl = |arguments: &str| {
        let output = Command::new("openssl")
            .args(arguments.split(' '))
            .current_dir(&folder)
            .output()
            .expect("openssl");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    };
    openssl(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=Sample",
    );
    openssl(&format!("cms -sign -binary -in paper -signer cert -inkey key {arguments}"))
}
