//! The data passed to templates. Every field is always present, and an unknown value is an empty string.
//! Dates are formatted as `25.12.2026` and times as `25.12.2026 14:05`, in the office's time zone. Regions'
//! templates depend on these field names, so fields may be added but never renamed or removed.

use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Office {
    pub name: String,
    pub address: String,
    /// The telephone number for applicants. It may be empty, like the legal details.
    pub phone: String,
    pub legal_name: String,
    pub inn: String,
    pub ogrn: String,
}

/// The legal entity that is the operator of personal data. Every field is empty until the region names it.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Operator {
    pub name: String,
    pub address: String,
    pub inn: String,
    /// The name and address of whoever processes the data on the operator's behalf.
    pub processor: String,
}

/// The time, officer and window of an action, such as accepting a case.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Act {
    /// The date and time of the action.
    pub at: String,
    pub officer: String,
    pub post: String,
    pub window: String,
}

/// The data of a queue ticket.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Ticket {
    pub office: Office,
    pub number: String,
    /// The service, or the purpose of the visit.
    pub service: String,
    /// The date and time at which the ticket was taken.
    pub taken_at: String,
    /// A phrase that says how many visitors are ahead, or where this one is expected.
    pub ahead: String,
    /// A phrase that says how long the visitor is expected to wait. Empty if that is unknown.
    pub wait: String,
    /// The address of the page with the ticket's place in the queue, for the `qr` filter. It may be empty.
    pub place_url: String,
    /// True if the visitor chose English.
    pub english: bool,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Service {
    pub code: String,
    pub name: String,
    pub authority: String,
    /// The service's processing time, as a phrase.
    pub term: String,
    /// The legal act and clause that set the processing time.
    pub act: String,
    /// True if the processing time could not be verified against that act.
    pub term_estimated: bool,
    /// The authority's department that receives the cases.
    pub department: String,
}

/// The data of the memo that a visitor gets after a consultation.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Consultation {
    pub office: Office,
    pub number: String,
    pub printed: Act,
    /// The service discussed. Its fields are empty for general advice.
    pub service: Service,
    pub documents: Vec<RequiredDocument>,
    /// The usual fee, and then the sums that may replace it. It is empty if the service lists no fee.
    pub fees: Vec<Price>,
    pub note: String,
}

/// A sum that a service may cost.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Price {
    /// The name of the fee, or the circumstance in which this sum replaces it.
    pub name: String,
    /// The sum, formatted as `1 300,00 руб.`, or a phrase.
    pub amount: String,
}

/// A document that a service requires.
#[derive(Debug, Clone, Default, Serialize)]
pub struct RequiredDocument {
    pub name: String,
    /// A phrase that says whether an original or a copy is needed.
    pub form: String,
    /// A phrase that says whether the applicant must bring the document.
    pub need: String,
}

/// A person or an organisation.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Party {
    pub name: String,
    pub birth_date: String,
    pub birth_place: String,
    /// The identity document: its kind, series, number, date of issue and issuer.
    pub identity: String,
    pub snils: String,
    pub inn: String,
    /// ОГРН, ОГРНИП, or a foreign registration number.
    pub ogrn: String,
    pub kpp: String,
    pub address: String,
    pub phone: String,
    pub email: String,
    /// The parts of a person's name.
    pub surname: String,
    pub given_name: String,
    pub patronymic: String,
    /// The word «мужской» or «женский».
    pub sex: String,
    /// The parts of `identity`.
    pub document: IdentityDocument,
    /// The parts of `address`, if it was entered in parts.
    pub address_parts: Address,
    /// The fields that came after feature level 9, by name.
    #[serde(flatten)]
    pub later: std::collections::BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct IdentityDocument {
    pub kind: String,
    pub series: String,
    pub number: String,
    pub issued_on: String,
    pub issued_by: String,
    /// The code of the issuing office.
    pub issuer_code: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Address {
    pub postcode: String,
    pub region: String,
    pub district: String,
    pub locality: String,
    pub street: String,
    pub house: String,
    pub building: String,
    pub flat: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Applicant {
    /// The person or organisation that receives the service.
    #[serde(flatten)]
    pub party: Party,
    /// The applicant's representative. The name is empty if there is none.
    pub representative: Party,
    /// The basis of the representative's authority, such as a power of attorney or a position.
    pub acts_by: String,
    /// The name of the person who is at the window and signs.
    pub signs: String,
    /// The name and the code of the party's role. They are empty if the service has no roles.
    pub role: String,
    pub role_code: String,
}

/// A document accepted from the applicant.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Document {
    pub name: String,
    pub reference: String,
    /// A phrase that says whether it is an original or a copy.
    pub form: String,
    pub sheets: u32,
    /// The date and time at which the document was added, if that was after the case's acceptance.
    pub added_at: String,
    /// The employee who took the document, if that was after the case's acceptance.
    pub added_by: String,
    /// True if the applicant only showed the document and took it back.
    pub returned: bool,
    /// True for the application itself, which is no attachment.
    pub is_application: bool,
}

/// The authority's decision on a case.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Outcome {
    /// A phrase that says whether the decision is a result or a refusal.
    pub name: String,
    /// The decision's number and date.
    pub reference: String,
    /// The reason for a refusal.
    pub reason: String,
    /// The legal grounds of a refusal, from the service's list.
    pub grounds: Vec<String>,
    /// The part of `reason` that does not repeat the grounds.
    pub explanation: String,
}

/// One line of the answers to the application form.
#[derive(Debug, Clone, Default, Serialize)]
pub struct AnswerLine {
    /// The answer's path, such as `objects.0.area`.
    pub path: String,
    /// The number of groups around the line.
    pub depth: usize,
    pub label: String,
    pub value: String,
    /// True for the heading of a group or a row, which has no value.
    pub heading: bool,
}

/// The fee of a case. Every field is empty if the service is free.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Fee {
    /// The purpose of the payment.
    pub purpose: String,
    /// The sum due after any exemption, formatted as `1 300,00 руб.`.
    pub amount: String,
    pub exemption: String,
    /// The sum that was paid, or empty.
    pub paid: String,
    /// The whole of the payments if other cases share them, or empty.
    pub total: String,
    /// The sum whose refund the payer may apply for, or empty.
    pub refundable: String,
    pub payer: String,
    /// A phrase that says whether the fee is paid.
    pub status: String,
    /// The payment's УИН or the number of its receipt.
    pub reference: String,
    pub payee: Payee,
    pub kbk: String,
    pub oktmo: String,
    /// The payment string to pass to the `payment_qr` filter.
    pub code: String,
}

/// The electronic document of which a paper copy is printed.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Original {
    pub name: String,
    /// True if the document is an extract from an authority's information system.
    pub extract: bool,
    /// The SHA-256 of the document's bytes, in hex.
    pub sha256: String,
    /// The URLs of the images of its pages.
    pub pages: Vec<String>,
    /// The number of files that are embedded in the document, and that the copy does not show.
    pub attachments: u32,
    /// The document's contents, if it is a text.
    pub text: String,
    /// True if everything that is printed has a verified signature.
    pub verified: bool,
    /// The holders of the signing certificates. The next two fields are their serial numbers and validity periods.
    pub signer: String,
    pub certificate: String,
    pub valid: String,
}

/// The data passed to every form that is printed for a case.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Case {
    pub office: Office,
    /// The case number in digits. It is empty before acceptance.
    pub number: String,
    /// The access code that, together with the number, opens the status page at `status_address`.
    pub code: String,
    pub status_address: String,
    pub service: Service,
    pub applicants: Vec<Applicant>,
    pub documents: Vec<Document>,
    /// True if the case was imported. `documents` then has only those added since, and `accepted.at` is a date.
    pub documents_unknown: bool,
    /// The number that an imported case had in the previous system.
    pub old_number: String,
    /// The names of required documents that the applicant did not submit.
    pub missing: Vec<String>,
    /// The last day for bringing them.
    pub missing_until: String,
    /// The originals that the applicant left, and gets back. The form `issue` has those that its hand-out returned.
    pub originals: Vec<String>,
    /// The originals that a hand-out has not returned and that the centre still owes, each with its place, in the form `issue`.
    pub originals_owed: Vec<String>,
    /// The result's documents that have a name or a reference, in the form `issue`.
    pub results: Vec<String>,
    /// The move that the form `papers` confirms.
    pub moved: Moved,
    /// The cases of the batch that the form covers. It is empty for a single case.
    pub batch: Vec<BatchCase>,
    /// The date on which the result is due.
    pub ready_by: String,
    pub accepted: Act,
    pub issued: Act,
    pub printed: Act,
    pub outcome: Outcome,
    /// The name and identity document of the person who collected the result.
    pub received_by: String,
    /// The note that the officer added when printing.
    pub note: String,
    /// The source document. It is filled in only for a paper copy.
    pub original: Original,
    /// The answers to the application form, in the form's order.
    pub answers: Vec<AnswerLine>,
    /// The printed value of each answer by its path. A path without an answer is absent.
    pub answer: BTreeMap<String, String>,
    pub fee: Fee,
    /// True if the authority itself issues the result.
    pub issued_by_authority: bool,
    /// True if the service is done during the visit, so that there is no result to wait for.
    pub on_the_spot: bool,
    /// The name and address of the office that issues the result. It is empty if the accepting office does.
    pub collect_in: String,
    pub operator: Operator,
    /// How long the case is kept after it ends, such as `5 лет`, or `постоянно`. It is empty if no term is set.
    pub retention: String,
}

/// The data of a register of cases transferred to an authority, or of unclaimed results.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Register {
    pub number: String,
    pub date: String,
    pub office: Office,
    pub authority: String,
    /// The service's name, or empty if the cases belong to several services.
    pub service: String,
    pub officer: String,
    pub note: String,
    /// The register's cases. Up to 500 fit within the size limit of a form.
    pub rows: Vec<RegisterRow>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct RegisterRow {
    /// The case number in digits.
    pub number: String,
    pub applicant: String,
    pub address: String,
    pub contacts: String,
    pub service: String,
    /// A description of the documents in the case's set.
    pub documents: String,
    pub note: String,
}

/// The data of a payment document for a GIS GMP charge. Amounts are formatted as `1 300,00 руб.`.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Payment {
    pub office: Office,
    /// The case number.
    pub number: String,
    pub printed: Act,
    /// The date and time at which GIS GMP reported the charge.
    pub known_at: String,
    /// True if the charge came from a test environment.
    pub test: bool,
    pub uin: String,
    /// The date of the charge.
    pub date: String,
    pub amount: String,
    pub to_pay: String,
    pub purpose: String,
    pub kbk: String,
    pub oktmo: String,
    pub payer: Payer,
    pub payee: Payee,
    /// The payment string to pass to the `payment_qr` filter.
    pub code: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Payer {
    /// The payer's identifier in GIS GMP.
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

/// One case of a batch.
#[derive(Debug, Clone, Default, Serialize)]
pub struct BatchCase {
    pub number: String,
    pub code: String,
    /// The cadastral number.
    pub object: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Moved {
    pub direction: String,
    pub papers: Vec<String>,
    /// Who took the papers, or what happened to them.
    pub note: String,
    /// What the authority must correct in a returned result.
    pub misprint: String,
    pub recorded: Act,
}
