//! Uses Okno as an office does: through the pages, under checks. `docs/contributor/life.md` is the manual.

mod campaign;
mod catalogue;
mod centre;
mod channels;
mod coverage;
mod crawl;
mod follow;
mod goals;
mod growth;
mod offers;
mod oracles;
mod plants;
mod portal;
mod script;
mod typing;
mod uploads;
mod walk;
mod walker;
mod work;
mod year;

use centre::Centre;
use okno_drills::clock::{Clock, Library};
use okno_e2e::{cluster::Cluster, process::Process};
use std::process::{Command, ExitCode};

const USAGE: &str = "usage: life walk FIRST_SEED COUNT | follow FIRST_SEED COUNT | replay FILE… | shrink FILE WORDS | known | work | year [sparse]";
/// Every run starts on this Tuesday morning, so that a script meets the same days off.
const START: &str = "2026-12-15T10:00+07:00";

#[tokio::main(worker_threads = 1)]
async fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    if Clock::own().is_none() {
        return with_own_clock(&arguments);
    }
    // Request ids must follow a clock that goes back between walks.
    okno_client::clock::replace(|| jiff::Timestamp::now().as_millisecond());
    let read = |file: &str| script::parse(&std::fs::read_to_string(file).expect(file));
    let open = async || Centre::open(Cluster::prepare(1)).await;
    let holds = match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [kind @ ("walk" | "follow"), first, count]
            if let (Ok(first), Ok(count @ 1..)) = (first.parse::<u64>(), count.parse::<u64>()) =>
        {
            campaign::walks(&mut open().await, first..first + count, kind == "follow").await
        }
        ["replay", ref files @ ..] if !files.is_empty() => {
            let scripts = Vec::from_iter(files.iter().map(|file| (*file, read(file))));
            campaign::scripts(&mut open().await, &scripts).await
        }
        ["shrink", file, words] => campaign::shorten(&mut open().await, &read(file), words).await,
        ["work"] => work::compare(&mut open().await).await,
        ["year"] => year::live(year::visitors).await,
        ["year", "sparse"] => year::live(year::few_visitors).await,
        ["known"] => campaign::known(&mut open().await).await,
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    ExitCode::from(u8::from(!holds))
}

/// Runs this program again at [`START`], with a clock that it can move for itself and its children.
fn with_own_clock(arguments: &[String]) -> ExitCode {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let clock = Library::build(folder.path()).clock(1);
    let base = std::env::var("SKEW_BASE_SECONDS").map_or(0, |seconds| seconds.parse().expect("seconds"));
    let shift =
        START.parse::<jiff::Timestamp>().expect("a time").as_second() - jiff::Timestamp::now().as_second();
    let mut command = Command::new(std::env::current_exe().expect("a running program has a file"));
    command.args(arguments).envs(clock.environment()).env("SKEW_BASE_SECONDS", (base + shift).to_string());
    let status = Process::start(command, "life").expect("it has been started before").wait();
    ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
}
