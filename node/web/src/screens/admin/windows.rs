//! Management of an office's service windows: the tickets that each one serves, and its workstation.

use super::{
    check_unchanged, devices, fields::letter, offices, queue, record_digest, redirect_done, scanner,
};
use crate::{prelude::*, screens::names};
use okno_client::{
    letters,
    v1::{AccountKind, DeskState, TicketState},
};
use std::collections::{BTreeMap, BTreeSet};

pub fn routes() -> Pages {
    Pages::new().route("/admin/offices/window", ADMINS, get_post(one, save)).route(
        "/admin/offices/window/remove",
        ADMINS,
        post(remove),
    )
}

/// Renders the table of an office's windows with their current state.
pub async fn table(
    admin: &SignedIn,
    office: &v1::Office,
    windows: &[v1::Window],
    accounts: &[v1::Account],
) -> PageResult<Html> {
    let l = admin.l;
    let desks = v1::ListDesksRequest { office: office.code.clone(), ..Default::default() };
    let desks = admin.call(desks).await?.desks;
    let open =
        |number: &str| desks.iter().any(|desk| desk.window == number && desk.state() != DeskState::Closed);
    let edit =
        |number: &str| url_with("/admin/offices/window", &[("office", &office.code), ("number", number)]);
    let (groups, services) = tickets(admin, &office.code).await?;
    let unserved = letters::uncalled(&letters::letters(&groups, &services), windows);
    let mut windows = windows.to_vec();
    // Window 10 follows window 9.
    windows.sort_by_key(|window| window.number.bytes().take_while(u8::is_ascii_digit).count());
    Ok(html! {
        @if !unserved.is_empty() {
            (note(l, false, &format!("{} {}", l.t("Талоны с этими буквами не вызовет ни одно окно:", "No window calls tickets of these letters:"), unserved.join(", "))))
        }
        @if windows.is_empty() { (empty_message(l.t("Окон пока нет", "There are no windows yet"))) }
        @else {
            table #windows {
                (columns(l, &[
                    Column::Text("Окно", "Window"), Column::Text("Сейчас", "Now"), Column::Text("Группы талонов", "Ticket groups"),
                    Column::Text("Компьютер", "Computer"), Column::Actions,
                ]))
                tbody { @for window in &windows {
                    tr {
                        th scope="row" { a href=(edit(&window.number)) { (window.number) } }
                        td { @if open(&window.number) { (l.t("открыто", "open")) } @else { (l.t("закрыто", "closed")) } }
                        td { @if window.ticket_groups.is_empty() { (l.t("все", "all")) } @else { (window.ticket_groups.join(", ")) } }
                        td { (devices::state(l, AccountKind::Workstation, &window.workstation, accounts, office.utc_offset_minutes)) }
                        td.actions { (devices::code_button(l, AccountKind::Workstation, &devices::workstation(window), [&office.code, &window.number], "")) }
                    }
                } }
            }
        }
        p { a.button.second href=(edit("")) { (l.t("Добавить окно", "Add a window")) } }
    })
}

#[derive(Debug, Deserialize)]
struct WindowQuery {
    office: String,
    /// The window's number, or empty to add a new window.
    #[serde(default)]
    number: String,
}

/// Fetches the two sources of ticket prefixes: the office's own groups and the catalogue's services.
async fn tickets(admin: &SignedIn, office: &str) -> PageResult<(Vec<v1::ServiceGroup>, Vec<v1::Service>)> {
    let settings = v1::GetQueueSettingsRequest { office: office.to_owned(), ..Default::default() };
    let groups = admin.call(settings).await?.settings.unwrap_or_default().groups;
    let all = names::services(&admin.visit).await?;
    // One service stands for all those with the same letter and authority.
    let (grouped, mut seen) =
        (BTreeSet::from_iter(groups.iter().flat_map(|group| &group.services)), BTreeSet::new());
    let offered = all.iter().filter(|service| {
        names::is_offered(service, office)
            && !grouped.contains(&service.code)
            && seen.insert((&service.ticket_group, service.authority_name.as_ref().map(|name| &name.ru)))
    });
    let services = offered.map(|service| v1::Service {
        code: service.code.clone(),
        ticket_group: service.ticket_group.clone(),
        active: true,
        authority: Some(v1::Authority { short_name: service.authority_name.clone(), ..Default::default() }),
        ..Default::default()
    });
    let services = services.collect();
    Ok((groups, services))
}

/// Maps each ticket prefix to the names of the groups, authorities or purposes that use it.
fn prefix_labels(l: Language, letters: letters::Letters<'_>) -> BTreeMap<String, String> {
    let name = |of: &letters::Of<'_>| match of {
        letters::Of::Group(group) => group.name.clone(),
        letters::Of::Service(service) => {
            let authority = service.authority.as_ref().and_then(|authority| authority.short_name.as_ref());
            authority.map_or_else(String::new, |name| name.ru.clone())
        }
        // A visitor who names no service gets the prefix of the visit's purpose
        // (docs/administrator/queue.md).
        letters::Of::Purpose(purpose) => labels::purpose(l, *purpose).to_owned(),
    };
    let names = |of: Vec<letters::Of<'_>>| {
        let mut names: Vec<String> = Vec::new();
        for name in of.iter().map(&name) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names::clipped(&names.join(", "), names::TITLE_MAX).into_owned()
    };
    letters.into_iter().map(|(letter, of)| (letter.to_owned(), names(of))).collect()
}

async fn one(admin: SignedIn, Query(query): Query<WindowQuery>) -> PageResult<Html> {
    let l = admin.l;
    let (office, windows) = offices::read(&admin, &query.office).await?;
    let adding = query.number.is_empty();
    let window = windows.into_iter().find(|window| window.number == query.number);
    if window.is_none() && !adding {
        return Err(PageError::not_found(l));
    }
    let window = window.unwrap_or_else(|| v1::Window { office: office.code.clone(), ..Default::default() });
    let (groups, services) = tickets(&admin, &office.code).await?;
    let mut letters = prefix_labels(l, letters::letters(&groups, &services));
    for letter in &window.ticket_groups {
        letters.entry(letter.clone()).or_default();
    }
    let title = if adding {
        l.t("Новое окно", "A new window").to_owned()
    } else {
        format!("{} {}", l.t("Окно", "Window"), window.number)
    };
    let content = html! {
        h1 { (title) " · " a href=(offices::address(&office.code)) { (office.name) } }
        form.panel method="post" action="/admin/offices/window" {
            (request())
            input type="hidden" name="window.office" value=(office.code);
            @if adding { (field(Field { name: "window.number", label: l.t("Номер", "Number"), hint: l.t("Как его называют и показывают: 5 или 12А", "As it is spoken and shown: 5 or 12А"), required: true, focus: true, ..Field::default() })) }
            @else {
                input type="hidden" name="window.number" value=(window.number);
                input type="hidden" name="seen" value=(record_digest(&window));
            }
            fieldset {
                legend { (l.t("Какие талоны обслуживает", "Which tickets it serves")) }
                p { small { (l.t("Ничего не отмечено — все", "None ticked: all")) } }
                div.boxes { @for (letter, names) in &letters {
                    label { input type="checkbox" name="window.ticket_groups" value=(letter) checked[window.ticket_groups.contains(letter)]; strong { (letter) } " " (names) }
                } }
            }
            (field(Field { name: "window.workstation", label: l.t("Компьютер", "Computer"), value: &window.workstation, hint: l.t("Имя из раздела «Устройства». Можно оставить пустым и подключить со страницы офиса", "Its name under “Devices”. It may stay empty: connect it from the office's page"), ..Field::default() }))
            button { (l.t("Сохранить", "Save")) }
        }
        @if !adding {
            (scanner::panel(&admin, &window))
            details { summary { (l.t("Удалить окно", "Remove the window")) }
                form.act method="post" action="/admin/offices/window/remove" {
                    (request())
                    input type="hidden" name="window.office" value=(office.code);
                    input type="hidden" name="window.number" value=(window.number);
                    button.danger { (l.t("Удалить окно", "Remove the window")) " " (window.number) }
                }
            }
        }
    };
    Ok(admin.page(&title, content))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let l = admin.l;
    let text = |name: &str| fields.get(name).to_owned();
    // Convert a new window's letters to Cyrillic, because the number is announced in Russian. An existing
    // number is left unchanged.
    let number = text("window.number");
    let mut wanted = v1::Window {
        office: text("window.office"),
        number: if fields.is_set("seen") { number } else { letter(&number) },
        ticket_groups: fields.all("window.ticket_groups").map(str::to_owned).collect(),
        workstation: text("window.workstation"),
        scanner: None,
    };
    let (office, windows, version) = offices::read_versioned(&admin, &wanted.office).await?;
    let existing = windows.iter().find(|window| window.number == wanted.number);
    // The scanner has a form of its own.
    wanted.scanner = existing.and_then(|now| now.scanner.clone());
    match existing {
        Some(now) if !fields.is_set("seen") && *now != wanted => {
            let message = l.t("Такое окно уже есть", "There is such a window already");
            return Err(PageError::new(l, message).with_field("window.number", message));
        }
        Some(now) => check_unchanged(l, &fields, now, &wanted)?,
        None => {}
    }
    let message = format!("{} {}", l.t("окно", "window"), wanted.number);
    admin
        .put(v1::PutWindowRequest {
            meta: forms::meta_seen(fields.get("request"), 0, version),
            window: Some(wanted),
        })
        .await?;
    Ok(redirect_done("/admin/offices/one", &[("code", &office.code)], "saved", &message))
}

/// Fetches the office's tickets whose visitors are still present: waiting, postponed, called or being served.
pub async fn active_tickets(admin: &SignedIn, office: &str) -> PageResult<Vec<v1::Ticket>> {
    let states = || {
        [TicketState::Waiting, TicketState::PutOff, TicketState::Called, TicketState::InService]
            .map(i32::from)
            .to_vec()
    };
    Ok(every!(admin.call, ListTicketsRequest { office: office.to_owned(), states: states() }, tickets))
}

async fn remove(admin: SignedIn, fields: Posted) -> PageResult {
    let l = admin.l;
    let (office, number) = (fields.get("window.office").to_owned(), fields.get("window.number").to_owned());
    if !fields.is_set("sure") {
        let (_, windows) = offices::read(&admin, &office).await?;
        let serves = |window: &v1::Window, group: &String| {
            window.ticket_groups.is_empty() || window.ticket_groups.contains(group)
        };
        let others: Vec<&v1::Window> = windows.iter().filter(|window| window.number != number).collect();
        let affected = |ticket: &v1::Ticket| {
            [&ticket.window, &ticket.bound_window].contains(&&number)
                || !others.iter().any(|window| serves(window, &ticket.group))
        };
        let tickets: Vec<String> = active_tickets(&admin, &office)
            .await?
            .into_iter()
            .filter(affected)
            .map(|ticket| ticket.number)
            .collect();
        if !tickets.is_empty() {
            let message = format!(
                "{} {}: {}.",
                l.t("Этих посетителей обслуживает только окно", "These visitors are served only at window"),
                number,
                tickets.join(", ")
            );
            return Ok(admin.confirm_page(
                ["/admin/offices/window/remove", &offices::address(&office)],
                &fields,
                &message,
                l.t("Всё равно удалить окно", "Remove the window anyway"),
            ));
        }
    }
    if !fields.is_set("sure") {
        let without = v1::ListBookingsRequest { without_window: number.clone(), ..Default::default() };
        let days = queue::affected_bookings(&admin, &office, without).await?;
        if !days.is_empty() {
            let message = l.t(
                "Без этого окна не состоятся записанные приёмы:",
                "Without this window visits that are booked cannot take place:",
            );
            return Ok(admin.confirm_page(
                ["/admin/offices/window/remove", &offices::address(&office)],
                &fields,
                &format!("{message} {days}"),
                l.t("Всё равно удалить окно", "Remove the window anyway"),
            ));
        }
    }
    let meta = fields.meta();
    admin.put(v1::RemoveWindowRequest { meta, office: office.clone(), number: number.clone() }).await?;
    let message = format!("{} {number}", l.t("окно", "window"));
    Ok(redirect_done("/admin/offices/one", &[("code", &office)], "removed", &message))
}
