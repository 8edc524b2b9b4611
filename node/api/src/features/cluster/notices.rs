//! Notices about the cluster's condition for staff (R-R1, R-R4). They are sent to every attached workstation
//! and to clients that watch notices. Each node reports what it observes itself, so notices arrive even when
//! there is no leader.

use okno_cluster::{ClusterHandle, ClusterStatus, MemberAlarm, MemberAlarms, NodePhase, api::Role};
use okno_infra::{
    alarms::{ActiveAlarm, Alarms, Severity, kinds},
    security_log::SecurityLog,
};
use okno_proto::v1;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::sync::broadcast;
use tokio_util::sync::CancellationToken;

/// The number of notices by which a subscriber may lag. Beyond that, it is sent the active notices again.
const LAG_MAX: usize = 256;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The kind of the notice that reports the end of an alarm.
const ALARM_OVER: &str = "ALARM_OVER";

/// Broadcasts this node's notices. Invariant: `active` holds exactly the conditions that are currently
/// active, by key.
pub struct Notices {
    state: Mutex<State>,
    published: broadcast::Sender<v1::Notice>,
}

#[derive(Default)]
struct State {
    sequence: u64,
    active: BTreeMap<String, v1::Notice>,
}

/// The content of a notice: its severity, its kind, and its text in both languages.
pub struct NoticeText<'a> {
    pub severity: v1::Severity,
    pub kind: &'a str,
    pub russian: String,
    pub english: String,
}

impl Default for Notices {
    fn default() -> Self {
        Self { state: Mutex::default(), published: broadcast::channel(LAG_MAX).0 }
    }
}

impl Notices {
    /// Broadcasts a one-time notice.
    pub fn publish(&self, content: &NoticeText<'_>) {
        let notice = self.make(&mut self.state.lock(), content);
        // Sending fails only if there are no subscribers.
        let _ = self.published.send(notice);
    }

    /// Marks the condition `key` as active and broadcasts its notice, unless it is already active.
    pub fn raise(&self, key: &str, content: &NoticeText<'_>) {
        let mut state = self.state.lock();
        if !state.active.contains_key(key) {
            let notice = self.make(&mut state, content);
            state.active.insert(key.to_owned(), notice.clone());
            let _ = self.published.send(notice);
        }
    }

    /// Clears the condition `key` and broadcasts the given notice, if the condition was active.
    pub fn clear(&self, key: &str, content: &NoticeText<'_>) {
        let mut state = self.state.lock();
        if state.active.remove(key).is_some() {
            let notice = self.make(&mut state, content);
            let _ = self.published.send(notice);
        }
    }

    /// Returns the active notices and a receiver for all later ones.
    pub fn subscribe(&self) -> (Vec<v1::Notice>, broadcast::Receiver<v1::Notice>) {
        let state = self.state.lock();
        (state.active.values().cloned().collect(), self.published.subscribe())
    }

    fn make(&self, state: &mut State, content: &NoticeText<'_>) -> v1::Notice {
        state.sequence += 1;
        v1::Notice {
            sequence: state.sequence,
            time: Some(SystemTime::now().into()),
            severity: content.severity.into(),
            kind: content.kind.to_owned(),
            text_ru: content.russian.clone(),
            text_en: content.english.clone(),
            details: BTreeMap::new(),
        }
    }
}

/// Polls the cluster's status until `stop` is cancelled, and publishes changes as notices. It also raises
/// node alarms for the cluster layer's alarms and for a security log that cannot be written.
pub async fn monitor(
    cluster: Arc<ClusterHandle>,
    notices: Arc<Notices>,
    alarms: Arc<Alarms>,
    security: SecurityLog,
    stop: CancellationToken,
) {
    let mut poll = tokio::time::interval(POLL_INTERVAL);
    poll.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut leader = None;
    let mut published = BTreeSet::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            _ = poll.tick() => {}
        }
        let status = cluster.status();
        update_alarms(&status, &alarms);
        let unrecorded =
            security.is_failed().then(|| "it cannot be written: the node's log says why".to_owned());
        alarms.set(kinds::SECURITY_LOG, unrecorded);
        alarms.set(kinds::SECURITY_LOG_FILES, security.warning());
        alarms.set(kinds::SIEM_BEHIND, security.siem().warning());
        cluster.set_alarms(to_members(&alarms));
        publish_alarms(&cluster.alarms(), status.node_id, &mut published, &notices);
        leader = publish_changes(&status, leader, &notices);
    }
    notices.raise(
        "stopping",
        &NoticeText {
            severity: v1::Severity::Warning,
            kind: "NODE_STOPPING",
            russian: "Сервер останавливается: рабочее место переключится на другой".into(),
            english: "the node is going down: attach to another".into(),
        },
    );
}

/// Sets and clears this node's alarms according to the cluster layer's status.
fn update_alarms(status: &ClusterStatus, alarms: &Alarms) {
    const FOLLOWED: [&str; 5] =
        [kinds::NODE_CLONED, kinds::CLOCK_DEVIATES, kinds::CLOCK_STEP, kinds::HASH_DIFFERS, kinds::HASH_TIE];
    for kind in FOLLOWED {
        let content: Vec<&str> = status
            .alarms
            .iter()
            .map(|text| kinds::parse(text))
            .filter_map(|(row, content)| row.filter(|row| row.kind == kind).map(|_| content))
            .collect();
        alarms.set(kind, (!content.is_empty()).then(|| content.join("; ")));
    }
    let unreachable: Vec<String> = status
        .members
        .iter()
        .filter(|member| member.id != status.node_id && !member.connected)
        .map(|member| member.id.to_string())
        .collect();
    alarms.set(
        kinds::MEMBER_DOWN,
        (!unreachable.is_empty()).then(|| format!("cannot be reached: node {}", unreachable.join(", "))),
    );
    let quarantined = match &status.phase {
        NodePhase::Quarantined { reason, remedy } => Some(format!("{reason}. {remedy}")),
        _ => None,
    };
    alarms.set(kinds::NODE_QUARANTINED, quarantined);
    let leaderless = matches!(status.role, Role::Candidate | Role::Follower { leader: None });
    alarms.set(kinds::NO_LEADER, leaderless.then(|| "no leader is known to this node".to_owned()));
}

/// Converts this node's alarms into the form that members exchange.
fn to_members(alarms: &Alarms) -> Vec<MemberAlarm> {
    let active = alarms.list().into_iter();
    active
        .map(|ActiveAlarm { alarm, since }| {
            let since = since.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
            MemberAlarm {
                kind: alarm.kind.into_owned(),
                severity: alarm.severity as u8,
                since_ms: i64::try_from(since.as_millis()).unwrap_or(i64::MAX),
                text_ru: alarm.text_ru,
                text_en: alarm.reason,
            }
        })
        .collect()
}

/// Raises and clears notices for the alarms that staff must know about, on any member. `published` holds the alarm
/// kind and node of each active notice.
fn publish_alarms(
    members: &[MemberAlarms],
    local_id: u64,
    published: &mut BTreeSet<(&'static str, u64)>,
    notices: &Notices,
) {
    let mut active = BTreeSet::new();
    for member in members {
        for alarm in &member.alarms {
            // A member that runs a newer release may report alarm kinds that are unknown here.
            let Some(row) = kinds::find(&alarm.kind).filter(|row| row.notify) else { continue };
            active.insert((row.kind, member.node));
            if !published.insert((row.kind, member.node)) {
                continue;
            }
            let severity = match Severity::from_number(alarm.severity) {
                Severity::Warning => v1::Severity::Warning,
                Severity::Alarm => v1::Severity::Alarm,
            };
            let (russian, english) = if member.node == local_id {
                (alarm.text_ru.clone(), alarm.text_en.clone())
            } else {
                let node = member.node;
                (format!("Сервер {node}: {}", alarm.text_ru), format!("node {node}: {}", alarm.text_en))
            };
            let content = NoticeText { severity, kind: row.kind, russian, english };
            notices.raise(&key_of(row.kind, member.node), &content);
        }
    }
    let over: Vec<_> = published.difference(&active).copied().collect();
    for (kind, node) in over {
        published.remove(&(kind, node));
        let text = kinds::find(kind).map_or(kind, |row| row.text_ru);
        notices.clear(
            &key_of(kind, node),
            &NoticeText {
                severity: v1::Severity::Info,
                kind: ALARM_OVER,
                russian: format!("Снято (сервер {node}): {text}"),
                english: format!("over on node {node}: {kind}"),
            },
        );
    }
}

fn key_of(kind: &str, node: u64) -> String {
    format!("alarm-{kind}-{node}")
}

/// Publishes changes of the leader, member connections and quarantine since the last poll. Returns the last
/// known leader.
fn publish_changes(status: &ClusterStatus, leader_before: Option<u64>, notices: &Notices) -> Option<u64> {
    let leader = match status.role {
        Role::Leader { .. } => Some(status.node_id),
        Role::Follower { leader } => leader,
        Role::Candidate => None,
    };
    let content =
        |severity, kind, russian: String, english: String| NoticeText { severity, kind, russian, english };
    match leader {
        None => notices.raise(
            "no-leader",
            &content(
                v1::Severity::Warning,
                "NO_LEADER",
                "Серверы передают работу друг другу: сохранение займёт несколько секунд, ничего не потеряно"
                    .into(),
                "no leader is known: changes are not taken for the moment".into(),
            ),
        ),
        Some(id) => {
            notices.clear(
                "no-leader",
                &content(
                    v1::Severity::Info,
                    "LEADER_KNOWN",
                    format!("Ведущий сервер: {id}"),
                    format!("the leader is node {id}"),
                ),
            );
            if leader_before.is_some_and(|before| before != id) {
                notices.publish(&content(
                    v1::Severity::Info,
                    "LEADER_CHANGED",
                    format!("Ведущим стал сервер {id}"),
                    format!("node {id} leads now"),
                ));
            }
        }
    }
    for member in status.members.iter().filter(|member| member.id != status.node_id) {
        let key = format!("member-{}", member.id);
        let id = member.id;
        if member.connected {
            notices.clear(
                &key,
                &content(
                    v1::Severity::Info,
                    "MEMBER_UP",
                    format!("Связь с сервером {id} восстановлена"),
                    format!("node {id} is back"),
                ),
            );
        } else {
            notices.raise(
                &key,
                &content(
                    v1::Severity::Warning,
                    "MEMBER_DOWN",
                    format!("Нет связи с сервером {id}"),
                    format!("node {id} cannot be reached"),
                ),
            );
        }
    }
    if let NodePhase::Quarantined { reason, remedy } = &status.phase {
        notices.raise(
            "quarantined",
            &content(
                v1::Severity::Alarm,
                "NODE_QUARANTINED",
                format!("Сервер {} закрыт: данные не прошли проверку", status.node_id),
                format!("node {} is quarantined: {reason}. {remedy}", status.node_id),
            ),
        );
    }
    // The last known leader is retained, so that a change is still reported after a period without a leader.
    leader.or(leader_before)
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_cluster::MemberStatus;

    fn status(role: Role, connected: bool) -> ClusterStatus {
        let member = |id, connected| MemberStatus {
            id,
            address: String::new(),
            connected,
            match_index: None,
            applied: None,
            clock_offset_ms: None,
            feature_level: None,
            quarantined: false,
            learner: false,
        };
        ClusterStatus {
            node_id: 1,
            cluster: uuid::Uuid::nil(),
            term: 1,
            leader: None,
            role,
            commit: 0,
            applied: 0,
            last_index: 0,
            members: vec![member(1, true), member(2, connected)],
            time_ms: 0,
            chain: [0; 32],
            phase: NodePhase::Serving,
            level: 1,
            alarms: Vec::new(),
        }
    }

    #[test]
    fn important_alarms_are_notified_when_raised_and_cleared() {
        let (alarms, notices, mut published) = (Alarms::default(), Notices::default(), BTreeSet::new());
        let (_, mut received) = notices.subscribe();
        let members = |alarms: &Alarms| {
            [
                MemberAlarms { node: 1, age_ms: 0, alarms: to_members(alarms) },
                MemberAlarms { node: 2, age_ms: 90, alarms: to_members(alarms) },
            ]
        };
        alarms.raise((kinds::DISK_FULL, "3 % free"));
        alarms.raise((kinds::BACKUP_OVERDUE, "30 h"));
        publish_alarms(&members(&alarms), 1, &mut published, &notices);
        publish_alarms(&members(&alarms), 1, &mut published, &notices);
        assert_eq!(notices.subscribe().0.len(), 2, "they stand for whoever attaches later");
        alarms.clear(kinds::DISK_FULL);
        publish_alarms(&members(&alarms), 1, &mut published, &notices);
        let mut texts = Vec::new();
        while let Ok(notice) = received.try_recv() {
            texts.push((notice.kind, notice.text_en));
        }
        let text = |kind: &str, text: &str| (kind.to_owned(), text.to_owned());
        assert_eq!(
            texts,
            [
                text("DISK_FULL", "3 % free"),
                text("DISK_FULL", "node 2: 3 % free"),
                text("ALARM_OVER", "over on node 1: DISK_FULL"),
                text("ALARM_OVER", "over on node 2: DISK_FULL"),
            ]
        );
        assert!(notices.subscribe().0.is_empty());
    }

    #[test]
    fn cluster_observations_become_alarms() {
        let alarms = Alarms::default();
        let mut seen = status(Role::Candidate, false);
        seen.alarms = vec!["HASH_DIFFERS: node 3, rows at index 7".into()];
        update_alarms(&seen, &alarms);
        let list = alarms.list();
        let found: Vec<&str> = list.iter().map(|one| &*one.alarm.kind).collect();
        assert_eq!(found, ["HASH_DIFFERS", "MEMBER_DOWN", "NO_LEADER"]);
        assert_eq!(list[1].alarm.reason, "cannot be reached: node 2");
        update_alarms(&status(Role::Leader { ready: true }, true), &alarms);
        assert!(alarms.list().is_empty(), "{:?}", alarms.list());
    }

    #[test]
    fn changes_are_reported_once_and_conditions_stay_active() {
        let notices = Notices::default();
        let (active, mut published) = notices.subscribe();
        assert!(active.is_empty());
        let mut leader = None;
        for (role, connected) in [
            (Role::Follower { leader: Some(2) }, true),
            (Role::Follower { leader: Some(2) }, true),
            (Role::Candidate, false),
            (Role::Candidate, false),
            (Role::Leader { ready: true }, false),
            (Role::Leader { ready: true }, true),
        ] {
            leader = publish_changes(&status(role, connected), leader, &notices);
        }
        let mut kinds = Vec::new();
        let mut last = 0;
        while let Ok(notice) = published.try_recv() {
            assert_eq!(notice.sequence, last + 1);
            last = notice.sequence;
            kinds.push(notice.kind);
        }
        assert_eq!(kinds, ["NO_LEADER", "MEMBER_DOWN", "LEADER_KNOWN", "LEADER_CHANGED", "MEMBER_UP"]);
        assert!(notices.subscribe().0.is_empty(), "nothing stands any more");
    }
}
