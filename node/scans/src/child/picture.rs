//! Pictures as PDF image objects, and their conversion from JPEG and PNG.

use crate::{Content, Refusal};
use flate2::{Compression, write::ZlibEncoder};
use image::{
    DynamicImage, ImageDecoder, ImageError, RgbImage,
    codecs::{jpeg::JpegEncoder, png::PngDecoder},
    imageops,
    metadata::Orientation,
};
use lopdf::{Dictionary, Object, Stream, dictionary};
use std::io::{Cursor, Write};
use zune_jpeg::{
    JpegDecoder,
    zune_core::{bytestream::ZCursor, colorspace::ColorSpace, options::DecoderOptions},
};

/// Limit on the pixels of a page. A3 at 600 dpi has 70 million, A0 at 300 dpi 140 million.
const PIXELS_MAX: u64 = 150_000_000;

/// A page that is a picture.
pub struct Picture {
    /// Width and height in pixels.
    pub pixels: (u32, u32),
    /// Dots per inch across and down, if the file says.
    pub resolution: Option<(f32, f32)>,
    /// The EXIF/TIFF orientation, 1 to 8.
    pub orientation: u8,
    pub parts: Vec<Part>,
}

/// A strip or tile of a picture, or all of it.
pub struct Part {
    /// Pixels from the left and from the top.
    pub at: (u32, u32),
    pub pixels: (u32, u32),
    pub image: Stream,
}

impl Part {
    /// Wraps encoded image data. `dict` is the stream dictionary with the filter and its parameters.
    pub fn new(pixels: (u32, u32), colours: u8, bits: u8, mut dict: Dictionary, data: Vec<u8>) -> Self {
        let space = match colours {
            1 => "DeviceGray",
            4 => "DeviceCMYK",
            _ => "DeviceRGB",
        };
        dict.set("Type", "XObject");
        dict.set("Subtype", "Image");
        dict.set("Width", pixels.0);
        dict.set("Height", pixels.1);
        dict.set("ColorSpace", space);
        dict.set("BitsPerComponent", bits);
        Self { at: (0, 0), pixels, image: Stream::new(dict, data) }
    }

    /// Compresses rows of raw samples losslessly.
    pub fn packed(pixels: (u32, u32), colours: u8, bits: u8, samples: &[u8]) -> Result<Self, Refusal> {
        let mut packer = ZlibEncoder::new(Vec::new(), Compression::new(3));
        let data =
            packer.write_all(samples).and_then(|()| packer.finish()).map_err(|_| Refusal::TooMuchMemory)?;
        Ok(Self::new(pixels, colours, bits, dictionary! { "Filter" => "FlateDecode" }, data))
    }
}

pub fn bounded(pixels: (u32, u32)) -> Result<(u32, u32), Refusal> {
    if u64::from(pixels.0) * u64::from(pixels.1) > PIXELS_MAX { Err(Refusal::Inflates) } else { Ok(pixels) }
}

const DAMAGED_JPEG: Refusal = Refusal::Damaged { is: Content::Jpeg };

fn jpeg_decoder(bytes: &[u8], strict: bool) -> Result<JpegDecoder<ZCursor<&[u8]>>, Refusal> {
    let side = usize::from(u16::MAX);
    let options = DecoderOptions::default().set_strict_mode(strict).set_max_width(side).set_max_height(side);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(bytes), options);
    decoder.decode_headers().map_err(|_| DAMAGED_JPEG)?;
    let info = decoder.info().ok_or(DAMAGED_JPEG)?;
    bounded((info.width.into(), info.height.into()))?;
    // Decoding only luminance is the cheapest way to read every byte.
    if decoder.input_colorspace() == Some(ColorSpace::YCbCr) {
        decoder.set_options(options.jpeg_set_out_colorspace(ColorSpace::Luma));
    }
    Ok(decoder)
}

/// Validates a JPEG by decoding it fully. Unless `strict`, missing data is tolerated and would be drawn grey.
pub fn check_jpeg(bytes: &[u8], strict: bool) -> Result<(), Refusal> {
    jpeg_decoder(bytes, strict)?.decode().map(drop).map_err(|_| DAMAGED_JPEG)
}

/// Wraps a JPEG's own bytes as a picture, without recompression.
pub fn jpeg(bytes: &[u8]) -> Result<Picture, Refusal> {
    let decoder = jpeg_decoder(bytes, false)?;
    let info = decoder.info().ok_or(DAMAGED_JPEG)?;
    let pixels = (info.width.into(), info.height.into());
    let orientation = decoder.exif().and_then(|exif| Orientation::from_exif_chunk(exif));
    let mut dict = dictionary! { "Filter" => "DCTDecode" };
    if info.components == 4 {
        // Adobe stores CMYK values inverted, and other writers follow it.
        dict.set("Decode", [1, 0].repeat(4).into_iter().map(Object::Integer).collect::<Vec<_>>());
    }
    let resolution = match bytes.get(6..18) {
        Some(&[b'J', b'F', b'I', b'F', 0, _, _, 1, x0, x1, y0, y1]) => {
            Some((u16::from_be_bytes([x0, x1]).into(), u16::from_be_bytes([y0, y1]).into()))
        }
        _ => None,
    };
    Ok(Picture {
        pixels,
        resolution,
        orientation: orientation.map_or(1, Orientation::to_exif),
        parts: vec![Part::new(pixels, info.components, 8, dict, bytes.to_vec())],
    })
}

/// Joins JPEG parts into one by recompressing them. `rgb` means that their samples are RGB, whatever their
/// headers declare.
pub fn join_jpegs(pixels: (u32, u32), parts: &[Part], rgb: bool) -> Option<Part> {
    let mut whole = RgbImage::new(pixels.0, pixels.1);
    for part in parts {
        let mut decoder = jpeg_decoder(&part.image.content, false).ok()?;
        let colours = if rgb { decoder.input_colorspace()? } else { ColorSpace::RGB };
        decoder.set_options(decoder.options().jpeg_set_out_colorspace(colours));
        let piece = RgbImage::from_raw(part.pixels.0, part.pixels.1, decoder.decode().ok()?)?;
        imageops::replace(&mut whole, &piece, part.at.0.into(), part.at.1.into());
    }
    let mut data = Vec::new();
    JpegEncoder::new_with_quality(&mut data, 90).encode_image(&whole).ok()?;
    Some(Part::new(pixels, 3, 8, dictionary! { "Filter" => "DCTDecode" }, data))
}

/// Decodes a PNG and returns the image and its orientation.
pub fn decode_png(bytes: &[u8]) -> Result<(DynamicImage, u8), Refusal> {
    let refusal = |error| match error {
        ImageError::Limits(_) => Refusal::Inflates,
        _ => Refusal::Damaged { is: Content::Png },
    };
    // The default limits bound the unpacked size of text chunks and colour profiles.
    let mut decoder =
        PngDecoder::with_limits(Cursor::new(bytes), image::Limits::default()).map_err(refusal)?;
    bounded(decoder.dimensions())?;
    let orientation = decoder.orientation().map_or(1, Orientation::to_exif);
    Ok((DynamicImage::from_decoder(decoder).map_err(refusal)?, orientation))
}

pub fn png(bytes: &[u8]) -> Result<Picture, Refusal> {
    let (image, orientation) = decode_png(bytes)?;
    let pixels = (image.width(), image.height());
    let (colours, samples) = match (image.color().has_color(), image.color().has_alpha()) {
        (true, true) => (3, on_white(&image.into_rgba8(), 3)),
        (true, false) => (3, image.into_rgb8().into_raw()),
        (false, true) => (1, on_white(&image.into_luma_alpha8(), 1)),
        (false, false) => (1, image.into_luma8().into_raw()),
    };
    Ok(Picture {
        pixels,
        resolution: None,
        orientation,
        parts: vec![Part::packed(pixels, colours, 8, &samples)?],
    })
}

/// Composites pixels, each with `colours` samples plus alpha, onto a white background.
pub fn on_white(samples: &[u8], colours: usize) -> Vec<u8> {
    let laid = samples.chunks_exact(colours + 1).flat_map(|pixel| {
        let opacity = u32::from(pixel[colours]);
        pixel[..colours].iter().map(move |sample| 255 - (u32::from(255 - sample) * opacity / 255) as u8)
    });
    laid.collect()
}
