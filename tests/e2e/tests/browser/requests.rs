//! Requests to authorities in a browser: proposed, confirmed, followed, read, and paid by a printed QR code.

use super::{home, officer};
use okno_client::v1;
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    channel,
    cluster::Cluster,
    desk, people,
    rig::Rig,
};
use serde_json::json;
use std::{path::PathBuf, process::Command};

/// Saves a screenshot in `OKNO_SHOTS` or the scratch folder and returns its path.
async fn screenshot(cluster: &Cluster, browser: &Browser, name: &str) -> PathBuf {
    let folder = std::env::var_os("OKNO_SHOTS").map_or_else(|| cluster.scratch().to_owned(), PathBuf::from);
    let path = folder.join(format!("requests-{name}.png"));
    std::fs::write(&path, browser.client.screenshot().await.expect("a picture")).expect("a folder");
    path
}

/// From any page of a request: back to the case, and on to the form of another.
async fn other(browser: &Browser, title: &str) {
    browser.click("#back").await;
    browser.press("Другой запрос").await;
    browser.click(&format!("#other-asks a[href*='/{title}/']")).await;
    browser.see("#ask", "").await;
}

/// Presses a button that sends a request, and confirms it on a page that shows this text.
async fn send(browser: &Browser, button: &str, shown: &str) {
    browser.press(button).await;
    browser.see("#unsent-requests", shown).await;
    browser.click("#confirm").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_officer_requests_reads_and_prints_a_payment_document() {
    let (cluster, rig) = Rig::start(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let (desk, home) = (cluster.officer(), home(&cluster, 1));
    let company = v1::LegalEntity {
        name: "ООО «Учебный пример»".into(),
        inn: "9900000017".into(),
        kpp: "990001001".into(),
        ogrn: "1159900000028".into(),
        head: people::person(1).name,
        ..Default::default()
    };
    let applicants =
        vec![v1::Applicant { kind: Some(v1::applicant::Kind::LegalEntity(company)), ..Default::default() }];
    let opening = v1::OpenCaseRequest { applicants, ..desk::open(people::QUIET_OFFICE, 1) };
    let case = desk.call(opening).await.expect("a case").case_id;

    // Two requests are needed, and one confirmation sends both. The page follows them by itself.
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go(&format!("{home}/cases/{case}")).await;
    clerk.press("Нужно запросить сведения").await;
    clerk.see("#needed li", "Заявитель — организация").await;
    clerk.see("#needed li", "ИНН 9900000017/990001001").await;
    clerk.press("Другой запрос").await;
    clerk.is_accessible().await;
    screenshot(&cluster, &clerk, "proposed").await;
    rig.order(json!({ "do": "hold" })).await;
    clerk.click("[name=in_order]").await;
    clerk.double_click("#needed button").await;
    clerk.see("h1", "Отправить запросы?").await;
    clerk.see("#unsent-requests dd", "9900000017").await;
    clerk.is_accessible().await;
    let made = v1::ListKindRequestsRequest { case_id: case.clone(), read: None };
    assert!(desk.call(made).await.expect("a list").requests.is_empty(), "nothing leaves unconfirmed");
    clerk.double_click("#confirm").await;
    clerk.see("#ask-1", "ждём ответа").await;
    clerk.see("#ask-2", "Уйдёт, когда придёт ответ").await;
    clerk.see_not("#needed").await;
    rig.order(json!({ "do": "release" })).await;
    clerk.see("#ask-2", "есть ответ").await;
    clerk.see_not("#ask-3").await;
    screenshot(&cluster, &clerk, "answered").await;
    clerk.click("#ask-1 a").await;
    clerk.see("#answer dd", "УЧЕБНЫЙ ПРИМЕР").await;
    clerk.is_accessible().await;
    screenshot(&cluster, &clerk, "extract").await;
    let saved =
        "return fetch(document.querySelector('[data-role=received] a').href).then((answer) => answer.text())";
    let saved = clerk.client.execute(saved, Vec::new()).await.expect("a download");
    assert!(saved.as_str().is_some_and(|xml| xml.contains("FNSVipULResponse")), "{saved}");

    // A typo in a УИН is flagged during typing, and the request is not sent.
    other(&clerk, "gmp.charges-by-uin").await;
    clerk.fill("f.uin", "1881 0000 0000 0000 0068").await;
    clerk.see(".checked", "не сходится контрольное число").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#ask .wrong", "не сходится контрольное число").await;
    screenshot(&cluster, &clerk, "slip").await;

    // The confirmation leads back to the form as it was typed, and needs no mouse.
    clerk.fill("f.uin", "1881 0000 0000 0000 0095").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.click("#unsent-requests [name=edit]").await;
    clerk.click("#ask [name='f.uin']").await;
    assert_eq!(clerk.value("f.uin").await, "1881 0000 0000 0000 0095");
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#unsent-requests dd", "0095").await;
    clerk.see("#confirm:focus", "").await;
    clerk.keys(key::ENTER).await;
    clerk.see("#answer h2", "Сведений нет").await;
    clerk.see("#advice", "Это ответ, а не сбой").await;

    // One of three charges is due. The printed QR code must decode to the charge's details.
    other(&clerk, "gmp.charges-by-payer").await;
    send(&clerk, "Отправить запрос", "Начисления плательщика").await;
    clerk.see("[data-standing=annulled]", "аннулировано").await;
    clerk.see("[data-standing=due]", "Учебное ведомство").await;
    clerk.see_not(":is([data-standing=paid], [data-standing=annulled]) button").await;
    clerk.is_accessible().await;
    screenshot(&cluster, &clerk, "charges").await;
    let get_answer = v1::GetAnswerRequest { case_id: case.clone(), number: 4, ..Default::default() };
    let uin = desk.call(get_answer).await.expect("an answer").answer.expect("charges").charges.remove(0).uin;
    clerk.count_prints().await;
    clerk.press("Напечатать платёжный документ").await;
    clerk.has_printed(1).await;
    assert!(clerk.printed_text().await.contains(&uin));
    screenshot(&cluster, &clerk, "payment").await;
    // A screen has two pixels per QR module where a printer has a dozen dots, so enlarge the code.
    let closer = "const code = document.querySelector('[data-sheet]').contentDocument.querySelector('.qr');
        const side = 5 * code.viewBox.baseVal.width;
        code.style.cssText = `position: fixed; top: 0; left: 0; padding: 24px; background: #fff; width: ${side}px; height: ${side}px`";
    clerk.client.execute(closer, Vec::new()).await.expect("a code");
    let sheet = screenshot(&cluster, &clerk, "code").await;
    let read = Command::new("zbarimg")
        .args(["--nodbus", "-q", "--raw", "--oneshot", "-Sbinary"])
        .arg(sheet)
        .output();
    let expected = format!(
        "ST00012|Name=УФК по Учебной области (Учебное ведомство)|PersonalAcc=03100643000000019900|BankName=Учебный банк|\
         BIC=019900001|CorrespAcc=40102810000000000099|Sum=200000|Purpose=Учебная пошлина за регистрацию права|\
         PayeeINN=9900000017|KPP=990001001|CBC=18810806000010003110|OKTMO=99701000|UIN={uin}|DrawerStatus=01|PaytReason=0|\
         TaxPeriod=0|DocNo=0|DocDate=0|"
    );
    assert_eq!(
        String::from_utf8_lossy(&read.expect("zbarimg, which `make setup-test` installs").stdout),
        expected
    );
    clerk.go(&format!("{home}/cases/{case}")).await;
    clerk.tab("Бланки").await;
    clerk.see("#prints td", "Платёжный документ").await;

    // A correct value is confirmed during typing as well.
    let (person_id, snils) = (people::OFFICER.into(), "12345678964".into());
    cluster.admin().call(v1::PutSignatoryRequest { meta: None, person_id, snils }).await.expect("a СНИЛС");
    let case = channel::accepted_case(&desk, 2).await.expect("a case");
    clerk.go(&format!("{home}/cases/{case}/ask/esia.register/1")).await;
    clerk.fill("f.phone", "8 900 000-00-01").await;
    clerk.see("[data-holds=phone] .right", "формат верный").await;
    clerk.is_accessible().await;
    screenshot(&cluster, &clerk, "account").await;
}
