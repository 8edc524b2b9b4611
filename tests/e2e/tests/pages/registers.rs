//! An administrator defines a register and writes a guide; an officer works with both, asks by letter and takes a complaint; the
//! head decides it; anybody reads the register. Every page passes `axe-core`.

use super::{centre_with, fill_application, numbered};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{accounts, pages::Tab, people, queue};

const ADMIN: &str = "berezina";
const MARKUP: &str = "<IMG src=x onerror=alert(1)>";
const GUIDE: &str = "# Проверить: При приёме\n- Пришли все стороны сделки\n- Нет подчисток\n# Вопрос: Когда платить пошлину?\nДо подачи заявления.";

async fn choose(tab: &Tab, select: &str, value: impl Into<i32>) {
    tab.click(&format!("{select} option[value=\"{}\"]", value.into())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn registers_complaints_requests_and_guides_on_their_pages() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let tab = Tab::open(&cluster, 1);
    tab.sign_in(ADMIN).await;
    define(&tab).await;

    let desk = cluster.officer();
    let case = desk.open(1).await.expect("a case");
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    numbered(&cluster, &case).await;
    tab.sign_in(people::OFFICER).await;
    tab.go(&format!("/cases/{case}")).await;
    request_by_letter(&tab).await;
    desk.step(&case, Step::SendToAuthority(Default::default())).await.expect("sent");
    let result = proto::ReceiveResultStep { reference: "РП-7".into(), ..Default::default() };
    desk.step(&case, Step::ReceiveResult(result)).await.expect("a result");
    complain(&tab).await;
    enter(&tab).await;
    consult(&tab).await;

    tab.sign_in(people::HEAD).await;
    decide(&tab).await;

    tab.press("Выйти").await;
    tab.see("[name=password]", "");
    tab.go("/open").await;
    tab.see("#registers", "Выданные разрешения");
    tab.is_accessible().await;
    tab.press("Выданные разрешения").await;
    tab.see("#entries", "Посетителев Пример");
    tab.see("#entries .struck", "исключена");
    assert!(!tab.text("main").contains(MARKUP), "what was struck out is not public");
    tab.is_accessible().await;
    tab.fill("q", "сосна");
    tab.enter("q").await;
    tab.see(".nothing", "Ничего не найдено");
}

async fn define(tab: &Tab) {
    tab.menu("/admin/registers").await;
    tab.press("Создать реестр").await;
    tab.fill("name", "Выданные разрешения");
    tab.fill("code", "permits");
    tab.press("Открыт всем").await;
    let sources = [
        ("Выдано", proto::ColumnSource::ResultDate),
        ("Кому", proto::ColumnSource::ApplicantName),
        ("Площадь", proto::ColumnSource::Unspecified),
    ];
    for (place, (name, source)) in sources.into_iter().enumerate() {
        tab.fill(&format!("column.{place}.name"), name);
        choose(tab, &format!("[name='column.{place}.source']"), source).await;
    }
    choose(tab, "[name='column.2.kind']", proto::ColumnKind::Number).await;
    tab.click(&format!("[value='{}']", people::SERVICE)).await;
    tab.press("Сохранить").await;
    tab.see("#trouble", "«Кому» берёт из дела персональные данные");
    tab.is_accessible().await;
    tab.back();
    tab.click("[name='column.1.publish']").await;
    tab.press("Сохранить").await;
    tab.see("#registers", "Выданные разрешения");
    tab.is_accessible().await;

    tab.menu("/admin/guides").await;
    tab.see("#guides", "Общие вопросы");
    tab.is_accessible().await;
    tab.click(&format!("#guides [href$='{}']", people::SERVICE)).await;
    tab.fill("text", "Просто текст");
    tab.press("Сохранить").await;
    tab.see_wrong("Строка 1");
    tab.back();
    tab.fill("text", GUIDE);
    tab.press("Сохранить").await;
    tab.see("#guide", "Когда платить пошлину?");
    tab.is_accessible().await;
}

/// A request by letter, and its answer by telephone.
async fn request_by_letter(tab: &Tab) {
    const ASK: &str = "form[action$=request-interagency]";
    const ANSWER: &str = "form[action$=interagency-answered]";
    tab.see("[data-tabs] a", "Подсказки");
    tab.see("#guide", "При приёме");
    tab.begin_step("Записать запрос в ведомство").await;
    tab.fill("authority", "ЗАГС Вымышленска");
    tab.fill("subject", "Сведения о браке");
    choose(tab, ASK, proto::RequestMeans::Letter).await;
    tab.click(&format!("{ASK} button")).await;
    tab.see_wrong("Номер");
    tab.back();
    tab.type_into(&format!("{ASK} [name='way.number']"), "12-34");
    tab.is_accessible().await;
    tab.click(&format!("{ASK} button")).await;
    tab.see("#requests", "письмом");
    tab.menu("/requests").await;
    tab.see("#waiting", "12-34");
    tab.is_accessible().await;
    tab.click("#waiting a").await;
    tab.begin_step("Внести ответ на запрос").await;
    tab.type_into(&format!("{ANSWER} [name=note]"), "Состоит");
    choose(tab, &format!("{ANSWER} .way"), proto::RequestMeans::Telephone).await;
    tab.type_into(&format!("{ANSWER} [name='way.person']"), "Иванова");
    tab.type_into(&format!("{ANSWER} [name='way.phone']"), "2-14-07");
    tab.proceed().await;
    tab.see("#requests", "по телефону, Иванова");
    tab.is_accessible().await;
}

async fn complain(tab: &Tab) {
    tab.press("Другие действия").await;
    tab.press("Принять жалобу по этому делу").await;
    tab.fill("complainant", "Посетителев Пример");
    tab.fill("text", &format!("Ждал два часа.\n{MARKUP}"));
    tab.fill("registered_on", "вчера");
    choose(tab, "#ground", proto::ComplaintGround::ServiceLate).await;
    choose(tab, "#respondent", proto::ComplaintRespondent::Employee).await;
    tab.press("Зарегистрировать").await;
    tab.see_wrong("ожидается дата");
    tab.is_accessible().await;
    tab.back();
    let long_ago = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(60 * 24);
    tab.fill("registered_on", &long_ago.strftime("%d.%m.%Y").to_string());
    tab.press("Зарегистрировать").await;
    tab.see("#due", "просрочена");
    tab.see("#complaint .written", MARKUP);
    tab.see_not("#decision form");
    tab.is_accessible().await;
}

async fn enter(tab: &Tab) {
    tab.menu("/registers").await;
    tab.see("#registers", "");
    tab.press("Выданные разрешения").await;
    tab.press("Новая запись").await;
    tab.type_into("#add .field:nth-of-type(2) input", MARKUP);
    tab.type_into("#add .field:nth-of-type(3) input", "54,2");
    tab.is_accessible().await;
    tab.press("Внести в реестр").await;
    tab.see("#entry", MARKUP);
    tab.press("Исправить запись").await;
    tab.type_into("#correct .field:nth-of-type(3) input", "5");
    tab.type_into("#correct-reason", "по обмеру");
    tab.enter("#correct-reason").await;
    tab.see("#changes ins", "54,25");
    tab.press("Исключить из реестра").await;
    tab.type_into("#strike-reason", "внесена по ошибке");
    tab.is_accessible().await;
    tab.press("Да, исключить").await;
    tab.see(".note", "внесена по ошибке");
    tab.press("Выданные разрешения").await;
    tab.reload_until("#entries", "Посетителев Пример").await;
    tab.is_accessible().await;
}

/// Checks the service guide in a consultation and through its search.
async fn consult(tab: &Tab) {
    tab.go("/reception").await;
    tab.fill("q", "регистрация прав");
    tab.enter("q").await;
    tab.click(&format!("[name=consultation][value='{}']", people::SERVICE)).await;
    tab.see(".note", "Консультация записана");
    tab.see("#guide", "Когда платить пошлину?");
    tab.is_accessible().await;
    tab.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
    tab.fill("document", "0000 000002");
    tab.fill("last_name", "Образцова");
    tab.fill("first_name", "Анна");
    tab.proceed().await;
    fill_application(tab).await;
    tab.see("#guide label", "Нет подчисток");
    tab.is_accessible().await;
    tab.menu("/guides").await;
    tab.see(".looking", "");
    tab.fill("q", "пошлина");
    tab.enter("q").await;
    tab.see(".guide p", "До подачи заявления");
    tab.is_accessible().await;
}

async fn decide(tab: &Tab) {
    tab.menu("/complaints").await;
    tab.see("#complaints", "просрочена");
    tab.is_accessible().await;
    tab.click("#complaints a").await;
    choose(tab, "#outcome", proto::ComplaintOutcome::Forwarded).await;
    tab.fill("forwarded_to", "Росреестр");
    tab.fill("answer", "Жалоба направлена по подведомственности.");
    tab.is_accessible().await;
    tab.press("Записать решение").await;
    tab.see("#decision h2", "Направлена в другой орган");
    tab.menu("/complaints").await;
    tab.see(".nothing", "Нерассмотренных жалоб нет");
    tab.press("итоги за период").await;
    tab.fill("from", "1.1.2025");
    tab.enter("from").await;
    tab.see("#counts tfoot", "Итого 1 0 0 0 0 0 1 1");
    tab.is_accessible().await;
}
