//! A stored sheet is reused exactly while it would read the same.

use crate::documents::registers::accepted;
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    people::{self, BUSY_OFFICE, QUIET_OFFICE},
    queue, receipts,
};

/// Returns the number of the print and its sheet.
async fn print(officer: &Desk, case: &str, form: &str) -> (u32, String) {
    let request = v1::PrintCaseFormRequest {
        case_id: case.into(),
        form: form.into(),
        once: true,
        ..Default::default()
    };
    let printed =
        eventually("the case's number", PATIENCE, async || officer.call(request.clone()).await).await;
    (printed.print.unwrap().number, printed.sheet)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sheet_is_made_anew_when_it_would_read_differently() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, head) =
        (cluster.officer(), cluster.desk_with(&channel::issue(&cluster, "operator", people::HEAD)));

    let id = accepted(&officer, 1).await;
    receipts::make_ready(&officer, &officer.case(&id).await.unwrap()).await;
    officer
        .step(&id, Step::Issue(v1::IssueStep { received_by: "Получатель".into(), ..Default::default() }))
        .await
        .unwrap();
    let first = print(&officer, &id, "issue").await;
    officer
        .call(v1::AddCommentRequest {
            case_id: id.clone(), text: "Выдано".into(), ..Default::default()
        })
        .await
        .unwrap();
    assert_eq!(print(&head, &id, "issue").await, first);
    let (reference, reason) = (Some("Р-2027-17".into()), "Опечатка".into());
    head.call(v1::CorrectResultRequest { case_id: id.clone(), reference, reason, ..Default::default() })
        .await
        .unwrap();
    let second = print(&officer, &id, "issue").await;
    assert!(second.0 > first.0 && second.1.contains("Р-2027-17"), "{second:?}");

    let mut ids = Vec::new();
    for _ in 0..3 {
        let (application, batch) = (Some(desk::open(QUIET_OFFICE, 2)), "flats".into());
        let submission =
            v1::SubmitApplicationRequest { application, batch, accept: true, ..Default::default() };
        ids.push(officer.call(submission).await.unwrap().case_id);
        print(&officer, &ids[ids.len() - 1], "receipt").await;
    }
    let listed = async |id| {
        let (sheet, mut found) = (print(&officer, id, "receipt").await.1, Vec::new());
        for id in &ids {
            found.push(sheet.contains(&format!("<td>{}</td>", officer.case(id).await.unwrap().receipt_code)));
        }
        found
    };
    assert_eq!(listed(&ids[0]).await, [true; 3]);
    officer
        .call(v1::ChooseIssuingOfficeRequest {
            meta: None,
            case_id: ids[0].clone(),
            office: BUSY_OFFICE.into(),
        })
        .await
        .unwrap();
    assert_eq!(listed(&ids[0]).await, [true, false, false]);
    assert_eq!(listed(&ids[1]).await, [false, true, true]);
    officer.add(&ids[2], "0000 000777").await.unwrap();
    assert_eq!(listed(&ids[1]).await, [false, true, false], "the third case has another document");
}
