//! A report schedule, parsed from TOML: which report is e-mailed to whom, and when.

use crate::{
    Period,
    definition::OneOrMany,
    error::{expect_code, from_toml, invalid_file},
    files::Format,
};
use okno_domain::{
    entity::Refusal,
    reporting::RECIPIENTS_MAX,
    time::{HOUR_MS, local_date, plus_days},
    validators,
};
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Every {
    Day,
    Week,
    Month,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schedule {
    pub code: String,
    pub report: String,
    pub every: Every,
    /// The hour at which to send the report, in the region's time, on the first day after the period.
    pub hour: u8,
    pub to: Vec<String>,
    pub channel: String,
    pub format: Format,
    pub group: Vec<String>,
    pub filters: Vec<(String, Vec<String>)>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    code: String,
    report: String,
    every: Every,
    hour: Option<u8>,
    to: OneOrMany,
    channel: Option<String>,
    format: Option<Format>,
    #[serde(default)]
    group: OneOrMany,
    #[serde(default)]
    filter: BTreeMap<String, OneOrMany>,
}

impl Schedule {
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let file: FileV1 = from_toml(text)?;
        expect_code("code", &file.code)?;
        let mut to: Vec<String> = file.to.list().iter().map(|address| address.trim().to_owned()).collect();
        to.sort();
        to.dedup();
        if !(1..=RECIPIENTS_MAX).contains(&to.len()) {
            let russian = format!("нужно от 1 до {RECIPIENTS_MAX} адресов");
            return Err(invalid_file("to", &russian, &format!("expected 1 to {RECIPIENTS_MAX} addresses")));
        }
        if let Some(invalid) = to.iter().find(|address| validators::email(address).is_err()) {
            return Err(invalid_file(
                "to",
                &format!("«{invalid}» — не адрес"),
                &format!("«{invalid}» is no address"),
            ));
        }
        let hour = file.hour.unwrap_or(7);
        if hour > 23 {
            return Err(invalid_file("hour", "от 0 до 23", "expected 0 to 23"));
        }
        Ok(Self {
            code: file.code,
            report: file.report,
            every: file.every,
            hour,
            to,
            channel: file.channel.unwrap_or_else(|| "mail".to_owned()),
            format: file.format.unwrap_or(Format::Xlsx),
            group: file.group.list(),
            filters: file.filter.into_iter().map(|(code, keys)| (code, keys.list())).collect(),
        })
    }

    /// Returns the most recent period whose sending time has passed.
    pub fn due(&self, now_ms: i64, offset_minutes: i32) -> Period {
        let today = local_date(now_ms - i64::from(self.hour) * HOUR_MS, offset_minutes);
        match self.every {
            Every::Day => Period::day(plus_days(today, -1)),
            Every::Week => {
                Period::ending(plus_days(today, -i32::from(today.weekday().to_monday_one_offset())), 7)
            }
            Every::Month => {
                let to = plus_days(today.first_of_month(), -1);
                Period { from: to.first_of_month(), to }
            }
        }
    }
}
