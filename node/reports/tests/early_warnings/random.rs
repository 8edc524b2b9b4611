//! Random distributions for simulating an office's days.

use okno_reports::early_warnings::statistics::Dice;

pub trait Luck {
    fn happens(&mut self, chance: f64) -> bool;
    fn between(&mut self, least: f64, most: f64) -> f64;
    /// Returns a log-normal sample with the given median and log deviation `spread`. Like real work times, it
    /// has a long upper tail.
    fn around(&mut self, median: f64, spread: f64) -> f64;
}

impl Luck for Dice {
    fn happens(&mut self, chance: f64) -> bool {
        self.roll() < chance
    }

    fn between(&mut self, least: f64, most: f64) -> f64 {
        least + self.roll() * (most - least)
    }

    fn around(&mut self, median: f64, spread: f64) -> f64 {
        let normal = self.gap(2.0).sqrt() * (std::f64::consts::TAU * self.roll()).cos();
        median * (spread * normal).exp()
    }
}
