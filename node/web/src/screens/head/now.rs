//! The office's current state: who is waiting, what each window is doing and how each officer is performing.

use super::{StatsQuery, frame, office};
use crate::{
    prelude::*,
    screens::{
        desk,
        names::{Names, named, people},
    },
};
use okno_client::v1::{DeskState, TicketState};

pub async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let office = office(&signed, &query)?;
    let now = render(&signed.visit, office).await?;
    let refresh_url = url_with("/head/now", &[("office", &office.code)]);
    let content = html! { div #now data-refresh=(refresh_url) { (now) } };
    Ok(frame(&signed, office, signed.l.t("Сейчас", "Now"), content).await)
}

/// Renders only the page's content, for periodic refresh. It uses background calls, so an idle session still
/// expires.
pub async fn fragment(visit: Visit, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let office =
        visit.background(v1::GetOfficeRequest { code: query.office, ..Default::default() }).await?.office;
    render(&visit, &office.unwrap_or_default()).await
}

async fn render(visit: &Visit, office: &v1::Office) -> PageResult<Html> {
    let code = || office.code.clone();
    let day = time::today(office.utc_offset_minutes).to_string();
    let desks = v1::ListDesksRequest { office: code(), ..Default::default() };
    let settings = v1::GetQueueSettingsRequest { office: code(), ..Default::default() };
    let statistics =
        v1::GetQueueStatisticsRequest { office: code(), from: day.clone(), to: day, ..Default::default() };
    let waiting = async {
        let states = || vec![TicketState::Waiting.into()];
        PageResult::Ok(every!(
            visit.background,
            ListTicketsRequest { office: code(), states: states() },
            tickets
        ))
    };
    let (desks, settings, today, people, mut waiting) = tokio::try_join!(
        visit.background(desks),
        visit.background(settings),
        visit.background(statistics),
        people(visit, &office.code),
        waiting,
    )?;
    waiting.sort_by_key(|ticket| time::millis(ticket.waits_from.as_ref()));
    let norm = settings.settings.unwrap_or_default().norm_minutes();
    let now = Now { l: visit.l, office, desks: desks.desks, norm, today, people, waiting };
    Ok(now.markup())
}

struct Now<'a> {
    l: Language,
    office: &'a v1::Office,
    desks: Vec<v1::Desk>,
    /// The waiting time target, in minutes.
    norm: u32,
    today: v1::GetQueueStatisticsResponse,
    people: Names,
    /// The waiting tickets, longest wait first.
    waiting: Vec<v1::Ticket>,
}

impl Now<'_> {
    /// Returns true if the ticket has waited longer than the target.
    fn is_late(&self, ticket: &v1::Ticket) -> bool {
        let since = time::millis(ticket.waits_from.as_ref()).unwrap_or(i64::MAX);
        time::now_ms().saturating_sub(since) > i64::from(self.norm) * 60_000
    }

    fn clock(&self, moment: Option<&prost_types::Timestamp>) -> String {
        time::clock(moment, self.office.utc_offset_minutes)
    }

    fn markup(&self) -> Html {
        let l = self.l;
        let late: Vec<&v1::Ticket> = self.waiting.iter().filter(|ticket| self.is_late(ticket)).collect();
        let now = time::now_ms() / 1_000;
        let now = self.clock(Some(&prost_types::Timestamp { seconds: now, nanos: 0 }));
        html! {
            (self.cards(late.len()))
            section {
                h2 { (l.t("Ждут дольше нормы", "Waiting longer than the target")) " (" (self.norm) " " (l.t("мин", "min")) ") " span.count { (late.len()) } }
                @if late.is_empty() { (empty_message(l.t("Никто не ждёт дольше нормы", "Nobody has waited longer than the target"))) }
                @else { (self.late(&late)) }
            }
            section { h2 { (l.t("Окна", "Windows")) } (self.windows()) }
            section { h2 { (l.t("Специалисты сегодня", "Officers today")) } (self.officers()) }
            p { small { (l.t("Обновлено в ", "As of ")) (now) (l.t(", дальше обновляется само", ", updates automatically")) } }
        }
    }

    fn cards(&self, late: usize) -> Html {
        let l = self.l;
        let count = |is: fn(&&v1::Desk) -> bool| self.desks.iter().filter(is).count();
        // A window that has lost its workstation calls nobody, so it does not count as open.
        let lost = count(|desk| desk.unattended && desk.state() == DeskState::Open);
        let open = count(|desk| desk.state() == DeskState::Open) - lost;
        let visitors = self.desks.iter().filter(|desk| desk.ticket.is_some()).count();
        let all = self.today.all.unwrap_or_default();
        html! {
            dl.cards {
                div { dt { (l.t("Ждут, человек", "People waiting")) } dd #waiting { (self.waiting.len()) }
                    dd.more.bad[late > 0] { (l.t("дольше нормы: ", "over target: ")) (late) } }
                div { dt { (l.t("Самое долгое ожидание", "Longest wait")) }
                    @match self.waiting.first() {
                        Some(ticket) => { dd { (time::running(l, ticket.waits_from.as_ref())) } dd.more { (l.t("талон ", "ticket ")) (okno_client::tickets::printed(ticket)) } }
                        None => dd { "—" },
                    } }
                div { dt { (l.t("У окон, человек", "People at windows")) } dd { (visitors) } }
                div { dt { (l.t("Открыто окон", "Windows open")) } dd { (open) " " small { (l.t("из ", "of ")) (self.desks.len()) } }
                    dd.more { (l.t("перерыв: ", "on a break: ")) (count(|desk| desk.state() == DeskState::Break)) }
                    @if lost > 0 { dd.more.bad { (l.t("без компьютера: ", "without a computer: ")) (lost) } } }
                div { dt { (l.t("Обслужено сегодня", "Served today")) } dd { (all.served) }
                    dd.more { (l.t("ждали в среднем, мин: ", "average wait, min: ")) (super::statistics::minutes(l, all.wait_average_ms)) } }
            }
        }
    }

    fn late(&self, late: &[&v1::Ticket]) -> Html {
        let l = self.l;
        html! {
            table {
                (columns(l, &[
                    Column::Text("Талон", "Ticket"), Column::Text("Цель визита", "Purpose"), Column::Text("Взят в", "Taken at"),
                    Column::Text("Ждёт", "Waiting for"),
                ]))
                tbody { @for ticket in late {
                    tr { th scope="row" { (okno_client::tickets::printed(ticket)) } td { (labels::purpose(l, ticket.purpose())) }
                        td { (self.clock(ticket.taken_at.as_ref())) } td { (time::running(l, ticket.waits_from.as_ref())) } }
                } }
            }
        }
    }

    fn windows(&self) -> Html {
        let l = self.l;
        if self.desks.is_empty() {
            return empty_message(l.t("В офисе нет окон", "The office has no windows"));
        }
        html! {
            table {
                (columns(l, &[
                    Column::Text("Окно", "Window"), Column::Text("Состояние", "State"), Column::Text("Специалист", "Officer"),
                    Column::Text("Посетитель", "Visitor"), Column::Actions,
                ]))
                tbody { @for desk in &self.desks {
                    tr id={ "window-" (desk.window) } {
                        th scope="row" { (desk.window) }
                        td { (self.state(desk)) }
                        td { @if desk.state() != DeskState::Closed { (named(&self.people, &desk.officer)) } }
                        td { @if let Some(ticket) = &desk.ticket { (visitor(l, ticket)) } }
                        td.actions { @if desk.state() != DeskState::Closed { (self.closing(desk)) } }
                    }
                } }
            }
        }
    }

    /// Renders the control that closes a window whose officer is gone.
    fn closing(&self, place: &v1::Desk) -> Html {
        let l = self.l;
        let fields = html! {
            input type="hidden" name="office" value=(self.office.code);
            input type="hidden" name="window" value=(place.window);
            @if let Some(ticket) = &place.ticket {
                input type="hidden" name="ticket" value=(desk::name(ticket));
                p { (l.t("Талон ", "Ticket ")) (okno_client::tickets::printed(ticket)) (l.t(" вернётся в начало очереди.", " goes back to the front of the queue.")) }
            }
        };
        let confirm = format!("{} {}", l.t("Да, закрыть окно", "Yes, close window"), place.window);
        html! {
            details {
                summary { (l.t("Закрыть", "Close")) span.unseen { (l.t(" окно ", " window ")) (place.window) } }
                (action_form("/desk/vacate", &confirm, "", "small", fields))
            }
        }
    }

    fn state(&self, desk: &v1::Desk) -> Html {
        let l = self.l;
        let label = match desk.state() {
            DeskState::Open if desk.ticket.is_none() && !desk.unattended => {
                l.t("Открыто, свободно", "Open, free")
            }
            DeskState::Open => l.t("Открыто", "Open"),
            DeskState::Break => l.t("Перерыв до ", "Break until "),
            DeskState::Closed | DeskState::Unspecified => l.t("Закрыто", "Closed"),
        };
        html! {
            (label) (self.clock(desk.break_until.as_ref().filter(|_| desk.state() == DeskState::Break)))
            @if desk.unattended && desk.state() != DeskState::Closed { " " span.tag.bad { (l.t("компьютер не отвечает", "computer not responding")) } }
        }
    }

    fn officers(&self) -> Html {
        let l = self.l;
        // Include officers who are at a window now but have served nobody yet.
        let at_work =
            self.desks.iter().filter(|desk| desk.state() != DeskState::Closed && !desk.officer.is_empty());
        let mut officers: Vec<&str> = self.today.officers.keys().map(String::as_str).collect();
        officers.extend(at_work.clone().map(|desk| desk.officer.as_str()));
        officers.sort_by_key(|id| named(&self.people, id));
        officers.dedup();
        if officers.is_empty() {
            return empty_message(l.t("Сегодня ещё никто не принимал", "Nobody has worked yet today"));
        }
        html! {
            table {
                (columns(l, &[
                    Column::Text("Специалист", "Officer"), Column::Text("Сейчас у окна", "Now at window"), Column::Number("Обслужено сегодня, человек", "Served today, people"),
                    Column::Number("Приём в среднем, мин", "Average service, min"),
                ]))
                tbody { @for id in officers {
                    @let tally = self.today.officers.get(id).copied().unwrap_or_default();
                    @let windows: Vec<&str> = at_work.clone().filter(|desk| desk.officer == id).map(|desk| desk.window.as_str()).collect();
                    tr { th scope="row" { (named(&self.people, id)) } td { (windows.join(", ")) }
                        td.number { (tally.served) } td.number { (super::statistics::minutes(l, tally.service_average_ms)) } }
                } }
            }
        }
    }
}

fn visitor(l: Language, ticket: &v1::Ticket) -> Html {
    let since = if ticket.state() == TicketState::Called { &ticket.called_at } else { &ticket.begun_at };
    html! { strong { (okno_client::tickets::printed(ticket)) } " " (labels::ticket(l, ticket.state()).to_lowercase()) " " (time::running(l, since.as_ref())) }
}
