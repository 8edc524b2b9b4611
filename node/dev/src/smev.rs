//! Emulated government systems for a development cluster (R-I3, R-I7): the signer with a trial authority, the
//! СМЭВ emulator, and the connector to it. The demo sends a few requests through them. If a program or the GOST
//! engine is missing, the cluster runs without them.

use crate::{
    channel::ChannelDemo,
    cluster::DevCluster,
    prepare::{self, DevFile},
    processes::NodeProcess,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result, bail, ensure};
use okno_client::v1 as proto;
use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The channel that the bundled modules use, which is also the id in its connector's certificate.
const CHANNEL: &str = "smev";
/// A charge identifier (УИН) for which the emulator has an unpaid charge.
const UIN: &str = "18810000000000000001";
/// The cadastral number of a made-up flat.
const FLAT: &str = "50:00:0000000:1";
const READY_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(20);

pub struct SmevDemo {
    /// The directory with the keys, settings and logs of the three programs.
    folder: PathBuf,
    modules: PathBuf,
    /// The address of the emulator's SOAP, ESIA and control endpoint.
    http: String,
    /// The connector, the emulator and the signer, in the order in which they are stopped.
    programs: [NodeProcess; 3],
}

impl SmevDemo {
    /// Starts the signer and the emulator, and adds the signer to the nodes' settings. The nodes must not be
    /// running yet. The error explains to the user what is missing.
    pub async fn start(file: &DevFile, t: &Terminal) -> Result<Self> {
        let own = std::env::current_exe().context("finding this program's own file")?;
        let folder = file.directory.join("state");
        let program = |name: &str, arguments: Vec<OsString>| {
            let binary = own.with_file_name(name);
            ensure!(
                binary.is_file(),
                tr!(
                    t,
                    "рядом с okno нет программы {name} (её собирает make build)",
                    "{name} is not beside okno (make build builds it)"
                )
            );
            Ok(NodeProcess::program(&binary, arguments, &folder.join(format!("{name}.log"))))
        };
        let (ready, socket) = (folder.join("state.json"), folder.join("signer.sock"));
        let config = |name: &str| vec!["--config".into(), folder.join(name).into()];
        let mut signer = program("okno-signer", config("signer.toml"))?;
        let flags = [
            "--listen".into(),
            "127.0.0.1:0".into(),
            "--keys".into(),
            folder.clone(),
            "--ready".into(),
            ready.clone(),
        ];
        let mut emulator = program("okno-state", flags.map(OsString::from).into())?;
        let connector = program("okno-smev", config("smev.toml"))?;

        let mut trial = tokio::process::Command::new(own.with_file_name("okno-signer"));
        let made =
            trial.args(["trial", "--dir"]).arg(&folder).output().await.context("starting okno-signer")?;
        ensure!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr).trim());
        let modules = std::path::absolute(folder.join("modules"))?;
        okno_ops::embedded::write_modules(&modules)
            .with_context(|| format!("writing {}", modules.display()))?;
        // Clear the readiness file, so that one from an earlier run is not mistaken for this run's.
        std::fs::write(&ready, "").with_context(|| format!("writing {}", ready.display()))?;
        start_and_wait(&mut signer, || std::os::unix::net::UnixStream::connect(&socket).ok()).await?;
        let (http, ftp) = start_and_wait(&mut emulator, || {
            let line: serde_json::Value = serde_json::from_slice(&std::fs::read(&ready).ok()?).ok()?;
            Some((line["http"].as_str()?.to_owned(), line["ftp"].as_str()?.to_owned()))
        })
        .await?;
        std::fs::write(folder.join("smev.toml"), settings(file, &modules, &http, &ftp)?)
            .context("writing the connector's file")?;
        for node in &file.nodes {
            prepare::set(node, "signer", "socket", &socket.display().to_string())?;
            prepare::set(node, "signer", "result_key", "system")?;
        }
        Ok(Self { folder, modules, http, programs: [connector, emulator, signer] })
    }

    /// Installs the modules, starts the connector, and makes a case request a charge, an ИНН and an extract from ЕГРН.
    pub async fn play(&mut self, cluster: &DevCluster, story: &ChannelDemo<'_>) -> Result<()> {
        let t = story.terminal;
        let modules = self.install(cluster).await?.join(", ");
        self.programs[0].start()?;
        t.detail(&tr!(
            t,
            "В учебной СМЭВ установлены модули: {modules}",
            "The emulated СМЭВ has these modules: {modules}"
        ));
        let case = story.accepted_case("state").await?;
        t.detail(&tr!(
            t,
            "Дело {case} спрашивает ГИС ГМП о начислении {UIN}: запрос подписан по ГОСТ и уходит в СМЭВ",
            "Case {case} asks ГИС ГМП about the charge {UIN}, in a request with a GOST signature"
        ));
        let sent_at = Instant::now();
        let answer = self.ask(story, &case, "gmp.charges-by-uin", &[("uin", UIN)]).await?;
        let charge = answer.charges.first().context("the answer has no charge")?;
        let (time, signer, sum) =
            (t.since(sent_at), &answer.signed_by, t.decimal(charge.to_pay as f64 / 100.0, 2));
        t.step(&tr!(t, "Ответ ГИС ГМП через {time}: к оплате {sum} ₽; подпись проверена: {signer}", "The emulated state payment system answers in {time}: {sum} ₽ are due. Its GOST signature is verified"));
        let (inn, extract) = tokio::try_join!(
            self.ask(story, &case, "inn.by-document", &[]),
            self.ask(story, &case, "egrn.extract", &[("cadastral_number", FLAT), ("object", "flat")])
        )?;
        let (inn, extract) = (inn.summary, extract.summary);
        t.detail(&tr!(
            t,
            "ФНС по паспорту из дела: {inn}. Специалист может внести его в дело",
            "The tax service answers for the case's passport: {inn}"
        ));
        t.detail(&tr!(
            t,
            "Росреестр на подписанный пакет: {extract}",
            "The land registry answers the signed package: {extract}"
        ));
        story.record_steps(&case).await
    }

    /// Sends one request from the case, and waits for its answer. Fields without a value here are prefilled.
    async fn ask(
        &self,
        story: &ChannelDemo<'_>,
        case: &str,
        kind: &str,
        values: &[(&str, &str)],
    ) -> Result<proto::AuthorityAnswer> {
        let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let request = proto::KindRequest { kind: kind.into(), values, ..Default::default() };
        let query =
            proto::AskKindsRequest { case_id: case.into(), requests: vec![request], ..Default::default() };
        let number = *story.officer.read(query).await?.requests.first().context("an ask has a request")?;
        let answer = story.poll_until("the state's answer", || async {
            let request = proto::GetAnswerRequest { case_id: case.into(), number, ..Default::default() };
            let read = story.officer.read(request).await?;
            let request = read.request.unwrap_or_default();
            match request.state.as_str() {
                "planned" | "sent" => Ok(None),
                "answered" => read.answer.context("an answer that cannot be read").map(Some),
                other => bail!("it ended as {other}: {}", request.summary),
            }
        });
        answer.await.with_context(|| format!("{kind}; okno-smev said: {}", self.programs[0].log_tail(5)))
    }

    /// Installs the channel and then every module. Returns the modules' names.
    async fn install(&self, cluster: &DevCluster) -> Result<Vec<String>> {
        let entries = std::fs::read_dir(&self.modules).context("reading the modules")?.flatten();
        let folders = entries.filter(|entry| entry.path().join("module.toml").is_file());
        let mut names: Vec<String> =
            folders.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        let files = names.iter().map(|name| format!("{name}/module.toml"));
        for file in [format!("{CHANNEL}.toml")].into_iter().chain(files) {
            let text = std::fs::read_to_string(self.modules.join(&file))
                .with_context(|| format!("reading {file}"))?;
            cluster
                .admin()
                .install_module(&file, text)
                .await
                .with_context(|| format!("installing {file}"))?;
        }
        Ok(names)
    }

    pub fn print_usage(&self, terminal: &Terminal) {
        let (http, folder) = (&self.http, self.folder.display());
        terminal.plain(&tr!(
            terminal,
            "Учебная СМЭВ: http://{http}/control; её ключи и журналы: {folder}",
            "The emulated СМЭВ: http://{http}/control; its keys and logs: {folder}"
        ));
    }

    /// Stops the programs. The connector stops first, so that it can settle its messages while the others
    /// still run.
    pub async fn stop(&mut self) {
        for program in &mut self.programs {
            // A program that cannot be stopped is killed on drop.
            let _ended = program.stop().await;
        }
    }
}

/// Starts a program, and polls `probe` until it returns a value, which shows that the program is ready.
async fn start_and_wait<T>(program: &mut NodeProcess, probe: impl Fn() -> Option<T>) -> Result<T> {
    program.start()?;
    let deadline = Instant::now() + READY_TIMEOUT;
    loop {
        if let Some(probe) = probe() {
            return Ok(probe);
        }
        if program.exit_status()?.is_some() || Instant::now() > deadline {
            bail!("{}: {}", program.log_path().display(), program.log_tail(1));
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Returns the text of the connector's settings file.
fn settings(file: &DevFile, modules: &Path, http: &str, ftp: &str) -> Result<String> {
    let pair = file.identity("connector", CHANNEL)?;
    let endpoints: Vec<String> = file.nodes.iter().map(|node| node.clients.to_string()).collect();
    let [ca, cert, key, modules] =
        [&file.clients_authority()?.certificate, &pair.certificate, &pair.key, modules]
            .map(|path: &Path| toml::Value::from(path.display().to_string()));
    let cluster = &file.cluster;
    Ok(format!(
        r#"# The connector of a development cluster, as `okno dev` writes it at every start.
format = 1

[okno]
endpoints = {endpoints:?}
cluster = "{cluster}"
ca = {ca}
cert = {cert}
key = {key}

[connector]
channel = "{CHANNEL}"
instance = "okno-dev"

[signer]
socket = "signer.sock"
key = "system"

[kinds]
modules = {modules}
without_schemas = true
settings.epgu.targets.other = "10000000000"

[smev]
url = "http://{http}/smev/v1.3/ws"
certificates = ["smev.pem"]
poll_ms = 300
answers_a_second = 100
calls_a_second = 300
requests_a_second = 100
lease_ms = 5000

[ftp]
address = "{ftp}"
"#
    ))
}
