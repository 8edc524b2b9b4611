//! Registers between offices: their sections of the overview, and receiving their cases.

use super::{ReturnForm, ScanOutcome, overview::ready, register, scanner_field, title, undo};
use crate::{
    prelude::*,
    screens::{
        names::{Names, named},
        region::{office_choices, open_office_names},
    },
};
use okno_client::v1::{CaseState, TransferLineState, TransferPurpose, TransferState};
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new().route("/transfers/{id}/receive", CLERKS, post(receive))
}

/// Returns the office in which a waiting result is collected.
pub fn issuer(ready: &v1::ReadyCase) -> &str {
    ready
        .case
        .as_ref()
        .and_then(|case| case.location.as_ref())
        .map_or("", |location| &location.issuing_office)
}

/// Renders the registers that are on their way here, and the results that must go to other offices.
pub async fn sections(signed: &SignedIn, names: &Names, under_way: &[v1::Transfer]) -> PageResult<Html> {
    if names.len() < 2 || !signed.has_editions() {
        return Ok(html! {});
    }
    let (l, own) = (signed.l, signed.office()?);
    let incoming = async {
        let mut all = Vec::new();
        for office in
            signed.me.works_in.iter().filter(|one| one.code == own.code || one.successor == own.code)
        {
            all.extend(every!(
                signed.call,
                ListTransfersRequest { office: office.code.clone(), incoming: true },
                transfers
            ));
        }
        Ok(all)
    };
    let (incoming, targets, waiting) = tokio::try_join!(
        incoming,
        open_office_names(signed),
        ready(signed, &own.code, "", TransferPurpose::Office)
    )?;
    let mut by_office: BTreeMap<&str, usize> = BTreeMap::new();
    for one in &waiting {
        *by_office.entry(issuer(one)).or_default() += 1;
    }
    let open = |office: &str| {
        under_way.iter().find(|one| {
            one.state() == TransferState::Open && one.to_office == office && one.office == own.code
        })
    };
    let purpose = html! { input type="hidden" name="purpose" value=(i32::from(TransferPurpose::Office)); };
    let others = office_choices(&targets).into_iter().filter(|(code, _)| *code != own.code);
    Ok(html! {
        @if !incoming.is_empty() {
            section #incoming {
                h2 { (l.t("В пути к нам", "On the way to us")) }
                table {
                    (columns(l, &[
                        Column::Text("Реестр", "Register"), Column::Text("Откуда", "From"), Column::Text("Курьер", "Courier"),
                        Column::Number("Осталось принять", "To receive"),
                    ]))
                    tbody { @for one in &incoming {
                        tr {
                            th scope="row" { a href=(format!("/transfers/{}", one.transfer_id)) { (title(l, one)) } }
                            td { (named(names, &one.office)) }
                            td { (one.taken_by) ", " (time::moment(one.handed_over_at.as_ref(), own.utc_offset_minutes)) }
                            td.number { (one.out) }
                        }
                    } }
                }
            }
        }
        section #between-offices.handover {
            h2 { (l.t("В другие офисы", "To other offices")) }
            @if !by_office.is_empty() {
                table {
                    (columns(l, &[Column::Text("Офис выдачи", "Collected in"), Column::Text("Результатов", "Results"), Column::Actions]))
                    tbody { @for (office, count) in &by_office {
                        tr data-office=(office) {
                            th scope="row" { (named(names, office)) }
                            td { (count) }
                            td.actions {
                                @if let Some(open) = open(office) { a href=(format!("/transfers/{}", open.transfer_id)) { (l.t("В реестр № ", "To register ")) (open.number) } } @else {
                                    (action_form("/transfers/new", l.t("Создать реестр", "Create a register"), "", "small", html! { (purpose) input type="hidden" name="to_office" value=(office); }))
                                }
                            }
                        }
                    } }
                }
            }
            details {
                summary { (l.t("Отправить дела в бэк-офис или другой офис", "Send cases to a back office or another office")) }
                form.scanner method="post" action="/transfers/new" {
                    (request()) (purpose)
                    (choice("to_office", l.t("Куда", "To"), "", others))
                    button.second { (l.t("Создать реестр", "Create a register")) }
                }
            }
        }
    })
}

pub fn receive_form(l: Language, here: &str, scan: &ScanOutcome) -> Html {
    html! {
        form #back.panel.unprinted method="post" action=(format!("{here}/receive")) {
            h2 { (l.t("Приём от курьера", "Receiving from the courier")) }
            (request())
            div.scanner { (scanner_field(l)) button { (l.t("Принять", "Receive")) } }
            label.tick {
                input type="checkbox" name="ready" checked[scan.ready || scan.note.is_none()];
                (l.t("Результаты сразу готовы к выдаче", "Results are ready to hand out at once"))
            }
        }
    }
}

async fn receive(signed: SignedIn, Path(id): Path<String>, Form(form): Form<ReturnForm>) -> PageResult<Html> {
    let (l, ready) = (signed.l, !form.ready.is_empty());
    let request = v1::CheckOffCaseRequest {
        meta: forms::meta(&form.request, 0),
        transfer_id: id.clone(),
        case: form.case.clone(),
        make_ready: ready,
        ..Default::default()
    };
    let answer = signed.call(request).await;
    let undo = answer.as_ref().ok().and_then(|answer| undo::Scan::of(&signed, answer, false, ready));
    let done = answer.map(|answer| {
        let line = answer.line.unwrap_or_default();
        let (state, case) = (line.state(), line.case.unwrap_or_default());
        let words = match (state, case.state()) {
            (TransferLineState::Delivered, CaseState::ReadyForIssue) => {
                l.t("принято, готово к выдаче", "received and ready")
            }
            (TransferLineState::Delivered, _) => l.t("принято", "received"),
            _ => l.t("приём записывается", "being recorded"),
        };
        let left = answer.transfer.unwrap_or_default().out;
        format!(
            "{}: {words}. {} {left}",
            labels::number(&case.number),
            l.t("Осталось принять:", "Left to receive:")
        )
    });
    register::render(&signed, &id, &ScanOutcome { ready, undo, ..ScanOutcome::of(l, &form.case, done)? })
        .await
}
