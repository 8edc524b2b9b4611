//! `okno dev --scanner`: a stand-in scanner with which a person can try the scan button.

use crate::{
    fixtures::STORY_OFFICE,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result};
use okno_escl::stand_in::{Habits, Sheet, StandIn};

/// Runs the scanner on a loopback port until Ctrl-C.
pub async fn run(port: u16, terminal: &Terminal) -> Result<()> {
    let scanner =
        StandIn::start(port, Habits::default()).await.with_context(|| format!("listening on port {port}"))?;
    scanner.load(&[Sheet::TwoSided, Sheet::OneSided, Sheet::TwoSided]);
    let (address, socket) = (scanner.address(), scanner.socket());
    terminal.plain(&tr!(
        terminal,
        "Учебный сканер: {address}\nУкажите этот адрес на странице окна («Офисы и окна») или командой",
        "The stand-in scanner: {address}\nEnter this address on a window's page (Offices and windows), or run"
    ));
    terminal.plain(&format!("  oknoctl directory window put {STORY_OFFICE} 1 --scanner {address}"));
    terminal.plain(&tr!(
        terminal,
        "В лотке три листа. Положить ещё, замять бумагу или открыть крышку: http://{socket}/",
        "The tray holds three sheets. Add more, jam the paper or open the cover: http://{socket}/"
    ));
    tokio::signal::ctrl_c().await.context("waiting for Ctrl-C")
}
