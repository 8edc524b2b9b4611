//! Tests offices' opening hours under the shipped calendars.

use crate::catalogue::support::{date, shipped};
use jiff::civil::Date;
use okno_domain::{
    catalogue::Catalogue,
    directory::{Command, DayHours, Directory, Office, OpeningHours, QueueSettings, Timetable},
    entity::{Context, Entity, EntityRef, EventMeta, Fence, Kind, Origin, Principal},
    level,
};

/// Returns a directory with one office at UTC, open on these weekdays from 9:00 to 18:00, and until 20:00 on
/// Thursdays.
fn directory(weekdays: std::ops::RangeInclusive<u8>) -> Directory {
    let hours = |weekday| DayHours {
        weekday,
        opens_minute: 540,
        closes_minute: if weekday == 4 { 1_200 } else { 1_080 },
    };
    let office = Office { code: "one".into(), name: "Первый".into(), ..Office::default() };
    let settings = QueueSettings {
        office: "one".into(),
        hours: weekdays.map(hours).collect(),
        ..QueueSettings::default()
    };
    let mut directory = Directory::default();
    let origin = Origin {
        principal: Principal { kind: "admin".into(), id: "root".into() },
        workstation: String::new(),
    };
    for command in [Command::PutOffice(office), Command::PutQueueSettings(Box::new(settings))] {
        let this = EntityRef { kind: Kind::Directory, id: "region".into() };
        let before = directory.clone();
        let context = Context {
            this: &this,
            now_ms: 0,
            origin: &origin,
            request_id: uuid::Uuid::nil(),
            catalogue: &Catalogue::default(),
            directory: &before,
            level: level::CALENDARS,
            fence: Fence::default(),
        };
        let decision = before.decide(&command, &context).expect("good entries");
        let meta = EventMeta { time_ms: 0, origin: origin.clone() };
        decision.events.iter().for_each(|event| directory.evolve(event, &meta));
    }
    directory
}

/// Returns a day's opening and closing hour, or `None` if the office is closed.
fn hours(timetable: &Timetable<'_>, day: &str) -> Option<(i64, i64)> {
    let day: Date = date(day);
    match timetable.opening(day) {
        OpeningHours::Closed => None,
        OpeningHours::Hours { opens_ms, closes_ms } => {
            let midnight_ms = timetable.midnight_ms(day) - 86_400_000;
            Some(((opens_ms - midnight_ms) / 3_600_000, (closes_ms - midnight_ms) / 3_600_000))
        }
    }
}

#[test]
fn offices_keep_the_production_calendar() {
    let (catalogue, directory) = (shipped(), directory(1..=5));
    let timetable = directory.timetable("one", &catalogue, level::CALENDARS);
    for (day, expected) in [
        ("2027-01-01", None),
        // This Friday is off for a holiday that fell on a Sunday.
        ("2027-12-31", None),
        ("2027-01-11", Some((9, 18))),
        // This is an ordinary weekend.
        ("2027-01-16", None),
        // This Saturday is worked instead of Monday the 22nd, and is an hour shorter.
        ("2027-02-20", Some((9, 17))),
        ("2027-02-22", None),
        ("2027-02-18", Some((9, 20))),
        // No calendar is loaded for 2028, but the statutory holidays still apply.
        ("2028-01-07", None),
        ("2028-05-09", None),
        ("2028-05-10", Some((9, 18))),
    ] {
        assert_eq!(hours(&timetable, day), expected, "{day}");
    }
    let before = directory.timetable("one", &catalogue, 3);
    assert_eq!(hours(&before, "2027-01-01"), Some((9, 18)), "a cluster that is not upgraded yet");
}

#[test]
fn an_office_may_work_at_weekends_but_not_on_holidays() {
    let (catalogue, directory) = (shipped(), directory(1..=7));
    let timetable = directory.timetable("one", &catalogue, level::CALENDARS);
    assert_eq!(hours(&timetable, "2027-01-16"), Some((9, 18)));
    assert_eq!(hours(&timetable, "2027-05-01"), None, "a Saturday");
    assert_eq!(hours(&timetable, "2027-05-09"), None, "a Sunday");
}
