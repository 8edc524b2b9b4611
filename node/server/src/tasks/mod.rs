//! The background tasks of a node. Each task has one responsibility and runs until the node stops.

pub mod access_alarm;
pub mod after_restore;
mod backup_software;
pub mod backups;
pub mod calendar_alarm;
pub mod case_migration;
pub mod channel_alarms;
pub mod clock;
pub mod cluster_key;
pub mod connectors;
pub mod disk;
pub mod encryption;
pub mod erasure_ledger;
pub mod feeds;
pub mod host_alarms;
pub mod member_checks;
pub mod memory;
pub mod office_alarms;
pub mod office_leases;
pub mod power;
pub mod power_notes;
pub mod purge;
pub mod report_mail;
pub mod retention;
pub mod scrub;
pub mod signer_alarms;
pub mod site;
pub mod supervisor;
mod sync_probe;
pub mod volumes;
pub mod watchdog;
pub mod witness;

/// Returns the function that a duty's loop calls at each turn, so that an alarm is raised if it hangs.
pub fn progress(
    alarms: &std::sync::Arc<okno_infra::alarms::Alarms>,
    name: &'static str,
) -> impl Fn() + use<> {
    let (alarms, duty) = (alarms.clone(), okno_infra::alarms::Duty::new(name));
    move || alarms.progress(duty)
}
