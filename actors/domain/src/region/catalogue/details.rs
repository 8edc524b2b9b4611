//! What a service has from feature level 9 on: variants, a route, party roles, a fee, lists of grounds and an
//! application form.

use super::model::{Term, Text};
use crate::exchange::BodyRef;
use jiff::civil::Date;
use okno_application::rules::{Question, Rule};
use serde::{Deserialize, Serialize};

/// The default describes a service of an earlier level: free, without a form, and decided by an authority.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ServiceDetails {
    /// The edition's number, from 1. It is 0 for a service that was loaded below feature level 9.
    pub edition: u32,
    /// The edition's first day, or `None` if it took effect when it was published.
    pub in_force_from: Option<Date>,
    /// The name for lists and buttons. It is empty if the full name is used there too.
    pub short_name: Text,
    /// The code of the service of which this one is a variant, or empty.
    pub parent: String,
    /// Everyday words under which people look for the service.
    pub synonyms: Vec<String>,
    /// The ids in the federal registry of services.
    pub registry_ids: Vec<String>,
    /// The offices that offer the service. It is empty if all do.
    pub offices: Vec<String>,
    /// The authority's department that receives the cases.
    pub department: String,
    pub route: Route,
    pub roles: Vec<PartyRole>,
    pub fee: Option<Fee>,
    /// The grounds for refusing to accept an application.
    pub acceptance_grounds: Vec<Ground>,
    /// The grounds for refusing the service.
    pub refusal_grounds: Vec<Ground>,
    /// The term for passing an accepted case to the authority.
    pub transfer: Option<Term>,
    /// The codes of the documents that the applicant only shows and takes back.
    pub returned_documents: Vec<String>,
    /// The application form in JSON. It is a body of the catalogue, so it is not held in memory.
    pub form: Option<BodyRef>,
    /// The codes of the life situations under which visitors find the service. If there are none, its wording
    /// decides.
    pub situations: Vec<String>,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub rules: Vec<Rule>,
    /// The questions whose facts the rules name. [`super::Load::add_service`] derives them.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub questions: Vec<Question>,
    /// True if an officer's decision must have a valid signature before its result is made ready.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub signed_decision: bool,
    /// True if the result is only a signed file, which an applicant may download instead of coming to the office.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub electronic_result: bool,
    /// The codes of the data kinds whose answer is the service's result, between commas. It is empty for most services.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub result_kinds: String,
}

impl ServiceDetails {
    /// Returns the registry's id of this type: `service`, `procedure` or `target`. It is stored as `type:id`.
    pub fn registry_id(&self, of: &str) -> Option<&str> {
        self.registry_ids.iter().find_map(|id| id.strip_prefix(of)?.strip_prefix(':'))
    }

    pub fn result_kinds(&self) -> impl Iterator<Item = &str> {
        self.result_kinds.split(',').map(str::trim).filter(|code| !code.is_empty())
    }
}

/// The sequence of steps that a case follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub enum Route {
    /// An authority decides, and the office issues the result.
    #[default]
    Authority,
    /// An authority decides and issues the result itself.
    IssuedByAuthority,
    /// The centre decides and issues the result.
    Centre,
    /// The officer completes the service during the visit.
    OnTheSpot,
    /// The result is ready as soon as all mandatory requests succeed. Otherwise an officer decides.
    Automatic,
    /// The case begins with a result that was ordered elsewhere, such as on the state portal.
    ResultOnly,
}

impl Route {
    pub const ALL: [Self; 6] = [
        Self::Authority,
        Self::IssuedByAuthority,
        Self::Centre,
        Self::OnTheSpot,
        Self::Automatic,
        Self::ResultOnly,
    ];

    /// Returns the name used in catalogue files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Authority => "authority",
            Self::IssuedByAuthority => "issued_by_authority",
            Self::Centre => "centre",
            Self::OnTheSpot => "on_the_spot",
            Self::Automatic => "automatic",
            Self::ResultOnly => "result_only",
        }
    }
}

/// An entry of a closed list of legal grounds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ground {
    pub code: String,
    pub name: Text,
}

/// A role in which a person takes part in a case, such as seller, buyer or child.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartyRole {
    pub code: String,
    pub name: Text,
    /// The smallest number of parties with this role.
    pub min: u32,
    /// The largest number of parties with this role, or 0 if there is no limit.
    pub max: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fee {
    /// The purpose of the payment.
    pub name: Text,
    pub kopecks: u64,
    /// The sum for a legal entity, if it differs.
    pub legal_entity_kopecks: Option<u64>,
    pub exemptions: Vec<FeeExemption>,
    pub payee: Option<FeePayee>,
    /// The sum in an application, in kopecks, above which a clerk calculates the fee.
    #[serde(
        default,
        with = "crate::since::Since::<11>",
        skip_serializing_if = "crate::since::Since::<11>::is_absent"
    )]
    pub assessed_above: Option<u64>,
}

/// A ground for paying a lower fee or none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeExemption {
    pub code: String,
    pub name: Text,
    /// The sum that remains due.
    pub kopecks: u64,
}

/// The bank details to which a fee is paid.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FeePayee {
    pub name: String,
    pub inn: String,
    pub kpp: String,
    pub account: String,
    pub bank: String,
    pub bik: String,
    pub bank_account: String,
    pub kbk: String,
    pub oktmo: String,
}
