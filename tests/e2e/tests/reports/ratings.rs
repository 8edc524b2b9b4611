//! Tests quality ratings on three real nodes: who may give them, who sees them, and their delivery to the
//! monitoring system (R-I11).

use okno_client::{CallError, v1 as proto};
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    desk::Desk,
    eventually,
    members::oknoctl,
    people,
    pki::{self, Leaf},
    queue,
    receipts::{accepted, issued, rating, rating_rules, rating_summary},
    rig::Rig,
};

fn refused<T: std::fmt::Debug>(answer: Result<T, CallError>) -> String {
    answer.expect_err("refused").reason().to_owned()
}

fn head(cluster: &Cluster) -> Desk {
    let uri = format!("okno://{}/operator/{}", cluster.file.cluster, people::HEAD);
    let leaf = Leaf::client(&uri, pki::fresh_serial());
    cluster.desk_with(&cluster.authority("clients").issue(cluster.scratch(), "head", &leaf))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_case_is_rated_once_and_no_officer_learns_how() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let (officer, head, admin) = (cluster.officer(), head(&cluster), cluster.admin());
    let (kiosk, pages) = (cluster.desk("kiosk", "hall-tikhaya"), cluster.desk("web", "pages"));
    assert_eq!(refused(officer.call(rating_rules()).await), "ACCESS_DENIED");
    let warnings = admin.call(rating_rules()).await.unwrap().warnings;
    assert!(
        warnings[0].contains("smev is not installed") && warnings[1].contains("rechnaya"),
        "{warnings:?}"
    );

    let (first, second, third) = tokio::join!(issued(&officer, 1), issued(&officer, 2), issued(&officer, 3));
    let seen = async || {
        let request = proto::GetCaseHistoryRequest { case_id: first.case_id.clone(), ..Default::default() };
        (officer.case(&first.case_id).await.unwrap(), officer.call(request).await.unwrap().events)
    };
    let before = seen().await;
    let by_number = |number: &str| proto::GiveMarkRequest {
        receipt: Some(proto::Receipt { number: number.into(), code: String::new() }),
        ..rating(&first, [1, 2, 3, 4, 5], "")
    };
    // The first has a good check digit, and was never given out.
    for number in ["99999999992", "12345", ""] {
        assert_eq!(refused(kiosk.call(by_number(number)).await), "MARK_CASE_UNKNOWN");
    }
    let elsewhere = cluster.desk("kiosk", people::BUSY_KIOSK);
    assert_eq!(refused(elsewhere.call(by_number(&first.number)).await), "MARK_OFFICE_FOREIGN");
    assert_eq!(refused(pages.call(by_number(&first.number)).await), "RECEIPT_UNKNOWN");
    assert_eq!(refused(officer.call(rating(&first, [5; 5], "")).await), "METHOD_NOT_ALLOWED");
    assert_eq!(refused(kiosk.call(rating(&first, [5, 5, 261, 5, 5], "")).await), "FIELD_INVALID");
    assert_eq!(refused(kiosk.call(rating(&accepted(&officer, 4, "").await, [5; 5], "")).await), "MARK_EARLY");

    // Of two concurrent ratings, one counts. The missing channel blocks nothing.
    let typed = format!("№ {}-{}", &first.number[..3], &first.number[3..]);
    let (one, other) =
        tokio::join!(kiosk.call(by_number(&typed)), pages.call(rating(&first, [1, 2, 3, 4, 5], "")));
    let mut both = [one, other].map(|answer| answer.err().map(|error| error.reason().to_owned()));
    both.sort();
    assert_eq!(both, [None, Some("MARK_GIVEN".to_owned())]);
    assert_eq!(seen().await, before, "nothing that officers read has changed");
    let alone = head.call(rating_summary("")).await.unwrap().total.unwrap();
    assert_eq!((alone.cases, alone.criteria), (1, Vec::new()), "one mark would be that visitor's");

    pages.call(rating(&second, [5, 4, 3, 4, 5], "8 900 000-00-01")).await.unwrap();
    let answers = [("speed".to_owned(), "средне".to_owned())].into();
    let bring = proto::BringMarkRequest { number: third.number.clone(), answers, ..Default::default() };
    assert_eq!(refused(cluster.desk("connector", "smev").call(bring.clone()).await), "ACCESS_DENIED");
    channel::connector(&cluster, "region-marks").call(bring).await.unwrap();

    assert_eq!(refused(officer.call(rating_summary("")).await), "ACCESS_DENIED");
    assert_eq!(refused(head.call(rating_summary(people::BUSY_OFFICE)).await), "OFFICE_FOREIGN");
    let years = proto::GetMarkSummaryRequest { from: "01.01.2016".into(), ..rating_summary("") };
    assert_eq!(refused(head.call(years).await), "FIELD_INVALID");
    let summary = head.call(rating_summary("")).await.unwrap();
    let counts: Vec<_> = summary.total.unwrap().criteria.into_iter().map(|one| one.counts).collect();
    assert_eq!(counts, [[1, 0, 1, 0, 1], [0, 1, 1, 1, 0], [0, 0, 2, 0, 0], [0, 0, 0, 2, 0], [0, 0, 0, 0, 2]]);
    assert_eq!((summary.waiting, summary.offices.len(), summary.services[0].cases), (3, 1, 3));
    let days = rating_summary("");
    let said = oknoctl(&cluster, &["mark", "summary", "--from", &days.from, "--to", &days.to]).await;
    assert_eq!(said.answer["offices"].as_array().map(Vec::len), Some(2), "{said:?}");
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rating_given_before_the_channel_existed_reaches_the_monitoring() {
    let mut cluster = Cluster::prepare(3);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let admin = cluster.admin();
    admin.call(rating_rules()).await.unwrap();
    let case = issued(&cluster.officer(), 1).await;
    cluster
        .desk("kiosk", "hall-tikhaya")
        .call(rating(&case, [5, 4, 3, 2, 1], "900 000 00 01"))
        .await
        .unwrap();
    assert_eq!(admin.call(rating_summary("")).await.unwrap().waiting, 1);

    rig.connect(&cluster).await;
    eventually("the mark at the monitoring", PATIENCE, async || {
        let summary = admin.call(rating_summary("")).await.map_err(|error| error.to_string())?;
        if summary.passed == 1 { Ok(()) } else { Err(format!("{summary:?}\n{}", rig.log("okno-smev"))) }
    })
    .await;
    let received = rig.received().await;
    let sent = |root: &str| {
        let own: Vec<_> = received.iter().filter(|one| one["root"].to_string().contains(root)).collect();
        assert_eq!(own.len(), 1, "{root}: {received:?}");
        own[0]["xml"].as_str().unwrap().to_owned()
    };
    let (rates, survey) = (sent("RatesRequest"), sent("EventsRequest"));
    for value in [45, 49, 53, 57, 61] {
        assert!(rates.contains(&format!("value-id=\"{value}\"")), "{rates}");
    }
    assert!(survey.contains("9000000001") && !rates.contains("9000000001"), "{survey}");
    assert!(survey.contains(">+79000000001<") && survey.contains("list-version>"), "{survey}");
    for xml in [rates, survey] {
        let received = xml.split("received-date>").nth(1).and_then(|rest| rest.split('<').next()).unwrap();
        assert!(received.parse::<jiff::Timestamp>().is_ok(), "{xml}");
        assert!(
            xml.contains("32401000000") && !xml.contains(&case.case_id) && !xml.contains(&case.number),
            "{xml}"
        );
    }
}
