//! The searchable list of services, and the start of a new service, a copy or a variant.

use super::{
    convert, level_note,
    sheet::{Sheet, new_code, one_line},
    work::{self, Draft, Work},
};
use crate::{prelude::*, screens::names};
use okno_application::limits::CODE_MAX;

const PAGE_SIZE: usize = 40;
/// The addresses below `/services` that are not services.
const RESERVED: [&str; 3] = ["new", "find", "import"];

pub fn routes() -> Pages {
    Pages::new().route("/services", EDITORS, get(show)).route("/services/find", EDITORS, get(found)).route(
        "/services/new",
        EDITORS,
        get_post(ask, create),
    )
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Search {
    find: String,
    /// The number of services on the earlier pages.
    skip: usize,
}

async fn show(editor: SignedIn, Query(search): Query<Search>) -> PageResult<Html> {
    let l = editor.l;
    let (rows, started) = tokio::try_join!(rows(&editor, &search), work::index(&editor))?;
    let title = l.t("Услуги", "Services");
    let content = html! {
        h1 { (title) }
        (level_note(&editor))
        div.bar {
            form.inline method="get" action="/services" role="search" {
                (field(Field { name: "find", label: l.t("Найти", "Find"), value: &search.find, kind: "search", focus: true, find: Some(("/services/find", "#found")), ..Field::default() }))
                button.second { (l.t("Найти", "Find")) }
            }
            div {
                a.button href="/services/new" { (l.t("Создать услугу", "Create a service")) } " "
                a.button.second href="/services/import" { (l.t("Загрузить из файлов", "Import from files")) }
            }
        }
        @if !started.is_empty() {
            details #drafts.panel open[started.len() <= 5] {
                summary { (l.t("Неопубликованные черновики: ", "Unpublished drafts: ")) (started.len()) }
                ul { @for (code, one) in &started {
                    li { a href=(format!("/services/{code}")) { (if one.title.is_empty() { code } else { &one.title }) } " " small { (time::day(&one.changed)) } }
                } }
            }
        }
        div #found { (rows) }
    };
    Ok(page::full(&editor, title, content))
}

async fn found(editor: SignedIn, Query(search): Query<Search>) -> PageResult<Html> {
    rows(&editor, &search).await
}

async fn rows(editor: &SignedIn, search: &Search) -> PageResult<Html> {
    let l = editor.l;
    let (list, titles) =
        tokio::try_join!(names::service_list(&editor.visit), names::service_titles(&editor.visit))?;
    let mut found = list.find(&search.find);
    // A variant follows its main service.
    found.sort_by_key(|one| {
        let main = if one.parent.is_empty() { &one.code } else { &one.parent };
        (names::named(&titles, main), main, !one.parent.is_empty(), names::named(&titles, &one.code))
    });
    let page_url =
        |skip: usize| url_with("/services", &[("find", &search.find), ("skip", &skip.to_string())]);
    let next = search.skip.saturating_add(PAGE_SIZE);
    Ok(html! {
        @if found.is_empty() { (empty_message(l.t("Таких услуг нет", "There are no such services"))) } @else {
            p role="status" { (l.t("Найдено: ", "Found: ")) (found.len()) }
            table {
                (columns(l, &[Column::Text("Услуга", "Service"), Column::Text("Ведомство", "Authority"), Column::Text("Маршрут", "Route")]))
                tbody { @for one in found.iter().skip(search.skip).take(PAGE_SIZE) { tr {
                    th scope="row" {
                        a href=(format!("/services/{}", one.code)) { (names::named(&titles, &one.code)) }
                        @if !one.parent.is_empty() { " " (Tag::Plain.of(l.t("вариант", "variant"))) }
                        @if !one.active { " " span.tag.bad { (l.t("приём закрыт", "closed")) } }
                    }
                    td { (labels::text(l, one.authority_name.as_ref())) }
                    td { (labels::route(l, one.route())) }
                } } }
            }
            @if found.len() > PAGE_SIZE {
                nav.pages aria-label=(l.t("Страницы", "Pages")) {
                    @if search.skip > 0 { a href=(page_url(search.skip.saturating_sub(PAGE_SIZE))) { (l.t("Назад", "Previous page")) } }
                    @if next < found.len() { a href=(page_url(next)) { (l.t("Дальше", "Next page")) } }
                }
            }
        }
    })
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct NewService {
    request: String,
    name: String,
    code: String,
    /// The code of the service to copy, or empty.
    from: String,
    /// If it is not empty, the copy becomes a variant of that service.
    variant: String,
}

impl NewService {
    /// Returns what the new service starts with.
    async fn template(&self, editor: &SignedIn) -> PageResult<Sheet> {
        if self.from.is_empty() {
            return Ok(convert::blank());
        }
        let mut sheet = Work::load(editor, &self.from).await?.draft.sheet;
        // A variant of a variant belongs to the same main service.
        if !self.variant.is_empty() && sheet.values.get("parent").is_empty() {
            sheet.values.put("parent", &self.from);
        }
        for key in ["name.en", "short_name.ru", "short_name.en", "registry_ids"] {
            sheet.values.put(key, "");
        }
        Ok(sheet)
    }
}

async fn ask(editor: SignedIn, Query(new): Query<NewService>) -> PageResult<Html> {
    let l = editor.l;
    let template = new.template(&editor).await?;
    let title = match (new.from.is_empty(), new.variant.is_empty()) {
        (true, _) => l.t("Новая услуга", "New service"),
        (false, true) => l.t("Копия услуги", "Copy of a service"),
        (false, false) => l.t("Вариант услуги", "Variant of a service"),
    };
    let content = html! {
        h1 { (title) }
        (level_note(&editor))
        form.panel method="post" action="/services/new" data-steps {
            (request())
            input type="hidden" name="from" value=(new.from);
            input type="hidden" name="variant" value=(new.variant);
            (text_area(Field { name: "name", label: l.t("Полное название", "Full name"), value: template.values.get("name.ru"), required: true, focus: true, ..Field::default() }, 3))
            (field(Field { name: "code", label: l.t("Код", "Code"), hint: l.t("Пусто — сделаем из названия. Потом код не меняется", "Empty: made from the name. It never changes afterwards"), ..Field::default() }))
            button data-next { (l.t("Создать черновик", "Create a draft")) }
        }
    };
    Ok(page::full(&editor, title, content))
}

fn is_code(code: &str) -> bool {
    let legal =
        |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || ".-_".contains(letter);
    code.len() <= CODE_MAX
        && code.starts_with(|first: char| first.is_ascii_alphanumeric())
        && code.chars().all(legal)
}

async fn create(editor: SignedIn, Form(new): Form<NewService>) -> PageResult {
    let l = editor.l;
    let wrong = |field: &str, text: &str| PageError::new(l, "").with_field(field, text);
    let (name, typed) = (one_line(&new.name), new.code.trim().to_lowercase());
    if name.is_empty() {
        return Err(wrong("name", l.t("Впишите название", "Type the name")));
    }
    if !typed.is_empty() && !is_code(&typed) {
        return Err(wrong(
            "code",
            l.t(
                "Латинские буквы, цифры, точка и дефис; не больше 64",
                "Latin letters, digits, dots and hyphens; at most 64",
            ),
        ));
    }
    let mut sheet = new.template(&editor).await?;
    sheet.values.put("name.ru", &name);
    let published = names::service_titles(&editor.visit).await?;
    let mut taken = Vec::from(RESERVED.map(str::to_owned));
    let code = loop {
        let is_taken = |code: &str| published.contains_key(code) || taken.iter().any(|one| one == code);
        let code = if typed.is_empty() { new_code(&name, '-', is_taken) } else { typed.clone() };
        if is_taken(&code) {
            return Err(wrong("code", l.t("Этот код уже занят", "This code is taken")));
        }
        match Work::find(&editor, &code).await? {
            Some(work) if !new.request.is_empty() && work.draft.created_by == new.request => break code,
            Some(_) => taken.push(code),
            None => {
                work::save(&editor, &code, &Draft { sheet, base: None, created_by: new.request }, 0).await?;
                break code;
            }
        }
    };
    Ok(Redirect::to(&format!("/services/{code}/edit/names")).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_code_is_safe_in_an_address() {
        assert!(is_code("mvd.passport-14") && is_code("2ndfl"));
        assert!(["..", "a/b", "a?b", "паспорт", &"a".repeat(65)].iter().all(|code| !is_code(code)));
    }
}
