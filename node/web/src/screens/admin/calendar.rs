//! The form of a year's production calendar. It leads to the preview of a catalogue load.

use super::{
    catalogue,
    records::{self, date, table},
};
use crate::{prelude::*, screens::directory};
use std::collections::BTreeSet;

pub fn routes() -> Pages {
    Pages::new().route("/admin/calendar", ADMINS, get_post(show, check))
}

#[derive(Deserialize)]
struct Which {
    year: Option<u16>,
    #[serde(default)]
    region: String,
}

impl Which {
    fn year(&self) -> i32 {
        self.year.map_or(time::today(0).year().into(), i32::from)
    }
}

fn address(year: i32, region: &str) -> String {
    url_with("/admin/calendar", &[("year", &year.to_string()), ("region", region)])
}

/// A list whose rows have two fields. They are posted as `holidays.0.date`, `holidays.0.name`, and so on.
struct List {
    name: &'static str,
    columns: [&'static str; 2],
    /// The number of empty rows that the form offers.
    spare: usize,
}

const HOLIDAYS: List = List { name: "holidays", columns: ["date", "name"], spare: 4 };
const MOVED: List = List { name: "moved", columns: ["from", "to"], spare: 10 };

impl List {
    fn names(&self, row: usize) -> [String; 2] {
        self.columns.map(|column| format!("{}.{row}.{column}", self.name))
    }

    fn render(&self, labels: [&str; 2], rows: impl Iterator<Item = [String; 2]>) -> Html {
        let rows = rows.chain(std::iter::repeat_n(<[String; 2]>::default(), self.spare));
        html! { @for (n, values) in rows.enumerate() { div.row {
            @for ((name, label), value) in self.names(n).iter().zip(labels).zip(&values) {
                (field(Field { name, label, value, ..Field::default() }))
            }
        } } }
    }

    /// Returns the field names of each posted row that is not empty. Refuses a row that is half filled.
    fn filled(&self, l: Language, posted: &Posted) -> PageResult<Vec<[String; 2]>> {
        let sent = (0..).map(|n| self.names(n)).take_while(|names| names.iter().any(|name| posted.has(name)));
        let rows = Vec::from_iter(sent.filter(|names| names.iter().any(|name| posted.is_set(name))));
        if let Some(empty) = rows.iter().flatten().find(|name| !posted.is_set(name)) {
            let text = l.t("Заполните это поле или очистите строку", "Fill in this field, or clear the row");
            return Err(PageError::new(l, "").with_field(empty, text));
        }
        Ok(rows)
    }
}

fn fields(l: Language, region: &str, own: &v1::Calendar) -> Html {
    let working_days = if own.working_days > 0 { own.working_days.to_string() } else { String::new() };
    let short_days = Vec::from_iter(own.short_days.iter().map(|day| time::day(day))).join(", ");
    let act = own.source.as_ref().map_or("", |source| &source.act);
    let holidays = own.holidays.iter().map(|one| [time::day(&one.date), one.name.clone()]);
    let moved = own.moved.iter().map(|one| [time::day(&one.from), time::day(&one.to)]);
    html! {
        @if region.is_empty() {
            (field(Field {
                name: "working_days",
                label: l.t("Рабочих дней в году", "Working days in the year"),
                value: &working_days,
                hint: l.t("Из опубликованного календаря: по этому числу проверятся переносы", "From the published calendar: the moves are checked against it"),
                required: true,
                digits: true,
                ..Field::default()
            }))
        }
        (field(Field { name: "short_days", label: l.t("Сокращённые дни", "Short days"), value: &short_days, hint: l.t("Через запятую", "Separated by commas"), ..Field::default() }))
        (field(Field {
            name: "provisional",
            label: l.t("Почему календарь предварительный", "Why the calendar is provisional"),
            value: &own.provisional,
            hint: l.t("Пусто, если постановление вышло. Этот текст увидят рядом со сроками", "Empty once the decree is out. Deadlines show this text"),
            ..Field::default()
        }))
        (field(Field { name: "act", label: l.t("Постановление или закон", "The decree or law"), value: act, ..Field::default() }))
        div.halves {
            fieldset.rows {
                legend { (l.t("Нерабочие праздничные дни", "Public holidays")) }
                (HOLIDAYS.render([l.t("День", "Day"), l.t("Праздник", "Holiday")], holidays))
            }
            fieldset.rows {
                legend { (l.t("Переносы выходных", "Moved days off")) }
                (MOVED.render([l.t("С выходного", "From the day off"), l.t("На день", "To the day")], moved))
                small { (l.t("Впишите и переносы с праздников, выпавших на субботу или воскресенье.", "Also enter the moves from holidays that fall on a weekend.")) }
            }
        }
    }
}

/// Returns the stored calendar with the posted days. It keeps its source.
fn read(l: Language, region: &str, posted: &Posted, stored: &v1::Calendar) -> PageResult<v1::Calendar> {
    let mut own = v1::Calendar {
        short_days: posted.days(l, "short_days")?,
        provisional: posted.text("provisional"),
        holidays: Vec::new(),
        moved: Vec::new(),
        ..stored.clone()
    };
    if region.is_empty() {
        posted.required(l, "working_days")?;
        own.working_days = posted.typed_number(l, "working_days")?.unwrap_or_default();
    }
    for [date, name] in HOLIDAYS.filled(l, posted)? {
        own.holidays.push(v1::Holiday { date: posted.day(l, &date)?, name: posted.text(&name) });
    }
    for [from, to] in MOVED.filled(l, posted)? {
        own.moved.push(v1::MovedDay { from: posted.day(l, &from)?, to: posted.day(l, &to)? });
    }
    Ok(own)
}

async fn show(admin: SignedIn, Query(which): Query<Which>) -> PageResult<Html> {
    let (l, year, region) = (admin.l, which.year(), which.region.as_str());
    let stored = catalogue::calendar(&admin, year, region).await?;
    let mut own = stored.clone().unwrap_or_default();
    if stored.is_none() {
        own.holidays = catalogue::calendar(&admin, year - 1, region).await?.unwrap_or_default().holidays;
        own.holidays.iter_mut().for_each(|day| day.date.replace_range(..4, &year.to_string()));
    }
    let offices = directory::all_offices(&admin).await?;
    let regions = BTreeSet::from_iter(offices.iter().map(|office| office.region.as_str()).chain([""]));
    let this_year = i32::from(time::today(0).year());
    let title = format!("{} {year}", l.t("Производственный календарь", "Production calendar"));
    let form = html! {
        form method="post" action=(address(year, region)) data-keep {
            (request())
            input type="hidden" name="seen" value=(super::record_digest(&stored.clone().unwrap_or_default()));
            (fields(l, region, &own))
            div.save { button { (l.t("Показать изменения", "Show the changes")) } }
        }
    };
    let content = html! {
        h1 { (title) }
        nav.choices aria-label=(l.t("Календари", "Calendars")) { @for other in this_year..this_year + 3 { @for code in &regions {
            a href=(address(other, code)) aria-current=[((other, *code) == (year, region)).then_some("page")] {
                (other) @if code.is_empty() { (l.t(", Россия", ", Russia")) } @else { (l.t(", регион ", ", region ")) (code) }
            }
        } } }
        @if stored.is_none() { (note(l, false, l.t("Этого календаря ещё нет. Праздники подставлены из прошлого года, если он внесён.", "This calendar does not exist yet. Any holidays are those of the year before."))) }
        @if !region.is_empty() { p { (l.t("Здесь только то, что регион добавляет к календарю России. Такой календарь затем нужен на каждый год.", "This has only what the region adds to Russia's calendar. Every year then needs one.")) } }
        div.panel { (form) }
    };
    Ok(admin.page(&title, content))
}

async fn check(admin: SignedIn, Query(which): Query<Which>, posted: Posted) -> PageResult<Html> {
    let (l, year, region) = (admin.l, which.year(), which.region.as_str());
    let stored = catalogue::calendar(&admin, year, region).await?.unwrap_or_default();
    let own = read(l, region, &posted, &stored)?;
    let typed =
        v1::Source { act: posted.text("act"), checked_on: time::today(0).to_string(), ..Default::default() };
    super::check_unchanged(l, &posted, &stored, &own)?;
    // An earlier verification does not cover changed days.
    let act = own.source.clone().filter(|known| known.act == typed.act && own == stored).unwrap_or(typed);
    let holiday = |one: v1::Holiday| table([("date", date(&one.date)), ("name", one.name.into())]);
    let moved = |one: v1::MovedDay| table([("from", date(&one.from)), ("to", date(&one.to))]);
    let act = table([
        ("act", act.act.into()),
        ("clause", act.clause.into()),
        ("checked", date(&act.checked_on)),
        ("against", act.against.into()),
        ("verified", act.verified.into()),
    ]);
    let record = table([
        ("year", year.into()),
        ("region", region.into()),
        ("working_days", if region.is_empty() { own.working_days.into() } else { "".into() }),
        ("provisional", own.provisional.into()),
        ("holidays", Vec::from_iter(own.holidays.into_iter().map(holiday)).into()),
        ("moved", Vec::from_iter(own.moved.into_iter().map(moved)).into()),
        ("short", Vec::from_iter(own.short_days.iter().map(|day| date(day))).into()),
        ("source", act),
    ]);
    catalogue::preview(&admin, vec![records::file("calendar", record)]).await.map_err(records::placed)
}
