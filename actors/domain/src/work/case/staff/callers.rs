//! Decides which cases a portal or connector reaches, and which callers may give a case which commands.

use crate::{
    access,
    case::{
        Case, Command, ExchangeState, FeeRecord, State, Step, StepKind, check,
        decide::known,
        ledger::{self, claims::Standing},
        routes::centre_decides,
    },
    catalogue::{Dated, Route},
    entity::{Context, Entity, Refusal, Serves},
    exchange::InboundMessage,
    file::FileId,
    grant::{Action, Grant, Grantee, OUTSIDE_DOCUMENTS_MAX},
    level,
    refusal::{CASE_UNKNOWN, QUOTA_EXCEEDED, refuse},
};
use okno_application::documents::RESULT;

/// How far a portal or connector reaches into a case. Each variant includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// The case does not exist for the caller.
    None,
    /// The caller answers state systems' enquiries. It may find the case by its number, read its progress without
    /// anything about the applicant, and deliver inbound messages to it.
    Progress,
    /// The case has sent a request through one of the caller's channels. The caller acts for an authority.
    Exchange,
    /// The caller opened the case, or its grant includes all cases. It may also act for the applicant.
    Whole,
}

impl Case {
    pub fn is_opened_by(&self, kind: &str, id: &str) -> bool {
        self.root.opened.as_ref().is_some_and(|opened| opened.by.kind == kind && opened.by.id == id)
    }

    /// Returns how far the portal or connector `id`, limited by `grant`, reaches into this case.
    ///
    /// Notices, feeds and inbound messages give no reach. Otherwise a text message gateway would see every case, and
    /// a connector could obtain a case by writing to it.
    pub fn reach(&self, grant: &Grant, id: &str, catalogue: Dated<'_>, serves: Serves<'_>) -> Reach {
        if self.root.opened.is_none() || !grant.covers(&self.root.office, &self.root.service) {
            return Reach::None;
        }
        if grant.all_cases || self.is_opened_by(grant.kind.name(), id) {
            return Reach::Whole;
        }
        if grant.kind != Grantee::Connector {
            return Reach::None;
        }
        if self
            .exchanges()
            .any(|exchange| exchange.state != ExchangeState::Planned && serves(&exchange.channel))
        {
            return Reach::Exchange;
        }
        let answers_enquiries = grant.allows(Action::AnswerEnquiries)
            && self.root.public_number().is_some()
            && catalogue.kinds_modules().any(|module| serves(&module.channel));
        if answers_enquiries { Reach::Progress } else { Reach::None }
    }

    /// Returns the key of the case's submission, if this portal or connector chose it.
    pub fn key_for(&self, kind: &str, id: &str) -> &str {
        self.ledger().order.as_ref().filter(|_| self.is_opened_by(kind, id)).map_or("", |order| &order.2)
    }

    /// Returns true if the grant lets its holder download a file that somebody else has added. A portal acts for the
    /// applicant, so it gets a result only once that may be handed out.
    pub fn grants_file(&self, id: FileId, grant: &Grant, reach: Reach, catalogue: Dated<'_>) -> bool {
        let documents = self.documents().filter(|one| {
            !self.is_superseded(one) && (grant.kind == Grantee::Connector || one.effective_kind() != RESULT)
        });
        let mut files = documents.filter_map(|one| self.scan(one.number)).flat_map(|scan| scan.referenced());
        grant.allows(Action::ReadScans) && reach >= Reach::Exchange && files.any(|file| file.id == id)
            || grant.allows(Action::ReadResults)
                && reach == Reach::Whole
                && self.releases_result(id, catalogue)
    }

    /// Applies the caller's grant to a command. A case beyond its reach is refused like one that does not exist.
    pub(crate) fn admit_command(
        &self,
        command: &Command,
        context: &Context<'_>,
        serves: Serves<'_>,
    ) -> Result<(), Refusal> {
        let Some(grant) = access::rights(context) else { return Ok(()) };
        command.row().check(context)?;
        if matches!(command, Command::Erase(_) | Command::Hold(_) | Command::Collect { .. }) {
            return Ok(());
        }
        let granted = |allowed: bool| if allowed { Ok(()) } else { Err(access::not_granted(context)) };
        if let Command::Import(old) = command {
            return granted(grant.covers(&old.office, &old.service));
        }
        if let Some(opening) =
            command.opening().filter(|_| matches!(command, Command::Open(_)) || !self.exists())
        {
            return granted(grant.covers(&opening.office, &opening.service));
        }
        let reach = self.reach(grant, &context.origin.principal.id, context.dated(), serves);
        if reach < Reach::Exchange {
            return Err(self.out_of_reach());
        }
        match command {
            Command::Advance { step } => granted(action_of(step).is_some_and(|action| grant.allows(action))),
            Command::ChooseNotices(_)
            | Command::PutAnswers(_)
            | Command::Submit(_)
            | Command::RecordFee(_) => granted(reach == Reach::Whole),
            // The authority's connector confirms its own issue, and whoever acts for the applicant any other delivery.
            Command::Ledger(_) if self.route() == Route::IssuedByAuthority => {
                granted(grant.kind == Grantee::Connector)
            }
            Command::Ledger(_) => granted(reach == Reach::Whole),
            Command::AddDocument { .. } => self.expect_document_quota(grant, context),
            // The command's specification has already checked the action that its method needs.
            _ => Ok(()),
        }
    }

    /// Refuses an inbound message from a connector that does not reach the case. Its channel then parks it for a
    /// person.
    pub(crate) fn admit_inbound(
        &self,
        channel: &str,
        letter: &InboundMessage,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let rights = context.directory.rights(Grantee::Connector.name(), &letter.connector);
        let serves = |other: &str| other == channel;
        match rights.filter(|_| letter.limited) {
            Some(grant) if self.reach(grant, &letter.connector, context.dated(), &serves) == Reach::None => {
                Err(self.out_of_reach())
            }
            Some(_) | None => Ok(()),
        }
    }

    fn out_of_reach(&self) -> Refusal {
        refuse(CASE_UNKNOWN).with("case", self.id.as_ref())
    }

    fn expect_document_quota(&self, grant: &Grant, context: &Context<'_>) -> Result<(), Refusal> {
        let own = self.documents().filter(|document| document.added_by == context.origin.principal).count();
        let most = grant.quotas.documents_per_case();
        if u32::try_from(own).unwrap_or(u32::MAX) >= most {
            return Err(refuse(QUOTA_EXCEEDED).with("documents_per_case", format!("at most {most}")));
        }
        if self.root.documents_last >= OUTSIDE_DOCUMENTS_MAX {
            return Err(refuse(QUOTA_EXCEEDED).with("documents", "the rest are reserved for officers"));
        }
        Ok(())
    }

    /// Returns true if the step reports what an authority did. A decision of the centre is not such a step.
    fn is_authoritys(&self, step: &Step) -> bool {
        match step.kind() {
            StepKind::InteragencyAnswered
            | StepKind::Suspend
            | StepKind::Resume
            | StepKind::ReturnForCorrection => true,
            StepKind::ReceiveResult | StepKind::ReceiveRefusal => {
                !centre_decides(self.route()) || self.history().any(|record| record.to == State::AtAuthority)
            }
            _ => false,
        }
    }

    /// Returns true if the caller is a connector that may enter this case's decision, and so may supply its documents.
    fn takes_result(&self, context: &Context<'_>) -> bool {
        context.origin.principal.kind == Grantee::Connector.name()
            && self.state() != State::Draft
            && self.is_authoritys(&Step::ReceiveResult { reference: String::new(), note: String::new() })
            && access::rights(context)
                .is_none_or(|grant| grant.allows(Action::EnterResult) || grant.allows(Action::EnterRefusal))
    }

    /// Returns true if an outside system may report this payment. It needs a grant, and changes nothing that an officer has
    /// decided: neither the exemption nor a checked payment.
    fn takes_report(&self, new: &FeeRecord, context: &Context<'_>) -> bool {
        let old = self.root.fee.as_deref().cloned().unwrap_or_default();
        access::rights(context).is_some_and(|grant| grant.allows(Action::ReportPayments))
            && !(new.checked || new.reference.is_empty())
            && (self
                .payments()
                .iter()
                .all(|own| !own.checked || self.claim_on(own).standing == Standing::Disputed)
                || self.top_up(new, context.dated()).is_some())
            && new.exemption == old.exemption
    }

    pub(crate) fn authorise_command(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        if context.origin.principal.kind == "node"
            && command.is_follow_up()
            && level::allows(context.level, level::CLAIMS)
        {
            return known(self);
        }
        command.row().check(context)?;
        let office = match command {
            Command::Open(opening) => opening.office.as_str(),
            Command::Submit(submission) if !self.exists() => submission.opening.office.as_str(),
            // An applicant may come to any office and ask to collect the result there.
            // Ignored: anybody else must pass the check of the case's own office below.
            Command::ChooseIssuer { office } if access::officer_of(context, office).is_ok() => return Ok(()),
            Command::Erase(order) if order.takes_back() => return access::administrator(context),
            Command::Erase(order) => return order.authorise(context),
            Command::Import(_) => return access::administrator(context),
            Command::Work(command) => return self.authorise_work(command, context),
            Command::Authority(_) => return self.expect_authority_staff(context),
            Command::Hold(_) => return crate::privacy::expect_responsible(context),
            _ => {
                known(self)?;
                self.acting_office(context)
            }
        };
        // Officers may do everything. Systems acting for an applicant or an authority may do only what is
        // listed here.
        match (context.origin.principal.kind.as_str(), command) {
            (
                "node",
                Command::BringUpToDate
                | Command::Backfill(_)
                | Command::Recount
                | Command::NoteCheck(_)
                | Command::Automate(_)
                | Command::Ledger(_),
            ) => Ok(()),
            (_, Command::Automate(_)) => Err(access::denied(context)),
            ("portal", Command::Collect { .. })
                if context.origin.principal.id == crate::grant::RECEIPT_PORTAL =>
            {
                Ok(())
            }
            ("operator", _) => access::officer_of(context, office),
            (_, Command::AddDocument { kind, .. })
                if check::document_kind(kind, self.service(context.dated())).0 == RESULT
                    && !self.takes_result(context) =>
            {
                Err(access::denied(context)
                    .with("kind", "another kind: only a caller who may enter the result adds one"))
            }
            ("connector" | "portal", Command::Open(_) | Command::AddDocument { .. }) => Ok(()),
            ("connector", Command::Advance { step }) if self.is_authoritys(step) => Ok(()),
            // An application that an officer took at a window is not theirs to change.
            ("connector" | "portal", Command::PutAnswers(_)) if self.is_external() => Ok(()),
            ("connector" | "portal", Command::Submit(_)) if self.is_external() || !self.exists() => Ok(()),
            ("connector" | "portal", Command::Scan(change)) => self.may_change_scan(change, context),
            ("connector" | "portal", Command::ChooseNotices(_)) => Ok(()),
            ("connector" | "portal", Command::RecordFee(new)) if self.takes_report(new, context) => Ok(()),
            ("connector" | "portal", Command::Ledger(own))
                if matches!(**own, ledger::Command::ConfirmDelivery { .. }) =>
            {
                Ok(())
            }
            ("portal", Command::Advance { step: Step::Withdraw { .. } }) => Ok(()),
            _ => Err(access::denied(context)),
        }
    }
}

/// Returns the action that allows a portal or connector to take the step, if there is one.
fn action_of(step: &Step) -> Option<Action> {
    match step.kind() {
        StepKind::Withdraw => Some(Action::Withdraw),
        StepKind::InteragencyAnswered => Some(Action::AnswerRequests),
        StepKind::Suspend => Some(Action::Suspend),
        StepKind::Resume => Some(Action::Resume),
        StepKind::ReturnForCorrection => Some(Action::ReturnForCorrection),
        StepKind::ReceiveResult => Some(Action::EnterResult),
        StepKind::ReceiveRefusal => Some(Action::EnterRefusal),
        _ => None,
    }
}
