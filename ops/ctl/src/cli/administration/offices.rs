//! `oknoctl office …`: manages office servers, and the tasks created when their offline work conflicts with
//! the cluster.

use crate::cli::{
    Failure, Format, Session,
    output::{self, enum_name, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1;
use std::fmt::Write;

/// The length of an invitation code, and the size of the groups in which it is displayed.
const CODE: (usize, usize) = (24, 4);
/// The number of tasks requested per page.
const PAGE_SIZE: u32 = 200;

#[derive(Debug, Subcommand)]
pub enum OfficeCommand {
    /// Generate the one-time code with which an office server joins; the office's previous server is retired
    Invite {
        office: String,
        /// How many case numbers to reserve for the server's offline use, at most 50000 [default: 5000]
        #[arg(long)]
        reserve: Option<u32>,
        /// Code of an earlier invitation whose outcome is unknown, to retry it with --request-id
        #[arg(long)]
        code: Option<String>,
    },
    /// Fence a stolen or broken office server; the cluster takes over the office's queue again
    GiveUp { office: String },
    /// Allow a retired office server to unlock its disk and sync its cases and bookings, for one week
    Admit {
        office: String,
        /// Generation of the server, as shown by `office list`
        generation: u64,
    },
    /// List the offices that have or had a server
    List { office: Option<String> },
    /// List the open conflicts between an office's offline work and the cluster
    Tasks { office: String },
    /// Mark a task as resolved
    CloseTask {
        office: String,
        number: u64,
        /// Description of how the conflict was resolved
        #[arg(long)]
        note: String,
    },
}

pub async fn run(session: &Session, command: OfficeCommand) -> Result<(), Failure> {
    match command {
        OfficeCommand::Invite { office, reserve, code } => invite(session, office, reserve, code).await?,
        OfficeCommand::GiveUp { office } => {
            session.confirm(&format!(
                "The machine of {office} is fenced. What it has not told yet stays on its disk until it is admitted."
            ))?;
            let response = session.call(v1::GiveUpMachineRequest { meta: session.meta(), office }).await?;
            output::print(session.format, &response, |_| {
                "given up: the office works on the centre's pages. If the machine was stolen, revoke its certificate too".to_owned()
            });
        }
        OfficeCommand::Admit { office, generation } => {
            let request = v1::AdmitMachineRequest { meta: session.meta(), office, generation };
            output::print(session.format, &session.call(request).await?, |_| {
                "admitted: for a week the machine may open its disk and tell its cases and bookings"
                    .to_owned()
            });
        }
        OfficeCommand::List { office } => {
            let request =
                v1::ListOfficeMachinesRequest { read: session.read(), office: office.unwrap_or_default() };
            output::print(session.format, &session.call(request).await?, servers);
        }
        OfficeCommand::Tasks { office } => {
            output::print(session.format, &all_tasks(session, office).await?, tasks)
        }
        OfficeCommand::CloseTask { office, number, note } => {
            let request = v1::CloseOfficeTaskRequest { meta: session.meta(), office, number, note };
            output::print(session.format, &session.call(request).await?, |_| "closed".to_owned());
        }
    }
    Ok(())
}

async fn invite(
    session: &Session,
    office: String,
    reserve: Option<u32>,
    code: Option<String>,
) -> Result<(), Failure> {
    if !session.is_retry() {
        let known = session
            .call(v1::ListOfficeMachinesRequest { read: session.read(), office: office.clone() })
            .await?;
        let mut servers = known.offices.iter().flat_map(|office| &office.machines);
        if servers.any(|server| server.stage() == v1::MachineStage::InCharge) {
            session.confirm_strictly(&format!(
                "{office} has a machine in charge. A new invitation gives it up."
            ))?;
        }
    }
    let code = code.unwrap_or_else(|| {
        let letters: Vec<char> = okno_client::new_code(CODE.0).chars().collect();
        letters.chunks(CODE.1).map(String::from_iter).collect::<Vec<_>>().join("-")
    });
    let reserve = reserve.unwrap_or_default();
    let request = v1::InviteMachineRequest { meta: session.meta(), office, code: code.clone(), reserve };
    let response = session.call(request).await.inspect_err(|failure| {
        if failure.exit_code() == output::exit::UNKNOWN && session.format == Format::Table {
            eprintln!("oknoctl: to repeat this very invitation, add --code {code}");
        }
    })?;
    if session.format == Format::Json {
        let mut json = output::to_json(&response);
        json["code"] = code.into();
        output::line(&json.to_string());
    } else {
        output::line(&format!(
            "generation {} is invited; the code works once, within a day. On the office's machine run, as root,\n  runuser -u okno-office -- okno-office join --code {code}",
            response.generation
        ));
    }
    Ok(())
}

fn servers(response: &v1::ListOfficeMachinesResponse) -> String {
    if response.offices.is_empty() {
        return "no office has a machine".to_owned();
    }
    let rows = response.offices.iter().flat_map(|office| {
        office.machines.iter().enumerate().map(move |(index, server)| {
            // Show office-wide values only in the row of the newest server.
            let own = |text: String| if index == 0 { text } else { String::new() };
            [
                own(office.office.clone()),
                server.generation.to_string(),
                enum_name(server.stage().as_str_name(), "MACHINE_STAGE_"),
                timestamp(server.since.as_ref()),
                server.told.to_string(),
                own(timestamp(office.alone_since.as_ref())),
                own(office.numbers.to_string()),
                own(office.tasks_open.to_string()),
            ]
        })
    });
    table(["OFFICE", "GENERATION", "STAGE", "SINCE", "TOLD", "ALONE SINCE", "NUMBERS", "TASKS"], rows)
}

async fn all_tasks(session: &Session, office: String) -> Result<v1::ListOfficeTasksResponse, Failure> {
    let mut request =
        v1::ListOfficeTasksRequest { read: session.read(), office, after: 0, page_size: PAGE_SIZE };
    let mut all = v1::ListOfficeTasksResponse::default();
    for _ in 0..crate::cli::PAGES_MAX {
        let mut page = session.call(request.clone()).await?;
        let last =
            page.tasks.last().map(|task| task.number).filter(|_| page.tasks.len() >= PAGE_SIZE as usize);
        all.tasks.append(&mut page.tasks);
        (all.meta, all.open) = (page.meta, page.open);
        let Some(last) = last else { break };
        request.after = last;
    }
    Ok(all)
}

fn tasks(response: &v1::ListOfficeTasksResponse) -> String {
    if response.tasks.is_empty() {
        return "no open tasks".to_owned();
    }
    let mut text = String::new();
    for task in &response.tasks {
        let case = if task.case_number.is_empty() { &task.case_id } else { &task.case_number };
        let status = if task.stands { "in force" } else { "not in force" };
        let _ = writeln!(text, "{}  {}  {case}", task.number, task.title);
        let _ = writeln!(
            text,
            "  in the office, {}, {} ({status}):",
            timestamp(task.done_at.as_ref()),
            task.done_by
        );
        let _ = writeln!(text, "    {}", task.in_office.join("\n    "));
        let _ = writeln!(text, "  in the cluster:\n    {}", task.in_cluster.join("\n    "));
        let _ = writeln!(text, "  {}\n", task.advice);
    }
    text
}
