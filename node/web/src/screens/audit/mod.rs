//! The security officer's pages: the audit trail, the people affected by a stolen account, unusual activity and rights.

mod affected;
mod check;
mod records;
mod rights;
mod unusual;

use crate::prelude::*;
use http::header;
use jiff::{civil::Date, tz::Offset};
use okno_tables::write::Csv;

/// The number of rows on a page.
const PAGE: u32 = 20;
/// The page size with which a download is read, and the maximum number of its pages.
const DOWNLOAD: (u32, usize) = (500, 200);
/// The number of a row's cases that a page shows. A download has all of them.
const CASES_SHOWN: usize = 3;

const TABS: [(&str, &str, &str); 6] = [
    ("/audit", "Журнал", "Records"),
    ("/audit/affected", "Затронутые люди", "Affected people"),
    ("/audit/unusual", "Необычные действия", "Unusual activity"),
    ("/audit/unused", "Неиспользуемые входы", "Unused accounts"),
    ("/audit/rights", "Права", "Rights"),
    ("/audit/check", "Целостность журнала", "Integrity"),
];

pub fn routes() -> Pages {
    Pages::new()
        .route("/audit", AUDITORS, get_post(records::show, records::search))
        .route("/audit/records.csv", AUDITORS, post(records::download))
        .route("/audit/affected", AUDITORS, get(affected::show))
        .route("/audit/affected.csv", AUDITORS, get(affected::download))
        .route("/audit/unusual", AUDITORS, get(unusual::show))
        .route("/audit/unused", AUDITORS, get(rights::unused))
        .route("/audit/rights", AUDITORS, get(rights::all))
        .route("/audit/rights.csv", AUDITORS, get(rights::download))
        .route("/audit/check", AUDITORS, get(check::show))
}

/// Checks the role, and returns the UTC offset in minutes of the person's first office, or else of the region's.
async fn enter(signed: &SignedIn) -> PageResult<i32> {
    if let Some(office) = signed.me.works_in.first() {
        return Ok(office.utc_offset_minutes);
    }
    super::names::region_offset(&signed.visit).await
}

/// Renders the page of the tab at `path`.
fn frame(signed: &SignedIn, path: &str, content: Html) -> Html {
    let l = signed.l;
    let title =
        TABS.iter().find(|tab| tab.0 == path).map_or("", |(_, russian, english)| l.t(russian, english));
    let content = html! {
        h1 { (title) }
        nav.tabs.unprinted aria-label=(l.t("Аудит", "Audit")) {
            @for (own, russian, english) in TABS { a href=(own) aria-current=[(own == path).then_some("page")] { (l.t(russian, english)) } }
        }
        (content)
    };
    page::full(signed, title, content)
}

/// Reads the days in the fields `from` and `to`. Both are included, and an empty one leaves that side open.
fn period(l: Language, form: &Posted, offset_minutes: i32) -> PageResult<Option<v1::AuditPeriod>> {
    let midnight = |day: Date| {
        let at = Offset::from_seconds(offset_minutes * 60).ok()?.to_timestamp(day.at(0, 0, 0, 0)).ok()?;
        Some(prost_types::Timestamp { seconds: at.as_second(), nanos: 0 })
    };
    let end = |name: &str, shift: fn(Date) -> Option<Date>| match form.get(name).trim() {
        "" => Ok(None),
        text => time::parse_date(text).and_then(shift).and_then(midnight).map(Some).ok_or_else(|| {
            let text = l.t("Введите дату вида 22.12.2026", "Type a date such as 22.12.2026");
            PageError::new(l, text).with_field(name, text)
        }),
    };
    Ok(Some(v1::AuditPeriod { from: end("from", Some)?, to: end("to", |day| day.tomorrow().ok())? }))
}

/// Reads the number in the field `name`, which is `default` if the field is empty.
fn whole_number(l: Language, form: &Posted, name: &str, default: u32) -> PageResult<u32> {
    match form.get(name).trim() {
        "" => Ok(default),
        text => text.parse().map_err(|_| {
            let text = l.t("Введите целое число", "Type a whole number");
            PageError::new(l, text).with_field(name, text)
        }),
    }
}

/// Renders the text field `name` with the value that `form` has for it.
fn input(form: &Posted, name: &str, label: &str, hint: &str) -> Html {
    field(Field { name, label, hint, value: form.get(name), ..Field::default() })
}

fn principal_field(l: Language, form: &Posted) -> Html {
    let hint = l.t("Фамилия, имя для входа или portal/region", "A last name, a login or portal/region");
    input(form, "principal", l.t("Сотрудник или система", "Employee or system"), hint)
}

fn period_fields(l: Language, form: &Posted) -> Html {
    html! {
        (input(form, "from", l.t("С даты", "From"), l.t("ДД.ММ.ГГГГ", "DD.MM.YYYY")))
        (input(form, "to", l.t("По дату", "To"), l.t("включительно", "inclusive")))
    }
}

/// Renders a result, or the refusal of what was typed. The form stays on the page in both cases.
fn result_or_refusal(l: Language, result: PageResult<Html>) -> PageResult<Html> {
    match result.map_err(PageError::placed) {
        Err(error) if !error.fields.is_empty() => {
            Ok(html! { @for text in error.fields.values() { (note(l, false, text)) } })
        }
        other => other,
    }
}

fn warnings(l: Language, warnings: &[String]) -> Html {
    html! { @for text in warnings { (note(l, false, text)) } }
}

/// Returns an employee's name, or the kind and id of another caller.
fn caller(l: Language, principal: &str, name: &str) -> String {
    let (kind, id) = principal.split_once('/').unwrap_or(("", principal));
    let kind = match kind {
        _ if !name.is_empty() => return name.to_owned(),
        "operator" => l.t("Сотрудник", "Employee"),
        "web" => return l.t("Посетитель сайта без входа", "A visitor who is not signed in").to_owned(),
        "workstation" => l.t("Рабочее место", "Workstation"),
        "kiosk" => l.t("Терминал", "Kiosk"),
        "board" => l.t("Табло", "Board"),
        "portal" => l.t("Портал", "Portal"),
        "connector" => l.t("Программа обмена", "Connector"),
        "admin" => l.t("Сертификат администратора", "Administrator's certificate"),
        "auditor" => l.t("Сертификат аудитора", "Auditor's certificate"),
        "office" => l.t("Сервер офиса", "Office server"),
        "telephone" => l.t("Справочная по телефону", "Call centre"),
        _ if principal.is_empty() => return l.t("Неизвестный", "Unknown").to_owned(),
        _ => return principal.to_owned(),
    };
    format!("{kind} {id}")
}

/// Renders a link to everything that a caller did.
fn caller_link(l: Language, principal: &str, name: &str) -> Html {
    html! { a href=(url_with("/audit", &[("principal", principal)])) { (caller(l, principal, name)) } }
}

fn case_label(l: Language, case: &v1::AuditCase) -> String {
    match case.number.as_str() {
        "" => {
            let tail = case.case_id.get(case.case_id.len().saturating_sub(6)..).unwrap_or_default();
            format!("{} …{tail}", l.t("без номера", "no number"))
        }
        number => labels::number(number),
    }
}

/// Renders links to everyone who read each of the first `shown` cases.
fn case_links(l: Language, cases: &[v1::AuditCase], shown: usize) -> Html {
    html! {
        @for case in cases.iter().take(shown) {
            div { a.date href=(url_with("/audit", &[("case", &case.case_id)])) { (case_label(l, case)) } }
        }
        @if cases.len() > shown { div { (l.t("и ещё ", "and more: ")) (cases.len() - shown) } }
    }
}

/// Returns a CSV file. Its last rows are the warnings, and a note if it was `cut` at the size limit.
fn csv_file(
    l: Language,
    name: &str,
    mut rows: Vec<String>,
    mut warnings: Vec<String>,
    cut: bool,
) -> Response {
    warnings.sort();
    warnings.dedup();
    let too_long = l.t("Файл неполный: сократите период.", "The file is incomplete: shorten the period.");
    rows.extend(
        warnings.iter().map(String::as_str).chain(cut.then_some(too_long)).map(|text| Csv::Sheet.row([text])),
    );
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"okno-{name}.csv\"")),
    ];
    (headers, Csv::Sheet.file(rows)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_covers_whole_local_days() {
        let read = |query| period(Language::Russian, &serde_urlencoded::from_str(query).unwrap(), 7 * 60);
        let day = read("from=22.12.2026&to=22.12.2026").unwrap().unwrap();
        assert_eq!(time::moment(day.from.as_ref(), 0), "21.12.2026 17:00");
        assert_eq!(time::moment(day.to.as_ref(), 0), "22.12.2026 17:00");
        assert_eq!(read("from=+").unwrap(), Some(v1::AuditPeriod::default()));
        assert!(read("to=31.02.2026").unwrap_err().fields.contains_key("to"));
    }
}
