//! `record-release NAME FOLDER [young]` records a release for later compatibility tests
//! (`scripts/record-release.sh`).
//!
//! The node binary that `OKNO_BIN` names plays a fictitious fortnight of a small centre. It is stopped in the
//! middle of a working day, restarted and queried for everything. FOLDER then holds its data directory, the
//! report of `okno verify` and every response. NAME selects its contracts in `proto/released/`.
//!
//! `young` records a cluster that was stopped before it reached its release's feature level, and so stayed
//! below it.
//!
//! The node and its callers run on a fake clock, so the fortnight is the same for every release.

mod cases;
mod exchange;
mod hall;
mod queries;
mod recorder;

use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, binary},
    eventually,
    plan::Plan,
    released::{Record, at, contracts, now, verified},
};
use recorder::Recorder;
use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

/// A Monday, when the centre opens; the office is seven hours ahead.
const FOUNDED: &str = "2026-11-09T02:10:00Z";
const RUN_MAX: Duration = Duration::from_secs(600);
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
    match arguments[..] {
        ["at-work", name, folder] => record(name, Path::new(folder), false).await,
        ["at-work", name, folder, "young"] => record(name, Path::new(folder), true).await,
        [_, _] | [_, _, "young"] => {
            let again = [&["at-work"], &arguments[..]].concat();
            match at(moment(FOUNDED), &again, RUN_MAX).await {
                Ok(said) => print!("{said}"),
                Err(said) => {
                    eprintln!("{said}");
                    return ExitCode::FAILURE;
                }
            }
        }
        _ => {
            eprintln!("usage: record-release NAME FOLDER [young]");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

async fn record(name: &str, folder: &Path, young: bool) {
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
