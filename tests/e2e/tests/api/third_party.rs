//! Clients that are not ours: `buf curl` and Python's grpcio open a case, with reflection alone (R-O3), and
//! the examples of `proto/examples` lose and double nothing when the leader is lost.

use okno_client::v1 as proto;
use okno_drills::harness::station::HelperProcess;
use okno_e2e::people::{self, QUIET_OFFICE as OFFICE};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare},
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Number of visitors in the example's input list.
const VISITORS: u32 = 240;

#[tokio::test]
async fn third_party_clients_open_a_case_by_reflection() {
    let cluster = Cluster::start(3).await;
    let officer = cluster.identity("operator", people::OFFICER);
    let output = Command::new("sh")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/third_party.sh"))
        .env("OKNO_ENDPOINT", cluster.entry(2).clients.to_string())
        .env("OKNO_CA", &cluster.file.authorities["clients"].certificate)
        .env("OKNO_CERT", &officer.certificate)
        .env("OKNO_KEY", &officer.key)
        .env("OKNO_OFFICE", OFFICE)
        .env("OKNO_SERVICE", people::SERVICE)
        .env("OKNO_SNILS", people::snils(1))
        .env("OKNO_TOOLS", tools("third-party"))
        .output()
        .expect("a shell can be started");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{out}\n{err}");

    // Okno's own client sees both cases too.
    let cases: Vec<&str> = out.lines().filter_map(|line| line.rsplit(' ').next()).collect();
    assert_eq!(cases.len(), 2, "{out}");
    for case in cases {
        let found = cluster.officer().case(case).await.unwrap();
        assert_eq!(found.office, OFFICE);
    }
}

/// A folder that is kept between runs: installing clients takes longer than using them.
pub fn tools(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::create_dir_all(&folder).expect("made");
    folder
}

/// The examples, ready to be run.
struct Examples {
    folder: PathBuf,
    tools: PathBuf,
    stubs: tempfile::TempDir,
}

impl Examples {
    /// Installs the examples as their README describes, with all generated files in a separate folder.
    fn set_up() -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto/examples");
        let tools = tools("examples");
        let stubs = tempfile::tempdir().expect("made");
        // Each test is a process of its own, and all of them share the virtual environment.
        let lock = std::fs::File::create(tools.join("lock")).expect("made");
        lock.lock().expect("locked");
        let script = r#"
            cmp -s requirements.txt "$TOOLS/installed" || {
                python3 -m venv --clear "$TOOLS/venv"
                "$TOOLS/venv/bin/python" -m pip install --quiet -r requirements.txt
                cp requirements.txt "$TOOLS/installed"
            }
            "$TOOLS/venv/bin/python" -m grpc_tools.protoc -I .. \
                --python_out="$STUBS" --grpc_python_out="$STUBS" ../okno/v1/*.proto
        "#;
        let mut command = Command::new("sh");
        command.args(["-euc", script]).current_dir(&folder).env("TOOLS", &tools).env("STUBS", stubs.path());
        let output =
            command.env_remove(okno_drills::clock::PRELOADED).output().expect("a shell can be started");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Self { folder, tools, stubs }
    }

    fn command(&self, program: &str, arguments: &[&Path]) -> Command {
        let mut command = bare(&self.tools.join("venv/bin/python"));
        command.arg(self.folder.join(program)).args(arguments).env("PYTHONPATH", self.stubs.path());
        command.env("PYTHONDONTWRITEBYTECODE", "1");
        command
    }

    fn start(&self, program: &str, arguments: &[&Path]) -> HelperProcess {
        HelperProcess::start(self.command(program, arguments))
    }
}

/// Writes a context file that tries node `first` first. It starts with a byte order mark, as Windows editors
/// write.
pub fn context(cluster: &Cluster, (kind, id): (&str, &str), first: u64) -> PathBuf {
    let mut nodes = cluster.ids();
    nodes.sort_by_key(|node| *node != first);
    let endpoints: Vec<String> = nodes.iter().map(|node| cluster.entry(*node).clients.to_string()).collect();
    let pair = cluster.identity(kind, id);
    let ca = &cluster.file.authorities["clients"].certificate;
    let text = format!(
        "\u{feff}endpoints = {endpoints:?}\nca = {ca:?}\ncert = {:?}\nkey = {:?}\n",
        pair.certificate, pair.key
    );
    let path = cluster.scratch().join(format!("{kind}.toml"));
    std::fs::write(&path, text).expect("written");
    path
}

/// Calls the next visitor to window 1, waits until the board prints the call and returns that line.
async fn visit(cluster: &Cluster, board: &HelperProcess) -> String {
    let officer = cluster.officer();
    officer.take_ticket(OFFICE, people::SERVICE).await.expect("given");
    let called = officer.call_next(OFFICE, "1").await.expect("somebody waits");
    let line = format!("{} 1", called.number);
    board.wait_line(&line, PATIENCE).await;
    officer.begin(&called, "1").await.expect("is there");
    officer.finish(&called, "1").await.expect("was served");
    line
}

#[tokio::test]
async fn the_examples_lose_and_double_nothing_when_the_leader_is_lost() {
    let examples = Examples::set_up();
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let officer = context(&cluster, ("operator", people::OFFICER), leader);
    let list = cluster.scratch().join("visitors.csv");
    let line = |n| format!("{n:03},{OFFICE},{},Посетителев,Пример,{}\n", people::SERVICE, people::snils(n));
    std::fs::write(&list, (0..VISITORS).map(line).collect::<String>()).unwrap();
    let notes = cluster.scratch().join("notes.db");
    let open_cases = || examples.start("open_cases.py", &[&officer, &notes, &list]);

    let hall = context(&cluster, ("board", "board-tikhaya"), leader);
    let board = examples.start("board.py", &[&hall, Path::new(OFFICE)]);
    let mut called = vec![visit(&cluster, &board).await];
    let opening = open_cases();
    opening.wait_line("060 ", PATIENCE).await;
    cluster.kill(leader);
    opening.wait_line("120 ", PATIENCE).await;
    // Kill the example too, in the middle of a call, and restart it with its saved progress.
    let before = cases_of(&opening);
    opening.kill();
    called.push(visit(&cluster, &board).await);
    let again = open_cases();
    again.wait_line(&format!("{:03} ", VISITORS - 1), PATIENCE).await;
    called.push(visit(&cluster, &board).await);

    let opened = cases_of(&again);
    assert_eq!(opened.len(), VISITORS as usize);
    assert!(before.len() > 120 && before.iter().all(|(paper, case)| opened[paper] == *case));
    let mut there: Vec<String> = Vec::new();
    for (paper, case) in &opened {
        let documents = cluster.officer().case(case).await.unwrap().documents;
        let references: Vec<&str> = documents.iter().map(|document| document.reference.as_str()).collect();
        assert_eq!(references, [paper], "case {case}");
        there.push(case.clone());
    }
    there.sort();
    assert_eq!(cases_in(&cluster).await, there, "every case of the office is one that was asked for");

    let letter = people::SERVICE_PREFIX.to_string();
    let said: Vec<String> = board.lines_with(&letter).iter().map(|rest| format!("{letter}{rest}")).collect();
    assert_eq!(said, called, "each call is said once, in its order");
}

#[tokio::test]
async fn a_line_that_was_refused_is_opened_once_it_is_corrected() {
    let examples = Examples::set_up();
    let cluster = Cluster::start(1).await;
    let officer = context(&cluster, ("operator", people::OFFICER), cluster.leader().await);
    let (list, notes) = (cluster.scratch().join("visitors.csv"), cluster.scratch().join("notes.db"));
    let run = |snils: &str| {
        let line = format!("17/2026,{OFFICE},{},Посетителев,Пример,{snils}\n", people::SERVICE);
        std::fs::write(&list, line).unwrap();
        examples.command("open_cases.py", &[&officer, &notes, &list]).output().unwrap()
    };
    for _ in 0..2 {
        let refused = run("112-233-445 00");
        assert!(!refused.status.success() && refused.stdout.is_empty(), "{refused:?}");
    }
    let opened = run("112-233-445 95");
    assert!(opened.status.success(), "{}", String::from_utf8_lossy(&opened.stderr));
    assert_eq!(run("112-233-445 95").stdout, opened.stdout, "the same case");
    assert_eq!(cases_in(&cluster).await.len(), 1);
}

/// Parses the example's output into a map from paper form number to case id.
fn cases_of(program: &HelperProcess) -> BTreeMap<String, String> {
    let pairs = program.lines_with("").into_iter().filter_map(|line| {
        let (paper, case) = line.split_once(' ')?;
        Some((paper.to_owned(), case.to_owned()))
    });
    pairs.filter(|(paper, _)| paper.parse::<u32>().is_ok()).collect()
}

/// The ids of all cases of the office, sorted.
async fn cases_in(cluster: &Cluster) -> Vec<String> {
    let filter = proto::case_filter::OfficeFilter { office: OFFICE.into(), state: 0 };
    let mut request = proto::ListCasesRequest {
        filter: Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(filter)) }),
        page_size: 100,
        ..Default::default()
    };
    let mut all = Vec::new();
    loop {
        let page = cluster.officer().call(request.clone()).await.expect("listed");
        all.extend(page.cases.into_iter().map(|case| case.case_id));
        if page.next_page_token.is_empty() {
            all.sort();
            return all;
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test]
async fn the_example_uploads_a_scan_while_a_node_is_lost() {
    let examples = Examples::set_up();
    let mut cluster = Cluster::start(3).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let (scan, misnamed) = (cluster.scratch().join("скан.png"), cluster.scratch().join("скан.pdf"));
    let grain = |x: u32, y: u32| image::Luma([((x * 7_919 + y).wrapping_pow(3) >> 13) as u8]);
    image::GrayImage::from_fn(800, 600, grain).save(&scan).expect("written");
    std::fs::write(&misnamed, "<html>404</html>").expect("written");
    let leader = cluster.leader().await;
    let context = context(&cluster, ("operator", people::OFFICER), leader);
    cluster.kill(leader);
    let run = |file: &Path| {
        let output =
            examples.command("upload.py", &[&context, Path::new(OFFICE), file]).output().expect("started");
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).trim().to_owned())
    };
    let [said, error] = run(&scan);
    let (id, what) = said.split_once(' ').unwrap_or_else(|| panic!("{error}"));
    assert_eq!(what, "image/png 1");
    let (_, bytes) =
        cluster.officer().client.download_file(id).await.expect("it is there for our client, too");
    assert!(bytes == std::fs::read(&scan).expect("read"));
    let [_, error] = run(&misnamed);
    assert!(error.contains("FILE_REFUSED: "), "{error}");
}
