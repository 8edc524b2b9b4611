//! `oknoctl call`: calls any API method with a request in JSON. Methods intended only for programs have no
//! other command.

use super::{
    Failure, Session,
    output::{self, table},
};
use clap::Args;
use futures::{StreamExt, future::LocalBoxFuture, stream};
use okno_client::{Call, Effect, OnBehalf, PATHS, WithCall, read_error, with_call};
use okno_settings::read_text;
use prost::{Message, Name};
use std::{io::BufRead as _, path::Path};
use tokio::sync::mpsc;
use tonic::Streaming;

const PACKAGE: &str = "/okno.v1.";
/// The maximum size of a request file, in bytes.
const REQUEST_MAX: u64 = 1 << 20;
/// The maximum number of messages from standard input buffered for a slow connection.
const WAITING_MAX: usize = 16;

#[derive(Debug, Args)]
pub struct CallArgs {
    /// Service and method, e.g. QueueService/ListTickets; omit it to list all methods
    method: Option<String>,
    /// The request in JSON with the API's field names, or @FILE. A bidirectional stream reads one message per
    /// line from standard input
    #[arg(default_value = "{}")]
    request: String,
    /// Call on behalf of a signed-in user; requires a web server's certificate
    #[arg(long, value_name = "SESSION", env = "OKNOCTL_SESSION", hide_env_values = true)]
    session: Option<String>,
}

pub async fn run(session: &Session, args: CallArgs) -> Result<(), Failure> {
    let Some(method) = args.method else {
        let rows = PATHS.iter().map(|(path, effect)| {
            let effect = if *effect == Effect::Mutates { "changes" } else { "reads" };
            [path.trim_start_matches(PACKAGE).to_owned(), effect.to_owned()]
        });
        output::line(&table(["METHOD", "EFFECT"], rows));
        return Ok(());
    };
    let text = match args.request.strip_prefix('@') {
        Some(path) => read_text(Path::new(path), REQUEST_MAX)
            .map_err(|error| Failure::Usage(format!("{path}: {error}")))?,
        None => args.request,
    };
    let of = OnBehalf { session: args.session.unwrap_or_default(), ..OnBehalf::default() };
    let session = Session { client: session.client.on_behalf(of), ..session.clone() };
    let method = method.trim_start_matches('/').trim_start_matches("okno.v1.");
    match method {
        "WorkstationService/Attach" => {
            print_stream(session.client.attach(session.endpoint(), stdin_messages()).await?).await
        }
        "Connectors/AttachConnector" => {
            print_stream(session.client.attach_connector(session.endpoint(), stdin_messages()).await?).await
        }
        _ => {
            let unary = Unary { session: &session, text: &text };
            match with_call(&format!("{PACKAGE}{method}"), unary) {
                Some(call) => call.await,
                None => Err(Failure::Usage(format!(
                    "{method}: no such method, or one that answers with a stream: those have commands of their own"
                ))),
            }
        }
    }
}

/// A unary call whose request is still JSON text, to be parsed once [`with_call`] has resolved the method's
/// type.
struct Unary<'a> {
    session: &'a Session,
    text: &'a str,
}

impl<'a> WithCall for Unary<'a> {
    type Output = LocalBoxFuture<'a, Result<(), Failure>>;

    fn with<C>(self) -> Self::Output
    where
        C: Call + Name + Default,
        C::Response: Name,
    {
        Box::pin(async move {
            let mut request: C = output::from_json(self.text)
                .map_err(|error| Failure::Usage(format!("the request: {error}")))?;
            // Use `--request-id` unless the JSON request has its own id.
            if let (Some(meta), Some(own)) = (request.request_meta(), self.session.meta())
                && meta.request_id.is_empty()
            {
                (meta.request_id, meta.attempt) = (own.request_id, own.attempt);
            }
            let response = self.session.call(request).await?;
            output::line(&format!("{:#}", output::to_json(&response)));
            Ok(())
        })
    }
}

/// Streams messages from standard input, one JSON object per line. An invalid line ends the stream.
fn stdin_messages<M: Message + Name + Default + 'static>() -> impl futures::Stream<Item = M> + Send + 'static
{
    let (messages, waiting) = mpsc::channel(WAITING_MAX);
    std::thread::spawn(move || {
        for line in
            std::io::stdin().lock().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty())
        {
            let message = match output::from_json(&line) {
                Ok(message) => message,
                Err(error) => {
                    eprintln!("oknoctl: {line}: {error}");
                    return;
                }
            };
            if messages.blocking_send(message).is_err() {
                return;
            }
        }
    });
    stream::unfold(waiting, |mut waiting| async move { Some((waiting.recv().await?, waiting)) }).boxed()
}

/// Prints each response as JSON until the stream ends, which happens when the node closes it or standard
/// input ends.
async fn print_stream<M: Message + Name + Default>(mut down: Streaming<M>) -> Result<(), Failure> {
    while let Some(message) = down.message().await.map_err(|status| read_error(&status))? {
        output::line(&output::to_json(&message).to_string());
    }
    Ok(())
}
