//! The reason codes that the node itself returns, and the kinds of notices. The published reference is
//! generated from these tables.
//!
//! The domain's codes are in `okno_domain::refusal`, and the runtime's in `okno_runtime::REASONS`. A code is
//! part of the public interface, so it is stable and never changes its meaning.

/// The node's reason codes, each with its gRPC status code and its meaning.
pub const REASONS: &[(&str, &str, &str)] = &[
    (
        "ACCOUNT_UNFINISHED",
        "PERMISSION_DENIED",
        "the account must first change the password set by an administrator, or set up its second factor",
    ),
    (
        "BACKUP_BUSY",
        "UNAVAILABLE",
        "the target is in use by another backup, a verification or a restore, or a restored node is not verified and purged yet",
    ),
    ("BACKUP_FAILED", "UNAVAILABLE", "the backup failed; earlier backups are unaffected"),
    ("BACKUP_NO_TARGET", "FAILED_PRECONDITION", "the node has no backup target in its settings"),
    (
        "BACKUP_REFUSED",
        "FAILED_PRECONDITION",
        "the target is not prepared, is not mounted, has a newer format, or is on the same device as the data",
    ),
    (
        "BODY_FORGOTTEN",
        "NOT_FOUND",
        "the message is no longer stored: its one-year retention period has ended",
    ),
    (
        "CERTIFICATE_WITHOUT_IDENTITY",
        "UNAUTHENTICATED",
        "the certificate contains no identity `okno://<cluster>/<kind>/<id>`",
    ),
    ("CERTIFICATE_WRONG_CLUSTER", "UNAUTHENTICATED", "the certificate belongs to another cluster"),
    ("CERTIFICATE_WRONG_KIND", "PERMISSION_DENIED", "this listener does not accept this kind of certificate"),
    (
        "CHECKPOINTS_BEHIND",
        "UNAVAILABLE",
        "the signed checkpoints have not reached the newest rows of the case yet",
    ),
    (
        "CONNECTORS_FULL",
        "RESOURCE_EXHAUSTED",
        "the limit of attached connectors is reached for the node or for this certificate",
    ),
    ("CONNECTOR_FLOODS", "RESOURCE_EXHAUSTED", "the connector has reached its limit of concurrent calls"),
    (
        "CONNECTOR_LOOPS",
        "RESOURCE_EXHAUSTED",
        "the connector attaches too often: wait ten seconds before the next attempt",
    ),
    (
        "CONNECTOR_REPLACED",
        "UNAVAILABLE",
        "another stream of this instance replaced this one: two processes must not share an instance",
    ),
    ("CONNECTOR_SILENT", "UNAVAILABLE", "the connector missed three heartbeats: attach again"),
    ("CONNECTOR_UNKNOWN", "NOT_FOUND", "the node's settings have no connector of this name"),
    (
        "DEADLINE_EXCEEDED",
        "DEADLINE_EXCEEDED",
        "the deadline passed before the outcome was known: retry with the same request id",
    ),
    ("ESIA_AWAY", "FAILED_PRECONDITION", "ESIA or the signer does not respond; the node's log shows which"),
    ("ESIA_OFF", "FAILED_PRECONDITION", "ESIA or the signer is not configured on this node"),
    (
        "ESIA_REFUSES",
        "PERMISSION_DENIED",
        "ESIA rejected the code or the node's request; its response is in the node's log",
    ),
    ("ESIA_TAKEN", "FAILED_PRECONDITION", "another account is linked to this ESIA user"),
    ("ESIA_UNTRUE", "PERMISSION_DENIED", "the token's signature, issuer, audience or time is invalid"),
    ("FILES_BEHIND", "FAILED_PRECONDITION", "the remaining members have not fetched all files yet"),
    (
        "FILES_DAY_FULL",
        "FAILED_PRECONDITION",
        "the office, portal or connector has reached its daily upload limit",
    ),
    ("FILES_UNAVAILABLE", "UNAVAILABLE", "this node cannot read or write files at the moment; another may"),
    (
        "FILE_HASH_WRONG",
        "INVALID_ARGUMENT",
        "the SHA-256 of the uploaded bytes does not match; they are discarded",
    ),
    ("FILE_INFECTED", "INVALID_ARGUMENT", "the virus scanner found a threat in the file; it is discarded"),
    (
        "FILE_IN_WORK",
        "UNAVAILABLE",
        "the node is still checking or replicating the file: retry on the same node",
    ),
    ("FILE_NOT_SCANNED", "INVALID_ARGUMENT", "the file exceeds a limit of the virus scanner"),
    (
        "FILE_NO_QUORUM",
        "UNAVAILABLE",
        "too few members have stored the file; the node retains it for a retry",
    ),
    (
        "FILE_ON_ITS_WAY",
        "FAILED_PRECONDITION",
        "an office stored the file while offline and has not uploaded it yet",
    ),
    ("FILE_OUT_OF_REACH", "UNAVAILABLE", "no reachable member has an intact replica of the file"),
    (
        "FILE_REFUSED",
        "INVALID_ARGUMENT",
        "the file does not match its name, or is damaged, encrypted or too costly to process; see the detail `why`",
    ),
    ("FILE_TOO_LARGE", "INVALID_ARGUMENT", "the file is larger than the settings allow"),
    ("FILE_UNKNOWN", "NOT_FOUND", "there is no such file, or the caller may not read it"),
    ("INTERNAL", "INTERNAL", "an internal server error occurred"),
    (
        "LEARNER_BEHIND",
        "FAILED_PRECONDITION",
        "the learner has not caught up with the log or the files, or has not responded within 2 s",
    ),
    (
        "LEASE_LOST",
        "UNAVAILABLE",
        "the workstation's lease expired, or another of its streams holds the lease: attach again",
    ),
    ("MEMBERS_FULL", "FAILED_PRECONDITION", "the cluster has reached its member limit"),
    ("MEMBER_ADDRESS_TAKEN", "FAILED_PRECONDITION", "another member uses this address"),
    ("MEMBER_ALREADY", "FAILED_PRECONDITION", "the node is already a member, at another address"),
    ("MEMBER_CHANGE_IN_FLIGHT", "UNAVAILABLE", "another change of members is under way"),
    (
        "MEMBER_CHANGE_LATER",
        "UNAVAILABLE",
        "a leadership change is in progress; the membership was not changed",
    ),
    ("MEMBER_ID_USED", "FAILED_PRECONDITION", "a node id cannot be reused: choose one that was never used"),
    ("MEMBER_INVALID", "FAILED_PRECONDITION", "the node id must be at least 1, and an address is required"),
    ("MEMBER_UNKNOWN", "FAILED_PRECONDITION", "the node is not a member"),
    ("MESSAGE_MALFORMED", "INVALID_ARGUMENT", "the message cannot be decoded"),
    ("MESSAGE_TOO_LARGE", "INVALID_ARGUMENT", "the message exceeds the node's size limit"),
    ("METHOD_NOT_ALLOWED", "PERMISSION_DENIED", "a certificate of this kind may not call the method"),
    ("METHOD_UNKNOWN", "PERMISSION_DENIED", "this server has no such method"),
    ("NODE_BEHIND", "UNAVAILABLE", "the node has not reached the resume token's index yet"),
    (
        "NODE_CLOSED",
        "UNAVAILABLE",
        "the node accepts no calls: it is shutting down or quarantined, or a standby has or may have replaced its site",
    ),
    ("NODE_NOT_READY", "UNAVAILABLE", "the node has not joined the cluster yet"),
    (
        "NODE_QUARANTINED",
        "UNAVAILABLE",
        "the node quarantined itself because its data failed a check; call another node",
    ),
    ("NODE_STOPPING", "UNAVAILABLE", "the node is shutting down: resume the stream on another node"),
    (
        "NOT_LEADER",
        "UNAVAILABLE",
        "only the leader serves this call; the metadata `okno-leader` identifies it",
    ),
    ("NO_LEADER", "UNAVAILABLE", "no leader is known at the moment"),
    (
        "OFFICE_ACCOUNT_FOREIGN",
        "PERMISSION_DENIED",
        "an office server serves only its office's staff and devices; others use the cluster's web interface",
    ),
    (
        "OFFICE_MACHINE_UNATTACHED",
        "UNAVAILABLE",
        "the cluster has not yet confirmed this start of the office server",
    ),
    ("OUTCOME_UNKNOWN", "ABORTED", "the call may have taken effect: retry with the same request id"),
    ("OVERLOADED", "RESOURCE_EXHAUSTED", "a limit is reached; retry later"),
    (
        "PAGE_TOKEN_STALE",
        "INVALID_ARGUMENT",
        "the page or resume token was issued elsewhere, is damaged or belongs to another filter",
    ),
    (
        "POWER_FAILING",
        "UNAVAILABLE",
        "the node is shutting down because power is failing and accepts no new work; try another node",
    ),
    (
        "PROOF_UNSIGNED",
        "FAILED_PRECONDITION",
        "the node cannot sign, because its certificate is not valid now",
    ),
    (
        "PURGE_UNFINISHED",
        "FAILED_PRECONDITION",
        "erased data is still on the node's disk or in the bucket; the message says why",
    ),
    (
        "QUORUM_WOULD_BE_LOST",
        "FAILED_PRECONDITION",
        "too few connected, up-to-date members would remain to form a quorum",
    ),
    ("RECEIPT_UNKNOWN", "NOT_FOUND", "no case has this number, or the receipt's code is wrong"),
    (
        "REPORTS_BEHIND",
        "UNAVAILABLE",
        "this node is still processing its journal, or stores no report data; try another node",
    ),
    ("REPORTS_BUSY", "RESOURCE_EXHAUSTED", "the node has reached its limit of concurrent reports"),
    (
        "RIGHTS_CHANGED",
        "UNAVAILABLE",
        "the stream ended because its caller's role or offices changed; open it again",
    ),
    (
        "SCANNER_UNAVAILABLE",
        "FAILED_PRECONDITION",
        "the virus scanner does not answer; upload the file again later",
    ),
    (
        "SECOND_FACTOR_NEEDED",
        "FAILED_PRECONDITION",
        "the password is correct, but the second-factor code is missing",
    ),
    (
        "SECURITY_LOG_UNAVAILABLE",
        "UNAVAILABLE",
        "the call must be recorded in the security log, which cannot be written",
    ),
    (
        "SIGNER_AWAY",
        "FAILED_PRECONDITION",
        "the signature was not verified: the signer is not configured, does not respond or lacks a revocation list",
    ),
    (
        "TRANSFER_BAD_TARGET",
        "FAILED_PRECONDITION",
        "the target of a leadership transfer must be another voting member",
    ),
    ("TRANSFER_BUSY", "UNAVAILABLE", "another leadership transfer is in progress"),
    ("TRANSFER_ELSEWHERE", "FAILED_PRECONDITION", "a member other than the requested one became the leader"),
    (
        "TRANSFER_NO_TARGET",
        "FAILED_PRECONDITION",
        "no other member is sufficiently up to date to become the leader",
    ),
    ("TRANSFER_TIMED_OUT", "UNAVAILABLE", "the target did not become the leader in time"),
    (
        "TRIES_EXHAUSTED",
        "PERMISSION_DENIED",
        "there were too many failed receipt lookups for this number, address or caller",
    ),
    (
        "UPLOAD_INCOMPLETE",
        "FAILED_PRECONDITION",
        "the upload is incomplete: resume at the offset in the detail `received`",
    ),
    ("VISIT_BOOKED", "FAILED_PRECONDITION", "a visit is already booked for this case"),
    ("WATCHES_FULL", "RESOURCE_EXHAUSTED", "the node or the caller has reached its limit of watches"),
    (
        "WATCH_TOO_SLOW",
        "RESOURCE_EXHAUSTED",
        "the client read nothing from the stream for 30 s: resume with the last token",
    ),
    ("WORKSTATIONS_FULL", "RESOURCE_EXHAUSTED", "the node has reached its limit of attached workstations"),
    ("WORKSTATION_FOREIGN", "PERMISSION_DENIED", "the certificate belongs to another workstation"),
];

/// The kinds of notices sent to workstations, each with its meaning.
pub const NOTICES: &[(&str, &str)] = &[
    ("ALARM_OVER", "a previously reported alarm has cleared"),
    ("LEADER_CHANGED", "another node became the leader"),
    ("LEADER_KNOWN", "a leader is known again"),
    ("MEMBER_DOWN", "the reporting node cannot reach another node; active until that node is back"),
    ("MEMBER_UP", "a node is reachable again"),
    ("NODE_QUARANTINED", "the reporting node quarantined itself because its data failed a check"),
    ("NODE_STOPPING", "the reporting node is shutting down: attach to another node"),
    ("NO_LEADER", "no leader is known and changes are not accepted; active until a leader is known"),
    ("WORKSTATION_LOST", "a workstation's lease expired"),
];

/// Renders the reasons, notices and alarms as Markdown tables for `docs/client-developer/reasons.md`.
pub fn markdown() -> String {
    use okno_infra::alarms::KINDS;
    use std::fmt::Write;
    let mut text = String::from("| Reason | gRPC code | Meaning |\n|---|---|---|\n");
    for (code, status, meaning) in REASONS {
        let _ = writeln!(text, "| `{code}` | {status} | {meaning} |");
    }
    text.push_str("\n| Refused by the runtime | Meaning |\n|---|---|\n");
    for (code, meaning) in okno_runtime::REASONS {
        let _ = writeln!(text, "| `{code}` | {meaning} |");
    }
    text.push_str("\n| Notice | Meaning |\n|---|---|\n");
    for (kind, meaning) in NOTICES {
        let _ = writeln!(text, "| `{kind}` | {meaning} |");
    }
    text.push_str(
        "\n| Alarm | Severity | Sent to workstations | Runbook | User message |\n|---|---|---|---|---|\n",
    );
    for row in KINDS {
        let (kind, severity, runbook) = (row.kind, row.severity.name(), row.runbook);
        let notified = if row.notify { "yes" } else { "" };
        let _ = writeln!(
            text,
            "| `{kind}` | {severity} | {notified} | [{runbook}](../runbooks/{runbook}.md) | {} |",
            row.text_ru
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{collections::BTreeSet, path::Path};

    /// The domain's reason codes that read handlers also return, with the same meaning, or whose fields the API describes.
    const DOMAIN_CODES: &[&str] = &[
        "COMMIT_TOO_LARGE",
        "ACCESS_DENIED",
        "CALENDAR_YEAR_MISSING",
        "CASE_UNKNOWN",
        "FIELD_INVALID",
        "OFFICE_FOREIGN",
        "SIGN_IN_LOCKED",
        "SIGN_IN_WRONG",
        "PERSON_UNKNOWN",
        "ANSWERS_INVALID",
        "ANSWERS_MISSING",
        "CATALOGUE_INVALID",
        "ENTITY_ID_MALFORMED",
        "TEMPLATE_INVALID",
    ];

    /// Collects the string literals that look like reason codes from the source files that create failures.
    fn codes_in_sources() -> BTreeSet<String> {
        let node = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut files = vec![node.join("../libs/pki/src/identity.rs")];
        let mut folders =
            ["api/src", "server/src/features", "server/src/tasks"].map(|folder| node.join(folder)).to_vec();
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).expect("listed") {
                let path = entry.expect("an entry").path();
                if path.is_dir() { &mut folders } else { &mut files }.push(path);
            }
        }
        let mut found = BTreeSet::new();
        // Conversions quote the names of protobuf enum values, which are no reason codes. The descriptions of audit
        // records translate codes that were returned elsewhere. The reader of connectors' output quotes log levels.
        let skipped = ["convert.rs", "audit/describe.rs", "connectors/output.rs"];
        for file in files.iter().filter(|file| !skipped.iter().any(|name| file.ends_with(name))) {
            let text = std::fs::read_to_string(file).expect("read");
            let text = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
            for quoted in text.split('"').skip(1).step_by(2) {
                let form_ok = quoted.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
                if form_ok
                    && quoted.len() > 4
                    && !["CARGO_PKG_VERSION", "OKTMO", "OUT_DIR", "SUPPRESSED"].contains(&quoted)
                {
                    found.insert(quoted.to_owned());
                }
            }
        }
        found
    }

    #[test]
    fn lists_are_complete_and_ordered() {
        let listed: BTreeSet<String> = REASONS
            .iter()
            .map(|(code, ..)| *code)
            .chain(NOTICES.iter().map(|(kind, _)| *kind))
            .chain(DOMAIN_CODES.iter().copied())
            .map(str::to_owned)
            .collect();
        assert_eq!(codes_in_sources(), listed);
        assert!(REASONS.windows(2).all(|pair| pair[0].0 < pair[1].0), "in order of codes");
        assert!(NOTICES.windows(2).all(|pair| pair[0].0 < pair[1].0), "in order of kinds");
    }

    #[test]
    fn every_alarm_has_advice() {
        let generic = okno_client::advice::of("").title_en;
        for row in okno_infra::alarms::KINDS {
            assert_ne!(okno_client::advice::of(row.runbook).title_en, generic, "{}", row.kind);
        }
    }

    #[test]
    fn published_list_is_complete() {
        crate::published::check("client-developer/reasons.md", "reasons of the node", &markdown());
    }
}
