//! A region's rules for notices: the occasions, templates, channels and quiet hours. They are one TOML file,
//! which the catalogue stores as written. `ops/notices/rules.toml` is the shipped one.

use super::{Method, Occasion};
use crate::{
    entity::Refusal,
    refusal::{NOTICE_RULES_INVALID, refuse},
    time::{DAY_MS, MINUTE_MS},
    validators::is_code,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::RangeInclusive};

/// The maximum size of the file. A commit holds it twice: as source and parsed.
pub const FILE_BYTES_MAX: usize = 64 * 1024;
/// The maximum length of a subject template, in characters. The limits for e-mail and SMS templates follow.
const SUBJECT_MAX: usize = 300;
const MAIL_MAX: usize = 4_000;
const SMS_MAX: usize = 600;
/// The permitted number of days for retrying a notice. Each day adds a round of attempts, whose responses the
/// case must track.
const TRY_DAYS: RangeInclusive<u8> = 1..=7;
/// The permitted number of days between the reminder and the last day of storage.
const REMIND_DAYS: RangeInclusive<u8> = 1..=60;
/// The minimum number of minutes per day outside quiet hours.
const LOUD_MINUTES_MIN: i64 = 60;
const DAY_MINUTES: i64 = 24 * 60;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rules {
    /// The file's source text, including comments.
    pub source: String,
    pub routes: BTreeMap<Method, Route>,
    pub templates: Vec<Template>,
    /// The number of days after which an unsent notice fails.
    pub try_days: u8,
    /// The number of calendar days before the last day of storage at which [`Occasion::StorageEnding`]
    /// occurs.
    pub remind_days: u8,
}

/// The channel and quiet hours for one notice method.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    pub channel: String,
    pub quiet: Option<QuietHours>,
}

/// Quiet hours, during which no notices are sent, in minutes from the office's midnight. `until` may be on
/// the next day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuietHours {
    pub from: u16,
    pub until: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Template {
    pub occasion: Occasion,
    pub way: Method,
    /// The subject template. Empty for an SMS or a call.
    pub subject: String,
    pub text: String,
}

impl QuietHours {
    /// Returns the earliest time from `at_ms` on at which a notice may be sent.
    pub fn over_ms(self, at_ms: i64, offset_minutes: i32) -> i64 {
        let [from, until] = [self.from, self.until].map(|minute| next(minute, at_ms, offset_minutes));
        if until < from { until } else { at_ms }
    }

    /// Returns when quiet hours next begin after `at_ms`.
    pub fn begins_ms(self, at_ms: i64, offset_minutes: i32) -> i64 {
        next(self.from, at_ms, offset_minutes)
    }
}

/// Returns the first time after `at_ms` at which the office's local time is this minute of the day.
fn next(minute: u16, at_ms: i64, offset_minutes: i32) -> i64 {
    let since_ms = (at_ms + (i64::from(offset_minutes) - i64::from(minute)) * MINUTE_MS).rem_euclid(DAY_MS);
    at_ms - since_ms + DAY_MS
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    format: u32,
    try_days: Option<u8>,
    remind_days: Option<u8>,
    mail: Option<RouteV1>,
    sms: Option<RouteV1>,
    call: Option<RouteV1>,
    #[serde(default)]
    on: BTreeMap<String, TextsV1>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RouteV1 {
    channel: String,
    quiet: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TextsV1 {
    subject: Option<String>,
    mail: Option<String>,
    sms: Option<String>,
    /// Enables a call. It needs no template, because the telephone exchange has a recording for each
    /// occasion.
    #[serde(default)]
    call: bool,
}

/// Maps each invalid key of the file to what was expected.
type FieldErrors = BTreeMap<String, String>;

impl Rules {
    /// Parses and validates a rules file. The refusal's details list every invalid key. It does not check
    /// that the templates can be rendered.
    pub fn read(source: &str) -> Result<Self, Refusal> {
        let invalid = |key: &str, expected: String| refuse(NOTICE_RULES_INVALID).with(key, expected);
        if source.len() > FILE_BYTES_MAX {
            return Err(invalid("file", format!("at most {FILE_BYTES_MAX} bytes")));
        }
        let file: FileV1 = okno_toml_errors::from_toml(source)
            .map_err(|error| invalid(&format!("line {}", error.line), error.english))?;
        let mut errors = FieldErrors::new();
        if file.format != 1 {
            errors.insert("format".into(), "1".into());
        }
        let mut days = |key: &str, days: u8, bounds: RangeInclusive<u8>| {
            if !bounds.contains(&days) {
                errors.insert(key.into(), format!("{} to {}", bounds.start(), bounds.end()));
            }
            days
        };
        let try_days = days("try_days", file.try_days.unwrap_or(3), TRY_DAYS);
        let remind_days = days("remind_days", file.remind_days.unwrap_or(5), REMIND_DAYS);
        let calls = file.call.is_some();
        let routes =
            [(Method::Mail, file.mail), (Method::Sms, file.sms), (Method::Call, file.call)].into_iter();
        let routes = routes.filter_map(|(way, given)| Some((way, route(way, given?, &mut errors)))).collect();
        let templates = file.on.into_iter().flat_map(|(name, texts)| templates(&name, texts, &mut errors));
        let templates = templates.filter(|template| calls || template.way != Method::Call).collect();
        if errors.is_empty() {
            Ok(Self { source: source.to_owned(), routes, templates, try_days, remind_days })
        } else {
            Err(Refusal { details: errors, ..refuse(NOTICE_RULES_INVALID) })
        }
    }

    /// Returns the route and template for an occasion and method, or `None` if that combination is not
    /// enabled.
    pub fn of(&self, occasion: Occasion, way: Method) -> Option<(&Route, &Template)> {
        let template = self.templates.iter().find(|one| one.occasion == occasion && one.way == way);
        self.routes.get(&way).zip(template)
    }

    /// Returns the lowest feature level at which these rules may be stored.
    pub fn level(&self) -> u32 {
        if self.templates.iter().any(|one| one.occasion >= Occasion::Extended) {
            return crate::level::SERVICES;
        }
        if self.routes.contains_key(&Method::Call) { crate::level::STATE } else { crate::level::DOCUMENTS }
    }

    /// Returns the methods that have a route and at least one template about cases.
    pub fn methods(&self) -> impl Iterator<Item = Method> {
        let is_used =
            |way: &Method| self.templates.iter().any(|one| one.way == *way && !one.occasion.is_of_booking());
        self.routes.keys().copied().filter(is_used)
    }
}

fn route(way: Method, given: RouteV1, errors: &mut FieldErrors) -> Route {
    if !is_code(&given.channel) {
        errors.insert(
            format!("{}.channel", way.name()),
            "the code of a channel: a-z, 0-9, '.', '-', '_'".into(),
        );
    }
    let read = given.quiet.as_deref().map(quiet);
    if read == Some(None) {
        let expected = "hours such as \"21:00-09:00\", which leave at least one hour of the day";
        errors.insert(format!("{}.quiet", way.name()), expected.into());
    }
    Route { channel: given.channel, quiet: read.flatten() }
}

fn quiet(text: &str) -> Option<QuietHours> {
    let minute = |text: &str| {
        let (hour, minute) = text.trim().split_once([':', '.'])?;
        let (hour, minute): (u16, u16) = (hour.parse().ok()?, minute.parse().ok()?);
        ((hour < 24 && minute < 60) || (hour, minute) == (24, 0)).then(|| hour % 24 * 60 + minute)
    };
    let (from, until) = text.split_once(['-', '–', '—'])?;
    let (from, until) = (minute(from)?, minute(until)?);
    let loud = (i64::from(from) - i64::from(until)).rem_euclid(DAY_MINUTES);
    (loud >= LOUD_MINUTES_MIN).then_some(QuietHours { from, until })
}

fn templates(name: &str, texts: TextsV1, errors: &mut FieldErrors) -> Vec<Template> {
    let Some(occasion) = Occasion::ALL.into_iter().find(|occasion| occasion.name() == name) else {
        let key = format!("on.{}", name.chars().take(40).collect::<String>());
        errors.insert(key, format!("one of {}", Occasion::ALL.map(Occasion::name).join(", ")));
        return Vec::new();
    };
    if occasion.is_of_booking() && (texts.mail.is_some() || texts.call) {
        errors.insert(format!("on.{name}"), "only sms: a booking has no other address".into());
    }
    if texts.subject.is_some() != texts.mail.is_some() {
        errors.insert(format!("on.{name}"), "subject and mail stand together".into());
    }
    let mut checked = |key: &str, text: Option<String>, max: usize| {
        let text = text?.trim().to_owned();
        if !(1..=max).contains(&text.chars().count()) {
            errors.insert(format!("on.{name}.{key}"), format!("1 to {max} characters"));
        }
        Some(text)
    };
    let mail = checked("subject", texts.subject, SUBJECT_MAX).zip(checked("mail", texts.mail, MAIL_MAX));
    let mail = mail.map(|(subject, text)| Template { occasion, way: Method::Mail, subject, text });
    let sms = checked("sms", texts.sms, SMS_MAX);
    let sms = sms.map(|text| Template { occasion, way: Method::Sms, subject: String::new(), text });
    let call = Template { occasion, way: Method::Call, subject: String::new(), text: String::new() };
    mail.into_iter().chain(sms).chain(texts.call.then_some(call)).collect()
}
