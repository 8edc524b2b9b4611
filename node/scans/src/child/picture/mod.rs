//! Checks picture files and converts their pages to PDF images. This process decompresses nothing. `vips` decodes the
//! pixels, except that `bmptopnm` decodes BMP, which vips would pass to ImageMagick.

mod headers;
mod jpeg;
mod layout;
mod raster;
pub mod samples;
mod tags;
mod tiff;
mod vips;

use self::{jpeg::Jpeg, layout::Layout, raster::Raster, vips::Format};
use super::{
    Fault, Purpose,
    program::{self, MemoryFile, Outcome, Output},
};
use crate::{
    Content, Limits, Refusal, Size,
    host::{BMPTOPNM, VIPS},
};
use lopdf::{Dictionary, Stream};
use std::collections::{BTreeMap, BTreeSet};

/// The limit on the pixels of a page. A3 at 600 dpi has 70 million, A0 at 300 dpi 140 million.
const PIXELS_MAX: u64 = 150_000_000;
/// The limit on the pixels of a file, which is above 1,000 pages of A4 at 300 dpi.
const FILE_PIXELS_MAX: u64 = 10_000_000_000;
/// The limit on the samples that are held uncompressed, of pages that one run of vips decodes or of a drawn page.
const RAW_BYTES_MAX: u64 = 96 << 20;
/// The shorter side of a page that is shrunk for a thumbnail has at least this many pixels.
const SHRUNK_PIXELS_MIN: u32 = 300;

/// A page that is a picture.
pub struct Picture {
    /// The width and height in points, before rotation.
    pub size: (f32, f32),
    pub is_mirrored: bool,
    /// The clockwise quarter turns that make it upright.
    pub turn: u8,
    pub image: Stream,
}

/// A page as its header describes it.
#[derive(Clone, Default)]
struct Frame<'a> {
    /// The decoder's number of the image, from 0.
    index: u32,
    pixels: (u32, u32),
    pixel_bytes: u64,
    layout: Layout,
    /// True if the file has lossy compression. Such a page would be huge without it, so it becomes a JPEG.
    is_lossy: bool,
    /// Consecutive pages with equal values can be decoded in one run.
    shape: Option<Vec<Option<u64>>>,
    /// The decoder's warnings which mean that the rest of the page is lost.
    signs_of_damage: &'static [&'static str],
    /// The tags of a TIFF page whose encoding vips does not read.
    unusual: Option<tags::Directory<'a>>,
}

impl Frame<'_> {
    fn area(&self) -> u64 {
        u64::from(self.pixels.0) * u64::from(self.pixels.1)
    }

    fn bytes(&self) -> u64 {
        self.area().saturating_mul(self.pixel_bytes)
    }

    fn follows(&self, before: &Self) -> bool {
        self.shape.is_some() && self.shape == before.shape && self.index == before.index + 1
    }

    fn picture(&self, image: Stream) -> Picture {
        let (is_mirrored, turn) = self.layout.transformation();
        Picture { size: self.layout.size(self.pixels), is_mirrored, turn, image }
    }
}

/// A picture file whose headers have been read and are within the limits.
pub struct Pictures<'a> {
    is: Content,
    bytes: &'a [u8],
    file: MemoryFile,
    frames: Vec<Frame<'a>>,
    jpeg: Option<Jpeg>,
    /// True for an upload. A file that is already stored is drawn despite warnings.
    is_checked: bool,
}

impl<'a> Pictures<'a> {
    /// `counted` is the number of pages that was recorded when the file was stored.
    pub fn open(bytes: &'a [u8], is: Content, counted: Option<u32>, limits: &Limits) -> Result<Self, Fault> {
        let jpeg = (is == Content::Jpeg).then(|| Jpeg::read(bytes)).transpose()?;
        let file = MemoryFile::of(jpeg.as_ref().map_or(bytes, |jpeg| &jpeg.bytes))?;
        let frames = match (&jpeg, is) {
            (Some(Jpeg { pixels, layout, .. }), _) => {
                vec![Frame {
                    pixels: *pixels,
                    pixel_bytes: 3,
                    layout: *layout,
                    is_lossy: true,
                    ..Frame::default()
                }]
            }
            (_, Content::Tiff) => tiff::frames(bytes, limits.pages, counted)?,
            (_, Content::Png) => vec![headers::png(bytes, counted.is_some())?],
            (_, Content::Bmp) => vec![headers::bmp(bytes)],
            _ => headers::frames(bytes, &file, is, limits.pages)?,
        };
        let any = |test: &dyn Fn(&Frame<'_>) -> bool| frames.iter().any(test);
        let refusal = if frames.len() > limits.pages as usize {
            Refusal::TooManyPages { most: limits.pages }
        } else if frames.is_empty() || any(&|frame| frame.area() == 0) {
            Refusal::Damaged { is }
        } else if any(&|frame| frame.area() > PIXELS_MAX)
            || frames.iter().map(Frame::area).sum::<u64>() > FILE_PIXELS_MAX
        {
            Refusal::Inflates
        } else if any(&|frame| frame.bytes() > limits.memory / 2) {
            Refusal::TooMuchMemory
        } else {
            return Ok(Self { is, bytes, file, frames, jpeg, is_checked: false });
        };
        Err(refusal.into())
    }

    /// Decodes every page once, and returns their number.
    pub fn check(mut self) -> Result<u32, Fault> {
        self.is_checked = true;
        if self.is == Content::Tiff && tiff::is_truncated(self.bytes) {
            return Err(Refusal::Damaged { is: self.is }.into());
        }
        if let Some(jpeg) = &self.jpeg {
            return jpeg.check(&self.file).map(|()| 1);
        }
        for run in self.frames.chunk_by(|before, frame| frame.follows(before)) {
            // The first page also proves that the decoder's output is usable.
            self.rasters(&run[..1])?;
            if run.len() > 1 {
                self.decode(&run[1..], Format::Lossless, Output::Discarded)?;
            }
        }
        Ok(self.frames.len() as u32)
    }

    /// Converts the pages with these numbers, counted from 1.
    pub fn convert(
        mut self,
        numbers: &BTreeSet<u32>,
        purpose: Purpose,
    ) -> Result<BTreeMap<u32, Picture>, Fault> {
        let missing = Refusal::NoSuchPage { pages: self.frames.len() as u32 };
        let frame = |number: &u32| self.frames.get(number.checked_sub(1)? as usize).cloned();
        let frames: Vec<Frame<'_>> = numbers.iter().map(frame).collect::<Option<_>>().ok_or(missing)?;
        let mut images = Vec::new();
        for run in frames.chunk_by(|before, frame| frame.follows(before) && !frame.is_lossy) {
            if let Some(jpeg) = self.jpeg.take_if(|jpeg| jpeg.is_portable()) {
                images.push(jpeg.into_image());
            } else if purpose == Purpose::Drawing(Size::Small)
                && let Some(raster) = self.shrunk(&run[0])?
            {
                images.push(raster.into_image());
            } else if run[0].is_lossy {
                images.push(Jpeg::read(&self.decode(run, Format::Lossy, Output::Piped)?)?.into_image());
            } else {
                let is_raw = purpose != Purpose::Document && run[0].bytes() <= RAW_BYTES_MAX;
                for batch in run.chunks((RAW_BYTES_MAX / run[0].bytes().max(1)).max(1) as usize) {
                    for raster in self.rasters(batch)? {
                        images.push(if is_raw { raster.into_image() } else { raster.into_packed_image()? });
                    }
                }
            }
        }
        let pictures = frames.iter().zip(images).map(|(frame, image)| frame.picture(image));
        Ok(numbers.iter().copied().zip(pictures).collect())
    }

    /// Decodes a large page at a fraction of its size, which is much faster to draw as a thumbnail.
    fn shrunk(&self, frame: &Frame<'_>) -> Result<Option<Raster>, Fault> {
        let factor = frame.pixels.0.min(frame.pixels.1) / SHRUNK_PIXELS_MIN;
        let source = match self.is {
            _ if factor < 2 || frame.unusual.is_some() => return Ok(None),
            Content::Jpeg | Content::Bmp => return Ok(None),
            Content::Png => "stdin[access=sequential]".to_owned(),
            _ => format!("stdin[access=sequential,page={}]", frame.index),
        };
        let (factor, target) = (factor.to_string(), Format::Lossless.target());
        let shrunk =
            program::run(VIPS, &["shrink", &source, &target, &factor, &factor], &self.file, Output::Piped)?;
        Ok(if shrunk.succeeded() { Raster::read(shrunk.output) } else { None })
    }

    fn rasters(&self, run: &[Frame<'_>]) -> Result<Vec<Raster>, Fault> {
        if self.is == Content::Bmp
            && let Some(raster) = headers::masked_bmp(self.bytes, run[0].pixels)
        {
            return Ok(vec![raster?]);
        }
        let decoded = self.decode(run, Format::Lossless, Output::Piped)?;
        if self.is_checked && Raster::is_deep(&decoded) && !samples::DEEP.decodes()? {
            return Err(Refusal::UnfitDecoder { format: samples::DEEP.format.into() }.into());
        }
        let raster = Raster::read(decoded);
        let raster = raster.filter(|raster| (raster.pixels.1 as usize).is_multiple_of(run.len()));
        Ok(raster.ok_or_else(|| unsupported(self.is))?.split(run.len()))
    }

    /// Decodes consecutive pages into one picture, with each page below the previous one.
    fn decode(&self, run: &[Frame<'_>], format: Format, to: Output) -> Result<Vec<u8>, Fault> {
        let plain = run[0].unusual.as_ref().map(tiff::plain).transpose()?;
        let (file, index) = plain.as_ref().map_or((&self.file, run[0].index), |plain| (plain, 0));
        let (page, count) = (format!("page={index}"), format!("n={}", run.len()));
        let (loader, pages): (_, &[&str]) = match self.is {
            Content::Jpeg => ("jpegload", &[]),
            Content::Png => ("pngload", &[]),
            Content::Tiff => ("tiffload", &[&page, &count]),
            Content::Gif => ("gifload", &[&page, &count]),
            // vips 8.7 knows no pages of WebP.
            Content::Webp if self.frames.len() == 1 => ("webpload", &[]),
            Content::Webp => ("webpload", &[&page, &count]),
            _ => ("heifload", &[&page]),
        };
        let decoded = if self.is == Content::Bmp {
            program::run(BMPTOPNM, &[], file, to)?
        } else {
            vips::decode(loader, pages, format, file, to)?
        };
        if decoded.succeeded() && !(self.is_checked && decoded.mentions(run[0].signs_of_damage)) {
            Ok(decoded.output)
        } else {
            Err(failure(self.is, &decoded).into())
        }
    }
}

/// Returns false if a JPEG inside a PDF is cut short. Only one without its end marker is decoded, because a PDF may
/// have a thousand.
pub fn is_whole_jpeg(bytes: &[u8]) -> Result<bool, Fault> {
    let Ok(jpeg) = Jpeg::read(bytes) else { return Ok(false) };
    if jpeg.has_end {
        return Ok(true);
    }
    match jpeg.check(&MemoryFile::of(&jpeg.bytes)?) {
        Err(Fault::Refused(Refusal::Damaged { .. } | Refusal::Unsupported { .. })) => Ok(false),
        checked => checked.map(|()| true),
    }
}

fn unsupported(is: Content) -> Refusal {
    Refusal::Unsupported { what: format!("{is:?}").to_uppercase() }
}

/// Tells from a decoder's messages why it failed.
fn failure(is: Content, outcome: &Outcome) -> Refusal {
    let variant = ["support", "not implemented", "not configured", "not a whole number", "unknown encoding"];
    if outcome.mentions(&variant) { unsupported(is) } else { Refusal::Damaged { is } }
}

/// Wraps image data. `how` has the filter and its parameters.
fn image(pixels: (u32, u32), colours: usize, bits: u8, mut how: Dictionary, data: Vec<u8>) -> Stream {
    let space = match colours {
        1 => "DeviceGray",
        4 => "DeviceCMYK",
        _ => "DeviceRGB",
    };
    how.set("Type", "XObject");
    how.set("Subtype", "Image");
    how.set("Width", pixels.0);
    how.set("Height", pixels.1);
    how.set("ColorSpace", space);
    how.set("BitsPerComponent", bits);
    Stream::new(how, data)
}
