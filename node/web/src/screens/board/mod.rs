//! The hall board (R-Q3), which shows the ticket numbers called to each window and never shows names.
//!
//! Its URL is `/board?office=tikhaya&windows=1,2,3`, and without `windows` it shows all of them. A board
//! stores these parameters in a cookie, so opening `/board` is enough after a power cut. `/board/setup`
//! changes them.

mod live;
pub mod voice;

use crate::{assets, prelude::*, ui::site, visit::Device};
use serde::Serialize;

pub fn routes() -> Pages {
    Pages::new()
        .route("/board", ANYONE, get(show))
        .route("/board/setup", ANYONE, get(setup))
        .route("/board/live", ANYONE, get(live::serve))
        .route("/board/voice/{word}", ANYONE, get(voice::serve))
}

/// A board's configuration: the office and the windows that it displays.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct BoardConfig {
    office: String,
    /// The window numbers as typed, e.g. "1, 2, 3". If empty, all windows are displayed.
    windows: String,
}

impl BoardConfig {
    fn query(&self) -> String {
        serde_urlencoded::to_string(self).unwrap_or_default()
    }

    fn shows(&self, window: &str) -> bool {
        let mut windows = self.windows.split([',', ';', ' ']).filter(|number| !number.is_empty()).peekable();
        windows.peek().is_none() || windows.any(|number| number == window)
    }
}

async fn office(device: &Device, code: &str) -> PageResult<v1::Office> {
    let request = v1::GetOfficeRequest { code: code.to_owned(), ..Default::default() };
    Ok(device.call(request).await?.office.unwrap_or_default())
}

async fn show(device: Device, Query(config): Query<BoardConfig>) -> PageResult {
    let l = device.l;
    if config.office.is_empty() {
        let saved: BoardConfig = serde_urlencoded::from_str(&device.visit.setup).unwrap_or_default();
        let to = if saved.office.is_empty() {
            "/board/setup".to_owned()
        } else {
            format!("/board?{}", saved.query())
        };
        return Ok(Redirect::to(&to).into_response());
    }
    let office = match office(&device, &config.office).await {
        Err(error) if error.is(reason::DIRECTORY_ENTRY_UNKNOWN) || error.is(reason::OFFICE_FOREIGN) => {
            return Ok(Redirect::to("/board/setup").into_response());
        }
        office => office?,
    };
    let content = html! {
        h1.unseen { (l.t("Табло", "Board")) }
        div.hall { (site::hall_name(l, &office.name)) span #clock {} }
        div #calls { p.idle { (l.t("Загружаем вызовы…", "Loading…")) } }
        div #waiting {}
        p #mute hidden role="alert" {
            (l.t("Звук не работает: следите за номерами на экране.", "There is no sound: watch the numbers on the screen."))
        }
        button #sound hidden { (l.t("Включить звук", "Turn the sound on")) }
        script src=(assets::board_script()) defer {}
    };
    let lost = l.t(
        "Нет связи. Номера на табло не обновляются: слушайте сотрудников.",
        "No connection. The numbers are not up to date: listen to the staff.",
    );
    let live = format!("/board/live?{}", config.query());
    let page = page::visitors(l, l.t("Табло", "Board"), "board", Some(&live), lost, content);
    let mut response = page.into_response();
    device.visit.set_setup_cookie(&mut response, &config.query());
    device.visit.set_device_cookie(&mut response, &device.visit.device);
    Ok(response)
}

async fn setup(device: Device) -> PageResult<Html> {
    let l = device.l;
    let saved: BoardConfig = serde_urlencoded::from_str(&device.visit.setup).unwrap_or_default();
    let offices = every!(device.call, ListOfficesRequest {}, offices);
    let offices = offices.iter().map(|office| (office.code.as_str(), office.name.as_str()));
    let title = l.t("Что показывать", "What to show");
    let content = html! {
        h1 { (title) }
        form action="/board" {
            (choice("office", l.t("Офис", "Office"), &saved.office, offices))
            (field(Field {
                name: "windows", label: l.t("Окна", "Windows"), value: &saved.windows,
                hint: l.t("Через запятую, например: 1, 2, 3. Пусто: все окна", "With commas, such as: 1, 2, 3. Empty: all of them"),
                ..Field::default()
            }))
            button { (l.t("Показать", "Show")) }
        }
    };
    Ok(page::bare(l, title, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_board_has_its_windows() {
        let config =
            |windows: &str| BoardConfig { office: "tikhaya".to_owned(), windows: windows.to_owned() };
        assert!(config("").shows("12") && config(" , ").shows("12"));
        assert!(config("1, 12;3А").shows("12") && config("1, 12;3А").shows("3А"));
        assert!(!config("1, 12").shows("2"));
        let again: BoardConfig = serde_urlencoded::from_str(&config("1, 2").query()).expect("a query");
        assert!(again.shows("2") && !again.shows("3"));
    }
}
