//! The demo of the hall board and of a workstation failure (R-Q3, R-R1). The workstation's window is marked
//! unattended, and its visitor returns to the head of the queue. When the workstation reconnects, the window
//! resumes work.

use crate::{
    client::DemoClient,
    cluster::DevCluster,
    fixtures,
    ledger::Ledger,
    terminal::{Terminal, tr},
    workstation::{Workstation, wait_for_window},
};
use anyhow::{Context, Result, bail};
use okno_client::{Board, v1 as proto};
use std::time::Instant;

/// How long a called visitor stays assigned to an unattended window. It is short to keep the demo brief.
const GRACE_SECONDS: u32 = 3;
/// The window that calls the visitor after the workstation fails.
const OTHER_WINDOW: &str = "1";

pub struct HallDemo<'a> {
    pub terminal: &'a Terminal,
    pub kiosk: &'a DemoClient,
    pub officer: &'a DemoClient,
    pub ledger: &'a Ledger,
    pub service: &'a proto::Service,
}

impl HallDemo<'_> {
    /// Runs the hall demo. `station` is the workstation at the story's window, which the demo disconnects.
    pub async fn play(&self, cluster: &DevCluster, station: Workstation) -> Result<()> {
        let (office, window) = (fixtures::STORY_OFFICE, fixtures::STORY_WINDOW);
        let t = self.terminal;
        self.settings(cluster).await?;
        for window in [OTHER_WINDOW, window] {
            self.officer.clear_window(office, window, self.ledger).await.context("clearing a window")?;
        }

        let mut watch = cluster.client("board", fixtures::STORY_BOARD)?.board(office);
        let mut board = Board::default();
        let update = watch.next().await.context("watching the board")?;
        board.take(&update);
        let node = update.served_by;
        t.step(&tr!(t, "Табло зала показывает узел {node}", "Node {node} serves the hall board"));

        let ticket = self
            .kiosk
            .take_ticket(self.ledger, office, &self.service.code)
            .await
            .context("taking a ticket")?;
        loop {
            let called = self
                .officer
                .call_next(self.ledger, office, window)
                .await
                .context("calling the next visitor")?;
            if called.number == ticket.number {
                break;
            }
            self.officer.begin_service(self.ledger, &called, window).await.context("beginning to serve")?;
            self.officer.finish_service(self.ledger, &called, window).await.context("finishing to serve")?;
        }
        let spoken = loop {
            let displayed = board.entries().into_iter().find(|entry| {
                entry.ticket.as_ref().is_some_and(|displayed| displayed.number == ticket.number)
            });
            if let Some(entry) = displayed {
                break entry.spoken.clone();
            }
            board.take(&watch.next().await.context("watching the board")?);
        };
        let number = &ticket.number;
        t.step(&tr!(
            t,
            "Табло: {number} → окно {window}; в зале звучит «{spoken}»",
            "The board shows {number} → window {window}, and says «{spoken}»"
        ));

        drop(station);
        let died = Instant::now();
        t.step(&tr!(
            t,
            "Рабочее место окна {window} внезапно отключилось",
            "The workstation of window {window} dies"
        ));
        wait_for_window(self.officer, "the window that is left alone", |desk| desk.unattended).await?;
        let time = t.since(died);
        t.step(&tr!(
            t,
            "Через {time} окно {window} отмечено: за ним никого нет",
            "After {time}, window {window} is marked as unattended"
        ));
        wait_for_window(self.officer, "the visitor who goes back", |desk| desk.ticket.is_none()).await?;
        self.officer.open_window(office, OTHER_WINDOW).await.context("opening the other window")?;
        let again = self
            .officer
            .call_next(self.ledger, office, OTHER_WINDOW)
            .await
            .context("calling the visitor elsewhere")?;
        if again.number != ticket.number {
            bail!("ticket {} was not at the head of the queue: {} was", ticket.number, again.number);
        }
        t.step(&tr!(
            t,
            "Посетитель вернулся в начало очереди и вызван к окну {OTHER_WINDOW}",
            "The visitor is first in the queue again, and is called to window {OTHER_WINDOW}"
        ));
        self.officer.begin_service(self.ledger, &again, OTHER_WINDOW).await.context("beginning to serve")?;
        self.officer.finish_service(self.ledger, &again, OTHER_WINDOW).await.context("finishing to serve")?;

        let _station = Workstation::attach(cluster, self.officer).await?;
        t.step(&tr!(
            t,
            "Рабочее место вернулось, окно {window} снова принимает",
            "The workstation is back, and window {window} serves again"
        ));
        Ok(())
    }

    async fn settings(&self, cluster: &DevCluster) -> Result<()> {
        let admin = cluster.admin();
        let found = admin.queue_settings(fixtures::STORY_OFFICE).await?;
        let settings = proto::QueueSettings { unattended_grace_seconds: Some(GRACE_SECONDS), ..found };
        admin.put_queue_settings(settings).await.context("the settings of the office's queue")
    }
}
