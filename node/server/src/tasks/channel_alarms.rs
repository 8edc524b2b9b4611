//! The alarms about integration channels. The leader raises those about a channel's state, and each node those about the
//! connectors that call it.

use crate::metrics::channels::waiting;
use okno_api::{middleware::MiddlewareState, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::{
    channel::{Breaker, Mode},
    time::HOUR_MS,
};
use okno_infra::alarms::Duty;
use okno_infra::alarms::{
    Alarms,
    kinds::{
        CHANNEL_BEHIND, CHANNEL_BREAKER_OPEN, CHANNEL_DEAD_LETTERS, CHANNEL_PARKED, CHANNEL_UNSERVED,
        CONNECTOR_ABSENT, CONNECTOR_PROBLEM, CONNECTOR_REFUSED,
    },
    listing,
};
use okno_runtime::channels::ChannelHead;
use okno_storage::error::StorageError;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The age of a backlog that raises an alarm. `OknoChannelBehind` has the same limit.
const BEHIND_MS: i64 = 4 * HOUR_MS;
/// The leader's alarms, each with the time for which its condition must last and the start of its reason. A connector
/// reattaches within ten seconds, and the other times are those of the alert rules.
const CONDITIONS: [(&str, Duration, &str); 6] = [
    (CONNECTOR_ABSENT, Duration::from_secs(30), "no connector is attached to the channel"),
    (CHANNEL_UNSERVED, Duration::from_secs(20 * 60), "messages wait and none is dispatched"),
    (CHANNEL_BEHIND, Duration::ZERO, "the oldest message has waited for hours"),
    (CHANNEL_BREAKER_OPEN, Duration::from_secs(5 * 60), "the circuit breaker stays open"),
    (CHANNEL_DEAD_LETTERS, Duration::ZERO, "there are dead letters"),
    (CHANNEL_PARKED, Duration::from_secs(3_600), "inbound messages stay parked"),
];

/// What the leader remembers of a channel between two checks.
#[derive(Default)]
struct Watch {
    handed_total: u64,
    /// The time since which each of [`CONDITIONS`] has held.
    since: [Option<Instant>; CONDITIONS.len()],
}

impl Watch {
    /// Returns, for each of [`CONDITIONS`] that has lasted long enough, the text that names this channel in its alarm.
    fn check(
        &mut self,
        head: &ChannelHead,
        attended: bool,
        (now, now_ms): (Instant, i64),
    ) -> [Option<String>; CONDITIONS.len()] {
        let (root, code) = (&head.root, &head.code);
        let (counts, waiting) = (&root.counts, waiting(head));
        let is_closed = matches!(root.account.breaker, Breaker::Closed { .. });
        let is_idle = std::mem::replace(&mut self.handed_total, root.handed_total) == root.handed_total;
        let age_ms = counts.oldest_ms.map_or(0, |at| now_ms.saturating_sub(at));
        let expects_connector = root.mode != Mode::Paused && !head.settings.connectors.is_empty();
        let is_unserved = waiting > 0 && counts.out == 0 && is_idle && is_closed && root.mode == Mode::Open;
        let mut found = [
            (expects_connector && !attended).then(|| format!("{code} ({waiting} waiting)")),
            is_unserved.then(|| format!("{code} ({waiting} waiting)")),
            (waiting > 0 && age_ms > BEHIND_MS).then(|| format!("{code} ({} h)", age_ms / HOUR_MS)),
            (!is_closed).then(|| code.clone()),
            (counts.dead > 0).then(|| format!("{code} ({})", counts.dead)),
            (counts.parked > 0).then(|| format!("{code} ({})", counts.parked)),
        ];
        for ((text, since), (_, lasts, _)) in found.iter_mut().zip(&mut self.since).zip(CONDITIONS) {
            *since = text.as_ref().map(|_| since.unwrap_or(now));
            if since.is_some_and(|since| now.duration_since(since) < lasts) {
                *text = None;
            }
        }
        found
    }
}

const DUTY: Duty = Duty::new("channel checks");

/// Updates the alarms until the node stops.
pub async fn run(backend: Arc<NodeBackend>, clients: Arc<MiddlewareState>, alarms: Arc<Alarms>) {
    let mut watches = BTreeMap::new();
    let work = async {
        loop {
            alarms.sleep(DUTY, POLL_INTERVAL).await;
            alarms.set(CONNECTOR_REFUSED, listing("this node refuses", refused(&backend, &clients)));
            alarms.set(CONNECTOR_PROBLEM, listing("connectors report", backend.traffic.problems()));
            let heads = tokio::task::block_in_place(|| heads(&backend));
            alarms.report(DUTY, &heads);
            if let Ok(heads) = heads {
                check_channels(&backend, &heads, &mut watches, &alarms).await;
            }
        }
    };
    backend.stop.run_until_cancelled(work).await;
}

/// Describes the connectors that were refused recently and would be refused again.
fn refused(backend: &NodeBackend, clients: &MiddlewareState) -> Vec<String> {
    let now = Instant::now();
    let recent = [backend.traffic.refusals.recent(now), clients.refused_connectors.recent(now)].concat();
    let describe = |(connector, channel): (String, Option<String>)| match channel {
        None => Some(format!("{connector} (its grant does not allow the call)")),
        Some(channel) => {
            let refusal = backend.connector_channel(&channel, &connector).err()?;
            Some(format!("{connector} on channel {channel} ({})", refusal.reason()))
        }
    };
    recent.into_iter().filter_map(describe).collect()
}

/// Reads every channel if this node is the leader, and none otherwise.
fn heads(backend: &NodeBackend) -> Result<Vec<ChannelHead>, StorageError> {
    if backend.cluster.role().leading_term().is_none() {
        return Ok(Vec::new());
    }
    let view = backend.query.snapshot()?;
    view.channels(None, usize::MAX)?.iter().filter_map(|code| view.channel_head(code).transpose()).collect()
}

async fn check_channels(
    backend: &NodeBackend,
    heads: &[ChannelHead],
    watches: &mut BTreeMap<String, Watch>,
    alarms: &Alarms,
) {
    let (mut before, mut found) = (std::mem::take(watches), Vec::new());
    for head in heads {
        // An unanswered question means that leadership is moving, which says nothing about the connectors.
        let attended = backend.is_attended(&head.code).await.unwrap_or(true);
        let mut watch = before.remove(&head.code).unwrap_or_default();
        found.push(watch.check(head, attended, (Instant::now(), backend.query.applied().1)));
        watches.insert(head.code.clone(), watch);
    }
    for (place, (kind, _, what)) in CONDITIONS.into_iter().enumerate() {
        alarms.set(kind, listing(what, found.iter().filter_map(|texts| texts[place].clone())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::channel::{Root, Settings};

    struct Channel {
        head: ChannelHead,
        watch: Watch,
        began: Instant,
    }

    impl Channel {
        fn new() -> Self {
            let settings = Arc::new(Settings { connectors: vec!["egrn-1".into()], ..Settings::default() });
            let head = ChannelHead {
                code: "egrn".into(),
                root: Root::default(),
                settings,
                head_index: 1,
                applied_index: 1,
            };
            Self { head, watch: Watch::default(), began: Instant::now() }
        }

        fn alarms(&mut self, attended: bool, seconds: u32) -> Vec<&'static str> {
            let now = (self.began + Duration::from_secs(seconds.into()), i64::from(seconds) * 1_000);
            let found = self.watch.check(&self.head, attended, now);
            CONDITIONS.iter().zip(found).filter_map(|((kind, ..), text)| text.map(|_| *kind)).collect()
        }
    }

    #[test]
    fn a_connector_is_absent_only_after_it_had_time_to_return() {
        let mut channel = Channel::new();
        assert!(channel.alarms(false, 0).is_empty() && channel.alarms(false, 29).is_empty());
        assert_eq!(channel.alarms(false, 30), [CONNECTOR_ABSENT]);
        assert!(channel.alarms(true, 31).is_empty() && channel.alarms(false, 32).is_empty());
        channel.head.root.mode = Mode::Paused;
        assert!(channel.alarms(false, 100).is_empty(), "a paused channel needs no connector");
    }

    #[test]
    fn parked_messages_raise_an_alarm_after_an_hour() {
        let mut channel = Channel::new();
        channel.head.root.counts.parked = 1;
        assert!(channel.alarms(true, 0).is_empty() && channel.alarms(true, 3_599).is_empty());
        assert_eq!(channel.alarms(true, 3_600), [CHANNEL_PARKED]);
    }

    #[test]
    fn a_backlog_raises_the_alarm_of_its_cause() {
        let mut channel = Channel::new();
        (channel.head.root.counts.live, channel.head.root.counts.oldest_ms) = (3, Some(0));
        assert!(channel.alarms(true, 0).is_empty());
        assert_eq!(channel.alarms(true, 1_200), [CHANNEL_UNSERVED]);
        channel.head.root.handed_total += 1;
        assert!(channel.alarms(true, 1_203).is_empty(), "a message was dispatched");
        channel.head.root.account.breaker = Breaker::HalfOpen { trips: 1 };
        assert!(channel.alarms(true, 1_206).is_empty());
        assert_eq!(channel.alarms(true, 3_000), [CHANNEL_BREAKER_OPEN]);
        channel.head.root.counts.dead = 1;
        assert_eq!(
            channel.alarms(true, 15_000),
            [CHANNEL_BEHIND, CHANNEL_BREAKER_OPEN, CHANNEL_DEAD_LETTERS]
        );
    }
}
