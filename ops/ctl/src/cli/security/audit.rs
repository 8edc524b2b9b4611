//! `oknoctl audit`: a security officer's inquiries into the audit trail and into rights (R-S3, R-S7).

use crate::cli::{Failure, Session, output};
use clap::{Args, Subcommand};
use jiff::{Timestamp, civil::Date, tz::TimeZone};
use okno_client::v1;

/// The note under the table of unusual activity.
const LOCAL_DAYS: &str = "\nDAY is the office's local day, but --from and --to take UTC days: \
    to list a day's records, also include the day before";

#[derive(Debug, Subcommand)]
pub enum AuditCommand {
    /// List the records of a case, a person or an employee, newest first
    Records {
        /// Number or id of a case
        #[arg(long, default_value = "")]
        case: String,
        /// An applicant's name, СНИЛС, document number or telephone
        #[arg(long, default_value = "")]
        person: String,
        /// An employee's login or name, or any caller as KIND/ID
        #[arg(long, default_value = "")]
        by: String,
        /// Actions to list: sign-in, sign-out, denied, read, changed, exported, rights-changed, settings-changed or power
        #[arg(long, value_delimiter = ',')]
        action: Vec<String>,
        #[command(flatten)]
        period: Period,
        /// Maximum number of records
        #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// List the people whose data an account read or changed
    Affected {
        /// An employee's login or name, or any caller as KIND/ID
        account: String,
        #[command(flatten)]
        period: Period,
    },
    /// List behaviour that deserves a question; covers the last 7 days by default
    Unusual {
        #[command(flatten)]
        period: Period,
        /// Number of cases that one person may open in a day without a visitor's ticket; 30 by default
        #[arg(long)]
        cases_without_ticket: Option<u32>,
    },
    /// List the open accounts that nobody uses
    Unused {
        /// Number of days without use
        #[arg(long, default_value_t = 45, value_parser = clap::value_parser!(u32).range(1..))]
        days: u32,
    },
    /// List the rights of every person, device and granted certificate
    Rights,
    /// Show whether a node's copy of the trail is complete; exits with 1 if it is not
    Check {
        /// Check every record against the hash chain, which reads the whole trail
        #[arg(long)]
        verify: bool,
    },
}

#[derive(Debug, Args)]
pub struct Period {
    /// First day in UTC, or a time such as 2026-12-22T09:00:00+07:00
    #[arg(long, value_parser = |text: &str| moment(text, 0))]
    from: Option<i64>,
    /// Last day, which is included, or a time
    #[arg(long, value_parser = |text: &str| moment(text, 1))]
    to: Option<i64>,
}

impl Period {
    fn message(&self) -> Option<v1::AuditPeriod> {
        let at = |seconds| prost_types::Timestamp { seconds, nanos: 0 };
        Some(v1::AuditPeriod { from: self.from.map(at), to: self.to.map(at) })
    }
}

/// Parses a time, or a day and returns the midnight `days` after its beginning, in seconds since the Unix epoch.
fn moment(text: &str, days: i32) -> Result<i64, String> {
    let text = text.trim();
    let midnight = || {
        let day = ["%Y-%m-%d", "%d.%m.%Y"].iter().find_map(|form| Date::strptime(form, text).ok())?;
        let day = day.checked_add(jiff::Span::new().days(days)).ok().filter(|day| day.year() >= 1_970)?;
        Some(day.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp())
    };
    let at = text.parse::<Timestamp>().ok().or_else(midnight);
    at.map(Timestamp::as_second)
        .ok_or_else(|| "expected a day such as 2026-12-22, or a time with its UTC offset".to_owned())
}

fn case(case: &v1::AuditCase) -> String {
    if case.number.is_empty() { &case.case_id } else { &case.number }.clone()
}

/// Lists the first few cases. The JSON output has all of them.
fn cases(cases: &[v1::AuditCase]) -> String {
    let shown = cases.iter().take(3).map(case).collect::<Vec<_>>().join(" ");
    if cases.len() > 3 { format!("{shown} +{}", cases.len() - 3) } else { shown }
}

/// Appends the warnings to a table, and says if the list goes on.
fn with_warnings(table: String, warnings: &[String], next_page_token: &str) -> String {
    let more = (!next_page_token.is_empty())
        .then(|| "the list is not complete: narrow the period or raise the limit".to_owned());
    std::iter::once(table)
        .chain(warnings.iter().cloned().chain(more).map(|text| format!("warning: {text}")))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Replaces control characters, because a record may quote what a stranger sent.
fn plain<const N: usize>(row: [String; N]) -> [String; N] {
    row.map(|text| text.replace(char::is_control, "\u{fffd}"))
}

pub async fn run(session: &Session, command: AuditCommand) -> Result<(), Failure> {
    let format = session.format;
    match command {
        AuditCommand::Records { case, person, by, action, period, limit } => {
            let request = v1::ListAuditRecordsRequest {
                case,
                person,
                principal: by,
                actions: action,
                period: period.message(),
                page_size: 500,
                page_token: String::new(),
            };
            output::print(format, &session.list_at_most(request, limit).await?, |r| {
                let rows = r.records.iter().map(|one| {
                    let (at, what) = (output::timestamp(one.at.as_ref()), one.description.clone());
                    plain([
                        at,
                        one.principal.clone(),
                        one.principal_name.clone(),
                        what,
                        cases(&one.cases),
                        one.remote.clone(),
                    ])
                });
                let table = output::table(["TIME", "WHO", "NAME", "WHAT", "CASES", "FROM"], rows);
                with_warnings(table, &r.warnings, &r.next_page_token)
            });
        }
        AuditCommand::Affected { account, period } => {
            let request = v1::ListAffectedPeopleRequest {
                principal: account,
                period: period.message(),
                page_size: 500,
                page_token: String::new(),
            };
            output::print(format, &session.list(request).await?, |r| {
                let rows = r.people.iter().map(|one| {
                    let access = match (one.changed, one.listed_only) {
                        (true, _) => "changed",
                        (false, true) => "listed",
                        (false, false) => "opened",
                    };
                    let (name, last) = (one.name.clone(), output::timestamp(one.last_at.as_ref()));
                    plain([
                        name,
                        one.role.clone(),
                        one.contact.clone(),
                        cases(one.case.as_slice()),
                        access.to_owned(),
                        last,
                    ])
                });
                let table = output::table(["NAME", "ROLE", "CONTACT", "CASE", "ACCESS", "LAST"], rows);
                // After a warning, a zero would read as an all-clear.
                let total = if r.cases == 0 && !r.warnings.is_empty() {
                    "unknown".to_owned()
                } else {
                    r.cases.to_string()
                };
                with_warnings(format!("{table}\ncases: {total}"), &r.warnings, &r.next_page_token)
            });
        }
        AuditCommand::Unusual { period, cases_without_ticket } => {
            let cases_without_ticket = cases_without_ticket.unwrap_or_default();
            let request = v1::ListUnusualActivityRequest { period: period.message(), cases_without_ticket };
            output::print(format, &session.call(request).await?, |r| {
                let rows = r.findings.iter().map(|one| {
                    let (who, name) = (one.principal.clone(), one.principal_name.clone());
                    plain([
                        one.day.clone(),
                        who,
                        name,
                        one.description.clone(),
                        one.count.to_string(),
                        cases(&one.cases),
                    ])
                });
                with_warnings(
                    output::table(["DAY", "WHO", "NAME", "WHAT", "COUNT", "CASES"], rows) + LOCAL_DAYS,
                    &r.warnings,
                    "",
                )
            });
        }
        AuditCommand::Unused { days } => rights(session, days).await?,
        AuditCommand::Rights => rights(session, 0).await?,
        AuditCommand::Check { verify } => check(session, verify).await?,
    }
    Ok(())
}

/// Describes the cases that a grant reaches, and its actions.
fn grant(grant: &v1::Grant) -> String {
    let limited = !grant.services.is_empty() || !grant.offices.is_empty();
    let cases = match (grant.kind.as_str(), grant.all_cases) {
        _ if grant.actions.is_empty() => return "revoked".to_owned(),
        ("admin", _) if grant.actions.iter().any(|action| action == "read-cases") => "all cases",
        ("admin", _) => "no cases",
        (_, true) if limited => "all cases of its services and offices",
        (_, true) => "all cases",
        (_, false) => "own cases",
    };
    format!("{cases}: {}", grant.actions.join(","))
}

async fn rights(session: &Session, unused_days: u32) -> Result<(), Failure> {
    let request = v1::ListRightsRequest {
        read: session.read(),
        unused_days,
        page_size: 500,
        page_token: String::new(),
    };
    output::print(session.format, &session.list(request).await?, |r| {
        let rows = r.holders.iter().map(|one| {
            let grant = one.grant.as_ref().map(grant);
            [
                one.principal.clone(),
                one.name.clone(),
                one.role.clone(),
                one.offices.join(","),
                format!("{}{}", one.account, if one.second_factor { ", second factor" } else { "" }),
                output::timestamp(one.used_at.as_ref()),
                grant.unwrap_or_default(),
                one.channels.join(","),
            ]
        });
        let table =
            output::table(["WHO", "NAME", "ROLE", "OFFICES", "ACCOUNT", "USED", "GRANT", "CHANNELS"], rows);
        format!("{table}\naccess mode: {}", output::enum_name(r.mode().as_str_name(), "ACCESS_MODE_"))
    });
    Ok(())
}

async fn check(session: &Session, verify: bool) -> Result<(), Failure> {
    let response = session.call(v1::CheckAuditTrailRequest { verify }).await?;
    output::print(session.format, &response, |r| {
        let rows = r.logs.iter().map(|log| {
            [
                log.node.to_string(),
                format!("{}..{}", log.first_sequence, log.last_sequence),
                output::timestamp(log.first_at.as_ref()),
                output::timestamp(log.last_at.as_ref()),
                log.committed_sequence.to_string(),
                log.problems.join("; "),
            ]
        });
        let table = output::table(["NODE", "RECORDS", "FIRST", "LAST", "COMMITTED", "PROBLEMS"], rows);
        let backlog = r.siem_backlog.map(|count| format!("\nwaiting for the SIEM: {count}"));
        table + &backlog.unwrap_or_default()
    });
    if response.logs.iter().all(|log| log.problems.is_empty()) {
        Ok(())
    } else {
        Err(Failure::Broken("the audit trail has problems".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_is_described_by_the_cases_that_it_reaches() {
        let said = |kind: &str, actions: &[&str]| {
            let actions = actions.iter().map(|action| (*action).to_owned()).collect();
            grant(&v1::Grant { kind: kind.into(), actions, ..Default::default() })
        };
        assert_eq!(said("portal", &[]), "revoked");
        assert_eq!(said("admin", &["run-cluster"]), "no cases: run-cluster");
        assert_eq!(said("admin", &["read-cases"]), "all cases: read-cases");
    }

    #[test]
    fn the_last_day_of_a_period_is_included() {
        assert_eq!(moment("22.12.2026", 1), moment(" 2026-12-23", 0));
        assert_eq!(moment("1970-01-01T07:00:09+07:00", 1), Ok(9));
        assert!(moment("31.02.2026", 0).is_err() && moment("22.12.26", 0).is_err());
    }
}
