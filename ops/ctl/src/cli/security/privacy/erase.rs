//! `oknoctl privacy erase`, `erased` and `act`.

use super::{records, warn_without_operator};
use crate::cli::{
    Failure, PAGES_MAX, Session,
    documents::forms::{path_error, write_new},
    output,
};
use clap::Args;
use okno_client::{pager::Pager, v1};
use std::path::PathBuf;

const PAGE: u32 = 1_000;

#[derive(Debug, Args)]
pub struct EraseArgs {
    /// A case's number or id, complaint/ID or entry/REGISTER/NUMBER
    #[arg(value_name = "CASE")]
    record: String,
    /// The reason, such as the number of the person's request. It is kept for the act, so do not name the person
    #[arg(long)]
    reason: String,
    /// Erase even what is on legal hold or blocked; this also needs a confirmation
    #[arg(long)]
    despite_hold: bool,
    /// Only show what would be erased
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct Selection {
    /// First day of erasure to include
    #[arg(long, default_value = "")]
    from: String,
    /// Last day of erasure to include
    #[arg(long, default_value = "")]
    to: String,
    /// One record, with those that were erased with it, instead of a period
    #[arg(long, conflicts_with_all = ["from", "to", "request"])]
    record: Option<String>,
    /// The records of a person's request, such as 3/2026, instead of a period
    #[arg(long, conflicts_with_all = ["from", "to"])]
    request: Option<String>,
}

#[derive(Debug, Args)]
pub struct ActArgs {
    #[command(flatten)]
    selection: Selection,
    /// Directory for the new files: act-1.html, log-extract-1.html, and one more pair for each 1000 records
    #[arg(long, value_name = "DIRECTORY")]
    out: PathBuf,
}

impl Selection {
    fn into_request(self, session: &Session, sheets: bool) -> v1::ListErasuresRequest {
        v1::ListErasuresRequest {
            read: session.read(),
            from: self.from,
            to: self.to,
            record: self.record.unwrap_or_default(),
            request: self.request.unwrap_or_default(),
            sheets,
            page_size: PAGE,
            page_token: String::new(),
        }
    }
}

/// Asks for the confirmation that erasing `all` needs, and returns true if any of them is open. A script needs
/// `--yes` only for an open or held record, or if `warning` is not empty.
pub(super) fn confirm(
    session: &Session,
    all: &[v1::PrivacyRecord],
    despite_hold: bool,
    warning: &str,
) -> Result<bool, Failure> {
    let mut left = all.iter().filter(|one| one.erasure.is_none());
    let (open, held) =
        (left.clone().any(|one| one.open), left.clone().any(|one| one.hold.is_some() || one.blocked));
    let table = records(all);
    if held && !despite_hold {
        return Err(Failure::Declined(format!(
            "{table}\nnothing was erased, because a record is on legal hold or blocked; end that, or add --despite-hold"
        )));
    }
    let warnings = [
        if open { "A RECORD IS STILL OPEN: erasing it ends the work on it without a result.\n" } else { "" },
        if held { "A RECORD IS ON LEGAL HOLD OR BLOCKED.\n" } else { "" },
        warning,
    ]
    .concat();
    let question =
        format!("{table}\n{warnings}These records will be erased for good. No backup brings them back.");
    if !warnings.is_empty() {
        session.confirm_strictly(&question)?;
    } else if left.next().is_some() {
        session.confirm(&question)?;
    }
    Ok(open)
}

/// Returns the lines that tell how an erasure affects other people.
fn other_people(preview: &v1::PreviewErasureResponse) -> String {
    let shared =
        preview.shared.then(|| "THE CASE BELONGS TO SEVERAL PEOPLE, and all of them lose it.\n".to_owned());
    let kept = preview.kept.iter().map(|one| {
        format!("Complaint {} stays, because it may be another person's: {}\n", one.number, one.record)
    });
    let copies = preview
        .copies
        .iter()
        .map(|copy| format!("{}: {}\n", if copy.kept { "Stays" } else { "Goes with it" }, copy.text));
    shared.into_iter().chain(kept).chain(copies).collect()
}

pub async fn erase(session: &Session, args: EraseArgs) -> Result<(), Failure> {
    let EraseArgs { record, reason, despite_hold, dry_run } = args;
    let preview =
        session.call(v1::PreviewErasureRequest { read: session.read(), record: record.clone() }).await?;
    let others = other_people(&preview);
    if dry_run {
        output::print(session.format, &preview, |r| {
            format!("{}\n{others}", records(&r.records)).trim_end().to_owned()
        });
        return Ok(());
    }
    // With `--yes`, a retry under the same request id sends the same message, although the record is no longer open.
    let confirm_open = confirm(session, &preview.records, despite_hold, &others)? || session.yes;
    let request = v1::EraseRecordRequest {
        meta: session.meta(),
        record,
        reason,
        confirm_open,
        confirm_hold: despite_hold,
    };
    output::print(session.format, &session.call(request).await?, |r| {
        format!(
            "{}\n{others}`oknoctl privacy purge` removes the remains from the disks now",
            records(&r.records)
        )
    });
    Ok(())
}

pub async fn list(session: &Session, selection: Selection) -> Result<(), Failure> {
    let response = session.list(selection.into_request(session, false)).await?;
    output::print(session.format, &response, |r| records(&r.records));
    Ok(())
}

pub async fn act(session: &Session, args: ActArgs) -> Result<(), Failure> {
    let mut pages = Pager::at_most(args.selection.into_request(session, true), PAGES_MAX);
    let mut files = Vec::new();
    for part in 1..=PAGES_MAX {
        let Some(page) = pages.next(|request| session.call(request)).await? else { break };
        if !page.records.is_empty() {
            std::fs::create_dir_all(&args.out).map_err(|error| path_error(&args.out, &error))?;
            for (name, sheet) in [("act", &page.act), ("log-extract", &page.log_extract)] {
                let path = args.out.join(format!("{name}-{part}.html"));
                write_new(&path, sheet.as_bytes())?;
                files.push(path.display().to_string());
            }
        }
    }
    if files.is_empty() {
        return Err(Failure::Broken("no erased record matches, so there is no act".to_owned()));
    }
    warn_without_operator(session).await?;
    output::line(&match session.format {
        output::Format::Json => format!("{:#}", serde_json::json!({ "files": files })),
        output::Format::Table => files.join("\n"),
    });
    if !pages.is_cut() {
        Ok(())
    } else {
        Err(Failure::Broken("the period has more records: continue with a later --from".to_owned()))
    }
}
