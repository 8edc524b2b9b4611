//! The console output of `okno dev`, in Russian. Each step is one line, prefixed with the time since the
//! start.

use std::{io::Write, time::Instant};

/// Prints the demo's output. Each line is written whole and flushed, so that another program can follow it.
#[derive(Clone)]
pub struct Terminal {
    begun: Instant,
}

impl Terminal {
    pub fn new() -> Self {
        Self { begun: Instant::now() }
    }

    /// Prints a line without a timestamp, for headings and instructions.
    pub fn plain(&self, text: &str) {
        write_line(text);
    }

    /// Prints a step, prefixed with the elapsed time.
    pub fn step(&self, text: &str) {
        write_line(&format!("{:>7} с  {text}", decimal(self.begun.elapsed().as_secs_f64(), 2)));
    }
}

/// Writes and flushes a line. Errors such as a closed pipe are ignored, because they should not stop the
/// cluster.
fn write_line(text: &str) {
    let mut out = std::io::stdout().lock();
    let _ = writeln!(out, "{text}");
    let _ = out.flush();
}

/// Formats a number with a decimal comma.
pub fn decimal(value: f64, places: usize) -> String {
    format!("{value:.places$}").replace('.', ",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_take_their_russian_forms() {
        let nodes = |count| okno_text::counted(count, ["узел", "узла", "узлов"]);
        assert_eq!(nodes(1), "1 узел");
        assert_eq!(nodes(3), "3 узла");
        assert_eq!(nodes(11), "11 узлов");
        assert_eq!(nodes(14), "14 узлов");
        assert_eq!(nodes(16), "16 узлов");
        assert_eq!(nodes(21), "21 узел");
        assert_eq!(nodes(112), "112 узлов");
    }

    #[test]
    fn decimals_have_a_comma() {
        assert_eq!(decimal(1.25, 2), "1,25");
    }
}
