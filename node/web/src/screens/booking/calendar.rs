//! A booking as an iCalendar file (RFC 5545). The event keeps its id when the booking is moved or cancelled, so a
//! calendar that imports the new file updates it.

use super::{Guest, address, explain, service_name};
use crate::{look::Look, prelude::*};
use http::header;
use jiff::Timestamp;
use okno_client::v1::{BookingHindrance, BookingState};
use sha2::{Digest, Sha256};

/// The maximum length of a line in bytes, without its line break (section 3.1).
const LINE_BYTES_MAX: usize = 75;
/// The start of 2026, from which `SEQUENCE` counts seconds. It must rise with every revision (section 3.8.7.4), and a
/// booking does not count the hindrances that come and go. The count fits the type's 31 bits until 2094.
const SEQUENCE_EPOCH_SECONDS: i64 = 1_767_225_600;

pub async fn serve(Guest(visit): Guest, Path(link): Path<String>) -> PageResult {
    let found = visit.call(v1::GetAppointmentRequest { link: link.clone() }).await.map_err(explain)?;
    let page = visit.public_origin().map(|site| site + &address(visit.l, &link, "", &[])).unwrap_or_default();
    let headers = [
        (header::CONTENT_TYPE, "text/calendar; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"visit.ics\""),
    ];
    Ok((headers, file(visit.l, &found, (&link, &page), time::now_ms() / 1_000)).into_response())
}

fn utc(seconds: i64) -> String {
    Timestamp::from_second(seconds).unwrap_or_default().strftime("%Y%m%dT%H%M%SZ").to_string()
}

/// Escapes a value of the type TEXT (section 3.3.11).
fn text(value: &str) -> String {
    let escaped = value.replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,").replace('\n', "\\n");
    escaped.chars().filter(|one| !one.is_control()).collect()
}

/// Folds a line between characters, and ends it.
fn folded(line: &str) -> String {
    let (mut all, mut bytes) = (String::new(), 0);
    for one in line.chars() {
        if bytes + one.len_utf8() > LINE_BYTES_MAX {
            all.push_str("\r\n ");
            bytes = 1;
        }
        all.push(one);
        bytes += one.len_utf8();
    }
    all + "\r\n"
}

fn file(
    l: Language,
    found: &v1::GetAppointmentResponse,
    (link, page): (&str, &str),
    now_seconds: i64,
) -> String {
    let (booking, office) =
        (found.booking.clone().unwrap_or_default(), found.office.clone().unwrap_or_default());
    let start = booking.slot.unwrap_or_default().seconds;
    let off =
        booking.state() == BookingState::Cancelled || booking.hindrance() != BookingHindrance::Unspecified;
    let summary =
        text(&format!("{}: {}", l.t("МФЦ", "Service centre"), service_name(l, found.service_name.as_ref())));
    let code = booking.booking.as_ref().map_or("", |name| name.code.as_str());
    let look = Look::current();
    let phone = if office.phone.is_empty() { &look.identity.brand.phone } else { &office.phone };
    let facts = [
        (l.t("Код записи", "Booking code"), code),
        (l.t("Телефон", "Telephone"), phone.as_str()),
        (l.t("Перенести или отменить запись", "Move or cancel the booking"), page),
    ];
    let known = facts.iter().filter(|(_, value)| !value.is_empty());
    let description: Vec<String> = known.map(|(name, value)| format!("{name}: {value}")).collect();
    let lines = [
        "BEGIN:VCALENDAR".to_owned(),
        "VERSION:2.0".to_owned(),
        "PRODID:-//Okno//Booking//RU".to_owned(),
        "BEGIN:VEVENT".to_owned(),
        format!("UID:{}@okno", hex::encode(&Sha256::digest(link)[..16])),
        format!("SEQUENCE:{}", (now_seconds - SEQUENCE_EPOCH_SECONDS).max(0)),
        format!("DTSTAMP:{}", utc(now_seconds)),
        format!("DTSTART:{}", utc(start)),
        format!("DTEND:{}", utc(start + i64::from(found.minutes) * 60)),
        format!("STATUS:{}", if off { "CANCELLED" } else { "CONFIRMED" }),
        format!("SUMMARY:{summary}"),
        format!("LOCATION:{}", text(&format!("{}, {}", office.name, office.address))),
        format!("DESCRIPTION:{}", text(&description.join("\n"))),
        if page.is_empty() { String::new() } else { format!("URL:{page}") },
        "BEGIN:VALARM".to_owned(),
        "ACTION:DISPLAY".to_owned(),
        "TRIGGER:-PT2H".to_owned(),
        format!("DESCRIPTION:{summary}"),
        "END:VALARM".to_owned(),
        "END:VEVENT".to_owned(),
        "END:VCALENDAR".to_owned(),
    ];
    lines.iter().filter(|line| !line.is_empty()).map(|line| folded(line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_calendar_file_folds_its_lines_and_keeps_names_as_text() {
        let slot = Some(prost_types::Timestamp { seconds: 1_798_000_000, nanos: 0 });
        let name = "Очень длинное название вымышленного офиса; первый этаж\r\nEND:VEVENT".to_owned();
        let found = v1::GetAppointmentResponse {
            booking: Some(v1::Booking { slot, ..Default::default() }),
            office: Some(v1::AppointmentOffice {
                name, address: "ул. Тихая".into(), ..Default::default()
            }),
            minutes: 15,
            ..Default::default()
        };
        let written = file(Language::Russian, &found, ("secret", ""), 0);
        assert!(
            written.ends_with("END:VCALENDAR\r\n")
                && written.split("\r\n").all(|line| line.len() <= LINE_BYTES_MAX)
        );
        let unfolded = written.replace("\r\n ", "");
        assert!(unfolded.contains("DTSTART:20261223T042640Z\r\nDTEND:20261223T044140Z\r\n"), "{unfolded}");
        assert!(unfolded.contains("офиса\\; первый этаж\\nEND:VEVENT\\, ул. Тихая\r\n"), "{unfolded}");
        assert!(!unfolded.contains("secret") && !unfolded.contains("URL:") && !unfolded.contains("\r\n\r\n"));
    }

    #[test]
    fn the_sequence_rises_when_a_closure_is_announced_and_withdrawn() {
        let sequence = |hindrance: BookingHindrance, now_seconds| {
            let booking = v1::Booking { hindrance: hindrance.into(), ..Default::default() };
            let found = v1::GetAppointmentResponse { booking: Some(booking), ..Default::default() };
            let written = file(Language::Russian, &found, ("secret", ""), now_seconds);
            written.lines().find_map(|line| line.strip_prefix("SEQUENCE:")?.parse::<i32>().ok()).unwrap()
        };
        let booked = sequence(BookingHindrance::Unspecified, 1_798_000_000);
        let closed = sequence(BookingHindrance::Closed, 1_798_000_060);
        let reopened = sequence(BookingHindrance::Unspecified, 1_798_000_120);
        assert!(booked < closed && closed < reopened, "{booked}, {closed}, {reopened}");
    }

    #[test]
    fn a_calendar_file_has_the_link_and_the_telephone() {
        let office = v1::AppointmentOffice { phone: "+7 000 000-00-01".into(), ..Default::default() };
        let found = v1::GetAppointmentResponse { office: Some(office), ..Default::default() };
        let page = "https://mfc.example/public/booking/secret";
        let unfolded = file(Language::Russian, &found, ("secret", page), 0).replace("\r\n ", "");
        let lines =
            format!("Телефон: +7 000 000-00-01\\nПеренести или отменить запись: {page}\r\nURL:{page}\r\n");
        assert!(unfolded.contains(&lines), "{unfolded}");
    }
}
