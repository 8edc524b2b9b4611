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
use okno_ops::power::Kind;
use okno_runtime::{
    call::Answer,
    query::Query,
    runtime::Own,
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
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The maximum age of a member's report. Older reports are ignored.
const HEARD_WITHIN_MS: u64 = 3_000;
/// The delay before retrying a note that was not applied.
const AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The dependencies of the task that writes power notes.
pub struct Parts {
    pub cluster: Arc<ClusterHandle>,
    pub query: Query,
    pub own: Own,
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

/// Returns the note to write if the power state differs from `before`. `said` holds the reports of the
/// members that reported recently.
fn changed(
    before: &PowerNote,
    members: &BTreeSet<u64>,
    said: &BTreeMap<u64, SupplyReport>,
) -> Option<PowerNote> {
    let mut now = PowerNote::default();
    let (mut russian, mut english) = (String::new(), String::new());
    for node in members {
        let heard = said.get(node);
        let state = match heard {
            Some(said) => said.state,
            None => before.short.get(node).copied(),
        };
        let Some(state) = state else { continue };
        now.short.insert(*node, state);
        let (of_it, of_it_english) = match state {
            PowerState::OnBattery => ("работает от батареи", "on battery"),
            PowerState::Failing => ("батарея на исходе", "battery low, it leaves"),
        };
        let parted = if russian.is_empty() { "" } else { "; " };
        // Writing to a `String` cannot fail.
        let _ = write!(russian, "{parted}сервер {node}: {of_it}");
        let _ = write!(english, "{parted}node {node}: {of_it_english}");
        match heard {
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

impl Parts {
    /// Returns the ids of all members, and the power reports of those that reported recently.
    fn look(&self) -> (BTreeSet<u64>, BTreeMap<u64, SupplyReport>) {
        let members = self.cluster.members().current.iter().map(|member| member.node_id).collect();
        let alarms = self.cluster.alarms();
        let fresh = alarms.into_iter().filter(|member| member.heard_ms_ago <= HEARD_WITHIN_MS);
        let said = fresh.map(|member| {
            let of = |kind: Kind| member.alarms.iter().find(|alarm| alarm.kind == kind.name());
            let (state, alarm) = match (of(Kind::PowerFailing), of(Kind::OnBattery)) {
                (Some(alarm), _) => (Some(PowerState::Failing), Some(alarm)),
                (None, Some(alarm)) => (Some(PowerState::OnBattery), Some(alarm)),
                (None, None) => (None, None),
            };
            let (russian, english) =
                alarm.map(|alarm| (alarm.text_ru.clone(), alarm.text_en.clone())).unwrap_or_default();
            (member.node, SupplyReport { state, russian, english })
        });
        (members, said.collect())
    }

    /// Writes a note if this node is the leader and the power state has changed. The error explains why the
    /// note was not written.
    async fn write(&self) -> Result<(), String> {
        let leads = matches!(self.cluster.role().role, Role::Leader { ready: true });
        if !leads {
            return Ok(());
        }
        let (members, said) = self.look();
        // A ready leader has applied all notes of earlier leaders.
        let before = match self.query.power_note() {
            Ok(before) => before.unwrap_or_default(),
            Err(error) => return Err(format!("the journal cannot be read: {error}")),
        };
        let Some(note) = changed(&before, &members, &said) else { return Ok(()) };
        let op = note.op().ok_or("it is larger than a commit")?;
        match self.own.ask(op).await {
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
pub async fn keep(parts: Parts) {
    let mut pause = LOOK_EVERY;
    loop {
        tokio::select! {
            () = parts.stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
        pause = match parts.write().await {
            Ok(()) => LOOK_EVERY,
            Err(reason) => {
                tracing::warn!(reason, "a note on the cluster's power was not written");
                AGAIN_AFTER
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

    fn said(all: &[(u64, Option<PowerState>)]) -> BTreeMap<u64, SupplyReport> {
        all.iter().map(|(node, state)| (*node, on(*state))).collect()
    }

    #[test]
    fn changes_are_written_once_and_silence_changes_nothing() {
        use PowerState::{Failing, OnBattery};
        let members: BTreeSet<u64> = [1, 2, 3].into();
        let well = PowerNote::default();
        let all = said(&[(1, None), (2, None), (3, None)]);
        assert_eq!(changed(&well, &members, &all), None);

        let cut = said(&[(1, None), (2, Some(OnBattery)), (3, Some(OnBattery))]);
        let lost = changed(&well, &members, &cut).expect("mains was lost");
        assert_eq!(lost.short, [(2, OnBattery), (3, OnBattery)].into());
        assert_eq!(lost.english, "power: node 2: on battery (ups1); node 3: on battery (ups1)");
        assert!(lost.russian.contains("сервер 2: работает от батареи"));
        assert_eq!(changed(&lost, &members, &cut), None, "it is written");

        let low = changed(&lost, &members, &said(&[(1, None), (2, Some(OnBattery)), (3, Some(Failing))]))
            .expect("a battery is low");
        assert_eq!(low.short, [(2, OnBattery), (3, Failing)].into());

        // Node 3 is down, so its power state is unknown.
        let back = changed(&low, &members, &said(&[(1, None), (2, None)])).expect("the second is on mains");
        assert_eq!(back.short, [(3, Failing)].into());
        assert_eq!(back.english, "power: node 3: battery low, it leaves (not heard of)");
        let all_back = changed(&back, &members, &all).expect("all are on mains");
        assert_eq!(all_back.english, "mains is back at every node");
        assert!(all_back.short.is_empty());

        // A node that was removed from the cluster no longer counts.
        assert!(
            changed(&back, &[1, 2].into(), &said(&[(1, None), (2, None)])).expect("over").short.is_empty()
        );
    }
}
