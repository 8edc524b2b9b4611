//! An original that several cases list is somewhere: a reference to another case leads to the paper.

use okno_client::v1::{self, CaseState, PaperHolder};

fn originals(case: &v1::Case) -> impl Iterator<Item = &v1::Paper> {
    case.obligations.iter().flat_map(|owed| &owed.papers).filter(|paper| paper.document > 0)
}

/// Returns true if the case has an original, or refers to one that has. `hops` ends a circle.
fn leads_to_paper(id: &str, cases: &[v1::Case], hops: usize) -> bool {
    // A blocked case shows no papers, and an erased one has left the walk.
    let Some(case) =
        cases.iter().find(|case| case.case_id == id && !case.blocked && case.obligations.is_some())
    else {
        return true;
    };
    originals(case).any(|paper| match paper.holder() {
        PaperHolder::Centre | PaperHolder::Courier | PaperHolder::Authority | PaperHolder::Kept => true,
        PaperHolder::Case => hops > 0 && leads_to_paper(&paper.held_by, cases, hops - 1),
        _ => false,
    })
}

/// Returns a failure if a case that has yet to leave counts on an original that no case has.
pub fn dangling(cases: &[v1::Case]) -> Option<String> {
    let unsent = cases.iter().filter(|case| case.state() == CaseState::Accepted);
    let mut references = unsent.flat_map(originals).filter(|paper| paper.holder() == PaperHolder::Case);
    references
        .any(|paper| !leads_to_paper(&paper.held_by, cases, cases.len()))
        .then(|| "a case refers to an original that no case has".to_owned())
}
