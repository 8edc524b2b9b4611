//! Notices to the applicant: chosen at the reception, seen and changed on the case's page (R-C18).

use super::{officer, reception::fill_application};
use crate::support::region::Region;
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    eventually, people,
};

/// Checks the page's accessibility and saves a screenshot of the element `css` if `OKNO_SHOTS` names a
/// folder.
async fn check_page(clerk: &Browser, name: &str, css: &str) {
    clerk.is_accessible().await;
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let script = "document.querySelector(arguments[0]).scrollIntoView({ block: 'center' })";
        clerk.client.execute(script, vec![css.into()]).await.expect("it is there");
        let picture = clerk.client.screenshot().await.expect("a picture");
        std::fs::write(std::path::Path::new(&folder).join(format!("notices-{name}.png")), picture)
            .expect("written");
    }
}

/// Loads the case's page anew until its notices show this.
async fn shows(clerk: &Browser, css: &str, expected: &str) {
    eventually(expected, PATIENCE, async || {
        clerk.client.refresh().await.expect("the page");
        clerk.see("#told", "").await;
        let script =
            "return [...document.querySelectorAll(arguments[0])].map((one) => one.textContent).join()";
        let found = clerk
            .client
            .execute(script, vec![format!("#told {css}").into()])
            .await
            .expect("text")
            .to_string();
        if found.contains(expected) { Ok(()) } else { Err(found) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notice_preferences_are_taken_at_reception_and_the_case_shows_delivery_status() {
    let region = Region::start().await;
    let cluster = &region.cluster;
    accounts::open(cluster, people::OFFICER).await;
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    kiosk.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.expect("a ticket");
    region.gateway.answers(200, r#"{"error":"bad_number","hint":"<img src=x>"}"#);
    let clerk = officer(cluster, 1, 1).await;
    clerk.keys(key::F8).await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.keys(key::F2).await;
    clerk.see("#strip .ticket[data-state=called]", "").await;
    clerk.keys(key::F8).await;
    clerk.see("#q-hint", "Enter").await;
    clerk.keys(key::ENTER).await;
    for (name, text) in [
        ("document", "0000 000001"),
        ("last_name", "Образцова"),
        ("first_name", "Анна"),
        ("phone", "8 900 000-00-01"),
        ("email", "anna@example.test"),
    ] {
        clerk.fill(name, text).await;
    }
    clerk.keys(key::CTRL_ENTER).await;
    fill_application(&clerk).await;
    clerk.keys(key::CTRL_ENTER).await;

    // No option is preselected, and Enter still accepts the documents.
    clerk.see("#accept button:focus", "Принять документы").await;
    clerk.see_not("#notify :checked").await;
    check_page(&clerk, "reception", "#notify").await;
    clerk.press("СМС на номер").await;
    clerk.press("Письма на адрес anna@example.test").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#case-number", "").await;
    let number = clerk.text("#case-number").await;
    clerk.press("Открыть дело").await;
    clerk.tab("Уведомления").await;
    clerk.see("#told .chosen", "+79000000001").await;
    shows(&clerk, "[data-way=mail]", "отправлено").await;
    shows(&clerk, "[data-state=failed]", "проверьте номер").await;
    clerk.see("#told .detail", "СМС-шлюз отклонил сообщение").await;
    clerk.click("#told .technical summary").await;
    clerk.see("#told .detail", "<img src=x>").await;
    clerk.click("#told [data-way=mail] summary").await;
    clerk.see("#told .said", "Образцова Анна").await;
    assert!(region.exim.emails(1).await[0].read("Subject").contains(&number));

    // The number was wrong. A landline is rejected next to the field; the correct number receives the case's
    // current status.
    region.gateway.answers(200, r#"{"status":"ok"}"#);
    clerk.press("Изменить или отправить ещё раз").await;
    clerk.fill("phone", "8 3842 00-00-00").await;
    clerk.press("Сохранить выбор").await;
    clerk.see("#told .wrong", "мобильный номер").await;
    check_page(&clerk, "case", "#told").await;
    clerk.fill("phone", "8 900 000-00-02").await;
    clerk.press("Присылать письма").await;
    clerk.press("Сохранить выбор").await;
    clerk.see("#told .chosen span:only-child", "+79000000002").await;
    shows(&clerk, "[data-way=sms][data-state=sent]", "принято, срок до").await;
    clerk.see("#history", "Заявитель выбрал уведомления: СМС").await;
    clerk.is_accessible().await;
}
