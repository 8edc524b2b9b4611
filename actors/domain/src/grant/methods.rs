//! The actions that each method of the contract needs. A method that is not listed here is closed to a portal or
//! connector with limited rights, and needs the widest action of an `admin` certificate.

use super::{
    Action::{
        self, AddDocuments, AnswerEnquiries, AnswerRequests, Book, BringRatings, ChooseNotices, Configure,
        EnterRefusal, EnterResult, ManageAccess, OpenCases, ReadCases, ReadQueues, ReadRegisters,
        ReportQueues, Resume, ReturnForCorrection, RunCluster, ServeChannels, Suspend, TakeBackups, Withdraw,
    },
    Grant, Grantee,
};

impl Grant {
    /// Returns true if the holder may call the method with this gRPC path. `personal` says whether its response
    /// holds personal data. An empty grant allows no method.
    pub fn may_call(&self, path: &str, personal: bool) -> bool {
        let (service, method) = path.rsplit_once('/').unwrap_or_default();
        let service = service.rsplit('.').next().unwrap_or_default();
        let any_of = if is_public(service, method) {
            Action::ALL
        } else if self.kind == Grantee::Admin {
            of_admin(service, method, personal)
        } else {
            of_outside_system(service, method)
        };
        any_of.iter().any(|action| self.allows(*action))
    }
}

/// Returns true for the methods that every client needs, and for public information.
fn is_public(service: &str, method: &str) -> bool {
    matches!(
        (service, method),
        ("Health" | "ServerReflection" | "PublicationService", _)
            | ("ClusterService", "GetStatus" | "ListMembers" | "WatchNotices")
            | (
                "CatalogueService",
                "GetService" | "ListServices" | "ListServiceSummaries" | "ListAuthorities" | "GetCalendar"
            )
            | ("DirectoryService", "GetOffice" | "ListOffices" | "ListWindows" | "GetQueueSettings")
            | ("GuideService", "GetGuide" | "ListGuides")
            | ("NoticeService", "GetNoticeRules")
            | ("QueueService", "ListSlots")
            | ("RegisterService", "ListRegisters" | "ListPublicEntries")
    )
}

fn of_outside_system(service: &str, method: &str) -> &'static [Action] {
    match (service, method) {
        ("CaseService", "GetCase") => &[ReadCases, AnswerEnquiries],
        ("CaseService", "GetAnswers" | "GetCaseHistory" | "WatchCases")
        | ("ScanService", "ListScans")
        | ("NoticeService", "ListCaseNotices") => &[ReadCases],
        ("CaseService", "OpenCase" | "PutAnswers") => &[OpenCases],
        ("CaseService", "AddDocument" | "RemoveDocument") | ("ScanService", _) => &[AddDocuments],
        ("CaseService", "AdvanceCase") => {
            &[Withdraw, AnswerRequests, Suspend, Resume, ReturnForCorrection, EnterResult, EnterRefusal]
        }
        ("NoticeService", "ChooseNotices") => &[ChooseNotices],
        ("FileService" | "PictureService", _) => &[AddDocuments, ServeChannels],
        ("Connectors", _) => &[ServeChannels],
        ("QueueService", "BookSlot" | "CancelBooking") => &[Book],
        ("QueueService", "ListBookings" | "WatchQueue") => &[Book, ReadQueues],
        ("QueueService", "ListTickets" | "ListDesks" | "GetQueueStatistics" | "WatchBoard")
        | ("ComplaintService", "GetComplaintCounts") => &[ReadQueues],
        ("QueueService", "TellOutsideEvent") => &[ReportQueues],
        ("RegisterService", "ListRegisterEntries" | "GetRegisterEntry") => &[ReadRegisters],
        ("MarkService", "BringMark") => &[BringRatings],
        _ => &[],
    }
}

fn of_admin(service: &str, method: &str, personal: bool) -> &'static [Action] {
    match (service, method) {
        // Official blanks are files too. The handlers refuse other files without `ReadCases`.
        ("FileService", "GetFile" | "GetFileContent") => &[ReadCases, Configure],
        _ if personal => &[ReadCases],
        // Logs, the journal, reports and tickets name people or cases.
        ("OperationsService", "GetSupportData")
        | ("QueueService" | "TroubleService" | "ComplaintService" | "HandoverService", _)
        | ("MarkService", "GetMarkSummary")
        | ("ReportService", "ListReports" | "GetReport" | "GetReportFile" | "ListReportFacts")
        | ("ReportService", "ListJournalLines") => &[ReadCases],
        (
            "ClusterService",
            "TransferLeader" | "AddMember" | "MoveMember" | "PromoteMember" | "RemoveMember"
            | "ReleaseEntity" | "PlaceMarker" | "RaiseLevel" | "GetDigests" | "ListSystemEvents",
        )
        | (
            "OperationsService",
            "ListAlarms" | "GetHealth" | "GetMetrics" | "GetLogFilter" | "SetLogFilter" | "ListCallers"
            | "RestartConnector",
        )
        | ("DrillService", _)
        | ("FileService", "GetFilesStatus")
        | ("AuditService", "CheckAuditTrail")
        | ("ChannelService", "PauseChannel" | "ResumeChannel" | "DrainChannel") => &[RunCluster],
        ("ChannelService", "ListChannels" | "ShowChannel")
        | ("OfficeService", "ListOfficeMachines")
        | ("PrivacyService", "PurgeNode")
        | ("AccessService", "ListGrants") => &[RunCluster, ManageAccess],
        ("BackupService", "ListBackups") | ("ProofService", "ListCheckpoints") => &[RunCluster, TakeBackups],
        ("BackupService", _) => &[TakeBackups],
        ("CatalogueService", "LoadCatalogue" | "PublishServices" | "ExportService")
        | ("FormService" | "BlankService" | "GuideService", _)
        | ("FileService", "UploadPiece" | "FinishUpload")
        | ("DeskService", "ListDataKinds")
        | ("DirectoryService", "PutQueueSettings") => &[Configure],
        _ => &[ManageAccess],
    }
}
