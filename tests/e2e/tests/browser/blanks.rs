//! Official blanks: an editor places values on a PDF, and offices print on it, online and offline.

use super::{home, scans::choose};
use crate::support::sale::{self, CADASTRAL_NUMBER, FEE_KOPECKS, SALE};
use fantoccini::{
    Locator,
    actions::{InputSource, MOUSE_BUTTON_LEFT, MouseActions, PointerAction},
};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    desk::Desk,
    eventually,
    office::{self, OfficeServer, Setup},
    people,
};
use serde_json::json;
use std::{
    io::Write,
    path::Path,
    process::{Command, Stdio},
};

const EDITOR: &str = "metodova";
/// A fillable blank, whose first field is the surname.
const BLANK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../node/scans/tests/data/blank.pdf");
const F7: char = '\u{E037}';

async fn choose_source(browser: &Browser, key: &str) {
    let script = "const list = document.querySelector('#source');
        list.value = arguments[0];
        return list.value === arguments[0]";
    browser.until(key, script, vec![json!(key)]).await;
}

/// Drags the mouse over an empty part of the blank's page.
async fn drag(browser: &Browser) {
    let centre = "document.querySelector('#blank-page').scrollIntoView({ block: 'center' })";
    browser.client.execute(centre, Vec::new()).await.unwrap();
    let element = browser.client.find(Locator::Css("#blank-page")).await.unwrap();
    let moves = [
        PointerAction::MoveToElement { element: element.clone(), duration: None, x: -150.0, y: 0.0 },
        PointerAction::Down { button: MOUSE_BUTTON_LEFT },
        PointerAction::MoveToElement { element, duration: None, x: 150.0, y: 30.0 },
        PointerAction::Up { button: MOUSE_BUTTON_LEFT },
    ];
    let mouse = moves.into_iter().fold(MouseActions::new("mouse".to_owned()), InputSource::then);
    browser.client.perform_actions(mouse).await.unwrap();
}

async fn accepted(officer: &Desk) -> String {
    let case = officer.call(sale::open(&sale::typed("54,3"), 1)).await.unwrap().case_id;
    officer.step(&case, Step::Accept(Default::default())).await.unwrap();
    eventually("the case has a number", PATIENCE, async || {
        (!officer.case(&case).await.unwrap().number.is_empty()).then_some(()).ok_or("not yet")
    })
    .await;
    case
}

async fn application(officer: &Desk, case: &str) -> proto::PrintCaseFormResponse {
    let request = proto::PrintCaseFormRequest {
        case_id: case.into(),
        form: "application".into(),
        official_blank: true,
        ..Default::default()
    };
    officer.call(request).await.unwrap()
}

/// Returns the text of each page of a printed blank, as poppler reads it.
async fn pages(officer: &Desk, print: &proto::CasePrint) -> Vec<String> {
    let (_, pdf) = officer.client.download_file(&print.filled_blank).await.unwrap();
    let mut reader = Command::new("pdftotext")
        .args(["-", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    reader.stdin.take().unwrap().write_all(&pdf).unwrap();
    let text = String::from_utf8(reader.wait_with_output().unwrap().stdout).unwrap();
    text.split_terminator('\u{c}').map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_editor_places_values_on_a_blank_and_offices_print_on_it() {
    let (cluster, time) = office::cluster(1).await;
    let (admin, centre, home) = (cluster.admin(), cluster.officer(), home(&cluster, 1));
    sale::publish_sale(&admin, FEE_KOPECKS, &[]).await;
    let before = accepted(&centre).await;
    accounts::hire(&cluster, EDITOR, "Методова Проба Примеровна", "editor").await;
    accounts::open(&cluster, people::HEAD).await;

    let editor = Browser::open().await;
    editor.sign_in(&home, EDITOR).await;
    editor.go(&format!("{home}/services/{SALE}/blank")).await;
    choose(&editor, "#pdf", &[Path::new(BLANK).canonicalize().unwrap()]).await;
    editor.click("#blank-upload button").await;
    editor.see("#places", "surname").await;
    editor.click("[value='edit:0']").await;
    editor.see("#blank-editor h2", "Поле № 1").await;
    choose_source(&editor, "roles.buyer.0.surname").await;
    editor.fill("font", "крупный").await;
    editor.keys(key::ENTER).await;
    editor.see(".wrong", "Нужно число").await;
    editor.fill("font", "11,5").await;
    editor.keys(key::ENTER).await;
    editor.see("#places", "Покупатель: Фамилия").await;
    drag(&editor).await;
    choose_source(&editor, "answers.flat.number").await;
    editor.press("Показать на примере").await;
    editor.see("#blank-preview img", "").await;
    editor.is_accessible().await;
    editor.press("Сохранить бланк").await;
    editor.see("#blank-versions", "Версия 1").await;
    let get = proto::GetBlankRequest { read: None, service: SALE.into(), version: None };
    assert_eq!(centre.call(get.clone()).await.unwrap_err().reason(), "ACCESS_DENIED");
    let blank = admin.call(get).await.unwrap().blank.unwrap();

    // One key prints the receipt, the blank with its continuation sheet, and a consent for each party.
    let case = accepted(&centre).await;
    let clerk = Browser::open().await;
    clerk.sign_in(&home, people::HEAD).await;
    clerk.go(&format!("{home}/cases/{case}/receipt")).await;
    clerk.see("#print-all", "F7").await;
    clerk.count_prints().await;
    clerk.keys(F7).await;
    clerk.has_printed(1).await;
    clerk.see("img.official-2", "").await;
    let paper = clerk.printed_text().await;
    assert_eq!(
        (paper.matches("Документы сдал(а)").count(), paper.matches("Субъект данных").count()),
        (3 * 2, 2),
        "each of two parties and the centre get a receipt: {paper}"
    );
    let prints =
        centre.call(proto::ListPrintsRequest { read: None, case_id: case.clone() }).await.unwrap().prints;
    let printed = pages(&centre, prints.iter().find(|print| print.form == "application").unwrap()).await;
    assert!(printed[0].contains("Покупателева") && printed[0].contains(CADASTRAL_NUMBER), "{printed:?}");
    assert!(printed[1].contains("Посетителев") && printed[1].contains("54,3"), "{printed:?}");

    // A released caller, and a case from before the blank, get the plain application.
    assert!(sale::printed(&centre, &case, "application").await.sheet.contains(CADASTRAL_NUMBER));
    assert!(application(&centre, &before).await.sheet.contains(CADASTRAL_NUMBER));
    let fee = proto::PrintCaseFormRequest { case_id: case.clone(), form: "fee".into(), ..Default::default() };
    assert_eq!(centre.call(fee).await.unwrap_err().reason(), "FORM_NOT_DUE", "it has no bank details");

    // A new version does not apply to an accepted case.
    let places = blank.places.iter().filter(|place| place.source != "answers.flat.number").cloned().collect();
    let blank = Some(proto::Blank { places, ..blank });
    assert_eq!(
        admin
            .call(proto::PutBlankRequest { service: SALE.into(), blank, ..Default::default() })
            .await
            .unwrap()
            .version,
        2
    );
    assert_eq!(application(&centre, &case).await.print.unwrap().version, 1);

    // An office server downloads the version in force, and says so when a case needs an older one.
    let account = office::officer(&cluster).await;
    let server = OfficeServer::start(&cluster, Setup { time: Some(time), ..Setup::default() }).await;
    let officer = server.sign_in(&account).await.unwrap();
    server.settled().await;
    eventually("the office has the blank", PATIENCE, async || {
        server.log().contains("a blank is downloaded").then_some(()).ok_or("not yet")
    })
    .await;
    server.link.cut();
    server.wait("alone").await;
    let offline = application(&officer, &accepted(&officer).await).await.print.unwrap();
    let printed = pages(&officer, &offline).await;
    assert!(printed[0].contains("Покупателева") && printed[1].contains(CADASTRAL_NUMBER), "{printed:?}");
    let older = application(&officer, &case).await;
    assert!(older.blank_missing && older.sheet.contains(CADASTRAL_NUMBER));
    server.link.restore();
    eventually("the cluster has the filled blank", PATIENCE, async || {
        centre.client.download_file(&offline.filled_blank).await
    })
    .await;
}
