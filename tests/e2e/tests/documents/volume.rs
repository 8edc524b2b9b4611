//! The probe of the volume that holds a node's files.

use okno_client::v1 as proto;
use okno_e2e::cluster::Cluster;
use okno_e2e::members::oknoctl;
use okno_e2e::{PATIENCE, eventually, people, queue};

#[tokio::test]
async fn a_node_whose_volume_of_files_hangs_or_fails_is_not_healthy() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    cluster.test_file(1, 100).await;
    let [hung, broken] = [2, 3].map(|node| cluster.entry(node).data.join("blobs/partial"));
    // Opening a pipe that nobody reads never returns, like a call on a hung volume.
    let (pipe, began) = (hung.join("probe"), std::time::Instant::now());
    eventually("the pipe", PATIENCE, async || {
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
            .then_some(())
            .ok_or("it is taken")
    })
    .await;
    assert!(cluster.wait_for_alarm(2, "FILES_CLOSED", PATIENCE).await.contains("it hangs"));
    eprintln!("the hung volume was named after {:?}", began.elapsed());
    assert!(oknoctl(&cluster, &["doctor"]).await.answer.to_string().contains("FILES_CLOSED"));
    assert_ne!(oknoctl(&cluster, &["health", "--without", "3"]).await.code, 0);
    let upload =
        proto::Upload { id: "a".into(), office: people::QUIET_OFFICE.into(), size: 1, name: "a".into() };
    let through_2 = cluster.desk_at(2, "operator", people::OFFICER);
    let refused = through_2.once(proto::UploadPieceRequest { upload: Some(upload), ..Default::default() });
    assert_eq!(refused.await.unwrap_err().reason(), "FILES_UNAVAILABLE");
    cluster.test_file(2, 100).await;

    drop(std::fs::File::open(&pipe).unwrap());
    eventually("a file in the folder's place", PATIENCE, async || {
        std::fs::remove_dir_all(&broken).and_then(|()| std::fs::write(&broken, ""))
    })
    .await;
    cluster.wait_alarm_cause("FILES_CLOSED", Some("Not a directory"), PATIENCE).await.unwrap();
    std::fs::remove_file(&broken).unwrap();
    cluster.wait_alarm_cause("FILES_CLOSED", None, PATIENCE).await.unwrap();
}
