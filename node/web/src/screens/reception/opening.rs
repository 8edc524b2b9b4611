//! Submits a reception as a draft case, or as one for each object of a batch. That happens when a printout, the fee or a request
//! needs the case, and at the acceptance. The first case's id is then in the draft (`opened`).
//!
//! A submission says what the case must hold, and the draft's `key` names the case. An interrupted attempt is therefore simply
//! repeated, by any officer.

use super::{
    application, batch, documents,
    draft::Reception,
    fee,
    following::{self, Note, Snapshot},
    parties, people,
    scans::Scans,
    service::Chosen,
    shares, visits,
};
use crate::prelude::*;
use okno_application::Answers;
use okno_client::v1::{CaseState, advance_case_request::Step};
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Stands for whoever has changed the case, where a draft names its last author.
pub const BY_CASE: &str = "@case";

/// What a draft holds, as the cluster takes it.
pub struct Contents {
    pub chosen: Chosen,
    pub applicants: Vec<v1::Applicant>,
    /// The answers of each case. There are none while the application is not complete.
    pub answers: Vec<Answers>,
    pub documents: Vec<v1::AddDocumentRequest>,
    /// The field prefixes of the checklist rows that `documents` came from, in the same order.
    pub rows: Vec<String>,
    pub payment: Option<fee::Payment>,
}

impl Contents {
    pub async fn of(reception: &Reception) -> PageResult<Self> {
        let (l, fields, chosen) = (reception.l, &reception.fields, Chosen::of(reception).await?);
        let Chosen { service, form, .. } = &chosen;
        let incomplete = || {
            PageError::new(
                l,
                l.t(
                    "Заполнено не всё: вернитесь к заявителю и документам",
                    "Something is missing: go back to the applicant and the documents",
                ),
            )
        };
        let rows = documents::rows(service, fields, &Scans::of(reception).await?);
        let answers = application::valid(fields, service, form)
            .and_then(|first| batch::all(l, fields, form, &first).ok());
        Ok(Self {
            applicants: parties::read(l, service, fields, reception.today()).map_err(|_| incomplete())?,
            answers: answers.unwrap_or_default(),
            documents: documents::taken(l, &rows).map_err(|_| incomplete())?,
            rows: rows.into_iter().filter(|row| row.taken).map(|row| row.field).collect(),
            payment: fee::Payment::of(reception.paying(), service, fields),
            chosen,
        })
    }

    /// Returns a digest of what the applicant signs. The number of sheets changes with scanning, and the payment may come later.
    pub fn signed(&self) -> String {
        let parties = Vec::from_iter(self.applicants.iter().map(people::write));
        let documents =
            Vec::from_iter(self.documents.iter().map(|one| (&one.kind, &one.reference, &one.note)));
        let signed = serde_json::json!([self.chosen.service.code, parties, self.answers, documents]);
        forms::digest(signed.to_string())
    }
}

fn has(list: &str, item: &str) -> bool {
    list.split(' ').any(|one| one == item)
}

/// Submits each case, and adds its id to `reached`, so that the caller knows them although a later one fails.
async fn submit(
    reception: &Reception,
    contents: &Contents,
    reached: &mut Vec<String>,
) -> PageResult<Vec<v1::SubmitApplicationResponse>> {
    let (Chosen { service, form, .. }, key) = (&contents.chosen, reception.fields.get("key"));
    let (entries, note) = (contents.documents.iter().cloned(), Note::of(&reception.fields));
    // A case that a closed office has opened stays its own.
    let office = if note.office().is_empty() { &reception.office.code } else { note.office() };
    let documents =
        Vec::from_iter(entries.map(|entry| v1::SubmittedDocument { entry: Some(entry), files: Vec::new() }));
    let (count, mut stored) = (contents.answers.len().max(1), Vec::new());
    for n in 0..count {
        let answers = contents.answers.get(n).filter(|_| service.has_form);
        let application = v1::OpenCaseRequest {
            office: office.to_owned(),
            service: service.code.clone(),
            applicants: contents.applicants.clone(),
            ticket: reception.ticket().filter(|_| n == 0),
            edition: answers.map_or(0, |_| service.edition),
            answers_json: answers
                .map(|answers| Value::Object(answers.clone()).to_string())
                .unwrap_or_default(),
            ..Default::default()
        };
        let object =
            answers.filter(|_| count > 1).map(|answers| Sha256::digest(batch::object_of(form, answers)));
        let request = v1::SubmitApplicationRequest {
            application: Some(application),
            documents: documents.clone(),
            fee: contents
                .payment
                .as_ref()
                .filter(|_| !reception.has_ledgers())
                .map(|payment| payment.record(n, &vec![payment.due / count as u64; count])),
            key: format!("{key}{}", object.map(|object| hex::encode(&object[..8])).unwrap_or_default()),
            // A draft of the previous release has its case, but no key.
            case_id: if key.is_empty() { reception.fields.get("opened") } else { "" }.to_owned(),
            batch: if count > 1 { key } else { "" }.to_owned(),
            ..Default::default()
        };
        let reply = reception.signed.call(request).await?;
        reached.push(reply.case_id.clone());
        stored.push(reply);
    }
    Ok(stored)
}

/// Returns true if a submission has met a case that was withdrawn, or has needed a further case in an office that has closed. A case
/// that was turned away ends the reception instead.
async fn needs_new_cases(
    reception: &Reception,
    stored: &PageResult<Vec<v1::SubmitApplicationResponse>>,
) -> PageResult<bool> {
    let withdrawn = match stored {
        Ok(all) => all.iter().find(|one| one.state() == CaseState::Withdrawn).map(|one| &one.case_id),
        Err(error) if error.is(reason::OFFICE_CLOSED) => {
            return Ok(!["", &reception.office.code].contains(&Note::of(&reception.fields).office()));
        }
        Err(error) => error.details.get("case").filter(|_| error.is(reason::CASE_STEP_IMPOSSIBLE)),
    };
    let Some(id) = withdrawn else { return Ok(false) };
    let case = visits::case(&reception.signed, id).await?;
    Ok(case.state() == CaseState::Withdrawn && !case.acceptance_refused)
}

/// Stores the draft in its cases, of which there is at least one. The caller passes a refusal to [`refused`].
pub async fn store(
    reception: &mut Reception,
    contents: &Contents,
) -> PageResult<Vec<v1::SubmitApplicationResponse>> {
    super::moving::check_source(reception).await?;
    following::expect_further_unchanged(reception).await?;
    if !reception.fields.has("key") && (!reception.fields.has("opened") || contents.answers.len() > 1) {
        reception.record([("key", forms::new_id())]).await?;
    }
    let mut reached = Vec::new();
    let mut stored = submit(reception, contents, &mut reached).await;
    if needs_new_cases(reception, &stored).await? {
        let known = ["opened", "opened_all"].map(|name| reception.fields.get(name)).join(" ");
        let mut all = Vec::new();
        for id in known.split_whitespace().chain(reached.iter().map(String::as_str)) {
            all.extend((!all.contains(&id)).then_some(id));
        }
        let first = all.first().copied().unwrap_or_default().to_owned();
        reception.record([("opened", first), ("opened_all", all.join(" "))]).await?;
        withdraw(reception, true).await?;
        reception.record([("key", forms::new_id())]).await?;
        stored = submit(reception, contents, &mut reached).await;
    }
    let stored = stored?;
    let ids = Vec::from_iter(stored.iter().map(|one| one.case_id.as_str())).join(" ");
    withdraw_except(reception, &ids, true).await?;
    let is_reused =
        stored.iter().flat_map(|one| &one.warnings).any(|warning| warning == reason::PAYMENT_REUSED);
    let reused = contents
        .payment
        .as_ref()
        .filter(|_| is_reused)
        .map(|payment| payment.reference.clone())
        .unwrap_or_default();
    let reused = if reception.has_ledgers() { reception.fields.get("fee_reused").to_owned() } else { reused };
    let has_other_cases = reception.fields.get("opened_all") != ids;
    let mut marks = Fields::from_iter([
        ("opened", stored[0].case_id.clone()),
        ("opened_all", ids),
        ("fee_reused", reused),
    ]);
    // The note is taken from the cases that these fields name.
    reception.fields.merge(marks.clone());
    let now = Snapshot::read(reception).await?;
    let note = Note::of(&reception.fields)
        .with_rows(&stored[0].document_numbers, &contents.rows)
        .with_further(reception, &now)
        .await?;
    now.noted(reception, note).iter().for_each(|(name, text)| marks.set(name, text));
    reception.record_fields(marks).await?;
    if reception.has_ledgers() && stored.iter().all(|one| one.state() == CaseState::Draft) {
        super::paying::store(reception, contents, now, has_other_cases).await?;
    }
    Ok(stored)
}

/// Returns true if the reception has opened this case.
pub fn is_own(draft: &Fields, id: &str) -> bool {
    has(draft.get("opened_all"), id) || draft.get("opened") == id
}

/// Withdraws the reception's draft cases that are not in the list `kept`. If the reception `goes_on`, it takes their payments along.
async fn withdraw_except(reception: &mut Reception, kept: &str, goes_on: bool) -> PageResult<()> {
    let all = ["opened_all", "opened"]
        .map(|name| reception.fields.get(name))
        .into_iter()
        .find(|ids| !ids.is_empty());
    let all = all.unwrap_or_default().to_owned();
    let dropped = Vec::from_iter(all.split_whitespace().filter(|id| !has(kept, id)));
    if dropped.is_empty() {
        return Ok(());
    }
    let mut cases = Vec::new();
    for id in all.split_whitespace() {
        cases.push(visits::case(&reception.signed, id).await?);
    }
    // A case that has been accepted keeps its money.
    cases.retain(|case| case.number.is_empty() || case.state() == CaseState::Draft);
    if goes_on && reception.has_ledgers() {
        shares::carry(reception, &cases, &dropped).await?;
    }
    for case in cases.iter().filter(|case| dropped.contains(&case.case_id.as_str())) {
        if case.state() == CaseState::Draft {
            let step =
                Some(Step::Withdraw(v1::WithdrawStep { reason: "Приём прерван".to_owned() }));
            let advance = Some(v1::AdvanceCaseRequest { meta: None, case_id: case.case_id.clone(), step });
            crate::screens::cases::take_step(
                &reception.signed,
                v1::TakeStepRequest { advance, ..Default::default() },
            )
            .await?;
        }
    }
    Ok(())
}

/// Withdraws the reception's draft cases, and forgets them.
pub async fn withdraw(reception: &mut Reception, goes_on: bool) -> PageResult<()> {
    if !reception.fields.has("opened") {
        return Ok(());
    }
    withdraw_except(reception, "", goes_on).await?;
    reception
        .record(
            ["opened", "opened_all", "printed", following::NOTE, "submitted", "fee_other", "fee_sent"]
                .map(|name| (name, String::new())),
        )
        .await
}

/// Handles a failed submission: it shows the errors of a refusal at the fields that caused them.
pub async fn refused(reception: &mut Reception, error: PageError) -> PageResult<Response> {
    let (l, (mut invalid, party)) = (reception.l, applicant_errors(reception.l, &reception.fields, &error));
    let step = match party {
        Some(_) => "applicant",
        None if error.is(reason::EDITION_CHANGED) => "application",
        None if let Some(id) =
            error.details.get("case").filter(|_| error.is(reason::CASE_STEP_IMPOSSIBLE)) =>
        {
            reception.finish(id).await?;
            let title = l.t("Приём уже закончен", "The reception is over");
            let content = maud::html! {
            h1 { (title) }
            p.note role="status" { (l.t(
            "Решение по этим документам уже принято, и последние изменения в дело не попали. Проверьте дело и исправьте его там.",
            "These documents were decided on already, and the latest changes are not in the case. Check the case and correct it there.",
            )) }
            p { a.button href={ "/cases/" (id) } autofocus { (l.t("Открыть дело", "Open the case")) } }
            };
            return Ok(axum::response::IntoResponse::into_response(crate::ui::page::full(
                &reception.signed,
                title,
                content,
            )));
        }
        None => return Err(error),
    };
    invalid.set("step", step);
    let (base, turn) = (reception.base(), reception.fields.get("turn").to_owned());
    reception.save(&base, &turn, invalid).await?;
    Ok(party.map_or_else(|| reception.redirect(step), |n| reception.redirect_to_party(n)))
}

/// Converts a refusal's details to errors at the parties' fields, and returns the first party that has one.
fn applicant_errors(l: Language, draft: &Fields, error: &PageError) -> (Fields, Option<usize>) {
    let (mut invalid, mut first) = (Fields::default(), None);
    if ![reason::APPLICANT_INVALID, reason::FIELD_INVALID, reason::FIELD_TOO_LONG]
        .contains(&error.reason.as_str())
    {
        return (invalid, first);
    }
    let long = error.is(reason::FIELD_TOO_LONG).then(|| l.t("Слишком длинно", "Too long"));
    for (path, detail) in &error.details {
        let number = path.strip_prefix("applicants[").and_then(|rest| rest.split_once(']'));
        let Some(n) = number.and_then(|(number, _)| number.parse::<usize>().ok()) else { continue };
        let prefix = parties::prefix(n);
        let field = people::field_of(path, people::is_represented(&draft.within(&prefix)));
        invalid.set(
            format!("{prefix}wrong.{field}"),
            long.unwrap_or_else(|| people::refused(l, &field, detail)),
        );
        first = first.or(Some(n));
    }
    (invalid, first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_field_is_marked_at_its_own_party() {
        let l = Language::Russian;
        let mut error = PageError { reason: "APPLICANT_INVALID".to_owned(), ..PageError::new(l, "") };
        error.details.insert("applicants[1].identity.issued_on".to_owned(), String::new());
        let (invalid, party) = applicant_errors(l, &Fields::default(), &error);
        assert_eq!((invalid.has("p1.wrong.issued_on"), party), (true, Some(1)));
    }
}
