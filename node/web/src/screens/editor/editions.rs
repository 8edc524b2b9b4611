//! The overview of a service: its editions, what each one changed, and their export.

use super::{
    Choices, difference, frame,
    work::{self, Edition, Work},
};
use crate::{prelude::*, screens::names};
use http::header;

pub fn routes() -> Pages {
    Pages::new()
        .route("/services/{code}", EDITORS, get(overview))
        .route("/services/{code}/discard", EDITORS, post(discard))
        .route("/services/{code}/editions/{number}", EDITORS, get(changes))
        .route("/services/{code}/editions/{number}/file", EDITORS, get(export))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Done {
    published: String,
}

fn edition_title(l: Language, number: u32) -> String {
    match number {
        0 => l.t("Исходная редакция", "Original edition").to_owned(),
        number => format!("{} {number}", l.t("Редакция", "Edition")),
    }
}

async fn overview(editor: SignedIn, Path(code): Path<String>, Query(done): Query<Done>) -> PageResult<Html> {
    let l = editor.l;
    let (work, current, services) = tokio::try_join!(
        Work::load(&editor, &code),
        Edition::read(&editor, &code, None),
        names::services(&editor.visit)
    )?;
    let (values, english) = (&work.sheet().values, l == Language::English);
    let parent = services.iter().find(|one| one.code == values.get("parent"));
    let variants: Vec<_> = services.iter().filter(|one| one.parent == code).collect();
    let link = |one: &v1::ServiceSummary| html! { a href=(format!("/services/{}", one.code)) { (names::clipped(names::title(one, english), names::TITLE_MAX)) } };
    let content = html! {
        @if !done.published.is_empty() { (note(l, true, l.t("Услуга опубликована", "The service is published"))) }
        div.columns {
            div {
                section.panel { dl {
                    dt { (l.t("Название", "Name")) } dd { (values.get("name.ru")) }
                    dt { (l.t("Код", "Code")) } dd { (code) }
                    @if let Some(parent) = parent { dt { (l.t("Вариант услуги", "Variant of")) } dd { (link(parent)) } }
                    @if !variants.is_empty() { dt { (l.t("Варианты", "Variants")) } dd { @for one in variants { p { (link(one)) } } } }
                } }
                section #editions.panel {
                    h2 { (l.t("Редакции", "Editions")) }
                    @match &current {
                        Some(current) => (editions(l, &work, current)),
                        None => p { (l.t("Услуга ещё не опубликована, офисы её не видят.", "The service is not published yet, and offices do not see it.")) },
                    }
                }
            }
            nav.panel.ways aria-label=(l.t("Действия", "Actions")) {
                a href=(work.url("/printout")) { (l.t("Печатный вид заявления", "Printout of the application")) }
                @if current.is_some() {
                    a href=(work.url("/blank")) { (l.t("Официальный бланк", "Official blank")) }
                    a href=(url_with("/services/new", &[("from", &code), ("variant", "1")])) { (l.t("Сделать вариант", "Make a variant")) }
                }
                a href=(url_with("/services/new", &[("from", &code)])) { (l.t("Сделать копию", "Make a copy")) }
                @if work.in_progress {
                    details {
                        summary { (l.t("Отменить черновик", "Discard the draft")) }
                        p { (l.t("Все неопубликованные правки пропадут, в том числе правки коллег.", "All unpublished changes are lost, including those of colleagues.")) }
                        form method="post" action=(work.url("/discard")) { button.danger { (l.t("Да, отменить", "Yes, discard")) } }
                    }
                }
            }
        }
    };
    Ok(frame(&editor, &work, "", l.t("Услуга", "Service"), content))
}

fn editions(l: Language, work: &Work, current: &Edition) -> Html {
    let today = work::today().to_string();
    html! {
        ul { @for one in current.editions.iter().rev() {
            @let url = work.url(&format!("/editions/{}", one.edition));
            li {
                a href=(url) { (edition_title(l, one.edition)) }
                @if !one.in_force_from.is_empty() { (l.t(" с ", " from ")) (time::day(&one.in_force_from)) }
                @if one.edition == current.service.edition && current.service.active { " " (Tag::Plain.of(l.t("действует", "in force"))) }
                @else if one.in_force_from > today { " " (Tag::Soon.of(l.t("ещё не действует", "not in force yet"))) }
                @else if one.edition == current.service.edition { " " span.tag.bad { (l.t("приём закрыт", "closed")) } }
                " · " a href=(format!("{url}/file")) download { (l.t("Выгрузить в файл", "Export to a file")) }
            }
        } }
    }
}

async fn changes(editor: SignedIn, Path((code, number)): Path<(String, u32)>) -> PageResult<Html> {
    let l = editor.l;
    let (work, choices, edition) = tokio::try_join!(
        Work::load(&editor, &code),
        Choices::load(&editor),
        Edition::read(&editor, &code, Some(number))
    )?;
    let edition = edition.ok_or_else(|| PageError::not_found(l))?;
    let before = match edition.editions.iter().rfind(|one| one.edition < number) {
        Some(previous) => Edition::read(&editor, &code, Some(previous.edition)).await?,
        None => None,
    };
    let before = before.map(|before| before.sheet).unwrap_or_default();
    let content = html! {
        h2 { (l.t("Что изменила эта редакция", "What this edition changed")) }
        (difference::table(l, &difference::compare(l, &before, &edition.sheet, &choices)))
    };
    Ok(frame(&editor, &work, "/editions", &edition_title(l, number), content))
}

async fn export(editor: SignedIn, Path((code, number)): Path<(String, u32)>) -> PageResult {
    let request = v1::ExportServiceRequest { read: None, code, edition: Some(number) };
    let file = editor.call(request).await?.file.unwrap_or_default();
    let disposition =
        format!("attachment; filename=\"{}\"", file.path.rsplit('/').next().unwrap_or_default());
    let headers = [
        (header::CONTENT_TYPE, "application/toml; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, disposition),
    ];
    Ok((headers, file.text).into_response())
}

async fn discard(editor: SignedIn, Path(code): Path<String>) -> PageResult {
    work::discard(&editor, &code).await?;
    Ok(page::saved("/services").into_response())
}
