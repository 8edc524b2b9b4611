//! The offices' opening hours.
//!
//! A closed office issues no tickets, but people try the demo at any hour. The current day is therefore a special
//! day that lasts around the clock. Its night is no planned break, because expected waits would count that in.

use crate::{client::DemoClient, fixtures};
use anyhow::{Context, Result};
use jiff::civil::Date;
use okno_client::v1 as proto;
use std::time::Duration;

const POLL: Duration = Duration::from_secs(1);

fn today() -> Date {
    okno_domain::time::local_date(jiff::Timestamp::now().as_millisecond(), fixtures::OFFSET_MINUTES)
}

/// Returns the open days of the week, from 1 for Monday, each with its opening and closing minute.
pub fn week() -> impl Iterator<Item = (u8, u16, u16)> {
    (1..=5).map(|weekday| (weekday, 8 * 60, 20 * 60)).chain([(6, 9 * 60, 17 * 60)])
}

/// Gives weekly hours to the offices that have none, and opens all offices for the whole of today.
pub async fn set(admin: &DemoClient) -> Result<()> {
    for office in fixtures::offices() {
        let found = admin.queue_settings(&office.code).await.context("reading an office's hours")?;
        admin.put_queue_settings(opened(found, today())).await.context("setting an office's hours")?;
    }
    Ok(())
}

/// Opens the offices again after every midnight. It never returns.
pub async fn keep_open(admin: &DemoClient) {
    let mut open_on = None;
    loop {
        let day = Some(today());
        if day != open_on && set(admin).await.is_ok() {
            open_on = day;
        }
        tokio::time::sleep(POLL).await;
    }
}

fn opened(mut settings: proto::QueueSettings, today: Date) -> proto::QueueSettings {
    if settings.hours.is_empty() {
        let hours = week().map(|(weekday, opens, closes)| proto::DayHours {
            weekday: weekday.into(),
            opens_minute: opens.into(),
            closes_minute: closes.into(),
        });
        settings.hours = hours.collect();
        settings.booking.get_or_insert_default().by_windows = Some(true);
        settings.rating_needs_code = Some(true);
    }
    let (day, special) = (today.to_string(), &mut settings.special_days.get_or_insert_default().days);
    special.retain(|other| other.day > day);
    special.insert(0, proto::OpenDay { day, opens_minute: 0, closes_minute: 24 * 60 });
    settings
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn only_the_current_day_is_open_around_the_clock() {
        let mut settings = opened(proto::QueueSettings::default(), date(2027, 1, 2));
        assert!(settings.hours.iter().all(|day| day.opens_minute >= 8 * 60 && day.weekday != 7));
        settings.hours.truncate(1);
        let next = opened(settings.clone(), date(2027, 1, 3));
        assert_eq!(next.hours, settings.hours, "a user's hours stay");
        let whole = proto::OpenDay { day: "2027-01-03".into(), opens_minute: 0, closes_minute: 24 * 60 };
        assert_eq!(next.special_days.unwrap().days, [whole]);
    }
}
