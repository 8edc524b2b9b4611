//! Converts kinds of data, requests to authorities and their answers to protobuf for `okno.v1.DeskService`.

use crate::wire::{actor, timestamp};
use okno_client::state::{self, Answer, Charge};
use okno_domain::{
    case::{
        Case, CaseInbound, Exchange, ExchangeState, Step,
        charges::{Balance, ChargeStatus},
    },
    catalogue::Catalogue,
    kinds::{DataKind, FieldType, KindsModule, Request, payer_shown},
};
use okno_proto::v1;

/// The maximum number of rows, of charges and of payments that are returned for one answer.
const ROWS_MAX: usize = 5_000;

/// Converts a kind of data. `documents` are the choices for fields that take one of the case's documents.
pub fn kind(
    module: &KindsModule,
    kind: &DataKind,
    documents: &[v1::DataChoice],
    english: bool,
) -> v1::DataKind {
    let fields = kind.fields.iter().map(|field| v1::DataField {
        name: field.name.clone(),
        label: field.label.of(english).to_owned(),
        hint: field.hint.of(english).to_owned(),
        r#type: field.holds.name().to_owned(),
        required: field.required,
        fixed: field.fixed,
        choices: match &field.holds {
            FieldType::Choice(choices) => choices
                .iter()
                .map(|one| v1::DataChoice {
                    value: one.value.clone(),
                    label: one.label.of(english).to_owned(),
                })
                .collect(),
            FieldType::Document => documents.to_vec(),
            _ => Vec::new(),
        },
    });
    v1::DataKind {
        code: kind.code.clone(),
        title: kind.title.of(english).to_owned(),
        module: module.code.clone(),
        module_title: module.title.of(english).to_owned(),
        channel: module.channel.clone(),
        fields: fields.collect(),
        one_of: kind.one_of.clone(),
        desk: kind.desk,
        blocking: kind.blocking,
    }
}

/// Returns a request's fields as labelled rows for display.
pub fn field_rows(kind: &DataKind, request: &Request, english: bool) -> Vec<v1::AnswerRow> {
    let field_rows = kind.display_values(request, english);
    field_rows
        .map(|(field, value)| v1::AnswerRow { label: field.label.of(english).to_owned(), value })
        .collect()
}

/// Returns a kind's title, or its code if its module no longer defines it.
fn title(catalogue: &Catalogue, code: &str, english: bool) -> String {
    catalogue.data_kind(code).map_or(code, |(_, kind)| kind.title.of(english)).to_owned()
}

pub fn exchange(case: &Case, exchange: &Exchange, catalogue: &Catalogue, english: bool) -> v1::KindExchange {
    let request = case.requests().find(|one| one.number == exchange.number);
    let ended_ms = request.and_then(|one| one.answered_ms);
    let (state, summary) = match &exchange.state {
        ExchangeState::Closed { outcome, .. } if outcome.is_answered() => {
            // An answer that arrived after the officer gave up has no summary of its own.
            let text = request
                .map(|one| one.answer.as_str())
                .filter(|text| !matches!(*text, "answered" | "withdrawn"));
            (outcome.name(), text.unwrap_or_default())
        }
        ExchangeState::Closed { outcome, .. } => (outcome.name(), outcome.reason()),
        // The request was withdrawn, but the channel has not confirmed that yet.
        _ if ended_ms.is_some() => ("withdrawn", ""),
        open => (open.name(), exchange.progress.as_str()),
    };
    // Each request of a case has one step, and the steps are in the order of the request numbers.
    let mut steps = case.all_steps().filter(|record| matches!(record.step, Step::RequestInteragency { .. }));
    let stamp = steps
        .nth((exchange.number as usize).saturating_sub(1 + case.imported_requests()))
        .map(|record| &record.stamp);
    v1::KindExchange {
        number: exchange.number,
        letter: false,
        asking: exchange.asking,
        kind: exchange.kind.clone(),
        title: title(catalogue, &exchange.kind, english),
        subject: request.map(|one| one.subject.clone()).unwrap_or_default(),
        state: state.to_owned(),
        summary: summary.to_owned(),
        asked_at: request.and_then(|one| timestamp(one.sent_ms)),
        ended_at: ended_ms.and_then(timestamp),
        by: stamp.and_then(|stamp| actor(&stamp.by, &stamp.workstation, &stamp.window)),
        held: String::new(),
    }
}

pub fn letter(letter: &CaseInbound, catalogue: &Catalogue, english: bool) -> v1::KindExchange {
    v1::KindExchange {
        number: letter.number,
        letter: true,
        kind: letter.letter.kind.clone(),
        title: title(catalogue, &letter.letter.kind, english),
        state: "answered".to_owned(),
        summary: letter.letter.subject.clone(),
        ended_at: timestamp(letter.letter.received_ms),
        ..Default::default()
    }
}

fn payer(payer: state::Payer) -> Option<v1::StatePayer> {
    Some(v1::StatePayer { document: payer_shown(&payer.id), id: payer.id, name: payer.name })
}

fn payee(payee: state::Payee) -> Option<v1::StatePayee> {
    let state::Payee { name, inn, kpp, account, bank, bik, correspondent_account } = payee;
    Some(v1::StatePayee { name, inn, kpp, account, bank, bik, correspondent_account })
}

fn charge(charge: Charge) -> v1::StateCharge {
    let status = match balance(&charge).status() {
        ChargeStatus::Due => "due",
        ChargeStatus::Paid => "paid",
        ChargeStatus::Annulled => "annulled",
    };
    v1::StateCharge {
        uin: charge.uin,
        date: charge.date,
        amount: charge.amount,
        to_pay: charge.to_pay,
        purpose: charge.purpose,
        kbk: charge.kbk,
        oktmo: charge.oktmo,
        payer: payer(charge.payer),
        payee: payee(charge.payee),
        reconciled: charge.reconciled.into(),
        standing: status.to_owned(),
    }
}

fn payment(payment: state::Payment) -> v1::StatePayment {
    v1::StatePayment {
        id: payment.id,
        uin: payment.uin,
        date: payment.date,
        amount: payment.amount,
        purpose: payment.purpose,
        payer: payer(payment.payer),
        payee: payee(payment.payee),
        annulled: payment.annulled,
    }
}

/// Returns the envelopes and attachments that an answer contains or refers to.
pub fn files(answer: &Answer) -> Vec<v1::AnswerFile> {
    let envelopes = [("sent", "response.xml", &answer.sent), ("received", "answer.xml", &answer.received)];
    let envelopes = envelopes.into_iter().filter(|(.., raw)| !raw.text.is_empty() || !raw.file.is_empty());
    let envelopes = envelopes.map(|(role, name, raw)| v1::AnswerFile {
        role: role.to_owned(),
        name: name.to_owned(),
        size: raw.size.max(raw.text.len() as u64),
        file: raw.file.clone(),
        content: raw.text.clone().into_bytes().into(),
        ..Default::default()
    });
    let attachments = answer.attachments.iter().map(|one| v1::AnswerFile {
        role: "attachment".to_owned(),
        name: okno_domain::file::plain_name(&one.name),
        size: one.size,
        file: one.file.clone(),
        signed_by: one.signed_by.clone(),
        fault: one.fault.clone(),
        ..Default::default()
    });
    envelopes.chain(attachments).collect()
}

pub fn answer(answer: Answer) -> v1::AuthorityAnswer {
    let rows: usize = answer.sections.iter().map(|section| section.rows.len()).sum();
    let counts = [rows, answer.charges.len(), answer.payments.len()];
    let left_out: usize = counts.iter().map(|count| count.saturating_sub(ROWS_MAX)).sum();
    let mut room = ROWS_MAX;
    let sections = answer.sections.into_iter().take(ROWS_MAX).map_while(|section| {
        let full = room == 0;
        let rows = section
            .rows
            .into_iter()
            .take(room)
            .map(|row| v1::AnswerRow { label: row.label, value: row.value });
        let rows: Vec<_> = rows.collect();
        room -= rows.len();
        (!full).then_some(v1::AnswerSection { title: section.title, rows })
    });
    v1::AuthorityAnswer {
        outcome: match answer.outcome {
            state::Outcome::Data => "data",
            state::Outcome::NoData => "no-data",
            state::Outcome::Refused => "refused",
        }
        .to_owned(),
        summary: answer.summary,
        sections: sections.collect(),
        charges: answer.charges.into_iter().take(ROWS_MAX).map(charge).collect(),
        payments: answer.payments.into_iter().take(ROWS_MAX).map(payment).collect(),
        more: answer.more,
        signed_by: answer.signed_by,
        test: answer.test,
        left_out: u32::try_from(left_out).unwrap_or(u32::MAX),
        cut: !answer.whole.is_empty(),
        details: answer
            .details
            .into_iter()
            .filter(|(key, _)| !key.starts_with(state::verdict::PREFIX))
            .collect(),
    }
}

/// Returns the part of a charge that the domain's payment rules use.
pub const fn balance(charge: &Charge) -> Balance {
    Balance {
        amount: charge.amount,
        to_pay: charge.to_pay,
        reconciled: charge.reconciled,
        annulled: charge.annulled,
    }
}
