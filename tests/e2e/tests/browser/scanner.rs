//! Tests the scan button with the stand-in scanner: at a reception, on a case, and at an office server without its link.

use super::{home, scans::to_the_documents};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, accounts,
    browser::Browser,
    cluster::Cluster,
    eventually,
    members::oknoctl,
    office::{self, OfficeServer, Setup},
    people::{self, QUIET_OFFICE},
};
use okno_escl::stand_in::{Fault, Habits, Sheet, StandIn};
use serde_json::json;

const ADMIN: &str = "berezina";
const STACK: [Sheet; 3] = [Sheet::TwoSided, Sheet::OneSided, Sheet::TwoSided];
const FIRST_ROW: &str = "#documents tbody tr:first-child button[form=scanner]";

/// Starts one node whose officer can sign in, and a scanner whose jobs name a wrong host.
async fn centre() -> (Cluster, StandIn) {
    let (cluster, _) = office::cluster(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let habits =
        Habits { location_host: "http://scanner.invalid".into(), chunked: true, ..Habits::default() };
    (cluster, StandIn::start(0, habits).await.expect("a free port"))
}

async fn at_window(browser: &Browser, cluster: &Cluster) {
    browser.sign_in(&home(cluster, 1), people::OFFICER).await;
    browser.enrol(cluster, &home(cluster, 1), "workstation", "ws-tikhaya-1").await;
}

async fn scan_from(clerk: &Browser, source: &str) {
    clerk.click(&format!("#scanner option[value={source}]")).await;
}

async fn see_value(clerk: &Browser, css: &str, value: &str) {
    let script = "return document.querySelector(arguments[0])?.value === arguments[1]";
    clerk.until(&format!("{value} in {css}"), script, vec![json!(css), json!(value)]).await;
}

/// Waits for a scan's report and closes it, because it may cover a button.
async fn see_report(clerk: &Browser, text: &str) {
    clerk.see("#uploads > div", text).await;
    clerk.see_not("#uploads progress").await;
    clerk.click("#uploads button").await;
}

/// Accepts the reception, and opens the new case's page. Returns the case's id.
async fn accept(clerk: &Browser) -> String {
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button").await;
    clerk.see("#case-number", "").await;
    clerk.press("Открыть дело").await;
    clerk.see("h1 .state", "").await;
    clerk.path().await.trim_start_matches("/cases/").to_owned()
}

/// Waits until the cluster has these sheets and pages for the case's documents that have a scan.
async fn has_scans(cluster: &Cluster, case: &str, expected: &[(u32, usize)]) {
    eventually("the scans are in the case", PATIENCE, async || {
        let (officer, text) = (cluster.officer(), |error: okno_client::CallError| error.to_string());
        let request = proto::ListScansRequest { case_id: case.to_owned(), ..Default::default() };
        let scans = officer.call(request).await.map_err(text)?.scans;
        let documents = officer.case(case).await.map_err(text)?.documents;
        let sheets = |number| documents.iter().find(|one| one.number == number).map_or(0, |one| one.sheets);
        let found: Vec<_> = scans.iter().map(|scan| (sheets(scan.document), scan.pages.len())).collect();
        if found == expected { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_button_scans_at_a_reception_and_on_a_case_and_explains_every_fault() {
    let (cluster, scanner) = centre().await;
    let (browser, home) = (Browser::open().await, home(&cluster, 1));

    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    browser.sign_in(&home, ADMIN).await;
    let window = format!("{home}/admin/offices/window?office={QUIET_OFFICE}&number=1");
    browser.go(&window).await;
    browser.fill("window.scanner.address", "ftp://scanner.invalid").await;
    browser.press("Записать сканер").await;
    browser.see("#window-scanner .wrong", "Нужен адрес вида").await;
    browser.fill("window.scanner.address", &scanner.socket().to_string()).await;
    browser.fill("window.scanner.dpi", "75").await;
    browser.press("Записать сканер").await;
    browser.see(".note.good", "сканер окна 1").await;
    // A change that says nothing about the scanner keeps it.
    oknoctl(&cluster, &["directory", "window", "put", QUIET_OFFICE, "1", "--groups", ""]).await.done();
    browser.go(&window).await;
    assert_eq!(browser.value("window.scanner.address").await, scanner.address());
    browser.is_accessible().await;
    browser.press("Проверить сканер").await;
    browser.see(".note.good", "стекло, лоток, две стороны").await;
    let list = proto::ListWindowsRequest { office: QUIET_OFFICE.into(), ..Default::default() };
    let for_portal = cluster.desk("portal", "region").call(list).await.expect("windows are public").windows;
    assert!(!for_portal.is_empty() && for_portal.iter().all(|window| window.scanner.is_none()));
    browser.press("Выйти").await;
    browser.see("[name=password]", "").await;

    let clerk = browser;
    at_window(&clerk, &cluster).await;
    to_the_documents(&clerk, &home).await;
    scan_from(&clerk, "duplex").await;
    clerk.press("Убирать пустые страницы").await;
    clerk.is_accessible().await;
    clerk.click(FIRST_ROW).await;
    see_report(&clerk, "В лотке нет бумаги").await;
    scanner.load(&STACK);
    scanner.fail_after(0, Fault::CoverOpen);
    clerk.click(FIRST_ROW).await;
    see_report(&clerk, "Крышка сканера открыта").await;

    // The second sheet jams after its front. The clerk loads it again with the third.
    scanner.load(&STACK);
    scanner.fail_after(3, Fault::Jam);
    clerk.click(FIRST_ROW).await;
    clerk.see("#uploads .refused", "Бумага замялась").await;
    clerk.is_accessible().await;
    see_report(&clerk, "1 лист, 2 страницы. Эти листы сохранены. Положите остальные, начиная с листа 2")
        .await;
    scanner.load(&STACK[1..]);
    clerk.click(FIRST_ROW).await;
    see_report(&clerk, "2 листа, 3 страницы. Убрано пустых страниц: 1.").await;
    clerk.see("#documents .glance", "5 страниц").await;
    see_value(&clerk, "#documents input.sheets", "3").await;
    let case = accept(&clerk).await;
    has_scans(&cluster, &case, &[(3, 5)]).await;

    // A document that is brought later keeps its blank sheet, because nobody has asked to drop it.
    scanner.load(&[Sheet::OneSided, Sheet::Blank]);
    clerk.press("Добавить документ").await;
    clerk.press("Сканировать новый документ").await;
    see_report(&clerk, "2 листа, 2 страницы.").await;
    see_value(&clerk, "#documents [name=sheets]", "2").await;
    clerk.click("#documents form[data-after-uploads] button:not([form])").await;
    clerk.see("#documents .glance", "2 страницы").await;
    clerk.click("#documents tbody tr:last-child button[form=scanner]").await;
    see_report(&clerk, "Отсканировано со стекла: 1 лист, 1 страница.").await;
    has_scans(&cluster, &case, &[(3, 5), (2, 3)]).await;
    assert!(!scanner.has_job());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_server_scans_without_its_link() {
    let (cluster, scanner) = centre().await;
    let address = scanner.address();
    let list =
        ["directory", "window", "put", QUIET_OFFICE, "1", "--scanner", &address, "--scanner-dpi", "75"];
    oknoctl(&cluster, &list).await.done();
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    let clerk = Browser::open().await;
    clerk.sign_in(&server.pages, people::OFFICER).await;
    clerk.enrol(&cluster, &server.pages, "workstation", "ws-tikhaya-1").await;
    server.settled().await;
    server.link.cut();
    server.wait("alone").await;

    to_the_documents(&clerk, &server.pages).await;
    scanner.load(&STACK);
    scan_from(&clerk, "duplex").await;
    clerk.press("Убирать пустые страницы").await;
    clerk.click(FIRST_ROW).await;
    see_report(&clerk, "3 листа, 5 страниц. Убрано пустых страниц: 1.").await;
    let case = accept(&clerk).await;

    server.link.restore();
    server.settled().await;
    has_scans(&cluster, &case, &[(3, 5)]).await;
}
