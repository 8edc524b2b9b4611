//! `oknoctl member`: lists the cluster's members and changes the membership one step at a time.

use crate::cli::{
    Failure, Session,
    output::{self, table},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    AddMemberRequest, ListMembersRequest, ListMembersResponse, Member, MemberChange, MoveMemberRequest,
    PromoteMemberRequest, Quorum, RemoveMemberRequest,
};
use okno_proto::address::Address;
use std::time::{Duration, Instant};

/// The polling interval while waiting for a new member to catch up.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub enum MemberCommand {
    /// List the members as the called node sees them
    List,
    /// Add a node created with `okno init --join`; it receives the log and becomes a voter once it has caught
    /// up
    Add(AddArgs),
    /// Promote a learner to voter now
    Promote(NodeArgs),
    /// Remove a member permanently; its id is never reused
    Remove(NodeArgs),
    /// Change the address at which the other members reach a member. If there is no leader, run `okno move`
    /// on every node instead
    Move(AddArgs),
    /// Replace a member: add the new node, wait until it votes, then remove the old one. If the new node
    /// reuses the old address (its host lost its data), the old member is removed first. Repeat the command
    /// to resume after an interruption
    Replace(ReplaceArgs),
}

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Node id; a new member needs an id that has never been used
    #[arg(value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    node_id: u64,
    /// Address at which the other members reach the node
    #[arg(long, value_name = "HOST:PORT", value_parser = Address::for_others)]
    address: Address,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct NodeArgs {
    #[arg(value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    node_id: u64,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct ReplaceArgs {
    /// Id of the member to remove
    #[arg(value_name = "OLD", value_parser = clap::value_parser!(u64).range(1..))]
    old: u64,
    /// Id of the new node, which must never have been used
    #[arg(long = "with", value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    new: u64,
    /// Address at which the other members reach the new node
    #[arg(long, value_name = "HOST:PORT", value_parser = Address::for_others)]
    address: Address,
    /// Time allowed for the new node to catch up, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 3_600)]
    within: u64,
    /// Only show what the first step would change
    #[arg(long)]
    dry_run: bool,
}

pub async fn member(session: &Session, command: MemberCommand) -> Result<(), Failure> {
    match command {
        MemberCommand::List => {
            let members = list(session).await?;
            output::print(session.format, &members, show_list);
            Ok(())
        }
        MemberCommand::Add(args) => {
            let change = add(session, args.node_id, args.address, args.dry_run).await?;
            show(session, &change);
            Ok(())
        }
        MemberCommand::Move(AddArgs { node_id, address, dry_run }) => {
            session.client.find_leader().await;
            let address = address.into();
            let request = MoveMemberRequest { meta: session.meta(), node_id, address, dry_run };
            show(session, &session.call(request).await?.change.unwrap_or_default());
            Ok(())
        }
        MemberCommand::Promote(NodeArgs { node_id, dry_run }) => {
            session.client.find_leader().await;
            let request = PromoteMemberRequest { meta: session.meta(), node_id, dry_run };
            show(session, &session.call(request).await?.change.unwrap_or_default());
            Ok(())
        }
        MemberCommand::Remove(NodeArgs { node_id, dry_run }) => {
            if !dry_run {
                session
                    .confirm(&format!("Node {node_id} is taken out for ever: its id is not used again."))?;
            }
            let change = remove(session, node_id, dry_run).await?;
            show(session, &change);
            Ok(())
        }
        MemberCommand::Replace(args) => replace(session, args).await,
    }
}

async fn list(session: &Session) -> Result<ListMembersResponse, Failure> {
    session.call(ListMembersRequest {}).await
}

async fn add(
    session: &Session,
    node_id: u64,
    address: Address,
    dry_run: bool,
) -> Result<MemberChange, Failure> {
    session.client.find_leader().await;
    let request = AddMemberRequest { meta: session.meta(), node_id, address: address.into(), dry_run };
    Ok(session.call(request).await?.change.unwrap_or_default())
}

async fn remove(session: &Session, node_id: u64, dry_run: bool) -> Result<MemberChange, Failure> {
    session.client.find_leader().await;
    let request = RemoveMemberRequest { meta: session.meta(), node_id, dry_run };
    Ok(session.call(request).await?.change.unwrap_or_default())
}

/// Replaces a member. Every step is idempotent, so running the command again resumes it.
async fn replace(session: &Session, args: ReplaceArgs) -> Result<(), Failure> {
    let ReplaceArgs { old, new, address, within, dry_run } = args;
    if old == new {
        return Err(Failure::Usage("a node id dies with its data: the new node needs another one".into()));
    }
    session.client.find_leader().await;
    // A wiped host rejoins under a new id at the same address, which is free only after the old id is
    // removed.
    let in_place = list(session)
        .await?
        .members
        .iter()
        .any(|m| m.node_id == old && m.address.parse().is_ok_and(|at: Address| at == address));
    if in_place {
        show(session, &remove(session, old, dry_run).await?);
        if dry_run {
            return Ok(());
        }
    }
    let added = add(session, new, address, dry_run).await?;
    show(session, &added);
    if dry_run {
        return Ok(());
    }
    let deadline = Instant::now() + Duration::from_secs(within);
    loop {
        session.client.find_leader().await;
        let members = list(session).await?;
        match members.members.iter().find(|m| m.node_id == new) {
            Some(member) if !member.learner => break,
            Some(_) if Instant::now() < deadline => {}
            Some(member) => {
                return Err(Failure::Broken(format!(
                    "node {new} has not caught up: it has the log up to {}, and `oknoctl file status` says which \
                     files it lacks; the same command again goes on",
                    member.match_index
                )));
            }
            // The queried node has not applied the membership change yet.
            None if Instant::now() < deadline => {}
            None => return Err(Failure::Broken(format!("node {new} is not among the members"))),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    if !in_place {
        show(session, &remove(session, old, false).await?);
    }
    Ok(())
}

fn show(session: &Session, change: &MemberChange) {
    output::print(session.format, change, |change| {
        let quorum = |quorum: &Option<Quorum>| {
            let quorum = quorum.clone().unwrap_or_default();
            format!("voters {:?}, learners {:?}, quorum {}", quorum.voters, quorum.learners, quorum.votes)
        };
        let what = match (change.already, change.index) {
            (true, _) => "so already".to_owned(),
            (false, 0) => "nothing was changed".to_owned(),
            (false, index) => format!("in force since index {index}"),
        };
        let able = change.after.as_ref().map_or(0, |after| after.able);
        let able = if change.already {
            String::new()
        } else {
            format!("\nof the voters after it {able} are heard and have caught up")
        };
        let absent = match &*change.absent {
            "" => String::new(),
            why => format!(
                "\nATTENTION: {why}\nit takes part once it is started there; `oknoctl member move` corrects an address"
            ),
        };
        format!("{what}\nbefore: {}\nafter:  {}{able}{absent}", quorum(&change.before), quorum(&change.after))
    });
}

fn show_list(members: &ListMembersResponse) -> String {
    let role = |m: &Member| match (m.leader, m.learner) {
        (true, _) => "leader",
        (false, true) => "learner",
        (false, false) => "",
    };
    let connected = |m: &Member| match (m.self_, m.connected) {
        (true, _) => "itself",
        (false, true) => "yes",
        (false, false) => "NO",
    };
    let rows = members.members.iter().map(|m| {
        [
            m.node_id.to_string(),
            m.address.clone(),
            role(m).to_owned(),
            connected(m).to_owned(),
            if m.match_index == 0 { String::new() } else { m.match_index.to_string() },
            format!("{:+}", m.clock_offset_ms),
        ]
    });
    format!(
        "{}\nas node {} sees it",
        table(["NODE", "ADDRESS", "ROLE", "CONNECTED", "HAS", "CLOCK, MS"], rows),
        members.served_by
    )
}
