//! Validates what a service has from feature level 9 on.

use super::{
    check::{CODE_MAX, Checker, LIST_MAX, NAME_MAX, TEXT_MAX, YEARS, quoted},
    details::{Fee, FeePayee, Ground, PartyRole},
    entity::{Catalogue, Load},
    model::{Service, Text},
};
use crate::{
    directory::OFFICES_MAX,
    exchange::BODY_BYTES_MAX,
    limits::APPLICANTS_MAX,
    validators::{self, Check},
};
use okno_application::Form;
use okno_search::SITUATIONS;

/// The largest fee, in kopecks: a hundred million roubles.
pub const FEE_KOPECKS_MAX: u64 = 10_000_000_000;

pub(super) fn check(checker: &mut Checker, service: &Service, load: &Load, present: &Catalogue) {
    let details = &service.details;
    if let Some(from) = details.in_force_from.filter(|from| !YEARS.contains(&from.year())) {
        let (first, last) = (YEARS.start(), YEARS.end());
        let ru = format!("Укажите дату с {first} по {last} год");
        checker.fault("in_force_from", ru, format!("a date from {first} to {last}"), from);
    }
    if details.short_name != Text::default() {
        checker.name("short_name", &details.short_name, TEXT_MAX);
    }
    parent(checker, service, load, present);
    for (key, items, count_max, length_max) in [
        ("synonyms", &details.synonyms, LIST_MAX, TEXT_MAX),
        ("registry_ids", &details.registry_ids, LIST_MAX, CODE_MAX),
        ("offices", &details.offices, OFFICES_MAX, CODE_MAX),
    ] {
        checker.list_of(key, items.len(), count_max);
        for (n, item) in items.iter().enumerate() {
            checker.text_of(&format!("{key}[{n}]"), item, length_max);
        }
    }
    situations(checker, &details.situations);
    if !details.department.is_empty() {
        checker.text_of("department", &details.department, NAME_MAX);
    }
    if details.signed_decision && details.route != super::Route::Centre {
        let ru = "Подпись решения можно требовать только на маршруте, где решает МФЦ";
        checker.fault("signed_decision", ru, "false unless the route is centre", true);
    }
    if !details.result_kinds.is_empty() {
        checker.text_of("result_kinds", &details.result_kinds, NAME_MAX);
        if !matches!(details.route, super::Route::Authority | super::Route::Automatic) {
            let ru =
                "Ответ на запрос бывает результатом, только если решает ведомство или решение автоматическое";
            checker.fault(
                "result_kinds",
                ru,
                "empty unless the route is authority or automatic",
                &details.result_kinds,
            );
        }
        if details.result_kinds().next().is_none() || !details.result_kinds().all(crate::validators::is_code)
        {
            checker.fault(
                "result_kinds",
                "Перечислите коды видов сведений через запятую",
                "codes of data kinds between commas",
                &details.result_kinds,
            );
        }
    }
    roles(checker, &details.roles);
    if let Some(fee) = &details.fee {
        checker.under("fee".to_owned(), |checker| check_fee(checker, fee));
    }
    grounds(checker, "acceptance_grounds", &details.acceptance_grounds);
    grounds(checker, "refusal_grounds", &details.refusal_grounds);
    if let Some(transfer) = &details.transfer {
        checker.term("transfer", transfer);
    }
    for code in details.returned_documents.iter().filter(|code| service.document(code).is_none()) {
        let ru = format!("Документа {} нет в списке", quoted(code));
        checker.fault("documents", ru, "the code of a listed document", quoted(code));
    }
    form(checker, service, load, present);
    super::rules::check(checker, service);
}

/// Variants have one level: a parent is never a variant itself.
fn parent(checker: &mut Checker, service: &Service, load: &Load, present: &Catalogue) {
    let code = &service.details.parent;
    if code.is_empty() {
        return;
    }
    let loaded = |code: &str| load.services.iter().find(|other| other.code == code).map(|other| &**other);
    let mut kept = present.services().filter(|other| other.details.parent == service.code);
    let has_variants = load.services.iter().any(|other| other.details.parent == service.code)
        || kept.any(|other| loaded(&other.code).is_none());
    let (ru, expected) = match loaded(code).or_else(|| present.service(code)) {
        None => {
            ("Такой основной услуги нет в каталоге", "the code of a service of this load or of the catalogue")
        }
        Some(_) if *code == service.code => {
            ("Услуга не может быть своим вариантом", "another service's code")
        }
        Some(parent) if !parent.details.parent.is_empty() => {
            ("Основная услуга сама является вариантом другой", "a service that is not a variant itself")
        }
        Some(_) if has_variants => (
            "У этой услуги есть варианты, поэтому она не может быть вариантом",
            "no parent for a service with variants",
        ),
        Some(_) => return,
    };
    checker.fault("parent", ru, expected, quoted(code));
}

/// Checks the codes and names of a list's entries.
fn entries<'a>(
    checker: &mut Checker,
    key: &str,
    entries: impl ExactSizeIterator<Item = (&'a str, &'a Text)>,
) {
    checker.list(key, entries.len());
    let mut codes = Vec::new();
    for (n, (code, name)) in entries.enumerate() {
        checker.code(&format!("{key}[{n}].code"), code);
        checker.name(&format!("{key}[{n}].name"), name, NAME_MAX);
        codes.push((format!("{key}[{n}].code"), code));
    }
    checker.unique("code", codes.into_iter());
}

fn grounds(checker: &mut Checker, key: &str, grounds: &[Ground]) {
    entries(checker, key, grounds.iter().map(|ground| (ground.code.as_str(), &ground.name)));
}

fn situations(checker: &mut Checker, codes: &[String]) {
    checker.list_of("situations", codes.len(), SITUATIONS.len());
    let known: Vec<&str> = SITUATIONS.iter().map(|situation| situation.code).collect();
    for (n, code) in codes.iter().enumerate().filter(|(_, code)| !known.contains(&code.as_str())) {
        let ru = format!("Жизненной ситуации {} нет в списке", quoted(code));
        checker.fault(&format!("situations[{n}]"), ru, format!("one of {}", known.join(", ")), quoted(code));
    }
}

fn roles(checker: &mut Checker, roles: &[PartyRole]) {
    entries(checker, "roles", roles.iter().map(|role| (role.code.as_str(), &role.name)));
    for (n, role) in roles.iter().enumerate().filter(|(_, role)| role.max != 0 && role.max < role.min) {
        let ru = "Наибольшее число участников меньше наименьшего";
        checker.fault(&format!("roles[{n}].max"), ru, format!("0 or at least {}", role.min), role.max);
    }
    let required: u64 = roles.iter().map(|role| u64::from(role.min)).sum();
    if required > APPLICANTS_MAX as u64 {
        let ru =
            format!("Обязательных участников {required}, а в деле может быть не больше {APPLICANTS_MAX}");
        checker.fault("roles", ru, format!("at most {APPLICANTS_MAX} required parties"), required);
    }
}

fn check_fee(checker: &mut Checker, fee: &Fee) {
    checker.name("name", &fee.name, TEXT_MAX);
    let largest = fee.kopecks.max(fee.legal_entity_kopecks.unwrap_or(0));
    if largest == 0 {
        checker.fault(
            "kopecks",
            "Укажите сумму больше нуля или уберите пошлину",
            "a sum above 0, or no fee",
            0,
        );
    }
    for (key, sum) in [("kopecks", Some(fee.kopecks)), ("legal_entity_kopecks", fee.legal_entity_kopecks)] {
        if let Some(sum) = sum.filter(|sum| *sum > FEE_KOPECKS_MAX) {
            let ru = format!("Сумма не может превышать {} руб.", FEE_KOPECKS_MAX / 100);
            checker.fault(key, ru, format!("at most {FEE_KOPECKS_MAX} kopecks"), sum);
        }
    }
    entries(checker, "exemptions", fee.exemptions.iter().map(|one| (one.code.as_str(), &one.name)));
    for (n, exemption) in fee.exemptions.iter().enumerate().filter(|(_, one)| one.kopecks > largest) {
        let (key, ru) = (format!("exemptions[{n}].kopecks"), "Сумма по льготе больше самой пошлины");
        checker.fault(&key, ru, format!("at most {largest} kopecks"), exemption.kopecks);
    }
    if let Some(payee) = &fee.payee {
        checker.under("payee".to_owned(), |checker| check_payee(checker, payee));
    }
}

fn account(text: &str) -> Check {
    let valid = text.len() == 20 && text.bytes().all(|byte| byte.is_ascii_digit());
    if valid { Ok(()) } else { Err("an account number of 20 digits") }
}

fn check_payee(checker: &mut Checker, payee: &FeePayee) {
    checker.text("name", &payee.name);
    checker.text("bank", &payee.bank);
    let mut number = |key: &str, text: &str, required: bool, check: fn(&str) -> Check, ru: &str| {
        if let Err(expected) = check(text)
            && (required || !text.is_empty())
        {
            checker.fault(key, ru, expected, quoted(text));
        }
    };
    let inn = "В ИНН организации 10 цифр, и последняя должна сойтись с остальными: проверьте номер";
    number("inn", &payee.inn, true, validators::inn_of_entity, inn);
    number("kpp", &payee.kpp, false, validators::kpp, "В КПП должно быть 9 знаков");
    number("account", &payee.account, true, account, "В номере счёта должно быть 20 цифр");
    number("bik", &payee.bik, true, validators::bik, "В БИК должно быть 9 цифр");
    number("bank_account", &payee.bank_account, false, account, "В номере счёта должно быть 20 цифр");
    number("kbk", &payee.kbk, false, validators::kbk, "В КБК должно быть 20 цифр");
    number("oktmo", &payee.oktmo, false, validators::oktmo, "В ОКТМО должно быть 8 или 11 цифр");
}

fn form(checker: &mut Checker, service: &Service, load: &Load, present: &Catalogue) {
    let Some(body) = &service.details.form else { return };
    // A stored form was checked when it was published.
    if present.form_number(&body.sha256).is_some() {
        return;
    }
    let content = load.forms.get(&body.sha256).filter(|content| body.verify(&content.0).is_ok());
    let Some(json) = content.and_then(|content| std::str::from_utf8(&content.0).ok()) else {
        return checker.fault("form", "Форма заявления не передана", "the text of the form", "none");
    };
    if json.len() > BODY_BYTES_MAX {
        let ru = format!("Форма заявления больше {} КБ: сократите её", BODY_BYTES_MAX / 1024);
        return checker.fault("form", ru, format!("at most {BODY_BYTES_MAX} bytes"), json.len());
    }
    for problem in Form::parse(json).err().unwrap_or_default() {
        let (key, message) = form_problem(&problem);
        checker.worded(&key, message, "a valid form");
    }
}

/// Returns the path within a service and the message of a problem in its form.
pub fn form_problem(problem: &okno_application::Problem) -> (String, Text) {
    let key = if problem.path.is_empty() { "form".to_owned() } else { format!("form.{}", problem.path) };
    let message = match problem.label.as_str() {
        "" => Text { ru: problem.ru.clone(), en: problem.en.clone() },
        label => {
            Text { ru: format!("«{label}»: {}", problem.ru), en: format!("\"{label}\": {}", problem.en) }
        }
    };
    (key, message)
}
