//! Guides to services: a panel beside the officer's work, a searchable page, and an editor for
//! administrators.

use super::{next_page_link, search, services::Listed};
use crate::{prelude::*, screens::names};
use okno_client::v1::ArticleKind;
use std::collections::BTreeMap;

const EDIT: &str = "/admin/guides/text";
const EXAMPLE: &str = "# Схема: Как идёт услуга\nПриём, передача в орган, выдача.\n\n# Проверить: При приёме\n- Паспорт действителен\n- Заявление подписано\n\n# Вопрос: Сколько ждать?\nДевять рабочих дней.\n\n# Заявителю: Нужна ли запись?\nЭто видно на сайте и в терминале.";

pub fn routes() -> Pages {
    Pages::new()
        .route("/guides", &[Role::Officer, Role::Head, Role::CallOperator], get(browse))
        .route("/admin/guides", ADMINS, get(all))
        .route(EDIT, ADMINS, get_post(edit, save))
}

async fn guide(signed: &SignedIn, service: &str) -> PageResult<v1::Guide> {
    Ok(signed
        .call(v1::GetGuideRequest { read: None, service: service.to_owned() })
        .await?
        .guide
        .unwrap_or_default())
}

/// Returns the URL of a service's guide.
pub fn url(service: &str) -> String {
    url_with("/guides", &[("service", service)])
}

/// Renders a service's guide as a panel, with its checklists expanded if `checking` is set. It renders
/// nothing if there is no guide, and only a note if it cannot be read, so that work can continue.
pub async fn panel(signed: &SignedIn, service: &str, checking: bool) -> Html {
    let l = signed.l;
    let found = if service.is_empty() {
        Vec::new()
    } else {
        match guide(signed, service).await {
            Ok(found) => found.articles,
            Err(error) => return error.unloaded(l.t("подсказки", "the guide")),
        }
    };
    html! {
        @if !found.is_empty() {
            section.panel.guide.unprinted #guide {
                h2 { (l.t("Подсказки по услуге", "Guide to the service")) }
                (articles(l, &found, |kind| checking && kind == ArticleKind::Checklist))
            }
        }
    }
}

fn articles(l: Language, articles: &[v1::GuideArticle], open: impl Fn(ArticleKind) -> bool) -> Html {
    html! {
        @for article in articles {
            details open[open(article.kind())] {
                summary {
                    span.tag { (match article.kind() {
                        ArticleKind::Scheme => l.t("Схема", "Scheme"),
                        ArticleKind::Checklist => l.t("Проверить", "Check"),
                        ArticleKind::ForApplicants => l.t("Заявителю", "For applicants"),
                        ArticleKind::Answer | ArticleKind::Unspecified => l.t("Вопрос", "Question"),
                    }) }
                    " " (article.title)
                }
                @for line in &article.lines {
                    // The checkboxes are only a visual aid, and their state is not stored.
                    @if article.kind() == ArticleKind::Checklist { label { input type="checkbox"; span { (line) } } } @else { p { (line) } }
                }
            }
        }
    }
}

/// Renders the articles for applicants, of the guides to these services. An empty code is the general guide.
pub fn for_applicants(l: Language, guides: &[v1::Guide], services: &[&str]) -> Html {
    let own = services.iter().filter_map(|code| guides.iter().find(|guide| guide.service == *code));
    let found = Vec::from_iter(
        own.flat_map(|guide| &guide.articles).filter(|one| one.kind() == ArticleKind::ForApplicants),
    );
    html! { @if !found.is_empty() { section.guide #answers {
        h2 { (l.t("Частые вопросы", "Frequent questions")) }
        @for article in found { details lang="ru" { summary { (article.title) } @for line in &article.lines { p { (line) } } } }
    } } }
}

fn name<'a>(l: Language, services: &'a names::Names, service: &'a str) -> &'a str {
    if service.is_empty() {
        l.t("Общие вопросы", "All services")
    } else {
        names::named(services, service)
    }
}

async fn browse(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, search_text, service) = (signed.l, query.text("q"), query.text("service"));
    let services = names::service_titles(&signed.visit).await?;
    let (mut found, next) = if service.is_empty() {
        let list = v1::ListGuidesRequest {
            search: search_text.clone(),
            page_token: query.text("page"),
            ..Default::default()
        };
        let found = signed.call(list).await?;
        (found.guides, found.next_page_token)
    } else {
        (vec![guide(&signed, &service).await?], String::new())
    };
    found.retain(|guide| !guide.articles.is_empty());
    let title = l.t("Подсказки", "Guides");
    let content = html! {
        h1 { (title) }
        (search(l, ("/guides", false), &search_text, l.t("Слова из вопроса или из названия услуги", "Words of the question, or of the service's name")))
        @for guide in &found {
            section.panel.guide {
                h2 { (name(l, &services, &guide.service)) }
                (articles(l, &guide.articles, |_| !search_text.is_empty() || !service.is_empty()))
            }
        }
        @if found.is_empty() { (empty_message(if search_text.is_empty() { l.t("Подсказок пока нет. Их пишет администратор.", "There are none yet. An administrator writes them.") } else { l.t("Ничего не найдено.", "Nothing was found.") })) }
        (next_page_link(l, "/guides", &[("q", search_text.as_str())], &next))
    };
    Ok(page::full(&signed, title, content))
}

async fn all(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let services = names::service_titles(&signed.visit).await?;
    let (mut written, mut page_token) = (BTreeMap::new(), String::new());
    loop {
        let page =
            signed.call(v1::ListGuidesRequest { page_size: 50, page_token, ..Default::default() }).await?;
        written.extend(
            page.guides.into_iter().map(|guide| (guide.service, (guide.articles.len(), guide.changed_at))),
        );
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    let listed = Listed::find(&signed.visit, query.text("find"), |code| written.contains_key(code)).await?;
    let title = l.t("Подсказки", "Guides");
    let content = html! {
        h1 { (title) }
        p.subject { (l.t("Технологические схемы, списки проверки и ответы на вопросы. Их читают сотрудники, порталы и центр телефонного обслуживания.", "Technological schemes, checklists and answers. Officers, portals and the call centre read them.")) }
        (listed.search(l, "/admin/guides", ""))
        table #guides {
            (columns(l, &[Column::Text("Услуга", "Service"), Column::Number("Разделов", "Articles"), Column::Text("Изменено", "Changed")]))
            tbody { @for service in [""].into_iter().chain(listed.codes.iter().map(String::as_str)) { tr {
                @let (count, changed) = written.get(service).copied().unwrap_or_default();
                th scope="row" { a href=(url_with(EDIT, &[("service", service)])) { (name(l, &services, service)) } }
                td.number { (count) }
                td { (time::date(changed.as_ref(), 0)) }
            } } }
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn edit(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let (guide, services) =
        (guide(&signed, query.get("service")).await?, names::service_titles(&signed.visit).await?);
    let title = name(l, &services, &guide.service);
    let content = html! {
        h1 { (title) }
        @if query.has("saved") { (note(l, true, l.t("Сохранено, сотрудники уже это видят", "Saved; officers see it now"))) }
        div.columns {
            form.panel method="post" action=(EDIT) {
                (request())
                input type="hidden" name="service" value=(guide.service);
                input type="hidden" name="revision" value=(guide.revision);
                div.field {
                    label for="text" { (l.t("Текст подсказок", "Text of the guide")) }
                    textarea #text name="text" autocomplete="off" rows="22" { (guide.text) }
                }
                button { (l.t("Сохранить", "Save")) }
            }
            div {
                @if !guide.articles.is_empty() { section.panel.guide #guide { h2 { (l.t("Так это видят", "As it is seen")) } (articles(l, &guide.articles, |_| false)) } }
                section.panel {
                    h2 { (l.t("Как писать", "How to write")) }
                    p { (l.t("Каждый раздел начинается строкой со знаком #. Пустой текст убирает подсказки.", "A line with # begins each article. An empty text takes the guide away.")) }
                    p.written.example lang="ru" { (EXAMPLE) }
                }
            }
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn save(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    let put = v1::PutGuideRequest {
        meta: form.meta(),
        service: form.text("service"),
        text: form.text("text"),
        revision: Some(form.number("revision")),
    };
    signed.call(put).await.map_err(PageError::placed)?;
    Ok(Redirect::to(&url_with(EDIT, &[("service", form.get("service")), ("saved", "1")])))
}
