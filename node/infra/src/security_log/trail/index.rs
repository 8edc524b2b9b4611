//! The index of a segment. It covers a prefix of the file, so it stays valid while the file grows.
//!
//! An index holds the time range of each block of lines, and a sorted list of postings. A posting is the CRC of a
//! term (see [`line::terms`]) in its high half and the offset of a line in its low half. Terms may share a CRC, so
//! the reader checks every line that it finds. All values are little-endian 64-bit words:
//!
//! ```text
//! magic, covered bytes, CRC of the last covered line, blocks, postings
//! for each block: offset, oldest time, newest time
//! postings
//! ```

use super::{
    Trail, at, line,
    segment::{Reader, SegmentName},
};
use crate::security_log::SecurityLogError;
use okno_pki::atomic;
use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Write},
    os::unix::fs::FileExt,
    path::PathBuf,
};

const MAGIC: u64 = u64::from_le_bytes(*b"OKNOTIX1");
const HEADER_WORDS: u64 = 5;
/// The size of a block, which is the least that a query without a term reads.
const BLOCK_BYTES: u64 = 256 * 1024;
/// The same for the newest lines, which most queries ask for.
const TAIL_BLOCK_BYTES: u64 = 16 * 1024;

/// A run of complete lines and the range of their times.
#[derive(Debug, Clone, Copy)]
pub struct Block {
    pub offset: u64,
    pub end: u64,
    pub oldest_ms: u64,
    pub newest_ms: u64,
}

pub struct Index {
    file: File,
    path: PathBuf,
    /// The number of bytes of the segment that the index covers.
    pub covered: u64,
    last_line: u64,
    pub blocks: Vec<Block>,
    postings: u64,
}

fn words(file: &File, first: u64, count: u64) -> io::Result<Vec<u64>> {
    let mut bytes = vec![0; count as usize * 8];
    file.read_exact_at(&mut bytes, first * 8)?;
    Ok(bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect())
}

fn crc(bytes: &[u8]) -> u64 {
    u64::from(crc32c::crc32c(bytes))
}

impl Index {
    /// Opens an index. Returns `None` if it is absent or unusable, since it can be rebuilt.
    pub fn open(path: PathBuf) -> Option<Self> {
        let file = File::open(&path).ok()?;
        let [MAGIC, covered, last_line, blocks, postings] = words(&file, 0, HEADER_WORDS).ok()?[..] else {
            return None;
        };
        let length =
            blocks.checked_mul(3)?.checked_add(postings)?.checked_add(HEADER_WORDS)?.checked_mul(8)?;
        if file.metadata().ok()?.len() != length {
            return None;
        }
        let table = words(&file, HEADER_WORDS, blocks * 3).ok()?;
        let (table, _) = table.as_chunks::<3>();
        let ends = table.iter().skip(1).map(|[offset, ..]| *offset).chain([covered]);
        let block = |(&[offset, oldest_ms, newest_ms], end): (&[u64; 3], u64)| {
            (offset < end).then_some(Block { offset, end, oldest_ms, newest_ms })
        };
        let blocks = table.iter().zip(ends).map(block).collect::<Option<_>>()?;
        Some(Self { file, path, covered, last_line, blocks, postings })
    }

    /// Returns whether the index describes this file, which may have been cut or replaced since.
    pub fn fits(&self, reader: &Reader) -> bool {
        ends_with(reader, self.covered, self.last_line)
    }

    fn postings(&self, first: u64, count: u64) -> Result<Vec<u64>, SecurityLogError> {
        words(&self.file, HEADER_WORDS + self.blocks.len() as u64 * 3 + first, count).map_err(at(&self.path))
    }

    /// Returns the offsets of the lines that may have one of the terms, in ascending order.
    pub fn find(&self, terms: &[Vec<u8>]) -> Result<Vec<u64>, SecurityLogError> {
        let mut offsets = Vec::new();
        for term in terms {
            let hash = crc(term);
            let first = self.lower_bound(hash)?;
            let found = self.postings(first, self.lower_bound(hash + 1)?.saturating_sub(first))?;
            offsets.extend(found.into_iter().map(|posting| posting & u64::from(u32::MAX)));
        }
        offsets.sort();
        offsets.dedup();
        Ok(offsets)
    }

    /// Returns the number of postings whose CRC is below `hash`.
    fn lower_bound(&self, hash: u64) -> Result<u64, SecurityLogError> {
        let (mut low, mut high) = (0, self.postings);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.postings(middle, 1)?[0] >> 32 < hash {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Ok(low)
    }
}

/// The index of consecutive lines in memory. Its postings are in the order of the lines.
#[derive(Default)]
pub struct Lines {
    covered: u64,
    last_line: u64,
    pub blocks: Vec<Block>,
    postings: Vec<u64>,
}

impl Lines {
    fn extend(&mut self, reader: &Reader, block_bytes: u64) -> Result<(), SecurityLogError> {
        if reader.bytes > u64::from(u32::MAX) {
            return Err(reader.damaged("the file is larger than any that a node writes"));
        }
        while let (offset, bytes) = (self.covered, reader.lines(self.covered, block_bytes)?)
            && !bytes.is_empty()
        {
            let mut block =
                Block { offset, end: offset + bytes.len() as u64, oldest_ms: u64::MAX, newest_ms: 0 };
            for (start, text) in line::split(&bytes) {
                // A damaged line is left out here and reported by the check.
                let Some((_, time_ms)) = line::start(text) else { continue };
                (block.oldest_ms, block.newest_ms) =
                    (block.oldest_ms.min(time_ms), block.newest_ms.max(time_ms));
                line::terms(text, &mut |term| self.postings.push(crc(term) << 32 | (offset + start as u64)));
            }
            self.covered = block.end;
            self.blocks.push(block);
        }
        self.last_line = reader.line_before(self.covered)?.map_or(0, |(_, text)| crc(&text));
        Ok(())
    }

    /// Makes this the index of a segment's lines from `offset` on. It reads only those that are new to it.
    pub fn follow(&mut self, reader: &Reader, offset: u64) -> Result<(), SecurityLogError> {
        if self.blocks.first().is_none_or(|first| first.offset != offset)
            || !ends_with(reader, self.covered, self.last_line)
        {
            *self = Self { covered: offset, ..Self::default() };
        }
        self.extend(reader, TAIL_BLOCK_BYTES)
    }

    /// Answers like [`Index::find`].
    pub fn find(&self, terms: &[Vec<u8>]) -> Vec<u64> {
        let hashes = BTreeSet::from_iter(terms.iter().map(|term| crc(term)));
        let found = self.postings.iter().filter(|posting| hashes.contains(&(*posting >> 32)));
        let mut offsets = Vec::from_iter(found.map(|posting| posting & u64::from(u32::MAX)));
        offsets.dedup();
        offsets
    }
}

/// Returns true if the line before `end` has this CRC.
fn ends_with(reader: &Reader, end: u64, last_line: u64) -> bool {
    let last = (end <= reader.bytes).then(|| reader.line_before(end));
    matches!(last, Some(Ok(Some((_, text)))) if crc(&text) == last_line)
}

impl Trail {
    /// Returns the index of a segment, if it has one that fits the file.
    pub(super) fn index(&self, name: &SegmentName, reader: &Reader) -> Option<Index> {
        Index::open(self.path(name, "index")).filter(|index| index.fits(reader))
    }

    /// Creates the index of a segment, or extends it to all lines of `reader`.
    pub(super) fn build_index(&self, name: &SegmentName, reader: &Reader) -> Result<(), SecurityLogError> {
        let _alone = self.0.indexing.lock();
        let (covered, blocks, postings) = match self.index(name, reader) {
            Some(index) if index.covered == reader.bytes => return Ok(()),
            Some(index) => (index.covered, index.blocks.clone(), index.postings(0, index.postings)?),
            None => (0, Vec::new(), Vec::new()),
        };
        let mut lines = Lines { covered, last_line: 0, blocks, postings };
        lines.extend(reader, BLOCK_BYTES)?;
        let Lines { covered: offset, last_line, blocks, mut postings } = lines;
        postings.sort();
        postings.dedup();
        let mut all = vec![MAGIC, offset, last_line, blocks.len() as u64, postings.len() as u64];
        all.extend(blocks.iter().flat_map(|block| [block.offset, block.oldest_ms, block.newest_ms]));
        all.append(&mut postings);
        let bytes: Vec<[u8; 8]> = all.into_iter().map(u64::to_le_bytes).collect();
        self.make_directory()?;
        let temporary = self.0.directory.join("index.new");
        let fill = |file: &mut File| file.write_all(bytes.as_flattened());
        atomic::write_through(&temporary, &self.path(name, "index"), 0o600, fill).map_err(at(&temporary))
    }
}
