//! A colleague falls ill: the substitute sees her work, and the head reassigns it. Every page passes `axe-core`.

use super::{centre, officer};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{accounts, pages::Tab, people, queue};

const SICK: &str = "prostudina";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sick_colleagues_work_reaches_her_substitute() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, SICK, "Простудина Вера Примеровна", "officer").await;
    let deputy = people::writer(0);
    accounts::hire(&cluster, &deputy, "Заместителев Пример Примерович", "head").await;
    let (pages, second_head) = (cluster.desk("web", "pages"), cluster.desk("operator", &deputy));
    let desk = accounts::sign_in(&pages, proto::AccountKind::Operator, SICK, accounts::PASSWORD)
        .await
        .expect("signed in");
    let mut cases = Vec::new();
    for visitor in 1..=4 {
        let case = desk.open(visitor).await.expect("a case");
        desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
        cases.push(case);
    }
    let today = okno_e2e::calendars::day(0);
    let absence = proto::PutAbsenceRequest {
        meta: None,
        person_id: SICK.into(),
        first_day: (today - jiff::Span::new().days(2)).to_string(),
        last_day: (today + jiff::Span::new().days(5)).to_string(),
        substitute: people::OFFICER.into(),
    };
    second_head.call(absence).await.expect("an absence");

    let head = Tab::open(&cluster, 1);
    head.sign_in(people::HEAD).await;
    head.see("#loads th", "отсутствует по");
    head.go(&format!("/cases/{}", cases[0])).await;
    head.see("[data-tabs] a", "Комментарии");
    head.fill("comment_text", "<b>Позвоните</b> заявителю");
    head.choose("comment_to", SICK);
    head.press("Добавить комментарий").await;
    head.see("#comments li", "не прочитано");
    head.choose("assignee", SICK);
    head.click("#assign button").await;
    head.see("#trouble", "отсутствует по");
    head.is_accessible().await;
    head.back();

    let clerk = officer(&cluster, 1, 1).await;
    clerk.press("Вам написали: 1").await;
    clerk.see("#unread", "<b>Позвоните</b> заявителю");
    clerk.see("#accepted td", "Простудина");
    clerk.is_accessible().await;
    clerk.press("Отметить прочитанным").await;
    clerk.see_not("#unread");

    head.press("Сегодня").await;
    head.click(&format!("#loads a[href*={SICK}]")).await;
    head.see("#list h2", "Найдено дел: 4");
    head.is_accessible().await;
    for case in &cases[..2] {
        head.click(&format!("[name=case][value^='{case}']")).await;
    }
    let meanwhile = proto::AssignCaseRequest {
        case_id: cases[0].clone(),
        officer: people::HEAD.into(),
        ..Default::default()
    };
    second_head.call(meanwhile).await.expect("assigned");
    head.choose("assignee", people::OFFICER);
    head.press("Поручить отмеченные").await;
    head.see("main .note", "1 из 2");
    head.see("#refused td", "его ведёт Соснин");
    head.is_accessible().await;
    head.press("Вернуться к списку").await;
    head.see("#list h2", "Найдено дел: 2");
    head.choose("assignee", people::OFFICER);
    head.press("Поручить все найденные").await;
    head.see("main .note.good", "2 из 2");

    clerk.press("Дела").await;
    clerk.see("#list h2", "Найдено дел: 4");
    clerk.choose("officer", people::OFFICER);
    clerk.press("Показать").await;
    clerk.see("#list h2", "Найдено дел: 3");
}
