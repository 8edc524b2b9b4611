//! Reads a plan as people lay it out in a spreadsheet: with a title and totals, with offices and services given by
//! name, and with either one row or one column for each month.

use super::{CASES_MAX, Line, Plan, line_error};
use crate::error::invalid_file;
use jiff::civil::Date;
use okno_application::typed::{decimal, month};
use okno_domain::{catalogue::Catalogue, directory::Directory, entity::Refusal, typed};
use okno_tables::{
    Column, Row, Sheet, is_total,
    values::{clean, fold, without_time},
};
use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Key {
    Month,
    Office,
    Service,
    Cases,
}

const COLUMNS: [Column<Key>; 4] = [
    Column {
        key: Key::Month,
        headers: &["месяц", "период", "дата", "month", "period", "date"],
        about: "план",
    },
    Column {
        key: Key::Office,
        headers: &[
            "офис",
            "мфц",
            "филиал",
            "отдел*",
            "код офиса",
            "наименование офиса",
            "наименование мфц",
            "office",
        ],
        about: "офис мфц филиал отдел подразделен наименовани названи",
    },
    Column {
        key: Key::Service,
        headers: &[
            "услуга",
            "код услуги",
            "наименование услуг*",
            "название услуг*",
            "вид* услуг*",
            "service",
        ],
        about: "услуг мфц",
    },
    Column {
        key: Key::Cases,
        headers: &["план*", "количество", "кол во", "число", "дел", "plan", "cases"],
        about: "дел дела услуг документ заявител мфц офис результат выда запрос",
    },
];
/// The order of the columns in a table without a header.
const PLAIN: [(Key, usize); 4] = [(Key::Month, 0), (Key::Office, 1), (Key::Service, 2), (Key::Cases, 3)];

/// The beginnings of the words that head a column of numbers which are no part of the plan.
const UNPLANNED: [&str; 12] = [
    "код",
    "номер",
    "факт",
    "примеч",
    "коммент",
    "телефон",
    "code",
    "actual",
    "note",
    "comment",
    "итог",
    "всего",
];
/// The beginnings of the words that head a sum of several months.
const PERIODS: [&str; 6] = ["год", "кварт", "полугод", "year", "quarter", "half"];
/// The number of similar names that an error suggests.
const SUGGESTIONS_MAX: usize = 3;

/// The codes and names of offices or of services.
type Known<'a> = Vec<(&'a str, &'a str)>;

/// Reads and checks a plan that a user sent as CSV. Returns its year and the text to store.
pub fn import(text: &str, catalogue: &Catalogue, directory: &Directory) -> Result<(i16, String), Refusal> {
    expect_day_first(text)?;
    if let Some(plan) = Plan::parse(text).ok().filter(|plan| plan.check(catalogue, directory).is_ok()) {
        return Ok((plan.year, text.to_owned()));
    }
    let offices = directory.offices().map(|office| (office.code.as_str(), office.name.as_str())).collect();
    let services =
        catalogue.services().map(|service| (service.code.as_str(), service.name.ru.as_str())).collect();
    let plan = read(text, &offices, &services)?;
    Ok((plan.year, stored_form(&plan)))
}

/// Refuses `11/1/2026`, as an American spreadsheet writes November. It would be read as a day of January.
fn expect_day_first(text: &str) -> Result<(), Refusal> {
    let is_month_first = |word: &&str| match word.split('/').collect::<Vec<_>>()[..] {
        [month, "1" | "01", year] => {
            year.len() == 4 && month.parse::<u8>().is_ok_and(|month| (2..=12).contains(&month))
        }
        _ => false,
    };
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(date) =
            line.split(|letter: char| !letter.is_ascii_digit() && letter != '/').find(is_month_first)
        {
            let russian = format!("в дате «{date}» неясно, где месяц: пишите месяц как 2026-11");
            let english = format!("the month of «{date}» is ambiguous: write a month as 2026-11");
            return Err(line_error(number, &russian, &english));
        }
    }
    Ok(())
}

fn stored_form(plan: &Plan) -> String {
    let line = |Line { month, office, service, cases, .. }: &Line| {
        format!("{}-{:02};{office};{service};{cases}\n", month.year(), month.month())
    };
    plan.lines.iter().map(line).collect()
}

fn read(text: &str, offices: &Known<'_>, services: &Known<'_>) -> Result<Plan, Refusal> {
    let sheets = okno_tables::read(text.as_bytes());
    let sheet = sheets.map_err(|error| invalid_file("file", &error.russian(), &error.to_string()))?.remove(0);
    let (layouts, mut lines) = (Layout::of(&sheet), Vec::new());
    layouts.iter().try_for_each(|layout| layout.expect_nothing_unused(services))?;
    for (layout, row) in layouts.iter().flat_map(|layout| layout.rows.iter().map(move |row| (layout, row))) {
        let number = row.number as usize;
        let cell = |position: usize| row.cells.get(position).map_or("", String::as_str);
        let position = |key: Key| layout.columns.iter().find(|(one, _)| *one == key).map(|(_, at)| *at);
        let value = |key: Key| position(key).map_or("", cell);
        if [Key::Month, Key::Office, Key::Service].into_iter().any(|key| is_total(value(key))) {
            continue;
        }
        let amounts: Vec<(Date, &str)> = if !layout.months.is_empty() {
            let amounts = layout.months.iter().map(|(month, position)| (*month, cell(*position)));
            amounts.filter(|(_, text)| !matches!(*text, "" | "-" | "–" | "—")).collect()
        } else if position(Key::Month).is_none() || position(Key::Cases).is_none() || !layout.fits(row) {
            let russian =
                "нужны четыре столбца: месяц, офис, услуга (можно пусто), план — или по столбцу на месяц";
            let english =
                "expected four columns: month, office, service (may be empty), plan; or one for each month";
            return Err(line_error(number, russian, english));
        } else {
            let text = value(Key::Month);
            let month = month(without_time(text), layout.year).ok_or_else(|| {
                let russian = format!("нужен месяц с годом, например 2026-01 или янв.26, а стоит «{text}»");
                line_error(
                    number,
                    &russian,
                    &format!("expected a month such as 2026-01 or Jan-26, found «{text}»"),
                )
            })?;
            vec![(month, value(Key::Cases))]
        };
        if amounts.is_empty() {
            continue;
        }
        let office = resolve(number, value(Key::Office), offices, ("офиса", "office"))?;
        let service = match value(Key::Service) {
            "" | "-" | "–" | "—" => "",
            text if ["все", "все услуги", "all"].map(fold).contains(&fold(text)) => "",
            text => resolve(number, text, services, ("услуги", "service"))?,
        };
        for (month, text) in amounts {
            let cases = cases(number, text)?;
            lines.push(Line { number, month, office: office.to_owned(), service: service.to_owned(), cases });
        }
    }
    Plan::of(lines)
}

/// Where a sheet has the plan's values.
struct Layout<'a> {
    columns: Vec<(Key, usize)>,
    /// The columns that each hold the plan of one month.
    months: Vec<(Date, usize)>,
    /// The year that the title names.
    year: Option<i16>,
    header: Option<&'a Row>,
    rows: Vec<&'a Row>,
}

impl<'a> Layout<'a> {
    fn of(sheet: &'a Sheet) -> Vec<Self> {
        // A record whose office is called «МФЦ …» looks like a header too, but it has a number of cases.
        let is_header =
            |row: &Row| !row.cells.iter().any(|cell| decimal(cell).is_some() && month(cell, None).is_none());
        let tables = sheet.tables_with(&COLUMNS, &[Key::Office]);
        if tables.first().is_none_or(|table| !is_header(table.header)) {
            let is_title =
                |row: &&Row| row.cells.iter().filter(|cell| !cell.is_empty()).count() == 1 || !has_digit(row);
            let rows: Vec<&Row> = sheet.rows.iter().skip_while(is_title).collect();
            let year = title_year(sheet, rows.first().map_or(0, |row| row.number));
            return vec![Self { columns: PLAIN.to_vec(), months: Vec::new(), year, header: None, rows }];
        }
        let layout = |table: okno_tables::Table<'a, Key>| {
            let year = title_year(sheet, table.header.number);
            let months = table
                .header
                .filled()
                .filter_map(|(position, text)| Some((month(text, year)?, position)))
                .collect();
            let rows = table.records.iter().map(|record| record.row).collect();
            Self { columns: table.columns, months, year, header: Some(table.header), rows }
        };
        tables.into_iter().map(layout).collect()
    }

    fn fits(&self, row: &Row) -> bool {
        self.header.is_some() || row.cells.len() == PLAIN.len()
    }

    /// Refuses a column that would be left out although it seems to hold a month's plan or the services.
    fn expect_nothing_unused(&self, services: &Known<'_>) -> Result<(), Refusal> {
        let Some(header) = self.header else { return Ok(()) };
        let has = |key: Key| self.columns.iter().any(|(one, _)| *one == key);
        let is_wide = !self.months.is_empty();
        if !(is_wide || (has(Key::Month) && has(Key::Cases))) {
            return Ok(());
        }
        let is_used = |position: usize| {
            let is_read = |key: Key| !is_wide || matches!(key, Key::Office | Key::Service);
            self.months.iter().any(|(_, at)| *at == position)
                || self.columns.iter().any(|(key, at)| *at == position && is_read(*key))
        };
        let names: BTreeSet<String> =
            services.iter().flat_map(|(code, name)| [fold(code), fold(name)]).collect();
        let width = self.rows.iter().map(|row| row.cells.len()).max().unwrap_or_default();
        for position in (0..width).filter(|position| !is_used(*position)) {
            let title = clean(header.cells.get(position).map_or("", String::as_str));
            let values = || self.rows.iter().filter_map(|row| row.cells.get(position));
            let is_first = (0..position).all(|earlier| !is_used(earlier));
            let has_plan =
                values().any(|text| decimal(text).is_some()) && !is_unplanned(&title, is_first, is_wide);
            let has_services =
                !has(Key::Service) && values().any(|text| !text.is_empty() && names.contains(&fold(text)));
            if has_plan || has_services {
                let (number, what) = (header.number as usize, position + 1);
                let named =
                    |none: &str| if title.is_empty() { none.to_owned() } else { format!("«{title}»") };
                let (title_ru, title_en) = (named("без заголовка"), named("without a header"));
                let russian = format!(
                    "столбец {what} {title_ru} не распознан: назовите его месяцем («Декабрь», 2026-12), «План» или \
                     «Услуга» либо удалите. Заголовок должен занимать одну строку"
                );
                let english = format!(
                    "column {what} {title_en} is not recognised: name it as a month (December, 2026-12), «Plan» or \
                     «Service», or delete it. The header must be one row"
                );
                return Err(line_error(number, &russian, &english));
            }
        }
        Ok(())
    }
}

/// Returns true if the header says that a column's numbers are row numbers, codes, sums or actual figures. `is_first`
/// is true left of the plan's columns, and `is_wide` if each month has a column.
fn is_unplanned(title: &str, is_first: bool, is_wide: bool) -> bool {
    let title = title.to_lowercase();
    let words = || title.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let has = |stems: &[&str]| words().any(|word| stems.iter().any(|stem| word.starts_with(*stem)));
    let names_month =
        words().any(|word| word.starts_with(char::is_alphabetic) && month(word, Some(2_000)).is_some());
    let is_year = |word: &str| word.len() == 4 && word.starts_with("20");
    let is_sum =
        has(&PERIODS) || words().any(|word| word == "кв") || (!title.is_empty() && words().all(is_year));
    is_total(&title)
        || has(&UNPLANNED)
        || title.starts_with(['№', '#'])
        || (is_first && words().all(|word| ["n", "no", "п", "пп", "id"].contains(&word)))
        || (!names_month && is_sum && (is_wide || !has(&["план", "plan"])))
}

fn has_digit(row: &Row) -> bool {
    row.cells.iter().any(|cell| cell.contains(|letter: char| letter.is_ascii_digit()))
}

/// Returns the year that the rows above row `below` name, unless they name several.
fn title_year(sheet: &Sheet, below: u32) -> Option<i16> {
    let cells = sheet.rows.iter().take_while(|row| row.number < below).flat_map(|row| &row.cells);
    let numbers = cells.flat_map(|cell| cell.split(|letter: char| !letter.is_ascii_digit()));
    let mut years =
        numbers.filter_map(|number| number.parse().ok()).filter(|year| (2_000..2_100).contains(year));
    let first = years.next()?;
    years.all(|year| year == first).then_some(first)
}

/// Returns the code that `text` names by a code or by a name.
fn resolve<'a>(
    number: usize,
    text: &str,
    known: &Known<'a>,
    (of_ru, what_en): (&str, &str),
) -> Result<&'a str, Refusal> {
    if let Some(code) = typed::resolve(text, known.iter().map(|(code, _)| *code)) {
        return Ok(code);
    }
    let name = fold(text);
    match known.iter().filter(|(_, one)| fold(one) == name).collect::<Vec<_>>()[..] {
        [(code, _)] => Ok(code),
        [] => {
            let similar = known.iter().filter(|(_, one)| !name.is_empty() && fold(one).contains(&name));
            let similar: Vec<_> =
                similar.take(SUGGESTIONS_MAX).map(|(code, one)| format!("{code} («{one}»)")).collect();
            let hint = |words: &str| {
                if similar.is_empty() { String::new() } else { format!("; {words}: {}", similar.join(", ")) }
            };
            Err(line_error(
                number,
                &format!("нет {of_ru} с кодом или полным названием «{text}»{}", hint("похожие")),
                &format!("no {what_en} has the code or the full name «{text}»{}", hint("similar")),
            ))
        }
        _ => Err(line_error(
            number,
            &format!("название «{text}» повторяется: укажите код {of_ru}"),
            &format!("the name «{text}» is not unique: give the {what_en}'s code"),
        )),
    }
}

fn cases(number: usize, text: &str) -> Result<u32, Refusal> {
    // `1,000` may be one or a thousand.
    let is_ambiguous = text.matches(['.', ',']).count() == 1
        && text.rsplit(['.', ',']).next().is_some_and(|end| end.len() == 3);
    let cases = decimal(text)
        .and_then(|cases| cases.parse().ok())
        .filter(|cases| *cases <= CASES_MAX && !is_ambiguous);
    cases.ok_or_else(|| {
        line_error(
            number,
            &format!("план — целое число дел до {CASES_MAX}, например 1200 или 1 200, а стоит «{text}»"),
            &format!(
                "the plan is a whole number of cases up to {CASES_MAX}, such as 1200 or 1 200, found «{text}»"
            ),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(text: &str) -> Result<String, String> {
        let offices = vec![("tikhaya", "МФЦ на Тихой"), ("c2", "Двойник"), ("c3", "Двойник")];
        let plan =
            read(text, &offices, &vec![("fns.inn", "Выдача ИНН")]).map_err(|refusal| refusal.text_en)?;
        let stored = stored_form(&plan);
        assert_eq!(Plan::parse(&stored).map(|plan| stored_form(&plan)), Ok(stored.clone()));
        Ok(stored)
    }

    #[test]
    fn every_layout_gives_the_same_plan() {
        for text in [
            "Месяц;Офис;Услуга;План\r\nянв.26;tikhaya;;1\u{a0}200\r\n",
            "\u{feff}План на 2026 год;;;\nМесяц;Офис;Услуга;План\n2026-01;tikhaya;;1200\nИтого;;;1200\n",
            "План на 2026 год\n\n№;Наименование МФЦ;План, дел;Месяц;Примечание\n1;мфц на тихой;1 200,00;Январь;да",
            "\"2026-01\";\"tikhaya\";\"\";\"1200\"",
            "План 2026\n01.01.26;МФЦ на Тихой;все услуги;1200\nянв.26;Итого;;1200",
            "Office,Month,Plan\nTIKHAYA,Jan-26,\"1,200.00\"",
            "План на 2026 г.\nОфис;Январь;Февраль;Итого\ntikhaya;1200;–;1200\nВсего;1200;;1200",
            "План на 2026 год\n№ п/п;Офис;Январь;I квартал;План на год;Факт 2025\n1;tikhaya;1200;1200;1200;7",
            "Месяц;Офис;План;Год\n2026-01-15T10:30:00;tikhaya;1200;2026",
            "Офис;Услуга;2026-01-01;2026-02-01\ntikhaya;;1200;\nc2;;;",
        ] {
            assert_eq!(stored(text).as_deref(), Ok("2026-01;tikhaya;;1200\n"), "{text}");
        }
        assert_eq!(
            stored("Офис;Услуга;янв.26;фев.26\nc2;Выдача ИНН;1;0").as_deref(),
            Ok("2026-01;c2;fns.inn;1\n2026-02;c2;fns.inn;0\n")
        );
    }

    #[test]
    fn errors_name_the_line_and_the_cause() {
        for (rows, error) in [
            ("янв.26;tikhaya;;1,000", "line 3: the plan is a whole number"),
            ("янв.26;tikhaya;;12,5", "found «12,5»"),
            ("январь;tikhaya;;1", "expected a month such as 2026-01 or Jan-26, found «январь»"),
            ("янв.26;Лесной;;1", "no office has the code or the full name «Лесной»"),
            ("янв.26;Двойник;;1", "not unique"),
            ("янв.26;c2;Паспорт;1", "no service has the code or the full name «Паспорт»"),
            ("янв.26;c2;ИНН;1", "«ИНН»; similar: fns.inn («Выдача ИНН»)"),
            ("янв.26;c2;;1\n01.2026;c2;;2", "line 4: an earlier line"),
            ("дек.26;c2;;1\nянв.27;c2;;2", "line 4: one file holds one year"),
        ] {
            let found = stored(&format!("\nМесяц;Офис;Услуга;План\n{rows}")).unwrap_err();
            assert!(found.contains(error), "{rows}: {found}");
        }
        assert!(stored("2026-01;c2;5").unwrap_err().contains("four columns"));
        let american = expect_day_first("1/1/2026,c2,,5\n01/11/2026,c2,,5\n12/1/2026,c2,,5").unwrap_err();
        assert!(american.text_en.contains("line 3: the month of «12/1/2026»"), "{}", american.text_en);
    }

    #[test]
    fn no_column_of_the_plan_is_left_out() {
        for (table, column) in [
            ("Офис;Ноябрь;Декабрь (прогноз);Итого\nc2;1;2;3", "column 3 «Декабрь (прогноз)»"),
            ("Офис;Октябрь;Нйоябрь\nc2;1;2", "column 3 «Нйоябрь»"),
            ("Офис;Ноябрь;План на декабрь 2026 года\nc2;1;2", "column 3 «План на"),
            ("Офис;Ноябрь;\n;Факт;План\nc2;1;2", "column 3 without a header"),
            ("Месяц;Офис;План;План уточнённый\nдек.26;c2;1;2", "column 4 «План уточнённый»"),
            ("Месяц;Офис;Направление;План\nдек.26;c2;fns.inn;1", "column 3 «Направление»"),
        ] {
            let found = stored(&format!("План на 2026 год\n{table}")).unwrap_err();
            assert!(found.contains(&format!("line 2: {column}")), "{table}: {found}");
        }
        let named = stored("Месяц;Офис;Вид услуги;План\nдек.26;c2;fns.inn;1");
        assert_eq!(named.as_deref(), Ok("2026-12;c2;fns.inn;1\n"));
    }
}
