//! Tests of the conversion with small hand-written schemas.

use super::{Converted, Files, Schemas};
use okno_application::{Field, Problem, example, validate};
use okno_proto::v1::ReceiverKind;

fn schemas(files: &[(&str, &str)]) -> Schemas {
    Schemas::new(
        &files.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec())).collect::<Files>(),
    )
}

/// Converts the first file, and checks that the form accepts its own example.
fn convert(files: &[(&str, &str)]) -> Converted {
    let converted = schemas(files).convert(files[0].0).unwrap();
    assert_eq!(validate(&converted.form, &example(&converted.form)).problems, []);
    converted
}

fn failure(schema: &str) -> String {
    schemas(&[("form.json", schema)]).convert("form.json").unwrap_err().remove(0).ru
}

/// Writes each field as `name*:type«label»?condition[members]`, where `*` marks a required one.
fn outline(fields: &[Field]) -> Vec<String> {
    let one = |field: &Field| {
        let star = if field.required { "*" } else { "" };
        let when = field.when.as_ref().map(|when| format!("?{}={}", when.field, when.equals.join("|")));
        let members = if field.fields.is_empty() {
            String::new()
        } else {
            format!("[{}]", outline(&field.fields).join(" "))
        };
        format!(
            "{}{star}:{}«{}»{}{members}",
            field.name,
            field.kind.name(),
            field.label,
            when.unwrap_or_default()
        )
    };
    fields.iter().map(one).collect()
}

fn noted(notes: &[Problem], path: &str, words: &str) -> bool {
    notes.iter().any(|note| note.path == path && note.ru.contains(words))
}

#[test]
fn an_ordinary_schema_keeps_its_order_and_types() {
    let form = r##"{"title": "Запись в кружок", "allOf": [{"$ref": "parts/base.json"}], "required": ["size", "agree"],
        "$defs": {"size": {"type": "integer", "title": "Число", "exclusiveMinimum": 0, "maximum": 1}},
        "properties": {
            "size": {"$ref": "#/$defs/size", "title": "Мест"},
            "birthDate": {"type": ["string", "null"], "format": "date"},
            "level": {"title": "Уровень", "enum": [1, 2, null], "enumNames": ["Первый", "Второй"]},
            "day": {"title": "День", "oneOf": [{"const": "mon", "title": "Пн"}, {"const": "tue", "title": "Вт"}]},
            "price": {"title": "Взнос, руб.", "anyOf": [{"type": "number"}, {"type": "null"}]},
            "tools": {"title": "Инвентарь", "type": "array", "items": {"enum": ["мяч", "сетка"]}},
            "phones": {"title": "Телефоны", "type": "array", "maxItems": 3, "items": {"type": "string", "title": "Номер"}},
            "код группы": {"type": "string", "pattern": "\\d{3}", "default": "нет"},
            "agree": {"title": "Согласие", "type": "boolean", "const": true}}}"##;
    let base = "\u{feff}{\"required\": [\"snils\"], \"properties\": {\"snils\": {\"type\": \"string\"}}}";
    let files = [("form.json", form), ("parts/base.json", base)];
    assert_eq!(schemas(&files).forms(), ["form.json"]);
    let Converted { title, form, notes, parties, .. } = convert(&files);
    assert_eq!((title.as_str(), parties), ("Запись в кружок", vec![]));
    assert_eq!(
        outline(&form.fields),
        [
            "snils*:snils«СНИЛС»",
            "size*:integer«Мест»",
            "birthDate:date«Дата рождения»",
            "level:choice«Уровень»",
            "day:choice«День»",
            "price:money«Взнос, руб.»",
            "tools:multiple_choice«Инвентарь»",
            "phones:list«Телефоны»[phone*:phone«Номер»]",
            "kod_gruppy:text«Код группы»",
            "agree*:choice«Согласие»"
        ]
    );
    assert_eq!((form.fields[0].fill.as_str(), &form.fields[1].min), ("applicant.snils", &Some(1.into())));
    assert_eq!((form.fields[3].choices[1].text(), form.fields[4].choices[0].text()), ("Второй", "Пн"));
    let mut answers = example(&form);
    answers.insert("kod_gruppy".into(), "№ 123-а".into());
    assert_eq!(validate(&form, &answers).problems, [], "the pattern may match anywhere");
    assert!(noted(&notes, "код группы", "Начальное значение не перенесено"), "{notes:?}");
}

#[test]
fn applicants_become_parties_and_files_become_documents() {
    let form = r#"{"require": ["organization", "plot"], "required": ["contract", "absent"], "properties": {
        "applicant": {},
        "organization": {"title": "Собственник", "properties": {"inn": {}, "ogrn": {}}},
        "agent": {"title": "Представитель", "properties": {"fio": {}, "post": {"type": "string", "title": "Должность"}}},
        "plot": {"$ref": "http://forms.example/wrong/place", "title": "Участок"},
        "number": {"type": "string", "title": "Кадастровый номер"},
        "contract": {"title": "Договор", "required": ["date"], "properties": {
            "date": {"type": "string", "title": "Дата"}, "sum": {"type": "number", "title": "Сумма"},
            "content": {"$ref": "http://forms.example/shared/files"}}},
        "walls": {"title": "Стены", "type": "array", "items": {"required": ["photo"], "properties": {
            "colour": {"type": "string", "title": "Цвет"},
            "photo": {"$ref": "shared/files.json", "title": "Фото"}}}}}}"#;
    let place = r#"{"required": ["geoJSON"], "properties": {
        "address": {"properties": {"fias_id": {}, "city": {}, "street": {}, "house": {}}},
        "geoJSON": {"default": {}, "properties": {"type": {"enum": ["Point"]}}, "oneOf": [{}, {}]}}}"#;
    let files = [
        ("forms/a_usluga_schema.json", form),
        (
            "forms/a_usluga_request_reject.json",
            r#"{"properties": {"reject_reasons": {"items": {"enum": ["Нет подписи"]}}}}"#,
        ),
        (
            "shared/files.json",
            r#"{"description": "Файлы", "items": {"type": "string", "format": "data-url"}}"#,
        ),
        ("shared/place.json", place),
        ("shared/unused.json", place),
    ];
    assert_eq!(schemas(&files).forms(), [files[0].0]);
    let converted = convert(&files);
    assert_eq!(
        outline(&converted.form.fields),
        [
            "agent:text«Представитель — должность»",
            "plot*:address«Участок»",
            "plot_coordinates:coordinates«Координаты»",
            "number:cadastral_number«Кадастровый номер»",
            "contract*:group«Договор»[date*:date«Дата» sum:number«Сумма»]",
            "walls:list«Стены»[colour:text«Цвет»]"
        ]
    );
    let documents: Vec<_> =
        converted.documents.iter().map(|one| (&*one.code, &*one.name, one.required)).collect();
    assert_eq!(documents, [("contract", "Договор", true), ("walls-photo", "Стены — фото", false)]);
    let parties: Vec<_> = converted.parties.iter().map(|one| (&*one.code, &*one.name)).collect();
    assert_eq!(parties, [("applicant", "Собственник")]);
    assert_eq!(converted.receivers, [ReceiverKind::SoleTrader, ReceiverKind::LegalEntity]);
    assert_eq!(converted.acceptance_grounds, ["Нет подписи"]);
    for (path, words) in [
        ("", "require"),
        ("", "absent"),
        ("plot", "неточен"),
        ("plot.address", "fias_id"),
        ("agent", "при приёме"),
    ] {
        assert!(noted(&converted.notes, path, words), "{words}: {:?}", converted.notes);
    }
}

#[test]
fn conditional_fields_get_conditions_or_notes() {
    let form = r#"{"properties": {
            "loan": {"type": "boolean", "title": "Кредит"},
            "way": {"title": "Способ", "enum": ["post", "desk"]},
            "payer": {"title": "Плательщик", "oneOf": [
                {"properties": {"kind": {"const": "a", "title": "Вид"}, "card": {"type": "string", "title": "Карта"}}},
                {"properties": {"kind": {"const": "b"}}}]}},
        "if": {"properties": {"loan": {"const": true}}},
        "then": {"required": ["bank"], "properties": {"bank": {"type": "string", "title": "Банк"}}},
        "dependencies": {"way": {"oneOf": [
            {"required": ["box"], "properties": {"way": {"enum": ["post"]}, "box": {"type": "string", "title": "Ящик"}}},
            {"required": ["loan"], "properties": {"way": {"enum": ["desk"]}}}]}}}"#;
    let converted = convert(&[("form.json", form)]);
    assert_eq!(
        outline(&converted.form.fields)[2..],
        [
            "payer:group«Плательщик»[kind*:choice«Вид» card:text«Карта»?kind=a]",
            "bank*:text«Банк»?loan=true",
            "box*:text«Ящик»?way=post"
        ]
    );
    assert_eq!(converted.form.fields[2].fields[0].choices.len(), 2);
    assert!(noted(&converted.notes, "loan", "при условии"), "{:?}", converted.notes);
}

#[test]
fn a_required_field_is_taken_in_a_plainer_type() {
    let form = r#"{"required": ["a", "b", "c", "d", "e", "f"], "properties": {
        "a": {}, "b": {"type": "string", "enum": []}, "c": {"type": "string", "pattern": "^(?=x)x$"},
        "d": {"type": "object"}, "e": {"type": ["string", "number"]}, "f": {"type": "number", "multipleOf": 5}}}"#;
    let Converted { form, notes, .. } = convert(&[("form.json", form)]);
    assert_eq!(form.fields.iter().filter(|field| field.required).count(), 6);
    for (path, words) in [
        ("a", "текстом"),
        ("b", "пуст"),
        ("c", "Шаблон"),
        ("d", "текстом"),
        ("e", "текстом"),
        ("f", "multipleOf"),
    ] {
        assert!(noted(&notes, path, words), "{path}: {notes:?}");
    }
}

#[test]
fn a_bad_reference_fails_a_required_field_and_skips_an_optional_one() {
    for (reference, cause) in [
        ("#", "циклическая"),
        ("https://forms.example/a.json", "не скачивает"),
        ("../b.json", "нет среди"),
        ("#/$defs/c", "нет в файле"),
    ] {
        let properties = format!(r#""properties": {{"a": {{"$ref": "{reference}"}}}}"#);
        assert!(failure(&format!(r#"{{"required": ["a"], {properties}}}"#)).contains(cause), "{reference}");
        let converted = convert(&[("form.json", &format!("{{{properties}}}"))]);
        assert!(converted.form.fields.is_empty() && noted(&converted.notes, "a", cause), "{reference}");
    }
    let mutual = schemas(&[
        ("a.json", r#"{"$ref": "b.json"}"#),
        ("b.json", r#"{"$ref": "a.json"}"#),
        ("c.json", "{,"),
    ]);
    assert_eq!(mutual.forms(), ["a.json", "b.json", "c.json"]);
    assert!(mutual.convert("a.json").unwrap_err()[0].ru.contains("циклическая"));
    assert!(mutual.convert("c.json").unwrap_err()[0].ru.contains("строка 1"));
}

#[test]
fn oversized_schemas_are_refused() {
    let chain = |levels: usize, body: &str| {
        let level = |n: usize| {
            format!(r#""d{n}": {}"#, body.replace('@', &format!(r##"{{"$ref": "#/$defs/d{}"}}"##, n + 1)))
        };
        let levels_text = (0..levels).map(level).collect::<Vec<_>>().join(",");
        format!(
            r##"{{"properties": {{"a": {{"$ref": "#/$defs/d0"}}}}, "$defs": {{{levels_text}, "d{levels}": {{"type": "string"}}}}}}"##
        )
    };
    assert!(failure(&chain(40, r#"{"properties": {"a": @}}"#)).contains("глубоко"));
    assert!(failure(&chain(40, r#"{"items": @}"#)).contains("глубоко"));
    assert!(failure(&chain(100, "@")).contains("глубоко"));
    assert!(failure(&chain(20, r#"{"allOf": [@, @]}"#)).contains("слишком велика"));
    assert!(failure(&chain(30, r#"{"type": "object", "oneOf": [@, @]}"#)).contains("слишком велика"));
    assert!(failure(&chain(12, r#"{"properties": {"a": @, "b": @, "c": @}}"#)).contains("500 полей"));
    assert!(failure(&"[".repeat(1_000)).contains("глубоко"));
    assert!(failure(&" ".repeat(2 << 20)).contains("1 МиБ"));
    assert!(failure("[1]").contains("не форма"));
}

#[test]
fn a_kpp_has_nine_characters() {
    let schema = r#"{"properties": {"builder_kpp": {"type": "string", "title": "КПП застройщика"}}}"#;
    let form = convert(&[("form.json", schema)]).form;
    let problems =
        |text| validate(&form, &okno_application::from_flat(&form, [("builder_kpp", text)])).problems.len();
    assert_eq!(["12", "1655AB001"].map(problems), [1, 0]);
}

fn sample(name: &str) -> Converted {
    convert(&[("form.json", &String::from_utf8(crate::tests::sample(name)).unwrap())])
}

#[test]
fn every_branch_is_kept_or_reported() {
    let fields = sample("f1/two-branches.json").form.fields;
    assert_eq!(
        outline(&fields[1..]),
        ["target*:text«Номер счёта»?way=bank", "target_2*:text«Индекс отделения»?way=post"]
    );
    let fields = sample("f2/dependent-list.json").form.fields;
    assert_eq!(outline(&fields[2..]), ["school_2:choice«Школа»?d=Б"]);
    assert_eq!(Vec::from_iter(fields[2].choices.iter().map(|one| one.value.as_str())), ["3", "4"]);
    let bounded = r#"{"properties": {"big": {"type": "boolean"}, "n": {"type": "integer"}},
        "if": {"properties": {"big": {"const": true}}}, "then": {"properties": {"n": {"minimum": 5}}, "not": {"required": ["n"]}}}"#;
    let notes = convert(&[("form.json", bounded)]).notes;
    assert!(noted(&notes, "n", "описывает поле иначе") && noted(&notes, "", "свойство not"), "{notes:?}");
}

#[test]
fn only_the_applicants_own_fields_are_prefilled() {
    assert!(sample("f3/child.json").form.fields.iter().all(|field| field.fill.is_empty()));
}

#[test]
fn pydantics_decimals_unions_and_nullable_fields_keep_their_meaning() {
    let fields = outline(&sample("f4/pydantic.json").form.fields).join(" ");
    for expected in [
        "income*:money",
        "note:",
        "kind*:choice",
        "account*:text«Счёт»?kind=bank",
        "office*:text«Отделение»?kind=post",
    ] {
        assert!(fields.contains(expected), "{expected} in {fields}");
    }
}

#[test]
fn doubtful_answers_are_refused_and_a_no_is_kept() {
    let answers = serde_json::from_slice(&crate::tests::sample("f5-answers.json")).unwrap();
    let checked = validate(&sample("f5/proba.json").form, &answers);
    assert_eq!(
        Vec::from_iter(checked.problems.iter().map(|one| one.path.as_str())),
        ["count", "day", "point"]
    );
    assert_eq!(checked.answers["facts"], serde_json::json!({"a": false, "b": false}));
}
