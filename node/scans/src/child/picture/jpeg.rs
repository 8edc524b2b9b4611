//! Reads the segments of a JPEG (ITU-T T.81). PDF holds JPEG data as it is, so only irregular framing is corrected.

use super::{
    Layout, failure,
    raster::Raster,
    tags,
    vips::{self, Format},
};
use crate::{
    Content, Refusal,
    child::{
        Fault,
        program::{MemoryFile, Output},
    },
};
use lopdf::{Object, Stream, dictionary};

const DAMAGED: Refusal = Refusal::Damaged { is: Content::Jpeg };
// The markers.
const BASELINE: u8 = 0xc0;
const EXTENDED: u8 = 0xc1;
const PROGRESSIVE: u8 = 0xc2;
const HUFFMAN_TABLES: u8 = 0xc4;
const END: u8 = 0xd9;
const SCAN: u8 = 0xda;
const NUMBER_OF_LINES: u8 = 0xdc;
const JFIF: u8 = 0xe0;
const EXIF: u8 = 0xe1;

#[derive(Default)]
pub struct Jpeg {
    /// The file without padding between segments and without data after its end, with the height in its header.
    pub bytes: Vec<u8>,
    pub pixels: (u32, u32),
    pub layout: Layout,
    colours: u8,
    /// The marker of the frame, which tells the coding process.
    process: u8,
    /// The size of a minimum coded unit (MCU), in blocks of 8 by 8 pixels.
    unit: (usize, usize),
    has_tables: bool,
    pub has_end: bool,
}

/// Returns the offset of the next marker. Restart markers belong to the data of a scan and are skipped.
fn next_marker(bytes: &[u8], from: usize) -> Option<usize> {
    let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0x00 | 0x01 | 0xd0..=0xd8 | 0xff);
    Some(from + bytes.get(from..)?.windows(2).position(is_marker)?)
}

fn number(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_be_bytes(bytes.get(at..at + 2)?.try_into().ok()?))
}

impl Jpeg {
    pub fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        Self::parse(bytes).ok_or(DAMAGED)
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut jpeg = Self { bytes: b"\xff\xd8".to_vec(), ..Self::default() };
        let (mut at, mut height_at, mut lines, mut jfif, mut exif) = (2, None, None, None, None);
        while let Some(start) = next_marker(bytes, at) {
            let marker = bytes[start + 1];
            if marker == END {
                jpeg.has_end = true;
                break;
            }
            at = start + 2 + usize::from(number(bytes, start + 2)?);
            let body = bytes.get(start + 4..at)?;
            match marker {
                HUFFMAN_TABLES => jpeg.has_tables = true,
                0xc0..=0xc7 | 0xc9..=0xcb | 0xcd..=0xcf if height_at.is_none() => {
                    height_at = Some(jpeg.bytes.len() + 5);
                    (jpeg.process, jpeg.colours) = (marker, *body.get(5)?);
                    jpeg.pixels = (number(body, 3)?.into(), number(body, 1)?.into());
                    let factors = || body.iter().skip(7).step_by(3).filter(|_| body[5] > 1);
                    let most =
                        |shift: u8| factors().map(|both| usize::from(both >> shift & 15)).fold(1, usize::max);
                    jpeg.unit = (most(4), most(0));
                }
                // A sheet feeder learns the height only at the end, and few decoders look for it there.
                NUMBER_OF_LINES => {
                    lines = lines.or(number(body, 0).filter(|lines| *lines > 0));
                    continue;
                }
                SCAN => at = next_marker(bytes, at).unwrap_or(bytes.len()),
                JFIF if body.starts_with(b"JFIF\0") => jfif = jfif.or_else(|| density(body)),
                EXIF if body.starts_with(b"Exif\0") => exif = exif.or_else(|| body.get(6..).map(tags::exif)),
                _ => {}
            }
            jpeg.bytes.extend_from_slice(&bytes[start..at]);
        }
        jpeg.bytes.extend([0xff, END]);
        let height_at = height_at?;
        if let Some(lines) = lines {
            jpeg.bytes[height_at..height_at + 2].copy_from_slice(&lines.to_be_bytes());
            jpeg.pixels.1 = lines.into();
        }
        jpeg.layout = jfif.unwrap_or_default().with_exif(exif.unwrap_or_default());
        Some(jpeg)
    }

    /// Returns true if every PDF viewer decodes this JPEG. Few support arithmetic coding or implied tables.
    pub fn is_portable(&self) -> bool {
        matches!(self.process, BASELINE | EXTENDED | PROGRESSIVE) && self.has_tables
    }

    /// Decodes `file`, which holds [`Self::bytes`], with libjpeg. Refuses it if data is missing.
    pub fn check(&self, file: &MemoryFile) -> Result<(), Fault> {
        let is_sequential = matches!(self.process, BASELINE | EXTENDED);
        if !self.has_end && !is_sequential {
            return Err(DAMAGED.into());
        }
        // One pixel per block is the cheapest way to read the data, but it may leave the last rows unread.
        let is_shrunk = self.has_end && self.pixels.0.min(self.pixels.1) >= 64;
        let (shrink, to) =
            if is_shrunk { ("shrink=8", Output::Piped) } else { ("shrink=1", Output::Discarded) };
        let decoded = vips::decode("jpegload", &[shrink], Format::Lossless, file, to)?;
        if !decoded.succeeded() {
            return Err(failure(Content::Jpeg, &decoded).into());
        }
        let is_damaged = if !self.has_end {
            decoded.mentions(&["vipsjpeg"])
        } else if decoded.mentions(&["premature end"]) {
            !(is_sequential
                && Raster::read(decoded.output).is_some_and(|blocks| self.ends_with_a_row(&blocks)))
        } else {
            decoded.mentions(&["bad huffman code", "bad arithmetic code", "instead of rst"])
        };
        if is_damaged { Err(DAMAGED.into()) } else { Ok(()) }
    }

    /// Tells a sheet that was shorter than the header says from lost data. The former ends with a whole row of units.
    /// libjpeg then makes up one unit and leaves the rest grey.
    fn ends_with_a_row(&self, blocks: &Raster) -> bool {
        let width = blocks.pixels.0 as usize;
        let drawn = blocks.samples.chunks_exact(blocks.colours).enumerate();
        let drawn = drawn.filter(|(_, block)| block.iter().any(|sample| sample.abs_diff(128) > 1));
        let last = drawn.map(|(at, _)| (at / width / self.unit.1, at % width / self.unit.0)).max();
        last.is_some_and(|(row, column)| row > 0 && (column == 0 || column == (width - 1) / self.unit.0))
    }

    pub fn into_image(self) -> Stream {
        let mut how = dictionary! { "Filter" => "DCTDecode" };
        if self.colours == 4 {
            // Adobe stores CMYK values inverted, and other writers follow it.
            how.set("Decode", [1, 0].repeat(4).into_iter().map(Object::Integer).collect::<Vec<_>>());
        }
        super::image(self.pixels, self.colours.into(), 8, how, self.bytes)
    }
}

fn density(jfif: &[u8]) -> Option<Layout> {
    let inches = match jfif.get(7)? {
        1 => Some(1.0),
        2 => Some(1.0 / 2.54),
        _ => None,
    };
    Some(Layout::of((number(jfif, 8)?.into(), number(jfif, 10)?.into()), inches))
}
