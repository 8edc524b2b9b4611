//! Checks that each release's recording has every method and post that changes a case.
//!
//! The methods come from the release's contract, and the posts from its own router. Each of them must succeed in the
//! recording, unless `tests/e2e/data/journeys/unrecorded.toml` says why it need not.

use super::{Record, Sent, Step, facts, files, fits, read};
use okno_e2e::{PATIENCE, cluster::Cluster, http, released::contracts};
use regex_lite::Regex;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    path::Path,
};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Unrecorded {
    /// Patterns of the methods and posts that change no case.
    change_no_case: Vec<String>,
    /// The methods and posts that cannot succeed in a journey, with the reason. Their refusal must be recorded.
    only_refused: BTreeMap<String, String>,
}

/// Returns the routes to which a release's node takes a POST. A router cannot list its routes, so the node is asked
/// which methods it allows for each path that its sources spell out.
pub async fn posts_of(cluster: &Cluster, sources: &Path) -> BTreeSet<String> {
    let declared =
        Regex::new(r#"(?:\.route\(\s*|const \w+: &str = |\n +)"(/[\w/{}.*-]+)""#).expect("a pattern");
    let mut paths = BTreeSet::new();
    for file in files(&sources.join("node/web/src"), "rs") {
        let text = read(&file);
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        paths.extend(declared.captures_iter(code).map(|found| found[1].to_owned()));
    }
    let origin: url::Url = cluster.entry(1).pages.parse().expect("the node serves pages");
    let address =
        SocketAddr::new(cluster.entry(1).health.ip(), origin.port().expect("the pages have a port"));
    let mut posts = BTreeSet::new();
    for (n, path) in paths.into_iter().enumerate() {
        let request = ::http::Request::options(path.replace(['{', '}', '*'], "_"))
            .header("host", origin.authority())
            .header("origin", origin.origin().ascii_serialization())
            .header("x-forwarded-for", format!("192.0.2.{}", n % 250));
        let response = http::send(address, request, "", PATIENCE).await.expect("the node answers");
        let allowed = response.headers().get("allow").and_then(|allowed| allowed.to_str().ok());
        if allowed.is_some_and(|allowed| allowed.contains("POST")) {
            posts.insert(path);
        }
    }
    assert!(posts.contains("/sign-in"), "the node no longer says which methods a path allows");
    posts
}

impl Unrecorded {
    pub(super) fn read() -> Self {
        toml::from_str(&read(&super::data().join("journeys/unrecorded.toml"))).expect("unrecorded.toml")
    }

    pub(super) fn may_change_case(&self, name: &str) -> bool {
        !self.change_no_case.iter().any(|pattern| fits(pattern, name))
    }

    /// Returns the methods and posts that change a case and succeed in none of these steps, with the entries that have excused others.
    pub(super) fn missing(
        &self,
        release: &str,
        posts: &BTreeSet<String>,
        steps: &[Step],
    ) -> (Vec<String>, BTreeSet<&String>) {
        let (methods, outcomes) = (changing_methods(release), outcomes(steps, posts));
        let (mut problems, mut used) = (Vec::new(), BTreeSet::new());
        let (mut succeed, mut refused, mut without_case) = (0, 0, 0);
        for name in methods.iter().chain(posts) {
            if let Some(pattern) = self.change_no_case.iter().find(|pattern| fits(pattern, name)) {
                used.insert(pattern);
                without_case += 1;
            } else if outcomes.get(name) == Some(&true) {
                succeed += 1;
            } else if let Some((entry, _)) = self.only_refused.get_key_value(name)
                && outcomes.contains_key(name)
            {
                used.insert(entry);
                refused += 1;
            } else {
                problems.push(format!("{name} of {release} succeeds in no journey"));
            }
        }
        println!(
            "{release} has {} changing methods and {} posts: {succeed} succeed in its journeys, {refused} are only refused \
             there, and {without_case} change no case",
            methods.len(),
            posts.len()
        );
        (problems, used)
    }
}

pub fn check() -> Result<(), String> {
    let unrecorded = Unrecorded::read();
    let mut unused =
        BTreeSet::from_iter(unrecorded.change_no_case.iter().chain(unrecorded.only_refused.keys()));
    let mut problems = Vec::new();
    for release in super::releases() {
        let (missing, used) =
            unrecorded.missing(&release, &Record::of(&release).posts, &super::read_steps(&release));
        problems.extend(missing);
        unused.retain(|entry| !used.contains(entry));
    }
    problems.extend(unused.iter().map(|entry| format!("unrecorded.toml no longer needs {entry}")));
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

/// Returns the methods whose request has a request id.
pub(super) fn changing_methods(release: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for service in contracts(release).services().filter(|service| service.package_name() == "okno.v1") {
        let changing = service.methods().filter(|method| method.input().get_field_by_name("meta").is_some());
        names.extend(changing.map(|method| format!("{}/{}", service.name(), method.name())));
    }
    names
}

/// Returns the recorded methods and posts, and whether each has ever succeeded.
fn outcomes(steps: &[Step], posts: &BTreeSet<String>) -> BTreeMap<String, bool> {
    let mut outcomes = BTreeMap::new();
    for step in steps {
        let name = match &step.sent {
            Sent::Call(call) => Some(&call.method),
            // A literal segment sorts before `{`, and wins as it does in the router.
            Sent::Page(page) if page.body.is_some() => posts.iter().find(|route| serves(route, &page.target)),
            Sent::Page(_) => None,
        };
        if let Some(name) = name {
            *outcomes.entry(name.clone()).or_default() |= facts::is_success(&step.response);
        }
    }
    outcomes
}

fn serves(route: &str, target: &str) -> bool {
    let path = target.split(['?', '#']).next().unwrap_or_default();
    let mut segments = route.split('/').zip(path.split('/'));
    route.matches('/').count() == path.matches('/').count()
        && segments.all(|(own, given)| own == given || own.starts_with('{'))
}
