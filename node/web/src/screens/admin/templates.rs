//! Management of the templates of printed forms: their list, and an editor with a preview and the version
//! history.

use super::Done;
use crate::{
    prelude::*,
    screens::{names, prints},
};
use axum::{body::Bytes, extract::Multipart};
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin/forms", ADMINS, get(list))
        .route("/admin/forms/{form}", ADMINS, get_post(show, change))
        .route("/admin/forms/{form}/reset", ADMINS, post(reset))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct TemplateParams {
    service: String,
    /// The version to display instead of the current one. 0 is the template shipped with Okno.
    version: Option<u32>,
    request: String,
}

fn url(form: &str, service: &str, more: (&str, &str)) -> String {
    url_with(&format!("/admin/forms/{form}"), &[("service", service), more])
}

fn current_version_label(l: Language, form: &v1::FormSummary) -> String {
    match form.last.as_ref().filter(|last| !last.reset) {
        Some(last) => format!("{} {}", l.t("версия", "version"), last.number),
        None if form.service.is_empty() => l.t("из поставки", "as shipped").to_owned(),
        None => l.t("общий для всех услуг", "that of all services").to_owned(),
    }
}

/// How many of the found services the page lists.
const FOUND_MAX: usize = 20;

#[derive(Debug, Deserialize)]
struct Search {
    q: Option<String>,
}

async fn list(admin: SignedIn, Query(done): Query<Done>, Query(search): Query<Search>) -> PageResult<Html> {
    let l = admin.l;
    let all = admin.call(v1::ListFormsRequest::default()).await?.forms;
    let (services, titles) =
        tokio::try_join!(names::service_list(&admin.visit), names::service_titles(&admin.visit))?;
    let title = l.t("Бланки", "Forms");
    let content = html! {
        h1 { (title) }
        (done.note(l))
        table #forms {
            (columns(l, &[Column::Text("Бланк", "Form"), Column::Text("Шаблон", "Template"), Column::Text("Что изменено", "What was changed")]))
            tbody { @for one in &all { tr {
                th scope="row" { a href=(url(&one.form, &one.service, ("", ""))) { (one.name) @if !one.service.is_empty() { ": " (names::named(&titles, &one.service)) } } }
                td { (current_version_label(l, one)) }
                td { @if let Some(last) = &one.last { (last.note) } }
            } } }
        }
        h2 { (l.t("Своё заявление для одной услуги", "An application of one service's own")) }
        form.inline method="get" action="/admin/forms" {
            (field(Field { name: "q", label: l.t("Название услуги", "Name of the service"), value: search.q.as_deref().unwrap_or_default(), required: true, focus: search.q.is_some(), ..Field::default() }))
            button.second { (l.t("Найти", "Find")) }
        }
        @if let Some(found) = search.q.as_deref().map(|words| services.ranked(words)) {
            @if found.is_empty() { p.nothing { (l.t("Такой услуги в каталоге нет", "The catalogue has no such service")) } }
            @for one in found.iter().take(FOUND_MAX) { p { a href=(url("application", &one.code, ("", ""))) { (names::named(&titles, &one.code)) } } }
        }
    };
    Ok(admin.page(title, content))
}

async fn read(
    admin: &SignedIn,
    form: &str,
    service: &str,
    version: Option<u32>,
) -> PageResult<v1::GetFormResponse> {
    admin
        .call(v1::GetFormRequest { read: None, form: form.to_owned(), service: service.to_owned(), version })
        .await
}

async fn preview(admin: &SignedIn, form: &str, template: Bytes) -> PageResult<v1::PreviewFormResponse> {
    admin.call(v1::PreviewFormRequest { form: form.to_owned(), template }).await
}

async fn show(
    admin: SignedIn,
    Path(form): Path<String>,
    Query(params): Query<TemplateParams>,
) -> PageResult<Html> {
    let found = read(&admin, &form, &params.service, params.version).await?;
    // A template that no longer validates must still open, so that it can be fixed.
    let sheet = preview(&admin, &form, found.template.clone().into()).await.map(|preview| preview.sheet);
    let seen = found.versions.last().map_or(0, |last| last.number);
    editor(&admin, &found, seen, "", sheet).await
}

async fn editor(
    admin: &SignedIn,
    found: &v1::GetFormResponse,
    seen: u32,
    note: &str,
    sheet: PageResult<String>,
) -> PageResult<Html> {
    let (offset, titles) =
        tokio::try_join!(names::region_offset(&admin.visit), names::service_titles(&admin.visit))?;
    let l = admin.l;
    let summary = found.form.clone().unwrap_or_default();
    let (form, service) = (&summary.form, &summary.service);
    let content = html! {
        h1 { (summary.name) @if !service.is_empty() { ": " (names::named(&titles, service)) } }
        p.subject { (l.t("Действует шаблон: ", "In force: ")) (current_version_label(l, &summary)) }
        div.template {
            div {
                form.panel method="post" action=(format!("/admin/forms/{form}")) enctype="multipart/form-data" {
                    (request())
                    input type="hidden" name="service" value=(service);
                    input type="hidden" name="seen" value=(seen);
                    div.field {
                        label for="text" { (l.t("Текст шаблона (HTML и Jinja)", "The template (HTML and Jinja)")) }
                        // Browsers drop the first newline in a textarea.
                        textarea #text name="text" autocomplete="off" rows="22" wrap="off" spellcheck="false" { "\n" (found.template) }
                    }
                    div.field {
                        label for="file" { (l.t("Или файл с шаблоном", "Or a file with the template")) }
                        input #file type="file" name="file";
                    }
                    (field(Field { name: "note", label: l.t("Что изменено", "What was changed"), value: note, ..Field::default() }))
                    button.second name="act" value="preview" { (l.t("Показать на примере", "Show on an example")) } " "
                    button name="act" value="save" { (l.t("Сохранить новую версию", "Save as a new version")) }
                }
                (versions(l, &summary, &found.versions, offset))
            }
            div { @match &sheet {
                Ok(sheet) => {
                    (prints::sheet(l, sheet, false))
                    p { button.second type="button" data-print-now { (l.t("Напечатать пример", "Print the example")) } }
                }
                Err(trouble) => p.note { (trouble.text) },
            } }
        }
    };
    Ok(admin.page(&summary.name, content))
}

fn versions(l: Language, summary: &v1::FormSummary, versions: &[v1::FormVersion], offset: i32) -> Html {
    let (form, service) = (&summary.form, &summary.service);
    let back = match service.as_str() {
        "" => l.t("Вернуть шаблон из поставки", "Back to the shipped template"),
        _ => l.t("Вернуть общее заявление", "Back to the application of all services"),
    };
    html! {
        section #versions.panel {
            h2 { (l.t("Версии", "Versions")) }
            table {
                (columns(l, &[
                    Column::Text("Версия", "Version"), Column::Text("Когда и кто", "When and who"), Column::Text("Что изменено", "What was changed"),
                ]))
                tbody {
                    @for one in versions.iter().rev() { tr {
                        th scope="row" { @if one.reset { (one.number) } @else {
                            a href=(url(form, service, ("version", &one.number.to_string()))) { (l.t("Версия ", "Version ")) (one.number) }
                        } }
                        td { (time::moment(one.at.as_ref(), offset)) @if let Some(by) = &one.by { ", " (by.id) } }
                        td { @if one.reset { (l.t("Свой шаблон отменён", "Taken back")) } @else { (one.note) } }
                    } }
                    tr { th scope="row" colspan="3" { a href=(url(form, service, ("version", "0"))) { (l.t("Из поставки", "As shipped")) } } }
                }
            }
            @if summary.last.as_ref().is_some_and(|last| !last.reset) {
                (action_form(&format!("/admin/forms/{form}/reset"), back, "", "small", html! { input type="hidden" name="service" value=(service); }))
            }
        }
    }
}

fn saved(what: &str) -> Response {
    Redirect::to(&url_with("/admin/forms", &[("done", "saved"), ("what", what)])).into_response()
}

async fn change(admin: SignedIn, Path(form): Path<String>, mut parts: Multipart) -> PageResult {
    let l = admin.l;
    let read_failed = |_| {
        PageError::new(
            l,
            l.t("Шаблон слишком велик или не дошёл", "The template is too large, or did not arrive"),
        )
    };
    let mut sent = BTreeMap::new();
    while let Some(part) = parts.next_field().await.map_err(read_failed)? {
        sent.insert(part.name().unwrap_or_default().to_owned(), part.bytes().await.map_err(read_failed)?);
    }
    let text =
        |name: &str| String::from_utf8_lossy(sent.get(name).map_or(&[], |bytes| &bytes[..])).into_owned();
    // An uploaded file takes precedence over the text, and its bytes are sent to the node unchanged.
    let template =
        sent.get("file").filter(|file| !file.is_empty()).or(sent.get("text")).cloned().unwrap_or_default();
    let (service, note, seen) = (text("service"), text("note"), text("seen").parse().unwrap_or_default());
    let mut found = read(&admin, &form, &service, None).await?;
    if text("act") != "save" {
        let preview = preview(&admin, &form, template).await?;
        found.template = preview.template;
        return Ok(editor(&admin, &found, seen, &note, Ok(preview.sheet)).await?.into_response());
    }
    let meta = forms::meta(&text("request"), 0);
    admin.put(v1::PutFormRequest { meta, form, service, template, note, seen: Some(seen) }).await?;
    Ok(saved(&found.form.unwrap_or_default().name))
}

async fn reset(admin: SignedIn, Path(form): Path<String>, Form(params): Form<TemplateParams>) -> PageResult {
    let name = read(&admin, &form, &params.service, None).await?.form.unwrap_or_default().name;
    admin
        .call(v1::ResetFormRequest { meta: forms::meta(&params.request, 0), form, service: params.service })
        .await?;
    Ok(saved(&name))
}
