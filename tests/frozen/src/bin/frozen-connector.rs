//! `frozen-connector CONTEXT CERTIFICATE KEY` serves the channel `egrn`. It was written against `okno-connectors` of release
//! 98415a4. It fails each message once, and then answers with its body in capitals.
//!
//! Never change this file. If it stops compiling or working, so do users' connectors. It names all fields and variants of
//! the library's own types on purpose.

use okno_client::{Client, Context};
use okno_connectors::{Handler, Message, Setup, Verdict, Work, run};
use std::{error::Error, path::Path, time::Duration};
use tokio_util::sync::CancellationToken;

struct Capitals;

impl Handler for Capitals {
    async fn handle(&self, message: Message, work: Work) -> Verdict {
        let Message { id, kind, key: _, subject, body, case: _, delivery: _, failed_attempts, answers: _ } =
            message;
        work.progress(work.outside(&id));
        let verdict = match failed_attempts {
            _ if kind != "extract" => Verdict::reject(kind),
            0 => Verdict::fail("busy"),
            _ => Verdict::complete(subject, body.to_ascii_uppercase()),
        };
        match &verdict {
            Verdict::Complete { summary, body: _ } => println!("{summary}"),
            Verdict::Fail { reason, retry_after: _, body: _ } | Verdict::Reject { reason, body: _ } => {
                println!("{reason}")
            }
            Verdict::Ask(_) | Verdict::Await | Verdict::Postpone(_) => {}
        }
        verdict
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let [_, context, cert, key] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: CONTEXT CERTIFICATE KEY".into());
    };
    let context =
        Context { cert: Some(cert.into()), key: Some(key.into()), ..Context::load(Path::new(context))? };
    let Setup { channel, instance, software, .. } = Setup::new("egrn", "frozen");
    let setup = Setup { channel, instance, software, workers: 1, drain: Duration::from_secs(1) };
    run(Client::new(context.settings()?)?, setup, Capitals, CancellationToken::new()).await;
    Ok(())
}
