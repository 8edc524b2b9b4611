//! An applicant applies in one office, and a courier takes the result to another.

use super::{centre, fill_application, find_service, officer};
use okno_e2e::{accounts, pages::Tab, people, queue};

const COURIER: &str = "kurierov";
const FAR: &str = "Речная";

async fn scan(tab: &Tab, number: &str) {
    tab.fill("case", number);
    tab.enter("case").await;
}

/// Sends a case with a printed register, and checks off its result as ready.
async fn to_the_authority_and_back(clerk: &Tab, number: &str) {
    clerk.menu("/transfers").await;
    clerk.click("#sets button").await;
    let register = clerk.path();
    let row = format!("[data-case='{}']", number.replace(char::is_whitespace, ""));
    clerk.see(&format!("#offered {row}"), "");
    scan(clerk, number).await;
    clerk.see(&format!("#lines {row}"), "");
    clerk.press("Напечатать реестр").await;
    assert_ne!(clerk.printed_text(), "");
    clerk.is_accessible().await;
    clerk.click(&format!("main a[href='{register}']")).await;
    clerk.fill("taken_by", "Курьеров К. К.");
    clerk.is_accessible().await;
    clerk.enter("taken_by").await;
    clerk.see("#handed", "Курьеров К. К.");
    clerk.menu("/transfers").await;
    clerk.see("#unfinished", "");
    clerk.press("Сразу готово к выдаче").await;
    scan(clerk, number).await;
    clerk.see("#said .good", "получен результат");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_applicant_collects_in_another_office() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let colleague = people::writer(0);
    accounts::open(&cluster, &colleague).await;
    accounts::hire(&cluster, COURIER, "Курьеров Кирилл Примерович", "courier").await;

    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "регистрация прав", people::SERVICE).await;
    clerk.fill("document", "0000 000007");
    clerk.fill("last_name", "Посетителев");
    clerk.fill("first_name", "Пример");
    clerk.proceed().await;
    fill_application(&clerk).await;
    clerk.proceed().await;
    clerk.click("#collect-elsewhere summary").await;
    clerk.choose("issuing_office", people::BUSY_OFFICE);
    clerk.click("#accept button").await;
    clerk.reload_until("article.receipt .where", FAR).await;
    let (number, code) = (clerk.text("#case-number"), clerk.text("#receipt-code"));

    to_the_authority_and_back(&clerk, &number).await;
    clerk.go("/transfers").await;
    clerk.reload_until("#between-offices th", FAR).await;
    clerk.is_accessible().await;
    clerk.click("#between-offices [data-office] button").await;
    clerk.click("#offered tbody button").await;
    clerk.see("#said .good", "в реестре");
    clerk.press("Напечатать реестр").await;
    clerk.see("article.register dd", FAR);

    let other = Tab::open(&cluster, 1);
    other.sign_in(&colleague).await;
    other.go("/handing-out").await;
    other.fill("find", &number);
    other.enter("find").await;
    other.press("Искать во всех офисах").await;
    other.see("#region-cases td", "ждут курьера");
    other.is_accessible().await;
    other.click("#region-cases a").await;
    other.see("#offices .good", "привезут в ваш офис");
    other.is_accessible().await;

    let courier = Tab::open(&cluster, 1);
    courier.sign_in(COURIER).await;
    courier.click("#pick-up a").await;
    courier.see("#lines li", &number);
    assert!(!courier.text("main").contains("Посетителев"));
    courier.fill("given_by", "Липова В. П.");
    courier.is_accessible().await;
    courier.press("Забрать документы").await;
    courier.see("#deliver td", FAR);
    courier.is_accessible().await;

    other.go("/transfers").await;
    other.click("#incoming a").await;
    other.reload_until("#lines .stands", "В пути").await;
    other.is_accessible().await;
    scan(&other, &number).await;
    other.see("#said .good", "готово к выдаче");
    other.press("Отменить готовность к выдаче").await;
    other.see("#said .good", "готовность отменена");
    other.click("#lines th a").await;
    other.step("Подготовить к выдаче").await;
    other.see("[data-tabs] a", "Передача");
    other.see("#paper", FAR);
    other.is_accessible().await;

    clerk.go("/status").await;
    clerk.fill("number", &number);
    clerk.fill("code", &code);
    clerk.enter("code").await;
    clerk.see("#office h2", FAR);

    other.go("/handing-out").await;
    other.click("#found .actions a").await;
    other.click("[name=comer]").await;
    other.press("Личность проверена").await;
    other.proceed().await;
    other.see("article.receipt .head", FAR);
}
