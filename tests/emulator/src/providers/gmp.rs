//! Emulates GIS GMP: charges, payments and their reconciliation. The next-to-last digit of a UIN determines
//! the status of its charge.

use crate::providers::{stable_hash, today};
use crate::smev::message::Payload;
use crate::xml::{self, all, escape};
use jiff::civil::Date;
use roxmltree::Node;

/// The versions whose requests and answers are known to have the same form.
pub const VERSIONS: [&str; 4] = ["2.1.1", "2.2.0", "2.4.0", "2.6.0"];
/// Default number of charges per payer. Their statuses cycle through unpaid, paid and annulled.
pub const USUAL_CHARGES: u32 = 3;
const STATUS_CYCLE: [char; 3] = ['0', PAID, ANNULLED];
const PARTLY_PAID: char = '6';
const PAID: char = '7';
const ANNULLED: char = '8';
const UNKNOWN: char = '9';
const PAGE_MAX: usize = 100;
/// The payer of charges that are requested by UIN.
const SOME_PAYER: &str = "1010000000000000000001";
const PAYER_NAME: &str = "Образцов Пример Тестович";
const CODES: &str = "kbk=\"18810806000010003110\" oktmo=\"99701000\"";
const PAYEE: &str = "<org:Payee name=\"УФК по Учебной области (Учебное ведомство)\" inn=\"9900000017\" kpp=\"990001001\">\
    <com:OrgAccount accountNumber=\"03100643000000019900\"><com:Bank name=\"Учебный банк\" bik=\"019900001\" \
    correspondentBankAccount=\"40102810000000000099\"/></com:OrgAccount></org:Payee>";
const BUDGET: &str = "status=\"01\" paytReason=\"0\" taxPeriod=\"0\" taxDocNumber=\"0\" taxDocDate=\"0\"";

/// The check digit that follows these digits in a UIN.
pub fn check_digit(digits: &str) -> u32 {
    let sum = |shift: u32| {
        let weighted = digits
            .chars()
            .zip(0..)
            .map(|(digit, n)| digit.to_digit(10).unwrap_or(0) * ((n + shift) % 10 + 1));
        weighted.sum::<u32>() % 11
    };
    [sum(0), sum(2)].into_iter().find(|rest| *rest < 10).unwrap_or(0)
}

struct Charge {
    uin: String,
    payer: String,
    day: Date,
}

impl Charge {
    fn status_digit(&self) -> char {
        self.uin.chars().rev().nth(1).unwrap_or(UNKNOWN)
    }

    /// Returns the purpose, the kopecks charged and the kopecks paid.
    fn sums(&self) -> (&'static str, u64, u64) {
        match self.status_digit() {
            PARTLY_PAID => ("Учебная пошлина за регистрацию права", 400_000, 150_000),
            PAID => ("Учебная пошлина за выдачу паспорта", 30_000, 30_000),
            ANNULLED => ("Учебная пошлина, начисленная по ошибке", 50_000, 0),
            _ => ("Учебная пошлина за регистрацию права", 200_000, 0),
        }
    }

    fn reconciled(&self) -> u8 {
        match self.status_digit() {
            PAID => 1,
            PARTLY_PAID => 2,
            _ => 3,
        }
    }

    fn payment_id(&self) -> String {
        format!("1019900001000001{}{:08}", self.day.strftime("%d%m%Y"), stable_hash(&self.uin) % 100_000_000)
    }

    fn charge(&self) -> Option<String> {
        let (Self { uin, payer, day }, (purpose, total, paid)) = (self, self.sums());
        let meaning = match self.status_digit() {
            ANNULLED => "<com:Meaning>3</com:Meaning><com:Reason>Начислено по ошибке</com:Reason>",
            _ => "<com:Meaning>1</com:Meaning>",
        };
        Some(format!(
            "<g:ChargeInfo supplierBillID=\"{uin}\" billDate=\"{day}T10:00:00+03:00\" totalAmount=\"{total}\" \
             purpose=\"{purpose}\" {CODES} amountToPay=\"{}\" acknowledgmentStatus=\"{}\">{PAYEE}\
             <chg:Payer payerIdentifier=\"{payer}\" payerName=\"{PAYER_NAME}\"/><chg:BudgetIndex {BUDGET}/>\
             <com:ChangeStatusInfo>{meaning}</com:ChangeStatusInfo></g:ChargeInfo>",
            total - paid,
            self.reconciled(),
        ))
    }

    fn payment(&self) -> Option<String> {
        let (Self { uin, payer, day }, (purpose, _, paid)) = (self, self.sums());
        (paid > 0).then(|| {
            format!(
                "<g:PaymentInfo paymentId=\"{}\" supplierBillID=\"{uin}\" purpose=\"{purpose}\" amount=\"{paid}\" \
                 paymentDate=\"{day}T12:00:00+03:00\" {CODES} transKind=\"01\">\
                 <pmnt:PaymentOrg><org:Bank name=\"Учебный банк\" bik=\"019900001\"/></pmnt:PaymentOrg>\
                 <pmnt:Payer payerIdentifier=\"{payer}\" payerName=\"{PAYER_NAME}\"/>{PAYEE}<pmnt:BudgetIndex {BUDGET}/>\
                 <com:ChangeStatusInfo><com:Meaning>1</com:Meaning></com:ChangeStatusInfo></g:PaymentInfo>",
                self.payment_id()
            )
        })
    }

    fn quittance(&self) -> Option<String> {
        let (Self { uin, payer, day }, (_, total, paid)) = (self, self.sums());
        (paid > 0).then(|| {
            format!(
                "<g:Quittance supplierBillID=\"{uin}\" totalAmount=\"{total}\" creationDate=\"{day}T12:05:00+03:00\" \
                 billStatus=\"{}\" balance=\"{}\" paymentId=\"{}\" amountPayment=\"{paid}\" payerIdentifier=\"{payer}\"/>",
                self.reconciled(),
                total - paid,
                self.payment_id(),
            )
        })
    }
}

/// Generates the charges that match a request. They all belong to the first payer id, and are dated ten days
/// ago or on the nearest day of the requested period.
fn charges(request: Node<'_, '_>, count: u32) -> Option<Vec<Charge>> {
    let mut day = today().checked_sub(jiff::Span::new().days(10)).ok()?;
    if let Some(period) = all(request, "TimeInterval").next() {
        let [from, to] =
            ["startDate", "endDate"].map(|end| period.attribute(end)?.get(..10)?.parse::<Date>().ok());
        let (from, to) = from.zip(to).filter(|(from, to)| from <= to)?;
        day = day.clamp(from, to);
    }
    let payer = xml::deep_text(request, "PayerIdentifier");
    if payer.is_empty() {
        let uins: Vec<_> = all(request, "SupplierBillID").filter_map(|uin| uin.text()).collect();
        let good = (1..=PAGE_MAX).contains(&uins.len())
            && uins.iter().all(|uin| matches!(uin.chars().count(), 20 | 25));
        let charges = uins.into_iter().map(|uin| Charge { uin: escape(uin), payer: SOME_PAYER.into(), day });
        return good.then(|| charges.filter(|charge| charge.status_digit() != UNKNOWN).collect());
    }
    let count = if payer.ends_with("9999") { 0 } else { count };
    let charges = (0..count).zip(STATUS_CYCLE.into_iter().cycle()).map(|(n, status_digit)| {
        let digits = format!("188{:011}{n:04}{status_digit}", stable_hash(payer) % 100_000_000_000);
        Charge { uin: format!("{digits}{}", check_digit(&digits)), payer: escape(payer), day }
    });
    all(request, "PayerIdentifier")
        .all(|id| id.text().is_some_and(|id| id.chars().count() == 22))
        .then(|| charges.collect())
}

/// Answers a GIS GMP request, with `count` charges per payer. Returns `None` for any other request.
pub fn answer(request: Node<'_, '_>, count: u32) -> Option<Payload> {
    let (name, item): (_, fn(&Charge) -> Option<String>) = match request.tag_name().name() {
        "ExportChargesRequest" => ("Charges", Charge::charge),
        "ExportPaymentsRequest" => ("Payments", Charge::payment),
        "ExportQuittancesRequest" => ("Quittances", Charge::quittance),
        _ => return None,
    };
    let sender = request.attribute("senderIdentifier").unwrap_or_default();
    if sender.len() != 6 || !sender.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Some(Payload::Status(21, "Получен запрос от незарегистрированного участника".into()));
    }
    if !matches!(request.attribute("senderRole"), Some("15" | "19")) {
        return Some(Payload::Status(30, "У участника недостаточно прав".into()));
    }
    let paging = |name, usual| match xml::child(request, "Paging") {
        Some(paging) => paging.attribute(name)?.parse::<usize>().ok().filter(|number| *number > 0),
        None => Some(usual),
    };
    let (Some(charges), Some(page), Some(length @ ..=PAGE_MAX), Some(id)) = (
        charges(request, count),
        paging("pageNumber", 1),
        paging("pageLength", PAGE_MAX),
        request.attribute("Id"),
    ) else {
        return Some(Payload::Status(11, "Условия запроса неверны".into()));
    };
    let mut items = charges.iter().filter_map(item).skip((page - 1).saturating_mul(length));
    let page_xml: String = items.by_ref().take(length).collect();
    let (_, version) = request.tag_name().namespace()?.rsplit_once('/')?;
    let version = escape(version);
    let spaces = [("com", "Common"), ("chg", "Charge"), ("org", "Organization"), ("pmnt", "Payment")]
        .map(|(prefix, part)| format!("xmlns:{prefix}=\"http://roskazna.ru/gisgmp/xsd/{part}/{version}\""));
    Some(Payload::Data(format!(
        "<g:Export{name}Response xmlns:g=\"{}\" {} Id=\"R_{:x}\" RqId=\"{}\" recipientIdentifier=\"{sender}\" \
         timestamp=\"{}\" hasMore=\"{}\">{page_xml}</g:Export{name}Response>",
        escape(request.tag_name().namespace()?),
        spaces.join(" "),
        rand::random::<u64>(),
        escape(id),
        xml::now(),
        items.next().is_some(),
    )))
}

/// Replaces an answer about charges with an empty one that sets `needReRequest`. Other answers are unchanged.
pub fn need_rerequest(payload: Payload) -> Payload {
    match &payload {
        Payload::Data(xml) if xml.starts_with("<g:ExportChargesResponse") => {
            let head = xml.split(" hasMore=").next().unwrap_or_default();
            Payload::Data(format!(
                "{head} hasMore=\"false\" needReRequest=\"true\"></g:ExportChargesResponse>"
            ))
        }
        _ => payload,
    }
}
