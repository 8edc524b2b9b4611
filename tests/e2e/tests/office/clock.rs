//! Tests an office server whose host's clock is set wrongly while it has no link.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, desk, eventually,
    office::{self, OfficeServer, Setup},
    people::QUIET_OFFICE as OFFICE,
};
use std::{collections::BTreeSet, time::Duration};

const DAY_MS: i64 = 24 * 3_600_000;

fn now_s() -> i64 {
    jiff::Timestamp::try_from(desk::now()).unwrap().as_second()
}

#[tokio::test]
async fn a_clock_that_jumps_changes_no_date_and_the_cases_of_that_time_are_listed() {
    let (cluster, time) = office::cluster(1).await;
    let account = office::officer(&cluster).await;
    let mut server =
        OfficeServer::start(&cluster, Setup { time: Some(time.clone()), ..Setup::default() }).await;
    server.link.cut();
    server.wait("alone").await;
    // Days that really pass are counted. They also keep the wrong clocks within the certificates' validity.
    time.forward(Duration::from_secs(2 * 24 * 3_600));

    let (mut papers, mut doubted) = (Vec::new(), BTreeSet::new());
    for (visitor, (off_days, restart)) in
        (1..).zip([(3, false), (30, false), (-1, false), (3, true), (0, false)])
    {
        server.clock_off(off_days * DAY_MS);
        let state = if off_days == 0 { "right" } else { "ignored" };
        server.until("the server has noticed its clock", |status| status.clock == state).await;
        if restart {
            server.reopen().await;
            server.wait("alone").await;
        }
        let before = now_s();
        let paper = office::apply(&server.sign_in(&account).await.unwrap(), OFFICE, visitor).await.unwrap();
        let opened = paper.case.opened_at.unwrap().seconds;
        assert!((before - 60..now_s() + 60).contains(&opened), "{off_days} days off: {paper:?}");
        doubted.extend((off_days != 0).then(|| paper.case_id.clone()));
        papers.push(paper);
    }

    server.link.restore();
    server.settled().await;
    let (centre, request) =
        (cluster.officer(), proto::ListOfficeTasksRequest { office: OFFICE.into(), ..Default::default() });
    eventually("each doubted case has a task", PATIENCE, async || {
        let tasks = centre.call(request.clone()).await.map_err(|error| error.to_string())?.tasks;
        let listed: BTreeSet<_> = tasks.iter().map(|task| task.case_id.clone()).collect();
        let named = tasks.iter().all(|task| task.why == "CLOCK_WRONG" && !task.case_number.is_empty());
        if named && listed == doubted && tasks.len() == doubted.len() {
            Ok(())
        } else {
            Err(format!("{tasks:?}"))
        }
    })
    .await;
    for paper in papers {
        assert_eq!(centre.case(&paper.case_id).await.unwrap().deadline, paper.case.deadline);
    }
}
