//! Random distributions for simulating an office's days.

use okno_reports::early_warnings::statistics::Rng;

pub trait Distributions {
    fn happens(&mut self, chance: f64) -> bool;
    fn between(&mut self, least: f64, most: f64) -> f64;
    /// Returns a log-normal sample with the given median and log deviation `spread`. Like real work times, it
    /// has a long upper tail.
    fn log_normal(&mut self, median: f64, spread: f64) -> f64;
}

impl Distributions for Rng {
    fn happens(&mut self, chance: f64) -> bool {
        self.uniform() < chance
    }

    fn between(&mut self, least: f64, most: f64) -> f64 {
        least + self.uniform() * (most - least)
    }

    fn log_normal(&mut self, median: f64, spread: f64) -> f64 {
        let normal = self.exponential(2.0).sqrt() * (std::f64::consts::TAU * self.uniform()).cos();
        median * (spread * normal).exp()
    }
}
