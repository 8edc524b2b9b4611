//! A progress bar for long operations. It is hidden if standard error is not a terminal or the output format
//! is JSON.

use super::output::Format;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use okno_ops::backup::{Observer, Phase};
use std::{
    io::IsTerminal,
    sync::{Mutex, PoisonError},
};

/// The name of the phase whose progress is counted in files.
pub const FILES: &str = "files";
/// The name of the phase whose progress is counted in the rows of a table.
pub const ROWS: &str = "rows";

pub struct Bar {
    bar: ProgressBar,
    phase: Mutex<String>,
}

impl Bar {
    pub fn new(format: Format) -> Self {
        let bar = ProgressBar::no_length();
        let visible = format == Format::Table && std::io::stderr().is_terminal();
        bar.set_draw_target(if visible {
            ProgressDrawTarget::stderr()
        } else {
            ProgressDrawTarget::hidden()
        });
        Self { bar, phase: Mutex::default() }
    }

    pub fn show(&self, phase: &str, done: u64, total: u64) {
        let mut current = self.phase.lock().unwrap_or_else(PoisonError::into_inner);
        if *current != phase {
            phase.clone_into(&mut current);
            let entries = phase == Phase::Chain.name() || phase == Phase::Replay.name();
            let template = match (total, entries) {
                (0, _) => "{msg:8} {spinner} {elapsed}",
                _ if phase == FILES || phase == ROWS => "{msg:8} {wide_bar} {human_pos}/{human_len}  {eta}",
                (_, true) => "{msg:8} {wide_bar} {human_pos}/{human_len} entries  {eta}",
                (_, false) => "{msg:8} {wide_bar} {bytes}/{total_bytes}  {bytes_per_sec}  {eta}",
            };
            self.bar
                .set_style(ProgressStyle::with_template(template).expect("a constant that is well formed"));
            self.bar.set_message(phase.to_owned());
            self.bar.reset();
        }
        if total > 0 {
            self.bar.set_length(total);
        }
        self.bar.set_position(done);
    }

    pub fn end(&self) {
        self.bar.finish_and_clear();
    }
}

impl Observer for Bar {
    fn progress(&self, phase: Phase, done: u64, total: u64) {
        self.show(phase.name(), done, total);
    }
}
