//! Converts between a PDF page's own coordinates and those of the page as it is displayed.

use super::{DAMAGED, MM};
use crate::{Refusal, blank::PageSize};
use lopdf::{Dictionary, Document, Object};

/// A rectangle in points: left, bottom, right and top.
pub type Rectangle = [f64; 4];

/// A PDF transformation matrix.
#[derive(Debug, Clone, Copy)]
pub struct Matrix(pub [f64; 6]);

impl Matrix {
    pub const IDENTITY: Self = Self([1.0, 0.0, 0.0, 1.0, 0.0, 0.0]);

    /// Returns the matrix that maps one rectangle onto another, or `None` if `from` is empty.
    pub fn between(from: Rectangle, to: Rectangle) -> Option<Self> {
        let (x, y) = ((to[2] - to[0]) / (from[2] - from[0]), (to[3] - to[1]) / (from[3] - from[1]));
        (x.is_finite() && y.is_finite())
            .then(|| Self([x, 0.0, 0.0, y, to[0] - from[0] * x, to[1] - from[1] * y]))
    }

    /// Returns the bounding box of the transformed rectangle.
    pub fn apply(self, [left, bottom, right, top]: Rectangle) -> Rectangle {
        let [a, b, c, d, e, f] = self.0;
        let corners = [(left, bottom), (left, top), (right, bottom), (right, top)];
        corners.into_iter().fold([f64::MAX, f64::MAX, f64::MIN, f64::MIN], |bounds, (x, y)| {
            let (x, y) = (a * x + c * y + e, b * x + d * y + f);
            [bounds[0].min(x), bounds[1].min(y), bounds[2].max(x), bounds[3].max(y)]
        })
    }

    pub fn operands(self) -> String {
        self.0.map(|value| format!("{value:.4}")).join(" ")
    }
}

/// Reads an array of exactly `N` finite numbers.
pub fn array<const N: usize>(document: &Document, owner: &Dictionary, key: &str) -> Option<[f64; N]> {
    let items = owner.get_deref(key.as_bytes(), document).and_then(Object::as_array).ok()?;
    let number = |item| {
        document.dereference(item).ok()?.1.as_float().ok().map(f64::from).filter(|value| value.is_finite())
    };
    items.iter().map(number).collect::<Option<Vec<f64>>>()?.try_into().ok()
}

/// Reads a rectangle, which PDF may give by any two opposite corners.
pub fn rectangle(document: &Document, owner: &Dictionary, key: &str) -> Option<Rectangle> {
    array(document, owner, key).map(|corners| Matrix::IDENTITY.apply(corners))
}

/// Returns the common part of two rectangles, if it is at least a point wide and high.
fn intersection(one: Rectangle, other: Rectangle) -> Option<Rectangle> {
    let common = [one[0].max(other[0]), one[1].max(other[1]), one[2].min(other[2]), one[3].min(other[3])];
    (common[2] - common[0] >= 1.0 && common[3] - common[1] >= 1.0).then_some(common)
}

pub struct Geometry {
    /// The part of the page that is displayed.
    pub visible: Rectangle,
    /// The number of clockwise quarter turns with which it is displayed.
    quarters: i64,
    /// The number of points in a unit of the page.
    unit: f64,
}

impl Geometry {
    /// Reads the geometry of a page that has its inherited attributes as its own.
    pub fn of(document: &Document, page: &Dictionary) -> Result<Self, Refusal> {
        let media = rectangle(document, page, "MediaBox").ok_or(DAMAGED)?;
        let crop = rectangle(document, page, "CropBox").unwrap_or(media);
        let degrees = page.get(b"Rotate").and_then(Object::as_i64).unwrap_or(0);
        Ok(Self {
            visible: intersection(media, crop).ok_or(DAMAGED)?,
            quarters: degrees.rem_euclid(360) / 90,
            unit: page
                .get(b"UserUnit")
                .and_then(Object::as_float)
                .ok()
                .map(f64::from)
                .filter(|unit| (0.01..=75_000.0).contains(unit))
                .unwrap_or(1.0),
        })
    }

    /// Returns the matrix from the page's coordinates to the displayed page, with its origin at bottom left.
    pub fn upright(&self) -> Matrix {
        let [left, bottom, right, top] = self.visible;
        let turned = match self.quarters {
            1 => [0.0, -1.0, 1.0, 0.0, -bottom, right],
            2 => [-1.0, 0.0, 0.0, -1.0, right, top],
            3 => [0.0, 1.0, -1.0, 0.0, top, -left],
            _ => [1.0, 0.0, 0.0, 1.0, -left, -bottom],
        };
        Matrix(turned.map(|value| value * self.unit))
    }

    pub fn size(&self) -> PageSize {
        let [.., width, height] = self.upright().apply(self.visible);
        PageSize { width: width / MM, height: height / MM }
    }

    /// Returns the left, top, width and height in millimetres of the visible part of a rectangle.
    pub fn displayed(&self, rectangle: Rectangle) -> Option<[f64; 4]> {
        let [left, bottom, right, top] = self.upright().apply(intersection(rectangle, self.visible)?);
        Some([left / MM, self.size().height - top / MM, (right - left) / MM, (top - bottom) / MM])
    }
}
