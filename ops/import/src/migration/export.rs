//! Writes the cluster's data as the tables that an import reads. A template is an export without rows.

use super::{
    Known, Table, applicant, bookings, cases,
    cells::Written,
    columns::{Field, Kind},
    directory,
    known::PAGE_SIZE,
};
use crate::{Catalogue, Message, input::table_error};
use okno_application::typed::DOCUMENT_KINDS;
use okno_client::{CallError, pager::Pager};
use okno_proto::v1;
use okno_tables::write;

/// The name of the sheet that explains the columns.
pub(super) const HINTS: &str = "Подсказки";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileFormat {
    Xlsx,
    Csv,
}

#[derive(Debug)]
pub struct Export {
    table: Table,
    /// The header and the rows.
    rows: Vec<Vec<String>>,
    /// The number of cases that are left out because their personal data is blocked.
    pub blocked: u32,
    /// The number of cases that are left out because they are not accepted yet.
    pub drafts: u32,
    /// The number of cases that are left out because they are finished.
    pub finished: u32,
    /// The number of cases whose representative or further applicants are left out.
    pub more_parties: u32,
    /// The numbers of cases that have what the table cannot hold, such as `answers`.
    pub left_out: std::collections::BTreeMap<String, u32>,
}

fn written_fields(table: Table) -> impl Iterator<Item = &'static Field> {
    table.fields().iter().filter(|field| field.kind != Kind::Part)
}

/// Returns the values that a column with this title may have, if they are few.
pub fn choices(title: &str) -> Vec<String> {
    let field = Table::ALL.iter().flat_map(|table| table.fields()).find(|field| field.headers[0] == title);
    let listed = field.filter(|field| ["state", "role", "purpose", "applicant_kind"].contains(&field.name));
    listed.map_or_else(Vec::new, |field| hint(Table::Cases, field).split(", ").map(str::to_owned).collect())
}

fn hint(table: Table, field: &Field) -> String {
    let text = match field.name {
        "state" => return cases::STATES.labels(),
        "role" => return directory::ROLES.labels(),
        "purpose" => return bookings::PURPOSES.labels(),
        "applicant_kind" => return applicant::KINDS.labels(),
        "identity_kind" => return DOCUMENT_KINDS.map(|kind| kind.russian).join("; "),
        "code" if table == Table::Bookings => {
            "Шесть цифр, которые знает посетитель. Если пусто, код будет новым"
        }
        "code" | "id" => "Латинские буквы, цифры, точка, дефис",
        "office" | "service" | "authority" => "Название или код в Окне",
        "offices" => "Названия или коды через точку с запятой",
        "officer" => "Логин, ФИО или фамилия с инициалами",
        "region" => "42",
        "time_zone" => "МСК+4 или Asia/Novokuznetsk",
        "coordinates" => "55.7963, 49.1088",
        "time" => "09:30 по времени офиса",
        "state_since" => "День передачи, готовности или приостановления. Для приостановленных дел обязателен",
        "deadline" => {
            "Обещанный день готовности, без текущего приостановления. Если пусто, считается по каталогу"
        }
        "reason" => "Причина отказа, или основание приостановления как в каталоге",
        "on_portal" => "«нет», если прежняя система не сообщала о деле на Госуслуги",
        "others" => "ФИО или названия через точку с запятой",
        "new_number" => "Заполняется при выгрузке",
        _ if field.kind == Kind::Moment => "31.01.2026",
        _ => "",
    };
    text.to_owned()
}

impl Export {
    pub fn template(table: Table) -> Self {
        let header = written_fields(table).map(|field| field.headers[0].to_owned()).collect();
        Self {
            table,
            rows: vec![header],
            blocked: 0,
            drafts: 0,
            finished: 0,
            more_parties: 0,
            left_out: Default::default(),
        }
    }

    pub(super) fn add(&mut self, mut cells: Written) {
        let mut row = vec![String::new(); self.rows[0].len()];
        for field in self.table.fields() {
            let Some((_, text)) = cells.iter_mut().find(|(name, _)| *name == field.name) else { continue };
            if let Some(at) = self.rows[0].iter().position(|title| title == field.headers[0]) {
                row[at] = std::mem::take(text);
            } else if !text.is_empty() {
                // The column of a part appears only once a row needs it.
                self.rows[0].push(field.headers[0].to_owned());
                self.rows[1..].iter_mut().for_each(|earlier| earlier.push(String::new()));
                row.push(std::mem::take(text));
            }
        }
        self.rows.push(row);
    }

    /// Returns the number of rows under the header.
    pub fn count(&self) -> usize {
        self.rows.len() - 1
    }

    pub fn to_bytes(&self, format: FileFormat) -> Result<Vec<u8>, Message> {
        if format == FileFormat::Csv {
            return Ok(write::csv(&self.rows));
        }
        let mut hints = vec![["Столбец", "Обязателен", "Что писать"].map(str::to_owned).to_vec()];
        for field in written_fields(self.table) {
            let is_needed = self.table.required().contains(&field.name)
                || matches!(
                    (self.table, field.name),
                    (_, "name" | "applicant" | "time" | "time_zone") | (Table::Cases, "service")
                );
            let needed = if is_needed { "да" } else { "" };
            hints.push(vec![field.headers[0].to_owned(), needed.to_owned(), hint(self.table, field)]);
        }
        let title = self.table.title();
        write::xlsx(&[(title.of(false), self.rows.as_slice()), (HINTS, hints.as_slice())])
            .map_err(|error| table_error(&error))
    }
}

/// Reads a table of one office or of all. Cases are read page by page, so one that changes its state meanwhile may be
/// missing or repeated.
pub async fn export(
    cluster: &impl Catalogue,
    known: &Known,
    table: Table,
    office: Option<&str>,
) -> Result<Export, CallError> {
    let (mut export, offices) = (Export::template(table), known.offices(office));
    match table {
        Table::Offices => {
            offices
                .iter()
                .filter_map(|code| known.offices.get(*code))
                .for_each(|one| export.add(directory::write_office(one)));
        }
        Table::Staff => {
            for person in known.people.values() {
                if office.is_none() || person.offices.iter().any(|own| offices.contains(&own.as_str())) {
                    export.add(directory::write_person(person));
                }
            }
        }
        Table::Cases | Table::Bookings => {
            for office in offices {
                add_office(cluster, known, &mut export, office.to_owned()).await?;
            }
        }
    }
    Ok(export)
}

/// Adds an office's cases or bookings.
async fn add_office(
    cluster: &impl Catalogue,
    known: &Known,
    export: &mut Export,
    office: String,
) -> Result<(), CallError> {
    if export.table == Table::Bookings {
        let request = v1::ListBookingsRequest { office, page_size: PAGE_SIZE, ..Default::default() };
        let all = Pager::new(request).all(|request| cluster.call(request)).await?;
        let expected = all.into_iter().filter(|booking| booking.state() == v1::BookingState::Booked);
        expected.for_each(|booking| export.add(bookings::write(booking, known)));
        return Ok(());
    }
    let mut pages = Pager::new(v1::ExportCasesRequest { office, ..Default::default() });
    while let Some(page) = pages.next(|request| cluster.call(request)).await? {
        export.blocked += page.blocked;
        export.drafts += page.drafts;
        export.finished += page.finished;
        for case in page.cases {
            export.more_parties += u32::from(case.more_parties);
            case.left_out.iter().for_each(|what| *export.left_out.entry(what.clone()).or_default() += 1);
            export.add(cases::write(case, known));
        }
    }
    Ok(())
}
