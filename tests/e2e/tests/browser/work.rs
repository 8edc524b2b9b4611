//! A colleague falls ill: the substitute sees her work, and the head reassigns it. Every page passes `axe-core`.

use super::{centre, home, officer};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{accounts, browser::Browser, people, queue};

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

    let (home, head) = (home(&cluster, 1), Browser::open().await);
    head.sign_in(&home, people::HEAD).await;
    head.see("#loads th", "отсутствует по").await;
    head.go(&format!("{home}/cases/{}", cases[0])).await;
    head.tab("Комментарии").await;
    head.fill("comment_text", "<b>Позвоните</b> заявителю").await;
    head.choose("comment_to", SICK).await;
    head.press("Добавить комментарий").await;
    head.see("#comments li", "не прочитано").await;
    head.choose("assignee", SICK).await;
    head.click("#assign button").await;
    head.see("#trouble", "отсутствует по").await;
    head.is_accessible().await;

    let clerk = officer(&cluster, 1, 1).await;
    clerk.press("Вам написали: 1").await;
    clerk.see("#unread", "<b>Позвоните</b> заявителю").await;
    clerk.see("#accepted td", "Простудина").await;
    clerk.is_accessible().await;
    clerk.press("Отметить прочитанным").await;
    clerk.see_not("#unread").await;

    head.press("Сегодня").await;
    head.click(&format!("#loads a[href*={SICK}]")).await;
    head.see("#list h2", "Найдено дел: 4").await;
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
    head.choose("assignee", people::OFFICER).await;
    head.press("Поручить отмеченные").await;
    head.see("main .note", "1 из 2").await;
    head.see("#refused td", "его ведёт Соснин").await;
    head.is_accessible().await;
    head.press("Вернуться к списку").await;
    head.see("#list h2", "Найдено дел: 2").await;
    head.choose("assignee", people::OFFICER).await;
    head.press("Поручить все найденные").await;
    head.see("main .note.good", "2 из 2").await;

    clerk.press("Дела").await;
    clerk.see("#list h2", "Найдено дел: 4").await;
    clerk.choose("officer", people::OFFICER).await;
    clerk.press("Показать").await;
    clerk.see("#list h2", "Найдено дел: 3").await;
}
