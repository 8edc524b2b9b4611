//! Counts the work of every page and list method in two regions that differ only in what those requests do not ask for.
//!
//! The counters belong to the whole process. Each request therefore runs alone and several times, and the least work counts.

use crate::{
    campaign,
    centre::{self, Centre, DAY},
    coverage, crawl,
    oracles::markers,
    script,
    walk::Walk,
};
use futures::{StreamExt, stream};
use jiff::SignedDuration;
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    desk,
    pages::Request,
    people::{self, QUIET_OFFICE},
    released::{Callers, RecordedCall},
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The most that rows and bytes may grow, in per cent.
const GROWTH_MAX: u64 = 150;
/// The rows, bytes and calls that background tasks may add to a read, and to a request that cannot be repeated.
const NOISE: [(u64, u64, u64); 2] = [(40, 150_000, 0), (600, 1_500_000, 4)];
/// How often a request that seems to cost too much is measured in all.
const ROUNDS: usize = 6;
/// The rows that an idle node may read in a second, and the time that it gets to become idle.
const IDLE_ROWS_MAX: u64 = 300;
const IDLE_WITHIN_SECONDS: u32 = 120;
const REGIONS_MAX: usize = 3;
const JOURNEYS: [&str; 7] =
    ["start paid", "start issued", "start ready", "start sent", "start order", "at the window", "side lines"];
const CALLERS: [&str; 5] =
    ["operator/lipova", "admin/dev", "auditor/revizor", "web/pages", "telephone/centre"];

/// Forms with these words are submitted last, in this order, because others need what they remove.
const DESTRUCTIVE: [&str; 9] =
    ["discard", "revoke", "annul", "erase", "/end", "/admin/", "password", "close", "remove"];
const EXCEPTIONS: &str = include_str!("work-exceptions.txt");

type Counts = BTreeMap<String, Work>;

#[derive(Debug, Clone, Copy)]
pub struct Work {
    rows: u64,
    bytes: u64,
    calls: u64,
    /// The size of a method's response. A page that grows with the region needs an exception.
    answer: u64,
    is_repeatable: bool,
}

impl Work {
    fn exceeds(self, small: Self) -> bool {
        let most = |count: u64| {
            count * GROWTH_MAX / 100 * self.answer.max(small.answer).max(1) / small.answer.max(1)
        };
        let (rows, bytes, calls) = NOISE[usize::from(!small.is_repeatable)];
        self.rows > most(small.rows) + rows
            || self.bytes > most(small.bytes) + bytes
            || self.calls > small.calls + calls
    }
}

impl Centre {
    /// Runs a request. `answer` returns its response's size if it has succeeded.
    pub async fn metered<T>(
        &self,
        name: String,
        request: impl Future<Output = T>,
        answer: impl Fn(&T) -> Option<usize>,
    ) -> T {
        if self.meter.borrow().is_none() {
            return request.await;
        }
        let before: [u64; 3] = self.probe("work").await;
        let response = request.await;
        let after: [u64; 3] = self.probe("work").await;
        if let (Some(meter), Some(answer)) = (&mut *self.meter.borrow_mut(), answer(&response)) {
            let [rows, bytes, calls] = [0, 1, 2].map(|counter| after[counter] - before[counter]);
            let least = meter.entry(name).or_insert(Work {
                rows,
                bytes,
                calls,
                answer: answer as u64,
                is_repeatable: false,
            });
            (least.rows, least.bytes, least.calls) =
                (least.rows.min(rows), least.bytes.min(bytes), least.calls.min(calls));
        }
        response
    }
}

/// Adds other offices with their staff, services and cases at an authority, and this office's closed cases and removed drafts.
/// One unit fills more than a page of the lists of people and cases.
async fn grow(centre: &mut Centre, units: u32) {
    let (admin, own, other) =
        (&centre.admin(), &centre.officer(), &centre.cluster.desk("operator", &people::writer(1)));
    let export = v1::ExportServiceRequest { code: "mvd.stay".into(), ..Default::default() };
    let service = admin.call(export).await.expect("a service").file.unwrap_or_default().text;
    let hire = async |person_id: String, office: &str| {
        let person =
            Some(v1::OfficePerson { person_id, offices: vec![office.into()], ..people::people().remove(2) });
        admin.call(v1::PutPersonRequest { meta: None, person }).await.expect("a person");
    };
    let case = async |officer: &desk::Desk, office: &str, visitor: u32, step: Step| {
        let application =
            Some(v1::OpenCaseRequest { service: "mvd.stay".into(), ..desk::open(office, 100_000 + visitor) });
        let submit = v1::SubmitApplicationRequest {
            application,
            key: visitor.to_string(),
            accept: true,
            ..Default::default()
        };
        officer.step(&officer.call(submit).await.expect("a case").case_id, step).await.expect("a step");
    };
    for n in 0..10 * units {
        let code = format!("z{n:03}");
        let office =
            Some(v1::Office { code: code.clone(), kiosks: Vec::new(), ..people::offices().remove(1) });
        admin.call(v1::PutOfficeRequest { meta: None, office }).await.expect("an office");
        let copy = |letter| v1::CatalogueFile {
            path: format!("{letter}.toml"),
            text: service.replace("mvd.stay", &format!("{code}.{letter}")),
        };
        for file in ['a', 'b'].map(copy) {
            admin.load_catalogue(&[file]).await.expect("a service");
        }
        hire(people::writer(1), &code).await;
        stream::iter(0..20).for_each_concurrent(None, |k| hire(format!("{code}-{k}"), &code)).await;
        let past = async |k: u32| {
            case(other, &code, 20 * n + k, Step::SendToAuthority(Default::default())).await;
            case(
                own,
                QUIET_OFFICE,
                20 * n + 10 + k,
                Step::Withdraw(v1::WithdrawStep { reason: "Передумал".into() }),
            )
            .await;
            let (office, name) = (QUIET_OFFICE.to_owned(), format!("{code}:{k}"));
            let put = v1::PutDraftRequest {
                office: office.clone(),
                name: name.clone(),
                text: "base=0".into(),
                ..Default::default()
            };
            own.call(put).await.expect("a draft");
            own.call(v1::RemoveDraftRequest { meta: None, office, name }).await.expect("its removal");
        };
        stream::iter(0..10).for_each_concurrent(None, past).await;
    }
    centre.claimed = centre.newest_cases().await.into_iter().map(|row| row.case_id).collect();
    // Reports begin with this month or the last.
    centre.pass(DAY * 63).await;
    wait_until_idle(centre).await;
}

/// Waits for the scans that the passed days have made due, because their rows would be counted for the first requests.
/// A node that stays busy is measured all the same.
async fn wait_until_idle(centre: &Centre) {
    let rows = async || centre.probe::<[u64; 3]>("work").await[0];
    let (mut last, mut idle_seconds) = (rows().await, 0);
    for _ in 0..IDLE_WITHIN_SECONDS {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        let now = rows().await;
        idle_seconds = if now - last < IDLE_ROWS_MAX { idle_seconds + 1 } else { 0 };
        if idle_seconds == 2 {
            return;
        }
        last = now;
    }
}

fn lists(names: &str, name: &str) -> bool {
    names.lines().any(|line| line == name || name.split(" as ").next() == Some(line))
}

/// Returns the requests whose work has grown, and that are neither exceptions nor known faults.
fn suspects(small: &Counts, large: &Counts) -> BTreeSet<String> {
    let known = campaign::known_faults("work");
    let is_listed =
        |name: &str| lists(EXCEPTIONS, name) || known.iter().any(|fault| lists(&fault.script, name));
    let grown = small.iter().filter(|(name, before)| {
        !is_listed(name) && large.get(*name).is_none_or(|after| after.exceeds(**before))
    });
    grown.map(|(name, _)| name.clone()).collect()
}

/// Builds a region, and adds its measurements to `earlier` ones. A read that costs more than in the `small` region is repeated.
async fn measure(centre: &mut Centre, units: u32, small: &Counts, earlier: Counts) -> Counts {
    centre.reset().await;
    centre.rig.kill_connector();
    grow(centre, units).await;
    centre.meter.replace(Some(earlier));
    let mut all = Walk { hurried: true, ..Walk::default() };
    for name in JOURNEYS {
        let mut walk = Walk::default();
        assert!(walk.follow(centre, &script::journey(name)).await, "{}", walk.transcript.join("\n"));
        all.cases.extend(walk.cases);
    }
    centre.strip = None;
    let found = crawl::routes(centre, &all).await;
    let questions =
        crawl::questions(&all.cases[0], markers::parties(&all.cases[0]).first().copied().unwrap_or(0));
    // The reads get a meter of their own, because the journeys have opened the same routes for other cases.
    let others = centre.meter.replace(Some(Counts::new()));
    for round in 0..ROUNDS {
        let again = suspects(small, &centre.meter.borrow().clone().unwrap_or_default());
        for (_, (role, request)) in found
            .pages
            .iter()
            .filter(|(name, _)| round < 1 + usize::from(small.is_empty()) || again.contains(*name))
        {
            centre.send(role, request.clone()).await;
        }
        // The refresh goes on behind this request, and would be counted for those of a later round.
        if round == 0 {
            centre::advance(SignedDuration::from_mins(6));
            let visitor = centre.browser("applicant").await.session.clone();
            centre
                .metered("GET /public after a pause".into(), visitor.send(Request::get("/public")), |_| {
                    Some(0)
                })
                .await;
        }
        let callers = Callers::new(&centre.cluster, coverage::contracts());
        for (method, request) in questions.iter().filter(|(method, _)| round < 2 || again.contains(method)) {
            let size = |answer: &Result<Vec<Value>, _>| {
                answer.as_ref().ok().map(|answer| json!(answer).to_string().len())
            };
            for question in CALLERS.map(|who| RecordedCall::new(who, method, request.clone())) {
                if centre.metered(method.clone(), callers.call(&question), size).await.is_ok() {
                    break;
                }
            }
        }
    }
    let reads = centre.meter.replace(others).unwrap_or_default();
    // The page after the start of a visit depends on which ticket happens to be called, so only its journey measures that form.
    let mut forms = Vec::from_iter(found.forms.into_iter().filter(|(route, _)| route != "POST /desk/begin"));
    forms.sort_by_key(|(route, _)| DESTRUCTIVE.iter().position(|word| route.contains(word)));
    for step in forms.iter().flat_map(|(_, steps)| steps) {
        all.take(centre, step).await;
    }
    assert!(
        !all.failures.keys().any(|failure| failure.contains("server error") || failure.contains("framework")),
        "{:#?}",
        all.failures
    );
    centre.rig.start_connector();
    let mut work = centre.meter.take().unwrap_or_default();
    work.extend(reads.into_iter().map(|(name, read)| (name, Work { is_repeatable: true, ..read })));
    if small.is_empty() {
        let names =
            Vec::from_iter(centre.coverage.routes.keys().chain(questions.iter().map(|(method, _)| method)));
        let missed = Vec::from_iter(
            names.iter().map(|name| name.as_str()).filter(|name| !work.keys().any(|own| lists(name, own))),
        );
        println!(
            "{} of {} routes and list methods are not measured: {}\n",
            missed.len(),
            names.len(),
            missed.join(", ")
        );
    }
    work
}

pub async fn compare(centre: &mut Centre) -> bool {
    let small = measure(centre, 1, &Counts::new(), Counts::new()).await;
    let mut large = measure(centre, 10, &small, Counts::new()).await;
    // A write can be repeated only in a new region.
    for _ in 1..REGIONS_MAX {
        let again = suspects(&small, &large);
        if again.iter().all(|name| small[name].is_repeatable) {
            break;
        }
        println!("Another region is built to measure {again:?} again.");
        large = measure(centre, 10, &small, large).await;
    }
    let mut failures = Vec::from_iter(
        suspects(&small, &large)
            .into_iter()
            .map(|name| format!("{name} costs more in the large region, or fails there")),
    );
    let grown = BTreeMap::from_iter(small.iter().filter_map(|(name, before)| {
        Some((name, [*before, *large.get(name).filter(|after| after.exceeds(*before))?]))
    }));
    for (name, both) in &grown {
        println!(
            "{name}: rows {:?}, kB {:?}, calls {:?}",
            both.map(|work| work.rows),
            both.map(|work| work.bytes / 1_000),
            both.map(|work| work.calls)
        );
    }
    let fixed = campaign::known_faults("work").into_iter().filter(|fault| !grown.contains_key(&fault.says));
    failures.extend(
        fixed.map(|fault| format!("{} no longer grows; remove its entry from the known faults", fault.says)),
    );
    println!("\n{} requests were compared, and {} grew.", small.len(), grown.len());
    failures.iter().for_each(|failure| println!("FAILURE {failure}"));
    failures.is_empty()
}
