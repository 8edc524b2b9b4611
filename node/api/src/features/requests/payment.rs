//! Prints the payment document for a charge in GIS GMP, the state payments system (R-I7). All values come
//! from the charge, and none is typed in.
//!
//! `okno_domain::case::charges` decides whether the charge is still due.

use super::{convert::balance, unknown};
use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    features::forms::{self, now, sheets},
    lookup::case_ref,
    middleware::CallContext,
    node_backend::NodeBackend,
    written,
};
use okno_client::{money::roubles, state::Charge};
use okno_domain::{
    case::{Case, Command, charges::ChargeHistory, prints::Sheet},
    exchange::sha256,
    typed,
};
use okno_proto::v1;
use okno_templates::{Form, data, payment};
use std::sync::Arc;

/// Pairs of a QR code key and the attribute of a charge's `BudgetIndex` that supplies its value.
const BUDGET: [(&str, &str); 5] = [
    ("DrawerStatus", "status"),
    ("PaytReason", "paytReason"),
    ("TaxPeriod", "taxPeriod"),
    ("DocNo", "taxDocNumber"),
    ("DocDate", "taxDocDate"),
];

/// A charge as GIS GMP reported it at the time `at_ms`.
struct ReportedCharge {
    charge: Charge,
    at_ms: i64,
    test: bool,
}

impl Backend {
    /// Returns a charge from an answer, updated with all the case's answers from the same module. Fails
    /// unless it is still payable.
    async fn charge_due(
        self: &Arc<Self>,
        context: &CallContext,
        case: &Case,
        number: u32,
        uin: &str,
    ) -> Result<ReportedCharge, Failure> {
        let first = case.desk_requests().find(|one| one.number == number).ok_or_else(|| unknown(number))?;
        let (mut history, mut named) = (ChargeHistory::default(), false);
        let (mut known_at_ms, mut test) = (0, false);
        let answers = case.answers_of_module(first, &self.query.world().catalogue);
        for (at_ms, exchange) in answers {
            let Some(body) = &exchange.answer else { continue };
            let Some(answer) = self.read_answer(context, body).await? else { continue };
            for paid in answer.payments.iter().filter(|one| one.uin == uin) {
                history.add_payment(&paid.id, paid.amount, paid.annulled);
            }
            let Some(charge) = answer.charges.into_iter().find(|one| one.uin == uin) else { continue };
            named |= exchange.number == number;
            (known_at_ms, test) = (at_ms, answer.test);
            history.add_charge(balance(&charge), !charge.payee.account.is_empty(), charge);
        }
        let (balance, charge) = history.current().filter(|_| named).ok_or_else(|| {
            Failure::field(
                "uin",
                "такого начисления в этом ответе нет",
                "expected the УИН of a charge in this answer",
            )
        })?;
        let (balance, payee) =
            (case.after_recorded_payment(uin, balance).map_err(Failure::Refused)?, &charge.payee);
        balance.expect_payable(&payee.name, &payee.account, &payee.bik).map_err(Failure::Refused)?;
        Ok(ReportedCharge { charge: Charge { to_pay: balance.to_pay, ..charge }, at_ms: known_at_ms, test })
    }
}

/// Returns the text that the QR code encodes.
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

pub(crate) async fn print(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::PrintPaymentDocumentRequest,
) -> Result<v1::PrintPaymentDocumentResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    backend.read_barrier(&context, None).await?;
    let case = backend.readable_case(&context, &target.id)?.value;
    backend.expect_officer(&context, &case)?;
    let uin = typed::separated(&message.uin).replace([' ', '-'], "");
    let ReportedCharge { charge, at_ms, test } =
        backend.charge_due(&context, &case, message.number, &uin).await?;
    let (office, world) = (&case.head().office, backend.query.world());
    let filled = sheets::case(&case, &world.catalogue, &world.directory);
    let (code, payee) = (code(&charge), charge.payee);
    let data = data::Payment {
        office: filled.office,
        number: filled.number.clone(),
        printed: sheets::act(&world.directory, office, &now(&backend, &context)),
        known_at: written::moment(&world.directory, office, at_ms),
        test,
        uin,
        date: written::day(charge.date.parse().ok()),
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
    let printed = backend.print_form(&context, office, Form::Payment, Some(&filled.number), data).await?;
    let id = printed.file.id;
    let sheet = Sheet {
        kopecks: 0,
        form: Form::Payment.code().to_owned(),
        version: printed.version,
        of_service: false,
        applicants: sha256(&forms::parties::fingerprint(&filled.applicants)),
        file: printed.file,
        shows: Vec::new(),
    };
    let command = Command::RecordPrint { sheet: Box::new(sheet), once: false };
    let (print, meta) = backend.print_command(&context, request, target, command).await?;
    // An earlier attempt may have recorded a sheet with a different time. The recorded sheet takes
    // precedence.
    let sheet = match print.sheet.file.id {
        recorded if recorded == id => printed.html,
        recorded => backend.sheet(&context, recorded).await?,
    };
    Ok(v1::PrintPaymentDocumentResponse { meta, sheet, print: Some(forms::convert::print(&print)) })
}
