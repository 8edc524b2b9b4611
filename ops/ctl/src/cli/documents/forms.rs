//! `oknoctl form`: manages the templates of printed forms, and prints forms for a case.

use super::files;
use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, table, timestamp},
};
use clap::{Args, Subcommand};
use okno_client::v1::{self, copy_original::Of};
use prost::{Message, Name};
use std::{
    io::{Read as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

/// The maximum size of a template file. It fits the longest allowed template encoded in UTF-16.
const TEMPLATE_BYTES_MAX: u64 = 128 * 1024;

#[derive(Debug, Args)]
pub struct TemplateArgs {
    /// Code of the form, as listed by `form list`
    form: String,
    /// For the application form: the service that the template is specific to
    #[arg(long, default_value = "", hide_default_value = true)]
    service: String,
}

#[derive(Debug, Args)]
pub struct OutputArgs {
    /// Write the output to this new file instead of the terminal
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// The electronic original of a paper copy.
#[derive(Debug, Args)]
pub struct Original {
    /// For a paper copy: the number of a document with a scan
    #[arg(long, group = "of")]
    document: Option<u32>,
    /// For a paper copy: the number of a request that a channel answered
    #[arg(long, group = "of")]
    answer: Option<u32>,
    /// For a paper copy: the number of an inbound message from a channel
    #[arg(long, group = "of")]
    letter: Option<u32>,
    /// The original is an extract from an authority's information system
    #[arg(long, requires = "of")]
    extract: bool,
    /// Holder of the certificate that signed the original
    #[arg(long, requires = "of")]
    signer: Option<String>,
    /// Serial number of the signing certificate
    #[arg(long, requires = "of")]
    serial: Option<String>,
    /// Validity period of the signing certificate
    #[arg(long, requires = "of")]
    valid: Option<String>,
}

#[derive(Debug, Subcommand)]
pub enum FormCommand {
    /// List the forms and their current versions
    List,
    /// List the versions of a template
    Versions(TemplateArgs),
    /// Show the text of a template
    Show {
        #[command(flatten)]
        which: TemplateArgs,
        /// Version to show instead of the current one; 0 is the built-in template
        #[arg(long = "number", value_name = "VERSION")]
        number: Option<u32>,
        #[command(flatten)]
        out: OutputArgs,
    },
    /// Render a template file with sample data, without storing it
    Preview {
        /// Code of the form, as listed by `form list`
        form: String,
        file: PathBuf,
        #[command(flatten)]
        out: OutputArgs,
    },
    /// Render a service's application with a made-up applicant, without storing it
    Application {
        /// Code of the service
        service: String,
        /// JSON file with the answers; defaults to made-up ones
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
        #[command(flatten)]
        out: OutputArgs,
    },
    /// Store a new version of a template, effective immediately
    Put {
        #[command(flatten)]
        which: TemplateArgs,
        file: PathBuf,
        /// Description of the change
        #[arg(long, default_value = "", hide_default_value = true)]
        note: String,
    },
    /// Revert to the built-in template; earlier versions remain readable
    Reset(TemplateArgs),
    /// Render a form for a case and store the sheet with the case
    Print {
        /// Case id, or the case number on the receipt
        case: String,
        /// Form to print: receipt, issue, application, consent, paper-copy, refusal or fee
        form: String,
        /// Note to print on the sheet
        #[arg(long, default_value = "", hide_default_value = true)]
        note: String,
        /// For the application: use the service's official blank, if it has one; `file get` fetches the PDF
        #[arg(long)]
        blank: bool,
        #[command(flatten)]
        original: Original,
        #[command(flatten)]
        out: OutputArgs,
    },
    /// List the sheets printed for a case
    Prints {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Show a stored sheet exactly as it was printed; the read is logged
    Again {
        /// Id of the sheet's file, as listed by `form prints`
        file: String,
        #[command(flatten)]
        out: OutputArgs,
    },
    /// Attach the scan of the signed paper to a printed sheet
    Signed {
        /// Case id, or the case number on the receipt
        case: String,
        /// Number of the print, as listed by `form prints`
        print: u32,
        /// Scan of the signed sheet: a PDF or a picture
        file: PathBuf,
    },
}

impl FormCommand {
    /// Returns true if the command works on a case, so that it needs an officer's identity instead of an
    /// administrator's.
    pub fn is_for_case(&self) -> bool {
        matches!(self, Self::Print { .. } | Self::Prints { .. } | Self::Again { .. } | Self::Signed { .. })
    }
}

pub async fn run(session: &Session, command: FormCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        FormCommand::List => {
            output::print(format, &session.call(v1::ListFormsRequest { read }).await?, forms)
        }
        FormCommand::Versions(TemplateArgs { form, service }) => {
            let response = session.call(v1::GetFormRequest { read, form, service, version: None }).await?;
            output::print(format, &response, |response| versions(&response.versions));
        }
        FormCommand::Show { which: TemplateArgs { form, service }, number, out } => {
            let response = session.call(v1::GetFormRequest { read, form, service, version: number }).await?;
            out.write(session, response, |response| &mut response.template)?;
        }
        FormCommand::Preview { form, file, out } => {
            let response =
                session.call(v1::PreviewFormRequest { form, template: read_template(&file)? }).await?;
            out.write(session, response, |response| &mut response.sheet)?;
        }
        FormCommand::Application { service, answers, out } => {
            let answers_json = answers
                .as_deref()
                .map(crate::cli::casework::case_answers::from_file)
                .transpose()?
                .unwrap_or_default();
            let found = session
                .call(v1::GetServiceRequest {
                    read,
                    code: service,
                    edition: None,
                    with_form: true,
                    with_schema: false,
                })
                .await?;
            let definition = v1::ServiceDefinition {
                service: found.service,
                form_json: found.form_json,
                ..Default::default()
            };
            let request = v1::PreviewApplicationRequest {
                read: session.read(),
                definition: Some(definition),
                answers_json,
            };
            out.write(session, session.call(request).await?, |response| &mut response.sheet)?;
        }
        FormCommand::Put { which: TemplateArgs { form, service }, file, note } => {
            let request =
                v1::PutFormRequest { meta, form, service, template: read_template(&file)?, note, seen: None };
            output::print(format, &session.call(request).await?, |r| {
                format!("version {} is in force", r.version)
            });
        }
        FormCommand::Reset(TemplateArgs { form, service }) => {
            let back = if service.is_empty() { "shipped template" } else { "application of all services" };
            let response = session.call(v1::ResetFormRequest { meta, form, service }).await?;
            output::print(format, &response, |_| format!("the {back} is in force"));
        }
        FormCommand::Print { case, form, note, blank, original, out } => {
            let (case_id, original) = (cases::resolve_case_id(session, case).await?, original.into_proto());
            let request = v1::PrintCaseFormRequest {
                meta,
                case_id,
                form,
                note,
                original,
                official_blank: blank,
                once: false,
            };
            let response = session.call(request).await?;
            if response.blank_missing {
                eprintln!(
                    "oknoctl: warning: the office does not have the blank, so this is the plain application"
                );
            }
            if let Some(print) = response.print.as_ref().filter(|print| !print.filled_blank.is_empty()) {
                eprintln!("oknoctl: the filled blank is the file {}", print.filled_blank);
            }
            if !response.not_kept.is_empty() {
                eprintln!("oknoctl: warning: the sheet is not kept with the case: {}", response.not_kept);
            }
            out.write(session, response, |response| &mut response.sheet)?;
        }
        FormCommand::Prints { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            output::print(format, &session.call(v1::ListPrintsRequest { read, case_id }).await?, prints);
        }
        FormCommand::Again { file, out } => {
            out.write(session, session.call(v1::GetSheetRequest { read, file }).await?, |response| {
                &mut response.sheet
            })?;
        }
        FormCommand::Signed { case, print, file } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let case = session.call(v1::GetCaseRequest { read, case_id: case_id.clone() }).await?.case;
            let scan = files::upload(session, &case.unwrap_or_default().office, &file).await?;
            let file = Some(v1::NamedFile { id: scan.id, name: scan.name });
            let response = session
                .call(v1::AttachSignedSheetRequest { meta, case_id, print, file, discard_reason: None })
                .await?;
            output::print(format, &response, |_| format!("the scan lies beside print {print}"));
        }
    }
    Ok(())
}

impl Original {
    fn into_proto(self) -> Option<v1::CopyOriginal> {
        let of = self
            .document
            .map(Of::Document)
            .or(self.answer.map(Of::Answer))
            .or(self.letter.map(Of::Letter))?;
        Some(v1::CopyOriginal {
            of: Some(of),
            extract: self.extract,
            signer: self.signer.unwrap_or_default(),
            certificate: self.serial.unwrap_or_default(),
            valid: self.valid.unwrap_or_default(),
        })
    }
}

impl OutputArgs {
    pub(crate) fn write<M: Message + Name>(
        self,
        session: &Session,
        mut response: M,
        text: fn(&mut M) -> &mut String,
    ) -> Result<(), Failure> {
        let Some(path) = self.out else {
            // Strip control characters, which could manipulate the terminal.
            let sanitized =
                text(&mut response).replace(|ch: char| ch.is_control() && !"\n\t".contains(ch), "");
            output::print(session.format, &response, |_| sanitized.trim_end().to_owned());
            return Ok(());
        };
        let text = std::mem::take(text(&mut response));
        write_new(&path, text.as_bytes())?;
        output::print(session.format, &response, |_| format!("{}: {} bytes", path.display(), text.len()));
        Ok(())
    }
}

/// Writes a new file that only its owner can read, because it may contain personal data.
pub(crate) fn write_new(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(bytes)).map_err(|error| path_error(path, &error))
}

pub(crate) fn path_error(path: &Path, why: &dyn std::fmt::Display) -> Failure {
    Failure::Usage(format!("{}: {why}", path.display()))
}

/// Reads a template's raw bytes. The node detects the encoding, so that all clients behave the same.
fn read_template(path: &Path) -> Result<bytes::Bytes, Failure> {
    read_file(path, TEMPLATE_BYTES_MAX, "a template")
}

/// Reads a file of at most `bytes_max` bytes. `what` names its content in the error.
pub(crate) fn read_file(path: &Path, bytes_max: u64, what: &str) -> Result<bytes::Bytes, Failure> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(bytes_max + 1).read_to_end(&mut bytes));
    if read.map_err(|error| path_error(path, &error))? as u64 > bytes_max {
        return Err(path_error(path, &format!("too large for {what}")));
    }
    Ok(bytes.into())
}

fn actor_id(actor: Option<&v1::Actor>) -> String {
    actor.map(|actor| actor.id.clone()).unwrap_or_default()
}

fn forms(response: &v1::ListFormsResponse) -> String {
    let rows = response.forms.iter().map(|form| {
        let own = form.last.as_ref().filter(|last| !last.reset);
        let otherwise = if form.service.is_empty() { "shipped" } else { "as for all" };
        [
            form.form.clone(),
            form.service.clone(),
            own.map_or_else(|| otherwise.to_owned(), |last| last.number.to_string()),
            form.name.clone(),
        ]
    });
    table(["FORM", "SERVICE", "VERSION", "NAME"], rows)
}

pub(crate) fn versions(versions: &[v1::FormVersion]) -> String {
    let rows = versions.iter().map(|version| {
        let note = if version.reset { "(taken back)".to_owned() } else { version.note.clone() };
        [version.number.to_string(), timestamp(version.at.as_ref()), actor_id(version.by.as_ref()), note]
    });
    table(["VERSION", "SINCE", "BY", "NOTE"], rows)
}

fn prints(response: &v1::ListPrintsResponse) -> String {
    let rows = response.prints.iter().map(|print| {
        [
            print.number.to_string(),
            print.form.clone(),
            print.version.to_string(),
            timestamp(print.at.as_ref()),
            actor_id(print.by.as_ref()),
            print.signed.len().to_string(),
            print.file.as_ref().map(|file| file.id.clone()).unwrap_or_default(),
        ]
    });
    table(["PRINT", "FORM", "VERSION", "WHEN", "BY", "SCANS", "FILE"], rows)
}
