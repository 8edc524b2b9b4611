//! Tests the answers of the fictitious data providers.

use crate::support::{State, lint, part, sample, text, with_engine};
use serde_json::json;

#[test]
fn gis_gmp_answers_the_six_queries_in_pages() {
    with_engine(|| {
        let state = State::start();
        let ask = |name: &str, from: &str, to: &str| {
            let answer = state.round_trip(&sample(&format!("gisgmp/{name}.xml")).replace(from, to));
            let roots = [
                ("charges", "ExportChargesResponse"),
                ("payments", "ExportPaymentsResponse"),
                ("quittances", "ExportQuittancesResponse"),
            ];
            let (schema, content) = roots
                .into_iter()
                .find_map(|(schema, root)| Some((schema, part(&answer, root)?)))
                .expect(&answer);
            lint(&format!("gisgmp-xsd-2.1.1/export-{schema}.xsd"), &content);
            (content.matches(" supplierBillID=").count(), content)
        };
        let by_uin = |name, uin| ask(name, "18810000000000000001", uin);
        assert!(by_uin("1-charges-by-uin", "18810000000000000001").1.contains("amountToPay=\"200000\""));
        assert_eq!(text(&by_uin("1-charges-by-uin", "18810000000000000087").1, "Meaning"), "3");
        assert_eq!(by_uin("1-charges-by-uin", "18810000000000000095").0, 0);
        assert_eq!(by_uin("3-payments-by-uin", "18810000000000000001").0, 0);
        assert!(by_uin("3-payments-by-uin", "18810000000000000079").1.contains(" amount=\"30000\""));
        assert!(by_uin("5-reconciliation-by-uin", "18810000000000000060").1.contains("balance=\"250000\""));
        for (name, items) in
            [("2-charges-by-payer", 3), ("4-payments-by-payer", 1), ("6-reconciliation-by-payer", 3)]
        {
            assert_eq!(ask(name, "", "").0, items, "{name}");
        }
        state.order(json!({"do": "charges", "count": 130}));
        for (page, items, more) in [(1, 100, true), (2, 30, false)] {
            let (count, content) =
                ask("2-charges-by-payer", "pageNumber=\"1\"", &format!("pageNumber=\"{page}\""));
            assert!(
                count == items && content.contains(&format!("hasMore=\"{more}\"")),
                "{count} on page {page}"
            );
        }
        state.order(json!({"do": "answer", "with": "ask-again"}));
        assert!(ask("1-charges-by-uin", "", "").1.contains("needReRequest=\"true\""));
        let current = ask("1-charges-by-uin", "", "").0;
        let answer = state.round_trip(&sample("gisgmp/1-charges-by-uin.xml").replace("2.1.1", "2.6.0"));
        assert!(answer.contains("xsd/Charge/2.6.0") && !answer.contains("xsd/Charge/2.1.1"), "{answer}");
        assert_eq!(answer.matches(" supplierBillID=").count(), current);
        let newer = state.round_trip(&sample("gisgmp/1-charges-by-uin.xml").replace("2.1.1", "2.5.0"));
        assert_eq!(text(&newer, "RejectionReasonCode"), "UNKNOWN_REQUEST_DESCRIPTION");
    });
}

#[test]
fn the_registers_and_esia_answer() {
    with_engine(|| {
        let state = State::start();
        let company = |inn: &str| {
            let answer = state.round_trip(&format!(
                "<FNSVipULRequest xmlns='urn://x-artefacts-fns-vipul-tosmv-ru/311-14/4.0.6' ИдДок='1'>\
                 <ЗапросЮЛ><ИННЮЛ>{inn}</ИННЮЛ></ЗапросЮЛ></FNSVipULRequest>"
            ));
            let content = part(&answer, "FNSVipULResponse").expect(&answer);
            lint("fns-xsd/egrul-4.0.6/fns-vipul-tosmv-ru.xsd", &content);
            content
        };
        assert!(company("9900000024").contains("ИНН=\"9900000024\""));
        assert!(company("9900777702").len() > 64 << 10);
        assert_eq!(text(&company("9900999906"), "КодОбр"), "01");
        let trader = state.round_trip(
            "<FNSVipIPRequest xmlns='urn://x-artefacts-fns-vipip-tosmv-ru/311-15/4.0.5' ИдДок='1'>\
             <ЗапросИП><ИНН>990000000362</ИНН></ЗапросИП></FNSVipIPRequest>",
        );
        lint("fns-xsd/egrip-4.0.5/fns-vipip-tosmv-ru.xsd", &part(&trader, "FNSVipIPResponse").unwrap());
        assert!(trader.contains("ИННФЛ=\"990000000362\""));
        for (number, status) in [("000001", "SUCCEEDED"), ("009999", "VALIDATION_FAILED")] {
            let answer = state.round_trip(&format!(
                "<ESIARegisterRequest xmlns='urn://mincomsvyaz/esia/reg_service/register/1.4.1' \
                 xmlns:t='urn://mincomsvyaz/esia/commons/rg_sevices_types/1.4.1'><RoutingCode>DEV</RoutingCode>\
                 <SnilsOperator>000-000-001 01</SnilsOperator><ra>1</ra><lastName>Образцов</lastName><firstName>Пример</firstName>\
                 <gender>M</gender><birthDate>01.01.1990</birthDate><doc><t:type>RF_PASSPORT</t:type><t:number>{number}</t:number>\
                 <t:issueDate>01.01.2020</t:issueDate></doc><mobile>+7(900)0000000</mobile><citizenship>RUS</citizenship>\
                 <mode>mobile</mode></ESIARegisterRequest>"
            ));
            lint("esia-xsd/esia_rg_register.xsd", &part(&answer, "ESIARegisterResponse").expect(&answer));
            assert_eq!(text(&answer, "status"), status);
        }
        for (number, element, value) in [("007777", "stu", "trusted"), ("009999", "Code", "ESIA-020002")] {
            let answer = state.round_trip(&format!(
                "<ESIAFindAccountRequest xmlns='urn://mincomsvyaz/esia/reg_service/find_account/1.4.6' \
                 xmlns:t='urn://mincomsvyaz/esia/commons/rg_sevices_types/1.4.6'><RoutingCode>DEV</RoutingCode>\
                 <SnilsOperator>000-000-001 01</SnilsOperator><ra>1</ra><lastName>Образцов</lastName><firstName>Пример</firstName>\
                 <doc><t:type>RF_PASSPORT</t:type><t:number>{number}</t:number><t:issueDate>01.01.2020</t:issueDate></doc>\
                 </ESIAFindAccountRequest>"
            ));
            let content = part(&answer, "ESIAFindAccountResponse").expect(&answer);
            lint("more/esia/find_account-1.4.6.xsd", &content);
            assert_eq!(text(&content, element), value);
        }
    });
}
