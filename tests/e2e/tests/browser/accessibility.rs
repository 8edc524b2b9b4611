//! Checks that every page of every role passes `axe-core`: contrast, labels, headings and names of controls.
//!
//! Pages are discovered by following links, so a new page is checked without being listed here.

use super::{centre_with, home, officer};
use okno_e2e::{accounts, browser::Browser, people};
use proto::advance_case_request::Step;
use serde_json::json;
use std::collections::{BTreeSet, VecDeque};

use okno_client::v1 as proto;

const ADMIN: &str = "berezina";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_page_passes_accessibility_checks() {
    // A second factor would be in the way.
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let desk = cluster.officer();
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    for _ in 0..2 {
        kiosk.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.expect("a ticket");
    }
    // One case that is ready, one that is under way.
    for (visitor, steps) in [(1, 4), (2, 1)] {
        let case = desk.open(visitor).await.expect("a case");
        desk.add(&case, "1").await.expect("a document");
        let all = [
            Step::Accept(proto::AcceptStep {}),
            Step::SendToAuthority(proto::SendToAuthorityStep::default()),
            Step::ReceiveResult(proto::ReceiveResultStep::default()),
            Step::MakeReady(proto::MakeReadyStep::default()),
        ];
        for step in all.into_iter().take(steps) {
            desk.step(&case, step).await.expect("a step");
        }
    }

    let home = home(&cluster, 1);
    let browser = officer(&cluster, 1, 1).await;
    let mut walk = Crawler { browser: &browser, home: &home, known: BTreeSet::new(), faults: Vec::new() };
    walk.from(&["/desk", "/reception", "/nowhere"]).await;
    browser.sign_in(&home, people::HEAD).await;
    walk.from(&["/head"]).await;
    browser.sign_in(&home, ADMIN).await;
    walk.from(&["/admin/people"]).await;
    walk.from(&["/sign-in", "/device", "/status"]).await;
    browser.enrol(&cluster, &home, "kiosk", "hall-tikhaya").await;
    walk.from(&["/kiosk", "/kiosk/setup", "/kiosk/sorry?reason=TICKETS_EXHAUSTED"]).await;
    browser.enrol(&cluster, &home, "board", "board-tikhaya").await;
    walk.from(&["/board/setup", "/board?office=tikhaya"]).await;
    // Plant a violation to prove that the checker works.
    let script = "document.querySelector('main').append(document.createElement('input'))";
    browser.client.execute(script, Vec::new()).await.expect("a field without a label");
    assert!(!browser.violations().await.is_empty());
    println!("looked at {} pages", walk.known.len());
    assert!(walk.faults.is_empty(), "{}", walk.faults.join("\n"));
}

struct Crawler<'a> {
    browser: &'a Browser,
    home: &'a str,
    /// The kinds of pages seen so far; one page of each kind is checked.
    known: BTreeSet<String>,
    faults: Vec<String>,
}

impl Crawler<'_> {
    async fn from(&mut self, first: &[&str]) {
        for path in first {
            self.browser.go(&format!("{}{path}", self.home)).await;
            self.crawl(path).await;
        }
    }

    /// Checks this page and all pages reachable from it.
    async fn crawl(&mut self, path: &str) {
        // Follow only links that open another page and do not print.
        const LINKS: &str = "return [...document.links]
            .filter((link) => link.origin === location.origin && !link.hash && !link.target && !link.search.includes('print'))
            .filter((link) => !link.hasAttribute('download'))
            .map((link) => link.pathname + link.search)";
        // Navigate as a click would. The old page is marked, so the new one is recognised by having no
        // marker.
        const GO: &str = "document.querySelector('main').dataset.left = 1; go(arguments[0])";
        const THERE: &str =
            "return !document.querySelector('main[data-left]') && document.readyState === 'complete'";
        let mut next = VecDeque::from([path.to_owned()]);
        self.known.insert(kind(path));
        let mut at_first = true;
        while let Some(path) = next.pop_front() {
            if !std::mem::take(&mut at_first) {
                self.browser.client.execute(GO, vec![json!(path)]).await.expect("every page goes on");
                self.browser.until(&path, THERE, Vec::new()).await;
            }
            if self.browser.text("main").await.is_empty() {
                let text = self.browser.text("body").await;
                self.faults.push(format!("{path} is no page: {text}"));
                self.browser.client.back().await.expect("there was a page before");
                continue;
            }
            let faults = self.browser.violations().await;
            self.faults.extend(faults.into_iter().map(|fault| format!("{path}: {fault}")));
            let links = self.browser.client.execute(LINKS, Vec::new()).await.expect("links");
            let links = serde_json::from_value::<Vec<String>>(links).expect("paths");
            next.extend(links.into_iter().filter(|link| self.known.insert(kind(link))));
        }
    }
}

/// Returns a page's kind: its path with ids replaced by `*`, and the names of its query parameters.
fn kind(path: &str) -> String {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    // Reports link to each other endlessly; `reports.rs` checks each of them.
    if path.starts_with("/head/reports/") {
        return "/head/reports/*".to_owned();
    }
    let mut parts: Vec<&str> = path.split('/').collect();
    // The editor's ids are the codes of services and list entries, and the paths of fields.
    if let ["", "services", code, rest @ ..] = parts.as_mut_slice()
        && !["new", "import"].contains(&*code)
    {
        *code = "*";
        if let ["form", id] | ["edit", _, _, id] = rest {
            *id = "*";
        }
    }
    if let ["", "public", "services" | "offices", code] = parts.as_mut_slice() {
        *code = "*";
    }
    let path = parts.into_iter().map(|part| if part.len() == 36 { "*" } else { part });
    let params = query.split('&').map(|param| param.split('=').next().unwrap_or_default());
    format!("{}?{}", path.collect::<Vec<_>>().join("/"), params.collect::<Vec<_>>().join("&"))
}
