//! Tests the default templates and the errors for invalid ones.

use okno_templates::{
    Error, Form, complaint, complex, data, examples, pages, render_html, render_text, text_of,
};
use serde_json::json;

fn refused(source: &str) -> Error {
    Form::Receipt.preview(source).map(|sheet| sheet.len()).expect_err(source)
}

#[test]
fn every_shipped_form_prints_its_example() {
    let words = [
        "А015",
        "Нужно донести: Согласие супруга",
        "Получил(а): Примеров Пётр Образцович, паспорт",
        "СНИЛС: 000-000-001 01",
        "Оператор: Государственное автономное учреждение «МФЦ Примерной области»",
        "Срок: 9 рабочих дней",
        "Всего дел: 3",
        "Кому возвращаются: Управление",
        "Серийный номер сертификата: 00 11",
        "Не представлено согласие",
        "Отсканируйте код",
        "К оплате: 4 000,00 руб.",
        "Прошу вернуть 4 000,00 руб.",
        "Все результаты будут готовы до",
        "Жалоба будет рассмотрена до",
        "Приносим извинения",
        "Акт передачи документов",
        "Отзываю заявление",
    ];
    assert_eq!(Form::ALL.len(), words.len());
    for (form, words) in Form::ALL.iter().zip(words) {
        let sheet = form.preview(form.shipped()).unwrap_or_else(|error| panic!("{form:?}: {error}"));
        assert!(text_of(&sheet).contains(words), "{form:?}: {}", text_of(&sheet));
        assert_eq!(Form::parse(form.code()), Some(*form));
        // Save the rendered forms for manual inspection.
        let path = format!("{}/{}.html", env!("CARGO_TARGET_TMPDIR"), form.code());
        std::fs::write(path, sheet).expect("a folder to write in");
    }
}

#[test]
fn the_copy_of_a_portal_result_does_not_name_the_centre_as_its_authority() {
    let mut case = examples::case(Form::PaperCopy);
    case.service.authority = "Ведомство услуги".into();
    for (code, is_named) in [("mvd.passport", true), ("portal.result", false)] {
        case.service.code = code.into();
        let sheet = render_html(Form::PaperCopy.shipped(), &case).unwrap();
        assert_eq!(sheet.contains("Ведомство услуги"), is_named, "{code}");
    }
}

#[test]
fn a_name_that_is_markup_stays_text() {
    let name = "<script>alert('{{ 1 }}')</script> & \"Ко\"";
    let party = data::Party { name: name.into(), ..Default::default() };
    let applicants = vec![data::Applicant { party, ..Default::default() }];
    let case = data::Case { applicants, ..Default::default() };
    for form in [Form::Receipt, Form::Issue, Form::Application, Form::Consent, Form::Refusal] {
        let sheet = render_html(form.shipped(), &case).unwrap_or_else(|error| panic!("{form:?}: {error}"));
        assert!(!sheet.contains("<script") && text_of(&sheet).contains(name), "{form:?}");
    }
    let joined = "{% set bold %}<b>{% endset %}{{ bold ~ name }}{{ bold | replace('b', name) }}";
    assert!(!render_html(joined, &json!({ "name": "<i>" })).expect("renders").contains("<i>"));
    for way_out in ["{{ note | safe }}", "{% autoescape false %}{{ note }}{% endautoescape %}"] {
        assert!(refused(way_out).en.starts_with("there is no"));
    }
    assert_eq!(render_text("Дело {{ name }}", &json!({ "name": name })), Ok(format!("Дело {name}")));
}

fn printed(form: Form, case: &data::Case) -> String {
    text_of(&render_html(form.shipped(), case).expect("renders"))
}

#[test]
fn the_application_has_every_answer_and_every_party_signs() {
    let mut case = examples::case(Form::Application);
    let party = data::Party { name: "Покупаев Иван".into(), ..Default::default() };
    let signs = party.name.clone();
    case.applicants
        .push(data::Applicant { party, signs, role: "Покупатель".into(), ..Default::default() });
    let row = |n| data::AnswerLine { label: format!("<b>{n}"), value: "ы".repeat(20), ..Default::default() };
    case.answers.extend((0..2_000).map(row));
    let application = printed(Form::Application, &case);
    for words in ["Пол: женский", "Подразделение: Отдел", "Квартира\nКадастровый номер: 00:00", "<b>1999: ы"]
    {
        assert!(application.contains(words), "{words}");
    }
    for (text, signs) in [(application, "Подпись"), (printed(Form::Receipt, &case), "Документы сдал(а)")]
    {
        assert!(
            text.contains(&format!("{signs} Продавец: Примеров Пётр Образцович (представляет: Образцова"))
        );
        assert!(text.contains(&format!("{signs} Покупатель: Покупаев Иван")));
    }
    let by_path = "{{ answer['flat.area'] }} {{ answer['flat.floor'] | default('нет') }}";
    assert_eq!(render_text(by_path, &case).as_deref(), Ok("54,3 нет"));
}

#[test]
fn a_refusal_names_grounds_and_missing_documents_and_a_final_one_invites_nobody_back() {
    let mut case = examples::case(Form::Refusal);
    case.missing.push("Договор".into());
    let last = printed(Form::Refusal, &case);
    assert!(
        last.contains("Представлены не все документы") && last.contains("Согласие супруга\nДоговор"),
        "{last}"
    );
    assert!(!last.contains("обратиться снова") && last.contains("обжаловать"));
    case.accepted = data::Act::default();
    assert!(printed(Form::Refusal, &case).contains("обратиться снова"));
}

#[test]
fn the_pages_of_a_blank_keep_their_size() {
    let page = |width, height| pages::Page { url: "/files/1/pages/1".into(), width, height };
    let sheet = pages::sheet(&[page(210, 297), page(297, 210)], "10000010005").expect("renders");
    assert!(text_of(&sheet).contains("Дело № 100 0001 0005, лист 2 из 2"));
    assert!(sheet.contains("@page official-2 { size: 297mm 210mm") && sheet.matches("<img").count() == 2);
    std::fs::write(format!("{}/official-blank.html", env!("CARGO_TARGET_TMPDIR")), sheet).expect("a folder");
}

#[test]
fn every_sheet_names_its_case_and_every_applicant_signs() {
    let mut case = examples::case(Form::Receipt);
    case.applicants = vec![case.applicants[0].clone(); 3];
    case.documents = vec![case.documents[0].clone(); 60];
    assert_eq!(printed(Form::Receipt, &case).matches("Документы сдал(а)").count(), 3);
    assert_eq!(printed(Form::Refusal, &case).matches("Уведомление получил(а)").count(), 3);
    let plain = render_html(Form::Receipt.shipped(), &case).expect("renders");
    let sheet = pages::numbered(&plain, "10000010005");
    assert!(sheet.contains(r#""Дело № 100 0001 0005, лист " counter(page) " из " counter(pages)"#));
    assert_eq!(text_of(&sheet), text_of(&plain));
    std::fs::write(format!("{}/long-receipt.html", env!("CARGO_TARGET_TMPDIR")), sheet).expect("a folder");
}

#[test]
fn for_an_organisation_its_head_consents() {
    let party =
        |name: &str, inn: &str| data::Party { name: name.into(), inn: inn.into(), ..Default::default() };
    let (party, representative) = (party("ООО «Пример»", "0000000000"), party("Главный Иван", ""));
    let applicants = vec![data::Applicant { party, representative, ..Default::default() }];
    let sheet = render_html(Form::Consent.shipped(), &data::Case { applicants, ..Default::default() });
    let text = text_of(&sheet.expect("renders"));
    assert!(text.contains("Субъект данных: Главный Иван") && text.contains("Действует за: ООО"), "{text}");
}

#[test]
fn endless_or_memory_exhausting_templates_are_refused() {
    let doubled = |first: &str, next: &str| {
        format!("{{% set a = {first} %}}{}{{{{ a }}}}", format!("{{% set a = {next} %}}").repeat(60))
    };
    let cases = [
        ("{% for a in range(99999) %}{% for b in range(99999) %}{% endfor %}{% endfor %}".into(), "too much"),
        ("{% macro a() %}{{ a() }}{% endmacro %}{{ a() }}".into(), "recursion"),
        ("{% for a in documents recursive %}{{ loop(documents) }}{% endfor %}".into(), "recursion"),
        ("{% for a in range(9999) %}{{ status_address | qr | length }}{% endfor %}".into(), "too much"),
        (format!("{{% for a in range(999) %}}{}{{% endfor %}}", "ы".repeat(999)), "more than 1048576"),
        (doubled("note", "a ~ a"), "too much"),
        (doubled("'aa'", "a | replace('a', a)"), "too much"),
        (doubled("'aa'", "a | join(a)"), "too much"),
        (doubled("documents", "a + a"), "only a number"),
        (doubled("documents", "a + 0 | default(a, true)"), "only a number"),
        (doubled("1", "[a, a]"), "a list of your own"),
        (doubled("1", "(a, a)"), "no tuples"),
        (doubled("1", "a, a"), "no tuples"),
        (doubled("1", "{'a': a}"), "a map"),
        ("{{ 1 in [0] * 99999999 }}".into(), "no multiplying"),
        ("{% set n = namespace() %}{% set n.n = n %}{{ n }}".into(), "namespace"),
        (format!("{{{{ a{} }}}}", ".a".repeat(20_000)), "too long"),
        (format!("{{% if 0 %}}{}{{% endif %}}", "{%elif 0%}".repeat(4_000)), "more than 2000"),
        ("ы".repeat(30_000), "longer than"),
        ("{% include 'template' %}".into(), "only \"style\""),
    ];
    for (source, words) in cases {
        let error = refused(&source);
        assert!(error.en.contains(words), "{}: {error}", source.chars().take(90).collect::<String>());
    }
    // The deepest allowed nesting fits on the stack.
    let chain = format!("{{% if 0 %}}{}{{% else %}}end{{% endif %}}", "{%elif 0%}".repeat(1_990));
    assert_eq!(render_text(&chain, &json!({})).as_deref(), Ok("end"));
    let long = render_text("{% for a in range(999) %}0123456789{% endfor %}", &json!({}));
    assert!(long.expect_err("too long").en.contains("8192"));
}

#[test]
fn template_errors_report_their_line() {
    for (fault, words) in [
        ("{{ office.nmae }}", "nmae"),
        ("{% if number %", "syntax"),
        ("{{ number | money }}", "money"),
        ("<SCRIPT>print()</SCRIPT>", "script"),
        ("<link rel=stylesheet href=style.css>", "link"),
        ("<meta http-equiv=Refresh content=1>", "refresh"),
        ("{{ office.name | barcode }}", "Latin"),
    ] {
        let error = refused(&format!("<p>Один\n{{# {{{{ * #}}два {{{{ '}}}}*' }}}}\n{fault}"));
        assert!(error.line == Some(3) && error.en.contains(words), "{fault}: {error}");
        assert!(error.russian().starts_with("строка 3: "));
    }
}

#[test]
fn the_template_language_has_the_features_authors_need() {
    let source = "{% for sign in name | upper | list %}[{{ sign }}]{% endfor %} {{ name[1:] }} \
                  {{- ' да' if name in ['ян', 'ия'] }} {{ (count + 1) - 2 }} {{ absent | default('нет') }}";
    let text = render_text(source, &json!({ "name": "ян", "count": 5 }));
    assert_eq!(text.as_deref(), Ok("[Я][Н] н да 4 нет"));
}

#[test]
fn the_longest_register_fits() {
    let row = data::RegisterRow {
        number: "10000000018".into(),
        applicant: "ы".repeat(60),
        address: "ы".repeat(150),
        service: "ы".repeat(200),
        note: "ы".repeat(100),
        ..Default::default()
    };
    let register = data::Register { rows: vec![row; 500], ..Default::default() };
    let sheet = render_html(Form::TransferRegister.shipped(), &register).expect("within the bounds");
    assert_eq!(sheet.matches("<svg class=\"barcode\"").count(), 500);
}

/// Checks the bar and gap widths against the table of ISO/IEC 15417: start B, "1", code C, 23, check symbol,
/// stop.
#[test]
fn a_barcode_is_code_128() {
    let sheet = render_html("{{ '123' | barcode }}", &json!({})).expect("renders");
    let bars = sheet.split('M').skip(1).filter_map(|bar| {
        let (at, rest) = bar.split_once(" 0h")?;
        Some((at.parse::<u32>().ok()?, rest.split_once('v')?.0.parse::<u32>().ok()?))
    });
    let edges: Vec<u32> = bars.flat_map(|(at, width)| [at, at + width]).collect();
    let widths: String = edges.windows(2).map(|pair| (pair[1] - pair[0]).to_string()).collect();
    // (104 + 17 + 2 × 99 + 3 × 23) mod 103 = 79.
    assert_eq!(widths, ["211214", "123221", "113141", "312131", "134111", "2331112"].concat());
}

#[test]
fn the_wording_fits_the_route_and_the_party() {
    let mut case = examples::case(Form::Receipt);
    assert!(printed(Form::Receipt, &case).contains("будет готов до"));
    assert!(printed(Form::Consent, &case).contains("в интересах представляемого лица"));
    case.on_the_spot = true;
    case.applicants[0].representative = data::Party::default();
    case.applicants[0].party.kpp = "000001001".into();
    assert!(!printed(Form::Receipt, &case).contains("будет готов до"));
    assert!(printed(Form::Consent, &case).contains("в своём интересе"));
    assert!(printed(Form::Application, &case).contains("КПП: 000001001"));
    assert!(printed(Form::Receipt, &case).contains("Дата и время приёма"));
    (case.documents_unknown, case.documents) = (true, Vec::new());
    case.old_number = "МФЦ-12/26".into();
    let imported = printed(Form::Receipt, &case);
    assert!(imported.contains("Прежний номер: МФЦ-12/26"), "{imported}");
    assert!(imported.contains("Дата приёма") && imported.contains("в прежней расписке"), "{imported}");
    assert!(!imported.contains("Листов"), "{imported}");
}

#[test]
fn the_consent_names_the_legal_entity_and_the_real_term() {
    let mut case = examples::case(Form::Consent);
    let text = printed(Form::Consent, &case);
    assert!(text.contains("Оператор: Государственное автономное") && text.contains("затем 5 лет"), "{text}");
    (case.operator, case.retention) = Default::default();
    let text = printed(Form::Consent, &case);
    assert!(text.contains(&format!("Оператор: {}", case.office.name)), "{text}");
    assert!(text.contains("до окончания срока хранения дела"), "{text}");
}

#[test]
fn the_complex_receipt_gives_each_case_its_barcode_and_issuing_office() {
    let here = examples::case(Form::Receipt);
    let elsewhere = data::Case {
        collect_in: "МФЦ «Дальний», ул. Дальняя, 1".into(), ..here.clone()
    };
    let at_authority = data::Case { issued_by_authority: true, ..here.clone() };
    let own = format!("Где получить: {}", here.office.name);
    let cases = [here, elsewhere, at_authority].map(|case| complex::Case { case, ..Default::default() });
    let receipt = complex::Receipt { cases: cases.into(), ..Default::default() };
    let sheet = render_html(Form::ComplexReceipt.shipped(), &receipt).expect("renders");
    let text = text_of(&sheet);
    assert!(text.contains(&own) && text.contains("Где получить: МФЦ «Дальний»"), "{text}");
    assert_eq!(text.matches("Где получить").count(), 2, "{text}");
    assert_eq!(sheet.matches("class=\"barcode\"").count(), 3);
}

#[test]
fn an_upheld_complaint_promises_a_day_only_if_it_has_one() {
    let answer = |remedy_by: &str| {
        let decision =
            complaint::Decision { outcome: "upheld", remedy_by: remedy_by.into(), ..Default::default() };
        let complaint = complaint::Complaint { decision, ..Default::default() };
        text_of(&render_html(Form::ComplaintAnswer.shipped(), &complaint).expect("renders"))
    };
    assert!(answer("12.03.2026").contains("устранено до 12.03.2026."));
    assert!(!answer("").contains("устранено до"));
}
