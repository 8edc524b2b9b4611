//! Tests clumsy input: double clicks, the back button, a second tab, signing out while typing, and markup as
//! a name. Nothing may be lost or done twice.

use super::{centre, home, officer, reception::fill_application};
use okno_client::v1 as proto;
use okno_e2e::{accounts, browser::key, people};
use serde_json::Value;

/// Hostile names: a browser would execute this one, and a spreadsheet would evaluate `FORMULA`.
const PICTURE: &str = "<IMG src=x onerror=alert(1)>";
const FORMULA: &str = "=1+1";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clumsy_input_loses_and_duplicates_nothing() {
    let cluster = centre(1).await;
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    for _ in 0..2 {
        kiosk.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.expect("a ticket");
    }
    let clerk = officer(&cluster, 1, 1).await;
    clerk.double_click("#strip [data-key=F8]").await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.double_click("#strip [data-key=F2]").await;
    clerk.see("#strip .ticket[data-state=called]", "001").await;
    clerk.keys(key::F8).await;
    clerk.see("#strip .ticket[data-state=in-service]", "001").await;
    clerk.see("#strip .waiting", "1").await;
    clerk.see("#q-hint", "Enter").await;
    clerk.keys(key::ENTER).await;

    // Signed out in another tab: the password is asked for, and what was typed is still there.
    clerk.fill("document", "0000 000001").await;
    clerk.fill("last_name", PICTURE).await;
    let first = clerk.client.window().await.expect("a tab");
    let second = clerk.client.new_window(true).await.expect("another tab").handle;
    clerk.client.switch_to_window(second.clone()).await.expect("there");
    clerk.go(&home(&cluster, 1)).await;
    clerk.press("Выйти").await;
    clerk.see("[name=password]", "").await;
    clerk.client.switch_to_window(first.clone()).await.expect("there");
    clerk.see("dialog.sign-in", "").await;
    clerk.is_accessible().await;
    clerk.fill("name", people::OFFICER).await;
    clerk.fill("password", accounts::PASSWORD).await;
    clerk.keys(key::ENTER).await;
    clerk.see_not("dialog.sign-in").await;
    clerk.fill("first_name", FORMULA).await;
    clerk.keys(key::CTRL_ENTER).await;
    fill_application(&clerk).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#accept button", "").await;
    clerk.see(".check strong", &format!("{PICTURE} {FORMULA}")).await;

    // The same reception in both tabs, accepted in both: one case.
    let check = clerk.client.current_url().await.expect("an address");
    clerk.client.switch_to_window(second).await.expect("there");
    clerk.go(check.as_str()).await;
    clerk.see("#accept button", "").await;
    clerk.double_click("#accept button").await;
    clerk.see("#case-number", "").await;
    let number = clerk.text("#case-number").await;
    clerk.client.switch_to_window(first).await.expect("there");
    clerk.click("#accept button").await;
    clerk.see("#case-number", &number).await;
    // Back, where the form was: there is nothing left to send.
    clerk.client.back().await.expect("there was a page before");
    clerk.see("#service-form", "").await;
    clerk.client.forward().await.expect("and one after it");
    clerk.see("#case-number", &number).await;
    let filter = proto::case_filter::OfficeFilter { office: people::QUIET_OFFICE.into(), state: 0 };
    let by = Some(proto::case_filter::By::Office(filter));
    let request = proto::ListCasesRequest { filter: Some(proto::CaseFilter { by }), ..Default::default() };
    let cases = cluster.officer().call(request).await.expect("cases are listed").cases;
    assert_eq!(cases.len(), 1, "{cases:?}");

    // Such names are displayed as plain text everywhere.
    let name = format!("{PICTURE} {FORMULA}");
    clerk.see("article.receipt dd", &name).await;
    clerk.press("Открыть дело").await;
    clerk.see("#applicants h3", &name).await;
    clerk.press("Дела").await;
    clerk.see("#list td", &name).await;
    let pictures = clerk.client.execute("return document.images.length", Vec::new()).await;
    assert_eq!(pictures.expect("a number"), Value::from(0));
}
