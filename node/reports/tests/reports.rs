//! Tests of the path from events to reports over many days, which a cluster test cannot wait for. Also covers
//! store faults and the region's configuration files.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

use jiff::civil::{Date, date};
use okno_domain::{
    case::{
        self, DueDates, Lifecycle, Marker, Opened, Opening, Outcome, Stamp, State, Step, StepRecord, Stepped,
    },
    catalogue::{Catalogue, Deadline, ServiceDeadlines},
    complaint,
    directory::{self, Directory, Office},
    entity::{Entity, EntityRef, Kind, Principal},
    redact,
    registry::AnyEvent,
    time::{local_hour_ms, plus_days},
};
use okno_reports::{
    Definition, Error, Fact, FactKind, Period, ReportRequest, Store, Table, View, Visibility, definition,
    export,
    extract::{Entry, Extractor, JournalHistory},
    files::{self, Format},
    labels::Labeler,
    measure, measure_values,
    plan::Plan,
    schedule::Schedule,
    store::JournalPosition,
};
use std::{fs, process::Command, sync::Arc};

const OFFSET: i32 = 7 * 60;
const MARCH: Period = Period { from: date(2026, 3, 1), to: date(2026, 3, 31) };

fn march(day: i8) -> Date {
    date(2026, 3, day)
}

#[derive(Default)]
struct Journal(Vec<(i64, EntityRef, Vec<AnyEvent>)>);

impl JournalHistory for Journal {
    fn replay(&self, entity: &EntityRef, before: u64, each: &mut dyn FnMut(Entry<'_>)) -> Result<(), Error> {
        self.entries().filter(|entry| entry.entity == entity && entry.index < before).for_each(each);
        Ok(())
    }
}

/// The state of a test case, as needed to generate its step events.
struct Case {
    id: String,
    due: DueDates,
    state: State,
}

fn stamp(at_ms: i64) -> Stamp {
    Stamp {
        at_ms,
        by: Principal { kind: "operator".into(), id: "anna".into() },
        workstation: String::new(),
        window: "1".into(),
    }
}

/// Returns 01:00 office time on a day in March, which is still the previous day in UTC.
fn at(day: i8) -> i64 {
    local_hour_ms(march(day), 1, OFFSET)
}

impl Journal {
    fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        (1..).zip(&self.0).map(|(index, (time_ms, entity, events))| Entry {
            index,
            time_ms: *time_ms,
            // The journal's own time never decreases, so an entry with an earlier time counts as delayed.
            delay_ms: self.0[..index as usize].iter().map(|(at_ms, ..)| at_ms - time_ms).max().unwrap_or(0),
            entity,
            events,
        })
    }

    fn facts_after(&self, after: u64) -> Vec<Fact> {
        let (mut extractor, mut facts) = (Extractor::new(self, after).unwrap(), Vec::new());
        self.entries()
            .filter(|entry| entry.index > after)
            .for_each(|entry| extractor.process(entry, self, &mut facts).unwrap());
        facts
    }

    fn append(&mut self, case: &Case, day: i8, event: case::Event) {
        self.0.push((
            at(day),
            EntityRef { kind: Kind::Case, id: case.id.clone() },
            vec![AnyEvent::Case(event)],
        ));
    }

    fn step(&mut self, case: &mut Case, day: i8, step: Step, life: Lifecycle, cleared: &[Marker]) {
        let (from, to) = (case.state, life.state());
        let record = Arc::new(StepRecord {
            number: 1,
            step,
            from,
            to,
            stamp: stamp(at(day)),
            warnings: Vec::new(),
            grounds: None,
        });
        let stepped = Stepped {
            record,
            life,
            due: Some(case.due.clone()),
            request: None,
            cleared: cleared.to_vec(),
            edition: None,
        };
        case.state = to;
        self.append(case, day, case::Event::Stepped(Box::new(stepped)));
    }

    /// Accepts a case on 2 March with a deadline of 12 March.
    fn accept(&mut self, n: u64) -> Case {
        let last = Deadline { date: march(12), provisional: None };
        let deadlines = ServiceDeadlines { execution: last.clone(), ready: last };
        let due = DueDates {
            transfer: None,
            accepted_ms: at(2),
            accepted_on: march(2),
            catalogue_version: 1,
            deadlines,
            verified: true,
        };
        let mut case = Case { id: uuid::Uuid::from_u64_pair(7, n).to_string(), due, state: State::Draft };
        let opened = Opened {
            receipt_code: None,
            edition: None,
            opening: Arc::new(Opening::new("c1", "paper", [])),
            stamp: stamp(at(2)),
            warnings: Vec::new(),
        };
        self.append(&case, 2, case::Event::Opened(Box::new(opened)));
        self.step(&mut case, 2, Step::Accept, Lifecycle::Accepted, &[]);
        case
    }

    fn ready(&mut self, case: &mut Case, day: i8) {
        let life = Lifecycle::ReadyForIssue { since_ms: at(day), outcome: Outcome::Result, keep_until: None };
        self.step(case, day, Step::MakeReady { note: String::new() }, life, &[]);
    }

    fn recount(&mut self, case: &mut Case, day: i8, last: i8, cleared: &[Marker]) {
        case.due.deadlines.ready.date = march(last);
        self.step(
            case,
            day,
            Step::Recount { catalogue: 2, before: None, after: None },
            Lifecycle::Accepted,
            cleared,
        );
    }

    /// Builds a journal of twelve cases. Ten are completed, after 1 to 9 and 15 days. Three miss their
    /// deadline, and a new calendar moves the deadline of two.
    fn of_march() -> Self {
        let office = Arc::new(Office { code: "c1".into(), utc_offset_minutes: OFFSET, ..Office::default() });
        let directory = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.into() };
        let mut journal =
            Self(vec![(at(1), directory, vec![AnyEvent::Directory(directory::Event::OfficePut(office))])]);
        let mut cases: Vec<_> = (0..12).map(|n| journal.accept(n)).collect();
        (3..).zip(&mut cases[..9]).for_each(|(day, case)| journal.ready(case, day));
        cases[9..]
            .iter()
            .for_each(|case| journal.append(case, 13, case::Event::Marked { mark: Marker::DeadlinePassed }));
        journal.recount(&mut cases[10], 16, 20, &[Marker::DeadlinePassed]);
        journal.recount(&mut cases[11], 16, 13, &[]);
        journal.ready(&mut cases[9], 17);
        journal.append(&cases[0], 20, case::Event::Marked { mark: Marker::StorageOver });
        journal.step(
            &mut cases[0],
            21,
            Step::MarkUnclaimed,
            Lifecycle::Unclaimed { since_ms: at(21), outcome: Outcome::Result },
            &[],
        );
        let issued =
            Lifecycle::Issued { at_ms: at(23), outcome: Outcome::Result, received_by: String::new() };
        journal.step(
            &mut cases[0],
            23,
            Step::Issue { received_by: String::new(), paper_copy: false },
            issued,
            &[],
        );
        journal
    }
}

fn stored(facts: &[Fact]) -> (tempfile::TempDir, Store) {
    let folder = tempfile::tempdir().unwrap();
    let mut store = Store::open(&folder.path().join("figures")).unwrap();
    store.add(facts, JournalPosition { index: 1_000, chain: [7; 32] }).unwrap();
    (folder, store)
}

fn shipped(code: &str) -> &'static Definition {
    &definition::shipped().iter().find(|(report, _)| report.code == code).unwrap().0
}

fn request<'a>(report: &'a Definition, by: &[&str], catalogue: &'a Catalogue) -> ReportRequest<'a> {
    let group = report.grouping(&by.iter().map(|code| (*code).to_owned()).collect::<Vec<_>>()).unwrap();
    ReportRequest {
        report,
        period: MARCH,
        group,
        filters: Vec::new(),
        visibility: &Visibility::All,
        catalogue,
        plans: &[],
    }
}

fn some(view: &View, period: Period, codes: &[&str]) -> Vec<Option<f64>> {
    measure_values(view, &Catalogue::empty(""), period, None, codes).unwrap()
}

#[test]
fn terms_and_unclaimed_results_are_counted_on_the_offices_days() {
    let (_folder, store) = stored(&Journal::of_march().facts_after(0));
    let view = store.view();
    assert_eq!(
        some(&view, Period::day(march(2)), &["accepted", "done", "done_p90"]),
        [Some(12.0), Some(0.0), None]
    );
    let terms = ["done", "done_p50", "done_p90", "done_average", "quick_share", "slow_share", "done_late"];
    assert_eq!(some(&view, MARCH, &terms), [10.0, 5.0, 9.0, 6.0, 50.0, 10.0, 1.0].map(Some));
    assert_eq!(
        some(&view, MARCH, &["storage_over", "unclaimed", "claimed_later", "lay_average"]),
        [1.0, 1.0, 1.0, 20.0].map(Some)
    );
}

#[test]
fn a_new_calendar_corrects_the_days_on_which_cases_were_overdue_and_says_so() {
    let ((_folder, store), catalogue) = (stored(&Journal::of_march().facts_after(0)), Catalogue::empty(""));
    let (report, view) = (shipped("cases"), store.view());
    let (column, table) = (
        report.drill_down_column("overdue").unwrap(),
        request(report, &["day"], &catalogue).compute(&view).unwrap(),
    );
    let corrected = table.rows.iter().filter(|row| row.corrections > 0);
    let corrected: Vec<_> =
        corrected.map(|row| (row.keys[0].as_str(), row.cells[column], row.corrections)).collect();
    assert_eq!(corrected, [("2026-03-13", Some(1.0), 2), ("2026-03-14", Some(1.0), 1)]);
    assert_eq!(Vec::from_iter(table.corrections), [(march(13), (2, at(16))), (march(14), (1, at(16)))]);
    let opened = request(report, &["day"], &catalogue)
        .drill_down(&view, column, &["2026-03-13".into()], 0, 10)
        .unwrap();
    assert_eq!((opened.total, &opened.facts[0].0.subject), (1, &uuid::Uuid::from_u64_pair(7, 9).to_string()));
}

#[test]
fn erasure_changes_no_fact_and_no_exported_line() {
    let mut journal = Journal::of_march();
    let id = uuid::Uuid::from_u64_pair(8, 1).to_string();
    let lodged = complaint::Lodged {
        office: "c1".into(),
        complainant: "Образцов".into(),
        contact: String::new(),
        ground: complaint::Ground::ServiceLate,
        against: String::new(),
        respondent: None,
        text: "Не приняли".into(),
        case: None,
    };
    let by = stamp(0).by;
    let recorded = complaint::Recorded { lodged, on: march(24), at_ms: at(24), by: by.clone() };
    let ended = complaint::Ended {
        outcome: complaint::Outcome::Forwarded { to: "Образцову".into() },
        answer: "Образцову".into(),
        remedy_by: None,
        answer_due: None,
        reference: String::new(),
        on: march(25),
        at_ms: at(25),
        by,
        deadline: None,
    };
    let corrected = |before, recorded| {
        let correction = complaint::Correction {
            number: 1,
            before,
            reason: "Образцов".into(),
            at_ms: at(25),
            by: stamp(0).by,
        };
        complaint::Event::Corrected { correction: correction.into(), recorded }
    };
    let earlier = Box::new(complaint::Recorded { on: march(23), ..recorded.clone() });
    let mistaken = Box::new(complaint::Ended { outcome: complaint::Outcome::Rejected, ..ended.clone() });
    for event in [
        complaint::Event::Recorded(earlier.clone()),
        corrected(complaint::Superseded::Record(earlier), Some(Box::new(recorded))),
        complaint::Event::Ended(mistaken.clone()),
        corrected(complaint::Superseded::Decision(mistaken), None),
        complaint::Event::Ended(Box::new(ended)),
    ] {
        let entity = EntityRef { kind: Kind::Complaint, id: id.clone() };
        journal.0.push((at(25), entity, vec![AnyEvent::Complaint(event)]));
    }
    let rows = journal.0.iter().map(|(time_ms, entity, events)| {
        (*time_ms, entity.clone(), events.iter().filter_map(redact::event).collect())
    });
    let redacted = Journal(rows.collect());
    assert!(!format!("{:?}", redacted.0).contains("Образцов"));
    for after in 0..journal.0.len() as u64 {
        assert_eq!(redacted.facts_after(after), journal.facts_after(after));
    }
    let lines = |journal: &Journal| journal.entries().flat_map(export::lines).collect::<Vec<_>>();
    assert_eq!(lines(&redacted), lines(&journal));
    let (_folder, store) = stored(&redacted.facts_after(0));
    let counted = [23, 24, 25]
        .map(|day| some(&store.view(), Period::day(march(day)), &["complaints", "complaints_ended"]));
    assert_eq!(
        counted,
        [[0.0, 0.0], [1.0, 0.0], [0.0, 1.0]].map(|day| day.map(Some)),
        "a correction counts nothing twice"
    );
}

#[test]
fn facts_synced_late_count_on_their_original_day() {
    let mut journal = Journal::of_march();
    journal.0.truncate(1);
    let (mut quick, mut uncollected, mut withdrawn) =
        (journal.accept(1), journal.accept(2), journal.accept(3));
    journal.ready(&mut uncollected, 3);
    journal.step(
        &mut withdrawn,
        4,
        Step::Withdraw { reason: String::new() },
        Lifecycle::Withdrawn { reason: String::new() },
        &[],
    );
    journal.append(&quick, 13, case::Event::Marked { mark: Marker::DeadlinePassed });
    journal.append(&uncollected, 14, case::Event::Marked { mark: Marker::StorageOver });
    // The office's link is restored on the 14th, and its offline actions are synced.
    let life = Lifecycle::ReadyForIssue { since_ms: at(10), outcome: Outcome::Result, keep_until: None };
    journal.step(&mut quick, 10, Step::MakeReady { note: String::new() }, life, &[Marker::DeadlinePassed]);
    for (case, cleared) in [(&mut uncollected, &[Marker::StorageOver][..]), (&mut withdrawn, &[])] {
        let life = Lifecycle::Issued { at_ms: at(11), outcome: Outcome::Result, received_by: String::new() };
        journal.step(case, 11, Step::Issue { received_by: String::new(), paper_copy: false }, life, cleared);
    }
    let (folder, store) = stored(&journal.facts_after(0));
    let view = store.view();
    assert_eq!(some(&view, Period::day(march(10)), &["done", "done_late"]), [1.0, 0.0].map(Some));
    assert_eq!(some(&view, Period::day(march(11)), &["issued", "lay_average"]), [2.0, 8.0].map(Some));
    let codes = ["overdue", "storage_over", "issued", "lay_average"];
    assert_eq!(some(&view, MARCH, &codes), [0.0, 0.0, 2.0, 8.0].map(Some));
    let issued = view.facts(MARCH, &[FactKind::Issued]).unwrap();
    assert!(issued.iter().all(|fact| fact.late && fact.at_ms == at(14) && fact.hour == 1), "{issued:?}");

    let file = folder.path().join("export");
    fs::write(&file, journal.entries().flat_map(export::lines).collect::<Vec<_>>().join("\n")).unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/figures.py");
    let output =
        Command::new("python3").arg(script).arg(&file).args(["2026-03-01", "2026-03-31"]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let counted: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(some(&view, MARCH, &codes), codes.map(|code| counted["total"][code].as_f64()));
}

#[test]
fn facts_are_the_same_wherever_a_node_begins_to_read() {
    let journal = Journal::of_march();
    let all = journal.facts_after(0);
    for after in 0..journal.0.len() as u64 {
        assert!(
            journal.facts_after(after).iter().eq(all.iter().filter(|fact| fact.index > after)),
            "after {after}"
        );
    }
}

#[test]
fn the_script_and_manual_cover_every_measure_and_the_script_agrees() {
    let journal = Journal::of_march();
    let (folder, store) = stored(&journal.facts_after(0));
    let (file, root) = (folder.path().join("export"), concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    fs::write(&file, journal.entries().flat_map(export::lines).collect::<Vec<_>>().join("\n")).unwrap();
    let manual = fs::read_to_string(format!("{root}/docs/administrator/reports.md")).unwrap();
    for period in [MARCH, Period::day(march(13)), Period::day(march(14))] {
        let mut script = Command::new("python3");
        script
            .arg(format!("{root}/scripts/figures.py"))
            .arg(&file)
            .args([period.from, period.to].map(|day| day.to_string()));
        let output = script.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let counted: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        for figure in measure::ALL {
            assert!(manual.contains(&format!("`{}`", figure.code)), "{} is not in the manual", figure.code);
            if figure.counts_facts() {
                let theirs =
                    counted["total"].get(figure.code).unwrap_or_else(|| panic!("no {}", figure.code));
                assert_eq!(some(&store.view(), period, &[figure.code]), [theirs.as_f64()], "{}", figure.code);
            }
        }
    }
    let example = manual.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    assert_eq!(Definition::parse(example).err(), None);
}

#[test]
fn a_store_goes_on_from_what_was_saved_and_notices_damage() {
    let facts = Journal::of_march().facts_after(0);
    let (folder, mut store) = stored(&facts[..5]);
    let (path, place) = (folder.path().join("figures"), JournalPosition { index: 2_000, chain: [8; 32] });
    store.save().unwrap();
    let before = store.view();
    store.add(&facts[5..], place).unwrap();
    assert_eq!(some(&before, MARCH, &["accepted"]), [Some(5.0)], "a view does not change");

    // Simulate a crash: the unsaved facts are added again and must not be counted twice.
    let mut store = Store::open(&path).unwrap();
    assert_eq!(store.place().index, 1_000);
    store.add(&facts[5..], place).unwrap();
    store.save().unwrap();
    assert_eq!(store.view().facts(MARCH, &[FactKind::Accepted]).unwrap(), facts[..12]);
    assert_eq!(store.view().compare(MARCH, &(0..=2_000), &facts).unwrap(), []);
    assert!(!store.is_damaged());

    let mut other = facts.clone();
    other[0].officer = "boris".into();
    let found = store.view().compare(MARCH, &(0..=2_000), &other).unwrap();
    assert_eq!(
        Vec::from_iter(found.iter().map(|one| (one.day, one.only_stored, one.only_derived))),
        [(march(2), 1, 1)]
    );
    assert!(store.is_damaged());

    let file = path.join("2026-03/02.accepted");
    let whole = fs::read(&file).unwrap();
    for broken in
        [Some(whole[..whole.len() - 1].to_vec()), Some(whole.iter().map(|byte| byte ^ 1).collect()), None]
    {
        broken.map_or_else(|| fs::remove_file(&file), |bytes| fs::write(&file, bytes)).unwrap();
        let store = Store::open(&path).unwrap();
        assert!(
            matches!(store.view().facts(MARCH, &FactKind::ALL), Err(Error::Damaged(_))) && store.is_damaged()
        );
    }
    let state = fs::read(path.join("state")).unwrap();
    fs::write(path.join("state"), &state[..state.len() - 1]).unwrap();
    assert_eq!(Store::open(&path).unwrap().place(), JournalPosition::default());
    assert_eq!(fs::read_dir(&path).unwrap().count(), 0);
}

#[test]
fn ratings_stay_confidential_and_two_visitors_get_no_average() {
    let marks = |visitors: u64| -> Table {
        let mark = |n: u64| Fact {
            index: n / 5,
            detail: (n % 5).to_string(),
            value: Some(4),
            good: true,
            ..Fact::new(FactKind::Rating, march(2), "c1")
        };
        let (_folder, store) = stored(&(0..visitors * 5).map(mark).collect::<Vec<_>>());
        request(shipped("marks"), &[], &Catalogue::empty("")).compute(&store.view()).unwrap()
    };
    assert_eq!(
        (&marks(2).total.cells, &marks(2).rows[0].cells),
        (&vec![Some(10.0), None, None], &vec![Some(2.0), None, None])
    );
    assert_eq!(marks(3).rows[0].cells, [3.0, 4.0, 100.0].map(Some));
    assert!(shipped("marks").columns.iter().all(|column| !column.drill_down()));
}

const OWN: &str = r#"code = "own"
title = "Свой"
group = ["zone"]
[grouping.zone]
of = "district"
groups = { "=Север" = ["Первый", "Второй"] }
[grouping.district]
of = "office"
groups = { "Первый" = "c1", "Второй" = ["c2"] }
[[column]]
code = "part"
formula = "(all - mine) * 100 / all - 2 * 50"
unit = "percent"
[[column]]
code = "all"
figure = "accepted"
[[column]]
code = "mine"
figure = "accepted"
filter = { office = "c1" }
"#;

#[test]
fn a_regions_report_has_groupings_filters_and_formulas_and_becomes_csv() {
    let facts = ["c1", "c2", "c2", "c3"].map(|office| Fact::new(FactKind::Accepted, march(2), office));
    let ((_folder, store), report, catalogue) =
        (stored(&facts), Definition::parse(OWN).unwrap(), Catalogue::empty(""));
    let question = request(&report, &["zone", "day"], &catalogue);
    let (table, directory) = (question.compute(&store.view()).unwrap(), Directory::empty(""));
    let words = Labeler { english: false, catalogue: &catalogue, directory: &directory };
    let text =
        |format| String::from_utf8(files::write(format, &question, &table, words).unwrap().content).unwrap();
    assert_eq!(
        text(Format::Csv),
        "\u{feff}zone;День;part;Принято;Принято\r\n'=Север;02.03.2026;-33,3;3;1\r\nНе указано;02.03.2026;0,0;1;0\r\nИтого;;-25,0;4;1\r\n"
    );
    assert!(
        text(Format::PlainCsv).ends_with(",3,1,0\r\n,2026-03-02,0,1,0,0\r\n"),
        "{}",
        text(Format::PlainCsv)
    );
}

#[test]
fn report_file_errors_are_reported() {
    let deep = format!("{}1{}", "(".repeat(200), ")".repeat(200));
    for (good, bad, told) in [
        (
            "of = \"office\"",
            "of = \"zone\"",
            "grouping.district: it goes in a loop: district → zone → district",
        ),
        ("of = \"office\"", "of = \"ofice\"", "did you mean office?"),
        (
            "code = \"all\"\nfigure = \"accepted\"",
            "code = \"all\"\nformula = \"part\"",
            "column 1: it goes in a loop: part → all → part",
        ),
        ("[\"zone\"]", "[\"zone\", \"zone\"]", "«zone» stands twice"),
        ("[\"c2\"]", "[\"c1\"]", "«c1» stands in two groups"),
        ("all - mine)", "all - mine", "column 1: the formula cannot be read"),
        ("2 * 50", "acepted", "did you mean accepted?"),
        ("2 * 50", &deep, "formula: at most 300"),
        ("code = \"mine\"", "code = \"all\"", "there is no «mine»"),
        ("unit =", "units =", "line 13: unknown field `units`"),
        ("\"own\"", "\"../own\"", "code: expected"),
    ] {
        let refusal = Definition::parse(&OWN.replace(good, bad)).unwrap_err();
        assert!(
            refusal.reason == "REPORT_INVALID" && refusal.text_en.contains(told),
            "{bad}: {}",
            refusal.text_en
        );
    }
}

#[test]
fn too_long_a_period_and_too_many_rows_are_refused() {
    let period = |from, to| Period::parse(from, to, march(31)).map_err(|refusal| refusal.reason);
    assert_eq!((period("", ""), period("1 марта 2026", "31.03.2026")), (Ok(MARCH), Ok(MARCH)));
    assert_eq!(period("01.01.2016", ""), Err("REPORT_TOO_LARGE".into()));
    assert_eq!(
        (period("2026-04-01", ""), period("вчера", "")),
        (Err("FIELD_INVALID".into()), Err("FIELD_INVALID".into()))
    );
    let facts: Vec<_> =
        (0..10_001).map(|n| Fact::new(FactKind::Accepted, march(2), &n.to_string())).collect();
    let answer = request(shipped("cases"), &[], &Catalogue::empty("")).compute(&stored(&facts).1.view());
    assert!(matches!(answer, Err(Error::Refused(refusal)) if refusal.reason == "REPORT_TOO_LARGE"));
}

#[test]
fn a_plan_is_spread_over_its_month() {
    let plans = [Plan::parse(
        "Месяц;Офис;Услуга;План\r\n01.03.2026;c1;;31\r\n03.2026;c2;paper;1 000\r\n;;;\r\n2026-04;c1;;7\r\n",
    )
    .unwrap()];
    let ((_folder, store), catalogue) = (stored(&Journal::of_march().facts_after(0)), Catalogue::empty(""));
    let cells = |period| {
        let question = ReportRequest { period, plans: &plans, ..request(shipped("plan"), &[], &catalogue) };
        question.compute(&store.view()).unwrap().rows.into_iter().map(|row| row.cells).collect::<Vec<_>>()
    };
    assert_eq!(cells(MARCH)[1], [1_000.0, 0.0, 0.0, -1_000.0].map(Some));
    assert_eq!(cells(Period { to: march(10), ..MARCH })[0], [10.0, 12.0, 120.0, 2.0].map(Some));
    for (text, told) in [
        ("2026-03,c1,,1\n2027-03,c1,,1", "line 2: one file"),
        ("\n2026-13;c1;;1", "line 2: expected a month"),
        ("2026-03;c1;5", "four"),
    ] {
        assert!(Plan::parse(text).unwrap_err().text_en.contains(told), "{text}");
    }
}

#[test]
fn a_schedule_is_due_at_its_hour_after_its_period() {
    let due = |every: &str, day, hour| {
        let schedule = Schedule::parse(&format!(
            "code = 's'\nreport = 'cases'\nevery = '{every}'\nto = 'a@example.test'"
        ))
        .unwrap();
        schedule.due(local_hour_ms(day, hour, OFFSET), OFFSET)
    };
    let monday = march(9);
    assert_eq!(
        (due("day", monday, 6), due("day", monday, 7)),
        (Period::day(march(7)), Period::day(march(8)))
    );
    assert_eq!(
        (due("week", monday, 6).to, due("week", monday, 7)),
        (march(1), Period { from: march(2), to: march(8) })
    );
    assert_eq!(due("week", plus_days(monday, 6), 23).to, march(8));
    assert_eq!(
        (due("month", date(2026, 4, 1), 6).to, due("month", date(2026, 4, 1), 7)),
        (date(2026, 2, 28), MARCH)
    );
    assert!(Schedule::parse("code = 's'\nreport = 'cases'\nevery = 'day'\nto = 'nobody'").is_err());
}

#[test]
fn an_imported_case_counts_only_its_later_work() {
    let mut journal = Journal::of_march();
    let before = journal.0.len() as u64;
    let mut case = journal.accept(99);
    // The import stands in the place of the acceptance.
    journal.0.pop();
    let (life, due, marks) = (Lifecycle::Accepted, case.due.clone(), case::Markers::default());
    let imported = case::import::Imported { old_number: "12".into(), life, due, marks, on_portal: true };
    journal.append(&case, 5, case::Event::Imported(Arc::new(imported)));
    assert!(journal.facts_after(before).is_empty());
    journal.append(&case, 13, case::Event::Marked { mark: Marker::DeadlinePassed });
    journal.ready(&mut case, 14);
    let (_folder, store) = stored(&journal.facts_after(before));
    assert_eq!(some(&store.view(), MARCH, &["accepted", "overdue", "done"]), [0.0, 1.0, 1.0].map(Some));
}
