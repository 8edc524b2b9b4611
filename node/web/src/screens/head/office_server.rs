//! The head's view of the office server. The head can retire a dead server when no administrator is
//! available.

use super::{Ask, frame, office};
use crate::{
    error::Shown,
    screens::{address, office::office_server},
    visit::Signed,
};
use axum::extract::Query;
use maud::{Markup, html};

pub(super) const PATH: &str = "/head/machine";

pub(super) async fn show(signed: Signed, Query(ask): Query<Ask>) -> Shown<Markup> {
    let (l, office) = (signed.l, office(&signed, &ask)?);
    let machines = office_server::of(&signed, &office.code).await?;
    let content = html! {
        p.subject { (l.t("Со своим сервером офис работает и без связи с центром. Подключает его администратор.", "With a machine of its own an office works without its line. An administrator connects it.")) }
        section.panel {
            (office_server::facts(l, &machines, office.utc_offset_minutes))
            @if machines.tasks_open > 0 { p { a href=(address("/tasks", &[("office", &office.code)])) { (l.t("Разобрать расхождения", "To the tasks")) } } }
            (office_server::give_up_form(l, &machines))
        }
    };
    Ok(frame(&signed, office, l.t("Офисный сервер", "Office machine"), content).await)
}
