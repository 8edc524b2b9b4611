//! A standby follows a primary, takes over while the primary is alive but cut off, and hands the work back.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    erased, eventually, http,
    members::oknoctl,
    office::{OfficeServer, Setup},
    people, queue,
    sites::Site,
};
use std::{fs, net::SocketAddr, os::unix::fs::symlink, path::Path, time::Duration};

/// Points the primary's way to the target at a directory, in one step.
fn mount(way: &Path, directory: &Path) {
    let temporary = way.with_extension("new");
    symlink(directory, &temporary).unwrap();
    fs::rename(&temporary, way).unwrap();
}

async fn wait_connector(cluster: &Cluster, node: u64, running: f64) {
    eventually(&format!("the connector of node {node}"), PATIENCE, async || {
        let found = cluster.metric(node, "okno_connector_running").await;
        if found == Ok(running) { Ok(()) } else { Err(found) }
    })
    .await;
}

/// Waits until a load balancer would, or would not, send browsers to a node for this reason.
async fn wait_readiness(cluster: &Cluster, node: u64, ready: bool, reason: &str) {
    eventually(&format!("the readiness of node {node}"), PATIENCE, async || {
        let (is_ready, text) = cluster.readiness(node).await?;
        if is_ready == ready && text.contains(reason) { Ok(()) } else { Err(text) }
    })
    .await;
}

async fn are_terms_paused(cluster: &Cluster) -> bool {
    cluster.admin().call(proto::GetPrivacyPolicyRequest::default()).await.unwrap().paused
}

/// Returns an address whose connections reach `to` after a delay.
async fn slow_way(to: String, delay: Duration) -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let to = to.clone();
            tokio::spawn(async move {
                tokio::time::sleep(delay).await;
                tokio::io::copy_bidirectional(&mut near, &mut tokio::net::TcpStream::connect(to).await?).await
            });
        }
    });
    address
}

/// Promotes the standby by two commands at once, and returns the result.
async fn promote_twice(cluster: &Cluster, standby: &Site) -> serde_json::Value {
    let (one, other) = tokio::join!(cluster.standby(&["promote"]), cluster.standby(&["promote"]));
    let (one, other) = (one.done(), other.done());
    assert_eq!((&one["cluster"], &one["index"]), (&standby.id.to_string().into(), &other["index"]));
    one
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_takes_over_from_a_site_that_is_cut_off_and_hands_the_work_back() {
    let mut cluster = Cluster::prepare(1);
    let first = cluster.prepare_primary().await;
    let (way, nothing) = (cluster.scratch().join("mounted"), cluster.scratch().join("nothing"));
    fs::create_dir(&nothing).unwrap();
    mount(&way, &cluster.shared_target());
    cluster.set("backup", "target", way.to_str().unwrap());
    cluster.set("standby", "lease", "10s");
    cluster.set("standby", "lag_max", "5s");
    let public = SocketAddr::from(([127, 0, 0, 2], cluster.entry(1).health.port()));
    cluster.set("web", "public_listen", public.to_string());
    cluster.add_connector(1, "idle", vec!["/bin/sleep".into(), "3600".into()]);
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    oknoctl(&cluster, &["--yes", "privacy", "term", "draft", "30d"]).await.done();
    let second = cluster.prepare_standby(&[11, 12, 13], &first);
    second.nodes.iter().for_each(|node| cluster.set_of(*node, "web", "public_listen", "127.0.0.2:0"));
    cluster.start_site(&second);

    // This client and the office server list both sites, and are never told which one works.
    let (officer, office) = (cluster.officer(), OfficeServer::start(&cluster, Setup::default()).await);
    let (kept, person) = (officer.open(1).await.unwrap(), erased::open(&officer).await);
    let scan = cluster.test_file(1, 100_000).await;
    cluster.wait_standby().await;
    eventually("the scan", PATIENCE, async || cluster.has_replica(11, &scan).then_some(()).ok_or(())).await;
    wait_readiness(&cluster, 11, false, "standby, following").await;
    eventually("the public pages", PATIENCE, async || match http::get_response(public, "/alive").await {
        Ok(response) if response.status() == 204 => Ok(()),
        other => Err(other),
    })
    .await;
    wait_connector(&cluster, 1, 1.0).await;

    let spare = cluster.scratch().join("spare");
    let rehearsal = ["rehearse", "--into", spare.to_str().unwrap()];
    let (rehearsed, refused) = tokio::join!(cluster.standby(&rehearsal), cluster.standby(&["promote"]));
    assert_eq!(rehearsed.done()["from_cluster"], first.id.to_string());
    assert!(refused.code == 1 && refused.error.contains("the old site is alive"), "{refused:?}");
    assert!(cluster.standby(&["status"]).await.answer["fenced_for"].is_null());
    cluster.kill(13);

    // The primary loses the target. It still erases a person, which neither the archive nor the ledger learns.
    let request =
        proto::WatchQueueRequest { office: people::QUIET_OFFICE.into(), follow: true, ..Default::default() };
    let mut stream = officer.client.watch_queue(Some(0), request).await.unwrap();
    mount(&way, &nothing);
    erased::erase(&cluster, &person).await;
    let ended = loop {
        if let Err(status) = stream.message().await.map(|message| message.expect("the stream has no end")) {
            break okno_client::read_error(&status);
        }
    };
    assert_eq!(ended.reason(), "NODE_CLOSED");
    assert_eq!(promote_twice(&cluster, &second).await["lossless"], false);
    // Once a promotion was called a switchover, each command that waits for it fails until the loss is accepted.
    for (flags, code) in [(&["--switchover"][..], 1), (&[], 1), (&["--accept-loss"], 0)] {
        let waited = cluster.standby(&[&["promote", "--of", &first.id.to_string()], flags].concat()).await;
        assert_eq!(waited.code, code, "{flags:?}: {waited:?}");
    }
    let old_site = cluster.desk_at(1, "operator", people::OFFICER);
    let closed = old_site.once(okno_e2e::desk::document(&kept, "too late")).await.unwrap_err();
    assert_eq!(closed.reason(), "NODE_CLOSED");
    let alarms = cluster.desk_at(1, "admin", "dev").call(proto::ListAlarmsRequest {}).await.unwrap().alarms;
    for kind in ["SITE_UNCONFIRMED", "STANDBY_SILENT"] {
        assert!(alarms.iter().any(|alarm| alarm.kind == kind), "{kind}: {alarms:?}");
    }
    wait_readiness(&cluster, 1, false, "may have been promoted").await;
    assert_eq!(http::get_response(public, "/alive").await.unwrap().status(), 503);
    wait_connector(&cluster, 1, 0.0).await;

    cluster.start_node(13);
    officer.add(&kept, "at the second site").await.unwrap();
    for node in &second.nodes {
        wait_readiness(&cluster, *node, true, "ok").await;
        wait_connector(&cluster, *node, 1.0).await;
    }
    cluster.check_download(11, &scan).await.unwrap();
    office.until("the office works with the new site", |status| status.state == "linked").await;
    cluster.alike(&second.nodes).await.unwrap();

    // The old site reaches the target again. It stays closed, and the new site learns of its last erasure.
    mount(&way, &cluster.shared_target());
    cluster.check_fenced(1, &kept).await.unwrap();
    eventually("the person is erased again", PATIENCE, async || match officer.case(&person).await {
        Err(error) if error.class() == okno_client::Class::Refused => Ok(()),
        other => Err(other.map(drop)),
    })
    .await;

    cluster.kill(1);
    let third = cluster.prepare_standby(&[1], &second);
    cluster.start_site(&third);
    cluster.wait_standby().await;
    officer.add(&kept, "just before the failback").await.unwrap();
    assert_eq!(cluster.standby(&["promote", "--switchover"]).await.done()["lossless"], true);
    cluster.check_fenced(11, &kept).await.unwrap();
    assert_eq!(officer.case(&kept).await.unwrap().documents.len(), 2);
    assert_eq!(officer.case(&person).await.unwrap_err().class(), okno_client::Class::Refused);
    cluster.check_download(1, &scan).await.unwrap();
    assert!(are_terms_paused(&cluster).await, "the first promotion may have lost holds");
    assert!(
        cluster.wait_for_alarm(1, "DUTY_FAILS", PATIENCE).await.contains("retention: the terms are paused")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_witness_keeps_the_site_open_and_a_switchover_carries_the_audit_trail() {
    let mut cluster = Cluster::prepare(1);
    let first = cluster.prepare_primary().await;
    let (way, nothing) = (cluster.scratch().join("mounted"), cluster.scratch().join("nothing"));
    fs::create_dir(&nothing).unwrap();
    mount(&way, &cluster.shared_target());
    cluster.set("backup", "target", way.to_str().unwrap());
    cluster.set("standby", "lease", "12s");
    cluster.set("standby", "witness", true);
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    oknoctl(&cluster, &["--yes", "privacy", "term", "draft", "30d"]).await.done();
    let second = cluster.prepare_standby(&[11], &first);
    let witness = slow_way(cluster.entry(11).peers.to_string(), Duration::from_millis(3_200)).await;
    cluster.set_of(11, "standby", "members", format!("11={witness}"));
    cluster.start_site(&second);
    cluster.wait_standby().await;

    mount(&way, &nothing);
    cluster.wait_for_alarm(1, "SITE_UNARCHIVED", PATIENCE).await;
    let case = cluster.officer().open(1).await.expect("the site serves without its target");
    cluster.kill(11);
    wait_readiness(&cluster, 1, false, "may have been promoted").await;
    wait_readiness(&cluster, 1, false, &format!("witness 11 at {witness}: ")).await;
    cluster.start_node(11);
    mount(&way, &cluster.shared_target());
    wait_readiness(&cluster, 1, true, "").await;
    cluster.wait_standby().await;

    let promoted = cluster.standby(&["promote", "--switchover"]).await.done();
    assert_eq!((&promoted["lossless"], &promoted["audit_trail_carried"]), (&true.into(), &true.into()));
    cluster.kill(1);
    assert!(!are_terms_paused(&cluster).await);
    let records = oknoctl(&cluster, &["--as", "auditor", "audit", "records", "--case", &case]).await;
    assert!(format!("{:?}", records.answers).contains("OpenCase"), "{records:?}");

    // The command can be repeated, and succeeds only while the target shows that nothing was lost.
    fs::write(cluster.shared_target().join(first.id.to_string()).join("trail.json"), "{").unwrap();
    let doubted = cluster.standby(&["promote", "--switchover"]).await;
    assert!(doubted.code == 1 && doubted.error.contains("trail.json"), "{doubted:?}");
    cluster.standby(&["promote", "--switchover", "--accept-loss"]).await.done();
}
