//! `oknoctl status`, `transfer-leader`, `digest`, `notices`, `entity` and `level`.

use crate::cli::{
    Failure, Session,
    output::{self, Format, enum_name, key_values, table, timestamp},
};
use clap::{Args, Subcommand};
use futures::future::join_all;
use okno_client::{
    CallOptions,
    v1::{
        EntityRef, GetDigestsRequest, GetStatusRequest, GetStatusResponse, MemberRole, NodePhase,
        PlaceMarkerRequest, RaiseLevelRequest, ReleaseEntityRequest, ShowEntityRequest,
        TransferLeaderRequest, TransferLeaderResponse, watch_notices_response,
    },
};
use serde_json::json;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// How long to wait for the endpoints to report a new leader. A transfer takes at most two elections.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for members to digest their rows at a marker. A gigabyte takes a few seconds.
const DIGEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval while waiting for a leadership transfer or for digests.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
pub struct TransferArgs {
    /// Id of the node that should lead; defaults to the member with the most up-to-date log
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    to: Option<u64>,
}

#[derive(Debug, Args)]
pub struct DigestArgs {
    /// Make every member digest its rows now, and wait until all have
    #[arg(long)]
    place_marker: bool,
}

#[derive(Debug, Args)]
pub struct NoticesArgs {
    /// Exit after this many notices
    #[arg(long)]
    count: Option<u64>,
}

#[derive(Debug, Subcommand)]
pub enum EntityCommand {
    /// Show an entity's last commit, parts and quarantine status
    Show {
        /// Kind and id, e.g. case/0198…
        #[arg(value_parser = entity_ref)]
        entity: EntityRef,
    },
    /// Release an entity from quarantine
    Release {
        #[arg(value_parser = entity_ref)]
        entity: EntityRef,
    },
}

#[derive(Debug, Subcommand)]
pub enum LevelCommand {
    /// Show the feature level, and the highest level that each member supports
    Show,
    /// Raise the feature level; this cannot be undone, and older versions can no longer join the cluster
    Raise {
        /// Target level; defaults to the highest that the leader supports
        #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
        to: Option<u32>,
        /// Only show what would be done
        #[arg(long)]
        dry_run: bool,
    },
}

fn entity_ref(text: &str) -> Result<EntityRef, String> {
    match text.split_once('/') {
        Some((kind, id)) if !kind.is_empty() && !id.is_empty() => {
            Ok(EntityRef { kind: kind.to_owned(), id: id.to_owned() })
        }
        _ => Err("expected KIND/ID, e.g. case/0198c0de-…, queue/center or directory/region".to_owned()),
    }
}

/// Prints the status of every endpoint. Fails only if none responds.
pub async fn status(session: &Session) -> Result<(), Failure> {
    let endpoints: Vec<String> = session.client.endpoints().map(str::to_owned).collect();
    let wanted: Vec<usize> = match session.endpoint() {
        Some(endpoint) => vec![endpoint],
        None => (0..endpoints.len()).collect(),
    };
    let answers = join_all(wanted.iter().map(|endpoint| {
        let options = CallOptions { endpoint: Some(*endpoint), once: true, ..CallOptions::default() };
        session.client.call_with(GetStatusRequest {}, options)
    }))
    .await;
    let mut rows = Vec::new();
    let mut nodes = Vec::new();
    let mut first_error = None;
    let mut answered = 0;
    for (endpoint, answer) in wanted.iter().map(|index| &endpoints[*index]).zip(answers) {
        match answer {
            Ok(answer) => {
                answered += 1;
                rows.push(status_row(endpoint, &answer.response));
                nodes.push(json!({"endpoint": endpoint, "status": output::to_json(&answer.response)}));
            }
            Err(error) => {
                let mut row = [const { String::new() }; 9];
                row[0].clone_from(endpoint);
                row[2] = error.reason().to_owned();
                rows.push(row);
                nodes.push(json!({"endpoint": endpoint, "error": output::error_json(&error)["error"]}));
                first_error.get_or_insert(error);
            }
        }
    }
    match session.format {
        Format::Json => output::line(&format!("{:#}", json!({"nodes": nodes}))),
        Format::Table => output::line(&table(
            ["ENDPOINT", "NODE", "PHASE", "ROLE", "LEADER", "TERM", "APPLIED", "COMMIT", "REASON"],
            rows,
        )),
    }
    match first_error {
        Some(error) if answered == 0 => Err(error.into()),
        _ => Ok(()),
    }
}

fn status_row(endpoint: &str, status: &GetStatusResponse) -> [String; 9] {
    let parts = [status.reason.as_str(), &status.snapshot];
    let mut reason = Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("; ");
    if status.phase() == NodePhase::Quarantined {
        reason.push_str(&format!(" — {}", status.remedy));
    }
    [
        endpoint.to_owned(),
        status.node_id.to_string(),
        enum_name(status.phase().as_str_name(), "NODE_PHASE_"),
        enum_name(status.role().as_str_name(), "MEMBER_ROLE_"),
        node(status.leader),
        status.term.to_string(),
        status.applied_index.to_string(),
        status.commit_index.to_string(),
        reason,
    ]
}

fn node(id: u64) -> String {
    if id == 0 { "-".to_owned() } else { id.to_string() }
}

/// Transfers leadership, then polls until the new leader confirms it. Succeeds if the target already leads,
/// so the command is idempotent.
pub async fn transfer_leader(session: &Session, args: TransferArgs) -> Result<(), Failure> {
    session.client.find_leader().await;
    let response = match args.to.filter(|to| session.client.leader() == Some(*to)) {
        Some(leader) => TransferLeaderResponse { leader, ..TransferLeaderResponse::default() },
        None => {
            let to = args.to.unwrap_or_default();
            session.call(TransferLeaderRequest { meta: session.meta(), to }).await?
        }
    };
    let expected = args.to.unwrap_or(response.leader);
    let deadline = Instant::now() + TRANSFER_TIMEOUT;
    let term = loop {
        session.client.find_leader().await;
        // Require confirmation from the new leader itself, not only from its peers.
        if session.client.leader() == Some(expected)
            && let Some(term) = leading_term(session, expected).await
        {
            break term.unwrap_or(response.term);
        }
        if Instant::now() >= deadline {
            return Err(Failure::Broken(format!(
                "node {expected} should lead, but {} is seen to lead",
                session.client.leader().map_or_else(|| "nobody".to_owned(), |id| format!("node {id}"))
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    let response = TransferLeaderResponse { leader: expected, term, served_by: response.served_by };
    output::print(session.format, &response, |r| format!("node {} leads in term {}", r.leader, r.term));
    Ok(())
}

/// Asks `node` whether it is the leader. Returns `Some(Some(term))` if so, and `None` if it is not or does
/// not respond. Returns `Some(None)` if the node is not among the endpoints, in which case its peers' report
/// is trusted.
async fn leading_term(session: &Session, node: u64) -> Option<Option<u64>> {
    let Some(endpoint) = session.client.endpoint_of(node) else { return Some(None) };
    let options = CallOptions { endpoint: Some(endpoint), once: true, ..CallOptions::default() };
    let status = session.client.call_with(GetStatusRequest {}, options).await.ok()?.response;
    (status.role() == MemberRole::Leader).then_some(Some(status.term))
}

pub async fn digest(session: &Session, args: DigestArgs) -> Result<(), Failure> {
    let marker = if args.place_marker {
        session.call(PlaceMarkerRequest { meta: session.meta() }).await?.marker_index
    } else {
        0
    };
    let deadline = Instant::now() + DIGEST_TIMEOUT;
    let response = loop {
        let response = session.call(GetDigestsRequest {}).await?;
        if response.members.iter().all(|member| member.marker_index >= marker) {
            break response;
        }
        if Instant::now() >= deadline {
            let late: Vec<_> = response
                .members
                .iter()
                .filter(|m| m.marker_index < marker)
                .map(|m| m.node_id.to_string())
                .collect();
            return Err(Failure::Broken(format!(
                "no digest at index {marker} yet from node {}",
                late.join(", ")
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    output::print(session.format, &response, |r| {
        let rows = r.members.iter().map(|m| {
            [
                m.node_id.to_string(),
                m.chain_index.to_string(),
                m.chain.clone(),
                m.marker_index.to_string(),
                m.digest.clone(),
            ]
        });
        table(["NODE", "CHAIN AT", "CHAIN", "ROWS AT", "DIGEST"], rows)
    });
    // Equal indexes must have equal hashes; different indexes cannot be compared.
    let mut chains: BTreeMap<u64, &str> = BTreeMap::new();
    let mut digests: BTreeMap<u64, &str> = BTreeMap::new();
    for member in &response.members {
        let chain = chains.entry(member.chain_index).or_insert(&member.chain);
        let digest = digests.entry(member.marker_index).or_insert(&member.digest);
        if *chain != member.chain || *digest != member.digest {
            return Err(Failure::Broken(format!(
                "node {} differs from the others at the same index",
                member.node_id
            )));
        }
    }
    Ok(())
}

pub async fn notices(session: &Session, args: NoticesArgs) -> Result<(), Failure> {
    let mut stream = session.client.watch_notices(session.endpoint()).await?;
    let mut seen = 0;
    while args.count.is_none_or(|count| seen < count) {
        let response = match stream.message().await {
            Ok(Some(response)) => response,
            Ok(None) => return Err(Failure::Broken("the node closed the stream".to_owned())),
            Err(status) => return Err(Failure::Broken(format!("the stream broke: {}", status.message()))),
        };
        seen += u64::from(matches!(response.update, Some(watch_notices_response::Update::Notice(_))));
        output::print_line(session.format, &response, |r| match &r.update {
            Some(watch_notices_response::Update::Notice(notice)) => Some(format!(
                "{} {} {} {}",
                timestamp(notice.time.as_ref()),
                enum_name(notice.severity().as_str_name(), "SEVERITY_"),
                notice.kind,
                notice.text_ru
            )),
            _ => None,
        });
    }
    Ok(())
}

pub async fn entity(session: &Session, command: EntityCommand) -> Result<(), Failure> {
    match command {
        EntityCommand::Show { entity } => {
            let response =
                session.call(ShowEntityRequest { read: session.read(), entity: Some(entity) }).await?;
            output::print(session.format, &response, |r| {
                let entity = r.entity.clone().unwrap_or_default();
                let quarantine = if r.quarantined {
                    format!("{} since {}", r.quarantine_reason, timestamp(r.quarantined_at.as_ref()))
                } else {
                    String::new()
                };
                key_values([
                    ("entity", format!("{}/{}", entity.kind, entity.id)),
                    ("exists", r.exists.to_string()),
                    ("last commit", format!("{}.{}", r.head_term, r.head_counter)),
                    ("parts", r.parts.join(" ")),
                    ("QUARANTINED", quarantine),
                    ("parked messages", r.parked_messages.to_string()),
                    ("state", r.state.clone()),
                    ("read from", format!("node {}", r.meta.as_ref().map_or(0, |m| m.served_by))),
                ])
            });
        }
        EntityCommand::Release { entity } => {
            let name = format!("{}/{}", entity.kind, entity.id);
            let response =
                session.call(ReleaseEntityRequest { meta: session.meta(), entity: Some(entity) }).await?;
            output::print(session.format, &response, |_| format!("{name} is released"));
        }
    }
    Ok(())
}

pub async fn level(session: &Session, command: LevelCommand) -> Result<(), Failure> {
    match command {
        LevelCommand::Show => {
            let response = session.call(GetStatusRequest {}).await?;
            output::print(session.format, &response, |r| {
                let rows = r.members.iter().map(|m| {
                    let level =
                        if m.feature_level == 0 { "-".to_owned() } else { m.feature_level.to_string() };
                    [m.node_id.to_string(), level]
                });
                format!(
                    "level {}\n{}\nas node {} knows it",
                    r.level,
                    table(["NODE", "UNDERSTANDS"], rows),
                    r.node_id
                )
            });
        }
        LevelCommand::Raise { to, dry_run } => {
            if !dry_run {
                session.confirm("The level is raised for good: no older program can take part any more.")?;
            }
            session.client.find_leader().await;
            let request = RaiseLevelRequest { meta: session.meta(), to: to.unwrap_or_default(), dry_run };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                if r.to <= r.from {
                    format!("the level is {} already", r.from)
                } else if dry_run {
                    format!(
                        "the level would be raised from {} to {}: every member understands it",
                        r.from, r.to
                    )
                } else {
                    format!("the level is raised from {} to {}", r.from, r.to)
                }
            });
        }
    }
    Ok(())
}
