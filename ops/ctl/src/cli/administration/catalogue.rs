//! `oknoctl catalogue …`: loads, exports and displays services, their forms, and production calendars.

use super::{
    catalogue_import::{self, ImportArgs},
    catalogue_load::{self, LoadArgs},
};
use crate::cli::{
    Failure, Format, Session,
    output::{self, enum_name, key_values, table},
};
use clap::Subcommand;
use okno_application::Form;
use okno_client::v1::{
    DayKind, ExportServiceRequest, GetCalendarRequest, GetServiceRequest, Ground, ListServicesRequest, Route,
    Service, Source, Term, Text,
};

/// The number of characters of a name that the list of services displays.
const NAME_SHOWN: usize = 120;

#[derive(Debug, Subcommand)]
pub enum CatalogueCommand {
    /// Load all .toml files under a directory, or the built-in catalogue, as one new version. Asks for
    /// confirmation before built-in records replace a region's own
    Load(LoadArgs),
    /// Import services from a table, or from a folder or archive of JSON Schema forms; exit code 1 if anything
    /// was not taken
    Import(ImportArgs),
    /// Show a service, or list them all
    Show {
        code: Option<String>,
        /// Edition to show instead of the one in force
        #[arg(long, value_name = "N", requires = "code")]
        edition: Option<u32>,
    },
    /// Print a service's application form in JSON
    Form {
        service: String,
        /// Print made-up valid answers instead, for `case open --answers`
        #[arg(long)]
        example: bool,
        /// Edition to use instead of the one in force
        #[arg(long, value_name = "N")]
        edition: Option<u32>,
    },
    /// Print a service as a catalogue file that `catalogue load` accepts
    Export {
        service: String,
        /// Edition to export instead of the latest
        #[arg(long, value_name = "N")]
        edition: Option<u32>,
    },
    /// Show the production calendar of a year
    Calendar {
        year: i32,
        /// Code of a region that has its own holidays
        #[arg(long, default_value = "")]
        region: String,
    },
}

pub async fn run(session: &Session, command: CatalogueCommand) -> Result<(), Failure> {
    match command {
        CatalogueCommand::Load(args) => catalogue_load::load(session, args).await?,
        CatalogueCommand::Import(args) => catalogue_import::import(session, args).await?,
        CatalogueCommand::Form { service, example, edition } => {
            form(session, service, example, edition).await?
        }
        CatalogueCommand::Export { service, edition } => {
            let response =
                session.call(ExportServiceRequest { read: session.read(), code: service, edition }).await?;
            output::print(session.format, &response, |r| r.file.clone().unwrap_or_default().text);
        }
        CatalogueCommand::Show { code: Some(code), edition } => {
            let request = GetServiceRequest {
                read: session.read(),
                code,
                edition,
                with_form: false,
                with_schema: false,
            };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| r.service.as_ref().map(show).unwrap_or_default());
        }
        CatalogueCommand::Show { code: None, .. } => list(session).await?,
        CatalogueCommand::Calendar { year, region } => {
            let response = session.call(GetCalendarRequest { read: session.read(), year, region }).await?;
            output::print(session.format, &response, |r| {
                let calendar = r.calendar.clone().unwrap_or_default();
                let moved: Vec<_> = calendar.moved.iter().map(|m| format!("{} → {}", m.from, m.to)).collect();
                let holidays: Vec<_> =
                    calendar.holidays.iter().map(|h| format!("{} {}", h.date, h.name)).collect();
                key_values([
                    ("year", calendar.year.to_string()),
                    ("region", calendar.region),
                    ("working days", calendar.working_days.to_string()),
                    ("holidays", holidays.join("\n")),
                    ("moved", moved.join("\n")),
                    ("short days", calendar.short_days.join(", ")),
                    ("source", calendar.source.as_ref().map(source).unwrap_or_default()),
                    ("PROVISIONAL", calendar.provisional),
                ])
            });
        }
    }
    Ok(())
}

/// Prints the form or its example as plain JSON, whatever the output format.
async fn form(session: &Session, code: String, example: bool, edition: Option<u32>) -> Result<(), Failure> {
    let request = GetServiceRequest {
        read: session.read(),
        code: code.clone(),
        edition,
        with_form: true,
        with_schema: false,
    };
    let form = Form::parse(&session.call(request).await?.form_json).map_err(|problems| {
        let first = problems.into_iter().next().unwrap_or_default();
        Failure::Broken(format!(
            "oknoctl: this version cannot read the form of {code}: {} {}",
            first.path, first.en
        ))
    })?;
    if form.fields.is_empty() && session.format == Format::Table {
        eprintln!("oknoctl: {code} has no application form");
    }
    let json = match example {
        true => serde_json::to_string_pretty(&okno_application::example(&form)),
        false => serde_json::to_string_pretty(&form),
    };
    output::line(&json.map_err(|error| Failure::Broken(error.to_string()))?);
    Ok(())
}

fn russian(text: &Option<Text>) -> String {
    text.as_ref().map(|text| text.ru.clone()).unwrap_or_default()
}

fn listed_name(service: &Service) -> String {
    let name = Some(russian(&service.short_name)).filter(|name| !name.is_empty());
    let name = name.unwrap_or_else(|| russian(&service.name));
    match name.char_indices().nth(NAME_SHOWN) {
        Some((end, _)) => format!("{}…", &name[..end]),
        None => name,
    }
}

async fn list(session: &Session) -> Result<(), Failure> {
    let request = ListServicesRequest { read: session.read(), page_size: 200, page_token: String::new() };
    let response = session.list(request).await?;
    output::print(session.format, &response, |r| {
        let rows = r.services.iter().map(|s| {
            [
                s.code.clone(),
                listed_name(s),
                s.authority.as_ref().and_then(|a| a.short_name.clone()).unwrap_or_default().ru,
                s.execution.as_ref().map(term).unwrap_or_default(),
                if s.term_verified { "yes".to_owned() } else { "NOT VERIFIED".to_owned() },
            ]
        });
        format!(
            "{}\ncatalogue version {}",
            table(["CODE", "NAME", "AUTHORITY", "TERM", "VERIFIED"], rows),
            r.catalogue_version
        )
    });
    Ok(())
}

fn term(term: &Term) -> String {
    let kind = match term.kind() {
        DayKind::Working => "working days",
        DayKind::Calendar | DayKind::Unspecified => "calendar days",
    };
    format!("{} {kind}", term.days)
}

/// Formats a legal source, flagging it if it is not verified.
fn source(source: &Source) -> String {
    let mut text = source.act.clone();
    if !source.clause.is_empty() {
        text.push_str(&format!(", {}", source.clause));
    }
    text.push_str(&format!(" (checked {}", source.checked_on));
    if !source.against.is_empty() {
        text.push_str(&format!(": {}", source.against));
    }
    text.push_str(if source.verified { ")" } else { ") — NOT VERIFIED" });
    text
}

fn fee(service: &Service) -> String {
    let Some(fee) = &service.fee else { return String::new() };
    let sum = |kopecks: u64| format!("{}.{:02} RUB", kopecks / 100, kopecks % 100);
    let mut lines = vec![format!("{}: {}", sum(fee.kopecks), russian(&fee.name))];
    lines.extend(fee.legal_entity_kopecks.map(|kopecks| format!("{} for a legal entity", sum(kopecks))));
    lines.extend(
        fee.exemptions
            .iter()
            .map(|one| format!("{} with {}: {}", sum(one.kopecks), one.code, russian(&one.name))),
    );
    lines.extend(fee.payee.iter().map(|payee| format!("paid to {}, account {}", payee.name, payee.account)));
    lines.join("\n")
}

fn roles(service: &Service) -> String {
    let lines = service.roles.iter().map(|role| {
        let count = if role.max == 0 {
            format!("{} or more", role.min)
        } else {
            format!("{} to {}", role.min, role.max)
        };
        format!("{}: {} ({count})", role.code, russian(&role.name))
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn grounds(heading: &str, grounds: &[Ground]) -> String {
    let rows = grounds.iter().map(|ground| [ground.code.clone(), russian(&ground.name)]);
    if grounds.is_empty() { String::new() } else { format!("\n\n{}", table([heading, "NAME"], rows)) }
}

fn show(service: &Service) -> String {
    let name = service.name.clone().unwrap_or_default();
    let authority = service.authority.as_ref().and_then(|a| a.name.clone()).unwrap_or_default().ru;
    let receivers: Vec<_> =
        service.receivers().map(|r| enum_name(r.as_str_name(), "RECEIVER_KIND_")).collect();
    let source_of = |s: &Option<Source>| s.as_ref().map(source).unwrap_or_default();
    let mut text = key_values([
        ("code", service.code.clone()),
        ("name", name.ru),
        ("in English", name.en),
        ("short name", russian(&service.short_name)),
        ("variant of", service.parent.clone()),
        ("synonyms", service.synonyms.join(", ")),
        ("life situations", service.situations.join(", ")),
        ("registry ids", service.registry_ids.join(", ")),
        ("edition", Some(service.edition).filter(|n| *n > 0).map(|n| n.to_string()).unwrap_or_default()),
        ("in force from", service.in_force_from.clone()),
        ("authority", authority),
        ("department", service.department.clone()),
        ("offices", service.offices.join(", ")),
        ("route", enum_name(service.route().max(Route::Authority).as_str_name(), "ROUTE_")),
        ("application form", service.has_form.to_string()),
        ("fee", fee(service)),
        ("roles", roles(service)),
        ("ticket group", service.ticket_group.clone()),
        ("active", service.active.to_string()),
        ("execution", service.execution.as_ref().map(term).unwrap_or_default()),
        ("by", source_of(&service.source)),
        ("delivery", service.delivery.as_ref().map(term).unwrap_or_default()),
        ("by", source_of(&service.delivery_source)),
        ("transfer", service.transfer.as_ref().map(term).unwrap_or_default()),
        ("receivers", receivers.join(", ")),
        ("representative", service.representative.to_string()),
        (
            "unclaimed results",
            service.storage.as_ref().and_then(|s| s.term.as_ref()).map(term).unwrap_or_default(),
        ),
    ]);
    if !service.documents.is_empty() {
        let rows = service.documents.iter().map(|d| {
            [
                d.code.clone(),
                d.name.clone().unwrap_or_default().ru,
                enum_name(d.need().as_str_name(), "DOCUMENT_NEED_"),
                enum_name(d.presentation().as_str_name(), "DOCUMENT_PRESENTATION_")
                    + if d.returned { ", returned" } else { "" },
            ]
        });
        text.push_str("\n\n");
        text.push_str(&table(["DOCUMENT", "NAME", "NEED", "FORM"], rows));
        text.push_str(&format!("\nby {}", source_of(&service.documents_source)));
    }
    text.push_str(&grounds("REFUSAL TO ACCEPT", &service.acceptance_grounds));
    text.push_str(&grounds("REFUSAL", &service.refusal_grounds));
    if !service.suspension_reasons.is_empty() {
        let rows = service.suspension_reasons.iter().map(|s| {
            [
                s.code.clone(),
                s.name.clone().unwrap_or_default().ru,
                s.longest.as_ref().map_or_else(|| "until the cause is gone".to_owned(), term),
                source_of(&s.source),
            ]
        });
        text.push_str("\n\n");
        text.push_str(&table(["SUSPENSION", "NAME", "LONGEST", "BY"], rows));
    }
    text
}
