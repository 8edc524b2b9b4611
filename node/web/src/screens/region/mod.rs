//! Cases across the offices of a region (R-C4, R-C6).
//!
//! `paper` shows where a case's paper is and sets the issuing office, and `search` looks into other offices. The
//! registers that move paper are in `handover`.

mod paper;
mod search;

pub use paper::{blocks, chosen, offer, panel, whereabouts};

use crate::{
    prelude::*,
    screens::{directory, names::Names},
};

pub fn routes() -> Pages {
    Pages::new().merge(paper::routes()).merge(search::routes())
}

/// Fetches the names of all offices by code.
pub async fn office_names(signed: &SignedIn) -> PageResult<Names> {
    Ok(directory::named_offices(signed).await?.1)
}

/// Fetches the names of the offices that can receive paper.
pub async fn open_office_names(signed: &SignedIn) -> PageResult<Names> {
    let (all, mut names) = directory::named_offices(signed).await?;
    for closed in all.iter().filter(|office| !office.successor.is_empty()) {
        names.remove(&closed.code);
    }
    Ok(names)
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
