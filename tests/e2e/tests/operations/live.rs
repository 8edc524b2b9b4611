//! `okno-chaos live` against a running cluster: faults through the operator's commands, and rehearsals.

use okno_client::v1 as proto;
use okno_e2e::cluster::{Cluster, bare, sibling};
use okno_e2e::members::oknoctl;
use okno_e2e::plan::Plan;
use okno_e2e::{PATIENCE, POLL, eventually, queue};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Instant;

/// The operator's commands. The test acts as the service manager: it publishes process ids and starts nodes on request.
const FAULT: &str = r#"case $DRILL_FAULT in kill) s=KILL;; pause) s=STOP;; stop) s=TERM;; esac
    kill -$s "$(cat pid-$OKNO_NODE)""#;
/// `check-config` reads the environment as `okno serve` does.
const UNDO: &str = r#"if [ $DRILL_FAULT = pause ]; then kill -CONT "$(cat pid-$OKNO_NODE)"
    else "$PROGRAM" check-config --config "$(cat settings-$OKNO_NODE)" && touch start-$OKNO_NODE; fi"#;

/// A running `okno-chaos live`.
struct Drill {
    child: Child,
    log: PathBuf,
    report: PathBuf,
}

impl Drop for Drill {
    fn drop(&mut self) {
        // It has normally ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drill {
    fn start(cluster: &Cluster, arguments: &[&str]) -> Self {
        let folder = cluster.scratch();
        for node in cluster.ids() {
            publish(cluster, node);
        }
        let name = uuid::Uuid::new_v4();
        let (log, report) = (folder.join(format!("{name}.log")), folder.join(name.to_string()));
        let mut command = bare(&sibling("okno-chaos"));
        command.arg("live").arg("--context").arg(&cluster.file.context).arg("--report").arg(&report);
        command.args(["--yes", &cluster.file.cluster, "--max-downtime", "1m"]).args(arguments);
        command.current_dir(folder).env("PROGRAM", sibling("okno")).stdin(Stdio::null());
        let child = command.stderr(std::fs::File::create(&log).unwrap()).spawn().unwrap();
        Self { child, log, report }
    }

    fn fault(cluster: &Cluster, names: &[&str], hold: &str) -> Self {
        Self::start(
            cluster,
            &[names, &["--hold", hold, "--stop-command", FAULT, "--start-command", UNDO]].concat(),
        )
    }

    fn output(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    async fn says(&self, text: &str) {
        eventually(
            text,
            PATIENCE,
            async || if self.output().contains(text) { Ok(()) } else { Err(self.output()) },
        )
        .await;
    }

    /// Starts nodes on request until the drill ends, asserts its exit code, and returns its reports.
    async fn ends(&mut self, cluster: &mut Cluster, code: i32) -> Value {
        let until = Instant::now() + PATIENCE;
        while self.child.try_wait().unwrap().is_none() {
            assert!(Instant::now() < until, "{}", self.output());
            start_requested_nodes(cluster).await;
            tokio::time::sleep(POLL).await;
        }
        assert_eq!(self.child.wait().unwrap().code(), Some(code), "{}", self.output());
        let json = std::fs::read(self.report.join("report.json"));
        json.map(|json| serde_json::from_slice(&json).unwrap()).unwrap_or_default()
    }

    fn summary(&self, language: &str) -> String {
        std::fs::read_to_string(self.report.join(format!("summary.{language}.html"))).unwrap()
    }
}

/// Starts the nodes for which an undo command has asked. Returns true if there was one.
async fn start_requested_nodes(cluster: &mut Cluster) -> bool {
    let mut started = false;
    for node in cluster.ids() {
        if std::fs::remove_file(cluster.scratch().join(format!("start-{node}"))).is_ok() {
            cluster.ended(node, PATIENCE).await.expect("the node has ended");
            cluster.start_node(node);
            publish(cluster, node);
            started = true;
        }
    }
    started
}

fn publish(cluster: &Cluster, node: u64) {
    let write = |name: &str, text: String| {
        std::fs::write(cluster.scratch().join(format!("{name}-{node}")), text).unwrap()
    };
    write("pid", cluster.pid(node).unwrap().to_string());
    write("settings", cluster.entry(node).settings.display().to_string());
}

fn assert_measured(report: &Value) {
    assert!(report["acknowledged"].as_u64().unwrap() > 0, "{report}");
    assert_eq!((&report["lost"], &report["duplicated"]), (&0.into(), &0.into()), "{report}");
    assert!(report["live"]["rpo_ms"].is_u64() && report["live"]["rto_ms"].is_u64(), "{report}");
}

#[tokio::test]
async fn a_live_drill_measures_its_fault_and_always_undoes_it() {
    let mut cluster = Cluster::start_empty(3).await;
    queue::wait_level(&cluster).await;

    let mut killed = Drill::fault(&cluster, &["kill-leader"], "1s");
    let reports = killed.ends(&mut cluster, 0).await;
    assert_measured(&reports[0]);
    assert_eq!(reports[0]["injected"]["killed-node"], 1);
    assert!(
        killed.summary("ru").contains("Учения пройдены")
            && killed.summary("en").contains("The drills passed")
    );
    let canary = cluster.admin().call(proto::GetCanaryRequest::default()).await.unwrap();
    let stored: u32 = canary.spans.iter().map(|span| span.last - span.first + 1).sum();
    assert!(u64::from(stored) > reports[0]["acknowledged"].as_u64().unwrap(), "{canary:?}");

    // A command that does nothing is no success, and the series stops there.
    let nothing = ["--stop-command", "true", "--start-command", "true", "--verify-within", "0s"];
    let mut idle = Drill::start(&cluster, &[&["stop-one-node", "leader-transfer"], &nothing[..]].concat());
    let reports = idle.ends(&mut cluster, 1).await;
    assert_eq!((&reports[0]["verdict"], &reports[1]["verdict"]), (&"no_fault".into(), &"skipped".into()));
    assert!(idle.output().contains("could not cause its fault") && !idle.output().contains("0 lost"));

    // A second drill is refused while a node is away, and Ctrl-C brings that node back.
    let mut paused = Drill::fault(&cluster, &["pause-follower"], "5m");
    paused.says("the fault has taken effect").await;
    let mut second = Drill::fault(&cluster, &["kill-leader"], "1s");
    second.ends(&mut cluster, 1).await;
    assert!(second.output().contains("the drill does not begin: member"), "{}", second.output());
    okno_e2e::cluster::signal_process(&paused.child, libc::SIGINT);
    let reports = paused.ends(&mut cluster, 130).await;
    assert_eq!(reports[0]["verdict"], "interrupted");
    assert_measured(&reports[0]);
    assert!(reports[0]["downtime_ms"].as_u64().unwrap() >= 1_000, "the follower's clients wait: {reports}");

    // The fault is undone even if the drill itself is killed.
    let mut stopped = Drill::fault(&cluster, &["stop-one-node"], "5m");
    stopped.says("the fault has taken effect").await;
    stopped.child.kill().unwrap();
    let until = Instant::now() + PATIENCE;
    while !start_requested_nodes(&mut cluster).await {
        assert!(Instant::now() < until, "nobody asked for the node's start");
        tokio::time::sleep(POLL).await;
    }
    for node in cluster.ids() {
        eventually("every node answers", PATIENCE, async || cluster.status(node).await).await;
    }
    cluster.assert_alike().await;
}

/// Returns the sorted names in a directory.
fn names(folder: &Path) -> Vec<String> {
    let names =
        std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

#[tokio::test]
async fn a_rehearsal_recovers_a_copy_and_leaves_the_cluster_and_its_target_alone() {
    let mut cluster = Cluster::prepare_as(&Plan::of(1).setting("backup", "same_medium", true));
    let [target, spare] = ["target", "spare"].map(|name| cluster.scratch().join(name));
    let [target_text, spare_text] = [&target, &spare].map(|path| path.to_str().unwrap());
    std::fs::create_dir(&spare).unwrap();
    cluster.set("backup", "target", target_text);
    oknoctl(&cluster, &["backup", "init", "--target", target_text]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    eventually("a backup", PATIENCE, async || oknoctl(&cluster, &["backup", "now"]).await.result()).await;
    let before = names(&target);

    let places = [
        "--target",
        target_text,
        "--spare",
        spare_text,
        "--hold",
        "1s",
        "--max-rpo",
        "1m",
        "--max-rto",
        "5m",
    ];
    let mut rehearsed = Drill::start(&cluster, &[&["restore", "promote-standby"], &places[..]].concat());
    let reports = rehearsed.ends(&mut cluster, 1).await;
    assert_eq!(reports[0]["verdict"], "held", "{}", rehearsed.output());
    assert_measured(&reports[0]);
    // The promotion works too, but it must not pass for a cluster that has no standby.
    assert_measured(&reports[1]);
    assert_eq!(reports[1]["live"]["findings"].as_array().unwrap().len(), 1, "{}", rehearsed.output());
    assert!(reports[1]["explanation"].as_str().unwrap().starts_with("The real standby is not ready"));

    // A claim, a fence or a standby's report would have added a directory.
    assert_eq!((names(&target), names(&spare)), (before, Vec::new()));
    let write = proto::WriteCanaryRequest { meta: None, run: "after".into(), number: 1, last: true };
    cluster.admin().call(write).await.expect("the cluster still accepts writes");
}
