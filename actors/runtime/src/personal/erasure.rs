//! What the erasure of a record reaches.

use super::{
    Personal,
    record::{Content, Record, complainant, is_about},
};
use crate::Snapshot;
use okno_domain::{
    case::Case,
    catalogue::Catalogue,
    complaint::{self, Complaint},
    entity::{EntityRef, Kind},
    entry::entry_id,
    level,
    privacy::{Party, mentions},
    registry::AnyCommand,
};
use okno_storage::error::StorageError;

/// What the erasure of one record affects.
#[derive(Default)]
pub struct Reach {
    /// The named record, followed by those that are erased with it.
    pub records: Vec<Record>,
    /// True if the named record is a case of several people.
    pub shared: bool,
    /// The complaints about that case which may be another person's.
    pub kept: Vec<Record>,
    pub copies: Vec<super::PersonalCopy>,
    /// The records whose hold or block the erasure overrides.
    pub held: Vec<String>,
}

impl Personal<'_> {
    /// Returns the complaints that have one of the terms and pass `filter`, or `None` if the time ran out.
    pub(super) fn complaints(
        self,
        terms: Vec<String>,
        filter: impl Fn(&Complaint) -> bool,
    ) -> Result<Option<Vec<Record>>, StorageError> {
        let mut found = Vec::new();
        for id in self.snapshot.complaints_with(terms)? {
            if !(self.in_time)() {
                return Ok(None);
            }
            let record = Record::load(self.snapshot, EntityRef { kind: Kind::Complaint, id })?;
            found.extend(record.filter(|one| matches!(&one.content, Content::Complaint(own) if filter(own))));
        }
        Ok(Some(found))
    }

    pub fn complaints_about(self, case: &Case) -> Result<Option<Vec<Record>>, StorageError> {
        let number = case.head().public_number().map(|number| number.to_string());
        self.complaints(number.into_iter().chain([case.id().to_owned()]).collect(), |one| is_about(one, case))
    }

    /// Returns the commands that give the complaints about a case their people's keys, or `None` if the time ran out. Only the case
    /// leads from a person's number to them, so they are sent before it is erased.
    pub fn keys_for_complaints(
        self,
        case: &Case,
    ) -> Result<Option<Vec<(EntityRef, AnyCommand)>>, StorageError> {
        if !level::allows(self.level, level::AFTER_CASES) {
            return Ok(Some(Vec::new()));
        }
        let people = case.people();
        let command = |record: Record| {
            let Content::Complaint(complaint) = &record.content else { return None };
            let text = complainant(complaint);
            let named =
                people.iter().filter(|person| person.is_named_in(text) && !person.is_ruled_out_by(text));
            let keys = mentions::hashes(named.flat_map(Party::identifiers));
            let is_new = !keys.is_subset(&complaint.head().keys);
            is_new.then_some((record.entity, AnyCommand::Complaint(complaint::Command::Identify(keys))))
        };
        Ok(self.complaints_about(case)?.map(|found| found.into_iter().filter_map(command).collect()))
    }

    /// Returns what erasing `record` affects, or `None` if the time ran out.
    pub fn erasure_of(self, record: Record) -> Result<Option<Reach>, StorageError> {
        let Content::Case(case) = &record.content else {
            let held = Vec::from_iter(record.is_held(self.snapshot)?.then(|| record.name()));
            return Ok(Some(Reach { records: vec![record], held, ..Reach::default() }));
        };
        let Some(complaints) = self.complaints_about(case)? else {
            return Ok(None);
        };
        let (people, entries) = (case.people(), entries_of(self.snapshot, &self.world.catalogue, case)?);
        // The call does not say which of several people asks, so none of their complaints goes with the case.
        let shared = people.len() > 1 || case.applicants().len() > 1;
        let (own, kept): (Vec<_>, Vec<_>) = complaints.into_iter().partition(|one| {
            let Content::Complaint(complaint) = &one.content else { return false };
            !shared
                && people.iter().any(|person| {
                    person.is_named_in(complainant(complaint))
                        && !person.is_ruled_out_by(complainant(complaint))
                })
        });
        let (mut copies, mut held) = (self.copies_of(case)?, Vec::new());
        for (sheet, held_case) in self.sheets_of(case)? {
            held.extend(held_case.filter(|_| sheet.kept.is_none()));
            copies.push(sheet);
        }
        let records: Vec<_> = [record].into_iter().chain(own).chain(entries).collect();
        held.splice(
            ..0,
            records
                .iter()
                .filter(|one| one.restrictions().is_some_and(|own| own.suspends_term()))
                .map(Record::name),
        );
        Ok(Some(Reach { records, shared, kept, copies, held }))
    }
}

/// Returns the register entries that a case's result has created and that are not erased.
pub(super) fn entries_of(
    snapshot: &Snapshot,
    catalogue: &Catalogue,
    case: &Case,
) -> Result<Vec<Record>, StorageError> {
    let ids = catalogue.registers().map(|register| entry_id(&register.code, case.id()));
    let mut entries = Record::load_all(snapshot, ids.map(|id| EntityRef { kind: Kind::Entry, id }))?;
    entries.retain(|entry| entry.tombstone().is_none());
    Ok(entries)
}
