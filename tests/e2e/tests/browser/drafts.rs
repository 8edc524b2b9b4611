//! The script fills in a known applicant, saves input by itself, and keeps it after a refusal.

use super::{
    home, officer,
    reception::{fill_application, find_service},
};
use crate::support::region::Region;
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    cluster::Cluster,
    desk, eventually, people, queue,
};
use serde_json::json;

const FAR: &str = "Речная";

/// Chooses an option of a drop-down list by its value, with the `input` event that a user's choice fires.
async fn select(browser: &Browser, name: &str, value: &str) {
    let script = "const list = document.querySelector(`select[name='${arguments[0]}']`);
        if (list) list.value = arguments[1];
        list?.dispatchEvent(new Event('input', { bubbles: true }));
        return list?.value === arguments[1]";
    browser.until(&format!("{name} with {value}"), script, vec![json!(name), json!(value)]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn input_is_filled_in_from_another_office_saved_and_kept() {
    let region = Region::start_on(Cluster::prepare(1)).await;
    let cluster = &region.cluster;
    for id in [people::OFFICER, people::HEAD] {
        accounts::open(cluster, id).await;
    }
    queue::wait_level(cluster).await;
    let (home, colleague) = (home(cluster, 1), people::writer(0));
    cluster
        .desk("operator", &colleague)
        .call(desk::open(people::BUSY_OFFICE, 7))
        .await
        .expect("an earlier case");

    let clerk = officer(cluster, 1, 1).await;
    clerk.go(&format!("{home}/reception")).await;
    find_service(&clerk, "регистрация прав", people::SERVICE).await;
    clerk.fill("document", "0000 000007").await;
    clerk.click("#known button[value=region]").await;
    clerk.see("#known", "Заполнено по прошлому делу").await;
    assert_eq!(clerk.value("last_name").await, "Посетителев");
    clerk.fill("phone", "8 900 000-00-01").await;
    clerk.fill("email", "anna@example.test").await;
    clerk.keys(key::CTRL_ENTER).await;
    fill_application(&clerk).await;
    clerk.keys(key::CTRL_ENTER).await;
    // The choice of notices does not take the focus, so Enter still accepts the documents.
    clerk.see("#notify", "anna@example.test").await;
    clerk.see("#accept button:focus", "Принять документы").await;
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

    // Two clerks open a parked reception. The slower one is told, and loses nothing.
    clerk.go(&format!("{home}/reception")).await;
    find_service(&clerk, "поменять паспорт", "mvd.passport").await;
    clerk.fill("last_name", "Примерова").await;
    clerk.press("Отложить приём").await;
    clerk.press("Примерова").await;
    clerk.see("#applicant", "").await;
    crate::pages::desk_order::resume_as_a_colleague(cluster).await;
    clerk.fill("first_name", "Вера").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#trouble", "изменил коллега").await;
    assert_eq!(clerk.value("first_name").await, "Вера");

    // A service editor leaves a page without saving it.
    accounts::hire(cluster, "osinina", "Осинина Ольга Примеровна", "editor").await;
    let editor = clerk;
    editor.sign_in(&home, "osinina").await;
    editor.press("Создать услугу").await;
    editor.fill("name", "Разрешение на голубятню").await;
    editor.press("Создать черновик").await;
    editor.fill("synonyms", "птичник").await;
    let page = format!("{home}{}", editor.path().await);
    editor.click("nav.states a[href$='/edit/provider']").await;
    editor.see("[name=route]", "").await;
    eventually("the synonym in the draft", PATIENCE, async || {
        editor.go(&page).await;
        let saved = editor.value("synonyms").await;
        (saved == "птичник").then_some(()).ok_or(saved)
    })
    .await;
}
