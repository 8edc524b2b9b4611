//! Reads everything that outsiders get: responses, streams, notices, feeds and the public page of a case.

use super::{connect, methods, path};
use okno_client::v1;
use okno_domain::{
    grant::{Action, Grantee},
    method::Method,
};
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    eventually,
    pages::Tab,
    people::{self, QUIET_OFFICE},
    rig, wire,
};
use prost::Message;
use prost_reflect::{DynamicMessage, MethodDescriptor, Value};
use std::collections::{BTreeMap, BTreeSet};
use tonic::transport::Channel;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reader {
    Portal,
    /// An authority's system, which reaches all cases.
    Connector,
    /// The applicant, or a state system that a feed informs.
    Other,
}

/// The readers of each marker, each with the method, channel or page that brought it.
pub type Received = BTreeMap<String, BTreeSet<(Reader, String)>>;

/// Outsiders may call these methods, but they describe the node and never end.
const NODE_STREAMS: [&str; 1] = ["WatchNotices"];

pub struct Outsiders<'a> {
    cluster: &'a Cluster,
    systems: [(Reader, Channel); 2],
    /// The reading methods that a portal or a connector may call.
    reads: Vec<MethodDescriptor>,
    /// The position from which `WatchCases` has all events of the script.
    start: String,
    received: Received,
}

impl<'a> Outsiders<'a> {
    /// Grants the portal and the connector every action.
    pub async fn start(cluster: &'a Cluster) -> Self {
        let mut start = String::new();
        for (kind, id) in [(Grantee::Portal, "region"), (Grantee::Connector, "authority")] {
            let actions = Action::ALL.iter().filter(|action| action.kinds().contains(&kind));
            let grant = v1::Grant {
                kind: kind.name().into(),
                id: id.into(),
                actions: actions.map(|action| action.name().to_owned()).collect(),
                all_cases: kind == Grantee::Connector,
                ..Default::default()
            };
            let put = cluster.admin().call(v1::PutGrantRequest { meta: None, grant: Some(grant) }).await;
            start = put.unwrap().meta.unwrap().resume_token;
        }
        let mut reads = methods();
        reads.retain(|method| {
            let row = Method::find(&path(method)).unwrap();
            let is_outside = ["portal", "connector"].iter().any(|kind| row.callers.contains(kind));
            is_outside && method.input().get_field_by_name("meta").is_none() && !method.is_client_streaming()
        });
        reads.retain(|method| !NODE_STREAMS.contains(&method.name()));
        let systems = [(Reader::Portal, "portal/region"), (Reader::Connector, "connector/authority")]
            .map(|(reader, identity)| (reader, connect(cluster, identity)));
        Self { cluster, systems, reads, start, received: Received::new() }
    }

    fn note(&mut self, reader: Reader, way: &str, bytes: &[u8]) {
        for rest in String::from_utf8_lossy(bytes).split("Метка").skip(1) {
            let marker = format!("Метка{}", String::from_iter(rest.chars().take(4)));
            self.received.entry(marker).or_default().insert((reader, way.to_owned()));
        }
    }

    /// Calls a method as both systems, with those of `values` that its request has. Refusals are searched too.
    async fn read(&mut self, method: &MethodDescriptor, values: &[(&str, &str)], messages: usize) {
        let mut request = DynamicMessage::new(method.input());
        for (name, value) in values {
            // A request may lack the field, or have it with another type.
            let _ = request.try_set_field_by_name(name, Value::String((*value).to_owned()));
        }
        for (reader, channel) in self.systems.clone() {
            let bytes = match wire::answers(channel, &path(method), request.encode_to_vec(), messages).await {
                Ok(answers) => answers.concat(),
                Err(status) => [status.message().as_bytes(), status.details()].concat(),
            };
            self.note(reader, method.name(), &bytes);
        }
    }

    /// Reads what may show a text only while the case is in its present state.
    pub async fn read_case(&mut self, id: &str) {
        for method in self.reads.clone() {
            let is_of_case =
                method.input().get_field_by_name("case_id").is_some() || method.name() == "ListCases";
            if is_of_case && !method.is_server_streaming() {
                self.read(&method, &[("case_id", id)], 1).await;
            }
        }
        if let Ok(case) = self.cluster.officer().case(id).await
            && !case.number.is_empty()
        {
            let applicant = Tab::open(self.cluster, 1);
            applicant.go("/status").await;
            applicant.fill("number", &case.number);
            applicant.fill("code", &case.receipt_code);
            applicant.press("Узнать").await;
            let page = applicant.page();
            assert!(page.status == 200 || case.annulled, "{page:?}");
            self.note(Reader::Other, "/status", page.source().as_bytes());
        }
    }

    /// Reads the lists, streams, notices and feeds up to the end of the script.
    pub async fn finish(mut self) -> Received {
        let today = people::today().to_string();
        for method in self.reads.clone() {
            let messages = match method.name() {
                "WatchCases" => continue,
                // Without `follow`, this stream ends by itself.
                "WatchQueue" => usize::MAX,
                _ => 1,
            };
            self.read(&method, &[("office", QUIET_OFFICE), ("day", &today)], messages).await;
        }

        // Everything about this case comes after the script's events.
        let (portal, officer) = (self.cluster.desk("portal", "region"), self.cluster.officer());
        let last = portal.open(99).await.unwrap();
        let choice = v1::ChooseNoticesRequest {
            case_id: last.clone(),
            email: "last@example.org".into(),
            ..Default::default()
        };
        portal.call(choice).await.unwrap();
        officer.step(&last, v1::advance_case_request::Step::Accept(Default::default())).await.unwrap();
        let number = officer.case(&last).await.unwrap().number;

        for (reader, channel) in self.systems.clone() {
            let request = v1::WatchCasesRequest { resume_token: self.start.clone(), ..Default::default() };
            let mut client = v1::case_service_client::CaseServiceClient::new(channel);
            let mut stream = client.watch_cases(request).await.unwrap().into_inner();
            loop {
                let bytes = stream.message().await.unwrap().unwrap().encode_to_vec();
                self.note(reader, "WatchCases", &bytes);
                if String::from_utf8_lossy(&bytes).contains(&last) {
                    break;
                }
            }
        }
        self.drain("mail", "last@example.org").await;
        self.drain(rig::CHANNEL, &number).await;
        self.drain("sms", "").await;
        self.received
    }

    /// Takes a channel's messages until it is empty, and one of them has had `last`.
    async fn drain(&mut self, name: &str, last: &str) {
        let (connector, mut has_last) = (channel::connector(self.cluster, name), false);
        eventually(&format!("the last message of {name}"), PATIENCE, async || {
            loop {
                let pull = v1::PullMessagesRequest { channel: name.into(), ..channel::pull(64, 0) };
                let deliveries = connector.call(pull).await.unwrap().deliveries;
                if deliveries.is_empty() {
                    return if has_last { Ok(()) } else { Err("not yet") };
                }
                for delivery in &deliveries {
                    let bytes = delivery.encode_to_vec();
                    has_last |= String::from_utf8_lossy(&bytes).contains(last);
                    self.note(Reader::Other, name, &bytes);
                }
                let verdicts = deliveries.iter().map(|delivery| channel::complete(delivery, b"")).collect();
                let settle = v1::SettleMessagesRequest { channel: name.into(), ..channel::settle(verdicts) };
                connector.call(settle).await.unwrap();
            }
        })
        .await;
    }
}
