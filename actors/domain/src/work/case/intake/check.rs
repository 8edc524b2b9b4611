//! Validates the input of a case. Size limits apply to every caller. An invalid applicant identifier is
//! refused if an officer typed it, but only produces a warning if it came from an external system, because
//! official samples of such systems fail their own check digits.

use crate::{
    case::{roles, types::APPLICANTS_MAX},
    catalogue::Service,
    entity::{Context, Origin, Refusal},
    level,
    limits::CODE_MAX,
    people::{
        Applicant, AuthorisedRepresentative, BirthDate, Contact, IdentityDocument, PersonName,
        PowerOfAttorney, RepresentationBasis,
    },
    refusal::{
        APPLICANT_INVALID, DOCUMENT_EXPIRED, FIELD_INVALID, RECEIVER_NOT_ELIGIBLE,
        REPRESENTATIVE_NOT_ALLOWED, refuse,
    },
    typed,
    validators::{self, Check, expect_len},
};
use jiff::civil::Date;
use okno_application::typed::{DateFault, DocumentKind, issuer_code, postcode};
use okno_text::fold;
use std::sync::Arc;

pub(crate) use okno_application::limits::LINE_MAX;
pub(crate) use okno_application::limits::SHEETS_MAX;
pub(crate) use okno_application::limits::TEXT_MAX;

/// The maximum number of validation errors reported at once, enough to fix a form in one pass.
const ERRORS_MAX: usize = 32;
/// The kind of a document that the catalogue does not list. The document's note describes it.
pub(crate) const OTHER: &str = "other";
/// The maximum number of known document kinds listed in a warning.
const KINDS_LISTED: usize = 20;

/// A validation error: a field path and what was expected there.
type FieldError = (String, String);

/// Returns the office's current local date.
pub(crate) fn today(office: &str, context: &Context<'_>) -> Date {
    context.dated().today(office)
}

/// Resolves a typed document kind to the service's code for it. If none matches, returns the text unchanged
/// with a warning.
pub(crate) fn document_kind(kind: &str, service: Option<&Service>) -> (String, Vec<String>) {
    let Some(service) = service else { return (kind.to_owned(), Vec::new()) };
    if [OTHER, okno_application::documents::RESULT].contains(&kind)
        || service.documents.iter().any(|known| known.code == kind)
    {
        return (kind.to_owned(), Vec::new());
    }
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
pub(crate) fn applicants(
    applicants: &[Arc<Applicant>],
    service: &Service,
    today: Date,
    context: &Context<'_>,
) -> Result<Vec<String>, Refusal> {
    if applicants.is_empty() || applicants.len() > APPLICANTS_MAX {
        return Err(refuse(FIELD_INVALID).with("applicants", format!("1 to {APPLICANTS_MAX}")));
    }
    let mut errors = FieldErrors::on(today, context.level);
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
        // Somebody who has lost the passport may know no number, and is then known by name and date of birth.
        if service.may_waive_identity() && applicant.birth_date().is_some() {
            errors.all.retain(|(field, _)| *field != path);
        }
    }
    roles::expect_known_roles(applicants, service)?;
    errors.finish(context.origin)
}

/// Refuses an attorney where the service requires the applicant in person. A parent, guardian or director acts
/// by law, so the service cannot exclude them.
pub(crate) fn expect_represented(applicant: &Applicant, service: &Service) -> Result<(), Refusal> {
    match applicant {
        Applicant::AuthorisedRepresentative(one)
            if one.basis == RepresentationBasis::Attorney && !service.representative =>
        {
            Err(refuse(REPRESENTATIVE_NOT_ALLOWED).with("service", service.code.clone()))
        }
        _ => Ok(()),
    }
}

/// Returns whether the applicant may be under age, or `None` if there is no possible date of birth.
pub(crate) fn is_minor(applicant: &Applicant, today: Date) -> Option<bool> {
    applicant.birth_date().filter(|born| born.earliest() <= today).map(|born| born.may_be_minor(today))
}

fn expired(path: &str, expected: &str) -> String {
    format!("{} {path}: {expected}", DOCUMENT_EXPIRED.code)
}

/// Returns why the party's representative may no longer act.
fn ended_authority(party: &Applicant, today: Date) -> Option<&'static str> {
    let (basis, paper) = match party {
        Applicant::AuthorisedRepresentative(one) => (one.basis, &one.authority),
        Applicant::ForeignEntityRepresentative(one) => (RepresentationBasis::Attorney, &one.authority),
        _ => return None,
    };
    let ended = basis.expiry(paper.issued_on, paper.valid_until, today).map(DateFault::expected);
    ended.or_else(|| Some(basis.mismatch(party.principal(), today)?.0))
}

/// Returns a warning for each authority or passport that has expired.
pub(crate) fn expired_documents(applicants: &[Arc<Applicant>], today: Date) -> Vec<String> {
    let mut warnings = Vec::new();
    for (n, party) in applicants.iter().enumerate() {
        let mut warn = |field, why| warnings.push(expired(&format!("applicants[{n}].{field}"), why));
        ended_authority(party, today).inspect(|why| warn("authority", *why));
        let (field, own) = match party.as_ref() {
            Applicant::AuthorisedRepresentative(one) => ("principal.identity", one.principal.as_ref()),
            own => ("identity", own),
        };
        if let Applicant::Person(one) = own
            && let Some(paper) = &one.identity
            && let Some(fault) = DateFault::of_expiry(&paper.kind, paper.issued_on, one.birth_date, today)
        {
            warn(field, fault.expected());
        }
    }
    warnings
}

/// Returns a warning for each representative whom `received_by` names, and whose recorded authority has ended.
pub(crate) fn recipient(applicants: &[Arc<Applicant>], received_by: &str, today: Date) -> Vec<String> {
    let named =
        applicants.iter().zip(0..).filter(|(one, _)| fold(received_by).contains(&fold(&one.visitor_name())));
    named
        .filter_map(|(one, n)| {
            Some(expired(&format!("applicants[{n}].authority"), ended_authority(one, today)?))
        })
        .collect()
}

/// Validates the code of a passport's issuing office.
fn office_code(text: &str) -> Check {
    issuer_code(text).map(drop).ok_or("six digits, such as 770-001")
}

/// Validates corrected applicants, refusing on errors. An error in an unchanged field that was accepted from
/// an external system remains a warning, so it does not block other corrections.
pub(crate) fn corrected(
    before: &[Arc<Applicant>],
    after: &[Arc<Applicant>],
    today: Date,
    level: u32,
) -> Result<Vec<String>, Refusal> {
    let none = || FieldErrors::on(today, level);
    let (mut invalid, mut unchanged) = (none(), none());
    for (n, (before, after)) in before.iter().zip(after).enumerate() {
        let path = format!("applicants[{n}]");
        let (mut known, mut found) = (none(), none());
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
    unchanged.expired = expired_documents(after, today);
    invalid.refuse().map(|_| unchanged.into_warnings())
}

/// Refuses a required text that is blank or longer than `max` characters.
pub(crate) fn required(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(refuse(FIELD_INVALID).with(field, "not empty"));
    }
    expect_len(field, text, max)
}

struct FieldErrors {
    today: Date,
    level: u32,
    all: Vec<FieldError>,
    /// The warnings about expired documents that releases accepted, and that therefore cause no refusal.
    expired: Vec<String>,
}

impl FieldErrors {
    const fn on(today: Date, level: u32) -> Self {
        Self { today, level, all: Vec::new(), expired: Vec::new() }
    }

    fn finish(self, origin: &Origin) -> Result<Vec<String>, Refusal> {
        match origin.principal.kind.as_str() {
            "connector" | "portal" => Ok(self.into_warnings()),
            _ => self.refuse(),
        }
    }

    fn into_warnings(self) -> Vec<String> {
        let errors = self.all.into_iter().take(ERRORS_MAX);
        errors
            .map(|(field, expected)| format!("FIELD_INVALID {field}: {expected}"))
            .chain(self.expired)
            .collect()
    }

    fn refuse(self) -> Result<Vec<String>, Refusal> {
        let mut refusal = refuse(APPLICANT_INVALID);
        refusal.details.extend(self.all.into_iter().take(ERRORS_MAX));
        if refusal.details.is_empty() { Ok(self.expired) } else { Err(refusal) }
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
                self.identified(path, applicant, "snils, inn or identity");
            }
            Applicant::ForeignPerson(person) => {
                self.name(path, "name", &person.name)?;
                self.number(path, "citizenship", &person.citizenship, validators::country)?;
                self.number(path, "snils", &person.snils, validators::snils)?;
                self.birth(path, person.birth_date);
                self.identity(path, person.identity.as_ref(), person.birth_date)?;
                self.contact(path, &person.contact)?;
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
        // The other texts need only fit on a line.
        applicant
            .fields()
            .iter()
            .filter(|(_, text)| text.len() > LINE_MAX)
            .try_for_each(|(field, text)| self.line(path, field, text, false))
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
        // Some people have only one name, which their document may give as either of the two.
        self.line(&path, "last_name", &name.last_name, name.first_name.trim().is_empty())?;
        self.line(&path, "first_name", &name.first_name, false)?;
        self.line(&path, "middle_name", &name.middle_name, false)
    }

    fn date(&mut self, path: &str, field: &str, fault: Option<DateFault>) {
        if let Some(fault) = fault {
            self.add(path, field, fault.expected());
        }
    }

    fn birth(&mut self, path: &str, born: Option<BirthDate>) {
        self.date(path, "birth_date", born.and_then(|born| DateFault::of_past(born.earliest(), self.today)));
    }

    /// Validates the identity document of a representative, who must not be a child.
    fn adult(&mut self, path: &str, identity: Option<&IdentityDocument>) -> Result<(), Refusal> {
        if identity.is_some_and(|identity| DocumentKind::is_of_child(&identity.kind)) {
            self.add(path, "identity.kind", "the document of somebody of age, not a birth certificate");
        }
        self.identity(path, identity, None)
    }

    fn identity(
        &mut self,
        path: &str,
        identity: Option<&IdentityDocument>,
        born: Option<BirthDate>,
    ) -> Result<(), Refusal> {
        let Some(identity) = identity else { return Ok(()) };
        let path = format!("{path}.identity");
        expect_len(&format!("{path}.kind"), &identity.kind, CODE_MAX)?;
        let has_all = level::allows(self.level, level::INTAKE);
        let kinds =
            || typed::DOCUMENT_KINDS.iter().filter(move |kind| has_all || !kind.recent).map(|kind| kind.code);
        if kinds().all(|kind| kind != identity.kind) {
            let near = typed::nearest(&identity.kind, kinds());
            let near = near.map_or_else(String::new, |near| format!("perhaps {near}; "));
            self.add(&path, "kind", &format!("{near}one of {}", Vec::from_iter(kinds()).join(", ")));
        }
        let fault = DateFault::of_issue(&identity.kind, identity.issued_on, born, self.today);
        self.date(&path, if identity.issued_on.is_some() { "issued_on" } else { "kind" }, fault);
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
            self.number(&path, "issuer_code", &identity.issuer_code, office_code)?;
        }
        expect_len(&format!("{path}.issuer_code"), &identity.issuer_code, CODE_MAX)?;
        self.line(&path, "issued_by", &identity.issued_by, false)
    }

    /// Validates that the represented applicant can have such a representative.
    fn basis(&mut self, path: &str, representative: &AuthorisedRepresentative) {
        if let Some((expected, _)) =
            representative.basis.mismatch(representative.principal.principal(), self.today)
        {
            self.add(path, "basis", expected);
        }
    }

    fn authority(
        &mut self,
        path: &str,
        authority: &PowerOfAttorney,
        basis: RepresentationBasis,
    ) -> Result<(), Refusal> {
        let path = format!("{path}.authority");
        self.line(&path, "number", &authority.number, basis != RepresentationBasis::Parent)?;
        let (issued, today) = (authority.issued_on, self.today);
        match basis.expiry(issued, authority.valid_until, today) {
            Some(fault @ DateFault::YearEnded) => self.expired.push(expired(&path, fault.expected())),
            fault => self.date(&path, "valid_until", fault),
        }
        self.date(&path, "issued_on", issued.and_then(|issued| DateFault::of_past(issued, today)));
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
            if !address.postcode.is_empty() && postcode(&address.postcode).as_ref() != Some(&address.postcode)
            {
                self.add(&path, "postcode", "six digits");
            }
        }
        self.line(&path, "address", &contact.address, false)
    }
}
