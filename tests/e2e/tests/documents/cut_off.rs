//! An upload whose node is cut off after it has received the bytes.

use okno_client::{CallOptions, v1 as proto};
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people, queue};

#[tokio::test]
async fn a_node_that_is_cut_off_sends_a_begun_upload_to_the_others() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    cluster.test_file(1, 100).await;
    let desk = cluster.desk_at(1, "operator", people::OFFICER);
    let data = "<?xml version=\"1.0\"?><paper/>";
    let (office, size) = (people::QUIET_OFFICE.into(), data.len() as u64);
    let upload = Some(proto::Upload { id: "a".into(), office, size, name: "a.xml".into() });
    let piece = proto::UploadPieceRequest { upload: upload.clone(), offset: 0, data: data.into() };
    desk.call(piece).await.unwrap();

    cluster.pause(2);
    cluster.pause(3);
    let once = CallOptions { once: true, ..CallOptions::default() };
    let finish = proto::FinishUploadRequest { upload: upload.clone(), ..Default::default() };
    let reason = eventually("an end of the copying", PATIENCE, async || {
        let refused = desk.client.call_with(finish.clone(), once).await.unwrap_err();
        if refused.reason() == "FILE_IN_WORK" { Err(refused) } else { Ok(refused.reason().to_owned()) }
    });
    assert_eq!(reason.await, "FILES_UNAVAILABLE");
    // A client leaves a node that also refuses this question.
    let probe = proto::UploadPieceRequest { upload, ..Default::default() };
    assert_eq!(desk.client.call_with(probe, once).await.unwrap_err().reason(), "NO_LEADER");
    cluster.resume(2);
    cluster.resume(3);
}
