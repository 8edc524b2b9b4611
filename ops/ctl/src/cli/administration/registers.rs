//! `oknoctl register`, for a region's registers and their entries, and `oknoctl guide`, for guides to
//! services.

use super::register_import;
use crate::cli::{Failure, Session, output, spreadsheet::file_error};
use clap::Subcommand;
use okno_client::v1::{self, ArticleKind, ColumnKind, ColumnSource};
use okno_settings::read_text;
use serde::Deserialize;
use std::{collections::BTreeMap, path::PathBuf};

/// The maximum size of an input file. It is well above the limit for a register definition or a guide, in any
/// encoding.
const FILE_MAX: u64 = 256 * 1024;

#[derive(Debug, Subcommand)]
pub enum RegisterCommand {
    /// Create or update a register from a TOML file; see docs/administrator/registers.md for an example
    Put { file: PathBuf },
    /// List all registers with their column codes
    List,
    /// List a register's entries, newest first
    Entries {
        register: String,
        /// Word prefixes that must all occur in an entry
        #[arg(long, default_value = "")]
        search: String,
        /// Show only the publicly visible entries and values
        #[arg(long)]
        public: bool,
        /// Maximum number of entries to show
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show an entry with its change history
    Show { register: String, number: u64 },
    /// Add an entry manually
    Add {
        register: String,
        #[arg(required = true, value_name = "COLUMN=TEXT", value_parser = value)]
        values: Vec<(String, String)>,
        /// Office whose officers maintain the entry; required for officers
        #[arg(long, default_value = "")]
        office: String,
    },
    /// Add the rows of an XLSX, XLS, ODS or CSV file as entries; rows that the register already has are skipped
    Import(register_import::ImportArgs),
    /// Correct an entry; omitted columns are unchanged
    Correct {
        register: String,
        number: u64,
        #[arg(required = true, value_name = "COLUMN=TEXT", value_parser = value)]
        values: Vec<(String, String)>,
        #[arg(long)]
        reason: String,
    },
    /// Strike an entry out permanently
    Strike {
        register: String,
        number: u64,
        #[arg(long)]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum GuideCommand {
    /// Replace a guide with a text file, in which each article starts with "# Схема: …", "# Проверить: …",
    /// "# Вопрос: …" or "# Заявителю: …"
    Put {
        file: PathBuf,
        /// Code of the service; omit it for the guide that applies to all services
        #[arg(long, default_value = "")]
        service: String,
    },
    /// Delete a guide
    Remove {
        /// Code of the service; omit it for the guide that applies to all services
        #[arg(long, default_value = "")]
        service: String,
    },
    /// Show the text of a guide in the format that `put` accepts
    Show {
        /// Code of the service; omit it for the guide that applies to all services
        #[arg(long, default_value = "")]
        service: String,
    },
    /// Find the articles that contain all the given words; without words, list all articles
    Find { words: Vec<String> },
}

fn value(text: &str) -> Result<(String, String), String> {
    let (column, text) = text.split_once('=').ok_or("expected COLUMN=TEXT")?;
    Ok((column.trim().to_owned(), text.to_owned()))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RegisterFile {
    code: String,
    name: String,
    #[serde(default)]
    public: bool,
    #[serde(default)]
    closed: bool,
    #[serde(default)]
    services: Vec<String>,
    column: Vec<Column>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Column {
    code: String,
    name: String,
    #[serde(deserialize_with = "column_kind")]
    kind: i32,
    #[serde(deserialize_with = "column_source")]
    source: i32,
    required: bool,
    publish_personal: bool,
}

// These are parsed together with the file, so that an error has its line.
fn column_kind<'de, D: serde::Deserializer<'de>>(value: D) -> Result<i32, D::Error> {
    let text = String::deserialize(value)?;
    parse_enum(&text, "COLUMN_KIND_", |n| Some(ColumnKind::try_from(n).ok()?.as_str_name()))
        .map_err(serde::de::Error::custom)
}

fn column_source<'de, D: serde::Deserializer<'de>>(value: D) -> Result<i32, D::Error> {
    let text = String::deserialize(value)?;
    parse_enum(&text, "COLUMN_SOURCE_", |n| Some(ColumnSource::try_from(n).ok()?.as_str_name()))
        .map_err(serde::de::Error::custom)
}

/// Parses the command-line form of a protobuf enum value into its number. An empty text gives 0. `name` maps
/// a number to its protobuf name.
pub(crate) fn parse_enum(
    text: &str,
    prefix: &str,
    name: fn(i32) -> Option<&'static str>,
) -> Result<i32, String> {
    let known: Vec<_> =
        (1..).map_while(|number| Some((number, output::enum_name(name(number)?, prefix)))).collect();
    let text = text.trim().to_lowercase().replace('_', "-");
    match known.iter().find(|(_, known)| *known == text) {
        Some((number, _)) => Ok(*number),
        None if text.is_empty() => Ok(0),
        None => {
            let known: Vec<_> = known.into_iter().map(|(_, known)| known).collect();
            Err(format!("{text:?}: expected one of {}", known.join(", ")))
        }
    }
}

fn definition(text: &str) -> Result<v1::Register, String> {
    let RegisterFile { code, name, public, closed, services, column } =
        okno_settings::from_toml(text).map_err(|error| error.to_string())?;
    let columns = column.into_iter().map(|column| v1::RegisterColumn {
        kind: column.kind,
        source: column.source,
        code: column.code,
        name: column.name,
        required: column.required,
        publish_personal: column.publish_personal,
    });
    let columns = columns.collect();
    Ok(v1::Register { code, name, public, closed, columns, services, revision: 0, entries: 0 })
}

/// Formats an entry's values in column order, one per line.
fn values(register: Option<&v1::Register>, values: &BTreeMap<String, String>) -> String {
    let columns = register.iter().flat_map(|register| &register.columns);
    let rendered =
        columns.filter_map(|column| Some(format!("{}: {}", column.name, values.get(&column.code)?)));
    rendered.collect::<Vec<_>>().join("\n")
}

fn entries(register: Option<&v1::Register>, entries: &[v1::RegisterEntry], next: &str) -> String {
    let rows = entries.iter().map(|entry| {
        let state = if entry.struck { "struck out" } else { "" };
        [entry.number.to_string(), values(register, &entry.values), state.to_owned()]
    });
    let more = if next.is_empty() { "" } else { "\nthere may be more: raise --limit" };
    output::table(["NUMBER", "VALUES", "STATE"], rows) + more
}

pub async fn register(session: &Session, command: RegisterCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        RegisterCommand::Put { file } => {
            let text = read_text(&file, FILE_MAX).map_err(|error| file_error(&file, error))?;
            let register = definition(&text).map_err(|cause| file_error(&file, cause))?;
            let done = format!("register {} is as the file says", register.code);
            let response = session.call(v1::PutRegisterRequest { meta, register: Some(register) }).await?;
            output::print(format, &response, |_| done);
        }
        RegisterCommand::List => {
            output::print(format, &session.call(v1::ListRegistersRequest { read }).await?, |r| {
                let rows = r.registers.iter().map(|one| {
                    let open = if one.public { "public" } else { "internal" };
                    let columns: Vec<_> = one
                        .columns
                        .iter()
                        .map(|column| format!("{}: {}", column.code, column.name))
                        .collect();
                    let state = format!("{open}{}", if one.closed { ", closed" } else { "" });
                    [
                        one.code.clone(),
                        one.name.clone(),
                        state,
                        one.entries.to_string(),
                        columns.join("\n"),
                        one.services.join("\n"),
                    ]
                });
                output::table(["CODE", "NAME", "STATE", "ENTRIES", "COLUMNS", "FED BY"], rows)
            });
        }
        RegisterCommand::Entries { register, search, public: true, limit } => {
            let request = v1::ListPublicEntriesRequest {
                read,
                register,
                search,
                page_size: 200,
                page_token: String::new(),
            };
            let response = session.list_at_most(request, limit).await?;
            output::print(format, &response, |r| {
                entries(r.register.as_ref(), &r.entries, &r.next_page_token)
            });
        }
        RegisterCommand::Entries { register, search, public: false, limit } => {
            let request = v1::ListRegisterEntriesRequest {
                read,
                register,
                search,
                page_size: 200,
                page_token: String::new(),
            };
            let response = session.list_at_most(request, limit).await?;
            output::print(format, &response, |r| {
                entries(r.register.as_ref(), &r.entries, &r.next_page_token)
            });
        }
        RegisterCommand::Show { register, number } => {
            output::print(
                format,
                &session.call(v1::GetRegisterEntryRequest { read, register, number }).await?,
                |r| {
                    let rows = r.changes.iter().map(|change| {
                        let by = change
                            .actor
                            .as_ref()
                            .map(|actor| format!("{}/{}", actor.kind, actor.id))
                            .unwrap_or_default();
                        let values = values(r.register.as_ref(), &change.values);
                        [
                            output::timestamp(change.time.as_ref()),
                            by,
                            change.kind.clone(),
                            change.reason.clone(),
                            values,
                        ]
                    });
                    output::table(["TIME", "BY", "WHAT", "REASON", "VALUES"], rows)
                },
            );
        }
        RegisterCommand::Add { register, values, office } => {
            let request =
                v1::AddRegisterEntryRequest { meta, register, office, values: values.into_iter().collect() };
            output::print(format, &session.call(request).await?, |r| match r.number {
                0 => "the entry is kept; its number is on its way".to_owned(),
                number => format!("entry {number}"),
            });
        }
        RegisterCommand::Import(args) => register_import::run(session, args).await?,
        RegisterCommand::Correct { register, number, values, reason } => {
            let values = values.into_iter().collect();
            let request =
                v1::CorrectRegisterEntryRequest { meta, register, number, values, reason, revision: 0 };
            output::print(format, &session.call(request).await?, |_| {
                format!("entry {number} is as it should be")
            });
        }
        RegisterCommand::Strike { register, number, reason } => {
            session
                .confirm(&format!("Strike entry {number} out of {register}? It cannot be brought back."))?;
            let request = v1::StrikeRegisterEntryRequest { meta, register, number, reason };
            output::print(format, &session.call(request).await?, |_| format!("entry {number} is struck out"));
        }
    }
    Ok(())
}

pub async fn guide(session: &Session, command: GuideCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        GuideCommand::Put { file, service } => {
            let text = read_text(&file, FILE_MAX).map_err(|error| file_error(&file, error))?;
            if text.trim().is_empty() {
                return Err(file_error(&file, "it is empty; `oknoctl guide remove` takes a guide away"));
            }
            let response = session.call(v1::PutGuideRequest { meta, service, text, revision: None }).await?;
            output::print(format, &response, |r| {
                format!("articles: {}, revision {}", r.articles, r.revision)
            });
        }
        GuideCommand::Remove { service } => {
            session.confirm("Take the guide away?")?;
            let request = v1::PutGuideRequest { meta, service, text: String::new(), revision: None };
            output::print(format, &session.call(request).await?, |_| "the guide is gone".to_owned());
        }
        GuideCommand::Show { service } => {
            let response = session.call(v1::GetGuideRequest { read, service }).await?;
            output::print(format, &response, |r| {
                r.guide.as_ref().map(|guide| guide.text.clone()).unwrap_or_default()
            });
        }
        GuideCommand::Find { words } => {
            let request = v1::ListGuidesRequest {
                read,
                search: words.join(" "),
                page_size: 50,
                page_token: String::new(),
            };
            output::print(format, &session.list(request).await?, |r| {
                let articles = r
                    .guides
                    .iter()
                    .flat_map(|guide| guide.articles.iter().map(move |article| (guide, article)));
                let rendered = articles.map(|(guide, article)| {
                    let service = if guide.service.is_empty() { "all services" } else { &guide.service };
                    let kind = output::enum_name(ArticleKind::as_str_name(&article.kind()), "ARTICLE_KIND_");
                    format!("{service}, {kind}: {}\n  {}\n", article.title, article.lines.join("\n  "))
                });
                rendered.collect()
            });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manuals_definition_is_parsed_and_typos_are_reported() {
        let manual = include_str!("../../../../../docs/administrator/registers.md");
        let text =
            manual.split("```toml").nth(1).and_then(|rest| rest.split("```").next()).expect("an example");
        let register = definition(text).expect("a definition");
        assert!(
            register.public
                && register.columns.iter().any(|column| column.source() == ColumnSource::ResultDate)
        );
        let rendered = definition(&text.replace("result-date", "result-day")).expect_err("misspelt");
        assert!(rendered.contains("result-day") && rendered.contains("applicant-name"), "{rendered}");
        assert!(definition(&text.replace("public =", "pubilc =")).expect_err("misspelt").contains("pubilc"));
    }

    #[test]
    fn an_unknown_kind_or_source_is_reported_with_its_line() {
        for key in ["kind", "source"] {
            let error =
                definition(&format!("code = 'a'\nname = 'b'\n[[column]]\n{key} = 'data'\n")).unwrap_err();
            assert!(error.starts_with("line 4: \"data\": expected one of"), "{error}");
        }
    }
}
