//! Renders and parses the queue settings form. Settings that the form does not display are left unchanged.

use super::{fields::letter, filter_box, queue_days};
use crate::{prelude::*, screens::names};
use okno_client::v1::{DayHours, PriorityCategory, QueueSettings, ServiceGroup, ServiceSlots};

/// A numeric queue setting: its API field name, its labels including the unit, and an accessor for its value.
struct NumericSetting {
    name: &'static str,
    ru: &'static str,
    en: &'static str,
    value_mut: fn(&mut QueueSettings) -> &mut Option<u32>,
}

macro_rules! numbers {
    ($($name:ident $(. $inner:ident)?: $ru:literal $en:literal;)+) => {
        [$(NumericSetting {
            name: concat!("settings.", stringify!($name) $(, ".", stringify!($inner))?),
            ru: $ru,
            en: $en,
            value_mut: |settings| &mut settings.$name$(.get_or_insert_default().$inner)?,
        }),+]
    };
}

const WAITING: [NumericSetting; 9] = numbers! {
    norm_minutes: "Норма ожидания, мин" "Target waiting time, min";
    fairness_minutes: "Льготники и записавшиеся обгоняют не больше чем на, мин" "Priority and bookings get ahead by at most, min";
    calls_before_no_show: "Вызовов, прежде чем отметить «не пришёл»" "Calls before a no-show";
    put_off_minutes_max: "Отложить талон не дольше чем на, мин" "Longest hold of a ticket, min";
    put_offs_max: "Сколько раз можно отложить один талон" "Times a ticket can be put on hold";
    break_minutes_max: "Перерыв у окна не дольше, мин" "Longest break at a window, min";
    unattended_grace_seconds: "Компьютер окна пропал: вызванный вернётся в очередь через, с" "If a window's computer is lost, its visitor rejoins the queue after, s";
    close_after_minutes: "После закрытия ещё принимаем, мин" "Visitors are served after closing for, min";
    kiosk_pause_seconds: "Пауза между одинаковыми талонами, секунд (0 — без паузы)" "A kiosk does not repeat a ticket within, s (0: it does)";
};

const BOOKING: [NumericSetting; 7] = numbers! {
    booking.step_minutes: "Шаг записи, мин" "Interval between slots, min";
    booking.walk_in_percent: "Время окон для посетителей без записи, %" "Share of the windows' time for walk-in visitors, %";
    booking.horizon_days: "Запись открыта вперёд на, дней" "Days that can be booked ahead";
    booking.early_minutes: "Отметиться можно заранее за, мин" "Check in before the slot, min";
    booking.late_minutes: "Опоздавшего ждём, мин" "The slot is kept for, min";
    booking.weight: "Преимущество по записи, % (100 — наибольшее)" "Head start of a booking, % of the most";
    booking.cancel_minutes: "Отменить запись можно не позже чем за, мин" "Cancel before the slot, min";
};

const DAYS: [(&str, &str); 7] = [
    ("Понедельник", "Monday"),
    ("Вторник", "Tuesday"),
    ("Среда", "Wednesday"),
    ("Четверг", "Thursday"),
    ("Пятница", "Friday"),
    ("Суббота", "Saturday"),
    ("Воскресенье", "Sunday"),
];

/// The number of blank table rows for new entries.
const BLANK_ROWS: usize = 2;

pub fn clock(minute: u32) -> String {
    format!("{}:{:02}", minute / 60, minute % 60)
}

/// Parses a time of day (`9`, `9:00`, `09.00` or `0900`) into minutes since midnight, up to 24:00.
pub fn parse_time(text: &str) -> Option<u32> {
    let (hours, minutes) = match text.split_once(|letter: char| !letter.is_ascii_digit()) {
        Some(parts) => parts,
        None if text.len() > 2 => text.split_at_checked(text.len() - 2)?,
        None => (text, "0"),
    };
    let (hours, minutes): (u32, u32) = (hours.parse().ok()?, minutes.parse().ok()?);
    hours.checked_mul(60)?.checked_add(minutes).filter(|total| minutes < 60 && *total <= 24 * 60)
}

/// Renders a text input for a table cell. Its row and column headers label it visually, and `words` is its
/// accessible name.
fn cell(name: &str, value: &str, words: &str) -> Html {
    html! { input name=(name) value=(value) aria-label=(words) autocomplete="off" spellcheck="false"; }
}

fn checkbox(name: &str, on: bool, words: &str) -> Html {
    html! { label { input type="checkbox" name=(name) value="1" checked[on]; (words) } }
}

/// Renders the form. The rarely changed tables are folded, unless the user has `searched` for services.
pub fn markup(
    l: Language,
    settings: &QueueSettings,
    services: &[&v1::ServiceSummary],
    searched: bool,
) -> Html {
    let mut settings = settings.clone();
    let booking = settings.booking.clone().unwrap_or_default();
    html! {
        section.panel {
            h2 { (l.t("Часы работы", "Opening hours")) }
            (checkbox("always", settings.hours.is_empty(), l.t("Круглосуточно, без выходных", "Always open")))
            (hours(l, &settings.hours))
            (queue_days::markup(l, &settings))
        }
        section.panel {
            h2 { (l.t("Ожидание и вызов", "Waiting and calling")) }
            (numbers(l, &WAITING, &mut settings))
            (checkbox("auto_call", settings.auto_call(), l.t("Свободное окно само получает следующего посетителя", "A free window calls the next visitor automatically")))
            (checkbox("rating_needs_code", settings.rating_needs_code(), l.t("Оценка на терминале — только с кодом с расписки", "A rating at the kiosk needs the receipt's code")))
        }
        section.panel {
            h2 { (l.t("Запись на время", "Booking")) }
            (checkbox("booking.enabled", booking.enabled(), l.t("Запись открыта", "Booking is open")))
            (checkbox("booking.by_windows", booking.by_windows(), l.t("Считать места по окнам, длительности услуги и перерывам", "Count the places by windows, the service's duration and breaks")))
            p { small { (l.t("Без этого на каждую услугу записывается один человек за раз, сколько бы ни было окон. Длительность услуги — это её шаг записи.", "Without this, each service takes one visitor at a time, however many windows there are. A service's duration is its interval.")) } }
            (numbers(l, &BOOKING, &mut settings))
            div.field {
                label for="settings.booking.breaks" { (l.t("Ежедневные перерывы", "Daily breaks")) }
                textarea id="settings.booking.breaks" name="settings.booking.breaks" autocomplete="off" rows="3" { (booking.breaks.join("\n")) }
                small { (l.t("По одному в строке: 13:00-14:00 для всех окон, 12:00-12:45 3 для окна 3", "One per line: 13:00-14:00 for all windows, 12:00-12:45 3 for window 3")) }
            }
            (checkbox("booking.late_joins_queue", booking.late_joins_queue(), l.t("Опоздавший получает обычный талон, а не отказ", "A late visitor gets an ordinary ticket instead of a refusal")))
        }
        details.panel {
            summary { (l.t("Льготные категории", "Categories with priority")) }
            (categories(l, &settings.categories))
        }
        details.panel open[searched] {
            summary { (l.t("Группы талонов и настройки услуг", "Ticket groups and settings of services")) }
            (groups(l, &settings, &booking, services))
        }
    }
}

fn numbers(l: Language, numbers: &[NumericSetting], settings: &mut QueueSettings) -> Html {
    html! {
        div.numbers { @for number in numbers {
            (field(Field { name: number.name, label: l.t(number.ru, number.en), value: &(number.value_mut)(settings).unwrap_or_default().to_string(), digits: true, ..Field::default() }))
        } }
    }
}

fn hours(l: Language, hours: &[DayHours]) -> Html {
    html! {
        table.tight {
            (columns(l, &[Column::Text("День", "Day"), Column::Text("Открывается", "Opens"), Column::Text("Закрывается", "Closes")]))
            tbody { @for (weekday, (ru, en)) in (1..).zip(DAYS) {
                @let day = hours.iter().find(|day| day.weekday == weekday);
                @let words = l.t(ru, en);
                tr {
                    th scope="row" { (words) }
                    td { input id={ "opens." (weekday) } name="opens" value=[day.map(|day| clock(day.opens_minute))] aria-label={ (words) ": " (l.t("открывается", "opens")) } autocomplete="off"; }
                    td { (cell("closes", &day.map_or_else(String::new, |day| clock(day.closes_minute)), &format!("{words}: {}", l.t("закрывается", "closes")))) }
                }
            } }
        }
        p { small { (l.t("Пустая строка — выходной", "An empty line is a day off")) } }
    }
}

fn categories(l: Language, categories: &[PriorityCategory]) -> Html {
    let spare = PriorityCategory::default();
    html! {
        table.tight {
            (columns(l, &[Column::Text("Категория", "Category"), Column::Text("Насколько раньше, %", "Head start, %")]))
            tbody { @for category in categories.iter().chain(std::iter::repeat_n(&spare, BLANK_ROWS)) {
                tr {
                    td { (cell("category", &category.code, l.t("Категория", "Category"))) }
                    td { (cell("weight", &if category.weight == 0 { String::new() } else { category.weight.to_string() }, l.t("Насколько раньше, %", "Head start, %"))) }
                }
            } }
        }
        p { small { (l.t("100 — на всё время, на которое можно обгонять. Чтобы убрать, сотрите строку", "100: by as much as anybody may get ahead. Clear a line to remove it")) } }
    }
}

fn groups(
    l: Language,
    settings: &QueueSettings,
    booking: &v1::BookingSettings,
    services: &[&v1::ServiceSummary],
) -> Html {
    let spare = ServiceGroup::default();
    let own = |code: &str| settings.groups.iter().find(|group| group.services.iter().any(|one| one == code));
    let step = |code: &str| booking.services.iter().find(|slots| slots.service == code);
    html! {
        table.tight {
            (columns(l, &[Column::Text("Буква", "Letter"), Column::Text("Название", "Name")]))
            tbody { @for group in settings.groups.iter().chain(std::iter::repeat_n(&spare, BLANK_ROWS)) {
                tr { td { (cell("letter", &group.letter, l.t("Буква группы", "Letter of the group"))) } td { (cell("name", &group.name, l.t("Название группы", "Name of the group"))) } }
            } }
        }
        h3 { (l.t("Услуги", "Services")) }
        p { small { (l.t("Пустая буква — как в каталоге, пустой шаг — общий", "An empty letter means the catalogue's, and an empty interval the common one")) } }
        (filter_box(l, "#services"))
        table {
            (columns(l, &[
                Column::Text("Услуга", "Service"), Column::Text("В каталоге", "Catalogue"), Column::Text("Буква здесь", "Letter here"),
                Column::Text("Шаг записи, мин", "Booking interval, min"),
            ]))
            tbody #services { @for service in services {
                @let name = names::clipped(names::title(service, l == Language::English), names::TITLE_MAX);
                tr {
                    th scope="row" { (name) input type="hidden" name="service" value=(service.code); }
                    td { (service.ticket_group) }
                    td { (cell("service.letter", own(&service.code).map_or("", |group| &group.letter), &format!("{name}: {}", l.t("буква", "letter")))) }
                    td { (cell("service.step", &step(&service.code).map_or_else(String::new, |slots| slots.step_minutes.to_string()), &format!("{name}: {}", l.t("шаг записи", "booking interval")))) }
                }
            } }
        }
    }
}

/// A parser for the submitted form that collects all validation errors.
struct FormParser<'a> {
    l: Language,
    fields: &'a Posted,
    invalid: PageError,
}

impl FormParser<'_> {
    fn invalid(&mut self, field: &str, label: String) {
        // Show only the first error for each field.
        self.invalid.fields.entry(field.to_owned()).or_insert(label);
    }

    fn number(&mut self, field: &str, text: &str) -> Option<u32> {
        let number = text.parse().ok();
        if number.is_none() {
            self.invalid(
                field,
                format!("{}: «{text}»", self.l.t("Нужно целое число", "A whole number is needed")),
            );
        }
        number
    }

    fn hours(&mut self) -> Vec<DayHours> {
        let (l, fields) = (self.l, self.fields);
        let mut hours = Vec::new();
        for ((weekday, (ru, en)), (opens, closes)) in
            (1..).zip(DAYS).zip(fields.all("opens").zip(fields.all("closes")))
        {
            match (parse_time(opens), parse_time(closes)) {
                _ if opens.is_empty() && closes.is_empty() => {}
                (Some(opens_minute), Some(closes_minute)) if opens_minute < closes_minute => {
                    hours.push(DayHours { weekday, opens_minute, closes_minute });
                }
                _ => {
                    let label = l.t(
                        "нужны часы вида 9:00 и 18:00, закрытие позже открытия",
                        "hours such as 9:00 and a later 18:00 are needed",
                    );
                    self.invalid(&format!("opens.{weekday}"), format!("{}: {label}", l.t(ru, en)));
                }
            }
        }
        if hours.is_empty() != fields.is_set("always") {
            let label =
                l.t("Либо часы по дням, либо «Круглосуточно»", "Either hours by day, or “Always open”");
            self.invalid("always", label.to_owned());
        }
        hours
    }

    fn categories(&mut self) -> Vec<PriorityCategory> {
        let fields = self.fields;
        let rows = fields.all("category").zip(fields.all("weight")).filter(|(code, _)| !code.is_empty());
        rows.filter_map(|(code, weight)| {
            Some(PriorityCategory { code: code.to_owned(), weight: self.number("weight", weight)? })
        })
        .collect()
    }

    /// Parses the ticket groups. Services that the form does not display remain in their previous groups.
    fn groups(&mut self, before: &[ServiceGroup]) -> Vec<ServiceGroup> {
        let fields = self.fields;
        let hidden = |letter: &str| {
            let group = before.iter().find(|group| group.letter == letter);
            let services = group.into_iter().flat_map(|group| &group.services);
            services.filter(|code| !fields.all("service").any(|shown| shown == *code)).cloned().collect()
        };
        let rows = fields.all("letter").zip(fields.all("name")).filter(|(letter, _)| !letter.is_empty());
        let mut groups: Vec<ServiceGroup> = rows
            .map(|(text, name)| (letter(text), name.to_owned()))
            .map(|(letter, name)| ServiceGroup { services: hidden(&letter), letter, name })
            .collect();
        for (service, text) in fields.all("service").zip(fields.all("service.letter")) {
            let letter = letter(text);
            let was_there = |group: &ServiceGroup| {
                group.letter == letter && group.services.iter().any(|one| one == service)
            };
            match groups.iter_mut().find(|group| group.letter == letter) {
                _ if letter.is_empty() => {}
                Some(group) => group.services.push(service.to_owned()),
                // The service's group was removed, so it falls back to the catalogue's prefix.
                None if before.iter().any(was_there) => {}
                None => {
                    let label = self
                        .l
                        .t("Сначала впишите группу в таблицу выше", "Add the group to the table above first");
                    self.invalid("letter", format!("{label}: «{letter}»"));
                }
            }
        }
        groups
    }

    fn slots(&mut self, before: &[ServiceSlots]) -> Vec<ServiceSlots> {
        let fields = self.fields;
        let hidden = before.iter().filter(|slots| !fields.all("service").any(|shown| shown == slots.service));
        let rows = fields.all("service").zip(fields.all("service.step")).filter(|(_, step)| !step.is_empty());
        let shown = rows.filter_map(|(service, step)| {
            Some(ServiceSlots {
                service: service.to_owned(),
                step_minutes: self.number("service.step", step)?,
            })
        });
        hidden.cloned().chain(shown).collect()
    }
}

/// Returns `settings` with the form's values applied, or an error that lists all invalid fields.
pub fn parse(l: Language, fields: &Posted, mut settings: QueueSettings) -> PageResult<QueueSettings> {
    let invalid = PageError::new(
        l,
        l.t("Ничего не сохранено: поправьте отмеченное", "Nothing was saved: correct the marked fields"),
    );
    let mut parse = FormParser { l, fields, invalid };
    for number in WAITING.iter().chain(&BOOKING) {
        if let Some(value) = parse.number(number.name, fields.get(number.name)) {
            *(number.value_mut)(&mut settings) = Some(value);
        }
    }
    settings.hours = parse.hours();
    settings.closed_days = queue_days::closed(fields, &mut parse.invalid);
    let days = queue_days::special(fields, &mut parse.invalid);
    // A setting that was absent stays so.
    settings.special_days =
        (!days.is_empty() || settings.special_days.is_some()).then_some(v1::SpecialDays { days });
    settings.categories = parse.categories();
    settings.groups = parse.groups(&settings.groups);
    settings.auto_call = Some(fields.is_set("auto_call"));
    settings.rating_needs_code = Some(fields.is_set("rating_needs_code"));
    let booking = settings.booking.get_or_insert_default();
    booking.enabled = Some(fields.is_set("booking.enabled"));
    booking.late_joins_queue = Some(fields.is_set("booking.late_joins_queue"));
    booking.by_windows = Some(fields.is_set("booking.by_windows"));
    let breaks = fields.get("settings.booking.breaks").lines().map(str::trim);
    booking.breaks = breaks.filter(|line| !line.is_empty()).map(str::to_owned).collect();
    booking.services = parse.slots(&booking.services);
    if parse.invalid.fields.is_empty() { Ok(settings) } else { Err(parse.invalid) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hours_are_taken_as_people_write_them() {
        for text in ["9", "9:00", "09.00", "0900", "9-00"] {
            assert_eq!(parse_time(text), Some(540), "{text}");
        }
        assert_eq!(
            (parse_time("24:00"), parse_time("24:01"), parse_time("9:75"), parse_time("утро")),
            (Some(1_440), None, None, None)
        );
        assert_eq!((parse_time("99999999:00"), parse_time("71582789:00")), (None, None));
        assert_eq!((clock(545), parse_time("")), ("9:05".to_owned(), None));
    }
}
