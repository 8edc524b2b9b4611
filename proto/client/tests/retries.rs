//! Tests retries against scripted nodes behind mutual TLS: the error class of a call, that all attempts share
//! one request id, and that the attempt number grows only after unknown outcomes.

use crate::support::{Node, Pki, Step, break_key, client, client_with, dead_address, expired, later, status};
use okno_client::{
    CallError, CallOptions, CaseWatch, Class, Effect, Problem, Route, TlsFiles, new_request_id,
    retry::{Reading, Said},
    v1,
};
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};
use tonic::Code;
use tonic_types::{ErrorDetails, StatusExt};

fn write() -> v1::AddDocumentRequest {
    v1::AddDocumentRequest { case_id: "c".to_owned(), ..Default::default() }
}

fn assert_class(result: Result<impl std::fmt::Debug, CallError>, class: Class, reason: &str) -> CallError {
    let error = result.expect_err("the call must fail");
    assert_eq!((error.class(), error.reason()), (class, reason), "{error}");
    error
}

/// Asserts that all attempts share one valid request id and have these attempt numbers, in any order.
fn assert_attempts(nodes: &[&Node], numbers: &[u32]) {
    let seen: Vec<_> = nodes.iter().flat_map(|node| node.seen()).collect();
    let mut attempts: Vec<u32> = seen.iter().map(|s| s.attempt).collect();
    attempts.sort_unstable();
    assert_eq!(attempts, numbers);
    assert!(seen.iter().all(|s| s.request_id == seen[0].request_id), "{seen:?}");
    let id = uuid::Uuid::parse_str(&seen[0].request_id).expect("a UUID");
    assert_eq!(id.get_version_num(), 7);
}

#[tokio::test]
async fn a_refusal_ends_the_call_with_its_facts() {
    let pki = Pki::new();
    let node =
        Node::start(&pki, 1, 1, vec![Step::Fail(status(Code::InvalidArgument, "SHEETS_INVALID"))]).await;
    let error =
        assert_class(client(&pki, &[&node.address]).call(write()).await, Class::Refused, "SHEETS_INVALID");
    let problem = error.problem();
    assert_eq!(problem.violations, [("sheets".to_owned(), "1 to 10000".to_owned())]);
    assert_eq!(problem.details["step"], "accept");
    assert_eq!(problem.message, "текст");
    assert_eq!(problem.attempts, 1);
    assert!(problem.request_id.is_some());
    assert_attempts(&[&node], &[1]);
}

#[tokio::test]
async fn not_applied_and_unknown_are_retried_with_the_same_id() {
    let pki = Pki::new();
    let script = vec![
        Step::Fail(status(Code::Unavailable, "NO_LEADER")),
        Step::Fail(status(Code::ResourceExhausted, "OVERLOADED")),
        Step::Fail(status(Code::Aborted, "OUTCOME_UNKNOWN")),
        Step::Done,
    ];
    let node = Node::start(&pki, 1, 1, script).await;
    let answer = client(&pki, &[&node.address]).call(write()).await.expect("succeeds in the end");
    assert_eq!((answer.attempts, answer.response.document_number), (4, 1));
    // An attempt that was not applied cannot take effect later, so its retry keeps the attempt number.
    assert_attempts(&[&node], &[1, 1, 1, 2]);
}

#[tokio::test]
async fn a_call_never_applied_ends_as_not_applied() {
    let pki = Pki::new();
    // Two attempts within the deadline and none at its end, where one could be cut off and leave the outcome unknown.
    let script = (0..500).map(|_| Step::Fail(later("NO_LEADER", Duration::from_secs(2)))).collect();
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client_with(&pki, &[&node.address], |s| s.deadline = Duration::from_millis(3_900));
    let error = assert_class(client.call(write()).await, Class::NotApplied, "NO_LEADER");
    assert_eq!(error.problem().attempts, 2);
    assert_attempts(&[&node], &[1, 1]);
}

#[tokio::test]
async fn a_client_whose_calls_are_turned_away_holds_most_of_them_back() {
    let pki = Pki::new();
    let script = (0..500).map(|_| Step::Fail(status(Code::ResourceExhausted, "OVERLOADED"))).collect();
    let node = Node::start(&pki, 1, 1, script).await;
    let (client, once) =
        (client(&pki, &[&node.address]), CallOptions { once: true, ..CallOptions::default() });
    for _ in 0..200 {
        assert_class(client.call_with(write(), once).await, Class::NotApplied, "OVERLOADED");
    }
    assert!((10..100).contains(&node.seen().len()), "{} calls were sent", node.seen().len());
}

#[tokio::test]
async fn once_unknown_a_later_not_applied_stays_unknown() {
    let pki = Pki::new();
    let mut script = vec![Step::Fail(status(Code::Aborted, "OUTCOME_UNKNOWN"))];
    script.extend((0..500).map(|_| Step::Fail(status(Code::Unavailable, "NO_LEADER"))));
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client_with(&pki, &[&node.address], |s| s.deadline = Duration::from_secs(3));
    let error = assert_class(client.call(write()).await, Class::Unknown, "OUTCOME_UNKNOWN");
    assert!(error.problem().attempts > 1);
}

#[tokio::test]
async fn a_refusal_resolves_an_unknown_outcome_but_an_access_denial_does_not() {
    let pki = Pki::new();
    let unknown = || Step::Fail(status(Code::Aborted, "OUTCOME_UNKNOWN"));
    let script = vec![
        unknown(),
        Step::Fail(status(Code::FailedPrecondition, "CASE_STEP_IMPOSSIBLE")),
        unknown(),
        Step::Fail(status(Code::PermissionDenied, "METHOD_DENIED")),
        unknown(),
        Step::Fail(tonic::Status::unimplemented("an older node")),
    ];
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client(&pki, &[&node.address]);
    assert_class(client.call(write()).await, Class::Refused, "CASE_STEP_IMPOSSIBLE");
    assert_class(client.call(write()).await, Class::Unknown, "OUTCOME_UNKNOWN");
    assert_class(client.call(write()).await, Class::Unknown, "OUTCOME_UNKNOWN");
}

#[tokio::test]
async fn an_expired_request_id_is_not_retried() {
    let pki = Pki::new();
    let refused = || Step::Fail(status(Code::FailedPrecondition, "REQUEST_ID_EXPIRED"));
    let script = vec![
        refused(),
        Step::Fail(status(Code::Aborted, "OUTCOME_UNKNOWN")),
        refused(),
        // Nodes of the previous release report an expired id like this.
        Step::Fail(expired()),
    ];
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client(&pki, &[&node.address]);
    // On a first attempt, an expired id is a definite refusal, whichever clock generated the id.
    let error = assert_class(client.call(write()).await, Class::Refused, "REQUEST_ID_EXPIRED");
    assert_eq!(error.problem().attempts, 1);
    // After an unknown attempt, an expired id leaves the outcome unknown.
    let error = assert_class(client.call(write()).await, Class::Unknown, "REQUEST_ID_EXPIRED");
    assert_eq!(error.problem().attempts, 2);
    let error = assert_class(client.call(write()).await, Class::Unknown, "OUTCOME_UNKNOWN");
    assert_eq!(error.problem().attempts, 1);
}

/// A status made by a library, a proxy or the transport is no evidence of what the cluster did.
#[tokio::test]
async fn a_status_without_the_clusters_reason_leaves_a_write_unknown() {
    let pki = Pki::new();
    for code in [
        Code::Cancelled,
        Code::Unknown,
        Code::DeadlineExceeded,
        Code::ResourceExhausted,
        Code::Aborted,
        Code::OutOfRange,
        Code::Internal,
        Code::Unavailable,
        Code::DataLoss,
    ] {
        let node = Node::start(&pki, 1, 1, vec![Step::Fail(tonic::Status::new(code, "by a proxy"))]).await;
        let answer = client(&pki, &[&node.address]).call(write()).await.expect("asked again");
        assert_eq!(answer.attempts, 2, "{code:?}");
        assert_attempts(&[&node], &[1, 2]);
    }
}

/// Connectors rely on this: they discard verdicts only when the cluster itself has refused them.
#[test]
fn only_the_cluster_validates_a_request() {
    for (origin, code, evaluated) in [
        (Said::ByNode, Code::FailedPrecondition, true),
        (Said::ByNode, Code::InvalidArgument, true),
        (Said::ByNode, Code::PermissionDenied, false),
        (Said::ByNode, Code::Unauthenticated, false),
        (Said::ByNode, Code::Unavailable, false),
        (Said::Between, Code::InvalidArgument, false),
        (Said::Between, Code::Unimplemented, false),
        (Said::Unsent, Code::Unavailable, false),
    ] {
        let reading = Reading::new(Problem::local(code, "", ""), origin, Effect::Mutates);
        assert_eq!(reading.is_judged(), evaluated, "{origin:?} {code:?}");
    }
}

/// A large request's transfer time on a slow link must not count against the node's timeout.
#[tokio::test]
async fn an_attempt_lasts_longer_for_a_larger_request() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, vec![Step::Late(Duration::from_millis(600))]).await;
    let client = client_with(&pki, &[&node.address], |s| s.attempt_timeout = Duration::from_millis(300));
    let mut request = write();
    request.note = "x".repeat(32 * 1024);
    assert_eq!(client.call(request).await.expect("there is time for it").attempts, 1);
}

/// Nodes of the previous release send more error details than fit a client's default header limit.
#[tokio::test]
async fn a_refusal_with_many_details_is_received() {
    let pki = Pki::new();
    let mut details = ErrorDetails::new();
    let facts = (0..200).map(|n| (format!("service[{n}].execution.days"), "1 to 365".repeat(10)));
    details.set_error_info(
        "CATALOGUE_INVALID",
        okno_proto::metadata::ERROR_DOMAIN,
        facts.collect::<HashMap<_, _>>(),
    );
    let refusal = tonic::Status::with_error_details(Code::InvalidArgument, "ошибок: 200", details);
    let node = Node::start(&pki, 1, 1, vec![Step::Fail(refusal)]).await;
    let error = client(&pki, &[&node.address]).call(write()).await;
    assert_eq!(assert_class(error, Class::Refused, "CATALOGUE_INVALID").problem().details.len(), 200);
}

#[tokio::test]
async fn an_earlier_call_goes_on_where_it_ended() {
    let pki = Pki::new();
    let script = vec![Step::Fail(status(Code::Unavailable, "NO_LEADER")), Step::Done];
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client(&pki, &[&node.address]);
    let mut request = write();
    request.meta =
        Some(v1::RequestMeta { request_id: new_request_id().to_string(), attempt: 3, ..Default::default() });
    let options = CallOptions { once: true, ..CallOptions::default() };
    // Its first attempts ended unknown, so "not applied" now says nothing about them.
    assert_class(client.call_with(request.clone(), options).await, Class::Unknown, "NO_LEADER");
    assert_eq!(node.seen()[0].attempt, 3);
    client.call(request).await.expect("the next one succeeds");
}

#[tokio::test]
async fn a_dead_endpoint_is_passed_over() {
    let pki = Pki::new();
    let node = Node::start(&pki, 2, 2, Vec::new()).await;
    let dead = dead_address().await;
    // An attempt that waited for it would wait longer than the call.
    let both = client_with(&pki, &[&dead, &node.address], |s| s.attempt_timeout = 2 * s.deadline);
    let answer = both.call(write()).await.expect("the second one answers");
    assert_eq!((answer.endpoint, answer.attempts), (1, 2));
    // The request never left for the dead one: a refusal now would be final.
    assert_attempts(&[&node], &[1]);
    // The failure is remembered, so the next call goes straight to the live node.
    assert_eq!(both.call(write()).await.expect("answers").attempts, 1);
    let only_dead = client_with(&pki, &[&dead], |s| s.deadline = Duration::from_millis(300));
    assert_class(only_dead.call(write()).await, Class::NotApplied, "UNREACHABLE");
}

#[tokio::test]
async fn a_connection_that_breaks_under_a_write_leaves_it_unknown() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, vec![Step::Cut, Step::Cut]).await;
    let other = Node::start(&pki, 2, 2, Vec::new()).await;
    let only_dead = client(&pki, &[&node.address]);
    let options = CallOptions { once: true, ..CallOptions::default() };
    let error = only_dead.call_with(write(), options).await.expect_err("the connection is cut");
    assert_eq!(error.class(), Class::Unknown, "{error}");
    let answer =
        client(&pki, &[&node.address, &other.address]).call(write()).await.expect("taken up elsewhere");
    assert_eq!((answer.endpoint, answer.attempts), (1, 2));
    assert_eq!(node.seen()[1].request_id, other.seen()[0].request_id);
    assert_eq!(other.seen()[0].attempt, 2);
}

#[tokio::test]
async fn a_node_that_hangs_is_left_after_the_attempts_time() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, vec![Step::Hang]).await;
    let other = Node::start(&pki, 2, 2, Vec::new()).await;
    let client = client_with(&pki, &[&node.address, &other.address], |s| {
        s.attempt_timeout = Duration::from_secs(3);
    });
    let began = Instant::now();
    let answer = client.call(write()).await.expect("taken up elsewhere");
    assert_eq!(answer.endpoint, 1);
    assert!(began.elapsed() >= Duration::from_secs(3), "{:?}", began.elapsed());
    assert_attempts(&[&node, &other], &[1, 2]);
}

/// A closed node's retry-after hint does not delay the call while other nodes are serving.
#[tokio::test]
async fn a_node_that_closed_itself_is_left_at_once() {
    let pki = Pki::new();
    let patience = Duration::from_secs(60);
    for reason in ["NODE_QUARANTINED", "NODE_NOT_READY", "NODE_CLOSED"] {
        let closed = Node::start(&pki, 1, 1, vec![Step::Fail(later(reason, patience))]).await;
        let other = Node::start(&pki, 2, 2, Vec::new()).await;
        let client = client(&pki, &[&closed.address, &other.address]);
        let answer = client.call(write()).await.expect("the other serves");
        assert_eq!((answer.endpoint, answer.attempts), (1, 2), "{reason}");
        assert_attempts(&[&closed, &other], &[1, 1]);
    }
    // When all nodes are closed the hint applies, so none is retried before the deadline.
    let script = || (0..50).map(|_| Step::Fail(later("NODE_NOT_READY", patience))).collect();
    let nodes = [Node::start(&pki, 1, 1, script()).await, Node::start(&pki, 2, 2, script()).await];
    let client = client_with(&pki, &[&nodes[0].address, &nodes[1].address], |s| {
        s.deadline = Duration::from_millis(1_900);
    });
    let error = assert_class(client.call(write()).await, Class::NotApplied, "NODE_NOT_READY");
    assert_eq!(error.problem().attempts, 2);
}

#[tokio::test]
async fn the_leader_hint_is_followed() {
    let pki = Pki::new();
    let first = Node::start(&pki, 1, 3, vec![Step::Fail(status(Code::Unavailable, "NOT_LEADER"))]).await;
    let second = Node::start(&pki, 2, 3, Vec::new()).await;
    let third = Node::start(&pki, 3, 3, Vec::new()).await;
    let nodes = [first.address.as_str(), &second.address, &third.address];
    let spread = client(&pki, &nodes);
    assert_eq!(spread.find_leader().await, Some(2));
    let answer = spread.call(write()).await.expect("the leader answers");
    assert_eq!((answer.endpoint, answer.attempts), (2, 2));
    assert!(second.seen().is_empty());
    let direct = client_with(&pki, &nodes, |s| s.route = Route::Leader);
    direct.find_leader().await;
    assert_eq!(direct.call(write()).await.expect("the leader answers").endpoint, 2);
}

#[tokio::test]
async fn reads_are_never_unknown() {
    let pki = Pki::new();
    let script = vec![Step::Cut, Step::Fail(tonic::Status::internal("panicked")), Step::Done];
    let node = Node::start(&pki, 1, 1, script).await;
    let client = client(&pki, &[&node.address]);
    let answer = client.call(v1::GetCaseRequest::default()).await.expect("repeated until it succeeds");
    assert_eq!(answer.attempts, 3);
    let hanging = Node::start(&pki, 1, 1, vec![Step::Hang]).await;
    let once = CallOptions { once: true, ..CallOptions::default() };
    let impatient =
        client_with(&pki, &[&hanging.address], |s| s.attempt_timeout = Duration::from_millis(500));
    let error = impatient.call_with(v1::GetCaseRequest::default(), once).await;
    assert_eq!(error.expect_err("no answer").class(), Class::NotApplied);
}

#[tokio::test]
async fn an_oversized_message_is_never_sent() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, Vec::new()).await;
    let mut request = write();
    request.note = "x".repeat(okno_client::MAX_MESSAGE);
    assert_class(client(&pki, &[&node.address]).call(request).await, Class::Refused, "MESSAGE_TOO_LARGE");
    assert!(node.seen().is_empty());
}

#[tokio::test]
async fn untrusted_servers_are_rejected() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, Vec::new()).await;
    let short = Duration::from_secs(2);
    let foreign = client_with(&pki, &[&node.address], |s| {
        s.cluster = "another".to_owned();
        s.deadline = short;
    });
    let error = assert_class(foreign.call(write()).await, Class::NotApplied, "UNREACHABLE");
    assert!(error.to_string().contains("belongs to cluster sample, expected another"), "{error}");
    // Another authority signed the node's certificate.
    let other = Pki::new();
    let distrusting = client_with(&pki, &[&node.address], |s| {
        s.tls = TlsFiles { ca: other.files().ca, ..pki.files() };
        s.deadline = short;
    });
    assert_class(distrusting.call(write()).await, Class::NotApplied, "UNREACHABLE");
    assert!(node.seen().is_empty());
}

#[tokio::test]
async fn certificates_are_read_again_and_half_written_ones_ignored() {
    let pki = Pki::new();
    let node = Node::start(&pki, 1, 1, vec![Step::Cut]).await;
    let client = client(&pki, &[&node.address]);
    break_key(pki.dir.path());
    let answer = client.call(write()).await.expect("the last good certificate is used");
    assert_eq!(answer.attempts, 2);
    let broken =
        okno_client::Client::new(okno_client::Settings::new(vec![node.address.clone()], pki.files()));
    let error = broken.expect_err("no key").to_string();
    assert!(error.contains("key.pem") && error.contains("private key in PEM"), "{error}");
}

#[tokio::test]
async fn a_watch_resumes_on_another_node_after_the_last_seen_change() {
    let pki = Pki::new();
    let first = Node::start(&pki, 1, 1, Vec::new()).await;
    let second = Node::start(&pki, 2, 1, Vec::new()).await;
    let client = client(&pki, &[&first.address, &second.address]);
    let mut watch = CaseWatch::new(client, v1::WatchCasesRequest::default());
    for expected in ["/1.1", "/1.2"] {
        watch.next().await.expect("changes");
        assert_eq!(watch.resume_token(), expected);
    }
    first.cut();
    let response = watch.next().await.expect("taken up elsewhere");
    assert_eq!((response.served_by, watch.resume_token()), (2, "/1.2/2.1"));
    assert_eq!(second.seen()[0].resume_token, "/1.2");
}

#[tokio::test]
async fn a_refused_watch_ends() {
    let pki = Pki::new();
    let node =
        Node::start(&pki, 1, 1, vec![Step::Fail(status(Code::InvalidArgument, "RESUME_TOKEN_STALE"))]).await;
    let mut watch = CaseWatch::new(client(&pki, &[&node.address]), v1::WatchCasesRequest::default());
    for _ in 0..2 {
        watch.next().await.expect("changes");
    }
    assert_class(watch.next().await, Class::Refused, "RESUME_TOKEN_STALE");
}
