//! Lists the consultations that officers recorded on a day (R-C9).

use super::{StatsQuery, frame, office};
use crate::{
    prelude::*,
    screens::names::{named, people, service_titles},
};
use http::StatusCode;

async fn read(signed: &SignedIn, office: &str, day: &str) -> PageResult<Vec<v1::Consultation>> {
    Ok(every!(
        signed.call,
        ListConsultationsRequest { office: office.to_owned(), day: day.to_owned() },
        consultations
    ))
}

pub async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = office(&signed, &query)?;
    let today = time::today(office.utc_offset_minutes);
    let day = if query.day.is_empty() { Some(today) } else { time::parse_date(&query.day) };
    let day_text = day.map_or_else(|| query.day.clone(), |day| time::day(&day.to_string()));
    let list = match day {
        None => note(l, false, l.t("Введите дату вида 22.12.2026", "Type a date such as 22.12.2026")),
        Some(day) => match read(&signed, &office.code, &day.to_string()).await {
            Ok(found) if found.is_empty() => empty_message(
                l.t("В этот день консультаций не записано", "No consultations were recorded on this day"),
            ),
            Ok(found) => table(&signed, office, &found).await?,
            Err(error) if error.status == StatusCode::UNAUTHORIZED => return Err(error),
            // Render the rest of the page anyway, so that another day or tab can be chosen.
            Err(_) => {
                let message =
                    ("Журнал консультаций сейчас недоступен", "The consultations cannot be shown now");
                note(l, false, l.t(message.0, message.1))
            }
        },
    };
    let content = html! {
        form.inline method="get" action="/head/consultations" {
            input type="hidden" name="office" value=(office.code);
            (field(Field { name: "day", label: l.t("День", "Day"), value: &day_text, digits: true, ..Field::default() }))
            button.second { (l.t("Показать", "Show")) }
        }
        (list)
    };
    Ok(frame(&signed, office, l.t("Консультации", "Consultations"), content).await)
}

async fn table(signed: &SignedIn, office: &v1::Office, found: &[v1::Consultation]) -> PageResult<Html> {
    let (l, visit) = (signed.l, &signed.visit);
    let (people, services) = tokio::try_join!(people(visit, &office.code), service_titles(visit))?;
    Ok(html! {
        table {
            (columns(l, &[
                Column::Text("№", "№"), Column::Text("Время", "Time"), Column::Text("Услуга", "Service"),
                Column::Text("О чём", "About"), Column::Text("Специалист", "Officer"), Column::Text("Окно", "Window"),
                Column::Text("Талон", "Ticket"),
            ]))
            tbody { @for one in found {
                tr {
                    td { (one.number) } td { (time::clock(one.at.as_ref(), office.utc_offset_minutes)) }
                    td { (named(&services, &one.service)) } td { @if let Some((_, ru, en)) = okno_application::topics::TOPICS.iter().find(|topic| topic.0 == one.topic) { (l.t(ru, en)) " " } (one.note) } td { (named(&people, &one.officer)) } td { (one.window) }
                    td { @if let Some(ticket) = &one.ticket { (ticket.number) } }
                }
            } }
        }
    })
}
