//! The log's standard error, which never holds up the thread that logs. The kernel's buffer is the queue: a line that does not
//! fit is dropped and counted. No line waits in the process, so none is lost when it ends.

use parking_lot::Mutex;
use std::{
    io::{self, Write},
    os::fd::AsRawFd,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant},
};

/// A burst may wait this long for the reader, once in each interval.
const WAIT_MS: i32 = 20;
const WAIT_INTERVAL: Duration = Duration::from_millis(500);

pub struct LogOutput<W> {
    state: Mutex<State<W>>,
    dropped: AtomicU64,
}

struct State<W> {
    sink: W,
    waited: Option<Instant>,
    /// True if the last line was written in part.
    is_cut: bool,
}

impl<W: Write + AsRawFd> LogOutput<W> {
    pub const fn new(sink: W) -> Self {
        Self { state: Mutex::new(State { sink, waited: None, is_cut: false }), dropped: AtomicU64::new(0) }
    }

    pub fn is_full(&self) -> bool {
        !self.state.lock().has_room(0)
    }

    pub fn dropped(&self) -> u64 {
        self.dropped.load(Relaxed)
    }
}

impl<W: Write + AsRawFd> State<W> {
    #[allow(unsafe_code)]
    fn has_room(&self, wait_ms: i32) -> bool {
        let mut sink = libc::pollfd { fd: self.sink.as_raw_fd(), events: libc::POLLOUT, revents: 0 };
        // SAFETY: the pointer is to one valid structure, which outlives the call.
        unsafe { libc::poll(&raw mut sink, 1, wait_ms) == 1 }
    }

    fn put(&mut self, piece: &[u8]) -> io::Result<()> {
        if !self.has_room(0) {
            if self.waited.is_some_and(|at| at.elapsed() < WAIT_INTERVAL) {
                return Err(io::ErrorKind::WouldBlock.into());
            }
            self.waited = Some(Instant::now());
            if !self.has_room(WAIT_MS) {
                return Err(io::ErrorKind::WouldBlock.into());
            }
        }
        self.is_cut = !piece.ends_with(b"\n");
        self.sink.write_all(piece)
    }
}

impl<W: Write + AsRawFd> Write for &LogOutput<W> {
    /// The formatter passes one whole line.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.state.lock();
        // A pipe that has room takes `PIPE_BUF` bytes without blocking.
        let mut pieces = state.is_cut.then_some(&b"\n"[..]).into_iter().chain(line.chunks(libc::PIPE_BUF));
        if pieces.try_for_each(|piece| state.put(piece)).is_err() {
            self.dropped.fetch_add(1, Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    fn stall(mut reader: impl Read, sink: impl Write + AsRawFd) {
        let (output, line) = (LogOutput::new(sink), "x".repeat(9_999) + "\n");
        (0..500).for_each(|_| (&output).write_all(line.as_bytes()).expect("taken"));
        let mut read = vec![0; 500 * line.len()];
        let length = reader.read(&mut read).expect("read");
        assert_eq!(length / line.len() + output.dropped() as usize, 500);
        (&output).write_all(b"again\n").expect("taken");
        let length = length + reader.read(&mut read[length..]).expect("read");
        assert!(read[..length].ends_with(b"x\nagain\n") && output.dropped() > 0);
    }

    #[test]
    fn a_stalled_reader_of_a_pipe_or_a_socket_costs_only_lines() {
        let (reader, sink) = io::pipe().expect("a pipe");
        stall(reader, sink);
        let (reader, sink) = std::os::unix::net::UnixStream::pair().expect("sockets");
        stall(reader, sink);
    }
}
