//! Gives a cluster buckets for its backups and old files, and waits for what the nodes do with them.

use crate::harness::cluster::Cluster;
use crate::harness::files::TestFile;
use crate::harness::{eventually, in_time, plan};
pub use okno_bucket::{
    BucketSection,
    stand_in::{Fault, StandIn, empty_place},
};
use okno_client::v1 as proto;
use std::time::Duration;

/// Returns the arguments of `oknoctl` that name a bucket. `option` is `--target` or `--from`.
pub fn arguments<'a>(option: &'a str, bucket: &'a BucketSection) -> [&'a str; 4] {
    let credentials = bucket.credentials_file.to_str().expect("temporary folders have plain names");
    [option, &bucket.url, "--bucket-credentials", credentials]
}

/// Returns true if a server has an object of the file.
pub fn has_object(server: &StandIn, file: &TestFile) -> bool {
    server.objects("").keys().any(|key| key.contains(&file.id))
}

impl Cluster {
    /// Sets the bucket of the section `backup` or `files`. It takes effect at each node's next start.
    pub fn set_bucket(&self, section: &str, bucket: &BucketSection) {
        let section = format!("{section}.bucket");
        self.set(&section, "url", bucket.url.as_str());
        self.set(&section, "credentials_file", plan::path_value(&bucket.credentials_file));
    }

    /// Makes files move to the bucket after a second, and leave the nodes ten seconds after their upload.
    pub fn move_files_at_once(&self, bucket: &BucketSection) {
        self.set_bucket("files", bucket);
        self.set("files", "move_after", "1s");
        self.set("files", "cache_bytes_max", "0B");
        self.set("files", "orphans_kept", "10s");
    }

    /// Waits until no running node has a replica of these files.
    pub async fn wait_evicted(&self, files: &[TestFile], within: Duration) {
        eventually("the files have left the nodes", within, async || {
            let holds = |node: &u64| files.iter().any(|file| self.replica_path(*node, file).exists());
            self.running().into_iter().find(holds).map_or(Ok(()), Err)
        })
        .await;
    }

    /// Waits until a node has an alarm of this kind that mentions `cause`, or with `None` until no node has one.
    pub async fn wait_alarm_cause(
        &self,
        kind: &str,
        cause: Option<&str>,
        within: Duration,
    ) -> Result<(), String> {
        in_time(&format!("the alarm {kind}: {cause:?}"), within, async || {
            let listed = self.admin().call(proto::ListAlarmsRequest::default()).await;
            let alarms = listed.map_err(|error| error.to_string())?.alarms;
            let texts: Vec<String> =
                alarms.iter().filter(|alarm| alarm.kind == kind).map(|alarm| format!("{alarm:?}")).collect();
            let is_reached =
                cause.map_or(texts.is_empty(), |cause| texts.iter().any(|text| text.contains(cause)));
            if is_reached { Ok(()) } else { Err(texts.join("; ")) }
        })
        .await
    }
}
