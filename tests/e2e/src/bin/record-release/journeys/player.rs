//! Sends a journey's requests to the node, and reads what each of them has stored.

use super::{
    PageRequest, Sent,
    facts::{Facts, Seen},
    start,
};
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    eventually, http,
    pages::{Page, Request, Tab},
    people,
    released::{Callers, RecordedCall, as_json, contracts},
};
use prost_reflect::DynamicMessage;
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tonic::{Code, Status};

/// Who reads what was stored.
const READER: &str = "operator/sosnin";
/// The methods that show the parts of a case which `GetCase` does not, by the name of their facts.
const PARTS: [(&str, &str); 6] = [
    ("answers", "CaseService/GetAnswers"),
    ("comments", "WorkService/ListComments"),
    ("exchanges", "ExchangeService/ListExchanges"),
    ("notices", "NoticeService/ListCaseNotices"),
    ("prints", "FormService/ListPrints"),
    ("scans", "ScanService/ListScans"),
];
/// A node that cannot name its pending work counts as idle once it has committed nothing for so long.
const IDLE_AFTER: Duration = Duration::from_millis(120);

/// What a request has brought.
pub enum Response {
    Call(Result<Vec<DynamicMessage>, Status>),
    Page(Box<Page>),
}

impl Response {
    /// Returns everything that the response says, for a search.
    pub fn text(&self) -> String {
        match self {
            Self::Call(Ok(messages)) => messages.iter().map(|one| as_json(one).to_string()).collect(),
            Self::Call(Err(status)) => status.message().into(),
            Self::Page(page) => {
                format!("{} {}", page.text("body"), page.printed_text()).replace('\u{a0}', " ")
            }
        }
    }

    /// Returns what a person would read first, such as the reason for a refusal.
    pub fn summary(&self) -> String {
        match self {
            Self::Page(page) => page.text("#trouble, [role=alert], .wrong"),
            Self::Call(Err(status)) => status.message().into(),
            Self::Call(Ok(_)) => String::new(),
        }
    }
}

/// A case as it was last read.
#[derive(Default)]
struct Stored {
    case: Option<DynamicMessage>,
    facts: Facts,
    /// The number outlasts an erasure, whose reply names it.
    number: String,
}

pub struct Player<'a> {
    pub callers: Callers<'a>,
    browsers: BTreeMap<String, Tab>,
    /// The ids of the journey's cases, in the order in which they appeared.
    pub cases: Vec<String>,
    stored: BTreeMap<String, Stored>,
    /// The cases that the office's list has shown, and the token of its last page.
    listed: BTreeSet<String>,
    last_page: String,
    /// The count of the requests that applicants have sent.
    visits: u32,
}

impl<'a> Player<'a> {
    pub async fn new(cluster: &'a Cluster, release: &str) -> Self {
        let mut player = Self {
            callers: Callers::new(cluster, contracts(release)),
            browsers: BTreeMap::new(),
            cases: Vec::new(),
            stored: BTreeMap::new(),
            listed: BTreeSet::new(),
            last_page: String::new(),
            visits: 0,
        };
        player.settle().await;
        player.newly_listed().await;
        player
    }

    pub fn begin_journey(&mut self) {
        self.cases.clear();
        self.stored.clear();
    }

    /// Sends a request. If it may have changed something, the journey's cases are read again.
    pub async fn send(&mut self, sent: &Sent) -> (Response, Seen) {
        let response = match sent {
            Sent::Call(call) => Response::Call(self.applied(call).await),
            Sent::Page(_) => self.attempt(sent).await,
        };
        self.observe(sent, response).await
    }

    /// Sends a request once, and reads nothing else.
    pub async fn attempt(&mut self, sent: &Sent) -> Response {
        match sent {
            Sent::Call(call) => Response::Call(self.callers.messages(call).await),
            Sent::Page(request) => Response::Page(self.visit(request).await.into()),
        }
    }

    /// Reduces the final response to a request to its facts, and reads what the request has stored.
    pub async fn observe(&mut self, sent: &Sent, response: Response) -> (Response, Seen) {
        let seen = self.seen(sent, &response);
        let may_change = match (sent, &response) {
            (Sent::Call(call), Response::Call(Ok(_))) => {
                let replied = seen.facts.get("reply.case_id").map(String::as_str);
                if let Some(id) = call.request["case_id"].as_str().or(replied) {
                    self.follow(id);
                }
                sent.is_change()
            }
            // Some pages open a draft when they are shown, and lead to it.
            (_, Response::Page(page)) => sent.is_change() || page.headers.contains_key("location"),
            _ => sent.is_change(),
        };
        if may_change {
            self.settle().await;
            // An imported case is listed by its day of acceptance, and so before the last page.
            if sent.to_string().to_lowercase().contains("migration") {
                self.last_page.clear();
            }
            for id in self.newly_listed().await {
                self.follow(&id);
            }
        }
        if may_change || self.stored.len() < self.cases.len() {
            self.read_cases().await;
        }
        let names = self.names();
        let mut seen = seen.with_names(&names);
        seen.chosen.extend(names);
        (response, seen)
    }

    /// Reduces a response to its facts.
    pub fn seen(&self, sent: &Sent, response: &Response) -> Seen {
        let mut seen = Seen::default();
        match response {
            Response::Page(page) => seen.page(page),
            Response::Call(Err(status)) => seen.refusal(status),
            Response::Call(Ok(messages)) => {
                seen.note("status", "Ok");
                let is_stream = matches!(sent, Sent::Call(call) if self.callers.method(&call.method).is_server_streaming());
                for (n, message) in messages.iter().enumerate() {
                    seen.message(&if is_stream { format!("reply[{n}]") } else { "reply".into() }, message);
                }
            }
        }
        seen
    }

    /// Returns the facts of the journey's cases, such as `#1.case.state`.
    pub fn stored(&self) -> Facts {
        let facts = self.stored.values().flat_map(|stored| stored.facts.clone()).collect();
        Seen { facts, ..Seen::default() }.with_names(&self.names()).facts
    }

    /// Returns the id (`#1`) and the number (`№1`) of each of the journey's cases. The node chooses both at random.
    fn names(&self) -> Facts {
        let mut names = Facts::new();
        for (n, id) in (1..).zip(&self.cases) {
            names.insert(format!("#{n}"), id.clone());
            if let Some(stored) = self.stored.get(id).filter(|stored| !stored.number.is_empty()) {
                names.insert(format!("№{n}"), stored.number.clone());
            }
        }
        names
    }

    /// Returns the journey's case with this number, as it was last read.
    pub fn case(&self, number: usize) -> Option<Value> {
        let stored = self.stored.get(self.cases.get(number.checked_sub(1)?)?)?;
        stored.case.as_ref().map(as_json)
    }

    fn follow(&mut self, id: &str) {
        if !self.cases.iter().any(|known| known == id) {
            self.cases.push(id.into());
        }
    }

    /// Makes a call, and repeats it as a client does while the node says that it was not applied.
    async fn applied(&self, call: &RecordedCall) -> Result<Vec<DynamicMessage>, Status> {
        eventually(&call.method, PATIENCE, async || {
            let result = tokio::time::timeout(PATIENCE, self.callers.messages(call)).await;
            match result.unwrap_or_else(|_| panic!("{call:?} gets no response")) {
                Err(status) if status.code() == Code::Unavailable => Err(status),
                result => Ok(result),
            }
        })
        .await
    }

    /// Opens a role's browser and signs it in, unless it is open.
    pub async fn sign_in(&mut self, role: &str) {
        if !self.browsers.contains_key(role) {
            let browser = start::browser(self.callers.cluster(), role).await;
            self.browsers.insert(role.into(), browser);
        }
    }

    async fn visit(&mut self, sent: &PageRequest) -> Page {
        self.sign_in(&sent.role).await;
        let body = sent.body.clone().map(|(kind, content)| (kind, content.into_bytes()));
        let mut request = Request { body, stops: true, ..Request::get(&sent.target) };
        if sent.role == start::APPLICANT {
            // Applicants come from many addresses, as the public site's rate limit expects.
            self.visits += 1;
            request.headers.push(("x-forwarded-for", format!("192.0.2.{}", self.visits % 250)));
        }
        let session = &self.browsers[&sent.role].session;
        let page = session.send(request).await;
        // An import runs in the web server after its post is answered, and only its page says when it has ended.
        let next = page.headers.get("location").and_then(|next| next.to_str().ok());
        if let Some(job) = next.filter(|next| next.starts_with("/migration/jobs/")) {
            eventually("the end of an import", PATIENCE, async || {
                let shown = session.send(Request::get(job)).await;
                if shown.has("#progress", "") { Err(shown) } else { Ok(()) }
            })
            .await;
        }
        page
    }

    /// Waits until the node has done what follows from the last request: messages, timers and automatic steps.
    async fn settle(&self) {
        let cluster = self.callers.cluster();
        eventually("the end of the pending work", PATIENCE, async || {
            let probe = http::get_response(cluster.entry(1).health, "/probe/pending").await;
            let probe = probe.map_err(|error| error.to_string())?;
            if probe.status().is_success() {
                return if probe.body() == "[]" { Ok(()) } else { Err(probe.into_body()) };
            }
            // Releases before 0.4.0 have no probe. Only their recording gets here, and its check.
            let before = cluster.status(1).await.expect("the node serves").applied_index;
            tokio::time::sleep(IDLE_AFTER).await;
            let after = cluster.status(1).await.expect("the node serves").last_index;
            if before == after { Ok(()) } else { Err("it still commits".into()) }
        })
        .await;
    }

    /// Returns the office's cases that are new since the last call. The cases of one batch are sorted by their objects.
    async fn newly_listed(&mut self) -> Vec<String> {
        let mut rows = Vec::new();
        loop {
            let filter = json!({"office": {"office": people::QUIET_OFFICE}});
            let request = json!({"filter": filter, "page_size": 4, "page_token": self.last_page});
            let page = self.applied(&RecordedCall::new(READER, "CaseService/ListCases", request)).await;
            let page = &page.expect("the office's cases")[0];
            let cases = page.get_field_by_name("cases").expect("a field of the contract");
            for row in cases.as_list().into_iter().flatten().filter_map(|row| row.as_message()) {
                rows.push((text(row, "object"), text(row, "case_id")));
            }
            match text(page, "next_page_token") {
                token if token.is_empty() => break,
                token => self.last_page = token,
            }
        }
        rows.sort_by(|one, other| one.0.cmp(&other.0));
        rows.into_iter().map(|(_, id)| id).filter(|id| self.listed.insert(id.clone())).collect()
    }

    async fn read_cases(&mut self) {
        for (n, id) in (1..).zip(self.cases.clone()) {
            let question = |method: &str| RecordedCall::new(READER, method, json!({"case_id": id}));
            let (mut seen, mut case) = (Seen::default(), None);
            match self.applied(&question("CaseService/GetCase")).await {
                Ok(read) => {
                    case = read[0].get_field_by_name("case").and_then(|one| one.as_message().cloned())
                }
                Err(status) => seen.note(format!("#{n}.case"), format!("{:?}", status.code())),
            }
            // Every event of a case moves its `changed_at`, so an equal case has equal parts.
            if self.stored.get(&id).is_some_and(|stored| stored.case == case) {
                continue;
            }
            let mut number = self.stored.get(&id).map(|stored| stored.number.clone()).unwrap_or_default();
            if let Some(case) = &case {
                number = text(case, "number");
                seen.message(&format!("#{n}.case"), case);
                for (name, method) in PARTS {
                    match self.applied(&question(method)).await {
                        Ok(read) => seen.message(&format!("#{n}.{name}"), &read[0]),
                        Err(status) => seen.note(format!("#{n}.{name}"), format!("{:?}", status.code())),
                    }
                }
            }
            self.stored.insert(id, Stored { case, facts: seen.facts, number });
        }
    }
}

fn text(message: &DynamicMessage, field: &str) -> String {
    let value = message.get_field_by_name(field).expect("a field of the contract");
    value.as_str().expect("a text").to_owned()
}
