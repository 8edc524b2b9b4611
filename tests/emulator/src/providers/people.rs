//! The providers of data about people: СНИЛС, ИНН, registration, passports and convictions. A document whose number
//! ends in 9999 is unknown, and a passport whose number ends in 8888 is invalid. A search by name finds nobody called
//! Неизвестнов(а), several people called Двойников(а), and a conviction of a Судимов(а).

use crate::providers::{stable_hash, unknown};
use crate::smev::message::Payload;
use crate::xml::{all, child, deep_text, escape, text};
use roxmltree::Node;

const COMMONS: &str = "urn://x-artefacts-smev-gov-ru/supplementary/commons/1.0.1";

/// The answer to a request. `None`: no such kind of data.
pub fn answer(request: Node<'_, '_>) -> Option<Payload> {
    let namespace = request.tag_name().namespace()?;
    let (family, version) = namespace.rsplit_once('/')?;
    let (known, payload) = match family {
        "http://kvs.pfr.com/snils-by-additionalData" => ("1.0.1", snils_by_passport(request, namespace)),
        "http://kvs.pfr.com/snils-by-data" => ("1.1.2", snils_by_name(request, namespace)),
        "urn://x-artefacts-fns-inn-singular/root/270-18" => ("4.0.1", inn(request, namespace)),
        "urn://mvd/gismu/export-living-place-registration" => ("1.2.0", registration(request, namespace)),
        "urn://ru/mvd/sovm/p001" => ("1.0.0", passport(request, namespace)),
        "urn://ru/mvd/ibd-m/convictions/search" => ("1.0.2", convictions(request, namespace)),
        _ => return None,
    };
    Some(payload.filter(|_| version == known).unwrap_or_else(unknown))
}

/// Copies those of the named descendants that exist, giving them a prefix.
fn echo(request: Node<'_, '_>, prefix: &str, names: &[&'static str]) -> String {
    let present = names.iter().filter_map(|name| Some((name, all(request, name).next()?.text()?)));
    present
        .map(|(name, value)| {
            [format!("<{prefix}{name}>"), escape(value), format!("</{prefix}{name}>")].concat()
        })
        .collect()
}

fn weighted(digits: &str, weights: &[u32]) -> u32 {
    digits
        .chars()
        .filter_map(|digit| digit.to_digit(10))
        .zip(weights)
        .map(|(digit, weight)| digit * weight)
        .sum()
}

/// Returns a СНИЛС with correct check digits, which is the same for the same text.
fn snils_of(person: &str) -> String {
    let number = format!("9{:08}", stable_hash(person) % 100_000_000);
    format!("{number}{:02}", weighted(&number, &[9, 8, 7, 6, 5, 4, 3, 2, 1]) % 101 % 100)
}

/// Returns a person's ИНН with correct check digits, which is the same for the same text.
fn inn_of(person: &str) -> String {
    const WEIGHTS: [u32; 11] = [3, 7, 2, 4, 10, 3, 5, 9, 4, 6, 8];
    let number = format!("9900{:06}", stable_hash(person) % 1_000_000);
    let number = format!("{number}{}", weighted(&number, &WEIGHTS[1..]) % 11 % 10);
    format!("{number}{}", weighted(&number, &WEIGHTS) % 11 % 10)
}

/// Returns the elements with which both answers about a СНИЛС begin.
fn insured(request: Node<'_, '_>) -> Option<String> {
    child(request, "Gender").and(child(request, "FamilyName"))?;
    let name = echo(request, "c:", &["FamilyName", "FirstName", "Patronymic"]);
    Some(format!("{name}<Snils>{}</Snils>", snils_of(&format!("{name}{}", text(request, "BirthDate")))))
}

fn snils_by_passport(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    if text(child(request, "PassportRF")?, "Number").ends_with("9999") {
        return Some(Payload::Rejected("NO_DATA", "Застрахованное лицо не найдено".into()));
    }
    Some(Payload::Data(format!(
        "<SnilsByAdditionalDataResponse xmlns=\"{namespace}\" xmlns:c=\"{COMMONS}\">{}{}<c:PassportRF>{}</c:PassportRF>\
         </SnilsByAdditionalDataResponse>",
        insured(request)?,
        echo(request, "", &["BirthDate", "Gender"]),
        echo(request, "c:", &["Series", "Number", "IssueDate", "Issuer"]),
    )))
}

fn snils_by_name(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    let found = insured(request)? + &echo(request, "", &["Gender", "BirthDate"]);
    let inner = match text(request, "FamilyName") {
        name if name.starts_with("Неизвестнов") => String::new(),
        name if name.starts_with("Двойников") => format!(
            "{found}<TwinData><Snils>{}</Snils><BirthPlace xmlns:p=\"http://common.kvs.pfr.com/1.0.0\">\
             <p:PlaceType>ОСОБОЕ</p:PlaceType><p:Settlement>Примерск</p:Settlement></BirthPlace><c:PassportRF>\
             <c:Series>0000</c:Series><c:Number>000002</c:Number><c:IssueDate>2010-03-01</c:IssueDate>\
             <c:Issuer>Учебным отделом</c:Issuer></c:PassportRF></TwinData>",
            snils_of(&found)
        ),
        _ => found,
    };
    Some(Payload::Data(format!(
        "<SnilsByDataResponse xmlns=\"{namespace}\" xmlns:c=\"{COMMONS}\">{inner}</SnilsByDataResponse>"
    )))
}

fn inn(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    let id = escape(request.attribute("ИдЗапрос")?);
    let document = all(request, "УдЛичнФЛ").next()?.attribute("СерНомДок")?;
    let found = if document.ends_with("9999") {
        String::new()
    } else {
        format!(" ИННФЛ=\"{}\"", inn_of(document))
    };
    Some(Payload::Data(format!("<FNSINNSingularResponse xmlns=\"{namespace}\" ИдЗапрос=\"{id}\"{found}/>")))
}

fn registration(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    let document = child(request, "document")?.first_element_child()?;
    let (kind, number) = (document.tag_name().name(), text(document, "number"));
    let found = if number.ends_with("9999") {
        "<notFoundRegistration/>".to_owned()
    } else {
        format!(
            "<regAddressItem fromDt=\"2010-03-01\" toDt=\"2015-03-01\" fullAddress=\"Учебная обл., г. Примерск, ул. Прежняя, д. 2\"/>\
             <regAddressItem fromDt=\"2015-03-02\" fullAddress=\"Учебная обл., г. Примерск, ул. Образцовая, д. 1, кв. {}\"/>",
            stable_hash(number) % 90 + 1
        )
    };
    Some(Payload::Data(format!(
        "<livingPlaceRegistrationResponse xmlns=\"{namespace}\" xmlns:r=\"urn://mvd/gismu/registration-commons/1.2.0\" \
         xmlns:m=\"urn://mvd/gismu/basic-types/1.2.0\"><personInfo>{}{}</personInfo><document><r:{kind}>{}</r:{kind}>\
         </document><regAddressType>LIVING</regAddressType>{found}</livingPlaceRegistrationResponse>",
        echo(request, "m:", &["lastName", "firstName", "middleName"]),
        echo(request, "r:", &["birthDate"]),
        echo(document, "m:", &["series", "number", "issueDate"]),
    )))
}

fn passport(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    let status = match deep_text(request, "passportRFNumber") {
        "" => return None,
        number if number.ends_with("9999") => "<docStatus>302</docStatus>",
        number if number.ends_with("8888") => {
            "<docStatus>301</docStatus><invalidityReason>601</invalidityReason><invaliditySince>2020-07-16</invaliditySince>"
        }
        _ => "<docStatus>300</docStatus>",
    };
    Some(Payload::Data(format!(
        "<response xmlns=\"{namespace}\"><requestInfo>{}</requestInfo><responseInfo>{status}</responseInfo></response>",
        echo(request, "", &["passportRFSeries", "passportRFNumber"])
    )))
}

fn convictions(request: Node<'_, '_>, namespace: &str) -> Option<Payload> {
    child(request, "registrationPlace").and(child(request, "birthDate"))?;
    let found = if text(request, "surname").starts_with("Судимов") {
        "<records><additionalInfo>Учебная запись: судимость погашена</additionalInfo></records>"
    } else {
        "<noRecords/>"
    };
    Some(Payload::Data(format!("<response xmlns=\"{namespace}\">{found}</response>")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn made_up_numbers_have_their_check_digits() {
        assert_eq!((snils_of("a").as_str(), inn_of("a").as_str()), ("95564199665", "990064199626"));
    }
}
