//! Rehearses a restore or a promotion of the standby in a spare directory.
//!
//! The RPO is the largest lag of the archive behind acknowledged canary records. The RTO is the time until a node on the
//! recovered data accepts a write. Every `oknoctl` command that this module runs only reads the backup target.

use super::cluster::ClusterState;
use super::console::poll;
use super::probes::{self, Answer, Probes};
use super::run::{Run, holds};
use super::spare::Spare;
use super::{LiveError, millis, shell};
use crate::harness::cluster::{bare, binary_path};
use crate::harness::process::die_with_parent;
use okno_checks::invariants::Invariant;
use okno_checks::report::{DrillReport, Step, Text};
use okno_client::v1 as proto;
use serde_json::Value;
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const SAMPLE_EVERY: Duration = Duration::from_millis(300);
/// The time allowed for the recovered node to serve. It may first have to repeat erasures and purge its disk.
const SERVES_WITHIN: Duration = Duration::from_secs(4 * 3_600);
/// The free space needed beyond twice the backup's size, for the replayed log and the node's reserve.
const SPACE_MARGIN: u64 = 256 << 20;
/// The only member of the recovered cluster. Nobody dials its address.
const MEMBER: &str = "1=127.0.0.1:7401";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recovery {
    Restore,
    Promotion,
}

/// The operator's choices for rehearsals.
#[derive(Debug)]
pub struct Rehearsal {
    /// The directory or bucket URL of the backup target.
    pub target: PathBuf,
    /// The `--bucket-…` options of `oknoctl`.
    pub bucket: Vec<String>,
    /// The file with the secret key of encrypted backups.
    pub identity: Option<PathBuf>,
    /// The directory in which a rehearsal creates and deletes its own.
    pub spare: PathBuf,
    pub max_rpo: Duration,
    /// The default is four hours for a restore (R-R7) and two minutes for a promotion.
    pub max_rto: Option<Duration>,
    /// The time for which a real promotion waits for the old site to close.
    pub standby_lease: Duration,
}

/// The newest backup on the target.
struct Newest {
    bytes: u64,
    encrypted: bool,
    /// The last log index in the archive, and the time at which that was read.
    archived_to: u64,
    read_at: Instant,
}

impl Rehearsal {
    pub(super) fn validate(&self) -> Result<(), LiveError> {
        let usage = |text: String| Err(LiveError::Usage(text));
        if let Some(other) =
            self.bucket.iter().find(|word| word.starts_with('-') && !word.starts_with("--bucket-"))
        {
            return usage(format!("only the --bucket-… options of oknoctl may follow `--`, not {other:?}"));
        }
        if let Some(path) = ["okno", "oknoctl"].map(binary_path).iter().find(|path| !path.is_file()) {
            return usage(format!(
                "a rehearsal needs {}; install the package, or give --bin-dir",
                path.display()
            ));
        }
        if let Some(Err(error)) = self.identity.as_ref().map(std::fs::File::open) {
            return usage(format!("--identity cannot be read: {error}"));
        }
        match (self.spare.canonicalize(), self.target.canonicalize()) {
            (Err(error), _) => usage(format!("--spare {}: {error}", self.spare.display())),
            (Ok(spare), Ok(target)) if spare.starts_with(&target) => {
                usage("--spare is inside the backup target, to which a rehearsal never writes".into())
            }
            _ => Ok(()),
        }
    }

    /// Checks that there is a backup of this cluster and room for it, and describes the rehearsal.
    pub(super) async fn check(&self, state: &ClusterState) -> Result<String, LiveError> {
        let newest = self.newest(state).await.map_err(LiveError::Unsafe)?;
        if newest.encrypted && self.identity.is_none() {
            return Err(LiveError::Usage(
                "the backup is encrypted: give its secret key with --identity".into(),
            ));
        }
        let (needed, free) =
            (2 * newest.bytes + SPACE_MARGIN, available(&self.spare).map_err(LiveError::Unsafe)?);
        let (spare, target) = (self.spare.display(), self.target.display());
        if free < needed {
            return Err(LiveError::Unsafe(format!(
                "{spare} has {} MiB free and needs {}",
                free >> 20,
                needed >> 20
            )));
        }
        Ok(format!(
            "  {target} is only read. A copy of the data ({} MiB) is made in {spare} and deleted afterwards.",
            newest.bytes.div_ceil(1 << 20)
        ))
    }

    pub(super) async fn run(
        &self,
        mut run: Run<'_>,
        state: &ClusterState,
        recovery: Recovery,
        hold: Duration,
    ) -> Result<DrillReport, LiveError> {
        let (cluster, console) = (run.cluster, run.console);
        let mut spare = Spare::create(&self.spare)
            .map_err(|error| LiveError::Unsafe(format!("--spare {}: {error}", self.spare.display())))?;
        let probes = Probes::start(&cluster.client, state, state.leader).await?;
        let canary = probes.run.clone();
        let mut archived_to = Some(0);
        if canary.is_some() {
            let measured = self.measure_lag(&mut run, &probes, state, hold);
            archived_to = console.during("measuring the archive's lag", 1, measured).await;
        } else {
            run.note_no_canary();
        }
        let mut observed = probes.stop().await;
        run.observed(&observed, Instant::now());
        if let Err(error) = probes::finish(&cluster.client, canary.as_deref()).await {
            run.say(&format!(
                "the next drill must wait for a minute, because the last record failed: {error}"
            ));
        }
        observed.answers.retain(|answer| Some(answer.index) <= archived_to);
        let archived = canary.as_deref().map(|id| (id, observed.answers.as_slice()));
        let recovered = self.recover(&mut run, &mut spare, state, recovery, archived);
        let recovered = console.during("recovering the copy", 1, recovered).await;
        match recovered {
            Some(result) => run.check(
                Invariant::Restorable,
                result,
                "Восстановление не удалось или шло дольше допустимого",
            ),
            None => run.interrupted(),
        }
        match spare.remove() {
            Ok(()) => drop(run.step("Копия данных удалена", "The copy of the data is deleted")),
            Err(why) => run.fail(Text::new(
                format!("Копия с персональными данными не удалена ({why})."),
                format!("The copy, which holds personal data, was not deleted ({why})."),
            )),
        }
        Ok(run.end())
    }

    /// Samples the archive's lag until the records of the first `hold` are archived, or the lag exceeds its limit. Returns
    /// the log index that the archive has reached.
    async fn measure_lag(
        &self,
        run: &mut Run<'_>,
        probes: &Probes,
        state: &ClusterState,
        hold: Duration,
    ) -> u64 {
        let step = run.step("Измерение отставания резервной копии", "The lag of the backup is measured");
        let (began, mut worst, mut goal, mut reached) = (Instant::now(), Duration::ZERO, None, 0);
        while worst <= self.max_rpo && goal.is_none_or(|goal| reached < goal) {
            tokio::time::sleep(SAMPLE_EVERY).await;
            let newest = match self.newest(state).await {
                Ok(newest) => newest,
                Err(why) => {
                    run.fail(Text::new(
                        format!("Резервные копии не читаются ({why})."),
                        format!("The backup target cannot be read ({why})."),
                    ));
                    return reached;
                }
            };
            reached = newest.archived_to;
            worst = worst.max(probes.with(|observed| lag(&observed.answers, reached, newest.read_at)));
            if goal.is_none() && began.elapsed() >= hold {
                goal = probes.with(|observed| observed.answers.last().map(|answer| answer.index));
            }
        }
        run.step_ended(step);
        (run.live.rpo_ms, run.live.rpo_limit_ms) = (Some(millis(worst)), millis(self.max_rpo));
        if worst > self.max_rpo {
            run.fail(Text::new(
                "Резервная копия отстаёт больше допустимого. Измерение остановлено, и потеря может быть больше указанной.",
                "The backup lags more than is allowed. The measurement was stopped, so the loss may be larger than shown.",
            ));
        }
        reached
    }

    /// Makes the copy, starts a node on it, and looks for the `archived` records of the canary's run.
    async fn recover(
        &self,
        run: &mut Run<'_>,
        spare: &mut Spare,
        state: &ClusterState,
        recovery: Recovery,
        archived: Option<(&str, &[Answer])>,
    ) -> Result<String, String> {
        let (made, before_start, limit) = match recovery {
            Recovery::Restore => {
                let (made, took) = self.restore(run, &spare.data(), state).await?;
                (made, took, Duration::from_secs(4 * 3_600))
            }
            Recovery::Promotion => {
                let (made, took) = self.promote(run, &spare.data(), state).await?;
                (made, took, Duration::from_secs(120))
            }
        };
        let id = made["cluster"].as_str().ok_or("oknoctl named no new cluster")?;
        let step = run.step("Запуск сервера на копии данных", "A node starts on the copy");
        let began = Instant::now();
        let client =
            spare.start(run.cluster.name(), id).map_err(|error| format!("the node cannot start: {error}"))?;
        let request = || proto::ListServicesRequest { page_size: 1, ..Default::default() };
        let options = okno_client::CallOptions { once: true, ..Default::default() };
        poll(SERVES_WITHIN, async || match spare.ended() {
            Some(why) => Ok(Err(why)),
            None => match client.call_with(request(), options).await {
                Ok(_) => Ok(Ok(())),
                Err(error @ okno_client::CallError::Refused(_)) => {
                    Ok(Err(format!("the node refuses: {error}")))
                }
                Err(error) => Err(format!("the node does not serve: {error}")),
            },
        })
        .await??;
        if let Some((id, archived)) = archived {
            let canary = client.call(proto::GetCanaryRequest::default()).await;
            let canary =
                canary.map_err(|error| format!("the canary records cannot be read: {error}"))?.response;
            run.count(archived, &probes::missing(id, archived, &canary), canary.repeated);
            // The copy may end within another run, which would exclude this one.
            let latest = if canary.run.is_empty() { id } else { &canary.run };
            probes::finish(&client, Some(latest))
                .await
                .map_err(|error| format!("the node accepts no write: {error}"))?;
        }
        run.step_ended(step);
        let (rto, limit) = (millis(before_start + began.elapsed()), millis(self.max_rto.unwrap_or(limit)));
        (run.live.rto_ms, run.live.rto_limit_ms) = (Some(rto), limit);
        run.live.notes.push(Text::new(
            "Время измерено на одном сервере. В него не входят принятие решения, переключение адресов и возврат сканов, который идёт уже во время работы.",
            "The time was measured on one host. It excludes the decision, the change of addresses, and the return of scans, which follows while the offices work.",
        ));
        holds(rto <= limit, format!("the copy served after {rto} ms, and {limit} ms are allowed"))
    }

    /// Returns the result of the restore and its duration.
    async fn restore(
        &self,
        run: &mut Run<'_>,
        data: &Path,
        state: &ClusterState,
    ) -> Result<(Value, Duration), String> {
        let step =
            run.step("Восстановление в запасной каталог", "The backup is restored into a spare directory");
        let (began, to) = (Instant::now(), format!("1={}", data.display()));
        let words = ["restore", "--rehearsal", "--members", MEMBER, "--to", &to, "--from"];
        let made = self.oknoctl(&words, state, true).await?;
        run.step_ended(step);
        Ok((made, began.elapsed()))
    }

    /// Returns the result of the promotion, and the time that a real one would take before its nodes start.
    async fn promote(
        &self,
        run: &mut Run<'_>,
        data: &Path,
        state: &ClusterState,
    ) -> Result<(Value, Duration), String> {
        if let Err(why) = self.oknoctl(&["standby", "status", "--target"], state, false).await {
            run.fail(Text::new(
                format!("Настоящая резервная площадка не готова к переходу ({why})."),
                format!("The real standby is not ready for a promotion ({why})."),
            ));
        }
        let step = run.step(
            "Подготовка копии, которая у резервной площадки уже есть",
            "A copy is prepared, which a real standby already has",
        );
        let into = data.display().to_string();
        let made = self
            .oknoctl(&["standby", "rehearse", "--into", &into, "--member", MEMBER, "--target"], state, true)
            .await?;
        let took =
            made["promote_seconds"].as_f64().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        let took = took.ok_or("oknoctl did not say how long the promotion took")?;
        let now_ms = run.ms(Instant::now());
        let at_ms = now_ms.saturating_sub(millis(took));
        run.live.steps[step].until_ms = Some(at_ms);
        let what = Text::new("Перевод копии в рабочий режим", "The copy is promoted");
        run.live.steps.push(Step { at_ms, until_ms: Some(now_ms), what });
        let lease = self.standby_lease.as_secs();
        run.live.notes.push(Text::new(
            format!("К измеренному времени прибавлено {lease} с: столько настоящий переход ждёт закрытия прежней площадки."),
            format!("The RTO includes {lease} s that were not measured: a real promotion waits that long for the old site to close."),
        ));
        Ok((made, took + self.standby_lease))
    }

    async fn newest(&self, state: &ClusterState) -> Result<Newest, String> {
        let listed = self.oknoctl(&["backup", "list", "--target"], state, false).await?;
        let newest = listed["backups"].as_array().and_then(|backups| backups.last());
        let newest = newest.ok_or("the target has no backup of this cluster")?;
        let Some(archived_to) = newest["archived_to"].as_u64() else {
            return Err(format!("the newest backup is unreadable: {}", newest["problem"]));
        };
        let read = newest["archive_read_ms"].as_u64().map(|ms| UNIX_EPOCH + Duration::from_millis(ms));
        let ago = read.and_then(|read| SystemTime::now().duration_since(read).ok()).unwrap_or_default();
        Ok(Newest {
            bytes: newest["bytes"].as_u64().unwrap_or(0),
            encrypted: newest["encrypted"].as_bool().unwrap_or(false),
            archived_to,
            read_at: Instant::now().checked_sub(ago).unwrap_or_else(Instant::now),
        })
    }

    /// Runs `oknoctl` with `words`, the last of which is the option that takes the target, and returns its JSON. Dropping
    /// the future kills the program.
    async fn oknoctl(&self, words: &[&str], state: &ClusterState, needs_key: bool) -> Result<Value, String> {
        let failed = |error: std::io::Error| format!("oknoctl cannot be run: {error}");
        let mut command = bare(&binary_path("oknoctl"));
        command
            .args(["--output", "json"])
            .args(words)
            .arg(&self.target)
            .args(["--of", &state.id])
            .args(&self.bucket);
        if let Some(identity) = self.identity.as_ref().filter(|_| needs_key) {
            command.arg("--identity").arg(identity);
        }
        let mut errors = tempfile::tempfile().map_err(failed)?;
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(errors.try_clone().map_err(failed)?);
        command.process_group(0);
        die_with_parent(&mut command);
        let child = tokio::process::Command::from(command).kill_on_drop(true).spawn().map_err(failed)?;
        let output = child.wait_with_output().await.map_err(failed)?;
        if !output.status.success() {
            return Err(format!("oknoctl {}: {}", words[0], message(&shell::tail(&mut errors))));
        }
        serde_json::from_slice(&output.stdout).map_err(|error| format!("oknoctl printed no JSON: {error}"))
    }
}

/// Returns the message of an error that `oknoctl` printed as JSON, or else the whole text.
fn message(text: &str) -> String {
    let error: Value = serde_json::from_str(text).unwrap_or_default();
    error["error"]["message"].as_str().unwrap_or(text).to_owned()
}

/// Returns the period whose acknowledged records would be lost at `moment` if the archive ends at `archived_to`.
fn lag(answers: &[Answer], archived_to: u64, moment: Instant) -> Duration {
    let oldest = answers.iter().find(|answer| answer.index > archived_to);
    oldest.map_or(Duration::ZERO, |answer| moment.saturating_duration_since(answer.at))
}

/// Returns the free bytes of a directory's file system.
fn available(folder: &Path) -> Result<u64, String> {
    let arguments = ["--output=avail", "-B1", "--"].map(OsStr::new).into_iter().chain([folder.as_os_str()]);
    let output = crate::tools::try_run("df", arguments)?;
    output
        .lines()
        .nth(1)
        .and_then(|line| line.trim().parse().ok())
        .ok_or_else(|| format!("df printed {output:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_counts_from_the_oldest_acknowledged_record_beyond_the_archive() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let answers = [(10, 1), (20, 2), (30, 9)].map(|(index, s)| Answer {
            number: 1,
            index,
            asked: start,
            at: at(s),
        });
        let lags = [0, 10, 20, 30].map(|archived_to| lag(&answers, archived_to, at(5)).as_secs());
        assert_eq!(lags, [4, 3, 0, 0]);
    }
}
