//! Office server management: shows each server's status, invites a new server, and admits a retired one so
//! that it can sync its offline cases and bookings.

use super::{Keeper, fields::Fields, narrow, secret::Secret};
use crate::{
    error::{Shown, Trouble},
    forms,
    screens::{address, lists::every, office::office_server},
    server::App,
    ui::{Language, time},
};
use axum::{
    Form, Router,
    extract::Query,
    response::Redirect,
    routing::{get, post},
};
use maud::{Markup, html};
use okno_client::v1::{self, MachineStage};
use std::sync::Arc;

/// The length of an invitation code in characters, which gives 100 bits.
const CODE: usize = 20;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/admin/machines", get(list))
        .route("/admin/machines/one", get(one))
        .route("/admin/machines/invite", post(invite))
        .route("/admin/machines/admit", post(admit))
}

fn path(office: &str) -> String {
    address("/admin/machines/one", &[("office", office)])
}

async fn list(keeper: Keeper) -> Shown<Markup> {
    let l = keeper.l;
    let known = keeper.call(v1::ListOfficeMachinesRequest::default()).await?.offices;
    let offices = every!(keeper.call, ListOfficesRequest {}, offices);
    let none = v1::OfficeMachines::default();
    let mut rows: Vec<_> = offices
        .iter()
        .map(|office| (office, known.iter().find(|one| one.office == office.code).unwrap_or(&none)))
        .collect();
    // Sort offices that need attention first: offline ones, then others that have a server.
    rows.sort_by_key(|(_, machines)| (machines.alone_since.is_none(), machines.machines.is_empty()));
    let title = l.t("Офисные серверы", "Office machines");
    let content = html! {
        h1 { (title) }
        p.subject { (l.t("Со своим сервером офис работает и без связи с центром.", "With a machine of its own an office works without its line.")) }
        div.bar { (narrow(l, "#machines")) }
        table {
            thead { tr { th { (l.t("Офис", "Office")) } th { (l.t("Сервер", "Machine")) } th.number { (l.t("Расхождений", "Open tasks")) } } }
            tbody #machines { @for (office, machines) in rows {
                tr {
                    th scope="row" { a href=(path(&office.code)) { (office.name) } }
                    td { (office_server::state(l, machines, office.utc_offset_minutes)) }
                    td.number { @if machines.tasks_open > 0 { (machines.tasks_open) } }
                }
            } }
        }
    };
    Ok(keeper.page(title, content))
}

async fn office(keeper: &Keeper, fields: &Fields) -> Shown<v1::Office> {
    let request = v1::GetOfficeRequest { code: fields.get("office").to_owned(), ..Default::default() };
    Ok(keeper.call(request).await?.office.unwrap_or_default())
}

async fn one(keeper: Keeper, Query(ask): Query<Fields>) -> Shown<Markup> {
    let (l, office) = (keeper.l, office(&keeper, &ask).await?);
    let (machines, offset) = (office_server::of(&keeper, &office.code).await?, office.utc_offset_minutes);
    let title = l.t("Офисный сервер", "Office machine");
    let content = html! {
        h1 { (title) " · " (office.name) }
        p.subject { a href="/admin/machines" { (l.t("← Все офисы", "← All offices")) } }
        section.panel {
            (office_server::facts(l, &machines, offset))
            (invite_form(l, &office.code, &machines))
            (office_server::give_up_form(l, &machines))
        }
        @if !machines.machines.is_empty() {
            h2 { (l.t("Все серверы этого офиса", "All machines of this office")) }
            table #generations {
                thead { tr {
                    th { "№" } th { (l.t("Состояние", "State")) } th { (l.t("С какого времени", "Since")) }
                    th.number { (l.t("Передано записей", "Entries told")) } th { span.unseen { (l.t("Действия", "Actions")) } }
                } }
                tbody { @for one in &machines.machines { tr {
                    th scope="row" { (one.generation) }
                    td { @if one.stage() == MachineStage::InCharge { (l.t("действующий", "in charge")) } @else { (office_server::stage(l, one.stage())) } }
                    td { (time::moment(one.since.as_ref(), offset)) }
                    td.number { (one.told) }
                    td { @if one.stage() == MachineStage::GivenUp { (admit_form(l, &office.code, one.generation)) } }
                } } }
            }
        }
    };
    Ok(keeper.page(title, content))
}

fn invite_form(l: Language, office: &str, machines: &v1::OfficeMachines) -> Markup {
    let replaces = machines.machines.iter().any(|one| one.stage() != MachineStage::GivenUp);
    let follows = match replaces {
        true => l.t(
            "Нынешний сервер будет сразу отключён. То, что он принял без связи и не отправил, останется на его диске.",
            "The present machine is given up at once. What it took alone and has not sent stays on its disk.",
        ),
        false => l.t("Вы получите одноразовый код, он действует сутки.", "You get a one-time code, which is good for a day."),
    };
    // The form carries the code, so that resubmitting it displays the same one.
    let fields = html! {
        input type="hidden" name="office" value=(office);
        input type="hidden" name="code" value=(okno_client::new_code(CODE));
    };
    let (summary, button) =
        (l.t("Подключить новый сервер", "Invite a new machine"), l.t("Да, выдать код", "Yes, give a code"));
    office_server::confirmed(summary, follows, "/admin/machines/invite", button, fields)
}

fn admit_form(l: Language, office: &str, generation: u64) -> Markup {
    office_server::confirmed(
        l.t("Принять его дела и записи", "Admit it"),
        l.t(
            "Только если сервер у вас и не был в чужих руках: в течение недели он сможет открыть свой диск и передать дела и записи на приём, сделанные без связи. Вести приём он не будет.",
            "Only if you have the machine and it was in no stranger's hands: for a week it may open its disk and tell the cases and bookings that it took alone. It serves nobody.",
        ),
        "/admin/machines/admit",
        l.t("Да, принять", "Yes, admit it"),
        html! { input type="hidden" name="office" value=(office); input type="hidden" name="generation" value=(generation); },
    )
}

async fn invite(keeper: Keeper, Form(fields): Form<Fields>) -> Shown<Markup> {
    let (l, office, code) = (keeper.l, office(&keeper, &fields).await?, fields.get("code"));
    let meta = forms::meta(fields.get("request"), 0);
    keeper
        .put(v1::InviteMachineRequest {
            meta,
            office: office.code.clone(),
            code: code.to_owned(),
            reserve: 0,
        })
        .await?;
    let secret = Secret {
        title: l.t("Подключение офисного сервера", "Connecting an office machine"),
        facts: vec![(l.t("Офис", "Office"), office.name.as_str())],
        label: l.t("Код", "Code"),
        code,
        how: html! {
            p { (l.t("Действует сутки и один раз. На сервере выполните от имени root: ", "It is good for a day, and once. On the machine, run as root: ")) code { "runuser -u okno-office -- okno-office join --code " (code) } }
            p { (l.t("Сервер напечатает код восстановления: храните его в сейфе офиса.", "The machine prints a recovery code: keep it in the office's safe.")) }
        },
        back: &path(&office.code),
    };
    Ok(secret.page(&keeper))
}

async fn admit(keeper: Keeper, Form(fields): Form<Fields>) -> Shown<Redirect> {
    let office = fields.get("office");
    let generation = fields.get("generation").parse().map_err(|_| Trouble::not_found(keeper.l))?;
    let meta = forms::meta(fields.get("request"), 0);
    keeper.put(v1::AdmitMachineRequest { meta, office: office.to_owned(), generation }).await?;
    Ok(Redirect::to(&path(office)))
}
