//! Handlers for the region's report settings: report definitions, plans, schedules and partners. Each file is
//! parsed and validated here before the cluster stores it.

use super::{ResolvedQuery, now_ms};
use crate::{
    backend::WriteRequest,
    call::{Call, NodeCall, NodeRead},
    failure::{Failure, Result},
    wire::{WireEnum, timestamp, wire_enum},
};
use okno_domain::{
    directory::Role,
    entity::RefusalClass,
    exchange::Outcome,
    reporting::{Command, Email, Reporting, SettingKind},
    typed,
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_reports::{Definition, Visibility, definition, plan, schedule::Schedule, visibility::Partner};
use okno_runtime::world::World;
use std::sync::Arc;

wire_enum! { SettingKind = v1::ReportSettingKind { Report, Plan, Schedule, Partner } }

fn sort(kind: i32) -> Result<SettingKind> {
    SettingKind::from_number(kind).ok_or_else(|| {
        Failure::field("kind", "отчёт, план, рассылка или партнёр", "a report, plan, schedule or partner")
    })
}

/// Fails if the caller is an operator without one of these roles. Other kinds of callers pass.
fn expect_role(call: &Call, roles: &[Role]) -> Result<()> {
    let (caller, world) = (call.caller(), call.query.world());
    if caller.kind != Kind::Operator
        || world.directory.person(&caller.id).is_some_and(|one| roles.contains(&one.role))
    {
        return Ok(());
    }
    call.record_denial("ACCESS_DENIED");
    let (russian, english) = ("Отчёты настраивает администратор", "reports are set up by administrators");
    Err(Failure::refused(RefusalClass::PermissionDenied, "ACCESS_DENIED", russian, english))
}

/// Validates a settings file and returns its code. A plan's text is replaced with its stored form.
fn validate(
    sort: SettingKind,
    text: &mut String,
    reporting: &Reporting,
    world: &Arc<World>,
) -> Result<String> {
    let refused = Failure::Refused;
    // A plan with names, titles and totals is much longer than its stored form, which is checked below.
    if sort != SettingKind::Plan {
        sort.expect_fits(text).map_err(refused)?;
    }
    Ok(match sort {
        SettingKind::Report => {
            let code = Definition::parse(text).map_err(refused)?.code;
            if typed::resolve(&code, definition::shipped().iter().map(|(report, _)| report.code.as_str()))
                .is_some()
            {
                let russian = "так называется готовый отчёт, выберите другой код";
                return Err(Failure::field(
                    "code",
                    russian,
                    "a shipped report has this code: choose another",
                ));
            }
            code
        }
        SettingKind::Plan => {
            let (year, stored) = plan::import(text, &world.catalogue, &world.directory).map_err(refused)?;
            sort.expect_fits(&stored).map_err(refused)?;
            *text = stored;
            year.to_string()
        }
        SettingKind::Schedule => {
            let schedule = Schedule::parse(text).map_err(refused)?;
            ResolvedQuery::of_schedule(
                &schedule,
                schedule.due(now_ms(), 0),
                reporting,
                world,
                Visibility::All,
            )?;
            schedule.code
        }
        SettingKind::Partner => {
            let partner = Partner::parse(text).map_err(refused)?;
            partner.check(&world.catalogue, &world.directory).map_err(refused)?;
            partner.code
        }
    })
}

pub async fn put(
    call: NodeCall,
    mut message: v1::PutReportSettingRequest,
) -> Result<v1::PutReportSettingResponse> {
    let meta = message.meta.take();
    let (request, sort) = (WriteRequest::of(&call.context, meta, &message)?, sort(message.kind)?);
    // Catch up first, because validation reads this node's state, which may lag.
    call.read_barrier(None).await?;
    expect_role(&call, &[Role::Administrator])?;
    let v1::PutReportSettingRequest { mut code, mut text, dry_run, .. } = message;
    let (reporting, world) = (call.node.reporting()?, call.query.world());
    if text.is_empty() {
        crate::wire::required("code", &code)?;
        let mut schedules =
            reporting.settings(SettingKind::Schedule).filter_map(|one| Schedule::parse(&one.text).ok());
        if let Some(Schedule { code, .. }) =
            schedules.find(|one| sort == SettingKind::Report && one.report == code)
        {
            let russian = format!("отчёт нужен рассылке {code}, сначала уберите её");
            return Err(Failure::field(
                "code",
                &russian,
                &format!("the schedule {code} sends it: remove that first"),
            ));
        }
    } else {
        let own = tokio::task::block_in_place(|| validate(sort, &mut text, &reporting, &world))?;
        if !code.is_empty() && code != own {
            return Err(Failure::field(
                "code",
                &format!("в файле стоит {own}"),
                &format!("the file says {own}"),
            ));
        }
        code = own;
    }
    if dry_run {
        return Ok(v1::PutReportSettingResponse { meta: None, code });
    }
    let command = Command::Put { sort, code: code.clone(), text };
    let ((), meta) = call.with_request(request).command_to::<Reporting>(Reporting::entity(), command).await?;
    Ok(v1::PutReportSettingResponse { meta, code })
}

fn delivery_status(letter: &Email) -> String {
    let delivery_status = match &letter.outcome {
        None => "sending".to_owned(),
        Some(Outcome::Answered) => "sent".to_owned(),
        Some(other) => format!("{} {}", other.name(), other.reason()),
    };
    format!("{}: {}", letter.to, delivery_status.trim_end())
}

pub async fn list(
    call: NodeRead,
    message: v1::ListReportSettingsRequest,
) -> Result<v1::ListReportSettingsResponse> {
    let (kind, sort) = (message.kind, sort(message.kind)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    expect_role(&call, &[Role::Administrator, Role::Auditor])?;
    let (meta, reporting) = (call.read_meta(), call.node.reporting()?);
    let setting = |code: &str, text: &str| v1::ReportSetting {
        kind,
        code: code.into(),
        text: text.into(),
        ..Default::default()
    };
    let shipped = definition::shipped().iter().filter(|_| sort == SettingKind::Report);
    let own = reporting.settings(sort).map(|one| {
        let round = reporting.round(&one.code).filter(|_| sort == SettingKind::Schedule);
        v1::ReportSetting {
            changed_at: timestamp(one.changed_ms),
            sent_until: round.map(|round| round.until.to_string()).unwrap_or_default(),
            fate: round
                .iter()
                .flat_map(|round| &round.letters)
                .map(delivery_status)
                .collect::<Vec<_>>()
                .join("; "),
            ..setting(&one.code, &one.text)
        }
    });
    let settings = shipped.map(|(report, text)| setting(&report.code, text)).chain(own).collect();
    Ok(v1::ListReportSettingsResponse { meta, settings })
}
