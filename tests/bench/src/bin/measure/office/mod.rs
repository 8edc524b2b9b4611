//! Measures an office server on a slow or broken link (R-R8, R-R9, R-R10). Each part prints rows of one
//! table.
//!
//! As root, the server runs in a network namespace and the kernel throttles the link, headers included.
//! Otherwise the link is proxied through this process. The table states which was used.

mod pages;
mod sync;
mod tab;

use crate::stats::percentile;
use okno_e2e::{
    cluster::Cluster,
    office::{self, OfficeServer, Setup, Time},
};
use std::{fmt::Display, time::Duration};

const OFFICE: &str = "lesnaya";
const PARTS: [&str; 5] = ["break", "first", "day", "pages", "days"];
/// One-way delay of a slow link.
const DELAY: Duration = Duration::from_millis(25);
/// Size of a page scanned at 150 dpi.
const SCAN_BYTES: usize = 400_000;

/// The scale of a run, in percent of the full size.
#[derive(Debug, Clone, Copy)]
struct Size(u32);

impl Size {
    fn of(self, full: u32) -> u32 {
        (full * self.0).div_ceil(100)
    }
}

/// Runs the selected parts. Returns an error only for invalid arguments.
pub fn run(arguments: &[String]) -> Result<(), String> {
    let wanted = arguments.first().map_or("all", String::as_str);
    if wanted != "all" && !PARTS.contains(&wanted) {
        return Err(format!("{wanted:?} is no part"));
    }
    let percent = arguments.get(1).map_or(Some(100), |text| text.parse().ok());
    let size = Size(percent.filter(|n| (1..=1_000).contains(n)).ok_or("PERCENT is from 1 to 1000")?);
    let line = if office::namespaces_here() { "between network namespaces" } else { "through this process" };
    println!(
        "At {} % of the full size; the line is {line}.\n\n| What | Measured | Goal |\n|---|---|---|",
        size.0
    );
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    runtime.expect("a runtime").block_on(async {
        for part in PARTS.into_iter().filter(|part| [*part, "all"].contains(&wanted)) {
            match part {
                "break" => sync::breaks(size).await,
                "first" => sync::first(size).await,
                "day" => sync::day(size).await,
                "pages" => pages::hall(size).await,
                _ => sync::days(size).await,
            }
        }
    });
    Ok(())
}

fn setup(office: &str, time: Option<Time>) -> Setup {
    Setup { office: office.to_owned(), namespace: office::namespaces_here(), time, ..Setup::default() }
}

async fn cluster() -> Cluster {
    let cluster = Cluster::start(3).await;
    okno_e2e::queue::wait_level(&cluster).await;
    cluster
}

fn row(what: impl Display, measured: impl Display, goal: &str) {
    println!("| {what} | {measured} | {goal} |");
}

fn memory(server: &OfficeServer, when: &str) {
    let [peak, code] = [server.peak_memory(), server.resident_code()].map(|bytes| bytes / 1_000_000);
    row(
        format!("Peak memory {when}"),
        format!("{peak} MB, of which {code} MB are the program's files"),
        "150 MB",
    );
}

fn spread(times: &[Duration]) -> String {
    let [p50, p99, worst] = [50, 99, 100].map(|p| percentile(times, p).unwrap_or_default().as_millis());
    format!("p50 {p50} ms, p99 {p99} ms, longest {worst} ms (of {})", times.len())
}
