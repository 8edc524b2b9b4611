//! A service editor imports a list on the pages, and `oknoctl` then finds nothing to change.

use super::{attach, centre};
use okno_e2e::{
    accounts,
    cluster::{bare, sibling},
    pages::Tab,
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

    let tab = Tab::open(&cluster, 1);
    tab.sign_in("metodist").await;
    tab.go("/services/import").await;
    tab.is_accessible().await;
    attach(&tab, "#source", &list);
    tab.fill("term", "скоро");
    tab.click("#import button").await;
    tab.see_wrong("нужен один срок");
    tab.back();
    tab.fill("term", "10 рабочих");
    tab.click("#import button").await;
    tab.see("#summary", "Услуг новых: 2");
    tab.see("#not_taken", "services.csv, строка 5");
    tab.is_accessible().await;
    assert_eq!(oknoctl(&["show", "town.permit"]).0, Some(1), "the check writes nothing");

    tab.click("#confirm").await;
    tab.see("h1", "Импорт выполнен");
    let (_, shown) = oknoctl(&["show", "town.permit"]);
    assert_eq!(shown["service"]["execution"]["days"], 10);
    assert_eq!(shown["service"]["term_verified"], false);
    let (code, again) = oknoctl(&["import", list.to_str().unwrap()]);
    assert_eq!((code, &again["unchanged"]), (Some(1), &json!(["town.copy", "town.permit"])), "{again}");
}
