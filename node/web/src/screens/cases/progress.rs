//! The line that shows how far a case has come on its route.

use crate::prelude::*;
use okno_client::v1::{CaseState, Route};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Reception,
    Centre,
    Authority,
    Preparation,
    Collection,
    End,
}

fn stage(case: &v1::Case) -> Stage {
    let state = case.suspension.as_ref().map_or(case.state(), v1::Suspension::from);
    match state {
        CaseState::Draft | CaseState::Unspecified => Stage::Reception,
        CaseState::Accepted | CaseState::Interagency | CaseState::Suspended => Stage::Centre,
        CaseState::AtAuthority => Stage::Authority,
        CaseState::ResultReceived | CaseState::Refused if case.route() != Route::IssuedByAuthority => {
            Stage::Preparation
        }
        CaseState::ResultReceived | CaseState::Refused | CaseState::ReadyForIssue | CaseState::Unclaimed => {
            Stage::Collection
        }
        CaseState::Issued | CaseState::Withdrawn | CaseState::Archived => Stage::End,
    }
}

/// Renders the stages of the case's route. A case that has ended has no line, because its heading says how.
pub fn line(l: Language, case: &v1::Case) -> Html {
    let (now, route) = (stage(case), case.route());
    let centre_decides = labels::centre_decides(route);
    let stages = [
        (Stage::Reception, l.t("Приём", "Reception"), true),
        (
            Stage::Centre,
            if centre_decides {
                l.t("Решение", "Decision")
            } else {
                l.t("Подготовка комплекта", "In the centre")
            },
            route != Route::ResultOnly,
        ),
        (Stage::Authority, l.t("Ведомство", "Authority"), !centre_decides && route != Route::ResultOnly),
        (
            Stage::Preparation,
            l.t("Подготовка к выдаче", "Preparing the result"),
            !matches!(route, Route::IssuedByAuthority | Route::ResultOnly),
        ),
        (Stage::Collection, l.t("Выдача", "Collection"), true),
    ];
    html! { @if now != Stage::End {
        ol #progress.unprinted aria-label=(l.t("Ход дела", "The case's progress")) {
            @for (stage, label, _) in stages.into_iter().filter(|(stage, _, is_on_route)| *is_on_route || *stage == now) {
                li.passed[stage < now] aria-current=[(stage == now).then_some("step")] { (label) }
            }
        }
    } }
}
