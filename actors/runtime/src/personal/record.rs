//! The records that hold personal data.

use crate::{CaseFilter, Snapshot};
use okno_domain::{
    case::Case,
    catalogue::Catalogue,
    complaint::Complaint,
    entity::{EntityRef, Kind},
    entry::Entry,
    erasure::Tombstone,
    privacy::{Party, Restrictions},
};
use okno_storage::error::StorageError;

/// A case, complaint or register entry, or what stays of one.
#[derive(Debug, Clone)]
pub struct Record {
    pub entity: EntityRef,
    pub content: Content,
}

impl Record {
    pub fn load(snapshot: &Snapshot, entity: EntityRef) -> Result<Option<Self>, StorageError> {
        let id = &entity.id;
        let kept = match entity.kind {
            Kind::Case => snapshot.entity::<Case>(id)?.map(|read| Content::Case(Box::new(read.value))),
            Kind::Complaint => snapshot.entity::<Complaint>(id)?.map(|read| Content::Complaint(read.value)),
            _ => snapshot.entity::<Entry>(id)?.map(|read| Content::Entry(Box::new(read.value))),
        };
        let content = match kept {
            None => snapshot.tombstone(&entity)?.map(|tombstone| Content::Erased(Box::new(tombstone))),
            kept => kept,
        };
        Ok(content.map(|content| Self { entity, content }))
    }

    /// Loads those of the entities that exist, in their order.
    pub fn load_all(
        snapshot: &Snapshot,
        all: impl IntoIterator<Item = EntityRef>,
    ) -> Result<Vec<Self>, StorageError> {
        all.into_iter().filter_map(|entity| Self::load(snapshot, entity).transpose()).collect()
    }

    pub fn tombstone(&self) -> Option<&Tombstone> {
        if let Content::Erased(tombstone) = &self.content { Some(tombstone) } else { None }
    }

    pub fn restrictions(&self) -> Option<&Restrictions> {
        match &self.content {
            Content::Case(case) => Some(case.restrictions()),
            Content::Complaint(complaint) => Some(&complaint.head().restrictions),
            Content::Entry(entry) => Some(&entry.head().restrictions),
            Content::Erased(_) => None,
        }
    }

    pub fn is_open(&self) -> bool {
        match &self.content {
            Content::Case(case) => case.is_open(),
            Content::Complaint(complaint) => complaint.head().ended.is_none(),
            Content::Entry(_) | Content::Erased(_) => false,
        }
    }

    /// Returns the people in the record, as far as it tells. Any value of an entry may be a name or a number.
    pub fn people(&self) -> Vec<Party> {
        let person = |name: &str, path: &str, text: &str| {
            let mut person = Party::named(name);
            person.fields.push((path.to_owned(), text.to_owned()));
            person
        };
        match &self.content {
            Content::Case(case) => case.people(),
            Content::Complaint(complaint) => {
                let lodged = complaint.head().recorded.iter().map(|recorded| &recorded.lodged);
                lodged.map(|one| person(&one.complainant, "contact.address", &one.contact)).collect()
            }
            Content::Entry(entry) => {
                let of_value = |text: &str| {
                    let names = text.split_whitespace().filter(|word| word.starts_with(char::is_uppercase));
                    person(&names.collect::<Vec<_>>().join(" "), "identity.number", text)
                };
                entry.head().content.values.iter().map(|value| of_value(&value.text)).collect()
            }
            Content::Erased(_) => Vec::new(),
        }
    }

    /// Returns the people in the case that the record complains about.
    pub fn linked_people(&self, snapshot: &Snapshot) -> Result<Vec<Party>, StorageError> {
        let Content::Complaint(complaint) = &self.content else { return Ok(Vec::new()) };
        let linked = complaint.head().recorded.as_ref().and_then(|recorded| recorded.lodged.case.as_ref());
        let case = match linked.map(|linked| (linked.id.as_str(), linked.number)) {
            Some(("", Some(number))) => {
                snapshot.list_cases(&CaseFilter::Number(number), None, 1)?.cases.pop()
            }
            Some(("", None)) | None => None,
            Some((id, _)) => snapshot.entity::<Case>(id)?,
        };
        Ok(case.map(|case| case.value.people()).unwrap_or_default())
    }

    /// Returns the record's number, its office, and the code of its service or register. Each may be empty.
    pub fn summary(&self) -> (String, &str, &str) {
        match &self.content {
            Content::Case(case) => {
                let head = case.head();
                (
                    head.public_number().map(|number| number.to_string()).unwrap_or_default(),
                    &head.office,
                    &head.service,
                )
            }
            Content::Complaint(one) => (
                one.number(),
                one.head().recorded.as_ref().map_or("", |recorded| &recorded.lodged.office),
                "",
            ),
            Content::Entry(entry) => {
                let number = Some(entry.head().number).filter(|number| *number != 0);
                (
                    number.map(|number| number.to_string()).unwrap_or_default(),
                    &entry.head().content.office,
                    entry.register(),
                )
            }
            Content::Erased(erased) => {
                (erased.record.number.clone(), &erased.record.office, &erased.record.service)
            }
        }
    }

    /// Returns the text by which requests name the record.
    pub fn name(&self) -> String {
        match (self.entity.kind, self.summary()) {
            (Kind::Case, _) => self.entity.id.clone(),
            (Kind::Entry, (number, _, register)) if !number.is_empty() => {
                format!("entry/{register}/{number}")
            }
            _ => self.entity.to_string(),
        }
    }

    /// Returns the record's kind and number in Russian, for documents.
    pub fn title(&self) -> String {
        let (number, office, register) = self.summary();
        let number = if number.is_empty() { self.entity.id.clone() } else { format!("№ {number}") };
        match self.entity.kind {
            Kind::Case => format!("Дело {number}"),
            Kind::Complaint => format!("Жалоба {number} (офис {office})"),
            _ => format!("Запись {number} (реестр {register})"),
        }
    }

    /// Returns true if a hold or a block keeps the record. An entry is also kept by those of its case.
    pub fn is_held(&self, snapshot: &Snapshot) -> Result<bool, StorageError> {
        let case = if let Content::Entry(entry) = &self.content {
            snapshot.entity::<Case>(&entry.head().content.case)?
        } else {
            None
        };
        Ok(self
            .restrictions()
            .into_iter()
            .chain(case.as_ref().map(|case| case.value.restrictions()))
            .any(Restrictions::suspends_term))
    }
}

#[derive(Debug, Clone)]
pub enum Content {
    Case(Box<Case>),
    Complaint(Complaint),
    Entry(Box<Entry>),
    Erased(Box<Tombstone>),
}

/// Returns the name of a service or register, or its code if the catalogue no longer has it.
pub fn scope_name(catalogue: &Catalogue, is_register: bool, code: &str) -> String {
    let name = match is_register {
        true => catalogue.register(code).map(|register| register.name.as_str()),
        false => catalogue.service(code).map(|service| service.name.ru.as_str()),
    };
    name.unwrap_or(code).to_owned()
}

pub fn complainant(complaint: &Complaint) -> &str {
    complaint.head().recorded.as_ref().map_or("", |recorded| &recorded.lodged.complainant)
}

/// Returns true if the complaint is about the case.
pub fn is_about(complaint: &Complaint, case: &Case) -> bool {
    let linked = complaint.head().recorded.as_ref().and_then(|recorded| recorded.lodged.case.as_ref());
    linked.is_some_and(|linked| {
        linked.id == case.id() || (linked.number.is_some() && linked.number == case.head().public_number())
    })
}
