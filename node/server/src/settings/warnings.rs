//! Detects settings that cannot work but do not prevent a node from starting. Earlier releases accepted them,
//! and a host that reboots unattended must come back. `okno check-config` rejects them, while a starting node
//! only logs them.

use super::Settings;
use okno_infra::{logs, tls::Finding};
use okno_proto::address::Address;
use std::{os::unix::fs::MetadataExt, path::Path};

/// Another node stands in for the archive's writer within three turns.
const ARCHIVE_EVERY_MAX: std::time::Duration = std::time::Duration::from_secs(3);

/// Returns a finding for each setting that cannot work. The text of each finding starts with the setting's
/// key.
pub fn warnings(settings: &Settings) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut fault = |key: &str, detail: String| found.push(Finding::fault(format!("{key}: {detail}")));
    if let Some(detail) = logs::find_typo(&settings.log.filter) {
        fault("log.filter", detail);
    }
    let advertise = Some(&settings.clients.advertise).filter(|address| !address.is_empty());
    if let Some(Err(error)) = advertise.map(|address| address.parse::<Address>()) {
        fault("clients.advertise", error.to_string());
    }
    for (node, address) in &settings.cluster.client_addresses {
        if let Err(error) = address.parse::<Address>() {
            fault(&format!("cluster.client_addresses.{node}"), error.to_string());
        }
    }
    let exists = |path: &Path| path.try_exists().unwrap_or(true);
    for (name, connector) in &settings.connectors {
        if let Some(program) = connector.command.first().filter(|program| !exists(Path::new(program))) {
            fault(&format!("connectors.{name}.command"), format!("there is no {program}"));
        }
    }
    for (key, path) in
        [("backup.target", &settings.backup.target), ("security.archive", &settings.security.archive)]
    {
        if !path.as_os_str().is_empty() && !path.is_dir() {
            fault(key, format!("there is no directory {}, or the medium is not mounted", path.display()));
        }
    }
    if !settings.backup.same_medium && share_device(&settings.backup.target, &settings.node.data_dir) {
        let target = settings.backup.target.display();
        let detail = format!(
            "{target} is on the same device as node.data_dir, so the node will refuse it: mount another medium there, \
             or set backup.same_medium"
        );
        fault("backup.target", detail);
    }
    for (key, bucket) in
        [("backup.bucket", &settings.backup.bucket), ("files.bucket", &settings.files.bucket)]
    {
        if let Err(detail) = bucket.check_files() {
            fault(key, detail);
        }
    }
    for path in settings.backup.more_files.iter().filter(|path| !exists(path)) {
        fault("backup.more_files", format!("there is no {}", path.display()));
    }
    if settings.backup.has_target()
        && settings.backup.archive
        && settings.backup.archive_every > ARCHIVE_EVERY_MAX
    {
        let text = "backup.archive_every: above 3s, the archive may lag by more than 10 s while a node fails";
        found.push(Finding { fault: false, text: text.to_owned() });
    }
    found.extend(crate::standby::fault(settings).map(Finding::fault));
    found.extend(crate::tasks::memory::beyond_host(settings).map(|text| Finding { fault: false, text }));
    found
}

/// Returns true if `target` exists on the device that holds `data`, or that will hold it once it is created.
fn share_device(target: &Path, data: &Path) -> bool {
    let device = |path: &Path| path.metadata().ok().map(|found| found.dev());
    device(target).is_some_and(|target| data.ancestors().find_map(device) == Some(target))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_target_on_the_device_of_the_data_is_a_fault() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut settings = Settings::default();
        settings.backup.target = folder.path().to_owned();
        let is_fault = |settings: &Settings| {
            warnings(settings).iter().any(|finding| finding.fault && finding.text.contains("same device"))
        };
        settings.node.data_dir = "/proc/absent".into();
        assert!(!is_fault(&settings));
        settings.node.data_dir = folder.path().join("not/created/yet");
        assert!(is_fault(&settings));
        settings.backup.same_medium = true;
        assert!(!is_fault(&settings));
    }

    #[test]
    fn unworkable_settings_warn_without_blocking_startup() {
        let text = r#"
            connectors.egrn.command = ["/nonexistent/okno-https"]
            log.filter = "infos"
            [cluster]
            name = "region"
            id = "0198c0de-0000-7000-8000-000000000001"
            client_addresses = { 2 = "node2.example" }
            [node]
            id = 1
            [clients]
            advertise = "node1.example"
            tls = { ca = "ca", certificate = "cert", key = "key" }
            [peers]
            tls = { ca = "ca", certificate = "cert", key = "key" }
            [backup]
            target = "/nonexistent/backup"
            more_files = ["/nonexistent/file"]
            [security]
            archive = "/nonexistent/archive"
        "#;
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("okno.toml");
        std::fs::write(&path, text).expect("written");
        let settings = crate::settings::load(Some(&path), &[]).expect("a node starts with it");
        let found: Vec<String> = warnings(&settings).iter().map(|finding| finding.to_string()).collect();
        let keys: Vec<&str> = found.iter().filter_map(|text| Some(text.split_once(": ")?.0)).collect();
        let expected = [
            "log.filter",
            "clients.advertise",
            "cluster.client_addresses.2",
            "connectors.egrn.command",
            "backup.target",
            "security.archive",
            "backup.more_files",
        ];
        assert_eq!(keys, expected, "{found:?}");
    }
}
