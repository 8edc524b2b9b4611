//! A cluster that sends notices, set up as `docs/administrator/notices.md` says: the shipped files, with this test's servers in them.

use super::servers::{Exim, Gateway, PASSWORD};
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, sibling},
    eventually,
    members::{CtlOutput, oknoctl},
};
use std::{fs, path::PathBuf};

/// The gateway's delivery reports, which are asked for only if its response has an id.
const REPORT: &str = "report = { reference = '/id', path = '/v1/status?id={reference}', \
    delivered = { field = '/state', is = ['delivered'] }, undelivered = [{ field = '/state', is = ['expired'] }] }";

pub struct Region {
    pub cluster: Cluster,
    pub exim: Exim,
    pub gateway: Gateway,
}

fn shipped(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../ops/notices").join(name)
}

/// The shipped rules without quiet hours: tests run at any hour.
pub fn rules() -> String {
    fs::read_to_string(shipped("rules.toml")).expect("shipped").replace("\nquiet =", "\n#quiet =")
}

impl Region {
    pub async fn start() -> Self {
        Self::start_on(Cluster::prepare(3)).await
    }

    pub async fn start_on(mut cluster: Cluster) -> Self {
        let (exim, gateway) = tokio::join!(Exim::start(), Gateway::start());
        let smtp = format!("host = '127.0.0.1'\nport = {}\nca = {:?}", exim.starttls, exim.certificate());
        connector(&cluster, 1, "mail", ("host = \"smtp.example\"", &smtp));
        let url = format!("url = 'http://127.0.0.1:{}/v1/send'\nplain_http = true\n{REPORT}", gateway.port);
        connector(
            &cluster,
            cluster.file.nodes.len().min(2) as u64,
            "sms",
            ("url = \"https://sms.example/v1/send\"", &url),
        );
        cluster.start_all();
        cluster.wait_ready().await;
        cluster.fill().await;
        let raise = okno_client::v1::RaiseLevelRequest::default();
        cluster.admin().call(raise).await.expect("every member knows the level");
        for name in ["mail-channel.toml", "sms-channel.toml"] {
            // Shorten the retry delays, which are minutes in production.
            let text = fs::read_to_string(shipped(name))
                .expect("shipped")
                .replace("max_ms = 1800000", "max_ms = 2000");
            let file = cluster.scratch().join(name).display().to_string();
            fs::write(&file, text + "[channel.breaker]\nopen_ms = 1000\nopen_max_ms = 2000\n")
                .expect("written");
            oknoctl(&cluster, &["channel", "install", &file]).await.result().expect("installed");
        }
        let region = Self { cluster, exim, gateway };
        region.load(&rules(), &[]).await.result().expect("the shipped rules are good");
        region
    }

    pub async fn load(&self, rules: &str, options: &[&str]) -> CtlOutput {
        let file = self.cluster.scratch().join("rules.toml").display().to_string();
        fs::write(&file, rules).expect("written");
        oknoctl(&self.cluster, &[&["notify", "load", &file], options].concat()).await
    }
}

/// Waits for a text message to a number that contains `words`, and returns what follows them.
pub async fn message(region: &Region, number: &str, words: &str) -> String {
    eventually(words, PATIENCE, async || {
        let bodies = region.gateway.requests().into_iter().map(|request| request.body);
        let own: Vec<String> = bodies.filter(|body| body.contains(number)).collect();
        let rest = own.iter().find_map(|body| Some(body.split_once(words)?.1.to_owned()));
        rest.ok_or(own)
    })
    .await
}

/// Writes a connector's file with its certificate and secret, and names it in a node's settings.
fn connector(cluster: &Cluster, node: u64, medium: &str, (example, own): (&str, &str)) {
    let folder = cluster.scratch();
    let pair = channel::certificate(cluster, &format!("{medium}-1"));
    let tls = folder.join(format!("connector-{medium}-1"));
    fs::create_dir(&tls).expect("a folder");
    let authority = &cluster.file.authorities["clients"].certificate;
    for (from, name) in [(authority, "ca.pem"), (&pair.certificate, "cert.pem"), (&pair.key, "key.pem")] {
        fs::copy(from, tls.join(name)).expect("copied");
    }
    fs::write(folder.join(format!("{medium}.secret")), PASSWORD).expect("written");
    let text = fs::read_to_string(shipped(&format!("{medium}.toml"))).expect("shipped");
    assert!(text.contains(example), "{example}");
    let mut settings: toml::Table = text.replace(example, own).parse().expect("TOML");
    let endpoints: Vec<_> = cluster.file.nodes.iter().map(|node| node.clients.to_string()).collect();
    settings["okno"]["endpoints"] = endpoints.into();
    settings["okno"]["cluster"] = cluster.file.cluster.as_str().into();
    let file = folder.join(format!("{medium}.toml"));
    fs::write(&file, settings.to_string()).expect("written");
    let command = [sibling("okno-notify"), "--config".into(), file];
    cluster.add_connector(node, medium, command.map(|word| word.display().to_string()).to_vec());
}
