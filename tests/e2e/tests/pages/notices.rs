//! Notices to the applicant: chosen at the reception, seen and changed on the case's page (R-C18).

use super::{fill_application, find_service, officer};
use crate::support::region::Region;
use okno_e2e::{accounts, cluster::Cluster, pages::Tab, people};

/// Reloads the case's page until its notices show this.
async fn shows(clerk: &Tab, css: &str, expected: &str) {
    clerk.reload_until(&format!("#told {css}"), expected).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notice_preferences_are_taken_at_reception_and_the_case_shows_delivery_status() {
    let region = Region::start_on(Cluster::prepare(1)).await;
    let cluster = &region.cluster;
    accounts::open(cluster, people::OFFICER).await;
    region.gateway.answers(200, r#"{"error":"bad_number","hint":"<img src=x>"}"#);
    let clerk = officer(cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "регистрация прав", people::SERVICE).await;
    for (name, text) in [
        ("document", "0000 000001"),
        ("last_name", "Образцова"),
        ("first_name", "Анна"),
        ("phone", "8 900 000-00-01"),
        ("email", "anna@example.test"),
    ] {
        clerk.fill(name, text);
    }
    clerk.proceed().await;
    fill_application(&clerk).await;
    clerk.proceed().await;

    // No option is preselected.
    clerk.see("#accept button", "Принять документы");
    clerk.see_not("#notify [checked]");
    clerk.is_accessible().await;
    clerk.press("СМС на номер").await;
    clerk.press("Письма на адрес anna@example.test").await;
    clerk.proceed().await;
    clerk.reload_until("#case-number", "").await;
    let number = clerk.text("#case-number");
    clerk.press("Открыть дело").await;
    clerk.see("[data-tabs] a", "Уведомления");
    clerk.see("#told .chosen", "+79000000001");
    shows(&clerk, "[data-way=mail]", "отправлено").await;
    shows(&clerk, "[data-state=failed]", "проверьте номер").await;
    clerk.see("#told .detail", "СМС-шлюз отклонил сообщение");
    clerk.click("#told .technical summary").await;
    clerk.see("#told .detail", "<img src=x>");
    clerk.click("#told [data-way=mail] summary").await;
    clerk.see("#told .said", "Образцова Анна");
    assert!(region.exim.emails(1).await[0].read("Subject").contains(&number));

    // The number was wrong. A landline is rejected next to the field; the correct number receives the case's
    // current status.
    region.gateway.answers(200, r#"{"status":"ok"}"#);
    clerk.press("Изменить или отправить ещё раз").await;
    clerk.fill("phone", "8 3842 00-00-00");
    clerk.press("Сохранить выбор").await;
    clerk.see_wrong("мобильный номер");
    clerk.is_accessible().await;
    clerk.back();
    clerk.fill("phone", "8 900 000-00-02");
    clerk.press("Присылать письма").await;
    clerk.press("Сохранить выбор").await;
    clerk.see("#told .chosen span:only-child", "+79000000002");
    shows(&clerk, "[data-way=sms][data-state=sent]", "принято, срок до").await;
    clerk.see("#history", "Заявитель выбрал уведомления: СМС");
    clerk.is_accessible().await;
}
