//! A small S3 server on loopback for tests and drills. It holds one bucket in memory and can be made to misbehave.
//! It checks the access key's id, but not the signature.

use crate::{Bucket, BucketSection, now_ms};
use bytes::Bytes;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};
use uuid::Uuid;

const BUCKET: &str = "okno";
const KEY_ID: &str = "stand-in";
/// The number of keys per page. It is small, so that tests cover paging.
const PAGE: usize = 100;

/// The ways in which the server misbehaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fault {
    #[default]
    None,
    /// The server closes every connection without an answer.
    Down,
    /// The server holds every request unanswered while the fault lasts.
    Slow,
    /// The server refuses all writes for lack of space.
    Full,
    /// The server denies all writes and deletions.
    ReadOnly,
    IgnoresConditions,
    /// The server checks a write's condition some time before it writes, so concurrent writers all succeed.
    RacyConditions,
    /// The server flips one bit in every object that it returns.
    WrongBytes,
    /// The server stores a write, and closes the connection instead of answering.
    LosesAnswers,
    /// The server answers every other request for a key with `503 SlowDown`.
    Throttles,
    /// The server gives each write a version id.
    KeepsVersions,
}

struct Stored {
    bytes: Bytes,
    tag: String,
    modified_ms: i64,
}

#[derive(Default)]
struct State {
    fault: Fault,
    stopped: bool,
    objects: BTreeMap<String, Stored>,
    /// The parts of unfinished multipart uploads, by upload id and part number.
    uploads: BTreeMap<String, BTreeMap<u32, Bytes>>,
    /// The number of requests and of written bytes, by method and key.
    traffic: BTreeMap<(String, String), (u64, u64)>,
}

pub struct StandIn {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
    folder: tempfile::TempDir,
}

impl StandIn {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port on loopback");
        let (address, state) = (listener.local_addr().expect("an address"), Arc::<Mutex<State>>::default());
        let shared = state.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten().take_while(|_| !shared.lock().stopped) {
                let state = shared.clone();
                std::thread::spawn(move || drop(serve(&stream, &state)));
            }
        });
        let server = Self { address, state, folder: tempfile::tempdir().expect("a temporary folder") };
        std::fs::write(server.credentials_file(), format!("{KEY_ID}:secret\n")).expect("a writable folder");
        server
    }

    pub fn credentials_file(&self) -> PathBuf {
        self.folder.path().join("credentials")
    }

    /// Returns the settings for the objects under `prefix`.
    pub fn section(&self, prefix: &str) -> BucketSection {
        let url = format!("http://{}/{BUCKET}/{prefix}", self.address);
        BucketSection { url, credentials_file: self.credentials_file(), ..BucketSection::default() }
    }

    pub fn bucket(&self, prefix: &str) -> Bucket {
        Bucket::new(&self.section(prefix)).expect("valid settings")
    }

    pub fn set_fault(&self, fault: Fault) {
        self.state.lock().fault = fault;
    }

    /// Returns the objects whose keys begin with `prefix`, whatever the fault is.
    pub fn objects(&self, prefix: &str) -> BTreeMap<String, Bytes> {
        let state = self.state.lock();
        let found = state.objects.iter().filter(|(key, _)| key.starts_with(prefix));
        found.map(|(key, stored)| (key.clone(), stored.bytes.clone())).collect()
    }

    /// Loses the objects whose keys begin with `prefix`.
    pub fn lose(&self, prefix: &str) {
        self.state.lock().objects.retain(|key, _| !key.starts_with(prefix));
    }

    pub fn unfinished_uploads(&self) -> usize {
        self.state.lock().uploads.len()
    }

    /// Returns the number of requests with this method for keys that begin with `prefix`, and the bytes they sent.
    pub fn traffic(&self, method: &str, prefix: &str) -> (u64, u64) {
        let state = self.state.lock();
        let matching =
            state.traffic.iter().filter(|((verb, key), _)| verb == method && key.starts_with(prefix));
        matching.fold((0, 0), |sum, (_, one)| (sum.0 + one.0, sum.1 + one.1))
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.state.lock().stopped = true;
        // One more connection wakes the listener's thread.
        drop(TcpStream::connect(self.address));
    }
}

/// Returns the settings of an empty place for a test that needs no faults, and the stand-in if one serves it.
/// `scripts/with-seaweedfs.sh` names a real server in `TEST_BUCKET_URL` and `TEST_BUCKET_CREDENTIALS`.
pub fn empty_place() -> (BucketSection, Option<StandIn>) {
    let prefix = Uuid::new_v4().to_string();
    match (std::env::var("TEST_BUCKET_URL"), std::env::var_os("TEST_BUCKET_CREDENTIALS")) {
        (Ok(url), Some(file)) => {
            let (url, credentials_file) = (format!("{url}/{prefix}"), file.into());
            (BucketSection { url, credentials_file, ..BucketSection::default() }, None)
        }
        _ => {
            let server = StandIn::start();
            (server.section(&prefix), Some(server))
        }
    }
}

struct Request {
    method: String,
    bucket: String,
    key: String,
    query: BTreeMap<String, String>,
    headers: BTreeMap<String, String>,
    body: Bytes,
}

/// A status, header lines and a body.
type Response = (u16, String, Bytes);

fn serve(mut stream: &TcpStream, state: &Mutex<State>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream);
    while let Some(request) = read_request(&mut reader)? {
        let current =
            || Some(state.lock()).filter(|state| !state.stopped).map_or(Fault::Down, |state| state.fault);
        let fault = current();
        while current() == Fault::Slow && fault == Fault::Slow {
            std::thread::sleep(Duration::from_millis(20));
        }
        if matches!(fault, Fault::Down | Fault::Slow) {
            break;
        }
        let (status, headers, body) = respond(&request, fault, state);
        if fault == Fault::LosesAnswers && request.method == "PUT" {
            break;
        }
        let head = format!("HTTP/1.1 {status} S3\r\n{headers}content-length: {}\r\n\r\n", body.len());
        stream.write_all(&[head.as_bytes(), if request.method == "HEAD" { &[] } else { &body }].concat())?;
    }
    Ok(())
}

fn read_request(reader: &mut BufReader<&TcpStream>) -> io::Result<Option<Request>> {
    let mut lines = reader.by_ref().lines();
    let Some(first) = lines.next().transpose()? else { return Ok(None) };
    let mut headers = BTreeMap::new();
    while let Some((name, value)) = lines.next().transpose()?.as_deref().and_then(|line| line.split_once(':'))
    {
        headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
    }
    let mut body = vec![0; headers.get("content-length").and_then(|text| text.parse().ok()).unwrap_or(0)];
    reader.read_exact(&mut body)?;
    let mut words = first.split(' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let path = path.trim_start_matches('/');
    let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
    let query = serde_urlencoded::from_str(query).map_err(io::Error::other)?;
    Ok(Some(Request {
        method: method.into(),
        bucket: bucket.into(),
        key: key.into(),
        query,
        headers,
        body: body.into(),
    }))
}

fn error(status: u16, code: &str) -> Response {
    (status, String::new(), format!("<Error><Code>{code}</Code></Error>").into())
}

fn xml(text: String) -> Response {
    (200, String::new(), text.into())
}

fn holds(request: &Request, state: &State) -> bool {
    let found = state.objects.get(&request.key);
    !(request.headers.contains_key("if-none-match") && found.is_some())
        && request.headers.get("if-match").is_none_or(|tag| found.is_some_and(|stored| stored.tag == *tag))
}

fn respond(request: &Request, fault: Fault, state: &Mutex<State>) -> Response {
    let Request { method, key, query, body, .. } = request;
    let held_earlier = fault == Fault::RacyConditions && holds(request, &state.lock());
    if held_earlier && method == "PUT" {
        std::thread::sleep(Duration::from_millis(200));
    }
    let mut state = state.lock();
    let counted = state.traffic.entry((method.clone(), key.clone())).or_default();
    *counted = (counted.0 + 1, counted.1 + body.len() as u64);
    if fault == Fault::Throttles && counted.0 % 2 == 1 {
        return error(503, "SlowDown");
    }
    if !request.headers.get("authorization").is_some_and(|value| value.contains(&format!("={KEY_ID}/"))) {
        return error(403, "InvalidAccessKeyId");
    }
    let store = |state: &mut State, bytes| {
        let tag = format!("\"{}\"", Uuid::new_v4().simple());
        state.objects.insert(key.clone(), Stored { bytes, tag: tag.clone(), modified_ms: now_ms() });
        tag
    };
    match (method.as_str(), query.get("uploadId")) {
        _ if request.bucket != BUCKET => error(404, "NoSuchBucket"),
        ("PUT" | "POST" | "DELETE", _) if fault == Fault::ReadOnly => error(403, "AccessDenied"),
        ("PUT" | "POST", _) if fault == Fault::Full => error(403, "QuotaExceeded"),
        _ if !(holds(request, &state) || held_earlier || fault == Fault::IgnoresConditions) => {
            error(412, "PreconditionFailed")
        }
        ("GET", _) if key.is_empty() => list(query, &state),
        ("GET" | "HEAD", _) => match state.objects.get(key) {
            Some(stored) => read(stored, request.headers.get("range"), fault),
            None => error(404, "NoSuchKey"),
        },
        ("PUT", None) => {
            let version = if fault == Fault::KeepsVersions { "3HL4kqtJ" } else { "null" };
            (
                200,
                format!("etag: {}\r\nx-amz-version-id: {version}\r\n", store(&mut state, body.clone())),
                Bytes::new(),
            )
        }
        ("PUT", Some(id)) => {
            let number = query.get("partNumber").and_then(|text| text.parse().ok()).unwrap_or(0);
            state.uploads.entry(id.clone()).or_default().insert(number, body.clone());
            (200, format!("etag: \"{number}\"\r\n"), Bytes::new())
        }
        ("POST", None) => xml(format!("<Result><UploadId>{}</UploadId></Result>", Uuid::new_v4())),
        ("POST", Some(id)) => {
            let parts: Vec<Bytes> = state.uploads.remove(id).unwrap_or_default().into_values().collect();
            xml(format!("<Result><ETag>{}</ETag></Result>", store(&mut state, parts.concat().into())))
        }
        ("DELETE", id) => {
            match id {
                Some(id) => drop(state.uploads.remove(id)),
                None => drop(state.objects.remove(key)),
            }
            (204, String::new(), Bytes::new())
        }
        _ => error(501, "NotImplemented"),
    }
}

fn time(ms: i64) -> jiff::Timestamp {
    jiff::Timestamp::from_millisecond(ms).expect("the current time is in range")
}

fn read(stored: &Stored, range: Option<&String>, fault: Fault) -> Response {
    let modified = time(stored.modified_ms).strftime("%a, %d %b %Y %H:%M:%S GMT");
    let (mut headers, size) =
        (format!("etag: {}\r\nlast-modified: {modified}\r\n", stored.tag), stored.bytes.len());
    let range = range.and_then(|text| {
        let (first, last) = text.strip_prefix("bytes=")?.split_once('-')?;
        Some(first.parse().ok()?..size.min(last.parse::<usize>().ok()? + 1))
    });
    let (status, mut body) = match range {
        Some(range) if range.is_empty() => return error(416, "InvalidRange"),
        Some(range) => {
            headers += &format!("content-range: bytes {}-{}/{size}\r\n", range.start, range.end - 1);
            (206, stored.bytes[range].to_vec())
        }
        None => (200, stored.bytes.to_vec()),
    };
    if let Some(last) = body.last_mut().filter(|_| fault == Fault::WrongBytes) {
        *last ^= 1;
    }
    (status, headers, body.into())
}

fn list(query: &BTreeMap<String, String>, state: &State) -> Response {
    let prefix = query.get("prefix").map_or("", String::as_str);
    let after = query.get("continuation-token").or(query.get("start-after")).map_or("", String::as_str);
    let names = state.objects.keys().filter_map(|key| {
        let slash = key.strip_prefix(prefix)?.find('/').filter(|_| query.contains_key("delimiter"));
        Some(slash.map_or(&key[..], |at| &key[..=prefix.len() + at])).filter(|name| *name > after)
    });
    let page: Vec<&str> = names.collect::<BTreeSet<_>>().into_iter().take(PAGE).collect();
    let entry = |name: &&str| match state.objects.get(*name) {
        Some(stored) => format!(
            "<Contents><Key>{name}</Key><Size>{}</Size><LastModified>{}</LastModified></Contents>",
            stored.bytes.len(),
            time(stored.modified_ms)
        ),
        None => format!("<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"),
    };
    let (objects, folders): (Vec<&str>, Vec<&str>) = page.iter().partition(|name| !name.ends_with('/'));
    let entries: String = objects.iter().chain(&folders).map(entry).collect();
    let next =
        page.get(PAGE - 1).map(|last| format!("<NextContinuationToken>{last}</NextContinuationToken>"));
    xml(format!("<ListBucketResult>{entries}{}</ListBucketResult>", next.unwrap_or_default()))
}
