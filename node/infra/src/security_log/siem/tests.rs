//! Tests of the SIEM's messages, of reading the log's files, and of the cursor.

use super::{message::MESSAGE_BYTES_MAX, *};
use crate::security_log::{Action, Event, FILE, chain::Line};
use okno_settings::Value;

fn line(sequence: u64, subject: &str) -> Line {
    let (principal, remote) = ("operator/anna".to_owned(), "10.0.0.7:4100".to_owned());
    let event = Event::new(Action::Denied, principal, remote, "/GetCase".into(), subject.into());
    Line { sequence, time_ms: 1_700_000_000_123, event, previous: "0".repeat(64) }
}

/// Encodes a record and splits the result by its octet counts.
fn messages(format: SiemFormat, line: &Line) -> Vec<String> {
    let mut bytes = Vec::new();
    Encoder::new(2, format).encode(line, &mut bytes);
    let (mut rest, mut found) = (std::str::from_utf8(&bytes).expect("UTF-8"), Vec::new());
    while let Some((length, after)) = rest.split_once(' ') {
        let (message, after) = after.split_at(length.parse().expect("an octet count"));
        found.push(message.to_owned());
        rest = after;
    }
    assert_eq!(rest, "");
    found
}

fn fields(message: &str) -> serde_json::Value {
    serde_json::from_str(message.splitn(8, ' ').last().expect("a text")).expect("JSON")
}

#[test]
fn typed_text_stays_in_its_field() {
    let typed = "ё \"a\\b|c\"\r\nsuser=root\0";
    let json = messages(SiemFormat::Json, &line(7, typed)).remove(0);
    assert!(json.starts_with("<108>1 2023-11-14T22:13:20.123Z "), "{json}");
    assert!(json.contains(" okno - denied - {") && !json.contains(char::is_control), "{json}");
    assert_eq!(fields(&json)["subject"], typed);
    assert_eq!((fields(&json)["node"].as_u64(), fields(&json)["sequence"].as_u64()), (Some(2), Some(7)));
    let cef = messages(SiemFormat::Cef, &line(7, typed)).remove(0);
    assert!(cef.contains("|denied|denied|6|rt=1700000000123 externalId=7 cn1Label=node cn1=2 "), "{cef}");
    assert!(cef.contains(" src=10.0.0.7 spt=4100 suser=operator/anna "), "{cef}");
    assert!(cef.contains(" msg=ё \"a\\\\b|c\"\\r\\nsuser\\=root\u{fffd} cs1Label="), "{cef}");
}

#[test]
fn a_long_record_is_split_into_messages_that_fit() {
    let mut long = line(1, &"\u{1}".repeat(900_000));
    long.event.principal = "=".repeat(9_000);
    long.event.cases = (0..500).map(|n| format!("{n:036}")).collect();
    long.event.searched = vec!["ab".repeat(32); 8];
    for format in [SiemFormat::Json, SiemFormat::Cef] {
        let all = messages(format, &long);
        assert!(all.len() > 2 && all.iter().all(|message| message.len() <= MESSAGE_BYTES_MAX));
    }
    let all: Vec<_> = messages(SiemFormat::Json, &long).iter().map(|message| fields(message)).collect();
    let cases = all.iter().flat_map(|part| part["cases"].as_array().expect("a list"));
    assert_eq!(cases.filter_map(|id| id.as_str()).collect::<Vec<_>>(), long.event.cases);
    for (number, part) in (1_u64..).zip(&all) {
        assert_eq!((part["part"].as_u64(), part["parts"].as_u64()), (Some(number), Some(all.len() as u64)));
    }
}

/// Writes a file with the given records. `None` names the active file.
#[test]
fn cef_fields_keep_the_lengths_of_the_dictionary() {
    let mut long = line(1, &"x".repeat(2_000));
    long.event.cases = (0..200).map(|n| format!("{n:036}")).collect();
    let all = messages(SiemFormat::Cef, &long);
    let values = |key: &'static str| {
        all.iter().filter_map(move |message| message.split(' ').find_map(|field| field.strip_prefix(key)))
    };
    assert_eq!(values("msg=").map(|text| text.chars().count()).max(), Some(1_023));
    assert!(values("cs1=").all(|text| text.len() <= 4_000));
    assert_eq!(values("cs1=").flat_map(|text| text.split(',')).collect::<Vec<_>>(), long.event.cases);
}

fn write_file(directory: &Path, name: Option<u64>, sequences: std::ops::RangeInclusive<u64>) {
    let text: String =
        sequences.map(|sequence| serde_json::to_string(&line(sequence, "")).expect("JSON") + "\n").collect();
    let name = name.map_or_else(|| FILE.to_owned(), |first| format!("security-{first:020}.log"));
    fs::write(directory.join(name), text).expect("written");
}

#[test]
fn the_tail_follows_the_archive_rotation_and_gaps() {
    let root = tempfile::tempdir().expect("directory");
    let (directory, archive) = (root.path(), root.path().join("volume/node-1"));
    write_file(directory, Some(4), 4..=5);
    write_file(directory, None, 9..=10);
    assert!(Tail::new(directory, Some(&archive)).read(2).is_err(), "an unmounted archive is waited for");
    fs::create_dir_all(&archive).expect("created");
    write_file(&archive, Some(1), 1..=3);
    let mut tail = Tail::new(directory, Some(&archive));
    let read = [2, 3, 4, 5, 6, 10].map(|wanted| tail.read(wanted).expect("found").sequence);
    assert_eq!(read, [2, 3, 4, 5, 9, 10]);
    fs::rename(directory.join(FILE), directory.join(format!("security-{:020}.log", 9))).expect("rotated");
    write_file(directory, None, 11..=11);
    assert_eq!(tail.read(11).expect("found").sequence, 11);
}

#[test]
fn the_cursor_passes_only_records_that_the_connection_has_outlived() {
    let directory = tempfile::tempdir().expect("directory");
    let sender = Sender {
        directory: directory.path().to_owned(),
        archive: None,
        settings: SiemSection::default(),
        encoder: Encoder::new(1, SiemFormat::Json),
        progress: Arc::default(),
    };
    let (siem, start) = (Siem(Some(Arc::clone(&sender.progress))), Instant::now());
    let mut checkpoints = VecDeque::from([(start, 25_000), (start + CHECKPOINT_INTERVAL, 26_000)]);
    sender.confirm(&mut checkpoints, start + CONFIRM_AFTER / 2).expect("confirmed");
    assert_eq!((read_cursor(directory.path(), 26_000), siem.needed_from()), (0, Some(1)));
    sender.confirm(&mut checkpoints, start + CONFIRM_AFTER).expect("confirmed");
    assert_eq!((read_cursor(directory.path(), 26_000), siem.needed_from()), (25_000, Some(15_001)));
    assert_eq!(read_cursor(directory.path(), 100), 0, "the cursor of a longer log is ignored");
    assert_eq!(siem.warning(), None);
    siem.advance(ALARM_BACKLOG);
    assert!(siem.warning().is_some_and(|reason| reason.starts_with("100000 records wait")));
}

#[test]
fn incomplete_settings_name_the_key() {
    let wrong = |address: &str, ca: &str, key: &str| {
        let siem =
            SiemSection { address: address.into(), ca: ca.into(), key: key.into(), ..Default::default() };
        siem.check().err().map(|error| error.key)
    };
    assert_eq!(wrong("[::1]:6514", "ca.pem", ""), None);
    assert_eq!(wrong("siem.example.org", "ca.pem", "").as_deref(), Some("address"));
    assert_eq!(wrong("tls://siem.example.org:6514", "ca.pem", "").as_deref(), Some("address"));
    assert_eq!(wrong("siem.example.org:6514", "", "").as_deref(), Some("ca"));
    assert_eq!(wrong("siem.example.org:6514", "ca.pem", "node.key").as_deref(), Some("certificate"));
}
