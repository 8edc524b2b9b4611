//! Says how the calls of each method are recorded in the audit trail (R-S3).
//!
//! A method whose name does not show that it only reads is recorded as a change unless this file says otherwise, so a new
//! method cannot be forgotten. Denials are recorded for all methods.

use super::{Listener, Rule};
use okno_infra::security_log::Action;

/// How the successful calls of a method are recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recorded {
    Never,
    /// A call is recorded as a read if its handler names personal data.
    Reads,
    /// A call is recorded as a read if it hands messages about cases to a connector.
    Deliveries,
    As(Action),
}

/// The beginnings of the names of methods that change nothing.
const READS: &[&str] =
    &["Get", "List", "Show", "Watch", "Check", "Preview", "Inspect", "Propose", "Find", "Fetch", "Render"];

pub fn of(rule: &Rule) -> Recorded {
    let path = rule.method.strip_prefix("/okno.v1.").filter(|_| rule.listener == Listener::Clients);
    let Some((service, method)) = path.and_then(|path| path.split_once('/')) else { return Recorded::Never };
    let reads = rule.class.is_none() && READS.iter().any(|read| method.starts_with(read));
    Recorded::As(match (service, method) {
        (_, "SignIn" | "SignInByEsia") => Action::SignIn,
        (_, "SignOut") => Action::SignOut,
        (_, "GetReport" | "GetReportFile" | "ListReportFacts" | "ListJournalLines")
        | (_, "GetFileContent" | "GetSheet" | "PrintCaseForm" | "PrintPaymentDocument" | "PrintTransfer")
        | (_, "GetPersonExport" | "RenderComplaint" | "RenderComplexReceipt" | "ExportCases")
        | (_, "CreateBackup" | "GetSupportData" | "GetCaseProof") => Action::Exported,
        ("AuditService", _) => Action::Read,
        (_, "AttachConnector" | "PullMessages" | "SettleMessages") => return Recorded::Deliveries,
        _ if reads || rule.personal && rule.class.is_none() => return Recorded::Reads,
        // Queue traffic, autosaves and the programs' own traffic are too frequent, and the journal has their changes.
        ("QueueService" | "WorkstationService" | "DraftService" | "OfficeLineService", _)
        | (_, "AcknowledgeMessages" | "NoteMessages" | "UploadPiece" | "ReturnFile")
        | (_, "BeginEsia" | "ExportService" | "PlaceMarker" | "WriteCanary") => return Recorded::Never,
        ("AccessService" | "AccountService" | "EsiaService", _)
        | (_, "PutPerson" | "RemovePerson" | "PutSignatory")
        | (_, "InviteMachine" | "AdmitMachine" | "GiveUpMachine") => Action::RightsChanged,
        ("DirectoryService" | "CatalogueService" | "ClusterService" | "OperationsService", _)
        | ("BlankService" | "GuideService" | "ReportService", _)
        | (_, "InstallModule" | "PauseChannel" | "ResumeChannel" | "DrainChannel" | "PutRegister")
        | (_, "PutRetentionTerm" | "PutPrivacySettings")
        | (_, "PutForm" | "ResetForm" | "LoadMarkRules" | "LoadNoticeRules") => Action::SettingsChanged,
        _ => Action::Changed,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{RULES, find};

    #[test]
    fn methods_are_recorded_by_what_they_do() {
        for (method, expected) in [
            ("CaseService/GetCase", Recorded::Reads),
            ("CaseService/AdvanceCase", Recorded::As(Action::Changed)),
            ("HandoverService/CheckOffCase", Recorded::As(Action::Changed)),
            ("ComplaintService/EndComplaint", Recorded::As(Action::Changed)),
            ("DirectoryService/PutPerson", Recorded::As(Action::RightsChanged)),
            ("AccountService/PutAccount", Recorded::As(Action::RightsChanged)),
            ("ClusterService/RaiseLevel", Recorded::As(Action::SettingsChanged)),
            ("BackupService/CreateBackup", Recorded::As(Action::Exported)),
            ("QueueService/ListBookings", Recorded::Reads),
            ("QueueService/CallNext", Recorded::Never),
            ("DraftService/PutDraft", Recorded::Never),
        ] {
            assert_eq!(of(&RULES[find(&format!("/okno.v1.{method}")).unwrap()]), expected, "{method}");
        }
    }

    #[test]
    fn no_personal_method_goes_unrecorded() {
        for rule in RULES.iter().filter(|rule| rule.personal) {
            assert_ne!(of(rule), Recorded::Never, "{}", rule.method);
        }
    }
}
