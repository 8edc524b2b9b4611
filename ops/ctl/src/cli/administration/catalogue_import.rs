//! `oknoctl catalogue import`: imports a list of services or a set of forms, and prints the report.

use super::mapping::{self, MappingArgs};
use crate::cli::{Failure, Format, Session, output};
use clap::Args;
use okno_client::v1::Term;
use okno_import::{
    DEFAULT_GROUP, DEFAULT_TERM, File, Halt, Input, Lacks, Mapping, Mode, Options, Plan, Remote, Report,
};
use serde_json::json;
use std::{
    io::{self, BufRead, IsTerminal as _},
    path::PathBuf,
};

/// The number of places that the text lists under one remark. The JSON output has them all.
const PLACES_SHOWN: usize = 3;

#[derive(Debug, Args)]
pub struct ImportArgs {
    /// A table (XLSX, XLS, ODS, CSV), or a folder or archive (.zip, .tar.gz) of JSON Schema forms
    path: PathBuf,
    /// Only show the report; write nothing
    #[arg(long)]
    dry_run: bool,
    /// A table that names the forms, with the columns service, variant and file
    #[arg(long, value_name = "FILE")]
    index: Option<PathBuf>,
    /// A table of the authorities' full and short names
    #[arg(long, value_name = "FILE")]
    authorities: Option<PathBuf>,
    /// Term of services that have none in the source, such as "5 working" [default: 30 calendar]
    #[arg(long, value_parser = term)]
    term: Option<Term>,
    /// Code or name of the authority of services that have none in the source
    #[arg(long, value_parser = authority)]
    authority: Option<String>,
    /// Ticket letter of new services that have none in the source [default: the authority's letter, or И]
    #[arg(long, value_name = "LETTER", value_parser = group)]
    group: Option<String>,
    /// Let staff and programs use new services that have no Russian name; they stay off the kiosk and the site
    #[arg(long)]
    activate_unnamed: bool,
    /// List every place under a remark, not only the first three
    #[arg(long)]
    all_remarks: bool,
    #[command(flatten)]
    mapping: MappingArgs,
}

fn term(text: &str) -> Result<Term, String> {
    okno_import::parse_term(text).map_err(|message| message.en)
}

fn group(text: &str) -> Result<String, String> {
    okno_import::parse_group(text).map_err(|message| message.en)
}

fn authority(text: &str) -> Result<String, String> {
    let name = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if name.is_empty() { Err("expected the authority's code or name".to_owned()) } else { Ok(name) }
}

fn plan(args: &ImportArgs, mapping: &Mapping) -> Result<Plan, Halt> {
    let mut input = Input::of_path(&args.path)?;
    input.index = args.index.as_deref().map(File::read).transpose()?;
    input.authorities = args.authorities.as_deref().map(File::read).transpose()?;
    input.mapping = mapping.clone();
    Plan::new(input)
}

pub async fn import(session: &Session, args: ImportArgs) -> Result<(), Failure> {
    let plan = args.mapping.plan(session.yes, true, |mapping| plan(&args, mapping), |plan| &plan.reading)?;
    let mut options = Options {
        term: args.term,
        authority: args.authority,
        group: args.group,
        mode: args.mapping.mode(),
        activate_unnamed: args.activate_unnamed,
    };
    if options.mode != Mode::Undo && !session.yes && io::stdin().is_terminal() && io::stderr().is_terminal() {
        ask_missing(&mut options, plan.lacks(), &mut io::stdin().lock());
    }
    let remote = Remote { client: &session.client, endpoint: session.endpoint() };
    let report = okno_import::run(&remote, &plan, &options, args.dry_run).await;
    let (mut json, is_shown) = (to_json(&report), args.dry_run && options.mode != Mode::Undo);
    mapping::add_json(&mut json, &plan.reading);
    let preview = if is_shown { mapping::preview(&plan.reading, true) } else { String::new() };
    output::line(&match session.format {
        Format::Json => format!("{json:#}"),
        Format::Table => {
            preview + &report.to_text(true, if args.all_remarks { usize::MAX } else { PLACES_SHOWN })
        }
    });
    match report.stopped {
        Some(error) => Err(error.into()),
        None if report.is_complete() => Ok(()),
        None => Err(Failure::Broken(
            "oknoctl: some rows, forms or values were not taken; see the report".to_owned(),
        )),
    }
}

/// Asks for the values that neither the source nor an option gives.
fn ask_missing(options: &mut Options, lacks: Lacks, input: &mut impl BufRead) {
    if options.term.is_none() && lacks.term > 0 {
        let question = format!("{} services have no term. Term [{} calendar]", lacks.term, DEFAULT_TERM.days);
        options.term = ask(&question, term, input);
    }
    if options.authority.is_none() && lacks.authority > 0 {
        let question = format!("{} services have no authority. Its code or name [none]", lacks.authority);
        options.authority = ask(&question, authority, input);
    }
    if options.group.is_none() && lacks.group > 0 {
        let question = format!(
            "{} services have no ticket letter. Letter [the authority's, or {DEFAULT_GROUP}]",
            lacks.group
        );
        options.group = ask(&question, group, input);
    }
}

/// Repeats a question until the answer is valid. An empty answer selects the default.
fn ask<T>(question: &str, parse: fn(&str) -> Result<T, String>, input: &mut impl BufRead) -> Option<T> {
    loop {
        eprint!("{question}: ");
        let mut answer = String::new();
        if input.read_line(&mut answer).is_err() || answer.trim().is_empty() {
            return None;
        }
        match parse(&answer) {
            Ok(value) => return Some(value),
            Err(expected) => eprintln!("{expected}"),
        }
    }
}

fn to_json(report: &Report) -> serde_json::Value {
    let notes = report.notes.iter();
    let notes: Vec<_> = notes
        .map(|note| json!({"severity": note.severity.name(), "place": note.place.en, "message": note.message.en}))
        .collect();
    json!({
        "dry_run": report.dry_run,
        "complete": report.is_complete(),
        "created": report.created,
        "changed": report.changed,
        "unchanged": report.unchanged,
        "forms": report.forms,
        "authorities": report.authorities,
        "notes": notes,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_values_are_asked_for_and_a_wrong_answer_is_asked_again() {
        let mut options = Options::default();
        ask_missing(
            &mut options,
            Lacks { term: 2, authority: 0, group: 2 },
            &mut "скоро\n5 рабочих\n\n".as_bytes(),
        );
        assert_eq!((options.term, options.authority, options.group), (term("5 working").ok(), None, None));
    }
}
