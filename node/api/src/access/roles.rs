//! The methods that directors, couriers, call-centre operators and authorities' staff may call (R-S1).
//!
//! They share the certificate kind `operator` with the offices' staff, and some methods serve every `operator`. These
//! lists close all other methods to them, including future ones. A listed method still makes its own checks.

use crate::failure::Failure;
use okno_domain::{
    directory::{Directory, Role},
    refusal::{ACCESS_DENIED, refuse},
};
use okno_infra::identity::{Caller, Kind};

/// Services of `okno.v1`, each with the names of its methods, separated by spaces.
type Methods = &'static [(&'static str, &'static str)];

/// One's own account, what a client needs to connect, and public information.
const COMMON: Methods = &[
    ("AccountService", "GetSession SignOut SetPassword SetSecondFactor"),
    ("EsiaService", "LinkEsia SetEsiaLink"),
    ("ClusterService", "GetStatus ListMembers WatchNotices"),
    ("CatalogueService", "GetService ListServices ListServiceSummaries ListAuthorities GetCalendar"),
    ("DirectoryService", "GetOffice ListOffices GetQueueSettings"),
    ("GuideService", "GetGuide ListGuides"),
];

const DIRECTOR: Methods = &[
    ("CaseService", "GetCase GetAnswers GetCaseHistory ListCases"),
    ("WorkService", "ListWork ListComments"),
    ("ComplexRequestService", "GetComplexRequest"),
    ("MigrationService", "ExportCases"),
    ("ScanService", "ListScans"),
    ("PictureService", "GetPicture"),
    ("FileService", "GetFile GetFileContent"),
    ("DirectoryService", "GetPerson ListPeople ListAbsences"),
    ("ReportService", "ListReports GetReport GetReportFile ListReportFacts"),
    ("RegisterService", "ListRegisters"),
    ("TroubleService", "ListSigns"),
    ("MarkService", "GetMarkSummary"),
    ("ComplaintService", "GetComplaint ListComplaints GetComplaintCounts RenderComplaint"),
    ("ComplaintService", "EndComplaint CorrectComplaint RevokeComplaintDecision RecordComplaintAnswerSent"),
    ("ComplaintService", "RemoveComplaintFile"),
];

const COURIER: Methods = &[("HandoverService", "ListTransfers GetTransfer HandOverTransfer")];

const CALL_OPERATOR: Methods =
    &[("CallCentreService", "FindCaseStatus"), ("QueueService", "ListSlots BookSlot CancelBooking")];

const AUTHORITY: Methods = &[
    ("AuthorityService", "ListAuthoritySets GetAuthoritySet HandleAuthoritySet"),
    ("FileService", "GetFile GetFileContent"),
];

fn may_call(role: Role, path: &str) -> bool {
    let own = match role {
        Role::Director => DIRECTOR,
        Role::Courier => COURIER,
        Role::CallOperator => CALL_OPERATOR,
        Role::Authority => AUTHORITY,
        Role::Officer | Role::Head | Role::Administrator | Role::Auditor | Role::Editor | Role::Security => {
            return true;
        }
    };
    let Some((service, method)) = path.strip_prefix("/okno.v1.").and_then(|path| path.split_once('/')) else {
        // Health checks and reflection are open to every client.
        return path.starts_with("/grpc.");
    };
    COMMON
        .iter()
        .chain(own)
        .any(|(name, methods)| *name == service && methods.split(' ').any(|one| one == method))
}

/// Refuses a person whose role may not call the method. Other kinds of caller pass.
pub fn check_method(caller: &Caller, path: &str, directory: &Directory) -> Result<(), Failure> {
    match directory.person(&caller.id) {
        Some(person) if caller.kind == Kind::Operator && !may_call(person.role, path) => {
            Err(Failure::Refused(refuse(ACCESS_DENIED).with("role", person.role.name())))
        }
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{RULES, find};

    #[test]
    fn every_listed_method_exists_and_serves_people() {
        for (service, methods) in [COMMON, DIRECTOR, COURIER, CALL_OPERATOR, AUTHORITY].concat() {
            for method in methods.split(' ') {
                let rule = find(&format!("/okno.v1.{service}/{method}")).map(|index| RULES[index]);
                assert!(rule.is_some_and(|rule| rule.kinds.contains(Kind::Operator)), "{service}/{method}");
            }
        }
    }

    #[test]
    fn an_unlisted_method_is_closed() {
        for role in [Role::Director, Role::Courier, Role::CallOperator, Role::Authority] {
            assert!(may_call(role, "/okno.v1.AccountService/GetSession"));
            assert!(!may_call(role, "/okno.v1.CaseService/AdvanceCase"));
            assert!(!may_call(role, "/okno.v1.FutureService/GetSession"));
            assert_eq!(may_call(role, "/okno.v1.CaseService/GetCase"), role == Role::Director);
        }
    }
}
