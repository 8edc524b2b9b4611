//! The demo of an integration channel and its connector (R-I1, R-I2, R-I4). A case sends a request, and the
//! connector, which a node supervises, fails once. The channel dispatches the request again, and the response
//! reaches the case byte for byte.

use crate::{
    client::DemoClient,
    cluster::DevCluster,
    fixtures,
    ledger::Ledger,
    mail,
    prepare::{DevFile, NodeEntry},
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result, bail};
use okno_client::v1 as proto;
use okno_connectors::{Handler, Message, Setup, Verdict, Work};
use proto::advance_case_request::Step;
use sha2::{Digest, Sha256};
use std::{
    path::Path,
    time::{Duration, Instant},
};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// The code of the demo channel. `CONNECTOR` below is the id in the development cluster's connector
/// certificate.
pub const CHANNEL: &str = "register";
pub const CONNECTOR: &str = "smev";
const REQUEST_CODE: &str = "register-extract";
const REQUEST: &str = "<Запрос><Предмет>сведения из реестра</Предмет></Запрос>";
const RESPONSE: &str = "<Ответ><Сведения>подтверждены</Сведения></Ответ>";
/// The error that the connector reports for its first attempt.
const FAILURE: &str = "сервис ведомства не отвечает";
/// The time allowed for the acknowledgement, failure, retry delay and response. A connector that was refused
/// waits up to 10 s.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(50);

/// Returns the text of the demo module, which configures the channel and the request that cases of `service`
/// may send to it.
fn module(service: &str) -> String {
    format!(
        r#"format = 1

[channel]
code = "{CHANNEL}"
title = {{ ru = "Учебный реестр", en = "A trial register" }}
connectors = ["{CONNECTOR}"]

[channel.retry]
attempts = 5
base_ms = 1000
max_ms = 5000

[[process]]
service = "{service}"

[[process.ask]]
code = "{REQUEST_CODE}"
title = {{ ru = "Сведения из реестра", en = "Register extract" }}
requests = [{{ channel = "{CHANNEL}", kind = "extract" }}]
"#
    )
}

/// Installs the modules that define the demo channel and the demo's mail.
pub async fn install(admin: &DemoClient, service: &str, terminal: &Terminal) -> Result<()> {
    admin.install_module("trial-mail.toml", mail::module()).await.context("installing the mail's module")?;
    let version =
        admin.install_module("register.toml", module(service)).await.context("installing a module")?;
    terminal.detail(&tr!(
        terminal,
        "Установлен модуль обмена: канал {CHANNEL}, версия настроек {version}",
        "A module is installed: channel {CHANNEL}, version {version} of the settings"
    ));
    Ok(())
}

/// Returns the node that supervises the demo connector.
fn host(file: &DevFile) -> Result<&NodeEntry> {
    file.nodes.first().context("a cluster has nodes")
}

/// Adds the demo connector to its node's settings, using the current path of this executable.
pub fn configure_connector(file: &DevFile) -> Result<()> {
    let node = host(file)?;
    let text = std::fs::read_to_string(&node.settings)
        .with_context(|| format!("reading {}", node.settings.display()))?;
    let program = std::env::current_exe().context("finding this program's own file")?;
    let updated = with_connector(&text, &program, &file.directory)?;
    if updated != text {
        std::fs::write(&node.settings, updated)
            .with_context(|| format!("writing {}", node.settings.display()))?;
    }
    Ok(())
}

fn with_connector(text: &str, program: &Path, directory: &Path) -> Result<String> {
    let mut table: toml::Table = text.parse().context("reading a node's settings")?;
    let command = [
        program.display().to_string(),
        "dev".to_owned(),
        "--connector".to_owned(),
        "--dir".to_owned(),
        directory.display().to_string(),
    ];
    let section = toml::Table::from_iter([("command".to_owned(), toml::Value::from(command.to_vec()))]);
    let all = table.entry("connectors").or_insert_with(|| toml::Table::new().into());
    let all = all.as_table_mut().context("the connectors of a node's settings are a table")?;
    if all.get(CONNECTOR).and_then(toml::Value::as_table) == Some(&section) {
        return Ok(text.to_owned());
    }
    all.insert(CONNECTOR.to_owned(), section.into());
    let heading: String =
        text.lines().take_while(|line| line.starts_with('#')).map(|line| format!("{line}\n")).collect();
    Ok(heading + &toml::to_string(&table).context("writing a node's settings")?)
}

/// Runs the demo connector until SIGTERM. A node starts it as `okno dev --connector`.
pub async fn run_connector(directory: &Path) -> Result<()> {
    let file = DevFile::read(directory)?;
    let client = DemoClient::anywhere(&file, "connector", CONNECTOR)?.into_client();
    let stop = CancellationToken::new();
    let told = stop.clone();
    let mut terminate = signal(SignalKind::terminate()).context("listening for SIGTERM")?;
    tokio::spawn(async move {
        terminate.recv().await;
        told.cancel();
    });
    tokio::join!(
        okno_connectors::run(client.clone(), Setup::new(CHANNEL, "okno dev"), FailOnce, stop.clone()),
        okno_connectors::run(client, Setup::new(mail::CHANNEL, "okno dev"), mail::Discard, stop),
    );
    Ok(())
}

/// A connector handler that fails the first attempt of every message.
struct FailOnce;

impl Handler for FailOnce {
    async fn handle(&self, message: Message, _work: Work) -> Verdict {
        if message.failed_attempts == 0 {
            return Verdict::fail(FAILURE);
        }
        Verdict::complete("сведения подтверждены", RESPONSE.as_bytes().to_vec())
    }
}

pub struct ChannelDemo<'a> {
    pub terminal: &'a Terminal,
    pub officer: &'a DemoClient,
    pub ledger: &'a Ledger,
    pub service: &'a proto::Service,
    /// A prefix that distinguishes this run's document references from those of earlier runs in the same
    /// directory.
    pub run: &'a str,
}

impl ChannelDemo<'_> {
    pub async fn play(&self, cluster: &DevCluster) -> Result<()> {
        let t = self.terminal;
        let before = cluster.admin().channel(CHANNEL).await.context("reading the channel")?;
        let case = self.accepted_case("channel").await?;
        let started = Instant::now();
        self.officer
            .send_request(self.ledger, &case, REQUEST_CODE, "Сведения из реестра", REQUEST.as_bytes())
            .await
            .context("asking the channel")?;
        let host = host(&cluster.file)?.id;
        t.step(&tr!(
            t,
            "Дело {case} спрашивает по каналу {CHANNEL}; коннектор при узле {host} берёт запрос",
            "Case {case} asks through channel {CHANNEL}, and the connector of node {host} takes the request"
        ));
        let failed = self
            .poll_until("the connector's failure", || async {
                let now = cluster.admin().channel(CHANNEL).await.context("reading the channel")?;
                Ok((now.failed_total > before.failed_total).then_some(now))
            })
            .await?;
        t.step(&tr!(
            t,
            "С первого раза не вышло: {FAILURE}; канал повторит запрос сам",
            "The first attempt fails, and the channel repeats the request"
        ));
        let exchange = self.poll_until("the channel's answer", || self.answered_exchange(&case)).await?;
        let now = cluster.admin().channel(CHANNEL).await.context("reading the channel")?;
        let (dispatched, ended) =
            (now.handed_total - before.handed_total, now.ended_total - before.ended_total);
        if dispatched < 2 || ended != 1 {
            bail!(
                "a request that failed once was handed out {dispatched} times and ended {ended} times: {failed:?}"
            );
        }
        let time = t.since(started);
        t.step(&tr!(
            t,
            "Ответ пришёл в дело через {time}, попыток: {dispatched}",
            "The answer reaches the case after {time} and {dispatched} attempts"
        ));
        let hash = self.verify_bodies(&case, &exchange).await?;
        t.step(&tr!(
            t,
            "Запрос и ответ хранятся байт в байт, SHA-256 ответа {hash}…",
            "The request and the answer are kept byte for byte; the answer's SHA-256 is {hash}…"
        ));
        self.record_steps(&case).await
    }

    /// Opens a case and accepts its documents, which is required before it can send requests. Returns the
    /// case id.
    pub(super) async fn accepted_case(&self, purpose: &str) -> Result<String> {
        let (office, service) = (fixtures::STORY_OFFICE, &self.service.code);
        let case = self
            .officer
            .open_case(self.ledger, office, service, fixtures::visitor(), None, "")
            .await
            .context("opening a case")?;
        let documents = self.service.documents.iter();
        let required = documents.filter(|document| document.need() == proto::DocumentNeed::Required);
        let mut kinds: Vec<&str> = required.map(|document| document.code.as_str()).collect();
        if kinds.is_empty() {
            kinds.push("other");
        }
        for (number, kind) in kinds.iter().enumerate() {
            let reference = format!("{}-{purpose}-{number}", self.run);
            self.officer
                .add_document(self.ledger, &case, kind, &reference)
                .await
                .context("adding a document")?;
        }
        self.officer
            .advance(self.ledger, &case, Step::Accept(proto::AcceptStep {}))
            .await
            .context("accepting the documents")?;
        Ok(case)
    }

    /// Returns the case's only exchange, or `None` while it has no response.
    async fn answered_exchange(&self, case: &str) -> Result<Option<proto::CaseExchange>> {
        let mut exchanges = self.officer.exchanges(case).await.context("reading the case's exchanges")?;
        if exchanges.len() != 1 {
            bail!("case {case} asked once and has {exchanges:?}");
        }
        let exchange = exchanges.swap_remove(0);
        match exchange.state.as_str() {
            "answered" => Ok(Some(exchange)),
            "sent" => Ok(None),
            other => bail!("the request of case {case} ended as {other}: {}", exchange.reason),
        }
    }

    /// Verifies the stored request and response bodies, and returns a prefix of the response's hash.
    async fn verify_bodies(&self, case: &str, exchange: &proto::CaseExchange) -> Result<String> {
        let mut hash = String::new();
        for (reference, expected) in [(&exchange.sent, REQUEST), (&exchange.received, RESPONSE)] {
            let reference = reference.clone().context("a request that was answered has both bodies")?;
            let told = reference.sha256.clone();
            let body = self.officer.message_body(case, reference).await.context("reading a body")?;
            if body != expected.as_bytes() || Sha256::digest(&body)[..] != told[..] {
                bail!("a body of case {case} is not what was sent: {} bytes", body.len());
            }
            hash = hex::encode(told);
        }
        Ok(hash.get(..16).unwrap_or(&hash).to_owned())
    }

    /// Adds the case's steps, including those that the channel caused, to the ledger. The officer has seen
    /// them, so the final check must find them.
    pub(super) async fn record_steps(&self, case: &str) -> Result<()> {
        let read = self.officer.get_case(case).await.context("reading the case")?;
        if read.state() != proto::CaseState::Accepted {
            bail!("case {case} has its answer and is {:?}", read.state());
        }
        for record in &read.steps {
            self.ledger.step_taken(case, record.number, &record.step);
        }
        Ok(())
    }

    /// Polls until the closure returns a value, or fails after a timeout. `what` names the value in the
    /// error.
    pub(super) async fn poll_until<T, F>(&self, what: &str, mut check: impl FnMut() -> F) -> Result<T>
    where
        F: Future<Output = Result<Option<T>>>,
    {
        let poll_until = Instant::now() + RESPONSE_TIMEOUT;
        loop {
            if let Some(found) = check().await? {
                return Ok(found);
            }
            if Instant::now() >= poll_until {
                bail!("{what} did not come within {RESPONSE_TIMEOUT:?}");
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_connector_is_named_once_and_the_rest_stays() {
        let text = "# A node.\n[node]\nid = 1\n";
        let updated = with_connector(text, Path::new("/usr/bin/okno"), Path::new("/tmp/a")).unwrap();
        assert!(updated.starts_with("# A node.\n"), "{updated}");
        let table: toml::Table = updated.parse().unwrap();
        assert_eq!(table["node"]["id"].as_integer(), Some(1));
        let command = table["connectors"][CONNECTOR]["command"].as_array().unwrap();
        assert_eq!(command.len(), 5);
        assert_eq!(command[0].as_str(), Some("/usr/bin/okno"));
        assert_eq!(
            with_connector(&updated, Path::new("/usr/bin/okno"), Path::new("/tmp/a")).unwrap(),
            updated
        );
        // If the executable has moved, the settings must get its new path.
        let moved = with_connector(&updated, Path::new("/opt/okno"), Path::new("/tmp/a")).unwrap();
        assert!(moved.contains("/opt/okno") && !moved.contains("/usr/bin/okno"), "{moved}");
    }

    #[test]
    fn the_product_accepts_the_generated_module() {
        let file = okno_domain::catalogue::SourceFile::new("register.toml", module("rosreestr.rights"));
        let read = okno_domain::module_file::read(&file);
        assert!(read.is_ok(), "{read:?}");
    }
}
