//! The fee of a reception: the sum, an exemption, the payment slip and the check of the payment.
//!
//! The step is optional, because an unpaid fee does not block an acceptance. Printing the slip, asking GIS GMP
//! and parking the reception need a case, so they open it as a draft.

use super::{
    draft::{Fields, Reception, StepForm},
    opening::{self, Contents},
    parking,
    people::{self, FieldErrors},
    service,
};
use crate::{
    error::PageResult,
    forms,
    screens::prints,
    ui::{
        Language,
        parts::{Field, choice, field},
        time,
    },
};
use axum::{Form, response::IntoResponse};
use maud::{Markup, html};
use okno_application::{kopecks, limits::CODE_MAX};
use okno_client::{money, v1};

/// The data kind that lists a payer's payments in GIS GMP.
const PAYMENTS_KIND: &str = "gmp.payments-by-payer";
/// The number from which [`forms::meta`] derives the request id of a button's own call.
const BUTTON_CALL: u32 = 994;

/// What a draft says about the fee. A payment with errors is left out.
#[derive(Debug, Default)]
pub struct Payment {
    /// The sum due after any exemption, in kopecks.
    due: u64,
    pub exemption: String,
    pub reference: String,
    pub paid: u64,
    pub errors: FieldErrors,
}

impl Payment {
    /// Reads the draft's fields. It returns `None` if the service is free.
    pub fn of(l: Language, service: &v1::Service, draft: &Fields) -> Option<Self> {
        let fee = service.fee.as_ref()?;
        let exemption = fee.exemptions.iter().find(|one| one.code == draft.get("fee_exemption"));
        let mut payment = Self {
            due: due(fee, draft, exemption),
            exemption: exemption.map(|one| one.code.clone()).unwrap_or_default(),
            ..Self::default()
        };
        let (reference, typed) =
            (okno_application::typed::normalise(draft.get("fee_reference")), draft.get("fee_paid"));
        let (name, error) = match kopecks(typed) {
            _ if reference.is_empty() && typed.is_empty() => return Some(payment),
            _ if reference.is_empty() => (
                "fee_reference",
                l.t("Впишите УИН или номер квитанции", "Type the УИН or the receipt's number").to_owned(),
            ),
            _ if reference.chars().count() > CODE_MAX => {
                ("fee_reference", l.t("Слишком длинно", "Too long").to_owned())
            }
            None => (
                "fee_paid",
                l.t(
                    "Впишите сумму из квитанции. Пример: 2000,00",
                    "Type the sum on the receipt. Example: 2000.00",
                )
                .to_owned(),
            ),
            Some(paid) if paid < payment.due => (
                "fee_paid",
                format!("{} {}", l.t("Не хватает", "The payment is short by"), roubles(payment.due - paid)),
            ),
            Some(paid) => return Some(Self { reference, paid, ..payment }),
        };
        payment.errors.insert(name.to_owned(), error);
        Some(payment)
    }

    pub fn is_empty(&self) -> bool {
        self.exemption.is_empty() && self.reference.is_empty()
    }
}

fn due(fee: &v1::Fee, draft: &Fields, exemption: Option<&v1::FeeExemption>) -> u64 {
    let payer = people::principal(people::kind(draft), None);
    okno_application::party::fee_due(
        payer,
        fee.kopecks,
        fee.legal_entity_kopecks,
        exemption.map(|one| one.kopecks),
    )
}

fn roubles(kopecks: u64) -> String {
    money::roubles(i64::try_from(kopecks).unwrap_or(i64::MAX))
}

/// Renders the sum and the state of its payment, for the check step.
pub fn summary(reception: &Reception, fee: &v1::Fee, payment: &Payment) -> Markup {
    let l = reception.l;
    html! {
        p { (service::text(l, fee.name.as_ref())) ": " strong { (roubles(payment.due)) } }
        @if let Some(exemption) = fee.exemptions.iter().find(|one| one.code == payment.exemption) {
            p { (l.t("Льгота: ", "Exemption: ")) (service::text(l, exemption.name.as_ref())) }
        }
        @if let Some(error) = payment.errors.values().next() {
            p.note role="status" { (l.t("Проверьте оплату. ", "Check the payment. ")) (error) }
        } @else if !payment.reference.is_empty() {
            p { (l.t("Оплачено: ", "Paid: ")) (roubles(payment.paid)) ", " (payment.reference) }
            (offline_note(reception))
        } @else if payment.due > 0 {
            p.note role="status" { (l.t("Оплата не подтверждена.", "The payment is not confirmed.")) }
            @if !reception.is_sealed() {
                p { a.button.second href=(reception.path("fee")) { (l.t("Оформить оплату или льготу", "Record the payment or an exemption")) } }
            }
        }
    }
}

fn offline_note(reception: &Reception) -> Markup {
    let text = reception.l.t(
        "Без связи оплату не проверить: в деле она будет отмечена как непроверенная.",
        "A payment cannot be checked without the line: the case will mark it as unchecked.",
    );
    html! { @if reception.signed.visit.is_offline() { p.waits { (text) } } }
}

pub async fn show(reception: Reception) -> PageResult {
    match super::detour(&reception) {
        Some(elsewhere) => Ok(elsewhere),
        None => page(&reception, html! {}).await,
    }
}

/// Renders the step, with the payment slip below it if one was just made.
async fn page(reception: &Reception, slip: Markup) -> PageResult {
    let (l, draft) = (reception.l, &reception.fields);
    let service = service::chosen(reception).await?;
    let (Some(fee), Some(payment)) = (&service.fee, Payment::of(l, &service, draft)) else {
        return Ok(reception.redirect("check"));
    };
    let exemptions: Vec<(&str, String)> = fee
        .exemptions
        .iter()
        .map(|one| {
            (one.code.as_str(), format!("{} — {}", roubles(one.kopecks), service::text(l, one.name.as_ref())))
        })
        .collect();
    let exemptions = [("", l.t("Нет", "None"))]
        .into_iter()
        .chain(exemptions.iter().map(|(code, text)| (*code, text.as_str())));
    let input = |name: &str, label: &str| {
        let error = payment.errors.get(name).map_or("", String::as_str);
        field(Field { name, label, value: draft.get(name), error, ..Field::default() })
    };
    let (can_ask, payments) = tokio::try_join!(can_ask(reception), payments(reception))?;
    let content = html! {
        form.panel #fee method="post" action=(reception.path("fee")) data-steps data-draft=(reception.path("draft")) data-start {
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            h2 { (service::text(l, fee.name.as_ref())) ": " (roubles(due(fee, draft, None))) }
            @if !fee.exemptions.is_empty() { (choice("fee_exemption", l.t("Льгота и сумма с ней", "Exemption and the sum with it"), &payment.exemption, exemptions)) }
            h2 { (l.t("Заявитель уже заплатил", "The applicant has paid")) }
            div.row {
                (input("fee_reference", l.t("УИН или номер квитанции", "УИН or the receipt's number")))
                (input("fee_paid", l.t("Уплачено, руб.", "Paid, in roubles")))
            }
            (offline_note(reception))
            p.onward {
                button data-next { (l.t("Дальше: проверка", "Next: check")) " " kbd { "Ctrl+Enter" } }
                @if can_ask { button.second name="go" value="ask" { (l.t("Найти платёж в ГИС ГМП", "Find the payment in GIS GMP")) } }
            }
            h2 { (l.t("Заявитель идёт платить", "The applicant goes to pay")) }
            @if fee.payee.is_none() {
                p { small { (l.t("В услуге нет реквизитов получателя, поэтому квитанция не печатается.", "The service has no bank details, so there is no payment slip.")) } }
            }
            p.onward {
                @if fee.payee.is_some() { button.second name="go" value="print" data-key="F9" { (l.t("Напечатать квитанцию", "Print the payment slip")) " " kbd { "F9" } } }
                button.second name="go" value="park" { (l.t("Отложить до оплаты", "Park until paid")) }
                small { (l.t("Окно освободится. Продолжит любой специалист офиса.", "The window becomes free. Any officer of the office can go on.")) }
            }
        }
        (payments)
        (slip)
    };
    Ok(super::step(reception, "fee", Some(&service), content).into_response())
}

/// Returns true if the module for GIS GMP is installed and within reach.
async fn can_ask(reception: &Reception) -> PageResult<bool> {
    if reception.signed.visit.is_offline() {
        return Ok(false);
    }
    let kinds = reception.signed.call(v1::ListDataKindsRequest::default()).await?.kinds;
    Ok(kinds.iter().any(|kind| kind.code == PAYMENTS_KIND))
}

/// Renders the answer to the case's latest request for payments, with a button that takes each payment.
async fn payments(reception: &Reception) -> PageResult<Markup> {
    let (l, signed, id) = (reception.l, &reception.signed, reception.fields.get("opened"));
    if id.is_empty() || signed.visit.is_offline() {
        return Ok(html! {});
    }
    let made =
        signed.call(v1::ListKindRequestsRequest { case_id: id.to_owned(), read: None }).await?.requests;
    let Some(last) = made.iter().rfind(|one| one.kind == PAYMENTS_KIND && !one.letter) else {
        return Ok(html! {});
    };
    let request = v1::GetAnswerRequest { case_id: id.to_owned(), number: last.number, ..Default::default() };
    let mut found = signed.call(request).await?.answer.unwrap_or_default().payments;
    found.retain(|one| !one.annulled && one.amount > 0);
    let own = format!("/cases/{id}/answers/{}", last.number);
    Ok(html! {
        section.panel #gmp {
            h2 { (l.t("Платежи заявителя в ГИС ГМП", "The applicant's payments in GIS GMP")) }
            @if matches!(last.state.as_str(), "planned" | "sent") {
                div #gmp-answer data-follow={ (own) "/part?offset=" (reception.office.utc_offset_minutes) } data-then-page {
                    p data-awaited role="status" { (l.t("Ждём ответа…", "Waiting for the answer…")) }
                }
            } @else if found.is_empty() {
                p { (l.t("Платежей не получено. Повторите запрос или сверьте квитанцию.", "No payment came back. Ask again, or check the receipt.")) }
            }
            @for one in &found {
                p {
                    button.small form="fee" name="payment" value={ (one.amount / 100) "," (format!("{:02}", one.amount % 100)) " " (one.id) } {
                        (l.t("Зачесть ", "Take ")) (money::roubles(one.amount))
                    }
                    " " (time::day(&one.date)) " · " (one.purpose)
                }
            }
            p { a href=(own) { (l.t("Запрос и ответ целиком", "The whole request and answer")) } }
        }
    })
}

pub async fn next(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    if sent.go == "park" && reception.finished_case(&sent.base).is_some() {
        return Ok(parking::done());
    }
    reception.check_base(&sent.base)?;
    // A sealed draft means that this is a repeated attempt.
    if !reception.fields.has("sent_for_fee") {
        let mut changes = sent.fields.clone();
        changes.set("payment", "");
        if let Some((sum, reference)) = sent.fields.get("payment").split_once(' ') {
            changes.set("fee_paid", sum);
            changes.set("fee_reference", reference);
        }
        changes.set("step", "fee");
        reception.save(&sent.base, &sent.request, changes).await?;
        if sent.fields.has("payment") {
            return Ok(reception.redirect("fee"));
        }
        if sent.go.is_empty() {
            let service = service::chosen(&reception).await?;
            let errors = Payment::of(reception.l, &service, &reception.fields).unwrap_or_default().errors;
            return if errors.is_empty() {
                Ok(reception.redirect("check"))
            } else {
                Err(super::invalid_fields(&reception, errors))
            };
        }
        let edition = Contents::of(&reception).await?.service.edition;
        opening::seal(&mut reception, &sent.request, edition, true).await?;
        if !reception.fields.has("sent_for_fee") {
            return Ok(reception.redirect("check"));
        }
    }
    let contents = Contents::of(&reception).await?;
    let case_id = match opening::store(&mut reception, &contents).await {
        Ok(case) => case.case_id,
        Err(error) => return opening::refused(&mut reception, error).await,
    };
    reception.unseal(Fields::default()).await?;
    let meta = forms::meta(&sent.request, BUTTON_CALL);
    match sent.go.as_str() {
        "park" => parking::park(reception, meta).await,
        "print" => {
            let request =
                v1::PrintCaseFormRequest { meta, case_id, form: "fee".to_owned(), ..Default::default() };
            let sheet = reception.signed.call(request).await?.sheet;
            page(&reception, prints::sheet(reception.l, &sheet, true)).await
        }
        "ask" => {
            let requests = vec![v1::KindRequest { kind: PAYMENTS_KIND.to_owned(), ..Default::default() }];
            match reception
                .signed
                .call(v1::AskKindsRequest { meta, case_id, requests, sequential: false })
                .await
            {
                Err(error) if !error.is("ASK_OPEN") => Err(error),
                _ => Ok(reception.redirect("fee")),
            }
        }
        _ => Ok(reception.redirect("fee")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn payment(typed: &[(&str, &str)]) -> Payment {
        let half = v1::FeeExemption { code: "half".to_owned(), name: None, kopecks: 100_000 };
        let fee = v1::Fee {
            kopecks: 200_000,
            legal_entity_kopecks: Some(900_000),
            exemptions: vec![half],
            ..Default::default()
        };
        let mut draft = Fields::default();
        typed.iter().for_each(|(name, text)| draft.set(*name, *text));
        Payment::of(Language::Russian, &v1::Service { fee: Some(fee), ..Default::default() }, &draft)
            .expect("a fee")
    }

    #[test]
    fn the_sum_depends_on_the_payer_and_the_exemption() {
        assert_eq!(payment(&[]).due, 200_000);
        assert_eq!(payment(&[("kind", "legal_entity")]).due, 900_000);
        assert_eq!(payment(&[("fee_exemption", "half")]).due, 100_000);
        assert!(payment(&[("fee_exemption", "gone")]).is_empty());
    }

    #[test]
    fn a_payment_counts_only_with_its_number_and_the_whole_sum() {
        assert_eq!(payment(&[("fee_reference", "77"), ("fee_paid", "2 000,5")]).paid, 200_050);
        for (reference, paid, wrong) in
            [("77", "1999", "fee_paid"), ("77", "", "fee_paid"), ("", "2000", "fee_reference")]
        {
            let payment = payment(&[("fee_reference", reference), ("fee_paid", paid)]);
            assert!(payment.is_empty() && payment.errors.contains_key(wrong), "{payment:?}");
        }
    }
}
