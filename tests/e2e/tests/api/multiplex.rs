//! The stream that carries concurrent calls (`okno.multiplex.v1`): each call gets what it would get alone, and the
//! client library loses nothing on it.

use futures::StreamExt;
use okno_client::{Effect, PATHS, classify, v1 as proto};
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    load::Load,
    people,
};
use okno_proto::multiplex::v1::{
    CallRequest, CallResponse, call_response::Result as Outcome,
    multiplex_service_client::MultiplexServiceClient,
};
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Status, Streaming, client::Grpc};
use tonic_prost::ProstCodec;

const ADD_DOCUMENT: &str = "/okno.v1.CaseService/AddDocument";

struct Calls {
    requests: mpsc::Sender<CallRequest>,
    responses: Streaming<CallResponse>,
}

impl Calls {
    async fn open(cluster: &Cluster, kind: &str, id: &str) -> Self {
        let channel = desk::channel(&cluster.file, cluster.identity(kind, id), cluster.entry(1));
        let (requests, queue) = mpsc::channel(8);
        let opened = MultiplexServiceClient::new(channel).call(ReceiverStream::new(queue)).await;
        Self { requests, responses: opened.unwrap().into_inner() }
    }

    async fn send(&mut self, call: CallRequest) -> Result<Vec<u8>, Status> {
        self.requests.send(CallRequest { id: 7, ..call }).await.unwrap();
        let response = self.responses.message().await?.unwrap();
        assert_eq!(response.id, 7);
        match response.result.unwrap() {
            Outcome::Message(message) => Ok(message.to_vec()),
            Outcome::Error(error) => {
                Err(Status::with_details(error.code.into(), error.message, error.details))
            }
            Outcome::Closing(_) => panic!("the stream is new"),
        }
    }

    async fn reason(&mut self, call: CallRequest) -> String {
        classify(&self.send(call).await.unwrap_err(), Effect::Mutates).problem.reason
    }
}

fn call(method: &str, message: &impl Message) -> CallRequest {
    CallRequest { method: method.into(), message: message.encode_to_vec().into(), ..Default::default() }
}

fn document(case: &str) -> proto::AddDocumentRequest {
    proto::AddDocumentRequest { meta: desk::meta(desk::request_id(), 1), ..desk::document(case, "1") }
}

async fn recorded(cluster: &Cluster, what: [&str; 3]) {
    eventually(&format!("{what:?} is recorded"), PATIENCE, async || {
        let log = std::fs::read_to_string(cluster.entry(1).data.join("security.log")).unwrap();
        log.lines().any(|line| what.iter().all(|text| line.contains(text))).then_some(()).ok_or("not yet")
    })
    .await;
}

/// A kiosk may call few methods, so most of these calls are denied, and the rest are refused for their empty request.
async fn every_command_ends_as_it_does_alone(cluster: &Cluster) {
    let mut calls = Calls::open(cluster, "kiosk", people::BUSY_KIOSK).await;
    let pair = cluster.identity("kiosk", people::BUSY_KIOSK);
    let mut grpc = Grpc::new(desk::channel(&cluster.file, pair, cluster.entry(1)));
    for (path, _) in PATHS.iter().filter(|(_, effect)| *effect == Effect::Mutates) {
        grpc.ready().await.unwrap();
        let alone =
            grpc.unary(Request::new(()), path.parse().unwrap(), ProstCodec::<(), ()>::default()).await;
        let [alone, carried] =
            [alone.unwrap_err(), calls.send(call(path, &())).await.unwrap_err()].map(|status| {
                let reading = classify(&status, Effect::Mutates);
                (reading.class, reading.problem.code, reading.problem.reason, reading.problem.message)
            });
        assert_eq!(carried, alone, "{path}");
    }
}

#[tokio::test]
async fn a_call_on_the_stream_is_checked_and_audited_like_one_alone() {
    let cluster = Cluster::start(1).await;
    let writer = people::writer(0);
    let case =
        cluster.desk("operator", &writer).call(desk::open(people::BUSY_OFFICE, 1)).await.unwrap().case_id;
    let mut calls = Calls::open(&cluster, "operator", &writer).await;

    let add = call(ADD_DOCUMENT, &document(&case));
    for _ in 0..2 {
        let response =
            proto::AddDocumentResponse::decode(&calls.send(add.clone()).await.unwrap()[..]).unwrap();
        assert_eq!(response.document_number, 1, "a repeat gets the first response");
    }
    recorded(&cluster, [ADD_DOCUMENT, &writer, &case]).await;

    assert_eq!(calls.reason(call("/okno.v1.CaseService/Nothing", &())).await, "METHOD_UNKNOWN");
    recorded(&cluster, ["Nothing", &writer, "METHOD_UNKNOWN"]).await;
    assert_eq!(calls.reason(call("/okno.peer.v1.PeerFileService/CountFiles", &())).await, "METHOD_UNKNOWN");
    assert_eq!(calls.reason(call(okno_proto::multiplex::PATH, &())).await, "METHOD_UNKNOWN");
    for method in ["/okno.v1.CaseService/WatchCases", "/grpc.health.v1.Health/Check", "", "no path"] {
        assert_eq!(calls.reason(call(method, &())).await, "FIELD_INVALID", "{method}");
    }
    assert_eq!(
        calls.reason(CallRequest { message: vec![0xff].into(), ..add.clone() }).await,
        "MESSAGE_MALFORMED"
    );
    let with = |name: &str, value: &str| CallRequest {
        metadata: [(name.to_owned(), value.to_owned())].into(),
        ..call(ADD_DOCUMENT, &())
    };
    assert_eq!(calls.reason(with("a name", "")).await, "FIELD_INVALID");
    assert!(
        calls.send(with("accept-language", "en")).await.unwrap_err().message().contains("expected a UUID")
    );

    // Rights are checked at each call, not when the stream opens.
    cluster.admin().call(proto::RemovePersonRequest { meta: None, person_id: writer }).await.unwrap();
    assert_eq!(calls.reason(call(ADD_DOCUMENT, &document(&case))).await, "PERSON_UNKNOWN");
    let oversized = CallRequest { message: vec![0; 70_000].into(), ..add };
    assert_eq!(calls.send(oversized).await.unwrap_err().code(), Code::OutOfRange);

    every_command_ends_as_it_does_alone(&cluster).await;
}

async fn carried(cluster: &Cluster, node: u64) -> f64 {
    cluster.metric(node, "okno_multiplex_calls_total").await.unwrap()
}

/// Waits until the leader has received a hundred more calls on streams, and returns it.
async fn wait_carried(cluster: &mut Cluster) -> u64 {
    let leader = cluster.wait_ready().await.0;
    let before = carried(cluster, leader).await;
    eventually("calls arrive on a stream", PATIENCE, async || {
        Some(carried(cluster, leader).await - before).filter(|calls| *calls >= 100.0).ok_or("too few")
    })
    .await;
    leader
}

#[tokio::test]
async fn the_library_multiplexes_concurrent_commands_and_loses_none_with_the_leader() {
    let mut cluster = Cluster::start(3).await;
    let officer = cluster.desk("operator", &people::writer(0));
    for visitor in 0..20 {
        officer.call(desk::open(people::BUSY_OFFICE, visitor)).await.unwrap();
    }
    for node in cluster.ids() {
        assert_eq!(carried(&cluster, node).await, 0.0, "commands that do not overlap stay unary");
    }

    let reader = cluster.desk_at(1, "operator", &people::writer(0));
    let case = reader.call(desk::open(people::BUSY_OFFICE, 0)).await.unwrap().case_id;
    eventually("small reads that overlap go on a stream too", PATIENCE, async || {
        futures::future::try_join_all((0..8).map(|_| reader.case(&case))).await.unwrap();
        Some(carried(&cluster, 1).await).filter(|calls| *calls > 0.0).ok_or("none")
    })
    .await;

    let load = Load::start_with((0..16).map(|_| Desk { client: officer.client.clone() }).collect());
    let leader = wait_carried(&mut cluster).await;
    let refusals = futures::stream::iter(0..32).map(async |_| officer.add("no case", "1").await.unwrap_err());
    for error in refusals.buffer_unordered(8).collect::<Vec<_>>().await {
        assert_eq!(error.class(), okno_client::Class::Refused);
        assert!(error.problem().message.is_ascii(), "the client asked for English: {error}");
    }

    assert!(cluster.terminate(leader).await.success());
    assert!(!cluster.log(leader).contains("connections did not end in time"), "a stream delays no shutdown");
    cluster.start_node(leader);
    let leader = wait_carried(&mut cluster).await;
    cluster.kill(leader);
    load.progress(200).await;
    cluster.start_node(leader);
    cluster.wait_ready().await;
    load.finish().await.assert_on(&cluster, &cluster.ids()).await;
}

/// Sends 500 documents on each of 24 streams at once, and returns the number of responses.
async fn burst(cluster: &Cluster, node: u64, cases: &[String]) -> usize {
    let streams = (0..24).map(async |_| {
        let identity = cluster.identity("operator", &people::writer(0));
        let channel = desk::channel(&cluster.file, identity, cluster.entry(node));
        let add =
            |case| call(ADD_DOCUMENT, &proto::AddDocumentRequest { note: "ж".repeat(500), ..document(case) });
        let calls: Vec<_> = cases.iter().map(String::as_str).map(add).collect();
        let opened = MultiplexServiceClient::new(channel).call(futures::stream::iter(calls)).await;
        let responses: Vec<_> = opened.unwrap().into_inner().map(Result::unwrap).collect().await;
        responses.iter().filter(|response| !matches!(response.result, Some(Outcome::Closing(_)))).count()
    });
    futures::future::join_all(streams).await.into_iter().sum()
}

#[tokio::test]
async fn a_burst_of_calls_causes_no_election() {
    let mut cluster = Cluster::start(3).await;
    let officer = cluster.desk("operator", &people::writer(0));
    let open = async |visitor| officer.call(desk::open(people::BUSY_OFFICE, visitor)).await.unwrap().case_id;
    let cases: Vec<_> = futures::stream::iter(0..500).map(open).buffered(32).collect().await;
    let (leader, term) = cluster.wait_ready().await;
    for node in [leader, cluster.follower().await] {
        assert_eq!(burst(&cluster, node, &cases).await, 12_000);
        assert_eq!(cluster.wait_ready().await, (leader, term), "after a burst at node {node}");
    }
}
