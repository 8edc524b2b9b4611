//! Decides from the record whether each promise was kept. It does no I/O.

use super::doctor::{CLEARS_WITHIN, Problem};
use super::{Limits, Loss, Promise, PromiseResult, Record, Span, Verdict};
use okno_checks::report::Text;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The time after which `doctor` must name a member that is away.
const ABSENCE_NAMED_WITHIN: Duration = Duration::from_secs(10);
/// The time after which `doctor` must name some problem during any other fault, or while a promise is broken.
const TROUBLE_NAMED_WITHIN: Duration = Duration::from_secs(60);

impl Span {
    fn length(self) -> Duration {
        self.to.saturating_duration_since(self.from)
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the parts of `spans` in which the promise binds.
fn bound(record: &Record, promise: Promise, spans: impl IntoIterator<Item = Span>) -> Vec<Span> {
    let mut parts = Vec::from_iter(spans);
    for fault in record.faults.iter().filter(|fault| fault.waivers.contains_key(&promise)) {
        let split = |part: &Span| {
            let before = (part.from < fault.began).then(|| Span { to: part.to.min(fault.began), ..*part });
            let after = fault.ended.filter(|ended| *ended < part.to);
            before.into_iter().chain(after.map(|ended| Span { from: part.from.max(ended), ..*part }))
        };
        parts = parts.iter().flat_map(split).collect();
    }
    parts
}

/// Returns the periods for which somebody waited for what the promise is about, as far as it binds.
fn waits(record: &Record, promise: Promise, now: Instant) -> Vec<Span> {
    let spans: Vec<Span> = match promise {
        Promise::Writes => record.writes.waits(now).collect(),
        // From the oldest acknowledged write that a listing lacks, to that listing.
        Promise::Archive => (record.listings.all.iter())
            .filter_map(|listing| {
                let oldest = record.writes.answers.iter().find(|answer| answer.index > listing.reached)?;
                Some(Span { from: oldest.at, to: listing.at })
            })
            .collect(),
        Promise::Uploads => {
            let open = record.uploads.waiting_since.map(|from| Span { from, to: now });
            record.uploads.done.iter().copied().chain(open).collect()
        }
        Promise::Doctor => Vec::new(),
    };
    if record.unmeasured.contains_key(&promise) { Vec::new() } else { bound(record, promise, spans) }
}

fn worst(record: &Record, promise: Promise, now: Instant) -> Duration {
    waits(record, promise, now).into_iter().map(Span::length).max().unwrap_or_default()
}

fn limit(limits: Limits, promise: Promise) -> Duration {
    if promise == Promise::Archive { limits.lag } else { limits.wait }
}

/// Returns true if a wait is still open, so that the promise may yet be broken.
fn is_open(record: &Record, promise: Promise) -> bool {
    let is_waived =
        record.faults.iter().any(|fault| fault.ended.is_none() && fault.waivers.contains_key(&promise));
    let is_waiting = match promise {
        Promise::Archive => {
            record.writes.answers.last().is_some_and(|last| last.index > record.listings.reached())
        }
        Promise::Uploads => record.uploads.waiting_since.is_some(),
        Promise::Writes | Promise::Doctor => false,
    };
    is_waiting && !is_waived && !record.unmeasured.contains_key(&promise)
}

/// Returns true if more waiting cannot change the verdicts on the archive and the uploads.
pub(super) fn is_decided(record: &Record, limits: Limits, now: Instant) -> bool {
    [Promise::Archive, Promise::Uploads]
        .into_iter()
        .all(|promise| !is_open(record, promise) || worst(record, promise, now) > limit(limits, promise))
}

pub(super) fn all(
    record: &Record,
    loss: Option<&Result<Loss, String>>,
    limits: Limits,
    now: Instant,
) -> Vec<PromiseResult> {
    let result = |promise: Promise| {
        let (mut worst_ms, mut limit_ms) = (None, None);
        let (verdict, detail) = match (record.unmeasured.get(&promise), promise) {
            (Some(why), _) => (Verdict::NotMeasured, why.clone()),
            (None, Promise::Doctor) => doctor(record, limits, now),
            (None, _) => {
                let (worst, limit) = (worst(record, promise, now), limit(limits, promise));
                let judged = timed(record, promise, loss, worst > limit);
                if judged.0 != Verdict::NotMeasured {
                    (worst_ms, limit_ms) = (Some(millis(worst)), Some(millis(limit)));
                }
                judged
            }
        };
        PromiseResult { promise, verdict, worst_ms, limit_ms, detail, waivers: waivers(record, promise) }
    };
    Promise::ALL.map(result).into()
}

fn waivers(record: &Record, promise: Promise) -> Vec<String> {
    let reasons = record.faults.iter().filter_map(|fault| fault.waivers.get(&promise));
    let mut waivers = BTreeSet::from_iter(reasons.map(|reason| format!("waived while {reason}")));
    if promise == Promise::Doctor {
        let left = record.doctor.left.iter();
        waivers.extend(
            left.map(|(kind, why)| format!("{} may stay: {why}", kind.as_deref().unwrap_or("any problem"))),
        );
    }
    waivers.into_iter().collect()
}

fn ended_early() -> (Verdict, Text) {
    (Verdict::NotMeasured, Text::new("наблюдение прервано", "the observation was ended early"))
}

/// Judges a promise that has a time limit.
fn timed(
    record: &Record,
    promise: Promise,
    loss: Option<&Result<Loss, String>>,
    is_late: bool,
) -> (Verdict, Text) {
    let counted = |ru: &str, en: &str, count: usize, error: &Option<String>| {
        let error = error.as_ref().filter(|_| is_late).map(|error| format!(" ({error})")).unwrap_or_default();
        Text::new(format!("{ru}: {count}{error}"), format!("{count} {en}{error}"))
    };
    let (is_broken, detail) = match (promise, loss) {
        (Promise::Archive, _) => {
            let listings = &record.listings;
            (
                is_late,
                counted("чтений хранилища", "listings of the target", listings.all.len(), &listings.error),
            )
        }
        (Promise::Uploads, _) => (
            is_late,
            counted("загружено файлов", "files uploaded", record.uploads.done.len(), &record.uploads.error),
        ),
        (_, Some(Ok(Loss { lost, repeated }))) => {
            let (all, lost) = (record.writes.answers.len(), lost.len());
            let detail = Text::new(
                format!("записей: {all}, потеряно: {lost}, задвоено: {repeated}"),
                format!("{all} records, {lost} lost, {repeated} doubled"),
            );
            (is_late || lost > 0 || *repeated > 0 || record.writes.waiting_since.is_some(), detail)
        }
        (_, Some(Err(why))) => (
            true,
            Text::new(format!("записи не читаются ({why})"), format!("the records cannot be read ({why})")),
        ),
        (_, None) => return ended_early(),
    };
    match is_broken {
        true => (Verdict::Broken, detail),
        false if is_open(record, promise) => ended_early(),
        false => (Verdict::Kept, detail),
    }
}

/// Something that `doctor` must name during `span`.
struct Trouble {
    what: String,
    span: Span,
    /// The places of which it must name one. If there are none, any problem will do.
    places: Vec<String>,
}

fn troubles(record: &Record, limits: Limits, now: Instant) -> Vec<Trouble> {
    let mut found = Vec::new();
    let mut add = |what: String, span: Span, grace: Duration, places: Vec<String>| {
        for part in bound(record, Promise::Doctor, [span]).into_iter().filter(|part| part.length() > grace) {
            found.push(Trouble {
                what: what.clone(),
                span: Span { from: part.from + grace, ..part },
                places: places.clone(),
            });
        }
    };
    for absence in &record.members.absences {
        let node = format!("node {}", absence.node);
        add(
            format!("{node} is away"),
            absence.span,
            ABSENCE_NAMED_WITHIN,
            vec![node, absence.endpoint.clone()],
        );
    }
    for fault in &record.faults {
        let span = Span { from: fault.began, to: fault.ended.or(record.writes.stopped).unwrap_or(now) };
        add(fault.what.clone(), span, TROUBLE_NAMED_WITHIN, Vec::new());
    }
    for promise in Promise::ALL {
        for wait in waits(record, promise, now) {
            let grace = limit(limits, promise) + TROUBLE_NAMED_WITHIN;
            add(format!("the promise `{}` is broken", promise.id()), wait, grace, Vec::new());
        }
    }
    found
}

fn doctor(record: &Record, limits: Limits, now: Instant) -> (Verdict, Text) {
    let (doctor, mut due) = (&record.doctor, BTreeSet::new());
    for Trouble { what, span, places } in troubles(record, limits, now) {
        let names = |problem: &Problem| places.is_empty() || places.contains(&problem.place);
        for run in doctor.runs.iter().filter(|run| span.from <= run.span.from && run.span.to <= span.to) {
            due.insert(run.span.from);
            if !run.problems.as_ref().is_ok_and(|problems| problems.iter().any(names)) {
                let said = &run.problems;
                let en = format!("it did not name this: {what}; it said {said:?}");
                return (Verdict::Broken, Text::new(format!("неполадка не названа ({what})"), en));
            }
        }
    }
    let problems = doctor.runs.iter().flat_map(|run| run.problems.iter().flatten());
    let named = Vec::from_iter(BTreeSet::from_iter(problems.map(|problem| problem.kind.as_str())));
    let named = if named.is_empty() { "–".to_owned() } else { named.join(", ") };
    let (runs, due, seconds) = (doctor.runs.len(), due.len(), CLEARS_WITHIN.as_secs());
    match doctor.remaining.as_deref() {
        None if !doctor.left.contains_key(&None) => ended_early(),
        None | Some([]) => (
            Verdict::Kept,
            Text::new(
                format!("запусков: {runs}, из них при длительном сбое: {due}; названо: {named}"),
                format!("{runs} runs, {due} of them during a lasting fault; named: {named}"),
            ),
        ),
        Some(remaining) => (
            Verdict::Broken,
            Text::new(
                format!("через {seconds} с после сбоя остаётся: {}", remaining.join("; ")),
                format!("{seconds} s after the fault it still names {}", remaining.join("; ")),
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Answer, Fault, archive::Listing, doctor::Diagnosis, members::Absence};
    use super::*;
    use std::sync::LazyLock;

    const LIMITS: Limits = Limits { wait: Duration::from_secs(15), lag: Duration::from_secs(10) };

    fn at(second: u64) -> Instant {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        *START + Duration::from_secs(second)
    }

    fn span(from: u64, to: u64) -> Span {
        Span { from: at(from), to: at(to) }
    }

    /// A record of 100 s. Entry N is written in second N, and is on the target two seconds later, except during `stalled`.
    fn record(stalled: std::ops::Range<u64>) -> Record {
        let mut record = Record::default();
        record.writes.answers =
            (1..98).map(|n| Answer { number: 1, index: n, asked: at(n), at: at(n) }).collect();
        let reached = |n: u64| if stalled.contains(&n) { stalled.start - 2 } else { n - 2 };
        record.listings.all = (2..100).map(|n| Listing { at: at(n), reached: reached(n) }).collect();
        record.doctor.remaining = Some(Vec::new());
        record
    }

    fn judged(record: &Record, promise: Promise) -> (Verdict, Option<u64>) {
        let results = all(record, Some(&Ok(Loss::default())), LIMITS, at(100));
        let result = results.into_iter().find(|result| result.promise == promise).unwrap();
        (result.verdict, result.worst_ms.map(|ms| ms / 1_000))
    }

    fn fault(from: u64, to: u64, waived: &[Promise]) -> Fault {
        let waivers = waived.iter().map(|promise| (*promise, "all are down".to_owned())).collect();
        Fault { what: "a fault".into(), began: at(from), ended: Some(at(to)), waivers }
    }

    #[test]
    fn the_lag_counts_from_the_oldest_acknowledged_write_that_the_target_lacks() {
        assert_eq!(judged(&record(0..0), Promise::Archive), (Verdict::Kept, Some(1)));
        assert_eq!(judged(&record(20..50), Promise::Archive), (Verdict::Broken, Some(30)));
        let mut unseen = record(95..100);
        assert!(!is_decided(&unseen, LIMITS, at(100)));
        assert_eq!(judged(&unseen, Promise::Archive), (Verdict::NotMeasured, None));
        unseen.unmeasured.insert(Promise::Archive, Text::default());
        assert!(is_decided(&unseen, LIMITS, at(100)));
    }

    #[test]
    fn a_waiver_covers_only_its_promise_and_the_time_of_its_fault() {
        let mut record = record(20..50);
        record.uploads.done.push(span(20, 50));
        record.faults = vec![fault(20, 45, &[Promise::Archive])];
        assert_eq!(judged(&record, Promise::Archive), (Verdict::Kept, Some(4)));
        assert_eq!(judged(&record, Promise::Uploads), (Verdict::Broken, Some(30)));
        assert_eq!(waivers(&record, Promise::Archive), ["waived while all are down"]);
        record.faults = vec![fault(20, 30, &Promise::ALL)];
        assert_eq!(judged(&record, Promise::Archive), (Verdict::Broken, Some(19)));
        let lost = Loss { lost: vec![record.writes.answers[25]], repeated: 0 };
        assert_eq!(all(&record, Some(&Ok(lost)), LIMITS, at(100))[0].verdict, Verdict::Broken);
    }

    #[test]
    fn doctor_must_name_what_lasts_and_then_clear() {
        let verdict = |change: &dyn Fn(&mut Record), place: Option<&str>| {
            let mut record = record(0..0);
            let problem =
                |place: &str| Problem { kind: "ANY".into(), place: place.into(), reason: String::new() };
            let problems = Ok(place.map(problem).into_iter().collect());
            record.doctor.runs.push(Diagnosis { span: span(80, 81), problems });
            change(&mut record);
            judged(&record, Promise::Doctor).0
        };
        let away = |from| {
            move |record: &mut Record| {
                record.members.absences.push(Absence {
                    node: 2,
                    endpoint: "n2:1".into(),
                    span: span(from, 90),
                });
            }
        };
        assert_eq!(verdict(&away(60), Some("node 2")), Verdict::Kept);
        assert_eq!(verdict(&away(60), Some("node 3")), Verdict::Broken);
        assert_eq!(verdict(&away(75), None), Verdict::Kept, "it has not lasted yet");
        let long_fault = |record: &mut Record| record.faults.push(fault(10, 90, &[]));
        let no_uploads = |record: &mut Record| record.uploads.waiting_since = Some(at(1));
        for trouble in [&long_fault as &dyn Fn(&mut Record), &no_uploads] {
            assert_eq!(
                [None, Some("node 1")].map(|place| verdict(trouble, place)),
                [Verdict::Broken, Verdict::Kept]
            );
        }
        assert_eq!(
            verdict(&|record| record.doctor.remaining = Some(vec!["X".into()]), None),
            Verdict::Broken
        );
        assert_eq!(verdict(&|record| record.doctor.remaining = None, None), Verdict::NotMeasured);
    }
}
