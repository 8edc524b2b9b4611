//! Tests of the client. Those that use `empty_place` also run against a real server in `make test-extended`.

use okno_bucket::{
    Bucket, BucketError, BucketSection, Condition, PART_BYTES,
    cold::{ColdFile, ColdStore},
    stand_in::{Fault, StandIn, empty_place},
};
use sha2::{Digest as _, Sha256};
use std::{
    io::{Read as _, Write as _},
    path::Path,
    time::Duration,
};
use uuid::Uuid;

fn open(section: &BucketSection) -> Bucket {
    Bucket::new(section).expect("valid settings")
}

fn content(size: usize) -> Vec<u8> {
    let mut bytes = (0..251).collect::<Vec<u8>>().repeat(size / 251 + 1);
    bytes.truncate(size);
    bytes
}

#[test]
fn objects_of_any_size_come_back_and_appear_only_when_finished() {
    let (section, server) = empty_place();
    let bucket = open(&section);
    bucket.probe().expect("a sound server");
    for size in [0, 1, PART_BYTES, PART_BYTES + 1] {
        let (key, bytes) = (format!("sizes/{size}"), content(size));
        let mut upload = bucket.upload(&key);
        upload.write_all(&bytes).expect("written");
        assert_eq!(bucket.stat(&key), Ok(None));
        upload.finish().expect("finished");
        let (mut download, mut read) = (bucket.download(&key).expect("opened"), Vec::new());
        download.read_to_end(&mut read).expect("read");
        assert!(read == bytes && download.size() == size as u64, "{size}");
    }
    let mut abandoned = bucket.upload("abandoned");
    abandoned.write_all(&content(PART_BYTES + 1)).expect("written");
    drop(abandoned);
    assert_eq!(bucket.download("abandoned").err(), Some(BucketError::NotFound));
    assert_eq!(server.as_ref().map_or(0, |server| server.unfinished_uploads()), 0);

    let key = format!("sizes/{}", PART_BYTES + 1);
    let mut download = bucket.download(&key).expect("opened");
    bucket.put(&key, vec![7; PART_BYTES + 1], Condition::Always).expect("replaced");
    let mixed = download.read_to_end(&mut Vec::new()).expect_err("two versions are never mixed");
    assert_eq!(BucketError::within(&mixed), Some(&BucketError::Conflict));
}

#[test]
fn listings_are_complete_ordered_and_relative_to_the_prefix() {
    let (section, _server) = empty_place();
    let bucket = open(&section);
    let keys: Vec<String> =
        (0..120).map(|n| format!("a/{n:03}")).chain(["ab/c/d".into(), "top".into()]).collect();
    for key in &keys {
        bucket.put(key, "x", Condition::Absent).expect("written");
    }
    let list = |prefix, after, shallow| {
        let found = bucket.list(prefix, after, shallow).expect("listed");
        (found.objects.into_iter().map(|object| object.key).collect::<Vec<_>>(), found.folders)
    };
    assert_eq!(list("", None, false), (keys.clone(), vec![]));
    assert_eq!(list("", None, true), (vec!["top".into()], vec!["a".into(), "ab".into()]));
    assert_eq!(list("a/", Some("a/11"), true).0, keys[110..120]);
    assert_eq!(list("a/", Some("a/110"), false).0, keys[111..120]);
    assert_eq!(list("a/05", None, false).0, keys[50..60]);
    bucket.delete(&keys).and_then(|()| bucket.delete(&["never"])).expect("deleted");
    assert!(list("", None, false).0.is_empty());
}

#[test]
fn every_fault_is_reported_with_its_cause() {
    let server = StandIn::start();
    let bucket = server.bucket("p");
    for (fault, cause) in [
        (Fault::Down, "is unreachable"),
        (Fault::LosesAnswers, "is unreachable"),
        (Fault::Full, "is full (HTTP 403 QuotaExceeded)"),
        (Fault::ReadOnly, "denies access"),
        (Fault::IgnoresConditions, "ignores conditional writes"),
        (Fault::WrongBytes, "returns wrong bytes"),
    ] {
        server.set_fault(fault);
        let error = bucket.check().expect_err("a faulty server").to_string();
        assert!(error.contains(cause), "{fault:?}: {error}");
    }
    server.set_fault(Fault::RacyConditions);
    assert_eq!(bucket.check(), Ok(()), "only a race shows this fault");
    assert_eq!(bucket.probe(), Err(BucketError::IgnoresConditions("several concurrent writers succeeded")));
    server.set_fault(Fault::Slow);
    let timeout = Duration::from_secs(1);
    assert_eq!(
        open(&BucketSection { timeout, ..server.section("p") }).check(),
        Err(BucketError::Slow(timeout))
    );
    server.set_fault(Fault::None);
    assert_eq!(bucket.probe(), Ok(()));
    let url = server.section("p").url.replace("/okno/", "/misspelt/");
    assert_eq!(open(&BucketSection { url, ..server.section("p") }).check(), Err(BucketError::NoBucket));
}

#[test]
fn credentials_come_only_from_the_file() {
    let server = StandIn::start();
    let without = BucketSection { credentials_file: "".into(), ..server.section("p") };
    assert!(
        matches!(Bucket::new(&without), Err(BucketError::Settings(text)) if text.starts_with("credentials_file"))
    );
    let (bucket, file) = (server.bucket("p"), server.credentials_file());
    let good = std::fs::read(&file).expect("read");
    std::fs::remove_file(&file).expect("removed");
    assert!(
        matches!(bucket.stat("a"), Err(BucketError::Settings(text)) if text.starts_with("credentials_file"))
    );
    assert_eq!(server.traffic("HEAD", ""), (0, 0), "nothing is sent without the file");
    std::fs::write(&file, "other:hidden").expect("written");
    let denied = bucket.get("a").expect_err("an unknown key").to_string();
    assert!(denied.contains("InvalidAccessKeyId") && !denied.contains("hidden"), "{denied}");
    std::fs::write(&file, good).expect("written");
    assert_eq!(bucket.stat("a"), Ok(None), "the replaced key works without a restart");
}

/// `object_store` looks for credentials itself only if the builder has none, and only with an HTTP client. This test
/// pins the construction that rules both out, without contacting anything.
#[test]
fn the_library_has_no_way_to_other_credentials() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let lock = std::fs::read_to_string(root.join("../../Cargo.lock")).expect("read");
    let package =
        lock.split("[[package]]").find(|entry| entry.contains("name = \"object_store\"")).expect("locked");
    assert!(!package.contains("reqwest"), "the library must have no HTTP client of its own");
    let mut code = String::new();
    for entry in std::fs::read_dir(root.join("src")).expect("listed") {
        let path = entry.expect("listed").path();
        if path.is_file() && !path.ends_with("stand_in.rs") {
            let text = std::fs::read_to_string(path).expect("read");
            code.extend(text.lines().map(str::trim).filter(|line| !line.starts_with("//")));
        }
    }
    assert_eq!(code.matches("AmazonS3Builder::").count(), 1);
    assert!(code.contains("AmazonS3Builder::new().with_credentials(Arc::new(CredentialsFile("));
    assert!(!code.contains("from_env") && !code.contains("env::") && !code.contains("parse_url"));
}

fn cold_file(bytes: &[u8]) -> ColdFile {
    ColdFile::new(Sha256::digest(bytes).into(), bytes.len() as u64, Uuid::from_u128(1)).expect("random")
}

#[test]
fn cold_files_are_encrypted_found_and_deleted() {
    let (section, _server) = empty_place();
    let store = ColdStore(open(&section));
    let contents: Vec<Vec<u8>> = (0..110).map(|n| content(n * 1_500)).collect();
    let files: Vec<ColdFile> = contents.iter().map(|bytes| cold_file(bytes)).collect();
    for (file, bytes) in files.iter().zip(&contents).skip(2) {
        store.store(file, &bytes[..]).expect("stored");
    }
    let mut absent = store.absent(&files).expect("listed");
    absent.sort_by_key(|id| *id != files[0].id);
    assert_eq!(absent, [files[0].id, files[1].id]);
    let mut read = Vec::new();
    store.open(&files[109]).expect("opened").read_to_end(&mut read).expect("read");
    assert!(read == contents[109]);

    let (mut found, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(after) = cursor {
        let page;
        (page, cursor) = store.page(&after).expect("listed");
        found.extend(page);
    }
    assert_eq!(found.len(), 108);
    for object in store.0.list("", None, false).expect("listed").objects.iter().take(3) {
        let (stored, ..) = store.0.get(&object.key).expect("read").expect("there");
        assert!(!stored.windows(16).any(|seen| seen == &contents[1][..16]), "{} is plain", object.key);
    }
    // An upload that is repeated after an interruption has another name and key, and replaces nothing.
    let again = cold_file(&contents[5]);
    store.store(&again, &contents[5][..]).expect("stored");
    assert_eq!((store.verify(&files[5]), again.key == files[5].key), (Ok(()), false));
    let both = store.objects_of(&again.id).expect("listed");
    assert_eq!(both.len(), 2);
    store.delete(&both).expect("deleted");
    assert_eq!((store.verify(&again), store.verify(&files[6])), (Err(BucketError::NotFound), Ok(())));
}

#[test]
fn a_cold_file_counts_as_stored_only_if_it_reads_back() {
    let (server, bytes) = (StandIn::start(), content(100_000));
    let (store, file) = (ColdStore(server.bucket("p")), cold_file(&bytes));
    for (fault, cause) in
        [(Fault::Full, "is full"), (Fault::LosesAnswers, "unreachable"), (Fault::WrongBytes, "wrong bytes")]
    {
        server.set_fault(fault);
        let error = store.store(&file, &bytes[..]).expect_err("a faulty server");
        assert!(
            BucketError::within(&error).is_some_and(|error| error.to_string().contains(cause)),
            "{error}"
        );
    }
    server.set_fault(Fault::None);
    store.store(&file, &bytes[..]).expect("it completes later");
    let cut = store.store(&cold_file(&bytes), &bytes[1..]).expect_err("the replica is cut");
    assert_eq!((BucketError::within(&cut), server.objects("p/files").len()), (None, 1));
}

#[test]
fn only_one_running_cluster_owns_the_cold_files() {
    let (section, _server) = empty_place();
    let (store, hour) = (ColdStore(open(&section)), Duration::from_secs(3_600));
    let [live, restored] = [1, 2].map(Uuid::from_u128);
    assert_eq!((store.claim(live, hour), store.claim(live, hour)), (Ok(()), Ok(())));
    assert!(
        matches!(store.claim(restored, hour), Err(BucketError::Held(text)) if text.contains(&live.to_string()))
    );
    assert_eq!(store.claim(restored, Duration::ZERO), Ok(()), "the claim has expired");
    assert!(matches!(store.claim(live, hour), Err(BucketError::Held(_))));
}
