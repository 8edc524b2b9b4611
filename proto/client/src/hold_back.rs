//! Holds attempts back while the cluster turns most of them away. A refusal costs a node less than the work, but not nothing,
//! so a client that sends only what has a chance leaves more of the node for the work.
//!
//! A call that is held back is treated as if the node had answered `OVERLOADED`: it pauses and tries again until its deadline.

use std::time::Duration;

/// The time after which a count has faded to 37 %.
const MEMORY: Duration = Duration::from_secs(1);
/// The first attempts that are sent for each one that was served, and the repeats for each of those.
const SENT_PER_SERVED: f64 = 2.0;
const REPEATS_SHARE: f64 = 0.1;
/// This many attempts of either kind are sent in [`MEMORY`] whatever happens, so that the client notices a recovery.
const ALWAYS_SENT: f64 = 10.0;
/// Once the cluster has turned nothing away for this long, nothing is counted or held back.
const FORGET_AFTER: Duration = Duration::from_secs(1);

/// The recent attempts of one kind.
#[derive(Debug, Default, Clone, Copy)]
struct Attempts {
    /// Those that were answered or held back.
    count: f64,
    /// The fraction of an attempt that may be sent. It spreads the sent ones evenly.
    credit: f64,
}

/// Times are measured from a fixed origin that the caller chooses.
#[derive(Debug, Default)]
pub(crate) struct HoldBack {
    /// The first attempts, and the repeats.
    attempts: [Attempts; 2],
    served: f64,
    counted_at: Duration,
    active_until: Duration,
}

impl HoldBack {
    /// Returns false, and counts the attempt, if it must not be sent.
    pub fn lets_through(&mut self, is_repeat: bool, now: Duration) -> bool {
        if !self.fade(now) {
            return true;
        }
        let wanted = SENT_PER_SERVED * self.served;
        if self.attempts[0].count + self.attempts[1].count <= wanted + ALWAYS_SENT {
            return true;
        }
        let allowed = ALWAYS_SENT + if is_repeat { REPEATS_SHARE * wanted } else { wanted };
        let own = &mut self.attempts[usize::from(is_repeat)];
        own.credit += (allowed / (own.count + 1.0)).min(1.0);
        let is_sent = own.credit >= 1.0;
        if is_sent {
            own.credit -= 1.0;
        } else {
            own.count += 1.0;
        }
        is_sent
    }

    /// Counts an attempt that a node has answered.
    pub fn answered(&mut self, is_repeat: bool, is_overloaded: bool, now: Duration) {
        if !self.fade(now) && !is_overloaded {
            return;
        }
        self.attempts[usize::from(is_repeat)].count += 1.0;
        if is_overloaded {
            (self.counted_at, self.active_until) = (now, now + FORGET_AFTER);
        } else {
            self.served += 1.0;
        }
    }

    /// Lets the counts fade. Returns false if there has been no recent overload.
    fn fade(&mut self, now: Duration) -> bool {
        if now >= self.active_until {
            *self = Self::default();
            return false;
        }
        let kept = (-now.saturating_sub(self.counted_at).div_duration_f64(MEMORY)).exp();
        self.counted_at = self.counted_at.max(now);
        self.served *= kept;
        self.attempts.iter_mut().for_each(|attempts| attempts.count *= kept);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Offers 1,000 calls and as many repeats in each of these seconds to a cluster that serves `capacity` a second. Returns the
    /// first attempts and the repeats that were sent in the last one.
    fn offer(hold_back: &mut HoldBack, seconds: std::ops::Range<u64>, capacity: f64) -> [u32; 2] {
        let (mut sent, mut room) = ([0; 2], 0.0_f64);
        for ms in seconds.start * 1_000..seconds.end * 1_000 {
            let now = Duration::from_millis(ms);
            room = (room + capacity / 1_000.0).min(5.0);
            for is_repeat in [false, true] {
                if hold_back.lets_through(is_repeat, now) {
                    sent[usize::from(is_repeat)] += u32::from(ms / 1_000 + 1 == seconds.end);
                    hold_back.answered(is_repeat, room < 1.0, now);
                    room -= room.floor().min(1.0);
                }
            }
        }
        sent
    }

    #[test]
    fn it_sends_twice_what_is_served_and_a_tenth_more_in_repeats_until_the_overload_ends() {
        let mut hold_back = HoldBack::default();
        assert_eq!(offer(&mut hold_back, 0..5, 1_200.0), [1_000; 2], "most calls are served");
        let [firsts, repeats] = offer(&mut hold_back, 5..15, 100.0);
        assert!((200..=220).contains(&firsts) && (20..=35).contains(&repeats), "{firsts} and {repeats}");
        assert_eq!(offer(&mut hold_back, 15..17, 5_000.0), [1_000; 2]);
    }
}
