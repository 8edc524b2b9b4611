//! Describes a request for its audit record, where the entity that it changes says too little.
//!
//! A description is a list of `name=value` pairs. Its fields are chosen by hand, because it must never contain a secret or an
//! applicant's data.

use okno_domain::number::CaseNumber;
use okno_proto::v1;
use std::any::Any;

/// The maximum length of a subject, in characters.
const SUBJECT_MAX: usize = 512;
/// The end of the subject of a command that may or may not have taken effect.
pub const OUTCOME_UNKNOWN: &str = " outcome=unknown";

/// Cuts `text` to the length that a record may have.
pub fn bounded(text: &str) -> String {
    match text.char_indices().nth(SUBJECT_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Returns the description of `request`, or an empty string if it has none.
pub fn of(request: &dyn Any) -> String {
    macro_rules! describe {
        ($($Request:ident($one:ident) => $text:expr,)+) => {
            $(if let Some($one) = request.downcast_ref::<v1::$Request>() {
                return bounded(&$text);
            })+
        };
    }
    describe! {
        AdvanceCaseRequest(one) => step(one).unwrap_or_default(),
        PutPersonRequest(one) => one.person.as_ref().map(person).unwrap_or_default(),
        RemovePersonRequest(one) => format!("person={}", one.person_id),
        PutAbsenceRequest(one) => format!("person={}", one.person_id),
        RemoveAbsenceRequest(one) => format!("person={}", one.person_id),
        PutSignatoryRequest(one) => format!("person={}", one.person_id),
        SetEsiaLinkRequest(one) => format!("person={} esia={}", one.id, one.oid),
        PutGrantRequest(one) => one.grant.as_ref().map(grant).unwrap_or_default(),
        RevokeGrantRequest(one) => format!("holder={}/{}", one.kind, one.id),
        SetAccessModeRequest(one) => format!("mode={}", one.mode().as_str_name()),
        PutOfficeRequest(one) => one.office.as_ref().map(office).unwrap_or_default(),
        RemoveOfficeRequest(one) => format!("office={}", one.code),
        PutWindowRequest(one) => one.window.as_ref().map(window).unwrap_or_default(),
        RemoveWindowRequest(one) => format!("office={} window={}", one.office, one.number),
        PutQueueSettingsRequest(one) => format!("office={}", one.settings.as_ref().map_or("", |set| &set.office)),
        AdmitMachineRequest(one) => format!("office={} generation={}", one.office, one.generation),
        AddMemberRequest(one) => dry(format!("node={} address={}", one.node_id, one.address), one.dry_run),
        MoveMemberRequest(one) => dry(format!("node={} address={}", one.node_id, one.address), one.dry_run),
        PromoteMemberRequest(one) => dry(format!("node={}", one.node_id), one.dry_run),
        RemoveMemberRequest(one) => dry(format!("node={}", one.node_id), one.dry_run),
        TransferLeaderRequest(one) => format!("node={}", one.to),
        RaiseLevelRequest(one) => dry(format!("level={}", one.to), one.dry_run),
        ReleaseEntityRequest(one) => format!("entity={}", one.entity.as_ref().map_or("", |entity| &entity.id)),
        TakeBackImportRequest(one) => dry(format!("replace={}", one.replace), one.dry_run),
        InstallModuleRequest(one) => dry(format!("module={}", one.path), one.dry_run),
        PutReportSettingRequest(one) => dry(format!("report={}", one.code), one.dry_run),
        GetReportRequest(one) => one.query.as_ref().map(report).unwrap_or_default(),
        GetReportFileRequest(one) => one.query.as_ref().map(report).unwrap_or_default(),
        ListReportFactsRequest(one) => one.query.as_ref().map(report).unwrap_or_default(),
        ListAuditRecordsRequest(one) => format!("{} {}", holder(&one.principal), case(&one.case)).trim(),
        EraseRecordRequest(one) => format!("{} open={} despite_hold={}", record(&one.record), one.confirm_open, one.confirm_hold),
        PutHoldRequest(one) => format!("{} release={}", record(&one.record), one.release),
        PutRetentionTermRequest(one) => one.term.as_ref().map(term).unwrap_or_default(),
        ListAffectedPeopleRequest(one) => holder(&one.principal),
    }
    String::new()
}

/// Names the case and the step, if it is one that an inquiry needs to tell apart.
fn step(request: &v1::AdvanceCaseRequest) -> Option<String> {
    use v1::advance_case_request::Step;
    let step = match request.step.as_ref()? {
        Step::Accept(_) => "accept",
        Step::Withdraw(_) => "withdraw",
        Step::SendToAuthority(_) => "send",
        Step::Suspend(_) => "suspend",
        Step::Resume(_) => "resume",
        Step::Issue(_) => "issue",
        Step::Archive(_) => "archive",
        _ => return None,
    };
    Some(format!("case/{} step={step}", uuid::Uuid::try_parse(&request.case_id).ok()?))
}

fn dry(text: String, dry_run: bool) -> String {
    if dry_run { text + " dry_run=true" } else { text }
}

fn holder(principal: &str) -> String {
    if principal.is_empty() { String::new() } else { format!("holder={principal}") }
}

/// Names the case in a typed text. Other text is left out, because it may be a person's name or number.
fn case(text: &str) -> String {
    let named = text.parse::<CaseNumber>().map(|number| number.to_string()).ok();
    let named = named.or_else(|| Some(uuid::Uuid::try_parse(text.trim()).ok()?.to_string()));
    named.map(|case| format!("case={case}")).unwrap_or_default()
}

/// Names a case, a complaint or a register entry in a typed text.
fn record(text: &str) -> String {
    let is_named = text.is_ascii() && (text.starts_with("complaint/") || text.starts_with("entry/"));
    if is_named { format!("record={text}") } else { case(text) }
}

fn term(term: &v1::RetentionTerm) -> String {
    format!("kind={} scope={} term={}", term.kind, term.scope, term.term)
}

fn person(person: &v1::OfficePerson) -> String {
    let authority = person.position.as_ref().filter(|position| !position.authority.is_empty());
    let authority = authority
        .map(|at| format!(" authority={} department={}", at.authority, at.department.replace(' ', "_")));
    let (offices, authority) = (person.offices.join(","), authority.unwrap_or_default());
    format!("person={} role={} offices={offices}{authority}", person.person_id, person.role)
}

fn grant(grant: &v1::Grant) -> String {
    let [actions, offices, services] =
        [&grant.actions, &grant.offices, &grant.services].map(|list| list.join(","));
    let (kind, id, all) = (&grant.kind, &grant.id, grant.all_cases);
    format!("holder={kind}/{id} all_cases={all} actions={actions} offices={offices} services={services}")
}

fn office(office: &v1::Office) -> String {
    format!("office={} kiosks={}", office.code, office.kiosks.join(","))
}

fn window(window: &v1::Window) -> String {
    let scanner = window.scanner.as_ref().map(|one| format!(" scanner={}", one.address)).unwrap_or_default();
    format!("office={} window={} workstation={}{scanner}", window.office, window.number, window.workstation)
}

fn report(query: &v1::ReportQuery) -> String {
    format!("report={} from={} to={}", query.report, query.from, query.to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_says_who_got_which_role_and_holds_no_secret() {
        let person = v1::OfficePerson {
            person_id: "anna".into(),
            role: "auditor".into(),
            offices: vec!["42-01".into()],
            ..Default::default()
        };
        let put = v1::PutPersonRequest { meta: None, person: Some(person) };
        assert_eq!(of(&put), "person=anna role=auditor offices=42-01");
        assert_eq!(of(&v1::PutAccountRequest { password: "secret".into(), ..Default::default() }), "");
        assert_eq!(of(&v1::InviteMachineRequest { code: "secret".into(), ..Default::default() }), "");
        assert_eq!(of(&v1::ListAuditRecordsRequest { person: "Образцова".into(), ..Default::default() }), "");
    }
}
