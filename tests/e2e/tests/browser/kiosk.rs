//! Tests that a kiosk gives each visitor one ticket, however often they tap the screen.

use super::{centre, home};
use okno_e2e::{browser::Browser, people};

const ANOTHER_QUESTION: &str = "button[name=purpose][value='4']";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_visitor_gets_one_ticket() {
    let cluster = centre().await;
    let hall = Browser::open().await;
    hall.enrol(&cluster, &home(&cluster, 1), "kiosk", "hall-tikhaya").await;
    hall.see(ANOTHER_QUESTION, "").await;
    hall.count_prints().await;
    hall.double_click(ANOTHER_QUESTION).await;
    hall.see(".slip .ticket", "001").await;
    hall.has_printed(1).await;
    let paper = hall.printed_text().await;
    assert!(
        paper.contains("001") && !paper.contains("Готово"),
        "the ticket's sheet, not the screen: {paper}"
    );

    // Going back and tapping again shows the same ticket.
    hall.client.back().await.expect("the screen before");
    hall.click(ANOTHER_QUESTION).await;
    hall.see(".slip .ticket", "001").await;

    // The next visitor wants the same, right after.
    hall.press("Готово").await;
    hall.click(ANOTHER_QUESTION).await;
    hall.see(".slip .ticket", "002").await;
    let tickets = cluster.officer().tickets(people::QUIET_OFFICE).await.expect("tickets are listed");
    assert_eq!(tickets.len(), 2, "{tickets:?}");
}
