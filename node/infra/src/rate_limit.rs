//! Log lines that a fault would repeat several times a second, such as those of a client that is turned away
//! and comes again: each is said once a minute, with how often it was held back.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

/// How long a line that was said is held back.
const QUIET: Duration = Duration::from_secs(60);
/// Different lines that are remembered. When there are more, all that are older than [`QUIET`] are forgotten,
/// and if none is, all.
const LINES_MAX: usize = 1_024;

/// Which lines were said lately.
#[derive(Debug, Default)]
pub struct Seldom(Mutex<HashMap<String, Said>>);

#[derive(Debug)]
struct Said {
    at: Instant,
    /// Times it was held back since.
    held: u64,
}

impl Seldom {
    /// How often a line was held back since it was said last, if it is to be said now.
    pub fn due(&self, line: String, now: Instant) -> Option<u64> {
        let mut lines = self.0.lock();
        if let Some(said) = lines.get_mut(&line)
            && now < said.at + QUIET
        {
            said.held += 1;
            return None;
        }
        if lines.len() >= LINES_MAX {
            lines.retain(|_, said| now < said.at + QUIET);
        }
        if lines.len() >= LINES_MAX {
            lines.clear();
        }
        Some(lines.insert(line, Said { at: now, held: 0 }).map_or(0, |before| before.held))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_said_once_a_minute() {
        let (seldom, begin) = (Seldom::default(), Instant::now());
        let due = |line: &str, seconds| seldom.due(line.to_owned(), begin + Duration::from_secs(seconds));
        assert_eq!(due("10.0.0.1 revoked", 0), Some(0));
        assert_eq!(due("10.0.0.1 revoked", 1), None);
        assert_eq!(due("10.0.0.2 revoked", 1), Some(0), "another one is another line");
        assert_eq!(due("10.0.0.1 revoked", 59), None);
        assert_eq!(due("10.0.0.1 revoked", 60), Some(2));
        for line in 0..5 * LINES_MAX {
            assert_eq!(due(&line.to_string(), 61), Some(0));
        }
        assert!(seldom.0.lock().len() <= LINES_MAX);
    }
}
