//! A clerk takes a complex request and then a complaint about it, which the director answers. She also
//! registers a complaint about herself.

use super::{centre_with, fill_application, numbered, officer};
use crate::support::sample;
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, cluster::Cluster, eventually, pages::Tab, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_complex_request_has_one_receipt_and_a_complaint_gets_its_answer() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    let tab = officer(&cluster, 1, 1).await;
    let case = complex_request(&cluster, &tab).await;
    complain(&tab).await;
    answer(&cluster, &tab).await;
    complain_about_the_clerk(&tab).await;
    read_as_the_authority(&cluster, &tab, &case).await;
}

/// Returns the id of the second case, whose application is filled in.
async fn complex_request(cluster: &Cluster, clerk: &Tab) -> String {
    let desk = cluster.officer();
    let first = desk.open(1).await.unwrap();
    desk.step(&first, Step::Accept(Default::default())).await.unwrap();
    numbered(cluster, &first).await;
    let office = people::BUSY_OFFICE.into();
    desk.call(proto::ChooseIssuingOfficeRequest { meta: None, case_id: first.clone(), office })
        .await
        .unwrap();
    clerk.go(&format!("/cases/{first}/receipt")).await;
    clerk.press("Добавить услугу в комплексный запрос").await;
    clerk.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
    fill_application(clerk).await;
    clerk.press("Дальше: проверка").await;
    clerk.click(&format!("[name='after.{first}']")).await;
    assert_eq!(clerk.value("issuing_office"), people::BUSY_OFFICE);
    clerk.is_accessible().await;
    clerk.click("#accept [data-next]").await;
    clerk.reload_until(".receipt", "после результата дела").await;
    clerk.see("#overall-term", "");
    clerk.see(".receipt dl:last-of-type", &people::offices()[1].name);
    clerk.is_accessible().await;
    let second = clerk.path().split('/').nth(2).unwrap().to_owned();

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
    clerk.see("#complex", "Нужного результата не будет");
    clerk.press("Продолжить без результата").await;
    clerk.fill("reason", "Заявитель принёс выписку");
    clerk.is_accessible().await;
    clerk.press("Снять ожидание").await;
    clerk.see("#steps", "Передать в ведомство");
    clerk.see("#history", "Заявитель принёс выписку");
    second
}

async fn complain(clerk: &Tab) {
    clerk.press("Другие действия").await;
    clerk.press("Принять жалобу по этому делу").await;
    clerk.fill("text", "Пришлось <b>долго</b> ждать");
    assert!(clerk.value("complainant").starts_with(&people::person(1).name.unwrap().last_name));
    clerk.choose("ground", &i32::from(proto::ComplaintGround::Other).to_string());
    clerk.press("Зарегистрировать").await;
    clerk.see_wrong("кто рассмотрит жалобу");
    clerk.back();
    clerk.choose("respondent", &i32::from(proto::ComplaintRespondent::Centre).to_string());
    clerk.press("Зарегистрировать").await;
    clerk.see("#decision", "рассматривает учредитель");
    clerk.see("#due", "направить до");

    clerk.attach("#files", "complaint.png", &std::fs::read(sample("again.png")).unwrap());
    clerk.click("#attachments button").await;
    clerk.see("#attachments a[download]", "complaint.png");
    clerk.is_accessible().await;
    clerk.press("Исправить запись").await;
    clerk.choose("respondent", &i32::from(proto::ComplaintRespondent::Employee).to_string());
    clerk.fill("reason", "Жалуется на специалиста");
    clerk.press("Сохранить исправление").await;
    clerk.see("#corrections", "Жалуется на специалиста");
    clerk.see("#due", "рассмотреть до");
}

async fn answer(cluster: &Cluster, director: &Tab) {
    let person = proto::OfficePerson {
        person_id: "dubova".into(),
        name: "Дубова Ольга Примеровна".into(),
        role: "director".into(),
        ..Default::default()
    };
    cluster.admin().call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(cluster, "dubova").await;
    director.session.cookies.borrow_mut().clear();
    director.sign_in("dubova").await;
    director.menu("/complaints").await;
    director.see("#complaints", &people::offices()[0].name);
    director.click("#complaints a").await;
    director.choose("outcome", &i32::from(proto::ComplaintOutcome::Upheld).to_string());
    director.fill("answer", "Нарушение подтвердилось.");
    director.press("Записать решение").await;
    director.see("#due", "отправить ответ до");
    director.see("#decision", "Дубова");
    director.is_accessible().await;
    director.press("Напечатать ответ").await;
    director.see("article", "Приносим извинения");
    director.is_accessible().await;
    director.menu("/complaints").await;
    director.click("#unsent a").await;
    director.fill("means", "Заказным письмом");
    director.press("Отметить отправку").await;
    director.see("#decision", "Ответ отправлен");
}

async fn complain_about_the_clerk(tab: &Tab) {
    tab.sign_in(people::OFFICER).await;
    tab.go("/complaints/new").await;
    for (name, text) in [("complainant", "Соседова Зоя"), ("against", "Липова"), ("text", "Нагрубила")]
    {
        tab.fill(name, text);
    }
    tab.choose("ground", &i32::from(proto::ComplaintGround::Other).to_string());
    tab.choose("respondent", &i32::from(proto::ComplaintRespondent::Employee).to_string());
    tab.press("Зарегистрировать").await;
    tab.see("#withheld", "напечатать заявителю расписку");
    tab.is_accessible().await;
    let title = tab.text("h1");
    assert!(!tab.text("main").contains("Нагрубила"));

    // A colleague finds it by that number and prints the acknowledgement.
    tab.sign_in(people::HEAD).await;
    tab.menu("/complaints").await;
    tab.click("#complaints a").await;
    tab.see("#complaint", "Нагрубила");
    assert_eq!(title, format!("{} зарегистрирована", tab.text("h1")));
    tab.press("Напечатать расписку").await;
    assert!(tab.printed_text().contains("Соседова Зоя"));
}

async fn read_as_the_authority(cluster: &Cluster, tab: &Tab, case: &str) {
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
    tab.sign_in("yasenev").await;
    tab.click("#sent a").await;
    tab.click("#answers summary").await;
    tab.see("#answers table", "Кадастровый номер");
}
