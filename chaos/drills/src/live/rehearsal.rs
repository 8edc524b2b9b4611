//! Rehearses a restore or a promotion of the standby in a spare directory.
//!
//! The RPO is the largest lag of the archive behind acknowledged canary records. The RTO is the time until a node on the
//! recovered data accepts a write. The copy must also be able to get every scan that it names. Only the
//! receipt is ever written to the backup target, and only on request.

use super::cluster::ClusterState;
use super::console::poll;
use super::run::{Run, holds};
use super::spare::Spare;
use super::{LiveError, Options, millis};
use crate::harness::cluster::binary_path;
use crate::promises::{self, Answer, Promise, Target, canary};
use okno_checks::invariants::Invariant;
use okno_checks::report::{DrillReport, Step, Text};
use okno_client::v1 as proto;
use serde_json::Value;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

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
    pub target: Target,
    /// True if a restore writes its receipt to the target.
    pub record: bool,
    /// The file with the secret key of encrypted backups.
    pub identity: Option<PathBuf>,
    /// The directory in which a rehearsal creates and deletes its own.
    pub spare: PathBuf,
    /// The default is four hours for a restore (R-R7) and two minutes for a promotion.
    pub max_rto: Option<Duration>,
    /// The time for which a real promotion waits for the old site to close.
    pub standby_lease: Duration,
}

impl Rehearsal {
    pub(super) fn validate(&self) -> Result<(), LiveError> {
        let usage = |text: String| Err(LiveError::Usage(text));
        if let Some(path) = ["okno", "oknoctl"].map(binary_path).iter().find(|path| !path.is_file()) {
            return usage(format!(
                "a rehearsal needs {}; install the package, or give --bin-dir",
                path.display()
            ));
        }
        if let Some(Err(error)) = self.identity.as_ref().map(std::fs::File::open) {
            return usage(format!("--identity cannot be read: {error}"));
        }
        match (self.spare.canonicalize(), self.target.place.canonicalize()) {
            (Err(error), _) => usage(format!("--spare {}: {error}", self.spare.display())),
            (Ok(spare), Ok(target)) if spare.starts_with(&target) => {
                usage("--spare is inside the backup target, to which a rehearsal never writes".into())
            }
            _ => Ok(()),
        }
    }

    /// Checks that there is a backup of this cluster and room for it, and describes the rehearsal.
    pub(super) async fn check(&self, state: &ClusterState) -> Result<String, LiveError> {
        let newest = self.target.newest(&state.id).await.map_err(LiveError::Unsafe)?;
        let bytes = newest["bytes"].as_u64().unwrap_or(0);
        if newest["encrypted"] == true && self.identity.is_none() {
            return Err(LiveError::Usage(
                "the backup is encrypted: give its secret key with --identity".into(),
            ));
        }
        let (needed, free) = (2 * bytes + SPACE_MARGIN, available(&self.spare).map_err(LiveError::Unsafe)?);
        let (spare, target) = (self.spare.display(), self.target.place.display());
        let receipt = if self.record { ", except for a restore's receipt" } else { "" };
        if free < needed {
            return Err(LiveError::Unsafe(format!(
                "{spare} has {} MiB free and needs {}",
                free >> 20,
                needed >> 20
            )));
        }
        Ok(format!(
            "  {target} is only read{receipt}. A copy of the data ({} MiB) is made in {spare} and deleted afterwards.",
            bytes.div_ceil(1 << 20)
        ))
    }

    pub(super) async fn run(
        &self,
        mut run: Run<'_>,
        state: &ClusterState,
        recovery: Recovery,
        options: &Options,
    ) -> Result<DrillReport, LiveError> {
        let (cluster, console) = (run.cluster, run.console);
        let mut spare = Spare::create(&self.spare)
            .map_err(|error| LiveError::Unsafe(format!("--spare {}: {error}", self.spare.display())))?;
        let promises = cluster.promises(state, state.leader, options).await?;
        let canary = promises.run().map(str::to_owned);
        let step = run.step("Измерение отставания резервной копии", "The lag of the backup is measured");
        match (&canary, promises.unmeasured().remove(&Promise::Archive)) {
            (None, _) => run.note_no_canary(),
            (_, Some(why)) => run.fail(Text::new(
                format!("Отставание не измерено: {}.", why.ru),
                format!("The lag was not measured: {}.", why.en),
            )),
            _ => _ = console.during("measuring the archive's lag", 1, tokio::time::sleep(options.hold)).await,
        }
        let mut findings = run.findings(promises, true, &[None]).await;
        run.step_ended(step);
        run.observed(&findings.writes, Instant::now());
        run.judged(findings.results);
        run.live.rpo_ms = run.report.promise(Promise::Archive).and_then(|archive| archive.worst_ms);
        run.live.rpo_limit_ms = millis(options.max_rpo);
        findings.writes.answers.retain(|answer| answer.index <= findings.archived_to);
        let archived = canary.as_deref().map(|id| (id, findings.writes.answers.as_slice()));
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
                self.check_scans(run, spare, state).await?;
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
            run.count(archived, &canary::missing(id, archived, &canary), canary.repeated);
            // The copy may end within another run, which would exclude this one.
            let latest = if canary.run.is_empty() { id } else { &canary.run };
            promises::release(&client, Some(latest))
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

    /// Checks that the target has every scan that the restored state would name. A node on the copy serves without them.
    async fn check_scans(
        &self,
        run: &mut Run<'_>,
        spare: &Spare,
        state: &ClusterState,
    ) -> Result<(), String> {
        let step = run.step("Проверка сканов в резервной копии", "The backup's scans are checked");
        let scratch = spare.scratch().map_err(|error| format!("--spare: {error}"))?.display().to_string();
        let command = if self.record { "rehearse" } else { "verify" };
        self.oknoctl(&["backup", command, "--scratch", &scratch, "--target"], state, true).await?;
        run.step_ended(step);
        if !self.record {
            run.live.notes.push(Text::new(
                "Репетиция не записана в хранилище, и `oknoctl backup list` её не покажет. Для записи добавьте --record.",
                "The rehearsal is not recorded on the target, so `oknoctl backup list` does not show it. Add --record for that.",
            ));
        }
        Ok(())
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

    /// Runs `oknoctl` on the target; see [`Target::oknoctl`].
    async fn oknoctl(&self, words: &[&str], state: &ClusterState, needs_key: bool) -> Result<Value, String> {
        let identity =
            self.identity.as_ref().filter(|_| needs_key).map(|path| format!("--identity={}", path.display()));
        let (option, command) = words.split_last().expect("a command ends with the option for the target");
        let words = Vec::from_iter(command.iter().copied().chain(identity.as_deref()).chain([*option]));
        self.target.oknoctl(&words, &state.id).await
    }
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
