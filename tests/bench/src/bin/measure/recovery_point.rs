//! `measure recovery-point` measures what a restore lacks when the site is lost while the archiving node has a fault.
//!
//! Each fault gets a cluster with a directory as its target, and one with a bucket. The nodes run in network namespaces, so it needs
//! root. `make measure-recovery-point` uses SeaweedFS; without a real server, the bucket is held in memory.

use okno_drills::{
    disk::corrupt,
    net::{
        fault::{self, Rule},
        lab::{self, Lab},
        proxy::Proxy,
    },
};
use okno_e2e::{
    PATIENCE,
    bucket::{BucketSection, arguments, empty_place},
    cluster::Cluster,
    eventually,
    files::TestFile,
    members::oknoctl,
    plan::{Launch, Plan},
    queue,
};
use serde_json::{Value, json};
use std::{
    io::Write,
    time::{Duration, Instant},
};

/// The age of the oldest work that a restore may lack.
const PROMISED: Duration = Duration::from_secs(10);
/// The time from the fault to the loss of the site.
const FAULT_LASTS: Duration = Duration::from_secs(20);
const WORK_EVERY: Duration = Duration::from_millis(200);
const NODES: [u64; 3] = [1, 2, 3];

#[derive(Debug, Clone, Copy)]
enum Fault {
    CutOff,
    Frozen,
    Removed,
    Quarantined,
}

/// An acknowledged case and file.
struct Work {
    at: Instant,
    case: String,
    file: TestFile,
}

pub async fn measure() -> Value {
    let _lab = Lab::new(&NODES);
    let mut trials = Vec::new();
    for fault in [Fault::CutOff, Fault::Frozen, Fault::Removed, Fault::Quarantined] {
        trials.push(trial(fault, None).await);
        let (mut bucket, _server) = empty_place();
        let _proxy = open_to_namespaces(&mut bucket).await;
        trials.push(trial(fault, Some(&bucket)).await);
    }
    let is_kept = |trial: &Value| trial["oldest_lost_seconds"].as_f64() <= Some(PROMISED.as_secs_f64());
    json!({"measurement": "recovery-point", "targets_met": trials.iter().all(is_kept), "trials": trials})
}

/// Gives a bucket on loopback an address that the nodes' namespaces reach.
async fn open_to_namespaces(bucket: &mut BucketSection) -> Proxy {
    let server = url::Url::parse(&bucket.url).expect("a URL").socket_addrs(|| None).expect("an address")[0];
    let listener = tokio::net::TcpListener::bind((lab::BRIDGE_ADDRESS, 0)).await.expect("a free port");
    let mut proxy = Proxy::on(listener, Default::default(), 0);
    proxy.forward(server);
    bucket.url = bucket.url.replace(&server.to_string(), &proxy.address.to_string());
    proxy
}

async fn trial(fault: Fault, bucket: Option<&BucketSection>) -> Value {
    let in_namespace = |plan: Plan, node| {
        plan.host(node, lab::address(node).into()).launch(node, Launch::by(Lab::prefix(node)))
    };
    let mut cluster = Cluster::prepare_as(&NODES.into_iter().fold(Plan::default(), in_namespace));
    let directory = cluster.scratch().join("target").display().to_string();
    let [target, from] = ["--target", "--from"].map(|option| match bucket {
        Some(bucket) => arguments(option, bucket).to_vec(),
        None => vec![option, directory.as_str()],
    });
    match bucket {
        Some(bucket) => cluster.set_bucket("backup", bucket),
        None => cluster.set("backup", "target", directory.as_str()),
    }
    start(&mut cluster, &target).await;

    let node = archiver(&cluster).await;
    let rules = inject(fault, &cluster, node).await;
    let work = work(&cluster).await;
    let lost_at = Instant::now();
    cluster.kill_all();
    drop(rules);

    restore(&mut cluster, &from).await;
    let (officer, mut lost) = (cluster.officer(), Vec::new());
    for one in &work {
        if officer.case(&one.case).await.is_err() || officer.client.download_file(&one.file.id).await.is_err()
        {
            lost.push(lost_at - one.at);
        }
    }
    let found = json!({
        "fault": format!("{fault:?}"),
        "target": if bucket.is_some() { "bucket" } else { "directory" },
        "cases_with_a_file": work.len(),
        "lost": lost.len(),
        "oldest_lost_seconds": lost.iter().max().map_or(0.0, Duration::as_secs_f64),
    });
    eprintln!("{found}");
    found
}

/// Starts the nodes, and waits for their first backup.
async fn start(cluster: &mut Cluster, target: &[&str]) {
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    oknoctl(cluster, &[&["backup", "init"], target].concat()).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(cluster).await;
    cluster.fill().await;
    let running = &*cluster;
    eventually("a backup", PATIENCE, async || oknoctl(running, &["backup", "now"]).await.result()).await;
    // After a restart, every node has tables that can rot. The scrub finds that, unless a cache has their blocks.
    cluster.set("storage", "block_cache", "0B");
    cluster.set("scrub", "first_after", "15s");
    for node in NODES {
        cluster.terminate(node).await;
        cluster.start_node(node);
    }
    cluster.wait_ready().await;
}

/// Returns the follower whose turn it is to write the archive.
async fn archiver(cluster: &Cluster) -> u64 {
    eventually("a follower that writes the archive", PATIENCE, async || {
        let leader = cluster.leader().await;
        for node in NODES.into_iter().filter(|node| *node != leader) {
            if cluster.metric(node, "okno_archive_writes").await? > 0.0 {
                return Ok(node);
            }
        }
        Err("there is none".to_owned())
    })
    .await
}

/// Causes a fault, which lasts while the returned rules do.
async fn inject(fault: Fault, cluster: &Cluster, node: u64) -> Vec<Rule> {
    match fault {
        Fault::CutOff => return fault::around(node, &NODES, fault::Fault::Drop),
        Fault::Frozen => cluster.pause(node),
        Fault::Removed => drop(cluster.remove_member(node).await.done()),
        Fault::Quarantined => {
            for table in corrupt::tables_of(&cluster.entry(node).data, "journal") {
                let mut bytes = std::fs::read(&table).expect("a table is readable");
                bytes[100] ^= 1;
                let mut file = std::fs::File::options().write(true).open(&table).expect("a table opens");
                file.write_all(&bytes).expect("a table is writable");
            }
            cluster.wait_closed(node, PATIENCE).await;
        }
    }
    Vec::new()
}

async fn work(cluster: &Cluster) -> Vec<Work> {
    let (officer, began, mut done) = (cluster.officer(), Instant::now(), Vec::new());
    let mut turns = tokio::time::interval(WORK_EVERY);
    for number in 0.. {
        turns.tick().await;
        if began.elapsed() > FAULT_LASTS {
            break;
        }
        let case = officer.open(number).await.expect("two sound nodes serve");
        let (at, file) = (Instant::now(), TestFile::new(number.into(), 1_000));
        file.upload(&officer).await.expect("two sound nodes take a file");
        done.push(Work { at, case, file });
    }
    let is_old = |first: &Work| first.at.elapsed() > PROMISED;
    assert!(done.first().is_some_and(is_old), "no work is old enough to test the promise");
    done
}

/// Restores three empty nodes with their files, and starts them.
async fn restore(cluster: &mut Cluster, from: &[&str]) {
    NODES.into_iter().for_each(|node| cluster.wipe(node));
    let id = uuid::Uuid::new_v4().to_string();
    let to = NODES.map(|node| format!("--to={node}={}", cluster.entry(node).data.display()));
    let to = to.each_ref().map(String::as_str);
    let restore = [&["restore", "--members", cluster.founders(), "--new-cluster", &id], from, &to].concat();
    oknoctl(cluster, &restore).await.done();
    cluster.set("cluster", "id", id.as_str());
    cluster.start_all();
    cluster.wait_ready().await;
    // The command fails if the newest files had not reached the target. The caller counts those.
    oknoctl(cluster, &[&["restore-files"], from].concat()).await;
}
