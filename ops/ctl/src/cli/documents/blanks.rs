//! `oknoctl blank`: manages the official blanks of services.

use super::{files, forms};
use crate::cli::{
    Failure, Session,
    output::{self, table},
};
use clap::{Args, Subcommand};
use okno_application::limits::BLANK_BYTES_MAX;
use okno_client::v1;
use std::path::PathBuf;

/// The office for which blanks are uploaded.
const ALL_OFFICES: &str = "*";
/// The maximum size of a file with a blank's places.
const LAYOUT_BYTES_MAX: u64 = 512 * 1024;

#[derive(Debug, Args)]
pub struct LayoutArgs {
    /// Code of the service
    service: String,
    /// JSON file with the blank and its places, as written by `blank upload` or `blank show`
    layout: PathBuf,
}

#[derive(Debug, Subcommand)]
pub enum BlankCommand {
    /// Upload a PDF, and print its pages and fillable fields as JSON for `blank put`
    Upload { pdf: PathBuf },
    /// Print the pages and fillable fields of an uploaded PDF as JSON for `blank put`
    Inspect {
        /// Id of the file
        file: String,
    },
    /// Print a service's blank with its places as JSON
    Show {
        /// Code of the service
        service: String,
        /// Version to show instead of the latest
        #[arg(long = "number", value_name = "VERSION")]
        number: Option<u32>,
    },
    /// List the versions of a service's blank
    Versions {
        /// Code of the service
        service: String,
    },
    /// List the values that can be placed on a service's blank
    Sources {
        /// Code of the service
        service: String,
    },
    /// Fill a blank with made-up data, without storing it
    Preview {
        #[command(flatten)]
        which: LayoutArgs,
        /// Write the PDF to this new file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Store a new version of a service's blank, for cases accepted from now on
    Put {
        #[command(flatten)]
        which: LayoutArgs,
        /// Description of the change
        #[arg(long, default_value = "", hide_default_value = true)]
        note: String,
    },
    /// Stop printing on a blank; cases that are already accepted keep it
    Remove {
        /// Code of the service
        service: String,
    },
}

impl LayoutArgs {
    fn read(&self) -> Result<Option<v1::Blank>, Failure> {
        let bytes = forms::read_file(&self.layout, LAYOUT_BYTES_MAX, "a blank's places")?;
        let blank = okno_settings::decode_text(&bytes).and_then(|text| output::from_json(&text));
        blank.map(Some).map_err(|why| forms::path_error(&self.layout, &why))
    }
}

fn print_blank(session: &Session, blank: &v1::Blank) {
    output::print(session.format, blank, |blank| format!("{:#}", output::to_json(blank)));
}

async fn inspect(session: &Session, file: String, name: String) -> Result<(), Failure> {
    let mut blank = session.call(v1::InspectBlankRequest { file }).await?.blank.unwrap_or_default();
    blank.file.get_or_insert_default().name = name;
    print_blank(session, &blank);
    Ok(())
}

pub async fn run(session: &Session, command: BlankCommand) -> Result<(), Failure> {
    let (format, meta) = (session.format, session.meta());
    let get = |service, version| session.call(v1::GetBlankRequest { read: session.read(), service, version });
    match command {
        BlankCommand::Upload { pdf } => {
            if pdf.metadata().is_ok_and(|about| about.len() > BLANK_BYTES_MAX) {
                return Err(Failure::Broken(format!(
                    "{}: a blank has at most {} MiB",
                    pdf.display(),
                    BLANK_BYTES_MAX >> 20
                )));
            }
            let file = files::upload(session, ALL_OFFICES, &pdf).await?;
            inspect(session, file.id, file.name).await?;
        }
        BlankCommand::Inspect { file } => inspect(session, file, String::new()).await?,
        BlankCommand::Show { service, number } => match get(service, number).await?.blank {
            Some(blank) => print_blank(session, &blank),
            None => output::print(format, &v1::Blank::default(), |_| "the service has no blank".to_owned()),
        },
        BlankCommand::Versions { service } => {
            output::print(format, &get(service, None).await?, |response| forms::versions(&response.versions));
        }
        BlankCommand::Sources { service } => output::print(format, &get(service, None).await?, sources),
        BlankCommand::Preview { which, out } => {
            let request =
                v1::PreviewBlankRequest { blank: which.read()?, service: which.service, pictures: false };
            let mut response = session.call(request).await?;
            let pdf = std::mem::take(&mut response.pdf);
            forms::write_new(&out, &pdf)?;
            output::print(format, &response, |_| format!("{}: {} bytes", out.display(), pdf.len()));
        }
        BlankCommand::Put { which, note } => {
            let request =
                v1::PutBlankRequest { meta, blank: which.read()?, service: which.service, note, seen: None };
            output::print(format, &session.call(request).await?, |response| {
                format!("version {} is in force", response.version)
            });
        }
        BlankCommand::Remove { service } => {
            let response = session.call(v1::RemoveBlankRequest { meta, service }).await?;
            output::print(format, &response, |_| "new cases print the plain application".to_owned());
        }
    }
    Ok(())
}

fn sources(response: &v1::GetBlankResponse) -> String {
    let rows = response.sources.iter().map(|source| {
        let choices: Vec<_> = source.choices.iter().map(|choice| choice.value.as_str()).collect();
        [source.key.clone(), format!("{}: {}", source.group, source.label), choices.join(", ")]
    });
    table(["SOURCE", "NAME", "CHOICES"], rows)
}
