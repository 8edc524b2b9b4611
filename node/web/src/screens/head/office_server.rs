//! The head's view of the office server. The head can retire a dead server when no administrator is
//! available.

use super::{StatsQuery, frame, office};
use crate::{prelude::*, screens::office::office_server};

pub(super) const PATH: &str = "/head/machine";

pub(super) async fn show(signed: SignedIn, Query(query): Query<StatsQuery>) -> PageResult<Html> {
    let (l, office) = (signed.l, office(&signed, &query)?);
    let servers = office_server::of(&signed, &office.code).await?;
    let content = html! {
        p.subject { (l.t("Со своим сервером офис работает и без связи с центром. Подключает его администратор.", "With a machine of its own an office works without its line. An administrator connects it.")) }
        section.panel {
            (office_server::facts(l, &servers, office.utc_offset_minutes))
            @if servers.tasks_open > 0 { p { a href=(url_with("/tasks", &[("office", &office.code)])) { (l.t("Разобрать расхождения", "To the tasks")) } } }
            (office_server::retire_form(l, &servers))
        }
    };
    Ok(frame(&signed, office, l.t("Офисный сервер", "Office server"), content).await)
}
