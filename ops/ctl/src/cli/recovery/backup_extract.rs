//! `oknoctl backup extract`: gives back the programs, settings and modules in a backup (R-R6).

use super::backup::{TargetArgs, identities, newest};
use crate::cli::{
    Failure,
    output::{self, Format},
    progress::Bar,
};
use clap::Args;
use okno_ops::backup::software::extract::extract;
use serde_json::json;
use std::path::PathBuf;

/// The secrets that no node has, or that a backup never lists.
const ELSEWHERE: &str = "no backup holds the key of the backups, the certificate authorities' folder, or the files of hosts that \
                         are not nodes";

#[derive(Debug, Args)]
pub struct ExtractArgs {
    #[command(flatten)]
    place: TargetArgs,
    /// Id of the backup; defaults to the newest
    id: Option<String>,
    /// File with the secret key of an encrypted backup (as age-keygen writes it); may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    /// Directory to write to; it must be absent or empty
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
}

pub fn run(args: &ExtractArgs, format: Format) -> Result<(), Failure> {
    let folder = args.place.folder()?;
    let id = args.id.clone().map_or_else(|| newest(&folder), Ok)?;
    let identities = identities(&args.secret)?;
    let bar = Bar::new(format);
    let extracted = extract(&folder, &id, &identities, &args.to, &bar);
    bar.end();
    let extracted = extracted?;
    if format == Format::Json {
        let files: Vec<_> = extracted.files.iter().map(|path| path.to_string_lossy()).collect();
        let found =
            json!({"backup": id, "files": files, "bytes": extracted.bytes, "left_out": extracted.left_out});
        output::line(&found.to_string());
        return Ok(());
    }
    output::line(&format!(
        "{} files of backup {id}, {} bytes, are in {}:\n  programs/  Okno's programs\n  okno.toml  the effective settings of the \
         node that took the backup\n  files/     the other files, under their original paths",
        extracted.files.len(),
        extracted.bytes,
        args.to.display()
    ));
    match extracted.left_out {
        None => output::line(
            "an earlier release took this backup: it has only okno, oknoctl, the settings and, in other/, backup.more_files",
        ),
        Some(lines) if lines.is_empty() => {}
        Some(lines) => output::line(&format!("NOT in the backup:\n  {}", lines.join("\n  "))),
    }
    output::line(ELSEWHERE);
    Ok(())
}
