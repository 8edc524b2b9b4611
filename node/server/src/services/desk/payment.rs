//! The payment document for a charge of GIS GMP (R-I7). Every value is the charge's own; nobody types any.
//!
//! Nobody is sent to pay twice: the newest word that the case has of a charge counts, and so do payments that it has seen since.

use super::{asked, unknown};
use crate::{
    convert::{
        desk::{Standing, standing},
        forms as wire, sheets,
    },
    failure::Failure,
    front::CallContext,
    services::{
        backend::{Backend, WriteRequest},
        cases::case_ref,
        forms::now,
        prints::not_due,
        scope::Scope,
    },
};
use okno_client::{money::roubles, state::Charge};
use okno_domain::{
    case::{Case, Command, Exchange, ExchangeState, prints::Sheet},
    exchange::sha256,
    refusal::{ACCESS_DENIED, refuse},
    typed, validators,
};
use okno_proto::v1;
use okno_templates::{Form, data, payment};
use std::{collections::BTreeMap, sync::Arc};

/// Keys of the QR code for the attributes of a charge's `BudgetIndex`.
const BUDGET: [(&str, &str); 5] = [
    ("DrawerStatus", "status"),
    ("PaytReason", "paytReason"),
    ("TaxPeriod", "taxPeriod"),
    ("DocNo", "taxDocNumber"),
    ("DocDate", "taxDocDate"),
];

/// A charge as GIS GMP told it at a moment.
struct Told {
    charge: Charge,
    at_ms: i64,
    test: bool,
}

fn answered_ms(exchange: &Exchange) -> Option<i64> {
    match &exchange.state {
        ExchangeState::Closed { at_ms, outcome } if outcome.is_answered() => Some(*at_ms),
        _ => None,
    }
}

impl Backend {
    /// The charge of an answer as the case knows it now, if it is still to be paid.
    async fn charge_due(
        self: &Arc<Self>,
        context: &CallContext,
        case: &Case,
        number: u32,
        uin: &str,
    ) -> Result<Told, Failure> {
        let first = asked(case).find(|one| one.number == number).ok_or_else(|| unknown(number))?;
        let world = self.query.world();
        let module = |one: &Exchange| world.catalogue.data_kind(&one.kind).map(|(module, _)| &module.code);
        let mut answers: Vec<_> = asked(case)
            .filter(|one| module(one) == module(first))
            .filter_map(|one| Some((answered_ms(one)?, one)))
            .collect();
        answers.sort_by_key(|(at_ms, one)| (*at_ms, one.number));
        let (mut told, mut named, mut payments) = (None, false, BTreeMap::new());
        for (at_ms, exchange) in answers {
            let Some(body) = &exchange.answer else { continue };
            let Some(answer) = self.read_answer(context, body).await? else { continue };
            for paid in answer.payments.iter().filter(|one| one.uin == uin) {
                payments.insert(paid.id.clone(), if paid.annulled { 0 } else { paid.amount });
            }
            let Some(charge) = answer.charges.into_iter().find(|one| one.uin == uin) else { continue };
            named |= exchange.number == number;
            // What is left to pay has them in it, and knows of refunds.
            payments.clear();
            // An answer about reconciliation says how a charge stands, and not where it is paid to.
            let charge = match told.take() {
                Some(Told { charge: earlier, .. }) if charge.payee.account.is_empty() => Charge {
                    to_pay: charge.to_pay,
                    reconciled: charge.reconciled,
                    annulled: charge.annulled || earlier.annulled,
                    ..earlier
                },
                _ => charge,
            };
            told = Some(Told { charge, at_ms, test: answer.test });
        }
        let mut told = told.filter(|_| named).ok_or_else(|| {
            Failure::field(
                "uin",
                "такого начисления в этом ответе нет",
                "expected the УИН of a charge in this answer",
            )
        })?;
        let charge = &mut told.charge;
        let paid = payments.into_values().fold(0, i64::saturating_add);
        charge.to_pay = charge.to_pay.min(charge.amount.saturating_sub(paid));
        let account = &charge.payee.account;
        let payable = account.len() == 20 && account.bytes().all(|byte| byte.is_ascii_digit());
        match standing(charge) {
            Standing::Annulled => Err(not_due(
                "Начисление аннулировано: платить по нему не нужно",
                "a charge that is not annulled",
            )),
            Standing::Paid => Err(not_due("Начисление уже оплачено", "a charge that is not paid")),
            Standing::Due
                if !payable
                    || validators::bik(&charge.payee.bik).is_err()
                    || charge.payee.name.is_empty() =>
            {
                Err(not_due(
                    "В ответе нет счёта получателя: запросите начисление по УИН",
                    "a charge with the payee's account",
                ))
            }
            Standing::Due => Ok(told),
        }
    }
}

/// What the QR code says.
fn code(charge: &Charge) -> String {
    let payee = &charge.payee;
    let account = payment::Account {
        name: &payee.name,
        number: &payee.account,
        bank: &payee.bank,
        bik: &payee.bik,
        correspondent: &payee.correspondent_account,
    };
    let sum = charge.to_pay.to_string();
    let mut further: Vec<(&str, &str)> = vec![
        ("Sum", &sum),
        ("Purpose", &charge.purpose),
        ("PayeeINN", &payee.inn),
        ("KPP", &payee.kpp),
        ("CBC", &charge.kbk),
        ("OKTMO", &charge.oktmo),
        ("UIN", &charge.uin),
    ];
    further.extend(BUDGET.iter().filter_map(|(key, name)| Some((*key, charge.budget.get(*name)?.as_str()))));
    payment::line(account, &further)
}

pub(super) async fn print(
    backend: Arc<Backend>,
    context: CallContext,
    mut message: v1::PrintPaymentDocumentRequest,
) -> Result<v1::PrintPaymentDocumentResponse, Failure> {
    let meta = message.meta.take();
    let request = WriteRequest::of(&context, meta, &message)?;
    let target = case_ref(&message.case_id)?;
    backend.read_point(&context, None).await?;
    let case = backend.readable_case(&context, &target.id)?.value;
    // An auditor reads all cases, and prints for none: refused before a file is kept.
    if backend.scope(&context)? == Scope::All {
        backend.record_denial(&context, ACCESS_DENIED.code);
        return Err(Failure::Refused(refuse(ACCESS_DENIED)));
    }
    let uin = typed::separated(&message.uin).replace([' ', '-'], "");
    let Told { charge, at_ms, test } = backend.charge_due(&context, &case, message.number, &uin).await?;
    let (office, world) = (&case.head().office, backend.query.world());
    let filled = sheets::case(&case, &world.catalogue, &world.directory);
    let (code, payee) = (code(&charge), charge.payee);
    let data = data::Payment {
        office: filled.office,
        number: filled.number,
        printed: sheets::act(&world.directory, office, &now(&backend, &context)),
        known_at: sheets::moment(&world.directory, office, at_ms),
        test,
        uin,
        date: sheets::day(charge.date.parse().ok()),
        amount: roubles(charge.amount),
        to_pay: roubles(charge.to_pay),
        purpose: charge.purpose,
        kbk: charge.kbk,
        oktmo: charge.oktmo,
        payer: data::Payer { id: charge.payer.id, name: charge.payer.name },
        payee: data::Payee {
            name: payee.name,
            inn: payee.inn,
            kpp: payee.kpp,
            account: payee.account,
            bank: payee.bank,
            bik: payee.bik,
            correspondent_account: payee.correspondent_account,
        },
        code,
    };
    let printed = backend.print_form(&context, office, Form::Payment, data).await?;
    let id = printed.file.id;
    let sheet = Sheet {
        form: Form::Payment.code().to_owned(),
        version: printed.version,
        of_service: false,
        applicants: sha256(&serde_json::to_vec(&filled.applicants).unwrap_or_default()),
        file: printed.file,
        shows: Vec::new(),
    };
    let command = Command::RecordPrint { sheet: Box::new(sheet), once: false };
    let (print, meta) = backend.print_command(&context, request, target, command).await?;
    // An earlier attempt may have recorded a sheet of another minute: that one counts.
    let sheet = match print.sheet.file.id {
        recorded if recorded == id => printed.html,
        recorded => backend.sheet(&context, recorded).await?,
    };
    Ok(v1::PrintPaymentDocumentResponse { meta, sheet, print: Some(wire::print(&print)) })
}
