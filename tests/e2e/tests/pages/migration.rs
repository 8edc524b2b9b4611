//! An administrator imports open cases on the pages, and an officer finds one by its old number.

use super::{attach, centre};
use okno_e2e::{
    accounts,
    pages::Tab,
    people::{OFFICER, QUIET_OFFICE, SERVICE},
    queue,
};

/// Clicks a button, and waits for the end of the work that it starts.
async fn run(tab: &Tab, button: &str) {
    tab.click(button).await;
    tab.reload_until("main:not(:has(#progress))", "").await;
}

#[tokio::test]
async fn an_imported_case_is_found_by_its_old_number() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, "perenos", "Образцова Мария Примеровна", "administrator").await;
    let file = cluster.scratch().join("дела.csv");
    let table = format!(
        "Рег. номер;Статус;Офис;Услуга;Дата регистрации;Срок;ФИО\n\
         МФЦ-12/26;Готово к выдаче;{QUIET_OFFICE};{SERVICE};12.01.2026;26.01.2026;Пробный Пётр Примерович\n\
         МФЦ-13/26;Принято;{QUIET_OFFICE};<b>Полёт</b>;12.01.2026;26.01.2026;Пробная Анна Примеровна\n"
    );
    std::fs::write(&file, table).unwrap();

    let tab = Tab::open(&cluster, 1);
    tab.sign_in("perenos").await;
    tab.menu("/migration").await;
    tab.see("h1", "Перенос данных");
    tab.is_accessible().await;
    tab.choose("table", "cases");
    attach(&tab, "#file", &file);
    run(&tab, "#import button").await;
    tab.see("#errors", "строка 3: Услуга «<b>Полёт</b>»: нет в каталоге");
    tab.is_accessible().await;
    run(&tab, "#confirm").await;
    tab.see("h1", "Перенос выполнен");
    tab.see("#summary", "новые: 1, уже есть: 0, с ошибками: 1");

    let officer = Tab::open(&cluster, 1);
    officer.sign_in(OFFICER).await;
    officer.go("/cases").await;
    officer.fill("find", "мфц-12/26");
    officer.click("form.find button").await;
    officer.see("#old-number", "МФЦ-12/26");
    officer.see("#history", "Перенесено из прежней системы");
    officer.is_accessible().await;
}

#[tokio::test]
async fn an_unfamiliar_table_is_mapped_imported_taken_back_and_imported_again() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, "perenos", "Образцова Мария Примеровна", "administrator").await;
    let file = cluster.scratch().join("выгрузка.csv");
    let row =
        format!("Ш-1;{QUIET_OFFICE};{SERVICE};12.01.2026;В работе;26.01.2026;Пробный Пётр;Ошибкина Анна");
    std::fs::write(
        &file,
        format!("Шифр;Офис;Услуга;Дата приёма;Фаза;Срок;Кто пришёл;ФИО дежурного\n{row}\n"),
    )
    .unwrap();

    let tab = Tab::open(&cluster, 1);
    tab.sign_in("perenos").await;
    tab.menu("/migration").await;
    tab.choose("table", "cases");
    attach(&tab, "#file", &file);
    run(&tab, "#import button").await;
    tab.see("h1", "Нужны соответствия");
    tab.see("#mapping-form", "лишь похож");
    tab.is_accessible().await;
    tab.choose("column-0", "Номер дела");
    tab.choose("column-4", "Состояние");
    run(&tab, "#remap").await;
    tab.see("#errors", "Состояние «В работе»");
    tab.fill("value-0", "в ведомстве");
    run(&tab, "#remap").await;
    tab.see("#preview", "Ошибкина Анна");
    tab.is_accessible().await;
    for (button, title) in [
        ("#confirm", "Перенос выполнен"),
        ("#reverse", "Файл проверен"),
        ("#confirm", "Отмена выполнена"),
        ("#reverse", "Файл проверен"),
    ] {
        run(&tab, button).await;
        tab.see("h1", title);
    }
    tab.choose("column-6", "Заявитель");
    tab.choose("column-7", "-");
    run(&tab, "#remap").await;
    tab.see("#preview", "Пробный Пётр");
    run(&tab, "#confirm").await;
    tab.see("h1", "Перенос выполнен");
    let case = crate::services::migration::oknoctl(&cluster, "case show Ш-1", 0)["case"].take();
    assert_eq!(
        [&case["applicants"][0]["person"]["name"]["last_name"], &case["state"]],
        ["Пробный", "CASE_STATE_AT_AUTHORITY"]
    );
}
