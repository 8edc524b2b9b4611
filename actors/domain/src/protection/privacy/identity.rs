//! Follows the members of a case through corrections. A member is a person, or an organisation that applies.

use super::Party;
use crate::{
    limits::APPLICANTS_MAX,
    mutants::{self, Fault},
    people::Applicant,
    typed::name_key,
};

const ORGANISATION: &str = "organisation";

impl Party {
    /// The highest id that derives from a position. Whoever joins the case later has a higher one.
    pub const ORIGINAL_IDS: u32 = 2 * APPLICANTS_MAX as u32;

    pub(super) fn at(position: u8, representative: bool) -> Self {
        Self {
            id: (2 * u32::from(position)).saturating_sub((!representative).into()),
            position,
            representative,
            fields: Vec::new(),
        }
    }

    /// Returns the members among applicants, with the ids that follow from their positions.
    pub fn members<'a>(applicants: impl IntoIterator<Item = &'a Applicant>) -> Vec<Self> {
        let of = |(position, applicant): (u8, &Applicant)| {
            let mut members = Self::of(position, applicant);
            if members.iter().all(|member| member.representative) {
                let (name, number) = (
                    applicant.display_name(),
                    applicant.identifiers().into_iter().next().unwrap_or_default(),
                );
                let fields = [(ORGANISATION, name.clone()), ("name.last_name", name), ("inn", number)];
                members.insert(
                    0,
                    Self {
                        fields: fields.map(|(path, text)| (path.to_owned(), text)).into(),
                        ..Self::at(position, false)
                    },
                );
            }
            members
        };
        (1..).zip(applicants).flat_map(of).collect()
    }

    pub fn is_person(&self) -> bool {
        self.fields.iter().all(|(path, _)| path != ORGANISATION)
    }

    pub const fn is_former(&self) -> bool {
        self.position == 0
    }

    /// Returns true if the case is for this member.
    pub const fn is_applicant(&self) -> bool {
        !self.is_former() && !self.representative
    }

    /// A number counts for nothing if the whole name and another number differ: a clerk has overtyped one person with another.
    fn shares_number(&self, other: &Self) -> bool {
        let differs =
            |path| !self.field(path).is_empty() && !other.field(path).is_empty() && !self.shares(other, path);
        let is_stranger = ["name.last_name", "name.first_name"].into_iter().all(differs)
            && ["snils", "inn", "identity.number", "birth_date"].into_iter().any(differs);
        !is_stranger && self.identifiers().iter().any(|number| other.has_identifier(number))
    }

    fn shares(&self, other: &Self, path: &str) -> bool {
        !self.field(path).is_empty() && name_key(self.field(path)) == name_key(other.field(path))
    }

    /// Returns the paths of the details that two people are unlikely to have in common, and yet have.
    pub fn details_shared_with(&self, other: &Self) -> Vec<&'static str> {
        let own = ["snils", "inn", "identity.number", "birth_date", "contact.phone", "contact.email"];
        own.into_iter().filter(|path| self.shares(other, path)).collect()
    }

    fn shares_name(&self, other: &Self) -> bool {
        name_key(&self.name()) == name_key(&other.name())
    }

    /// Returns true if two descriptions, from one case or from several, are of the same member.
    pub fn is_same(&self, other: &Self) -> bool {
        self.shares_number(other)
            || self.fields == other.fields
            || self.shares_name(other) && self.shares(other, "birth_date") && !self.differs_from(other)
    }

    /// Is like [`Self::is_same`], but stricter. People with numbers must share one, and may differ in only one more detail, as after
    /// the correction of a typo.
    pub(crate) fn is_surely(&self, other: &Self) -> bool {
        if self.identifiers().is_empty() || other.identifiers().is_empty() {
            return self.is_same(other);
        }
        let differs =
            |path| !self.field(path).is_empty() && !other.field(path).is_empty() && !self.shares(other, path);
        let differences = [!self.shares_name(other), differs("birth_date"), differs("snils")];
        self.shares_number(other) && differences.into_iter().filter(|differs| *differs).count() <= 1
    }

    /// Returns true if `new` may be this member's corrected details. If both name and numbers differ, it is somebody else.
    fn resembles(&self, new: &Self) -> bool {
        let lacks_numbers = self.identifiers().is_empty() || new.identifiers().is_empty();
        self.shares_name(new)
            || lacks_numbers
                && ["name.last_name", "name.first_name"].iter().any(|path| self.shares(new, path))
    }

    /// Returns the members after a correction: those of `applicants` with their ids, and then the former ones.
    ///
    /// `ids` may say for each applicant whom it corrects, with 0 for a new member.
    pub fn follow<'a>(
        known: &[Self],
        applicants: impl IntoIterator<Item = &'a Applicant>,
        ids: &[u32],
    ) -> Vec<Self> {
        type Rule<'r> = &'r dyn Fn(&Party, &Party) -> bool;
        let given =
            |new: &Self| ids.get(usize::from(new.position) - 1).copied().filter(|_| !new.representative);
        let rules: [Rule<'_>; 7] = [
            &|old, new| mutants::is_active(Fault::MatchByPosition) && old.position == new.position,
            &|old, new| given(new) == Some(old.id),
            &|old, new| old.shares_name(new) && old.is_same(new) && !old.differs_from(new),
            &|old, new| given(new).is_none() && old.shares_number(new),
            // A client cannot name the id of a former member, who may return under another surname.
            &|old, new| {
                old.is_former()
                    && old.shares_number(new)
                    && old.shares(new, "name.first_name")
                    && !old.differs_from(new)
            },
            &|old, new| {
                given(new).is_none()
                    && (old.is_same(new) || old.shares_name(new) && old.shares(new, "birth_date"))
            },
            &|old, new| given(new).is_none() && old.position == new.position && old.resembles(new),
        ];
        let (mut left, mut members) = (known.to_vec(), Self::members(applicants));
        members.iter_mut().for_each(|new| new.id = 0);
        for (rule, in_place) in rules.into_iter().flat_map(|rule| [(rule, true), (rule, false)]) {
            for new in members.iter_mut().filter(|new| new.id == 0) {
                let fits = |old: &Self| {
                    old.representative == new.representative
                        && (!in_place || old.position == new.position)
                        && rule(old, new)
                };
                if let Some(at) = left.iter().position(fits) {
                    new.id = left.remove(at).id;
                }
            }
        }
        (Self::next_id(known)..)
            .zip(members.iter_mut().filter(|new| new.id == 0))
            .for_each(|(id, new)| new.id = id);
        members.extend(left.into_iter().map(|old| Self { position: 0, ..old }));
        members
    }

    pub(crate) fn next_id(known: &[Self]) -> u32 {
        known.iter().map(|old| old.id).fold(Self::ORIGINAL_IDS, u32::max) + 1
    }
}
