//! The fee of a case: the sum due, and recording an exemption or the payment.

use super::{catalogue::Catalogue, documents::accepts_documents};
use crate::{
    prelude::*,
    visit::{CLAIMS_LEVEL, LEDGERS_LEVEL},
};
use okno_client::v1::FeeStatus;

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/fee", CLERKS, post(record))
        .route("/cases/{id}/fee/cancel-refund", CLERKS, post(cancel_refund))
        .route("/cases/{id}/fee/dispute", CLERKS, post(settle_dispute))
}

pub fn status(l: Language, fee: &v1::CaseFee, unpaid_kopecks: u64) -> Html {
    match fee.status() {
        FeeStatus::Due if (1..fee.kopecks).contains(&unpaid_kopecks) => {
            html! { (Tag::Late.of(l.t("оплачена не полностью", "paid in part"))) }
        }
        FeeStatus::Due | FeeStatus::Unspecified => {
            html! { (Tag::Late.of(l.t("не оплачена", "not paid"))) }
        }
        FeeStatus::Unknown => html! { (Tag::Plain.of(l.t("сведений об оплате нет", "payment unknown"))) },
        FeeStatus::Unassessed => {
            html! { (Tag::Late.of(l.t("зависит от стоимости: впишите сумму", "depends on the value: enter the sum"))) }
        }
        FeeStatus::Exempt => html! { (Tag::Plain.of(l.t("платить не нужно", "nothing to pay"))) },
        FeeStatus::Paid => html! { (Tag::Plain.of(l.t("оплачена", "paid"))) },
        FeeStatus::Unchecked => {
            html! { (Tag::Soon.of(l.t("оплата не проверена", "payment not checked"))) }
        }
    }
}

/// Renders the form that corrects a payment, or adds one if `payment` is empty. The case's first form also has `terms`.
fn payment_form(
    signed: &SignedIn,
    case: &v1::Case,
    (n, payment): (usize, &v1::CasePayment),
    terms: &Html,
) -> Html {
    let (l, is_new) = (signed.l, payment.reference.is_empty());
    let is_further = is_new && n > 0;
    let sum = |kopecks| if kopecks > 0 { labels::typed_sum(kopecks) } else { String::new() };
    let input = |name: &str, label, value: &str, hint| {
        field(Field {
            id: &format!("fee-{name}-{n}"),
            name,
            label,
            value,
            hint,
            required: name.starts_with("further"),
            ..Field::default()
        })
    };
    html! {
        details.unprinted open[is_further && case.obligations.as_ref().is_some_and(|owed| owed.unpaid_kopecks > 0)] {
            summary {
                @if is_further { (l.t("Добавить ещё один платёж", "Add another payment")) }
                @else if is_new { (l.t("Внести оплату или льготу", "Record the payment or an exemption")) }
                @else if n == 0 { (l.t("Исправить оплату или льготу", "Correct the payment or the exemption")) }
                @else { (l.t("Исправить платёж ", "Correct the payment ")) (payment.reference) }
            }
            form id=[is_further.then_some("further-payment")] method="post" action=(format!("/cases/{}/fee", case.case_id)) data-steps {
                (request())
                input type="hidden" name="replaces" value=(payment.reference);
                @if n == 0 { (terms) }
                (input(if is_further { "further_reference" } else { "reference" }, l.t("УИН или номер квитанции", "Payment id (UIN) or receipt number"), &payment.reference, ""))
                (input(if is_further { "further_paid" } else { "paid" }, l.t("Уплачено за это дело, руб.", "Paid for this case, roubles"), &sum(payment.paid_kopecks), ""))
                @if signed.has_level(LEDGERS_LEVEL) {
                    (input("total", l.t("Весь платёж, руб.", "The whole payment, roubles"), &sum(payment.total_kopecks), l.t("Только если он общий для нескольких дел", "Only if several cases share it")))
                }
                @if signed.visit.is_offline() {
                    p.waits { (l.t("Без связи оплата запишется как непроверенная.", "Without the line, the payment is recorded as unchecked.")) }
                } @else {
                    label.one { input type="checkbox" name="checked" value="1" checked[payment.checked]; (l.t("Оплата проверена", "The payment is checked")) }
                }
                button { (if is_further { l.t("Добавить", "Add") } else { l.t("Записать", "Record") }) }
            }
        }
    }
}

/// Renders a payment that other cases hold, with the ways to end the dispute.
fn dispute(signed: &SignedIn, case: &v1::Case, dispute: &v1::PaymentDispute) -> Html {
    let (l, action) = (signed.l, format!("/cases/{}/fee/dispute", case.case_id));
    let reference = html! { input type="hidden" name="reference" value=(dispute.reference); };
    html! {
        p.note.dispute {
            (l.t("Платёж ", "The payment ")) (dispute.reference) (l.t(" не зачтён: он записан в другом деле", " does not count, because another case has it"))
            @for number in &dispute.case_numbers { ", " (labels::number(number)) }
            (l.t(". Исправьте его здесь или там. Если он общий, впишите всю его сумму и долю каждого дела.", ". Correct it here or there. If they share it, enter its whole sum and the share of each case."))
        }
        @if !signed.visit.is_offline() {
            (action_form(&format!("/cases/{}/fee", case.case_id), l.t("Квитанция чужая: убрать из дела", "It is not this case's receipt: remove it"), "", "second", html! {
                input type="hidden" name="replaces" value=(dispute.reference);
            }))
            (action_form(&action, l.t("Сверить снова", "Compare again"), "", "second", reference.clone()))
            @if signed.is(Role::Head) && !case.annulled {
                (action_form(&action, l.t("Это другая квитанция: зачесть", "This is another receipt: count it"), "", "small", html! { (reference) input type="hidden" name="overrule" value="1"; }))
            }
        }
    }
}

pub fn section(signed: &SignedIn, case: &v1::Case, catalogue: &Catalogue) -> Html {
    // A payment may be older than the edition that made the service free.
    let free = v1::CaseFee { status: FeeStatus::Exempt.into(), ..Default::default() };
    let has_payments = case.ledger.as_ref().is_some_and(|ledger| !ledger.payments.is_empty());
    let (l, Some(fee)) = (signed.l, case.fee.as_ref().or(has_payments.then_some(&free))) else {
        return html! {};
    };
    let exemptions = catalogue.service.fee.iter().flat_map(|fee| &fee.exemptions);
    let exemptions: Vec<_> =
        exemptions.map(|one| (one.code.as_str(), catalogue.text(one.name.as_ref()))).collect();
    let exemption = exemptions.iter().find(|(code, _)| *code == fee.exemption);
    let (owed, mut ledger) =
        (case.obligations.clone().unwrap_or_default(), case.ledger.clone().unwrap_or_default());
    let (is_open, has_ledger) = (accepts_documents(case.state()), signed.has_level(LEDGERS_LEVEL));
    // A node of the previous release knows only the sum of the payments.
    if ledger.payments.is_empty() && fee.paid_kopecks > 0 {
        ledger.payments.push(v1::CasePayment {
            reference: fee.reference.clone(),
            paid_kopecks: fee.paid_kopecks,
            total_kopecks: 0,
            checked: fee.status() == FeeStatus::Paid,
        });
    }
    let payer = case.parties.get((owed.payer as usize).saturating_sub(1)).filter(|_| case.parties.len() > 1);
    let terms = html! {
        input type="hidden" name="shown_exemption" value=(fee.exemption);
        @if !exemptions.is_empty() {
            (choice("exemption", l.t("Льгота", "Exemption"), &fee.exemption, std::iter::once(("", l.t("нет", "none"))).chain(exemptions.iter().copied())))
        }
        @if catalogue.service.fee.as_ref().is_some_and(|listed| listed.assessed_above.is_some()) {
            (field(Field { name: "assessed", label: l.t("Пошлина от стоимости, руб.", "The fee by the value, roubles"), hint: l.t("Пусто — не менять, 0 — твёрдая сумма", "Empty: no change; 0: the flat sum"), ..Field::default() }))
        }
    };
    html! {
        section #fee.panel {
            h2 { (l.t("Пошлина", "Fee")) }
            dl {
                dt { (l.t("Сумма", "Sum")) } dd { @if fee.status() != FeeStatus::Unassessed { (labels::roubles(l, fee.kopecks)) " " } (status(l, fee, owed.unpaid_kopecks)) }
                @if let Some((_, name)) = exemption { dt { (l.t("Льгота", "Exemption")) } dd { (name) } }
                @for one in &ledger.payments { dt { (l.t("Платёж", "Payment")) } dd { (one.reference) ", " (labels::roubles(l, one.paid_kopecks)) } }
                @if owed.unpaid_kopecks > 0 && fee.paid_kopecks > 0 { dt { (l.t("Осталось заплатить", "Still due")) } dd { (labels::roubles(l, owed.unpaid_kopecks)) } }
                @if ledger.applied_kopecks > 0 { dt { (l.t("Заявлено к возврату", "Refund applied for")) } dd { (labels::roubles(l, ledger.applied_kopecks)) } }
                @if ledger.moved_kopecks > 0 {
                    dt { (l.t("Перенесено", "Moved")) }
                    dd { (labels::roubles(l, ledger.moved_kopecks)) @for id in &ledger.moved_to { " " a href={ "/cases/" (id) } { (l.t("в новое дело", "to the new case")) } } }
                }
                @if let Some(payer) = payer { dt { (l.t("Платит", "Payer")) } dd { (payer.name) } }
            }
            @for one in &ledger.disputes { (dispute(signed, case, one)) }
            @if owed.refundable_kopecks > 0 {
                @let label = format!("{} {}", l.t("Заявление о возврате", "Apply for a refund of"), labels::roubles(l, owed.refundable_kopecks));
                (action_form(&format!("/cases/{}/prints", case.case_id), &label, "", "second", html! { input type="hidden" name="form" value="refund"; }))
            }
            @if !ledger.refunds.is_empty() && !signed.is(Role::Head) {
                p { small { (l.t("Если в заявлении о возврате ошибка, руководитель отменит его, и вы напечатаете новое.", "If an application for a refund has a mistake, a head cancels it, and you print a new one.")) } }
            }
            @for print in ledger.refunds.iter().filter(|_| has_ledger && signed.is(Role::Head) && !signed.visit.is_offline()) {
                @let label = format!("{} {print}", l.t("Не подано или отклонено: отменить возврат, бланк №", "Not filed, or rejected: cancel the refund of form"));
                (action_form(&format!("/cases/{}/fee/cancel-refund", case.case_id), &label, "", "small", html! { input type="hidden" name="print" value=(print); }))
            }
            @if case.fee.is_some() && (has_ledger || is_open && ledger.payments.is_empty()) { (payment_form(signed, case, (ledger.payments.len(), &v1::CasePayment::default()), &terms)) }
            @for numbered in ledger.payments.iter().enumerate().filter(|_| is_open || has_ledger) { (payment_form(signed, case, numbered, &terms)) }
        }
    }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Payment {
    request: String,
    exemption: String,
    reference: String,
    paid: String,
    checked: String,
    /// The form that adds a payment has these names in place of `reference` and `paid`.
    further_reference: Option<String>,
    further_paid: Option<String>,
    /// Version 0.3.0 lacked these four fields.
    replaces: Option<String>,
    shown_exemption: Option<String>,
    total: Option<String>,
    assessed: Option<String>,
    /// The recorded payments, to which the form of version 0.3.0 adds a further one.
    earlier_reference: String,
    earlier_kopecks: u64,
    print: u32,
    overrule: String,
}

impl Payment {
    /// Returns true if the post adds or corrects one payment. Any other post is of version 0.3.0, and states the whole record.
    fn changes_one_payment(&self) -> bool {
        [&self.further_reference, &self.replaces, &self.shown_exemption, &self.total, &self.assessed]
            .iter()
            .any(|field| field.is_some())
    }

    /// Moves a further payment into `reference` and `paid`.
    fn with_further(mut self, l: Language) -> PageResult<Self> {
        self.reference = self.further_reference.take().unwrap_or(self.reference);
        self.paid = self.further_paid.take().unwrap_or(self.paid);
        if self.earlier_reference.is_empty() {
            return Ok(self);
        }
        let wrong = |field: &str, text: &str| Err(PageError::new(l, "").with_field(field, text));
        let reference = self.reference.trim();
        if reference.is_empty() || self.earlier_reference.split(',').any(|one| one.trim() == reference) {
            let text = l.t(
                "Впишите номер платежа, которого ещё нет в деле",
                "Type a payment that the case does not have yet",
            );
            return wrong("further_reference", text);
        }
        if okno_application::kopecks(&self.paid).is_none() {
            return wrong(
                "further_paid",
                l.t("Впишите сумму, например 350,50", "Type the sum, such as 350.50"),
            );
        }
        // That form repeats the exemption, and cannot change it.
        self.shown_exemption = Some(self.exemption.clone());
        Ok(self)
    }

    /// Returns the sum paid. A payment needs both its sum and its reference, and an exemption alone neither.
    fn kopecks(&self, l: Language) -> PageResult<u64> {
        let wrong = |field: &str, text: &str| PageError::new(l, "").with_field(field, text);
        match (self.reference.trim(), self.paid.trim()) {
            ("", "") => Ok(0),
            ("", _) => Err(wrong(
                "reference",
                l.t("Впишите УИН или номер квитанции", "Enter the payment id (UIN) or the receipt number"),
            )),
            (_, paid) => okno_application::kopecks(paid).ok_or_else(|| {
                wrong("paid", l.t("Впишите сумму, например 350,50", "Type the sum, such as 350.50"))
            }),
        }
    }
}

async fn record(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Payment>) -> PageResult {
    let (l, meta, case_id) = (signed.l, forms::meta(&form.request, 0), id.clone());
    let changes_one_payment = form.changes_one_payment() && signed.has_level(LEDGERS_LEVEL);
    let form = form.with_further(l)?;
    let sum = |name, text: &Option<String>| {
        let text = text.as_deref().unwrap_or_default();
        let wrong = || {
            PageError::new(l, "")
                .with_field(name, l.t("Впишите сумму, например 350,50", "Type the sum, such as 350.50"))
        };
        (!text.trim().is_empty()).then(|| okno_application::kopecks(text).ok_or_else(wrong)).transpose()
    };
    let (paid_kopecks, checked) = (form.kopecks(l)?, !form.checked.is_empty());
    let Payment { exemption, mut reference, replaces, shown_exemption, .. } = form;
    let warnings = if changes_one_payment {
        let (replaces, shown_exemption) = (replaces.unwrap_or_default(), shown_exemption.unwrap_or_default());
        let payment = Some(v1::CasePayment {
            reference,
            paid_kopecks,
            total_kopecks: sum("total", &form.total)?.unwrap_or(0),
            checked,
        });
        let (exemption, assessed_kopecks) =
            (Some(exemption).filter(|own| *own != shown_exemption), sum("assessed", &form.assessed)?);
        let put = v1::PutPaymentRequest { meta, case_id, payment, replaces, exemption, assessed_kopecks };
        let warnings = signed.call(put).await?.warnings;
        if checked && !form.earlier_reference.is_empty() {
            check_earlier(&signed, &id, &form.request, &form.earlier_reference).await?;
        }
        warnings
    } else {
        if !form.earlier_reference.is_empty() {
            reference = format!("{}, {}", form.earlier_reference, reference.trim());
        }
        let paid_kopecks = paid_kopecks.saturating_add(form.earlier_kopecks);
        signed
            .call(v1::RecordFeeRequest { meta, case_id, paid_kopecks, exemption, reference, checked })
            .await?
            .warnings
    };
    Ok(super::remarks::then(&signed, &warnings, &format!("/cases/{id}")))
}

/// Marks the earlier payments as checked. On the form of version 0.3.0, the box of a further payment stood for all of them.
async fn check_earlier(signed: &SignedIn, id: &str, request: &str, references: &str) -> PageResult<()> {
    let payments = super::case(signed, id).await?.ledger.unwrap_or_default().payments;
    let was_shown = |reference: &str| references.split(',').any(|one| one.trim() == reference.trim());
    for (n, payment) in (1..).zip(payments) {
        if !payment.checked && payment.reference.split(',').all(was_shown) {
            let put = v1::PutPaymentRequest {
                meta: forms::meta(request, n),
                case_id: id.to_owned(),
                replaces: payment.reference.clone(),
                payment: Some(v1::CasePayment { checked: true, ..payment }),
                ..Default::default()
            };
            signed.call(put).await?;
        }
    }
    Ok(())
}

async fn settle_dispute(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Payment>) -> PageResult {
    let request = v1::SettleDisputeRequest {
        meta: forms::meta(&form.request, 0),
        case_id: id.clone(),
        reference: form.reference,
        overrule: !form.overrule.is_empty(),
    };
    let warnings = signed.call(request).await?.warnings;
    Ok(super::remarks::then(&signed, &warnings, &format!("/cases/{id}#fee")))
}

/// Renders the office's cases with a disputed payment, oldest first.
pub async fn work_list(signed: &SignedIn) -> PageResult<Html> {
    if !signed.has_level(CLAIMS_LEVEL) || signed.visit.is_offline() {
        return Ok(html! {});
    }
    let (l, office) = (signed.l, signed.office()?.code.clone());
    let found =
        signed.call(v1::ListPaperWorkRequest { office, disputed: true, ..Default::default() }).await?;
    Ok(html! {
        @if !found.cases.is_empty() {
            section #disputes {
                h2 { (l.t("Спорные платежи", "Disputed payments")) }
                table {
                    (columns(l, &[Column::Text("Дело", "Case"), Column::Text("Заявитель", "Applicant")]))
                    tbody { @for case in &found.cases { tr {
                        th scope="row" { a href={ "/cases/" (case.case_id) "#fee" } {
                            @if case.number.is_empty() { (l.t("ещё не принято", "not accepted yet")) } @else { (labels::number(&case.number)) }
                        } }
                        td { (case.applicant) }
                    } } }
                }
                @if !found.next_page_token.is_empty() { p { (l.t("Остальные появятся, когда будут разобраны эти.", "The others appear once these are settled.")) } }
            }
        }
    })
}

async fn cancel_refund(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Payment>) -> PageResult {
    signed
        .call(v1::CancelRefundRequest {
            meta: forms::meta(&form.request, 0),
            case_id: id.clone(),
            print: form.print,
        })
        .await?;
    Ok(super::remarks::then(&signed, &[], &format!("/cases/{id}#fee")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_needs_its_sum_and_its_reference() {
        let read = |reference: &str, paid: &str| {
            let payment = Payment { reference: reference.into(), paid: paid.into(), ..Payment::default() };
            payment.kopecks(Language::Russian).map_err(|error| error.fields.into_keys().collect::<String>())
        };
        assert_eq!((read("", ""), read("17", "1 200,5")), (Ok(0), Ok(120_050)));
        assert_eq!((read("", "350"), read("17", "")), (Err("reference".into()), Err("paid".into())));
    }
}
