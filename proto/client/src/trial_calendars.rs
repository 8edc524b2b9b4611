//! Provisional calendars, with which demos, drills and tests work after the last shipped year. A real cluster never gets
//! them.

use okno_proto::v1::CatalogueFile;

/// Adds a calendar for each year after the last one in `files`, up to the year after `this_year`. It has the last
/// calendar's holidays, and no moved or short days.
pub fn extend(files: &mut Vec<CatalogueFile>, this_year: i16) {
    let calendars = files.iter().filter_map(|file| {
        let year: i16 = file.path.strip_prefix("calendars/")?.strip_suffix(".toml")?.parse().ok()?;
        let holidays = file.text.lines().filter(|line| line.trim_start().starts_with("{ date ="));
        Some((year, holidays.collect::<Vec<_>>().join("\n")))
    });
    let Some((last, holidays)) = calendars.max() else { return };
    for year in last + 1..=this_year + 1 {
        let holidays = holidays.replace(&last.to_string(), &year.to_string());
        let text = format!(
            r#"format = 1
[[calendar]]
year = {year}
provisional = "учебный календарь без переносов выходных дней"
holidays = [
{holidays}
]
source = {{ act = "", clause = "", checked = {last}-01-01, against = "календарь {last} года", verified = false }}
"#
        );
        files.push(CatalogueFile { path: format!("calendars/{year}.toml"), text });
    }
}
