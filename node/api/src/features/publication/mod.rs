//! Handlers of `okno.v1.PublicationService`, which serves public data (R-I15). Every published field is
//! listed here explicitly, so that a field added to offices, tickets or reports is never published by
//! accident.

use crate::{
    failure::Failure,
    features::{catalogue, queue},
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
    sessions::now_ms,
};
use jiff::civil::Date;
use okno_cluster::api::Proposer;
use okno_domain::{
    queue::{Queue, Share, TicketState},
    time::{HOUR_MS, MINUTE_MS, local_date},
};
use okno_proto::v1::{self, PublicationPart};
use okno_reports::{FactKind, Period, compute::figures_by_office, measure};
use std::sync::Arc;

/// The report measures that are published: the code, and Russian and English labels that are clear without
/// the report.
const FIGURES: [(&str, &str, &str); 8] = [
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

fn offices(backend: &NodeBackend) -> Result<Vec<v1::PublishedOffice>, Failure> {
    let (world, now_ms) = (backend.query.world(), now_ms());
    backend.long_read(|| {
        let snapshot = backend.query.snapshot()?;
        let mut all = Vec::new();
        for office in world.directory.offices() {
            let timetable =
                world.directory.timetable(&office.code, &world.catalogue, backend.platform.level());
            let today = local_date(now_ms, office.utc_offset_minutes);
            let has_hours = !world.directory.queue_settings(&office.code).hours.is_empty();
            let mut shown = v1::PublishedOffice {
                code: office.code.clone(),
                name: office.name.clone(),
                address: office.address.clone(),
                utc_offset_minutes: office.utc_offset_minutes,
                has_hours,
                days: if has_hours { queue::settings::open_days(&timetable, today) } else { Vec::new() },
                ..Default::default()
            };
            let queue = snapshot.queue(&office.code, Share::Tickets)?;
            if let Some(queue) = queue.filter(|queue| queue.value.day() == Some(today)) {
                put_waits(&mut shown, &queue.value, now_ms);
            }
            all.push(shown);
        }
        Ok(all)
    })
}

/// Builds the published measures of an office. `cells` is in the order of [`FIGURES`], and is empty if the
/// office had no activity. `over` is true if the month has ended.
fn published(office: &str, name: &str, cells: &[Option<f64>], over: bool) -> v1::PublishedFigures {
    let one = |(at, (code, ru, en)): (usize, (&str, &str, &str))| {
        let figure = measure::find(code)?;
        let value = cells.get(at).copied().flatten().or((figure.unit == measure::Unit::Count).then_some(0.0));
        // Ratings are hidden until the month ends. An officer who watched the mean change could infer the
        // last visitor's rating.
        let value = value.filter(|_| over || figure.kind != FactKind::Mark);
        let scale = (0..figure.unit.digits()).fold(1.0, |scale, _| scale * 10.0);
        Some(v1::PublishedFigure {
            code: code.to_owned(),
            name: Some(v1::Text { ru: ru.to_owned(), en: en.to_owned() }),
            value: value.map(|value| (value * scale).round() / scale),
        })
    };
    let figures = FIGURES.into_iter().enumerate().filter_map(one).collect();
    v1::PublishedFigures { office: office.to_owned(), name: name.to_owned(), figures }
}

async fn figures(backend: &NodeBackend, month: &str) -> Result<Vec<v1::PublishedFigures>, Failure> {
    let from: Date = format!("{month}-01").parse().map_err(|_| {
        Failure::field("month", "нужен месяц, например 2026-12", "expected a month such as 2026-12")
    })?;
    let (world, period) = (backend.query.world(), Period { from, to: from.last_of_month() });
    let view = backend.reports.view(backend.cluster.applied_index()).await?;
    let over = period.to < local_date(now_ms(), 0);
    let count = move || {
        let table = figures_by_office(&view, &world.catalogue, period, &FIGURES.map(|(code, ..)| code))?;
        let offices = world.directory.offices().map(|office| {
            let row = table.rows.iter().find(|row| row.keys.first() == Some(&office.code));
            published(&office.code, &office.name, row.map_or(&[][..], |row| &row.cells[..]), over)
        });
        Ok([published("", "", &table.total.cells, over)].into_iter().chain(offices).collect())
    };
    backend.reports.run(count).await
}

/// Registers the handlers of `okno.v1.PublicationService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(get_publication);
}

async fn get_publication(
    backend: Arc<NodeBackend>,
    _: CallContext,
    message: v1::GetPublicationRequest,
) -> Result<v1::GetPublicationResponse, Failure> {
    let mut answer = v1::GetPublicationResponse { meta: backend.read_meta(), ..Default::default() };
    match message.part() {
        PublicationPart::Services => {
            let catalogue = backend.query.world().catalogue.clone();
            let active = catalogue.services().filter(|service| service.active);
            answer.services =
                active.map(|service| catalogue::convert::service(service, &catalogue)).collect();
        }
        PublicationPart::Offices => answer.offices = offices(&backend)?,
        PublicationPart::Figures => answer.figures = figures(&backend, &message.month).await?,
        PublicationPart::Unspecified => {
            return Err(Failure::field("part", "что опубликовать", "expected services, offices or figures"));
        }
    }
    Ok(answer)
}
