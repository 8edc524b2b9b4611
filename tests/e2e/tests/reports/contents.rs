//! Tests reports (R-P1 to R-P3, R-P5, R-S1): their agreement with an independent script, the queue's
//! statistics and the journal; behaviour under failures; access control; and export to files and e-mail.

mod corrections;
mod day;

use crate::support::region;
use day::day;
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk::Desk,
    eventually,
    members::{CtlOutput, oknoctl},
    people::{BUSY_OFFICE, QUIET_OFFICE},
    pki::{self, Leaf},
    queue, receipts,
};
use serde_json::Value;
use std::{collections::BTreeMap, fs, path::Path, process::Command};

/// Builds a query from 30 days ago to tomorrow.
fn query(report: &str, group: &str) -> proto::ReportQuery {
    let group = group.split_whitespace().map(str::to_owned).collect();
    proto::ReportQuery { report: report.into(), from: day(-30), to: day(1), group, filters: Vec::new() }
}

fn only(mut query: proto::ReportQuery, dimension: &str, key: &str) -> proto::ReportQuery {
    query.filters.push(proto::ReportFilter { dimension: dimension.into(), keys: vec![key.into()] });
    query
}

async fn get_report(desk: &Desk, query: proto::ReportQuery) -> Result<proto::GetReportResponse, String> {
    let answer = desk.call(proto::GetReportRequest { read: None, query: Some(query) }).await;
    answer.map_err(|error| error.problem().reason.clone())
}

/// A report's values by row and column code. A row is named by its keys joined with `|`, or `total`.
type Cells = BTreeMap<String, BTreeMap<String, Option<f64>>>;

async fn cells(desk: &Desk, query: proto::ReportQuery) -> Cells {
    let report = get_report(desk, query).await.expect("a report");
    let columns = report.report.unwrap().columns;
    let row = |row: &proto::ReportRow| {
        let keys: Vec<_> = row.keys.iter().map(|key| key.key.as_str()).collect();
        let cells = columns.iter().zip(&row.cells).map(|(column, cell)| (column.code.clone(), cell.value));
        (if keys.is_empty() { "total".to_owned() } else { keys.join("|") }, cells.collect())
    };
    report.rows.iter().chain(&report.total).map(row).collect()
}

fn python(arguments: &[&str]) -> Vec<u8> {
    let output = Command::new("python3").args(arguments).output().expect("Python");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// Asserts that every measure of every shipped report, in several groupings, equals what a script computes
/// from the exported journal. More than `cells_min` cells must be compared.
async fn assert_as_the_script_counts(cluster: &Cluster, cells_min: usize) {
    let exported = oknoctl(cluster, &["report", "export"]).await;
    assert_eq!(exported.code, 0, "{}", exported.error);
    let text: String = exported.answers.iter().map(|line| format!("{line}\n")).collect();
    assert!(!text.contains("Посетителев") && !text.contains("Жалобщиков"), "the export names an applicant");
    let export = cluster.scratch().join("export.jsonl").display().to_string();
    fs::write(&export, text).unwrap();
    let (script, from, to) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/figures.py"), day(-30), day(1));
    let (admin, mut compared) = (cluster.admin(), 0);
    for group in ["office officer", "service month", "authority day", "weekday hour", "detail window"] {
        let arguments: Vec<_> = [script, &export, &from, &to].into_iter().chain(group.split(' ')).collect();
        // Compared to 13 digits: serde_json may read the last one otherwise than Python wrote it.
        let counted: Value = serde_json::from_slice(&python(&arguments)).unwrap();
        for report in ["cases", "terms", "load", "waits", "requests", "complaints", "unclaimed", "marks"] {
            for (key, row) in cells(&admin, query(report, group)).await {
                let theirs = if key == "total" { &counted["total"] } else { &counted["rows"][&key] };
                for (measure, ours) in row {
                    let theirs = theirs
                        .get(&measure)
                        .unwrap_or_else(|| panic!("{report} by {group}: no {measure} in {key}"));
                    let told = |value: Option<f64>| value.map(|value| format!("{value:.12e}"));
                    assert_eq!(told(ours), told(theirs.as_f64()), "{report} by {group}: {measure} in {key}");
                    compared += 1;
                }
            }
        }
    }
    assert!(compared > cells_min, "{compared}");
}

async fn assert_as_the_queue_counts(desk: &Desk) {
    let request = proto::GetQueueStatisticsRequest {
        read: None,
        office: QUIET_OFFICE.into(),
        from: day(-1),
        to: day(1),
    };
    let theirs = desk.call(request).await.expect("statistics");
    let all = BTreeMap::from([("total".to_owned(), theirs.all.unwrap())]);
    let by = [
        ("none", all),
        ("hour", theirs.hours),
        ("service", theirs.services),
        ("window", theirs.windows),
        ("officer", theirs.officers),
    ];
    for (group, tallies) in by {
        let (waits, load) =
            (cells(desk, query("waits", group)).await, cells(desk, query("load", group)).await);
        assert!(!tallies.is_empty(), "{group}");
        for (key, tally) in tallies {
            let counts =
                [("visits", tally.visits), ("served", tally.served), ("did_not_come", tally.did_not_come)];
            let more = [
                ("left", tally.left),
                ("unserved", tally.unserved),
                ("wait_over_norm", tally.called - tally.in_norm),
            ];
            for (measure, count) in counts.into_iter().chain(more) {
                assert_eq!(waits[&key][measure], Some(count.into()), "{measure} of {group} {key}");
            }
            let times = [
                ("wait_average", tally.wait_average_ms),
                ("wait_p90", tally.wait_p90_ms),
                ("service_average", tally.service_average_ms),
            ];
            for (measure, ms) in times {
                assert_eq!(
                    waits[&key][measure],
                    ms.map(|ms| ms as f64 / 60_000.0),
                    "{measure} of {group} {key}"
                );
            }
            if !["hour", "window"].contains(&group) {
                assert_eq!(load[&key]["consultations"], Some(tally.consultations.into()), "{group} {key}");
            }
        }
    }
}

/// Returns the saved report state of another cluster, whose journal has no facts.
async fn foreign_report_state() -> Vec<u8> {
    let mut other = Cluster::start(1).await;
    cells(&other.admin(), query("cases", "")).await;
    assert!(other.terminate(1).await.success());
    fs::read(other.entry(1).data.join("figures/state")).unwrap()
}

async fn verify(cluster: &Cluster) -> CtlOutput {
    oknoctl(cluster, &["report", "verify", "--from", &day(-30), "--to", &day(1)]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_day_is_counted_as_a_script_counts_it_whatever_happens_to_the_nodes() {
    let foreign = foreign_report_state().await;
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    tokio::join!(day::cases(&cluster, 0), day::hall(&cluster));
    // The follower has saved its report state; the leader has not.
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    assert_eq!(
        cells(&cluster.desk_at(follower, "admin", "dev"), query("cases", "")).await["total"]["accepted"],
        Some(30.0)
    );
    assert!(cluster.terminate(follower).await.success());
    assert!(cluster.entry(follower).data.join("figures/state").exists());
    cluster.start_node(follower);
    cluster.wait_ready().await;
    cluster.kill(leader);
    day::cases(&cluster, 36).await;
    day::complaint(&cluster, "").await;
    let before = day(-3);
    let late = day::complaint(&cluster, &before).await;
    cluster.start_node(leader);
    cluster.wait_ready().await;

    let (admin, officer) = (cluster.admin(), cluster.officer());
    let cases = cells(&admin, query("cases", "office")).await;
    let total = ["accepted", "issued", "refusals", "withdrawn", "consultations"]
        .map(|measure| cases["total"][measure]);
    assert_eq!(total, [60.0, 24.0, 12.0, 12.0, 3.0].map(Some));
    for node in cluster.ids() {
        assert_eq!(
            cells(&cluster.desk_at(node, "admin", "dev"), query("cases", "office")).await,
            cases,
            "node {node}"
        );
    }
    assert!(!cluster.log(follower).contains("counting anew"), "it went on from what it had saved");
    assert_as_the_queue_counts(&officer).await;

    // A late entry counts for its own day and is flagged as a correction.
    let complaints = get_report(&admin, query("complaints", "day")).await.unwrap();
    assert_eq!(
        complaints.corrections.iter().map(|one| (&one.day, one.facts)).collect::<Vec<_>>(),
        [(&before, 1)]
    );
    assert_eq!((&complaints.rows[0].keys[0].key, complaints.rows[0].corrections), (&before, 1));

    // A measure drills down to its cases, page by page.
    let open = |query, column: &str, key: &str| proto::ListReportFactsRequest {
        query: Some(query),
        column: column.into(),
        keys: vec![key.into()],
        page_size: 7,
        ..Default::default()
    };
    let fact =
        officer.call(open(query("complaints", "day"), "complaints", &before)).await.unwrap().facts.remove(0);
    assert_eq!((fact.complaint_id, fact.late), (late, true));
    let request = open(query("cases", "office"), "issued", QUIET_OFFICE);
    let first = officer.call(request.clone()).await.unwrap();
    let second = officer
        .call(proto::ListReportFactsRequest { page_token: first.next_page_token, ..request })
        .await
        .unwrap();
    assert_eq!(
        (first.total, first.facts.len(), second.facts.len(), second.next_page_token.as_str()),
        (12, 7, 5, "")
    );
    for fact in first.facts.iter().chain(&second.facts) {
        let case = officer.case(&fact.case_id).await.unwrap();
        assert_eq!((case.state(), &case.number), (proto::CaseState::Issued, &fact.case_number));
    }

    // Ratings are counted but cannot be drilled into.
    admin.call(receipts::rating_rules()).await.unwrap();
    for (mark, fact) in (3..=5).zip(&first.facts) {
        let request = receipts::rating(&officer.case(&fact.case_id).await.unwrap(), [mark; 5], "");
        cluster.desk("kiosk", "hall-tikhaya").call(request).await.unwrap();
    }
    assert_eq!(get_report(&officer, query("marks", "")).await.unwrap_err(), "ACCESS_DENIED");
    let listed = officer.call(proto::ListReportsRequest::default()).await.unwrap().reports;
    assert!(!listed.is_empty() && listed.iter().all(|report| report.code != "marks"));
    assert_eq!(cells(&admin, query("marks", "")).await["queue"]["mark_average"], Some(4.0));
    assert_eq!(
        admin.call(open(query("marks", ""), "marks", "queue")).await.unwrap_err().reason(),
        "FIELD_INVALID"
    );
    assert_as_the_script_counts(&cluster, 500).await;

    // Every node agrees with its journal. A node with a damaged file reports it and repairs itself.
    let good = verify(&cluster).await;
    assert_eq!((good.code, good.answers.len()), (0, 3), "{good:?}");
    assert!(
        good.answers
            .iter()
            .all(|one| one["facts"] == good.answer["facts"] && one["facts"].as_u64() > Some(200)),
        "{good:?}"
    );
    let month = cluster.entry(follower).data.join("figures").join(&first.facts[0].day[..7]);
    let file = month.join(format!("{}.issued", &first.facts[0].day[8..]));
    let mut bytes = fs::read(&file).unwrap();
    bytes[5] ^= 1;
    fs::write(&file, bytes).unwrap();
    let bad = verify(&cluster).await;
    let differing: Vec<_> = bad.answers.iter().filter(|one| one["differences"][0].is_object()).collect();
    assert_eq!((bad.code, differing.len()), (1, 1), "{bad:?}");
    assert_eq!(differing[0]["meta"]["served_by"], follower);
    assert_eq!(cells(&cluster.desk_at(follower, "admin", "dev"), query("cases", "office")).await, cases);
    verify(&cluster).await.done();

    // Report state from another cluster's journal is discarded.
    assert!(cluster.terminate(follower).await.success());
    fs::remove_dir_all(cluster.entry(follower).data.join("figures")).unwrap();
    fs::create_dir(cluster.entry(follower).data.join("figures")).unwrap();
    fs::write(cluster.entry(follower).data.join("figures/state"), foreign).unwrap();
    cluster.start_node(follower);
    cluster.wait_ready().await;
    assert_eq!(cells(&cluster.desk_at(follower, "admin", "dev"), query("cases", "office")).await, cases);
    assert!(cluster.log(follower).contains("counting anew foreign=true"));
}

async fn put(cluster: &Cluster, kind: &str, text: &str) -> CtlOutput {
    let file = cluster.scratch().join("setting").display().to_string();
    fs::write(&file, text).unwrap();
    oknoctl(cluster, &["report", "put", kind, &file]).await
}

fn partner(cluster: &Cluster, id: &str) -> Desk {
    let uri = format!("okno://{}/partner/{id}", cluster.file.cluster);
    let pair =
        cluster.authority("clients").issue(cluster.scratch(), id, &Leaf::client(&uri, pki::fresh_serial()));
    cluster.desk_with(&pair)
}

/// Opens a spreadsheet in LibreOffice. Returns its cells as `type:text`, and whether any is a formula.
fn opened_by_libreoffice(file: &Path, filter: &[&str]) -> (Vec<String>, bool) {
    let folder = file.parent().unwrap().join("office");
    let mut command = Command::new("soffice");
    command.arg(format!("-env:UserInstallation=file://{}", folder.display())).args(filter);
    let output =
        command.args(["--headless", "--convert-to", "fods", "--outdir"]).args([&folder, file]).output();
    assert!(output.expect("LibreOffice: make setup-test").status.success());
    let xml = fs::read_to_string(folder.join(file.with_extension("fods").file_name().unwrap())).unwrap();
    let between =
        |text: &str, from: &str, to: &str| Some(text.split_once(from)?.1.split_once(to)?.0.to_owned());
    let cell = |cell: &str| {
        Some(format!(
            "{}:{}",
            between(cell, "office:value-type=\"", "\"")?,
            between(cell, "<text:p>", "</text:p>")?
        ))
    };
    (xml.split("<table:table-cell").skip(1).filter_map(cell).collect(), xml.contains("table:formula="))
}

const OWN: &str = r#"
code = "districts"
title = "=Районы {{ 7 * 7 }}"
group = ["district", "authority"]

[grouping.district]
of = "office"
groups = { "Север" = ["tikhaya"], "=1+1" = ["rechnaya"] }

[[column]]
figure = "accepted"

[[column]]
code = "part"
formula = "100 * issued / accepted + 0,5"
unit = "percent"
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_region_adds_reports_plans_and_partners_and_gets_each_mailing_once() {
    let mut region = region::Region::start().await;
    let cluster = &mut region.cluster;
    day::cases(cluster, 0).await;
    let (admin, officer) = (cluster.admin(), cluster.officer());

    // Invalid input is refused, and the error locates it.
    let ten_years = proto::ReportQuery { from: day(-3_653), ..query("cases", "") };
    assert_eq!(get_report(&admin, ten_years).await.unwrap_err(), "REPORT_TOO_LARGE");
    assert_eq!(get_report(&admin, query("casses", "")).await.unwrap_err(), "REPORT_UNKNOWN");
    assert_eq!(
        get_report(&admin, only(query("cases", ""), "office", "nowhere")).await.unwrap_err(),
        "FIELD_INVALID"
    );
    let looped = put(cluster, "report", &OWN.replace("of = \"office\"", "of = \"district\"")).await;
    assert!(looped.reason == "REPORT_INVALID" && looped.error.contains("district → district"), "{looped:?}");

    // The region's own report, and its plan.
    put(cluster, "report", OWN).await.done();
    let own = cells(&admin, query("districts", "district")).await;
    assert_eq!((own["Север"]["accepted"], own["=1+1"]["part"]), (Some(15.0), Some(40.5)));
    let (today, month) = (day(0), day(0)[..7].to_owned());
    put(
        cluster,
        "plan",
        &format!("Месяц;Офис;Услуга;План\r\n{month};{QUIET_OFFICE};;0\r\n{month};{BUSY_OFFICE};;377 580\r\n"),
    )
    .await
    .done();
    let plan =
        cells(&admin, proto::ReportQuery { from: today.clone(), to: today.clone(), ..query("plan", "") })
            .await;
    let days = today.parse::<jiff::civil::Date>().unwrap().days_in_month();
    assert_eq!(
        (plan[BUSY_OFFICE]["plan"], plan[QUIET_OFFICE]["fulfilled"]),
        (Some(377_580.0 / f64::from(days)), None)
    );

    // Each caller sees only their own offices.
    let rows =
        async |desk: &Desk, group| cells(desk, query("cases", group)).await.into_keys().collect::<Vec<_>>();
    assert_eq!(
        rows(&cluster.desk("auditor", "revizor"), "office").await,
        [BUSY_OFFICE, QUIET_OFFICE, "total"]
    );
    assert_eq!(rows(&officer, "office").await, [QUIET_OFFICE, "total"]);
    assert_eq!(
        get_report(&officer, only(query("cases", ""), "office", BUSY_OFFICE)).await.unwrap_err(),
        "OFFICE_FOREIGN"
    );
    let change = proto::PutReportSettingRequest { kind: 1, text: OWN.into(), ..Default::default() };
    assert_eq!(officer.call(change).await.unwrap_err().problem().reason, "ACCESS_DENIED");
    let (bank, taxes) = (partner(cluster, "bank"), partner(cluster, "taxes"));
    assert_eq!(get_report(&bank, query("cases", "")).await.unwrap_err(), "ACCESS_DENIED");
    put(cluster, "partner", "code = 'bank'\noffices = ['rechnaya']").await.done();
    put(cluster, "partner", "code = 'taxes'\nauthorities = 'fns'").await.done();
    assert_eq!(rows(&bank, "office").await, [BUSY_OFFICE, "total"]);
    assert_eq!(rows(&taxes, "service").await, ["fns.inn", "total"]);
    assert_eq!(get_report(&bank, query("marks", "")).await.unwrap_err(), "ACCESS_DENIED");
    get_report(&bank, proto::ReportQuery { to: day(-1), ..query("marks", "") })
        .await
        .expect("days that are over");
    assert_eq!(get_report(&taxes, query("cases", "officer")).await.unwrap_err(), "ACCESS_DENIED");
    let open = proto::ListReportFactsRequest {
        query: Some(query("cases", "")),
        column: "accepted".into(),
        ..Default::default()
    };
    let facts = taxes.call(open.clone()).await.unwrap().facts;
    assert!(
        facts.len() == 10
            && facts.iter().all(|fact| fact.case_id.is_empty() && fact.officer == Some(Default::default()))
    );
    let case = officer.call(open).await.unwrap().facts.remove(0).case_id;
    assert_eq!(bank.case(&case).await.unwrap_err().problem().reason, "METHOD_NOT_ALLOWED");

    // Files: numbers are numbers, days are days, and nothing is a formula. The filter is CSV with semicolons, UTF-8, Russian.
    for (name, filter) in
        [("own.xlsx", &[][..]), ("own.csv", &["--infilter=CSV:59,34,76,1,,1049,false,true"][..])]
    {
        let file = cluster.scratch().join(name);
        let (from, path) = (day(-1), file.display().to_string());
        oknoctl(
            cluster,
            &["report", "save", "districts", "--from", &from, "--by", "district,day", "--file", &path],
        )
        .await
        .done();
        let (cells, formulas) = opened_by_libreoffice(&file, filter);
        let has = |begins: &str, ends: &str| {
            cells.iter().any(|cell| cell.starts_with(begins) && cell.ends_with(ends))
        };
        assert!(!formulas && has("string:", "=1+1") && has("string:Принято", ""), "{name}: {cells:?}");
        assert!(has("float:30", "30") && has("float:40", "5") && has("date:", ""), "{name}: {cells:?}");
    }

    // By mail: each recipient once, whoever leads.
    let schedule = "code = 'daily'\nreport = 'districts'\nevery = 'day'\nhour = 0\nto = ['a@example.test', 'gone@example.test']\n";
    assert_eq!(
        put(cluster, "schedule", &schedule.replace("districts", "none")).await.refused(),
        "REPORT_UNKNOWN"
    );
    let delivery_state = async |cluster: &Cluster, wanted: &str| {
        eventually(wanted, PATIENCE, async || {
            let delivery_state =
                oknoctl(cluster, &["report", "files", "schedule"]).await.result()?["settings"][0]["fate"]
                    .to_string();
            if delivery_state.contains(wanted) { Ok(()) } else { Err(delivery_state) }
        })
        .await;
    };
    put(cluster, "schedule", schedule).await.done();
    delivery_state(cluster, "a@example.test: sent; gone@example.test: rejected").await;
    let letter = region.exim.emails(1).await.remove(0);
    assert!(
        letter.read("Subject").replace(' ', "").starts_with("=Районы{{7*7}}за"),
        "{}",
        letter.read("Subject")
    );
    let unpack = "import email, email.policy, io, sys, zipfile\n\
        letter = email.message_from_string(sys.argv[1], policy=email.policy.default)\n\
        [file] = letter.iter_attachments()\n\
        print(file.get_filename(), zipfile.ZipFile(io.BytesIO(file.get_content())).testzip(), letter.get_body().get_content())";
    let unpacked = String::from_utf8(python(&["-c", unpack, &letter.0])).unwrap();
    assert!(
        unpacked.starts_with("districts_")
            && unpacked.contains(".xlsx None")
            && unpacked.contains("Принято: "),
        "{unpacked}"
    );
    let leader = cluster.leader().await;
    cluster.kill(leader);
    cluster.wait_ready().await;
    cluster.start_node(leader);
    put(cluster, "schedule", &schedule.replace("'a@", "'z@example.test', 'a@")).await.done();
    delivery_state(cluster, "z@example.test: sent").await;
    let mut to: Vec<_> = region.exim.emails(2).await.iter().map(|letter| letter.read("To")).collect();
    to.sort();
    assert_eq!(to, ["a@example.test", "z@example.test"]);
    assert_eq!(
        oknoctl(cluster, &["report", "remove", "report", "districts"]).await.refused(),
        "FIELD_INVALID"
    );
    oknoctl(cluster, &["report", "remove", "schedule", "daily"]).await.done();
    oknoctl(cluster, &["report", "remove", "report", "districts"]).await.done();
    assert_eq!(get_report(&admin, query("districts", "")).await.unwrap_err(), "REPORT_UNKNOWN");
}
