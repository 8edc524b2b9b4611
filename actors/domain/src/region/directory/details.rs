//! An office's legal and contact details, and a person's position (R-O5, R-S1).

use super::{Person, Role, check::NAME_MAX};
use crate::{
    catalogue::{
        Catalogue, Service,
        agreement::{CODES_MAX, Contract},
    },
    entity::Refusal,
    refusal::{AUTHORITY_UNKNOWN, DEPARTMENT_UNKNOWN, FIELD_INVALID, refuse},
    typed::with_known,
    validators::{self, Check, expect_line},
};
use okno_application::typed;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The details of an office. Each may be empty.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct OfficeDetails {
    /// The legal entity that runs the office.
    pub legal_name: String,
    pub inn: String,
    pub kpp: String,
    pub ogrn: String,
    pub legal_address: String,
    /// The body that founded the legal entity.
    pub founder: String,
    /// The telephone number for applicants.
    pub phone: String,
    pub email: String,
    /// Latitude and longitude in degrees, e.g. "55.7963, 49.1088".
    pub coordinates: String,
    /// The code of the office that has taken over, if this one is closed.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub successor: String,
    /// The contract under which an engaged organisation runs the office.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub contract: Option<Contract>,
}

fn one_point(text: &str) -> Check {
    let valid = typed::coordinates(text).is_some_and(|points| !points.contains(';'));
    if valid { Ok(()) } else { Err("latitude and longitude, e.g. 55.7963, 49.1088") }
}

impl OfficeDetails {
    /// Returns the details in their standard spelling. An unreadable value stays as it was typed.
    #[must_use]
    pub fn normalised(&self) -> Self {
        let read = |text: &str, reader: fn(&str) -> Option<String>| {
            let text = typed::optional(text).trim();
            reader(text).unwrap_or_else(|| text.to_owned())
        };
        Self {
            legal_name: typed::line(&self.legal_name),
            inn: read(&self.inn, typed::inn_of_entity),
            kpp: read(&self.kpp, typed::kpp),
            ogrn: read(&self.ogrn, typed::ogrn),
            legal_address: typed::line(&self.legal_address),
            founder: typed::line(&self.founder),
            phone: typed::phone(typed::optional(&self.phone)),
            email: typed::email(typed::optional(&self.email)),
            coordinates: read(&self.coordinates, typed::coordinates),
            successor: self.successor.clone(),
            contract: self.contract.clone(),
        }
    }

    pub(super) fn check(&self) -> Result<(), Refusal> {
        let check = |name: &str, text: &str, validator: fn(&str) -> Check| {
            let field = format!("office.details.{name}");
            expect_line(&field, text, NAME_MAX)?;
            if text.is_empty() {
                return Ok(());
            }
            validator(text).map_err(|expected| refuse(FIELD_INVALID).with(field, expected))
        };
        check("legal_name", &self.legal_name, |_| Ok(()))?;
        check("inn", &self.inn, validators::inn_of_entity)?;
        check("kpp", &self.kpp, validators::kpp)?;
        check("ogrn", &self.ogrn, validators::ogrn)?;
        check("legal_address", &self.legal_address, |_| Ok(()))?;
        check("founder", &self.founder, |_| Ok(()))?;
        // Public services have short numbers such as 122.
        let is_short =
            self.phone.len() == 3 && self.phone.parse().is_ok_and(|number: u8| (100..200).contains(&number));
        check("phone", if is_short { "" } else { &self.phone }, validators::phone)?;
        check("email", &self.email, validators::email)?;
        if let Some(Contract { number, from, until, services }) = &self.contract {
            check("contract.number", number, |_| Ok(()))?;
            if from.zip(*until).is_some_and(|(from, until)| until < from) {
                return Err(refuse(FIELD_INVALID)
                    .with("office.details.contract.until", "a day not before the first one"));
            }
            if services.len() > CODES_MAX {
                return Err(refuse(FIELD_INVALID)
                    .with("office.details.contract.services", format!("at most {CODES_MAX}")));
            }
        }
        check("coordinates", &self.coordinates, one_point)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Position {
    /// The job title, which is printed beside the person's signature. May be empty.
    pub post: String,
    /// The authority's code in the catalogue. Only [`Role::Authority`] has one.
    pub authority: String,
    /// The department as the authority's services name it. If empty, the person works for all departments.
    pub department: String,
}

/// Returns true if two names of a department differ at most in case, spacing and punctuation.
fn is_same_department(one: &str, other: &str) -> bool {
    let key = |name: &str| -> String {
        name.to_lowercase().replace('ё', "е").chars().filter(|letter| letter.is_alphanumeric()).collect()
    };
    key(one) == key(other)
}

impl Person {
    /// Returns true if the person is an officer or a head of this office.
    pub fn works_on_cases_in(&self, office: &str) -> bool {
        matches!(self.role, Role::Officer | Role::Head) && self.offices.iter().any(|own| own == office)
    }

    /// Returns true if the person works for the authority and department that receive this service's cases.
    pub fn receives(&self, service: &Service) -> bool {
        let Position { authority, department, .. } = &self.position;
        self.role == Role::Authority
            && *authority == service.authority
            && (department.is_empty() || is_same_department(department, &service.details.department))
    }

    /// Checks the position. An unchanged authority and department stay valid when the catalogue changes.
    pub(super) fn check_position(&self, before: Option<&Self>, catalogue: &Catalogue) -> Result<(), Refusal> {
        let Position { post, authority, department } = &self.position;
        expect_line("person.position.post", post, NAME_MAX)?;
        if (self.role == Role::Authority) == authority.is_empty()
            || (authority.is_empty() && !department.is_empty())
        {
            let expected =
                if self.role == Role::Authority { "not empty" } else { "only for the role authority" };
            return Err(refuse(FIELD_INVALID).with("person.position.authority", expected));
        }
        let unchanged =
            |old: &Self| old.position.authority == *authority && old.position.department == *department;
        if authority.is_empty() || before.is_some_and(unchanged) {
            return Ok(());
        }
        expect_line("person.position.authority", authority, NAME_MAX)?;
        expect_line("person.position.department", department, NAME_MAX)?;
        if catalogue.authority(authority).is_none() {
            let known = catalogue.authorities().map(|known| known.code.as_str());
            return Err(with_known(refuse(AUTHORITY_UNKNOWN), "authority", authority, known));
        }
        let known: BTreeSet<&str> = catalogue
            .services()
            .flat_map(|service| catalogue.editions(&service.code))
            .filter(|service| service.authority == *authority && !service.details.department.is_empty())
            .map(|service| service.details.department.as_str())
            .collect();
        if department.is_empty() || known.iter().any(|known| is_same_department(known, department)) {
            return Ok(());
        }
        Err(with_known(refuse(DEPARTMENT_UNKNOWN), "department", department, known.iter().copied()))
    }
}
