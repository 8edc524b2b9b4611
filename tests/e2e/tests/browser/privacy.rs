//! A security officer answers a person's requests, prints the act and sets a retention term. Every page passes `axe-core`.

use super::{centre_with, home, officer, reception::find_service};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    eventually, people, queue,
};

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

    let (home, browser) = (home(&cluster, 1), Browser::open().await);
    // The same person has begun another reception.
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go(&format!("{home}/reception")).await;
    find_service(&clerk, "Государственная регистрация прав", people::SERVICE).await;
    clerk.fill("last_name", "Посетителев").await;
    clerk.fill("snils", &people::snils(1)).await;
    clerk.keys(key::CTRL_ENTER).await;
    eventually("the draft is found", PATIENCE, async || {
        let find = proto::FindPersonRecordsRequest { read: None, person: people::snils(1) };
        let copies = cluster.admin().call(find).await.expect("a search").copies;
        if copies.iter().any(|copy| copy.kind == "draft" && !copy.kept) { Ok(()) } else { Err(copies) }
    })
    .await;
    let print = async |wanted: &str| {
        let script =
            "return document.querySelector('iframe.sheet')?.dataset.sheet.includes(arguments[0]) === true";
        browser.until(wanted, script, vec![wanted.into()]).await;
    };
    browser.sign_in(&home, SECURITY).await;
    browser.press("Персональные данные").await;
    browser.see("main", "Обращений нет").await;
    browser.is_accessible().await;
    browser.go(&format!("{home}/privacy/record?record={joint}&reason=test")).await;
    browser.see("#erase", "В деле есть другие люди").await;
    for step in ["#confirm-shared", "#confirm-open", "#confirm", "#erase button", "#act"] {
        browser.click(step).await;
    }
    browser.see("#no-operator", "нет наименования или адреса оператора").await;
    browser.click("#back").await;
    browser.press("Оператор").await;
    browser.fill("operator_name", "ГАУ «МФЦ Примера»").await;
    browser.fill("operator_address", "ул. Тихая, 1").await;
    browser.click("#operator button").await;
    browser.see("main .note", "Сведения сохранены").await;
    browser.is_accessible().await;

    browser.go(&format!("{home}/privacy/new")).await;
    browser.fill("person", &people::snils(1)).await;
    browser.click("#find button").await;
    browser.see("#register", "Посетителев Пример").await;
    browser.is_accessible().await;
    browser.click("#kind option[value=erasure]").await;
    browser.fill("reference", "вх-17").await;
    browser.click("#register button").await;
    browser.see("#outcome", "ждёт ответа").await;
    browser.is_accessible().await;
    let request = browser.path().await;
    browser.click("#answer-sheet").await;
    print(&people::snils(1)).await;
    browser.click("#back").await;

    browser.click("#records a").await;
    browser.see("#erase", "Работа по записи не закончена").await;
    browser.see("#kept", "Жалоба").await;
    browser.see_not("#confirm-shared").await;
    browser.is_accessible().await;
    browser.click("#confirm-open").await;
    browser.click("#confirm").await;
    browser.click("#erase button").await;
    browser.see("#records", "уничтожено").await;
    clerk.go(&format!("{home}/reception")).await;
    clerk.see_not("[name=snils]").await;
    browser.click("#act").await;
    print("Дубов Олег Примерович").await;
    print("ГАУ «МФЦ Примера»").await;
    browser.go(&format!("{home}{request}")).await;
    browser.fill("answer", "исх-4").await;
    browser.click("#close button").await;
    browser.see("#outcome", "исполнено").await;

    browser.press("Сроки хранения").await;
    browser.choose("scope", people::SERVICE).await;
    browser.fill("term", "5").await;
    browser.click("#change button").await;
    browser.see("main .note", "число и единицу").await;
    assert_eq!(browser.value("scope").await, people::SERVICE);
    browser.choose("scope", "").await;
    browser.fill("term", "1 день").await;
    browser.click("#change button").await;
    browser.see("#preview", "Срок необычно короткий").await;
    browser.is_accessible().await;
    browser.click("#confirm").await;
    browser.click("#preview button").await;
    browser.see("#terms", "1 день").await;
    for (tab, text) in [("Удержания", "Таких записей нет"), ("Уничтоженное и акты", "Обращение № 1/")]
    {
        browser.press(tab).await;
        browser.see("main", text).await;
        browser.is_accessible().await;
    }

    browser.sign_in(&home, people::OFFICER).await;
    browser.go(&format!("{home}/cases/{case}")).await;
    browser.see("main", "Персональные данные этого дела уничтожены").await;
    browser.go(&format!("{home}/privacy")).await;
    browser.see("main", "не для вашей роли").await;
}
