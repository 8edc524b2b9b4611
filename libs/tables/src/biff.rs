//! Reads what calamine omits from an XLS file: number formats, and hidden rows and columns. The records are those of BIFF8
//! ([MS-XLS] 2.4).

use std::{
    collections::HashMap,
    io::{Cursor, Read as _},
    ops::Range,
};

const FORMULA: u16 = 0x0006;
const EOF: u16 = 0x000a;
const COL_INFO: u16 = 0x007d;
const BOUND_SHEET: u16 = 0x0085;
const MUL_RK: u16 = 0x00bd;
const XF: u16 = 0x00e0;
const NUMBER: u16 = 0x0203;
const ROW: u16 = 0x0208;
const RK: u16 = 0x027e;
const FORMAT: u16 = 0x041e;
const BOF: u16 = 0x0809;
const BIFF8: u16 = 0x0600;
/// The built-in formats of dates that lack the day or the year (ECMA-376, 18.8.30), and the general one.
const BUILT_IN: [(u16, &str); 3] = [(0, "General"), (16, "d-mmm"), (17, "mmm-yy")];

pub(crate) struct Book {
    stream: Vec<u8>,
    /// The number format of each cell format, if it is known.
    formats: Vec<Option<String>>,
    /// The offset of each sheet in the stream.
    sheets: Vec<usize>,
}

#[derive(Default)]
pub(crate) struct Extras<'a> {
    /// The number formats by row and column.
    pub formats: HashMap<(u32, u32), &'a str>,
    pub hidden_rows: Vec<u32>,
    pub hidden_columns: Vec<Range<u32>>,
}

fn word(data: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*data.get(at..)?.first_chunk()?))
}

/// Returns the types and contents of a substream's records.
fn records(mut rest: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let (kind, length) = (word(rest, 0)?, usize::from(word(rest, 2)?));
        let (data, next) = rest.get(4..)?.split_at_checked(length)?;
        rest = next;
        (kind != EOF).then_some((kind, data))
    })
}

impl Book {
    /// Returns `None` for a workbook of Excel 95 or earlier.
    pub fn open(bytes: &[u8]) -> Option<Self> {
        let mut stream = Vec::new();
        let mut file = cfb::CompoundFile::open(Cursor::new(bytes)).ok()?;
        file.open_stream("Workbook").ok()?.take(bytes.len() as u64).read_to_end(&mut stream).ok()?;
        records(&stream).next().filter(|(kind, data)| *kind == BOF && word(data, 0) == Some(BIFF8))?;
        let mut codes = HashMap::from(BUILT_IN.map(|(id, code)| (id, code.to_owned())));
        let (mut formats, mut sheets) = (Vec::new(), Vec::new());
        for (kind, data) in records(&stream) {
            match kind {
                FORMAT => {
                    let (text, width) = (data.get(5..)?, usize::from(data[4] & 1) + 1);
                    let units = text.chunks_exact(width).map(|unit| word(unit, 0).unwrap_or(unit[0].into()));
                    codes.insert(word(data, 0)?, String::from_utf16_lossy(&Vec::from_iter(units)));
                }
                XF => formats.push(word(data, 2)?),
                BOUND_SHEET => sheets.push(u32::from_le_bytes(*data.first_chunk()?) as usize),
                _ => {}
            }
        }
        Some(Self { formats: formats.iter().map(|id| codes.get(id).cloned()).collect(), sheets, stream })
    }

    /// Reads the sheet at this position among all sheets.
    pub fn sheet(&self, position: usize) -> Option<Extras<'_>> {
        let mut extras = Extras::default();
        for (kind, data) in records(self.stream.get(*self.sheets.get(position)?..)?) {
            let (Some(first), Some(second)) = (word(data, 0).map(u32::from), word(data, 2).map(u32::from))
            else {
                continue;
            };
            let cells = match kind {
                NUMBER | RK | FORMULA => 1,
                MUL_RK => data.len().saturating_sub(6) / 6,
                _ => 0,
            };
            for (column, at) in (second..).zip(0..cells) {
                let format =
                    self.formats.get(usize::from(word(data, 4 + 6 * at)?)).and_then(Option::as_deref);
                extras.formats.extend(format.map(|format| ((first, column), format)));
            }
            match kind {
                ROW if word(data, 12)? & 0x20 != 0 => extras.hidden_rows.push(first),
                COL_INFO if word(data, 8)? & 1 != 0 => extras.hidden_columns.push(first..second + 1),
                _ => {}
            }
        }
        Some(extras)
    }
}
