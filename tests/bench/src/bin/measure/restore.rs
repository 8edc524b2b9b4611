//! Measures a restore on one host, against copying and hashing the backup's files with the system's tools.

use okno_e2e::{cluster::Cluster, members::oknoctl};
use serde_json::{Value, json};
use std::{process::Command, time::Instant};

/// The time allowed for a restore, in seconds (R-R7).
const FOUR_HOURS: f64 = 4.0 * 3_600.0;
/// Copies the folder `$1` to `$2`, makes the copy durable, and hashes it.
const COPY_AND_HASH: &str =
    r#"cp -r "$1" "$2" && sync -f "$2" && find "$2" -type f -exec openssl dgst -sha256 {} + >/dev/null"#;

/// Backs a cluster up, stops it, and times the verification and the restore of one node.
pub async fn backed_up(cluster: &mut Cluster) -> Value {
    let [target, copy, restored] =
        ["target", "copy", "restored"].map(|name| cluster.scratch().join(name).display().to_string());
    let made = oknoctl(cluster, &["backup", "now"]).await.done();
    cluster.kill_all();
    let timed = async |arguments: &[&str]| {
        let begun = Instant::now();
        (oknoctl(cluster, arguments).await.done(), begun.elapsed().as_secs_f64())
    };
    let (verified, verify_seconds) = timed(&["backup", "verify", "--target", &target]).await;
    let (to, id) = (format!("--to=1={restored}"), uuid::Uuid::new_v4().to_string());
    let (restored, seconds) = timed(&[
        "restore",
        "--verify-later",
        "--from",
        &target,
        "--until",
        "backup",
        "--members",
        cluster.founders(),
        "--new-cluster",
        &id,
        &to,
    ])
    .await;
    assert_eq!(restored["chain"], made["backup"]["chain"], "what comes back is what was there");

    let begun = Instant::now();

    assert!(
        Command::new("sh")
            .args(["-c", COPY_AND_HASH, "sh", &target, &copy])
            .status()
            .is_ok_and(|status| status.success())
    );
    let plain = crate::erasure::bytes(copy.as_ref()) as f64 / begun.elapsed().as_secs_f64();
    let bytes = verified["bytes"].as_f64().expect("a number");
    json!({
        "bytes": bytes,
        "seconds": seconds,
        "mb_per_s": (bytes / seconds / 1e6).round(),
        "gb_in_four_hours": (bytes / seconds * FOUR_HOURS / 1e9).round(),
        "verify_mb_per_s": (bytes / verify_seconds / 1e6).round(),
        "copy_and_hash_mb_per_s": (plain / 1e6).round(),
        "ratio": (bytes / seconds / plain * 100.0).round() / 100.0,
    })
}
