//! Resolves the endpoints to call and the identity to call with. Flags take precedence over environment
//! variables, which take precedence over the context file.

use super::Failure;
use clap::Args;
use okno_client::{Client, Context, Settings, v1};
use std::{path::PathBuf, time::Duration};
use uuid::Uuid;

/// The connection options that every command accepts.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Connection")]
pub struct Connection {
    /// Context file with endpoints and certificates (oknoctl.toml)
    #[arg(long, global = true, env = "OKNOCTL_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Nodes to call, host:port, separated by commas
    #[arg(long, global = true, env = "OKNOCTL_ENDPOINTS", value_delimiter = ',', value_name = "HOST:PORT")]
    pub endpoints: Vec<String>,
    /// Name of the cluster; nodes of any other cluster are rejected
    #[arg(long, global = true, env = "OKNOCTL_CLUSTER")]
    pub cluster: Option<String>,
    /// CA certificate that signed the nodes' certificates, PEM
    #[arg(long, global = true, env = "OKNOCTL_CA", value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Client certificate, PEM
    #[arg(long, global = true, env = "OKNOCTL_CERT", value_name = "FILE")]
    pub cert: Option<PathBuf>,
    /// Private key of the client certificate, PEM
    #[arg(long, global = true, env = "OKNOCTL_KEY", value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Identity from the context file to use. Defaults to `operator`, if the file has it, for cases, the
    /// queue and the benchmark, and to the file's main certificate otherwise
    #[arg(long = "as", global = true, env = "OKNOCTL_AS", value_name = "NAME")]
    pub identity: Option<String>,
    /// Workstation recorded with every change
    #[arg(long, global = true, env = "OKNOCTL_WORKSTATION", value_name = "ID")]
    pub workstation: Option<String>,
    /// Time limit for a call including all retries, e.g. 30s
    #[arg(long, global = true, env = "OKNOCTL_DEADLINE", value_parser = humantime::parse_duration)]
    pub deadline: Option<Duration>,
    /// Language of texts from the cluster: ru or en
    #[arg(long, global = true, env = "OKNOCTL_LANG", value_name = "LANG")]
    pub lang: Option<String>,
    /// Request id (UUIDv7) of an earlier attempt whose outcome is unknown, to retry it safely
    #[arg(long, global = true, value_name = "UUID")]
    pub request_id: Option<Uuid>,
    /// Attempt number to send with --request-id
    #[arg(long, global = true, requires = "request_id", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub attempt: u32,
    /// Read from the node's local store, which works without a leader but may be stale
    #[arg(long, global = true)]
    pub local: bool,
    /// Call this node only (by id)
    #[arg(long, global = true, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    pub node: Option<u64>,
}

impl Connection {
    /// Returns the endpoint of the node that `--node` names.
    pub async fn endpoint(&self, client: &Client) -> Result<Option<usize>, Failure> {
        let Some(node) = self.node else { return Ok(None) };
        client.find_leader().await;
        if client.endpoint_of(node).is_none() {
            // If no node responded at all, the connection error is more useful than "no endpoint answers as this node".
            let options = okno_client::CallOptions { once: true, ..Default::default() };
            client.call_with(okno_client::v1::GetStatusRequest {}, options).await?;
        }
        client.endpoint_of(node).map(Some).ok_or_else(|| {
            let endpoints: Vec<_> = client.endpoints().collect();
            Failure::Usage(format!("no endpoint answers as node {node}: {}", endpoints.join(", ")))
        })
    }

    /// Builds the client settings, or fails if something is missing or invalid. `default_identity` is the command's
    /// default identity, used unless `--as` is given.
    pub fn settings(&self, default_identity: Option<&str>) -> Result<Settings, Failure> {
        let mut context = match &self.config {
            Some(path) => Context::load(path)?,
            None => Context::default(),
        };
        match (&self.identity, default_identity) {
            (Some(name), _) if !context.assume(name) => {
                return Err(Failure::Usage(format!(
                    "--as {name}: the context file has no [identity.{name}]"
                )));
            }
            (None, Some(name)) => {
                context.assume(name);
            }
            _ => {}
        }
        if !self.endpoints.is_empty() {
            context.endpoints.clone_from(&self.endpoints);
        }
        for (flag, place) in
            [(&self.cluster, &mut context.cluster), (&self.workstation, &mut context.workstation)]
        {
            if let Some(value) = flag {
                place.clone_from(value);
            }
        }
        for (flag, place) in
            [(&self.ca, &mut context.ca), (&self.cert, &mut context.cert), (&self.key, &mut context.key)]
        {
            if flag.is_some() {
                place.clone_from(flag);
            }
        }
        context.deadline = self.deadline.or(context.deadline);
        let mut settings = context.settings()?;
        settings.language.clone_from(&self.lang);
        Ok(settings)
    }

    pub fn client(&self, default_identity: Option<&str>) -> Result<Client, Failure> {
        Ok(Client::new(self.settings(default_identity)?)?)
    }

    /// Returns the metadata for a mutating call. Without `--request-id` the id is empty, and the client
    /// generates one.
    pub fn meta(&self) -> Option<v1::RequestMeta> {
        Some(v1::RequestMeta {
            request_id: self.request_id.map(|id| id.to_string()).unwrap_or_default(),
            attempt: self.attempt,
            ..Default::default()
        })
    }

    pub fn read(&self) -> Option<v1::ReadOptions> {
        let consistency = if self.local { v1::Consistency::Local } else { v1::Consistency::Linearizable };
        Some(v1::ReadOptions { consistency: consistency.into(), resume_token: String::new() })
    }
}
