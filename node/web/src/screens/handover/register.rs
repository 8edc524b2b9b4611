//! The page of one transfer register: adding cases, printing it, handing it over and checking off the cases
//! that return.

use super::{
    ReturnForm, ScanOutcome, case_link, check_off, lacking, line_label, offices, overview::ready,
    return_form, scanner_field, state_label, title,
};
use crate::{
    prelude::*,
    screens::{
        cases::{catalogue::Titles, offset},
        files::{self, UploadForm},
        names::{Names, named},
        region::{office_names, works_in},
    },
    visit::TASKS_LEVEL,
};
use okno_client::v1::{TransferLineState, TransferPurpose, TransferState};

pub fn routes() -> Pages {
    Pages::new()
        .route("/transfers/{id}", CLERKS, get(show))
        .route("/transfers/{id}/add", CLERKS, post(add))
        .route("/transfers/{id}/add-all", CLERKS, post(add_all))
        .route("/transfers/{id}/remove", CLERKS, post(remove))
        .route("/transfers/{id}/print", CLERKS, post(print))
        .route("/transfers/{id}/hand-over", CLERKS, post(hand_over))
        .route("/transfers/{id}/back", CLERKS, post(back))
        .route("/transfers/{id}/cancel", CLERKS, post(cancel))
        .route("/files/transfers/{id}", CLERKS, files::upload_route(attach))
}

/// The maximum number of candidate cases listed below an open register, equal to a register's capacity.
const OFFERED_MAX: usize = 100;

/// The fields of all forms on this page. Each form sends a subset.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    case: String,
    /// The space-separated ids of the cases that the page displayed.
    cases: String,
    reason: String,
    given_by: String,
    taken_by: String,
    left_behind: bool,
    /// True if the page has shown no case with a task, so that the clerk has yet to learn of one.
    check_tasks: bool,
}

fn path(transfer: Option<v1::Transfer>) -> String {
    format!("/transfers/{}", transfer.unwrap_or_default().transfer_id)
}

async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    render(&signed, &id, &ScanOutcome::default()).await
}

pub async fn render(signed: &SignedIn, id: &str, outcome: &ScanOutcome) -> PageResult<Html> {
    let l = signed.l;
    let fetch = signed.call(v1::GetTransferRequest { transfer_id: id.to_owned(), read: None });
    let (titles, answer) = tokio::try_join!(Titles::load(signed), fetch)?;
    let transfer = answer.transfer.unwrap_or_default();
    let here = format!("/transfers/{}", transfer.transfer_id);
    let open = transfer.state() == TransferState::Open;
    let between = transfer.purpose() == TransferPurpose::Office;
    let names = if between { office_names(signed).await? } else { Names::default() };
    let mut offered = match open {
        true => ready(signed, &transfer.office, &transfer.authority, transfer.purpose()).await?,
        false => Vec::new(),
    };
    offered.retain(|one| !between || offices::issuer(one) == transfer.to_office);
    // A back office takes accepted cases, complete or not, and passes them on to the authorities.
    let mut accepted = match open && between {
        true => ready(signed, &transfer.office, "", TransferPurpose::Sets).await?,
        false => Vec::new(),
    };
    accepted.iter_mut().for_each(|one| (one.gaps, one.tasks) = Default::default());
    let heading = title(l, &transfer);
    let content = html! {
        h1 { (heading) " " span.state #transfer-state { (state_label(l, transfer.state())) } }
        p.subject {
            @if between { (named(&names, &transfer.office)) " → " (named(&names, &transfer.to_office)) } @else { (titles.authority(&transfer.authority)) }
        }
        (outcome.render(l))
        div.columns.transfer {
            div {
                @if open {
                    form #add.panel.unprinted method="post" action=(format!("{here}/add")) {
                        (request())
                        div.scanner { (scanner_field(l)) button.second[transfer.cases > 0] { (l.t("Внести", "Add")) } }
                    }
                }
                @if transfer.state() == TransferState::HandedOver {
                    @if !between { (return_form(l, &format!("{here}/back"), outcome)) }
                    @else if works_in(signed, &transfer.to_office) { (offices::receive_form(l, &here, outcome)) }
                }
                (lines(signed, &transfer, &titles, &here))
                @if !offered.is_empty() { (offers(l, "offered", &offered, &titles, &here)) }
                @if !accepted.is_empty() {
                    details.handover.unprinted {
                        summary { (l.t("Принятые дела, если это реестр для бэк-офиса", "Accepted cases, if the register goes to a back office")) }
                        (offers(l, "accepted", &accepted, &titles, &here))
                    }
                }
            }
            div { @if open { (to_hand_over(signed, &transfer, &here)) } @else { (handed_over(signed, &transfer, &here)) } }
        }
    };
    Ok(page::full(signed, &heading, content))
}

fn lines(signed: &SignedIn, transfer: &v1::Transfer, titles: &Titles, here: &str) -> Html {
    let (l, offset) = (signed.l, offset(signed, &transfer.office));
    let today = time::today(offset).to_string();
    let between = transfer.purpose() == TransferPurpose::Office;
    let open = transfer.state() == TransferState::Open;
    html! {
        section #lines {
            h2 {
                (l.t("Дела в реестре", "Cases on the register")) " " span.count { (transfer.cases) }
                @if transfer.out > 0 { " " span.tag.soon #out { (if between { l.t("в пути: ", "on the way: ") } else { l.t("не вернулось: ", "still out: ") }) (transfer.out) } }
            }
            @if transfer.lines.is_empty() { (empty_message(l.t("Ни одного", "None"))) } @else {
                table {
                    thead { tr {
                        th { "№" } th { (l.t("Дело", "Case")) } th { (l.t("Заявитель и услуга", "Applicant and service")) }
                        th { @if open { span.unseen { (l.t("Действия", "Actions")) } } @else { (l.t("Где", "Where")) } }
                    } }
                    tbody { @for (place, line) in (1..).zip(&transfer.lines) {
                        @let case = line.case.clone().unwrap_or_default();
                        tr data-case=(case.number) {
                            td { (place) }
                            th scope="row" { (case_link(&case)) }
                            td {
                                (case.applicant) br; small { (titles.service(&case.service)) }
                                @if !line.reason.is_empty() { br; span.lacking { (l.t("Комплект неполон: ", "Incomplete: ")) (line.reason) } }
                                (super::open_tasks(l, &line.tasks))
                            }
                            @if open {
                                td.actions { (action_form(&format!("{here}/remove"), l.t("Убрать", "Remove"), "", "small", html! { input type="hidden" name="case" value=(case.case_id); })) }
                            } @else if between && line.state() == TransferLineState::Out {
                                td.stands {
                                    strong { (l.t("В пути", "On the way")) }
                                    @if works_in(signed, &transfer.office) {
                                        details.unprinted {
                                            summary { (l.t("Не доставлено?", "Not delivered?")) }
                                            (action_form(&format!("{here}/remove"), l.t("Принять обратно", "Take it back"), "", "small", html! { input type="hidden" name="case" value=(case.case_id); }))
                                        }
                                    }
                                }
                            } @else {
                                td.stands {
                                    strong { (line_label(l, line.state())) } br;
                                    @match (line.state(), &line.authority_deadline) {
                                        (TransferLineState::Out, _) if case.state() != v1::CaseState::AtAuthority => small { (labels::listed(l, &case)) },
                                        (TransferLineState::Out, Some(due)) => {
                                            small { (l.t("до ", "until ")) (time::day(&due.date)) }
                                            @if due.date < today { " " (Tag::Late.of(l.t("просрочено", "overdue"))) }
                                        }
                                        _ => small { (time::moment(line.since.as_ref(), offset)) },
                                    }
                                    @if line.state() == TransferLineState::Out && case.state() == v1::CaseState::AtAuthority && signed.has_level(TASKS_LEVEL) {
                                        details.unprinted {
                                            summary { (l.t("Папка осталась в МФЦ?", "Left behind?")) }
                                            (action_form(&format!("{here}/remove"), l.t("Отменить передачу этого дела", "Take this case back"), "", "small", html! {
                                                input type="hidden" name="case" value=(case.case_id);
                                                input type="hidden" name="left_behind" value="true";
                                            }))
                                        }
                                    }
                                }
                            }
                        }
                    } }
                }
            }
        }
    }
}

fn offers(l: Language, id: &str, offered: &[v1::ReadyCase], titles: &Titles, here: &str) -> Html {
    let offered = &offered[..offered.len().min(OFFERED_MAX)];
    let complete = offered.iter().filter(|one| super::is_complete(one)).filter_map(|one| one.case.as_ref());
    let complete: Vec<_> = complete.map(|case| case.case_id.as_str()).collect();
    html! {
        section.unprinted id=(id) {
            h2 { (l.t("Можно внести", "Can be added")) " " span.count { (offered.len()) } }
            @if complete.len() > 1 {
                (action_form(&format!("{here}/add-all"), &format!("{} ({})", l.t("Внести все полные", "Add all complete ones"), complete.len()), "", "small", html! {
                    input type="hidden" name="cases" value=(complete.join(" "));
                }))
            }
            table {
                (columns(l, &[Column::Text("Дело", "Case"), Column::Text("Заявитель и услуга", "Applicant and service"), Column::Actions]))
                tbody { @for one in offered {
                    @let case = one.case.clone().unwrap_or_default();
                    tr data-case=(case.number) {
                        th scope="row" { (case_link(&case)) }
                        td {
                            (case.applicant) br; small { (titles.service(&case.service)) }
                            @if !one.gaps.is_empty() { br; span.lacking { (lacking(l, &one.gaps)) } }
                            (super::open_tasks(l, &one.tasks))
                        }
                        td.actions { @if one.tasks.is_empty() { (action_form(&format!("{here}/add"), l.t("Внести", "Add"), "", "small", html! {
                            input type="hidden" name="case" value=(case.case_id);
                            @if !one.gaps.is_empty() {
                                (field(Field { id: &format!("reason-{}", case.case_id), name: "reason", label: l.t("Почему без них", "Reason for sending it incomplete"), required: true, ..Field::default() }))
                            }
                        })) } }
                    }
                } }
            }
        }
    }
}

fn to_hand_over(signed: &SignedIn, transfer: &v1::Transfer, here: &str) -> Html {
    let l = signed.l;
    let printed = transfer.print.is_some();
    let unready = Vec::from_iter(
        transfer.lines.iter().filter(|line| !line.tasks.is_empty()).filter_map(|line| line.case.as_ref()),
    );
    let taker = match transfer.purpose() {
        TransferPurpose::Office => l.t("Курьер", "Courier"),
        _ => l.t("Кто принял в ведомстве", "Received for the authority by"),
    };
    html! {
        section #hand-over.panel.unprinted {
            h2 { (l.t("Печать и подписи", "Printing and signing")) }
            @for case in &unready {
                p.note.unready { (l.t("После внесения в реестр у дела появилась задача. Выполните её или уберите дело: ", "This case has got a task since it was listed. Do it, or take the case off: ")) (case_link(case)) }
            }
            @if transfer.cases == 0 { p { (l.t("Внесите дела, затем напечатайте реестр.", "Add cases, then print the register.")) } } @else {
                @if !printed { p { (l.t("Напечатайте реестр и подпишите его вместе с тем, кто забирает документы. Если дела в нём изменятся, печатать надо заново.", "Print the register, and sign it together with whoever takes the paper. If its cases change, it is printed anew.")) } }
                (action_form(&format!("{here}/print"), if printed { l.t("Напечатать заново", "Print again") } else { l.t("Напечатать реестр", "Print the register") }, "", if printed || !unready.is_empty() { "small" } else { "" }, html! {}))
            }
            @if printed {
                form method="post" action=(format!("{here}/hand-over")) data-steps {
                    (request())
                    input type="hidden" name="check_tasks" value=(unready.is_empty());
                    (field(Field { name: "given_by", label: l.t("Кто передал", "Handed over by"), value: &signed.me.name, required: true, ..Field::default() }))
                    (field(Field { name: "taken_by", label: taker, required: true, ..Field::default() }))
                    button.second[!unready.is_empty()] { (l.t("Отметить передачу", "Record the handover")) }
                }
            }
            details.discard {
                summary { (l.t("Отменить реестр", "Cancel the register")) }
                (action_form(&format!("{here}/cancel"), l.t("Да, отменить", "Yes, cancel it"), "", "danger", html! { p { (l.t("Его дела можно будет внести в другой.", "Its cases can go on another.")) } }))
            }
        }
    }
}

fn handed_over(signed: &SignedIn, transfer: &v1::Transfer, here: &str) -> Html {
    let l = signed.l;
    html! {
        @if transfer.handed_over_at.is_some() {
            section #handed.panel {
                dl {
                    dt { (l.t("Передан", "Handed over")) } dd { (time::moment(transfer.handed_over_at.as_ref(), offset(signed, &transfer.office))) }
                    dt { (l.t("Передал", "Handed over by")) } dd { (transfer.given_by) }
                    dt { (l.t("Принял", "Received by")) } dd { (transfer.taken_by) }
                }
                @if let Some(sheet) = &transfer.print {
                    p { a href=(url_with(&format!("/print/{}", sheet.id), &[("back", here)])) { (l.t("Реестр, как он напечатан", "The register as printed")) } }
                }
                @for scan in &transfer.scans { p.signed { a href=(files::link(scan)) download { (l.t("Скан: ", "Scan: ")) (scan.name) } } }
                @if works_in(signed, &transfer.office) {
                    form.unprinted method="post" action=(format!("/files{here}")) enctype="multipart/form-data" {
                        (request())
                        (files::field("signed", l.t("Скан с подписями", "Scan with the signatures"), files::SHEETS, true))
                        button.small { (l.t("Приложить", "Attach")) }
                    }
                }
            }
        }
    }
}

async fn add_case(signed: &SignedIn, id: &str, fields: &Fields, n: u32, case: &str) -> PageResult<String> {
    let request = v1::AddToTransferRequest {
        meta: forms::meta(&fields.request, n),
        transfer_id: id.to_owned(),
        case: case.to_owned(),
        reason: fields.reason.clone(),
        check_tasks: true,
    };
    let line = signed.call(request).await?.line.unwrap_or_default();
    let number = labels::number(&line.case.clone().unwrap_or_default().number);
    Ok(format!("{number}: {}", line_label(signed.l, line.state()).to_lowercase()))
}

async fn add(signed: SignedIn, Path(id): Path<String>, Form(fields): Form<Fields>) -> PageResult<Html> {
    let done = add_case(&signed, &id, &fields, 0, &fields.case).await;
    // The list's buttons send a case id, which is meaningless in a message.
    let typed = if uuid::Uuid::try_parse(&fields.case).is_ok() {
        signed.l.t("Дело", "Case")
    } else {
        &fields.case
    };
    render(&signed, &id, &ScanOutcome::of(signed.l, typed, done)?).await
}

async fn add_all(signed: SignedIn, Path(id): Path<String>, Form(fields): Form<Fields>) -> PageResult<Html> {
    let l = signed.l;
    let (mut added, mut refused) = (0, None);
    for (n, case) in (1..).zip(fields.cases.split_whitespace().take(OFFERED_MAX)) {
        match ScanOutcome::of(l, l.t("не все", "not all"), add_case(&signed, &id, &fields, n, case).await)?
            .note
        {
            Some((false, message)) => refused = Some(message),
            _ => added += 1,
        }
    }
    let count = format!("{} {added}", l.t("Внесено дел:", "Cases added:"));
    let note = refused.map_or((true, count.clone()), |why| (false, format!("{count}, {why}")));
    render(&signed, &id, &ScanOutcome { note: Some(note), ..Default::default() }).await
}

async fn remove(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Fields>,
) -> PageResult<Redirect> {
    let meta = forms::meta(&fields.request, 0);
    let answer = signed
        .call(v1::RemoveFromTransferRequest {
            meta,
            transfer_id: id,
            case: fields.case,
            left_behind: fields.left_behind,
        })
        .await?;
    Ok(page::saved(&path(answer.transfer)))
}

async fn print(signed: SignedIn, Path(id): Path<String>, Form(fields): Form<Fields>) -> PageResult<Redirect> {
    let request = v1::PrintTransferRequest { meta: forms::meta(&fields.request, 0), transfer_id: id };
    let transfer = signed.call(request).await?.transfer;
    let sheet = transfer.as_ref().and_then(|transfer| transfer.print.clone());
    let back = path(transfer);
    // A missing printout means that a case has just left the register. The register's page shows which.
    let to = sheet.map(|sheet| url_with(&format!("/print/{}", sheet.id), &[("print", "1"), ("back", &back)]));
    Ok(Redirect::to(&to.unwrap_or(back)))
}

async fn hand_over(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Fields>,
) -> PageResult<Redirect> {
    let Fields { request, given_by, taken_by, check_tasks, .. } = fields;
    let request = v1::HandOverTransferRequest {
        meta: forms::meta(&request, 0),
        transfer_id: id,
        given_by,
        taken_by,
        check_tasks,
    };
    Ok(page::saved(&path(signed.call(request).await?.transfer)))
}

async fn back(signed: SignedIn, Path(id): Path<String>, Form(back): Form<ReturnForm>) -> PageResult<Html> {
    render(&signed, &id, &check_off(&signed, &id, back).await?).await
}

async fn cancel(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(fields): Form<Fields>,
) -> PageResult<Redirect> {
    signed.call(v1::CancelTransferRequest { meta: forms::meta(&fields.request, 0), transfer_id: id }).await?;
    Ok(page::saved("/transfers"))
}

async fn attach(Path(id): Path<String>, form: UploadForm) -> PageResult<Redirect> {
    let l = form.signed.l;
    let mut transfer = None;
    for (n, file) in (0..).zip(form.files("signed")) {
        let request = v1::AttachTransferScanRequest {
            meta: forms::meta(form.text("request"), n),
            transfer_id: id.clone(),
            file_id: file.id,
            name: file.name,
        };
        transfer = form.signed.call(request).await?.transfer;
    }
    if transfer.is_none() {
        return Err(PageError::new(l, "").with_field("signed", l.t("Выберите файл", "Choose a file")));
    }
    Ok(page::saved(&path(transfer)))
}
