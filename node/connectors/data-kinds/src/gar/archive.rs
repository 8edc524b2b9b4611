//! Imports `gar_xml.zip` and its deltas. The archive has tens of gigabytes, so only one region's files are
//! unpacked, record by record and never to disk. The imported file is replaced only on success.

use super::{Entry, Region};
use crate::Error;
use quick_xml::{XmlVersion, events::Event};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufReader, Read},
    path::{Path, PathBuf},
};

/// Limit on the places, and on the houses, of one region. The largest region has a few million.
const ENTRIES_MAX: usize = 10_000_000;
/// Size limit of one record, or of any content between two records.
const RECORD_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum length of a name in characters, from the register's schema.
const NAME_MAX: usize = 250;
/// The longest expected gap between two updates of the register, in days. They are published twice a week, so
/// a longer gap causes a warning that one was probably skipped.
const GAP_DAYS: i32 = 7;
/// `TYPEID` of the parameter that is a postcode.
const POSTCODE: &str = "5";

/// Imports a region from the full register into `folder` and returns a summary line.
pub fn import(archive: &Path, region: u8, folder: &Path) -> Result<String, Error> {
    let mut archive = Archive::open(archive)?;
    let mut region = Region { number: region, ..Region::default() };
    archive.apply(&mut region)?;
    let is_top = |id: &u64| region.parents.get(id).is_none_or(|(_, parent)| *parent == 0);
    let orphans =
        region.parents.values().filter(|(_, parent)| *parent != 0 && !region.places.contains_key(parent));
    if !region.places.keys().any(is_top) || orphans.count() * 2 > region.parents.len() {
        let summary =
            format!("it has not the whole region {:02}; for a delta: addresses update", region.number);
        return Err(Error::at(&archive.path, summary));
    }
    region.write(folder)?;
    Ok(region.summary())
}

/// Applies deltas in date order to the register in `folder`, skipping those already applied.
pub fn update(archives: &[PathBuf], folder: &Path, output: &mut Vec<String>) -> Result<(), Error> {
    let mut region = Region::read(folder)?;
    let mut archives = archives.iter().map(|path| Archive::open(path)).collect::<Result<Vec<_>, _>>()?;
    archives.sort_by(|one, other| one.version.cmp(&other.version));
    for archive in &mut archives {
        if archive.version <= region.version {
            output.push(format!("skipped {}: {} is not newer", archive.path.display(), archive.version));
            continue;
        }
        let gap =
            day(&archive.version).zip(day(&region.version)).map_or(0, |(new, old)| (new - old).get_days());
        if gap > GAP_DAYS {
            let (old, new) = (&region.version, &archive.version);
            output.push(format!(
                "warning: {gap} days lie between {old} and {new}; if a delta was left out, import anew"
            ));
        }
        archive.apply(&mut region)?;
    }
    region.write(folder)?;
    output.push(region.summary());
    Ok(())
}

fn day(version: &str) -> Option<jiff::civil::Date> {
    version.replace('.', "-").parse().ok()
}

impl Region {
    fn summary(&self) -> String {
        let (places, houses) = (self.places.len(), self.houses.len());
        format!(
            "region {:02} as of {}: {places} places and streets, {houses} houses",
            self.number, self.version
        )
    }

    fn knows(&self, id: u64) -> bool {
        self.places.contains_key(&id) || self.houses.contains_key(&id)
    }
}

/// The attributes of one element.
struct Record(Vec<(String, String)>);

impl Record {
    fn text(&self, name: &str) -> &str {
        self.0.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value.trim())
    }

    fn number(&self, name: &str) -> Result<u64, String> {
        self.text(name).parse().map_err(|_| format!("a record has no number {name}"))
    }

    fn is(&self, name: &str) -> bool {
        matches!(self.text(name), "1" | "true")
    }

    /// Applies this record to `entries`. A change arrives as two records in either order: the retired one and
    /// its replacement.
    fn apply_entry(&self, entries: &mut BTreeMap<u64, Entry>, kind: &str, name: &str) -> Result<(), String> {
        let (id, record) = (self.number("OBJECTID")?, self.number("ID")?);
        if self.is("ISACTUAL") && self.is("ISACTIVE") {
            let guid = self
                .text("OBJECTGUID")
                .parse()
                .map_err(|_| format!("the record {record} has no OBJECTGUID"))?;
            let cut = |text| crate::error::one_line(text, NAME_MAX).into();
            entries.insert(id, Entry { record, guid, kind: cut(kind), name: cut(name) });
        } else if self.is("ISACTUAL") || entries.get(&id).is_some_and(|entry| entry.record == record) {
            entries.remove(&id);
        }
        if entries.len() > ENTRIES_MAX { Err(format!("more than {ENTRIES_MAX} addresses")) } else { Ok(()) }
    }

    /// Applies this record to a map of object properties. A `value` of `None` means that the record is
    /// retired.
    fn apply_property<T>(&self, notes: &mut BTreeMap<u64, (u64, T)>, value: Option<T>) -> Result<(), String> {
        let (id, record) = (self.number("OBJECTID")?, self.number("ID")?);
        if let Some(value) = value {
            notes.insert(id, (record, value));
        } else if notes.get(&id).is_some_and(|(by, _)| *by == record) {
            notes.remove(&id);
        }
        Ok(())
    }
}

struct Archive {
    path: PathBuf,
    zip: zip::ZipArchive<BufReader<File>>,
    version: String,
}

impl Archive {
    fn open(path: &Path) -> Result<Self, Error> {
        let file = File::open(path).map_err(|error| Error::at(path, error))?;
        let mut zip = zip::ZipArchive::new(BufReader::new(file)).map_err(|error| Error::at(path, error))?;
        let mut text = String::new();
        let read = zip.by_name("version.txt").map(|file| file.take(100).read_to_string(&mut text));
        let version = text.trim_start_matches('\u{feff}').split_whitespace().next().unwrap_or_default();
        if !matches!(read, Ok(Ok(_))) || day(version).is_none() {
            return Err(Error::at(path, "it has no version.txt with a date: is it gar_xml.zip?"));
        }
        Ok(Self { path: path.to_owned(), zip, version: version.to_owned() })
    }

    fn apply(&mut self, region: &mut Region) -> Result<(), Error> {
        let (kinds, additions) = (self.kinds("AS_HOUSE_TYPES_")?, self.kinds("AS_ADDHOUSE_TYPES_")?);
        let folder = format!("{:02}", region.number);
        self.each(&format!("{folder}/AS_ADDR_OBJ_"), |record| {
            record.apply_entry(&mut region.places, record.text("TYPENAME"), record.text("NAME"))
        })?;
        self.each(&format!("{folder}/AS_HOUSES_"), |record| {
            let parts = [
                (&kinds, "HOUSETYPE", "HOUSENUM"),
                (&additions, "ADDTYPE1", "ADDNUM1"),
                (&additions, "ADDTYPE2", "ADDNUM2"),
            ];
            let parts = parts.iter().filter(|(_, _, number)| !record.text(number).is_empty()).map(
                |(kinds, kind, number)| {
                    format!(
                        "{} {}",
                        kinds.get(record.text(kind)).map_or("", String::as_str),
                        record.text(number)
                    )
                },
            );
            record.apply_entry(&mut region.houses, "", &parts.collect::<Vec<_>>().join(" "))
        })?;
        // The hierarchy also lists flats and land plots, which are not imported.
        self.each(&format!("{folder}/AS_ADM_HIERARCHY_"), |record| {
            let parent = record.is("ISACTIVE").then(|| record.number("PARENTOBJID").unwrap_or(0));
            if region.knows(record.number("OBJECTID")?) {
                record.apply_property(&mut region.parents, parent)
            } else {
                Ok(())
            }
        })?;
        for table in ["AS_ADDR_OBJ_PARAMS_", "AS_HOUSES_PARAMS_"] {
            self.each(&format!("{folder}/{table}"), |record| {
                if record.text("TYPEID") != POSTCODE || !region.knows(record.number("OBJECTID")?) {
                    return Ok(());
                }
                let postcode =
                    record.text("VALUE").parse().ok().filter(|_| record.text("CHANGEIDEND") == "0");
                record.apply_property(&mut region.postcodes, postcode)
            })?;
        }
        region.version.clone_from(&self.version);
        Ok(())
    }

    /// Reads the abbreviations of house types, by id.
    fn kinds(&mut self, table: &str) -> Result<BTreeMap<String, String>, Error> {
        let mut kinds = BTreeMap::new();
        self.each(table, |record| {
            kinds.insert(record.text("ID").to_owned(), record.text("SHORTNAME").to_owned());
            if kinds.len() > 1_000 { Err("more than 1,000 kinds of houses".to_owned()) } else { Ok(()) }
        })?;
        Ok(kinds)
    }

    /// Calls `take` for every record in the files named `table` followed by a date.
    fn each(
        &mut self,
        table: &str,
        mut take: impl FnMut(&Record) -> Result<(), String>,
    ) -> Result<(), Error> {
        let dated = |name: &str| {
            name.strip_prefix(table).is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
        };
        let names: Vec<String> =
            self.zip.file_names().flatten().filter(|name| dated(name)).map(Into::into).collect();
        for name in names {
            let file = self.zip.by_name(&name).map_err(|error| error.to_string());
            file.and_then(|file| records(file, &mut take))
                .map_err(|summary| Error::at(&self.path, format!("{name}: {summary}")))?;
        }
        Ok(())
    }
}

fn records(file: impl Read, take: &mut impl FnMut(&Record) -> Result<(), String>) -> Result<(), String> {
    let mut reader = quick_xml::Reader::from_reader(BufReader::with_capacity(64 * 1024, file).take(0));
    let (mut buffer, mut depth) = (Vec::new(), 0_usize);
    loop {
        buffer.clear();
        reader.get_mut().set_limit(RECORD_BYTES_MAX);
        let event = reader.read_event_into(&mut buffer).map_err(|error| error.to_string())?;
        if reader.get_ref().limit() == 0 {
            return Err(format!("a record of more than {RECORD_BYTES_MAX} bytes"));
        }
        if let (Event::Empty(element) | Event::Start(element), 1) = (&event, depth) {
            let attributes = element.attributes().map(|attribute| {
                let attribute = attribute.map_err(|error| error.to_string())?;
                let value =
                    attribute.normalized_value(XmlVersion::Implicit1_0).map_err(|error| error.to_string())?;
                Ok((attribute.key.0.to_owned(), value.into_owned()))
            });
            take(&Record(attributes.collect::<Result<_, String>>()?))?;
        }
        match event {
            Event::Start(_) if depth > 1 => return Err("elements within a record".to_owned()),
            Event::Start(_) => depth += 1,
            Event::End(_) => depth = depth.saturating_sub(1),
            Event::Eof if depth > 0 => return Err("it ends in the middle".to_owned()),
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}
