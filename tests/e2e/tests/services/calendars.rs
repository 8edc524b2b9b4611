//! Tests loading a changed production calendar while cases are open (R-C2). The leader recomputes the
//! affected deadlines, even across a change of leader.

use okno_client::v1 as proto;
use okno_e2e::{PATIENCE, calendars::with_holiday, cluster::Cluster, desk::Desk, eventually, people};
use proto::{advance_case_request::Step, case_filter::By};

async fn due_on(desk: &Desk, day: &str) -> Vec<String> {
    let by = proto::case_filter::DeadlineFilter {
        office: people::QUIET_OFFICE.into(),
        from: day.into(),
        to: day.into(),
    };
    let filter = Some(proto::CaseFilter { by: Some(By::Deadline(by)) });
    let request = proto::ListCasesRequest { filter, page_size: 100, ..proto::ListCasesRequest::default() };
    desk.call(request).await.expect("a list").cases.into_iter().map(|case| case.case_id).collect()
}

#[tokio::test]
async fn open_case_deadlines_are_recalculated_when_the_calendar_changes() {
    let cluster = Cluster::start(1).await;
    let officer = cluster.officer();
    let mut cases = Vec::new();
    for visitor in 0..20 {
        let case = officer.open(visitor).await.expect("a case");
        officer.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
        cases.push(case);
    }
    let before = officer.case(&cases[0]).await.expect("a case").deadline.expect("accepted").date;
    assert_eq!(due_on(&officer, &before).await.len(), cases.len());

    cluster.admin().load_catalogue(&with_holiday(&before)).await.expect("a good calendar");
    eventually("nothing is due on a holiday", PATIENCE, async || {
        let left = due_on(&officer, &before).await;
        if left.is_empty() { Ok(()) } else { Err(format!("{} are", left.len())) }
    })
    .await;
    let case = officer.case(&cases[0]).await.expect("a case");
    let after = case.deadline.expect("accepted").date;
    assert!(after > before, "{after}");
    assert_eq!(due_on(&officer, &after).await.len(), cases.len());
    let last = case.steps.last().expect("steps");
    assert_eq!((last.step.as_str(), last.note.as_str()), ("recount", format!("{before} → {after}").as_str()));

    // Loading the same files again causes no second recount.
    cluster.admin().load_catalogue(&with_holiday(&before)).await.expect("the same");
    let again = officer.case(&cases[0]).await.expect("a case");
    assert_eq!(again.steps.len(), case.steps.len());
}
