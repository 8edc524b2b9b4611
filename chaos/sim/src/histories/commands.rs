//! The kinds of command that histories must give.
//!
//! The matches are exhaustive, so a new command does not compile until it is listed here. A campaign then fails until a verb
//! gives it, unless it stands after `except` with a reason.

use okno_domain::{
    case, complaint, directory, entry, privacy::request, queue, registry::AnyCommand, transfer,
};

macro_rules! kinds {
    ($($name:ident: $Enum:ty { $($given:ident)+ } $(except { $($other:ident)+ } $reason:literal)*;)+) => {
        $(fn $name(command: &$Enum) -> Option<&'static str> {
            type Enum = $Enum;
            match command {
                $(Enum::$given { .. } => Some(concat!(stringify!($name), ".", stringify!($given))),)+
                $($(Enum::$other { .. })|+ => None,)*
            }
        })+

        pub(super) fn generated() -> impl Iterator<Item = &'static str> {
            [$($(concat!(stringify!($name), ".", stringify!($given)),)+)+].into_iter()
        }
    };
}

kinds! {
    case: case::Command {
        Open AddDocument RemoveDocument Advance TakeOver Ask GiveUpAsk BringUpToDate CorrectApplicants Recount Scan Correspond
        SendSet Review RecordPrint AttachSigned ChooseNotices SignStatement PutAnswers RecordFee Erase Hold Amend Import Work
        ChooseIssuer Authority Complex Backfill Submit Collect Automate AskKinds Ledger
    }
    except { AskSigned } "It creates the same request group as AskKinds."
    except { NoteCheck } "It only replaces the signer's verdict on a signature.";
    step: case::Step {
        Accept RequestInteragency InteragencyAnswered SendToAuthority Suspend Resume ReceiveResult ReceiveRefusal MakeReady
        Issue Withdraw MarkUnclaimed Archive RefuseApplication ReturnForCorrection RegisterResult CompleteOnTheSpot
        RefuseAcceptance RefuseOnGrounds RequestInternal HandOut
    }
    except { AcceptFor Recount Revoke Extend Annul } "They are the records of other commands.";
    amend: case::amend::Action { Revoke Extend CorrectDocument StrikeDocument CorrectResult Annul };
    work: case::work::Command { Assign Comment MarkRead };
    authority: case::authority::AuthorityAction { Receive Return Result Refusal Resume WithFile Suspend Issue };
    ledger: case::ledger::Command { Pay CancelRefund Give Take Move Recall ReturnResult Step Judge Yield SettleDispute NameResult ConfirmDelivery WaiveRequest
        CloseTask Arrive LeaveBehind DiscardSigned };
    automation: case::automation::Command { Accept Finish Stop };
    complex: case::complex::Command { Join StopWaiting };
    review: case::inbox::ReviewResult { PapersAsked Refused };
    scan: case::scans::Action { Add Sign }
    except { Arrange Composed Certify Discard } "They change the files within one scan, which other features only hold or release.";
    transfer: transfer::Command { Open Add Remove KeepPrint HandOver AttachScan CheckOff Cancel };
    request: request::Command { Register Extend Close };
    entry: entry::Command { Add Correct Strike Erase Hold };
    complaint: complaint::Command { Record End Erase Hold Correct Revoke Attach RemoveFile RecordSent }
    except { Identify } "The API sends it before an erasure, and `services/endings.rs` tests that.";
    queue: queue::Command { Book CancelBooking CheckIn ImportBooking Guest ReviewBookings EraseVisitor TakeBackBooking }
    except {
        TakeTicket CallNext Begin Finish CallNumber CallAgain PutOff Redirect Bind ReturnToQueue Leave OpenWindow CloseWindow
        StartBreak Unattended Attended CloseDay Outside SetNote Consult Reinstate Vacate
    } "They belong to the hall, which the cluster simulator and the laws of replay run.";
    guest: queue::GuestCommand { Book Move Cancel } except { SendCode UseCode } "The region of the histories sends no text messages.";
    directory: directory::Command {
        PutOffice PutWindow PutPerson RemoveOffice RemoveWindow RemovePerson PutQueueSettings PutTimetable PutRetention
        PutAbsence RemoveAbsence CloseOffice CasesUpToDate PutGrant
    }
    except { CreateKey SetMode } "The set-up of a feature level gives them."
    except { RevokeGrant } "It only decides who may call, which the reviewed access table tests."
    except { Resting PutPrivacySettings } "They add a check or a text that no record depends on.";
}

/// Returns the kind of a command, followed by that of the command inside it.
pub(super) fn kinds_of(command: &AnyCommand) -> [Option<&'static str>; 2] {
    use case::Command as Case;
    match command {
        AnyCommand::Case(own) => [
            case(own),
            match own {
                Case::Advance { step: inner } => step(inner),
                Case::Amend(inner) => amend(&inner.action),
                Case::Ledger(inner) => ledger(inner),
                Case::Work(inner) => work(inner),
                Case::Authority(inner) => authority(inner),
                Case::Automate(inner) => automation(inner),
                Case::Complex(inner) => complex(inner),
                Case::Review(inner) => review(inner),
                Case::Scan(inner) => scan(&inner.act),
                _ => None,
            },
        ],
        AnyCommand::Queue(own @ queue::Command::Guest(inner)) => [queue(own), guest(inner)],
        AnyCommand::Queue(own) => [queue(own), None],
        AnyCommand::Transfer(own) => [transfer(own), None],
        AnyCommand::PrivacyRequest(own) => [request(own), None],
        AnyCommand::Entry(own) => [entry(own), None],
        AnyCommand::Complaint(own) => [complaint(own), None],
        AnyCommand::Directory(own) => [directory(own), None],
        _ => [None, None],
    }
}
