//! Signs through another program. It reads the digest and writes the signature, unless its arguments ask for files.

use crate::gost::{self, failure};
use anyhow::{Context as _, Result, bail, ensure};
use okno_signing::{Algorithm, Refusal};
use std::{
    collections::BTreeMap,
    fs::File,
    io::Read,
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::Path,
    process::Command,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// In an argument, these stand for the paths of the content and of the signature.
const CONTENT: &str = "{content}";
const SIGNATURE: &str = "{signature}";
const OUTPUT_BYTES_MAX: u64 = 64 << 10;

/// Whether each command's first run has succeeded. It outlives a reload of the files.
static FIRST_RUNS: Mutex<BTreeMap<Vec<String>, bool>> = Mutex::new(BTreeMap::new());

/// Returns the content's digest, and the command's unverified signature.
pub(crate) fn sign(
    line: &[String],
    algorithm: Algorithm,
    content: &mut dyn Read,
) -> Result<(Vec<u8>, Result<Vec<u8>>), Refusal> {
    let folder = tempfile::Builder::new()
        .permissions(std::fs::Permissions::from_mode(0o700))
        .tempdir()
        .map_err(failure)?;
    let digest = if names(line, CONTENT) {
        let path = folder.path().join("content");
        File::create(&path).and_then(|mut file| std::io::copy(content, &mut file)).map_err(failure)?;
        gost::digest(algorithm, &mut File::open(path).map_err(failure)?)?
    } else {
        gost::digest(algorithm, content)?
    };
    std::fs::write(folder.path().join("digest"), &digest).map_err(failure)?;
    Ok((digest, run_unless_rejected(line, folder.path())))
}

fn names(line: &[String], placeholder: &str) -> bool {
    line.iter().any(|argument| argument.contains(placeholder))
}

/// A command that fails at its first run may have a wrong PIN, and is not run again.
fn run_unless_rejected(line: &[String], folder: &Path) -> Result<Vec<u8>> {
    let mut first_runs = FIRST_RUNS.lock().unwrap_or_else(PoisonError::into_inner);
    match first_runs.get(line) {
        Some(false) => bail!("its command has failed at the start: correct it and restart the signer"),
        Some(true) => {
            drop(first_runs);
            run(line, folder)
        }
        None => {
            let made = run(line, folder);
            first_runs.insert(line.to_vec(), made.is_ok());
            made
        }
    }
}

fn run(line: &[String], folder: &Path) -> Result<Vec<u8>> {
    let (program, arguments) = line.split_first().context("`command` is empty")?;
    let path = |name: &str| folder.join(name).display().to_string();
    let mut child = Command::new(program)
        .args(
            arguments
                .iter()
                .map(|one| one.replace(CONTENT, &path("content")).replace(SIGNATURE, &path("signature"))),
        )
        // The signer has set this for itself.
        .env_remove("OPENSSL_CONF")
        .process_group(0)
        // A tool that asks for a PIN must not take the digest for one.
        .stdin(if names(line, CONTENT) {
            std::process::Stdio::null()
        } else {
            File::open(path("digest"))?.into()
        })
        // A pipe would stay open for as long as any process that the program has started.
        .stdout(File::create(path("output"))?)
        .spawn()
        .with_context(|| format!("cannot start {program}"))?;
    let began = Instant::now();
    while child.try_wait()?.is_none() {
        if began.elapsed() > TIMEOUT {
            kill_group(child.id().try_into()?);
            child.wait()?;
            bail!("{program} has not ended within {TIMEOUT:?}");
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    let (status, mut made) = (child.wait()?, Vec::new());
    ensure!(status.success(), "{program} has ended with {status}");
    let file = File::open(path(if names(line, SIGNATURE) { "signature" } else { "output" }));
    file.with_context(|| format!("{program} has written no signature"))?
        .take(OUTPUT_BYTES_MAX)
        .read_to_end(&mut made)?;
    Ok(made)
}

#[allow(unsafe_code)]
fn kill_group(group: libc::pid_t) {
    // SAFETY: the call has no pointers, and the group's leader has not been waited for.
    unsafe { libc::killpg(group, libc::SIGKILL) };
}
