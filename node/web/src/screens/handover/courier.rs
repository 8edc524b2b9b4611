//! The courier's pages: the registers to pick up and to deliver, and the case numbers on each. They name no applicant.

use super::{line_label, overview::unfinished, title};
use crate::{
    prelude::*,
    screens::{cases::catalogue::Titles, directory},
};
use futures::future::try_join_all;
use okno_client::v1::{TransferLineState, TransferState};

pub fn routes() -> Pages {
    Pages::new().route("/courier", COURIERS, get(show)).route(
        "/courier/{id}",
        COURIERS,
        get_post(register, hand_over),
    )
}

/// The names and addresses of the places between which registers travel.
struct Places {
    offices: std::sync::Arc<[v1::Office]>,
    titles: Titles,
}

impl Places {
    async fn load(signed: &SignedIn) -> PageResult<Self> {
        let (offices, titles) = tokio::try_join!(directory::all_offices(signed), Titles::load(signed))?;
        Ok(Self { offices, titles })
    }

    fn office(&self, code: &str) -> Html {
        html! {
            @match self.offices.iter().find(|office| office.code == code) {
                Some(office) => { (office.name) br; small { (office.address) } }
                None => (code),
            }
        }
    }

    fn receiver(&self, transfer: &v1::Transfer) -> Html {
        match transfer.to_office.as_str() {
            "" => html! { (self.titles.authority(&transfer.authority)) },
            office => self.office(office),
        }
    }
}

fn awaits_courier(transfer: &v1::Transfer) -> bool {
    transfer.state() == TransferState::Open && transfer.print.is_some()
}

async fn show(signed: SignedIn) -> PageResult<Html> {
    let l = signed.l;
    let lists: Vec<_> =
        signed.me.works_in.iter().map(|office| signed.call(unfinished(&office.code))).collect();
    let (places, lists) = tokio::try_join!(Places::load(&signed), try_join_all(lists))?;
    let all: Vec<_> = lists.into_iter().flat_map(|list| list.transfers).collect();
    let is_carried =
        |one: &&v1::Transfer| one.state() == TransferState::HandedOver && !one.to_office.is_empty();
    let sections: [(_, _, Vec<_>); 2] = [
        ("pick-up", l.t("Забрать", "To pick up"), all.iter().filter(|one| awaits_courier(one)).collect()),
        ("deliver", l.t("В пути", "On the way"), all.iter().filter(is_carried).collect()),
    ];
    let heading = l.t("Доставка", "Deliveries");
    let content = html! {
        h1 { (heading) }
        @for (id, words, transfers) in sections {
            section id=(id) {
                h2 { (words) }
                @if transfers.is_empty() { (empty_message(l.t("Таких реестров нет", "There are no such registers"))) } @else {
                    table {
                        (columns(l, &[
                            Column::Text("Реестр", "Register"), Column::Text("Откуда", "From"), Column::Text("Куда", "To"),
                            Column::Number("Дел", "Cases"),
                        ]))
                        tbody { @for one in transfers {
                            tr {
                                th scope="row" { a href=(format!("/courier/{}", one.transfer_id)) { (title(l, one)) } br; small { (one.taken_by) } }
                                td { (places.office(&one.office)) } td { (places.receiver(one)) } td.number { (one.cases) }
                            }
                        } }
                    }
                }
            }
        }
    };
    Ok(page::full(&signed, heading, content))
}

async fn register(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let l = signed.l;
    let fetch = signed.call(v1::GetTransferRequest { transfer_id: id, read: None });
    let (places, found) = tokio::try_join!(Places::load(&signed), fetch)?;
    let transfer = found.transfer.unwrap_or_default();
    // A courier takes paper from an office, and gives it to an authority.
    let (own, other, label, button) = if transfer.to_office.is_empty() {
        (
            "given_by",
            "taken_by",
            l.t("Кто принял в ведомстве", "Received for the authority by"),
            l.t("Отметить передачу", "Record the handover"),
        )
    } else {
        (
            "taken_by",
            "given_by",
            l.t("Кто передал вам документы", "Given to you by"),
            l.t("Забрать документы", "Take the paper"),
        )
    };
    let heading = title(l, &transfer);
    let content = html! {
        h1 { (heading) }
        section.panel {
            dl {
                dt { (l.t("Откуда", "From")) } dd { (places.office(&transfer.office)) }
                dt { (l.t("Куда", "To")) } dd { (places.receiver(&transfer)) }
            }
            h2 { (l.t("Номера дел", "Case numbers")) }
            ol #lines { @for line in &transfer.lines {
                li {
                    (labels::number(line.case.as_ref().map_or("", |case| &case.number)))
                    @if matches!(line.state(), TransferLineState::Delivered | TransferLineState::PapersBack) { " — " (line_label(l, line.state()).to_lowercase()) }
                }
            } }
            @if awaits_courier(&transfer) {
                form method="post" action=(format!("/courier/{}", transfer.transfer_id)) {
                    (request())
                    input type="hidden" name=(own) value=(signed.me.name);
                    (field(Field { name: other, label, required: true, ..Field::default() }))
                    button { (button) }
                }
            }
        }
    };
    Ok(page::full(&signed, &heading, content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Signers {
    request: String,
    given_by: String,
    taken_by: String,
}

async fn hand_over(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<Signers>,
) -> PageResult<Redirect> {
    let Signers { request, given_by, taken_by } = form;
    let meta = forms::meta(&request, 0);
    signed
        .call(v1::HandOverTransferRequest { meta, transfer_id: id, given_by, taken_by, check_tasks: true })
        .await?;
    Ok(page::saved("/courier"))
}
