//! A security officer finds who opened a case and whose data that employee reached. Every page passes `axe-core`.

use super::{centre_with, home};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, browser::Browser, eventually, people, queue};

const SECURITY: &str = "dubov";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_security_officer_finds_who_opened_a_case() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, SECURITY, "Дубов Олег Примерович", "security").await;
    accounts::hire(&cluster, "lyubopytov", "Любопытов Пример Примерович", "officer").await;
    let desk = cluster.officer();
    let case = desk.open(1).await.expect("a case");
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    let number = desk.case(&case).await.expect("the case").number;

    let (home, browser) = (home(&cluster, 1), Browser::open().await);
    browser.sign_in(&home, "lyubopytov").await;
    browser.go(&format!("{home}/cases/{case}")).await;
    browser.see("main", "Посетителев").await;
    browser.go(&format!("{home}/audit")).await;
    browser.see("main", "не для вашей роли").await;
    let request =
        proto::ListAuditRecordsRequest { case, principal: "lyubopytov".into(), ..Default::default() };
    let auditor = cluster.desk_at(1, "auditor", "revizor");
    eventually("the read is in the trail", PATIENCE, async || {
        let records = auditor.call(request.clone()).await.expect("records").records;
        records.iter().any(|one| one.method.ends_with("/GetCase")).then_some(()).ok_or(records)
    })
    .await;

    browser.sign_in(&home, SECURITY).await;
    browser.see("#inquiry", "Номер дела").await;
    browser.fill("case", "123").await;
    browser.click("#inquiry button").await;
    browser.see("main .note", "в номере дела ошибка").await;
    browser.fill("case", &number).await;
    browser.click("#inquiry button").await;
    browser.see("#records", "Любопытов Пример Примерович").await;
    browser.see("#records", "Просмотр дела").await;
    browser.is_accessible().await;

    browser.go(&format!("{home}/audit")).await;
    browser.fill("person", &people::snils(1)).await;
    browser.fill("principal", "Любопытов").await;
    browser.click("#inquiry button").await;
    browser.press("Чьи данные затронуты").await;
    browser.see("#affected", "Посетителев Пример").await;
    browser.see("#affected", "дело открыто").await;
    browser.is_accessible().await;

    for (tab, text) in [
        ("Необычные действия", "Ничего необычного"),
        ("Неиспользуемые входы", "Таких учётных записей нет"),
        ("Права", "Дубов Олег Примерович"),
        ("Целостность журнала", "Заверено до номера"),
    ] {
        browser.press(tab).await;
        browser.see("main", text).await;
        browser.is_accessible().await;
    }
}
