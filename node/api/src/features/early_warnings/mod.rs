//! Handlers of `okno.v1.TroubleService`, which reports early warnings to heads of offices (R-P4). Queue
//! warnings are computed on each request. All others are computed for all offices in one pass over the report
//! facts and are cached, because every page that a head has open polls every ten seconds.

use crate::{
    access::scope::Scope,
    backend::Backend,
    call::{Call, NodeRead},
    failure::{Failure, Language, Result},
    node_backend::NodeBackend,
    rpc::Routes,
    wire::{timestamp, to_wire, wire_enum},
};
use okno_domain::{
    case::{Case, State},
    directory::{Office, OpeningHours, Role},
    entity::RefusalClass,
    queue::Subset,
    time::local_date,
};
use okno_infra::identity;
use okno_proto::v1::{self, TroubleKind};
use okno_reports::{
    View,
    early_warnings::{Detector, EarlyWarning, Hall, WarningKind, WarningText, WorkingTime},
};
use okno_runtime::query::CaseFilter;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Mutex;

/// A result is cached for this multiple of its computation time, within the bounds of [`CACHE_TTL`]. This limits
/// the cost to about 1% of a core.
const CACHE_TTL_FACTOR: u32 = 100;
const CACHE_TTL: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(600));
const WARNINGS_MAX: usize = 100;
const PAGE: usize = 500;

struct CachedWarnings {
    at_ms: i64,
    until: Instant,
    /// The warnings of all offices. A region-wide warning has an empty office.
    warnings: Vec<EarlyWarning>,
}

/// Returns the later of replicated time and the local clock. Replicated time does not advance while nothing
/// is written, but visitors keep waiting.
fn now_ms(backend: &Backend) -> i64 {
    backend.query.applied().1.max(jiff::Timestamp::now().as_millisecond())
}

/// Returns the offices whose warnings the caller may see. Warnings name officers, so only those responsible
/// for an office or the region may see them.
fn scope(call: &Call) -> Result<Scope> {
    if call.caller().kind != identity::Kind::Operator {
        return Ok(Scope::All);
    }
    match call.query.world().directory.person(&call.caller().id) {
        Some(person) if person.role == Role::Head => {
            Ok(Scope::Offices(person.offices.clone()).through(call.context.through_office()))
        }
        Some(person) if person.role == Role::Director => {
            Ok(Scope::All.through(call.context.through_office()))
        }
        Some(person) if matches!(person.role, Role::Administrator | Role::Auditor) => Ok(Scope::All),
        _ => {
            call.record_denial("ACCESS_DENIED");
            let (ru, en) = ("Признаки проблем видят руководители", "signs of trouble are for heads");
            Err(Failure::refused(RefusalClass::PermissionDenied, "ACCESS_DENIED", ru, en))
        }
    }
}

fn compute(backend: &Backend, view: &View, now_ms: i64) -> Result<Vec<EarlyWarning>> {
    let world = backend.query.world();
    let watch = |office: &Office| {
        // For a day outside the loaded calendars, Monday to Friday count as working days.
        let works = |day: jiff::civil::Date| {
            world
                .catalogue
                .is_working_day(day, &office.region)
                .unwrap_or(day.weekday().to_monday_one_offset() < 6)
        };
        Detector::new(
            WorkingTime::new(now_ms, office.utc_offset_minutes, works),
            &world.catalogue,
            &world.directory,
        )
    };
    let mut offices: BTreeMap<&str, Detector<'_>> =
        world.directory.offices().map(|office| (office.code.as_str(), watch(office))).collect();
    // Region-wide warnings use the dates of the easternmost office.
    let Some(mut region) =
        world.directory.offices().max_by_key(|office| office.utc_offset_minutes).map(watch)
    else {
        return Ok(Vec::new());
    };
    view.each_fact(region.period(), &Detector::KINDS, |fact| {
        region.fact(&fact);
        if let Some(office) = offices.get_mut(fact.office.as_str()) {
            office.fact(&fact);
        }
    })?;
    let (from, to) = offices
        .values()
        .map(Detector::due)
        .fold((region.due().from, region.due().to), |(from, to), due| (from.min(due.from), to.max(due.to)));
    for filter in [
        CaseFilter::State { state: State::Draft, office: None },
        CaseFilter::Deadline { from, to, office: None },
    ] {
        let mut after = None;
        loop {
            let page = backend
                .query
                .list_cases(&filter, after.as_ref(), PAGE)
                .map_err(|error| backend.storage_failure(error))?;
            for case in &page.cases {
                if let Some(office) = offices.get_mut(case.value.head().office.as_str()) {
                    office.case(&case.value);
                }
            }
            let Some(next) = page.next else { break };
            after = Some(next);
        }
    }
    let own =
        offices.iter().flat_map(|(code, watch)| watch.warnings().into_iter().map(|warning| warning.at(code)));
    Ok(region.warnings().into_iter().filter(|warning| warning.office.is_empty()).chain(own).collect())
}

async fn cached(
    backend: &Arc<NodeBackend>,
    cache: Arc<Mutex<Option<Arc<CachedWarnings>>>>,
    fresh: bool,
) -> Result<Arc<CachedWarnings>> {
    let mut cache = cache.lock_owned().await;
    if let Some(cached) = cache.as_ref().filter(|cached| !fresh && cached.until > Instant::now()) {
        return Ok(cached.clone());
    }
    let view = backend.reports.view(backend.query.applied().0).await?;
    let own = backend.clone();
    // The result is cached even if the caller has stopped waiting.
    let work = move || {
        let (begun, at_ms) = (Instant::now(), now_ms(&own));
        let warnings = compute(&own, &view, at_ms)?;
        let until = Instant::now() + (begun.elapsed() * CACHE_TTL_FACTOR).clamp(CACHE_TTL.0, CACHE_TTL.1);
        Ok(cache.insert(Arc::new(CachedWarnings { at_ms, until, warnings })).clone())
    };
    backend.reports.run("early-warnings", work).await
}

fn queue_warnings(backend: &Backend, scope: &Scope) -> Result<Vec<EarlyWarning>> {
    let (world, now_ms) = (backend.query.world(), now_ms(backend));
    backend.blocking_read(|| {
        let mut warnings = Vec::new();
        for office in world.directory.offices().filter(|office| scope.covers(&office.code)) {
            let Some(queue) = backend.query.queue(&office.code, Subset::Hall)? else { continue };
            let timetable =
                world.directory.timetable(&office.code, &world.catalogue, backend.platform.level());
            let closes_ms = match timetable.receives(local_date(now_ms, office.utc_offset_minutes)) {
                OpeningHours::Hours { closes_ms, .. } => closes_ms,
                OpeningHours::Closed => now_ms,
            };
            warnings.extend(
                Hall::of(&queue.value, &world.directory, now_ms, closes_ms)
                    .warning()
                    .map(|warning| warning.at(&office.code)),
            );
        }
        Ok(warnings)
    })
}

wire_enum! { WarningKind = TroubleKind { Queue, Deadlines, Authority, Refusals, Drafts } }

fn to_proto(backend: &Backend, warnings: &[&EarlyWarning], english: bool) -> Result<Vec<v1::TroubleSign>> {
    let world = backend.query.world();
    let localized = |localized: &WarningText| if english { &localized.en } else { &localized.ru }.clone();
    backend.blocking_read(|| {
        let snapshot = backend.query.snapshot()?;
        let mut to_proto = Vec::new();
        for warning in warnings {
            let mut cases = Vec::new();
            for cited in &warning.cases {
                let Some(case) = snapshot.entity::<Case>(&cited.case)? else { continue };
                let root = case.value.head();
                let service = case
                    .value
                    .service(backend.dated(&world))
                    .map_or(root.service.as_str(), |known| known.name.of(english));
                cases.push(v1::TroubleCase {
                    case_id: cited.case.clone(),
                    case_number: root.public_number().map(|number| number.to_string()).unwrap_or_default(),
                    service: service.to_owned(),
                    day: cited.day.to_string(),
                });
            }
            to_proto.push(v1::TroubleSign {
                kind: to_wire(&warning.kind),
                office: warning.office.clone(),
                office_name: world
                    .directory
                    .office(&warning.office)
                    .map(|office| office.name.clone())
                    .unwrap_or_default(),
                subject: warning.subject.clone(),
                title: localized(&warning.title),
                grounds: localized(&warning.evidence),
                cases,
                cases_total: u32::try_from(warning.cases_total).unwrap_or(u32::MAX),
            });
        }
        Ok(to_proto)
    })
}

/// The latest result. The lock is held during a recomputation, so concurrent callers share one.
type Cache = Arc<Mutex<Option<Arc<CachedWarnings>>>>;

/// Registers the handlers of `okno.v1.TroubleService`.
pub fn routes(routes: &mut Routes) {
    routes.online().with(Cache::default()).unary(list_signs);
}

async fn list_signs(
    call: NodeRead,
    cache: Cache,
    message: v1::ListSignsRequest,
) -> Result<v1::ListSignsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let mut scope = scope(&call)?;
    if !message.office.is_empty() {
        let office = call.resolve_office(&message.office);
        call.expect_office(&office).await?;
        call.check_office(&office)?;
        scope = Scope::Offices(vec![office]);
    }
    let found = cached(&call.node, cache, message.fresh).await?;
    let queues = queue_warnings(&call, &scope)?;
    // An office's warning is omitted if the same warning is reported for the whole region.
    let is_regional = |warning: &EarlyWarning| {
        found
            .warnings
            .iter()
            .any(|all| all.office.is_empty() && (all.kind, &all.subject) == (warning.kind, &warning.subject))
    };
    let is_visible = |warning: &&EarlyWarning| {
        if scope.is_all() {
            warning.office.is_empty() || !is_regional(warning)
        } else {
            scope.covers(&warning.office)
        }
    };
    let mut warnings: Vec<&EarlyWarning> =
        queues.iter().chain(found.warnings.iter().filter(is_visible)).collect();
    warnings.sort_by_key(|warning| (warning.kind, std::cmp::Reverse(warning.cases_total)));
    let total = u32::try_from(warnings.len()).unwrap_or(u32::MAX);
    warnings.truncate(WARNINGS_MAX);
    let mut warnings = to_proto(&call, &warnings, call.context.language == Language::English)?;
    // An administrator sees the number of cases, but not the cases themselves.
    if Scope::of(call.caller().kind, &call.caller().id, &call.query.world().directory).is_err() {
        warnings.iter_mut().for_each(|warning| warning.cases.clear());
    }
    Ok(v1::ListSignsResponse { meta, signs: warnings, total, found_at: timestamp(found.at_ms) })
}
