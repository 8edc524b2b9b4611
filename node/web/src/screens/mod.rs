//! The screens: one module each, with its routes.

mod absences;
mod account;
mod admin;
mod applicant;
pub mod audit;
mod authority;
mod blanks;
pub mod board;
mod booking;
mod call_centre;
mod cases;
mod complaints;
mod complex;
mod corrections;
pub mod desk;
mod device;
pub mod directory;
mod editor;
mod esia;
pub mod files;
mod handover;
mod head;
mod kiosk;
pub mod lists;
mod migration;
pub mod names;
mod notices;
pub mod office;
mod party_signing;
pub mod prints;
pub mod privacy;
mod public;
mod ratings;
mod reception;
mod region;
mod registers;
mod requests;
mod rules;
pub mod scanner;
mod scans;
pub mod sight;
mod sign_in;
mod signing;
pub mod work;

use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new()
        .route("/", STAFF, get(home))
        .merge(crate::manual::routes())
        .merge(sign_in::routes())
        .merge(account::routes())
        .merge(esia::routes())
        .merge(admin::routes())
        .merge(editor::routes())
        .merge(applicant::routes())
        .merge(booking::routes())
        .merge(audit::routes())
        .merge(absences::routes())
        .merge(authority::routes())
        .merge(call_centre::routes())
        .merge(blanks::routes())
        .merge(board::routes())
        .merge(cases::routes())
        .merge(work::routes())
        .merge(desk::routes())
        .merge(files::routes())
        .merge(scans::routes())
        .merge(scanner::case::routes())
        .merge(signing::routes())
        .merge(handover::routes())
        .merge(head::routes())
        .merge(kiosk::routes())
        .merge(migration::routes())
        .merge(ratings::routes())
        .merge(public::routes(false))
        .merge(sight::routes())
        .merge(prints::routes())
        .merge(privacy::routes())
        .merge(requests::routes())
        .merge(notices::routes())
        .merge(office::routes())
        .merge(reception::routes())
        .merge(region::routes())
        .merge(registers::routes())
        .merge(complaints::routes())
        .merge(complex::routes())
        .merge(corrections::routes())
        .merge(device::routes())
}

/// Returns the routes of the public listener: the pages that need no sign-in.
pub fn public_routes() -> Pages {
    Pages::new()
        .route("/language", ANYONE, post(sign_in::language))
        .merge(applicant::routes())
        .merge(booking::routes())
        .merge(ratings::routes())
        .merge(public::routes(true))
        .merge(sight::routes())
        .merge(registers::public::routes())
}

/// Redirects to the start page of the person's role.
async fn home(signed: SignedIn) -> Redirect {
    Redirect::to(match signed.role() {
        Some(Role::Administrator) => "/admin/people",
        Some(Role::Editor) => "/services",
        Some(Role::Security) => "/audit",
        Some(Role::Director) => "/director",
        Some(Role::Courier) => "/courier",
        Some(Role::CallOperator) => "/calls",
        Some(Role::Authority) => "/authority",
        Some(Role::Auditor) => "/account",
        Some(Role::Officer | Role::Head) if signed.window().is_empty() => "/today",
        Some(Role::Officer | Role::Head) | None => "/desk",
    })
}

/// Builds a URL from a path and query parameters, omitting parameters with empty values.
pub fn url_with(path: &str, params: &[(&str, &str)]) -> String {
    let params: Vec<_> = params.iter().filter(|(_, value)| !value.is_empty()).collect();
    // Encoding string pairs cannot fail.
    format!("{path}?{}", serde_urlencoded::to_string(params).unwrap_or_default())
}

/// The fallback handler, which returns the "no such page" error.
pub async fn not_found(visit: Visit) -> Response {
    PageError::not_found(visit.l).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_encode_parameters_and_omit_empty_ones() {
        assert_eq!(url_with("/head", &[("office", "а&b"), ("day", "")]), "/head?office=%D0%B0%26b");
    }
}
