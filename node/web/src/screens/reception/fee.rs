//! The fee of a reception: the sum, an exemption, the payment slip and the check of the payment.
//!
//! The documents step takes a payment, so this step is optional. An unpaid fee does not block an acceptance. Printing the slip
//! and asking GIS GMP need a case, so they submit the draft.

use super::{
    application, batch,
    draft::{Reception, StepForm},
    following::{Note, Snapshot},
    opening::{self, Contents},
    people::FieldErrors,
    service::{self, Chosen},
    shares::{self, Carried},
};
use crate::{
    prelude::*,
    screens::prints,
    ui::labels::{roubles, typed_sum},
};
use okno_application::{kopecks, limits::CODE_MAX};

/// The data kind that lists a payer's payments in GIS GMP.
const PAYMENTS_KIND: &str = "gmp.payments-by-payer";
/// The number from which [`forms::meta`] derives the request id of a button's own call.
const BUTTON_CALL: u32 = 994;
/// The draft's field that holds an exemption's code with the digests of the payer for whom it was chosen.
pub const EXEMPTION_FOR: &str = "fee_exemption_for";

/// What a draft says about the fee. A payment with errors is left out.
#[derive(Debug, Default)]
pub struct Payment {
    /// The sum due for all cases of the reception after any exemption, in kopecks.
    pub due: u64,
    pub exemption: String,
    pub reference: String,
    pub paid: u64,
    pub checked: bool,
    /// The cases' other payments: a colleague's, a moved one, or one from before the last slip.
    pub other: u64,
    /// The fee of one case as the clerk has calculated it.
    pub assessed: Option<u64>,
    /// True if the flat sum does not apply, and no other is typed.
    pub is_unassessed: bool,
    /// True until a submission has counted the money of the annulled case that the reception continues.
    pub awaits_move: bool,
    pub errors: FieldErrors,
}

impl Payment {
    /// Reads the draft's fields. It returns `None` if the service is free.
    pub fn of((l, takes_parts): (Language, bool), service: &v1::Service, draft: &Fields) -> Option<Self> {
        let fee = service.fee.as_ref()?;
        let exemption = fee.exemptions.iter().find(|one| one.code == draft.get("fee_exemption"));
        let assessed = fee.assessed_above.and(kopecks(draft.get("fee_assessed"))).filter(|sum| *sum > 0);
        let full = assessed.unwrap_or(fee.kopecks);
        let mut payment = Self {
            other: Note::of(draft).other_kopecks()
                + Carried::of(draft).kopecks_beside(draft.get("fee_reference")),
            awaits_move: !draft.has("opened") && draft.has(super::moving::COPIED_FROM),
            assessed,
            is_unassessed: fee.assessed_above.is_some()
                && full == 0
                && exemption.is_none_or(|one| one.kopecks > 0),
            due: exemption.map_or(full, |one| one.kopecks.min(full)) * batch::count(draft, service),
            exemption: exemption.map(|one| one.code.clone()).unwrap_or_default(),
            ..Self::default()
        };
        let (reference, typed) =
            (okno_application::typed::normalise(draft.get("fee_reference")), draft.get("fee_paid"));
        // Nobody knows what a visitor has paid before a move has been counted.
        let is_known = !payment.is_unassessed && !payment.awaits_move;
        let usual =
            draft.get("fee_slip").parse().ok().or(Some(payment.unpaid()).filter(|sum| is_known && *sum > 0));
        let (name, error) = match if typed.is_empty() { usual } else { kopecks(typed) } {
            _ if fee.assessed_above.is_some() && draft.has("fee_assessed") && assessed.is_none() => (
                "fee_assessed",
                l.t("Впишите сумму. Пример: 5000,00", "Type a sum, such as 5000.00").to_owned(),
            ),
            _ if assessed.is_some() && draft.get("fee_basis") != basis(draft, service) => (
                "fee_assessed",
                l.t(
                    "Заявление изменилось. Пересчитайте пошлину или сотрите её",
                    "The application has changed. Calculate the fee again, or clear it",
                )
                .to_owned(),
            ),
            _ if reference.is_empty() && typed.is_empty() => return Some(payment),
            _ if reference.is_empty() => (
                "fee_reference",
                l.t("Впишите УИН или номер квитанции", "Enter the payment id (UIN) or the receipt number")
                    .to_owned(),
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
            Some(paid) if paid < payment.due && (!takes_parts || paid == 0) => (
                "fee_paid",
                format!(
                    "{} {}",
                    l.t("Не хватает", "The payment is short by"),
                    roubles(l, payment.due - paid)
                ),
            ),
            Some(paid) => {
                return Some(Self {
                    reference,
                    paid,
                    checked: !draft.get("fee_checked").is_empty(),
                    ..payment
                });
            }
        };
        payment.errors.insert(name.to_owned(), error);
        Some(payment)
    }

    pub const fn unpaid(&self) -> u64 {
        self.due.saturating_sub(self.paid.saturating_add(self.other))
    }

    /// Like [`Self::record`], for a case's ledger.
    pub fn share(&self, n: usize, rests: &[u64]) -> v1::CasePayment {
        let v1::RecordFeeRequest { reference, paid_kopecks, checked, .. } = self.record(n, rests);
        let total_kopecks = if rests.len() > 1 { self.paid } else { 0 };
        v1::CasePayment { reference, paid_kopecks, total_kopecks, checked }
    }

    /// Returns the record for case `n` of those that have these unpaid `rests` without this payment.
    pub fn record(&self, n: usize, rests: &[u64]) -> v1::RecordFeeRequest {
        v1::RecordFeeRequest {
            exemption: self.exemption.clone(),
            reference: self.reference.clone(),
            paid_kopecks: shares::split(self.paid, rests)[n],
            checked: self.checked,
            ..Default::default()
        }
    }
}

/// Returns a digest of the answers, for which a calculated fee holds.
fn basis(draft: &Fields, service: &v1::Service) -> String {
    forms::digest(format!("{:?}", super::application::typed(draft, service)))
}

impl Reception {
    /// Returns the language, and whether the cluster takes part payments.
    pub fn paying(&self) -> (Language, bool) {
        (self.l, self.has_ledgers())
    }
}

/// Returns a case's payments. Below the level of ledgers, it has at most one.
pub fn payments_of(case: &v1::Case) -> Vec<v1::CasePayment> {
    match (&case.ledger, &case.fee) {
        (Some(ledger), _) => ledger.payments.clone(),
        (None, Some(fee)) if !fee.reference.is_empty() => vec![v1::CasePayment {
            reference: fee.reference.clone(),
            paid_kopecks: fee.paid_kopecks,
            total_kopecks: 0,
            checked: fee.status() == v1::FeeStatus::Paid,
        }],
        (None, _) => Vec::new(),
    }
}

/// The fields in which a clerk states the fee and its payment.
pub const FIELDS: [&str; 5] = ["fee_reference", "fee_paid", "fee_checked", "fee_exemption", "fee_assessed"];
/// The hidden fields with the digests of what the cases had stored, and of what the form showed, when it was rendered.
const STORED: &str = "fee_stored";
const SHOWN: &str = "fee_shown";

fn digest_of(fields: &Fields) -> String {
    forms::digest(format!("{:?}", FIELDS.map(|name| fields.get(name))))
}

/// Keeps a posted form from undoing what another tab has stored about the fee since. If the clerk has typed nothing about the fee,
/// the form loses those fields. If they have typed something else, it is refused.
pub fn keep_unseen(l: Language, draft: &Fields, posted: &mut Fields) -> PageResult<()> {
    let is_outdated = posted.has(STORED) && posted.get(STORED) != Note::of(draft).fee_digest();
    if is_outdated && digest_of(posted) != posted.get(SHOWN) && digest_of(posted) != digest_of(draft) {
        return Err(PageError::new(
            l,
            l.t(
                "Пока страница была открыта, оплату или льготу в деле изменили. Обновите страницу и проверьте оплату.",
                "The case's payment or exemption has changed since this page was opened. Reload the page and check the payment.",
            ),
        ));
    }
    let is_about_fee = |name: &str| FIELDS.contains(&name) || name == "fee_basis";
    posted.retain(|name, _| name != STORED && name != SHOWN && !(is_outdated && is_about_fee(name)));
    Ok(())
}

/// Returns true if two references differ at most in the separators that a node may have removed. This tells whether a clerk
/// has changed the text. [`okno_application::receipts::overlap`] tells whether it is the same money.
pub fn is_same(one: &str, other: &str) -> bool {
    let [one, other] =
        [one, other].map(|reference| reference.chars().filter(|letter| letter.is_alphanumeric()));
    one.eq(other)
}

/// The payments of a reception's cases.
#[derive(Debug, Default)]
pub struct Paid {
    /// The payment that the reception's fields stand for, with the sum of its shares.
    pub own: Option<v1::CasePayment>,
    /// The sum of the other payments, without those that another case holds or that the reception carries.
    pub other: u64,
    /// The reference of a payment that another case holds, or an empty text.
    pub disputed: String,
}

impl Paid {
    pub fn of(reception: &Reception, cases: &[v1::Case], reference: &str) -> Self {
        let (mut paid, carried) = (Self::default(), Carried::of(&reception.fields));
        for case in cases {
            for one in payments_of(case) {
                let is_disputed = case
                    .ledger
                    .iter()
                    .flat_map(|ledger| &ledger.disputes)
                    .any(|own| own.reference == one.reference);
                if is_disputed {
                    paid.disputed.clone_from(&one.reference);
                }
                if !reception.has_ledgers() || is_same(&one.reference, reference) {
                    let earlier = paid.own.map_or(0, |own| own.paid_kopecks);
                    paid.own = Some(v1::CasePayment { paid_kopecks: earlier + one.paid_kopecks, ..one });
                } else if !is_disputed && !carried.has(&one.reference) {
                    paid.other += one.paid_kopecks;
                }
            }
        }
        paid
    }
}

/// Returns true if the reception's cases have a payment that another case holds, and that the typed one does not replace.
pub fn is_reused(draft: &Fields, payment: &Payment) -> bool {
    let reused = draft.get("fee_reused");
    !reused.is_empty() && (is_same(&payment.reference, reused) || !is_same(Note::of(draft).payment(), reused))
}

/// Takes the exemption away once somebody else pays, as a case does.
pub async fn follow_payer(reception: &mut Reception) -> PageResult<()> {
    let code = reception.fields.get("fee_exemption").to_owned();
    if code.is_empty() {
        return match reception.fields.get(EXEMPTION_FOR) {
            "" => Ok(()),
            _ => reception.record([(EXEMPTION_FOR, String::new())]).await,
        };
    }
    let position = Chosen::of(reception).await?.needs.payer;
    let Some(payer) = application::identities(&reception.fields).into_iter().nth(position) else {
        return Ok(());
    };
    match serde_json::from_str::<(String, [String; 2])>(reception.fields.get(EXEMPTION_FOR)) {
        Ok((own, before)) if own == code && application::is_same_party(&before, &payer) => Ok(()),
        Ok((own, _)) if own == code => {
            reception.record(["fee_exemption", EXEMPTION_FOR].map(|name| (name, String::new()))).await
        }
        _ => reception.record([(EXEMPTION_FOR, serde_json::json!([code, payer]).to_string())]).await,
    }
}

/// Writes out the sum of a posted payment that has none, so that it does not follow a later change of the fee.
pub fn fix_sum(reception: &Reception, service: &v1::Service, posted: &mut Fields) {
    let mut draft = reception.fields.clone();
    draft.merge(posted.clone());
    if let Some(payment) = Payment::of(reception.paying(), service, &draft)
        .filter(|payment| payment.paid > 0 && !draft.has("fee_paid"))
    {
        posted.set("fee_paid", typed_sum(payment.paid));
    }
}

/// Returns true if something is due, and no payment is typed yet.
pub fn is_awaited(reception: &Reception, service: &v1::Service) -> bool {
    Payment::of(reception.paying(), service, &reception.fields)
        .is_some_and(|payment| payment.unpaid() > 0 && payment.reference.is_empty())
}

/// Renders the sum due with the inputs for its payment and an exemption. With `focus`, an awaited payment gets the focus.
pub fn inputs(reception: &Reception, service: &v1::Service, focus: bool) -> Html {
    let (l, draft) = (reception.l, &reception.fields);
    let (Some(fee), Some(payment)) = (&service.fee, Payment::of(reception.paying(), service, draft)) else {
        return html! {};
    };
    // An exemption that a rule has overtaken is not offered.
    let exemptions =
        fee.exemptions.iter().filter(|one| one.kopecks < fee.kopecks.max(1) || one.code == payment.exemption);
    let exemptions = Vec::from_iter(exemptions.map(|one| {
        (one.code.as_str(), format!("{} — {}", roubles(l, one.kopecks), service::text(l, one.name.as_ref())))
    }));
    let options = [("", l.t("Нет", "None"))]
        .into_iter()
        .chain(exemptions.iter().map(|(code, text)| (*code, text.as_str())));
    let input = |name: &str, label: &str, hint: &str, focus| {
        let error = payment.errors.get(name).map_or("", String::as_str);
        field(Field { name, label, hint, value: draft.get(name), error, focus, ..Field::default() })
    };
    let usual = match draft.get("fee_slip").parse::<u64>() {
        Ok(sum) => format!(
            "{} {}",
            l.t("Пусто — как в напечатанной квитанции:", "Empty: as on the printed slip:"),
            roubles(l, sum)
        ),
        Err(_) => l.t("Пусто — ровно сколько нужно", "Empty: exactly the sum due").to_owned(),
    };
    html! {
        fieldset #paying {
            legend { (service::text(l, fee.name.as_ref())) ": " @match payment.assessed.unwrap_or(fee.kopecks) {
                0 if fee.assessed_above.is_some() => (l.t("зависит от стоимости", "it depends on the value")),
                full => (roubles(l, full * batch::count(draft, service))),
            } }
            input type="hidden" name=(STORED) value=(Note::of(draft).fee_digest());
            input type="hidden" name=(SHOWN) value=(digest_of(draft));
            (counted(l, &payment))
            @if fee.assessed_above.is_some() {
                details open[fee.kopecks == 0 || draft.has("fee_assessed")] {
                    summary { (l.t("Пошлину считают от стоимости", "The fee depends on the value")) }
                    input type="hidden" name="fee_basis" value=(basis(draft, service));
                    (input("fee_assessed", l.t("Рассчитанная пошлина, руб.", "The calculated fee, roubles"), "", false))
                }
            }
            div.row {
                (input("fee_reference", l.t("УИН или номер квитанции", "Payment id (UIN) or receipt number"), "", focus && is_awaited(reception, service)))
                @if !reception.signed.visit.is_offline() {
                    input type="hidden" name="fee_checked" value="";
                    label.one { input type="checkbox" name="fee_checked" value="1" checked[draft.has("fee_checked")]; (l.t("Сумма и получатель проверены", "The sum and the payee are checked")) }
                }
                (input("fee_paid", l.t("Уплачено, руб.", "Paid, in roubles"), &usual, false))
                @if !exemptions.is_empty() { (choice("fee_exemption", l.t("Льгота и сумма с ней", "Exemption and reduced fee"), &payment.exemption, options)) }
            }
            (offline_note(reception))
        }
    }
}

/// Renders the sum and the state of its payment, for the check step.
pub fn summary(reception: &Reception, fee: &v1::Fee, payment: &Payment) -> Html {
    let l = reception.l;
    html! {
        p { (service::text(l, fee.name.as_ref())) ": " strong { @if payment.is_unassessed { (l.t("не рассчитана", "not calculated")) } @else { (roubles(l, payment.due)) } } }
        (counted(l, payment))
        @if let Some(exemption) = fee.exemptions.iter().find(|one| one.code == payment.exemption) {
            p { (l.t("Льгота: ", "Exemption: ")) (service::text(l, exemption.name.as_ref())) }
        }
        @if let Some(error) = payment.errors.values().next() {
            p.note role="status" { (l.t("Проверьте оплату. ", "Check the payment. ")) (error) }
        } @else if !payment.reference.is_empty() {
            p { (l.t("Оплачено: ", "Paid: ")) (roubles(l, payment.paid)) ", " (payment.reference) @if !payment.checked { " " (Tag::Soon.of(l.t("не проверено", "not checked"))) } }
            (offline_note(reception))
        }
        @if payment.errors.is_empty() && (payment.unpaid() > 0 || payment.is_unassessed) {
            // The step's own notes name an unpaid sum.
            @if payment.unpaid() == 0 && payment.paid == 0 && !payment.awaits_move { p.note role="status" { (l.t("Оплата не подтверждена.", "The payment is not confirmed.")) } }
            p { a.button.second href=(reception.path("fee")) { (l.t("Оформить оплату или льготу", "Record the payment or an exemption")) } }
        }
    }
}

/// Renders what counts beside the typed payment.
fn counted(l: Language, payment: &Payment) -> Html {
    html! {
        @if payment.other > 0 { p { (l.t("Уже зачтено: ", "Already credited: ")) (roubles(l, payment.other)) } }
        @if payment.awaits_move {
            p.note role="status" { (l.t(
                "Оплата аннулированного дела ещё не учтена. Нажмите «Дальше» на шаге «Документы»: тогда станет видно, нужна ли доплата.",
                "The annulled case's payment is not counted yet. Press Next at the documents, and you will see whether more is due.",
            )) }
        }
    }
}

fn offline_note(reception: &Reception) -> Html {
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
async fn page(reception: &Reception, slip: Html) -> PageResult {
    let (l, service) = (reception.l, service::chosen(reception).await?);
    let Some(fee) = &service.fee else { return Ok(reception.redirect("check")) };
    let (can_ask, payments) = tokio::try_join!(can_ask(reception), payments(reception))?;
    let content = html! {
        form.panel #fee method="post" action=(reception.path("fee")) data-steps data-draft=(reception.path("draft")) data-start {
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            (inputs(reception, &service, false))
            p.onward {
                button data-next { (l.t("Дальше: проверка", "Next: check")) " " kbd { "Ctrl+Enter" } }
                @if can_ask { button.second name="go" value="ask" { (l.t("Найти платёж в ГИС ГМП", "Find the payment in GIS GMP")) } }
            }
            h2 { (l.t("Заявитель идёт платить", "The applicant goes to pay")) }
            @if fee.payee.is_none() {
                p { small { (l.t("В услуге нет реквизитов получателя, поэтому квитанция не печатается.", "The service has no bank details, so there is no payment slip.")) } }
            }
            @if fee.payee.is_some() { p { button.second name="go" value="print" data-key="F9" { (l.t("Напечатать квитанцию", "Print the payment slip")) " " kbd { "F9" } } } }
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
async fn payments(reception: &Reception) -> PageResult<Html> {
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
                        (l.t("Зачесть ", "Credit ")) (roubles(l, one.amount))
                    }
                    " " (time::day(&one.date)) " · " (one.purpose)
                }
            }
            p { a href=(own) { (l.t("Запрос и ответ целиком", "The whole request and answer")) } }
        }
    })
}

pub async fn next(mut reception: Reception, Form(sent): Form<StepForm>) -> PageResult {
    reception.check_form(&sent).await?;
    let mut changes = sent.fields.clone();
    changes.set("payment", "");
    if let Some((sum, reference)) = sent.fields.get("payment").split_once(' ') {
        // GIS GMP has confirmed this payment.
        [("fee_paid", sum), ("fee_reference", reference), ("fee_checked", "1")]
            .into_iter()
            .for_each(|(name, text)| changes.set(name, text));
    }
    changes.set("step", "fee");
    let service = service::chosen(&reception).await?;
    fix_sum(&reception, &service, &mut changes);
    reception.save(&sent.base, &sent.request, changes).await?;
    if sent.fields.has("payment") {
        return Ok(reception.redirect("fee"));
    }
    if sent.go.is_empty() {
        let errors = Payment::of(reception.paying(), &service, &reception.fields).unwrap_or_default().errors;
        return if errors.is_empty() {
            Ok(reception.redirect("check"))
        } else {
            Err(super::invalid_fields(&reception, errors))
        };
    }
    let contents = Contents::of(&reception).await?;
    // The sum may depend on the answers.
    if sent.go == "print" && contents.answers.is_empty() {
        return Ok(reception.redirect("application"));
    }
    // The case would not get this payment, so its slip would ask for that money again.
    if let Some(payment) =
        contents.payment.as_ref().filter(|payment| sent.go == "print" && !payment.errors.is_empty())
    {
        let message = reception.l.t(
            "Квитанция не напечатана: вписанный платёж не принят, и она была бы на всю сумму. Исправьте платёж.",
            "No slip was printed: the typed payment is not accepted, so it would ask for the whole sum. Correct the payment.",
        );
        return Err(PageError { fields: payment.errors.clone(), ..PageError::new(reception.l, message) });
    }
    let cases = match opening::store(&mut reception, &contents).await {
        Ok(stored) => Vec::from_iter(stored.into_iter().map(|one| one.case_id)),
        Err(error) => return opening::refused(&mut reception, error).await,
    };
    match sent.go.as_str() {
        "print" => {
            let now = Snapshot::read(&reception).await?;
            let is_unpaid = |case: &&v1::Case| case.obligations.iter().any(|owed| owed.unpaid_kopecks > 0);
            let unpaid = Vec::from_iter(now.cases.iter().filter(is_unpaid).map(|case| case.case_id.clone()));
            let is_paid = |case: &v1::Case| {
                case.fee
                    .as_ref()
                    .is_some_and(|fee| matches!(fee.status(), v1::FeeStatus::Paid | v1::FeeStatus::Unchecked))
            };
            let printed = if unpaid.is_empty() && now.cases.iter().any(is_paid) {
                let text = reception.l.t(
                    "Платёж на всю сумму уже записан, квитанция не нужна.",
                    "A payment of the whole fee is recorded, so no slip is needed.",
                );
                crate::prelude::note(reception.l, true, text)
            } else {
                // If nothing is unpaid for another reason, the refusal of the print says why.
                let cases = if unpaid.is_empty() { cases } else { unpaid };
                let (slips, notes) = prints::together(&reception.signed, &cases, &["fee"]).await?;
                html! { (notes) (prints::sheet(reception.l, &slips, true)) }
            };
            // The typed payment is in the cases now, and the fields are free for the one by this slip.
            let note = Note::of(&reception.fields);
            let note = note.clone().with_payment("", note.assessed());
            let mut marks = now.noted(&reception, note);
            let mut draft = reception.fields.clone();
            // Below the level of ledgers, the fields are the case's only payment.
            if reception.has_ledgers() {
                ["fee_reference", "fee_paid", "fee_checked"].into_iter().for_each(|name| marks.set(name, ""));
            }
            draft.merge(marks.clone());
            marks.set(
                "fee_slip",
                Payment::of(reception.paying(), &service, &draft).unwrap_or_default().unpaid().to_string(),
            );
            reception.record_fields(marks).await?;
            page(&reception, printed).await
        }
        "ask" => {
            let (meta, case_id) = (forms::meta(&sent.request, BUTTON_CALL), cases[0].clone());
            let requests = vec![v1::KindRequest { kind: PAYMENTS_KIND.to_owned(), ..Default::default() }];
            match reception
                .signed
                .call(v1::AskKindsRequest { meta, case_id, requests, sequential: false })
                .await
            {
                Err(error) if !error.is(reason::ASK_OPEN) => Err(error),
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
        let fee = v1::Fee { kopecks: 200_000, exemptions: vec![half], ..Default::default() };
        let mut draft = Fields::default();
        typed.iter().for_each(|(name, text)| draft.set(*name, *text));
        Payment::of((Language::Russian, false), &v1::Service { fee: Some(fee), ..Default::default() }, &draft)
            .expect("a fee")
    }

    #[test]
    fn a_payment_counts_only_with_its_number_and_the_whole_sum() {
        assert_eq!(payment(&[("fee_exemption", "half")]).due, 100_000);
        assert_eq!(payment(&[("fee_reference", "77"), ("fee_paid", "2 000,5")]).paid, 200_050);
        assert_eq!(payment(&[("fee_reference", "77")]).paid, 200_000);
        for (reference, paid, wrong) in
            [("77", "1999", "fee_paid"), ("77", "много", "fee_paid"), ("", "2000", "fee_reference")]
        {
            let payment = payment(&[("fee_reference", reference), ("fee_paid", paid)]);
            assert!(payment.reference.is_empty() && payment.errors.contains_key(wrong), "{payment:?}");
        }
    }

    #[test]
    fn a_batch_shares_one_payment() {
        let payment = payment(&[(batch::OBJECTS, "a;b"), ("fee_reference", "77"), ("fee_paid", "6001")]);
        assert_eq!(
            [0, 1, 2].map(|n| payment.record(n, &[200_000; 3]).paid_kopecks),
            [200_100, 200_000, 200_000]
        );
    }
}
