//! `oknoctl bench`, with which operators size their machines.

use okno_e2e::{cluster::Cluster, http, members::oknoctl};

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_benchmark_calls_only_the_chosen_node_and_warns_of_failed_calls() {
    let mut cluster = Cluster::start(3).await;
    // The officer does not work in the directory's first office.
    let read = ["bench", "--op", "read", "--clients", "3", "--seconds", "1", "--warm-up", "0"];
    let unknown = oknoctl(&cluster, &[&read[..], &["--node", "9"]].concat()).await;
    assert_eq!(unknown.code, 2, "{}", unknown.error);
    oknoctl(&cluster, &[&read[..], &["--node", "2"]].concat()).await.done();
    for node in cluster.ids() {
        let metrics = http::get(cluster.entry(node).health, "/metrics").await.unwrap();
        assert_eq!(metrics.contains("GetCase\""), node == 2, "node {node}");
    }

    // The library connects at its first call, so the run begins although a node is down.
    cluster.kill(cluster.leader().await % 3 + 1);
    let partial = oknoctl(&cluster, &[&read[..], &["--transport", "library"]].concat()).await;
    assert!(partial.error.contains("calls failed"), "{} {}", partial.answer, partial.error);
}
