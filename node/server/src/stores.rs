//! Opens a node's data directory, identity and database, and starts the Raft cluster component on them.
//!
//! If the data are valid, the node starts as a member. Otherwise it starts in quarantine on an empty
//! in-memory store (see [`crate::quarantine`]). Health and administration then work as usual, and the data
//! are left untouched.

use crate::{
    data::{DataDirectory, DataError, Lock},
    moves, quarantine,
    settings::Settings,
    wiring,
};
use anyhow::{Context, Result};
use okno_cluster::{
    Cluster, ClusterHandle, ClusterParts, ClusterSettings, PeerConnector, PeerService, ProcessExit,
    Quarantine, TimeLimit,
};
use okno_storage::{
    identity::IdentityRecord,
    rocks::RocksOptions,
    snapshot::{DatabaseHome, RocksHome},
};
use std::sync::Arc;

/// The locked data directory, after its identity has been read but before the database is opened.
pub enum LockedDirectory {
    Readable(Box<DataDirectory>),
    /// The `identity` file exists but is unreadable, so the node must start in quarantine.
    Unreadable(Lock, Quarantine),
}

/// The running cluster component and the storage that it uses.
pub struct Started {
    pub cluster: Arc<ClusterHandle>,
    pub peer_service: PeerService,
    /// The location of the live database, which a snapshot from another member may replace. `None` if the
    /// node is quarantined and runs on an empty store.
    pub home: Option<Arc<RocksHome>>,
    /// The node's identity as read at startup, or `None` if the node is quarantined.
    pub record: Option<IdentityRecord>,
    /// The lock on the data directory, which must be held while the node runs.
    pub lock: Lock,
}

impl LockedDirectory {
    /// Locks the data directory and reads its identity. Fails if the directory has no identity, belongs to
    /// another node, or is in use.
    pub fn take(settings: &Settings) -> Result<Self, DataError> {
        let path = &settings.node.data_dir;
        match DataDirectory::open(path) {
            Ok(data) => {
                data.check(settings)?;
                Ok(Self::Readable(Box::new(data)))
            }
            Err(error) => match quarantine::from_data_error(&error) {
                Some(why) => Ok(Self::Unreadable(Lock::take(path)?, why)),
                None => Err(error),
            },
        }
    }

    /// Opens the database and starts the cluster component on it. If the data are invalid or a quarantine is
    /// on record, starts it in quarantine on an empty store.
    pub async fn start(
        self,
        settings: &Settings,
        connector: Arc<dyn PeerConnector>,
        time: Arc<dyn TimeLimit>,
    ) -> Result<Started> {
        let path = &settings.node.data_dir;
        let (record, lock, why) = match self {
            Self::Unreadable(lock, why) => (None, lock, why),
            Self::Readable(data) => {
                let record = data.identity.record().clone();
                tracing::info!(
                    cluster = %record.cluster, node = record.node_id, incarnation = %record.incarnation, "starting"
                );
                let recorded = quarantine::recorded(path)
                    .with_context(|| format!("{}: reading {}", path.display(), quarantine::FILE))?;
                match recorded {
                    Some(recorded) => (Some(record), data.into_parts().1, recorded.into()),
                    None => match start_member(*data, settings, connector.clone(), time).await? {
                        Ok(started) => return Ok(started),
                        Err((lock, why)) => (Some(record), lock, why),
                    },
                }
            }
        };
        if let Err(error) = quarantine::record(path, &why) {
            tracing::error!(%error, "the quarantine is not remembered across a restart");
        }
        let (engine, identity) = quarantine::empty_store(record, settings)?;
        let parts = ClusterParts { engine, identity, home: None, connector, fatal: Arc::new(ProcessExit) };
        let (cluster, peer_service) =
            Cluster::start_quarantined(wiring::cluster_settings(settings), parts, why).await?;
        Ok(Started { cluster, peer_service, home: None, record: None, lock })
    }
}

/// Starts the cluster component on the real database. The inner error means that the node must start in
/// quarantine, and the outer one that the process must exit.
async fn start_member(
    data: DataDirectory,
    settings: &Settings,
    connector: Arc<dyn PeerConnector>,
    time: Arc<dyn TimeLimit>,
) -> Result<Result<Started, (Lock, Quarantine)>> {
    let options = RocksOptions { section: settings.storage.clone(), ..RocksOptions::default() };
    let path = settings.node.data_dir.clone();
    let (data, home) = tokio::task::spawn_blocking(move || {
        let home = data.open_engine(&options).and_then(|engine| Ok(RocksHome::new(path, engine, &options)?));
        (data, home)
    })
    .await
    .context("opening the database")?;
    let (identity, lock) = data.into_parts();
    let (record, cluster) = (Some(identity.record().clone()), identity.record().cluster);
    let home = match home {
        Ok(home) => Arc::new(home),
        Err(error) => match quarantine::from_data_error(&error) {
            Some(why) => return Ok(Err((lock, why))),
            None => return Err(error.into()),
        },
    };
    let parts = ClusterParts {
        engine: home.engine(),
        identity,
        home: Some(home.clone()),
        connector,
        fatal: Arc::new(ProcessExit),
    };
    let moved = moves::stored(&settings.node.data_dir, cluster)?;
    let settings = ClusterSettings { moved, time_limit: Some(time), ..wiring::cluster_settings(settings) };
    match Cluster::start(settings, parts).await {
        Ok((cluster, peer_service)) => {
            Ok(Ok(Started { cluster, peer_service, home: Some(home), record, lock }))
        }
        Err(error) => match quarantine::from_cluster_error(&error) {
            Some(why) => Ok(Err((lock, why))),
            None => Err(error.into()),
        },
    }
}
