//! A head lists, assigns and comments on cases with `oknoctl work`.

use okno_e2e::{
    accounts,
    cluster::{Cluster, bare, sibling},
    people::{BUSY_OFFICE, OFFICER, SERVICE},
    queue,
};

/// An employee who has a certificate, and whom the test makes a head.
const HEAD: &str = "officer-01";

#[tokio::test]
async fn a_head_reassigns_an_officers_cases_from_the_command_line() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, HEAD, "Заместителев Пример Примерович", "head").await;
    let expect = |person: &str, line: &str, code: i32, words: &str| {
        let pair = cluster.identity("operator", person);
        let mut command = bare(&sibling("oknoctl"));
        command
            .arg("--config")
            .arg(&cluster.file.context)
            .arg("--cert")
            .arg(&pair.certificate)
            .arg("--key")
            .arg(&pair.key);
        let output = command.arg("work").args(line.split(' ')).output().expect("oknoctl can be started");
        let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
        assert!(
            output.status.code() == Some(code) && text.contains(words),
            "{line}: {}\n{text}",
            output.status
        );
    };
    let mut cases = Vec::new();
    for visitor in 1..=4 {
        cases.push(cluster.officer().open(visitor).await.expect("a case"));
    }
    let (first, second) = (&cases[0], &cases[1]);
    expect(HEAD, &format!("list --officer {OFFICER} --service {SERVICE}"), 0, "found: 4");
    expect(HEAD, "list --state issued", 0, "found: 0");
    expect(HEAD, "list --service no-such", 1, "SERVICE_UNKNOWN");
    expect(HEAD, "list --from 31.02.2026", 1, "opened_from");
    expect(OFFICER, &format!("list --office {BUSY_OFFICE}"), 1, "OFFICE_FOREIGN");

    expect(OFFICER, &format!("assign {first} --to {HEAD}"), 1, "ACCESS_DENIED");
    expect(HEAD, &format!("assign {first} {second} --from someone --to {HEAD}"), 1, "ASSIGNMENT_CHANGED");
    expect(HEAD, &format!("assign {first} --to {HEAD}"), 0, "1 of 1");
    expect(HEAD, &format!("assign --from {OFFICER} --to {HEAD}"), 0, "3 of 3");
    expect(HEAD, &format!("list --officer {HEAD}"), 0, "found: 4");

    expect(HEAD, &format!("comment {first} Перезвоните --to {OFFICER}"), 0, "added");
    expect(OFFICER, "unread", 0, "Перезвоните");
    expect(OFFICER, &format!("read {first} 1"), 0, "marked");
    expect(HEAD, &format!("comments {first} -o json"), 0, "read_at");
}
