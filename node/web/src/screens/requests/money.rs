//! Displays charges and payments from GIS GMP, the state payment system, with the date, amount, payer, payee
//! and purpose of each (R-I7). It also prints payment documents.

use super::hidden;
use crate::{prelude::*, screens::prints};

/// Renders a label and its value, or nothing if the value is empty.
fn fact(label: &str, value: &str) -> Html {
    html! { @if !value.is_empty() { dt { (label) } dd { (value) } } }
}

fn parties(l: Language, payer: Option<&v1::StatePayer>, payee: Option<&v1::StatePayee>) -> Html {
    html! {
        @if let Some(payer) = payer.filter(|payer| !payer.id.is_empty() || !payer.name.is_empty()) {
            dt { (l.t("Плательщик", "Payer")) }
            dd { @if !payer.name.is_empty() { (payer.name) br; } small { (payer.id) @if payer.document != payer.id { " (" (payer.document) ")" } } }
        }
        @if let Some(payee) = payee.filter(|payee| **payee != v1::StatePayee::default()) {
            @let details = [
                ("ИНН ", &payee.inn), ("КПП ", &payee.kpp), (l.t("счёт ", "account "), &payee.account), ("", &payee.bank),
                ("БИК ", &payee.bik), (l.t("корр. счёт ", "correspondent account "), &payee.correspondent_account),
            ];
            @let details: Vec<_> = details.iter().filter(|(_, value)| !value.is_empty()).map(|(label, value)| format!("{label}{value}")).collect();
            dt { (l.t("Получатель", "Payee")) }
            dd { @if !payee.name.is_empty() { (payee.name) br; } small { (details.join(", ")) } }
        }
    }
}

fn reconciled(l: Language, status: u32) -> &'static str {
    match status {
        1 => l.t("сквитировано", "reconciled"),
        2 => l.t("предварительно сквитировано", "preliminarily reconciled"),
        3 => l.t("не сквитировано", "not reconciled"),
        4 => l.t(
            "сквитировано администратором без платежа",
            "reconciled by the administrator without a payment",
        ),
        5 => l.t("сквитировано принудительно", "reconciled by force"),
        _ => "",
    }
}

/// Renders a list of charges. If `printable` is set, due charges get a button that posts to `print` for a
/// payment document.
pub(super) fn charges(l: Language, print: &str, charges: &[v1::StateCharge], printable: bool) -> Html {
    html! { @if !charges.is_empty() { section #charges.panel.facts {
        h2 { (l.t("Начисления", "Charges")) " " span.count { (charges.len()) } }
        @for one in charges { article.money data-uin=(one.uin) data-standing=(one.standing) {
            h3 {
                (labels::roubles(l, one.amount)) @if !one.date.is_empty() { (l.t(" от ", " of ")) (time::day(&one.date)) } " "
                @match one.standing.as_str() {
                    "annulled" => { span.tag.idle { (l.t("аннулировано", "annulled")) } }
                    "paid" => { span.tag.paid { (l.t("оплачено", "paid")) @if one.to_pay < 0 { (l.t(", переплата ", ", overpaid by ")) (labels::roubles(l, one.to_pay.saturating_neg())) } } }
                    _ => { span.tag.soon { (l.t("к оплате ", "to pay: ")) (labels::roubles(l, one.to_pay)) } }
                }
            }
            dl {
                (fact(l.t("Назначение", "Purpose"), &one.purpose))
                (fact("УИН", &one.uin))
                (parties(l, one.payer.as_ref(), one.payee.as_ref()))
                (fact("КБК", &one.kbk))
                (fact("ОКТМО", &one.oktmo))
                (fact(l.t("Квитирование", "Reconciliation"), reconciled(l, one.reconciled)))
            }
            @if printable && one.standing == "due" && one.payee.as_ref().is_some_and(|payee| !payee.account.is_empty()) {
                (action_form(print, l.t("Напечатать платёжный документ", "Print the payment document"), "", "second", hidden("uin", &one.uin)))
            }
        } }
    } } }
}

pub(super) fn payments(l: Language, payments: &[v1::StatePayment]) -> Html {
    html! { @if !payments.is_empty() { section #payments.panel.facts {
        h2 { (l.t("Платежи", "Payments")) " " span.count { (payments.len()) } }
        @for one in payments { article.money {
            h3 {
                (labels::roubles(l, one.amount)) @if !one.date.is_empty() { (l.t(" от ", " of ")) (time::day(&one.date)) } " "
                @if one.annulled { (Tag::Late.of(l.t("платёж аннулирован", "annulled"))) }
            }
            dl {
                (fact(l.t("Назначение", "Purpose"), &one.purpose))
                (fact("УИН", &one.uin))
                (parties(l, one.payer.as_ref(), one.payee.as_ref()))
                (fact(l.t("Номер платежа", "Its id"), &one.id))
            }
        } }
    } } }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct PaymentForm {
    request: String,
    uin: String,
}

pub(super) async fn print(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Form(form): Form<PaymentForm>,
) -> PageResult {
    let back = format!("/cases/{id}/answers/{number}");
    let request = v1::PrintPaymentDocumentRequest {
        meta: forms::meta(&form.request, 0),
        case_id: id,
        number,
        uin: form.uin,
    };
    let print = signed.call(request).await?.print.unwrap_or_default();
    Ok(Redirect::to(&prints::print_url(print.file.as_ref(), &back)).into_response())
}
