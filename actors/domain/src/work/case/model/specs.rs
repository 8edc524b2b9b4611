//! The method, callers, class and feature level of each command of a case.

use crate::case::ledger;
use crate::{
    case::Command,
    command::{begins, completes, rows},
    erasure, level,
    method::Method,
    privacy::HoldChange,
};

// The case itself decides which documents and steps a portal or connector may change.
rows! { Command {
    Self::Open(_) => begins(&[Method::OpenCase]),
    Self::Submit(_) => begins(&[Method::SubmitApplication]).since(level::RULES),
    // These are allowed while new work is blocked, so that an applicant whose documents are being taken is
    // not turned away and an accepted case can meet its deadline.
    Self::AddDocument { .. } => completes(&[Method::AddDocument]),
    Self::RemoveDocument { .. } => completes(&[Method::RemoveDocument]),
    Self::Advance { .. } => completes(&[Method::AdvanceCase]),
    Self::TakeOver => completes(&[Method::TakeOverCase]),
    Self::Ask { .. } => completes(&[Method::AskChannels]),
    Self::AskKinds(_) => completes(&[Method::AskKinds]).since(level::STATE),
    Self::GiveUpAsk { .. } => completes(&[Method::GiveUpAsk]),
    // Upgrading older cases can wait while new work is blocked.
    Self::BringUpToDate => begins(&[]).since(level::NUMBERS),
    // This is allowed while new work is blocked, so that a result need not be handed out under a wrong name.
    Self::CorrectApplicants { clears_contacts: true, .. } => completes(&[Method::CorrectApplicants]).since(level::TASKS),
    Self::CorrectApplicants { .. } => completes(&[Method::CorrectApplicants]).since(level::NUMBERS),
    Self::Correspond { .. } => completes(&[Method::RecordRequest, Method::RecordAnswer]).since(level::DOCUMENTS),
    Self::SendSet(_) => completes(&[Method::SendDocumentSet]).since(level::DOCUMENTS),
    Self::Review(_) => completes(&[Method::ReviewApplication]).since(level::DOCUMENTS),
    // This counts as new work, because a hundred thousand cases may need it at once.
    Self::Recount => begins(&[]).since(level::CALENDARS),
    // These are allowed while new work is blocked, because the files are already stored.
    Self::Scan(change) if matches!(change.act, crate::case::scans::Action::Discard { .. }) =>
        completes(&[Method::ArrangeScan]).since(level::TASKS),
    Self::Scan(_) => completes(&[
        Method::AddScan, Method::ArrangeScan, Method::ComposeScan, Method::AttachSignature, Method::CertifyScan,
    ]).since(level::DOCUMENTS),
    Self::RecordPrint { .. } => completes(&[Method::PrintCaseForm, Method::PrintPaymentDocument]).since(level::DOCUMENTS),
    Self::AttachSigned { .. } => completes(&[Method::AttachSignedSheet]).since(level::DOCUMENTS),
    Self::SignStatement(_) => completes(&[Method::SignStatement]).since(level::STATE),
    Self::AskSigned(_) => completes(&[Method::AskSigned]).since(level::STATE),
    Self::Collect { .. } => completes(&[]).by(&["portal"]).since(level::RULES),
    Self::Automate(_) => completes(&[]).since(level::RULES),
    Self::NoteCheck(_) => completes(&[]).since(level::STATE),
    Self::ChooseNotices(_) => completes(&[Method::ChooseNotices]).since(level::DOCUMENTS),
    Self::PutAnswers(_) => completes(&[Method::PutAnswers]).since(level::SERVICES),
    Self::RecordFee(_) => completes(&[Method::RecordFee]).since(level::SERVICES),
    Self::Complex(_) => completes(&[Method::JoinComplexRequest, Method::StopWaiting]).since(level::SERVICES),
    Self::Ledger(own) if matches!(**own, ledger::Command::Pay(_)) =>
            completes(&[Method::PutPayment]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::CancelRefund { .. }) =>
            completes(&[Method::CancelRefund]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::Give { .. } | ledger::Command::Take { .. }) =>
            completes(&[Method::MoveCase]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::Move { .. }) =>
            completes(&[Method::MovePapers, Method::TakeStep]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::Recall { .. }) =>
            completes(&[Method::RecallPapers]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::ReturnResult { .. }) =>
            completes(&[Method::ReturnResult]).since(level::LEDGERS),
        Self::Ledger(own) if matches!(**own, ledger::Command::Judge(_) | ledger::Command::Yield { .. }) =>
            completes(&[]).since(level::CLAIMS),
        Self::Ledger(own) if matches!(**own, ledger::Command::SettleDispute { .. }) =>
            completes(&[Method::SettleDispute]).since(level::CLAIMS),
        Self::Ledger(own) if matches!(**own, ledger::Command::NameResult { .. }) =>
            completes(&[Method::NameResult]).since(level::DELIVERIES),
        Self::Ledger(own) if matches!(**own, ledger::Command::ConfirmDelivery { .. }) =>
            completes(&[Method::ConfirmDelivery]).since(level::DELIVERIES),
        Self::Ledger(own) if matches!(**own, ledger::Command::WaiveRequest { .. }) =>
            completes(&[Method::WaiveRequest]).since(level::DELIVERIES),
        Self::Authority(action) if matches!(**action, crate::case::authority::AuthorityAction::Issue { .. }) =>
            completes(&[Method::HandleAuthoritySet]).since(level::DELIVERIES),
        Self::Ledger(own) if matches!(**own, ledger::Command::CloseTask { .. }) =>
            completes(&[Method::CloseCaseTask]).since(level::TASKS),
        Self::Ledger(own) if matches!(**own, ledger::Command::DiscardSigned { .. }) =>
            completes(&[Method::AttachSignedSheet]).since(level::TASKS),
        Self::Ledger(own) if matches!(**own, ledger::Command::Arrive(_)) =>
            completes(&[Method::CheckOffCase]).since(level::TASKS),
        Self::Ledger(own) if matches!(**own, ledger::Command::LeaveBehind { .. }) =>
            completes(&[Method::RemoveFromTransfer]).since(level::TASKS),
        Self::Ledger(own) if matches!(&**own, ledger::Command::Step { ticks: Some(ticks), .. } if ticks.rest_awaited) =>
            completes(&[Method::TakeStep]).since(level::TASKS),
        Self::Ledger(_) => completes(&[Method::TakeStep]).since(level::LEDGERS),
        Self::Authority(action) if matches!(**action, crate::case::authority::AuthorityAction::Suspend { .. }) =>
            completes(&[Method::HandleAuthoritySet]).since(level::LEDGERS),
        Self::Erase(_) => erasure::SPEC,
    Self::Hold(_) => HoldChange::SPEC,
    Self::Backfill(_) => begins(&[]).since(level::PARTIES),
    Self::Amend(request) if matches!(request.action, crate::case::amend::Action::Annul) =>
        completes(&[Method::AnnulCase]).since(level::PARTIES),
    Self::Amend(_) => completes(&[
        Method::RevokeStep, Method::ExtendTerm, Method::CorrectDocument, Method::StrikeDocument, Method::CorrectResult,
    ]).since(level::SERVICES),
    Self::Import(_) => begins(&[Method::ImportCase]).since(level::SERVICES),
    Self::Work(_) => completes(&[Method::AssignCase, Method::AddComment, Method::MarkCommentRead]).since(level::SERVICES),
    Self::ChooseIssuer { .. } => completes(&[Method::ChooseIssuingOffice]).since(level::SERVICES),
    Self::Authority(action) if matches!(**action, crate::case::authority::AuthorityAction::Resume | crate::case::authority::AuthorityAction::WithFile { .. }) =>
        completes(&[Method::HandleAuthoritySet]).since(level::PARTIES),
    Self::Authority(_) => completes(&[Method::HandleAuthoritySet]).since(level::SERVICES),
} }
