//! A release's behaviour: the calls and posts of scripted journeys, with their outcomes.
//!
//! [`record`] turns the lines of a [`script`] into requests, as the release's own contract and pages offer them.
//! [`replay`] sends those requests to today's node. Both use one [`player`], which reduces what happens to [`facts`].
//! [`corrections`] lists the differences that are intended, and [`coverage`] checks that no method or post is left out.
//! [`variations`] plays the same scripts on today's node while something else happens.

pub mod corrections;
pub mod coverage;
mod facts;
mod player;
mod pressing;
pub mod record;
pub mod replay;
mod script;
mod signer;
mod stage;
mod start;
pub mod variations;

use facts::Facts;
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use okno_e2e::released::RecordedCall;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{BufRead, BufReader, Write},
    path::{Path, PathBuf},
};

/// A Tuesday, 10:00 in the office. A recording and its replay both end within this hour.
pub const RECORDED_AT: &str = "2026-12-15T03:00:00Z";
/// A recording has ended by then, so none of its request ids comes from the future.
const REPLAYED_AT: &str = "2026-12-15T03:10:00Z";
/// The end of the name of a recording's folder.
const SUFFIX: &str = "-journeys";

/// A request of a browser.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PageRequest {
    /// The person or device whose browser it is.
    pub role: String,
    /// The path with its query.
    pub target: String,
    /// The media type and the content of a POST.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<(String, String)>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sent {
    Call(RecordedCall),
    Page(PageRequest),
}

/// A request with its outcome, which is a line of `steps.jsonl.gz`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Step {
    pub journey: String,
    pub sent: Sent,
    /// The status, and the reply or the details of the refusal.
    pub response: Facts,
    /// The facts of the journey's cases that this step changed. An empty value removes a fact.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub stored: Facts,
    /// The values that the node chose at random, such as the id of a reception's case, by the place where they appeared.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub chosen: Facts,
    /// The pattern of a random value within a text of the response, such as the code in a text message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pick: Option<String>,
}

/// The contents of `record.json`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Record {
    /// The id of the cluster that wrote `data.tar.gz`.
    pub cluster: String,
    /// The routes to which the release's pages could post.
    pub posts: BTreeSet<String>,
}

impl Record {
    fn of(release: &str) -> Self {
        serde_json::from_str(&read(&recording(release).join("record.json"))).expect("a record")
    }
}

impl Sent {
    /// Returns true for a post, and for a call that has a request id.
    fn is_change(&self) -> bool {
        match self {
            Self::Call(call) => call.request.get("meta").is_some(),
            Self::Page(page) => page.body.is_some(),
        }
    }
}

impl std::fmt::Display for Sent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Call(call) => write!(f, "{} {}", call.who, call.method),
            Self::Page(page) => {
                let method = if page.body.is_some() { "POST" } else { "GET" };
                let path = page.target.split('?').next().unwrap_or_default();
                write!(f, "{} {method} {}", page.role, facts::ID.replace_all(path, "ID"))
            }
        }
    }
}

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data")
}

fn recording(release: &str) -> PathBuf {
    data().join("released").join(format!("{release}{SUFFIX}"))
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the files below a folder that have this extension, in the order of their paths.
fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = walkdir::WalkDir::new(folder).sort_by_file_name().into_iter();
    let paths = entries.map(|entry| entry.expect("a readable folder").into_path());
    paths.filter(|path| path.extension().is_some_and(|own| own == extension)).collect()
}

/// Returns the names of the releases whose journeys are recorded.
fn releases() -> BTreeSet<String> {
    let entries = fs::read_dir(data().join("released")).expect("the folder of the recordings");
    let names = entries.map(|entry| entry.expect("listed").file_name().to_string_lossy().into_owned());
    let releases = BTreeSet::from_iter(names.filter_map(|name| name.strip_suffix(SUFFIX).map(str::to_owned)));
    assert!(!releases.is_empty(), "no release's journeys are recorded");
    releases
}

fn read_steps(release: &str) -> Vec<Step> {
    let file = File::open(recording(release).join("steps.jsonl.gz")).expect("a recording of this release");
    let lines = BufReader::new(GzDecoder::new(file)).lines();
    lines.map(|line| serde_json::from_str(&line.expect("a line")).expect("a step")).collect()
}

fn write_steps(folder: &Path, steps: &[Step]) {
    let file = File::create(folder.join("steps.jsonl.gz")).expect("the folder is writable");
    let mut packed = GzEncoder::new(file, Compression::best());
    for step in steps {
        writeln!(packed, "{}", serde_json::to_string(step).expect("JSON")).expect("the folder is writable");
    }
    packed.finish().expect("the folder is writable");
}

/// Tells whether a text fits a pattern in which `*` stands for anything.
fn fits(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == text };
    let Some(text) = text.strip_prefix(start) else { return false };
    (0..=text.len()).any(|at| text.get(at..).is_some_and(|end| fits(rest, end)))
}
