//! A clerk takes back two stray steps, corrects a result and a document row, and extends the term.

use super::{centre, home, officer};
use okno_client::v1::{self as proto, CaseState, advance_case_request::Step};
use okno_e2e::browser::{Browser, key};

/// Opens a correction's page from the case page.
async fn begin(clerk: &Browser, page: &str, title: &str) {
    clerk.tab("Исправления").await;
    clerk.click(&format!("#corrections [href$='/{page}']")).await;
    clerk.see("h1", title).await;
    clerk.is_accessible().await;
}

/// Fills in and submits the form, and waits for its line in the history.
async fn finish(clerk: &Browser, fields: &[(&str, &str)], line: &str) {
    for (name, text) in fields {
        clerk.fill(name, text).await;
    }
    clerk.click("#confirm").await;
    clerk.see("#history", line).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stray_steps_are_revoked_and_mistakes_are_corrected() {
    let cluster = centre(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let desk = cluster.officer();
    let id = desk.open(1).await.expect("a case");
    desk.add(&id, "0000 777777").await.expect("a document");
    let result = proto::ReceiveResultStep { reference: "17".into(), ..Default::default() };
    for step in [
        Step::Accept(Default::default()),
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(result),
    ] {
        desk.step(&id, step).await.expect("a step");
    }
    let (clerk, home) = (officer(&cluster, 1, 1).await, home(&cluster, 1));
    clerk.go(&format!("{home}/cases/{id}")).await;

    begin(&clerk, "result", "Исправить результат").await;
    finish(&clerk, &[("reference", "18"), ("reason", "Опечатка")], "«17» → «18»").await;
    for step in ["Получен результат", "Передано в ведомство"] {
        begin(&clerk, "revoke", step).await;
        let line = format!("Отменён шаг «{step}». Причина: <b>не то дело</b>");
        finish(&clerk, &[("reason", "<b>не то дело</b>")], &line).await;
    }
    clerk.tab("Исправления").await;
    clerk.see("#corrections", "Приём документов отменить нельзя").await;

    begin(&clerk, "term", "Продлить срок").await;
    finish(&clerk, &[("days", " 10 "), ("ground", "Письмо № 5")], "Основание: Письмо № 5").await;

    let open_row = async || {
        clerk.tab("Документы").await;
        clerk.click("#documents [href$='/corrections/documents/1']").await;
        clerk.see("h1", "Исправить документ № 1").await;
    };
    open_row().await;
    clerk.is_accessible().await;
    finish(&clerk, &[("reference", "0000 777778"), ("reason", "Опечатка")], "«0000 777777» → «0000 777778»")
        .await;
    open_row().await;
    clerk.click("#strike summary").await;
    clerk.click("#strike-reason").await;
    clerk.keys(format!("Из другого дела{}", key::ENTER)).await;
    clerk.see("#history", "Вычеркнут документ № 1").await;
    clerk.is_accessible().await;

    let case = desk.case(&id).await.expect("the case");
    assert_eq!((case.state(), case.documents.len()), (CaseState::Accepted, 0));
    let due: jiff::civil::Date = case.deadline.expect("a deadline").date.parse().expect("a date");
    clerk.go(&format!("{home}/status")).await;
    clerk.fill("number", &case.number).await;
    clerk.fill("code", &format!("{}{}", case.receipt_code, key::ENTER)).await;
    clerk.see("#due", &due.strftime("%d.%m.%Y").to_string()).await;
    clerk.see("main", "Документы у нас").await;
}
