//! The plain HTTP endpoints `/metrics`, `/livez` and `/readyz`, served on their own port.
//!
//! Live means that the process is making progress; if it is not, systemd should restart it. Ready means that
//! clients may be sent to this node. With `?verbose`, the response lists every check and its result.

use crate::tasks::connectors::Connectors;
use axum::{
    Router,
    extract::{RawQuery, State},
    http::{StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};
use okno_infra::{
    alarms::{ActiveAlarm, Alarms, KINDS},
    logs::Logs,
    metrics::Metrics,
    tls::Callers,
    traces::Traces,
};
use std::{collections::BTreeMap, fmt::Write, sync::Arc, time::Instant};

/// A health check. It returns the reason if it fails.
pub type Check = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

/// An ordered list of named health checks.
#[derive(Default)]
pub struct Checks(Vec<(&'static str, Check)>);

impl Checks {
    pub fn add(&mut self, name: &'static str, check: Check) {
        self.0.push((name, check));
    }

    /// Runs all checks and returns their names and results.
    pub fn run(&self) -> Vec<(&'static str, Result<(), String>)> {
        self.0.iter().map(|(name, check)| (*name, check())).collect()
    }
}

/// The node state that the HTTP endpoints and `OperationsService` report.
pub struct Ops {
    pub node_id: u64,
    pub started: Instant,
    pub metrics: Metrics,
    pub live: Checks,
    pub ready: Checks,
    pub alarms: Arc<Alarms>,
    pub logs: Arc<Logs>,
    pub traces: Arc<Traces>,
    /// The certificates that clients have presented to this node.
    pub callers: Arc<Callers>,
    /// The effective settings, as TOML.
    pub settings: String,
    /// The address at which clients reach each node that the settings list.
    pub client_addresses: BTreeMap<u64, String>,
    pub connectors: Arc<Connectors>,
}

impl Ops {
    /// Renders all metrics, including alarms, in the Prometheus text format.
    pub fn render_metrics(&self) -> String {
        let mut text = self.metrics.render();
        let active = self.alarms.list();
        // Export every known kind, so that alert rules also see an alarm end. Unknown kinds are not exported.
        text.push_str(
            "# HELP okno_alarm 1 while an alarm of this kind is active on this node\n# TYPE okno_alarm gauge\n",
        );
        for row in KINDS {
            let is_active = u8::from(active.iter().any(|one| one.alarm.kind == row.kind));
            let (kind, severity) = (row.kind, row.severity.name());
            let _ = writeln!(text, "okno_alarm{{kind=\"{kind}\",severity=\"{severity}\"}} {is_active}");
        }
        text
    }
}

pub fn router(ops: Arc<Ops>) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/livez", get(live))
        .route("/readyz", get(ready))
        .with_state(ops)
}

async fn metrics(State(ops): State<Arc<Ops>>) -> Response {
    // Rendering queries the database and walks a directory, so it must not run on a network thread.
    match tokio::task::spawn_blocking(move || ops.render_metrics()).await {
        Ok(text) => ([(header::CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

async fn live(State(ops): State<Arc<Ops>>, RawQuery(query): RawQuery) -> Response {
    report(&ops.live, &ops.alarms, query.as_deref())
}

async fn ready(State(ops): State<Arc<Ops>>, RawQuery(query): RawQuery) -> Response {
    report(&ops.ready, &ops.alarms, query.as_deref())
}

/// Responds with 200 and `ok`, or with 503 and the failed checks. With `verbose` in the query, lists all
/// checks and the active alarms.
fn report(checks: &Checks, alarms: &Alarms, query: Option<&str>) -> Response {
    let verbose = query
        .is_some_and(|query| query.split('&').any(|item| item == "verbose" || item.starts_with("verbose=")));
    let results = checks.run();
    let failed = results.iter().filter(|(_, result)| result.is_err()).count();
    let mut text = String::new();
    for (name, result) in &results {
        match result {
            Ok(()) if verbose => writeln!(text, "[+] {name} ok").unwrap_or_default(),
            Ok(()) => {}
            Err(reason) => writeln!(text, "[-] {name} failed: {reason}").unwrap_or_default(),
        }
    }
    if verbose {
        for ActiveAlarm { alarm, .. } in alarms.list() {
            let _ = writeln!(text, "[!] alarm {}: {}", alarm.kind, alarm.reason);
        }
    }
    if failed == 0 {
        text.push_str("ok\n");
        (StatusCode::OK, text).into_response()
    } else {
        let _ = writeln!(text, "{failed} of {} checks failed", results.len());
        (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn text(response: Response) -> (StatusCode, String) {
        let status = response.status();
        let bytes = axum::body::to_bytes(response.into_body(), 1 << 20).await.expect("a body");
        (status, String::from_utf8(bytes.to_vec()).expect("text"))
    }

    #[tokio::test]
    async fn checks_are_named_with_their_reasons() {
        let alarms = Alarms::default();
        alarms.raise(("TLS_CLIENTS_FILES", "bad file"));
        let mut checks = Checks::default();
        checks.add("phase", Box::new(|| Ok(())));
        assert_eq!(text(report(&checks, &alarms, None)).await, (StatusCode::OK, "ok\n".into()));
        let (_, verbose) = text(report(&checks, &alarms, Some("verbose"))).await;
        assert_eq!(verbose, "[+] phase ok\n[!] alarm TLS_CLIENTS_FILES: bad file\nok\n");
        checks.add("leader", Box::new(|| Err("none is known".into())));
        let (status, failing) = text(report(&checks, &alarms, None)).await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(failing, "[-] leader failed: none is known\n1 of 2 checks failed\n");
    }
}
