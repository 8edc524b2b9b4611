//! Tests configurable data kinds (R-I4): a round trip for each shipped module, and adding a module by
//! following the manual.

use okno_client::{
    state::{Answer, Outcome},
    v1,
};
use okno_e2e::{
    channel,
    cluster::{bare, sibling},
    desk::Desk,
    eventually,
    rig::{self, ANSWERED_WITHIN, CHANNEL, Rig},
};
use serde_json::json;
use std::path::Path;

const MANUAL: &str = include_str!("../../../../docs/administrator/modules.md");
/// The most requests that one group may have.
const GROUP_MAX: usize = 16;
/// The samples' charge, which has no payments in the emulator. `PAID` has one.
const UNPAID: &str = "18810000000000000001";
const PAID: &str = "18810000000000000079";
/// As much of the tax service's schema as the new kind needs. It takes only the emulator's region, 99.
const SCHEMA: &str = r#"<xs:schema xmlns:xs="http://www.w3.org/2001/XMLSchema" elementFormDefault="qualified"
    targetNamespace="urn://x-artefacts-fns-vipul-tosmv-ru/311-14/4.0.6">
  <xs:element name="FNSVipULRequest"><xs:complexType>
    <xs:sequence><xs:element name="ЗапросЮЛ"><xs:complexType><xs:sequence><xs:element name="ИННЮЛ">
      <xs:simpleType><xs:restriction base="xs:string"><xs:pattern value="99\d{8}"/></xs:restriction></xs:simpleType>
    </xs:element></xs:sequence></xs:complexType></xs:element></xs:sequence>
    <xs:attribute name="ИдДок" type="xs:string" use="required"/>
  </xs:complexType></xs:element>
</xs:schema>"#;

/// Runs an `okno-smev` command with the connector's settings and returns its combined output.
pub(super) fn command(rig: &Rig, args: &[&str]) -> Result<String, String> {
    let mut command = bare(&std::path::absolute(sibling("okno-smev")).unwrap());
    let output = command.current_dir(&rig.keys).args(["--config", "smev.toml"]).args(args).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() { Ok(text) } else { Err(text) }
}

pub(super) async fn ended(officer: &Desk, case: &str, number: u32) -> v1::GetAnswerResponse {
    eventually(&format!("the end of request {number}"), ANSWERED_WITHIN, async || {
        let wanted = v1::GetAnswerRequest { case_id: case.into(), number, ..Default::default() };
        let response = officer.call(wanted).await.map_err(|error| error.to_string())?;
        if response.request.as_ref().unwrap().ended_at.is_some() {
            Ok(response)
        } else {
            Err(format!("{response:?}"))
        }
    })
    .await
}

/// The code and the sample of every shipped kind that we send.
fn samples() -> Vec<(String, serde_json::Value)> {
    let files =
        std::fs::read_dir(rig::modules()).unwrap().map(|entry| entry.unwrap().path().join("module.toml"));
    let modules = files
        .filter(|file| file.is_file())
        .map(|file| std::fs::read_to_string(file).unwrap().parse::<toml::Table>().unwrap());
    let kinds = modules.flat_map(|module| module["kind"].as_array().unwrap().clone());
    let sent = kinds.filter(|kind| kind["connector"].get("request").is_some());
    // `browser::signing` sends the kind that an official must sign.
    let sent = sent.filter(|kind| kind["connector"].get("personal_signature").is_none());
    sent.map(|kind| (kind["code"].as_str().unwrap().to_owned(), json!(kind["connector"]["sample"]))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_shipped_kind_round_trips_with_its_sample() {
    let (cluster, rig) = Rig::start(1).await;
    let (officer, samples) = (cluster.officer(), samples());
    assert_eq!(samples.len(), 29);
    // A test-only request definition also covers the kinds that officers never request.
    let group = |(number, samples): (usize, &[(String, serde_json::Value)])| {
        let requests: Vec<_> = samples
            .iter()
            .map(|(code, _)| format!("{{ channel = \"{CHANNEL}\", kind = \"{code}\" }}"))
            .collect();
        format!(
            "[[process.ask]]\ncode = \"all-{number}\"\ntitle = {{ ru = \"Все\", en = \"All\" }}\nrequests = [{}]\n",
            requests.join(", ")
        )
    };
    let module = format!(
        "{}\n[[process]]\nservice = \"{}\"\n{}",
        std::fs::read_to_string(rig::modules().join("smev.toml")).unwrap(),
        okno_e2e::people::SERVICE,
        samples.chunks(GROUP_MAX).enumerate().map(group).collect::<String>()
    );
    cluster.admin().call(channel::install(&module)).await.unwrap();
    let case = channel::accepted_case(&officer, 1).await.unwrap();
    for (number, samples) in samples.chunks(GROUP_MAX).enumerate() {
        let mut ask = channel::outbound_request(&case, &format!("all-{number}"), b"");
        let one = ask.bodies.remove(0);
        for (_, sample) in samples {
            ask.bodies.push(one.clone());
            ask.bodies.last_mut().unwrap().body =
                sample.to_string().replace(UNPAID, PAID).into_bytes().into();
        }
        officer.call(ask).await.unwrap();
    }
    let exchanges = eventually("the end of all requests", ANSWERED_WITHIN, async || {
        let all = channel::exchanges(&officer, &case).await.map_err(|error| error.to_string())?.exchanges;
        if all.iter().all(|one| one.state != "sent") { Ok(all) } else { Err(format!("{all:?}")) }
    })
    .await;
    assert_eq!(exchanges.len(), samples.len());
    for exchange in exchanges {
        assert_eq!(exchange.state, "answered", "{exchange:?}");
        let wanted = v1::GetMessageBodyRequest { case_id: case.clone(), body: exchange.received, read: None };
        let answer = Answer::read(&officer.client, &officer.call(wanted).await.unwrap().body).await.unwrap();
        let (code, in_russian) = (exchange.kind, answer.summary.contains(|c| ('а'..='я').contains(&c)));
        assert!(answer.outcome == Outcome::Data && in_russian, "{code}: {answer:?}");
        assert!(!answer.signed_by.is_empty(), "{code}: {answer:?}");
        if code == "egrn.extract" {
            // The provider found this number in the signed package, and the connector read it in the answer's archive.
            assert!(answer.summary.starts_with("Помещение 50:00:0000000:1"), "{answer:?}");
        }
    }

    // Now test the inbound kinds.
    let number = officer.case(&case).await.unwrap().number;
    rig.order(json!({ "do": "ask-progress", "number": number })).await;
    rig.order(json!({ "do": "send-result", "number": number })).await;
    rig.counted("responses", 2).await;
    let received = rig.received().await;
    let answered = |root: &str| received.iter().find(|one| one["root"] == root).unwrap()["xml"].to_string();
    assert!(
        answered("ProgressResponse").contains("Заявление принято")
            && answered("ResultResponse").contains(">true<")
    );
    let letter = eventually("the other centre's result", ANSWERED_WITHIN, async || {
        let letters = channel::exchanges(&officer, &case).await.unwrap().letters;
        letters.into_iter().find(|letter| letter.kind == "mfc.result").ok_or("not yet")
    })
    .await;
    let wanted =
        v1::GetAnswerRequest { case_id: case.clone(), number: letter.number, letter: true, read: None };
    let result = officer.call(wanted).await.unwrap().answer.unwrap();
    assert!(result.summary.contains("98-000001: услуга оказана"), "{result:?}");

    // A result from the portal opens one case, also if it is delivered twice. One for an unknown centre is parked.
    rig.order(json!({ "do": "repeat" })).await;
    rig.order(json!({ "do": "send-portal-result", "order": "4000000001", "centre": "trial" })).await;
    rig.order(json!({ "do": "send-portal-result", "order": "4000000002", "centre": "unknown" })).await;
    eventually("both responses and the repeat's Ack", ANSWERED_WITHIN, async || {
        let received = json!(rig.received().await).to_string();
        let acknowledged = rig.delivered().await.into_iter().filter(|one| one["accepted"] == true);
        let ids: Vec<String> = acknowledged.map(|one| one["id"].to_string()).collect();
        let is_repeated = ids.iter().enumerate().any(|(place, id)| ids[..place].contains(id));
        let responses =
            ["4000000001</ns1:OrderNumber><ns1:Code>0<", "4000000002</ns1:OrderNumber><ns1:Code>1<"];
        let is_done = responses.iter().all(|text| received.contains(text)) && is_repeated;
        is_done.then_some(()).ok_or(received)
    })
    .await;
    let inbox = v1::ListInboxRequest { office: okno_e2e::people::QUIET_OFFICE.into(), ..Default::default() };
    let [entry] = <[v1::InboxEntry; 1]>::try_from(officer.call(inbox).await.unwrap().entries).unwrap();
    let case_id = entry.case.unwrap().case_id;
    let letter = eventually("the result in its case", ANSWERED_WITHIN, async || {
        officer
            .call(v1::GetAnswerRequest { case_id: case_id.clone(), number: 1, letter: true, read: None })
            .await
            .map_err(|error| error.to_string())
    })
    .await;
    assert!(
        letter.files.iter().any(|file| file.role == "attachment" && !file.signed_by.is_empty()),
        "{letter:?}"
    );
    let step = v1::RegisterResultStep { reference: "4000000001".into(), note: String::new() };
    let step = Some(v1::advance_case_request::Step::RegisterResult(step));
    officer
        .call(v1::AdvanceCaseRequest { case_id: case_id.clone(), step, ..Default::default() })
        .await
        .unwrap();
    assert_eq!(officer.case(&case_id).await.unwrap().state(), v1::CaseState::ReadyForIssue);
    let parked = v1::ListParkedLettersRequest { channel: CHANNEL.into(), ..Default::default() };
    let parked = cluster.admin().call(parked).await.unwrap().letters;
    assert!(parked.iter().any(|letter| letter.reason == "RESULT_WITHOUT_CASE"), "{parked:?}");
}

/// Writes the named file with the contents shown in the manual, and returns them.
fn write_as_in_the_manual(folder: &Path, name: &str) -> String {
    let (_, from_here) = MANUAL.split_once(&format!("`{name}`:\n\n```")).unwrap();
    let text = from_here.split_once('\n').unwrap().1.split_once("```").unwrap().0;
    std::fs::write(folder.join(name), text).unwrap();
    text.to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_region_adds_a_kind_by_the_manual_and_nothing_leaves_without_its_schema() {
    let (cluster, mut rig) = Rig::start(1).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let folder = rig.keys.join("modules/heads");
    std::fs::create_dir_all(&folder).unwrap();
    let [module, ..] =
        ["module.toml", "request.xml", "answer.j2"].map(|name| write_as_in_the_manual(&folder, name));
    admin.call(channel::install(&module)).await.unwrap();
    rig.kill_connector();
    rig.set("kinds", "modules", "modules");
    rig.set("kinds", "schemas", "schemas");
    rig.set("kinds", "without_schemas", false);
    rig.start_connector();

    let case = officer.open(1).await.unwrap();
    let ask = async |inn: &str| {
        let request = v1::KindRequest {
            kind: "heads.of-company".into(),
            values: [("inn".into(), inn.into())].into(),
            ..Default::default()
        };
        let ask =
            v1::AskKindsRequest { case_id: case.clone(), requests: vec![request], ..Default::default() };
        officer.call(ask).await.unwrap().requests[0]
    };
    let first = ask("9900000024").await;
    let dead = eventually("a dead letter", ANSWERED_WITHIN, async || {
        let list = v1::ListDeadLettersRequest { channel: CHANNEL.into(), ..Default::default() };
        admin.call(list).await.map_err(|error| error.to_string())?.letters.pop().ok_or("none".to_owned())
    })
    .await;
    assert!(dead.reason.contains("311-14/4.0.6"), "{dead:?}");
    assert!(command(&rig, &["module", "try", "heads.of-company"]).unwrap_err().contains("is not installed"));
    assert!(command(&rig, &["--check"]).unwrap_err().contains("have no schema"));
    assert_eq!(rig.received().await.len(), 0);

    std::fs::create_dir(rig.keys.join("given")).unwrap();
    std::fs::write(rig.keys.join("given/схема.xsd"), SCHEMA).unwrap();
    assert!(
        command(&rig, &["schemas", "install", "given"])
            .unwrap()
            .starts_with("installed urn://x-artefacts-fns")
    );
    assert!(
        command(&rig, &["module", "try", "heads.of-company"]).unwrap().contains("<ИННЮЛ>9900000024</ИННЮЛ>")
    );
    admin
        .call(v1::RedriveDeadLettersRequest { channel: CHANNEL.into(), oldest: 1, ..Default::default() })
        .await
        .unwrap();
    let answer = ended(&officer, &case, first).await.answer.unwrap();
    assert_eq!(
        (answer.summary.as_str(), answer.sections[0].rows[0].label.as_str()),
        ("Вправе подписывать: 1", "ДИРЕКТОР")
    );
    assert_eq!(ended(&officer, &case, ask("9900999906").await).await.answer.unwrap().outcome, "no-data");

    let against = ended(&officer, &case, ask("0000000018").await).await.request.unwrap();
    assert!(against.state == "rejected" && against.summary.contains("не соответствует схеме"), "{against:?}");
    assert_eq!(rig.received().await.len(), 2);

    // A drafted module is offered and answered while the node and the connector keep running.
    let sample = "<FNSVipULRequest xmlns='urn://x-artefacts-fns-vipul-tosmv-ru/311-14/4.0.6' \
        ИдДок='00000000-0000-0000-0000-000000000001'><ЗапросЮЛ><ИННЮЛ>9900000024</ИННЮЛ></ЗапросЮЛ></FNSVipULRequest>";
    std::fs::write(rig.keys.join("given/sample.xml"), sample).unwrap();
    command(
        &rig,
        &["module", "new", "drafted", "--schema", "given/схема.xsd", "--sample", "given/sample.xml"],
    )
    .unwrap();
    command(&rig, &["--check"]).unwrap();
    let drafted = std::fs::read_to_string(rig.keys.join("modules/drafted/module.toml")).unwrap();
    admin.call(channel::install(&drafted)).await.unwrap();
    let offered =
        officer.call(v1::ProposeRequestsRequest { case_id: case.clone(), read: None }).await.unwrap();
    assert!(
        offered.proposals.iter().any(|one| one.kind.as_ref().unwrap().code == "drafted.request"),
        "{offered:?}"
    );
    let request = v1::KindRequest {
        kind: "drafted.request".into(),
        values: [("inn".into(), "9900000024".into())].into(),
        ..Default::default()
    };
    let send = v1::AskKindsRequest { case_id: case.clone(), requests: vec![request], ..Default::default() };
    let number = officer.call(send).await.unwrap().requests[0];
    let answer = ended(&officer, &case, number).await.answer.unwrap();
    assert!(answer.sections[0].rows.iter().any(|row| row.value == "ДИРЕКТОР"), "{answer:?}");
}
