//! The programs that read the output of `oknoctl deploy render` accept it. `scripts/deploy` runs the playbooks.

use okno_e2e::{
    PATIENCE,
    cluster::{bare, binary_path},
    eventually,
};
use std::{
    fs,
    os::unix::{fs::PermissionsExt as _, net::UnixStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

const EXAMPLE: &str = include_str!("../../../../ops/ansible/topology.toml");

struct Operator {
    folder: tempfile::TempDir,
}

impl Operator {
    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn command(&self, program: &Path, line: &str) -> Command {
        let mut command = bare(program);
        command.args(line.split(' ')).current_dir(self.folder.path()).stdin(Stdio::null());
        command
    }

    /// Returns a program's exit code and both its outputs.
    fn run(&self, program: &Path, line: &str) -> (Option<i32>, String) {
        let output = self.command(program, line).output().expect("the program starts");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }

    fn accept(&self, program: &Path, line: &str) -> String {
        let (code, said) = self.run(program, line);
        assert_eq!(code, Some(0), "{} {line}: {said}", program.display());
        said
    }

    /// Copies a host's files to the folder `host`, and makes its settings name that folder as their root.
    fn install(&self, host: &str) {
        let (rendered, root) = (self.path("okno-deploy/rendered/hosts").join(host), self.path(host));
        for entry in walkdir::WalkDir::new(&rendered) {
            let from = entry.expect("listed").into_path();
            let to = root.join(from.strip_prefix(&rendered).expect("inside"));
            if from.is_dir() {
                fs::create_dir_all(to).expect("created");
                continue;
            }
            let mut text = fs::read_to_string(from).expect("read");
            for folder in ["/etc/", "/run/", "/var/", "/mnt/"] {
                for before in ['"', ' '] {
                    text = text.replace(
                        &format!("{before}{folder}"),
                        &format!("{before}{}{folder}", root.display()),
                    );
                }
            }
            let text = text
                .replace("/usr/bin/", &binary_path("").to_string_lossy())
                .replace("/usr/share/okno", concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops"));
            fs::write(&to, text).expect("written");
            fs::set_permissions(&to, fs::Permissions::from_mode(0o600)).expect("set");
        }
        for folder in ["run/okno-signer", "var/lib/okno", "mnt/backup"] {
            fs::create_dir_all(root.join(folder)).expect("created");
        }
    }
}

struct Signer(Child);

impl Drop for Signer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test]
async fn the_shipped_topology_renders_files_that_every_program_accepts() {
    let operator = Operator { folder: tempfile::tempdir().expect("a folder") };
    let [oknoctl, okno, signer] = ["oknoctl", "okno", "okno-signer"].map(binary_path);
    operator.accept(&signer, "trial --dir trial");
    for (name, folder) in [
        ("ca.pem", "signer/trusted"),
        ("crl.pem", "signer/lists"),
        ("system.key", "signer"),
        ("system.pem", "signer"),
        ("smev.pem", "files"),
    ] {
        fs::create_dir_all(operator.path(folder)).expect("created");
        fs::copy(operator.path("trial").join(name), operator.path(folder).join(name)).expect("copied");
    }
    // Switch on the example's commented part. All hosts are loopback, so that HAProxy looks up no name.
    let (plain, commented) = EXAMPLE.split_once("at the top, and:").expect("a commented part");
    let mut topology = format!("{plain}{}", commented.replace("\n#", "\n"))
        .replace("[connectors.smev]\n", "[connectors.smev]\nkinds.without_schemas = true\n")
        .replace("packages = \".\"", "files = \"files\"")
        .replace("[backup]\n", "[backup]\nsame_medium = true\n")
        .replace("smev.example", "127.0.0.1")
        .replace("smtp.mfc.example", "127.0.0.1");
    for id in [1, 2, 3, 11] {
        topology = topology.replace(&format!("n{id}.okno.mfc.example"), &format!("127.0.0.{id}"));
    }

    // The programs themselves find the mistakes in the settings that a topology passes on.
    for (from, to, expected) in [
        (
            "same_medium",
            "same_meduim",
            ":20: backup.same_meduim: unknown key `same_meduim`; did you mean `same_medium`?",
        ),
        (
            "id = 2,",
            "id = 2, settings.web.session_idle = '1s',",
            ":9: nodes.settings.web.session_idle: expected 1m to",
        ),
        ("from =", "form =", ":24: connectors.mail.smtp.form: unknown key `form`; did you mean `from`?"),
        ("keys.system", "kyes.system", ":32: signer.kyes.system: unknown key `kyes`; did you mean `keys`?"),
        (
            "{ code",
            "{ settings.web.sesion_idle = '2h', code",
            ":12: offices.settings.web.sesion_idle: unknown key",
        ),
    ] {
        fs::write(operator.path("topology.toml"), topology.replacen(from, to, 1)).expect("written");
        let (code, said) = operator.run(&oknoctl, "deploy render");
        assert!(code == Some(2) && said.contains(expected) && said.lines().count() == 1, "{to}: {said}");
    }
    assert!(!operator.path("okno-deploy").exists());
    fs::write(operator.path("topology.toml"), &topology).expect("written");
    operator.accept(&oknoctl, "deploy render");

    for host in ["node-1", "node-11", "office-sosnovaya", "balancer-1"] {
        operator.install(host);
    }
    for node in ["node-1", "node-11"] {
        operator.accept(&oknoctl, &format!("backup init --target {node}/mnt/backup"));
        operator.accept(&okno, &format!("check-config --config {node}/etc/okno/okno.toml"));
    }
    operator
        .accept(&binary_path("okno-office"), "check --config office-sosnovaya/etc/okno-office/office.toml");
    operator.accept(&binary_path("okno-notify"), "--check --config node-1/etc/okno/mail.toml");
    let mut serve = operator.command(&signer, "--config node-1/etc/okno-signer/signer.toml");
    let _signer = Signer(serve.stderr(Stdio::null()).spawn().expect("the signer starts"));
    let socket = operator.path("node-1/run/okno-signer/signer.sock");
    eventually("the signer listens", PATIENCE, async || UnixStream::connect(&socket)).await;
    operator.accept(&binary_path("okno-smev"), "--check --config node-1/etc/okno/smev.toml");

    // Only an installed HAProxy has its own user.
    let config = operator.path("balancer-1/etc/haproxy/haproxy.cfg");
    let text = fs::read_to_string(&config).expect("read");
    fs::write(&config, text.replace("    user haproxy\n    group haproxy\n", "")).expect("written");
    let haproxy = ["/usr/sbin/haproxy", "/usr/local/lib/proxies/haproxy"].map(Path::new);
    let haproxy = haproxy.into_iter().find(|path| path.exists()).expect("`make setup-test` installs HAProxy");
    operator.accept(haproxy, "-c -f balancer-1/etc/haproxy/haproxy.cfg");

    let rendered =
        |name: &str| fs::read_to_string(operator.path("okno-deploy/rendered").join(name)).expect("read");
    let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops");
    fs::write(
        operator.path("prometheus.yml"),
        rendered("prometheus.yml").replace("/usr/share/doc/okno", rules),
    )
    .expect("written");
    fs::write(operator.path("prometheus-targets.json"), rendered("prometheus-targets.json"))
        .expect("written");
    let said = operator.accept(Path::new("promtool"), "check config prometheus.yml");
    assert!(!said.contains("WARNING"), "{said}");

    // A check fails while a revocation list is about to expire, and a renewal mends that.
    operator.accept(&okno, "certificates --dir okno-deploy/state/certificates lists --current 10d");
    operator.accept(&oknoctl, "deploy render");
    let (code, said) = operator.run(&oknoctl, "deploy check");
    assert!(code == Some(1) && said.contains("clients.crl expires on"), "{said}");
    operator.accept(&oknoctl, "deploy renew");
    operator.accept(&oknoctl, "deploy check");
}
