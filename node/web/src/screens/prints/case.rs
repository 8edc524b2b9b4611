//! The printed forms of a case: printing one, listing those already printed, and attaching the scan of a
//! signed one.

use super::{local_path, print_url, sheet};
use crate::{
    prelude::*,
    screens::files::{self, UploadForm},
};
use okno_client::v1::CaseState;
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/prints", CLERKS, post(print))
        .route("/cases/{id}/prints/discard", CLERKS, post(discard))
        .route("/files/signed/{id}", CLERKS, files::upload_route(signed))
}

fn name(l: Language, form: &str) -> &str {
    match form {
        "receipt" => l.t("Расписка о приёме", "Receipt"),
        "issue" => l.t("Расписка о выдаче", "Receipt of the result"),
        "application" => l.t("Заявление", "Application"),
        "consent" => l.t("Согласие на обработку данных", "Consent to data processing"),
        "refusal" => l.t("Уведомление об отказе", "Notice of refusal"),
        "paper-copy" => l.t("Бумажный экземпляр", "Paper copy"),
        "fee" => l.t("Квитанция на оплату", "Payment slip for the fee"),
        "refund" => l.t("Заявление о возврате платы", "Application for a refund"),
        "withdrawal" => l.t("Заявление об отзыве", "Request to withdraw"),
        "papers" => l.t("Акт передачи документов", "Handover record"),
        "payment" => l.t("Платёжный документ", "Payment document"),
        other => other,
    }
}

/// Renders the case's latest stored sheet of this form. A new one is created only if there is none or the
/// applicants were corrected since, so reloading the page changes nothing.
pub async fn stored_sheet(signed: &SignedIn, case: &str, form: &str, print: bool) -> PageResult<Html> {
    let (html, notes) = stored(signed, case, form).await?;
    Ok(html! { (notes) (sheet(signed.l, &html, print)) })
}

/// Returns the HTML of the sheet that [`stored_sheet`] shows, and the warnings about it.
pub(super) async fn stored(signed: &SignedIn, case: &str, form: &str) -> PageResult<(String, Html)> {
    let l = signed.l;
    let request = v1::PrintCaseFormRequest {
        case_id: case.to_owned(),
        form: form.to_owned(),
        once: true,
        official_blank: true,
        ..Default::default()
    };
    let made = signed.call(request).await?;
    // Until the cluster's feature level supports files, sheets are never stored, which needs no warning.
    let not_stored = !matches!(made.not_kept.as_str(), "" | reason::FEATURE_LEVEL_LOW);
    let text = l.t(
        "Хранилище файлов сейчас недоступно: эта расписка составлена заново и в дело не записана. Печатать её можно.",
        "Files cannot be reached now: this receipt was made anew and is not kept with the case. It can be printed.",
    );
    let notes = html! {
        @if not_stored { div.unprinted { (note(l, false, text)) } }
        @if made.blank_missing { (blank_missing(l)) }
    };
    Ok((made.sheet, notes))
}

/// Renders the warning that the plain application replaces the official blank.
pub(super) fn blank_missing(l: Language) -> Html {
    let text = l.t(
        "Бланка ведомства нет на сервере офиса, поэтому заявление составлено в общей форме. Когда появится связь, его можно напечатать на бланке.",
        "The office's server does not have the authority's blank, so this is the plain application. It can be printed on the blank when the line is back.",
    );
    html! { div.unprinted { (note(l, false, text)) } }
}

/// Fetches the forms printed for a case, oldest first.
pub async fn list(signed: &SignedIn, case: &str) -> PageResult<Vec<v1::CasePrint>> {
    Ok(signed.call(v1::ListPrintsRequest { case_id: case.to_owned(), read: None }).await?.prints)
}

/// Returns the forms that apply to the case in its current state.
fn due(case: &v1::Case) -> impl Iterator<Item = &'static str> {
    let has_step = |name: &str| case.steps.iter().any(|step| step.step == name);
    let accepted = has_step("accept") || !case.old_number.is_empty();
    let registered = accepted || has_step("register-result");
    let refused = !registered
        || case.steps.iter().any(|step| step.to() == CaseState::Refused)
        || case.outcome() == v1::CaseOutcome::Refusal;
    let issued = !case.received_by.is_empty() || has_step("hand-out");
    let unpaid = case.obligations.as_ref().is_some_and(|owed| owed.unpaid_kopecks > 0);
    let all = [
        ("application", true),
        ("consent", true),
        ("fee", unpaid),
        ("refund", case.obligations.as_ref().is_some_and(|owed| owed.refundable_kopecks > 0)),
        ("receipt", accepted && !case.annulled),
        ("issue", issued),
        ("withdrawal", accepted && !issued && !case.annulled),
        ("papers", case.ledger.as_ref().is_some_and(|ledger| ledger.has_act)),
        ("refusal", refused && !case.annulled),
    ];
    all.into_iter().filter(|(_, due)| *due).map(|(form, _)| form)
}

/// Renders buttons for the forms that a visitor signs along with the receipt. Each returns to the receipt
/// after printing.
pub fn beside_receipt(l: Language, case: &str) -> Html {
    let buttons = [
        ("application", l.t("Напечатать заявление", "Print the application")),
        ("consent", l.t("Напечатать согласие", "Print the consent")),
    ];
    html! { @for (form, words) in buttons {
        @let fields = html! {
            input type="hidden" name="form" value=(form);
            input type="hidden" name="back" value=(format!("/cases/{case}/receipt"));
        };
        (action_form(&format!("/cases/{case}/prints"), words, "", "second", fields))
    } }
}

/// Renders the button that prints the applicant's request to withdraw, and then returns to that step.
pub fn withdrawal_button(l: Language, case: &str) -> Html {
    let fields = html! {
        input type="hidden" name="form" value="withdrawal";
        input type="hidden" name="back" value=(format!("/cases/{case}/steps/withdraw"));
    };
    let words = l.t("Напечатать заявление об отзыве", "Print the request to withdraw");
    action_form(&format!("/cases/{case}/prints"), words, "", "second", fields)
}

/// Renders the offer of a new receipt, if the applicant's last one no longer says what the case has.
pub fn outdated_receipt(l: Language, case: &v1::Case, prints: &[v1::CasePrint]) -> Html {
    let is_outdated =
        prints.iter().rfind(|print| print.form == "receipt").is_some_and(|print| print.outdated);
    let is_open = crate::screens::cases::documents::accepts_documents(case.state())
        && case.outcome() == v1::CaseOutcome::Unspecified;
    html! { @if is_outdated && is_open && !case.annulled {
        p #new-receipt.note.unprinted { a href={ "/cases/" (case.case_id) "/receipt" } {
            (l.t("Расписка заявителя устарела: напечатайте новую", "The applicant's receipt is outdated: print a new one"))
        } }
    } }
}

/// Renders the printed forms section of a case's page.
pub fn section(
    l: Language,
    case: &v1::Case,
    prints: &[v1::CasePrint],
    people: &BTreeMap<String, String>,
    offset: i32,
) -> Html {
    let page = format!("/cases/{}", case.case_id);
    let titles: Vec<_> = prints
        .iter()
        .rev()
        .map(|one| (one.number.to_string(), format!("{} (№ {})", name(l, &one.form), one.number)))
        .collect();
    html! {
        section #prints.panel.unprinted {
            h2 { (l.t("Бланки", "Forms")) }
            @if !prints.is_empty() {
                table {
                    (columns(l, &[Column::Text("№", "№"), Column::Text("Бланк", "Form"), Column::Text("Составлен", "Created"), Column::Actions]))
                    tbody { @for one in prints { tr {
                        th scope="row" { (one.number) }
                        td {
                            (name(l, &one.form))
                            @if one.outdated { " " (Tag::Soon.of(l.t("устарело: сведения изменились", "outdated: the data has changed"))) }
                            @if !one.filled_blank.is_empty() {
                                @let pdf = v1::FileRef { id: one.filled_blank.clone(), name: format!("{}.pdf", name(l, &one.form)), ..Default::default() };
                                " " small { (l.t("бланк ведомства", "official blank")) " " (one.version) ", " a href=(files::link(&pdf)) download { "PDF" } }
                            } @else if one.version > 0 { " " small { (l.t("шаблон", "template")) " " (one.version) } }
                            @for scan in &one.signed {
                                br; small { (l.t("Подписан: ", "Signed: ")) a href=(files::link(scan)) download { (scan.name) } }
                            }
                        }
                        td {
                            (time::moment(one.at.as_ref(), offset))
                            @if let Some(by) = &one.by { br; small { (people.get(&by.id).unwrap_or(&by.id)) } }
                        }
                        td.actions { @if one.form == "refund" && case.ledger.as_ref().is_some_and(|ledger| !ledger.refunds.contains(&one.number)) { (l.t("отменено", "cancelled")) }
                            @else { a href=(print_url(one.file.as_ref(), &page)) { (l.t("Напечатать снова", "Print again")) } } }
                    } } }
                }
            }
            details #new-print {
                summary { (l.t("Напечатать новый бланк", "Print a new form")) }
                form method="post" action=(format!("{page}/prints")) {
                    (request())
                    div.row {
                        (choice("form", l.t("Бланк", "Form"), "", due(case).map(|form| (form, name(l, form)))))
                        (field(Field { name: "note", id: "print-note", label: l.t("Примечание или причина отказа", "A note, or the reason of a refusal"), ..Field::default() }))
                    }
                    button { (l.t("Составить и напечатать", "Create and print")) }
                }
            }
            @if !prints.is_empty() {
                details #signed-print {
                    summary { (l.t("Приложить скан подписанного бланка", "Add the scan of a signed form")) }
                    form method="post" action=(format!("/files/signed/{}", case.case_id)) enctype="multipart/form-data" {
                        (request())
                        (choice("print", l.t("Какой бланк", "Which form"), "", titles.iter().map(|(number, title)| (number.as_str(), title.as_str()))))
                        (files::field("signed", l.t("Скан", "Scan"), files::SHEETS, true))
                        button { (l.t("Приложить к бланку", "Add to the form")) }
                    }
                }
            }
            (discard_form(l, &page, prints))
            @if !case.number.is_empty() && !case.annulled {
                p.further { a href=(format!("{page}/copy")) { (l.t("Бумажный экземпляр электронного документа", "Paper copy of an electronic document")) } }
            }
        }
    }
}

/// Renders the form that removes a print's wrong scans, if any print has one.
fn discard_form(l: Language, page: &str, prints: &[v1::CasePrint]) -> Html {
    let scanned = Vec::from_iter(prints.iter().rev().filter(|one| one.discardable).map(|one| {
        let files = Vec::from_iter(one.signed.iter().map(|scan| scan.name.as_str())).join(", ");
        (one.number.to_string(), format!("{} (№ {}): {files}", name(l, &one.form), one.number))
    }));
    html! { @if !scanned.is_empty() {
        details #discard-signed {
            summary { (l.t("Убрать ошибочный скан бланка", "Remove a wrong scan of a form")) }
            form method="post" action=(format!("{page}/prints/discard")) {
                (request())
                (choice("scanned", l.t("Какие сканы убрать", "Which scans to remove"), "", scanned.iter().map(|(number, title)| (number.as_str(), title.as_str()))))
                (field(Field { name: "discard_reason", label: l.t("Что с ними не так", "What is wrong with them"), required: true, ..Field::default() }))
                button.second { (l.t("Убрать сканы", "Remove the scans")) }
            }
        }
    } }
}

async fn discard(signed: SignedIn, Path(id): Path<String>, posted: Posted) -> PageResult<Redirect> {
    let request = v1::AttachSignedSheetRequest {
        meta: posted.meta(),
        case_id: id.clone(),
        print: posted.typed_number(signed.l, "scanned")?.unwrap_or_default(),
        file: None,
        discard_reason: Some(posted.required(signed.l, "discard_reason")?),
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&format!("/cases/{id}#prints")))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct PrintForm {
    request: String,
    form: String,
    note: String,
    back: String,
}

async fn print(signed: SignedIn, Path(id): Path<String>, Form(wanted): Form<PrintForm>) -> PageResult {
    let back = local_path(&wanted.back).map_or_else(|| format!("/cases/{id}"), str::to_owned);
    let request = v1::PrintCaseFormRequest {
        meta: forms::meta(&wanted.request, 0),
        case_id: id,
        form: wanted.form,
        note: wanted.note,
        official_blank: true,
        ..Default::default()
    };
    let made = signed.call(request).await?;
    let Some(print) = made.print else {
        return Err(PageError::new(signed.l, signed.l.t(
            "Бланк сейчас не удаётся сохранить в деле. Расписка печатается и без этого, по её ссылке справа.",
            "The form cannot be kept with the case now. A receipt prints without that, by its link on the right.",
        )));
    };
    let warning = if made.blank_missing { "&blank_missing=true" } else { "" };
    Ok(Redirect::to(&format!("{}{warning}", print_url(print.file.as_ref(), &back))).into_response())
}

async fn signed(Path(id): Path<String>, form: UploadForm) -> PageResult {
    let signed = &form.signed;
    let (print, scans) = (form.text("print").parse().unwrap_or_default(), form.files("signed"));
    if scans.is_empty() {
        return Err(PageError::new(
            signed.l,
            signed.l.t("Выберите файл скана", "Choose the file of the scan"),
        ));
    }
    for (n, scan) in (0..).zip(scans) {
        let file = Some(files::named(&scan));
        let meta = forms::meta(form.text("request"), n);
        signed
            .call(v1::AttachSignedSheetRequest {
                meta,
                case_id: id.clone(),
                print,
                file,
                discard_reason: None,
            })
            .await?;
    }
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}
