//! Builds the template data of a case's fee, with the contents of its payment QR code.

use okno_client::money::roubles;
use okno_domain::{
    case::{Case, FeeStatus},
    catalogue::{Dated, Service},
};
use okno_templates::{data, payment};

pub fn written(kopecks: u64) -> String {
    roubles(i64::try_from(kopecks).unwrap_or(i64::MAX))
}

/// Lists what a service may cost somebody who has not applied yet.
pub fn prices(service: &Service) -> Vec<data::Price> {
    let Some(fee) = &service.details.fee else { return Vec::new() };
    let price = |name: String, kopecks: u64| data::Price {
        name,
        amount: if kopecks == 0 { "не взимается".to_owned() } else { written(kopecks) },
    };
    let mut all = vec![price(fee.name.ru.clone(), fee.kopecks)];
    all.extend(fee.legal_entity_kopecks.map(|kopecks| price("Для организаций".to_owned(), kopecks)));
    all.extend(
        service.details.rules.iter().filter_map(|rule| Some(price(rule.name.clone(), rule.fee_kopecks?))),
    );
    all.extend(fee.assessed_above.map(|kopecks| data::Price {
        name: format!("При стоимости выше {}", written(kopecks)),
        amount: "рассчитаем на приёме".to_owned(),
    }));
    all.extend(fee.exemptions.iter().map(|one| price(format!("Льгота: {}", one.name.ru), one.kopecks)));
    all
}

/// Returns the fee's data. Without a fee it has only the payments, which may stem from an earlier edition.
pub fn fee(case: &Case, catalogue: Dated<'_>) -> data::Fee {
    let balance = case.balance(catalogue);
    let if_any = |kopecks: u64| if kopecks == 0 { String::new() } else { written(kopecks) };
    let total: u64 = case.payments().iter().map(|one| one.total.max(one.share)).sum();
    let payments = data::Fee {
        total: if total > balance.paid - balance.disputed { written(total) } else { String::new() },
        paid: if_any(balance.paid - balance.disputed),
        refundable: if_any(balance.refundable),
        reference: case.head().fee.as_ref().map(|record| record.reference.clone()).unwrap_or_default(),
        payer: case.parties().get(case.payer(catalogue) - 1).map(|party| party.name()).unwrap_or_default(),
        ..Default::default()
    };
    let listed = case.service(catalogue).and_then(|service| service.details.fee.as_ref());
    let Some((listed, due)) = listed.zip(case.fee(catalogue)) else { return payments };
    let exemption = listed.exemptions.iter().find(|exemption| exemption.code == due.exemption);
    let payee = case.payee(catalogue).cloned().unwrap_or_default();
    let account = payment::Account {
        name: &payee.name,
        number: &payee.account,
        bank: &payee.bank,
        bik: &payee.bik,
        correspondent: &payee.bank_account,
    };
    let sum = balance.unpaid.to_string();
    let further = [
        ("Sum", sum.as_str()),
        ("Purpose", listed.name.ru.as_str()),
        ("PayeeINN", payee.inn.as_str()),
        ("KPP", payee.kpp.as_str()),
        ("CBC", payee.kbk.as_str()),
        ("OKTMO", payee.oktmo.as_str()),
    ];
    let code = if case.payee(catalogue).is_some() { payment::line(account, &further) } else { String::new() };
    data::Fee {
        purpose: listed.name.ru.clone(),
        amount: if due.status == FeeStatus::Unassessed {
            "зависит от стоимости".to_owned()
        } else {
            written(due.kopecks)
        },
        exemption: exemption.map(|exemption| exemption.name.ru.clone()).unwrap_or_default(),
        status: String::from(match due.status {
            FeeStatus::Unknown => "сведений об оплате нет",
            FeeStatus::Unassessed => "сумма ещё не рассчитана",
            FeeStatus::Due if balance.paid > balance.applied + balance.disputed => "оплачено не полностью",
            FeeStatus::Due => "не оплачено",
            FeeStatus::Exempt => "не взимается",
            FeeStatus::Paid => "оплачено",
            FeeStatus::Unchecked => "оплата не проверена",
        }),
        payee: data::Payee {
            name: payee.name,
            inn: payee.inn,
            kpp: payee.kpp,
            account: payee.account,
            bank: payee.bank,
            bik: payee.bik,
            correspondent_account: payee.bank_account,
        },
        kbk: payee.kbk,
        oktmo: payee.oktmo,
        code,
        ..payments
    }
}
