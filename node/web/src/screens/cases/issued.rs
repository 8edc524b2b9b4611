//! The hand-out receipt (расписка о выдаче): what was handed out, to whom, when and by whom, with room for
//! signatures. It can be reprinted.

use super::{applicant, case, catalogue::Titles, handing_out::is_ready, list::list_page};
use crate::{prelude::*, screens::prints};
use okno_client::v1::case_filter::By;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/issued", CLERKS, get(show))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct PrintQuery {
    /// If it is non-empty, the page prints as soon as it opens.
    print: String,
}

/// Returns the office where a case's papers lie.
fn holder<'a>(owner: &'a str, location: Option<&'a v1::CaseLocation>) -> &'a str {
    location.map_or(owner, |location| &location.holding_office)
}

/// Returns the same applicant's other cases that are ready at this office.
async fn others(signed: &SignedIn, case: &v1::Case) -> PageResult<Vec<v1::CaseSummary>> {
    // With several parties, the visitor need not be the first of them.
    let Some(number) =
        case.applicants.first().filter(|_| case.applicants.len() == 1).and_then(applicant::number)
    else {
        return Ok(Vec::new());
    };
    let found = list_page(signed, By::Applicant(number), "", 50).await?.cases;
    let here = holder(&case.office, case.location.as_ref());
    Ok(found
        .into_iter()
        .filter(|one| holder(&one.office, one.location.as_ref()) == here && is_ready(one.state()))
        .collect())
}

async fn show(signed: SignedIn, Path(id): Path<String>, Query(query): Query<PrintQuery>) -> PageResult<Html> {
    let l = signed.l;
    let (case, titles) = tokio::try_join!(case(&signed, &id), Titles::load(&signed))?;
    let sheet = prints::stored_sheet(&signed, &id, "issue", !query.print.is_empty());
    let (sheet, others) = tokio::join!(sheet, others(&signed, &case));
    let (others, unloaded) = optional(others, l.t("другие дела заявителя", "the applicant's other cases"));
    let title = l.t("Расписка о выдаче", "Receipt of the result");
    let content = html! {
        h1.unseen { (title) }
        p.after.unprinted {
            (prints::button(l.t("Напечатать", "Print"))) " "
            a href=(format!("/cases/{id}")) { (l.t("К делу", "To the case")) } " · "
            a href="/handing-out" { (l.t("К выдаче", "Back to the results that are ready")) }
        }
        (unloaded)
        @for one in &others {
            p.note.unprinted {
                (l.t("Этому заявителю готово ещё: ", "This applicant has more to collect: ")) (titles.service(&one.service)) " "
                a href=(format!("/handing-out/{}", one.case_id)) { (l.t("Выдать", "Hand out")) }
            }
        }
        (sheet?)
    };
    Ok(page::full(&signed, title, content))
}

/// Returns true if at least one party has collected its copy.
pub fn has_hand_out(case: &okno_client::v1::Case) -> bool {
    !case.received_by.is_empty() || case.parties.iter().any(|party| !party.received_by.is_empty())
}
