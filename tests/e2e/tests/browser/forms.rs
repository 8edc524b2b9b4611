//! Printed forms in a browser: an administrator changes a template, an officer prints, prints again, and hands out a paper copy.

use super::{
    centre_with, home, officer,
    scans::{add_result, choose, sample},
};
use okno_client::v1 as proto;
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    channel, queue,
};
use proto::advance_case_request::Step;
use serde_json::{Value, json};

const ADMIN: &str = "berezina";

/// Runs an action that prints, and returns the printed text. Ends on the page of the printed form.
async fn printed(browser: &Browser, doing: impl Future<Output = ()>) -> String {
    browser.count_prints().await;
    doing.await;
    browser.has_printed(1).await;
    browser.printed_text().await
}

/// From a case's page, prints a new form by its code, returns to the case and returns the printed text.
pub async fn print_new(browser: &Browser, form: &str) -> String {
    browser.press("Напечатать новый бланк").await;
    let choose = "document.querySelector('#new-print select').value = arguments[0]";
    browser.client.execute(choose, vec![json!(form)]).await.expect("a list of forms");
    let paper = printed(browser, browser.click("#new-print button")).await;
    browser.click("#back").await;
    browser.see("#prints table", "").await;
    paper
}

/// From the page "Выдать результат", prints a paper copy of the latest result, goes back and returns the
/// printed text.
pub async fn print_paper_copy(browser: &Browser) -> String {
    browser.press("Напечатать бумажный экземпляр").await;
    browser.fill("signer", "Регистраторов Иван Примерович").await;
    browser.is_accessible().await;
    let paper = printed(browser, browser.keys(key::CTRL_ENTER)).await;
    let drawn = "const all = [...document.querySelector('[data-sheet]').contentDocument.images];
        return all.length > 0 && all.every((picture) => picture.naturalWidth > 0)";
    assert_eq!(eval(browser, drawn).await, json!(true), "its pages were there when it was printed");
    // The browser's menu would cut the sheets, so it prints advice instead.
    let from_menu = "const rules = [...document.styleSheets].flatMap((styles) => [...styles.cssRules]);
        const print = rules.filter((rule) => rule.media?.mediaText === 'print');
        print.forEach((rule) => { rule.media.mediaText = 'all'; });
        const shown = ['.sheet', '.sheet-advice'].map((css) => document.querySelector(css).offsetHeight > 0);
        print.forEach((rule) => { rule.media.mediaText = 'print'; });
        return shown";
    assert_eq!(eval(browser, from_menu).await, json!([false, true]));
    screenshot(browser, "paper-copy").await;
    browser.click("#back").await;
    browser.see("[name=paper]:checked", "").await;
    paper
}

async fn eval(browser: &Browser, script: &str) -> Value {
    browser.client.execute(script, Vec::new()).await.expect("the page answers")
}

/// Saves a screenshot if `OKNO_SHOTS` names a folder.
async fn screenshot(browser: &Browser, name: &str) {
    let Some(folder) = std::env::var_os("OKNO_SHOTS") else { return };
    let path = std::path::Path::new(&folder).join(format!("forms-{name}.png"));
    std::fs::write(path, browser.client.screenshot().await.expect("a picture")).expect("a folder");
}

async fn write_template(browser: &Browser, text: &str) {
    browser.see("#text", "").await;
    let script = "document.querySelector('#text').value = arguments[0]";
    browser.client.execute(script, vec![json!(text)]).await.expect("a field");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_region_changes_a_form_and_officers_print() {
    let cluster = centre_with(3, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let (desk, home, elsewhere) = (cluster.officer(), home(&cluster, 1), home(&cluster, 2));
    let case = channel::accepted_case(&desk, 1).await.expect("a case");
    let page = format!("{home}/cases/{case}");

    let clerk = officer(&cluster, 1, 1).await;
    clerk.go(&format!("{page}/receipt")).await;
    clerk.see("#case-number", "").await;
    screenshot(&clerk, "receipt").await;
    let first = printed(&clerk, clerk.keys(key::F9)).await;
    assert!(first.contains("Расписка о приёме документов") && !first.contains("Ещё услуга"), "{first}");
    clerk.press("Другие действия").await;
    assert!(printed(&clerk, clerk.press("Напечатать заявление")).await.contains("Прошу предоставить услугу"));
    clerk.click("#back").await;
    clerk.see("#case-number", "").await;

    // This template passes the text check but tries an event handler, an external image and the page's own
    // hooks.
    let admin_browser = Browser::open().await;
    admin_browser.sign_in(&home, ADMIN).await;
    admin_browser.press("Бланки").await;
    admin_browser.press("Расписка о приёме").await;
    admin_browser.see("#case-number", "100 0000 0018").await;
    admin_browser.is_accessible().await;
    screenshot(&admin_browser, "editor").await;
    write_template(&admin_browser, "<h1>Своя</h1>\n{{ nmber }}").await;
    admin_browser.press("Сохранить новую версию").await;
    admin_browser.see("#trouble", "строка 2").await;
    let icon =
        eval(&admin_browser, "return document.querySelector('link[rel=icon]').getAttribute('href')").await;
    let icon = icon.as_str().expect("a path");
    let own = format!(
        "<style>h1 {{ color: rgb(1, 2, 3) }}</style><h1 data-back=/cases data-after=0>Своя расписка {{{{ code }}}}</h1>\
         <img id=near src='{home}{icon}' onload='top.ran = 1'><img id=far src='{elsewhere}{icon}' onerror='top.ran = 1'>"
    );
    write_template(&admin_browser, &own).await;
    admin_browser.press("Показать на примере").await;
    admin_browser.see("h1", "Своя расписка 123456").await;
    admin_browser.fill("note", "Свой заголовок").await;
    admin_browser.press("Сохранить новую версию").await;
    admin_browser.see("#forms td", "версия 1").await;
    admin_browser.fill("q", &format!("регистрация прав{}", key::ENTER)).await;
    admin_browser.press("регистрация прав").await;
    admin_browser.see("h1", "регистрация прав").await;

    clerk.go(&page).await;
    clerk.tab("Бланки").await;
    clerk.press("Напечатать новый бланк").await;
    eval(&clerk, "document.querySelector('#new-print select').value = 'receipt'").await;
    assert!(printed(&clerk, clerk.click("#new-print button")).await.contains("Своя расписка"));
    let facts = "const paper = document.querySelector('[data-sheet]').contentDocument;
        const [near, far] = paper.images;
        return near.complete && far.complete && near.naturalWidth > 0 && far.naturalWidth === 0 && !window.ran
            && getComputedStyle(paper.querySelector('h1')).color === 'rgb(1, 2, 3)'
            && getComputedStyle(document.querySelector('h1')).color !== 'rgb(1, 2, 3)'";
    clerk.until("a sheet that has its style, and runs and fetches nothing", facts, Vec::new()).await;
    clerk.click("#back").await;
    assert!(print_new(&clerk, "consent").await.contains("Согласие на обработку персональных данных"));
    assert_eq!(printed(&clerk, clerk.click("#prints tbody tr:first-child td.actions a")).await, first);
    clerk.click("#back").await;
    clerk.press("Приложить скан подписанного бланка").await;
    choose(&clerk, "#signed-print [type=file]", &[sample("again.png")]).await;
    clerk.click("#signed-print button").await;
    clerk.see("#prints tbody tr:last-child", "Подписан: again.png").await;
    clerk.is_accessible().await;
    eval(&clerk, "document.querySelector('#prints').scrollIntoView()").await;
    screenshot(&clerk, "case").await;
    eval(&clerk, "scrollTo(0, 0)").await;

    // The result comes as a file, and is handed out on paper.
    clerk.tab("Документы").await;
    add_result(&clerk).await;
    for step in [
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
    ] {
        desk.step(&case, step).await.expect("a step");
    }
    clerk.go(&format!("{home}/handing-out/{case}")).await;
    let copy = print_paper_copy(&clerk).await;
    assert!(copy.contains("идентичен электронному документу") && copy.contains("Регистраторов"), "{copy}");
    clerk.click("[name=comer]").await;
    clerk.press("Личность проверена").await;
    let issue = printed(&clerk, clerk.keys(key::CTRL_ENTER)).await;
    assert!(issue.contains("бумажный экземпляр электронного документа"), "{issue}");

    clerk.go(&format!("{home}/reception")).await;
    clerk.click("ul.services [name=consultation]").await;
    assert!(printed(&clerk, clerk.press("Напечатать памятку")).await.contains("Какие документы нужны"));
}
