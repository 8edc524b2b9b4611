//! `oknoctl restore-files`: the second phase of a restore, which runs while the cluster is serving (R-R7).
//!
//! It asks one node which files it is missing and uploads them from the backup target, newest first. The
//! other members then fetch them from that node.

use super::{backup::identities, bucket::BucketArgs};
use crate::cli::{
    Failure, Session,
    output::{self, Format},
    progress::Bar,
};
use clap::Args;
use okno_client::{
    CallOptions, Client,
    v1::{ListMissingFilesRequest, MissingFile, ReturnFileRequest},
};
use okno_ops::backup::{crypt::Identities, files, target::Folder};
use okno_storage::files::Id;
use serde_json::json;
use sha2::{Digest, Sha256};
use std::{
    io::Read,
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};
use tokio::{runtime::Handle, task::JoinSet};

/// The number of concurrent uploads. It is enough to overlap decryption, sending and the node's fsyncs, while
/// leaving most of the node's capacity to the offices.
const CONCURRENCY: usize = 4;
/// The maximum number of bytes per upload call. A node may set a lower limit.
const PIECE_MAX: u64 = 512 * 1024;

/// Uploads the scans, signatures and printed forms that a running cluster is missing from a backup target,
/// newest first.
///
/// Run it after `oknoctl restore` or `oknoctl recover`. The offices can work in the meantime. If it is
/// interrupted, run it again to resume. The exit code is 1 if a file is missing or damaged on the target; all
/// other files are still restored.
#[derive(Debug, Args)]
pub struct RestoreFilesArgs {
    /// Directory or bucket URL of the backup target; the files of all clusters on it are searched
    #[arg(long, value_name = "DIR|URL")]
    from: PathBuf,
    /// File with the secret key of an encrypted backup (as age-keygen writes it); may be repeated
    #[arg(long = "identity", value_name = "FILE")]
    secret: Vec<PathBuf>,
    #[command(flatten)]
    bucket: BucketArgs,
}

/// The files that one node is missing.
struct Missing {
    node: u64,
    endpoint: Option<usize>,
    referenced: u64,
    piece: u64,
    /// The missing files, newest first.
    files: Vec<MissingFile>,
}

async fn missing(session: &Session) -> Result<Missing, Failure> {
    let mut all =
        Missing { node: 0, endpoint: session.endpoint(), referenced: 0, piece: 0, files: Vec::new() };
    let mut after = String::new();
    loop {
        let options = CallOptions { endpoint: all.endpoint, ..CallOptions::default() };
        let answer = session.client.call_with(ListMissingFilesRequest { after }, options).await?;
        let page = answer.response;
        (all.node, all.endpoint) = (page.served_by, Some(answer.endpoint));
        (all.referenced, all.piece) =
            (all.referenced + page.looked_at, page.piece_bytes_max.clamp(1, PIECE_MAX));
        all.files.extend(page.files);
        after = page.next;
        if after.is_empty() {
            all.files.sort_by_key(|file| std::cmp::Reverse(file.index));
            return Ok(all);
        }
    }
}

/// Implements `oknoctl backup missing-files`: prints the ids of the files that a node is missing.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let Missing { node, referenced, files, .. } = missing(session).await?;
    let ids: Vec<&str> = files.iter().map(|file| file.id.as_str()).collect();
    match session.format {
        Format::Json => {
            output::line(&json!({"node_id": node, "named": referenced, "missing": ids}).to_string())
        }
        Format::Table => {
            ids.iter().for_each(|id| output::line(id));
            output::line(&format!("node {node} lacks {} of {referenced} files", ids.len()));
        }
    }
    Ok(())
}

/// Uploads files from a backup target to one node.
struct Uploader {
    folders: Vec<Folder>,
    identities: Identities,
    client: Client,
    endpoint: Option<usize>,
    piece: u64,
    runtime: Handle,
}

/// The number of bytes uploaded for a file, or the reason why the target cannot supply it.
type UploadResult = Result<u64, String>;

impl Uploader {
    /// Finds the file with the id `name` on the target and uploads it. Blocks the thread.
    ///
    /// The outer error is one that every other file would hit too: a failure of the node, or a missing
    /// decryption key.
    fn upload(&self, name: &str) -> Result<UploadResult, Failure> {
        let mut id: Id = [0; 32];
        hex::decode_to_slice(name, &mut id)
            .map_err(|_| Failure::Broken(format!("{name:?} is no file's id")))?;
        let mut restored = Err("is not on the target".to_owned());
        for folder in &self.folders {
            for path in files::locations(folder, &id)? {
                if restored.is_err() {
                    restored = self.send(folder, &path, &id)?;
                }
            }
        }
        Ok(restored)
    }

    fn send(&self, folder: &Folder, path: &Path, id: &Id) -> Result<UploadResult, Failure> {
        let mut plain = match files::open(folder, path, &self.identities) {
            Err(error @ okno_ops::backup::BackupError::Refused(_)) if self.identities.is_empty() => {
                return Err(error.into());
            }
            Err(error) => return Ok(Err(error.to_string())),
            Ok(plain) => plain,
        };
        let (mut offset, mut hash) = (0, Sha256::new());
        loop {
            let mut data = Vec::new();
            if let Err(error) = plain.by_ref().take(self.piece).read_to_end(&mut data) {
                return Ok(Err(format!("{} cannot be read: {error}", path.display())));
            }
            hash.update(&data);
            let (bytes, last) = (data.len() as u64, (data.len() as u64) < self.piece);
            if last && Id::from(hash.clone().finalize()) != *id {
                return Ok(Err(format!("{} does not match its SHA-256", path.display())));
            }
            let request = ReturnFileRequest { id: hex::encode(id), offset, data: data.into(), last };
            let options = CallOptions { endpoint: self.endpoint, ..CallOptions::default() };
            let answer = self.runtime.block_on(self.client.call_with(request, options))?.response;
            offset += bytes;
            if answer.done || last {
                return Ok(Ok(offset));
            }
        }
    }
}

pub async fn run(session: &Session, args: RestoreFilesArgs) -> Result<(), Failure> {
    let target = args.bucket.open(&args.from)?;
    let folders = target.clusters()?.into_iter().map(|cluster| target.folder(cluster)).collect();
    let identities = identities(&args.secret)?;
    let begun = Instant::now();
    let Missing { node, endpoint, referenced, piece, files } = missing(session).await?;
    let (client, runtime) = (session.client.clone(), Handle::current());
    let uploader = Arc::new(Uploader { folders, identities, client, endpoint, piece, runtime });
    let (bar, total) = (Bar::new(session.format), files.len() as u64);
    let (mut files, mut running) = (files.into_iter(), JoinSet::new());
    let (mut restored, mut bytes, mut left, mut fatal) = (0_u64, 0, Vec::new(), None);
    loop {
        // After a failure, start no new uploads but wait for the running ones, which need this runtime to
        // finish.
        while fatal.is_none()
            && running.len() < CONCURRENCY
            && let Some(MissingFile { id, .. }) = files.next()
        {
            let uploader = Arc::clone(&uploader);
            running.spawn_blocking(move || uploader.upload(&id).map(|restored| (id, restored)));
        }
        let Some(done) = running.join_next().await else { break };
        match done.unwrap_or_else(|error| Err(Failure::Broken(error.to_string()))) {
            Ok((_, Ok(size))) => (restored, bytes) = (restored + 1, bytes + size),
            Ok((id, Err(why))) => left.push((id, why)),
            Err(failure) => fatal = fatal.or(Some(failure)),
        }
        bar.show(crate::cli::progress::FILES, restored + left.len() as u64, total);
    }
    bar.end();
    if let Some(failure) = fatal {
        return Err(failure);
    }
    let seconds = begun.elapsed().as_secs_f64();
    match session.format {
        Format::Json => {
            let left: Vec<_> = left.iter().map(|(id, why)| json!({"id": id, "problem": why})).collect();
            let summary = json!({
                "node_id": node, "named": referenced, "brought": restored, "bytes": bytes, "seconds": seconds, "left": left,
            });
            output::line(&summary.to_string());
        }
        Format::Table => {
            left.iter().for_each(|(id, why)| output::line(&format!("file {id}: {why}")));
            output::line(&format!(
                "node {node} was given {restored} files, {bytes} bytes, in {seconds:.0} s; the other members fetch them from it"
            ));
        }
    }
    match left.len() {
        0 => Ok(()),
        count => Err(Failure::Broken(format!("{count} of {referenced} files could not be brought back"))),
    }
}
