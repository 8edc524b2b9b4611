//! The list of all drills. To add a drill, define it in a module here and add it to [`ALL`].

use crate::drill::Drill;

pub mod backups;
pub mod bucket;
pub mod certificates;
pub mod clients;
pub mod clock;
pub mod connector_lies;
pub mod connectors;
pub mod corruption;
pub mod disk_calls;
pub mod disk_faults;
pub mod entity;
pub mod erasure;
pub mod files;
pub mod input;
pub mod journal;
pub mod limping;
pub mod membership;
pub mod network;
pub mod network_links;
pub mod office;
pub mod overload;
pub mod power;
pub mod power_supply;
pub mod process;
pub mod recovery;
pub mod resources;
pub mod site;
pub mod snapshots;
pub mod state;
pub mod upgrade;
pub mod workstations;

/// Every drill, in the order in which `all` runs them.
pub const ALL: &[Drill] = &[
    process::LEADER_LOST,
    process::KILL_FOLLOWER,
    process::KILL_ALL,
    process::LEADER_PAUSED,
    process::LEADER_FLAPPING,
    process::ROLLING_RESTART,
    process::CPU_STARVED,
    upgrade::ROLLING_UPGRADE,
    membership::MEMBERS_CHANGE,
    membership::DATA_WIPED,
    membership::ONE_SURVIVOR,
    snapshots::SNAPSHOT_CUT,
    snapshots::SNAPSHOT_DAMAGED,
    clients::WORKSTATION_LOST,
    clients::REPLAYED_IDS,
    workstations::WORKSTATION_KILLED,
    workstations::WORKSTATION_PAUSED,
    connectors::CONNECTOR_KILLED,
    connectors::CONNECTOR_PAUSED,
    connectors::LEADER_LOST_IN_BETWEEN,
    connector_lies::CONNECTOR_LYING,
    connector_lies::OLD_TOKEN,
    state::STATE_LIES,
    state::STATE_ROTATES_CERTIFICATE,
    state::SIGNER_LOST,
    office::OFFICE_ALONE,
    office::OFFICE_RETURNS_TWICE,
    overload::OVERLOAD,
    input::MALFORMED,
    input::HUGE_MESSAGES,
    input::RAPID_RESET,
    certificates::BAD_CERTIFICATES,
    certificates::CERTIFICATES_ROTATED,
    certificates::STALE_LIST,
    resources::OUT_OF_DESCRIPTORS,
    resources::OUT_OF_MEMORY,
    entity::PANICKING_ENTITY,
    journal::JOURNAL_EDITED,
    power::POWER_LOSS,
    power::POWER_LOSS_ONE,
    power::METADATA_ONLY,
    power::IMAGE_IN_FLIGHT,
    files::FILES_POWER_LOSS,
    files::FILES_ROT,
    bucket::BUCKET_LOST,
    backups::BACKUP_CUT_OFF,
    backups::BACKUP_DAMAGED,
    backups::RESTORED_MEETS_OLD,
    recovery::SNAPSHOTS_REVERTED,
    recovery::BACKUPS_DESTROYED,
    erasure::ERASE_AND_RESTORE,
    site::SITE_LOST,
    power_supply::UPS_ON_BATTERY,
    power_supply::UPS_FLAPPING,
    power_supply::UPS_LOW,
    power_supply::UPS_LOST,
    corruption::WAL_ROT,
    corruption::SST_ROT,
    corruption::SCRUB_FINDS,
    corruption::MANIFEST_LOST,
    corruption::WAL_LOST,
    disk_faults::DISK_NEARLY_FULL,
    disk_faults::DISK_FULL,
    disk_faults::HUNG_DISK,
    disk_calls::KILL_AT_FSYNC,
    disk_calls::FSYNC_EIO,
    disk_calls::READ_EIO,
    disk_calls::SLOW_DISK,
    clock::CLOCK_JUMP,
    clock::CLOCK_STROBE,
    clock::ALL_CLOCKS_JUMP,
    clock::BOOT_CLOCK_WRONG,
    clock::MONOTONIC,
    network::LEADER_ISOLATED,
    network::FOLLOWER_ISOLATED,
    network::ONE_WAY_CUT,
    network::PARTIAL_CUT,
    network::SWIZZLE,
    network_links::LOSSY,
    network_links::SLOW_LINKS,
    network_links::NARROW_LINKS,
    network_links::RESETS,
    network_links::HALF_OPEN,
    limping::SLOW_QUORUM,
    limping::SLOW_LEADER,
    limping::ONE_WAY_RESTART,
    limping::HALF_BROKEN,
    limping::SNAPSHOT_TOO_LARGE,
];

/// Looks up a drill by name.
pub fn find(name: &str) -> Option<&'static Drill> {
    ALL.iter().find(|drill| drill.name == name)
}

/// A fault listed in `docs/operator/drills.md` that no drill covers yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct NotYet {
    pub fault: u32,
    pub what: &'static str,
    /// The prerequisite for writing a drill for this fault.
    pub waits_for: &'static str,
}

/// All listed faults that have no drill, with the reasons.
pub const NOT_YET: &[NotYet] = &[
    NotYet {
        fault: 6,
        what: "torn writes",
        waits_for: "a file system that tears (FUSE); the simulator tears identity slots",
    },
    NotYet {
        fault: 25,
        what: "duplicated, reordered, stale messages",
        waits_for: "nothing: TCP between real nodes repeats and reorders none; the simulator does",
    },
    NotYet {
        fault: 42,
        what: "the journal's sink is full or blocked",
        waits_for: "a sink: the journal is kept in the database, whose full disk is row 13",
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::{BTreeMap, BTreeSet};

    /// The number of faults listed in `docs/operator/drills.md`.
    const FAULTS: u32 = 60;

    #[test]
    fn names_are_unique_and_plain() {
        let mut seen = BTreeSet::new();
        for drill in ALL {
            assert!(seen.insert(drill.name), "{} stands twice", drill.name);
            let plain = drill
                .name
                .bytes()
                .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
            assert!(plain, "{}", drill.name);
            assert!(!drill.faults.is_empty() && !drill.scenario.is_empty() && !drill.expected.is_empty());
        }
    }

    #[test]
    fn every_fault_has_a_drill_or_a_reason_why_not() {
        let mut covered: BTreeMap<u32, Vec<&str>> = BTreeMap::new();
        for drill in ALL {
            for fault in drill.faults {
                covered.entry(*fault).or_default().push(drill.name);
            }
        }
        for row in NOT_YET {
            assert!(
                !covered.contains_key(&row.fault),
                "row {} has drills: {:?}",
                row.fault,
                covered[&row.fault]
            );
            covered.entry(row.fault).or_default();
        }
        let missing: Vec<u32> = (1..=FAULTS).filter(|fault| !covered.contains_key(fault)).collect();
        assert!(missing.is_empty(), "rows without a drill and without a reason: {missing:?}");
    }

    #[test]
    fn the_page_of_drills_names_each_fault_with_its_drills() {
        let page = include_str!("../../../../docs/operator/drills.md");
        let (list, figures) = page.split_once("## Results").expect("two chapters");
        let rows: Vec<Vec<&str>> = list
            .lines()
            .map(|line| line.split('|').map(str::trim).collect::<Vec<_>>())
            .filter(|cells| cells.get(1).is_some_and(|number| number.parse::<u32>().is_ok()))
            .collect();
        assert_eq!(rows.len(), FAULTS as usize);
        for (row, fault) in rows.iter().zip(1..) {
            assert_eq!(row[1], fault.to_string());
            let drills: Vec<String> = ALL
                .iter()
                .filter(|drill| drill.faults.contains(&fault))
                .map(|drill| format!("`{}`", drill.name))
                .collect();
            if drills.is_empty() {
                assert!(
                    row[3].starts_with("none: "),
                    "fault {fault} has no drill, and the page gives no reason"
                );
            } else {
                assert_eq!(row[3], drills.join(", "), "the drills of fault {fault}");
            }
        }
        for drill in ALL {
            assert!(figures.contains(&format!("| `{}` |", drill.name)), "{} has no figures", drill.name);
        }
    }

    #[test]
    fn three_drills_run_without_anything() {
        assert!(ALL.iter().filter(|drill| drill.needs.is_empty()).count() >= 3);
    }
}
