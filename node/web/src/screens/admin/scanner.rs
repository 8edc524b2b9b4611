//! The scanner of a window: listing it, and checking that it answers.

use super::{offices, redirect_done};
use crate::{prelude::*, screens::scanner::words};
use okno_escl::{Patience, Problem, Scanner, Source};

/// The feature level that adds the scanners of windows.
const SCANNERS_LEVEL: u32 = 9;
const SAVE: &str = "/admin/offices/window/scanner";
/// The path is below `/files/`, where the service worker waits longer before it asks another node.
const CHECK: &str = "/files/scanner-check";

pub fn routes() -> Pages {
    Pages::new().route(SAVE, ADMINS, post(save)).route(CHECK, ADMINS, post(check))
}

/// Renders the scanner's part of an existing window's page.
pub fn panel(admin: &SignedIn, window: &v1::Window) -> Html {
    let (l, scanner) = (admin.l, window.scanner.clone().unwrap_or_default());
    let dpi = if scanner.dpi == 0 { String::new() } else { scanner.dpi.to_string() };
    let place = html! {
        input type="hidden" name="office" value=(window.office);
        input type="hidden" name="number" value=(window.number);
    };
    html! {
        @if admin.me.feature_level >= SCANNERS_LEVEL {
            section #window-scanner.panel {
                h2 { (l.t("Сканер", "Scanner")) }
                form method="post" action=(SAVE) {
                    (request())
                    (place)
                    (field(Field { name: "window.scanner.address", label: l.t("Адрес сканера", "The scanner's address"), value: &scanner.address, hint: l.t("Сканер с eSCL (AirScan): 192.168.1.50 или http://desk5:9801/eSCL. Пусто — сканера нет", "A scanner with eSCL (AirScan): 192.168.1.50 or http://desk5:9801/eSCL. Empty: there is none"), ..Field::default() }))
                    (field(Field { name: "window.scanner.fingerprint", label: l.t("Отпечаток сертификата, SHA-256", "The certificate's fingerprint, SHA-256"), value: &scanner.fingerprint, hint: l.t("Только для адреса с https://. Его покажет проверка", "Only for an https:// address. The check shows it"), ..Field::default() }))
                    (field(Field { name: "window.scanner.dpi", label: l.t("Разрешение, точек на дюйм", "Resolution, dots per inch"), value: &dpi, hint: l.t("От 75 до 600. Пусто — 300", "75 to 600. Empty: 300"), digits: true, ..Field::default() }))
                    p { label { input type="checkbox" name="grey" value="1" checked[scanner.grey]; (l.t("В оттенках серого", "In shades of grey")) } }
                    button.second { (l.t("Записать сканер", "Save the scanner")) }
                }
                @if window.scanner.is_some() {
                    form method="post" action=(CHECK) { (place) p { button.second { (l.t("Проверить сканер", "Check the scanner")) } } }
                }
            }
        }
    }
}

/// Reads the window that a form names, with the directory's version.
async fn window(admin: &SignedIn, fields: &Posted) -> PageResult<(v1::Window, u64)> {
    let (_, windows, version) = offices::read_versioned(admin, fields.get("office")).await?;
    let found = windows.into_iter().find(|window| window.number == fields.get("number"));
    Ok((found.ok_or_else(|| PageError::not_found(admin.l))?, version))
}

async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let (l, (window, version)) = (admin.l, window(&admin, &fields).await?);
    let dpi = match fields.get("window.scanner.dpi").trim_end_matches("dpi").trim() {
        "" => 0,
        typed => typed.parse().map_err(|_| {
            PageError::new(l, "")
                .with_field("window.scanner.dpi", l.t("Число, например 300", "A number such as 300"))
        })?,
    };
    let scanner = Some(v1::WindowScanner {
        address: fields.get("window.scanner.address").to_owned(),
        fingerprint: fields.get("window.scanner.fingerprint").to_owned(),
        dpi,
        grey: fields.is_set("grey"),
    });
    let (office, what) =
        (window.office.clone(), format!("{} {}", l.t("сканер окна", "the scanner of window"), window.number));
    let meta = forms::meta_seen(fields.get("request"), 0, version);
    admin.put(v1::PutWindowRequest { meta, window: Some(v1::Window { scanner, ..window }) }).await?;
    Ok(redirect_done("/admin/offices/one", &[("code", &office)], "saved", &what))
}

/// Asks the listed scanner for its capabilities, from the server of this page.
async fn check(admin: SignedIn, fields: Posted) -> PageResult<Html> {
    let (l, (window, _)) = (admin.l, window(&admin, &fields).await?);
    let listed = window.scanner.as_ref().ok_or_else(|| PageError::not_found(l))?;
    let found = async {
        Scanner::new(&listed.address, &listed.fingerprint, Patience::default())?.capabilities().await
    }
    .await;
    let sources = [
        (Source::Glass, l.t("стекло", "glass")),
        (Source::Feeder, l.t("лоток", "feeder")),
        (Source::Duplex, l.t("две стороны", "both sides")),
    ];
    let title = l.t("Проверка сканера", "Checking the scanner");
    let content = html! {
        h1 { (title) }
        @match &found {
            Ok(found) => {
                @let has: Vec<&str> = sources.iter().filter(|(source, _)| found.has(*source)).map(|(_, name)| *name).collect();
                (note(l, true, &format!("{} {}: {}", l.t("Отвечает", "It answers:"), found.model, has.join(", "))))
            }
            Err(Problem::Certificate(fingerprint)) => {
                (note(l, false, l.t("Сверьте этот отпечаток с сертификатом на странице настроек сканера и впишите его.", "Compare this fingerprint with the certificate on the scanner's own settings page, and enter it.")))
                p { code { (fingerprint) } }
            }
            Err(problem) => {
                (note(l, false, words::problem(l, problem)))
                p { code lang="en" { (listed.address) ": " (problem) } }
                p { (l.t("Проверял сервер центра. Если в офисе свой сервер, сканер должен быть доступен ему, а центру — не обязательно.", "A server of the centre has checked. If the office has its own server, only that one must reach the scanner.")) }
            }
        }
        p { a.button href=(url_with("/admin/offices/window", &[("office", &window.office), ("number", &window.number)])) { (l.t("К окну", "To the window")) } }
    };
    Ok(admin.page(title, content))
}
