//! What stays of an erased record, and the notice of its erasure.

use crate::{
    ids::{Principal, TicketRef},
    kind::Kind,
    rows::{self, Row},
};
use serde::{Deserialize, Serialize};

/// Why a record is erased.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ground {
    /// Its retention term is over.
    Term,
    /// A person asked for it.
    Request,
    /// It had been erased before the cluster was restored to an earlier moment.
    Restore,
}

impl Ground {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Term => "term",
            Self::Request => "request",
            Self::Restore => "restore",
        }
    }
}

/// A category of destroyed data, as an act of destruction lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Category {
    /// Names, with dates and places of birth.
    Name,
    IdentityDocument,
    /// СНИЛС, ИНН and registration numbers.
    Identifiers,
    /// Addresses and telephone numbers.
    Contacts,
    /// The answers to an application form, the text of a complaint, or the values of an entry.
    Statement,
    /// The list of documents and the notes about them.
    Documents,
    /// Scans, printed forms and signatures.
    Files,
    /// Requests to authorities and their answers.
    Correspondence,
}

impl Category {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::IdentityDocument => "identity-document",
            Self::Identifiers => "identifiers",
            Self::Contacts => "contacts",
            Self::Statement => "statement",
            Self::Documents => "documents",
            Self::Files => "files",
            Self::Correspondence => "correspondence",
        }
    }

    pub const fn text_ru(self) -> &'static str {
        match self {
            Self::Name => "фамилия, имя, отчество, дата и место рождения",
            Self::IdentityDocument => "данные документа, удостоверяющего личность",
            Self::Identifiers => "СНИЛС, ИНН, регистрационные номера",
            Self::Contacts => "адрес, телефон, электронная почта",
            Self::Statement => "сведения из заявления, жалобы или записи реестра",
            Self::Documents => "сведения о представленных документах",
            Self::Files => "электронные образы документов и печатные формы",
            Self::Correspondence => "межведомственные запросы и ответы",
        }
    }
}

/// What describes a record without its personal data.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Summary {
    /// The number by which people knew the record. It is empty if the record had none.
    pub number: String,
    pub office: String,
    /// The code of a case's service or of an entry's register. It is empty for a complaint.
    pub service: String,
    pub categories: Vec<Category>,
}

/// What stays of an erased record. Read it with [`crate::entity::Entity::tombstone`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub record: Summary,
    pub act: String,
    pub ground: Ground,
    pub reason: String,
    pub at_ms: i64,
    pub by: Principal,
}

impl Tombstone {
    /// Returns the index rows of the part [`PART`] of a record of `kind`.
    pub(crate) fn rows(&self, kind: Kind) -> Vec<Row> {
        let Summary { number, service, .. } = &self.record;
        let scope = match kind {
            Kind::Case => Some(""),
            Kind::Entry => Some(service.as_str()),
            _ => None,
        };
        let by_number =
            scope.filter(|_| !number.is_empty()).map(|scope| rows::erased_by_number(scope, number));
        [rows::erased()].into_iter().chain(by_number).collect()
    }
}

/// Tells an entity that a case was erased, so that it deletes what it holds of that case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub case: String,
    pub ground: Ground,
    /// The ticket from which the case was opened.
    pub ticket: Option<TicketRef>,
}
