//! Records changes of the cluster's power state in the replicated journal (R-R4): some nodes lost mains
//! power, a battery is low, or mains power is back everywhere. The leader writes these notes from the alarms
//! that the members report.
//!
//! The previous note is read from the journal itself. A new leader therefore continues where the old one
//! stopped, and a note with an unknown outcome is rewritten only if it is missing. A node that does not
//! report keeps its last recorded state: if it shut down in a power failure, its silence does not mean that
//! power is back.

use okno_cluster::{
    ClusterHandle,
    api::{Proposer, Role},
};
use okno_infra::alarms::Duty;
use okno_ops::power::PowerAlarm;
use okno_runtime::{
    call::Answer,
    query::Query,
    runtime::SystemClient,
    sys::{PowerNote, PowerState},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    sync::Arc,
    time::Duration,
};
use tokio_util::sync::CancellationToken;

/// The interval between checks. Members report several times a second.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum age of a member's report. Older reports are ignored.
const REPORT_AGE_MAX_MS: u64 = 3_000;
/// The delay before retrying a note that was not applied.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// The dependencies of the task that writes power notes.
pub struct PowerNotesTask {
    pub cluster: Arc<ClusterHandle>,
    pub alarms: Arc<okno_infra::alarms::Alarms>,
    pub query: Query,
    pub own: SystemClient,
    pub stop: CancellationToken,
}

/// The power state that one member reports, with its explanation in both languages.
#[derive(Debug, Clone, PartialEq, Eq)]
struct SupplyReport {
    /// The member's power problem, or `None` if it is on mains power.
    state: Option<PowerState>,
    russian: String,
    english: String,
}

/// Returns the note to write if the power state differs from `before`. `reports` holds the reports of the
/// members that reported recently.
fn note_if_changed(
    before: &PowerNote,
    members: &BTreeSet<u64>,
    reports: &BTreeMap<u64, SupplyReport>,
) -> Option<PowerNote> {
    let mut now = PowerNote::default();
    let (mut russian, mut english) = (String::new(), String::new());
    for node in members {
        let report = reports.get(node);
        let state = match report {
            Some(reports) => reports.state,
            None => before.short.get(node).copied(),
        };
        let Some(state) = state else { continue };
        now.short.insert(*node, state);
        let (label_ru, label_en) = match state {
            PowerState::OnBattery => ("работает от батареи", "on battery"),
            PowerState::Failing => ("батарея на исходе", "battery low, it leaves"),
        };
        let separator = if russian.is_empty() { "" } else { "; " };
        // Writing to a `String` cannot fail.
        let _ = write!(russian, "{separator}сервер {node}: {label_ru}");
        let _ = write!(english, "{separator}node {node}: {label_en}");
        match report {
            None => {
                russian.push_str(" (нет связи)");
                english.push_str(" (not heard of)");
            }
            Some(SupplyReport { russian: why, english: why_english, .. }) if !why_english.is_empty() => {
                let _ = write!(russian, " ({why})");
                let _ = write!(english, " ({why_english})");
            }
            Some(_) => {}
        }
    }
    if now.short == before.short {
        return None;
    }
    (now.russian, now.english) = if now.short.is_empty() {
        ("Электропитание восстановлено на всех серверах".to_owned(), "mains is back at every node".to_owned())
    } else {
        (format!("Электропитание: {russian}"), format!("power: {english}"))
    };
    Some(now)
}

impl PowerNotesTask {
    /// Returns the ids of all members, and the power reports of those that reported recently.
    fn member_reports(&self) -> (BTreeSet<u64>, BTreeMap<u64, SupplyReport>) {
        let members = self.cluster.members().current.iter().map(|member| member.node_id).collect();
        let alarms = self.cluster.alarms();
        let fresh = alarms.into_iter().filter(|member| member.age_ms <= REPORT_AGE_MAX_MS);
        let reports = fresh.map(|member| {
            let of = |kind: PowerAlarm| member.alarms.iter().find(|alarm| alarm.kind == kind.name());
            let (state, alarm) = match (of(PowerAlarm::PowerFailing), of(PowerAlarm::OnBattery)) {
                (Some(alarm), _) => (Some(PowerState::Failing), Some(alarm)),
                (None, Some(alarm)) => (Some(PowerState::OnBattery), Some(alarm)),
                (None, None) => (None, None),
            };
            let (russian, english) =
                alarm.map(|alarm| (alarm.text_ru.clone(), alarm.text_en.clone())).unwrap_or_default();
            (member.node, SupplyReport { state, russian, english })
        });
        (members, reports.collect())
    }

    /// Writes a note if this node is the leader and the power state has changed. The error explains why the
    /// note was not written.
    async fn write(&self) -> Result<(), String> {
        let leads = matches!(self.cluster.role().role, Role::Leader { ready: true });
        if !leads {
            return Ok(());
        }
        let (members, reports) = self.member_reports();
        // A ready leader has applied all notes of earlier leaders.
        let before = match self.query.power_note() {
            Ok(before) => before.unwrap_or_default(),
            Err(error) => return Err(format!("the journal cannot be read: {error}")),
        };
        let Some(note) = note_if_changed(&before, &members, &reports) else { return Ok(()) };
        let op = note.op().ok_or("it is larger than a commit")?;
        match self.own.submit(op).await {
            Ok(Answer::Done { index, .. }) => {
                tracing::info!(index, text = note.english, "the journal has the cluster's power");
                Ok(())
            }
            Ok(other) => Err(format!("{other:?}")),
            Err(_) => Err("the node is going down".to_owned()),
        }
    }
}

/// Records power changes until the node stops.
pub async fn run(task: PowerNotesTask) {
    let mut pause = POLL_INTERVAL;
    loop {
        tokio::select! {
            () = task.stop.cancelled() => return,
            () = task.alarms.sleep(Duty::new("power notes"), pause) => {}
        }
        pause = match task.write().await {
            Ok(()) => POLL_INTERVAL,
            Err(reason) => {
                tracing::warn!(reason, "a note on the cluster's power was not written");
                RETRY_DELAY
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(state: Option<PowerState>) -> SupplyReport {
        let words = if state.is_some() { "ups1" } else { "" };
        SupplyReport { state, russian: words.into(), english: words.into() }
    }

    fn reports(all: &[(u64, Option<PowerState>)]) -> BTreeMap<u64, SupplyReport> {
        all.iter().map(|(node, state)| (*node, on(*state))).collect()
    }

    #[test]
    fn changes_are_written_once_and_silence_changes_nothing() {
        use PowerState::{Failing, OnBattery};
        let members: BTreeSet<u64> = [1, 2, 3].into();
        let well = PowerNote::default();
        let all = reports(&[(1, None), (2, None), (3, None)]);
        assert_eq!(note_if_changed(&well, &members, &all), None);

        let cut = reports(&[(1, None), (2, Some(OnBattery)), (3, Some(OnBattery))]);
        let lost = note_if_changed(&well, &members, &cut).expect("mains was lost");
        assert_eq!(lost.short, [(2, OnBattery), (3, OnBattery)].into());
        assert_eq!(lost.english, "power: node 2: on battery (ups1); node 3: on battery (ups1)");
        assert!(lost.russian.contains("сервер 2: работает от батареи"));
        assert_eq!(note_if_changed(&lost, &members, &cut), None, "it is written");

        let low = note_if_changed(
            &lost,
            &members,
            &reports(&[(1, None), (2, Some(OnBattery)), (3, Some(Failing))]),
        )
        .expect("a battery is low");
        assert_eq!(low.short, [(2, OnBattery), (3, Failing)].into());

        // Node 3 is down, so its power state is unknown.
        let back = note_if_changed(&low, &members, &reports(&[(1, None), (2, None)]))
            .expect("the second is on mains");
        assert_eq!(back.short, [(3, Failing)].into());
        assert_eq!(back.english, "power: node 3: battery low, it leaves (not heard of)");
        let all_back = note_if_changed(&back, &members, &all).expect("all are on mains");
        assert_eq!(all_back.english, "mains is back at every node");
        assert!(all_back.short.is_empty());

        // A node that was removed from the cluster no longer counts.
        assert!(
            note_if_changed(&back, &[1, 2].into(), &reports(&[(1, None), (2, None)]))
                .expect("over")
                .short
                .is_empty()
        );
    }
}
