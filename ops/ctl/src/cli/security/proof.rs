//! `oknoctl case proof` and `oknoctl proof …`: exports a case's history with its proof, verifies it offline, and
//! deposits checkpoints outside the cluster (R-I21).

use crate::cli::{
    Connection, Failure, PAGES_MAX, Session,
    documents::forms::write_new,
    output::{self, Format, key_values, table},
};
use clap::{Args, Subcommand};
use okno_client::v1::{GetCaseProofRequest, ListCheckpointsRequest, SignedCheckpoint};
use okno_proof::{Anchors, Base64, Checkpoint, Deposit, Entry, Error, History, Signed, Verified};
use serde_json::json;
use std::path::{Path, PathBuf};

/// The maximum size of a history's file. A larger file is the wrong file.
const HISTORY_BYTES_MAX: u64 = 256 * 1024 * 1024;

#[derive(Debug, Subcommand)]
pub enum ProofCommand {
    /// Verify and show a history from `case proof`; works offline and needs only the certificate in --ca
    Verify(VerifyArgs),
    /// Copy the cluster's new checkpoints into a directory, and check that they continue the ones in it
    Deposit {
        /// A directory that the cluster's operator cannot change; it is created if its parent exists
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
}

#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// The exported history
    file: PathBuf,
    /// Also compare the history's checkpoints with those in this directory
    #[arg(long, value_name = "DIR")]
    deposit: Option<PathBuf>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match &error {
            Error::Io { path, source } if source.kind() == std::io::ErrorKind::NotFound => {
                Self::Usage(format!("{} does not exist", path.display()))
            }
            Error::Io { .. } => Self::Usage(error.to_string()),
            _ => Self::Broken(format!("NOT VERIFIED: {error}")),
        }
    }
}

fn anchors(path: &Path) -> Result<Anchors, Failure> {
    let unusable = |detail: String| Failure::Usage(format!("{}: {detail}", path.display()));
    let bytes = okno_pki::files::read(path).map_err(|error| unusable(error.to_string()))?;
    Anchors::new(okno_pki::files::certificates(&bytes).map_err(unusable)?)
        .map_err(|error| unusable(error.to_string()))
}

/// Writes a case's history to the new file `out`, or to standard output.
pub async fn export(session: &Session, case_id: String, out: Option<PathBuf>) -> Result<(), Failure> {
    let mut request = GetCaseProofRequest { read: session.read(), case_id, page_token: String::new() };
    let mut response = session.call(request.clone()).await?;
    let mut history = History::from_json(&response.history_json)?;
    while !response.next_page_token.is_empty() {
        if history.statements.len() >= PAGES_MAX {
            return Err(Failure::Broken(format!("the history has more than {PAGES_MAX} pages")));
        }
        request.page_token = response.next_page_token;
        response = session.call(request.clone()).await?;
        history.append(History::from_json(&response.history_json)?);
    }
    let text = history.to_json()?;
    let Some(out) = out else {
        output::line(&text);
        return Ok(());
    };
    write_new(&out, (text + "\n").as_bytes())?;
    let (rows, checkpoints) = (history.entries.len(), history.checkpoints.len());
    output::line(&match session.format {
        Format::Json => json!({"file": out, "rows": rows, "checkpoints": checkpoints}).to_string(),
        Format::Table => format!(
            "{}: rows {rows}, checkpoints {checkpoints}; it holds personal data. `oknoctl proof verify` checks it",
            out.display()
        ),
    });
    Ok(())
}

/// Verifies a history without contacting a node. Nothing of a history that fails is shown.
pub fn verify(args: &VerifyArgs, connection: &Connection, format: Format) -> Result<(), Failure> {
    let ca = connection.ca.clone().or_else(|| Some(connection.settings(None).ok()?.tls.ca));
    let missing = "name the public certificate of the nodes' authority with --ca FILE";
    let anchors = anchors(&ca.ok_or_else(|| Failure::Usage(missing.into()))?)?;
    let text = okno_settings::read_text(&args.file, HISTORY_BYTES_MAX)
        .map_err(|error| Failure::Usage(format!("{}: {error}", args.file.display())))?;
    let history = History::from_json(&text)?;
    let verified = history.verify(&anchors)?;
    let deposited = args.deposit.as_deref().map(|deposit| count_deposited(deposit, &history)).transpose()?;
    output::line(&match format {
        Format::Json => {
            let rows = history.entries.iter().map(
                |entry| json!({"row": entry.row, "events": entry.events, "erased": entry.stored.is_none()}),
            );
            let all = json!({
                "verified": true, "subject": verified.subject, "exported_at": verified.exported_at,
                "signers": verified.signers, "checkpoints": verified.checkpoints, "deposited": deposited,
                "entries": rows.collect::<Vec<_>>(),
            });
            all.to_string()
        }
        Format::Table => report(&history, &verified, deposited),
    });
    Ok(())
}

/// Counts the history's checkpoints that the deposit holds. Fails if it holds others in their place.
fn count_deposited(directory: &Path, history: &History) -> Result<usize, Failure> {
    let (deposit, mut held) = (Deposit::open(directory)?, 0);
    for signed in &history.checkpoints {
        let checkpoint: Checkpoint = signed.read()?;
        if deposit.holds(signed)? {
            held += 1;
        } else if deposit.has_rival(&checkpoint) {
            return Err(Error::Changed(format!(
                "the deposit has another checkpoint {}; if the cluster was restored, update the deposit first",
                checkpoint.number
            ))
            .into());
        }
    }
    Ok(held)
}

fn lines(entry: &Entry) -> [String; 4] {
    let row = &entry.row;
    let by = match row.workstation.as_str() {
        "" => row.principal.clone(),
        workstation => format!("{} ({workstation})", row.principal),
    };
    let mut what = Vec::new();
    for event in &entry.events {
        what.push(event.text.clone());
        what.extend(event.details.iter().map(|(name, value)| format!("  {name}: {value}")));
    }
    what.extend(
        entry
            .stored
            .is_none()
            .then(|| "(erased or internal: only the author and time are proved)".to_owned()),
    );
    [row.index.to_string(), row.time.to_string(), by, what.join("\n")]
}

fn report(history: &History, verified: &Verified, deposited: Option<usize>) -> String {
    let checkpoints = verified.checkpoints.iter().zip(&history.checkpoints).map(|(checkpoint, signed)| {
        let gost = signed.gost.as_ref().map(|_| "has a GOST signature, not checked here".to_owned());
        let restores = checkpoint.restored_after.iter().map(|index| format!("restored after row {index}"));
        [
            checkpoint.number.to_string(),
            checkpoint.signed_at.to_string(),
            signed.hash().to_string(),
            restores.chain(gost).collect::<Vec<_>>().join("\n"),
        ]
    });
    let all = history.checkpoints.len();
    let summary = key_values([
        ("VERIFIED", verified.subject.entity.clone()),
        ("number", verified.subject.number.clone()),
        ("complete as of", verified.exported_at.to_string()),
        ("signed by", verified.signers.iter().cloned().collect::<Vec<_>>().join(", ")),
        ("deposited", deposited.map(|held| format!("{held} of {all} checkpoints")).unwrap_or_default()),
    ]);
    let rows = table(["INDEX", "TIME", "BY", "WHAT"], history.entries.iter().map(lines));
    format!("{summary}\n\n{rows}\n\n{}", table(["CHECKPOINT", "SIGNED", "SHA-256", "NOTE"], checkpoints))
}

async fn checkpoints_after(session: &Session, after: u64) -> Result<Vec<Signed>, Failure> {
    let response = session.call(ListCheckpointsRequest { read: session.read(), after }).await?;
    let signed = |checkpoint: SignedCheckpoint| Signed {
        text: checkpoint.text,
        signature: Base64(checkpoint.signature.to_vec()),
        certificates: checkpoint.certificates.iter().map(|der| Base64(der.to_vec())).collect(),
        gost: (!checkpoint.gost.is_empty()).then(|| Base64(checkpoint.gost.to_vec())),
    };
    Ok(response.checkpoints.into_iter().map(signed).collect())
}

pub async fn deposit(session: &Session, directory: &Path) -> Result<(), Failure> {
    if !directory.exists() {
        // A missing parent may be a medium that is not mounted, and a new deposit there would check nothing.
        std::fs::create_dir(directory).map_err(|source| {
            let is_orphan = source.kind() == std::io::ErrorKind::NotFound;
            let path = directory.parent().filter(|_| is_orphan).unwrap_or(directory);
            Error::Io { path: path.to_owned(), source }
        })?;
        eprintln!("oknoctl: {} is a new deposit, so no earlier checkpoint is compared", directory.display());
    }
    let mut deposit = Deposit::open(directory)?;
    // Go back to a checkpoint that both sides have. A restore gives up the newest ones.
    let (mut after, mut step) = (deposit.newest().saturating_sub(1), 1_u64);
    let mut page = checkpoints_after(session, after).await?;
    while after > 0 && !page.first().map_or(Ok(false), |first| deposit.holds(first))? {
        (after, step) = (after.saturating_sub(step), step.saturating_mul(2));
        page = checkpoints_after(session, after).await?;
    }
    let anchors = anchors(&session.client.settings().tls.ca)?;
    let (mut added, mut restored_after) = (0, Vec::new());
    while !page.is_empty() {
        for signed in &page {
            let checkpoint: Checkpoint = signed.read()?;
            after += 1;
            if checkpoint.number != after {
                return Err(Error::Changed(format!("the node did not send checkpoint {after}")).into());
            }
            if deposit.add(signed, &anchors)? {
                added += 1;
                restored_after.extend(checkpoint.restored_after);
            }
        }
        page = checkpoints_after(session, after).await?;
    }
    if after < deposit.newest() {
        let held = deposit.newest();
        let detail =
            format!("the deposit has checkpoint {held}, and the cluster has only {after}: it lost the rest");
        return Err(Error::Changed(detail).into());
    }
    output::line(&match session.format {
        Format::Json => {
            json!({"added": added, "newest": after, "restored_after": restored_after}).to_string()
        }
        Format::Table => {
            let restores =
                restored_after.iter().map(|index| format!("\nthe cluster was restored after row {index}"));
            format!(
                "checkpoints added: {added}; the newest is number {after}{}",
                restores.collect::<String>()
            )
        }
    });
    Ok(())
}
