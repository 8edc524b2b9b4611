//! `oknoctl call`: calls any API method with a request in JSON. Methods intended only for programs have no
//! other command.

use super::{
    Failure, Session,
    output::{self, table},
};
use bytes::Bytes;
use clap::Args;
use futures::{StreamExt, stream};
use okno_client::{
    CallOptions, Effect, Hints, OnBehalf, PATHS,
    erased::{Exchange, Method},
    read_error,
    v1::RequestMeta,
};
use okno_settings::read_text;
use prost::{DecodeError, Message, Name};
use prost_reflect::{DynamicMessage, MethodDescriptor, Value};
use std::{io::BufRead as _, path::Path};
use tokio::sync::mpsc;
use tonic::Streaming;

const META: &str = "meta";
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
        _ => unary(&session, method, &text).await,
    }
}

fn find(name: &str) -> Option<(Method, MethodDescriptor)> {
    let &(path, effect) = PATHS.iter().find(|(path, _)| path.strip_prefix(PACKAGE) == Some(name))?;
    let (service, method) = path.trim_start_matches('/').split_once('/')?;
    let descriptor =
        output::pool().get_service_by_name(service)?.methods().find(|one| one.name() == method)?;
    Some((Method { path, effect, small_response: false }, descriptor))
}

async fn unary(session: &Session, name: &str, text: &str) -> Result<(), Failure> {
    let (method, descriptor) = find(name).ok_or_else(|| {
        Failure::Usage(format!(
            "{name}: no such method, or one that answers with a stream: those have commands of their own"
        ))
    })?;
    let request = output::dynamic_from_json(descriptor.input(), text)
        .map_err(|error| Failure::Usage(format!("the request: {error}")))?;
    let meta = request.get_field_by_name(META).filter(|_| method.effect == Effect::Mutates);
    let mut meta: Option<RequestMeta> = meta.and_then(|meta| meta.as_message()?.transcode_to().ok());
    // Use `--request-id` unless the JSON request has its own id.
    if let (Some(meta), Some(own)) = (&mut meta, session.meta())
        && meta.request_id.is_empty()
    {
        (meta.request_id, meta.attempt) = (own.request_id, own.attempt);
    }
    let mut call = DynamicCall { request, meta, response: DynamicMessage::new(descriptor.output()) };
    let options = CallOptions { endpoint: session.endpoint(), ..CallOptions::default() };
    session.client.call_erased(method, &mut call, options).await?;
    output::line(&format!("{:#}", output::dynamic_to_json(&call.response)));
    Ok(())
}

/// A call whose message types are known only at run time.
struct DynamicCall {
    request: DynamicMessage,
    /// The current value of a command's field [`META`], which the client changes between attempts.
    meta: Option<RequestMeta>,
    response: DynamicMessage,
}

impl Exchange for DynamicCall {
    fn request_meta(&mut self) -> Option<&mut RequestMeta> {
        self.meta.as_mut()
    }

    fn encoded_len(&self) -> usize {
        self.encode().len()
    }

    fn encode(&self) -> Vec<u8> {
        let mut request = self.request.clone();
        if let Some(meta) = &self.meta
            && let Some(Value::Message(field)) = request.get_field_by_name_mut(META)
        {
            field.clear();
            field.transcode_from(meta).expect("the field is a RequestMeta");
        }
        request.encode_to_vec()
    }

    fn accept(&mut self, response: Bytes) -> Result<Hints, DecodeError> {
        self.response.clear();
        self.response.merge(response).map(|()| Hints::default())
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
