//! `oknoctl case show` and `oknoctl case internal-requests`: display a case, and the requests that wait for
//! an answer within the centre.

use super::{applicants, case_answers, case_fee, cases::format_deadline};
use crate::cli::{
    Failure, Session,
    output::{self, Format, enum_name, key_values, table, timestamp},
};
use okno_client::v1::{
    Case, CaseOutcome, Document, DocumentHandling, GetAnswersRequest, GetCaseRequest, InteragencyRequest,
    ListInternalRequestsRequest, Route,
};

pub async fn run(session: &Session, case_id: String) -> Result<(), Failure> {
    let response = session.call(GetCaseRequest { read: session.read(), case_id: case_id.clone() }).await?;
    let mut answers = String::new();
    if session.format == Format::Table && response.case.as_ref().is_some_and(|case| case.has_answers) {
        let read = session.call(GetAnswersRequest { read: session.read(), case_id }).await?;
        answers = format!("\n\n{}", case_answers::text(&read)?);
    }
    output::print(session.format, &response, |r| {
        let served = r.meta.as_ref().map_or(0, |m| m.served_by);
        r.case.as_ref().map(|case| show(case, served) + &answers).unwrap_or_default()
    });
    Ok(())
}

pub async fn internal_requests(session: &Session, office: String) -> Result<(), Failure> {
    let response = session.call(ListInternalRequestsRequest { read: session.read(), office }).await?;
    output::print(session.format, &response, |r| {
        let rows = r.requests.iter().map(|one| {
            let (case, request) =
                (one.case.clone().unwrap_or_default(), one.request.clone().unwrap_or_default());
            [case.number, request.number.to_string(), addressee(&request), request.subject, request.due]
        });
        let mut text = table(["CASE", "REQUEST", "TO", "SUBJECT", "DUE"], rows);
        if r.truncated {
            text.push_str("\nthe office has more requests than are listed");
        }
        text
    });
    Ok(())
}

/// Returns the authority of an interagency request, or the addressee of an internal one.
fn addressee(request: &InteragencyRequest) -> String {
    let Some(to) = &request.addressee else { return request.authority.clone() };
    format!("{} {}", enum_name(to.kind().as_str_name(), "ADDRESSEE_KIND_"), to.name).trim_end().to_owned()
}

/// Returns what the office took, in the words of `case add-document --form`.
fn document_form(document: &Document) -> String {
    match document.handling() {
        DocumentHandling::Unspecified => enum_name(document.form().as_str_name(), "DOCUMENT_FORM_"),
        DocumentHandling::OriginalAndCopy => "both".to_owned(),
        DocumentHandling::Shown => "shown".to_owned(),
    }
}

fn show(case: &Case, served_by: u64) -> String {
    let parties: Vec<_> = case
        .parties
        .iter()
        .filter(|_| case.parties.len() > 1)
        .map(|one| {
            format!(
                "id {} {}{}",
                one.party_id,
                one.name,
                if one.received_by.is_empty() { "" } else { " (collected)" }
            )
        })
        .collect();
    let applicants: Vec<_> = case.applicants.iter().map(applicants::line).collect();
    let ticket = case.ticket.as_ref().map(|t| format!("{} of {} ({})", t.number, t.day, case.ticket_link));
    let suspension = case.suspension.as_ref().map(|s| {
        let until = if s.until.is_empty() {
            "until the cause is gone".to_owned()
        } else {
            format!("until {}", s.until)
        };
        format!("{} since {} {until}", s.reason, s.since)
    });
    let outcome = if case.outcome() == CaseOutcome::Unspecified {
        String::new()
    } else {
        enum_name(case.outcome().as_str_name(), "CASE_OUTCOME_")
    };
    let route = match case.route() {
        Route::Unspecified => String::new(),
        route => enum_name(route.as_str_name(), "ROUTE_"),
    };
    let grounds = case.grounds.iter().map(|ground| {
        format!("{} {}", ground.code, ground.name.as_ref().map_or("", |name| name.ru.as_str()))
    });
    let mut flags = Vec::new();
    for (set, text) in [
        (case.term_unverified, "the service's term is not verified against its act"),
        (case.suspension_over, "the suspension is over"),
        (case.storage_over, "the result lies longer than its storage term"),
        (case.documents_unknown, "imported from the previous system, whose list of documents is unknown"),
        (case.annulled, "annulled as entered by mistake"),
        (case.acceptance_refused, "the office refused to accept the application"),
    ] {
        if set {
            flags.push(text);
        }
    }
    let mut text = key_values([
        ("case", case.case_id.clone()),
        ("number", case.number.clone()),
        ("old number", case.old_number.clone()),
        ("office", case.office.clone()),
        ("paper", case.location.as_ref().map(super::region::location).unwrap_or_default()),
        ("service", format!("{} {}", case.service, case.service_name)),
        ("edition", if case.edition == 0 { String::new() } else { case.edition.to_string() }),
        ("route", route),
        ("state", enum_name(case.state().as_str_name(), "CASE_STATE_")),
        ("next steps", case.next_steps.join(", ")),
        ("applicants", applicants.join("; ")),
        ("parties", parties.join("; ")),
        ("fee", case.fee.as_ref().map(case_fee::line).unwrap_or_default()),
        ("due", case.deadline.as_ref().map(format_deadline).unwrap_or_default()),
        ("authority due", case.authority_deadline.as_ref().map(format_deadline).unwrap_or_default()),
        ("transfer due", case.transfer_due.clone()),
        ("returned for", case.returned.as_ref().map(|returned| returned.reason.clone()).unwrap_or_default()),
        ("suspended", suspension.unwrap_or_default()),
        ("reason", case.reason.clone()),
        ("grounds", grounds.collect::<Vec<_>>().join("; ")),
        ("missing documents", case.missing_documents.join(", ")),
        ("outcome", outcome),
        ("reference", case.reference.clone()),
        ("keep until", case.keep_until.clone()),
        ("received by", case.received_by.clone()),
        ("ticket", ticket.unwrap_or_default()),
        ("opened", output::opened(case.opened_at.as_ref(), &case.opened_on)),
        ("changed", timestamp(case.changed_at.as_ref())),
        ("note", case.note.clone()),
        ("marks", flags.join("; ")),
        ("warnings", case.warnings.join("; ")),
        ("read from", format!("node {served_by}")),
    ]);
    if !case.documents.is_empty() {
        let rows = case.documents.iter().map(|d| {
            [
                d.number.to_string(),
                d.kind.clone(),
                document_form(d),
                d.sheets.to_string(),
                d.reference.clone(),
            ]
        });
        text.push_str("\n\n");
        text.push_str(&table(["DOC", "KIND", "FORM", "SHEETS", "REFERENCE"], rows));
    }
    if !case.interagency_requests.is_empty() {
        let rows = case.interagency_requests.iter().map(|r| {
            let answered = match (&r.answered_at, r.due.as_str()) {
                (Some(_), _) => r.answer.clone(),
                (None, "") => "waiting".to_owned(),
                (None, due) => format!("waiting, due {due}"),
            };
            // The request that came with an import has the case's day and no time.
            let day = if r.sent_at == case.opened_at { case.opened_on.as_str() } else { "" };
            [
                r.number.to_string(),
                addressee(r),
                r.subject.clone(),
                format!(
                    "{} {}",
                    output::opened(r.sent_at.as_ref(), day),
                    crate::cli::integration::correspondence::way(r.sent_by.as_ref())
                )
                .trim_end()
                .to_owned(),
                format!(
                    "{answered} {}",
                    crate::cli::integration::correspondence::way(r.answered_by.as_ref())
                )
                .trim_end()
                .to_owned(),
            ]
        });
        text.push_str("\n\n");
        text.push_str(&table(["REQUEST", "AUTHORITY", "SUBJECT", "SENT", "ANSWER"], rows));
    }
    let revoked = case.revoked_steps.iter().map(|s| (s, if s.step == "revoke" { "" } else { " (revoked)" }));
    let mut steps: Vec<_> = case.steps.iter().map(|s| (s, "")).chain(revoked).collect();
    steps.sort_by_key(|(s, _)| s.number);
    if !steps.is_empty() {
        let rows = steps.into_iter().map(|(s, mark)| {
            [
                s.number.to_string(),
                format!("{}{mark}", s.step),
                enum_name(s.to().as_str_name(), "CASE_STATE_"),
                timestamp(s.time.as_ref()),
                s.actor.as_ref().map(|a| format!("{}/{}", a.kind, a.id)).unwrap_or_default(),
            ]
        });
        text.push_str("\n\n");
        text.push_str(&table(["STEP", "WHAT", "STATE", "TIME", "BY"], rows));
    }
    text
}
