//! Tests the encryption of the office server's disk and the ways to unlock it.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{bare, sibling},
    desk::{self, Desk},
    office::{self, OfficeServer, PASSWORD, Setup},
    people::{self, QUIET_OFFICE as OFFICE},
};
use proto::advance_case_request::Step;
use std::{collections::BTreeSet, os::unix::fs::PermissionsExt, time::Duration};

const NAME: &str = "Невидимкина";
const TELEPHONE: &str = "9005550177";
const SCAN: &[u8] = include_bytes!("../../samples/page.jpg");
const DAY: Duration = Duration::from_secs(86_400);

/// The data that one reception stores: a case, a scan and a printed receipt.
struct Reception {
    case: proto::Case,
    scan: String,
    sheet: String,
    print: String,
}

async fn receive(officer: &Desk) -> Reception {
    let mut person = people::person(1);
    person.name.as_mut().unwrap().last_name = NAME.into();
    person.contact = Some(proto::Contact { phone: format!("+7{TELEPHONE}"), ..Default::default() });
    let applicants =
        vec![proto::Applicant { kind: Some(proto::applicant::Kind::Person(person)), ..Default::default() }];
    let open = proto::OpenCaseRequest { applicants, ..desk::open(OFFICE, 1) };
    let case_id = officer.call(open).await.unwrap().case_id;
    let document = officer.add(&case_id, "0000 000001").await.unwrap();
    let name = format!("{NAME}.jpg");
    let scan = officer.client.upload_file(OFFICE, &name, SCAN).await.unwrap().id;
    let files = vec![proto::NamedFile { id: scan.clone(), name }];
    officer
        .call(proto::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
        .await
        .unwrap();
    officer.step(&case_id, Step::Accept(proto::AcceptStep::default())).await.unwrap();
    let form = proto::PrintCaseFormRequest {
        case_id: case_id.clone(),
        form: "receipt".into(),
        ..Default::default()
    };
    let printed = officer.call(form).await.unwrap();
    assert!(printed.sheet.contains(NAME), "{}", printed.sheet);
    let print = printed.print.unwrap_or_else(|| panic!("not kept: {}", printed.not_kept)).file.unwrap().id;
    Reception { case: officer.case(&case_id).await.unwrap(), scan, sheet: printed.sheet, print }
}

async fn assert_stored(officer: &Desk, reception: &Reception) {
    let case = officer.case(&reception.case.case_id).await.unwrap();
    assert!(!case.number.is_empty());
    assert_eq!(
        (case.number, case.applicants),
        (reception.case.number.clone(), reception.case.applicants.clone())
    );
    assert!(officer.client.download_file(&reception.scan).await.unwrap().1 == SCAN, "the scan differs");
    let again = proto::GetSheetRequest { file: reception.print.clone(), read: None };
    assert_eq!(officer.call(again).await.unwrap().sheet, reception.sheet);
}

/// Asserts that neither the data directory nor the log reveals any data of the reception or any unlock
/// secret.
fn assert_nothing_readable(server: &OfficeServer, reception: &Reception) {
    let secrets = [
        NAME,
        &NAME.to_lowercase(),
        &NAME.to_uppercase(),
        TELEPHONE,
        PASSWORD,
        "$argon2",
        &people::snils(1),
        &reception.case.number,
        &server.recovery,
        &server.recovery.replace('-', ""),
    ];
    // Sample chunks of the scan and the receipt, skipping low-entropy ones that could match by chance.
    let varied = |piece: &&[u8]| piece.iter().collect::<BTreeSet<_>>().len() > 12;
    let pieces: BTreeSet<&[u8]> = [SCAN, reception.sheet.as_bytes()]
        .iter()
        .flat_map(|all| all.as_chunks::<32>().0.iter().map(|piece| &piece[..]).filter(varied))
        .collect();
    assert!(pieces.len() > 100);
    let mut found = vec![("the log".to_owned(), server.log().into_bytes())];
    for entry in walkdir::WalkDir::new(&server.data) {
        let entry = entry.unwrap();
        let name = entry.path().display().to_string();
        assert!(!secrets.iter().any(|word| name.contains(word)), "{name}");
        if entry.file_type().is_file() {
            found.push((name, std::fs::read(entry.path()).unwrap()));
        }
    }
    for (name, bytes) in &found {
        let text = String::from_utf8_lossy(bytes);
        for word in secrets {
            assert!(!text.contains(word), "{name} holds {word}");
        }
        // Skip runs of zeros, which are space that was never written.
        let mut windows = bytes.windows(32).filter(|window| window[..4] != [0; 4]);
        assert!(!windows.any(|window| pieces.contains(window)), "{name} holds a piece of a paper");
    }
    for (what, id) in [("scan", &reception.scan), ("receipt", &reception.print)] {
        assert!(found.iter().any(|(name, _)| name.contains(&id[8..])), "the {what} was among the files");
    }
    assert_eq!(std::fs::metadata(&server.data).unwrap().permissions().mode() & 0o077, 0);
}

#[tokio::test]
async fn a_powered_off_disk_reveals_nothing_and_unlocks_by_recovery_code_or_link() {
    let (cluster, _) = office::cluster(1).await;
    let account = office::officer(&cluster).await;
    let mut server = OfficeServer::start(&cluster, Setup::default()).await;
    server.link.cut();
    server.wait("alone").await;
    let reception = receive(&server.sign_in(&account).await.unwrap()).await;
    server.kill();
    assert_nothing_readable(&server, &reception);

    // The power is back, but the link is still down.
    server.run();
    server.wait("locked").await;
    let last = if server.recovery.ends_with('7') { '8' } else { '7' };
    let mistyped = format!("{}{last}", &server.recovery[..server.recovery.len() - 1]);
    let mut other =
        OfficeServer::prepare(&cluster, Setup { office: people::BUSY_OFFICE.into(), ..Setup::default() })
            .await;
    let foreign = other.join(&office::invite(&cluster, people::BUSY_OFFICE, 0).await.0).await.unwrap();
    let output = [server.unlock(&mistyped).await.unwrap_err(), server.unlock(&foreign).await.unwrap_err()];
    assert!(output[0].contains("has a slip") && output[1].contains("not this machine's"), "{output:?}");
    assert_eq!(server.status().await.unwrap().state, "locked");
    let status = String::from_utf8(server.command(&["status"]).await.stdout).unwrap();
    assert!(status.contains("\"untold\": null") && status.contains("\"files\": null"), "{status}");
    server.unlock(&server.recovery.to_lowercase().replace('-', " ")).await.unwrap();
    let waiting = server.wait("alone").await;
    assert!(waiting.untold > 0 && waiting.files >= 2, "{waiting:?}");
    let officer = server.sign_in(&account).await.unwrap();
    assert_stored(&officer, &reception).await;
    let next = office::apply(&officer, OFFICE, 2).await.unwrap();
    assert_ne!(next.number, reception.case.number);
    server.kill();
    assert_nothing_readable(&server, &reception);

    // With the link up, the server unlocks without the recovery code.
    server.link.restore();
    server.run();
    server.settled().await;
    assert_stored(&cluster.officer(), &reception).await;
    assert_eq!(cluster.officer().case(&next.case_id).await.unwrap().number, next.number);
}

#[tokio::test]
async fn after_ten_days_offline_the_server_drops_its_key_and_refuses_work_until_reconnected() {
    let (cluster, time) = office::cluster(1).await;
    let account = office::officer(&cluster).await;
    let mut server =
        OfficeServer::start(&cluster, Setup { time: Some(time.clone()), ..Setup::default() }).await;
    server.link.cut();
    server.wait("alone").await;
    let first = office::apply(&server.sign_in(&account).await.unwrap(), OFFICE, 1).await.unwrap();
    time.forward(10 * DAY - DAY / 24);
    let last = office::apply(&server.sign_in(&account).await.unwrap(), OFFICE, 2).await.unwrap();

    // The key is only in the process's memory, so exiting discards it.
    time.forward(DAY / 12);
    assert_eq!(server.ended(PATIENCE).await.expect("it ends by itself").code(), Some(75));
    server.run();
    server.wait("locked").await;
    let output = server.unlock(&server.recovery).await.expect_err("the code does not begin ten more days");
    assert!(output.contains("ten days"), "{output}");
    assert_eq!(server.status().await.unwrap().state, "too-long");

    server.link.restore();
    server.settled().await;
    for receipt in [first, last] {
        let case = cluster.officer().case(&receipt.case_id).await.unwrap();
        assert_eq!((case.number, case.opened_at), (receipt.number, receipt.case.opened_at));
    }
    office::apply(&server.sign_in(&account).await.unwrap(), OFFICE, 3).await.unwrap();
}

#[test]
fn the_packaged_settings_lack_only_their_certificates() {
    let settings = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/packaging/office/office.toml");
    let (text, folder) = (std::fs::read_to_string(settings).unwrap(), tempfile::tempdir().unwrap());
    // Also test the file with its commented-out keys enabled.
    let all = text.replace("\n# ", "\n## ").replace("\n#", "\n");
    for text in [text, all] {
        let path = folder.path().join("office.toml");
        std::fs::write(&path, text.replace("/etc/okno-office", folder.path().to_str().unwrap())).unwrap();
        let output = bare(&sibling(office::PROGRAM)).arg("--config").arg(path).arg("check").output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && said.contains("No such file"), "{said}");
    }
}
