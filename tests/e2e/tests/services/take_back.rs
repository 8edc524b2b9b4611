//! A wrong import is taken back or replaced, except where somebody has worked; a wrong calendar is not loaded.

use super::migration::{oknoctl, warnings};
use okno_client::v1;
use okno_e2e::{
    calendars::day,
    cluster::Cluster,
    people::{OFFICER, QUIET_OFFICE, SERVICE},
    queue,
};
use serde_json::{Value, json};

struct Region(Cluster);

impl Region {
    async fn start() -> Self {
        let cluster = Cluster::start(1).await;
        queue::wait_level(&cluster).await;
        Self(cluster)
    }

    /// Runs a command in which `F` stands for a file with this text.
    fn run(&self, line: &str, text: &str, code: i32) -> Value {
        let name = if line.contains("load") { "file.toml" } else { "file.csv" };
        std::fs::write(self.0.scratch().join(name), text).unwrap();
        oknoctl(&self.0, &line.replace(" F", &format!(" {name}")), code)
    }

    fn exported(&self, table: &str) -> String {
        let path = self.0.scratch().join("export.csv");
        drop(std::fs::remove_file(&path));
        oknoctl(&self.0, &format!("export {table} export.csv"), 0);
        std::fs::read_to_string(path).unwrap()
    }
}

#[tokio::test]
async fn cases_are_taken_back_and_replaced_until_somebody_works_on_them() {
    let region = Region::start().await;
    let table = |name: &str| {
        let row = |n| {
            format!(
                "П-{n};{QUIET_OFFICE};{SERVICE};{};принято;{};{name};Примерова Анна;Пробная Вера\n",
                day(-5),
                day(9)
            )
        };
        format!(
            "Номер дела;Офис;Услуга;Дата приёма;Состояние;Срок;Заявитель;Представитель;Другие заявители\n{}",
            [1, 2, 3].map(row).concat()
        )
    };
    let (wrong, right) = (table("Ошибкин Оператор"), table("Образцов Иван"));
    assert_eq!(region.run("import cases F", &wrong, 0)["new"], 3);
    let show = |number: &str| oknoctl(&region.0, &format!("case show {number}"), 0)["case"].take();
    let [first, worked] = ["П-1", "П-2"].map(show);
    assert_eq!(first["applicants"][0]["authorised_representative"]["name"]["last_name"], "Примерова");
    assert_eq!(first["applicants"][1]["person"]["name"]["last_name"], "Пробная");
    let officer = region.0.officer();
    officer.add(worked["case_id"].as_str().unwrap(), "паспорт").await.unwrap();
    let row = v1::CaseRow { office: QUIET_OFFICE.into(), old_number: "П-1".into(), ..Default::default() };
    let request = v1::TakeBackImportRequest {
        row: Some(v1::take_back_import_request::Row::OpenCase(row)),
        ..Default::default()
    };
    assert_eq!(officer.call(request).await.unwrap_err().reason(), "ACCESS_DENIED");

    assert_eq!(region.run("import cases F --replace", &wrong, 0)["unchanged"], 3);
    let invalid = right.replace(&day(-5).to_string(), &day(2).to_string());
    assert_eq!(region.run("import cases F --replace", &invalid, 1)["rejected"], 3);
    let strangers = right.replace(&day(-5).to_string(), &day(-4).to_string());
    assert_eq!(region.run("import cases F --undo", &strangers, 1)["undone"], 0);
    for (flags, undone) in [("--undo --dry-run", 2), ("--undo", 2), ("--undo", 0)] {
        let report = region.run(&format!("import cases F {flags}"), &wrong, 1);
        assert_eq!([&report["undone"], &report["rejected"]], [undone, 1], "{flags}: {report}");
    }
    assert_eq!(region.exported("cases").matches("Ошибкин").count(), 1);
    let history = v1::GetCaseHistoryRequest {
        case_id: first["case_id"].as_str().unwrap().into(),
        ..Default::default()
    };
    assert_eq!(officer.call(history).await.unwrap_err().reason(), "RECORD_ERASED");

    assert_eq!(region.run("import cases F", &wrong, 0)["new"], 2);
    let report = region.run("import cases F --replace", &right, 1);
    assert_eq!([&report["changed"], &report["rejected"]], [2, 1], "{report}");
    assert_eq!(region.run("import cases F", &region.exported("cases"), 0)["unchanged"], 3);

    // A person's own erasure still lasts.
    let record = format!("case/{}", show("П-1")["case_id"].as_str().unwrap());
    region
        .0
        .admin()
        .call(v1::EraseRecordRequest { record, reason: "1".into(), confirm_open: true, ..Default::default() })
        .await
        .unwrap();
    assert_eq!(region.run("import cases F", &right, 0)["new"], 0);
    assert_eq!(region.exported("cases").matches("Образцов Иван").count(), 1);

    let complaint = v1::RecordComplaintRequest {
        office: QUIET_OFFICE.into(),
        complainant: "Образцов".into(),
        ground: 1,
        text: "Долго".into(),
        case: show("П-3")["number"].as_str().unwrap().into(),
        ..Default::default()
    };
    officer.call(complaint).await.unwrap();
    assert_eq!(region.run("import cases F --undo", &right, 1)["undone"], 0, "a complaint names the case");
}

#[tokio::test]
async fn offices_staff_bookings_and_services_return_to_what_they_were() {
    let region = Region::start().await;
    let booking = |time: &str| {
        format!("Офис;Дата;Время;Код записи;ФИО\n{QUIET_OFFICE};{};{time};052916;Ошибкин", day(40))
    };
    for (table, text, count) in [
        ("offices", format!("Код;Название;Пояс;Телефон\nnew;Новый;МСК;122\n{QUIET_OFFICE};Чужое имя;;"), 2),
        (
            "staff",
            format!(
                "Логин;ФИО;Роль;Офис\nnovikova;Новикова Анна;специалист;{QUIET_OFFICE}\n{OFFICER};Чужое Имя;специалист;"
            ),
            2,
        ),
        ("bookings", booking("10:07"), 1),
    ] {
        let before = region.exported(table);
        assert_eq!(
            region.run(&format!("import {table} F --undo"), &before, 0)["undone"],
            0,
            "no import made these"
        );
        for _ in 0..2 {
            region.run(&format!("import {table} F"), &text, 0);
            assert_ne!(region.exported(table), before);
            for undone in [count, 0] {
                assert_eq!(
                    region.run(&format!("import {table} F --undo"), &text, 0)["undone"],
                    undone,
                    "{table}"
                );
            }
            assert_eq!(region.exported(table), before);
        }
    }
    region.run("import bookings F", &booking("10:07"), 0);
    assert_eq!(region.run("import bookings F --replace", &booking("11:07"), 0)["changed"], 1);
    assert!(region.exported("bookings").contains("11:07"));
    assert_eq!(
        region.run("import bookings F --undo", &booking("12:07").replace("Ошибкин", "Другой"), 1)["undone"],
        0
    );
    for (time, flag, fate) in [("13:07", "", "new"), ("14:07", " --replace", "changed")] {
        assert_eq!(
            region.run(&format!("import bookings F{flag}"), &booking(time).replace("052916", "П-1"), 0)[fate],
            1
        );
    }
    let staff = format!("Логин;ФИО;Роль;Офис\nnovikova;Новикова Анна;специалист;{QUIET_OFFICE}");
    region.run("import staff F", &staff, 0);
    assert_eq!(region.run("import staff F --undo", &staff.replace("Анна", "Вера"), 1)["undone"], 0);
    let case = format!(
        "Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель;Сотрудник\nA-1;{QUIET_OFFICE};{SERVICE};{};принято;Образцов Иван;novikova",
        day(-1)
    );
    region.run("import cases F", &case, 0);
    oknoctl(&region.0, "case show A-1", 0);
    assert_eq!(region.run("import staff F --undo", &staff, 1)["undone"], 0);
    region.run("import cases F --undo", &case, 0);
    assert_eq!(
        region.run(
            "import staff F --undo --dry-run",
            &format!("{staff}\n{}", staff.lines().last().unwrap()),
            0
        )["undone"],
        1
    );
    oknoctl(&region.0, "account add novikova", 0);
    assert_eq!(region.run("import staff F --undo", &staff, 1)["rejected"], 1);

    let service = |code: &str| oknoctl(&region.0, &format!("catalogue show {code}"), 0)["service"].take();
    let (shipped, list) =
        (service(SERVICE), format!("Код;Услуга;Срок;Плата\nnew;Справка;1;500\n{SERVICE};Чужое название;1;"));
    region.run("catalogue import F --authority fns", &list, 0);
    assert_eq!(
        region.run("catalogue import F --authority fns --undo", &list, 0)["changed"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    let restored = service(SERVICE);
    assert_eq!(
        [&restored["name"], &restored["execution"], &service("new")["active"]],
        [&shipped["name"], &shipped["execution"], &json!(false)]
    );
    for (flag, days) in [("", 30), (" --replace", 20)] {
        region.run(
            &format!("catalogue import F --authority fns{flag}"),
            &format!("Код;Услуга;Срок\nnew;Справка;{days}"),
            0,
        );
        let new = service("new");
        assert_eq!(
            [&new["active"], &new["execution"]["days"], &new["fee"]],
            [&json!(true), &json!(days), &Value::Null]
        );
    }
}

#[tokio::test]
async fn a_calendar_is_checked_alike_with_and_without_a_dry_run() {
    let region = Region::start().await;
    let (officer, year) = (region.0.officer(), day(0).year());
    let case = officer.open(1).await.unwrap();
    officer.step(&case, v1::advance_case_request::Step::Accept(Default::default())).await.unwrap();
    let deadline: jiff::civil::Date =
        officer.case(&case).await.unwrap().deadline.unwrap().date.parse().unwrap();
    let calendar = |year: i16, region: &str, holiday: String| {
        let source = "source = { act = 'Проба', checked = 2026-12-01, against = 'проба', verified = false }";
        format!(
            "[[calendar]]\nyear = {year}\nregion = '{region}'\nholidays = [{{ date = {holiday}, name = 'П' }}]\n{source}\n"
        )
    };
    let plain = |year: i16, region: &str| calendar(year, region, format!("{year}-05-11"));
    let load = |flags: &str, text: &str, code| {
        region.run(&format!("catalogue load F{flags}"), &format!("format = 1\n{text}"), code)
    };
    let version = load("", &plain(year, "2"), 0)["version"].take();
    let wrong_year = calendar(year + 1, "42", format!("{year}-05-11"));
    for (text, flags) in [(plain(year, ""), " --yes"), (wrong_year, " --yes"), (plain(year + 1, "42"), "")] {
        load(&format!("{flags} --dry-run"), &text, 1);
        load(flags, &text, 1);
    }
    let files =
        |text: String| vec![v1::CatalogueFile { path: "a.toml".into(), text: format!("format = 1\n{text}") }];
    let unasked = v1::LoadCatalogueRequest { files: files(plain(year + 1, "42")), ..Default::default() };
    assert_eq!(region.0.admin().call(unasked).await.unwrap_err().reason(), "CALENDAR_UNCONFIRMED");
    let checked = region
        .0
        .admin()
        .call(v1::CheckCatalogueRequest { read: None, files: files(plain(year + 1, "2")) })
        .await
        .unwrap();
    assert!(checked.warnings[0].contains("«2»"), "{checked:?}");
    assert_eq!(load("", &plain(year, "2"), 0)["version"], version);

    let other = if deadline.year() == year { year + 1 } else { year };
    let moving = calendar(deadline.year(), "42", deadline.to_string())
        + &calendar(other, "42", format!("{other}-01-01"));
    assert_eq!(load(" --dry-run", &moving, 0)["deadlines_moved"], 1);
}

#[tokio::test]
async fn a_replaced_row_does_not_escape_a_persons_erasure() {
    let region = Region::start().await;
    let snils = okno_e2e::people::snils(1).replace(' ', "");
    let table = |days| {
        format!(
            "Номер дела;Офис;Услуга;Дата приёма;Состояние;Срок;Заявитель;СНИЛС\nП-1;{QUIET_OFFICE};{SERVICE};{};принято;{};Образцов Иван;{snils}",
            day(-5),
            day(days)
        )
    };
    region.run("import cases F", &table(9), 0);
    let first = oknoctl(&region.0, "case show П-1", 0)["case"]["case_id"].take();
    assert_eq!(region.run("import cases F --replace", &table(10), 0)["changed"], 1);
    let added = oknoctl(&region.0, &format!("privacy request add erasure --person {snils} --reference 1"), 0);
    let number = added["request"]["number"].as_str().unwrap();
    for flag in ["--replace", "--undo"] {
        let report = region.run(&format!("import cases F {flag}"), &table(11), 1);
        assert_eq!(report["rejected"], 1, "{report}");
    }
    let case_id = oknoctl(&region.0, "case show П-1", 0)["case"]["case_id"].as_str().unwrap().into();
    let head = region.0.desk_with(&okno_e2e::channel::issue(&region.0, "operator", okno_e2e::people::HEAD));
    head.call(v1::AnnulCaseRequest { meta: None, case_id, reason: "Не тот срок".into() }).await.unwrap();
    assert_eq!(region.run("import cases F", &table(11), 1)["rejected"], 1);
    assert_eq!(region.run("import cases F", &table(10).replace("П-1", "П-2"), 1)["rejected"], 1);
    // An earlier release may have left a request that names the replaced case.
    let stale = v1::EraseRecordRequest {
        record: format!("case/{}", first.as_str().unwrap()),
        reason: "1".into(),
        ..Default::default()
    };
    assert_eq!(region.0.admin().call(stale).await.unwrap_err().reason(), "FIELD_INVALID");
    oknoctl(&region.0, &format!("privacy request erase {number} --yes"), 0);
    assert!(!region.exported("cases").contains("Образцов"));
}

#[tokio::test]
async fn the_privacy_search_offers_a_namesake_unless_a_valid_snils_tells_them_apart() {
    let region = Region::start().await;
    let rows = ["11223344595", "11223344599", "12345678964"].map(|snils| {
        format!("П-{snils};{QUIET_OFFICE};{SERVICE};{};принято;Образцов Иван;{snils}\n", day(-5))
    });
    region.run(
        "import cases F",
        &format!("Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель;СНИЛС\n{}", rows.concat()),
        0,
    );
    let found = oknoctl(&region.0, "privacy find 11223344595", 0);
    let doubts = found["records"].as_array().unwrap().iter().map(|one| one["doubtful"] == true);
    assert_eq!(Vec::from_iter(doubts), [false, true], "{found}");

    // A namesake's case survives a replacement that the open request stops.
    oknoctl(&region.0, "privacy request add erasure --person 11223344595 --reference 1 --yes", 0);
    let row = rows[2].replace(&day(-5).to_string(), &day(-4).to_string());
    let table = format!("Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель;СНИЛС\n{row}");
    assert_eq!(region.run("import cases F --replace", &table, 1)["rejected"], 1);
    assert!(region.exported("cases").contains("П-12345678964"));
}

#[tokio::test]
async fn a_privacy_request_that_cannot_hold_all_records_says_so() {
    let region = Region::start().await;
    let row = |n| format!("П-{n};{QUIET_OFFICE};{SERVICE};{};принято;Образцов Иван;11223344595\n", day(-5));
    let rows = String::from_iter((0..201).map(row));
    region.run(
        "import cases F",
        &format!("Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель;СНИЛС\n{rows}"),
        0,
    );
    let added = oknoctl(&region.0, "privacy request add access --person 11223344595 --reference 1 --yes", 0);
    let number = added["request"]["number"].as_str().unwrap();
    for command in ["show", "close --answer 1 --refused --yes"] {
        let text = warnings(&region.0, &format!("privacy request {command} {number}"));
        assert!(text.contains("THE PERSON MAY HAVE MORE"), "{command}: {text}");
    }
}
