//! The centre's agreements with authorities.

use super::{
    Done, check_unchanged, record_digest,
    records::{self, date, table},
    redirect_done,
};
use crate::{prelude::*, screens::names, ui::parts::checkboxes};
use okno_client::v1::DayKind;

const PATH: &str = "/admin/agreements";

pub fn routes() -> Pages {
    Pages::new().route(PATH, ADMINS, get(list)).route(
        "/admin/agreements/{code}",
        ADMINS,
        get_post(show, save),
    )
}

async fn list(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let (l, found) = (admin.l, admin.call(v1::ListAuthoritiesRequest { read: None }).await?);
    let title = l.t("Соглашения с ведомствами", "Agreements with authorities");
    let content = html! {
        h1 { (title) }
        (done.note(l))
        table #agreements {
            (columns(l, &[Column::Text("Ведомство", "Authority"), Column::Text("Соглашение", "Agreement"), Column::Text("Действует по", "Last day")]))
            tbody { @for one in &found.authorities { tr {
                @let own = found.agreements.get(&one.code).cloned().unwrap_or_default();
                th scope="row" { a href={ (PATH) "/" (one.code) } { (labels::text(l, one.short_name.as_ref())) } }
                td { @if own.number.is_empty() { (l.t("не внесено", "none")) } @else { "№ " (own.number) } }
                td {
                    (time::day(&own.last_day))
                    @if own.last_day.parse().is_ok_and(|last| time::today(0) > last) { " " (Tag::Late.of(l.t("истекло", "ended"))) }
                }
            } } }
        }
    };
    Ok(admin.page(title, content))
}

/// Renders an agreement's fields. `services` and `kinds` are the codes and titles that it may permit.
fn fields(
    l: Language,
    own: &v1::Agreement,
    services: &[(String, String)],
    kinds: &[(String, String)],
) -> Html {
    let [working, calendar] = [DayKind::Working, DayKind::Calendar].map(|kind| i32::from(kind).to_string());
    let day_kinds =
        [(working.as_str(), l.t("рабочие", "working")), (calendar.as_str(), l.t("календарные", "calendar"))];
    let formats =
        ["pdf", "xml", "jpeg", "png", "tiff"].map(|format| (format.to_owned(), format.to_uppercase()));
    let hint = l.t("Если ничего не отмечено, разрешено всё", "With none ticked, all are permitted");
    let group = |name, label| Field { name, label, hint, ..Field::default() };
    let transfer_days = own.transfer_days.map(|days| days.to_string()).unwrap_or_default();
    let megabytes = if own.file_megabytes > 0 { own.file_megabytes.to_string() } else { String::new() };
    html! {
        (field(Field { name: "number", label: l.t("Номер соглашения", "Number of the agreement"), value: &own.number, required: true, ..Field::default() }))
        (field(Field { name: "first_day", label: l.t("Действует с", "First day"), value: &time::day(&own.first_day), ..Field::default() }))
        (field(Field {
            name: "last_day",
            label: l.t("Действует по", "Last day"),
            value: &time::day(&own.last_day),
            hint: l.t("Вне этих дат приём по услугам ведомства закрыт", "Outside these days, the authority's services take no new cases"),
            ..Field::default()
        }))
        (checkboxes(group("services", l.t("Услуги", "Services")), services, &own.services))
        (checkboxes(group("kinds", l.t("Какие сведения можно запрашивать", "The data that may be requested")), kinds, &own.kinds))
        (field(Field {
            name: "transfer_days",
            label: l.t("Срок передачи в ведомство, дней", "Days for passing a case on"),
            value: &transfer_days,
            hint: l.t("Для услуг, у которых нет своего срока", "For the services without a term of their own"),
            digits: true,
            ..Field::default()
        }))
        (choice("transfer_kind", l.t("Какие дни считать", "Which days count"), &own.transfer_kind.to_string(), day_kinds))
        (checkboxes(group("formats", l.t("Форматы файлов электронного комплекта", "Formats of an electronic set's files")), &formats, &own.formats))
        (field(Field { name: "file_megabytes", label: l.t("Наибольший размер файла, МБ", "Size limit of a file, MB"), value: &megabytes, digits: true, ..Field::default() }))
        (flag("signed_files", l.t("Каждый файл должен быть подписан", "Every file needs a signature"), own.signed_files))
        (field(Field {
            name: "file_names",
            label: l.t("Имена файлов", "Names of the files"),
            value: &own.file_names,
            hint: l.t("Например, {number}_{document}_{n}: дело, код документа, номер файла", "Such as {number}_{document}_{n}: the case, the document's code, the file's place"),
            ..Field::default()
        }))
    }
}

fn posted_agreement(l: Language, posted: &Posted) -> PageResult<v1::Agreement> {
    let transfer_days = posted.typed_number(l, "transfer_days")?;
    Ok(v1::Agreement {
        number: posted.required(l, "number")?,
        first_day: posted.day(l, "first_day")?,
        last_day: posted.day(l, "last_day")?,
        services: posted.texts("services"),
        kinds: posted.texts("kinds"),
        transfer_days,
        transfer_kind: if transfer_days.is_some() { posted.number("transfer_kind") } else { 0 },
        formats: posted.texts("formats"),
        file_megabytes: posted.typed_number(l, "file_megabytes")?.unwrap_or_default(),
        // Releases up to 0.4.0 read this field as `true` or `false`.
        signed_files: posted.is_set("signed_files") && posted.get("signed_files") != "false",
        file_names: posted.text("file_names"),
    })
}

async fn read(admin: &SignedIn, code: &str) -> PageResult<(v1::Authority, v1::Agreement)> {
    let mut found = admin.call(v1::ListAuthoritiesRequest { read: None }).await?;
    let authority = found.authorities.into_iter().find(|one| one.code == code);
    Ok((
        authority.ok_or_else(|| PageError::not_found(admin.l))?,
        found.agreements.remove(code).unwrap_or_default(),
    ))
}

async fn show(admin: SignedIn, Path(code): Path<String>) -> PageResult<Html> {
    let (l, (authority, own)) = (admin.l, read(&admin, &code).await?);
    let all = names::service_list(&admin.visit).await?;
    let services = all.find("").into_iter().filter(|one| one.authority == code && one.parent.is_empty());
    let services: Vec<_> = services
        .map(|one| (one.code.clone(), names::title(one, l == Language::English).to_owned()))
        .collect();
    let kinds = admin.call(v1::ListDataKindsRequest { read: None }).await?.kinds;
    let kinds = Vec::from_iter(kinds.into_iter().map(|kind| (kind.code, kind.title)));
    let title =
        format!("{} · {}", l.t("Соглашение", "Agreement"), labels::text(l, authority.short_name.as_ref()));
    let content = html! {
        h1 { (title) }
        div.panel.slim { form method="post" action={ (PATH) "/" (code) } data-keep {
            (request())
            input type="hidden" name="seen" value=(record_digest(&own));
            (fields(l, &own, &services, &kinds))
            div.save { button { (l.t("Сохранить", "Save")) } }
        } }
    };
    Ok(admin.page(&title, content))
}

async fn save(admin: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult {
    let (l, (authority, stored)) = (admin.l, read(&admin, &code).await?);
    let own = posted_agreement(l, &posted)?;
    check_unchanged(l, &posted, &stored, &own)?;
    let kind = if own.transfer_kind() == DayKind::Calendar { "calendar" } else { "working" };
    let agreement = table([
        ("number", own.number.into()),
        ("from", date(&own.first_day)),
        ("until", date(&own.last_day)),
        ("services", own.services.into()),
        ("kinds", own.kinds.into()),
        (
            "transfer",
            own.transfer_days.map_or("".into(), |days| table([("days", days.into()), ("kind", kind.into())])),
        ),
        ("formats", own.formats.into()),
        ("file_megabytes", if own.file_megabytes > 0 { own.file_megabytes.into() } else { "".into() }),
        ("signed_files", own.signed_files.into()),
        ("file_names", own.file_names.into()),
    ]);
    let text = |text: v1::Text| table([("ru", text.ru.into()), ("en", text.en.into())]);
    let record = table([
        ("code", code.into()),
        ("name", text(authority.name.unwrap_or_default())),
        ("short", text(authority.short_name.clone().unwrap_or_default())),
        ("registry_id", authority.registry_id.into()),
        ("agreement", agreement),
    ]);
    let file = records::file("authority", record);
    let files = vec![v1::CatalogueFile { path: file.path, text: file.text }];
    let loaded = admin
        .call(v1::LoadCatalogueRequest { meta: posted.meta(), files, confirm: false })
        .await
        .map_err(records::placed)?;
    let said = [labels::text(l, authority.short_name.as_ref()).to_owned()]
        .into_iter()
        .chain(loaded.warnings.into_iter().take(3));
    Ok(redirect_done(PATH, &[], "saved", &Vec::from_iter(said).join(". ")))
}
