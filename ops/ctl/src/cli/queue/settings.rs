//! `oknoctl queue settings`: shows an office's queue settings as an editable file, and updates them from a
//! file or from individual values.
//!
//! The file and the command line use the field names of `okno.v1.QueueSettings`. Only opening hours have a
//! friendlier syntax (see [`hours`]). Settings that are not mentioned keep their values.

use super::hours;
use crate::cli::{
    Failure, Session,
    edit::{self, SeenArgs},
    output::{self, Format, conflict_warning},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    GetQueueSettingsRequest, OpenDay, PutQueueSettingsRequest, QueueSettings, SpecialDays,
};
use okno_settings::{read_text, text};
use serde_json::{Value, json};
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The maximum size of a settings file, in bytes.
const FILE_MAX: u64 = 1 << 20;

#[derive(Debug, Subcommand)]
pub enum SettingsCommand {
    /// Show the current settings, in the format that `set --file` accepts
    Show {
        #[arg(long)]
        office: String,
    },
    /// Change settings from a file or from individual values; other settings are unchanged
    Set(SetArgs),
}

#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("what").required(true).multiple(true))]
pub struct SetArgs {
    /// Individual values, e.g. norm_minutes=20 booking.step_minutes=10 auto_call=true; `show` lists all names
    #[arg(group = "what", value_name = "NAME=VALUE")]
    values: Vec<String>,
    #[arg(long)]
    office: String,
    /// File as printed by `show`, in TOML or JSON (-o json); refused if someone has changed the settings
    /// since. The version in the file is then updated, so it can be edited and used again
    #[arg(long, group = "what", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Opening hours for some weekdays, e.g. "mon-fri 9:00-18:00"; may be repeated. Weekdays that have never
    /// been given hours are closed
    #[arg(long, group = "what", value_name = "DAYS TIME")]
    hours: Vec<String>,
    /// Close the office on these dates, regardless of their hours
    #[arg(long, group = "what", value_delimiter = ',', value_name = "YYYY-MM-DD")]
    close_on: Vec<String>,
    /// Reopen the office on these dates. To open on a holiday or a day off, add hours: 2027-01-04=09:00-15:00
    #[arg(long, group = "what", value_delimiter = ',', value_name = "YYYY-MM-DD[=TIME]")]
    open_on: Vec<String>,
    #[command(flatten)]
    seen: SeenArgs,
}

pub async fn run(session: &Session, command: SettingsCommand) -> Result<(), Failure> {
    match command {
        SettingsCommand::Show { office } => {
            let request = GetQueueSettingsRequest {
                read: session.read(),
                office,
                ..GetQueueSettingsRequest::default()
            };
            let response = session.call(request).await?;
            let text = match session.format {
                Format::Json => String::new(),
                Format::Table => to_toml(&response.settings.clone().unwrap_or_default(), response.version)?,
            };
            output::print(session.format, &response, |_| text);
        }
        SettingsCommand::Set(args) => {
            let (changes, version) = changes(&args)?;
            let overrides = days(&args)?;
            let seen = SeenArgs { seen_version: args.seen.seen_version.or(version) };
            let response = edit::edit(session, seen, async |meta| {
                let request = GetQueueSettingsRequest {
                    office: args.office.clone(),
                    days: overrides.iter().map(|(day, _)| day.clone()).collect(),
                    ..GetQueueSettingsRequest::default()
                };
                let found = session.call(request).await?;
                let mut settings = apply_changes(&found.settings.unwrap_or_default(), &changes)?;
                let overrides = with_normalized_dates(&overrides, &found.days);
                apply_overrides(&mut settings, &overrides);
                expect_open(session, &settings, &overrides).await?;
                let settings = Some(settings);
                session.call(PutQueueSettingsRequest { meta: meta(found.version), settings }).await
            });
            let response = response.await?;
            output::print(session.format, &response, |r| {
                format!(
                    "directory version {}{}",
                    r.version,
                    conflict_warning(r.hindered_bookings, &args.office)
                )
            });
            // Update the version only in a regular file, since a pipe cannot be read again.
            let file = args.file.as_ref().filter(|path| path.is_file());
            if let (Some(path), Some(before)) = (file, version.filter(|before| *before != response.version))
                && let Err(error) = update_version(path, before, response.version)
            {
                let (path, now) = (path.display(), response.version);
                eprintln!(
                    "{path} still has version {before}: {error}. Write version {now} before you give it again"
                );
            }
        }
    }
    Ok(())
}

fn usage(text: impl Into<String>) -> Failure {
    Failure::Usage(text.into())
}

/// Formats the settings as the TOML file that `show` prints.
fn to_toml(settings: &QueueSettings, version: u64) -> Result<String, Failure> {
    let table = toml::Table::try_from(to_editable(settings)).map_err(|error| usage(error.to_string()))?;
    let text = toml::to_string(&table).map_err(|error| usage(error.to_string()))?;
    let office = &settings.office;
    Ok(format!(
        "# The queue of {office}. Change what you like; what you leave out stays. Then:\n\
         # oknoctl queue settings set --office {office} --file THIS_FILE\n\
         version = {version}\n{text}"
    ))
}

/// Converts the settings to their editable JSON form, with hours as text and without the office's code.
fn to_editable(settings: &QueueSettings) -> Value {
    let mut value = output::to_json(settings);
    without_nulls(&mut value);
    let Some(fields) = value.as_object_mut() else { return value };
    fields.remove("office");
    fields.insert("hours".to_owned(), hours::format_weekly(&settings.hours));
    if let Some(special) = &settings.special_days {
        fields.insert("special_days".to_owned(), hours::format_special(&special.days));
    }
    value
}

fn without_nulls(value: &mut Value) {
    if let Some(fields) = value.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
        fields.values_mut().for_each(without_nulls);
    }
}

/// One requested change: a label of its source for error messages, and the JSON to merge into the settings.
type Change = (String, Value);

/// Collects the changes from `--file`, the individual values and `--hours`. Also returns the directory
/// version recorded in the file, if any.
fn changes(args: &SetArgs) -> Result<(Vec<Change>, Option<u64>), Failure> {
    let (mut all, mut version) = (Vec::new(), None);
    if let Some(path) = &args.file {
        let file_error = |cause: String| usage(format!("{}: {cause}", path.display()));
        let text = read_text(path, FILE_MAX).map_err(|error| file_error(error.to_string()))?;
        let mut file: Value = if text.trim_start().starts_with('{') {
            serde_json::from_str(&text).map_err(|error| file_error(error.to_string()))?
        } else {
            let table: toml::Table =
                okno_settings::from_toml(&text).map_err(|error| file_error(error.to_string()))?;
            json_of(toml::Value::Table(table))
        };
        let fields = file.as_object_mut().ok_or_else(|| file_error("these are no settings".to_owned()))?;
        version = fields.remove("version").and_then(|version| version.as_u64());
        fields.remove("meta");
        // The output of `show -o json` nests the fields under `settings`.
        let mut inner = fields.remove("settings").unwrap_or(file);
        if let Some(fields) = inner.as_object_mut() {
            fields.remove("office");
        }
        all.push((path.display().to_string(), inner));
    }
    for text in &args.values {
        let (name, value) =
            text.split_once('=').ok_or_else(|| usage(format!("{text:?}: expected NAME=VALUE")))?;
        let value = match toml::from_str::<toml::Table>(&format!("value = {value}")) {
            Ok(mut table) => table.remove("value").map_or(Value::Null, json_of),
            Err(_) => value.into(),
        };
        let change = name.trim().rsplit('.').fold(value, |value, part| json!({ part: value }));
        all.push((text.clone(), change));
    }
    for text in &args.hours {
        let days = hours::parse_days_and_time(text).ok_or_else(|| {
            usage(format!("--hours {text:?}: expected days and time, such as \"mon-fri 9:00-18:00\""))
        })?;
        all.push((format!("--hours {text:?}"), json!({ "hours": days })));
    }
    Ok((all, version))
}

/// Applies `changes` to the settings in order, validating after each one.
fn apply_changes(before: &QueueSettings, changes: &[Change]) -> Result<QueueSettings, Failure> {
    let (mut settings, mut value) = (before.clone(), to_editable(before));
    for (requested, change) in changes {
        merge(&mut value, change.clone());
        settings =
            read(value.clone(), &before.office).map_err(|cause| usage(format!("{requested}: {cause}")))?;
    }
    Ok(settings)
}

/// The override requested for one date by `--close-on` or `--open-on`.
#[derive(Debug, Clone, Copy, PartialEq)]
enum DayOverride {
    Closed,
    /// The date has the normal hours of its weekday.
    Usual,
    /// The date has its own opening and closing times, in minutes from midnight.
    Hours(u32, u32),
}

/// Collects the overrides of `--close-on` and `--open-on`, with the dates as typed.
fn days(args: &SetArgs) -> Result<Vec<(String, DayOverride)>, Failure> {
    let closed = args.close_on.iter().map(|day| Ok((day.clone(), DayOverride::Closed)));
    let opened = args.open_on.iter().map(|text| {
        if !text.contains(['=', ':']) {
            return Ok((text.clone(), DayOverride::Usual));
        }
        let (day, (opens, closes)) = hours::day_and_time(text).ok_or_else(|| {
            usage(format!("--open-on {text:?}: expected a day, or one with hours as 2027-01-04=09:00-15:00"))
        })?;
        Ok((day.to_owned(), DayOverride::Hours(opens, closes)))
    });
    closed.chain(opened).collect()
}

/// Replaces the typed dates with the cluster's normalized ones from `read`. An older node returns no dates,
/// in which case the typed text is retained.
fn with_normalized_dates(
    overrides: &[(String, DayOverride)],
    read: &[OpenDay],
) -> Vec<(String, DayOverride)> {
    let date = |index: usize, typed: &String| read.get(index).map_or(typed, |read| &read.day).clone();
    overrides.iter().enumerate().map(|(index, (typed, requested))| (date(index, typed), *requested)).collect()
}

fn apply_overrides(settings: &mut QueueSettings, overrides: &[(String, DayOverride)]) {
    let before = settings.special_days.take();
    let had_any = before.is_some();
    let mut special = before.unwrap_or_default().days;
    for (day, requested) in overrides {
        settings.closed_days.retain(|closed| closed != day);
        if *requested != DayOverride::Usual {
            special.retain(|own| own.day != *day);
        }
        match *requested {
            DayOverride::Closed => settings.closed_days.push(day.clone()),
            DayOverride::Usual => {}
            DayOverride::Hours(opens_minute, closes_minute) => {
                special.push(OpenDay { day: day.clone(), opens_minute, closes_minute });
            }
        }
    }
    settings.closed_days.sort();
    special.sort_by(|one, other| one.day.cmp(&other.day));
    settings.special_days = (had_any || !special.is_empty()).then_some(SpecialDays { days: special });
}

/// Fails if a date reopened without hours would stay closed because of the weekly hours or the production
/// calendar.
async fn expect_open(
    session: &Session,
    settings: &QueueSettings,
    overrides: &[(String, DayOverride)],
) -> Result<(), Failure> {
    let usual = overrides
        .iter()
        .filter(|(_, requested)| *requested == DayOverride::Usual)
        .map(|(day, _)| day.clone());
    let request = GetQueueSettingsRequest {
        office: settings.office.clone(),
        days: usual.collect(),
        settings: Some(settings.clone()),
        ..GetQueueSettingsRequest::default()
    };
    if request.days.is_empty() {
        return Ok(());
    }
    let days = session.call(request).await?.days;
    match days.iter().find(|day| day.closes_minute == 0) {
        None => Ok(()),
        Some(OpenDay { day, .. }) => Err(usage(format!(
            "{day} would stay closed, by the week's hours or the production calendar; nothing was changed. To open on \
             it, say from when to when: --open-on {day}=09:00-15:00"
        ))),
    }
}

/// Updates the version in the settings file at `path` from `before` to `now`, leaving the rest of its text
/// unchanged.
fn update_version(path: &Path, before: u64, now: u64) -> io::Result<()> {
    let text = match String::from_utf8(fs::read(path)?) {
        Ok(text) => text,
        // Convert other encodings to UTF-8 with a byte order mark, so that every editor detects the encoding.
        Err(other) => {
            format!("\u{feff}{}", text::decode(other.as_bytes()).map_err(io::Error::other)?)
        }
    };
    let text = with_version(&text, before, now).ok_or_else(|| io::Error::other("it was not found there"))?;
    fs::write(path, text)
}

/// Replaces the version number in `version = 17` (TOML) or `"version": 17` (JSON). Returns `None` if it is
/// not found.
fn with_version(text: &str, before: u64, now: u64) -> Option<String> {
    text.match_indices("version").find_map(|(at, name)| {
        let line = text[..at].rsplit('\n').next().unwrap_or_default();
        let value = text[at + name.len()..].trim_start_matches(['"', '\'', ' ', '\t', '=', ':']);
        let rest = value.strip_prefix(&before.to_string())?;
        let is_it = !line.contains('#') && !rest.starts_with(|next: char| next.is_ascii_digit());
        is_it.then(|| format!("{}{now}{rest}", &text[..text.len() - value.len()]))
    })
}

fn read(mut value: Value, office: &str) -> Result<QueueSettings, String> {
    let fields = value.as_object_mut().ok_or("these are no settings")?;
    if let Some(hours) = fields.get_mut("hours") {
        *hours = hours::parse_weekly(hours)?;
    }
    if let Some(special) = fields.get_mut("special_days") {
        *special = hours::parse_special(special)?;
    }
    fields.insert("office".to_owned(), office.into());
    output::from_json(&value.to_string())
}

/// Merges `above` into `below`. Objects are merged recursively, and all other values are replaced.
fn merge(below: &mut Value, above: Value) {
    match (below, above) {
        (Value::Object(below), Value::Object(above)) => {
            for (name, value) in above {
                merge(below.entry(name).or_insert(Value::Null), value);
            }
        }
        (below, above) => *below = above,
    }
}

/// Converts a TOML value to JSON. TOML dates become strings.
fn json_of(value: toml::Value) -> Value {
    match value {
        toml::Value::Datetime(moment) => moment.to_string().into(),
        toml::Value::Array(items) => items.into_iter().map(json_of).collect(),
        toml::Value::Table(table) => {
            Value::Object(table.into_iter().map(|(name, value)| (name, json_of(value))).collect())
        }
        toml::Value::String(text) => text.into(),
        toml::Value::Integer(number) => number.into(),
        toml::Value::Float(number) => number.into(),
        toml::Value::Boolean(yes) => yes.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::v1::{BookingSettings, DayHours, ServiceGroup};

    fn settings() -> QueueSettings {
        let hours = |weekday| DayHours { weekday, opens_minute: 540, closes_minute: 1_080 };
        let group =
            ServiceGroup {
                letter: "А".into(), name: "Пособия".into(), services: vec!["sfr.snils".into()]
            };
        QueueSettings {
            office: "c1".into(),
            groups: vec![group],
            norm_minutes: Some(15),
            auto_call: Some(false),
            hours: (1..=5).map(hours).collect(),
            closed_days: vec!["2027-01-08".into()],
            booking: Some(BookingSettings {
                enabled: Some(true),
                step_minutes: Some(15),
                ..Default::default()
            }),
            ..QueueSettings::default()
        }
    }

    fn args(line: &[&str]) -> SetArgs {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: SetArgs,
        }
        let line = ["set", "--office", "c1"].iter().chain(line);
        <Line as clap::Parser>::try_parse_from(line).expect("valid").args
    }

    fn set(line: &[&str]) -> Result<QueueSettings, Failure> {
        let args = args(line);
        let mut settings = apply_changes(&settings(), &changes(&args)?.0)?;
        apply_overrides(&mut settings, &days(&args)?);
        Ok(settings)
    }

    #[test]
    fn a_file_that_is_not_edited_changes_nothing() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("c1.toml");
        let text = to_toml(&settings(), 17).expect("a file");
        assert!(text.contains("monday = \"09:00-18:00\"") && text.contains("sunday = \"closed\""), "{text}");
        std::fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).expect("written");
        let args = args(&["--file", path.to_str().expect("UTF-8")]);
        let (all, version) = changes(&args).expect("it is read");
        assert_eq!(version, Some(17));
        assert_eq!(apply_changes(&settings(), &all).expect("settings"), settings());

        let json = output::to_json(&okno_client::v1::GetQueueSettingsResponse {
            settings: Some(settings()),
            version: 18,
            ..Default::default()
        });
        std::fs::write(&path, json.to_string()).expect("written");
        let (all, version) = changes(&args).expect("it is read");
        assert_eq!(version, Some(18));
        assert_eq!(apply_changes(&settings(), &all).expect("settings"), settings());
    }

    #[test]
    fn unspecified_settings_are_unchanged() {
        let found =
            set(&["norm_minutes=20", "booking.step_minutes=10", "--hours", "сб 10.00-14.00"]).expect("set");
        let mut wanted = settings();
        wanted.norm_minutes = Some(20);
        wanted.booking.get_or_insert_default().step_minutes = Some(10);
        wanted.hours.push(DayHours { weekday: 6, opens_minute: 600, closes_minute: 840 });
        assert_eq!(found, wanted);
        let found = set(&["--close-on", "2027-01-02,2027-01-08", "--hours", "tue-fri closed"]).expect("set");
        assert_eq!((found.closed_days.len(), found.hours.len()), (2, 1));
        assert_eq!(set(&["--open-on", "2027-01-08"]).expect("set").closed_days, [] as [&str; 0]);
        assert!(set(&["hours=always"]).expect("set").hours.is_empty());
    }

    #[test]
    fn days_are_closed_and_opened() {
        let special = |found: &QueueSettings| {
            let days = found.special_days.iter().flat_map(|special| &special.days);
            days.map(|own| (own.day.clone(), own.opens_minute, own.closes_minute)).collect::<Vec<_>>()
        };
        let mut found = set(&["--open-on", "2027-01-08=9:00-15:00"]).expect("set");
        assert_eq!(found.closed_days, [] as [&str; 0]);
        assert_eq!(special(&found), [("2027-01-08".to_owned(), 540, 900)]);
        let file = to_editable(&found);
        assert_eq!(file["special_days"], json!(["2027-01-08 09:00-15:00"]));
        assert_eq!(read(file, "c1").as_ref(), Ok(&found), "a file has it as it is typed");
        // Dates are compared after the cluster has normalized them.
        let typed = days(&args(&["--close-on", "08.01.2027"])).expect("days");
        let day = OpenDay { day: "2027-01-08".into(), opens_minute: 540, closes_minute: 900 };
        apply_overrides(&mut found, &with_normalized_dates(&typed, &[day]));
        assert_eq!((found.closed_days.as_slice(), special(&found)), (&["2027-01-08".to_owned()][..], vec![]));
        assert!(found.special_days.is_some(), "otherwise the cluster would leave them");
        assert_eq!(set(&["--open-on", "2027-01-08"]).expect("set").special_days, None);
    }

    #[test]
    fn a_file_gets_the_new_version_and_stays_as_it_was_written() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("c1.toml");
        let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        let text = "\u{feff}# version = 17 was Anna's\r\nversion = 17  # часы\r\nnorm_minutes = 17\r\n";
        let wanted = text.replace("version = 17  ", "version = 180  ");
        for bytes in [text.as_bytes().to_vec(), utf16(text)] {
            fs::write(&path, bytes).expect("written");
            update_version(&path, 17, 180).expect("renewed");
            assert_eq!(fs::read_to_string(&path).expect("UTF-8"), wanted);
        }
        assert_eq!(with_version("{\"version\":17}", 17, 18).as_deref(), Some("{\"version\":18}"));
        assert_eq!(with_version("version = 170", 17, 18), None);
    }

    #[test]
    fn invalid_settings_are_reported() {
        for (line, cause) in [
            (["nrom_minutes=20"].as_slice(), "nrom_minutes"),
            (&["norm_minutes"], "NAME=VALUE"),
            (&["norm_minutes=viele"], "norm_minutes"),
            (&["--hours", "mon-fri closed"], "hours=always"),
            (&["--hours", "someday 9:00-18:00"], "mon-fri"),
            (&["hours.monday=early"], "monday"),
            (&["--open-on", "2027-01-04=early"], "2027-01-04=09:00-15:00"),
            (&["special_days=[\"2027-01-04\"]"], "09:00-15:00"),
        ] {
            let failure = set(line).expect_err(cause);
            assert!(matches!(&failure, Failure::Usage(text) if text.contains(cause)), "{failure:?}");
        }
    }
}
