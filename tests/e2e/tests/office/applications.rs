//! Tests that an offline office takes an application with a form, two parties and a fee.

use crate::support::sale::{self, FEE_KOPECKS};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, eventually,
    office::{self, OfficeServer, Setup},
    people::QUIET_OFFICE as OFFICE,
};
use proto::advance_case_request::Step;

#[tokio::test]
async fn an_offline_office_takes_a_sale_and_the_cluster_gets_all_of_it() {
    let (cluster, time) = office::cluster(1).await;
    let seller = serde_json::json!({"name": "seller", "label": "Фамилия", "fill": "applicant.last_name"});
    sale::publish_sale(&cluster.admin(), FEE_KOPECKS, &[seller]).await;
    let with_seller = |mut answers: serde_json::Value, name: &str| {
        answers["seller"] = name.into();
        answers
    };
    let at_centre = cluster.officer();
    let earlier = at_centre.call(sale::open(&sale::typed("30"), 1)).await.unwrap().case_id;
    let clerk = office::officer(&cluster).await;
    let server = OfficeServer::start(&cluster, Setup { time: Some(time), ..Setup::default() }).await;
    let officer = server.sign_in(&clerk).await.unwrap();
    server.settled().await;
    server.link.cut();
    server.wait("alone").await;

    // The replica has the form, and the answers of the open cases.
    assert_eq!(sale::answers(&officer, &earlier).await, (sale::stored("30"), 1));
    let refused = officer.call(sale::open(&sale::typed("много"), 1)).await.unwrap_err();
    assert!(
        refused.reason() == "ANSWERS_INVALID" && refused.problem().details.contains_key("flat.area"),
        "{refused}"
    );
    let case = officer.call(sale::open(&sale::typed("45,3"), 1)).await.unwrap().case_id;
    let answers_json = with_seller(sale::typed("54,3"), "Посетителев").to_string();
    let correction = proto::PutAnswersRequest {
        reason: String::new(),
        meta: None,
        case_id: case.clone(),
        answers_json,
        edition: 1,
    };
    officer.call(correction).await.unwrap();
    let fee = officer.call(sale::payment(&case, FEE_KOPECKS)).await.unwrap().fee.unwrap();
    assert_eq!(fee.status(), proto::FeeStatus::Unchecked, "nobody can check a payment without the link");
    officer.step(&case, Step::Accept(Default::default())).await.unwrap();
    // A corrected name reaches the answer that repeats it.
    let mut applicants = officer.case(&case).await.unwrap().applicants;
    let Some(proto::applicant::Kind::Person(first)) = &mut applicants[0].kind else { panic!("a person") };
    first.name.as_mut().unwrap().last_name = "Исправленов".into();
    let correction =
        proto::CorrectApplicantsRequest { case_id: case.clone(), applicants, ..Default::default() };
    officer.call(correction).await.unwrap();
    let application = sale::printed(&officer, &case, "application").await;
    assert!(!application.sheet.contains("Посетителев"), "{}", application.sheet);
    assert!(application.sheet.contains(sale::CADASTRAL_NUMBER), "{}", application.sheet);
    let receipt = sale::printed(&officer, &case, "receipt").await.sheet;
    assert!(receipt.contains("Исправленов") && receipt.contains("Покупателева"), "{receipt}");
    let list = proto::ListInternalRequestsRequest { read: None, office: OFFICE.into() };
    assert_eq!(officer.call(list).await.unwrap_err().reason(), "LINE_NEEDED");
    let local = officer.case(&case).await.unwrap();

    let submitted = crate::support::submission::converges(&officer, OFFICE, Vec::new()).await;
    server.link.restore();
    server.settled().await;
    let file = application.print.unwrap().file.unwrap().id;
    let sheet = eventually("the cluster has the printed application", PATIENCE, async || {
        at_centre.call(proto::GetSheetRequest { read: None, file: file.clone() }).await
    })
    .await;
    assert_eq!(sheet.sheet, application.sheet);
    assert_eq!(at_centre.case(&submitted.case_id).await.unwrap().documents, submitted.documents);
    let stored = at_centre.case(&case).await.unwrap();
    assert_eq!((stored.state(), stored.edition, stored.fee), (proto::CaseState::Accepted, 1, Some(fee)));
    assert_eq!((stored.number, stored.applicants), (local.number, local.applicants));
    assert_eq!(sale::answers(&at_centre, &case).await, (with_seller(sale::stored("54.3"), "Исправленов"), 1));
    let tasks = proto::ListOfficeTasksRequest { office: OFFICE.into(), ..Default::default() };
    assert_eq!(cluster.admin().call(tasks).await.unwrap().tasks, []);
}
