//! Renders a one-page PDF as a JPEG with poppler's `pdftoppm`, which inherits this process's resource limits.

use super::Fault;
use crate::{Content, Refusal, Size};
use std::{
    io::{self, Write},
    os::unix::process::ExitStatusExt,
    process::{Command, Stdio},
};

pub fn draw(pdf: &[u8], size: Size) -> Result<Vec<u8>, Fault> {
    let side = match size {
        Size::Small => "240",
        Size::Full => "1754",
    };
    let mut child = Command::new("pdftoppm")
        .args([
            "-q",
            "-singlefile",
            "-cropbox",
            "-jpeg",
            "-jpegopt",
            "quality=75,optimize=y",
            "-scale-to",
            side,
            "-",
        ])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| {
            io::Error::other(format!("pdftoppm (package poppler-utils) does not start: {error}"))
        })?;
    // `pdftoppm` reads all input before writing. If it stops reading, its exit status gives the reason.
    if let Some(mut input) = child.stdin.take() {
        let _ = input.write_all(pdf);
    }
    let output = child.wait_with_output()?;
    match output.status.signal() {
        Some(libc::SIGXCPU) => Err(Refusal::TooSlow.into()),
        Some(libc::SIGABRT | libc::SIGKILL) => Err(Refusal::TooMuchMemory.into()),
        _ if output.status.success() && output.stdout.starts_with(b"\xff\xd8") => Ok(output.stdout),
        _ => Err(Refusal::Damaged { is: Content::Pdf }.into()),
    }
}
