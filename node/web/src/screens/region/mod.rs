//! Cases across the offices of a region (R-C4, R-C6).
//!
//! `paper` shows where a case's paper is and sets the issuing office, and `search` looks into other offices. The
//! registers that move paper are in `handover`.

mod paper;
mod search;

pub use paper::{blocks, chosen, offer, panel, whereabouts};

use crate::{
    error::PageResult,
    screens::{lists::every, names::Names},
    server::App,
    visit::SignedIn,
};
use axum::Router;
use okno_client::v1;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new().merge(paper::routes()).merge(search::routes())
}

/// Fetches all offices of the region.
pub async fn offices(signed: &SignedIn) -> PageResult<Vec<v1::Office>> {
    Ok(every!(signed.call, ListOfficesRequest {}, offices))
}

/// Fetches the names of all offices by code.
pub async fn office_names(signed: &SignedIn) -> PageResult<Names> {
    Ok(offices(signed).await?.into_iter().map(|office| (office.code, office.name)).collect())
}

/// Fetches the names of the offices that can receive paper.
pub async fn open_office_names(signed: &SignedIn) -> PageResult<Names> {
    let open = offices(signed).await?.into_iter().filter(|office| office.successor.is_empty());
    Ok(open.map(|office| (office.code, office.name)).collect())
}

/// Returns the offices as the codes and labels of a drop-down list, ordered by name.
pub fn office_choices(names: &Names) -> Vec<(&str, &str)> {
    let mut choices: Vec<_> = names.iter().map(|(code, name)| (code.as_str(), name.as_str())).collect();
    choices.sort_by_key(|(_, name)| *name);
    choices
}

/// Returns true if the user works in this office.
pub fn works_in(signed: &SignedIn, office: &str) -> bool {
    signed.me.works_in.iter().any(|own| own.code == office)
}
