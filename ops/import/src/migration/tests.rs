//! Reads tables as people type them, without a cluster.

use super::*;
use okno_proto::v1::{self, applicant::Kind, check_import_row_request::Row};

const HEADER: &str = "№ п/п;Статус;Рег. №;ФИО заявителя;Наименование услуги;МФЦ;Дата регистрации;Плановая дата;Исполнитель;Примечание\n";

fn known() -> Known {
    let mut known = Known::default();
    known.add_office(v1::Office {
        code: "42-01".into(),
        name: "МФЦ № 1, Образцово".into(),
        region: "42".into(),
        time_zone: "Asia/Novokuznetsk".into(),
        utc_offset_minutes: 420,
        kiosks: vec!["kiosk-1".into()],
        ..Default::default()
    });
    known.add_person(v1::OfficePerson {
        person_id: "anna".into(),
        name: "Образцова Анна Примеровна".into(),
        role: "officer".into(),
        offices: vec!["42-01".into()],
        position: None,
    });
    for (code, name) in [("copy", "Выдача копии"), ("one", "Справка"), ("two", "Справка")]
    {
        let name = Some(v1::Text { ru: name.into(), en: String::new() });
        known.add_service(&v1::ServiceSummary { code: code.into(), name, ..Default::default() });
    }
    known
}

fn plan(table: Table, bytes: impl AsRef<[u8]>) -> Plan {
    Plan::new(
        table,
        &okno_tables::read(bytes.as_ref()).unwrap(),
        &known(),
        &crate::Mapping::default(),
        crate::Mode::Import,
    )
    .unwrap()
}

fn typed_case() -> v1::CaseRow {
    let row = "1;ОТКАЗ готов к выдаче;007/26;Пробный Пётр Примерович;выдача  копии;мфц №1 Образцово;46083;16.03.26 0:00;Образцова А.П.;=1+\"1\"";
    match plan(Table::Cases, format!("Открытые дела;;\n{HEADER}{row}")).rows.pop() {
        Some((_, Row::OpenCase(case))) => case,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_case_is_read_from_another_systems_headers_and_names() {
    let case = typed_case();
    assert_eq!(
        [&case.old_number, &case.office, &case.service, &case.officer],
        ["007/26", "42-01", "copy", "anna"]
    );
    assert_eq!([&case.accepted_on, &case.deadline], ["2026-03-02", "2026-03-16"]);
    assert_eq!((case.state(), case.refusal), (v1::CaseState::ReadyForIssue, true));
    let Some(Kind::Person(person)) = case.applicant.unwrap().kind else { panic!("a person") };
    assert_eq!(person.name.unwrap().first_name, "Пётр");
}

#[test]
fn an_export_is_read_back_and_has_no_formula() {
    let mut export = Export::template(Table::Cases);
    export.add(cases::write(v1::ExportedCase { row: Some(typed_case()), ..Default::default() }, &known()));
    for format in [FileFormat::Csv, FileFormat::Xlsx] {
        assert_eq!(
            plan(Table::Cases, export.to_bytes(format).unwrap()).rows,
            [(0, Row::OpenCase(typed_case()))]
        );
    }
    assert!(String::from_utf8(export.to_bytes(FileFormat::Csv).unwrap()).unwrap().contains(";\"=\"\"=1+"));
    for table in Table::ALL {
        assert_eq!(plan(table, Export::template(table).to_bytes(FileFormat::Xlsx).unwrap()).report.notes, []);
    }
}

#[test]
fn each_bad_row_gets_its_cause() {
    let rows = [
        ("принято;А-1;Пробный;copy;42-01;02.03.2026", "Срок: не указан"),
        ("принято;А-1;Пробный;copy;42-01;02.03.2026", "Точный повтор: строка 2"),
        ("принято;А-2;Пробный;copy;42-01;02.03.2026", "оставьте одну строку: строка 5"),
        ("принято;a/2;Другой;copy;42-01;02.03.2026", "оставьте одну строку: строка 4"),
        ("принято;А-3;Пробный;Полёт;42-01;02.03.2026", "Услуга «Полёт»: нет в каталоге"),
        ("принято;А-4;Пробный;Справка;42-01;02.03.2026", "укажите одно из: one, two"),
        ("принято;А-5;Пробный;copy;42-01;30.02.2026", "Дата приёма «30.02.2026»: такой даты нет"),
        ("принято;А-6;Пробный;copy;42-01;02/03/2026", "где день, а где месяц"),
        ("принято;4,20126E+15;Пробный;copy;42-01;02.03.2026", "исказил значение"),
        ("Выдано;А-7;Пробный;copy;42-01;02.03.2026", "закрытые дела не переносятся"),
        ("принято;А-8;;copy;42-01;02.03.2026", "Заявитель: не заполнено"),
    ];
    let text = rows.map(|(row, _)| format!(";{row}\n")).concat();
    let plan = plan(Table::Cases, format!("{HEADER}{text}Итого: 12"));
    for (line, (_, cause)) in plan.report.lines.iter().zip(rows) {
        assert!(line.messages[0].ru.contains(cause), "{line:?}");
    }
    assert_eq!((plan.rows.len(), plan.report.count(Fate::Rejected)), (1, 10));
    assert!(plan.report.notes.last().unwrap().en.contains("says 12, but 11"));
}

#[test]
fn a_mistyped_name_gets_the_nearest_one() {
    for (row, end) in [
        ("Выдача копи;42-01;02.03.2026;16.03.2026;", "нет в каталоге; возможно, «Выдача копии» (copy)"),
        ("copy;МФЦ 1 Образцво;02.03.2026;16.03.2026;", "возможно, «МФЦ № 1, Образцово» (42-01)"),
        ("copy;42-01;02.03.2026;16.03.2026;Образцва А.П.", "возможно, «Образцова Анна Примеровна» (anna)"),
        ("copy;Образцово;02.03.2026;16.03.2026;", "возможно, «МФЦ № 1, Образцово» (42-01)"),
        ("Полёт;42-01;02.03.2026;16.03.2026;", "нет в каталоге"),
    ] {
        let report = plan(Table::Cases, format!("{HEADER};принято;А-1;Пробный Пётр;{row}")).report;
        let messages = &report.lines[0].messages;
        assert!(messages.iter().any(|message| message.ru.ends_with(end)), "{messages:?}");
    }
}

#[test]
fn directory_rows_keep_what_the_table_lacks() {
    let rows = plan(Table::Offices, "Наименование;Код офиса;Тел.\nНовое имя;42-01;8 900 000-00-00").rows;
    let [(_, Row::Office(office))] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((office.name.as_str(), office.utc_offset_minutes, office.kiosks.len()), ("Новое имя", 420, 1));
    let staff = "Логин;Роль;Офис;ФИО\nANNA;Руководитель;МФЦ № 1, Образцово;\nhall;Администратор;42-01;Залова";
    let rows = plan(Table::Staff, staff).rows;
    let [(_, Row::Person(person))] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!(
        [&person.person_id, &person.role, &person.name, &person.offices[0]],
        ["anna", "head", "Образцова Анна Примеровна", "42-01"]
    );
}

#[test]
fn a_bookings_time_is_local_in_every_form() {
    for moment in
        ["02.03.2026;13:30", "2 марта 2026;13-30", "02.03.2026 13:30;", "46083,5625;", "46083;1:30:00 PM"]
    {
        let rows = plan(Table::Bookings, format!("Офис;Дата;Время;Код\n42-01;{moment};52916")).rows;
        let [(_, Row::Booking(booking))] = &rows[..] else { panic!("{moment}") };
        assert_eq!(
            [&booking.slot.unwrap().to_string(), &booking.code],
            ["2026-03-02T06:30:00Z", "052916"],
            "{moment}"
        );
    }
}

fn russian(line: &Line) -> Vec<&str> {
    line.messages.iter().map(|message| message.ru.as_str()).collect()
}

#[test]
fn a_rejected_row_counts_under_its_own_office_and_state() {
    let rows = [";Выдано;А-1;Пробный;copy;42-01;02.03.2026", ";принято;А-2;Пробный;copy;Луна;02.03.2026"];
    let totals = plan(Table::Cases, format!("{HEADER}{}", rows.join("\n"))).report.totals(false);
    let groups: Vec<_> = totals.iter().flat_map(|table| &table[1..]).map(|row| row[0].as_str()).collect();
    assert_eq!(groups, ["42-01 МФЦ № 1, Образцово", "«Луна»", "«Выдано»", "принято"]);
}

#[test]
fn a_ditto_mark_and_an_absent_column_are_named() {
    let report = plan(Table::Cases, format!("{HEADER};принято;А-1;Пробный;copy;-//-;02.03.2026")).report;
    assert_eq!(
        russian(&report.lines[0]),
        ["Офис: знак повтора «-//-» не переносится: впишите само значение"]
    );
    for (table, text, column) in [
        (
            Table::Cases,
            "Номер дела;Офис;Дата приёма;Статус;Заявитель\nА-1;42-01;02.03.2026;принято;Пробный",
            "Услуга",
        ),
        (Table::Staff, "Логин;Роль;Офис\nvera;специалист;42-01", "ФИО"),
    ] {
        let cause = format!("{column}: в файле нет такого столбца: сверьте заголовки с шаблоном");
        assert_eq!(russian(&plan(table, text).report.lines[0]), [cause.as_str()]);
    }
}

#[test]
fn a_surname_names_an_officer_and_an_identifier_may_have_a_zero_fraction() {
    let rows =
        plan(Table::Cases, format!("{HEADER};принято;А-1;Пробный;copy;42-01;02.03.2026;;Образцова")).rows;
    let [(_, Row::OpenCase(case))] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!(case.officer, "anna");
    let offices =
        plan(Table::Offices, "Код;Название;ИНН\n42-01;Первый;7707083893.0\n42-02;Второй;7707083894");
    let [(_, Row::Office(office))] = &offices.rows[..] else { panic!("{offices:?}") };
    assert_eq!(office.details.as_ref().unwrap().inn, "7707083893");
    assert!(russian(&offices.report.lines[1])[0].contains("10 цифр"));
}

#[test]
fn a_document_gets_one_remark_and_an_absent_identifier_is_not_called_invalid() {
    let row = ";принято;А-1;Пробный;copy;42-01;02.03.2026;16.03.2026";
    let mut line = plan(Table::Cases, format!("{HEADER}{row}")).report.lines.remove(0);
    let warnings = ["identity.series: 4 digits", "identity.number: 6 digits", "inn: not empty"];
    let outcome = v1::ImportOutcome {
        effect: v1::ImportEffect::Created.into(),
        warnings: warnings.map(|warning| format!("FIELD_INVALID applicants[0].{warning}")).into(),
        ..Default::default()
    };
    send::record(&mut line, outcome, Table::Cases);
    let remarks = russian(&line);
    assert_eq!(remarks.len(), 2, "{remarks:?}");
    assert!(remarks[0].starts_with("Серия и номер: ") && remarks[1].contains("не хватает"), "{remarks:?}");
}

#[test]
fn a_place_of_birth_is_imported_or_reported_as_left_out() {
    let rows = "Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель;Место рождения\n\
                1;42-01;copy;02.03.2026;принято;Пробный Пётр;Примерск\n\
                2;42-01;copy;02.03.2026;принято;ИП Пробный Пётр;Примерск\n";
    let plan = plan(Table::Cases, rows);
    assert!(format!("{:?}", plan.rows[0]).contains("birth_place: \"Примерск\""));
    let remarks = plan
        .report
        .lines
        .iter()
        .map(|line| line.messages.iter().any(|one| one.ru.contains("не переносится")));
    assert_eq!(Vec::from_iter(remarks), [false, true]);
}
