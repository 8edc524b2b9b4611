//! A centre for tests of pages, and its stored cases.

use okno_client::v1;
use okno_e2e::{accounts, cluster::Cluster, people};

/// A cluster with people who can sign in.
pub async fn centre(nodes: usize) -> Cluster {
    centre_with(nodes, |_| ()).await
}

/// Like [`centre`], but lets `set` change the settings before the nodes start.
pub async fn centre_with(nodes: usize, set: impl FnOnce(&Cluster)) -> Cluster {
    let mut cluster = Cluster::prepare(nodes);
    set(&cluster);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    for id in [people::OFFICER, people::HEAD] {
        accounts::open(&cluster, id).await;
    }
    cluster
}

/// Lists the quiet office's cases.
pub async fn cases(cluster: &Cluster) -> Vec<v1::CaseSummary> {
    let by = v1::case_filter::By::Office(v1::case_filter::OfficeFilter {
        office: people::QUIET_OFFICE.into(),
        state: 0,
    });
    let request =
        v1::ListCasesRequest { filter: Some(v1::CaseFilter { by: Some(by) }), ..Default::default() };
    cluster.officer().call(request).await.expect("a list").cases.clone()
}

/// Returns the case whose receipt has this path, and its answers.
pub async fn case_of_receipt(cluster: &Cluster, path: &str) -> (v1::Case, serde_json::Value) {
    let case_id = path.split('/').nth(2).expect("the path of a receipt").to_owned();
    let desk = cluster.officer();
    let request = v1::GetAnswersRequest { case_id: case_id.clone(), read: None };
    let answers = desk.call(request).await.expect("the answers").answers_json.clone();
    let request = v1::GetCaseRequest { case_id, ..Default::default() };
    let case = desk.call(request).await.expect("the case").case.clone().expect("a case");
    (case, serde_json::from_str(&answers).expect("JSON"))
}
