//! Sends scheduled reports by e-mail. The leader computes the reports that are due and offers the e-mails to
//! `okno_domain::reporting`, which accepts each one only once, even across leader changes.

use base64::{Engine, engine::general_purpose::STANDARD};
use okno_api::{failure::Failure, features::reports::Asked, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::{
    exchange::{BODY_BYTES_MAX, Content},
    level,
    registry::AnyCommand,
    reporting::{Command, Reporting, Sort},
};
use okno_reports::{
    Period, Question, Sight, Table,
    files::{self, File},
    labels::Words,
    schedule::Schedule,
};
use okno_runtime::CallResult;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

const LOOK_EVERY: Duration = Duration::from_secs(3);
/// The delay before retrying a schedule whose e-mails were not accepted.
const AGAIN: Duration = Duration::from_secs(30);
const COMMAND_WITHIN: Duration = Duration::from_secs(5);
/// The space reserved in a message body for its other fields, such as the address and names, in bytes.
const LETTER_BYTES: usize = 2 * 1024;

/// Sends the reports that are due whenever this node is the leader. Returns when the node stops.
pub async fn keep(backend: Arc<NodeBackend>) {
    let mut resting: BTreeMap<String, Instant> = BTreeMap::new();
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        if backend.platform.level() < level::STATE || backend.cluster.role().leading_term().is_none() {
            continue;
        }
        let Ok(reporting) = backend.reporting() else { continue };
        resting.retain(|_, until| *until > Instant::now());
        let (now_ms, world) = (okno_api::features::reports::now_ms(), backend.query.world());
        // A day counts as over only when it has ended in every office's time zone.
        let offset = world.directory.offices().map(|office| office.utc_offset_minutes).min().unwrap_or(0);
        for mut schedule in
            reporting.settings(Sort::Schedule).filter_map(|one| Schedule::parse(&one.text).ok())
        {
            let (code, period) = (schedule.code.clone(), schedule.due(now_ms, offset));
            schedule.to.retain(|to| reporting.wants(&code, period.to, to, now_ms));
            if schedule.to.is_empty() || resting.contains_key(&code) {
                continue;
            }
            if let Err(reason) = send(&backend, &reporting, schedule, period).await {
                tracing::warn!(schedule = code, reason, "a report was not sent; trying again");
                resting.insert(code, Instant::now() + AGAIN);
            }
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
    let order = backend.reports.run(move || {
        let words = Words { english: false, catalogue: &world.catalogue, directory: &world.directory };
        let made = Asked::of_schedule(&own, period, &reporting, &world, Sight::All).and_then(|asked| {
            let question = asked.question();
            let table = question.answer(&view)?;
            Ok(order(&question, &table, &files::write(own.format, &question, &table, words)?, words))
        });
        match made {
            // Tell the recipients why the report could not be built.
            Err(Failure::Refused(refusal)) => {
                let subject = format!("Отчёт {} за {} не построен", own.report, words.period(period));
                Ok(letter(&subject, &format!("{}\n\nРассылка: {}.", refusal.text_ru, own.code)))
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
        match backend.own_command(Reporting::entity(), AnyCommand::Reporting(offer), "", COMMAND_WITHIN).await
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
fn letter(subject: &str, text: &str) -> Value {
    json!({"occasion": "report", "subject": "{{ subject }}", "text": "{{ text }}", "facts": {"subject": subject, "text": text}})
}

fn order(question: &Question<'_>, table: &Table, file: &File, words: Words<'_>) -> Value {
    let subject = format!("{} за {}", question.report.title.ru, words.period(question.period));
    let mut lines = vec![format!("{subject}. Итого:"), String::new()];
    lines.extend(question.report.columns.iter().zip(&table.total.cells).map(|(column, cell)| {
        let value =
            cell.map_or_else(|| "нет данных".to_owned(), |value| files::shown(value, column.unit, false));
        format!("{}: {value}", column.title.ru)
    }));
    lines.push(String::new());
    lines.extend(files::corrections(table, words));
    let (mut text, content) = (lines.join("\n"), STANDARD.encode(&file.content));
    if content.len() + text.len() + subject.len() + LETTER_BYTES > BODY_BYTES_MAX {
        text.push_str("\nТаблица слишком велика для письма: скачайте её в разделе «Отчёты».");
        return letter(&subject, &text);
    }
    let mut order = letter(&subject, &format!("{text}\nТаблица — во вложении."));
    order["attachment"] = json!({"name": file.name, "media_type": file.media_type, "base64": content});
    order
}
