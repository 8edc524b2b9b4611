//! `oknoctl register import`: adds the rows of a spreadsheet to a register. Every row is checked before the first
//! is added. Rows that the register already has are skipped, so an interrupted import can be repeated.

use crate::cli::{
    Failure, Session,
    output::{self, Format},
    spreadsheet::{self, file_error},
};
use clap::Args;
use okno_application::{
    limits::VALUE_MAX,
    typed::{decimal, line, short_date},
};
use okno_client::{
    pager::Pager,
    v1::{self, ColumnKind},
};
use okno_import::{IGNORED, Mapping};
use okno_tables::{
    Certainty, Sheet, Skipped,
    values::{DecimalMarks, clean, fold, is_ambiguous_date, without_time},
};
use std::{collections::BTreeMap, path::PathBuf};

/// The number of errors that are listed.
const ERRORS_MAX: usize = 20;

type Values = BTreeMap<String, String>;

#[derive(Debug, Args)]
pub struct ImportArgs {
    register: String,
    /// A table whose header has the names or codes of the register's columns
    file: PathBuf,
    /// Sheet that holds the entries, if the workbook has several
    #[arg(long)]
    sheet: Option<String>,
    /// Office whose officers maintain the entries; required for officers
    #[arg(long, default_value = "")]
    office: String,
    /// Check the file and count the new entries without adding them
    #[arg(long)]
    dry_run: bool,
    /// A TOML file that maps the headers to the names of the columns, or ignores them
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
}

/// The content of a checked sheet.
#[derive(Debug, PartialEq, Eq)]
struct Rows {
    /// The values of each row, with the row's number.
    entries: Vec<(u32, Values)>,
    /// Descriptions of the columns and rows that are not imported.
    ignored: Vec<String>,
}

/// Returns the names and codes of the register's columns and the mapping's headers, each with its column's position.
fn headers<'a>(
    register: &'a v1::Register,
    mapping: &'a Mapping,
) -> Result<Vec<(&'a str, Option<usize>)>, String> {
    let columns = register.columns.iter().enumerate();
    let mut all: Vec<_> = columns
        .flat_map(|(at, column)| [(column.name.as_str(), Some(at)), (column.code.as_str(), Some(at))])
        .collect();
    for (header, target) in &mapping.columns {
        let known = all.iter().find(|(name, _)| fold(name) == fold(target)).map(|(_, at)| *at);
        let ignored = (target == IGNORED).then_some(None);
        all.push((
            header,
            ignored
                .or(known)
                .ok_or_else(|| format!("the mapping names «{target}», which the register lacks"))?,
        ));
    }
    if mapping.values.is_empty() {
        Ok(all)
    } else {
        Err("a register's mapping can have only [columns]".to_owned())
    }
}

/// Returns the form in which a value is sent and compared, or what the column expects.
fn normalise(kind: ColumnKind, text: &str) -> Result<String, String> {
    match kind {
        ColumnKind::Date if is_ambiguous_date(text) => {
            Err("a date whose day and month cannot be confused, such as 03.04.2026".into())
        }
        ColumnKind::Date => short_date(without_time(text))
            .map(|day| day.to_string())
            .ok_or("a date such as 21.11.2026".into()),
        ColumnKind::Number => decimal(text).ok_or("a number such as 1 234,5".into()),
        _ if text.chars().count() > VALUE_MAX => Err(format!("at most {VALUE_MAX} characters")),
        _ => Ok(text.to_owned()),
    }
}

/// Returns a key that is equal for entries with the same content.
fn identity(register: &v1::Register, values: &Values) -> Vec<String> {
    let value = |column: &v1::RegisterColumn| {
        let text = line(values.get(&column.code).map_or("", String::as_str));
        normalise(column.kind(), &text).unwrap_or(text)
    };
    register.columns.iter().map(value).collect()
}

fn read(register: &v1::Register, sheet: &Sheet, headers: &[(&str, Option<usize>)]) -> Result<Rows, String> {
    let tables = sheet.named_tables(headers);
    let Some(first) = tables.first() else {
        let names: Vec<&str> = register.columns.iter().map(|column| column.name.as_str()).collect();
        return Err(format!("no row has the names of the register's columns: {}", names.join("; ")));
    };
    let rivals =
        tables.iter().flat_map(|table| &table.headings).filter(|one| one.certainty == Certainty::Contested);
    let headless = first.skipped.iter().filter(|(_, kind)| *kind == Skipped::Headless);
    let mut errors: Vec<_> = rivals
        .map(|one| {
            format!("«{}» shares its column with another header: ignore one with --mapping", one.title)
        })
        .collect();
    errors.extend(headless.map(|(row, _)| format!("row {row} is above the header")));
    let mut entries = Vec::new();
    let records = || tables.iter().flat_map(|table| &table.records);
    let marks = Vec::from_iter(
        (0..register.columns.len()).map(|at| DecimalMarks::of(records().map(|record| record.raw(at)))),
    );
    for (table, record) in
        tables.iter().flat_map(|table| table.records.iter().map(move |record| (table, record)))
    {
        let (mut values, row) = (Values::new(), record.number);
        for (at, column) in register.columns.iter().enumerate() {
            let (text, name) = (record.text(at), &column.name);
            if text.is_empty()
                || (column.kind() != ColumnKind::Text && matches!(text.as_str(), "-" | "–" | "—"))
            {
                errors.extend(column.required.then(|| format!("row {row}: «{name}» is required")));
                continue;
            }
            let position = table.columns.iter().find(|(key, _)| *key == at);
            let text = match (column.kind(), position.and_then(|(_, position)| record.row.shown(*position))) {
                (ColumnKind::Date, _) => text,
                // A cell of 50% may mean 50 as well as 0.5.
                (ColumnKind::Number, shown) => shown.filter(|shown| shown.ends_with('%')).map_or(text, clean),
                (_, Some(shown)) => clean(shown),
                (_, None) => {
                    errors.push(format!(
                        "row {row}: «{name}»: the cell holds {text} as a number or a date, and may display something \
                         else: retype it as text, or save the table as CSV"
                    ));
                    continue;
                }
            };
            match normalise(column.kind(), &text) {
                Ok(_) if column.kind() == ColumnKind::Number && marks[at].is_ambiguous(&text) => errors.push(format!("row {row}: «{name}»: «{text}» may be thousands or a fraction: write the whole column as 12 000 or 12,5")),
Ok(value) => drop(values.insert(column.code.clone(), value)),
                Err(expected) => {
                    errors.push(format!("row {row}: «{name}»: expected {expected}, found «{text:.40}»"))
                }
            }
        }
        if let Some((_, text)) = record.stray.first() {
            errors.push(format!("row {row}: «{text:.40}» is in a column without a header"));
        }
        if !values.is_empty() {
            entries.push((row, values));
        }
    }
    if !errors.is_empty() {
        let count = errors.len();
        errors.truncate(ERRORS_MAX);
        return Err(format!("nothing was added; errors: {count}\n{}", errors.join("\n")));
    }
    let columns = tables
        .iter()
        .flat_map(|table| table.unknown())
        .map(|name| format!("column «{name}» is not in the register"));
    let skipped =
        tables.iter().flat_map(|table| &table.skipped).filter(|(row, _)| *row > first.header.number).map(
            |(number, kind)| {
                let row =
                    sheet.rows.binary_search_by_key(number, |row| row.number).ok().map(|at| &sheet.rows[at]);
                let text = row.map(|row| clean(&row.cells.join(" "))).unwrap_or_default();
                format!(
                    "row {number} is {}: «{text:.40}»",
                    if *kind == Skipped::Total {
                        if okno_tables::is_total(&text) { "a total" } else { "a total or a footer" }
                    } else {
                        "a heading"
                    }
                )
            },
        );
    Ok(Rows { entries, ignored: columns.chain(skipped).collect() })
}

pub async fn run(session: &Session, args: ImportArgs) -> Result<(), Failure> {
    // Each entry is a request of its own.
    let session = &session.preliminary();
    let request = v1::ListRegisterEntriesRequest {
        read: session.read(),
        register: args.register,
        page_size: 200,
        ..Default::default()
    };
    let mut pages = Pager::new(request);
    let mut page = pages.next(|request| session.call(request)).await?.unwrap_or_default();
    let register = page.register.take().unwrap_or_default();
    let mapping = super::mapping::read(args.mapping.as_deref())?;
    let headers = headers(&register, &mapping).map_err(Failure::Usage)?;
    let has_header = |sheet: &Sheet| !sheet.named_tables(&headers).is_empty();
    let sheet = spreadsheet::read(&args.file, args.sheet.as_deref(), has_header)?;
    let Rows { mut entries, ignored } =
        read(&register, &sheet, &headers).map_err(|cause| file_error(&args.file, cause))?;

    if sheet.is_hidden || !sheet.hidden_columns.is_empty() || sheet.rows.iter().any(|row| row.is_hidden) {
        eprintln!("oknoctl: warning: the sheet has hidden rows or columns, or is hidden; all of it is read");
    }
    let mut existing = BTreeMap::<Vec<String>, usize>::new();
    page.entries.extend(pages.all(|request| session.call(request)).await?);
    for entry in &page.entries {
        *existing.entry(identity(&register, &entry.values)).or_default() += 1;
    }
    let rows = entries.len();
    entries.retain(|(_, values)| match existing.get_mut(&identity(&register, values)) {
        Some(count @ 1..) => {
            *count -= 1;
            false
        }
        _ => true,
    });
    let new = entries.len();
    if new > 0 && register.closed {
        return Err(Failure::Broken("oknoctl: the register is closed, and takes no entries".to_owned()));
    }
    for (row, values) in
        entries.iter().take(ERRORS_MAX).filter(|_| args.dry_run && session.format != Format::Json)
    {
        output::line(&format!("row {row}: {}", identity(&register, values).join(" | ")));
    }
    for (done, (row, values)) in entries.into_iter().enumerate().filter(|_| !args.dry_run) {
        let (meta, register, office) = (session.meta(), register.code.clone(), args.office.clone());
        session.call(v1::AddRegisterEntryRequest { meta, register, office, values }).await.inspect_err(|_| {
            eprintln!("oknoctl: stopped at row {row} after {done} of {new} entries; a repeated import adds the rest");
        })?;
    }
    let (present, dry_run) = (rows - new, args.dry_run);
    if session.format == Format::Json {
        let json =
            serde_json::json!({ "new": new, "present": present, "ignored": ignored, "dry_run": dry_run });
        output::line(&format!("{json:#}"));
    } else {
        ignored.iter().for_each(|what| output::line(&format!("ignored: {what}")));
        let verb = if dry_run { "to add (nothing was changed)" } else { "added" };
        output::line(&format!("entries {verb}: {new}; already in the register: {present}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(register: &v1::Register, sheet: &Sheet) -> Result<Rows, String> {
        super::read(register, sheet, &headers(register, &Mapping::default())?)
    }

    fn register() -> v1::Register {
        let column = |code: &str, name: &str, kind: ColumnKind| v1::RegisterColumn {
            code: code.into(),
            name: name.into(),
            kind: kind.into(),
            required: code == "holder",
            ..Default::default()
        };
        let columns = vec![
            column("day", "Выдано", ColumnKind::Date),
            column("holder", "Кому", ColumnKind::Text),
            column("area", "Площадь, м²", ColumnKind::Number),
        ];
        v1::Register { columns, ..Default::default() }
    }

    fn rows(csv: &str) -> Result<Rows, String> {
        read(&register(), &okno_tables::read(csv.as_bytes()).unwrap()[0])
    }

    #[test]
    fn rows_are_read_as_spreadsheets_save_them() {
        let csv = "Реестр разрешений;;;\n№;кому;Площадь, м²;day\n1;ООО «Образец»;1\u{a0}254,20;21.11.26\nИтого;;1254,2;";
        let values = [("area", "1254.2"), ("day", "2026-11-21"), ("holder", "ООО «Образец»")];
        let values: Values = values.into_iter().map(|(code, text)| (code.into(), text.into())).collect();
        let ignored = vec![
            "column «№» is not in the register".to_owned(),
            "row 4 is a total: «Итого 1254,2»".to_owned(),
        ];
        assert_eq!(rows(csv), Ok(Rows { entries: vec![(3, values.clone())], ignored }));

        let mut typed_by_hand = values.clone();
        typed_by_hand.insert("area".into(), "1254.20".into());
        assert_eq!(identity(&register(), &typed_by_hand), identity(&register(), &values));
    }

    #[test]
    fn an_ambiguous_value_is_refused_and_a_footer_is_no_entry() {
        let csv = include_str!("../../../../../tests/inputs/t4-register.csv")
            .replace("Название", "Кому")
            .replace("Площадь", "area");
        let errors = rows(&csv).unwrap_err();
        assert!(
            ["errors: 2", "«3/4/2026»", "«12,000» may be"].iter().all(|words| errors.contains(words)),
            "{errors}"
        );
        let Rows { entries, ignored } =
            rows(&csv.replace("3/4/2026", "[NULL]").replace("12,000", "12.500")).unwrap();
        assert_eq!((entries.len(), &*entries[1].1["area"], entries[1].1.get("day")), (2, "12.5", None));
        assert!(ignored[0].contains("footer"), "{ignored:?}");
    }

    #[test]
    fn every_wrong_row_is_named() {
        let errors =
            rows("Выдано;Кому;Площадь, м²\n31.02.26;Образцов;1\n;;много\n;Пробов;1;лишнее").unwrap_err();
        for error in [
            "errors: 4",
            "row 2: «Выдано»: expected a date such as 21.11.2026, found «31.02.26»",
            "row 3: «Кому» is required",
            "row 3: «Площадь, м²»: expected a number",
            "row 4: «лишнее» is in a column without a header",
        ] {
            assert!(errors.contains(error), "{error} in {errors}");
        }
        assert!(rows("Имя;Число\nОбразцов;1").unwrap_err().contains("Выдано; Кому"));
    }

    #[test]
    fn text_is_taken_as_displayed_and_a_date_without_its_time() {
        let mut book = rust_xlsxwriter::Workbook::new();
        let cells = book.add_worksheet().write_row(0, 0, ["day", "holder", "area"]).unwrap();
        for (column, (number, code)) in
            (0..).zip([(46_024.437_5, "dd/mm/yy hh:mm"), (123.0, "000000"), (0.5, "0%")])
        {
            let format = rust_xlsxwriter::Format::new().set_num_format(code);
            cells.write_number_with_format(1, column, number, &format).unwrap();
        }
        let sheet = &okno_tables::read(&book.save_to_buffer().unwrap()).unwrap()[0];
        let mut register = register();
        assert!(
            read(&register, sheet).unwrap_err().contains("expected a number such as 1 234,5, found «50%»")
        );
        register.columns[2].kind = ColumnKind::Text.into();
        let values = &read(&register, sheet).unwrap().entries[0].1;
        assert_eq!(values.values().collect::<Vec<_>>(), ["50%", "2026-01-02", "000123"]);

        let typed = rows("Выдано;Кому\n02.01.26 10:30;Всего понемногу (ООО)").unwrap();
        assert_eq!(typed.entries[0].1.values().collect::<Vec<_>>(), ["2026-01-02", "Всего понемногу (ООО)"]);
    }
}
