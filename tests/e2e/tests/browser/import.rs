//! A service editor imports a list in the browser, and `oknoctl` then finds nothing to change.

use super::{centre, home, scans::choose};
use okno_e2e::{
    accounts,
    browser::Browser,
    cluster::{bare, sibling},
    queue,
};
use serde_json::{Value, json};

const LIST: &str = "Услуги города Образцова;;;\n\
                    Код;Наименование услуги;Ведомство;Срок\n\
                    town.copy;Выдача <b>копии</b> решения;Городской архив;5 рабочих дней\n\
                    town.permit;Выдача разрешения;Городской архив;\n\
                    town.lost;;Городской архив;10\n\
                    Итого: 3;;;\n";

#[tokio::test]
async fn an_editor_imports_a_list_after_reading_the_report() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, "metodist", "Образцова Мария Примеровна", "editor").await;
    let list = cluster.scratch().join("services.csv");
    std::fs::write(&list, LIST).unwrap();
    let oknoctl = |arguments: &[&str]| {
        let mut command = bare(&sibling("oknoctl"));
        command.args(["-o", "json", "--config"]).arg(&cluster.file.context).arg("catalogue").args(arguments);
        let output = command.output().expect("oknoctl can be started");
        (output.status.code(), serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default())
    };

    let (browser, home) = (Browser::open().await, home(&cluster, 1));
    browser.sign_in(&home, "metodist").await;
    browser.go(&format!("{home}/services/import")).await;
    browser.is_accessible().await;
    choose(&browser, "#source", std::slice::from_ref(&list)).await;
    browser.fill("term", "скоро").await;
    browser.click("#import button").await;
    browser.see("#import", "нужен один срок").await;
    browser.fill("term", "10 рабочих").await;
    browser.click("#import button").await;
    browser.see("#summary", "Услуг новых: 2").await;
    browser.see("#not_taken", "services.csv, строка 5").await;
    browser.is_accessible().await;
    assert_eq!(oknoctl(&["show", "town.permit"]).0, Some(1), "the check writes nothing");

    browser.click("#confirm").await;
    browser.see("h1", "Импорт выполнен").await;
    let (_, shown) = oknoctl(&["show", "town.permit"]);
    assert_eq!(shown["service"]["execution"]["days"], 10);
    assert_eq!(shown["service"]["term_verified"], false);
    let (code, again) = oknoctl(&["import", list.to_str().unwrap()]);
    assert_eq!((code, &again["unchanged"]), (Some(1), &json!(["town.copy", "town.permit"])), "{again}");
}
