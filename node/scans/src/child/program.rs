//! Runs the programs that decode files. They inherit this process's limits and sandbox, and read their input from
//! anonymous memory, because most of them need to seek.

use super::{Fault, limits};
use crate::{Refusal, host::Program};
use std::{
    fs::File,
    io::{self, Read, Seek, Write},
    os::{
        fd::FromRawFd,
        unix::process::{CommandExt, ExitStatusExt},
    },
    process::{Command, Stdio},
};

const ENVIRONMENT: [(&str, &str); 5] = [
    // Each thread and each arena takes address space, and the node runs several workers anyway.
    ("VIPS_CONCURRENCY", "1"),
    ("MALLOC_ARENA_MAX", "1"),
    // vips would otherwise unpack a large picture into a temporary file.
    ("VIPS_DISC_THRESHOLD", "100g"),
    // This disables the loaders that vips's authors do not fuzz, such as ImageMagick and SVG.
    ("VIPS_BLOCK_UNTRUSTED", "1"),
    // The node's unit forbids generated machine code.
    ("VIPS_NOVECTOR", "1"),
];
/// The phrases with which the programs report that they ran out of memory, in lower case.
const OUT_OF_MEMORY: [&str; 5] =
    ["out of memory", "insufficient memory", "failed to allocate", "bad_alloc", "no space for"];

/// A file that exists only in memory and has no name.
pub struct MemoryFile(File);

impl MemoryFile {
    #[allow(unsafe_code)]
    pub fn of(bytes: &[u8]) -> io::Result<Self> {
        // SAFETY: the name is a C string that outlives the call.
        let descriptor = unsafe { libc::memfd_create(c"scan".as_ptr(), libc::MFD_CLOEXEC) };
        if descriptor < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the descriptor is open, and nothing else owns it.
        let mut file = unsafe { File::from_raw_fd(descriptor) };
        limits::while_writing(|| file.write_all(bytes))?;
        Ok(Self(file))
    }

    fn rewound(&self) -> io::Result<File> {
        let mut file = self.0.try_clone()?;
        file.rewind()?;
        Ok(file)
    }
}

/// Where a program's standard output goes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Output {
    Discarded,
    Piped,
    /// A [`MemoryFile`], for a program that seeks in its output.
    Seekable,
}

pub struct Outcome {
    /// The exit code, or `None` after a crash.
    pub code: Option<i32>,
    pub output: Vec<u8>,
    /// The program's standard error, in lower case.
    messages: String,
}

impl Outcome {
    pub fn succeeded(&self) -> bool {
        self.code == Some(0)
    }

    /// Returns true if the program's messages contain one of the phrases, which must be in lower case.
    pub fn mentions(&self, phrases: &[&str]) -> bool {
        phrases.iter().any(|phrase| self.messages.contains(phrase))
    }

    pub fn messages(&self) -> impl Iterator<Item = &str> {
        self.messages.lines()
    }
}

/// Runs a program to its end. Fails only if it is missing or exceeds a limit.
#[allow(unsafe_code)]
pub fn run(program: Program, arguments: &[&str], input: &MemoryFile, to: Output) -> Result<Outcome, Fault> {
    if limits::programs_used_up_cpu() {
        return Err(Refusal::TooSlow.into());
    }
    let file = (to == Output::Seekable).then(|| MemoryFile::of(&[])).transpose()?;
    let mut command = Command::new(program.name);
    command.args(arguments).envs(ENVIRONMENT).stdin(input.rewound()?).stderr(Stdio::piped());
    command.stdout(match &file {
        Some(file) => file.rewound()?.into(),
        None if to == Output::Piped => Stdio::piped(),
        None => Stdio::null(),
    });
    // SAFETY: the closure only makes system calls, and this process has one thread.
    unsafe { command.pre_exec(move || limits::fix_file_size(to == Output::Seekable)) };
    let child = command.spawn().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied => Fault::from(Refusal::MissingProgram {
            program: program.name.into(),
            package: program.package.into(),
        }),
        _ => error.into(),
    })?;
    let ended = child.wait_with_output()?;
    let messages = String::from_utf8_lossy(&ended.stderr).to_ascii_lowercase();
    let mut outcome = Outcome { code: ended.status.code(), output: ended.stdout, messages };
    if let Some(file) = file {
        file.rewound()?.read_to_end(&mut outcome.output)?;
    }
    match ended.status.signal() {
        Some(libc::SIGXCPU) => Err(Refusal::TooSlow.into()),
        Some(libc::SIGABRT | libc::SIGKILL) => Err(Refusal::TooMuchMemory.into()),
        _ if !outcome.succeeded() && outcome.mentions(&OUT_OF_MEMORY) => Err(Refusal::TooMuchMemory.into()),
        _ => Ok(outcome),
    }
}
