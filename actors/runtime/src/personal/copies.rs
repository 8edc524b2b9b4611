//! Personal data outside records: bookings, the reception's drafts and the sheets of transfer registers.
//!
//! A booking or a draft is a person's if it has one of their numbers, or their name with a further detail. A name or an ambiguous number alone is reported,
//! but never erased.

use super::{Personal, subjects::requests_about};
use okno_domain::privacy::mentions;
use okno_domain::{
    case::Case,
    entity::{EntityRef, Kind},
    erasure::Order,
    file::{File, FileId},
    level,
    notice::mobile,
    privacy::{Party, request::RequestKind},
    queue::{self, BookingRef},
    registry::AnyCommand,
    transfer::Transfer,
};
use okno_storage::error::StorageError;

/// Why an erasure leaves a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kept {
    NameOnly,
    OtherParty,
    Held,
    LevelLow,
}

#[derive(Debug, Clone)]
pub struct PersonalCopy {
    pub holder: EntityRef,
    pub office: String,
    /// What a booking says about its visitor.
    pub note: String,
    pub kept: Option<Kept>,
    booking: Option<BookingRef>,
    /// The positions, among those who were looked for, of the people whom it is about.
    people: Vec<usize>,
}

impl PersonalCopy {
    fn new(holder: EntityRef, office: &str) -> Self {
        Self {
            holder,
            office: office.to_owned(),
            note: String::new(),
            kept: None,
            booking: None,
            people: Vec::new(),
        }
    }

    pub const fn kind(&self) -> &'static str {
        match self.holder.kind {
            Kind::Queue => "booking",
            Kind::Transfer => "sheet",
            _ => "draft",
        }
    }

    pub fn title(&self, russian: bool) -> String {
        let (office, pick) = (&self.office, |ru, en| if russian { ru } else { en });
        let what = match (&self.booking, self.holder.kind) {
            (Some(booking), _) => format!(
                "{} {} ({office})",
                pick("Предварительная запись на", "A booking for"),
                booking.day.strftime("%d.%m.%Y")
            ),
            (_, Kind::Transfer) => format!(
                "{} {}",
                pick("Подписанный реестр передачи", "The signed sheet of the transfer register"),
                self.holder.id
            ),
            (_, Kind::File) => {
                format!("{} ({office})", pick("Файл из черновика приёма", "A file of a reception's draft"))
            }
            _ => format!("{} ({office})", pick("Черновик приёма", "A draft of a reception")),
        };
        what + match self.kept {
            None => "",
            Some(Kept::NameOnly) => {
                pick(": совпадает только имя или только номер", ": only the name matches, or only a number")
            }
            Some(Kept::OtherParty) => {
                pick(": этот участник не просил об уничтожении", ": this party has not asked for an erasure")
            }
            Some(Kept::Held) => pick(
                ": будет уничтожен после снятия удержания с другого дела",
                ": it is erased when the hold of another case ends",
            ),
            Some(Kept::LevelLow) => pick(": нужен уровень функций 10", ": feature level 10 is needed"),
        }
    }

    /// Returns the command that erases the copy, unless it stays. A sheet follows its case without one.
    pub fn erasure(&self, order: &Order) -> Option<(EntityRef, AnyCommand)> {
        let of_booking =
            self.booking.clone().map(|booking| AnyCommand::Queue(queue::Command::EraseVisitor(booking)));
        let command =
            of_booking.or_else(|| order.clone().command(self.holder.kind)).filter(|_| self.kept.is_none())?;
        Some((self.holder.clone(), command))
    }

    /// Returns the copy if its values are about one of the people, or name one.
    fn about(mut self, values: &[&str], people: &[Party], is_known: impl Fn(&Party) -> bool) -> Option<Self> {
        self.people = (0..people.len())
            .filter(|at| is_known(&people[*at]) || people[*at].is_identified_by(values))
            .collect();
        self.kept = self.people.is_empty().then_some(Kept::NameOnly);
        (self.kept.is_none()
            || people
                .iter()
                .any(|one| one.is_named_in(&values.join(" ").replace(',', " ")) || one.has_number_in(values)))
        .then_some(self)
    }
}

impl Personal<'_> {
    /// Returns the bookings and drafts of all offices that are about these people, or name one of them.
    pub(super) fn copies_about(self, people: &[Party]) -> Result<Vec<PersonalCopy>, StorageError> {
        self.scan(people, None)
    }

    fn scan(self, people: &[Party], case: Option<&str>) -> Result<Vec<PersonalCopy>, StorageError> {
        let (directory, mut found) = (&self.world.directory, Vec::new());
        let hash = |one: &Party| Some(directory.key()?.visitor_hash(&mobile(one.field("contact.phone"))?));
        for (office, drafts) in &self.snapshot.drafts()? {
            for (draft, text) in drafts {
                // The pages store a URL-encoded form. A value may be JSON, and so may another client's whole draft.
                let fields: Vec<(String, String)> = serde_urlencoded::from_str(text).unwrap_or_default();
                let values = fields.iter().flat_map(|(name, value)| [name, value]);
                let Some(copy) = PersonalCopy::new(draft.clone(), office).about(
                    &Vec::from_iter(values.flat_map(|value| value.split('"'))),
                    people,
                    |_| case.is_some_and(|id| text.contains(id)),
                ) else {
                    continue;
                };
                // The draft of a reception's scans names nobody, so it goes before the draft that refers to it.
                let scans = fields
                    .iter()
                    .find(|(name, _)| name == "scans")
                    .map(|(_, name)| okno_domain::draft::draft_id(office, name));
                let scans = drafts.iter().find(|(other, _)| Some(&other.id) == scans.as_ref());
                let words =
                    scans.iter().flat_map(|(_, text)| text.split(|letter: char| !letter.is_ascii_hexdigit()));
                for holder in
                    std::collections::BTreeSet::from_iter(words.filter_map(FileId::parse).map(FileId::entity))
                {
                    if level::allows(self.level, level::LEDGERS)
                        && self
                            .snapshot
                            .entity::<File>(&holder.id)?
                            .is_some_and(|file| file.value.is_unheld())
                    {
                        found.push(PersonalCopy { holder, ..copy.clone() });
                    }
                }
                found
                    .extend(scans.map(|(holder, _)| PersonalCopy { holder: holder.clone(), ..copy.clone() }));
                found.push(copy);
            }
        }
        let terms =
            people.iter().flat_map(|one| mentions::terms_of(one).chain(hash(one).map(|own| own.to_string())));
        for loaded in self.snapshot.bookings_with(terms.collect())? {
            let (office, queue) = &loaded?;
            for booking in queue.bookings() {
                let phone = booking.guest.and_then(|guest| guest.phone);
                if booking.reference.is_empty() && phone.is_none() {
                    continue;
                }
                let copy = PersonalCopy {
                    booking: Some(booking.booking.clone()),
                    note: booking.reference.clone(),
                    ..PersonalCopy::new(EntityRef { kind: Kind::Queue, id: office.to_owned() }, office)
                };
                found.extend(copy.about(
                    &Vec::from_iter(booking.reference.split([',', ';'])),
                    people,
                    |one| phone.is_some() && phone == hash(one),
                ));
            }
        }
        Ok(found)
    }

    /// Returns the bookings and drafts that a case's erasure concerns. Erase them before the case, which alone says whom they are
    /// about. In a case of several people, a copy goes if it is about all parties, or about somebody who has asked for the erasure.
    pub fn copies_of(self, case: &Case) -> Result<Vec<PersonalCopy>, StorageError> {
        let (people, requests) =
            (case.people(), requests_about(self.snapshot, case, RequestKind::Erasure, true)?);
        let mut copies = self.scan(&people, Some(case.id()))?;
        for copy in copies.iter_mut().filter(|copy| copy.kept.is_none()) {
            let is_asked =
                copy.people.iter().any(|at| requests.iter().any(|(_, by)| by.is_same(&people[*at])));
            let is_of_all = (0..people.len()).all(|at| people[at].is_former() || copy.people.contains(&at));
            let is_possible = copy.booking.is_none() || level::allows(self.level, level::PARTIES);
            copy.kept = if is_asked || is_of_all {
                (!is_possible).then_some(Kept::LevelLow)
            } else {
                Some(Kept::OtherParty)
            };
        }
        Ok(copies)
    }

    /// Returns the signed sheets that name a case, each with another case on it that is held or blocked.
    pub(super) fn sheets_of(self, case: &Case) -> Result<Vec<(PersonalCopy, Option<String>)>, StorageError> {
        let mut sheets = Vec::new();
        for holder in case.copies().holders.into_iter().filter(|holder| holder.kind == Kind::Transfer) {
            let Some(register) = self.snapshot.entity::<Transfer>(&holder.id)?.map(|read| read.value) else {
                continue;
            };
            let (own, others): (Vec<_>, Vec<_>) =
                register.lines().into_iter().partition(|line| line.case == case.id());
            if own.is_empty() || register.head().handed.is_none() || register.print().is_none() {
                continue;
            }
            let mut held = None;
            for line in &others {
                if self
                    .snapshot
                    .entity::<Case>(&line.case)?
                    .is_some_and(|other| other.value.restrictions().suspends_term())
                {
                    held = Some(line.case.clone());
                }
            }
            let kept = others
                .iter()
                .any(|line| register.head().keeping.cases.contains(&line.case))
                .then_some(Kept::Held);
            sheets.push((PersonalCopy { kept, ..PersonalCopy::new(holder, register.office()) }, held));
        }
        Ok(sheets)
    }
}
