//! Converts requests to authorities that staff send by letter or telephone between protobuf and domain types.

use crate::wire::{Converted, date_opt, date_text, from_wire, timestamp, to_wire};
use okno_domain::{
    case::correspondence::{Means, Way},
    typed,
};
use okno_proto::v1;

const MEANS: [(v1::RequestMeans, Means); 5] = [
    (v1::RequestMeans::Letter, Means::Letter),
    (v1::RequestMeans::Telephone, Means::Telephone),
    (v1::RequestMeans::Courier, Means::Courier),
    (v1::RequestMeans::Email, Means::Email),
    (v1::RequestMeans::Fax, Means::Fax),
];

pub fn way_from(way: Option<v1::RequestWay>) -> Converted<Way> {
    let way = way.unwrap_or_default();
    Ok(Way {
        means: from_wire("way.means", &MEANS, way.means)?,
        number: way.number.trim().to_owned(),
        person: typed::line(&way.person),
        phone: typed::phone(&way.phone),
        on: date_opt("way.day", &way.day)?,
    })
}

pub fn way(way: &Way) -> v1::RequestWay {
    v1::RequestWay {
        means: to_wire(&MEANS, &way.means),
        number: way.number.clone(),
        person: way.person.clone(),
        phone: way.phone.clone(),
        day: date_text(way.on),
    }
}

pub fn request(request: &okno_domain::case::InteragencyRequest) -> v1::InteragencyRequest {
    v1::InteragencyRequest {
        number: request.number,
        authority: request.authority.clone(),
        subject: request.subject.clone(),
        sent_at: timestamp(request.sent_ms),
        answered_at: request.answered_ms.and_then(timestamp),
        answer: request.answer.clone(),
        sent_by: request.ways.sent.as_deref().map(way),
        answered_by: request.ways.answered.as_deref().map(way),
    }
}
