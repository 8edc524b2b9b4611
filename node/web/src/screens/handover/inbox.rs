//! The inbox: electronic applications that are waiting for an officer, who reviews each one on its case page.

use crate::{prelude::*, screens::cases::catalogue::Titles};

pub fn routes() -> Pages {
    Pages::new().route("/inbox", CLERKS, get(show))
}

/// Renders the status of the documents requested from an applicant: received, overdue or awaited. `today` is
/// an ISO date.
pub fn documents_status(l: Language, review: &v1::ApplicationReview, today: &str) -> Html {
    html! {
        @if review.papers_came { (Tag::Plain.of(l.t("документы пришли", "papers came"))) }
        @else if review.until.as_str() < today { span.tag.late { (l.t("срок прошёл ", "overdue since ")) (time::day(&review.until)) } }
        @else { span.tag.soon { (l.t("ждём до ", "awaited until ")) (time::day(&review.until)) } }
    }
}

async fn show(signed: SignedIn) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let titles = Titles::load(&signed).await?;
    let entries = every!(signed.call, ListInboxRequest { office: office.code.clone() }, entries);
    let today = time::today(office.utc_offset_minutes).to_string();
    let (awaited, due): (Vec<_>, Vec<_>) = entries.iter().partition(|entry: &&v1::InboxEntry| {
        entry.review.as_ref().is_some_and(|review| !review.papers_came && review.until >= today)
    });
    let table = |entries: &[&v1::InboxEntry]| {
        html! {
            @if entries.is_empty() { (empty_message(l.t("Таких заявлений нет", "There are no such applications"))) } @else {
                table {
                    (columns(l, &[
                        Column::Text("Заявитель", "Applicant"), Column::Text("Услуга", "Service"), Column::Text("Пришло", "Came"),
                        Column::Number("Документов", "Documents"), Column::Text("Состояние", "State"),
                    ]))
                    tbody { @for entry in entries {
                        @let case = entry.case.clone().unwrap_or_default();
                        tr {
                            th scope="row" { a href=(format!("/cases/{}", case.case_id)) { @if case.applicant.is_empty() { (l.t("Без имени", "No name")) } @else { (case.applicant) } } }
                            td { (titles.service(&case.service)) }
                            td { (time::moment(case.opened_at.as_ref(), office.utc_offset_minutes)) @if let Some(by) = &entry.opened_by { br; small { (by.id) } } }
                            td.number { (case.documents) }
                            td { @match &entry.review { Some(review) => (documents_status(l, review, &today)), None => (Tag::Plain.of(l.t("новое", "new"))) } }
                        }
                    } }
                }
            }
        }
    };
    let heading = l.t("Входящие заявления", "Inbox");
    let content = html! {
        h1 { (heading) }
        section #due { h2 { (l.t("Ждут решения", "To be answered")) " " span.count { (due.len()) } } (table(&due)) }
        section #awaited { h2 { (l.t("Ждём документы от заявителя", "Papers are awaited")) " " span.count { (awaited.len()) } } (table(&awaited)) }
    };
    Ok(page::full(&signed, heading, content))
}
