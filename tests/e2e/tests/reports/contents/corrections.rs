//! Corrects a case with `oknoctl`, and checks that its history and the reports follow.

use super::{assert_as_the_script_counts, cells, query};
use okno_client::v1::{self as proto, CaseState};
use okno_e2e::{cluster::Cluster, members::oknoctl, people, pki, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoked_steps_leave_the_reports_and_stay_in_the_history() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let uri = format!("okno://{}/operator/{}", cluster.file.cluster, people::HEAD);
    let leaf = pki::Leaf::client(&uri, pki::fresh_serial());
    let pair = cluster.authority("clients").issue(cluster.scratch(), people::HEAD, &leaf);
    let (officer, head) = (cluster.officer(), cluster.desk_with(&pair));
    let id = officer.open(1).await.expect("a case");
    let run = async |lines: &[&str]| {
        for line in lines {
            let line = format!("case {}", line.replace("CASE", &id));
            let output = oknoctl(&cluster, &Vec::from_iter(line.split(' '))).await;
            assert_eq!(output.code, 0, "{line}: {}", output.error);
        }
    };
    let figure = async |report, measure: &str| cells(&head, query(report, "none")).await["total"][measure];
    let (revoke, ask) =
        ("revoke CASE --reason Ошибка", "advance CASE request-interagency --authority fns --subject ИНН");
    run(&[
        "add-document CASE --kind passport",
        "add-document CASE --kind application",
        "advance CASE accept",
    ])
    .await;
    run(&[ask, ask, revoke]).await;
    let again = oknoctl(&cluster, &["case", "revoke", id.as_str(), "--reason", "Ошибка"]).await;
    assert!(again.code == 1 && again.error.contains("STEP_NOT_LAST"), "{}", again.error);
    run(&[&format!("{revoke} --step 2")]).await;
    assert_eq!(figure("requests", "requests").await, Some(0.0));
    run(&[
        "correct-document CASE 1 --sheets 3 --form copy --reason Опечатка",
        "strike-document CASE 2 --reason Лишний",
        "extend CASE --days 10 --ground Письмо",
        "advance CASE send-to-authority",
        "advance CASE receive-refusal --reason Нет",
        "advance CASE make-ready",
    ])
    .await;
    assert_eq!((figure("cases", "refusals").await, figure("terms", "done").await), (Some(1.0), Some(1.0)));

    let request =
        || proto::RevokeStepRequest {
            case_id: id.clone(), reason: "Ошибка".into(), ..Default::default()
        };
    let (one, other) = tokio::join!(officer.call(request()), head.call(request()));
    let refusals = [one, other].into_iter().filter_map(|answer| Some(answer.err()?.problem().reason.clone()));
    assert_eq!(Vec::from_iter(refusals), ["STEP_NOT_LAST"]);
    let case = officer.case(&id).await.expect("the case");
    run(&[&format!("{revoke} --step {}", case.revocable_step)]).await;
    assert_eq!((figure("cases", "refusals").await, figure("terms", "done").await), (Some(0.0), Some(0.0)));
    let case = officer.case(&id).await.expect("the case");
    assert_eq!(
        (case.state(), case.reason.as_str(), case.revoked_steps.len()),
        (CaseState::AtAuthority, "", 8)
    );

    let issue = "advance CASE issue --to Примеров";
    let correct = "correct-result CASE --reference 18 --reason Опечатка";
    run(&["advance CASE receive-result --reference 17", correct, "advance CASE make-ready", issue]).await;
    head.call(request()).await.expect("the head revokes a hand-out");
    assert_eq!(figure("cases", "issued").await, Some(0.0));
    run(&[issue]).await;
    assert_eq!((figure("cases", "issued").await, figure("terms", "done").await), (Some(1.0), Some(1.0)));
    assert_as_the_script_counts(&cluster, 200).await;

    let case = officer.case(&id).await.expect("the case");
    assert_eq!((case.reference.as_str(), case.documents.len(), case.documents[0].sheets), ("18", 1, 3));
    let history = proto::GetCaseHistoryRequest { case_id: id.clone(), ..Default::default() };
    let events = officer.call(history).await.expect("the history").events;
    let kinds = [
        "stepped",
        "step_revoked",
        "term_extended",
        "document_corrected",
        "document_struck",
        "result_corrected",
    ];
    assert_eq!(
        kinds.map(|kind| events.iter().filter(|event| event.kind == kind).count()),
        [10, 5, 1, 1, 1, 1]
    );
}
