//! The access rules that say which kinds of certificate may call each method. Every method has one rule, and
//! a method without a rule is denied.
//!
//! The rules of methods that send domain commands are derived from the command table
//! (`okno_domain::command`). This file lists the others: reads and cluster operations.
//!
//! This is the coarse check, made by the node that receives the call. The fine-grained check by person,
//! office and command is `Entity::authorise`, which the leader runs when it decides.

mod actions;
pub(crate) mod audit;
pub(crate) mod grants;
pub(crate) mod offices;
pub mod recorder;
pub(crate) mod roles;
pub(crate) mod scope;
mod subjects;

use okno_domain::{command::Class, registry::AnyCommand};
use okno_infra::identity::Kind;
use std::{
    collections::{BTreeMap, HashMap},
    sync::LazyLock,
};

/// A bit set of certificate kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KindSet(u16);

impl KindSet {
    /// Builds a set from the names of kinds. Unknown names are ignored.
    fn named(kinds: &[&str]) -> Self {
        let known: Vec<Kind> = Kind::ALL.into_iter().filter(|kind| kinds.contains(&kind.name())).collect();
        Self::of(&known)
    }

    const fn of(kinds: &[Kind]) -> Self {
        let mut bits = 0;
        let mut at = 0;
        while at < kinds.len() {
            bits |= 1 << kinds[at] as u16;
            at += 1;
        }
        Self(bits)
    }

    pub const fn contains(self, kind: Kind) -> bool {
        self.0 & (1 << kind as u16) != 0
    }
}

/// The listener that serves a method. No method is served on both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listener {
    Clients,
    Peers,
}

/// The access rule of one method: who may call it, and how its calls are treated.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    pub method: &'static str,
    pub listener: Listener,
    pub kinds: KindSet,
    /// True if responses contain personal data, so that each read is recorded in the security log.
    pub personal: bool,
    /// True if the method is served even while the node is quarantined or has not joined yet, so that an
    /// operator can find out why.
    pub always: bool,
    /// True if the response is a stream. It stays open as long as the caller wants, and the server sets no
    /// deadline.
    pub stream: bool,
    /// Says whether the method starts new work or completes work in progress, which determines if a node that
    /// is short of power serves it. `None` means that the method sends no command and is served regardless of
    /// power.
    pub class: Option<Class>,
}

const fn rule(method: &'static str, kinds: &[Kind]) -> Rule {
    Rule {
        method,
        listener: Listener::Clients,
        kinds: KindSet::of(kinds),
        personal: false,
        always: false,
        stream: false,
        class: None,
    }
}

const fn personal(mut rule: Rule) -> Rule {
    rule.personal = true;
    rule
}

const fn always(mut rule: Rule) -> Rule {
    rule.always = true;
    rule
}

const fn stream(mut rule: Rule) -> Rule {
    rule.stream = true;
    rule
}

const fn peers(mut rule: Rule) -> Rule {
    rule.listener = Listener::Peers;
    rule
}

use Kind::{Admin, Auditor, Board, Connector, Kiosk, Operator, Partner, Peer, Portal, Web, Workstation};

/// The kinds of ordinary clients.
const CLIENTS: &[Kind] = &[Operator, Workstation, Kiosk, Board, Connector, Portal, Auditor, Admin];
/// The kinds in [`CLIENTS`], plus a web server that calls for a user who has not signed in.
const CLIENTS_AND_WEB: &[Kind] =
    &[Operator, Workstation, Kiosk, Board, Connector, Portal, Auditor, Admin, Web];
/// The kinds that may read public information: ordinary clients and a call centre.
const PUBLIC_READERS: &[Kind] =
    &[Operator, Workstation, Kiosk, Board, Connector, Portal, Auditor, Admin, Kind::Telephone];
/// The kinds that may read reports. The report service restricts which data each caller sees.
const REPORT_READERS: &[Kind] = &[Operator, Auditor, Admin, Partner];
/// The kinds that work at a service window.
const WINDOW: &[Kind] = &[Operator, Workstation];

/// The rules of the methods that send no domain command.
const NON_COMMAND_RULES: &[Rule] = &[
    personal(rule("/okno.v1.CaseService/GetCase", &[Operator, Portal, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.CaseService/GetAnswers", &[Operator, Portal, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.CaseService/ListInternalRequests", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.WorkService/ListWork", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.WorkService/ListComments", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.WorkService/ListUnreadComments", &[Operator])),
    personal(rule("/okno.v1.CaseService/ListCases", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.MigrationService/ExportCases", &[Operator, Auditor, Admin])),
    rule("/okno.v1.MigrationService/CheckImportRow", &[Operator, Admin]),
    personal(rule("/okno.v1.CaseService/GetCaseHistory", &[Operator, Portal, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.ScanService/ListScans", &[Operator, Portal, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.SignatureService/ListSignatures", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.SignatureService/GetStatement", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.SignatureService/CheckSignature", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.SignatureService/GetSignatory", &[Operator, Auditor, Admin])),
    stream(personal(rule("/okno.v1.CaseService/WatchCases", &[Operator, Connector, Auditor, Admin]))),
    rule(
        "/okno.v1.QueueService/ListTickets",
        &[Operator, Workstation, Kiosk, Board, Connector, Auditor, Admin],
    ),
    rule("/okno.v1.QueueService/ListDesks", &[Operator, Workstation, Board, Connector, Auditor, Admin]),
    // A booking's reference is free text, which may contain personal data.
    personal(rule("/okno.v1.QueueService/ListBookings", &[Operator, Connector, Portal, Auditor, Admin])),
    // A consultation's note is also free text.
    personal(rule("/okno.v1.QueueService/ListConsultations", &[Operator, Auditor, Admin])),
    rule("/okno.v1.QueueService/ListSlots", CLIENTS),
    rule("/okno.v1.QueueService/GetWaits", &[Operator, Workstation, Kiosk, Board, Auditor, Admin]),
    rule("/okno.v1.QueueService/GetQueueStatistics", &[Operator, Connector, Auditor, Admin]),
    stream(rule(
        "/okno.v1.QueueService/WatchBoard",
        &[Operator, Workstation, Kiosk, Board, Connector, Auditor, Admin],
    )),
    // A portal receives only its own bookings.
    stream(rule("/okno.v1.QueueService/WatchQueue", &[Operator, Connector, Portal, Auditor, Admin])),
    rule("/okno.v1.CatalogueService/GetService", PUBLIC_READERS),
    rule("/okno.v1.CatalogueService/ListServices", PUBLIC_READERS),
    rule("/okno.v1.CatalogueService/ListServiceSummaries", PUBLIC_READERS),
    rule("/okno.v1.CatalogueService/ListAuthorities", PUBLIC_READERS),
    rule("/okno.v1.CatalogueService/ExportService", &[Operator, Admin]),
    rule("/okno.v1.CatalogueService/GetCalendar", CLIENTS),
    rule("/okno.v1.DirectoryService/GetOffice", PUBLIC_READERS),
    rule("/okno.v1.DirectoryService/ListOffices", PUBLIC_READERS),
    rule("/okno.v1.DirectoryService/ListWindows", CLIENTS),
    rule("/okno.v1.TroubleService/ListSigns", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.AuditService/ListAuditRecords", &[Operator, Auditor])),
    personal(rule("/okno.v1.AuditService/ListAffectedPeople", &[Operator, Auditor])),
    personal(rule("/okno.v1.AuditService/ListUnusualActivity", &[Operator, Auditor])),
    personal(rule("/okno.v1.AuditService/ListRights", &[Operator, Auditor])),
    rule("/okno.v1.AuditService/CheckAuditTrail", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.ProofService/GetCaseProof", &[Operator, Auditor, Admin])),
    rule("/okno.v1.ProofService/ListCheckpoints", &[Auditor, Admin]),
    rule("/okno.v1.PrivacyService/GetPrivacyPolicy", &[Operator, Auditor, Admin]),
    rule("/okno.v1.PrivacyService/ListHolds", &[Operator, Auditor, Admin]),
    rule("/okno.v1.PrivacyService/ListErasures", &[Operator, Auditor, Admin]),
    rule("/okno.v1.PrivacyService/ListPrivacyRequests", &[Operator, Auditor, Admin]),
    rule("/okno.v1.PrivacyService/PreviewRetentionTerm", &[Operator, Admin]),
    rule("/okno.v1.PrivacyService/PreviewErasure", &[Operator, Admin]),
    // Nodes also send the `Erase` commands, so their specifications name no method.
    rule("/okno.v1.PrivacyService/EraseRecord", &[Operator, Admin]),
    rule("/okno.v1.PrivacyService/PurgeNode", &[Admin]),
    personal(rule("/okno.v1.PrivacyService/FindPersonRecords", &[Operator, Admin])),
    personal(rule("/okno.v1.PrivacyService/GetPrivacyRequest", &[Operator, Admin])),
    personal(rule("/okno.v1.PrivacyService/GetPersonExport", &[Operator, Admin])),
    rule("/okno.v1.AccessService/ListGrants", &[Operator, Auditor, Admin]),
    rule("/okno.v1.DirectoryService/GetPerson", &[Operator, Auditor, Admin]),
    rule("/okno.v1.DirectoryService/ListPeople", &[Operator, Auditor, Admin]),
    rule("/okno.v1.DirectoryService/ListAbsences", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.AuthorityService/ListAuthoritySets", &[Operator])),
    personal(rule("/okno.v1.AuthorityService/GetAuthoritySet", &[Operator])),
    personal(rule("/okno.v1.CallCentreService/FindCaseStatus", &[Operator])),
    rule("/okno.v1.DirectoryService/GetQueueSettings", CLIENTS),
    always(rule("/okno.v1.ClusterService/GetStatus", CLIENTS)),
    always(rule("/okno.v1.ClusterService/ListMembers", CLIENTS)),
    rule("/okno.v1.ClusterService/TransferLeader", &[Admin]),
    rule("/okno.v1.ClusterService/AddMember", &[Admin]),
    rule("/okno.v1.ClusterService/MoveMember", &[Admin]),
    rule("/okno.v1.ClusterService/PromoteMember", &[Admin]),
    rule("/okno.v1.ClusterService/RemoveMember", &[Admin]),
    // This returns an entity's full state, including personal data.
    personal(rule("/okno.v1.ClusterService/ShowEntity", &[Auditor, Admin])),
    rule("/okno.v1.ClusterService/ReleaseEntity", &[Admin]),
    rule("/okno.v1.ClusterService/PlaceMarker", &[Auditor, Admin]),
    rule("/okno.v1.DrillService/GetCanary", &[Auditor, Admin]),
    rule("/okno.v1.ClusterService/RaiseLevel", &[Admin]),
    always(rule("/okno.v1.ClusterService/GetDigests", &[Auditor, Admin])),
    rule("/okno.v1.ClusterService/ListSystemEvents", &[Operator, Auditor, Admin]),
    stream(always(rule("/okno.v1.ClusterService/WatchNotices", CLIENTS))),
    always(rule("/okno.v1.OperationsService/ListAlarms", &[Operator, Auditor, Admin])),
    always(rule("/okno.v1.OperationsService/GetHealth", &[Auditor, Admin])),
    always(rule("/okno.v1.OperationsService/GetMetrics", &[Auditor, Admin])),
    always(rule("/okno.v1.OperationsService/GetLogFilter", &[Auditor, Admin])),
    always(rule("/okno.v1.OperationsService/SetLogFilter", &[Admin])),
    always(rule("/okno.v1.OperationsService/ListCallers", &[Auditor, Admin])),
    always(rule("/okno.v1.OperationsService/RestartConnector", &[Admin])),
    stream(always(rule("/okno.v1.OperationsService/GetSupportData", &[Admin]))),
    stream(rule("/okno.v1.WorkstationService/Attach", WINDOW)),
    // These methods lease messages. A channel's settings determine which connectors may serve it.
    stream(rule("/okno.v1.Connectors/AttachConnector", &[Connector])),
    rule("/okno.v1.Connectors/AcknowledgeMessages", &[Connector]),
    personal(rule("/okno.v1.Connectors/FindCaseByNumber", &[Connector])),
    personal(rule("/okno.v1.Connectors/FetchBody", &[Connector])),
    personal(rule("/okno.v1.Connectors/FetchParkedLetters", &[Connector])),
    rule("/okno.v1.DeskService/ListDataKinds", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.DeskService/ProposeRequests", &[Operator])),
    personal(rule("/okno.v1.DeskService/CheckRequest", &[Operator])),
    personal(rule("/okno.v1.DeskService/ListKindRequests", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.DeskService/GetAnswer", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ExchangeService/ListExchanges", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ExchangeService/GetMessageBody", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.HandoverService/ListReadyCases", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.HandoverService/GetTransfer", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.HandoverService/GetDocumentSet", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.HandoverService/ListInbox", &[Operator, Auditor, Admin])),
    rule("/okno.v1.HandoverService/ListTransfers", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.RegionService/SearchRegion", &[Operator])),
    personal(rule("/okno.v1.RegionService/GetRegionCase", &[Operator])),
    personal(rule("/okno.v1.NoticeService/ListCaseNotices", &[Operator, Portal, Connector, Auditor, Admin])),
    rule("/okno.v1.NoticeService/GetNoticeRules", &[Operator, Portal, Connector, Auditor, Admin]),
    rule("/okno.v1.ChannelService/ListChannels", &[Operator, Auditor, Admin]),
    rule("/okno.v1.ChannelService/ShowChannel", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.ChannelService/ListDeadLetters", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ChannelService/ListParkedLetters", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ChannelService/GetChannelBody", &[Operator, Auditor, Admin])),
    rule("/okno.v1.RegisterService/ListRegisters", CLIENTS_AND_WEB),
    rule("/okno.v1.RegisterService/ListPublicEntries", CLIENTS_AND_WEB),
    personal(rule("/okno.v1.RegisterService/ListRegisterEntries", &[Operator, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.RegisterService/GetRegisterEntry", &[Operator, Connector, Auditor, Admin])),
    personal(rule("/okno.v1.ComplaintService/GetComplaint", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ComplaintService/ListComplaints", &[Operator, Auditor, Admin])),
    rule("/okno.v1.ComplaintService/GetComplaintCounts", &[Operator, Connector, Auditor, Admin]),
    personal(rule("/okno.v1.ComplaintService/RenderComplaint", &[Operator])),
    personal(rule("/okno.v1.ComplexRequestService/GetComplexRequest", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.ComplexRequestService/RenderComplexReceipt", &[Operator])),
    personal(rule("/okno.v1.CorrespondenceService/ListWaitingRequests", &[Operator, Auditor, Admin])),
    rule("/okno.v1.GuideService/GetGuide", PUBLIC_READERS),
    rule("/okno.v1.GuideService/ListGuides", PUBLIC_READERS),
    rule("/okno.v1.ReportService/ListReports", REPORT_READERS),
    rule("/okno.v1.ReportService/GetReport", REPORT_READERS),
    rule("/okno.v1.ReportService/GetReportFile", REPORT_READERS),
    rule("/okno.v1.ReportService/ListReportFacts", REPORT_READERS),
    rule("/okno.v1.ReportService/ListReportSettings", &[Operator, Auditor, Admin]),
    rule("/okno.v1.ReportService/CheckFigures", &[Auditor, Admin]),
    rule("/okno.v1.ReportService/ListJournalLines", &[Auditor, Admin]),
    rule("/okno.v1.AccountService/GetSession", &[Operator, Workstation, Kiosk, Board]),
    rule("/okno.v1.EsiaService/BeginEsia", &[Web]),
    rule("/okno.v1.AccountService/ListAccounts", &[Operator, Auditor, Admin]),
    rule("/okno.v1.FormService/ListForms", &[Operator, Auditor, Admin]),
    rule("/okno.v1.FormService/GetForm", &[Operator, Auditor, Admin]),
    rule("/okno.v1.FormService/PreviewForm", &[Operator, Admin]),
    rule("/okno.v1.FormService/PreviewApplication", &[Operator, Admin]),
    rule("/okno.v1.BlankService/InspectBlank", &[Operator, Admin]),
    rule("/okno.v1.BlankService/GetBlank", &[Operator, Admin]),
    rule("/okno.v1.BlankService/PreviewBlank", &[Operator, Admin]),
    rule("/okno.v1.BlankService/GetBlankContent", &[Kind::Office]),
    personal(rule("/okno.v1.FormService/ListPrints", &[Operator, Auditor, Admin])),
    personal(rule("/okno.v1.FormService/GetSheet", &[Operator, Auditor, Admin])),
    rule("/okno.v1.FormService/RenderTicket", &[Operator, Workstation, Kiosk]),
    rule("/okno.v1.FormService/RenderConsultation", &[Operator]),
    personal(rule("/okno.v1.DraftService/GetDraft", &[Operator])),
    // The node itself commits a file, once the bytes are stored on a quorum.
    rule("/okno.v1.FileService/UploadPiece", &[Operator, Portal, Connector, Admin, Kind::Office]),
    rule("/okno.v1.FileService/FinishUpload", &[Operator, Portal, Connector, Admin, Kind::Office]),
    rule("/okno.v1.FileService/GetFile", &[Operator, Portal, Connector, Auditor, Admin]),
    stream(personal(rule(
        "/okno.v1.FileService/GetFileContent",
        &[Operator, Portal, Connector, Auditor, Admin],
    ))),
    personal(rule("/okno.v1.PictureService/GetPicture", &[Operator, Portal, Connector, Auditor, Admin])),
    always(rule("/okno.v1.FileService/GetFilesStatus", &[Auditor, Admin])),
    // An applicant authorizes these calls with a receipt. The web server makes them under its own identity,
    // as it does for sign-in.
    personal(rule("/okno.v1.ApplicantService/GetProgress", &[Web])),
    rule("/okno.v1.ApplicantService/ListVisitSlots", &[Web]),
    rule("/okno.v1.ApplicantService/BookVisit", &[Web]),
    rule("/okno.v1.ApplicantService/CancelVisit", &[Web]),
    // Anybody may make these calls through the public pages. A secret link stands for a booking or a ticket.
    rule("/okno.v1.AppointmentService/ListAppointmentOffices", &[Web]),
    rule("/okno.v1.AppointmentService/ListAppointmentTimes", &[Web]),
    rule("/okno.v1.AppointmentService/SendAppointmentCode", &[Web]),
    rule("/okno.v1.AppointmentService/BookAppointment", &[Web]),
    rule("/okno.v1.AppointmentService/GetAppointment", &[Web]),
    rule("/okno.v1.AppointmentService/MoveAppointment", &[Web]),
    rule("/okno.v1.AppointmentService/CancelAppointment", &[Web]),
    rule("/okno.v1.AppointmentService/GetPlace", &[Web]),
    rule("/okno.v1.MarkService/CheckMark", &[Kiosk, Web]),
    rule("/okno.v1.MarkService/GetMarkSummary", &[Operator, Auditor, Admin]),
    rule("/okno.v1.MarkService/GetMarkRules", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.TelephoneService/GetCaseByTelephone", &[Kind::Telephone])),
    personal(rule("/okno.v1.TelephoneService/ListCallerCases", &[Kind::Telephone])),
    rule("/okno.v1.PublicationService/GetPublication", &[Portal, Auditor, Admin, Web, Kind::Telephone]),
    rule("/okno.v1.OfficeService/ListOfficeMachines", &[Operator, Auditor, Admin]),
    personal(rule("/okno.v1.OfficeService/ListOfficeTasks", &[Operator, Auditor, Admin])),
    rule("/okno.v1.OfficeLineService/RecordOfficeEvents", &[Kind::Office]),
    stream(rule("/okno.v1.BackupService/CreateBackup", &[Admin])),
    rule("/okno.v1.BackupService/ListBackups", &[Auditor, Admin]),
    rule("/okno.v1.BackupService/ListMissingFiles", &[Auditor, Admin]),
    rule("/okno.v1.BackupService/ReturnFile", &[Admin]),
    stream(peers(always(rule("/okno.peer.v1.PeerService/Link", &[Peer])))),
    stream(peers(always(rule("/okno.peer.v1.PeerService/SendSnapshot", &[Peer])))),
    peers(rule("/okno.peer.v1.PeerFileService/KeepFile", &[Peer])),
    stream(peers(rule("/okno.peer.v1.PeerFileService/ReadFile", &[Peer]))),
    peers(rule("/okno.peer.v1.PeerFileService/CountFiles", &[Peer])),
    peers(rule("/okno.peer.v1.PeerAuditService/ReadAuditLog", &[Peer])),
    always(rule("/grpc.health.v1.Health/Check", CLIENTS)),
    stream(always(rule("/grpc.health.v1.Health/Watch", CLIENTS))),
    stream(always(rule("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", CLIENTS))),
    stream(always(rule("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", CLIENTS))),
];

/// The methods that send a command and return personal data.
const PERSONAL_COMMANDS: &[&str] = &[
    "/okno.v1.FormService/PrintCaseForm",
    "/okno.v1.DeskService/AskKinds",
    "/okno.v1.SignatureService/SignStatement",
    "/okno.v1.SignatureService/AskSigned",
    "/okno.v1.DeskService/PrintPaymentDocument",
];

/// Derives the rules of the methods that send commands from the command table.
fn commands() -> impl Iterator<Item = Rule> {
    let mut rules: BTreeMap<&str, Rule> = BTreeMap::new();
    for row in AnyCommand::rows() {
        for method in row.methods {
            let of_row =
                Rule { kinds: KindSet::named(row.callers), class: Some(row.class), ..rule(method, &[]) };
            let known = rules.entry(method).or_insert(of_row);
            known.personal = PERSONAL_COMMANDS.contains(method);
            // A method may send several commands. If any of them completes work in progress, the whole method
            // counts as a completion here, and the leader checks the class of the actual command.
            if row.class == Class::Completion {
                known.class = Some(Class::Completion);
            }
        }
    }
    rules.into_values()
}

/// The access rules of all methods. A method that is not listed is denied to everyone.
pub static RULES: LazyLock<Vec<Rule>> =
    LazyLock::new(|| commands().chain(NON_COMMAND_RULES.iter().copied()).collect());

static BY_METHOD: LazyLock<HashMap<&'static str, usize>> =
    LazyLock::new(|| RULES.iter().enumerate().map(|(place, rule)| (rule.method, place)).collect());

/// Returns the index of a method's rule in [`RULES`], or `None` if nobody may call the method.
pub fn find(method: &str) -> Option<usize> {
    BY_METHOD.get(method).copied()
}

/// Returns the paths of all methods, in the order of [`RULES`].
pub fn methods() -> impl Iterator<Item = &'static str> {
    RULES.iter().map(|rule| rule.method)
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;
    use std::collections::BTreeSet;

    /// Returns the methods of all served packages, read from their descriptors.
    fn served() -> BTreeSet<String> {
        let mut methods = BTreeSet::new();
        for set in [
            okno_proto::FILE_DESCRIPTOR_SET,
            tonic_health::pb::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
        ] {
            let set = prost_types::FileDescriptorSet::decode(set).expect("a descriptor set");
            for file in set.file {
                let package = file.package().to_owned();
                for service in &file.service {
                    for method in &service.method {
                        methods.insert(format!("/{package}.{}/{}", service.name(), method.name()));
                    }
                }
            }
        }
        methods
    }

    #[test]
    fn table_is_exactly_the_methods_served() {
        let table: BTreeSet<String> = RULES.iter().map(|rule| rule.method.to_owned()).collect();
        assert_eq!(table.len(), RULES.len(), "a method stands twice");
        // The stream of calls has no rule of its own, because each of its calls passes one.
        let mut served = served();
        assert!(served.remove(okno_proto::multiplex::PATH));
        assert_eq!(table, served);
    }

    #[test]
    fn denied_by_default() {
        assert!(find("/okno.v1.CaseService/Nothing").is_none());
        assert!(find("").is_none());
        for rule in RULES.iter() {
            assert!(rule.kinds != KindSet::of(&[]), "{} is served to nobody", rule.method);
            assert_eq!(rule.kinds.contains(Kind::Peer), rule.listener == Listener::Peers, "{}", rule.method);
        }
    }

    #[test]
    fn a_method_of_several_commands_is_for_the_same_callers_and_completes_work_if_any_does() {
        for row in AnyCommand::rows() {
            for method in row.methods {
                let found = RULES[find(method).expect("a method")];
                assert_eq!(found.kinds, KindSet::named(row.callers), "{method}");
                assert!(row.callers.iter().all(|name| Kind::ALL.iter().any(|kind| kind.name() == *name)));
            }
        }
        let class = |method: &str| RULES[find(method).expect("a method")].class;
        assert_eq!(class("/okno.v1.CaseService/OpenCase"), Some(Class::New));
        assert_eq!(class("/okno.v1.QueueService/CallNext"), Some(Class::Completion));
        assert_eq!(class("/okno.v1.QueueService/TellOutsideEvent"), Some(Class::Completion));
        assert_eq!(class("/okno.v1.QueueService/ListTickets"), None);
    }

    #[test]
    fn each_role_has_the_expected_permissions() {
        let check = |method: &str, allowed: &[Kind]| {
            let rule = &RULES[find(method).expect("a method")];
            let found: Vec<Kind> = Kind::ALL.into_iter().filter(|kind| rule.kinds.contains(*kind)).collect();
            assert_eq!(found, allowed, "{method}");
        };
        check("/okno.v1.CaseService/AdvanceCase", &[Operator, Connector, Portal]);
        check("/okno.v1.CatalogueService/LoadCatalogue", &[Operator, Admin]);
        check("/okno.v1.ClusterService/TransferLeader", &[Admin]);
        check("/okno.v1.QueueService/TakeTicket", &[Operator, Workstation, Kiosk]);
        check("/okno.peer.v1.PeerService/Link", &[Peer]);
        // An auditor reads everything and changes nothing.
        for rule in RULES.iter().filter(|rule| rule.kinds.contains(Auditor)) {
            let name = rule.method.rsplit('/').next().unwrap_or_default();
            let reads =
                ["Get", "List", "Show", "Watch", "Check", "Export", "PlaceMarker", "ServerReflectionInfo"];
            assert!(reads.iter().any(|read| name.starts_with(read)), "{name}");
        }
    }
}
