//! One office lives for thirteen months on one node that never restarts, and is then restored from its backups.

use crate::{
    campaign,
    centre::{Centre, DAY},
    growth::Growth,
    oracles::markers,
    script,
    walk::Walk,
};
use jiff::{Timestamp, civil::Weekday};
use okno_client::v1;
use okno_drills::tools;
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, shipped_catalogue},
    desk, eventually,
    members::oknoctl,
    pages::Request,
    people, rig,
};
use std::{collections::VecDeque, time::Instant};

const DAYS: i32 = 396;
const BACKUP_AGE_DAYS: i32 = 12;
const RETENTION_DAYS: i32 = 90;
/// One visitor in so many never collects the result.
const FORGETFUL: u64 = 13;
/// One visitor in so many leaves a case that goes to the authority. The others are served on the spot.
const LONG_CASES: u32 = 15;

struct Visitor {
    number: u64,
    last_day: i32,
    walk: Walk,
}

struct Year {
    centre: Centre,
    day: i32,
    received: u64,
    /// The visitors whose case is at the authority, is ready, and is finished but not yet erased.
    sent: Vec<Visitor>,
    ready: Vec<Visitor>,
    served: VecDeque<Visitor>,
}

/// Returns the number of visitors on a day: 30 on each working day of the first two months, and one afterwards.
pub fn visitors(day: i32) -> u32 {
    let today = people::today();
    match (today.weekday(), today.month(), today.day()) {
        (Weekday::Saturday | Weekday::Sunday, ..) | (_, 12, 31) | (_, 1, ..=8) => 0,
        _ if day < 62 => 30,
        _ => 1,
    }
}

/// Returns so few visitors that the year takes minutes.
pub fn few_visitors(day: i32) -> u32 {
    if day % 35 == 0 { 2 } else { 0 }
}

pub async fn live(visitors: fn(i32) -> u32) -> bool {
    let (began, start) = (Instant::now(), Timestamp::now());
    let cluster = Cluster::prepare(1);
    cluster.prepare_primary().await;
    let centre = Centre::open(cluster).await;
    for feed in ["epgu", "mdm"] {
        let module = std::fs::read_to_string(rig::modules().join(feed).join("module.toml")).expect(feed);
        centre.admin().call(channel::install(&module.replace("on = false", "on = true"))).await.expect(feed);
    }
    for kind in ["case", "draft"] {
        oknoctl(&centre.cluster, &["--yes", "privacy", "term", kind, &format!("{RETENTION_DAYS}d")])
            .await
            .done();
    }
    let mut year =
        Year { centre, day: 0, received: 0, sent: Vec::new(), ready: Vec::new(), served: VecDeque::new() };
    let mut growth = Growth::default();
    while year.day < DAYS {
        if let count @ 1.. = visitors(year.day) {
            year.work(count).await;
        }
        year.day += 1;
        year.centre.pass((start + DAY * year.day).duration_since(Timestamp::now())).await;
        year.keep_up().await;
        if (DAYS - year.day) % 14 == 0 {
            growth.sample(&year.centre, year.received).await;
            let alarms = year.centre.admin().call(v1::ListAlarmsRequest {}).await.expect("the alarms").alarms;
            let alarms = Vec::from_iter(alarms.iter().map(|alarm| &alarm.kind));
            println!(
                "{}: {} visitors after {} s; alarms {alarms:?}",
                people::today(),
                year.received,
                began.elapsed().as_secs()
            );
        }
    }
    growth.print();
    year.check_deliveries().await;
    year.restore().await;
    println!("\nComparisons: {:?}", year.centre.coverage.comparisons);
    println!("{DAYS} days with {} visitors held, and took {} s.", year.received, began.elapsed().as_secs());
    true
}

/// Waits until the sum of a metric's series passes a test.
async fn wait_for(centre: &Centre, metric: &str, passes: impl Fn(f64) -> bool) {
    eventually(metric, PATIENCE, async || {
        let value = centre.metric(metric).await.into_iter().reduce(|sum, one| sum + one);
        if value.is_some_and(&passes) {
            return Ok(());
        }
        // Frequent scrapes would slow down what is awaited.
        tokio::time::sleep(std::time::Duration::from_millis(250)).await;
        Err(value)
    })
    .await;
}

impl Year {
    /// Takes a journey, and ends the year if it cannot go on or meets a fault that is not on the list.
    async fn follow(&mut self, walk: &mut Walk, journey: &str) {
        walk.follow(&mut self.centre, &script::journey(journey)).await;
        let failures = campaign::new_failures(walk);
        assert!(
            failures.is_empty(),
            "{}, after {} visitors: {failures:#?} ({:?})",
            people::today(),
            self.received,
            campaign::save(walk, "year")
        );
    }

    /// Presses a button of the queue strip without waiting for the strip to be drawn.
    async fn desk(&mut self, button: &str, ticket: &str) {
        let request = Request::post(
            &format!("/desk/{button}"),
            &[("request", &desk::request_id().to_string()), ("ticket", ticket)],
        );
        let page = self.centre.send("clerk", Request { stops: true, ..request }).await;
        assert!(
            page.status < 400,
            "{}, after {} visitors: {button} {ticket}: {page:?}",
            people::today(),
            self.received
        );
    }

    /// Works for a day. The oracles follow the day's first visitor to the end.
    async fn work(&mut self, visitors: u32) {
        self.desk("open", "").await;
        for mut visitor in
            std::mem::take(&mut self.ready).into_iter().filter(|visitor| visitor.number % FORGETFUL != 0)
        {
            self.resume(&mut visitor.walk, ["hand out", "archive"]).await;
            visitor.last_day = self.day;
            visitor.walk.tabs.clear();
            self.served.push_back(visitor);
        }
        for mut visitor in std::mem::take(&mut self.sent) {
            let way = if visitor.walk.hurried { "make ready" } else { "decide and make ready" };
            self.resume(&mut visitor.walk, [way]).await;
            self.ready.push(visitor);
        }
        for place in 0..visitors {
            let (mut walk, stays) = (Walk { hurried: place > 0, ..Walk::default() }, place % LONG_CASES == 0);
            self.follow(&mut walk, if stays { "ticket for an extract" } else { "ticket for a note" }).await;
            let ticket = format!("{}:{}", people::today(), walk.tabs["kiosk"].0.text(".slip .ticket"));
            self.desk("call-next", "").await;
            self.desk("begin", &ticket).await;
            self.follow(&mut walk, if stays { "receive" } else { "serve on the spot" }).await;
            walk.read_cases(&mut self.centre).await;
            let state = if stays { v1::CaseState::Accepted } else { v1::CaseState::Issued };
            assert_eq!(Vec::from_iter(walk.cases.iter().map(v1::Case::state)), [state]);
            self.desk("finish", &ticket).await;
            if stays {
                self.follow(&mut walk, "ask").await;
                self.follow(&mut walk, "register").await;
                walk.read_notices(&mut self.centre).await;
            }
            walk.tabs.clear();
            self.received += 1;
            let visitor = Visitor { number: self.received, last_day: self.day, walk };
            if stays { self.sent.push(visitor) } else { self.served.push_back(visitor) }
        }
        self.centre.settle().await;
    }

    async fn resume<const N: usize>(&mut self, walk: &mut Walk, journeys: [&str; N]) {
        if !walk.hurried {
            walk.read_cases(&mut self.centre).await;
        }
        for journey in journeys {
            self.follow(walk, journey).await;
        }
    }

    /// Does what an operator does now and then, and checks what retention has erased.
    async fn keep_up(&mut self) {
        let centre = &mut self.centre;
        // The schedule takes the backups, and the days must not outrun it.
        wait_for(centre, "okno_backup_age_seconds", |age| age < (DAY * BACKUP_AGE_DAYS).as_secs_f64()).await;
        if self.day % 300 == 0 {
            for files in centre.cluster.file.authorities.values() {
                let [certificate, key] =
                    [&files.certificate, &files.key].map(|path| path.display().to_string());
                tools::run(
                    "openssl",
                    ["x509", "-in", &certificate, "-signkey", &key, "-days", "730", "-out", &certificate],
                );
            }
        }
        if self.day % 50 == 0 {
            centre.renew_certificates();
            centre.cluster.signal(1, libc::SIGHUP);
        }
        if (people::today().month(), people::today().day()) == (11, 15) {
            centre.cluster.wait_for_alarm(1, "CALENDAR_MISSING", PATIENCE).await;
            let next = format!("calendars/{}", people::today().year() + 1);
            let calendar =
                Vec::from_iter(shipped_catalogue().into_iter().filter(|file| file.path.starts_with(&next)));
            centre.admin().load_catalogue(&calendar).await.expect("the new calendar");
        }
        if self.day % 28 != 0 {
            return;
        }
        centre.connect();
        let due =
            self.served.iter().take_while(|visitor| visitor.last_day + RETENTION_DAYS + 2 < self.day).count();
        for (place, Visitor { mut walk, .. }) in self.served.drain(..due).enumerate() {
            eventually("the erasure of an old case", PATIENCE, async || {
                walk.read_cases(centre).await;
                // Reading all rows takes long, so only the month's first and last person are looked for.
                let person = walk.markers.people.first().filter(|_| place == 0 || place + 1 == due);
                let holders = if let Some(person) = person {
                    Walk::holders(centre, &markers::surname(*person)).await
                } else {
                    Vec::new()
                };
                if walk.focus().is_none() && holders.is_empty() {
                    Ok(())
                } else {
                    Err((walk.focus().map(v1::Case::state), holders))
                }
            })
            .await;
        }
    }

    /// Requires that both feeds and the notices have worked, and have lost nothing.
    async fn check_deliveries(&mut self) {
        let (centre, received) = (&self.centre, self.received);
        wait_for(centre, "okno_feed_messages", |waiting| waiting == 0.0).await;
        eventually("the last notices", PATIENCE, async || {
            centre.notices().await;
            let waiting = centre.channel("mail").await.live + centre.channel("sms").await.live;
            if waiting == 0 { Ok(()) } else { Err(waiting) }
        })
        .await;
        let (sent, lost) = (
            centre.metric("okno_feed_delivered_total").await,
            centre.metric("okno_feed_given_up_total").await,
        );
        let (taken, failed) =
            (centre.metric("okno_backup_taken_total").await, centre.metric("okno_backup_failed_total").await);
        println!(
            "\nThe feeds delivered {sent:?} messages. {taken:?} backups were taken, and {failed:?} failed."
        );
        assert!(
            lost == [0.0; 2] && sent.iter().all(|count| *count >= received as f64),
            "the feeds gave up {lost:?}"
        );
        for name in [rig::CHANNEL, "mail", "sms"] {
            let channel = centre.channel(name).await;
            println!(
                "The channel {name} ended {} messages, and has parked {}.",
                channel.ended_total, channel.parked
            );
            assert!(
                channel.ended_total >= received / u64::from(LONG_CASES) && channel.dead == 0,
                "{channel:?}"
            );
        }
    }

    /// Reads every case that must still be kept, with its scans.
    async fn kept(&self) -> Vec<(v1::Case, Vec<Vec<u8>>)> {
        let (officer, mut all) = (self.centre.officer(), Vec::new());
        for visitor in self
            .served
            .iter()
            .chain(&self.ready)
            .chain(&self.sent)
            .filter(|one| one.last_day + RETENTION_DAYS > self.day)
        {
            let (case_id, mut files) = (visitor.walk.cases[0].case_id.clone(), Vec::new());
            let case = officer.case(&case_id).await.expect("a case that is kept");
            for file in officer
                .call(v1::ListScansRequest { case_id, read: None })
                .await
                .expect("scans")
                .scans
                .iter()
                .flat_map(|scan| &scan.files)
            {
                files.push(officer.client.download_file(&file.id).await.expect("a scan").1);
            }
            assert!(!files.is_empty() || case.service != crate::catalogue::EXTRACT, "{case:?}");
            all.push((case, files));
        }
        all
    }

    /// Loses the node's disk, restores it, and works for another day.
    async fn restore(&mut self) {
        let (before, mut office) = (self.kept().await, Walk { hurried: true, ..Walk::default() });
        self.centre.kill().await;
        self.centre.start().await;
        self.follow(&mut office, "verify").await;
        let (centre, id) = (&mut self.centre, uuid::Uuid::new_v4());
        let applied = centre.cluster.status(1).await.expect("a status").applied_index;
        wait_for(centre, "okno_archive_index", |index| index >= applied as f64).await;
        wait_for(centre, "okno_backup_age_seconds", |age| age < DAY.as_secs_f64() / 2.0).await;
        centre.kill().await;
        centre.cluster.wipe(1);
        let (target, node, began) =
            (centre.cluster.shared_target().display().to_string(), centre.cluster.entry(1), Instant::now());
        let (members, to) = (format!("1={}", node.peers), format!("1={}", node.data.display()));
        oknoctl(
            &centre.cluster,
            &[
                "restore",
                "--from",
                &target,
                "--members",
                &members,
                "--to",
                &to,
                "--new-cluster",
                &id.to_string(),
            ],
        )
        .await
        .done();
        centre.cluster.refound(1, id);
        centre.start().await;
        oknoctl(&centre.cluster, &["restore-files", "--from", &target]).await.done();
        println!("The restore took {} s.", began.elapsed().as_secs());
        assert!(self.kept().await == before, "the restored cases or scans differ");
        println!("{} kept cases came back with their scans.", before.len());
        self.centre.pass(DAY).await;
        self.work(2).await;
        self.follow(&mut office, "verify").await;
    }
}
