//! `oknoctl bench day`, with which operators size their machines.

use okno_e2e::{cluster::Cluster, members::oknoctl};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_small_day_is_played_whole() {
    let cluster = Cluster::start(3).await;
    let day = ["bench", "day", "--windows", "41", "--visitors", "30", "--cases", "18", "--within", "1s"];
    assert_eq!(oknoctl(&cluster, &day).await.code, 2, "nobody fills a cluster with made-up cases by a slip");
    let output = oknoctl(&cluster, &[&day[..], &["--trial-cluster"]].concat()).await;
    assert_eq!(
        (output.code, &output.answer["held"]),
        (0, &true.into()),
        "{} {}",
        output.answer,
        output.error
    );
    let counts = ["TakeTicket", "FinishService", "OpenCase", "AddDocument", "AdvanceCase"]
        .map(|call| output.answer["calls"][call]["count"].as_u64());
    assert_eq!(counts, [30, 30, 18, 54, 90].map(Some));
}
