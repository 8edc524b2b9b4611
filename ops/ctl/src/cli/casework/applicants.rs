//! Parses and displays applicants on the command line, and implements `oknoctl case correct`.

use crate::cli::{Failure, Session, administration::registers::parse_enum, output};
use clap::Args;
use okno_application::typed;
use okno_client::reason;
use okno_client::v1::{
    Applicant, AuthorisedRepresentative, Contact, CorrectApplicantsRequest, GetCaseRequest, IdentityDocument,
    Person, PersonName, PowerOfAttorney, RepresentationBasis, Sex, applicant,
};
use okno_settings::read_text;
use std::path::{Path, PathBuf};

/// The maximum size of an applicant's JSON file, which is more than one API message may carry.
const FILE_MAX: u64 = 1 << 20;
const BASIS: &str = "REPRESENTATION_BASIS_";

/// A citizen's personal details.
#[derive(Debug, Default, PartialEq, Args)]
pub struct PersonArgs {
    /// The citizen's СНИЛС
    #[arg(long)]
    pub snils: Option<String>,
    /// The citizen's date of birth, or 00.00.1950 if the day and month are unknown
    #[arg(long, value_name = "YYYY-MM-DD")]
    pub birth_date: Option<String>,
    /// The citizen's place of birth, as written in the passport
    #[arg(long, value_name = "PLACE")]
    pub birth_place: Option<String>,
    /// The citizen's ИНН
    #[arg(long)]
    pub inn: Option<String>,
    /// Series and number of the citizen's passport
    #[arg(long, value_name = "SERIES NUMBER")]
    pub passport: Option<String>,
    /// The citizen's telephone
    #[arg(long)]
    pub phone: Option<String>,
    /// The citizen's sex: male or female
    #[arg(long, value_parser = sex)]
    pub sex: Option<i32>,
    /// Code of the office that issued the citizen's passport, e.g. 770-001
    #[arg(long, value_name = "CODE")]
    pub issuer_code: Option<String>,
}

/// The parties of a new case.
#[derive(Debug, Args)]
pub struct PartyArgs {
    /// JSON file with an okno.v1.Applicant; may be repeated
    #[arg(long = "applicant", value_name = "FILE")]
    applicants: Vec<PathBuf>,
    /// Last, first and middle name of an applicant who is a citizen; requires --snils
    #[arg(long, value_name = "NAME", required_unless_present_any = ["applicants", "party"], requires = "snils")]
    person: Option<String>,
    #[command(flatten)]
    known: PersonArgs,
    /// Role of --person: the code of one of the service's party roles
    #[arg(long, requires = "person")]
    role: Option<String>,
    /// A citizen who is a party, e.g. --party buyer "Образцова Анна" "112-233-445 95"; may be repeated
    #[arg(long, num_args = 3, value_names = ["ROLE", "NAME", "SNILS"])]
    party: Vec<String>,
    /// Last, first and middle name of the representative of --person; requires --basis and --basis-document
    #[arg(long, value_name = "NAME", requires_all = ["person", "basis", "basis_document"])]
    representative: Option<String>,
    /// The representative's СНИЛС
    #[arg(long, value_name = "SNILS", requires = "representative")]
    representative_snils: Option<String>,
    /// Series and number of the representative's passport
    #[arg(long, value_name = "SERIES NUMBER", requires = "representative")]
    representative_passport: Option<String>,
    /// Capacity in which the representative acts: attorney, parent, guardian or director
    #[arg(long, value_parser = basis, requires = "representative")]
    basis: Option<i32>,
    /// Number of the power of attorney, the child's birth certificate or the act of appointment
    #[arg(long, value_name = "NUMBER", requires = "representative")]
    basis_document: Option<String>,
    /// Date of that document
    #[arg(long, value_name = "YYYY-MM-DD", requires = "representative")]
    basis_date: Option<String>,
}

impl PartyArgs {
    /// Returns the parties in this order: `--person`, each `--party`, and each `--applicant`.
    pub fn applicants(self) -> Result<Vec<Applicant>, Failure> {
        let mut all = Vec::new();
        if let Some(name) = &self.person {
            let mut first = person(Person::default(), Some(name), self.known)?;
            if let Some(name) = &self.representative {
                let passport = self.representative_passport.as_deref();
                let representative = AuthorisedRepresentative {
                    name: Some(person_name(name)),
                    snils: self.representative_snils.unwrap_or_default(),
                    identity: passport
                        .map(|text| identity("--representative-passport", text, None))
                        .transpose()?,
                    authority: Some(PowerOfAttorney {
                        number: self.basis_document.unwrap_or_default(),
                        issued_on: self.basis_date.unwrap_or_default(),
                        ..PowerOfAttorney::default()
                    }),
                    contact: None,
                    principal: Some(Box::new(first)),
                    basis: self.basis.unwrap_or_default(),
                };
                let kind = applicant::Kind::AuthorisedRepresentative(Box::new(representative));
                first = Applicant { kind: Some(kind), role: String::new() };
            }
            all.push(Applicant { role: self.role.unwrap_or_default(), ..first });
        } else if self.known != PersonArgs::default() {
            return Err(Failure::Usage("whose details are these? --person NAME is missing".to_owned()));
        }
        for [role, name, snils] in self.party.as_chunks::<3>().0 {
            let person = Person { name: Some(person_name(name)), snils: snils.clone(), ..Person::default() };
            all.push(Applicant { kind: Some(applicant::Kind::Person(person)), role: role.clone() });
        }
        for path in &self.applicants {
            all.push(from_file(path)?);
        }
        Ok(all)
    }
}

fn sex(text: &str) -> Result<i32, String> {
    parse_enum(text, "SEX_", |n| Some(Sex::try_from(n).ok()?.as_str_name()))
}

fn basis(text: &str) -> Result<i32, String> {
    parse_enum(text, BASIS, |n| Some(RepresentationBasis::try_from(n).ok()?.as_str_name()))
}

#[derive(Debug, Args)]
pub struct CorrectArgs {
    /// Case id, or the case number on the receipt
    pub case: String,
    /// Position of the applicant in the case, starting at 1
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    number: u32,
    /// JSON file with the corrected okno.v1.Applicant; required for applicants who are not citizens
    #[arg(long, value_name = "FILE", conflicts_with_all = ["person", "PersonArgs"])]
    applicant: Option<PathBuf>,
    /// The citizen's last, first and middle name
    #[arg(long, value_name = "NAME")]
    person: Option<String>,
    #[command(flatten)]
    known: PersonArgs,
    /// Put another citizen in the applicant's place, with only the details given here
    #[arg(long, requires = "person")]
    replace: bool,
    /// Code of the applicant's role; without it, the role stays
    #[arg(long)]
    role: Option<String>,
    /// Reason for the correction, recorded in the case history
    #[arg(long, default_value = "")]
    reason: String,
}

pub fn from_file(path: &Path) -> Result<Applicant, Failure> {
    let usage = |cause: String| Failure::Usage(format!("{}: {cause}", path.display()));
    let text = read_text(path, FILE_MAX).map_err(|error| usage(error.to_string()))?;
    if text.trim().is_empty() {
        return Err(usage("it is empty: expected an applicant in JSON, as in okno.v1.Applicant".to_owned()));
    }
    output::from_json(&text).map_err(usage)
}

/// Returns `before` as a passport with the series and number that were given with `option`.
fn identity(option: &str, text: &str, before: Option<IdentityDocument>) -> Result<IdentityDocument, Failure> {
    let (series, number) = typed::document("passport", text).ok_or_else(|| {
        Failure::Usage(format!(
            "{option} {text:?}: expected a series of 4 and a number of 6 digits, e.g. \"1234 567890\""
        ))
    })?;
    Ok(IdentityDocument { kind: "passport".to_owned(), series, number, ..before.unwrap_or_default() })
}

fn person_name(name: &str) -> PersonName {
    let [last_name, first_name, middle_name] = typed::split_name(name);
    PersonName { last_name, first_name, middle_name }
}

/// Returns `before` as an applicant, with the fields given on the command line overwritten.
pub fn person(mut before: Person, name: Option<&str>, args: PersonArgs) -> Result<Applicant, Failure> {
    if let Some(name) = name {
        before.name = Some(person_name(name));
    }
    if let Some(text) = args.passport {
        before.identity = Some(identity("--passport", &text, before.identity.take())?);
    }
    if let Some(code) = args.issuer_code {
        let missing = || Failure::Usage("--issuer-code needs a passport: --passport is missing".to_owned());
        before.identity.as_mut().ok_or_else(missing)?.issuer_code = code;
    }
    before.sex = args.sex.unwrap_or(before.sex);
    if let Some(phone) = args.phone {
        before.contact = Some(Contact { phone, ..before.contact.unwrap_or_default() });
    }
    for (field, given) in [
        (&mut before.snils, args.snils),
        (&mut before.birth_date, args.birth_date),
        (&mut before.birth_place, args.birth_place),
        (&mut before.inn, args.inn),
    ] {
        if let Some(given) = given {
            *field = given;
        }
    }
    Ok(Applicant { kind: Some(applicant::Kind::Person(before)), ..Default::default() })
}

/// Reads the case's applicants, changes one, and submits the full list. `case_id` is the resolved id of
/// [`CorrectArgs::case`].
pub async fn correct(session: &Session, case_id: String, args: CorrectArgs) -> Result<(), Failure> {
    let request = GetCaseRequest { read: session.read(), case_id: case_id.clone() };
    let case = session.call(request).await?.case.unwrap_or_default();
    let (mut applicants, number) = (case.applicants, args.number);
    let ids = (1..).zip(&case.parties).map(|(at, party)| if at == number { 0 } else { party.party_id });
    let party_ids = ids.filter(|_| args.replace).collect();
    let none = || Failure::Usage(format!("--number {number}: the case has no such applicant"));
    let one = applicants.get_mut(number as usize - 1).ok_or_else(none)?;
    let corrected = match (args.applicant, one.kind.take()) {
        (Some(path), _) => from_file(&path)?,
        (None, kind)
            if args.person.is_none() && args.known == PersonArgs::default() && args.role.is_some() =>
        {
            Applicant { kind, role: String::new() }
        }
        (None, Some(applicant::Kind::Person(before))) => {
            person(if args.replace { Person::default() } else { before }, args.person.as_deref(), args.known)?
        }
        (None, _) => {
            return Err(Failure::Usage(
                "only a citizen is corrected by options: use --applicant FILE".into(),
            ));
        }
    };
    one.kind = corrected.kind;
    if let Some(role) = args.role.or(Some(corrected.role).filter(|role| !role.is_empty())) {
        one.role = role;
    }
    let request = CorrectApplicantsRequest {
        meta: session.meta(),
        case_id,
        applicants,
        reason: args.reason,
        party_ids,
        complete: true,
    };
    let response = session.call(request).await?;
    output::print(session.format, &response, |r| {
        let mut text = format!("applicant {number} is as it should be");
        warnings(&mut text, &r.warnings);
        if r.warnings.iter().any(|warning| warning.starts_with(reason::DETAILS_INHERITED)) {
            text.push_str("\nif these are not the new person's details, repeat the command with --replace");
        }
        text
    });
    Ok(())
}

pub fn warnings(text: &mut String, warnings: &[String]) {
    for warning in warnings {
        text.push_str(&format!("\nwarning: {warning}"));
    }
}

/// Formats an applicant as one line.
pub fn line(applicant: &Applicant) -> String {
    use applicant::Kind;
    let full = |name: &Option<PersonName>| {
        let name = name.clone().unwrap_or_default();
        let parts = [name.last_name, name.first_name, name.middle_name];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    };
    let who = match &applicant.kind {
        None => String::new(),
        Some(Kind::Person(p)) => format!("{} {}", full(&p.name), p.snils),
        Some(Kind::ForeignPerson(p)) => {
            let born =
                if p.birth_date.is_empty() { String::new() } else { format!(", born {}", p.birth_date) };
            format!("{} ({}){born}", full(&p.name), p.citizenship)
        }
        Some(Kind::SoleTrader(t)) => format!("ИП {} {}", full(&t.name), t.inn),
        Some(Kind::LegalEntity(e)) => format!("{} {}", e.name, e.inn),
        Some(Kind::ForeignEntityRepresentative(r)) => {
            format!("{} for {} ({})", full(&r.name), r.organisation, r.country)
        }
        Some(Kind::AuthorisedRepresentative(r)) => {
            let principal = r.principal.as_deref().map(line).unwrap_or_default();
            let basis = match r.basis() {
                RepresentationBasis::Unspecified | RepresentationBasis::Attorney => String::new(),
                basis => format!(" as {}", output::enum_name(basis.as_str_name(), BASIS)),
            };
            format!("{}{basis} for {principal}", full(&r.name))
        }
    };
    if applicant.role.is_empty() { who } else { format!("{}: {who}", applicant.role) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parties_get_their_roles_and_a_representative_a_basis() {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            parties: PartyArgs,
        }
        let words = "open --party seller Примеров 2 --party seller Примерова 3 --person Образцов --snils 1 \
                     --role buyer --representative Образцова --basis parent --basis-document I-АА-000001";
        let parsed = <Line as clap::Parser>::try_parse_from(words.split_whitespace()).expect("valid");
        let lines: Vec<_> = parsed.parties.applicants().expect("parties").iter().map(line).collect();
        assert_eq!(
            lines,
            ["buyer: Образцова as parent for Образцов 1", "seller: Примеров 2", "seller: Примерова 3"]
        );
    }

    #[test]
    fn a_file_is_read_as_windows_saves_it() {
        let path = tempfile::NamedTempFile::new().expect("a file").into_temp_path();
        let text = "\u{feff}{\"person\": {\"name\": {\"last_name\": \"Образцова\"}}}\r\n";
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &wide] {
            std::fs::write(&path, bytes).expect("written");
            assert_eq!(line(&from_file(&path).expect("an applicant")), "Образцова ");
        }
        std::fs::write(&path, "").expect("written");
        assert!(from_file(&path).expect_err("nothing in it").to_string().contains("it is empty"));
    }
}
