//! Checks periodically what the connector needs on its host: SMEV's certificates, the schemas, the signer and its key. The node raises an
//! alarm with the result.

use crate::Connector;
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

/// The interval between checks. A schema or certificate can be installed while the connector runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Checks until `stop` is cancelled, and logs each new problem.
pub async fn run(connector: Arc<Connector>, stop: CancellationToken) {
    let work = async {
        loop {
            let found = problems(&connector).await.join("; ");
            let found = Some(found).filter(|text| !text.is_empty());
            if connector.problem.send_replace(found.clone()) != found
                && let Some(text) = found
            {
                tracing::warn!("{text}");
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

async fn problems(connector: &Arc<Connector>) -> Vec<String> {
    let signer = async {
        let status = connector.signer.status().await?;
        connector.signer.certificate(&connector.key).await?;
        Ok::<_, okno_signing::Error>(status.problems.into_iter().map(|problem| problem.text).collect())
    };
    // The node shows only the beginning of a long text, so the problems that hold up every answer come first.
    let mut found = Vec::from_iter(connector.adapter_faults.borrow().iter().flatten().next().cloned());
    if connector.adapter.is_none() {
        found = tokio::task::block_in_place(|| connector.pins.refresh(jiff::Timestamp::now().as_second()));
        let of_signer: Vec<String> = signer.await.unwrap_or_else(|error| vec![error.to_string()]);
        found.extend(of_signer);
    }
    found.extend(
        connector
            .http
            .is_on_reserve()
            .then(|| "the main route to SMEV has failed, and the reserve is in use".to_owned()),
    );
    // The first check compiles every schema.
    let shared = connector.clone();
    if let Ok(Err(error)) = tokio::task::spawn_blocking(move || shared.kinds.check_schemas()).await {
        found.push(error.to_string());
    }
    found
}
