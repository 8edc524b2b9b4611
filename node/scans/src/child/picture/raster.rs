//! Reads the pixels that decoders write in the Netpbm formats, and packs them losslessly as PDF images.

use flate2::{Compression, write::ZlibEncoder};
use lopdf::{Dictionary, Stream, dictionary};
use std::io::{self, Write};

/// Rows of pixels with one byte per sample.
pub struct Raster {
    pub pixels: (u32, u32),
    /// The number of samples per pixel: 1 or 3.
    pub colours: usize,
    pub samples: Vec<u8>,
}

/// Reads the next number of a header, and the whitespace character that ends it.
fn number(bytes: &[u8], at: &mut usize) -> Option<u32> {
    while !bytes.get(*at)?.is_ascii_digit() {
        *at += match bytes[*at] {
            b'#' => bytes[*at..].iter().position(|byte| *byte == b'\n')?,
            byte if byte.is_ascii_whitespace() => 1,
            _ => return None,
        };
    }
    let digits = &bytes[*at..*at + bytes[*at..].iter().position(|byte| !byte.is_ascii_digit())?];
    *at += digits.len() + 1;
    str::from_utf8(digits).ok()?.parse().ok().filter(|number| *number > 0)
}

impl Raster {
    /// Returns true for a PGM or PPM with two bytes per sample.
    pub fn is_deep(bytes: &[u8]) -> bool {
        let mut at = 2;
        !bytes.starts_with(b"P4") && std::iter::from_fn(|| number(bytes, &mut at)).nth(2) > Some(255)
    }

    /// Parses a binary PBM, PGM or PPM. Returns `None` for anything else, such as floating-point samples.
    pub fn read(mut bytes: Vec<u8>) -> Option<Self> {
        let (colours, is_bilevel) = match bytes.get(..2)? {
            b"P4" => (1, true),
            b"P5" => (1, false),
            b"P6" => (3, false),
            _ => return None,
        };
        let mut at = 2;
        let pixels = (number(&bytes, &mut at)?, number(&bytes, &mut at)?);
        let white = if is_bilevel { 1 } else { number(&bytes, &mut at)? };
        let width = pixels.0 as usize;
        let scaled = |sample: u32| (sample.min(white) * 255 / white) as u8;
        bytes.drain(..at);
        let samples = match white {
            _ if is_bilevel => {
                let sample = |row: &[u8], x: usize| if row[x / 8] << (x % 8) & 0x80 == 0 { 255 } else { 0 };
                let rows = bytes.chunks_exact(width.div_ceil(8));
                rows.flat_map(|row| (0..width).map(move |x| sample(row, x))).collect()
            }
            255 => bytes,
            ..255 => bytes.into_iter().map(|sample| scaled(sample.into())).collect(),
            _ => bytes
                .as_chunks::<2>()
                .0
                .iter()
                .map(|pair| scaled(u32::from(pair[0]) << 8 | u32::from(pair[1])))
                .collect(),
        };
        let expected = width.checked_mul(pixels.1 as usize)?.checked_mul(colours)?;
        (samples.len() == expected).then_some(Self { pixels, colours, samples })
    }

    /// Splits the raster into `count` pages of equal height.
    pub fn split(self, count: usize) -> Vec<Self> {
        if count == 1 {
            return vec![self];
        }
        let (pixels, colours) = ((self.pixels.0, self.pixels.1 / count as u32), self.colours);
        let pages = self.samples.chunks_exact((self.samples.len() / count).max(1));
        pages.map(|samples| Self { pixels, colours, samples: samples.to_vec() }).collect()
    }

    /// Returns an uncompressed image, for a page that is drawn and then discarded.
    pub fn into_image(self) -> Stream {
        super::image(self.pixels, self.colours, 8, Dictionary::new(), self.samples)
    }

    /// Returns a compressed image. A black and white page takes one bit per pixel.
    pub fn into_packed_image(self) -> io::Result<Stream> {
        let is_bilevel = self.colours == 1 && self.samples.iter().all(|sample| matches!(sample, 0 | 255));
        let mut packer = ZlibEncoder::new(Vec::new(), Compression::new(if is_bilevel { 6 } else { 3 }));
        if is_bilevel {
            let byte = |eight: &[u8]| {
                eight.iter().fold(0, |byte, sample| byte << 1 | sample & 1) << (8 - eight.len())
            };
            let rows = self.samples.chunks_exact(self.pixels.0 as usize);
            packer.write_all(&rows.flat_map(|row| row.chunks(8).map(byte)).collect::<Vec<u8>>())?;
        } else {
            packer.write_all(&self.samples)?;
        }
        let (bits, how) = (if is_bilevel { 1 } else { 8 }, dictionary! { "Filter" => "FlateDecode" });
        Ok(super::image(self.pixels, self.colours, bits, how, packer.finish()?))
    }
}
