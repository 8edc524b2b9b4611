//! The system status page, worded for the people who run a centre rather than for server engineers.

use crate::prelude::*;
use okno_client::{
    advice::{self, Area},
    v1::Severity,
};

/// The maximum number of alarms shown in full, which keeps the page small. The table of checks covers all of them.
const CARDS_MAX: usize = 12;

pub fn routes() -> Pages {
    Pages::new().route("/admin/cluster", ADMINS, get(show)).route("/admin/cluster/now", ADMINS, get(fragment))
}

async fn show(admin: SignedIn) -> PageResult<Html> {
    let l = admin.l;
    let now = render(&admin.visit).await?;
    let content = html! {
        h1 { (l.t("Система", "System")) }
        div #cluster data-refresh="/admin/cluster/now" { (now) }
    };
    Ok(page::full(&admin, l.t("Система", "System"), content))
}

/// Renders only the status section, which an open page fetches periodically.
async fn fragment(visit: Visit) -> PageResult<Html> {
    render(&visit).await
}

async fn render(visit: &Visit) -> PageResult<Html> {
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
    let groups = advice::by_kind(&alarms.alarms);
    let urgent = alarms.alarms.iter().any(is_urgent);
    Ok(html! {
        @if healthy { (note(l, true, l.t("Всё работает, делать ничего не нужно.", "Everything works. No action is needed."))) }
        @else if status.leader == 0 { (note(l, false, l.t("Система сейчас ничего не записывает. Приём продолжится сам, когда серверы договорятся.", "The system writes nothing now. Work goes on by itself when the servers agree."))) }
        @else if urgent { (note(l, false, l.t("Есть срочная неполадка. Ниже сказано, что делать.", "There is an urgent problem. What to do is shown below."))) }
        @else { (note(l, false, l.t("Приём идёт, но есть о чём позаботиться.", "Work goes on, but something needs care."))) }
        @for group in groups.iter().take(CARDS_MAX) { (card(l, group, offset)) }
        @if groups.len() > CARDS_MAX { p { (l.t("Остальные тревоги покажет инженеру команда ", "The engineer sees the other alarms with ")) code { "oknoctl doctor" } "." } }
        (checks(l, &alarms.alarms))
        h2 { (l.t("Серверы", "Servers")) }
        table.states {
            (columns(l, &[Column::Text("Сервер", "Server"), Column::Text("Состояние", "State")]))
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

fn is_urgent(alarm: &v1::Alarm) -> bool {
    alarm.severity() == Severity::Alarm
}

/// Renders the state of each part of the service, as `oknoctl doctor` lists them.
fn checks(l: Language, alarms: &[v1::Alarm]) -> Html {
    let worst =
        |area| alarms.iter().filter(|alarm| advice::of(&alarm.runbook).area == area).map(is_urgent).max();
    html! {
        h2 { (l.t("Проверки", "Checks")) }
        table #checks .states {
            (columns(l, &[Column::Text("Что проверяется", "What is checked"), Column::Text("Состояние", "State")]))
            tbody { @for (area, name, russian, english) in Area::ALL {
                tr data-check=(name) {
                    th scope="row" { (l.t(russian, english)) }
                    td { @match worst(area) {
                        Some(true) => { span.tag.bad { (l.t("срочно", "urgent")) } }
                        Some(false) => { (Tag::Soon.of(l.t("требует внимания", "needs attention"))) }
                        None => { (l.t("тревог нет", "no alarms")) }
                    } }
                }
            } }
        }
        p {
            (l.t("Если резервной площадки, подписи или офисных серверов у вас нет, тревог о них тоже не будет. Что установлено, покажет инженеру команда ", "If you have no standby site, signer or office servers, they raise no alarms either. The engineer sees what is installed with "))
            code { "oknoctl doctor" } "."
        }
    }
}

/// Renders the alarms of one kind, which may be active on several nodes.
fn card(l: Language, group: &[&v1::Alarm], offset: i32) -> Html {
    let Some(first) = group.first() else { return html! {} };
    let advice = advice::of(&first.runbook);
    let title = if l == Language::English { advice.title_en } else { &first.text_ru };
    let nodes: Vec<String> = group.iter().map(|alarm| alarm.node_id.to_string()).collect();
    let since = group.iter().filter_map(|alarm| alarm.since.as_ref()).min_by_key(|since| since.seconds);
    html! {
        section.panel.alarm.urgent[is_urgent(first)] data-kind=(first.kind) {
            h2 { (title) }
            p {
                @if nodes.len() == 1 { (l.t("Сообщает сервер ", "Reported by server ")) } @else { (l.t("Сообщают серверы ", "Reported by servers ")) }
                (nodes.join(", ")) (l.t(", с ", ", since ")) (time::moment(since, offset))
            }
            p { strong { (l.t("Что делать: ", "What to do: ")) } (l.t(advice.ru, advice.en)) }
            details {
                summary { (l.t("Для инженера", "For the engineer")) }
                @for alarm in group { p lang="en" { code { (alarm.kind) } " node " (alarm.node_id) ": " (alarm.reason) } }
                p { @for (place, part) in l.t(advice.remedy_ru, advice.remedy_en).split('`').enumerate() {
                    @if place % 2 == 1 { code { (part) } } @else { (part) }
                } }
                p { (l.t("Инструкция: docs/runbooks/ru/", "Runbook: docs/runbooks/")) (first.runbook) ".md" }
            }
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
        let other = v1::Alarm { node_id: 4, ..alarm.clone() };
        let html = card(Language::Russian, &[&alarm, &other], 0).into_string();
        assert!(html.contains("серверы 2, 4") && html.contains("<code>systemctl start okno</code>"));
        assert!(html.contains("Нет связи с сервером") && html.contains("включён ли сервер"));
        assert!(html.contains("node 3 &lt;at"), "text stays text");
    }
}
