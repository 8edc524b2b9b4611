//! A clerk requests missing details from authorities during a reception and on a case.

use super::{find_service, officer};
use okno_client::v1;
use okno_e2e::{accounts, channel, pages::Tab, people, rig::Rig};

/// Presses a button that sends a request, and confirms it on a page that shows this text.
async fn send(tab: &Tab, button: &str, shown: &str) {
    tab.press(button).await;
    tab.see("#unsent-requests", shown);
    tab.click("#confirm").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_snils_is_requested_during_the_reception() {
    let (cluster, _rig) = Rig::start(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "внесудебное банкротство", "mfc.bankruptcy").await;
    for (name, text) in [
        ("document", "0000 000001"),
        ("last_name", "Образцова"),
        ("first_name", "Анна"),
        ("middle_name", "Пробовна"),
        ("birth_date", "02.01.1990"),
        ("issued_on", "01.03.2010"),
        ("issued_by", "Учебным отделом"),
    ] {
        clerk.fill(name, text);
    }
    clerk.proceed().await;
    clerk.fill("a.birth_place", "с. Вымышленное");
    clerk.press("Запросить СНИЛС или ИНН").await;

    clerk.click("#needed a[href*='/snils.by-passport/']").await;
    clerk.click("[name='f.sex'] [value=Female]").await;
    send(&clerk, "Отправить запрос", "Образцова").await;
    clerk.reload_until("#summary", "Найден СНИЛС").await;
    let summary = clerk.text("#summary");
    clerk.click("#fill").await;
    clerk.see("#from-answer td", "пусто, заполнить");
    clerk.click("#confirm").await;
    clerk.see_not("#from-answer");

    clerk.go("/reception").await;
    clerk.see("#application", "");
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    assert_eq!(digits(&clerk.value("a.snils")), digits(&summary));
    assert_eq!(clerk.value("a.birth_place"), "с. Вымышленное");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_companys_details_are_requested_by_its_inn_during_the_reception() {
    let (cluster, _rig) = Rig::start(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "выписка из ЕГРН", people::SERVICE).await;
    clerk.click("[name=kind] [value=legal_entity]").await;
    clerk.fill("organisation", "ООО «Пример»");
    clerk.fill("inn", "9900000024");
    clerk.proceed().await;
    clerk.press("Запросить сведения по ИНН").await;
    clerk.click("#asks a[href*='/fns.egrul/']").await;
    send(&clerk, "Отправить запрос", "9900000024").await;
    clerk.reload_until("#fill", "").await;
    clerk.click("#fill").await;
    clerk.click("#confirm").await;
    clerk.see_not("#from-answer");
    clerk.go("/reception").await;
    clerk.see("#application", "");
    clerk.press("Назад").await;
    clerk.see("#applicant", "");
    assert_eq!([clerk.value("ogrn"), clerk.value("kpp")], ["1159900000028", "990001001"]);
    assert_ne!(clerk.value("address"), "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_are_entered_and_a_rejected_request_is_corrected_and_cancelled() {
    let (cluster, _rig) = Rig::start(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let (desk, clerk) = (cluster.officer(), officer(&cluster, 1, 1).await);

    // The tax service finds an ИНН by the passport in the case, and the officer enters it.
    let case = channel::accepted_case(&desk, 2).await.expect("a case");
    clerk.go(&format!("/cases/{case}/ask/inn.by-document/1")).await;
    send(&clerk, "Отправить запрос", "Посетителев").await;
    clerk.reload_until("#summary", "ИНН 9900").await;
    clerk.click("#fill").await;
    clerk.see("#from-answer td", "пусто, заполнить");
    clerk.is_accessible().await;
    clerk.click("#confirm").await;
    clerk.see_not("#from-answer");
    clerk.go(&format!("/cases/{case}/answers/1/fill")).await;
    clerk.see("#from-answer td", "совпадает");

    // An answer for another passport is not entered.
    clerk.go(&format!("/cases/{case}/ask/inn.by-document/1")).await;
    clerk.fill("f.number", "000777");
    send(&clerk, "Отправить запрос", "000777").await;
    clerk.reload_until("#fill", "").await;
    clerk.click("#fill").await;
    clerk.see("h1", "Внести сведения нельзя");
    clerk.see("#back", "К делу");

    // ЕСИА rejects a document for a person's account, and the officer corrects it. Then the channel is
    // paused.
    let case = channel::accepted_case(&desk, 9999).await.expect("a case");
    let form = format!("/cases/{case}/ask/esia.register/1");
    clerk.go(&form).await;
    clerk.see("#ask .lacking", "записывает администратор");
    let (person_id, snils) = (people::OFFICER.into(), "12345678964".into());
    cluster.admin().call(v1::PutSignatoryRequest { meta: None, person_id, snils }).await.expect("a СНИЛС");
    clerk.go(&form).await;
    assert_eq!(clerk.value("f.birth_date"), "29.02.1980");
    clerk.click("[name='f.gender'] [value=M]").await;
    clerk.fill("f.phone", "8 900 000-00-01");
    clerk.see("#ask dd", "12345678964");
    send(&clerk, "Отправить запрос", "Посетителев").await;
    clerk.reload_until("#summary", "Документ не прошёл проверку").await;
    clerk.press("Изменить и отправить").await;
    clerk.fill("f.number", "009998");
    send(&clerk, "Отправить запрос", "009998").await;
    clerk.reload_until("#summary", "Учётная запись зарегистрирована").await;
    let pause = v1::PauseChannelRequest { meta: None, channel: "smev".into(), reason: "работы".into() };
    cluster.admin().call(pause).await.expect("a pause");
    send(&clerk, "Повторить запрос", "009998").await;
    clerk.reload_until("#advice", "Администратор приостановил обмен").await;
    send(&clerk, "Запросить заново", "009998").await;
    clerk.see("#question", "Запрос № 4");
    clerk.press("Не ждать ответа").await;
    clerk.reload_until("#ask-3", "отменён").await;
    clerk.reload_until("#ask-4", "отменён").await;
}
