//! Other ways to the state's systems: the adapter, a reserve route and a folder; the registries; and the acceptance command.

use super::kinds::{command, ended};
use okno_client::v1;
use okno_e2e::{channel, desk::Desk, members::oknoctl, rig::Rig};
use serde_json::json;

async fn ask(officer: &Desk, case: &str, kind: &str, values: &[(&str, &str)]) -> u32 {
    let values = values.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let requests = vec![v1::KindRequest { kind: kind.into(), values, ..Default::default() }];
    officer
        .call(v1::AskKindsRequest { case_id: case.into(), requests, ..Default::default() })
        .await
        .unwrap()
        .requests[0]
}

async fn answer(officer: &Desk, case: &str, number: u32) -> String {
    format!("{:?}", ended(officer, case, number).await.answer.unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_adapter_carries_requests_without_a_signer_and_a_lost_answer_is_found_again() {
    let (cluster, mut rig) = Rig::start(1).await;
    let officer = cluster.officer();
    let case = channel::accepted_case(&officer, 1).await.unwrap();
    rig.kill_connector();
    rig.kill_signer();
    rig.settings.remove("signer");
    rig.settings.insert("adapter".into(), toml::toml! { system = "MFC00" }.into());
    rig.set("smev", "url", format!("http://{}/adapter/ws", rig.http));
    rig.start_connector();
    let lost = ask(&officer, &case, "zags.birth", &[("first_name", "5555")]).await;
    let birth =
        ask(&officer, &case, "zags.birth", &[("first_name", "Ребёнок"), ("birth_date", "02.01.2020")]).await;
    let text = answer(&officer, &case, birth).await;
    assert!(text.contains("Посетителев Ребёнок") && text.contains("02.01.2020"), "{text}");
    let absent = ask(&officer, &case, "zags.marriage", &[("last_name", "Неизвестнова")]).await;
    assert!(answer(&officer, &case, absent).await.contains("no-data"));
    for (name, words) in [
        ("5501", "Посетителев 5501"),
        ("5502", "Посетителев 5502"),
        ("5503", "не принял содержимое"),
        ("5504", "Посетителев 5504"),
    ] {
        let text =
            answer(&officer, &case, ask(&officer, &case, "zags.birth", &[("first_name", name)]).await).await;
        assert!(text.contains(words), "{text}");
    }
    rig.kill_connector();
    let (new, began) = (
        ask(&officer, &case, "zags.birth", &[("first_name", "Новый"), ("birth_date", "00.00.1950")]).await,
        std::time::Instant::now(),
    );
    rig.start_connector();
    assert!(answer(&officer, &case, new).await.contains("Посетителев Новый"));
    println!("behind 10,000 old messages, an answer took {:?}", began.elapsed());
    assert!(answer(&officer, &case, lost).await.contains("Посетителев 5555"));
    rig.kill_connector();
    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    rig.set("smev", "url", format!("http://{closed}/ws"));
    rig.start_connector();
    okno_e2e::eventually("the problem", okno_e2e::rig::ANSWERED_WITHIN, async || {
        let shown = rig.log("okno-smev");
        if shown.contains("the adapter fails") { Ok(()) } else { Err(shown) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_reserve_route_takes_over_and_a_kind_can_go_into_a_folder() {
    let (cluster, mut rig) = Rig::start(1).await;
    let (officer, folder) = (cluster.officer(), cluster.scratch().join("export"));
    let case = channel::accepted_case(&officer, 1).await.unwrap();
    // The main route accepts connections and never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    std::fs::create_dir(&folder).unwrap();
    rig.kill_connector();
    rig.set("smev", "reserve_url", rig.settings["smev"]["url"].clone());
    rig.set("smev", "url", format!("http://{}/ws", silent.local_addr().unwrap()));
    rig.set("smev", "answer_ms", 2_000);
    rig.set(
        "smev",
        "folders",
        toml::Table::from_iter([("zags.birth".to_owned(), folder.to_str().unwrap().into())]),
    );
    let mistyped = |rig: &Rig, kind: &str, folder: &std::path::Path| {
        let mut settings = rig.settings.clone();
        settings["smev"]["folders"] =
            toml::Table::from_iter([(kind.to_owned(), folder.to_str().unwrap().into())]).into();
        std::fs::write(rig.keys.join("smev.toml"), settings.to_string()).unwrap();
        command(rig, &["--check"]).unwrap_err()
    };
    assert!(mistyped(&rig, "zags.births", &folder).contains("there is no kind zags.births"));
    assert!(mistyped(&rig, "zags.birth", &folder.join("absent")).contains("is not a folder"));
    rig.start_connector();
    let person = [("last_name", "Образцов"), ("first_name", "Пример"), ("birth_date", "02.01.1940")];
    let death = ask(&officer, &case, "zags.death", &person).await;
    assert!(answer(&officer, &case, death).await.contains("\"03.2025\""));
    let birth = ask(&officer, &case, "zags.birth", &person).await;
    assert!(answer(&officer, &case, birth).await.contains("Записано в файл"));
    let files = Vec::from_iter(
        std::fs::read_dir(&folder)
            .unwrap()
            .map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()),
    );
    assert!(
        matches!(&files[..], [xml] if xml.starts_with("<ROGDINFRequest") && xml.contains("1940-01-02")),
        "{files:?}"
    );
    assert_eq!(rig.received().await.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_acceptance_command_tries_every_kind_as_a_test_and_reports_what_failed() {
    let (mut cluster, mut rig) = Rig::start(1).await;
    rig.kill_connector();
    cluster.kill_all();
    let url = rig.settings["smev"]["url"].as_str().unwrap().to_owned();
    let run = |url: &str, more: &str| {
        command(&rig, &Vec::from_iter(["acceptance", "--url", url].into_iter().chain(more.split(' '))))
    };
    let protocol =
        |folder: &str| std::fs::read_to_string(rig.keys.join(folder).join("protocol.txt")).unwrap();
    for spelling in [url.clone(), format!("{url}/?test"), url.replace("127.0.0.1", "localhost")] {
        assert!(run(&spelling, "--into none").unwrap_err().contains("working address"), "{spelling}");
    }
    let test = format!("{url}/test");
    assert!(run(&test, "--into first").unwrap_err().contains("29 of 30"), "{}", protocol("first"));
    assert!(protocol("first").contains("НЕ ПРОЙДЕНО. Нужна подпись сотрудника"));
    run(&test, "--into second --official-key officer")
        .unwrap_or_else(|text| panic!("{text}{}", protocol("second")));
    assert_eq!(protocol("second").matches("Итог: пройдено").count(), 30);
    let received = rig.received().await;
    assert!(received.len() == 59 && received.iter().all(|one| one["test"] == json!(true)));
    rig.order(json!({"do": "lie", "lie": "changed-body", "truth": "never", "matching": "vipul"})).await;
    assert!(run(&test, "--into third --official-key officer").is_err());
    let text = protocol("third");
    assert!(
        ["Не пройдены: fns.egrul\n", "Подпись ответа не принята", "fns.egrul.response"]
            .iter()
            .all(|words| text.contains(words)),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_registrys_saved_answer_becomes_a_closed_service_that_a_later_answer_changes() {
    let (cluster, mut rig) = Rig::start(1).await;
    rig.kill_connector();
    drop(command(
        &rig,
        &["acceptance", "--url", &format!("http://{}/smev/ws?test", rig.http), "--into", "saved"],
    ));
    let saved = std::fs::read_to_string(rig.keys.join("saved/frgu.services.response")).unwrap();
    let import = async |text: &str| {
        let file = cluster.scratch().join("answer.xml");
        std::fs::write(&file, text).unwrap();
        oknoctl(&cluster, &["catalogue", "import", file.to_str().unwrap()]).await
    };
    let service = async || {
        let wanted = v1::GetServiceRequest { code: "frgu-9900000000000000004".into(), ..Default::default() };
        cluster.admin().call(wanted).await.map(|found| found.service.unwrap())
    };
    let end = saved.find("</psPassport>").unwrap();
    for (text, words) in [
        (&saved[..end], "ends halfway"),
        (
            &std::fs::read_to_string(rig.keys.join("saved/frgu.services.request.xml")).unwrap(),
            "such as the request",
        ),
        (&saved.replace("psPassport>", "other>"), "has no service"),
    ] {
        let output = import(text).await;
        assert!(output.code != 0 && output.error.contains(words), "{output:?}");
    }
    assert!(service().await.is_err());
    import(&saved).await.done();
    let first = service().await.unwrap();
    assert_eq!(
        first.registry_ids,
        ["service:9900000000000000001", "procedure:9900000000000000003", "target:9900000000000000004"]
    );
    assert_eq!(
        (first.active, first.execution),
        (false, Some(v1::Term { days: 15, kind: v1::DayKind::Working.into() }))
    );
    import(
        &saved
            .replace(">15<", ">10<")
            .replace("о стаже", "о зарплате")
            .replace("Учебный архив", "Новый архив"),
    )
    .await
    .done();
    let second = service().await.unwrap();
    assert_eq!(
        (second.execution.unwrap().days, second.name.unwrap().ru),
        (10, "Учебная справка о зарплате".into())
    );
    assert_eq!(second.authority, first.authority);
    assert_eq!(second.authority.unwrap().registry_id, "9900000000000000002");
}
