//! Tests of the security log across restarts, rotation and corruption.

use super::{chain::rotated_files, *};

fn event(n: u32) -> Event {
    let method = "/okno.v1.CaseService/OpenCase".into();
    Event::new(
        Action::Denied,
        format!("operator/{n}"),
        "127.0.0.1:1".into(),
        method,
        "METHOD_NOT_ALLOWED".into(),
    )
}

fn settings() -> SecuritySection {
    SecuritySection { sync_interval: Duration::from_millis(1), ..SecuritySection::default() }
}

/// Writes `count` events and waits until they are on disk and both threads of the log have ended.
///
/// The threads outlive the dropped log. A thread that still checked the full files would race with the test: under
/// its default bound it removes the warning file.
fn write(directory: &Path, count: u32, file_bytes_max: u64) {
    let log = SecurityLog::open_with(directory, 1, &settings(), file_bytes_max).expect("opened");
    for n in 0..count {
        log.record(event(n)).expect("recorded");
        wait_until("the event is written", || log.shared.written.load(Ordering::Relaxed) > u64::from(n));
    }
    // Each thread holds a reference to this value until it ends.
    let held_by_threads = Arc::downgrade(&log.shared.warning);
    drop(log);
    wait_until("the log's threads have ended", || held_by_threads.strong_count() == 0);
}

fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(std::time::Instant::now() < deadline, "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn whole(directory: &Path) -> u64 {
    let held = verify(directory, None).expect("whole");
    assert_eq!(held.gaps, []);
    held.head.sequence
}

#[test]
fn chain_goes_on_over_restarts_and_torn_lines() {
    let directory = tempfile::tempdir().expect("directory");
    let (directory, path) = (directory.path(), directory.path().join(FILE));
    write(directory, 5, FILE_BYTES_MAX);
    assert_eq!(whole(directory), 5);
    let mut file = OpenOptions::new().append(true).open(&path).expect("opened");
    file.write_all(b"{\"sequence\":6,\"time").expect("torn");
    drop(file);
    write(directory, 2, FILE_BYTES_MAX);
    assert_eq!(whole(directory), 7);
}

#[test]
fn full_files_are_closed_and_the_chain_goes_on() {
    let directory = tempfile::tempdir().expect("directory");
    let directory = directory.path();
    write(directory, 7, 600);
    let closed = rotated_files(directory).expect("listed");
    assert!(closed.len() >= 2, "{closed:?}");
    assert_eq!(whole(directory), 7);
    // Simulate a crash right after a rotation.
    let last = std::fs::read_to_string(directory.join(FILE)).expect("read");
    let count = last.lines().count() as u64;
    std::fs::remove_file(directory.join(FILE)).expect("removed");
    write(directory, 1, 600);
    assert_eq!(whole(directory), 7 - count + 1);
}

/// Operators may move some or all rotated files away, whether or not the node is running.
#[test]
fn the_chain_goes_on_without_the_files_that_were_taken_away() {
    let (directory, archive) =
        (tempfile::tempdir().expect("directory"), tempfile::tempdir().expect("directory"));
    let (directory, archive) = (directory.path(), archive.path());
    let mut taken = 0;
    for round in 1..=3_u64 {
        write(directory, 6, 600);
        let closed = rotated_files(directory).expect("listed");
        for path in &closed[usize::from(round == 2)..] {
            std::fs::rename(path, archive.join(path.file_name().expect("named"))).expect("taken away");
            taken += 1;
        }
        let held = verify(directory, None).expect("what is here is whole");
        assert_eq!(held.gaps.first().map(|(from, _)| *from), Some(1));
        assert_eq!(held.head.sequence, 6 * round);
        let all = verify(directory, Some(archive)).expect("the archive has the rest");
        assert_eq!((all.head.sequence, all.gaps), (6 * round, Vec::new()));
    }
    assert!(taken > 4);
    // Older releases did not write `security.end`.
    std::fs::remove_file(directory.join("security.end")).expect("removed");
    write(directory, 1, FILE_BYTES_MAX);
    assert!(verify(directory, None).is_ok());
}

#[test]
fn a_restored_node_archives_apart_from_its_predecessor() {
    let [older, restored, archive] = [(); 3].map(|()| tempfile::tempdir().expect("directory"));
    let settings = SecuritySection { archive: archive.path().to_owned(), ..settings() };
    // The log of an earlier release keeps its folder.
    write(older.path(), 9, 600);
    for data in [older.path(), restored.path()] {
        archive_apart(data, "c2").expect("noted");
        write(data, 8, 600);
        let archiver = Archiver::new(data, 1, &settings, SharedWarning::default());
        assert_eq!(archiver.tidy().expect("tidied"), None);
    }
    for (data, folder) in [(older.path(), "node-1"), (restored.path(), "node-1_c2")] {
        assert_eq!(rotated_files(data).expect("listed"), Vec::<PathBuf>::new());
        assert_eq!(verify(data, Some(&archive.path().join(folder))).expect("whole").gaps, []);
    }
}

#[test]
fn full_files_go_to_the_archive_and_what_stays_is_bounded() {
    let (directory, archive) =
        (tempfile::tempdir().expect("directory"), tempfile::tempdir().expect("directory"));
    let (directory, archive) = (directory.path(), archive.path());
    write(directory, 9, 600);
    let closed = rotated_files(directory).expect("listed").len();
    let archiver = |archive: Option<&Path>, bytes_max| Archiver {
        directory: directory.to_owned(),
        archive: archive.map(Path::to_owned),
        bytes_max,
        warning: SharedWarning::default(),
    };
    // An unavailable archive produces a warning and blocks nothing.
    let unmounted = archive.join("not mounted/node-1");
    let warning = archiver(Some(&unmounted), None).tidy().expect("tidied").expect("told");
    assert!(warning.contains("not mounted"), "{warning}");
    assert_eq!(rotated_files(directory).expect("listed").len(), closed);
    assert_eq!(archiver(Some(archive), None).tidy().expect("tidied"), None);
    assert_eq!(rotated_files(directory).expect("listed"), Vec::<PathBuf>::new());
    assert_eq!(rotated_files(archive).expect("listed").len(), closed);
    assert_eq!(verify(directory, Some(archive)).expect("whole").gaps, []);
    // Another node's file with the same name is not overwritten.
    let theirs = &rotated_files(archive).expect("listed")[0];
    std::fs::write(directory.join(theirs.file_name().expect("named")), "another node's").expect("written");
    let warning = archiver(Some(archive), None).tidy().expect("tidied").expect("told");
    assert!(warning.contains("another file of this name"), "{warning}");
    std::fs::remove_file(directory.join(theirs.file_name().expect("named"))).expect("removed");

    write(directory, 9, 600);
    let before = rotated_files(directory).expect("listed");
    let last = std::fs::metadata(before.last().expect("some")).expect("there").len();
    // Nothing is deleted before the grace period has passed.
    let bounded = archiver(None, Some(last + 10));
    let warning = bounded.tidy().expect("tidied").expect("told");
    assert!(warning.contains("security.archive"), "{warning}");
    assert_eq!(rotated_files(directory).expect("listed"), before);
    let warned = File::options().write(true).open(directory.join(archive::WARNING_MARKER)).expect("noted");
    warned.set_modified(SystemTime::now() - archive::GRACE_PERIOD).expect("set");
    assert!(bounded.tidy().expect("tidied").is_some());
    assert_eq!(rotated_files(directory).expect("listed"), before[before.len() - 1..], "the newest stays");
    // If an archive is configured, nothing is deleted, however long it is unavailable.
    write(directory, 9, 600);
    let before = rotated_files(directory).expect("listed");
    assert!(archiver(Some(&unmounted), Some(1)).tidy().expect("tidied").is_some());
    assert_eq!(rotated_files(directory).expect("listed"), before);
    assert_eq!(archiver(None, Some(1 << 30)).tidy().expect("tidied"), None);
    assert!(!directory.join(archive::WARNING_MARKER).exists(), "the alarm is over");
}

#[test]
fn changed_and_missing_lines_are_detected() {
    let directory = tempfile::tempdir().expect("directory");
    let (directory, path) = (directory.path(), directory.path().join(FILE));
    write(directory, 3, 600);
    write(directory, 5, FILE_BYTES_MAX);
    let text = std::fs::read_to_string(&path).expect("read");
    let lines: Vec<&str> = text.lines().collect();
    let check = |changed: String, line: u64| {
        std::fs::write(&path, changed).expect("written");
        match verify(directory, None) {
            Err(SecurityLogError::Broken { line: found, .. }) => assert_eq!(found, line),
            other => panic!("{other:?}"),
        }
        assert!(SecurityLog::open(directory, 1, &settings()).is_err(), "a broken chain is not continued");
    };
    let place = lines.iter().position(|line| line.contains("operator/2")).expect("there") as u64;
    check(text.replace("operator/2", "operator/9"), place + 2);
    let mut without = lines.clone();
    without.remove(2);
    check(format!("{}\n", without.join("\n")), 3);
    // Removing the first line is detected too, because it must continue the previous file.
    check(format!("{}\n", lines[1..].join("\n")), 1);
}
