//! A node that has played the scripts' section `start`, and can return to that state.

use super::{player::Player, record::Recorder, script::Scripts, signer, start};
use okno_e2e::{cluster::Cluster, process::Process};
use serde_json::Value;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

pub struct Stage {
    pub cluster: Cluster,
    pub scripts: Scripts,
    release: String,
    /// What the section `start` has set.
    pub variables: BTreeMap<String, Value>,
    /// The node's data after the section `start`.
    saved: PathBuf,
    _signer: Process,
}

impl Stage {
    /// Sets a centre up from a release's sources, and writes `data` and `signer` into a folder.
    pub async fn set_up(release: &str, sources: &Path, folder: &Path) -> Result<Self, String> {
        let mut cluster = start::prepare();
        signer::create(&cluster, folder);
        let signer = signer::start(&cluster).await;
        cluster.start_all();
        cluster.wait_ready().await;
        start::fill(&cluster, sources).await;
        let scripts = Scripts::read(cluster.status(1).await.expect("the node serves").level);
        let mut recorder = Recorder::new(Player::new(&cluster, release).await, release, BTreeMap::new());
        recorder.journey(&scripts, "start").await?;
        let (variables, saved) = (recorder.into_variables(), folder.join("data"));
        assert!(cluster.terminate(1).await.success());
        crate::copy(&cluster.entry(1).data, &saved);
        cluster.start_all();
        cluster.wait_ready().await;
        Ok(Self { cluster, scripts, release: release.into(), variables, saved, _signer: signer })
    }

    /// Restarts the node on the data that it had after the section `start`.
    pub async fn reset(&mut self) {
        assert!(self.cluster.terminate(1).await.success());
        let data = self.cluster.entry(1).data.clone();
        fs::remove_dir_all(&data).expect("the folder is writable");
        crate::copy(&self.saved, &data);
        self.cluster.start_all();
        self.cluster.wait_ready().await;
    }

    pub async fn player(&self) -> Player<'_> {
        Player::new(&self.cluster, &self.release).await
    }

    pub async fn recorder(&self) -> Recorder<'_> {
        Recorder::new(self.player().await, &self.release, self.variables.clone())
    }
}
