//! TIFF as office scanners write it (TIFF 6.0). A single-strip page in CCITT or JPEG is embedded in the PDF
//! unchanged, which also covers Group 3 and reversed bit order, unsupported by the decoder. Other pages are
//! joined, or decoded and recompressed.

use super::picture::{self, Part, Picture};
use crate::{Content, Refusal};
use lopdf::dictionary;
use std::io::Cursor;
use tiff::{
    ColorType, TiffError,
    decoder::{ChunkType, Decoder, DecodingResult, ifd::Value},
    tags::Tag,
};

type Tiff<'a> = Decoder<Cursor<&'a [u8]>>;

const DAMAGED: Refusal = Refusal::Damaged { is: Content::Tiff };
// Values of the tag Compression.
const HUFFMAN: u32 = 2;
const GROUP_3: u32 = 3;
const GROUP_4: u32 = 4;
const OLD_JPEG: u32 = 6;
const JPEG: u32 = 7;
// Values of the tag PhotometricInterpretation.
const BLACK_IS_ZERO: u32 = 1;
const RGB: u32 = 2;
// Tags that the decoder has no name for.
const T4_OPTIONS: u16 = 292;
const JPEG_STREAM: u16 = 513;

impl From<TiffError> for Refusal {
    fn from(error: TiffError) -> Self {
        match error {
            TiffError::LimitsExceeded => Self::Inflates,
            TiffError::UnsupportedError(what) => {
                Self::Unsupported { what: format!("TIFF: {what}").chars().take(200).collect() }
            }
            _ => DAMAGED,
        }
    }
}

/// Validates a TIFF by reading every page, and returns the number of pages.
pub fn check(bytes: &[u8], most: u32) -> Result<u32, Refusal> {
    // Count the pages first, so that a file with too many is refused before any is decoded.
    let mut tiff = Decoder::new(Cursor::new(bytes))?;
    let mut pages = 1;
    while tiff.more_images() {
        if pages >= most {
            return Err(Refusal::TooManyPages { most });
        }
        tiff.next_image()?;
        pages += 1;
    }
    let mut tiff = Decoder::new(Cursor::new(bytes))?;
    loop {
        match embeddable_parts(&mut tiff, bytes)? {
            None => drop(samples(&mut tiff)?),
            Some(parts) if matches!(number(&mut tiff, Tag::Compression), Some(OLD_JPEG | JPEG)) => {
                let whole =
                    |part: &Part| picture::check_jpeg(&part.image.content, false).map_err(|_| DAMAGED);
                parts.iter().try_for_each(whole)?;
            }
            Some(_) => {}
        }
        if !tiff.more_images() {
            return Ok(pages);
        }
        tiff.next_image()?;
    }
}

/// Converts page `wanted`, counted from 1, to a picture.
pub fn page(bytes: &[u8], wanted: u32) -> Result<Picture, Refusal> {
    let mut tiff = Decoder::new(Cursor::new(bytes))?;
    let mut at = 1;
    while at != wanted {
        if !tiff.more_images() {
            return Err(Refusal::NoSuchPage { pages: at });
        }
        tiff.next_image()?;
        at += 1;
    }
    let pixels = tiff.dimensions()?;
    let parts = match embeddable_parts(&mut tiff, bytes)? {
        Some(parts) if parts.len() == 1 => parts,
        Some(parts) => joined(&mut tiff, bytes, &parts).map_or(parts, |whole| vec![whole]),
        None => vec![decoded(&mut tiff)?],
    };
    let per_inch = if number(&mut tiff, Tag::ResolutionUnit) == Some(3) { 2.54 } else { 1.0 };
    let mut dots = |tag| match tiff.find_tag(tag) {
        Ok(Some(Value::Rational(dots, per))) if dots > 0 && per > 0 => {
            Some(dots as f32 / per as f32 * per_inch)
        }
        _ => None,
    };
    let resolution = dots(Tag::XResolution).zip(dots(Tag::YResolution));
    let orientation =
        number(&mut tiff, Tag::Orientation).and_then(|value| value.try_into().ok()).unwrap_or(1);
    Ok(Picture { pixels, resolution, orientation, parts })
}

fn decoded(tiff: &mut Tiff<'_>) -> Result<Part, Refusal> {
    let (colours, bits, samples) = samples(tiff)?;
    Part::packed(tiff.dimensions()?, colours, bits, &samples)
}

/// Joins strips or tiles into one picture, because viewers round each part separately and lose thin lines at
/// the seams. Returns `None` if they cannot be joined.
fn joined(tiff: &mut Tiff<'_>, bytes: &[u8], parts: &[Part]) -> Option<Part> {
    let (pixels, tiled) = (tiff.dimensions().ok()?, tiff.get_chunk_type() == ChunkType::Tile);
    match number(tiff, Tag::Compression)? {
        JPEG => picture::join_jpegs(pixels, parts, number(tiff, Tag::PhotometricInterpretation) == Some(RGB)),
        GROUP_4 => {
            // The decoder supports only the bit order that the parts now have, so write them into a copy of
            // the file and decode that.
            let offsets =
                tiff.get_tag_u64_vec(if tiled { Tag::TileOffsets } else { Tag::StripOffsets }).ok()?;
            let mut copy = bytes.to_vec();
            for (offset, part) in offsets.into_iter().zip(parts) {
                let data = &part.image.content;
                copy.get_mut(offset as usize..)?.get_mut(..data.len())?.copy_from_slice(data);
            }
            let (wanted, mut own) = (tiff.ifd_pointer(), Decoder::new(Cursor::new(copy.as_slice())).ok()?);
            while own.ifd_pointer() != wanted {
                own.next_image().ok()?;
            }
            decoded(&mut own).ok()
        }
        // No strip's first row refers to the row above it, so strips can simply follow each other.
        _ if !tiled => {
            let mut how = parts.first()?.image.dict.clone();
            how.get_mut(b"DecodeParms").ok()?.as_dict_mut().ok()?.set("Rows", pixels.1);
            let data = parts.iter().flat_map(|part| &part.image.content).copied().collect();
            Some(Part::new(pixels, 1, 1, how, data))
        }
        _ => None,
    }
}

fn number(tiff: &mut Tiff<'_>, tag: Tag) -> Option<u32> {
    tiff.find_tag_unsigned(tag).ok().flatten()
}

/// Returns the current page's strips or tiles for embedding without recompression, or `None` if PDF does not
/// support their compression.
fn embeddable_parts(tiff: &mut Tiff<'_>, bytes: &[u8]) -> Result<Option<Vec<Part>>, Refusal> {
    let (width, height) = picture::bounded(tiff.dimensions()?)?;
    let compression = number(tiff, Tag::Compression).unwrap_or(1);
    if compression == OLD_JPEG {
        return old_jpeg(tiff, bytes).map(Some);
    }
    if !matches!(compression, HUFFMAN | GROUP_3 | GROUP_4 | JPEG) {
        return Ok(None);
    }
    let tiled = tiff.get_chunk_type() == ChunkType::Tile;
    let (offsets, counts) = if tiled {
        (Tag::TileOffsets, Tag::TileByteCounts)
    } else {
        (Tag::StripOffsets, Tag::StripByteCounts)
    };
    let (offsets, counts) = (tiff.get_tag_u64_vec(offsets)?, tiff.get_tag_u64_vec(counts)?);
    let (across, down) = tiff.chunk_dimensions();
    let (across, down) = (across.max(1), down.max(1));
    let columns = width.div_ceil(across);
    if offsets.len() as u64 != u64::from(columns) * u64::from(height.div_ceil(down)) {
        return Err(Refusal::Unsupported { what: "TIFF: colours in planes".into() });
    }
    let meaning = number(tiff, Tag::PhotometricInterpretation);
    let reversed = number(tiff, Tag::FillOrder) == Some(2);
    let options = number(tiff, Tag::from_u16_exhaustive(T4_OPTIONS)).unwrap_or(0);
    let tables = tiff.find_tag(Tag::JPEGTables)?.map(Value::into_u8_vec).transpose()?;
    let mut parts = Vec::new();
    for (index, (offset, count)) in (0..).zip(offsets.into_iter().zip(counts)) {
        let data = bytes.get(offset as usize..).and_then(|rest| rest.get(..count as usize)).ok_or(DAMAGED)?;
        let at = (index % columns * across, index / columns * down);
        let part = if compression == JPEG {
            // Build a complete JPEG from the shared tables, minus their end marker, and the strip, minus its
            // start marker.
            let whole = match tables.as_deref() {
                Some([tables @ .., _, _]) => [tables, data.get(2..).ok_or(DAMAGED)?].concat(),
                _ => data.to_vec(),
            };
            let mut part = picture::jpeg(&whole).ok().and_then(|mut jpeg| jpeg.parts.pop()).ok_or(DAMAGED)?;
            part.image.dict.remove(b"Decode");
            if meaning == Some(RGB) {
                part.image.dict.set("DecodeParms", dictionary! { "ColorTransform" => 0 });
            }
            part
        } else {
            let pixels = (across, if tiled { down } else { down.min(height - at.1) });
            let scheme = match compression {
                GROUP_4 => -1,
                GROUP_3 if options & 1 == 1 => 4,
                _ => 0,
            };
            let how = dictionary! {
                "Filter" => "CCITTFaxDecode",
                "DecodeParms" => dictionary! {
                    "K" => scheme,
                    "Columns" => pixels.0,
                    "Rows" => pixels.1,
                    "EndOfLine" => compression == GROUP_3,
                    "EncodedByteAlign" => compression == HUFFMAN,
                    "BlackIs1" => meaning == Some(BLACK_IS_ZERO),
                },
            };
            let data = data.iter().map(|byte| if reversed { byte.reverse_bits() } else { *byte }).collect();
            Part::new(pixels, 1, 1, how, data)
        };
        parts.push(Part { at, ..part });
    }
    Ok(Some(parts))
}

/// Extracts old-style JPEG (TIFF of 1992), which copiers still write. It is supported only as a single
/// stream.
fn old_jpeg(tiff: &mut Tiff<'_>, bytes: &[u8]) -> Result<Vec<Part>, Refusal> {
    let (offsets, counts) =
        (tiff.get_tag_u64_vec(Tag::StripOffsets)?, tiff.get_tag_u64_vec(Tag::StripByteCounts)?);
    let whole = match (offsets.as_slice(), counts.as_slice()) {
        ([offset], [count]) => {
            let start = number(tiff, Tag::from_u16_exhaustive(JPEG_STREAM)).map_or(*offset, u64::from);
            bytes.get(start as usize..offset.saturating_add(*count) as usize)
        }
        _ => None,
    };
    let jpeg = whole.and_then(|whole| picture::jpeg(whole).ok());
    jpeg.map(|jpeg| jpeg.parts)
        .ok_or_else(|| Refusal::Unsupported { what: "TIFF: old JPEG in pieces".into() })
}

/// Decodes the current page. Returns the colours per pixel, the bits per sample and the samples.
fn samples(tiff: &mut Tiff<'_>) -> Result<(u8, u8, Vec<u8>), Refusal> {
    let unsupported = |what| Refusal::Unsupported { what: format!("TIFF: {what}") };
    let kind = tiff.colortype()?;
    let (colours, bits, opacity) = match kind {
        ColorType::Gray(bits @ (1 | 2 | 4 | 8 | 16)) => (1, bits, false),
        ColorType::RGB(bits @ (8 | 16)) => (3, bits, false),
        ColorType::RGBA(bits @ (8 | 16)) => (3, bits, true),
        ColorType::CMYK(bits @ (8 | 16)) => (4, bits, false),
        other => return Err(unsupported(format!("{other:?}"))),
    };
    if colours > 1 && number(tiff, Tag::PlanarConfiguration) == Some(2) {
        return Err(unsupported("colours in planes".into()));
    }
    let samples = match tiff.read_image()? {
        DecodingResult::U8(samples) => samples,
        DecodingResult::U16(samples) => samples.into_iter().map(|sample| (sample >> 8) as u8).collect(),
        _ => return Err(unsupported("signed or fractional samples".into())),
    };
    Ok((colours, bits.min(8), if opacity { picture::on_white(&samples, 3) } else { samples }))
}
