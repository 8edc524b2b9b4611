//! Follows an overdue case from the head's list, past stray clicks, to a representative who collects it. It also
//! checks the layout of the case's page, the menus and the error pages.

use super::{centre_with, home};
use okno_client::v1::{self as proto, CaseState};
use okno_e2e::{PATIENCE, accounts, browser::Browser, cluster::Cluster, desk, eventually, people, queue};
use serde_json::json;

const ADMIN: &str = "berezina";

fn days_ago(days: i64) -> jiff::civil::Date {
    okno_e2e::calendars::day(-days)
}

async fn import_overdue_case(cluster: &Cluster) {
    let row = proto::CaseRow {
        old_number: "МФЦ-7".into(),
        office: people::QUIET_OFFICE.into(),
        service: people::SERVICE.into(),
        applicant: Some(people::visitor(1)),
        accepted_on: days_ago(40).to_string(),
        deadline: days_ago(20).to_string(),
        state: CaseState::Accepted.into(),
        ..Default::default()
    };
    cluster.admin().call(proto::ImportCaseRequest { meta: None, row: Some(row) }).await.expect("a case");
}

/// Checks that the header is one row, even with the item that appears after offline work.
async fn has_one_menu_row(browser: &Browser) {
    let script = "const items = [...document.querySelectorAll('header > *, header nav > *')];
        const count = document.querySelector('#task-count');
        if (count) { count.textContent = 12; count.parentNode.hidden = false; }
        const boxes = items.map((one) => one.getBoundingClientRect());
        return boxes.length >= 10 && boxes.every((box) => box.top < 20 && box.right <= 1280)";
    browser.until("a menu of one row", script, Vec::new()).await;
}

/// Clicks a button that opens another page, and checks that nothing there can be pressed in its place.
async fn click_leaves_nothing_to_hit(browser: &Browser, css: &str) {
    browser.see(css, "").await;
    let place = "return document.querySelector(arguments[0]).getBoundingClientRect().toJSON()";
    let place = browser.client.execute(place, vec![json!(css)]).await.expect("a rectangle");
    browser.double_click(css).await;
    browser.see_not(css).await;
    let script = "const was = arguments[0];
        return [...document.querySelectorAll('#next-step, #awaited-step, #confirm')].map((one) => one.getBoundingClientRect())
            .map((box) => box.left > was.right || box.right < was.left).join() === 'true'";
    browser.until("the next button in another column", script, vec![place]).await;
}

async fn check_layout(browser: &Browser) {
    let script = "const inView = (css) => document.querySelector(css).getBoundingClientRect().bottom <= innerHeight;
        const colour = (one) => getComputedStyle(one).backgroundColor;
        const filled = [...document.querySelectorAll('main :is(button, .button)')]
            .filter((one) => !['rgb(255, 255, 255)', 'rgba(0, 0, 0, 0)'].includes(colour(one)) && !one.matches(':hover:not(#next-step)'));
        return scrollY === 0 && ['#applicants', '#summary', '#facts', '#next-step', '[data-tabs]'].every(inView)
            && filled.map((one) => one.id).join() === 'next-step'";
    browser
        .until("one primary button, with the parties, the summary and tabs in view", script, Vec::new())
        .await;
    browser.tab("Бланки").await;
    browser.client.refresh().await.expect("the page");
    browser.see("#prints", "").await;
    browser.see_not("#documents").await;
    browser.press("Показать все сведения").await;
    browser.see("#parties", "29.02.1980").await;
    browser.is_accessible().await;
}

/// A clerk is told at once that the head must extend the term, and the head gets the form. Ends on the case's page.
async fn only_the_head_extends_the_term(browser: &Browser, home: &str, case: &str) {
    let page = format!("{home}/cases/{case}");
    browser.sign_in(home, people::OFFICER).await;
    browser.go(&page).await;
    browser.tab("Исправления").await;
    browser.see("#corrections", "только руководитель офиса").await;
    browser.see_not("#corrections [href$='/term']").await;
    browser.go(&format!("{page}/corrections/term")).await;
    browser.see("main .note", "только руководитель офиса").await;
    browser.see_not("#confirm").await;
    browser.sign_in(home, people::HEAD).await;
    browser.go(&format!("{page}/corrections/term")).await;
    browser.see("#confirm", "Продлить срок").await;
    browser.go(&page).await;
}

async fn hand_out_to_a_representative(browser: &Browser) {
    browser.click("#next-step").await;
    browser.see("#package", "Выписка № 17").await;
    browser.see("#place", "Тихая").await;
    browser.see("#place", "Шкаф <b>2</b>").await;
    browser.see("#originals label.one", "Договор № 3").await;
    browser.see_not("#originals label.one + label.one").await;
    browser.press("Другой представитель").await;
    let written = |days| days_ago(days).strftime("%d.%m.%Y").to_string();
    for (name, text) in
        [("name", "Примеров Иван"), ("authority", "1"), ("issued_on", &written(400)), ("document", "паспорт")]
    {
        browser.fill(name, text).await;
    }
    browser.press("Полномочия проверены").await;
    browser.press("Личность проверена").await;
    let is_refused = async |message| {
        browser.press("Выдать и напечатать").await;
        browser.see(".wrong", message).await;
    };
    browser.choose("basis", "parent").await;
    is_refused("уже есть 18 лет").await;
    browser.choose("basis", "attorney").await;
    is_refused("действует год").await;
    browser.is_accessible().await;
    browser.fill("issued_on", &written(5)).await;
    is_refused("серию и номер").await;
    browser.fill("document", "паспорт 0000 000002").await;
    browser.count_prints().await;
    browser.press("Выдать и напечатать").await;
    browser.see("article.receipt dd", "Примеров Иван, паспорт 0000 000002, доверенность № 1 от ").await;
    browser.has_printed(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_overdue_case_survives_stray_clicks_and_goes_to_a_representative() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Примерова-Образцова Александра Вымысловна", "administrator").await;
    import_overdue_case(&cluster).await;
    let (desk, home, browser) = (cluster.officer(), home(&cluster, 1), Browser::open().await);
    browser.sign_in(&home, people::HEAD).await;
    has_one_menu_row(&browser).await;
    browser.menu("/head").await;
    browser.press("Сроки дел").await;
    browser.see("main td", "просрочено на").await;
    browser.click("main tbody a[href^='/cases/']").await;
    browser.see("#old-number", "МФЦ-7").await;
    let case = browser.path().await.trim_start_matches("/cases/").to_owned();
    let current = async || desk.case(&case).await.expect("the case");
    eventually("the case's number", PATIENCE, async || current().await.number.chars().next().ok_or("none"))
        .await;
    for (kind, reference, handling) in [
        ("application", "", proto::DocumentHandling::Unspecified),
        ("passport", "0000 000001", proto::DocumentHandling::Shown),
        ("title", "Договор № 3", proto::DocumentHandling::OriginalAndCopy),
    ] {
        let (kind, form, handling) = (kind.into(), proto::DocumentForm::Original.into(), handling.into());
        let request = proto::AddDocumentRequest { kind, form, handling, ..desk::document(&case, reference) };
        desk.call(request).await.expect("a document");
    }

    only_the_head_extends_the_term(&browser, &home, &case).await;
    browser.see("#next-step[href='/transfers?send=true']", "Передать по реестру").await;
    click_leaves_nothing_to_hit(&browser, "#send-directly").await;
    browser.see(".confirmation", "Посетителев Пример").await;
    browser.is_accessible().await;
    assert_eq!(current().await.state(), CaseState::Accepted);
    click_leaves_nothing_to_hit(&browser, "#confirm").await;
    assert_eq!(current().await.state(), CaseState::AtAuthority);
    // The decision is the authority's task, so nothing is blue until it has come.
    browser.see_not("#next-step").await;
    browser.begin_step("Внести результат").await;
    browser.fill("reference", "Выписка № 17").await;
    browser.confirm().await;
    check_layout(&browser).await;
    browser.begin_step("Подготовить к выдаче").await;
    browser.fill("note", "Шкаф <b>2</b>").await;
    browser.confirm().await;
    hand_out_to_a_representative(&browser).await;

    // Error pages keep the menu. The administrator's and the head's are the longest.
    browser.sign_in(&home, ADMIN).await;
    for (path, message) in [("/nowhere", "Такой страницы нет"), ("/handing-out", "не для вашей роли")]
    {
        browser.go(&format!("{home}{path}")).await;
        browser.see("#trouble", message).await;
        has_one_menu_row(&browser).await;
        assert!(!browser.text("main").await.contains("в форме"));
        browser.click("#way-out").await;
        browser.see_not("#trouble").await;
    }
    browser.go(&format!("{home}/public/nowhere/at/all")).await;
    browser.see("#way-out[href='/public']", "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_work_list_shows_fourteen_rows_and_a_complaint_survives_a_reload() {
    let cluster = super::centre(1).await;
    queue::wait_level(&cluster).await;
    for visitor in 0..15 {
        let id = cluster.officer().open(visitor).await.unwrap();
        cluster
            .officer()
            .step(&id, proto::advance_case_request::Step::Accept(Default::default()))
            .await
            .unwrap();
    }
    let (home, browser) = (home(&cluster, 1), Browser::open().await);
    browser.go(&format!("{home}/sign-in")).await;
    for (switch, title) in [("English", "Sign in"), ("По-русски", "Вход")] {
        browser.press(switch).await;
        browser.see("main h1", title).await;
    }
    browser.sign_in(&home, people::OFFICER).await;
    has_one_menu_row(&browser).await;
    browser.menu("/cases").await;
    let script =
        "return document.querySelectorAll('table.work tbody tr')[13]?.getBoundingClientRect().bottom <= 1024";
    browser.until("14 rows in 1,024 pixels", script, Vec::new()).await;

    let text_is = "return document.querySelector('#text')?.value === arguments[0]";
    browser.go(&format!("{home}/complaints/new")).await;
    browser.fill("text", "Долго ждала").await;
    browser.client.refresh().await.expect("the page");
    browser.until("the typed text", text_is, vec![json!("Долго ждала")]).await;
    browser.menu("/cases").await;
    browser.see("h1", "Дела").await;
    browser.client.back().await.expect("the form");
    browser.until("the text after a look at another page", text_is, vec![json!("Долго ждала")]).await;
    browser.menu("/complaints").await;
    browser.press("Записать жалобу").await;
    browser.until("an empty form for the next visitor", text_is, vec![json!("")]).await;
    browser.until("no stored text", "return !sessionStorage.getItem('changed')", Vec::new()).await;

    // The session ends in another tab, and the next person must not see the text, not even a namesake.
    accounts::hire(&cluster, "namesake", "Липова Вера Примеровна", "head").await;
    let (is_hidden, sign_out) = (
        "return getComputedStyle(document.querySelector('main')).visibility === 'hidden'",
        "const form = document.querySelector('.me form'); fetch(form.action, { method: 'POST', body: new URLSearchParams(new FormData(form)) })",
    );
    browser.fill("text", "Жалоба на руководителя").await;
    browser.client.execute(sign_out, Vec::new()).await.expect("a sign-out");
    browser.until("a hidden page", is_hidden, Vec::new()).await;
    browser.fill("name", "namesake").await;
    browser.fill("password", accounts::PASSWORD).await;
    browser.keys(okno_e2e::browser::key::ENTER).await;
    browser.see("header .me", "Руководитель").await;
    browser.until("an empty form for the next person", text_is, vec![json!("")]).await;

    // The browser itself restores the fields of a page that it loads again, unless they forbid it.
    browser.fill("text", "Ещё одна жалоба").await;
    browser.go(&format!("{home}/today")).await;
    browser.press("Выйти").await;
    browser.see("main h1", "Вход").await;
    browser.sign_in(&home, people::OFFICER).await;
    for _ in 0..5 {
        if browser.path().await != "/complaints/new" {
            browser.client.back().await.expect("an earlier page");
        }
    }
    browser.until("an empty form after Back", text_is, vec![json!("")]).await;
}
