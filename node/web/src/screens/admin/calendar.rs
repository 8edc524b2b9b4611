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

fn holidays(l: Language) -> Inputs<v1::Holiday> {
    inputs!(
        l,
        v1::Holiday {
            date: Control::Day.label("День", "Day"),
            name: Control::Line.label("Праздник", "Holiday")
        }
    )
}

fn moves(l: Language) -> Inputs<v1::MovedDay> {
    inputs!(
        l,
        v1::MovedDay {
            from: Control::Day.label("С выходного", "From the day off"),
            to: Control::Day.label("На день", "To the day")
        }
    )
}

fn days(l: Language, region: &str) -> Inputs<v1::Calendar> {
    inputs! { l, v1::Calendar {
        working_days: Control::Digits.label("Рабочих дней в году", "Working days in the year")
            .hint("Из опубликованного календаря: по этому числу проверятся переносы", "From the published calendar: the moves are checked against it")
            .required().only_if(region.is_empty()),
        short_days: Control::Days.label("Сокращённые дни", "Short days").hint("Через запятую", "Between commas"),
        provisional: Control::Line.label("Почему календарь предварительный", "Why the calendar is provisional")
            .hint("Пусто, если постановление вышло. Этот текст увидят рядом со сроками", "Empty once the decree is out. Deadlines show this text"),
    } }
}

fn source(l: Language) -> Inputs<v1::Source> {
    inputs! { l, v1::Source { act: Control::Line.label("Постановление или закон", "The decree or law") } }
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
    let rest = html! {
        input type="hidden" name="seen" value=(super::record_digest(&stored.clone().unwrap_or_default()));
        (source(l).render(own.source.clone().unwrap_or_default()))
        div.halves {
            fieldset.rows { legend { (l.t("Нерабочие праздничные дни", "Public holidays")) } (holidays(l).render_rows("holidays", own.holidays.clone(), 4)) }
            fieldset.rows {
                legend { (l.t("Переносы выходных", "Moved days off")) }
                (moves(l).render_rows("moved", own.moved.clone(), 10))
                small { (l.t("Впишите и переносы с праздников, выпавших на субботу или воскресенье.", "Also enter the moves from holidays that fall on a weekend.")) }
            }
        }
        button { (l.t("Показать изменения", "Show the changes")) }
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
        div.panel { (days(l, region).form(&address(year, region), own, rest)) }
    };
    Ok(admin.page(&title, content))
}

async fn check(admin: SignedIn, Query(which): Query<Which>, posted: Posted) -> PageResult<Html> {
    let (l, year, region) = (admin.l, which.year(), which.region.as_str());
    let stored = catalogue::calendar(&admin, year, region).await?.unwrap_or_default();
    let mut own = days(l, region).read(&posted, stored.clone())?;
    own.holidays = holidays(l).read_rows("holidays", &posted)?;
    own.moved = moves(l).read_rows("moved", &posted)?;
    let typed = source(l)
        .read(&posted, v1::Source { checked_on: time::today(0).to_string(), ..Default::default() })?;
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
