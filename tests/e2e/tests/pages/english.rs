//! A reader of English gets English on the site and through a reception.

use super::{centre, fill_all, find_service, officer, stored};
use okno_e2e::{pages::Tab, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_checks_a_case_and_takes_an_application_in_english() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let visitor = Tab::open(&cluster, 1);
    visitor.go("/public?lang=en").await;
    visitor.press("Check your case").await;
    fill_all(&visitor, &[("number", "1"), ("code", "1")]);
    visitor.enter("code").await;
    visitor.see("h1", "Are my documents ready?");
    visitor.see("#trouble", "digits");
    visitor.press("По-русски").await;
    visitor.see("h1", "Готовы ли мои документы?");

    let clerk = officer(&cluster, 1, 1).await;
    clerk.session.cookies.borrow_mut().insert("okno-language".into(), "en".into());
    clerk.go("/reception").await;
    find_service(&clerk, "поменять паспорт", "mvd.passport").await;
    #[rustfmt::skip]
    fill_all(&clerk, &[
        ("document", "0000 777777"), ("last_name", "Новичкова"), ("first_name", "Алиса"), ("birth_date", "12.04.1991"),
        ("birth_place", "Вымышленск"), ("address", "г. Вымышленск, ул. Тихая, д. 5, кв. 12"),
    ]);
    clerk.proceed().await;
    clerk.see("option[value=age]", "Turning 20 or 45");
    clerk.see("#application", "For example: Obraztsovaya Street");
    clerk.choose("a.reason", "age");
    clerk.proceed().await;
    clerk.see("#paying", "300.00");
    clerk.fill("fee_reference", "777");
    clerk.proceed().await;
    clerk.see("#answers", "Turning 20 or 45");
    clerk.see("#payment", "RUB");
    if clerk.page().has("#serious [type=checkbox]", "") {
        clerk.click("#serious [type=checkbox]").await;
    }
    clerk.press("Accept the documents").await;
    stored(&cluster, &clerk).await;
    clerk.see("#receipt-guide", "Photographs");
    clerk.is_accessible().await;
    clerk.see("#receipt-code", "");
}
