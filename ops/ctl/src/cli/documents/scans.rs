//! `oknoctl scan`: manages the files, pages and signatures of a case's documents.

use super::signatures::check_label;
use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, table},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    AddScanRequest, ArrangeScanRequest, AttachSignatureRequest, CertifyScanRequest, ComposeScanRequest,
    GetFileRequest, ListScansRequest, ListScansResponse, NamedFile, ScanPage,
};

/// Files are identified by the ids that `oknoctl file put` prints.
#[derive(Debug, Subcommand)]
pub enum ScanCommand {
    /// List the scans of a case
    List {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Append all pages of the given files to a document
    Add {
        #[command(flatten)]
        place: DocumentRef,
        /// File ids as printed by `file put`, each with an optional display name
        #[arg(required = true, value_name = "ID[=NAME]", value_parser = parse_named_file)]
        files: Vec<NamedFile>,
    },
    /// Rotate, reorder and remove pages
    Arrange {
        #[command(flatten)]
        place: DocumentRef,
        /// The pages to keep, by their current numbers and in their new order, each with an optional
        /// clockwise rotation, e.g. 2 1:90
        #[arg(required = true, value_name = "PAGE[:DEGREES]", value_parser = parse_page)]
        pages: Vec<(usize, u32)>,
    },
    /// Combine a document's pages into one file that can be sent and signed
    Compose {
        #[command(flatten)]
        place: DocumentRef,
    },
    /// Attach a detached signature to a file of a document
    Sign(SignArgs),
    /// Certify that the scan matches the paper original, with your signature over the file that `compose`
    /// prints
    Certify(SignArgs),
}

#[derive(Debug, Args)]
pub struct DocumentRef {
    /// Case id, or the case number on the receipt
    case: String,
    /// Number of the document in the case
    document: u32,
}

#[derive(Debug, Args)]
pub struct SignArgs {
    #[command(flatten)]
    place: DocumentRef,
    /// Id of the signed file
    #[arg(long, value_name = "ID")]
    signs: String,
    /// Id of the signature file
    #[arg(long, value_name = "ID[=NAME]", value_parser = parse_named_file)]
    signature: NamedFile,
}

#[allow(clippy::unnecessary_wraps, reason = "clap wants a parser that can fail")]
fn parse_named_file(text: &str) -> Result<NamedFile, String> {
    let (id, name) = text.split_once('=').unwrap_or((text, ""));
    Ok(NamedFile { id: id.to_owned(), name: name.to_owned() })
}

fn parse_page(text: &str) -> Result<(usize, u32), String> {
    let (page, degrees) = text.split_once(':').unwrap_or((text, "0"));
    let degrees = degrees.parse::<i32>().ok().map(|degrees| degrees.rem_euclid(360).unsigned_abs());
    page.parse().ok().zip(degrees).ok_or_else(|| "expected a page's number, such as 2 or 2:90".to_owned())
}

pub async fn run(session: &Session, command: ScanCommand) -> Result<(), Failure> {
    let meta = session.meta();
    match command {
        ScanCommand::List { case } => {
            let response = list(session, cases::resolve_case_id(session, case).await?).await?;
            output::print(session.format, &response, scans);
        }
        ScanCommand::Add { place: DocumentRef { case, document }, files } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response = session.call(AddScanRequest { meta, case_id, document, files }).await?;
            output::print(session.format, &response, |r| format!("added; revision {}", r.revision));
        }
        ScanCommand::Arrange { place: DocumentRef { case, document }, pages } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let all = list(session, case_id.clone()).await?.scans;
            let scan = all.into_iter().find(|scan| scan.document == document).unwrap_or_default();
            let page = |&(number, degrees): &(usize, u32)| {
                let page = number.checked_sub(1).and_then(|at| scan.pages.get(at)).ok_or_else(|| {
                    Failure::Usage(format!("page {number}: document {document} has {}", scan.pages.len()))
                })?;
                Ok(ScanPage { turn: (page.turn + degrees) % 360, ..page.clone() })
            };
            let pages = pages.iter().map(page).collect::<Result<_, Failure>>()?;
            let revision = scan.revision;
            let request =
                ArrangeScanRequest { meta, case_id, document, revision, pages, ..Default::default() };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| format!("arranged; revision {}", r.revision));
        }
        ScanCommand::Compose { place: DocumentRef { case, document } } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response =
                session.call(ComposeScanRequest { meta, case_id: case_id.clone(), document }).await?;
            output::print(session.format, &response, |r| r.whole.clone().unwrap_or_default().id);
            let whole = response.whole.unwrap_or_default().id;
            if let Err(error) = warn_of_omissions(session, case_id, document, &whole).await {
                eprintln!("oknoctl: the files were not checked for signatures and attachments: {error}");
            }
        }
        ScanCommand::Sign(SignArgs { place: DocumentRef { case, document }, signs, signature }) => {
            let (case_id, signature) = (cases::resolve_case_id(session, case).await?, Some(signature));
            let response = session
                .call(AttachSignatureRequest { by_party: false, meta, case_id, document, signs, signature })
                .await?;
            output::print(session.format, &response, |r| {
                format!("attached; the signature is {}", check_label(r.check()))
            });
        }
        ScanCommand::Certify(SignArgs { place: DocumentRef { case, document }, signs, signature }) => {
            let (case_id, signature) = (cases::resolve_case_id(session, case).await?, Some(signature));
            let response =
                session.call(CertifyScanRequest { meta, case_id, document, signs, signature }).await?;
            output::print(session.format, &response, |r| {
                format!("certified; the signature is {}", check_label(r.check()))
            });
        }
    }
    Ok(())
}

async fn list(session: &Session, case_id: String) -> Result<ListScansResponse, Failure> {
    let response = session.call(ListScansRequest { case_id, read: session.read() }).await?;
    for document in &response.withheld_documents {
        eprintln!("oknoctl: document {document} has files that your grant does not let you download");
    }
    Ok(response)
}

/// Reports on standard error what the composed file `whole` or its pages do not have of the document's files.
async fn warn_of_omissions(
    session: &Session,
    case_id: String,
    document: u32,
    whole: &str,
) -> Result<(), Failure> {
    let scans = list(session, case_id).await?.scans;
    let Some(scan) = scans.iter().find(|scan| scan.document == document) else { return Ok(()) };
    for file in &scan.undrawn {
        eprintln!("oknoctl: {} cannot be drawn, so the document cannot be certified", file.name);
    }
    for file in scan.files.iter().filter(|file| file.media_type == "application/pdf" && file.id != whole) {
        let request = GetFileRequest { id: file.id.clone(), with_extras: true, ..Default::default() };
        let extras = session.call(request).await?.extras.unwrap_or_default();
        if extras.has_signature {
            eprintln!("oknoctl: {} is signed; the signature counts only in that original file", file.name);
        }
        if extras.attachments > 0 {
            eprintln!("oknoctl: {} has attachments; they are kept, but no page shows them", file.name);
        }
    }
    Ok(())
}

fn scans(response: &ListScansResponse) -> String {
    let rows = response.scans.iter().map(|scan| {
        let files: Vec<_> = scan.files.iter().map(|file| format!("{} {}", file.id, file.name)).collect();
        let certifier = scan
            .certified
            .as_ref()
            .and_then(|certified| Some((certified.by.as_ref()?, check_label(certified.check()))));
        [
            scan.document.to_string(),
            scan.pages.len().to_string(),
            files.join("\n"),
            scan.signatures.len().to_string(),
            certifier.map(|(by, check)| format!("{} (signature {check})", by.id)).unwrap_or_default(),
        ]
    });
    table(["DOCUMENT", "PAGES", "FILES", "SIGNATURES", "MATCHES THE PAPER"], rows)
}
