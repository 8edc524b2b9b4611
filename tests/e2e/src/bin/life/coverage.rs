//! All routes and methods of the node, and those that have succeeded.

use crate::script;
use okno_e2e::pages::Page;
use prost_reflect::DescriptorPool;
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub struct Coverage {
    /// Each route, such as `GET /cases/{id}`, and whether it has succeeded.
    pub routes: BTreeMap<String, bool>,
    /// The routes whose form was taken, and not merely shown again or for a confirmation.
    pub submitted: BTreeSet<String>,
    called: BTreeSet<String>,
    /// The errands that came to their end.
    pub finished: BTreeSet<&'static str>,
    /// How often the walks have chosen each route and errand.
    pub chosen: BTreeMap<String, u32>,
    /// How often each oracle had something to compare.
    pub comparisons: BTreeMap<&'static str, u32>,
}

pub fn contracts() -> DescriptorPool {
    DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).expect("the contracts")
}

/// Returns the method, the labels and the value of each counter of calls.
pub fn calls(metrics: &str) -> impl Iterator<Item = (&str, &str, u64)> {
    metrics.lines().filter_map(|line| {
        let (labels, count) = line.strip_prefix("okno_calls_total")?.rsplit_once(' ')?;
        Some((
            labels.split("method=\"").nth(1)?.split('"').next()?.rsplit('/').next()?,
            labels,
            count.parse().ok()?,
        ))
    })
}

/// Tells whether a request was neither refused nor sent to sign in.
pub fn is_served(page: &Page) -> bool {
    page.status < 400 && !(page.trail.len() > 1 && ["/sign-in", "/device"].contains(&page.url.path()))
}

impl Coverage {
    /// Reads the debug output of axum's router, which has no other way to list its routes.
    pub fn of(router: &str) -> Self {
        let router = router.split("fallback_router").next().unwrap_or_default();
        let by_id = |pattern: &str| {
            let pattern = Regex::new(&format!(r"RouteId\((\d+)\): {pattern}")).expect("a pattern");
            BTreeMap::from_iter(
                pattern.captures_iter(router).map(|found| (found[1].to_owned(), found[2].to_owned())),
            )
        };
        let (paths, allowed) =
            (by_id(r#""(.*?)""#), by_id(r#"MethodRouter.*?allow_header: Bytes\(b"(.*?)""#));
        let mut routes = BTreeMap::new();
        for (id, path) in paths {
            routes.extend(
                allowed[&id]
                    .split(',')
                    .filter(|method| *method != "HEAD")
                    .map(|method| (format!("{method} {path}"), false)),
            );
        }
        assert!(routes.contains_key("POST /sign-in"), "axum describes its routes in a new way");
        Self { routes, ..Self::default() }
    }

    /// Returns the route that serves a request. A literal segment sorts before `{`, and wins as it does in the router.
    pub fn route(&self, method: &str, target: &str) -> String {
        let request = format!("{method} {}", target.split(['?', '#']).next().unwrap_or_default());
        let start = request.match_indices('/').nth(1).map_or(&request[..], |(at, _)| &request[..at]);
        let serves = |route: &&String| {
            route.matches('/').count() == request.matches('/').count()
                && route
                    .split('/')
                    .zip(request.split('/'))
                    .all(|(own, given)| own == given || own.starts_with('{'))
        };
        let near = self.routes.range(start.to_owned()..).map(|(route, _)| route);
        near.take_while(|route| route.starts_with(start)).find(serves).unwrap_or(&request).clone()
    }

    pub fn note_page(&mut self, page: &Page) {
        for (method, path) in page.trail.iter().filter(|_| is_served(page)) {
            self.routes.entry(self.route(method, path)).and_modify(|succeeded| *succeeded = true);
        }
    }

    pub fn note_calls(&mut self, metrics: &str) {
        let succeeded = calls(metrics).filter(|(_, labels, count)| labels.contains("\"Ok\"") && *count > 0);
        self.called.extend(succeeded.map(|(method, ..)| method.to_owned()));
    }

    /// Tells whether a method or the form of a route has succeeded.
    pub fn has_written(&self, goal: &str) -> bool {
        self.called.contains(goal) || self.submitted.contains(goal)
    }

    pub fn has_reached(&self, route: &str) -> bool {
        if route.starts_with("POST") {
            self.submitted.contains(route)
        } else {
            self.routes.get(route) != Some(&false)
        }
    }

    pub fn print(&self) {
        let routes = Vec::from_iter(
            self.routes.iter().filter(|(_, succeeded)| !**succeeded).map(|(route, _)| route.as_str()),
        );
        println!("\n{} of {} routes never succeeded: {}", routes.len(), self.routes.len(), routes.join(", "));
        let mut methods = Vec::new();
        for service in contracts().services().filter(|service| service.package_name() == "okno.v1") {
            methods.extend(service.methods().map(|method| method.name().to_owned()));
        }
        let all = methods.len();
        methods.retain(|method| !self.called.contains(method));
        println!("\n{} of {all} methods never succeeded: {}", methods.len(), methods.join(", "));
        let errands =
            script::errands().map(|errand| errand.name).filter(|name| !self.finished.contains(name));
        println!("\nErrands that never came to their end: {:?}", Vec::from_iter(errands));
        println!("\nComparisons: {:?}", self.comparisons);
    }
}
