//! The editor of services, for administrators and service editors (`docs/administrator/services.md`).
//!
//! A change goes into the service's work in progress ([`work`]), and offices see nothing of it until it is
//! published as a new edition.

mod convert;
mod difference;
mod editions;
mod field;
mod form;
mod inputs;
mod list;
mod problems;
mod properties;
mod publish;
mod sections;
mod sheet;
mod tree;
mod trial;
mod work;

use crate::{
    prelude::*,
    screens::{directory, names},
};
use http::StatusCode;
use inputs::Direction;
use properties::SECTIONS;
use work::Work;

pub fn routes() -> Pages {
    Pages::new()
        .merge(list::routes())
        .merge(editions::routes())
        .merge(sections::routes())
        .merge(form::routes())
        .merge(field::routes())
        .merge(trial::routes())
        .merge(publish::routes())
}

/// The records that a service can refer to.
#[derive(Default)]
struct Choices {
    /// What the rules of the edited service can name; see [`Choices::with`].
    questions: Vec<okno_application::rules::Question>,
    documents: Vec<(String, String)>,
    roles: Vec<(String, String)>,
    authorities: Vec<v1::Authority>,
    offices: std::sync::Arc<[v1::Office]>,
}

impl Choices {
    async fn load(signed: &SignedIn) -> PageResult<Self> {
        let mut authorities = signed.call(v1::ListAuthoritiesRequest { read: None }).await?.authorities;
        authorities.sort_by_cached_key(|one| labels::text(signed.l, one.short_name.as_ref()).to_lowercase());
        Ok(Self { authorities, offices: directory::all_offices(signed).await?, ..Self::default() })
    }

    /// Adds the questions, documents and roles of the edited service.
    fn with(self, sheet: &sheet::Sheet) -> Self {
        let named = |list| {
            Vec::from_iter(
                sheet
                    .entries(list)
                    .iter()
                    .map(|one| (one.get("code").to_owned(), one.get("name.ru").to_owned())),
            )
        };
        let roles = Vec::from_iter(
            sheet
                .entries("roles")
                .iter()
                .map(|one| (one.get("code"), one.get("name.ru"), one.get("name.en"))),
        );
        let kinds = sheet
            .values
            .lines("receivers")
            .into_iter()
            .filter_map(|number| v1::ReceiverKind::try_from(number.parse::<i32>().ok()?).ok());
        let kinds = Vec::from_iter(
            kinds.map(|kind| kind.as_str_name().trim_start_matches("RECEIVER_KIND_").to_lowercase()),
        );
        let questions = okno_application::rules::questions(
            &sheet.form,
            &roles,
            &Vec::from_iter(kinds.iter().map(String::as_str)),
        );
        Self { questions, documents: named("documents"), roles: named("roles"), ..self }
    }
}

/// The query parameters of the editor's pages. A flag is set if it is not empty.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Shown {
    /// The page displays its problems.
    check: String,
    saved: String,
    /// The form is posted by the script while the user is still typing.
    autosave: String,
    /// The item that was just moved up, or down.
    up: String,
    down: String,
}

impl Shown {
    fn note(&self, l: Language) -> Html {
        html! { @if !self.saved.is_empty() { (note(l, true, l.t("Сохранено в черновике", "Saved in the draft"))) } }
    }

    fn moved(&self, item: &str) -> Option<Direction> {
        (self.up == item).then_some(Direction::Up).or((self.down == item).then_some(Direction::Down))
    }

    /// Answers a saved form: a redirect to `page`, or nothing for an autosave.
    fn saved(&self, page: &str) -> Response {
        match self.autosave.as_str() {
            "" => Redirect::to(&format!("{page}?saved=1&check=1")).into_response(),
            _ => StatusCode::NO_CONTENT.into_response(),
        }
    }
}

fn save_button(l: Language) -> Html {
    html! { div.buttons { button data-next { (l.t("Сохранить", "Save")) " " kbd { "Ctrl+Enter" } } } }
}

/// Tells that nothing can be changed yet, if the cluster's feature level is too low.
fn level_note(signed: &SignedIn) -> Html {
    let text = signed.l.t(
        "Менять услуги здесь можно будет, когда закончится обновление системы",
        "Services can be changed here when the system has been upgraded",
    );
    html! { @if !signed.has_editions() { (note(signed.l, false, text)) } }
}

/// Renders a page of a service with the links to its other pages. `page` is its address below the service's.
fn frame(signed: &SignedIn, work: &Work, page: &str, title: &str, content: Html) -> Html {
    let l = signed.l;
    let sections = SECTIONS.iter().map(|section| (format!("/edit/{}", section.slug), section.title));
    let others = [
        ("/form", ("Заявление", "Application form")),
        ("/try", ("Проба", "Trial")),
        ("/publish", ("Публикация", "Publication")),
    ];
    let pages = sections.chain(others.map(|(own, label)| (own.to_owned(), label)));
    let name = names::clipped(work.sheet().title(), names::TITLE_MAX);
    let body = html! {
        h1 { (title) }
        p.subject { (name) @if work.in_progress { " " (Tag::Soon.of(l.t("черновик", "draft"))) } }
        nav.states.side.unprinted aria-label=(l.t("Страницы услуги", "The service's pages")) {
            a href=(work.url("")) aria-current=[page.is_empty().then_some("page")] { (l.t("Обзор", "Overview")) }
            @for (own, label) in pages {
                a href=(work.url(&own)) aria-current=[page.starts_with(&own).then_some("page")] { (l.t(label.0, label.1)) }
            }
        }
        (level_note(signed))
        div.editor { (content) }
    };
    page::full(signed, &format!("{title} · {name}"), body)
}
