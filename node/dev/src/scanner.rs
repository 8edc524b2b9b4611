//! `okno dev --scanner`: a stand-in scanner with which a person can try the scan button.

use crate::fixtures::STORY_OFFICE;
use anyhow::{Context, Result};
use okno_escl::stand_in::{Habits, Sheet, StandIn};

/// Runs the scanner on a loopback port until Ctrl-C.
pub async fn run(port: u16) -> Result<()> {
    let scanner =
        StandIn::start(port, Habits::default()).await.with_context(|| format!("listening on port {port}"))?;
    scanner.load(&[Sheet::TwoSided, Sheet::OneSided, Sheet::TwoSided]);
    let address = scanner.address();
    println!("Учебный сканер: {address}");
    println!("Укажите этот адрес на странице окна («Офисы и окна») или командой");
    println!("  oknoctl directory window put {STORY_OFFICE} 1 --scanner {address}");
    println!(
        "В лотке три листа. Положить ещё, замять бумагу или открыть крышку: http://{}/",
        scanner.socket()
    );
    tokio::signal::ctrl_c().await.context("waiting for Ctrl-C")
}
