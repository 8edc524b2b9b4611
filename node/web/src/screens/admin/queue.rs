//! The page for an office's queue settings: hours, closed days, waiting rules, ticket groups, priority
//! categories and booking. All settings are saved together.

use super::{Done, check_unchanged, queue_form as form, record_digest, redirect_done, windows};
use crate::{
    prelude::*,
    screens::{directory, names},
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of services in the table. The others are reached by a search.
const SERVICES_MAX: usize = 40;

pub fn routes() -> Pages {
    Pages::new().route("/admin/queue", ADMINS, get_post(show, save))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct OfficeQuery {
    /// The office's code. If it is empty, the first office is displayed.
    office: String,
    /// The words by which the table of services is filtered.
    find: String,
}

/// Fetches an office's queue settings and the directory version.
async fn read(admin: &SignedIn, office: &str) -> PageResult<(v1::QueueSettings, u64)> {
    let request = v1::GetQueueSettingsRequest { office: office.to_owned(), ..Default::default() };
    let found = admin.call(request).await?;
    Ok((found.settings.unwrap_or_default(), found.version))
}

/// Counts, by day, the booked visits that can take place now but could not after a change, e.g. `31.12.2026 —
/// 2, 01.01.2027 — 1`. `change` describes the proposed change. Returns an empty string if no visit is
/// affected.
pub async fn affected_bookings(
    admin: &SignedIn,
    office: &str,
    change: v1::ListBookingsRequest,
) -> PageResult<String> {
    let query = async |change: v1::ListBookingsRequest| {
        let request =
            v1::ListBookingsRequest { office: office.to_owned(), hindered: true, page_size: 500, ..change };
        let all = okno_client::pager::Pager::new(request).all(|request| admin.put(request)).await?;
        PageResult::Ok(BTreeSet::from_iter(
            all.into_iter().filter_map(|one| one.booking).map(|one| (one.day, one.code)),
        ))
    };
    let (then, now) = (query(change).await?, query(Default::default()).await?);
    let mut days: BTreeMap<&str, usize> = BTreeMap::new();
    for (day, _) in then.difference(&now) {
        *days.entry(day).or_default() += 1;
    }
    let days: Vec<String> = days.iter().map(|(day, count)| format!("{} — {count}", time::day(day))).collect();
    Ok(days.join(", "))
}

async fn show(
    admin: SignedIn,
    Query(query): Query<OfficeQuery>,
    Query(done): Query<Done>,
) -> PageResult<Html> {
    let l = admin.l;
    let offices = directory::all_offices(&admin).await?;
    let chosen = offices.iter().find(|office| office.code == query.office).or(offices.first());
    let Some(office) = chosen else {
        let content = html! { h1 { (l.t("Очередь", "Queue")) } p { a href="/admin/offices/add" { (l.t("Сначала добавьте офис", "Add an office first")) } } };
        return Ok(admin.page(l.t("Очередь", "Queue"), content));
    };
    let (settings, _) = read(&admin, &office.code).await?;
    let list = names::service_list(&admin.visit).await?;
    let mut services = list.find(&query.find);
    services.retain(|service| service.offices.is_empty() || service.offices.contains(&office.code));
    let found = services.len();
    if found > SERVICES_MAX {
        // Services with settings of their own come first.
        let grouped = settings.groups.iter().flat_map(|group| &group.services);
        let slots = settings.booking.iter().flat_map(|booking| &booking.services);
        let own: BTreeSet<&String> = grouped.chain(slots.map(|slots| &slots.service)).collect();
        services.sort_by_key(|service| (!own.contains(&service.code), !service.parent.is_empty()));
        services.truncate(SERVICES_MAX);
    }
    let content = html! {
        (done.note(l))
        @if found > SERVICES_MAX || !query.find.is_empty() {
            form.inline method="get" action="/admin/queue#services" {
                input type="hidden" name="office" value=(office.code);
                @let hint = format!("{} {} / {found}. {}", l.t("В таблице внизу услуг:", "Services in the table below:"), services.len(), l.t("Сохраните изменения, прежде чем искать другие", "Save your changes before you look for others"));
                (field(Field { name: "find", label: l.t("Какие услуги показать", "Services to show"), value: &query.find, hint: &hint, ..Field::default() }))
                button.second { (l.t("Найти", "Find")) }
            }
        }
        form #queue method="post" action="/admin/queue" data-steps {
            (request())
            input type="hidden" name="office" value=(office.code);
            input type="hidden" name="seen" value=(record_digest(&settings));
            (form::markup(l, &settings, &services, !query.find.is_empty()))
            div.save { button data-next { (l.t("Сохранить всё", "Save all")) } }
        }
    };
    Ok(admin.office_page(office, content))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let (l, office) = (admin.l, fields.get("office").to_owned());
    let (now, version) = read(&admin, &office).await?;
    let wanted = form::parse(l, &fields, now.clone())?;
    check_unchanged(l, &fields, &now, &wanted)?;
    let is_gone = |letter: &String| {
        let has = |settings: &v1::QueueSettings| settings.groups.iter().any(|group| group.letter == *letter);
        has(&now) && !has(&wanted)
    };
    if !fields.is_set("sure") && now.groups.iter().any(|group| is_gone(&group.letter)) {
        let waiting = windows::active_tickets(&admin, &office)
            .await?
            .into_iter()
            .filter(|ticket| is_gone(&ticket.group));
        let tickets: Vec<String> = waiting.map(|ticket| ticket.number).collect();
        if !tickets.is_empty() {
            let message = format!(
                "{} {}",
                l.t(
                    "Вы убираете группу, талоны которой ещё ждут:",
                    "You remove a group whose tickets still wait:"
                ),
                tickets.join(", ")
            );
            return Ok(admin.confirm_page(
                ["/admin/queue", &url_with("/admin/queue", &[("office", &office)])],
                &fields,
                &message,
                l.t("Всё равно убрать", "Remove it anyway"),
            ));
        }
    }
    if !fields.is_set("sure") {
        // This dry run also reports invalid settings. Nothing has been saved yet.
        let days = affected_bookings(
            &admin,
            &office,
            v1::ListBookingsRequest { settings: Some(wanted.clone()), ..Default::default() },
        );
        let days = days.await?;
        if !days.is_empty() {
            let message = format!(
                "{} {}",
                l.t(
                    "С этими настройками не состоятся записанные приёмы:",
                    "With these settings visits that are booked cannot take place:"
                ),
                days
            );
            return Ok(admin.confirm_page(
                ["/admin/queue", &url_with("/admin/queue", &[("office", &office)])],
                &fields,
                &message,
                l.t("Всё равно сохранить", "Save anyway"),
            ));
        }
    }
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    admin.put(v1::PutQueueSettingsRequest { meta, settings: Some(wanted) }).await?;
    Ok(redirect_done(
        "/admin/queue",
        &[("office", &office)],
        "saved",
        l.t("настройки очереди", "settings of the queue"),
    ))
}
