//! Handlers of `okno.v1.PublicationService`, which serves public data (R-I15). Every published field is
//! listed here explicitly, so that a field added to offices, tickets or reports is never published by
//! accident.

use crate::{
    call::NodeCall,
    failure::{Failure, Result},
    features::{catalogue, queue},
    node_backend::NodeBackend,
    rpc::Routes,
    sessions::now_ms,
};
use jiff::civil::Date;
use okno_cluster::api::Proposer;
use okno_domain::{
    queue::{Queue, Subset, TicketState},
    time::{HOUR_MS, MINUTE_MS, local_date},
};
use okno_proto::v1::{self, PublicationPart};
use okno_reports::{FactKind, Period, compute::measure_values_by_office, measure};

/// The report measures that are published: the code, and Russian and English labels that are clear without
/// the report.
const MEASURES: [(&str, &str, &str); 8] = [
    ("accepted", "Принято заявлений", "Applications accepted"),
    ("issued", "Выдано результатов", "Results handed over"),
    ("done_in_time_share", "Исполнено в срок, %", "Done in time, %"),
    ("visits", "Посетителей", "Visitors"),
    ("consultations", "Консультаций", "Consultations"),
    ("wait_average", "Среднее ожидание, мин", "Mean wait, min"),
    ("wait_in_norm_share", "Ждали не дольше нормы, %", "Waited within the norm, %"),
    ("mark_average", "Средняя оценка", "Mean mark"),
];

fn minutes(ms: i64) -> u32 {
    u32::try_from(ms / MINUTE_MS).unwrap_or(0)
}

fn put_waits(office: &mut v1::PublishedOffice, queue: &Queue, now_ms: i64) {
    let (mut waits_ms, mut called) = (0, 0);
    for ticket in queue.tickets() {
        if ticket.state == TicketState::Waiting {
            office.waiting += 1;
            office.longest_wait_minutes =
                office.longest_wait_minutes.max(minutes(now_ms - ticket.wait_from_ms));
        }
        if ticket.called_first_ms.is_some_and(|called_ms| now_ms - called_ms <= HOUR_MS) {
            waits_ms += ticket.wait_ms().unwrap_or(0);
            called += 1;
        }
    }
    office.recent_wait_minutes = waits_ms.checked_div(called).map(minutes);
}

fn offices(backend: &NodeBackend) -> Result<Vec<v1::PublishedOffice>> {
    let (world, now_ms) = (backend.query.world(), now_ms());
    backend.blocking_read(|| {
        let snapshot = backend.query.snapshot()?;
        let mut all = Vec::new();
        for office in world.directory.open_offices() {
            let timetable =
                world.directory.timetable(&office.code, &world.catalogue, backend.platform.level());
            let today = local_date(now_ms, office.utc_offset_minutes);
            let has_hours = !world.directory.queue_settings(&office.code).hours.is_empty();
            let mut entry = v1::PublishedOffice {
                code: office.code.clone(),
                name: office.name.clone(),
                address: office.address.clone(),
                phone: office.details.phone.clone(),
                coordinates: office.details.coordinates.clone(),
                utc_offset_minutes: office.utc_offset_minutes,
                has_hours,
                days: if has_hours { queue::settings::open_days(&timetable, today) } else { Vec::new() },
                ..Default::default()
            };
            let queue = snapshot.queue(&office.code, Subset::Tickets)?;
            if let Some(queue) = queue.filter(|queue| queue.value.day() == Some(today)) {
                put_waits(&mut entry, &queue.value, now_ms);
            }
            entry.expected_wait_minutes = backend.read_hall(&office.code, |queue, context| {
                queue.forecast(context).newcomer_minutes.filter(|_| !queue.is_offline())
            })?;
            if backend.books_guests() {
                let nearest = backend.nearest_slot(&office.code, Queue::first_free_slot)?;
                entry.nearest_slot = nearest.and_then(crate::wire::timestamp);
            }
            all.push(entry);
        }
        Ok(all)
    })
}

/// Builds the published measures of an office. `cells` is in the order of [`MEASURES`], and is empty if the
/// office had no activity. `month_over` is true if the month has ended.
fn published(office: &str, name: &str, cells: &[Option<f64>], month_over: bool) -> v1::PublishedFigures {
    let one = |(at, (code, ru, en)): (usize, (&str, &str, &str))| {
        let measure = measure::find(code)?;
        let value =
            cells.get(at).copied().flatten().or((measure.unit == measure::Unit::Count).then_some(0.0));
        // Ratings are hidden until the month ends. An officer who watched the mean change could infer the
        // last visitor's rating.
        let value = value.filter(|_| month_over || measure.kind != FactKind::Rating);
        let scale = (0..measure.unit.digits()).fold(1.0, |scale, _| scale * 10.0);
        Some(v1::PublishedFigure {
            code: code.to_owned(),
            name: Some(v1::Text { ru: ru.to_owned(), en: en.to_owned() }),
            value: value.map(|value| (value * scale).round() / scale),
        })
    };
    let measures = MEASURES.into_iter().enumerate().filter_map(one).collect();
    v1::PublishedFigures { office: office.to_owned(), name: name.to_owned(), figures: measures }
}

async fn measures(backend: &NodeBackend, month: &str) -> Result<Vec<v1::PublishedFigures>> {
    let from: Date = format!("{month}-01").parse().map_err(|_| {
        Failure::field("month", "нужен месяц, например 2026-12", "expected a month such as 2026-12")
    })?;
    let (world, period) = (backend.query.world(), Period { from, to: from.last_of_month() });
    let view = backend.reports.view(backend.cluster.applied_index()).await?;
    let month_over = period.to < local_date(now_ms(), 0);
    let count = move || {
        let table =
            measure_values_by_office(&view, &world.catalogue, period, &MEASURES.map(|(code, ..)| code))?;
        let offices = world.directory.open_offices().map(|office| {
            let row = table.rows.iter().find(|row| row.keys.first() == Some(&office.code));
            published(&office.code, &office.name, row.map_or(&[][..], |row| &row.cells[..]), month_over)
        });
        Ok([published("", "", &table.total.cells, month_over)].into_iter().chain(offices).collect())
    };
    backend.reports.run("publication", count).await
}

/// Registers the handlers of `okno.v1.PublicationService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(get_publication);
}

async fn get_publication(
    call: NodeCall,
    message: v1::GetPublicationRequest,
) -> Result<v1::GetPublicationResponse> {
    let mut response = v1::GetPublicationResponse { meta: call.read_meta(), ..Default::default() };
    match message.part() {
        PublicationPart::Services => {
            let catalogue = call.query.world().catalogue.clone();
            let active = catalogue.services_on(call.catalogue_day()).filter(|service| {
                catalogue.takes_cases(service, call.catalogue_day()) && !service.is_unnamed()
            });
            response.services =
                active.map(|service| catalogue::convert::service(service, &catalogue)).collect();
            response.guides = super::guides::published(&call)?;
        }
        PublicationPart::Offices => response.offices = offices(&call.node)?,
        PublicationPart::Figures => response.figures = measures(&call.node, &message.month).await?,
        PublicationPart::Unspecified => {
            return Err(Failure::field("part", "что опубликовать", "expected services, offices or figures"));
        }
    }
    Ok(response)
}
