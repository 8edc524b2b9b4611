//! Runs the programs of `tests/frozen/`, which were written against released libraries, on today's cluster.

use okno_e2e::{
    channel::{self, Policy},
    cluster::{Cluster, bare, sibling},
    process::Process,
    queue,
};

#[tokio::test]
async fn a_client_and_a_connector_of_98415a4_still_work() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let module = channel::module(&Policy { ack_ms: 10_000, work_ms: 30_000, attempts: 5 });
    cluster.admin().call(channel::install(&module)).await.expect("a channel");
    let case = channel::accepted_case(&cluster.officer(), 1).await.expect("a case");
    let (pair, mut connector) =
        (channel::certificate(&cluster, "egrn-1"), bare(&sibling("frozen-connector")));
    connector.args([&cluster.file.context, &pair.certificate, &pair.key]);
    let _connector = Process::start(connector, "frozen-connector").expect("it is built");
    let output =
        bare(&sibling("frozen-client")).arg(&cluster.file.context).arg(&case).output().expect("it is built");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        Vec::from_iter(String::from_utf8_lossy(&output.stdout).lines()),
        [
            "refused: NotFound CASE_UNKNOWN",
            "document 4",
            "document 4",
            "file <?xml version='1.0'?><note/>",
            "answer QUESTION"
        ]
    );
    assert_eq!(cluster.officer().case(&case).await.expect("it exists").documents.len(), 4);
}
