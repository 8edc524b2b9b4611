//! Puts a marker into every text that staff can type about a case or a ticket, and searches everything that outsiders get for it.
//!
//! `script.txt` has the staff's calls, and says which of their texts are public. The fields come from the contract, so a new text
//! gets a marker by itself, and a new method fails the test until the script calls it.

mod outsiders;
mod script;

use self::{
    outsiders::Outsiders,
    script::{Line, Markers},
};
use super::table::fixture::certificate;
use okno_client::v1;
use okno_e2e::{
    channel,
    cluster::Cluster,
    desk,
    people::{self, QUIET_OFFICE},
    queue, rig, wire,
};
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, SerializeOptions};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tonic::transport::Channel;

fn methods() -> Vec<MethodDescriptor> {
    let pool = DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).unwrap();
    let services = pool.services().filter(|service| service.package_name() == "okno.v1");
    services.flat_map(|service| Vec::from_iter(service.methods())).collect()
}

fn path(method: &MethodDescriptor) -> String {
    format!("/{}/{}", method.parent_service().full_name(), method.name())
}

fn connect(cluster: &Cluster, identity: &str) -> Channel {
    desk::channel(&cluster.file, &certificate(cluster, identity), cluster.entry(1))
}

fn person(last_name: &str) -> Value {
    json!({"person": {
        "name": {"last_name": last_name, "first_name": "Пример"}, "birth_date": "1980-02-29", "snils": people::snils(1),
        "identity": {"kind": "passport", "series": "0000", "number": "000001", "issued_on": "2025-03-03", "issued_by": "Вымышленным отделом"},
    }})
}

/// Switches on the notices, the feeds and a channel for sets, and adds the services and staff that the script needs.
async fn prepare(cluster: &Cluster) {
    let admin = cluster.admin();
    rig::install(cluster).await;
    for module in ["mdm", "epgu"] {
        crate::state_systems::feeds::switch_on(cluster, module).await;
    }
    let module = channel::module(&channel::Policy::default());
    admin
        .call(channel::install(&module.replace("kind = \"extract\"", "kind = \"document-set\"")))
        .await
        .unwrap();
    let notices = |name: &str| std::fs::read_to_string(rig::modules().join("../notices").join(name)).unwrap();
    for name in ["mail-channel.toml", "sms-channel.toml"] {
        admin.call(channel::install(&notices(name))).await.unwrap();
    }
    admin
        .call(v1::LoadNoticeRulesRequest { text: notices("rules.toml"), ..Default::default() })
        .await
        .unwrap();
    let text = include_str!("services.toml").into();
    admin.load_catalogue(&[v1::CatalogueFile { path: "services.toml".into(), text }]).await.unwrap();
    for role in ["authority", "security"] {
        let person = v1::OfficePerson {
            person_id: role.into(),
            name: "Примеров Пример".into(),
            role: role.into(),
            offices: Vec::new(),
            position: (role == "authority")
                .then(|| v1::StaffPosition { authority: "rosreestr".into(), ..Default::default() }),
        };
        admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    }
}

/// Makes a line's call, which must succeed, and returns the response.
async fn call(channel: &Channel, method: &MethodDescriptor, mut request: Value, line: &Line) -> Value {
    if method.input().get_field_by_name("meta").is_some() {
        request["meta"] = json!({"request_id": desk::request_id().to_string(), "attempt": 1});
    }
    let request = DynamicMessage::deserialize(method.input(), request).expect(&line.text);
    let answers = wire::answers(channel.clone(), &path(method), request.encode_to_vec(), 1).await;
    let answers = answers.unwrap_or_else(|status| panic!("{}: {}", line.text, status.message()));
    let options = SerializeOptions::new().use_proto_field_name(true);
    let response = DynamicMessage::decode(method.output(), &answers[0][..]).unwrap();
    response.serialize_with_options(serde_json::value::Serializer, &options).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outsiders_get_only_the_texts_that_are_meant_for_them() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    prepare(&cluster).await;
    let (methods, mut markers) = (methods(), Markers::default());
    let mut outsiders = Outsiders::start(&cluster).await;
    let staff = [
        ("portal", "portal/region".to_owned()),
        ("clerk", format!("operator/{}", people::OFFICER)),
        ("head", format!("operator/{}", people::HEAD)),
        ("authority", "operator/authority".to_owned()),
        ("security", "operator/security".to_owned()),
    ];
    let channels = BTreeMap::from(staff.map(|(name, identity)| (name, connect(&cluster, &identity))));
    let scan = crate::documents::case_scans::upload(&cluster.officer(), "page.jpg").await;
    let mut variables = BTreeMap::from([
        ("scan".to_owned(), json!({"id": scan.id, "name": scan.name})),
        ("office".to_owned(), json!(QUIET_OFFICE)),
        ("person".to_owned(), person("Посетителев")),
        ("renamed".to_owned(), person("Исправленцев")),
        ("today".to_owned(), json!(people::today().to_string())),
    ]);

    for line in script::lines() {
        let method = methods.iter().find(|method| method.name() == line.method).expect(&line.text);
        let mut request = line.request(&variables);
        if line.who != "portal" {
            markers.fill(&method.input(), &mut request, &line);
        }
        let response = call(&channels[line.who.as_str()], method, request, &line).await;
        for (name, pointer) in &line.saved {
            variables.insert(name.clone(), response.pointer(pointer).expect(&line.text).clone());
        }
        if let Some(case) = variables.get("case").and_then(Value::as_str) {
            outsiders.read_case(case).await;
        }
    }
    let received = outsiders.finish().await;

    let unmarked = markers.unmarked(&methods);
    assert!(unmarked.is_empty(), "the script types nothing into {unmarked:#?}");
    let faults = markers.faults(&received);
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
