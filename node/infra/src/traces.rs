//! Distributed tracing with OpenTelemetry (OTLP over gRPC). A call gets one span on the node that receives
//! it, and another on the leader if it is forwarded. Both belong to the caller's `traceparent` if it sent
//! one. Their children are the steps of the call.
//!
//! A slow or unavailable collector causes only the loss of spans, and no call ever waits for it. A finished
//! span enters a bounded queue, or is dropped and counted. One task exports the queue in batches, each with
//! the timeout [`EXPORT_TIMEOUT`].
//!
//! A span records the method, the status code, the kind of caller and the node. It contains no id of a
//! person, case or request, because traces leave the cluster.

use crate::slow_calls::SlowCalls;
use anyhow::{Context as _, Result};
use http::HeaderValue;
use okno_cluster::timeline;
use okno_settings::{InvalidSetting, between, section};
use opentelemetry::{
    Context, KeyValue,
    trace::{
        Span as _, SpanBuilder, SpanContext, SpanId, SpanKind, Status, TraceContextExt, TraceFlags, TraceId,
        TraceState, TracerProvider as _,
    },
};
use opentelemetry_otlp::{SpanExporter, WithExportConfig};
use opentelemetry_sdk::{
    Resource,
    error::OTelSdkResult,
    trace::{Sampler, SdkTracer, SdkTracerProvider, Span, SpanData, SpanExporter as _, SpanProcessor},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant, SystemTime},
};
use tokio::{sync::mpsc, task::JoinHandle};
use tokio_util::sync::CancellationToken;

/// The capacity of the export queue. It holds a few seconds of spans from a busy node at full sampling, which
/// take a few megabytes.
const QUEUE_MAX: usize = 8_192;
/// The maximum number of spans in one export request.
const BATCH_MAX: usize = 512;
/// The time after which a partial batch is exported.
const BATCH_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for exporting one batch. A batch that times out is dropped.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(3);
/// The time allowed for exporting the remaining spans at shutdown.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum accepted length of a `traceparent` header. Version 00 has 55 characters.
pub const TRACEPARENT_MAX: usize = 128;

section! {
    /// Export of call traces to an OpenTelemetry collector.
    pub struct TracingSection {
        /// The collector's OTLP/gRPC endpoint, as `http://host:port`. The connection has no TLS, so run the
        /// collector's agent on this host or on the servers' private network. If empty, tracing is off.
        otlp_endpoint: String = String::new();
        /// The fraction of calls that are traced when the caller sends no sampling decision.
        sample_ratio: f64 = 0.01, between(0.0, 1.0);
    }
    check = check_endpoint;
}

fn check_endpoint(tracing: &TracingSection) -> Result<(), InvalidSetting> {
    let endpoint = &tracing.otlp_endpoint;
    let plain = |uri: http::Uri| uri.scheme_str() == Some("http");
    if endpoint.is_empty() || endpoint.parse().is_ok_and(plain) {
        return Ok(());
    }
    Err(InvalidSetting::new("otlp_endpoint", format!("expected http://host:port, found {endpoint}")))
}

/// Counters of spans that were exported, dropped because the queue was full, or lost in a failed export.
#[derive(Debug, Default)]
pub struct TraceMetrics {
    sent: AtomicU64,
    dropped: AtomicU64,
    failed: AtomicU64,
}

impl TraceMetrics {
    pub fn list(&self) -> Vec<(&'static str, f64)> {
        let of = |counter: &AtomicU64| counter.load(Relaxed) as f64;
        vec![
            ("spans_sent_total", of(&self.sent)),
            ("spans_dropped_total", of(&self.dropped)),
            ("spans_failed_total", of(&self.failed)),
        ]
    }
}

/// A span processor that queues finished spans for export, and drops them if the queue is full.
#[derive(Debug)]
struct QueueProcessor {
    send: mpsc::Sender<SpanData>,
    metrics: Arc<TraceMetrics>,
}

impl SpanProcessor for QueueProcessor {
    fn on_start(&self, _: &mut Span, _: &Context) {}

    fn on_end(&self, span: SpanData) {
        if self.send.try_send(span).is_err() {
            self.metrics.dropped.fetch_add(1, Relaxed);
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _: Duration) -> OTelSdkResult {
        Ok(())
    }
}

struct Enabled {
    tracer: SdkTracer,
    // Keeps the provider alive, because spans hold only weak references to it.
    _provider: SdkTracerProvider,
    stop: CancellationToken,
    task: parking_lot::Mutex<Option<JoinHandle<()>>>,
}

/// Creates spans for calls. If tracing is off, it creates none, and the caller's trace context is passed on
/// unchanged.
#[derive(Default)]
pub struct Traces {
    enabled: Option<Enabled>,
    pub slow_calls: SlowCalls,
    metrics: Arc<TraceMetrics>,
}

impl Traces {
    /// Starts the exporter if an endpoint is configured. Must be called within a tokio runtime.
    pub fn start(settings: &TracingSection, cluster: &str, node: u64) -> Result<Self> {
        let endpoint = &settings.otlp_endpoint;
        if endpoint.is_empty() {
            return Ok(Self::default());
        }
        let mut exporter = SpanExporter::builder()
            .with_tonic()
            .with_endpoint(endpoint)
            .with_timeout(EXPORT_TIMEOUT)
            .build()
            .with_context(|| format!("tracing.otlp_endpoint {endpoint}"))?;
        let attributes = [
            KeyValue::new("service.name", "okno"),
            KeyValue::new("service.namespace", cluster.to_owned()),
            KeyValue::new("service.instance.id", node.to_string()),
            KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        ];
        let resource = Resource::builder_empty().with_attributes(attributes).build();
        exporter.set_resource(&resource);
        let metrics = Arc::new(TraceMetrics::default());
        let (send, queue) = mpsc::channel(QUEUE_MAX);
        let sampler = Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(settings.sample_ratio)));
        let provider = SdkTracerProvider::builder()
            .with_span_processor(QueueProcessor { send, metrics: metrics.clone() })
            .with_sampler(sampler)
            .with_resource(resource)
            .build();
        let stop = CancellationToken::new();
        let task = tokio::spawn(export(queue, exporter, metrics.clone(), stop.clone()));
        let tracer = provider.tracer("okno");
        let enabled =
            Enabled { tracer, _provider: provider, stop, task: parking_lot::Mutex::new(Some(task)) };
        Ok(Self { enabled: Some(enabled), metrics, ..Self::default() })
    }

    pub fn metrics(&self) -> Arc<TraceMetrics> {
        self.metrics.clone()
    }

    /// Starts the span of an incoming call, under the caller's `traceparent` header if it is valid. Returns
    /// `None` if tracing is off.
    pub fn call(
        &self,
        method: &'static str,
        caller: &'static str,
        parent: Option<&HeaderValue>,
    ) -> Option<CallSpan> {
        let enabled = self.enabled.as_ref()?;
        let (service, name) = method.trim_start_matches('/').split_once('/').unwrap_or(("", method));
        let attributes = [
            KeyValue::new("rpc.system", "grpc"),
            KeyValue::new("rpc.service", service),
            KeyValue::new("rpc.method", name),
            KeyValue::new("okno.caller.kind", caller),
        ];
        let builder = SpanBuilder::from_name(method.trim_start_matches('/'))
            .with_kind(SpanKind::Server)
            .with_attributes(attributes);
        let parent = parent.and_then(|value| value.to_str().ok()).unwrap_or_default();
        Some(CallSpan(builder.start_with_context(&enabled.tracer, &context_of(parent))))
    }

    /// Starts a span on the leader for a call that node `from` forwarded. Returns `None` if tracing is off or
    /// `parent` is not a valid trace context.
    pub fn forwarded(&self, from: u64, parent: &str) -> Option<CallSpan> {
        let enabled = self.enabled.as_ref()?;
        parse_traceparent(parent)?;
        let from = i64::try_from(from).unwrap_or(i64::MAX);
        let builder = SpanBuilder::from_name("okno.forwarded")
            .with_kind(SpanKind::Server)
            .with_attributes([KeyValue::new("okno.from.node", from)]);
        Some(CallSpan(builder.start_with_context(&enabled.tracer, &context_of(parent))))
    }

    /// Runs a call. Its steps become children of its span, and it is remembered if it was slow.
    pub async fn observe<T>(
        &self,
        method: &'static str,
        span: Option<&CallSpan>,
        call: impl Future<Output = T>,
    ) -> T {
        let (began, sampled) = (Instant::now(), span.filter(|span| span.0.is_recording()));
        let (result, steps) = timeline::collect(sampled.is_some(), call).await;
        self.slow_calls.observe(method, began.elapsed(), &steps);
        if let Some((span, enabled)) = sampled.zip(self.enabled.as_ref()) {
            let parent = Context::new().with_remote_span_context(span.0.span_context().clone());
            let wall = SystemTime::now() - began.elapsed();
            for step in steps {
                SpanBuilder::from_name(format!("okno.{}", step.name))
                    .with_start_time(wall + (step.began - began))
                    .start_with_context(&enabled.tracer, &parent)
                    .end_with_timestamp(wall + (step.ended - began));
            }
        }
        result
    }

    /// Stops the exporter and waits up to [`FINISH_TIMEOUT`] for it to send the queued spans.
    pub async fn finish(&self) {
        let Some(enabled) = &self.enabled else { return };
        enabled.stop.cancel();
        let task = enabled.task.lock().take();
        if let Some(task) = task
            && tokio::time::timeout(FINISH_TIMEOUT, task).await.is_err()
        {
            tracing::debug!("the last spans were not taken in time");
        }
    }
}

/// The span of a call in progress. If the call is cancelled, dropping the span ends it without a status code.
pub struct CallSpan(Span);

impl CallSpan {
    /// Returns the W3C `traceparent` value that makes further work a child of this span.
    pub fn traceparent(&self) -> String {
        let context = self.0.span_context();
        let flags = context.trace_flags().to_u8();
        format!("00-{}-{}-{flags:02x}", context.trace_id(), context.span_id())
    }

    /// Ends the span with the call's gRPC status code.
    pub fn end(mut self, code: u8) {
        self.0.set_attribute(KeyValue::new("rpc.grpc.status_code", i64::from(code)));
        // These codes are server faults: unknown, deadline exceeded, unimplemented, internal, unavailable and
        // data loss.
        if matches!(code, 2 | 4 | 12 | 13 | 14 | 15) {
            self.0.set_status(Status::error(""));
        }
        self.0.end();
    }

    /// Ends the span of a forwarded call, once the leader has responded.
    pub fn done(mut self) {
        self.0.end();
    }
}

/// Parses a W3C `traceparent` value. Returns `None` if it is malformed.
fn parse_traceparent(traceparent: &str) -> Option<SpanContext> {
    if traceparent.len() > TRACEPARENT_MAX {
        return None;
    }
    let mut fields = traceparent.split('-');
    let (version, trace, span, flags) = (fields.next()?, fields.next()?, fields.next()?, fields.next()?);
    let hexadecimal = |text: &str, length| {
        text.len() == length && text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'))
    };
    if !hexadecimal(version, 2) || version == "ff" || (version == "00" && fields.next().is_some()) {
        return None;
    }
    if !hexadecimal(trace, 32) || !hexadecimal(span, 16) || !hexadecimal(flags, 2) {
        return None;
    }
    let flags = TraceFlags::new(u8::from_str_radix(flags, 16).ok()?) & TraceFlags::SAMPLED;
    let context = SpanContext::new(
        TraceId::from_hex(trace).ok()?,
        SpanId::from_hex(span).ok()?,
        flags,
        true,
        TraceState::default(),
    );
    context.is_valid().then_some(context)
}

fn context_of(traceparent: &str) -> Context {
    match parse_traceparent(traceparent) {
        Some(parent) => Context::new().with_remote_span_context(parent),
        None => Context::new(),
    }
}

/// Exports spans in batches until the node stops. A failed batch is not retried, because the next one has
/// newer spans.
async fn export(
    mut queue: mpsc::Receiver<SpanData>,
    exporter: SpanExporter,
    metrics: Arc<TraceMetrics>,
    stop: CancellationToken,
) {
    let mut batch = Vec::with_capacity(BATCH_MAX);
    let mut healthy = true;
    loop {
        let until = tokio::time::Instant::now() + BATCH_INTERVAL;
        while batch.len() < BATCH_MAX {
            let room = BATCH_MAX - batch.len();
            tokio::select! {
                biased;
                took = queue.recv_many(&mut batch, room) => if took == 0 { break },
                () = tokio::time::sleep_until(until) => break,
                () = stop.cancelled() => break,
            }
        }
        if !batch.is_empty() {
            let count = batch.len() as u64;
            let sent =
                tokio::time::timeout(EXPORT_TIMEOUT, exporter.export(std::mem::take(&mut batch))).await;
            let fault = match sent {
                Ok(Ok(())) => None,
                Ok(Err(error)) => Some(error.to_string()),
                Err(_) => Some(format!("no answer within {EXPORT_TIMEOUT:?}")),
            };
            let counter = if fault.is_none() { &metrics.sent } else { &metrics.failed };
            counter.fetch_add(count, Relaxed);
            // Log only changes between success and failure, not every batch.
            match &fault {
                Some(reason) if healthy => {
                    tracing::warn!(reason, "the collector of traces does not take spans")
                }
                None if !healthy => tracing::info!("the collector of traces takes spans again"),
                _ => {}
            }
            healthy = fault.is_none();
        }
        // At shutdown, drain the queue, but give up as soon as an export fails.
        if queue.is_empty() && (stop.is_cancelled() || queue.is_closed()) || stop.is_cancelled() && !healthy {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    fn settings(endpoint: &str) -> TracingSection {
        TracingSection { otlp_endpoint: endpoint.to_owned(), sample_ratio: 1.0 }
    }

    #[test]
    fn only_whole_trace_contexts_are_taken() {
        assert!(parse_traceparent(PARENT).is_some_and(|context| context.is_sampled()));
        assert!(
            parse_traceparent(&PARENT.replace("-01", "-00")).is_some_and(|context| !context.is_sampled())
        );
        let later = format!("{}-more", PARENT.replacen("00", "cc", 1));
        assert!(parse_traceparent(&later).is_some(), "a later version may say more");
        for bad in [
            "".to_owned(),
            "00".to_owned(),
            PARENT.replacen("00", "ff", 1),
            PARENT.replace("4bf9", "4BF9"),
            PARENT.replace("4bf92f3577b34da6a3ce929d0e0e4736", "00000000000000000000000000000000"),
            PARENT.replace("00f067aa0ba902b7", "0000000000000000"),
            PARENT.replace("4bf9", "4bf"),
            format!("{PARENT}-more"),
            PARENT.replace("4bf9", "\u{44f}\u{44f}"),
            "0".repeat(TRACEPARENT_MAX + 1),
        ] {
            assert!(parse_traceparent(&bad).is_none(), "{bad}");
        }
    }

    #[tokio::test]
    async fn tracing_does_nothing_when_off_and_continues_the_callers_trace_when_on() {
        let off = Traces::start(&TracingSection::default(), "region", 1).expect("off");
        assert!(off.call("/okno.v1.CaseService/GetCase", "operator", None).is_none());
        // Nothing listens on this port.
        let enabled = Traces::start(&settings("http://127.0.0.1:9"), "region", 1).expect("on");
        let parent = HeaderValue::from_static(PARENT);
        let span = enabled.call("/okno.v1.CaseService/GetCase", "operator", Some(&parent)).expect("a span");
        let own = span.traceparent();
        assert!(own.starts_with("00-4bf92f3577b34da6a3ce929d0e0e4736-") && own.ends_with("-01"), "{own}");
        assert_ne!(own, PARENT, "the span's own id");
        let follows = enabled.forwarded(2, &own).expect("a span");
        assert_eq!(follows.traceparent()[..35], own[..35]);
        assert!(enabled.forwarded(2, "nonsense").is_none());
        follows.done();
        span.end(0);
        enabled.finish().await;
        assert_eq!(enabled.metrics.failed.load(Relaxed), 2, "nobody took them, and that is all");
    }

    /// A collector that accepts connections but never responds does not slow calls down. Memory stays
    /// bounded, and dropped spans are counted.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_collector_that_hangs_slows_nobody() {
        let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("loopback");
        let endpoint = format!("http://{}", socket.local_addr().expect("bound"));
        let hang = tokio::spawn(async move {
            let mut held = Vec::new();
            while let Ok((connection, _)) = socket.accept().await {
                held.push(connection);
            }
        });
        let enabled = Traces::start(&settings(&endpoint), "region", 1).expect("on");
        let calls = 3 * QUEUE_MAX;
        let began = Instant::now();
        for _ in 0..calls {
            enabled.call("/okno.v1.CaseService/GetCase", "operator", None).expect("a span").end(0);
        }
        let received = began.elapsed();
        eprintln!("{calls} spans in {received:?}, {:?} each", received / u32::try_from(calls).expect("few"));
        let of = |counter: &AtomicU64| usize::try_from(counter.load(Relaxed)).expect("few");
        let dropped = of(&enabled.metrics.dropped);
        assert!(
            dropped >= calls - QUEUE_MAX - 4 * BATCH_MAX,
            "{dropped} were dropped: the queue has a bound"
        );
        enabled.finish().await;
        assert!(
            of(&enabled.metrics.sent) == 0 && began.elapsed() < received + EXPORT_TIMEOUT * 2,
            "the end waits for nobody"
        );
        hang.abort();
    }
}
