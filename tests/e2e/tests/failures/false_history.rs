//! A false time and a reverted node are detected, and each has a way back.

use okno_drills::clock::Library;
use okno_e2e::{PATIENCE, cluster::Cluster, erased, eventually, members::oknoctl, plan::Launch, queue};
use std::{path::Path, process::Command};

const DAY_MS: i64 = 24 * 3_600 * 1_000;

async fn start(cluster: &mut Cluster) {
    cluster.start_all();
    cluster.wait_ready().await;
}

/// Waits until the target can restore all that the node has applied.
async fn wait_archived(cluster: &Cluster) {
    let (target, applied) =
        (cluster.shared_target().display().to_string(), cluster.status(1).await.unwrap().applied_index);
    eventually("the archive", PATIENCE, async || {
        let listed = oknoctl(cluster, &["backup", "list", "--target", &target]).await.result()?;
        let reached = listed["restorable"].as_array().and_then(|all| all.last()?["to"]["index"].as_u64());
        tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        if reached >= Some(applied) { Ok(()) } else { Err(format!("{reached:?}")) }
    })
    .await;
}

fn refound(cluster: &mut Cluster, answer: &serde_json::Value) {
    cluster.refound(1, answer["cluster"].as_str().unwrap().parse().unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_accepted_false_time_erases_nothing_and_a_restore_undoes_it() {
    let mut cluster = Cluster::prepare(1);
    let clock = Library::build(cluster.scratch()).clock(1);
    cluster.set_launch(
        1,
        clock
            .environment()
            .into_iter()
            .fold(Launch::default(), |launch, (name, value)| launch.env(&name, value)),
    );
    cluster.prepare_primary().await;
    start(&mut cluster).await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    oknoctl(&cluster, &["--yes", "privacy", "term", "draft", "30d"]).await.done();
    let draft = erased::open(&cluster.officer()).await;
    wait_archived(&cluster).await;

    cluster.terminate(1).await;
    clock.set(40 * DAY_MS);
    start(&mut cluster).await;
    assert!(cluster.wait_for_alarm(1, "TIME_JUMPED", PATIENCE).await.contains("nobody has confirmed"));
    assert!(
        oknoctl(&cluster, &["clock", "accept"]).await.error.contains("FIELD_INVALID"),
        "this host knows better"
    );
    // The retention task scans within a second of the start, and again after five.
    tokio::time::sleep(std::time::Duration::from_secs(7)).await;
    clock.set(0);
    let reason = cluster.wait_for_alarm(1, "TIME_AHEAD", PATIENCE).await;
    let before = reason.split("entry ").nth(1).and_then(|rest| rest.split(' ').next()).unwrap();
    assert_eq!(oknoctl(&cluster, &["clock", "accept"]).await.code, 1, "it would not help");

    cluster.terminate(1).await;
    let (data, replaced, former) =
        (cluster.entry(1).data.clone(), cluster.scratch().join("replaced"), cluster.file.cluster_id);
    std::fs::rename(&data, &replaced).unwrap();
    let (target, entry) = (cluster.shared_target().display().to_string(), cluster.entry(1));
    let (members, to) = (format!("1={}", entry.peers), format!("1={}", entry.data.display()));
    let restore = ["restore", "--from", &target, "--until", before, "--members", &members, "--to", &to];

    // A rehearsal with the real settings serves, and leaves the target alone.
    let trial = oknoctl(&cluster, &[&restore[..], &["--rehearsal"]].concat()).await.done();
    refound(&mut cluster, &trial);
    cluster.set("ops", "accepted_alarms", Vec::<String>::new());
    start(&mut cluster).await;
    assert_eq!(oknoctl(&cluster, &["backup", "now"]).await.code, 1);
    assert!(cluster.wait_for_alarm(1, "BACKUP_ABSENT", PATIENCE).await.contains("REHEARSAL"));
    let doctor = oknoctl(&cluster, &["doctor"]).await;
    assert!(doctor.code != 0 && doctor.answer.to_string().contains("must never do real work"), "{doctor:?}");
    let added =
        oknoctl(&cluster, &["member", "add", "2", "--address", &cluster.entry(1).health.to_string()]).await;
    assert_eq!(added.refused(), "FIELD_INVALID", "a new member would lack the mark");
    cluster.kill(1);
    cluster.wipe(1);

    let restored = oknoctl(&cluster, &restore).await.done();
    assert_eq!(restored["erasures_pending"], false);
    refound(&mut cluster, &restored);
    start(&mut cluster).await;
    cluster.officer().add(&draft, "д-1").await.expect("the draft is there, and writes go on");
    assert_eq!(oknoctl(&cluster, &["clock", "accept"]).await.code, 0);

    // The replaced node closes, although all that it wrote has a later date.
    eventually("a backup", PATIENCE, async || oknoctl(&cluster, &["backup", "now"]).await.result()).await;
    cluster.kill(1);
    cluster.wipe(1);
    std::fs::rename(&replaced, &data).unwrap();
    cluster.refound(1, former);
    cluster.start_all();
    assert!(cluster.wait_for_alarm(1, "HISTORY_FORKED", PATIENCE).await.contains("in this one's place"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reverted_node_stays_closed_until_it_is_recovered_with_its_target() {
    let mut cluster = Cluster::prepare(1);
    cluster.prepare_primary().await;
    start(&mut cluster).await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let person = erased::open(&cluster.officer()).await;
    wait_archived(&cluster).await;
    cluster.terminate(1).await;
    let (data, snapshot, target) =
        (cluster.entry(1).data.clone(), cluster.scratch().join("snapshot"), cluster.shared_target());
    assert!(Command::new("cp").arg("-a").args([&data, &snapshot]).status().unwrap().success());
    start(&mut cluster).await;
    erased::erase(&cluster, &person).await;
    erased::wait_recorded(&target, &person).await;
    wait_archived(&cluster).await;
    cluster.terminate(1).await;
    cluster.wipe(1);
    std::fs::rename(&snapshot, &data).unwrap();

    // The target is away at first, so the node serves and passes the target's last index.
    let away = target.with_extension("away");
    let rename = |from: &Path, to: &Path| std::fs::rename(from, to).unwrap();
    rename(&target, &away);
    start(&mut cluster).await;
    for visitor in 1..=15 {
        cluster.officer().open(visitor).await.unwrap();
    }
    rename(&away, &target);
    assert!(cluster.wait_for_alarm(1, "HISTORY_FORKED", PATIENCE).await.contains("has another entry"));
    cluster.terminate(1).await;
    rename(&target, &away);
    cluster.start_all();
    cluster.wait_for_alarm(1, "HISTORY_FORKED", PATIENCE).await;
    assert!(!cluster.readiness(1).await.unwrap().0);
    eventually("the status names the fork", PATIENCE, async || {
        let status = cluster.status(1).await.unwrap();
        if status.remedy.contains("history-forked") { Ok(()) } else { Err(status.reason) }
    })
    .await;
    cluster.terminate(1).await;
    rename(&away, &target);
    let reopened =
        okno_e2e::cluster::okno(&["reopen", "--config", cluster.entry(1).settings.to_str().unwrap()]);
    assert!(
        reopened.status.success()
            && std::fs::read_to_string(data.join("security.log")).unwrap().contains("okno reopen")
    );
    cluster.start_all();
    cluster.wait_for_alarm(1, "HISTORY_FORKED", PATIENCE).await;
    cluster.terminate(1).await;

    let id = cluster.file.cluster_id.to_string();
    let recover = ["recover", "--data-dir", data.to_str().unwrap(), "--confirm", &id];
    assert_eq!(oknoctl(&cluster, &recover).await.code, 2);
    let recovered =
        oknoctl(&cluster, &[&recover[..], &["--target", target.to_str().unwrap()]].concat()).await.done();
    assert_eq!(recovered["generation"], 10);
    refound(&mut cluster, &recovered);
    start(&mut cluster).await;
    erased::check_hidden(&cluster, 1, &person).await.unwrap();
}
