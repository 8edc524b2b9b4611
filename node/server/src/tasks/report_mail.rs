//! Sends scheduled reports by e-mail. The leader computes the reports that are due and offers the e-mails to
//! `okno_domain::reporting`, which accepts each one only once, even across leader changes.

use base64::{Engine, engine::general_purpose::STANDARD};
use okno_api::{failure::Failure, features::reports::ResolvedQuery, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::{
    exchange::{BODY_BYTES_MAX, Content},
    level,
    registry::AnyCommand,
    reporting::{Command, Reporting, SettingKind},
};
use okno_infra::alarms::{Duty, Outcome};
use okno_reports::{
    Period, ReportRequest, Table, Visibility,
    files::{self, File},
    labels::Labeler,
    schedule::Schedule,
};
use okno_runtime::CallResult;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// A report over a long period is computed at a low priority, in one step.
const DUTY: Duty = Duty { within: Duration::from_hours(1), ..Duty::new("report mail") };
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The delay before retrying a schedule whose e-mails were not accepted.
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// The space reserved in a message body for its other fields, such as the address and names, in bytes.
const ENVELOPE_BYTES: usize = 2 * 1024;

/// Sends the reports that are due whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<NodeBackend>) {
    let mut retry_at: BTreeMap<String, Instant> = BTreeMap::new();
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = backend.alarms.sleep(DUTY, POLL_INTERVAL) => {}
        }
        if backend.platform.level() < level::STATE || backend.cluster.role().leading_term().is_none() {
            backend.alarms.report(DUTY, Outcome::Idle);
            continue;
        }
        let Ok(reporting) = backend.reporting() else {
            backend.alarms.report(DUTY, Outcome::Failed("the schedules cannot be read".to_owned()));
            continue;
        };
        retry_at.retain(|_, until| *until > Instant::now());
        let (now_ms, world) = (okno_api::features::reports::now_ms(), backend.query.world());
        // A day counts as over only when it has ended in every office's time zone.
        let offset = world.directory.offices().map(|office| office.utc_offset_minutes).min().unwrap_or(0);
        for mut schedule in
            reporting.settings(SettingKind::Schedule).filter_map(|one| Schedule::parse(&one.text).ok())
        {
            let (code, period) = (schedule.code.clone(), schedule.due(now_ms, offset));
            schedule.to.retain(|to| reporting.wants(&code, period.to, to, now_ms));
            if schedule.to.is_empty() || retry_at.contains_key(&code) {
                continue;
            }
            backend.alarms.progress(DUTY);
            if let Err(reason) = send(&backend, &reporting, schedule, period).await {
                backend
                    .alarms
                    .report(DUTY, Outcome::Failed(format!("schedule {code} was not sent: {reason}")));
                retry_at.insert(code, Instant::now() + RETRY_DELAY);
            }
        }
        if retry_at.is_empty() {
            backend.alarms.report(DUTY, Outcome::Done);
        }
    }
}

async fn send(
    backend: &NodeBackend,
    reporting: &Arc<Reporting>,
    schedule: Schedule,
    period: Period,
) -> Result<(), String> {
    let failed = |failure: Failure| failure.reason().to_owned();
    let view = backend.reports.view(backend.cluster.applied_index()).await.map_err(failed)?;
    let (world, reporting, own) = (backend.query.world(), Arc::clone(reporting), schedule.clone());
    let order = backend.reports.run("report-mail", move || {
        let labels = Labeler { english: false, catalogue: &world.catalogue, directory: &world.directory };
        let made = ResolvedQuery::of_schedule(&own, period, &reporting, &world, Visibility::All).and_then(
            |request| {
                let query = request.question();
                let table = query.compute(&view)?;
                Ok(report_email(&query, &table, &files::write(own.format, &query, &table, labels)?, labels))
            },
        );
        match made {
            // Tell the recipients why the report could not be built.
            Err(Failure::Refused(refusal)) => {
                let subject = format!("Отчёт {} за {} не построен", own.report, labels.period(period));
                Ok(email(&subject, &format!("{}\n\nРассылка: {}.", refusal.text_ru, own.code)))
            }
            other => other,
        }
    });
    let mut order = order.await.map_err(failed)?;
    let Schedule { code, channel, to, .. } = schedule;
    for to in to {
        order["to"] = to.as_str().into();
        let body = Content(order.to_string().into_bytes());
        let offer =
            Command::Offer { schedule: code.clone(), until: period.to, to, channel: channel.clone(), body };
        match backend
            .internal_command(
                Reporting::entity(),
                AnyCommand::Reporting(offer),
                "",
                backend.platform.limits().command,
            )
            .await
        {
            CallResult::Done { .. } => {}
            CallResult::Refused(refusal) => return Err(refusal.reason),
            CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => return Err(reason),
        }
    }
    Ok(())
}

/// Builds a request for the mail connector (`docs/administrator/notices.md`). The subject and text are passed
/// as facts (template variables), so that they are not interpreted as templates.
fn email(subject: &str, text: &str) -> Value {
    json!({"occasion": "report", "subject": "{{ subject }}", "text": "{{ text }}", "facts": {"subject": subject, "text": text}})
}

fn report_email(query: &ReportRequest<'_>, table: &Table, file: &File, labels: Labeler<'_>) -> Value {
    let subject = format!("{} за {}", query.report.title.ru, labels.period(query.period));
    let mut lines = vec![format!("{subject}. Итого:"), String::new()];
    lines.extend(query.report.columns.iter().zip(&table.total.cells).map(|(column, cell)| {
        let value =
            cell.map_or_else(|| "нет данных".to_owned(), |value| files::shown(value, column.unit, false));
        format!("{}: {value}", column.title.ru)
    }));
    lines.push(String::new());
    lines.extend(files::corrections(table, labels));
    let (mut text, content) = (lines.join("\n"), STANDARD.encode(&file.content));
    if content.len() + text.len() + subject.len() + ENVELOPE_BYTES > BODY_BYTES_MAX {
        text.push_str("\nТаблица слишком велика для письма: скачайте её в разделе «Отчёты».");
        return email(&subject, &text);
    }
    let mut report_email = email(&subject, &format!("{text}\nТаблица — во вложении."));
    report_email["attachment"] = json!({"name": file.name, "media_type": file.media_type, "base64": content});
    report_email
}
