//! The one list of where a case's personal data is: in other entities, and in its own free texts. Search, export, correction,
//! hold and erasure all read it.
//!
//! Most of it derives from the state. The part `copies:0001` stores only what the state forgets.

use crate::{
    case::{
        Case, Event, Reply, Root, Step,
        decide::{done, known},
        handover::Handover,
        inbox::ReviewResult,
    },
    entity::{Context, Decision, EntityRef, Kind, Send},
    feed_source, level,
    message::{Message, register::RegisterMessage},
    mutants::{self, Fault},
    people::{Applicant, IdentityDocument, hidden_key},
    privacy::Party,
    refusal::Refusal,
    rows::ApplicantKey,
    transfer,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The number of recorded holders after which a case goes on no further register.
pub(crate) const RECORDED_MAX: usize = 200;
/// The number of former members that one backfill adds. It keeps the commit within its size limit.
const BACKFILL_PARTIES: usize = 4;

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Recorded {
    /// The register entries that the case has created, and the transfer registers that have named it.
    pub holders: BTreeSet<EntityRef>,
    /// The index key of the payment.
    pub payment: Option<ApplicantKey>,
    /// The index keys of the offices that issued the parties' passports.
    pub issuers: BTreeSet<ApplicantKey>,
    /// The index key of the portal or connector that opened the case.
    pub opener: Option<ApplicantKey>,
}

/// What only the journal knows about a case from below feature level 10.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Backfill {
    pub former: Vec<Party>,
    pub holders: BTreeSet<EntityRef>,
}

/// Who may be shown a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// The applicant, if there is no other one whom the text could be about.
    SoleApplicant,
    /// The party that pays now.
    Payer,
    /// The party with this id.
    Party(u32),
    /// Nobody outside the centre, because such texts often name staff. An export counts them.
    Staff,
}

#[derive(Debug)]
pub struct Text<'a> {
    pub key: String,
    pub label: &'static str,
    pub value: &'a str,
    pub audience: Audience,
}

#[derive(Debug, Default)]
pub struct Copies<'a> {
    /// The other entities that may hold something of the case.
    pub holders: BTreeSet<EntityRef>,
    /// The free texts, apart from those that an export shows beside their document or request.
    pub texts: Vec<Text<'a>>,
}

impl<'a> Copies<'a> {
    fn holder(&mut self, kind: Kind, id: &str) {
        self.holders.extend((!id.is_empty()).then(|| EntityRef { kind, id: id.to_owned() }));
    }

    fn text(&mut self, key: impl Into<String>, label: &'static str, value: &'a str, audience: Audience) {
        self.texts.extend((!value.is_empty()).then(|| Text { key: key.into(), label, value, audience }));
    }
}

/// Returns the key of a payment, or of the first one if several are listed between commas.
pub fn payment_key(reference: &str) -> Option<ApplicantKey> {
    let first = reference.split(',').next().map(str::trim).filter(|first| !first.is_empty())?;
    hidden_key(&format!("payment{first}"))
}

/// Returns the key under which the cases of a portal or connector are listed. Ids that differ only in punctuation share it.
pub fn opener_key(kind: &str, id: &str) -> Option<ApplicantKey> {
    hidden_key(&format!("opener{kind}{id}"))
}

pub fn issuer_key(code: &str) -> Option<ApplicantKey> {
    hidden_key(&format!("issuer{code}"))
}

/// Returns a step's free text with its label.
fn text_of(step: &Step) -> Option<(&'static str, &str)> {
    Some(match step {
        Step::Resume { note }
        | Step::MakeReady { note }
        | Step::ReceiveResult { note, .. }
        | Step::RegisterResult { note, .. } => ("Примечание", note),
        Step::ReceiveRefusal { reason, .. }
        | Step::RefuseOnGrounds { reason, .. }
        | Step::RefuseApplication { reason }
        | Step::RefuseAcceptance { reason, .. } => ("Причина отказа", reason),
        Step::Issue { received_by, .. }
        | Step::HandOut { received_by, .. }
        | Step::CompleteOnTheSpot { received_by, .. } => ("Кто получил", received_by),
        Step::Withdraw { reason } => ("Причина отзыва", reason),
        Step::ReturnForCorrection { reason } => ("Причина возврата", reason),
        Step::Revoke { reason, .. } => ("Причина отмены ошибочного шага", reason),
        Step::Annul { reason } => ("Причина аннулирования", reason),
        Step::Extend(extension) => ("Основание продления срока", &extension.ground),
        // The request holds the texts of the first three.
        Step::RequestInteragency { .. }
        | Step::RequestInternal { .. }
        | Step::InteragencyAnswered { .. }
        | Step::Accept
        | Step::AcceptFor(_)
        | Step::SendToAuthority { .. }
        | Step::Suspend { .. }
        | Step::MarkUnclaimed
        | Step::Archive
        | Step::Recount { .. } => return None,
    })
}

impl Case {
    /// Lists the copies. The patterns have no `..`, so a new field does not compile until it is classified here.
    pub fn copies(&self) -> Copies<'_> {
        use Audience::{Payer, SoleApplicant, Staff};
        let Self {
            id,
            root,
            documents,
            requests,
            steps,
            revoked,
            prior,
            handover,
            traffic,
            links,
            recorded,
            ledger,
            // The people are exported field by field, and the parts that hold files are counted.
            applicants: _,
            parties: _,
            prints: _,
            scans: _,
            signed: _,
            // These are read through `notices` and `comments`.
            told: _,
            work: _,
            // These hold nothing further about a party.
            document_bytes: _,
            officer: _,
            listed: _,
            further_keys: _,
            restrictions: _,
            erased: _,
            imported: _,
        } = self;
        let Root {
            office,
            due,
            fee,
            // An export has its own places for these, and `life` repeats the last step.
            details: _,
            answers: _,
            life: _,
            service: _,
            opened: _,
            number: _,
            // These hold nothing about a party.
            changed_ms: _,
            applicant_keys: _,
            ticket: _,
            marks: _,
            warnings: _,
            documents_last: _,
            requests_last: _,
            steps_last: _,
            requests_open: _,
            edition: _,
            receipt_code: _,
        } = &**root;
        let mut all = Copies {
            holders: recorded.iter().flat_map(|own| own.holders.clone()).collect(),
            texts: Vec::new(),
        };
        all.holder(Kind::Queue, office);
        all.holder(Kind::Outpost, office);
        if due.is_some() {
            all.holder(Kind::Mark, id);
            all.holder(Kind::Feed, &feed_source::Source::Statuses.entity().id);
        }
        self.notices().for_each(|notice| all.holder(Kind::Channel, &notice.channel));
        if let Some(traffic) = traffic {
            traffic.exchanges.iter().for_each(|(_, exchange)| all.holder(Kind::Channel, &exchange.channel));
            for (number, inbound) in &traffic.inbound {
                all.holder(Kind::Channel, &inbound.channel);
                all.text(
                    format!("letters.{number}"),
                    "Сообщение ведомства",
                    &inbound.letter.subject,
                    SoleApplicant,
                );
            }
        }
        if let Some(ledger) = ledger {
            let texts =
                ledger.moves.iter().map(|one| &one.note).chain(ledger.notes.iter().map(|one| &one.text));
            (1..).zip(texts).for_each(|(n, text): (u32, _)| {
                all.text(format!("papers.{n}"), "Запись о документах", text, SoleApplicant)
            });
            // A claim outlasts its payment while an application for a refund names it.
            let stored = ledger.money.payments.iter().map(|one| &one.reference);
            let references =
                BTreeSet::from_iter(stored.chain(ledger.claims.iter().map(|one| &one.reference)));
            for reference in
                references.into_iter().filter(|one| fee.iter().all(|fee| !fee.reference.contains(*one)))
            {
                let former = &crate::case::ledger::money::Payment {
                    reference: reference.clone(),
                    ..Default::default()
                };
                reference
                    .split(", ")
                    .for_each(|one| all.text("fee.former", "Прежний платёж", one, self.audience_of(former)));
            }
        }
        if let Some(fee) = fee {
            all.text("fee.exemption", "Льгота", &fee.exemption, Payer);
            for payment in fee.reference.split(", ") {
                let own = self
                    .payments()
                    .into_iter()
                    .find(|own| own.reference.split(", ").any(|one| one == payment));
                all.text("fee.reference", "Платёж", payment, self.audience_of(&own.unwrap_or_default()));
            }
        }
        for record in prior.iter().chain(steps.iter().chain(revoked).map(|(_, record)| &**record)) {
            let key = |name| format!("steps.{}.{name}", record.number);
            if let Some((label, text)) =
                text_of(&record.step).filter(|_| !mutants::is_active(Fault::OmitStepTexts))
            {
                all.text(key("reason"), label, text, SoleApplicant);
            }
            all.text(
                key("reference"),
                "Реквизиты решения",
                record.step.result_details().unwrap_or_default().0,
                SoleApplicant,
            );
            match &record.step {
                Step::InteragencyAnswered { answer, .. }
                    if self.requests().all(|own| own.answer != *answer) =>
                {
                    all.text(key("answer"), "Отменённый ответ", answer, Staff)
                }
                // Until the backfill, an older case knows its earlier registers only by their numbers, `n` or `n/generation`.
                Step::SendToAuthority { register_number } => {
                    if let Some(Ok(n)) = register_number.split('/').next().map(str::parse) {
                        all.holder(Kind::Transfer, &transfer::transfer_id(office, n));
                    }
                }
                _ => {}
            }
        }
        for (number, document) in documents {
            all.text(
                format!("documents.{number}.note"),
                "Примечание к документу",
                &document.note,
                SoleApplicant,
            );
        }
        for (number, request) in requests.iter().filter(|(_, request)| request.internal.is_some()) {
            all.text(format!("requests.{number}.subject"), "Внутренний запрос", &request.subject, Staff);
            all.text(format!("requests.{number}.answer"), "Ответ", &request.answer, Staff);
        }
        self.comments()
            .for_each(|one| all.text(format!("comments.{}", one.number), "Комментарий", &one.text, Staff));
        if let Some(reason) = links.as_ref().and_then(|links| links.waived.as_ref()) {
            all.text("waiver", "Почему дело не ждало результата другой услуги", reason, SoleApplicant);
        }
        if let Some(Handover { placement, sending, review, location, receipt: _ }) = handover.as_deref() {
            let registers = location
                .iter()
                .flat_map(|own| &own.registers)
                .chain(placement.iter().map(|own| &own.transfer));
            registers.for_each(|id| all.holder(Kind::Transfer, id));
            // The applicant may have booked a visit there.
            all.holder(Kind::Queue, self.issuing_office());
            for reason in placement.iter().map(|own| &own.reason).chain(sending.iter().map(|own| &own.reason))
            {
                all.text("incomplete", "Почему комплект передан неполным", reason, SoleApplicant);
            }
            if let Some(ReviewResult::PapersAsked { what, .. }) = review.as_ref().map(|own| &own.verdict) {
                all.text("papers_asked", "Запрошенные документы", what, SoleApplicant);
            }
        }
        all
    }

    /// Returns who may be shown a payment. If its payer is not recorded and a party has left, it may be that party's.
    pub fn audience_of(&self, payment: &crate::case::ledger::money::Payment) -> Audience {
        match self.claim_on(payment).payer {
            0 if self.members().iter().any(Party::is_former) => Audience::Staff,
            0 => Audience::Payer,
            id => Audience::Party(id),
        }
    }

    pub(crate) fn recorded_copies(&self) -> impl Iterator<Item = &EntityRef> {
        self.recorded.iter().flat_map(|own| &own.holders)
    }

    /// Returns the event that records the copies which these messages make, and the case's payment.
    pub(crate) fn record_copies(&self, sends: &[Send], context: &Context<'_>) -> Option<Event> {
        let entries =
            sends.iter().filter(|send| matches!(send.message, Message::Register(RegisterMessage::Enter(_))));
        self.with_holders(entries.map(|send| send.target.clone()))
            .filter(|_| level::allows(context.level, level::PARTIES))
    }

    /// Returns the Russian passports of the parties and their representatives that name their issuer and its code.
    pub fn passports(&self) -> impl Iterator<Item = &IdentityDocument> {
        let people = self.applicants().flat_map(|party| match party {
            Applicant::AuthorisedRepresentative(one) => [Some(party), Some(&*one.principal)],
            _ => [Some(party), None],
        });
        let documents = people.flatten().filter_map(|one| match one {
            Applicant::Person(one) => one.identity.as_ref(),
            Applicant::AuthorisedRepresentative(one) => one.identity.as_ref(),
            _ => None,
        });
        documents
            .filter(|one| one.kind == "passport" && !one.issuer_code.is_empty() && !one.issued_by.is_empty())
    }

    fn with_holders(&self, more: impl Iterator<Item = EntityRef>) -> Option<Event> {
        let register =
            self.placement().map(|own| EntityRef { kind: Kind::Transfer, id: own.transfer.clone() });
        let holders = self.recorded_copies().cloned().chain(more).chain(register).collect();
        // A part has at most 9 index rows.
        let issuers = self.passports().filter_map(|one| issuer_key(&one.issuer_code)).take(7).collect();
        let by = self
            .root
            .opened
            .as_ref()
            .map(|opened| &opened.by)
            .filter(|by| ["portal", "connector"].contains(&by.kind.as_str()));
        let recorded = Recorded {
            holders,
            issuers,
            opener: by.and_then(|by| opener_key(&by.kind, &by.id)),
            payment: self.root.fee.as_ref().and_then(|fee| payment_key(&fee.reference)),
        };
        (self.recorded.as_deref().unwrap_or(&Recorded::default()) != &recorded)
            .then(|| Event::Copied(Arc::new(recorded)))
    }

    /// Returns the next part of `found` that the case lacks, or `None` if it lacks nothing.
    pub fn lacking_of(&self, mut found: Backfill) -> Option<Backfill> {
        let members = self.members();
        found.former.retain(|old| !members.iter().any(|member| member.is_same(old)));
        found.former.truncate(
            BACKFILL_PARTIES.min(usize::from(u8::MAX).saturating_sub(Party::next_id(&members) as usize)),
        );
        let lacks_keys = self.further_keys != crate::case::roles::further_keys(&self.applicants);
        (lacks_keys || !found.former.is_empty() || self.with_holders(found.holders.iter().cloned()).is_some())
            .then_some(found)
    }

    pub(crate) fn backfill(
        &self,
        found: &Backfill,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let (Backfill { former, holders }, mut members) =
            (self.lacking_of(found.clone()).unwrap_or_default(), self.members());
        members.extend((Party::next_id(&members)..).zip(former).map(|(id, old)| Party {
            id,
            position: 0,
            ..old
        }));
        let events = [
            self.identify(members),
            self.with_holders(holders.into_iter()),
            self.list_keys(&self.applicants, context),
        ];
        Ok(done(events.into_iter().flatten().collect(), Reply::None))
    }
}

impl Event {
    /// Returns true if the stored event holds a text that is not meant for people outside the centre.
    pub fn has_internal_text(&self) -> bool {
        match self {
            Self::Ledger(entry) => {
                use crate::case::ledger::Entry;
                !matches!(
                    **entry,
                    Entry::Indexed { .. }
                        | Entry::Queued(_)
                        | Entry::AddressLost(_)
                        | Entry::ReturnShown(_)
                        | Entry::ChangedLate(_)
                )
            }
            Self::Work(_) | Self::Restricted(_) => true,
            Self::Stepped(stepped) => stepped.request.iter().any(|request| request.is_for_staff()),
            Self::Exchanged(update) => update.requests.iter().any(|request| request.is_for_staff()),
            Self::DocumentAdded(_)
            | Self::Opened(_)
            | Self::DocumentRemoved { .. }
            | Self::Marked { .. }
            | Self::TicketAnswered { .. }
            | Self::OfficerSet(_)
            | Self::Asked(_)
            | Self::LetterTaken(_)
            | Self::BodiesForgotten { .. }
            | Self::NumberGiven(_)
            | Self::Listed { .. }
            | Self::ApplicantsCorrected(_)
            | Self::TimersSet
            | Self::Scanned { .. }
            | Self::ScanRemoved { .. }
            | Self::Handover(_)
            | Self::Printed(_)
            | Self::NoticesChosen(_)
            | Self::Noticed(_)
            | Self::Signed(_)
            | Self::SignatureChecked(_)
            | Self::AnswersPut(_)
            | Self::FeeRecorded(_)
            | Self::ApplicantsReplaced(_)
            | Self::KeysListed(_)
            | Self::Erased { .. }
            | Self::Released { .. }
            | Self::Amended(_)
            | Self::Imported(_)
            | Self::Complex(_)
            | Self::Identified(_)
            | Self::Copied(_) => false,
        }
    }
}
