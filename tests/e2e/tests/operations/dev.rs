//! Tests `okno dev` as a developer runs it: the demo completes, its checks pass and no process is left
//! behind.

use okno_e2e::{
    browser::Browser,
    cluster::{bare, binary, okno},
    slots::reserve_common_ports,
};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

#[test]
fn the_demo_succeeds_and_leaves_nothing_behind() {
    let _ports = reserve_common_ports();
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().join("cluster");
    let output =
        okno(&["dev", "--once", "--verbose", "--lang", "ru", "--seed", "7", "--dir", dir.to_str().unwrap()]);
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{out}\n{err}");
    // The leader was killed, work went on, a workstation died, and every node was read.
    for text in [
        "убит (SIGKILL)",
        "следующая запись подтверждена через",
        "догнал остальных",
        "ничего дважды",
        "в архиве",
        "Заявление заполнено по форме редакции 1",
        "application.html",
        "receipt.html",
        "│ Расписка о приёме документов",
        "Табло: ",
        "за ним никого нет",
        "снова принимает",
        "спрашивает по каналу",
        "С первого раза не вышло",
        "попыток: 2",
        "хранятся байт в байт",
        "Ответ ГИС ГМП",
        "к оплате 2000,00",
        "за плечами 20 рабочих дней",
        "Картина дня",
        "  Принято: ",
        "█",
        "/head/reports",
    ] {
        assert!(out.contains(text), "{text:?} was not told:\n{out}");
    }
    assert!(std::fs::read_to_string(dir.join("receipt.html")).unwrap().contains("Образцова"));
    // The printed application has the first answer that the story displayed.
    let mut displayed = out.lines().skip_while(|line| !line.contains("Заявление заполнено")).skip(1);
    let (_, answer) = displayed.find_map(|line| line.split_once('│')?.1.rsplit_once(": ")).unwrap();
    let application = std::fs::read_to_string(dir.join("application.html")).unwrap();
    assert!(application.contains(answer), "{answer:?} is not in {application}");
    // No process of it runs any more.
    let file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(dir.join("dev.json")).unwrap()).unwrap();
    assert_eq!(file["pid"], serde_json::Value::Null);
    for node in file["nodes"].as_array().unwrap() {
        assert_eq!(node["pid"], serde_json::Value::Null, "{node}");
        let address: std::net::SocketAddr = node["clients"].as_str().unwrap().parse().unwrap();
        assert!(std::net::TcpStream::connect(address).is_err(), "something still listens at {address}");
    }
}

/// The offices' clocks show a holiday night, and the last seconds of a year that has no shipped calendar. The
/// language follows the locale.
#[test]
fn the_demo_succeeds_on_any_date_and_without_the_gost_engine() {
    let _ports = reserve_common_ports();
    for moment in ["2027-01-03T03:00:00+07:00", "2029-12-31T23:59:53+07:00"] {
        let directory = tempfile::tempdir().unwrap();
        let clock = okno_drills::clock::Library::build(directory.path()).clock(1);
        clock.set(
            moment.parse::<jiff::Timestamp>().unwrap().as_millisecond()
                - jiff::Timestamp::now().as_millisecond(),
        );
        let mut dev = bare(&binary());
        dev.args(["dev", "--once"]).envs(clock.environment());
        let has_engine = moment.starts_with("2029");
        dev.envs((!has_engine).then_some(("OPENSSL_ENGINES", directory.path())));
        let output = dev.env("LC_ALL", if has_engine { "ru_RU.UTF-8" } else { "C" }).output().unwrap();
        let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        let verdict = if has_engine { "ничего дважды" } else { "nothing twice" };
        assert!(output.status.success() && out.contains(verdict), "{moment}: {out}\n{err}");
        assert!(out.contains(if has_engine { "Ответ ГИС ГМП" } else { "GOST" }), "{out}");
    }
}

#[test]
fn a_dev_cluster_serves_calls_stops_on_ctrl_c_and_restarts() {
    let _ports = reserve_common_ports();
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().join("cluster");
    let log = directory.path().join("out.txt");
    let start = |flags: &[&str]| {
        bare(&binary())
            .args(["dev", "--lang", "en", "--dir", dir.to_str().unwrap()])
            .args(flags)
            .stdin(Stdio::null())
            .stdout(std::fs::File::create(&log).unwrap())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap()
    };
    let mut dev = start(&[]);
    let log_text = || std::fs::read_to_string(&log).unwrap_or_default();
    let start_page = wait_for(Duration::from_secs(120), || entrance_in(&log_text()));
    assert!(log_text().lines().count() <= 26, "{}", log_text());
    let oknoctl = |arguments: &[&str]| oknoctl(&dir, arguments);
    // One context file is enough to act as both administrator and officer.
    let readme = include_str!("../../../../README.md");
    let examples =
        readme.lines().filter_map(|line| line.strip_prefix("oknoctl --config /tmp/okno/oknoctl.toml "));
    let answers = Vec::from_iter(examples.map(|line| oknoctl(&Vec::from_iter(line.split(' ')))));
    assert!(answers.len() >= 3, "{answers:?}");
    oknoctl(&["member", "list"]);
    check_living_office(&oknoctl);
    tokio::runtime::Runtime::new().unwrap().block_on(check_start_page(&start_page));
    oknoctl(&["queue", "ticket", "--office", "tikhaya", "--purpose", "apply"]);
    oknoctl(&["transfer-leader"]);

    oknoctl(&["directory", "office", "put", "tikhaya", "--name", "Мой центр"]);
    oknoctl(&["directory", "person", "put", "dubov", "--name", "Правкин Олег"]);
    oknoctl(&["queue", "settings", "set", "--office", "tikhaya", "norm_minutes=22"]);
    oknoctl(&["queue", "close-window", "--office", "tikhaya", "--window", "3"]);
    let edits = || {
        let office = oknoctl(&["directory", "office", "show", "tikhaya"]);
        let person = oknoctl(&["directory", "person", "show", "dubov"]);
        let queue = oknoctl(&["queue", "settings", "show", "--office", "tikhaya"]);
        [&office["office"]["name"], &person["person"]["name"], &queue["settings"]["norm_minutes"]]
            .map(ToString::to_string)
    };

    okno_e2e::cluster::signal_process(&dev, libc::SIGINT);
    let status = wait_for(Duration::from_secs(60), || dev.try_wait().unwrap());
    assert!(status.success(), "{status}: {}", log_text());
    let file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(dir.join("dev.json")).unwrap()).unwrap();
    assert_eq!(file["pid"], serde_json::Value::Null);

    // Run again on the same directory: the nodes keep their data and the demo repeats.
    let mut dev = start(&["--verbose"]);
    wait_for(Duration::from_secs(180), || {
        assert_eq!(dev.try_wait().unwrap(), None, "{}", log_text());
        log_text().contains("everybody's password").then_some(())
    });
    let kept = edits();
    okno_e2e::cluster::signal_process(&dev, libc::SIGINT);
    assert!(wait_for(Duration::from_secs(60), || dev.try_wait().unwrap()).success(), "{}", log_text());
    assert_eq!(kept, ["\"Мой центр\"", "\"Правкин Олег\"", "22"]);
    assert!(log_text().contains("Your changes stay"), "{}", log_text());
}

#[test]
fn a_demo_at_night_expects_a_short_wait_and_refuses_a_second_start() {
    let _ports = reserve_common_ports();
    let directory = tempfile::tempdir().unwrap();
    let (dir, log) = (directory.path().join("cluster"), directory.path().join("out.txt"));
    let clock = okno_drills::clock::Library::build(directory.path()).clock(1);
    let night = "2026-12-16T01:00:00+07:00".parse::<jiff::Timestamp>().unwrap();
    clock.set(night.as_millisecond() - jiff::Timestamp::now().as_millisecond());
    let command = |program: &str| {
        let mut command = bare(&binary().with_file_name(program));
        command.envs(clock.environment()).stdin(Stdio::null());
        command
    };
    let arguments = ["dev", "--lang", "en", "--nodes", "1", "--dir", dir.to_str().unwrap()];
    let mut dev =
        command("okno").args(arguments).stdout(std::fs::File::create(&log).unwrap()).spawn().unwrap();
    wait_for(Duration::from_secs(120), || {
        std::fs::read_to_string(&log).unwrap().contains("everybody's password").then_some(())
    });
    let officer = |arguments: &[&str]| {
        let output = command("oknoctl")
            .args(["--config", dir.join("oknoctl.toml").to_str().unwrap(), "--as", "operator", "-o", "json"])
            .args(arguments)
            .output()
            .unwrap();
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()
    };
    officer(&["queue", "open-window", "--office", "tikhaya", "--window", "1"]);
    let waits = officer(&["call", "QueueService/GetWaits", r#"{"office": "tikhaya"}"#]);

    let tickets = || officer(&["queue", "list", "--office", "tikhaya"])["tickets"].clone();
    let before = (tickets(), std::fs::read_to_string(dir.join("dev.json")).unwrap());
    let second = command("okno").args(arguments).arg("--once").output().unwrap();
    let after = (tickets(), std::fs::read_to_string(dir.join("dev.json")).unwrap());
    okno_e2e::cluster::signal_process(&dev, libc::SIGINT);
    assert!(wait_for(Duration::from_secs(60), || dev.try_wait().unwrap()).success());

    assert!(waits["newcomer_minutes"].as_u64().is_some_and(|minutes| minutes < 180), "{waits}");
    assert_eq!(before, after);
    assert_eq!(second.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&second.stderr).contains("runs already"), "{second:?}");
}

#[test]
fn every_role_opens_on_data_and_no_alarm() {
    let _ports = reserve_common_ports();
    let directory = tempfile::tempdir().unwrap();
    let (dir, log) = (directory.path().join("cluster"), directory.path().join("out.txt"));
    let mut dev = bare(&binary());
    dev.args(["dev", "--lang", "en", "--dir", dir.to_str().unwrap()]).stdin(Stdio::null());
    let mut dev = dev.stdout(std::fs::File::create(&log).unwrap()).spawn().unwrap();
    let entrance =
        wait_for(Duration::from_secs(120), || entrance_in(&std::fs::read_to_string(&log).unwrap()));
    tokio::runtime::Runtime::new().unwrap().block_on(check_first_pages(&entrance));
    check_past(&|arguments| oknoctl(&dir, arguments));
    okno_e2e::cluster::signal_process(&dev, libc::SIGINT);
    assert!(wait_for(Duration::from_secs(60), || dev.try_wait().unwrap()).success());
}

/// Returns the entrance's address, once the demo has printed it.
fn entrance_in(output: &str) -> Option<String> {
    let line = output.lines().last()?.strip_prefix("Open ")?;
    line.strip_suffix(" (everybody's password is okno-okno-okno)").map(str::to_owned)
}

fn oknoctl(dir: &Path, arguments: &[&str]) -> serde_json::Value {
    let output = bare(&binary().with_file_name("oknoctl"))
        .args(["--config", dir.join("oknoctl.toml").to_str().unwrap(), "-o", "json"])
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{arguments:?}: {error}: {text}"))
}

/// Enters as each role, and reads its first page and the head's charts.
async fn check_first_pages(entrance: &str) {
    let browser = Browser::open().await;
    for (id, row) in [
        ("berezina", "Орехов"),
        ("lipova", "Паспорт"),
        ("kedrova", "Речная"),
        ("ivina", "Тихая"),
        ("klenov", "Росреестр"),
        ("yasenev", "Небылицын"),
        ("dubov", "Липова"),
        ("sosnin", "Рябинина"),
    ] {
        browser.go(&format!("{entrance}/ru/{id}")).await;
        browser.see("main tbody tr", row).await;
        assert_eq!(browser.text("main .bad, main .sign, main [role=alert]").await, "", "{id}");
    }
    for (id, language) in
        [("lipova", "ru"), ("berezina", "ru"), ("lipova", "en"), ("sosnin", "en"), ("sosnin", "ru")]
    {
        browser.go(&format!("{entrance}/{language}/{id}")).await;
        check_menu(&browser).await;
    }
    browser.go(&format!("{entrance}/ru/sosnin")).await;
    let today = office_today();
    let mut period = browser.client.current_url().await.unwrap().join("/head/period").unwrap();
    let [from, to] =
        [28, 1].map(|days| (today - jiff::Span::new().days(days)).strftime("%d.%m.%Y").to_string());
    period.set_query(Some(&format!("from={from}&to={to}")));
    browser.go(period.as_str()).await;
    for hour in ["08–09", "10–11", "13–14", "17–18"] {
        browser.see("main figure", hour).await;
    }
    browser.go(&format!("{entrance}/en")).await;
    browser.see("#staff li", "Start here").await;
    browser.see("#sample", "0000 777777").await;
}

/// The menu fits one row with its counts. Each page of that row has at most one main button, which is in view.
async fn check_menu(browser: &Browser) {
    const IS_TIDY: &str =
        "const main = [...document.querySelectorAll(':is(main, #strip) :is(button, .button):not(.unseen)')]
            .filter((one) => one.checkVisibility() && getComputedStyle(one).color === 'rgb(255, 255, 255)');
        return [...document.querySelectorAll('nav > a #count-inbox')].every((count) => count.textContent)
            && document.querySelector('header').offsetHeight < 60
            && main.length <= 1 && main.every((one) => one.getBoundingClientRect().bottom <= innerHeight)";
    let script =
        "return [...document.querySelectorAll('header nav > a:not([hidden])')].map((one) => one.href)";
    for page in browser.client.execute(script, Vec::new()).await.unwrap().as_array().unwrap() {
        browser.go(page.as_str().unwrap()).await;
        browser.until("one row of the menu, and one main button in view", IS_TIDY, Vec::new()).await;
    }
}

/// Checks what no first page shows yet.
fn check_past(oknoctl: &dyn Fn(&[&str]) -> serde_json::Value) {
    let items = |arguments: &[&str], key: &str| oknoctl(arguments)[key].as_array().cloned().unwrap();
    // A window that stays open is marked as lost only when its workstation's lease ends.
    let desks = items(&["queue", "windows", "--office", "tikhaya"], "desks");
    let open = desks.iter().filter(|desk| desk["state"] == "DESK_STATE_OPEN");
    let open = Vec::from_iter(open.map(|desk| ["window", "officer"].map(|key| desk[key].as_str().unwrap())));
    assert_eq!(open, [["4", "orekhov"], ["5", "ryabinina"]]);
    assert_eq!(items(&["signs"], "signs"), Vec::<serde_json::Value>::new());
    let bookings = items(&["queue", "bookings", "--office", "tikhaya"], "bookings");
    assert!(bookings.iter().any(|booking| booking["state"] == "BOOKING_STATE_BOOKED"), "{bookings:?}");
    assert!(!items(&["complaint", "list", "--office", "tikhaya"], "complaints").is_empty());
}

fn office_today() -> jiff::civil::Date {
    jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::fixed(jiff::tz::offset(7))).date()
}

/// The start page leads to every role, and the clerk can call a visitor at once, also beside the kiosk.
async fn check_start_page(address: &str) {
    let browser = Browser::open().await;
    browser.go(address).await;
    browser.see("h1", "The Okno demo").await;
    browser.is_accessible().await;
    for (id, name) in
        [("sosnin", "Соснин"), ("berezina", "Березина"), ("yasenev", "Ясенев"), ("lipova", "Липова")]
    {
        browser.go(&format!("{address}/en/{id}")).await;
        browser.see("header .me", name).await;
        browser.see("header .me", "Sign out").await;
    }
    let desk = browser.client.current_url().await.unwrap();
    browser.go(&format!("{}/en/kiosk", address.replace("okno.", "kiosk."))).await;
    browser.see("body.kiosk", "").await;
    browser.go(desk.as_str()).await;
    browser.see("#strip .window", "1").await;
    browser.press("Open the window").await;
    browser.see("#strip button", "Call next").await;
}

/// Checks what a person who tries the demo finds in its office.
fn check_living_office(oknoctl: &dyn Fn(&[&str]) -> serde_json::Value) {
    let items =
        |arguments: &[&str], key: &str| oknoctl(arguments)[key].as_array().cloned().unwrap_or_default();
    let is = |item: &serde_json::Value, state: &str| item["state"].as_str().unwrap().ends_with(state);
    let case_in = |state: &str| {
        let cases = items(&["case", "list", "--office", "tikhaya", "--state", state], "cases");
        cases.first().unwrap_or_else(|| panic!("no case is {state}"))["case_id"].as_str().unwrap().to_owned()
    };
    let states = "draft accepted interagency at-authority suspended result-received refused ready-for-issue \
                  issued withdrawn unclaimed archived";
    for state in states.split(' ') {
        let view = oknoctl(&["case", "show", &case_in(state)]).to_string();
        assert!(view.contains(r#""has_answers":true"#) || state == "accepted", "{view}");
        assert!(view.contains(r#""kind":"application""#) || view.contains(r#""kind":"request""#), "{view}");
    }
    let slip = oknoctl(&["form", "print", &case_in("draft"), "fee"]).to_string();
    assert!(slip.contains("не для оплаты"), "{slip}");
    assert!(oknoctl(&["signature", "owner", "lipova"]).to_string().contains("11223344595"));

    let tickets = items(&["queue", "list", "--office", "tikhaya"], "tickets");
    assert_eq!(tickets.iter().filter(|ticket| is(ticket, "WAITING")).count(), 3);
    let settings = oknoctl(&["queue", "settings", "show", "--office", "tikhaya"]).to_string();
    assert!(settings.contains(r#""opens_minute":480"#), "{settings}");
    let zone = jiff::tz::TimeZone::fixed(jiff::tz::offset(7));
    // Only today is open around the clock.
    for day in office_today().series(jiff::Span::new().days(1)).skip(1).take(7) {
        let day = day.to_string();
        let slots = ["queue", "slots", "--office", "tikhaya", "--service", "mvd.passport", "--day", &day];
        for slot in items(&slots, "slots") {
            let at =
                slot.as_str().unwrap().parse::<jiff::Timestamp>().unwrap().to_zoned_datetime(zone.clone());
            assert!((8..20).contains(&at.hour()), "an appointment at {at}");
        }
    }
}

#[test]
fn a_killed_dev_takes_its_nodes_with_it() {
    let _ports = reserve_common_ports();
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().join("cluster");
    let mut dev = bare(&binary())
        .args(["dev", "--dir", dir.to_str().unwrap()])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let pids = wait_for(Duration::from_secs(60), || {
        let text = std::fs::read(dir.join("dev.json")).ok()?;
        let file: serde_json::Value = serde_json::from_slice(&text).ok()?;
        let nodes = file["nodes"].as_array()?;
        nodes.iter().map(|node| node["pid"].as_u64()).collect::<Option<Vec<u64>>>()
    });
    assert_eq!(pids.len(), 3);
    dev.kill().unwrap();
    dev.wait().unwrap();
    for pid in pids {
        wait_for(Duration::from_secs(10), || (!is_running(pid)).then_some(()));
    }
}

/// Returns true if an Okno process with this id is running. A zombie does not count.
fn is_running(pid: u64) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let state = stat.rsplit(") ").next().and_then(|rest| rest.chars().next());
    stat.contains("(okno") && state.is_some_and(|state| state != 'Z')
}

fn wait_for<T>(within: Duration, mut poll: impl FnMut() -> Option<T>) -> T {
    let until = Instant::now() + within;
    loop {
        if let Some(answer) = poll() {
            return answer;
        }
        assert!(Instant::now() < until, "not within {within:?}");
        std::thread::sleep(okno_e2e::POLL);
    }
}
