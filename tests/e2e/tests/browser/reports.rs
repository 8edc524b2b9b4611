//! Reports in a browser (R-P1 to R-P4): each as chart and table, opened down to a case, on a telephone and in the dark, and its files
//! as LibreOffice reads them. `OKNO_SHOTS` names a folder for pictures of the pages.

use super::{centre_with, home};
use base64::{Engine, engine::general_purpose::STANDARD};
use fantoccini::wd::WebDriverCompatibleCommand;
use jiff::{ToSpan, civil::Date};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    cluster::Cluster,
    desk, people, receipts,
};
use serde_json::{Value, json};
use std::{
    path::Path,
    process::Command,
    sync::atomic::{AtomicUsize, Ordering},
};

const ADMIN: &str = "berezina";
/// Text that an officer typed as an authority's name, which a spreadsheet must not evaluate.
const FORMULA: &str = "=1+1";
const SERVICES: [(&str, u32); 4] =
    [(people::SERVICE, 7), ("sfr.unified-benefit", 5), ("mvd.residence", 3), ("rosreestr.extract", 2)];
const OWN: &str = r#"code = "own"
title = "Выдача <b>по специалистам</b>"
about = "Отчёт, который регион добавил сам."
chart = "bars"
group = ["officer"]
column = [{ figure = "issued", chart = true }]"#;
/// Size limit of a compressed page: one second at 256 kbit/s.
const BYTES_MAX: usize = 32_000;

/// The number of problems that [`check_page`] has found. They are counted so that one run reports all pages.
static FAULTS: AtomicUsize = AtomicUsize::new(0);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_head_reads_every_report_down_to_a_case_and_a_spreadsheet_opens_its_files() {
    // A second factor would be in the way.
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let today = okno_e2e::calendars::day(0);
    work(&cluster, today).await;
    let (browser, home) = (Browser::open().await, home(&cluster, 1));
    browser.sign_in(&home, people::HEAD).await;
    browser.press("Показатели").await;
    browser.press("Отчёты").await;
    browser.see("#signs", "Новых проблем не ожидается").await;
    browser.see("h2 + .reports", "Выдача <b>по специалистам</b>").await;
    check_page(&browser, "list").await;

    let folder = tempfile::tempdir().expect("a folder");
    let reports = cluster.admin().call(proto::ListReportsRequest::default()).await.expect("reports").reports;
    let mut displayed = Vec::new();
    for report in &reports {
        browser.click(&format!(".reports [href^='/head/reports/{}?']", report.code)).await;
        browser.see(".drawn figcaption", "").await;
        check_page(&browser, &report.code).await;
        let totals = numbers(&browser.text("table.report tfoot").await);
        assert!(totals.iter().any(|total| *total > 0.0), "{}", report.code);
        for ending in ["xlsx", "csv"] {
            let name = format!("{}-{ending}", report.code);
            let file =
                fetched(&browser, &format!("document.querySelector('a[href*=\"/{ending}?\"]').href")).await;
            std::fs::write(folder.path().join(format!("{name}.{ending}")), file).expect("written");
            displayed.push((name, totals.clone()));
        }
        browser.click(".tabs [href^='/head/reports']").await;
    }
    assert!(reports.len() >= 10);
    spreadsheets(folder.path(), &displayed);

    down_to_a_case(&browser, &home).await;
    over_time(&browser, &home, today).await;
    early_warnings(&cluster, &browser, &home).await;

    // The region sees both offices, and goes from there into one.
    browser.sign_in(&home, ADMIN).await;
    browser.press("Отчёты").await;
    browser.see("#signs", "Тихая улица").await;
    browser.press("Дела и консультации").await;
    browser.see("h1", "весь регион").await;
    browser.see(".totals", "21").await;
    check_page(&browser, "region").await;
    browser.press("Речная").await;
    browser.see("h1", "Речная").await;
    browser.see("table.report tfoot", "Всего\t4\t").await;
    assert_eq!(FAULTS.load(Ordering::Relaxed), 0, "faults of pages are printed above");
}

/// A morning in both offices, complaints of the last weeks, a plan, and a report of the region's own.
async fn work(cluster: &Cluster, today: Date) {
    let (admin, kiosk, office) =
        (cluster.admin(), cluster.desk("kiosk", "hall-tikhaya"), people::QUIET_OFFICE);
    let officers = [
        cluster.officer(),
        accounts::sign_in(
            &cluster.desk("web", "pages"),
            proto::AccountKind::Operator,
            people::HEAD,
            accounts::PASSWORD,
        )
        .await
        .expect("signed in"),
    ];
    let consultation = proto::RecordConsultationRequest {
        office: office.into(),
        topic: "topic-fee".into(),
        seconds: Some(90),
        ..Default::default()
    };
    officers[0].call(consultation).await.expect("a consultation");
    let services =
        SERVICES.into_iter().flat_map(|(service, cases)| (0..cases).map(move |place| (service, place)));
    for (visitor, (service, place)) in (0..).zip(services) {
        let officer = &officers[usize::from(place % 3 == 2)];
        kiosk.take_ticket(office, service).await.expect("a ticket");
        let ticket = officer.call_next(office, "1").await.expect("a visitor");
        officer.begin(&ticket, "1").await.expect("begun");
        let opening = proto::OpenCaseRequest { service: service.into(), ..desk::open(office, visitor) };
        let case = officer.call(opening).await.expect("a case").case_id;
        officer.add(&case, "1").await.expect("a document");
        let authority = ["fns", "ФНС России", FORMULA, "mvd"][visitor as usize % 4].into();
        let result = match visitor {
            6 => Step::ReceiveRefusal(proto::ReceiveRefusalStep {
                reason: "нет оснований".into(),
                reference: "1".into(),
                ..Default::default()
            }),
            _ => Step::ReceiveResult(proto::ReceiveResultStep::default()),
        };
        let way = [
            Step::Accept(proto::AcceptStep {}),
            Step::RequestInteragency(proto::RequestInteragencyStep {
                authority,
                subject: "сведения".into(),
                ..Default::default()
            }),
            Step::InteragencyAnswered(proto::InteragencyAnsweredStep {
                number: 1, answer: "есть".into()
            }),
            Step::SendToAuthority(proto::SendToAuthorityStep::default()),
            result,
            Step::MakeReady(proto::MakeReadyStep::default()),
            Step::Issue(proto::IssueStep {
                received_by: "Примеров".into(), paper_copy: false, party_id: 0
            }),
        ];
        for step in way.into_iter().take([7, 2, 7, 6, 1, 4, 7][place as usize]) {
            officer.step(&case, step).await.expect("a step");
        }
        officer.finish(&ticket, "1").await.expect("finished");
        let case = officer.case(&case).await.expect("a case");
        if case.state() == proto::CaseState::Issued {
            kiosk
                .call(receipts::rating(&case, [5 - visitor % 2, 5 - visitor % 3, 5, 4, 3 + visitor % 3], ""))
                .await
                .expect("marks");
        }
    }
    let other = cluster.desk("operator", &people::writer(0));
    for visitor in 100..104 {
        let case = other.call(desk::open(people::BUSY_OFFICE, visitor)).await.expect("a case").case_id;
        other.add(&case, "1").await.expect("a document");
        other.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    }
    for (ground, ago) in (1..=3).cycle().zip([0, 0, 1, 3, 3, 3, 4, 8, 9, 9, 15, 20]) {
        let complaint = proto::RecordComplaintRequest {
            office: office.into(),
            complainant: "Примеров".into(),
            ground,
            text: "Долго".into(),
            registered_on: (today - ago.days()).to_string(),
            ..Default::default()
        };
        officers[0].call(complaint).await.expect("a complaint");
    }
    let planned = |(service, _)| format!("{};{office};{service};6\n", today.strftime("%Y-%m"));
    let plan = SERVICES.map(planned).concat();
    for (kind, text) in
        [(proto::ReportSettingKind::Plan, plan), (proto::ReportSettingKind::Report, OWN.into())]
    {
        let request = proto::PutReportSettingRequest { kind: kind.into(), text, ..Default::default() };
        admin.call(request).await.expect("a file of the region");
    }
}

/// Drills down from a chart's bar to a table row, a measure and a case.
async fn down_to_a_case(browser: &Browser, home: &str) {
    browser.go(&format!("{home}/head/reports/cases")).await;
    browser.see("table.report tfoot", "Всего\t17\t8\t1\t1\t").await;
    browser.click(".lying li a").await;
    browser.see(".filters", "Услуга").await;
    browser.see("table.report tbody", "Липова Вера Примеровна\t5\t").await;
    browser.click("table.report tbody td a").await;
    browser.see("#counted", ": 5").await;
    browser.see(".filters", "Липова Вера Примеровна").await;
    check_page(browser, "facts").await;
    let number = browser.text("table.facts tbody th").await;
    browser.click("table.facts tbody a").await;
    browser.see_not("#counted").await;
    browser.see("h1", &number).await;

    // A cell of the week opens as well.
    browser.go(&format!("{home}/head/reports/load")).await;
    browser.click(".heat a").await;
    browser.see(".filters", "День недели").await;
    browser.see(".lying li", "").await;
}

/// Checks reports by day, including late corrections, and invalid periods.
async fn over_time(browser: &Browser, home: &str, today: Date) {
    let typed = |ago: i32| (today - ago.days()).strftime("%d.%m.%Y").to_string();
    browser.go(&format!("{home}/head/reports/complaints?by=day")).await;
    let from = async |text: &str| {
        browser.fill("from", text).await;
        browser.keys(key::ENTER).await;
    };
    from(&typed(27)).await;
    browser.see("#corrections", &format!("{} (1 запись)", typed(20))).await;
    browser.see("table.report tbody", &format!("{} *\t3\t", typed(3))).await;
    browser.until("a line", "return !!document.querySelector('.course path')", Vec::new()).await;
    check_page(browser, "days").await;
    from("01.01.2010").await;
    browser.see(".note", "1096").await;
    check_page(browser, "refused").await;
    from("вчера").await;
    browser.see(".note", "Введите даты").await;
    browser.go(&format!("{home}/head/reports/complaints?period=year&by=month")).await;
    check_page(browser, "months").await;
    browser.go(&format!("{home}/head/reports/cases?office={}", people::BUSY_OFFICE)).await;
    browser.see(".note", "офис").await;
    browser.see_not("table.report").await;

    browser.go(&format!("{home}/head/reports/plan?period=last-year&by=day")).await;
    browser.see(".nothing", "ничего нет").await;
    browser.go(&format!("{home}/head/reports/plan?period=month&by=day")).await;
    check_page(browser, "plan-days").await;
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    std::io::Write::write_all(&mut packed, &fetched(browser, "location.href").await).expect("memory");
    let bytes = packed.finish().expect("memory").len();
    println!("a month by days is {bytes} bytes on the line");
    assert!(bytes < BYTES_MAX);
}

/// Checks that early warnings appear on an open page and link to their cases.
async fn early_warnings(cluster: &Cluster, browser: &Browser, home: &str) {
    browser.go(&format!("{home}/head")).await;
    browser.see("#signs", "Новых проблем не ожидается").await;
    let (kiosk, officer) = (cluster.desk("kiosk", "hall-tikhaya"), cluster.officer());
    for visitor in 200..207 {
        kiosk.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.expect("a ticket");
        officer.open(visitor).await.expect("a draft");
    }
    let closing = proto::CloseWindowRequest {
        office: people::QUIET_OFFICE.into(),
        window: "1".into(),
        ..Default::default()
    };
    officer.call(closing).await.expect("closed");
    browser.see("#signs", "Очередь превысит норму").await;
    browser.see("#signs", "7 открытых черновиков").await;
    check_page(browser, "now").await;
    browser.press("открытых черновиков").await;
    browser.see("section.sign", "ни одно окно не работает").await;
    check_page(browser, "signs").await;
    browser.click("section.sign table a").await;
    browser.see_not("section.sign").await;
    browser.see("main", "Черновик").await;
}

/// Fetches a URL in the browser; `address` is a JavaScript expression.
async fn fetched(browser: &Browser, address: &str) -> Vec<u8> {
    let script = format!(
        "return fetch({address}).then((answer) => answer.ok && answer.arrayBuffer())
            .then((bytes) => bytes && btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join('')))"
    );
    let text = browser.client.execute(&script, Vec::new()).await.expect("a page");
    STANDARD.decode(text.as_str().unwrap_or_else(|| panic!("{address} was refused"))).expect("base64")
}

/// Parses the numbers of a table row as a page displays it.
fn numbers(row: &str) -> Vec<f64> {
    row.split('\t')
        .filter_map(|cell| cell.trim().replace(',', ".").replace('−', "-").replace('\u{a0}', "").parse().ok())
        .collect()
}

/// LibreOffice opens all files, CSV as it does with Russian settings. The last row of numbers in each is the page's total.
fn spreadsheets(folder: &Path, displayed: &[(String, Vec<f64>)]) {
    let files: Vec<_> =
        std::fs::read_dir(folder).expect("files").map(|entry| entry.expect("a file").path()).collect();
    let done = Command::new("soffice")
        .arg(format!("-env:UserInstallation=file://{}/profile", folder.display()))
        .args(["--headless", "--infilter=CSV:59,34,76,1,,1049", "--convert-to", "fods", "--outdir"])
        .arg(folder)
        .args(files)
        .output()
        .expect("soffice is missing: `make setup-test` installs it");
    assert!(done.status.success(), "{done:?}");
    for (name, totals) in displayed {
        let sheet = std::fs::read_to_string(folder.join(format!("{name}.fods")))
            .unwrap_or_else(|error| panic!("{name}: {error}: {done:?}"));
        assert!(!sheet.contains("table:formula"), "{name} has a formula");
        assert_eq!(sheet.contains(&format!("{FORMULA}</text:p>")), name.starts_with("requests"), "{name}");
        let row = sheet
            .split("<table:table-row")
            .find(|row| row.contains(">Итого<"))
            .unwrap_or_else(|| panic!("{name} has no total"));
        let attribute = |cell: &str, name: &str| {
            Some(cell.split_once(&format!("{name}=\""))?.1.split_once('"')?.0.to_owned())
        };
        let mut read: Vec<f64> = Vec::new();
        for cell in row.split("<table:table-cell").filter(|cell| cell.contains("office:value-type=\"float\""))
        {
            let times =
                attribute(cell, "number-columns-repeated").map_or(1, |times| times.parse().expect("a count"));
            read.extend(vec![
                attribute(cell, "office:value")
                    .expect("a value")
                    .parse::<f64>()
                    .expect("a number");
                times
            ]);
        }
        // Pages round numbers, and a file may have an extra column of corrections.
        let same = read.len() >= totals.len()
            && read.iter().zip(totals).all(|(read, displayed)| (read - displayed).abs() <= 0.5);
        assert!(same, "{name}: {read:?}, and the page has {totals:?}");
    }
}

/// A command of Chromium's own protocol.
#[derive(Debug)]
struct Emulate(&'static str, Value);

impl WebDriverCompatibleCommand for Emulate {
    fn endpoint(&self, base: &url::Url, session: Option<&str>) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/goog/cdp/execute", session.unwrap_or_default()))
    }

    fn method_and_body(&self, _: &url::Url) -> (http::Method, Option<String>) {
        (
            http::Method::POST,
            Some(json!({ "cmd": format!("Emulation.{}", self.0), "params": self.1 }).to_string()),
        )
    }
}

/// The page passes `axe-core` and needs no scrolling sideways: on a telephone in the dark, and at a desk in the light.
async fn check_page(browser: &Browser, name: &str) {
    let shots = std::env::var_os("OKNO_SHOTS");
    for (width, scheme) in [(375, "dark"), (1280, "light")] {
        let height = if shots.is_some() && width < 1_000 { 1_700 } else { 1_200 };
        let screen = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        let media = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
        for command in [Emulate("setDeviceMetricsOverride", screen), Emulate("setEmulatedMedia", media)] {
            browser.client.issue_cmd(command).await.expect("Chromium's own command");
        }
        if let Some(folder) = &shots {
            let picture = browser.client.screenshot().await.expect("a picture");
            std::fs::write(Path::new(folder).join(format!("reports-{name}-{width}.png")), picture)
                .expect("written");
        }
        let fits = "return [document.documentElement, document.querySelector('main')].every((part) => part.scrollWidth <= part.clientWidth)";
        let mut found = browser.violations().await;
        if browser.client.execute(fits, Vec::new()).await.expect("a page") != json!(true) {
            found.push("it is wider than the screen".to_owned());
        }
        for fault in found {
            println!("{name} at {width} pixels: {fault}");
            FAULTS.fetch_add(1, Ordering::Relaxed);
        }
    }
}
