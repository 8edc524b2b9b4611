//! Recognises the blocks that describe the applicant and the representative. Reception has its own inputs for
//! them, so the form must not ask again.

use super::{
    SchemaParty,
    labels::snake,
    node::{Node, Resolver},
    notes::{Place, words},
};
use okno_application::party;
use okno_proto::v1::ReceiverKind;

const APPLICANTS: [&str; 5] = ["applicant", "applicants", "declarant", "zayavitel", "заявитель"];
const AGENTS: [&str; 4] = ["agent", "representative", "predstavitel", "представитель"];
const ORGANISATIONS: [&str; 4] = ["organization", "organisation", "company", "legal_entity"];
/// What schemas call a person's details, besides the names in the table of fields.
const OF_PERSON: &str =
    "fio full_name date_of_birth gender passport passport_series passport_number identity_document";
const OF_ORGANISATION: [&str; 3] = ["ogrn", "ogrnip", "kpp"];
const OF_ANYONE: [&str; 8] =
    ["name", "inn", "phone", "phone_number", "mobile", "email", "address", "registration_address"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Applicant,
    Agent,
    /// Further details of the applicant, such as `applicant_info`.
    Details,
}

#[derive(Debug)]
pub(super) struct Block {
    pub role: Role,
    pub place: Place,
    pub required: bool,
    pub repeated: bool,
    pub receivers: Vec<ReceiverKind>,
}

/// Returns true if reception asks for this member of every party.
pub(super) fn is_party_data(name: &str) -> bool {
    let name = snake(name);
    is_personal(&name) || OF_ORGANISATION.iter().chain(&OF_ANYONE).any(|known| *known == name)
}

fn is_personal(name: &str) -> bool {
    let own = party::fields().filter(|one| one.is_of("foreign_person") && matches!(one.group(), "" | "name"));
    let mut names = own.flat_map(|one| [one.source, one.blank]).chain(OF_PERSON.split(' '));
    !name.is_empty() && names.any(|known| known == name)
}

/// Returns true for the name of a block that a schema may keep as an empty placeholder.
pub(super) fn is_party_name(name: &str) -> bool {
    APPLICANTS.iter().chain(&AGENTS).chain(&ORGANISATIONS).any(|known| *known == snake(name))
}

/// Returns the role of a top object. `siblings` are the names of the form's other non-empty properties.
pub(super) fn role(name: &str, label: &str, node: &Node<'_>, siblings: &[String]) -> Option<Role> {
    if !node.properties().iter().any(|(name, _)| is_party_data(name)) {
        return None;
    }
    let (name, label) = (snake(name), label.to_lowercase());
    let has = |names: &[&str]| siblings.iter().any(|sibling| names.contains(&sibling.as_str()));
    let is_represented = ORGANISATIONS.contains(&name.as_str()) && has(&AGENTS) && !has(&APPLICANTS);
    if APPLICANTS.contains(&name.as_str()) || label.starts_with("заявитель") || is_represented {
        Some(Role::Applicant)
    } else if AGENTS.contains(&name.as_str()) {
        Some(Role::Agent)
    } else {
        matches!(name.as_str(), "applicant_info" | "applicant_data" | "applicant_details")
            .then_some(Role::Details)
    }
}

/// Returns the kinds of applicant that have the block's members.
pub(super) fn receivers(node: &Node<'_>) -> Vec<ReceiverKind> {
    let has = |is: fn(&str) -> bool| node.properties().iter().any(|(name, _)| is(&snake(name)));
    let mut kinds = Vec::new();
    if has(is_personal) {
        kinds.extend([ReceiverKind::Person, ReceiverKind::NonCitizen]);
    }
    if has(|name| OF_ORGANISATION.contains(&name)) {
        kinds.extend([ReceiverKind::SoleTrader, ReceiverKind::LegalEntity]);
    }
    kinds
}

/// Returns the party and the kinds of applicant. Several applicant blocks are alternatives for one party.
///
/// A representative is no party of its own, because any party may come with one. If there is no other block,
/// the "agent" is the person who applies.
pub(super) fn finish(resolver: &mut Resolver<'_>, blocks: &[Block]) -> (Vec<SchemaParty>, Vec<ReceiverKind>) {
    let of = |role: Role| blocks.iter().filter(move |block| block.role == role);
    let Some(main) =
        [Role::Applicant, Role::Agent, Role::Details].into_iter().find_map(|role| of(role).next())
    else {
        return (Vec::new(), Vec::new());
    };
    for block in of(Role::Agent).filter(|_| main.role != Role::Agent) {
        let words = if block.required {
            words!(
                "Представитель вводится при приёме вместе с заявителем. Схема требует его всегда; Okno это не проверяет.",
                "Reception enters the representative with the applicant. The schema always requires one; Okno does not."
            )
        } else {
            words!(
                "Представитель вводится при приёме вместе с заявителем.",
                "Reception enters the representative with the applicant."
            )
        };
        resolver.note(&block.place, words);
    }
    let mut receivers: Vec<ReceiverKind> = of(main.role).flat_map(|block| block.receivers.clone()).collect();
    receivers.sort();
    receivers.dedup();
    let label = &main.place.label;
    let is_named = main.role != Role::Details
        && of(main.role).count() == 1
        && !label.starts_with("Представитель")
        && !label.is_empty();
    let party = SchemaParty {
        code: "applicant".to_owned(),
        name: if is_named { label.clone() } else { "Заявитель".to_owned() },
        // A case always has an applicant, whatever the schema says.
        required: true,
        repeated: of(main.role).any(|block| block.repeated),
    };
    (vec![party], receivers)
}
