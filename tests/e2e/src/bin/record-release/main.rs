//! Records a release for later compatibility tests, and replays its journeys. `docs/contributor/releases.md` is the manual.
//!
//! NAME selects the release's contracts in `proto/released/`, and `OKNO_BIN_DIR` the programs that run.
//!
//! With `data`, the node plays a fictitious fortnight of a small centre. It is stopped in the middle of a working
//! day, restarted and queried for everything. FOLDER then holds its data directory, the report of `okno verify` and
//! every response. `young` records a cluster that was stopped before it reached its release's feature level, and so
//! stayed below it. The other commands are those of [`journeys`].
//!
//! The node and its callers run on a fake clock, so the days are the same for every release.

mod cases;
mod exchange;
mod hall;
mod journeys;
mod queries;
mod recorder;

use journeys::corrections::Corrections;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, binary},
    eventually,
    plan::Plan,
    released::{Record, at, contracts, has_own_clock, now, verified},
};
use recorder::Recorder;
use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

const USAGE: &str = "usage: record-release data NAME FOLDER [young] | journeys NAME SOURCES FOLDER \
                     | replay [NAME [uncorrected]] | coverage | vary [STRIDE]";
/// A Monday, when the centre opens; the office is seven hours ahead.
const FOUNDED: &str = "2026-11-09T02:10:00Z";
/// The journeys must end within the hour in which they begin.
const RUN_MAX: Duration = Duration::from_secs(2_400);
/// Files omitted from the recorded data directory: RocksDB's own log, the lock file and the reserved space.
const LEFT_OUT: [&str; 3] = ["LOG", "lock", "reserve"];

fn moment(text: &str) -> jiff::Timestamp {
    text.parse().expect("a moment")
}

/// Moves the uptime with the wall clock, because a running node takes any other step for a fault.
fn pass_until(text: &str) {
    let clock = okno_drills::clock::Clock::own().expect("this process was started with a clock of its own");
    clock.advance(moment(text).as_millisecond() - now().as_millisecond());
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result = match arguments[..] {
        ["data", _, _] | ["data", _, _, "young"] if !has_own_clock() => again_at(FOUNDED, &arguments).await,
        ["data", name, folder] => record(name, Path::new(folder), false).await,
        ["data", name, folder, "young"] => record(name, Path::new(folder), true).await,
        ["journeys", _, _, _] if !has_own_clock() => again_at(journeys::RECORDED_AT, &arguments).await,
        ["journeys", name, sources, folder] => {
            journeys::record::all(name, Path::new(sources), Path::new(folder)).await
        }
        ["replay"] => journeys::replay::all_releases().await,
        ["replay", name] => journeys::replay::release(name, &Corrections::of(name)).await,
        ["replay", name, "uncorrected"] => journeys::replay::release(name, &Corrections::default()).await,
        // A replay starts this command under its clock, once for each of its passes.
        ["pass", name, pass, settings, output] if has_own_clock() => {
            journeys::replay::pass(name, pass, settings, Path::new(output)).await
        }
        ["vary"] | ["vary", _] if !has_own_clock() => again_at(journeys::RECORDED_AT, &arguments).await,
        ["vary"] => journeys::variations::check(1).await,
        ["vary", stride] if let Ok(stride @ 1..) = stride.parse() => {
            journeys::variations::check(stride).await
        }
        ["coverage"] => journeys::coverage::check(),
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(problem) => {
            eprintln!("{problem}");
            ExitCode::FAILURE
        }
    }
}

/// Runs this program again under a fake clock, and prints its output.
async fn again_at(start: &str, arguments: &[&str]) -> Result<(), String> {
    print!("{}", at(moment(start), arguments, RUN_MAX).await?);
    Ok(())
}

async fn record(name: &str, folder: &Path, young: bool) -> Result<(), String> {
    let mut cluster = Cluster::prepare_as(&Plan::of(1));
    if young {
        stay_young(&mut cluster).await;
    } else {
        cluster.start_all();
    }
    cluster.wait_ready().await;
    let recorded = {
        let recorder = Recorder::new(&cluster, contracts(name));
        if young {
            fortnight_of_the_young(&recorder).await
        } else {
            fortnight(&recorder).await
        }
        recorder.recorded()
    };
    // Restart, so that the responses do not depend on state that is only in memory.
    assert!(cluster.terminate(1).await.success());
    cluster.start_all();
    cluster.wait_ready().await;
    let mut answers = queries::all(&Recorder::new(&cluster, contracts(name)), young).await;
    answers.extend(recorded);
    assert!(cluster.terminate(1).await.success());

    let data = cluster.entry(1).data.clone();
    let record = Record { moment: now(), verified: verified(&binary(), &data) };
    copy(&data, &folder.join("data"));
    let lines: Vec<String> =
        answers.iter().map(|answered| serde_json::to_string(answered).expect("JSON") + "\n").collect();
    fs::write(folder.join("answers.jsonl"), lines.concat()).expect("the folder is writable");
    let text = serde_json::to_string_pretty(&record).expect("JSON") + "\n";
    fs::write(folder.join("record.json"), text).expect("the folder is writable");
    println!("{} answers in {}", answers.len(), folder.display());
    Ok(())
}

/// Two working weeks up to the middle of a day.
async fn fortnight(recorder: &Recorder<'_>) {
    okno_e2e::queue::wait_level(recorder.cluster()).await;
    recorder.cluster().fill().await;
    hall::set_up(recorder).await;
    let old = cases::long_ago(recorder).await;
    pass_until("2026-11-23T02:40:00Z");
    hall::yesterday(recorder).await;
    pass_until("2026-11-24T03:50:00Z");
    cases::have_aged(recorder, &old).await;
    hall::yesterday_is_over(recorder).await;
    cases::in_every_state(recorder).await;
    exchange::today(recorder).await;
    hall::today(recorder).await;
}

/// Plays the fortnight at feature level 1, which has only cases and plain tickets.
async fn fortnight_of_the_young(recorder: &Recorder<'_>) {
    recorder.cluster().fill().await;
    pass_until("2026-11-24T03:50:00Z");
    cases::in_every_state(recorder).await;
    hall::plain(recorder).await;
}

/// Keeps a new cluster at feature level 1 by killing it before it raises its level, which happens within the
/// first second.
async fn stay_young(cluster: &mut Cluster) {
    cluster.start_all();
    eventually("the cluster is founded", PATIENCE, async || {
        let status = cluster.status(1).await.map_err(|error| error.to_string())?;
        if status.cluster_time.is_some() { Ok(()) } else { Err(format!("{status:?}")) }
    })
    .await;
    cluster.kill(1);
    cluster.start_all();
    cluster.wait_ready().await;
    let level = cluster.status(1).await.expect("it serves").level;
    assert_eq!(level, 1, "the cluster was faster: try again");
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the folder is writable");
    for entry in fs::read_dir(from).expect("a data directory") {
        let path: PathBuf = entry.expect("listed").path();
        let name = path.file_name().expect("a name");
        if LEFT_OUT.iter().any(|left| name.to_string_lossy().to_lowercase().starts_with(&left.to_lowercase()))
        {
            continue;
        }
        if path.is_dir() {
            copy(&path, &to.join(name));
        } else {
            fs::copy(&path, to.join(name)).expect("copied");
        }
    }
}
