//! The physical size and the orientation of a picture.

/// The longer side of A4, in points.
const A4_LONG: f32 = 842.0;
/// The shortest and the longest side of a PDF page, in points (ISO 32000-1, annex C).
const SIDES: std::ops::RangeInclusive<f32> = 3.0..=14_400.0;
/// No scanner has a lower resolution.
const RESOLUTION_MIN: f32 = 49.0;
/// The resolutions that cameras and screenshots claim for any picture.
const ARBITRARY: [f32; 2] = [72.0, 96.0];
/// The limit on the ratio of a pixel's sides. A fax has up to 408 by 98 dots per inch.
const STRETCH_MAX: f32 = 5.0;

#[derive(Debug, Clone, Copy)]
pub struct Layout {
    /// The dots per inch across and down. If they are not trusted, only their ratio counts.
    pub resolution: (f32, f32),
    /// The EXIF or TIFF orientation, 1 to 8.
    pub orientation: u8,
}

impl Default for Layout {
    fn default() -> Self {
        Self { resolution: (1.0, 1.0), orientation: 1 }
    }
}

impl Layout {
    /// Takes the dots per unit across and down, and the inches in that unit if the file has one.
    pub fn of((across, down): (f32, f32), inches: Option<f32>) -> Self {
        let unit = inches.unwrap_or(across);
        let is_sane = across > 0.0 && (1.0 / STRETCH_MAX..=STRETCH_MAX).contains(&(across / down));
        if is_sane {
            Self { resolution: (across / unit, down / unit), orientation: 1 }
        } else {
            Self::default()
        }
    }

    /// Takes the orientation from an EXIF block, and also the resolution if only the block has a trusted one.
    pub fn with_exif(self, exif: Self) -> Self {
        if exif.is_trusted() && !self.is_trusted() {
            exif
        } else {
            Self { resolution: self.resolution, ..exif }
        }
    }

    fn is_trusted(self) -> bool {
        let (across, down) = self.resolution;
        let is_near = |usual: &f32| (across - usual).abs() < 1.0 && (down - usual).abs() < 1.0;
        across.min(down) >= RESOLUTION_MIN && !ARBITRARY.iter().any(is_near)
    }

    /// Returns the page's size in points, before rotation. Without a trusted resolution, the longer side is that of A4.
    pub fn size(self, pixels: (u32, u32)) -> (f32, f32) {
        let size = (pixels.0 as f32 * 72.0 / self.resolution.0, pixels.1 as f32 * 72.0 / self.resolution.1);
        let is_true = self.is_trusted() && SIDES.contains(&size.0) && SIDES.contains(&size.1);
        let scale = if is_true { 1.0 } else { A4_LONG / size.0.max(size.1) };
        (size.0 * scale, size.1 * scale)
    }

    /// Returns whether the picture is mirrored left to right, and the clockwise quarter turns that follow.
    pub fn transformation(self) -> (bool, u8) {
        match self.orientation {
            2 => (true, 0),
            3 => (false, 2),
            4 => (true, 2),
            5 => (true, 3),
            6 => (false, 1),
            7 => (true, 1),
            8 => (false, 3),
            _ => (false, 0),
        }
    }
}
