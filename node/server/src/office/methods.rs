//! The methods that an office serves alone. Every other one needs the line: it reads what is not in the copy, or changes what is
//! the whole region's.

/// By service, without `okno.v1.`.
const SERVED: &[(&str, &[&str])] = &[
    ("AccountService", &["SignIn", "SignOut", "GetSession"]),
    (
        "CaseService",
        &[
            "OpenCase",
            "AddDocument",
            "RemoveDocument",
            "AdvanceCase",
            "TakeOverCase",
            "CorrectApplicants",
            "GetCase",
            "ListCases",
        ],
    ),
    ("CatalogueService", &["GetService", "ListServices", "GetCalendar"]),
    ("CorrespondenceService", &["RecordRequest", "RecordAnswer", "ListWaitingRequests"]),
    // Requests to authorities wait in the journal, and leave when the line is back.
    ("DeskService", &["ListDataKinds", "ProposeRequests", "CheckRequest", "AskKinds", "ListKindRequests"]),
    (
        "DirectoryService",
        &["GetOffice", "ListOffices", "ListWindows", "GetPerson", "ListPeople", "GetQueueSettings"],
    ),
    ("DraftService", &["PutDraft", "GetDraft", "RemoveDraft"]),
    ("ExchangeService", &["AskChannels", "GiveUpAsk", "ListExchanges"]),
    ("FileService", &["UploadPiece", "FinishUpload", "GetFile", "GetFileContent"]),
    (
        "FormService",
        &[
            "PrintCaseForm",
            "ListPrints",
            "GetSheet",
            "AttachSignedSheet",
            "RenderTicket",
            "RenderConsultation",
        ],
    ),
    ("GuideService", &["GetGuide", "ListGuides"]),
    (
        "HandoverService",
        &["ListReadyCases", "GetDocumentSet", "SendDocumentSet", "ListInbox", "ReviewApplication"],
    ),
    ("NoticeService", &["ChooseNotices", "ListCaseNotices", "GetNoticeRules"]),
    ("PictureService", &["GetPicture"]),
    (
        "QueueService",
        &[
            "TakeTicket",
            "CallNext",
            "BeginService",
            "FinishService",
            "ListTickets",
            "CallNumber",
            "CallAgain",
            "PutOffTicket",
            "RedirectTicket",
            "BindTicket",
            "ReturnTicket",
            "LeaveQueue",
            "SetTicketNote",
            "RecordConsultation",
            "ListConsultations",
            "OpenWindow",
            "CloseWindow",
            "StartBreak",
            "ListDesks",
            "CloseDay",
            "BookSlot",
            "CancelBooking",
            "CheckIn",
            "ListBookings",
            "ListSlots",
            "GetQueueStatistics",
            "WatchBoard",
            "WatchQueue",
        ],
    ),
    // A signature that is brought stays unchecked, as at a node whose signer is away.
    ("ScanService", &["AddScan", "ArrangeScan", "ComposeScan", "AttachSignature", "ListScans"]),
    ("SignatureService", &["ListSignatures"]),
    ("WorkstationService", &["Attach"]),
];

/// Reads of one file. They are served with the line up, too, for a file that the cluster does not have yet.
const OF_A_FILE: [&str; 4] = [
    "/okno.v1.FileService/GetFile",
    "/okno.v1.FileService/GetFileContent",
    "/okno.v1.FormService/GetSheet",
    "/okno.v1.PictureService/GetPicture",
];

/// Reads of catalogue and directory. A whole copy answers them with the line up, too: they are most of a page's bytes (R-R9).
const OF_THE_WORLD: [&str; 5] = [
    "/okno.v1.CatalogueService/GetService",
    "/okno.v1.CatalogueService/ListServices",
    "/okno.v1.DirectoryService/GetOffice",
    "/okno.v1.DirectoryService/ListOffices",
    "/okno.v1.DirectoryService/ListWindows",
];

/// Is it a read of catalogue or directory? The copy has all of both and is a round trip behind at most; what was changed through
/// this office is in it already.
pub fn reads_the_world(path: &str) -> bool {
    OF_THE_WORLD.contains(&path)
}

/// `path`: such as `/okno.v1.CaseService/GetCase`.
pub(super) fn is_served(path: &str) -> bool {
    let named = path.strip_prefix("/okno.v1.").and_then(|rest| rest.split_once('/'));
    named.is_some_and(|(service, method)| {
        SERVED.iter().any(|(own, methods)| *own == service && methods.contains(&method))
    })
}

pub(super) fn reads_a_file(path: &str) -> bool {
    OF_A_FILE.contains(&path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_served_exists_and_the_rest_needs_the_line() {
        for (service, methods) in SERVED {
            for method in *methods {
                let path = format!("/okno.v1.{service}/{method}");
                assert!(crate::access::find(&path).is_some() && is_served(&path), "{path}");
            }
        }
        assert!(OF_A_FILE.iter().chain(&OF_THE_WORLD).all(|path| is_served(path)));
        for path in
            ["/okno.v1.CaseService/GetCaseHistory", "/okno.v1.ClusterService/GetStatus", "/okno.v1.", ""]
        {
            assert!(!is_served(path), "{path}");
        }
    }
}
