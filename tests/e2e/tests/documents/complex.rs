//! A complex request and a complaint about it, through `oknoctl` and the contract (R-C1, R-C16).

use super::{
    files::png,
    registers::{accepted, oknoctl, why},
};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people, queue};

#[track_caller]
fn assert_has(text: &str, wanted: &[&str]) {
    assert_eq!(wanted.iter().find(|words| !text.contains(**words)), None, "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_case_waits_for_another_and_a_complaint_goes_to_the_founder() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let case = complex_request(&cluster).await;
    complaint(&cluster, &case).await;
    cluster.assert_alike().await;
}

async fn complex_request(cluster: &Cluster) -> String {
    let (officer, run) = (cluster.officer(), |line: String| oknoctl(cluster, &line, &[]));
    let first = accepted(&officer, 1).await;
    let foreign = officer.open(2).await.unwrap();
    assert_has(
        &run(format!("complex join {foreign} --with {first}")).unwrap_err(),
        &["COMPLEX_REQUEST_IMPOSSIBLE"],
    );
    assert_has(&run(format!("complex show {first}")).unwrap(), &["no complex request"]);
    let (second, third) = (officer.open(1).await.unwrap(), officer.open(1).await.unwrap());
    for (case, after) in [(&second, &first), (&third, &second)] {
        run(format!("complex join {case} --after {after}")).unwrap();
        officer.step(case, Step::Accept(Default::default())).await.unwrap();
    }
    let get = proto::GetComplexRequestRequest { read: None, case_id: second.clone() };
    let request = async || officer.call(get.clone()).await.unwrap().request.unwrap();
    let planned = eventually("the numbers", PATIENCE, async || {
        Some(request().await)
            .filter(|found| found.cases.iter().all(|case| !case.number.is_empty()))
            .ok_or("none")
    })
    .await;
    let [one, two, three] = &planned.cases[..] else { panic!("{planned:?}") };
    assert!(one.ready_by < two.ready_by && two.ready_by < three.ready_by, "{planned:?}");
    assert_eq!((&planned.number, &planned.ready_by), (&one.number, &three.ready_by));
    assert_eq!(why(cluster.desk("operator", &people::writer(0)).call(get.clone()).await), "OFFICE_FOREIGN");
    let receipt = run(format!("complex receipt {}", two.number)).unwrap();
    assert_eq!(
        ["Номер дела", "после результата", "Запрос подал"].map(|words| receipt.matches(words).count()),
        [3, 2, 1]
    );

    let pass_on = || Step::SendToAuthority(Default::default());
    assert_eq!(why(officer.step(&second, pass_on()).await), "CASE_WAITING");
    officer.step(&first, pass_on()).await.unwrap();
    officer.step(&first, Step::ReceiveResult(Default::default())).await.unwrap();
    eventually("the result to shorten the chain", PATIENCE, async || {
        (request().await.ready_by < planned.ready_by).then_some(()).ok_or("the same term")
    })
    .await;
    officer.step(&second, pass_on()).await.unwrap();
    assert_has(&run(format!("complex show {third}")).unwrap(), &["(result)", "(pending)", "waiting"]);
    run(format!("complex proceed {third} --reason Принёс")).unwrap();
    officer.step(&third, pass_on()).await.unwrap();
    first
}

async fn complaint(cluster: &Cluster, case: &str) {
    let (office, run) =
        (people::QUIET_OFFICE, |line: String| oknoctl(cluster, &format!("complaint {line}"), &[]));
    let recorded = run(format!("record --office {office} --complainant Примеров --ground other --respondent centre --text <b>Душно --case {case}")).unwrap();
    let id = recorded.split_whitespace().last().unwrap();
    let scan = cluster.file.context.with_file_name("жалоба.png");
    std::fs::write(&scan, png()).unwrap();
    oknoctl(cluster, "complaint attach", &[id, scan.to_str().unwrap()]).unwrap();
    run(format!("correct {id} --complainant Образцов --reason Описка")).unwrap();
    assert_has(&run(format!("show {id}")).unwrap(), &["Образцов", "Описка", "the founder by", "жалоба.png"]);
    assert_has(&run(format!("print {id}")).unwrap(), &["&lt;b&gt;Душно", "учредитель МФЦ", "жалоба.png"]);
    assert_has(&run(format!("print {id} --answer")).unwrap_err(), &["COMPLAINT_OPEN"]);
    assert_has(&run("list --all-offices".into()).unwrap_err(), &["OFFICE_FOREIGN"]);

    run(format!("end {id} --outcome forwarded --to Бюро --answer Направлена")).unwrap();
    run(format!("revoke {id} --reason Адресат")).unwrap();
    run(format!("end {id} --outcome forwarded --to Министерство --answer Направлена")).unwrap();
    assert_has(&run(format!("print {id} --answer")).unwrap(), &["Уведомление о направлении", "Министерство"]);
    let listed = || {
        ["--open", "--pending"]
            .map(|flag| run(format!("list --office {office} {flag}")).unwrap().contains(id))
    };
    assert_eq!(listed(), [false, true]);
    run(format!("sent {id} --means Письмом")).unwrap();
    assert_eq!(listed(), [false, false]);
}
