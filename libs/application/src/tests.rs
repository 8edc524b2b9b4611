//! Tests of whole forms: their check, validation, examples, prefilling and printing.

use crate::{
    Answers, Field, FieldType, Form, MAX_ANSWERS_BYTES, MAX_DEPTH, MAX_FIELDS, MAX_ROWS, example, from_flat,
    lines, parse_answers, prefill, refill, to_flat, validate,
};
use serde_json::{Value, json};

fn form(fields: &Value) -> Form {
    Form::parse(&json!({ "fields": fields }).to_string()).unwrap()
}

fn answers(value: &Value) -> Answers {
    value.as_object().unwrap().clone()
}

fn faulty(form: &Form, given: &Value) -> Vec<String> {
    validate(form, &answers(given)).problems.into_iter().map(|problem| problem.path).collect()
}

fn sale() -> Form {
    form(&json!([
        {"name": "price", "label": "Цена", "label_en": "Price", "type": "money", "required": true},
        {"name": "loan", "label": "Ипотека", "type": "boolean"},
        {"name": "bank", "label": "Банк", "required": true, "when": {"field": "loan", "equals": [true]}},
        {"name": "permit", "label": "Разрешение", "type": "group", "fields": [
            {"name": "number", "label": "Номер", "required": true},
            {"name": "copies", "label": "Экземпляров", "type": "integer", "default": 1},
            {"name": "open", "label": "Бессрочное", "type": "boolean"}]},
        {"name": "objects", "label": "Объект", "type": "list", "required": true, "max": 2, "fields": [
            {"name": "address", "label": "Адрес", "type": "address", "required": true, "fill": "applicant.address"},
            {"name": "uses", "label": "Назначение", "type": "multiple_choice",
                "choices": [{"value": "home", "label": "Жильё"}, "Офис"]}]}
    ]))
}

#[test]
fn values_are_read_as_people_type_them() {
    let cases: &[(&str, &str, &[&str], &[&str])] = &[
        ("date", "1990-02-03", &["03.02.1990", "3 февраля 1990 г."], &["03.02.90", "31.02.1990"]),
        ("integer", "1200", &["1 200", "1200,0", "+01200"], &["12 00", "1,5", "1e3", "-"]),
        ("number", "-1234.5", &["−1\u{a0}234,50", "-1.234,5", "-1,234.5"], &["1,2,3", "5 м", "NaN", ","]),
        ("number", "0.5", &[",5", "00.50"], &[]),
        (
            "money",
            "1200.50",
            &["1 200,5 руб.", "1200 руб. 50 коп.", "1200-50", "1200.5₽"],
            &["1.200", "-5", "5 тыс. руб.", "1,5 р 5 к"],
        ),
        ("money", "1200000.00", &["1.200.000", "1 200 000 рублей"], &[]),
        (
            "cadastral_number",
            "16:50:011234:567",
            &[" 16 : 5О : 011234:567.", "16Ж50Ж011234Ж567", "16 50 011234 567"],
            &["16:50:011234", "16:50:1:1", "16:50:011234:56\t45", "16:50:011234:57 120"],
        ),
        (
            "coordinates",
            "55.79, 49.1",
            &["55,79 49,10", "55,79, 49,1", "55,79,49,1", "55.79,49.1", "55.79° N; 49.1° E"],
            &["55,79", "95, 49", ";"],
        ),
        ("coordinates", "55.1, 49.1; 55.2, 49.2", &["55,1 49,1\r\n55,2 49,2"], &[]),
        ("phone", "+7 900 000-00-01", &["8(900)0000001", "9000000001"], &["22-33-44"]),
        ("email", "anna@example.ru", &["<аnnа@example.ru>"], &["anna"]),
        ("snils", "112-233-445 95", &["11223344595"], &["11223344596"]),
        ("inn", "500100732259", &["ИНН 5001 0073 2259"], &["500100732258"]),
        ("text", "<b>два слова</b>", &["\u{feff} <b>два \n слова</b>"], &["a\0"]),
        ("long_text", "раз\nдва", &["раз \r\nдва\r\n"], &[]),
    ];
    for (kind, stored, good, bad) in cases {
        let form = form(&json!([{"name": "a", "label": "Поле", "type": kind}]));
        for text in good.iter().chain([stored]) {
            let validated = validate(&form, &answers(&json!({ "a": text })));
            assert_eq!((&validated.answers["a"], validated.problems), (&json!(stored), vec![]), "{text:?}");
        }
        for text in *bad {
            let validated = validate(&form, &answers(&json!({ "a": text })));
            assert_eq!((&validated.answers["a"], validated.problems.len()), (&json!(text), 1), "{text:?}");
        }
    }
}

#[test]
fn only_a_date_of_birth_may_lack_its_day() {
    let form = form(&json!([
        {"name": "born", "label": "Родился", "type": "date", "fill": "applicant.birth_date"},
        {"name": "child", "label": "Дата рождения ребёнка", "type": "date"},
        {"name": "issued", "label": "Дата выдачи", "type": "date"}
    ]));
    assert_eq!(faulty(&form, &json!({"born": "1950", "child": "05.1980", "issued": "2010"})), ["issued"]);
    let filled = prefill(&form, &|_| Some("00.00.1950".to_owned()), &Answers::new());
    assert_eq!(lines(&form, &filled, false)[0].value.as_deref(), Some("00.00.1950"));
}

#[test]
fn optional_groups_and_hidden_fields_apply_only_when_used() {
    let form = sale();
    assert_eq!(faulty(&form, &json!({})), ["price", "objects"]);
    let given = json!({"price": 5.5, "loan": "нет", "bank": "Банк", "permit": {"number": " ", "open": false},
        "objects": [{}, {"address": "г. Примерск, ул. Мира, д. 5, кв. 7", "uses": ["офис", "жилье", "home"]}]});
    let validated = validate(&form, &answers(&given));
    assert_eq!(validated.problems, []);
    let stored = json!({"price": "5.50", "loan": false, "objects": [{"uses": ["home", "Офис"],
        "address": {"locality": "г. Примерск", "street": "ул. Мира", "house": "5", "flat": "7"}}]});
    assert_eq!(validated.answers, answers(&stored));
    let given = json!({"price": [1], "loan": true, "permit": {"open": true}, "colour": 1,
        "objects": [{}, {"address": {"house": 5, "floor": 2}}]});
    assert_eq!(
        faulty(&form, &given),
        ["price", "bank", "permit.number", "objects.1.address.locality", "objects.1.address.floor", "colour"]
    );
    let rows = vec![json!({"address": "Примерск"}); 3];
    assert_eq!(faulty(&form, &json!({"price": 1, "objects": rows})), ["objects"]);
}

#[test]
fn examples_are_valid_for_every_type_and_pattern() {
    let mut fields = Vec::new();
    for kind in FieldType::ALL {
        let mut field = json!({"name": kind.name(), "label": kind.title().0, "type": kind.name()});
        match kind {
            FieldType::Choice | FieldType::MultipleChoice => field["choices"] = json!(["а", "б"]),
            FieldType::Group | FieldType::List => field["fields"] = json!([{"name": "a", "label": "А"}]),
            _ => {}
        }
        fields.push(field);
    }
    for pattern in [
        r"^(?:\d{10}|\d{12})$",
        r"\d+([:/-]\d+){2,}",
        r"[IVX]{1,4}-[А-Я]{2} №\s?[^\D0]{6}",
        r"(?i)x\.[[:alpha:]]*?",
    ] {
        fields.push(json!({"name": format!("p{}", fields.len()), "label": "Код", "pattern": pattern}));
    }
    fields.push(json!({"name": "long", "label": "Код", "pattern": "N[0-9]+", "min": 20, "max": 20}));
    fields.push(json!({"name": "share", "label": "Доля", "type": "number", "min": 0.1, "max": 0.9}));
    let form = form(&Value::Array(fields));
    let made_up = example(&form);
    assert_eq!(made_up.len(), form.fields.len());
    let validated = validate(&form, &made_up);
    assert_eq!((validated.problems, validated.answers), (vec![], made_up));
    assert_eq!(Form::parse(&form.to_json()), Ok(form));
}

#[test]
fn a_pattern_matches_the_whole_text_in_any_spelling() {
    let form = form(&json!([{"name": "a", "label": "Номер", "pattern": "[А-Я][0-9]{3}"}]));
    assert_eq!(validate(&form, &answers(&json!({"a": "a123"}))).answers["a"], "А123");
    assert_eq!(faulty(&form, &json!({"a": "А1234"})), ["a"]);
}

#[test]
fn posted_paths_keep_their_row_numbers() {
    let form = sale();
    let made_up = example(&form);
    let flat = to_flat(&made_up);
    assert_eq!(from_flat(&form, flat.iter().map(|(path, text)| (path.as_str(), text.as_str()))), made_up);
    let posted = [
        ("loan", "false"),
        ("loan", "on"),
        ("other", "1"),
        ("objects.1.uses.7", "home"),
        ("objects.4000000000.address.house", "5"),
    ];
    let expected = json!({"loan": true, "objects": [{}, {"uses": ["home"]}, {"address": {"house": "5"}}]});
    assert_eq!(from_flat(&form, posted), answers(&expected));
}

#[test]
fn a_correction_reaches_only_the_answers_that_repeat_the_applicant() {
    let living = |house: &'static str| {
        move |fill: &str| (fill == "applicant.address").then(|| format!("д. Примерово, д. {house}"))
    };
    let objects = |houses: [&str; 2]| {
        let rows = houses.map(|house| json!({"address": {"locality": "д. Примерово", "house": house}}));
        answers(&json!({ "objects": rows }))
    };
    assert_eq!(refill(&sale(), objects(["5", "5"]), &living("5"), &living("6")), objects(["6", "5"]));
    assert_eq!(refill(&sale(), objects(["7", "5"]), &living("5"), &living("6")), objects(["7", "5"]));
    assert_eq!(refill(&sale(), objects(["5", "5"]), &living("5"), &|_| None)["objects"][0], json!({}));
}

#[test]
fn prefilling_prefers_the_applicant_and_leaves_optional_groups_closed() {
    let source = |fill: &str| (fill == "applicant.address").then(|| "123456, д. Примерово, д. 5".to_owned());
    let earlier =
        json!({"price": "дорого", "loan": true, "gone": "1", "objects": [{"address": {"locality": "Иное"}}]});
    let address = json!({"postcode": "123456", "locality": "д. Примерово", "house": "5"});
    let expected = json!({"loan": true, "objects": [{"address": address}]});
    assert_eq!(prefill(&sale(), &source, &answers(&earlier)), answers(&expected));
    let filled = prefill(&sale(), &|_| None, &answers(&json!({"permit": {"number": "7"}})));
    assert_eq!(filled, answers(&json!({"permit": {"number": "7", "copies": "1"}})));
}

#[test]
fn lines_follow_the_form() {
    let given = json!({"price": "1234567.50", "loan": false, "permit": {}, "objects": [
        {"address": {"locality": "Примерск", "house": "5", "flat": "пом. 2"}}, {"uses": ["home", "Офис"]}]});
    let printed = lines(&sale(), &answers(&given), false);
    let printed = printed
        .into_iter()
        .map(|line| format!("{} {}={}", line.depth, line.label, line.value.unwrap_or_default()));
    assert_eq!(
        printed.collect::<Vec<_>>(),
        [
            "0 Цена=1 234 567,50 руб.",
            "0 Ипотека=Нет",
            "0 Объект № 1=",
            "1 Адрес=Примерск, д. 5, пом. 2",
            "0 Объект № 2=",
            "1 Назначение=Жильё; Офис"
        ]
    );
    assert_eq!(lines(&sale(), &answers(&given), true)[0].label, "Price");
}

#[test]
fn errors_in_a_form_name_the_field_and_the_cause() {
    for (mut field, cause) in [
        (json!({"name": "имя"}), "латинских"),
        (json!({"name": "a"}), "уже есть"),
        (json!({"label": " "}), "подпись"),
        (json!({"type": "choice"}), "варианты"),
        (json!({"type": "choice", "choices": ["x", "x"]}), "дважды"),
        (json!({"type": "group"}), "хотя бы одно"),
        (json!({"type": "date", "min": 1}), "Границы"),
        (json!({"type": "integer", "min": 0.2, "max": 0.8}), "подобрать"),
        (json!({"type": "date", "default": "завтра"}), "Начальное"),
        (json!({"pattern": "a)(b"}), "шаблоне"),
        (json!({"pattern": "((a{999}){999}){999}"}), "шаблоне"),
        (json!({"fill": "applicant.age"}), "источник"),
        (json!({"when": {"field": "b", "equals": ["1"]}}), "выше"),
        (json!({"when": {"field": "a", "equals": ["да"]}}), "«true»"),
        (json!({"type": "colour"}), "тип поля «colour»"),
        (json!({"requred": true}), "свойство «requred»"),
    ] {
        let members = field.as_object_mut().unwrap();
        members.entry("name").or_insert(json!("b"));
        members.entry("label").or_insert(json!("Поле"));
        let json = json!({"fields": [{"name": "a", "label": "А", "type": "boolean"}, field]}).to_string();
        let problems = Form::parse(&json).unwrap_err();
        assert!(problems.len() == 1 && problems[0].ru.contains(cause), "{json}: {problems:?}");
    }
}

#[test]
fn limits_are_stated() {
    let leaf = Field { name: "a".into(), label: "А".into(), ..Field::default() };
    let nested = |levels: usize, min: usize| {
        let wrap = |inner, _| Field {
            kind: FieldType::List,
            min: Some(min.into()),
            fields: vec![inner],
            ..leaf.clone()
        };
        Form { fields: vec![(1..levels).fold(leaf.clone(), wrap)] }
    };
    assert_eq!(nested(MAX_DEPTH, 1).check(), []);
    assert!(nested(MAX_DEPTH + 1, 1).check()[0].ru.contains("глубоко"));
    assert!(nested(MAX_DEPTH, MAX_ROWS).check()[0].ru.contains("значений"));
    assert!(Form { fields: vec![leaf.clone(); MAX_FIELDS + 1] }.check()[0].ru.contains("500 полей"));
    let wordy = Field { hint: "я".repeat(1_000), ..leaf.clone() };
    assert!(Form { fields: vec![wordy; 40] }.check()[0].ru.contains("64 КиБ"));
    let rows = |count: usize, text: &str| answers(&json!({"a": vec![json!({ "a": text }); count]}));
    assert!(validate(&nested(2, 1), &rows(MAX_ROWS + 1, "я")).problems[0].ru.contains("100"));
    assert!(validate(&nested(2, 1), &rows(40, &"я".repeat(1_000))).problems[0].ru.contains("64 КиБ"));
    assert!(parse_answers(&" ".repeat(MAX_ANSWERS_BYTES + 1)).unwrap_err().ru.contains("64 КиБ"));
    assert!(parse_answers(&"[".repeat(1_000)).unwrap_err().ru.contains("вложенность"));
    assert!(parse_answers("\n{\"a\": 1,}").unwrap_err().ru.contains("строка 2"));
    assert_eq!(parse_answers("\u{feff}{\"a\": 1}\r\n"), Ok(answers(&json!({"a": 1}))));
    assert_eq!((parse_answers(" "), Form::parse("")), (Ok(Answers::new()), Ok(Form::default())));
}
