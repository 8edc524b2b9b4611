//! The last step of a reception, in the order of the desk: the application is printed, read, signed and scanned, and then
//! accepted. The warnings and the actions stay in view beside the summary.

use super::{
    accept, applicant, application, batch, documents,
    draft::{ISSUING_OFFICE, Reception, StepForm},
    exchange::Exchange,
    fee,
    opening::{self, Contents},
    parties,
    people::{self, KINDS, REPRESENTATIVE},
    scans::{self, Scans},
    service::{self, Chosen},
    warnings::{self, Warnings},
};
use crate::{
    prelude::*,
    screens::{complex, notices, prints, rules},
    ui,
};
use okno_application::{documents::APPLICATIONS, party};
use okno_client::v1::Route;

/// The form field whose answer prefills the number of a result from the state portal.
const PORTAL_NUMBER: &str = "order_number";

pub async fn show(reception: Reception) -> PageResult {
    page(&reception, html! {}).await
}

/// Submits the draft, and prints what the parties sign.
pub async fn print(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    reception.check_base(&sent.base)?;
    let contents = Contents::of(&reception).await?;
    accept::expect_seen(&reception, &contents.chosen.service, &sent)?;
    let cases = match opening::store(&mut reception, &contents).await {
        Ok(stored) => Vec::from_iter(stored.into_iter().map(|one| one.case_id)),
        Err(error) => return opening::refused(&mut reception, error).await,
    };
    let (sheets, notes) = prints::together(&reception.signed, &cases, &["application", "consent"]).await?;
    reception.record([("printed", contents.signed())]).await?;
    page(&reception, html! { (notes) (prints::sheet(reception.l, &sheets, true)) }).await
}

/// Renders the step, with the printed forms below it if they were just made.
async fn page(reception: &Reception, printed: Html) -> PageResult {
    let (l, draft) = (reception.l, &reception.fields);
    if let Some(elsewhere) = super::detour(reception) {
        return Ok(elsewhere);
    }
    let (service, scans) = tokio::try_join!(service::chosen(reception), Scans::of(reception))?;
    let rows = documents::rows(&service, draft, &scans);
    match (parties::read(l, &service, draft, reception.today()), documents::taken(l, &rows)) {
        (Err(party), _) => return Ok(reception.redirect_to_party(party)),
        (_, Err(_)) => return Ok(reception.redirect("documents")),
        _ => {}
    }
    let contents = Contents::of(reception).await?;
    let Chosen { service, form, needs } = &contents.chosen;
    // Display the fields as the case will store them, with full years and grouped numbers.
    let parties = Vec::from_iter(contents.applicants.iter().map(people::write));
    let is_immediate = matches!(service.route(), Route::OnTheSpot | Route::ResultOnly);
    let offer = if is_immediate {
        html! {}
    } else {
        let issuer =
            crate::screens::region::offer(&reception.signed, service.route(), draft.get(ISSUING_OFFICE));
        let (notices, issuer) = tokio::join!(notices::offer(&reception.signed, &parties[0]), issuer);
        html! { (issuer) (notices?) }
    };
    let (joining, notes, exchange) = tokio::try_join!(
        complex::offer(&reception.signed, draft.get("complex"), !is_immediate),
        warnings::notes(reception, &contents, is_immediate),
        Exchange::of(reception, &contents)
    )?;
    let content = html! {
        div.review {
            div.check {
                div {
                    section.panel {
                        (heading(reception, l.t("Услуга", "Service"), &reception.path("service")))
                        p { strong { (service::name(l, service)) } }
                        p { (service::authority(l, service))
                            @if !is_immediate {
                                " · " (l.t("срок ", "term ")) (service::term(l, service))
                                @if !service.term_verified { " " small { (l.t("(ориентировочно)", "(the term is not confirmed)")) } }
                            }
                        }
                        @if !is_immediate && needs.is_collected_in_person(service.representative) { p { (rules::in_person(l)) } }
                    }
                    @if service.has_form {
                        section.panel #answers {
                            (heading(reception, l.t("Заявление", "Application"), &reception.path("application")))
                            @match contents.answers.first() {
                                Some(answers) => (ui::application::view(l, form, answers)),
                                None if application::is_outdated(draft, service) => p.note role="status" {
                                    (l.t("Вышла новая редакция услуги: проверьте заявление.", "The service has a new edition: check the application."))
                                },
                                None if application::is_unconfirmed(draft) => p.note role="status" {
                                    (l.t("Участник сменился: проверьте ответы в заявлении.", "A party has changed: check the application's answers."))
                                },
                                None => p.note role="status" { (l.t("Заявление заполнено не до конца.", "The application is not complete.")) },
                            }
                            @if contents.answers.len() > 1 {
                                h3 { (l.t("Объектов: ", "Objects: ")) (contents.answers.len()) }
                                p #batch { (Vec::from_iter(contents.answers.iter().map(|answers| batch::object_of(form, answers))).join(", ")) }
                            }
                        }
                    }
                    section.panel {
                        (heading(reception, l.t("Документы", "Documents"), &reception.path("documents")))
                        ul.brought { @for row in rows.iter().filter(|row| row.taken) {
                            li { (row.label(l)) " " small { (row.details(l)) } " " @if !is_application(row) { (scans.summary(reception, &row.field)) } }
                        } }
                    }
                }
                div {
                    @if let (Some(terms), Some(payment)) = (&service.fee, &contents.payment) {
                        section.panel #payment {
                            (heading(reception, l.t("Оплата", "Fee"), &reception.path("fee")))
                            (fee::summary(reception, terms, payment))
                            @if parties.len() > 1 { p { (l.t("Платит: ", "Payer: ")) (people::name(&parties[needs.payer])) } }
                        }
                    }
                    @for (n, party) in parties.iter().enumerate() {
                        section.panel {
                            (heading(reception, parties::title(l, service, party), &reception.party_path(n)))
                            (person(l, party, ""))
                            @if people::is_represented(party) {
                                h3 { (l.t("Представитель", "Representative")) }
                                (person(l, party, REPRESENTATIVE))
                            }
                        }
                    }
                }
            }
            div.verdict {
                (notes)
                (scan_notes(reception, &scans, &rows))
                @if contents.answers.is_empty() {
                    p { a.button href=(reception.path("application")) autofocus { (l.t("Заполнить заявление", "Fill in the application")) } }
                } @else {
                    (signing(reception, service, &scans, &rows))
                    (acceptance(reception, &contents, &exchange, &Warnings::of(reception, &contents).await?, html! { (joining) (offer) }))
                }
                (refusal(reception, service))
            }
        }
        (printed)
    };
    Ok(super::step(reception, "check", Some(service), content).into_response())
}

fn is_application(row: &documents::Row) -> bool {
    APPLICATIONS.iter().any(|kind| row.field == format!("doc.{kind}."))
}

/// Renders the actions before the acceptance: printing the application, and scanning it once it is signed.
fn signing(reception: &Reception, service: &v1::Service, scans: &Scans, rows: &[documents::Row]) -> Html {
    let l = reception.l;
    html! {
        section #signing.panel {
            form method="post" action=(reception.path("print")) {
                (seen(reception, service))
                button.second data-key="F7" { (l.t("Напечатать заявление и согласие", "Print the application and the consent")) " " kbd { "F7" } } " "
                small { (l.t("Заявитель читает и подписывает. Ошибку исправьте по ссылке «Изменить».", "The applicant reads and signs. Correct a mistake with a Change link.")) }
            }
            @if let Some(row) = rows.iter().find(|row| row.taken && is_application(row)) {
                (scans::scanner_options(reception))
                div.scan { (l.t("Подписанное заявление: ", "The signed application: ")) (scans.summary(reception, &row.field)) (scans::button(reception, &row.field, row.label(l))) }
                (scans::form(reception, &row.field))
            }
        }
    }
}

/// Renders the hidden fields that say what the officer saw.
fn seen(reception: &Reception, service: &v1::Service) -> Html {
    html! {
        (reception.hidden())
        input type="hidden" name="revision" value=(reception.revision());
        input type="hidden" name="edition" value=(service.edition);
    }
}

/// Renders the form that takes the first step of the service's route.
fn acceptance(
    reception: &Reception,
    contents: &Contents,
    exchange: &Exchange,
    warnings: &Warnings,
    offer: Html,
) -> Html {
    let (l, service, answers) = (reception.l, &contents.chosen.service, &contents.answers[0]);
    let asks_number = service.route() == Route::ResultOnly;
    let label = match service.route() {
        _ if let Exchange::Awaited { kind, .. } = exchange => {
            &format!("{}: {}", l.t("Отправить запрос", "Send the request"), kind.title)
        }
        Route::OnTheSpot => l.t("Оказать услугу", "Provide the service"),
        Route::ResultOnly => l.t("Перейти к выдаче", "Continue to the hand-out"),
        _ => l.t("Принять документы", "Accept the documents"),
    };
    html! {
        form #accept method="post" action=(reception.path("check")) data-steps data-draft=(reception.path("issuing-office")) data-after-uploads=(scans::uploads(reception)) {
            (seen(reception, service))
            (warnings.view(l))
            (offer)
            (exchange.view(reception))
            @if asks_number {
                (field(Field {
                    name: "reference",
                    label: l.t("Номер заявления на портале госуслуг", "The application's number on the state portal"),
                    value: answers.get(PORTAL_NUMBER).and_then(|number| number.as_str()).unwrap_or_default(),
                    required: true,
                    focus: warnings.is_empty(),
                    ..Field::default()
                }))
            }
            @if !exchange.is_waiting() { button data-next autofocus[!asks_number && warnings.is_empty()] { (label) " " kbd { "Enter" } } }
        }
    }
}

fn refusal(reception: &Reception, service: &v1::Service) -> Html {
    let (l, grounds) = (reception.l, &service.acceptance_grounds);
    let label = if grounds.is_empty() {
        l.t("Причина: она будет напечатана в уведомлении", "Reason: it is printed in the notice")
    } else {
        l.t("Пояснение для уведомления, если нужно", "An explanation for the notice, if needed")
    };
    html! {
        details #turn-away {
            summary { (l.t("Отказать в приёме", "Refuse the application")) }
            form method="post" action=(reception.path("check")) data-steps {
                (seen(reception, service))
                input type="hidden" name="verdict" value="refuse";
                @if !grounds.is_empty() {
                    fieldset {
                        legend { (l.t("Основания", "Grounds")) }
                        @for ground in grounds {
                            label.option { input type="checkbox" name={ "ground." (ground.code) } value="1"; span { (service::text(l, ground.name.as_ref())) } }
                        }
                    }
                }
                (field(Field { name: "ground", label, required: grounds.is_empty(), ..Field::default() }))
                button.danger { (l.t("Да, отказать", "Yes, refuse")) }
            }
        }
    }
}

fn heading(reception: &Reception, text: &str, path: &str) -> Html {
    html! {
        h2 {
            (text)
            " " a.change href=(path) { (reception.l.t("Изменить", "Change")) span.unseen { ": " (text) } }
        }
    }
}

fn person(l: Language, fields: &Fields, prefix: &str) -> Html {
    const TITLE: [&str; 5] = ["last_name", "first_name", "middle_name", "organisation", "document_kind"];
    let kind = if prefix.is_empty() { people::kind(fields) } else { "rep" };
    let mut own = fields.within(prefix);
    own.set("address", people::address(&own));
    own.retain(|name, text| !name.starts_with("address_") && !text.is_empty());
    let lines = party::fields().filter(|line| line.is_of(kind) && own.has(line.input));
    // For an organisation, also list the person's name, because its head is not the applicant.
    let organisation = people::name(&own) != people::person(&own);
    let hidden = |name: &str| TITLE.contains(&name) && !(organisation && name.ends_with("_name"));
    html! {
        p { strong { (people::name(&own)) } }
        @if let Some((_, russian, english, _)) = KINDS.iter().find(|(one, ..)| *one == kind) { p { (l.t(russian, english)) } }
        dl {
            @for line in lines.filter(|line| !hidden(line.input)) {
                dt { @if line.input == "document" { (applicant::document_kind(l, own.get("document_kind"))) } @else if line.input == "address" { (l.t("Адрес", "Address")) } @else { (applicant::label(l, line, own.get("basis"))) } }
                @let text = own.get(line.input);
                dd { (applicant::choices(l, line, true).into_iter().find(|(value, _)| *value == text).map_or(text, |(_, label)| label)) }
            }
        }
    }
}

fn scan_notes(reception: &Reception, scans: &Scans, rows: &[documents::Row]) -> Html {
    let l = reception.l;
    html! {
    // An upload may finish while this page is open.
    div #scan-notes data-uploaded {
        @for row in rows.iter().filter(|row| !row.taken && scans.has(&row.field)) {
            p.note role="status" { (l.t("Отсканирован, но не отмечен и в дело не попадёт: ", "Scanned and not ticked, so left out: ")) (row.label(l)) }
        }
        @if rows.iter().any(documents::Row::is_unnamed) {
            p.note role="status" { (l.t(
                "У отсканированного документа нет названия. Впишите его, иначе в расписке будет «Иной документ».",
                "A scanned document has no name. Type one, or the receipt will say “Other document”.",
            )) }
        }
        @for field in scans.without_row(rows) {
            p.note role="status" {
                (l.t("Отсканирован, но в списке этой услуги его нет, и в дело он не попадёт: ", "Scanned, but not in the list for this application, so left out:  "))
                (scans.summary(reception, field))
            }
        }
    }
    }
}
