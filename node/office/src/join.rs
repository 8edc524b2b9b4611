//! Joining the cluster with an invitation, and replacing a lost recovery code. Both need the link to be up
//! and the server to be stopped.

use crate::{exchange::Exchange, locked::pass_of, nodes::Nodes, settings::Settings};
use anyhow::{Context as _, Result, bail};
use okno_domain::{
    exchange::Content,
    office_sync::{Pass, Verdict},
};
use okno_runtime::office::{Ask, Said};
use okno_sealed::{Machine, RecoveryCode, Secret};
use std::time::{Duration, Instant};

/// How long to retry while the cluster does not respond. It is longer than an election, but short enough for
/// a person to wait.
const GIVE_UP_AFTER: Duration = Duration::from_secs(20);
const AGAIN_AFTER: Duration = Duration::from_millis(250);

/// Joins the cluster, and returns this server's generation and recovery code. An interrupted join can be
/// repeated with the same invitation.
pub async fn join(settings: &Settings, invitation: &str) -> Result<(u64, RecoveryCode)> {
    let mut exchange = Exchange::new(Nodes::new(settings)?);
    let mut machine = Machine::create(&settings.office.data_dir, &settings.office.code)?;
    let (code, pass) = (okno_api::offline::pass::invitation(invitation), pass_of(&machine));
    let claim = Ask::Claim { code, pass: pass.clone(), secret: Content(Secret::random()?.bytes().to_vec()) };
    let standing = answer(&mut exchange, claim).await.context("the invitation was not taken")?.standing;
    if standing.verdict != Verdict::InCharge {
        bail!("the invitation was not taken: it is mistyped, used, older than a day, or another office's");
    }
    // Fetch the secret rather than use the one just generated: if a response was lost, the cluster has the
    // secret of the first claim.
    let secret = secret(&mut exchange, Pass { generation: standing.generation, ..pass }).await?;
    Ok((standing.generation, machine.joined(standing.generation, &secret)?))
}

/// Issues a new recovery code. The previous code no longer unlocks this disk.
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
