//! An administrator imports open cases in the browser, and an officer finds one by its old number.

use super::{centre, home, scans::choose};
use okno_e2e::{
    accounts,
    browser::Browser,
    people::{OFFICER, QUIET_OFFICE, SERVICE},
    queue,
};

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

    let (browser, home) = (Browser::open().await, home(&cluster, 1));
    browser.sign_in(&home, "perenos").await;
    browser.menu("/migration").await;
    browser.see("h1", "Перенос данных").await;
    browser.is_accessible().await;
    browser.choose("table", "cases").await;
    choose(&browser, "#file", std::slice::from_ref(&file)).await;
    browser.click("#import button").await;
    browser.see("#errors", "строка 3: Услуга «<b>Полёт</b>»: нет в каталоге").await;
    browser.is_accessible().await;
    browser.click("#confirm").await;
    browser.see("h1", "Перенос выполнен").await;
    browser.see("#summary", "новые: 1, уже есть: 0, с ошибками: 1").await;

    let officer = Browser::open().await;
    officer.sign_in(&home, OFFICER).await;
    officer.go(&format!("{home}/cases")).await;
    officer.fill("find", "мфц-12/26").await;
    officer.click("form.find button").await;
    officer.see("#old-number", "МФЦ-12/26").await;
    officer.see("#history", "Перенесено из прежней системы").await;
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

    let (browser, home) = (Browser::open().await, home(&cluster, 1));
    browser.sign_in(&home, "perenos").await;
    browser.menu("/migration").await;
    browser.choose("table", "cases").await;
    choose(&browser, "#file", std::slice::from_ref(&file)).await;
    browser.click("#import button").await;
    browser.see("h1", "Нужны соответствия").await;
    browser.see("#mapping-form", "лишь похож").await;
    browser.is_accessible().await;
    browser.choose("column-0", "Номер дела").await;
    browser.choose("column-4", "Состояние").await;
    browser.click("#remap").await;
    browser.see("#errors", "Состояние «В работе»").await;
    browser.fill("value-0", "в ведомстве").await;
    browser.click("#remap").await;
    browser.see("#preview", "Ошибкина Анна").await;
    browser.is_accessible().await;
    for (button, title) in [
        ("#confirm", "Перенос выполнен"),
        ("#reverse", "Файл проверен"),
        ("#confirm", "Отмена выполнена"),
        ("#reverse", "Файл проверен"),
    ] {
        browser.click(button).await;
        browser.see("h1", title).await;
    }
    browser.choose("column-6", "Заявитель").await;
    browser.choose("column-7", "-").await;
    browser.click("#remap").await;
    browser.see("#preview", "Пробный Пётр").await;
    browser.click("#confirm").await;
    browser.see("h1", "Перенос выполнен").await;
    let case = crate::services::migration::oknoctl(&cluster, "case show Ш-1", 0)["case"].take();
    assert_eq!(
        [&case["applicants"][0]["person"]["name"]["last_name"], &case["state"]],
        ["Пробный", "CASE_STATE_AT_AUTHORITY"]
    );
}
