//! Copies a connector's output to the node's log, line by line and at the level that each line names.

use tokio::io::{AsyncRead, AsyncReadExt};
use tracing::Level;

/// The maximum logged length of an output line, in bytes. Longer lines are truncated.
const LINE_MAX: usize = 4 * 1024;

/// Logs a connector's output until the pipe closes.
pub async fn log(connector: String, mut from: impl AsyncRead + Unpin) {
    let mut line = Vec::new();
    let mut piece = [0; 4096];
    loop {
        let read = match from.read(&mut piece).await {
            Ok(0) | Err(_) => break,
            Ok(read) => read,
        };
        for byte in &piece[..read] {
            if *byte == b'\n' {
                log_line(&connector, &line);
                line.clear();
            } else if line.len() < LINE_MAX {
                line.push(*byte);
            }
        }
    }
    log_line(&connector, &line);
}

fn log_line(connector: &str, line: &[u8]) {
    match split_level(&String::from_utf8_lossy(line)) {
        (_, "") => {}
        (Level::ERROR, text) => tracing::error!(target: "okno::connector", connector, "{text}"),
        (Level::WARN, text) => tracing::warn!(target: "okno::connector", connector, "{text}"),
        (_, text) => tracing::info!(target: "okno::connector", connector, "{text}"),
    }
}

/// Splits a line into its level and the text after it. The level may follow a date and a time, as the SDK writes them.
/// Any other line is returned whole as information, and so is debug output, which the node's filter would drop.
fn split_level(line: &str) -> (Level, &str) {
    let mut rest = line.trim_start();
    while let Some((word, after)) = rest.split_once(' ') {
        rest = after.trim_start();
        match word.trim_matches(['[', ']', ':']) {
            "ERROR" | "FATAL" | "CRITICAL" => return (Level::ERROR, rest),
            "WARN" | "WARNING" => return (Level::WARN, rest),
            "INFO" => return (Level::INFO, rest),
            time if time.starts_with(|letter: char| letter.is_ascii_digit()) && time.contains([':', '-']) => {
            }
            _ => break,
        }
    }
    (Level::INFO, line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_its_level() {
        for (line, level, text) in [
            ("2026-11-21T09:00:00.1Z  WARN okno_smev: not taken", Level::WARN, "okno_smev: not taken"),
            ("2026-11-21T09:00:00.1Z  INFO okno_smev: ERROR 5", Level::INFO, "okno_smev: ERROR 5"),
            ("2026-11-21 09:00:00,123 [ERROR] сбой", Level::ERROR, "сбой"),
            ("WARNING: slow", Level::WARN, "slow"),
            ("an ERROR was expected", Level::INFO, "an ERROR was expected"),
            ("09:00 DEBUG x", Level::INFO, "09:00 DEBUG x"),
        ] {
            assert_eq!(split_level(line), (level, text));
        }
    }
}
