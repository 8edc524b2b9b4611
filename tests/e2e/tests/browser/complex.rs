//! A clerk takes a complex request and then a complaint about it, which the director answers. She also
//! registers a complaint about herself.

use super::{centre_with, home, officer, reception::fill_application, scans};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, browser::Browser, cluster::Cluster, eventually, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_complex_request_has_one_receipt_and_a_complaint_gets_its_answer() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    let browser = officer(&cluster, 1, 1).await;
    let case = complex_request(&cluster, &browser).await;
    complain(&cluster, &browser).await;
    answer(&cluster, &browser).await;
    complain_about_the_clerk(&cluster, &browser).await;
    read_as_the_authority(&cluster, &browser, &case).await;
}

/// Returns the id of the second case, whose application is filled in.
async fn complex_request(cluster: &Cluster, clerk: &Browser) -> String {
    let (desk, home) = (cluster.officer(), home(cluster, 1));
    let first = desk.open(1).await.unwrap();
    desk.step(&first, Step::Accept(Default::default())).await.unwrap();
    let office = people::BUSY_OFFICE.into();
    desk.call(proto::ChooseIssuingOfficeRequest { meta: None, case_id: first.clone(), office })
        .await
        .unwrap();
    clerk.go(&format!("{home}/cases/{first}/receipt")).await;
    clerk.press("Добавить услугу в комплексный запрос").await;
    clerk.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
    fill_application(clerk).await;
    clerk.press("Дальше: проверка").await;
    clerk.click(&format!("[name='after.{first}']")).await;
    assert_eq!(clerk.value("issuing_office").await, people::BUSY_OFFICE);
    clerk.is_accessible().await;
    clerk.click("#accept [data-next]").await;
    clerk.see(".receipt", "после результата дела").await;
    clerk.see("#overall-term", "").await;
    clerk.see(".receipt dl:last-of-type", &people::offices()[1].name).await;
    clerk.is_accessible().await;
    let second = clerk.path().await.split('/').nth(2).unwrap().to_owned();

    desk.step(&first, Step::Withdraw(Default::default())).await.unwrap();
    eventually("the withdrawal to reach the waiting case", PATIENCE, async || {
        let found =
            desk.call(proto::GetComplexRequestRequest { read: None, case_id: second.clone() }).await.unwrap();
        let status = found.request.unwrap().cases[1].predecessors[0].status();
        (status == proto::PredecessorStatus::Withdrawn).then_some(()).ok_or("pending")
    })
    .await;
    clerk.press("Открыть дело").await;
    clerk.click("#waiting a").await;
    clerk.see("#complex", "Нужного результата не будет").await;
    clerk.press("Продолжить без результата").await;
    clerk.fill("reason", "Заявитель принёс выписку").await;
    clerk.is_accessible().await;
    clerk.press("Снять ожидание").await;
    clerk.see("#steps", "Передать в ведомство").await;
    clerk.see("#history", "Заявитель принёс выписку").await;
    second
}

async fn complain(cluster: &Cluster, clerk: &Browser) {
    clerk.press("Другие действия").await;
    clerk.press("Принять жалобу по этому делу").await;
    clerk.fill("text", "Пришлось <b>долго</b> ждать").await;
    assert!(clerk.value("complainant").await.starts_with(&people::person(1).name.unwrap().last_name));
    clerk.choose("ground", &i32::from(proto::ComplaintGround::Other).to_string()).await;
    clerk.press("Зарегистрировать").await;
    clerk.see(".wrong", "кто рассмотрит жалобу").await;
    clerk.choose("respondent", &i32::from(proto::ComplaintRespondent::Centre).to_string()).await;
    clerk.press("Зарегистрировать").await;
    clerk.see("#decision", "рассматривает учредитель").await;
    clerk.see("#due", "направить до").await;

    let scan = cluster.file.context.with_file_name("complaint.png");
    std::fs::write(&scan, clerk.client.screenshot().await.unwrap()).unwrap();
    scans::choose(clerk, "#files", &[scan]).await;
    clerk.click("#attachments button").await;
    clerk.see("#attachments a[download]", "complaint.png").await;
    clerk.is_accessible().await;
    clerk.press("Исправить запись").await;
    clerk.choose("respondent", &i32::from(proto::ComplaintRespondent::Employee).to_string()).await;
    clerk.fill("reason", "Жалуется на специалиста").await;
    clerk.press("Сохранить исправление").await;
    clerk.see("#corrections", "Жалуется на специалиста").await;
    clerk.see("#due", "рассмотреть до").await;
}

async fn answer(cluster: &Cluster, director: &Browser) {
    let person = proto::OfficePerson {
        person_id: "dubova".into(),
        name: "Дубова Ольга Примеровна".into(),
        role: "director".into(),
        ..Default::default()
    };
    cluster.admin().call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(cluster, "dubova").await;
    director.client.delete_all_cookies().await.unwrap();
    director.sign_in(&home(cluster, 1), "dubova").await;
    director.menu("/complaints").await;
    director.see("#complaints", &people::offices()[0].name).await;
    director.click("#complaints a").await;
    director.choose("outcome", &i32::from(proto::ComplaintOutcome::Upheld).to_string()).await;
    director.fill("answer", "Нарушение подтвердилось.").await;
    director.press("Записать решение").await;
    director.see("#due", "отправить ответ до").await;
    director.see("#decision", "Дубова").await;
    director.is_accessible().await;
    director.count_prints().await;
    director.press("Напечатать ответ").await;
    director.see("article", "Приносим извинения").await;
    director.is_accessible().await;
    director.menu("/complaints").await;
    director.click("#unsent a").await;
    director.fill("means", "Заказным письмом").await;
    director.press("Отметить отправку").await;
    director.see("#decision", "Ответ отправлен").await;
}

async fn complain_about_the_clerk(cluster: &Cluster, browser: &Browser) {
    let home = home(cluster, 1);
    browser.sign_in(&home, people::OFFICER).await;
    browser.go(&format!("{home}/complaints/new")).await;
    for (name, text) in [("complainant", "Соседова Зоя"), ("against", "Липова"), ("text", "Нагрубила")]
    {
        browser.fill(name, text).await;
    }
    browser.choose("ground", &i32::from(proto::ComplaintGround::Other).to_string()).await;
    browser.choose("respondent", &i32::from(proto::ComplaintRespondent::Employee).to_string()).await;
    browser.press("Зарегистрировать").await;
    browser.see("#withheld", "напечатать заявителю расписку").await;
    browser.is_accessible().await;
    let title = browser.text("h1").await;
    assert!(!browser.text("main").await.contains("Нагрубила"));

    // A colleague finds it by that number and prints the acknowledgement.
    browser.sign_in(&home, people::HEAD).await;
    browser.menu("/complaints").await;
    browser.click("#complaints a").await;
    browser.see("#complaint", "Нагрубила").await;
    assert_eq!(title, format!("{} зарегистрирована", browser.text("h1").await));
    browser.count_prints().await;
    browser.press("Напечатать расписку").await;
    browser.has_printed(1).await;
    assert!(browser.printed_text().await.contains("Соседова Зоя"));
}

async fn read_as_the_authority(cluster: &Cluster, browser: &Browser, case: &str) {
    cluster.officer().step(case, Step::SendToAuthority(Default::default())).await.unwrap();
    let mut person = proto::OfficePerson {
        person_id: "yasenev".into(),
        name: "Ясенев Пётр Примерович".into(),
        role: "authority".into(),
        ..Default::default()
    };
    person.position.get_or_insert_default().authority = "rosreestr".into();
    cluster.admin().call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(cluster, "yasenev").await;
    browser.sign_in(&home(cluster, 1), "yasenev").await;
    browser.click("#sent a").await;
    browser.click("#answers summary").await;
    browser.see("#answers table", "Кадастровый номер").await;
}
