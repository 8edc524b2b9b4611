//! The links and buttons of a page, under names that stay the same in a replay.

use crate::{typing::ANY, walk::Walk};
use okno_e2e::pages::{Control, Form, Page, Request};
use regex_lite::Regex;
use std::sync::LazyLock;

static RANDOM_ID: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9a-f][0-9a-f-]{19,}").expect("a pattern"));
/// These would end a session, change its language or device, or need equipment that the test lacks.
const AVOIDED: [&str; 7] = ["/sign-", "/language", "/account", "/device", "/scanner", "/setup", "/esia"];

#[derive(Clone)]
pub struct Offer {
    /// A link's target, or a form's action and its button's text.
    pub name: String,
    /// The request without any input.
    pub request: Request,
    pub form: Option<(Form, Control)>,
}

impl Offer {
    /// Tells whether the form has this field, and the field this option.
    pub fn allows(&self, name: &str, choice: &str) -> bool {
        self.form
            .iter()
            .flat_map(|(form, _)| &form.controls)
            .filter(|field| field.name == name && field.usable)
            .any(|field| {
                let is_free = field.options.is_empty() && !field.is_tick();
                is_free
                    || choice == ANY
                    || choice.is_empty() && field.is_tick()
                    || choice == field.value
                    || field.options.iter().any(|option| option == choice)
            })
    }
}

impl Walk {
    /// Replaces the ids of cases by their numbers in the walk, and other ids by `*`.
    pub fn without_ids(&self, text: &str) -> String {
        let number =
            |id: &str| self.cases.iter().position(|case| case.case_id == id).map(|at| format!("#{}", at + 1));
        RANDOM_ID
            .replace_all(text, |id: &regex_lite::Captures<'_>| number(&id[0]).unwrap_or("*".into()))
            .into()
    }

    /// Returns the page's buttons, and the links that match a selector.
    pub fn offers(&self, page: &Page, links: &str) -> Vec<Offer> {
        let mut offers = Vec::<Offer>::new();
        for form in &page.forms {
            for button in form.controls.iter().filter(|one| one.kind == "submit" && form.shows(one)) {
                let request = form.request(button);
                let path = request.target.split(['?', '#']).next().unwrap_or_default();
                let label: String = button.label.replace('\u{a0}', " ").chars().take(60).collect();
                let name = self.without_ids(&format!("{path} «{label}»"));
                let name = match offers.iter().filter(|other| other.name.starts_with(&name)).count() {
                    0 => name,
                    earlier => format!("{name} {}", earlier + 1),
                };
                offers.push(Offer { name, request, form: Some((form.clone(), button.clone())) });
            }
        }
        for link in page.all(links).into_iter().filter_map(|link| link.attr("href").or(link.attr("src"))) {
            let Some(url) = page
                .url
                .join(link)
                .ok()
                .filter(|url| url.origin() == page.url.origin() && !link.starts_with('#'))
            else {
                continue;
            };
            let target = &url[url::Position::BeforePath..url::Position::AfterQuery];
            let name = self.without_ids(target);
            if !offers.iter().any(|other| other.name == name) {
                offers.push(Offer { name, request: Request::get(target), form: None });
            }
        }
        offers.retain(|offer| !AVOIDED.iter().any(|part| offer.request.target.contains(part)));
        offers
    }

    /// Says what a script could do on a page.
    pub fn describe_offers(&self, page: &Page) -> Vec<String> {
        let fields = |offer: &Offer| {
            let shown = offer
                .form
                .iter()
                .flat_map(|(form, _)| form.controls.iter().filter(|one| form.shows(one) && !one.is_button()));
            String::from_iter(shown.map(|field| format!(" | {}={}", field.name, field.value)))
        };
        let line = |alike: &[Offer]| {
            format!(
                "  offered: {}{}",
                Vec::from_iter(alike.iter().map(|offer| offer.name.as_str())).join(", "),
                fields(&alike[0])
            )
        };
        self.offers(page, "main a").chunk_by(|one, next| fields(one) == fields(next)).map(line).collect()
    }
}
