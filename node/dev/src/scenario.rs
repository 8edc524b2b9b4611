//! The sequence of one `okno dev` run. It prepares the cluster, gives it a past or sample data, starts it, and narrates a
//! visit under load while the leader is killed. It then verifies the data, and either stops the cluster or
//! leaves it running.

use crate::{
    DevArgs,
    channel::{self, ChannelDemo},
    cluster::DevCluster,
    colleagues::Colleagues,
    demo, fixtures,
    hall::HallDemo,
    hours,
    ledger::Ledger,
    office,
    past::{self, Past},
    smev::SmevDemo,
    story::Story,
    terminal::{Terminal, tr},
    verify,
    workstation::Workstation,
    writers::Writer,
};
use anyhow::{Context, Result, bail};
use futures::future::OptionFuture;
use okno_client::v1 as proto;
use rand::{Rng, SeedableRng, rngs::StdRng};
use std::{
    cell::Cell,
    path::Path,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{
    signal::unix::{SignalKind, signal},
    task::LocalSet,
};

/// The range of delays from the start of the story to the kill of the leader. The story always lasts longer.
const KILL_AFTER_MS: std::ops::Range<u64> = 1_200..4_200;
/// How long the cluster runs without the killed node before that node is restarted.
const DOWNTIME: Duration = Duration::from_millis(1_500);
/// The time within which a write must be acknowledged after the kill. Otherwise the demo fails.
const NEXT_WRITE_TIMEOUT: Duration = Duration::from_secs(30);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(5);
/// The file whose presence says that the cluster has its catalogue and directory.
const LOADED_MARK: &str = "samples-loaded";
/// The file whose presence says that the cluster has a past, and so has the colleagues.
const PAST_MARK: &str = "past-played";
const WRITES: [&str; 3] = ["шаг", "шага", "шагов"];
/// The interval between checks for exited nodes while the cluster is left running.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Runs the whole demo. No child process remains when it returns.
pub async fn run(arguments: &DevArgs, directory: &Path, terminal: &Terminal) -> Result<()> {
    let mut interrupt = signal(SignalKind::interrupt()).context("listening for Ctrl-C")?;
    let mut terminate = signal(SignalKind::terminate()).context("listening for SIGTERM")?;
    let mut cluster = DevCluster::open(directory, arguments.nodes)?;
    channel::configure_connector(&cluster.file)?;
    demo::configure_manual(&cluster.file)?;
    let admin = cluster.client("admin", "dev")?;
    let mut state = SmevDemo::start(&cluster.file, terminal).await;
    let local = LocalSet::new();
    let played = tokio::select! {
        played = local.run_until(play(arguments, &mut cluster, &mut state, terminal)) => played.map(|()| true),
        _ = interrupt.recv() => Ok(false),
        _ = terminate.recv() => Ok(false),
    };
    // Clients stop before the nodes do.
    drop(local);
    let stays = matches!(played, Ok(true)) && !arguments.once;
    if stays {
        let opened = demo::open(&cluster, terminal.l).await;
        let colleagues = seat_colleagues(&cluster, terminal).await;
        print_usage(&cluster, state.as_ref().ok(), terminal);
        let password = demo::PASSWORD;
        terminal.plain(&match opened {
            Ok(address) => tr!(
                terminal,
                "\nОткройте {address} — пароль у всех {password}",
                "\nOpen {address} (everybody's password is {password})"
            ),
            Err(error) => tr!(
                terminal,
                "Войти на страницы не получится: {error:#}",
                "Nobody can sign in to the pages: {error:#}"
            ),
        });
        tokio::select! {
            () = report_exits(&mut cluster, terminal) => {}
            () = hours::keep_open(&admin) => {}
            Some(()) = OptionFuture::from(colleagues.as_ref().map(Colleagues::work)) => {}
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    }
    terminal.detail(terminal.l.t("Узлы останавливаются…", "The nodes are stopping…"));
    if let Ok(state) = &mut state {
        state.stop().await;
    }
    let bad = cluster.stop_all().await;
    if !bad.is_empty() {
        terminal.step(&tr!(
            terminal,
            "Не остановились сами или завершились с ошибкой: узлы {bad:?}",
            "These nodes failed, or had to be killed: {bad:?}"
        ));
    }
    match played {
        Err(error) => Err(error),
        Ok(false) => bail!("interrupted"),
        Ok(true) if arguments.once && !bad.is_empty() => {
            bail!("nodes {bad:?} did not stop cleanly on SIGTERM")
        }
        Ok(true) => {
            terminal.step(terminal.l.t("Все узлы остановлены", "All nodes have stopped"));
            Ok(())
        }
    }
}

async fn play(
    arguments: &DevArgs,
    cluster: &mut DevCluster,
    state: &mut Result<SmevDemo>,
    terminal: &Terminal,
) -> Result<()> {
    let seed = arguments.seed.unwrap_or_else(|| rand::thread_rng().r#gen::<u32>().into());
    let run = rand::thread_rng().gen_range(10_000_000..100_000_000).to_string();
    let nodes = terminal.counted(cluster.node_ids().len(), ["узел", "узла", "узлов"], "node");
    let directory = cluster.file.directory.display();
    terminal.plain(&tr!(
        terminal,
        "Okno: {nodes} на этом компьютере, каталог {directory}",
        "Okno runs {nodes} on this computer, in {directory}"
    ));
    terminal.plain(&tr!(
        terminal,
        "Этот запуск повторит ключ --seed {seed}, а все шаги покажет --verbose",
        "--seed {seed} repeats this run, and --verbose tells every step"
    ));
    let past = cluster.is_new.then(|| make_past(cluster, seed, terminal)).transpose()?;
    cluster.start_all()?;
    for node in &cluster.file.nodes {
        let (id, endpoint, pid) = (node.id, &node.endpoint, cluster.pid(node.id).unwrap_or_default());
        terminal.detail(&tr!(
            terminal,
            "Узел {id} запущен: {endpoint}, процесс {pid}",
            "Node {id} has started: {endpoint}, process {pid}"
        ));
    }
    let leader = cluster.wait_ready().await?;
    terminal.step(&tr!(
        terminal,
        "Узлы нашли друг друга, ведёт узел {leader}",
        "The nodes have elected node {leader} as their leader"
    ));

    // The catalogue's forms and fees need the newest feature level.
    cluster.wait_level().await?;
    if past.is_none() {
        load_data(cluster, terminal).await?;
    }
    let service = choose_service(cluster).await?;
    channel::install(cluster.admin(), &service.code, terminal).await?;

    pass_midnight(terminal).await;
    hours::set(cluster.admin()).await?;
    let ledger = Ledger::default();
    let stop = Rc::new(Cell::new(false));
    let writers = start_writers(cluster, &ledger, &service, seed, &stop, &run)?;
    let clients = terminal.counted(fixtures::WRITERS, ["клиент", "клиента", "клиентов"], "client");
    terminal.step(&tr!(
        terminal,
        "{clients} начали работу в соседнем центре",
        "{clients} start to work in a neighbouring centre"
    ));
    let kiosk = cluster.client("kiosk", fixtures::STORY_KIOSK)?;
    let officer = cluster.client("operator", fixtures::STORY_OFFICER)?;
    let station = Workstation::attach(cluster, &officer).await?;
    let mut random = StdRng::seed_from_u64(seed);
    let kill_after = Duration::from_millis(random.gen_range(KILL_AFTER_MS));
    let folder = cluster.file.directory.clone();
    let story = Story {
        terminal,
        kiosk: &kiosk,
        officer: &officer,
        ledger: &ledger,
        service: &service,
        run: &run,
        folder: &folder,
    };
    let work = async {
        // Background clients run until they are stopped. An error in one of them fails the whole demo.
        let visitors = futures::future::try_join_all(writers.into_iter().map(|writer| async move {
            tokio::task::spawn_local(writer.work()).await.context("a client at work panicked")?
        }))
        .await?;
        anyhow::Ok(visitors.into_iter().sum::<usize>())
    };
    let events = async {
        let (_, killed) =
            futures::try_join!(story.play(), kill_leader(cluster, &ledger, kill_after, terminal))?;
        stop.set(true);
        anyhow::Ok(killed)
    };
    let (visitors, killed) = futures::try_join!(work, events)?;
    cluster.check_running()?;
    let gap =
        ledger.first_write_after(killed).context("no write was acknowledged after the leader was killed")?;
    let writes = terminal.counted(ledger.writes(), WRITES, "write");
    let visitors = terminal.counted(visitors + 1, ["посетитель", "посетителя", "посетителей"], "visitor");
    terminal.step(&tr!(
        terminal,
        "Работа окончена: подтверждено {writes}, обслужено {visitors}",
        "The work ends: {writes} were acknowledged, and {visitors} served"
    ));

    let exchange = ChannelDemo { terminal, officer: &officer, ledger: &ledger, service: &service, run: &run };
    // These scenes take twenty seconds, because they wait for timeouts.
    if terminal.verbose {
        let hall =
            HallDemo { terminal, kiosk: &kiosk, officer: &officer, ledger: &ledger, service: &service };
        hall.play(cluster, station).await.context("the hall")?;
        exchange.play(cluster).await.context("the channel")?;
    }
    match state {
        Ok(state) => state.play(cluster, &exchange).await.context("the request to the state")?,
        Err(why) => terminal.step(&tr!(
            terminal,
            "Запрос в учебную СМЭВ не показан: {why:#}",
            "The request to the emulated state systems is left out: {why:#}"
        )),
    }
    let for_courier = past.map(|past| past.for_courier).unwrap_or_default();
    office::leave(cluster.admin(), &officer, &for_courier, &ledger, terminal)
        .await
        .context("the office's work")?;
    cluster.check_running()?;

    let verified = verify::check(cluster, &ledger).await?;
    let cases = terminal.counted(verified.cases, ["дело", "дела", "дел"], "case");
    let documents = terminal.counted(verified.documents, ["документ", "документа", "документов"], "document");
    let steps = terminal.counted(verified.steps, ["шаг дел", "шага дел", "шагов дел"], "step");
    let tickets = terminal.counted(verified.tickets, ["талон", "талона", "талонов"], "ticket");
    terminal.step(&tr!(
        terminal,
        "Каждый узел прочитан из своего хранилища: {cases}, {documents}, {steps}, {tickets} этого запуска — всё на месте, ничего дважды",
        "Each node's own database has all {cases}, {documents}, {steps} and {tickets} of this run, and nothing twice"
    ));
    let (index, chain) = (verified.chain_index, short(&verified.chain));
    terminal.detail(&tr!(
        terminal,
        "Цепочки хешей совпадают: запись {index}, {chain}…",
        "The hash chains agree: entry {index}, {chain}…"
    ));
    let (index, digest) = (verified.marker_index, short(&verified.digest));
    terminal.detail(&tr!(
        terminal,
        "Дайджесты всех строк совпадают: запись {index}, {digest}…",
        "The digests of all rows agree: entry {index}, {digest}…"
    ));
    let gap = terminal.seconds(gap);
    terminal.step(&tr!(
        terminal,
        "Итог: ведущий узел потерян и возвращён, перерыв в записи {gap}, не потеряно и не удвоено ничего",
        "Result: the leader was lost and has returned, writes paused for {gap}, and nothing was lost or doubled"
    ));
    if terminal.verbose {
        crate::summary::print(cluster, terminal).await.context("the picture of the day")?;
    }
    Ok(())
}

/// Waits for the offices' next day if this one could end during the story, because its end closes all tickets.
async fn pass_midnight(terminal: &Terminal) {
    const DAY_S: i64 = 24 * 3_600;
    /// The story takes half a minute on an idle host.
    const STORY_S_MAX: i64 = 90;
    let left = DAY_S
        - (jiff::Timestamp::now().as_second() + i64::from(fixtures::OFFSET_MINUTES) * 60).rem_euclid(DAY_S);
    if left <= STORY_S_MAX {
        terminal.step(&tr!(
            terminal,
            "В центрах через {left} с полночь, и талоны закроются: рассказ начнётся с новым днём",
            "The centres' midnight closes all tickets in {left} s, so the story waits for the new day"
        ));
        tokio::time::sleep(Duration::from_secs(left.unsigned_abs() + 1)).await;
    }
}

/// Gives a new cluster its catalogue, its directory and four weeks of work.
fn make_past(cluster: &DevCluster, seed: u64, terminal: &Terminal) -> Result<Past> {
    let past = past::make(&cluster.file, seed).context("playing the past")?;
    for mark in [LOADED_MARK, PAST_MARK].map(|name| cluster.file.directory.join(name)) {
        std::fs::write(&mark, "").with_context(|| format!("writing {}", mark.display()))?;
    }
    let visitors = terminal.counted(past.visitors, ["посетитель", "посетителя", "посетителей"], "visitor");
    let (cases, days) = (terminal.counted(past.cases, ["дело", "дела", "дел"], "case"), past::WORKING_DAYS);
    terminal.step(&tr!(
        terminal,
        "У центров за плечами {days} рабочих дней: {visitors}, {cases}",
        "The centres have {days} working days behind them, with {visitors} and {cases}"
    ));
    Ok(past)
}

/// Loads the bundled catalogue and the sample directory into a cluster that `--prepare` has made. A second load would undo the
/// user's changes, so each cluster gets only one.
async fn load_data(cluster: &DevCluster, terminal: &Terminal) -> Result<()> {
    let (admin, mark) = (cluster.admin(), cluster.file.directory.join(LOADED_MARK));
    if mark.exists() {
        terminal.step(terminal.l.t(
            "Ваши изменения услуг, центров и сотрудников сохранены. Демонстрация снова обслужит очередь и задаст свои модули обмена, пароли, часы работы на сегодня, а с --verbose и unattended_grace_seconds",
            "Your changes stay in services, offices and staff. The demo serves the queue again, and resets its modules, its passwords, today's hours and, with --verbose, unattended_grace_seconds",
        ));
        return Ok(());
    }
    let loaded = admin.load_catalogue().await.context("loading the catalogue")?;
    admin.load_directory().await.context("loading the directory")?;
    std::fs::write(&mark, "").with_context(|| format!("writing {}", mark.display()))?;
    let records = terminal.counted(
        (loaded.changed + loaded.unchanged) as usize,
        ["запись", "записи", "записей"],
        "record",
    );
    let centres = terminal.counted(fixtures::offices().len(), ["центр", "центра", "центров"], "centre");
    terminal.step(&tr!(
        terminal,
        "Загружены каталог услуг ({records}) и {centres} с сотрудниками",
        "The catalogue of services ({records}) and {centres} with their staff are loaded"
    ));
    Ok(())
}

/// Returns a service that an authority decides for individuals, with an application form and a suspension
/// reason. The story has one visitor, so the fewer parties the service wants, the better.
async fn choose_service(cluster: &DevCluster) -> Result<Rc<proto::Service>> {
    let services = cluster.admin().list_services().await.context("listing services")?;
    let suited = |service: &&proto::Service| {
        let takes_citizens = service.receivers.is_empty()
            || service.receivers.iter().any(|kind| *kind == i32::from(proto::ReceiverKind::Person));
        service.active
            && takes_citizens
            && service.has_form
            && matches!(service.route(), proto::Route::Unspecified | proto::Route::Authority)
            && !service.suspension_reasons.is_empty()
    };
    let service = services
        .iter()
        .filter(suited)
        .min_by_key(|service| service.roles.iter().map(|role| role.min).sum::<u32>())
        .context("the catalogue holds no service that suits the story")?;
    Ok(Rc::new(service.clone()))
}

fn start_writers(
    cluster: &DevCluster,
    ledger: &Ledger,
    service: &Rc<proto::Service>,
    seed: u64,
    stop: &Rc<Cell<bool>>,
    run: &str,
) -> Result<Vec<Writer>> {
    let kiosk = Rc::new(cluster.client("kiosk", fixtures::BUSY_KIOSK)?);
    let run: Rc<str> = Rc::from(run);
    (0..fixtures::WRITERS)
        .map(|number| {
            Ok(Writer {
                number,
                officer: cluster.client("operator", &fixtures::writer_officer(number))?,
                kiosk: Rc::clone(&kiosk),
                ledger: ledger.clone(),
                service: Rc::clone(service),
                seed,
                stop: Rc::clone(stop),
                run: Rc::clone(&run),
            })
        })
        .collect()
}

/// Kills the leader with SIGKILL, waits for the next acknowledged write, starts the node again and waits until it has
/// caught up. Returns the moment of the kill.
async fn kill_leader(
    cluster: &mut DevCluster,
    ledger: &Ledger,
    after: Duration,
    terminal: &Terminal,
) -> Result<Instant> {
    tokio::time::sleep(after).await;
    let leader = cluster.leader().await?;
    let loses_quorum = cluster.node_ids().len() < 3;
    let before = ledger.writes();
    let killed = Instant::now();
    cluster.kill(leader).await?;
    let before = terminal.counted(before, WRITES, "write");
    terminal.step(&tr!(
        terminal,
        "──► Ведущий узел {leader} убит (SIGKILL); до этого подтверждено {before}",
        "──► The leader, node {leader}, is killed (SIGKILL) after {before}"
    ));
    if loses_quorum {
        // Without this node there is no majority, so nothing is acknowledged before it is back.
        cluster.start(leader)?;
        terminal.step(&tr!(
            terminal,
            "──► Узел {leader} запущен снова: без него нет большинства",
            "──► Node {leader} starts again, because there is no majority without it"
        ));
    }
    let gap = loop {
        if let Some(gap) = ledger.first_write_after(killed) {
            break gap;
        }
        if killed.elapsed() > NEXT_WRITE_TIMEOUT {
            bail!("no write was acknowledged within {NEXT_WRITE_TIMEOUT:?} after node {leader} was killed");
        }
        tokio::time::sleep(POLL).await;
    };
    let next = cluster.leader().await?;
    let gap = terminal.seconds(gap);
    terminal.step(&tr!(
        terminal,
        "──► Ведёт узел {next}, следующая запись подтверждена через {gap}",
        "──► Node {next} leads, and has acknowledged the next write after {gap}"
    ));
    if !loses_quorum {
        tokio::time::sleep(DOWNTIME).await;
        cluster.start(leader)?;
        terminal.step(&tr!(
            terminal,
            "──► Узел {leader} запущен снова и догоняет",
            "──► Node {leader} starts again"
        ));
    }
    let behind = ledger.index_highest();
    let started = Instant::now();
    let applied = cluster.wait_applied(leader, behind, CATCH_UP_TIMEOUT).await?;
    let time = terminal.since(started);
    terminal.step(&tr!(
        terminal,
        "──► Узел {leader} догнал остальных за {time} (запись {applied})",
        "──► Node {leader} has caught up in {time} (entry {applied})"
    ));
    Ok(killed)
}

/// Returns the colleagues, unless the cluster has none, or its user has removed them.
async fn seat_colleagues(cluster: &DevCluster, terminal: &Terminal) -> Option<Colleagues> {
    if !cluster.file.directory.join(PAST_MARK).exists() {
        return None;
    }
    let explain = |error: &anyhow::Error| {
        terminal.step(&tr!(
            terminal,
            "Коллеги не открыли окна: {error:#}",
            "The colleagues have not opened their windows: {error:#}"
        ));
    };
    Colleagues::arrive(cluster).await.inspect_err(explain).ok()
}

fn print_usage(cluster: &DevCluster, state: Option<&SmevDemo>, terminal: &Terminal) {
    let context = cluster.file.context.display();
    terminal.plain(terminal.l.t(
        "\nКластер работает; Ctrl-C останавливает его. Говорить с ним:",
        "\nThe cluster runs until Ctrl-C. To call it:",
    ));
    terminal.plain(&format!("  oknoctl --config {context} status"));
    let file = crate::prepare::DevFile::path(&cluster.file.directory);
    let file = file.display();
    terminal.plain(&tr!(
        terminal,
        "Адреса, сертификаты и номера процессов: {file}",
        "Addresses, certificates and process ids: {file}"
    ));
    if terminal.verbose {
        state.iter().for_each(|state| state.print_usage(terminal));
    }
}

/// Reports the first node that exits while the cluster is left running. This is not an error, since the
/// developer may have stopped it.
async fn report_exits(cluster: &mut DevCluster, terminal: &Terminal) {
    let mut reported = false;
    loop {
        tokio::time::sleep(WATCH_INTERVAL).await;
        if let Err(error) = cluster.check_running()
            && !reported
        {
            terminal.step(&format!("{error:#}"));
            reported = true;
        }
    }
}

fn short(hash: &str) -> &str {
    hash.get(..16).unwrap_or(hash)
}
