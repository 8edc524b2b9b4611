//! The date in the test offices, and production calendars that differ from the shipped ones.

use okno_client::v1 as proto;
use okno_drills::harness::{cluster::shipped_catalogue, people};

/// Returns a date relative to today in the test offices.
pub fn day(from_today: i64) -> jiff::civil::Date {
    people::today() + jiff::Span::new().days(from_today)
}

/// Returns the shipped catalogue with an extra holiday. The year's `working_days` total is removed and its
/// short days are cleared.
pub fn with_holiday(day: &str) -> Vec<proto::CatalogueFile> {
    let mut files = shipped_catalogue();
    let year = format!("calendars/{}.toml", &day[..4]);
    let file = files.iter_mut().find(|file| file.path == year).expect("the year is shipped");
    let lines = file.text.lines().filter(|line| !line.starts_with("working_days"));
    let lines = lines.map(|line| match line {
        "holidays = [" => format!("holidays = [\n    {{ date = {day}, name = \"Проба\" }},"),
        line if line.starts_with("short = ") => "short = []".to_owned(),
        line => line.to_owned(),
    });
    file.text = lines.collect::<Vec<_>>().join("\n");
    files
}
