//! The call centre on three real nodes (R-I13): `okno-phone` with its shipped files. The test acts as Asterisk: it posts
//! what the dial plan posts, and does with call files what `pbx_spool.c` does.

use okno_client::{PATHS, v1 as proto};
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, bare, sibling},
    desk, eventually, http,
    members::oknoctl,
    process::Process,
    queue,
    receipts::{accepted, make_ready, receipt},
};
use std::{
    fs,
    io::Write,
    net::SocketAddr,
    path::{Path, PathBuf},
};
use tonic::{Request, client::Grpc};
use tonic_prost::ProstCodec;

const ANNA: &str = "79000000001";

fn shipped(name: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ops").join(name)).unwrap()
}

/// Starts `okno-phone` with a shipped settings file, replacing the cluster and one key. Returns the process
/// and its log's path.
fn phone(
    cluster: &Cluster,
    name: &str,
    (cert, key): (&Path, &Path),
    own: (&str, &str),
) -> (Process, PathBuf) {
    let text = shipped(&format!("telephone/{name}.toml"));
    assert!(text.contains(own.0));
    let mut settings: toml::Table = text.replace(own.0, own.1).parse().unwrap();
    let endpoints: Vec<_> = cluster.file.nodes.iter().map(|node| node.clients.to_string()).collect();
    settings["okno"]["endpoints"] = endpoints.into();
    settings["okno"]["cluster"] = cluster.file.cluster.as_str().into();
    for (name, path) in
        [("ca", cluster.file.authorities["clients"].certificate.as_path()), ("cert", cert), ("key", key)]
    {
        settings["okno"][name] = path.display().to_string().into();
    }
    let [file, log] = ["toml", "log"].map(|ending| cluster.scratch().join(format!("{name}.{ending}")));
    fs::write(&file, settings.to_string()).unwrap();
    let mut command = bare(&sibling("okno-phone"));
    command.arg("--config").arg(file).stderr(fs::File::create(&log).unwrap());
    (Process::start(command, "okno-phone").unwrap(), log)
}

/// Posts to the voice menu as the dial plan does and returns the response, retrying if the cluster was too
/// slow.
async fn query_menu(menu: SocketAddr, path: &str, form: &str) -> String {
    eventually("an answer of the menu", PATIENCE, async || {
        let line = http::post(menu, path, form).await.map_err(|error| error.to_string())?;
        if line.starts_with("away|") { Err(line) } else { Ok(line) }
    })
    .await
}

fn named(case: &proto::Case) -> String {
    case.number[7..]
        .chars()
        .fold("okno/case-ending".to_owned(), |list, digit| format!("{list}&digits/{digit}"))
}

/// Checks that a call centre can read only public data, and cases by their receipts.
async fn a_call_centre_has_few_rights(cluster: &Cluster) {
    let mut grpc =
        Grpc::new(desk::channel(&cluster.file, cluster.identity("telephone", "centre"), cluster.entry(1)));
    let mut allowed = Vec::new();
    for (path, _) in PATHS {
        grpc.ready().await.unwrap();
        let answer =
            grpc.unary(Request::new(()), path.parse().unwrap(), ProstCodec::<(), ()>::default()).await;
        if !answer.is_err_and(|status| okno_client::read_error(&status).reason() == "METHOD_NOT_ALLOWED") {
            allowed.push(path.rsplit('/').next().unwrap());
        }
    }
    allowed.sort_unstable();
    let expected = "GetCaseByTelephone GetGuide GetOffice GetPublication GetService ListAuthorities ListCallerCases ListGuides ListOffices ListServiceSummaries ListServices";
    assert_eq!(allowed.join(" "), expected);
    let text = "# Вопрос: Сколько стоит выписка?\nБесплатно.".to_owned();
    cluster.admin().call(proto::PutGuideRequest { text, ..Default::default() }).await.unwrap();
    let search = proto::ListGuidesRequest { search: "выписка".into(), ..Default::default() };
    assert_eq!(cluster.desk("telephone", "centre").call(search).await.unwrap().guides.len(), 1);
}

async fn a_thousand_guesses_shut_out_the_guesser_alone(cluster: &Cluster, case: &proto::Case) {
    let centre = cluster.desk_at(1, "telephone", "centre");
    let wrong = if case.receipt_code == "000000" { "000001" } else { "000000" };
    let keyed = async |phone: &str, call: &str, number: &str, code: &str| {
        let caller = Some(proto::TelephoneCaller { phone: phone.into(), call: call.into() });
        let receipt = Some(proto::Receipt { number: number.into(), code: code.into() });
        let answer = centre.call(proto::GetCaseByTelephoneRequest { read: None, caller, receipt }).await;
        answer.err().map(|error| error.reason().to_owned()).unwrap_or_default()
    };
    let first: u64 = case.number.parse().unwrap();
    for guess in 0..1_000 {
        let reason =
            keyed("8 900 000-06-66", &guess.to_string(), &(first + guess / 5).to_string(), wrong).await;
        assert_eq!(reason, if guess < 5 { "RECEIPT_UNKNOWN" } else { "TRIES_EXHAUSTED" }, "guess {guess}");
    }
    assert_eq!(keyed("+79000000666", "", &case.number, &case.receipt_code).await, "TRIES_EXHAUSTED");
    for (phone, call) in [("79000000002", ""), ("", "hidden")] {
        assert_eq!(
            keyed(phone, call, &case.number, &case.receipt_code).await,
            "",
            "everybody else is served"
        );
    }
    // Guessing from hidden numbers, with a new call each time, locks the case for strangers but not for its
    // applicant.
    assert_eq!(keyed("", "one", &case.number, wrong).await, "RECEIPT_UNKNOWN");
    assert_eq!(keyed("", "two", &case.number, wrong).await, "TRIES_EXHAUSTED");
    assert_eq!(keyed(ANNA, "", &case.number, &case.receipt_code).await, "");
    let page = proto::GetProgressRequest { read: None, receipt: receipt(case) };
    cluster.desk_at(1, "web", "pages").call(page).await.expect("nor does its page close");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_caller_hears_case_status_and_guessing_is_refused() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let older = accepted(&officer, 1, "8 (900) 000-00-01").await;
    let newer = accepted(&officer, 1, "+7 900 000 00 01").await;
    let strangers = accepted(&officer, 2, "8 (900) 000-00-02").await;
    make_ready(&officer, &older).await;

    let pair = cluster.identity("telephone", "centre");
    let (_menu, log) =
        phone(&cluster, "menu", (&pair.certificate, &pair.key), ("127.0.0.1:7480", "127.0.0.1:0"));
    let menu: SocketAddr = eventually("the menu's address", PATIENCE, async || {
        let log = fs::read_to_string(&log).unwrap();
        log.split_once("answered at http://")
            .and_then(|(_, rest)| rest.split_once('\n')?.0.parse().ok())
            .ok_or(log.clone())
    })
    .await;
    let said = query_menu(
        menu,
        "/case",
        &format!("caller=&call=1.1&number={}&code={}", newer.number, newer.receipt_code),
    )
    .await;
    let due: jiff::civil::Date = newer.deadline.as_ref().unwrap().date.parse().unwrap();
    let day = format!("okno/day-{}&digits/mon-{}", due.day(), due.month() - 1);
    assert_eq!(said, format!("told|{}&okno/state-accepted&okno/due-until&{day}", named(&newer)));

    let own = format!("caller={ANNA}&call=1.2&code={}&key=", newer.receipt_code);
    let list = format!("choose|{}&okno/press&digits/1&{}&okno/press&digits/2", named(&newer), named(&older));
    assert_eq!(query_menu(menu, "/cases", &own).await, list);
    assert_eq!(query_menu(menu, "/cases", &format!("{own}7")).await, list);
    let said = query_menu(menu, "/cases", &format!("{own}2")).await;
    assert!(said.starts_with(&format!("told|{}&okno/state-ready", named(&older))), "{said}");
    let forged = format!("caller={ANNA}&call=1.3&code={}", strangers.receipt_code);
    assert_eq!(
        query_menu(menu, "/cases", &forged).await,
        "again|okno/wrong",
        "the calling number alone proves nothing"
    );
    assert_eq!(query_menu(menu, "/cases", &own.replace(ANNA, "")).await, "again|okno/hidden");

    a_call_centre_has_few_rights(&cluster).await;
    a_thousand_guesses_shut_out_the_guesser_alone(&cluster, &older).await;
}

/// Processes the next call file as Asterisk would, ending it with `status`. The dial plan leaves `report`, unless
/// it is empty. Returns the file's text.
async fn dialled(spool: &Path, status: &str, report: &str) -> String {
    let next = async || fs::read_dir(spool.join("outgoing")).unwrap().next().ok_or("none");
    let file = eventually("a call file", PATIENCE, next).await.unwrap();
    let text = fs::read_to_string(file.path()).unwrap();
    let append = |path: &Path, line: &str| {
        fs::File::options().append(true).open(path).unwrap().write_all(line.as_bytes()).unwrap();
    };
    append(&file.path(), "\nStartRetry: 1 1 (1)\n");
    if !report.is_empty() {
        let name = text.lines().find_map(|line| line.strip_prefix("Setvar: OKNO_OUTCOME=")).unwrap();
        fs::write(spool.join("tmp").join(name), report).unwrap();
    }
    let done = spool.join("outgoing_done").join(file.file_name());
    fs::rename(file.path(), &done).unwrap();
    append(&done, &format!("Status: {status}\n"));
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_applicant_is_called_and_the_case_records_the_outcome() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let module = shipped("telephone/calls-channel.toml").replace("1800000", "100").replace("7200000", "200");
    admin.call(channel::install(&module)).await.unwrap();
    let text = shipped("notices/rules.toml").replace("#[call]", "[call]").replace("#channel", "channel");
    admin.call(proto::LoadNoticeRulesRequest { text, ..Default::default() }).await.unwrap();
    let spool = cluster.scratch().join("spool");
    for folder in ["tmp", "outgoing", "outgoing_done"] {
        fs::create_dir_all(spool.join(folder)).unwrap();
    }
    let pair = channel::certificate(&cluster, "calls-1");
    let _calls = phone(&cluster, "calls", (&pair.certificate, &pair.key), ("/var/spool/asterisk", "spool"));

    let case = accepted(&officer, 1, "").await;
    let choose =
        async |number: &str| oknoctl(&cluster, &["notify", "choose", &case.number, "--call", number]).await;
    let ended = async |count: usize| {
        eventually("the end of the call", PATIENCE, async || {
            let request = proto::ListCaseNoticesRequest { read: None, case_id: case.case_id.clone() };
            let mut notices = officer.call(request).await.unwrap().notices;
            let over =
                notices.len() == count && ["sent", "failed"].contains(&notices[count - 1].state.as_str());
            if over { Ok(notices.remove(count - 1)) } else { Err(notices) }
        })
        .await
    };
    assert_eq!(choose("8 809 000-00-00").await.refused(), "FIELD_INVALID");
    choose("8 (384) 200-00-00").await.result().unwrap();
    make_ready(&officer, &case).await;
    // Failures of the PBX and its trunk do not count: the applicant is still called three times.
    dialled(&spool, "Failed", "").await;
    dialled(&spool, "Expired", "CONGESTION 34 SIP 503").await;
    for report in ["BUSY 17 SIP 486", "", "NOANSWER 0 SIP 180"] {
        let file = dialled(&spool, "Expired", report).await;
        assert!(
            file.starts_with("Channel: Local/73842000000@okno-dial/n\nCallerID: <+73842000000>\n"),
            "{file}"
        );
        assert!(file.contains(&format!("Setvar: OKNO_SAY={}&okno/news-ready", named(&case))), "{file}");
    }
    let missed = ended(1).await;
    assert_eq!([missed.way, missed.to, missed.state], ["call", "+73842000000", "failed"]);
    assert_eq!(missed.detail, "Не ответили или занято, попыток: 3");

    choose("8 900 000-00-01").await.result().unwrap();
    dialled(&spool, "Expired", "").await;
    let answered_from = jiff::Timestamp::now().as_second();
    assert!(dialled(&spool, "Completed", "").await.contains("Local/79000000001@"));
    let reached = ended(2).await;
    assert_eq!([reached.occasion, reached.to, reached.state], ["ready", "+79000000001", "sent"]);
    assert!(reached.state_since.unwrap().seconds >= answered_from);
    assert_eq!(
        ["tmp", "outgoing_done"].map(|folder| fs::read_dir(spool.join(folder)).unwrap().count()),
        [0, 0],
        "no number stays at the exchange"
    );
}
