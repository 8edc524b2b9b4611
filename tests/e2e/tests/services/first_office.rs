//! Tests managing the directory from the command line. The steps in `docs/administrator/first-office.md` must
//! lead from an empty cluster to a working office, and concurrent edits must not overwrite each other.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, sibling},
    eventually, people,
};
use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

/// The feature level that allows special opening hours for single days.
const LEVEL: u32 = 5;

/// Runs lines of a shell where `oknoctl` is the program under test and calls this cluster.
fn shell(cluster: &Cluster, script: &str) -> Output {
    let program = sibling("oknoctl");
    let folder = program.parent().expect("programs lie in a folder");
    let path = std::env::var("PATH").unwrap_or_default();
    Command::new("sh")
        .args(["-euc", script])
        .current_dir(cluster.scratch())
        .env("PATH", format!("{}:{path}", folder.display()))
        .env("OKNOCTL_CONFIG", &cluster.file.context)
        .output()
        .expect("there is a shell")
}

/// Runs a shell script, which must succeed, and returns its output.
fn run(cluster: &Cluster, script: &str) -> String {
    let output = shell(cluster, script);
    assert!(output.status.success(), "{script}\n{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

/// Waits for `LEVEL`. A new cluster raises its level by itself about a second after its founders connect.
async fn at_level(cluster: &Cluster) {
    let node = cluster.leader().await;
    eventually("the cluster's level", PATIENCE, async || match cluster.status(node).await {
        Ok(status) if status.level >= LEVEL => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_office_is_made_as_the_manual_says() {
    let cluster = Cluster::start_empty(3).await;
    at_level(&cluster).await;
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/administrator/first-office.md");
    let text = fs::read_to_string(page).expect("the manual");
    let blocks = text.split("```sh\n").skip(1).map(|rest| rest.split("```").next().unwrap_or_default());
    let mut commands = 0;
    for block in blocks {
        run(&cluster, block);
        commands += block.matches("oknoctl ").count();
    }
    assert!(commands > 20, "the manual has {commands} commands");
    let office = run(&cluster, "oknoctl directory office show sosnovaya");
    assert!(office.contains("Asia/Novokuznetsk (+420 min)") && office.contains("ws-sosnovaya-2"), "{office}");
    let settings = run(&cluster, "oknoctl queue settings show --office sosnovaya");
    for line in [
        "saturday = \"09:00-14:00\"",
        "sunday = \"closed\"",
        "step_minutes = 20",
        "\"2027-01-08\"",
        "\"2027-01-04 10:00-15:00\"",
    ] {
        assert!(settings.contains(line), "{line} is missing:\n{settings}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unspecified_fields_are_unchanged_and_a_stale_version_is_refused() {
    let cluster = Cluster::start(3).await;
    at_level(&cluster).await;
    let (admin, code) = (cluster.admin(), people::QUIET_OFFICE);
    let read = || proto::GetOfficeRequest { code: code.into(), ..Default::default() };
    let before = admin.call(read()).await.expect("the office");

    run(&cluster, &format!("oknoctl directory office put {code} --name Новая"));
    let wanted = proto::Office { name: "Новая".into(), ..before.office.clone().expect("an office") };
    let now = admin.call(read()).await.expect("the office");
    assert_eq!(now.office, Some(wanted.clone()), "address, region, kiosks and zone are as they were");

    // A save is conditional on the version read earlier; changes to other directory entries do not conflict.
    let put = |version: u64, address: &str| proto::PutOfficeRequest {
        meta: Some(proto::RequestMeta { seen_version: version, ..Default::default() }),
        office: Some(proto::Office { address: address.into(), ..wanted.clone() }),
    };
    let refused = admin.call(put(before.version, "Другая, 1")).await.expect_err("it has changed since");
    assert_eq!(refused.reason(), "ENTRY_CHANGED");
    let details = &refused.problem().details;
    assert_eq!(details["version"], now.version.to_string());
    assert!(details["by"].starts_with("admin/"), "{details:?}");
    run(&cluster, &format!("oknoctl directory person put {} --name 'Липова Вера'", people::OFFICER));
    admin.call(put(now.version, "Другая, 1")).await.expect("nobody has changed the office");
    admin.call(put(0, "Другая, 2")).await.expect("without a version as ever");

    // Several at once: every change is there in the end.
    let names = ["--name Общая", "--address 'Общая, 3'", "--region 54", "--priority-categories veterans"];
    std::thread::scope(|scope| {
        for change in names {
            let cluster = &cluster;
            scope.spawn(move || run(cluster, &format!("oknoctl directory office put {code} {change}")));
        }
    });
    let office = admin.call(read()).await.expect("the office").office.expect("an office");
    assert_eq!((office.name.as_str(), office.address.as_str()), ("Общая", "Общая, 3"));
    assert_eq!((office.region.as_str(), office.priority_categories), ("54", vec!["veterans".to_owned()]));
    assert_eq!(office.kiosks, wanted.kiosks);
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn places_and_zones_are_understood_as_people_type_them() {
    let cluster = Cluster::start(1).await;
    at_level(&cluster).await;
    run(&cluster, "oknoctl directory office put t4 --name X --time-zone Asia/Kamchatka");
    assert!(run(&cluster, "oknoctl directory office show T4").contains("+720 min"));
    run(&cluster, "oknoctl directory office put t4 --time-zone 'мск+4'");
    assert!(run(&cluster, "oknoctl directory office show t4").contains("Asia/Novosibirsk (+420 min)"));
    for wrong in ["--time-zone Mars/Phobos", "--time-zone Asia/Kamchatka --utc-offset 660"] {
        let output = shell(&cluster, &format!("oknoctl directory office put t4 {wrong}"));
        assert_eq!(output.status.code(), Some(1), "{wrong}");
    }
    let office = people::QUIET_OFFICE;
    run(&cluster, &format!("oknoctl directory window put {office} 12А"));
    run(&cluster, &format!("oknoctl queue ticket --office {office} --purpose collect-result"));
    // Latin look-alikes and lower case are accepted.
    run(&cluster, &format!("oknoctl queue call p001 --office {office} --window 12a"));
    run(&cluster, &format!("oknoctl queue begin P001 --office {} --window 12A", office.to_uppercase()));
    let finished = run(&cluster, &format!("oknoctl queue finish р001 --office {office} --window 12А"));
    assert!(finished.contains("ticket Р001"), "{finished}");
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_are_edited_as_often_as_one_likes_and_holidays_are_opened_with_hours() {
    let cluster = Cluster::start(1).await;
    at_level(&cluster).await;
    let office = people::QUIET_OFFICE;
    let set = format!("oknoctl queue settings set --office {office}");
    run(&cluster, &format!("{set} --hours 'mon-fri 9:00-18:00' --close-on 2027-01-12"));
    run(&cluster, &format!("oknoctl queue settings show --office {office} > queue.toml"));
    for norm in [20, 25] {
        run(&cluster, &format!("sed -i 's/^norm_minutes = .*/norm_minutes = {norm} # мин/' queue.toml"));
        run(&cluster, &format!("{set} --file queue.toml"));
    }
    let settings = || run(&cluster, &format!("oknoctl queue settings show --office {office}"));
    assert!(settings().contains("norm_minutes = 25"));
    // A change made by somebody else still causes a conflict.
    run(&cluster, &format!("{set} norm_minutes=30"));
    assert_eq!(shell(&cluster, &format!("{set} --file queue.toml norm_minutes=35")).status.code(), Some(1));

    run(&cluster, &format!("{set} --open-on 12.01.2027"));
    assert!(!settings().contains("2027-01-12"));
    // A holiday, and a Sunday.
    for day in ["2027-01-04", "2027-01-17"] {
        let refused = shell(&cluster, &format!("{set} --open-on {day}"));
        let output = String::from_utf8_lossy(&refused.stderr).into_owned();
        assert!(
            refused.status.code() == Some(2) && output.contains(&format!("--open-on {day}=")),
            "{output}"
        );
    }
    run(&cluster, &format!("{set} --open-on 04.01.2027=10:00-15:00"));
    assert!(settings().contains("2027-01-04 10:00-15:00"));
    run(&cluster, &format!("{set} --close-on 04.01.2027"));
    let closed = settings();
    assert!(closed.contains("\"2027-01-04\"") && !closed.contains("10:00-15:00"), "{closed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn listing_an_unknown_office_fails_instead_of_returning_nothing() {
    let cluster = Cluster::start(1).await;
    at_level(&cluster).await;
    for command in [
        "queue list --office",
        "queue windows --office",
        "queue bookings --office",
        "queue slots --day 2027-01-12 --office",
        "queue statistics --from 2026-12-01 --to 2026-12-01 --office",
        "queue consultations --day 2026-12-01 --office",
        "queue board --count 1 --office",
        "queue export --office",
        "queue export --follow --count 1 --office",
        "case watch --count 1 --office",
        "directory window show",
        "directory person show --office",
    ] {
        let refused = shell(&cluster, &format!("oknoctl {command} nowhere"));
        let output = String::from_utf8_lossy(&refused.stderr).into_owned();
        assert_eq!(refused.status.code(), Some(1), "{command}: {output}");
        assert!(output.contains("OFFICE_UNKNOWN") || output.contains("DIRECTORY_ENTRY_UNKNOWN"), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_names_the_windows_that_no_longer_fit() {
    let cluster = Cluster::start(1).await;
    at_level(&cluster).await;
    run(&cluster, "oknoctl directory office put t4 --name X");
    // This is the former ticket prefix of passports, which no service has now.
    run(&cluster, "oknoctl directory window put t4 1 --groups П");
    let output = run(&cluster, "oknoctl catalogue load --dry-run");
    assert!(output.contains("t4: no window calls tickets of"), "{output}");
    run(&cluster, "oknoctl directory window put t4 2");
    assert!(!run(&cluster, "oknoctl catalogue load --dry-run").contains("t4"));
}
