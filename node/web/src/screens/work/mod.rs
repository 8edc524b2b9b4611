//! The pages with which staff share the work on cases (R-C13).
//!
//! - `today`: the first page of an officer and of a head. `queues`: the queues that it and the menu count.
//! - `filter`: the form and the address of a filtered list. `list`: that list. `table`: any table of cases.
//! - `assign`: assignment by a head. `comments`: comments on a case.
//! - `team`: an office's people and their absences.

mod assign;
mod comments;
mod filter;
mod list;
mod queues;
mod table;
mod team;
mod today;

pub use filter::Filter;
pub use list::{filtered, offices};
pub use queues::Counts;
pub use table::CaseTable;
pub use today::reminder;

use crate::prelude::*;
use okno_client::v1::CaseState;
use team::Team;

pub fn routes() -> Pages {
    Pages::new()
        .route("/today", CLERKS, get(today::show))
        .route("/cases/assign", HEADS, post(assign::many))
        .route("/cases/{id}/assign", HEADS, post(assign::one))
        .route("/cases/{id}/comments", CLERKS, post(comments::add))
        .route("/cases/{id}/comments/read", CLERKS, post(comments::mark_read))
}

/// Returns true if a case in this state needs no officer any more.
fn is_finished(state: CaseState) -> bool {
    matches!(state, CaseState::Issued | CaseState::Withdrawn | CaseState::Archived)
}

/// Returns true if this person can comment now, and as a head assign.
fn can_write(signed: &SignedIn) -> bool {
    signed.is_among(CLERKS) && signed.has_editions() && !signed.visit.is_offline()
}

/// Renders a case's comments, and for a head the form that assigns it.
pub async fn panel(signed: &SignedIn, case: &v1::Case) -> Html {
    if !signed.has_editions() {
        return html! {};
    }
    // The staff of an office that holds another's case choose among their own colleagues.
    let own = signed.me.works_in.iter().find(|own| own.code == case.office).or(signed.office().ok());
    let request = v1::ListCommentsRequest { read: None, case_id: case.case_id.clone() };
    let team = Team::load(signed, own.map_or(&case.office, |own| &own.code));
    let (found, team) = match tokio::try_join!(signed.call(request), team) {
        Ok(found) => found,
        Err(error) => return error.unloaded(signed.l.t("комментарии", "the comments")),
    };
    html! {
        @if can_write(signed) || !found.comments.is_empty() { (comments::section(signed, case, &found.comments, &team)) }
        @if can_write(signed) && signed.is(Role::Head) && !case.blocked && !is_finished(case.state()) { (assign::section(signed.l, case, &team)) }
    }
}
