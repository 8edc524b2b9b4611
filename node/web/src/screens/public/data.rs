//! Renders the public data as JSON and GeoJSON. Third-party programs read it, so fields may only be added.

use super::{cache::Part, geo::Point, month_name, services::known_fee};
use crate::{prelude::*, ui::hours::clock};
use serde_json::{Map, Value, json};

pub fn of(part: Part, all: &v1::GetPublicationResponse) -> Value {
    match part {
        Part::Offices => json!({ "offices": all.offices.iter().map(office).collect::<Value>() }),
        Part::Services => json!({ "services": all.services.iter().map(service).collect::<Value>() }),
        Part::Statistics(month) => {
            let values = |row: &v1::PublishedFigures| -> Map<_, _> {
                row.figures.iter().map(|figure| (figure.code.clone(), json!(figure.value))).collect()
            };
            let region = all.figures.first();
            let names = region.iter().flat_map(|row| &row.figures);
            let office = |row: &v1::PublishedFigures| json!({ "code": row.office, "name": row.name, "figures": values(row) });
            json!({
                "month": month_name(month),
                "names": names.map(|figure| (figure.code.clone(), text(figure.name.as_ref()))).collect::<Map<_, _>>(),
                "region": region.map(values),
                "offices": all.figures.iter().skip(1).map(office).collect::<Value>(),
            })
        }
    }
}

/// Renders the offices as a feature collection (RFC 7946). An office without coordinates has no geometry.
pub fn map(offices: &[v1::PublishedOffice]) -> Value {
    let feature = |one: &v1::PublishedOffice| {
        let point =
            |point: Point| json!({ "type": "Point", "coordinates": [point.longitude, point.latitude] });
        json!({ "type": "Feature", "id": one.code, "geometry": Point::of(one).map(point), "properties": office(one) })
    };
    json!({ "type": "FeatureCollection", "features": offices.iter().map(feature).collect::<Value>() })
}

fn text(text: Option<&v1::Text>) -> Value {
    json!(text.map(|text| json!({ "ru": text.ru, "en": text.en })))
}

/// Converts an enum name to its JSON form, e.g. `DAY_KIND_WORKING` → `working`.
fn enum_name(name: &str, prefix: &str) -> String {
    name.trim_start_matches(prefix).to_lowercase()
}

fn term(term: Option<&v1::Term>) -> Value {
    json!(
        term.map(
            |term| json!({ "days": term.days, "kind": enum_name(term.kind().as_str_name(), "DAY_KIND_") })
        )
    )
}

fn office(office: &v1::PublishedOffice) -> Value {
    let day = |day: &v1::OpenDay| json!({ "day": day.day, "opens": clock(day.opens_minute), "closes": clock(day.closes_minute) });
    let point = Point::of(office);
    let slot =
        time::millis(office.nearest_slot.as_ref()).and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    json!({
        "code": office.code,
        "name": office.name,
        "address": office.address,
        "utc_offset_minutes": office.utc_offset_minutes,
        "open_days": office.has_hours.then(|| office.days.iter().map(day).collect::<Value>()),
        "waiting": office.waiting,
        "longest_wait_minutes": office.longest_wait_minutes,
        "recent_wait_minutes": office.recent_wait_minutes,
        "expected_wait_minutes": office.expected_wait_minutes,
        "nearest_slot": slot.map(|slot| slot.to_string()),
        "phone": (!office.phone.is_empty()).then_some(&office.phone),
        "latitude": point.map(|point| point.latitude),
        "longitude": point.map(|point| point.longitude),
    })
}

fn service(service: &v1::Service) -> Value {
    let document = |document: &v1::DocumentKind| {
        json!({
            "code": document.code,
            "name": text(document.name.as_ref()),
            "need": enum_name(document.need().as_str_name(), "DOCUMENT_NEED_"),
            "form": enum_name(document.presentation().as_str_name(), "DOCUMENT_PRESENTATION_"),
        })
    };
    json!({
        "code": service.code,
        "name": text(service.name.as_ref()),
        "authority": text(service.authority.as_ref().and_then(|authority| authority.name.as_ref())),
        "execution": term(service.execution.as_ref()),
        "delivery": term(service.delivery.as_ref()),
        "term_verified": service.term_verified,
        "act": service.source.as_ref().map(|source| &source.act),
        "receivers": service.receivers().map(|kind| enum_name(kind.as_str_name(), "RECEIVER_KIND_")).collect::<Value>(),
        "variant_of": (!service.parent.is_empty()).then_some(&service.parent),
        "fee_kopecks": known_fee(service),
        "representative": service.representative,
        "documents": service.documents.iter().map(document).collect::<Value>(),
        "storage": term(service.storage.as_ref().and_then(|storage| storage.term.as_ref())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn geojson_puts_the_longitude_first() {
        let office =
            |coordinates: &str| v1::PublishedOffice { coordinates: coordinates.into(), ..Default::default() };
        let features = &map(&[office("55.1, 86.2"), office("")])["features"];
        assert_eq!(features[0]["geometry"], json!({ "type": "Point", "coordinates": [86.2, 55.1] }));
        assert_eq!(features[1].get("geometry"), Some(&Value::Null));
    }
}
