//! A complaint's page, with its attachments, corrections and printed forms.

use super::{GROUNDS, RESPONDENTS, decision, due, fact, label_of, load, may_correct, to_page};
use crate::{
    prelude::*,
    screens::{
        files::{self, UploadForm},
        names::{self, Names},
        prints,
    },
};
use uuid::Uuid;

/// The complaint's office, and the names of the people who acted on the complaint.
pub struct Place {
    pub office: v1::Office,
    people: Names,
}

impl Place {
    /// Formats a day together with who acted on it.
    pub fn by(&self, day: &str, actor: Option<&v1::Actor>) -> String {
        actor.map(|actor| format!("{day}, {}", names::named(&self.people, &actor.id))).unwrap_or_default()
    }
}

/// Renders the link that prints the `acknowledgement` or the `answer`.
pub fn print_link(id: &str, sheet: &str, label: &str) -> Html {
    html! { a.button.second href=(format!("/complaints/{id}/print/{sheet}?print=1&back=/complaints/{id}")) { (label) } }
}

fn facts(l: Language, one: &v1::Complaint, place: &Place) -> Html {
    html! {
        (fact(l.t("Кто жалуется", "Complainant"), &one.complainant))
        (fact(l.t("Куда ответить", "Address for the reply"), &one.contact))
        (fact(l.t("На кого", "Against"), label_of(l, &RESPONDENTS, &one.respondent())))
        (fact(l.t("Сотрудник или орган", "Employee or body"), &one.against))
        @if one.case_id.is_empty() { (fact(l.t("Дело", "Case"), &labels::number(&one.case_number))) } @else {
            dt { (l.t("Дело", "Case")) }
            dd { a href=(format!("/cases/{}", one.case_id)) { @if one.case_number.is_empty() { (l.t("без номера", "without a number")) } @else { (labels::number(&one.case_number)) } } }
        }
        (fact(l.t("Зарегистрирована", "Registered"), &place.by(&time::day(&one.registered_on), one.registered_by.as_ref())))
    }
}

fn file_list(l: Language, all: &[v1::FileRef]) -> Html {
    html! { ul { @for file in all { li { a href=(files::link(file)) download { (file.name) " (" (files::size(l, file.size)) ")" } } } } }
}

fn attachments(signed: &SignedIn, one: &v1::Complaint) -> Html {
    let (l, id) = (signed.l, &one.complaint_id);
    html! {
        section.panel #attachments {
            h2 { (l.t("Приложения", "Attachments")) }
            @if one.attachments.is_empty() { p { (l.t("Приложений нет.", "Nothing is attached.")) } } @else { (file_list(l, &one.attachments)) }
            @if !signed.is(Role::Director) {
                form method="post" action=(format!("/files/complaints/{id}")) enctype="multipart/form-data" {
                    (request())
                    (files::field("files", l.t("Скан жалобы, документов или подписанного ответа", "A scan of the complaint, of documents or of the signed answer"), files::SCANS, true))
                    button.second { (l.t("Приложить", "Attach")) }
                }
            }
            @if !one.attachments.is_empty() && may_correct(signed, one.registered_by.as_ref()) {
                details {
                    summary { (l.t("Убрать ошибочное приложение", "Remove a wrong attachment")) }
                    form method="post" action=(format!("/complaints/{id}/remove-file")) {
                        (request())
                        (choice("file", l.t("Файл", "File"), "", one.attachments.iter().map(|file| (file.id.as_str(), file.name.as_str()))))
                        (field(Field { name: "reason", id: "removal-reason", label: l.t("Причина", "Reason"), required: true, ..Field::default() }))
                        button.danger { (l.t("Убрать файл", "Remove the file")) }
                    }
                }
            }
        }
    }
}

fn correction(l: Language, correction: &v1::ComplaintCorrection, place: &Place) -> Html {
    let before = correction.before.clone().unwrap_or_default();
    let (title, content) = if !before.attachments.is_empty() {
        (l.t("Убрано приложение", "Attachment removed"), file_list(l, &before.attachments))
    } else if before.ended_by.is_some() {
        (l.t("Отменено решение", "Decision revoked"), decision::recorded(l, &before, place))
    } else {
        let ground = fact(l.t("На что", "About"), label_of(l, &GROUNDS, &before.ground()));
        (
            l.t("Исправлена запись", "Record corrected"),
            html! { dl { (ground) (facts(l, &before, place)) } p.written { (before.text) } },
        )
    };
    let at = time::moment(correction.at.as_ref(), place.office.utc_offset_minutes);
    html! {
        details {
            summary { (title) ": " (correction.reason) " " small { (place.by(&at, correction.by.as_ref())) } }
            p { (l.t("Как было:", "Before:")) }
            (content)
        }
    }
}

/// Renders all that the person whom a complaint is against may know of it. `number` is empty if it is unknown.
fn withheld(signed: &SignedIn, number: &str) -> Html {
    let l = signed.l;
    let title = match (number, l) {
        ("", _) => l.t("Жалоба зарегистрирована", "The complaint is registered").to_owned(),
        (_, Language::Russian) => format!("Жалоба № {number} зарегистрирована"),
        (_, Language::English) => format!("Complaint № {number} is registered"),
    };
    let content = html! {
        h1 { (title) }
        section.panel.slim #withheld {
            (note(l, true, l.t("Записывать её ещё раз не нужно.", "There is no need to record it again.")))
            p { (l.t(
                "Жалоба подана на вас или вашего однофамильца, поэтому читают и рассматривают её другие.",
                "The complaint is against you or your namesake, so others read and decide it.",
            )) }
            p { (l.t(
                "Попросите другого сотрудника офиса открыть её в разделе «Жалобы», приложить сканы и напечатать заявителю расписку.",
                "Ask a colleague in the office to open it under “Complaints”, attach the scans and print the acknowledgement.",
            )) }
            p { a href="/complaints" { (l.t("Вернуться к жалобам", "Return to the complaints")) } }
        }
    };
    page::full(signed, &title, content)
}

pub async fn show(signed: SignedIn, Path(id): Path<Uuid>, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let (one, corrections) = match load(&signed, id).await {
        Err(error) if error.is(reason::COMPLAINT_AGAINST_CALLER) => {
            return Ok(withheld(&signed, query.get("number")));
        }
        loaded => loaded?,
    };
    let office = v1::GetOfficeRequest { read: None, code: one.office.clone() };
    let (office, mut people) =
        tokio::try_join!(signed.call(office), names::people(&signed.visit, &one.office))?;
    // The director is on no office's list. Somebody who has left the directory is shown by id.
    let actors: Vec<_> = [&one.ended_by, &one.sent_by]
        .into_iter()
        .chain(corrections.iter().map(|one| &one.by))
        .flatten()
        .collect();
    for actor in actors {
        if !people.contains_key(&actor.id) {
            let found = signed.call(v1::GetPersonRequest { read: None, person_id: actor.id.clone() }).await;
            people.extend(
                found.ok().and_then(|found| found.person).map(|person| (person.person_id, person.name)),
            );
        }
    }
    let place = Place { office: office.office.unwrap_or_default(), people };
    let provisional =
        one.deadline.as_ref().filter(|_| one.ended_by.is_none()).map_or("", |deadline| &deadline.provisional);
    let title = format!("{} № {}", l.t("Жалоба", "Complaint"), one.number);
    let content = html! {
        h1 { (title) }
        p.subject { (label_of(l, &GROUNDS, &one.ground())) @if signed.is(Role::Director) { " · " (place.office.name) } }
        div.columns {
            div {
                section.panel #complaint {
                    dl {
                        (facts(l, &one, &place))
                        dt { (l.t("Срок", "Due")) }
                        dd #due { strong { (due(l, &one)) } @if !provisional.is_empty() { br; small { (l.t("Может сдвинуться: ", "May move: ")) (provisional) } } }
                    }
                    h2 { (l.t("Суть жалобы", "The complaint")) }
                    p.written { (one.text) }
                    p.onward {
                        (print_link(&one.complaint_id, "acknowledgement", l.t("Напечатать расписку", "Print the acknowledgement")))
                        @if may_correct(&signed, one.registered_by.as_ref()) { a href=(format!("/complaints/{id}/correct")) { (l.t("Исправить запись", "Correct the record")) } }
                    }
                }
                @if signed.has_editions() { (attachments(&signed, &one)) }
            }
            div {
                (decision::section(&signed, &one, &corrections, &place))
                @if !corrections.is_empty() {
                    section.panel #corrections {
                        h2 { (l.t("Исправления", "Corrections")) }
                        @for one in &corrections { (correction(l, one, &place)) }
                    }
                }
            }
        }
    };
    Ok(page::full(&signed, &title, content))
}

pub async fn print(
    signed: SignedIn,
    Path((complaint_id, sheet)): Path<(String, String)>,
    Query(query): Query<prints::PrintQuery>,
) -> PageResult<Html> {
    let (l, answer) = (signed.l, sheet == "answer");
    let sheet = signed.call(v1::RenderComplaintRequest { read: None, complaint_id, answer }).await?.sheet;
    let title = if answer {
        l.t("Ответ на жалобу", "Answer to a complaint")
    } else {
        l.t("Расписка о приёме жалобы", "Acknowledgement of a complaint")
    };
    Ok(prints::printed(&signed, title, &sheet, html! {}, &query))
}

pub async fn attach(Path(id): Path<Uuid>, form: UploadForm) -> PageResult<Redirect> {
    let attach = v1::AttachComplaintFilesRequest {
        meta: forms::meta(form.text("request"), 0),
        complaint_id: id.to_string(),
        files: form.files("files").iter().map(files::named).collect(),
    };
    form.signed.call(attach).await?;
    Ok(to_page(id))
}

pub async fn remove_file(signed: SignedIn, Path(id): Path<Uuid>, form: Posted) -> PageResult<Redirect> {
    let remove = v1::RemoveComplaintFileRequest {
        meta: form.meta(),
        complaint_id: id.to_string(),
        file: form.text("file"),
        reason: form.text("reason"),
    };
    signed.call(remove).await.map_err(PageError::placed)?;
    Ok(to_page(id))
}
