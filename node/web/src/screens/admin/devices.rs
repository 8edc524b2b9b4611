//! Device management: issues the one-time codes that enrol a browser as a kiosk, a hall board or a
//! workstation.

use super::{Done, fields::latin, filter_box, offices, redirect_done, secret::Secret};
use crate::{prelude::*, screens::directory};
use okno_client::v1::AccountKind;
use std::collections::BTreeMap;

/// The length of a one-time code, in characters.
const CODE_LEN: usize = 8;

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin/devices", ADMINS, get(list))
        .route("/admin/devices/code", ADMINS, post(code))
        .route("/admin/devices/remove", ADMINS, post(remove))
}

fn kind_label(l: Language, kind: AccountKind) -> &'static str {
    match kind {
        AccountKind::Workstation => l.t("Рабочее место у окна", "Workstation at a window"),
        AccountKind::Kiosk => l.t("Терминал выдачи талонов", "Ticket kiosk"),
        AccountKind::Board => l.t("Табло в зале", "Hall board"),
        AccountKind::Operator | AccountKind::Unspecified => "",
    }
}

/// Returns the name of a window's workstation, or a name derived from the office and window number if it has
/// none.
pub fn workstation(window: &v1::Window) -> String {
    match window.workstation.as_str() {
        "" => format!("ws-{}-{}", window.office, latin(&window.number)),
        name => name.to_owned(),
    }
}

/// Renders a button that issues a new code for a device. `place` holds the office and window to assign it to.
/// Empty values leave the assignment unchanged.
pub fn code_button(l: Language, kind: AccountKind, id: &str, place: [&str; 2], label: &str) -> Html {
    let label =
        if label.is_empty() { l.t("Код для подключения", "Code to connect") } else { label };
    let fields = html! {
        input type="hidden" name="kind" value=(kind.as_str_name());
        input type="hidden" name="id" value=(id);
        input type="hidden" name="office" value=(place[0]);
        input type="hidden" name="window" value=(place[1]);
        input type="hidden" name="code" value=(okno_client::new_code(CODE_LEN));
    };
    action_form("/admin/devices/code", label, "", "small", fields)
}

/// Renders a device's name and when it was last used.
pub fn state(l: Language, kind: AccountKind, id: &str, accounts: &[v1::Account], offset: i32) -> Html {
    if id.is_empty() {
        return html! { (l.t("нет", "none")) };
    }
    let account = accounts.iter().find(|account| account.kind() == kind && account.id == id);
    html! { (id) " " small { (last_used(l, account, offset)) } }
}

fn last_used(l: Language, account: Option<&v1::Account>, offset: i32) -> String {
    match account {
        None => l.t("не подключён через браузер", "not connected by a browser").to_owned(),
        Some(account) if account.used_at.is_some() => {
            format!(
                "{} {}",
                l.t("последний раз", "last seen"),
                time::moment(account.used_at.as_ref(), offset)
            )
        }
        Some(_) => l.t("код ещё не введён", "the code was not typed yet").to_owned(),
    }
}

/// Returns the boards that an office lists.
pub fn boards_of(office: &v1::Office) -> &[String] {
    office.boards.as_ref().map_or(&[], |boards| &boards.ids)
}

/// Renders an office's kiosks and boards, with buttons to add new ones.
pub fn of_office(l: Language, office: &v1::Office, accounts: &[v1::Account]) -> Html {
    let (listed, named) = (boards_of(office), format!("board-{}", office.code));
    let mut boards: Vec<&String> = accounts
        .iter()
        .filter(|one| {
            one.kind() == AccountKind::Board && one.id.starts_with(&named) && !listed.contains(&one.id)
        })
        .map(|one| &one.id)
        .collect();
    boards.extend(listed);
    let kiosks = office.kiosks.iter().map(|id| (AccountKind::Kiosk, id));
    let all: Vec<_> = kiosks.chain(boards.iter().map(|id| (AccountKind::Board, *id))).collect();
    let next = |kind: &str, taken: &dyn Fn(&str) -> bool| {
        let name = |n: usize| format!("{kind}-{}-{n}", office.code);
        (1..).map(name).find(|name| !taken(name)).unwrap_or_default()
    };
    let kiosk = next("kiosk", &|name| {
        accounts.iter().any(|one| one.id == name) || office.kiosks.iter().any(|id| id == name)
    });
    let board = next("board", &|name| {
        accounts.iter().any(|one| one.id == name) || listed.iter().any(|id| id == name)
    });
    html! {
        @if all.is_empty() { (empty_message(l.t("Пока ничего нет", "There is nothing yet"))) }
        @else {
            table {
                (columns(l, &[Column::Text("Что это", "What it is"), Column::Text("Имя", "Name"), Column::Actions]))
                tbody { @for (kind, id) in all {
                    tr { td { (kind_label(l, kind)) } th scope="row" { (state(l, kind, id, accounts, office.utc_offset_minutes)) }
                        td.actions { (code_button(l, kind, id, [&office.code, ""], "")) } }
                } }
            }
        }
        div.buttons {
            (code_button(l, AccountKind::Kiosk, &kiosk, [&office.code, ""], l.t("Добавить терминал", "Add a kiosk")))
            (code_button(l, AccountKind::Board, &board, [&office.code, ""], l.t("Добавить табло", "Add a board")))
        }
    }
}

async fn list(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let accounts = every!(admin.call, ListAccountsRequest {}, accounts);
    let offices = directory::all_offices(&admin).await?;
    let stations = accounts
        .iter()
        .filter(|one| one.kind() == AccountKind::Workstation)
        .map(|one| one.id.clone())
        .collect();
    let places = locations(l, &offices, &windows(&admin, stations).await?);
    let offset = offices.first().map_or(0, |office| office.utc_offset_minutes);
    let devices: Vec<&v1::Account> =
        accounts.iter().filter(|one| one.kind() != AccountKind::Operator).collect();
    let content = html! {
        h1 { (l.t("Устройства", "Devices")) }
        (done.note(l))
        p { (l.t("Новое устройство добавьте на странице его офиса: ", "Add a new device on the page of its office: "))
            @for (place, office) in offices.iter().take(5).enumerate() { @if place > 0 { ", " } a href=(offices::address(&office.code)) { (office.name) } }
            @if offices.len() > 5 { ", " a href="/admin/offices" { (l.t("все офисы", "all offices")) } }
        }
        @if devices.is_empty() { (empty_message(l.t("Ни одно устройство не подключено", "No device is connected"))) }
        @else {
            (filter_box(l, "#devices"))
            table {
                (columns(l, &[
                    Column::Text("Имя", "Name"), Column::Text("Что это", "What it is"), Column::Text("Где стоит", "Where it stands"),
                    Column::Text("Состояние", "State"), Column::Actions,
                ]))
                tbody #devices { @for device in devices {
                    tr {
                        th scope="row" { (device.id) } td { (kind_label(l, device.kind())) }
                        td { (places.get(&(device.kind(), device.id.clone())).map_or("", String::as_str)) }
                        td { (last_used(l, Some(device), offset)) }
                        td.actions {
                            (code_button(l, device.kind(), &device.id, ["", ""], l.t("Выдать новый код", "Issue a new code")))
                            details { summary { (l.t("Отключить", "Disconnect")) }
                                (action_form("/admin/devices/remove", l.t("Отключить сейчас", "Disconnect now"), "", "danger", html! {
                                    input type="hidden" name="kind" value=(device.kind().as_str_name()); input type="hidden" name="id" value=(device.id);
                                }))
                            }
                        }
                    }
                } }
            }
        }
    };
    Ok(admin.page(l.t("Устройства", "Devices"), content))
}

/// Fetches the windows of these workstations.
async fn windows(admin: &SignedIn, workstations: Vec<String>) -> PageResult<Vec<v1::Window>> {
    if workstations.is_empty() {
        return Ok(Vec::new());
    }
    Ok(admin.call(v1::ListWindowsRequest { workstations, ..Default::default() }).await?.windows)
}

/// Maps each device's kind and name to a description of its location.
fn locations(
    l: Language,
    offices: &[v1::Office],
    windows: &[v1::Window],
) -> BTreeMap<(AccountKind, String), String> {
    let names: BTreeMap<&str, &str> =
        offices.iter().map(|office| (office.code.as_str(), office.name.as_str())).collect();
    let kiosks = offices.iter().flat_map(|office| {
        office.kiosks.iter().map(|id| ((AccountKind::Kiosk, id.clone()), office.name.clone()))
    });
    let boards = offices.iter().flat_map(|office| {
        boards_of(office).iter().map(|id| ((AccountKind::Board, id.clone()), office.name.clone()))
    });
    let stations = windows.iter().map(|window| {
        let office = names.get(window.office.as_str()).copied().unwrap_or_default();
        let place = format!("{office}, {} {}", l.t("окно", "window"), window.number);
        ((AccountKind::Workstation, window.workstation.clone()), place)
    });
    kiosks.chain(boards).chain(stations).collect()
}

fn kind_of(l: Language, fields: &Posted) -> PageResult<AccountKind> {
    let kind = AccountKind::from_str_name(fields.get("kind"));
    kind.filter(|kind| !kind_label(l, *kind).is_empty()).ok_or_else(|| PageError::not_found(l))
}

async fn code(admin: SignedIn, fields: Posted) -> PageResult<Html> {
    let (l, id, code) = (admin.l, fields.get("id"), fields.get("code"));
    let kind = kind_of(l, &fields)?;
    // Assign the device first, so that a workstation already in use elsewhere is refused before anything
    // changes.
    assign_location(&admin, &fields, kind).await?;
    let request = v1::PutAccountRequest {
        meta: forms::meta(fields.get("request"), 1),
        kind: kind.into(),
        id: id.to_owned(),
        password: code.to_owned(),
    };
    admin.put(request).await?;
    let home = admin.visit.app.settings.addresses.first().map_or("", String::as_str);
    let secret = Secret {
        title: l.t("Подключение устройства", "Connecting a device"),
        facts: vec![
            (l.t("Что это", "What it is"), kind_label(l, kind)),
            (l.t("Имя устройства", "Its name"), id),
        ],
        label: l.t("Код", "Code"),
        code,
        instructions: html! {
            p { (l.t("Откройте ", "Open ")) strong { (home) "/device" } (l.t(" на этом устройстве и введите то, что стоит выше.", " on this device, and type what stands above.")) }
            p { (l.t("Код действует сутки и один раз. Прежнее подключение работает, пока он не введён.", "The code works once, within a day. What was connected before works until it is typed.")) }
        },
        back: match fields.get("office") {
            "" => "/admin/devices",
            _ => &offices::address(fields.get("office")),
        },
    };
    Ok(secret.page(&admin))
}

/// Records a kiosk's office or a workstation's window in the directory.
async fn assign_location(admin: &SignedIn, fields: &Posted, kind: AccountKind) -> PageResult<()> {
    let (id, at) = (fields.get("id"), fields.get("office"));
    if at.is_empty() || kind == AccountKind::Board {
        return Ok(());
    }
    let (mut office, windows, version) = offices::read_versioned(admin, at).await?;
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    if kind == AccountKind::Kiosk {
        if !office.kiosks.iter().any(|kiosk| kiosk == id) {
            office.kiosks.push(id.to_owned());
            admin.put(v1::PutOfficeRequest { meta, office: Some(office) }).await?;
        }
    } else if let Some(mut window) = windows.into_iter().find(|window| window.number == fields.get("window"))
        && window.workstation != id
    {
        window.workstation = id.to_owned();
        admin.put(v1::PutWindowRequest { meta, window: Some(window) }).await?;
    }
    Ok(())
}

async fn remove(admin: SignedIn, fields: Posted) -> PageResult {
    let (l, id) = (admin.l, fields.get("id"));
    let kind = kind_of(l, &fields)?;
    let meta = fields.meta();
    let close = v1::CloseAccountRequest { meta, kind: kind.into(), id: id.to_owned() };
    match admin.put(close).await {
        Err(error) if !error.is(reason::ACCOUNT_UNKNOWN) => return Err(error),
        _ => {}
    }
    let offices = directory::all_offices(&admin).await?;
    match kind {
        AccountKind::Workstation => {
            let mut windows = windows(&admin, vec![id.to_owned()]).await?.into_iter();
            if let Some(at) = windows.find(|window| window.workstation == id) {
                let (_, windows, version) = offices::read_versioned(&admin, &at.office).await?;
                let meta = forms::meta_seen(fields.get("request"), 1, version);
                // Another workstation may have been assigned to the window in the meantime.
                if let Some(window) = windows.into_iter().find(|window| *window == at) {
                    let window = Some(v1::Window { workstation: String::new(), ..window });
                    admin.put(v1::PutWindowRequest { meta, window }).await?;
                }
            }
        }
        AccountKind::Kiosk => {
            let at = offices.iter().filter(|office| office.kiosks.iter().any(|kiosk| kiosk == id));
            for (n, office) in (1..).zip(at) {
                let (mut office, _, version) = offices::read_versioned(&admin, &office.code).await?;
                office.kiosks.retain(|kiosk| kiosk != id);
                let meta = forms::meta_seen(fields.get("request"), n, version);
                admin.put(v1::PutOfficeRequest { meta, office: Some(office) }).await?;
            }
        }
        _ => {}
    }
    Ok(redirect_done("/admin/devices", &[], "removed", id))
}
