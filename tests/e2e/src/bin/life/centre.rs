//! One real node with default limits, the emulator of the state's systems, and a clock that they share with this process.

use crate::{
    catalogue,
    channels::ARCHIVE,
    coverage::{Coverage, is_served},
    plants::Plant,
    work::Work,
};
use jiff::{SignedDuration, Timestamp};
use okno_client::v1;
use okno_drills::{clock::Clock, tools};
use okno_e2e::{
    PATIENCE, accounts, channel,
    cluster::{Cluster, sibling},
    desk::Desk,
    eventually, http,
    pages::{Page, Request, Tab},
    people,
    pki::{self, Leaf},
    rig::{self, Rig},
};
use serde::de::DeserializeOwned;
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    time::{Duration, SystemTime},
};

/// The name of each role in scripts, its account, and its role in the directory if the harness has no such person.
pub const STAFF: [(&str, &str, &str); 12] = [
    ("clerk", people::OFFICER, ""),
    ("head", people::HEAD, ""),
    ("neighbour", "officer-01", ""),
    ("authority", "vedomstvo", "authority"),
    ("police", "politsiya", "authority"),
    ("courier", "kurier", "courier"),
    ("operator", "telefon", "call-operator"),
    ("director", "direktor", "director"),
    ("editor", "metodist", "editor"),
    ("auditor", "kontrol", "auditor"),
    ("security", "zashchita", "security"),
    ("administrator", "nastroika", "administrator"),
];
const DEVICES: [(&str, &str, &str); 4] = [
    ("clerk", "workstation", "ws-tikhaya-1"),
    ("head", "workstation", "ws-tikhaya-2"),
    ("kiosk", "kiosk", "hall-tikhaya"),
    ("board", "board", "board-tikhaya"),
];
const MEDIA: [&str; 2] = ["mail", "sms"];
const CERTIFICATE_DAYS: u64 = 90;
pub const DAY: SignedDuration = SignedDuration::from_hours(24);

/// The number and the bytes of stored rows, by kind.
pub type Rows = BTreeMap<String, (u64, u64)>;

pub struct Centre {
    pub rig: Rig,
    pub cluster: Cluster,
    pub coverage: Coverage,
    /// The catalogue's example answers, by the name of their field.
    pub examples: BTreeMap<String, String>,
    /// The count of the people, files and payments that were made up.
    pub serial: u32,
    /// The cases that belong to some walk.
    pub claimed: BTreeSet<String>,
    /// While this is set, it collects the least work that each request has needed.
    pub meter: RefCell<Option<BTreeMap<String, Work>>>,
    /// Whether a script has stopped the connector of СМЭВ.
    pub is_cut: bool,
    pub planted: Option<Plant>,
    desks: BTreeMap<String, Desk>,
    browsers: BTreeMap<&'static str, Tab>,
    signed_in: BTreeSet<&'static str>,
    pub strip: Option<tokio::sync::watch::Receiver<String>>,
    last_page: String,
    requests: u32,
    saved_at: Timestamp,
}

pub fn advance(by: SignedDuration) {
    Clock::advance_own(by.as_secs());
}

impl Centre {
    /// Starts a prepared node, and gives it a catalogue, staff, devices and channels.
    pub async fn open(mut cluster: Cluster) -> Self {
        cluster.set_binary(&sibling("okno-faulty"));
        // Visitors come from many addresses, as the public site's rate limit expects.
        cluster.set("web", "proxies", vec!["127.0.0.1"]);
        let mut rig = Rig::prepare(&cluster, &[]).await;
        rig.set("smev", "pollers", 4);
        rig.set("smev", "lease_ms", 60_000);
        for id in MEDIA.into_iter().chain([ARCHIVE, rig::CHANNEL]) {
            let pair = channel::certificate(&cluster, id);
            cluster.file.identities.insert(format!("connector/{id}"), pair);
        }
        let roles = STAFF.map(|(role, ..)| role).into_iter().chain(["applicant", "kiosk", "board"]);
        let mut centre = Self {
            browsers: roles.map(|role| (role, Tab::open(&cluster, 1))).collect(),
            rig,
            cluster,
            coverage: Coverage::default(),
            examples: BTreeMap::new(),
            serial: 0,
            claimed: BTreeSet::new(),
            meter: RefCell::default(),
            is_cut: false,
            planted: None,
            desks: BTreeMap::new(),
            signed_in: BTreeSet::new(),
            strip: None,
            last_page: String::new(),
            requests: 0,
            saved_at: Timestamp::now(),
        };
        centre.renew_certificates();
        centre.start().await;
        let cluster = &centre.cluster;
        centre.coverage =
            Coverage::of(&http::get(cluster.entry(1).health, "/probe/routes").await.expect("routes"));
        centre.examples = catalogue::install(cluster).await;
        for (name, id, role) in STAFF {
            if !role.is_empty() {
                let is_outside = role == "authority";
                let authority = if name == "police" { "mvd" } else { "rosreestr" };
                let person = v1::OfficePerson {
                    person_id: id.into(),
                    name: "Служащев Пример Примерович".into(),
                    role: role.into(),
                    offices: Vec::from_iter((!is_outside).then(|| people::QUIET_OFFICE.into())),
                    position: is_outside
                        .then(|| v1::StaffPosition { authority: authority.into(), ..Default::default() }),
                };
                centre
                    .admin()
                    .call(v1::PutPersonRequest { meta: None, person: Some(person) })
                    .await
                    .expect(role);
            }
            accounts::open(cluster, id).await;
        }
        for (role, kind, id) in DEVICES {
            centre.browsers[role].enrol(cluster, kind, id).await;
        }
        centre.rig.start_connector();
        centre
    }

    /// Replaces all certificates and revocation lists. Running programs must pick them up by themselves.
    pub fn renew_certificates(&self) {
        let (file, not_after) =
            (&self.cluster.file, SystemTime::now() + Duration::from_hours(24 * CERTIFICATE_DAYS));
        let [clients, peers] = ["clients", "peers"].map(|realm| {
            let authority = self.cluster.authority(realm);
            authority.revoke(&file.authorities[realm].revocation_list, &[], not_after);
            authority
        });
        let uri = |name: &str| format!("okno://{}/{name}", file.cluster);
        for (name, pair) in &file.identities {
            clients.issue_into(pair, &Leaf { not_after, ..Leaf::client(&uri(name), pki::fresh_serial()) });
        }
        clients.issue_into(
            &file.nodes[0].server,
            &Leaf { not_after, ..Leaf::server(&uri("peer/1"), pki::fresh_serial()) },
        );
        peers.issue_into(
            &file.nodes[0].peer,
            &Leaf { not_after, ..Leaf::peer(&uri("peer/1"), pki::fresh_serial()) },
        );
    }

    pub async fn start(&mut self) {
        self.cluster.start_all();
        self.last_page.clear();
        eventually("the node's readiness", PATIENCE, async || match self.cluster.readiness(1).await {
            Ok((true, _)) => Ok(()),
            other => Err(other),
        })
        .await;
        self.connect();
    }

    /// Opens new connections, which must pass the handshake with today's certificates.
    pub fn connect(&mut self) {
        let used = [
            "admin/dev",
            "operator/lipova",
            "portal/region",
            "web/pages",
            "connector/mail",
            "connector/sms",
            "connector/archive",
        ];
        self.desks = used
            .map(|name| (name.into(), self.cluster.desk_with(&self.cluster.file.identities[name])))
            .into();
    }

    /// Kills the node. Its counts of calls are noted first.
    pub async fn kill(&mut self) {
        let metrics = self.metrics().await;
        self.coverage.note_calls(&metrics);
        self.cluster.kill(1);
    }

    /// Restarts the node gracefully. What a kill would leave of the reports' facts depends on its moment.
    pub async fn restart(&mut self) {
        let metrics = self.metrics().await;
        self.coverage.note_calls(&metrics);
        assert!(self.cluster.terminate(1).await.success());
        self.start().await;
    }

    /// The first call saves the node's data. Each later one returns to that data and that moment.
    pub async fn reset(&mut self) {
        self.connector("stop").await;
        self.kill().await;
        let (data, saved) = (self.cluster.entry(1).data.clone(), self.cluster.scratch().join("saved"));
        if saved.exists() {
            std::fs::remove_dir_all(&data).expect("the test's own folder");
            tools::run("cp", ["-a".as_ref(), saved.as_os_str(), data.as_os_str()]);
            advance(self.saved_at.duration_since(Timestamp::now()));
        } else {
            tools::run("cp", ["-a".as_ref(), data.as_os_str(), saved.as_os_str()]);
            self.saved_at = Timestamp::now();
        }
        (self.serial, self.claimed, self.signed_in, self.planted) = Default::default();
        self.start().await;
        // A walk sends few requests, and each poll costs a signature.
        self.rig.set("smev", "poll_ms", 500);
        self.connector("start").await;
    }

    pub fn desk(&self, identity: &str) -> Desk {
        self.desks[identity].clone()
    }

    pub fn admin(&self) -> Desk {
        self.desk("admin/dev")
    }

    pub fn officer(&self) -> Desk {
        self.desk("operator/lipova")
    }

    /// Returns a role's browser, which signs in once a day.
    pub async fn browser(&mut self, role: &str) -> &Tab {
        if let Some((role, id, _)) = STAFF.into_iter().find(|(name, ..)| *name == role)
            && self.signed_in.insert(role)
        {
            self.browsers[role].session.cookies.borrow_mut().remove("okno-session");
            self.browsers[role].sign_in(id).await;
            self.coverage.note_page(&self.browsers[role].page());
        }
        &self.browsers[role]
    }

    pub async fn send(&mut self, role: &str, mut request: Request) -> Page {
        self.requests += 1;
        if role == "applicant" {
            request.headers.push(("x-forwarded-for", format!("192.0.2.{}", self.requests % 250)));
        }
        let session = self.browser(role).await.session.clone();
        let name = format!("{} as {role}", self.coverage.route(request.method(), &request.target));
        let page = self.metered(name, session.send(request), |page| is_served(page).then_some(0)).await;
        self.coverage.note_page(&page);
        match self.planted {
            Some(plant) => plant.corrupt_page(page, self.serial),
            None => page,
        }
    }

    /// Returns a role's queue strip once it has this element. Like an open page, the new connection keeps the workstation attached.
    pub async fn strip(&mut self, role: &str, css: &str) -> Page {
        let session = self.browser(role).await.session.clone();
        let strip = self.strip.insert(session.follow_strip().await);
        session.strip(strip, css).await
    }

    /// Lists the office's cases from the page on which the last call ended.
    pub async fn newest_cases(&mut self) -> Vec<v1::CaseSummary> {
        let by = v1::case_filter::By::Office(v1::case_filter::OfficeFilter {
            office: people::QUIET_OFFICE.into(),
            state: 0,
        });
        let (filter, mut rows) = (Some(v1::CaseFilter { by: Some(by) }), Vec::new());
        loop {
            let list = v1::ListCasesRequest {
                read: None,
                filter: filter.clone(),
                page_size: 8,
                page_token: self.last_page.clone(),
                ..Default::default()
            };
            let page = self.officer().call(list).await.expect("the office's cases");
            rows.extend(page.cases);
            if page.next_page_token.is_empty() {
                return rows;
            }
            self.last_page = page.next_page_token;
        }
    }

    /// Returns the value of each series of a metric.
    pub async fn metric(&self, name: &str) -> Vec<f64> {
        let metrics = self.metrics().await;
        let series = metrics.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix([' ', '{']));
        series.filter_map(|rest| rest.rsplit(' ').next()?.parse().ok()).collect()
    }

    pub async fn metrics(&self) -> String {
        self.fetch(::http::Request::get("/metrics"), "").await
    }

    async fn fetch(&self, request: ::http::request::Builder, body: &str) -> String {
        http::send(self.cluster.entry(1).health, request, body, PATIENCE)
            .await
            .expect("the node answers")
            .into_body()
    }

    /// Asks the node one of the questions of `node/server/src/probe.rs`.
    pub async fn probe<T: DeserializeOwned>(&self, question: &str) -> T {
        let answer = self.fetch(::http::Request::get(format!("/probe/{question}")), "").await;
        serde_json::from_str(&answer).expect(&answer)
    }

    /// Returns the stored rows that contain this text (empty: all).
    pub async fn rows(&self, text: &str) -> Rows {
        let answer = self.fetch(::http::Request::post("/probe/rows"), text).await;
        serde_json::from_str(&answer).expect(&answer)
    }

    pub async fn channel(&self, name: &str) -> v1::ChannelFigures {
        let shown = self.admin().call(v1::ShowChannelRequest { channel: name.into(), read: None }).await;
        shown.expect("a channel").figures.unwrap_or_default()
    }

    /// Waits until messages, due timers, automatic steps and requests to the emulator are done. A report needs no wait, because
    /// it catches up with the journal when it is read.
    pub async fn settle(&self) {
        let idle = async || {
            let pending: Vec<String> = self.probe("pending").await;
            if pending.is_empty() { Ok(()) } else { Err(format!("{pending:?}")) }
        };
        eventually("the end of the pending work", PATIENCE, async || {
            idle().await?;
            let before = self.channel(rig::CHANNEL).await;
            if before.live > 0 && !self.is_cut {
                return Err(format!("{before:?}"));
            }
            idle().await
        })
        .await;
    }

    /// Lets time pass. A write moves the replicated time, and the night's timers fire.
    pub async fn pass(&mut self, time: SignedDuration) {
        advance(time);
        self.signed_in.clear();
        let office = people::offices().pop();
        self.admin()
            .call(v1::PutOfficeRequest { meta: None, office })
            .await
            .expect("the new day's first write");
        self.settle().await;
    }

    /// Takes the notices that are due, as the connectors of mail and text messages do.
    pub async fn notices(&self) -> Vec<v1::Delivery> {
        let mut all = Vec::new();
        for medium in MEDIA {
            all.extend(self.complete(medium).await);
        }
        all
    }
}
