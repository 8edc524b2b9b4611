//! `oknoctl privacy`: retention terms, legal holds, erasure and people's requests (152-ФЗ).

mod erase;
mod purge;
mod requests;
mod terms;

use crate::cli::{Failure, Session, output};
use clap::Subcommand;
use okno_client::v1;

#[derive(Debug, Subcommand)]
pub enum PrivacyCommand {
    /// Show the retention terms, the operator's legal entity and the terms of people's requests
    Show,
    /// Set or remove a retention term, after showing what it would erase
    Term(terms::TermArgs),
    /// Name the operator's legal entity, and set the terms of people's requests
    Settings(terms::SettingsArgs),
    /// Place a legal hold on a record, which suspends its retention term
    Hold {
        /// A case's number or id, complaint/ID or entry/REGISTER/NUMBER
        record: String,
        /// Why the record must be kept, such as a court case's number
        #[arg(long)]
        reason: String,
    },
    /// Release the legal hold on a record
    Release {
        /// A case's number or id, complaint/ID or entry/REGISTER/NUMBER
        record: String,
        /// Why the hold has ended
        #[arg(long)]
        reason: String,
    },
    /// List the records that are on hold or blocked
    Holds,
    /// Erase a case for good, with its register entries and its only applicant's complaints
    Erase(erase::EraseArgs),
    /// List erased records, oldest first
    Erased(erase::Selection),
    /// Write the act of destruction and the log extract that Roskomnadzor's order 179 requires
    Act(erase::ActArgs),
    /// Remove what remains of erased records from the disk of every node now
    Purge,
    /// Find one person's cases, complaints and register entries in all offices
    Find {
        /// СНИЛС, ИНН or the number of an identity document; or a name, beginning with the last name
        person: String,
    },
    /// Register and answer people's requests about their data
    #[command(subcommand)]
    Request(requests::RequestCommand),
}

pub async fn run(session: &Session, command: PrivacyCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        PrivacyCommand::Show => terms::show(session).await?,
        PrivacyCommand::Term(args) => terms::put(session, args).await?,
        PrivacyCommand::Settings(args) => terms::put_settings(session, args).await?,
        PrivacyCommand::Hold { record, reason } => {
            let response = session.call(v1::PutHoldRequest { meta, record, reason, release: false }).await?;
            output::print(format, &response, |_| "the record is on hold".to_owned());
        }
        PrivacyCommand::Release { record, reason } => {
            session.confirm("Release the hold? If the record's term is over, it will be erased.")?;
            let response = session.call(v1::PutHoldRequest { meta, record, reason, release: true }).await?;
            output::print(format, &response, |_| "the hold is released".to_owned());
        }
        PrivacyCommand::Holds => {
            let request = v1::ListHoldsRequest { read, page_size: 200, page_token: String::new() };
            output::print(format, &session.list(request).await?, |r| records(&r.records));
        }
        PrivacyCommand::Erase(args) => erase::erase(session, args).await?,
        PrivacyCommand::Erased(selection) => erase::list(session, selection).await?,
        PrivacyCommand::Act(args) => erase::act(session, args).await?,
        PrivacyCommand::Purge => purge::run(session).await?,
        PrivacyCommand::Find { person } => {
            let response = find(session, person).await?;
            output::print(format, &response, |r| {
                let more = if r.partial {
                    "\nthe list is incomplete: search by a number, or again after these are erased"
                } else {
                    ""
                };
                r.copies
                    .iter()
                    .fold(person_records(&r.records), |text, copy| format!("{text}\n{}", copy.text))
                    + more
            });
        }
        PrivacyCommand::Request(command) => requests::run(session, command).await?,
    }
    Ok(())
}

/// Searches for a person's records, and warns if the cluster cannot find some kinds of them.
async fn find(session: &Session, person: String) -> Result<v1::FindPersonRecordsResponse, Failure> {
    let found = session.call(v1::FindPersonRecordsRequest { read: session.read(), person }).await?;
    if !found.caveat.is_empty() {
        eprintln!("oknoctl: warning: {}", found.caveat);
    }
    Ok(found)
}

/// Warns if documents are printed without the operator's name or address.
async fn warn_without_operator(session: &Session) -> Result<(), Failure> {
    let settings = session.call(v1::GetPrivacyPolicyRequest { read: session.read() }).await?.settings;
    if settings.is_none_or(|own| own.operator_name.is_empty() || own.operator_address.is_empty()) {
        eprintln!(
            "oknoctl: warning: the operator's name or address is blank in this document; set both with \
             `oknoctl privacy settings`, and write it again"
        );
    }
    Ok(())
}

/// Describes a record's state in a few words.
fn state(record: &v1::PrivacyRecord) -> String {
    if let Some(erasure) = &record.erasure {
        let at = output::timestamp(erasure.erased_at.as_ref());
        return format!("erased {at} ({}) {}", erasure.ground, erasure.reason).trim_end().to_owned();
    }
    let mut words = vec![if record.open { "open" } else { "ended" }.to_owned()];
    words.extend(record.hold.iter().map(|hold| format!("on hold: {}", hold.reason)));
    words.extend(record.blocked.then(|| "blocked".to_owned()));
    words.extend(record.consent_withdrawn.then(|| "consent withdrawn".to_owned()));
    words.join(", ")
}

fn records(records: &[v1::PrivacyRecord]) -> String {
    let row = |one: &v1::PrivacyRecord| {
        [one.kind.clone(), one.number.clone(), one.office.clone(), state(one), one.record.clone()]
    };
    output::table(["KIND", "NUMBER", "OFFICE", "STATE", "RECORD"], records.iter().map(row))
}

fn person_records(records: &[v1::PersonRecord]) -> String {
    let row = |one: &v1::PersonRecord| {
        let record = one.record.clone().unwrap_or_default();
        let notes =
            [(one.doubtful, "name only"), (one.representative, "representative"), (one.shared, "shared")];
        let notes: Vec<_> = notes.into_iter().filter_map(|(applies, note)| applies.then_some(note)).collect();
        let (person, state) = (format!("{} {}", one.name, one.birth_date), state(&record));
        [record.kind, record.number, person, notes.join(", "), state, record.record]
    };
    output::table(["KIND", "NUMBER", "PERSON", "NOTES", "STATE", "RECORD"], records.iter().map(row))
}
