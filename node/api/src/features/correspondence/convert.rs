//! Converts requests to authorities that staff send by letter or telephone between protobuf and domain types.

use crate::wire::{Converted, date_opt, date_text, from_wire, invalid_enum, timestamp, to_wire, wire_enum};
use okno_domain::{
    case::{
        Addressee,
        correspondence::{Correspondence, Means},
    },
    typed,
};
use okno_proto::v1;

wire_enum! { Means = v1::RequestMeans { Letter, Telephone, Courier, Email, Fax } }

pub fn correspondence_from(correspondence: Option<v1::RequestWay>) -> Converted<Correspondence> {
    let correspondence = correspondence.unwrap_or_default();
    Ok(Correspondence {
        means: from_wire("way.means", correspondence.means)?,
        number: correspondence.number.trim().to_owned(),
        person: typed::line(&correspondence.person),
        phone: typed::phone(&correspondence.phone),
        on: date_opt("way.day", &correspondence.day)?,
    })
}

pub fn correspondence(correspondence: &Correspondence) -> v1::RequestWay {
    v1::RequestWay {
        means: to_wire(&correspondence.means),
        number: correspondence.number.clone(),
        person: correspondence.person.clone(),
        phone: correspondence.phone.clone(),
        day: date_text(correspondence.on),
    }
}

pub fn addressee_from(path: &str, addressee: &v1::Addressee) -> Converted<Addressee> {
    match addressee.kind() {
        v1::AddresseeKind::Unit => Ok(Addressee::Unit(typed::line(&addressee.name))),
        v1::AddresseeKind::Head => Ok(Addressee::Head),
        v1::AddresseeKind::Officer => Ok(Addressee::Officer(typed::code(&addressee.name))),
        v1::AddresseeKind::Applicant => Ok(Addressee::Applicant),
        v1::AddresseeKind::Unspecified => Err(invalid_enum(&format!("{path}.kind"))),
    }
}

fn addressee(addressee: &Addressee) -> v1::Addressee {
    let (kind, name) = match addressee {
        Addressee::Unit(name) => (v1::AddresseeKind::Unit, name.as_str()),
        Addressee::Head => (v1::AddresseeKind::Head, ""),
        Addressee::Officer(id) => (v1::AddresseeKind::Officer, id.as_str()),
        Addressee::Applicant => (v1::AddresseeKind::Applicant, ""),
    };
    v1::Addressee { kind: kind.into(), name: name.to_owned() }
}

pub fn request(request: &okno_domain::case::InteragencyRequest) -> v1::InteragencyRequest {
    v1::InteragencyRequest {
        number: request.number,
        authority: request.authority.clone(),
        subject: request.subject.clone(),
        sent_at: timestamp(request.sent_ms),
        answered_at: request.answered_ms.and_then(timestamp),
        answer: request.answer.clone(),
        sent_by: request.ways.sent.as_deref().map(correspondence),
        answered_by: request.ways.answered.as_deref().map(correspondence),
        addressee: request.internal.as_ref().map(|internal| addressee(&internal.addressee)),
        due: date_text(request.internal.as_ref().map(|internal| internal.due)),
    }
}
