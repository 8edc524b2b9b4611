//! A clerk takes back two stray steps, corrects a result and a document row, and extends the term.
//! A head hands out the copies of two parties, annuls a case, and takes over from a closed office.

use super::{at_window, centre, numbered, officer};
use okno_client::v1::{self as proto, CaseState, advance_case_request::Step};
use okno_e2e::{desk, pages::Tab, people, receipts};

/// Opens a correction's page from the case page.
async fn begin(clerk: &Tab, page: &str, title: &str) {
    clerk.see("[data-tabs] a", "Исправления");
    clerk.click(&format!("#corrections [href$='/{page}']")).await;
    clerk.see("h1", title);
    clerk.is_accessible().await;
}

/// Fills in and submits the form, and checks its line in the history.
async fn finish(clerk: &Tab, fields: &[(&str, &str)], line: &str) {
    for (name, text) in fields {
        clerk.fill(name, text);
    }
    clerk.click("#confirm").await;
    clerk.see("#history", line);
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
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go(&format!("/cases/{id}")).await;

    begin(&clerk, "result", "Исправить результат").await;
    finish(&clerk, &[("reference", "18"), ("reason", "Опечатка")], "«17» → «18»").await;
    for step in ["Получен результат", "Передано в ведомство"] {
        begin(&clerk, "revoke", step).await;
        let line = format!("Отменён шаг «{step}». Причина: <b>не то дело</b>");
        finish(&clerk, &[("reason", "<b>не то дело</b>")], &line).await;
    }
    clerk.see("[data-tabs] a", "Исправления");
    clerk.see("#corrections", "Приём документов отменить нельзя");

    begin(&clerk, "term", "Продлить срок").await;
    finish(&clerk, &[("days", " 10 "), ("ground", "Письмо № 5")], "Основание: Письмо № 5").await;

    let open_row = async || {
        clerk.see("[data-tabs] a", "Документы");
        clerk.click("#documents [href$='/corrections/documents/1']").await;
        clerk.see("h1", "Исправить документ № 1");
    };
    open_row().await;
    clerk.is_accessible().await;
    finish(&clerk, &[("reference", "0000 777778"), ("reason", "Опечатка")], "«0000 777777» → «0000 777778»")
        .await;
    open_row().await;
    clerk.click("#strike summary").await;
    clerk.fill("#strike-reason", "Из другого дела");
    clerk.enter("#strike-reason").await;
    clerk.see("#history", "Вычеркнут документ № 1");
    clerk.is_accessible().await;

    let case = numbered(&cluster, &id).await;
    assert_eq!((case.state(), case.documents.len()), (CaseState::Accepted, 0));
    let due: jiff::civil::Date = case.deadline.expect("a deadline").date.parse().expect("a date");
    clerk.go("/status").await;
    clerk.fill("number", &case.number);
    clerk.fill("code", &case.receipt_code);
    clerk.enter("code").await;
    clerk.see("#due", &due.strftime("%d.%m.%Y").to_string());
    clerk.see("main", "Документы у нас");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_head_serves_two_parties_annuls_a_case_and_inherits_a_register() {
    let cluster = centre(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let (desk, admin) = (cluster.officer(), cluster.admin());
    let open = proto::OpenCaseRequest {
        applicants: [1, 2].map(people::visitor).into(),
        ..desk::open(people::QUIET_OFFICE, 1)
    };
    let id = desk.call(open).await.expect("a case").case_id;
    desk.step(&id, Step::Accept(Default::default())).await.expect("accepted");
    let case = numbered(&cluster, &id).await;
    receipts::make_ready(&desk, &case).await;
    let head = at_window(&cluster, 1, 1, people::HEAD).await;
    for (comer, state) in [(1, CaseState::ReadyForIssue), (0, CaseState::Issued)] {
        head.go(&format!("/handing-out/{id}")).await;
        head.click(&format!("[name=comer][value='{comer}']")).await;
        head.press("Личность проверена").await;
        if comer == 1 {
            head.choose("party", &case.parties[0].party_id.to_string());
            head.click("form.issue button[data-next]").await;
            head.see("main", "Чужой экземпляр выдают представителю");
            head.back();
            head.choose("party", "");
        }
        head.click("form.issue button[data-next]").await;
        head.see("article.receipt", &case.parties[comer].name);
        assert_eq!(desk.case(&id).await.expect("the case").state(), state);
    }

    let id = crate::documents::registers::accepted(&desk, 3).await;
    head.go(&format!("/cases/{id}")).await;
    begin(&head, "annul", "Аннулировать дело").await;
    finish(&head, &[("reason", "Не та услуга")], "Аннулировано").await;

    let office =
        Some(proto::Office { code: "old".into(), kiosks: Vec::new(), ..people::offices().remove(1) });
    admin.call(proto::PutOfficeRequest { meta: None, office }).await.expect("an office");
    let work_in = async |office: &str| {
        let person = Some(proto::OfficePerson { offices: vec![office.into()], ..people::people().remove(0) });
        admin.call(proto::PutPersonRequest { person, ..Default::default() }).await.expect("moved");
    };
    work_in("old").await;
    let (office, authority, purpose) =
        ("old".into(), "rosreestr".into(), proto::TransferPurpose::Sets.into());
    desk.call(proto::OpenTransferRequest { office, authority, purpose, ..Default::default() })
        .await
        .expect("a register");
    work_in(people::QUIET_OFFICE).await;
    admin
        .call(proto::RemoveOfficeRequest {
            meta: None,
            code: "old".into(),
            successor: people::QUIET_OFFICE.into(),
        })
        .await
        .expect("closed");
    head.go("/transfers").await;
    head.see("#unfinished [href='/transfers/old:1']", "1");
    head.see_not("option[value=old]");
}
