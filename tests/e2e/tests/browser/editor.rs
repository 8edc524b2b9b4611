//! The editor of services: an administrator builds a service with a form, a clerk uses it, and a service editor
//! publishes its next edition.

use super::{centre_with, home, officer};
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    queue,
};
use serde_json::json;

const ADMIN: &str = "berezina";
const EDITOR: &str = "osinina";
const NAME: &str = "Разрешение на голубятню";
const SERVICE: &str = "/services/razreshenie-na-golubyatnyu";

/// Chooses an option of a drop-down list by its value, with the `input` event that a user's choice fires.
pub async fn select(browser: &Browser, name: &str, value: &str) {
    let script = "const list = document.querySelector(`select[name='${arguments[0]}']`);
        if (list) list.value = arguments[1];
        list?.dispatchEvent(new Event('input', { bubbles: true }));
        return list?.value === arguments[1]";
    browser.until(&format!("{name} with {value}"), script, vec![json!(name), json!(value)]).await;
}

/// Opens one of the service's pages by its link, and waits for it.
async fn open(browser: &Browser, page: &str) {
    let link = format!("nav.states a[href='{SERVICE}{page}']");
    browser.click(&link).await;
    browser.see(&format!("{link}[aria-current]"), "").await;
}

async fn save(browser: &Browser) {
    browser.press("Сохранить").await;
    browser.see(".note.good", "Сохранено").await;
}

/// From the form's tree, adds a field and ends on its page.
async fn add_field(browser: &Browser, label: &str, kind: &str) {
    browser.fill("label", label).await;
    select(browser, "type", kind).await;
    browser.press("Добавить").await;
    browser.see("#field", "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_builds_a_service_and_a_clerk_uses_it() {
    let cluster = centre_with(3, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    accounts::hire(&cluster, EDITOR, "Осинина Ольга Примеровна", "editor").await;
    let (first, second) = (home(&cluster, 1), home(&cluster, 2));

    let admin = Browser::open().await;
    admin.sign_in(&first, ADMIN).await;
    admin.click("header a[href='/services']").await;
    admin.see("#found table", "").await;
    admin.is_accessible().await;
    admin.press("Создать услугу").await;
    admin.fill("name", NAME).await;
    admin.press("Создать черновик").await;
    // This page is left without saving.
    admin.fill("synonyms", "птичник").await;
    open(&admin, "/edit/provider").await;
    select(&admin, "route", "3").await;
    select(&admin, "authority", "mfc").await;
    save(&admin).await;
    admin.is_accessible().await;
    open(&admin, "/edit/terms").await;
    admin.fill("execution.days", "десять").await;
    save(&admin).await;
    open(&admin, "/edit/documents").await;
    admin.fill("add.documents", "Паспорт\nЭскиз голубятни").await;
    save(&admin).await;
    admin.see(".tree li:nth-child(2)", "Эскиз голубятни").await;
    admin.is_accessible().await;

    open(&admin, "/form").await;
    add_field(&admin, "Место", "choice").await;
    admin.fill("choices", "Двор\nКрыша").await;
    save(&admin).await;
    add_field(&admin, "Этажей в доме", "integer").await;
    admin.press("Показывать только при условии").await;
    admin.press("«Место»: Крыша").await;
    admin.is_accessible().await;
    save(&admin).await;
    add_field(&admin, "Число <b>голубей</b>", "integer").await;
    admin.click("#required").await;
    admin.fill("max", "40").await;
    save(&admin).await;
    admin.see("#fields", "если «Место»: Крыша").await;
    admin.see("#fields a", "Число <b>голубей</b>").await;
    admin.is_accessible().await;

    // The error names its field and leads there. The wrong value was saved like any other.
    open(&admin, "/publish").await;
    admin.see("#problems", "Срок оказания услуги › Дней: Нужно целое число").await;
    admin.see_not("#publish").await;
    admin.click("#problems a").await;
    admin.see("[name='execution.days'][aria-invalid]", "").await;
    assert_eq!(admin.value("execution.days").await, "десять");
    admin.is_accessible().await;
    admin.fill("execution.days", "10").await;
    save(&admin).await;

    // The work goes on at another node.
    admin.go(&format!("{second}{SERVICE}/try")).await;
    admin.fill("a.chislo_b_golubey_b", "100").await;
    admin.press("Проверить ответы").await;
    admin.see(".problems", "40").await;
    admin.is_accessible().await;
    admin.press("Заполнить примером").await;
    admin.see_not(".problems").await;
    admin.press("Показать печатный вид").await;
    admin.see("iframe[data-sheet*='голубей']", "").await;
    open(&admin, "/publish").await;
    admin.see("#difference", "птичник").await;
    admin.is_accessible().await;
    admin.press("Опубликовать").await;
    admin.see("#editions", "Редакция 1").await;
    admin.is_accessible().await;

    let clerk = officer(&cluster, 3, 1).await;
    clerk.go(&format!("{}/reception", home(&cluster, 3))).await;
    clerk.fill("q", "птичник").await;
    clerk.see("#services li:only-child", NAME).await;
    clerk.click("#services button.service").await;
    clerk.fill("document", "0000 000001").await;
    clerk.fill("last_name", "Образцова").await;
    clerk.fill("first_name", "Анна").await;
    clerk.fill("birth_date", "01.02.1990").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.fill("a.chislo_b_golubey_b", "12").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#documents", "Эскиз голубятни").await;
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button[data-next]").await;
    clerk.see("#case-number", "").await;

    // A service editor rewords a field. The accepted case stays on the first edition.
    let editor = admin;
    editor.press("Выйти").await;
    editor.see("[name=password]", "").await;
    editor.sign_in(&first, EDITOR).await;
    editor.see("h1", "Услуги").await;
    editor.go(&format!("{first}{SERVICE}/form/chislo_b_golubey_b")).await;
    editor.fill("label", "Число птиц").await;
    save(&editor).await;
    open(&editor, "/publish").await;
    editor.see("#difference ins", "Число птиц").await;
    editor.press("Опубликовать").await;
    editor.see("#editions", "Редакция 2").await;

    clerk.press("Открыть дело").await;
    clerk.tab("Заявление").await;
    clerk.see("#answers tr", "Число <b>голубей</b>").await;
    clerk.see("#answers td", "12").await;
    assert_eq!(clerk.text("#edition").await, "1");

    // The centre decides, once its head has answered an internal request.
    clerk.begin_step("Направить внутренний запрос").await;
    clerk.fill("question", "Согласуйте место").await;
    clerk.confirm().await;
    clerk.see("#requests", "Руководитель офиса").await;
    clerk.is_accessible().await;
    clerk.click("header a[href='/requests']").await;
    clerk.press("Внутренние запросы").await;
    clerk.see("#waiting", "Согласуйте место").await;
    clerk.is_accessible().await;
    clerk.click("#waiting tbody a").await;
    clerk.begin_step("Внести ответ на запрос").await;
    clerk.fill("note", "Согласовано").await;
    clerk.confirm().await;
    clerk.step("Оказать услугу").await;
    clerk.see("#history", "Услуга оказана").await;
    clerk.see("#history", "Направлен внутренний запрос").await;
}
