//! Recordings of past releases for compatibility tests: a data directory and the release's responses on it
//! (`tests/e2e/data/released/`).
//!
//! Calls use that release's own protobuf contracts (`proto/released/`), like a client written against it. A
//! response must therefore equal the recorded one field by field, and fields added later are not seen.

use crate::{
    channel,
    cluster::{Cluster, bare},
    desk,
    process::Process,
    wire,
};
use okno_drills::clock::{Clock, Library};
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, SerializeOptions, Value as Field};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs::File,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, SystemTime},
};
use tonic::{Status, transport::Channel};

/// Fields excluded from comparison: those that depend on the time of the response, and human-readable texts,
/// which may be reworded.
const MAY_DIFFER: &[&str] = &[
    "okno.v1.ReadMeta.applied_index",
    "okno.v1.ReadMeta.resume_token",
    "okno.v1.JournalEvent.text",
    // This changes when a message is put back into its channel.
    "okno.v1.Delivery.accepted_at",
];

/// The contents of `record.json`, which describes the state in which a release's node was stopped.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The clock time at which tests reopen the data, when a queue is in the middle of its day.
    pub moment: jiff::Timestamp,
    /// The output of the release's own `okno verify` on the data.
    pub verified: Value,
}

/// The name that stands for today's code where a release is expected.
pub const UNRELEASED: &str = "unreleased";

/// A call of `okno.v1`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordedCall {
    /// Kind and id of the caller, e.g. `operator/lipova`.
    pub who: String,
    /// Service and method, e.g. `CaseService/GetCase`.
    pub method: String,
    pub request: Value,
    /// The number of messages to read from an endless stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<usize>,
}

/// A line of `answers.jsonl`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordedExchange {
    #[serde(flatten)]
    pub question: RecordedCall,
    /// The responses: exactly one, unless the method streams.
    pub answers: Vec<Value>,
}

impl RecordedCall {
    pub fn new(who: &str, method: &str, request: Value) -> Self {
        Self { who: who.into(), method: method.into(), request, at_most: None }
    }
}

/// The contracts that a release was published with, by its name.
pub fn contracts(release: &str) -> DescriptorPool {
    if release == UNRELEASED {
        return DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).expect("a descriptor image");
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../proto/released/{release}.binpb"));
    let image = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    DescriptorPool::decode(&image[..]).expect("a descriptor image")
}

/// Clients of a cluster's first node that use one release's contracts.
pub struct Callers<'a> {
    cluster: &'a Cluster,
    contracts: DescriptorPool,
    channels: RefCell<BTreeMap<String, Channel>>,
}

impl<'a> Callers<'a> {
    pub fn new(cluster: &'a Cluster, contracts: DescriptorPool) -> Self {
        Self { cluster, contracts, channels: RefCell::default() }
    }

    pub fn cluster(&self) -> &'a Cluster {
        self.cluster
    }

    /// Returns the gRPC channel of a caller. If the development cluster has no certificate for it, one is issued.
    fn channel(&self, who: &str) -> Channel {
        let connect = || {
            let (kind, id) = who.split_once('/').expect("a kind and an id");
            let pair = match self.cluster.file.identities.get(who) {
                Some(pair) => pair.clone(),
                None => channel::issue(self.cluster, kind, id),
            };
            desk::channel(&self.cluster.file, &pair, self.cluster.entry(1))
        };
        self.channels.borrow_mut().entry(who.to_owned()).or_insert_with(connect).clone()
    }

    /// Finds a method by its name, such as `CaseService/GetCase`.
    pub fn method(&self, name: &str) -> MethodDescriptor {
        let (service, method) = name.split_once('/').expect("a service and a method");
        let service = self.contracts.get_service_by_name(&format!("okno.v1.{service}"));
        let mut methods = service.iter().flat_map(|service| service.methods().collect::<Vec<_>>());
        methods.find(|found| found.name() == method).unwrap_or_else(|| panic!("{name} is no method"))
    }

    /// Makes a call, and returns the responses as JSON.
    pub async fn call(&self, question: &RecordedCall) -> Result<Vec<Value>, Status> {
        Ok(self.messages(question).await?.iter().map(as_json).collect())
    }

    /// Makes a call in a single attempt, without the client library.
    pub async fn messages(&self, question: &RecordedCall) -> Result<Vec<DynamicMessage>, Status> {
        let method = self.method(&question.method);
        let request = DynamicMessage::deserialize(method.input(), question.request.clone())
            .unwrap_or_else(|error| panic!("{question:?}: {error}"));
        let path = format!("/okno.v1.{}", question.method);
        let at_most = question.at_most.unwrap_or(usize::MAX);
        let answers =
            wire::answers(self.channel(&question.who), &path, request.encode_to_vec(), at_most).await?;
        let read = |bytes: &[u8]| {
            let mut answer =
                DynamicMessage::decode(method.output(), bytes).expect("a message of the contracts");
            clear_volatile(&mut answer);
            answer
        };
        Ok(answers.iter().map(|answer| read(answer)).collect())
    }

    /// Makes a mutating call with a fresh request id. The result includes the request, so that it can be
    /// replayed.
    pub async fn change(
        &self,
        who: &str,
        method: &str,
        mut request: Value,
    ) -> Result<RecordedExchange, Status> {
        request["meta"] = json!({ "request_id": okno_client::new_request_id().to_string(), "attempt": 1 });
        let question = RecordedCall::new(who, method, request);
        let answers = self.call(&question).await?;
        Ok(RecordedExchange { question, answers })
    }
}

/// Empties the fields that [may differ](MAY_DIFFER).
fn clear_volatile(message: &mut DynamicMessage) {
    let named: Vec<_> = message.fields().map(|(field, _)| field).collect();
    for field in named.iter().filter(|field| MAY_DIFFER.contains(&field.full_name())) {
        message.clear_field(field);
    }
    for (_, value) in message.fields_mut() {
        match value {
            Field::Message(below) => clear_volatile(below),
            Field::List(list) => {
                for below in list.iter_mut().filter_map(Field::as_message_mut) {
                    clear_volatile(below);
                }
            }
            Field::Map(map) => {
                for below in map.values_mut().filter_map(Field::as_message_mut) {
                    clear_volatile(below);
                }
            }
            _ => {}
        }
    }
}

/// Serialises a message as `oknoctl -o json` does: protobuf field names, explicit defaults and 64-bit
/// integers as numbers.
pub fn as_json(message: &DynamicMessage) -> Value {
    let options = SerializeOptions::new()
        .use_proto_field_name(true)
        .skip_default_fields(false)
        .stringify_64_bit_integers(false);
    message
        .serialize_with_options(serde_json::value::Serializer, &options)
        .expect("a message has a JSON form")
}

/// Describes the first difference between two values, with its path. Returns `None` if they match.
pub fn difference(recorded: &Value, now: &Value) -> Option<String> {
    match (recorded, now) {
        (Value::Object(before), Value::Object(after)) => {
            // Keys that exist only in the new value are additions, not differences.
            before.iter().find_map(|(name, before)| {
                let inside = difference(before, after.get(name).unwrap_or(&Value::Null));
                inside.map(|text| format!(".{name}{text}"))
            })
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            let mut pairs = before.iter().zip(after).enumerate();
            pairs
                .find_map(|(n, (before, after))| difference(before, after).map(|text| format!("[{n}]{text}")))
        }
        _ if recorded == now => None,
        _ => Some(format!(": {recorded} became {now}")),
    }
}

/// Now, by this process's clock.
pub fn now() -> jiff::Timestamp {
    jiff::Timestamp::try_from(SystemTime::now()).expect("a moment of our time")
}

/// Returns true if [`at`] started this process.
pub fn has_own_clock() -> bool {
    Clock::own().is_some()
}

/// Sets the fake clock that [`at`] gave to this process and its children.
pub fn set_clock(moment: jiff::Timestamp) {
    let clock = Clock::own().expect("this process was started with a clock of its own");
    clock.set(clock.offset_ms() + moment.as_millisecond() - now().as_millisecond());
}

/// Runs this program again with other arguments, under a fake clock that starts at `moment` and is shared by
/// its children. Returns its output, as an error if it fails or times out.
pub async fn at(moment: jiff::Timestamp, arguments: &[&str], within: Duration) -> Result<String, String> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let clock = Library::build(folder.path()).clock(1);
    clock.set(moment.as_millisecond() - now().as_millisecond());
    let path = folder.path().join("output");
    let output = File::create(&path).expect("a temporary file");
    let program: PathBuf = std::env::current_exe().expect("a running program has a file");
    let name = program.file_name().expect("a file").to_string_lossy().into_owned();
    let mut command = Command::new(&program);
    command.args(arguments).envs(clock.environment()).stdin(Stdio::null());
    command.stdout(output.try_clone().expect("a file can be shared")).stderr(output);
    let mut process = Process::start(command, &name).expect("it has been started before");
    let status = process.ended(within).await;
    let printed = std::fs::read_to_string(&path).unwrap_or_default();
    match status {
        Some(status) if status.success() => Ok(printed),
        Some(status) => Err(format!("{printed}\n{name} ended with {status}")),
        None => Err(format!("{printed}\n{name} did not end within {within:?}")),
    }
}

/// Runs `okno verify` on a stopped node's data and returns its report.
pub fn verified(binary: &Path, data: &Path) -> Value {
    let output = bare(binary).arg("verify").arg("--dir").arg(data).output().expect("okno can be started");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{} does not pass its check: {errors}", data.display());
    serde_json::from_slice(&output.stdout).expect("a report in JSON")
}
