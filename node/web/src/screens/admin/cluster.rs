//! The system status page, worded for the people who run a centre rather than for server engineers.

use super::{Admin, advice};
use crate::{
    error::PageResult,
    server::App,
    ui::{Language, page, parts::note, time},
    visit::Visit,
};
use axum::{Router, routing::get};
use maud::{Markup, html};
use okno_client::v1::{self, Severity};
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/admin/cluster", get(show)).route("/admin/cluster/now", get(fragment))
}

async fn show(admin: Admin) -> PageResult<Markup> {
    let l = admin.l;
    let now = render(&admin.visit).await?;
    let content = html! {
        h1 { (l.t("Система", "System")) }
        div #cluster data-refresh="/admin/cluster/now" { (now) }
    };
    Ok(page::full(&admin, l.t("Система", "System"), content))
}

/// Renders only the status section, which an open page fetches periodically.
async fn fragment(visit: Visit) -> PageResult<Markup> {
    render(&visit).await
}

async fn render(visit: &Visit) -> PageResult<Markup> {
    let l = visit.l;
    let (status, alarms, offices) = tokio::try_join!(
        visit.background(v1::GetStatusRequest {}),
        visit.background(v1::ListAlarmsRequest {}),
        visit.background(v1::ListOfficesRequest { page_size: 1, ..Default::default() }),
    )?;
    let offset = offices.offices.first().map_or(0, |office| office.utc_offset_minutes);
    let members = &status.members;
    let connected = members.iter().filter(|member| member.connected || member.self_).count();
    let healthy = alarms.alarms.is_empty() && connected == members.len() && status.leader != 0;
    Ok(html! {
        @if healthy { (note(l, true, l.t("Всё работает, делать ничего не нужно.", "Everything works, nothing is to be done."))) }
        @else if status.leader == 0 { (note(l, false, l.t("Система сейчас ничего не записывает. Приём продолжится сам, когда серверы договорятся.", "The system writes nothing now. Work goes on by itself when the servers agree."))) }
        @else { (note(l, false, l.t("Приём идёт, но есть о чём позаботиться.", "Work goes on, but something needs care."))) }
        @for alarm in &alarms.alarms { (card(l, alarm, offset)) }
        h2 { (l.t("Серверы", "Servers")) }
        table {
            thead { tr { th { (l.t("Сервер", "Server")) } th { (l.t("Состояние", "State")) } } }
            tbody { @for member in members {
                tr {
                    th scope="row" { (member.node_id) }
                    td {
                        @if member.connected || member.self_ { (l.t("работает", "works")) } @else { span.tag.bad { (l.t("нет связи", "no connection")) } }
                        @if member.leader { " · " (l.t("ведущий", "leads")) }
                        @if alarms.unheard.contains(&member.node_id) { " · " (l.t("о его неполадках сейчас не узнать", "its alarms cannot be heard now")) }
                    }
                }
            } }
        }
        p { (l.t("Система работает, пока на связи больше половины серверов: сейчас ", "The system works while more than half of the servers are connected: now ")) (connected) (l.t(" из ", " of ")) (members.len()) "." }
    })
}

fn card(l: Language, alarm: &v1::Alarm, offset: i32) -> Markup {
    let advice = advice::of(&alarm.runbook);
    let title = if l == Language::English { advice.title_en } else { &alarm.text_ru };
    html! {
        section.panel.alarm.urgent[alarm.severity() == Severity::Alarm] data-kind=(alarm.kind) {
            h2 { (title) }
            p { (l.t("Сервер ", "Server ")) (alarm.node_id) (l.t(", с ", ", since ")) (time::moment(alarm.since.as_ref(), offset)) }
            p { strong { (l.t("Что делать: ", "What to do: ")) } (l.t(advice.ru, advice.en)) }
            details { summary { (l.t("Для инженера", "For the engineer")) } p { code { (alarm.kind) } " " (alarm.reason) } p { "docs/runbooks/" (alarm.runbook) ".md" } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alarm_says_what_to_do() {
        let alarm = v1::Alarm {
            node_id: 2,
            kind: "MEMBER_DOWN".into(),
            severity: Severity::Warning.into(),
            text_ru: "Нет связи с сервером".into(),
            reason: "node 3 <at 10.0.0.3>".into(),
            runbook: "member-down".into(),
            ..Default::default()
        };
        let html = card(Language::Russian, &alarm, 0).into_string();
        assert!(html.contains("Нет связи с сервером") && html.contains("включён ли сервер"));
        assert!(html.contains("node 3 &lt;at"), "text stays text");
    }
}
