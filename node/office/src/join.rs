//! Taking an invitation, and a new recovery code for a lost one. Both need the line, and a program that does not run.

use crate::{exchange::Exchange, locked::pass_of, nodes::Nodes, settings::Settings};
use anyhow::{Context as _, Result, bail};
use okno_domain::{
    exchange::Content,
    outpost::{Pass, Verdict},
};
use okno_runtime::office::{Ask, Said};
use okno_sealed::{Machine, RecoveryCode, Secret};
use std::time::{Duration, Instant};

/// For a cluster that does not answer: longer than an election, and short enough for somebody who waits.
const GIVE_UP_AFTER: Duration = Duration::from_secs(20);
const AGAIN_AFTER: Duration = Duration::from_millis(250);

/// Returns the machine's generation with its code. A join that broke off may be made again with the same invitation.
pub async fn join(settings: &Settings, invitation: &str) -> Result<(u64, RecoveryCode)> {
    let mut exchange = Exchange::new(Nodes::new(settings)?);
    let mut machine = Machine::create(&settings.office.data_dir, &settings.office.code)?;
    let (code, pass) = (okno_api::offline::pass::invitation(invitation), pass_of(&machine));
    let claim = Ask::Claim { code, pass: pass.clone(), secret: Content(Secret::random()?.bytes().to_vec()) };
    let standing = answer(&mut exchange, claim).await.context("the invitation was not taken")?.standing;
    if standing.verdict != Verdict::InCharge {
        bail!("the invitation was not taken: it is mistyped, used, older than a day, or another office's");
    }
    // Not the one just made: after a lost answer the cluster has kept that of the first claim.
    let secret = secret(&mut exchange, Pass { generation: standing.generation, ..pass }).await?;
    Ok((standing.generation, machine.joined(standing.generation, &secret)?))
}

/// The code before it no longer opens this disk.
pub async fn new_code(settings: &Settings) -> Result<RecoveryCode> {
    let mut exchange = Exchange::new(Nodes::new(settings)?);
    let mut machine = Machine::load(&settings.office.data_dir)?;
    machine.begin_start().context("stop the service first")?;
    let secret = secret(&mut exchange, pass_of(&machine)).await?;
    machine.confirm_start()?;
    Ok(machine.renew_code(&secret)?)
}

async fn secret(exchange: &mut Exchange, pass: Pass) -> Result<Secret> {
    let said = answer(exchange, Ask::Attach { pass, written: None }).await?;
    match said.secret.filter(|_| said.standing.verdict == Verdict::InCharge) {
        Some(secret) => Ok(Secret::from_bytes(&secret.0)?),
        None => bail!("this machine is fenced: the cluster has given it up"),
    }
}

async fn answer(exchange: &mut Exchange, ask: Ask) -> Result<Said> {
    let began = Instant::now();
    loop {
        match exchange.plain(ask.clone()).await {
            Ok(said) => return Ok(said),
            Err(none) if none.refused => bail!("{}", none.why),
            Err(none) if began.elapsed() > GIVE_UP_AFTER => {
                bail!("the cluster does not answer: {}", none.why)
            }
            Err(_) => tokio::time::sleep(AGAIN_AFTER).await,
        }
    }
}
