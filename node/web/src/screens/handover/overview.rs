//! The transfer overview: cases waiting for a register, unfinished registers, and the scanner field for cases
//! that return from authorities.

use super::{ReturnForm, ScanOutcome, check_off, offices, return_form, state_label, title};
use crate::{
    prelude::*,
    screens::{
        cases::{catalogue::Titles, papers},
        names::{Names, named},
        region::office_names,
    },
};
use okno_client::v1::{TransferPurpose, TransferState};
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new()
        .route("/transfers", CLERKS, get_post(show, back))
        .route("/transfers/all", CLERKS, get(all))
        .route("/transfers/new", CLERKS, post(open))
}

/// The maximum number of unfinished registers displayed. The rest appear in the full list.
const UNFINISHED_MAX: u32 = 100;

pub fn unfinished(office: &str) -> v1::ListTransfersRequest {
    let office = office.to_owned();
    v1::ListTransfersRequest { office, unfinished: true, page_size: UNFINISHED_MAX, ..Default::default() }
}

/// Lists an office's registers. The last page also has the latest ones of the closed offices that it has succeeded.
pub async fn with_inherited(
    signed: &SignedIn,
    request: v1::ListTransfersRequest,
) -> PageResult<v1::ListTransfersResponse> {
    let mut all = signed.call(request.clone()).await?;
    for closed in &signed.me.works_in {
        if closed.successor == request.office && all.next_page_token.is_empty() {
            let (office, page_token) = (closed.code.clone(), String::new());
            all.transfers.extend(
                signed
                    .call(v1::ListTransfersRequest { office, page_token, ..request.clone() })
                    .await?
                    .transfers,
            );
        }
    }
    Ok(all)
}

/// Why the clerk has come to the page.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Errand {
    /// True if a case must leave. The scanner's field is then left out, because it records arrivals.
    send: bool,
    /// True after the clerk has said which originals have not come.
    awaited: bool,
}

async fn show(
    signed: SignedIn,
    Query(work): Query<papers::WorkPage>,
    Query(errand): Query<Errand>,
) -> PageResult<Html> {
    let text = signed.l.t(
        "Записано: эти оригиналы ещё в ведомстве",
        "Recorded: those originals are still with the authority",
    );
    let outcome =
        ScanOutcome { note: errand.awaited.then(|| (true, text.to_owned())), ..ScanOutcome::default() };
    render_at(&signed, &outcome, &work.papers, errand.send).await
}

async fn back(signed: SignedIn, Form(back): Form<ReturnForm>) -> PageResult<Html> {
    render(&signed, &check_off(&signed, "", back).await?).await
}

pub async fn ready(
    signed: &SignedIn,
    office: &str,
    authority: &str,
    purpose: TransferPurpose,
) -> PageResult<Vec<v1::ReadyCase>> {
    Ok(every!(
        signed.call,
        ListReadyCasesRequest {
            office: office.to_owned(),
            authority: authority.to_owned(),
            purpose: purpose.into()
        },
        cases
    ))
}

pub async fn render(signed: &SignedIn, outcome: &ScanOutcome) -> PageResult<Html> {
    render_at(signed, outcome, "", false).await
}

async fn render_at(
    signed: &SignedIn,
    outcome: &ScanOutcome,
    token: &str,
    is_sending: bool,
) -> PageResult<Html> {
    let (l, office) = (signed.l, &signed.office()?.code);
    let request = unfinished(office);
    let (titles, names, listed) =
        tokio::try_join!(Titles::load(signed), office_names(signed), with_inherited(signed, request))?;
    // Between two barcode scans, skip the lists of ready cases, which are slow because they go through all of
    // the office's cases.
    let scanning = outcome.note.is_some();
    let (sets, unclaimed, between_offices) = match scanning {
        true => Default::default(),
        false => tokio::try_join!(
            ready(signed, office, "", TransferPurpose::Sets),
            ready(signed, office, "", TransferPurpose::Unclaimed),
            offices::sections(signed, &names, &listed.transfers),
        )?,
    };
    let heading = l.t("Передача документов", "Document transfers");
    let content = html! {
        h1 { (heading) }
        (outcome.render(l))
        @if is_sending { p { a href="/transfers" { (l.t("Отметить то, что пришло из ведомства", "Record what has come from an authority")) } } }
        @else { (return_form(l, "/transfers", outcome)) }
        @if scanning { p { a href="/transfers" { (l.t("Что ждёт передачи", "What is ready to send")) } } } @else {
            section #sets {
                h2 { (l.t("Ждут передачи", "Ready to send")) }
                (waiting(signed, &titles, &sets, &listed.transfers))
            }
            (papers::work_list(signed, true, token).await?)
            (crate::screens::cases::fee::work_list(signed).await?)
        }
        @if !unclaimed.is_empty() {
            section #unclaimed {
                h2 { (l.t("Невостребованные результаты", "Unclaimed results")) }
                (waiting(signed, &titles, &unclaimed, &listed.transfers))
            }
        }
        (between_offices)
        section #unfinished {
            h2 { (l.t("Реестры в работе", "Open registers")) }
            (registers(signed, &titles, &names, &listed.transfers)?)
            p { a href="/transfers/all" { (l.t("Все реестры передачи", "All transfer registers")) } }
        }
    };
    Ok(page::full(signed, heading, content))
}

/// Renders the number of cases waiting for transfer to each authority. All `cases` must have the same
/// purpose.
fn waiting(signed: &SignedIn, titles: &Titles, cases: &[v1::ReadyCase], under_way: &[v1::Transfer]) -> Html {
    let l = signed.l;
    let Some(purpose) = cases.first().map(|case| case.purpose) else {
        return empty_message(l.t("Таких дел нет", "There are no such cases"));
    };
    let mut by_authority: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for case in cases {
        let (all, incomplete) = by_authority.entry(&case.authority).or_default();
        *all += 1;
        *incomplete += usize::from(!super::is_complete(case));
    }
    let open = |authority: &str| {
        let fits = |one: &&v1::Transfer| {
            signed.office().is_ok_and(|own| own.code == one.office)
                && one.authority == authority
                && one.purpose == purpose
        };
        under_way.iter().filter(|one| one.state() == TransferState::Open).find(fits)
    };
    html! {
        table {
            (columns(l, &[Column::Text("Ведомство", "Authority"), Column::Text("Дел", "Cases"), Column::Actions]))
            tbody { @for (authority, (all, incomplete)) in by_authority {
                tr data-authority=(authority) {
                    th scope="row" { (titles.authority(authority)) }
                    td { (all) @if incomplete > 0 { " " span.tag.soon { (l.t("неполных: ", "incomplete: ")) (incomplete) } } }
                    td.actions {
                        @if let Some(open) = open(authority) { a href=(format!("/transfers/{}", open.transfer_id)) { (l.t("В реестр № ", "To register ")) (open.number) } }
                        (action_form("/transfers/new", l.t("Создать реестр", "Create a register"), "", "small", html! {
                            input type="hidden" name="authority" value=(authority);
                            input type="hidden" name="purpose" value=(purpose);
                        }))
                    }
                }
            } }
        }
    }
}

fn registers(
    signed: &SignedIn,
    titles: &Titles,
    names: &Names,
    transfers: &[v1::Transfer],
) -> PageResult<Html> {
    let (l, offset) = (signed.l, signed.office()?.utc_offset_minutes);
    if transfers.is_empty() {
        return Ok(empty_message(l.t("Таких реестров нет", "There are no such registers")));
    }
    Ok(html! {
        table {
            (columns(l, &[
                Column::Text("Реестр", "Register"), Column::Text("Куда", "To"), Column::Text("Состояние", "State"),
                Column::Number("Дел", "Cases"), Column::Number("В ведомстве или в пути", "Still out"),
            ]))
            tbody { @for one in transfers {
                tr {
                    th scope="row" { a href=(format!("/transfers/{}", one.transfer_id)) { (title(l, one)) } }
                    td { @if one.to_office.is_empty() { (titles.authority(&one.authority)) } @else { (named(names, &one.to_office)) } }
                    td { (state_label(l, one.state())) @if one.state() == TransferState::HandedOver { " " (time::date(one.handed_over_at.as_ref(), offset)) } }
                    td.number { (one.cases) }
                    td.number.out { @if one.out > 0 { (one.out) } }
                }
            } }
        }
    })
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct PageQuery {
    page: String,
}

async fn all(signed: SignedIn, Query(query): Query<PageQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?.code.clone();
    let request = v1::ListTransfersRequest { office, page_token: query.page, ..Default::default() };
    let (titles, names, listed) =
        tokio::try_join!(Titles::load(&signed), office_names(&signed), with_inherited(&signed, request))?;
    let heading = l.t("Все реестры передачи", "All transfer registers");
    let content = html! {
        h1 { (heading) }
        (registers(&signed, &titles, &names, &listed.transfers)?)
        @if !listed.next_page_token.is_empty() {
            p { a href=(url_with("/transfers/all", &[("page", &listed.next_page_token)])) { (l.t("Дальше", "Next page")) } }
        }
    };
    Ok(page::full(&signed, heading, content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct OpenForm {
    request: String,
    authority: String,
    to_office: String,
    purpose: i32,
}

async fn open(signed: SignedIn, Form(new): Form<OpenForm>) -> PageResult<Redirect> {
    let request = v1::OpenTransferRequest {
        meta: forms::meta(&new.request, 0),
        office: signed.office()?.code.clone(),
        authority: new.authority,
        to_office: new.to_office,
        purpose: new.purpose,
    };
    let transfer = signed.call(request).await?.transfer.unwrap_or_default();
    Ok(Redirect::to(&format!("/transfers/{}", transfer.transfer_id)))
}
