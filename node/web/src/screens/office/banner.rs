//! The banner above every staff page that describes the office's link status in plain language.
//!
//! Its counters change constantly, so screen readers are notified only when the office goes offline or comes
//! back online.

use super::tasks;
use crate::{
    office::{OfficeNews, millis},
    ui::{Language, counted, time},
    visit::Signed,
};
use maud::{Markup, html};
use prost_types::Timestamp;

const DAY_MS: i64 = 24 * 3_600_000;
/// How long an office server may work offline, followed by the time after which the banner warns of this
/// limit.
const ALONE_MAX_MS: i64 = 10 * DAY_MS;
const WARN_AFTER_MS: i64 = 7 * DAY_MS;
/// The number of remaining case numbers below which the banner warns. It is less than a large office uses in
/// a day.
const NUMBERS_FEW: u64 = 300;

/// The office server status that a page displays.
#[derive(Default)]
pub struct Notice {
    /// The banner's HTML, which is the content of `#line`.
    pub shown: Markup,
    /// The text announced to screen readers when it changes. It is empty during normal operation.
    pub said: &'static str,
    /// The number of the office's open tasks.
    pub tasks: u64,
}

impl Notice {
    /// Builds the banner without calling the cluster. A node takes the status from the office's shared queue
    /// state, which exists once one of its pages is open.
    pub fn of(signed: &Signed) -> Self {
        let (l, app) = (signed.l, &signed.visit.app);
        let officer = signed.is("officer") || signed.is("head");
        let own = signed.office().ok().filter(|_| officer);
        if let Some(news) = app.settings.news() {
            let here = signed.me.works_in.iter().find(|office| office.code == news.office);
            let tasks = if officer && here.is_some() { news.tasks } else { 0 };
            let offset = here.map(|office| office.utc_offset_minutes);
            return at_machine(l, &OfficeNews { tasks, ..news }, offset);
        }
        let Some((office, machines)) = own.and_then(|own| Some((own, app.halls.machines(&own.code)?))) else {
            return Self::default();
        };
        let tasks = machines.tasks_open.into();
        let Some(since_ms) = time::millis(machines.alone_since.as_ref()) else {
            return Self { tasks, ..Self::default() };
        };
        let said = l.t("Офис работает без связи", "The office works alone");
        let shown = html! {
            p data-line="elsewhere" {
                strong { (said) (since(l, since_ms, time::now_ms(), office.utc_offset_minutes)) "." } " "
                (l.t(
                    "Очередь ведёт офисный сервер: откройте страницы по его адресу. Здесь не видно, что офис сделал с тех пор.",
                    "Its own machine keeps the queue: open the pages there. What the office has done since is not seen here.",
                ))
                @if signed.is("head") { " " a href="/head/machine" { (l.t("Если сервер неисправен", "If the machine is dead")) } }
            }
        };
        Self { shown, said, tasks }
    }

    /// Renders the content of `#task-count`. The surrounding link is hidden while this is empty.
    pub fn count(&self) -> Markup {
        html! { @if self.tasks > 0 { (self.tasks) } }
    }
}

/// Returns a heading and advice if the office server has stopped serving, because it was retired or has been
/// offline too long.
pub(super) fn stopped(l: Language, news: &OfficeNews) -> Option<(&'static str, &'static str)> {
    if news.fenced {
        return Some((
            l.t("Этот офисный сервер отключён от системы", "This office machine was given up"),
            l.t(
                "Работайте по адресу центра и сообщите администратору. Сервер не стирайте: на нём могут быть неотправленные дела.",
                "Work at the centre's address, and tell an administrator. Do not wipe the machine: it may hold cases that were not sent.",
            ),
        ));
    }
    news.too_long.then_some((
        l.t("Связи нет больше десяти дней: приём остановлен", "No line for over ten days: work has stopped"),
        l.t(
            "Всё принятое сохранено и отправится, когда появится связь. Сообщите администратору.",
            "All that was taken in is kept, and is sent when the line is back. Tell an administrator.",
        ),
    ))
}

/// Builds the banner on an office server. `offset` is the office's UTC offset in minutes. If it is `None`, no
/// times are displayed.
fn at_machine(l: Language, news: &OfficeNews, offset: Option<i32>) -> Notice {
    if let Some((said, what)) = stopped(l, news) {
        let shown = html! { p.urgent data-line="stopped" { strong { (said) "." } " " (what) } };
        return Notice { shown, said, tasks: 0 };
    }
    let now_ms = news.now.map_or_else(time::now_ms, millis);
    let alone_ms = news.alone_since.map(millis);
    let alone = l.t("Работаем без связи", "Works alone");
    let shown = html! {
        @if let Some(alone_ms) = alone_ms {
            @if news.line_up {
                p.sending data-line="sending" {
                    strong { (l.t("Связь есть, отправляем", "The line is back, sending")) @if news.things > 0 { ": " (news.things) } "." }
                    " " (files(l, news.files))
                }
            } @else {
                p data-line="alone" {
                    strong {
                        (alone) @if let Some(offset) = offset { (since(l, alone_ms, now_ms, offset)) }
                        @if news.things > 0 { ", " (things(l, news.things)) } "."
                    }
                    " " (files(l, news.files))
                    @if news.numbers > 0 { " " (l.t("Приём идёт как обычно, всё отправится само.", "Work goes on as usual; all is sent by itself.")) }
                }
                @if let Some(offset) = offset.filter(|_| now_ms - alone_ms >= WARN_AFTER_MS) {
                    p.urgent data-line="ending" {
                        (l.t("Без связи можно работать десять дней: до ", "An office works alone for ten days: until "))
                        (time::moment(Some(&moment(alone_ms + ALONE_MAX_MS)), offset))
                        (l.t(". Сообщите администратору.", ". Tell an administrator."))
                    }
                }
            }
            @if news.numbers < NUMBERS_FEW { p.urgent data-line="numbers" { (numbers(l, news.numbers)) } }
        } @else {
            @if news.files > 0 {
                p.sending data-line="files" { (l.t("Связь есть. ", "The line is back. ")) (files(l, news.files)) }
            }
            @if news.tasks > 0 {
                p.sending data-line="tasks" {
                    (l.t("После работы без связи нужно разобрать: ", "To be looked at after working alone: "))
                    a href=(crate::screens::address(tasks::PATH, &[("office", &news.office)])) {
                        (plural(l, news.tasks, ["расхождение", "расхождения", "расхождений"], "task"))
                    }
                }
            }
        }
    };
    Notice { shown, said: if alone_ms.is_some() { alone } else { "" }, tasks: news.tasks }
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

fn things(l: Language, count: u64) -> String {
    match l {
        Language::Russian if count % 10 == 1 && count % 100 != 11 => format!("ждёт отправки: {count}"),
        Language::Russian => format!("ждут отправки: {count}"),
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
        let words = "Номера дел закончились: дело принимается и срок идёт, но расписку не напечатать. Номер и расписка будут, когда появится связь. Сообщите администратору.";
        return l
            .t(words, "No case numbers are left: a case is accepted and its term runs, but no receipt can be printed. Number and receipt come when the line is back. Tell an administrator.")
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
    fn alone(hours: u64) -> OfficeNews {
        let since = SystemTime::UNIX_EPOCH + Duration::from_secs(1_798_000_000);
        let now = Some(since + Duration::from_secs(hours * 3_600));
        OfficeNews { alone_since: Some(since), now, things: 17, numbers: 5_000, ..OfficeNews::default() }
    }

    fn shown(news: &OfficeNews) -> String {
        at_machine(Language::Russian, news, Some(420)).shown.into_string()
    }

    #[test]
    fn the_notice_says_how_the_line_is() {
        let linked = OfficeNews { alone_since: None, line_up: true, things: 0, ..alone(2) };
        assert_eq!(shown(&linked), "");
        for (news, words) in [
            (alone(2), "Работаем без связи с 11:26, ждут отправки: 17."),
            (OfficeNews { things: 21, ..alone(13) }, "с 23.12.2026 11:26, ждёт отправки: 21."),
            (OfficeNews { things: 0, ..alone(2) }, "с 11:26."),
            (OfficeNews { line_up: true, ..alone(2) }, "Связь есть, отправляем: 17."),
            (OfficeNews { numbers: 42, ..alone(2) }, "Номеров хватит на 42 дела."),
            (OfficeNews { numbers: 0, ..alone(2) }, "Номера дел закончились"),
            (alone(8 * 24), "до 02.01.2027 11:26"),
            (OfficeNews { too_long: true, ..alone(241) }, "приём остановлен"),
            (OfficeNews { fenced: true, ..linked.clone() }, "отключён от системы"),
            (OfficeNews { files: 3, ..linked.clone() }, "3 файла."),
            (OfficeNews { tasks: 5, ..linked.clone() }, "5 расхождений</a>"),
        ] {
            assert!(shown(&news).contains(words), "{words}: {}", shown(&news));
        }
        assert!(!shown(&alone(2)).contains("urgent"));
        assert!(!shown(&OfficeNews { numbers: 0, ..alone(2) }).contains("как обычно"));
        let english = at_machine(Language::English, &alone(2), Some(420)).shown.into_string();
        assert!(english.contains("Works alone since 11:26, 17 things to send."), "{english}");
    }

    #[test]
    fn screen_readers_are_not_told_figures() {
        let said = |news: &OfficeNews| at_machine(Language::Russian, news, Some(420)).said;
        assert!(!said(&alone(1)).is_empty());
        assert_eq!(said(&alone(1)), said(&OfficeNews { things: 18, files: 2, line_up: true, ..alone(3) }));
    }
}
