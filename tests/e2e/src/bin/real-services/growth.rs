//! Measures what a large catalogue costs: a node's memory, and the times of two everyday pages.

use crate::pages::{Pages, get};
use okno_application::Form;
use okno_client::v1;
use okno_e2e::{cluster::Cluster, office, people};
use std::time::Duration;

/// The size of the catalogue that is measured.
pub const SERVICES: usize = 1_000;
const WARM_UP: usize = 20;
const REPEATS: usize = 200;

pub struct Probe<'a> {
    cluster: &'a Cluster,
    pages: &'a Pages,
    /// The name and path of each measured page.
    paths: Vec<(String, String)>,
}

pub struct Measurement {
    /// The resident memory of each node, in bytes.
    memory: Vec<u64>,
    /// Each page's name, median time and size on the wire.
    pages: Vec<(String, Duration, usize)>,
    /// The node that served the pages.
    node: u64,
}

impl<'a> Probe<'a> {
    pub async fn new(cluster: &'a Cluster, pages: &'a Pages) -> Self {
        let case = office::apply(&cluster.officer(), people::QUIET_OFFICE, 1).await.expect("a case").case_id;
        // The second word is in hundreds of the imported names.
        let search = |word: &str| {
            let query: String = url::form_urlencoded::byte_serialize(word.as_bytes()).collect();
            (format!("search for «{word}»"), format!("/reception/services?q={query}"))
        };
        let paths =
            vec![search("паспорт"), search("выдача"), ("a case's page".to_owned(), format!("/cases/{case}"))];
        Self { cluster, pages, paths }
    }

    pub async fn measure(&self) -> Measurement {
        let mut pages = Vec::new();
        for (name, path) in &self.paths {
            let (mut times, mut size) = (Vec::new(), 0);
            for _ in 0..WARM_UP + REPEATS {
                let page = get(&self.pages.officer, path).await.expect("a page");
                size = page.wire_bytes;
                times.push(page.elapsed);
            }
            times[WARM_UP..].sort();
            pages.push((name.clone(), times[WARM_UP + REPEATS / 2], size));
        }
        let resident =
            |node| self.cluster.pid(node).and_then(okno_drills::limits::resident).expect("the node runs");
        Measurement {
            memory: self.cluster.ids().into_iter().map(resident).collect(),
            pages,
            node: self.pages.node,
        }
    }
}

/// Adds copies of the services until the catalogue has [`SERVICES`], and returns its size.
pub async fn fill(cluster: &Cluster, services: &[v1::ServiceDefinition]) -> usize {
    let admin = cluster.admin();
    let size =
        async || admin.call(v1::ListServiceSummariesRequest::default()).await.expect("a list").services.len();
    for (n, original) in (size().await..SERVICES).zip(services.iter().cycle()) {
        let mut copy = original.clone();
        copy.service.get_or_insert_default().code = format!("copy-{n}");
        // The catalogue stores equal forms once, so each copy must differ.
        let mut form = Form::parse(&copy.form_json).expect("a stored form");
        form.fields[0].hint = format!("Копия {n}");
        copy.form_json = form.to_json();
        let request = v1::PublishServicesRequest { services: vec![copy], ..Default::default() };
        assert_eq!(admin.call(request).await.expect("a copy is published").problems, []);
    }
    size().await
}

pub fn print(before: &Measurement, after: &Measurement) {
    println!("With {SERVICES} services, against the shipped catalogue (the targets are +50 MB and +20 %):");
    for (node, (before_bytes, after_bytes)) in (1..).zip(before.memory.iter().zip(&after.memory)) {
        let (was, now) = (*before_bytes as f64 / 1e6, *after_bytes as f64 / 1e6);
        let role = if node == after.node { ", which serves the pages" } else { "" };
        println!("  memory of node {node}{role}: {was:.0} MB → {now:.0} MB ({:+.0} MB)", now - was);
    }
    for ((name, was, _), (_, now, size)) in before.pages.iter().zip(&after.pages) {
        let change = (now.as_secs_f64() / was.as_secs_f64() - 1.0) * 100.0;
        println!("  {name}, median: {was:.2?} → {now:.2?} ({change:+.0} %), {size} bytes");
    }
}
