//! Reads the directories of tags that TIFF files and EXIF blocks consist of (TIFF 6.0 and BigTIFF).

use super::Layout;
use std::collections::HashSet;

pub const ORIENTATION: u16 = 274;
const RESOLUTION: [u16; 2] = [282, 283];
const RESOLUTION_UNIT: u16 = 296;

#[derive(Clone, Copy)]
struct Structure<'a> {
    bytes: &'a [u8],
    is_big_endian: bool,
    /// The size of an offset: 4 bytes, or 8 in BigTIFF.
    word: usize,
}

impl Structure<'_> {
    fn number(&self, at: usize, length: usize) -> Option<u64> {
        let field = self.bytes.get(at..at.checked_add(length)?)?.iter();
        let next = |sum: u64, byte: &u8| sum << 8 | u64::from(*byte);
        Some(if self.is_big_endian { field.fold(0, next) } else { field.rev().fold(0, next) })
    }

    fn offset(&self, at: usize) -> Option<usize> {
        self.number(at, self.word)?.try_into().ok()
    }

    fn entry_bytes(&self) -> usize {
        4 + 2 * self.word
    }

    fn write(&self, copy: &mut [u8], at: usize, length: usize, value: usize) {
        for place in 0..length {
            let index = if self.is_big_endian { at + length - 1 - place } else { at + place };
            if let Some(byte) = copy.get_mut(index) {
                *byte = (value >> (8 * place)) as u8;
            }
        }
    }
}

/// One image's tags.
#[derive(Clone, Copy)]
pub struct Directory<'a> {
    file: Structure<'a>,
    at: usize,
    /// The offsets of the first entry and of the pointer that follows the last.
    entries: (usize, usize),
}

/// Returns the chain of directories. The last item is `None` if the chain leaves the file.
pub fn directories(bytes: &[u8]) -> impl Iterator<Item = Option<Directory<'_>>> {
    let word = if matches!(bytes.get(2..4), Some(b"+\0" | b"\0+")) { 8 } else { 4 };
    let file = Structure { bytes, is_big_endian: bytes.starts_with(b"MM"), word };
    let (mut next, mut seen) = (file.offset(word), HashSet::new());
    std::iter::from_fn(move || {
        let at = next.take().filter(|at| *at != 0 && seen.insert(*at))?;
        let directory = Directory::read(file, at);
        next = directory.and_then(|directory| file.offset(directory.entries.1));
        Some(directory)
    })
}

/// Returns the resolution and orientation that an EXIF block states.
pub fn exif(block: &[u8]) -> Layout {
    let block = block.strip_prefix(b"Exif\0\0").unwrap_or(block);
    directories(block).next().flatten().map(|directory| directory.layout()).unwrap_or_default()
}

impl<'a> Directory<'a> {
    fn read(file: Structure<'a>, at: usize) -> Option<Self> {
        let count_bytes = if file.word == 8 { 8 } else { 2 };
        let count = u16::try_from(file.number(at, count_bytes)?).ok()?;
        let entries = (at + count_bytes, at + count_bytes + usize::from(count) * file.entry_bytes());
        (entries.1 <= file.bytes.len()).then_some(Self { file, at, entries })
    }

    /// Returns a tag's type, the size of one value, the number of values and their offset.
    fn find(&self, tag: u16) -> Option<(u64, usize, usize, usize)> {
        let file = self.file;
        let mut entries = (self.entries.0..self.entries.1).step_by(file.entry_bytes());
        let entry = entries.find(|at| file.number(*at, 2) == Some(tag.into()))?;
        let (kind, count) = (file.number(entry + 2, 2)?, file.offset(entry + 4)?);
        let size = match kind {
            1 | 2 | 6 | 7 => 1,
            3 | 8 => 2,
            4 | 9 | 11 | 13 => 4,
            _ => 8,
        };
        let field = entry + 4 + file.word;
        let at = if count.checked_mul(size)? <= file.word { field } else { file.offset(field)? };
        Some((kind, size, count, at.min(file.bytes.len())))
    }

    /// Returns a tag's integers, as far as they are inside the file.
    pub fn numbers(&self, tag: u16) -> impl Iterator<Item = u64> {
        let (file, (_, size, count, at)) = (self.file, self.find(tag).unwrap_or_default());
        (0..count).map_while(move |index| file.number(at + index * size, size))
    }

    pub fn number(&self, tag: u16) -> Option<u64> {
        self.numbers(tag).next()
    }

    fn fraction(&self, tag: u16) -> Option<f32> {
        let (file, (kind, size, _, at)) = (self.file, self.find(tag)?);
        Some(match kind {
            5 | 10 => file.number(at, 4)? as f32 / file.number(at + 4, 4)? as f32,
            11 => f32::from_bits(file.number(at, 4)? as u32),
            12 => f64::from_bits(file.number(at, 8)?) as f32,
            _ => file.number(at, size)? as f32,
        })
    }

    pub fn layout(&self) -> Layout {
        let [across, down] = RESOLUTION.map(|tag| self.fraction(tag));
        let inches = match self.number(RESOLUTION_UNIT) {
            Some(1) => None,
            Some(3) => Some(1.0 / 2.54),
            _ => Some(1.0),
        };
        let orientation = self.number(ORIENTATION).and_then(|value| value.try_into().ok()).unwrap_or(1);
        let dots = across.or(down).zip(down.or(across));
        Layout { orientation, ..dots.map(|dots| Layout::of(dots, inches)).unwrap_or_default() }
    }

    /// Returns a copy of the file in which this is the only directory, and the orientation is the default.
    pub fn isolated(&self) -> Vec<u8> {
        let (file, mut copy) = (self.file, self.file.bytes.to_vec());
        file.write(&mut copy, file.word, file.word, self.at);
        file.write(&mut copy, self.entries.1, file.word, 0);
        if let Some((_, size, _, at)) = self.find(ORIENTATION) {
            file.write(&mut copy, at, size, 1);
        }
        copy
    }
}
