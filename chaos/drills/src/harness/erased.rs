//! Helpers for checking that an erased person does not come back with a restore.

use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::{PATIENCE, eventually, people};
use okno_client::{Class, v1 as proto};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A last name whose pairs of letters occur in no other text, so that compression leaves it whole.
const LAST_NAME: &str = "Щыэюцфжхйев";
/// The part of the name that its lowercase index keys share.
const NAME_TAIL: &str = "ыэюцфжхй";
const VISITOR: u32 = 918_273;

/// Opens a case for the person whom [`traces`] looks for.
pub async fn open(officer: &Desk) -> String {
    let mut request = desk::open(people::QUIET_OFFICE, VISITOR);
    let mut person = people::person(VISITOR);
    person.name.get_or_insert_default().last_name = LAST_NAME.into();
    request.applicants[0].kind = Some(proto::applicant::Kind::Person(person));
    officer.call(request).await.expect("a case is opened").case_id
}

pub async fn erase(cluster: &Cluster, case: &str) {
    let request = proto::EraseRecordRequest {
        record: case.into(),
        reason: "Обращение 1/2026".into(),
        confirm_open: true,
        ..Default::default()
    };
    let admin = cluster.admin();
    eventually("the erasure", PATIENCE, async || admin.call(request.clone()).await).await;
}

/// Returns the files in a directory that contain one of the byte strings. Files may vanish meanwhile.
fn files_with(directory: &Path, wanted: &[&[u8]]) -> Vec<PathBuf> {
    let holds = |path: &PathBuf| {
        let bytes = std::fs::read(path).unwrap_or_default();
        wanted.iter().any(|wanted| memchr::memmem::find(&bytes, wanted).is_some())
    };
    let entries = walkdir::WalkDir::new(directory).into_iter().flatten();
    entries.filter(|entry| entry.file_type().is_file()).map(|entry| entry.into_path()).filter(holds).collect()
}

/// Returns the files in a directory that hold the person's name or passport number.
pub fn traces(directory: &Path) -> Vec<PathBuf> {
    // A stored text follows its length. Six digits alone would also occur in times and ids.
    let passport = format!("\u{6}{VISITOR}");
    files_with(directory, &[NAME_TAIL.as_bytes(), NAME_TAIL.to_uppercase().as_bytes(), passport.as_bytes()])
}

/// Waits until the ledger on a backup target names the case.
pub async fn wait_recorded(target: &Path, case: &str) {
    eventually("the erasure is in the ledger", PATIENCE, async || {
        let files = files_with(&target.join("erasures"), &[case.as_bytes()]);
        // A file gets its name only when it is complete.
        let is_named =
            |path: &PathBuf| !path.file_name().unwrap_or_default().to_string_lossy().starts_with('.');
        if files.iter().any(is_named) { Ok(()) } else { Err("it is not") }
    })
    .await;
}

/// Asks a node for an erased case from the moment that it starts. Fails if its first answer shows the case.
pub async fn check_hidden(cluster: &Cluster, node: u64, case: &str) -> Result<(), String> {
    let officer = cluster.desk_at(node, "operator", people::OFFICER);
    // A local read needs no leader, so only the node's own gate stands between it and the restored data.
    let request = proto::GetCaseRequest { read: desk::local(), case_id: case.into() };
    let shown = eventually("the restored node's first answer", PATIENCE, async || {
        match officer.once(request.clone()).await {
            Ok(_) => Ok(true),
            Err(error) if error.class() == Class::Refused => Ok(false),
            Err(error) => Err(error),
        }
    })
    .await;
    if shown { Err(format!("node {node} showed the erased case {case}")) } else { Ok(()) }
}

/// Like [`check_hidden`], and also fails if the person's bytes stay on the node's disk.
pub async fn check_absent(cluster: &Cluster, node: u64, case: &str) -> Result<(), String> {
    check_hidden(cluster, node, case).await?;
    // The database deletes a replaced file only when its last reader has finished.
    crate::harness::in_time(&format!("node {node} holds no trace"), Duration::from_secs(10), async || {
        let found = traces(&cluster.entry(node).data);
        if found.is_empty() { Ok(()) } else { Err(found) }
    })
    .await
}
