//! Lists the pages of a TIFF, and converts the encodings that vips does not read.

use super::{
    Frame, failure,
    tags::{self, Directory},
};
use crate::{
    Content, Refusal,
    child::{
        Fault,
        program::{self, MemoryFile, Output},
    },
    host::TIFF2RGBA,
};

const DAMAGED: Refusal = Refusal::Damaged { is: Content::Tiff };
// The tags.
const NEW_SUBFILE_TYPE: u16 = 254;
const SUBFILE_TYPE: u16 = 255;
const WIDTH: u16 = 256;
const HEIGHT: u16 = 257;
const BITS: u16 = 258;
const COMPRESSION: u16 = 259;
const PHOTOMETRIC: u16 = 262;
const STRIPS: (u16, u16) = (273, 279);
const SAMPLES: u16 = 277;
const ROWS_PER_STRIP: u16 = 278;
const PLANAR: u16 = 284;
const TILE_WIDTH: u16 = 322;
const TILES: (u16, u16) = (324, 325);
const SUB_DIRECTORIES: u16 = 330;
const SAMPLE_FORMAT: u16 = 339;
// The values of tags.
const REDUCED: u64 = 1;
const SIGNED: u64 = 2;
const MASK: u64 = 4;
const GROUP_4: u64 = 4;
const OLD_JPEG: u64 = 6;
const JPEG: u64 = 7;
const PALETTE: u64 = 3;

/// Lists the pages, without thumbnails and masks. If `counted` is the number of all images, an earlier release has
/// numbered them as pages, and they stay so.
pub fn frames(bytes: &[u8], most: u32, counted: Option<u32>) -> Result<Vec<Frame<'_>>, Refusal> {
    // A page may have a thumbnail and a mask.
    let images_max = 3 * most as usize;
    let all: Vec<Directory<'_>> =
        tags::directories(bytes).take(images_max + 1).collect::<Option<_>>().ok_or(DAMAGED)?;
    if all.len() > images_max {
        return Err(Refusal::TooManyPages { most });
    }
    let flags = |image: &Directory<'_>| image.number(NEW_SUBFILE_TYPE).unwrap_or(0);
    let is_reduced =
        |image: &Directory<'_>| flags(image) & REDUCED != 0 || image.number(SUBFILE_TYPE) == Some(2);
    let width = |image: &Directory<'_>| image.number(WIDTH).unwrap_or(0);
    let widest = all.iter().map(width).max().ok_or(DAMAGED)?;
    if all.iter().all(is_reduced) && all.iter().any(|image| image.number(SUB_DIRECTORIES).is_some()) {
        return Err(Refusal::Unsupported { what: "RAW".into() });
    }
    // Some scanners mark full pages as reduced, so a thumbnail must also be small.
    let is_page = |image: &Directory<'_>| {
        counted == Some(all.len() as u32)
            || !(flags(image) & MASK != 0 || (is_reduced(image) && width(image) <= widest.div_ceil(2)))
    };
    (0..).zip(&all).filter(|(_, image)| is_page(image)).map(|(index, image)| frame(index, image)).collect()
}

fn frame<'a>(index: u32, image: &Directory<'a>) -> Result<Frame<'a>, Refusal> {
    let side = |tag| image.number(tag).and_then(|side| u32::try_from(side).ok()).ok_or(DAMAGED);
    if image.number(SAMPLE_FORMAT) == Some(SIGNED) {
        return Err(super::unsupported(Content::Tiff));
    }
    let compression = image.number(COMPRESSION);
    let is_tiled_in_planes = image.number(TILE_WIDTH).is_some() && image.number(PLANAR) == Some(2);
    let unusual = (compression == Some(OLD_JPEG) || is_tiled_in_planes).then_some(*image);
    let shape = [WIDTH, HEIGHT, BITS, SAMPLES, COMPRESSION, PHOTOMETRIC, PLANAR, ROWS_PER_STRIP, TILE_WIDTH];
    let shape = shape.into_iter().chain([tags::ORIENTATION]).map(|tag| image.number(tag)).collect();
    let sample_bytes = image.number(BITS).unwrap_or(1).div_ceil(8);
    Ok(Frame {
        index,
        pixels: (side(WIDTH)?, side(HEIGHT)?),
        pixel_bytes: image.number(SAMPLES).unwrap_or(1).saturating_mul(sample_bytes),
        layout: image.layout(),
        is_lossy: matches!(compression, Some(OLD_JPEG | JPEG)),
        // vips would apply the first page's palette to the others.
        shape: (unusual.is_none() && image.number(PHOTOMETRIC) != Some(PALETTE)).then_some(shape),
        // Group 3 recovers at the next line, and faxes often have such lines. Group 4 cannot recover.
        signs_of_damage: match compression {
            Some(GROUP_4) => &["premature eo", "line length mismatch"],
            _ => &["premature eof"],
        },
        unusual,
    })
}

/// Returns true if a strip or tile starts beyond the end of the file, or a compressed one ends there. Decoders would
/// leave the rest of such a page white.
pub fn is_truncated(bytes: &[u8]) -> bool {
    let size = bytes.len() as u64;
    tags::directories(bytes).flatten().any(|image| {
        // The size of uncompressed data follows from the pixels, so libtiff corrects a wrong one.
        let is_compressed = image.number(COMPRESSION).is_some_and(|compression| compression != 1);
        [STRIPS, TILES].into_iter().any(|(offsets, counts)| {
            let mut parts = image.numbers(offsets).zip(image.numbers(counts));
            parts.any(|(at, count)| at >= size || (is_compressed && count > size - at))
        })
    })
}

/// Converts one image to a plain TIFF with the general reader of libtiff, which viewers use too.
pub fn plain(image: &Directory<'_>) -> Result<MemoryFile, Fault> {
    let (input, arguments) =
        (MemoryFile::of(&image.isolated())?, ["-c", "none", "/dev/stdin", "/dev/stdout"]);
    let converted = program::run(TIFF2RGBA, &arguments, &input, Output::Seekable)?;
    // The program reports damaged data but still succeeds.
    if !converted.succeeded() || converted.messages().any(|line| !line.contains("warning")) {
        return Err(failure(Content::Tiff, &converted).into());
    }
    Ok(MemoryFile::of(&converted.output)?)
}
