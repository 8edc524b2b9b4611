//! Built-in pictures that show whether the host's decoders work. Each has 64×64 pixels, and is dark on the left and light
//! on the right.

use super::Pictures;
use crate::{
    Content, Limits, Refusal,
    child::{Fault, sniff},
};

pub struct Sample {
    pub format: &'static str,
    bytes: &'static [u8],
}

macro_rules! sample {
    ($format:literal, $file:literal) => {
        Sample { format: $format, bytes: include_bytes!(concat!("../../../samples/", $file)) }
    };
}

/// Old versions of vips swap the bytes of 16-bit samples, which swaps the halves of this picture.
pub const DEEP: Sample = sample!("16-bit PNG/TIFF", "sample-16.png");
const ALL: [Sample; 9] = [
    sample!("JPEG", "sample.jpg"),
    sample!("PNG", "sample.png"),
    sample!("TIFF", "sample.tif"),
    sample!("HEIC", "sample.heic"),
    sample!("AVIF", "sample.avif"),
    sample!("WebP", "sample.webp"),
    sample!("BMP", "sample.bmp"),
    sample!("GIF", "sample.gif"),
    DEEP,
];

impl Sample {
    pub fn decodes(&self) -> Result<bool, Fault> {
        let pictures = Pictures::open(self.bytes, sniff::content(self.bytes), None, &Limits::default());
        match pictures.and_then(|pictures| pictures.rasters(&pictures.frames)) {
            Ok(pages) => Ok(pages.iter().all(|page| matches!(page.samples[..], [0..64, .., 192..=255]))),
            Err(Fault::Refused(Refusal::Damaged { .. } | Refusal::Unsupported { .. })) => Ok(false),
            Err(other) => Err(other),
        }
    }
}

/// Returns the formats whose sample is not decoded correctly.
pub fn undecodable() -> Vec<&'static str> {
    ALL.iter().filter(|sample| !matches!(sample.decodes(), Ok(true))).map(|sample| sample.format).collect()
}

/// Returns the refusal of a file that did not decode. The file is blamed only if the sample of its format does decode.
pub fn blame(is: Content) -> Refusal {
    match ALL.iter().find(|sample| sniff::content(sample.bytes) == is) {
        Some(sample) if matches!(sample.decodes(), Ok(false)) => {
            Refusal::UnfitDecoder { format: sample.format.into() }
        }
        _ => Refusal::Damaged { is },
    }
}
