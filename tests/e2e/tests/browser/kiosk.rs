//! Tests that a kiosk gives each visitor one ticket, however often they tap the screen, and that its keys fit fingers.

use super::{centre, home};
use okno_e2e::{browser::Browser, people};
use serde_json::json;

const ANOTHER_QUESTION: &str = "button[name=purpose][value='4']";
const BACKGROUND: &str = "return getComputedStyle(document.body).backgroundColor === arguments[0]";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_visitor_gets_one_ticket() {
    let cluster = centre(1).await;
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

    hall.press("Готово").await;
    hall.see("header .wordmark", "МФЦ Вымышленной области").await;
    hall.press("Для слабовидящих").await;
    hall.until("a black screen", BACKGROUND, vec![json!("rgb(0, 0, 0)")]).await;
    search_has_large_keys(&hall).await;
    hall.is_accessible().await;
    // The next visitor gets the usual version.
    hall.client.execute("go('/kiosk/over')", Vec::new()).await.expect("the idle kiosk's reset");
    hall.until("the usual screen", BACKGROUND, vec![json!("rgb(243, 246, 250)")]).await;
    search_has_large_keys(&hall).await;
}

async fn search_has_large_keys(hall: &Browser) {
    const SIZES: &str = "const keys = [...document.querySelectorAll('.letters button')].map((key) => key.getBoundingClientRect());
        const field = document.querySelector('#find').getBoundingClientRect();
        return keys.length > 30 && field.height < 120
            && keys.every((key) => key.width >= 60 && key.height >= 50 && key.top >= field.bottom && key.right <= innerWidth)";
    hall.press("Подать документы").await;
    hall.press("Найти по слову").await;
    hall.until("keys of at least 60 by 50 px below a field of one line", SIZES, Vec::new()).await;
}
