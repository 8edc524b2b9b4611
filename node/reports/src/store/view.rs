//! Read access to a snapshot of the fact store.

use super::{
    Day, FileMeta, JournalPosition, path_of,
    record::{self, Names, Record},
};
use crate::{Error, Fact, FactKind, Period};
use jiff::civil::Date;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    fs::File,
    io::{ErrorKind, Read},
    ops::RangeInclusive,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// An immutable snapshot of a fact store. It is cheap to clone. Its methods read files and therefore block.
#[derive(Debug, Clone)]
pub struct View {
    pub(super) folder: Arc<Path>,
    pub(super) place: JournalPosition,
    pub(crate) names: Arc<Names>,
    pub(super) days: Arc<BTreeMap<Date, Arc<Day>>>,
    pub(super) damaged: Arc<AtomicBool>,
}

/// A day on which the stored facts differ from those derived from the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Difference {
    pub day: Date,
    pub only_stored: u64,
    pub only_derived: u64,
}

impl View {
    pub(super) fn empty(folder: &Path) -> Self {
        Self {
            folder: folder.into(),
            place: JournalPosition::default(),
            names: Arc::default(),
            days: Arc::default(),
            damaged: Arc::default(),
        }
    }

    /// Returns the log index up to which the journal has been processed.
    pub fn index(&self) -> u64 {
        self.place.index
    }

    /// Returns true if corruption has been detected. The background task that owns the store will then
    /// rebuild it.
    pub fn is_damaged(&self) -> bool {
        self.damaged.load(Ordering::Relaxed)
    }

    /// Returns true if any fact mentions this office, service, officer or authority.
    pub fn mentions(&self, name: &str) -> bool {
        self.names.find(name).is_some()
    }

    pub(super) fn file_meta(&self, day: Date, kind: FactKind) -> FileMeta {
        self.days.get(&day).map(|day| day[kind as usize]).unwrap_or_default()
    }

    /// Returns the days within a period that have facts.
    pub(crate) fn days_of(&self, period: Period) -> impl Iterator<Item = Date> {
        self.days.range(period.from..).map(|(day, _)| *day).take_while(move |day| *day <= period.to)
    }

    /// Reads the file for a day and kind into `bytes` and verifies its checksum. On corruption, flags the
    /// store as damaged.
    fn read(&self, day: Date, kind: FactKind, bytes: &mut Vec<u8>) -> Result<FileMeta, Error> {
        let file_meta = self.file_meta(day, kind);
        bytes.clear();
        if file_meta.bytes == 0 {
            return Ok(file_meta);
        }
        let path = path_of(&self.folder, day, kind);
        bytes.reserve(usize::try_from(file_meta.bytes).unwrap_or(0));
        let fault = match File::open(&path).and_then(|file| file.take(file_meta.bytes).read_to_end(bytes)) {
            Ok(read) if read as u64 == file_meta.bytes && crc32c::crc32c(bytes) == file_meta.checksum => {
                return Ok(file_meta);
            }
            Ok(_) => "its checksum is wrong".to_owned(),
            // A missing file or EIO means damage. Other errors, such as too many open files, say nothing
            // about the store.
            Err(error) if error.kind() == ErrorKind::NotFound || error.raw_os_error() == Some(5) => {
                error.to_string()
            }
            Err(error) => return Err(error.into()),
        };
        self.damaged.store(true, Ordering::Relaxed);
        Err(Error::Damaged(format!("{}: {fault}", path.display())))
    }

    /// Calls `each` for the records of a day and kind, in journal order. Retracted records are skipped, but
    /// the retractions themselves are included.
    pub(crate) fn scan(
        &self,
        day: Date,
        kind: FactKind,
        bytes: &mut Vec<u8>,
        mut each: impl FnMut(Record<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if !self.read(day, kind, bytes)?.retractions {
            return record::records(bytes).try_for_each(each);
        }
        let (mut last, mut retracted) = (HashMap::<_, Vec<usize>>::new(), HashSet::new());
        for (place, record) in record::records(bytes).enumerate() {
            if record.retracts() {
                retracted.extend(last.get_mut(record.subject).and_then(Vec::pop));
            } else {
                last.entry(record.subject).or_default().push(place);
            }
        }
        let mut left = record::records(bytes).enumerate().filter(|(place, _)| !retracted.contains(place));
        left.try_for_each(|(_, record)| each(record))
    }

    /// Calls `each` for every fact in the period that is not retracted, ordered by day, then by kind, then by
    /// journal position.
    pub fn each_fact(
        &self,
        period: Period,
        kinds: &[FactKind],
        mut each: impl FnMut(Fact),
    ) -> Result<(), Error> {
        let mut bytes = Vec::new();
        for day in self.days_of(period) {
            for kind in kinds {
                self.scan(day, *kind, &mut bytes, |record| {
                    if !record.retracts() {
                        each(record.fact(*kind, day, &self.names));
                    }
                    Ok(())
                })?;
            }
        }
        Ok(())
    }

    /// Collects the facts of [`Self::each_fact`] into a list. Each takes about 300 bytes, so use it only for
    /// short periods.
    pub fn facts(&self, period: Period, kinds: &[FactKind]) -> Result<Vec<Fact>, Error> {
        let mut facts = Vec::new();
        self.each_fact(period, kinds, |fact| facts.push(fact))?;
        Ok(facts)
    }

    /// Compares the stored facts of a period and a range of journal indexes with the facts `derived`, which
    /// were derived from that range again. Any difference flags the store as damaged.
    pub fn compare(
        &self,
        period: Period,
        indexes: &RangeInclusive<u64>,
        derived: &[Fact],
    ) -> Result<Vec<Difference>, Error> {
        let mut packed: BTreeMap<(Date, FactKind), Vec<u8>> = BTreeMap::new();
        for fact in derived.iter().filter(|fact| period.contains(fact.day)) {
            let bytes = packed.entry((fact.day, fact.kind)).or_default();
            record::pack(fact, |text| self.names.find(text).unwrap_or(u32::MAX), bytes);
        }
        for day in self.days_of(period) {
            FactKind::ALL.into_iter().for_each(|kind| _ = packed.entry((day, kind)).or_default());
        }
        let (mut found, mut bytes) = (BTreeMap::new(), Vec::new());
        for ((day, kind), derived) in &packed {
            let same = Difference { day: *day, only_stored: 0, only_derived: 0 };
            match self.read(*day, *kind, &mut bytes) {
                Err(Error::Damaged(_)) => {
                    bytes.clear();
                    found.entry(*day).or_insert(same);
                }
                other => _ = other?,
            }
            let mut surplus: HashMap<Record<'_>, i64, ahash::RandomState> = HashMap::default();
            let stored = record::records(&bytes).filter(|record| indexes.contains(&record.index()));
            stored.for_each(|record| *surplus.entry(record).or_default() += 1);
            record::records(derived).for_each(|record| *surplus.entry(record).or_default() -= 1);
            for more in surplus.into_values().filter(|more| *more != 0) {
                let of = found.entry(*day).or_insert(same);
                *if more > 0 { &mut of.only_stored } else { &mut of.only_derived } += more.unsigned_abs();
            }
        }
        self.damaged.fetch_or(!found.is_empty(), Ordering::Relaxed);
        Ok(found.into_values().collect())
    }
}
