//! Measures `oknoctl import cases`: its time, and its effect on running work.

use crate::{
    stats::{baseline, paced, percentile, ratio, summary, within_target},
    timers::officers,
};
use okno_e2e::{
    cluster::{Cluster, bare, sibling},
    people, queue,
};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Commands per second of the officers' background load.
const RATE: u32 = 100;

/// Returns a table of cases in two offices and four states. A tenth of them are past their deadline.
fn table(cases: u32) -> String {
    let today = jiff::ZonedDateTime::now().date();
    let day = |days: i64| (today + jiff::Span::new().days(days)).strftime("%d.%m.%Y").to_string();
    let rows = (0..cases).map(|n| {
        let office = [people::BUSY_OFFICE, people::QUIET_OFFICE][n as usize % 2];
        let state = ["принято", "в ведомстве", "получен результат", "готово к выдаче"][n as usize / 2 % 4];
        let (accepted, deadline) = (day(-5 - i64::from(n % 20)), day(i64::from(n % 30) - 3));
        let (service, snils) = (people::SERVICE, people::snils(n));
        format!("МФЦ-{n};{office};{service};{accepted};{state};{deadline};Посетителев Пример Образцович;{snils};+7900{n:07}\n")
    });
    format!(
        "Номер дела;Офис;Услуга;Дата приёма;Состояние;Срок;Заявитель;СНИЛС;Телефон\n{}",
        rows.collect::<String>()
    )
}

/// Starts `oknoctl`. The task returns its report and its time.
fn oknoctl(cluster: &Cluster, arguments: [&str; 3]) -> tokio::task::JoinHandle<(Value, Duration)> {
    let mut command = bare(&sibling("oknoctl"));
    command
        .current_dir(cluster.scratch())
        .args(["-o", "json", "--config"])
        .arg(&cluster.file.context)
        .args(arguments);
    tokio::task::spawn_blocking(move || {
        let begun = Instant::now();
        let output = command.output().expect("oknoctl can be started");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        (serde_json::from_slice(&output.stdout).expect("a report"), begun.elapsed())
    })
}

pub async fn import(cases: u32) -> Value {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    std::fs::write(cluster.scratch().join("cases.csv"), table(cases)).expect("a scratch folder");
    let leader = cluster.wait_ready().await.0;
    let mut workers = officers(&cluster, leader, 0);
    let (without, mut with) = (baseline(&mut workers, RATE).await, Vec::new());
    let importing = oknoctl(&cluster, ["import", "cases", "cases.csv"]);
    while !importing.is_finished() {
        with.extend(paced(&mut workers, RATE, 1).await);
    }
    let (report, imported_in) = importing.await.expect("the import succeeds");
    assert_eq!(report["new"], cases);
    eprintln!("{cases} cases imported in {} s beside {}", imported_in.as_secs(), summary(&with));
    let (export, exported_in) =
        oknoctl(&cluster, ["export", "cases", "export.csv"]).await.expect("an export");
    assert_eq!(export["rows"], cases);
    json!({
        "measurement": "import",
        "cases": cases,
        "seconds_to_import": imported_in.as_secs(),
        "seconds_to_export": exported_in.as_secs(),
        "within_target": within_target(cases.into(), imported_in, &with, &without),
        "commands_a_second_wanted": RATE,
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
    })
}
