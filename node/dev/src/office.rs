//! Leaves the offices as a person who tries the demo should find them: the story's windows are closed, visitors wait, and a
//! register awaits the courier. The ledger records the tickets, so the final check covers them.

use crate::{
    client::DemoClient,
    fixtures::{self, BUSY_OFFICE, STORY_OFFICE},
    hours,
    ledger::Ledger,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result};
use okno_client::v1 as proto;

/// The services for which visitors wait, in the order of their arrival.
const WAITING: [&str; 3] = ["mvd.passport", "portal.account", "rosreestr.extract"];
/// The authority to which the courier goes today.
const COURIER_TO: &str = "rosreestr";

/// Adds the hours, the staff's СНИЛС and the visitors, and lists the cases `for_courier` on a register.
pub async fn leave(
    admin: &DemoClient,
    officer: &DemoClient,
    for_courier: &[String],
    ledger: &Ledger,
    terminal: &Terminal,
) -> Result<()> {
    hours::set(admin).await?;
    for (person, snils) in fixtures::STAFF_SNILS {
        let request = proto::GetSignatoryRequest { read: None, person_id: person.into() };
        if admin.read(request).await.context("reading an employee's СНИЛС")?.snils.is_empty() {
            let request =
                proto::PutSignatoryRequest { meta: None, person_id: person.into(), snils: snils.into() };
            admin.read(request).await.context("setting an employee's СНИЛС")?;
        }
    }
    for office in [STORY_OFFICE, BUSY_OFFICE] {
        close_windows(officer, office).await.context("closing the windows")?;
    }
    if !for_courier.is_empty() {
        print_register(officer, for_courier).await.context("making the courier's register")?;
    }
    for service in WAITING {
        officer.take_ticket(ledger, STORY_OFFICE, service).await.context("taking a ticket")?;
    }
    let visitors = terminal.counted(WAITING.len(), ["посетитель", "посетителя", "посетителей"], "visitor");
    terminal.step(&tr!(
        terminal,
        "В зале снова обычный день: в очереди {visitors}",
        "The hall has an ordinary day again, with {visitors} in the queue"
    ));
    Ok(())
}

/// Closes the open windows that have no visitor. The head would otherwise see the story's workstation as lost.
async fn close_windows(officer: &DemoClient, office: &str) -> Result<()> {
    let desks =
        officer.read(proto::ListDesksRequest { office: office.into(), ..Default::default() }).await?.desks;
    for desk in
        desks.into_iter().filter(|desk| desk.state() == proto::DeskState::Open && desk.ticket.is_none())
    {
        officer
            .read(proto::CloseWindowRequest {
                office: office.into(),
                window: desk.window,
                ..Default::default()
            })
            .await?;
    }
    Ok(())
}

async fn print_register(officer: &DemoClient, cases: &[String]) -> Result<()> {
    let open = proto::OpenTransferRequest {
        office: STORY_OFFICE.into(),
        authority: COURIER_TO.into(),
        ..Default::default()
    };
    let transfer_id = officer.read(open).await?.transfer.context("no register was opened")?.transfer_id;
    for case in cases {
        let (transfer_id, case) = (transfer_id.clone(), case.clone());
        officer.read(proto::AddToTransferRequest { transfer_id, case, ..Default::default() }).await?;
    }
    officer.read(proto::PrintTransferRequest { meta: None, transfer_id }).await?;
    Ok(())
}
