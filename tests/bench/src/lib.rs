//! Judges the latencies that the program `measure` collects.

use std::time::Duration;

/// Returns the time that `percent` of the times do not exceed, or `None` if there are none.
pub fn percentile(times: &[Duration], percent: usize) -> Option<Duration> {
    let mut sorted = times.to_vec();
    sorted.sort();
    let place = (sorted.len() * percent / 100).min(sorted.len().checked_sub(1)?);
    sorted.get(place).copied()
}

/// Whether background work did 200 items a second, while the commands' p99 stayed within 25 ms or twice its baseline.
pub fn within_target(items: u64, took: Duration, with: &[Duration], without: &[Duration]) -> bool {
    let (Some(with), Some(without)) = (percentile(with, 99), percentile(without, 99)) else { return false };
    items as f64 >= 200.0 * took.as_secs_f64() && with <= Duration::from_millis(25).max(without * 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn background_work_needs_both_its_rate_and_quick_commands() {
        let ms = |time| [Duration::from_millis(time)];
        let met =
            |items, with, without| within_target(items, Duration::from_secs(10), &ms(with), &ms(without));
        assert!(met(2000, 25, 5) && met(2000, 40, 20));
        assert!(!met(1999, 25, 5) && !met(2000, 26, 5) && !met(2000, 41, 20));
        assert!(!within_target(2000, Duration::from_secs(10), &[], &ms(5)), "no command ran");
    }
}
