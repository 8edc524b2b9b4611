//! Prints the payment document for a charge in GIS GMP, the state payments system (R-I7). All values come
//! from the charge, and none is typed in.
//!
//! `okno_domain::case::charges` decides whether the charge is still due.

use super::{convert::balance, unknown};
use crate::{
    call::{Call, NodeWrite},
    failure::{Failure, Result},
    features::forms::{self, now, sheets},
    lookup::case_ref,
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

impl Call {
    /// Returns a charge from an answer, updated with all the case's answers from the same module. Fails
    /// unless it is still payable.
    async fn charge_due(&self, case: &Case, number: u32, uin: &str) -> Result<ReportedCharge> {
        let first = case.desk_requests().find(|one| one.number == number).ok_or_else(|| unknown(number))?;
        let (mut history, mut named) = (ChargeHistory::default(), false);
        let (mut known_at_ms, mut test) = (0, false);
        let answers = case.answers_of_module(first, self.dated(&self.query.world()));
        for (at_ms, exchange) in answers {
            let Some(body) = &exchange.answer else { continue };
            let Some(answer) = self.read_answer(body).await? else { continue };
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
    call: NodeWrite,
    message: v1::PrintPaymentDocumentRequest,
) -> Result<v1::PrintPaymentDocumentResponse> {
    let target = case_ref(&message.case_id)?;
    call.read_barrier(None).await?;
    let case = call.readable_case(&target.id)?.value;
    call.expect_officer(&case)?;
    let uin = typed::separated(&message.uin).replace([' ', '-'], "");
    let ReportedCharge { charge, at_ms, test } = call.charge_due(&case, message.number, &uin).await?;
    let (office, world) = (&case.head().office, call.query.world());
    let filled = sheets::case(&case, call.dated(&world), &world.directory);
    let (code, payee) = (code(&charge), charge.payee);
    let data = data::Payment {
        office: filled.office,
        number: filled.number.clone(),
        printed: sheets::act(&world.directory, office, &now(&call)),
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
    let printed = call.print_form(office, Form::Payment, Some(&filled.number), data).await?;
    let id = printed.file.id;
    let sheet = Sheet {
        kopecks: 0,
        form: Form::Payment.code().to_owned(),
        version: printed.version,
        of_service: false,
        // This sheet is never reused.
        applicants: sha256(printed.html.as_bytes()),
        file: printed.file,
        shows: Vec::new(),
        is_comparable: false,
    };
    let command = Command::RecordPrint { sheet: Box::new(sheet), once: false };
    let (print, meta) = call.print_command(target, command).await?;
    // An earlier attempt may have recorded a sheet with a different time. The recorded sheet takes
    // precedence.
    let sheet = match print.sheet.file.id {
        recorded if recorded == id => printed.html,
        recorded => call.sheet(recorded).await?,
    };
    Ok(v1::PrintPaymentDocumentResponse { meta, sheet, print: Some(forms::convert::print(&print)) })
}
