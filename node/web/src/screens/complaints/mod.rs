//! Complaints: their lists (`list`), recording and correcting one (`form`), its page (`view`), and the decision with
//! its answer (`decision`).

mod decision;
mod form;
mod list;
mod view;

use super::files;
use crate::prelude::*;
use okno_client::v1::{
    ComplaintGround as Ground, ComplaintOutcome as Outcome, ComplaintRespondent as Respondent,
};

const RESPONDENTS: [(Respondent, &str, &str); 4] = [
    (Respondent::Employee, "На сотрудника МФЦ", "An employee of the centre"),
    (Respondent::Head, "На руководителя МФЦ", "The head of the centre"),
    (Respondent::Centre, "На МФЦ в целом", "The centre as a whole"),
    (Respondent::Authority, "На ведомство или его сотрудника", "An authority or its official"),
];
const GROUNDS: [(Ground, &str, &str); 11] = [
    (Ground::RegistrationLate, "Нарушен срок регистрации запроса", "The request was registered late"),
    (Ground::ServiceLate, "Нарушен срок предоставления услуги", "The service was late"),
    (
        Ground::ExtraDocuments,
        "Потребовали лишние документы или действия",
        "Needless documents or acts were asked for",
    ),
    (Ground::DocumentsRefused, "Отказали в приёме документов", "Documents were not accepted"),
    (Ground::ServiceRefused, "Отказали в услуге", "The service was refused"),
    (Ground::ExtraPayment, "Потребовали лишнюю плату", "A needless payment was asked for"),
    (
        Ground::CorrectionRefused,
        "Не исправили ошибки или исправили не в срок",
        "Errors were not corrected, or late",
    ),
    (Ground::IssueWrong, "Нарушен срок или порядок выдачи", "The result was handed out late or wrongly"),
    (Ground::Suspended, "Приостановили без основания", "The service was suspended without a ground"),
    (Ground::NewDemands, "Новые требования после первого отказа", "New demands after the first refusal"),
    (Ground::Other, "Другое", "Something else"),
];
const OUTCOMES: [(Outcome, &str, &str); 5] = [
    (Outcome::Upheld, "Удовлетворена", "Upheld"),
    (Outcome::PartlyUpheld, "Удовлетворена частично", "Partly upheld"),
    (Outcome::Rejected, "Отказано", "Rejected"),
    (Outcome::Unanswered, "Оставлена без ответа", "Left unanswered"),
    (Outcome::Forwarded, "Направлена в другой орган", "Forwarded"),
];

pub fn routes() -> Pages {
    Pages::new()
        .route("/complaints", CASE_READERS, get(list::open))
        .route("/complaints", CLERKS, post(form::record))
        .route("/complaints/new", CLERKS, get(form::new))
        .route("/complaints/period", CASE_READERS, get(list::period))
        .route("/complaints/{id}", CASE_READERS, get_post(view::show, decision::end))
        .route("/complaints/{id}/correct", CASE_READERS, get_post(form::edit, form::correct))
        .route("/complaints/{id}/revoke", CASE_READERS, post(decision::revoke))
        .route("/complaints/{id}/sent", CASE_READERS, post(decision::sent))
        .route("/complaints/{id}/remove-file", CASE_READERS, post(view::remove_file))
        .route("/complaints/{id}/print/{sheet}", CASE_READERS, get(view::print))
        .route("/files/complaints/{id}", CASE_READERS, files::upload_route(view::attach))
}

async fn load(
    signed: &SignedIn,
    id: uuid::Uuid,
) -> PageResult<(v1::Complaint, Vec<v1::ComplaintCorrection>)> {
    let found = signed.call(v1::GetComplaintRequest { read: None, complaint_id: id.to_string() }).await?;
    Ok((found.complaint.unwrap_or_default(), found.corrections))
}

fn to_page(id: impl std::fmt::Display) -> Redirect {
    page::saved(&format!("/complaints/{id}"))
}

/// Like [`to_page`], but passes the number to a user who may no longer read the complaint.
fn to_numbered_page(id: impl std::fmt::Display, number: &str) -> Redirect {
    Redirect::to(&super::url_with(&format!("/complaints/{id}"), &[("number", number)]))
}

/// Returns true if the user may correct what `author` recorded.
fn may_correct(signed: &SignedIn, author: Option<&v1::Actor>) -> bool {
    signed.has_editions()
        && (!signed.is(Role::Officer) || author.is_some_and(|author| author.id == signed.me.id))
}

/// Renders one entry of a description list, unless its text is empty.
fn fact(name: &str, text: &str) -> Html {
    html! { @if !text.is_empty() { dt { (name) } dd { (text) } } }
}

fn label_of<T: PartialEq>(l: Language, all: &[(T, &'static str, &'static str)], value: &T) -> &'static str {
    all.iter().find(|(one, ..)| one == value).map_or("", |(_, russian, english)| l.t(russian, english))
}

/// Renders a drop-down list of an enumeration's values, which begins without a choice.
fn choice_of<T: Copy + Into<i32>>(
    l: Language,
    name: &str,
    label: &str,
    chosen: i32,
    all: &[(T, &'static str, &'static str)],
) -> Html {
    let all = Vec::from_iter(
        all.iter().map(|(one, russian, english)| ((*one).into().to_string(), l.t(russian, english))),
    );
    let none = ("", l.t("— выберите —", "— choose —"));
    choice(
        name,
        label,
        &chosen.to_string(),
        [none].into_iter().chain(all.iter().map(|(value, text)| (value.as_str(), *text))),
    )
}

/// Renders the term that the centre has to meet next, or the last one that it had.
fn due(l: Language, complaint: &v1::Complaint) -> Html {
    let (action, deadline) = if complaint.answer_deadline.is_some() && complaint.sent_on.is_empty() {
        (l.t("отправить ответ до ", "send the answer by "), &complaint.answer_deadline)
    } else if complaint.recipient() == v1::ComplaintRecipient::Unspecified {
        (l.t("рассмотреть до ", "decide by "), &complaint.deadline)
    } else {
        (l.t("направить до ", "forward by "), &complaint.forwarding_deadline)
    };
    html! {
        @match deadline {
            Some(deadline) => { (action) (time::day(&deadline.date)) }
            None => (l.t("не рассчитан: нет производственного календаря", "not known: a production calendar is missing")),
        }
        @if deadline.as_ref().is_some_and(|deadline| deadline.passed) { " " (Tag::Late.of(l.t("просрочена", "overdue"))) }
    }
}
