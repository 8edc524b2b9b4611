//! The catalogue pages: they list the calendars, and load catalogue files after previewing the
//! changes.

use super::{
    Done,
    difference::{self, Line, Record},
    redirect_done, windows,
};
use crate::{
    prelude::*,
    screens::{directory, names},
};
use axum::extract::{DefaultBodyLimit, Multipart};
use serde::Serialize;
use toml::Table;

/// The body size limit for catalogue uploads. The cluster accepts 1 MiB of files, and form encoding adds
/// overhead.
const FILES_BYTES_MAX: usize = 3 << 20;
/// The number of services outside the files that the preview names. The others are only counted.
const LEFT_MAX: usize = 30;

pub fn routes() -> Pages {
    let large = DefaultBodyLimit::max(FILES_BYTES_MAX);
    Pages::new()
        .route("/admin/catalogue", ADMINS, get(show))
        .route("/admin/catalogue/check", ADMINS, post(check).layer(large))
        .route("/admin/catalogue/load", ADMINS, post(load).layer(large))
}

/// Returns the production calendar (working days and holidays) of a year, or `None` if it is not loaded.
pub async fn calendar(admin: &SignedIn, year: i32, region: &str) -> PageResult<Option<v1::Calendar>> {
    let request = v1::GetCalendarRequest { year, region: region.to_owned(), ..Default::default() };
    match admin.call(request).await {
        Ok(found) => Ok(found.calendar),
        Err(error) if error.is(reason::CALENDAR_YEAR_MISSING) => Ok(None),
        Err(error) => Err(error),
    }
}

async fn show(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let l = admin.l;
    let services = names::service_titles(&admin.visit).await?;
    let year = i32::from(time::today(0).year());
    let mut calendars = Vec::new();
    for year in [year, year + 1] {
        calendars.push((year, calendar(&admin, year, "").await?));
    }
    let content = html! {
        h1 { (l.t("Каталог", "Catalogue")) }
        (done.note(l))
        form.panel method="post" action="/admin/catalogue/check" enctype="multipart/form-data" {
            div.field {
                label for="files" { (l.t("Загрузить файлы каталога", "Load catalogue files")) }
                input #files name="files" type="file" multiple accept=".toml" required;
                small { (l.t("Сначала покажем, что изменится", "First you see what would change")) }
            }
            button { (l.t("Показать изменения", "Show the changes")) }
        }
        h2 { (l.t("Производственные календари", "Production calendars")) }
        @for (year, calendar) in &calendars {
            @match calendar {
                None => (note(l, false, &format!("{year}: {}", l.t("не загружен, сроки дел на этот год не посчитать", "not loaded, deadlines of this year cannot be counted")))),
                Some(calendar) => p { (year) ": " (calendar.working_days) " " (l.t("рабочих дней", "working days")) @if !calendar.provisional.is_empty() { ", " (l.t("предварительно: ", "provisional: ")) (calendar.provisional) } },
            }
        }
        p { a href="/admin/calendar" { (l.t("Внести или изменить календарь", "Enter or change a calendar")) } }
        h2 { (l.t("Услуги", "Services")) " " span.count { (services.len()) } }
        p { a href="/services" { (l.t("Найти, изменить или добавить услугу", "Find, change or add a service")) } }
    };
    Ok(admin.page(l.t("Каталог", "Catalogue"), content))
}

#[derive(Debug, Serialize, Deserialize)]
pub struct File {
    pub path: String,
    pub text: String,
    /// The digest of the stored calendars that the file replaces, at the time of its preview.
    #[serde(default)]
    pub seen: String,
}

/// Returns the digest of the stored calendars that a file would replace, unless it changes none.
async fn replaced(admin: &SignedIn, file: &File) -> PageResult<Option<String>> {
    let mut own = difference::records(&file.text).unwrap_or_default();
    own.retain(|(kind, _)| *kind == "calendar");
    if own.is_empty() {
        return Ok(None);
    }
    let changes = Vec::from_iter(
        compare_records(admin, &own, &Default::default()).await?.into_iter().map(|entry| entry.lines),
    );
    let is_same = changes.iter().all(|lines| lines.as_ref().is_some_and(Vec::is_empty));
    Ok((!is_same).then(|| forms::digest(format!("{changes:?}"))))
}

/// Reads the request id and the uploaded files from a multipart form.
async fn read_upload(l: Language, mut form: Multipart) -> PageResult<(String, Vec<File>, bool)> {
    let read_failed = |_| {
        PageError::new(
            l,
            l.t(
                "Файлы не дошли целиком. Вместе они могут быть не больше 1 МБ",
                "The files did not arrive whole. Together they may have 1 MB",
            ),
        )
    };
    let (mut request, mut files, mut confirm) = (String::new(), Vec::new(), false);
    while let Some(field) = form.next_field().await.map_err(read_failed)? {
        let (name, path) =
            (field.name().unwrap_or_default().to_owned(), field.file_name().map(str::to_owned));
        let bytes = field.bytes().await.map_err(read_failed)?;
        let text = okno_client::text::decode(&bytes).map_err(|detail| {
            let message = l.t("Сохраните файл как текст в UTF-8", "Save the file as text in UTF-8");
            PageError::new(l, format!("{}: {message} ({detail})", path.as_deref().unwrap_or_default()))
        })?;
        match (name.as_str(), path) {
            ("request", _) => request = text,
            ("confirm", _) => confirm = true,
            ("files", Some(path)) if !path.is_empty() => files.push(File { path, text, seen: String::new() }),
            // The preview page resubmits the files as JSON.
            ("files", None) => files = serde_json::from_str(&text).map_err(|_| PageError::not_found(l))?,
            _ => {}
        }
    }
    if files.is_empty() {
        let message = l.t("Выберите файлы", "Choose files");
        return Err(PageError::new(l, message).with_field("files", message));
    }
    Ok((request, files, confirm))
}

/// A catalogue record from the uploaded files, compared with the current catalogue.
struct Entry {
    kind: &'static str,
    code: String,
    name: String,
    /// The differences from the current record, or `None` if the record is new.
    lines: Option<Vec<Line>>,
    /// True if loading the record closes the service to new cases.
    closes: bool,
}

/// Parses all records in the files. Syntax errors are reported with their file and line.
fn records(l: Language, files: &[File]) -> PageResult<Vec<(&'static str, Table)>> {
    let mut records = Vec::new();
    let mut errors = PageError::new(
        l,
        l.t("В файлах есть ошибки, ничего не загружено", "The files have errors, nothing was loaded"),
    );
    for file in files {
        match difference::records(&file.text) {
            Ok(found) => records.extend(found),
            Err(error) => {
                let error = okno_client::TomlError::new(&file.text, &error);
                let cause = if l == Language::Russian { &error.russian } else { &error.english };
                errors = errors.with_field(&file.path, format!("{}:{}: {cause}", file.path, error.line));
            }
        }
    }
    if errors.fields.is_empty() { Ok(records) } else { Err(errors) }
}

async fn compare_records(
    admin: &SignedIn,
    records: &[(&'static str, Table)],
    services: &names::Names,
) -> PageResult<Vec<Entry>> {
    let text = |table: &Table, key: &str| {
        table.get(key).and_then(|value| value.as_str()).unwrap_or_default().to_owned()
    };
    let authorities = admin.call(v1::ListAuthoritiesRequest { read: None }).await?.authorities;
    let mut entries = Vec::new();
    for (kind, table) in records {
        let file = difference::of_file(kind, table);
        let mut code = text(table, "code");
        let (now, active): (Option<Record>, bool) = match *kind {
            "service" if services.contains_key(&code) => {
                let request =
                    v1::GetServiceRequest { code: code.clone(), with_form: true, ..Default::default() };
                let found = admin.call(request).await?;
                let service = found.service.unwrap_or_default();
                (Some(difference::of_definition(&service, &found.form_json)), service.active)
            }
            "service" => (None, false),
            "authority" => {
                (authorities.iter().find(|one| one.code == code).map(difference::of_authority), false)
            }
            _ => {
                let year = table.get("year").and_then(toml::Value::as_integer).unwrap_or_default();
                let region = text(table, "region");
                code = format!("{year} {region}").trim().to_owned();
                let found = calendar(admin, i32::try_from(year).unwrap_or_default(), &region).await?;
                (found.as_ref().map(difference::of_calendar), false)
            }
        };
        let name = file.get(admin.l.t("name.ru", "name.en")).or_else(|| file.get("name.ru"));
        entries.push(Entry {
            kind,
            name: name.cloned().unwrap_or_default(),
            closes: active && file.get("active").is_some_and(|active| active == "false"),
            lines: now.map(|now| difference::compare(&now, &file)),
            code,
        });
    }
    Ok(entries)
}

async fn check(admin: SignedIn, form: Multipart) -> PageResult<Html> {
    preview(&admin, read_upload(admin.l, form).await?.1).await
}

/// Shows what loading the files would change, and offers to load them.
pub async fn preview(admin: &SignedIn, mut files: Vec<File>) -> PageResult<Html> {
    for file in &mut files {
        file.seen = replaced(admin, file).await?.unwrap_or_default();
    }
    let l = admin.l;
    let services = names::service_titles(&admin.visit).await?;
    let entries = compare_records(admin, &records(l, &files)?, &services).await?;
    let sent =
        files.iter().map(|file| v1::CatalogueFile { path: file.path.clone(), text: file.text.clone() });
    let checked = admin
        .call(v1::CheckCatalogueRequest { read: None, files: sent.collect() })
        .await
        .map_err(|error| with_problems(l, error))?;
    let closing: Vec<&Entry> = entries.iter().filter(|entry| entry.closes).collect();
    let waiting = waiting(admin, &closing).await?;
    let left: Vec<_> = services
        .iter()
        .filter(|(code, _)| !entries.iter().any(|entry| entry.kind == "service" && entry.code == **code))
        .collect();
    let (new, known): (Vec<&Entry>, Vec<&Entry>) = entries.iter().partition(|entry| entry.lines.is_none());
    let (same, changed): (Vec<&Entry>, Vec<&Entry>) =
        known.into_iter().partition(|entry| entry.lines.as_ref().is_some_and(Vec::is_empty));
    let content = html! {
        h1 { (l.t("Что изменится", "What would change")) }
        @if !waiting.is_empty() {
            (note(l, false, &format!("{} {}", l.t("Вы закрываете приём по услугам, которых сейчас ждут:", "You close services that people wait for now:"), waiting.join("; "))))
        }
        @for text in checked.risks.iter().chain(&checked.warnings) { (note(l, false, text)) }
        @if changed.iter().chain(&new).any(|entry| entry.kind == "calendar") {
            p #moved { (l.t("Открытых дел, у которых сдвинется срок: ", "Open cases whose deadline moves: ")) @if checked.partly_counted { "≥ " } (checked.deadlines_moved) }
        }
        h2 { (l.t("Новое", "New")) " " span.count { (new.len()) } }
        ul { @for entry in &new { li { (entry.markup(l)) } } }
        h2 { (l.t("Изменится", "Changes")) " " span.count { (changed.len()) } }
        @for entry in &changed { (entry.difference(l)) }
        p { (l.t("Без изменений: ", "Unchanged: ")) (same.len()) }
        @if !left.is_empty() && entries.iter().any(|entry| entry.kind == "service") {
            details {
                summary { (l.t("Услуг нет в файлах, они останутся как есть: ", "Services that the files do not name stay as they are: ")) (left.len()) }
                p { (l.t("Чтобы закрыть приём по услуге, впишите в её файл active = false.", "To close a service write active = false into its file.")) }
                ul { @for (code, name) in left.iter().take(LEFT_MAX) { li { (name) " " small { (code) } } } @if left.len() > LEFT_MAX { li { "…" } } }
            }
        }
        form method="post" action="/admin/catalogue/load" enctype="multipart/form-data" {
            (request())
            input type="hidden" name="files" value=(serde_json::to_string(&files).unwrap_or_default());
            @if !checked.risks.is_empty() { p { label { input type="checkbox" name="confirm" required; " " (l.t("Всё равно загрузить", "Load anyway")) } } }
            @if new.len() + changed.len() > 0 { button { (l.t("Загрузить", "Load")) } " " }
            a.button.second href="/admin/catalogue" { (l.t("Не загружать", "Do not load")) }
        }
    };
    Ok(admin.page(l.t("Что изменится", "What would change"), content))
}

impl Entry {
    fn markup(&self, l: Language) -> Html {
        let kind = match self.kind {
            "service" => l.t("услуга", "service"),
            "authority" => l.t("ведомство", "authority"),
            _ => l.t("календарь", "calendar"),
        };
        html! { (kind) " " strong { @if self.name.is_empty() { (self.code) } @else { (self.name) } } @if !self.name.is_empty() { " " small { (self.code) } } }
    }

    fn difference(&self, l: Language) -> Html {
        html! {
            h3 { (self.markup(l)) }
            table {
                (columns(l, &[Column::Text("Что", "What"), Column::Text("Сейчас", "Now"), Column::Text("Будет", "Then")]))
                tbody { @for (key, now, then) in self.lines.iter().flatten() {
                    tr { th scope="row" { (difference::key_label(l, key)) } td { del { (difference::value(l, now)) } } td { ins { (difference::value(l, then)) } } }
                } }
            }
        }
    }
}

/// Describes the visitors who are waiting for a service that is about to close: their office, ticket and
/// service.
async fn waiting(admin: &SignedIn, closing: &[&Entry]) -> PageResult<Vec<String>> {
    let mut detail = Vec::new();
    if closing.is_empty() {
        return Ok(detail);
    }
    for office in directory::all_offices(admin).await?.iter().cloned() {
        for ticket in windows::active_tickets(admin, &office.code).await? {
            if let Some(entry) = closing.iter().find(|entry| entry.code == ticket.service) {
                detail.push(format!("{}, {} — {}", office.name, ticket.number, entry.name));
            }
        }
    }
    Ok(detail)
}

async fn load(admin: SignedIn, form: Multipart) -> PageResult {
    let l = admin.l;
    let (request, files, confirm) = read_upload(l, form).await?;
    for file in files.iter().filter(|file| !file.seen.is_empty()) {
        if let Some(now) = replaced(&admin, file).await? {
            forms::expect_seen(l, &file.seen, &now)?;
        }
    }
    let files =
        files.into_iter().map(|file| v1::CatalogueFile { path: file.path, text: file.text }).collect();
    let request = v1::LoadCatalogueRequest { meta: forms::meta(&request, 0), files, confirm };
    let loaded = admin.call(request).await.map_err(|error| with_problems(l, error))?;
    let message = match l {
        Language::English => format!("version {}, records changed: {}", loaded.version, loaded.changed),
        Language::Russian => format!("версия {}, изменено записей: {}", loaded.version, loaded.changed),
    };
    Ok(redirect_done(
        "/admin/catalogue",
        &[],
        "loaded",
        &Vec::from_iter([message].into_iter().chain(loaded.warnings.into_iter().take(3))).join(". "),
    ))
}

fn with_problems(l: Language, mut error: PageError) -> PageError {
    if error.is(reason::CATALOGUE_INVALID) {
        // Each detail maps a file, line and key to what was expected there.
        error.fields =
            error.details.iter().map(|(place, detail)| (place.clone(), problem(l, place, detail))).collect();
    }
    error
}

fn problem(l: Language, place: &str, detail: &str) -> String {
    match detail.strip_prefix("expected ").and_then(|detail| detail.rsplit_once(", found ")) {
        Some((expected, found)) if l == Language::Russian => {
            format!("{place}: ожидается {expected}, а стоит {found}")
        }
        _ => format!("{place}: {detail}"),
    }
}
