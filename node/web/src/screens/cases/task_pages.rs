//! The pages of the tasks that are no step of a case. Each has one main button, which ends the task or begins its work.

use super::{case, page::title, papers, recipient, tasks};
use crate::{
    prelude::*,
    screens::{files, prints, reception::people::written_phone},
};
use okno_application::documents::{APPLICATION, APPLICATIONS};
use okno_client::v1::CaseTaskKind as Kind;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/tasks/{task}", CLERKS, get_post(show, close)).route(
        "/cases/{id}/signed-on-paper",
        CLERKS,
        post(signed_on_paper),
    )
}

fn kind(l: Language, name: &str) -> PageResult<Kind> {
    Ok(match name {
        "correct" => Kind::Correct,
        "ask" => Kind::Ask,
        "new-signature" => Kind::SignAgain,
        "call" => Kind::Call,
        "inform" => Kind::Inform,
        "loss" => Kind::Loss,
        "duplicate" => Kind::Duplicate,
        "send-on" => Kind::SendOn,
        "return" => Kind::Return,
        _ => return Err(PageError::not_found(l)),
    })
}

/// The task that a page shows. Its forms name the occasion, so that they end no later task of the same kind.
struct Shown {
    path: String,
    occasion: u32,
}

async fn show(signed: SignedIn, Path((id, name)): Path<(String, String)>) -> PageResult {
    let (l, kind, back) = (signed.l, kind(signed.l, &name)?, format!("/cases/{id}"));
    let case = case(&signed, &id).await?;
    let open = Vec::from_iter(tasks::of(&case).iter().filter(|task| task.kind() == kind));
    if open.is_empty() {
        // Somebody has done it, and the case's page shows what is next.
        return Ok(Redirect::to(&back).into_response());
    }
    let here = Shown { path: format!("{back}/tasks/{name}"), occasion: open[0].occasion };
    let (heading, body) = match kind {
        Kind::Correct => (
            l.t("Устранить замечания ведомства", "Correct the returned case"),
            correct(&signed, &case, &here),
        ),
        Kind::Ask => (l.t("Уточнить сведения", "Complete the details"), ask(&signed, &case, &here)),
        Kind::SignAgain => (
            l.t("Подписать заявление заново", "Have the application signed again"),
            sign_again(&signed, &case, &here).await?,
        ),
        Kind::Call => (l.t("Позвонить заявителю", "Call the applicant"), call(&signed, &case, &here)),
        Kind::Inform => {
            (l.t("Исправление после передачи", "A correction after the sending"), inform(l, &case, &here))
        }
        Kind::Duplicate => {
            (l.t("Дубликат результата", "A duplicate of the result"), papers::task_form(l, &case, open[0]))
        }
        Kind::Loss => (l.t("Утрата оригинала", "A lost original"), call(&signed, &case, &here)),
        Kind::SendOn => (
            l.t("Дослать документы в ведомство", "Send papers after the set"),
            papers::task_form(l, &case, open[0]),
        ),
        _ => (
            l.t("Вернуть оригиналы заявителю", "Give the originals back"),
            papers::task_form(l, &case, open[0]),
        ),
    };
    let content = html! {
        h1 { (heading) }
        p.subject { a href=(back) { (title(l, &case)) } " · " (case.service_name) }
        section #task.panel.confirmation {
            @for task in &open { p.note { (tasks::sentence(l, task)) } }
            (body)
        }
    };
    Ok(page::full(&signed, heading, content).into_response())
}

/// Renders the form that closes a task with a note.
fn closing(here: &Shown, question: &str, button: &str, is_main: bool) -> Html {
    html! {
        form method="post" action=(here.path) data-steps data-start[is_main] {
            (request())
            input type="hidden" name="occasion" value=(here.occasion);
            (field(Field { name: "note", id: if is_main { "note" } else { "other-note" }, label: question, required: true, ..Field::default() }))
            button id=[is_main.then_some("confirm")] .second[!is_main] data-next[is_main] { (button) }
        }
    }
}

/// Renders the parties' telephones.
fn telephones(signed: &SignedIn, case: &v1::Case) -> Html {
    let (l, today) = (signed.l, time::today(super::offset(signed, &case.office)));
    let people = Vec::from_iter(case.applicants.iter().flat_map(|party| recipient::known(l, party, today)));
    html! {
        @for one in people.iter().map(|one| &one.person) {
            p { (one.name) ": " @if one.phone.is_empty() { (l.t("телефона нет", "no telephone")) } @else { a.phone href={ "tel:" (one.phone) } { (written_phone(&one.phone)) } } }
        }
    }
}

fn correct(signed: &SignedIn, case: &v1::Case, here: &Shown) -> Html {
    let (l, id) = (signed.l, &case.case_id);
    html! {
        (telephones(signed, case))
        div.ways {
            a href={ "/cases/" (id) "/applicants" } { (l.t("Исправить сведения о заявителе", "Correct the applicant's details")) }
            @if case.has_answers { a href={ "/cases/" (id) "/application" } { (l.t("Исправить ответы в заявлении", "Correct the application's answers")) } }
            a href={ "/cases/" (id) "#documents" } { (l.t("Добавить или заменить документ", "Add or replace a document")) }
        }
        p { (l.t("Когда всё исправлено, отметьте это. До тех пор дело не попадёт в реестр.", "When everything is corrected, say so here. Until then, no register takes the case.")) }
        (closing(here, l.t("Что исправлено", "What was corrected"), l.t("Замечания устранены", "It is corrected"), true))
    }
}

fn ask(signed: &SignedIn, case: &v1::Case, here: &Shown) -> Html {
    let l = signed.l;
    html! {
        (telephones(signed, case))
        p { a #confirm.button href={ "/cases/" (case.case_id) "/applicants" } { (l.t("Вписать сведения", "Enter the details")) } }
        details {
            summary { (l.t("Узнать не удалось", "The details are not available")) }
            (closing(here, l.t("Почему", "Why"), l.t("Продолжить без этих сведений", "Go on without them"), false))
        }
    }
}

fn call(signed: &SignedIn, case: &v1::Case, here: &Shown) -> Html {
    let l = signed.l;
    html! {
        (telephones(signed, case))
        (closing(here, l.t("С кем и о чём договорились", "Who answered, and what was agreed"), l.t("Записать звонок", "Record the call"), true))
    }
}

fn inform(l: Language, case: &v1::Case, here: &Shown) -> Html {
    let is_decided = case.outcome() != v1::CaseOutcome::Unspecified;
    html! {
        p { @if is_decided {
            (l.t("Если в результате прежние сведения, верните его на исправление на вкладке «Передача». Если он верен, отметьте это.", "If the result has the earlier data, return it for correction on the Transfer tab. If it is right, say so here."))
        } @else {
            (l.t("Напишите или позвоните в ведомство. Если ему нужно новое заявление, напечатайте его на вкладке «Бланки», дайте подписать и добавьте в документы дела.", "Write to the authority or call it. If it needs a new application, print one on the Forms tab, have it signed, and add it to the case's documents."))
        } }
        (closing(here, l.t("Что сделано", "What was done"), l.t("Исправление учтено", "It is dealt with"), true))
    }
}

async fn sign_again(signed: &SignedIn, case: &v1::Case, here: &Shown) -> PageResult<Html> {
    let (l, id) = (signed.l, &case.case_id);
    let printed = prints::list(signed, id).await?;
    let current = printed.iter().rfind(|print| print.form == "application" && !print.outdated);
    Ok(html! {
        (telephones(signed, case))
        form method="post" action={ "/cases/" (id) "/prints" } {
            (request())
            input type="hidden" name="form" value="application";
            input type="hidden" name="back" value=(here.path);
            @if current.is_none() { button #confirm { (l.t("Напечатать исправленное заявление", "Print the corrected application")) } }
            @else { button.second { (l.t("Напечатать ещё раз", "Print again")) } }
        }
        @if printed.iter().rfind(|print| print.form == "consent").is_some_and(|print| print.outdated) {
            p.note { (l.t("Согласие на обработку данных тоже подписано до исправления.", "The consent to data processing was signed before the correction too.")) }
            (action_form(&format!("/cases/{id}/prints"), l.t("Напечатать новое согласие", "Print a new consent"), "", "second", html! {
                input type="hidden" name="form" value="consent";
                input type="hidden" name="back" value=(here.path);
            }))
        }
        @if current.is_some() && case.documents.iter().all(|one| !APPLICATIONS.contains(&one.kind.as_str())) {
            p.note {
                (l.t("Программа не знает, какой из документов этой услуги — заявление. Положите новое в папку вместо прежнего, а если прежнее отсканировано, ", "Okno does not know which of this service's documents is the application. Put the new one into the folder, and if the earlier one was scanned, "))
                a href={ "/cases/" (id) "#documents" } { (l.t("замените его скан", "replace that scan")) } "."
            }
            (closing(here, l.t("Что заменено", "What was replaced"), l.t("Заявление заменено", "It is replaced"), true))
        } @else if let Some(print) = current {
            h2 { (l.t("Заявитель подписал", "The applicant has signed")) }
            form method="post" action={ "/files/signed/" (id) } enctype="multipart/form-data" {
                (request())
                input type="hidden" name="print" value=(print.number);
                (files::field("signed", l.t("Скан подписанного заявления", "The scan of the signed application"), files::SHEETS, true))
                button #confirm { (l.t("Приложить скан", "Attach the scan")) }
            }
            (action_form(&format!("/cases/{id}/signed-on-paper"), l.t("Подписано на бумаге, без скана", "Signed on paper, without a scan"), "", "second", html! {
                input type="hidden" name="print" value=(print.number);
            }))
            p { small { (l.t("Положите новое заявление в папку вместо прежнего.", "Put the new application into the folder in place of the earlier one.")) } }
        }
        details {
            summary { (l.t("На подписанном листе уже верные сведения", "The signed sheet has the right data already")) }
            (closing(here, l.t("Почему новая подпись не нужна", "Why no new signature is needed"), l.t("Оставить прежнее заявление", "Keep the earlier application"), false))
        }
    })
}

/// Lists the application that was signed on a print, unless a later correction has outdated that print.
async fn signed_on_paper(signed: SignedIn, Path(id): Path<String>, posted: Posted) -> PageResult<Redirect> {
    let (l, number) = (signed.l, posted.typed_number(signed.l, "print")?);
    if !prints::list(&signed, &id).await?.iter().any(|print| Some(print.number) == number && !print.outdated)
    {
        return Err(PageError::new(l, l.t(
            "После печати сведения исправили ещё раз. Обновите страницу и напечатайте заявление заново.",
            "The data was corrected again after this print. Reload the page, and print the application again.",
        )));
    }
    let mut listed = case(&signed, &id).await?.documents.into_iter().map(|document| document.kind);
    let kind = listed.find(|kind| APPLICATIONS.contains(&kind.as_str())).unwrap_or(APPLICATION.to_owned());
    let request = v1::AddDocumentRequest {
        meta: posted.meta(),
        case_id: id.clone(),
        kind,
        form: v1::DocumentForm::Original.into(),
        sheets: 1,
        ..Default::default()
    };
    signed.call(request).await?;
    Ok(page::saved(&format!("/cases/{id}")))
}

async fn close(
    signed: SignedIn,
    Path((id, name)): Path<(String, String)>,
    posted: Posted,
) -> PageResult<Redirect> {
    let request = v1::CloseCaseTaskRequest {
        meta: posted.meta(),
        case_id: id.clone(),
        kind: kind(signed.l, &name)?.into(),
        note: posted.required(signed.l, "note")?,
        occasion: posted.typed_number(signed.l, "occasion")?,
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&format!("/cases/{id}")))
}
