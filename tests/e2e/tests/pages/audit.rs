//! A security officer finds who opened a case and whose data that employee reached. Every page passes `axe-core`.

use super::{centre_with, numbered};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, eventually, pages::Tab, people, queue};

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
    let number = numbered(&cluster, &case).await.number;

    let tab = Tab::open(&cluster, 1);
    tab.sign_in("lyubopytov").await;
    tab.go(&format!("/cases/{case}")).await;
    tab.see("main", "Посетителев");
    tab.go("/audit").await;
    tab.see("main", "не для вашей роли");
    let request =
        proto::ListAuditRecordsRequest { case, principal: "lyubopytov".into(), ..Default::default() };
    let auditor = cluster.desk_at(1, "auditor", "revizor");
    eventually("the read is in the trail", PATIENCE, async || {
        let records = auditor.call(request.clone()).await.expect("records").records;
        records.iter().any(|one| one.method.ends_with("/GetCase")).then_some(()).ok_or(records)
    })
    .await;

    tab.sign_in(SECURITY).await;
    tab.see("#inquiry", "Номер дела");
    tab.fill("case", "123");
    tab.click("#inquiry button").await;
    tab.see("main .note", "в номере дела ошибка");
    tab.fill("case", &number);
    tab.click("#inquiry button").await;
    tab.see("#records", "Любопытов Пример Примерович");
    tab.see("#records", "Просмотр дела");
    tab.is_accessible().await;

    tab.go("/audit").await;
    tab.fill("person", &people::snils(1));
    tab.fill("principal", "Любопытов");
    tab.click("#inquiry button").await;
    tab.press("Чьи данные затронуты").await;
    tab.see("#affected", "Посетителев Пример");
    tab.see("#affected", "дело открыто");
    tab.is_accessible().await;

    for (title, text) in [
        ("Необычные действия", "Ничего необычного"),
        ("Неиспользуемые входы", "Таких учётных записей нет"),
        ("Права", "Дубов Олег Примерович"),
        ("Целостность журнала", "Заверено до номера"),
    ] {
        tab.press(title).await;
        tab.see("main", text);
        tab.is_accessible().await;
    }
}
