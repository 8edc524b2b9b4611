//! `oknoctl file`: uploads and downloads files, and reports the status of each node's replicas.

use crate::cli::{
    Failure, Session,
    output::{self, key_values, table},
};
use clap::Subcommand;
use digest_io::IoWrapper;
use okno_client::{CallOptions, v1};
use sha2::{Digest as _, Sha256};
use std::{
    fs::{File, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

#[derive(Debug, Subcommand)]
pub enum FileCommand {
    /// Upload a file; repeating the command resumes an interrupted upload
    Put {
        file: PathBuf,
        /// Office whose officers may read the file; portals and connectors omit it
        #[arg(long, default_value = "")]
        office: String,
    },
    /// Download a file to a new path and verify it against its id
    Get {
        /// Id of the file (its SHA-256)
        id: String,
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// For an authority's staff: number or id of the case whose set has the file
        #[arg(long)]
        case: Option<String>,
    },
    /// Render a page of a scan to a new JPEG file
    Picture {
        /// Id of the file (its SHA-256)
        id: String,
        /// Page number, starting at 1
        #[arg(long, default_value_t = 1)]
        page: u32,
        /// Clockwise rotation in degrees: 0, 90, 180 or 270
        #[arg(long, default_value_t = 0)]
        turn: u32,
        /// Make the longer side 240 pixels instead of 1,754
        #[arg(long)]
        small: bool,
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Show a file's type and size, and how long it is retained
    Show {
        /// Id of the file (its SHA-256)
        id: String,
    },
    /// Show how many files each node is missing; exit code 1 if a node's file store is unavailable or a file
    /// is lost
    Status,
}

pub fn path_error(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::Usage(format!("{}: {error}", path.display()))
}

/// Uploads the file at `path`, using its file name as the upload's name.
pub async fn upload(session: &Session, office: &str, path: &Path) -> Result<v1::FileRef, Failure> {
    let (mut file, mut hash) = (File::open(path).map_err(path_error(path))?, IoWrapper(Sha256::new()));
    if !file.metadata().map_err(path_error(path))?.is_file() {
        return Err(Failure::Usage(format!("{}: expected a plain file", path.display())));
    }
    let size = io::copy(&mut file, &mut hash).map_err(path_error(path))?;
    let (id, name) = (hex::encode(hash.0.finalize()), path.file_name().unwrap_or_default().to_string_lossy());
    let upload = v1::Upload { id: id.clone(), office: office.into(), size, name: name.into() };
    Ok(session.client.upload_from(upload, &id, file, |_| {}).await?)
}

fn describe(file: &v1::FileRef) -> Vec<(&'static str, String)> {
    vec![
        ("id", file.id.clone()),
        ("type", file.media_type.clone()),
        ("bytes", file.size.to_string()),
        ("pages", file.pages.to_string()),
    ]
}

pub async fn run(session: &Session, command: FileCommand) -> Result<(), Failure> {
    match command {
        FileCommand::Put { file, office } => {
            let file = upload(session, &office, &file).await?;
            output::print(session.format, &file, |file| key_values(describe(file)));
        }
        FileCommand::Get { id, out, case } => {
            let case_id = match case {
                Some(case) => crate::cli::casework::authority::case_id(session, case).await?,
                None => String::new(),
            };
            let request =
                v1::GetFileContentRequest { id, case_id, read: session.read(), ..Default::default() };
            let content = session.client.file_content(request).await?;
            let file = content.file().clone();
            // Make the file readable by its owner only, because it contains personal data.
            let to = OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&out)
                .map_err(path_error(&out))?;
            save(content, to, &out).await.inspect_err(|_| drop(std::fs::remove_file(&out)))?;
            output::print(session.format, &file, |file| format!("{}: {} bytes", out.display(), file.size));
        }
        FileCommand::Picture { id, page, turn, small, out } => {
            let request = v1::GetPictureRequest {
                read: session.read(),
                file: id,
                page,
                turn,
                full: !small,
                ..Default::default()
            };
            let mut response = session.call(request).await?;
            let jpeg = std::mem::take(&mut response.jpeg);
            let to = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&out);
            to.and_then(|mut to| to.write_all(&jpeg)).map_err(path_error(&out))?;
            output::print(session.format, &response, |_| format!("{}: {} bytes", out.display(), jpeg.len()));
        }
        FileCommand::Show { id } => {
            let response =
                session.call(v1::GetFileRequest { id, read: session.read(), ..Default::default() }).await?;
            output::print(session.format, &response, |response| {
                let mut rows = response.file.as_ref().map(describe).unwrap_or_default();
                let kept = match &response.goes_at {
                    Some(at) => format!("until {}, unless something names it", output::timestamp(Some(at))),
                    None => "while something names it".to_owned(),
                };
                rows.push(("kept", kept));
                key_values(rows)
            });
        }
        FileCommand::Status => return status(session).await,
    }
    Ok(())
}

pub async fn save(mut content: okno_client::FileContent, mut to: File, path: &Path) -> Result<(), Failure> {
    let mut hash = Sha256::new();
    while let Some(piece) = content.next().await? {
        hash.update(&piece.data);
        to.write_all(&piece.data).map_err(path_error(path))?;
    }
    if hex::encode(hash.finalize()) != content.file().id {
        return Err(Failure::Broken("the bytes are not those of their SHA-256".to_owned()));
    }
    to.sync_all().map_err(path_error(path))
}

async fn status(session: &Session) -> Result<(), Failure> {
    let endpoints =
        (0..session.client.endpoints().len()).filter(|at| session.endpoint().is_none_or(|one| one == *at));
    let answers = endpoints.map(|endpoint| async move {
        let options = CallOptions { endpoint: Some(endpoint), once: true, ..CallOptions::default() };
        (endpoint, session.client.call_with(v1::GetFilesStatusRequest {}, options).await)
    });
    let (mut nodes, mut problems, mut last_error) = (Vec::new(), Vec::new(), None);
    for (endpoint, answer) in futures::future::join_all(answers).await {
        match answer {
            Ok(answer) => nodes.push(answer.response),
            Err(error) => {
                problems.push(format!(
                    "{}: {error}",
                    session.client.endpoints().nth(endpoint).unwrap_or_default()
                ));
                last_error = Some(error);
            }
        }
    }
    if let Some(error) = last_error.filter(|_| nodes.is_empty()) {
        return Err(error.into());
    }
    for node in &nodes {
        output::print_line(session.format, node, |_| None);
        if !node.closed.is_empty() {
            problems.push(format!("node {} keeps no files: {}", node.served_by, node.closed));
        }
        if !node.bucket_problem.is_empty() {
            problems.push(format!("node {}: {}", node.served_by, node.bucket_problem));
        }
        for missing in &node.missing_on_host {
            eprintln!("oknoctl: node {}: {missing}", node.served_by);
        }
        problems.extend(
            node.lost_ids.iter().map(|id| format!("node {} finds no sound copy of {id}", node.served_by)),
        );
    }
    if session.format == output::Format::Table {
        let rows = nodes.iter().map(|node| {
            let [id, files, lacking, lost, fetched, damaged] =
                [node.served_by, node.files, node.lacking, node.lost, node.fetched, node.damaged]
                    .map(|n| n.to_string());
            // A node has a count of files as soon as its sample is checked.
            let partly = if node.files > 0 { "sampled" } else { "not yet" };
            let (compared, lacking, lost) =
                if node.compared { ("yes", lacking, lost) } else { (partly, "?".into(), "?".into()) };
            [id, compared.into(), files, (node.bytes >> 20).to_string(), lacking, lost, fetched, damaged]
        });
        output::line(&table(
            ["node", "compared", "files", "MiB", "lacking", "lost", "fetched", "damaged"],
            rows,
        ));
        for node in nodes.iter().filter(|node| node.in_bucket > 0) {
            let (id, count, cached) = (node.served_by, node.in_bucket, node.cache_bytes >> 20);
            output::line(&format!(
                "node {id} counts {count} files in the bucket, and caches {cached} MiB of them"
            ));
        }
    }
    if problems.is_empty() { Ok(()) } else { Err(Failure::Broken(problems.join("\n"))) }
}
