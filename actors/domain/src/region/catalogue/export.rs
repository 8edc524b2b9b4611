//! Writes an edition of a service as a catalogue file that [`super::files::read`] reads back unchanged.

use super::{
    details::{Fee, Ground, Route},
    files::FORMAT,
    model::{Authority, InSet, Service, Source, Term, Text},
};
use okno_application::Form;
use std::collections::BTreeMap;

/// The keys and values of a table. A value is in TOML syntax, and an empty one is omitted.
type Pairs = Vec<(&'static str, String)>;

fn string(text: &str) -> String {
    toml::Value::from(text).to_string()
}

fn optional(text: &str) -> String {
    if text.is_empty() { String::new() } else { string(text) }
}

fn assignments(pairs: Pairs) -> Vec<String> {
    pairs
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| format!("{key} = {value}"))
        .collect()
}

fn inline(pairs: Pairs) -> String {
    format!("{{ {} }}", assignments(pairs).join(", "))
}

fn section(header: &str, pairs: Pairs) -> String {
    format!("\n{header}\n{}\n", assignments(pairs).join("\n"))
}

fn strings<'a>(items: impl IntoIterator<Item = &'a str>) -> String {
    let items: Vec<_> = items.into_iter().map(string).collect();
    if items.is_empty() { String::new() } else { format!("[{}]", items.join(", ")) }
}

fn tables<T>(items: &[T], pairs: impl Fn(&T) -> Pairs) -> String {
    let lines: Vec<_> = items.iter().map(|item| format!("    {},\n", inline(pairs(item)))).collect();
    if lines.is_empty() { String::new() } else { format!("[\n{}]", lines.concat()) }
}

fn text(text: &Text) -> String {
    if text.ru.is_empty() {
        String::new()
    } else {
        inline(vec![("ru", string(&text.ru)), ("en", optional(&text.en))])
    }
}

fn source(source: &Source) -> String {
    inline(vec![
        ("act", optional(&source.act)),
        ("clause", optional(&source.clause)),
        ("checked", source.checked.to_string()),
        ("against", optional(&source.against)),
        ("verified", source.verified.to_string()),
    ])
}

fn term(term: Term, of: Option<&Source>) -> String {
    let source = of.map(source).unwrap_or_default();
    inline(vec![("days", term.days.to_string()), ("kind", string(term.kind.name())), ("source", source)])
}

fn grounds(grounds: &[Ground]) -> String {
    tables(grounds, |ground| vec![("code", string(&ground.code)), ("name", text(&ground.name))])
}

fn fee(fee: &Fee) -> String {
    let exemptions = tables(&fee.exemptions, |one| {
        vec![("code", string(&one.code)), ("name", text(&one.name)), ("kopecks", one.kopecks.to_string())]
    });
    let pairs = vec![
        ("name", text(&fee.name)),
        ("kopecks", fee.kopecks.to_string()),
        ("legal_entity_kopecks", fee.legal_entity_kopecks.map(|sum| sum.to_string()).unwrap_or_default()),
        ("exemptions", exemptions),
    ];
    let payee = fee.payee.as_ref().map(|payee| {
        let pairs = [
            ("name", &payee.name),
            ("inn", &payee.inn),
            ("kpp", &payee.kpp),
            ("account", &payee.account),
            ("bank", &payee.bank),
            ("bik", &payee.bik),
            ("bank_account", &payee.bank_account),
            ("kbk", &payee.kbk),
            ("oktmo", &payee.oktmo),
        ];
        section("[service.fee.payee]", pairs.map(|(key, value)| (key, optional(value))).into())
    });
    section("[service.fee]", pairs) + &payee.unwrap_or_default()
}

fn service_pairs(service: &Service) -> Pairs {
    let details = &service.details;
    let documents = tables(&service.documents, |document| {
        let returned = details.returned_documents.contains(&document.code);
        vec![
            ("code", string(&document.code)),
            ("name", text(&document.name)),
            ("need", string(document.need.name())),
            ("form", string(document.form.name())),
            (
                "set",
                if document.set == InSet::AsNeeded { String::new() } else { string(document.set.name()) },
            ),
            ("returned", if returned { "true".to_owned() } else { String::new() }),
        ]
    });
    let roles = tables(&details.roles, |role| {
        let (min, max) = (role.min.to_string(), role.max.to_string());
        vec![("code", string(&role.code)), ("name", text(&role.name)), ("min", min), ("max", max)]
    });
    let suspensions = tables(&service.suspensions, |reason| {
        vec![
            ("code", string(&reason.code)),
            ("name", text(&reason.name)),
            ("longest", reason.longest.map(|longest| term(longest, None)).unwrap_or_default()),
            ("source", source(&reason.source)),
        ]
    });
    let storage = service.storage.as_ref().map(|storage| term(storage.term, Some(&storage.source)));
    vec![
        ("code", string(&service.code)),
        ("in_force_from", details.in_force_from.map(|from| from.to_string()).unwrap_or_default()),
        ("name", text(&service.name)),
        ("short_name", text(&details.short_name)),
        ("parent", optional(&details.parent)),
        ("synonyms", strings(details.synonyms.iter().map(String::as_str))),
        ("situations", strings(details.situations.iter().map(String::as_str))),
        ("registry_ids", strings(details.registry_ids.iter().map(String::as_str))),
        ("authority", string(&service.authority)),
        ("department", optional(&details.department)),
        ("offices", strings(details.offices.iter().map(String::as_str))),
        ("group", string(&service.group)),
        ("active", service.active.to_string()),
        (
            "route",
            if details.route == Route::Authority { String::new() } else { string(details.route.name()) },
        ),
        ("receivers", strings(service.receivers.iter().map(|kind| kind.name()))),
        ("representative", service.representative.to_string()),
        ("roles", roles),
        ("execution", term(service.execution, None)),
        ("source", source(&service.source)),
        ("transfer", details.transfer.map(|transfer| term(transfer, None)).unwrap_or_default()),
        ("delivery", term(service.delivery, Some(&service.delivery_source))),
        ("storage", storage.unwrap_or_default()),
        ("documents", documents),
        ("documents_source", source(&service.documents_source)),
        ("acceptance_grounds", grounds(&details.acceptance_grounds)),
        ("refusal_grounds", grounds(&details.refusal_grounds)),
        ("suspensions", suspensions),
    ]
}

/// Returns the file's text. It includes the authority, so that another region can load it too.
pub fn write(
    service: &Service,
    authority: Option<&Authority>,
    form: &Form,
) -> Result<String, toml::ser::Error> {
    let mut file = format!("format = {FORMAT}\n");
    if let Some(Authority { code, name, short }) = authority {
        file += &section(
            "[[authority]]",
            vec![("code", string(code)), ("name", text(name)), ("short", text(short))],
        );
    }
    file += &section("[[service]]", service_pairs(service));
    file += &service.details.fee.as_ref().map(fee).unwrap_or_default();
    if !form.fields.is_empty() {
        // The serializer omits the headers of tables without values, which leaves `[[service.form.fields]]`.
        file += "\n";
        file += &toml::to_string(&BTreeMap::from([("service", BTreeMap::from([("form", form)]))]))?;
    }
    Ok(file)
}
