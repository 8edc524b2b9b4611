//! The node's side of scan processing: it runs a bounded number of worker processes, each with a timeout.

use crate::{
    Extras, LaterChange, Others, Page, Recognised, Refusal, SUBCOMMAND, Size,
    blank::{Filled, Inspected, Overlay},
    wire::{Answer, Job, JobRequest, PIECE_BYTES},
};
use serde::{Deserialize, Serialize};
use std::{
    io::{self, BufRead, BufReader, Read, Write},
    os::unix::process::{CommandExt, ExitStatusExt},
    path::PathBuf,
    process::{ChildStdin, ChildStdout, Command, Stdio},
    sync::{
        Arc, Condvar, Mutex, PoisonError,
        mpsc::{self, RecvTimeoutError},
    },
    time::Duration,
};

/// Limit on jobs waiting for a slot, each of which holds a thread. Further jobs fail at once as busy.
const WAITING_MAX: usize = 64;
/// Size limit of the JSON line that starts an answer.
const ANSWER_BYTES_MAX: u64 = 4_096;
/// The exit code of a Rust program that panicked.
const PANICKED: i32 = 101;

/// The resource limits of one job, and the number of concurrent jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// Bytes of address space beyond the program itself; each decoder gets the same again.
    pub memory: u64,
    /// CPU time, in whole seconds. The decoders together get the same again.
    pub cpu: Duration,
    /// Wall-clock time from the start of the process. The process has low priority, so exceeding this gives
    /// [`Error::Busy`].
    pub time: Duration,
    /// Maximum bytes of a picture or a composed document.
    pub output: u64,
    /// Maximum pages of a file or a composed document.
    pub pages: u32,
    /// Maximum number of concurrent processes.
    pub at_once: usize,
    /// How long a job waits for a free slot.
    pub wait: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            memory: 1 << 30,
            cpu: Duration::from_secs(30),
            time: Duration::from_secs(120),
            output: 256 << 20,
            pages: 1_000,
            at_once: 2,
            wait: Duration::from_secs(30),
        }
    }
}

/// Why a job has no result.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// No slot was free, or the wall-clock limit expired; the job may be retried.
    #[error("too many files are being read at once")]
    Busy,
    /// The host, the source or the sink failed; this implies nothing about the file.
    #[error("the file could not be read: {0}")]
    Io(#[from] io::Error),
}

/// Runs each job in a new process. Clones share the concurrency limit. Every method blocks its thread.
#[derive(Debug, Clone)]
pub struct Worker {
    program: PathBuf,
    limits: Limits,
    slots: Arc<Slots>,
    counted: Vec<u32>,
}

impl Worker {
    /// Creates a worker that runs the current executable, even if an upgrade has since replaced its file.
    pub fn own(limits: Limits) -> Self {
        Self::of("/proc/self/exe", limits)
    }

    /// Creates a worker that runs `program` with the single argument [`SUBCOMMAND`].
    pub fn of(program: impl Into<PathBuf>, limits: Limits) -> Self {
        Self { program: program.into(), limits, slots: Arc::default(), counted: Vec::new() }
    }

    /// Returns a worker for stored files with these recorded page counts, in the order of the job's files. Earlier releases
    /// counted a TIFF's thumbnails as pages, and cases refer to pages by those numbers.
    pub fn for_counts(&self, counted: Vec<u32>) -> Self {
        Self { counted, ..self.clone() }
    }

    /// Reads a whole file and recognises its type by content. The extension of `name` matters only if it promises
    /// a document and the content is none.
    pub fn recognise(&self, name: &str, others: Others, input: impl Read) -> Result<Recognised, Error> {
        match self.run(Job::Recognise { name: name.to_owned(), others }, [Ok(input)], &mut io::sink())? {
            Answer::Recognised(recognised) => Ok(recognised),
            other => Err(io::Error::other(format!("an answer to another question: {other:?}")).into()),
        }
    }

    /// Renders page `number` (from 1) as a JPEG, rotated clockwise by `turn` quarter turns.
    pub fn draw(&self, input: impl Read, number: u32, turn: u8, size: Size) -> Result<Vec<u8>, Error> {
        let mut picture = Vec::new();
        self.run(Job::Draw { number, turn, size }, [Ok(input)], &mut picture)?;
        Ok(picture)
    }

    /// Returns true if page `number` (from 1) has nothing but the dust and shadows that scanning leaves.
    pub fn is_empty(&self, input: impl Read, number: u32) -> Result<bool, Error> {
        let mut answer = Vec::new();
        self.run(Job::IsEmpty { number }, [Ok(input)], &mut answer)?;
        Ok(answer == [1])
    }

    /// Writes `pages` as one PDF; the same pages always give the same bytes. `files` are opened one at a
    /// time. After an error, discard the output.
    pub fn compose<R: Read>(
        &self,
        files: impl ExactSizeIterator<Item = io::Result<R>>,
        pages: &[Page],
        output: &mut impl Write,
    ) -> Result<(), Error> {
        if pages.len() > self.limits.pages as usize {
            return Err(Refusal::TooManyPages { most: self.limits.pages }.into());
        }
        if pages.is_empty() {
            return Err(Refusal::Empty.into());
        }
        self.run(Job::Compose { files: files.len(), pages: pages.to_vec() }, files, output).map(drop)
    }

    /// Returns what a PDF holds besides its pages.
    pub fn extras(&self, input: impl Read) -> Result<Extras, Error> {
        let mut json = Vec::new();
        self.run(Job::Extras, [Ok(input)], &mut json)?;
        Ok(serde_json::from_slice(&json).map_err(io::Error::from)?)
    }

    /// Returns the `ByteRange` of each signature inside a PDF: the offset and length of each signed part. Nothing is verified.
    pub fn signed_ranges(&self, input: impl Read) -> Result<Vec<Vec<i64>>, Error> {
        let mut json = Vec::new();
        self.run(Job::SignedRanges, [Ok(input)], &mut json)?;
        Ok(serde_json::from_slice(&json).map_err(io::Error::from)?)
    }

    /// Compares a PDF's pages with those of its earlier versions, each given by its length in bytes.
    pub fn later_changes(&self, input: impl Read, lengths: Vec<usize>) -> Result<Vec<LaterChange>, Error> {
        let mut json = Vec::new();
        self.run(Job::LaterChanges(lengths), [Ok(input)], &mut json)?;
        Ok(serde_json::from_slice(&json).map_err(io::Error::from)?)
    }

    /// Decodes a built-in sample of each picture format, and returns the formats that this host fails on.
    pub fn undecodable_formats(&self) -> Result<Vec<String>, Error> {
        let mut json = Vec::new();
        self.run::<io::Empty>(Job::CheckDecoders, [], &mut json)?;
        Ok(serde_json::from_slice(&json).map_err(io::Error::from)?)
    }

    /// Checks that a file can serve as an official blank, and returns its pages and fillable fields.
    pub fn inspect_blank(&self, input: impl Read) -> Result<Inspected, Error> {
        let mut json = Vec::new();
        self.run(Job::InspectBlank, [Ok(input)], &mut json)?;
        Ok(serde_json::from_slice(&json).map_err(io::Error::from)?)
    }

    /// Prints values on an official blank. The same input always gives the same bytes.
    pub fn fill_blank(&self, input: impl Read, overlay: Overlay) -> Result<Filled, Error> {
        let mut made = Vec::new();
        self.run(Job::FillBlank(overlay), [Ok(input)], &mut made)?;
        let pdf = made.split_off(made.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1));
        Ok(Filled { pages: serde_json::from_slice(&made).map_err(io::Error::from)?, pdf })
    }

    fn run<R: Read>(
        &self,
        job: Job,
        files: impl IntoIterator<Item = io::Result<R>>,
        output: &mut impl Write,
    ) -> Result<Answer, Error> {
        let _place = self.slots.take(&self.limits).ok_or(Error::Busy)?;
        let mut child = Command::new(&self.program)
            .arg0("okno")
            .arg(SUBCOMMAND)
            // The node's environment may hold secrets.
            .env_clear()
            .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
            .current_dir("/")
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let (group, pipes) = (child.id(), child.stdin.take().zip(child.stdout.take()));
        let (done, clock) = mpsc::channel::<()>();
        let time = self.limits.time;
        let (outcome, late) = std::thread::scope(|scope| {
            let watch = scope.spawn(move || {
                let late = clock.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
                kill_group(group);
                late
            });
            let outcome =
                pipes.ok_or_else(|| Error::from(io::Error::other("no pipes"))).and_then(|(to, from)| {
                    feed(to, &JobRequest { limits: self.limits, counted: self.counted.clone(), job }, files)?;
                    read_answer(from, self.limits.output, output)
                });
            drop(done);
            (outcome, watch.join().unwrap_or(false))
        });
        // Reap the child only now, so that its id cannot be reused before the group is killed.
        let status = child.wait()?;
        match outcome? {
            Some(Answer::Refused(refusal)) => Err(refusal.into()),
            Some(Answer::Failed(why)) => Err(io::Error::other(why).into()),
            Some(answer) => Ok(answer),
            // It timed out within its CPU limit, so the host is busy; the file may be fine.
            None if late => Err(Error::Busy),
            None => Err(match (status.signal(), status.code()) {
                (Some(libc::SIGXCPU), _) => Refusal::TooSlow.into(),
                // Rust aborts when it runs out of memory or stack.
                (Some(libc::SIGABRT), _) => Refusal::TooMuchMemory.into(),
                (Some(libc::SIGSEGV), _) | (_, Some(PANICKED)) => {
                    Refusal::Damaged { is: crate::Content::Unknown }.into()
                }
                _ => io::Error::other(format!("the process that reads files ended with {status}")).into(),
            }),
        }
    }
}

/// Ends the process and the decoder that it may have started.
#[allow(unsafe_code)]
fn kill_group(group: u32) {
    if let Ok(group) = libc::pid_t::try_from(group) {
        // SAFETY: a system call without pointers. The group is that of a child that nobody has waited for yet.
        unsafe { libc::killpg(group, libc::SIGKILL) };
    }
}

/// Sends the job and its files. Only a source's error is returned; if the process stops reading, its answer
/// or exit status is more informative.
fn feed<R: Read>(
    mut to: ChildStdin,
    order: &JobRequest,
    files: impl IntoIterator<Item = io::Result<R>>,
) -> io::Result<()> {
    let mut line = serde_json::to_vec(order)?;
    line.push(b'\n');
    if to.write_all(&line).is_err() {
        return Ok(());
    }
    let mut piece = vec![0; 4 + PIECE_BYTES];
    for file in files {
        let mut file = file?;
        loop {
            let length = match file.read(&mut piece[4..]) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read?,
            };
            piece[..4].copy_from_slice(&(length as u32).to_le_bytes());
            if to.write_all(&piece[..4 + length]).is_err() {
                return Ok(());
            }
            if length == 0 {
                break;
            }
        }
    }
    Ok(())
}

/// Reads the answer and copies its result to `output`. Returns `None` if the process ended before sending all
/// of it.
fn read_answer(from: ChildStdout, most: u64, output: &mut impl Write) -> Result<Option<Answer>, Error> {
    let mut from = BufReader::with_capacity(PIECE_BYTES, from);
    let mut line = Vec::new();
    from.by_ref().take(ANSWER_BYTES_MAX).read_until(b'\n', &mut line)?;
    let Ok(answer) = serde_json::from_slice(&line) else { return Ok(None) };
    match answer {
        Answer::Made(bytes) if bytes > most => Err(Refusal::TooLarge.into()),
        Answer::Made(bytes) => Ok((io::copy(&mut from.take(bytes), output)? == bytes).then_some(answer)),
        answer => Ok(Some(answer)),
    }
}

#[derive(Debug, Default)]
struct Slots {
    /// The numbers of running and of waiting jobs.
    count: Mutex<(usize, usize)>,
    freed: Condvar,
}

struct Slot<'a>(&'a Slots);

impl Slots {
    fn take(&self, limits: &Limits) -> Option<Slot<'_>> {
        let mut count = self.count.lock().unwrap_or_else(PoisonError::into_inner);
        if count.1 >= WAITING_MAX {
            return None;
        }
        count.1 += 1;
        let (mut count, _) = self
            .freed
            .wait_timeout_while(count, limits.wait, |count| count.0 >= limits.at_once)
            .unwrap_or_else(PoisonError::into_inner);
        count.1 -= 1;
        (count.0 < limits.at_once).then(|| {
            count.0 += 1;
            Slot(self)
        })
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.0.count.lock().unwrap_or_else(PoisonError::into_inner).0 -= 1;
        self.0.freed.notify_one();
    }
}
