//! Lists the backup target, to see how far a restore would reach. No node's own account of its archive counts.

use super::{Shared, oknoctl};
use okno_checks::report::Text;
use okno_client::{CallOptions, Client, v1 as proto};
use serde_json::Value;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const PAUSE: Duration = Duration::from_millis(500);
const LISTED_WITHIN: Duration = Duration::from_secs(30);
/// After this time, another node is asked for the listing.
const NODE_ANSWERS_WITHIN: Duration = Duration::from_secs(3);

/// A backup target that this host can read.
#[derive(Debug, Clone)]
pub struct Target {
    /// A directory, or the URL of a bucket.
    pub place: PathBuf,
    /// The `--bucket-…` options of `oknoctl`.
    pub bucket: Vec<String>,
}

impl Target {
    /// Runs an `oknoctl` command on one cluster's backups, and returns its JSON. The last of `words` is the option that
    /// takes the target.
    pub async fn oknoctl(&self, words: &[&str], cluster_id: &str) -> Result<Value, String> {
        let rest = ["--of", cluster_id].into_iter().chain(self.bucket.iter().map(String::as_str));
        let arguments =
            words.iter().map(OsStr::new).chain([self.place.as_os_str()]).chain(rest.map(OsStr::new));
        let output = oknoctl::run(Vec::from_iter(arguments)).await;
        match output.error {
            Some(error) => Err(format!("oknoctl {}: {error}", words[0])),
            None => output.json.ok_or_else(|| "oknoctl printed no JSON".to_owned()),
        }
    }

    /// Returns what `oknoctl backup list` says about a cluster's newest backup.
    pub async fn newest(&self, cluster_id: &str) -> Result<Value, String> {
        let listed = self.oknoctl(&["backup", "list", "--target"], cluster_id).await?;
        let newest = listed["backups"].as_array().and_then(|backups| backups.last());
        let newest = newest.ok_or("the target has no backup of this cluster")?;
        if newest["archived_to"].is_u64() {
            Ok(newest.clone())
        } else {
            Err(format!("the newest backup is unreadable: {}", newest["problem"]))
        }
    }
}

/// Who lists the target.
pub(super) enum Source {
    Target(Target),
    Node(Client),
}

/// The last log index that the target had at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Listing {
    pub at: Instant,
    pub reached: u64,
}

#[derive(Debug, Default)]
pub(super) struct Listings {
    pub all: Vec<Listing>,
    /// The last failure to list the target.
    pub error: Option<String>,
}

impl Listings {
    pub fn reached(&self) -> u64 {
        self.all.last().map_or(0, |listing| listing.reached)
    }
}

/// Takes the first listing. The error says why the lag cannot be measured.
pub(super) async fn begin(source: &Source, record: &Shared) -> Result<(), Text> {
    let listing = list(source, record).await.map_err(|why| {
        Text::new(
            format!("резервные копии не читаются ({why})"),
            format!("the backups cannot be listed ({why})"),
        )
    })?;
    record.lock().listings.all.push(listing);
    Ok(())
}

pub(super) async fn watch(source: Source, record: Shared) {
    loop {
        tokio::time::sleep(PAUSE).await;
        let listed = list(&source, &record).await;
        let listings = &mut record.lock().listings;
        // A target that cannot be read is not known to have grown.
        let listing = listed.unwrap_or_else(|why| {
            listings.error = Some(why);
            Listing { at: Instant::now(), reached: listings.reached() }
        });
        listings.all.push(listing);
    }
}

async fn list(source: &Source, record: &Shared) -> Result<Listing, String> {
    let cluster_id = record.lock().members.cluster_id.clone();
    let listed = async {
        match source {
            Source::Target(target) => list_here(target, &cluster_id).await,
            Source::Node(client) => list_through_a_node(client).await,
        }
    };
    tokio::time::timeout(LISTED_WITHIN, listed)
        .await
        .map_err(|_| format!("no listing within {LISTED_WITHIN:?}"))?
}

async fn list_here(target: &Target, cluster_id: &str) -> Result<Listing, String> {
    let newest = target.newest(cluster_id).await?;
    let read = newest["archive_read_ms"].as_u64().map(|ms| UNIX_EPOCH + Duration::from_millis(ms));
    let ago = read.and_then(|read| SystemTime::now().duration_since(read).ok()).unwrap_or_default();
    let at = Instant::now().checked_sub(ago).unwrap_or_else(Instant::now);
    Ok(Listing { at, reached: newest["archived_to"].as_u64().unwrap_or(0) })
}

/// Of a node's two targets, the one that is further behind counts.
async fn list_through_a_node(client: &Client) -> Result<Listing, String> {
    let mut failure = String::new();
    for endpoint in 0..client.endpoints().len() {
        let options =
            CallOptions { deadline: Some(NODE_ANSWERS_WITHIN), endpoint: Some(endpoint), once: true };
        let at = Instant::now();
        match client.call_with(proto::ListBackupsRequest {}, options).await {
            Ok(answer) => {
                let ranges = answer.response.restorable.into_iter();
                let ends: BTreeMap<String, u64> =
                    ranges.map(|range| (range.target, range.to_index)).collect();
                match ends.into_values().min() {
                    Some(reached) => return Ok(Listing { at, reached }),
                    None => "the node names nothing that can be restored".clone_into(&mut failure),
                }
            }
            Err(error) => failure = error.to_string(),
        }
    }
    Err(failure)
}
