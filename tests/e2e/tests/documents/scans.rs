//! Tests rendering pages of scans on real nodes. A child process renders them, only for callers who may read
//! the file.

use okno_client::v1 as proto;
use okno_e2e::{
    cluster::Cluster,
    members::oknoctl,
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};

#[tokio::test]
async fn a_page_is_drawn_for_those_who_may_read_its_file() {
    let mut cluster = Cluster::prepare(3);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let officer = cluster.desk_at(1, "operator", people::OFFICER);
    let tiff = officer
        .client
        .upload_file(OFFICE, "договор.tif", include_bytes!("../../samples/pages.tif"))
        .await
        .unwrap();
    assert_eq!((tiff.media_type.as_str(), tiff.pages), ("image/tiff", 3));
    let picture_request =
        |page, turn| proto::GetPictureRequest { file: tiff.id.clone(), page, turn, ..Default::default() };
    let shape = |jpeg: &[u8]| image::load_from_memory(jpeg).unwrap().to_luma8().dimensions();

    let upright = officer.call(picture_request(3, 0)).await.unwrap().jpeg;
    assert_eq!(shape(&upright), (170, 240));
    assert_eq!(shape(&officer.call(picture_request(3, 90)).await.unwrap().jpeg), (240, 170));
    assert_ne!(officer.call(picture_request(2, 0)).await.unwrap().jpeg, upright);
    assert_eq!(
        cluster.desk_at(2, "operator", people::OFFICER).call(picture_request(3, 0)).await.unwrap().jpeg,
        upright
    );
    for wrong in [picture_request(0, 0), picture_request(4, 0), picture_request(1, 45)] {
        assert_eq!(officer.call(wrong).await.unwrap_err().reason(), "FIELD_INVALID");
    }
    // A cached picture is still subject to access control.
    let foreign = cluster.desk_at(1, "operator", &people::writer(0));
    assert_eq!(foreign.call(picture_request(3, 0)).await.unwrap_err().reason(), "FILE_UNKNOWN");

    let out = cluster.scratch().join("page.jpg");
    oknoctl(&cluster, &["file", "picture", &tiff.id, "--page", "2", "--out", out.to_str().unwrap()])
        .await
        .done();
    assert_eq!(shape(&std::fs::read(out).unwrap()).1, 1_754);

    // Under the node's own allocator too, a picture that needs more than the process may have is refused, and the next one served.
    let mut png = include_bytes!("../../samples/again.png").to_vec();
    png[16..26].copy_from_slice(&[0, 0, 0x2e, 0xe0, 0, 0, 0x2e, 0xe0, 16, 6]);
    let mut sum = flate2::Crc::new();
    sum.update(&png[12..29]);
    png[29..33].copy_from_slice(&sum.sum().to_be_bytes());
    let refused = officer.client.upload_file(OFFICE, "12000 на 12000.png", &png).await.unwrap_err();
    assert_eq!((refused.reason(), &*refused.problem().details["why"]), ("FILE_REFUSED", "too_much_memory"));
    assert_eq!(shape(&officer.call(picture_request(1, 180)).await.unwrap().jpeg), (170, 240));
}
