//! A search for a person stays out of URLs and of the security log, and a kiosk asks for the receipt's code.

use super::{centre, home};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    browser::{Browser, key},
    eventually, people, queue,
    receipts::{issued, rating},
};
use std::collections::BTreeSet;

/// Checks that neither the page's address nor any request that the page has made carries a search.
async fn assert_no_search_in_urls(browser: &Browser) {
    const SCRIPT: &str =
        "return ![location.href, ...performance.getEntriesByType('resource').map((one) => one.name)]
        .some((url) => url.includes('find='))";
    browser.until("no search in a URL", SCRIPT, Vec::new()).await;
}

async fn type_on_screen(kiosk: &Browser, digits: &str) {
    for digit in digits.chars() {
        kiosk.click(&format!("[data-type='{digit}']")).await;
    }
    kiosk.click(".done").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn searches_stay_out_of_urls_and_a_kiosk_asks_for_the_code() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (officer, home) = (cluster.officer(), home(&cluster, 1));
    let case = issued(&officer, 1).await;
    let name = people::person(1).name.expect("a name").last_name;

    // Every node records a search under the same hash.
    for node in cluster.ids() {
        let by = proto::case_filter::TextFilter { office: people::QUIET_OFFICE.into(), text: name.clone() };
        let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Name(by)) });
        let desk = cluster.desk_at(node, "operator", people::OFFICER);
        desk.call(proto::ListCasesRequest { filter, ..Default::default() }).await.expect("a list");
    }
    let mut hashes = BTreeSet::new();
    for node in cluster.ids() {
        let hash = eventually("the record of the search", PATIENCE, async || {
            let log =
                std::fs::read_to_string(cluster.entry(node).data.join("security.log")).unwrap_or_default();
            let rest = log.split_once(r#""searched":[""#).map(|(_, rest)| rest.to_owned());
            rest.and_then(|rest| Some(rest.split_once('"')?.0.to_owned())).ok_or(log)
        })
        .await;
        hashes.insert(hash);
    }
    assert_eq!(hashes.len(), 1, "{hashes:?}");

    // Going back and reloading both restore the results.
    let browser = Browser::open().await;
    browser.sign_in(&home, people::OFFICER).await;
    browser.go(&format!("{home}/cases")).await;
    browser.fill("find", &name).await;
    let complete = "return new URLSearchParams(history.state ?? '').get('find') === arguments[0]";
    browser.until("the results for the whole name", complete, vec![name.as_str().into()]).await;
    browser.see("#found > table", &name).await;
    browser.click("#found tbody a").await;
    browser.see("h1 .state", "").await;
    browser.client.back().await.expect("the search");
    browser.see("#found > table", &name).await;
    assert_eq!(browser.value("find").await, name);
    assert_no_search_in_urls(&browser).await;
    browser.client.refresh().await.expect("the search");
    browser.see("#found > table", &name).await;
    browser.click("#found tbody a").await;
    browser.tab("Заявление").await;
    browser.press("Найти другие дела заявителя").await;
    browser.see("#found > table", &name).await;
    assert_no_search_in_urls(&browser).await;
    drop(browser);

    // A program that does not know the setting leaves it on.
    for rating_needs_code in [Some(true), None] {
        let office = people::QUIET_OFFICE.into();
        let settings = Some(proto::QueueSettings { office, rating_needs_code, ..Default::default() });
        let request = proto::PutQueueSettingsRequest { meta: None, settings };
        cluster.admin().call(request).await.expect("good settings");
    }
    let without_code = rating(&proto::Case { receipt_code: String::new(), ..case.clone() }, [5; 5], "");
    let refused = cluster.desk("kiosk", "hall-tikhaya").call(without_code).await.unwrap_err();
    assert_eq!(refused.reason(), "MARK_CODE_NEEDED");

    let kiosk = Browser::open().await;
    kiosk.enrol(&cluster, &home, "kiosk", "hall-tikhaya").await;
    kiosk.go(&format!("{home}/kiosk/mark")).await;
    kiosk.until("the focus in the field", "return document.activeElement.id === 'number'", Vec::new()).await;
    kiosk.keys(case.number.as_str()).await;
    kiosk.keys(key::ENTER).await;
    kiosk.see("#code", "").await;
    type_on_screen(&kiosk, if case.receipt_code == "000000" { "000001" } else { "000000" }).await;
    kiosk.see("#trouble", "Код не подходит").await;
    kiosk.is_accessible().await;
    type_on_screen(&kiosk, &case.receipt_code).await;
    kiosk.see(".rating", "").await;
    for name in ["time", "queue", "staff", "comfort", "information"] {
        kiosk.click(&format!("label:has([name={name}][value='5'])")).await;
    }
    kiosk.press("Отправить оценку").await;
    kiosk.see("h1", "Спасибо").await;
}
