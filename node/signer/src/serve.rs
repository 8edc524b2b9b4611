//! The Unix socket server: one thread per connection, and one that reloads changed files.

use std::fs::Permissions;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use okno_signing::contract::{Answer, MAX_CONTENT, MAX_LINE, Request};
use okno_signing::{Reason, Refusal};

use crate::backend::{Backend, Success};
use crate::settings::{Settings, files};

const MAX_CONNECTIONS: usize = 128;
/// Read and write timeout, after which an idle or stalled connection is closed.
const IO_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_EVERY: Duration = Duration::from_secs(1);
const REPEAT_WARNINGS: Duration = Duration::from_secs(3600);

type Current = RwLock<Arc<Backend>>;

/// Serves until the process is terminated. It has no state to save, so any signal is safe.
pub fn serve(settings: Settings) -> Result<()> {
    let seen = stamps(&settings);
    let current = Arc::new(RwLock::new(Arc::new(Backend::load(&settings)?)));
    let listener = listen(&settings.socket)?;
    tracing::info!(socket = %settings.socket.display(), keys = settings.keys.len(), "the signer is ready");
    let watched = Arc::clone(&current);
    std::thread::spawn(move || watch(&settings, &watched, seen));
    let open = Arc::new(());
    loop {
        let stream = match listener.accept() {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "cannot take a connection");
                std::thread::sleep(POLL_EVERY);
                continue;
            }
        };
        if Arc::strong_count(&open) > MAX_CONNECTIONS {
            let _ = reply(
                &stream,
                Err(Refusal::new(Reason::Busy, format!("more than {MAX_CONNECTIONS} connections"))),
            );
            continue;
        }
        let (current, place) = (Arc::clone(&current), Arc::clone(&open));
        let started = std::thread::Builder::new().spawn(move || {
            if let Err(error) = serve_connection(&stream, &current) {
                tracing::debug!(%error, "a connection ended");
            }
            drop(place);
        });
        if let Err(error) = started {
            tracing::warn!(%error, "cannot serve a connection");
        }
    }
}

fn listen(socket: &Path) -> Result<UnixListener> {
    let path = socket.display();
    if let Ok(found) = std::fs::symlink_metadata(socket) {
        ensure!(found.file_type().is_socket(), "{path} exists and is no socket");
        ensure!(UnixStream::connect(socket).is_err(), "another signer listens at {path}");
        std::fs::remove_file(socket).with_context(|| format!("cannot remove the old socket {path}"))?;
    }
    let listener = UnixListener::bind(socket).with_context(|| {
        format!("cannot listen at {path} (its folder must exist, and the path have at most 107 bytes)")
    })?;
    std::fs::set_permissions(socket, Permissions::from_mode(0o660))?;
    Ok(listener)
}

fn serve_connection(stream: &UnixStream, current: &Current) -> io::Result<()> {
    stream.set_read_timeout(Some(IO_TIMEOUT))?;
    stream.set_write_timeout(Some(IO_TIMEOUT))?;
    let mut reader = BufReader::with_capacity(64 << 10, stream);
    loop {
        let mut line = Vec::new();
        if (&mut reader).take(MAX_LINE as u64).read_until(b'\n', &mut line)? == 0 {
            return Ok(());
        }
        // After these refusals the start of the next call is unknown, so the connection is closed.
        if line.len() == MAX_LINE && line.last() != Some(&b'\n') {
            return reply(
                stream,
                Err(Refusal::new(Reason::TooLarge, format!("a line of more than {MAX_LINE} bytes"))),
            );
        }
        let request: Request = match serde_json::from_slice(&line) {
            Ok(request) => request,
            Err(error) => {
                return reply(
                    stream,
                    Err(Refusal::new(
                        Reason::BadRequest,
                        error.to_string().chars().take(300).collect::<String>(),
                    )),
                );
            }
        };
        if request.length > MAX_CONTENT {
            return reply(
                stream,
                Err(Refusal::new(Reason::TooLarge, format!("content of more than {MAX_CONTENT} bytes"))),
            );
        }
        let mut content = (&mut reader).take(request.length);
        let answer = backend(current).answer(&request.call, &mut content);
        io::copy(&mut content, &mut io::sink())?;
        if content.limit() > 0 {
            // Never return a signature over truncated content.
            return reply(
                stream,
                Err(Refusal::new(Reason::BadRequest, "the content ended before its stated length")),
            );
        }
        reply(stream, answer)?;
    }
}

fn reply(mut stream: &UnixStream, answer: Result<Success, Refusal>) -> io::Result<()> {
    if let Err(refusal) = &answer {
        tracing::info!(reason = %refusal.reason, "refused");
    }
    let mut line = serde_json::to_vec(&answer.map_or_else(Answer::Refused, Answer::Ok))?;
    line.push(b'\n');
    stream.write_all(&line)
}

fn backend(current: &Current) -> Arc<Backend> {
    Arc::clone(&current.read().unwrap_or_else(PoisonError::into_inner))
}

type Stamps = Vec<(PathBuf, Option<(u64, u64, i64, i64)>)>;

fn stamps(settings: &Settings) -> Stamps {
    let keys = settings.keys.values().flat_map(|files| [files.key.clone(), files.certificate.clone()]);
    let all = files(&settings.trusted).into_iter().chain(settings.list_files()).flatten().chain(keys);
    all.map(|path| {
        (
            path.clone(),
            std::fs::metadata(path)
                .ok()
                .map(|file| (file.ino(), file.len(), file.ctime(), file.ctime_nsec())),
        )
    })
    .collect()
}

fn watch(settings: &Settings, current: &Current, mut seen: Stamps) {
    let mut warned: Option<Instant> = None;
    loop {
        if warned.is_none_or(|at| at.elapsed() > REPEAT_WARNINGS) {
            backend(current).problems().iter().for_each(|problem| tracing::warn!("{}", problem.text));
            warned = Some(Instant::now());
        }
        std::thread::sleep(POLL_EVERY);
        let now = stamps(settings);
        if now == seen {
            continue;
        }
        seen = now;
        match Backend::load(settings) {
            Ok(means) => {
                *current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(means);
                tracing::info!("keys, authorities and revocation lists were read anew");
                warned = None;
            }
            Err(error) => {
                tracing::error!("changed files are not taken, what was read before stays: {error:#}");
                backend(current).note_rejected_files(format!("{error:#}"));
            }
        }
    }
}
