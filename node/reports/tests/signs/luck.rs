//! The randomness of an office's days.

use okno_reports::signs::chance::Dice;

pub trait Luck {
    fn happens(&mut self, chance: f64) -> bool;
    fn between(&mut self, least: f64, most: f64) -> f64;
    /// Around a median, with a long tail above, as times of work are: log-normal with this deviation.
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
