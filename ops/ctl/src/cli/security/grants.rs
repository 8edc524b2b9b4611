//! `oknoctl grant`: lists and changes the grants of certificates, and switches the access mode.

use crate::cli::{Failure, Session, output};
use okno_client::v1::{self, AccessMode};

#[derive(Debug, clap::Subcommand)]
pub enum GrantCommand {
    /// Show the access mode, the grants and the certificates that have none
    List {
        /// List the actions that a grant can allow instead
        #[arg(long)]
        actions: bool,
    },
    /// Create or replace the grant of a certificate
    Put(PutArgs),
    /// Take every right from a certificate
    Revoke {
        /// The certificate's identity, such as portal/region
        #[arg(value_name = "IDENTITY", value_parser = identity)]
        holder: (String, String),
    },
    /// Show or switch the rights of the certificates that have no grant
    Mode { mode: Option<Mode> },
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Mode {
    /// Portals and connectors reach only their own cases, and quotas apply
    Strict,
    /// Portals and connectors have the rights of releases before feature level 9
    Legacy,
}

#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// The certificate's identity, such as portal/region, connector/smev or admin/night
    #[arg(value_name = "IDENTITY", value_parser = identity)]
    holder: (String, String),
    /// The actions to allow, separated by commas; defaults to all that the kind of certificate can have
    #[arg(long = "action", visible_alias = "actions", value_delimiter = ',')]
    actions: Vec<String>,
    /// Limit the grant to these services
    #[arg(long = "service", value_delimiter = ',')]
    services: Vec<String>,
    /// Limit the grant to these offices
    #[arg(long = "office", value_delimiter = ',')]
    offices: Vec<String>,
    /// Let it reach every case of those services and offices, not only its own
    #[arg(long)]
    all_cases: bool,
    /// The share of one service's slots on one day that it may book; defaults to 50
    #[arg(long)]
    bookings_percent: Option<u32>,
    /// The number of pending bookings under one reference; defaults to 5
    #[arg(long)]
    bookings_per_reference: Option<u32>,
    /// The number of documents that it may add to one case; defaults to 100
    #[arg(long)]
    documents_per_case: Option<u32>,
    /// Why the grant exists, such as a contract's number
    #[arg(long)]
    note: Option<String>,
}

/// Parses `<kind>/<id>`, or the certificate's whole `okno://<cluster>/<kind>/<id>`.
fn identity(text: &str) -> Result<(String, String), String> {
    let text = text.trim();
    let short =
        text.strip_prefix("okno://").and_then(|rest| rest.split_once('/')).map_or(text, |(_, rest)| rest);
    let (kind, id) = short.split_once('/').ok_or("expected <kind>/<id>, such as portal/region")?;
    Ok((kind.trim().to_lowercase(), id.trim().to_owned()))
}

pub async fn run(session: &Session, command: GrantCommand) -> Result<(), Failure> {
    let (format, list) = (session.format, v1::ListGrantsRequest { read: session.read() });
    match command {
        GrantCommand::List { actions: false } => output::print(format, &session.call(list).await?, overview),
        GrantCommand::List { actions: true } => output::print(format, &session.call(list).await?, |found| {
            let row =
                |one: &v1::GrantAction| [one.name.clone(), one.kinds.join(", "), one.description.clone()];
            output::table(["action", "kinds", "allows"], found.actions.iter().map(row))
        }),
        GrantCommand::Put(args) => put(session, args).await?,
        GrantCommand::Revoke { holder: (kind, id) } => {
            let name = format!("{kind}/{id}");
            session.confirm(&format!("{name} will lose every right."))?;
            let response = session.call(v1::RevokeGrantRequest { meta: session.meta(), kind, id }).await?;
            output::print(format, &response, |_| format!("{name} has no rights"));
        }
        GrantCommand::Mode { mode: None } => {
            output::print(format, &session.call(list).await?, |found| mode_text(found.mode()).to_owned());
        }
        GrantCommand::Mode { mode: Some(mode) } => {
            let mode = match mode {
                Mode::Strict => AccessMode::Strict,
                Mode::Legacy => AccessMode::Legacy,
            };
            session.confirm(&format!("The mode will be {}.", mode_text(mode)))?;
            let request = v1::SetAccessModeRequest { meta: session.meta(), mode: mode.into() };
            output::print(format, &session.call(request).await?, |_| mode_text(mode).to_owned());
        }
    }
    Ok(())
}

async fn put(session: &Session, args: PutArgs) -> Result<(), Failure> {
    let PutArgs {
        holder: (kind, id),
        mut actions,
        bookings_percent,
        bookings_per_reference,
        documents_per_case,
        ..
    } = args;
    if actions.is_empty() {
        let found = session.preliminary().call(v1::ListGrantsRequest::default()).await?;
        let of_kind = found.actions.into_iter().filter(|action| action.kinds.contains(&kind));
        actions = of_kind.map(|action| action.name).collect();
    }
    let text = format!("{kind}/{id} may: {}", actions.join(", "));
    let grant = v1::Grant {
        kind,
        id,
        actions,
        services: args.services,
        offices: args.offices,
        all_cases: args.all_cases,
        quotas: Some(v1::GrantQuotas { bookings_percent, bookings_per_reference, documents_per_case }),
        note: args.note.unwrap_or_default(),
    };
    let response = session.call(v1::PutGrantRequest { meta: session.meta(), grant: Some(grant) }).await?;
    output::print(session.format, &response, |_| text);
    Ok(())
}

fn mode_text(mode: AccessMode) -> &'static str {
    match mode {
        AccessMode::Strict => "strict: a portal or connector without a grant reaches only its own cases",
        AccessMode::Legacy | AccessMode::Unspecified => {
            "legacy: a portal or connector without a grant reaches every case"
        }
    }
}

fn overview(found: &v1::ListGrantsResponse) -> String {
    let grants = found.grants.iter().map(|grant| {
        let actions = if grant.actions.is_empty() { "revoked".to_owned() } else { grant.actions.join(", ") };
        [format!("{}/{}", grant.kind, grant.id), actions, limits(grant), grant.note.clone()]
    });
    let unlisted = found.unlisted.iter().map(|caller| {
        let seen = caller.seen_at.as_ref().map(|at| format!("last seen {}", output::timestamp(Some(at))));
        [
            format!("{}/{}", caller.kind, caller.id),
            "no grant".to_owned(),
            String::new(),
            seen.unwrap_or_default(),
        ]
    });
    let table = output::table(["certificate", "actions", "limits", "note"], grants.chain(unlisted));
    format!("{}\n{table}", mode_text(found.mode()))
}

fn limits(grant: &v1::Grant) -> String {
    let quotas = grant.quotas.unwrap_or_default();
    let listed =
        |name: &str, codes: &[String]| (!codes.is_empty()).then(|| format!("{name} {}", codes.join(",")));
    let limits = [
        grant.all_cases.then(|| "all cases".to_owned()),
        listed("services", &grant.services),
        listed("offices", &grant.offices),
        quotas.bookings_percent.map(|most| format!("{most} % of slots")),
        quotas.bookings_per_reference.map(|most| format!("{most} bookings per reference")),
        quotas.documents_per_case.map(|most| format!("{most} documents per case")),
    ];
    limits.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_is_taken_short_or_as_the_certificate_has_it() {
        for text in ["portal/region", " Portal / region ", "okno://kuzbass/portal/region"] {
            assert_eq!(identity(text), Ok(("portal".to_owned(), "region".to_owned())), "{text}");
        }
        assert!(identity("region").is_err());
    }
}
