//! `oknoctl catalogue load`: collects the catalogue files, previews their changes, and loads them.
//!
//! It asks for confirmation before a region's own records revert to the built-in ones, and before ticket
//! prefixes change so that windows would stop calling some visitors.

use super::catalogue_prefixes as letters;
use crate::cli::{Failure, Format, Session, output};
use clap::Args;
use okno_client::{
    CallError,
    catalogue::{Line, Record, compare, of_authority, of_calendar, of_definition, of_file, records},
    v1::{
        CatalogueFile, CheckCatalogueRequest, CheckCatalogueResponse, GetCalendarRequest, GetServiceRequest,
        GetStatusRequest, ListServicesRequest, LoadCatalogueRequest, Service,
    },
};
use okno_ops::embedded;
use okno_settings::read_text;
use serde_json::json;
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The maximum size of a catalogue file, which equals the cluster's limit for one load.
const FILE_MAX: u64 = 1 << 20;
/// The number of records, and of differing keys per record (`LINES_SHOWN`), that a confirmation prompt lists.
const RECORDS_SHOWN: usize = 20;
const LINES_SHOWN: usize = 5;
/// How long a load into an empty catalogue waits for a new cluster to raise its feature level.
const NEW_CLUSTER_WAIT: Duration = Duration::from_secs(5);
const LEVEL_POLL: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
pub struct LoadArgs {
    dir: Option<PathBuf>,
    /// Directory to load; an alternative to the positional DIR
    #[arg(long = "dir", value_name = "DIR", conflicts_with = "dir")]
    dir_flag: Option<PathBuf>,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
}

pub async fn load(session: &Session, args: LoadArgs) -> Result<(), Failure> {
    let own = args.dir.or(args.dir_flag);
    let files = match &own {
        Some(dir) => {
            let CatalogueFiles { files, skipped } = files(dir)?;
            if !skipped.is_empty() {
                eprintln!("passed over, no .toml files: {}", skipped.join(", "));
            }
            files
        }
        None => built_in(session).await?,
    };
    let request = ListServicesRequest { read: session.read(), page_size: 0, page_token: String::new() };
    let services = session.list(request).await?.services;
    let mismatches = letters::mismatches(session, &services, &letters::after(&services, &files)).await?;
    let mut is_checked = true;
    let checked = match session
        .call(CheckCatalogueRequest { read: session.read(), files: files.clone() })
        .await
    {
        // A node of an earlier release checks only the load itself.
        Err(Failure::Call(error)) if error.problem().code == tonic::Code::Unimplemented && !args.dry_run => {
            CheckCatalogueResponse::default()
        }
        Err(Failure::Call(error))
            if args.dry_run
                && matches!(
                    error.problem().code,
                    tonic::Code::PermissionDenied | tonic::Code::Unimplemented
                ) =>
        {
            eprintln!(
                "oknoctl: warning: the checks were skipped ({}), so a load may still be refused",
                error.reason()
            );
            is_checked = false;
            CheckCatalogueResponse::default()
        }
        checked => checked?,
    };
    checked.warnings.iter().for_each(|warning| eprintln!("oknoctl: warning: {}", output::printable(warning)));
    let at_least = if checked.partly_counted { "at least " } else { "" };
    let moved = format!("open cases whose deadline moves: {at_least}{}", checked.deadlines_moved);
    let (risks, moves) =
        (output::printable(&checked.risks.join("\n")), checked.deadlines_moved > 0 || checked.partly_counted);
    if args.dry_run {
        let changes = changes(session, &files, &services).await?;
        match session.format {
            Format::Json => {
                let (changes, letters) = (as_json(&changes), letters::as_json(&mismatches));
                let output_text = json!({"dry_run": true, "checked": is_checked, "changes": changes, "letters": letters, "deadlines_moved": checked.deadlines_moved, "risks": checked.risks});
                output::line(&format!("{output_text:#}"));
            }
            Format::Table if changes.is_empty() => output::line("nothing would change"),
            Format::Table => output::line(&to_text(&changes, usize::MAX, usize::MAX)),
        }
        if session.format == Format::Table && !mismatches.is_empty() {
            output::line(&letters::to_text(&mismatches));
        }
        if session.format == Format::Table
            && is_checked
            && changes.iter().any(|change| change.name.starts_with("calendar"))
        {
            output::line(&moved);
        }
        return if risks.is_empty() || session.yes {
            Ok(())
        } else {
            Err(Failure::Broken(format!("{risks}\nThe load would ask for a confirmation, or need --yes")))
        };
    }
    if !risks.is_empty() {
        session.confirm_strictly(&format!("{risks}\n{moved}"))?;
    } else if moves {
        session.confirm(&moved)?;
    }
    if mismatches.iter().any(|mismatch| mismatch.is_new) {
        session.confirm(&format!(
            "Services get other letters, and windows that name theirs call no others:\n{}",
            letters::to_text(&mismatches)
        ))?;
    }
    if own.is_none() && !session.yes {
        let mut lost = changes(session, &files, &services).await?;
        lost.retain(Change::overwrites_custom);
        if !lost.is_empty() {
            session.confirm_strictly(&format!(
                "These records are not as any release shipped them. They would go back to the shipped ones:\n{}\nA folder \
                 of your own is loaded with `catalogue load DIR`.",
                to_text(&lost, RECORDS_SHOWN, LINES_SHOWN)
            ))?;
        }
    }
    let response = session
        .call(LoadCatalogueRequest { meta: session.meta(), files, confirm: !risks.is_empty() })
        .await?;
    output::print(session.format, &response, |r| {
        let mismatches = if mismatches.is_empty() {
            String::new()
        } else {
            format!("\n{}", letters::to_text(&mismatches))
        };
        let moved = if moves { format!("\n{moved}") } else { String::new() };
        let warnings = String::from_iter(r.warnings.iter().map(|text| format!("\nwarning: {text}")));
        format!(
            "catalogue version {}: {} records put, {} were there already{}{moved}{mismatches}{warnings}",
            r.version,
            r.changed,
            r.unchanged,
            output::conflict_warning(r.hindered_bookings, "OFFICE")
        )
    });
    Ok(())
}

/// Returns the built-in catalogue that the cluster's feature level allows.
async fn built_in(session: &Session) -> Result<Vec<CatalogueFile>, Failure> {
    let started = Instant::now();
    loop {
        // This read also brings a lagging node's level up to date.
        let request = ListServicesRequest { read: session.read(), page_size: 1, page_token: String::new() };
        let is_empty = session.call(request).await?.catalogue_version == 0;
        let level = session.call(GetStatusRequest {}).await?.level;
        if level >= embedded::CATALOGUE_LEVEL {
            return Ok(embedded::catalogue_files());
        }
        if !is_empty || started.elapsed() >= NEW_CLUSTER_WAIT {
            let lacking = if level < embedded::FORMS_LEVEL {
                "forms, parties or fees"
            } else if level < embedded::RULES_LEVEL {
                "rules"
            } else {
                "fees that a clerk calculates"
            };
            eprintln!(
                "the cluster is at feature level {level}, so the services have no {lacking}; run \
                 `oknoctl level raise` and load again to add them"
            );
            return Ok(embedded::catalogue_files_at(level));
        }
        tokio::time::sleep(LEVEL_POLL).await;
    }
}

struct CatalogueFiles {
    files: Vec<CatalogueFile>,
    /// The paths that were skipped because they are not catalogue files.
    skipped: Vec<String>,
}

/// Reads every `.toml` file under `dir` in path order, or `dir` itself if it is a file. Hidden files and
/// directories are skipped, because editors and operating systems create them.
fn files(dir: &Path) -> Result<CatalogueFiles, Failure> {
    let usage = |path: &Path, cause: String| Failure::Usage(format!("{}: {cause}", path.display()));
    let mut found = CatalogueFiles { files: Vec::new(), skipped: Vec::new() };
    let mut walk = walkdir::WalkDir::new(dir).follow_links(true).sort_by_file_name().into_iter();
    while let Some(entry) = walk.next() {
        let entry = match entry {
            Ok(entry) => entry,
            // Editors mark open files with hidden dangling symlinks.
            Err(error) if error.path().is_some_and(is_hidden) => continue,
            Err(error) => return Err(usage(dir, error.to_string())),
        };
        let path = entry.path();
        // If `dir` is the file itself, the relative path is empty, so fall back to the file name.
        let within = path.strip_prefix(dir).ok().filter(|rest| !rest.as_os_str().is_empty());
        let name = within.or(path.file_name().map(Path::new)).unwrap_or(path).display().to_string();
        let hidden = entry.depth() > 0 && is_hidden(path);
        if entry.file_type().is_dir() {
            if hidden {
                found.skipped.push(format!("{name}/"));
                walk.skip_current_dir();
            }
            continue;
        }
        let is_toml = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"));
        if hidden || !is_toml {
            found.skipped.push(name);
            continue;
        }
        let text = read_text(path, FILE_MAX).map_err(|error| usage(path, error.to_string()))?;
        found.files.push(CatalogueFile { path: name.replace('\\', "/"), text });
    }
    if found.files.is_empty() {
        let skipped = match found.skipped.is_empty() {
            true => "it is empty".to_owned(),
            false => format!("only {}", found.skipped.join(", ")),
        };
        return Err(usage(dir, format!("holds no .toml file: {skipped}")));
    }
    Ok(found)
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'))
}

/// A catalogue record that a load would replace or add.
struct Change {
    /// The record's kind and code, e.g. `service mvd.passport`.
    name: String,
    /// The keys that differ, or `None` if the record is new.
    lines: Option<Vec<Line>>,
    /// True if the cluster's current record is identical to one shipped in some release.
    shipped: bool,
}

impl Change {
    /// Returns true if the change would overwrite a record that the region customized.
    fn overwrites_custom(&self) -> bool {
        self.lines.is_some() && !self.shipped
    }
}

/// Compares the files with the cluster's catalogue, record by record. Unparsable files are skipped, because
/// the cluster reports all their errors.
async fn changes(
    session: &Session,
    files: &[CatalogueFile],
    services: &[Service],
) -> Result<Vec<Change>, Failure> {
    let former: Vec<(&str, Record)> = embedded::FORMER
        .iter()
        .flat_map(|text| records(text).unwrap_or_default())
        .map(|(kind, table)| (kind, of_file(kind, &table)))
        .collect();
    let mut changes = Vec::new();
    for (kind, table) in files.iter().flat_map(|file| records(&file.text).unwrap_or_default()) {
        let file = of_file(kind, &table);
        let (now, is_pending) = match kind {
            "service" => current_service(session, &file).await?,
            _ => (current_record(session, kind, &file, services).await?, false),
        };
        let lines = now.as_ref().map(|now| compare(now, &file));
        if lines.as_ref().is_some_and(Vec::is_empty) {
            continue;
        }
        let value = |key: &str| file.get(key).cloned().unwrap_or_default();
        let name = match kind {
            "calendar" => format!("calendar {} {}", value("year"), value("region")).trim_end().to_owned(),
            _ => format!("{kind} {}", value("code")),
        };
        // A load replaces a pending edition, which is always the region's own.
        let shipped = !is_pending
            && now.is_some_and(|now| {
                former.iter().any(|(of, record)| *of == kind && compare(&now, record).is_empty())
            });
        changes.push(Change { name, lines, shipped });
    }
    Ok(changes)
}

/// Fetches the edition in force of the service `file`, and whether the service has a pending edition.
async fn current_service(session: &Session, file: &Record) -> Result<(Option<Record>, bool), Failure> {
    let code = file.get("code").cloned().unwrap_or_default();
    let found = match session
        .call(GetServiceRequest {
            read: session.read(),
            code,
            edition: None,
            with_form: true,
            with_schema: false,
        })
        .await
    {
        Ok(found) => found,
        Err(Failure::Call(CallError::Refused(_))) => return Ok((None, false)),
        Err(failure) => return Err(failure),
    };
    let service = found.service.unwrap_or_default();
    let is_pending = found.editions.last().is_some_and(|latest| latest.edition > service.edition);
    Ok((Some(of_definition(&service, &found.form_json)), is_pending))
}

/// Fetches the cluster's current version of the authority or calendar `file`, if it has one.
async fn current_record(
    session: &Session,
    kind: &str,
    file: &Record,
    services: &[Service],
) -> Result<Option<Record>, Failure> {
    let value = |key: &str| file.get(key).cloned().unwrap_or_default();
    let code = value("code");
    Ok(match kind {
        "authority" => {
            // The API exposes authorities only as part of their services.
            let mut known = services.iter().filter_map(|service| service.authority.as_ref());
            known.find(|authority| authority.code == code).map(of_authority)
        }
        _ => {
            let year = value("year").parse().unwrap_or_default();
            let request = GetCalendarRequest { read: session.read(), year, region: value("region") };
            match session.call(request).await {
                Ok(found) => found.calendar.as_ref().map(of_calendar),
                Err(Failure::Call(CallError::Refused(_))) => None,
                Err(failure) => return Err(failure),
            }
        }
    })
}

fn to_text(changes: &[Change], records: usize, lines: usize) -> String {
    let mut text = String::new();
    for change in changes.iter().take(records) {
        text.push_str(&format!("  {}{}\n", change.name, if change.lines.is_none() { ": new" } else { "" }));
        let all = change.lines.as_deref().unwrap_or_default();
        for (key, now, then) in all.iter().take(lines) {
            text.push_str(&format!("    {key}: {now:?} → {then:?}\n"));
        }
        if all.len() > lines {
            text.push_str(&format!("    and {} more\n", all.len() - lines));
        }
    }
    if changes.len() > records {
        text.push_str(&format!("  and {} more records\n", changes.len() - records));
    }
    text.trim_end().to_owned()
}

fn as_json(changes: &[Change]) -> Vec<serde_json::Value> {
    let lines = |lines: &[Line]| -> Vec<_> {
        lines.iter().map(|(key, now, then)| json!({"key": key, "now": now, "then": then})).collect()
    };
    changes
        .iter()
        .map(|change| {
            json!({"record": change.name, "new": change.lines.is_none(),
                "differences": lines(change.lines.as_deref().unwrap_or_default())})
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn folder(names: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().expect("temporary folder");
        for name in names {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            fs::write(path, "\u{feff}format = 1\r\n").expect("written");
        }
        dir
    }

    #[test]
    fn every_toml_file_is_read_and_other_files_are_reported() {
        let dir = folder(&[
            "a.toml",
            "b.TOML",
            "in/c.Toml",
            "in/d.toml~",
            "e.toml.bak",
            "f.orig",
            "._a.toml",
            ".git/config",
            ".#a.toml",
            "notes.txt",
        ]);
        let found = files(dir.path()).expect("three files");
        let paths: Vec<_> = found.files.iter().map(|file| file.path.as_str()).collect();
        assert_eq!(paths, ["a.toml", "b.TOML", "in/c.Toml"]);
        assert!(found.files.iter().all(|file| file.text == "format = 1\r\n"), "without its mark");
        let mut skipped = found.skipped;
        skipped.sort();
        assert_eq!(
            skipped,
            [".#a.toml", "._a.toml", ".git/", "e.toml.bak", "f.orig", "in/d.toml~", "notes.txt"]
        );
        let one = files(&dir.path().join("b.TOML")).expect("one file");
        assert_eq!((one.files.len(), one.files[0].path.as_str()), (1, "b.TOML"));
    }

    #[test]
    fn a_folder_without_a_catalogue_says_what_it_holds() {
        let output_text = |dir: &Path| files(dir).err().expect("nothing to load").to_string();
        assert!(output_text(folder(&[]).path()).contains("it is empty"));
        assert!(output_text(folder(&["a.toml.txt"]).path()).contains("only a.toml.txt"));
        assert!(output_text(Path::new("/nonexistent")).contains("/nonexistent"));
        let broken = folder(&["a.toml"]);
        fs::write(broken.path().join("a.toml"), b"name = \"\xef\xf0\xe8\"").expect("written");
        let output_text = output_text(broken.path());
        assert!(output_text.contains("a.toml") && output_text.contains("Windows-1251"), "{output_text}");
    }

    #[test]
    fn only_changes_to_customized_records_count_as_overwrites() {
        let change = |lines: Option<Vec<Line>>, shipped| Change { name: "service x".into(), lines, shipped };
        let line = || Some(vec![("execution.days".to_owned(), "7".to_owned(), "5".to_owned())]);
        assert!(
            !change(None, false).overwrites_custom()
                && !change(line(), true).overwrites_custom()
                && change(line(), false).overwrites_custom()
        );
        let text = to_text(&[change(line(), false), change(None, false)], 1, 5);
        assert_eq!(text, "  service x\n    execution.days: \"7\" → \"5\"\n  and 1 more records");
    }
}
