//! The program behind its socket: against its own conformance test, recorded signatures and the `openssl` program.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod keys;
mod stamps;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use okno_signing::{Error, Reason, Signer, signature_der};

const PROGRAM: &str = env!("CARGO_BIN_EXE_okno-signer");
const TEXT: &[u8] = "Решение № 7\n".as_bytes();

struct Trial {
    folder: tempfile::TempDir,
    process: Option<Child>,
    signer: Signer,
}

impl Trial {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let trial = Self { signer: Signer::new(folder.path().join("signer.sock")), folder, process: None };
        trial.good("trial --dir .");
        trial.write("text", TEXT);
        trial
    }

    async fn served() -> Self {
        let mut trial = Self::new();
        trial.start().await;
        trial
    }

    async fn start(&mut self) {
        self.stop();
        self.process = Some(
            Command::new(PROGRAM)
                .arg("--config")
                .arg(self.path("signer.toml"))
                .stderr(Stdio::null())
                .spawn()
                .unwrap(),
        );
        until(async || self.signer.hello().await.is_ok()).await;
    }

    fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().unwrap();
            process.wait().unwrap();
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.path(name)).unwrap()
    }

    fn write(&self, name: &str, bytes: &[u8]) {
        std::fs::write(self.path(name), bytes).unwrap();
    }

    fn set(&self, old: &str, new: &str) {
        let settings = String::from_utf8(self.read("signer.toml")).unwrap();
        assert!(settings.contains(old));
        self.write("signer.toml", settings.replace(old, new).as_bytes());
    }

    fn run(&self, command: &mut Command, line: &str) -> (bool, String) {
        let output = command.args(line.split(' ')).current_dir(self.folder.path()).output().unwrap();
        (
            output.status.success(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    }

    fn good(&self, line: &str) -> String {
        let (good, output) = self.run(&mut Command::new(PROGRAM), line);
        assert!(good, "{output}");
        output
    }

    fn bad(&self, line: &str) -> String {
        let (good, output) = self.run(&mut Command::new(PROGRAM), line);
        assert!(!good, "{output}");
        output
    }

    fn openssl(&self, line: &str) {
        self.write("openssl.cnf", b"openssl_conf = a\n[a]\nengines = b\n[b]\ngost = c\n[c]\ndefault_algorithms = ALL\n[req]\ndistinguished_name = d\n[d]\n");
        let (good, output) =
            self.run(Command::new("openssl").env("OPENSSL_CONF", self.path("openssl.cnf")), line);
        assert!(good, "openssl {line}: {output}");
    }

    /// Signs with `openssl cms` using these options and returns the signer's verification.
    async fn of_openssl(&self, options: &str) -> Result<okno_signing::Verified, Error> {
        self.openssl(&format!("cms -sign -binary -in text -out made.sig {options}"));
        self.signer.verify_cms(TEXT, &signature_der(&self.read("made.sig")).unwrap()).await
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        self.stop();
    }
}

async fn until(holds: impl AsyncFn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !holds().await {
        assert!(Instant::now() < deadline, "not within a minute");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn reason<T: std::fmt::Debug>(answer: Result<T, Error>) -> Reason {
    let error = answer.unwrap_err();
    error.reason().unwrap_or_else(|| panic!("{error}"))
}

#[tokio::test]
async fn the_built_in_signer_conforms() {
    let trial = Trial::served().await;
    assert!(trial.good("conform --socket signer.sock --trial .").contains("17 of 17 rules are kept"));
    assert_eq!(std::fs::metadata(trial.path("signer.sock")).unwrap().permissions().mode() & 0o777, 0o660);
}

#[tokio::test]
async fn the_conformance_test_finds_a_signer_that_agrees_to_everything() {
    let trial = Trial::served().await;
    let good =
        trial.signer.verify_cms(TEXT, &trial.signer.sign_cms("officer", TEXT).await.unwrap()).await.unwrap();
    let mut answer = serde_json::to_value(good).unwrap();
    answer.as_object_mut().unwrap().extend([
        ("version".into(), 1.into()),
        ("means".into(), "yes".into()),
        ("value".into(), "AAAA".into()),
    ]);
    let listener = UnixListener::bind(trial.path("yes.sock")).unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (mut stream, answer) = (BufReader::new(stream.unwrap()), serde_json::json!({"ok": answer}));
            std::thread::spawn(move || -> std::io::Result<()> {
                loop {
                    let mut line = String::new();
                    stream.read_line(&mut line)?;
                    let length = serde_json::from_str::<serde_json::Value>(&line)?["length"]
                        .as_u64()
                        .filter(|length| *length < 1 << 30)
                        .unwrap_or(0);
                    std::io::copy(&mut (&mut stream).take(length), &mut std::io::sink())?;
                    writeln!(stream.get_mut(), "{answer}")?;
                }
            });
        }
    });
    let output = trial.bad("conform --socket yes.sock --trial .");
    for rule in ["digests are", "a raw signature", "a revoked certificate", "content that is cut short"] {
        assert!(output.contains(&format!("BROKEN  {rule}")), "{output}");
    }
}

#[tokio::test]
async fn recorded_signatures_are_taken() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples");
    let sample = |name: &str| std::fs::read(samples.join(name)).unwrap();
    let mut trial = Trial::served().await;
    let (attachment, signature) = (sample("attachment.txt"), sample("attachment.txt.p7s"));
    assert_eq!(reason(trial.signer.verify_cms(&attachment, &signature).await), Reason::Untrusted);

    trial.set("trusted = [", &format!("trusted = [{:?}, ", samples.join("cert256.pem")));
    trial.start().await;
    let in_2027 = 1_800_000_000;
    let verified = trial
        .signer
        .verify_cms_from(&attachment[..], attachment.len() as u64, &signature, Some(in_2027))
        .await
        .unwrap();
    assert_eq!(
        (verified.name.as_str(), verified.serial.as_str()),
        ("Okno test GOST 2012-256", "57b38579198fb8886de6f8ff4be36402f0b7464c")
    );

    let message = String::from_utf8(sample("send-request.xml")).unwrap();
    let inside = |name: &str| {
        message.split_once(&format!("<ds:{name}>")).unwrap().1.split_once(&format!("</ds:{name}>")).unwrap().0
    };
    let bytes = |name: &str| BASE64_STANDARD.decode(inside(name)).unwrap();
    assert_eq!(
        trial.signer.digest(&sample("send-request.signed-bytes")).await.unwrap(),
        bytes("DigestValue")
    );
    let signed = format!(
        "<ds:SignedInfo xmlns:ds=\"http://www.w3.org/2000/09/xmldsig#\">{}</ds:SignedInfo>",
        inside("SignedInfo")
    );
    let call = serde_json::json!({"call": "verify-raw", "certificate": inside("X509Certificate"), "signature": inside("SignatureValue"), "at": in_2027, "length": signed.len()});
    let mut connection =
        BufReader::new(std::os::unix::net::UnixStream::connect(trial.path("signer.sock")).unwrap());
    write!(connection.get_mut(), "{call}\n{signed}").unwrap();
    let answer = connection.lines().next().unwrap().unwrap();
    assert!(answer.starts_with("{\"ok\":") && answer.contains(&verified.serial), "{answer}");
}

#[tokio::test]
async fn openssl_takes_our_signatures_and_we_take_its() {
    let trial = Trial::served().await;
    trial.write("ours.sig", &trial.signer.sign_cms("officer", TEXT).await.unwrap());
    trial.write("trust.pem", &[trial.read("ca.pem"), trial.read("crl.pem")].concat());
    trial.openssl("cms -verify -cades -binary -inform DER -in ours.sig -content text -CAfile trust.pem -crl_check -purpose any");
    trial.write("ours.raw", &trial.signer.sign_raw("officer", TEXT).await.unwrap());
    trial.openssl("x509 -in officer.pem -pubkey -noout -out officer.pub");
    trial.openssl("dgst -md_gost12_256 -verify officer.pub -signature ours.raw text");

    trial.openssl("dgst -md_gost12_256 -sign officer.key -out its.raw text");
    let certificate = trial.signer.certificate("officer").await.unwrap();
    trial.signer.verify_raw(&certificate, TEXT, &trial.read("its.raw")).await.unwrap();
    assert_eq!(
        reason(
            trial
                .signer
                .verify_raw(&trial.signer.certificate("system").await.unwrap(), TEXT, &trial.read("its.raw"))
                .await
        ),
        Reason::Mismatch
    );
    // The last form has indefinite lengths, as CryptoPro writes them.
    for form in [
        "-outform PEM",
        "-outform DER -noattr",
        "-outform DER -keyid",
        "-outform DER -cades",
        "-outform DER -stream",
    ] {
        let verified =
            trial.of_openssl(&format!("-signer officer.pem -inkey officer.key {form}")).await.unwrap();
        assert_eq!(verified.snils.as_deref(), Some("11223344595"), "{form}");
        assert_eq!(
            reason(trial.signer.verify_cms(b"other", &signature_der(&trial.read("made.sig")).unwrap()).await),
            Reason::Mismatch,
            "{form}"
        );
    }
    assert_eq!(
        reason(trial.of_openssl("-outform DER -signer officer.pem -inkey officer.key -nocerts").await),
        Reason::Malformed
    );
    assert_eq!(reason(trial.of_openssl("-outform DER -signer officer.pem -inkey officer.key -signer revoked.pem -inkey revoked.key").await), Reason::Revoked);
    trial.openssl("req -x509 -newkey rsa:2048 -nodes -keyout rsa.key -out rsa.pem -subj /CN=rsa");
    assert_eq!(
        reason(trial.of_openssl("-outform DER -signer rsa.pem -inkey rsa.key").await),
        Reason::UnsupportedAlgorithm
    );
}

#[tokio::test]
async fn chains_are_followed_and_only_authorities_issue() {
    let mut trial = Trial::new();
    let issue = |name: &str, issuer: &str, extension: &str| {
        let key = format!("-newkey gost2012_512 -pkeyopt paramset:A -nodes -keyout {name}.key");
        trial.openssl(&format!("req -x509 {key} -out {name}.pem -subj /CN={name} -CA {issuer}.pem -CAkey {issuer}.key -addext {extension}"));
    };
    issue("middle", "ca", "basicConstraints=critical,CA:TRUE");
    issue("leaf", "middle", "keyUsage=digitalSignature");
    issue("cipher", "ca", "keyUsage=keyEncipherment");
    issue("homemade", "officer", "keyUsage=digitalSignature");
    trial.start().await;
    let leaf = "-outform DER -signer leaf.pem -inkey leaf.key -certfile middle.pem";
    assert!(
        trial.of_openssl(leaf).await.unwrap_err().to_string().contains("no revocation list of CN=middle")
    );
    assert_eq!(
        reason(trial.of_openssl("-outform DER -signer leaf.pem -inkey leaf.key").await),
        Reason::Untrusted
    );
    assert_eq!(
        reason(trial.of_openssl("-outform DER -signer cipher.pem -inkey cipher.key").await),
        Reason::WrongUsage
    );
    assert_eq!(
        reason(
            trial
                .of_openssl("-outform DER -signer homemade.pem -inkey homemade.key -certfile officer.pem")
                .await
        ),
        Reason::Untrusted
    );

    trial.set("[keys]", "without_list = \"accept\"\n[keys]");
    trial.start().await;
    assert!(!trial.of_openssl(leaf).await.unwrap().revocation_checked);
    trial.good("trial --dir . --revoke middle");
    until(async || trial.of_openssl(leaf).await.is_err_and(|error| error.reason() == Some(Reason::Revoked)))
        .await;
}

#[tokio::test]
async fn revocation_lists_are_reloaded_and_stale_or_foreign_ones_decide_nothing() {
    let trial = Trial::served().await;
    let signer = &trial.signer;
    let (officer, system) =
        (signer.sign_cms("officer", TEXT).await.unwrap(), signer.sign_cms("system", TEXT).await.unwrap());
    let says = async |signature: &[u8], words: &str| {
        signer.verify_cms(TEXT, signature).await.is_err_and(|error| error.to_string().contains(words))
    };
    let reports = async |urgent: bool, words: &str| {
        let problems = signer.status().await.unwrap().problems;
        problems.iter().any(|problem| problem.urgent == urgent && problem.text.contains(words))
    };
    assert_eq!(signer.status().await.unwrap().problems, []);
    trial.good("trial --dir . --revoke officer");
    until(async || says(&officer, "was revoked").await).await;
    assert!(reports(true, "key `officer`: revoked").await);

    trial.good("trial --dir . --list-days -1");
    until(async || says(&system, "outdated").await).await;
    assert!(signer.verify_cms(TEXT, &system).await.unwrap_err().is_away());
    assert!(says(&officer, "was revoked").await);
    assert!(trial.good("--config signer.toml --check").contains("is outdated since"));
    assert!(reports(false, "is outdated since").await);
    trial.write("crl.pem", b"half a download");
    until(async || reports(false, "changed files are not taken").await).await;

    // Install a list from an authority with the same name but another key.
    trial.write("crl.pem", &Trial::new().read("crl.pem"));
    until(async || says(&system, "no revocation list").await).await;
}

#[tokio::test]
async fn no_changed_byte_of_a_signature_stops_the_signer_or_changes_who_signed() {
    let trial = Trial::served().await;
    let signature = trial.signer.sign_cms("officer", TEXT).await.unwrap();
    let whole = trial.signer.verify_cms(TEXT, &signature).await.unwrap();
    for place in 0..signature.len() {
        let mut changed = signature.clone();
        changed[place] ^= 0x81;
        match trial.signer.verify_cms(TEXT, &changed).await {
            Ok(verified) => {
                assert_eq!((&verified.subject, &verified.serial), (&whole.subject, &whole.serial), "{place}")
            }
            Err(error) => assert!(!error.is_away(), "{place}: {error}"),
        }
    }
    assert_eq!(
        reason(trial.signer.verify_cms(TEXT, &signature[..signature.len() - 1]).await),
        Reason::Malformed
    );
    assert_eq!(reason(trial.signer.verify_cms(TEXT, &[0x30, 0x80].repeat(100_000)).await), Reason::Malformed);
    assert_eq!(reason(trial.signer.verify_cms(TEXT, &vec![0x30; 2 << 20]).await), Reason::TooLarge);
}

#[tokio::test]
async fn a_client_outlives_its_signer() {
    let mut trial = Trial::served().await;
    assert!(trial.bad("--config signer.toml").contains("another signer listens"));
    trial.stop();
    assert!(trial.signer.sign_raw("system", TEXT).await.unwrap_err().is_away());
    trial.start().await;
    assert!(trial.signer.sign_cms_from("system", TEXT, 1000).await.unwrap_err().is_away());
    assert_eq!(trial.signer.sign_raw("system", TEXT).await.unwrap().len(), 64);
}

/// Astra Linux has its engine under another name, and loads it in the system's settings.
#[test]
fn an_engine_that_the_system_loads_is_used() {
    let trial = Trial::new();
    let said = Command::new("openssl").args(["version", "-e"]).output().unwrap().stdout;
    let engines = String::from_utf8(said).unwrap().split('"').nth(1).unwrap().to_owned();
    let settings = format!(
        "openssl_conf = a\n[a]\nengines = b\n[b]\ngost = c\n[c]\ndynamic_path = {engines}/gost.so\ndefault_algorithms = ALL\n"
    );
    std::fs::write(trial.path("system.cnf"), settings).unwrap();
    let mut signer = Command::new(PROGRAM);
    signer.env("OPENSSL_ENGINES", trial.folder.path()).env("OPENSSL_CONF", trial.path("system.cnf"));
    let (good, output) = trial.run(&mut signer, "--config signer.toml --check");
    assert!(good, "{output}");
}

#[test]
fn setup_errors_are_reported() {
    let trial = Trial::new();
    let check = "--config signer.toml --check";
    assert!(!trial.good(check).contains("warning: key"), "the trial's invalid keys are unwatched");
    let settings = std::fs::read_to_string(trial.path("signer.toml")).unwrap();
    std::fs::write(trial.path("signer.toml"), settings.replace(", unwatched = true", "")).unwrap();
    assert!(trial.good(check).contains("warning: key `expired`: expired"));
    let (good, output) = trial.run(Command::new(PROGRAM).env("OPENSSL_ENGINES", trial.folder.path()), check);
    assert!(!good && output.contains("apt install libengine-gost-openssl"), "{output}");
    assert!(trial.good("engine").contains("with the GOST engine"));
    assert!(!trial.run(Command::new(PROGRAM).env("OPENSSL_ENGINES", trial.folder.path()), "engine").0);
    trial.set("certificate = \"system.pem\"", "certificate = \"smev.pem\"");
    assert!(trial.bad(check).contains("smev.pem is not the certificate of system.key"));
    std::fs::set_permissions(trial.path("esia.key"), std::fs::Permissions::from_mode(0o644)).unwrap();
    assert!(trial.bad(check).contains("chmod 600"));
    trial.write("crl.pem", b"<html>404</html>");
    assert!(trial.bad(check).contains("crl.pem holds no revocation list"));
}

#[tokio::test]
async fn explicitly_trusted_certificates_are_still_checked_for_revocation() {
    let mut trial = Trial::new();
    trial.set("trusted = [", "trusted = [\"revoked.pem\", \"officer.pem\", ");
    trial.start().await;
    assert_eq!(
        reason(trial.of_openssl("-outform DER -signer revoked.pem -inkey revoked.key").await),
        Reason::Revoked
    );
    assert!(
        trial
            .of_openssl("-outform DER -signer officer.pem -inkey officer.key")
            .await
            .unwrap()
            .revocation_checked
    );
}

/// Starts a web server that answers every request with the current contents of a file. Returns its address.
fn publish(file: PathBuf) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/ca.crl", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head =
                BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            let is_get =
                head.collect::<Vec<_>>().first().is_some_and(|line| line.starts_with("GET /ca.crl "));
            let body = if is_get { std::fs::read(&file).unwrap() } else { Vec::new() };
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
            // The signer may have been stopped in the meantime.
            drop(stream.write_all(&[head.as_bytes(), &body].concat()));
        }
    });
    address
}

#[tokio::test]
async fn lists_are_downloaded_and_a_bad_download_changes_nothing() {
    let mut trial = Trial::new();
    trial.set("revocation_lists = [\"crl.pem\"]", "");
    trial.start().await;
    let signature = trial.signer.sign_cms("officer", TEXT).await.unwrap();
    let fault = async |signer: &Signer| {
        signer.try_verify_cms(TEXT, &signature).await.unwrap().err().map(|refusal| refusal.reason)
    };
    assert_eq!(fault(&trial.signer).await, Some(Reason::RevocationUnknown));
    assert!(trial.good("refresh --config signer.toml").contains("names no address"));

    let address = publish(trial.path("crl.pem"));
    trial.set(
        "[keys]",
        &format!("[refresh]\naddresses = [\"{address}\"]\nfolder = \"lists\"\nevery_seconds = 1\n[keys]"),
    );
    trial.start().await;
    until(async || fault(&trial.signer).await.is_none()).await;
    let before = trial.signer.status().await.unwrap().revision;
    trial.good("trial --dir . --revoke officer");
    until(async || fault(&trial.signer).await == Some(Reason::Revoked)).await;
    assert_ne!(trial.signer.status().await.unwrap().revision, before);

    for (served, why) in
        [(b"<html>".to_vec(), "no revocation list"), (Trial::new().read("crl.pem"), "not signed")]
    {
        trial.write("crl.pem", &served);
        let output = trial.bad("refresh --config signer.toml");
        assert!(output.contains(why), "{output}");
    }
    trial.start().await;
    assert_eq!(fault(&trial.signer).await, Some(Reason::Revoked));
    trial.set(&address, "ftp://lists.invalid/ca.crl");
    assert!(trial.bad("--config signer.toml --check").contains("expected http://"));
}
