//! The smaller providers: the public services portal, ESIA accounts, quality ratings, monitoring and another
//! service centre.
//!
//! Formats under `urn://okno/` substitute for those that are not public; their schemas are with the modules
//! in `ops/modules`.

use crate::providers::{stable_hash, unknown};
use crate::smev::message::Payload;
use crate::xml::{all, child, deep_text, escape, text};
use roxmltree::Node;

/// The answer to a request. `None`: no such kind of data.
pub fn answer(request: Node<'_, '_>) -> Option<Payload> {
    let (namespace, root) = (request.tag_name().namespace()?, request.tag_name().name());
    let (family, version) = namespace.rsplit_once('/')?;
    let (known, inner) = match (family, root) {
        ("http://epgu.gosuslugi.ru/elk/status", "ElkOrderRequest") => ("1.0.2", orders(request)),
        ("urn://mincomsvyaz/esia/reg_service/register", "ESIARegisterRequest") => ("1.4.1", account(request)),
        ("urn://okno/esia/accounts", "ESIAConfirmRequest" | "ESIARecoverRequest") => {
            ("1.0.0", account(request))
        }
        ("http://vashkontrol.ru/service/rates", "RatesRequest") => ("1.2.0", packet(request, "form")),
        ("http://vashkontrol.ru/service/events", "EventsRequest") => ("1.2.0", packet(request, "event")),
        ("urn://okno/mdm/facts", "FactRequest") => ("1.0.0", fact(request)),
        ("urn://okno/mfc/result", "ResultRequest") => {
            ("1.0.0", child(request, "SenderCase").map(|_| "<Accepted>true</Accepted>".into()))
        }
        _ => return None,
    };
    let root = root.replace("Request", "Response");
    let data = inner
        .filter(|_| version == known)
        .map(|inner| format!("<{root} xmlns=\"{namespace}\">{inner}</{root}>"));
    Some(data.map_or_else(unknown, Payload::Data))
}

fn orders(request: Node<'_, '_>) -> Option<String> {
    let verb = ["Create", "Update"]
        .into_iter()
        .find(|verb| child(request, &format!("{verb}OrdersRequest")).is_some())?;
    let orders = all(request, "order").map(|order| {
        let number = escape(text(order, "orderNumber"));
        let (status, message) = match deep_text(order, "status") {
            "" => (1, "Нет статуса"),
            _ if number.is_empty() => (1, "Нет номера заявления"),
            _ => (0, "Принято"),
        };
        format!("<order><orderNumber>{number}</orderNumber><status>{status}</status><message>{message}</message></order>")
    });
    Some(format!(
        "<{verb}OrdersResponse><code>0</code><message>Обработано</message><orders>{}</orders></{verb}OrdersResponse>",
        orders.collect::<String>()
    ))
}

/// A document whose number ends in 9999 does not pass the check.
fn account(request: Node<'_, '_>) -> Option<String> {
    let document = text(child(request, "doc")?, "number");
    let person = stable_hash(&format!("{}{document}", text(request, "lastName"))) % 1_000_000_000;
    Some(if document.ends_with("9999") {
        // The public schema puts an error's parts in its common namespace; our substitute has only one
        // namespace.
        let namespace = match request.tag_name().name() {
            "ESIARegisterRequest" => "urn://mincomsvyaz/esia/commons/rg_sevices_types/1.4.1",
            _ => "urn://okno/esia/accounts/1.0.0",
        };
        format!(
            "<status>VALIDATION_FAILED</status><errorStatusInfo xmlns:t=\"{namespace}\"><t:Code>ESIA-910100</t:Code>\
             <t:Message>Документ не прошёл проверку</t:Message></errorStatusInfo>"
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
