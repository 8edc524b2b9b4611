//! The banner above every staff page that describes the office's link status in plain language.
//!
//! Its counters change constantly, so screen readers are notified only when the office goes offline or comes
//! back online.

use super::tasks;
use crate::{
    office::{OfficeClock, OfficeStatus, millis},
    prelude::*,
    ui::counted,
};
use okno_application::limits::OFFLINE_MAX_MS;
use prost_types::Timestamp;

const DAY_MS: i64 = 24 * 3_600_000;
/// The offline time after which the banner warns of the limit.
const WARN_AFTER_MS: i64 = 7 * DAY_MS;
/// The number of remaining case numbers below which the banner warns. It is less than a large office uses in
/// a day.
const NUMBERS_LOW: u64 = 300;

/// The office server status that a page displays.
#[derive(Default)]
pub struct LinkBanner {
    /// The banner's HTML, which is the content of `#line`.
    pub markup: Html,
    /// The text announced to screen readers when it changes. It is empty during normal operation.
    pub announcement: &'static str,
    /// The number of the office's open tasks.
    pub tasks: u64,
}

impl LinkBanner {
    /// Builds the banner without calling the cluster. A node takes the status from the office's shared queue
    /// state, which exists once one of its pages is open.
    pub fn of(signed: &SignedIn) -> Self {
        let (l, app) = (signed.l, &signed.visit.app);
        let officer = signed.is_among(CLERKS);
        let own = signed.office().ok().filter(|_| officer);
        if let Some(status) = app.settings.status() {
            let here = signed.me.works_in.iter().find(|office| office.code == status.office);
            let tasks = if officer && here.is_some() { status.tasks } else { 0 };
            let offset = here.map(|office| office.utc_offset_minutes);
            return on_office_server(l, &OfficeStatus { tasks, ..status }, offset);
        }
        let Some((office, servers)) = own.and_then(|own| Some((own, app.halls.servers(&own.code)?))) else {
            return Self::default();
        };
        let tasks = servers.tasks_open.into();
        let Some(since_ms) = time::millis(servers.alone_since.as_ref()) else {
            return Self { tasks, ..Self::default() };
        };
        let announcement = l.t("Офис работает без связи", "The office works alone");
        let markup = html! {
            p data-line="elsewhere" {
                strong { (announcement) (since(l, since_ms, time::now_ms(), office.utc_offset_minutes)) "." } " "
                (l.t(
                    "Очередь ведёт офисный сервер: откройте страницы по его адресу. Здесь не видно, что офис сделал с тех пор.",
                    "Its own machine keeps the queue: open the pages there. What the office has done since is not seen here.",
                ))
                @if signed.is(Role::Head) { " " a href="/head/machine" { (l.t("Если сервер неисправен", "If the machine is dead")) } }
            }
        };
        Self { markup, announcement, tasks }
    }

    /// Renders the content of `#task-count`. The surrounding link is hidden while this is empty.
    pub fn count(&self) -> Html {
        html! { @if self.tasks > 0 { (self.tasks) } }
    }
}

/// Returns a heading and advice if the office server has stopped serving, because it was retired or has been
/// offline too long.
pub(super) fn stopped(l: Language, status: &OfficeStatus) -> Option<(&'static str, &'static str)> {
    if status.fenced {
        return Some((
            l.t("Этот офисный сервер отключён от системы", "This office machine was given up"),
            l.t(
                "Работайте по адресу центра и сообщите администратору. Сервер не стирайте: на нём могут быть неотправленные дела.",
                "Work at the centre's address, and tell an administrator. Do not wipe the machine: it may hold cases that were not sent.",
            ),
        ));
    }
    status.offline_too_long.then_some((
        l.t("Связи нет больше десяти дней: приём остановлен", "No line for over ten days: work has stopped"),
        l.t(
            "Всё принятое сохранено и отправится, когда появится связь. Сообщите администратору.",
            "All that was taken in is kept, and is sent when the line is back. Tell an administrator.",
        ),
    ))
}

/// Builds the banner on an office server. `offset` is the office's UTC offset in minutes. If it is `None`, no
/// times are displayed.
fn on_office_server(l: Language, status: &OfficeStatus, offset: Option<i32>) -> LinkBanner {
    if let Some((announcement, what)) = stopped(l, status) {
        let markup = html! { p.urgent data-line="stopped" { strong { (announcement) "." } " " (what) } };
        return LinkBanner { markup, announcement, tasks: 0 };
    }
    let now_ms = status.now.map_or_else(time::now_ms, millis);
    let offline_ms = status.offline_since.map(millis);
    let offline = l.t("Работаем без связи", "Works alone");
    let markup = html! {
        (clock(l, status, offset.map(|offset| time::moment(Some(&moment(now_ms)), offset))))
        @if let Some(offline_ms) = offline_ms {
            @if status.link_up {
                p.sending data-line="sending" {
                    strong { (l.t("Связь есть, отправляем", "The line is back, sending")) @if status.pending_actions > 0 { ": " (status.pending_actions) } "." }
                    " " (files(l, status.files))
                }
            } @else {
                p data-line="alone" {
                    strong {
                        (offline) @if let Some(offset) = offset { (since(l, offline_ms, now_ms, offset)) }
                        @if status.pending_actions > 0 { ", " (pending_text(l, status.pending_actions)) } "."
                    }
                    " " (files(l, status.files))
                    @if status.numbers > 0 { " " (l.t("Приём идёт как обычно, всё отправится само.", "Work goes on as usual; all is sent by itself.")) }
                }
                @if let Some(offset) = offset.filter(|_| now_ms - offline_ms >= WARN_AFTER_MS) {
                    p.urgent data-line="ending" {
                        (l.t("Без связи можно работать десять дней: до ", "An office works alone for ten days: until "))
                        (time::moment(Some(&moment(offline_ms + OFFLINE_MAX_MS)), offset))
                        (l.t(". Сообщите администратору.", ". Tell an administrator."))
                    }
                }
            }
            @if status.numbers < NUMBERS_LOW { p.urgent data-line="numbers" { (numbers(l, status.numbers)) } }
        } @else {
            @if status.files > 0 {
                p.sending data-line="files" { (l.t("Связь есть. ", "The line is back. ")) (files(l, status.files)) }
            }
            @if status.tasks > 0 {
                p.sending data-line="tasks" {
                    (l.t("После работы без связи нужно разобрать: ", "To be looked at after working alone: "))
                    a href=(crate::screens::url_with(tasks::PATH, &[("office", &status.office)])) {
                        (plural(l, status.tasks, ["расхождение", "расхождения", "расхождений"], "task"))
                    }
                }
            }
        }
    };
    LinkBanner { markup, announcement: if offline_ms.is_some() { offline } else { "" }, tasks: status.tasks }
}

/// Renders the warning about the server's clock. `now` is the date and time that it puts on papers.
fn clock(l: Language, status: &OfficeStatus, now: Option<String>) -> Html {
    let (what, advice) = match status.clock {
        OfficeClock::Right => return html! {},
        // With the link, the cluster confirms the time in a moment.
        OfficeClock::Unconfirmed | OfficeClock::Lost if status.offline_since.is_none() => return html! {},
        OfficeClock::Ignored => (
            l.t("Часы офисного сервера сбились.", "The office server's clock is wrong."),
            l.t(
                "Программа им не следует. Если эта дата верна, работайте как обычно. Сообщите администратору.",
                "The program does not follow it. If this date is right, work as usual. Tell an administrator.",
            ),
        ),
        OfficeClock::Unconfirmed => (
            l.t("Сервер включили без связи: проверьте дату.", "The server started without the line: check the date."),
            l.t(
                "Если она неверна, не принимайте документы и позвоните администратору.",
                "If it is wrong, accept no documents and call an administrator.",
            ),
        ),
        OfficeClock::Lost => (
            l.t("Сервер не знает, какое сегодня число.", "The server does not know today's date."),
            l.t(
                "Если эта дата неверна, не принимайте документы. Попросите администратора выставить часы сервера.",
                "If this date is wrong, accept no documents. Ask an administrator to set the server's clock.",
            ),
        ),
    };
    html! {
        p.urgent[status.clock != OfficeClock::Unconfirmed] data-line="clock" {
            strong { (what) } " "
            @if let Some(now) = now { (l.t("В расписках будет: ", "Receipts will say: ")) (now) ". " }
            (advice)
        }
    }
}

fn moment(ms: i64) -> Timestamp {
    Timestamp { seconds: ms.div_euclid(1_000), nanos: 0 }
}

/// Formats the start of the offline period: ` с 10:42`, or ` с 21.12.2026 10:42` if that was not today.
fn since(l: Language, since_ms: i64, now_ms: i64, offset: i32) -> String {
    let (since, now) = (moment(since_ms), moment(now_ms));
    let today = time::date(Some(&since), offset) == time::date(Some(&now), offset);
    let at = if today { time::clock(Some(&since), offset) } else { time::moment(Some(&since), offset) };
    format!("{}{at}", l.t(" с ", " since "))
}

fn plural(l: Language, count: u64, russian: [&str; 3], english: &str) -> String {
    match l {
        Language::Russian => counted(count, russian),
        Language::English => format!("{count} {english}{}", if count == 1 { "" } else { "s" }),
    }
}

fn pending_text(l: Language, count: u64) -> String {
    match l {
        Language::Russian => {
            format!("{} отправки: {count}", okno_text::plural(count, ["ждёт", "ждут", "ждут"]))
        }
        Language::English => format!("{} to send", plural(l, count, [""; 3], "thing")),
    }
}

fn files(l: Language, count: u64) -> String {
    if count == 0 {
        return String::new();
    }
    let files = plural(l, count, ["файл", "файла", "файлов"], "file");
    format!("{}{files}.", l.t("Ещё не отправлены сканы и бланки: ", "Scans and forms still to go: "))
}

fn numbers(l: Language, count: u64) -> String {
    if count == 0 {
        let russian = "Номера дел закончились: дело принимается и срок идёт, но расписку не напечатать. Номер и расписка будут, когда появится связь. Сообщите администратору.";
        return l
            .t(russian, "No case numbers are left: a case is accepted and its term runs, but no receipt can be printed. Number and receipt come when the line is back. Tell an administrator.")
            .to_owned();
    }
    let left = plural(l, count, ["дело", "дела", "дел"], "case");
    format!(
        "{}{left}{}",
        l.t("Номеров хватит на ", "Numbers are left for "),
        l.t(". Сообщите администратору.", ". Tell an administrator.")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, SystemTime};

    /// Returns the status of an office that went offline on 23.12.2026 at 11:26 Kemerovo time, `hours` ago.
    fn offline(hours: u64) -> OfficeStatus {
        let since = SystemTime::UNIX_EPOCH + Duration::from_secs(1_798_000_000);
        let now = Some(since + Duration::from_secs(hours * 3_600));
        OfficeStatus {
            offline_since: Some(since),
            now,
            pending_actions: 17,
            numbers: 5_000,
            ..OfficeStatus::default()
        }
    }

    fn markup(status: &OfficeStatus) -> String {
        on_office_server(Language::Russian, status, Some(420)).markup.into_string()
    }

    #[test]
    fn the_banner_shows_the_link_state() {
        let linked = OfficeStatus { offline_since: None, link_up: true, pending_actions: 0, ..offline(2) };
        assert_eq!(markup(&linked), "");
        for (status, russian) in [
            (offline(2), "Работаем без связи с 11:26, ждут отправки: 17."),
            (OfficeStatus { pending_actions: 21, ..offline(13) }, "с 23.12.2026 11:26, ждёт отправки: 21."),
            (OfficeStatus { pending_actions: 0, ..offline(2) }, "с 11:26."),
            (OfficeStatus { link_up: true, ..offline(2) }, "Связь есть, отправляем: 17."),
            (OfficeStatus { numbers: 42, ..offline(2) }, "Номеров хватит на 42 дела."),
            (OfficeStatus { numbers: 0, ..offline(2) }, "Номера дел закончились"),
            (OfficeStatus { clock: OfficeClock::Ignored, ..linked.clone() }, "сбились"),
            (
                OfficeStatus { clock: OfficeClock::Unconfirmed, ..offline(2) },
                "В расписках будет: 23.12.2026 13:26.",
            ),
            (OfficeStatus { clock: OfficeClock::Lost, ..offline(2) }, "не знает, какое сегодня число"),
            (offline(8 * 24), "до 02.01.2027 11:26"),
            (OfficeStatus { offline_too_long: true, ..offline(241) }, "приём остановлен"),
            (OfficeStatus { fenced: true, ..linked.clone() }, "отключён от системы"),
            (OfficeStatus { files: 3, ..linked.clone() }, "3 файла."),
            (OfficeStatus { tasks: 5, ..linked.clone() }, "5 расхождений</a>"),
        ] {
            assert!(markup(&status).contains(russian), "{russian}: {}", markup(&status));
        }
        assert!(!markup(&offline(2)).contains("urgent"));
        assert!(!markup(&OfficeStatus { numbers: 0, ..offline(2) }).contains("как обычно"));
        let english = on_office_server(Language::English, &offline(2), Some(420)).markup.into_string();
        assert!(english.contains("Works alone since 11:26, 17 things to send."), "{english}");
    }

    #[test]
    fn screen_readers_are_not_sent_changing_counts() {
        let announcement =
            |status: &OfficeStatus| on_office_server(Language::Russian, status, Some(420)).announcement;
        assert!(!announcement(&offline(1)).is_empty());
        assert_eq!(
            announcement(&offline(1)),
            announcement(&OfficeStatus { pending_actions: 18, files: 2, link_up: true, ..offline(3) })
        );
    }
}
