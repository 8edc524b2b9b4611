//! The method, callers, class and feature level of each command of a case.

use super::Command;
use crate::{
    command::{APPLICANT, NODE, OPERATOR, begins, completes, rows},
    erasure, level,
    privacy::HoldChange,
};

// The case itself decides which documents and steps a portal or connector may change.
rows! { Command {
    Self::Open(_) => begins(&["/okno.v1.CaseService/OpenCase"], APPLICANT),
    // These are allowed while new work is blocked, so that an applicant whose documents are being taken is
    // not turned away and an accepted case can meet its deadline.
    Self::AddDocument { .. } => completes(&["/okno.v1.CaseService/AddDocument"], APPLICANT),
    Self::RemoveDocument { .. } => completes(&["/okno.v1.CaseService/RemoveDocument"], APPLICANT),
    Self::Advance { .. } => completes(&["/okno.v1.CaseService/AdvanceCase"], APPLICANT),
    Self::TakeOver => completes(&["/okno.v1.CaseService/TakeOverCase"], OPERATOR),
    Self::Ask { .. } => completes(&["/okno.v1.ExchangeService/AskChannels"], OPERATOR),
    Self::AskKinds(_) => completes(&["/okno.v1.DeskService/AskKinds"], OPERATOR).since(level::STATE),
    Self::GiveUpAsk { .. } => completes(&["/okno.v1.ExchangeService/GiveUpAsk"], OPERATOR),
    // Upgrading older cases can wait while new work is blocked.
    Self::BringUpToDate => begins(&[], NODE).since(level::NUMBERS),
    // This is allowed while new work is blocked, so that a result need not be handed out under a wrong name.
    Self::CorrectApplicants { .. } =>
        completes(&["/okno.v1.CaseService/CorrectApplicants"], OPERATOR).since(level::NUMBERS),
    Self::Correspond { .. } => completes(
        &["/okno.v1.CorrespondenceService/RecordRequest", "/okno.v1.CorrespondenceService/RecordAnswer"],
        OPERATOR,
    )
    .since(level::DOCUMENTS),
    Self::SendSet(_) => completes(&["/okno.v1.HandoverService/SendDocumentSet"], OPERATOR).since(level::DOCUMENTS),
    Self::Review(_) => completes(&["/okno.v1.HandoverService/ReviewApplication"], OPERATOR).since(level::DOCUMENTS),
    // This counts as new work, because a hundred thousand cases may need it at once.
    Self::Recount => begins(&[], NODE).since(level::CALENDARS),
    // These are allowed while new work is blocked, because the files are already stored.
    Self::Scan(_) => completes(
        &[
            "/okno.v1.ScanService/AddScan",
            "/okno.v1.ScanService/ArrangeScan",
            "/okno.v1.ScanService/ComposeScan",
            "/okno.v1.ScanService/AttachSignature",
            "/okno.v1.ScanService/CertifyScan",
        ],
        APPLICANT,
    )
    .since(level::DOCUMENTS),
    Self::RecordPrint { .. } => completes(
        &["/okno.v1.FormService/PrintCaseForm", "/okno.v1.DeskService/PrintPaymentDocument"],
        OPERATOR,
    )
    .since(level::DOCUMENTS),
    Self::AttachSigned { .. } =>
        completes(&["/okno.v1.FormService/AttachSignedSheet"], OPERATOR).since(level::DOCUMENTS),
    Self::SignStatement(_) => completes(&["/okno.v1.SignatureService/SignStatement"], OPERATOR).since(level::STATE),
    Self::AskSigned(_) => completes(&["/okno.v1.SignatureService/AskSigned"], OPERATOR).since(level::STATE),
    Self::NoteCheck(_) => completes(&[], NODE).since(level::STATE),
    Self::ChooseNotices(_) => completes(&["/okno.v1.NoticeService/ChooseNotices"], APPLICANT).since(level::DOCUMENTS),
    Self::PutAnswers(_) => completes(&["/okno.v1.CaseService/PutAnswers"], APPLICANT).since(level::SERVICES),
    Self::RecordFee(_) => completes(&["/okno.v1.CaseService/RecordFee"], OPERATOR).since(level::SERVICES),
    Self::Complex(_) => completes(
        &["/okno.v1.ComplexRequestService/JoinComplexRequest", "/okno.v1.ComplexRequestService/StopWaiting"],
        OPERATOR,
    )
    .since(level::SERVICES),
    Self::Erase(_) => erasure::SPEC,
    Self::Hold(_) => HoldChange::SPEC,
    Self::Amend(_) => completes(super::amend::METHODS, OPERATOR).since(level::SERVICES),
    Self::Import(_) =>
        begins(&["/okno.v1.MigrationService/ImportCase"], crate::command::ADMINS).since(level::SERVICES),
    Self::Work(_) => completes(
        &["/okno.v1.WorkService/AssignCase", "/okno.v1.WorkService/AddComment", "/okno.v1.WorkService/MarkCommentRead"],
        OPERATOR,
    )
    .since(level::SERVICES),
    Self::ChooseIssuer { .. } =>
        completes(&["/okno.v1.RegionService/ChooseIssuingOffice"], OPERATOR).since(level::SERVICES),
    Self::Authority(_) => completes(&["/okno.v1.AuthorityService/HandleAuthoritySet"], OPERATOR).since(level::SERVICES),
} }
