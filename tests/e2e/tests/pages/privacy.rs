//! A security officer answers a person's requests, prints the act and sets a retention term. Every page passes `axe-core`.

use super::{centre_with, find_service, numbered, officer};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, eventually, pages::Tab, people, queue};

const SECURITY: &str = "dubov";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_security_officer_erases_a_case_on_request_and_prints_the_act() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, SECURITY, "Дубов Олег Примерович", "security").await;
    let desk = cluster.officer();
    let case = desk.open(1).await.expect("a case");
    let complaint = proto::RecordComplaintRequest {
        office: people::QUIET_OFFICE.into(),
        complainant: "Соседова Зоя".into(),
        ground: proto::ComplaintGround::Other.into(),
        text: "Долго ждала".into(),
        case: case.clone(),
        ..Default::default()
    };
    desk.call(complaint).await.expect("a complaint");
    let mut joint = okno_e2e::desk::open(people::QUIET_OFFICE, 2);
    joint.applicants.extend(okno_e2e::desk::open(people::QUIET_OFFICE, 3).applicants);
    let joint = desk.call(joint).await.expect("a case of two people").case_id;
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    numbered(&cluster, &case).await;

    let tab = Tab::open(&cluster, 1);
    // The same person has begun another reception.
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "Государственная регистрация прав", people::SERVICE).await;
    clerk.fill("last_name", "Посетителев");
    clerk.fill("snils", &people::snils(1));
    clerk.proceed().await;
    eventually("the draft is found", PATIENCE, async || {
        let find = proto::FindPersonRecordsRequest { read: None, person: people::snils(1) };
        let copies = cluster.admin().call(find).await.expect("a search").copies;
        if copies.iter().any(|copy| copy.kind == "draft" && !copy.kept) { Ok(()) } else { Err(copies) }
    })
    .await;
    let print =
        |wanted: &str| assert!(tab.page().printed_text().contains(wanted), "{wanted}: {:?}", tab.page());
    tab.sign_in(SECURITY).await;
    tab.press("Персональные данные").await;
    tab.see("main", "Обращений нет");
    tab.is_accessible().await;
    tab.go(&format!("/privacy/record?record={joint}&reason=test")).await;
    tab.see("#erase", "В деле есть другие люди");
    for step in ["#confirm-shared", "#confirm-open", "#confirm", "#erase button", "#act"] {
        tab.click(step).await;
    }
    tab.see("#no-operator", "нет наименования или адреса оператора");
    tab.click("#back").await;
    tab.press("Оператор").await;
    tab.fill("operator_name", "ГАУ «МФЦ Примера»");
    tab.fill("operator_address", "ул. Тихая, 1");
    tab.click("#operator button").await;
    tab.see("main .note", "Сведения сохранены");
    tab.is_accessible().await;

    tab.go("/privacy/new").await;
    tab.fill("person", &people::snils(1));
    tab.click("#find button").await;
    tab.see("#register", "Посетителев Пример");
    tab.is_accessible().await;
    tab.click("#kind option[value=erasure]").await;
    tab.fill("reference", "вх-17");
    tab.click("#register button").await;
    tab.see("#outcome", "ждёт ответа");
    tab.is_accessible().await;
    let request = tab.path();
    tab.click("#answer-sheet").await;
    print(&people::snils(1));
    tab.click("#back").await;

    tab.click("#records a").await;
    tab.see("#erase", "Работа по записи не закончена");
    tab.see("#kept", "Жалоба");
    tab.see_not("#confirm-shared");
    tab.is_accessible().await;
    tab.click("#confirm-open").await;
    tab.click("#confirm").await;
    tab.click("#erase button").await;
    tab.see("#records", "уничтожено");
    clerk.go("/reception").await;
    clerk.reload_until("body:not(:has([name=snils]))", "").await;
    tab.click("#act").await;
    print("Дубов Олег Примерович");
    print("ГАУ «МФЦ Примера»");
    tab.go(&request).await;
    tab.fill("answer", "исх-4");
    tab.click("#close button").await;
    tab.see("#outcome", "исполнено");

    tab.press("Сроки хранения").await;
    tab.choose("scope", people::SERVICE);
    tab.fill("term", "5");
    tab.click("#change button").await;
    tab.see("main .note", "число и единицу");
    assert_eq!(tab.value("scope"), people::SERVICE);
    tab.choose("scope", "");
    tab.fill("term", "1 день");
    tab.click("#change button").await;
    tab.see("#preview", "Срок необычно короткий");
    tab.is_accessible().await;
    tab.click("#confirm").await;
    tab.click("#preview button").await;
    tab.see("#terms", "1 день");
    for (title, text) in [("Удержания", "Таких записей нет"), ("Уничтоженное и акты", "Обращение № 1/")]
    {
        tab.press(title).await;
        tab.see("main", text);
        tab.is_accessible().await;
    }

    tab.sign_in(people::OFFICER).await;
    tab.go(&format!("/cases/{case}")).await;
    tab.see("main", "Персональные данные этого дела уничтожены");
    tab.go("/privacy").await;
    tab.see("main", "не для вашей роли");
}
