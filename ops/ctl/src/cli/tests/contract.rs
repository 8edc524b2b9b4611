//! Checks that every API method has an `oknoctl` command. Each command line runs against a mock node, which
//! must receive the corresponding call.

use super::{Cli, parse};
use crate::cli::{Session, dispatch};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use okno_client::{Client, Settings, TlsFiles};
use okno_proto::FILE_DESCRIPTOR_SET;
use prost::Message as _;
use std::{collections::BTreeSet, convert::Infallible, future::ready, io, path::PathBuf};
use tokio::{io::DuplexStream, sync::mpsc};
use tonic::transport::{Channel, Endpoint, Uri};

const CASE: &str = "0198c0de-0000-7000-8000-000000000001";

/// Pairs of a method and a command line that calls it. `CASE` is replaced by a case id, and `FILE` by an
/// existing file.
const LINES: &[(&str, &str)] = &[
    ("AccountService/SignIn", "call AccountService/SignIn"),
    ("AccountService/SignOut", "call AccountService/SignOut"),
    ("AccountService/GetSession", "call AccountService/GetSession"),
    ("AccountService/SetPassword", "call AccountService/SetPassword"),
    ("AccountService/SetSecondFactor", "call AccountService/SetSecondFactor"),
    ("EsiaService/BeginEsia", "call EsiaService/BeginEsia"),
    ("EsiaService/SignInByEsia", "call EsiaService/SignInByEsia"),
    ("EsiaService/LinkEsia", "call EsiaService/LinkEsia"),
    ("EsiaService/SetEsiaLink", "account esia anna 1000000001"),
    ("AccountService/PutAccount", "account device kiosk hall-1"),
    ("AccountService/CloseAccount", "account close anna"),
    ("AccountService/UnlockAccount", "account unlock anna"),
    ("AccountService/ListAccounts", "account list"),
    ("ApplicantService/GetProgress", "call ApplicantService/GetProgress"),
    ("ApplicantService/ListVisitSlots", "call ApplicantService/ListVisitSlots"),
    ("ApplicantService/BookVisit", "call ApplicantService/BookVisit"),
    ("ApplicantService/CancelVisit", "call ApplicantService/CancelVisit"),
    ("ApplicantService/SendResultCode", "call ApplicantService/SendResultCode"),
    ("ApplicantService/DownloadResult", "call ApplicantService/DownloadResult"),
    ("AppointmentService/ListAppointmentOffices", "call AppointmentService/ListAppointmentOffices"),
    ("AppointmentService/ListAppointmentTimes", "call AppointmentService/ListAppointmentTimes"),
    ("AppointmentService/SendAppointmentCode", "call AppointmentService/SendAppointmentCode"),
    ("AppointmentService/BookAppointment", "call AppointmentService/BookAppointment"),
    ("AppointmentService/GetAppointment", "call AppointmentService/GetAppointment"),
    ("AppointmentService/MoveAppointment", "call AppointmentService/MoveAppointment"),
    ("AppointmentService/CancelAppointment", "call AppointmentService/CancelAppointment"),
    ("AppointmentService/GetPlace", "call AppointmentService/GetPlace"),
    ("AuditService/ListAuditRecords", "audit records --by anna"),
    ("AuditService/ListAffectedPeople", "audit affected anna"),
    ("AuditService/ListUnusualActivity", "audit unusual"),
    ("AuditService/ListRights", "audit rights"),
    ("AuditService/CheckAuditTrail", "audit check"),
    ("BackupService/CreateBackup", "backup now"),
    ("BackupService/ListBackups", "backup list"),
    ("BackupService/ListMissingFiles", "backup missing-files"),
    ("BackupService/ReturnFile", "call BackupService/ReturnFile"),
    (
        "ApplicationService/SubmitApplication",
        "case submit --office c1 --service s --person Примеров --snils 11223344595 --document photo:2",
    ),
    ("ApplicationService/CheckAnswers", "call ApplicationService/CheckAnswers"),
    ("CaseService/OpenCase", "case open --office c1 --service s --person Примеров --snils 11223344595"),
    ("CaseService/AddDocument", "case add-document CASE --kind passport"),
    ("CaseService/RemoveDocument", "case remove-document CASE 1"),
    ("CaseService/AdvanceCase", "case advance CASE accept"),
    ("CaseService/TakeOverCase", "case take-over CASE"),
    ("WorkService/ListWork", "work list --state accepted,issued --urgency overdue --order deadline"),
    ("WorkService/AssignCase", "work assign CASE --to anna"),
    ("WorkService/AddComment", "work comment CASE text --to anna"),
    ("WorkService/ListComments", "work comments CASE"),
    ("WorkService/ListUnreadComments", "work unread"),
    ("WorkService/MarkCommentRead", "work read CASE 1"),
    ("CaseService/CorrectApplicants", "call CaseService/CorrectApplicants"),
    ("CaseService/PutAnswers", "case answers CASE --set ANSWERS"),
    ("CaseService/GetAnswers", "case answers CASE"),
    ("CaseService/RecordFee", "case fee CASE --reference 17 --paid 350,50 --checked"),
    ("CaseService/ListInternalRequests", "case internal-requests --office c1"),
    ("CaseService/GetCase", "case show CASE"),
    ("CaseService/ListCases", "case list --office c1"),
    ("CaseService/GetCaseHistory", "case history CASE"),
    ("ProofService/GetCaseProof", "case proof CASE"),
    ("ProofService/ListCheckpoints", "proof deposit ."),
    ("CaseService/WatchCases", "case watch"),
    ("ScanService/AddScan", "scan add CASE 1 0a=паспорт.pdf"),
    ("ScanService/ArrangeScan", "call ScanService/ArrangeScan"),
    ("ScanService/ComposeScan", "scan compose CASE 1"),
    ("ScanService/AttachSignature", "scan sign CASE 1 --signs 0a --signature 0b"),
    ("ScanService/CertifyScan", "scan certify CASE 1 --signs 0a --signature 0b"),
    ("ScanService/ListScans", "scan list CASE"),
    ("CatalogueService/CheckCatalogue", "call CatalogueService/CheckCatalogue"),
    ("CatalogueService/LoadCatalogue", "call CatalogueService/LoadCatalogue"),
    ("TroubleService/ListSigns", "signs --office c1"),
    ("CatalogueService/GetService", "catalogue show sfr.snils"),
    ("CatalogueService/ListServices", "catalogue show"),
    ("CatalogueService/ListServiceSummaries", "catalogue import SERVICES --term 5 --authority mfc --group Д"),
    ("CatalogueService/ListAuthorities", "catalogue import SERVICES --term 5 --authority mfc --group Д"),
    ("CatalogueService/PublishServices", "catalogue import SERVICES --term 5 --authority mfc --group Д"),
    ("CatalogueService/ExportService", "catalogue export sfr.snils"),
    ("CatalogueService/GetCalendar", "catalogue calendar 2026"),
    (
        "ComplaintService/RecordComplaint",
        "complaint record --office c1 --complainant Примеров --ground other --text Душно",
    ),
    ("ComplaintService/EndComplaint", "complaint end CASE --outcome upheld --answer Проветрили"),
    ("ComplaintService/GetComplaint", "complaint show CASE"),
    ("ComplaintService/CorrectComplaint", "complaint correct CASE --text Жарко --reason Описка"),
    ("ComplaintService/RevokeComplaintDecision", "complaint revoke CASE --reason Описка"),
    ("ComplaintService/AttachComplaintFiles", "call ComplaintService/AttachComplaintFiles"),
    ("ComplaintService/RemoveComplaintFile", "complaint detach CASE 00 --reason Чужой"),
    ("ComplaintService/RecordComplaintAnswerSent", "complaint sent CASE --means Письмом"),
    ("ComplaintService/RenderComplaint", "complaint print CASE --answer"),
    ("ComplexRequestService/JoinComplexRequest", "complex join CASE --after CASE"),
    ("ComplexRequestService/StopWaiting", "complex proceed CASE --reason Принёс"),
    ("ComplexRequestService/GetComplexRequest", "complex show CASE"),
    ("ComplexRequestService/RenderComplexReceipt", "complex receipt CASE"),
    ("ComplaintService/ListComplaints", "complaint list --office c1 --open"),
    ("ComplaintService/GetComplaintCounts", "complaint count --office c1 --from 01.01.2026"),
    (
        "CorrespondenceService/RecordRequest",
        "request send CASE --authority ЗАГС --subject Брак --by letter --number 1",
    ),
    ("CorrespondenceService/RecordAnswer", "request answer CASE 1 --answer Да --by fax"),
    ("LedgerService/PutPayment", "call LedgerService/PutPayment"),
    ("LedgerService/CancelRefund", "call LedgerService/CancelRefund"),
    ("LedgerService/ConfirmDelivery", "call LedgerService/ConfirmDelivery"),
    ("LedgerService/NameResult", "call LedgerService/NameResult"),
    ("LedgerService/WaiveRequest", "call LedgerService/WaiveRequest"),
    ("LedgerService/SettleDispute", "call LedgerService/SettleDispute"),
    ("LedgerService/MoveCase", "call LedgerService/MoveCase"),
    ("LedgerService/MovePapers", "call LedgerService/MovePapers"),
    ("LedgerService/RecallPapers", "call LedgerService/RecallPapers"),
    ("LedgerService/ReturnResult", "call LedgerService/ReturnResult"),
    ("LedgerService/TakeStep", "call LedgerService/TakeStep"),
    ("LedgerService/CorrectBatch", "call LedgerService/CorrectBatch"),
    ("LedgerService/CloseCaseTask", "call LedgerService/CloseCaseTask"),
    ("WorkService/CountWork", "call WorkService/CountWork"),
    ("LedgerService/ListPaperWork", "call LedgerService/ListPaperWork"),
    ("CorrectionService/RevokeStep", "case revoke CASE --reason Ошибка"),
    ("CorrectionService/AnnulCase", "case annul CASE --reason Ошибка"),
    ("CorrectionService/ExtendTerm", "case extend CASE --days 5 --ground Письмо"),
    ("CorrectionService/CorrectDocument", "case correct-document CASE 1 --sheets 2 --reason Ошибка"),
    ("CorrectionService/StrikeDocument", "case strike-document CASE 1 --reason Ошибка"),
    ("CorrectionService/CorrectResult", "case correct-result CASE --reference 17 --reason Ошибка"),
    ("CorrespondenceService/ListWaitingRequests", "request waiting --office c1"),
    ("SignatureService/ListSignatures", "signature list CASE"),
    ("SignatureService/GetStatement", "signature text CASE decision 1 --out NEW"),
    ("SignatureService/SignStatement", "call SignatureService/SignStatement"),
    ("SignatureService/AskSigned", "call SignatureService/AskSigned"),
    ("SignatureService/CheckSignature", "call SignatureService/CheckSignature"),
    ("SignatureService/ReadSigned", "call SignatureService/ReadSigned"),
    ("SignatureService/PutSignatory", "signature owner p --snils 1"),
    ("SignatureService/GetSignatory", "signature owner p"),
    ("ReportService/ListReports", "report list"),
    ("ReportService/GetReport", "report show cases --by office,month --only service=a,b"),
    ("ReportService/GetReportFile", "report save cases --file NEW"),
    ("ReportService/ListReportFacts", "report open cases accepted"),
    ("ReportService/CheckFigures", "report verify --from 01.01.2026"),
    ("ReportService/ListJournalLines", "report export"),
    ("ReportService/PutReportSetting", "report put plan FILE"),
    ("ReportService/ListReportSettings", "report files schedule"),
    ("PrivacyService/GetPrivacyPolicy", "privacy show"),
    ("PrivacyService/PutPrivacySettings", "privacy settings --name МФЦ --request-days erasure=10"),
    ("PrivacyService/PreviewRetentionTerm", "privacy term case 5y --dry-run"),
    ("PrivacyService/PutRetentionTerm", "privacy term case 5y --for s"),
    ("PrivacyService/PutHold", "privacy hold CASE --reason Суд"),
    ("PrivacyService/ListHolds", "privacy holds"),
    ("PrivacyService/PreviewErasure", "privacy erase CASE --reason Обращение --dry-run"),
    ("PrivacyService/EraseRecord", "privacy erase CASE --reason Обращение"),
    ("PrivacyService/ListErasures", "privacy erased --from 01.01.2026"),
    ("PrivacyService/PurgeNode", "privacy purge"),
    ("PrivacyService/FindPersonRecords", "privacy find Примеров"),
    ("PrivacyService/RegisterPrivacyRequest", "call PrivacyService/RegisterPrivacyRequest"),
    ("PrivacyService/ExtendPrivacyRequest", "privacy request extend 1/2026 --reason Архив"),
    ("PrivacyService/ClosePrivacyRequest", "privacy request close 1/2026 --answer 12-34"),
    ("PrivacyService/ListPrivacyRequests", "privacy request list --open"),
    ("PrivacyService/GetPrivacyRequest", "privacy request show 1/2026"),
    ("PrivacyService/GetPersonExport", "privacy request export 1/2026 --json"),
    ("AccessService/ListGrants", "grant list"),
    ("AccessService/PutGrant", "grant put portal/region --action read-cases,book"),
    ("AccessService/RevokeGrant", "grant revoke portal/region"),
    ("AccessService/SetAccessMode", "grant mode strict"),
    ("GuideService/PutGuide", "guide put FILE --service s"),
    ("GuideService/GetGuide", "guide show"),
    ("GuideService/ListGuides", "guide find пошлина"),
    ("RegisterService/PutRegister", "register put REGISTER"),
    ("RegisterService/ListRegisters", "register list"),
    ("RegisterService/AddRegisterEntry", "register add r a=1"),
    ("RegisterService/CorrectRegisterEntry", "register correct r 1 a=2 --reason опечатка"),
    ("RegisterService/StrikeRegisterEntry", "register strike r 1 --reason снесён"),
    ("RegisterService/GetRegisterEntry", "register show r 1"),
    ("RegisterService/ListRegisterEntries", "register entries r"),
    ("RegisterService/ListPublicEntries", "register entries r --public"),
    ("ClusterService/GetStatus", "status"),
    ("ClusterService/ListMembers", "member list"),
    ("ClusterService/TransferLeader", "transfer-leader"),
    ("ClusterService/AddMember", "member add 4 --address n4.test:7401"),
    ("ClusterService/MoveMember", "member move 2 --address n2.test:7401"),
    ("ClusterService/PromoteMember", "member promote 4"),
    ("ClusterService/RemoveMember", "member remove 2"),
    ("ClusterService/ShowEntity", "entity show queue/c1"),
    ("ClusterService/ReleaseEntity", "entity release queue/c1"),
    ("ClusterService/PlaceMarker", "digest --place-marker"),
    ("ClusterService/GetDigests", "digest"),
    ("DrillService/WriteCanary", "call DrillService/WriteCanary"),
    ("DrillService/GetCanary", "call DrillService/GetCanary"),
    ("ClusterService/RaiseLevel", "level raise"),
    ("ClusterService/ListSystemEvents", "journal"),
    ("ClusterService/WatchNotices", "notices --count 1"),
    ("ChannelService/InstallModule", "channel install FILE"),
    ("ChannelService/ListChannels", "channel list"),
    ("ChannelService/ShowChannel", "channel show egrn"),
    ("ChannelService/PauseChannel", "channel pause egrn"),
    ("ChannelService/ResumeChannel", "channel resume egrn"),
    ("ChannelService/DrainChannel", "channel drain egrn"),
    ("ChannelService/ListDeadLetters", "channel dead-letters egrn"),
    ("ChannelService/RedriveDeadLetters", "channel redrive egrn --oldest 1"),
    ("ChannelService/DiscardDeadLetters", "channel discard egrn --oldest 1 --reason поздно"),
    ("ChannelService/ListParkedLetters", "channel parked egrn"),
    ("ChannelService/GetChannelBody", "channel letter egrn 7"),
    ("ChannelService/AssignLetter", "channel assign egrn 7 CASE"),
    ("ChannelService/DropLetter", "channel drop egrn 7 --reason реклама"),
    ("ChannelService/RecheckLetters", "channel recheck egrn"),
    ("Connectors/AttachConnector", "call Connectors/AttachConnector"),
    ("Connectors/PullMessages", "call Connectors/PullMessages"),
    ("Connectors/AcknowledgeMessages", "call Connectors/AcknowledgeMessages"),
    ("Connectors/SettleMessages", "call Connectors/SettleMessages"),
    ("Connectors/BringLetters", "call Connectors/BringLetters"),
    ("Connectors/NoteMessages", "call Connectors/NoteMessages"),
    ("Connectors/FindCaseByNumber", "call Connectors/FindCaseByNumber"),
    ("Connectors/FetchBody", "call Connectors/FetchBody"),
    ("Connectors/FetchParkedLetters", "call Connectors/FetchParkedLetters"),
    ("DeskService/ListDataKinds", "ask kinds"),
    ("DeskService/ProposeRequests", "ask propose CASE"),
    ("DeskService/CheckRequest", "ask send CASE fns.egrul inn=7700000009 --dry-run"),
    ("DeskService/AskKinds", "ask send CASE fns.egrul inn=7700000009"),
    ("DeskService/ListKindRequests", "ask list CASE"),
    ("DeskService/GetAnswer", "ask show CASE 1"),
    ("DeskService/PrintPaymentDocument", "ask payment CASE 1 18810000000000000001"),
    ("ExchangeService/AskChannels", "case ask CASE extract --body Выписка=FILE"),
    ("ExchangeService/GiveUpAsk", "case give-up CASE 1"),
    ("ExchangeService/ListExchanges", "case exchanges CASE"),
    ("ExchangeService/GetMessageBody", "case message CASE case/1#1"),
    ("MarkService/CheckMark", "call MarkService/CheckMark"),
    ("MarkService/GiveMark", "call MarkService/GiveMark"),
    ("MarkService/BringMark", "call MarkService/BringMark"),
    ("TelephoneService/GetCaseByTelephone", "call TelephoneService/GetCaseByTelephone"),
    ("TelephoneService/ListCallerCases", "call TelephoneService/ListCallerCases"),
    ("PublicationService/GetPublication", "call PublicationService/GetPublication"),
    ("MarkService/GetMarkSummary", "mark summary --from 01.01.2026 --to 31.01.2026"),
    ("MarkService/LoadMarkRules", "mark load FILE"),
    ("MarkService/GetMarkRules", "mark rules"),
    ("NoticeService/ChooseNotices", "notify choose CASE --phone 89000000000 --email anna@example.test"),
    ("NoticeService/ListCaseNotices", "notify list CASE"),
    ("NoticeService/LoadNoticeRules", "notify load FILE"),
    ("NoticeService/GetNoticeRules", "notify rules"),
    ("DirectoryService/PutOffice", "directory office put c1 --name Центр"),
    ("DirectoryService/RemoveOffice", "directory office remove c1"),
    ("DirectoryService/PutWindow", "directory window put c1 1"),
    ("DirectoryService/RemoveWindow", "directory window remove c1 1"),
    ("DirectoryService/PutPerson", "directory person put anna --name Примерова"),
    ("DirectoryService/RemovePerson", "directory person remove anna"),
    ("DirectoryService/PutAbsence", "directory absence put anna --from 2026-12-01 --to 2026-12-05"),
    ("DirectoryService/RemoveAbsence", "directory absence remove anna --from 2026-12-01"),
    ("DirectoryService/ListAbsences", "directory absence show c1"),
    ("AuthorityService/ListAuthoritySets", "call AuthorityService/ListAuthoritySets"),
    ("AuthorityService/GetAuthoritySet", "call AuthorityService/GetAuthoritySet"),
    ("AuthorityService/HandleAuthoritySet", "call AuthorityService/HandleAuthoritySet"),
    ("CallCentreService/FindCaseStatus", "call CallCentreService/FindCaseStatus"),
    ("MigrationService/CheckImportRow", "call MigrationService/CheckImportRow"),
    ("MigrationService/ImportCase", "call MigrationService/ImportCase"),
    ("MigrationService/ImportBooking", "call MigrationService/ImportBooking"),
    ("MigrationService/TakeBackImport", "call MigrationService/TakeBackImport"),
    ("MigrationService/ExportCases", "call MigrationService/ExportCases"),
    ("DirectoryService/GetOffice", "directory office show c1"),
    ("DirectoryService/ListOffices", "directory office show"),
    ("DirectoryService/ListWindows", "directory window show c1"),
    ("DirectoryService/GetPerson", "directory person show anna"),
    ("DirectoryService/ListPeople", "directory person show"),
    ("DirectoryService/PutQueueSettings", "queue settings set norm_minutes=20 --office c1"),
    ("DirectoryService/GetQueueSettings", "queue settings show --office c1"),
    ("DraftService/PutDraft", "call DraftService/PutDraft"),
    ("DraftService/GetDraft", "call DraftService/GetDraft"),
    ("DraftService/RemoveDraft", "call DraftService/RemoveDraft"),
    ("FileService/UploadPiece", "file put FILE --office c1"),
    ("FileService/FinishUpload", "call FileService/FinishUpload"),
    ("FileService/GetFile", "file show 00"),
    ("FileService/GetFileContent", "file get 00 --out NEW"),
    ("PictureService/GetPicture", "file picture 00 --out NEW"),
    ("FileService/GetFilesStatus", "file status"),
    ("HandoverService/ListReadyCases", "transfer ready --office c1"),
    ("HandoverService/OpenTransfer", "transfer open mvd --office c1"),
    ("HandoverService/AddToTransfer", "transfer add c1:1 CASE"),
    ("HandoverService/RemoveFromTransfer", "transfer remove c1:1 CASE"),
    ("HandoverService/PrintTransfer", "transfer print c1:1"),
    ("HandoverService/HandOverTransfer", "transfer hand-over c1:1 --given-by a --taken-by b"),
    ("HandoverService/AttachTransferScan", "transfer attach c1:1 00"),
    ("HandoverService/CheckOffCase", "transfer check-off CASE"),
    ("HandoverService/CancelTransfer", "transfer cancel c1:1"),
    ("HandoverService/GetTransfer", "transfer show c1:1"),
    ("HandoverService/ListTransfers", "transfer list --office c1"),
    ("HandoverService/GetDocumentSet", "transfer set CASE"),
    ("HandoverService/SendDocumentSet", "transfer send CASE"),
    ("RegionService/FindIssuer", "region issuer 770-001"),
    ("RegionService/SearchRegion", "region find --name Примеров"),
    ("RegionService/GetRegionCase", "region show CASE"),
    ("RegionService/ChooseIssuingOffice", "region collect CASE --office c2"),
    ("HandoverService/ListInbox", "inbox list --office c1"),
    ("HandoverService/ReviewApplication", "inbox ask CASE passport --until 2026-12-24"),
    ("BlankService/InspectBlank", "blank inspect 00ff"),
    ("BlankService/GetBlank", "blank show s1"),
    ("BlankService/PutBlank", "call BlankService/PutBlank"),
    ("BlankService/PreviewBlank", "call BlankService/PreviewBlank"),
    ("BlankService/RemoveBlank", "blank remove s1"),
    ("BlankService/GetBlankContent", "call BlankService/GetBlankContent"),
    ("FormService/PreviewApplication", "call FormService/PreviewApplication"),
    ("FormService/ListForms", "form list"),
    ("FormService/GetForm", "form show receipt --number 0"),
    ("FormService/PreviewForm", "form preview receipt FILE"),
    ("FormService/PutForm", "form put application FILE --service s1"),
    ("FormService/ResetForm", "form reset receipt"),
    ("FormService/PrintCaseForm", "form print CASE paper-copy --document 2 --extract"),
    ("FormService/ListPrints", "form prints CASE"),
    ("FormService/GetSheet", "form again 00ff"),
    ("FormService/AttachSignedSheet", "call FormService/AttachSignedSheet"),
    ("FormService/RenderTicket", "call FormService/RenderTicket"),
    ("FormService/RenderConsultation", "call FormService/RenderConsultation"),
    ("OfficeService/InviteMachine", "office invite c1"),
    ("OfficeService/GiveUpMachine", "office give-up c1 --yes"),
    ("OfficeService/AdmitMachine", "office admit c1 1"),
    ("OfficeService/ListOfficeMachines", "office list"),
    ("OfficeService/ListOfficeTasks", "office tasks c1"),
    ("OfficeService/CloseOfficeTask", "office close-task c1 1 --note сообщили"),
    ("OfficeLineService/ExchangeWithOffice", "call OfficeLineService/ExchangeWithOffice"),
    ("OfficeLineService/RecordOfficeEvents", "call OfficeLineService/RecordOfficeEvents"),
    ("OperationsService/ListAlarms", "alarm list"),
    ("OperationsService/GetHealth", "health"),
    ("OperationsService/ListCallers", "certificate list"),
    ("OperationsService/GetMetrics", "top --once"),
    ("OperationsService/GetLogFilter", "log-level get"),
    ("OperationsService/AcceptClock", "clock accept"),
    ("OperationsService/RestartConnector", "connector restart smev"),
    ("OperationsService/SetLogFilter", "log-level set info"),
    ("OperationsService/GetSupportData", "support-bundle --file NEW"),
    ("QueueService/TakeTicket", "queue ticket --office c1"),
    ("QueueService/CallNext", "queue call --office c1 --window 1"),
    ("QueueService/BeginService", "queue begin А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/FinishService", "queue finish А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/ListTickets", "queue list --office c1"),
    ("QueueService/CallNumber", "queue call А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/CallAgain", "queue call-again А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/PutOffTicket", "queue put-off А015 --day 2026-11-21 --office c1 --window 1 --minutes 5"),
    (
        "QueueService/RedirectTicket",
        "queue redirect А015 --day 2026-11-21 --office c1 --window 1 --to-window 2",
    ),
    ("QueueService/BindTicket", "queue bind А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/ReturnTicket", "queue return А015 --day 2026-11-21 --office c1 --window 1"),
    ("QueueService/LeaveQueue", "queue leave А015 --day 2026-11-21 --office c1"),
    ("QueueService/SetTicketNote", "queue note А015 --day 2026-11-21 --office c1"),
    ("QueueService/RecordConsultation", "queue consult --office c1"),
    ("QueueService/ListConsultations", "queue consultations --office c1 --day 2026-11-21"),
    ("QueueService/OpenWindow", "queue open-window --office c1 --window 1"),
    ("QueueService/CloseWindow", "queue close-window --office c1 --window 1"),
    ("QueueService/StartBreak", "queue break --office c1 --window 1 --minutes 10"),
    ("QueueService/ListDesks", "queue windows --office c1"),
    ("QueueService/CloseDay", "queue close-day --office c1"),
    ("QueueService/BookSlot", "queue book --office c1 --at 2026-12-24T10:30"),
    ("QueueService/CancelBooking", "queue cancel-booking 123456 --office c1 --day 2026-12-24"),
    ("QueueService/CheckIn", "queue check-in 123456 --office c1 --day 2026-12-24"),
    ("QueueService/ListBookings", "queue bookings --office c1"),
    ("QueueService/GetWaits", "call QueueService/GetWaits"),
    ("QueueService/ListSlots", "queue slots --office c1 --day 2026-12-24"),
    ("QueueService/GetQueueStatistics", "queue statistics --office c1 --from 2026-11-01 --to 2026-11-30"),
    ("QueueService/WatchBoard", "queue board --office c1"),
    ("QueueService/TellOutsideEvent", "call QueueService/TellOutsideEvent"),
    ("QueueService/WatchQueue", "queue export --office c1"),
    ("WorkstationService/Attach", "queue attend ws-1"),
];

#[test]
fn every_call_of_the_contract_has_a_command() {
    let set = prost_types::FileDescriptorSet::decode(FILE_DESCRIPTOR_SET).expect("a descriptor set");
    let files = set.file.iter().filter(|file| file.package() == "okno.v1");
    let methods: BTreeSet<String> = files
        .flat_map(|file| &file.service)
        .flat_map(|service| {
            service.method.iter().map(move |one| format!("{}/{}", service.name(), one.name()))
        })
        .collect();
    let with_command: BTreeSet<String> = LINES.iter().map(|(method, _)| (*method).to_owned()).collect();
    assert_eq!(with_command, methods, "add a command for the method, and its line here");
}

#[tokio::test]
async fn the_commands_make_the_calls() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("file");
    std::fs::write(&file, "x").expect("written");
    let register = folder.path().join("register");
    std::fs::write(&register, "code = 'r'\nname = 'r'\n[[column]]").expect("written");
    let answers = folder.path().join("answers");
    std::fs::write(&answers, "{}").expect("written");
    let services = folder.path().join("services");
    std::fs::write(&services, "service\nСправка\n").expect("written");
    for (method, line) in LINES {
        let line = line
            .replace("SERVICES", services.to_str().expect("UTF-8"))
            .replace("CASE", CASE)
            .replace("ANSWERS", answers.to_str().expect("UTF-8"))
            .replace("REGISTER", register.to_str().expect("UTF-8"))
            .replace("FILE", file.to_str().expect("UTF-8"))
            .replace("NEW", folder.path().join(method.replace('/', "-")).to_str().expect("UTF-8"));
        let cli = parse(&line).unwrap_or_else(|error| panic!("{line}: {error}"));
        let (channel, mut calls) = node();
        let session = session(&cli, channel);
        let wanted = format!("/okno.v1.{method}");
        let mut made = Vec::new();
        let mut done = Box::pin(dispatch(&session, cli.command));
        // Stop at the expected call. The command's handling of empty responses is irrelevant, and some
        // commands would never end.
        while !made.contains(&wanted) {
            tokio::select! {
                biased;
                Some(path) = calls.recv() => made.push(path),
                _ = &mut done => {
                    made.extend(std::iter::from_fn(|| calls.try_recv().ok()));
                    break;
                }
            }
        }
        assert!(made.contains(&wanted), "{line} makes {made:?}");
    }
}

fn session(cli: &Cli, channel: Channel) -> Session {
    let none = PathBuf::new;
    let settings = Settings::new(Vec::new(), TlsFiles { ca: none(), cert: none(), key: none() });
    let client = Client::over(channel, settings);
    Session { client, format: cli.output, yes: false, connection: cli.connection.clone(), endpoint: None }
}

/// Starts an in-memory mock node that answers every call with an empty message. Returns its channel and a
/// receiver of the called paths.
fn node() -> (Channel, mpsc::UnboundedReceiver<String>) {
    let (sender, calls) = mpsc::unbounded_channel();
    let connect = tower::service_fn(move |_: Uri| {
        let (near, far) = tokio::io::duplex(64 * 1024);
        tokio::spawn(serve(far, sender.clone()));
        ready(Ok::<_, io::Error>(TokioIo::new(near)))
    });
    (Endpoint::from_static("http://node.test").connect_with_connector_lazy(connect), calls)
}

async fn serve(wire: DuplexStream, sender: mpsc::UnboundedSender<String>) {
    let service = hyper::service::service_fn(move |request: http::Request<hyper::body::Incoming>| {
        // The test drops the receiver once it has seen the expected call.
        let _ = sender.send(request.uri().path().to_owned());
        let trailers = http::HeaderMap::from_iter([(
            http::HeaderName::from_static("grpc-status"),
            http::HeaderValue::from_static("0"),
        )]);
        // An uncompressed gRPC message of length zero.
        let message = Full::new(Bytes::from_static(&[0; 5])).with_trailers(ready(Some(Ok(trailers))));
        let response = http::Response::builder().header("content-type", "application/grpc").body(message);
        ready(Ok::<_, Infallible>(response.expect("a response")))
    });
    let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
    // The connection ends when the command does, so its result is ignored.
    let _ = server.serve_connection(TokioIo::new(wire), service).await;
}
