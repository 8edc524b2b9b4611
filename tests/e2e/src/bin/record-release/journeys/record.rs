//! Plays the scripts on a release's own programs, and keeps every request with its outcome.

use super::{
    PageRequest, REPLAYED_AT, Record, Sent, Step, coverage,
    facts::{self, Facts, Seen},
    player::{Player, Response},
    pressing,
    script::{Line, Scripts},
    signer,
    stage::Stage,
    start,
};
use base64::{Engine, prelude::BASE64_STANDARD};
use okno_e2e::{
    pages::{Page, Request},
    released::{RecordedCall, as_json, contracts, now},
};
use regex_lite::Regex;
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs, path::Path};

/// Writes `data`, `signer`, `steps.jsonl.gz` and `record.json` into a folder.
pub async fn all(release: &str, sources: &Path, folder: &Path) -> Result<(), String> {
    let stage = Stage::set_up(release, sources, folder).await?;
    let (cluster, scripts, mut recorder) = (&stage.cluster, &stage.scripts, stage.recorder().await);
    let failures = recorder.journeys(scripts, &scripts.journeys()).await;
    assert!(now() < crate::moment(REPLAYED_AT), "the recording took too long");
    super::write_steps(folder, &recorder.steps);
    let posts = coverage::posts_of(cluster, sources).await;
    let record = Record { cluster: cluster.file.cluster_id.to_string(), posts };
    let text = serde_json::to_string_pretty(&record).expect("JSON") + "\n";
    fs::write(folder.join("record.json"), text).expect("the folder is writable");
    println!(
        "{} steps of {} journeys in {}",
        recorder.steps.len(),
        scripts.journeys().len(),
        folder.display()
    );
    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n\n")) }
}

/// What a role's browser shows.
enum Shown {
    Page(Box<Page>),
    /// A redirect, which is followed only if the script goes on from there.
    Redirect(String),
}

pub struct Recorder<'a> {
    pub player: Player<'a>,
    /// The name of each method's service in the release's contract.
    services: BTreeMap<String, String>,
    variables: BTreeMap<String, Value>,
    tabs: BTreeMap<String, Shown>,
    pub steps: Vec<Step>,
    journey: String,
    stored: Facts,
    /// The last response.
    pub response: Option<Response>,
}

impl<'a> Recorder<'a> {
    pub fn new(player: Player<'a>, release: &str, variables: BTreeMap<String, Value>) -> Self {
        let mut services = BTreeMap::new();
        for service in contracts(release).services().filter(|one| one.package_name() == "okno.v1") {
            services.extend(service.methods().map(|method| (method.name().into(), service.name().into())));
        }
        let (tabs, steps, journey, stored) = Default::default();
        Self { player, services, variables, tabs, steps, journey, stored, response: None }
    }

    pub fn into_variables(self) -> BTreeMap<String, Value> {
        self.variables
    }

    pub fn begin(&mut self, journey: &str) {
        self.player.begin_journey();
        (self.journey, self.stored) = (journey.into(), Facts::new());
    }

    /// Plays journeys, and returns why some of them could not go on.
    pub async fn journeys(&mut self, scripts: &Scripts, names: &[&str]) -> Vec<String> {
        let mut failures = Vec::new();
        for name in names {
            failures.extend(self.journey(scripts, name).await.err());
        }
        failures
    }

    pub async fn journey(&mut self, scripts: &Scripts, name: &str) -> Result<(), String> {
        self.begin(name);
        for line in scripts.lines(name) {
            self.take(line).await.map_err(|problem| format!("[{name}] {line}\n  {problem}"))?;
        }
        Ok(())
    }

    pub async fn take(&mut self, text: &str) -> Result<(), String> {
        let text = self.expand(text)?;
        if let Some((name, value)) = text.strip_prefix("let ").and_then(|rest| rest.split_once(" = ")) {
            self.variables.insert(name.into(), value.into());
            return Ok(());
        }
        if let Some((name, value)) = text.strip_prefix("encode ").and_then(|rest| rest.split_once(" = ")) {
            self.variables.insert(name.into(), BASE64_STANDARD.encode(value).into());
            return Ok(());
        }
        let line = Line::parse(&text);
        let sent = match line.verb.as_str() {
            "open" => page_request(&line.role, Request::get(&line.argument)),
            "press" => page_request(&line.role, pressing::press(&self.page(&line.role).await?, &line)?),
            "post" => {
                let fields = Vec::from_iter(line.fields.iter().map(|(name, value)| (&name[..], &value[..])));
                page_request(&line.role, Request::post(&line.argument, &fields))
            }
            "call" => self.call(&line)?,
            "repeat" => self.steps.last().ok_or("there is nothing to repeat")?.sent.clone(),
            "look" => return self.look(&line).await,
            "see" => {
                let is_shown =
                    Response::Page(self.page(&line.role).await?.into()).text().contains(&line.argument);
                return is_shown.then_some(()).ok_or_else(|| "the page lacks this text".to_owned());
            }
            "pick" => return self.pick(&line),
            "sign" => return self.sign(&line).await,
            other => return Err(format!("there is no verb {other}")),
        };
        if self.send(sent).await == line.is_refused {
            let facts = &self.steps.last().expect("it was just sent").response;
            let said = match self.response.as_ref().expect("it was just received") {
                Response::Page(page) => format!("{page:?}"),
                call => call.text(),
            };
            return Err(format!("the outcome is unexpected: {:?}\n  {said}", facts["status"]));
        }
        if let Some(Response::Call(Ok(messages))) = &self.response {
            let reply = messages.last().map(as_json).unwrap_or_default();
            self.variables.insert(line.name.unwrap_or("reply".into()), reply);
        }
        Ok(())
    }

    /// Sends a request and records it. Returns true if it has succeeded.
    async fn send(&mut self, sent: Sent) -> bool {
        let (response, seen) = self.player.send(&sent).await;
        if let (Sent::Page(request), Response::Page(page)) = (&sent, &response) {
            // After a refusal or a download, the browser still has its form.
            if let Some(next) = page.headers.get("location").and_then(|next| next.to_str().ok()) {
                let target = next.split('#').next().unwrap_or_default();
                self.tabs.insert(request.role.clone(), Shown::Redirect(target.into()));
            } else if page.status < 400 && !page.all("html").is_empty() {
                self.tabs.insert(request.role.clone(), Shown::Page(page.clone()));
            }
        }
        let (is_success, stored) = (facts::is_success(&seen.facts), self.player.stored());
        self.steps.push(Step {
            journey: self.journey.clone(),
            sent,
            response: seen.facts,
            stored: facts::changes(&self.stored, &stored),
            chosen: seen.chosen,
            pick: None,
        });
        (self.stored, self.response) = (stored, Some(response));
        is_success
    }

    /// Returns the page that a role sees, after any redirects.
    pub async fn page(&mut self, role: &str) -> Result<Page, String> {
        loop {
            let target = match self.tabs.get(role).ok_or("no page is open")? {
                Shown::Page(page) => return Ok(Page::clone(page)),
                Shown::Redirect(target) => target.clone(),
            };
            self.tabs.remove(role);
            self.send(page_request(role, Request::get(&target))).await;
        }
    }

    /// Makes a role's browser load its page again.
    pub async fn reload(&mut self, role: &str) -> Result<(), String> {
        let url = self.page(role).await?.url;
        let target = &url[url::Position::BeforePath..url::Position::AfterQuery];
        self.tabs.insert(role.into(), Shown::Redirect(target.into()));
        Ok(())
    }

    /// Adds to the last step whether its response has a text.
    async fn look(&mut self, line: &Line) -> Result<(), String> {
        if matches!(self.response, Some(Response::Page(_))) {
            self.page(&line.role).await?;
        }
        let has_it = self.response.as_ref().ok_or("there is no response")?.text().contains(&line.argument);
        let step = self.steps.last_mut().expect("a response has its step");
        step.response.insert(format!("shows({})", line.argument), has_it.to_string());
        Ok(())
    }

    /// Takes a random value out of the last response, and puts it into `$picked`.
    fn pick(&mut self, line: &Line) -> Result<(), String> {
        let step = self.steps.last_mut().ok_or("there is no response")?;
        let mut seen = Seen { facts: step.response.clone(), chosen: step.chosen.clone() };
        let picked = seen.pick(&line.argument).ok_or_else(|| format!("it is not in {:?}", seen.facts))?;
        (step.response, step.chosen, step.pick) = (seen.facts, seen.chosen, Some(line.argument.clone()));
        self.variables.insert("picked".into(), picked.into());
        Ok(())
    }

    /// Signs a text as a holder of the trial authority, and puts every form of the signature into `$signature`.
    async fn sign(&mut self, line: &Line) -> Result<(), String> {
        let content = match line.argument.as_str() {
            "statement" => {
                self.variables["statement"]["text"].as_str().ok_or("there is no statement")?.into()
            }
            file if file.ends_with(".pdf") => super::read(&super::data().join("journeys").join(file)),
            text => text.to_owned(),
        };
        let signature = signer::sign(self.player.callers.cluster(), &line.role, &content).await;
        self.variables.insert("signature".into(), signature);
        Ok(())
    }

    /// Builds a call from a method's name and the fields of a TOML table. A change gets a new request id.
    fn call(&self, line: &Line) -> Result<Sent, String> {
        let (name, fields) = line.argument.split_once(' ').unwrap_or((&line.argument, ""));
        let method = format!("{}/{name}", self.services.get(name).ok_or("the release has no such method")?);
        let table: toml::Table =
            format!("request = {{ {fields} }}").parse().map_err(|error| format!("{error}"))?;
        let mut request = serde_json::to_value(&table["request"]).expect("TOML fits JSON");
        let input = self.player.callers.method(&method).input();
        if input.get_field_by_name("meta").is_some() && request.get("meta").is_none() {
            request["meta"] = json!({"request_id": okno_client::new_request_id().to_string(), "attempt": 1});
        }
        prost_reflect::DynamicMessage::deserialize(input, request.clone())
            .map_err(|error| error.to_string())?;
        let mut call = RecordedCall::new(&start::identity(&line.role), &method, request);
        if let Some((_, count)) = line.fields.iter().find(|(name, _)| name == "messages") {
            call.at_most = Some(count.parse().map_err(|_| "`messages` takes a number")?);
        }
        Ok(Sent::Call(call))
    }

    /// Replaces `#2` by the id of the journey's second case, `$2.number` by a field of that case, `$id` by a new request
    /// id, and `$name.path` by a part of a variable.
    fn expand(&self, text: &str) -> Result<String, String> {
        let pattern = Regex::new(r"#(\d+)|\$(\w+)((?:\.\w+)*)").expect("a pattern");
        let (mut expanded, mut end) = (String::new(), 0);
        for found in pattern.captures_iter(text) {
            let value = if let Some(number) = found.get(1) {
                let index = number.as_str().parse::<usize>().expect("digits").wrapping_sub(1);
                self.player.cases.get(index).map(|id| Value::from(id.as_str()))
            } else if &found[2] == "id" {
                Some(okno_client::new_request_id().to_string().into())
            } else {
                let whole = match found[2].parse() {
                    Ok(number) => self.player.case(number),
                    Err(_) => self.variables.get(&found[2]).cloned(),
                };
                whole.and_then(|whole| whole.pointer(&found[3].replace('.', "/")).cloned())
            };
            let value = value.ok_or_else(|| format!("{} has no value", &found[0]))?;
            let place = found.get(0).expect("the whole match");
            expanded += &text[end..place.start()];
            expanded += &value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            end = place.end();
        }
        Ok(expanded + &text[end..])
    }
}

fn page_request(role: &str, request: Request) -> Sent {
    let body =
        request.body.map(|(kind, bytes)| (kind, String::from_utf8(bytes).expect("the files are texts")));
    Sent::Page(PageRequest { role: role.into(), target: request.target, body })
}
