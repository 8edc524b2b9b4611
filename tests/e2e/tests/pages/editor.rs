//! The editor of services: an administrator builds a service with a form, a clerk uses it, and a service editor
//! publishes its next edition.

use super::{centre_with, officer};
use okno_e2e::{accounts, pages::Tab, queue};

const ADMIN: &str = "berezina";
const EDITOR: &str = "osinina";
const NAME: &str = "Разрешение на голубятню";
const SERVICE: &str = "/services/razreshenie-na-golubyatnyu";

/// Opens one of the service's pages by its link.
async fn open(tab: &Tab, page: &str) {
    let link = format!("nav.states a[href='{SERVICE}{page}']");
    tab.click(&link).await;
    tab.see(&format!("{link}[aria-current]"), "");
}

async fn save(tab: &Tab) {
    tab.press("Сохранить").await;
    tab.see(".note.good", "Сохранено");
}

/// From the form's tree, adds a field and ends on its page.
async fn add_field(tab: &Tab, label: &str, kind: &str) {
    tab.fill("label", label);
    tab.choose("type", kind);
    tab.press("Добавить").await;
    tab.see("#field", "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_builds_a_service_and_a_clerk_uses_it() {
    let cluster = centre_with(3, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    accounts::hire(&cluster, EDITOR, "Осинина Ольга Примеровна", "editor").await;

    let admin = Tab::open(&cluster, 1);
    admin.sign_in(ADMIN).await;
    admin.click("header a[href='/services']").await;
    admin.see("#found table", "");
    admin.is_accessible().await;
    admin.press("Создать услугу").await;
    admin.fill("name", NAME);
    admin.press("Создать черновик").await;
    admin.fill("synonyms", "птичник");
    save(&admin).await;
    open(&admin, "/edit/provider").await;
    admin.choose("route", "3");
    admin.choose("authority", "mfc");
    save(&admin).await;
    admin.is_accessible().await;
    open(&admin, "/edit/terms").await;
    admin.fill("execution.days", "десять");
    save(&admin).await;
    open(&admin, "/edit/documents").await;
    admin.fill("add.documents", "Паспорт\nЭскиз голубятни");
    save(&admin).await;
    admin.see(".tree li:nth-child(2)", "Эскиз голубятни");
    admin.is_accessible().await;

    open(&admin, "/form").await;
    add_field(&admin, "Место", "choice").await;
    admin.fill("choices", "Двор\nКрыша");
    save(&admin).await;
    add_field(&admin, "Этажей в доме", "integer").await;
    admin.press("Показывать только при условии").await;
    admin.press("«Место»: Крыша").await;
    admin.is_accessible().await;
    save(&admin).await;
    add_field(&admin, "Число <b>голубей</b>", "integer").await;
    admin.click("#required").await;
    admin.fill("max", "40");
    save(&admin).await;
    admin.see("#fields", "если «Место»: Крыша");
    admin.see("#fields a", "Число <b>голубей</b>");
    admin.is_accessible().await;

    // The error names its field and leads there. The wrong value was saved like any other.
    open(&admin, "/publish").await;
    admin.see("#problems", "Срок оказания услуги › Дней: Нужно целое число");
    admin.see_not("#publish");
    admin.click("#problems a").await;
    admin.see("[name='execution.days'][aria-invalid]", "");
    assert_eq!(admin.value("execution.days"), "десять");
    admin.is_accessible().await;
    admin.fill("execution.days", "10");
    save(&admin).await;

    // The work goes on at another node.
    let cookies = admin.session.cookies.take();
    let admin = Tab::open(&cluster, 2);
    admin.session.cookies.replace(cookies);
    admin.go(&format!("{SERVICE}/try")).await;
    admin.fill("a.chislo_b_golubey_b", "100");
    admin.press("Проверить ответы").await;
    admin.see(".problems", "40");
    admin.is_accessible().await;
    admin.press("Заполнить примером").await;
    admin.see_not(".problems");
    admin.press("Показать печатный вид").await;
    admin.see("iframe[data-sheet*='голубей']", "");
    open(&admin, "/publish").await;
    admin.see("#difference", "птичник");
    admin.is_accessible().await;
    admin.press("Опубликовать").await;
    admin.see("#editions", "Редакция 1");
    admin.is_accessible().await;

    let clerk = officer(&cluster, 3, 1).await;
    clerk.go("/reception").await;
    clerk.go("/reception/service?q=птичник").await;
    clerk.see("#services li:only-child", NAME);
    clerk.click("#services button.service").await;
    clerk.fill("document", "0000 000001");
    clerk.fill("last_name", "Образцова");
    clerk.fill("first_name", "Анна");
    clerk.fill("birth_date", "01.02.1990");
    clerk.proceed().await;
    clerk.fill("a.chislo_b_golubey_b", "12");
    clerk.proceed().await;
    clerk.see("#documents", "Эскиз голубятни");
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button[data-next]").await;
    clerk.reload_until("#case-number", "").await;

    // A service editor rewords a field. The accepted case stays on the first edition.
    let editor = admin;
    editor.press("Выйти").await;
    editor.see("[name=password]", "");
    editor.sign_in(EDITOR).await;
    editor.see("h1", "Услуги");
    editor.go(&format!("{SERVICE}/form/chislo_b_golubey_b")).await;
    editor.fill("label", "Число птиц");
    save(&editor).await;
    open(&editor, "/publish").await;
    editor.see("#difference ins", "Число птиц");
    editor.press("Опубликовать").await;
    editor.see("#editions", "Редакция 2");

    clerk.press("Открыть дело").await;
    clerk.see("[data-tabs] a", "Заявление");
    clerk.see("#answers tr", "Число <b>голубей</b>");
    clerk.see("#answers td", "12");
    assert_eq!(clerk.text("#edition"), "1");

    // The centre decides, once its head has answered an internal request.
    clerk.begin_step("Направить внутренний запрос").await;
    clerk.fill("question", "Согласуйте место");
    clerk.confirm().await;
    clerk.see("#requests", "Руководитель офиса");
    clerk.is_accessible().await;
    clerk.click("header a[href='/requests']").await;
    clerk.press("Внутренние запросы").await;
    clerk.see("#waiting", "Согласуйте место");
    clerk.is_accessible().await;
    clerk.click("#waiting tbody a").await;
    clerk.begin_step("Внести ответ на запрос").await;
    clerk.fill("note", "Согласовано");
    clerk.confirm().await;
    clerk.step("Оказать услугу").await;
    clerk.see("#history", "Услуга оказана");
    clerk.see("#history", "Направлен внутренний запрос");
}
