//! Visitors rate their cases at a kiosk and on a telephone, the head reads the summary, and anybody the published pages.

use super::{centre, home};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    browser::{Browser, key},
    channel, eventually, people, queue,
    receipts::{issued, rating, rating_rules},
};

/// Checks that the page passes `axe-core` and needs no horizontal scrolling. Saves a screenshot if
/// `OKNO_PICTURES` names a folder.
async fn check_page(browser: &Browser, name: &str) {
    if let Some(folder) = std::env::var_os("OKNO_PICTURES") {
        let picture = browser.client.screenshot().await.expect("a picture");
        std::fs::write(std::path::Path::new(&folder).join(format!("{name}.png")), picture).expect("written");
    }
    browser.is_accessible().await;
    browser.until(name, "return document.documentElement.scrollWidth <= innerWidth", Vec::new()).await;
}

/// A scanner types where the focus is.
async fn scan(kiosk: &Browser, number: &str) {
    kiosk.until("the focus in the field", "return document.activeElement.id === 'number'", Vec::new()).await;
    kiosk.keys(number).await;
    kiosk.keys(key::ENTER).await;
}

async fn rate(browser: &Browser, ratings: [u32; 5]) {
    browser.see(".rating", "").await;
    for (name, mark) in ["time", "queue", "staff", "comfort", "information"].into_iter().zip(ratings) {
        browser.click(&format!("label:has([name={name}][value='{mark}'])")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn visitors_rate_and_the_head_reads_the_sum() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    cluster.admin().call(rating_rules()).await.expect("good rules");
    let (officer, home) = (cluster.officer(), home(&cluster, 1));
    let (first, second, third) = tokio::join!(issued(&officer, 1), issued(&officer, 2), issued(&officer, 3));

    let hall = Browser::open().await;
    hall.enrol(&cluster, &home, "kiosk", "hall-tikhaya").await;
    hall.see("a[href='/kiosk/mark']", "Оценить услугу").await;
    check_page(&hall, "kiosk").await;
    hall.click("a[href='/kiosk/mark']").await;
    hall.see("#number", "").await;
    hall.click("[data-type='7']").await;
    hall.click(".done").await;
    hall.see("#trouble", "Дела с таким номером нет").await;
    check_page(&hall, "kiosk-number").await;
    scan(&hall, &first.number).await;
    rate(&hall, [5, 4, 3, 2, 1]).await;
    check_page(&hall, "kiosk-questions").await;
    hall.press("Дальше").await;
    hall.see("#phone", "").await;
    hall.click("[data-type='9']").await;
    hall.click(".done").await;
    hall.see("#trouble", "мобильный номер").await;
    check_page(&hall, "kiosk-phone").await;
    hall.press("Отправить оценку без телефона").await;
    hall.see("h1", "Спасибо").await;
    hall.go(&format!("{home}/kiosk/mark")).await;
    scan(&hall, &first.number).await;
    hall.see("#trouble", "оценка уже поставлена").await;
    drop(hall);

    // The browser cannot start narrower than 500 pixels, so resize it.
    let phone = Browser::open().await;
    phone.client.set_window_size(360, 900).await.expect("a telephone's screen");
    phone.go(&format!("{home}/mark?number={}", second.number)).await;
    phone.fill("code", &second.receipt_code).await;
    phone.keys(key::ENTER).await;
    rate(&phone, [4, 4, 5, 5, 3]).await;
    phone.fill("phone", "8 900 000-00-01").await;
    check_page(&phone, "link").await;
    phone.press("Отправить оценку").await;
    phone.see("h1", "Спасибо").await;

    let hours = (1..=5).map(|weekday| proto::DayHours { weekday, opens_minute: 540, closes_minute: 1_110 });
    let settings = proto::QueueSettings {
        office: people::BUSY_OFFICE.into(),
        hours: hours.collect(),
        ..Default::default()
    };
    let request = proto::PutQueueSettingsRequest { meta: None, settings: Some(settings) };
    cluster.desk_at(1, "admin", "dev").call(request).await.expect("hours");
    cluster
        .desk("kiosk", "hall-tikhaya")
        .take_ticket(people::QUIET_OFFICE, people::SERVICE)
        .await
        .expect("a ticket");
    cluster.desk_at(1, "kiosk", "hall-tikhaya").tickets(people::QUIET_OFFICE).await.expect("node 1 has it");
    phone.go(&format!("{home}/public")).await;
    phone.see("[data-office=tikhaya] .waits", "В очереди: 1").await;
    check_page(&phone, "offices").await;
    phone.press("Услуги").await;
    phone.see("#services", "рабочих").await;
    check_page(&phone, "services").await;
    phone.click(&format!("a[href$='{}']", people::SERVICE)).await;
    phone.see("h2", "Возьмите с собой").await;
    check_page(&phone, "service").await;
    phone.press("Цифры").await;
    phone.see("[data-figure=accepted]", "").await;
    check_page(&phone, "numbers").await;

    // Signed-in staff cannot rate a case, even with its receipt.
    phone.sign_in(&home, people::HEAD).await;
    phone.go(&format!("{home}/mark?number={}", third.number)).await;
    phone.fill("code", &third.receipt_code).await;
    phone.keys(key::ENTER).await;
    phone.see("#trouble", "С рабочего места оценку поставить нельзя").await;
    phone.go(&format!("{home}/head/marks")).await;
    phone.see(".note", "меньше трёх дел").await;
    cluster.desk("kiosk", "hall-tikhaya").call(rating(&third, [5; 5], "")).await.expect("the third mark");
    phone.client.set_window_size(1280, 1024).await.expect("a desk's screen");
    phone.go(&format!("{home}/head/marks")).await;
    phone.see("#criteria tbody tr:first-child", "4,67").await;
    phone.see("#criteria tbody tr:last-child", "3,00").await;
    check_page(&phone, "summary").await;

    // The case's page lists a call to the applicant with its number, time and status.
    let admin = cluster.admin();
    admin
        .call(channel::install(include_str!("../../../../ops/telephone/calls-channel.toml")))
        .await
        .expect("a channel");
    let text = "format = 1\n[call]\nchannel = 'calls'\n[on.issued]\ncall = true".to_owned();
    admin.call(proto::LoadNoticeRulesRequest { text, ..Default::default() }).await.expect("good rules");
    let page = format!("{home}/cases/{}", third.case_id);
    phone.go(&page).await;
    phone.tab("Уведомления").await;
    phone.press("Изменить или отправить ещё раз").await;
    phone.click("[name=calls]").await;
    phone.fill("call", "8 (384) 200-00-00").await;
    phone.press("Сохранить выбор").await;
    phone.see("#told .chosen", "Звонки: +73842000000").await;
    eventually("the call on the page", PATIENCE, async || {
        phone.go(&page).await;
        let row = phone.text("#told [data-way=call]").await;
        if row.contains("звонок: +73842000000") && row.contains("дозваниваемся") {
            Ok(())
        } else {
            Err(row)
        }
    })
    .await;
    phone.is_accessible().await;
}
