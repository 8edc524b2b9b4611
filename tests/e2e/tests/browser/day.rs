//! Tests a day at the centre: a ticket from the kiosk, documents accepted while the leader dies, the receipt,
//! and the result handed out.

use super::{centre, home, officer, reception::fill_application};
use okno_e2e::{
    browser::{Browser, key},
    people,
};
use std::time::Instant;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn from_the_kiosk_to_handing_out() {
    let mut cluster = centre(3).await;
    // The officer's page comes from the very node that will die.
    let (leader, other) = (cluster.leader().await, cluster.follower().await);
    let hall = Browser::open().await;
    let hall_home = home(&cluster, other);
    hall.go(&format!("{hall_home}/sign-in")).await;
    hall.see("[name=password]", "").await;

    // A visitor takes a ticket, with a finger on the screen.
    hall.enrol(&cluster, &hall_home, "kiosk", "hall-tikhaya").await;
    hall.see(".tile", "Подать документы").await;
    hall.count_prints().await;
    hall.press("Подать документы").await;
    hall.see(".frequent", "Паспорт гражданина России").await;
    hall.press("Прописка и переезд").await;
    hall.see(".tiles", "Временная регистрация").await;
    hall.press("Найти по слову").await;
    for letter in ["п", "р", "а", "в"] {
        hall.click(&format!("[data-type={letter}]")).await;
    }
    hall.press("Государственная регистрация прав").await;
    hall.see(".slip .ahead", "Вы следующий").await;
    hall.has_printed(1).await;
    let number = hall.text(".slip .ticket").await;
    assert!(number.starts_with(people::SERVICE_PREFIX), "{number}");
    // Then the same screen shows whom the officers call.
    hall.enrol(&cluster, &hall_home, "board", "board-tikhaya").await;
    hall.go(&format!("{hall_home}/board?office={}", people::QUIET_OFFICE)).await;

    let clerk = officer(&cluster, leader, 1).await;
    clerk.see("#strip .waiting", "1").await;
    clerk.keys(key::F8).await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.see("#tickets th", &number).await;
    clerk.keys(key::F2).await;
    clerk.see("#strip .ticket[data-state=called]", &number).await;
    hall.see(".calls .called .ticket", &number).await;
    hall.see(".calls .called .window", "1").await;
    clerk.keys(key::F8).await;

    // The service is known from the kiosk: Enter takes it.
    clerk.see("#q-hint", "Государственная регистрация прав").await;
    clerk.is_accessible().await;
    clerk.keys(key::ENTER).await;
    clerk.fill("document", "0000 000001").await;
    clerk.fill("last_name", "Образцова").await;
    clerk.fill("first_name", "Анна").await;
    clerk.fill("middle_name", "Вымысловна").await;
    clerk.fill("birth_date", "1.2.90").await;
    clerk.see("#known", "ещё не приходили").await;
    clerk.is_accessible().await;
    cluster.kill(leader);
    let killed = Instant::now();
    clerk.fill("phone", "8 900 000-00-00").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#application", "Объект недвижимости").await;
    println!("the leader died while she typed; the next step came within {:?}", killed.elapsed());
    // The notice about the missing leader clears soon. The one about the lost node stays, but blocks nothing.
    clerk.see("#notices p:only-child", "Нет связи с сервером").await;
    cluster.start_node(leader);
    cluster.wait_ready().await;
    clerk.is_accessible().await;
    fill_application(&clerk).await;
    clerk.is_accessible().await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#accept button", "Принять документы").await;
    clerk.see(".check dd", "01.02.1990").await;
    clerk.is_accessible().await;
    clerk.keys(key::ENTER).await;
    clerk.see("#case-number", "").await;
    let (case, code) = (clerk.text("#case-number").await, clerk.text("#receipt-code").await);
    clerk.is_accessible().await;
    clerk.see_not("#notices p").await;
    clerk.count_prints().await;
    clerk.keys(key::F9).await;
    clerk.has_printed(1).await;
    clerk.keys(key::F10).await;
    clerk.see("#strip [data-key=F2]", "").await;

    // The case goes to the authority, and comes back.
    clerk.press("Дела").await;
    clerk.fill("find", &case).await;
    clerk.keys(key::ENTER).await;
    clerk.see("h1 .state", "Принято").await;
    clerk.step("Передать в ведомство").await;
    clerk.see("h1 .state", "В ведомстве").await;
    clerk.is_accessible().await;
    hall.go(&format!("{hall_home}/status")).await;
    hall.fill("number", &case).await;
    hall.fill("code", &code).await;
    hall.keys(key::ENTER).await;
    hall.see(".state h1", "Ваше дело рассматривают").await;
    hall.is_accessible().await;
    clerk.step("Внести результат").await;
    clerk.see("h1 .state", "Результат получен").await;
    clerk.begin_step("Подготовить к выдаче").await;
    clerk.fill("note", "Шкаф 2, полка 3").await;
    clerk.confirm().await;
    clerk.see("h1 .state", "Готово к выдаче").await;

    // Whoever comes for it is found by the name.
    clerk.press("Выдача").await;
    clerk.fill("find", "образц").await;
    clerk.keys(key::ENTER).await;
    clerk.press("Образцова Анна").await;
    clerk.press("Личность проверена").await;
    clerk.is_accessible().await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("article.receipt h1", "Расписка о выдаче").await;
    clerk.has_printed(2).await;
    clerk.see("article.receipt dd", "Образцова Анна Вымысловна, паспорт").await;
    clerk.is_accessible().await;
    cluster.assert_alike().await;
}
