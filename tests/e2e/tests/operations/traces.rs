//! Tests that spans reach a collector, as one trace across both nodes that handled a call, and that a hanging
//! collector loses only spans.

use okno_e2e::{PATIENCE, cluster::Cluster, eventually, http};
use opentelemetry_proto::tonic::{
    collector::trace::v1::{
        ExportTraceServiceRequest, ExportTraceServiceResponse,
        trace_service_server::{TraceService, TraceServiceServer},
    },
    common::v1::{KeyValue, any_value::Value},
};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};

/// How long the hanging collector stalls; far longer than a node's export timeout.
const HANG: Duration = Duration::from_secs(600);

/// A span as the collector got it.
#[derive(Debug, Clone)]
struct SeenSpan {
    node: String,
    name: String,
    trace: Vec<u8>,
    id: Vec<u8>,
    parent: Vec<u8>,
    attributes: BTreeMap<String, String>,
}

/// A fake collector that stores the spans it receives and, if `hangs` is set, never responds.
#[derive(Clone, Default)]
struct Collector {
    seen: Arc<Mutex<Vec<SeenSpan>>>,
    hangs: bool,
}

fn texts(attributes: &[KeyValue]) -> BTreeMap<String, String> {
    let text = |of: &KeyValue| match of.value.as_ref().and_then(|value| value.value.as_ref()) {
        Some(Value::StringValue(text)) => text.clone(),
        Some(Value::IntValue(number)) => number.to_string(),
        other => format!("{other:?}"),
    };
    attributes.iter().map(|of| (of.key.clone(), text(of))).collect()
}

#[tonic::async_trait]
impl TraceService for Collector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        for from in request.into_inner().resource_spans {
            let node = texts(&from.resource.unwrap_or_default().attributes)
                .remove("service.instance.id")
                .unwrap_or_default();
            let spans = from.scope_spans.into_iter().flat_map(|scope| scope.spans);
            self.seen.lock().expect("never poisoned").extend(spans.map(|span| SeenSpan {
                node: node.clone(),
                attributes: texts(&span.attributes),
                name: span.name,
                trace: span.trace_id,
                id: span.span_id,
                parent: span.parent_span_id,
            }));
        }
        if self.hangs {
            tokio::time::sleep(HANG).await;
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

/// Serves a collector on loopback until the test ends and returns its address.
async fn serve(collector: Collector) -> String {
    let socket = TcpListener::bind("127.0.0.1:0").await.expect("loopback");
    let address = format!("http://{}", socket.local_addr().expect("bound"));
    let server = tonic::transport::Server::builder().add_service(TraceServiceServer::new(collector));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(socket)));
    address
}

async fn metric(cluster: &Cluster, node: u64, name: &str) -> f64 {
    let page = http::get(cluster.entry(node).health, "/metrics").await.expect("metrics");
    let line = page.lines().find(|line| line.starts_with(&format!("{name} ")));
    let value = line.and_then(|line| line.split_once(' ')).expect("the figure is there").1;
    value.trim().parse().expect("a number")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_call_is_one_trace_over_both_nodes_and_a_collector_that_hangs_slows_nobody() {
    let (well, hanging) = (Collector::default(), Collector { hangs: true, ..Collector::default() });
    let (good, bad) = (serve(well.clone()).await, serve(hanging.clone()).await);
    let mut cluster = Cluster::prepare(3);
    cluster.set("tracing", "sample_ratio", 1.0);
    for node in cluster.ids() {
        cluster.set_of(node, "tracing", "otlp_endpoint", good.as_str());
    }
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let follower = cluster.follower().await;

    let officer = cluster.desk_at(follower, "operator", okno_e2e::people::OFFICER);
    officer.open(1).await.expect("opened by way of a follower");
    let (received, forwarded) = eventually("both spans are at the collector", PATIENCE, async || {
        let seen = well.seen.lock().expect("never poisoned").clone();
        let received = seen
            .iter()
            .find(|span| span.name == "okno.v1.CaseService/OpenCase" && span.node == follower.to_string())
            .ok_or("no span of the call")?;
        let forwarded = seen
            .iter()
            .find(|span| span.name == "okno.forwarded" && span.trace == received.trace)
            .ok_or("no span of the leader")?;
        Ok::<_, &str>((received.clone(), forwarded.clone()))
    })
    .await;
    assert_eq!(forwarded.parent, received.id, "the leader's span hangs on the follower's");
    assert_ne!(forwarded.node, follower.to_string(), "it was carried out by the leader");
    let children = |of: &SeenSpan| {
        let seen = well.seen.lock().expect("never poisoned");
        Vec::from_iter(seen.iter().filter(|span| span.parent == of.id).map(|span| span.name.clone()))
    };
    assert_eq!(
        children(&forwarded),
        ["okno.waiting", "okno.deciding", "okno.syncing", "okno.quorum", "okno.apply"]
    );
    assert!(children(&received).contains(&"okno.forwarding".to_owned()));
    assert_eq!(received.attributes["rpc.grpc.status_code"], "0");
    assert_eq!(received.attributes["okno.caller.kind"], "operator");
    let dump = format!("{:?}", well.seen.lock().expect("never poisoned"));
    assert!(!dump.contains(okno_e2e::people::OFFICER), "no ids of people");
    assert!(!dump.contains("okno.peer."), "the nodes' own polling is not traced");
    assert!(metric(&cluster, follower, "okno_traces_spans_sent_total").await > 0.0);

    // The same with a collector that hangs, on every node.
    for node in cluster.ids() {
        cluster.set_of(node, "tracing", "otlp_endpoint", bad.as_str());
        assert!(cluster.terminate(node).await.success());
        cluster.start_node(node);
        cluster.wait_ready().await;
    }
    let officer = cluster.officer();
    let began = Instant::now();
    let mut opened = 0_u32;
    while began.elapsed() < Duration::from_secs(8) {
        officer.open(100 + opened).await.expect("opened");
        opened += 1;
    }
    eprintln!(
        "{opened} cases one after another with a collector that hangs, {:?} each",
        began.elapsed() / opened
    );
    assert!(!hanging.seen.lock().expect("never poisoned").is_empty(), "it was asked");
    let mut failed = 0.0;
    for node in cluster.ids() {
        failed += metric(&cluster, node, "okno_traces_spans_failed_total").await;
    }
    assert!(failed > 0.0, "what it did not take is counted");
    cluster.assert_running();
    let began_stop = Instant::now();
    assert!(cluster.terminate(1).await.success(), "a node stops without its collector");
    eprintln!("a node stopped in {:?}", began_stop.elapsed());
}
