//! `oknoctl certificate list`: lists client certificates that expire soon.
//!
//! A node knows only the clients that connected to it, so the command queries every endpoint. A renewed
//! certificate is omitted if any node has seen its replacement.

use crate::cli::{
    Failure, Session,
    operations::fan_out,
    output::{self, Format, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::{CallerCertificate, ListCallersRequest, ListCallersResponse};
use prost_types::Timestamp;
use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

#[derive(Debug, Subcommand)]
pub enum CertificateCommand {
    /// List client certificates that have expired or expire soon, earliest first
    List {
        /// How far to look ahead, e.g. 60d
        #[arg(long, value_name = "TIME", default_value = "30d", value_parser = humantime::parse_duration)]
        within: Duration,
        /// List all certificates seen, including those already renewed
        #[arg(long, conflicts_with = "within")]
        all: bool,
    },
}

pub async fn run(session: &Session, command: CertificateCommand) -> Result<(), Failure> {
    let CertificateCommand::List { within, all } = command;
    let (mut answers, mut silent, mut first_error) = (Vec::new(), Vec::new(), None);
    for reply in fan_out::call_all(session, ListCallersRequest {}).await {
        match reply.answer {
            Ok(answer) => answers.push(answer),
            Err(error) => {
                silent.push(format!("{} ({})", reply.endpoint, error.reason()));
                first_error = first_error.or(Some(error));
            }
        }
    }
    if let (true, Some(error)) = (answers.is_empty(), first_error) {
        return Err(error.into());
    }
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let until = i64::try_from(now.saturating_add(within).as_secs()).unwrap_or(i64::MAX);
    let found = merge(answers, (!all).then_some(until));
    output::print(session.format, &found, |found| {
        if found.certificates.is_empty() {
            return "no certificate that was seen ends in this time".to_owned();
        }
        let rows = found.certificates.iter().map(|one| {
            [
                one.caller.clone(),
                timestamp(one.ends.as_ref()),
                timestamp(one.last_seen.as_ref()),
                one.serial.clone(),
            ]
        });
        table(["CALLER", "ENDS", "LAST CONNECTED", "SERIAL"], rows)
    });
    if !silent.is_empty() && session.format == Format::Table {
        output::line(&format!("not asked, and whom only they have met is missing: {}", silent.join(", ")));
    }
    Ok(())
}

/// Merges the certificates seen by all nodes, ordered by expiry. If `until` (Unix seconds) is given, retains
/// only those that expire by then and have not been superseded.
fn merge(answers: Vec<ListCallersResponse>, until: Option<i64>) -> ListCallersResponse {
    let served_by = answers.first().map(|answer| answer.served_by).unwrap_or_default();
    let mut seen: BTreeMap<(String, String), CallerCertificate> = BTreeMap::new();
    for one in answers.into_iter().flat_map(|answer| answer.certificates) {
        let known = seen.entry((one.caller.clone(), one.serial.clone())).or_insert_with(|| one.clone());
        if seconds(&one.first_seen) < seconds(&known.first_seen) {
            known.first_seen = one.first_seen;
        }
        if seconds(&one.last_seen) > seconds(&known.last_seen) {
            known.last_seen = one.last_seen;
        }
    }
    let mut by_caller: BTreeMap<String, Vec<CallerCertificate>> = BTreeMap::new();
    for ((caller, _), one) in seen {
        by_caller.entry(caller).or_default().push(one);
    }
    // A certificate is superseded if it has not been used since a later-expiring one first appeared. A caller
    // with two devices keeps using both.
    let is_superseded = |old: &CallerCertificate, same_caller: &[CallerCertificate]| {
        same_caller.iter().any(|new| {
            seconds(&new.ends) > seconds(&old.ends) && seconds(&new.first_seen) > seconds(&old.last_seen)
        })
    };
    let wanted = |one: &&CallerCertificate, same_caller: &[CallerCertificate]| {
        until.is_none_or(|until| seconds(&one.ends) <= until && !is_superseded(one, same_caller))
    };
    let mut certificates: Vec<CallerCertificate> = by_caller
        .values()
        .flat_map(|same_caller| same_caller.iter().filter(|one| wanted(one, same_caller)).cloned())
        .collect();
    certificates.sort_by_key(|one| seconds(&one.ends));
    ListCallersResponse { served_by, certificates }
}

fn seconds(time: &Option<Timestamp>) -> i64 {
    time.as_ref().map_or(0, |time| time.seconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a certificate from its caller, serial number, expiry, and first and last connection times.
    fn one(caller: &str, serial: &str, ends: i64, first: i64, last: i64) -> CallerCertificate {
        let at = |seconds| Some(Timestamp { seconds, nanos: 0 });
        CallerCertificate {
            caller: caller.into(),
            serial: serial.into(),
            begins: at(0),
            ends: at(ends),
            first_seen: at(first),
            last_seen: at(last),
        }
    }

    fn serials(found: &ListCallersResponse) -> Vec<&str> {
        found.certificates.iter().map(|one| one.serial.as_str()).collect()
    }

    #[test]
    fn a_renewed_certificate_is_not_listed_whichever_node_has_seen_the_new_one() {
        let answers = || {
            vec![
                ListCallersResponse {
                    served_by: 1,
                    certificates: vec![
                        one("kiosk/k1", "OLD", 100, 10, 20),
                        one("kiosk/k2", "ONLY", 90, 10, 20),
                    ],
                },
                ListCallersResponse {
                    served_by: 2,
                    certificates: vec![
                        one("kiosk/k1", "NEW", 900, 30, 40),
                        one("kiosk/k2", "ONLY", 90, 5, 50),
                    ],
                },
            ]
        };
        let found = merge(answers(), Some(100));
        assert_eq!(serials(&found), ["ONLY"]);
        let only = &found.certificates[0];
        assert_eq!((seconds(&only.first_seen), seconds(&only.last_seen)), (5, 50), "what both know together");
        assert_eq!(serials(&merge(answers(), None)), ["ONLY", "OLD", "NEW"]);
    }

    #[test]
    fn two_devices_of_one_person_are_listed_separately() {
        let both = vec![one("admin/a", "DESK", 100, 10, 60), one("admin/a", "LAPTOP", 900, 30, 50)];
        let found = merge(vec![ListCallersResponse { served_by: 1, certificates: both }], Some(100));
        assert_eq!(serials(&found), ["DESK"], "it was used after the other one began");
    }
}
