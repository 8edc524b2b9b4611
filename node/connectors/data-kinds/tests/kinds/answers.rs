//! Tests parsing XML answers into the form that an officer reads.

use crate::{about, kinds, value};
use okno_client::state::{Answer, Outcome};
use okno_data_kinds::Error;
use serde_json::json;

fn read(code: &str, root: &str, rest: &str) -> Result<Answer, Error> {
    let kinds = kinds();
    let kind = kinds.get(code).unwrap();
    kind.answer(&format!("<{root} xmlns='{}' {rest}</{root}>", kind.namespace()))
}

fn plain(text: &str) -> String {
    text.replace('\u{a0}', " ")
}

const PARTIES: &str = "<Payee name='УФК &quot;Пример&quot;' inn='0000000000' kpp='000000000'><OrgAccount accountNumber='03100643000000010000'>
    <Bank name='Банк' bik='000000001' correspondentBankAccount='40102810000000000001'/></OrgAccount></Payee>
    <Payer payerIdentifier='1010000000000000000001' payerName='Образцова'/>";

#[test]
fn a_full_page_of_charges_has_sums_parties_and_says_that_there_is_more() {
    let charge = |n| {
        format!(
            "<ChargeInfo supplierBillID='{n}' billDate='2026-11-02T23:30:00+03:00' totalAmount='200000' amountToPay='150050' purpose='Пошлина'
             kbk='1' oktmo='2' acknowledgmentStatus='3'>{PARTIES}<BudgetIndex status='13'/>
             <ChangeStatusInfo><Meaning>{}</Meaning></ChangeStatusInfo></ChargeInfo>",
            if n == 0 { 3 } else { 1 }
        )
    };
    let page = format!("hasMore='true'>{}", (0..100).map(charge).collect::<String>());
    let answer = read("gmp.reconciliation-by-payer", "ExportChargesResponse", &page).unwrap();
    assert_eq!(plain(&answer.summary), "Начислений: 100, к оплате 148 549,50 ₽");
    assert!(answer.more && answer.charges[0].annulled && !answer.charges[1].annulled);
    let one = &answer.charges[1];
    assert_eq!((&*one.date, one.amount, one.to_pay, one.reconciled), ("2026-11-02", 200_000, 150_050, 3));
    assert_eq!(
        (&*one.payee.name, &*one.payee.bik, &*one.budget["status"]),
        ("УФК \"Пример\"", "000000001", "13")
    );
    assert_eq!(value(&answer, "УИН 1"), "не сквитировано");
    let damaged = read("gmp.charges-by-uin", "ExportChargesResponse", &page.replace("150050", "много"));
    assert!(matches!(damaged, Err(Error::Unreadable(_))), "{damaged:?}");
}

#[test]
fn payments_leave_out_what_is_annulled_and_reconciliation_says_its_state() {
    let payment = |meaning, more| {
        format!(
            "<PaymentInfo paymentId='p' amount='30000' paymentDate='2026-11-03+03:00'>{PARTIES}{more}<ChangeStatusInfo><Meaning>{meaning}</Meaning></ChangeStatusInfo></PaymentInfo>"
        )
    };
    let both = format!(">{}{}", payment(1, "<RefundInfo amount='5'/>"), payment(3, ""));
    let answer = read("gmp.payments-by-uin", "ExportPaymentsResponse", &both).unwrap();
    assert_eq!(plain(&answer.summary), "Платежей: 2, на 300,00 ₽, возвращено 0,05 ₽");
    assert_eq!((&*answer.payments[0].date, &*answer.payments[0].payer.name), ("2026-11-03", "Образцова"));
    let quittances = "><Quittance creationDate='2026-11-04T00:00:00Z' billStatus='1' balance='-100' paymentId='p'/>
        <Quittance creationDate='2026-11-04T01:00:00+05:00' billStatus='3'/>
        <Quittance creationDate='2026-11-05T00:00:00Z' billStatus='3' isRevoked='true' paymentId='PaymentNotLoaded'/>";
    let answer = read("gmp.reconciliation-by-uin", "ExportQuittancesResponse", quittances).unwrap();
    assert_eq!(
        (&*answer.summary, &*plain(value(&answer, "Переплата"))),
        ("Квитанций: 3; сквитировано", "1,00 ₽")
    );
}

#[test]
fn extracts_read_as_on_paper() {
    let company = "><СвЮЛ ОГРН='1020000000002' ДатаОГРН='2002-10-01' ИНН='0000000000'><СвНаимЮЛ НаимЮЛПолн='ООО «Образец»'/>
        <СвАдресЮЛ><АдресРФ Индекс='000001' Дом='д. 1'><Регион ТипРегион='обл.' НаимРегион='Примерная'/><Улица ТипУлица='ул.' НаимУлица='Ленина'/></АдресРФ></СвАдресЮЛ>
        <СведДолжнФЛ><СвФЛ Фамилия='Образцов' Имя='Иван'/><СвДолжн НаимДолжн='Директор'/><СвДискв ДатаОкончДискв='2020-01-01'/><СвДискв ДатаОкончДискв='2027-01-01'/></СведДолжнФЛ>
        <СвУчредит><УчрЮЛРос><НаимИННЮЛ НаимЮЛПолн='АО «Проба»'/><ДоляУстКап НоминСтоим='10000'/></УчрЮЛРос></СвУчредит>
        <СвОКВЭД><СвОКВЭДОсн КодОКВЭД='62.01' НаимОКВЭД='Программы'/></СвОКВЭД></СвЮЛ>";
    let answer = read("fns.egrul", "FNSVipULResponse", company).unwrap();
    assert_eq!(answer.summary, "ООО «Образец», ОГРН 1020000000002: действующее");
    assert_eq!(value(&answer, "Адрес"), "000001, Примерная обл., ул. Ленина, д. 1");
    assert_eq!(value(&answer, "Директор"), "Образцов Иван (дисквалификация по 01.01.2020 и по 01.01.2027)");
    assert_eq!(
        (value(&answer, "АО «Проба»"), value(&answer, "62.01 (основной)")),
        ("доля 10000 руб.", "Программы")
    );
    assert!(answer.sections.iter().all(|section| section.title != "Лицензии"));
    let trader = "><СвИП ОГРНИП='304000000000001'><СвФЛ><ФИОРус Фамилия='Пробова' Имя='Анна'/></СвФЛ><СвПрекращ><СвСтатус ДатаПрекращ='2020-05-06'/></СвПрекращ></СвИП>";
    let answer = read("fns.egrip", "FNSVipIPResponse", trader).unwrap();
    assert_eq!(answer.summary, "Пробова Анна, ОГРНИП 304000000000001: деятельность прекращена 06.05.2020");
}

#[test]
fn no_data_is_an_answer_and_a_refusal_is_not_taken_for_it() {
    use Outcome::{Data, NoData, Refused};
    let order = |status| {
        format!(
            "><CreateOrdersResponse><code>0</code><orders><order><status>{status}</status></order></orders></CreateOrdersResponse>"
        )
    };
    for (code, root, rest, outcome) in [
        ("gmp.charges-by-uin", "ExportChargesResponse", "hasMore='false'>", NoData),
        ("gmp.charges-by-uin", "ExportChargesResponse", "needReRequest='true'>", Refused),
        ("gmp.payments-by-payer", "ExportPaymentsResponse", ">", NoData),
        ("gmp.reconciliation-by-uin", "ExportQuittancesResponse", ">", NoData),
        ("fns.egrul", "FNSVipULResponse", "><КодОбр>01</КодОбр>", NoData),
        ("fns.egrip", "FNSVipIPResponse", "><КодОбр>77</КодОбр>", Refused),
        ("esia.register", "ESIARegisterResponse", "><status>SUCCEEDED</status><oid>1</oid>", Data),
        ("esia.restore", "ESIARecoverResponse", "><status>VALIDATION_FAILED</status>", Refused),
        ("epgu.status", "ElkOrderResponse", &order(0), Data),
        ("epgu.status", "ElkOrderResponse", &order(5), Refused),
        ("mkgu.rates", "RatesResponse", "><packet><id>1</id></packet>", Data),
        ("mdm.fact", "FactResponse", "><Refused>нет</Refused>", Refused),
        ("mfc.result", "ResultResponse", "><Accepted>false</Accepted>", Refused),
    ] {
        assert_eq!(read(code, root, rest).map(|answer| answer.outcome), Ok(outcome), "{code} {rest}");
    }
}

#[test]
fn what_cannot_be_read_is_refused_and_never_becomes_an_answer() {
    let kinds = kinds();
    for kind in kinds.iter().filter(|kind| kind.can_request()) {
        let strange = kind.answer(&format!("<Else xmlns='{}'/>", kind.namespace()));
        assert!(matches!(strange, Err(Error::Unreadable(_))), "{}: {strange:?}", kind.code());
    }
    let kind = kinds.get("fns.egrul").unwrap();
    let newer =
        kind.answer(&format!("<FNSVipULResponse xmlns='{}'/>", kind.namespace().replace("4.0.6", "4.0.7")));
    assert!(matches!(newer, Err(Error::Version { found, .. }) if found.ends_with("4.0.7")));
    for (xml, told) in [
        ("<!DOCTYPE a [<!ENTITY b SYSTEM 'b.txt'>]><a>&b;</a>".to_owned(), "document type"),
        ("<a>".repeat(100_000), "deep"),
        (format!("<a>{}</a>", " ".repeat(okno_data_kinds::XML_BYTES_MAX)), "bytes"),
    ] {
        assert!(matches!(kind.answer(&xml), Err(Error::Unreadable(why)) if why.contains(told)), "{told}");
    }
}

#[test]
fn portal_progress_queries_are_answered_in_every_state() {
    let kinds = kinds();
    let ns = "urn://okno/epgu/progress/1.0.0";
    let kind = kinds.incoming(ns, "ProgressRequest").unwrap();
    let came =
        kind.read(&format!("<ProgressRequest xmlns='{ns}'><orderNumber>7</orderNumber></ProgressRequest>"));
    assert_eq!(came.unwrap().fields, json!({ "number": "7" }));
    let states = "draft accepted interagency at-authority suspended result_received refused ready-for-issue issued withdrawn unclaimed archived";
    for state in states.split(' ') {
        let xml = kind.respond(&json!({ "number": "7", "state": state }), &about()).unwrap();
        assert!(xml.contains(&format!("<status>{}</status>", state.replace('_', "-"))), "{xml}");
    }
    assert!(kinds.incoming(ns, "ProgressResponse").is_none());
}

#[test]
fn adverse_facts_are_shown_and_anything_unknown_goes_to_an_officer() {
    let is_doubted = |answer: &Answer| answer.details.contains_key(okno_client::state::verdict::DOUBT);
    let company = "><СвЮЛ ОГРН='1'><СвУчредит><УчрФЛ><СвОбрем ВидОбрем='ЗАЛОГ'/></УчрФЛ></СвУчредит><СвПреем ОГРН='2' НаимЮЛПолн='АО'/></СвЮЛ>";
    let answer = read("fns.egrul", "FNSVipULResponse", company).unwrap();
    assert_eq!(
        (
            value(&answer, "Внимание: эта доля обременена"),
            value(&answer, "Правопреемник"),
            is_doubted(&answer)
        ),
        ("ЗАЛОГ", "АО, ОГРН 2", false)
    );
    for (more, label, shown) in [
        ("<Арест Дата='вчера'/>", "Арест/@Дата", "вчера"),
        ("<Арест/>", "Арест", "—"),
        ("<СвЮЛ ОГРН='3'/>", "СвЮЛ (2)/@ОГРН", "3"),
    ] {
        let answer = read("fns.egrul", "FNSVipULResponse", &format!("{company}{more}")).unwrap();
        assert_eq!((value(&answer, label), is_doubted(&answer)), (shown, true));
    }
    for (code, inner, outcome, words) in [
        (2, "", Outcome::NoData, "не найдена"),
        (3, "", Outcome::Refused, "однозначно"),
        (9, "", Outcome::Refused, "незнакомый код 9"),
        (1, "<СведРегРожд КодСостСтат='0301'><ПрдСведРег/></СведРегРожд>", Outcome::Data, "аннулировано — 1"),
    ] {
        let answer = read(
            "zags.birth",
            "ROGDINFResponse",
            &format!("><СведОтветАГС РезОбраб='{code}'>{inner}</СведОтветАГС>"),
        )
        .unwrap();
        assert!(answer.outcome == outcome && answer.summary.contains(words), "{answer:?}");
    }
}
