//! How likely a count is by chance alone. The tests are exact, because the counts of one office are small.

/// ln n!, by Stirling's series where that is right to ten digits.
fn ln_factorial(n: u64) -> f64 {
    if n < 20 {
        return (2..=n).map(|factor| (factor as f64).ln()).sum();
    }
    let n = n as f64;
    n * n.ln() - n + (std::f64::consts::TAU * n).ln() / 2.0 + 1.0 / (12.0 * n) - 1.0 / (360.0 * n.powi(3))
}

fn ln_choose(n: u64, k: u64) -> f64 {
    ln_factorial(n) - ln_factorial(k) - ln_factorial(n - k)
}

/// So many of so many.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Share {
    pub some: u64,
    pub all: u64,
}

impl Share {
    pub fn count(&mut self, is_one: bool) {
        self.some += u64::from(is_one);
        self.all += 1;
    }

    /// 0 to 1; of nothing, 0.
    pub fn part(self) -> f64 {
        self.some as f64 / self.all.max(1) as f64
    }

    pub fn percent(self) -> u64 {
        (self.part() * 100.0).round() as u64
    }

    /// The chance of this share or a larger one if nothing has changed since `before`: Fisher's test, one-sided.
    pub fn chance_after(self, before: Self) -> f64 {
        let (some, all) = (self.some + before.some, self.all + before.all);
        let of = |k| ln_choose(some, k) + ln_choose(all - some, self.all - k) - ln_choose(all, self.all);
        (self.some..=some.min(self.all)).map(|k| of(k).exp()).sum()
    }
}

/// The chance of `wanted` events or more in `ahead` days, when `seen` came in `behind` days and the pace stays. The pace is
/// itself only estimated: so this compares two Poisson counts, which comes to a binomial tail. Both spans are above zero.
pub fn of_pace(wanted: u64, ahead: f64, seen: u64, behind: f64) -> f64 {
    let (all, part) = (wanted + seen, ahead / (ahead + behind));
    let of = |k: u64| ln_choose(all, k) + k as f64 * part.ln() + (all - k) as f64 * (1.0 - part).ln();
    (wanted..=all).map(|k| of(k).exp()).sum()
}

/// The chance of `count` or more where `usual`, above zero, is expected: Poisson's tail.
pub fn of_count(count: u64, usual: f64) -> f64 {
    let fewer: f64 = (0..count).map(|k| (k as f64 * usual.ln() - usual - ln_factorial(k)).exp()).sum();
    (1.0 - fewer).max(0.0)
}

/// Random numbers that repeat with their seed (SplitMix64), so that every node foresees the same.
#[derive(Debug, Clone)]
pub struct Dice(pub u64);

impl Dice {
    /// Above 0 and below 1.
    pub fn roll(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (((mixed ^ (mixed >> 31)) >> 12) as f64 + 0.5) / (1_u64 << 52) as f64
    }

    /// The time between events that come by chance, `mean` apart.
    pub fn gap(&mut self, mean: f64) -> f64 {
        -self.roll().ln() * mean
    }

    /// `None`: there is nothing to choose from.
    pub fn pick<'a, T>(&mut self, among: &'a [T]) -> Option<&'a T> {
        among.get((self.roll() * among.len() as f64) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chances_are_those_of_the_books() {
        let near =
            |found: f64, known: f64| assert!((found / known - 1.0).abs() < 1e-4, "{found}, not {known}");
        // Fisher's lady, who names three cups of four rightly.
        near(Share { some: 3, all: 4 }.chance_after(Share { some: 1, all: 4 }), 17.0 / 70.0);
        near(Share { some: 0, all: 40 }.chance_after(Share { some: 30, all: 400 }), 1.0);
        // Sixty heads or more in a hundred throws.
        near(of_pace(60, 2.0, 40, 2.0), 0.028_444);
        near(of_count(3, 1.0), 1.0 - 2.5 / std::f64::consts::E);
    }
}
