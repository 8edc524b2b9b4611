//! The centre's agreements with authorities.

use super::{
    Done, check_unchanged, record_digest,
    records::{self, date, table},
    redirect_done,
};
use crate::{forms::Options, prelude::*, screens::names};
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

fn terms(l: Language, services: Options, kinds: Options) -> Inputs<v1::Agreement> {
    let day_kinds =
        [(DayKind::Working, l.t("рабочие", "working")), (DayKind::Calendar, l.t("календарные", "calendar"))];
    let day_kinds = day_kinds.map(|(kind, label)| (i32::from(kind).to_string(), label.to_owned()));
    let formats =
        ["pdf", "xml", "jpeg", "png", "tiff"].map(|format| (format.to_owned(), format.to_uppercase()));
    let some = |options, russian, english| {
        Control::Many(options)
            .label(russian, english)
            .hint("Если ничего не отмечено, разрешено всё", "With none ticked, all are permitted")
    };
    inputs! { l, v1::Agreement {
        number: Control::Line.label("Номер соглашения", "Number of the agreement").required(),
        first_day: Control::Day.label("Действует с", "First day"),
        last_day: Control::Day.label("Действует по", "Last day")
            .hint("Вне этих дат приём по услугам ведомства закрыт", "Outside these days, the authority's services take no new cases"),
        services: some(services, "Услуги", "Services"),
        kinds: some(kinds, "Какие сведения можно запрашивать", "The data that may be requested"),
        transfer_days: Control::Digits.label("Срок передачи в ведомство, дней", "Days for passing a case on")
            .hint("Для услуг, у которых нет своего срока", "For the services without a term of their own"),
        transfer_kind: Control::One(day_kinds.into()).label("Какие дни считать", "Which days count"),
        formats: some(formats.into(), "Форматы файлов электронного комплекта", "Formats of an electronic set's files"),
        file_megabytes: Control::Digits.label("Наибольший размер файла, МБ", "Size limit of a file, MB"),
        signed_files: Control::Flag.label("Каждый файл должен быть подписан", "Every file needs a signature"),
        file_names: Control::Line.label("Имена файлов", "Names of the files")
            .hint("Например, {number}_{document}_{n}: дело, код документа, номер файла", "Such as {number}_{document}_{n}: the case, the document's code, the file's place"),
    } }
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
    let services = services
        .map(|one| (one.code.clone(), names::title(one, l == Language::English).to_owned()))
        .collect();
    let kinds = admin.call(v1::ListDataKindsRequest { read: None }).await?.kinds;
    let terms = terms(l, services, kinds.into_iter().map(|kind| (kind.code, kind.title)).collect());
    let title =
        format!("{} · {}", l.t("Соглашение", "Agreement"), labels::text(l, authority.short_name.as_ref()));
    let rest = html! { input type="hidden" name="seen" value=(record_digest(&own)); button { (l.t("Сохранить", "Save")) } };
    Ok(admin.page(
        &title,
        html! { h1 { (title) } div.panel.slim { (terms.form(&format!("{PATH}/{code}"), own, rest)) } },
    ))
}

async fn save(admin: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult {
    let (l, (authority, stored)) = (admin.l, read(&admin, &code).await?);
    let mut own = terms(l, Vec::new(), Vec::new()).read(&posted, v1::Agreement::default())?;
    own.transfer_kind = own.transfer_days.map_or(0, |_| own.transfer_kind);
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
