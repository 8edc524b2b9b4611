//! Draws the stand-in scanner's pages, and encodes them as JPEG or PDF.

use image::{
    ExtendedColorType, ImageResult,
    codecs::jpeg::{JpegEncoder, PixelDensity},
};

const PAPER: u8 = 244;
const INK: u8 = 40;
/// The shade of the text on a sheet's other side.
const SHOWING_THROUGH: u8 = 228;

/// The size of a job's pages in pixels, and their encoding.
#[derive(Debug, Clone, Copy)]
pub struct Format {
    pub width: u32,
    pub height: u32,
    pub dpi: u32,
    pub grey: bool,
    pub pdf: bool,
}

/// One side of a sheet. A printed side begins with its serial number as a row of squares, modulo 16.
#[derive(Debug, Clone, Copy)]
pub struct Side {
    pub serial: u32,
    pub printed: bool,
}

/// Returns the file for these sides, and its media type.
pub fn file(format: Format, sides: &[Side]) -> ImageResult<(Vec<u8>, &'static str)> {
    let pictures = sides.iter().map(|side| jpeg(format, *side)).collect::<ImageResult<Vec<_>>>()?;
    Ok(if format.pdf {
        (pdf(format, &pictures), "application/pdf")
    } else {
        (pictures.concat(), "image/jpeg")
    })
}

/// Draws a side. Even an unprinted one has the faults of real scans: text that shows through, dust, and a shadow along
/// an edge.
fn jpeg(Format { width, height, dpi, grey, .. }: Format, side: Side) -> ImageResult<Vec<u8>> {
    let (across, down, channels) = (width as usize, height as usize, if grey { 1 } else { 3 });
    let mut pixels = vec![PAPER; across * down * channels];
    let mut fill = |left: usize, top: usize, wide: usize, high: usize, shade: u8| {
        for row in pixels.chunks_mut(across * channels).skip(top).take(high) {
            row[left.min(across) * channels..(left + wide).min(across) * channels].fill(shade);
        }
    };
    let mm = |length: usize| length * dpi as usize * 10 / 254;
    let (serial, shade) = (side.serial as usize, if side.printed { INK } else { SHOWING_THROUGH });
    for square in 0..=serial.saturating_sub(1) % 16 {
        fill(mm(25 + square * 10), mm(20), mm(7), mm(7), shade);
    }
    for line in 0..24 {
        fill(mm(25), mm(45 + line * 9), mm(90 + (serial + line) * 37 % 70), mm(2), shade);
    }
    fill(0, 0, mm(1), down, INK);
    fill(mm(10 + serial % 190), mm(270 + serial / 190 % 15), 1, 1, INK);
    let mut bytes = Vec::new();
    let mut encoder = JpegEncoder::new_with_quality(&mut bytes, 80);
    encoder.set_pixel_density(PixelDensity::dpi(dpi as u16));
    encoder.encode(
        &pixels,
        width,
        height,
        if grey { ExtendedColorType::L8 } else { ExtendedColorType::Rgb8 },
    )?;
    Ok(bytes)
}

/// Wraps pictures in a PDF, one on each page.
fn pdf(Format { width, height, dpi, grey, .. }: Format, pictures: &[Vec<u8>]) -> Vec<u8> {
    let (wide, high, colours) = (width * 72 / dpi, height * 72 / dpi, if grey { "Gray" } else { "RGB" });
    let stream = |entries: &str, data: &[u8]| {
        [format!("<<{entries}/Length {}>>\nstream\n", data.len()).as_bytes(), data, b"\nendstream"].concat()
    };
    let kids: Vec<String> = (0..pictures.len()).map(|page| format!("{} 0 R", 4 + page * 2)).collect();
    let mut objects = vec![
        b"<</Type/Catalog/Pages 2 0 R>>".to_vec(),
        format!("<</Type/Pages/Count {}/Kids[{}]>>", kids.len(), kids.join(" ")).into_bytes(),
        stream("", format!("q {wide} 0 0 {high} 0 0 cm /Scan Do Q").as_bytes()),
    ];
    let image = format!(
        "/Type/XObject/Subtype/Image/Width {width}/Height {height}/ColorSpace/Device{colours}/BitsPerComponent 8/Filter/DCTDecode"
    );
    for picture in pictures {
        let page = format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 {wide} {high}]/Contents 3 0 R/Resources<</XObject<</Scan {} 0 R>>>>>>",
            objects.len() + 2
        );
        objects.extend([page.into_bytes(), stream(&image, picture)]);
    }
    let (mut file, size) = (b"%PDF-1.4\n".to_vec(), objects.len() + 1);
    let mut table = vec![format!("xref\n0 {size}\n0000000000 65535 f \n")];
    for (number, object) in (1..).zip(objects) {
        table.push(format!("{:010} 00000 n \n", file.len()));
        file.extend([format!("{number} 0 obj\n").as_bytes(), &object, b"\nendobj\n"].concat());
    }
    table.push(format!("trailer\n<</Size {size}/Root 1 0 R>>\nstartxref\n{}\n%%EOF\n", file.len()));
    file.extend(table.concat().into_bytes());
    file
}
