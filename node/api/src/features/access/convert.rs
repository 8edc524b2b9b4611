//! Converts grants between their protobuf and domain forms.

use crate::failure::{Failure, Language};
use okno_domain::{
    catalogue::Catalogue,
    grant::{Action, Grant, Grantee, LISTED_MAX, Quotas},
    refusal::{FIELD_INVALID, refuse},
    typed::{self, with_known},
};
use okno_proto::v1;

pub(crate) fn grant(grant: &Grant) -> v1::Grant {
    let Quotas { bookings_percent, bookings_per_reference, documents_per_case } = grant.quotas;
    v1::Grant {
        kind: grant.kind.name().to_owned(),
        id: grant.id.clone(),
        actions: grant.actions.iter().map(|action| action.name().to_owned()).collect(),
        services: grant.services.iter().cloned().collect(),
        offices: grant.offices.iter().cloned().collect(),
        all_cases: grant.all_cases,
        quotas: Some(v1::GrantQuotas { bookings_percent, bookings_per_reference, documents_per_case }),
        note: grant.note.clone(),
    }
}

pub(crate) fn mode(strict: bool) -> v1::AccessMode {
    if strict { v1::AccessMode::Strict } else { v1::AccessMode::Legacy }
}

/// Describes the rights of a certificate without a grant. Quotas are set only where they apply.
pub(crate) fn default_grant(kind: Grantee, strict: bool) -> v1::Grant {
    let (rights, is_outside) = (Grant::default_of(kind), kind != Grantee::Admin);
    let quotas = v1::GrantQuotas {
        bookings_percent: Some(rights.quotas.bookings_percent()),
        bookings_per_reference: Some(rights.quotas.bookings_per_reference()),
        documents_per_case: Some(rights.quotas.documents_per_case()),
    };
    v1::Grant {
        all_cases: is_outside && !strict,
        quotas: (is_outside && strict).then_some(quotas),
        ..grant(rights)
    }
}

pub(super) fn action(action: Action, language: Language) -> v1::GrantAction {
    let (russian, english) = action.description();
    v1::GrantAction {
        name: action.name().to_owned(),
        description: language.t(russian, english).to_owned(),
        kinds: action.kinds().iter().map(|kind| kind.name().to_owned()).collect(),
    }
}

pub(super) fn kind_from(path: &str, text: &str) -> Result<Grantee, Failure> {
    let kind = typed::resolve(text, Grantee::ALL.map(Grantee::name)).and_then(Grantee::parse);
    kind.ok_or_else(|| {
        Failure::field(path, "ожидается portal, connector или admin", "expected portal, connector or admin")
    })
}

fn action_from(text: &str) -> Result<Action, Failure> {
    let (text, names) = (text.replace('_', "-"), || Action::ALL.iter().map(|action| action.name()));
    let action = typed::resolve(&text, names()).and_then(Action::parse);
    action.ok_or_else(|| Failure::Refused(with_known(refuse(FIELD_INVALID), "grant.actions", &text, names())))
}

/// Converts a grant as it was typed. Codes of services that differ only in case or alphabet become the catalogue's.
pub(super) fn grant_from(grant: v1::Grant, catalogue: &Catalogue) -> Result<Grant, Failure> {
    let lists = [
        ("grant.actions", &grant.actions),
        ("grant.services", &grant.services),
        ("grant.offices", &grant.offices),
    ];
    for (path, list) in lists {
        if list.len() > LISTED_MAX || list.iter().any(|code| code.len() > 256) {
            return Err(Failure::field(
                path,
                "не больше 200 коротких кодов",
                "expected at most 200 short codes",
            ));
        }
    }
    let service = |text: &String| {
        let known = catalogue.services().map(|service| service.code.as_str());
        typed::resolve(text, known).unwrap_or(text.trim()).to_owned()
    };
    let v1::GrantQuotas { bookings_percent, bookings_per_reference, documents_per_case } =
        grant.quotas.unwrap_or_default();
    Ok(Grant {
        kind: kind_from("grant.kind", &grant.kind)?,
        id: grant.id.trim().to_owned(),
        actions: grant.actions.iter().map(|text| action_from(text)).collect::<Result<_, _>>()?,
        services: grant.services.iter().map(service).collect(),
        offices: grant.offices.iter().map(|text| text.trim().to_owned()).collect(),
        all_cases: grant.all_cases,
        quotas: Quotas { bookings_percent, bookings_per_reference, documents_per_case },
        note: grant.note.trim().to_owned(),
    })
}
