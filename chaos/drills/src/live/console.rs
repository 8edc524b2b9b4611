//! The operator's terminal during live drills: progress lines and signals.
//!
//! Neither a closed nor a blocked terminal may delay the undoing of a fault, so another thread prints the lines.

use crate::cleanup;
use std::future::Future;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

/// The maximum number of lines that wait for the terminal. Further lines are dropped.
const LINES_MAX: usize = 1_024;
/// The interval between progress lines during a wait.
const PROGRESS_EVERY: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(100);

pub struct Console {
    lines: Option<SyncSender<String>>,
    printer: Option<JoinHandle<()>>,
    /// The number of signals received.
    signals: watch::Receiver<u32>,
    _counter: watch::Sender<u32>,
}

impl Console {
    /// Takes over the signals that would end or suspend the program. Call it within a tokio runtime.
    pub fn start() -> std::io::Result<Self> {
        let (counter, signals) = watch::channel(0);
        let mut numbers = vec![libc::SIGINT, libc::SIGTERM, libc::SIGQUIT, libc::SIGTSTP];
        if !under_nohup() {
            numbers.push(libc::SIGHUP);
        }
        for number in numbers {
            let (mut received, counter) = (signal(SignalKind::from_raw(number))?, counter.clone());
            tokio::spawn(async move {
                while received.recv().await.is_some() {
                    counter.send_modify(|count: &mut u32| *count = count.saturating_add(1));
                }
            });
        }
        let (lines, queue) = sync_channel::<String>(LINES_MAX);
        let print = move || queue.into_iter().for_each(|line| cleanup::say(&line));
        let printer = std::thread::Builder::new().name("console".into()).spawn(print)?;
        Ok(Self { lines: Some(lines), printer: Some(printer), signals, _counter: counter })
    }

    pub fn say(&self, line: String) {
        if let Some(lines) = &self.lines {
            // The report has everything that a dropped line says.
            let _ = lines.try_send(line);
        }
    }

    pub fn interrupted(&self) -> bool {
        *self.signals.borrow() > 0
    }

    /// Awaits `work` and shows progress. Returns `None` once the program has received `signals` signals.
    pub(super) async fn during<T>(
        &self,
        what: &str,
        signals: u32,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let (began, mut received) = (Instant::now(), self.signals.clone());
        tokio::pin!(work);
        loop {
            tokio::select! {
                biased;
                _ = received.wait_for(|count| *count >= signals) => return None,
                done = &mut work => return Some(done),
                () = tokio::time::sleep(PROGRESS_EVERY) => {
                    self.say(format!("          {what}: {} s so far", began.elapsed().as_secs()));
                }
            }
        }
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        self.lines = None;
        if let Some(printer) = self.printer.take() {
            // The thread only prints, so its result says nothing.
            let _ = printer.join();
        }
    }
}

/// Polls until `attempt` succeeds. Returns its last error after `within`.
pub(super) async fn poll<T, E>(
    within: Duration,
    mut attempt: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, E> {
    let until = Instant::now() + within;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < until => tokio::time::sleep(POLL).await,
            result => return result,
        }
    }
}

/// Returns true if the program was started with SIGHUP ignored, so that it should outlive its terminal.
fn under_nohup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    mask & (1 << (libc::SIGHUP - 1)) != 0
}
