//! An applicant known in one office applies in another, and a courier takes the result back to the first.

use super::{
    centre,
    editor::select,
    handover::{check_off, hand_over, put_on_a_register, scan},
    home, officer,
    reception::{fill_application, find_service},
};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    desk, eventually, people, queue,
};

const COURIER: &str = "kurierov";
const FAR: &str = "Речная";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_applicant_is_known_everywhere_and_collects_in_another_office() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (home, colleague) = (home(&cluster, 1), people::writer(0));
    accounts::open(&cluster, &colleague).await;
    accounts::hire(&cluster, COURIER, "Курьеров Кирилл Примерович", "courier").await;
    cluster
        .desk("operator", &colleague)
        .call(desk::open(people::BUSY_OFFICE, 7))
        .await
        .expect("an earlier case");

    let clerk = officer(&cluster, 1, 1).await;
    clerk.go(&format!("{home}/reception")).await;
    find_service(&clerk, "регистрация прав", people::SERVICE).await;
    clerk.fill("document", "0000 000007").await;
    clerk.click("#known button[value=region]").await;
    clerk.see("#known", "Заполнено по прошлому делу").await;
    assert_eq!(clerk.value("last_name").await, "Посетителев");
    clerk.keys(key::CTRL_ENTER).await;
    fill_application(&clerk).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.click("#collect-elsewhere summary").await;
    let (operator, name) = (cluster.officer(), format!("own:{}", people::OFFICER));
    let draft = proto::GetDraftRequest { office: people::QUIET_OFFICE.into(), name, ..Default::default() };
    let choose_issuer = async |office: &str| {
        select(&clerk, "issuing_office", office).await;
        eventually("the issuing office in the draft", PATIENCE, async || {
            let text = operator.call(draft.clone()).await.expect("the draft").text;
            let saved = String::from_utf8_lossy(&text).contains(&format!("issuing_office={office}"));
            saved.then_some(()).ok_or("not yet")
        })
        .await;
    };
    choose_issuer(people::BUSY_OFFICE).await;
    clerk.client.refresh().await.expect("the page");
    clerk.see("#collect-elsewhere[open] select", "").await;
    assert_eq!(clerk.value("issuing_office").await, people::BUSY_OFFICE);
    // Saving a choice must not make the open page look outdated to the acceptance.
    choose_issuer(people::QUIET_OFFICE).await;
    select(&clerk, "issuing_office", people::BUSY_OFFICE).await;
    clerk.is_accessible().await;
    clerk.click("#accept button").await;
    clerk.see("article.receipt .where", FAR).await;
    let (number, code) = (clerk.text("#case-number").await, clerk.text("#receipt-code").await);

    put_on_a_register(&clerk, &number).await;
    hand_over(&clerk).await;
    check_off(&clerk, &number, true).await;
    clerk.go(&format!("{home}/transfers")).await;
    clerk.see("#between-offices th", FAR).await;
    clerk.is_accessible().await;
    clerk.click("#between-offices [data-office] button").await;
    clerk.click("#offered tbody button").await;
    clerk.see("#said .good", "в реестре").await;
    clerk.count_prints().await;
    clerk.press("Напечатать реестр").await;
    clerk.see("article.register dd", FAR).await;

    let other = Browser::open().await;
    other.sign_in(&home, &colleague).await;
    other.go(&format!("{home}/handing-out")).await;
    other.fill("find", &number).await;
    other.press("Искать во всех офисах").await;
    other.see("#region-cases td", "ждут курьера").await;
    other.is_accessible().await;
    other.click("#region-cases a").await;
    other.see("#offices .good", "привезут в ваш офис").await;
    other.is_accessible().await;

    let courier = Browser::open().await;
    courier.sign_in(&home, COURIER).await;
    courier.click("#pick-up a").await;
    courier.see("#lines li", &number).await;
    assert!(!courier.text("main").await.contains("Посетителев"));
    courier.fill("given_by", "Липова В. П.").await;
    courier.is_accessible().await;
    courier.press("Забрать документы").await;
    courier.see("#deliver td", FAR).await;
    courier.is_accessible().await;

    other.go(&format!("{home}/transfers")).await;
    other.click("#incoming a").await;
    other.see("#lines .stands", "В пути").await;
    other.is_accessible().await;
    scan(&other, &number).await;
    other.see("#said .good", "готово к выдаче").await;
    other.press("Отменить готовность к выдаче").await;
    other.see("#said .good", "готовность отменена").await;
    other.click("#lines th a").await;
    other.step("Подготовить к выдаче").await;
    other.tab("Передача").await;
    other.see("#paper", FAR).await;
    other.is_accessible().await;

    clerk.go(&format!("{home}/status")).await;
    clerk.fill("number", &number).await;
    clerk.fill("code", &code).await;
    clerk.keys(key::ENTER).await;
    clerk.see("#office h2", FAR).await;

    other.go(&format!("{home}/handing-out")).await;
    other.count_prints().await;
    other.click("#found .actions a").await;
    other.click("[name=comer]").await;
    other.press("Личность проверена").await;
    other.keys(key::CTRL_ENTER).await;
    other.see("article.receipt .head", FAR).await;
}
