//! A change in between: before every request of every journey, an editor publishes another fee, and a colleague corrects the
//! applicant's middle name. The check keeps its own record of both, with which the cases and the responses must agree.

use crate::journeys::{Sent, player::Response, record::Recorder, script::Line, stage::Stage, start};
use okno_client::v1;
use okno_e2e::{desk::Desk, released::RecordedCall};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Instant,
};

/// The service that most journeys use, with its fee in kopecks.
const SERVICE: &str = "rosreestr.rights";
const FEE: u64 = 400_000;
const ACCEPT: &str = "Принять документы";
/// The lines that hand a register over. A corrected name outdates its sheet, so the clerk prints it again.
const HAND_OVERS: [&str; 3] = ["call HandOverTransfer", "press /hand-over", "given_by="];
const RECEPTION_STEPS: usize = 4;
/// The start of every corrected middle name.
const CORRECTED: &str = "Правкин";

/// What the check has done to the current journey's cases, by their ids.
#[derive(Default)]
struct Ledger {
    /// The number of changes so far, from which the next name and fee derive.
    turn: u64,
    middle_names: BTreeMap<String, String>,
    /// All names that the journey's cases have had.
    used_names: BTreeSet<String>,
    /// The fee that was in force when the case was accepted.
    fees: BTreeMap<String, u64>,
}

/// Plays every `stride`-th journey.
pub async fn play(stage: &Stage, stride: usize) -> Vec<String> {
    let (admin, mut recorder) = (stage.cluster.admin(), stage.recorder().await);
    let export = v1::ExportServiceRequest { code: SERVICE.into(), ..Default::default() };
    let file = admin.call(export).await.expect(SERVICE).file.unwrap_or_default();
    let (mut ledger, mut findings, began) = (Ledger::default(), Vec::new(), Instant::now());
    let shared = json!(stage.variables).to_string();
    for journey in stage.scripts.journeys().into_iter().step_by(stride) {
        recorder.begin(journey);
        ledger = Ledger { turn: ledger.turn, ..Ledger::default() };
        let mut since_print = Vec::new();
        for text in stage.scripts.lines(journey) {
            let line = Line::parse(text);
            if text.contains("call PrintTransfer") {
                since_print.clear();
            } else if text.ends_with("press /print")
                && let Ok(page) = recorder.page(&line.role).await
            {
                // After a case was added, the register is shown at the address of that post.
                let register = page.url.path().trim_end_matches("/add");
                since_print = vec![format!("{} open {register}", line.role)];
            }
            since_print.push(text.to_owned());
            let is_request = ["call", "open", "press", "post"].contains(&line.verb.as_str());
            if is_request {
                // The form was shown before the changes.
                if line.verb == "press" {
                    drop(recorder.page(&line.role).await);
                }
                ledger.turn += 1;
                ledger.publish(&admin, &file).await;
                ledger.correct_names(&mut recorder).await;
            }
            let mut result = recorder.take(text).await;
            if result.is_err() && line.verb == "press" {
                result = press_again(&mut recorder, &line.role, text).await;
            }
            if result.is_err() && HAND_OVERS.iter().any(|words| text.contains(words)) {
                result = take_all(&mut recorder, &since_print).await;
            }
            if result.is_ok() && line.argument == ACCEPT {
                result = finish_acceptance(&mut recorder, &line).await;
            }
            if is_request {
                let found = ledger.compare(&recorder, text, &shared);
                findings.extend(found.into_iter().map(|one| format!("changes [{journey}] {text} | {one}")));
            }
            if let Err(problem) = result {
                let problem = String::from_iter(problem.replace('\n', "").chars().take(400));
                findings.push(format!("changes [{journey}] {text} | cannot go on: {problem}"));
                break;
            }
        }
    }
    println!("changes: {} editions and corrections between requests, {:.0?}", ledger.turn, began.elapsed());
    findings
}

async fn take_all(recorder: &mut Recorder<'_>, lines: &[String]) -> Result<(), String> {
    for line in lines {
        recorder.take(line).await?;
    }
    Ok(())
}

/// Does what a person does after a refusal: loads the page again, and goes through the steps of a reception that ask to be checked.
async fn press_again(recorder: &mut Recorder<'_>, role: &str, line: &str) -> Result<(), String> {
    recorder.reload(role).await?;
    let mut result = recorder.take(line).await;
    if result.is_err() && line.contains(ACCEPT) {
        result = recorder.take(&format!("{line} | acknowledged=?")).await;
    }
    if result.is_ok() || !recorder.page(role).await?.url.path().starts_with("/reception") {
        return result;
    }
    recorder.take(&format!("{role} open /reception/application")).await?;
    result = recorder.take(line).await;
    for _ in 0..RECEPTION_STEPS {
        if result.is_ok() || recorder.take(&format!("{role} press Дальше:")).await.is_err() {
            break;
        }
        result = recorder.take(line).await;
    }
    result
}

/// Finishes an acceptance that has led back into the reception, because of a new edition or a warning about the changes.
async fn finish_acceptance(recorder: &mut Recorder<'_>, line: &Line) -> Result<(), String> {
    for _ in 0..RECEPTION_STEPS {
        let page = recorder.page(&line.role).await?;
        let button = match page.url.path() {
            path if line.is_refused || !path.starts_with("/reception") => break,
            "/reception/check" if page.has("input[name=acknowledged]", "") => {
                &format!("{ACCEPT} | acknowledged=?")
            }
            "/reception/check" => ACCEPT,
            _ => "Дальше:",
        };
        recorder.take(&format!("{} press {button}", line.role)).await?;
    }
    Ok(())
}

fn middle_name(case: &Value) -> Option<&str> {
    case.pointer("/applicants/0/person/name/middle_name")?.as_str()
}

/// Returns the journey's cases that exist, with their ids.
fn cases(recorder: &Recorder<'_>) -> Vec<(String, Value)> {
    let numbered = (1..).zip(&recorder.player.cases);
    numbered.filter_map(|(n, id)| Some((id.clone(), recorder.player.case(n)?))).collect()
}

impl Ledger {
    /// Returns the fee in force. It is lower than the shipped one, which the scripts pay.
    const fn fee(&self) -> u64 {
        FEE - 100 * (1 + self.turn % 900)
    }

    async fn publish(&self, admin: &Desk, file: &v1::CatalogueFile) {
        let mut table: toml::Table = file.text.parse().expect("a catalogue is TOML");
        let service = table["service"][0].as_table_mut().expect("a service");
        service.remove("in_force_from");
        service["fee"]["kopecks"] = i64::try_from(self.fee()).expect("a small sum").into();
        let file = v1::CatalogueFile { text: table.to_string(), ..file.clone() };
        admin.load_catalogue(&[file]).await.expect("a new edition");
    }

    /// Corrects the first applicant in each case that allows it.
    async fn correct_names(&mut self, recorder: &mut Recorder<'_>) {
        let letters = self.turn.to_string().into_bytes().into_iter().map(|digit| usize::from(digit - b'0'));
        let name = format!(
            "{CORRECTED}{}ич",
            String::from_iter(letters.filter_map(|n| "абвгдежзик".chars().nth(n)))
        );
        for (id, mut case) in cases(recorder) {
            let Some(own) = case.pointer_mut("/applicants/0/person/name") else { continue };
            own["middle_name"] = name.clone().into();
            let meta = json!({"request_id": okno_client::new_request_id().to_string(), "attempt": 1});
            let request =
                json!({"meta": meta, "case_id": id, "applicants": case["applicants"], "reason": "Опечатка"});
            let call = RecordedCall::new(&start::identity("head"), "CaseService/CorrectApplicants", request);
            if recorder.player.send(&Sent::Call(call)).await.1.facts["status"] == "Ok" {
                self.middle_names.insert(id, name.clone());
                self.used_names.insert(name.clone());
            }
        }
    }

    /// Returns what contradicts this record after a line of a script. `shared` names the cases that the section `start` has accepted.
    fn compare(&mut self, recorder: &Recorder<'_>, line: &str, shared: &str) -> Vec<String> {
        let (mut found, in_force) = (Vec::new(), self.fee());
        let names_applicants = match recorder.steps.last().map(|step| &step.sent) {
            Some(Sent::Call(call)) => call.request.to_string().contains("\"applicants\""),
            _ => line.contains("middle_name"),
        };
        for (id, case) in cases(recorder) {
            if self.middle_names.get(&id).is_some_and(|name| Some(name.as_str()) != middle_name(&case)) {
                self.middle_names.remove(&id);
                found.extend((!names_applicants).then(|| "a colleague's correction is lost".to_owned()));
            }
            let due = match case["state"].as_str() {
                Some("CASE_STATE_DRAFT") => in_force,
                // Whoever is turned away owes nothing.
                Some("CASE_STATE_WITHDRAWN") if !self.fees.contains_key(&id) => continue,
                _ if shared.contains(&id) => FEE,
                _ => *self.fees.entry(id).or_insert(in_force),
            };
            let shown = case["fee"]["kopecks"].to_string().replace('"', "");
            if case["service"] == SERVICE && case["fee"]["exemption"] == "" && shown != due.to_string() {
                found.push(format!("the fee is {shown} instead of {due}"));
            }
        }
        let mut response = recorder.response.as_ref().map(|response| response.text()).unwrap_or_default();
        // These tabs of a case's page list the corrections with the earlier values.
        if let Some(Response::Page(page)) = &recorder.response {
            for tab in ["#tab-corrections", "#tab-history"] {
                response = response.replacen(&page.text(tab).replace('\u{a0}', " "), "", 1);
            }
        }
        let words = response.split(|letter: char| !letter.is_alphabetic());
        let is_outdated = |word: &&str| {
            self.used_names.contains(*word) && !self.middle_names.values().any(|name| name == word)
        };
        if words.filter(is_outdated).count() > 0 {
            found.push("the response has an outdated name".to_owned());
        }
        found
    }
}
