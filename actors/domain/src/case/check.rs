//! Validates the input of a case. Size limits apply to every caller. An invalid applicant identifier is
//! refused if an officer typed it, but only produces a warning if it came from an external system, because
//! official samples of such systems fail their own check digits.

use super::{parties, types::APPLICANTS_MAX};
use crate::{
    catalogue::{ReceiverKind, Service},
    entity::{Context, Origin, Refusal},
    people::{
        Applicant, AuthorisedRepresentative, Contact, IdentityDocument, PersonName, PowerOfAttorney,
        RepresentationBasis,
    },
    refusal::{APPLICANT_INVALID, FIELD_INVALID, RECEIVER_NOT_ELIGIBLE, REPRESENTATIVE_NOT_ALLOWED, refuse},
    time::local_date,
    typed,
    validators::{self, Check, expect_len},
};
use jiff::{Span, civil::Date};
use std::sync::Arc;

/// The maximum length of names, addresses and references, in characters.
pub(super) const LINE_MAX: usize = 300;
/// The maximum length of notes, reasons and answers, in characters.
pub(super) const TEXT_MAX: usize = 4_000;
/// The maximum length of codes, in characters.
pub(super) const CODE_MAX: usize = 64;
/// The maximum number of sheets in one document, about a box of files. A larger number is treated as a typo.
pub(super) const SHEETS_MAX: u32 = 10_000;
/// The maximum number of validation errors reported at once, enough to fix a form in one pass.
const ERRORS_MAX: usize = 32;
/// The maximum plausible age of a person or of their documents, in years.
const LIFE_YEARS: i32 = 130;
/// The age from which citizens have a passport.
const PASSPORT_YEARS: i32 = 14;
/// The age of majority.
const ADULT_YEARS: i32 = 18;
/// The kind of a document that the catalogue does not list. The document's note describes it.
const OTHER: &str = "other";
/// The maximum number of known document kinds listed in a warning.
const KINDS_LISTED: usize = 20;

/// A validation error: a field path and what was expected there.
type FieldError = (String, String);

/// Returns the office's current local date.
pub(super) fn today(office: &str, context: &Context<'_>) -> Date {
    let office = context.directory.office(office);
    local_date(context.now_ms, office.map_or(0, |office| office.utc_offset_minutes))
}

/// Resolves a typed document kind to the service's code for it. If none matches, returns the text unchanged
/// with a warning.
pub(super) fn document_kind(kind: &str, service: Option<&Service>) -> (String, Vec<String>) {
    let Some(service) = service else { return (kind.to_owned(), Vec::new()) };
    let codes: Vec<&str> = service.documents.iter().map(|known| known.code.as_str()).chain([OTHER]).collect();
    let name = typed::name_key(kind);
    let is_named = |known: &&crate::catalogue::DocumentKind| {
        [&known.name.ru, &known.name.en].into_iter().any(|one| typed::name_key(one) == name)
    };
    let named = || service.documents.iter().find(is_named).map(|known| known.code.as_str());
    if let Some(meant) = typed::resolve(kind, codes.iter().copied()).or_else(named) {
        return (meant.to_owned(), Vec::new());
    }
    let near = typed::nearest(kind, codes.iter().copied());
    let near = near.map_or_else(String::new, |near| format!("perhaps {near}; "));
    let known = codes[..codes.len().min(KINDS_LISTED)].join(", ");
    (kind.to_owned(), vec![format!("DOCUMENT_KIND_UNKNOWN {kind}: {near}the service knows {known}")])
}

/// Validates the applicants. Errors cause a refusal if an officer typed the data, and are returned as
/// warnings if it came from an external system. `today` is the date at the office that opens the case.
pub(super) fn applicants(
    applicants: &[Arc<Applicant>],
    service: &Service,
    origin: &Origin,
    today: Date,
) -> Result<Vec<String>, Refusal> {
    if applicants.is_empty() || applicants.len() > APPLICANTS_MAX {
        return Err(refuse(FIELD_INVALID).with("applicants", format!("1 to {APPLICANTS_MAX}")));
    }
    let mut errors = FieldErrors::on(today);
    for (n, applicant) in applicants.iter().enumerate() {
        let path = format!("applicants[{n}]");
        if let Applicant::AuthorisedRepresentative(representative) = applicant.as_ref() {
            if matches!(*representative.principal, Applicant::AuthorisedRepresentative(_)) {
                return Err(refuse(APPLICANT_INVALID)
                    .with(format!("{path}.principal"), "not an authorised representative again"));
            }
            expect_represented(applicant, service)?;
        }
        if !service.receives(applicant.receiver_kind()) {
            let receivers: Vec<_> = service.receivers.iter().map(|kind| kind.name()).collect();
            return Err(refuse(RECEIVER_NOT_ELIGIBLE)
                .with(path, applicant.receiver_kind().name())
                .with("receivers", receivers.join(", ")));
        }
        errors.applicant(&path, applicant)?;
    }
    parties::expect_known_roles(applicants, service)?;
    errors.finish(origin)
}

/// Refuses an attorney where the service requires the applicant in person. A parent, guardian or director acts
/// by law, so the service cannot exclude them.
pub(super) fn expect_represented(applicant: &Applicant, service: &Service) -> Result<(), Refusal> {
    match applicant {
        Applicant::AuthorisedRepresentative(one)
            if one.basis == RepresentationBasis::Attorney && !service.representative =>
        {
            Err(refuse(REPRESENTATIVE_NOT_ALLOWED).with("service", service.code.clone()))
        }
        _ => Ok(()),
    }
}

/// Returns whether the applicant is under age, or `None` if there is no possible date of birth.
pub(super) fn is_minor(applicant: &Applicant, today: Date) -> Option<bool> {
    let born = applicant.birth_date().filter(|born| *born <= today)?;
    Some(years_after(born, ADULT_YEARS) > today)
}

/// Validates the code of a passport's issuing office.
fn issuer_code(text: &str) -> Check {
    let is_three = |part: &str| part.len() == 3 && part.bytes().all(|byte| byte.is_ascii_digit());
    match text.split_once('-') {
        Some((region, office)) if is_three(region) && is_three(office) => Ok(()),
        _ if text.len() == 6 && text.bytes().all(|byte| byte.is_ascii_digit()) => Ok(()),
        _ => Err("six digits, such as 770-001"),
    }
}

/// Validates corrected applicants, refusing on errors. An error in an unchanged field that was accepted from
/// an external system remains a warning, so it does not block other corrections.
pub(super) fn corrected(
    before: &[Arc<Applicant>],
    after: &[Arc<Applicant>],
    today: Date,
) -> Result<Vec<String>, Refusal> {
    let (mut invalid, mut unchanged) = (FieldErrors::on(today), FieldErrors::on(today));
    for (n, (before, after)) in before.iter().zip(after).enumerate() {
        let path = format!("applicants[{n}]");
        let (mut known, mut found) = (FieldErrors::on(today), FieldErrors::on(today));
        // Collect the errors that the old data already had. The call itself fails only for overlong values,
        // which stored data cannot contain.
        let _ = known.applicant(&path, before);
        found.applicant(&path, after)?;
        let changed: Vec<_> = before
            .fields()
            .into_iter()
            .zip(after.fields())
            .filter(|(before, after)| before != after)
            .map(|(_, (field, _))| format!("{path}.{field}"))
            .collect();
        for error in found.all {
            let as_before = known.all.contains(&error) && !changed.contains(&error.0);
            if as_before { &mut unchanged } else { &mut invalid }.all.push(error);
        }
    }
    invalid.refuse().map(|()| unchanged.into_warnings())
}

/// Adds a positive or negative number of years to a date.
fn years_after(day: Date, years: i32) -> Date {
    day.saturating_add(Span::new().years(years))
}

/// Refuses a required text that is blank or longer than `max` characters.
pub(super) fn required(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(refuse(FIELD_INVALID).with(field, "not empty"));
    }
    expect_len(field, text, max)
}

struct FieldErrors {
    today: Date,
    all: Vec<FieldError>,
}

impl FieldErrors {
    const fn on(today: Date) -> Self {
        Self { today, all: Vec::new() }
    }

    fn finish(self, origin: &Origin) -> Result<Vec<String>, Refusal> {
        match origin.principal.kind.as_str() {
            "connector" | "portal" => Ok(self.into_warnings()),
            _ => self.refuse().map(|()| Vec::new()),
        }
    }

    fn into_warnings(self) -> Vec<String> {
        let errors = self.all.into_iter().take(ERRORS_MAX);
        errors.map(|(field, expected)| format!("FIELD_INVALID {field}: {expected}")).collect()
    }

    fn refuse(self) -> Result<(), Refusal> {
        let mut refusal = refuse(APPLICANT_INVALID);
        refusal.details.extend(self.all.into_iter().take(ERRORS_MAX));
        if refusal.details.is_empty() { Ok(()) } else { Err(refusal) }
    }

    fn add(&mut self, path: &str, field: &str, expected: &str) {
        self.all.push((format!("{path}.{field}"), expected.to_owned()));
    }

    /// Validates an optional identifier.
    fn number(
        &mut self,
        path: &str,
        field: &str,
        text: &str,
        check: fn(&str) -> Check,
    ) -> Result<(), Refusal> {
        expect_len(&format!("{path}.{field}"), text, CODE_MAX)?;
        if !text.is_empty()
            && let Err(expected) = check(text)
        {
            self.add(path, field, expected);
        }
        Ok(())
    }

    /// Validates a required identifier.
    fn needed(
        &mut self,
        path: &str,
        field: &str,
        text: &str,
        check: fn(&str) -> Check,
    ) -> Result<(), Refusal> {
        if text.is_empty() {
            self.add(path, field, "not empty");
        }
        self.number(path, field, text, check)
    }

    fn applicant(&mut self, path: &str, applicant: &Applicant) -> Result<(), Refusal> {
        match applicant {
            Applicant::Person(person) => {
                self.name(path, "name", &person.name)?;
                self.number(path, "snils", &person.snils, validators::snils)?;
                self.number(path, "inn", &person.inn, validators::inn_of_person)?;
                self.birth(path, person.birth_date);
                self.identity(path, person.identity.as_ref(), person.birth_date)?;
                self.contact(path, &person.contact)?;
                self.line(path, "birth_place", &person.birth_place, false)?;
                self.identified(path, applicant, "snils, inn or identity");
            }
            Applicant::ForeignPerson(person) => {
                self.name(path, "name", &person.name)?;
                self.number(path, "citizenship", &person.citizenship, validators::country)?;
                self.number(path, "snils", &person.snils, validators::snils)?;
                self.birth(path, person.birth_date);
                self.identity(path, person.identity.as_ref(), person.birth_date)?;
                self.contact(path, &person.contact)?;
                self.line(path, "birth_place", &person.birth_place, false)?;
                self.identified(path, applicant, "identity or snils");
            }
            Applicant::SoleTrader(trader) => {
                self.name(path, "name", &trader.name)?;
                self.needed(path, "inn", &trader.inn, validators::inn_of_person)?;
                self.number(path, "ogrnip", &trader.ogrnip, validators::ogrnip)?;
                self.contact(path, &trader.contact)?;
            }
            Applicant::LegalEntity(entity) => {
                self.line(path, "name", &entity.name, true)?;
                self.needed(path, "inn", &entity.inn, validators::inn_of_entity)?;
                self.number(path, "kpp", &entity.kpp, validators::kpp)?;
                self.number(path, "ogrn", &entity.ogrn, validators::ogrn)?;
                if entity.head != PersonName::default() {
                    self.name(path, "head", &entity.head)?;
                }
                self.line(path, "head_position", &entity.head_position, false)?;
                self.contact(path, &entity.contact)?;
            }
            Applicant::ForeignEntityRepresentative(representative) => {
                self.name(path, "name", &representative.name)?;
                self.adult(path, representative.identity.as_ref())?;
                self.line(path, "organisation", &representative.organisation, true)?;
                self.needed(path, "country", &representative.country, validators::country)?;
                self.line(path, "registration_number", &representative.registration_number, false)?;
                self.authority(path, &representative.authority, RepresentationBasis::Attorney)?;
                self.contact(path, &representative.contact)?;
                self.identified(path, applicant, "registration_number or identity");
            }
            Applicant::AuthorisedRepresentative(representative) => {
                self.name(path, "name", &representative.name)?;
                self.number(path, "snils", &representative.snils, validators::snils)?;
                self.adult(path, representative.identity.as_ref())?;
                self.authority(path, &representative.authority, representative.basis)?;
                self.basis(path, representative);
                self.contact(path, &representative.contact)?;
                // This recurses only once, because the caller has refused nested representatives.
                self.applicant(&format!("{path}.principal"), &representative.principal)?;
            }
        }
        Ok(())
    }

    fn identified(&mut self, path: &str, applicant: &Applicant, expected: &str) {
        if applicant.identifiers().is_empty() {
            self.all.push((path.to_owned(), expected.to_owned()));
        }
    }

    fn line(&mut self, path: &str, field: &str, text: &str, needed: bool) -> Result<(), Refusal> {
        if needed && text.trim().is_empty() {
            self.add(path, field, "not empty");
        }
        expect_len(&format!("{path}.{field}"), text, LINE_MAX)
    }

    fn name(&mut self, path: &str, field: &str, name: &PersonName) -> Result<(), Refusal> {
        let path = format!("{path}.{field}");
        // Some people have only one name, which is stored as the last name.
        self.line(&path, "last_name", &name.last_name, true)?;
        self.line(&path, "first_name", &name.first_name, false)?;
        self.line(&path, "middle_name", &name.middle_name, false)
    }

    /// Validates that a date is not in the future, is within a lifetime, and is not before `earliest`.
    fn past(&mut self, path: &str, field: &str, day: Option<Date>, earliest: Option<(Date, &str)>) {
        let Some(day) = day else { return };
        if day > self.today {
            self.add(path, field, "not in the future");
        } else if day < years_after(self.today, -LIFE_YEARS) {
            self.add(path, field, &format!("within the last {LIFE_YEARS} years"));
        } else if let Some((_, expected)) = earliest.filter(|(earliest, _)| day < *earliest) {
            self.add(path, field, expected);
        }
    }

    fn birth(&mut self, path: &str, day: Option<Date>) {
        self.past(path, "birth_date", day, None);
    }

    /// Validates the identity document of a representative, who must not be a child.
    fn adult(&mut self, path: &str, identity: Option<&IdentityDocument>) -> Result<(), Refusal> {
        if identity.is_some_and(|identity| identity.kind == "birth_certificate") {
            self.add(path, "identity.kind", "the document of somebody of age, not a birth certificate");
        }
        self.identity(path, identity, None)
    }

    fn identity(
        &mut self,
        path: &str,
        identity: Option<&IdentityDocument>,
        born: Option<Date>,
    ) -> Result<(), Refusal> {
        let Some(identity) = identity else { return Ok(()) };
        let path = format!("{path}.identity");
        expect_len(&format!("{path}.kind"), &identity.kind, CODE_MAX)?;
        if !IdentityDocument::KINDS.contains(&identity.kind.as_str()) {
            let near = typed::nearest(&identity.kind, IdentityDocument::KINDS);
            let near = near.map_or_else(String::new, |near| format!("perhaps {near}; "));
            self.add(&path, "kind", &format!("{near}one of {}", IdentityDocument::KINDS.join(", ")));
        }
        let born = born.filter(|born| *born <= self.today);
        let earliest = match (born, identity.kind.as_str()) {
            (Some(born), "passport") => {
                Some((years_after(born, PASSPORT_YEARS), "not before the holder was 14 years old"))
            }
            (Some(born), _) => Some((born, "not before the holder was born")),
            (None, _) => None,
        };
        if identity.issued_on.is_none() && earliest.is_some_and(|(earliest, _)| earliest > self.today) {
            self.add(&path, "kind", "a birth certificate: the holder is under 14");
        }
        self.past(&path, "issued_on", identity.issued_on, earliest);
        if identity.kind == "passport" {
            self.needed(&path, "series", &identity.series, validators::passport_series)?;
            self.needed(&path, "number", &identity.number, validators::passport_number)?;
        }
        expect_len(&format!("{path}.series"), &identity.series, CODE_MAX)?;
        expect_len(&format!("{path}.number"), &identity.number, CODE_MAX)?;
        if identity.number.is_empty() && identity.kind != "passport" {
            self.add(&path, "number", "not empty");
        }
        if identity.kind == "passport" {
            self.number(&path, "issuer_code", &identity.issuer_code, issuer_code)?;
        }
        expect_len(&format!("{path}.issuer_code"), &identity.issuer_code, CODE_MAX)?;
        self.line(&path, "issued_by", &identity.issued_by, false)
    }

    /// Validates that the represented applicant can have such a representative.
    fn basis(&mut self, path: &str, representative: &AuthorisedRepresentative) {
        let principal = representative.principal.as_ref();
        let kind = principal.receiver_kind();
        let is_person = matches!(kind, ReceiverKind::Person | ReceiverKind::NonCitizen);
        let expected = match representative.basis {
            RepresentationBasis::Parent | RepresentationBasis::Guardian if !is_person => {
                "attorney or director: only a person has a parent or a guardian"
            }
            RepresentationBasis::Parent if is_minor(principal, self.today) == Some(false) => {
                "attorney or guardian: the child is of age"
            }
            RepresentationBasis::Director
                if !matches!(kind, ReceiverKind::LegalEntity | ReceiverKind::ForeignLegalEntity) =>
            {
                "not director: only a legal entity has one"
            }
            _ => return,
        };
        self.add(path, "basis", expected);
    }

    fn authority(
        &mut self,
        path: &str,
        authority: &PowerOfAttorney,
        basis: RepresentationBasis,
    ) -> Result<(), Refusal> {
        let path = format!("{path}.authority");
        self.line(&path, "number", &authority.number, basis != RepresentationBasis::Parent)?;
        if let (Some(issued), Some(until)) = (authority.issued_on, authority.valid_until)
            && until < issued
        {
            self.add(&path, "valid_until", "not before issued_on");
        } else if authority.valid_until.is_some_and(|until| until < self.today) {
            self.add(&path, "valid_until", "not over: this power of attorney has ended");
        }
        self.past(&path, "issued_on", authority.issued_on, None);
        self.line(&path, "certified_by", &authority.certified_by, false)
    }

    fn contact(&mut self, path: &str, contact: &Contact) -> Result<(), Refusal> {
        let path = format!("{path}.contact");
        self.number(&path, "phone", &contact.phone, validators::phone)?;
        expect_len(&format!("{path}.email"), &contact.email, LINE_MAX)?;
        if !contact.email.is_empty()
            && let Err(expected) = validators::email(&contact.email)
        {
            self.add(&path, "email", expected);
        }
        if let Some(address) = &contact.address_parts {
            let path = format!("{path}.address_parts");
            address.parts().into_iter().try_for_each(|(name, text)| self.line(&path, name, text, false))?;
            let postcode = address.postcode.as_bytes();
            if !postcode.is_empty() && (postcode.len() != 6 || !postcode.iter().all(u8::is_ascii_digit)) {
                self.add(&path, "postcode", "six digits");
            }
        }
        self.line(&path, "address", &contact.address, false)
    }
}
