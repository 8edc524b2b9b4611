//! Prefills data requests from a case, and determines which requests the case needs (R-C5).

use super::{DataKind, KindsModule, Proposal, payers};
use crate::{
    case::{Case, Step},
    catalogue::{Catalogue, DocumentKind, Text},
    directory::Directory,
    people::{Applicant, BirthDate, Contact, IdentityDocument, PersonName, PostalAddress, Sex},
    time::{local_date, plus_days},
};
use okno_application::countries::STATELESS;
use std::collections::BTreeMap;

/// The fill source for the officer's СНИЛС, which only an administrator can set.
pub(super) const OFFICER_SNILS: &str = "officer.snils";

const SOURCES: [&str; 33] = [
    "applicant.name",
    "applicant.last_name",
    "applicant.first_name",
    "applicant.middle_name",
    "applicant.birth_date",
    "applicant.birth_place",
    "applicant.sex",
    "applicant.citizenship",
    "applicant.snils",
    "applicant.inn",
    "applicant.kpp",
    "applicant.ogrn",
    "applicant.phone",
    "applicant.email",
    "applicant.address",
    "applicant.document.kind",
    "applicant.document.series",
    "applicant.document.number",
    "applicant.document.issued_on",
    "applicant.document.issued_by",
    "applicant.document.issuer_code",
    "applicant.payers",
    "case.id",
    "case.number",
    "case.service",
    "case.service_name",
    "case.accepted_on",
    "case.result",
    "office.code",
    "office.name",
    "officer.id",
    "officer.name",
    OFFICER_SNILS,
];

/// Returns true if `fill` is a source, or several between commas.
pub(super) fn is_known(fill: &str) -> bool {
    fill.split(',').all(|source| is_source(source.trim()))
}

fn is_source(fill: &str) -> bool {
    let is_address_part = |name| PostalAddress::default().parts().iter().any(|(own, _)| *own == name);
    SOURCES.contains(&fill)
        || fill.strip_prefix("applicant.address.").is_some_and(is_address_part)
        || fill.strip_prefix("answers.").is_some_and(|path| !path.is_empty())
        || days_ago(fill).is_some()
}

fn days_ago(fill: &str) -> Option<u16> {
    match fill.strip_prefix("today")? {
        "" => Some(0),
        days => days.strip_prefix('-')?.parse().ok(),
    }
}

/// The context from which a request's fields are prefilled.
#[derive(Debug, Clone, Copy)]
pub struct FillContext<'a> {
    pub case: &'a Case,
    pub case_id: &'a str,
    /// The index of the applicant that the request is about, from 0.
    pub applicant: usize,
    /// The id of the requesting officer.
    pub officer: &'a str,
    /// The officer's СНИЛС as entered by an administrator. Empty if there is none.
    pub officer_snils: &'a str,
    pub now_ms: i64,
    pub catalogue: &'a Catalogue,
    pub directory: &'a Directory,
    /// The case's answers by path, for the sources `answers.<path>`.
    pub answers: &'a BTreeMap<String, String>,
}

/// A data request that a case can make.
#[derive(Debug, Clone)]
pub struct Offer<'a> {
    pub module: &'a KindsModule,
    pub kind: &'a DataKind,
    /// The index of the applicant that the request is about, from 0.
    pub applicant: usize,
    /// The reason the request is needed, or `None` if it is merely available.
    pub reason: Option<&'a Text>,
}

/// The data of an applicant of any kind, flattened for prefilling.
#[derive(Default)]
struct ApplicantData<'a> {
    name: Option<&'a PersonName>,
    born: Option<BirthDate>,
    sex: Option<Sex>,
    birth_place: &'a str,
    citizenship: &'a str,
    snils: &'a str,
    inn: &'a str,
    kpp: &'a str,
    ogrn: &'a str,
    document: Option<&'a IdentityDocument>,
    contact: Option<&'a Contact>,
}

fn known(applicant: &Applicant) -> ApplicantData<'_> {
    match applicant {
        Applicant::Person(one) => ApplicantData {
            name: Some(&one.name),
            born: one.birth_date,
            birth_place: &one.birth_place,
            sex: one.sex,
            citizenship: "RUS",
            snils: &one.snils,
            inn: &one.inn,
            document: one.identity.as_ref(),
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::ForeignPerson(one) => ApplicantData {
            name: Some(&one.name),
            born: one.birth_date,
            birth_place: &one.birth_place,
            sex: one.sex,
            citizenship: if one.citizenship.is_empty() { STATELESS } else { &one.citizenship },
            snils: &one.snils,
            document: one.identity.as_ref(),
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::SoleTrader(one) => ApplicantData {
            name: Some(&one.name),
            inn: &one.inn,
            ogrn: &one.ogrnip,
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::LegalEntity(one) => ApplicantData {
            inn: &one.inn,
            kpp: &one.kpp,
            ogrn: &one.ogrn,
            contact: Some(&one.contact),
            ..ApplicantData::default()
        },
        Applicant::ForeignEntityRepresentative(one) => {
            ApplicantData { contact: Some(&one.contact), ..ApplicantData::default() }
        }
        Applicant::AuthorisedRepresentative(_) => ApplicantData::default(),
    }
}

/// Returns the value of the source `applicant.<what>`. A representative gives the principal's.
pub fn of_applicant(applicant: &Applicant, what: &str) -> Option<String> {
    let applicant = match applicant {
        Applicant::AuthorisedRepresentative(one) => &one.principal,
        own => own,
    };
    let known = known(applicant);
    Some(match what {
        "name" => applicant.display_name(),
        "last_name" => known.name?.last_name.clone(),
        "first_name" => known.name?.first_name.clone(),
        "middle_name" => known.name?.middle_name.clone(),
        "birth_date" => known.born?.to_string(),
        "birth_place" => known.birth_place.to_owned(),
        "citizenship" => known.citizenship.to_owned(),
        "snils" => known.snils.to_owned(),
        "inn" => known.inn.to_owned(),
        "kpp" => known.kpp.to_owned(),
        "ogrn" => known.ogrn.to_owned(),
        "phone" => known.contact?.phone.clone(),
        "email" => known.contact?.email.clone(),
        "address" => known.contact?.address.clone(),
        "document.kind" => known.document?.kind.clone(),
        "document.series" => known.document?.series.clone(),
        "document.number" => known.document?.number.clone(),
        "document.issued_on" => known.document?.issued_on?.to_string(),
        "document.issued_by" => known.document?.issued_by.clone(),
        "document.issuer_code" => known.document?.issuer_code.clone(),
        "sex" => known.sex?.name().to_owned(),
        "payers" => payers::of(applicant),
        _ => {
            let (name, address) = (what.strip_prefix("address.")?, known.contact?.address_parts.as_ref()?);
            address.parts().into_iter().find(|(own, _)| *own == name)?.1.to_owned()
        }
    })
}

impl<'a> FillContext<'a> {
    /// Returns the value of the first source in `fill` that has one.
    pub(super) fn source_value(&self, fill: &str) -> Option<String> {
        fill.split(',').filter_map(|source| self.value_of(source.trim())).find(|value| !value.is_empty())
    }

    /// Returns true if `detail` is a source such as `applicant.snils`, and the applicant at this index lacks it.
    fn lacks(&self, applicant: usize, detail: &str) -> bool {
        detail.starts_with("applicant.")
            && is_source(detail)
            && Self { applicant, ..*self }.source_value(detail).is_none()
    }

    fn value_of(&self, fill: &str) -> Option<String> {
        if let Some(what) = fill.strip_prefix("applicant.") {
            return of_applicant(self.case.applicants().nth(self.applicant)?, what);
        }
        if let Some(path) = fill.strip_prefix("answers.") {
            return self.answers.get(path).cloned();
        }
        let head = self.case.head();
        let office = self.directory.office(&head.office);
        Some(match fill {
            "case.id" => self.case_id.to_owned(),
            "case.number" => head.public_number()?.to_string(),
            "case.service" => head.service.clone(),
            "case.service_name" => self.case.service(self.catalogue)?.name.ru.clone(),
            "case.accepted_on" => head.due.as_ref()?.accepted_on.to_string(),
            "case.result" => self.case.steps().find_map(|record| match &record.step {
                Step::ReceiveResult { reference, .. }
                | Step::ReceiveRefusal { reference, .. }
                | Step::RegisterResult { reference, .. } => Some(reference.clone()),
                _ => None,
            })?,
            "office.code" => head.office.clone(),
            "office.name" => office?.name.clone(),
            "officer.id" => self.officer.to_owned(),
            OFFICER_SNILS => self.officer_snils.to_owned(),
            "officer.name" => self.directory.person(self.officer)?.name.clone(),
            _ => {
                let today = local_date(self.now_ms, office.map_or(0, |office| office.utc_offset_minutes));
                plus_days(today, -i32::from(days_ago(fill)?)).to_string()
            }
        })
    }

    /// Returns all requests that the case can make, the needed ones first. A kind that uses no applicant data
    /// is offered once, and any other once per matching applicant.
    pub fn offers(&self) -> Vec<Offer<'a>> {
        let (case, service) = (self.case, &self.case.head().service);
        let wanted: Vec<_> = wanted(case, self.catalogue).collect();
        let mut offers = Vec::new();
        for (module, kind) in self.catalogue.data_kinds().filter(|(_, kind)| kind.desk) {
            let personal = kind.fields.iter().any(|field| field.fill.starts_with("applicant."));
            let receivers = case.applicants().map(Applicant::receiver_kind).enumerate();
            let suited = receivers.filter(|(_, receiver)| kind.scope.holds(service, *receiver));
            let mut own: Vec<_> = suited
                .map(|(applicant, receiver)| {
                    let holds = |one: &&Proposal| {
                        one.scope.holds(service, receiver)
                            && (one.documents.is_empty()
                                || wanted.iter().any(|document| one.documents.contains(&document.code))
                                || one.documents.iter().any(|detail| self.lacks(applicant, detail)))
                    };
                    Offer {
                        module,
                        kind,
                        applicant,
                        reason: kind.proposals.iter().find(holds).map(|one| &one.reason),
                    }
                })
                .collect();
            if !personal {
                own.sort_by_key(|offer| offer.reason.is_none());
                own.truncate(1);
            }
            offers.append(&mut own);
        }
        offers.sort_by_key(|offer| offer.reason.is_none());
        offers
    }
}

/// Returns the service's interagency documents that the applicant has not supplied.
fn wanted<'a>(case: &'a Case, catalogue: &'a Catalogue) -> impl Iterator<Item = &'a DocumentKind> {
    let all = case.service(catalogue).into_iter().flat_map(|service| service.interagency_documents());
    all.filter(|document| case.documents().all(|supplied| supplied.kind != document.code))
}

/// Returns the missing interagency documents that none of the offers provides. An officer must request them
/// by other means.
pub fn not_offered<'a>(
    case: &'a Case,
    catalogue: &'a Catalogue,
    offers: &[Offer<'_>],
) -> Vec<&'a DocumentKind> {
    let proposals =
        || offers.iter().filter(|offer| offer.reason.is_some()).flat_map(|offer| &offer.kind.proposals);
    wanted(case, catalogue)
        .filter(|document| !proposals().any(|one| one.documents.contains(&document.code)))
        .collect()
}

impl DataKind {
    /// Returns the prefilled field values, formatted for display. Values that a field would reject are
    /// omitted, such as a person's ИНН where a company's is required.
    pub fn filled(&self, filling: &FillContext<'_>) -> BTreeMap<String, String> {
        let mut filled = BTreeMap::new();
        for field in &self.fields {
            let texts = filling.source_value(&field.fill).into_iter().chain([field.default.clone()]);
            let value = texts.filter(|text| !text.is_empty()).find_map(|text| field.holds.read(&text).ok());
            filled.extend(value.map(|value| (field.name.clone(), field.holds.written(&value))));
        }
        if let Some(first) = self.one_of.iter().find(|name| filled.contains_key(*name)) {
            filled.retain(|name, _| name == first || !self.one_of.contains(name));
        }
        filled
    }
}
