//! Checks that a picture inside a PDF has all its data. Viewers draw a cut picture as an empty area without a message,
//! so its page would be certified as blank.

use super::{DAMAGED, inflates};
use crate::{
    Refusal,
    child::{Fault, picture},
};
use lopdf::{Document, Object, Stream};

/// The marker that ends the data of JPEG 2000.
const END_OF_CODESTREAM: [u8; 2] = [0xff, 0xd9];

/// Unpacks a picture to at most `limit` bytes, and refuses it if its data ends early. Fax encodings have no reliable
/// end, and pass.
pub fn check(document: &Document, image: &Stream, limit: usize) -> Result<(), Fault> {
    let mut filters = image.filters().unwrap_or_default();
    // The parser follows no reference to a filter.
    if filters.is_empty() && image.dict.has(b"Filter") {
        return Ok(());
    }
    let codec = filters.pop_if(|last| matches!(&last[..], b"DCTDecode" | b"JPXDecode"));
    let mut packed = image.clone();
    packed.dict.set("Filter", filters.iter().map(|name| Object::Name(name.to_vec())).collect::<Vec<_>>());
    // Undoing a predictor fails at a cut row, which would hide the cut.
    if codec.is_none() && filters.iter().all(|name| *name == b"FlateDecode") {
        packed.dict.remove(b"DecodeParms");
    }
    let unpacked =
        if filters.is_empty() { Ok(packed.content) } else { packed.decompressed_content_with_limit(limit) };
    let data = match unpacked {
        Ok(data) => data,
        Err(error) if inflates(&error) => return Err(Refusal::Inflates.into()),
        Err(_) => return Ok(()),
    };
    let is_whole = match codec {
        Some(b"DCTDecode") => picture::is_whole_jpeg(&data)?,
        Some(_) => data.windows(2).rev().any(|pair| pair == END_OF_CODESTREAM),
        None => data.len() >= least_bytes(document, image),
    };
    if is_whole { Ok(()) } else { Err(DAMAGED.into()) }
}

/// Returns a lower bound of the size of a picture's samples. Some writers omit the last row.
fn least_bytes(document: &Document, image: &Stream) -> usize {
    let entry = |key: &[u8]| image.dict.get_deref(key, document).ok();
    let number = |key: &[u8]| usize::try_from(entry(key)?.as_i64().ok()?).ok();
    let colours = match entry(b"ColorSpace") {
        Some(Object::Name(name)) if name == b"DeviceRGB" => 3,
        Some(Object::Name(name)) if name == b"DeviceCMYK" => 4,
        Some(Object::Array(space)) => {
            let profile =
                space.get(1).and_then(|profile| document.dereference(profile).ok()?.1.as_stream().ok());
            profile
                .and_then(|profile| profile.dict.get(b"N").ok()?.as_i64().ok())
                .map_or(1, |n| n.clamp(1, 4) as usize)
        }
        _ => 1,
    };
    let pixel_bits = number(b"BitsPerComponent").unwrap_or(1).saturating_mul(colours);
    let row = number(b"Width").unwrap_or(0).saturating_mul(pixel_bits).div_ceil(8);
    row.saturating_mul(number(b"Height").unwrap_or(0).saturating_sub(1))
}
