//! `oknoctl directory …`: edits and displays offices, service windows and staff.

use super::absences;
use crate::cli::{
    Failure, Session,
    edit::{self, SeenArgs},
    lookalike,
    output::{self, conflict_warning, key_values, table},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    GetOfficeRequest, GetPersonRequest, ListOfficesRequest, ListPeopleRequest, ListWindowsRequest, Office,
    OfficeBoards, OfficePerson, PutOfficeRequest, PutPersonRequest, PutPersonResponse, PutWindowRequest,
    RemoveOfficeRequest, RemovePersonRequest, RemoveWindowRequest, Window, WindowScanner,
};

#[derive(Debug, Subcommand)]
pub enum DirectoryCommand {
    /// Manage offices
    #[command(subcommand)]
    Office(OfficeCommand),
    /// Manage the service windows of an office
    #[command(subcommand)]
    Window(WindowCommand),
    /// Manage the people who work with the system
    #[command(subcommand)]
    Person(PersonCommand),
    /// Manage the absences of staff and their substitutes
    #[command(subcommand)]
    Absence(absences::AbsenceCommand),
}

#[derive(Debug, Subcommand)]
pub enum OfficeCommand {
    /// Add an office, or update the given fields of an existing one
    Put(Box<OfficeArgs>),
    /// Show an office with its windows, or list all offices
    Show { code: Option<String> },
    /// Remove an office that no window or person refers to
    Remove {
        code: String,
        /// Close the office instead, and pass its cases to this one
        #[arg(long, value_name = "OFFICE")]
        successor: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct OfficeArgs {
    code: String,
    /// Name of the office; required for a new office
    #[arg(long)]
    name: Option<String>,
    #[arg(long)]
    address: Option<String>,
    /// Code of the region whose holidays apply in addition to the federal ones
    #[arg(long)]
    region: Option<String>,
    /// IANA time zone such as Asia/Novokuznetsk, or МСК+4; determines the UTC offset. A new office with
    /// neither a zone nor an offset gets Moscow time
    #[arg(long)]
    time_zone: Option<String>,
    /// Offset from UTC in minutes, if no time zone is given
    #[arg(long, allow_negative_numbers = true)]
    utc_offset: Option<i32>,
    /// Ids of the office's ticket kiosks; "" for none
    #[arg(long, value_delimiter = ',')]
    kiosks: Option<Vec<String>>,
    /// Ids of the hall boards that may show only this office; "" for none
    #[arg(long, value_delimiter = ',')]
    boards: Option<Vec<String>>,
    /// Categories of citizens who are called with priority; "" for none
    #[arg(long, value_delimiter = ',')]
    priority_categories: Option<Vec<String>>,
    /// Telephone number that applicants see on the receipt and the status page
    #[arg(long)]
    phone: Option<String>,
    /// E-mail address
    #[arg(long)]
    email: Option<String>,
    /// Latitude and longitude, such as "55.7963, 49.1088"
    #[arg(long)]
    coordinates: Option<String>,
    /// Name of the legal entity that runs the office
    #[arg(long)]
    legal_name: Option<String>,
    /// Address of the legal entity
    #[arg(long)]
    legal_address: Option<String>,
    /// ИНН of the legal entity
    #[arg(long)]
    inn: Option<String>,
    /// КПП of the legal entity
    #[arg(long)]
    kpp: Option<String>,
    /// ОГРН of the legal entity
    #[arg(long)]
    ogrn: Option<String>,
    /// The body that founded the legal entity
    #[arg(long)]
    founder: Option<String>,
    /// Number of the contract, if an engaged organisation runs the office; empty removes the contract
    #[arg(long)]
    contract: Option<String>,
    /// First day of the contract
    #[arg(long)]
    contract_from: Option<String>,
    /// Last day of the contract
    #[arg(long)]
    contract_until: Option<String>,
    /// Codes of the contract's services between commas; empty permits all
    #[arg(long)]
    contract_services: Option<String>,
    #[command(flatten)]
    seen: SeenArgs,
}

impl OfficeArgs {
    /// Applies the given options to the office's current entry `before`, or to a new entry if that is `None`.
    fn apply_to(&self, before: Option<Office>) -> Result<Office, Failure> {
        let is_new = before.is_none();
        if is_new && self.name.is_none() {
            return Err(Failure::Usage(format!("--name is missing: {} is a new office", self.code)));
        }
        let mut office = before.unwrap_or_else(|| Office { code: self.code.clone(), ..Office::default() });
        let details = office.details.get_or_insert_default();
        let contract = details.contract.get_or_insert_default();
        for (given, field) in [
            (&self.contract, &mut contract.number),
            (&self.contract_from, &mut contract.first_day),
            (&self.contract_until, &mut contract.last_day),
            (&self.contract_services, &mut contract.services),
            (&self.name, &mut office.name),
            (&self.address, &mut office.address),
            (&self.region, &mut office.region),
            (&self.phone, &mut details.phone),
            (&self.email, &mut details.email),
            (&self.coordinates, &mut details.coordinates),
            (&self.legal_name, &mut details.legal_name),
            (&self.legal_address, &mut details.legal_address),
            (&self.inn, &mut details.inn),
            (&self.kpp, &mut details.kpp),
            (&self.ogrn, &mut details.ogrn),
            (&self.founder, &mut details.founder),
        ] {
            if let Some(given) = given {
                field.clone_from(given);
            }
        }
        if contract.number.is_empty() && self.contract.is_none() && *contract != Default::default() {
            return Err(Failure::Usage("--contract is missing: give the contract's number".to_owned()));
        }
        // The zone and the offset depend on each other, so setting either one resets the other.
        if self.time_zone.is_some() || self.utc_offset.is_some() {
            office.time_zone = self.time_zone.clone().unwrap_or_default();
            office.utc_offset_minutes = self.utc_offset.unwrap_or_default();
        } else if is_new {
            // Set both, because a node of version 0.1.0 derives neither from the other.
            (office.time_zone, office.utc_offset_minutes) = ("Europe/Moscow".to_owned(), 180);
        }
        office.kiosks = edit::list(self.kiosks.clone(), office.kiosks);
        if self.boards.is_some() {
            office.boards = Some(OfficeBoards { ids: edit::list(self.boards.clone(), Vec::new()) });
        }
        office.priority_categories = edit::list(self.priority_categories.clone(), office.priority_categories);
        Ok(office)
    }
}

#[derive(Debug, Subcommand)]
pub enum WindowCommand {
    /// Add a window, or update the given fields of an existing one
    Put(WindowArgs),
    /// List the windows of an office
    Show { office: String },
    /// Remove a window
    Remove { office: String, number: String },
}

#[derive(Debug, Args)]
pub struct WindowArgs {
    office: String,
    number: String,
    /// Prefix letters of the ticket groups that the window serves; "" for all, which is the default for a new
    /// window
    #[arg(long, value_delimiter = ',')]
    groups: Option<Vec<String>>,
    /// Id of the workstation installed at the window; "" for none
    #[arg(long)]
    stands: Option<String>,
    /// Address of the window's eSCL scanner, such as 192.168.1.50 or http://desk5:9801/eSCL; "" for none
    #[arg(long, value_name = "ADDRESS")]
    scanner: Option<String>,
    /// SHA-256 of the scanner's certificate, for an https:// address
    #[arg(long, value_name = "SHA256")]
    scanner_fingerprint: Option<String>,
    /// Resolution of scans; 300 for a new scanner
    #[arg(long, value_name = "DPI")]
    scanner_dpi: Option<u32>,
    /// Whether to scan in grey instead of colour
    #[arg(long, value_name = "BOOL")]
    scanner_grey: Option<bool>,
    #[command(flatten)]
    seen: SeenArgs,
}

impl WindowArgs {
    /// Applies the scanner's options to the window's current scanner. Returns `None` if no option is given.
    fn scanner(&self, before: Option<WindowScanner>) -> Result<Option<WindowScanner>, Failure> {
        let details =
            self.scanner_fingerprint.is_some() || self.scanner_dpi.is_some() || self.scanner_grey.is_some();
        if self.scanner.is_none() && !details {
            return Ok(None);
        }
        let before = before.unwrap_or_default();
        let address = self.scanner.clone().unwrap_or(before.address);
        if details && address.is_empty() {
            return Err(Failure::Usage(format!(
                "--scanner is missing: window {} has no scanner",
                self.number
            )));
        }
        // A fingerprint belongs only to an encrypted address.
        let retained =
            if address.to_lowercase().contains("https:") { before.fingerprint } else { String::new() };
        Ok(Some(WindowScanner {
            address,
            fingerprint: self.scanner_fingerprint.clone().unwrap_or(retained),
            dpi: self.scanner_dpi.unwrap_or(before.dpi),
            grey: self.scanner_grey.unwrap_or(before.grey),
        }))
    }
}

#[derive(Debug, Args)]
pub struct PersonArgs {
    /// The id in the person's certificate
    pub id: String,
    /// The person's name; required for a new person
    #[arg(long)]
    pub name: Option<String>,
    /// Role: officer, head, administrator, editor, auditor, security, director, courier, call-operator or
    /// authority; defaults to officer for a new person
    #[arg(long)]
    pub role: Option<String>,
    /// Codes of the offices the person works in; "" for none
    #[arg(long, value_delimiter = ',')]
    pub offices: Option<Vec<String>>,
    /// Job title, printed beside the person's signature
    #[arg(long)]
    post: Option<String>,
    /// Code of the authority that the person works for; required for the role authority
    #[arg(long, value_name = "CODE")]
    authority: Option<String>,
    /// Department of that authority, as its services name it; "" for all
    #[arg(long)]
    department: Option<String>,
}

impl PersonArgs {
    /// Returns true if an option changes the person's position.
    pub fn has_position(&self) -> bool {
        self.post.is_some() || self.authority.is_some() || self.department.is_some()
    }
}

#[derive(Debug, Subcommand)]
pub enum PersonCommand {
    /// Add a person, or update the given fields of an existing one
    Put {
        #[command(flatten)]
        person: PersonArgs,
        #[command(flatten)]
        seen: SeenArgs,
    },
    /// Show a person, or list people
    Show {
        id: Option<String>,
        /// List only the people of this office
        #[arg(long, default_value = "", conflicts_with = "id")]
        office: String,
    },
    /// Remove a person
    Remove { id: String },
}

pub async fn run(session: &Session, command: DirectoryCommand) -> Result<(), Failure> {
    match command {
        DirectoryCommand::Office(command) => office(session, command).await,
        DirectoryCommand::Window(command) => window(session, command).await,
        DirectoryCommand::Person(command) => person(session, command).await,
        DirectoryCommand::Absence(command) => absences::run(session, command).await,
    }
}

pub fn version(version: u64) -> String {
    format!("directory version {version}")
}

async fn office(session: &Session, command: OfficeCommand) -> Result<(), Failure> {
    match command {
        OfficeCommand::Put(args) => {
            let response = edit::edit(session, args.seen, async |meta| {
                let read = GetOfficeRequest { read: None, code: args.code.clone() };
                let (before, version) = match edit::find(session, read).await? {
                    Ok(found) => (found.office, found.version),
                    Err(version) => (None, version),
                };
                let office = Some(args.apply_to(before)?);
                session.call(PutOfficeRequest { meta: meta(version), office }).await
            });
            output::print(session.format, &response.await?, |r| {
                version(r.version) + &conflict_warning(r.hindered_bookings, &args.code)
            });
        }
        OfficeCommand::Remove { code, successor } => {
            session.confirm(&match &successor {
                Some(next) => format!("Office {code} closes for good, and {next} takes its cases."),
                None => format!("Office {code} leaves the directory, with its address and settings."),
            })?;
            let request = RemoveOfficeRequest {
                meta: session.meta(),
                code: code.clone(),
                successor: successor.unwrap_or_default(),
            };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                version(r.version) + &conflict_warning(r.hindered_bookings, &code)
            });
        }
        OfficeCommand::Show { code: Some(code) } => {
            let response = session.call(GetOfficeRequest { read: session.read(), code }).await?;
            output::print(session.format, &response, |r| {
                let office = r.office.clone().unwrap_or_default();
                let details = office.details.unwrap_or_default();
                let text = key_values([
                    ("code", office.code),
                    ("name", office.name),
                    ("closed, successor", office.successor),
                    ("address", office.address),
                    ("region", office.region),
                    ("time zone", format!("{} ({:+} min)", office.time_zone, office.utc_offset_minutes)),
                    ("kiosks", office.kiosks.join(", ")),
                    ("boards", office.boards.unwrap_or_default().ids.join(", ")),
                    ("called first", office.priority_categories.join(", ")),
                    ("phone", details.phone),
                    ("email", details.email),
                    ("coordinates", details.coordinates),
                    ("legal name", details.legal_name),
                    ("legal address", details.legal_address),
                    ("inn", details.inn),
                    ("kpp", details.kpp),
                    ("ogrn", details.ogrn),
                    ("founder", details.founder),
                    (
                        "contract",
                        details
                            .contract
                            .map(|one| {
                                format!(
                                    "{} from {} until {} {}",
                                    one.number, one.first_day, one.last_day, one.services
                                )
                            })
                            .unwrap_or_default(),
                    ),
                ]);
                format!("{text}\n\n{}", windows(&r.windows))
            });
        }
        OfficeCommand::Show { code: None } => {
            let request =
                ListOfficesRequest { read: session.read(), page_size: 0, page_token: String::new() };
            let response = session.list(request).await?;
            output::print(session.format, &response, |r| {
                let rows = r.offices.iter().map(|o| {
                    let address = if o.successor.is_empty() {
                        o.address.clone()
                    } else {
                        format!("closed, successor {}", o.successor)
                    };
                    [o.code.clone(), o.name.clone(), o.region.clone(), o.time_zone.clone(), address]
                });
                table(["CODE", "NAME", "REGION", "TIME ZONE", "ADDRESS"], rows)
            });
        }
    }
    Ok(())
}

async fn window(session: &Session, command: WindowCommand) -> Result<(), Failure> {
    match command {
        WindowCommand::Put(args) => {
            let response = edit::edit(session, args.seen, async |meta| {
                let read = GetOfficeRequest { read: None, code: args.office.clone() };
                let found = session.call(read).await?;
                let mut window =
                    lookalike::window(&found.windows, &args.number).cloned().unwrap_or_else(|| Window {
                        office: args.office.clone(),
                        number: args.number.clone(),
                        ..Window::default()
                    });
                window.ticket_groups = edit::list(args.groups.clone(), window.ticket_groups);
                if let Some(stands) = &args.stands {
                    window.workstation.clone_from(stands);
                }
                window.scanner = args.scanner(window.scanner.take())?;
                session.call(PutWindowRequest { meta: meta(found.version), window: Some(window) }).await
            });
            output::print(session.format, &response.await?, |r| {
                version(r.version) + &conflict_warning(r.hindered_bookings, &args.office)
            });
        }
        WindowCommand::Show { office } => {
            let response = session
                .call(ListWindowsRequest { read: session.read(), office, ..Default::default() })
                .await?;
            output::print(session.format, &response, |r| windows(&r.windows));
        }
        WindowCommand::Remove { office, number } => {
            session.confirm(&format!("Window {number} of {office} leaves the directory."))?;
            let request = RemoveWindowRequest { meta: session.meta(), office: office.clone(), number };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                version(r.version) + &conflict_warning(r.hindered_bookings, &office)
            });
        }
    }
    Ok(())
}

async fn person(session: &Session, command: PersonCommand) -> Result<(), Failure> {
    match command {
        PersonCommand::Put { person, seen } => {
            let response = put_person(session, &person, seen).await?;
            output::print(session.format, &response, |r| version(r.version));
        }
        PersonCommand::Remove { id } => {
            session.confirm(&format!(
                "{id} leaves the directory; the account is closed and its sessions end."
            ))?;
            let response = session.call(RemovePersonRequest { meta: session.meta(), person_id: id }).await?;
            output::print(session.format, &response, |r| version(r.version));
        }
        PersonCommand::Show { id: Some(id), .. } => {
            let response = session.call(GetPersonRequest { read: session.read(), person_id: id }).await?;
            output::print(session.format, &response, |r| people(r.person.as_slice()));
        }
        PersonCommand::Show { id: None, office } => {
            let request =
                ListPeopleRequest { read: session.read(), office, page_size: 0, page_token: String::new() };
            let response = session.list(request).await?;
            output::print(session.format, &response, |r| people(&r.people));
        }
    }
    Ok(())
}

/// Adds a person to the directory, or updates the given fields of an existing entry.
pub async fn put_person(
    session: &Session,
    args: &PersonArgs,
    seen: SeenArgs,
) -> Result<PutPersonResponse, Failure> {
    edit::edit(session, seen, async |meta| {
        let read = GetPersonRequest { read: None, person_id: args.id.clone() };
        let (before, version) = match edit::find(session, read).await? {
            Ok(found) => (found.person, found.version),
            Err(version) => (None, version),
        };
        if before.is_none() && args.name.is_none() {
            return Err(Failure::Usage(format!("--name is missing: {} is new", args.id)));
        }
        let new = || OfficePerson {
            person_id: args.id.clone(),
            role: "officer".to_owned(),
            ..OfficePerson::default()
        };
        let mut person = before.unwrap_or_else(new);
        let position = person.position.get_or_insert_default();
        if args.role.as_ref().is_some_and(|role| role != "authority") {
            position.authority.clear();
            position.department.clear();
        }
        for (given, field) in [
            (&args.name, &mut person.name),
            (&args.role, &mut person.role),
            (&args.post, &mut position.post),
            (&args.authority, &mut position.authority),
            (&args.department, &mut position.department),
        ] {
            if let Some(given) = given {
                field.clone_from(given);
            }
        }
        person.offices = edit::list(args.offices.clone(), person.offices);
        session.call(PutPersonRequest { meta: meta(version), person: Some(person) }).await
    })
    .await
}

fn windows(windows: &[Window]) -> String {
    let rows = windows.iter().map(|w| [w.number.clone(), w.ticket_groups.join(" "), w.workstation.clone()]);
    if windows.iter().all(|window| window.scanner.is_none()) {
        return table(["WINDOW", "GROUPS", "WORKSTATION"], rows);
    }
    let scanner = |one: &WindowScanner| {
        format!("{} ({} dpi, {})", one.address, one.dpi, if one.grey { "grey" } else { "colour" })
    };
    let rows = rows.zip(windows).map(|([number, groups, workstation], window)| {
        [number, groups, workstation, window.scanner.as_ref().map(scanner).unwrap_or_default()]
    });
    table(["WINDOW", "GROUPS", "WORKSTATION", "SCANNER"], rows)
}

fn people(people: &[OfficePerson]) -> String {
    let rows =
        people.iter().map(|p| [p.person_id.clone(), p.name.clone(), p.role.clone(), p.offices.join(" ")]);
    if people.iter().all(|person| person.position.is_none()) {
        return table(["ID", "NAME", "ROLE", "OFFICES"], rows);
    }
    let rows = rows.zip(people).map(|([id, name, role, offices], person)| {
        let position = person.position.clone().unwrap_or_default();
        [id, name, role, offices, position.post, position.authority, position.department]
    });
    table(["ID", "NAME", "ROLE", "OFFICES", "POST", "AUTHORITY", "DEPARTMENT"], rows)
}
