//! Calls every method of `okno.v1` as every kind of caller, on an own and on a foreign object, and compares the
//! outcomes with the reviewed table `methods.txt` (R-S1). `UPDATE_GOLDENFILES=1` records the table.
//!
//! Whatever the table says, no caller may receive foreign data beyond its reach or change a foreign office.

mod disclosure;
mod fields;
pub mod fixture;
mod requests;

use self::{
    fixture::{CALLERS, FOREIGN_PERSON, FOREIGN_VISITOR, Reach},
    requests::Values,
};
use futures::future::join_all;
use okno_e2e::{PATIENCE, cluster::Cluster, desk, eventually, queue, wire::Raw};
use prost::{Message, bytes::Bytes};
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, Value};
use std::{collections::BTreeMap, fmt::Write as _, path::Path, time::Duration};
use tonic::{Code, Request, Status, client::Grpc, transport::Channel};

const LEGEND: &str = "\
# Who may call which method in a new cluster. tests/security/table/mod.rs records this table.
#
# A cell has the outcome for an object of the caller's own office (tikhaya), and then for one of a foreign office.
# It has one outcome if the request names no object of an office.
#
#   .  this kind of certificate may not call the method
#   d  denied
#   f  refused as foreign, or answered as if the object did not exist
#   ?  refused as invalid, before or after the access check
#   +  passed the access check: answered, or refused by a business rule
#   !  answered with data of the foreign office
#
# Columns: ofcr, head, admr, audr, edit and secu are the roles officer, head, administrator, auditor, editor and
# security. dirc, cour, call and auth are the roles director, courier, call-operator and authority.
# clsd and gone are heads whose account was closed and who was removed. The others are the certificates
# workstation, kiosk, board, connector, portal, telephone, partner (without reports), web (without a session),
# office (without a pass), peer, auditor and admin. The portal opened the own case, and the connector serves it.
";
/// These methods end the fixture's objects or stop its channel, so they are called after all others.
const LAST: [&str; 9] = [
    "CancelTransfer",
    "ReviewApplication",
    "AdvanceCase",
    "AnnulCase",
    "CloseDay",
    "PauseChannel",
    "DrainChannel",
    "PutQueueSettings",
    "SetAccessMode",
];
/// These services answer from data that trails the commits, so the table does not say whether it was foreign.
const TRAILING: [&str; 5] =
    ["AuditService", "ClusterService", "OperationsService", "ReportService", "TroubleService"];
/// These methods exist to show an officer the cases of other offices. The audit trail records each call.
const REGION_LOOKUPS: [&str; 2] = ["SearchRegion", "GetRegionCase"];
/// These refusals pass by themselves, and say nothing about access.
const PASSING: [&str; 5] = ["NO_LEADER", "NODE_BEHIND", "OVERLOADED", "REPORTS_BEHIND", "REPORTS_BUSY"];
/// These refusals hide an object from a caller who may not know of it.
const HIDING: [&str; 4] = ["CASE_UNKNOWN", "FILE_UNKNOWN", "MARK_CASE_UNKNOWN", "RECEIPT_UNKNOWN"];
/// How long an open stream's messages are searched for foreign data. Its outcome does not depend on them.
const LISTEN: Duration = Duration::from_millis(100);

struct Outcome {
    refusal: Option<Status>,
    /// Everything that the caller received, including the refusal's text and details.
    received: Vec<u8>,
}

fn reason(status: &Status) -> String {
    okno_client::read_error(status).reason().to_owned()
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

fn is_write(method: &MethodDescriptor) -> bool {
    method.input().get_field_by_name("meta").is_some()
}

async fn attempt(channel: &Channel, method: &MethodDescriptor, request: Vec<u8>) -> Result<Vec<u8>, Status> {
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    let mut grpc = Grpc::new(channel.clone());
    grpc.ready().await.expect("a connection");
    // On the wire, every call is a stream in both directions.
    let opened =
        grpc.server_streaming(Request::new(Bytes::from(request)), path.parse().expect("a path"), Raw);
    let mut stream = opened.await?.into_inner();
    if !method.is_server_streaming() {
        return Ok(stream.message().await?.expect("a response").to_vec());
    }
    let (mut received, until) = (Vec::new(), tokio::time::Instant::now() + LISTEN);
    while let Ok(Ok(Some(message))) = tokio::time::timeout_at(until, stream.message()).await {
        received.extend_from_slice(&message);
    }
    Ok(received)
}

async fn call(channel: &Channel, method: &MethodDescriptor, request: &DynamicMessage) -> Outcome {
    let mut request = request.clone();
    if let Some(meta) = request.get_field_by_name_mut("meta").and_then(Value::as_message_mut) {
        meta.set_field_by_name("request_id", Value::String(desk::request_id().to_string()));
    }
    eventually(method.name(), PATIENCE, async || {
        match attempt(channel, method, request.encode_to_vec()).await {
            Ok(received) => Ok(Outcome { refusal: None, received }),
            Err(status) if PASSING.contains(&reason(&status).as_str()) => Err(status),
            Err(status) => {
                let received = [status.message().as_bytes(), status.details()].concat();
                Ok(Outcome { refusal: Some(status), received })
            }
        }
    })
    .await
}

fn refusal_sign(status: &Status) -> char {
    match (reason(status).as_str(), status.code()) {
        ("METHOD_NOT_ALLOWED" | "CERTIFICATE_WRONG_KIND", _) => '.',
        (reason, _) if reason.ends_with("_FOREIGN") || HIDING.contains(&reason) => 'f',
        (_, Code::PermissionDenied | Code::Unauthenticated) => 'd',
        (_, Code::InvalidArgument) => '?',
        _ => '+',
    }
}

struct Table {
    channels: Vec<Channel>,
    /// The values of requests about the own and the foreign objects.
    values: [Values; 2],
    foreign_case: String,
    rows: BTreeMap<String, String>,
    faults: Vec<String>,
}

impl Table {
    /// Checks an outcome against the caller's reach, and returns its sign in the table.
    fn judge(
        &mut self,
        method: &MethodDescriptor,
        (identity, reach): (&str, Reach),
        (request, is_foreign): (&DynamicMessage, bool),
        outcome: &Outcome,
    ) -> char {
        let (service, sent) = (method.parent_service().name().to_owned(), request.encode_to_vec());
        let shows = |text: &str| contains(&outcome.received, text) && !contains(&sent, text);
        let (case, queue) = (shows(FOREIGN_PERSON) || shows(&self.foreign_case), shows(FOREIGN_VISITOR));
        let leaks = match reach {
            // The audit trail names cases and people by design.
            _ if identity == "operator/security" && service == "AuditService" => false,
            Reach::OwnOffice if REGION_LOOKUPS.contains(&method.name()) => queue,
            Reach::OwnOffice | Reach::OwnObjects => case || queue,
            Reach::Queues => case,
            Reach::Region => false,
        };
        let mut fault =
            |what: String| self.faults.push(format!("{service}/{}: {identity} {what}", method.name()));
        if leaks {
            fault("received foreign data".to_owned());
        }
        match &outcome.refusal {
            Some(status) if matches!(status.code(), Code::Internal | Code::Unknown | Code::Unimplemented) => {
                fault(format!("got {status}"));
            }
            None if is_foreign && is_write(method) && reach == Reach::OwnOffice => {
                fault("changed the foreign office".to_owned());
            }
            _ => {}
        }
        let is_steady = !method.is_server_streaming() && !TRAILING.contains(&service.as_str());
        outcome.refusal.as_ref().map_or(if is_steady && (case || queue) { '!' } else { '+' }, refusal_sign)
    }

    async fn add_row(&mut self, method: &MethodDescriptor) {
        let mut requests: Vec<_> = self.values.iter().map(|values| values.request(&method.input())).collect();
        requests.dedup();
        let mut cells = vec![String::new(); CALLERS.len()];
        for (place, request) in requests.iter().enumerate() {
            let calls = self.channels.iter().map(|channel| call(channel, method, request));
            // Only streams are opened at once. Other calls go in turn, so that each finds the same state in every run.
            let mut outcomes = Vec::new();
            if method.is_server_streaming() {
                outcomes = join_all(calls).await;
            } else {
                for call in calls {
                    outcomes.push(call.await);
                }
            }
            for ((cell, (_, identity, reach)), outcome) in cells.iter_mut().zip(CALLERS).zip(outcomes) {
                cell.push(self.judge(method, (identity, reach), (request, place == 1), &outcome));
            }
        }
        let name = format!("{}/{}", method.parent_service().name(), method.name());
        let row = line(&name, cells.iter().map(|cell| if cell == ".." { "." } else { cell }));
        self.rows.insert(name, row);
    }

    /// Returns the table, with the column headings repeated for each service.
    fn text(&self) -> String {
        let (mut text, mut last) = (LEGEND.to_owned(), "");
        for (name, row) in &self.rows {
            let service = name.split('/').next().unwrap_or_default();
            if std::mem::replace(&mut last, service) != service {
                writeln!(text, "\n{}", line("#", CALLERS.iter().map(|(heading, ..)| *heading))).unwrap();
            }
            writeln!(text, "{row}").unwrap();
        }
        text
    }
}

/// Returns the methods in an order in which they leave each other's objects intact.
fn methods() -> Vec<MethodDescriptor> {
    let pool = DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).expect("the contract");
    let services = pool.services().filter(|service| service.package_name() == "okno.v1");
    let mut methods: Vec<_> = services.flat_map(|service| service.methods().collect::<Vec<_>>()).collect();
    methods.sort_by_key(|method| {
        (is_write(method), LAST.iter().position(|name| *name == method.name()), method.full_name().to_owned())
    });
    methods
}

fn line<'a>(name: &str, cells: impl Iterator<Item = &'a str>) -> String {
    let line = cells.fold(format!("{name:<42}"), |line, cell| format!("{line} {cell:<4}"));
    line.trim_end().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_method_answers_every_caller_as_the_reviewed_table_says() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let objects = fixture::create(&cluster).await;
    let connect =
        |identity| desk::channel(&cluster.file, &fixture::certificate(&cluster, identity), cluster.entry(1));
    let upload = desk::request_id().to_string();
    let mut table = Table {
        channels: CALLERS.iter().map(|(_, identity, _)| connect(*identity)).collect(),
        values: objects.each_ref().map(|objects| Values::of(objects, &upload)),
        foreign_case: objects[1].case.case_id.clone(),
        rows: BTreeMap::new(),
        faults: Vec::new(),
    };
    for method in &methods() {
        table.add_row(method).await;
    }

    let (path, text) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/security/table/methods.txt"), table.text());
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, &text).unwrap();
    }
    assert!(table.faults.is_empty(), "{}", table.faults.join("\n"));
    // The search for foreign data finds it where it is allowed, so its silence elsewhere means something.
    for name in ["CaseService/GetCase", "QueueService/ListTickets", "ComplaintService/GetComplaint"] {
        assert!(table.rows[name].contains("+!"), "{}", table.rows[name]);
    }
    let reviewed = std::fs::read_to_string(&path).unwrap_or_default();
    let only_in = |one: &str, other: &str| {
        one.lines().filter(|line| !other.lines().any(|known| known == *line)).collect::<Vec<_>>().join("\n")
    };
    assert!(
        reviewed == text,
        "the table says:\n{}\nbut the cluster answers:\n{}\nreview this, then run with UPDATE_GOLDENFILES=1",
        only_in(&reviewed, &text),
        only_in(&text, &reviewed),
    );
}
