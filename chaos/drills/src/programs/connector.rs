//! A test connector built on the SDK: `connector CLUSTER CA CERTIFICATE KEY CHANNEL WORKS_MS ENDPOINT…`.
//!
//! It spends `WORKS_MS` on each message and answers with the body reversed, so that a response identifies its
//! request. On SIGTERM it settles the messages it holds. It prints `got MESSAGE DELIVERY` when it starts a
//! message and `done MESSAGE` when it has the response.

use super::{caller, print_line, usage};
use okno_connectors::{Handler, Message, Setup, Verdict, Work};
use std::process::ExitCode;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

const USAGE: &str = "connector CLUSTER CA CERTIFICATE KEY CHANNEL WORKS_MS ENDPOINT…";

pub fn run(arguments: &[String]) -> ExitCode {
    let [cluster, ca, cert, key, channel, works, endpoints @ ..] = arguments else { return usage(USAGE) };
    let Ok(works) = works.parse() else { return usage(USAGE) };
    if endpoints.is_empty() {
        return usage(USAGE);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let client = match caller(cluster, ca, cert, key, endpoints) {
            Ok(client) => client,
            Err(error) => {
                eprintln!("connector: {error}");
                return ExitCode::from(2);
            }
        };
        let stop = CancellationToken::new();
        let cancel = stop.clone();
        let mut terminate = signal(SignalKind::terminate()).expect("signals can be watched");
        tokio::spawn(async move {
            terminate.recv().await;
            cancel.cancel();
        });
        let echo = Echo { works: Duration::from_millis(works) };
        okno_connectors::run(client, Setup::new(channel.as_str(), "okno-chaos"), echo, stop).await;
        ExitCode::SUCCESS
    })
}

struct Echo {
    works: Duration,
}

impl Handler for Echo {
    async fn handle(&self, message: Message, _work: Work) -> Verdict {
        print_line(&format!("got {} {}", message.id, message.delivery));
        tokio::time::sleep(self.works).await;
        print_line(&format!("done {}", message.id));
        Verdict::complete("готово", reversed(&message.body))
    }
}

/// Returns the response to a body: its bytes reversed.
pub fn reversed(body: &[u8]) -> Vec<u8> {
    body.iter().rev().copied().collect()
}
