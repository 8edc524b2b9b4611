//! The page for an office's queue settings: hours, closed days, waiting rules, ticket groups, priority
//! categories and booking. All settings are saved together.

use super::{Done, Keeper, fields::Fields, queue_form as form, seen, then, unchanged, windows};
use crate::{
    error::Shown,
    forms,
    screens::{address, lists::every},
    server::App,
    ui::{
        parts::{choice, request},
        time,
    },
};
use axum::{Form, Router, extract::Query, routing::get};
use maud::{Markup, html};
use okno_client::v1;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/admin/queue", get(show).post(save))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Ask {
    /// The office's code. If it is empty, the first office is displayed.
    office: String,
}

/// Fetches an office's queue settings and the directory version.
async fn read(keeper: &Keeper, office: &str) -> Shown<(v1::QueueSettings, u64)> {
    let request = v1::GetQueueSettingsRequest { office: office.to_owned(), ..Default::default() };
    let found = keeper.call(request).await?;
    Ok((found.settings.unwrap_or_default(), found.version))
}

/// Counts, by day, the booked visits that can take place now but could not after a change, e.g. `31.12.2026 —
/// 2, 01.01.2027 — 1`. `change` describes the proposed change. Returns an empty string if no visit is
/// affected.
pub async fn hindered(keeper: &Keeper, office: &str, change: v1::ListBookingsRequest) -> Shown<String> {
    let ask = async |change: v1::ListBookingsRequest| {
        let mut request =
            v1::ListBookingsRequest { office: office.to_owned(), hindered: true, page_size: 500, ..change };
        let mut all = BTreeSet::new();
        loop {
            let answer = keeper.put(request.clone()).await?;
            let named = answer.bookings.into_iter().filter_map(|booking| booking.booking);
            all.extend(named.map(|booking| (booking.day, booking.code)));
            if answer.next_page_token.is_empty() {
                return Shown::Ok(all);
            }
            request.page_token = answer.next_page_token;
        }
    };
    let (then, now) = (ask(change).await?, ask(Default::default()).await?);
    let mut days: BTreeMap<&str, usize> = BTreeMap::new();
    for (day, _) in then.difference(&now) {
        *days.entry(day).or_default() += 1;
    }
    let days: Vec<String> = days.iter().map(|(day, count)| format!("{} — {count}", time::day(day))).collect();
    Ok(days.join(", "))
}

async fn show(keeper: Keeper, Query(ask): Query<Ask>, Query(done): Query<Done>) -> Shown<Markup> {
    let l = keeper.l;
    let offices = every!(keeper.call, ListOfficesRequest {}, offices);
    let chosen = offices.iter().find(|office| office.code == ask.office).or(offices.first());
    let Some(office) = chosen else {
        let content = html! { h1 { (l.t("Очередь", "Queue")) } p { a href="/admin/offices/add" { (l.t("Сначала добавьте офис", "Add an office first")) } } };
        return Ok(keeper.page(l.t("Очередь", "Queue"), content));
    };
    let (settings, _) = read(&keeper, &office.code).await?;
    let services = every!(keeper.call, ListServicesRequest {}, services);
    let names = offices.iter().map(|office| (office.code.as_str(), office.name.as_str()));
    let content = html! {
        h1 { (l.t("Очередь", "Queue")) " · " (office.name) }
        (done.note(l))
        @if offices.len() > 1 {
            form.inline method="get" action="/admin/queue" {
                (choice("office", l.t("Другой офис", "Another office"), &office.code, names))
                button.second { (l.t("Показать", "Show")) }
            }
        }
        form #queue method="post" action="/admin/queue" data-steps {
            (request())
            input type="hidden" name="office" value=(office.code);
            input type="hidden" name="seen" value=(seen(&settings));
            (form::markup(l, &settings, &services))
            div.save { button data-next { (l.t("Сохранить всё", "Save all")) } }
        }
    };
    Ok(keeper.page(l.t("Очередь", "Queue"), content))
}

async fn save(keeper: Keeper, Form(fields): Form<Fields>) -> Shown {
    let (l, office) = (keeper.l, fields.get("office").to_owned());
    let (now, version) = read(&keeper, &office).await?;
    let wanted = form::typed(l, &fields, now.clone())?;
    unchanged(l, &fields, &now, &wanted)?;
    let is_gone = |letter: &String| {
        let has = |settings: &v1::QueueSettings| settings.groups.iter().any(|group| group.letter == *letter);
        has(&now) && !has(&wanted)
    };
    if !fields.has("sure") && now.groups.iter().any(|group| is_gone(&group.letter)) {
        let waiting =
            windows::present(&keeper, &office).await?.into_iter().filter(|ticket| is_gone(&ticket.group));
        let tickets: Vec<String> = waiting.map(|ticket| ticket.number).collect();
        if !tickets.is_empty() {
            let words = format!(
                "{} {}",
                l.t(
                    "Вы убираете группу, талоны которой ещё ждут:",
                    "You remove a group whose tickets still wait:"
                ),
                tickets.join(", ")
            );
            return Ok(keeper.warning(
                ["/admin/queue", &address("/admin/queue", &[("office", &office)])],
                &fields,
                &words,
                l.t("Всё равно убрать", "Remove it all the same"),
            ));
        }
    }
    if !fields.has("sure") {
        // This dry run also reports invalid settings. Nothing has been saved yet.
        let days = hindered(
            &keeper,
            &office,
            v1::ListBookingsRequest { settings: Some(wanted.clone()), ..Default::default() },
        );
        let days = days.await?;
        if !days.is_empty() {
            let words = format!(
                "{} {}",
                l.t(
                    "С этими настройками не состоятся записанные приёмы:",
                    "With these settings visits that are booked cannot take place:"
                ),
                days
            );
            return Ok(keeper.warning(
                ["/admin/queue", &address("/admin/queue", &[("office", &office)])],
                &fields,
                &words,
                l.t("Всё равно сохранить", "Save them all the same"),
            ));
        }
    }
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    keeper.put(v1::PutQueueSettingsRequest { meta, settings: Some(wanted) }).await?;
    Ok(then(
        "/admin/queue",
        &[("office", &office)],
        "saved",
        l.t("настройки очереди", "settings of the queue"),
    ))
}
