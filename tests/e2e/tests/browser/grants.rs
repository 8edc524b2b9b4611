//! An administrator narrows a portal, revokes its rights and switches the access mode.

use super::{centre_with, home};
use okno_client::v1 as proto;
use okno_e2e::{accounts, browser::Browser};

const ADMIN: &str = "berezina";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_narrows_and_revokes_a_portals_rights() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let (admin, portal) = (cluster.admin(), cluster.desk("portal", "region"));
    let case = portal.open(1).await.expect("a case");
    let listed = async || admin.call(proto::ListGrantsRequest::default()).await.expect("the grants");

    let browser = Browser::open().await;
    browser.sign_in(&home(&cluster, 1), ADMIN).await;
    browser.menu("/admin/grants").await;
    browser.see("#mode", "Строгий режим").await;
    browser.is_accessible().await;
    browser.fill("id", " portal/region ").await;
    browser.press("Далее").await;
    browser.see("h1", "portal/region").await;
    browser.is_accessible().await;
    browser.press("Добавлять документы").await;
    browser.fill("grant.offices", "nigde").await;
    browser.fill("grant.quotas.bookings_percent", "20 %").await;
    browser.fill("grant.note", "<b>договор 17</b>").await;
    browser.press("Сохранить").await;
    browser.see("main", "Нет такого кода: nigde").await;
    browser.fill("grant.offices", "TIKHAYA").await;
    browser.press("Сохранить").await;
    browser.see("#grants", "<b>договор 17</b>").await;

    let grant = listed().await.grants.remove(0);
    assert_eq!(grant.offices, ["tikhaya"]);
    assert_eq!(grant.quotas.and_then(|quotas| quotas.bookings_percent), Some(20));
    portal.case(&case).await.expect("it still reads its case");
    assert_eq!(portal.add(&case, "1").await.expect_err("no documents").reason(), "ACCESS_DENIED");

    browser.press("portal/region").await;
    browser.press("Отозвать права").await;
    browser.press("Отозвать все права").await;
    browser.see("#grants", "права отозваны").await;
    assert_eq!(portal.open(2).await.expect_err("no rights").reason(), "ACCESS_DENIED");

    browser.press("Сменить режим").await;
    browser.press("Вернуть прежний режим").await;
    browser.see("#mode", "доступны все дела региона").await;
    assert_eq!(listed().await.mode(), proto::AccessMode::Legacy);
}
