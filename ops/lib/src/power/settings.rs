//! The section `[power]` of a node's settings.

use super::nut::UpsAddress;
use okno_settings::{InvalidSetting, at_most, between, section};
use std::{path::PathBuf, time::Duration};

/// The maximum number of UPSs per host.
pub const SUPPLIES_MAX: usize = 16;

section! {
    /// The host's uninterruptible power supplies (UPS), and how the node reacts to a mains failure. See
    /// `power.md`.
    pub struct PowerSection {
        /// Number of this host's power units that must have power for it to run, out of the total that its
        /// UPSs feed.
        needs: u32 ["power units"] = 1;
        /// How often each `upsd` is polled.
        poll_every: Duration = Duration::from_secs(1), between(Duration::from_millis(100), Duration::from_secs(60));
        /// Maximum time on battery, after which the node shuts down. Must be more than 0s.
        battery_max: Duration = Duration::from_secs(15 * 60);
        /// The node shuts down when a battery's reported runtime falls to this value.
        runtime_min: Duration = Duration::from_secs(120);
        /// The node shuts down when a battery's charge falls to this value.
        charge_min: u8 ["percent"] = 10, at_most(90);
        /// How long a battery must stay low before the node acts, because readings fluctuate when a UPS
        /// switches over.
        confirm: Duration = Duration::from_secs(3);
        /// Time without a reading after which a UPS counts as unreachable. If it was on battery, the node
        /// then shuts down. At least twice `poll_every`.
        lost_after: Duration = Duration::from_secs(10);
        /// How long mains must be stable before it counts as restored.
        steady: Duration = Duration::from_secs(30);
        /// Time allowed for finishing work in progress, between refusing new work and shutting down. See
        /// `HOSTSYNC` in `power.md`.
        finish_within: Duration = Duration::from_secs(5),
            at_most(Duration::from_secs(60)).because("the battery is nearly empty");
        /// Command to run when the node shuts down for lack of power, once all data is on disk: the program's
        /// absolute path and its arguments. It runs as the node's user and has 10 s. If empty, nothing is
        /// run.
        shutdown_command: Vec<String> = Vec::new();
        /// The host's UPSs, at most 16, each as a `[[power.ups]]` table. If there are none, power is not
        /// monitored.
        ups: Vec<UpsSection> = Vec::new();
    }
    check = validate_power;
}

section! {
    /// One UPS, monitored through Network UPS Tools (NUT).
    pub struct UpsSection {
        /// The UPS's name in NUT: `name@host` or `name@host:port`.
        name: String = String::new();
        /// Number of this host's power units that this UPS feeds.
        supplies: u32 ["power units"] = 1, between(1, 64);
        /// The `upsd` user to log in as (`upsmon secondary`), so that the primary waits for this node before
        /// cutting the power.
        user: String = String::new();
        /// File that contains only the user's password, on one line. Must be set together with `user`.
        password_file: Option<PathBuf> = None;
    }
    check = validate_ups;
}

fn validate_ups(ups: &UpsSection) -> Result<(), InvalidSetting> {
    ups.name.parse::<UpsAddress>().map_err(|detail| InvalidSetting::new("name", detail))?;
    if ups.user.is_empty() != ups.password_file.is_none() {
        return Err(InvalidSetting::new("user", "expected user and password_file together"));
    }
    Ok(())
}

fn validate_power(power: &PowerSection) -> Result<(), InvalidSetting> {
    if power.lost_after < power.poll_every * 2 {
        return Err(InvalidSetting::new("lost_after", "expected at least two power.poll_every"));
    }
    if power.battery_max.is_zero() {
        return Err(InvalidSetting::new("battery_max", "expected more than 0s"));
    }
    if power.shutdown_command.first().is_some_and(|program| !program.starts_with('/')) {
        return Err(InvalidSetting::new("shutdown_command", "expected a program by its full path"));
    }
    if power.ups.len() > SUPPLIES_MAX {
        return Err(InvalidSetting::new("ups", format!("expected at most {SUPPLIES_MAX} supplies")));
    }
    for (index, ups) in power.ups.iter().enumerate() {
        if power.ups[..index].iter().any(|before| before.name == ups.name) {
            return Err(InvalidSetting::new("ups", format!("{} stands twice", ups.name)));
        }
    }
    let total_units: u32 = power.ups.iter().map(|ups| ups.supplies).sum();
    if total_units > 0 && !(1..=total_units).contains(&power.needs) {
        let detail = format!("expected 1 to {total_units}, what the supplies give together");
        return Err(InvalidSetting::new("needs", detail));
    }
    Ok(())
}
