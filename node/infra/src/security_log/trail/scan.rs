//! Queries over the trail. All segments are merged through one heap, which is ordered by the newest time that an
//! entry may hold. A segment is opened, and a block is read, only when it reaches the top.

use super::{
    Filter, Position, Trail,
    index::{Block, Index},
    line,
    segment::{Reader, Segment},
};
use crate::security_log::{Action, EventKind, Record, SecurityLogError, chain};
use memchr::memmem;
use std::{
    collections::{BTreeSet, BinaryHeap},
    ops::{ControlFlow, Range},
    rc::Rc,
};

/// The most that a query indexes in memory. It writes the index of a longer rest first.
const UNINDEXED_BYTES_MAX: u64 = 16 << 20;
/// A block with more candidates than this is read whole instead of line by line.
const SINGLE_READS_MAX: usize = 32;

/// The position up to which an entry may hold records, and the entry's number in the list of work.
type Key = (u64, u64, u64, usize);

enum Work<'a> {
    Segment(&'a Segment),
    /// A block, with the offsets of its candidate lines; `None` stands for all lines.
    Block(Rc<Reader>, u64, Block, Option<Vec<u64>>),
    Line(Vec<u8>),
}

struct Scan<'a> {
    filter: &'a Filter,
    times: Range<u64>,
    /// A record must have one term of each list. The most selective list is first.
    conditions: Vec<Vec<Vec<u8>>>,
    heap: BinaryHeap<Key>,
    work: Vec<Option<Work<'a>>>,
    /// The unused places in `work`.
    free: Vec<usize>,
}

impl Trail {
    /// Passes the matching records to `visit`, newest first, until it breaks. This call blocks on the disk.
    pub fn scan(
        &self,
        filter: &Filter,
        mut visit: impl FnMut(Record) -> ControlFlow<()>,
    ) -> Result<(), SecurityLogError> {
        let listing = self.list()?;
        let mut scan = Scan::new(filter);
        for segment in listing.distinct() {
            let (oldest_ms, newest_ms) = self.time_bounds(segment);
            if scan.overlaps(oldest_ms, newest_ms) {
                scan.push((newest_ms, u64::MAX, u64::MAX), Work::Segment(segment));
            }
        }
        let keys: Option<BTreeSet<&[u8]>> =
            filter.keys.as_ref().map(|keys| keys.iter().map(String::as_bytes).collect());
        let mut last = (0, Vec::new());
        while let Some((node, work)) = scan.pop() {
            match work {
                Work::Segment(segment) => scan.open(self, segment)?,
                Work::Block(reader, node, block, offsets) => scan.read(&reader, node, block, offsets)?,
                // A branch repeats the start of its segment.
                Work::Line(text) if node == last.0 && text == last.1 => {}
                Work::Line(text) => {
                    let record = parse(node, &text).filter(|record| matches(filter, keys.as_ref(), record));
                    if record.is_some_and(|record| visit(record).is_break()) {
                        break;
                    }
                    last = (node, text);
                }
            }
        }
        Ok(())
    }

    /// Returns the oldest and the newest time that a segment may hold. A clock can be set back, so the first and
    /// the last line do not bound the others. They are used only for a large file that has no index yet.
    fn time_bounds(&self, segment: &Segment) -> (u64, u64) {
        if let Some((_, known)) =
            self.0.bounds.lock().get(&segment.name).filter(|(bytes, _)| *bytes == segment.bytes)
        {
            return (*known).into();
        }
        let index = Index::open(self.path(&segment.name, "index"));
        let ends = (segment.name.first_ms.min(segment.last_ms), segment.name.first_ms.max(segment.last_ms));
        match index {
            Some(index) if index.covered == segment.bytes => {
                let bounds = index.blocks.iter().fold(ends, |(oldest, newest), block| {
                    (oldest.min(block.oldest_ms), newest.max(block.newest_ms))
                });
                self.0.bounds.lock().insert(segment.name.clone(), (segment.bytes, bounds.into()));
                bounds
            }
            None if segment.bytes > UNINDEXED_BYTES_MAX => ends,
            _ => (0, u64::MAX),
        }
    }
}

impl<'a> Scan<'a> {
    fn new(filter: &'a Filter) -> Self {
        let mut times = filter.time_ms.clone().unwrap_or(0..u64::MAX);
        if let Some(before) = filter.before {
            times.end = times.end.min(before.time_ms.saturating_add(1));
        }
        let mut conditions = Vec::new();
        conditions.extend(filter.keys.iter().map(|keys| keys.iter().map(|key| line::escaped(key)).collect()));
        conditions.extend(filter.principal.iter().map(|principal| vec![line::escaped(principal)]));
        if !filter.actions.is_empty() && !filter.actions.contains(&Action::Read) {
            let mut terms: Vec<Vec<u8>> = filter.actions.iter().map(|action| action.name().into()).collect();
            // A record of an older release has only a kind. The other kinds are spelled like their actions.
            if filter.actions.iter().any(|action| action.kind() == EventKind::Operated) {
                terms.push(b"operated".to_vec());
            }
            conditions.push(terms);
        }
        Self { filter, times, conditions, heap: BinaryHeap::new(), work: Vec::new(), free: Vec::new() }
    }

    fn overlaps(&self, oldest_ms: u64, newest_ms: u64) -> bool {
        oldest_ms < self.times.end && newest_ms >= self.times.start
    }

    fn push(&mut self, (time_ms, node, sequence): (u64, u64, u64), work: Work<'a>) {
        let place = self.free.pop().unwrap_or_else(|| {
            self.work.push(None);
            self.work.len() - 1
        });
        self.work[place] = Some(work);
        self.heap.push((time_ms, node, sequence, place));
    }

    /// Returns the entry that may hold the newest record. For a line, the number is that of its node.
    fn pop(&mut self) -> Option<(u64, Work<'a>)> {
        let (_, node, _, place) = self.heap.pop()?;
        self.free.push(place);
        Some((node, self.work[place].take()?))
    }

    /// Queues the blocks of a segment that have candidates. The lines that its index does not cover are indexed in memory.
    fn open(&mut self, trail: &Trail, segment: &Segment) -> Result<(), SecurityLogError> {
        let Some(reader) = trail.reader(segment)? else { return Ok(()) };
        let (reader, node) = (Rc::new(reader), segment.name.node);
        let mut index = trail.index(&segment.name, &reader);
        let covered = |index: &Option<Index>| index.as_ref().map_or(0, |index| index.covered);
        if reader.bytes - covered(&index) > UNINDEXED_BYTES_MAX {
            // A full disk must not prevent an inquiry, which then searches the file itself.
            if let Err(error) = trail.build_index(&segment.name, &reader) {
                tracing::warn!(error = crate::error_chain(&error), "the audit trail is not indexed");
            }
            index = trail.index(&segment.name, &reader);
        }
        if covered(&index) < reader.bytes {
            let mut tail = trail.0.tails.lock().remove(&segment.name).unwrap_or_default();
            tail.follow(&reader, covered(&index))?;
            self.queue(&reader, node, &tail.blocks, |terms| Ok(tail.find(terms)))?;
            let mut tails = trail.0.tails.lock();
            tails.insert(segment.name.clone(), tail);
            // Only a node's newest segment grows.
            let newest = tails.keys().rfind(|name| name.node == node).cloned();
            tails.retain(|name, _| name.node != node || Some(name) == newest.as_ref());
        }
        index.map_or(Ok(()), |index| self.queue(&reader, node, &index.blocks, |terms| index.find(terms)))
    }

    fn queue(
        &mut self,
        reader: &Rc<Reader>,
        node: u64,
        blocks: &[Block],
        find: impl Fn(&[Vec<u8>]) -> Result<Vec<u64>, SecurityLogError>,
    ) -> Result<(), SecurityLogError> {
        let mut candidates: Option<Vec<u64>> = None;
        for terms in &self.conditions {
            let mut found = find(terms)?;
            if let Some(before) = candidates {
                found = before.into_iter().filter(|offset| found.binary_search(offset).is_ok()).collect();
            }
            if found.is_empty() {
                return Ok(());
            }
            candidates = Some(found);
        }
        for &block in blocks {
            let offsets = candidates.as_ref().map(|all| {
                let from = |offset| all.partition_point(|candidate| *candidate < offset);
                all[from(block.offset)..from(block.end)].to_vec()
            });
            if self.overlaps(block.oldest_ms, block.newest_ms) && !offsets.as_ref().is_some_and(Vec::is_empty)
            {
                self.push(
                    (block.newest_ms, u64::MAX, u64::MAX),
                    Work::Block(reader.clone(), node, block, offsets),
                );
            }
        }
        Ok(())
    }

    fn read(
        &mut self,
        reader: &Reader,
        node: u64,
        block: Block,
        offsets: Option<Vec<u64>>,
    ) -> Result<(), SecurityLogError> {
        match offsets.filter(|offsets| offsets.len() <= SINGLE_READS_MAX) {
            Some(offsets) => {
                for offset in offsets {
                    self.offer(&reader.line_at(offset)?.unwrap_or_default(), node);
                }
            }
            None => self.search(&reader.read(block.offset, block.end - block.offset)?, node),
        }
        Ok(())
    }

    /// Offers the lines of `bytes` that contain a term of the first condition.
    fn search(&mut self, bytes: &[u8], node: u64) {
        let Some(terms) = self.conditions.first() else {
            return line::split(bytes).for_each(|(_, text)| self.offer(text, node));
        };
        let start_of = |at| memchr::memrchr(b'\n', &bytes[..at]).map_or(0, |end| end + 1);
        let found =
            terms.iter().filter(|term| !term.is_empty()).flat_map(|term| memmem::find_iter(bytes, term));
        for start in found.map(start_of).collect::<BTreeSet<usize>>() {
            if let Some(length) = memchr::memchr(b'\n', &bytes[start..]) {
                self.offer(&bytes[start..start + length], node);
            }
        }
    }

    /// Queues a line if its position is wanted.
    fn offer(&mut self, text: &[u8], node: u64) {
        let Some((sequence, time_ms)) = line::start(text) else { return };
        let position = Position { time_ms, node, sequence };
        if self.times.contains(&time_ms) && self.filter.before.is_none_or(|before| position < before) {
            self.push((time_ms, node, sequence), Work::Line(text.to_vec()));
        }
    }
}

/// Parses a line. A read that an older release recorded gets the case that its subject names.
fn parse(node: u64, text: &[u8]) -> Option<Record> {
    let chain::Line { sequence, time_ms, mut event, .. } = chain::parse_line(text).ok()?;
    if event.stored_action.is_none() && event.kind == EventKind::PersonalRead && event.cases.is_empty() {
        let id = event.subject.strip_prefix("case/").unwrap_or(&event.subject);
        if line::uuids(id.as_bytes()).next() == Some(id.as_bytes()) {
            event.cases.push(id.to_owned());
        }
    }
    Some(Record { node, sequence, time_ms, event })
}

fn matches(filter: &Filter, keys: Option<&BTreeSet<&[u8]>>, record: &Record) -> bool {
    let event = &record.event;
    let named = event.cases.iter().chain(&event.searched).map(String::as_bytes);
    let mut named = named.chain(line::uuids(event.subject.as_bytes()));
    keys.is_none_or(|keys| named.any(|key| keys.contains(key)))
        && filter.principal.as_ref().is_none_or(|principal| *principal == event.principal)
        && (filter.actions.is_empty() || filter.actions.contains(&event.action()))
}
