//! `oknoctl directory absence …`: the absences of staff and their substitutes.

use super::directory::version;
use crate::cli::{
    Failure, Session,
    output::{self, table},
};
use clap::Subcommand;
use okno_client::v1::{ListAbsencesRequest, PutAbsenceRequest, RemoveAbsenceRequest};

#[derive(Debug, Subcommand)]
pub enum AbsenceCommand {
    /// Add an absence, or replace the one with the same first day
    Put {
        person: String,
        /// The first day
        #[arg(long, value_name = "DATE")]
        from: String,
        /// The last day
        #[arg(long, value_name = "DATE")]
        to: String,
        /// Id of the colleague who stands in
        #[arg(long)]
        substitute: Option<String>,
    },
    /// List the current and planned absences in an office
    Show { office: String },
    /// Remove an absence
    Remove {
        person: String,
        /// Its first day
        #[arg(long, value_name = "DATE")]
        from: String,
    },
}

pub async fn run(session: &Session, command: AbsenceCommand) -> Result<(), Failure> {
    match command {
        AbsenceCommand::Put { person, from, to, substitute } => {
            let (meta, substitute) = (session.meta(), substitute.unwrap_or_default());
            let request =
                PutAbsenceRequest { meta, person_id: person, first_day: from, last_day: to, substitute };
            output::print(session.format, &session.call(request).await?, |r| version(r.version));
        }
        AbsenceCommand::Remove { person, from } => {
            let request = RemoveAbsenceRequest { meta: session.meta(), person_id: person, first_day: from };
            output::print(session.format, &session.call(request).await?, |r| version(r.version));
        }
        AbsenceCommand::Show { office } => {
            let response = session.call(ListAbsencesRequest { read: session.read(), office }).await?;
            output::print(session.format, &response, |r| {
                let rows = r.absences.iter().map(|one| {
                    [&one.person_id, &one.person_name, &one.first_day, &one.last_day, &one.substitute]
                        .map(String::clone)
                });
                table(["ID", "NAME", "FROM", "TO", "SUBSTITUTE"], rows)
            });
        }
    }
    Ok(())
}
