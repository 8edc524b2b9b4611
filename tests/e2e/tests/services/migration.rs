//! A region moves in with `oknoctl import`, survives an interruption, and reads its own export back.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    eventually,
    people::{QUIET_OFFICE, SERVICE},
    queue,
};
use serde_json::Value;
use std::process::Command;

const CASES: u64 = 500;

fn command(cluster: &Cluster, line: &str) -> Command {
    let mut command = bare(&sibling("oknoctl"));
    command
        .current_dir(cluster.scratch())
        .args(["-o", "json", "--config"])
        .arg(&cluster.file.context)
        .args(line.split(' '));
    command
}

pub fn oknoctl(cluster: &Cluster, line: &str, code: i32) -> Value {
    let output = command(cluster, line).output().expect("oknoctl can be started");
    let [printed, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert_eq!(output.status.code(), Some(code), "{line}: {errors} {printed}");
    serde_json::from_str(&printed).unwrap_or_default()
}

/// Runs a command that succeeds, and returns its standard error.
pub fn warnings(cluster: &Cluster, line: &str) -> String {
    let output = command(cluster, line).output().expect("oknoctl can be started");
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

fn counts(report: &Value) -> [u64; 3] {
    ["new", "unchanged", "rejected"].map(|name| report[name].as_u64().unwrap())
}

#[tokio::test]
async fn a_region_moves_in_once_and_its_export_is_read_back() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let day = okno_e2e::calendars::day;
    let save = |name: &str, text: &str| std::fs::write(cluster.scratch().join(name), text).unwrap();
    let booking = format!("Офис;Дата;Время;Код записи\nНовый офис;{};10:07;052916", day(40));
    for (table, text) in [
        ("offices", "Название;Код;Часовой пояс;Телефон\nНовый офис;new;МСК+4;8 900 000-00-00"),
        ("staff", "ФИО;Логин;Роль;Должность;Офис\nНовикова Анна;novikova;специалист;юрист;Новый офис"),
        ("bookings", booking.as_str()),
    ] {
        save("table.csv", text);
        for (flag, expected) in [(" --dry-run", [1, 0, 0]), ("", [1, 0, 0]), ("", [0, 1, 0])] {
            assert_eq!(
                counts(&oknoctl(&cluster, &format!("import {table} table.csv{flag}"), 0)),
                expected,
                "{table}"
            );
        }
    }

    let row = |n, accepted| {
        format!("МФЦ-{n}/26;{QUIET_OFFICE};{SERVICE};{};в ведомстве;{};Пробный Пётр\n", day(accepted), day(9))
    };
    let rows: String = (1..=CASES).map(|n| row(n, -5)).collect();
    save(
        "cases.csv",
        &format!("Номер дела;Офис;Услуга;Дата приёма;Состояние;Срок;Заявитель\n{}{rows}", row(0, 3)),
    );
    let checked = oknoctl(&cluster, "import cases cases.csv --dry-run", 1);
    assert_eq!(counts(&checked), [CASES, 0, 1]);
    assert_eq!(checked["findings"][0]["messages"][0], "Дата приёма: Этот день ещё не наступил");
    oknoctl(&cluster, "case show МФЦ-1/26", 1);

    let officer = cluster.officer();
    let mut interrupted = command(&cluster, "import cases cases.csv").spawn().unwrap();
    eventually("the first case is imported", PATIENCE, async || {
        let filter =
            Some(proto::CaseFilter { by: Some(proto::case_filter::By::Number("мфц 1-26".into())) });
        officer.call(proto::ListCasesRequest { filter, ..Default::default() }).await
    })
    .await;
    interrupted.kill().unwrap();
    interrupted.wait().unwrap();
    let [new, unchanged, _] = counts(&oknoctl(&cluster, "import cases cases.csv", 1));
    assert!(unchanged > 0 && new + unchanged == CASES, "{new} new, {unchanged} unchanged");
    let case = oknoctl(&cluster, "case show МФЦ-7/26", 0)["case"].take();
    assert_eq!([&case["old_number"], &case["state"]], ["МФЦ-7/26", "CASE_STATE_AT_AUTHORITY"]);
    assert_eq!(case["deadline"]["date"], day(9).to_string());
    assert_eq!(case["documents_unknown"], true);
    let accepted: jiff::civil::Date = case["opened_on"].as_str().unwrap().parse().unwrap();
    let case_id = case["case_id"].as_str().unwrap().to_owned();
    let print = proto::PrintCaseFormRequest { case_id, form: "receipt".into(), ..Default::default() };
    let receipt = officer.call(print).await.unwrap().sheet;
    assert!(receipt.contains(&format!("<dd>{}</dd>", accepted.strftime("%d.%m.%Y"))), "{receipt}");
    assert!(!receipt.contains("Нужно донести") && receipt.contains("Прежний номер"), "{receipt}");

    for table in ["offices", "staff", "cases", "bookings"] {
        let rows = oknoctl(&cluster, &format!("export {table} {table}.xlsx"), 0)["rows"].as_u64().unwrap();
        assert!(if table == "cases" { rows == CASES } else { rows > 0 }, "{table}: {rows}");
        assert_eq!(
            counts(&oknoctl(&cluster, &format!("import {table} {table}.xlsx"), 0)),
            [0, rows, 0],
            "{table}"
        );
    }

    let mut opened = Vec::new();
    for visitor in 1..=3 {
        opened.push(officer.open(visitor).await.unwrap());
    }
    let withdraw = proto::WithdrawStep { reason: "передумал".into() };
    officer.step(&opened[0], proto::advance_case_request::Step::Withdraw(withdraw)).await.unwrap();
    let warnings = warnings(&cluster, "export cases rest.csv");
    assert!(
        warnings.contains("not accepted yet: 2\n") && warnings.contains("are finished: 1\n"),
        "{warnings}"
    );
}
