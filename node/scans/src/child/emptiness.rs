//! Decides whether a scanned page is blank. Keeping a blank page costs little and dropping a written one a lot, so
//! anything but dust, show-through and shadows at the edges counts as content.

/// The margin that is ignored, as a fraction of the longer side. It is 5 mm on A4.
const MARGIN_DIVISOR: usize = 60;
/// The darkest shade that can be paper.
const PAPER_MIN: u8 = 160;
/// The difference from the paper's shade at which a pixel is ink. Text that shows through is fainter, and pencil is not.
const CONTRAST: u8 = 40;
/// Ink is counted in squares of this side. A square with fewer pixels of it than the second number holds dust.
const CELL: usize = 8;
const CELL_INK_MIN: u32 = 5;
/// The amount of ink from which a page has content. One small digit has about twice as much at 150 dpi.
const INK_MIN: u32 = 20;

/// Judges a binary PGM picture as `pdftoppm` writes it. Returns `None` if it is not one.
pub fn is_blank(pgm: &[u8]) -> Option<bool> {
    let mut lines = pgm.strip_prefix(b"P5\n")?.splitn(3, |byte| *byte == b'\n');
    let (width, height) = std::str::from_utf8(lines.next()?).ok()?.split_once(' ')?;
    let (width, height, pixels): (usize, usize, _) =
        (width.parse().ok()?, height.parse().ok()?, lines.nth(1)?);
    if pixels.is_empty() || Some(pixels.len()) != width.checked_mul(height) {
        return None;
    }
    let margin = (width.max(height) / MARGIN_DIVISOR).min(width.min(height) / 4);
    let rows =
        || pixels.chunks(width).take(height - margin).skip(margin).map(|row| &row[margin..width - margin]);
    let mut shades = [0_usize; 256];
    rows().flatten().for_each(|shade| shades[usize::from(*shade)] += 1);
    let paper = (0..=u8::MAX).max_by_key(|shade| shades[usize::from(*shade)])?;
    let across = width.div_ceil(CELL);
    let mut cells = vec![0_u32; across * height.div_ceil(CELL)];
    for (y, row) in rows().enumerate() {
        for (x, shade) in row.iter().enumerate() {
            cells[y / CELL * across + x / CELL] += u32::from(shade.abs_diff(paper) >= CONTRAST);
        }
    }
    let ink: u32 = cells.into_iter().filter(|ink| *ink >= CELL_INK_MIN).sum();
    Some(paper >= PAPER_MIN && ink < INK_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges A4 at 150 dpi with these rectangles: left, top, width, height and shade.
    fn judged(paper: u8, marks: &[(usize, usize, usize, usize, u8)]) -> Option<bool> {
        let mut pixels = vec![paper; 1_240 * 1_754];
        for &(left, top, width, height, shade) in marks {
            (top..top + height).for_each(|y| pixels[y * 1_240 + left..][..width].fill(shade));
        }
        is_blank(&[b"P5\n1240 1754\n255\n", &pixels[..]].concat())
    }

    #[test]
    fn dust_shadows_and_show_through_are_not_content() {
        let mut marks: Vec<_> = (1..30).map(|n| (n * 37, n * 53, 2, 2, 0)).collect();
        marks.extend([(0, 0, 20, 1_754, 30), (0, 1_734, 1_240, 20, 90), (150, 1_600, 900, 100, 205)]);
        assert_eq!(judged(235, &marks), Some(true));
    }

    #[test]
    fn a_page_number_a_pencil_stroke_and_a_dark_page_are_content() {
        assert_eq!(judged(245, &[(620, 1_700, 2, 15, 40)]), Some(false));
        assert_eq!(judged(245, &[(300, 900, 80, 1, 195)]), Some(false));
        assert_eq!(judged(20, &[]), Some(false));
        assert_eq!([&b""[..], b"P5\n0 0\n255\n", b"P5\n2 2\n255\nabc"].map(is_blank), [None; 3]);
    }
}
