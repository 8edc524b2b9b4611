//! Measures how long reports over a whole year take.
//!
//! `year [CASES]` fills a temporary store with the facts of that many cases (1,000,000 by default), spread
//! over 100 offices, 1,500 officers and 300 services. It prints the timings as one JSON object. The store's
//! files are in the page cache, as they would be on a node in use.

use jiff::civil::date;
use okno_domain::{
    catalogue::Catalogue,
    entity::Entity,
    time::{DAY_MS, MINUTE_MS, plus_days},
};
use okno_reports::{
    Fact, FactKind, Period, ReportRequest, Store, Visibility, definition, store::JournalPosition,
};
use serde_json::json;
use std::{error::Error, time::Instant};

/// The number of facts of each kind that a hundred cases produce.
const MIX: [(FactKind, u64); 13] = [
    (FactKind::Accepted, 100),
    (FactKind::Done, 97),
    (FactKind::Issued, 95),
    (FactKind::Refused, 5),
    (FactKind::Withdrawn, 3),
    (FactKind::Overdue, 4),
    (FactKind::Unclaimed, 2),
    (FactKind::Requested, 100),
    (FactKind::Answered, 100),
    (FactKind::Visit, 250),
    (FactKind::Consultation, 30),
    (FactKind::Complaint, 1),
    (FactKind::Rating, 50),
];

fn main() -> Result<(), Box<dyn Error>> {
    let cases: u64 = std::env::args().nth(1).map_or(Ok(1_000_000), |text| text.parse())?;
    let (folder, period) = (tempfile::tempdir()?, Period { from: date(2026, 1, 1), to: date(2026, 12, 31) });
    let (mut store, mut index, began) = (Store::open(folder.path())?, 0_u64, Instant::now());
    for day in 0..365 {
        let mut facts = Vec::new();
        for (kind, share) in MIX {
            let until = |day: u64| cases * share * day / 36_500;
            for _ in until(day)..until(day + 1) {
                index += 1;
                let dice = |n: u32, sides: u64| {
                    (index.wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(n * 13) >> 20) % sides
                };
                let (officer, longest) =
                    (dice(0, 1_500), if kind == FactKind::Visit { 30 * MINUTE_MS } else { 30 * DAY_MS });
                facts.push(Fact {
                    index,
                    hour: u8::try_from(8 + dice(1, 12))?,
                    service: format!("service-{}", dice(2, 300)),
                    officer: format!("officer-{officer}"),
                    subject: uuid::Uuid::from_u64_pair(index, index).to_string(),
                    outcome: "served".to_owned(),
                    value: Some(i64::try_from(dice(3, longest.unsigned_abs()))?),
                    second: Some(i64::try_from(dice(4, 120))?),
                    good: dice(5, 10) > 0,
                    ..Fact::new(
                        kind,
                        plus_days(period.from, i32::try_from(day)?),
                        &format!("office-{}", officer % 100),
                    )
                });
            }
        }
        store.add(&facts, JournalPosition { index, ..JournalPosition::default() })?;
    }
    let (filled, view, catalogue) = (began.elapsed(), store.view(), Catalogue::empty(""));
    let (mut times, mut worst) = (serde_json::Map::new(), 0);
    for (report, _) in definition::shipped() {
        for by in ["", "office month", "officer", "service month"] {
            let group = report.grouping(&by.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
            let group = group.map_err(|refusal| refusal.text_en)?;
            let question = ReportRequest {
                report,
                period,
                group,
                filters: Vec::new(),
                visibility: &Visibility::All,
                catalogue: &catalogue,
                plans: &[],
            };
            let began = Instant::now();
            question.compute(&view)?;
            let ms = u64::try_from(began.elapsed().as_millis())?;
            worst = worst.max(ms);
            times.insert(format!("{} {by}", report.code).trim().to_owned(), ms.into());
        }
    }
    let filled = filled.as_secs_f64();
    println!(
        "{:#}",
        json!({"cases": cases, "facts": index, "seconds_to_fill": filled, "worst_ms": worst, "ms": times})
    );
    Ok(())
}
