//! Checks ZIP files, including docx, xlsx and odt (PKWARE's APPNOTE 4.3). They are unpacked once and the
//! output discarded, because the declared sizes may be false.

use crate::{Content, Refusal};
use flate2::read::DeflateDecoder;
use std::io::{self, Read};

/// The base number of bytes that any archive may unpack to.
const UNPACKED_FLOOR: u64 = 128 << 20;
/// Additional unpacked bytes allowed per byte of the archive. Text compresses tenfold; only runs of zeros
/// reach a thousandfold.
const UNPACKED_PER_BYTE: u64 = 20;
/// Limit on nested archives. An authority's archive may hold documents that embed spreadsheets.
const DEPTH_MAX: usize = 4;
/// The id of the extra field with 64-bit sizes.
const ZIP64_FIELD: usize = 1;
const DAMAGED: Refusal = Refusal::Damaged { is: Content::Zip };

pub fn check(bytes: &[u8]) -> Result<(), Refusal> {
    walk(bytes, &mut (UNPACKED_FLOOR + UNPACKED_PER_BYTE * bytes.len() as u64), 1)
}

fn number(bytes: &[u8], at: usize, length: usize) -> Result<usize, Refusal> {
    let field = bytes.get(at..).and_then(|rest| rest.get(..length)).ok_or(DAMAGED)?;
    Ok(field.iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}

/// Returns the offset of the directory and the declared number of entries, from the end record at `end`.
fn directory(bytes: &[u8], end: usize) -> Option<(usize, usize)> {
    let locator = end.checked_sub(20).filter(|at| bytes[*at..].starts_with(b"PK\x06\x07"));
    let (at, count) = match locator {
        Some(locator) => {
            let record = bytes.get(number(bytes, locator + 8, 8).ok()?..)?;
            (number(record, 48, 8).ok()?, number(record, 32, 8).ok()?)
        }
        None => (number(bytes, end + 16, 4).ok()?, number(bytes, end + 10, 2).ok()?),
    };
    (end == 0 || bytes.get(at..)?.starts_with(b"PK\x01\x02")).then_some((at, count))
}

/// Returns an entry's unpacked size, packed size and offset. ZIP64 has those that do not fit in an extra field.
fn extent(header: &[u8]) -> Result<[usize; 3], Refusal> {
    let mut values = [number(header, 24, 4)?, number(header, 20, 4)?, number(header, 42, 4)?];
    let mut at = 46 + number(header, 28, 2)?;
    let end = at + number(header, 30, 2)?;
    while at + 4 <= end {
        if number(header, at, 2)? == ZIP64_FIELD {
            for (index, value) in values.iter_mut().filter(|value| **value == u32::MAX as usize).enumerate() {
                *value = number(header, at + 4 + 8 * index, 8)?;
            }
            break;
        }
        at += 4 + number(header, at + 2, 2)?;
    }
    Ok(values)
}

fn walk(bytes: &[u8], left: &mut u64, depth: usize) -> Result<(), Refusal> {
    if depth > DEPTH_MAX {
        return Err(Refusal::Inflates);
    }
    // A comment or trailing bytes may look like an end record.
    let mut ends = bytes.windows(4).enumerate().rev().filter(|(_, mark)| *mark == b"PK\x05\x06");
    let (mut at, declared) = ends.find_map(|(end, _)| directory(bytes, end)).ok_or(DAMAGED)?;
    let mut entries = 0;
    // Read all directory entries regardless of the declared count, as unpackers do.
    while let Some(header) = bytes.get(at..).filter(|header| header.starts_with(b"PK\x01\x02")) {
        let (locked, method) = (number(header, 8, 2)? & 1 == 1, number(header, 10, 2)?);
        let [stated, packed, offset] = extent(header)?;
        let local = bytes.get(offset..).ok_or(DAMAGED)?;
        let rest = local.get(30 + number(local, 26, 2)? + number(local, 28, 2)?..).ok_or(DAMAGED)?;
        match (locked, method) {
            // Some packers mark a folder or an empty file as compressed.
            (false, 8) if packed == 0 => unless_damaged(entry(DeflateDecoder::new(rest), left, depth))?,
            (false, 0) => entry(rest.take(stated as u64), left, depth)?,
            (false, 8) => entry(DeflateDecoder::new(rest), left, depth)?,
            _ => spend(left, stated as u64)?,
        }
        at += 46 + number(header, 28, 2)? + number(header, 30, 2)? + number(header, 32, 2)?;
        entries += 1;
    }
    if entries < declared { Err(DAMAGED) } else { Ok(()) }
}

fn entry(content: impl Read, left: &mut u64, depth: usize) -> Result<(), Refusal> {
    let mut content = content.take(*left + 1);
    let mut inner = Vec::new();
    content.by_ref().take(4).read_to_end(&mut inner).map_err(|_| DAMAGED)?;
    if inner != b"PK\x03\x04" {
        return spend(
            left,
            inner.len() as u64 + io::copy(&mut content, &mut io::sink()).map_err(|_| DAMAGED)?,
        );
    }
    content.read_to_end(&mut inner).map_err(|error| match error.kind() {
        io::ErrorKind::OutOfMemory => Refusal::Inflates,
        _ => DAMAGED,
    })?;
    spend(left, inner.len() as u64)?;
    // An archive is intact even if a file in it is not.
    unless_damaged(walk(&inner, left, depth + 1))
}

fn unless_damaged(result: Result<(), Refusal>) -> Result<(), Refusal> {
    result.or_else(|refusal| if refusal == DAMAGED { Ok(()) } else { Err(refusal) })
}

fn spend(left: &mut u64, bytes: u64) -> Result<(), Refusal> {
    *left = left.checked_sub(bytes).ok_or(Refusal::Inflates)?;
    Ok(())
}
