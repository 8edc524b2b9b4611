//! Tests that an erased person is in no byte of any node's data directory or of an office's decrypted store.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    office::{self, OfficeServer, Setup},
    people::{self, QUIET_OFFICE as OFFICE},
};
use okno_sealed::{Keys, STORE_NAME, SealedError, ServerIdentity};
use proto::advance_case_request::Step;
use std::path::Path;

/// No other text has these pairs of letters, so compression leaves the name's first occurrence in a block as it is.
const NAME: &str = "Щэфюцыжъёв";
const SERIES: &str = "4957";
const PASSPORT: &str = "739184";
const SCAN: &[u8] = include_bytes!("../../samples/page.jpg");

/// Accepts the person's case with a scan and a printed receipt, and returns its id.
async fn receive(officer: &Desk) -> String {
    let mut person = people::person(1);
    person.name.as_mut().unwrap().last_name = NAME.into();
    let identity = person.identity.as_mut().unwrap();
    (identity.series, identity.number) = (SERIES.into(), PASSPORT.into());
    let applicants =
        vec![proto::Applicant { kind: Some(proto::applicant::Kind::Person(person)), ..Default::default() }];
    let open = proto::OpenCaseRequest { applicants, ..desk::open(OFFICE, 1) };
    let case_id = officer.call(open).await.unwrap().case_id;
    let document = officer.add(&case_id, &format!("{SERIES} {PASSPORT}")).await.unwrap();
    let name = format!("{NAME}.jpg");
    let id = officer.client.upload_file(OFFICE, &name, SCAN).await.unwrap().id;
    let files = vec![proto::NamedFile { id, name }];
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
    assert!(officer.call(form).await.unwrap().print.is_some());
    case_id
}

fn holds_person(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    // Index keys have the name in capitals, and may fold its last letters.
    let stem: String = NAME.chars().take(7).collect();
    let words = [stem.to_uppercase(), stem.to_lowercase(), stem, format!("{SERIES}{PASSPORT}")];
    // Within a hash or a time, six digits may match by chance.
    let in_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '.';
    let alone =
        |at: usize| !text[..at].ends_with(in_word) && !text[at + PASSPORT.len()..].starts_with(in_word);
    words.iter().any(|word| memchr::memmem::find(bytes, word.as_bytes()).is_some())
        || memchr::memmem::find_iter(text.as_bytes(), PASSPORT).any(alone)
}

/// Returns the files that hold the person or the scan. A running node may delete a file meanwhile.
fn traces(folder: &Path) -> Vec<String> {
    let files = walkdir::WalkDir::new(folder).into_iter().flatten().filter(|one| one.file_type().is_file());
    let holds = |bytes: Vec<u8>| holds_person(&bytes) || memchr::memmem::find(&bytes, SCAN).is_some();
    let found = files.filter(|file| std::fs::read(file.path()).is_ok_and(holds));
    found.map(|file| file.path().display().to_string()).collect()
}

/// May fail while the running server resizes its store.
fn store_holds_person(server: &OfficeServer) -> Result<bool, SealedError> {
    let identity = ServerIdentity::load(&server.data).unwrap();
    let keys = Keys::of(&identity, &identity.open_with(&server.recovery).unwrap());
    Ok(holds_person(&okno_sealed::decrypt(&server.data.join(STORE_NAME), keys.store())?))
}

async fn purge(cluster: &Cluster, node: u64) {
    let (admin, mut ticket) = (cluster.desk_at(node, "admin", "dev"), 0);
    loop {
        let response = admin.call(proto::PurgeNodeRequest { ticket }).await.unwrap();
        if response.done {
            return;
        }
        ticket = response.ticket;
    }
}

#[tokio::test]
async fn an_erased_person_is_on_no_disk_and_an_offline_office_does_not_bring_them_back() {
    let (cluster, _) = office::cluster(3).await;
    let account = office::officer(&cluster).await;
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    server.link.cut();
    server.wait("alone").await;
    let officer = server.sign_in(&account).await.unwrap();
    let case = receive(&officer).await;
    let other = office::apply(&officer, OFFICE, 2).await.unwrap();
    server.link.restore();
    server.settled().await;
    for node in cluster.ids() {
        eventually("the search finds the person", PATIENCE, async || {
            traces(&cluster.entry(node).data).pop().ok_or("not yet")
        })
        .await;
    }
    assert!(eventually("the store is read", PATIENCE, async || store_holds_person(&server)).await);

    server.link.cut();
    server.wait("alone").await;
    officer
        .step(&case, Step::Withdraw(proto::WithdrawStep { reason: format!("{NAME} передумал") }))
        .await
        .unwrap();
    let erase = proto::EraseRecordRequest {
        record: case.clone(),
        reason: "Обращение № 7".into(),
        confirm_open: true,
        ..Default::default()
    };
    cluster.admin().call(erase).await.unwrap();
    server.link.restore();
    server.settled().await;
    assert!(cluster.officer().case(&case).await.is_err());

    for node in cluster.ids() {
        purge(&cluster, node).await;
        assert_eq!(traces(&cluster.entry(node).data), [] as [String; 0]);
        assert!(!holds_person(cluster.log(node).as_bytes()));
    }
    eventually("the office purges its store", PATIENCE, async || match store_holds_person(&server) {
        Ok(false) => Ok(()),
        other => Err(other),
    })
    .await;
    assert_eq!(cluster.officer().case(&other.case_id).await.unwrap().number, other.number);
    cluster.assert_alike().await;
}
