//! The shipped catalogue, modules and notices, with the settings that a region adds itself.

use crate::channels;
use okno_client::v1;
use okno_e2e::{
    channel,
    cluster::{Cluster, shipped_catalogue},
    desk::Desk,
    people, receipts, rig,
};
use serde_json::Value;
use std::collections::BTreeMap;

pub const EXTRACT: &str = "rosreestr.extract";
pub const AUTOMATIC: &str = "fns.register-extract.electronic";

const ADDED: &str = r#"
fee = { name = { ru = "Учебная плата" }, kopecks = 500_00 }
storage = { days = 10, kind = "calendar", source = { checked = 2026-12-01, verified = false } }
payee = { name = "Примерное казначейство", inn = "7700000009", kpp = "770001001", account = "03100643000000010000", bank = "Примерный банк", bik = "019900001", bank_account = "40102810000000000099", kbk = "32110807020018000110", oktmo = "45000000" }
"#;

const ON_THE_SPOT: &str = r#"
format = 1
[[service]]
code = "test.note"
name = { ru = "Учебная справка" }
authority = "mvd"
group = "М"
route = "on_the_spot"
registry_ids = ["target:10000000002"]
receivers = ["person"]
execution = { days = 0, kind = "working" }
source = { checked = 2026-12-01, verified = false }
delivery = { days = 0, kind = "working", source = { checked = 2026-12-01, verified = false } }
documents = [{ code = "passport", name = { ru = "Паспорт" }, need = "required", form = "original", returned = true }]
documents_source = { checked = 2026-12-01, verified = false }
"#;

/// A service that requires a request which its authority's agreement forbids.
const FORBIDDEN_REQUEST: &str = r#"
format = 1
[[authority]]
code = "test"
name = { ru = "Учебное ведомство" }
short = { ru = "Учебное" }
agreement = { number = "1", kinds = ["egrn.extract"] }

[[service]]
code = "test.checked"
name = { ru = "Учебная проверка" }
authority = "test"
group = "М"
receivers = ["person"]
execution = { days = 5, kind = "working" }
source = { checked = 2026-12-01, verified = false }
delivery = { days = 0, kind = "working", source = { checked = 2026-12-01, verified = false } }
documents = [{ code = "passport", name = { ru = "Паспорт" }, need = "when_applies", form = "original", returned = true }]
documents_source = { checked = 2026-12-01, verified = false }
rules = [{ code = "inn", name = { ru = "Нужен ИНН" }, when = ["applicant.kind=person"], requests = ["inn.by-document"] }]
"#;

/// Changes each entry of an array of tables in a catalogue's file.
fn edit(file: &mut v1::CatalogueFile, array: &str, change: impl FnMut(&mut toml::Table)) {
    let mut table: toml::Table = file.text.parse().expect("a catalogue is TOML");
    if let Some(entries) = table.get_mut(array).and_then(toml::Value::as_array_mut) {
        entries.iter_mut().filter_map(toml::Value::as_table_mut).for_each(change);
        file.text = table.to_string();
    }
}

/// Fills a new cluster, and returns the example answers of all application forms by the name of their field.
pub async fn install(cluster: &Cluster) -> BTreeMap<String, String> {
    let (admin, mut files, mut codes) = (cluster.admin(), shipped_catalogue(), Vec::new());
    let added: toml::Table = ADDED.parse().expect("TOML");
    for file in &mut files {
        edit(file, "service", |service| {
            codes.extend(service["code"].as_str().map(str::to_owned));
            if service["code"].as_str() == Some(EXTRACT) {
                service.extend(["fee", "storage"].map(|key| (key.to_owned(), added[key].clone())));
                service.insert("registry_ids".into(), vec!["target:10000000001"].into());
                service.insert("electronic_result".into(), true.into());
            }
            if let Some(toml::Value::Table(fee)) = service.get_mut("fee") {
                fee.insert("payee".into(), added["payee"].clone());
            }
        });
    }
    files.push(v1::CatalogueFile { path: "note.toml".into(), text: ON_THE_SPOT.into() });
    files.push(v1::CatalogueFile { path: "checked.toml".into(), text: FORBIDDEN_REQUEST.into() });
    cluster.fill_with(&files).await;
    rig::install(cluster).await;
    admin.call(channels::module()).await.expect("the archive's module");
    let notices =
        |name: &str| std::fs::read_to_string(rig::modules().join("../notices").join(name)).expect(name);
    for name in ["mail-channel.toml", "sms-channel.toml"] {
        admin.call(channel::install(&notices(name))).await.expect(name);
    }
    admin
        .call(v1::LoadNoticeRulesRequest { text: notices("rules.toml"), ..Default::default() })
        .await
        .expect("notices");
    let signatory = v1::PutSignatoryRequest {
        meta: None,
        person_id: people::OFFICER.into(),
        snils: "12345678964".into(),
    };
    admin.call(signatory).await.expect("a СНИЛС");
    admin.call(receipts::rating_rules()).await.expect("the rules of ratings");
    let actions = [
        "open-cases",
        "add-documents",
        "withdraw",
        "read-cases",
        "read-results",
        "report-payments",
        "confirm-delivery",
    ]
    .map(String::from)
    .into();
    let grant = Some(v1::Grant { kind: "portal".into(), id: "region".into(), actions, ..Default::default() });
    admin.call(v1::PutGrantRequest { meta: None, grant }).await.expect("the portal's grant");
    let mut examples = BTreeMap::new();
    for code in codes {
        flatten("a", &serde_json::from_str(&example(&admin, &code).await).unwrap_or_default(), &mut examples);
    }
    examples
}

pub async fn example(desk: &Desk, code: &str) -> String {
    let request = v1::GetServiceRequest { code: code.into(), with_schema: true, ..Default::default() };
    desk.call(request).await.expect(code).example_json
}

fn flatten(path: &str, answer: &Value, texts: &mut BTreeMap<String, String>) {
    match answer {
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| flatten(&format!("{path}.{name}"), member, texts))
        }
        Value::Array(items) => items.iter().for_each(|item| flatten(path, item, texts)),
        Value::String(text) => drop(texts.insert(path.into(), text.clone())),
        other => drop(texts.insert(path.into(), other.to_string())),
    }
}

/// Publishes an edition of a service with a longer term and a higher fee.
pub async fn new_edition(admin: &Desk, code: &str) {
    let export = v1::ExportServiceRequest { code: code.into(), ..Default::default() };
    let mut file = admin.call(export).await.expect(code).file.unwrap_or_default();
    edit(&mut file, "service", |service| {
        service.remove("in_force_from");
        let waits = !matches!(
            service.get("route").and_then(toml::Value::as_str),
            Some("on_the_spot" | "result_only")
        );
        for (table, key, more) in [("execution", "days", i64::from(waits)), ("fee", "kopecks", 10_000)] {
            if let Some(toml::Value::Integer(number)) =
                service.get_mut(table).and_then(|table| table.get_mut(key))
            {
                *number += more;
            }
        }
    });
    admin.load_catalogue(&[file]).await.expect("a new edition");
}

/// Records agreements with all authorities that end today.
pub async fn end_agreements(admin: &Desk) {
    let mut file = shipped_catalogue()
        .into_iter()
        .find(|file| file.path.ends_with("authorities.toml"))
        .expect("shipped");
    let agreement: toml::Table = format!("number = '1'\nuntil = {}", people::today()).parse().expect("TOML");
    edit(&mut file, "authority", |authority| {
        drop(authority.insert("agreement".into(), agreement.clone().into()))
    });
    admin
        .call(v1::LoadCatalogueRequest { meta: None, files: vec![file], confirm: true })
        .await
        .expect("agreements");
}
