//! A clerk with a barcode scanner hands cases to an authority and checks off what comes back.

use super::{centre, officer, scans};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE,
    browser::{Browser, key},
    desk::{self, Desk},
    eventually,
};

/// Types a number and Enter into the page's own field, as a scanner does.
async fn scan(browser: &Browser, number: &str) {
    let script = "return document.activeElement.name === 'case' && document.activeElement.value === ''";
    browser.until("the empty field for a number, with the focus", script, Vec::new()).await;
    browser.keys(format!("{number}{}", key::ENTER)).await;
}

fn digits(number: &str) -> String {
    number.chars().filter(char::is_ascii_digit).collect()
}

/// From any page: begins a register for the first authority that has ready cases, and puts a case on it, with a reason if its
/// set is incomplete. Ends on the register's page.
pub async fn put_on_a_register(browser: &Browser, number: &str) {
    browser.click("header nav [href='/transfers']").await;
    browser.click("#sets button").await;
    let row = format!("[data-case='{}']", digits(number));
    browser.see(&format!("#offered {row}"), "").await;
    if browser.text(&format!("#offered {row}")).await.contains("Не хватает") {
        browser.click(&format!("#offered {row} [name=reason]")).await;
        browser.keys(format!("Заявитель донесёт{}", key::ENTER)).await;
    } else {
        scan(browser, number).await;
    }
    browser.see(&format!("#lines {row}"), "").await;
}

/// On the page of an open register: prints it and hands it over. Ends there.
pub async fn hand_over(browser: &Browser) {
    let register = browser.path().await;
    browser.count_prints().await;
    browser.press("Напечатать реестр").await;
    browser.has_printed(1).await;
    check_page(browser, "register-sheet").await;
    browser.click(&format!("main a[href='{register}']")).await;
    browser.fill("taken_by", "Курьеров К. К.").await;
    check_page(browser, "register-printed").await;
    browser.keys(key::CTRL_ENTER).await;
    browser.see("#handed", "Курьеров К. К.").await;
}

/// From any page: the result of a case has come back; with `ready` it can be handed out at once.
pub async fn check_off(browser: &Browser, number: &str, ready: bool) {
    browser.click("header nav [href='/transfers']").await;
    browser.see("#unfinished", "").await;
    if ready {
        browser.press("Сразу готово к выдаче").await;
        browser.click("#back [name=case]").await;
    }
    scan(browser, number).await;
    browser.see("#said .good", "получен результат").await;
}

/// Checks the page's accessibility and saves a screenshot if `OKNO_SHOTS` names a folder.
async fn check_page(browser: &Browser, name: &str) {
    browser.is_accessible().await;
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let picture = browser.client.screenshot().await.expect("a picture");
        std::fs::write(std::path::Path::new(&folder).join(format!("{name}.png")), picture).expect("written");
    }
}

async fn add(desk: &Desk, case: &str, kind: &str) {
    let form = proto::DocumentForm::Original.into();
    let request = proto::AddDocumentRequest { kind: kind.into(), form, ..desk::document(case, "") };
    desk.call(request).await.expect("a document");
}

/// Creates an accepted case with documents of these kinds and returns its id and number.
async fn accepted(desk: &Desk, visitor: u32, kinds: &[&str]) -> (String, String) {
    let case = desk.open(visitor).await.expect("a case");
    for kind in kinds {
        add(desk, &case, kind).await;
    }
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    let number = eventually("the case's number", PATIENCE, async || {
        Some(desk.case(&case).await.expect("the case").number)
            .filter(|number| !number.is_empty())
            .ok_or("none")
    })
    .await;
    (case, number)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_register_is_scanned_together_handed_over_and_checked_off() {
    let cluster = centre(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let desk = cluster.officer();
    let complete = ["application", "passport", "title"];
    let mut cases = Vec::new();
    for (visitor, kinds) in [(1, 3), (2, 3), (3, 3), (4, 2)] {
        cases.push(accepted(&desk, visitor, &complete[..kinds]).await);
    }
    let [first, second, third, short] = [0, 1, 2, 3].map(|n| cases[n].1.as_str());
    let clerk = officer(&cluster, 1, 1).await;
    clerk.press("Передача").await;
    clerk.see("#sets [data-authority=rosreestr]", "неполных: 1").await;
    check_page(&clerk, "transfers").await;
    put_on_a_register(&clerk, first).await;

    // Whatever goes wrong, the field is empty for the next number.
    for (number, message) in
        [(first, "уже в реестре № 1"), ("4600000000008", "не номер дела"), (short, "комплект неполон")]
    {
        scan(&clerk, number).await;
        clerk.see("#said", message).await;
    }
    clerk.see("#offered .lacking", "основание права").await;
    check_page(&clerk, "register-open").await;
    clerk.press("Внести все полные (2)").await;
    clerk.see("#said .good", "Внесено дел: 2").await;
    clerk.fill("reason", "договор <b>донесут</b>").await;
    clerk.keys(key::ENTER).await;
    clerk.see("#lines .lacking", "договор <b>донесут</b>").await;
    clerk.click(&format!("#lines [data-case='{third}'] button")).await;
    clerk.see(&format!("#offered [data-case='{third}']"), "").await;
    hand_over(&clerk).await;
    clerk.see("#out", "3").await;
    scans::choose(&clerk, "#handed [type=file]", &[scans::sample("page.jpg")]).await;
    clerk.press("Приложить").await;
    clerk.see("#handed .signed", "page.jpg").await;

    scan(&clerk, third).await;
    clerk.see("#said", "Дело не передавалось в ведомство").await;

    // She forgets to enter the refusal before the scan, takes the scan back and repeats it.
    scan(&clerk, short).await;
    clerk.see(&format!("[data-case='{short}'] .stands"), "Получен результат").await;
    clerk.press("Отменить отметку").await;
    clerk.see("#said .good", "отметка отменена").await;
    clerk.see(&format!("[data-case='{short}'] .stands"), "У ведомства").await;
    clerk.press("Отказ или реквизиты").await;
    clerk.fill("refusal", "Нет договора").await;
    clerk.click("#back [name=case]").await;
    scan(&clerk, short).await;
    clerk.see(&format!("[data-case='{short}'] .stands"), "Получен отказ").await;
    scan(&clerk, second).await;
    clerk.see("#out", "1").await;
    check_page(&clerk, "register-out").await;

    // One button takes back both steps of a scan, and the scanner goes on as it was set.
    check_off(&clerk, first, true).await;
    clerk.press("Отменить отметку").await;
    clerk.see("#said .good", "отметка отменена").await;
    assert_eq!(desk.case(&cases[0].0).await.expect("the case").state(), proto::CaseState::AtAuthority);
    scan(&clerk, first).await;
    clerk.see("#said .good", "получен результат").await;
    clerk.see("#unfinished", "Таких реестров нет").await;
    assert_eq!(desk.case(&cases[0].0).await.expect("the case").state(), proto::CaseState::ReadyForIssue);

    // A case that left on no register, as an imported one did, is scanned like the others.
    desk.step(&cases[2].0, Step::SendToAuthority(Default::default())).await.expect("sent");
    scan(&clerk, third).await;
    clerk.see("#said .good", "без реестра").await;
    assert_eq!(desk.case(&cases[2].0).await.expect("the case").state(), proto::CaseState::ReadyForIssue);
    clerk.press("Отменить отметку").await;
    clerk.see("#said .good", "отметка отменена").await;
    assert_eq!(desk.case(&cases[2].0).await.expect("the case").state(), proto::CaseState::AtAuthority);

    // The applicant never collects the result.
    desk.step(&cases[0].0, Step::MarkUnclaimed(proto::MarkUnclaimedStep {})).await.expect("unclaimed");
    clerk.press("Передача").await;
    clerk.click("#unclaimed button").await;
    clerk.see("h1", "Реестр невостребованных № 2").await;
    scan(&clerk, first).await;
    clerk.see("#said .good", "в реестре").await;
    hand_over(&clerk).await;
    clerk.see("#lines .stands", "Возвращено в ведомство").await;
    clerk.click("#lines a").await;
    clerk.tab("История").await;
    clerk.see("#history", "Реестр № 2: результат возвращён в ведомство").await;
    clerk.see("#history", "По реестру № 1").await;
    check_page(&clerk, "case-returned").await;
}
