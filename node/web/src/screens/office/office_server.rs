//! Displays an office server's status to its head and to administrators, and lets them retire it.

use crate::prelude::*;
use okno_client::v1::MachineStage;

/// Fetches the current and former servers of an office. The list may be empty.
pub async fn of(signed: &SignedIn, office: &str) -> PageResult<v1::OfficeMachines> {
    let found = signed.call(v1::ListOfficeMachinesRequest { read: None, office: office.to_owned() }).await?;
    Ok(found.offices.into_iter().next().unwrap_or_default())
}

pub fn stage(l: Language, stage: MachineStage) -> &'static str {
    match stage {
        MachineStage::Invited => l.t("приглашён, ещё не подключился", "invited, has not joined yet"),
        MachineStage::InCharge => l.t("на связи", "connected"),
        MachineStage::GivenUp => l.t("отключён", "given up"),
        MachineStage::Admitted => {
            l.t("отключён, может передать дела и записи", "given up, may hand its cases and bookings in")
        }
        MachineStage::Unspecified => l.t("сервера нет", "there is no machine"),
    }
}

/// Renders a short status of the office's newest server, such as "connected" or offline since a given time.
pub fn state(l: Language, servers: &v1::OfficeMachines, offset: i32) -> Html {
    let newest = servers.machines.first().map_or(MachineStage::Unspecified, v1::OfficeMachine::stage);
    html! {
        @if newest == MachineStage::InCharge && servers.alone_since.is_some() {
            span.tag.bad { (l.t("без связи с ", "alone since ")) (time::moment(servers.alone_since.as_ref(), offset)) }
        } @else { (stage(l, newest)) }
    }
}

pub fn facts(l: Language, servers: &v1::OfficeMachines, offset: i32) -> Html {
    html! {
        dl {
            dt { (l.t("Состояние", "State")) } dd #machine-state { (state(l, servers, offset)) }
            @if !servers.machines.is_empty() {
                dt { (l.t("Номеров дел выделено", "Case numbers given to it")) } dd { (servers.numbers) }
                dt { (l.t("Расхождений не разобрано", "Open tasks")) } dd { (servers.tasks_open) }
            }
            @if servers.unsettled > 0 { dt { (l.t("Принято и ещё разбирается", "Taken and not yet in its cases")) } dd { (servers.unsettled) } }
        }
    }
}

/// Renders a collapsed form for a dangerous action. When expanded, it shows the consequences and a
/// confirmation button.
pub fn confirm_form(summary: &str, consequence: &str, action: &str, button: &str, fields: Html) -> Html {
    html! {
        details.unprinted {
            summary { (summary) }
            form method="post" action=(action) { p { (consequence) } (request()) (fields) button.danger { (button) } }
        }
    }
}

/// Renders the form that retires an office's server, or nothing if there is no server to retire.
pub fn retire_form(l: Language, servers: &v1::OfficeMachines) -> Html {
    if servers.machines.iter().all(|server| server.stage() == MachineStage::GivenUp) {
        return html! {};
    }
    confirm_form(
        l.t("Отключить сервер", "Give the machine up"),
        l.t(
            "Только если он сломан или украден. Если просто нет связи, ничего делать не нужно. Очередь вернётся в центр, а работать можно будет \
             только по адресу центра. Талоны, которые сервер выдал без связи, пропадут; принятые им дела останутся на его диске, пока \
             администратор не разрешит их передать.",
            "Only if it is broken or stolen. If just the line is down, nothing is to be done. The queue goes back to the centre, and work goes on \
             at the centre's address only. Tickets that the machine gave alone are lost; cases that it took stay on its disk until an \
             administrator admits it.",
        ),
        "/machine/give-up",
        l.t("Да, отключить", "Yes, give it up"),
        html! { input type="hidden" name="office" value=(servers.office); },
    )
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct RetireForm {
    request: String,
    office: String,
}

pub(super) async fn retire(signed: SignedIn, Form(form): Form<RetireForm>) -> PageResult<Redirect> {
    let page = if signed.is(Role::Head) { "/head/machine" } else { "/admin/machines/one" };
    let to = url_with(page, &[("office", &form.office)]);
    signed
        .call(v1::GiveUpMachineRequest { meta: forms::meta(&form.request, 0), office: form.office })
        .await?;
    Ok(Redirect::to(&to))
}
