//! Reads the size, resolution and orientation of PNG, BMP, GIF, WebP and HEIF pictures without decoding them.

use super::{Frame, Layout, failure, raster::Raster, tags, vips};
use crate::{
    Content, Refusal,
    child::{Fault, program::MemoryFile, sniff},
};

const INCHES_PER_METRE: f32 = 1_000.0 / 25.4;
// The codings of a BMP that have bit masks.
const BIT_FIELDS: u32 = 3;
const ALPHA_BIT_FIELDS: u32 = 6;

fn word(bytes: &[u8], at: usize) -> Option<[u8; 4]> {
    bytes.get(at..at + 4)?.try_into().ok()
}

/// Refuses an animation, unless it `is_stored` already: earlier releases accepted one as its first frame.
pub fn png(bytes: &[u8], is_stored: bool) -> Result<Frame<'_>, Refusal> {
    let number = |bytes: &[u8], at| word(bytes, at).map(u32::from_be_bytes);
    let (mut frame, mut exif, mut at) = (Frame::default(), Layout::default(), 8);
    while let Some(chunk) = number(bytes, at).and_then(|length| bytes.get(at + 4..at + 8 + length as usize)) {
        let (name, body) = chunk.split_at(4);
        let pair = number(body, 0).zip(number(body, 4)).unwrap_or_default();
        match (name, body.get(8..).unwrap_or_default()) {
            (b"IHDR", [bits, colours, ..]) => {
                let samples = [1, 1, 3, 3, 2, 1, 4].get(usize::from(*colours)).unwrap_or(&1);
                (frame.pixels, frame.pixel_bytes) = (pair, samples * u64::from(bits.div_ceil(8)));
            }
            (b"pHYs", [unit]) => {
                frame.layout =
                    Layout::of((pair.0 as f32, pair.1 as f32), (*unit == 1).then_some(INCHES_PER_METRE));
            }
            (b"eXIf", _) => exif = tags::exif(body),
            // The decoder would drop all frames but the first.
            (b"acTL", _) if pair.0 > 1 && !is_stored => {
                return Err(Refusal::Unsupported { what: "APNG".into() });
            }
            (b"IEND", _) => break,
            _ => {}
        }
        at += chunk.len() + 8;
    }
    Ok(Frame { layout: frame.layout.with_exif(exif), ..frame })
}

pub fn bmp(bytes: &[u8]) -> Frame<'_> {
    let number = |at| word(bytes, at).map_or(0, i32::from_le_bytes);
    // The header of OS/2 has 16-bit sides and no resolution.
    let (pixels, layout) = if number(14) == 12 {
        ((number(18) as u32 & 0xffff, number(18) as u32 >> 16), Layout::default())
    } else {
        let dots = (number(38) as f32, number(42) as f32);
        ((number(18).unsigned_abs(), number(22).unsigned_abs()), Layout::of(dots, Some(INCHES_PER_METRE)))
    };
    Frame { pixels, pixel_bytes: 3, layout, ..Frame::default() }
}

/// Returns the pixels of an uncompressed BMP whose channels are given by bit masks, laid on white. `bmptopnm` gets the
/// colours of such a file wrong. Returns `None` for any other BMP.
pub fn masked_bmp(bytes: &[u8], pixels: (u32, u32)) -> Option<Result<Raster, Refusal>> {
    let number = |at| word(bytes, at).map_or(0, u32::from_le_bytes);
    let (header, size, coding) = (number(14), (number(28) & 0xffff) as usize / 8, number(30));
    if header < 40 || !matches!((size, coding), (2 | 4, BIT_FIELDS | ALPHA_BIT_FIELDS)) {
        return None;
    }
    let (width, height) = (pixels.0 as usize, pixels.1 as usize);
    let stride = (width * size).next_multiple_of(4);
    let Some(data) = bytes.get(number(10) as usize..).and_then(|data| data.get(..stride * height)) else {
        return Some(Err(Refusal::Damaged { is: Content::Bmp }));
    };
    let is_top_down = (number(22) as i32) < 0;
    let rows = (0..height)
        .map(|row| &data[stride * if is_top_down { row } else { height - 1 - row }..][..width * size]);
    let values = rows.flat_map(|row| row.chunks_exact(size));
    let values = values.map(|pixel| pixel.iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte)));
    let (masks, alpha) = ([54, 58, 62].map(number), number(66));
    // Viewers treat an alpha channel of only zeros as unused.
    let has_alpha =
        (header >= 56 || coding == ALPHA_BIT_FIELDS) && values.clone().any(|value| value & alpha != 0);
    let channel = |value: u32, mask: u32| u64::from(value & mask) * 255 / u64::from(mask.max(1));
    let samples = values.flat_map(|value| {
        let opacity = if has_alpha { channel(value, alpha) } else { 255 };
        masks.map(|mask| 255 - ((255 - channel(value, mask)) * opacity / 255) as u8)
    });
    Some(Ok(Raster { pixels, colours: 3, samples: samples.collect() }))
}

/// Lists the images of a HEIF, or the frames of a GIF or WebP, as `vipsheader` reports them.
pub fn frames<'a>(bytes: &[u8], file: &MemoryFile, is: Content, most: u32) -> Result<Vec<Frame<'a>>, Fault> {
    let is_heif = matches!(is, Content::Heif | Content::Avif);
    let is_lossy = is_heif || (is == Content::Webp && !sniff::contains(bytes, b"VP8L"));
    let read = |index: u32| -> Result<(Frame<'a>, u32), Fault> {
        let header = vips::header(index, file)?;
        let text = String::from_utf8_lossy(&header.output);
        // A value is a number or a fraction, and a description may follow it.
        let field = |name: &str| -> Option<f32> {
            let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))?;
            let value = value.split(' ').next()?;
            let (above, below) = value.split_once('/').unwrap_or((value, "1"));
            Some(above.parse::<f32>().ok()? / below.parse::<f32>().ok()?)
        };
        let (width, height) = field("width").zip(field("height")).ok_or_else(|| failure(is, &header))?;
        let dots = field("exif-ifd0-XResolution").zip(field("exif-ifd0-YResolution")).unwrap_or_default();
        let inches = if field("exif-ifd0-ResolutionUnit") == Some(3.0) { 1.0 / 2.54 } else { 1.0 };
        // The HEIF decoder applies the file's own rotation, which the EXIF value only repeats.
        let orientation = field("orientation").filter(|_| !is_heif).unwrap_or(1.0) as u8;
        let frame = Frame {
            index,
            pixels: (width as u32, height as u32),
            pixel_bytes: 4,
            layout: Layout { orientation, ..Layout::of(dots, Some(inches)) },
            is_lossy,
            shape: (!is_heif).then(Vec::new),
            ..Frame::default()
        };
        Ok((frame, field("n-pages").unwrap_or(1.0) as u32))
    };
    let (first, count) = read(0)?;
    if count > most {
        return Err(Refusal::TooManyPages { most }.into());
    }
    // The frames of an animation share one canvas.
    let frame = |index| match index {
        1.. if is_heif => read(index).map(|(frame, _)| frame),
        _ => Ok(Frame { index, ..first.clone() }),
    };
    (0..count.max(1)).map(frame).collect()
}
