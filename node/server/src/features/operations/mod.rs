//! The handlers of `okno.v1.OperationsService`, which report a node's health, alarms, metrics and logs
//! (R-O1). They work without a leader and in quarantine.

pub mod http;
pub mod support;

use self::http::{Checks, Ops};
use futures::{Stream, stream};
use okno_api::{
    call::NodeCall,
    failure::{Failure, Result},
    rpc::Routes,
};
use okno_cluster::MemberAlarms;
use okno_infra::{
    alarms::{Severity, kinds},
    tls::SeenCertificate,
};
use okno_proto::v1::{self};
use okno_storage::snapshot::RocksHome;
use std::{
    pin::Pin,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tonic::Status;

/// The size of one chunk of a support bundle's part, well below the message size limit.
const CHUNK_BYTES: usize = 256 * 1024;
/// How far a confirmed time may be from the node's clock.
const CLOCK_APART_MAX: Duration = Duration::from_secs(300);
/// The time without gossip after which a member's alarms count as unknown. Gossip arrives with every
/// heartbeat.
const GOSSIP_AGE_MS_MAX: u64 = 10_000;

/// Builds a response with the known alarms of all members, and the ids of the members not heard from
/// recently.
fn alarms_response(own: u64, members: &[u64], heard: &[MemberAlarms]) -> v1::ListAlarmsResponse {
    let mut response = v1::ListAlarmsResponse { served_by: own, ..v1::ListAlarmsResponse::default() };
    for member in heard {
        for alarm in &member.alarms {
            let severity = match Severity::from_number(alarm.severity) {
                Severity::Warning => v1::Severity::Warning,
                Severity::Alarm => v1::Severity::Alarm,
            };
            let since =
                SystemTime::UNIX_EPOCH + Duration::from_millis(u64::try_from(alarm.since_ms).unwrap_or(0));
            response.alarms.push(v1::Alarm {
                node_id: member.node,
                kind: alarm.kind.clone(),
                severity: severity.into(),
                since: Some(since.into()),
                text_ru: alarm.text_ru.clone(),
                reason: alarm.text_en.clone(),
                runbook: kinds::find(&alarm.kind).map_or_else(String::new, |row| row.runbook.to_owned()),
            });
        }
    }
    response.alarms.sort_by(|a, b| (a.node_id, &a.kind).cmp(&(b.node_id, &b.kind)));
    let fresh = |id: &u64| heard.iter().any(|one| one.node == *id && one.age_ms <= GOSSIP_AGE_MS_MAX);
    response.unheard = members.iter().copied().filter(|id| *id != own && !fresh(id)).collect();
    response
}

fn checks(checks: &Checks) -> Vec<v1::HealthCheck> {
    let results = checks.run().into_iter();
    results
        .map(|(name, result)| v1::HealthCheck {
            name: name.to_owned(),
            ok: result.is_ok(),
            reason: result.err().unwrap_or_default(),
        })
        .collect()
}

fn certificate(seen: &SeenCertificate) -> v1::CallerCertificate {
    let timestamp = |seconds| Some(prost_types::Timestamp { seconds, nanos: 0 });
    v1::CallerCertificate {
        caller: seen.caller.to_string(),
        serial: seen.serial.to_string(),
        begins: timestamp(seen.validity.begins),
        ends: timestamp(seen.validity.ends),
        first_seen: timestamp(seen.first_seen),
        last_seen: timestamp(seen.last_seen),
    }
}

/// Splits one part of a support bundle into chunks. An empty part yields one empty chunk.
fn chunks(part: &'static str, data: Vec<u8>) -> Vec<v1::GetSupportDataResponse> {
    if data.is_empty() {
        return vec![v1::GetSupportDataResponse { part: part.to_owned(), data: bytes::Bytes::new() }];
    }
    let data = bytes::Bytes::from(data);
    (0..data.len())
        .step_by(CHUNK_BYTES)
        .map(|from| v1::GetSupportDataResponse {
            part: part.to_owned(),
            data: data.slice(from..(from + CHUNK_BYTES).min(data.len())),
        })
        .collect()
}

/// The node's state, its database unless it is quarantined, and the permit for collecting a support bundle.
type SupportSources = (Arc<Ops>, Option<Arc<RocksHome>>, Arc<tokio::sync::Semaphore>);

/// Registers the handlers of `okno.v1.OperationsService`.
pub fn routes(routes: &mut Routes, ops: &Arc<Ops>, home: Option<Arc<RocksHome>>) {
    // Only one support bundle is collected at a time, because it reads files and database statistics.
    let gathering = Arc::new(tokio::sync::Semaphore::new(1));
    routes.online().unary(list_alarms).unary(accept_clock);
    routes.online().with((ops.clone(), home, gathering)).stream(get_support_data);
    routes
        .online()
        .with(ops.clone())
        .unary(get_health)
        .unary(get_metrics)
        .unary(get_log_filter)
        .unary(set_log_filter)
        .unary(list_callers)
        .unary(restart_connector);
}

async fn list_alarms(call: NodeCall, _: v1::ListAlarmsRequest) -> Result<v1::ListAlarmsResponse> {
    let members: Vec<u64> = call.node.cluster.status().members.iter().map(|one| one.id).collect();
    Ok(alarms_response(call.node_id, &members, &call.node.cluster.alarms()))
}

async fn get_health(call: NodeCall, ops: Arc<Ops>, _: v1::GetHealthRequest) -> Result<v1::GetHealthResponse> {
    let (live_checks, ready_checks) = (checks(&ops.live), checks(&ops.ready));
    Ok(v1::GetHealthResponse {
        served_by: call.node_id,
        live: live_checks.iter().all(|check| check.ok),
        ready: ready_checks.iter().all(|check| check.ok),
        live_checks,
        ready_checks,
        client_addresses: ops.client_addresses.clone(),
    })
}

async fn get_metrics(
    call: NodeCall,
    ops: Arc<Ops>,
    _: v1::GetMetricsRequest,
) -> Result<v1::GetMetricsResponse> {
    let slow_calls = ops.traces.slow_calls.list();
    let busiest_callers = call.door.callers.busiest(std::time::Instant::now());
    let text = tokio::task::spawn_blocking(move || ops.render_metrics()).await.map_err(|_| panicked())?;
    Ok(v1::GetMetricsResponse { served_by: call.node_id, text, slow_calls, busiest_callers })
}

async fn get_log_filter(
    call: NodeCall,
    ops: Arc<Ops>,
    _: v1::GetLogFilterRequest,
) -> Result<v1::GetLogFilterResponse> {
    let found = ops.logs.filter();
    Ok(v1::GetLogFilterResponse {
        served_by: call.node_id,
        filter: found.filter,
        configured: found.configured,
        until: found.until.map(Into::into),
    })
}

async fn set_log_filter(
    call: NodeCall,
    ops: Arc<Ops>,
    message: v1::SetLogFilterRequest,
) -> Result<v1::SetLogFilterResponse> {
    let duration =
        message.lasts.map(Duration::try_from).transpose().map_err(|_| {
            Failure::field("lasts", "ожидается время больше нуля", "expected a time above zero")
        })?;
    call.record_operated(&format!("log filter {:.200}", message.filter))?;
    let found = ops.logs.set(&message.filter, duration).map_err(|detail| {
        Failure::field("filter", "не директивы журнала", &format!("not a log filter: {detail}"))
    })?;
    tracing::info!(filter = found.filter, principal = %call.caller().principal, "log filter changed");
    Ok(v1::SetLogFilterResponse {
        served_by: call.node_id,
        filter: found.filter,
        until: found.until.map(Into::into),
    })
}

async fn accept_clock(call: NodeCall, message: v1::AcceptClockRequest) -> Result<v1::AcceptClockResponse> {
    let (own, told) = (SystemTime::now(), message.now.and_then(|now| SystemTime::try_from(now).ok()));
    let apart = told.map(|told| own.duration_since(told).unwrap_or_else(|behind| behind.duration()));
    let shown = humantime::format_rfc3339_seconds(own);
    if apart.is_none_or(|apart| apart > CLOCK_APART_MAX) {
        let russian = format!("часы узла показывают {shown}: сначала исправьте неверные часы");
        return Err(Failure::field(
            "now",
            &russian,
            &format!("the node's clock shows {shown}: correct the wrong clock first"),
        ));
    }
    if okno_infra::time_guard::TimeGuard::lead(&call.node.cluster, okno_ops::backup::now_ms()).is_some() {
        return Err(Failure::field(
            "now",
            "время кластера опережает часы, и подтверждение этого не исправит: см. инструкцию clock-deviates",
            "the cluster's time is ahead of the clocks, which accepting cannot undo: see the runbook clock-deviates",
        ));
    }
    call.record_operated(&format!("clock {shown}"))?;
    let changed = tokio::task::block_in_place(|| call.node.time.confirm(&call.node.cluster));
    Ok(v1::AcceptClockResponse { served_by: call.node_id, time: Some(own.into()), changed })
}

async fn list_callers(
    call: NodeCall,
    ops: Arc<Ops>,
    _: v1::ListCallersRequest,
) -> Result<v1::ListCallersResponse> {
    let mut certificates: Vec<_> = ops.callers.list().iter().map(certificate).collect();
    certificates.sort_by_key(|one| one.ends.map(|ends| ends.seconds));
    Ok(v1::ListCallersResponse { served_by: call.node_id, certificates })
}

async fn restart_connector(
    call: NodeCall,
    ops: Arc<Ops>,
    message: v1::RestartConnectorRequest,
) -> Result<v1::RestartConnectorResponse> {
    call.record_operated(&format!("restart of connector {:.64}", message.name))?;
    ops.connectors.restart(message.name.trim()).map_err(|known| {
        let known = if known.is_empty() { "—".to_owned() } else { known.join(", ") };
        Failure::not_found(
            &format!("В настройках узла нет такого коннектора. Есть: {known}"),
            &format!("the node's settings have no such connector; they have: {known}"),
            "CONNECTOR_UNKNOWN",
        )
    })?;
    Ok(v1::RestartConnectorResponse { served_by: call.node_id })
}

async fn get_support_data(
    call: NodeCall,
    (ops, home, gathering): SupportSources,
    _: v1::GetSupportDataRequest,
) -> Result<Pin<Box<dyn Stream<Item = Result<v1::GetSupportDataResponse, Status>> + Send>>> {
    let _one = gathering
        .try_acquire_owned()
        .map_err(|_| Failure::exhausted("OVERLOADED", "support data are being gathered for somebody else"))?;
    call.record_operated("support data")?;
    let parts =
        tokio::task::spawn_blocking(move || support::parts(&ops, home.map(|home| home.live()).as_ref()));
    let parts = parts.await.map_err(|_| panicked())?;
    let all: Vec<_> = parts.into_iter().flat_map(|(part, data)| chunks(part, data)).map(Ok).collect();
    Ok(Box::pin(stream::iter(all)))
}

/// Returns the failure for a panic while collecting data. The log has the panic's message.
fn panicked() -> Failure {
    Failure::Internal { detail: "gathering failed".into() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_cluster::MemberAlarm;

    #[test]
    fn alarms_cover_all_members_and_list_unreachable_ones() {
        let alarm = |kind: &str| MemberAlarm {
            kind: kind.into(),
            severity: 3,
            since_ms: 1_000,
            text_ru: "т".into(),
            text_en: "t".into(),
        };
        let heard = [
            MemberAlarms { node: 2, age_ms: GOSSIP_AGE_MS_MAX + 1, alarms: vec![alarm("MADE_UP")] },
            MemberAlarms { node: 1, age_ms: 0, alarms: vec![alarm("DISK_FULL")] },
        ];
        let found = alarms_response(1, &[1, 2, 3], &heard);
        let kinds: Vec<_> = found.alarms.iter().map(|one| (one.node_id, one.kind.as_str())).collect();
        assert_eq!(kinds, [(1, "DISK_FULL"), (2, "MADE_UP")]);
        assert_eq!((found.alarms[0].runbook.as_str(), found.alarms[1].runbook.as_str()), ("disk-space", ""));
        assert_eq!(found.unheard, [2, 3]);
    }

    #[test]
    fn parts_come_in_pieces_and_whole() {
        let data: Vec<u8> = (0..CHUNK_BYTES * 2 + 7).map(|n| (n % 251) as u8).collect();
        let found = chunks("log.jsonl", data.clone());
        assert_eq!(found.len(), 3);
        assert_eq!(found.iter().flat_map(|piece| piece.data.to_vec()).collect::<Vec<_>>(), data);
        assert_eq!(chunks("empty", Vec::new()).len(), 1);
    }
}
