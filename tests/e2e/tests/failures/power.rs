//! Tests power handling and systemd integration. UPS status must reach users, and a node on a low battery
//! must shut down cleanly and come back by itself (R-R3, R-R4). systemd must get readiness, and watchdog
//! pings only while the node makes progress. Needs Debian's nut-server.

use okno_client::v1 as proto;
use okno_drills::harness::ups::{HeldThread, Supplies};
use okno_e2e::cluster::Cluster;
use okno_e2e::plan::Launch;
use okno_e2e::station::Station;
use okno_e2e::{PATIENCE, eventually, http, people};
use std::os::unix::net::UnixDatagram;
use std::time::{Duration, Instant};

/// Time limit for a graceful shutdown: finishing work in progress, handing over leadership, draining and
/// flushing.
const LEAVES_WITHIN: Duration = Duration::from_secs(60);
/// How long a battery must be low before it is believed.
const CONFIRM: Duration = Duration::from_secs(1);

async fn ready(cluster: &Cluster, node: u64) -> String {
    http::get(cluster.entry(node).health, "/readyz?verbose").await.unwrap_or_default()
}

/// Checks the fake UPS that the power tests and drills rely on.
#[tokio::test]
async fn every_status_of_a_fake_ups_is_noticed_however_brief() {
    let supplies = Supplies::start(&["u1"]).await;
    // The driver polls once a second, and each status is usually set within a second of the previous one.
    for status in ["OB", "OB LB", "OL", "OB CAL LB", "OL CHRG"] {
        supplies.set_status("u1", status, 50, 900);
        eventually(status, PATIENCE, async || {
            let reported = supplies.query("GET VAR u1 ups.status");
            if reported == format!("VAR u1 ups.status \"{status}\"") { Ok(()) } else { Err(reported) }
        })
        .await;
    }
}

#[tokio::test]
async fn a_mains_loss_is_reported_everywhere_and_a_low_battery_stops_the_node_cleanly() {
    let supplies = Supplies::start(&["u1"]).await;
    let mut cluster = Cluster::prepare(3);
    for (key, value) in [("steady", "3s"), ("finish_within", "10s")] {
        cluster.set_of(1, "power", key, value);
    }
    cluster.set_of(1, "power", "confirm", format!("{}s", CONFIRM.as_secs()));
    let mark = cluster.scratch().join("switched-off");
    let mark_text = mark.to_str().expect("temporary folders have plain names");
    cluster.set_of(
        1,
        "power",
        "shutdown_command",
        toml::Value::Array(vec!["/bin/touch".into(), mark_text.into()]),
    );
    supplies.feed(&cluster, 1, &["u1"]);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let case = cluster.officer().open(1).await.expect("opened");

    // Mains is lost at node 1: a workstation at node 2 hears of it, in Russian.
    let mut station = Station::attach(&cluster, 2, "ws-tikhaya-3").await;
    let lost = Instant::now();
    supplies.set_status("u1", "OB DISCHRG", 97, 1_700);
    let notice = station.notice("ON_BATTERY", PATIENCE).await;
    eprintln!("mains lost to the notice at a workstation of another node: {:?}", lost.elapsed());
    assert!(notice.text_ru.contains("батаре"), "{}", notice.text_ru);
    assert!(ready(&cluster, 1).await.contains("ON_BATTERY"));
    let metrics = http::get(cluster.entry(1).health, "/metrics").await.expect("metrics");
    assert!(metrics.contains("okno_power_on_battery 1"), "the metrics say so");

    // Mains is back: all clear.
    supplies.set_status("u1", "OL CHRG", 95, 1_700);
    station.notice("ALARM_OVER", PATIENCE).await;

    // During calibration the UPS deliberately runs its battery low. The node must keep running.
    supplies.set_status("u1", "OB LB CAL", 4, 20);
    eventually("it is known", PATIENCE, async || {
        let output = ready(&cluster, 1).await;
        if output.contains("UPS_BATTERY_WEAK") { Ok(()) } else { Err(output) }
    })
    .await;
    let officer = cluster.desk_at(1, "operator", people::OFFICER);
    let believed = Instant::now() + 3 * CONFIRM;
    while Instant::now() < believed {
        officer.open(2).await.expect("a calibration stops nothing");
    }
    assert!(!ready(&cluster, 1).await.contains("ON_BATTERY"));

    // The battery is low: nothing new is begun, what was begun is completed, and the process leaves.
    supplies.set_status("u1", "OB LB", 7, 60);
    let reason = eventually("intake stops", PATIENCE, async || {
        match officer.once(okno_e2e::desk::open(people::QUIET_OFFICE, 2)).await {
            Ok(_) => Err("a case was opened".to_owned()),
            Err(error) if error.reason() == "POWER_FAILING" => Ok(error.to_string()),
            Err(error) => Err(error.to_string()),
        }
    })
    .await;
    assert!(!reason.is_empty());
    officer.add(&case, "passport").await.expect("what was begun is completed");
    let status = cluster.ended(1, LEAVES_WITHIN).await.expect("the node leaves");
    assert!(status.success(), "it left with {status}");
    assert!(mark.exists(), "the machine is switched off after everything is on the disk");
    cluster.assert_verified(1);
    cluster.officer().open(3).await.expect("the others serve on");

    // Started again while mains is away it waits with its data closed; when mains is back it starts by itself.
    cluster.start_node(1);
    eventually("the start waits", PATIENCE, async || {
        if cluster.log(1).contains("the start waits") { Ok(()) } else { Err("not yet") }
    })
    .await;
    assert_eq!(ready(&cluster, 1).await, "", "nothing is served meanwhile");
    let logins = || supplies.query("GET NUMLOGINS u1");
    assert_eq!(logins(), "NUMLOGINS u1 0", "the primary must not wait for a node that has left");
    supplies.set_status("u1", "OL CHRG", 15, 200);
    eventually("the node serves again", PATIENCE, async || {
        let output = ready(&cluster, 1).await;
        if output.contains("[+] phase ok") { Ok(()) } else { Err(output) }
    })
    .await;
    cluster.assert_running();
    eventually("the primary waits for it", PATIENCE, async || {
        if logins() == "NUMLOGINS u1 1" { Ok(()) } else { Err(logins()) }
    })
    .await;

    // The replicated journal records all power events in order, whichever node was the leader.
    let admin = cluster.desk_at(2, "admin", "dev");
    let reported = eventually("the journal has mains back", PATIENCE, async || {
        let events = admin.client.call(proto::ListSystemEventsRequest::default()).await;
        let events = events.map_err(|error| error.to_string())?.response.events;
        let power: Vec<proto::JournalEvent> =
            events.into_iter().rev().filter(|event| event.kind == "power").collect();
        match power.last() {
            Some(last) if last.details.is_empty() && power.len() >= 4 => Ok(power),
            _ => Err(format!("{power:?}")),
        }
    })
    .await;
    let state = |event: &proto::JournalEvent| {
        let of = |name: &str| event.details.get(name).map(String::as_str).unwrap_or_default().to_owned();
        (of("on_battery"), of("failing"))
    };
    let states: Vec<(String, String)> = reported.iter().map(state).collect();
    let (on, failing, mains) = (("1".into(), "".into()), ("".into(), "1".into()), ("".into(), "".into()));
    assert_eq!(states[..2], [on, mains.clone()], "{reported:?}");
    assert!(states[2..].contains(&failing), "{reported:?}");
    assert_eq!(states.last(), Some(&mains));
    assert!(reported.iter().all(|event| event.actor.as_ref().is_some_and(|actor| actor.kind == "node")));
    assert!(reported[0].text.starts_with("power: node 1: on battery"), "{}", reported[0].text);
}

/// A fake systemd socket that receives a node's notifications.
struct Listener {
    socket: UnixDatagram,
}

impl Listener {
    /// Waits for a message with a line that starts with `line`. Returns its arrival time, or `None` on
    /// timeout.
    async fn wait_for(&self, line: &str, within: Duration) -> Option<Instant> {
        let until = Instant::now() + within;
        while Instant::now() < until {
            let mut bytes = [0; 4096];
            match self.socket.recv(&mut bytes) {
                Ok(read) => {
                    let text = String::from_utf8_lossy(&bytes[..read]);
                    if text.lines().any(|output| output.starts_with(line)) {
                        return Some(Instant::now());
                    }
                }
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                    tokio::time::sleep(okno_e2e::POLL).await;
                }
                Err(error) => panic!("{error}"),
            }
        }
        None
    }

    /// Discards the messages received so far.
    fn drain(&self) {
        let mut bytes = [0; 4096];
        while self.socket.recv(&mut bytes).is_ok() {}
    }
}

#[tokio::test]
async fn systemd_is_notified_of_readiness_and_pings_stop_when_raft_stalls() {
    let mut cluster = Cluster::prepare(1);
    let path = cluster.scratch().join("notify");
    let socket = UnixDatagram::bind(&path).expect("our own folder");
    socket.set_nonblocking(true).expect("a socket of ours");
    let listener = Listener { socket };
    let launch = Launch::by(["sh", "-c", "WATCHDOG_PID=$$ exec \"$@\"", "sh"])
        .env("NOTIFY_SOCKET", path.as_os_str())
        .env("WATCHDOG_USEC", "4000000");
    cluster.set_launch(1, launch);
    cluster.start_all();
    listener.wait_for("EXTEND_TIMEOUT_USEC=", PATIENCE).await.expect("a start asks for patience");
    listener.wait_for("READY=1", PATIENCE).await.expect("READY comes");
    cluster.wait_ready().await;
    listener.wait_for("STATUS=serving", PATIENCE).await.expect("a line for systemctl status");
    for _ in 0..3 {
        listener.wait_for("WATCHDOG=1", PATIENCE).await.expect("the watchdog is fed");
    }

    // Freeze the raft thread while the rest of the process runs.
    let held = HeldThread::hold(cluster.pid(1).expect("it runs"), "okno-raft").await;
    listener.wait_for("STATUS=standing still: the raft thread", PATIENCE).await.expect("it is said");
    listener.drain();
    let fed = listener.wait_for("WATCHDOG=1", Duration::from_secs(6)).await;
    assert!(fed.is_none(), "a node whose raft thread stands still feeds the watchdog");
    let live = http::get_response(cluster.entry(1).health, "/livez").await.expect("the network threads turn");
    assert_eq!(live.status(), 200, "a stall of seconds is forgiven: {live:?}");

    // When the thread resumes, so do the watchdog pings.
    drop(held);
    listener.wait_for("WATCHDOG=1", PATIENCE).await.expect("fed again");
    let status = cluster.terminate(1).await;
    assert!(status.success(), "{status}");
    listener.wait_for("STOPPING=1", Duration::from_secs(2)).await.expect("the end is said");
}
