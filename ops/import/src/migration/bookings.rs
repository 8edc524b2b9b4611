//! The rows of bookings. Their times are local to the office.

use super::{
    Known,
    cells::{Cells, Choices, Written, is_digits},
    moments::{Moment, dashed_time},
};
use jiff::{Timestamp, tz::Offset};
use okno_application::typed;
use okno_proto::v1::{self, VisitPurpose};
use std::sync::LazyLock;

const CODE_DIGITS: usize = 6;

pub(super) static PURPOSES: LazyLock<Choices<VisitPurpose>> = LazyLock::new(|| {
    Choices::new(&[
        (
            VisitPurpose::Apply,
            &["подача документов", "подача", "приём", "приём документов", "подать документы", "apply"],
        ),
        (
            VisitPurpose::CollectResult,
            &[
                "получение результата",
                "получение",
                "выдача",
                "выдача документов",
                "получение документов",
                "collect result",
            ],
        ),
        (VisitPurpose::AskStatus, &["справка о ходе дела", "ask status"]),
        (VisitPurpose::Other, &["консультация", "другое", "прочее", "other"]),
    ])
});

fn offset(office: &str, known: &Known) -> Offset {
    let minutes = known.offices.get(office).map_or(0, |office| office.utc_offset_minutes);
    Offset::from_seconds(minutes * 60).unwrap_or(Offset::UTC)
}

pub(super) fn read(cells: &mut Cells, known: &Known) -> v1::BookingRow {
    let office = known.office(cells);
    let (time, day) = (cells.text("time"), cells.text("day"));
    let moment = Moment::of(if time.is_empty() { &day } else { &time });
    let at = moment.and_then(|moment| Some((moment.time.or_else(|| dashed_time(&time))?, moment.zone)));
    if at.is_none() {
        cells.fault("time", "нужно время, например 09:30", "expected a time such as 09:30");
    }
    // A day that has a time of its own, such as midnight in UTC, may be another day in the office.
    let day =
        if at.is_some_and(|(_, zone)| zone.is_some()) { cells.written_day("day") } else { cells.date("day") };
    let local = day.zip(at).map(|(day, (at, zone))| cells.local(day, at, zone));
    let slot = local.and_then(|local| offset(&office, known).to_timestamp(local).ok());
    let (mut code, mut reference) = (typed::digits(&cells.optional("code")), cells.full_name("reference"));
    if is_digits(&code) && code.len() < CODE_DIGITS {
        cells.remark(
            "code",
            "дополнен нулями слева до шести цифр",
            "leading zeros were added to make six digits",
        );
        code = format!("{code:0>CODE_DIGITS$}");
    } else if !code.is_empty() && (!is_digits(&code) || code.len() > CODE_DIGITS) {
        cells.remark(
            "code",
            "киоск принимает шесть цифр, поэтому код будет новым",
            "a kiosk takes six digits, so the code will be new",
        );
        reference = format!("{} {reference}", std::mem::take(&mut code)).trim_end().to_owned();
    }
    let is_nobody =
        ["", "обед", "перерыв", "свободно", "резерв"].contains(&reference.to_lowercase().as_str());
    if is_nobody && code.is_empty() {
        cells.remark(
            "reference",
            "нет ни имени, ни кода: проверьте, не свободное ли это время",
            "there is no name or code: check that this is no free slot",
        );
    }
    v1::BookingRow {
        office,
        slot: slot.map(|slot| prost_types::Timestamp { seconds: slot.as_second(), nanos: 0 }),
        purpose: cells.choice("purpose", &PURPOSES).unwrap_or(VisitPurpose::Apply).into(),
        service: known.service(cells),
        category: cells.optional("category"),
        code,
        reference,
    }
}

pub(super) fn write(booking: v1::Booking, known: &Known) -> Written {
    let slot = Timestamp::from_second(booking.slot.unwrap_or_default().seconds).unwrap_or_default();
    let local = offset(&booking.office, known).to_datetime(slot);
    vec![
        ("purpose", PURPOSES.label(booking.purpose())),
        ("office", booking.office),
        ("day", local.strftime("%d.%m.%Y").to_string()),
        ("time", local.strftime("%H:%M").to_string()),
        ("service", known.services.title(&booking.service)),
        ("service_code", booking.service),
        ("code", booking.booking.unwrap_or_default().code),
        ("reference", booking.reference),
        ("category", booking.category),
    ]
}
