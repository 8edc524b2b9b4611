//! The manual's pictures (`docs/clerk/README.md`): parts of pages, as PNG files of few colours. `UPDATE_GOLDENFILES=1` writes them.

use flate2::{Compression, Crc, read::ZlibDecoder, write::ZlibEncoder};
use okno_e2e::browser::Browser;
use std::{
    collections::BTreeMap,
    io::{Read, Write},
    path::Path,
};

/// Palette size; enough for anti-aliased text.
const COLOURS_MAX: usize = 64;
/// Size limit of a picture, because the manual is also read over slow links.
const BYTES_MAX: usize = 80_000;

type Colour = [u8; 3];

/// A part of what the browser shows, in pixels.
pub struct Crop {
    pub left: usize,
    pub top: usize,
    pub width: usize,
    pub height: usize,
}

/// Saves a part of the page as the manual's picture `name` if `UPDATE_GOLDENFILES` is set; otherwise checks
/// that the picture exists.
pub async fn save_picture(browser: &Browser, name: &str, part: Crop) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../docs/pictures/{name}.png"));
    if std::env::var_os("UPDATE_GOLDENFILES").is_none() {
        assert!(path.is_file(), "{} is missing: run with UPDATE_GOLDENFILES=1", path.display());
        return;
    }
    let top = browser.client.execute("scrollTo(0, 0)", Vec::new()).await;
    top.expect("every page has a top");
    let (width, pixels) = read(&browser.client.screenshot().await.expect("a picture"));
    let rows = pixels.chunks_exact(width).skip(part.top).take(part.height);
    let cut: Vec<&[Colour]> = rows.map(|row| &row[part.left..part.left + part.width]).collect();
    assert_eq!(cut.len(), part.height, "{name}: the window is lower than that");
    let picture = write(&cut);
    assert!(picture.len() <= BYTES_MAX, "{name} has {} bytes", picture.len());
    std::fs::create_dir_all(path.parent().expect("a folder")).expect("the folder of pictures");
    std::fs::write(&path, picture).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}

fn number(bytes: &[u8]) -> usize {
    bytes.iter().fold(0, |number, byte| number << 8 | usize::from(*byte))
}

/// Width and pixels of a PNG file as browsers write it: 8 bits a channel, not interlaced.
fn read(file: &[u8]) -> (usize, Vec<Colour>) {
    let (mut width, mut channels, mut packed) = (0, 0, Vec::new());
    // Behind the signature, a chunk is its length, kind, body and checksum.
    let mut rest = &file[8..];
    while !rest.is_empty() {
        let length = number(&rest[..4]);
        let (kind, body) = (&rest[4..8], &rest[8..8 + length]);
        match kind {
            b"IHDR" => {
                width = number(&body[..4]);
                channels = match body[8..] {
                    [8, 2, _, _, 0] => 3,
                    [8, 6, _, _, 0] => 4,
                    _ => panic!("a form of PNG that browsers do not write: {body:?}"),
                };
            }
            b"IDAT" => packed.extend_from_slice(body),
            _ => {}
        }
        rest = &rest[12 + length..];
    }
    let mut lines = Vec::new();
    ZlibDecoder::new(&packed[..]).read_to_end(&mut lines).expect("a whole picture");
    let mut above = vec![0; width * channels];
    let mut pixels = Vec::new();
    for line in lines.chunks_exact(1 + width * channels) {
        let mut row = line[1..].to_vec();
        for place in 0..row.len() {
            let before = |row: &[u8]| place.checked_sub(channels).map_or(0, |place| row[place]);
            let (left, up, corner) = (before(&row), above[place], before(&above));
            // The prediction that the row's filter subtracted.
            let guess = match line[0] {
                0 => 0,
                1 => left,
                2 => up,
                3 => u8::midpoint(left, up),
                _ => paeth(left, up, corner),
            };
            row[place] = row[place].wrapping_add(guess);
        }
        pixels.extend(row.chunks_exact(channels).map(|pixel| [pixel[0], pixel[1], pixel[2]]));
        above = row;
    }
    (width, pixels)
}

/// The predictor of Paeth.
fn paeth(left: u8, up: u8, corner: u8) -> u8 {
    let guess = i16::from(left) + i16::from(up) - i16::from(corner);
    let distance = |one: &u8| (guess - i16::from(*one)).abs();
    [left, up, corner].into_iter().min_by_key(distance).expect("three")
}

/// A PNG file whose palette has the most frequent colours; the others become the nearest of these.
fn write(rows: &[&[Colour]]) -> Vec<u8> {
    let mut counts = BTreeMap::<Colour, usize>::new();
    rows.iter().copied().flatten().for_each(|colour| *counts.entry(*colour).or_default() += 1);
    let mut palette: Vec<Colour> = counts.keys().copied().collect();
    palette.sort_by_key(|colour| std::cmp::Reverse(counts[colour]));
    palette.truncate(COLOURS_MAX);
    let distance = |one: &Colour, other: &Colour| -> u32 {
        one.iter().zip(other).map(|(one, other)| u32::from(one.abs_diff(*other)).pow(2)).sum()
    };
    let place = |colour: &Colour| (0..).zip(&palette).min_by_key(|(_, known)| distance(known, colour));
    let places: BTreeMap<Colour, u8> =
        counts.keys().map(|colour| (*colour, place(colour).expect("a palette").0)).collect();

    let mut packed = ZlibEncoder::new(Vec::new(), Compression::best());
    for row in rows {
        // Use no filter, because adjacent palette indexes are unrelated.
        let line: Vec<u8> = std::iter::once(0).chain(row.iter().map(|colour| places[colour])).collect();
        packed.write_all(&line).expect("memory");
    }
    let size = [rows[0].len(), rows.len()].map(|side| u32::try_from(side).expect("a screen").to_be_bytes());
    let head = [size.concat(), vec![8, 3, 0, 0, 0]].concat();
    let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
    for (kind, body) in [
        (b"IHDR", head),
        (b"PLTE", palette.concat()),
        (b"IDAT", packed.finish().expect("memory")),
        (b"IEND", Vec::new()),
    ] {
        let mut sum = Crc::new();
        sum.update(kind);
        sum.update(&body);
        file.extend(u32::try_from(body.len()).expect("a small picture").to_be_bytes());
        file.extend(kind);
        file.extend(&body);
        file.extend(sum.sum().to_be_bytes());
    }
    file
}

/// Checks that the labels that the manual quotes in «…» exist in the pages, and that its pictures exist.
#[test]
fn the_manual_uses_the_labels_of_the_pages() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let part = |name: &str| std::fs::read_to_string(root.join(name)).expect("the manual");
    let guides = [
        "docs/clerk/README.md",
        "docs/clerk/documents.md",
        "docs/clerk/offline.md",
        "docs/clerk/reception.md",
        "docs/clerk/requests.md",
        "docs/head/README.md",
        "docs/administrator/ru/README.md",
    ];
    let manual: String = guides.into_iter().map(part).collect();
    // Pages take the titles of requests from the shipped modules.
    let sources = [("node", "rs"), ("ops/modules", "toml")].into_iter().flat_map(|(folder, extension)| {
        let entries =
            walkdir::WalkDir::new(root.join(folder)).into_iter().map(|entry| entry.expect("a source"));
        entries.filter(move |entry| entry.path().extension().is_some_and(|kind| kind == extension))
    });
    let pages: String =
        sources.map(|entry| std::fs::read_to_string(entry.path()).expect("a source")).collect();
    let words = manual.split('«').skip(1).filter_map(|rest| rest.split('»').next());
    let unknown: Vec<&str> = words.filter(|words| !pages.contains(words)).collect();
    assert!(unknown.is_empty(), "no page says {unknown:?}");
    for picture in manual.split("src=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
        assert!(root.join("docs/clerk").join(picture).is_file(), "{picture}");
    }
}
