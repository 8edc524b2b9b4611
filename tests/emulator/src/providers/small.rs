//! The smaller providers: the public services portal, ESIA accounts, quality ratings, monitoring and another
//! service centre.
//!
//! Formats under `urn://okno/` substitute for those that are not public; their schemas are with the modules
//! in `ops/modules`.

use crate::providers::{stable_hash, unknown};
use crate::smev::message::Payload;
use crate::xml::{all, child, deep_text, escape, text};
use roxmltree::Node;

const ESIA_VERSIONS: [&str; 2] = ["1.4.1", "1.4.6"];

/// The answer to a request. `None`: no such kind of data.
pub fn answer(request: Node<'_, '_>) -> Option<Payload> {
    let (namespace, root) = (request.tag_name().namespace()?, request.tag_name().name());
    let (family, version) = namespace.rsplit_once('/')?;
    let (known, inner): (&[&str], _) = match (family, root) {
        ("http://epgu.gosuslugi.ru/elk/status", "ElkOrderRequest") => (&["1.0.2"], orders(request)),
        ("urn://mincomsvyaz/esia/reg_service/find_account", "ESIAFindAccountRequest") => {
            (&["1.4.6"], search(request, &esia_types(version)))
        }
        ("urn://mincomsvyaz/esia/reg_service/register", "ESIARegisterRequest") => {
            (&ESIA_VERSIONS, account(request, &esia_types(version)))
        }
        ("urn://mincomsvyaz/esia/reg_service/register_by_simplified", "ESIARegisterBySimplifiedRequest") => {
            (&ESIA_VERSIONS, child(request, "oid").and_then(|_| account(request, &esia_types(version))))
        }
        ("urn://okno/esia/accounts", "ESIAConfirmRequest" | "ESIARecoverRequest") => {
            (&["1.0.0"], account(request, namespace))
        }
        ("http://vashkontrol.ru/service/rates", "RatesRequest") => (&["1.2.0"], packet(request, "form")),
        ("http://vashkontrol.ru/service/events", "EventsRequest") => (&["1.2.0"], packet(request, "event")),
        ("urn://okno/mdm/facts", "FactRequest") => (&["1.0.0", "2.0.0"], fact(request)),
        ("urn://okno/mfc/result", "ResultRequest") => {
            (&["1.0.0"], child(request, "SenderCase").map(|_| "<Accepted>true</Accepted>".into()))
        }
        _ => return None,
    };
    let root = root.replace("Request", "Response");
    let data = inner
        .filter(|_| known.contains(&version))
        .map(|inner| format!("<{root} xmlns=\"{namespace}\">{inner}</{root}>"));
    Some(data.map_or_else(unknown, Payload::Data))
}

/// Answers as the real portal does. It does not know a target that ends in 9999.
fn orders(request: Node<'_, '_>) -> Option<String> {
    let verb = ["Create", "Update"]
        .into_iter()
        .find(|verb| child(request, &format!("{verb}OrdersRequest")).is_some())?;
    let (mut orders, mut summary) = (String::new(), "<code>0</code><message>OK</message>");
    for order in all(request, "order") {
        let number = escape(text(order, "orderNumber"));
        let (id, status, message) = if number.is_empty() || deep_text(order, "status").is_empty() {
            (0, 5, "Incorrect request parameters")
        } else if text(order, "serviceTargetCode").ends_with("9999") {
            (0, 13, "Incorrect eServiceCode or serviceTargetCode")
        } else {
            (4_000_000_000 + stable_hash(&number) % 1_000_000_000, 0, "OK")
        };
        if status != 0 {
            summary = "<code>11</code><message>Completed with errors</message>";
        }
        orders += &format!(
            "<order><elkOrderNumber>{id}</elkOrderNumber><orderNumber>{number}</orderNumber>\
             <status>{status}</status><message>{message}</message></order>"
        );
    }
    Some(format!("<{verb}OrdersResponse>{summary}<orders>{orders}</orders></{verb}OrdersResponse>"))
}

/// Returns the namespace of ESIA's common types.
fn esia_types(version: &str) -> String {
    format!("urn://mincomsvyaz/esia/commons/rg_sevices_types/{}", escape(version))
}

fn esia_error(types: &str, code: &str, message: &str) -> String {
    format!(
        "<errorStatusInfo xmlns:t=\"{types}\"><t:Code>{code}</t:Code><t:Message>{message}</t:Message></errorStatusInfo>"
    )
}

/// Returns the number of the request's document, and a number that identifies its person.
fn person<'a>(request: Node<'a, '_>) -> Option<(&'a str, u64)> {
    let document = text(child(request, "doc")?, "number");
    Some((document, stable_hash(&format!("{}{document}", text(request, "lastName"))) % 1_000_000_000))
}

/// The end of the document's number selects the account: 9999 has none, 8888 has a standard one, 7777 has a
/// confirmed one, and any other has a simplified one.
fn search(request: Node<'_, '_>, types: &str) -> Option<String> {
    child(child(request, "doc")?, "issueDate")?;
    let (document, person) = person(request)?;
    if document.ends_with("9999") {
        return Some(esia_error(types, "ESIA-020002", "Учётная запись не найдена"));
    }
    let states = [("8888", "verified"), ("7777", "trusted"), ("", "unverified")];
    let (_, state) = states.into_iter().find(|(end, _)| document.ends_with(*end))?;
    Some(format!(
        "<account><oid>2{person:09}</oid><stu>{state}</stu><matches><t:match xmlns:t=\"{types}\">idoc</t:match>\
         </matches><regDate>01.02.2020</regDate><biomStu>N</biomStu></account>"
    ))
}

/// A document whose number ends in 9999 does not pass the check. `types` is the namespace of an error's parts.
fn account(request: Node<'_, '_>, types: &str) -> Option<String> {
    let (document, person) = person(request)?;
    Some(if document.ends_with("9999") {
        format!(
            "<status>VALIDATION_FAILED</status>{}",
            esia_error(types, "ESIA-910100", "Документ не прошёл проверку")
        )
    } else {
        format!("<status>SUCCEEDED</status><oid>2{person:09}</oid><requestId>{person}</requestId>")
    })
}

fn packet(request: Node<'_, '_>, item: &'static str) -> Option<String> {
    child(request, "vendor")?.attribute("id")?;
    let id = stable_hash(all(request, item).next()?.attribute("foreign-id")?) % 1_000_000_000;
    Some(format!("<packet><id>{id}</id></packet>"))
}

fn fact(request: Node<'_, '_>) -> Option<String> {
    let fact = child(request, "Fact")?;
    let id = escape(fact.attribute("id")?);
    Some(match fact.attribute("at")?.parse::<jiff::Timestamp>() {
        Ok(_) => format!("<Accepted id=\"{id}\"/>"),
        Err(_) => "<Refused>Время факта не читается</Refused>".into(),
    })
}

/// Builds the portal's request for the status of a case.
pub fn progress(number: &str) -> String {
    format!(
        "<ProgressRequest xmlns=\"urn://okno/epgu/progress/1.0.0\"><orderNumber>{}</orderNumber></ProgressRequest>",
        escape(number)
    )
}

/// Builds another centre's message with a result. `number` is our case number, or empty.
pub fn result(number: &str) -> String {
    let ours = match escape(number) {
        number if number.is_empty() => number,
        number => format!("<RecipientCase>{number}</RecipientCase>"),
    };
    format!(
        "<ResultRequest xmlns=\"urn://okno/mfc/result/1.0.0\"><From>МФЦ Соседней области</From>\
         <To>МФЦ Учебной области</To><SenderCase>98-000001</SenderCase>{ours}<Service>Учебная услуга</Service>\
         <Applicant>Образцов Пример Тестович</Applicant><Outcome>result</Outcome>\
         <Text>Учебная справка выдана</Text></ResultRequest>"
    )
}
