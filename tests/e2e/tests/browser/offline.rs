//! The WAN link breaks in the middle of a reception and is back two hours later (R-R8, R-R10). Each test plays this
//! scene with other failures. As root, the office server runs in a network namespace.

use super::{home, reception::fill_application, scans::scan_in_reception};
use okno_client::v1::{self as proto, AccountKind, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, accounts,
    browser::{Browser, key},
    cluster::{Cluster, shipped_catalogue},
    desk, eventually,
    members::oknoctl,
    office::{self, Account, OfficeServer, Setup, Time},
    people, rig,
};
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use tokio::time::sleep;

const ADMIN: &str = "berezina";
const TWO_HOURS: Duration = Duration::from_secs(2 * 3_600);
/// The promised longest wait for a receipt. `BUSY` allows for running three browsers and four servers on two
/// cores.
const WAIT_MAX: Duration = Duration::from_secs(3);
const BUSY: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Failure {
    /// Connections are reset.
    Cut,
    /// Packets are dropped silently.
    Silence,
    /// The link is up for five seconds of every ten.
    Flapping,
    LeaderLostInTheSync,
    /// Meanwhile the third node comes back from a backup.
    NodeRestored,
}

struct Scene {
    cluster: Cluster,
    time: Time,
    server: OfficeServer,
    backups: String,
    officer: Account,
    /// The clerk's browser, which uses the office server's pages.
    clerk: Browser,
    kiosk: Browser,
    board: Browser,
    visitors: u32,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_goes_on_when_the_link_is_cut_or_silent() {
    let mut scene = Scene::set().await;
    let case = scene.play(Failure::Cut).await;
    scene.task(&case).await;
    // This scene hands out the result of the first scene's case.
    scene.play(Failure::Silence).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_goes_on_while_the_link_flaps() {
    Scene::set().await.play(Failure::Flapping).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_is_synced_although_the_leader_is_lost_in_the_sync() {
    Scene::set().await.play(Failure::LeaderLostInTheSync).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_is_synced_beside_a_restored_node_and_the_server_is_then_replaced() {
    let mut scene = Scene::set().await;
    scene.play(Failure::NodeRestored).await;
    scene.given_up().await;
}

impl Scene {
    async fn set() -> Self {
        let mut cluster = Cluster::prepare(3);
        let time = Time::of(&mut cluster);
        let backups = cluster.scratch().join("target").display().to_string();
        cluster.set("backup", "target", backups.as_str());
        cluster.set("backup", "same_medium", true);
        cluster.set("backup", "rate", "0B");
        cluster.set("web", "second_factor", Vec::<String>::new());
        oknoctl(&cluster, &["backup", "init", "--target", &backups]).await.done();
        cluster.start_all();
        cluster.wait_ready().await;
        cluster.fill().await;
        rig::install(&cluster).await;
        // The scenes begin at 10:42.
        time.forward(Duration::from_secs(42 * 60));
        let marker = proto::PlaceMarkerRequest { meta: None };
        eventually("the cluster has taken the step", PATIENCE, async || {
            cluster.admin().call(marker.clone()).await
        })
        .await;

        let officer = office::account_with_factor(&cluster, people::OFFICER).await;
        office::account(&cluster, AccountKind::Operator, people::HEAD).await;
        accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
        let (namespace, clock) = (office::namespaces_here(), Some(time.clone()));
        let setup = Setup { namespace, time: clock, second_factor: true, ..Setup::default() };
        let server = OfficeServer::start(&cluster, setup).await;
        let (clerk, kiosk, board) = (Browser::open().await, Browser::open().await, Browser::open().await);
        kiosk.enrol(&cluster, &server.pages, "kiosk", "hall-tikhaya").await;
        kiosk.count_prints().await;
        board.enrol(&cluster, &server.pages, "board", "board-tikhaya").await;
        board.go(&format!("{}/board?office={}", server.pages, people::QUIET_OFFICE)).await;
        // Count the chime's two tones and the words, and skip the time that they take.
        let count = "window.tones = 0; OscillatorNode.prototype.start = function () {
            window.tones += 1; setTimeout(() => this.onended?.()); }; OscillatorNode.prototype.stop = () => {};
            window.recordings = 0; AudioBufferSourceNode.prototype.start = function () {
            window.recordings += 1; setTimeout(() => this.onended?.()); }";
        board.see("#calls .idle", "Когда вас вызовут").await;
        board.client.execute(count, Vec::new()).await.expect("a page");
        board.click(".hall").await;
        board.client.execute("document.getElementById('sound').click()", Vec::new()).await.expect("a page");
        board.see_not("#sound").await;

        let scene = Self { cluster, time, server, backups, officer, clerk, kiosk, board, visitors: 0 };
        scene.sign_in(&scene.server.pages).await;
        scene.clerk.enrol(&scene.cluster, &scene.server.pages, "workstation", "ws-tikhaya-1").await;
        scene.clerk.see("#strip .window", "1").await;
        scene.clerk.keys(key::F8).await;
        scene
    }

    /// Signs the clerk in, with her second factor.
    async fn sign_in(&self, pages: &str) {
        let code = self.officer.factor.as_ref().expect("she has one").code().await;
        self.clerk.go(&format!("{pages}/sign-in")).await;
        self.clerk.fill("name", &self.officer.id).await;
        self.clerk.fill("password", &self.officer.password).await;
        self.clerk.fill("code", &code).await;
        self.clerk.keys(key::ENTER).await;
        self.clerk.see("#strip .waiting", "").await;
    }

    /// A visitor takes a ticket, and is called.
    async fn call(&mut self) -> String {
        self.visitors += 1;
        self.kiosk.press("Консультация и другое").await;
        self.kiosk.has_printed(self.visitors).await;
        let ticket = self.kiosk.text(".slip .ticket").await;
        self.kiosk.client.execute("go('/kiosk/over')", Vec::new()).await.expect("a page");
        self.clerk.see("#strip .waiting", "1").await;
        self.clerk.click("#strip [data-key=F2]").await;
        self.board.see(".calls .called .ticket", &ticket).await;
        ticket
    }

    /// Plays the scene with one failure and returns the case number.
    async fn play(&mut self, failure: Failure) -> String {
        let ticket = self.call().await;
        let clerk = &self.clerk;
        clerk.see("#strip .ticket[data-state=called]", &ticket).await;
        clerk.keys(key::F8).await;
        clerk.see("#strip .ticket[data-state=in-service]", &ticket).await;
        clerk.go(&format!("{}/reception", self.server.pages)).await;
        clerk.click("main [name=q]").await;
        clerk.keys("регистрация прав").await;
        clerk.click(&format!("[name=service][value='{}']", people::SERVICE)).await;
        clerk.fill("document", &format!("0000 {:06}", self.visitors)).await;
        clerk.fill("last_name", "Образцова").await;
        clerk.fill("first_name", "Анна").await;
        clerk.keys(key::CTRL_ENTER).await;
        fill_application(clerk).await;
        if failure == Failure::Silence {
            // The scan reaches the cluster, but the case that refers to it is created offline.
            scan_in_reception(clerk, &["page.jpg"], "1 страница").await;
        }
        clerk.keys(key::CTRL_ENTER).await;
        clerk.see("#accept button", "Принять документы").await;

        // The link breaks just as she double-clicks the last button.
        self.server.settled().await;
        if failure == Failure::Cut {
            self.server.link.cut()
        } else {
            self.server.link.silence()
        }
        let (broken, from) = (Instant::now(), seconds(desk::now().into()));
        clerk.double_click("#accept button").await;
        clerk.see("#case-number", "").await;
        let (waited, until) = (broken.elapsed(), seconds(desk::now().into()));
        println!("{failure:?}: from the broken line to the receipt {waited:?}");
        assert!(waited < WAIT_MAX + BUSY, "{failure:?}: {waited:?}");
        let number = clerk.text("#case-number").await;
        clerk.see("#line [data-line=alone]", "Работаем без связи с ").await;
        clerk.see("#line [data-line=alone]", " отправки: ").await;
        if failure == Failure::Cut {
            self.check_unavailable(&number).await;
            self.offer_the_service(false).await;
        } else if failure == Failure::Silence {
            self.check_available().await;
        }
        clerk.click("#strip [data-key=F10]").await;
        clerk.see("#strip [data-key=F2]", "").await;

        // Two hours later she signs in again and calls a visitor, who has not yet arrived when the link is
        // restored.
        self.time.forward(TWO_HOURS);
        self.sign_in(&self.server.pages).await;
        let next = self.call().await;
        self.restore_link(failure).await;
        self.server.settled().await;
        let (clerk, board) = (&self.clerk, &self.board);
        clerk.see_not("#line [data-line]:not([data-line=tasks])").await;
        clerk.see("#line-said", "восстановлена").await;
        clerk.see("#strip .ticket[data-state=called]", &next).await;
        clerk.keys(key::F8).await;
        board.see(".calls li:not(.called) .ticket", &next).await;
        board.see_not("#offline").await;
        let tones = board.client.execute("return window.tones", Vec::new()).await.expect("a page");
        assert_eq!(tones, json!(2 * self.visitors), "{failure:?}: everybody is called aloud once");
        board.until("the office server's recorded words", "return window.recordings >= 5", Vec::new()).await;
        clerk.click("#strip [data-key=F10]").await;
        clerk.see("#strip [data-key=F2]", "").await;

        // The cluster has the case once, with the time of the office.
        let by = Some(proto::case_filter::By::Applicant(format!("0000 {:06}", self.visitors - 1)));
        let list = proto::ListCasesRequest { filter: Some(proto::CaseFilter { by }), ..Default::default() };
        let found = self.cluster.officer().call(list).await.expect("listed").cases;
        let numbers: Vec<&str> = found.iter().map(|case| case.number.as_str()).collect();
        assert_eq!(numbers, [number.replace(|letter: char| !letter.is_ascii_digit(), "")], "{failure:?}");
        let case = self.cluster.officer().case(&found[0].case_id).await.expect("read");
        assert_eq!(case.interagency_requests.len(), usize::from(failure == Failure::Silence));
        let accepted = seconds(case.steps[0].time.expect("a step has its time"));
        assert!(
            (from - 2..=until + 2).contains(&accepted),
            "{failure:?}: {accepted} is not from {from} to {until}"
        );
        number
    }

    /// Checks that features that need the link say so, and break nothing else.
    async fn check_unavailable(&self, number: &str) {
        let clerk = &self.clerk;
        clerk.is_accessible().await;
        clerk.press("Открыть дело").await;
        clerk.see("h1", number).await;
        clerk.tab("История").await;
        clerk.see("#history .waits", "неполная").await;
        clerk.see("#history li", "Документы приняты").await;
        clerk.is_accessible().await;
        clerk.press("Дела").await;
        clerk.fill("find", "Нездешняя").await;
        clerk.see("#only-open", "только открытые дела").await;
        clerk.menu("/complaints").await;
        clerk.see("#line-needed", "связь").await;
        clerk.is_accessible().await;
        let elsewhere = clerk.client.execute("return others()", Vec::new()).await.expect("a page");
        assert_eq!(elsewhere, Value::Array(Vec::new()), "the page stays at the machine");
    }

    /// A request to an authority is recorded, and the first visitor gets her result.
    async fn check_available(&self) {
        let clerk = &self.clerk;
        clerk.press("Открыть дело").await;
        clerk.see(".glance", "1 страница").await;
        clerk.tab("Запросы").await;
        clerk.press("Другой запрос").await;
        clerk.click("#other-asks a[href*='/gmp.charges-by-uin/']").await;
        clerk.fill("f.uin", "1881 0000 0000 0000 0095").await;
        clerk.keys(key::CTRL_ENTER).await;
        clerk.click("#confirm").await;
        clerk.see("#ask-1", "уйдёт, когда появится связь").await;
        clerk.is_accessible().await;

        clerk.go(&format!("{}/cases?find=0000000001", self.server.pages)).await;
        clerk.click("#found tbody a").await;
        for (step, state) in [
            ("Передать в ведомство", "В ведомстве"),
            ("Внести результат", "Результат получен"),
            ("Подготовить к выдаче", "Готово"),
        ] {
            clerk.step(step).await;
            clerk.see("h1 .state", state).await;
        }
        clerk.count_prints().await;
        clerk.press("Выдача").await;
        clerk.click("#found .actions a").await;
        clerk.press("Образцова Анна").await;
        clerk.press("Личность проверена").await;
        clerk.keys(key::CTRL_ENTER).await;
        clerk.see("article.receipt h1", "Расписка о выдаче").await;
    }

    async fn offer_the_service(&self, offered: bool) {
        let (mut files, code) = (shipped_catalogue(), format!("code = \"{}\"\n", people::SERVICE));
        let file = files.iter_mut().find(|file| file.text.contains(&code)).expect("it is shipped");
        file.text = file.text.replace(&code, &format!("{code}active = {offered}\n"));
        self.cluster.admin().load_catalogue(&files).await.expect("loaded");
    }

    async fn restore_link(&mut self, failure: Failure) {
        let (cluster, server) = (&mut self.cluster, &self.server);
        match failure {
            Failure::Cut | Failure::Silence => server.link.restore(),
            Failure::Flapping => {
                for _ in 0..2 {
                    server.link.restore();
                    sleep(Duration::from_secs(5)).await;
                    server.link.silence();
                    // She goes on with her pages meanwhile.
                    let browsing = async {
                        self.clerk.press("Дела").await;
                        self.clerk.see("#list td", "Образцова").await;
                        self.clerk.press("Приём").await;
                        self.clerk.see("#line [data-line=alone]", "").await;
                    };
                    tokio::join!(browsing, sleep(Duration::from_secs(5)));
                }
                server.link.restore();
            }
            Failure::LeaderLostInTheSync => {
                // Create more offline actions than fit in one sync request.
                let officer = server.sign_in(&self.officer).await.expect("signed in");
                for visitor in 100..120 {
                    let case = officer.open(visitor).await.expect("opened");
                    for reference in ["1", "2", "3"] {
                        officer.add(&case, reference).await.expect("added");
                    }
                    officer.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
                }
                let (leader, before) = (cluster.leader().await, server.synced(cluster).await);
                server.link.narrow(256, Duration::from_millis(20));
                server.link.restore();
                server.wait_synced(cluster, before).await;
                cluster.kill(leader);
                assert_ne!(server.status().await.expect("it answers").state, "linked", "the sync was over");
                server.settled().await;
                server.link.narrow(0, Duration::ZERO);
                cluster.start_node(leader);
                cluster.wait_ready().await;
            }
            Failure::NodeRestored => {
                eventually("the backup that a new cluster makes by itself", PATIENCE, async || {
                    let listed =
                        oknoctl(cluster, &["backup", "list", "--target", &self.backups]).await.result()?;
                    listed["backups"].get(0).map(drop).ok_or_else(|| "none yet".to_owned())
                })
                .await;
                // A restored node belongs to a new cluster. It responds, but the office server must not trust
                // it.
                cluster.kill(3);
                cluster.wipe(3);
                let (id, to) =
                    (uuid::Uuid::new_v4().to_string(), format!("3={}", cluster.entry(3).data.display()));
                let members = cluster.founders();
                let restore = [
                    "restore",
                    "--from",
                    &self.backups,
                    "--members",
                    members,
                    "--new-cluster",
                    &id,
                    "--to",
                    &to,
                ];
                oknoctl(cluster, &restore).await.done();
                cluster.set_of(3, "cluster", "id", id.as_str());
                cluster.start_node(3);
                eventually("the restored node", PATIENCE, async || cluster.status(3).await).await;
                server.link.restore();
            }
        }
    }

    /// Checks the conflict for a service that was withdrawn at the centre: the case remains valid, and staff
    /// get a task.
    async fn task(&self, number: &str) {
        let clerk = &self.clerk;
        clerk.see("#task-count", "1").await;
        clerk.press("1 расхождение").await;
        clerk.see(".task[data-why=SERVICE_ENDED] a", number).await;
        clerk.is_accessible().await;

        // The head sees both the conflict and the case on the cluster's pages.
        let head = Browser::open().await;
        head.sign_in(&home(&self.cluster, 1), people::HEAD).await;
        head.press("Расхождения").await;
        head.see(".task .sides h3", "В центре").await;
        let done = head.text(".task small").await;
        head.press(number).await;
        head.see("h1 .state", "Принято").await;
        head.tab("История").await;
        head.see("#history time", done.split(',').next().unwrap_or_default()).await;

        clerk.fill("note", "Ведомство дело примет").await;
        clerk.double_click(".task button").await;
        clerk.see("main .nothing", "Расхождений нет").await;
        clerk.see_not("#line [data-line]").await;
        self.offer_the_service(true).await;
    }

    /// The office server is presumed dead: the head disconnects it, and the administrator readmits it and
    /// invites a replacement.
    async fn given_up(&self) {
        let (centre, pages) = (Browser::open().await, home(&self.cluster, 1));
        self.server.link.silence();
        centre.sign_in(&pages, people::HEAD).await;
        centre.press("Если сервер неисправен").await;
        centre.see("#machine-state", "без связи с").await;
        centre.press("Отключить сервер").await;
        centre.is_accessible().await;
        centre.press("Да, отключить").await;
        centre.see("#machine-state", "отключён").await;
        self.server.link.restore();
        self.clerk.see("#line [data-line=stopped]", "отключён от системы").await;
        self.kiosk.go(&format!("{}/kiosk", self.server.pages)).await;
        self.kiosk.see("main", "подойдите к сотруднику").await;

        centre.sign_in(&pages, ADMIN).await;
        centre.menu("/admin/offices").await;
        centre.press("Серверы офисов").await;
        centre.press("Тихая улица").await;
        centre.press("Принять его дела и записи").await;
        centre.is_accessible().await;
        centre.press("Да, принять").await;
        centre.see("#generations td", "может передать дела и записи").await;
        centre.press("Подключить новый сервер").await;
        centre.press("Да, выдать код").await;
        centre.see("#secret", "").await;
        centre.is_accessible().await;
        let mut next =
            OfficeServer::prepare(&self.cluster, Setup { time: Some(self.time.clone()), ..Setup::default() })
                .await;
        next.join(&centre.text("#secret").await).await.expect("the code on the page is good");
    }
}

/// Returns the seconds since the Unix epoch.
fn seconds(moment: prost_types::Timestamp) -> i64 {
    moment.seconds
}
