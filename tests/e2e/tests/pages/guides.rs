//! The shipped guides reach the call centre, and only their articles for applicants reach the public (R-C15).

use okno_client::v1;
use okno_e2e::{accounts, cluster::Cluster, pages::Tab, queue};

#[tokio::test]
async fn applicants_and_the_call_centre_read_the_shipped_guides() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/guides"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        let service = file.file_stem().unwrap().to_str().unwrap().replace("general", "");
        let put = v1::PutGuideRequest {
            service,
            text: std::fs::read_to_string(file).unwrap(),
            ..Default::default()
        };
        cluster.admin().call(put).await.unwrap();
    }
    let tab = Tab::open(&cluster, 1);
    tab.go("/public/services/mvd.passport").await;
    let shown = tab.text("#answers");
    assert!(shown.contains("Когда меняют паспорт?") && shown.contains("Что взять с собой?"), "{shown}");
    assert!(!shown.contains("Звонят") && !shown.contains("При приёме"), "{shown}");
    tab.is_accessible().await;

    let person = v1::OfficePerson {
        person_id: "calls".into(),
        name: "Примерова".into(),
        role: "call-operator".into(),
        ..Default::default()
    };
    cluster.admin().call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(&cluster, "calls").await;
    tab.sign_in("calls").await;
    tab.menu("/guides").await;
    tab.see("main", "Звонят узнать о чужом деле");

    let kiosk = Tab::open(&cluster, 1);
    kiosk.enrol(&cluster, "kiosk", "hall-tikhaya").await;
    kiosk.click("a[href='/kiosk/questions']").await;
    kiosk.click("#answers summary").await;
    kiosk.see("#answers", "Паспорт и документы из списка услуги");
    assert!(!kiosk.text("main").contains("Звонят"));
}
