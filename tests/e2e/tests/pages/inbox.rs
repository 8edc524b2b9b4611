//! A clerk answers the applications that came from a portal.

use super::{centre, officer};
use okno_client::v1 as proto;
use okno_e2e::{channel, desk, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_application_is_completed_and_sent_and_another_is_refused() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let clerk = officer(&cluster, 1, 1).await;
    let module =
        channel::module(&channel::Policy::default()).replace("kind = \"note\"", "kind = \"document-set\"");
    cluster.admin().call(channel::install(&module)).await.expect("a channel for sets");
    let portal = cluster.desk("portal", "region");
    let (fixed, refused) = (portal.open(5).await.expect("a case"), portal.open(6).await.expect("a case"));
    let link = |list: &str, case: &str| format!("{list} [href='/cases/{case}']");
    clerk.menu("/inbox").await;
    clerk.click(&link("#due", &fixed)).await;
    clerk.press("Запросить документы").await;
    clerk.fill("what", "Договор дарения");
    clerk.fill("until", "1.1.2020");
    clerk.enter("until").await;
    clerk.see_wrong("от сегодняшнего");
    clerk.is_accessible().await;
    clerk.back();
    let until = okno_e2e::calendars::day(10);
    clerk.fill("until", &until.strftime("%d.%m.%Y").to_string());
    clerk.enter("until").await;
    clerk.see("#awaited", "ждём до");
    clerk.is_accessible().await;
    clerk.click(&link("#due", &refused)).await;
    clerk.press("Отказать в приёме").await;
    clerk.fill("ground", "Заявление не подписано");
    clerk.enter("ground").await;
    clerk.see("h1", "Отказано в приёме");
    clerk.is_accessible().await;
    assert_eq!(portal.case(&refused).await.expect("the case").reason, "Заявление не подписано");
    let form = proto::DocumentForm::Original.into();
    portal
        .call(proto::AddDocumentRequest { kind: "title".into(), form, ..desk::document(&fixed, "") })
        .await
        .expect("a document");
    clerk.go("/inbox").await;
    clerk.see("#due", "документы пришли");
    clerk.click(&link("#due", &fixed)).await;
    clerk.step("Принять документы").await;
    clerk.see("[data-tabs] a", "Передача");
    clerk.see("#set .lacking", "Заявление");
    clerk.press("Отправить в электронном виде").await;
    clerk.fill("excuse", "Заполнено на портале");
    clerk.is_accessible().await;
    clerk.enter("excuse").await;
    clerk.see("#set", "ждём подтверждения");
    let case = portal.case(&fixed).await.expect("the case");
    assert_eq!((case.state(), case.office.as_str()), (proto::CaseState::Accepted, people::QUIET_OFFICE));
}
