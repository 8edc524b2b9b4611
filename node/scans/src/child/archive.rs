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
const DAMAGED: Refusal = Refusal::Damaged { is: Content::Zip };

pub fn check(bytes: &[u8]) -> Result<(), Refusal> {
    walk(bytes, &mut (UNPACKED_FLOOR + UNPACKED_PER_BYTE * bytes.len() as u64), 1)
}

fn number(bytes: &[u8], at: usize, length: usize) -> Result<usize, Refusal> {
    let field = bytes.get(at..at + length).ok_or(DAMAGED)?;
    Ok(field.iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}

fn walk(bytes: &[u8], left: &mut u64, depth: usize) -> Result<(), Refusal> {
    if depth > DEPTH_MAX {
        return Err(Refusal::Inflates);
    }
    let end = bytes.windows(4).rposition(|mark| mark == b"PK\x05\x06").ok_or(DAMAGED)?;
    let mut at = number(bytes, end + 16, 4)?;
    if at == u32::MAX as usize {
        return Err(Refusal::Unsupported { what: "ZIP64".into() });
    }
    let mut entries = 0;
    // Read all directory entries regardless of the declared count, as unpackers do.
    while bytes.get(at..at + 4) == Some(b"PK\x01\x02") {
        let (locked, method) = (number(bytes, at + 8, 2)? & 1 == 1, number(bytes, at + 10, 2)?);
        let (stated, local) = (number(bytes, at + 24, 4)? as u64, number(bytes, at + 42, 4)?);
        let start = local + 30 + number(bytes, local + 26, 2)? + number(bytes, local + 28, 2)?;
        let rest = bytes.get(start..).ok_or(DAMAGED)?;
        match (locked, method) {
            (false, 0) => entry(rest.take(stated), left, depth)?,
            (false, 8) => entry(DeflateDecoder::new(rest), left, depth)?,
            _ => spend(left, stated)?,
        }
        at += 46 + number(bytes, at + 28, 2)? + number(bytes, at + 30, 2)? + number(bytes, at + 32, 2)?;
        entries += 1;
    }
    if entries < number(bytes, end + 10, 2)? { Err(DAMAGED) } else { Ok(()) }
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
    walk(&inner, left, depth + 1)
}

fn spend(left: &mut u64, bytes: u64) -> Result<(), Refusal> {
    *left = left.checked_sub(bytes).ok_or(Refusal::Inflates)?;
    Ok(())
}
