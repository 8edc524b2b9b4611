//! The section `[power]` of a node's settings.

use super::nut::UpsAddress;
use okno_settings::{Wrong, at_most, between, section};
use std::{path::PathBuf, time::Duration};

/// Supplies of one machine.
pub const SUPPLIES_MAX: usize = 16;

section! {
    /// Uninterruptible supplies, and what is done when mains is lost: see `power.md`.
    pub struct PowerSection {
        /// Power units this machine cannot do without, of those that its supplies give together.
        needs: u32 ["power units"] = 1;
        /// How often each `upsd` is asked.
        poll_every: Duration = Duration::from_secs(1), between(Duration::from_millis(100), Duration::from_secs(60));
        /// Longest time on battery, more than 0s; the node leaves after it.
        battery_max: Duration = Duration::from_secs(15 * 60);
        /// The node leaves when a battery says that it lasts for less.
        runtime_min: Duration = Duration::from_secs(120);
        /// The node leaves at this charge of a battery.
        charge_min: u8 ["percent"] = 10, at_most(90);
        /// A battery must be low for this long before it is believed: figures jump when a supply changes over.
        confirm: Duration = Duration::from_secs(3);
        /// A supply that was not heard for this long is lost; on battery the node then leaves. At least two `poll_every`.
        lost_after: Duration = Duration::from_secs(10);
        /// Mains must stand for this long before it counts as back.
        steady: Duration = Duration::from_secs(30);
        /// Between the end of intake and the way down: time to end what was begun. See `HOSTSYNC` in `power.md`.
        finish_within: Duration = Duration::from_secs(5),
            at_most(Duration::from_secs(60)).because("the battery is nearly empty");
        /// Run when everything is on the disk and the node leaves for want of power; empty: nothing. The program by its full
        /// path and its arguments, run as the node's user. It has 10 s.
        shutdown_command: Vec<String> = Vec::new();
        /// The supplies of this machine, 16 at most, each a table `[[power.ups]]`; none: power is not watched.
        ups: Vec<UpsSection> = Vec::new();
    }
    check = together;
}

section! {
    /// One supply, asked through Network UPS Tools.
    pub struct UpsSection {
        /// As NUT names it: `name@host` or `name@host:port`.
        name: String = String::new();
        /// Power units of this machine that hang on it.
        supplies: u32 ["power units"] = 1, between(1, 64);
        /// A user of `upsd` (`upsmon secondary`), so that the primary waits for this node before it cuts the power.
        user: String = String::new();
        /// File that holds the user's password, alone on its line. It stands together with `user`.
        password_file: Option<PathBuf> = None;
    }
    check = one_supply;
}

fn one_supply(ups: &UpsSection) -> Result<(), Wrong> {
    ups.name.parse::<UpsAddress>().map_err(|detail| Wrong::new("name", detail))?;
    if ups.user.is_empty() != ups.password_file.is_none() {
        return Err(Wrong::new("user", "expected user and password_file together"));
    }
    Ok(())
}

fn together(power: &PowerSection) -> Result<(), Wrong> {
    if power.lost_after < power.poll_every * 2 {
        return Err(Wrong::new("lost_after", "expected at least two power.poll_every"));
    }
    if power.battery_max.is_zero() {
        return Err(Wrong::new("battery_max", "expected more than 0s"));
    }
    if power.shutdown_command.first().is_some_and(|program| !program.starts_with('/')) {
        return Err(Wrong::new("shutdown_command", "expected a program by its full path"));
    }
    if power.ups.len() > SUPPLIES_MAX {
        return Err(Wrong::new("ups", format!("expected at most {SUPPLIES_MAX} supplies")));
    }
    for (place, ups) in power.ups.iter().enumerate() {
        if power.ups[..place].iter().any(|before| before.name == ups.name) {
            return Err(Wrong::new("ups", format!("{} stands twice", ups.name)));
        }
    }
    let worth: u32 = power.ups.iter().map(|ups| ups.supplies).sum();
    if worth > 0 && !(1..=worth).contains(&power.needs) {
        let detail = format!("expected 1 to {worth}, what the supplies give together");
        return Err(Wrong::new("needs", detail));
    }
    Ok(())
}
