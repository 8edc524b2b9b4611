//! Gives a cluster a standby site, and measures what the loss of a site costs. The hosts of all sites belong to one
//! [`Cluster`], so its clients list them all, as an operator's do.

use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::members::{CtlOutput, oknoctl};
use crate::harness::pki::{self, Leaf};
use crate::harness::{PATIENCE, eventually, http, people, plan};
use crate::promises::Target;
use okno_client::{Class, v1 as proto};
use serde_json::Value;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use tokio::task::JoinSet;
use uuid::Uuid;

/// A standby reports a certificate that ends soon as a problem.
const CERTIFICATES_LAST: Duration = Duration::from_secs(365 * 24 * 3_600);

/// The hosts of one site, and the id that their cluster has or will have.
#[derive(Debug, Clone)]
pub struct Site {
    pub id: Uuid,
    pub nodes: Vec<u64>,
}

impl Cluster {
    pub fn shared_target(&self) -> PathBuf {
        self.scratch().join("target")
    }

    /// Returns the backup target in the first node's settings: its directory, or else its bucket.
    pub fn target(&self) -> Option<Target> {
        let text = std::fs::read_to_string(&self.file.nodes[0].settings).expect("the settings are readable");
        let backup = &text.parse::<toml::Table>().expect("the settings are TOML")["backup"];
        let set = |value: &toml::Value| value.as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        if let Some(directory) = set(&backup["target"]) {
            return Some(Target { place: directory.into(), bucket: Vec::new() });
        }
        let (url, credentials) =
            set(&backup["bucket"]["url"]).zip(set(&backup["bucket"]["credentials_file"]))?;
        Some(Target { place: url.into(), bucket: vec!["--bucket-credentials".into(), credentials] })
    }

    /// Gives the prepared nodes a backup target, and returns their site.
    pub async fn prepare_primary(&self) -> Site {
        let target = self.shared_target();
        oknoctl(self, &["backup", "init", "--target", &target.to_string_lossy()]).await.done();
        self.set("backup", "target", plan::path_value(&target));
        self.set("backup", "same_medium", true);
        self.set("backup", "rate", "0B");
        Site { id: self.file.cluster_id, nodes: self.ids() }
    }

    /// Makes these hosts a standby of `of`, without starting them. A new host gets the first node's other settings, and
    /// a stopped one loses its data.
    pub fn prepare_standby(&mut self, nodes: &[u64], of: &Site) -> Site {
        for node in nodes {
            if !self.ids().contains(node) {
                self.make_joiner(*node);
                let (entry, uri) = (self.entry(*node), format!("okno://{}/peer/{node}", self.file.cluster));
                let (serial, not_after) = (pki::fresh_serial(), SystemTime::now() + CERTIFICATES_LAST);
                self.authority("clients")
                    .issue_into(&entry.server, &Leaf { not_after, ..Leaf::server(&uri, serial) });
                self.authority("peers")
                    .issue_into(&entry.peer, &Leaf { not_after, ..Leaf::peer(&uri, serial) });
                // A standby also reports a key that others can read.
                for key in [&entry.server.key, &entry.peer.key] {
                    std::fs::set_permissions(key, Permissions::from_mode(0o600))
                        .expect("the test's own file");
                }
            }
            self.wipe(*node);
        }
        let site = Site { id: Uuid::new_v4(), nodes: nodes.to_vec() };
        let members: Vec<String> =
            nodes.iter().map(|node| format!("{node}={}", self.entry(*node).peers)).collect();
        for node in nodes {
            self.set_of(*node, "cluster", "id", site.id.to_string());
            self.set_of(*node, "backup", "target", plan::path_value(&self.shared_target()));
            self.set_of(*node, "standby", "of", of.id.to_string());
            self.set_of(*node, "standby", "members", members.join(","));
        }
        site
    }

    /// Returns true if the host belongs to a standby and is not promoted, so that it answers no calls.
    pub fn is_standby(&self, node: u64) -> bool {
        let entry = self.entry(node);
        let settings =
            std::fs::read_to_string(&entry.settings).ok().and_then(|text| text.parse::<toml::Table>().ok());
        settings.is_some_and(|all| all.get("standby").is_some_and(|section| section.get("of").is_some()))
            && !entry.data.join("identity").exists()
    }

    pub fn start_site(&mut self, site: &Site) {
        site.nodes.iter().for_each(|node| self.start_node(*node));
    }

    pub fn kill_site(&mut self, site: &Site) {
        site.nodes.iter().for_each(|node| self.signal(*node, libc::SIGKILL));
        site.nodes.iter().for_each(|node| self.kill(*node));
    }

    /// Runs `oknoctl standby` on the shared target, without a question.
    pub async fn standby(&self, arguments: &[&str]) -> CtlOutput {
        let target = self.shared_target();
        oknoctl(self, &[&["standby"], arguments, &["--yes", "--target", &target.to_string_lossy()]].concat())
            .await
    }

    /// Waits until the standby has no problem, and all its members have the files and everything that is committed now.
    /// Returns its status.
    pub async fn wait_standby(&self) -> Value {
        let placed = self.admin().call(proto::PlaceMarkerRequest { meta: None }).await;
        let index = placed.expect("the primary serves").marker_index;
        eventually("the standby has caught up", PATIENCE, async || {
            // Each try starts a process.
            tokio::time::sleep(Duration::from_millis(300)).await;
            let status = self.standby(&["status"]).await.result()?;
            let is_ready =
                |member: &Value| member["index"].as_u64() >= Some(index) && member["files_missing"] == 0;
            let all_ready = status["members"].as_array().is_some_and(|members| members.iter().all(is_ready));
            if all_ready { Ok(status) } else { Err(status.to_string()) }
        })
        .await
    }

    /// Returns a node's answer to a load balancer, or the reason why it gave none: whether it is ready, and why not.
    pub async fn readiness(&self, node: u64) -> Result<(bool, String), String> {
        let response =
            http::get_response(self.entry(node).health, "/readyz").await.map_err(|e| e.to_string())?;
        Ok((response.status().is_success(), response.into_body()))
    }

    /// Asks a node of a fenced site for a case from the moment that it starts, until it is in quarantine. Fails if it
    /// answers. A local read needs no leader, so only the fence stands in its way.
    pub async fn check_fenced(&self, node: u64, case: &str) -> Result<(), String> {
        let officer = self.desk_at(node, "operator", people::OFFICER);
        let request = proto::GetCaseRequest { read: desk::local(), case_id: case.into() };
        eventually(&format!("node {node} is in quarantine"), PATIENCE, async || {
            match officer.once(request.clone()).await {
                Err(error) if error.class() == Class::NotApplied => {}
                answer => return Ok(Err(format!("node {node} answered: {:?}", answer.map(|_| "the case")))),
            }
            let status = self.status(node).await.map_err(|error| error.to_string())?;
            let is_fenced =
                status.phase() == proto::NodePhase::Quarantined && status.reason.contains("fenced");
            if is_fenced { Ok(Ok(())) } else { Err(status.reason) }
        })
        .await
    }
}

/// An opened case, with the time at which it was acknowledged.
type Opened = (String, Instant);

/// Officers who open cases in the quiet office until they are dropped, and remember what was acknowledged.
pub struct Openers {
    opened: Arc<Mutex<Vec<Opened>>>,
    _tasks: JoinSet<()>,
}

/// The acknowledged work that a promotion has lost.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    pub checked: usize,
    pub cases: usize,
    /// The time from the earliest lost acknowledgement to the loss of the site.
    pub window: Duration,
}

impl Openers {
    /// Starts `count` officers, each of whom waits for `pause` between two cases.
    pub fn start(officer: &Desk, count: u32, pause: Duration) -> Self {
        let (opened, mut tasks) = (Arc::<Mutex<Vec<Opened>>>::default(), JoinSet::new());
        for first in 0..count {
            let (officer, opened) = (officer.clone(), opened.clone());
            tasks.spawn(async move {
                for visitor in (first..900_000).step_by(count as usize).cycle() {
                    if let Ok(case) = officer.open(visitor).await {
                        opened.lock().unwrap_or_else(PoisonError::into_inner).push((case, Instant::now()));
                    }
                    tokio::time::sleep(pause).await;
                }
            });
        }
        Self { opened, _tasks: tasks }
    }

    fn select<T>(&self, select: impl FnMut(&Opened) -> Option<T>) -> Vec<T> {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(select).collect()
    }

    pub fn count(&self) -> usize {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// Waits for the first acknowledgement after `moment`, and returns its time.
    pub async fn first_after(&self, moment: Instant) -> Instant {
        eventually("an acknowledged case", PATIENCE, async || {
            self.select(|(_, at)| (*at > moment).then_some(*at)).into_iter().min().ok_or("there is none")
        })
        .await
    }

    /// Looks for every case that was acknowledged between `since` and `until`. `lost_at` is when the site was lost.
    pub async fn loss(&self, officer: &Desk, (since, until): (Instant, Instant), lost_at: Instant) -> Loss {
        let cases = self.select(|(case, at)| (since..=until).contains(at).then(|| (case.clone(), *at)));
        let mut loss = Loss { checked: cases.len(), cases: 0, window: Duration::ZERO };
        for (case, at) in cases {
            if let Err(error) = officer.case(&case).await {
                assert_eq!(error.problem().code, tonic::Code::NotFound, "{error}");
                (loss.cases, loss.window) =
                    (loss.cases + 1, loss.window.max(lost_at.saturating_duration_since(at)));
            }
        }
        loss
    }
}
