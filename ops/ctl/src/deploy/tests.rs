//! Tests of checking and rendering. The programs that read the result are tested end to end.

use super::{Error, Options, Report, check, expiry, inputs::Files, pages, render, tree};
use okno_ops::certificates::Folder;
use serde_json::Value;
use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    time::Duration,
};
use tempfile::TempDir;

const EXAMPLE: &str = include_str!("../../../ansible/topology.toml");
const DAY: Duration = Duration::from_secs(24 * 3_600);

struct Region {
    folder: TempDir,
    options: Options,
}

impl Region {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name);
        let options =
            Options { topology: path("topology.toml"), dir: path("okno-deploy"), programs: path("bin") };
        let region = Self { folder, options };
        region.edit(&[]);
        region
    }

    /// Writes the example with these replacements.
    fn edit(&self, replacements: &[(&str, &str)]) -> &Self {
        let text = replacements.iter().fold(EXAMPLE.to_owned(), |text, (from, to)| {
            assert!(text.contains(from), "the example lacks {from}");
            text.replacen(from, to, 1)
        });
        fs::write(&self.options.topology, text).expect("written");
        self
    }

    fn put(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.with_file_name("")).expect("created");
        fs::write(path, content).expect("written");
    }

    fn render(&self) -> Report {
        render(&self.options, None).expect("rendered")
    }

    fn renew(&self, days: u32) -> Report {
        render(&self.options, Some(days * DAY)).expect("renewed")
    }

    fn refusal(&self) -> String {
        match render(&self.options, None).expect_err("refused") {
            Error::Topology(problems) => problems.join("\n"),
            Error::Other(error) => format!("{error:#}"),
        }
    }

    fn files(&self) -> Files {
        tree::read(&self.options.dir).expect("read")
    }

    fn settings(&self, node: u64) -> toml::Table {
        let text = &self.files()[&format!("hosts/node-{node}/etc/okno/okno.toml")];
        String::from_utf8_lossy(text).parse().expect("TOML")
    }

    fn inventory(&self) -> Value {
        serde_json::from_slice(&self.files()["inventory.json"]).expect("JSON")
    }

    fn state(&self, name: &str) -> PathBuf {
        self.options.dir.join("state").join(name)
    }

    fn authorities(&self) -> Folder {
        Folder::open(&self.state("certificates")).expect("opened")
    }
}

#[test]
fn rendering_again_changes_nothing_and_only_the_owner_reads_the_result() {
    let region = Region::new();
    assert!(check(&region.options).expect("valid").expiries.is_empty());
    assert!(!region.options.dir.exists(), "a check writes nothing");
    let first = region.render();
    let files = region.files();
    assert_eq!(first.changed.len(), files.len());
    for again in [region.render(), region.renew(60)] {
        assert_eq!((again.cluster_id, again.changed, again.issued), (first.cluster_id, vec![], vec![]));
    }
    for entry in walkdir::WalkDir::new(&region.options.dir) {
        let entry = entry.expect("listed");
        let mode = fs::symlink_metadata(entry.path()).expect("found").permissions().mode();
        let content = String::from_utf8_lossy(&fs::read(entry.path()).unwrap_or_default()).into_owned();
        if entry.file_type().is_dir() || content.contains("PRIVATE KEY") || content.contains("AGE-SECRET-KEY")
        {
            assert_eq!(mode & 0o077, 0, "{}", entry.path().display());
        }
    }
    for secret in ["backup.key", "certificates/authorities/clients.key", "pages/ca.key"] {
        let secret = fs::read_to_string(region.state(secret)).expect("read");
        assert!(files.values().all(|content| !String::from_utf8_lossy(content).contains(&secret)));
    }
    let holders: Vec<&String> = files.keys().filter(|path| path.ends_with("standby.key")).collect();
    assert_eq!(holders, ["hosts/node-11/etc/okno/tls/standby.key"]);
}

#[test]
fn a_key_that_has_moved_to_the_safe_is_not_replaced() {
    let region = Region::new();
    region.render();
    let (files, safe) = (region.files(), region.folder.path().join("safe"));
    fs::rename(region.state("backup.key"), &safe).expect("moved");
    assert_eq!(region.renew(60).changed, [""; 0]);
    fs::copy(region.state("standby.key"), region.state("backup.key")).expect("another key");
    assert!(region.refusal().contains("is not the key of these backups"));
    fs::remove_file(region.state("backup.key")).expect("removed");
    fs::write(region.state("backup.pub"), "").expect("emptied");
    assert!(region.refusal().contains("holds no public key"));
    // This is the state that release 98415a4 left.
    fs::remove_file(region.state("backup.pub")).expect("removed");
    assert!(region.refusal().contains("backup.key is missing"));
    assert!(!region.state("backup.key").exists());
    fs::rename(&safe, region.state("backup.key")).expect("put back");
    assert_eq!(region.renew(60).changed, [""; 0]);
    fs::rename(region.state("standby.key"), &safe).expect("moved");
    assert!(region.refusal().contains("standby.key is missing"));
    assert_eq!(region.files(), files);
}

#[test]
fn a_mistake_is_named_with_its_line_and_nothing_is_written() {
    let region = Region::new();
    for (from, to, expected) in [
        ("balancers =", "balansers =", ":17: unknown key `balansers`; did you mean `balancers`?"),
        ("192.0.2.5", "lb.mfc.example", ":17: \"lb.mfc.example\" is not an IP address"),
        ("[standby]", "[stanby]", ":25: unknown key `stanby`; did you mean `standby`?"),
        ("id = 2, host", "id = 2, hots", ":9: unknown key `hots`; did you mean `host`?"),
        ("\"region-42\"", "«region-42»", ":3: typographic quotation marks"),
        ("\"region-42\"", "\"Регион\"", ":3: name: required: 1 to 63 of a-z"),
        ("id = 3", "id = 2", ":10: nodes.id: two nodes have the id 2"),
        ("id = 11", "id = 1", ":26: standby.nodes.id: two nodes have the id 1"),
        (
            "id = 3",
            "ssh = \"n2.okno.mfc.example\", id = 3",
            ":10: nodes.ssh: two nodes are reached at n2.okno.mfc.example",
        ),
        ("id = 3", "pages = \"n2.okno.mfc.example\", id = 3", ":10: nodes.pages: expected a name of its own"),
        ("n3.okno", "n2.okno", ":10: nodes.host: two nodes have the host n2.okno.mfc.example"),
        ("n3.okno", "n3.\u{43e}kno", "where '\u{43e}' is U+043E"),
        ("n3.okno.mfc.example", "n3.okno.mfc.example:7400", ":10: nodes.host: expected a host"),
        ("n3.okno.mfc.example", "n3\\n    bind :1", ":10: nodes.host: expected a host"),
        ("admin/petrov", "amdin/petrov", ":5: callers: unknown kind `amdin`; did you mean `admin`?"),
        ("code = \"sosnovaya\"", "code = \"../x\"", ":12: offices.code: expected 1 to 40"),
        ("status.mfc", "status.okno.mfc", ":16: pages.public: expected a name outside pages.domain"),
        ("target =", "tagret =", ":20: backup.tagret: unknown key `tagret`; did you mean `target`?"),
        ("/mnt/backup", "/var/backup", ":20: backup.target: expected a folder under /mnt"),
        ("[backup]\ntarget", "#", ":24: standby: a standby follows the backups"),
        (
            "connectors.mail",
            "connectors.mial",
            ":22: connectors.mial: only smev, mail and sms need no `program`; did",
        ),
        ("connectors.mail", "connectors.smev", ":22: connectors.smev: okno-smev signs its messages"),
        (
            "[standby]",
            "[settings]\nnode.id = 7\n[standby]",
            ":26: settings.node.id: this follows from the rest",
        ),
        ("packages = \".\"", "packages = \"debs\"", ":4: packages: there is no folder"),
        ("packages = \".\"", "files = \".\"", "name a folder that holds only files for the hosts"),
    ] {
        let said = region.edit(&[(from, to)]).refusal();
        assert!(said.contains(expected), "{to}: {said}");
        assert!(!region.options.dir.exists(), "{to}");
    }
    let said = region.edit(&[("id = 3", "id = 0"), ("/mnt/backup", "/")]).refusal();
    assert_eq!(said.lines().count(), 2, "all mistakes are named at once: {said}");
}

#[test]
fn a_topology_saved_on_windows_renders_the_same_hosts() {
    let region = Region::new();
    region.render();
    let text = format!("\u{feff}{}", EXAMPLE.replace('\n', "\r\n"));
    region.put("topology.toml", text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>());
    assert_eq!(region.render().changed, ["inventory.json"], "only the topology's checksum differs");
}

#[test]
fn text_that_ansible_would_evaluate_is_refused() {
    let region = Region::new();
    assert!(region.edit(&[("/mnt/backup", "/mnt/{{ x }}")]).refusal().contains("for a template"));
    assert_eq!(region.files(), Files::new());
    region.put("files/{{ x }}", "");
    assert!(region.edit(&[("packages = \".\"", "files = \"files\"")]).refusal().contains("expected a path"));
}

#[test]
fn an_interrupted_rendering_is_completed_and_a_refused_one_changes_no_file() {
    let region = Region::new();
    region.put("okno-deploy/state/certificates.new/authorities/clients.key", "half");
    region.put("okno-deploy/.rendered-half/inventory.json", "{");
    let id = region.render().cluster_id;
    assert!(!region.options.dir.join(".rendered-half").exists());

    // The renewal of a key ended before its certificate was written.
    fs::copy(region.state("certificates/nodes/1/peer.key"), region.state("certificates/nodes/2/peer.key"))
        .unwrap();
    region.put("okno-deploy/rendered/hosts/node-3/etc/okno/okno.toml", "edited by hand");
    let report = region.render();
    assert_eq!((report.cluster_id, report.issued), (id, vec!["peer/2".to_owned()]));
    assert_eq!(region.settings(3)["node"]["id"].as_integer(), Some(3));

    let files = region.files();
    assert!(
        region.edit(&[("region-42", "region-24")]).refusal().contains("belongs to the cluster region-42")
    );
    region.edit(&[]).authorities().revoke("office/sosnovaya", None).expect("revoked");
    assert!(region.refusal().contains("office/sosnovaya is revoked"));
    fs::remove_dir_all(region.state("certificates")).expect("removed");
    assert!(region.refusal().contains("restore it from your copy"));
    assert_eq!(region.files(), files);
}

#[test]
fn a_renewal_replaces_what_expires_and_nothing_else() {
    let region = Region::new();
    region.render();
    let mut authorities = region.authorities();
    authorities.renew("peer/2", 20 * DAY).expect("issued");
    authorities.write_lists(10 * DAY).expect("written");
    drop(authorities);
    region.render();
    let soon = |report: Report| -> Vec<String> {
        report.expiries.into_iter().filter(|expiry| expiry.soon).map(|expiry| expiry.what).collect()
    };
    let mut ending = soon(check(&region.options).expect("valid"));
    ending.sort();
    let tls = |node: u64, name: &str| format!("hosts/node-{node}/etc/okno/tls/{name}");
    let expected = [
        tls(1, "clients.crl"),
        tls(1, "peers.crl"),
        tls(2, "peer-with-key.pem"),
        tls(2, "server-with-key.pem"),
    ];
    assert_eq!(ending, expected);

    let report = region.renew(60);
    assert_eq!(report.issued, ["revocation lists", "peer/2"]);
    assert!(report.changed.iter().all(|path| path.contains("/tls/") || path == "inventory.json"));
    assert!(soon(report).is_empty());

    let before = region.files();
    region.renew(400);
    let after = region.files();
    for path in before.keys().filter(|path| path.ends_with("-with-key.pem")) {
        assert_ne!(before[path], after[path], "{path}");
    }
}

#[test]
fn a_replaced_node_loses_the_certificates_of_its_connectors_too() {
    let region = Region::new();
    let id = region.render().cluster_id;
    let report = region.edit(&[("id = 3, host = \"n3", "id = 4, host = \"n4")]).render();
    assert_eq!(report.cluster_id, id);
    assert_eq!(report.issued, ["pages of nodes", "peer/4", "connector/mail of node 4"]);
    assert!(report.warnings.iter().any(|text| text.starts_with("peer/3 is not in the topology")));
    for (path, content) in region.files() {
        assert!(!path.contains("node-3") && !String::from_utf8_lossy(&content).contains("n3.okno"), "{path}");
    }
    assert_eq!(region.authorities().revoke("peer/3", None).expect("revoked"), 3);
    let report = region.render();
    assert_eq!(report.issued, ["revocation lists"]);
    assert!(report.warnings.iter().all(|text| !text.contains("peer/3")));
}

#[test]
fn a_promoted_standby_keeps_its_id_and_members_and_gets_a_new_standby() {
    let region = Region::new();
    let primary = region.render().cluster_id.expect("an id").to_string();
    let standby = region.settings(11);
    let promoted = standby["cluster"]["id"].as_str().expect("an id");
    assert_eq!(standby["standby"]["of"].as_str(), Some(primary.as_str()));
    assert_ne!(promoted, primary);
    assert!(!region.settings(1).contains_key("standby"));

    let swapped = format!(
        "name = 'region-42'\nid = '{promoted}'\nnodes = [{{ id = 11, host = 'n11.okno.mfc.example' }}]\n\
         pages.domain = 'okno.mfc.example'\nbackup.target = '/mnt/backup'\n\
         standby.nodes = [{{ id = 21, host = 'n1.okno.mfc.example' }}]\n"
    );
    region.put("topology.toml", swapped);
    region.render();
    assert_eq!(region.settings(11)["cluster"]["id"].as_str(), Some(promoted));
    assert_eq!(region.settings(11)["backup"]["recipients"], standby["backup"]["recipients"]);
    assert_eq!(region.inventory()["all"]["vars"]["okno_founders_given"], "11=n11.okno.mfc.example:7401");
    let back = region.settings(21);
    assert_eq!(back["standby"]["of"].as_str(), Some(promoted));
    assert!(![promoted, primary.as_str()].contains(&back["cluster"]["id"].as_str().expect("an id")));
}

#[test]
fn the_settings_of_one_node_override_those_of_all() {
    let region = Region::new();
    let own = ("id = 2,", "id = 2, settings.web.session_idle = '5m',");
    region.edit(&[own, ("[standby]", "[settings.web]\nsession_idle = '2h'\n[standby]")]).render();
    let idle = |node| region.settings(node)["web"]["session_idle"].as_str().map(str::to_owned);
    assert_eq!([idle(1), idle(2)], ["2h", "5m"].map(|time| Some(time.to_owned())));
    assert_eq!(region.settings(2)["web"]["domain"].as_str(), Some("okno.mfc.example"));
    let office = &region.files()["hosts/office-sosnovaya/etc/okno-office/office.toml"];
    assert!(String::from_utf8_lossy(office).contains("session_idle = \"2h\""));
}

#[test]
fn the_regions_own_certificate_must_have_every_name_and_its_end_is_announced() {
    let region = Region::new();
    let authority = pages::authority(&region.folder.path().join("own"), "own").expect("created");
    let issue = |names: &[&str]| {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let pair = pages::issue(&authority, "own", &names, 9 * DAY).expect("issued");
        region.put("pages.pem", pair.replace('\n', "\r\n"));
        pair
    };
    region.edit(&[("[pages]", "[pages]\ncertificate = 'pages.pem'\nca = 'own/ca.pem'")]);
    issue(&["okno.mfc.example", "*.okno.mfc.example"]);
    let said = region.refusal();
    assert!(said.contains(":15: pages.certificate: ") && said.contains("dial status.mfc.example"), "{said}");

    let pair = issue(&["okno.mfc.example", "*.okno.mfc.example", "status.mfc.example"]);
    let first = region.renew(60).expiries.remove(0);
    assert!(first.soon && first.remedy.starts_with("get a new one"), "{first:?}");
    assert_eq!(Some(first.ends), expiry::certificate_ends(pair.as_bytes()));
    assert_eq!(region.files()["hosts/balancer-1/etc/haproxy/okno-pages-with-key.pem"], pair.as_bytes());
}

#[test]
fn the_playbooks_use_only_builtin_modules_and_rendered_variables() {
    let region = Region::new();
    region.render();
    let inventory = region.inventory().to_string();
    let mut all = String::new();
    for entry in walkdir::WalkDir::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../ansible")) {
        let path = entry.expect("listed").into_path();
        if path.extension().is_some_and(|extension| extension == "yml") {
            all += &fs::read_to_string(path).expect("read");
        }
    }
    let keys = all.lines().filter_map(|line| line.trim_start_matches([' ', '-']).split_once(':'));
    for (key, _) in keys.filter(|(key, _)| key.matches('.').count() == 2 && !key.contains(' ')) {
        assert!(key.starts_with("ansible.builtin."), "{key}");
    }
    let words = all.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let variables: Vec<&str> = words.filter(|word| word.starts_with("okno_") && word.len() > 5).collect();
    assert!(variables.len() > 50);
    for variable in variables {
        assert!(inventory.contains(&format!("\"{variable}\":")), "the inventory lacks {variable}");
    }
}

#[test]
fn an_office_server_gets_the_site_of_the_region_with_its_emblem() {
    let region = Region::new();
    let site = "[settings.web.site]\nname = \"МФЦ\"\nemblem = \"/etc/okno/emblem.svg\"\n\n[pages]";
    let refusal = region.edit(&[("[pages]", site)]).refusal();
    assert!(refusal.contains("expected emblem.svg in the folder"), "{refusal}");
    region.put("files/emblem.svg", "<svg/>");
    region.edit(&[("[pages]", site), ("name = ", "files = \"files\"\nname = ")]).render();
    let files = region.files();
    let office = |end: &str| {
        let (_, content) = files.iter().find(|(path, _)| path.ends_with(end)).expect(end);
        String::from_utf8_lossy(content).into_owned()
    };
    assert_eq!(office("/etc/okno-office/emblem"), "<svg/>");
    let settings: toml::Table = office("/etc/okno-office/office.toml").parse().expect("TOML");
    assert_eq!(settings["web"]["site"]["name"].as_str(), Some("МФЦ"));
    assert_eq!(settings["web"]["site"]["emblem"].as_str(), Some("/etc/okno-office/emblem"));
}

#[test]
fn an_older_copy_of_the_state_undoes_no_revocation() {
    let region = Region::new();
    region.render();
    region.authorities().caller("kiosk/stolen", DAY).expect("issued");
    let index = region.options.dir.join("state/certificates/issued.json");
    let safe = fs::read(&index).expect("read");
    let error =
        region.authorities().revoke_all(&["kiosk/stolen", "kiosk/typo"], None).expect_err("one is unknown");
    assert!(error.to_string().contains("kiosk/typo") && fs::read(&index).expect("read") == safe);
    // The command is interrupted before it writes the lists.
    region.authorities().revoke("kiosk/stolen", None).expect("revoked");
    assert!(region.render().changed.iter().any(|path| path.ends_with("clients.crl")));
    fs::write(&index, &safe).expect("put back");
    assert!(region.renew(30).warnings.iter().any(|text| text.contains("kiosk/stolen was revoked again")));

    region.authorities().caller("kiosk/later", DAY).expect("issued");
    region.authorities().revoke("kiosk/later", None).expect("revoked");
    region.render();
    fs::write(&index, &safe).expect("put back");
    assert!(region.refusal().contains("would work again"));
}

#[test]
fn a_removed_administrator_is_named() {
    let region = Region::new();
    region.edit(&[("callers = [", "callers = [\"admin/leaving\", ")]).render();
    assert!(
        region
            .edit(&[])
            .render()
            .warnings
            .iter()
            .any(|text| text.starts_with("admin/leaving is not in the topology"))
    );
}

#[test]
fn a_pulled_copy_and_ipv6_are_rendered() {
    let region = Region::new();
    let copy = [("# [copy]", "[copy]"), ("# directory", "directory"), ("# scratch", "scratch")];
    region
        .edit(
            &[
                &copy[..],
                &[
                    ("callers = [", "ipv6 = true\ncallers = ["),
                    ("id = 1,", "id = 1, metrics = \"10.9.0.1\","),
                ],
            ]
            .concat(),
        )
        .render();
    let (files, settings) = (region.files(), region.settings(1));
    let text = |path: &str| String::from_utf8_lossy(&files[path]).into_owned();
    assert!(
        text("hosts/copy/etc/okno/backup-copy.env")
            .contains("PULL='\"--from=/mnt/backup\" \"--to=/srv/okno-copy\"'\nREHEARSE=")
    );
    let key =
        okno_ops::backup::crypt::Identities::parse(&text("hosts/copy/etc/okno/copy.key")).expect("a key");
    assert!(settings["backup"]["recipients"].to_string().contains(&key.recipients()[0]));
    assert_eq!(
        [&settings["clients"]["listen"], &settings["ops"]["listen"]].map(|one| one.as_str()),
        [Some("[::]:7400"), Some("10.9.0.1:7402")]
    );
    assert!(text("prometheus-targets.json").contains("10.9.0.1:7402"));
}
