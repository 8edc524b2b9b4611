//! An answer becomes a result only if it is final, positive and about the application's subject. A portal reads no answer.

use super::automatic::{reaches, results, stopped};
use crate::support::sale;
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use okno_e2e::{
    PATIENCE,
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE},
    rig::Rig,
};

async fn accepted(by: &Desk, officer: &Desk, service: &str, answers_json: String) -> String {
    let open = v1::OpenCaseRequest { service: service.into(), answers_json, ..desk::open(QUIET_OFFICE, 1) };
    let id = by.call(open).await.unwrap().case_id;
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    id
}

async fn ask(officer: &Desk, id: &str, kind: &str, values: &[(&str, &str)]) {
    let values = values.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let requests = vec![v1::KindRequest { kind: kind.into(), values, ..Default::default() }];
    officer.call(v1::AskKindsRequest { case_id: id.into(), requests, ..Default::default() }).await.unwrap();
}

async fn ask_for_extract(officer: &Desk, ending: u32) -> String {
    let answers = format!(r#"{{"extract":"main","cadastral_number":"50:00:0000000:{ending}"}}"#);
    let id = accepted(officer, officer, "rosreestr.extract", answers).await;
    ask(officer, &id, "egrn.extract", &[("object", "flat")]).await;
    id
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn anything_but_the_requested_extract_goes_to_an_officer() {
    let (cluster, rig) = Rig::start(1).await;
    let officer = cluster.officer();
    for (ending, words) in [
        (9001, "Росреестр отказал"),
        (9002, "нет запрошенных сведений"),
        (9003, "не удалось прочитать"),
        (9004, "Ответ расходится с запросом в поле «Кадастровый номер»"),
    ] {
        let id = ask_for_extract(&officer, ending).await;
        let text = stopped(&officer, &id).await;
        assert!(text.contains(words), "{ending}: {text}");
        let case = officer.case(&id).await.unwrap();
        assert_eq!((case.state(), results(&officer, &rig, &id).await.len()), (CaseState::AtAuthority, 0));
        let original =
            Some(v1::CopyOriginal { of: Some(v1::copy_original::Of::Answer(1)), ..Default::default() });
        let print = v1::PrintCaseFormRequest {
            case_id: id,
            form: "paper-copy".into(),
            original,
            ..Default::default()
        };
        let copy = officer.call(print).await;
        assert_eq!(copy.is_ok(), ending < 9003, "{ending}: {copy:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_extract_after_an_interim_answer_is_the_result() {
    let (cluster, rig) = Rig::start(1).await;
    let officer = cluster.officer();
    let id = ask_for_extract(&officer, 9005).await;
    reaches(&officer, &id, CaseState::ResultReceived).await;
    let files = results(&officer, &rig, &id).await;
    let text = String::from_utf8_lossy(&files[0]);
    assert!(text.contains("Ипотека") && files[1].starts_with(b"PK"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_applicant_never_gets_the_answer_about_the_former_one() {
    let (cluster, mut rig) = Rig::start(1).await;
    let (admin, officer, kind) = (cluster.admin(), cluster.officer(), "mvd.registration");
    let service = sale::plain(&admin, "test.address", v1::Route::Automatic).await;
    sale::publish(&admin, v1::Service { result_kinds: Some(kind.into()), ..service }, String::new()).await;
    let id = accepted(&officer, &officer, "test.address", String::new()).await;
    let name =
        v1::PersonName {
            last_name: "Вымыслова".into(), first_name: "Вера".into(), ..Default::default()
        };
    let other = v1::Person { name: Some(name), birth_date: "1981-02-03".into(), ..people::person(2) };
    let replace = async |person| {
        let applicants =
            vec![v1::Applicant { kind: Some(v1::applicant::Kind::Person(person)), ..Default::default() }];
        officer
            .call(v1::CorrectApplicantsRequest {
                case_id: id.clone(),
                applicants,
                reason: "Ошибка".into(),
                ..Default::default()
            })
            .await
    };
    rig.kill_connector();
    ask(&officer, &id, kind, &[]).await;
    replace(other.clone()).await.unwrap();
    rig.start_connector();
    assert!(stopped(&officer, &id).await.contains("расходится с заявлением в поле «Фамилия»"));
    assert!(results(&officer, &rig, &id).await.is_empty());

    ask(&officer, &id, kind, &[]).await;
    reaches(&officer, &id, CaseState::ReadyForIssue).await;
    let text = String::from_utf8(results(&officer, &rig, &id).await.concat()).unwrap();
    assert!(text.contains("Вымыслова") && !text.contains("Посетителев"), "{text}");
    assert_eq!(replace(people::person(1)).await.unwrap_err().reason(), "CORRECTION_IMPOSSIBLE");
    replace(v1::Person { birth_date: "1981-02-04".into(), ..other })
        .await
        .expect("the same person is corrected");
    let head = cluster.desk_with(&okno_e2e::channel::issue(&cluster, "operator", people::HEAD));
    let annul = v1::AnnulCaseRequest {
        meta: None, case_id: id.clone(), reason: "Не тот заявитель".into()
    };
    head.call(annul).await.expect("the refusal's advice can be followed");

    // The emulator makes up a СНИЛС, so it is not the applicant's.
    let (kind, service) = ("snils.by-name", sale::plain(&admin, "test.snils", v1::Route::Automatic).await);
    sale::publish(&admin, v1::Service { result_kinds: Some(kind.into()), ..service }, String::new()).await;
    let mut open = v1::OpenCaseRequest { service: "test.snils".into(), ..desk::open(QUIET_OFFICE, 1) };
    open.applicants[0].kind =
        Some(v1::applicant::Kind::Person(v1::Person { sex: v1::Sex::Male.into(), ..people::person(1) }));
    let id = officer.call(open).await.unwrap().case_id;
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    ask(&officer, &id, kind, &[]).await;
    assert!(stopped(&officer, &id).await.contains("другой СНИЛС"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_portal_reads_only_the_requests_to_its_applicant() {
    let (cluster, _rig) = Rig::start(1).await;
    let (portal, officer) = (cluster.desk("portal", "region"), cluster.officer());
    let id = accepted(&portal, &officer, people::SERVICE, String::new()).await;
    ask(&officer, &id, "mvd.registration", &[("last_name", "Родственников")]).await;
    let by_hand = v1::RequestInteragencyStep {
        authority: "mvd".into(),
        subject: "О Соседове".into(),
        ..Default::default()
    };
    officer.step(&id, Step::RequestInteragency(by_hand)).await.unwrap();
    let answer = v1::InteragencyAnsweredStep { number: 2, answer: "Живёт в Примерове".into() };
    officer.step(&id, Step::InteragencyAnswered(answer)).await.unwrap();
    let to_applicant = v1::RequestInteragencyStep {
        subject: "Принесите справку".into(),
        addressee: Some(v1::Addressee { kind: v1::AddresseeKind::Applicant.into(), name: String::new() }),
        term: Some(v1::Term { days: 2, kind: v1::DayKind::Working.into() }),
        ..Default::default()
    };
    officer.step(&id, Step::RequestInteragency(to_applicant)).await.unwrap();
    let seen_by = async |desk: &Desk| {
        let history =
            desk.call(v1::GetCaseHistoryRequest { case_id: id.clone(), ..Default::default() }).await;
        let all = format!("{:?} {:?}", desk.case(&id).await.unwrap(), history.unwrap());
        ["Родственников", "Образцовая", "Соседов", "в Примерове", "Принесите справку"]
            .map(|text| all.contains(text))
    };
    eventually("the answer", PATIENCE, async || match seen_by(&officer).await {
        [true, true, true, true, true] => Ok(()),
        seen => Err(seen),
    })
    .await;
    assert_eq!(seen_by(&portal).await, [false, false, false, false, true]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_privacy_search_finds_a_person_whom_only_a_request_names() {
    let (cluster, _rig) = Rig::start(1).await;
    let (officer, snils) = (cluster.officer(), people::snils(2));
    let id = accepted(&officer, &officer, people::SERVICE, String::new()).await;
    let values =
        [("last_name", "Умерший"), ("first_name", "Пример"), ("birth_date", "29.02.1940"), ("snils", &snils)];
    ask(&officer, &id, "zags.death", &values).await;
    let found =
        cluster.admin().call(v1::FindPersonRecordsRequest { read: None, person: snils }).await.unwrap();
    assert_eq!(found.records.len(), 1, "{found:?}");
}
