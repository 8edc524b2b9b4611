//! Watches certificate files for changes. File system events trigger a reload quickly. Periodic polling
//! covers network file systems and container mounts, which send no events.

use super::side::Side;
use crate::alarms::Duty;
use notify::{RecursiveMode, Watcher};
use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};
use tokio::sync::{Notify, mpsc};
use tokio_util::sync::CancellationToken;

/// The delay between a file event and the reload, because a certificate and its key are rarely replaced at
/// the same moment.
const DEBOUNCE: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_secs(20);

/// Reloads `sides` when their files change, when `trigger` is notified, and every 20 s, until `stop`.
pub async fn watch(sides: Vec<Arc<Side>>, trigger: Arc<Notify>, stop: CancellationToken) {
    // A channel of capacity one merges any number of events into one reload.
    let (sender, mut events) = mpsc::channel::<()>(1);
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        if event.is_ok_and(|event| !event.kind.is_access()) {
            let _ = sender.try_send(());
        }
    })
    .inspect_err(|error| tracing::warn!(%error, "no file events: certificates are looked at every 20 s"))
    .ok();
    // Watch the directories, because a watch on a file is lost when a rename replaces it.
    let files: Vec<_> = sides.iter().flat_map(|side| side.files()).collect();
    let directories: BTreeSet<&Path> = files.iter().filter_map(|file| file.parent()).collect();
    for directory in directories {
        if let Some(watcher) = &mut watcher
            && let Err(error) = watcher.watch(directory, RecursiveMode::NonRecursive)
        {
            tracing::warn!(directory = %directory.display(), %error, "no file events for this directory");
        }
    }
    let events_possible = watcher.is_some();
    let mut poll = tokio::time::interval(POLL_INTERVAL);
    loop {
        sides.iter().for_each(|side| side.alarms.rest(Duty::quick("certificate reloads"), POLL_INTERVAL));
        tokio::select! {
            () = stop.cancelled() => return,
            _ = poll.tick() => {}
            () = trigger.notified() => {}
            event = events.recv(), if events_possible => {
                if event.is_none() { return }
                tokio::time::sleep(DEBOUNCE).await;
                while events.try_recv().is_ok() {}
            }
        }
        let sides = sides.clone();
        let reloaded =
            tokio::task::spawn_blocking(move || sides.iter().for_each(|side| drop(side.reload()))).await;
        if let Err(error) = reloaded {
            tracing::error!(%error, "reloading certificates failed");
        }
    }
}
