//! Office management: names, addresses, and each office's windows and devices.

use super::{
    Done, check_unchanged, devices, fields::split_list, filter_box, missing_at, record_digest, redirect_done,
    windows,
};
use crate::{
    prelude::*,
    screens::{absences, directory},
};

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin/offices", ADMINS, get(list))
        .route("/admin/offices/add", ADMINS, get_post(add, create))
        .route("/admin/offices/one", ADMINS, get_post(one, save))
        .route("/admin/offices/remove", ADMINS, post(remove))
}

/// Russia's time zones: the UTC offset in minutes, the IANA name and a label.
const ZONES: [(i32, &str, &str); 11] = [
    (120, "Europe/Kaliningrad", "Калининград"),
    (180, "Europe/Moscow", "Москва"),
    (240, "Europe/Samara", "Самара"),
    (300, "Asia/Yekaterinburg", "Екатеринбург"),
    (360, "Asia/Omsk", "Омск"),
    (420, "Asia/Novosibirsk", "Новосибирск, Кемерово, Красноярск"),
    (480, "Asia/Irkutsk", "Иркутск"),
    (540, "Asia/Yakutsk", "Якутск"),
    (600, "Asia/Vladivostok", "Владивосток"),
    (660, "Asia/Magadan", "Магадан"),
    (720, "Asia/Kamchatka", "Камчатка"),
];

async fn list(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let offices = directory::all_offices(&admin).await?;
    let content = html! {
        h1 { (l.t("Офисы и окна", "Offices and windows")) }
        (done.note(l))
        div.bar { (filter_box(l, "#offices"))
            a href="/admin/devices" { (l.t("Устройства", "Devices")) } a href="/admin/machines" { (l.t("Серверы офисов", "Office servers")) }
            a.button href="/admin/offices/add" { (l.t("Добавить офис", "Add an office")) } }
        table {
            (columns(l, &[
                Column::Text("Офис", "Office"), Column::Text("Адрес", "Address"), Column::Text("Код", "Code"),
                Column::Text("Терминалы", "Kiosks"),
            ]))
            tbody #offices { @for office in offices.iter() {
                tr { th scope="row" { a href=(address(&office.code)) { (office.name) } } td { @if office.successor.is_empty() { (office.address) } @else { (l.t("Закрыт, преемник: ", "Closed, successor: ")) (offices.iter().find(|one| one.code == office.successor).map_or(&office.successor, |one| &one.name)) } } td { (office.code) } td { (office.kiosks.join(", ")) } }
            } }
        }
    };
    Ok(admin.page(l.t("Офисы и окна", "Offices and windows"), content))
}

/// Returns the URL of an office's page. Codes contain only letters, digits, dots and hyphens, so they need no
/// escaping.
pub fn address(code: &str) -> String {
    format!("/admin/offices/one?code={code}")
}

/// Returns the form's name, the label, the hint and the value of each of an office's details.
fn detail_fields(
    l: Language,
    details: &mut v1::OfficeDetails,
) -> [(&'static str, &'static str, &'static str, &mut String); 13] {
    let contract = details.contract.get_or_insert_default();
    [
        (
            "office.details.phone",
            l.t("Телефон для заявителей", "Telephone for applicants"),
            l.t("Один номер с кодом города", "One number with its area code"),
            &mut details.phone,
        ),
        (
            "office.details.email",
            l.t("Электронная почта", "E-mail"),
            l.t("Один адрес: mfc@example.org", "One address: mfc@example.org"),
            &mut details.email,
        ),
        (
            "office.details.coordinates",
            l.t("Координаты", "Coordinates"),
            l.t("Широта и долгота: 55.7963, 49.1088", "Latitude and longitude: 55.7963, 49.1088"),
            &mut details.coordinates,
        ),
        ("office.details.legal_name", l.t("Юридическое лицо", "Legal entity"), "", &mut details.legal_name),
        (
            "office.details.legal_address",
            l.t("Юридический адрес", "Legal address"),
            "",
            &mut details.legal_address,
        ),
        (
            "office.details.inn",
            l.t("ИНН", "INN"),
            l.t("10 цифр, последняя — контрольная", "10 digits, the last of which is a check digit"),
            &mut details.inn,
        ),
        ("office.details.kpp", l.t("КПП", "KPP"), l.t("9 знаков", "9 characters"), &mut details.kpp),
        (
            "office.details.ogrn",
            l.t("ОГРН", "OGRN"),
            l.t("13 цифр, последняя — контрольная", "13 digits, the last of which is a check digit"),
            &mut details.ogrn,
        ),
        ("office.details.founder", l.t("Учредитель", "Founder"), "", &mut details.founder),
        (
            "office.details.contract.number",
            l.t("Номер договора", "Contract number"),
            l.t("Только для привлекаемой организации", "Only for an engaged organisation"),
            &mut contract.number,
        ),
        (
            "office.details.contract.first_day",
            l.t("Договор действует с", "The contract begins on"),
            "2027-01-01",
            &mut contract.first_day,
        ),
        (
            "office.details.contract.last_day",
            l.t("Договор действует по", "The contract ends on"),
            "2027-12-31",
            &mut contract.last_day,
        ),
        (
            "office.details.contract.services",
            l.t("Услуги по договору", "The contract's services"),
            l.t("Коды через запятую. Пусто — все", "Codes, separated by commas. Empty: all"),
            &mut contract.services,
        ),
    ]
}

fn form(l: Language, office: &v1::Office, adding: bool) -> Html {
    let value = |minutes: i32, zone: &str| format!("{minutes} {zone}");
    let mut details = office.details.clone().unwrap_or_default();
    let now = value(office.utc_offset_minutes, &office.time_zone);
    let mut zones: Vec<(String, String)> = ZONES
        .iter()
        .map(|(minutes, zone, words)| (value(*minutes, zone), format!("UTC+{} · {words}", minutes / 60)))
        .collect();
    if !zones.iter().any(|(zone, _)| *zone == now) {
        // An unlisted zone takes the place of the listed one with its offset.
        match ZONES.iter().position(|(minutes, ..)| *minutes == office.utc_offset_minutes) {
            Some(index) => zones[index].0.clone_from(&now),
            None => zones
                .insert(0, (now.clone(), format!("UTC{:+}", f64::from(office.utc_offset_minutes) / 60.0))),
        }
    }
    let zones = zones.iter().map(|(value, words)| (value.as_str(), words.as_str()));
    html! {
        (field(Field { name: "office.name", label: l.t("Название", "Name"), value: &office.name, required: true, focus: adding, ..Field::default() }))
        @if adding {
            (field(Field { name: "office.code", label: l.t("Код", "Code"), required: true, hint: l.t("Коротко, латинскими буквами: tikhaya. Потом не меняется", "Short, in Latin letters: tikhaya. It stays for good"), ..Field::default() }))
        } @else { input type="hidden" name="office.code" value=(office.code); }
        (field(Field { name: "office.address", label: l.t("Адрес", "Address"), value: &office.address, ..Field::default() }))
        div.row {
            (field(Field { name: "office.region", label: l.t("Код региона", "Code of the region"), value: &office.region, hint: l.t("Например, 42. Праздники этого региона считаются нерабочими днями", "For example, 42. The holidays of this region are days off"), digits: true, ..Field::default() }))
            (choice("zone", l.t("Часовой пояс", "Time zone"), &now, zones))
        }
        (field(Field { name: "office.boards", label: l.t("Табло этого офиса", "This office's boards"), value: &super::devices::boards_of(office).join(", "), hint: l.t("Имена через запятую. Табло, добавленные кнопкой «Добавить табло», указывать не нужно", "Names with commas. Boards made with “Add a board” need not be listed"), ..Field::default() }))
        (field(Field { name: "office.priority_categories", label: l.t("Льготные категории", "Categories with priority"), value: &office.priority_categories.join(", "), hint: l.t("Через запятую. Их вызывают раньше; насколько — в настройках очереди", "With commas. They are called sooner; how much is set with the queue"), ..Field::default() }))
        fieldset {
            legend { (l.t("Контакты и реквизиты", "Contacts and legal details")) }
            @for (name, label, hint, value) in detail_fields(l, &mut details) {
                (field(Field { name, label, hint, value: value.as_str(), ..Field::default() }))
            }
        }
        @if !adding { p { a href=(url_with(absences::PATH, &[("office", &office.code)])) { (l.t("Отсутствия сотрудников", "Absences of staff")) } } }
    }
}

/// Returns `office` with the form's values applied to it.
fn from_form(fields: &Posted, office: v1::Office) -> v1::Office {
    let text = |name: &str| fields.get(name).to_owned();
    let (minutes, zone) = fields.get("zone").split_once(' ').unwrap_or_default();
    let boards = split_list(fields.get("office.boards"));
    let mut details = office.details.clone().unwrap_or_default();
    for (name, _, _, value) in detail_fields(Language::Russian, &mut details) {
        if let Some(typed) = fields.all(name).next() {
            typed.clone_into(value);
        }
    }
    v1::Office {
        details: (office.details.is_some() || details != v1::OfficeDetails::default()).then_some(details),
        code: text("office.code"),
        name: text("office.name"),
        address: text("office.address"),
        region: text("office.region"),
        time_zone: zone.to_owned(),
        utc_offset_minutes: minutes.parse().unwrap_or(office.utc_offset_minutes),
        boards: (office.boards.is_some() || !boards.is_empty()).then_some(v1::OfficeBoards { ids: boards }),
        priority_categories: split_list(fields.get("office.priority_categories")),
        ..office
    }
}

async fn add(admin: SignedIn) -> PageResult<Html> {
    let l = admin.l;
    // Default to the region and time zone of an existing office, which a new one most likely shares.
    let first =
        admin.call(v1::ListOfficesRequest { page_size: 1, ..Default::default() }).await?.offices.pop();
    let first = first.unwrap_or_else(|| v1::Office {
        time_zone: "Europe/Moscow".to_owned(),
        utc_offset_minutes: 180,
        ..Default::default()
    });
    let office = v1::Office {
        region: first.region,
        time_zone: first.time_zone,
        utc_offset_minutes: first.utc_offset_minutes,
        ..Default::default()
    };
    let content = html! {
        h1 { (l.t("Новый офис", "A new office")) }
        form.panel method="post" action="/admin/offices/add" { (request()) (form(l, &office, true)) button { (l.t("Добавить", "Add")) } }
    };
    Ok(admin.page(l.t("Новый офис", "A new office"), content))
}

async fn put(admin: &SignedIn, fields: &Posted, office: v1::Office, version: u64) -> PageResult {
    let (code, name) = (office.code.clone(), office.name.clone());
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    admin.put(v1::PutOfficeRequest { meta, office: Some(office) }).await.map_err(|mut error| {
        for (name, label, hint, _) in detail_fields(admin.l, &mut v1::OfficeDetails::default()) {
            if let Some(text) = error.fields.get_mut(name).filter(|_| !hint.is_empty()) {
                *text = format!("{label}: {}. {hint}", admin.l.t("здесь ошибка", "there is a mistake"));
            }
        }
        error
    })?;
    Ok(redirect_done("/admin/offices/one", &[("code", &code)], "saved", &name))
}

async fn create(admin: SignedIn, fields: Posted) -> PageResult {
    let l = admin.l;
    let office = from_form(&fields, v1::Office::default());
    let version = match missing_at(read_versioned(&admin, &office.code).await)? {
        Err(version) => version,
        // An identical office means that this form was resubmitted.
        Ok((existing, _, version)) if existing == office => version,
        Ok(_) => {
            let label = l.t("Такой код уже есть", "There is such a code already");
            return Err(PageError::new(l, label).with_field("office.code", label));
        }
    };
    let code = office.code.clone();
    let saved = put(&admin, &fields, office, version).await?;
    if admin.has_editions() {
        // A new office starts with the rules that older offices have to switch on.
        let asked = v1::GetQueueSettingsRequest { office: code, ..Default::default() };
        let found = admin.call(asked).await?;
        let mut settings = found.settings.unwrap_or_default();
        let booking = settings.booking.get_or_insert_default();
        if !booking.by_windows() {
            booking.by_windows = Some(true);
            settings.rating_needs_code = Some(true);
            let meta = forms::meta_seen(fields.get("request"), 1, found.version);
            admin.put(v1::PutQueueSettingsRequest { meta, settings: Some(settings) }).await?;
        }
    }
    Ok(saved)
}

#[derive(Debug, Deserialize)]
struct Code {
    code: String,
}

/// Fetches an office and its windows.
pub async fn read(admin: &SignedIn, code: &str) -> PageResult<(v1::Office, Vec<v1::Window>)> {
    read_versioned(admin, code).await.map(|(office, windows, _)| (office, windows))
}

/// Fetches an office and its windows, together with the directory version that a subsequent change must name.
pub async fn read_versioned(admin: &SignedIn, code: &str) -> PageResult<(v1::Office, Vec<v1::Window>, u64)> {
    let found = admin.call(v1::GetOfficeRequest { code: code.to_owned(), ..Default::default() }).await?;
    Ok((found.office.unwrap_or_default(), found.windows, found.version))
}

async fn one(admin: SignedIn, Query(code): Query<Code>, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let (office, at) = read(&admin, &code.code).await?;
    let accounts = every!(admin.call, ListAccountsRequest {}, accounts);
    let content = html! {
        (done.note(l))
        h2 { (l.t("Окна", "Windows")) }
        (windows::table(&admin, &office, &at, &accounts).await?)
        h2 { (l.t("Терминалы и табло", "Kiosks and boards")) }
        (devices::of_office(l, &office, &accounts))
        h2 { (l.t("Об офисе", "The office")) }
        form.panel method="post" action="/admin/offices/one" {
            (request())
            input type="hidden" name="seen" value=(record_digest(&office));
            (form(l, &office, false))
            div.save { button { (l.t("Сохранить", "Save")) } }
        }
        details { summary { (l.t("Удалить офис", "Remove the office")) }
            p { (l.t("Сначала удалите его окна и переведите сотрудников.", "First remove its windows and move its people.")) }
            form.act method="post" action="/admin/offices/remove" {
                (request()) input type="hidden" name="code" value=(office.code);
                (field(Field { name: "successor", label: l.t("Код офиса-преемника", "The successor's code"), value: &office.successor, hint: l.t("Нужен, если у офиса есть дела. Офис закроется навсегда, а дела перейдут преемнику", "An office with cases needs one. It closes for good, and the successor takes its cases"), ..Field::default() }))
                button.danger { (l.t("Удалить офис", "Remove the office")) }
            }
        }
    };
    Ok(admin.office_page(&office, content))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let (now, _, version) = read_versioned(&admin, fields.get("office.code")).await?;
    let wanted = from_form(&fields, now.clone());
    check_unchanged(admin.l, &fields, &now, &wanted)?;
    put(&admin, &fields, wanted, version).await
}

async fn remove(admin: SignedIn, fields: Posted) -> PageResult {
    let code = fields.get("code").to_owned();
    if !fields.is_set("sure") {
        let bookings = every!(admin.call, ListBookingsRequest { office: code.clone() }, bookings);
        let expected = bookings.iter().filter(|booking| booking.state() == v1::BookingState::Booked).count();
        if expected > 0 {
            let l = admin.l;
            let label = l.t("Сюда записаны посетители:", "Visitors have booked here:");
            return Ok(admin.confirm_page(
                ["/admin/offices/remove", &address(&code)],
                &fields,
                &format!("{label} {expected}"),
                l.t("Всё равно удалить офис", "Remove the office anyway"),
            ));
        }
    }
    let request = v1::RemoveOfficeRequest {
        meta: fields.meta(),
        code: code.clone(),
        successor: fields.get("successor").to_owned(),
    };
    admin.put(request).await?;
    Ok(redirect_done("/admin/offices", &[], "removed", &code))
}
