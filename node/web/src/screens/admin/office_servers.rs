//! Office server management: shows each server's status, invites a new server, and admits a retired one so
//! that it can sync its offline cases and bookings.

use super::{filter_box, secret::Secret};
use crate::{
    prelude::*,
    screens::{directory, office::office_server},
};
use okno_client::v1::MachineStage;

/// The length of an invitation code in characters, which gives 100 bits.
const CODE_LEN: usize = 20;

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin/machines", ADMINS, get(list))
        .route("/admin/machines/one", ADMINS, get(one))
        .route("/admin/machines/invite", ADMINS, post(invite))
        .route("/admin/machines/admit", ADMINS, post(admit))
}

fn path(office: &str) -> String {
    url_with("/admin/machines/one", &[("office", office)])
}

async fn list(admin: SignedIn) -> PageResult<Html> {
    let l = admin.l;
    let known = admin.call(v1::ListOfficeMachinesRequest::default()).await?.offices;
    let offices = directory::all_offices(&admin).await?;
    let none = v1::OfficeMachines::default();
    let mut rows: Vec<_> = offices
        .iter()
        .map(|office| (office, known.iter().find(|one| one.office == office.code).unwrap_or(&none)))
        .collect();
    // Sort offices that need attention first: offline ones, then others that have a server.
    rows.sort_by_key(|(_, servers)| (servers.alone_since.is_none(), servers.machines.is_empty()));
    let title = l.t("Офисные серверы", "Office servers");
    let content = html! {
        h1 { (title) }
        p.subject { (l.t("Со своим сервером офис работает и без связи с центром.", "With a machine of its own an office works without its line.")) }
        div.bar { (filter_box(l, "#machines")) }
        table {
            (columns(l, &[Column::Text("Офис", "Office"), Column::Text("Сервер", "Machine"), Column::Number("Расхождений", "Open tasks")]))
            tbody #machines { @for (office, machines) in rows {
                tr {
                    th scope="row" { a href=(path(&office.code)) { (office.name) } }
                    td { (office_server::state(l, machines, office.utc_offset_minutes)) }
                    td.number { @if machines.tasks_open > 0 { (machines.tasks_open) } }
                }
            } }
        }
    };
    Ok(admin.page(title, content))
}

async fn office(admin: &SignedIn, fields: &Posted) -> PageResult<v1::Office> {
    let request = v1::GetOfficeRequest { code: fields.get("office").to_owned(), ..Default::default() };
    Ok(admin.call(request).await?.office.unwrap_or_default())
}

async fn one(admin: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, office) = (admin.l, office(&admin, &query).await?);
    let (servers, offset) = (office_server::of(&admin, &office.code).await?, office.utc_offset_minutes);
    let content = html! {
        section.panel {
            (office_server::facts(l, &servers, offset))
            (invite_form(l, &office.code, &servers))
            (office_server::retire_form(l, &servers))
        }
        @if !servers.machines.is_empty() {
            h2 { (l.t("Все серверы этого офиса", "All servers of this office")) }
            table #generations {
                (columns(l, &[
                    Column::Text("№", "№"), Column::Text("Состояние", "State"), Column::Text("С какого времени", "Since"),
                    Column::Number("Передано записей", "Entries told"), Column::Actions,
                ]))
                tbody { @for one in &servers.machines { tr {
                    th scope="row" { (one.generation) }
                    td { @if one.stage() == MachineStage::InCharge { (l.t("действующий", "in charge")) } @else { (office_server::stage(l, one.stage())) } }
                    td { (time::moment(one.since.as_ref(), offset)) }
                    td.number { (one.told) }
                    td { @if one.stage() == MachineStage::GivenUp { (admit_form(l, &office.code, one.generation)) } }
                } } }
            }
        }
    };
    Ok(admin.office_page(&office, content))
}

fn invite_form(l: Language, office: &str, servers: &v1::OfficeMachines) -> Html {
    let replaces = servers.machines.iter().any(|one| one.stage() != MachineStage::GivenUp);
    let consequence = match replaces {
        true => l.t(
            "Нынешний сервер будет сразу отключён. То, что он принял без связи и не отправил, останется на его диске.",
            "The present machine is given up at once. What it took alone and has not sent stays on its disk.",
        ),
        false => l.t("Вы получите одноразовый код, он действует сутки.", "You get a one-time code, which is good for a day."),
    };
    // The form carries the code, so that resubmitting it displays the same one.
    let fields = html! {
        input type="hidden" name="office" value=(office);
        input type="hidden" name="code" value=(okno_client::new_code(CODE_LEN));
    };
    let (summary, button) =
        (l.t("Подключить новый сервер", "Invite a new server"), l.t("Да, выдать код", "Yes, give a code"));
    office_server::confirm_form(summary, consequence, "/admin/machines/invite", button, fields)
}

fn admit_form(l: Language, office: &str, generation: u64) -> Html {
    office_server::confirm_form(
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

async fn invite(admin: SignedIn, fields: Posted) -> PageResult<Html> {
    let (l, office, code) = (admin.l, office(&admin, &fields).await?, fields.get("code"));
    let meta = fields.meta();
    admin
        .put(v1::InviteMachineRequest {
            meta,
            office: office.code.clone(),
            code: code.to_owned(),
            reserve: 0,
        })
        .await?;
    let secret = Secret {
        title: l.t("Подключение офисного сервера", "Connecting an office server"),
        facts: vec![(l.t("Офис", "Office"), office.name.as_str())],
        label: l.t("Код", "Code"),
        code,
        instructions: html! {
            p { (l.t("Действует сутки и один раз. На сервере выполните от имени root: ", "It is good for a day, and once. On the machine, run as root: ")) code { "runuser -u okno-office -- okno-office join --code " (code) } }
            p { (l.t("Сервер напечатает код восстановления: храните его в сейфе офиса.", "The machine prints a recovery code: keep it in the office's safe.")) }
        },
        back: &path(&office.code),
    };
    Ok(secret.page(&admin))
}

async fn admit(admin: SignedIn, fields: Posted) -> PageResult<Redirect> {
    let office = fields.get("office");
    let generation = fields.get("generation").parse().map_err(|_| PageError::not_found(admin.l))?;
    let meta = fields.meta();
    admin.put(v1::AdmitMachineRequest { meta, office: office.to_owned(), generation }).await?;
    Ok(page::saved(&path(office)))
}
