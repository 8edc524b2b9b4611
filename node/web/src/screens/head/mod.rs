//! Figures for the head of an office (R-Q11): now, a period, deadlines, consultations.

mod chart;
mod consultations;
mod csv;
mod deadlines;
mod figures;
mod marks;
mod now;
mod period;

use crate::{
    screens::address,
    server::App,
    trouble::Shown,
    ui::{page, parts::choice},
    visit::Signed,
};
use axum::{Router, routing::get};
use maud::{Markup, html};
use okno_client::v1;
use serde::Deserialize;
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/head", get(now::show))
        .route("/head/now", get(now::part))
        .route("/head/period", get(figures::show))
        .route("/head/period.csv", get(figures::download))
        .route(marks::PATH, get(marks::show))
        .route("/head/deadlines", get(deadlines::show))
        .route("/head/consultations", get(consultations::show))
}

/// What a page of figures is asked for.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(default)]
struct Ask {
    /// Code; empty: where the head works now.
    office: String,
    /// Name of a [`period::Period`].
    period: String,
    from: String,
    to: String,
    /// How many days ahead deadlines are listed.
    days: String,
    day: String,
}

/// The office that was chosen, for its head only.
fn office<'a>(signed: &'a Signed, ask: &Ask) -> Shown<&'a v1::Office> {
    signed.needs(&["head"])?;
    match signed.me.works_in.iter().find(|office| office.code == ask.office) {
        Some(office) => Ok(office),
        None => signed.office(),
    }
}

/// A page with the way to the others, and to other offices of the same head.
fn frame(signed: &Signed, office: &v1::Office, title: &str, content: Markup) -> Markup {
    let l = signed.l;
    let pages = [
        ("/head", l.t("Сейчас", "Now")),
        ("/head/period", l.t("За период", "Of a period")),
        ("/head/deadlines", l.t("Сроки дел", "Deadlines")),
        ("/head/consultations", l.t("Консультации", "Consultations")),
        (marks::PATH, l.t("Оценки", "Marks")),
    ];
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    let offices = signed.me.works_in.iter().map(|own| (own.code.as_str(), own.name.as_str()));
    let content = html! {
        h1 { (title) " · " (office.name) }
        nav.tabs aria-label=(l.t("Показатели", "Figures")) {
            @for (own, words) in pages {
                a href=(address(own, &[("office", &office.code)])) aria-current=[(own == path).then_some("page")] { (words) }
            }
        }
        @if signed.me.works_in.len() > 1 {
            form.inline method="get" action=(path) {
                (choice("office", l.t("Офис", "Office"), &office.code, offices))
                button.second { (l.t("Показать", "Show")) }
            }
        }
        (content)
    };
    page::full(signed, title, content)
}
