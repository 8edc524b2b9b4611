//! Reads the same table in every format, and refuses other files with their cause. LibreOffice wrote the files
//! in `samples/`, and msoffcrypto-tool encrypted `locked.xlsx`.

use okno_tables::{BYTES_MAX, Column, Error, Skipped, UNPACKED_MAX, read, values};
use std::io::{Cursor, Write as _};

const COLUMNS: [Column<&str>; 4] = [
    Column { key: "name", headers: &["наименование", "услуг*"], about: "услуг" },
    Column {
        key: "authority", headers: &["ведомство", "наименование орган*"], about: "услуг"
    },
    Column { key: "fee", headers: &["пошлина"], about: "услуг" },
    Column { key: "date", headers: &["дата"], about: "услуг" },
];

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/tests/samples/{name}", env!("CARGO_MANIFEST_DIR"))).expect("a sample")
}

/// Returns the row number, authority and name of each record.
fn records(bytes: &[u8]) -> Vec<(u32, String, String)> {
    let sheets = read(bytes).expect("a table");
    let table = sheets[0].tables_with(&COLUMNS, &["name"]).remove(0);
    table.records.iter().map(|one| (one.number, one.text("authority"), one.text("name"))).collect()
}

fn zip(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in entries {
        zip.start_file(*name, zip::write::SimpleFileOptions::default()).expect("an entry");
        zip.write_all(bytes).expect("written");
    }
    zip.finish().expect("an archive").into_inner()
}

fn ods(rows: &str) -> Vec<u8> {
    let content = format!("<table:table table:name=\"1\">{rows}</table:table>");
    let mime = b"application/vnd.oasis.opendocument.spreadsheet";
    zip(&[("mimetype", mime), ("META-INF/manifest.xml", b""), ("content.xml", content.as_bytes())])
}

#[test]
fn quotation_marks_within_a_csv_cell_are_kept() {
    let text = "a;b;c;d\n\n\"Ромашка\" ООО;\"1;\"\"2\"\"\" ;ООО \"Лютик\";\"А;Б\" и \"В\"\r\n";
    let sheets = read(text.as_bytes()).unwrap();
    let cells = Vec::from_iter(sheets[0].rows[1].cells.iter().map(|cell| cell.trim()));
    assert_eq!(cells, ["\"Ромашка\" ООО", "1;\"2\"", "ООО \"Лютик\"", "\"А;Б\" и \"В\""]);
}

#[test]
fn every_format_gives_the_same_records() {
    for file in ["list.xlsx", "list.xls", "list.ods", "list-cp1251.csv", "list-utf16.csv"] {
        let (sheets, is_csv) = (read(&sample(file)).expect(file), file.ends_with("csv"));
        let names: Vec<_> = sheets.iter().map(|sheet| sheet.name.as_str()).collect();
        assert_eq!(names, if is_csv { &[""][..] } else { &["Услуги", "Заметки"] }, "{file}");
        let table = sheets[0].tables_with(&COLUMNS, &["name"]).remove(0);
        assert_eq!(table.skipped, [(1, Skipped::Title), (7, Skipped::Total)], "{file}");
        let found: Vec<_> = table
            .records
            .iter()
            .map(|one| {
                (one.number, one.text("name"), values::kopecks(one.raw("fee")), values::date(one.raw("date")))
            })
            .collect();
        let day = |day| Some(jiff::civil::date(2026, 3, day));
        let expected = [
            (4, "Справка \"А & Б\"; копия, выписка".to_owned(), Some(120_050), day(1)),
            (5, "Приём заявления".to_owned(), Some(30_000), day(2)),
        ];
        assert_eq!(found, expected, "{file}");
        // CSV cannot store a merged cell.
        assert_eq!(table.records[1].raw("authority"), if is_csv { "" } else { "Архив" }, "{file}");
    }
}

#[test]
fn csv_is_read_with_any_delimiter_order_and_line_end() {
    let expected = [(2, "Архив".to_owned(), "Справка, копия".to_owned())];
    for text in [
        "Ведомство;Услуга\r\nАрхив;Справка, копия\r\n",
        "\u{feff}Услуга,Ведомство\n\"Справка, копия\",Архив",
        "sep=|\r\nВЕДОМСТВО|Наименование услуги\r\nАрхив|Справка, копия\r\n",
        "\tНаименование органа\tНаименование\r\tАрхив\t Справка,\u{a0}копия \r",
    ] {
        assert_eq!(records(text.as_bytes()), expected, "{text}");
    }
    let rare = encoding_rs::WINDOWS_1251.encode("Ведомство;Услуга\nАрхив;Спра\u{ad}вка, копия").0;
    assert_eq!(records(&rare), expected);
}

#[test]
fn a_single_column_keeps_its_commas_and_row_numbers() {
    let text =
        "Услуги города\n\nНаименование\n\"Две\nстроки\"\n\nСправка, копия\nВыписка, дубликат\nВсего: 3\n";
    let found: Vec<_> = records(text.as_bytes()).into_iter().map(|(row, _, name)| (row, name)).collect();
    assert_eq!(
        found,
        [(4, "Две строки".into()), (6, "Справка, копия".into()), (7, "Выписка, дубликат".into())]
    );
}

#[test]
fn repeated_headers_unknown_columns_and_stray_values_are_reported() {
    let sheets = read("Услуга;Цвет\n1;2\nСправка;синий;лишнее\nУслуга;Цвет\n".as_bytes()).unwrap();
    let table = sheets[0].tables_with(&COLUMNS, &["name"]).remove(0);
    assert_eq!(table.skipped, [(2, Skipped::Header), (4, Skipped::Header)]);
    assert_eq!(
        (table.unknown().collect(), &table.records[0].stray),
        (vec!["Цвет", "[C]"], &vec![(2, "лишнее")])
    );
    assert!(sheets[0].tables_with(&COLUMNS, &["fee"]).is_empty());
}

#[test]
fn other_files_are_refused_with_their_cause() {
    for file in ["locked.xlsx", "locked.xls", "locked.ods"] {
        assert_eq!(read(&sample(file)), Err(Error::Encrypted), "{file}");
    }
    assert_eq!(
        read(&zip(&[("[Content_Types].xml", b""), ("word/document.xml", b"")])),
        Err(Error::NotATable("DOCX"))
    );
    assert_eq!(read(b"%PDF-1.7"), Err(Error::NotATable("PDF")));
    assert_eq!(read(b"<html><table>"), Err(Error::NotATable("HTML / XML")));
    assert_eq!(read(b"name\nJos\xe9 M\xfcller"), Err(Error::Encoding));
    for mark in ["", "\u{feff}"] {
        assert_eq!(read(format!("{mark}код;имя\n1;Анна\n2;Ве\0ра\n").as_bytes()), Err(Error::Nul(3)));
    }
    assert_eq!(read(b"a;b\n1;\"2\n3;4\n"), Err(Error::UnclosedQuote(2)));
    assert_eq!((read(b""), read(b";;\n\n")), (Err(Error::Empty), Err(Error::Empty)));
    for file in ["list.xlsx", "list.xls", "list.ods"] {
        let bytes = sample(file);
        assert!(matches!(read(&bytes[..bytes.len() / 3]), Err(Error::Damaged(_))), "{file}");
    }
    assert!(
        Error::Encrypted.russian().contains("паролем") && Error::Encrypted.to_string().contains("password")
    );
}

#[test]
fn limits_apply_before_memory_is_spent() {
    assert_eq!(read(&vec![b'a'; BYTES_MAX + 1]), Err(Error::TooLarge));
    assert_eq!(read(&zip(&[("a", &vec![0; UNPACKED_MAX + 1])])), Err(Error::UnpackedTooLarge));

    let mut book = rust_xlsxwriter::Workbook::new();
    book.add_worksheet().write(0, 0, "a").unwrap().write(1_048_575, 16_383, "b").unwrap();
    assert_eq!(
        read(&book.save_to_buffer().unwrap()),
        Err(Error::CellOutOfRange("XFD1048576".to_owned(), 100_000))
    );

    let row = |rows: u32, columns: u32, text: &str| {
        format!(
            "<table:table-row table:number-rows-repeated=\"{rows}\"><table:table-cell \
             table:number-columns-repeated=\"{columns}\"><text:p>{text}</text:p></table:table-cell></table:table-row>"
        )
    };
    let padded = read(&ods(&(row(2, 2, "a") + &row(1_048_574, 16_384, "")))).unwrap();
    assert_eq!(padded[0].rows.iter().map(|row| row.cells.concat()).collect::<Vec<_>>(), ["aa", "aa"]);
    assert_eq!(read(&ods(&row(1, 16_384, "a"))), Err(Error::CellOutOfRange("GS1".to_owned(), 100_000)));
    assert_eq!(read(&ods(&row(1_048_576, 200, "a"))), Err(Error::TooManyCells));
}

#[test]
fn a_cell_keeps_what_it_displays_beside_its_value() {
    let format = |code: &str| rust_xlsxwriter::Format::new().set_num_format(code);
    let mut book = rust_xlsxwriter::Workbook::new();
    let sheet = book.add_worksheet();
    let cells =
        [(123.0, "\"№ \"000000"), (0.5, "0%"), (46_082.0, "dd/mm/yy"), (46_082.0, "d-mmm"), (1e19, "0")];
    for (column, (number, code)) in (0..).zip(cells) {
        sheet.write_number_with_format(0, column, number, &format(code)).unwrap();
    }
    let sheets = read(&book.save_to_buffer().unwrap()).unwrap();
    let row = &sheets[0].rows[0];
    assert_eq!(row.cells[..3], ["123", "0.5", "2026-03-01"]);
    let shown = [0, 1, 2, 3, 4, 5].map(|position| row.shown(position));
    assert_eq!(shown, [Some("№ 000123"), Some("50%"), Some("01.03.2026"), None, None, Some("")]);

    let cell = "<table:table-cell office:value-type=\"float\" office:value=\"123\"><text:p>000123</text:p>";
    let sheets =
        read(&ods(&format!("<table:table-row>{cell}</table:table-cell></table:table-row>"))).unwrap();
    assert_eq!((sheets[0].rows[0].cells[0].as_str(), sheets[0].rows[0].shown(0)), ("123", Some("000123")));
}

#[test]
fn a_formula_needs_its_result() {
    let xlsx = |formula: rust_xlsxwriter::Formula| {
        let mut book = rust_xlsxwriter::Workbook::new();
        book.add_worksheet().write(0, 0, 100).unwrap().write(0, 1, formula).unwrap();
        read(&book.save_to_buffer().unwrap())
    };
    let (formula, uncalculated) =
        (rust_xlsxwriter::Formula::new("=A1*2"), Err(Error::Uncalculated("B1".to_owned())));
    assert_eq!(xlsx(formula.clone()), uncalculated);
    assert_eq!(xlsx(formula.set_result("200")).unwrap()[0].rows[0].cells, ["100", "200"]);
    let row = "<table:table-row><table:table-cell/><table:table-cell table:formula=\"of:=[.A1]*2\"/></table:table-row>";
    assert_eq!(read(&ods(row)), uncalculated);
}

#[test]
fn a_name_that_begins_like_a_total_is_a_record() {
    for (row, is_total) in [
        ("Итого;;5", true),
        ("Всего услуг;;5", true),
        ("Итого по ООО «Образец»;31.12.2026;5 руб.", true),
        ("Всего понемногу (ООО);;5", false),
        ("Всего понемногу;01.03.2026;5", false),
        ("Итог аттестации;;бесплатно", false),
    ] {
        let sheets = read(format!("Услуга;Дата;Пошлина\n{row}").as_bytes()).unwrap();
        assert_eq!(
            sheets[0].tables_with(&COLUMNS, &["name"]).remove(0).records.is_empty(),
            is_total,
            "{row}"
        );
    }
}

#[test]
fn hidden_rows_columns_and_sheets_are_known_in_every_format() {
    for file in ["hidden.xlsx", "hidden.xls", "hidden.ods"] {
        let sheets = read(&sample(file)).expect(file);
        assert_eq!(Vec::from_iter(sheets.iter().map(|sheet| sheet.is_hidden)), [false, true], "{file}");
        assert_eq!(
            Vec::from_iter(sheets[0].rows.iter().map(|row| row.is_hidden)),
            [false, true, false],
            "{file}"
        );
        assert_eq!(sheets[0].hidden_columns, [1].into(), "{file}");
        assert_eq!([0, 2].map(|at| sheets[0].rows[2].shown(at)), [Some("000223"), Some("0301")], "{file}");
    }
}
