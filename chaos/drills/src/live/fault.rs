//! The live drills that take one node away, and the transfer of leadership.
//!
//! Invariants:
//! - Once the fault's command has been started, the undo command runs, whatever else happens.
//! - A fault counts only if the drill has seen its effect on the chosen node.
//! - The fault ends at once if another node stops answering or the service is down for too long.

use super::cluster::{ClusterState, LiveCluster, Seen};
use super::console::poll;
use super::preset::Preset;
use super::run::{Run, holds};
use super::shell::{COMMAND_WITHIN, Failed, Guardian, Script};
use super::{LiveError, Options, Role, millis};
use crate::promises::{Findings, Loss, Promises};
use okno_checks::invariants::Invariant;
use okno_checks::report::{DrillReport, Text};
use okno_client::{CallOptions, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// How long the service is observed before a fault and after it.
const CALM: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How long a fault's effect must last to count. An election or one slow response is shorter.
const EVIDENT_FOR: Duration = Duration::from_secs(3);
/// How long another node may be silent before the fault is ended.
const OTHER_SILENT_MAX: Duration = Duration::from_secs(6);
const TRANSFER_WITHIN: Duration = Duration::from_secs(10);
const BACK_WITHIN: Duration = Duration::from_secs(300);
const UNDO_ATTEMPTS: u32 = 3;
const UNDO_PAUSE: Duration = Duration::from_secs(2);
/// The number of signals that ends the wait for a node's return. The first one only ends the fault.
const SIGNALS_TO_LEAVE: u32 = 2;
/// The number of signals for work that no signal may end.
const NEVER: u32 = u32::MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    Stop,
    Kill,
    Pause,
    Isolate,
}

/// How faults are caused and undone.
#[derive(Debug)]
pub enum Means {
    /// The operator's commands, which run through `sh -c`.
    Own {
        fault: String,
        undo: String,
    },
    Preset(Preset),
}

impl Fault {
    /// Returns the fault's name for commands, its name in the report's counts, and its effect in Russian and English.
    fn names(self) -> [&'static str; 4] {
        match self {
            Self::Stop => ["stop", "stopped-node", "остановлен", "is stopped"],
            Self::Kill => ["kill", "killed-node", "аварийно завершён", "is killed"],
            Self::Pause => ["pause", "paused-node", "приостановлен", "is paused"],
            Self::Isolate => {
                ["isolate", "isolated-node", "отрезан от остальных", "is cut off from the others"]
            }
        }
    }

    fn ends_the_process(self) -> bool {
        matches!(self, Self::Stop | Self::Kill)
    }

    /// Returns true if the node's response is what this fault would cause.
    fn explains(self, seen: &Seen) -> bool {
        match (self, seen) {
            (Self::Isolate, Seen::Status(status)) => status.leader == 0,
            (_, Seen::Status(_)) | (Self::Pause, Seen::Failed(_)) => false,
            (_, Seen::Failed(_) | Seen::Hung) => true,
        }
    }
}

/// One fault on one node, checked and ready to run.
pub(super) struct Plan {
    state: ClusterState,
    fault: Fault,
    role: Role,
    node: u64,
    cause: Script,
    undo: Script,
    /// The time after which the host undoes the fault by itself, if it does.
    timer: Option<u64>,
}

impl Plan {
    pub async fn new(
        cluster: &LiveCluster,
        state: ClusterState,
        fault: Fault,
        role: Role,
        options: &Options,
        means: &Means,
    ) -> Result<Self, LiveError> {
        let node = state.choose(role, options.follower)?;
        let endpoint = cluster.address(state.nodes[&node].0);
        let port = |member: &proto::Member| member.address.rsplit_once(':')?.1.parse::<u16>().ok();
        let ports: BTreeSet<u16> = state.members.iter().filter_map(port).collect();
        let seconds = (COMMAND_WITHIN / 2 + options.verify_within + options.hold).as_secs();
        let host = endpoint.rsplit_once(':').map_or(endpoint, |(host, _)| host.trim_matches(['[', ']']));
        let env = vec![
            ("OKNO_NODE", node.to_string()),
            ("DRILL_FAULT", fault.names()[0].to_owned()),
            ("DRILL_HOST", host.to_owned()),
            ("DRILL_PEER_PORTS", ports.iter().map(u16::to_string).collect::<Vec<_>>().join(" ")),
            ("DRILL_UNDO_SECONDS", seconds.to_string()),
        ];
        let script = |text: &str| Script { text: text.to_owned(), env: env.clone() };
        let (cause, undo, timer) = match means {
            Means::Own { fault, undo } => (script(fault), script(undo), None),
            Means::Preset(preset) => {
                let commands =
                    preset.commands(fault, (node, endpoint), &ports, seconds).map_err(LiveError::Unsafe)?;
                script(&commands.check).run(None).await.map_err(|failed| {
                    failed.kill();
                    LiveError::Unsafe(format!(
                        "the host of node {node} must accept ssh and sudo without a password, run okno.service with \
                         valid settings, and have systemd-run and, for an isolation, iptables: {failed}"
                    ))
                })?;
                (script(&commands.fault), script(&commands.undo), Some(seconds))
            }
        };
        Ok(Self { state, fault, role, node, cause, undo, timer })
    }

    fn effect(&self) -> Text {
        let [_, _, ru, en] = self.fault.names();
        let (role_ru, role_en) = if self.role == Role::Leader {
            ("ведущий", "the leader")
        } else {
            ("ведомый", "a follower")
        };
        Text::new(
            format!("Сервер {} ({role_ru}) {ru}", self.node),
            format!("Node {} ({role_en}) {en}", self.node),
        )
    }

    pub fn describe(&self) -> String {
        let timer = self
            .timer
            .map(|seconds| format!("\n  If the drill is lost, the host undoes the fault after {seconds} s."));
        format!(
            "  {}.\n  fault: {}\n  undo:  {}{}",
            self.effect().en,
            self.cause.text,
            self.undo.text,
            timer.unwrap_or_default()
        )
    }

    pub async fn run(&self, mut run: Run<'_>, options: &Options) -> Result<DrillReport, LiveError> {
        let (cluster, console) = (run.cluster, run.console);
        let promises = cluster.promises(&self.state, self.node, options).await?;
        if console.during("observing", 1, tokio::time::sleep(CALM)).await.is_none() {
            run.interrupted();
            return Ok(conclude(run, promises, &self.state, None, options).await);
        }
        let mut guardian = Guardian::start(&self.undo).map_err(|error| {
            LiveError::Unsafe(format!("the process that guards the undo cannot start: {error}"))
        })?;
        let (began, effect) = (Instant::now(), self.effect());
        let fault = promises.fault_began(&effect.en);
        let step = run.step(effect.ru, effect.en);
        // A signal does not end the command, because the undo must come after it.
        let caused =
            console.during("running the fault's command", NEVER, self.cause.run(Some(&mut guardian))).await;
        let mut seen = false;
        if let Some(Err(failed)) = caused {
            failed.kill();
            run.no_fault(Text::new(
                format!("Сбой не вызван: команда завершилась с ошибкой ({failed})."),
                format!("The drill could not cause its fault: the command failed ({failed})."),
            ));
        } else {
            let watch = self.watch(&mut run, &promises, options, &mut seen);
            if console.during("observing the fault", 1, watch).await.is_none() {
                run.interrupted();
            }
        }
        run.step_ended(step);

        let step =
            run.step("Сбой снят, сервер догоняет остальные", "The fault is undone, and the node catches up");
        if let Some(Err(failed)) = console.during("running the undo command", NEVER, self.undo(&run)).await {
            let why = Text::new(
                format!("Команда отмены сбоя завершилась с ошибкой ({failed})."),
                format!("The undo command failed ({failed})."),
            );
            run.say(&format!("check node {} and, if necessary, run: {}", self.node, self.undo.text));
            if seen { run.fail(why) } else { run.no_fault(why) }
        }
        guardian.dismiss();
        promises.fault_ended(fault);
        let whole = self.wait_until_whole(&mut run).await;
        run.step_ended(step);
        if let Some(state) = whole.as_ref().filter(|_| seen) {
            run.report.redundancy_ms = Some(millis(began.elapsed()));
            let restarted = state.nodes.get(&self.node).is_some_and(|(_, status)| self.restarted(status));
            seen = self.is_the_intended_fault(&mut run, restarted);
        }
        run.report.injected.insert(self.fault.names()[1].to_owned(), seen.into());
        if !seen {
            run.report.redundancy_ms = None;
            run.live.steps.iter_mut().for_each(|step| step.until_ms = None);
            run.live.steps[0].what = Text::new("Попытка вызвать сбой", "The drill tries to cause the fault");
            run.live.steps[step].what = Text::new("Команда отмены сбоя", "The undo command runs");
        }
        let state = whole.as_ref().unwrap_or(&self.state);
        Ok(conclude(run, promises, state, seen.then_some((began, whole.is_some())), options).await)
    }

    fn restarted(&self, status: &proto::GetStatusResponse) -> bool {
        status.started_at != self.state.nodes[&self.node].1.started_at
    }

    /// Waits for the fault's effect, sets `evident`, and lets the fault last. Returns when it must be undone.
    async fn watch(&self, run: &mut Run<'_>, promises: &Promises, options: &Options, evident: &mut bool) {
        let (node, began) = (self.node, Instant::now());
        // For each node, the time at which it last looked normal.
        let mut normal: BTreeMap<u64, Instant> = self.state.nodes.keys().map(|id| (*id, began)).collect();
        loop {
            let seen = run.cluster.look(&self.state).await;
            for (id, one) in &seen {
                let affected =
                    if *id == node { self.fault.explains(one) } else { !matches!(one, Seen::Status(_)) };
                if !affected {
                    normal.insert(*id, Instant::now());
                }
            }
            if let Some((other, _)) =
                normal.iter().find(|(id, at)| **id != node && at.elapsed() > OTHER_SILENT_MAX)
            {
                return run.fail(Text::new(
                    format!("Перестал отвечать сервер {other}, которого учение не касалось. Сбой снят досрочно."),
                    format!("Node {other}, which the drill had not chosen, stopped answering. The fault was undone early."),
                ));
            }
            let others_answer = seen.iter().all(|(id, one)| *id == node || matches!(one, Seen::Status(_)));
            let restarted = matches!(&seen[&node], Seen::Status(status) if self.restarted(status));
            let lasts = others_answer && normal[&node].elapsed() >= EVIDENT_FOR;
            if !*evident && (lasts || restarted && self.fault.ends_the_process()) {
                *evident = true;
                run.say(&format!("the fault has taken effect on node {node}"));
            }
            if promises.waiting() > options.max_downtime {
                return run.fail(Text::new(
                    "Кластер слишком долго не отвечал. Сбой снят досрочно.",
                    "The service was down for too long. The fault was undone early.",
                ));
            }
            // systemd restarts a killed node by itself, which ends the fault.
            if *evident && (restarted || began.elapsed() >= options.hold) {
                return;
            }
            if !*evident && began.elapsed() > options.verify_within + EVIDENT_FOR {
                return run.no_fault(Text::new(
                    format!("Сбой не вызван: команда выполнена, но на сервере {node} ожидаемый сбой не наступил."),
                    format!("The drill could not cause its fault: the command succeeded, but node {node} did not show the fault."),
                ));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Runs the undo command until it succeeds. A command that hangs is left running, because it may be the node itself.
    async fn undo(&self, run: &Run<'_>) -> Result<(), Failed> {
        for _ in 1..UNDO_ATTEMPTS {
            match self.undo.run(None).await {
                Err(Failed::Ended(why)) => {
                    run.say(&format!("the undo command failed and is repeated: {why}"))
                }
                other => return other,
            }
            tokio::time::sleep(UNDO_PAUSE).await;
        }
        self.undo.run(None).await
    }

    /// Waits until every member has applied what was committed during the fault.
    async fn wait_until_whole(&self, run: &mut Run<'_>) -> Option<ClusterState> {
        let (cluster, mut goal) = (run.cluster, None);
        let whole = poll(BACK_WITHIN, async || {
            let state = cluster.whole().await?;
            let statuses = || state.nodes.values().map(|(_, status)| status);
            let goal = *goal.get_or_insert(statuses().map(|status| status.commit_index).max().unwrap_or(0));
            let late = statuses().find(|status| status.applied_index < goal).map(|status| status.node_id);
            late.map_or(Ok(state), |node| Err(format!("node {node} has not caught up")))
        });
        let whole = run.console.during("waiting for the node's return", SIGNALS_TO_LEAVE, whole).await;
        match whole {
            Some(Ok(state)) => return Some(state),
            Some(Err(why)) => run.fail(Text::new(
                format!("За пять минут кластер не вернул резерв ({why}). Проверьте сервер {}.", self.node),
                format!(
                    "The cluster was not whole again within five minutes ({why}). Check node {}.",
                    self.node
                ),
            )),
            None => run.interrupted(),
        }
        None
    }

    /// Returns false if the node's return shows that the command caused another fault than the intended one. A paused node
    /// may have restarted, because systemd's watchdog ends it.
    fn is_the_intended_fault(&self, run: &mut Run<'_>, restarted: bool) -> bool {
        let (ru, en) = match (self.fault, restarted) {
            (Fault::Stop | Fault::Kill, false) => {
                ("процесс сервера не завершался", "the node's process did not end")
            }
            (Fault::Isolate, true) => ("сервер перезапустился", "the node has restarted"),
            _ => return true,
        };
        run.no_fault(Text::new(
            format!("Команда вызвала другой сбой: {ru}."),
            format!("The drill could not cause its fault: the command caused another one, because {en}."),
        ));
        false
    }
}

/// Transfers leadership to a follower and back. Once leadership has moved, a signal does not stop its return.
pub(super) async fn transfer(
    mut run: Run<'_>,
    state: &ClusterState,
    options: &Options,
) -> Result<DrillReport, LiveError> {
    let (cluster, follower) = (run.cluster, state.choose(Role::Follower, options.follower)?);
    let promises = cluster.promises(state, state.leader, options).await?;
    let (began, mut transfers) = (Instant::now(), 0);
    for to in [follower, state.leader] {
        tokio::time::sleep(CALM).await;
        if transfers == 0 && run.console.interrupted() {
            run.interrupted();
            break;
        }
        let step =
            run.step(format!("Ведущим становится сервер {to}"), format!("Leadership goes to node {to}"));
        let (asked, fault) = (Instant::now(), promises.fault_began("leadership moves"));
        let led = lead(cluster, state, to).await;
        promises.fault_ended(fault);
        if let Err(why) = led {
            run.fail(Text::new(
                format!("Сервер {to} не стал ведущим ({why})."),
                format!("Node {to} did not become the leader ({why})."),
            ));
            break;
        }
        run.step_ended(step);
        run.report.figures.insert(format!("transfer_to_node_{to}_ms"), asked.elapsed().as_secs_f64() * 1e3);
        transfers += 1;
    }
    run.report.injected.insert("leader-transfer".into(), transfers);
    Ok(conclude(run, promises, state, (transfers > 0).then_some((began, true)), options).await)
}

async fn lead(cluster: &LiveCluster, state: &ClusterState, to: u64) -> Result<(), String> {
    let options = CallOptions { deadline: Some(TRANSFER_WITHIN), ..CallOptions::default() };
    let request = proto::TransferLeaderRequest { meta: None, to };
    cluster.client.call_with(request, options).await.map_err(|error| error.to_string())?;
    poll(TRANSFER_WITHIN, async || match &cluster.look(state).await[&to] {
        Seen::Status(status) if status.role() == proto::MemberRole::Leader => Ok(()),
        _ => Err(format!("it did not lead within {TRANSFER_WITHIN:?}")),
    })
    .await
}

/// Judges the promises and runs the final checks. If there was a fault, `fault` has its start and says whether every member
/// is back. Without a fault nothing is measured, so that no figure looks like a success.
async fn conclude(
    mut run: Run<'_>,
    promises: Promises,
    state: &ClusterState,
    fault: Option<(Instant, bool)>,
    options: &Options,
) -> DrillReport {
    let (cluster, console) = (run.cluster, run.console);
    tokio::time::sleep(CALM).await;
    let whole = matches!(fault, Some((_, true)));
    // The records must be on each member, or on any node if a member is missing.
    let each = state.nodes.values().map(|(endpoint, _)| Some(*endpoint));
    let endpoints = if whole { each.collect() } else { vec![None] };
    let Findings { results, writes: observed, loss, leaders, .. } =
        run.findings(promises, whole, &endpoints).await;
    let downtime = run.observed(&observed, fault.map_or_else(Instant::now, |(began, _)| began));
    if fault.is_some() {
        run.report.downtime_ms = Some(millis(downtime));
        run.live.rto_ms = run.report.downtime_ms.filter(|_| observed.waiting_since.is_none());
        run.live.rto_limit_ms = millis(options.max_downtime);
        let served = downtime <= options.max_downtime && observed.waiting_since.is_none();
        let text = format!(
            "the longest wait was {} ms, and {} ms are allowed",
            millis(downtime),
            run.live.rto_limit_ms
        );
        run.check(Invariant::Progress, holds(served, text), "Простой больше допустимого");
        let one_leader = leaders.values().all(|leaders| leaders.len() == 1);
        let text = format!("leaders by term: {leaders:?}");
        run.check(Invariant::OneLeader, holds(one_leader, text), "Ведущих серверов было два");
        match loss {
            Some(Ok(Loss { lost, repeated })) => {
                let period =
                    lost.first().zip(lost.last()).map(|(first, last)| millis(last.at - first.asked).max(1));
                run.live.rpo_ms = Some(period.unwrap_or(0));
                run.count(&observed.answers, &lost, repeated);
            }
            // The promise of writes is broken, and says why.
            Some(Err(_)) => {}
            None => {
                run.report.figures.insert("reads_answered".into(), observed.answers.len() as f64);
                run.note_no_canary();
            }
        }
        run.judged(results);
    }
    if whole {
        let step = run.step("Сверка данных всех серверов", "The nodes compare their data");
        let compared = console.during("comparing the nodes' data", 1, cluster.compare_members(state)).await;
        run.step_ended(step);
        match compared {
            Some(result) => {
                run.check(Invariant::SameState, result, "Совпадение данных серверов не подтверждено")
            }
            None => run.interrupted(),
        }
    }
    run.end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_has_its_own_evidence() {
        let status =
            |leader| Seen::Status(Box::new(proto::GetStatusResponse { leader, ..Default::default() }));
        let seen = [status(1), status(0), Seen::Failed("refused".into()), Seen::Hung];
        let explained = |fault: Fault| seen.each_ref().map(|one| fault.explains(one));
        assert_eq!(explained(Fault::Kill), [false, false, true, true]);
        assert_eq!(explained(Fault::Pause), [false, false, false, true]);
        assert_eq!(explained(Fault::Isolate), [false, true, true, true]);
    }
}
