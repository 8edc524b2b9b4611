//! Lets the scenarios of `tests/clients` drive `okno-client`. `driver.py` there describes the protocol.

use futures::{
    StreamExt,
    stream::{self, LocalBoxStream},
};
use okno_client::{BoardWatch, CallError, CaseWatch, Client, Context, QueueWatch, read_error, v1};
use prost::Message;
use serde_json::json;
use std::{path::Path, process::ExitCode};

type Responses = LocalBoxStream<'static, Result<Vec<u8>, CallError>>;

#[tokio::main(worker_threads = 1)]
pub async fn run(context: &Path) -> ExitCode {
    let client = Context::load(context).and_then(|context| Client::new(context.settings()?));
    let mut responses = stream::empty().boxed_local();
    for line in std::io::stdin().lines() {
        let [verb, name, data]: [String; 3] =
            serde_json::from_str(&line.expect("a line")).expect("a command");
        let data = hex::decode(data).expect("hexadecimal digits");
        let reply = match &client {
            Err(error) => json!(["not applied", "UNREACHABLE", error.to_string()]),
            Ok(client) => match obey(client, &mut responses, &verb, &name, &data).await {
                Ok(data) => json!(data.map(hex::encode)),
                Err(error) => json!([error.class().name(), error.reason(), error.to_string()]),
            },
        };
        println!("{reply}");
    }
    ExitCode::SUCCESS
}

async fn obey(
    client: &Client,
    responses: &mut Responses,
    verb: &str,
    name: &str,
    data: &[u8],
) -> Result<Option<Vec<u8>>, CallError> {
    macro_rules! call {
        ($($request:ident)*) => {
            match name {
                $(stringify!($request) => client.call(decode::<v1::$request>(data)).await?.response.encode_to_vec(),)*
                _ => panic!("the driver does not know {name}"),
            }
        };
    }
    Ok(Some(match verb {
        "call" => call!(ListServicesRequest TakeTicketRequest SubmitApplicationRequest GetCaseRequest),
        "upload" => client.upload_file("", name, data).await?.id.into_bytes(),
        "download" => client.download_file(name).await?.1,
        "open" => {
            *responses = open(client.clone(), name, data).await?;
            return Ok(None);
        }
        "next" => return responses.next().await.transpose(),
        _ => panic!("the driver does not know {verb}"),
    }))
}

async fn open(client: Client, name: &str, data: &[u8]) -> Result<Responses, CallError> {
    macro_rules! resumed {
        ($source:expr, $optional:expr) => {
            stream::try_unfold($source, async |mut source| {
                Ok($optional(source.next().await?).map(|response| (response.encode_to_vec(), source)))
            })
            .boxed_local()
        };
    }
    Ok(match name {
        "WatchCasesRequest" => resumed!(CaseWatch::new(client, decode(data)), Some),
        "WatchBoardRequest" => resumed!(BoardWatch::new(client, decode(data)), Some),
        "WatchQueueRequest" => match decode::<v1::WatchQueueRequest>(data) {
            request if request.follow => resumed!(QueueWatch::new(client, request), Some),
            request => plain(client.watch_queue(None, request).await?),
        },
        "GetFileContentRequest" => resumed!(client.file_content(decode(data)).await?, std::convert::identity),
        "WatchNoticesRequest" => plain(client.watch_notices(None).await?),
        "GetSupportDataRequest" => plain(client.support_data(0).await?),
        "CreateBackupRequest" => plain(client.create_backup(None).await?),
        _ => panic!("the driver does not know {name}"),
    })
}

fn plain(responses: tonic::Streaming<impl Message + 'static>) -> Responses {
    responses
        .map(|one| one.map(|one| one.encode_to_vec()).map_err(|status| read_error(&status)))
        .boxed_local()
}

fn decode<M: Message + Default>(data: &[u8]) -> M {
    M::decode(data).expect("a request")
}
