//! The services that have rules, roles, grounds and a term for passing a case on.

use super::region::{self, RESULT_KIND, title, working};
use okno_application::rules::{IN_PERSON, Rule};
use okno_domain::{
    case::Case,
    catalogue::{DayKind, Ground, InSet, Load, PartyRole, Route, Service, ServiceDetails},
};

pub const FEE: u64 = 100;
pub const URGENT_FEE: u64 = 300;
/// The fact of the answers that raises the fee and requires a request.
pub const URGENT: &str = "urgent=true";
/// The role of the first party.
pub const SELLER: &str = "seller";
/// The role of the other parties, the first of whom pays.
pub const BUYER: &str = "buyer";
pub const GROUND: &str = "forgery";
const SUFFIX: &str = "-ruled";

/// Returns the code of a route's service with rules.
pub fn ruled(route: Route) -> String {
    [route.name(), SUFFIX].concat()
}

pub fn is_ruled(case: &Case) -> bool {
    case.head().service.ends_with(SUFFIX)
}

/// Adds a variant with rules of a plain service.
pub fn add_ruled(load: &mut Load, plain: &Service) {
    let (route, list) = (plain.details.route, |text: &str| vec![text.to_owned()]);
    let rule = |code: &str, when| Rule {
        code: code.into(),
        name: title().ru,
        name_en: title().en,
        when,
        ..Rule::default()
    };
    let role = |code: &str, min, max| PartyRole { code: code.into(), name: title(), min, max };
    let grounds = vec![Ground { code: GROUND.into(), name: title() }];
    let details = ServiceDetails {
        parent: plain.code.clone(),
        roles: vec![role(SELLER, 1, 1), role(BUYER, 0, 0)],
        acceptance_grounds: grounds.clone(),
        refusal_grounds: grounds,
        transfer: (route == Route::Authority).then_some(working(1)),
        returned_documents: list("passport"),
        rules: vec![
            Rule {
                fee_kopecks: Some(URGENT_FEE),
                requests: list(RESULT_KIND),
                ..rule("urgent", list(URGENT))
            },
            Rule {
                require: list("application"),
                collect: IN_PERSON.into(),
                ..rule("attorney", list("applicant.representative=attorney"))
            },
            Rule { waive: list("application"), payer: BUYER.into(), ..rule("always", Vec::new()) },
        ],
        signed_decision: route == Route::Centre,
        result_kinds: if route == Route::Automatic { RESULT_KIND.into() } else { String::new() },
        ..plain.details.clone()
    };
    let mut service = Service { code: ruled(route), details, ..plain.clone() };
    service.documents[1].set = InSet::Never;
    service.delivery.kind = DayKind::Calendar;
    service.details.fee.iter_mut().for_each(|fee| fee.exemptions[0].kopecks = FEE / 2);
    load.add_service(service, &region::form());
}
