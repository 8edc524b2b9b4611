//! Verification accepts a history as it was exported, and nothing else.

use crate::region::{CASE, NODE, Region, anchors, authority, issue, now};
use okno_pki::Usage;
use okno_proof::{Base64, Checkpoint, Entry, Hash, History, Time};

fn refusal(region: &Region, history: &History) -> String {
    history.verify(&region.anchors()).expect_err("it was changed").to_string()
}

#[test]
fn an_exported_history_verifies_with_the_authority_or_with_the_node_certificate() {
    let region = Region::new();
    let history = History::from_json(&region.history().to_json().unwrap()).unwrap();
    for anchors in [region.anchors(), anchors(&region.certificate)] {
        let verified = history.verify(&anchors).unwrap();
        assert_eq!((verified.subject.entity.as_str(), verified.subject.last), (CASE, 21));
        assert_eq!(verified.checkpoints.iter().map(|one| one.number).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!(Vec::from_iter(verified.signers), [NODE]);
    }
}

type Edit = fn(&mut Vec<Entry>);

/// Edits that the checkpoints expose, each with a part of the message.
const EDITS: &[(Edit, &str)] = &[
    (|entries| entries[1].row.principal = "operator/boris".into(), "row 6: its author"),
    (|entries| entries[1].row.workstation = "w2".into(), "row 6: its author"),
    (|entries| entries[1].row.time.0 -= 1, "row 6: its author, time"),
    (|entries| entries[1].row.recorded.0 += 1, "row 6: its author, time"),
    (|entries| entries[1].row.entity = "case/1".into(), "row 6: its author"),
    (|entries| entries[1].stored = Some(Base64(b"other".to_vec())), "row 6: its events differ"),
    (
        |entries| {
            entries[1].stored = Some(Base64(b"other".to_vec()));
            entries[1].row.events_sha256 = Hash::of(b"other");
        },
        "differs from checkpoint 1",
    ),
    (|entries| drop(entries.remove(0)), "row 3 before it is missing"),
    (|entries| drop(entries.remove(3)), "row 12 before it is missing"),
    (
        |entries| {
            entries.remove(3);
            entries[3].row.previous = Some(9);
        },
        "differs from checkpoint 3",
    ),
    (|entries| drop(entries.pop()), "must end with row 21"),
    (|entries| entries.clear(), "must end with row 21"),
    (|entries| entries.swap(0, 1), "row 3 before it is missing"),
    (|entries| entries.insert(1, entries[0].clone()), "repeated"),
];

#[test]
fn a_changed_or_dropped_row_fails_even_if_the_node_signs_the_export_again() {
    let region = Region::new();
    for (edit, expected) in EDITS {
        let mut history = region.history();
        edit(&mut history.entries);
        let signed_again = region.page(history.entries.clone(), &region.key);
        for history in [history, signed_again] {
            let text = refusal(&region, &history);
            assert!(text.contains(expected), "{expected}: {text}");
        }
    }
    let foreign = region.page(vec![region.entry(1)], &region.key);
    assert!(refusal(&region, &foreign).contains("another entity"));
}

#[test]
fn descriptions_statements_and_checkpoints_cannot_be_changed_or_dropped() {
    let region = Region::new();
    type Change = fn(&mut History);
    let changes: [(Change, &str); 10] = [
        (|history| history.entries[5].events[0].text = "Отказ".into(), "descriptions"),
        (|history| history.entries[0].events.clear(), "descriptions"),
        (|history| history.entries[0].stored = None, "descriptions"),
        (|history| history.statements.truncate(1), "descriptions"),
        (|history| history.statements.reverse(), "descriptions"),
        (|history| history.statements.clear(), "statement is missing"),
        (
            |history| history.statements[0].text = history.statements[0].text.replace(": 21", ": 18"),
            "not match",
        ),
        (|history| history.checkpoints.truncate(2), "row 15: no checkpoint"),
        (|history| history.checkpoints.swap(0, 1), "does not follow"),
        (|history| history.checkpoints[0] = history.statements[0].clone(), "expected okno-checkpoint-1"),
    ];
    for (change, expected) in changes {
        let mut history = region.history();
        change(&mut history);
        let text = refusal(&region, &history);
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[test]
fn erased_events_leave_author_and_time_provable() {
    let region = Region::new();
    let entries = region.history().entries.into_iter().map(|entry| Entry { stored: None, ..entry });
    let mut history = region.page(entries.collect(), &region.key);
    history.verify(&region.anchors()).unwrap();
    history.entries[0].row.principal = "operator/boris".into();
    assert!(refusal(&region, &history).contains("row 3: its author"));
}

#[test]
fn only_a_node_of_the_given_authority_is_believed() {
    let region = Region::new();
    for (authority, usage, uri, expected) in [
        (&authority(), Usage::Server, NODE, "no given certificate vouches"),
        (&region.authority, Usage::Client, "okno://region/admin/root", "no given certificate vouches"),
        (&region.authority, Usage::Server, "okno://region/office/peer", "not that of a node"),
    ] {
        let history = region.page(region.history().entries, &issue(authority, usage, uri).0);
        let text = refusal(&region, &history);
        assert!(text.contains(expected), "{uri}: {text}");
    }
}

#[test]
fn a_certificate_must_be_valid_at_the_time_of_signing() {
    let region = Region::new();
    let checkpoint: Checkpoint = region.checkpoints[0].read().unwrap();
    let late = Checkpoint { signed_at: Time(now().0 + 2 * 86_400_000), ..checkpoint.clone() };
    assert!(region.key.sign(&late).unwrap_err().to_string().contains("ended on"));
    let mut history = region.history();
    let text = &mut history.checkpoints[0].text;
    *text = text.replace(&checkpoint.signed_at.to_string(), &late.signed_at.to_string());
    assert!(refusal(&region, &history).contains("not valid at the time of signing"));
}

#[test]
fn a_file_with_anything_unsigned_in_it_is_refused() {
    let json = Region::new().history().to_json().unwrap();
    for (from, to) in [
        ("\"principal\":", "\"note\": \"approved\", \"principal\":"),
        ("\"entries\":", "\"note\": \"approved\", \"entries\":"),
        (".003Z", ".0031Z"),
        ("okno-history-1", "okno-history-2"),
    ] {
        assert!(json.contains(from), "{from}");
        assert!(History::from_json(&json.replacen(from, to, 1)).is_err(), "{to}");
    }
    assert!(History::from_json(&json[..json.len() / 2]).is_err());
}
