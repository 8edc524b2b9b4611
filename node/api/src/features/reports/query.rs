//! Resolves a user's report query into one that can be computed: whose facts the caller may see, which report
//! is meant, and which keys its filters name.

use crate::{access::scope::Scope, failure::Failure, sessions::now_ms};
use okno_domain::{
    directory::{Directory, Role},
    entity::{Refusal, RefusalClass},
    refusal::{FIELD_INVALID, OFFICE_FOREIGN, REPORT_UNKNOWN, refuse},
    reporting::{Reporting, SettingKind},
    time::local_date,
    typed::{self, with_known},
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_reports::{
    Definition, FactKind, Period, ReportRequest, View, Visibility,
    definition::{self, FILTERS_MAX},
    dimension::{Base, Dimension, Filter},
    plan::Plan,
    schedule::Schedule,
    visibility::Partner,
};
use okno_runtime::world::World;
use std::sync::Arc;

/// Parses a user-typed period. "Today" is the date in the office whose local time is furthest ahead.
pub fn period(from: &str, to: &str, directory: &Directory) -> Result<Period, Failure> {
    let offset = directory.offices().map(|office| office.utc_offset_minutes).max().unwrap_or(0);
    Period::parse(from, to, local_date(now_ms(), offset)).map_err(Failure::Refused)
}

/// Returns the offices and authorities whose facts a caller may see (R-S1, R-P2).
pub fn visibility(
    kind: Kind,
    id: &str,
    directory: &Directory,
    reporting: &Reporting,
) -> Result<Visibility, Failure> {
    match kind {
        Kind::Partner => {
            let grant =
                reporting.setting(SettingKind::Partner, id).and_then(|one| Partner::parse(&one.text).ok());
            grant.map(Partner::visibility).ok_or_else(|| {
                let (russian, english) =
                    ("Вашей организации отчёты не открыты", "no reports were granted to this partner");
                Failure::refused(RefusalClass::PermissionDenied, "ACCESS_DENIED", russian, english)
            })
        }
        // Administrators add reports, so they must see them. They still cannot read cases.
        Kind::Operator if directory.person(id).is_some_and(|person| person.role == Role::Administrator) => {
            Ok(Visibility::All)
        }
        _ => Ok(match Scope::of(kind, id, directory)? {
            Scope::All => Visibility::All,
            Scope::Offices(offices) => Visibility::Some { offices, authorities: Vec::new() },
        }),
    }
}

/// Checks that the caller may see a report that includes quality ratings. Comparing a report before and after
/// a visitor uses the kiosk would reveal that visitor's rating (R-I11). Officers therefore see no ratings.
/// Partners, whose staff may work at a window, see only days that have ended in every office.
pub fn expect_ratings_visible(
    kind: Kind,
    id: &str,
    report: &Definition,
    period: Option<Period>,
    directory: &Directory,
) -> Result<(), Failure> {
    if !report.kinds().contains(&FactKind::Rating) {
        return Ok(());
    }
    let offset = directory.offices().map(|office| office.utc_offset_minutes).min().unwrap_or(0);
    let role = directory.person(id).map(|person| person.role);
    let supervises = matches!(role, Some(Role::Head | Role::Director | Role::Administrator | Role::Auditor));
    let (russian, english) = match kind {
        Kind::Operator if !supervises => {
            ("Оценки качества сотрудникам не показываются", "officers are not shown quality marks")
        }
        Kind::Partner if period.is_some_and(|period| period.to >= local_date(now_ms(), offset)) => {
            ("Оценки качества показываются по вчерашний день", "quality marks are shown until yesterday")
        }
        _ => return Ok(()),
    };
    Err(Failure::refused(RefusalClass::PermissionDenied, "ACCESS_DENIED", russian, english))
}

pub fn definition(reporting: &Reporting, typed: &str) -> Result<Definition, Refusal> {
    let shipped = || definition::shipped().iter().map(|(report, _)| report);
    let known = || {
        let own = reporting.settings(SettingKind::Report).map(|one| one.code.as_str());
        shipped().map(|report| report.code.as_str()).chain(own)
    };
    let code = typed::resolve(typed, known()).unwrap_or_default();
    match (shipped().find(|report| report.code == code), reporting.setting(SettingKind::Report, code)) {
        (Some(report), _) => Ok(report.clone()),
        (None, Some(own)) => Definition::parse(&own.text),
        (None, None) => Err(with_known(refuse(REPORT_UNKNOWN), "report", typed, known())),
    }
}

pub struct ResolvedQuery {
    pub report: Definition,
    pub world: Arc<World>,
    period: Period,
    group: Vec<Dimension>,
    filters: Vec<Filter>,
    visibility: Visibility,
    plans: Vec<Plan>,
}

impl ResolvedQuery {
    /// Resolves a query. With `view`, filters may also name offices and officers that no longer exist but
    /// appear in the facts.
    pub fn new(
        query: v1::ReportQuery,
        period: Period,
        reporting: &Reporting,
        world: &Arc<World>,
        visibility: Visibility,
        view: Option<&View>,
    ) -> Result<Self, Failure> {
        let report = definition(reporting, &query.report).map_err(Failure::Refused)?;
        if query.filters.len() > FILTERS_MAX {
            return Err(Failure::field(
                "filters",
                &format!("не больше {FILTERS_MAX}"),
                &format!("at most {FILTERS_MAX}"),
            ));
        }
        let filter = |filter: v1::ReportFilter| {
            let mut filter = report.filter(&filter.dimension, filter.keys)?;
            resolve_keys(&mut filter, world, &visibility, view).map(|()| filter)
        };
        let filters =
            query.filters.into_iter().map(filter).collect::<Result<_, _>>().map_err(Failure::Refused)?;
        let plans = reporting.settings(SettingKind::Plan).filter(|plan| {
            report.needs_plans()
                && plan.code.parse().is_ok_and(|year| (period.from.year()..=period.to.year()).contains(&year))
        });
        let plans =
            plans.map(|plan| Plan::parse(&plan.text)).collect::<Result<_, _>>().map_err(Failure::Refused)?;
        let group = report.grouping(&query.group).map_err(Failure::Refused)?;
        Ok(Self { report, world: Arc::clone(world), period, group, filters, visibility, plans })
    }

    pub fn of_schedule(
        schedule: &Schedule,
        period: Period,
        reporting: &Reporting,
        world: &Arc<World>,
        visibility: Visibility,
    ) -> Result<Self, Failure> {
        let filters =
            schedule.filters.iter().cloned().map(|(dimension, keys)| v1::ReportFilter { dimension, keys });
        let query = v1::ReportQuery {
            report: schedule.report.clone(),
            group: schedule.group.clone(),
            filters: filters.collect(),
            ..Default::default()
        };
        Self::new(query, period, reporting, world, visibility, None)
    }

    pub fn question(&self) -> ReportRequest<'_> {
        ReportRequest {
            report: &self.report,
            period: self.period,
            group: self.group.clone(),
            filters: self.filters.clone(),
            visibility: &self.visibility,
            catalogue: &self.world.catalogue,
            plans: &self.plans,
        }
    }
}

/// Resolves a filter's keys to known codes, and refuses unknown ones. A typo would otherwise produce a
/// plausible report of zeros.
fn resolve_keys(
    filter: &mut Filter,
    world: &World,
    visibility: &Visibility,
    view: Option<&View>,
) -> Result<(), Refusal> {
    let (base, World { catalogue, directory, .. }) = (filter.dimension.as_base(), world);
    let known: Vec<&str> = match base {
        Some(Base::Office) => directory.offices().map(|one| one.code.as_str()).collect(),
        Some(Base::Service) => catalogue.services().map(|one| one.code.as_str()).collect(),
        Some(Base::Authority) => catalogue.authorities().map(|one| one.code.as_str()).collect(),
        Some(Base::Officer) if visibility.sees_officers() => {
            directory.people().map(|one| one.id.as_str()).collect()
        }
        _ => return Ok(()),
    };
    for key in filter.keys.iter_mut().filter(|key| !key.is_empty()) {
        if !known.contains(&key.as_str()) && !view.is_some_and(|view| view.mentions(key)) {
            let title = &filter.dimension.title.ru;
            let unknown = || Refusal {
                text_ru: format!("{title}: такого нет"),
                ..with_known(refuse(FIELD_INVALID), &filter.dimension.code, key, known.iter().copied())
            };
            *key = typed::resolve(key, known.iter().copied()).ok_or_else(unknown)?.to_owned();
        }
        if base == Some(Base::Office) && !visibility.includes_office(key) {
            return Err(refuse(OFFICE_FOREIGN).with("office", key.as_str()));
        }
    }
    Ok(())
}
