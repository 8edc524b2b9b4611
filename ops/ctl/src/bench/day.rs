//! `oknoctl bench day`: simulates a region's working day in minutes, through the client library.
//!
//! Visitors arrive at a constant rate regardless of how earlier ones fare (an open loop), so an undersized
//! cluster shows up as growing delay. Each visitor takes a ticket, is called and is served. Some also open a
//! case, which runs through its whole life cycle at once; this represents the later steps of older cases
//! that a real day contains.

mod case;

use super::{LATENCY_MAX_US, milliseconds, rounded};
use crate::{
    cli::{self, Failure, Format},
    sample,
};
use clap::Args;
use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use okno_client::{Call, CallError, Client, v1};
use serde::Serialize;
use std::{
    cell::RefCell,
    collections::BTreeMap,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{sync::Semaphore, task::LocalSet};

/// The maximum number of simulated offices. One identity acts as all officers, and a person may work in at
/// most 64 offices.
const OFFICES_MAX: u32 = 60;
const WINDOWS_PER_OFFICE: u32 = 20;
/// The run passes only if no visit started more than this long after its scheduled time.
const LATE_MAX: Duration = Duration::from_secs(5);

/// The size and speed of the simulated day.
#[derive(Debug, Clone, Args)]
pub struct DayArgs {
    /// Total number of service windows across all offices
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..=12_000))]
    windows: u32,
    /// Number of visitors in the day; each of at most 60 offices can issue 999 tickets per prefix letter
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1..=200_000))]
    visitors: u32,
    /// Number of visitors who open a case
    #[arg(long, default_value_t = 60_000)]
    cases: u32,
    /// Real time in which to play the whole day
    #[arg(long, default_value = "15m", value_parser = humantime::parse_duration)]
    within: Duration,
    /// Confirm that fictional offices and cases may stay in this cluster permanently
    #[arg(long = "trial-cluster", required = true)]
    _trial: bool,
}

#[derive(Serialize)]
struct Report {
    held: bool,
    seconds: f64,
    calls_per_s: f64,
    /// The longest that a visitor had to wait for a free window.
    late_ms: f64,
    calls: BTreeMap<&'static str, CallStats>,
    /// The number of visits that failed, by reason code.
    failed: BTreeMap<String, u32>,
}

#[derive(Serialize)]
struct CallStats {
    count: u64,
    p50_ms: f64,
    p99_ms: f64,
}

struct Office {
    code: String,
    free: RefCell<Vec<String>>,
    window_permits: Semaphore,
}

struct Day {
    client: Client,
    offices: Vec<Office>,
    services: Vec<v1::Service>,
    latencies: RefCell<BTreeMap<&'static str, Histogram<u64>>>,
    failed: RefCell<BTreeMap<String, u32>>,
    late: RefCell<Duration>,
}

/// Plays the day and prints the report. Fails with exit code 1 if a call failed or the cluster fell behind.
pub async fn run(admin: &Client, officer: &Client, args: &DayArgs, format: Format) -> Result<(), Failure> {
    if args.cases > args.visitors {
        return Err(Failure::Usage("--cases: at most as many as --visitors".to_owned()));
    }
    let listed = officer.call(v1::ListServicesRequest { page_size: 200, ..Default::default() }).await?;
    // The day passes every case to an authority, and hands out its result.
    let suits = |one: &v1::Service| {
        super::is_for_citizens(one) && matches!(one.route(), v1::Route::Unspecified | v1::Route::Authority)
    };
    let services: Vec<_> = listed.response.services.into_iter().filter(suits).collect();
    if services.is_empty() {
        return Err(Failure::Usage("the catalogue has no service for citizens: load it first".to_owned()));
    }
    let offices = create_offices(admin, officer, args.windows).await?;
    eprintln!(
        "{} visitors come to {} offices within {}",
        args.visitors,
        offices.len(),
        humantime::format_duration(args.within)
    );
    let (latencies, failed, late) = Default::default();
    let day = Rc::new(Day { client: officer.clone(), offices, services, latencies, failed, late });
    let (began, visits) = (Instant::now(), LocalSet::new());
    let arrivals = async {
        for n in 0..args.visitors {
            let due = began + args.within.mul_f64(f64::from(n) / f64::from(args.visitors));
            tokio::time::sleep_until(due.into()).await;
            let cases_until = |n: u32| u64::from(n) * u64::from(args.cases) / u64::from(args.visitors);
            tokio::task::spawn_local(Rc::clone(&day).visit(n, due, cases_until(n + 1) > cases_until(n)));
        }
    };
    visits.run_until(arrivals).await;
    visits.await;
    let report = day.report(began.elapsed());
    cli::line(&match format {
        Format::Json => serde_json::to_string_pretty(&report).expect("numbers and strings have a JSON form"),
        Format::Table => table(&report),
    });
    if report.held { Ok(()) } else { Err(Failure::Broken("the cluster did not hold this day".to_owned())) }
}

/// Creates the trial offices and their windows in the directory, and assigns the officer to them.
async fn create_offices(admin: &Client, officer: &Client, windows: u32) -> Result<Vec<Office>, Failure> {
    let count = windows.div_ceil(WINDOWS_PER_OFFICE).min(OFFICES_MAX);
    eprintln!("making {count} offices with {windows} windows");
    // Use new office codes, because the offices of an earlier run have used up today's tickets.
    let (mut offices, run) = (Vec::new(), okno_client::new_code(4).to_lowercase());
    for n in 0..count {
        let code = format!("trial-{run}-{n:02}");
        let office =
            v1::Office {
                code: code.clone(), name: format!("Пробный офис {n}"), ..Default::default()
            };
        admin.call(v1::PutOfficeRequest { meta: None, office: Some(office) }).await?;
        let numbers: Vec<String> = (1..=(windows - n).div_ceil(count)).map(|own| own.to_string()).collect();
        let put = numbers.iter().map(|number| {
            let window = v1::Window { office: code.clone(), number: number.clone(), ..Default::default() };
            admin.call(v1::PutWindowRequest { meta: None, window: Some(window) })
        });
        futures::stream::iter(put).buffered(16).try_for_each(|_| async { Ok(()) }).await?;
        offices.push(Office {
            code,
            window_permits: Semaphore::new(numbers.len()),
            free: RefCell::new(numbers),
        });
    }
    let me = officer.call(v1::GetSessionRequest {}).await?.response;
    let mut own = me.offices;
    own.retain(|code| !code.starts_with("trial-"));
    own.extend(offices.iter().map(|office| office.code.clone()));
    let person =
        v1::OfficePerson { person_id: me.id, name: me.name, role: me.role, offices: own, position: None };
    admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await?;
    Ok(offices)
}

impl Day {
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        Ok(self
            .timed(C::PATH.rsplit('/').next().unwrap_or_default(), self.client.call(request))
            .await?
            .response)
    }

    async fn timed<T>(
        &self,
        name: &'static str,
        call: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        let began = Instant::now();
        let answer = call.await?;
        let micros = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
        let histogram = || Histogram::new_with_bounds(1, LATENCY_MAX_US, 3).expect("bounds are constants");

        self.latencies.borrow_mut().entry(name).or_insert_with(histogram).saturating_record(micros.max(1));
        Ok(answer)
    }

    async fn visit(self: Rc<Self>, n: u32, due: Instant, with_case: bool) {
        // Start each round one office later, so that cases are spread over all offices.
        let round = n as usize / self.offices.len();
        let office = &self.offices[(n as usize + round) % self.offices.len()];
        let service = &self.services[round % self.services.len()];
        let Ok(_place) = office.window_permits.acquire().await else { return };
        self.late.replace_with(|late| (*late).max(due.elapsed()));
        let window = office.free.borrow_mut().pop().expect("a place is a free window");
        if let Err(error) = self.serve(n, (&office.code, &window), service, with_case).await {
            *self.failed.borrow_mut().entry(error.reason().to_owned()).or_default() += 1;
        }
        office.free.borrow_mut().insert(0, window);
    }

    async fn serve(
        &self,
        n: u32,
        place: (&str, &str),
        service: &v1::Service,
        with_case: bool,
    ) -> Result<(), CallError> {
        let (office, window) = (|| place.0.to_owned(), || place.1.to_owned());
        // Each purpose has its own ticket prefix, and a prefix allows 999 tickets a day, so rotate the
        // purposes.
        let others = [v1::VisitPurpose::CollectResult, v1::VisitPurpose::AskStatus, v1::VisitPurpose::Other];
        let purpose = if with_case { v1::VisitPurpose::Apply } else { others[n as usize % 3] }.into();
        let wanted = if with_case { service.code.clone() } else { String::new() };
        self.call(v1::TakeTicketRequest { office: office(), purpose, service: wanted, ..Default::default() })
            .await?;
        let called =
            self.call(v1::CallNextRequest { meta: None, office: office(), window: window() }).await?;
        let ticket = called.ticket.map(|ticket| v1::TicketRef { day: ticket.day, number: ticket.number });
        self.call(v1::BeginServiceRequest {
            meta: None,
            office: office(),
            ticket: ticket.clone(),
            window: window(),
        })
        .await?;
        let open = v1::OpenCaseRequest {
            office: office(),
            service: service.code.clone(),
            applicants: vec![sample::applicant(n)],
            ticket: ticket.clone(),
            ..Default::default()
        };
        let case = if with_case { self.case(n, open, service).await } else { Ok(()) };
        // Finish the visit even if the case failed, to free the window for the next visitor.
        self.call(v1::FinishServiceRequest {
            office: office(),
            ticket,
            window: window(),
            ..Default::default()
        })
        .await?;
        case
    }

    fn report(&self, took: Duration) -> Report {
        let stats = |own: &Histogram<u64>| CallStats {
            count: own.len(),
            p50_ms: milliseconds(own.value_at_quantile(0.5)),
            p99_ms: milliseconds(own.value_at_quantile(0.99)),
        };
        let calls: BTreeMap<_, _> =
            self.latencies.borrow().iter().map(|(name, own)| (*name, stats(own))).collect();
        let (failed, late) = (self.failed.take(), self.late.take());
        Report {
            held: failed.is_empty() && late <= LATE_MAX,
            seconds: rounded(took.as_secs_f64(), 1),
            calls_per_s: rounded(
                calls.values().map(|own| own.count).sum::<u64>() as f64 / took.as_secs_f64(),
                1,
            ),
            late_ms: rounded(late.as_secs_f64() * 1_000.0, 1),
            calls,
            failed,
        }
    }
}

fn table(report: &Report) -> String {
    let mut lines = vec![format!("{:<16} {:>9} {:>9} {:>9}", "CALL", "COUNT", "P50 MS", "P99 MS")];
    for (name, CallStats { count, p50_ms, p99_ms }) in &report.calls {
        lines.push(format!("{name:<16} {count:>9} {p50_ms:>9.1} {p99_ms:>9.1}"));
    }
    lines.extend(report.failed.iter().map(|(reason, count)| format!("{count} visits failed: {reason}")));
    let Report { seconds, calls_per_s, late_ms, .. } = report;
    lines.push(format!(
        "{calls_per_s} calls a second for {seconds} s; no visitor was begun more than {late_ms} ms late"
    ));
    lines.join("\n")
}
