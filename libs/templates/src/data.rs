//! What templates are given. Every field is always there; what is not known is an empty text. Days are written `25.12.2026`,
//! moments `25.12.2026 14:05`, in the office's time. Templates of regions rest on these names: they only grow.

use serde::Serialize;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Office {
    pub name: String,
    pub address: String,
}

/// Who did something at a window.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Act {
    /// A moment.
    pub at: String,
    pub officer: String,
    pub post: String,
    pub window: String,
}

/// A ticket of the queue.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Ticket {
    pub office: Office,
    pub number: String,
    /// The service, or the purpose of the visit.
    pub service: String,
    /// A moment.
    pub taken_at: String,
    /// How many wait before it, or where it is awaited, in words.
    pub ahead: String,
    /// The visitor chose English.
    pub english: bool,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Service {
    pub code: String,
    pub name: String,
    pub authority: String,
    /// How long it takes, in words.
    pub term: String,
    /// The act and clause that the term rests on.
    pub act: String,
    /// The term could not be checked against its act.
    pub term_estimated: bool,
}

/// What a visitor takes home from a consultation.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Consultation {
    pub office: Office,
    pub number: String,
    pub printed: Act,
    /// Empty for advice without a service.
    pub service: Service,
    pub documents: Vec<Needed>,
    pub note: String,
}

/// A document that a service asks for.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Needed {
    pub name: String,
    /// Original or copy, in words.
    pub form: String,
    /// Whether it must be brought, in words.
    pub need: String,
}

/// A person or an organisation.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Party {
    pub name: String,
    pub birth_date: String,
    pub birth_place: String,
    /// Kind, series, number, when and by whom it was issued.
    pub identity: String,
    pub snils: String,
    pub inn: String,
    /// ОГРН, ОГРНИП, or a foreign registration number.
    pub ogrn: String,
    pub address: String,
    pub phone: String,
    pub email: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Applicant {
    /// Whose service it is.
    #[serde(flatten)]
    pub party: Party,
    /// Who acts for them; its name is empty when nobody does.
    pub representative: Party,
    /// By what right: a power of attorney, a position.
    pub acts_by: String,
    /// The name of who stands at the window.
    pub signs: String,
}

/// A document that was taken in.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Document {
    pub name: String,
    pub reference: String,
    /// Original or copy, in words.
    pub form: String,
    pub sheets: u32,
    /// The moment, if it came after the acceptance.
    pub added_at: String,
}

/// What the authority answered.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Outcome {
    /// A result or a refusal, in words.
    pub name: String,
    /// Its number and date.
    pub reference: String,
    /// Of a refusal.
    pub reason: String,
}

/// The electronic document that a paper copy is made of.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Original {
    pub name: String,
    /// It is an extract from an authority's information system.
    pub extract: bool,
    /// Of its bytes, in hex.
    pub sha256: String,
    /// Addresses of the pictures of its pages.
    pub pages: Vec<String>,
    /// What it says, where it is a text.
    pub text: String,
    /// Of the certificate that it was signed with, as the officer read them: whose it is, its serial number, its validity.
    pub signer: String,
    pub certificate: String,
    pub valid: String,
}

/// All forms of a case are given the same.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Case {
    pub office: Office,
    /// Digits; empty before acceptance.
    pub number: String,
    /// With the number it opens the page at `status_address`.
    pub code: String,
    pub status_address: String,
    pub service: Service,
    pub applicants: Vec<Applicant>,
    pub documents: Vec<Document>,
    /// Names of required documents that were not brought.
    pub missing: Vec<String>,
    /// The day on which the result is due.
    pub ready_by: String,
    pub accepted: Act,
    pub issued: Act,
    pub printed: Act,
    pub outcome: Outcome,
    /// Name and identity document of who took the result.
    pub received_by: String,
    /// What the officer added when printing.
    pub note: String,
    /// Of a paper copy only.
    pub original: Original,
}

/// A register of cases that go to an authority, or of results that nobody came for.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Register {
    pub number: String,
    pub date: String,
    pub office: Office,
    pub authority: String,
    /// Empty where its cases are of several.
    pub service: String,
    pub officer: String,
    pub note: String,
    /// Up to 500 fit a sheet.
    pub rows: Vec<RegisterRow>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct RegisterRow {
    /// Of the case, in digits.
    pub number: String,
    pub applicant: String,
    pub address: String,
    pub contacts: String,
    pub service: String,
    /// What its set holds, in words.
    pub documents: String,
    pub note: String,
}

/// A document by which a charge of GIS GMP is paid. Sums are written `1 300,00 руб.`.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Payment {
    pub office: Office,
    /// Of the case.
    pub number: String,
    pub printed: Act,
    /// A moment: when GIS GMP said so.
    pub known_at: String,
    /// The charge came from a test environment.
    pub test: bool,
    pub uin: String,
    /// The day of the charge.
    pub date: String,
    pub amount: String,
    pub to_pay: String,
    pub purpose: String,
    pub kbk: String,
    pub oktmo: String,
    pub payer: Payer,
    pub payee: Payee,
    /// For the filter `payment_qr`.
    pub code: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Payer {
    /// As GIS GMP knows them.
    pub id: String,
    pub name: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Payee {
    pub name: String,
    pub inn: String,
    pub kpp: String,
    pub account: String,
    pub bank: String,
    pub bik: String,
    pub correspondent_account: String,
}
