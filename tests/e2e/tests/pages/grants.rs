//! An administrator narrows a portal, revokes its rights and switches the access mode.

use super::centre_with;
use okno_client::v1 as proto;
use okno_e2e::{accounts, pages::Tab};

const ADMIN: &str = "berezina";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_narrows_and_revokes_a_portals_rights() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let (admin, portal) = (cluster.admin(), cluster.desk("portal", "region"));
    let case = portal.open(1).await.expect("a case");
    let listed = async || admin.call(proto::ListGrantsRequest::default()).await.expect("the grants");

    let tab = Tab::open(&cluster, 1);
    tab.sign_in(ADMIN).await;
    tab.menu("/admin/grants").await;
    tab.see("#mode", "Строгий режим");
    tab.is_accessible().await;
    tab.fill("id", " portal/region ");
    tab.press("Далее").await;
    tab.see("h1", "portal/region");
    tab.is_accessible().await;
    tab.press("Добавлять документы").await;
    tab.fill("grant.offices", "nigde");
    tab.fill("grant.quotas.bookings_percent", "20 %");
    tab.fill("grant.note", "<b>договор 17</b>");
    tab.press("Сохранить").await;
    tab.see("main", "Нет такого кода: nigde");
    tab.back();
    tab.fill("grant.offices", "TIKHAYA");
    tab.press("Сохранить").await;
    tab.see("#grants", "<b>договор 17</b>");

    let grant = listed().await.grants.remove(0);
    assert_eq!(grant.offices, ["tikhaya"]);
    assert_eq!(grant.quotas.and_then(|quotas| quotas.bookings_percent), Some(20));
    portal.case(&case).await.expect("it still reads its case");
    assert_eq!(portal.add(&case, "1").await.expect_err("no documents").reason(), "ACCESS_DENIED");

    tab.press("portal/region").await;
    tab.press("Отозвать права").await;
    tab.press("Отозвать все права").await;
    tab.see("#grants", "права отозваны");
    assert_eq!(portal.open(2).await.expect_err("no rights").reason(), "ACCESS_DENIED");

    tab.press("Сменить режим").await;
    tab.press("Вернуть прежний режим").await;
    tab.see("#mode", "доступны все дела региона");
    assert_eq!(listed().await.mode(), proto::AccessMode::Legacy);
}
