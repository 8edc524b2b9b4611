//! An administrator defines a register and writes a guide; an officer works with both, asks by letter and takes a complaint; the
//! head decides it; anybody reads the register. Every page passes `axe-core`.

use super::{centre_with, home, reception::fill_application};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    people, queue,
};

const ADMIN: &str = "berezina";
const MARKUP: &str = "<IMG src=x onerror=alert(1)>";
const GUIDE: &str = "# Проверить: При приёме\n- Пришли все стороны сделки\n- Нет подчисток\n# Вопрос: Когда платить пошлину?\nДо подачи заявления.";

/// Checks the page's accessibility and saves a screenshot if `OKNO_SHOTS` names a folder.
async fn check_page(browser: &Browser, name: &str) {
    browser.is_accessible().await;
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let picture = browser.client.screenshot().await.expect("a picture");
        std::fs::write(std::path::Path::new(&folder).join(format!("registers-{name}.png")), picture)
            .expect("written");
    }
}

/// Types into the field that this CSS names: several forms of a page have fields of one name.
async fn fill(browser: &Browser, css: &str, text: &str) {
    browser.click(css).await;
    browser.keys(text).await;
}

async fn choose(browser: &Browser, select: &str, value: impl Into<i32>) {
    browser.click(&format!("{select} option[value=\"{}\"]", value.into())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn registers_complaints_requests_and_guides_on_their_pages() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let (home, browser) = (home(&cluster, 1), Browser::open().await);
    browser.sign_in(&home, ADMIN).await;
    define(&browser).await;

    let desk = cluster.officer();
    let case = desk.open(1).await.expect("a case");
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    browser.sign_in(&home, people::OFFICER).await;
    browser.go(&format!("{home}/cases/{case}")).await;
    request_by_letter(&browser).await;
    desk.step(&case, Step::SendToAuthority(Default::default())).await.expect("sent");
    let result = proto::ReceiveResultStep { reference: "РП-7".into(), ..Default::default() };
    desk.step(&case, Step::ReceiveResult(result)).await.expect("a result");
    complain(&browser).await;
    enter(&browser).await;
    consult(&browser, &home).await;

    browser.sign_in(&home, people::HEAD).await;
    decide(&browser).await;

    browser.press("Выйти").await;
    browser.see("[name=password]", "").await;
    browser.go(&format!("{home}/open")).await;
    browser.see("#registers", "Выданные разрешения").await;
    check_page(&browser, "open").await;
    browser.press("Выданные разрешения").await;
    browser.see("#entries", "Посетителев Пример").await;
    browser.see("#entries .struck", "исключена").await;
    assert!(!browser.text("main").await.contains(MARKUP), "what was struck out is not public");
    check_page(&browser, "public").await;
    browser.fill("q", "сосна").await;
    browser.keys(key::ENTER).await;
    browser.see(".nothing", "Ничего не найдено").await;
}

async fn define(browser: &Browser) {
    browser.menu("/admin/registers").await;
    browser.press("Создать реестр").await;
    browser.fill("name", "Выданные разрешения").await;
    browser.fill("code", "permits").await;
    browser.press("Открыт всем").await;
    let sources = [
        ("Выдано", proto::ColumnSource::ResultDate),
        ("Кому", proto::ColumnSource::ApplicantName),
        ("Площадь", proto::ColumnSource::Unspecified),
    ];
    for (place, (name, source)) in sources.into_iter().enumerate() {
        browser.fill(&format!("column.{place}.name"), name).await;
        choose(browser, &format!("[name='column.{place}.source']"), source).await;
    }
    choose(browser, "[name='column.2.kind']", proto::ColumnKind::Number).await;
    // Scroll down, because the sticky button may cover a checkbox.
    browser.client.execute("scrollTo(0, document.body.scrollHeight)", Vec::new()).await.expect("a page");
    browser.click(&format!("[value='{}']", people::SERVICE)).await;
    browser.press("Сохранить").await;
    browser.see("#trouble", "«Кому» берёт из дела персональные данные").await;
    check_page(browser, "define").await;
    browser.click("[name='column.1.publish']").await;
    browser.press("Сохранить").await;
    browser.see("#registers", "Выданные разрешения").await;
    check_page(browser, "defined").await;

    browser.menu("/admin/guides").await;
    browser.see("#guides", "Общие вопросы").await;
    check_page(browser, "guides").await;
    browser.click(&format!("#guides [href$='{}']", people::SERVICE)).await;
    browser.fill("text", "Просто текст").await;
    browser.press("Сохранить").await;
    browser.see(".wrong", "Строка 1").await;
    browser.fill("text", GUIDE).await;
    browser.press("Сохранить").await;
    browser.see("#guide", "Когда платить пошлину?").await;
    check_page(browser, "guide").await;
}

/// A request by letter, and its answer by telephone.
async fn request_by_letter(browser: &Browser) {
    const ASK: &str = "form[action$=request-interagency]";
    const ANSWER: &str = "form[action$=interagency-answered]";
    browser.tab("Подсказки").await;
    browser.see("#guide", "При приёме").await;
    browser.begin_step("Записать запрос в ведомство").await;
    browser.fill("authority", "ЗАГС Вымышленска").await;
    browser.fill("subject", "Сведения о браке").await;
    choose(browser, ASK, proto::RequestMeans::Letter).await;
    browser.click(&format!("{ASK} button")).await;
    browser.see(&format!("{ASK} .wrong"), "Номер").await;
    fill(browser, &format!("{ASK} [name='way.number']"), "12-34").await;
    check_page(browser, "ask").await;
    browser.click(&format!("{ASK} button")).await;
    browser.see("#requests", "письмом").await;
    browser.menu("/requests").await;
    browser.see("#waiting", "12-34").await;
    check_page(browser, "waiting").await;
    browser.click("#waiting a").await;
    browser.begin_step("Внести ответ на запрос").await;
    fill(browser, &format!("{ANSWER} [name=note]"), "Состоит").await;
    choose(browser, &format!("{ANSWER} .way"), proto::RequestMeans::Telephone).await;
    fill(browser, &format!("{ANSWER} [name='way.person']"), "Иванова").await;
    fill(browser, &format!("{ANSWER} [name='way.phone']"), "2-14-07").await;
    browser.keys(key::CTRL_ENTER).await;
    browser.see("#requests", "по телефону, Иванова").await;
    check_page(browser, "case").await;
}

async fn complain(browser: &Browser) {
    browser.press("Другие действия").await;
    browser.press("Принять жалобу по этому делу").await;
    browser.fill("complainant", "Посетителев Пример").await;
    browser.fill("text", &format!("Ждал два часа.\n{MARKUP}")).await;
    browser.fill("registered_on", "вчера").await;
    choose(browser, "#ground", proto::ComplaintGround::ServiceLate).await;
    choose(browser, "#respondent", proto::ComplaintRespondent::Employee).await;
    browser.press("Зарегистрировать").await;
    browser.see(".wrong", "ожидается дата").await;
    check_page(browser, "complain").await;
    let long_ago = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(60 * 24);
    browser.fill("registered_on", &long_ago.strftime("%d.%m.%Y").to_string()).await;
    browser.press("Зарегистрировать").await;
    browser.see("#due", "просрочена").await;
    browser.see("#complaint .written", MARKUP).await;
    browser.see_not("#decision form").await;
    check_page(browser, "complaint").await;
}

async fn enter(browser: &Browser) {
    browser.menu("/registers").await;
    browser.see("#registers", "").await;
    browser.press("Выданные разрешения").await;
    browser.press("Новая запись").await;
    fill(browser, "#add .field:nth-of-type(2) input", MARKUP).await;
    fill(browser, "#add .field:nth-of-type(3) input", "54,2").await;
    check_page(browser, "add").await;
    browser.press("Внести в реестр").await;
    browser.see("#entry", MARKUP).await;
    browser.press("Исправить запись").await;
    fill(browser, "#correct .field:nth-of-type(3) input", "5").await;
    fill(browser, "#correct-reason", "по обмеру").await;
    browser.keys(key::ENTER).await;
    browser.see("#changes ins", "54,25").await;
    browser.press("Исключить из реестра").await;
    fill(browser, "#strike-reason", "внесена по ошибке").await;
    check_page(browser, "entry").await;
    browser.press("Да, исключить").await;
    browser.see(".note", "внесена по ошибке").await;
    browser.press("Выданные разрешения").await;
    browser.see("#entries", "Посетителев Пример").await;
    check_page(browser, "entries").await;
}

/// Checks the service guide in a consultation and through its search.
async fn consult(browser: &Browser, home: &str) {
    browser.go(&format!("{home}/reception")).await;
    browser.fill("q", "регистрация прав").await;
    browser.click(&format!("[name=consultation][value='{}']", people::SERVICE)).await;
    browser.see(".note", "Консультация записана").await;
    browser.see("#guide", "Когда платить пошлину?").await;
    check_page(browser, "consultation").await;
    browser.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
    browser.fill("document", "0000 000002").await;
    browser.fill("last_name", "Образцова").await;
    browser.fill("first_name", "Анна").await;
    browser.keys(key::CTRL_ENTER).await;
    fill_application(browser).await;
    browser.see("#guide label", "Нет подчисток").await;
    check_page(browser, "reception").await;
    browser.menu("/guides").await;
    browser.see(".looking", "").await;
    browser.fill("q", "пошлина").await;
    browser.keys(key::ENTER).await;
    browser.see(".guide p", "До подачи заявления").await;
    check_page(browser, "found").await;
}

async fn decide(browser: &Browser) {
    browser.menu("/complaints").await;
    browser.see("#complaints", "просрочена").await;
    check_page(browser, "complaints").await;
    browser.click("#complaints a").await;
    choose(browser, "#outcome", proto::ComplaintOutcome::Forwarded).await;
    browser.fill("forwarded_to", "Росреестр").await;
    browser.fill("answer", "Жалоба направлена по подведомственности.").await;
    check_page(browser, "decide").await;
    browser.press("Записать решение").await;
    browser.see("#decision h2", "Направлена в другой орган").await;
    browser.menu("/complaints").await;
    browser.see(".nothing", "Нерассмотренных жалоб нет").await;
    browser.press("итоги за период").await;
    browser.fill("from", "1.1.2025").await;
    browser.keys(key::ENTER).await;
    browser.see("#counts tfoot", "Итого\t1\t0\t0\t0\t0\t0\t1\t1").await;
    check_page(browser, "counts").await;
}
